//! The data and the shell texts that the engine and the program share.
//!
//! `src/lib.rs` lists the modules. They are a crate of their own only so that the engine can be one.

pub mod catalog;
pub mod digest;
pub mod escape;
pub mod mask;
pub mod node_client;
pub mod plan;
pub mod problem;
pub mod question;
pub mod records;
pub mod shell;
pub mod signal;
pub mod spelling;
pub mod suggestion;
