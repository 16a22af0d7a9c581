//! Finds the captures and roles of a procedure before its steps are compiled, so that any text can use them.

use super::{Planner, RoleBindings};
use crate::playbook::{Place, Stage};
use hawiz_core::plan::Procedure;

impl Planner<'_> {
    /// Collects the captures and roles of all stages, with those of used procedures.
    pub(super) fn collect_captures(&mut self, stages: &[Stage], cast: &RoleBindings) {
        let mut todo: Vec<(Procedure, &[Stage], Vec<Procedure>)> =
            vec![(cast.within[0].clone(), stages, cast.within.clone())];
        while let Some((proc, stages, within)) = todo.pop() {
            for stage in stages {
                if let Some(used) = &stage.use_ {
                    let used = Procedure::from(used.as_str());
                    if !within.contains(&used)
                        && let Some(more) = self.pb.procedure(&used)
                    {
                        todo.push((used.clone(), more, [within.clone(), vec![used]].concat()));
                    }
                    continue;
                }
                for step in &stage.steps {
                    let id = format!("{proc}/{}/{}", stage.ident().unwrap_or_default(), step.id());
                    let on = step.on.as_ref().or(stage.on.as_ref());
                    let several = match on {
                        Some(words) => {
                            words.len() > 1
                                || matches!(words.first().map(|w| &w.value), Some(Place::Every(name) | Place::IfReachable(name)) if self.is_node_set(name))
                        }
                        None => cast.default_on == "all",
                    };
                    for name in &step.capture {
                        self.world.captures.insert(name.value.clone(), (id.clone(), several && step.role.is_none()));
                    }
                    if let Some(role) = &step.role {
                        self.world.roles.insert(role.value.clone(), id.clone());
                    }
                }
            }
        }
    }

    /// Whether a word of `on` may mean several nodes.
    fn is_node_set(&self, word: &str) -> bool {
        matches!(word, "all" | "peers" | "others") || self.pb.groups.iter().any(|g| g.value == word)
    }
}
