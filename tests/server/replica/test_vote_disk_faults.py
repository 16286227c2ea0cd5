#!/usr/bin/python3
"""test_vote_disk_faults.py - the member with the newest data cannot store its vote."""
import contextlib
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from replica_group import elected, leads, make_group  # noqa: E402


def stop_all(group):
    with group[0].connect() as writer:
        assert writer.command("SET", "k", 1) == "OK" and writer.command("WAIT", 2, 0) == 2
        assert writer.command("SAVE") == "OK"
    for member in reversed(group):
        member.process.terminate()
        assert member.process.wait(harness.STOP_S) == 0


def break_disk(member, make=os.mkdir):
    obstacle = os.path.join(member.dir, "kvstash.token.new")

    def is_made():
        with contextlib.suppress(FileExistsError):  # the server is writing the file
            make(obstacle)
            return True
        return False

    harness.wait_for("the obstacle", is_made)


def expect_key(members):
    def is_served():
        with contextlib.suppress(EOFError, ConnectionError):
            return elected(*members).command("GET", "k") == b"1"
        return False

    harness.wait_for("the key", is_served)


def give_newest_data(member):
    """Its file says that it won an election, after which nobody followed it."""
    with open(os.path.join(member.dir, "kvstash.token"), "r+", encoding="utf-8") as f:
        lines = [line.split(" ") for line in f.read().splitlines()]
        f.seek(0)
        for name, *values in lines:
            if name in ("promised", "data", "led"):
                values[0] = "5000"
            print(name, *values, file=f)


def the_others_have_all_confirmed_writes(newest, *others):
    give_newest_data(newest)
    newest.start()
    break_disk(newest)
    for member in others:
        member.start()
    expect_key(others)
    newest.expect_logged("kvstash.token cannot be written")


def its_disk_stands_still(newest, *others):
    """It tells what it has, but its vote never comes. Returns whether the others have waited and
    said why. They need not, if a busy machine has delayed its first answer too."""
    give_newest_data(newest)
    newest.start()
    break_disk(newest, os.mkfifo)
    for member in others:
        member.start()

    def explains(member):
        return "%d has the newest data, but has not voted" % newest.port in member.log()

    harness.wait_for("the reason", lambda: any(explains(m) or leads(m) for m in others))
    newest.kill()  # as the message advises
    expect_key(others)
    return any(map(explains, others))


def run_in_new_group(case):
    group = make_group(3, "appendonly yes")
    try:
        stop_all(group)
        return harness.case(case, *group)
    finally:
        for member in group:
            member.end()


def main():
    run_in_new_group(the_others_have_all_confirmed_writes)
    assert any(run_in_new_group(its_disk_stands_still) for _ in range(5)), "they never wait"


harness.run(main)
