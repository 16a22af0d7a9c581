//! The playbook for Oracle OS Management Hub against a real HAProxy, with clients that ask all the while.
//!
//! `UPDATE_EXPECT=1` writes the plans in `tests/data/osmh/` anew. Where haproxy, openssl, curl, socat or ss is missing, the tests that
//! want them say that they were skipped.

mod console;
mod firewall;
mod last_server;
mod maintenance;
mod oci;
mod secret;
mod site;

use maintenance::KEY;
use site::{ANSWERS, BACKENDS, Clients, Site, UP, skipped, wait_until};
use std::fs;
use std::io::Read;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use testkit::CommandOutput;

const DRAIN: [&str; 4] = ["deactivate", "--on", "StationA", "--yes"];
const BACK: [&str; 4] = ["activate", "--on", "StationA", "--yes"];
const LOST: [&str; 7] = ["failover", "--from", "StationA", "--to", "StationB", "--unplanned", "--yes"];
const OUT: &str = "0 1";
const DRAINING: &str = "2 8";
const IN: &str = "2 0";

/// hawiz in the background, killed when it is let go.
struct Hawiz(Child, std::path::PathBuf);

impl Hawiz {
    fn start(site: &Site, args: &[&str]) -> Hawiz {
        Hawiz::start_in(site, args, "said")
    }
    fn start_in(site: &Site, args: &[&str], said: &str) -> Hawiz {
        let path = site.cluster.dir.join(said);
        let out = fs::File::create(&path).expect("the folder is ours");
        let err = out.try_clone().expect("one more handle");
        Hawiz(site.cluster.command(args).stdout(out).stderr(err).spawn().expect("hawiz was built for this test"), path)
    }
    fn ends(mut self) -> (Option<i32>, String) {
        let code = self.0.wait().expect("it is ours").code();
        (code, fs::read_to_string(&self.1).expect("it was made"))
    }
}
impl Drop for Hawiz {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The changes of a run that came to this end: `Done`, `Already`.
fn steps_with_result(ended: &CommandOutput, word: &str) -> Vec<String> {
    let mark = format!("[{word}]");
    let step =
        |l: &str| l.split(" - INFO - ").nth(1).and_then(|l| l.split(" (").next()).unwrap_or_default().to_string();
    ended.out.lines().filter(|l| l.ends_with(&mark)).map(step).filter(|s| !s.starts_with("run ended")).collect()
}

#[test]
fn a_planned_drain_loses_no_request_and_waits_for_a_long_download() {
    if skipped() {
        return;
    }
    let site = Site::new();
    let clients = Clients::start(&site);
    let mut download = site.download('A');
    let dry = site.cluster.hawiz(&["deactivate", "--on", "StationA", "--dryrun", "--format", "sh"]).exits_with(0);
    assert!(dry.out.contains("set server be_proxy/StationA state drain"), "{}", dry.out);
    assert_eq!(site.states(), UP, "a dry run changed something");

    let hawiz = Hawiz::start(&site, &DRAIN);
    wait_until("A is drained everywhere", || site.all("StationA", DRAINING));
    clients.wait_for_requests();
    assert!(site.all("StationA", DRAINING), "it did not wait for the download");
    site.stations[0].release();
    let mut rest = Vec::new();
    let _ = download.read(&mut [0]).map(|_| rest.push(b'A'));
    drop(download);
    let (code, said) = hawiz.ends();
    assert_eq!(code, Some(0), "{said}");
    assert_eq!(rest, b"A", "the download was cut");
    assert!(site.all("StationA", OUT) && site.all("StationB", IN), "{}", site.states());

    let then = clients.counts();
    clients.wait_for_requests();
    assert_eq!(clients.counts().a, then.a, "A still gets requests");
    site.cluster.hawiz(&BACK).exits_with(0);
    assert_eq!(site.states(), UP);
    wait_until("A serves again", || clients.counts().a > then.a);
    clients.lost_none();
}

#[test]
fn what_is_so_already_is_reported_and_nothing_is_told_to_haproxy() {
    if skipped() {
        return;
    }
    let site = Site::new();
    // The sessions that are not cut are already done the first time, too.
    for (args, changed, already) in [(&DRAIN[..], 6, 10), (&BACK[..], 3, 4)] {
        assert_eq!(steps_with_result(&site.cluster.hawiz(args).exits_with(0), "Done").len(), changed);
        let before = site.ask("show servers state");
        let again = site.cluster.hawiz(args).exits_with(0);
        assert_eq!((steps_with_result(&again, "Done"), steps_with_result(&again, "Already").len()), (vec![], already));
        // All but the time since the last change, which only grows when there was none.
        let server_rows = |text: &str| -> Vec<String> {
            let rows = text.lines().map(|l| l.split(' ').collect::<Vec<_>>());
            rows.filter(|w| w.len() > 15).map(|w| [&w[..9], &w[10..11]].concat().join(" ")).collect()
        };
        assert_eq!(server_rows(&site.ask("show servers state")), server_rows(&before));
    }
}

#[test]
fn the_last_station_is_never_drained() {
    if skipped() {
        return;
    }
    let mut site = Site::new();
    site.cluster.hawiz(&["deactivate", "--on", "StationB", "--yes"]).exits_with(0);
    let before = site.states();
    let refused = site.cluster.hawiz(&DRAIN).exits_with(4);
    assert!(refused.out.contains("no server but StationA is up in be_proxy"), "{}", refused.out);
    assert_eq!(site.states(), before);
    site.cluster.hawiz(&["activate", "--on", "StationB", "--yes"]).exits_with(0);

    // Nor when the other one is dead, which only the health check tells.
    site.stations[1].die();
    wait_until("HAProxy sees that B is dead", || site.all("StationB", "0 0"));
    let before = site.states();
    site.cluster.hawiz(&DRAIN).exits_with(4);
    assert_eq!(site.states(), before);
}

#[test]
fn a_station_that_gets_no_clients_needs_no_mirror() {
    if skipped() {
        return;
    }
    let site = Site::new();
    // The stations share this machine, so the third one gets programs of its own.
    let tools = site.dir.join("tools-c");
    fs::create_dir(&tools).unwrap();
    let add_tool = |name: &str, body: &str| {
        site.add_stub("new", body);
        fs::rename(site.dir.join("bin/new"), tools.join(name)).unwrap();
    };
    add_tool("findmnt", "exit 1\n");
    add_tool("mountpoint", "exit 1\n");
    let (via, state) = (format!("PATH={}:{}", tools.display(), site::path()), site.dir.join("state-c"));
    let third = format!("[nodes.StationC]\nvia = ['env', '{via}', 'sh']\nstate = {state:?}\n[nodes.StationB]");
    let text = fs::read_to_string(site.cluster.dir.join("hawiz.toml")).unwrap();
    site.cluster.write_file("hawiz.toml", &text.replace("[nodes.StationB]", &third));
    let drain = [&DRAIN[..], &["--set", "shared_mirror=true", "--set", "mirror_path=/dev/shm"]].concat();
    site.cluster.hawiz(&drain).exits_with(4).prints("/dev/shm is not a mount point");
    add_tool("ss", "exit 0\n");
    site.cluster.hawiz(&drain).exits_with(0);
}

#[test]
fn the_change_itself_refuses_when_the_other_station_died_after_the_check() {
    if skipped() {
        return;
    }
    let mut site = Site::new();
    site.stations[1].die();
    wait_until("HAProxy sees that B is dead", || site.all("StationB", "0 0"));
    let plan =
        site.cluster.hawiz(&["plan", "deactivate", "--on", "StationA", "--format", "md", "-v"]).exits_with(0).out;
    let states: Vec<String> = testkit::checklist::changes(&plan)
        .into_iter()
        .filter(|c| c.contains("state drain") || c.contains("state maint"))
        .collect();
    assert_eq!(states.len(), 6, "three drains and three times maintenance");
    let script = states.iter().fold(testkit::checklist::head(&plan), |all, code| format!("{all}\n(\n{code}\n)\n"));
    // As on paper: without `set -e`.
    let out = Command::new("sh").arg("-c").arg(&script).env("PATH", site::path()).output().expect("sh");
    let said = String::from_utf8_lossy(&out.stderr).into_owned();
    assert_eq!(said.matches("no server but StationA is up").count(), 6, "{said}");
    assert!(site.all("StationA", IN), "{}", site.states());
}

#[test]
fn a_dead_station_is_noticed_and_the_survivor_serves() {
    if skipped() {
        return;
    }
    let mut site = Site::new();
    let clients = Clients::start(&site);
    let early = site.cluster.hawiz(&LOST).exits_with(4);
    assert!(early.out.contains("The load balancer reports StationA as down"), "{}", early.out);
    assert_eq!(site.states(), UP, "it serves: nothing is changed");

    site.stations[0].die();
    site.cluster.hawiz(&LOST).exits_with(0);
    assert!(site.all("StationA", OUT) && site.all("StationB", IN), "{}", site.states());
    clients.settle();
    let then = clients.counts();
    clients.wait_for_requests();
    let now = clients.counts();
    assert_eq!((now.a, now.lost.len()), (then.a, then.lost.len()), "once it is out, nothing is lost any more");
    // Back to life it gets nothing by itself; only when it is brought back.
    site.boot(0);
    clients.wait_for_requests();
    assert_eq!(clients.counts().a, now.a);
    site.cluster.hawiz(&["failover", "--from", "StationB", "--to", "StationA", "--yes"]).exits_with(0);
    assert!(site.all("StationA", IN) && site.all("StationB", OUT), "{}", site.states());
    let then = clients.counts();
    clients.wait_for_requests();
    let seen = clients.stop();
    assert_eq!(
        (seen.b, seen.lost.len()),
        (then.b, now.lost.len()),
        "a planned failover loses nothing: {:?}",
        seen.lost
    );
}

#[test]
fn a_drain_that_was_killed_is_resumed() {
    if skipped() {
        return;
    }
    let site = Site::new();
    let clients = Clients::start(&site);
    let download = site.download('A');
    let hawiz = Hawiz::start(&site, &DRAIN);
    wait_until("A is drained everywhere", || site.all("StationA", DRAINING));
    drop(hawiz);
    site.stations[0].release();
    drop(download);
    site.cluster.hawiz(&["resume", "--yes"]).exits_with(0);
    assert!(site.all("StationA", OUT) && site.all("StationB", IN), "{}", site.states());
    clients.lost_none();
    site.cluster.hawiz(&["rollback", "--yes"]).exits_with(9);
    assert_eq!(site.states(), UP, "rolled back it serves again");
}

#[test]
fn a_failover_killed_at_any_moment_is_resumed_and_no_request_is_lost() {
    if skipped() {
        return;
    }
    let site = Site::new();
    let clients = Clients::start(&site);
    let mut rng = testkit::Rng::new("osmh");
    for (from, to) in [("StationA", "StationB"), ("StationB", "StationA"), ("StationA", "StationB")] {
        let go = ["failover", "--from", from, "--to", to, "--yes"];
        let runs = site.cluster.runs().len();
        // Its record has some 130 lines; the kill comes after any of them.
        let lines = rng.below(130) as usize;
        let mut hawiz = Hawiz::start(&site, &go);
        wait_until("it got that far", || {
            let said = fs::read_to_string(&hawiz.1).unwrap_or_default();
            said.lines().count() > lines || hawiz.0.try_wait().expect("it is ours").is_some()
        });
        let ended = hawiz.0.try_wait().expect("it is ours").is_some();
        drop(hawiz);
        assert!(ended || site.cluster.runs().len() > runs, "killed after {lines} lines it left no record");
        if !ended {
            site.cluster.hawiz(&["resume", "--yes"]).exits_with(0);
        }
        assert!(site.all(from, OUT) && site.all(to, IN), "killed after {lines} lines: {}", site.states());
    }
    clients.lost_none();
}

#[test]
fn sessions_that_will_not_end_are_cut_only_when_an_operator_says_so() {
    if skipped() {
        return;
    }
    let site = Site::new();
    // The shipped playbook waits ten minutes; here one second is enough.
    let shipped = fs::read_to_string(site.cluster.dir.join("playbook.toml")).expect("it was written");
    let impatient = shipped.replace("seconds = 600", "seconds = 1");
    assert_ne!(impatient, shipped);
    site.cluster.playbook(&impatient);
    let mut download = site.download('A');
    let ended = site.cluster.hawiz(&DRAIN).exits_with(6);
    // Its second began with the drain, however long the station had been up.
    assert!(steps_with_result(&ended, "Done").iter().any(|step| step.contains("Wait up to 10 min")), "{}", ended.out);
    assert!(site.all("StationA", DRAINING), "nothing is cut unasked: {}", site.states());
    let reason = "deactivate/drain-target/sessions=the client hangs";
    let ended = site.cluster.hawiz(&[&DRAIN[..], &["--override", reason]].concat()).exits_with(8);
    assert!(ended.out.contains("the client hangs"), "{}", ended.out);
    assert!(site.all("StationA", OUT), "{}", site.states());
    assert!(!download.read(&mut [0]).is_ok_and(|n| n == 1), "it was not cut");
}

#[test]
fn a_station_is_up_only_when_it_takes_a_connection_whatever_haproxy_takes_for_granted() {
    if skipped() {
        return;
    }
    let mut site = Site::new();
    // Health is checked once an hour; until then HAProxy believes what it was told.
    let path = site.dir.join("haproxy.cfg");
    let text = fs::read_to_string(&path).expect("it was written").replace("inter 200ms", "inter 1h");
    fs::write(&path, text).expect("the folder is ours");
    site.systemctl(&["stop", "haproxy"]);
    site.systemctl(&["start", "haproxy"]);
    wait_until("both stations are up", || site.states() == UP);
    site.cluster.hawiz(&["status"]).exits_with(0);
    site.stations[0].die();
    site.cluster.hawiz(&["status"]).exits_with(4).prints("HAProxy has StationA in be_proxy for up, but port");
}

// ---------------------------------------------------------------- setup

#[test]
fn a_new_environment_is_set_up_and_set_up_again_nothing_changes() {
    if skipped() {
        return;
    }
    let site = Site::site_without_configuration();
    fs::write(site.cluster.dir.join("answers.toml"), ANSWERS).expect("the folder is ours");
    let go = ["setup", "--on", "StationA", "--yes", "--answers", "answers.toml"];
    let secret = [("HAWIZ_SECRET_MACS_KEY", "key-of-keys-17")];
    let first = site.cluster.hawiz_with(&go, &secret).exits_with(0);
    assert_eq!(site.states(), UP);
    let [proxy, ..] = site.ports;
    let wanted = format!(
        "-rw-------\nManagementAgentInstallKey = key-of-keys-17\nService.plugin.osmh.download = true\n\
         GatewayServerHost = 127.0.0.1\nGatewayServerPort = {proxy}\n"
    );
    assert_eq!(fs::read_to_string(site.dir.join("agent.saw")).expect("the agent was set up"), wanted);
    assert!(!site.cluster.dir.join("input.rsp").exists(), "the key still lies there");
    for (path, bytes) in site.cluster.snapshot("") {
        let text = String::from_utf8_lossy(&bytes);
        assert!(!text.contains("key-of-keys"), "the key is in {}", path.display());
    }
    let log = || fs::read_to_string(site.dir.join("systemctl.log")).expect("it was used");
    let orders = |log: &str| log.lines().filter(|l| l.starts_with("start") || l.starts_with("reload")).count();
    let (before, config) = (orders(&log()), fs::read_to_string(site.dir.join("haproxy.cfg")).expect("it is there"));
    let again = site.cluster.hawiz_with(&go, &secret).exits_with(0);
    assert_eq!(orders(&log()), before);
    assert_eq!(fs::read_to_string(site.dir.join("haproxy.cfg")).expect("it is there"), config);
    // Only of the profile nobody but an operator can tell.
    assert_eq!(steps_with_result(&again, "Done"), ["Create the profile ha on here"]);
    let all = steps_with_result(&first, "Done").len() + steps_with_result(&first, "Already").len();
    assert_eq!(steps_with_result(&again, "Already").len(), all - 1, "{}", again.out);
    site.cluster.hawiz(&["run", "preflight"]).exits_with(0);
    site.cluster.hawiz(&["status"]).exits_with(0);

    // The reload follows from the new file, although HAProxy runs by the present one.
    let plan = site.cluster.hawiz(&["run", "reconfigure", "--dryrun", "--set", "lb_bind=127.0.0.9"]);
    assert!(plan.out.contains("→ Reload HAProxy with"), "{}", plan.out);
    fs::write(site.dir.join("haproxy.cfg"), config.replace("  balance ", "  server former 127.0.0.9:1\n  balance "))
        .expect("it is ours");
    site.cluster.hawiz(&["status"]).exits_with(4).prints("former");
}

#[test]
fn where_an_operator_works_the_load_balancer_a_finished_environment_is_set_up_already() {
    if skipped() {
        return;
    }
    let site = Site::new();
    site.hawiz_toml("manual", "");
    site.agent_runs();
    site.cluster.write_file("answers.toml", ANSWERS);
    let go = ["setup", "--on", "StationA", "--yes", "--answers", "answers.toml"];
    let ended = site.cluster.hawiz_with(&go, &KEY).exits_with(0);
    assert_eq!(steps_with_result(&ended, "Done"), ["Create the profile ha on here"]);
}

#[test]
fn an_instance_is_switched_and_its_script_run_and_a_script_that_fails_stops_there() {
    if skipped() {
        return;
    }
    let site = Site::new();
    let answers = "[manual]\n\"instance/switch-target/switch\" = \"done\"\n";
    fs::write(site.cluster.dir.join("answers.toml"), answers).expect("the folder is ours");
    let go = ["run", "instance", "--on", "web1", "--yes", "--answers", "answers.toml"];
    site.cluster.hawiz(&go).exits_with(4).prints("instance-setup.sh exists");
    let (script, log) = (site.dir.join("instance-setup.sh"), site.dir.join("instance.log"));
    fs::write(&script, format!("echo set up >>{}\n", log.display())).expect("the folder is ours");
    site.cluster.hawiz(&go).exits_with(0);
    assert_eq!(fs::read_to_string(&log).expect("it ran"), "set up\n");
    fs::write(&script, "echo no station >&2; exit 3\n").expect("the folder is ours");
    site.cluster.hawiz(&go).exits_with(6).prints("no station");
}

#[test]
fn the_preflight_sees_a_load_balancer_outside_the_range_and_a_server_without_a_health_check() {
    if skipped() {
        return;
    }
    let site = Site::new();
    site.cluster.hawiz(&["run", "preflight"]).exits_with(0);
    site.cluster
        .hawiz(&["run", "preflight", "--set", "permitted=127.0.0.2/31"])
        .exits_with(4)
        .prints("permitted range 127.0.0.2/31");
    // As Oracle's console takes it: ranges and addresses, with commas.
    for (permitted, code) in [("10.0.0.0/8,127.0.0.1", 0), ("fd00::/8, 127.0.0.0/30", 0), ("127.0.0.2, 127.0.0.3", 4)] {
        site.cluster.hawiz(&["run", "preflight", "--set", &format!("permitted={permitted}")]).exits_with(code);
    }
    let path = site.dir.join("haproxy.cfg");
    let text = fs::read_to_string(&path).expect("it was written").replacen(" check inter 200ms fall 2 rise 1", "", 1);
    fs::write(&path, text).expect("the folder is ours");
    site.systemctl(&["reload", "haproxy"]);
    wait_until("the new configuration is loaded", || {
        site.ask("show servers state").lines().any(|l| l.split(' ').nth(13) == Some("0"))
    });
    site.cluster.hawiz(&["run", "preflight"]).exits_with(4).prints("StationA in be_proxy: health is not checked");
}

#[test]
fn the_preflight_passes_before_anything_is_installed_and_says_what_is_left() {
    if skipped() {
        return;
    }
    let mut site = Site::site_without_configuration();
    site.stations.iter_mut().for_each(|s| s.die());
    let look = |site: &Site, more: &[&str]| site.cluster.hawiz(&[&["run", "preflight"], more].concat());
    let balancer = "configure the load balancer 127.0.0.1; then `hawiz run preflight` once more";
    look(&site, &[])
        .exits_with(0)
        .prints(&format!("note: left to do: create and register StationA StationB; {balancer}"));
    look(&site, &["--set", "shared_mirror=true"]).exits_with(0).prints("note: left to do: mount the volume");
    // What must be already done is looked at.
    look(&site, &["--set", "permitted=10.0.0.0/8"]).exits_with(4).prints("permitted range 10.0.0.0/8");
    let cut = "case $* in *' 127.0.0.3 '*) echo 'bash: connect: No route to host' >&2; exit 1 ;; esac\nexec /usr/bin/timeout \"$@\"\n";
    site.add_stub("timeout", cut);
    look(&site, &[]).exits_with(4).prints("The load balancer reaches StationB");
    fs::remove_file(site.dir.join("bin/timeout")).expect("it was put there");

    // Of a load balancer that nobody can ask an operator is, until it serves; and from where it connects can be said.
    site.hawiz_toml("manual", "");
    look(&site, &[]).exits_with(4).prints("preflight/the-load-balancer/reaches-by-hand");
    site.cluster.write_file("answers.toml", "[manual]\n\"preflight/the-load-balancer/reaches-by-hand\" = \"done\"\n");
    look(&site, &["--answers", "answers.toml"]).exits_with(0).prints(balancer);
    let from = |address: &str| format!("lb_from={address}");
    let there = ["--answers", "answers.toml", "--set", "permitted=10.0.0.0/8", "--set"];
    look(&site, &[&there[..], &[&from("10.1.2.3, 10.1.2.4")]].concat()).exits_with(0);
    look(&site, &[&there[..], &[&from("192.0.2.3")]].concat())
        .exits_with(4)
        .prints("192.0.2.3 is in the stations' permitted range");

    // Stations that are there are held to all of it.
    site.hawiz_toml("haproxy", "");
    (0..2).for_each(|i| site.boot(i));
    look(&site, &[]).exits_with(0).prints(&format!("note: left to do: {balancer}"));
    look(&site, &["--set", "shared_mirror=true"]).exits_with(4).prints("is mounted and writable");
}

#[test]
fn stations_are_reconfigured_only_when_the_mirrors_storage_is_mounted() {
    if skipped() {
        return;
    }
    let site = Site::new();
    site.cluster.write_file("answers.toml", "[manual]\n\"reconfigure/change-the-stations/edit\" = \"done\"\n");
    let go = ["run", "reconfigure", "--yes", "--answers", "answers.toml", "--set", "shared_mirror=true"];
    site.cluster.hawiz(&go).exits_with(4).prints("reconfigure/mount-the-mirror-s-storage/mount");
}

// ---------------------------------------------------------------- on paper

/// Does what the paper says, as an operator would.
fn follow_checklist(site: &Site, args: &[&str]) {
    let md = site.cluster.hawiz(args).exits_with(0).out;
    let sh = |_: &str, script: &str| {
        let mut sh = Command::new("sh");
        sh.arg("-c").arg(script).envs(site.cluster.environment()).stdin(Stdio::null()).output().expect("there is sh")
    };
    let by_hand = |what: &str| panic!("nothing is asked of a person here: {what}");
    testkit::checklist::Person { sh: &sh, by_hand: &by_hand, written: &[] }.follows(&md);
}

#[test]
fn the_checklist_followed_by_hand_leads_to_the_same_state() {
    if skipped() {
        return;
    }
    let site = Site::new();
    let clients = Clients::start(&site);
    follow_checklist(&site, &["plan", "deactivate", "--on", "StationA", "--format", "md", "-v"]);
    assert!(site.all("StationA", OUT) && site.all("StationB", IN), "{}", site.states());
    follow_checklist(&site, &["plan", "activate", "--on", "StationA", "--format", "md", "-v"]);
    assert_eq!(site.states(), UP);
    clients.lost_none();
}

#[test]
fn on_paper_no_agent_is_set_up_without_the_install_key() {
    if skipped() {
        return;
    }
    let site = Site::new();
    let plan = site.cluster.hawiz(&["plan", "setup", "--on", "StationA", "--format", "md", "-v"]).exits_with(0).out;
    let agent = testkit::checklist::changes(&plan)
        .into_iter()
        .find(|c| c.contains("ManagementAgentInstallKey"))
        .expect("it is there");
    let script = format!("{}\n{agent}\n", testkit::checklist::head(&plan));
    // Nobody has written `macs_key` down.
    let out = Command::new("sh").arg("-c").arg(&script).env("PATH", site::path()).output().expect("sh");
    let said = String::from_utf8_lossy(&out.stderr);
    assert!(!out.status.success() && said.contains("no install key was given"), "{said}");
    assert!(!site.dir.join("agent.saw").exists(), "the agent was set up");
}

// ---------------------------------------------------------------- plans, as printed

fn hawiz(args: &[&str]) -> (i32, String) {
    hawiz_of("examples/osmh/hawiz.toml", args)
}
fn hawiz_of(site: &str, args: &[&str]) -> (i32, String) {
    let out = Command::new(env!("CARGO_BIN_EXE_hawiz"))
        .args(args)
        .args(["--site", site, "--color", "never"])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .env("LC_ALL", "C.UTF-8")
        .env("HAWIZ_STATE_DIR", Path::new(env!("CARGO_TARGET_TMPDIR")).join("osmh-nowhere"))
        .stdin(Stdio::null())
        .output()
        .expect("hawiz starts");
    let both = [out.stdout, out.stderr].concat();
    (out.status.code().unwrap_or(-1), String::from_utf8_lossy(&both).into_owned())
}

fn validate(site: &str, more: &[&str]) -> (i32, String) {
    hawiz_of(site, &[&["validate"], more].concat())
}

/// Without the functions, which tests/it/catalog.rs holds, and without digests.
fn without_functions(md: &str) -> String {
    let text = md.split_once("\n## Definitions").map_or(md, |(steps, _)| steps);
    let keep =
        |l: &&str| !["- site: ", "- playbook: ", "- included playbook: ", "- plan: "].iter().any(|d| l.starts_with(d));
    text.lines().filter(keep).map(|l| format!("{l}\n")).collect()
}

#[test]
fn every_plan_prints_as_recorded() {
    let station = ["--on", "StationA"];
    let oci = ["--set", "lb_kind=oci", "--set", "lb_ocid=ocid1.loadbalancer.oc1..x"];
    let manual = ["--set", "lb_kind=manual"];
    let cases: [(&str, &[&str]); 13] = [
        ("preflight", &["run", "preflight"]),
        ("setup", &[&["setup"], &station[..]].concat()),
        ("reconfigure", &["run", "reconfigure"]),
        ("instance", &["run", "instance", "--on", "web1"]),
        ("deactivate", &[&["deactivate"], &station[..]].concat()),
        ("deactivate-oci", &[&["deactivate"], &station[..], &oci[..]].concat()),
        ("deactivate-manual", &[&["deactivate"], &station[..], &manual[..]].concat()),
        ("activate", &[&["activate"], &station[..]].concat()),
        ("activate-oci", &[&["activate"], &station[..], &oci[..]].concat()),
        ("failover", &["failover", "--from", "StationA"]),
        ("unplanned", &["failover", "--from", "StationA", "--unplanned"]),
        ("deactivate.de", &[&["deactivate", "--lang", "de"], &station[..]].concat()),
        ("unplanned.de", &["failover", "--from", "StationA", "--unplanned", "--lang", "de"]),
    ];
    for (name, args) in cases {
        let args: Vec<&str> = ["plan"].into_iter().chain(args.iter().copied().filter(|a| *a != "run")).collect();
        let (code, said) = hawiz(&[&args[..], &["--format", "md", "-v"]].concat());
        assert_eq!(code, 0, "{name}: {said}");
        testkit::golden(format!("osmh/{name}.md"), &without_functions(&said));
    }
}

#[test]
fn without_a_node_for_haproxy_nothing_is_planned_that_it_would_have_guarded() {
    let shipped = fs::read_to_string("examples/osmh/hawiz.toml").expect("it is shipped");
    let (from, to) = (shipped.find("[nodes.lb]").expect("it is there"), shipped.find("[nodes.web1]").expect("it, too"));
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join("osmh-without-lb.toml");
    fs::write(&path, format!("{}{}", &shipped[..from], &shipped[to..])).expect("the folder is cargo's");
    let path = path.display().to_string();
    let why = format!(
        "error: {path}: steps run on group `lb`, but no node of the site is in it\n  \
         hint: a node with `group = \"lb\"`; without one, what they do or guard would be missing\n"
    );
    let a = ["--on", "StationA"];
    let procedures: [&[&str]; 8] = [
        &["preflight"],
        &["setup", a[0], a[1]],
        &["reconfigure"],
        &["deactivate", a[0], a[1]],
        &["activate", a[0], a[1]],
        &["failover", "--from", "StationA"],
        &["failover", "--from", "StationA", "--unplanned"],
        &["status"],
    ];
    for args in procedures {
        assert_eq!(hawiz_of(&path, &[&["plan"], args].concat()), (2, why.clone()), "{args:?}");
    }
    assert_eq!(validate(&path, &[]), (2, why));
    // Another load balancer is no node.
    for kind in ["lb_kind=oci", "lb_kind=manual"] {
        let args = ["plan", "deactivate", "--on", "StationA", "--set", kind, "--set", "lb_ocid=x"];
        assert_eq!(hawiz_of(&path, &args).0, 0, "{kind}");
    }
}

#[test]
fn the_shipped_site_and_playbook_are_in_order_whatever_the_load_balancer() {
    let (code, said) = validate("examples/osmh/hawiz.toml", &["playbooks/osmh.toml"]);
    assert_eq!(
        (code, said.as_str()),
        (
            0,
            "playbooks/osmh.toml: this playbook is valid\nplaybooks/osmh.de.toml: this translation is valid\n\
          16 procedures can be planned for a sample site; to check with your site: \
          hawiz --site examples/osmh/hawiz.toml validate\n"
        )
    );
    let (code, said) = validate("examples/osmh/hawiz.toml", &[]);
    let in_order = |file| format!("playbooks/{file}: this playbook is valid\n");
    let parts: String = testkit::shipped_includes("osmh").into_iter().map(in_order).collect();
    let wanted = format!(
        "examples/osmh/hawiz.toml: this site file is valid\nplaybooks/osmh.toml: this playbook is valid\n\
         {parts}playbooks/osmh.de.toml: this translation is valid\n16 procedures can be planned\n"
    );
    assert_eq!((code, said), (0, wanted));
    assert_eq!(BACKENDS.len(), 3);
}
