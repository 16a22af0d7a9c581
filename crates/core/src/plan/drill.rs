//! What a plan of `hawiz drill` has beyond its steps.
//!
//! Invariant: a run in a sandbox changes no node. It takes no lock, and is neither resumed nor rolled back.

use super::Plan;
use serde::{Deserialize, Serialize};

/// The ids of the stages that make the sandbox and that check the service in it. The activation is between them.
pub const SANDBOX_STAGE: &str = "drill/sandbox";
pub const COPY_STEP: &str = "drill/sandbox/copy";
pub const BOOT_STEP: &str = "drill/sandbox/boot";
pub const SERVICE_STAGE: &str = "drill/service";
/// The exit codes of a command whose sandbox was ended: by its watchdog, and for another command of hawiz.
pub const GONE: i32 = 198;
pub const MADE_WAY: i32 = 199;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Drill {
    Sandbox(SandboxDrill),
    /// The first failover of a live drill.
    There,
    /// Its way back, with the id of that run.
    Back(String),
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SandboxDrill {
    /// The steps of a failover that the drill leaves out, each with the reason.
    pub not_exercised: Vec<(String, String)>,
    /// Why a planned failover would be refused now, by its checks on the real nodes. Only a dry run knows it beforehand.
    pub refusals: Vec<String>,
    /// What those checks warn of.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

impl Plan {
    pub fn sandbox(&self) -> Option<&SandboxDrill> {
        if let Some(Drill::Sandbox(sandbox)) = &self.drill { Some(sandbox) } else { None }
    }
}
