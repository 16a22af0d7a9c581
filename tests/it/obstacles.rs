//! What `setup` and a planned failover say about packages, firewalls and SELinux, and the condition of cron jobs.

use crate::platforms::run;
use testkit::TestCluster;

#[test]
fn missing_programs_are_named_with_the_packages_of_the_distribution() {
    for (family, programs, expected) in [
        ("dnf", "tar /usr/bin/pg_waldump ss ip", "On a: dnf install tar postgresql-contrib iproute"),
        (
            "dnf",
            "/usr/pgsql-17/bin/pg_rewind ssh arping",
            "On a: dnf install postgresql17-server openssh-clients iputils",
        ),
        ("apt", "/usr/lib/postgresql/15/bin/pg_waldump arping", "On a: apt install postgresql-15 iputils-arping"),
        ("apt", "zfs mariadb-binlog", "On a: apt install zfsutils-linux mariadb-client"),
        ("dnf", "zfs /opt/pg/bin/pg_ctl", "Install the package on a"),
        ("", "rsync", "Install the package on a"),
    ] {
        let script = format!("node=a; _node_family() {{ echo {family}; }}; _node_how_to_install {programs}");
        assert_eq!(run("playbooks/node/packages.sh", &script), (0, expected.into()));
    }
}

#[test]
fn setup_names_all_missing_programs() {
    let script = "node=a vip= guard=none; _node_needed_programs() { echo no-tar sh /no/pg_rewind no-tar; }
        _node_warn_of_missing_programs";
    let (_, said) = run("playbooks/node/packages.sh", script);
    assert!(said.ends_with("needs: no-tar pg_rewind. Install the package on a"), "{said}");
}

/// Runs the script on the node b, on which only these firewall commands work.
fn with_firewall(commands: &str, script: &str) -> (i32, String) {
    let script = format!(
        "mkdir bin; for name in firewall-cmd ufw nft iptables; do echo 'exit 1' >bin/$name; done; {commands}
        chmod +x bin/*; PATH=$PWD/bin:$PATH node=b node_address=127.0.0.1 from=a
        _node_ports() {{ echo 5432:replication 22:ssh; }}; {script}"
    );
    run("playbooks/node/firewall.sh", &script)
}

#[test]
fn the_command_is_that_of_the_firewall_that_runs() {
    let zones = "echo 'case $1 in --get-zone*) echo db ;; *) echo public ;; esac' >bin/firewall-cmd";
    let nft = |table: &str, chain: &str| {
        format!(
            "echo \"printf '%s\\\\\\\\n' 'table {table} {{' 'chain {chain} {{' 'type filter hook input; policy drop;'\" >bin/nft"
        )
    };
    let iptables = format!("{}; echo 'echo -P INPUT DROP' >bin/iptables", nft("ip filter", "INPUT"));
    for (commands, expected) in [
        (zones, "firewall-cmd --zone=db --add-port=80/tcp && firewall-cmd --permanent --zone=db --add-port=80/tcp"),
        ("echo 'echo Status: active' >bin/ufw", "on b: ufw allow 80/tcp"),
        (&nft("inet own", "in"), "until the next boot, on b: nft insert rule inet own in tcp dport 80 accept"),
        (&iptables, "until the next boot, on b: iptables -I INPUT -p tcp -m multiport --dports 80 -j ACCEPT"),
        ("echo 'echo Status: inactive' >bin/ufw", "and the firewalls of the other nodes and of the network"),
    ] {
        let (code, said) = with_firewall(commands, "_node_how_to_open 80");
        assert!(code == 0 && said.ends_with(expected), "{said}");
    }
}

#[test]
fn only_a_blocked_port_of_the_replication_refuses_setup() {
    for (answers, code, expected) in [
        ("a ,b:22,", 0, "warning: a cannot reach port 22 of b, where the nodes log in"),
        ("a ,b:5432,\nc ,a:22,b:5432,", 1, "warning: a and c cannot reach port 5432 of b. "),
        ("a ,c:5432,b:2222,", 0, ""),
    ] {
        let script = format!("own=$(_node_own_blocked_ports '{answers}'); _node_has_no_port_obstacle \"b $own\"");
        let (ended, said) = with_firewall(":", &script);
        assert!(ended == code && said.starts_with(expected) && said.is_empty() == expected.is_empty(), "{said}");
    }
}

#[test]
fn a_failover_is_refused_only_for_a_port_that_is_seen_open_on_the_source() {
    // The second number is the result of the probe of the source: 0 is blocked, and 126 unknown.
    for (of_target, of_source, code) in
        [(",80:blocked,", 1, 1), (",80:blocked,", 0, 0), (",80:blocked,", 126, 0), (",80:open,", 1, 0)]
    {
        let script = format!("_node_is_filtered() {{ return {of_source}; }}; _node_is_as_open_as_source {of_target}");
        assert_eq!(with_firewall(":", &script).0, code, "{of_target} {of_source}");
    }
}

#[test]
fn a_port_that_a_container_publishes_is_not_blocked() {
    for (program, expected) in [("docker-proxy", ","), ("nginx", ",5432:blocked,")] {
        let script = format!(
            "node=a to_address=b; _node_is_filtered() {{ :; }}; ss() {{ echo 'users:((\"{program}\",pid=1))'; }}
            _node_ports_of_target"
        );
        assert_eq!(with_firewall(":", &script), (0, expected.into()));
    }
}

#[test]
fn what_selinux_allows_only_on_the_source_is_named() {
    let source =
        "getenforce() { echo Enforcing; }; getsebool() { printf '%s\\n' 'web --> on' 'ftp --> off' 'db --> on'; }
        semanage() { printf '%s\\n' 'port -D' 'port -a -t http_port_t -r s0 -p tcp 8081'; }";
    for (own, expected) in [
        ("Enforcing,web,ftp,db,http_port_t/tcp/8081", ""),
        ("Enforcing,web,http_port_t/tcp/8081", "On b: setsebool -P db on"),
        ("Enforcing,web,db", "On b: semanage port -a -t http_port_t -p tcp 8081"),
        ("Permissive,web,db,http_port_t/tcp/8081", "SELinux is permissive on b, but enforcing on a"),
        ("Disabled", "SELinux is disabled on b, but enforcing on a"),
        ("Enforcing,unknown", "getsebool does not list them"),
    ] {
        let script = format!("node=b from=a; {source}; _node_warn_of_selinux \"$(_node_selinux_settings)\" {own}");
        let (code, said) = run("playbooks/node/selinux.sh", &script);
        assert!(code == 0 && said.contains(expected) && said.lines().count() == expected.len().min(1), "{said}");
    }
}

const JOB_FILES: &str = "playbooks/service/find_jobs.sh playbooks/service/job_conditions.sh";

#[test]
fn each_command_of_a_cron_job_gets_the_condition_once_and_loses_it_again() {
    for (file, before, after) in [
        (
            "cron.d/a",
            "A=1 2 3 4 5 6 7\n# 1 2 3 4 5 u c\n*/5 1\t* * 1-5  u\tc 50%",
            "A=1 2 3 4 5 6 7\n# 1 2 3 4 5 u c\n*/5 1\t* * 1-5  u\t? c 50%",
        ),
        ("cron.d/a", "@daily u c\n-~ 1 * * * u -n c", "@daily u ? c\n-~ 1 * * * u -n ? c"),
        ("spool/cron/u", "@reboot c d\n1 2 3 4 5 c \\& d", "@reboot ? c d\n1 2 3 4 5 ? c \\& d"),
        ("cron.daily/a", "#!/usr/bin/env bash\nc", "#!/usr/bin/env bash\n?\nc"),
        ("cron.daily/a", "#!/usr/bin/perl\nc;", "#!/bin/sh\n?\nexec ./cron.daily/.hawiz-a"),
    ] {
        let script = format!(
            "name=n file=./{file}; mkdir -p ${{file%/*}}; printf '%s\\n' '{before}' >$file; chmod 750 $file
            _sv_has_condition $file || _sv_add_condition $file; _sv_has_condition $file; cat $file; stat -c %a $file
            _sv_remove_condition $file; cat $file; ls -A ${{file%/*}} | wc -l"
        );
        let after = after.replace('?', "[ -e /run/hawiz-n.owner ] || exit 0; export HAWIZ_JOB=n;");
        assert_eq!(run(JOB_FILES, &script), (0, format!("{after}\n750\n{before}\n1")));
    }
}

#[test]
fn a_file_that_cron_leaves_out_is_no_job() {
    let jobs = "cron.daily/purge cron.daily/purge.disabled cron.d/a.b cron.d/a.rpmsave cron.daily/a.swp \
        cron.weekly/denied cron.monthly/allowed cron.monthly/other spool/first.last";
    for (unit, expected) in
        [("cron", "purge denied allowed other first.last"), ("crond", "purge purge.disabled a.b allowed first.last")]
    {
        let script = format!(
            "_sv_has_crond() {{ [ {unit} = crond ]; }}; mkdir cron.d cron.daily cron.weekly cron.monthly spool; touch {jobs}
            echo denied >cron.weekly/jobs.deny; echo allowed >cron.monthly/jobs.allow
            active_jobs=$(printf \"$PWD/%s\\n\" {jobs} gone); _sv_listed_cron_jobs | sed 's,.*/,,' | paste -s -d ' ' -"
        );
        assert_eq!(run(JOB_FILES, &script), (0, expected.into()), "{unit}");
    }
}

#[test]
fn a_password_of_redis_has_quotes_only_if_it_needs_them() {
    for (word, expected) in
        [("\"a-b$1\"", "a-b$1"), ("\"a b\"", "\"a b\""), ("\"a\\\\b\"", "\"a\\\\b\""), ("\"\"", "\"\"")]
    {
        let script = format!("_kv_real_file() {{ echo f; }}; kv_conf=f; : >f; _kv_append 'requirepass {word}'; cat f");
        assert_eq!(run("playbooks/valkey/config.sh", &script), (0, format!("requirepass {expected}")));
    }
}

#[test]
fn the_options_on_the_command_line_of_sshd_count_and_its_names_have_any_case() {
    for line in
        ["/usr/sbin/sshd -D -oCiphers=a,b ", "sshd: /usr/sbin/sshd -D -oCiphers=a,b [listener] 0 of 10-100 startups"]
    {
        let script = format!(
            "cat() {{ echo self; }}; tr() {{ echo '{line}'; }}; sshd() {{ echo \"Options $*\"; }}; _sshd_settings"
        );
        assert_eq!(run("crates/core/src/catalog/library/host.sh", &script), (0, "options -T -D -oCiphers=a,b".into()));
    }
}

#[test]
fn only_a_login_that_postgresql_has_refused_is_a_matter_of_setup() {
    for (error, is_of_setup) in [
        ("FATAL:  no pg_hba.conf entry", true),
        ("fe_sendauth: no password supplied", true),
        ("No route to host. Is the server running on that host", false),
        ("timeout expired", false),
    ] {
        let (_, said) = run("playbooks/postgres/connection.sh", &format!("_pg_connection_remedy '{error}'"));
        assert_eq!((said.contains("hawiz setup"), said.contains("firewall")), (is_of_setup, !is_of_setup), "{said}");
    }
}

#[test]
fn a_port_beyond_65535_is_refused() {
    let cluster = TestCluster::new("");
    let site = "playbook = \"mysql\"\n[inputs]\nvip = \"192.0.2.7\"\nport = 70000\n\
        [nodes.a]\naddress = \"192.0.2.1\"\n[nodes.b]\naddress = \"192.0.2.2\"\n";
    std::fs::write(cluster.dir.join("hawiz.toml"), site).expect("the folder is writable");
    let ended = cluster.hawiz(&["validate"]).exits_with(2);
    assert!(ended.err.contains("`70000` is not a port"), "{}", ended.err);
}
