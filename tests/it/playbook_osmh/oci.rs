//! The same playbook with OCI's load balancer: the calls of the CLI, and how its output is
//! interpreted.
//!
//! No such load balancer is available to the tests, so the CLI is a stub that accepts only the
//! options that the playbook uses. Its answers to a missing backend and to an empty list were
//! compared with oci-cli 3.95.1 in front of a mock of the service.

use super::maintenance::KEY;
use super::site::{ANSWERS, BACKENDS, Site, skipped, wait_until};
use super::{BACK, DRAIN, Hawiz, LOST, steps_with_result};
use std::fs;
use std::path::PathBuf;

const A: &str = "127.0.0.2";
const B: &str = "127.0.0.3";

/// A stub for the OCI CLI: a backend is a file `SET/IP:PORT` with `DRAIN OFFLINE BACKUP WEIGHT MAX-CONNECTIONS`; what its
/// health checks say, when it is not `OK`, is in `IP.health`.
const OCI: &str = r#"
what="$1 $2 $3"; shift 3; wait= most=null
while [ $# -gt 0 ]; do case $1 in
  --backend-set-name) set_name=$2 ;; --backend-name) name=$2 ;; --drain) drain=$2 ;; --offline) offline=$2 ;;
  --backup) backup=$2 ;; --weight) weight=$2 ;; --max-connections) most=$2 ;;
  --wait-for-state) wait=$2 ;; --wait-interval-seconds) [ "$2" -le 5 ] ;;
  --raw-output) set -- "$1" "$@" ;; --load-balancer-id) ;; --query) query=$2 ;;
  *) echo "no such option: $1" >&2; exit 2 ;; esac; shift 2; done
file=$here/$set_name/$name
missing() { echo 'ServiceError: NotAuthorizedOrNotFound' >&2; exit 1; }
# An empty list has no `data`.
list() { case "$#:$query" in 0:*' data[]'*) echo 'JMESPathTypeError: In function join()' >&2; exit 1 ;; esac; echo "$@"; }
[ -d "$here/$set_name" ] && [ -e "$file" ] || missing
case $what in
"lb backend get") cat "$file" ;;
"lb backend-set list") list $(ls "$here") ;;
"lb backend list") list $(ls "$here/$set_name") ;;
"lb backend-health get") cat "$here/${name%:*}.health" 2>/dev/null || echo OK ;;
"lb backend update") [ -n "$wait" ] && echo "$drain $offline $backup $weight $most" >"$file" ;;
*) echo "no such command: $what" >&2; exit 2 ;; esac
"#;

/// OCI's load balancer, as its stub has it.
struct Oci(Site);

impl Oci {
    fn new() -> Oci {
        let oci = Oci(Site::new());
        oci.0.hawiz_toml("oci", "lb_ocid = \"ocid1.loadbalancer.oc1..x\"\n");
        oci.add_stub("");
        for backend in BACKENDS {
            fs::create_dir_all(oci.0.dir.join("oci").join(backend)).expect("the folder is ours");
        }
        for ip in [A, B] {
            oci.set(ip, "false false false 3 300");
        }
        oci
    }
    /// The CLI; it does this first.
    fn add_stub(&self, first: &str) {
        self.0.add_stub("oci", &format!("here={}/oci\n{first}{OCI}", self.0.dir.display()));
    }
    fn paths(&self, ip: &str) -> [PathBuf; 3] {
        let dir = self.0.dir.join("oci");
        [0, 1, 2].map(|i| dir.join(BACKENDS[i]).join(format!("{ip}:{}", self.0.ports[i])))
    }
    /// Drain, offline, backup and weight of a station, in all backend sets.
    fn set(&self, ip: &str, to: &str) {
        for path in self.paths(ip) {
            fs::write(path, format!("{to}\n")).expect("the folder is ours");
        }
    }
    fn is(&self, ip: &str) -> [String; 3] {
        self.paths(ip).map(|p| fs::read_to_string(p).expect("it is there").trim().to_string())
    }
    /// What both health checks come to.
    fn health(&self, ip: &str, is: &str) {
        fs::write(self.0.dir.join(format!("oci/{ip}.health")), format!("{is}\n")).expect("the folder is ours");
    }
}

#[test]
fn in_ocis_load_balancer_weight_backup_and_limit_stay_and_the_last_station_is_never_drained() {
    if skipped() {
        return;
    }
    let oci = Oci::new();
    let hawiz = |args: &[&str]| oci.0.cluster.hawiz(args);
    oci.health(B, "CRITICAL");
    let refused = hawiz(&DRAIN).exits_with(4);
    assert!(refused.out.contains("no other station is up in be_proxy"), "{}", refused.out);
    assert_eq!(oci.is(A), ["false false false 3 300"; 3]);

    oci.health(B, "OK");
    hawiz(&DRAIN).exits_with(0);
    assert_eq!(oci.is(A), ["true false false 3 300"; 3]);
    assert_eq!(steps_with_result(&hawiz(&DRAIN).exits_with(0), "Done"), [""; 0]);
    hawiz(&["status"]).exits_with(4);
    hawiz(&BACK).exits_with(0);
    assert_eq!(oci.is(A), ["false false false 3 300"; 3]);
    hawiz(&["status"]).exits_with(0);

    oci.health(A, "CRITICAL");
    hawiz(&LOST).exits_with(0);
    assert_eq!(oci.is(A), ["false true false 3 300"; 3], "it does not come back by itself");
    assert_eq!(oci.is(B), ["false false false 3 300"; 3]);
    // A CLI that cannot ask is no answer.
    oci.0.add_stub("oci", "echo 'ServiceError: NotAuthenticated' >&2; exit 1");
    hawiz(&BACK).exits_with(4);
}

#[test]
fn what_ocis_load_balancer_lacks_an_operator_is_asked_for_when_it_is_set_up() {
    if skipped() {
        return;
    }
    let oci = Oci::new();
    oci.0.cluster.write_file("answers.toml", ANSWERS);
    let setup = ["setup", "--on", "StationA", "--yes", "--answers", "answers.toml"];
    let one = &oci.paths(B)[1];
    fs::remove_file(one).expect("it was written");
    oci.0.cluster.hawiz_with(&setup, &KEY).exits_with(4).prints("balancer/configure-the-load-balancer/oci");
    oci.0.cluster.hawiz(&["run", "preflight"]).exits_with(4).prints(&format!("{} has {A}:", BACKENDS[1]));
    fs::write(one, "false false false 3 null\n").expect("the folder is ours");
    oci.0.cluster.hawiz_with(&setup, &KEY).exits_with(0);
    oci.0.cluster.hawiz(&["run", "preflight"]).exits_with(0);

    // A new load balancer has no backend set, and a new backend set has no backend.
    let (sets, by_hand) = (oci.0.dir.join("oci"), "balancer/configure-the-load-balancer/oci");
    let asks = || oci.0.cluster.hawiz(&["run", "balancer", "--yes"]).exits_with(4).prints(by_hand);
    BACKENDS.iter().for_each(|set| fs::remove_dir_all(sets.join(set)).expect("it was made"));
    oci.0.cluster.hawiz(&["run", "preflight"]).exits_with(0);
    asks();
    fs::create_dir(sets.join(BACKENDS[0])).expect("the folder is ours");
    assert!(!asks().out.contains("JMESPath"));
    // A CLI that cannot ask does not say that a backend set is missing.
    oci.0.add_stub("oci", "echo 'ServiceError: NotAuthenticated' >&2; exit 1");
    oci.0.cluster.write_file("answers.toml", &format!("[manual]\n\"{by_hand}\" = \"done\"\n"));
    let ended = oci.0.cluster.hawiz(&["run", "balancer", "--yes", "--answers", "answers.toml"]);
    let ended = ended.exits_with(4).prints("NotAuthenticated");
    assert!(!ended.out.contains("no backend set"), "{}", ended.out);
}

#[test]
fn only_ocis_load_balancer_wants_an_ocid_and_only_for_what_works_it() {
    if skipped() {
        return;
    }
    let site = Site::new();
    site.hawiz_toml("oci", "");
    let plan = |args: &[&str]| site.cluster.hawiz(&[&["plan"], args].concat());
    for args in [&["deactivate", "--on", "StationA"][..], &["status"], &["preflight"]] {
        plan(args).exits_with(2).prints("input `lb_ocid` (OCID of the load balancer (oci)) has no value");
    }
    site.cluster.hawiz(&["validate"]).exits_with(2).prints("input `lb_ocid`");
    plan(&["instance", "--on", "web1"]).exits_with(0);
    for kind in ["haproxy", "manual"] {
        plan(&["deactivate", "--on", "StationA", "--set", &format!("lb_kind={kind}")]).exits_with(0);
    }
}

#[test]
fn no_station_that_is_drained_offline_or_a_backup_counts_as_another_one_in_ocis_load_balancer() {
    if skipped() {
        return;
    }
    let oci = Oci::new();
    for other in ["true false false 3 300", "false true false 3 300", "false false true 3 300"] {
        oci.set(B, other);
        oci.0.cluster.hawiz(&DRAIN).exits_with(4).prints("no other station is up in be_proxy");
        assert_eq!(
            (oci.is(A), oci.is(B)),
            (["false false false 3 300"; 3].map(String::from), [other; 3].map(String::from))
        );
    }
}

#[test]
fn a_drain_is_rolled_back_at_once_when_somebody_drained_the_other_station_at_the_same_moment() {
    if skipped() {
        return;
    }
    let oci = Oci::new();
    // Somebody at another machine, by the console: B is drained when A's drain has been asked for.
    oci.add_stub(&format!(
        "case \"$* \" in *' update '*'--drain true '*) for f in $here/*/{B}:*; do echo true false false 3 300 >\"$f\"; done ;; esac\n"
    ));
    let refused = oci.0.cluster.hawiz(&DRAIN).exits_with(6);
    assert!(refused.out.contains("no other station is up in be_proxy"), "{}", refused.out);
    assert_eq!(oci.is(A), ["false false false 3 300"; 3], "nobody is left to serve");
}

#[test]
fn in_ocis_load_balancer_only_a_station_that_fails_both_health_checks_is_lost() {
    if skipped() {
        return;
    }
    let oci = Oci::new();
    // The shipped playbook looks for two minutes.
    let shipped = fs::read_to_string(oci.0.cluster.dir.join("playbook.toml")).expect("it was written");
    let impatient = shipped.replace("within     = \"2m\"", "within     = \"1s\"");
    assert_ne!(impatient, shipped);
    oci.0.cluster.playbook(&impatient);
    for (is, said) in [("OK", "health=OK"), ("WARNING", "health=WARNING"), ("UNKNOWN", "cannot tell")] {
        oci.health(A, is);
        oci.0.cluster.hawiz(&LOST).exits_with(4).prints(said);
        assert_eq!(oci.is(A), ["false false false 3 300"; 3]);
    }
    // Nor is one that nobody can tell of another one that could carry on.
    oci.health(B, "UNKNOWN");
    oci.0.cluster.hawiz(&DRAIN).exits_with(4).prints("cannot tell");
}

#[test]
fn what_was_offline_in_ocis_load_balancer_is_so_again_when_its_activation_is_rolled_back() {
    if skipped() {
        return;
    }
    let oci = Oci::new();
    oci.set(A, "false true false 3 null");
    oci.0.cluster.hawiz(&BACK).exits_with(0);
    assert_eq!(oci.is(A), ["false false false 3 null"; 3]);
    oci.0.cluster.hawiz(&["rollback", "--yes"]).exits_with(9);
    assert_eq!(oci.is(A), ["false true false 3 null"; 3]);
}

#[test]
fn a_station_that_is_drained_in_ocis_load_balancer_serves_again_as_soon_as_the_other_one_dies() {
    if skipped() {
        return;
    }
    let mut oci = Oci::new();
    let _download = std::net::TcpStream::connect((A, oci.0.ports[0])).expect("A listens");
    let hawiz = Hawiz::start(&oci.0, &DRAIN);
    wait_until("A is drained", || oci.is(A) == ["true false false 3 300"; 3]);
    oci.0.stations[1].die();
    let (code, said) = hawiz.ends();
    assert!(code == Some(6) && said.contains("no other station answers StationA any more"), "{code:?} {said}");
    assert_eq!(oci.is(A), ["false false false 3 300"; 3]);
}
