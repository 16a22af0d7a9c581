//! Other operating systems than Debian 12, and power cuts that lose unflushed data. The cases are in `tests/system/platforms`.

use crate::python::campaign;

#[test]
fn a_service_fails_over_on_debian_13_and_keeps_its_address() {
    campaign("service", "system.platforms.matrix debian-13:service");
}

#[test]
fn a_former_primary_keeps_its_settings_through_a_power_cut_on_xfs() {
    campaign("mariadb", "system.platforms.cuts mariadb xfs failover end");
}

#[test]
#[ignore = "takes an hour, and makes five more root file systems"]
fn each_platform_passes_the_cycle() {
    for platform in ["debian-11", "debian-12", "debian-13", "ifupdown", "uutils", "network-manager", "cis"] {
        campaign("service", &format!("system.platforms.matrix {platform}"));
    }
}
