//! The systems of an application are copied in different ways, so after the loss of a node their data are of different times.

use super::plans::SystemPlan;
use super::readiness;
use super::roles::{Contact, connect};
use crate::cli::GlobalArgs;
use crate::ui::layout::time_span;
use hawiz_control::survey::diagnosis::time_of_data;
use hawiz_core::problem::Fatal;
use std::time::Duration;

/// What the operator must know about that before the question.
pub(super) fn note(common: &GlobalArgs, systems: &[SystemPlan], contact: &Contact) -> Result<Option<String>, Fatal> {
    let mut times = Vec::new();
    for SystemPlan { files, loaded, .. } in systems.iter().filter(|system| system.loaded.plan.lost_node().is_some()) {
        let plan = &loaded.plan;
        let mut fleet = connect(common, files, plan, &[], &contact.clone().leaving_drills())?;
        let time = time_of_data(files, plan.target.as_deref().unwrap_or_default(), &mut readiness::nodes(&mut fleet));
        times.extend(time.map(|time| (plan.system_name(), time)));
    }
    Ok(describe_gap(&times))
}

fn describe_gap(times: &[(&str, Option<i64>)]) -> Option<String> {
    times.get(1)?;
    let moment = |time: i64| {
        let time = chrono::DateTime::from_timestamp(time, 0).unwrap_or_default().with_timezone(&chrono::Local);
        time.format("%Y-%m-%d %H:%M:%S").to_string()
    };
    let of_system =
        |(system, time): &(&str, Option<i64>)| format!("{system} {}", time.map_or("unknown".into(), moment));
    let each = Vec::from_iter(times.iter().map(of_system)).join(", ");
    let gap = match times.iter().map(|(_, time)| *time).collect::<Option<Vec<i64>>>() {
        Some(known) => {
            let (oldest, newest) = (*known.iter().min()?, *known.iter().max()?);
            let span = time_span(Duration::from_secs(newest.abs_diff(oldest)));
            format!("These times differ by {span}. What was written after {}", moment(oldest))
        }
        None => "The difference is not known. What was written last".into(),
    };
    Some(format!("The data is replicated at least up to: {each}. {gap} may be in one system and missing in another."))
}

#[cfg(test)]
mod tests {
    use super::describe_gap;

    #[test]
    fn the_gap_begins_with_the_oldest_data_and_is_unknown_if_one_time_is() {
        let text = describe_gap(&[("db", Some(1_800_000_019)), ("wiki", Some(1_800_000_000))]).unwrap();
        assert!(
            text.contains(":19, wiki ") && text.contains("differ by 19 s") && text.contains(":00 may be"),
            "{text}"
        );
        assert!(describe_gap(&[("db", None), ("wiki", Some(1))]).unwrap().contains("difference is not known"));
        assert_eq!(describe_gap(&[("db", Some(1))]), None);
    }
}
