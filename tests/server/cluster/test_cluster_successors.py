#!/usr/bin/python3
"""test_cluster_successors.py - new, empty nodes replace those that had their names in
cluster-members, and the etcd cluster's members follow the masters into different failure
domains."""
import os
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_listed  # noqa: E402
import harness  # noqa: E402
from restoring import tool  # noqa: E402

DOMAINS = "aabbcc"
KEYS = ["key%d" % i for i in range(100)]
LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)"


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
        members = nodes.etcd_members()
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
    keys = nodes.places[place].ask("DBSIZE")
    nodes.places[place].stop()
    nodes.places[place].lost = True
    harness.wait_for("the new node is ready", nodes.start(place).is_ready)
    keyspace = nodes.places[place].info("keyspace")
    assert keys == 0 or "db0" in keyspace, "the node is ready without its copy"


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


def choose_shard(nodes):
    """One that etcd can do without: its places, the master's first, and its slots."""
    members = wait_for_best_members(nodes)
    shard = next(s for s in nodes.shards() if len(s) == 2 and len(s & members) < 2)
    places = sorted(shard, key=lambda place: not nodes.places[place].leads())
    return places, nodes.places[places[0]].slots()


def a_lost_shard_gets_its_backup(nodes):
    """A node with the backup answers at a lost node's address, and the other one starts empty.
    The operator does what their logs advise. A key that another shard has deleted stays away."""
    places, slots = choose_shard(nodes)
    at_old_address, other = sorted(places, key=lambda place: place % 2)
    assert at_old_address % 2 == 0
    client, master = cluster.Client(nodes.nodes), nodes.places[places[0]]
    deleted = next(key for key in KEYS if cluster.slot_of(key) not in slots)
    assert master.ask("FUNCTION", "LOAD", LIBRARY) == b"lib"
    with tempfile.TemporaryDirectory() as folder:
        tool("snapshot", master, "--cluster", folder + "/backup.rdb")
        harness.wait_for("a deletion", lambda: client.ask("DEL", deleted) in (0, 1))
        client.close()
        for place in places:
            nodes.places[place].lose()
        restored = nodes.start(at_old_address, "--restore-from", folder + "/backup.rdb")
        harness.wait_for("the advice", lambda: "then run FLUSHALL" in restored.read_log())
        empty = nodes.start(other)
        harness.wait_for(
            "its lease", lambda: int(empty.info("replication").get("sentinel_lease_ms", 0)) > 0
        )
        assert "run kvstash-cli import --slots" in empty.read_log()
        tool("snapshot", restored, folder + "/saved.rdb")
        assert restored.ask("FLUSHALL") == "OK"
        nodes.wait_ready()
        ranges = "%d-%d" % (min(slots), max(slots))
        master = empty if empty.leads() else restored
        tool("import", master, "--skip-existing", "--slots", ranges, folder + "/saved.rdb")
    assert set(places) in nodes.shards() and missing_keys(nodes) == {deleted}
    assert master.ask("FCALL", "one", 0) == 1
    client = cluster.Client(nodes.nodes)
    harness.wait_for("a write", lambda: client.ask("SET", deleted, deleted) == "OK")
    client.close()


def a_lost_shard_begins_empty(nodes):
    """Its first successor waits as long as the other node may return with the keys."""
    (master, replica), slots = choose_shard(nodes)
    shard = {master, replica}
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
            a_lost_shard_gets_its_backup,
            a_lost_shard_begins_empty,
            a_node_finds_members_that_have_all_moved,
        ):
            harness.case(case, nodes)


harness.run(main)
