#!/usr/bin/python3
"""test_first_election.py - keys from before a group become the group's, or stay in a file."""
import contextlib
import glob
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from replica_group import Member, elected, follows, lead, leads, vote  # noqa: E402


@contextlib.contextmanager
def new_group(*keys, killed=False):
    """Each member with a key was a single server before. A killed one keeps its region."""
    with contextlib.ExitStack() as stack:
        group = [Member("kvstash", "appendonly yes") for _ in keys]
        for member, key in zip(group, keys):
            stack.callback(member.end)
            if not key:
                continue
            member.start()
            assert member.command("SET", key, 1) == "OK"
            if killed:
                member.kill()
            else:
                member.process.terminate()
                assert member.process.wait(harness.STOP_S) == 0
        vote(group)
        for member in group:
            member.start()
        yield group


def expect_everywhere(group, primary, key):
    assert elected(*group) is primary
    for member in group:
        harness.wait_for("it follows", lambda m=member: m is primary or follows(m, primary))
        harness.wait_for("the key", lambda m=member: m.command("KEYS", "*") == [key])


def kept_files(member):
    return glob.glob(glob.escape(member.dir) + "/dump.rdb.kept-*")


def keys_beat_no_keys(killed):
    with new_group(b"old", None, None, killed=killed) as group:
        expect_everywhere(group, group[0], b"old")
        assert not any(map(kept_files, group))


def two_origins_wait_for_a_choice():
    with new_group(b"given-up", b"chosen", None) as group:
        for member in group:
            member.expect_logged("several servers have keys from before the group")
        assert not any(map(leads, group))
        lead(group[1])
        expect_everywhere(group, group[1], b"chosen")
        (kept,) = kept_files(group[0])
        assert not kept.endswith(".replaced"), "later failovers would delete it"
        with open(kept, "rb") as f:
            assert b"given-up" in f.read()


def main():
    harness.case(keys_beat_no_keys, False)
    harness.case(keys_beat_no_keys, True)
    harness.case(two_origins_wait_for_a_choice)


harness.run(main)
