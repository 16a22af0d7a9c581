//! Plans as they are printed, and every mistake that only planning can see: whole texts, to the letter.
//!
//! `tests/data/plans/NAME.toml` is planned for `alpha` of `tests/data/plans/site.toml`; `NAME.out` is what the real binary says.
//! `UPDATE_EXPECT=1` writes them anew.

use std::path::Path;
use std::process::{Command, Stdio};

#[test]
fn every_plan_and_every_mistake_prints_as_recorded() {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/plans");
    let mut names: Vec<String> = std::fs::read_dir(&dir)
        .expect("tests/data/plans is there")
        .flatten()
        .filter_map(|e| e.file_name().to_string_lossy().strip_suffix(".toml").map(String::from))
        .filter(|n| n != "site")
        .collect();
    names.sort();
    assert!(names.len() >= 7, "cases are missing: {names:?}");
    for name in names {
        let out = Command::new(env!("CARGO_BIN_EXE_hawiz"))
            .args([
                "plan",
                "-v",
                "activate",
                "--on",
                "alpha",
                "--site",
                "site.toml",
                "--playbook",
                &format!("{name}.toml"),
                "--color",
                "never",
            ])
            .current_dir(&dir)
            .env("LC_ALL", "C.UTF-8")
            .env("HAWIZ_STATE_DIR", dir.join("nowhere"))
            .stdin(Stdio::null())
            .output()
            .expect("hawiz starts");
        let said = format!(
            "exit {}\n{}{}",
            out.status.code().unwrap_or(-1),
            String::from_utf8_lossy(&out.stdout),
            String::from_utf8_lossy(&out.stderr)
        );
        testkit::golden(dir.join(format!("{name}.out")), &said);
    }
    assert!(!dir.join("nowhere").exists(), "a plan created a state directory");
}

#[test]
fn a_plan_defines_what_only_the_check_after_its_rollback_calls() {
    // Without peers there is no proof before it; the functions are needed all the same.
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("plans-alone");
    std::fs::create_dir_all(&dir).expect("a folder of our own");
    let site = "playbook = \"./pb.toml\"\npeers = \"none\"\n[nodes.a]\nvia = [\"sh\"]\n";
    std::fs::write(dir.join("hawiz.toml"), site).expect("the site file is written");
    let playbook = "format = 1\ntitle = \"Alone\"\n[[inactive]]\nstage = \"Is it inactive?\"\n[[inactive.step]]\n\
        name = \"x is stopped\"\ncheck.service-inactive = { unit = \"x\" }\n[[activate]]\nstage = \"Go\"\n\
        [[activate.step]]\nname = \"Go\"\nrun.sh = \"true\"\nundo.none = \"nothing\"\n";
    std::fs::write(dir.join("pb.toml"), playbook).expect("the playbook is written");
    let out = Command::new(env!("CARGO_BIN_EXE_hawiz"))
        .args(["plan", "activate", "--on", "a", "--format", "json"])
        .current_dir(&dir)
        .stdin(Stdio::null())
        .output()
        .expect("hawiz starts");
    let whole: serde_json::Value = serde_json::from_slice(&out.stdout).expect("a plan in JSON");
    let names: Vec<&str> =
        whole["plan"]["functions"].as_array().expect("a list").iter().filter_map(|f| f[0].as_str()).collect();
    assert!(names.contains(&"service_is"), "{names:?}");
}

#[test]
fn only_the_same_address_on_any_interface_is_the_question_of_a_removed_one() {
    let check = |name: &str, check: &str| format!("name = '{name}'\ncheck.{check}");
    let cluster = testkit::TestCluster::new(&testkit::one_node(&[
        "name = 'Remove'\nrun.ip-del = { address = '10.0.0.7' }",
        &check("same", "not.ip-present = { address = '10.0.0.7' }"),
        &check("other address", "not.ip-present = { address = '10.0.0.70' }"),
        &check("one interface", "not.ip-present = { address = '10.0.0.7', dev = 'eth0' }"),
        &check("opposite", "ip-present = { address = '10.0.0.7' }"),
    ]));
    let printed = cluster.hawiz(&["plan", "activate", "--on", "a", "--format", "json"]).exits_with(0);
    let mut json: serde_json::Value = serde_json::from_str(&printed.out).expect("a plan in JSON");
    let answers = |json: &serde_json::Value| -> Vec<bool> {
        use hawiz_core::plan::{Plan, StepKind};
        let plan: Plan = serde_json::from_value(json["plan"].clone()).expect("a plan");
        let look = |step: &hawiz_core::plan::Step| match &step.what {
            StepKind::Check(check) => check.looks[0].1.clone(),
            StepKind::Change(change) => change.done.clone().expect("`ip-del` has a check"),
            StepKind::Manual(_) => unreachable!("there is no manual step"),
        };
        let looks: Vec<_> = plan.steps().map(look).collect();
        looks[1..].iter().map(|look| plan.is_same_question(look, &looks[0])).collect()
    };
    assert_eq!(answers(&json), [true, false, false, false]);
    json["plan"].as_object_mut().expect("a plan").remove("facts");
    assert_eq!(answers(&json), [false; 4], "a plan of an older release repeats the check");
}

#[test]
fn a_step_reverses_one_of_another_procedure_if_the_plan_has_it() {
    let cluster = testkit::TestCluster::new("");
    let reversed = |include: &str, args: &[&str]| -> Vec<serde_json::Value> {
        cluster.write_file("own.toml", &format!("format = 1\ntitle = 'Own'\ninclude = {include}\n"));
        let site = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/postgres/hawiz.toml");
        let more = ["--site", site, "--playbook", "./own.toml", "--format", "json"];
        let printed = cluster.hawiz(&[&["plan"], args, &more].concat()).exits_with(0);
        let json: serde_json::Value = serde_json::from_str(&printed.out).expect("a plan in JSON");
        let stages = json["plan"]["stages"].as_array().expect("a plan has stages");
        let steps = stages.iter().flat_map(|stage| stage["steps"].as_array().expect("a stage has steps"));
        steps.filter_map(|step| step["reverses"].get(0).cloned()).collect()
    };
    let stop = serde_json::Value::from("deactivate/stop-the-primary-target/stop");
    let (failover, rejoin) = (["failover", "--from", "pg1", "--to", "pg2"], ["rejoin", "--on", "pg1"]);
    assert!(reversed("'postgres'", &failover).contains(&stop));
    assert!(!reversed("'postgres'", &rejoin).contains(&stop));
    assert!(!reversed("{ file = 'postgres', without = ['failover', 'deactivate'] }", &rejoin).contains(&stop));
}

#[test]
fn the_plan_and_the_checklist_name_the_announcement_after_a_split_brain() {
    for (format, sentence) in [("text", "directs clients there by ARP"), ("md", "announce it on the one that keeps it")]
    {
        for (procedure, is_named) in [("deactivate", true), ("activate", false)] {
            let out = Command::new(env!("CARGO_BIN_EXE_hawiz"))
                .args(["--site", "examples/xcat/hawiz.toml", "plan", procedure, "--on", "xcatmn1", "--format", format])
                .args((format == "md").then_some("-v"))
                .current_dir(env!("CARGO_MANIFEST_DIR"))
                .stdin(Stdio::null())
                .output()
                .expect("hawiz starts");
            assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
            assert_eq!(String::from_utf8_lossy(&out.stdout).contains(sentence), is_named, "{procedure} as {format}");
        }
    }
}
