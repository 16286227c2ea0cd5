#!/usr/bin/python3
"""Version 0.9.0 loads the files in which a managed server has noted its replication offset."""
import os
import pathlib
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402
import released  # noqa: E402

KEYS = 50


def goes_back(files, record, *options):
    program = released.program(released.commits()["0.9.0"])
    with cluster_nodes.started(2, lambda: cluster.Node(*options)) as nodes:
        primary, replica = nodes
        assert primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383) == "OK"
        cluster_nodes.follow(replica, primary)
        cluster_nodes.wait_for_heirs(replica)
        for n in range(KEYS):
            harness.wait_for("a write", lambda n=n: primary.command("SET", n, n) == "OK")
        digest = primary.command("DEBUG", "DIGEST")
        harness.wait_for("the copy", lambda: replica.command("DEBUG", "DIGEST") == digest)
        for node in replica, primary:
            node.stop()
            assert any(record in f.read_bytes() for f in pathlib.Path(node.dir).glob(files))
            assert not os.path.exists(node.region)
        for node in replica, primary:  # the replica first, so that no sync gives it the keys
            node.program = program
            node.start()
            assert node.ask("DEBUG", "DIGEST") == digest
        harness.wait_for("a write", lambda: "OK" in [n.ask("SET", "new", 1) for n in nodes])
        harness.wait_for("all keys", lambda: all(n.ask("DBSIZE") == KEYS + 1 for n in nodes))


def main():
    harness.case(goes_back, "dump.rdb", b"kvstash-position", "--save", "3600 1")
    harness.case(goes_back, "appendonlydir/*.aof", b"PING\r\n", "--appendonly", "yes")


harness.run(main)
