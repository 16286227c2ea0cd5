#!/usr/bin/python3
"""kvstash-cli delete removes exactly the matching keys, from kv-stash and from Redis, and also when
keys move or a primary changes behind its scan.

CLIENT PAUSE holds the tool at a chosen server, so that each event comes at a certain moment."""
import contextlib
import os
import signal
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from cluster_agent import SLOTS, key_slot, started  # noqa: E402

CLI = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")
ODD = [b"old:\0\xff\r\n", b"old: a 'b\"", b"old:", b"old:" + b"x" * 70000]
DELETE = "delete", "--match", "old:*"


def spawn(server, *words):
    return subprocess.Popen([CLI, "-p", str(server.port), *map(str, words)], text=True,
                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE)


def result(tool):
    out, errors = tool.communicate(timeout=harness.WAIT_S)
    return tool.returncode, out.strip(), errors


def expect(server, words, status, out, error=""):
    got = result(spawn(server, *words))
    assert got[:2] == (status, out) and error in got[2], (words, got)


def fill(server, names, db=0):
    with server.connect() as c:
        assert db == 0 or c.command("SELECT", db) == "OK"
        assert set(c.pipeline([("SET", name, 1) for name in names])) == {"OK"}


def named(prefix, n):
    return ["%s:%d" % (prefix, i) for i in range(n)]


@contextlib.contextmanager
def held_at(server, first, *words):
    """The tool, while its first deletion on this server waits."""
    assert server.command("CLIENT", "PAUSE", 600000, "WRITE") == "OK"
    tool = spawn(first, *words)
    try:
        harness.wait_for("it waits", lambda: server.info("clients")["blocked_clients"] != "0")
        yield tool
    except BaseException:
        tool.kill()
        raise
    finally:
        assert not server.is_running() or server.command("CLIENT", "UNPAUSE") == "OK"


# ---- one server


def only_matching_keys_of_one_database_go(server):
    fill(server, named("old", 1500) + ODD + named("new", 700) + [""])
    for db in 3, 4:
        fill(server, named("old", db), db)
    expect(server, [*DELETE, "--dry-run"], 0, "1504 keys would be deleted")
    assert server.command("DBSIZE") == 2205
    expect(server, ["-n", 3, *DELETE], 0, "3 keys deleted")
    expect(server, ["delete", "--db", 4, "--match=old:*"], 0, "4 keys deleted")
    expect(server, [*DELETE, "-n", 99], 1, "", "SELECT")
    assert server.command("DBSIZE") == 2205
    expect(server, DELETE, 0, "1504 keys deleted")
    assert server.command("DBSIZE") == 701 and server.command("KEYS", "old:*") == []
    expect(server, DELETE, 0, "0 keys deleted")


def mistakes_delete_nothing(server):
    fill(server, ["old:1"])
    for words, error in ((["--match"], "needs a value"), (["--match", ""], "needs a pattern"),
                         (["--dry-run"], "needs a pattern"), (["--match="], "needs a pattern"),
                         (["--match", "old:1", "old:2"], "in quotes"),
                         (["--match", "x", "--match=old:1"], "given twice"),
                         (["--match", "*", "--dryrun"], "unknown option")):
        expect(server, ["delete", *words], 2, "", error)
    for login in ["--user", "nobody", "--pass", "x"], ["--user", "nobody"]:
        expect(server, [*DELETE, *login], 1, "", "WRONGPASS")
        expect(server, [*login, *DELETE], 1, "", "WRONGPASS")
    expect(server, [*DELETE, "--cluster"], 1, "0 keys deleted", "cluster support disabled")
    assert server.command("EXISTS", "old:1") == 1


def missing_rights_are_reported(server):
    fill(server, named("old:mine", 5) + named("old:other", 3))
    words = [*DELETE, "--user", "ann", "--pass", "x"]
    for rules, out, error in (("~* +unlink", "0 keys", "SCAN at"),
                              ("~* +scan", "0 keys", "needs SCAN and UNLINK"),
                              ("~old:mine:* +scan +del", "5 keys", "may not delete 3 matching")):
        assert server.command("ACL", "SETUSER", "ann", "reset", "on", ">x", *rules.split()) == "OK"
        expect(server, words, 1, out + " deleted", error)
    assert server.command("ACL", "SETUSER", "ann", "nopass") == "OK"
    expect(server, [*DELETE, "--user", "ann"], 1, "0 keys deleted", "may not delete 3 matching")
    assert server.command("DBSIZE") == 3


def a_replica_is_refused(server):
    fill(server, named("old", 2))
    with harness.settings({"replica-read-only": "no"}, server):
        assert server.command("REPLICAOF", "127.0.0.1", harness.silent_port()) == "OK"
        expect(server, DELETE, 1, "0 keys deleted", "is a replica")
        expect(server, [*DELETE, "--dry-run"], 0, "2 keys would be deleted")
        assert server.command("REPLICAOF", "NO", "ONE") == "OK"


def it_connects_again(server):
    fill(server, named("old", 50))
    with held_at(server, server, *DELETE) as tool:
        assert server.command("CLIENT", "KILL", "TYPE", "normal") >= 1
    status, out, errors = result(tool)
    assert (status, out) == (0, "50 keys deleted") and "trying again" in errors, (out, errors)


def an_interruption_reports_the_count(server):
    fill(server, named("old", 2000))
    with held_at(server, server, *DELETE, "--scan-count", 10) as tool:
        tool.send_signal(signal.SIGINT)
    status, out, errors = result(tool)
    assert status == 1 and "may be left" in errors, (out, errors)
    assert 0 < server.command("DBSIZE") == 2000 - int(out.split()[0])


def a_full_server_is_named(server):
    """Over a unix socket, the refusal may come before the tool can send anything."""
    path = server.dir + "/socket"
    server.options += ["--unixsocket", path]
    with server, server.connect() as c:
        assert c.command("CONFIG", "SET", "maxclients", 1) == "OK"
        for way in [], ["-s", path]:
            for login in [], ["--pass", "x"]:
                expect(server, [*way, *DELETE, *login], 1, "", "max number of clients reached")
        assert c.command("CONFIG", "SET", "maxclients", 100) == "OK"


def a_server_without_hello_is_served():
    with harness.Kvstash("--rename-command", "HELLO", "greet") as server:
        fill(server, named("old", 3))
        expect(server, DELETE, 0, "3 keys deleted")


def other_command_lines_reach_the_server():
    with harness.Kvstash("--rename-command", "DEL", "delete") as server:
        for keys in ["a"], ["-1", "-p", "b"], ["c", "--match", "d"], ["--cluster"]:
            fill(server, keys)
            expect(server, ["delete", *keys], 0, str(len(keys)))
        assert "wrong number of arguments" in result(spawn(server, "delete"))[1]


# ---- clusters


def fill_cluster(cluster, names):
    for node in cluster.nodes:
        own = [name for name in names if cluster.owner[key_slot(name)] is node]
        if own:
            fill(node.server, own)


def keys_of(*servers):
    return [key for server in servers for key in server.command("KEYS", "old:*")]


def any_node_leads_to_all_primaries(cluster):
    a, b, c = cluster.nodes
    c.master = a
    cluster.deal(a, b)
    cluster.tell()
    fill_cluster(cluster, named("old", 300) + ODD[:3] + named("new", 40))
    expect(c.server, [*DELETE, "--dry-run"], 0, "303 keys would be deleted")
    expect(c.server, DELETE, 0, "303 keys deleted")
    assert a.server.command("DBSIZE") + b.server.command("DBSIZE") == 40


def keys_arrive_behind_the_scan(cluster, key_by_key):
    """When the tool has reached the last primary, a key of that one appears on the first."""
    a, b, _ = cluster.nodes
    moving, staying = [name for name in named("old", 9) if key_slot(name) >= SLOTS // 2][:2]
    slot = key_slot(moving)
    cluster.deal(a, b)
    if key_by_key:
        a.moves[slot], b.moves[slot] = b, a
    cluster.tell()
    fill(b.server, [staying])
    with held_at(b.server, a.server, *DELETE) as tool, a.server.connect() as c:
        if not key_by_key:
            cluster.owner[slot] = a
            cluster.tell()
        assert c.pipeline([("ASKING",), ("SET", moving, 1)]) == ["OK", "OK"]
    assert result(tool)[:2] == (0, "2 keys deleted") and not keys_of(a.server, b.server)


def the_first_node_fails_over(cluster):
    """Its successor still has all keys, also those that were deleted."""
    a, b, c = cluster.nodes
    cluster.deal(a, b)
    cluster.tell()
    fill_cluster(cluster, named("old", 40))
    lost = keys_of(a.server)
    with held_at(b.server, a.server, *DELETE) as tool:
        a.server.stop()
        a.flags = ",fail"
        cluster.deal(c, b)
        cluster.tell(b, c)
        fill(c.server, lost)
    assert result(tool)[:2] == (0, "%d keys deleted" % (40 + len(lost)))
    assert lost and not keys_of(b.server, c.server)


def redis_node():
    return harness.Redis("--cluster-enabled", "yes", "--cluster-port", harness.free_port())


def a_cluster_of_redis_with_an_open_slot():
    """The node that imports has no slot yet, so CLUSTER SLOTS would not name it."""
    with redis_node() as a, redis_node() as b:
        ids = [s.command("CLUSTER", "MYID") for s in (a, b)]
        assert a.command("CLUSTER", "ADDSLOTSRANGE", 0, SLOTS - 1) == "OK"
        assert a.command("CLUSTER", "MEET", "127.0.0.1", b.port, b.options[-1]) == "OK"
        for s, other in (a, ids[1]), (b, ids[0]):
            harness.wait_for("a cluster", lambda s=s, other=other: (
                other in s.command("CLUSTER", "NODES") and b":ok" in s.command("CLUSTER", "INFO")))
        fill(a, named("old", 100) + named("old:{tag}", 4) + ["new:{tag}"])
        assert b.command("CLUSTER", "SETSLOT", key_slot("tag"), "IMPORTING", ids[0]) == "OK"
        assert a.command("CLUSTER", "SETSLOT", key_slot("tag"), "MIGRATING", ids[1]) == "OK"
        moved = "KEYS", "old:{tag}:0", "old:{tag}:1", "new:{tag}"
        assert a.command("MIGRATE", "127.0.0.1", b.port, "", 0, 60000, *moved) == "OK"
        expect(a, [*DELETE, "--dry-run"], 0, "104 keys would be deleted")
        expect(a, DELETE, 0, "104 keys deleted")
        assert (a.command("DBSIZE"), b.command("DBSIZE")) == (0, 1)


def on_one_server(server):
    with server:
        for case in (only_matching_keys_of_one_database_go, mistakes_delete_nothing,
                     missing_rights_are_reported, a_replica_is_refused, it_connects_again,
                     an_interruption_reports_the_count):
            assert server.command("FLUSHALL") == "OK"
            harness.case(case, server)


def main():
    on_one_server(harness.Kvstash())
    harness.case(a_full_server_is_named, harness.Kvstash(workers=1))
    harness.case(a_full_server_is_named, harness.Redis())
    harness.case(a_server_without_hello_is_served)
    harness.case(other_command_lines_reach_the_server)
    with started(3, workers=1, region_size=128 << 20) as cluster:
        harness.case(any_node_leads_to_all_primaries, cluster.begin_anew(3))
        for key_by_key in False, True:
            harness.case(keys_arrive_behind_the_scan, cluster.begin_anew(3), key_by_key)
        harness.case(the_first_node_fails_over, cluster.begin_anew(3))
    on_one_server(harness.Redis())
    harness.case(a_cluster_of_redis_with_an_open_slot)


harness.run(main)
