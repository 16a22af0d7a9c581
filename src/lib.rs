//! hawiz is an interactive failover wizard: it checks the nodes, shows what it will do, asks, does
//! it, checks again, and reports the state of each node.
//!
//! This page is the map of the code. Terms are explained in `docs/glossary.md`.
//!
//! ```text
//! playbook ─┐
//! site ─────┼─► planner ─► Plan ─┬─► ui::plan         `plan` and dry run: the plan, printed
//! inputs ───┘   catalog, shell   ├─► engine::inspect  dry run, `check`: the plan's checks alone
//!                                └─► engine ─► Event ─► journal (on disk first) ─► ui
//!                                    ▲    ▲                │
//!                    prompt ─────────┘    └── RunState ◄───┘   resume, rollback, status
//!                    session over transport (this machine, a program, SSH)
//! ```
//!
//! A playbook becomes a [`plan::Plan`]: plain data in which every command is already shell text.
//! The [`engine`] follows the plan, asks questions through [`question::Prompter`], runs commands
//! through [`node_client::NodeClient`] and reports [`records::event::Event`]s. The journal stores an
//! event before any view draws it. A resumed run rebuilds its state from the stored events.
//!
//! # Invariants
//!
//! - **What is shown is what runs.** Shell text is made once, when planning. A dry run prints it and
//!   the engine sends it; the engine has no dry-run mode.
//! - **No outcome is guessed.** Each change is an intent on disk, the change, a check and its
//!   recorded result. If hawiz did not see how a change ended, it asks the node, then runs the check
//!   again, then asks the operator.
//! - **Never two active nodes.** In an exclusive system the engine itself proves that every other
//!   node is inactive. No playbook, flag or answer skips this.
//! - **The core does no input or output.** [`plan`], [`engine`], [`catalog`], [`shell`] and the events
//!   use no file, process, environment variable or terminal, so tests can run them without nodes.
//!
//! `tests/tidy.rs` checks the last point, and which module may import which.
//!
//! # Modules
//!
//! The engine is the crate `hawiz-engine` in `src/engine`, so that its tests build in seconds. The modules that it imports are
//! the crate `hawiz-base` in `src/base`: they are the last rows, from `node_client` on.
//!
//! | module | task |
//! |---|---|
//! | [`commands`] | the subcommands, one file each; start here to find what `hawiz NAME` does |
//! | [`runner`] | prepares a run and executes it: nodes, operator, journal, views |
//! | [`load`] | finds and reads site file, playbook and answers file; makes the plan |
//! | `console` | output settings of this process; prints to its standard streams |
//! | [`cli`] | flags and subcommands, with the texts of `--help` |
//! | [`model`] | simulated nodes with faults, against which the engine can run |
//! | [`engine`] | executes a plan: gates, checks, changes, proofs, rollback |
//! | [`prompt`] | asks the operator, or takes answers from a file |
//! | [`session`] | runs commands on the nodes, with locks and records there |
//! | [`ui`] | draws events, plans and questions: terminal, plain log, JSON |
//! | [`journal`] | the records of a run on this machine |
//! | [`translate`] | shows a plan and its events in the operator's language |
//! | [`planner`] | playbook, site and inputs → plan |
//! | [`transport`] | a byte stream to a node's shell: local, through a program, or SSH |
//! | [`site`] | the site file and the answers file |
//! | [`secrets`] | gets secrets from the environment, a command or the operator |
//! | [`playbook`] | the playbook as written, with the place of each value |
//! | [`trust`] | refuses files that other users could have written |
//! | [`node_client`] | the interface between engine and nodes |
//! | [`question`] | the interface between engine and operator |
//! | [`records`] | events, and the states computed from them |
//! | [`catalog`] | the ready-made checks and changes, with their shell functions |
//! | [`plan`] | the plan: plain data |
//! | [`suggestion`] | the commands that messages suggest |
//! | [`problem`] | errors with place and hint; exit codes |
//! | [`mask`] | removes secrets from all output |
//! | [`escape`] | makes text of nodes and files harmless for a terminal |
//! | [`digest`] | short hashes of files, plans and stages |
//! | [`spelling`] | one form for each kind of value, such as an address |
//! | [`signal`] | signals as requests to stop |
//! | [`shell`] | shell text: quoting, commands, scanning |

pub mod cli;
pub mod commands;
mod console;
pub mod journal;
pub mod load;
pub mod model;
pub mod planner;
pub mod playbook;
pub mod prompt;
#[cfg(test)]
pub mod random;
pub mod runner;
pub mod secrets;
pub mod session;
pub mod site;
pub mod translate;
pub mod transport;
pub mod trust;
pub mod ui;

pub use hawiz_base::{
    catalog, digest, escape, mask, node_client, plan, problem, question, records, shell, signal, spelling, suggestion,
};
pub use hawiz_engine as engine;
