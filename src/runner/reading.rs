//! How commands that only read wait for the nodes: `status`, `check`, `nodes` and dry runs.
//!
//! Invariant: runs do not use this. They wait for their nodes longer, because a missing answer changes what
//! they do.

use super::login_prompts::LoginPrompter;
use crate::cli::{GlobalArgs, OutputArg};
use crate::console::{color_mode, verbosity};
use crate::ui::waiting::WaitingView;
use crate::ui::{Emphasis, Style};
use hawiz_core::node_client::{Greeting, NodeAnswers, NodeClient, NodeQuestions, Unreachable};
use hawiz_core::plan::{Node, Plan};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::event::PeerStatus;
use hawiz_core::shell::Value;
use hawiz_core::terms::Terms;
use hawiz_engine::inspect::{InspectOptions, Inspection, NodeState, inspect_with};
use hawiz_nodes::secrets::environment_masker;
use hawiz_nodes::session::{AnswerLimit, Fleet, SlowLogin};
use std::collections::BTreeMap;
use std::time::Duration;

/// The time limit for a silent node, in seconds, if neither the flag nor the environment has one.
const DEFAULT_TIMEOUT: u32 = 2;
/// The wizard's first menu waits so long for a silent node that its peers do not reach either.
const LOST_NODE_WAIT: Duration = Duration::from_secs(1);
/// It waits so long for a check that tells neither a role nor whether the service answers.
const SLOW_CHECK_WAIT: Duration = Duration::from_secs(3);
/// And so long for all checks of a node, also those that tell its role or its position.
const ALL_CHECKS_WAIT: Duration = Duration::from_secs(15);

/// Gets a node and the words for its state, as soon as that is known.
pub(crate) type OnAnswer<'a> = &'a (dyn Fn(&str, &str) + Sync);

#[derive(Clone, Copy)]
pub(crate) struct Reading {
    pub limit: AnswerLimit,
    /// See [`Reading::for_first_menu`].
    pub check_deadline: Option<Duration>,
    /// For the lines while hawiz waits.
    style: Style,
}

impl Reading {
    /// `timeout`: from the command line. `allows_slow_login`: a limit that the operator has set ends with the
    /// answer of sshd. The default limit never ends a login that makes progress.
    pub fn new(common: &GlobalArgs, timeout: Option<u32>, allows_slow_login: bool) -> Result<Reading, Fatal> {
        let seconds = match (timeout, std::env::var("HAWIZ_TIMEOUT").ok().filter(|v| !v.is_empty())) {
            (Some(seconds), _) => Some(seconds),
            (None, None) => None,
            (None, Some(text)) => {
                Some(text.parse().ok().filter(|seconds| (1..=3600).contains(seconds)).ok_or_else(|| {
                    Fatal::new(Exit::Usage, format!("`$HAWIZ_TIMEOUT` is `{}`", text.escape_debug()))
                        .hint("it must be a number of seconds from 1 to 3600")
                })?)
            }
        };
        let slow_login = match seconds {
            None => SlowLogin::UnlessSilent,
            Some(_) if allows_slow_login => SlowLogin::AfterHandshake,
            Some(_) => SlowLogin::Never,
        };
        let style = Style::stdout(color_mode(common), verbosity(common));
        // Other formats are printed once, complete.
        let is_drawn = matches!(common.output, None | Some(OutputArg::Term));
        let limit = AnswerLimit::new(Duration::from_secs(seconds.unwrap_or(DEFAULT_TIMEOUT).into()), slow_login);
        Ok(Reading { limit, check_deadline: None, style: Style { live: style.live && is_drawn, ..style } })
    }

    /// The wait for this menu may be a part of an outage, and the chosen command asks the nodes again. A limit that the operator has
    /// set keeps all waits.
    pub fn for_first_menu(self) -> Reading {
        if self.limit.slow_login != SlowLogin::UnlessSilent {
            return self;
        }
        let for_checks = Some((ALL_CHECKS_WAIT, SLOW_CHECK_WAIT));
        let limit = AnswerLimit { if_lost: LOST_NODE_WAIT, for_checks, ..self.limit };
        Reading { limit, check_deadline: Some(SLOW_CHECK_WAIT), ..self }
    }

    /// Gives the checks of `status` that deadline. Those of the roles and of the service are not in the stages of its plan.
    pub fn shorten_checks(&self, plan: &mut Plan) {
        for step in plan.stages.iter_mut().flat_map(|stage| &mut stage.steps).filter(|step| step.capture.is_empty()) {
            step.look_deadline = step.look_deadline.min(self.check_deadline.unwrap_or(Duration::MAX));
        }
    }

    /// Limits the wait for each node, and sends each check once.
    pub fn prepare(&self, fleet: Fleet<LoginPrompter>) -> Fleet<LoginPrompter> {
        fleet.answers_within(self.limit).recalling_answers()
    }

    /// Progress lines would be drawn into the question of a login.
    pub fn without_progress(self) -> Reading {
        Reading { style: Style { live: false, ..self.style }, ..self }
    }

    /// The lines for these nodes.
    pub fn view(&self, nodes: Vec<String>) -> WaitingView {
        WaitingView::new(self.style, nodes, self.limit.within)
    }

    /// Inspects a plan and shows the state of each node as soon as it is known.
    pub fn inspect(
        &self,
        plan: &Plan,
        fleet: &mut dyn NodeClient,
        proofs: bool,
        values: BTreeMap<String, Value>,
    ) -> Inspection {
        self.inspect_with(plan, fleet, InspectOptions { proofs, values, ..Default::default() })
    }

    /// The same with the pairs of `--override`.
    pub fn inspect_with(&self, plan: &Plan, fleet: &mut dyn NodeClient, options: InspectOptions) -> Inspection {
        self.inspect_and_tell(plan, fleet, options, &|_, _| {})
    }

    /// The same for a caller that shows the answers itself.
    pub fn inspect_and_tell(
        &self,
        plan: &Plan,
        fleet: &mut dyn NodeClient,
        options: InspectOptions,
        on_answer: OnAnswer,
    ) -> Inspection {
        let mut nodes = plan.inspected_nodes(options.proofs, true);
        nodes.retain(|node| node != "here");
        let (view, terms) = (self.view(nodes), Terms::of(plan));
        let on_node = |node: &str, state: &NodeState| on_answer(node, self.show(&view, node, state, terms));
        let options = InspectOptions { all_nodes: true, on_node: &on_node, masker: environment_masker(), ..options };
        let inspection = inspect_with(plan, fleet, options);
        view.finish();
        inspection
    }

    /// Greets nodes and shows each one as soon as it has answered.
    pub fn greet(
        &self,
        view: &WaitingView,
        nodes: &[Node],
        fleet: &mut dyn NodeClient,
    ) -> Vec<Result<Greeting, Unreachable>> {
        let question = |node: &Node| NodeQuestions { node: node.name.clone(), looks: Vec::new() };
        let on_answer = |at: usize, answers: &NodeAnswers| {
            let state = match &answers.greeting {
                Ok(_) => NodeState::Answered,
                Err(unreachable) => NodeState::NoAnswer(unreachable.why()),
            };
            self.show(view, &nodes[at].name, &state, Terms::default());
        };
        let questions: Vec<NodeQuestions> = nodes.iter().map(question).collect();
        fleet.ask_nodes(&questions, &on_answer).into_iter().map(|answers| answers.greeting).collect()
    }

    /// Returns the words that it has shown.
    fn show<'s>(&self, view: &WaitingView, node: &str, state: &'s NodeState, terms: Terms) -> &'s str {
        let symbols = self.style.symbols();
        let (ink, sign, words) = match state {
            NodeState::NoAnswer(why) => (Emphasis::Doubt, symbols.doubt, why.as_str()),
            NodeState::Answered => (Emphasis::Good, symbols.yes, "answered"),
            NodeState::Known(PeerStatus::Active(_)) => (Emphasis::Good, symbols.yes, terms.not_inactive()),
            NodeState::Known(PeerStatus::LookedAt) => (Emphasis::Dim, symbols.not_yet, terms.inactive()),
            NodeState::Known(PeerStatus::CannotTell(why) | PeerStatus::Alive(why)) => {
                (Emphasis::Doubt, symbols.doubt, why.as_str())
            }
            NodeState::Known(PeerStatus::Attested | PeerStatus::Fenced(_)) => (Emphasis::Dim, symbols.not_yet, "off"),
        };
        view.answered(node, &self.style.paint(ink, sign), words);
        words
    }
}
