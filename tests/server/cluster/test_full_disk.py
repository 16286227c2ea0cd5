#!/usr/bin/python3
"""A primary of a cluster cannot save, and so answers MISCONF to writes and to PING.

A replica that can save replaces it. Without one the primary stays, and the cluster serves.
"""
import contextlib
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402

SLOT = cluster.slot_of("b")


@contextlib.contextmanager
def shards(replicas, spares=0):
    """The second one has only the key b, and the replicas. Spare nodes belong to no shard."""
    count = 2 + replicas + spares
    with cluster_nodes.started(count, lambda: cluster.Node("--save", "3600 1")) as nodes:
        other, primary = nodes[:2]
        assert primary.ask("CLUSTER", "ADDSLOTS", SLOT) == "OK"
        assert other.ask("CLUSTER", "ADDSLOTSRANGE", 0, SLOT - 1, SLOT + 1, 16383) == "OK"
        harness.wait_for("its slot", lambda: primary.command("SET", "b", 1) == "OK")
        harness.wait_for("the others", lambda: other.command("SET", "c", 1) == "OK")
        primary.expect_logged("now manages this server's role")  # it has saved its first token
        for replica in nodes[2:2 + replicas]:
            cluster_nodes.follow(replica, primary)
            cluster_nodes.wait_for_heirs(replica)
        yield nodes


@contextlib.contextmanager
def full_disk(node):
    """Neither a snapshot nor the token of an election can be written."""
    snapshot, token = (os.path.join(node.dir, name) for name in ("dump.rdb", "kvstash.token.new"))
    harness.wait_for("earlier saves", lambda: node.command("SAVE") == "OK")
    os.remove(snapshot)
    os.mkdir(snapshot)
    os.mkdir(token)
    try:
        node.command("BGSAVE")
        harness.wait_for("the error", lambda: "MISCONF" in repr(node.command("PING")))
        yield
    finally:
        os.rmdir(snapshot)
        os.rmdir(token)


def assert_the_cluster_serves(primary, other):
    earlier = len(primary.read_log())
    end = time.monotonic() + 3 * cluster.TIMEOUT_MS / 1000
    while time.monotonic() < end:
        assert primary.command("GET", "b") == b"1"
        assert other.command("SET", "c", 2) == "OK"
        time.sleep(0.05)
    assert "+sdown master" not in primary.read_log()[earlier:]


def assert_writes_resume(primary):
    assert primary.ask("SAVE") == "OK"
    harness.wait_for("a write", lambda: primary.command("SET", "b", 2) == "OK")


def it_has_no_replica():
    with shards(0) as (other, primary):
        with full_disk(primary):
            assert_the_cluster_serves(primary, other)
        assert_writes_resume(primary)


def its_replica_is_full_too():
    with shards(1) as (other, primary, replica):
        with full_disk(replica):
            primary.expect_logged("+sdown slave")
            with full_disk(primary):
                assert_the_cluster_serves(primary, other)
        assert_writes_resume(primary)


def its_replica_may_not_fail_over():
    with shards(1) as (other, primary, replica):
        assert replica.ask("CONFIG", "SET", "cluster-replica-no-failover", "yes") == "OK"
        harness.wait_for("the flag", lambda: "nofailover" in primary.nodes()[replica.id()][1])
        with full_disk(primary):
            assert_the_cluster_serves(primary, other)
        assert_writes_resume(primary)


def its_replica_takes_over():
    with shards(1) as (other, primary, replica), full_disk(primary):
        harness.wait_for("the failover", lambda: replica.command("INCR", "b") == 2)
        harness.wait_for("the others", lambda: other.command("SET", "c", 2) == "OK")


def its_replica_returns_and_lacks_a_write():
    with shards(1) as (other, primary, replica):
        replica.stop()
        harness.wait_for("a write", lambda: primary.command("SET", "b", 10) == "OK")
        with full_disk(primary):
            replica.start()
            harness.wait_for("the failover", replica.leads)
            harness.wait_for("a write", lambda: replica.command("SET", "{b}2", 1) == "OK")
            assert replica.command("GET", "b") == b"10"


def its_replica_has_lost_its_link():
    """The replica has not restarted, so after a crash it would take over at once."""
    with shards(1) as (other, primary, replica):
        assert replica.ask("CONFIG", "SET", "masterauth", "wrong") == "OK"
        primary.ask("CLIENT", "KILL", "TYPE", "replica")
        harness.wait_for("no link", lambda: not cluster_nodes.has_copy(replica, primary))
        assert primary.ask("SET", "{b}2", 2) == "OK"
        with full_disk(primary):
            assert_the_cluster_serves(primary, other)
            assert replica.ask("CONFIG", "SET", "masterauth", "") == "OK"
            harness.wait_for("the failover", lambda: replica.command("INCR", "b") == 2)
            assert replica.command("GET", "{b}2") == b"2"


def its_first_replica_comes_too_late():
    """The primary cannot save the token that admits it, so a failover could not end."""
    with shards(0, spares=1) as (other, primary, replica):
        with full_disk(primary):
            cluster_nodes.follow(replica, primary)
            assert_the_cluster_serves(primary, other)
        harness.wait_for(
            "a write",
            lambda: primary.command("SAVE") == "OK"
            and any(node.command("INCR", "b") == 2 for node in (primary, replica)),
        )


def outside_a_cluster_no_replica_connects():
    """redis-sentinel leaves a full primary in its role, even after it has replaced it."""
    with harness.Kvstash("--save", "3600 1") as full, harness.Kvstash() as newer, full_disk(full):
        assert newer.command("SET", "b", 1) == "OK"
        assert newer.command("REPLICAOF", "127.0.0.1", full.port) == "OK"
        harness.wait_for(
            "the refusal", lambda: "MISCONF" in newer.info().get("master_link_error", "")
        )
        assert newer.command("GET", "b") == b"1"


def main():
    for case in (
        it_has_no_replica,
        its_replica_is_full_too,
        its_replica_may_not_fail_over,
        its_replica_takes_over,
        its_replica_returns_and_lacks_a_write,
        its_replica_has_lost_its_link,
        its_first_replica_comes_too_late,
        outside_a_cluster_no_replica_connects,
    ):
        harness.case(case)


harness.run(main)
