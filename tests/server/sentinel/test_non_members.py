#!/usr/bin/python3
"""test_non_members.py - sentinels and the replicas of a group that are not in quorum-members.

Such a replica follows each failover until an operator promotes it. From then on it keeps its
writes. A tool that asks for a snapshot or the stream is no replica at all.
"""
import contextlib
import os
import pathlib
import shutil
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from replica_group import Member, elected, follows, make_group  # noqa: E402
from sentinels import NAME, Sentinel  # noqa: E402

CORRECTS_S = 7  # a sentinel has corrected a server by then


def listed(sentinel):
    replicas = sentinel.command("SENTINEL", "REPLICAS", NAME)
    return {int(r[r.index(b"port") + 1]) for r in replicas}


def poll_every(sentinel, ms):
    assert sentinel.command("SENTINEL", "DEBUG", "info-period", ms) == "OK"


@contextlib.contextmanager
def copy_of(group, sentinel, kind="kvstash", priority=0):
    copy = Member(kind, "replica-priority %d" % priority)
    try:
        primary = elected(*group)
        copy.start(primary)
        harness.wait_for("its link", lambda: follows(copy, primary))
        harness.wait_for("the sentinel lists it", lambda: copy.port in listed(sentinel))
        yield copy
    finally:
        copy.end()


def promote(copy):
    assert copy.command("REPLICAOF", "NO", "ONE") == "OK"
    assert copy.command("SET", "own", 1) == "OK"


def fail_over(group, sentinel):
    ended = sentinel.log().count("+switch-master")
    sentinel.fail_over()
    harness.wait_for("the failover", lambda: sentinel.log().count("+switch-master") > ended)
    primary = elected(*group)
    assert sentinel.names(primary)
    return primary


def expect_left(sentinel, copy):
    harness.wait_for("the sentinel forgets it", lambda: copy.port not in listed(sentinel))
    assert copy.command("GET", "own") == b"1"
    with open(sentinel.file, encoding="utf-8") as f:
        assert " %d\n" % copy.port not in f.read()


def a_copy_follows_the_primary(group, sentinel):
    with copy_of(group, sentinel) as copy:
        primary = fail_over(group, sentinel)
        harness.wait_for("it follows the failover", lambda: follows(copy, primary))
        replica = next(m for m in group if m is not primary)
        assert copy.command("REPLICAOF", *replica.at) == "OK"
        harness.wait_for("the correction", lambda: follows(copy, primary))


def a_silent_copy_outlasts_two_failovers(group, sentinel):
    with copy_of(group, sentinel) as copy:
        time.sleep(2)  # the sentinel reads that its link is up
        copy.freeze(signal.SIGSTOP)
        for _ in range(2):
            primary = fail_over(group, sentinel)
        time.sleep(2)
        assert copy.port in listed(sentinel)
        copy.freeze(signal.SIGCONT)
        harness.wait_for("it follows", lambda: follows(copy, primary))


def a_promoted_copy_stays(group, sentinel, kind):
    with copy_of(group, sentinel, kind) as copy, copy_of(group, sentinel, kind) as second:
        promote(copy)
        assert second.command("REPLICAOF", *copy.at) == "OK"
        harness.wait_for("its own replica", lambda: follows(second, copy))
        expect_left(sentinel, copy)
        expect_left(sentinel, second)
        primary = fail_over(group, sentinel)
        assert copy.info()["role"] == "master" and follows(second, copy)
        assert second.command("REPLICAOF", *primary.at) == "OK"
        harness.wait_for("it belongs to the group again", lambda: second.port in listed(sentinel))


def the_sentinel_sees_the_promotion_halfway(group, sentinel):
    """The promotion needs the persister."""
    with copy_of(group, sentinel) as copy, copy.connect() as operator:
        (persister,) = (pid for pid in harness.children_of(copy.process.pid)
                        if b"persister" in pathlib.Path("/proc/%d/cmdline" % pid).read_bytes())
        harness.wait_for("it rests", lambda: harness.is_in_wait(persister))
        harness.suspend(persister)
        try:
            operator.send("REPLICAOF", "NO", "ONE")
            harness.wait_for("the first half", lambda: copy.info().get("master_host") == "?")
            time.sleep(2)  # the sentinel reads its INFO
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.kill(persister, signal.SIGCONT)
        assert operator.read() == "OK"
        assert operator.command("SET", "own", 1) == "OK"
        expect_left(sentinel, copy)


def a_failover_follows_the_promotion(group, sentinel):
    """The sentinel still takes the copy for a replica, and for the one with the best priority."""
    with copy_of(group, sentinel, priority=1) as copy:
        time.sleep(CORRECTS_S)  # it polls a new replica every second
        poll_every(sentinel, 600000)
        promote(copy)
        fail_over(group, sentinel)
        poll_every(sentinel, 500)
        expect_left(sentinel, copy)
        assert copy.info()["role"] == "master"


def a_tool_is_no_replica(group, sentinel):
    """Nor is one that an earlier version has written into the sentinel's file."""
    primary = elected(*group)
    with primary.connect() as tool:
        tool.send("SYNC")
        harness.wait_for("the primary lists it", lambda: ",port=0," in str(primary.info()))
        harness.wait_for("the sentinel has read that", lambda: ",port=0," in str(
            sentinel.command("SENTINEL", "INFO-CACHE", NAME)))
    assert 0 not in listed(sentinel)
    sentinel.kill()
    with open(sentinel.file, "a", encoding="utf-8") as f:
        f.write("sentinel known-replica %s 127.0.0.1 0\n" % NAME)
    sentinel.start()
    harness.wait_for("its start", sentinel.answers)
    assert 0 not in listed(sentinel)


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    with contextlib.ExitStack() as stack:
        group = make_group(3)
        for member in group:
            stack.callback(member.end)
        sentinel = Sentinel(group[0], own=True)
        stack.callback(sentinel.end)
        harness.wait_for("its start", sentinel.answers)
        assert sentinel.command("SENTINEL", "SET", NAME, "quorum", 1) == "OK"
        poll_every(sentinel, 500)
        harness.case(a_copy_follows_the_primary, group, sentinel)
        harness.case(a_silent_copy_outlasts_two_failovers, group, sentinel)
        for kind in "kvstash", "redis-server":
            harness.case(a_promoted_copy_stays, group, sentinel, kind)
        harness.case(the_sentinel_sees_the_promotion_halfway, group, sentinel)
        harness.case(a_failover_follows_the_promotion, group, sentinel)
        harness.case(a_tool_is_no_replica, group, sentinel)


harness.run(main)
