#!/usr/bin/python3
"""CL.THROTTLE: its replies beside a model, bad arguments, overflow, and what it stores and logs.

A transaction has one clock, so the replies within one do not depend on time. The stored arrival
time tells that clock.
"""
import glob
import os
import random
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

NS = 10**9
INT_MAX = 2**63 - 1
RANGE = harness.Error("ERR value is not an integer or out of range")


def at_once(c, commands):
    return c.pipeline([["MULTI"], *commands, ["EXEC"]])[-1]


def model(burst, count, period, quantities):
    """The replies to requests that come at one moment, by a bucket of tokens."""
    def seconds(tokens):
        return -(-tokens * (period * NS // count) // NS)

    limit, taken = burst + 1, 0
    for quantity in quantities:
        limited = taken + quantity > limit
        retry = seconds(taken + quantity - limit) if limited and quantity <= limit else -1
        taken += 0 if limited else quantity
        yield [int(limited), limit, limit - taken, retry, seconds(taken)]


def replies(c):
    assert c.command("CL.THROTTLE", "user123", 15, 30, 60) == [0, 16, 15, -1, 2]
    rng = random.Random(1)
    for i in range(200):
        rate = rng.choice((0, 1, 4, 99)), rng.choice((1, 3, 500000)), rng.choice((1, 7, 86400))
        quantities = [rng.choice((0, 1, 1, 2, 5, 101)) for _ in range(8)]
        got = at_once(c, [["CL.THROTTLE", i, *rate, q] for q in quantities])
        assert got == list(model(*rate, quantities)), (rate, quantities, got)


def state(c):
    assert c.command("CL.THROTTLE", "k", 4, 1, 1000, 0) == [0, 5, 5, -1, 0]
    assert c.command("CL.THROTTLE", "k", 4, 1, 1000, 6) == [1, 5, 5, -1, 0]
    assert c.command("EXISTS", "k") == 0, "neither a look nor a refusal stores anything"
    c.command("CL.THROTTLE", "k", 4, 1, 1000)
    first = int(c.command("GET", "k"))
    c.command("CL.THROTTLE", "k", 4, 1, 1000, 2)
    assert int(c.command("GET", "k")) == first + 2000 * NS
    assert c.command("PEXPIRETIME", "k") == -(-first // 10**6) + 2000 * 1000
    for past in 0, -INT_MAX - 1, first - 2000 * NS:
        c.command("SET", "k", past)
        assert c.command("CL.THROTTLE", "k", 4, 1, 1000) == [0, 5, 4, -1, 1000]
    c.command("SET", "k", INT_MAX)
    assert c.command("CL.THROTTLE", "k", 4, 1, 1000)[:3] == [1, 5, 0]
    harness.wait_for("a token comes back", lambda: c.command("CL.THROTTLE", "t", 0, 50, 1)[0] == 0)
    harness.wait_for("the key expires", lambda: c.command("EXISTS", "t") == 0)


def high_rate(c):
    """A token comes back every 50 microseconds, and the client is slower than that."""
    request = ["CL.THROTTLE", "fast", 0, 20000, 1]
    for send in (lambda: c.command(*request), lambda: at_once(c, [request])[0],
                 lambda: c.command("EVAL", "return redis.call(unpack(ARGV))", 1, "fast", *request)):
        for _ in range(100):
            assert send()[0] == 0
            time.sleep(100e-6)


def bad_input(c):
    for words in ([-1, 1, 1], [1, 0, 1], [1, -1, 1], [1, 1, -1], [1, 1, 1, -1], [1, 1, "one"],
                  ["1.5", 1, 1], [INT_MAX, 1, 1], [INT_MAX - 1, 1, 1], [1, 1, INT_MAX],
                  [1, 1, 1, INT_MAX], [2**64, 1, 1], [0, 1, INT_MAX // NS], ["", 1, 1]):
        assert c.command("CL.THROTTLE", "bad", *words) == RANGE, words
    for words in [1, 1, 0], [1, NS + 1, 1]:
        assert c.command("CL.THROTTLE", "bad", *words).text == "ERR zero rates are not supported"
    for words in [1, 1], [1, 1, 1, 1, 1]:
        assert "wrong number of arguments" in c.command("CL.THROTTLE", "bad", *words).text
    assert c.command("EXISTS", "bad") == 0
    c.pipeline([["SET", "text", "x"], ["RPUSH", "list", "x"]])
    assert c.command("CL.THROTTLE", "text", 1, 1, 1) == RANGE
    assert c.command("CL.THROTTLE", "list", 1, 1, 1).text.startswith("WRONGTYPE")


def logged(server, c):
    c.command("CL.THROTTLE", "logged", 4, 1, 1000)
    expected = harness.encode("SET", "logged", c.command("GET", "logged"), "PXAT",
                              c.command("PEXPIRETIME", "logged"))

    def log():
        paths = glob.glob(server.dir + "/**/*.aof", recursive=True)
        return b"".join(open(path, "rb").read() for path in paths)

    harness.wait_for("the SET is in the log", lambda: expected in log())
    assert b"THROTTLE" not in log().upper()


def main():
    with harness.Kvstash("--appendonly", "yes") as server, server.connect() as c:
        for case in replies, state, high_rate, bad_input:
            harness.case(case, c)
        harness.case(logged, server, c)


harness.run(main)
