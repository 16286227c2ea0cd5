#!/usr/bin/python3
"""The middle server of a chain passes commands on before it runs them. If it is killed in between,
and starts with its region as a primary, its replica must not keep them. A primary that starts with
its region as a replica, and is promoted later, must not send again what it got as a replica."""
import contextlib
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from replica_group import Member, follows  # noqa: E402


def received(member):
    return int(member.info()["slave_read_repl_offset"])


def promote(*commands):
    with contextlib.ExitStack() as stack:
        first, middle, last = (Member("kvstash", "repl-ping-replica-period 1000") for _ in range(3))
        for member, primary in (first, None), (middle, first), (last, middle):
            stack.callback(member.end)
            member.start(primary)
            harness.wait_for("its link", lambda m=member, p=primary: not p or follows(m, p))
        assert first.command("SET", "before", 1) == "OK"
        harness.wait_for("its copy", lambda: last.command("GET", "before") == b"1")
        assert middle.command("CLIENT", "PAUSE", 60000, "WRITE") == "OK"
        before = received(last)
        with first.connect() as c:
            c.pipeline(commands)
        harness.wait_for("the command", lambda: received(last) > before, 30)
        middle.kill()
        middle.start()
        harness.wait_for("a write", lambda: middle.command("SET", "after", 1) == "OK")
        harness.wait_for("its copy", lambda: last.command("GET", "after") == b"1", 30)
        assert sorted(last.command("KEYS", "*")) == [b"after", b"before"]


def fail_over(old, new, replica):
    old.kill()
    assert new.command("REPLICAOF", "NO", "ONE") == "OK"
    assert replica.command("REPLICAOF", *new.at) == "OK"


def count_up(primary, replicas, total):
    harness.wait_for("the links", lambda: all(follows(r, primary) for r in replicas))
    with primary.connect() as c:
        c.pipeline([("INCR", "n")] * 50 + [("SET", "done", total)])
    for replica in replicas:
        harness.wait_for("a copy", lambda r=replica: r.command("GET", "done") == total)
        assert replica.command("GET", "n") == total


def former_primary_is_promoted(*lines):
    with contextlib.ExitStack() as stack:
        first, second, last = (Member("kvstash", *lines) for _ in range(3))
        for member, primary in (first, None), (second, first), (last, first):
            stack.callback(member.end)
            member.start(primary)
            harness.wait_for("its link", lambda m=member, p=primary: not p or follows(m, p))
        fail_over(first, second, last)
        first.start(second)
        count_up(second, (first, last), b"50")
        fail_over(second, first, last)
        count_up(first, (last,), b"100")


def main():
    harness.case(former_primary_is_promoted)
    harness.case(former_primary_is_promoted, "appendonly yes")
    harness.case(promote, ("SET", "x", 1))
    harness.case(promote, ("MULTI",), ("SET", "x", 1), ("SET", "y", 1), ("EXEC",))


harness.run(main)
