#!/usr/bin/python3
"""test_lost_disks.py - an election never replaces confirmed writes that a member's disk has.

    test_lost_disks.py [CASE ...]    only the cases of these names
"""
import contextlib
import http.client
import os
import shutil
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import slow_loads  # noqa: E402
from cases_votes_return import cut_power, end  # noqa: E402
from replica_group import elected, facts_of, follow, leads, make_group  # noqa: E402


@contextlib.contextmanager
def group_of_three(appendonly="yes"):
    group = make_group(3, "appendonly " + appendonly)
    try:
        write(group[0], "old", 2)
        yield group
    finally:
        for member in group:
            member.end()


def write(primary, value, replicas):
    with primary.connect() as c:
        harness.wait_for("a write", lambda: c.command("SET", "k", value) == "OK")
        assert c.command("WAIT", replicas, 0) >= replicas
        if primary.info("persistence")["aof_enabled"] == "1":
            assert c.command("WAITAOF", 1, replicas, 0)[0] == 1


def wipe(member):
    for name in set(os.listdir(member.dir)) - {"server.conf", "log"}:
        path = os.path.join(member.dir, name)
        (shutil.rmtree if os.path.isdir(path) else os.unlink)(path)


def expect_value(value, *members):
    got = []

    def is_served():
        with contextlib.suppress(EOFError, ConnectionError):
            got.append(elected(*members).command("GET", "k"))
        return got and not isinstance(got[-1], harness.Error)

    harness.wait_for("a reply", is_served)
    assert got[-1] == value, got


def expect_wait(member, words):
    def explains():
        fault = facts_of(member).get("quorum_fault", "")
        return words in fault and "KVSTASH TAKEOVER" in fault

    harness.wait_for("the reason", explains)
    member.expect_logged(words)


def stop_with_one_stale(a, b, stale):
    end(stale)
    write(a, "new", 1)
    end(b)
    end(a)


def a_stale_member_and_a_new_disk_wait():
    with group_of_three() as (a, b, c):
        stop_with_one_stale(a, b, c)
        wipe(b)
        b.start()
        pages = harness.free_port()
        c.start(None, "--prometheus-listen", "127.0.0.1:%d" % pages)
        expect_wait(c, "start 127.0.0.1:%d" % a.port)

        def ready():
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", pages, 10)) as page:
                page.request("GET", "/ready")
                return page.getresponse().read().decode()

        harness.wait_for("the command", lambda: "KVSTASH TAKEOVER" in ready())
        a.start()
        expect_value(b"new", a, b, c)


def an_operator_goes_on_without_the_primary():
    with group_of_three() as (a, b, c):
        assert "not the primary" in a.command("KVSTASH", "TAKEOVER").text
        stop_with_one_stale(a, b, c)
        wipe(b)
        c.start()
        assert "1 of 3 servers can vote" in c.command("KVSTASH", "TAKEOVER").text
        b.start()
        expect_wait(c, "may lack the last writes")  # the failed command does not count later
        assert b.command("KVSTASH", "TAKEOVER") == "OK"
        expect_value(b"old", b, c)
        write(elected(b, c), "forced", 1)
        a.start()
        follow(elected(b, c), a)
        expect_value(b"forced", a, b, c)


def logs_after_a_power_cut_beat_complete_older_files():
    """Once only the primary's log is left, and once only a replica's."""
    for lost in 0, 1:
        with group_of_three() as group:
            end(group[2])
            write(group[0], "new", 1)
            for member in group[:2]:
                cut_power(member)
            wipe(group[lost])
            for member in group:
                member.start()
            expect_value(b"new", *group)


def a_snapshot_from_before_the_last_election_counts():
    with group_of_three("no") as (a, b, c):
        assert c.command("SAVE") == "OK"
        cut_power(c)
        write(a, "new", 1)
        assert a.command("SAVE") == "OK"
        write(a, "unsaved", 1)
        assert b.command("REPLICAOF", "NO", "ONE") == "OK"
        follow(b, a)
        for member in a, b:
            cut_power(member)
        for member in a, b, c:
            member.start()
        expect_value(b"new", a, b, c)


def a_token_from_outside_does_not_win():
    with group_of_three() as (a, b, c):
        stop_with_one_stale(a, b, c)
        wipe(c)
        c.start(None, "--quorum-members", "")
        assert c.command("SET", "k", "foreign") == "OK"
        assert b"data:5000" in c.command("KVSTASH", "ROLE", 5000, "ADOPT")
        end(c)
        c.start()
        b.start()
        expect_wait(b, "start 127.0.0.1:%d" % a.port)
        a.start()
        expect_value(b"new", a, b, c)


def a_killed_restore_leaves_the_former_token():
    with group_of_three() as (a, b, c):
        slow_loads.fill(a)
        assert a.command("SAVE") == "OK"
        stop_with_one_stale(a, b, c)
        backup = "--restore-from", os.path.join(a.dir, "dump.rdb")
        c.spawn(*backup, *slow_loads.OPTIONS)
        harness.wait_for("the load", lambda: slow_loads.is_loading(c))
        cut_power(c)
        c.start()
        b.start()
        expect_value(b"new", b, c)


def a_short_list_founds_no_second_group():
    with group_of_three() as (a, b, c):
        line = "127.0.0.1:%d" % c.port
        assert "quorum-bootstrap" in a.command("CONFIG", "SET", "quorum-members", line).text
        end(c)
        wipe(c)
        assert a.command("CONFIG", "SET", "quorum-bootstrap", "no", "quorum-members", line) == "OK"
        c.start(None, "--quorum-members", line, "--quorum-bootstrap", "no")
        expect_wait(c, "may go on with other members")
        assert not leads(c)
        follow(a, c)
        harness.wait_for("the new list", lambda: facts_of(c).get("quorum_list") == line)
        expect_value(b"old", a, b, c)


def main():
    for case in (
        a_stale_member_and_a_new_disk_wait,
        an_operator_goes_on_without_the_primary,
        logs_after_a_power_cut_beat_complete_older_files,
        a_snapshot_from_before_the_last_election_counts,
        a_token_from_outside_does_not_win,
        a_killed_restore_leaves_the_former_token,
        a_short_list_founds_no_second_group,
    ):
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            harness.case(case)


harness.run(main)
