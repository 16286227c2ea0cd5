#!/usr/bin/python3
"""The target of an atomic move fails before its save. The source keeps its copy if the target is
lost for good, and deletes it if the target returns with the keys."""
import contextlib
import os
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_listed  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402

KEYS = ["{b}%d" % n for n in range(1000)]
SLOT = cluster.slot_of("b")


def new_node_takes_its_name(nodes, *_):
    nodes.start(2)
    nodes.wait_ready()


def operator_assigns_its_slots(nodes, name, slots):
    third = nodes.places[1]
    harness.wait_for("FORGET", lambda: cluster_nodes.forget(third, name) == "OK")
    assert third.ask("CLUSTER", "ADDSLOTS", *slots) == "OK"


@contextlib.contextmanager
def unsaved_move():
    with cluster_listed.ListedCluster(3, replicas=0) as nodes:
        source, _, target = (nodes.start(place, "--save", "3600 1") for place in range(3))
        nodes.wait_ready()
        cluster_nodes.three_vote(nodes.nodes)
        words = [word for key in KEYS for word in (key, 1)]
        harness.wait_for("the keys", lambda: source.command("MSET", *words) == "OK")
        assert target.command("CONFIG", "SET", "rdb-key-save-delay", 200000) == "OK"
        cluster.import_slots(target, SLOT, SLOT)
        yield nodes, source, target


def source_keeps_its_copy(repair):
    with unsaved_move() as (nodes, source, target):
        name, slots = target.id(), target.slots()
        target.lose()
        repair(nodes, name, slots)
        source.expect_logged("clients cannot reach %d keys" % len(KEYS))
        harness.wait_for("one map", nodes.agrees)
        subprocess.run(["redis-cli", "--cluster", "fix", source.at, "--cluster-yes",
                        "--cluster-search-multiple-owners"], stdout=subprocess.DEVNULL, check=True)
        harness.wait_for("the keys", lambda: source.command("EXISTS", *KEYS) == len(KEYS))


def killed_target_returns_with_its_region():
    with unsaved_move() as (_, source, target):
        stream = target.info("replication")["master_replid"]
        target.kill_everything()
        harness.wait_for("its lease ends", lambda: b"fail" in source.command("CLUSTER", "NODES"))
        assert source.command("CLUSTER", "COUNTKEYSINSLOT", SLOT) == len(KEYS)
        target.start()
        harness.wait_for("its keys", lambda: target.command("EXISTS", *KEYS) == len(KEYS))
        assert target.info("replication")["master_replid"] != stream, "it was not elected again"
        harness.wait_for("the deletion",
                         lambda: source.command("CLUSTER", "COUNTKEYSINSLOT", SLOT) == 0)


def main():
    harness.case(killed_target_returns_with_its_region)
    for repair in new_node_takes_its_name, operator_assigns_its_slots:
        harness.case(source_keeps_its_copy, repair)


harness.run(main)
