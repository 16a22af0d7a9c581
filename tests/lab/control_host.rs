//! Two control hosts, each with its own address, site file and state directory.
//!
//! One control host does not know what the other one recorded. A failover that is started on one
//! and finished on the other, or started on both at once, must not depend on a shared disk.

use crate::hosts::{HawizOutput, Lab, run_with_input, said, script, text};
use std::io::Read;
use std::path::PathBuf;
use std::process::{Child, Command};

/// How the hosts are reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeAccess {
    /// Through their namespaces, past the network.
    Via,
    /// By the hosts' own sshd, which this starts, as root.
    Ssh,
    /// The same with a login that has to become root.
    Become,
    /// As [`NodeAccess::Ssh`], and the site has a third node, which is dead: whoever gives a command attests it.
    Three,
}

impl NodeAccess {
    fn site(self) -> &'static str {
        match self {
            NodeAccess::Via => "hawiz.toml",
            NodeAccess::Ssh => "ssh.toml",
            NodeAccess::Become => "become.toml",
            NodeAccess::Three => "three.toml",
        }
    }
}

/// The third node of [`NodeAccess::Three`], which the other sites do not have.
pub const ABSENT: &str = "absent";
/// The commands that an operator may attest a node with.
const VOUCH: [&str; 6] = ["activate", "deactivate", "failover", "resume", "rollback", "settle"];

pub struct ControlHost<'l> {
    lab: &'l Lab,
    name: &'static str,
    way: NodeAccess,
    playbook: PathBuf,
}

/// Both control hosts, for a playbook.
pub fn stations<'l>(lab: &'l Lab, way: NodeAccess, playbook: &str) -> [ControlHost<'l>; 2] {
    if way != NodeAccess::Via {
        lab.sshd();
    }
    ["station1", "station2"].map(|name| ControlHost { lab, name, way, playbook: script(playbook) })
}

impl ControlHost<'_> {
    pub fn name(&self) -> &str {
        self.name
    }
    pub fn way(&self) -> NodeAccess {
        self.way
    }
    pub fn hawiz(&self, args: &[&str]) -> Command {
        let dir = self.lab.run.join(self.name);
        let mut hawiz = self.lab.hawiz_at(self.name, &dir.join(self.way.site()), &self.playbook, &self.state(), args);
        hawiz.env("HAWIZ_SSH_CONFIG", dir.join("config"));
        if self.way == NodeAccess::Become {
            hawiz.env("HAWIZ_SECRET_BECOME_PASSWORD", "sesame");
        }
        if self.way == NodeAccess::Three && args.first().is_some_and(|command| VOUCH.contains(command)) {
            hawiz.args(["--attest", ABSENT]);
        }
        hawiz
    }
    pub fn say(&self, args: &[&str]) -> HawizOutput {
        said(self.hawiz(args))
    }
    /// Starts it; what it says is in [`ControlHost::said`].
    pub fn start(&self, args: &[&str]) -> Child {
        let file = std::fs::File::create(self.paper()).expect("the run is ours");
        let twin = file.try_clone().expect("it is open");
        self.hawiz(args).stdout(file).stderr(twin).spawn().expect("hawiz starts")
    }
    /// What the command that was started last has said.
    pub fn said(&self) -> String {
        std::fs::read(self.paper()).map(|b| text(&b)).unwrap_or_default()
    }
    fn paper(&self) -> PathBuf {
        self.lab.run.join(self.name).join("said")
    }
    /// The fence agent's exit code and words.
    pub fn fence(&self, node: &str, action: &str) -> HawizOutput {
        self.fence_as(node, action, "sesame")
    }
    pub fn fence_as(&self, node: &str, action: &str, password: &str) -> HawizOutput {
        let run = self.lab.run.display();
        let options =
            format!("action={action}\nip={run}\nplug={node}\nusername=admin\npassword={password}\npower_timeout=60\n");
        let out = run_with_input(&mut self.lab.place(self.name, script("fence_lab")), &options);
        HawizOutput { code: out.status.code(), out: text(&[out.stdout, out.stderr].concat()) }
    }
    /// Does it with a state directory on a disk of half a MiB that is full to the last byte, then with room on that disk.
    pub fn with_a_full_disk(&self, full: impl FnOnce(), room: impl FnOnce()) {
        let disk = |mut command: Command| {
            let done = command.arg(self.state()).status();
            assert!(done.is_ok_and(|s| s.success()), "the small disk: {command:?}");
        };
        let mut mount = Command::new("mount");
        mount.args(["-t", "tmpfs", "-o", "size=512k,mode=700", "hzlab"]);
        disk(mount);
        let fill = self.state().join("fill");
        // The copying ends when the disk is full.
        let filled =
            std::fs::File::create(&fill).and_then(|mut f| std::io::copy(&mut std::io::repeat(0).take(1 << 20), &mut f));
        assert!(filled.is_err(), "the disk is larger than it should be");
        full();
        std::fs::remove_file(&fill).expect("it was filled");
        room();
        disk(Command::new("umount"));
    }
    /// Whether a `status` says that one node is active and nothing is left to do.
    pub fn is_well(&self, status: &HawizOutput) -> bool {
        match self.way {
            // Nobody can look at the dead node, so `status` never ends with 0.
            NodeAccess::Three => {
                let unknown = format!("the state of {ABSENT} is unknown");
                // What it owes stays owed until somebody can go there.
                let its = format!("pending clean-up: hawiz did not stop the service on {ABSENT}");
                let owed = |l: &str| l.trim_start().starts_with("pending clean-up: ") && !l.contains(&its);
                let open = status.out.lines().any(|l| owed(l) || l.contains("is not finished"));
                status.code == Some(7)
                    && status.out.lines().next().is_some_and(|l| l.contains("is active") && l.ends_with(&unknown))
                    && !open
            }
            _ => status.code == Some(0),
        }
    }
    /// The run that was begun last here.
    pub fn newest(&self) -> Option<String> {
        let runs = std::fs::read_dir(self.state().join("runs")).into_iter().flatten().flatten();
        runs.map(|e| e.file_name().to_string_lossy().into_owned()).max()
    }
    pub fn state(&self) -> PathBuf {
        self.lab.run.join(self.name).join("state")
    }
    /// As if nobody had ever worked here.
    pub fn forget(&self) {
        for entry in std::fs::read_dir(self.state()).into_iter().flatten().flatten() {
            let path = entry.path();
            let gone = if path.is_dir() { std::fs::remove_dir_all(&path) } else { std::fs::remove_file(&path) };
            gone.expect("the state directory is ours");
        }
    }
}

/// What a host's management controller does wrong from now on: `fails`, `hangs`, `unknown`, `lies`; `None`: nothing.
pub fn controller(lab: &Lab, node: &str, mode: Option<&str>) {
    let file = lab.run.join(node).join("bmc/mode");
    match mode {
        Some(mode) => std::fs::write(file, mode.to_owned() + "\n").expect("the run is ours"),
        None => {
            let _ = std::fs::remove_file(file);
        }
    }
}

/// What it was asked, since the last time that this was asked.
pub fn requests(lab: &Lab, node: &str) -> Vec<String> {
    let file = lab.run.join(node).join("bmc/log");
    let text = std::fs::read_to_string(&file).unwrap_or_default();
    let _ = std::fs::remove_file(file);
    text.lines().map(String::from).collect()
}
