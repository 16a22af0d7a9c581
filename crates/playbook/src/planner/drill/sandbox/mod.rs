//! The program that keeps a sandbox on a node, and the steps that give it its orders.

use super::DrillRequest;
use super::scripts::Scripts;
use hawiz_core::plan::drill::{GONE, SANDBOX_STAGE};
use hawiz_core::plan::{Change, Check, ExitMeaning, Gate, Look, Plan, Stage, Step, StepKind, TrueOn, Undo};
use hawiz_core::shell::{ShellCommand, Value, Word, Wrapper, quote_text};
use std::time::Duration;

const PROGRAM: &str = concat!(
    include_str!("state.sh"),
    include_str!("room.sh"),
    include_str!("data.sh"),
    include_str!("mounts.sh"),
    include_str!("network.sh"),
    include_str!("boot.sh"),
    include_str!("isolation.sh"),
    include_str!("main.sh"),
);
/// The function that prints it.
const PRINTER: &str = "_drill_program";
pub(super) const CHECK_STAGE: &str = "drill/check";
const PORTS_STAGE: &str = "drill/ports";

pub(super) struct Sandbox {
    pub node: String,
    /// Its folder, as a word of the shell.
    home: String,
    token: String,
    limit: Duration,
    is_open: bool,
    template: Step,
}

pub(super) fn look(command: ShellCommand) -> Look {
    Look { command, not: false, reading: ExitMeaning::Script, kind: "sh".into() }
}

impl Sandbox {
    pub fn new(node: String, drill: &DrillRequest, scripts: &Scripts) -> Sandbox {
        let home = quote_text(&format!("{}/drill", drill.state.trim_end_matches('/')));
        Sandbox {
            node,
            home,
            token: drill.token.clone(),
            limit: drill.limit,
            is_open: drill.is_open,
            template: scripts.template.clone(),
        }
    }

    /// Ends the script unless the sandbox of this drill is open.
    fn require_open(&self) -> String {
        let Sandbox { home, token, .. } = self;
        format!(
            "if [ -e {home}/ending ] || ! grep -qsx {token} {home}/token; then
  if {{ read -r _t _code _why <{home}.ended; }} 2>/dev/null && [ \"$_t\" = {token} ]; then
    echo \"the drill was ended: $_why\" >&2; exit \"$_code\"
  fi
  echo 'the sandbox was removed' >&2; exit {GONE}
fi\n"
        )
    }

    fn order(&self, order: &str) -> ShellCommand {
        ShellCommand::new(format!("{}_ran=${{_ran-}} sh {}/sandbox {order}", self.require_open(), self.home))
    }

    pub fn inside(&self) -> Wrapper {
        Wrapper { place: "in the sandbox".into(), text: self.order("run").text }
    }

    pub fn as_client(&self, host: &str) -> Wrapper {
        let text = self.order(&format!("client {}", quote_text(host))).text;
        Wrapper { place: format!("in the sandbox, as a client at {host}"), text }
    }

    fn step(&self, stage: &str, id: &str, title: &str, what: StepKind) -> Step {
        let (id, title) = (format!("{stage}/{id}"), Word::literal(title));
        let (instance, deadline) = (format!("{id}@{}", self.node), Some(self.limit));
        Step { id, instance, title, what, deadline, look_deadline: self.limit, ..self.template.clone() }
    }

    fn check(&self, stage: &str, id: &str, title: &str, command: ShellCommand) -> Step {
        let looks = vec![(self.template.place.clone(), look(command))];
        let check = Check { looks, true_on: TrueOn::All, role: None, same: false, comparison: None, lost: 0 };
        self.step(stage, id, title, StepKind::Check(check))
    }

    fn change(run: ShellCommand, verify: ShellCommand) -> Change {
        Change {
            done: None,
            run,
            verify: vec![look(verify)],
            undo: no_undo(),
            exits: vec![0],
            tty: false,
            kind: "sh".into(),
            unused: None,
            undo_order: None,
        }
    }

    /// Makes the folder of the sandbox and starts its watchdog. The undo removes all that the later steps make.
    fn open(&self, scripts: &Scripts, names: &str) -> Change {
        let Sandbox { home, token, .. } = self;
        let text = format!(
            "sh -c \"$({PRINTER})\" {home}/sandbox clear
mkdir -m 700 {home}
{PRINTER} >{home}/sandbox || {{ rm -r {home}; exit 1; }}
sh {home}/sandbox open {token} {} \"$_folders\" {}",
            self.limit.as_secs(),
            quote_text(names)
        );
        // The watchdog may be removing it at the same time.
        let remove = format!(
            "if grep -qsx {token} {home}/token; then sh {home}/sandbox remove || [ ! -e {home}/sandbox ]; fi
if grep -qs ^{token} {home}.ended; then rm -f {home}.ended; fi"
        );
        let exists = ShellCommand::new(format!("grep -qs ^{token} {home}/token {home}.ended || exit 1"));
        let change = Self::change(with_folders(scripts, &text), ShellCommand::new(self.require_open()));
        Change { done: Some(look(exists)), undo: Undo::Run(ShellCommand::new(remove)), ..change }
    }

    /// The stages before the activation. `names`: the hosts that the sandbox must know, one on each line.
    pub fn first_stages(&self, plan: &mut Plan, scripts: &Scripts, names: &str) -> [Stage; 2] {
        let Sandbox { node, home, .. } = self;
        plan.functions.push((PRINTER.into(), format!("cat <<'END_OF_SANDBOX'\n{PROGRAM}END_OF_SANDBOX").into()));
        let fits = with_folders(scripts, &format!("sh -c \"$({PRINTER})\" {home}/sandbox fits \"$_folders\""));
        let fits = Step {
            show: true,
            ..self.check(CHECK_STAGE, "room", &format!("{node} has the resources for a sandbox"), fits)
        };
        let mut change = |id: &str, title: &str, short: &str, change: Change| {
            let step = self.step(SANDBOX_STAGE, id, title, StepKind::Change(Box::new(change)));
            plan.short_forms.extend((!short.is_empty()).then(|| (step.instance.clone(), Word::literal(short))));
            step
        };
        let on_node = Wrapper { place: "on the real node".into(), text: self.order("copy").text };
        let copy =
            Self::change(ShellCommand { through: Some(on_node), ..scripts.copy.clone() }, self.order("has-copies"));
        let in_sandbox = |run: ShellCommand| Self::change(run, self.order("runs"));
        let start = in_sandbox(self.order("start"));
        let opening = if self.is_open {
            let add = self.order(&format!("add {} \"$_folders\" {}", self.token, quote_text(names))).text.to_display();
            let add = Self::change(with_folders(scripts, &add), ShellCommand::new(self.require_open()));
            change("open", "Create a folder for the data", "mkdir", add)
        } else {
            Step {
                temporary: true,
                ..change("open", "Create the sandbox's directory", &format!("mkdir {home}"), self.open(scripts, names))
            }
        };
        let mut steps = vec![opening, change("copy", "Copy the data", "cp -a --reflink=auto, or a snapshot", copy)];
        if !self.is_open {
            steps.extend([
                change("isolate", "Isolate its network and files", "unshare; mount -t overlay", start),
                Step { show: true, ..self.check(SANDBOX_STAGE, "test", "The sandbox is isolated", self.order("test")) },
                change("boot", "Boot the sandbox", "systemd, if the node has it", in_sandbox(self.order("boot"))),
            ]);
        }
        steps.extend(scripts.start.iter().map(|start| {
            change(
                "start",
                "Start the copy of the standby",
                "",
                in_sandbox(ShellCommand { through: Some(self.inside()), ..start.clone() }),
            )
        }));
        let about = format!(
            "The drill tests the activation in a sandbox, which is removed at the end. The real {node} stays a standby."
        );
        let stage = Stage::new(SANDBOX_STAGE, format!("Copy {node} into a sandbox"), Gate::Ask, steps);
        [
            Stage::new(CHECK_STAGE, format!("Can {node} be copied?"), Gate::Open, vec![fits]),
            Stage { about, decisions: plan.decisions.clone(), ..stage },
        ]
    }

    pub fn last_stage(&self) -> Stage {
        let free = self.check(PORTS_STAGE, "free", "No other program has the service's ports", self.order("ports"));
        Stage::new(PORTS_STAGE, format!("Would it fit on the real {}?", self.node), Gate::Open, vec![free])
    }
}

pub(super) fn no_undo() -> Undo {
    Undo::None("the sandbox is removed".into())
}

/// A command that has the folders in `$_folders`.
fn with_folders(scripts: &Scripts, text: &str) -> ShellCommand {
    let mut command = scripts.folders.clone();
    let parts: [&[u8]; 4] =
        [b"_drill_folders() {\n", &command.text.0, b"\n}\n_folders=$(set -e; _drill_folders)\n", text.as_bytes()];
    command.text = Value(parts.concat());
    command.functions = command.functions.iter().cloned().chain([PRINTER.into()]).collect();
    command
}
