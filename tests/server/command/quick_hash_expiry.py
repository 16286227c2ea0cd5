#!/usr/bin/python3
"""Fields of hashes that expire: replies, events, the sweep, what comes back from the append-only
file, from a snapshot and from DUMP, and what a replica has.

With the argument `replies` it checks only the replies.
"""
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import expected  # noqa: E402
import harness  # noqa: E402

WRONGTYPE = "-WRONGTYPE Operation against a key holding the wrong kind of value"
SCRIPT = r"""
FLUSHALL
HSET h a 1 b 2 c 3 d 4 -> 4
HEXPIREAT h 4000000100 FIELDS 2 a nope -> [1 -2]
HEXPIRETIME h FIELDS 3 a b nope -> [4000000100 -1 -2]
HEXPIREAT h 4000000050 NX FIELDS 2 a b -> [0 1]
HEXPIREAT h 4000000060 XX FIELDS 2 a c -> [1 0]
HEXPIREAT h 4000000060 GT FIELDS 3 a b c -> [0 1 0]
HEXPIREAT h 4000000070 LT FIELDS 3 a b c -> [0 0 1]
HPEXPIREAT h 1999999999999 FIELDS 1 a -> [1]
HPEXPIRETIME h FIELDS 1 a -> [1999999999999]
HEXPIRETIME h FIELDS 1 a -> [2000000000]
HEXPIREAT h 1999999999 FIELDS 1 a -> [1]
HPEXPIRETIME h FIELDS 1 a -> [1999999999000]
HEXPIREAT h 4000000010 FIELDS 2 b b -> [1 1]
HEXPIRE h 0 NX FIELDS 1 b -> [0]
HEXPIRE h 0 FIELDS 1 d -> [2]
HPERSIST h FIELDS 3 a a d -> [1 -1 -2]
OBJECT ENCODING h -> "listpackex"
# options may stand behind the fields
HEXPIREAT h 4000000010 FIELDS 1 a NX -> [1]
HEXPIRE h 10 FIELDS 1 a NX XX -> -ERR xx cannot be combined with the options before it
HEXPIRE h 10 FIELDS 0 a -> -ERR Parameter `numFields` should be greater than 0
HEXPIRE h 10 FIELDS 2 a -> -ERR The `numfields` parameter must match the number of arguments
HEXPIRE h 10 FIELDS 9223372036854775807 a -> -ERR The `numfields` parameter must...
HEXPIRE h 10 FIELDS 1 a b -> -ERR The `numfields` parameter must match the number of arguments
HEXPIRE h 10 FOO 1 a -> -ERR unknown argument: FOO
HEXPIRE h 10 NX XX -> -ERR wrong number...
HGETEX h PXAT 1 FIELDS -> -ERR wrong number...
HEXPIRE h x FIELDS 1 a -> -ERR value is not an integer or out of range
HEXPIRE h -1 FIELDS 1 a -> -ERR invalid expire time, must be >= 0
HPEXPIREAT h 70368744177664 FIELDS 1 a -> -ERR invalid expire time in 'hpexpireat' command
HEXPIRE h 9223372036854775807 FIELDS 1 a -> -ERR invalid expire time in 'hexpire' command
HPEXPIRE h 9223372036854775807 FIELDS 1 a -> -ERR invalid expire time in 'hpexpire' command
HPEXPIREAT h 70368744177663 FIELDS 1 a -> [1]
HEXPIREAT none 4000000010 FIELDS 2 a b -> [-2 -2]
HEXPIRETIME none FIELDS 2 a b -> [-2 -2]
HPERSIST none FIELDS 2 a b -> [-2 -2]
EXISTS none -> 0

# what writes a field takes its expiry away, but for a count
HEXPIREAT h 4000000100 FIELDS 3 a b c
HSET h a 5
HINCRBY h b 1 -> 3
HINCRBYFLOAT h c 0.5 -> "3.5"
HSETNX h c 1 -> 0
HEXPIRETIME h FIELDS 3 a b c -> [-1 4000000100 4000000100]

HGETEX h EXAT 4000000200 FIELDS 3 a b nope -> ["5" "3" nil]
HEXPIRETIME h FIELDS 2 a b -> [4000000200 4000000200]
HGETEX h PERSIST FIELDS 1 a -> ["5"]
HGETEX h FIELDS 2 a b -> ["5" "3"]
HEXPIRETIME h FIELDS 2 a b -> [-1 4000000200]
HGETEX h PXAT 1 FIELDS 2 a a -> ["5" nil]
HGETEX h EX 10 PERSIST FIELDS 1 b -> -ERR persist cannot be combined with the options before it
HGETEX h FIELDS 1 b EX -> -ERR syntax error
HGETEX none EXAT 4000000010 FIELDS 2 a b -> [nil nil]
HGETDEL h FIELDS 3 b b nope -> ["3" nil nil]
HGETDEL h FIELDS 1 c -> ["3.5"]
EXISTS h -> 0
HGETDEL none FIELDS 1 a -> [nil]

HSETEX h EXAT 4000000100 FIELDS 2 a 1 a 2 -> 1
HGETALL h -> ["a" "2"] / {"a" "2"}
HEXPIRETIME h FIELDS 1 a -> [4000000100]
HSETEX h KEEPTTL FIELDS 2 a 3 b 4 -> 1
HEXPIRETIME h FIELDS 2 a b -> [4000000100 -1]
HSETEX h FNX FIELDS 2 a 9 c 9 -> 0
HSETEX h FXX FIELDS 2 a 9 c 9 -> 0
HSETEX h FXX PXAT 4000000050000 FIELDS 1 a 9 -> 1
HSETEX h NX FIELDS 1 a 1 -> 0
HSETEX none XX FIELDS 1 a 1 -> 0
HSETEX h FIELDS 1 a 10 -> 1
HEXPIRETIME h FIELDS 1 a -> [-1]
HSETEX h PXAT 1 FIELDS 2 a 1 new 1 -> 1
HGETALL h -> ["b" "4"] / {"b" "4"}
HSETEX none PXAT 1 FIELDS 1 a 1 -> 1
EXISTS none -> 0
HSETEX h FIELDS 2 a 1 b -> -ERR The `numfields` parameter must match the number of arguments
HSETEX h EX 10 KEEPTTL FIELDS 1 a 1 -> -ERR keepttl cannot be combined with the options before it
HSETEX h EX 10 a b -> -ERR unknown argument: a

DEL h
HSET h a 1 b 2
HPEXPIREAT h 1999999999999 FIELDS 1 a
DEBUG DIGEST-VALUE h -> [+c07db73128914a41e685572f9d83e5ec946f598d]
SET s 1
HEXPIRETIME s FIELDS 1 a -> WRONGTYPE
HEXPIREAT s 4000000010 FIELDS 1 a -> WRONGTYPE
HPERSIST s FIELDS 1 a -> WRONGTYPE
HGETEX s FIELDS 1 a -> WRONGTYPE
HGETDEL s FIELDS 1 a -> WRONGTYPE
HSETEX s FIELDS 1 a 1 -> WRONGTYPE

HSET x a 1 b 2
HEXPIREAT x 4000000100 FIELDS 1 a
COPY x y -> 1
HEXPIRETIME y FIELDS 2 a b -> [4000000100 -1]
RENAME y z
HEXPIRETIME z FIELDS 2 a b -> [4000000100 -1]
MOVE z 3 -> 1
SELECT 3
HEXPIRETIME z FIELDS 2 a b -> [4000000100 -1]
SWAPDB 3 4
SELECT 4
HEXPIRETIME z FIELDS 2 a b -> [4000000100 -1]
SET z string
GET z -> "string"
HSET z a 1 -> -WRONGTYPE...
""".replace("WRONGTYPE\n", WRONGTYPE + "\n")

# DUMP of {a: 1 (or 70 times x), b: 2, c: 3}, where b expires at 1999999999999 and c one second
# earlier: of Redis 8.0.6 as a listpack and as a table, and of Valkey 9.1.2
PAYLOADS = (
    "19ff1f4aa9d10100002c2c00000009008163020301f4181c4aa9d1010000098162020201f4ff1f4aa9d10100"
    "000981610201010001ff0c009ed671c7de55711e",
    "18181c4aa9d10100000343e80162c002000161c3094046017878e03900017878010163c0030c00965c0e4b98"
    "d06cda",
    "16030161c001ffffffffffffffff0162c002ff1f4aa9d10100000163c003181c4aa9d10100005000dcc555bf"
    "8f62a977")

# No sweep: what has expired is still there, but nobody sees it.
HIDDEN = r"""
FLUSHALL
DEBUG SET-ACTIVE-EXPIRE 0 -> +OK
HSET h a 1 b 2 c 3 d 4 e 5 f 6
HPEXPIRE h 1 FIELDS 6 a b c d e f -> [1 1 1 1 1 1]
DEBUG SLEEP 0.02
HLEN h -> 6
HGETALL h -> [] / {}
HKEYS h -> []
HVALS h -> []
HMGET h a b -> [nil nil]
HEXISTS h a -> 0
HSTRLEN h a -> 0
HRANDFIELD h -> nil
HRANDFIELD h 5 -> []
HRANDFIELD h -5 -> []
HSCAN h 0 -> ["0" []]
HTTL h FIELDS 1 a -> [-2]
HGETDEL h FIELDS 1 a -> [nil]
HDEL h b -> 0
HINCRBY h c 10 -> 10
HSETNX h d 9 -> 1
HSET h e 7 -> 1
HTTL h FIELDS 3 c d e -> [-1 -1 -1]
HLEN h -> 4
HRANDFIELD h 5 WITHVALUES -> ...
# the log has its HDEL in front of the SORT
HSETEX w PX 1 FIELDS 1 x 5
RPUSH l w
DEBUG SLEEP 0.02
SORT l BY nosort GET *->x -> [nil]
EXISTS w -> 1
SORT l BY nosort GET *->x STORE d -> 1
LRANGE d 0 -1 -> [""]
EXISTS w -> 0
DEBUG SET-ACTIVE-EXPIRE 1 -> +OK
"""

EVENTS = """HSET e a 1 b 2 c 3: hset
HEXPIRE e 100 FIELDS 2 a nope: hexpire
HEXPIRE e 100 NX FIELDS 1 a:
HPERSIST e FIELDS 1 a: hpersist
HPERSIST e FIELDS 1 a:
HGETEX e EX 100 FIELDS 1 a: hexpire
HGETEX e PERSIST FIELDS 1 a: hpersist
HGETEX e FIELDS 1 a:
HSETEX e EX 100 FIELDS 1 a 1: hset hexpire
HSETEX e PXAT 1 FIELDS 1 a 1: hset hdel
HEXPIRE e 0 FIELDS 1 b: hdel
HGETDEL e FIELDS 1 c: hdel del
HSETEX e PX 1 FIELDS 2 a 1 b 2: hset hexpire hexpired del"""


def time_left(server):
    """In seconds it is rounded up, unlike that of keys."""
    with server.connect() as c:
        c.command("HSET", "t", "a", 1)
        for request, unit in (("HEXPIRE", 1), ("HPEXPIRE", 1000)):
            assert c.command(request, "t", 1000 * unit, "FIELDS", 1, "a") == [1]
            ms = c.command("HPTTL", "t", "FIELDS", 1, "a")[0]
            assert 900000 < ms <= 1000000
            assert 900 < c.command("HTTL", "t", "FIELDS", 1, "a")[0] <= (ms + 999) // 1000
        for option, unit in (("EX", 1), ("PX", 1000)):
            c.command("HSETEX", "t", option, 1000 * unit, "FIELDS", 1, "a", 1)
            assert 900 < c.command("HTTL", "t", "FIELDS", 1, "a")[0] <= 1000
            c.command("HGETEX", "t", option, 2000 * unit, "FIELDS", 1, "a")
            assert 1900 < c.command("HTTL", "t", "FIELDS", 1, "a")[0] <= 2000


def events_are_told(server):
    """The class x alone is enough for hexpired."""
    with server.connect() as listener, server.connect() as c:
        server.command("CONFIG", "SET", "notify-keyspace-events", "Kghx")
        listener.command("SUBSCRIBE", "__keyspace@0__:e")
        for line in EVENTS.split("\n"):
            request, events = line.split(":")
            reply = c.command(*request.split())
            assert not isinstance(reply, harness.Error), reply
            for event in events.split():
                assert listener.read()[2] == event.encode(), line
        server.command("CONFIG", "SET", "notify-keyspace-events", "Kx")
        c.command("HSETEX", "e", "PX", 1, "FIELDS", 1, "a", 1)
        assert listener.read()[2] == b"hexpired"


def fill(c):
    """Hashes in each encoding, with and without expiries."""
    c.command("FLUSHALL")
    for name, n in (("small", 3), ("middle", 300), ("large", 3000)):
        words = [w + str(i) for i in range(n) for w in ("f", "v")]
        c.command("HSET", name, *words)
        c.command("HPEXPIREAT", name, 1999999999999, "FIELDS", 2, "f0", "f1")
        c.command("HSET", "plain:" + name, *words)
    c.command("HSET", "large", "long", "z" * 100000, "longer", "y" * 90000)
    c.command("HPEXPIREAT", "large", 1999999999000, "FIELDS", 1, "long")


def state(c):
    return c.command("DEBUG", "DIGEST"), [
        c.command("HPEXPIRETIME", name, "FIELDS", 4, "f0", "f1", "f2", "long")
        for name in ("small", "middle", "large")]


def others_values_are_taken(server):
    for payload in PAYLOADS:
        assert server.command("RESTORE", "theirs", 0, bytes.fromhex(payload), "REPLACE") == "OK"
        assert server.command("HPEXPIRETIME", "theirs", "FIELDS", 3, "a", "b", "c") == [
            -1, 1999999999999, 1999999999000]
        assert server.command("HMGET", "theirs", "b", "c") == [b"2", b"3"]


def comes_back(server):
    """From a snapshot, the log, a payload of either dialect, and a replica."""
    with server.connect() as c:
        fill(c)
        before = state(c)
        assert before[1][2] == [1999999999999, 1999999999999, -1, 1999999999000]
        for dialect, magic in (("redis", b"REDIS0012"), ("valkey", b"VALKEY080")):
            c.command("CONFIG", "SET", "rdb-dialect", dialect)
            assert c.command("DEBUG", "RELOAD") == "OK"
            with open(os.path.join(server.dir, "dump.rdb"), "rb") as f:
                assert f.read(9) == magic
            assert state(c) == before
            for name in ("small", "middle", "large"):
                payload = c.command("DUMP", name)
                assert c.command("RESTORE", name, 0, payload, "REPLACE") == "OK"
            assert state(c) == before
        assert c.command("DEBUG", "LOADAOF") == "OK"
        assert state(c) == before
        c.command("DEL", "small", "middle", "large")
        c.command("SAVE")
        with open(os.path.join(server.dir, "dump.rdb"), "rb") as f:
            assert f.read(9) == b"REDIS0010", "without expiries an older server reads it"


def replica_agrees(server):
    with harness.Kvstash("--replicaof", "127.0.0.1 %d" % server.port) as replica:
        with server.connect() as c, replica.connect() as r:
            fill(c)
            for i in range(200):
                key = "h%d" % (i % 20)
                c.command("HSETEX", key, "PX", 1 + i % 50, "FIELDS", 2, "a%d" % i, i, "b", 1)
                c.command("HINCRBYFLOAT", key, "b", "0.5")
                c.command("HINCRBY", key, "a%d" % (i - 20), 2)
                c.command("HSETNX", key, "a%d" % (i - 40), 3)
            harness.wait_for("fields have gone",
                             lambda: server.info("stats")["expired_subkeys"] != "0")
            time.sleep(0.3)
            harness.wait_for("the replica has the same", lambda: state(r) == state(c))
            before = state(c)
            assert c.command("DEBUG", "LOADAOF") == "OK"
            assert state(c) == before


def counted(c):
    """Hashes with fields that expire, as INFO tells them: in Redis's word, and in Valkey's."""
    words = c.command("INFO", "keyspace").split(b":")[-1].split(b",")
    counts = dict(word.split(b"=") for word in words)  # 7.0.15 tells no 0
    stats = c.command("INFO", "stats").split(b"\nkeys_with_volatile_items:")[1]
    return [int(counts.get(b"subexpiry", 0)), int(stats.split()[0])]


def small_hashes_are_counted_at_once(server):
    """A hash of a few fields counts while one of them has an expiry."""
    with server.connect() as c:
        c.command("FLUSHALL")
        c.command("HSET", "h", "a", 1, "b", 2, "c", 3)
        assert counted(c) == [0, 0]
        for request in ("HPERSIST h FIELDS 2 a b", "HSET h a 1 b 2",
                        "HGETEX h PERSIST FIELDS 2 a b", "HDEL h a b",
                        "HGETDEL h FIELDS 2 a b", "SET h 1"):
            c.command("HSETEX", "h", "EX", 100, "FIELDS", 1, "a", 1)
            c.command("HSETEX", "h", "EX", 200, "FIELDS", 1, "b", 1)
            assert counted(c) == [1, 1]
            c.command(*request.split())
            assert counted(c) == [0, 0], request


def sweep_comes(server):
    """Fields of many hashes and of a large one go by themselves, and INFO counts."""
    with server.connect() as c:
        c.command("FLUSHALL")
        c.command("HSETEX", "", "PX", 30, "FIELDS", 1, "f", "v" * 100)  # large, and without a name
        for i in range(100):
            c.command("HSETEX", "s%d" % i, "PX", 1 + i, "FIELDS", 2, "a", 1, "b", 2)
        c.command("HSET", "big", *[w for i in range(20000) for w in ("f%d" % i, "v")])
        c.command("HPEXPIRE", "big", 50, "FIELDS", 10000, *["f%d" % i for i in range(10000)])
        c.command("HEXPIRE", "big", 1000, "FIELDS", 1, "f15000")
        harness.wait_for("they have gone",
                         lambda: [c.command("HLEN", "big"), c.command("DBSIZE")] == [10000, 1])
        assert counted(c) == [1, 1]
        c.command("HPERSIST", "big", "FIELDS", 1, "f15000")
        assert c.command("HGET", "big", "f15000") == b"v"
    server.check_region()


def few_expired_fields_delay_nobody(server):
    """A large hash is not looked through at each request while some of its fields have expired."""
    with server.connect() as c:
        c.command("FLUSHALL")
        c.command("DEBUG", "SET-ACTIVE-EXPIRE", "0")
        for part in range(0, 100000, 20000):
            c.command("HSET", "h", *[w for i in range(part, part + 20000) for w in ("f%d" % i, "")])
        c.command("HPEXPIRE", "h", 1, "FIELDS", 1, "f0")
        time.sleep(0.01)
        before = server.busy_s()
        for request in (["HRANDFIELD", "h"], ["HRANDFIELD", "h", 9], ["HRANDFIELD", "h", -9]):
            replies = c.pipeline([request] * 100)
            assert all(len(reply) == 9 or len(request) == 2 for reply in replies)
            assert b"f0" not in [f for reply in replies for f in reply]
        assert server.busy_s() - before < 0.5
        # nearly all have: HSCAN comes back before it has found one that has not
        c.command("HPEXPIRE", "h", 1, "FIELDS", 99990, *["f%d" % i for i in range(99990)])
        time.sleep(0.01)
        cursor, found, calls = b"0", set(), 0
        while calls == 0 or cursor != b"0":
            cursor, some = c.command("HSCAN", "h", cursor, "NOVALUES")
            found.update(some)
            calls += 1
        last = {b"f%d" % i for i in range(99990, 100000)}
        assert found == last and calls > 20, calls
        for count in (10, 99, -50):
            assert set(c.command("HRANDFIELD", "h", count)) <= last
        assert set(c.command("HRANDFIELD", "h", 10)) == last
        assert c.command("HRANDFIELD", "h") in last
        c.command("DEBUG", "SET-ACTIVE-EXPIRE", "1")


def main():
    with harness.Kvstash("--appendonly", "yes") as server:
        for version in (2, 3):
            expected.play(server, SCRIPT, version)
            expected.play(server, HIDDEN, version)
        time_left(server)
        if "replies" in sys.argv:
            return
        events_are_told(server)
        small_hashes_are_counted_at_once(server)
        sweep_comes(server)
        few_expired_fields_delay_nobody(server)
        others_values_are_taken(server)
        comes_back(server)
        replica_agrees(server)
        server.check_region()


harness.run(main)
