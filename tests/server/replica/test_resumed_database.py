#!/usr/bin/python3
"""A member that starts from its files resumes the stream in the database that the stream has
selected. The primary does not name that again, and the member's log may end in another one.
A member that does not know the database takes a full sync, but its data count as before."""
import os
import pathlib
import re
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import databases  # noqa: E402
import harness  # noqa: E402
import successor  # noqa: E402
from cases_votes_return import cut_power, end  # noqa: E402
from managed import state  # noqa: E402
from replica_group import follow, led, make_group  # noqa: E402


def in_db(member, db, *command):
    with databases.connect(member, db) as c:
        return c.command(*command)


def token_file(member):
    return pathlib.Path(member.dir, "kvstash.token")


def end_as_0_9_0(member):
    end(member)
    text, lines = re.subn(r"selected \d+\n", "", token_file(member).read_text())
    assert lines == 1
    token_file(member).write_text(text)


def cut_power_at_rest(member):
    harness.wait_for("the end of its log", lambda: "selected 2\n" in token_file(member).read_text())
    cut_power(member)


def restart(settings, stop, last_command, full_syncs):
    group = make_group(3, *settings)
    try:
        primary, member, other = led(group)
        assert in_db(primary, 1, "SET", "first", 1) == "OK"
        in_db(primary, 2, last_command, "last", 1)
        assert primary.command("WAIT", 2, 0) == 2
        offset = int(primary.info()["master_repl_offset"])
        harness.wait_for("its copy", lambda: int(member.info()["slave_repl_offset"]) >= offset)
        syncs = int(primary.info("stats")["sync_full"])
        stop(member)
        assert in_db(primary, 2, "SET", "during", 1) == "OK"
        member.start(primary)
        follow(primary, member, other)
        assert in_db(primary, 2, "SET", "after", 1) == "OK"
        harness.wait_for("the last write", lambda: any(
            in_db(member, db, "EXISTS", "after") == 1 for db in range(3)))
        assert member.command("DEBUG", "DIGEST") == primary.command("DEBUG", "DIGEST")
        assert int(primary.info("stats")["sync_full"]) - syncs == full_syncs
        assert not list(pathlib.Path(member.dir).glob("*.replaced"))
    finally:
        for m in group:
            m.end()


def a_new_program_lacks_the_database_too():
    group = make_group(3, "appendonly yes")
    try:
        primary, member, other = led(group)
        assert in_db(primary, 2, "SET", "k", 1) == "OK" and primary.command("WAIT", 2, 0) == 2
        end_as_0_9_0(member)
        for m in other, primary:
            end(m)
        member.program = successor.install(member.dir, harness.KVSTASH)
        member.start(primary)
        harness.wait_for("complete data", lambda: state(member)["complete"] == "1")
        successor.make(member.dir + "/next")
        successor.install(member.dir, harness.KVSTASH, member.dir + "/next")
        member.process.send_signal(signal.SIGUSR2)
        harness.wait_for("the new program", lambda: successor.TOOK_OVER in member.log())
        end(member)
        assert "\nwhole " in token_file(member).read_text()
        assert "selected" not in token_file(member).read_text()
    finally:
        for m in group:
            m.end()


def stays_complete():
    """Sentinels would else prefer a replica that runs, with older data."""
    group = make_group(3, "appendonly yes")
    try:
        primary, member, other = led(group)
        assert primary.command("SET", "k", 1) == "OK" and primary.command("WAIT", 2, 0) == 2
        end_as_0_9_0(member)
        for m in other, primary:
            end(m)
        for _ in range(2):  # neither a refused load nor a shutdown makes the database known
            member.start(primary)
            harness.wait_for("complete data", lambda: state(member)["complete"] == "1", 20)
            assert "trying to load" in member.command("DEBUG", "RELOAD", "NOSAVE").text
            end(member)
            assert "\nwhole " in token_file(member).read_text()
            assert "selected" not in token_file(member).read_text()
    finally:
        for m in group:
            m.end()


def main():
    log = ("appendonly yes",)
    harness.case(restart, log, end, "SET", 0)
    harness.case(restart, log, end, "PUBLISH", 0)
    harness.case(restart, log, end_as_0_9_0, "SET", 1)
    harness.case(restart, (*log, "appendfsync always"), cut_power_at_rest, "SET", 0)
    harness.case(restart, ("save 3600 1",), end, "PUBLISH", 0)
    harness.case(stays_complete)
    harness.case(a_new_program_lacks_the_database_too)


harness.run(main)
