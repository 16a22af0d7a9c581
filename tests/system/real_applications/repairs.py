"""A standby gets the files of the active node, and leaves the periodic jobs to it. As root."""

import json
import time
from collections.abc import Iterator
from contextlib import contextmanager

from tests.support.story import Story, until
from tests.system.application_with_database.stack import converse
from tests.system.real_applications.installation import protect
from tests.system.real_applications.site import A, B, Site, site

CRONTAB = "/var/spool/cron/crontabs/notes"
HOOK_CONDITION = "[ -e /run/hawiz-notes.owner ] || [ ! -e /etc/hawiz/guard/notes ] || exit 0"
JOBS = """pwconv
echo '* * * * * notes touch /tmp/ran-cron' >/etc/cron.d/notes; echo '* * * * * touch /tmp/ran-user' | crontab -u notes -
printf '[Service]\\nType=oneshot\\nUser=notes\\nExecStart=touch /tmp/ran-timer\\n' >/etc/systemd/system/poll.service
printf '[Timer]\\nOnCalendar=*:*:0/5\\nAccuracySec=1\\nPersistent=true\\n[Install]\\nWantedBy=timers.target\\n' >/etc/systemd/system/poll.timer
systemctl -q enable --now poll.timer cron"""


@contextmanager
def pair() -> Iterator[Site]:
    with site("cron nginx-light") as hosts:
        protect(hosts, "/srv/data/notes")
        hosts.set_input("copy_every", "60")
        hosts.hawiz("setup", "all", "--yes")
        yield hosts


def a_list_of_compute_nodes_is_no_identity(hosts: Site) -> None:
    hosts.both("echo 'NodeName=cn[01-16] CPUs=64' >/etc/notes/slurm.conf")
    hosts.on(A, "echo 'NodeName=gpu1 CPUs=8' >>/etc/notes/slurm.conf")
    hosts.hawiz("run", "sync-files", "--on", B, "--set", f"sync_from={A}", "--set", "sync_files=/etc/notes/slurm.conf", "--yes")
    assert "gpu1" in hosts.on(B, "cat /etc/notes/slurm.conf")
    hosts.both("rm /etc/notes/slurm.conf")


def a_password_is_copied_unseen_and_an_identity_never(hosts: Site) -> None:
    hosts.both("""cd /etc/notes; echo "password = sesame-$(uname -n)-x" >login; chown root:notes login; chmod 640 login
        echo "server_id = $(uname -n | tr -dc 0-9)" >id""")
    hosts.hawiz("check", "failover", code=4, says="`file /etc/notes/login: secrets` differs")
    code, _, said = converse(hosts, "setup", "all")
    assert code == 0 and "+ password ***" in said and "has server_id" in " ".join(said.split()), said
    records = b"".join(file.read_bytes() for file in (hosts.station / "state").rglob("*") if file.is_file())
    assert "sesame-web" not in said and b"sesame-web" not in records
    state = "cd /etc/notes; stat -c '%G %a' login; cut -d = -f 2 login id"
    assert hosts.on(B, state).split() == ["notes", "640", "sesame-web1-x", "2"]
    hosts.hawiz("check", "failover", "--strict")
    hosts.hawiz("rollback", "--yes", code=9)
    assert "sesame-web2-x" in hosts.on(B, state)
    hosts.both("rm /etc/notes/login /etc/notes/id")


def a_listed_file_follows_unless_it_was_changed_there(hosts: Site) -> None:
    hosts.both("echo password = one >/etc/notes/listed")
    hosts.set_input("sync_files", '["/etc/notes/listed"]')
    hosts.hawiz("setup", "all", "--yes")
    hosts.on(A, "echo password = two >/etc/notes/listed")
    hosts.hawiz("status", says="file /etc/notes/listed")
    hosts.hawiz("failover", "--yes")
    assert hosts.on(B, "cat /etc/notes/listed") == "password = two"
    hosts.on(A, "echo own >>/etc/notes/listed")
    hosts.hawiz("setup", "all", "--finish", "--yes", code=4)
    hosts.hawiz("failover", "--yes", code=4, says=f"would overwrite a change on {A}")
    hosts.on(A, "grep -q own /etc/notes/listed; sed -i /own/d /etc/notes/listed")
    hosts.hawiz("failover", "--yes")


def a_closed_database_and_a_self_signed_certificate_are_named(hosts: Site) -> None:
    hosts.on(A, "mkdir /var/lib/shop; cd /var/lib/shop; echo SQLite format 3 >db.sqlite3; chown -R notes .")
    hosts.both("""cd /etc/ssl; printf 'cert %s\\n' /etc/ssl/shop.crt /etc/ssl/shop.key >/etc/notes/tls
        openssl req -x509 -newkey ed25519 -days 999 -nodes -subj /CN=shop.example.test -out shop.crt -keyout shop.key""")
    said = " ".join(hosts.hawiz("check", "failover", "--strict", code=4).split())
    names = ["data in /var/lib/shop/db.sqlite3", "file /etc/ssl/shop.crt", "file /etc/ssl/shop.key"]
    assert all(name in said for name in names), said
    hosts.both("rm -rf /var/lib/shop /etc/notes/tls")


def a_missing_folder_is_created_and_a_newer_file_is_named(hosts: Site) -> None:
    hosts.on(A, "cd /etc/notes; install -d -m 750 -g notes more more/parts; echo a >more/parts/one; echo a >two; touch -d 2020-01-01 two")
    hosts.on(B, "echo b >/etc/notes/two")
    code, _, said = converse(hosts, "setup", "all")
    assert code == 0 and said.count(f"standby {B} is the newer one") == 1, said
    assert hosts.on(B, "cd /etc/notes; stat -c '%G %a' more more/parts; cat more/parts/one").split() == ["notes", "750"] * 2 + ["a"]
    hosts.both("rm -r /etc/notes/more /etc/notes/two")


def only_the_link_to_an_equal_file_differs_and_is_repaired(hosts: Site) -> None:
    hosts.both("mkdir /etc/notes/mods-available /etc/shop; echo root /usr/share/shop >/etc/notes/mods-available/shop; echo a >/etc/shop/a")
    for node, repaired in ((B, ""), (A, "mods-available/shop")):
        hosts.on(node, "ln -s mods-available/shop /etc/notes/enabled")
        said = hosts.hawiz("check", "failover", "--strict", code=4)
        assert "/etc/notes/enabled" in said and "mods-available" not in said and "/etc/shop" not in said, said
        code, _, said = converse(hosts, "setup", "all")
        assert code == 0 and hosts.inside(B, "readlink /etc/notes/enabled")[1] == repaired, said
    hosts.hawiz("rollback", "--yes", code=9)
    hosts.on(B, "[ ! -L /etc/notes/enabled ]")
    hosts.both("rm -rf /etc/notes/enabled /etc/notes/mods-available /etc/shop")


def a_link_of_one_node_or_below_that_of_a_user_stays(hosts: Site) -> None:
    hosts.both("cd /opt; ln -s $(uname -n).pem own; ln -s /etc way; chown -h notes way")
    for link, cause in ((f"/opt/own {A}.pem", "alone, so hawiz"), ("/opt/way/new x", "that root does not own")):
        hosts.hawiz("run", "sync-files", "--on", B, "--set", f"sync_from={A}", "--set", f"sync_links={link}", "--yes", code=4, says=cause)
    hosts.both('[ "$(readlink /opt/own)" = "$(uname -n).pem" ] && [ ! -L /etc/new ] && rm /opt/own /opt/way')


def a_configuration_that_nginx_refuses_stops_a_failover_before_the_outage(hosts: Site) -> None:
    plain = hosts.site.read_text()
    hosts.on(A, "systemctl start nginx")
    hosts.on(B, "systemctl stop nginx")
    hosts.set_input("units", '["notes", "nginx"]')
    hosts.hawiz("setup", "all", "--yes")
    hosts.on(B, "echo 'include /etc/nginx/absent;' >/etc/nginx/conf.d/shop.conf")
    for command in (["status"], ["failover", "--yes"], ["check", "failover"]):
        hosts.hawiz(*command, code=4, says="nginx would not start")
    hosts.on(A, "systemctl is-active nginx")
    hosts.both("ln -s /lib/systemd/system/nginx.service /etc/systemd/system/front.service; systemctl daemon-reload")
    hosts.hawiz("status", "--set", "units=notes,front", code=4, says="front would not start")
    hosts.both("rm /etc/systemd/system/front.service; systemctl daemon-reload")
    hosts.on(B, "echo 'include /srv/data/notes/later;' >/etc/nginx/conf.d/shop.conf")
    hosts.hawiz("check", "failover")
    hosts.on(A, "echo 'server { listen 8443; }' >/etc/nginx/conf.d/shop.conf; systemctl restart nginx")
    hosts.on(B, "rm /etc/nginx/conf.d/shop.conf")
    hosts.hawiz("check", "failover", "--set", "port=8443", code=4, says="would not listen at port 8443")
    hosts.on(A, "echo 'client_max_body_size 20M' >/etc/nginx/conf.d/shop.conf")
    converse(hosts, "setup", "all")
    hosts.on(B, "[ ! -e /etc/nginx/conf.d/shop.conf ]")
    hosts.hawiz("status", code=4, says="nginx would not start")
    hosts.site.write_text(plain)
    hosts.both("rm -f /etc/nginx/conf.d/shop.conf; systemctl stop nginx")
    hosts.hawiz("setup", "all", "--yes")


def a_program_that_its_user_cannot_read_stops_a_failover_before_the_outage(hosts: Site) -> None:
    program = "/usr/local/bin/notes.py"
    hosts.on(B, f"cp -p {program} /root/saved; chmod 600 {program}")
    for command in (["check", "failover"], ["failover", "--yes"], ["status"]):
        hosts.hawiz(*command, code=4, says=f"does not let notes read {program}")
    hosts.on(B, f"cp -p /root/saved {program}")
    hosts.hawiz("check", "failover")


def passes_the_condition(hosts: Site) -> list[str]:
    return [node for node in (A, B) if hosts.on(node, f"{HOOK_CONDITION}; echo runs")]


def a_further_group_and_a_hook_of_logrotate_are_named(hosts: Site) -> None:
    hook = "/etc/logrotate.d/hooks/notes"
    hosts.on(A, f"gpasswd -a notes adm; echo touch /srv/data/notes/x | install -D /dev/stdin {hook}")
    said = " ".join(hosts.hawiz("check", "failover", "--strict", code=4).split())
    assert "`groups of notes` differs" in said and f"job {hook}" in said, said
    assert HOOK_CONDITION in said and passes_the_condition(hosts) == [A], said
    hosts.on(A, f"gpasswd -d notes adm; sed -i '1i {HOOK_CONDITION}' {hook}")
    said = hosts.hawiz("check", "failover")
    assert "groups of" not in said and hook not in said, said
    hosts.on(A, f"rm {hook}")


def the_configuration_of_a_cgi_program_is_compared(hosts: Site) -> None:
    hosts.both("echo 'fastcgi_param SCRIPT_FILENAME /usr/bin/rsync;' >/etc/notes/cgi")
    hosts.on(A, "echo limit 1 >/etc/rsyncrc")
    hosts.hawiz("check", "failover", "--strict", code=4, says="`file /etc/rsyncrc` differs")
    hosts.both("rm -f /etc/notes/cgi /etc/rsyncrc")


def run_only_on(hosts: Site, *nodes: str) -> None:
    hosts.both("rm -f /tmp/ran-*")
    count = "find /tmp -maxdepth 1 -name 'ran-*' -user notes | wc -l"
    until(lambda: all(hosts.on(node, count) == "3" for node in nodes), "each job has run")
    time.sleep(3)
    assert all(hosts.on(node, count) == "0" for node in {A, B} - set(nodes))


def jobs_run_on_the_active_node_until_uninstall(hosts: Site) -> None:
    hosts.both(JOBS)
    jobs = ["poll.timer", "/etc/cron.d/notes", CRONTAB]
    said = " ".join(hosts.hawiz("check", "failover").split())
    assert all(f"job {job}: it runs whichever node is active" in said for job in jobs), said
    hosts.set_input("active_jobs", json.dumps(jobs))
    hosts.hawiz("setup", "all", "--yes")
    hosts.hawiz("check", "failover", "--strict")
    hosts.on(A, """echo Nice=5 >>/etc/systemd/system/poll.service; printf '#!/bin/sh\\n. /etc/tidy.env\\n' >/usr/local/bin/tidy
        echo DAYS=1 >/etc/tidy.env
        echo '@yearly notes /usr/local/bin/tidy' >>/etc/cron.d/notes""")
    said = " ".join(hosts.hawiz("check", "failover", "--strict", code=4).split())
    assert all(f"file {path}" in said for path in ("/etc/systemd/system/poll.service", "/usr/local/bin/tidy", "/etc/tidy.env")), said
    hosts.hawiz("status", code=4, says="a job in /etc/cron.d/notes lacks its condition")
    hosts.hawiz("setup", "all", "--yes")
    run_only_on(hosts, A)
    hosts.hawiz("failover", "--yes")
    hosts.flush()
    for how in ("off", "on"):
        hosts.power(A, how)
    run_only_on(hosts, B)
    hosts.hawiz("uninstall", "--yes")
    hosts.both(f"! grep HAWIZ_JOB /etc/cron.d/notes {CRONTAB}")
    hosts.both("! find /etc -name '*hawiz*' ! -name .hawiz-old | grep .")
    run_only_on(hosts, A, B)
    assert passes_the_condition(hosts) == [A, B]


STORY = Story(
    pair(),
    [
        a_password_is_copied_unseen_and_an_identity_never,
        a_list_of_compute_nodes_is_no_identity,
        a_listed_file_follows_unless_it_was_changed_there,
        a_closed_database_and_a_self_signed_certificate_are_named,
        a_missing_folder_is_created_and_a_newer_file_is_named,
        only_the_link_to_an_equal_file_differs_and_is_repaired,
        a_link_of_one_node_or_below_that_of_a_user_stays,
        a_configuration_that_nginx_refuses_stops_a_failover_before_the_outage,
        a_program_that_its_user_cannot_read_stops_a_failover_before_the_outage,
        a_further_group_and_a_hook_of_logrotate_are_named,
        the_configuration_of_a_cgi_program_is_compared,
        jobs_run_on_the_active_node_until_uninstall,
    ],
)
