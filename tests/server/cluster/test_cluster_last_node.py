#!/usr/bin/python3
"""The last node of a cluster serves after a restart at a new address. Needs root."""
import os
import shutil
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from cluster import SLOTS, ask  # noqa: E402
from cluster_hosts import Cluster, Node  # noqa: E402
from machines import Network  # noqa: E402

SETTINGS = "appendonly yes", "bind 0.0.0.0", "cluster-node-timeout 15000"


def shrink_and_move(last, other):
    last.start()
    other.start()
    assert ask(last, "CLUSTER", "ADDSLOTSRANGE", 0, SLOTS - 1) == "OK"
    assert ask(other, "CLUSTER", "MEET", *last.at) == "OK"
    harness.wait_for("two nodes", lambda: len(last.nodes()) == len(other.nodes()) == 2)
    harness.wait_for("a lease", lambda: b"managed:1" in ask(last, "KVSTASH", "STATE"))
    harness.wait_for("a write", lambda: ask(last, "SET", "k", 1) == "OK")
    assert ask(other, "CLUSTER", "RESET") == "OK"
    harness.wait_for("one node", lambda: len(last.nodes()) == 1)
    last.process.terminate()
    last.process.wait(harness.STOP_S)
    last.address = last.place.network.subnet + ".9"
    last.at = last.address, last.port
    last.place.move(last.address)
    last.start()
    harness.wait_for("it serves", lambda: ask(last, "GET", "k") == b"1")
    assert ask(last, "CLUSTER", "SLOTS")[0][2][0] == last.address.encode()


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    with Network(2) as machines:
        machines[1].take_thread()
        cluster = Cluster([Node(m, 6379, *SETTINGS) for m in machines], machines[1])
        try:
            shrink_and_move(*cluster.nodes)
        finally:
            cluster.end()


harness.run(main)
