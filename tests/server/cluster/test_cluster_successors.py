#!/usr/bin/python3
"""test_cluster_successors.py - new, empty nodes replace those that had their names in
cluster-members, and the engine's members follow the masters into different failure domains."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_listed  # noqa: E402
import harness  # noqa: E402

DOMAINS = "aabbcc"
KEYS = ["key%d" % i for i in range(100)]


def missing_keys(nodes):
    client = cluster.Client(nodes.nodes)

    def read(key):
        harness.wait_for("an answer", lambda: not isinstance(client.ask("GET", key), harness.Error))
        return client.ask("GET", key)

    missing = {key for key in KEYS if read(key) != key.encode()}
    client.close()
    return missing


def wait_for_best_members(nodes):
    """One in each domain, at a master if the domain has one."""

    members = set()

    def are_best():
        nonlocal members
        members = nodes.engine_members()
        masters = {place for place, node in nodes.places.items() if node.leads()}
        harness.remarks.append("members: %s, masters: %s" % (members, masters))
        return (
            None not in members
            and sorted(DOMAINS[place] for place in members) == ["a", "b", "c"]
            and len(members & masters) == len({DOMAINS[place] for place in masters})
        )

    harness.wait_for("the engine's members are in the best places", are_best)
    return members


def shards_and_members_are_spread(nodes):
    for place in reversed(range(len(DOMAINS))):
        nodes.start(place)
    nodes.wait_ready()
    assert [len({DOMAINS[place] for place in shard}) for shard in nodes.shards()] == [2, 2, 2]
    wait_for_best_members(nodes)
    client = cluster.Client(nodes.nodes)
    for key in KEYS:
        harness.wait_for("a write", lambda k=key: client.ask("SET", k, k) == "OK")
    client.close()


def replace(nodes, place):
    """Only readiness tells when the next node may go, as in a rolling update."""
    nodes.places[place].stop()
    nodes.places[place].lost = True
    harness.wait_for("the new node is ready", nodes.start(place).is_ready)


def all_directories_are_lost_in_turn(nodes):
    shards = nodes.shards()
    for place in range(len(DOMAINS)):
        replace(nodes, place)
    nodes.wait_ready()
    assert nodes.shards() == shards and not missing_keys(nodes)


def a_killed_master_is_replaced(nodes):
    shards = nodes.shards()
    place = next(p for p in wait_for_best_members(nodes) if nodes.places[p].leads())
    nodes.places[place].lose()
    new = nodes.start(place)
    nodes.wait_ready()
    assert nodes.shards() == shards and not new.leads() and not missing_keys(nodes)


def a_node_finds_members_that_have_all_moved(nodes):
    """It is away while new nodes replace all three nodes that have a member."""
    members = wait_for_best_members(nodes)
    nodes.buses.append(cluster.agent_port())
    nodes.domains.append(DOMAINS[0])
    away = nodes.start(len(DOMAINS))
    nodes.wait_ready()
    assert away.leads() and not away.slots(), "no shard lacks a replica"
    away.stop()
    for place in members:
        replace(nodes, place)
    away.start()
    nodes.wait_ready()


def a_lost_shard_begins_empty(nodes):
    """Its first successor waits as long as the other node may return with the keys."""
    members = wait_for_best_members(nodes)
    shard = next(s for s in nodes.shards() if len(s) == 2 and len(s & members) < 2)
    master, replica = sorted(shard, key=lambda place: not nodes.places[place].leads())
    slots = nodes.places[master].slots()
    for place in shard:
        nodes.places[place].lose()
    first = nodes.start(master)
    harness.wait_for("it waits", lambda: "when its shard has a primary" in first.read_log())
    assert not first.is_ready()
    nodes.start(replica)
    nodes.wait_ready()
    assert shard in nodes.shards()
    assert missing_keys(nodes) == {key for key in KEYS if cluster.slot_of(key) in slots}
    assert any("slots start empty" in nodes.places[place].read_log() for place in shard)


def main():
    with cluster_listed.ListedCluster(len(DOMAINS), replicas=1, domains=list(DOMAINS)) as nodes:
        for case in (
            shards_and_members_are_spread,
            all_directories_are_lost_in_turn,
            a_killed_master_is_replaced,
            a_lost_shard_begins_empty,
            a_node_finds_members_that_have_all_moved,
        ):
            harness.case(case, nodes)


harness.run(main)
