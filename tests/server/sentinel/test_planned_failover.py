#!/usr/bin/python3
"""test_planned_failover.py - even with write-quorum 1, SENTINEL FAILOVER promotes no replica that
lacks a write: not for its priority, nor because the other replica has that write."""
import contextlib
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from managed import state  # noqa: E402
from replica_group import Member, follows  # noqa: E402
from replica_pair import pids, replicator  # noqa: E402
from sentinels import NAME, Sentinel  # noqa: E402

DEFAULTS = (
    f"sentinel down-after-milliseconds {NAME} 30000",
    f"sentinel failover-timeout {NAME} 180000",
)


def start_group(stack):
    primary, preferred, other = members = [Member("kvstash", "write-quorum 1") for _ in range(3)]
    for member in members:
        stack.callback(member.end)
    primary.start()
    for replica in preferred, other:
        replica.start(primary)
        harness.wait_for("its link", lambda: follows(replica, primary))
    assert preferred.command("CONFIG", "SET", "replica-priority", 10) == "OK"
    sentinel = Sentinel(primary, own=True, more=DEFAULTS)
    stack.callback(sentinel.end)
    harness.wait_for("a lease", lambda: int(state(primary)["lease_ms"]) > 0)
    harness.wait_for("managed replicas", lambda: all(state(m)["managed"] == "1" for m in members))
    return sentinel, primary, preferred


def has_value(member, value):
    with contextlib.suppress(EOFError, ConnectionError):  # a new role closes its clients
        return state(member)["role"] == "leader" and member.command("GET", "k") == value
    return False


def main():
    with contextlib.ExitStack() as stack:
        sentinel, primary, preferred = start_group(stack)

        def is_refused():
            said = sentinel.command("SENTINEL", "FAILOVER", NAME)
            assert said != "OK"
            return "lacks the primary's last writes" in said.text

        # With a late persister, as with a long script, the primary answers CLIENT PAUSE late.
        for pid in pids(primary)["persister"], replicator(preferred):
            value = b"%d" % pid
            harness.stop_at_rest(pid)
            assert primary.command("SET", "k", value) == "OK"
            harness.wait_for("the refusal", is_refused)
            os.kill(pid, signal.SIGCONT)
            assert has_value(primary, value)
        harness.wait_for("its copy", lambda: preferred.command("GET", "k") == value)
        harness.wait_for("the failover", lambda: has_value(preferred, value)
                         or sentinel.command("SENTINEL", "FAILOVER", NAME) == "OK")
        harness.wait_for("the value at the new primary", lambda: has_value(preferred, value))


harness.run(main)
