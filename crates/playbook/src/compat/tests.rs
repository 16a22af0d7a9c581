//! The released `xcat` is changed as a later version might change it.

use super::{Release, update_digests};
use crate::planner::{FailoverRequest, PlanRequest, plan_with_changes};
use crate::playbook::{Located, Playbook, Stage, StepKind};
use crate::site::{AnswersFile, Site};
use hawiz_core::catalog::Library;
use hawiz_core::plan::{self, Gate, Plan, Procedure};
use hawiz_core::problem::Problems;
use std::sync::Arc;

const SITE: &str = "inputs.vip = '192.0.2.9'\nnodes.a.address = '192.0.2.1'\nnodes.b.address = '192.0.2.2'";

fn located(text: &str) -> Located<String> {
    Located { value: text.into(), span: 0..0 }
}

/// The entries of an answers file that do not fit after an edit.
#[derive(Debug)]
struct Outdated {
    as_released: Vec<String>,
    after_update: Vec<String>,
    /// This build has written the file before the edit.
    of_new_file: Vec<String>,
}

fn outdated(digest_of: fn(&plan::Stage) -> &String, edit: impl Fn(&mut Playbook)) -> [Outdated; 2] {
    Release::ALL.map(|release| outdated_in(release, digest_of, &edit))
}

fn outdated_in(release: Release, digest_of: fn(&plan::Stage) -> &String, edit: impl Fn(&mut Playbook)) -> Outdated {
    let released = release.playbook("xcat.toml (in hawiz)", &|_| unreachable!()).expect("it was shipped");
    let (site, _) = Site::parse("", SITE, "/".as_ref(), &mut Problems::default()).expect("it is valid");
    let roles = Some(FailoverRequest { from: Some("a".into()), to: Some("b".into()), unplanned: false });
    let request = PlanRequest { procedure: Procedure::Failover, roles, ..PlanRequest::default() };
    let unedited = Playbook { release: None, ..released.clone() };
    let mut current = unedited.clone();
    edit(&mut current);
    let [then, before, now]: [Plan; 3] = [&released, &unedited, &current]
        .map(|playbook| plan_with_changes(playbook, &site, &request).expect("it can be planned").0);
    let file_for = |plan: &Plan, digest_of: fn(&plan::Stage) -> &String| {
        let gates = plan.stages.iter().filter(|stage| stage.gate != Gate::Open);
        let digests = gates.map(|stage| (located(&stage.id), located(digest_of(stage)))).collect();
        AnswersFile { digests, plan: Some(located(&plan.decisions)), ..AnswersFile::default() }
    };
    let written = file_for(&then, digest_of);
    let mut updated = written.clone();
    update_digests(&mut updated, &site, (&released, &request), (&current, &request));
    let files = [written, updated, file_for(&before, |stage| &stage.decisions)];
    let [as_released, after_update, of_new_file] = files.map(|AnswersFile { digests, plan, .. }| {
        let fits = |id: &str, digest: &str| now.stages.iter().any(|stage| stage.id == id && stage.has_digest(digest));
        let gates = digests.into_iter().filter(|(id, digest)| !fits(id, digest)).map(|(id, _)| id.value);
        gates.chain(plan.filter(|digest| !now.has_digest(digest)).map(|_| "plan".into())).collect()
    });
    Outdated { as_released, after_update, of_new_file }
}

#[track_caller]
fn assert_all_stay_valid(all: [Outdated; 2]) {
    for it in all {
        assert!(it.as_released.len() > 1 && it.after_update.is_empty() && it.of_new_file.is_empty(), "{it:?}");
    }
}

fn stages_with_changes(playbook: &mut Playbook) -> impl Iterator<Item = &mut Stage> {
    let stages = playbook.procedures.iter_mut().flat_map(|(_, stages)| stages);
    stages.filter(|stage| stage.steps.iter().any(|step| matches!(step.what, StepKind::Run(_))))
}

#[test]
fn checks_can_be_added_and_removed() {
    let add: fn(&mut Stage) = |stage| {
        if let Some(mut check) = stage.steps.iter().find(|step| matches!(step.what, StepKind::Check(_))).cloned() {
            (check.id, check.capture) = (Some(located("new")), Vec::new());
            stage.steps.push(check);
        }
    };
    let remove: fn(&mut Stage) =
        |stage| stage.steps.retain(|step| !matches!(step.what, StepKind::Check(_)) || !step.capture.is_empty());
    for edit in [add, remove] {
        let edit_each = |playbook: &mut Playbook| stages_with_changes(playbook).for_each(edit);
        assert_all_stay_valid(outdated(|stage| &stage.decisions, edit_each));
    }
}

#[test]
fn the_library_can_be_edited_although_a_digest_covers_its_text() {
    let edit = |playbook: &mut Playbook| {
        let text = Library::definitions(&Vec::from_iter(Library::read().functions()));
        playbook.library =
            Some(Arc::new(Library::of_files(&[text.replace("\n}\n", "\n  _disk_flush x # new\n  :\n}\n").leak()])));
    };
    assert_all_stay_valid(outdated(|stage| &stage.digest, edit));
}

#[test]
fn a_new_change_or_a_revision_outdates_the_answers() {
    let add: fn(&mut Playbook) = |playbook| {
        for stage in stages_with_changes(playbook) {
            let mut change = stage.steps.iter().rfind(|step| matches!(step.what, StepKind::Run(_))).cloned();
            change.iter_mut().for_each(|step| step.id = Some(located("new")));
            stage.steps.extend(change);
        }
    };
    let revise_all: fn(&mut Playbook) = |playbook| playbook.shipped[0].revisions.push(("*".into(), 1));
    let revise_stages: fn(&mut Playbook) = |playbook| {
        let ids = Vec::from_iter(stages_with_changes(playbook).filter_map(|stage| stage.ident()));
        playbook.shipped[0].revisions.extend(ids.iter().map(|id| (format!("deactivate/{id}"), 1)));
    };
    for edit in [add, revise_all, revise_stages] {
        for it in outdated(|stage| &stage.decisions, edit) {
            assert!(it.after_update.len() > 1 && it.after_update == it.of_new_file, "{it:?}");
        }
    }
}
