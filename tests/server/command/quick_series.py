#!/usr/bin/python3
"""Time series: replies (series.txt), payloads good and damaged, limits, rights, and what
the log and snapshots keep of rules.

With the argument `replies` it checks only the replies.
"""
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import expected  # noqa: E402
import harness  # noqa: E402
import series_payload as written  # noqa: E402
import values_dump  # noqa: E402

FOLDER = os.path.dirname(os.path.abspath(__file__))
CHUNKS = [[(10, 1.5), (20, -2.0), (25, 0.1)], [(2**40, 7.0)]]
SHOWN = [[10, "1.5"], [20, "-2"], [25, "0.1"], [2**40, "7"]]
# Their open buckets start at 2^40, and have the values 3 and 5.
RULES = [[b"d", 16, 0, 4, 2**40, 1, 8.0, 2.0, 0],
         [b"e", 16, 0, 13, 2**40, 1, 8.0, 2**40 + 2, 5.0, 2**40, 2**40 + 16,
          2**40, 2**40 + 2, 1, 2, 0]]


def refused(reply, words):
    return isinstance(reply, harness.Error) and words in reply.text


def restore(c, key, version, parts):
    payload = values_dump.payload(written.encode(version, parts))
    return c.command("RESTORE", key, 0, payload, "REPLACE")


def link(c, source, *destinations):
    c.pipeline([["DEL", source, *destinations], ["TS.CREATE", source]])
    for key in destinations:
        assert c.pipeline([["TS.CREATE", key], ["TS.CREATERULE", source, key, "AGGREGATION", "sum",
                                                10]]) == ["OK", "OK"]


def info(c, key, field):
    fields = c.command("TS.INFO", key)
    return fields[fields.index(field) + 1]


def check_payloads(c):
    for version in 7, 8, 9:
        for plain in False, True:
            assert restore(c, "k", version, written.series(version, CHUNKS, plain)) == "OK"
            assert c.command("TS.RANGE", "k", "-", "+") == SHOWN
            assert c.command("TS.QUERYINDEX", "site=north") == [b"k"]
    link(c, "k", "d", "e")
    assert restore(c, "k", 9, written.series(9, CHUNKS, rules=RULES)) == "OK"
    assert [c.command("TS.GET", key, "LATEST") for key in "de"] == [[2**40, "4"]] * 2
    # Only a value with NaN needs a version that Redis 8.0 does not read.
    for change, version in (["TS.ADD", "k", 11, "nan"], 9), (["TS.DEL", "k", 11, 11], 8):
        c.command(*change)
        assert c.command("DUMP", "k").startswith(written.type_id(version))
    assert restore(c, "k", 8, written.series(8, CHUNKS, policy=0)) == "OK"
    c.command("CONFIG", "SET", "ts-duplicate-policy", "sum")
    assert c.command("TS.ADD", "k", 10, 1) == 10 and info(c, "k", "duplicatePolicy") == "sum"
    c.command("CONFIG", "SET", "ts-duplicate-policy", "block")


def check_damaged(server, c):
    assert refused(restore(c, "k", 8, written.series(8, CHUNKS[::-1])), "ERR")
    too_large = written.series(8, CHUNKS, labels=(b"a", b"x" * 5000))
    assert refused(restore(c, "k", 8, too_large), "4 KiB")
    rng, taken = random.Random(1), 0
    for _ in range(80):
        parts = written.series(9, CHUNKS, rng.random() < 0.3, rules=RULES)
        for at in rng.sample(range(len(parts)), rng.randint(1, 2)):
            parts[at] = rng.choice({
                int: (0, 1, 13, 16, 2**31, 2**63 - 1, 2**63, 2**64 - 1, b""),
                float: (float("nan"), float("inf"), -1.0, 1e300, 0),
                bytes: (b"", b"k", b"d", rng.randbytes(24), b"\xff" * 40)}[type(parts[at])])
        link(c, "k", "d", "e")
        if restore(c, "k", 9, parts) == "OK":
            taken += 1
            replies = c.pipeline([["TS.ADD", "k", 2**40 + 99, 1], ["TS.ADD", "k", 12, 1],
                                  ["TS.GET", "e", "LATEST"], ["TS.DEL", "k", 20, "+"],
                                  ["RENAME", "k", "r"], ["DUMP", "r"]])
            assert c.command("RESTORE", "r", 0, replies[-1], "REPLACE") == "OK"
    assert 10 < taken < 70, taken
    server.check_region()


def check_limits(c):
    assert refused(c.command("TS.CREATE", "l", "LABELS", "a", "x" * 70000), "4 KiB")
    assert c.command("EXISTS", "l") == 0
    long_name = "n" * 2047
    link(c, "raw", long_name)
    assert c.command("TS.ALTER", long_name, "LABELS", "a", "x" * 4088) == "OK"
    c.pipeline([["TS.ADD", "raw", 10 * i, i] for i in range(40)] + [["EXPIRE", long_name, 10**6]])
    assert refused(c.command("TS.ALTER", "raw", "LABELS", "a", "x" * 2500), "4 KiB")
    assert refused(c.command("RENAME", "raw", "longer"), "4 KiB")
    assert c.command("RENAME", long_name, "n" * 3000) == "OK"
    assert c.command("TS.QUERYINDEX", "a=" + "x" * 4088) == [b"n" * 3000]
    assert info(c, "n" * 3000, "sourceKey") == b"raw" and info(c, "n" * 3000, "totalSamples") == 39
    assert refused(c.command("TS.RANGE", "raw", 0, 1, "FILTER_BY_TS", *range(129)), "at most 128")


def check_rights(server, c):
    c.pipeline([["TS.ADD", "own:1", 1, 1, "LABELS", "all", "y", "own", "y"],
                ["TS.ADD", "other", 1, 1, "LABELS", "all", "y", "secret", "y"],
                ["ACL", "SETUSER", "app", "on", ">pw", "+@timeseries", "~own:*", "%W~other"]])
    with server.connect() as app:
        assert app.command("AUTH", "app", "pw") == "OK"
        assert app.command("TS.MGET", "FILTER", "own=y") == [[b"own:1", [], [1, "1"]]]
        assert refused(app.command("TS.MRANGE", "-", "+", "FILTER", "all=y"), "NOPERM")
        assert app.command("TS.QUERYLABELS", "LABELS", "FILTER", "all=y") == [b"all", b"own"]
        assert refused(app.command("TS.CREATERULE", "other", "own:1", "AGGREGATION", "sum", 1),
                       "NOPERM")


def check_expired_destination(c):
    link(c, "raw", "brief", "lasting")
    c.pipeline([["TS.ALTER", "brief", "LABELS", "life", "short"], ["TS.ADD", "raw", 1, 1],
                ["PEXPIRE", "brief", 1]])
    harness.wait_for("it expires", lambda: c.command("TS.QUERYINDEX", "life=short") == [])
    assert c.command("TS.ADD", "raw", 11, 1) == 11 and c.command("TS.GET", "lasting") == [0, "1"]
    assert [rule[0] for rule in info(c, "raw", "rules")] == [b"lasting"]


def check_long(c):
    """A reply that moves to an offload worker, also in a transaction."""
    c.command("TS.CREATE", "long", "LABELS", "is", "long")
    c.command("TS.MADD", *[word for i in range(12000) for word in ("long", i, i)])
    query = ["-", "+", "AGGREGATION", "max", 1]
    rows = c.command("TS.RANGE", "long", *query)
    assert rows == [[i, str(i)] for i in range(12000)]
    assert c.pipeline([["MULTI"], ["TS.MRANGE", *query, "FILTER", "is=long"], ["EXEC"]])[2] == [
        [[b"long", [], rows]]]
    assert c.command("RENAME", "long", "moved") == "OK" and c.command("COPY", "moved", "long") == 1
    assert c.command("DUMP", "long") == c.command("DUMP", "moved")


def add_under_server_policies(c):
    """A series from a file has no policy of its own, so the log must tell which one counted."""
    assert restore(c, "old", 8, written.series(8, CHUNKS, policy=0)) == "OK"
    link(c, "new", "sums")
    for i, policy in enumerate(("sum", "first", "max", "block")):
        c.command("CONFIG", "SET", "ts-duplicate-policy", policy)
        c.command("TS.MADD", "new", 2 * i, 1, "old", 10, 1, "old", 20, i, "new", 2 * i + 1, 2)
        c.command("TS.ADD", "old", 25, i)
    assert c.command("TS.RANGE", "old", 10, 25) == [[10, "2.5"], [20, "2"], [25, "2"]]


def check_start():
    """Loaders share a log out by shards, and these rules write across them. The parameters of the
    second start do not change what the first has made."""
    server = harness.Kvstash("--appendonly", "yes", "--ts-retention-policy", 900, workers=2)
    with server:
        with server.connect() as c:
            for i in range(12):
                link(c, "raw%d" % i, "a%d" % i, "b%d" % i)
            c.pipeline([["TS.ADD", "raw%d" % (i % 12), i, i] for i in range(2000)] +
                       [["RENAME", "a%d" % i, "c%d" % i] for i in range(12)] +
                       [["TS.INCRBY", "raw%d" % i, 1] for i in range(6)])
            add_under_server_policies(c)
            digest = c.command("DEBUG", "DIGEST")
        path = os.path.join(server.dir, "appendonlydir")
        assert server.command("WAITAOF", 1, 0, 0) == [1, 0]
        assert server.command("SAVE") == "OK"
        for source in path, os.path.join(server.dir, "dump.rdb"):
            with harness.Kvstash("--restore-from", source, workers=4) as second:
                assert second.command("DEBUG", "DIGEST") == digest, source


def main():
    with open(os.path.join(FOLDER, "series.txt"), encoding="ascii") as f:
        replies = f.read()
    with harness.Kvstash(workers=2) as server, server.connect() as c:
        for version in 2, 3:
            expected.play(server, replies, version)
        if "replies" in sys.argv:
            return
        for check in (check_payloads, check_limits, check_expired_destination,
                      check_long):
            c.command("FLUSHALL")
            check(c)
        check_damaged(server, c)
        check_rights(server, c)
    check_start()


harness.run(main)
