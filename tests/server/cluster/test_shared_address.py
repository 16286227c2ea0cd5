#!/usr/bin/python3
"""test_shared_address.py - a primary sees two replicas at one address and port, as behind NAT. Both
keep their links, and neither counts twice."""
import contextlib
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import harness  # noqa: E402
from cluster_nodes import follow, started, wait_for_heirs  # noqa: E402
from managed import state  # noqa: E402

PORT = 6379  # only announced
REPLACED = "it opened a new connection"


def new_node():
    return cluster.Node("--replica-announce-port", PORT, "--cluster-node-timeout", 15000)


def expect_stable_links(primary):
    with primary.connect() as c:
        harness.wait_for("a write", lambda: c.command("SET", "k", 1) == "OK")
        assert c.command("WAIT", 2, 20000) == 2
    since = len(primary.read_log())
    time.sleep(3)
    assert REPLACED not in primary.read_log()[since:]
    assert primary.info("replication")["connected_slaves"] == "2"


def expect_replaced_link(primary, earlier_id, later_id):
    """Two links from one address. None: the link names no ID."""
    since, port = len(primary.read_log()), harness.silent_port()
    with contextlib.ExitStack() as stack:
        for name in earlier_id, later_id:
            link = stack.enter_context(primary.connect())
            assert link.command("REPLCONF", "listening-port", port) == "OK"
            assert not name or link.command("REPLCONF", "kvstash-node", name) == "OK"
            link.command("REPLCONF", "capa", "kvstash-history")
            link.command("REPLCONF", "kvstash-token", state(primary)["token"])
            link.send("PSYNC", "?", -1)
            primary.expect_logged(":%d is starting a full sync" % port, since)
        primary.expect_logged(":%d: %s" % (port, REPLACED), since)


def main():
    with started(3, new_node) as (primary, *replicas):
        assert primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
        for replica in replicas:
            follow(replica, primary)
        wait_for_heirs(*replicas)
        primary.command("CLIENT", "KILL", "TYPE", "replica")  # their first links sent no token
        expect_stable_links(primary)
        replicas[1].stop()
        replicas[1].start()
        expect_stable_links(primary)
        name = "a" * 40
        for ids in (name, name), (name, None), (None, name), (None, None):
            expect_replaced_link(primary, *ids)
        for wrong in "", name + "a":
            assert "40 characters" in primary.command("REPLCONF", "kvstash-node", wrong).text


harness.run(main)
