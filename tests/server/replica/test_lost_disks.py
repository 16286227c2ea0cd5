#!/usr/bin/python3
"""test_lost_disks.py - an election never replaces confirmed writes that a member's disk has.

    test_lost_disks.py [CASE ...]    only the cases of these names
"""
import contextlib
import http.client
import os
import pathlib
import re
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from cases_votes_return import cut_power, end, has_noted_its_end  # noqa: E402
from lost_disks import (  # noqa: E402
    expect_value,
    expect_wait,
    group_of_three,
    stop_with_one_stale,
    take_over,
    take_over_twice,
    write,
)
from replica_group import elected, facts_of, follow, has_list, leads, make_group, wipe  # noqa: E402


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


def insert_foreign_disk(member, token):
    wipe(member)
    member.start(None, "--quorum-members", "")
    assert member.command("SET", "k", "foreign") == "OK"
    assert b"data:%d" % token in member.command("KVSTASH", "ROLE", token, "ADOPT")
    end(member)


def a_token_from_outside_does_not_win():
    with group_of_three() as (a, b, c):
        stop_with_one_stale(a, b, c)
        insert_foreign_disk(c, 5000)
        c.start()
        b.start()
        expect_wait(b, "start 127.0.0.1:%d" % a.port)
        a.start()
        expect_value(b"new", a, b, c)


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


def a_token_from_outside_does_not_win_before_the_group_has_an_id():
    with group_of_three() as (a, b, c):
        for member in c, b, a:
            end(member)
            wipe(member)
        a.start()
        b.start()
        take_over(a)
        follow(a, b)
        write(a, "new", 1)
        end(b)
        end(a)
        insert_foreign_disk(c, 2**32 - 1)
        c.start()
        b.start()
        expect_wait(b, "start 127.0.0.1:%d" % a.port)
        a.start()
        expect_value(b"new", a, b, c)


def the_majority_orders_two_takeovers():
    with group_of_three() as (a, b, c):
        take_over_twice(a, b, c)
        a.start()
        b.start()
        expect_wait(b, "diverged after a restore or takeover: start 127.0.0.1:%d" % c.port)
        c.start()
        expect_value(b"second", a, b, c)


def an_operator_orders_two_takeovers():
    with group_of_three() as (a, b, c):
        take_over_twice(a, b, c)
        wipe(c)
        for member in a, b, c:
            member.start()
        expect_wait(a, "diverged after a restore or takeover: run")
        take_over(a)
        expect_value(b"second", a, b, c)


def servers_of_an_outdated_list_stay_apart(emptied):
    """The group grows from a, b and c by d and e, without c. Then a and b get new disks and the
    first line. c has kept the group's ID, unless it is emptied too."""
    group = a, b, c, d, e = make_group(5, "appendonly yes")

    def change_list(*members):
        line = " ".join("127.0.0.1:%d" % m.port for m in members)
        for m in members:
            assert m.command("CONFIG", "SET", "quorum-members", line) == "OK"
            m.append("quorum-members " + line)
        harness.wait_for("the list", lambda: all(has_list(m, line) for m in members))
        return "--quorum-members", line

    try:
        outdated = change_list(a, b, c)
        write(a, "old", 4)
        end(c)
        change_list(a, b, d, e)
        write(a, "new", 3)
        for member in e, d, b, a:
            end(member)
        for member in (a, b, c)[:emptied]:
            wipe(member)
        for member in a, b, c:
            member.start(None, *outdated, "--quorum-bootstrap", "no")
        expect_wait(c, "may go on with other members")
        assert a.command("CONFIG", "SET", "quorum-bootstrap", "yes") == "OK"
        write(elected(a, b, c), "apart", 2)
        d.start()
        assert d.command("REPLICAOF", *elected(a, b, c).at) == "OK"
        d.expect_logged("with an empty directory")
        e.start()
        e.expect_logged("it belongs to another group")
        for member in c, b, a:
            end(member)
        for member in a, b:
            wipe(member)
            member.start()
        expect_value(b"new", a, b, d, e)
    finally:
        for member in group:
            member.end()


def a_removed_server_and_new_disks_take_no_members():
    servers_of_an_outdated_list_stay_apart(emptied=2)


def new_disks_take_no_members():
    servers_of_an_outdated_list_stay_apart(emptied=3)


def a_member_follows_the_one_that_copied_its_log():
    """That primary goes on at the member's offset, and the member has no stream since its start."""
    with group_of_three() as (a, b, c):
        for member in a, b, c:
            assert member.command("CONFIG", "SET", "appendfsync", "always") == "OK"
        end(c)
        token = a.info()["quorum_token"]
        write(a, "new", 1)
        harness.wait_for("the end of its log", lambda: has_noted_its_end(b, token))
        write(a, bytes(8 << 20), 1)  # a read so far before a buffer crashes
        write(a, "newer", 1)
        cut_power(b)
        cut_power(a)
        wipe(a)
        # The log goes on behind the noted place, so the start learns no replication id.
        path = pathlib.Path(b.dir, "kvstash.token")
        path.write_text(re.sub(r"(?m)^whole \d+", "whole 1", path.read_text("ascii")), "ascii")
        b.start(None, "--replica-priority", "0", "--appendfsync", "always")
        c.start()
        a.start()
        write(elected(a, b, c), "newest", 2)
        harness.wait_for("the write", lambda: b.command("GET", "k") == b"newest")


def main():
    for case in (
        a_stale_member_and_a_new_disk_wait,
        an_operator_goes_on_without_the_primary,
        logs_after_a_power_cut_beat_complete_older_files,
        a_snapshot_from_before_the_last_election_counts,
        a_token_from_outside_does_not_win,
        a_short_list_founds_no_second_group,
        the_majority_orders_two_takeovers,
        an_operator_orders_two_takeovers,
        a_token_from_outside_does_not_win_before_the_group_has_an_id,
        a_removed_server_and_new_disks_take_no_members,
        new_disks_take_no_members,
        a_member_follows_the_one_that_copied_its_log,
    ):
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            harness.case(case)


harness.run(main)
