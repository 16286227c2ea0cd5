#!/usr/bin/python3
"""A new shard gets a replica before its primary has had a lease. That replica has been the primary
of its own empty shard, which does not make the new shard one that has lost its data."""
import os
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import harness  # noqa: E402
from cluster_nodes import bus, process_of  # noqa: E402
from managed import state  # noqa: E402


def new_node():
    return cluster.Node("--cluster-node-timeout", 60000)


def main():
    with new_node() as primary, new_node() as replica:
        assert primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
        name, worker = primary.id(), process_of(primary, "kvstash worker")
        words = "CLUSTER", "MEET", "127.0.0.1", primary.port, bus(primary)
        harness.stop_at_rest(worker)
        try:
            harness.wait_for("they meet", lambda: replica.ask(*words) == "OK")
            harness.wait_for("its own shard", lambda: state(replica)["complete"] == "1")
            harness.wait_for("the order", lambda: replica.ask("CLUSTER", "REPLICATE", name) == "OK")
            harness.wait_for("it has left that", lambda: state(replica)["managed"] == "0")
            time.sleep(2)  # until both agents have asked for its state
        finally:
            os.kill(worker, signal.SIGCONT)
        harness.wait_for("a write", lambda: primary.ask("SET", "k", 1) == "OK", 60)
        harness.wait_for("its copy", lambda: replica.ask("DBSIZE") == 1, 60)


harness.run(main)
