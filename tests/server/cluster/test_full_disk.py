#!/usr/bin/python3
"""A primary of a cluster cannot save, and so answers MISCONF to writes and to PING.

A replica that can save replaces it. Without one the primary stays, and the cluster serves.
"""
import contextlib
import os
import resource
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402

SLOT = cluster.slot_of("b")
NO_LIMIT = resource.RLIM_INFINITY


@contextlib.contextmanager
def shards(replicas):
    """The second one has only the key b, and the replicas."""
    with cluster_nodes.started(2 + replicas, lambda: cluster.Node("--save", "3600 1")) as nodes:
        other, primary = nodes[:2]
        assert primary.ask("CLUSTER", "ADDSLOTS", SLOT) == "OK"
        assert other.ask("CLUSTER", "ADDSLOTSRANGE", 0, SLOT - 1, SLOT + 1, 16383) == "OK"
        harness.wait_for("its slot", lambda: primary.command("SET", "b", 1) == "OK")
        harness.wait_for("the others", lambda: other.command("SET", "c", 1) == "OK")
        for replica in nodes[2:]:
            cluster_nodes.follow(replica, primary)
            cluster_nodes.wait_for_heirs(replica)
        yield nodes


@contextlib.contextmanager
def full_disk(node):
    """Neither a snapshot nor the token of an election can be written."""
    persister = cluster_nodes.process_of(node, "kvstash persister")
    obstacle = os.path.join(node.dir, "kvstash.token.new")
    resource.prlimit(persister, resource.RLIMIT_FSIZE, (1, NO_LIMIT))
    os.mkdir(obstacle)
    try:
        node.ask("BGSAVE")
        harness.wait_for("the error", lambda: "MISCONF" in repr(node.command("PING")))
        yield
    finally:
        os.rmdir(obstacle)
        resource.prlimit(persister, resource.RLIMIT_FSIZE, (NO_LIMIT, NO_LIMIT))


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


def its_replica_takes_over():
    with shards(1) as (other, primary, replica), full_disk(primary):
        harness.wait_for("the failover", lambda: replica.command("INCR", "b") == 2)
        harness.wait_for("the others", lambda: other.command("SET", "c", 2) == "OK")


def main():
    for case in it_has_no_replica, its_replica_is_full_too, its_replica_takes_over:
        harness.case(case)


harness.run(main)
