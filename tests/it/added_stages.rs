//! A shipped stage that is newer than an answers file is left out, unless another stage needs it.

use hawiz_core::plan::Plan;
use hawiz_core::problem::Problems;
use hawiz_playbook::planner::{FileIndexes, PlanRequest, make_plan};
use hawiz_playbook::playbook::{Playbook, ShippedFile};
use hawiz_playbook::site::Site;

/// `value` is the shell text that the change prints.
fn stage(id: &str, value: &str, more: &str) -> String {
    let step = format!("id = 'do'\nname = 'Do it'\nrun.sh = 'echo {value}'\nundo.none = 'nothing'");
    format!("[[setup]]\nid = '{id}'\nstage = 'Stage {id}'\n[[setup.step]]\n{step}\n{more}\n")
}

const FINDS_PORT: &str = "[[setup.step]]\nname = 'Find the port'\ncheck.sh = 'echo 80'\ncapture = 'port'";

/// `added`: the ids of the stages that are marked; `None` if the playbook is the site's own.
fn plan(stages: &[String], added: Option<&[&str]>, known_gates: Option<&[&str]>) -> Plan {
    let mut problems = Problems::default();
    let playbook = Playbook::parse("p.toml", format!("format = 1\ntitle = 'P'\n{}", stages.concat()), &mut problems);
    let site = Site::parse("hawiz.toml", "nodes.a.address = '192.0.2.1'", "/site".as_ref(), &mut problems);
    let Some(((mut playbook, of_playbook), (site, of_site))) = playbook.zip(site) else { panic!("{problems}") };
    let revisions = |ids: &[&str]| ids.iter().map(|id| (format!("setup/{id}.added"), 1)).collect();
    playbook.shipped.extend(added.map(|ids| ShippedFile {
        name: "p".into(),
        places: 0..usize::MAX,
        revisions: revisions(ids),
    }));
    let request = PlanRequest {
        procedure: "setup".into(),
        target: Some("a".into()),
        known_gates: known_gates.map(|ids| ids.iter().map(|id| format!("setup/{id}")).collect()),
        ..PlanRequest::default()
    };
    let files = FileIndexes { playbook: of_playbook, site: of_site };
    make_plan(&playbook, &site, &request, files, &mut problems).unwrap_or_else(|| panic!("{problems}"))
}

fn ids(plan: &Plan) -> Vec<&str> {
    plan.stages.iter().map(|stage| stage.id.trim_start_matches("setup/")).collect()
}

#[test]
fn an_older_answers_file_gets_the_plan_and_the_digests_for_which_it_was_written() {
    let [first, new, last] = ["first", "new", "last"].map(|id| stage(id, id, ""));
    let then = plan(&[first.clone(), last.clone()], Some(&[]), None);
    let now = plan(&[first, new, last], Some(&["new"]), Some(&["first", "last"]));
    assert_eq!((&now.stages, &now.decisions), (&then.stages, &then.decisions));
    assert_eq!(then.warnings().count(), 0);
    let warnings = Vec::from_iter(now.warnings());
    assert!(warnings.len() == 1 && warnings[0].contains("`setup/new` is left out"), "{warnings:?}");
}

#[test]
fn it_stays_without_an_answers_file_with_its_gate_without_a_mark_and_in_an_own_playbook() {
    let stages = ["old", "new"].map(|id| stage(id, id, ""));
    let (marked, old): (&[&str], &[&str]) = (&["new"], &["old"]);
    for (added, gates) in
        [(Some(marked), None), (Some(marked), Some(&["old", "new"][..])), (Some(&[]), Some(old)), (None, Some(old))]
    {
        let plan = plan(&stages, added, gates);
        assert_eq!((ids(&plan), plan.warnings().count()), (vec!["old", "new"], 0), "{added:?} {gates:?}");
    }
}

#[test]
fn it_stays_if_a_remaining_stage_needs_it() {
    for needing in [stage("other", "\"$port\"", ""), stage("other", "back", "reverses = 'setup/new/do'")] {
        let stages = [stage("old", "old", ""), stage("new", "new", FINDS_PORT), needing];
        assert_eq!(ids(&plan(&stages, Some(&["new"]), Some(&["old", "other"]))), ["old", "new", "other"]);
        let without_both = plan(&stages, Some(&["new", "other"]), Some(&["old"]));
        assert_eq!((ids(&without_both), without_both.warnings().count()), (vec!["old"], 2));
    }
}
