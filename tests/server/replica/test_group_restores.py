#!/usr/bin/python3
"""test_group_restores.py - a backup replaces a group's data once, and only if its restore ends.

    test_group_restores.py [CASE ...]    only the cases of these names
"""
import os
import re
import shutil
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import slow_loads  # noqa: E402
from cases_votes_return import cut_power, end  # noqa: E402
from lost_disks import (  # noqa: E402
    advance_tokens,
    expect_value,
    expect_wait,
    group_of_three,
    stop_with_one_stale,
    take_over_twice,
    wipe,
    write,
)
from replica_group import elected  # noqa: E402

FORCED_STEP = 1 << 20  # ELECTION_FORCED_STEP


def back_up(member, name="backup"):
    assert member.command("SAVE") == "OK"
    return shutil.copy(os.path.join(member.dir, "dump.rdb"), os.path.join(member.dir, name))


def token_of(member, line):
    with open(os.path.join(member.dir, "kvstash.token"), encoding="ascii") as f:
        return max(map(int, re.findall(r"(?m)^%s (\d+)" % line, f.read())), default=0)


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


def a_new_disk_restores_each_backup_once():
    def restore(backup, prepare, value):
        write(elected(*group), "new", 2)
        for member in group:
            end(member)
        prepare(a)
        restored_s = max(token_of(member, "promised") for member in (b, c)) - FORCED_STEP
        harness.wait_for("a later second", lambda: time.time() > restored_s + 1)
        a.start(None, "--restore-from", backup)
        b.start()
        c.start()
        expect_value(value, *group)

    with group_of_three() as group:
        a, b, c = group
        first = back_up(c, "first")
        write(a, "second", 2)
        second = back_up(c, "second")
        restore(first, wipe, b"old")
        restore(second, wipe, b"second")
        restore(second, wipe, b"new")  # the operator has left the argument in place
        restore(second, lambda m: os.unlink(os.path.join(m.dir, "kvstash.restored")), b"second")


def members_with_the_same_backup_have_not_diverged():
    """Their first primary ends before it has sent its data."""
    with group_of_three() as (a, b, c):
        backup = back_up(c)
        stop_with_one_stale(a, b, c)
        for member in a, b:
            member.start(None, "--restore-from", backup)
            end(member)
        for member in a, b:  # as the primary's first reply does
            with open(os.path.join(c.dir, "kvstash.token"), encoding="ascii") as f:
                members = re.search(r"(?m)^list \d+(.*\n)", f.read())[1]
            with open(os.path.join(member.dir, "kvstash.token"), "a", encoding="ascii") as f:
                f.write("list %d%s" % (token_of(b, "data") + 1, members))
        a.start()
        b.start()
        expect_value(b"old", a, b)


def an_abandoned_restore_does_not_replace_a_later_one():
    with group_of_three() as (a, b, c):
        backup = back_up(c)
        for member in c, b, a:
            end(member)
        a.start(None, "--restore-from", backup)
        end(a)
        advance_tokens(a)
        b.start(None, "--restore-from", backup)
        c.start()
        write(elected(b, c), "new", 1)
        end(c)
        end(b)
        a.start()
        b.start()
        expect_wait(b, "may lack the last writes: start 127.0.0.1:%d" % c.port)
        c.start()
        expect_value(b"new", a, b, c)


def a_backup_replaces_data_that_have_diverged():
    with group_of_three() as (a, b, c):
        backup = back_up(a)
        take_over_twice(a, b, c)
        wipe(c)
        c.start(None, "--restore-from", backup)
        end(c)
        for _ in range(2):  # past b's clock
            advance_tokens(c)
        for member in a, b, c:
            member.start()
        expect_value(b"old", a, b, c)


def main():
    for case in (
        a_killed_restore_leaves_the_former_token,
        a_new_disk_restores_each_backup_once,
        members_with_the_same_backup_have_not_diverged,
        an_abandoned_restore_does_not_replace_a_later_one,
        a_backup_replaces_data_that_have_diverged,
    ):
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            harness.case(case)


harness.run(main)
