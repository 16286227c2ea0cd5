#!/usr/bin/python3
"""test_group_id.py - groups stay apart when an address passes from one to the other."""
import contextlib
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from replica_group import Member, elected, facts_of, follows, vote  # noqa: E402

NO_ID = "0" * 16


@contextlib.contextmanager
def running_group(size, owner):
    with contextlib.ExitStack() as stack:
        group = [Member("kvstash", "appendonly yes") for _ in range(size)]
        vote(group)
        for member in group:
            stack.callback(member.end)
            member.start(None if member is group[0] else group[0])
        harness.wait_for("a write", lambda: group[0].command("SET", "owner", owner) == "OK")
        expect_owner(group, owner)
        yield group


def expect_owner(group, owner):
    def is_settled():
        with contextlib.suppress(EOFError, ConnectionError):
            primary = elected(*group)
            linked = all(m is primary or follows(m, primary) for m in group)
            return linked and all(m.command("GET", "owner") == owner for m in group)
        return False

    harness.wait_for("all have the keys of %r" % owner, is_settled)


def id_of(group):
    def ids():
        return {facts_of(m).get("quorum_group_id", NO_ID) for m in group}

    harness.wait_for("one ID", lambda: len(found := ids()) == 1 and NO_ID not in found)
    return max(ids())


def stop(member):
    member.process.terminate()
    assert member.process.wait(harness.STOP_S) == 0


def an_address_passes_to_another_group():
    with running_group(2, b"a") as a, running_group(2, b"b") as (b, _):
        own_id, token = id_of(a), b.info()["quorum_token"]
        assert own_id != id_of([b])
        stop(a[0])
        assert b.command("CONFIG", "SET", "port", a[0].port) == "OK"
        home, b.port = b.port, a[0].port
        a[1].expect_logged("leads to a server of another group")
        stop(a[1])
        a[1].start()
        a[1].expect_logged("it belongs to another group")

        for stated, error in (
            (own_id + "||", "another group"),
            (NO_ID + "|x:1 y:1|", "another group"),
            (own_id + "|", "must have the form"),
            (own_id + "||" + "x" * 5000, "must have the form"),
        ):
            assert error in b.command("REPLCONF", "kvstash-hold", 99, "kvstash-member", stated).text
        assert b.info()["quorum_token"] == token and b.info()["connected_slaves"] == "1"

        stop(b)
        b.port = home
        a[0].start()
        expect_owner(a, b"a")
        assert id_of(a) == own_id


def a_group_of_one_has_a_lease_and_an_id():
    with running_group(1, b"alone") as group:
        harness.wait_for("no fault", lambda: elected(*group).info()["quorum_fault"] == "")
        id_of(group)


def main():
    harness.case(a_group_of_one_has_a_lease_and_an_id)
    harness.case(an_address_passes_to_another_group)


harness.run(main)
