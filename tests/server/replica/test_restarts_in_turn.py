#!/usr/bin/python3
"""test_restarts_in_turn.py - what an orchestrator does to a group of quorum-members: it asks /ready,
adds two members at once, restarts the others in turn, and gives each start the same arguments.

    test_restarts_in_turn.py [CASE ...]    only the cases of these names
"""
import contextlib
import glob
import http.client
import os
import shutil
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from replica_group import Member, elected, follow, follows, vote  # noqa: E402


@contextlib.contextmanager
def members(n):
    group = [Member("kvstash", "appendonly yes") for _ in range(n)]
    for m in group:
        m.pages = harness.free_port()
        m.append("prometheus-listen 127.0.0.1:%d" % m.pages)
    try:
        yield group
    finally:
        for m in group:
            m.end()


def ready(member):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", member.pages, 10)) as c:
        c.request("GET", "/ready")
        answer = c.getresponse()
        return answer.status, answer.read().decode()


def wait_until_ready(*group):
    for m in group:
        harness.wait_for("%d is ready" % m.port, lambda m=m: ready(m)[0] == 200)


def stop(member):
    member.process.terminate()
    member.process.wait(harness.STOP_S)


def begin(a, b, c):
    vote([a, b, c])
    a.start()
    assert ready(a) == (503, "this server neither leads nor follows a primary\n")
    b.start(a)
    c.start(a)
    wait_until_ready(a, b, c)


def three_become_five():
    with members(5) as group:
        a, b, c, d, e = group
        begin(a, b, c)
        assert a.command("INCR", "n") == 1
        vote(group)
        stop(c)
        assert a.command("INCR", "n") == 2
        for m in a, b:
            m.freeze(signal.SIGSTOP)
        for m in c, d, e:  # a majority of the new list, and none of the list in force
            m.start()
        c.expect_logged("3 of 5 servers can choose a leader, and it takes 4")
        assert ready(c)[0] == 503
        for m in a, b:
            m.freeze(signal.SIGCONT)
        wait_until_ready(*group)
        assert all(follows(m, a) for m in (c, d, e)), "they follow a leader with the old list"
        for m in b, a:
            stop(m)
            m.start()
            wait_until_ready(m)
        assert elected(*group).command("GET", "n") == b"2"


def a_leader_keeps_what_only_it_had():
    """It starts from files, so it has no stream from which to take the commands."""
    with members(3) as (a, b, c):
        begin(a, b, c)
        assert a.command("SET", "all", 1) == "OK"
        with a.connect() as writer:  # within its lease; nobody confirms it
            for m in b, c:
                m.freeze(signal.SIGSTOP)
            writer.send("SET", "own", 1)
            harness.wait_for("the write", lambda: a.info("keyspace")["db0"].startswith("keys=2"))
        for m in b, c:
            m.freeze(signal.SIGKILL)
            m.process.wait(harness.STOP_S)
        stop(a)
        b.start()
        c.start()
        leader = elected(b, c)
        a.start()
        follow(leader, a)
        assert a.command("GET", "own") is None
        (kept,) = glob.glob(a.dir + "/dump.rdb*")
        a.expect_logged("its data are kept as " + os.path.basename(kept))
        with harness.Kvstash("--restore-from", kept) as reader:
            assert reader.command("MGET", "all", "own") == [b"1", b"1"]


def a_backup_counts_once():
    with members(1) as (a,):
        backup = os.path.join(a.dir, "backup.rdb")

        def back_up(value):
            assert a.command("SET", "k", value) == "OK" == a.command("SAVE")
            shutil.move(os.path.join(a.dir, "dump.rdb"), backup)

        def value_after_restart():
            assert a.command("SET", "k", "since") == "OK"
            stop(a)
            a.start(None, "--restore-from", backup)
            return a.command("GET", "k")

        a.start()
        assert ready(a) == (200, "ok\n"), "it is in no group"
        back_up("one")
        assert value_after_restart() == b"one"
        assert value_after_restart() == b"since"
        a.expect_logged("--restore-from has no effect")
        back_up("two")
        assert value_after_restart() == b"two"
        os.unlink(os.path.join(a.dir, "kvstash.restored"))
        assert value_after_restart() == b"two"


def main():
    for case in three_become_five, a_leader_keeps_what_only_it_had, a_backup_counts_once:
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            harness.case(case)


harness.run(main)
