//! The playbook `service` on booted hosts. The cases are in `tests/system/service_with_folders`.

use crate::hosts::{can_boot, run_to_end, text};
use crate::python::story;
use std::process::Command;
use testkit::every;

#[test]
fn rsync_moves_a_service_there_and_back_and_overwrites_nothing_silently() {
    story("service", "system.service_with_folders.cases rsync", 3);
}

/// The same promises with each other way to move the data.
#[test]
fn so_does_btrfs_zfs_or_drbd() {
    for data in every(3, vec!["btrfs", "zfs", "drbd"]) {
        match data {
            "drbd" => drbd(),
            _ => story("service", &format!("system.service_with_folders.cases {data}"), 6),
        }
    }
}

/// DRBD needs a kernel of its own, so these hosts are virtual machines.
fn drbd() {
    if !can_boot("drbd", "service") || !testkit::sshd::have_programs(&["qemu-system-x86_64"]) {
        return;
    }
    let mut script = Command::new(testkit::project().join("tests/system/service_with_folders/drbd"));
    if !testkit::all_wanted() {
        script.args(every(2, vec!["planned", "power_cut"]));
    }
    let out = run_to_end(script.env("HAWIZ_UNDER_TEST", testkit::program()));
    assert!(out.status.success(), "{}\n{}", text(&out.stdout), text(&out.stderr));
}

#[test]
#[ignore = "makes many copies"]
fn the_last_copy_of_rsync_misses_nothing_and_a_full_standby_is_refused() {
    story("service", "system.service_with_folders.rsync_cases", 1);
}

#[test]
#[ignore = "makes many failovers"]
fn other_storage_and_links_that_leave_the_shared_one_are_refused() {
    story("service", "system.service_with_folders.shared", 1);
}
