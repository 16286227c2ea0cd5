#!/usr/bin/python3
"""Commands over very many elements tell the master that they go on: none is taken for stuck, its
worker killed. A worker that is stuck under a lock is (test_deaths)."""
import contextlib
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import crashes  # noqa: E402
import harness  # noqa: E402

ELEMENTS = 200000
CLIENTS, PIPELINE = 400, 256
TIMEOUT_MS = 250  # busy machines: a quarter without a step is enough to be judged
IDLE = 10**11
REALS = "[[%s]]" % ",".join("%d.%07d" % (i % 97, i) for i in range(10 * ELEMENTS))
LONG = (
    ("XREADGROUP", "GROUP", "g1", "me", "STREAMS", "x", ">"),
    ("XPENDING", "x", "g1", "IDLE", IDLE, "-", "+", 1),
    ("XPENDING", "x", "g1", "-", "+", ELEMENTS, "me"),
    ("XAUTOCLAIM", "x", "g1", "you", IDLE, 0, "COUNT", ELEMENTS),
    ("XREADGROUP", "GROUP", "g1", "me", "STREAMS", "x", "0"),
    ("XRANGE", "x", "-", "+"),
    ("XINFO", "STREAM", "x", "FULL", "COUNT", 0),
    ("ZRANDMEMBER", "z", ELEMENTS // 4),
    ("ZRANDMEMBER", "z", ELEMENTS // 2, "WITHSCORES"),
    ("ZRANGE", "z", 0, -1),
    ("ZUNION", 2, "z", "s"),
    ("SORT", "s", "BY", "nosort", "LIMIT", 0, 10),
    ("SORT", "s", "ALPHA", "STORE", "sorted"),
    # Few elements, and many patterns or keys for each.
    ("SORT", "few", "BY", "nosort", *("GET", "none*") * 1500, "STORE", "sorted"),
    ("SINTERCARD", 1000, *("few", "few2") * 500),
    ("SUNIONSTORE", "t", *("few", "few2") * 500),
    ("ZINTERSTORE", "t", 1000, *("few", "few2") * 500),
    ("GEOSEARCHSTORE", "near", "g", "FROMLONLAT", 1, 1, "BYRADIUS", 30000, "km", "ASC"),
    ("SUNIONSTORE", "t", "s"),
    ("SRANDMEMBER", "s", ELEMENTS // 2),
    ("SPOP", "t", ELEMENTS // 2),
    ("SPOP", "t", ELEMENTS // 2 - 10),
    ("SPOP", "s", ELEMENTS - 10),
    ("LCS", "text", "text"),
    ("LCS", "letter", "long text", "LEN"),
    ("LCS", "long text", "letter", "IDX"),
    ("JSON.SET", "j", "$", REALS),
    ("JSON.RESP", "j", "$"),
    ("JSON.GET", "j", "$"),
    ("JSON.ARRPOP", "j"),
)


def fill(c):
    numbers = range(1, ELEMENTS + 1)
    c.pipeline([("XADD", "x", "%d-1" % i, "f", i) for i in numbers])
    assert c.command("XGROUP", "CREATE", "x", "g1", 0) == "OK"
    assert c.command("SADD", "s", *("m%d" % i for i in numbers)) == ELEMENTS
    assert c.command("ZADD", "z", *(x for i in numbers for x in (i, "m%d" % i))) == ELEMENTS
    assert [c.command("SADD", key, *range(4000)) for key in ("few", "few2")] == [4000] * 2
    assert c.command("MSET", "text", "ab" * 3000, "letter", "x") == "OK"
    assert c.command("SETRANGE", "long text", 4000000, "y") == 4000001
    places = (x for i in numbers for x in (i % 170, i % 85, "m%d" % i))
    assert c.command("GEOADD", "g", *places) == ELEMENTS


def many_short_commands():
    """Each is too short to tell the master, but a worker runs all of them in one turn."""
    with harness.Kvstash(workers=1) as server, contextlib.ExitStack() as stack:
        assert server.command("JSON.SET", "j", "$", "[%s]" % ",".join(['{"a":1}'] * 200)) == "OK"
        clients = [stack.enter_context(server.connect()) for _ in range(CLIENTS)]
        assert [c.command("PING") for c in clients] == ["PONG"] * CLIENTS
        assert server.command("CONFIG", "SET", "worker-timeout", TIMEOUT_MS) == "OK"
        for c in clients:
            c.send_raw(harness.encode("JSON.DEL", "j", "$[?(@.a<0)]") * PIPELINE)
        for c in clients:
            assert [c.read() for _ in range(PIPELINE)] == [0] * PIPELINE
        assert server.command("CONFIG", "SET", "worker-timeout", 5000) == "OK"


def long_commands():
    with harness.Kvstash(workers=1, region_size=1 << 30) as server, server.connect() as c:
        fill(c)
        assert c.command("CONFIG", "SET", "worker-timeout", TIMEOUT_MS) == "OK"
        # So short a timeout is less than one call of the kernel for more memory may take.
        crashes.expect("housekeeper.*made no progress", times=len(LONG))
        for command in LONG:
            try:
                c.send(*command)
                reply = c.read_huge()
            except EOFError as end:
                raise AssertionError("the worker died in %r" % (command[:9],)) from end
            assert not reply.startswith(b"-"), (command[:3], reply)
        assert c.command("CONFIG", "SET", "worker-timeout", 5000) == "OK"


def main():
    harness.case(many_short_commands)
    harness.case(long_commands)


harness.run(main)
