#!/usr/bin/python3
"""The source of a slot move keeps its keys until the target's connected replica has them."""
import contextlib
import os
import shutil
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402

LAG_S = 1


def new_node():
    return cluster.Node("--cluster-node-timeout", 60000, "--shutdown-timeout", 0)


@contextlib.contextmanager
def lagging(replica):
    """Its server stands still, and its link stays open."""
    pids = [replica.process.pid, *harness.children_of(replica.process.pid)]
    try:
        for pid in pids:
            harness.suspend(pid)
        yield
    finally:
        for pid in reversed(pids):
            os.kill(pid, signal.SIGCONT)


def copies(key, *nodes):
    return [n.ask("CLUSTER", "COUNTKEYSINSLOT", cluster.slot_of(key)) for n in nodes]


def expect_source_keeps(key, source, target):
    harness.wait_for("the target has the key", lambda: copies(key, target) == [1])
    time.sleep(LAG_S)
    assert source.command("GET", key) == b"old"


def whole_slots(source, target, replica):
    slot = cluster.slot_of("a")
    with lagging(replica):
        target.ask("CLUSTER", "MIGRATION", "IMPORT", slot, slot)
        expect_source_keeps("a", source, target)
    harness.wait_for("the source deletes", lambda: copies("a", source) == [0])
    assert copies("a", target, replica) == [1, 1]


def a_waiting_move_can_be_cancelled(source, target, replica):
    slot = cluster.slot_of("d")
    with lagging(replica):
        target.ask("CLUSTER", "MIGRATION", "IMPORT", slot, slot)
        expect_source_keeps("d", source, target)
        assert target.ask("CLUSTER", "MIGRATION", "CANCEL", "ALL") == 1
        harness.wait_for("the target deletes", lambda: copies("d", target) == [0], 30)
    assert source.command("GET", "d") == b"old"


def migrate(key, source, target, replica, disconnects):
    slot = cluster.slot_of(key)
    assert target.ask("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id()) == "OK"
    assert source.ask("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id()) == "OK"
    with source.connect() as c:
        with lagging(replica):
            c.send("MIGRATE", "127.0.0.1", target.port, key, 0, 60000)
            expect_source_keeps(key, source, target)
            if disconnects:
                assert target.command("CLIENT", "KILL", "TYPE", "replica") == 1
                harness.wait_for("the source deletes", lambda: copies(key, source) == [0], 30)
        assert c.read() == "OK"


def key_by_key(*nodes):
    migrate("b", *nodes, disconnects=False)
    assert copies("b", *nodes) == [0, 1, 1]


def a_replica_that_disconnects_is_not_awaited(*nodes):
    migrate("c", *nodes, disconnects=True)


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    with cluster_nodes.started(3, new_node) as nodes:
        source, target, replica = nodes
        assert source.ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
        cluster_nodes.follow(replica, target)
        cluster_nodes.wait_for_heirs(replica)
        for key in "abcd":
            harness.wait_for("a write", lambda k=key: source.ask("SET", k, "old") == "OK")
        harness.case(whole_slots, *nodes)
        harness.case(a_waiting_move_can_be_cancelled, *nodes)
        harness.case(key_by_key, *nodes)
        harness.case(a_replica_that_disconnects_is_not_awaited, *nodes)


harness.run(main)
