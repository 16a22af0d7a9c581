//! The catalogue: ready-made checks and changes, and the shell text that each of them becomes.
//!
//! Invariant: a check changes and creates nothing.
//! Invariant: every text is POSIX sh under `set -eu` and `LC_ALL=C`, and contains values only as quoted [`Word`]s.
//! Invariant: the result is read from what commands print, not from the fact that they fail.
//!
//! Every site needs services, addresses, files and mounts. Each operation is written once, with its check, change,
//! verification and undo. A check calls a function of the [`Library`]. A change is the literal command that will run, such as
//! `systemctl start postgresql`, if necessary after a guard of the library.
//!
//! Exit codes of a catalogue check ([`crate::plan::ExitMeaning::Catalog`]): 0 yes, 1 no, 3 not applicable here (the reason is
//! on stdout), 4 not settled yet, anything else: the check could not run. A catalogue change that ends with [`NO_RETRY`] is
//! not tried again. `undo` finds the output of `done` before the change in `$before`; after a retry it is still the output
//! before the first attempt, because a later attempt may find half of the change done. The evidence that is shown for a check
//! is the last line of its stderr, or the first line of its stdout if stderr is empty.

mod copy;
mod database;
mod drbd;
mod effect;
pub mod fence;
mod file;
mod folder;
mod guard;
mod haproxy;
mod host;
mod library;
pub mod network;
mod note;
mod output;
mod params;
mod remote;
mod resource;
mod role_guard;
mod route;
mod service;
mod storage;

pub use copy::{COPIED, Copy, copy_source};
pub use database::{Listen, Server};
pub use effect::{Effect, Subject, Verb};
pub use file::{HostsEntries, HostsEntry, Line, Nameserver, NewLine};
pub use guard::{Guard, Record};
pub use host::{Clock, Hostname, Package, Process, Program};
pub use library::{DISK_FUNCTIONS, Function, Library, called, is_for_scripts, meaning, with_all_called};
pub use network::{Add, Del, Free, Present};
pub use note::Note;
pub use remote::{Http, Port};
pub use resource::Resource;
pub use service::{RESOLVES, Unit, unit_file, units};
pub use storage::{Link, Mount, Mounted, Resolves, Umount, Writable};

use crate::plan::{Identity, Node};
use crate::shell::{Value, Word};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Exit code of a catalogue change that would fail again, such as the start of a unit that does not exist.
pub const NO_RETRY: i32 = 125;

/// A parameter: text with `{names}`. Numbers and booleans need no quotes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Param(pub String);

/// One or several parameters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ParamList(pub Vec<Param>);

/// Replaces `{names}` in parameters. Implemented by the planner's scope.
pub trait ParamResolver {
    fn word(&self, text: &Param) -> Result<Word, String>;
    /// Returns one word for each item if the parameter names a list.
    fn words(&self, texts: &ParamList) -> Result<Vec<Word>, String>;
    /// Is told which parameter has a value of the wrong form.
    fn refused(&self, _text: &Param) {}
    /// Time limits of the step's commands. Some programs are told theirs.
    fn deadlines(&self) -> Deadlines {
        Deadlines::default()
    }
    /// Puts the playbook's functions that a script calls in front of it, for a script that runs without hawiz.
    fn with_functions(&self, script: Value) -> Value {
        script
    }
    /// The system, and its nodes that can be active.
    fn system(&self) -> (Identity, Vec<Node>) {
        Default::default()
    }
}

/// Time limits of one attempt: for the change and for a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deadlines {
    pub change: Duration,
    pub look: Duration,
}

impl Default for Deadlines {
    /// For steps without a `deadline`.
    fn default() -> Self {
        Deadlines { change: Duration::from_secs(300), look: Duration::from_secs(30) }
    }
}

/// Whether a parameter of an operation is shell text.
pub fn is_script_param(word: &str, param: &str) -> bool {
    // The last ones are newer than the stages that have them. Their values are inputs, which a digest covers as such.
    matches!(
        (word, param),
        ("role-guard", "standby" | "ask" | "active" | "start" | "position" | "stop")
            | ("output", "sh")
            | ("folder-take" | "folder-age", "choice")
            | ("folder-setup", "before" | "after" | "exclude")
    )
}

/// The shell text of a change or of its undo.
#[derive(Clone, Debug, PartialEq)]
pub struct Command {
    pub text: Value,
    /// What takes effect, as an administrator would type it. In parentheses if no single command does it.
    pub short: String,
}

impl std::ops::Deref for Command {
    type Target = Value;
    fn deref(&self) -> &Value {
        &self.text
    }
}

/// The shell texts of a change.
#[derive(Clone, Debug, PartialEq)]
pub struct Recipe {
    pub done: Option<Value>,
    pub run: Command,
    pub verify: Option<Value>,
    pub undo: RecipeUndo,
    /// Paths that are mounted, unmounted, linked or replaced. The state directory of hawiz may not be below them.
    pub paths: Vec<Word>,
    /// Addresses that move. No node may have one of them as its `address`.
    pub addresses: Vec<Word>,
    /// Checks whether this node would refuse the change: 0 no, 1 yes, with the reason on stdout. Runs before the first change of
    /// a run, in a dry run and in `check`.
    pub guard: Option<Value>,
}

impl Recipe {
    /// A change that is verified by `done` and moves neither a path nor an address.
    fn plain(done: Value, run: Command, undo: RecipeUndo) -> Recipe {
        Recipe { done: Some(done), run, verify: None, undo, paths: Vec::new(), addresses: Vec::new(), guard: None }
    }
    fn guarded(self, guard: Value) -> Recipe {
        Recipe { guard: Some(guard), ..self }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub enum RecipeUndo {
    Run(Command),
    None(String),
}

/// The node to fence.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FenceParams {
    /// The node whose power is cut.
    pub node: Param,
}

/// Makes the enum, its names, their effects and the function that gives the shell text from one list, so that they cannot differ.
macro_rules! catalogue {
    ($(#[$doc:meta])* $name:ident, $method:ident -> $out:ty { $($(#[$about:meta])* $word:literal $variant:ident($params:ty) => $make:expr, $verb:ident $subject:ident [$($object:literal)*],)+ }) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
        pub enum $name {
            /// Your own script, in POSIX sh. It gets values as `$name`.
            #[serde(rename = "sh")]
            Sh(String),
            $($(#[$about])* #[serde(rename = $word)] $variant($params),)+
        }
        impl $name {
            /// All names, in the order of the list.
            pub const WORDS: &'static [&'static str] = &["sh", $($word),+];
            /// The name in a playbook.
            pub fn word(&self) -> &'static str {
                match self { $name::Sh(_) => "sh", $($name::$variant(_) => $word,)+ }
            }
            /// `None` for a script, and for a name that is not in the list.
            pub fn effect_of(word: &str) -> Option<Effect> {
                match word {
                    $($word => Some(Effect { verb: Verb::$verb, subject: Subject::$subject, objects: &[$($object),*] }),)+
                    _ => None,
                }
            }
            /// Returns the shell text. Fails for `Sh`, which the planner handles itself.
            pub fn $method(&self, fill: &dyn ParamResolver) -> Result<$out, String> {
                match self {
                    $name::Sh(_) => Err("a script of the playbook is not in the catalogue".into()),
                    $($name::$variant(params) => $make(params, fill),)+
                }
            }
        }
    };
}

catalogue! {
    /// A ready-made check: `check.OP`, `done.OP`, `when.OP`, `verify.OP`. It changes nothing.
    Check, look -> Value {
        /// Your own script prints the expected text. If the script fails, with any exit code, the state is unknown.
        "output" Output(output::Output) => output::look, Asks Other [],
        /// The service runs. While it is starting, stopping or reloading, the check waits.
        "service-active" ServiceActive(service::Unit) => service::active, Asks Unit ["unit"],
        /// The service is stopped, has failed, or does not exist. This is not the opposite of `service-active`: a service that is starting or stopping is neither.
        "service-inactive" ServiceInactive(service::Unit) => service::inactive, Denies Unit ["unit"],
        /// The service starts at boot.
        "service-enabled" ServiceEnabled(service::Unit) => service::enabled, Asks UnitAtBoot ["unit"],
        /// The service exists, running or not.
        "service-exists" ServiceExists(service::Unit) => service::exists, Asks Installation [],
        /// The node has the address, with any prefix and label.
        "ip-present" IpPresent(network::Present) => network::present, Asks Address ["address"],
        /// No other machine uses the address. Also true if this node has it.
        "ip-free" IpFree(network::Free) => network::free, Asks FreeAddress [],
        /// The node has an interface in the network of the address. Prints the interface and the prefix length, for `capture`.
        "ip-interface" IpInterface(network::Interface) => network::interface, Asks Other [],
        /// The path is a mount point.
        "mounted" Mounted(storage::Mounted) => storage::mounted, Asks Mount ["path"],
        /// The path exists and leads to the given place, if all links are followed.
        "resolves" Resolves(storage::Resolves) => storage::resolves, Asks Other [],
        /// The TCP port accepts a connection within 5 seconds.
        "port-open" PortOpen(remote::Port) => remote::port, Asks Answer [],
        /// The URL answers with the given HTTP status within 10 seconds.
        "http" Http(remote::Http) => remote::http, Asks Answer [],
        /// The node's clock is synchronised, according to chronyc, ntpstat, ntpq or timedatectl.
        "clock-synchronised" ClockSynchronised(host::Clock) => host::clock, Asks Other [],
        /// The file contains the whole line.
        "file-has-line" FileHasLine(file::Line) => file::has_line, Asks Line [],
        /// The file or directory exists, and the login user may write to it. The check writes nothing.
        "writable" Writable(storage::Writable) => storage::writable, Asks Other [],
        /// A process with this name runs. Zombies and the processes of containers do not count.
        "process" Process(host::Process) => host::process, Asks Process [],
        /// The program exists and is executable. It is not started. Unlike `command -v`, the check is false for a missing program in every shell.
        "program" Program(host::Program) => host::program, Asks Installation [],
        /// The package is installed, according to rpm or dpkg.
        "package" Package(host::Package) => host::package, Asks Installation [],
        /// The PostgreSQL server accepts connections. While it is starting, the check waits.
        "pg-ready" PgReady(database::Server) => database::ready, Asks Answer [],
        /// The resource runs, according to its OCF agent. Only the answer "not running" counts as no. After any other answer, the state is unknown.
        "resource-active" ResourceActive(resource::Resource) => resource::active, Asks Resource ["agent" "instance" "params"],
        /// The ownership record names this node and its current installation.
        "owns" Owns(guard::Record) => guard::owns, Asks Owner ["record"],
        /// The boot guard is installed completely, and systemd has loaded it. It does not apply to nodes without systemd.
        "boot-guarded" BootGuarded(guard::Guard) => guard::guarded, Asks Other [],
        /// The node is a standby with a complete copy of the folders. Prints its age in seconds.
        "folder-age" FolderAge(folder::FolderCopy) => folder::age, Asks Copier [],
        /// The node is the primary of the DRBD resource.
        "drbd-promoted" DrbdPromoted(drbd::Drbd) => drbd::promoted, Asks Drbd ["resource"],
        /// The server is in service and works. A `backup` server counts too, although it gets connections only while no other one is up.
        "haproxy-up" HaproxyUp(haproxy::Server) => haproxy::up, Asks Backend [],
        /// HAProxy reports the server as down: its health check fails, or it was taken out.
        "haproxy-down" HaproxyDown(haproxy::Server) => haproxy::down, Asks Proxy [],
        /// HAProxy has the server and checks its health. Without health checks it would not notice a failed server.
        "haproxy-checked" HaproxyChecked(haproxy::Server) => haproxy::checked, Asks Proxy [],
        /// Another server of the backend is up.
        "haproxy-spare" HaproxySpare(haproxy::Server) => haproxy::spare, Asks Proxy [],
        /// The server has no open or queued sessions, including those of old HAProxy processes.
        "haproxy-idle" HaproxyIdle(haproxy::Server) => haproxy::idle, Asks Proxy [],
        /// HAProxy runs with the current contents of its configuration file.
        "haproxy-loaded" HaproxyLoaded(haproxy::Loaded) => haproxy::loaded, Asks Proxy [],
        /// Servers of these backends that are out of service stay out when HAProxy is started or reloaded.
        "haproxy-kept" HaproxyKept(haproxy::Backends) => haproxy::kept, Asks Proxy [],
    }
}

catalogue! {
    /// A ready-made change: `run.OP`, `undo.OP`. Each has its own check and its own undo.
    Action, recipe -> Recipe {
        /// Start the service. Undo stops it. Fails at once if the service does not exist.
        "service-start" ServiceStart(service::Unit) => service::start, Gives Unit ["unit"],
        /// Stop the service. Undo starts it. A service that does not exist counts as stopped.
        "service-stop" ServiceStop(service::Unit) => service::stop, Ends Unit ["unit"],
        /// Enable the service, so that it starts at boot. Undo disables it. Fails at once if the service does not exist.
        "service-enable" ServiceEnable(service::Unit) => service::enable, Gives UnitAtBoot ["unit"],
        /// Disable the service, so that it does not start at boot. Undo enables it. A service that does not exist counts as disabled.
        "service-disable" ServiceDisable(service::Unit) => service::disable, Ends UnitAtBoot ["unit"],
        /// Restart the service. It must be active afterwards. If it was running, undo restarts it again, after the earlier steps are undone.
        "service-restart" ServiceRestart(service::Unit) => service::restart, Renews Unit ["unit"],
        /// Reboot the node, and wait until it has started again: for 15 minutes, or for the step's `deadline`. The run keeps its lock there. There is nothing to undo.
        "reboot" Reboot(host::Reboot) => host::reboot, Renews Boot [],
        /// Add the address to the interface. Undo removes it. For IPv6, waits for duplicate address detection.
        "ip-add" IpAdd(network::Add) => network::add, Gives Address ["address"],
        /// Remove the address from every interface that has it. Other addresses stay. Undo restores it as it was.
        "ip-del" IpDel(network::Del) => network::del, Ends Address ["address"],
        /// Mount a file system. Undo unmounts it.
        "mount" Mount(storage::Mount) => storage::mount, Gives Mount ["path" "source"],
        /// Unmount a file system. Undo mounts it again.
        "umount" Umount(storage::Umount) => storage::umount, Ends Mount ["path"],
        /// Replace the path by a symbolic link. The previous file or directory is kept beside it. Undo restores it.
        "link" Link(storage::Link) => storage::link, Replaces Link ["path" "to"],
        /// Set the names of the address in /etc/hosts. Undo restores the changed lines.
        "hosts-entry" HostsEntry(file::HostsEntry) => file::hosts, Sets Hosts ["=/etc/hosts" "address" "names"],
        /// Set the names of many addresses in /etc/hosts. They are removed from all other addresses. Undo restores the changed lines.
        "hosts-entries" HostsEntries(file::HostsEntries) => file::many_hosts, Sets Hosts ["=/etc/hosts"],
        /// Add the line to the file if it is missing, at the end or at the given place. Undo removes it.
        "line-in-file" LineInFile(file::NewLine) => file::line, Sets Line ["path"],
        /// Copy a file of another node, with its mode, owner, ACL and attributes. At most 256 KiB. Undo restores the old file.
        "copy" Copy(copy::Copy) => copy::copy, Sends File ["path"],
        /// Make the key with which this node sends copies of folders. Its check prints the key, for `capture`. There is nothing to undo.
        "folder-key" FolderKey(folder::FolderKey) => folder::key, Sets Copier ["name"],
        /// Install the copier and its timer, which copy the folders from the active node to its standbys, and authorise the other nodes' keys. Undo restores the previous settings, or removes the copier.
        "folder-setup" FolderSetup(Box<folder::FolderSetup>) => folder::setup, Sets Copier ["name"],
        /// Copy the folders to a standby now. With `last`, this node becomes a standby, and undo makes it the active node again.
        "folder-send" FolderSend(folder::FolderSend) => folder::send, Sends Folders ["folders"],
        /// Promote the last complete copy to this node's live data. The node then sends copies and accepts none. Undo makes it a standby again.
        "folder-take" FolderTake(folder::FolderCopy) => folder::take, Gives Folders ["folders"],
        /// Make this node a standby that accepts copies. Files that only this node has are kept aside. There is nothing to undo.
        "folder-follow" FolderFollow(folder::Folders) => folder::follow, Sets Folders ["folders"],
        /// Make this node the primary of the DRBD resource. Refused unless its disk is up to date. Undo demotes it.
        "drbd-primary" DrbdPrimary(drbd::Drbd) => drbd::primary, Gives Drbd ["resource"],
        /// Make this node a secondary of the DRBD resource. Undo promotes it.
        "drbd-secondary" DrbdSecondary(drbd::Drbd) => drbd::secondary, Ends Drbd ["resource"],
        /// Add the addresses to `listen_addresses` in postgresql.conf. Undo restores the changed lines.
        "pg-listen" PgListen(database::Listen) => database::listen, Sets Listen ["conf" "addresses"],
        /// Set the node's host name until the next boot. Undo restores the previous name.
        "hostname" Hostname(host::Hostname) => host::hostname, Replaces Hostname ["=hostname" "name"],
        /// Make the address the first name server in /etc/resolv.conf, unless it is one of the first three. Undo restores the changed lines.
        "nameserver" Nameserver(file::Nameserver) => file::nameserver, Sets Nameserver ["=/etc/resolv.conf" "address"],
        /// Start the resource with its OCF agent, if the agent accepts the parameters (`validate-all`). Undo stops it.
        "resource" Resource(resource::Resource) => resource::start, Gives Resource ["agent" "instance" "params"],
        /// Stop the resource with its OCF agent. Undo starts it.
        "resource-stop" ResourceStop(resource::Resource) => resource::stop, Ends Resource ["agent" "instance" "params"],
        /// Write this node into the ownership record. Undo restores the previous owner, unless another node has become the owner since.
        "own" Own(guard::Record) => guard::own, Gives Owner ["record" "mount"],
        /// Delete the ownership record if it names this node. Undo restores it, unless another node has become the owner since.
        "disown" Disown(guard::Record) => guard::disown, Ends Owner ["record" "mount"],
        /// Let systemd start the units only while this node owns the system, at boot and by hand. If the owner cannot be read, the units stay down. Undo restores the previous guard. Skipped on nodes without systemd.
        "boot-guard" BootGuard(guard::Guard) => guard::install, Sets BootGuard ["name" "record" "units" "mount"],
        /// Let systemd start a former primary only if all other nodes answer, and none is the primary or has newer data. Undo restores the previous guard. Skipped on nodes without systemd.
        /// Let only the active node start the service. After a boot, restore its service and address if all other nodes agree; the nodes ask each other by SSH. Undo restores the previous guard. Skipped on nodes without systemd.
        "role-guard" RoleGuard(Box<role_guard::RoleGuard>) => role_guard::install, Sets BootGuard ["name" "units"],
        /// Stop sending new connections to the server. Existing ones continue. Undo restores its state. Refused if no other server of the backend is up.
        "haproxy-drain" HaproxyDrain(haproxy::Kept) => haproxy::drain, Ends Backend ["socket" "backend" "server"],
        /// Wait until a drained server has no connections left, at most for the given time. If no other server is up any more, this one gets new connections again at once, and the step fails. There is nothing to undo.
        "haproxy-wait" HaproxyWait(haproxy::Wait) => haproxy::wait, Awaits Backend ["socket" "server" "backends"],
        /// Put the server into maintenance: no connections and no health checks. Undo restores its state. Refused if no other server of the backend is up.
        "haproxy-out" HaproxyOut(haproxy::Kept) => haproxy::out, Ends Backend ["socket" "backend" "server"],
        /// Put the server back into service. It must be up afterwards. Undo restores its state if another server of the backend is up.
        "haproxy-ready" HaproxyReady(haproxy::Kept) => haproxy::ready, Gives Backend ["socket" "backend" "server"],
        /// Close all sessions of the server. There is nothing to undo.
        "haproxy-cut" HaproxyCut(haproxy::Server) => haproxy::cut, Sets Backend ["socket" "backend" "server"],
        /// Reload the configuration of HAProxy. Servers that are out of service stay out. Refused if a backend would have no other server. There is nothing to undo.
        "haproxy-load" HaproxyLoad(haproxy::Load) => haproxy::load, Sets Proxy ["socket" "config" "unit" "backends"],
        /// Send all connections of the backend to this server. The others go into maintenance and lose their sessions. Undo restores their states.
        "haproxy-only" HaproxyOnly(haproxy::Kept) => route::haproxy_only, Sets Proxy ["socket" "backend" "server"],
        /// Point the name to this address with this TTL, by a dynamic DNS update. Other records of the same address family are removed. Undo restores the previous records.
        "dns-record" DnsRecord(route::DnsRecord) => route::dns_record, Sets Name ["name" "address" "key"],
        /// Let new queries of the database wait in PgBouncer. Running ones get 5 seconds. Undo resumes it.
        "pgbouncer-pause" PgbouncerPause(route::Pool) => route::pgbouncer_pause, Gives Pause ["config" "database"],
        /// End the pause of the database in PgBouncer. Undo pauses it.
        "pgbouncer-resume" PgbouncerResume(route::Pool) => route::pgbouncer_resume, Ends Pause ["config" "database"],
        /// Set the host of the databases in PgBouncer's configuration, and reload it. Undo restores the previous hosts.
        "pgbouncer-host" PgbouncerHost(route::PoolHost) => route::pgbouncer_host, Sets Proxy ["config" "database"],
        /// Cut the power of a node with the fence agents of the site file: switch every device off, then check that each one reports `off`. Runs on this machine and cannot be undone.
        "fence" Fence(FenceParams) => |_: &FenceParams, _: &dyn ParamResolver| Err("its commands come from `[nodes.X.fence]` of the site file".into()), Ends Power ["node"],
    }
}

impl Check {
    /// The script of the playbook that this check runs, if it has one.
    pub fn script(&self) -> Option<&str> {
        match self {
            Check::Sh(text) => Some(text),
            Check::Output(output) => Some(&output.sh),
            _ => None,
        }
    }

    /// The address that no interface has if the check is false.
    pub fn absent_if_false(&self, fill: &dyn ParamResolver) -> Option<Value> {
        match self {
            Check::IpPresent(Present { address, dev: None }) => network::known_address(address, fill),
            _ => None,
        }
    }
}

impl Action {
    /// For a change that gives a node data: checks that no client can have written to them.
    pub fn unused(&self, fill: &dyn ParamResolver) -> Option<Value> {
        match self {
            Action::FolderTake(p) => folder::unused(p, fill).ok(),
            _ => None,
        }
    }

    /// The address that no interface has if the change's own check is true.
    pub fn absent_if_done(&self, fill: &dyn ParamResolver) -> Option<Value> {
        match self {
            Action::IpDel(Del { address, .. }) => network::known_address(address, fill),
            _ => None,
        }
    }
}
