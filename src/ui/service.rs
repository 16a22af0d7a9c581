//! Texts about the time without service.

use super::layout::time_span;
use hawiz_core::records::event::Verdict;
use hawiz_core::records::service_time::{Outage, ServiceTime};
use std::time::Duration;

/// How long the service has been down, and the target time.
pub fn outage_text(outage: &Outage, down: Duration) -> String {
    let at_least = if outage.at_least { "at least " } else { "" };
    let down_for = match outage.is_assumed {
        true => format!("Downtime so far: {}, counted from the start of this run", time_span(down)),
        false => format!("SERVICE DOWN for {at_least}{} so far", time_span(down)),
    };
    match outage.target {
        Some(target) if down > target => format!("{down_for} (target of {} missed)", time_span(target)),
        Some(target) => format!("{down_for} (target {})", time_span(target)),
        None => down_for,
    }
}

/// The times at the end of an invocation, as a sentence.
pub fn service_time_text(time: &ServiceTime, verdict: Verdict) -> String {
    let ms = |ms: u64| time_span(Duration::from_millis(ms));
    let bound = match (time.at_least, time.at_most && !time.still_down) {
        (true, false) => "at least ",
        (false, true) => "at most ",
        _ => "",
    };
    let target = time.target_ms.map(|target| match time.is_late() {
        Some(true) => format!("target of {} missed", ms(target)),
        _ => format!("target {}", ms(target)),
    });
    let is_open = time.at_least && time.at_most && !time.still_down;
    let estimate = if is_open { "estimate; it may have been back before the run was resumed" } else { "estimate" };
    let notes: Vec<String> = (!time.measured).then(|| estimate.into()).into_iter().chain(target).collect();
    let target = if notes.is_empty() { String::new() } else { format!(" ({})", notes.join("; ")) };
    let down = match time.since_last_write_ms {
        Some(longest) => format!("up to {} (since the last known write), {bound}{}", ms(longest), ms(time.down_ms)),
        None => format!("{bound}{}", ms(time.down_ms)),
    };
    match verdict {
        _ if time.still_down => format!("The service has been down for {down}{target}."),
        // The outage began before the run.
        Verdict::Completed | Verdict::Degraded if time.down_ms > time.took_ms && time.at_least => {
            format!("Failover finished, {down} without service{target}.")
        }
        Verdict::Completed | Verdict::Degraded => {
            format!("Failover finished in {}, {down} without service{target}.", ms(time.took_ms))
        }
        _ => format!("The service was down for {down}{target}."),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_end_of_a_failover_names_the_times_and_the_target() {
        let time = ServiceTime {
            took_ms: 6_120,
            down_ms: 3_900,
            still_down: false,
            at_least: false,
            since_last_write_ms: None,
            at_most: false,
            measured: true,
            target_ms: Some(30_000),
        };
        for verdict in [Verdict::Completed, Verdict::Degraded] {
            let text = "Failover finished in 6.1 s, 3.9 s without service (target 30 s).";
            assert_eq!(service_time_text(&time, verdict), text);
        }
        let text = "Failover finished in 6.1 s, 3.9 s without service (estimate; target 30 s).";
        assert_eq!(service_time_text(&ServiceTime { measured: false, ..time }, Verdict::Completed), text);
        let resumed = ServiceTime { measured: false, at_most: true, target_ms: None, ..time };
        assert!(service_time_text(&resumed, Verdict::Completed).ends_with("at most 3.9 s without service (estimate)."));
        let unplanned = service_time_text(&ServiceTime { at_least: true, ..resumed }, Verdict::Completed);
        assert!(
            unplanned
                .ends_with(", 3.9 s without service (estimate; it may have been back before the run was resumed).")
        );
        let lost = ServiceTime { at_least: true, since_last_write_ms: Some(200_000), ..time };
        let text = service_time_text(&lost, Verdict::Completed);
        assert!(text.contains("up to 3 min 20 s (since the last known write), at least "), "{text}");
        let late = ServiceTime { down_ms: 130_000, still_down: true, at_least: true, ..time };
        let text = "The service has been down for at least 2 min 10 s (target of 30 s missed).";
        assert_eq!(service_time_text(&late, Verdict::Failed), text);
    }

    #[test]
    fn only_a_finished_failover_is_called_finished() {
        use Verdict::*;
        let time = ServiceTime {
            took_ms: 44_000,
            down_ms: 3_900,
            still_down: false,
            at_least: false,
            since_last_write_ms: None,
            at_most: false,
            measured: true,
            target_ms: None,
        };
        for verdict in [RolledBack, Stuck, Failed, Stopped, Unknown, Locked, NotReady, Declined, Dry] {
            assert_eq!(service_time_text(&time, verdict), "The service was down for 3.9 s.", "{verdict:?}");
        }
    }
}
