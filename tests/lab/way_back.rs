//! A failure and a hang at each step of a planned failover with `--rollback-after`, without a terminal.
//!
//! Each time clients must get the service back, or hawiz must say why it stays. The faults are in a copy of the shipped playbook,
//! in which every step first calls [`HOOK`].

use crate::hosts::{Lab, PATIENCE, ended, said};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};
use toml::{Table, Value};

/// Logs the call. The file `fault` has `STEP CALL KIND`: from this call on the step fails or hangs, until the file is removed.
const HOOK: &str = r#"(
  echo "@ $(date +%s.%N)" >>/run/faults/calls
  [ -e /run/faults/fault ] && read -r step call kind </run/faults/fault && [ "$step" = @ ] || exit 0
  [ "$(grep -c '^@ ' /run/faults/calls)" -ge "$call" ] || exit 0
  [ "$kind" = hang ] || exit 1
  while [ -e /run/faults/fault ]; do sleep 0.2; done
) || exit 126
"#;
const STAYS: &str = "does not roll back by itself";

pub struct Faults<'a> {
    pub lab: &'a Lab,
    /// The active node first.
    pub nodes: [&'a str; 2],
    /// A command of hawiz with this playbook.
    pub hawiz: &'a dyn Fn(&Path, &[&str]) -> Command,
    /// Whether a client gets an answer now.
    pub serves: &'a dyn Fn() -> bool,
    /// Asserts that this node alone is active, and has all data.
    pub is_whole: &'a dyn Fn(&str),
}

/// Puts the hook into a step. A change of the catalogue fails after its command, so that its real undo is needed.
fn hook(step: &mut Table, number: usize) {
    let text = HOOK.replace('@', &number.to_string());
    let first_script = ["run", "check", "when"].into_iter().find(|key| script_of(step, key).is_some());
    let free = ["verify", "when"]
        .into_iter()
        .skip(usize::from(!step.contains_key("run")))
        .find(|key| !step.contains_key(*key));
    match (first_script, free) {
        (Some(key), _) if key != "when" || free.is_none() => {
            script_of(step, key).expect("it was found").insert_str(0, &text)
        }
        // Such a step may have no condition.
        (_, Some("when")) if step.contains_key("implied-by") => {}
        (_, Some(key)) => drop(step.insert(key.into(), Table::from_iter([("sh".into(), text.into())]).into())),
        _ => {}
    }
}

fn script_of<'t>(step: &'t mut Table, key: &str) -> Option<&'t mut String> {
    let look = step.get_mut(key)?;
    let look = if look.get("not").is_some() { look.get_mut("not")? } else { look };
    if let Value::String(script) = look.get_mut("sh")? { Some(script) } else { None }
}

/// Writes the copy. Returns its path, and the name of each step by its number.
fn with_hooks(name: &str, folder: &Path) -> (PathBuf, Vec<String>) {
    let mut playbook: Table = testkit::shipped_text(name).parse().unwrap();
    let mut names = Vec::new();
    // The engine compares the text of the proofs with that of other checks.
    let procedures = playbook.iter_mut().filter(|(name, _)| !["inactive", "status", "setup"].contains(&name.as_str()));
    let stages = procedures.filter_map(|(_, stages)| stages.as_array_mut()).flatten();
    for step in stages.filter_map(|stage| stage.get_mut("step")?.as_array_mut()).flatten() {
        let step = step.as_table_mut().unwrap();
        hook(step, names.len());
        names.push(format!(
            "{}: {}",
            if step.contains_key("run") { "change" } else { "check" },
            step["name"].as_str().unwrap()
        ));
    }
    testkit::copy_included(name, folder);
    let path = folder.join(format!("{name}.toml"));
    fs::write(&path, playbook.to_string()).unwrap();
    (path, names)
}

impl Faults<'_> {
    /// Prints a line for each fault, and the counts at the end.
    pub fn at_each_step(mut self, name: &str) {
        let (playbook, names) = with_hooks(name, &self.lab.run);
        // The first failover may find more to do than later ones.
        for _ in 0..2 {
            self.forget_calls();
            said((self.hawiz)(&playbook, &["failover", "--to", self.nodes[1], "--yes"])).exits_with(0);
            self.nodes.reverse();
        }
        let (places, outage) = self.calls_during_outage(&names);
        assert!(places.len() > 3, "{places:?}");
        let limit = Duration::from_secs((outage * 1.5) as u64 + 2);
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        for ((role, step), call) in places {
            for kind in ["failure", "hang"] {
                let what = format!("{kind} on the {} of {}", ["source", "target"][role], names[step]);
                self.forget_calls();
                self.lab.on(self.nodes[role], &format!("echo {step} {call} {kind} >/run/faults/fault"));
                let result = self.fail_over(&playbook, limit, &what);
                eprintln!("{name}: {what}: {result}");
                *counts.entry(result).or_default() += 1;
            }
        }
        eprintln!("{name}, limit {limit:?}: {counts:?}");
    }

    fn forget_calls(&self) {
        self.on_both("mkdir -p /run/faults; : >/run/faults/calls; chmod 666 /run/faults/calls");
    }

    fn on_both(&self, script: &str) {
        self.nodes.iter().for_each(|node| drop(self.lab.on(node, script)));
    }

    /// Of the last failover: for each role and step, which of its calls was the first since the source began to change. Also
    /// the seconds from there to the last call.
    fn calls_during_outage(&self, names: &[String]) -> (BTreeMap<(usize, usize), usize>, f64) {
        let parse = |line: &str| line.split_once(' ').map(|(step, at)| (step.parse().unwrap(), at.parse().unwrap()));
        let calls: [Vec<(usize, f64)>; 2] = [1, 0]
            .map(|node| self.lab.on(self.nodes[node], "cat /run/faults/calls").lines().filter_map(parse).collect());
        let began =
            calls[0].iter().find(|(step, _)| names[*step].starts_with("change")).expect("the source is changed").1;
        let mut places = BTreeMap::new();
        for (role, calls) in calls.iter().enumerate() {
            for (index, (step, _)) in calls.iter().enumerate().filter(|(_, (_, at))| *at >= began) {
                places
                    .entry((role, *step))
                    .or_insert(calls[..=index].iter().filter(|(other, _)| other == step).count());
            }
        }
        (places, calls.iter().flatten().map(|(_, at)| at - began).fold(0.0, f64::max))
    }

    /// Judges one failover. Then it removes the fault, and finishes the run as an operator would.
    fn fail_over(&mut self, playbook: &Path, limit: Duration, what: &str) -> &'static str {
        let log = self.lab.run.join("way-back.log");
        let (file, after) = (fs::File::create(&log).unwrap(), format!("{}s", limit.as_secs()));
        let mut command =
            (self.hawiz)(playbook, &["failover", "--to", self.nodes[1], "--yes", "--rollback-after", &after]);
        let mut child = command.stderr(file.try_clone().unwrap()).stdout(file).spawn().unwrap();
        let (began, output) = (Instant::now(), || fs::read_to_string(&log).unwrap());
        // A step may also hang when clients have the service again.
        let is_settled =
            || output().contains(STAYS) || began.elapsed() > limit * 2 + Duration::from_secs(5) && (self.serves)();
        while child.try_wait().unwrap().is_none() && !is_settled() {
            assert!(began.elapsed() < PATIENCE, "{what}: no service and no reason:\n{}", output());
            std::thread::sleep(Duration::from_millis(200));
        }
        let has_service = (self.serves)();
        assert!(has_service || output().contains(STAYS), "{what}: no service and no reason:\n{}", output());
        self.on_both("rm -f /run/faults/fault");
        let code = ended(child, PATIENCE);
        let say = |args: &[&str]| said((self.hawiz)(playbook, args));
        match code {
            Some(4 | 9) => {}
            Some(0 | 8) => self.nodes.reverse(),
            _ => {
                let resumed = say(&["resume", "--yes"]);
                assert!(matches!(resumed.code, Some(0 | 8)), "{what}:\n{}\n{}", output(), resumed.out);
                self.nodes.reverse();
            }
        }
        if say(&["status"]).code != Some(0) {
            say(&["run", "rejoin", "--on", self.nodes[1], "--yes"]);
            say(&["settle", "--yes"]);
        }
        (self.is_whole)(self.nodes[0]);
        match code {
            Some(4) => "refused",
            Some(9) => "returned",
            _ if has_service => "served by the target",
            _ => "stayed, and said why",
        }
    }
}
