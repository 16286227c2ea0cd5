#!/usr/bin/python3
"""change_stream.py [REQUESTS] - what a SET costs with an entry in a change stream, and without.

Prints the server's processor time for one pipelined request, without a log: the median of five
rounds that alternate. The script does by XADD what the rule does, but does not count `n`.
"""
import os
import statistics
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../lib"))
import harness  # noqa: E402

ROUNDS, PIPELINE, KEYS = 5, 200, 10000
RULE = "log 0 session:* $ 100000"
SCRIPT = """redis.call('SET', KEYS[1], ARGV[1])
return redis.call('XADD', KEYS[2], 'MAXLEN', '~', 100000, '*', 'event', 'set', 'key', KEYS[1])"""
VALUE = "v" * 64


def busy_ns(server):
    total = 0
    for pid in harness.children_of(server.process.pid):
        with open("/proc/%d/schedstat" % pid, encoding="ascii") as f:
            total += int(f.read().split()[0])
    return total


def measure(server, c, rules, request):
    """Microseconds for one request."""
    assert c.command("CONFIG", "SET", "change-stream", rules) == "OK"
    batches = [b"".join(harness.encode(*request("%06d" % (first + i))) for i in range(PIPELINE))
               + harness.encode("ECHO", "end") for first in range(0, KEYS, PIPELINE)]
    count, before = max(1, harness.number(100000) // PIPELINE), busy_ns(server)
    for i in range(count):
        c.send_raw(batches[i % len(batches)])
        replies = b""
        while not replies.endswith(b"end\r\n"):
            replies += c.sock.recv(1 << 16)
        assert b"\n-" not in b"\n" + replies, replies[:200]
    return (busy_ns(server) - before) / 1000 / count / PIPELINE


def main():
    with harness.Kvstash(workers=1) as server, server.connect() as c:
        sha = c.command("SCRIPT", "LOAD", SCRIPT)
        kinds = {
            "SET, no rule": ("", lambda key: ("SET", "session:" + key, VALUE)),
            "SET, not covered": (RULE, lambda key: ("SET", "visitor:" + key, VALUE)),
            "SET, covered": (RULE, lambda key: ("SET", "session:" + key, VALUE)),
            "script with XADD": (
                "", lambda key: ("EVALSHA", sha, 2, "session:" + key, "own", VALUE)),
        }
        rounds = [[measure(server, c, *kind) for kind in kinds.values()] for _ in range(ROUNDS)]
        medians = [statistics.median(times) for times in zip(*rounds)]
        for name, median in zip(kinds, medians):
            print("%-18s %5.2f us" % (name, median))
        print("covered / script   %5.2f" % (medians[2] / medians[3]))


harness.run(main)
