//! A management station under maintenance stays out of service, even if HAProxy is reloaded or
//! restarted.
//!
//! HAProxy forgets drain and maintenance when it reloads its configuration or restarts. A station
//! that is being repaired would then get requests again.

use super::site::{ANSWERS, Clients, Site, UP, ports, skipped, wait_until};
use super::{BACK, DRAIN, IN, OUT};
use std::fs;

pub const KEY: [(&str, &str); 1] = [("HAWIZ_SECRET_MACS_KEY", "key-of-keys-17")];

/// An environment that `setup` has set up.
fn set_up() -> Site {
    let site = Site::site_without_configuration();
    fs::write(site.cluster.dir.join("answers.toml"), ANSWERS).expect("the folder is ours");
    setup(&site, 0);
    site
}

fn setup(site: &Site, code: i32) -> String {
    let go = ["setup", "--on", "StationA", "--yes", "--answers", "answers.toml"];
    site.cluster.hawiz_with(&go, &KEY).exits_with(code).out
}

/// From now on `setup` wants other lines in HAProxy's configuration.
fn change_configuration(site: &Site) {
    edit(site, "osmh/haproxy.sh", "retries 3", "retries 4");
    profile_stays(site);
}
/// Nobody need be asked what becomes of the profile.
pub fn profile_stays(site: &Site) {
    let by_hand = "undo.manual = \"In OS Management Hub delete the profile {profile}.\"";
    edit(site, "playbook.toml", by_hand, "undo.none = \"it may stay\"");
}
fn edit(site: &Site, file: &str, from: &str, to: &str) {
    let before = fs::read_to_string(site.cluster.dir.join(file)).expect("it was written");
    assert!(before.contains(from));
    site.cluster.write_file(file, &before.replace(from, to));
}

fn count_calls(site: &Site, verb: &str) -> usize {
    let log = fs::read_to_string(site.dir.join("systemctl.log")).expect("it was used");
    log.lines().filter(|l| l.starts_with(verb)).count()
}

#[test]
fn a_station_in_maintenance_stays_so_when_haproxy_loads_a_configuration_or_starts_anew() {
    if skipped() {
        return;
    }
    let site = set_up();
    let clients = Clients::start(&site);
    site.cluster.hawiz(&DRAIN).exits_with(0);
    let (then, loads) = (clients.counts(), count_calls(&site, "reload"));
    change_configuration(&site);
    setup(&site, 0);
    assert_eq!(count_calls(&site, "reload"), loads + 1);
    clients.wait_for_requests();
    assert!(site.all("StationA", OUT) && site.all("StationB", IN), "{}", site.states());
    let seen = clients.stop();
    assert_eq!((seen.a, seen.lost.len()), (then.a, 0), "{:?}", seen.lost);

    site.systemctl(&["stop", "haproxy"]);
    site.systemctl(&["start", "haproxy"]);
    wait_until("HAProxy is there again", || !site.states().is_empty());
    assert!(site.all("StationA", OUT) && site.all("StationB", IN), "{}", site.states());
    // Nor does it stay out longer than it should.
    site.cluster.hawiz(&BACK).exits_with(0);
    site.systemctl(&["stop", "haproxy"]);
    site.systemctl(&["start", "haproxy"]);
    wait_until("both are up", || site.states() == UP);
}

#[test]
#[ignore = "takes long"]
fn who_was_taken_out_by_hand_stays_out_when_a_configuration_is_loaded() {
    if skipped() {
        return;
    }
    let site = set_up();
    site.ask("set server be_proxy/StationA state maint");
    site.ask("set server be_mirror_http/StationB state drain");
    let before = site.states();
    change_configuration(&site);
    setup(&site, 0);
    assert_eq!(site.states(), before);
    // And nothing is loaded for its sake.
    let loads = count_calls(&site, "reload");
    site.ask("set server be_proxy/StationA state ready");
    setup(&site, 0);
    assert_eq!(count_calls(&site, "reload"), loads);
}

#[test]
fn a_configuration_that_would_leave_nobody_in_service_is_not_loaded() {
    if skipped() {
        return;
    }
    let site = set_up();
    site.cluster.hawiz(&DRAIN).exits_with(0);
    // Whoever wrote this site file has forgotten the other station.
    let path = site.cluster.dir.join("hawiz.toml");
    let text = fs::read_to_string(&path).expect("it was written");
    let (from, to) = (text.find("[nodes.StationB]").expect("it is there"), text.find("[nodes.lb]").expect("it, too"));
    fs::write(&path, format!("{}{}", &text[..from], &text[to..])).expect("the folder is ours");
    let config = fs::read_to_string(site.dir.join("haproxy.cfg")).expect("it is there");
    let loads = count_calls(&site, "reload");
    let said = setup(&site, 6);
    assert!(said.contains("all servers of be_proxy are out of service"), "{said}");
    assert_eq!(count_calls(&site, "reload"), loads);
    assert!(site.all("StationA", OUT) && site.all("StationB", IN), "{}", site.states());
    site.cluster.hawiz_with(&["rollback", "--yes"], &KEY).exits_with(9);
    assert_eq!(fs::read_to_string(site.dir.join("haproxy.cfg")).expect("it is there"), config);
    assert!(site.all("StationA", OUT) && site.all("StationB", IN), "{}", site.states());
}

#[test]
#[ignore = "takes long"]
fn a_rollback_brings_the_former_configuration_back_and_the_stations_serve_all_the_while() {
    if skipped() {
        return;
    }
    let site = set_up();
    let config = || fs::read_to_string(site.dir.join("haproxy.cfg")).expect("it is there");
    let before = config();
    site.cluster.hawiz(&DRAIN).exits_with(0);
    let clients = Clients::start(&site);
    change_configuration(&site);
    setup(&site, 0);
    assert_ne!(config(), before);
    site.cluster.hawiz_with(&["rollback", "--yes"], &KEY).exits_with(9);
    assert_eq!(config(), before);
    clients.wait_for_requests();
    assert!(site.all("StationA", OUT) && site.all("StationB", IN), "{}", site.states());
    clients.lost_none();
}

#[test]
#[ignore = "takes long"]
fn a_station_in_maintenance_has_the_former_ports_again_when_others_are_rolled_back() {
    if skipped() {
        return;
    }
    let mut site = set_up();
    profile_stays(&site);
    site.cluster.hawiz(&DRAIN).exits_with(0);
    let of_a = |site: &Site| -> Vec<String> {
        let rows = site.ask("show servers state");
        rows.lines().filter(|l| l.contains(" StationA ")).map(|l| l.split(' ').nth(18).unwrap_or("-").into()).collect()
    };
    let other = ports();
    site.listen_also(other);
    let [proxy, http, https] = other.map(|p| p.to_string());
    let sets = [
        "--set",
        &format!("proxy_port={proxy}"),
        "--set",
        &format!("http_port={http}"),
        "--set",
        &format!("https_port={https}"),
    ];
    let go = [&["setup", "--on", "StationA", "--yes", "--answers", "answers.toml"][..], &sets].concat();
    site.cluster.hawiz_with(&go, &KEY).exits_with(0);
    assert_eq!(of_a(&site), [proxy, http, https]);
    site.cluster.hawiz_with(&["rollback", "--yes"], &KEY).exits_with(9);
    wait_until("HAProxy has the former ports", || of_a(&site) == site.ports.map(|p| p.to_string()));
    assert!(site.all("StationA", OUT), "{}", site.states());
    site.cluster.hawiz(&BACK).exits_with(0);
    assert_eq!(site.states(), UP);
}
