#!/usr/bin/python3
"""test_first_election.py - keys from before a group become the group's, or stay in a file."""
import contextlib
import glob
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from lost_disks import take_over  # noqa: E402
from replica_group import Member, elected, follows, lead, leads, vote  # noqa: E402


@contextlib.contextmanager
def new_group(*keys, killed=False, absent=0, write=lambda key: ("SET", key, 1)):
    """Each member with a key was a single server before. A killed one keeps its region."""
    with contextlib.ExitStack() as stack:
        group = [Member("kvstash", "appendonly yes") for _ in keys]
        for member, key in zip(group, keys):
            stack.callback(member.end)
            if not key:
                continue
            member.start()
            assert member.command(*write(key)) == "OK"
            if killed:
                member.kill()
            else:
                member.process.terminate()
                assert member.process.wait(harness.STOP_S) == 0
        vote(group)
        for member in group[: len(group) - absent]:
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


def a_takeover_on_an_empty_member_names_the_one_with_keys():
    with new_group(b"old", None, None, absent=1) as (owner, empty, _):
        empty.expect_logged("run KVSTASH TAKEOVER here")
        advice = (
            ":%d has keys from before the group: to go on with those keys, run KVSTASH TAKEOVER "
            "there" % owner.port
        )
        # If the owner answers late, the reply says that too few servers can vote.
        harness.wait_for("the advice", lambda: advice in empty.command("KVSTASH", "TAKEOVER").text)
        take_over(owner)
        expect_everywhere([owner, empty], owner, b"old")


def an_index_counts_as_keys():
    with new_group("a", "b", None, write=lambda i: ("FT.CREATE", i, "SCHEMA", "t", "TAG")) as group:
        group[2].expect_logged("several servers have keys from before the group")


def a_server_with_a_higher_token_joins():
    """It has led under sentinels, whose tokens say nothing about this group's data."""
    with new_group(b"ours", None, None) as group:
        expect_everywhere(group, group[0], b"ours")
        joiner = group[2]
        for order in (
            ("CONFIG", "SET", "quorum-members", ""),
            ("REPLICAOF", "NO", "ONE"),
            ("RENAME", "ours", "theirs"),
        ):
            assert joiner.command(*order) == "OK"
            harness.wait_for("it has left", lambda: "quorum_list" not in joiner.info())
        assert b"data:5000" in joiner.command("KVSTASH", "ROLE", 5000, "ADOPT")
        joiner.process.terminate()
        assert joiner.process.wait(harness.STOP_S) == 0
        elected(*group[:2])
        joiner.start()
        harness.wait_for("its keys are kept", lambda: kept_files(joiner))
        for member in group:
            harness.wait_for("the group's key", lambda m=member: keys_of(m) == [b"ours"])
        with open(min(kept_files(joiner)), "rb") as f:
            assert b"theirs" in f.read() and not f.name.endswith(".replaced")


def keys_of(member):
    with contextlib.suppress(EOFError, ConnectionError):
        return member.command("KEYS", "*")
    return None


def main():
    harness.case(keys_beat_no_keys, False)
    harness.case(keys_beat_no_keys, True)
    harness.case(two_origins_wait_for_a_choice)
    harness.case(a_takeover_on_an_empty_member_names_the_one_with_keys)
    harness.case(an_index_counts_as_keys)
    harness.case(a_server_with_a_higher_token_joins)


harness.run(main)
