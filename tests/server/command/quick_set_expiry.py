#!/usr/bin/python3
"""Members of sets that expire: replies, what hides them, events, files, the log, a replica, tools.

With the argument `replies` it checks only the replies.
"""
import collections
import os
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import expected  # noqa: E402
import harness  # noqa: E402

FAR_MS = 4000000000000
SCRIPT = r"""
FLUSHALL
SADD s a b c d -> 4
SEXPIREAT s 4000000100 XX MEMBERS 2 a nope -> [0 -2]
SPERSIST s MEMBERS 1 a -> [-1]
SADDEX s MEMBERS 1 a -> 0
OBJECT ENCODING s -> "hashtable"
SEXPIREAT s 4000000100 MEMBERS 2 a nope -> [1 -2]
OBJECT ENCODING s -> "listpackex"
SEXPIRETIME s MEMBERS 3 a b nope -> [4000000100 -1 -2]
SPEXPIREAT s 4000000050001 NX MEMBERS 2 a b -> [0 1]
SPEXPIRETIME s MEMBERS 1 b -> [4000000050001]
SEXPIRE s 1000 LT MEMBERS 1 c -> [1]
SPEXPIRE s 0 MEMBERS 1 c -> [2]
STTL s MEMBERS 2 c d -> [-2 -1]
SPTTL none MEMBERS 1 a -> [-2]
SADD s a -> 0
SEXPIRETIME s MEMBERS 1 a -> [4000000100]
SPERSIST s MEMBERS 3 a a nope -> [1 -1 -2]
SEXPIRE s 10 MEMBERS 0 a -> -ERR Parameter `numMembers` should be greater than 0
SEXPIRE s 10 MEMBERS 2 a -> -ERR The `nummembers` parameter must match the number of arguments
SEXPIRE s 10 FIELDS 1 a -> -ERR unknown argument: FIELDS
SEXPIRE s -1 MEMBERS 1 a -> -ERR invalid expire time, must be >= 0
SPEXPIREAT s 70368744177664 MEMBERS 1 a -> -ERR invalid expire time in 'spexpireat' command
HEXPIRE s 10 FIELDS 1 a -> -WRONGTYPE...
HSET h f v
SEXPIRE h 10 MEMBERS 1 f -> -WRONGTYPE...
SADDEX h MEMBERS 1 f -> -WRONGTYPE...
HSETEX h MNX FIELDS 1 f v -> -ERR unknown argument: MNX

SADDEX x MXX EX 10 MEMBERS 1 a -> 0
SADDEX x PXAT 1 MEMBERS 1 a -> 0
EXISTS x -> 0
SADDEX x EXAT 4000000000 MEMBERS 3 a b a -> 1
SADDEX x MNX EX 60 MEMBERS 2 b c -> 0
SADDEX x KEEPTTL MEMBERS 2 a c -> 1
SEXPIRETIME x MEMBERS 3 a b c -> [4000000000 4000000000 -1]
SADDEX x MXX MEMBERS 1 a -> 1
SEXPIRETIME x MEMBERS 1 a -> [-1]
SADDEX x EX 10 KEEPTTL MEMBERS 1 a -> -ERR keepttl cannot be combined...
SADDEX x MNX MXX MEMBERS 1 a -> -ERR mxx cannot be combined...
SADDEX x FNX MEMBERS 1 a -> -ERR unknown argument: FNX
SADDEX x PX 0 MEMBERS 4 a b c d -> 1
EXISTS x -> 0

# the key's own expiry outlasts the first one of a member
SADD n 1 2 3
PEXPIREAT n 5000000000000
SEXPIREAT n 4000000000 MEMBERS 1 2 -> [1]
PEXPIRETIME n -> 5000000000000

# a union keeps the latest expiry, an intersection the earliest, a difference that of its first set
SADDEX p EXAT 4000000001 MEMBERS 3 a b c
SADDEX q EXAT 4000000002 MEMBERS 2 a d
SADD q b e
SUNIONSTORE t q p -> 5
SEXPIRETIME t MEMBERS 5 a b c d e -> [4000000002 4000000001 4000000001 4000000002 -1]
SINTERSTORE t q p -> 2
SEXPIRETIME t MEMBERS 2 a b -> [4000000001 4000000001]
SDIFFSTORE t q p -> 2
SEXPIRETIME t MEMBERS 2 d e -> [4000000002 -1]
SMOVE p n c -> 1
SMOVE p new b -> 1
SMOVE p q a -> 1
SEXPIRETIME n MEMBERS 1 c -> [4000000001]
SEXPIRETIME new MEMBERS 1 b -> [4000000001]
SEXPIRETIME q MEMBERS 1 a -> [4000000002]
EXISTS p -> 0
"""
EVENTS = """SADDEX e MEMBERS 3 a b c: sadd|1:a,1:b,1:c
SEXPIRE e 100 MEMBERS 2 a nope: sexpire|1:a
SEXPIRE e 100 NX MEMBERS 1 a:
SPERSIST e MEMBERS 2 a b: spersist|1:a
SADDEX e EX 100 MEMBERS 2 a d: sadd|1:d sexpire|1:a,1:d
SADDEX e PXAT 1 MEMBERS 2 a z: srem|1:a
SEXPIRE e 0 MEMBERS 3 b c d: srem|1:b,1:c,1:d del
SADDEX e PX 1 MEMBERS 1 a: sadd|1:a sexpire|1:a sexpired|1:a del"""
# The members of a set of each encoding. The last two sets are so large that commands move to an
# offload worker.
SHAPES = {"ints": [*range(20)], "run": [*"abcdefghij", ""], "wide": [2**40 + i for i in range(600)],
          "long": ["x" * 9000, "y" * 3000, "z" * 70000, *range(9)],
          "leaves": ["m%d" % i for i in range(300)] + ["w" * 9000],
          "large": ["m%d" % i for i in range(10500)], "numbers": [*range(11000)]}


def must(c, *words):
    reply = c.command(*words)
    assert not isinstance(reply, harness.Error), (words[:3], reply)
    return reply


def counted(members):
    return "MEMBERS", len(members), *members


def names_of(shape):
    return [str(member).encode() for member in SHAPES[shape]]


def state(c):
    """All sets, with each member's expiry."""
    found = {}
    for key in c.command("KEYS", "*"):
        members = sorted(c.command("SMEMBERS", key)) if c.command("TYPE", key) == "set" else []
        times = members and c.command("SPEXPIRETIME", key, *counted(members))
        found[key] = dict(zip(members, times))
    return found, c.command("DEBUG", "DIGEST")


def let_expire(c, key, members):
    """They stay in the set, because the sweep is off."""
    assert c.command("SPEXPIRE", key, 1, *counted(members)) == [1] * len(members)
    time.sleep(0.003)


def scan(c, key):
    cursor, found = None, set()
    while cursor != b"0":
        cursor, some = c.command("SSCAN", key, cursor or 0, "COUNT", 100)
        found.update(some)
    return found


def reads_show_only(c, key, live, gone):
    for words in (["SMEMBERS", key], ["SUNION", key, "none"], ["SINTER", key, "all"],
                  ["SDIFF", key, "none"], ["SORT", key, "ALPHA"], ["SORT_RO", key, "BY", "nosort"],
                  ["SORT", key, "ALPHA", "LIMIT", 0, len(live) + 1], ["SRANDMEMBER", key, 99999],
                  ["ZUNION", 1, key], ["ZINTER", 2, "all", key], ["ZDIFF", 1, key],
                  ["FT.DICTDUMP", key]):
        assert sorted(must(c, *words)) == sorted(live), words
    assert scan(c, key) == set(live)
    assert sorted(must(c, "SDIFF", "all", key)) == sorted(gone)
    for words in ("SINTERCARD", 2, key, "all"), ("SUNIONCARD", 1, key), ("ZINTERCARD", 1, key):
        assert c.command(*words) == len(live), words
    assert not any(c.command("SMISMEMBER", key, *gone)) and not c.command("SISMEMBER", key, gone[0])
    assert c.command("STTL", key, *counted(gone)) == [-2] * len(gone)
    assert c.command("SRANDMEMBER", key) in (live or [None])
    some, repeated = c.command("SRANDMEMBER", key, 3), c.command("SRANDMEMBER", key, -20)
    assert len(set(some)) == len(some) == min(3, len(live)) and len(repeated) == 20 * bool(live)
    assert {*some, *repeated} <= set(live)


def writes_take_only(c, key, live, gone):
    """Each command gets a copy, in which the expired members still lie."""
    def on_copy(*words):
        must(c, "COPY", key, "t", "REPLACE")
        return must(c, *words)

    for number, words in enumerate((
            ["SUNIONSTORE", "d", "t"], ["SINTERSTORE", "d", "all", "t"], ["SDIFFSTORE", "d", "t"],
            ["ZUNIONSTORE", "d", 1, "t"], ["ZINTERSTORE", "d", 2, "t", "all"],
            ["SORT", "t", "ALPHA", "STORE", "d"], ["SUNIONSTORE", "t", "t"])):
        assert on_copy(*words) == len(live), words
        c.command("RENAME", "d" if "d" in words else "t", "%s:stored:%d" % (key, number))
    assert on_copy("SPOP", "t") in (live or [None])
    popped = on_copy("SPOP", "t", 2)
    assert len(set(popped)) == min(2, len(live)) and set(popped) <= set(live)
    assert sorted(on_copy("SPOP", "t", 99999)) == sorted(live)
    assert on_copy("SREM", "t", gone[0]) == 0 and on_copy("SMOVE", "t", "d", gone[0]) == 0
    assert on_copy("SADDEX", "t", "MXX", *counted(gone[:1])) == 0
    assert on_copy("SMOVE", "all", "t", gone[0]) == 1 and must(c, "SADD", "all", gone[0]) == 1
    assert must(c, "SADD", "t", gone[1]) == 1
    assert must(c, "SADDEX", "t", "MNX", "KEEPTTL", *counted(gone[2:3])) == 1
    assert c.command("STTL", "t", *counted(gone[:3])) == [-1] * 3
    must(c, "RENAME", "t", key + ":added")


def add_scores_that_depend_on_their_order(c):
    """The smallest source comes first, and the set is that only without its expired members."""
    must(c, "ZADD", "plus", 1e16, "m", 0, "n")
    must(c, "ZADD", "minus", -1e16, "m", 0, "n")
    for command in "ZUNIONSTORE", "ZINTERSTORE":
        must(c, "SADD", "one", "m", "x", "y")
        let_expire(c, "one", ["x", "y"])
        must(c, command, command, 3, "plus", "minus", "one")


def expired_members_are_hidden(server, replica):
    """Also: the log and the replica, where nothing expires by itself, get the same results.
    The sweep comes last, because a round that has begun goes on after it is turned off."""
    shapes = "ints", "run", "long", "leaves", "large"
    with server.connect() as c, replica.connect() as r:
        must(c, "DEBUG", "SET-ACTIVE-EXPIRE", 0)
        add_scores_that_depend_on_their_order(c)
        for shape in shapes:
            names = names_of(shape)
            must(c, "DEL", "all")
            must(c, "SADD", "all", *names)
            for left in (len(names) - 3, 2, 0):
                key, live, gone = "%s:%d" % (shape, left), names[:left], names[left:]
                must(c, "SADD", key, *names)
                let_expire(c, key, gone)
                reads_show_only(c, key, live, gone)
                writes_take_only(c, key, live, gone)
        harness.wait_for("the replica has all", lambda: c.command("WAIT", 1, 1000) == 1)
        for shape in shapes:
            assert r.command("SCARD", shape + ":0") == len(SHAPES[shape])
            assert r.command("SMEMBERS", shape + ":0") == []
        digest = c.command("DEBUG", "DIGEST")
        assert r.command("DEBUG", "DIGEST") == digest
        must(c, "DEBUG", "LOADAOF")
        assert c.command("DEBUG", "DIGEST") == digest
        must(c, "DEBUG", "SET-ACTIVE-EXPIRE", 1)
        for shape in shapes:
            requests = [["EXISTS", shape + ":0"], ["SCARD", shape + ":2"]]
            harness.wait_for("the sweep reaches the replica",
                             lambda requests=requests: r.pipeline(requests) == [0, 2])
        server.check_region()


def draws_are_fair(server):
    with server.connect() as c:
        must(c, "DEBUG", "SET-ACTIVE-EXPIRE", 0)
        for size in 8, 200, 1000:
            must(c, "DEL", "s")
            must(c, "SADD", "s", *range(size))
            let_expire(c, "s", range(4, size))
            drawn = collections.Counter(c.pipeline([["SRANDMEMBER", "s"]] * 400))
            drawn.update(c.command("SRANDMEMBER", "s", -400))
            assert len(drawn) == 4 and min(drawn.values()) > 100, drawn  # 8 deviations below
        must(c, "DEBUG", "SET-ACTIVE-EXPIRE", 1)


def listeners_are_told(server):
    with server.connect() as listener, server.connect() as c:
        must(c, "CONFIG", "SET", "notify-keyspace-events", "KSgs")
        listener.command("PSUBSCRIBE", "__*keyspace@0__:e")
        for line in EVENTS.split("\n"):
            request, events = line.split(":", 1)
            must(c, *request.split())
            for event in events.split():
                for text in dict.fromkeys((event.split("|")[0], event)):
                    assert listener.read()[3] == text.encode(), line
        must(c, "CONFIG", "SET", "notify-keyspace-events", "")


def watchers_and_caches_are_told(server):
    with server.connect() as cache, server.connect() as watcher, server.connect() as c:
        must(c, "DEBUG", "SET-ACTIVE-EXPIRE", 0)
        must(c, "CONFIG", "SET", "change-stream", "changes 0 w sx 100")
        must(c, "SADD", "w", "stays", "goes")
        let_expire(c, "w", ["goes"])
        cache.pipeline([["HELLO", 3], ["CLIENT", "TRACKING", "ON"], ["SMEMBERS", "w"]])
        must(watcher, "WATCH", "w")
        must(c, "DEBUG", "SET-ACTIVE-EXPIRE", 1)
        assert cache.read() == [b"invalidate", [b"w"]]
        assert watcher.pipeline([["MULTI"], ["PING"], ["EXEC"]])[2] is None
        harness.wait_for("the change stream names the member", lambda: any(
            {b"sexpired", b"members", b"4:goes"} <= set(words)
            for _, words in c.command("XRANGE", "changes", "-", "+")))
        must(c, "CONFIG", "SET", "change-stream", "")


def fill(c):
    """Every other member of each set expires, each command at another time."""
    must(c, "FLUSHALL")
    must(c, "HSETEX", "hash", "PXAT", FAR_MS, "FIELDS", 1, "f", "v")
    must(c, "CONFIG", "SET", "set-max-intset-entries", 1000)
    for shape in SHAPES:
        names = names_of(shape)
        must(c, "SADD", shape, *names)
        must(c, "COPY", shape, "plain:" + shape)
        if shape == "numbers":
            must(c, "SADDEX", "from", "PXAT", FAR_MS + 2, "MEMBERS", 1, "moved")
            assert c.command("SMOVE", "from", shape, "moved") == 1
        must(c, "SPEXPIREAT", shape, FAR_MS, *counted(names[::2]))
        must(c, "SADDEX", shape, "PXAT", FAR_MS + 1, *counted(names[:1]))
    found = state(c)
    for shape in SHAPES:
        times = {name: -1 if i % 2 else FAR_MS + (i == 0) for i, name in enumerate(names_of(shape))}
        if shape == "numbers":
            times[b"moved"] = FAR_MS + 2
        assert found[0][shape.encode()] == times, shape
    return found


def saved_magic(server):
    must(server, "SAVE")
    with open(os.path.join(server.dir, "dump.rdb"), "rb") as f:
        return f.read(9)


def times_come_back(server):
    with server.connect() as c:
        before = fill(c)
        for dialect in "valkey", "redis":
            must(c, "CONFIG", "SET", "rdb-dialect", dialect)
            assert saved_magic(server) == b"REDIS0017"
            must(c, "DEBUG", "RELOAD", "NOSAVE")
            for shape in SHAPES:
                payload = c.command("DUMP", shape)
                assert (payload[0], payload[-10]) == (35, 17)
                assert c.command("DUMP", "plain:" + shape)[-10] == 10
                must(c, "RESTORE", shape, 0, payload, "REPLACE")
            assert state(c) == before
        for shape in SHAPES:
            assert c.command("MEMORY", "USAGE", shape) > 0
            for words in (["SUNIONSTORE", shape, "plain:" + shape, shape], ["COPY", shape, "copy"],
                          ["SINTERSTORE", "{a}", "copy", shape], ["RENAME", "{a}", "{b}"],
                          ["MOVE", "{b}", 1], ["SELECT", 1],
                          ["COPY", "{b}", shape, "DB", 0, "REPLACE"], ["FLUSHDB"], ["SELECT", 0],
                          ["DEL", "copy"]):
                assert must(c, *words), words
        assert state(c) == before
        must(c, "SWAPDB", 0, 1)
        assert saved_magic(server) == b"REDIS0017"
        must(c, "SWAPDB", 0, 1)
        server.check_region()
        for shape in SHAPES:  # the way back, as the manual tells it
            must(c, "SPERSIST", shape, *counted(c.command("SMEMBERS", shape)))
            must(c, "DEBUG", "RELOAD")  # it forgets the times that are gone, but not the form
            assert c.command("DUMP", shape)[0] == 35 and saved_magic(server) == b"REDIS0017"
            must(c, "RESTORE", shape, 0, c.command("DUMP", shape), "REPLACE")
            must(c, "SUNIONSTORE", shape, shape)
        assert saved_magic(server) == b"REDIS0012"
        must(c, "DEL", "hash")
        assert saved_magic(server) == b"REDIS0010"


def snapshot_has_the_times_of_its_moment(server):
    with server.connect() as c:
        before = fill(c)
        must(c, "CONFIG", "SET", "rdb-key-save-delay", 1000000)
        must(c, "BGSAVE")
        for shape in SHAPES:
            names = names_of(shape)
            must(c, "SPEXPIREAT", "plain:" + shape, FAR_MS, *counted(names[:3]))
            must(c, "SPEXPIREAT", shape, FAR_MS - 5, *counted(names[:2]))
            must(c, "SPERSIST", shape, *counted(names[2:3]))
            must(c, "SPEXPIRE", shape, 1, *counted(names[3:6]))
        must(c, "CONFIG", "SET", "rdb-key-save-delay", 0)
        harness.wait_for("the snapshot is written",
                         lambda: server.info("persistence")["rdb_bgsave_in_progress"] == "0")
        must(c, "DEBUG", "RELOAD", "NOSAVE")
        assert state(c) == before


def tools_keep_the_times(server):
    def cli(*words):
        done = subprocess.run([harness.KVSTASH + "-cli", "-p", str(server.port), *words],
                              capture_output=True, cwd=server.dir, timeout=harness.REPLY_S,
                              check=False)
        assert done.returncode == 0, (words, done.stderr)

    with server.connect() as c:
        fill(c)
        must(c, "DEL", "large", "numbers")
        before = state(c)
        for form, *options in ("json",), ("resp",), ("rdb",), ("rdb", "--commands"):
            cli("export", "--format", form, "all." + form)
            must(c, "FLUSHALL")
            cli("import", *options, "all." + form)
            assert state(c) == before, form
            os.unlink(os.path.join(server.dir, "all." + form))


def main():
    with harness.Kvstash() as server:
        for version in (2, 3):
            expected.play(server, SCRIPT, version)
        if "replies" in sys.argv:
            return
        for case in (draws_are_fair, listeners_are_told, watchers_and_caches_are_told,
                     times_come_back, snapshot_has_the_times_of_its_moment, tools_keep_the_times):
            harness.case(case, server)
    with harness.Kvstash("--appendonly", "yes", "--repl-diskless-sync-delay", 0) as server, \
            harness.Kvstash("--replicaof", "127.0.0.1 %d" % server.port) as replica:
        harness.wait_for("the replica follows",
                         lambda: replica.info("replication")["master_link_status"] == "up")
        harness.case(expired_members_are_hidden, server, replica)


harness.run(main)
