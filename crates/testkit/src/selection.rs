//! Which tests and cases run, and what a test does if it cannot run here.
//!
//! Invariant: a skip is never silent. `tests/run` lists them at its end, and in CI it fails for those
//! that `tests/skips.txt` does not allow.

use std::io::Write;

/// The numbers of the boundaries at which a kill leaves different things behind; all of them with `HAWIZ_CAMPAIGN=1`. A kill does not
/// lose what was written, so that before and after the file is synced it leaves the same as right after the write.
pub fn distinct_boundaries(passed: &[String]) -> Vec<u64> {
    let repeated = |line: &String| line.ends_with(" write after") || line.ends_with(" sync before");
    (1..).zip(passed).filter(|(_, line)| campaign() || !repeated(line)).map(|(n, _)| n).collect()
}

/// A longer campaign was asked for.
pub fn campaign() -> bool {
    is_set("HAWIZ_CAMPAIGN")
}

/// `sh tests/run long`, or a campaign: all cases instead of a sample.
pub fn all_wanted() -> bool {
    campaign() || is_set("HAWIZ_TEST_ALL")
}

/// Every `n`-th of them, or all with `HAWIZ_TEST_ALL=1`.
pub fn every<T>(n: usize, all: Vec<T>) -> Vec<T> {
    all.into_iter().step_by(if all_wanted() { 1 } else { n }).collect()
}

/// Notes that this machine does not allow a test, or a part of it.
pub fn skip(why: &str) {
    let line = format!("{}: {why}\n", std::thread::current().name().unwrap_or("?"));
    // Past the test harness, which hides the output of a test that passes.
    let _ = write!(std::io::stderr(), "SKIPPED {line}");
    if let Some(list) = std::env::var_os("HAWIZ_TEST_SKIPS") {
        let file = std::fs::OpenOptions::new().append(true).create(true).open(list);
        file.and_then(|mut file| file.write_all(line.as_bytes())).expect("the list of skips can be written");
    }
}

/// The same for a program that is not installed. With `HAWIZ_TEST_STRICT=1`, which CI sets, the test fails.
#[track_caller]
pub fn skip_without(program: &str) {
    assert!(!is_set("HAWIZ_TEST_STRICT"), "{program} is not installed");
    skip(&format!("{program} is not installed"));
}

fn is_set(variable: &str) -> bool {
    std::env::var_os(variable).is_some_and(|value| value == "1")
}
