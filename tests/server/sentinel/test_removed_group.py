#!/usr/bin/python3
"""test_removed_group.py [CASE ...] - SENTINEL REMOVE leaves the servers with a primary."""
import contextlib
import os
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from managed import state  # noqa: E402
from replica_group import Member, follows  # noqa: E402
from replica_pair import replicator  # noqa: E402
from sentinels import NAME, Sentinel  # noqa: E402

FAILOVER, REMOVE = ("SENTINEL", "FAILOVER", NAME), ("SENTINEL", "REMOVE", NAME)
ALONE_S = 7  # a newer sentinel still expects others, and releases no server


@contextlib.contextmanager
def group(down_after_ms):
    with contextlib.ExitStack() as stack:
        primary, replica = Member("kvstash"), Member("kvstash")
        for member, upstream in (primary, None), (replica, primary):
            stack.callback(member.end)
            member.start(upstream)
        assert primary.command("SET", "k", 1) == "OK"
        sentinel = Sentinel(primary, own=True, more=(
            f"sentinel down-after-milliseconds {NAME} {down_after_ms}",
            f"sentinel failover-timeout {NAME} 180000"))
        stack.callback(sentinel.end)
        harness.wait_for("a successor", lambda: state(replica)["data"] != "0")
        time.sleep(ALONE_S)
        yield sentinel, primary, replica


def is_released(member):
    with contextlib.suppress(EOFError, ConnectionError):
        return state(member)["managed"] == "0"
    return False


def expect_primary(*members):
    harness.wait_for("released servers", lambda: all(map(is_released, members)))
    primaries = [m for m in members if m.command("INCR", "k") == 2]
    assert len(primaries) == 1, [state(m)["role"] for m in members]
    harness.wait_for("its replica", lambda: all(
        m in primaries or follows(m, primaries[0]) for m in members))


def during_the_election():
    with group(30000) as (sentinel, primary, replica), sentinel.connect() as first:
        with sentinel.connect() as second:
            pid = replicator(replica)
            harness.stop_at_rest(pid)
            first.send(*FAILOVER, "FORCE")
            primary.expect_logged("no longer the primary")
            second.send(*REMOVE)
            os.kill(pid, signal.SIGCONT)
            assert second.read() == "OK"
        expect_primary(primary, replica)


def just_after_the_promotion():
    with group(30000) as (sentinel, primary, replica), sentinel.connect() as c:
        assert c.pipeline([FAILOVER, REMOVE]) == ["OK", "OK"]
        expect_primary(primary, replica)


def with_a_short_lease_and_a_dead_server():
    with group(4500) as (sentinel, primary, replica):
        replica.kill()
        harness.wait_for("its loss", lambda: "+sdown slave" in sentinel.log())
        assert sentinel.command(*REMOVE) == "OK"
        expect_primary(primary)


def stop_all(sentinel, primary, replica):
    assert sentinel.command("SENTINEL", "SET", NAME, "quorum", 1) == "OK"
    replica.kill()
    primary.kill()
    for event in "+sdown slave", "+elected-leader":
        harness.wait_for(event, lambda: event in sentinel.log())


def after_all_servers_have_stopped():
    with group(2000) as (sentinel, primary, replica):
        stop_all(sentinel, primary, replica)
        began = time.monotonic()
        assert sentinel.command(*REMOVE) == "OK"
        assert time.monotonic() - began < 3, "it waited for an election that cannot end"


def while_the_only_server_awaits_its_role():
    """Sentinels count such a primary as down, although they are about to elect it."""
    with group(2000) as (sentinel, primary, replica):
        stop_all(sentinel, primary, replica)
        primary.start(None)
        harness.wait_for("its restart", lambda: "+reboot master" in sentinel.log())
        assert sentinel.command(*REMOVE) == "OK"
        expect_primary(primary)


def monitored_again_with_a_dead_primary():
    """The record in etcd must stay, because nothing else names the replica."""
    with group(2000) as (sentinel, primary, replica):
        stop_all(sentinel, primary, replica)
        assert sentinel.command(*REMOVE) == "OK"
        time.sleep(1)
        assert sentinel.command("SENTINEL", "MONITOR", NAME, *primary.at, 1) == "OK"
        harness.wait_for("the recorded replica", sentinel.answers)


def main():
    for case in (during_the_election, just_after_the_promotion,
                 with_a_short_lease_and_a_dead_server, after_all_servers_have_stopped,
                 while_the_only_server_awaits_its_role, monitored_again_with_a_dead_primary):
        if case.__name__ in sys.argv or not sys.argv[1:]:
            harness.case(case)


harness.run(main)
