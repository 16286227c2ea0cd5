#!/usr/bin/python3
"""A server or sentinel from before the previous release gets a refusal that names the step, and
keeps serving with its data. After a stop of all of them, this version opens what they stored.
test_group_upgrade.py and test_cluster_upgrade.py show the same for a `group` and a cluster."""
import contextlib
import os
import signal
import subprocess
import sys
import unittest.mock

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import released  # noqa: E402
import sentinels  # noqa: E402
import successor  # noqa: E402
from replica_group import Member, vote  # noqa: E402

PREVIOUS = next(iter(released.commits()))
STEP = "is older than {0}: upgrade to {0} first, or stop all servers".format(PREVIOUS)
PACKAGE_UPGRADE = os.path.join(harness.TOP, "debian/upgrade")  # the package's postinst runs it


def run(*words):
    return subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=harness.REPLY_S, check=False)


def in_place(program):
    server = successor.Upgradable(program=program)
    server.announced = None
    with server, server.connect() as c:
        assert c.command("SET", "k", "old") == "OK"
        server.replace(harness.KVSTASH)
        successor.expect_refusal(server.process, server.read_log)
        assert server.read_log().count(STEP) == 1
        for words, status in ((server.program, "--rehearse", *server.arguments()[1:]), 1), \
                ((PACKAGE_UPGRADE, str(server.process.pid)), 2):
            done = run(*words)
            assert done.returncode == status and STEP in done.stdout, done
        assert c.command("APPEND", "k", "er") == 5
        server.take_region(harness.KVSTASH)
        assert server.command("GET", "k") == b"older"


def the_package_upgrades_the_previous_release():
    with successor.Upgradable(program=released.previous()) as server, server.connect() as c:
        assert c.command("SET", "k", "old") == "OK"
        server.replace(harness.KVSTASH)
        done = run(PACKAGE_UPGRADE, str(server.process.pid))
        assert done.returncode == 0, done
        assert server.info("server")["kvstash_version"] == successor.VERSION
        assert c.command("GET", "k") == b"old"


def after_another_program_has_rehearsed():
    with successor.Upgradable(program=released.too_old()) as server, server.connect() as c:
        assert c.command("SET", "k", "old") == "OK"
        script = os.path.join(server.dir, "script")
        with open(script, "w", encoding="utf-8") as f:
            f.write('#!/bin/sh\n[ "$1" != --rehearse ] || exec %s "$@"\nexec %s "$@"\n'
                    % (released.previous(), os.path.abspath(harness.KVSTASH)))
        os.chmod(script, 0o755)
        server.replace(script)
        server.process.send_signal(signal.SIGUSR2)
        server.says(STEP)
        assert c.command("GET", "k") == b"old"


def replication():
    """Neither direction replaces data."""
    old = harness.Kvstash()
    old.program = released.too_old()
    with old, harness.Kvstash() as new:
        for server in old, new:
            assert server.command("SET", "port", server.port) == "OK"
        for replica, primary, name in (old, new, "This replica "), (new, old, ": it "):
            assert replica.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
            replica.expect_logged(name + STEP)
            assert primary.info("stats")["sync_full"] == "0"
            assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
            assert replica.command("GET", "port") == b"%d" % replica.port
        assert new.read_log().count("refusing the replica") == 1


def stop(*programs):
    for x in programs:
        x.process.terminate()
    for x in programs:
        x.process.wait(harness.STOP_S)


@contextlib.contextmanager
def watched(program, votes):
    """Three servers and three sentinels of that release, and a client that has written."""
    members, watchers = [Member("kvstash", "appendonly yes") for _ in range(3)], []
    if votes:
        vote(members)
    try:
        for m in members:
            m.program = program
            m.start(None if m is members[0] else members[0])
        with unittest.mock.patch.object(sentinels, "OWN", program + "-sentinel"):
            watchers += [sentinels.Sentinel(members[0], own=True) for _ in range(3)]
        harness.wait_for("all agree", lambda: all(s.can_change(3) and s.votes() for s in watchers))
        writer = sentinels.Writer(watchers)
        writer.start()
        try:
            expect_writes(members, watchers, writer)
            yield members, watchers, writer
        finally:
            writer.done = True
            writer.join()
    finally:
        for x in watchers + members:
            x.end()


def expect_writes(members, watchers, writer):
    goal = len(writer.acknowledged) + 20
    harness.wait_for("more writes", lambda: len(writer.acknowledged) > goal)
    assert not sentinels.lost([writer], sentinels.settle(members, watchers))


def stop_all_and_start(members, watchers, writer):
    stop(*watchers)
    stop(*sorted(members, key=lambda m: m.command("ROLE")[0] != b"master")[:1])
    stop(*members)
    for m in members:
        m.program = harness.KVSTASH
        m.start(None if m is members[0] else members[0])
    for s in watchers:
        s.start()
    expect_writes(members, watchers, writer)
    harness.wait_for("all agree", lambda: all(s.can_change(3) for s in watchers))
    primary = sentinels.settle(members, watchers)
    watchers[0].fail_over()
    sentinels.settle(members, watchers, primary)
    expect_writes(members, watchers, writer)


def a_new_sentinel_runs_no_failover():
    with watched(released.too_old(), votes=False) as (members, watchers, writer):
        new = watchers[0]
        done = run(PACKAGE_UPGRADE, str(new.process.pid), "--check")
        assert done.returncode == 2 and STEP in done.stdout, done
        stop(new)
        new.start()
        assert run(PACKAGE_UPGRADE, str(new.process.pid), "--check").returncode == 0
        for name in "%s:%d " % members[0].at, ":%d, which " % watchers[1].port:
            harness.wait_for("the refusal", lambda n=name: n + STEP in new.log())
        for request in "CKQUORUM", "FAILOVER":
            harness.wait_for(request, lambda r=request:
                             STEP in new.command("SENTINEL", r, sentinels.NAME).text)
        expect_writes(members, watchers, writer)
        stop_all_and_start(members, watchers, writer)


def a_group_of_0_3_0_comes_back():
    """Its etcd's members reach each other at ports."""
    with watched(released.program(released.commits()["0.3.0"]), votes=True) as group:
        stop_all_and_start(*group)
        harness.wait_for("the move", lambda: all("needs no ports" in s.log() for s in group[1]))


def main():
    for program in released.too_old(), released.program(released.commits()["0.3.0"]):
        harness.case(in_place, program)
    harness.case(the_package_upgrades_the_previous_release)
    harness.case(after_another_program_has_rehearsed)
    harness.case(replication)
    harness.case(a_new_sentinel_runs_no_failover)
    harness.case(a_group_of_0_3_0_comes_back)


harness.run(main)
