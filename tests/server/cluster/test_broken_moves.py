#!/usr/bin/python3
"""test_broken_moves.py [CASE ...] - a slot move that ends early leaves no keys at its target, and
does not hold up the next one."""
import os
import random
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import harness  # noqa: E402
from cluster_nodes import process_of  # noqa: E402
from replica_pair import pids  # noqa: E402

KEYS = ["{b}%d" % n for n in range(500)]
VALUE = random.randbytes(5000)  # some keys stay in the socket, and hide that it was closed
SLOT = cluster.slot_of("b")
CLEARED = "deleted the keys that migrations left"


def copies(target):
    return target.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT)


def begin_paused_move(target):
    """Returns where the log goes on."""
    assert target.command("CLIENT", "PAUSE", 600_000, "WRITE") == "OK"
    harness.wait_for("a move", lambda: isinstance(
        target.ask("CLUSTER", "MIGRATION", "IMPORT", SLOT, SLOT), bytes))
    harness.wait_for("a paused write", lambda: b"cmd=restore" in target.command("CLIENT", "LIST"))
    return len(target.read_log())


def expect_no_late_keys(target, since):
    target.expect_logged(CLEARED, since)
    assert target.command("CLIENT", "UNPAUSE") == "OK"
    harness.wait_for("its end", lambda: b"cmd=restore" not in target.command("CLIENT", "LIST"))
    assert copies(target) == 0, copies(target)


def the_agent_dies_during_a_pause(_source, target, _other):
    since = begin_paused_move(target)
    os.kill(process_of(target, "kvstash-sentinel"), signal.SIGKILL)
    expect_no_late_keys(target, since)


def the_move_is_cancelled_during_a_pause(_source, target, _other):
    since = begin_paused_move(target)
    assert target.ask("CLUSTER", "MIGRATION", "CANCEL", "ALL") == 1
    expect_no_late_keys(target, since)


def the_source_hangs(source, target, other):
    since = begin_paused_move(target)
    workers = [pid for name, pid in pids(source).items() if name.startswith("worker")]
    try:
        for pid in workers:
            harness.stop_at_rest(pid)
        assert target.command("CLIENT", "UNPAUSE") == "OK"
        harness.wait_for("all keys", lambda: copies(target) == len(KEYS))
        time.sleep(1)  # the program now waits for the source
        assert target.ask("CLUSTER", "MIGRATION", "CANCEL", "ALL") == 1
        target.expect_logged(CLEARED, since)
        assert copies(target) == 0
        slot = min(other.slots())
        cluster.import_slots(target, slot, slot)
    finally:
        for pid in workers:
            os.kill(pid, signal.SIGCONT)


def main():
    with cluster.Cluster(3, node=lambda: cluster.Node("--cluster-node-timeout", 60000)) as c:
        source, target, _ = c.nodes
        c.wait_for_leases()
        assert source.ask("MSET", *(word for key in KEYS for word in (key, VALUE))) == "OK"
        for case in (the_source_hangs, the_move_is_cancelled_during_a_pause,
                     the_agent_dies_during_a_pause):
            if case.__name__ in sys.argv or not sys.argv[1:]:
                harness.case(case, *c.nodes)
        cluster.import_slots(target, SLOT, SLOT)
        assert copies(target) == len(KEYS)


harness.run(main)
