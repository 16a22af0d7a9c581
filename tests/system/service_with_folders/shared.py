"""shared: what the playbook `service` promises about shared storage. As root."""

from tests.support.story import Hosts, Story
from tests.system.service_with_folders.pair import FOLDER, NODES, Client, Pair, pair

A, B = NODES
MOUNT = "/srv/data"


def begin_with_one_mount(hosts: Pair) -> Client:
    """From now on only the active node has the storage mounted."""
    client = hosts.begin_on(A)
    hosts.on(B, f"! mountpoint -q {MOUNT} || umount {MOUNT}")
    hosts.set_input("mount", f'"{MOUNT}"')
    return client


def only_a_link_that_leaves_the_storage_refuses_the_failover(hosts: Pair) -> None:
    client = hosts.begin_on(A)
    hosts.on(A, f"touch /srv/outside {MOUNT}/beside; cd {FOLDER}; ln -s /srv/outside .; ln -sf ../beside .")
    hosts.hawiz("failover", "--yes", code=4, says="link to /srv/outside")
    hosts.on(A, f"rm {FOLDER}/outside")
    for source in NODES:
        hosts.hawiz("failover", "--from", source, "--yes", says="done and verified")
    assert not client.missing()


def an_unplanned_failover_names_such_a_link(hosts: Pair) -> None:
    hosts.begin_on(A)
    hosts.on(A, f"ln -s /srv/only/here {FOLDER}/link")
    said = hosts.attempt("failover", "--from", A, "--unplanned", "--dryrun")[1]
    assert "links lead to /srv/only/here" in said, said
    hosts.on(A, f"rm {FOLDER}/link")


def links_count_on_storage_that_one_node_mounts_too(hosts: Pair) -> None:
    begin_with_one_mount(hosts)
    only_a_link_that_leaves_the_storage_refuses_the_failover(hosts)


def other_storage_is_refused_before_the_stop(hosts: Pair) -> None:
    begin_with_one_mount(hosts)
    hosts.on(B, "mkdir /srv/disks/two; sed -i s/one/two/ /etc/fstab")
    hosts.hawiz("failover", "--yes", code=4, says=f"storage for {MOUNT}")
    hosts.on(B, "sed -i s/two/one/ /etc/fstab")


def a_source_without_its_mount_gets_no_mark(hosts: Pair) -> None:
    begin_with_one_mount(hosts)
    hosts.on(A, f"systemctl stop notes; umount {MOUNT}")
    hosts.hawiz("failover", "--from", A, "--yes", says="done and verified")
    assert not hosts.on(A, f"ls -A {MOUNT}")
    hosts.hawiz("failover", "--yes", says="done and verified")


def a_boot_mounts_the_storage_only_on_the_active_node(hosts: Pair) -> None:
    """systemd takes the unit's WorkingDirectory for a reason to mount it."""
    client = begin_with_one_mount(hosts)
    hosts.hawiz("setup", "all", "--yes")
    for node, how in ((B, "off"), (B, "on"), (A, "off"), (A, "on")):
        Hosts.power(hosts, node, how)
    assert not client.missing()
    hosts.on(B, f"! mountpoint -q {MOUNT}")


def the_service_does_not_start_on_a_clone_with_the_same_name(hosts: Pair) -> None:
    client = begin_with_one_mount(hosts)
    digest = "cat /srv/clone/notes/notes.db* | cksum"
    before = hosts.on(B, f"cp -a /srv/disks/one /srv/clone; mount --bind /srv/clone /srv/disks/one; {digest}")
    hosts.hawiz("failover", "--yes", "--rollback-after", "60s", code=9, says="lacks the mark")
    assert not client.missing()
    hosts.power(A, "off")
    hosts.hawiz("failover", "--from", A, "--unplanned", "--yes", *hosts.fence_answer(A), code=6, says="lacks the mark")
    assert hosts.on(B, digest) == before
    hosts.on(B, f"umount {MOUNT} /srv/disks/one; mount {MOUNT}")
    hosts.hawiz("resume", "--yes")
    assert not client.missing()


CASES = [
    only_a_link_that_leaves_the_storage_refuses_the_failover,
    an_unplanned_failover_names_such_a_link,
    links_count_on_storage_that_one_node_mounts_too,
    other_storage_is_refused_before_the_stop,
    a_source_without_its_mount_gets_no_mark,
    a_boot_mounts_the_storage_only_on_the_active_node,
    the_service_does_not_start_on_a_clone_with_the_same_name,
]

STORY = Story(pair("shared"), CASES)
