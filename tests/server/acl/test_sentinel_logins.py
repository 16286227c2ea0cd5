#!/usr/bin/python3
"""test_sentinel_logins.py - no ACL of the operator stops the sentinels of a group or a cluster,
their logins admit nobody else, and the log shows each refusal."""
import concurrent.futures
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
COPIER = "masteruser copier", "masterauth two"
SHARED = "(sentinel)"
REFUSES = "refuses this sentinel"
OWN_SERVER = r".*own.*|.*server|[hd]->peer|change->probes\[0\]\.peer"  # in the sentinel's source
NOT_AS_SHARED = "AUTH", "SENTINEL", "CONFIG"  # only a separate sentinel sends CONFIG REWRITE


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
        assert denials(primary) == denials(other) == []
        only_the_own_sentinel_has_the_private_login(other, primary)


def denials(node):
    """The entries of ACL LOG, without refused logins."""
    entries = [dict(zip(e[::2], e[1::2])) for e in node.ask("ACL", "LOG", 100)]
    return [(e[b"username"], e[b"object"]) for e in entries if e[b"reason"] != b"auth"]


def slots_move(source, target, atomic, by_key):
    """Those of these two keys, while a client writes."""
    harness.wait_for("a write", lambda: source.ask("SET", by_key, "by key") == "OK")
    assert source.ask("SET", atomic, 0) == "OK"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        move = pool.submit(import_slots, target, slot_of(atomic), slot_of(atomic))
        confirmed = 0
        while not move.done():
            confirmed += isinstance(source.ask("INCR", atomic), int)
        move.result()
    harness.wait_for("the key", lambda: target.ask("GET", atomic) == b"%d" % confirmed)
    slot = "CLUSTER", "SETSLOT", slot_of(by_key)
    assert target.ask(*slot, "IMPORTING", source.id()) == "OK"
    assert source.ask(*slot, "MIGRATING", target.id()) == "OK"
    harness.wait_for("the order", lambda: target.ask(*slot, "NODE", target.id()) == "OK")
    harness.wait_for("the agent moves the key", lambda: target.ask("GET", by_key) == b"by key")


def a_message_arrives(publisher, node):
    with node.open_connection() as c:
        c.command("SUBSCRIBE", "news")
        assert publisher.ask("PUBLISH", "news", "x") == 0
        assert c.read() == [b"message", b"news", b"x"]


def queries_reach_both(first, second, *keys):
    """Each node has one of the keys' slots."""
    assert first.ask("FT.CREATE", "docs", "SCHEMA", "n", "NUMERIC") == "OK"
    for node, key in zip((first, second), keys):
        assert node.ask("HSET", "{%s}doc" % key, "n", 1) == 1
    for node in first, second:
        assert node.ask("FT.SEARCH", "docs", "*", "LIMIT", 0, 0) == [2]
    assert first.ask("FT.DROPINDEX", "docs", "DD") == "OK"
    assert second.ask("KEYS", "*doc") == []


def a_clients_migrate_gets_no_shared_login(source, target, key):
    assert source.ask("SET", key, "v") == "OK"
    slot = "CLUSTER", "SETSLOT", slot_of(key)
    assert target.ask(*slot, "IMPORTING", source.id()) == "OK"
    assert source.ask(*slot, "MIGRATING", target.id()) == "OK"
    words = "MIGRATE", "127.0.0.1", target.port, key, 0, 5000, "AUTH2", "copier", "two"
    assert "NOPERM" in source.ask(*words).text


def moves_messages_and_queries_need_only_the_rights_of_a_replica():
    library = "#!lua name=own\nredis.register_function('f', function() return 1 end)"
    with cluster_nodes.started(2, LockedNode) as (source, target):
        assert source.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383) == "OK"
        harness.wait_for("a library", lambda: source.ask("FUNCTION", "LOAD", library) == b"own")
        slots_move(source, target, "a", "b")
        assert target.ask("FCALL", "f", 0) == 1
        a_message_arrives(source, target)
        queries_reach_both(source, target, "c", "a")
        assert denials(source) == denials(target) == []
        assert REFUSES not in source.read_log() + target.read_log()
        a_clients_migrate_gets_no_shared_login(source, target, "c")


def a_node_without_the_shared_user_takes_masteruser():
    programs = iter((harness.KVSTASH, released.previous()))

    def node():
        made = LockedNode()
        write_users(made, "~* &* +@all")
        arguments, program = made.arguments, next(programs)
        made.arguments = lambda: [program, *arguments()[1:]]
        return made

    with cluster_nodes.started(2, node) as (new, old):
        assert new.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383) == "OK"
        slots_move(new, old, "a", "b")
        slots_move(old, new, "a", "b")
        slots_move(new, old, "a", "b")
        a_message_arrives(new, old)
        queries_reach_both(new, old, "c", "a")


def sent_to_other_servers(pattern):
    """The commands, with their subcommands, that these files of the sentinel send."""
    found = set()
    for file in pathlib.Path(__file__).resolve().parents[3].glob(pattern):
        for peer, rest in re.findall(r"peer_ask\(\s*([^,]+),([^;]+);", file.read_text()):
            words = re.findall(r'"([^"]*)"', rest)
            if not re.fullmatch(OWN_SERVER, peer) and words[0] not in NOT_AS_SHARED:
                has_subcommands = words[0] in ("KVSTASH", "CLIENT", "SCRIPT", "FUNCTION", "CLUSTER")
                found.add(tuple(words[:1 + has_subcommands]))
    return found


def may_run(server, words):
    """With any number of arguments."""
    return any(server.command("ACL", "DRYRUN", SHARED, *words, *["__sentinel__:hello"] * n) == "OK"
               for n in range(8))


def the_shared_user_may_run_what_sentinels_send():
    """Some of these go out only after rare failures."""
    in_groups = sent_to_other_servers("sentinel/groups/*.c")
    in_clusters = in_groups | sent_to_other_servers("sentinel/node/**/*.c")
    assert ("SCRIPT", "KILL") in in_groups and ("KVSTASH", "IMPORTED") in in_clusters
    in_clusters |= {("KVSTASH", "KEEP"), ("KVSTASH", "SPUBLISH"), ("ASKING",), ("DEL",)}
    for options, sent in (
        ((), in_groups),
        (("--cluster-enabled", "yes", "--cluster-agent", "no"), in_clusters),
    ):
        with harness.Kvstash(*options) as server:
            assert [words for words in sent if not may_run(server, words)] == []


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
                 ("PUBLISH", "news", "x"), ("KVSTASH", "TAKEOVER"), ("SHUTDOWN",),
                 ("FUNCTION", "LOAD", "x"), ("FUNCTION", "LIST"), ("DEL", "k"), ("PSYNC", "?", -1)]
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


def a_group_can_give_up_its_password():
    """Member by member, so the first one refuses the others' shared login for a while."""
    def complains(pod):
        with harness.Connection(pod.sentinel_port) as c:
            c.command("AUTH", PASSWORD)
            return "rejects" in str(c.command("SENTINEL", "CKQUORUM", NAME))

    with pods() as group:
        for pod in group:
            pod.start()
        wait_until_ready(*group)
        first = leader_of(group)
        others = [pod for pod in group if pod is not first]
        for pod in others:
            assert pod.command("CONFIG", "SET", "requirepass", "") == "OK"
            pod.password = ""
        harness.wait_for("the complaint", lambda: complains(first))
        assert first.command("CONFIG", "SET", "requirepass", "") == "OK"
        first.password = ""
        harness.wait_for("its end", lambda: not any(map(complains, group)))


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
        the_shared_user_may_run_what_sentinels_send,
        a_group_can_give_up_its_password,
        a_group_needs_only_the_rights_of_a_replica,
        a_cluster_needs_only_the_rights_of_a_replica,
        moves_messages_and_queries_need_only_the_rights_of_a_replica,
        a_node_without_the_shared_user_takes_masteruser,
        rights_can_go_after_a_rolling_upgrade,
    ):
        if not sys.argv[1:] or any(word in case.__name__ for word in sys.argv[1:]):
            harness.case(case)


harness.run(main)
