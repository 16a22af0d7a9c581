//! What `setup` does when the share has data already: it goes on only if it can tell that the data is the right one.

use super::sandbox::{Sandbox, StopMethod};
use super::{changes, complete_scenario, namespaces_permitted, scenario, set_up};
use std::time::Duration;

const SETUP: &str = "/opt/hawiz/hawiz setup --on \"$STUB_HOST\" --yes";

fn shell(sandbox: &Sandbox, line: &str) -> (Option<i32>, String) {
    let ran = sandbox.run(&["sh", "-ec", line], Duration::from_secs(200), StopMethod::Terminate);
    (ran.code, ran.stdout + &ran.screen)
}

#[track_caller]
fn is_refused(sandbox: &Sandbox, before: &str, why: &str) {
    sandbox.clear_trace();
    let (code, said) = shell(sandbox, &format!("{before}; {SETUP}"));
    assert!(code == Some(4) && said.contains(why), "{before}: {code:?}\n{said}");
    assert_eq!(changes(&sandbox.read("/stub/trace")), [], "{said}");
}

#[test]
fn a_copy_without_a_mark_must_have_all_that_the_node_has() {
    if !namespaces_permitted(&["a copy that was made by hand".into()]) {
        return;
    }
    let (sandbox, _) = set_up(&scenario("s-first-node"), "by-hand");
    is_refused(&sandbox, "mkdir /install/iso; /bin/mount -t tmpfs iso /install/iso", "/install/iso is a mount point");
    let doubt = "hawiz did not make /HA/install and cannot tell whether it is complete";
    let fresh = "rm -rf /HA/install; cp -a /install /HA/; cd /HA/install/postscripts";
    for damage in ["printf he >hello", "mv hello .hello.Ab12Cd", "touch -d 2020-01-01 hello"] {
        is_refused(&sandbox, &format!("({fresh}; {damage})"), doubt);
    }
    let (code, said) = shell(&sandbox, &format!("({fresh}; echo more >extra); {SETUP}"));
    assert_eq!(code, Some(0), "{said}");
    assert_eq!(sandbox.read("/HA/install/postscripts/extra"), "more\n");
    sandbox.delete();
}

#[test]
fn a_link_that_leads_out_of_a_directory_keeps_its_target() {
    if !namespaces_permitted(&["links that lead out of the data".into()]) {
        return;
    }
    let (sandbox, _) = set_up(&scenario("s-first-node"), "links");
    sandbox.write("/srv/repo/package", "rpm\n");
    let links = "ln -s ../srv/repo /install/repo; ln -s ../../tftpboot/pxelinux.0 /install/postscripts/boot; ln -s postscripts /install/near";
    let (code, said) =
        shell(&sandbox, &format!("{links}; {SETUP} >&2; cd /HA/install; readlink repo postscripts/boot near"));
    assert!(code == Some(0) && said.starts_with("/srv/repo\n/tftpboot/pxelinux.0\npostscripts\n"), "{said}");
    assert!(said.contains("these links lead out of the shared data: /install/repo -> /srv/repo. Add"), "{said}");
    sandbox.delete();
}

#[test]
fn a_later_node_needs_the_marks_of_the_first_one_and_all_of_its_directories() {
    if !namespaces_permitted(&["a later node".into()]) {
        return;
    }
    let (unmarked, _) = set_up(&scenario("s-second-node-db-edit"), "unmarked");
    is_refused(&unmarked, ":", "hawiz did not make /HA/install");
    // A version without marks has left its note.
    unmarked.write(
        "/HA/etc/xcat/hawiz-tables",
        "domain cluster.com\nnetwork 10_0_0_0-255_0_0_0 eth0\nhosts -\nby xcatmn1\n",
    );
    let (code, said) = shell(&unmarked, SETUP);
    assert_eq!(code, Some(0), "{said}");
    unmarked.delete();

    let (marked, _) = set_up(&complete_scenario(scenario("s-second-node-db-edit")), "unfinished");
    is_refused(
        &marked,
        "rm -r /HA/var/lib/pgsql/data/* /HA/var/lib/pgsql/.hawiz-copy /HA/tftpboot",
        "Finish the setup of that node first",
    );
    marked.delete();
}

#[test]
fn a_node_that_went_on_with_its_own_data_does_not_return_to_its_earlier_copy() {
    if !namespaces_permitted(&["a copy that the node has left behind".into()]) {
        return;
    }
    let (sandbox, _) = set_up(&scenario("s-first-node"), "left-behind");
    let by_hand =
        |text: &str| format!("rm /install; mv /install.hawiz-bak /install; echo {text} >/install/postscripts/hello");
    let (code, said) = shell(&sandbox, &format!("{SETUP}; {}; {SETUP}", by_hand("edited")));
    assert_eq!(code, Some(0), "{said}");
    assert_eq!(sandbox.read("/HA/install/postscripts/hello"), "edited\n");
    assert!(said.contains("the outdated copy is now /HA/install.hawiz-"), "{said}");
    is_refused(&sandbox, &format!("echo new >/install/image; {}", by_hand("again")), "both have changed since");
    sandbox.delete();
}
