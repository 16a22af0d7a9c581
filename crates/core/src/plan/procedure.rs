//! The procedures with a special meaning.
//!
//! Invariant: files and records store a procedure by its name.

use serde::{Deserialize, Serialize};
use std::fmt;

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub enum Procedure {
    #[default]
    Activate,
    Deactivate,
    Failover,
    Setup,
    Status,
    /// Proves that a node is inactive.
    Inactive,
    /// Tells which nodes are standbys.
    Standby,
    /// Makes a node a standby.
    Rejoin,
    /// Shows that a node is running, although it was given up as lost.
    Alive,
    /// Cuts a node's power.
    Fence,
    /// Takes the place of `setup` on a site that was built by hand and is running.
    Adopt,
    /// Makes the repairs of a server that `setup` demands.
    SetupServer,
    /// Gives a standby a new copy of the data.
    Clone,
    /// Tells why the service has died, and which node has which writes.
    Diagnose,
    Uninstall,
    /// The run of `hawiz drill`. The planner derives it from `activate`.
    Drill,
    /// The run by which `hawiz settle` undoes a temporary change.
    Settle,
    /// A procedure of the playbook's own.
    Other(String),
}

impl Procedure {
    pub fn as_str(&self) -> &str {
        match self {
            Procedure::Activate => "activate",
            Procedure::Deactivate => "deactivate",
            Procedure::Failover => "failover",
            Procedure::Setup => "setup",
            Procedure::Status => "status",
            Procedure::Inactive => "inactive",
            Procedure::Standby => "standby",
            Procedure::Rejoin => "rejoin",
            Procedure::Alive => "alive",
            Procedure::Fence => "fence",
            Procedure::Adopt => "adopt",
            Procedure::SetupServer => "setup-server",
            Procedure::Clone => "clone",
            Procedure::Diagnose => "diagnose",
            Procedure::Uninstall => "uninstall",
            Procedure::Drill => "drill",
            Procedure::Settle => "settle",
            Procedure::Other(name) => name,
        }
    }
    /// Whether a node is active afterwards that was not active before.
    pub fn activates(&self) -> bool {
        matches!(self, Procedure::Activate | Procedure::Failover)
    }
    /// Whether the name means the same in every playbook. The others mean something to hawiz only in a shipped one.
    pub fn is_reserved(&self) -> bool {
        use Procedure::*;
        matches!(self, Activate | Deactivate | Failover | Setup | Status | Inactive | Standby | Rejoin | Alive | Fence)
    }
    /// Whether it may only check.
    pub fn only_checks(&self) -> bool {
        matches!(self, Procedure::Status | Procedure::Inactive | Procedure::Alive)
    }
}

impl From<&str> for Procedure {
    fn from(name: &str) -> Self {
        match name {
            "activate" => Procedure::Activate,
            "deactivate" => Procedure::Deactivate,
            "failover" => Procedure::Failover,
            "setup" => Procedure::Setup,
            "status" => Procedure::Status,
            "inactive" => Procedure::Inactive,
            "standby" => Procedure::Standby,
            "rejoin" => Procedure::Rejoin,
            "alive" => Procedure::Alive,
            "fence" => Procedure::Fence,
            "adopt" => Procedure::Adopt,
            "setup-server" => Procedure::SetupServer,
            "clone" => Procedure::Clone,
            "diagnose" => Procedure::Diagnose,
            "uninstall" => Procedure::Uninstall,
            "drill" => Procedure::Drill,
            "settle" => Procedure::Settle,
            name => Procedure::Other(name.into()),
        }
    }
}

impl AsRef<str> for Procedure {
    fn as_ref(&self) -> &str {
        self.as_str()
    }
}

impl PartialEq<Procedure> for String {
    fn eq(&self, procedure: &Procedure) -> bool {
        self == procedure.as_str()
    }
}

impl From<String> for Procedure {
    fn from(name: String) -> Self {
        Procedure::from(name.as_str())
    }
}

impl From<Procedure> for String {
    fn from(procedure: Procedure) -> String {
        procedure.to_string()
    }
}

impl fmt::Display for Procedure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}
