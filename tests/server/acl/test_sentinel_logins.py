#!/usr/bin/python3
"""test_sentinel_logins.py - no ACL of the operator stops the sentinels of a group or a cluster,
their logins admit nobody else, and the log shows each refusal."""
import contextlib
import hashlib
import os
import pathlib
import re
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster_nodes  # noqa: E402
import harness  # noqa: E402
import released  # noqa: E402
import sentinels  # noqa: E402
import successor  # noqa: E402
from cluster import Node, import_slots, slot_of  # noqa: E402
from own_sentinels import NAME, PASSWORD, leader_of, pods, single  # noqa: E402
from own_sentinels import wait_until_ready, write  # noqa: E402
from replica_group import Member, facts_of  # noqa: E402

REPLICATES = "+psync +replconf +ping"  # all that Redis's manual gives a replica
ATOMIC_MOVES = "+@all ~*"
MOVES_BY_KEY = REPLICATES + " +kvstash +restore-asking +select ~*"
COPIER = "masteruser copier", "masterauth two"
SHARED = "(sentinel)"
REFUSES = "refuses this sentinel"


def shared_password(password):
    return hashlib.sha256((SHARED + password).encode()).hexdigest()


def replies(port, *commands):
    with harness.Connection(port) as c:
        return [getattr(r := c.command(*words), "text", r) for words in commands]


def is_refused(port, *login):
    return replies(port, ("AUTH", *login))[0].startswith("WRONGPASS")


def fail_over(group):
    primary = leader_of(group)
    harness.wait_for("a failover", lambda: leader_of(group) is not primary
                     or primary.sentinel("FAILOVER", NAME) == "OK")
    harness.wait_for("its end", lambda: leader_of(group) is not primary)
    for pod in group:
        write(pod, "k", pod.port)


def write_users(server, rights=REPLICATES):
    pathlib.Path(server.dir, "users.acl").write_text(
        f"user default off\nuser admin on >one ~* &* +@all\nuser copier on >two {rights}\n")


class LockedNode(Node):
    """Its default user is off."""

    def __init__(self):
        super().__init__("--aclfile", "users.acl", "--masteruser", "copier", "--masterauth", "two")
        write_users(self)

    def open_connection(self, **more):
        c = harness.Connection(self.port, **more)
        assert c.command("AUTH", "admin", "one") == "OK"
        return c


def a_cluster_needs_only_the_rights_of_a_replica():
    with cluster_nodes.started(3, LockedNode) as (primary, replica, other):
        assert primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383) == "OK"
        for node in replica, other:
            cluster_nodes.follow(node, primary)
        harness.wait_for("a write", lambda: primary.ask("SET", "k", "v") == "OK")
        for node in primary, replica, other:
            assert node.ask("ACL", "LOAD") == "OK"
            assert node.ask("ACL", "USERS") == [b"admin", b"copier", b"default"]
        cluster_nodes.wait_for_heirs(replica, other)
        assert replica.ask("CLUSTER", "FAILOVER") == "OK"
        harness.wait_for("the handover", lambda: replica.ask("GET", "k") == b"v")
        harness.wait_for("copies", lambda: cluster_nodes.has_copy(primary, replica))
        cluster_nodes.three_vote((primary, replica, other))
        cluster_nodes.wait_for_heirs(primary, other)
        replica.kill_everything()
        harness.wait_for("a failover", lambda: b"v" in (primary.ask("GET", "k"),
                                                        other.ask("GET", "k")))
        for node in primary, replica, other:
            assert REFUSES not in node.read_log()
        only_the_own_sentinel_has_the_private_login(other, primary)


def slots_move_with_the_rights_of_the_manual():
    library = "#!lua name=own\nredis.register_function('f', function() return 1 end)"
    with cluster_nodes.started(2, LockedNode) as (source, target):
        assert source.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383) == "OK"
        harness.wait_for("a write", lambda: source.ask("SET", "a", "atomic") == "OK")
        assert source.ask("SET", "b", "by key") == "OK"
        assert source.ask("FUNCTION", "LOAD", library) == b"own"
        for node in source, target:
            assert node.ask("ACL", "SETUSER", "copier", *ATOMIC_MOVES.split()) == "OK"
        import_slots(target, slot_of("a"), slot_of("a"))
        harness.wait_for("the key", lambda: target.ask("GET", "a") == b"atomic")
        assert target.ask("FCALL", "f", 0) == 1
        for node in source, target:
            assert node.ask("ACL", "SETUSER", "copier", "-@all", *MOVES_BY_KEY.split()) == "OK"
        slot = "CLUSTER", "SETSLOT", slot_of("b")
        assert target.ask(*slot, "IMPORTING", source.id()) == "OK"
        assert source.ask(*slot, "MIGRATING", target.id()) == "OK"
        harness.wait_for("the order", lambda: target.ask(*slot, "NODE", target.id()) == "OK")
        harness.wait_for("the agent moves the key", lambda: target.ask("GET", "b") == b"by key")
        assert REFUSES not in source.read_log() + target.read_log()


def only_the_own_sentinel_has_the_private_login(node, other):
    clients = node.ask("CLIENT", "LIST").decode()
    name = re.search(r"name=cluster-agent .* user=(\S+)", clients)[1]
    agent = cluster_nodes.process_of(node, "kvstash-sentinel")
    for password in "", "one", "two", shared_password("two"):
        assert is_refused(node.port, name, password)
    assert other.ask("ACL", "GETUSER", name) is None, "each server draws its own"
    assert node.ask("ACL", "DELUSER", name, SHARED) == 0
    for path in pathlib.Path(node.dir).glob("kvstash-node*"):
        assert name not in path.read_text()
    for etcd in harness.children_of(agent):
        assert name.encode() not in pathlib.Path(f"/proc/{etcd}/environ").read_bytes()


def nobody_else_gets_in(pod):
    right = shared_password(PASSWORD)
    stored = hashlib.sha256(PASSWORD.encode()).hexdigest()
    for password in "", "two", PASSWORD, stored, shared_password("two"), shared_password(""):
        assert is_refused(pod.port, SHARED, password)
    assert is_refused(pod.port, "default", right) and is_refused(pod.port, "copier", right)
    assert replies(pod.port, ("AUTH", "copier", "two"), ("INFO",))[1].startswith("NOPERM")
    forbidden = [("GET", "k"), ("FLUSHALL",), ("CONFIG", "GET", "*"), ("ACL", "LIST"),
                 ("PUBLISH", "news", "x"), ("KVSTASH", "TAKEOVER"), ("SHUTDOWN",)]
    admitted, *others = replies(pod.port, ("AUTH", SHARED, right), *forbidden)
    assert admitted == "OK" and all(r.startswith("NOPERM") for r in others), others


def a_replica_that_is_no_member_never_sees_the_shared_password(group):
    outside = Member("kvstash", *COPIER, f"user copier on >two {REPLICATES}", "acl-audit yes")
    with contextlib.ExitStack() as stack:
        stack.callback(outside.end)
        outside.start(leader_of(group))
        refusal = f"127.0.0.1:{outside.port} {REFUSES}: NOPERM.*'info'"
        for pod in group:
            harness.wait_for("the refusal", lambda p=pod: re.search(refusal, p.log()))
        assert SHARED not in outside.log()
        assert all(len(re.findall(refusal, pod.log())) == 1 for pod in group), "it is logged once"


def the_passwords_change(group):
    for words in (("ACL", "SETUSER", "default", ">new"), ("ACL", "SETUSER", "copier", ">three"),
                  ("CONFIG", "SET", "masterauth", "three"),
                  ("CONFIG", "SET", "requirepass", "new")):
        for pod in group:
            assert pod.command(*words) == "OK"
    for pod in group:
        pod.password = "new"
        assert pod.command("CONFIG", "REWRITE") == "OK"
        assert is_refused(pod.port, SHARED, shared_password(PASSWORD))
        harness.wait_for("its sentinel", lambda p=pod: not is_refused(p.sentinel_port, "new"))
    group[0].stop()
    group[0].start()
    wait_until_ready(*group)
    fail_over(group)


def a_group_needs_only_the_rights_of_a_replica():
    with pods(*COPIER, f"user copier on >two {REPLICATES}") as group:
        for pod in group:
            pod.start()
        wait_until_ready(*group)
        fail_over(group)
        for pod in group:
            pod.upgrade()
            wait_until_ready(pod)
        fail_over(group)
        assert not any(REFUSES in pod.log() for pod in group)
        nobody_else_gets_in(group[0])
        a_replica_that_is_no_member_never_sees_the_shared_password(group)
        the_passwords_change(group)


def rights_can_go_after_a_rolling_upgrade():
    with pods(*COPIER, "user copier on >two ~* &* +@all") as group:
        for pod in group:
            pod.program = successor.install(pod.dir, released.previous())
            pod.start()
        wait_until_ready(*group)
        for pod in group:
            successor.install(pod.dir, harness.KVSTASH)
            pod.upgrade()
            wait_until_ready(*group)
            if pod is group[0]:
                fail_over(group)
        assert not any(REFUSES in pod.log() for pod in group)
        for pod in group:
            assert pod.command("ACL", "SETUSER", "copier", "-@all", *REPLICATES.split()) == "OK"
        for pod in group:
            harness.wait_for("no sentinel is masteruser", lambda p=pod: not re.search(
                rb"name=sentinel-\w+-cmd .* user=copier", p.ask(p.port, "CLIENT", "LIST") or b""))
        fail_over(group)


def a_server_without_a_sentinel_or_password_has_no_shared_login():
    with harness.Kvstash("--masterauth", "two", "--rename-command", "info", "") as server:
        assert is_refused(server.port, SHARED, shared_password("two"))
    with single('requirepass ""') as pod:
        pod.password = ""
        pod.start()
        for password in "", "\0" * 64, shared_password(""):
            assert is_refused(pod.port, SHARED, password)


def a_separate_sentinel_reports_a_missing_right():
    server = Member("kvstash", "user watcher on >three &* +@all -info")
    with contextlib.ExitStack() as stack:
        stack.callback(server.end)
        server.start()
        login = [f"sentinel auth-user {sentinels.NAME} watcher",
                 f"sentinel auth-pass {sentinels.NAME} three"]
        sentinel = sentinels.Sentinel(server, own=True, more=login)
        stack.callback(sentinel.end)
        harness.wait_for("the log", lambda: REFUSES + ": NOPERM" in sentinel.server.read_log())
        harness.wait_for("CKQUORUM", lambda: "'info'" in str(
            sentinel.command("SENTINEL", "CKQUORUM", sentinels.NAME)))
        assert facts_of(server)["role"] == "master"


def main():
    for case in (
        a_server_without_a_sentinel_or_password_has_no_shared_login,
        a_separate_sentinel_reports_a_missing_right,
        a_group_needs_only_the_rights_of_a_replica,
        a_cluster_needs_only_the_rights_of_a_replica,
        slots_move_with_the_rights_of_the_manual,
        rights_can_go_after_a_rolling_upgrade,
    ):
        if not sys.argv[1:] or any(word in case.__name__ for word in sys.argv[1:]):
            harness.case(case)


harness.run(main)
