//! The undo commands as text: the preview at the gate, and the list that a stuck rollback leaves.

use super::gate::is_source_step;
use super::undo_and_check;
use crate::Engine;
use crate::plan::{Step, Undo};
use crate::records::next_step::NextStep;
use crate::shell::{BEFORE_VAR, Value};

impl Engine<'_> {
    /// The preview: the command of each undo.
    pub(super) fn undo_preview(&self, steps: &[&Step]) -> Vec<String> {
        let mut out = Vec::new();
        for step in steps {
            let Some((undo, _)) = undo_and_check(step) else { continue };
            let node = self.state.steps.get(&step.instance).map(|s| s.node.clone()).unwrap_or_default();
            out.push(format!("{} ({node})", self.title(step)));
            match undo {
                Undo::Run(c) => {
                    let text = c.typed(self.visible_values(step));
                    out.extend(String::from_utf8_lossy(&text).lines().map(|l| format!("    {l}")));
                }
                Undo::Manual(t) => out.push(format!("    by hand: {}", t.render_with(self.visible_values(step)))),
                Undo::None(why) => out.push(format!("    nothing: {why}")),
                Undo::NoReturn(why) => {
                    out.push(format!("    POINT OF NO RETURN, the rollback ends here: {why}"));
                    break;
                }
            }
        }
        out
    }

    /// The undo commands that a stuck rollback leaves to the operator, with their nodes.
    pub(crate) fn remaining_undo_commands(&self) -> Vec<NextStep> {
        let mut out = Vec::new();
        // From here on the commands make the source active again.
        let mut from = self.plan.source().filter(|_| self.plan.exclusive);
        for step in self.steps_to_undo() {
            let Some((undo, _)) = undo_and_check(step) else { continue };
            if let (Some(source), Some(target)) = (from, &self.plan.target)
                && is_source_step(self.plan, step, source)
            {
                let when = format!("only when {target} is inactive, because this makes {source} active again:");
                out.push(NextStep::Note(when));
                from = None;
            }
            let node = self.state.steps.get(&step.instance).map(|s| s.node.as_str()).unwrap_or_default();
            match undo {
                Undo::Run(c) => {
                    let text = c.typed(self.visible_values(step));
                    out.push(NextStep::command(format!("on {node}"), String::from_utf8_lossy(&text)));
                }
                Undo::Manual(t) => {
                    let text = t.render_with(self.visible_values(step));
                    out.push(NextStep::Note(format!("on {node}, by hand: {text}")));
                }
                Undo::None(_) => {}
                Undo::NoReturn(_) => break,
            }
        }
        out
    }

    /// The run-time values and the state before the change, masked.
    pub(super) fn visible_values(&self, step: &Step) -> impl Fn(&str) -> Option<Value> {
        let before = self.state.steps.get(&step.instance).and_then(|s| s.state_before().cloned());
        move |key| if key == BEFORE_VAR { before.clone() } else { self.runtime_value(key) }.map(|v| self.visible(v))
    }
}
