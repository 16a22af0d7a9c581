//! The playbook for an existing Pacemaker cluster: how it reads the XML of `crm_mon` and `cibadmin`.
//!
//! The real programs run in `tests/system/contract`, and in `tests/system/test_pacemaker.py`.

use std::process::Command;
use testkit::TestCluster;

const TOOLS: &str = r#"
crm_mon() { case $* in *"$option"*) cat state ;; *) return 64 ;; esac; }
cibadmin() { cat constraints; }
crm_node() { echo "$own"; }
crm_attribute() { echo "$watchdog"; }
systemctl() { echo ActiveState=active; }
option=--output-as own=a watchdog=false node=a group=web fence_name=
"#;

fn resource(id: &str, role: &str, node: &str) -> String {
    let agent = if id.starts_with("fence") { "stonith:fence_xvm" } else { "ocf::heartbeat:Dummy" };
    let head = format!(r#"<resource id="{id}" resource_agent="{agent}" managed="true" failed="false""#);
    match role {
        "Stopped" => format!(r#"{head} role="Stopped" active="false"/>"#),
        "Disabled" => format!(r#"{head} role="Stopped" target_role="Stopped" active="false"/>"#),
        _ => format!("{head} role=\"{role}\" active=\"true\">\n<node name=\"{node}\" id=\"1\"/></resource>"),
    }
}

fn started(id: &str, node: &str) -> String {
    resource(id, "Started", node)
}

fn group(id: &str, members: &[String]) -> String {
    format!(r#"<group id="{id}" number_resources="2">{}</group>"#, members.concat())
}

fn web() -> String {
    group("web", &[started("ip", "a"), started("app", "a")])
}

fn clone(id: &str, is_promotable: bool, instances: &[String]) -> String {
    format!(r#"<clone id="{id}" multi_state="{is_promotable}">{}</clone>"#, instances.concat())
}

fn tie(dependent: &str, primary: &str, score: &str) -> String {
    format!(r#"<rsc_colocation id="{dependent}-{primary}" rsc="{dependent}" with-rsc="{primary}" score="{score}"/>"#)
}

/// Three nodes that are online.
fn state(resources: &[String]) -> String {
    let node = |name| format!(r#"<node name="{name}" online="true" standby="false" unclean="false" type="member"/>"#);
    format!(
        r#"<crm_mon><summary><current_dc with_quorum="true" name="a"/>
        <cluster_options stonith-enabled="true" no-quorum-policy="stop"/></summary>
        <nodes>{}</nodes><resources>{}</resources></crm_mon>"#,
        ["a", "b", "c"].map(node).concat(),
        resources.concat()
    )
}

/// The exit code of a script, and all that it prints.
fn run(state: &str, constraints: &[String], script: &str) -> (i32, String) {
    let cluster = TestCluster::new("");
    cluster.write_file("state", state);
    cluster.write_file("constraints", &format!("<constraints>{}</constraints>", constraints.concat()));
    let script = format!(
        "for file in \"$0\"/pacemaker/*.sh \"$0/node/node.sh\" \"$0/../crates/core/src/catalog/library/readers.sh\"; do . \"$file\"; done{TOOLS}exec 2>&1; {script}"
    );
    let folder = testkit::project().join("playbooks");
    let ran = Command::new("sh").args(["-euc", &script]).arg(folder).current_dir(&cluster.dir).output().unwrap();
    (ran.status.code().expect("it has ended"), String::from_utf8_lossy(&ran.stdout).trim_end().into())
}

#[test]
fn a_node_holds_the_group_only_if_it_runs_every_member() {
    let holder = |app: String| run(&state(&[group("web", &[started("ip", "a"), app])]), &[], "who_holds");
    assert_eq!(holder(started("app", "a")), (0, "a".into()));
    for (app, cause) in [
        (resource("app", "Stopped", ""), "app runs nowhere"),
        (resource("app", "Disabled", ""), "app runs nowhere: it is disabled"),
        (resource("app", "Starting", "a"), "app runs nowhere: it is starting on a"),
        (started("app", "a").replace(r#"failed="false""#, r#"failed="true""#), "app runs nowhere: it has failed on a"),
        (started("app", "b"), "app runs on b, the others on a"),
        (started("app", "a").replace("</res", r#"<node name="b"/></res"#), "app runs on several nodes: a,b"),
    ] {
        assert_eq!(holder(app), (1, cause.into()));
    }
    assert_eq!(
        run(&state(&[web()]), &[], "group=wbe; who_holds"),
        (1, "the cluster has no group wbe. It has: web".into())
    );
}

#[test]
fn a_mandatory_colocation_makes_a_member_but_not_through_a_clone() {
    let ping =
        clone("ping-clone", false, &[group("g:0", &[started("ping", "a")]), group("g:1", &[started("ping", "b")])]);
    let others = [started("job", "a"), resource("old", "Disabled", ""), group("mail", &[started("smtp", "b")])];
    let state = state(&[started("fence", "a"), started("disk", "a"), ping, web(), others.concat()]);
    let members = |ties: &[String]| run(&state, ties, "_pm_members | cut -d ' ' -f 1 | xargs").1;
    assert_eq!(members(&[]), "ip app");
    assert_eq!(members(&[tie("app", "disk", "INFINITY"), tie("job", "disk", "+INFINITY")]), "disk ip app job");
    assert_eq!(members(&[tie("job", "web", "100"), tie("mail", "web", "-INFINITY")]), "ip app");
    assert_eq!(members(&[tie("old", "web", "INFINITY"), tie("fence", "web", "INFINITY")]), "ip app");
    assert_eq!(members(&[tie("web", "ping-clone", "INFINITY"), tie("mail", "ping-clone", "INFINITY")]), "ip app");
    assert_eq!(members(&[tie("job", "web", "INFINITY").replace("/>", r#" node-attribute="site"/>"#)]), "ip app");
}

#[test]
fn a_promotable_resource_is_named_in_the_words_of_each_version() {
    for (promoted, other) in [("Master", "Slave"), ("Promoted", "Unpromoted")] {
        let db = clone("db-clone", true, &[resource("db", promoted, "a"), resource("db", other, "b")]);
        let state = state(&[db, web()]);
        assert_eq!(run(&state, &[], "_pm_promoted_on a"), (0, ",,".into()));
        for score in ["INFINITY", "2000"] {
            let ties = [tie("ip", "db-clone", score)];
            assert_eq!(
                ["a", "b"].map(|node| run(&state, &ties, &format!("_pm_promoted_on {node}")).1),
                [",db-clone,", ",,"]
            );
            let (code, said) = run(&state, &ties, "_pm_simulate() { false; }; _pm_choose_move a");
            assert!(code == 1 && said.contains("not known whether Pacemaker would promote"), "{said}");
        }
        // Without the scheduler, the node of the promoted instance decides.
        let standby = |node| run(&state, &[], &format!("_pm_simulate() {{ false; }}; _pm_check_others standby {node}"));
        assert!(standby("a").0 == 1 && standby("a").1.contains("demote db-clone on a, and promote no other"));
        assert_eq!(standby("b").0, 0);
    }
}

#[test]
fn a_copy_of_postgresql_must_replicate_and_have_caught_up() {
    let copies =
        [resource("db", "Promoted", "a"), resource("db", "Unpromoted", "b")].map(|it| it.replace("Dummy", "pgsqlms"));
    let state = state(&[clone("db-clone", true, &copies), web()]);
    let asked = |standby: &str| {
        let psql = format!(
            "parameter() {{ :; }}; sleep() {{ :; }}; runuser() {{ case $* in *pg_stat*) echo '{standby}' ;; *) echo 0/1 ;; esac; }}"
        );
        run(&state, &[tie("ip", "db-clone", "INFINITY")], &format!("{psql}; _pm_has_caught_up b"))
    };
    assert_eq!(asked("t|b|0 bytes"), (0, String::new()));
    assert_eq!(asked("f|b|18 MB"), (1, "b stays 18 MB behind, so its promotion would fail or take long".into()));
    assert_eq!(asked(""), (1, "the copy that would be promoted does not replicate from a".into()));
}

#[test]
fn a_ban_by_lost_connectivity_is_named_as_such() {
    let with = |value: &str| {
        let attribute = format!(r#"<attribute name="pingd" value="{value}" expected="2000"/>"#);
        let ban = r#"<bans><ban id="rule" resource="web" node="b" weight="-1000000"/></bans>"#;
        let state =
            format!(r#"{}<node_attributes><node name="b">{attribute}</node></node_attributes>{ban}"#, state(&[web()]));
        run(&state, &[], "_pm_spare_nodes a b").1
    };
    assert_eq!(with("0"), "b has lost its connectivity (pingd is 0, not 2000), so the constraint rule bans it");
    assert!(with("1000").starts_with("b has lost a part of its connectivity"));
    assert_eq!(with("2000"), "b is banned by the constraint rule");
}

#[test]
fn a_node_is_no_spare_after_too_many_failures_or_beside_an_unclean_one() {
    let healthy = state(&[web()]);
    let failed = |id: &str, count: &str, threshold: &str| {
        let history =
            format!(r#"<resource_history id="{id}" migration-threshold="{threshold}" fail-count="{count}"/>"#);
        let state = format!(r#"{healthy}<node_history><node name="b">{history}</node></node_history>"#);
        run(&state, &[], "_pm_spare_nodes a").1
    };
    assert_eq!([failed("app", "INFINITY", "1000000"), failed("app", "3", "3")], ["c", "c"]);
    assert_eq!([failed("app", "2", "3"), failed("app", "5", "0"), failed("other", "3", "3")], ["b c"; 3]);
    let unclean =
        healthy.replace(r#""c" online="true" standby="false" unclean="false""#, r#""c" online="false" unclean="true""#);
    assert_eq!(run(&unclean, &[], "_pm_spare_nodes c"), (0, "a b".into()));
    let (code, why) = run(&unclean, &[], "_pm_spare_nodes a");
    assert!(code == 1 && why.contains("hawiz failover --from c --unplanned"), "{why}");
}

#[test]
fn fencing_may_be_off_unless_the_site_names_a_device() {
    let on = state(&[web()]);
    for option in ["stonith-enabled", "fencing-enabled"] {
        let off = on.replace(r#"stonith-enabled="true""#, &format!(r#"{option}="false""#));
        let (code, said) = run(&off, &[], "_pm_check_fencing");
        assert!(code == 0 && said.starts_with("warning: fencing is off"), "{said}");
        assert_eq!(run(&off, &[], "fence_name=fence; _pm_check_fencing").0, 1);
        let lost = |state: &str| {
            run(&state.replace(r#""b" online="true""#, r#""b" online="false""#), &[], "_pm_is_harmless b").0
        };
        assert_eq!([lost(&on), lost(&off)], [0, 1]);
    }
    assert_eq!([run(&on, &[], "_pm_device_runs").0, run(&on, &[], "watchdog=true; _pm_device_runs").0], [1, 0]);
    let two = state(&[resource("fence-a", "Stopped", ""), started("fence-b", "a")]);
    assert_eq!(run(&two, &[], "_pm_device_runs"), (0, "fence-b on a".into()));
    assert_eq!(run(&two, &[], "fence_name=fence-a; _pm_device_runs"), (1, "fence-a runs nowhere".into()));
}

#[test]
fn quorum_names_and_the_option_of_an_old_crm_mon_are_the_clusters_own() {
    let healthy = state(&[web()]);
    assert_eq!(run(&healthy, &[], "option=--as-xml; who_holds"), (0, "a".into()));
    assert_eq!(run(&healthy, &[], "option=none; who_holds").0, 126);
    let (code, said) = run(&healthy, &[], "own=b; _pm_is_member");
    assert!(code == 1 && said.contains("calls this node b"), "{said}");
    let alone = healthy.replace(r#"with_quorum="true""#, r#"with_quorum="false""#);
    let ignoring = alone.replace(r#"policy="stop""#, r#"policy="ignore""#);
    assert_eq!([&healthy, &alone, &ignoring].map(|state| run(state, &[], "_pm_has_quorum").0), [0, 1, 0]);
}

#[test]
fn a_split_brain_is_not_ruled_out_without_the_view_of_each_node() {
    let said = |script: &str| run(&state(&[web()]), &[], script);
    let skipped = |node: &str| format!("not applicable: Pacemaker on {node} does not report web");
    assert_eq!(said("_pm_own_view"), (0, "runs:,".into()));
    assert_eq!(said("crm_mon() { return 1; }; _pm_own_view"), (0, format!("unknown\n{}", skipped("a"))));
    assert_eq!(said("_pm_has_no_split_brain 'a runs:,\nb :,'"), (0, String::new()));
    assert_eq!(said("_pm_has_no_split_brain 'a runs:,\nb unknown'"), (0, skipped("b")));
    assert_eq!(said("_pm_has_no_split_brain 'a runs:,b,\nb runs:,a,\nc unknown'").0, 1);
}
