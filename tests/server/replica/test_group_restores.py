#!/usr/bin/python3
"""test_group_restores.py - a backup replaces a group's data once, and only if its restore ends.

    test_group_restores.py [CASE ...]    only the cases of these names
"""
import os
import re
import shutil
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import slow_loads  # noqa: E402
from cases_votes_return import cut_power, end  # noqa: E402
from group_restore import FORCED_STEP, read_tokens, start_from_backup, token_of  # noqa: E402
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

OUTVOTED = "was elected without this backup"


def back_up(member, name="backup"):
    assert member.command("SAVE") == "OK"
    return shutil.copy(os.path.join(member.dir, "dump.rdb"), os.path.join(member.dir, name))


def wait_for_later_token(*members):
    restored_s = max(token_of(member, "promised") for member in members) - FORCED_STEP
    harness.wait_for("a later second", lambda: time.time() > restored_s + 1)


def restore_and_write(first, *others, backup):
    for member in *others, first:
        end(member)
    start_from_backup(first, others, backup)
    primary = elected(first, *others)
    write(primary, "new", len(others))
    wait_for_later_token(primary)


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
        wait_for_later_token(b, c)
        start_from_backup(a, (b, c), backup)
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
        assert OUTVOTED not in a.log()


def a_later_backup_in_the_same_file_is_no_order():
    """Each member keeps the argument: one that has restored the file, one that lacked it then, and
    one that gets a new disk."""
    with group_of_three() as group, tempfile.TemporaryDirectory() as folder:
        paths = [os.path.join(folder, name) for name in ("latest", "latest", "late")]
        shutil.copy(back_up(group[0]), paths[0])
        for member in group:
            end(member)
        for member, path in zip(group, paths):
            member.start(None, "--restore-from", path)
        expect_value(b"old", *group)
        for wiped in [], group[:1]:
            write(elected(*group), "nightly", 2)
            shutil.copy(back_up(group[1]), paths[0])
            shutil.copy(back_up(group[2]), paths[2])
            write(elected(*group), "new", 2)
            for member in group:
                end(member)
            wait_for_later_token(*group)
            for member in wiped:
                wipe(member)
            for member, path in zip(group, paths):
                member.start(None, "--restore-from", path)
            expect_value(b"new", *group)


def count_refusals(member):
    return int(member.info("stats")["acl_access_denied_cmd"])


def an_outvoted_backup_is_logged():
    """The restored member stalls in its election, when it has b's vote."""
    with group_of_three() as (a, b, c):
        backup = back_up(c)
        stop_with_one_stale(a, b, c)
        a.start(None, "--restore-from", backup)
        end(a)
        vote = "promised %d" % (token_of(a, "data") + 1)
        for member in a, b:
            text = re.sub(r"(?m)^promised \d+", vote, read_tokens(member))
            with open(os.path.join(member.dir, "kvstash.token"), "w", encoding="ascii") as f:
                f.write(text)
        b.start()
        c.start()
        primary = elected(b, c)
        assert primary.command("ACL", "SETUSER", "default", "-psync") == "OK"
        a.start(primary)
        a.expect_logged(OUTVOTED)
        refusals = count_refusals(primary)
        harness.wait_for("further handshakes", lambda: count_refusals(primary) > refusals + 2)
        assert a.log().count(OUTVOTED) == 1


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


def backups_on_new_disks_wait_for_all_members():
    with group_of_three() as (a, b, c):
        backup = back_up(c)
        restore_and_write(a, b, c, backup=backup)
        for member in a, b, c:
            end(member)
        for member in a, b:
            wipe(member)
            member.start(None, "--restore-from", backup)
        expect_wait(b, "may lack the last writes: start 127.0.0.1:%d" % c.port)
        c.start()
        expect_value(b"new", a, b, c)


def a_power_cut_before_the_first_snapshot_repeats_no_restore():
    with group_of_three(appendonly="no") as (a, b, c):
        backup = back_up(c)
        restore_and_write(a, b, c, backup=backup)
        assert b.command("SAVE") == "OK"
        cut_power(a)
        end(b)
        end(c)
        a.start(None, "--restore-from", backup)
        b.start()
        c.start()
        expect_value(b"new", a, b, c)


def a_restore_that_all_have_lost_is_repeated():
    with group_of_three(appendonly="no") as (a, b, c):
        backup = back_up(c)
        write(a, "mistake", 2)
        assert b.command("SAVE") == "OK"
        restore_and_write(a, b, c, backup=backup)
        for member in a, b, c:
            cut_power(member)
        a.start(None, "--restore-from", backup)
        b.start()
        c.start()
        expect_value(b"old", a, b, c)


def files_from_before_a_restore_have_not_diverged():
    with group_of_three(appendonly="no") as (a, b, c):
        backup = back_up(c)
        assert b.command("CONFIG", "SET", "save", "3600 1") == "OK"  # so it ends with whole files
        end(c)
        restore_and_write(a, b, backup=backup)
        assert a.command("SAVE") == "OK"
        cut_power(a)
        cut_power(b)
        for member in a, b, c:
            member.start()
        expect_value(b"new", a, b, c)


def a_restore_on_a_single_server_does_not_replace_a_group():
    with group_of_three() as (a, b, c):
        backup = back_up(a)
        stop_with_one_stale(a, b, c)
        wipe(c)
        c.start(None, "--quorum-members", "", "--restore-from", backup)
        write(c, "drill", 0)
        end(c)
        for member in c, a, b:
            member.start()
        expect_value(b"new", a, b, c)
        c.expect_logged("do not replace a group's data")


def a_restored_server_founds_a_group_while_it_runs():
    with group_of_three() as (a, b, c), tempfile.TemporaryDirectory() as folder:
        backup = shutil.copy(back_up(a), folder)
        members = a.command("CONFIG", "GET", "quorum-members")[1]
        for member in c, b, a:
            end(member)
            wipe(member)
        a.start(None, "--quorum-members", "", "--restore-from", backup)
        assert a.command("SET", "k", "new") == "OK"
        assert a.command("CONFIG", "SET", "quorum-members", members) == "OK"
        b.start()
        c.start()
        expect_value(b"new", a, b, c)


def each_last_flush_is_another_backup():
    with group_of_three() as group, tempfile.TemporaryDirectory() as folder:
        a, b, c = group
        copy = os.path.join(folder, "copy")
        for value in b"first", b"second":
            primary = elected(*group)
            write(primary, value, 2)
            wait_for_later_token(*group)
            assert primary.command("FLUSHALL") == "OK"
            for member in group:
                end(member)
            shutil.rmtree(copy, ignore_errors=True)
            shutil.copytree(os.path.join(primary.dir, "appendonlydir"), copy)
            wait_for_later_token(*group)
            wipe(a)
            start_from_backup(a, (b, c), copy, "--restore-until", "last-flush")
            expect_value(value, *group)


def main():
    for case in (
        a_killed_restore_leaves_the_former_token,
        a_new_disk_restores_each_backup_once,
        a_later_backup_in_the_same_file_is_no_order,
        an_outvoted_backup_is_logged,
        members_with_the_same_backup_have_not_diverged,
        an_abandoned_restore_does_not_replace_a_later_one,
        a_backup_replaces_data_that_have_diverged,
        backups_on_new_disks_wait_for_all_members,
        a_power_cut_before_the_first_snapshot_repeats_no_restore,
        a_restore_that_all_have_lost_is_repeated,
        files_from_before_a_restore_have_not_diverged,
        a_restore_on_a_single_server_does_not_replace_a_group,
        a_restored_server_founds_a_group_while_it_runs,
        each_last_flush_is_another_backup,
    ):
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            harness.case(case)


harness.run(main)
