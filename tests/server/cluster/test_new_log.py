#!/usr/bin/python3
"""A rolling restart switches appendonly on and off, as a Helm upgrade does. No write is lost."""
import contextlib
import os
import shutil
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402
from replica_group import elected, follows, make_group  # noqa: E402

SETTINGS = "yes", "no", "yes"  # the last start finds the first one's log


def count(ask, expected):
    harness.wait_for("a primary", lambda: not isinstance(ask("GET", "n"), harness.Error))
    assert ask("INCR", "n") == expected


def a_shard_without_a_replica():
    with cluster_nodes.started(3, lambda: cluster.Node("--save", "3600 1")) as nodes:
        node = nodes[1]
        assert node.ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
        cluster_nodes.three_vote(nodes)
        count(node.ask, 1)
        for n, setting in enumerate(SETTINGS, 2):
            node.stop()
            node.options = [*node.options, "--appendonly", setting]
            node.start()
            count(node.ask, n)


def a_group():
    with contextlib.ExitStack() as stack:
        group = make_group(3, "save 3600 1")
        for member in group:
            stack.callback(member.end)
        count(elected(*group).command, 1)
        for n, (setting, member) in enumerate(((s, m) for s in SETTINGS for m in group), 2):
            member.process.terminate()
            assert member.process.wait(harness.STOP_S) == 0
            member.start(None, "--appendonly", setting)
            primary = elected(*group)
            harness.wait_for("all", lambda p=primary: all(m is p or follows(m, p) for m in group))
            count(primary.command, n)


def main():
    harness.case(a_group)
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    harness.case(a_shard_without_a_replica)


harness.run(main)
