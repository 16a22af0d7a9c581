//! Removes or weakens one thing at a time in the shipped playbooks, and counts what the analysis finds.
//!
//! Every mutant changes a step of the planned failover or of its proof. [`Version::difference`] tells whether it
//! changes the behaviour.

use crate::edit::{apply, is_step, join, tables, without_key};
use crate::{parse, shipped};
use hawiz_analysis::{Depth, Version, examine};
use hawiz_core::plan::{OnFailure, Procedure, Step, Undo};
use hawiz_playbook::planner::{FailoverRequest, PlanRequest, plan_with_origins};
use std::collections::{BTreeMap, HashSet};

/// The steps of the planned failover and of its proof, by the index of their table.
fn planned_steps(text: &str, site: &str) -> BTreeMap<usize, Step> {
    let (playbook, site) = parse(text, site).expect("a shipped playbook is valid");
    let node = |at: usize| Some(site.nodes[at].0.value.clone());
    let roles = Some(FailoverRequest { from: node(0), to: node(1), unplanned: false });
    let request = PlanRequest { procedure: Procedure::Failover, roles, ..PlanRequest::default() };
    let (plan, origins) = plan_with_origins(&playbook, &site, &request).expect("its failover can be planned");
    // The steps of included files have places after the end of the text.
    let table = |step: &Step| Some(tables(text.get(..origins.steps.get(&step.id)?.0.name.span.start)?).len() - 1);
    let all = plan.steps().chain(plan.proof.iter().flat_map(|proof| &proof.steps));
    all.filter_map(|step| Some((table(step)?, step.clone()))).collect()
}

const PROOF_REMOVED: &str = "check of `inactive` removed";
const EXCHANGED: &str = "two changes exchanged";

/// The kind of each mutation of a step, and the playbook with it.
fn mutants(tables: &[String], steps: &BTreeMap<usize, Step>, at: usize) -> Vec<(&'static str, String)> {
    let step = &steps[&at];
    let set = |key: &str, line: &str| {
        join(&[&tables[..at], &[without_key(&tables[at], key) + line], &tables[at + 1..]].concat())
    };
    let removed = match step.is_change() {
        true => "change removed",
        false if step.id.starts_with("inactive/") => PROOF_REMOVED,
        false => "other check removed",
    };
    let mut all = Vec::new();
    // The playbook says itself that a run can do without the others.
    if step.on_failure == OnFailure::Continue {
        return all;
    }
    all.push((removed, join(&[&tables[..at], &tables[at + 1..]].concat())));
    if step.exclusive {
        all.push(("`exclusive` removed", set("exclusive", "exclusive = false\n")));
        all.push(("failure ignored", set("on-failure", "on-failure = 'continue'\n")));
    }
    if matches!(step.undo(), Some(Undo::Run(_) | Undo::Manual(_))) {
        all.push(("undo removed", set("undo", "undo.none = 'mutant'\n")));
        all.push(("undo does nothing", set("undo", "undo.sh = 'true'\n")));
    }
    if step.is_change() && without_key(&tables[at], "done") != tables[at] {
        all.push(("`done` removed", set("done", "")));
    }
    let next = steps.range(at + 1..).next().filter(|(next, _)| tables[at..**next].iter().all(|table| is_step(table)));
    if let Some((next, _)) = next.filter(|(_, next)| step.is_change() && next.is_change()) {
        let mut exchanged = tables.to_vec();
        exchanged.swap(at, *next);
        all.push((EXCHANGED, join(&exchanged)));
    }
    all
}

#[test]
#[ignore = "a measurement that takes a quarter of an hour; it prints a table"]
fn mutants_of_the_shipped_playbooks() {
    let (mut rows, mut seen) = (BTreeMap::<&str, [usize; 4]>::new(), HashSet::new());
    let only = std::env::var("HAWIZ_MUTATE").ok();
    let is_wanted = |name: &str| only.as_ref().is_none_or(|names| names.split(',').any(|wanted| wanted == name));
    for (name, text, site) in shipped::systems().into_iter().filter(|(name, ..)| is_wanted(name)) {
        let version = |text: &str| {
            let (playbook, site) = parse(text, &site).ok()?;
            Some((Version::new(&playbook, &site)?, examine(&playbook, &site, Depth::Runs)))
        };
        let ((original, report), steps, tables) =
            (version(&text).expect("it is valid"), planned_steps(&text, &site), tables(&text));
        assert_eq!(report.open().count(), 0, "{name}");
        for (at, step) in steps.iter().filter(|(at, _)| seen.insert((name, **at))) {
            for (kind, text) in mutants(&tables, &steps, *at) {
                // The reader or the planner refuses the others.
                let Some((mutant, report)) = version(&text) else { continue };
                let edited = steps.range(at..).take(if kind == EXCHANGED { 2 } else { 1 });
                let difference = match kind {
                    // The model has no fault for one check of a proof. With that fault, every such mutant differs.
                    PROOF_REMOVED => Some("only this check is false".into()),
                    _ => original.difference(&mutant, &edited.map(|(_, step)| step.id.as_str()).collect::<Vec<_>>()),
                };
                let found = report.open().next().map(|finding| finding.kind.name());
                println!("{name} {}: {kind}: found {found:?}, differs {difference:?}", step.id);
                let (differs, is_found) = (difference.is_some(), found.is_some());
                for row in [kind, "total"] {
                    let counts = rows.entry(row).or_default().iter_mut();
                    counts
                        .zip([true, is_found, differs, differs && is_found])
                        .for_each(|(n, is)| *n += usize::from(is));
                }
            }
        }
    }
    println!("| mutation | mutants | found | change the behaviour | of these, found |");
    rows.iter()
        .for_each(|(kind, [all, found, differ, both])| println!("| {kind} | {all} | {found} | {differ} | {both} |"));
    assert!(only.is_some() || rows["total"][0] >= 200, "too few mutants are valid");
    let [.., differ, found] = rows["total"];
    // The floor is just below the share in the figures. It varies between the playbooks, so one need only have a finding.
    let least = if only.is_some() { 1 } else { differ * 40 / 100 };
    assert!(found >= least, "only {found} of {differ} mutants are found");
}

#[test]
fn a_difference_is_seen_after_a_fault_and_not_in_a_harmless_edit() {
    let text = crate::read("tests/data/validate/files.toml").expect("it exists");
    let site = "playbook = 'p'\ninputs.w = '/w'\nnodes.a.address = '192.0.2.11'\nnodes.b.address = '192.0.2.12'";
    let version = |text: &str| parse(text, site).ok().and_then(|(p, site)| Version::new(&p, &site)).expect("valid");
    let original = version(&text);
    let difference = |edits: &str| original.difference(&version(&apply(&text, edits)), &["activate/take/take-disk"]);
    assert_eq!(difference("add: take disk -> deadline = '9m'"), None);
    for (edits, fault) in [
        ("set: take disk -> done. -> verify.", "fails-after-effect"),
        ("drop: take disk -> exclusive", "source-starts"),
        ("set: take disk -> act drop disk -> true", "Rollback"),
    ] {
        let story = difference(edits).unwrap_or_default();
        assert!(story.contains(fault), "{edits}: {story}");
    }
}
