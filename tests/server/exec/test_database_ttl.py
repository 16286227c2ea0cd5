#!/usr/bin/python3
"""database-ttl: the parameter, and the rule in transactions, loads, full memory and crashes.

tests/proofs/ways/test_ttl_rule.py runs every writing command under the rule.
"""
import itertools
import os
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import harness  # noqa: E402
import replica_pair  # noqa: E402
import restoring  # noqa: E402
import successor  # noqa: E402
import workers  # noqa: E402

DEFAULT, MAX, OTHER = 10000, 100000, 50000
RULE = "0 %d %d 1 0 %d 3 %d 0" % (DEFAULT, MAX, OTHER, DEFAULT)  # database 2 has none
LONG = 10**7
ROLLS_BACK = "#!lua flags=rollback-on-error\n"


def has(c, key, seconds, db=0):
    """The key got this time to live a moment ago; -1: it has none."""
    ttl = c.pipeline([["SELECT", db], ["TTL", key], ["SELECT", 0]])[1]
    assert ttl == seconds or 0.9 * seconds < ttl < seconds, (key, db, ttl, seconds)


def begin(server, *old):
    """The commands run before the rule is set."""
    c = server.connect()
    c.pipeline([["CONFIG", "SET", "database-ttl", ""], ["FLUSHALL"], *old, ["SELECT", 0]])
    assert c.command("CONFIG", "SET", "database-ttl", RULE) == "OK"
    return c


def atomic(c, *commands):
    return c.pipeline([["MULTI"], *commands, ["EXEC"], ["SELECT", 0]])[-2]


def all_expire(server):
    """INFO reads `keys` and `expires` without a lock, so they can differ during an eviction."""
    with server.connect() as c:
        keys = c.command("KEYS", "*")
        ttls = c.pipeline([["TTL", key] for key in keys])
    assert max(ttls) > 0
    assert -1 not in ttls, keys[ttls.index(-1)]


def single_writes(server):
    c = begin(server, ["MSET", "old", 1, "read", 1], ["SET", "long", 1, "EX", LONG],
              ["PFADD", "count", "a"])
    for command, key, seconds in (
            ("SET a 1", "a", DEFAULT), ("SET a 1 EX 5000", "a", 5000), ("INCR a", "a", 5000),
            ("SET a 2 KEEPTTL", "a", 5000), ("EXPIRE a 60000", "a", 60000),
            ("PERSIST a", "a", DEFAULT), ("EXPIRE a %d" % LONG, "a", MAX),
            ("GETEX a PERSIST", "a", DEFAULT), ("GETEX a EX %d" % LONG, "a", MAX),
            ("GET read", "read", -1), ("GETEX read", "read", -1), ("SETNX read 2", "read", -1),
            ("PFCOUNT count", "count", -1), ("COPY read b", "read", -1), ("GET b", "b", DEFAULT),
            ("RENAME old new", "new", DEFAULT), ("GET long", "long", LONG),
            ("APPEND long 1", "long", MAX)):
        assert not isinstance(c.command(*command.split()), harness.Error), command
        has(c, key, seconds)
    c.pipeline([["COPY", "read", "x", "DB", 1], ["COPY", "read", "x", "DB", 2], ["MOVE", "a", 1],
                ["SELECT", 3], ["SET", "x", 1, "EX", LONG], ["SET", "y", 1]])
    for key, seconds, db in (("x", OTHER, 1), ("x", -1, 2), ("a", OTHER, 1), ("x", LONG, 3),
                             ("y", DEFAULT, 3)):
        has(c, key, seconds, db)
    assert c.command("SWAPDB", 0, 2) == "OK"
    has(c, "x", -1)


def transactions(server):
    c = begin(server, ["MSET", "old", 1, "undone", 1], ["SELECT", 2], ["SET", "swapped", 1])
    assert atomic(c, ["INCR", "a"], ["TTL", "a"], ["EXPIRE", "a", 5000, "NX"],
                  ["SET", "b", 1], ["RENAME", "b", "c"], ["SET", "d", 1], ["DEL", "d"],
                  ["SELECT", 1], ["SET", "a", 1])[:3] == [1, -1, 1]
    assert c.command("EVAL", "redis.call('SET', 'e', 1) return redis.call('TTL', 'e')", 0) == -1
    for key, seconds, db in ("a", 5000, 0), ("c", DEFAULT, 0), ("a", OTHER, 1), ("e", DEFAULT, 0):
        has(c, key, seconds, db)

    fails = ROLLS_BACK + "redis.call('INCR', 'undone') %s return redis.error_reply('no')"
    for more in "", "redis.call('SWAPDB', 0, 2)":
        assert c.command("EVAL", fails % more, 0) == harness.Error("ERR no")
        atomic(c, ["SET", "f", 1], ["EVAL", fails % more, 0], ["SET", "g", 1])
        for key, seconds in ("undone", -1), ("f", DEFAULT), ("g", DEFAULT):
            has(c, key, seconds)

    atomic(c, ["SET", "swapped", 2], ["SWAPDB", 0, 2], ["SET", "h", 1])
    for key, seconds, db in ("swapped", DEFAULT, 2), ("swapped", -1, 0), ("h", DEFAULT, 0):
        has(c, key, seconds, db)


def long_writes(server):
    """They run in an offload worker, and begin their transactions late."""
    c = begin(server, ["SADD", "big", *range(30000)])
    workers.have_offload_worker(server, server.workers, "SUNIONSTORE", "union", "big")
    c.pipeline([["SUNIONSTORE", "union", "big"], ["COPY", "big", "copy"],
                ["SORT", "big", "STORE", "sorted"]])
    atomic(c, ["SDIFFSTORE", "diff", "big"], ["MSET", *range(40000)])
    for key in "union", "copy", "sorted", "diff", 0, 39998:
        has(c, key, DEFAULT)
    has(c, "big", -1)


def side_effects(server):
    c = begin(server, ["TS.CREATE", "raw"], ["TS.CREATE", "sums"],
              ["TS.CREATERULE", "raw", "sums", "AGGREGATION", "sum", 10],
              ["HSET", "fields", "a", 1, "b", 2], ["HPEXPIRE", "fields", 50, "FIELDS", 1, "a"])
    c.pipeline([["TS.ADD", "raw", 1, 1], ["TS.ADD", "raw", 11, 1]])
    has(c, "sums", DEFAULT)
    harness.wait_for("the field is gone", lambda: server.info("stats")["expired_subkeys"] != "0")
    has(c, "fields", -1)
    with server.connect() as waiter:
        waiter.send("BLMOVE", "from", "to", "LEFT", "LEFT", 0)
        harness.wait_for("it waits", lambda: server.info("clients")["blocked_clients"] == "1")
        c.command("RPUSH", "from", "a", "b")
        assert waiter.read() == b"a"
    has(c, "from", DEFAULT)
    has(c, "to", DEFAULT)


def events(server):
    c = begin(server)
    assert c.command("CONFIG", "SET", "notify-keyspace-events", "KA",
                     "change-stream", "changes 0 * A 100") == "OK"
    with server.connect() as listener:
        listener.command("SUBSCRIBE", "__keyspace@0__:a")
        c.pipeline([["INCR", "a"], ["INCR", "a"], ["DEL", "a"]])
        expected = [b"incrby", b"expire", b"incrby", b"del"]
        assert [listener.read()[2] for _ in expected] == expected
    entries = [dict(zip(e[1][::2], e[1][1::2])) for e in c.command("XRANGE", "changes", "-", "+")]
    assert [e[b"event"] for e in entries] == expected, entries
    assert c.command("XTRIM", "changes", "MAXLEN", 1) == 3
    has(c, "changes", -1)
    c.command("CONFIG", "SET", "notify-keyspace-events", "", "change-stream", "")


def counts_one_use(server):
    c = begin(server)
    c.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu", "lfu-log-factor", 0,
              "lfu-decay-time", 0)
    uses = [c.pipeline([["SELECT", db], ["SET", "a", 1], ["OBJECT", "FREQ", "a"]])[2]
            for db in (0, 2)]
    assert uses[0] == uses[1], uses
    c.command("CONFIG", "SET", "maxmemory-policy", "noeviction")


def loads(server):
    c = begin(server, ["SET", "none", 1], ["SET", "long", 1, "EX", LONG])
    backup = os.path.join(server.dir, "backup.rdb")
    restoring.tool("snapshot", server, backup)
    for load in (lambda: c.command("DEBUG", "RELOAD"),
                 lambda: restoring.tool("restore", server, backup, cwd=server.dir)):
        load()
        has(c, "none", -1)
        has(c, "long", LONG)
    c.command("FLUSHALL")
    restoring.tool("import", server, backup, cwd=server.dir)
    has(c, "none", DEFAULT)
    has(c, "long", MAX)


def replicas(server):
    c = begin(server, ["SET", "old", 1])
    with harness.Kvstash("--database-ttl", "0 5000 5000", "--replica-read-only", "no",
                         workers=1) as replica, replica.connect() as r:
        c.command("CONFIG", "SET", "repl-diskless-sync-delay", 0)
        replica_pair.follow(replica, server)
        assert r.command("SET", "local", 1) == "OK"
        for key, seconds in ("old", -1), ("mark", DEFAULT), ("local", -1):
            has(r, key, seconds)
        c.command("EVAL", "redis.set_repl(redis.REPL_NONE) redis.call('MSET', 'old', 2, 'own', 2)",
                  0)
        replica_pair.wait_for_all(replica, server)
        assert r.command("MGET", "old", "own") == [b"1", None]
        assert r.command("PEXPIRETIME", "old") == c.command("PEXPIRETIME", "old") > 0
        assert r.command("REPLICAOF", "NO", "ONE") == "OK"
        harness.wait_for("it is a primary", lambda: replica.info("replication")["role"] == "master")
        assert r.command("SET", "new", 1) == "OK"
        has(r, "new", 5000)


def kills(server):
    def write(c, turn):
        replies = c.pipeline([["HSET", "%d:%d" % (turn, i), "f", 1] for i in range(100)])
        assert replies == [1] * 100, replies

    c = begin(server)
    with harness.Beside(server, write):
        for turn in range(6):
            keys = c.command("DBSIZE")
            harness.wait_for("writes go on", lambda: c.command("DBSIZE") > keys)
            workers.end(c, turn % server.workers)
    all_expire(server)


def full_memory():
    def fill(first, n):
        return c.pipeline([["SET", i, "v" * 3000] for i in range(first, first + n)])

    with harness.Kvstash(*harness.WHOLE_REGION, workers=1, region_size=64 << 20) as server:
        c = begin(server, *[["RPUSH", "old%d" % i, "a", "b"] for i in range(200)])
        keys = 0
        while all(reply == "OK" for reply in fill(keys, 500)):
            keys += 500
        assert c.pipeline([["LPOP", "old%d" % i] for i in range(200)]) == [b"a"] * 200
        all_expire(server)
        c.command("CONFIG", "SET", "maxmemory-policy", "volatile-lru")
        more = itertools.count(keys, 2000)
        harness.wait_for("eviction makes room", lambda: (
            set(fill(next(more), 2000)) == {"OK"} and server.info("stats")["evicted_keys"] != "0"))
        all_expire(server)


def moved_slots():
    """The keys {b}... are in slot 3300."""
    def must(node, *command):
        """A node of a new cluster may refuse for a moment, until it has its lease."""
        def is_answered():
            replies.append(node.ask(*command))
            return not isinstance(replies[-1], harness.Error)

        replies = []
        harness.wait_for(command[0], is_answered)
        return replies[-1]

    with cluster.Cluster(3) as nodes:
        source, target = nodes.nodes[:2]
        nodes.wait_for_leases()
        must(source, "SET", "{b}", 1)
        must(target, "CONFIG", "SET", "database-ttl", "0 %d 0" % DEFAULT)
        cluster.import_slots(target, 3300, 3300)
        dump = must(target, "DUMP", "{b}")
        must(target, "RESTORE-ASKING", "{b}moved", 0, dump, "REPLACE")
        must(target, "RESTORE", "{b}written", 0, dump, "REPLACE")
        assert must(target, "TTL", "{b}") == must(target, "TTL", "{b}moved") == -1
        assert 0 < must(target, "TTL", "{b}written") <= DEFAULT


def an_upgrade_keeps_the_rule():
    with successor.Upgradable() as server, begin(server) as c:
        server.upgrade(harness.KVSTASH)
        assert c.command("SET", "a", 1) == "OK"
        has(c, "a", DEFAULT)


class FiledServer(harness.Kvstash):
    def arguments(self):
        program, *options = super().arguments()
        return [program, os.path.join(self.dir, "redis.conf"), *options]


def parameter():
    def value():
        return server.command("CONFIG", "GET", "database-ttl")[1]

    server = FiledServer(workers=1)
    path = os.path.join(server.dir, "redis.conf")
    with open(path, "w", encoding="ascii") as f:
        f.write("database-ttl 2 5 0\ndatabase-ttl 1 60 70\ndatabase-ttl 2 0 9\n")
    with server:
        assert value() == b"1 60 70 2 0 9"
        many = " ".join("%d 1 1" % db for db in range(33))
        for wrong, text in (("0 1", "three numbers"), ("x 1 1", "DB must"), ("0 -1 1", "DEFAULT"),
                            ("0 1h 0", "seconds"), ("0 1 2147483648", "MAX must"),
                            ("0 9 8", "greater than MAX"), ("16 1 1", "no database 16"),
                            (many, "at most 32")):
            assert text in server.command("CONFIG", "SET", "database-ttl", wrong).text, wrong
            done = subprocess.run([harness.KVSTASH, "-t", "--database-ttl", wrong], text=True,
                                  capture_output=True, check=False, cwd=server.dir)
            assert done.returncode != 0 and text in done.stdout + done.stderr, done
        assert server.command("CONFIG", "SET", "database-ttl", "0 5000 0 4 0 0") == "OK"
        assert server.command("CONFIG", "REWRITE") == "OK"
        server.kill_everything()
        server.start()
        assert value() == b"0 5000 0 4 0 0"
        with server.connect() as c:
            c.pipeline([["SET", "a", 1], ["SELECT", 4], ["SET", "a", 1], ["SELECT", 0],
                        ["CONFIG", "SET", "database-ttl", ""], ["SET", "b", 1]])
            for key, seconds, db in ("a", 5000, 0), ("a", -1, 4), ("b", -1, 0):
                has(c, key, seconds, db)


def main():
    with harness.Kvstash() as server:
        for case in (single_writes, transactions, long_writes, side_effects, events, counts_one_use,
                     loads, replicas, kills):
            harness.case(case, server)
        for case in parameter, full_memory, moved_slots, an_upgrade_keeps_the_rule:
            harness.case(case)


harness.run(main)
