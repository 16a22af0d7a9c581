//! Typing mistakes, each with its correction.

use super::Mistake::*;
use super::*;

#[track_caller]
fn mended(text: &str) -> (String, Vec<Mistake>) {
    let found = mend(text, false);
    for repair in &found.repairs {
        assert!(found.text.get(repair.at.clone()).is_some(), "{text}: {repair:?}");
        let back = found.moves.back(repair.at.start)..found.moves.back(repair.at.end);
        assert!(text.get(back).is_some(), "{text}: {repair:?}");
    }
    (found.text, found.repairs.into_iter().map(|r| r.mistake).collect())
}

#[test]
fn each_slip_has_its_correction() {
    for (wrong, right, mistake) in [
        ("a = “b”", "a = \"b\"", CurlyQuotes),
        ("a = „b c“ # d", "a = \"b c\" # d", CurlyQuotes),
        ("a = \"b”", "a = \"b\"", CurlyQuotes),
        ("a = [“b”, ‘c’]", "a = [\"b\", \"c\"]", CurlyQuotes),
        ("a = { b = “c”, d = 1 }", "a = { b = \"c\", d = 1 }", CurlyQuotes),
        ("a = ‘‘‘\nb\nc\n’’’\nd = 1", "a = '''\nb\nc\n'''\nd = 1", CurlyQuotes),
        ("a = 10.5.106.7", "a = \"10.5.106.7\"", NoQuotes),
        ("a = [fd00::7, 2]", "a = [\"fd00::7\", 2]", NoQuotes),
        ("a = { b = ./c.toml }", "a = { b = \"./c.toml\" }", NoQuotes),
        ("a = Bob's # c", "a = \"Bob's\" # c", NoQuotes),
        ("a = True", "a = true", CapitalBoolean),
        ("a = \"b", "a = \"b\"", NotClosed),
        ("a = \"say \"b\" now\"", "a = 'say \"b\" now'", InnerQuotes),
        ("a = b\"", "a = \"b\"", OneQuote),
        ("a = 1;", "a = 1", TrailingSign),
        ("a = \"b\",", "a = \"b\"", TrailingSign),
        ("a = \"b\", \"c\"", "a = [\"b\", \"c\"]", NoBrackets),
        ("a: \"b\"", "a = \"b\"", Colon),
        ("a = \"\"b\"\"", "a = \"b\"", InnerQuotes),
        ("a \"b\"", "a = \"b\"", NoEquals),
        ("a 1", "a = 1", NoEquals),
        ("\"a/b\": \"c\"", "\"a/b\" = \"c\"", Colon),
        ("a == 1", "a = 1", TwoEquals),
        ("a ＝ 1", "a = 1", LookAlike),
        ("a: { b = 1 }", "a = { b = 1 }", Colon),
        ("- a = 1", "a = 1", ListMark),
        ("```toml\na = 1\n```", "\na = 1\n", MarkdownFence),
        ("a = [1 2]", "a = [1, 2]", NoComma),
        ("a = { b = 1 c = 2 }", "a = { b = 1, c = 2 }", NoComma),
        ("a = [1, 2\nb = 1", "a = [1, 2]\nb = 1", OpenList),
        ("a = [\n 1,\n 2,\n[b]", "a = [\n 1,\n 2,]\n[b]", OpenList),
        ("a = { b = 1\nc = 2", "a = { b = 1}\nc = 2", OpenList),
        ("a = (1, 2)", "a = [1, 2]", RoundBrackets),
        ("a = ８０", "a = 80", LookAlike),
        ("[a]:\nb = 1", "[a]\nb = 1", TrailingSign),
        ("a–b = 1", "a-b = 1", LookAlike),
        ("a = –5", "a = -5", LookAlike),
        ("a/b = 1", "\"a/b\" = 1", KeyWithoutQuotes),
        ("[nodes.mn 1]", "[nodes.\"mn 1\"]", KeyWithoutQuotes),
        ("[nodes.a\nb = 1", "[nodes.a]\nb = 1", HalfHeader),
        ("[[a.b]\nc = 1", "[[a.b]]\nc = 1", HalfHeader),
        ("[a.b]]\nc = 1", "[[a.b]]\nc = 1", HalfHeader),
        ("[ [a.b]]\nc = 1", "[[a.b]]\nc = 1", HalfHeader),
    ] {
        let (text, repairs) = mended(wrong);
        assert_eq!(text, right, "{wrong}");
        assert!(repairs.iter().all(|m| *m == mistake) && !repairs.is_empty(), "{wrong}: {repairs:?}");
        assert!(toml::de::DeTable::parse(&text).is_ok(), "{text}");
    }
}

#[test]
fn what_is_right_and_what_has_no_one_correction_stays() {
    for text in [
        "a = 1\n[b.\"c d\".e]\nf = \"“g”\" # “h”\n[[i]]\nj = '''\n“k”\n'''\nl = [\n 1, # m\n 'n',\n]\n",
        "a = { b = 1, c = [ 'd' ] }\ne = 2026-01-01\n",
        "a =\n= 1\nb\n",
        "a = 1 b = 2",
        "a = [1,, 2]",
        "a = '''\nopen",
    ] {
        assert_eq!(mended(text), (text.to_string(), vec![]), "{text}");
    }
}

#[test]
fn a_text_that_is_nested_too_deeply_gets_no_correction() {
    for (open, close) in [("[", "]"), ("{ a = ", " }"), ("[\n", "")] {
        let text = format!("a = {}1{}\n", open.repeat(1000), close.repeat(1000));
        assert_eq!(mended(&text), (text, vec![]));
    }
}
