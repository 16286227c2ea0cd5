#!/usr/bin/python3
"""test_in_sync_members.py [CASE ...] - write-quorum in-sync, while a shard has no primary: its
nodes leave it, return, or get new addresses. Three other primaries run etcd."""
import contextlib
import os
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import harness  # noqa: E402
from cluster_nodes import (  # noqa: E402
    follow, forget, has_copy, in_sync, meet, process_of, reset, started, three_vote)
from managed import state  # noqa: E402

MIGRATES, MANUAL = "cluster-allow-replica-migration", "cluster-replica-no-failover"
ETCD_NODES = []


def new_node():
    return cluster.Node("--write-quorum", "in-sync", "--cluster-node-timeout", 5000,
                        "--appendonly", "yes", "--appendfsync", "always", "--" + MIGRATES, "no")


def replicate(node, name):
    harness.wait_for("the order", lambda: node.ask("CLUSTER", "REPLICATE", name) == "OK")


def expect_key(*nodes):
    harness.wait_for("the key", lambda: any(n.ask("GET", "k") == b"kept" for n in nodes))


def set_manual(value, primary, *replicas):
    for node in replicas:
        assert node.ask("CONFIG", "SET", MANUAL, value) == "OK"
        harness.wait_for("the flag", lambda n=node: (
            "nofailover" in primary.nodes()[n.id()][1]) == (value == "yes"))


@contextlib.contextmanager
def etcd_suspended():
    with contextlib.ExitStack() as resume:
        for node in ETCD_NODES:
            for pid in harness.children_of(process_of(node, "kvstash-sentinel")):
                harness.suspend(pid)
                resume.callback(os.kill, pid, signal.SIGCONT)
        yield


@contextlib.contextmanager
def returning_replica(primary, replica):
    """The body replaces the replica's data, while etcd still lists it as in sync."""
    name = primary.id()
    set_manual("yes", primary, replica)
    primary.kill_everything()
    yield
    since = len(replica.read_log())
    assert replica.ask("CONFIG", "SET", MANUAL, "no") == "OK"
    replicate(replica, name)
    harness.wait_for("a decision", lambda: "each may lack writes" in replica.read_log()[since:]
                     or "+promoted-slave" in replica.read_log()[since:])
    assert not replica.leads(), "it was promoted without the shard's keys"
    os.unlink(primary.region)
    primary.start()
    expect_key(primary)


def a_replica_returns_from_another_shard(primary, replica, outside):
    with returning_replica(primary, replica):
        replicate(replica, outside.id())
        in_sync(outside, replica)


def a_replica_returns_after_a_reset(primary, replica, outside):
    with returning_replica(primary, replica):
        assert reset(replica) == "OK"
        harness.wait_for("it is empty", lambda: replica.ask("DBSIZE") == 0)
        meet(replica, outside)


def a_replica_without_the_setting_returns(primary, replica, outside):
    with harness.settings({"write-quorum": 1}, replica):
        a_replica_returns_after_a_reset(primary, replica, outside)


def no_replica_migrates_from_a_waiting_shard(primary, replica, outside):
    with new_node() as spare, new_node() as lost:
        for node, its_primary in (spare, primary), (lost, outside):
            meet(node, outside)
            follow(node, its_primary)
        names = spare.id(), lost.id()
        in_sync(primary, replica, spare)
        set_manual("yes", primary, replica, spare)
        primary.kill_everything()
        lost.lose()
        with harness.settings({MIGRATES: "yes"}, replica, spare):
            harness.wait_for("an orphan", lambda: "fail" in spare.nodes()[names[1]][1].split(","))
            time.sleep(8)  # a replica would move after five seconds
            assert not any(has_copy(n, outside) for n in (replica, spare))
        primary.start()
        expect_key(primary)
        set_manual("no", primary, replica)
    for name in names:
        assert forget(outside, name) == "OK"


def a_new_primary_loses_its_lease_before_all_replicas_follow(primary, replica, outside):
    with new_node() as slow:
        meet(slow, outside)
        follow(slow, primary)
        name = slow.id()
        in_sync(primary, replica, slow)
        assert slow.ask("CONFIG", "SET", "masteruser", "nobody", "masterauth", "wrong") == "OK"
        since = len(replica.read_log())
        assert replica.ask("CLUSTER", "FAILOVER") == "OK"
        replica.expect_logged("+slave-reconf-inprog", since)
        expect_key(replica)
        with etcd_suspended():
            harness.wait_for("it steps down", lambda: replica.ask("ROLE")[0] == b"slave")
        expect_key(primary, replica)
        assert "+failover-end-for-timeout" not in replica.read_log()[since:]
    assert forget(outside, name) == "OK"


def force_promotes_a_replica_at_an_unknown_address(primary, replica, _):
    for node in primary, replica:
        node.kill_everything()
    replica.port = harness.free_port()
    replica.start()
    replica.expect_logged("its address has changed", replica.begun)
    assert replica.ask("CLUSTER", "FAILOVER", "FORCE") == "OK"
    expect_key(replica)
    primary.start()


def a_moved_primary_forgets_the_founder(primary, replica, _):
    if b"group:" + primary.id().encode() in primary.ask("KVSTASH", "STATE"):
        assert replica.ask("CLUSTER", "FAILOVER") == "OK"
        harness.wait_for("the failover", lambda: replica.leads() and not primary.leads())
        primary, replica = in_sync(primary, replica)
    name = replica.id()
    harness.wait_for("its files name its term, as they do after its first lease",
                     lambda: (now := state(primary))["data"] == now["leads"])
    primary.kill_everything()
    replica.lose()
    os.unlink(primary.region)
    primary.port = harness.free_port()
    primary.start()
    primary.expect_logged("CLUSTER FAILOVER FORCE", primary.begun)
    assert (reply := forget(primary, name)) == "OK", reply
    expect_key(primary)


def main():
    with started(3, new_node) as others, new_node() as first, new_node() as second:
        for slot, node in enumerate(others):
            assert node.ask("CLUSTER", "ADDSLOTS", slot) == "OK"
        three_vote(others)
        ETCD_NODES.extend(others)
        for node in first, second:
            meet(node, others[0])
        assert first.ask("CLUSTER", "ADDSLOTSRANGE", len(others), cluster.SLOTS - 1) == "OK"
        follow(second, first)
        harness.wait_for("a write", lambda: first.ask("SET", "k", "kept") == "OK")
        for case in (a_replica_returns_from_another_shard, a_replica_returns_after_a_reset,
                     a_replica_without_the_setting_returns,
                     no_replica_migrates_from_a_waiting_shard,
                     a_new_primary_loses_its_lease_before_all_replicas_follow,
                     force_promotes_a_replica_at_an_unknown_address,
                     a_moved_primary_forgets_the_founder):
            if case.__name__ in sys.argv or not sys.argv[1:]:
                harness.case(case, *in_sync(first, second), others[0])


harness.run(main)
