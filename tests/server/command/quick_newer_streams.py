#!/usr/bin/python3
"""XNACK, XREADGROUP with CLAIM, MAXCOUNT and MAXSIZE, and producers' ids (XADD with IDMP): replies,
and what comes back from the log, a snapshot, a copy and a replica.

With the argument `replies` it checks only the replies.
"""
import contextlib
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import expected  # noqa: E402
import harness  # noqa: E402

# Three entries that c has read.
READ = """
DEL s
XADD s 1 f 1
XADD s 2 f 2
XADD s 3 f 3
XGROUP CREATE s g 0
XREADGROUP GROUP g c STREAMS s >
"""

NACK = (
    READ
    + """
XNACK s g FAIL IDS 1 9-9 -> 0
XNACK s g SILENT IDS 2 1 2 -> 2
XNACK s g FAIL IDS 2 1 1 -> 2
XPENDING s g - + 9 c -> [["3-0" "c" ...
XPENDING s g - + 2 -> [["1-0" "" -1 0] ["2-0" "" -1 0]]
XNACK s g FATAL IDS 1 2 -> 1
XNACK s g FAIL IDS 1 2 RETRYCOUNT 7 -> 1
XPENDING s g IDLE 99999999 - + 9 -> [["1-0" "" -1 0] ["2-0" "" -1 7]]
XPENDING s g -> [3 "1-0" "3-0" [["c" "1"]]]
XGROUP DELCONSUMER s g c -> 1
XPENDING s g -> [2 "1-0" "2-0" []]
XCLAIM s g d 99999999 1 JUSTID -> ["1-0"]
XAUTOCLAIM s g d 99999999 0 -> ["0-0" [["2-0" ["f" "2"]]] []]
XNACK s g FAIL FORCE IDS 2 3 9 -> 1
XPENDING s g - + 9 d -> [["1-0" "d" ...
XDEL s 3
XCLAIM s g d 0 3 -> []
XPENDING s g -> [2 "1-0" "2-0" [["d" "2"]]]
XNACK s g MEH IDS 1 1 -> -ERR mode must be SILENT, FAIL, or FATAL
XNACK s g FAIL IDS 0 1 -> -ERR numids must be a positive integer
XNACK s g FAIL IDS 2 1 -> -ERR number of IDs doesn't match numids
XNACK s g FAIL IDS 1 1 2 -> -ERR Unrecognized XNACK option '2'
XNACK s g FAIL IDS 1 x -> -ERR Invalid stream ID specified as stream command argument
XNACK s g FAIL IDS 1 1 RETRYCOUNT -1 -> -ERR Invalid RETRYCOUNT value, must be >= 0
XNACK s g FAIL FORCE RETRYCOUNT 5 -> -ERR syntax error, expected IDS keyword
XNACK s h FAIL IDS 1 1 -> -NOGROUP ...
XNACK none g FAIL IDS 1 1 -> -NOGROUP ...
"""
)

CLAIM = (
    READ
    + """
XADD s 4 f 4
XREADGROUP GROUP g d CLAIM 99999999 COUNT 1 STREAMS s > -> [["s" [["4-0" ["f" "4"] 0 0]]]] / {"s" \
[["4-0" ["f" "4"] 0 0]]}
XREADGROUP GROUP g d CLAIM 99999999 STREAMS s > -> nil*
# those given back first, in that order; then the longest idle
XCLAIM s g c 0 3 IDLE 5000000 JUSTID
XNACK s g FAIL IDS 2 2 1
XREADGROUP GROUP g d CLAIM 50000 COUNT 1 STREAMS s > -> [["s" [["2-0" ["f" "2"] ... / {"s" \
[["2-0" ["f" "2"] ...
XREADGROUP GROUP g d CLAIM 50000 COUNT 1 STREAMS s > -> [["s" [["1-0" ["f" "1"] ... / {"s" \
[["1-0" ["f" "1"] ...
XREADGROUP GROUP g d CLAIM 50000 STREAMS s > -> [["s" [["3-0" ["f" "3"] 50... / {"s" [["3-0" ["f" \
"3"] 50...
XPENDING s g -> [4 "1-0" "4-0" [["d" "4"]]]
XREADGROUP GROUP g d CLAIM 0 COUNT 1 STREAMS s 0 -> [["s" [["1-0" ["f" "1"]]]]] / {"s" [["1-0" \
["f" "1"]]]}
XREADGROUP GROUP g d CLAIM x STREAMS s > -> -ERR min-idle-time is not an integer
XREADGROUP GROUP g d CLAIM -1 STREAMS s > -> -ERR min-idle-time must be a positive integer
XREAD CLAIM 1 STREAMS s 0 -> -ERR The CLAIM option is only supported by XREADGROUP. You called \
XREAD instead.
"""
)

MOST = (
    READ
    + """
DEL t
XADD t 1 f v
XADD t 2 f v
XREAD MAXCOUNT 4 STREAMS s t 0 0 -> [["s" [["1-0" ["f" "1"]] ["2-0" ["f" "2"]] ["3-0" ["f" \
"3"]]]] ["t" [["1-0" ["f" "v"]]]]] / ...
XREAD MAXCOUNT 2 COUNT 1 STREAMS s t 0 0 -> [["s" [["1-0" ["f" "1"]]]] ["t" [["1-0" ["f" "v"]]]]] \
/ ...
XREAD MAXSIZE 1 STREAMS s t 0 0 -> [["s" [["1-0" ["f" "1"]]]]] / {"s" [["1-0" ["f" "1"]]]}
XREAD MAXCOUNT 1 COUNT 2 STREAMS s 0 -> -ERR MAXCOUNT must be greater than or equal to COUNT
XREAD MAXCOUNT 0 STREAMS s 0 -> -ERR MAXCOUNT must be a positive integer
XREAD MAXSIZE 0 STREAMS s 0 -> -ERR MAXSIZE must be a positive integer
XGROUP CREATE t g 0
XREADGROUP GROUP g c MAXSIZE 1 STREAMS t > -> [["t" [["1-0" ["f" "v"]]]]] / {"t" [["1-0" ["f" \
"v"]]]}
XPENDING t g -> [1 "1-0" "1-0" [["c" "1"]]]
"""
)

# Each of these meets a pending id whose entry was deleted.
DELETED = """XNACK s g FAIL IDS 2 1 2
XNACK s g SILENT FORCE IDS 1 1
XCLAIM s g d 0 1
XCLAIM s g d 0 1 FORCE JUSTID
XAUTOCLAIM s g d 0 0
XREADGROUP GROUP g c STREAMS s 0
XREADGROUP GROUP g d CLAIM 0 STREAMS s >
XACK s g 1"""

IDMP = """
DEL s
XADD s IDMP "" 1 * f v -> -ERR IDMP requires a non-empty producer ID
XADD s IDMP p "" * f v -> -ERR IDMP requires a non-empty idempotent ID
XADD s IDMPAUTO "" * f v -> -ERR IDMPAUTO requires a non-empty producer ID
XADD s IDMP p 1 1-1 f v -> -ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs
XADD s IDMP p 1 IDMPAUTO q * f v -> -ERR syntax error, IDMP/IDMPAUTO specified multiple times
XADD s NOMKSTREAM IDMP p 1 * f v -> nil
XCFGSET s IDMP-DURATION 5 -> -ERR no such key
XIDMPRECORD s p 1 1-1 -> -ERR no such key
XADD s * f v
XCFGSET s -> -ERR At least one parameter must be specified
XCFGSET s IDMP-DURATION -> -ERR syntax error
XCFGSET s IDMP-DURATION 86401 -> -ERR IDMP-DURATION must be between 1 and 86400
XCFGSET s IDMP-MAXSIZE 0 -> -ERR IDMP-MAXSIZE must be between 1 and 10000
XCFGSET s IDMP-MAXSIZE 3 IDMP-DURATION 60 -> +OK
XIDMPRECORD s p 1 1-1 -> +OK
XADD s IDMP p 1 * f v
XIDMPRECORD s p "" 1-1 -> -ERR ...
"""


# What was trimmed unread is no work that is left.
LAG = """
DEL s
XADD s 1 f v
XADD s 2 f v
XADD s 3 f v
XGROUP CREATE s g 0
XTRIM s MAXLEN 2 -> 1
XINFO GROUPS s -> [["name" "g" "consumers" 0 "pending" 0 "last-delivered-id" "0-0" "entries-read" \
nil "lag" 2]] / ...
"""


def xinfo(c, key="s"):
    reply = c.command("XINFO", "STREAM", key)
    return reply if isinstance(reply, dict) else dict(zip(reply[::2], reply[1::2]))


def producers_are_heard_once(server):
    with server.connect() as c:

        def add(producer, iid, *more):
            return c.command("XADD", "s", "IDMP", producer, iid, *more, "*", "f", "v")

        def same(*fields):
            return c.command("XADD", "s", "IDMPAUTO", "p", "*", *fields)

        c.command("DEL", "s")
        first = add("p", "a")
        assert add("p", "a") == first != add("q", "a")
        assert add("p", "a", "MAXLEN", "~", "100", "KEEPREF") == first
        assert same("f", "1", "g", "2") == same("g", "2", "f", "1") != same("f", "2", "g", "1")
        info = xinfo(c)
        assert [
            info[b"%s" % n]
            for n in (
                b"pids-tracked",
                b"iids-tracked",
                b"iids-added",
                b"iids-duplicates",
                b"length",
            )
        ] == [2, 4, 4, 3, 4], info
        # only the last three of a producer
        assert c.command("XCFGSET", "s", "IDMP-MAXSIZE", "3") == "OK"
        ids = [add("p", i) for i in range(4)]
        assert [add("p", i) for i in (1, 2, 3)] == ids[1:]
        assert add("p", 0) != ids[0]
        # and for a second; producers that are silent go
        assert c.command("XCFGSET", "s", "IDMP-DURATION", "1") == "OK"
        old = add("old", "1")
        time.sleep(1.1)
        assert add("old", "1") != old
        for i in range(50):
            add("p%d" % i, "1")
        time.sleep(1.1)
        for i in range(300):
            add("new", i)
        assert xinfo(c)[b"pids-tracked"] < 10


# What is to be the same wherever the stream comes from.
def a_client_waits_with_all_options(server):
    """No waiting client leaves a longer command at its key."""
    with server.connect() as c, server.connect() as waiter:
        c.pipeline([["DEL", "s"], ["XGROUP", "CREATE", "s", "g", "$", "MKSTREAM"]])
        number = waiter.command("CLIENT", "ID")
        waiter.send(*"XREADGROUP GROUP g c COUNT 1 MAXCOUNT 2 MAXSIZE 9999 CLAIM 99999 NOACK "
                    "BLOCK 0 STREAMS s >".split())
        harness.wait_for(
            "it waits", lambda: b"flags=b" in c.command("CLIENT", "LIST", "ID", number))
        added = c.command("XADD", "s", "*", "f", "v")
        assert waiter.read()[0][1][0][0] == added


def state(c, key="s"):
    info = xinfo(c, key)
    return [
        c.command("XRANGE", key, "-", "+"),
        c.command("XPENDING", key, "g"),
        [row[:2] + row[3:] for row in c.command("XPENDING", key, "g", "-", "+", "99")],
        [
            info.get(n)  # a stream without idempotent ids has none of them
            for n in (
                b"idmp-duration",
                b"idmp-maxsize",
                b"pids-tracked",
                b"iids-tracked",
                b"iids-added",
            )
        ],
    ]


def make_state(server):
    expected.play(server, READ, 2)
    with server.connect() as c:
        c.pipeline(
            [
                ["XGROUP", "CREATECONSUMER", "s", "g", ""],
                ["XNACK", "s", "g", "FATAL", "IDS", "1", "2"],
                ["XCLAIM", "s", "g", "", "0", "3"],
                ["XNACK", "s", "g", "FAIL", "IDS", "1", "1"],
                ["XCFGSET", "s", "IDMP-DURATION", "500", "IDMP-MAXSIZE", "700"],
            ]
        )
        return [
            c.command("XADD", "s", "IDMP", "p%d" % (i % 3), i, "*", "f", "v") for i in range(900)
        ]


def it_survives(server):
    """The log, the same written anew, a snapshot, DUMP, COPY."""
    ids = make_state(server)
    with server.connect() as c:
        before = state(c)
        assert before[3] == [500, 700, 3, 900, 900], before[3]
        assert before[2][:3] == [[b"1-0", b"", 1], [b"2-0", b"", 2**63 - 1], [b"3-0", b"", 2]]
        c.command("COPY", "s", "copy")
        c.command("RESTORE", "dumped", "0", c.command("DUMP", "s"))
        assert state(c, "copy") == before == state(c, "dumped")

    def rewrite():
        server.command("BGREWRITEAOF")
        harness.wait_for(
            "the log is written anew",
            lambda: all(
                server.info("persistence")[name] == "0"
                for name in ("aof_rewrite_in_progress", "aof_rewrite_scheduled")
            ),
        )

    for prepare in (lambda: None, rewrite):
        prepare()
        assert server.command("DEBUG", "LOADAOF") == "OK"
        with server.connect() as c:
            assert state(c) == before
    for order in ("LOADAOF", "RELOAD"):
        assert server.command("DEBUG", order) == "OK"
        with server.connect() as c:
            assert state(c) == before, order
            assert c.command("XADD", "s", "IDMP", "p1", "4", "*", "f", "v") == ids[4]


def deleted_entries_are_the_same_in_the_log(server):
    for request in DELETED.split("\n"):
        expected.play(server, READ + "XDEL s 1", 2)
        with server.connect() as c:
            c.command(*request.split())
            before = state(c)
            assert c.command("DEBUG", "LOADAOF") == "OK"
            assert state(c) == before, request
            if "XNACK" in request:
                assert [row[0] for row in before[2]] == [b"2-0", b"3-0"], before


def a_consumer_without_a_name_keeps_its_entries(server):
    """Files tell of an entry that was given back by an empty name and the time 0."""
    def owners(c, key="s"):
        consumers = c.command("XINFO", "CONSUMERS", key, "g")
        return [row[:4] for row in consumers], c.command("XPENDING", key, "g", "-", "+", 9, "")

    for options in "TIME 0", "TIME 0 RETRYCOUNT 2 FORCE", "TIME 0 FORCE JUSTID", "TIME 1":
        expected.play(server, READ, 2)
        with server.connect() as c:
            c.command("XCLAIM", "s", "g", "", "0", "2", *options.split())
            c.command("RESTORE", "dumped", 0, c.command("DUMP", "s"), "REPLACE")
            found = [owners(c), owners(c, "dumped")]
            for order in "LOADAOF", "RELOAD":
                assert c.command("DEBUG", order) == "OK"
                found.append(owners(c))
        for consumers, pending in found:
            assert [b"name", b"", b"pending", 1] in consumers, (options, found)
            assert [row[0] for row in pending if row[2] > 0] == [b"2-0"], (options, found)


def processor_s(server):
    """Seconds that the workers have used."""
    ticks = 0
    for pid in harness.children_of(server.process.pid):
        with open("/proc/%d/stat" % pid, encoding="ascii") as f:
            name, _, rest = f.read().partition(") ")
            if "kv-worker" in name:
                ticks += sum(map(int, rest.split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def many_may_wait(server):
    """Each looks for itself after a second, and not for all others; and who adds an entry does not
    look through what is pending for each of them."""
    for pending in 0, 4000:
        expected.play(server, READ + "XACK s g 1 2 3", 2)
        with contextlib.ExitStack() as stack:
            c, *waiting = [stack.enter_context(server.connect()) for _ in range(301)]
            c.pipeline([["XADD", "s", "*", "f", "v"]] * pending)
            c.command("XREADGROUP", "GROUP", "g", "busy", "STREAMS", "s", ">")
            for i, w in enumerate(waiting):
                w.send(
                    "XREADGROUP",
                    "GROUP",
                    "g",
                    "w%d" % i,
                    "BLOCK",
                    "60000",
                    "CLAIM",
                    "60000",
                    "STREAMS",
                    "s",
                    ">",
                )
            harness.wait_for(
                "they wait", lambda: server.info("clients")["blocked_clients"] == "300"
            )
            before = processor_s(server)
            if pending:
                for _ in range(20):
                    c.command("XADD", "s", "*", "f", "v")
                harness.wait_for(
                    "each gives one client something",
                    lambda: server.info("clients")["blocked_clients"] == "280",
                )
            else:
                time.sleep(1.5)
            used = processor_s(server) - before
            assert used < 0.15, (pending, used)


def redis_reads_it(server):
    """A snapshot stays readable for Redis 7.0: what was given back has a consumer without a
    name."""
    make_state(server)
    with server.connect() as c, harness.Redis() as redis:
        dump = c.command("DUMP", "s")
        assert redis.command("RESTORE", "s", "0", dump) == "OK"
        assert redis.command("XPENDING", "s", "g")[:3] == c.command("XPENDING", "s", "g")[:3]
        assert redis.command("XLEN", "s") == 903


def waiting_clients_get_what_is_given_back(server):
    expected.play(server, READ, 2)
    with server.connect() as waits, server.connect() as c:

        def ask(*options):
            waits.send("XREADGROUP", "GROUP", "g", "d", *options, "STREAMS", "s", ">")

        ask("BLOCK", "0", "CLAIM", "1000000")
        harness.wait_for("it waits", lambda: server.info("clients")["blocked_clients"] == "1")
        assert c.command("XNACK", "s", "g", "FAIL", "IDS", "1", "2") == 1
        assert waits.read()[0][1][0][0] == b"2-0"
        # nobody does anything, and the time comes
        began = time.monotonic()
        c.command("XCLAIM", "s", "g", "c", "0", "1", "2", "3")
        ask("BLOCK", "0", "CLAIM", "300")
        assert len(waits.read()[0][1]) == 3
        assert time.monotonic() - began >= 0.299  # the server counts whole milliseconds
        ask("BLOCK", "200", "CLAIM", "1000000")
        assert waits.read() is None


def who_asks_is_there(server):
    """A consumer that got nothing is one, too, and the log tells."""
    expected.play(
        server,
        """
        DEL s
        XGROUP CREATE s g 0 MKSTREAM
        XREADGROUP GROUP g reads STREAMS s > -> nil*
        XCLAIM s g claims 0 1-1 -> []
        XAUTOCLAIM s g sweeps 0 0 -> ["0-0" [] []]
    """,
        2,
    )
    with server.connect() as waits, server.connect() as c:
        waits.send("XREADGROUP", "GROUP", "g", "waits", "BLOCK", "9000", "STREAMS", "s", ">")

        def names():
            return [row[1] for row in c.command("XINFO", "CONSUMERS", "s", "g")]

        harness.wait_for("it waits", lambda: server.info("clients")["blocked_clients"] == "1")
        assert names() == [b"claims", b"reads", b"sweeps", b"waits"], names()
        c.command("XADD", "s", "1", "f", "v")
        assert waits.read()[0][1][0][0] == b"1-0"
        assert server.command("DEBUG", "LOADAOF") == "OK"
        assert len(names()) == 4


def idle_streams_free_their_ids():
    """Without a client's help, and without a change that a client could see."""
    with harness.Kvstash(workers=1) as server, server.connect() as c:
        for key, duration_s in ("idle", 1), ("lasting", 86400):
            c.command("XADD", key, "1", "f", "v")
            c.command("XCFGSET", key, "IDMP-DURATION", duration_s)
        ids = [("p%d" % (i % 30), "%01000d" % i) for i in range(600)]
        added = c.command("XADD", "lasting", "IDMP", *ids[0], "*", "f", "v")
        c.pipeline([("XADD", "idle", "IDMP", *each, "*", "f", "v") for each in ids])
        c.command("WATCH", "idle", "lasting")
        harness.wait_for("freed", lambda: c.command("MEMORY", "USAGE", "idle") < 100000)
        assert c.pipeline([["MULTI"], ["XLEN", "idle"], ["EXEC"]])[-1] == [601]
        assert c.command("XADD", "lasting", "IDMP", *ids[0], "*", "f", "v") == added


def main():
    newest = harness.Kvstash("--appendonly", "yes", "--enable-debug-command", "yes")
    newest.announced = None
    with newest as server:
        for version in (2, 3):
            for script in (NACK, CLAIM, MOST, IDMP, LAG):
                expected.play(server, script, version)
        if "replies" in sys.argv:
            return
        producers_are_heard_once(server)
        waiting_clients_get_what_is_given_back(server)
        a_client_waits_with_all_options(server)
        redis_reads_it(server)
        who_asks_is_there(server)
        it_survives(server)
        deleted_entries_are_the_same_in_the_log(server)
        a_consumer_without_a_name_keeps_its_entries(server)
        many_may_wait(server)
    idle_streams_free_their_ids()


harness.run(main)
