#!/usr/bin/python3
"""test_cluster_etcd_handover.py - etcd survives a lost disk while nodes give their members up."""
import concurrent.futures
import os
import shutil
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402

NODES = 5
WAITS = "waiting for another node to join etcd"


def new_node():
    return cluster.Node("--shutdown-timeout", harness.STOP_S, "--cluster-node-timeout", 15000)


def voters(nodes):
    """The node ids of the voting members, for each etcd that answers."""
    return [
        {m["name"] for m in view if not m.get("isLearner")}
        for view in cluster_nodes.etcd_views(nodes).values()
    ]


def with_members(nodes):
    cluster_nodes.three_vote(nodes)
    ids = voters(nodes)[0]
    return [n for n in nodes if n.id() in ids]


def wait_until_one_has_left(nodes, ids):
    """Returns the voters at that moment. Fails if etcd ever has fewer than three."""
    found = []

    def has_left():
        for seen in voters(nodes):
            assert len(seen) >= 3, "etcd has only %d members" % len(seen)
            if not ids <= seen:
                found.append(seen)
        return found

    harness.wait_for("a member leaves etcd", has_left)
    return found[0]


def a_node_shuts_down(nodes):
    node = with_members(nodes)[0]
    ids = {node.id()}
    node.end()
    wait_until_one_has_left(nodes, ids)
    node.stop()
    assert WAITS in node.read_log()
    node.start()


def a_node_is_reset(nodes):
    node = with_members(nodes)[0]
    ids, others = {node.id()}, [n for n in nodes if n is not node]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        reply = pool.submit(cluster_nodes.reset, node)
        wait_until_one_has_left(others, ids)
        assert reply.result() == "OK"
    harness.wait_for("the node is alone", lambda: len(node.nodes()) == 1)
    cluster_nodes.meet(node, others[0])
    harness.wait_for("all know it", lambda: all(len(n.nodes()) == NODES for n in nodes))


def a_node_is_killed_while_its_successor_joins(nodes):
    node = with_members(nodes)[0]
    others = [n for n in nodes if n is not node]

    def joins():
        return sum(n.read_log().count("joining the etcd cluster") for n in others)

    before = joins()
    node.end()
    harness.wait_for("a fourth member", lambda: joins() > before)
    node.kill_everything()
    cluster_nodes.three_vote(others)
    node.start()


def a_primary_shuts_down_with_its_replica(nodes):
    members = with_members(nodes)
    primary, replica = members[0], next(n for n in nodes if n not in members)
    primary_id = primary.id()
    cluster_nodes.follow(replica, primary)
    primary.end()
    replica.end()
    primary.stop()
    replica.stop()
    assert any(primary_id not in seen for seen in voters(nodes)), "it has kept its member"


def a_primary_shuts_down_while_its_replica_does(nodes):
    """The replica waits for its successor in etcd, so the primary could still choose it."""
    members = with_members(nodes)
    replica, primary = members[0], next(n for n in nodes if n not in members)
    assert primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
    cluster_nodes.follow(replica, primary)
    cluster_nodes.wait_for_heirs(replica)
    since = len(primary.read_log())
    replica.end()
    primary.end()
    replica.stop()
    primary.stop()
    assert "+try-failover" not in primary.read_log()[since:]


def a_primary_says_that_it_waits_for_its_replica(nodes):
    """Beside a frozen replica the log would else be silent for many seconds."""
    members = with_members(nodes)
    primary, replica = members[0], next(n for n in nodes if n not in members)
    assert primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
    cluster_nodes.follow(replica, primary)
    cluster_nodes.wait_for_heirs(replica)
    primary.end()
    primary.expect_logged("Waiting for replicas before shutting down")
    primary.stop()


def two_nodes_shut_down_and_the_later_one_loses_its_disk(nodes):
    ending = {n.id(): n for n in with_members(nodes)[:2]}
    for node in ending.values():
        node.end()
    remaining = wait_until_one_has_left(nodes, set(ending))
    (lost_id,) = set(ending) & remaining
    ending.pop(lost_id).lose()
    (first,) = ending.values()
    first.stop()
    first.start()
    assert cluster_nodes.forget(first, lost_id) == "OK"
    cluster_nodes.three_vote([n for n in nodes if not n.lost])
    assert first.ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
    harness.wait_for("a write", lambda: first.ask("SET", "k", 1) == "OK")


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    with cluster_nodes.started(NODES, new_node) as nodes:
        harness.case(a_node_shuts_down, nodes)
        harness.case(a_node_is_reset, nodes)
        harness.case(a_node_is_killed_while_its_successor_joins, nodes)
        harness.case(two_nodes_shut_down_and_the_later_one_loses_its_disk, nodes)
    with cluster_nodes.started(NODES, new_node) as nodes:
        harness.case(a_primary_shuts_down_with_its_replica, nodes)
    with cluster_nodes.started(NODES, new_node) as nodes:
        harness.case(a_primary_shuts_down_while_its_replica_does, nodes)
    with cluster_nodes.started(NODES, new_node) as nodes:
        harness.case(a_primary_says_that_it_waits_for_its_replica, nodes)


harness.run(main)
