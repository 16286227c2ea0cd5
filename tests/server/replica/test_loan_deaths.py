#!/usr/bin/python3
"""A worker that dies or stops while it feeds the stream, sends it, or reads an acknowledgement,
loses no confirmed write and doubles none. The link stays, and the other worker's writes go on
(replication/replica/loans.h).

    test_loan_deaths.py [N]    N: how many instructions it draws
"""
import contextlib
import os
import random
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import loans  # noqa: E402
import replica_group  # noqa: E402
import sentinels  # noqa: E402

SPAN_BYTES = 32 << 10
STEPS_MOST = 2000  # more instructions than lie between two crash points of the way
FATES = loans.dies, loans.goes_on, loans.stays


def at_each_point_it_dies(primary):
    primary.sweep(loans.dies)


def at_each_point_it_goes_on(primary):
    primary.sweep(loans.goes_on)


def at_each_point_it_stays_stopped(primary):
    before = primary.early_kills()
    primary.sweep(loans.stays)
    assert primary.early_kills() - before >= len(loans.points_in_source())


def at_each_point_of_a_new_span_it_dies(primary):
    primary.sweep(loans.dies_with_lock, SPAN_BYTES, ("add_new_span", "insert_span"))
    assert "insert_span" in {site.function for site in primary.sites}


def at_drawn_instructions(primary, points):
    """The steps also begin at the commit's last point, and so cover the taking of the lock."""
    reached, before = [], primary.early_kills()

    def step_first(_, pid, site):
        if site.has_lock or primary.point < min(points):
            reached.append(loans.step(pid, int(STEPS_MOST ** random.random())))
        random.choice(FATES)(primary, pid, site)

    for _ in range(harness.number(120)):
        primary.interrupt(random.randint(min(points) - 1, max(points)), step_first)
    inside = {site for site in reached if site and site.has_lock}
    print("%d draws, at %d lines of the loan's files" % (len(reached), len(inside)))
    assert len(inside) >= 10 and primary.early_kills() > before


def a_pause_of_the_whole_server_kills_nobody(primary, points):
    def pause_master_too(_, pid, site):
        os.kill(master, signal.SIGSTOP)
        time.sleep(0.3)
        os.kill(master, signal.SIGCONT)
        time.sleep(0.01)
        os.kill(pid, signal.SIGCONT)

    master, before = int(primary.server.info()["process_id"]), primary.early_kills()
    for point in points[2:5]:
        primary.interrupt(point, pause_master_too)
    assert primary.early_kills() == before


def an_owner_dies_meanwhile(primary, points):
    """Its successor must wait for the worker, and not trust what that one has left."""
    def kill_owner_first(_, pid, site):
        os.kill(owner, signal.SIGKILL)
        harness.wait_for("its death", lambda: harness.is_gone(owner))
        primary.expect_reconnects(name == "replicator")
        random.choice(FATES)(primary, pid, site)

    for name, among in ("persister", points), ("replicator", random.sample(points, 5)):
        for point in among:
            owner = primary.pid(name)
            primary.interrupt(point, kill_owner_first)


def stop_at_some(primary, check):
    """check() runs again and again while the worker is stopped, until the master has killed it."""
    def watch(_, pid, site):
        while site.has_lock and not harness.is_gone(pid):
            check()
            time.sleep(0.01)
        loans.stays(primary, pid, site)

    primary.sweep(loans.goes_on)
    points = primary.points_with_lock()
    for point in points:
        primary.interrupt(point, watch)
    assert primary.early_kills() >= len(points) // 2


class Acknowledged:
    """A replica of a group may acknowledge a write before it runs it, or after the reply."""

    def __init__(self, primary, replica):
        self.primary, self.replica = primary, replica

    def command(self, *words):
        offset = int(self.primary.info()["master_repl_offset"])
        harness.wait_for("the replica has all",
                         lambda: int(self.replica.info()["slave_repl_offset"]) >= offset)
        return self.replica.command(*words)


def a_voting_group_keeps_its_lease():
    with contextlib.ExitStack() as stack:
        group = replica_group.make_group(3, "worker-timeout 600000")
        for member in group:
            stack.callback(member.end)
        primary = loans.Primary(group[0], Acknowledged(*group[:2]))
        token, since = group[0].info()["quorum_token"], len(group[0].log())

        def check():
            assert b"quorum_answers:1" in primary.other.c.command("INFO", "replication")

        stop_at_some(primary, check)
        assert group[0].info()["quorum_token"] == token
        assert "serving clients again" not in group[0].log()[since:]


def a_primary_under_sentinels_keeps_its_list():
    with contextlib.ExitStack() as stack:
        server, replica = (replica_group.Member("kvstash", "worker-timeout 600000") for _ in "ab")
        for member, follows in (server, None), (replica, server):
            stack.callback(member.end)
            member.start(follows)
        sentinel = sentinels.Sentinel(server, own=True)
        stack.callback(sentinel.end)
        harness.wait_for("the list", lambda: server.info().get("write_quorum_copies") == "2")
        primary = loans.Primary(server, Acknowledged(server, replica))
        since = len(sentinel.log())

        def check():
            assert b"write_quorum_copies:2" in primary.other.c.command("INFO", "replication")

        stop_at_some(primary, check)
        assert "no longer in sync" not in sentinel.log()[since:]


def main():
    with loans.pair() as primary:
        if not primary.has_crash_points():
            raise harness.Skip("%s has no DEBUG CRASH-POINT" % harness.KVSTASH)
        harness.case(at_each_point_it_dies, primary)
        harness.case(at_each_point_it_goes_on, primary)
        harness.case(at_each_point_it_stays_stopped, primary)
        points = primary.points_with_lock()
        harness.case(at_drawn_instructions, primary, points)
        harness.case(a_pause_of_the_whole_server_kills_nobody, primary, points)
        harness.case(an_owner_dies_meanwhile, primary, points)
        harness.case(at_each_point_of_a_new_span_it_dies, primary)
    harness.case(a_voting_group_keeps_its_lease)
    harness.case(a_primary_under_sentinels_keeps_its_list)


harness.run(main)
