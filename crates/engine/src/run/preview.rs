//! Limits the time of previews. A preview runs a step's check early, while an earlier change is still pending.
//!
//! The check's script may block until that change is made, for example by connecting to a database at a virtual IP that
//! is not up yet. During an activation, that wait would add to the downtime.
//!
//! Invariant: a preview never decides a step. The step repeats the check when it runs, with its full deadline.

use super::reply::LookRequest;
use hawiz_core::plan::{ExitMeaning, Look, LookAnswer, LookPurpose, Plan};
use std::time::Duration;

/// After one preview has taken longer, no further one is begun.
pub(crate) const DEADLINE: Duration = Duration::from_secs(3);

/// For the conditions of a stage.
pub(crate) const PRECONDITION_DEADLINE: Duration = Duration::from_secs(30);

/// Whether a preview of this look is cut short. The catalogue's checks ask the node, and need no service.
pub(crate) fn is_bounded(plan: &Plan, look: &Look) -> bool {
    plan.procedure.activates() && look.reading != ExitMeaning::Catalog
}

/// Previews that were taken together, by the id of a stage or the instance of a step. `None`: it was cut short.
#[derive(Default)]
pub(crate) struct Forecast(Vec<(String, LookPurpose, Option<LookAnswer>)>);

impl Forecast {
    pub(crate) fn add(&mut self, id: &str, purpose: LookPurpose, answer: Option<LookAnswer>) {
        self.0.push((id.into(), purpose, answer));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn position(&self, id: &str, purpose: LookPurpose) -> Option<usize> {
        self.0.iter().position(|known| known.0 == id && known.1 == purpose)
    }

    pub(crate) fn get(&self, id: &str, purpose: LookPurpose) -> Option<Option<LookAnswer>> {
        self.position(id, purpose).map(|at| self.0[at].2)
    }

    pub(crate) fn take(&mut self, request: &LookRequest) -> Option<Option<LookAnswer>> {
        self.position(request.id, request.purpose).map(|at| self.0.swap_remove(at).2)
    }
}
