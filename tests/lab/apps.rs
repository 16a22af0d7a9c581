//! The playbook `service` with real applications and container engines. The cases are in `tests/system/real_applications`.

use crate::python::story;

macro_rules! long_tests {
    ($module:literal: $($name:ident)*) => {$(
        #[test]
        #[ignore = "downloads and installs its packages"]
        fn $name() {
            story("service", concat!("system.real_applications.", $module, " ", stringify!($name)), 1);
        }
    )*};
}

long_tests!("cases": prometheus radicale registry dokuwiki openldap bind samba mosquitto mail);
long_tests!("containers": docker podman);

#[test]
#[ignore = "downloads and installs its packages"]
fn gitea() {
    match std::env::var_os("HAWIZ_GITEA") {
        Some(_) => story("service", "system.real_applications.cases gitea", 1),
        None => testkit::skip("Debian has no Gitea: HAWIZ_GITEA names its program"),
    }
}

#[test]
fn what_a_service_uses_beside_its_folders_is_compared() {
    story("service", "system.real_applications.installation", 3);
}

#[test]
fn units_of_ordinary_kinds_move_and_a_restart_loop_fails_at_once() {
    story("service", "system.real_applications.units", 2);
}
