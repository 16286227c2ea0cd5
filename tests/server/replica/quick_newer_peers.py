#!/usr/bin/python3
"""Beside Redis 8.8: a replica that skips a type follows without a full sync, Redis takes our
streams and our writes, and cluster clients get its routing tips."""
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

REDIS88 = os.environ.get("REDIS88")
AT_ONCE = "--repl-diskless-sync-delay", "0"
WIDE_VECTOR = "FP32", b"\0\0\x80?" * 5000  # beyond the limit of kv-stash


def by_default(*options):
    server = harness.Kvstash(*options)
    server.announced = None
    return server


def say(c, *lines):
    for line in lines:
        reply = c.command(*line.split())
        assert not isinstance(reply, harness.Error), (line, reply)


def catch_up(primary, replica):
    """Returns how many full syncs there have been."""
    mark = b"%d" % primary.command("INCR", "mark")
    harness.wait_for("the replica follows", lambda: replica.command("GET", "mark") == mark)
    return int(primary.info("stats")["sync_full"])


def skipped_types_cost_no_full_sync():
    """Redis 8.8 has no type that kv-stash lacks, so renamed commands stand for a module's."""
    module = "--rename-command", "ARSET", "GRAPH.SET", "--rename-command", "ARDEL", "GRAPH.DEL"
    for setting in ("--rdb-skip-modules", "graphdata vectorset"), ("--rdb-skip-unknown", "yes"):
        with harness.Redis(*AT_ONCE, *module, program=REDIS88) as primary, primary.connect() as c:
            say(c, "SET replaced v")
            assert c.command("VADD", "wide", *WIDE_VECTOR, "e", "NOQUANT") == 1
            with by_default("--replicaof", "127.0.0.1", primary.port, *setting) as replica:
                assert catch_up(primary, replica) == 1
                say(c, "GRAPH.SET a 1 x", "MULTI", "INCR n", "GRAPH.SET b 0 y", "INCR n", "EXEC",
                    "EXPIRE a 1000", "COPY a c")
                wide = c.command("DUMP", "wide")
                assert c.command("RESTORE", "replaced", 0, wide, "REPLACE") == "OK"
                if "vectorset" in setting[1]:
                    assert c.command("VADD", "v", *WIDE_VECTOR, "e", "NOQUANT") == 1
                assert catch_up(primary, replica) == 1
                assert sorted(replica.command("KEYS", "*")) == [b"mark", b"n"]
                assert replica.command("GET", "n") == b"2"
                replica.expect_logged("left out the primary's 'GRAPH.SET'")
                say(c, *["GRAPH.SET a 1 x"] * 40, "GRAPH.DEL a 1")
                replica.expect_logged("left out the primary's 'GRAPH.DEL'")


def renamed_commands_are_not_skipped():
    renamed = "--rename-command", "FLUSHDB", "admin.flushdb", "--rename-command", "DEL", "phx7q2"
    for request in "admin.flushdb", "phx7q2 key":
        with harness.Redis(*AT_ONCE, *renamed, program=REDIS88) as primary, by_default(
            "--replicaof", "127.0.0.1", primary.port, "--rdb-skip-unknown", "yes"
        ) as replica:
            say(primary, "SET key v")
            assert catch_up(primary, replica) == 1
            say(primary, request)
            harness.wait_for("the key is gone", lambda: replica.command("EXISTS", "key") == 0)


def other_failures_still_cost_one():
    """Only a full sync repairs a usual key."""
    with harness.Redis(*AT_ONCE, program=REDIS88) as primary, primary.connect() as c, \
            by_default("--replicaof", "127.0.0.1", primary.port, "--replica-read-only", "no",
                       "--rdb-skip-unknown", "yes", "--rdb-skip-modules", "unknown") as replica:
        assert catch_up(primary, replica) == 1
        assert replica.command("SET", "list", "text") == "OK"
        say(c, "RPUSH list a")
        assert catch_up(primary, replica) == 2
        assert replica.command("LRANGE", "list", 0, -1) == [b"a"]


def groups_of(server, key):
    groups = (dict(zip(g[::2], g[1::2])) for g in server.command("XINFO", "GROUPS", key))
    return [g[b"entries-read"] for g in groups]


def redis_takes_every_stream():
    """Queues that delete, trim and renumber, in nodes of five entries."""
    with by_default("--stream-node-max-entries", 5) as server, server.connect() as c, \
            harness.Redis("--sanitize-dump-payload", "yes", program=REDIS88) as redis, \
            redis.connect() as back:
        say(c, "XGROUP CREATE q g 0 MKSTREAM")
        last = 0
        for _ in range(600):
            near = random.randint(max(1, last - 8), last + 1)
            last += 1
            say(c, "XADD q %d f v" % last, *["XDEL q %d" % last] * (random.random() < 0.7))
            say(c, random.choice([
                "XTRIM q MINID %d" % near, "XTRIM q MINID %d" % near, "XTRIM q MINID ~ %d" % near,
                "XTRIM q MAXLEN 2", "XTRIM q MINID %d ACKED" % near, "XDEL q %d" % near,
                "XREADGROUP GROUP g c COUNT 2 NOACK STREAMS q >",
                "XSETID q %d ENTRIESADDED %d" % (last, c.command("XLEN", "q") + 1)]))
            dump = c.command("DUMP", "q")
            for one in c, back:
                assert one.command("RESTORE", "copy", 0, dump, "REPLACE") == "OK", last
                assert one.command("XRANGE", "copy", "-", "+") == c.command("XRANGE", "q", "-", "+")
            facts = c.command("XINFO", "STREAM", "q")
            assert (groups_of(c, "q")[0] or 0) <= facts[facts.index(b"entries-added") + 1]


def older_replicas_follow_newer_writes():
    with by_default(*AT_ONCE) as primary, primary.connect() as c, \
            harness.Redis("--replicaof", "127.0.0.1", primary.port, program=REDIS88) as replica:
        catch_up(primary, replica)
        say(c, "XADD x 1 f v", "XADD x 2 f v", "XGROUP CREATE x all $ ENTRIESREAD 2",
            "XGROUP CREATE x none 0", "XDEL x 1", "XSETID x 2 ENTRIESADDED 1", "RPUSH k old",
            "SELECT 1", "SET k new EX 1000", "SET free v",
            "MOVE k 0 REPLACE", "MOVE free 0 REPLACE")
        assert catch_up(primary, replica) == 1
        for one in primary, replica:
            assert groups_of(one, "x") == [1, None]
            assert one.command("MGET", "k", "free") == [b"new", b"v"]
            assert one.command("TTL", "k") > 0 and "db1" not in one.info("keyspace")


def routing_tips():
    def policies(server):
        return {one[0]: [tip for tip in one[7] if b"_policy:" in tip]
                for row in server.command("COMMAND") for one in [row] + row[9]}

    with by_default() as server, harness.Redis(program=REDIS88) as redis:
        ours, theirs = policies(server), policies(redis)
    # With acl-replicate a change of users need not go to all nodes.
    other = [n for n in ours if ours[n] != theirs.get(n, ours[n]) and not n.startswith(b"acl|")]
    assert not other, other


def main():
    if not REDIS88:
        raise harness.Skip("REDIS88 does not name a redis-server 8.8")
    for case in (skipped_types_cost_no_full_sync, other_failures_still_cost_one,
                 renamed_commands_are_not_skipped,
                 redis_takes_every_stream, older_replicas_follow_newer_writes, routing_tips):
        harness.case(case)


harness.run(main)
