//! hawiz on a terminal: keys go in, the screen comes out.
//!
//! Invariant: what was started here is ended here, by its own process id, however the test ends.

use crate::{CommandOutput, TestCluster};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::OFlags;
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use rustix::termios::{Winsize, tcsetwinsize};
use std::fs;
use std::io::Write;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::fs::OpenOptionsExt;
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, Command};
use std::time::{Duration, Instant};

/// Opens a terminal of this size. Returns its master, and a function that opens its other side.
pub fn open(rows: u16, columns: u16) -> (OwnedFd, impl Fn() -> fs::File) {
    let master = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC).expect("a pty");
    grantpt(&master).and_then(|()| unlockpt(&master)).expect("the pty is ours");
    let name = ptsname(&master, Vec::new()).expect("the pty has a name");
    tcsetwinsize(&master, Winsize { ws_row: rows, ws_col: columns, ws_xpixel: 0, ws_ypixel: 0 }).expect("a size");
    let slave = move || {
        let mut options = fs::OpenOptions::new();
        options.read(true).write(true).custom_flags(OFlags::NOCTTY.bits() as i32);
        options.open(name.to_str().expect("/dev/pts is ASCII")).expect("its other side")
    };
    (master, slave)
}

/// Waits a moment for output. Returns `None` if there is none.
pub fn read(master: &impl AsFd) -> Option<Vec<u8>> {
    let wait = Timespec { tv_sec: 0, tv_nsec: 10_000_000 };
    poll(&mut [PollFd::new(master, PollFlags::IN)], Some(&wait)).ok().filter(|ready| *ready > 0)?;
    let mut piece = [0; 4096];
    let count = rustix::io::read(master, &mut piece).unwrap_or(0);
    if count == 0 {
        // The other side is closed: whoever had it is gone, or about to go.
        std::thread::sleep(Duration::from_millis(5));
    }
    (count > 0).then(|| piece[..count].to_vec())
}

/// For a program that has ended: it may have written since the last read.
pub fn read_rest(master: &impl AsFd) -> Vec<u8> {
    std::iter::from_fn(|| read(master)).flatten().collect()
}

/// Kills the child when the test ends.
pub struct ChildGuard(pub Child);

impl Drop for ChildGuard {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Runs hawiz on a terminal. `keys` says what to type when the screen has been quiet: it gets all of the screen so far;
/// `None` waits on.
pub fn type_answers(
    cluster: &TestCluster,
    args: &[&str],
    patience: Duration,
    keys: impl FnMut(&str) -> Option<Vec<u8>>,
) -> CommandOutput {
    let argv: Vec<&str> = [crate::program()].iter().chain(args).copied().collect();
    type_answers_to(cluster, &argv, patience, keys)
}

/// The same with any program.
pub fn type_answers_to(
    cluster: &TestCluster,
    argv: &[&str],
    patience: Duration,
    mut keys: impl FnMut(&str) -> Option<Vec<u8>>,
) -> CommandOutput {
    let (master, slave) = open(40, 100);
    // A session of its own, with this terminal as its own; it is its own group's leader, so nothing of it is left behind.
    let mut command = Command::new("setsid");
    command.args(["--ctty", "--wait"]).args(argv).current_dir(&cluster.dir).env_clear();
    command.envs(cluster.environment()).stdin(slave()).stdout(slave()).stderr(slave());
    let mut child = ChildGuard(command.spawn().expect("setsid is part of util-linux"));
    drop(command); // or our own copies of the slave would keep it open
    let mut master = fs::File::from(master);
    let (mut raw, began, mut quiet) = (Vec::new(), Instant::now(), Instant::now());
    let status = loop {
        if let Some(piece) = read(&master) {
            raw.extend(piece);
            quiet = Instant::now();
            continue;
        }
        if let Some(status) = child.0.try_wait().expect("it is a child of ours") {
            raw.extend(read_rest(&master));
            break status;
        }
        assert!(began.elapsed() < patience, "it hangs:\n{}", String::from_utf8_lossy(&raw));
        if quiet.elapsed() > Duration::from_millis(40) {
            if let Some(bytes) = keys(&String::from_utf8_lossy(&raw)) {
                let _ = master.write_all(&bytes);
            }
            quiet = Instant::now();
        }
    };
    let out = String::from_utf8_lossy(&raw).into_owned();
    CommandOutput { code: status.code(), signal: status.signal(), out, err: String::new() }
}
