#!/usr/bin/python3
"""quick_cluster_nodes.py - nodes get to know each other, and what a server says of itself reaches
all of them while they run: that it has no data yet, and its name.

Several clients have nodes meet each other at the same moment: no order is refused because another
meeting is under way. A node that dies as soon as it knows where the etcd cluster is joins with its
next start. CLUSTER MEET answers OK if the other node is there, but busy: then they meet, whichever
agents die meanwhile.
"""
import os
import signal
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster_nodes  # noqa: E402
import harness  # noqa: E402
from cluster import SLOTS, Node, slot_of  # noqa: E402
from cluster_nodes import bus  # noqa: E402

SLOW_US = 100000  # to load a key
TIMEOUT_MS = 300000  # a lease lasts 0.8 of it, longer than anybody is waited for


class Away(Node):
    """At an address where no etcd listens: others reach that over the nodes' agents alone."""

    def __init__(self, number):
        self.address = "127.0.0.%d" % number
        super().__init__(
            *("--bind", "127.0.0.1", self.address, "--cluster-announce-ip", self.address),
            *("--cluster-node-timeout", TIMEOUT_MS),
        )

    @property
    def at(self):
        return "%s:%d" % (self.address, self.port)


def order_to_meet(other):
    return "CLUSTER", "MEET", other.address, other.port, bus(other)


def meet(nodes):
    a, b, c = nodes
    answers = []

    def say(one, other):
        answers.append(one.command(*order_to_meet(other)))

    clients = [threading.Thread(target=say, args=two) for two in ((a, b), (a, c), (c, b))]
    for t in clients:
        t.start()
    for t in clients:
        t.join()
    assert answers == ["OK"] * 3, answers
    harness.wait_for("they know each other", lambda: all(len(n.nodes()) == 3 for n in nodes))


def dies_while_it_joins(late, nodes):
    """It met one of these nodes."""
    late.start()
    file = cluster_nodes.directory(late) + "engine.json"
    with late.connect() as c:
        c.send(*order_to_meet(nodes[0]))
        harness.wait_for("it knows the engine", lambda: os.path.exists(file))
        late.kill_everything()
    late.start()
    nodes = [*nodes, late]
    harness.wait_for("it has joined", lambda: all(len(n.nodes()) == 4 for n in nodes))


def agents_die(one, other):
    """The first is told to meet a node whose agent does not get a turn."""
    for n in one, other:
        n.expect_logged("serves on port")  # a server is ready before its agent
    dead = [cluster_nodes.process_of(n, "kvstash-sentinel") for n in (one, other)]
    harness.suspend(dead[1])
    assert one.command(*order_to_meet(other)) == "OK"
    for pid in reversed(dead):
        os.kill(pid, signal.SIGKILL)
    harness.wait_for("they have met", lambda: len(one.nodes()) == len(other.nodes()) == 2)


def pairs(words):
    return dict(zip(words[::2], words[1::2]))


def names(node):
    """The hosts that serve the slots, the master's first."""
    ranges = node.command("CLUSTER", "SLOTS")
    return [pairs(n[3]).get(b"hostname") for n in ranges[0][2:]]


def details(node):
    """Of all nodes: {id: what CLUSTER SHARDS tells}"""
    found = [pairs(n) for shard in node.command("CLUSTER", "SHARDS") for n in shard[3]]
    return {n[b"id"].decode(): n for n in found}


def has_lease(node):
    state = node.command("KVSTASH", "STATE").decode().split()
    return any(int(x[9:]) > TIMEOUT_MS // 2 for x in state if x.startswith("lease_ms:"))


def loading(nodes):
    """A master becomes a replica at once, though the lease that it had is far from over. Clients
    are not sent to it as long as it has no data."""
    master, replica, *others = nodes
    own = replica.id()
    harness.wait_for("its lease", lambda: has_lease(replica))
    assert master.command("DEBUG", "POPULATE", 300) == "OK"  # half a minute, if need be
    replica.command("CONFIG", "SET", "key-load-delay", SLOW_US)
    assert replica.command("CLUSTER", "REPLICATE", master.id()) == "OK"
    for n in master, *others:
        harness.wait_for("it loads", lambda n=n: details(n)[own][b"health"] == b"loading")
        assert len(names(n)) == 1
    offsets = [n.info("replication")["master_repl_offset"] for n in (master, replica)]
    assert offsets[0] != "0" == offsets[1], "they look the same: %s" % offsets
    replica.command("CONFIG", "SET", "key-load-delay", 0)
    for n in nodes:
        harness.wait_for("it has data", lambda n=n: len(names(n)) == 2)
        assert details(n)[own][b"health"] == b"online"


def links(nodes):
    """CLUSTER LINKS has one in each direction to each other node."""

    def told(node):
        return [pairs(link) for link in node.command("CLUSTER", "LINKS")]

    ids = {n.id().encode() for n in nodes}
    for n in nodes:
        wanted = {(way, other) for way in (b"to", b"from") for other in ids - {n.id().encode()}}
        harness.wait_for("its links", lambda n=n, w=wanted: w == {
            (link[b"direction"], link[b"node"]) for link in told(n)})
        found = told(n)
        assert all(abs(link[b"create-time"] / 1000 - time.time()) < 600 for link in found)


def programs(nodes):
    return [n.read_log().count("serves on port") for n in nodes]


def hosts(nodes):
    """No agent is started anew for a name, and nobody has to wait for one."""
    master, _, other, *_ = nodes
    begun = programs(nodes)
    for n, name in zip(nodes, ("a.example", "b.example", "c.example", "d.example")):
        assert n.command("CONFIG", "SET", "cluster-announce-hostname", name) == "OK"
        assert details(n)[n.id()][b"hostname"] == name.encode()
    wanted = [b"a.example", b"b.example"]
    harness.wait_for("all know the names", lambda: all(names(n) == wanted for n in nodes))
    for n in nodes:
        shown = n.nodes()[master.id()][0]
        assert shown == "%s@%s,a.example" % (master.at, bus(master).decode()), shown
    for kind, host in ("hostname", "a.example"), ("unknown-endpoint", ""), ("ip", master.address):
        other.command("CONFIG", "SET", "cluster-preferred-endpoint-type", kind)
        moved = "MOVED %d %s:%d" % (slot_of("a"), host, master.port)
        assert other.command("GET", "a") == harness.Error(moved)
    master.command("CONFIG", "SET", "cluster-announce-hostname", "")
    harness.wait_for("it has none", lambda: all(names(n)[0] is None for n in nodes))
    assert programs(nodes) == begun


def ends_while_it_loads(nodes):
    """Its sentinel is asked to end. A killed one takes with it an etcd that others depend on."""
    master, _, node, _ = nodes
    node.command("CONFIG", "SET", "key-load-delay", 10 * SLOW_US)
    words = "CLUSTER", "REPLICATE", master.id()
    harness.wait_for("the order", lambda: node.command(*words) == "OK")
    harness.wait_for("it loads", lambda: node.info("persistence")["loading"] == "1")
    before = len(node.read_log())
    node.process.terminate()
    assert node.process.wait(harness.STOP_S) == 0
    assert "User requested shutdown" in node.read_log()[before:]


def main():
    nodes = [Away(number) for number in range(2, 6)]
    *first, late = nodes
    try:
        for n in first:
            n.start()
        harness.case(agents_die, *first[:2])
        harness.case(meet, first)
        harness.case(dies_while_it_joins, late, first)
        assert nodes[0].command("CLUSTER", "ADDSLOTSRANGE", 0, SLOTS - 1) == "OK"
        for test in loading, links, hosts, ends_while_it_loads:
            harness.case(test, nodes)
    finally:
        nodes = [n for n in nodes if n.process]
        for n in nodes:
            n.end()
        for n in nodes:
            n.stop()
            n.discard()


harness.run(main)
