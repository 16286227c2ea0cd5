#!/usr/bin/python3
"""test_stops_in_turn.py - all nodes of a cluster get SIGTERM, one after the other. The cluster
starts again without the last of them, with all keys. A shard that keeps serving keeps its etcd."""
import os
import re
import shutil
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402

KEYS = ["key%d" % i for i in range(30)]


def new_node(*options):
    return cluster.Node("--appendonly", "yes", "--shutdown-timeout", 25, *options)


def node_with_default_timeout():
    """The tests' short lease can end while etcd's leader stops. Its primary is then elected again,
    without its stopped replica."""
    return new_node("--cluster-node-timeout", 15000)


def shards_of(nodes):
    """Pairs of a primary and its replica."""
    by_id = {n.id(): n for n in nodes}
    return [(by_id[n.nodes()[n.id()][2]], n) for n in nodes if not n.leads()]


def replicas_first(shards):
    return [replica for _, replica in shards] + [primary for primary, _ in shards]


def shard_by_shard(shards):
    return [node for primary, replica in shards for node in (replica, primary)]


def fill(nodes, shards):
    client = cluster.Client(nodes)
    for key in KEYS:
        harness.wait_for("a write", lambda k=key: client.ask("SET", k, k) == "OK")
    client.close()
    for primary, replica in shards:
        count = primary.ask("DBSIZE")
        harness.wait_for("the replica's keys", lambda r=replica, n=count: r.ask("DBSIZE") == n)


def await_idle(primary):
    harness.wait_for("it is idle", lambda: b"in_sync_idle:1" in primary.ask("KVSTASH", "STATE"))


def it_starts_without_the_last_node(order):
    with cluster.Cluster(6, 1, node_with_default_timeout) as whole:
        whole.wait_for_leases()
        shards = shards_of(whole.nodes)
        cluster_nodes.wait_for_heirs(*(replica for _, replica in shards))
        fill(whole.nodes, shards)
        cluster_nodes.three_vote(whole.nodes)
        *others, last = order(shards)
        await_idle(last)
        for node in *others, last:
            node.stop()
        for node in others:
            node.start()
        harness.wait_for("the replica takes over", dict(shards)[last].leads)
        client = cluster.Client(others)
        for key in KEYS:
            harness.wait_for("a key", lambda k=key: client.ask("GET", k) == k.encode())
        client.close()


def a_request_unlists_the_stopped_replica():
    def listed():
        return re.search(rb"in_sync_nodes:(\d+)", primary.ask("KVSTASH", "STATE"))[1]

    with cluster_nodes.started(2, new_node) as (primary, replica):
        assert primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
        cluster_nodes.follow(replica, primary)
        for requests in ([("SET", "k", 1)], [("GET", "k")],
                         [("CLIENT", "WRITE-QUORUM", 1), ("SET", "k", 2)]):
            cluster_nodes.in_sync(primary, replica)
            await_idle(primary)
            replica.stop()
            time.sleep(1)
            assert listed() == b"2"
            assert primary.info("replication")["write_quorum_state"] == "one-copy"
            with primary.connect(timeout=5) as c:
                assert set(c.pipeline(requests)) <= {"OK", b"1"}
            harness.wait_for("the shorter list", lambda: listed() == b"1", 5)
            replica.start()


def a_primary_outlives_both_replicas():
    with cluster_nodes.started(3, new_node) as (primary, *replicas):
        assert primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
        for replica in replicas:
            cluster_nodes.follow(replica, primary)
        cluster_nodes.three_vote([primary, *replicas])
        for replica in replicas:
            replica.stop()
        assert [len(view) for view in cluster_nodes.etcd_views([primary]).values()] == [1]
        harness.wait_for("a write", lambda: primary.ask("SET", "k", 1) == "OK")


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    for order in replicas_first, shard_by_shard:
        harness.case(it_starts_without_the_last_node, order)
    harness.case(a_request_unlists_the_stopped_replica)
    harness.case(a_primary_outlives_both_replicas)


harness.run(main)
