#!/usr/bin/python3
"""test_cluster_upgrade.py - a cluster of a released version is upgraded node by node, and gets
cluster-members on the way. The engine's members move to the masters only when all nodes are new."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_listed  # noqa: E402
import harness  # noqa: E402
import released  # noqa: E402

RELEASES = released.since("5a9b743c")
HAS_SEARCH = released.since("005182ab")  # in a cluster
KEEPS_MEMBERS = "5a9b743c"  # it cannot move the members of etcd


class OldNode(cluster.Node):
    def __init__(self, release):
        super().__init__()
        self.program = released.program(release)
        self.bus = self.options[self.options.index("--cluster-port") + 1]


def is_settled(c):
    def has_link(node):
        return node.leads() or node.info("replication").get("master_link_status") == "up"

    return c.agrees() and all(map(has_link, c.nodes)) and sum(n.leads() for n in c.nodes) == 3


def create_index(c, name="i"):
    primary = next(n for n in c.nodes if n.leads())
    return primary.ask("FT._CREATEIFNX", name, "SCHEMA", "t", "TEXT")


def upgrade_from(release):
    with cluster.Cluster(6, replicas=1, node=lambda: OldNode(release)) as c:
        members = " ".join("127.0.0.1@" + node.bus for node in c.nodes)
        client, keys = cluster.Client(c.nodes), []
        for node in c.nodes:
            harness.wait_for("the cluster is whole", lambda: is_settled(c))
            harness.wait_for("three members", lambda: len(cluster_listed.members(c.nodes)) == 3)
            if release == KEEPS_MEMBERS:
                assert not any("a better " in n.read_log() for n in c.nodes)
            for key in ("%s-%d" % (node.bus, i) for i in range(20)):
                harness.wait_for("a write", lambda k=key: client.ask("SET", k, k) == "OK")
                keys.append(key)
            if release in HAS_SEARCH:
                assert create_index(c, node.bus) == "OK"
            elif node is c.nodes[-1]:
                assert node.at in create_index(c).text
            node.stop()
            node.program = harness.KVSTASH
            node.options += ["--cluster-members", members, "--cluster-replicas", "1"]
            node.start()
        harness.wait_for("the cluster is whole", lambda: is_settled(c))
        harness.wait_for(
            "the members are at the masters",
            lambda: cluster_listed.members(c.nodes) == {n.id() for n in c.nodes if n.leads()},
        )
        assert [client.ask("GET", key) for key in keys] == [key.encode() for key in keys]
        assert create_index(c) == "OK"
        names = {"i"} | {n.bus for n in c.nodes if release in HAS_SEARCH}
        harness.wait_for("indexes", lambda: all(set(n.ask("FT._LIST")) == names for n in c.nodes))
        client.close()


def main():
    for release in sys.argv[1:] or RELEASES:
        harness.case(upgrade_from, release)


harness.run(main)
