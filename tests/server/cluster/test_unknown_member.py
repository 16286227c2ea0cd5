#!/usr/bin/python3
"""A node returns, and etcd's majority needs both its member and one that it has never heard of.

That happens if a member joined while the node's member lagged, and the node then lost its power.
Only etcd has the new member's address, so the node must learn it from that member's connection.
"""
import os
import shutil
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster_nodes  # noqa: E402
import frozen  # noqa: E402
import harness  # noqa: E402


def is_member(node):
    return cluster_nodes.etcd(node)["member"]


def knows(node, other):
    return other.id() in cluster_nodes.etcd(node)["ways"]


def it_returns(all_restart):
    with cluster_nodes.started(4) as nodes, tempfile.TemporaryDirectory() as backup:
        cluster_nodes.three_vote(nodes)
        new, late, leaves, lost = sorted(nodes, key=is_member)
        harness.wait_for("it knows them", lambda: knows(late, leaves) and knows(late, lost))
        folder = cluster_nodes.directory(late)
        sockets = shutil.ignore_patterns("*:*")
        frozen.copy_files(late.process, folder, backup, ignore=sockets, dirs_exist_ok=True)

        cluster_nodes.reset(leaves)
        cluster_nodes.three_vote([new, late, lost])
        harness.wait_for("the record", lambda: knows(new, new) and cluster_nodes.members(new) == 3)
        for node in (late, lost, new) if all_restart else (late, lost):
            node.kill_everything()
        shutil.rmtree(folder)
        shutil.copytree(backup, folder)
        if all_restart:
            new.start()
        else:  # an etcd leader would remember how long the other member's log was
            begun = len(new.read_log())
            harness.wait_for("no majority", lambda: "cannot reach enough" in new.read_log()[begun:])
        late.start()
        harness.wait_for("etcd answers again", lambda: knows(late, new))
        harness.wait_for("a change", lambda: late.ask("CLUSTER", "ADDSLOTS", 0) == "OK")


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    for all_restart in False, True:
        harness.case(it_returns, all_restart)


harness.run(main)
