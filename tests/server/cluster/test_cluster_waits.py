#!/usr/bin/python3
"""test_cluster_waits.py - a node that may lack writes does not replace a silent one that has them.
Its log and /ready name that node, and the command that goes on without it."""
import contextlib
import http.client
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from cluster import SLOTS, Node  # noqa: E402
from cluster_nodes import follow, grown, has_copy, started, three_vote, wait_for_heirs  # noqa: E402
from managed import state  # noqa: E402

FORCE = "CLUSTER FAILOVER FORCE"


class PagedNode(Node):
    def __init__(self):
        self.page = harness.free_port()
        super().__init__("--prometheus-listen", f"127.0.0.1:{self.page}")
        self.saves = []  # the default save points

    def readiness(self):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.page)) as c:
            c.request("GET", "/ready")
            return c.getresponse().read().decode()


def write_after_snapshots(primary, replica, value):
    harness.wait_for("a copy", lambda: has_copy(replica, primary))
    harness.wait_for("a ready replica", lambda: replica.readiness() == "ok\n")
    wait_for_heirs(replica)
    for node in primary, replica:
        harness.wait_for("a snapshot", lambda: node.command("SAVE") == "OK")
    harness.wait_for("a write", lambda: primary.command("SET", "k", value) == "OK")
    offset = int(state(primary)["offset"])
    harness.wait_for("its copy", lambda: int(state(replica)["offset"]) > offset)


def expect_wait(node, awaited, command, value):
    node.expect_logged(command, node.begun)
    harness.wait_for("the page", lambda: all(t in node.readiness() for t in (awaited.at, command)))
    assert state(node)["leads"] == "0"
    awaited.start()
    harness.wait_for("the newest data", lambda: awaited.ask("GET", "k") == value)


def a_replica_with_a_snapshot_waits(primary, replica):
    write_after_snapshots(primary, replica, 1)
    primary.kill_everything()
    replica.kill_everything()
    os.unlink(replica.region)
    replica.start()
    expect_wait(replica, primary, FORCE, b"1")


def a_stopped_replica_with_its_region_waits(primary, replica):
    write_after_snapshots(primary, replica, 2)
    assert replica.command("CONFIG", "SET", "region-keep", "yes") == "OK"
    replica.end()
    replica.wait_end()
    harness.wait_for("a write", lambda: primary.command("SET", "k", 3) == "OK")
    primary.kill_everything()
    replica.start()
    expect_wait(replica, primary, FORCE, b"3")


def with_write_quorum_a_primary_with_a_snapshot_waits(primary, replica):
    write_after_snapshots(primary, replica, 4)
    primary.kill_everything()
    replica.kill_everything()
    os.unlink(primary.region)
    primary.options += ("--write-quorum", "2")
    primary.start()
    expect_wait(primary, replica, FORCE, b"4")


def priority_zero_is_named_without_a_replica(primary):
    """Redis Cluster ignores the setting, so a file from there may have it."""
    harness.wait_for("a write", lambda: primary.command("SET", "k", 1) == "OK")
    options = primary.options
    primary.stop()
    primary.options = [*options, "--replica-priority", "0"]
    primary.start()
    primary.options = options
    primary.expect_logged("run CONFIG SET replica-priority 100", primary.begun)
    assert primary.command("CONFIG", "SET", "replica-priority", 100) == "OK"
    harness.wait_for("its data", lambda: primary.ask("GET", "k") == b"1")


def main():
    with started(3, PagedNode) as nodes:
        _, primary, replica = nodes
        assert primary.command("CLUSTER", "ADDSLOTSRANGE", 0, SLOTS - 1) == "OK"
        grown(nodes)
        three_vote(nodes)
        harness.case(priority_zero_is_named_without_a_replica, primary)
        follow(replica, primary)
        harness.case(a_replica_with_a_snapshot_waits, primary, replica)
        harness.case(a_stopped_replica_with_its_region_waits, primary, replica)
        harness.case(with_write_quorum_a_primary_with_a_snapshot_waits, primary, replica)


harness.run(main)
