//! Up to f96a6bc, a system was known by the name of its playbook. Its record on the nodes still has that name.

use crate::plan::Identity;
use crate::shell::Value;

/// The identity of a system, without marks and objects.
pub fn identity(playbook: &str, inputs: &[(String, Value)]) -> Identity {
    let name = playbook.rsplit('/').next().unwrap_or_default().split(['.', ' ']).next().unwrap_or_default();
    let own = inputs.iter().find(|(input, _)| input == "name" && playbook == "service.toml (in hawiz)");
    let name = own.map_or(name.into(), |(_, own)| format!("{name}-{}", own.to_display()));
    let record = name.chars().filter(|c| c.is_ascii_alphanumeric() || "-_".contains(*c)).collect();
    Identity { record, ..Identity::default() }
}
