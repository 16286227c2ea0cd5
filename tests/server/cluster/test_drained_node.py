#!/usr/bin/python3
"""redis-cli removes a node whose slots have just moved to a node that is still saving them."""
import os
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402

KEYS = ["{b}%d" % n for n in range(1000)]
SLOT = cluster.slot_of("b")


def saving_node():
    return cluster.Node("--save", "3600 1", "--cluster-node-timeout", 15000)


def main():
    with cluster_nodes.started(2, saving_node) as (target, source):
        assert source.ask("CLUSTER", "ADDSLOTS", SLOT) == "OK"
        assert target.ask("CLUSTER", "ADDSLOTSRANGE", 0, SLOT - 1, SLOT + 1, 16383) == "OK"
        words = [word for key in KEYS for word in (key, 1)]
        harness.wait_for("the keys", lambda: source.command("MSET", *words) == "OK")
        name = source.id()
        with harness.settings({"rdb-key-save-delay": 200000}, target):
            cluster.import_slots(target, SLOT, SLOT)
            harness.wait_for("the source has no slot", lambda: not source.slots())
            tool = subprocess.Popen(["redis-cli", "--cluster", "del-node", target.at, name])
            time.sleep(3)
            assert name.encode() in target.command("CLUSTER", "NODES")
            assert source.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT) == len(KEYS)
        assert tool.wait(harness.WAIT_S) == 0
        assert name.encode() not in target.command("CLUSTER", "NODES")
        assert (source.command("DBSIZE"), target.command("DBSIZE")) == (0, len(KEYS))


harness.run(main)
