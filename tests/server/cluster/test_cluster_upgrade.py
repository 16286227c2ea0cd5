#!/usr/bin/python3
"""test_cluster_upgrade.py - a cluster of the previous release is upgraded node by node while a
client writes. Clusters of older releases are refused, and come back after a stop of all nodes.

    test_cluster_upgrade.py [WORD ...]    only the cases whose names have one of these words
"""
import contextlib
import itertools
import os
import signal
import sys
import threading

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_listed  # noqa: E402
import harness  # noqa: E402
import released  # noqa: E402
import successor  # noqa: E402


class OldNode(cluster.Node):
    def __init__(self, program, has_defaults):
        super().__init__(*() if has_defaults else ("--appendonly", "yes"))
        if has_defaults:
            self.saves = []
        self.program = successor.install(self.dir, program)
        self.announced = None  # the oldest releases lack that parameter
        self.bus = self.options[self.options.index("--cluster-port") + 1]


class Written(cluster.Cluster):
    """Three shards of two nodes, and a client that writes to them."""

    def __init__(self, program, has_defaults=False):
        super().__init__(6, replicas=1, node=lambda: OldNode(program, has_defaults))
        self.keys = []
        harness.wait_for("the cluster is whole", self.is_settled)

    def is_settled(self):
        def has_link(node):
            return node.leads() or node.info("replication").get("master_link_status") == "up"

        return self.agrees() and all(map(has_link, self.nodes)) and len(self.primaries()) == 3

    def primaries(self):
        return [n for n in self.nodes if n.leads()]

    def _write(self, done):
        with contextlib.closing(cluster.Client(self.nodes)) as client:
            for key in map(str, itertools.count(len(self.keys))):
                if done.wait(0.02):
                    return
                with contextlib.suppress(OSError, EOFError):
                    if client.command("SET", key, key) == "OK":
                        self.keys.append(key)

    @contextlib.contextmanager
    def writes(self):
        done = threading.Event()
        writer = threading.Thread(target=self._write, args=(done,))
        writer.start()
        try:
            yield
        finally:
            done.set()
            writer.join()

    def expect_writes(self):
        """New ones are acknowledged, and all earlier ones are there."""
        goal = len(self.keys) + 20
        harness.wait_for("more writes", lambda: len(self.keys) > goal)
        with contextlib.closing(cluster.Client(self.nodes)) as client:
            for key in self.keys[:goal]:
                harness.wait_for(key, lambda k=key: client.ask("GET", k) == k.encode())

    def fail_over(self):
        harness.wait_for("the cluster is whole", self.is_settled)
        node = next(n for n in self.nodes if not n.leads())
        harness.wait_for("a failover",
                         lambda: node.leads() or node.ask("CLUSTER", "FAILOVER") == "OK")
        harness.wait_for("a new primary", node.leads)
        self.expect_writes()

    def create_index(self, name):
        assert self.primaries()[0].ask("FT._CREATEIFNX", name, "SCHEMA", "t", "TEXT") == "OK"

    def expect_indexes(self, names):
        harness.wait_for("indexes",
                         lambda: all(set(n.ask("FT._LIST")) == names for n in self.nodes))


def in_place(has_defaults=False):
    with Written(released.previous(), has_defaults) as c, c.writes():
        primary = c.primaries()[0]
        successor.fail_upgrade(primary.dir, primary.process, primary.read_log)
        c.expect_writes()
        for node in c.nodes:
            harness.wait_for("the cluster is whole", c.is_settled)
            c.create_index(node.bus)
            successor.install(node.dir, harness.KVSTASH)
            node.process.send_signal(signal.SIGUSR2)
            node.expect_logged(successor.TOOK_OVER)
            c.expect_writes()
            if node is c.nodes[2]:
                c.fail_over()
        c.fail_over()
        c.expect_indexes({n.bus for n in c.nodes})
        assert not any("is older than" in n.read_log() for n in c.nodes)


def in_place_with_defaults():
    in_place(has_defaults=True)


def by_restarts():
    """The nodes get cluster-members on the way."""
    with Written(released.previous()) as c, c.writes():
        members = " ".join("127.0.0.1@" + node.bus for node in c.nodes)
        for node in c.nodes:
            harness.wait_for("the cluster is whole", c.is_settled)
            harness.wait_for("three members", lambda: len(cluster_listed.members(c.nodes)) == 3)
            node.stop()
            node.program = harness.KVSTASH
            node.options += ["--cluster-members", members, "--cluster-replicas", "1"]
            node.start()
            c.expect_writes()
        harness.wait_for("the members are at the primaries",
                         lambda: cluster_listed.members(c.nodes) == {n.id() for n in c.primaries()})


def after_a_stop(version):
    with Written(released.program(released.commits()[version])) as c:
        indexes = {"old"} if version != "0.3.0" else set()
        for name in indexes:
            c.create_index(name)
        with c.writes():
            for node in c.nodes:
                successor.install(node.dir, harness.KVSTASH)
                successor.expect_refusal(node.process, node.read_log)
            c.expect_writes()
            if version == "0.9.0":
                replica = next(n for n in c.nodes if not n.leads())
                replica.stop()
                replica.start()
                for words in "it is older than", "runs no failover beside the sentinel":
                    replica.expect_logged(words)
                c.expect_writes()
        c.end()
        for node in c.nodes:
            node.stop()
        for node in c.nodes:
            node.start()
        with c.writes():
            c.expect_writes()
            c.fail_over()
        c.create_index("new")
        c.expect_indexes(indexes | {"new"})


def main():
    def is_chosen(name):
        return not sys.argv[1:] or any(word in name for word in sys.argv[1:])

    for case in in_place, in_place_with_defaults, by_restarts:
        if is_chosen(case.__name__):
            harness.case(case)
    for version in "0.9.0", "0.6.0", "0.3.0":  # 0.6.0 stored its search indexes in another form
        if is_chosen("after_a_stop " + version):
            harness.case(after_a_stop, version)


harness.run(main)
