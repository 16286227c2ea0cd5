#!/usr/bin/python3
"""test_sentinel_logins.py - groups and clusters work with the rights that the manual names, the
built-in logins give nobody more than the operator did, and the log shows each refusal."""
import concurrent.futures
import contextlib
import hashlib
import os
import pathlib
import re
import signal
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster_nodes  # noqa: E402
import harness  # noqa: E402
import released  # noqa: E402
import sentinels  # noqa: E402
import successor  # noqa: E402
from cluster import Node, import_slots, slot_of  # noqa: E402
from own_sentinels import NAME, PASSWORD, primary_of, pods, single  # noqa: E402
from own_sentinels import wait_until_ready, write  # noqa: E402
from replica_group import Member, facts_of  # noqa: E402

REPLICATES = "+psync +replconf +ping"  # all that Redis's manual gives a replica
FAILS_OVER = REPLICATES + " +kvstash"  # these two are in docs/users.md
MOVES = FAILS_OVER + " +info +function +select +restore-asking +asking +del ~*"
WATCHING = {"ping", "info", "subscribe", "client|setname", "kvstash|state",
            "client|setinfo", "client|capa", "client|no-touch",  # they come with SETNAME
            "auth", "hello", "quit", "reset"}  # nobody needs a right for the last four
ROLES = {"kvstash|" + word for word in ("role", "lease", "engine", "group", "in-sync")}
PAUSES = {"client|pause", "client|unpause"}
STEERING = ROLES | PAUSES | {"publish", "multi", "exec", "slaveof", "script|kill", "client|kill"}
NODE = "--cluster-enabled", "yes", "--cluster-agent", "no"
COPIER = "masteruser copier", "masterauth two"
SHARED = "(sentinel)"
REFUSES = "refuses this sentinel"
NOT_AS_SHARED = "AUTH", "SENTINEL", "CONFIG"  # only a separate sentinel sends CONFIG REWRITE


def shared_password(password):
    return hashlib.sha256((SHARED + password).encode()).hexdigest()


def replies(port, *commands):
    with harness.Connection(port) as c:
        return [getattr(r := c.command(*words), "text", r) for words in commands]


def is_refused(port, *login):
    return replies(port, ("AUTH", *login))[0].startswith("WRONGPASS")


def fail_over(group):
    primary = primary_of(group)
    harness.wait_for("a failover", lambda: primary_of(group) is not primary
                     or primary.sentinel("FAILOVER", NAME) == "OK")
    harness.wait_for("its end", lambda: primary_of(group) is not primary)
    for pod in group:
        write(pod, "k", pod.port)


def write_users(server, rights=REPLICATES):
    pathlib.Path(server.dir, "users.acl").write_text(
        f"user default off\nuser admin on >one ~* &* +@all\nuser copier on >two {rights}\n")


class LockedNode(Node):
    """Its default user is off."""

    def __init__(self, rights=REPLICATES):
        super().__init__("--aclfile", "users.acl", "--masteruser", "copier", "--masterauth", "two")
        write_users(self, rights)

    def open_connection(self, **more):
        c = harness.Connection(self.port, **more)
        assert c.command("AUTH", "admin", "one") == "OK"
        return c


def a_clusters_replicas_need_only_the_rights_of_a_replica():
    with cluster_nodes.started(2, LockedNode) as (primary, replica):
        assert primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383) == "OK"
        cluster_nodes.follow(replica, primary)
        harness.wait_for("a write", lambda: primary.ask("SET", "k", "v") == "OK")
        harness.wait_for("the copy", lambda: replica.ask("DBSIZE") == 1)
        harness.wait_for("the refusal", lambda: REFUSES + ": NOPERM" in replica.read_log())
        leases_ms = []

        def renewals():
            assert primary.ask("SET", "k", "w") == "OK"
            state = primary.ask("KVSTASH", "STATE")
            leases_ms.append(int(re.search(rb"\nlease_ms:(\d+)", state)[1]))
            return sum(after > before for before, after in zip(leases_ms, leases_ms[1:]))

        harness.wait_for("leases from the primary's own sentinel", lambda: renewals() >= 2)
        assert "'kvstash|lease'" not in replica.read_log()
        for node in primary, replica:
            assert node.ask("ACL", "SETUSER", "copier", "+kvstash") == "OK"
        cluster_nodes.wait_for_heirs(replica)
        harness.wait_for("the handover", lambda: replica.ask("GET", "k") == b"w"
                         or not replica.ask("CLUSTER", "FAILOVER"))


def a_cluster_fails_over_with_the_manuals_rights():
    with cluster_nodes.started(3, lambda: LockedNode(FAILS_OVER)) as (primary, replica, other):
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


def moves_messages_and_queries_work_with_the_manuals_rights():
    library = "#!lua name=own\nredis.register_function('f', function() return 1 end)"
    with cluster_nodes.started(2, lambda: LockedNode(MOVES)) as (source, target):
        assert source.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383) == "OK"
        harness.wait_for("a library", lambda: source.ask("FUNCTION", "LOAD", library) == b"own")
        slots_move(source, target, "a", "b")
        assert target.ask("FCALL", "f", 0) == 1
        a_message_arrives(source, target)
        queries_reach_both(source, target, "c", "a")
        assert denials(source) == denials(target) == []
        assert REFUSES not in source.read_log() + target.read_log()


def a_move_names_the_right_that_it_lacks():
    with cluster_nodes.started(2, lambda: LockedNode(FAILS_OVER)) as (source, target):
        assert source.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383) == "OK"
        harness.wait_for("a write", lambda: source.ask("SET", "k", "v") == "OK")
        slot = "CLUSTER", "SETSLOT", slot_of("k")
        assert target.ask(*slot, "IMPORTING", source.id()) == "OK"
        assert source.ask(*slot, "MIGRATING", target.id()) == "OK"
        harness.wait_for("the refusal", lambda: re.search(
            "NOPERM.*'select'", target.ask(*slot, "NODE", target.id()).text))
        assert source.ask("DBSIZE") == 1


def a_node_without_the_shared_user_takes_masteruser():
    programs = iter((harness.KVSTASH, released.previous()))

    def node():
        made = LockedNode("~* &* +@all")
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


def the_first_failover_after_an_upgrade_works():
    """The replica's sentinel connects while the primary lacks the shared user. Nothing is denied to
    it before the failover, so nothing has made it log in again."""
    def node():
        made = LockedNode("~* &* +@all")
        arguments, program = made.arguments, successor.install(made.dir, released.previous())
        made.arguments = lambda: [program, *arguments()[1:]]
        return made

    def is_watched(server):
        return len(re.findall(rb"name=sentinel-\w+-cmd", server.ask("CLIENT", "LIST"))) == 2

    with cluster_nodes.started(2, node) as (primary, replica):
        assert primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383) == "OK"
        cluster_nodes.follow(replica, primary)
        harness.wait_for("a write", lambda: primary.ask("SET", "k", "v") == "OK")
        for server in replica, primary:
            cluster_nodes.wait_for_heirs(replica)
            successor.install(server.dir, harness.KVSTASH)
            server.process.send_signal(signal.SIGUSR2)
            server.expect_logged(successor.TOOK_OVER)
            harness.wait_for("both sentinels", lambda: is_watched(primary) and is_watched(replica))
        for server in replica, primary:
            rights = "reset", "on", ">two", *FAILS_OVER.split(), "+info"
            assert server.ask("ACL", "SETUSER", "copier", *rights) == "OK"
        cluster_nodes.wait_for_heirs(replica)
        # The shard's first list begins now, and has only the primary at first.
        harness.wait_for("two copies", lambda: b"write_quorum_copies:2" in replica.ask("INFO"))
        assert replica.ask("CLUSTER", "FAILOVER") == "OK"
        harness.wait_for("the handover", lambda: replica.ask("GET", "k") == b"v")


def sent_by_watchers():
    """The commands, with their subcommands, that sentinels send to the servers that they watch."""
    found = set()
    for file in pathlib.Path(__file__).resolve().parents[3].glob("sentinel/groups/*.c"):
        for call in re.findall(r"peer_ask\(([^;]+);", file.read_text()):
            words = re.findall(r'"([^"]*)"', call)
            if words[0] not in NOT_AS_SHARED:
                has_subcommands = words[0] in ("KVSTASH", "CLIENT", "SCRIPT")
                found.add("|".join(words[:1 + has_subcommands]).lower())
    return found


def shared_rights(server):
    """Each command that the shared user may run with some arguments, whatever its keys."""
    def may_run(name):
        for count in range(12):
            words = *name.split("|"), *["__sentinel__:hello"] * count
            reply = server.command("ACL", "DRYRUN", SHARED, *words)
            if not hasattr(reply, "text"):
                return "to run the" not in str(reply)
        assert "not found" in reply.text, reply.text  # it needs a subcommand
        return False

    fields = server.command("ACL", "GETUSER", SHARED)
    user = dict(zip(fields[::2], fields[1::2]))
    assert (user[b"keys"], user[b"selectors"]) == (b"", []), user
    assert user[b"channels"] == b"&__sentinel__:hello"
    return {name for name in map(bytes.decode, server.command("COMMAND", "LIST")) if may_run(name)}


def the_shared_user_has_exactly_these_rights():
    assert "script|kill" in sent_by_watchers() <= WATCHING | STEERING
    node = harness.Kvstash(*NODE, "--masteruser", "copier", "--masterauth", "two")
    node.announced = None  # so it lists the commands of later versions too
    with node:
        for rights, more in (
            (REPLICATES, set()),
            (REPLICATES + " +info +@read ~*", set()),
            (REPLICATES + " +slaveof +publish &news", {"slaveof"}),
            (FAILS_OVER, ROLES | PAUSES),
            ("+@all ~* &*", STEERING),
        ):
            words = "ACL", "SETUSER", "copier", "reset", "on", ">two", *rights.split()
            assert node.command(*words) == "OK"
            assert shared_rights(node) == WATCHING | more, (rights, shared_rights(node))
    with single(*COPIER, f"user copier on >two {FAILS_OVER}") as pod:
        pod.start()
        assert shared_rights(pod) == WATCHING | STEERING, shared_rights(pod)
        assert pod.command("CONFIG", "SET", "requirepass", "") == "OK"
        pod.password = ""
        assert shared_rights(pod) == WATCHING | ROLES, shared_rights(pod)


def an_open_connection_follows_its_sponsor():
    with harness.Kvstash(*NODE, "--masteruser", "copier", "--masterauth", "two") as node:
        for end in (("ACL", "DELUSER", "copier"),), (("CONFIG", "SET", "masteruser", "default"),
                                                     ("ACL", "SETUSER", "other")):
            assert node.command("ACL", "SETUSER", "copier", "on", ">two", "+@all") == "OK"
            with harness.Connection(node.port) as c:
                assert c.command("AUTH", SHARED, shared_password("two")) == "OK"
                assert c.command("CLIENT", "UNPAUSE") == "OK"
                assert node.command("ACL", "SETUSER", "copier", "-@all") == "OK"
                assert c.command("CLIENT", "UNPAUSE").text.startswith("NOPERM")
                for words in end:
                    assert node.command(*words) in ("OK", 1)
                with contextlib.suppress(EOFError, ConnectionError):
                    raise AssertionError(f"it is still open: {c.command('PING')}")


def the_login_ends_with_its_password(port, admin, sponsor, password):
    def change(*rules):
        assert replies(port, ("AUTH", *admin), ("ACL", "SETUSER", sponsor, *rules)) == ["OK"] * 2

    login = SHARED, shared_password(password)
    for rules in ("off",), ("<" + password,), ("resetpass", ">other"), ("reset",):
        assert replies(port, ("AUTH", *login)) == ["OK"]
        change(*rules)
        assert is_refused(port, *login), rules
        assert replies(port, ("HELLO", 2, "AUTH", *login))[0].startswith("WRONGPASS")
        change("on", ">" + password, "+@all", "~*", "&*")


def a_revoked_password_gives_no_login():
    admin = "admin", "one"
    for sponsor, options in (
        ("copier", ("--masteruser", "copier", "--masterauth", "two", "--requirepass", "first")),
        ("default", ("--requirepass", "two")),
    ):
        with single(*[f"{n[2:]} {v}" for n, v in zip(options[::2], options[1::2])],
                    "user admin on >one +@all", "user copier on >two") as pod:
            pod.password = options[-1]
            pod.start()
            the_login_ends_with_its_password(pod.port, admin, "default", options[-1])
            replies(pod.port, ("AUTH", *admin), ("ACL", "SETUSER", "default", "-slaveof"))
            assert is_refused(pod.port, SHARED, shared_password(options[-1]))
        with harness.Kvstash(*NODE) as node:
            assert node.command("ACL", "SETUSER", "admin", "on", ">one", "+@all") == "OK"
            assert node.command("ACL", "SETUSER", "copier", "on", ">two") == "OK"
            assert node.command("CONFIG", "SET", *[w.lstrip("-") for w in options]) == "OK"
            the_login_ends_with_its_password(node.port, admin, sponsor, "two")
            opened = replies(node.port, ("AUTH", *admin), ("CONFIG", "SET", "requirepass", ""))
            assert opened == ["OK"] * 2, "the harness stops it without a password"


def a_group_goes_on_as_masteruser_when_default_is_off():
    with pods("masteruser admin", "masterauth one", "user admin on >one ~* &* +@all") as group:
        for pod in group:
            pod.start()
        wait_until_ready(*group)

        def ask(pod, *words):
            return replies(pod.port, ("AUTH", "admin", "one"), words)[1]

        for pod in group:
            assert ask(pod, "ACL", "SETUSER", "default", "off") == "OK"
        for pod in group:
            harness.wait_for("its sentinels are masteruser", lambda p=pod: len(re.findall(
                rb"name=sentinel-\w+-cmd .* user=admin", ask(p, "CLIENT", "LIST"))) == len(group))
        for pod in group:
            assert "rejects" not in str(pod.sentinel("CKQUORUM", NAME))


def the_name_is_reserved():
    line, reason = f"user {SHARED} on >mine +@all", "(sentinel) is reserved"
    with harness.Kvstash() as node:
        assert reason in node.command("ACL", "SETUSER", *line.split()[1:]).text
    for configured in "aclfile users.acl", line:
        server = Member("kvstash", configured)
        with contextlib.ExitStack() as stack:
            stack.callback(server.end)
            file = pathlib.Path(server.dir, "users.acl")
            file.write_text("")
            if configured != line:
                server.start()
                file.write_text(line)
                assert reason in server.command("ACL", "LOAD").text
                server.process.terminate()
                server.process.wait(harness.STOP_S)
            done = subprocess.run([harness.KVSTASH, "--port", str(server.port), "--dir", server.dir,
                                   *("--" + configured).split()], capture_output=True, text=True,
                                  timeout=harness.STOP_S, check=False)
            assert done.returncode != 0 and reason in done.stdout + done.stderr, done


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
        outside.start(primary_of(group))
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
        first = primary_of(group)
        others = [pod for pod in group if pod is not first]
        for pod in others:
            assert pod.command("CONFIG", "SET", "requirepass", "") == "OK"
            pod.password = ""
        for pod in others:
            harness.wait_for("the refusal", lambda p=pod: SHARED in str(p.command("ACL", "LOG")))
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
        the_shared_user_has_exactly_these_rights,
        an_open_connection_follows_its_sponsor,
        a_revoked_password_gives_no_login,
        the_name_is_reserved,
        a_group_goes_on_as_masteruser_when_default_is_off,
        a_group_can_give_up_its_password,
        a_group_needs_only_the_rights_of_a_replica,
        a_clusters_replicas_need_only_the_rights_of_a_replica,
        a_cluster_fails_over_with_the_manuals_rights,
        moves_messages_and_queries_work_with_the_manuals_rights,
        a_move_names_the_right_that_it_lacks,
        the_first_failover_after_an_upgrade_works,
        a_node_without_the_shared_user_takes_masteruser,
        rights_can_go_after_a_rolling_upgrade,
    ):
        if not sys.argv[1:] or any(word in case.__name__ for word in sys.argv[1:]):
            harness.case(case)


harness.run(main)
