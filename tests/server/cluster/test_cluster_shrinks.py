#!/usr/bin/python3
"""test_cluster_shrinks.py - nodes that shut down for good do not take etcd's majority with them."""
import os
import shutil
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_listed  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402

POLL_S = 0.2


def new_node():
    return cluster.Node("--shutdown-timeout", harness.STOP_S, "--cluster-node-timeout", 15000)


def wait_for_members(*nodes):
    ids = {n.id() for n in nodes}

    def has_them():
        time.sleep(POLL_S)
        return cluster_listed.members(nodes) == ids

    harness.wait_for("the members of etcd", has_them)


def two_of_three_members_end_together(stays, others):
    ids = [n.id() for n in others]
    for n in others:
        n.end()
    for n in others:
        n.stop()
    wait_for_members(stays)
    assert cluster_nodes.forget(stays, ids[1]) == "OK"
    harness.wait_for("a write", lambda: stays.ask("SET", "k", 1) == "OK")


def the_only_member_ends(primary, replica):
    replica.start()
    cluster_nodes.follow(replica, primary)
    cluster_nodes.wait_for_heirs(replica)
    wait_for_members(primary)
    primary.stop()
    wait_for_members(replica)
    harness.wait_for("the replica serves", lambda: replica.ask("GET", "k") == b"1")


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    with cluster_nodes.started(3, new_node) as nodes:
        *others, stays = nodes
        wait_for_members(*nodes)
        assert stays.ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
        harness.case(two_of_three_members_end_together, stays, others)
        harness.case(the_only_member_ends, stays, others[0])


harness.run(main)
