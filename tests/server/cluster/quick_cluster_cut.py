#!/usr/bin/python3
"""quick_cluster_cut.py - one of two nodes of a cluster is cut off, on a machine of its own.

The other one sees that, publishes on, and reaches it again when it is back. Then it takes slots
when their machine loses its network: the program that takes them ends, so that the next move can
begin, and leaves no file. The test plays the nodes' agents. Needs root.
"""
import os
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from cluster_agent import Apart, Cluster  # noqa: E402
from machines import Network  # noqa: E402

CLI = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")
TIMEOUT_MS = 1000
OPTIONS = ("--cluster-node-timeout", TIMEOUT_MS)


def publish_until(what, server, condition):
    """A link is looked after while there is something to send."""
    def is_so():
        server.command("PUBLISH", "news", "again")
        return condition()
    harness.wait_for(what, is_so)


def link(one):
    publish_until("there is a link", one,
                  lambda: b"publish_links:1" in one.command("CLUSTER", "INFO"))


def cut(one, two, machine, name):
    """The link ends though nothing comes from the other side; messages are dropped, not kept."""
    begun = len(one.read_log())
    machine.pull()
    publish_until("it misses messages", one, lambda: "for node %s: it is" % name in
                  one.read_log()[begun:])
    machine.plug()
    link(one)
    one.expect_logged("Pub/Sub messages to node %s again" % name, begun)
    harness.wait_for("the old link has ended", lambda: two.command(
        "CLIENT", "LIST").count(b"name=node-") == 1)


def published(cluster, machines):
    one, two = (node.server for node in cluster.nodes)
    link(one)
    with two.connect() as c:
        c.command("SUBSCRIBE", "news")
        for text in b"first", b"second", b"third":
            one.command("PUBLISH", "news", text)
            while c.read()[2] != text:
                pass
            if text != b"third":
                cut(one, two, machines[1], cluster.nodes[1].name)


def taken(cluster, machines):
    """The slots' machine does not come back."""
    one, two = cluster.nodes
    cluster.deal(one)
    cluster.tell()
    assert one.server.command("SET", "key", "value") == "OK"
    with subprocess.Popen(
        [*machines[1].enter, CLI, "-p", str(two.server.port), "take-slots",
         "--from", one.name, "0-16383"],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        cwd=two.server.dir,
        text=True,
    ) as program:
        while program.stdout.readline() != "near\n":
            assert program.poll() is None, program.stderr.read()
        machines[0].pull()
        try:
            wrong = program.communicate("go\n", timeout=120)[1]
        finally:
            program.kill()
    assert program.returncode == 1 and one.name in wrong, wrong
    assert not [name for name in os.listdir(two.server.dir) if "take" in name]


def main():
    with Network(2) as machines, Apart(machines[0], *OPTIONS) as one, Apart(
            machines[1], *OPTIONS) as two:
        cluster = Cluster([one, two])
        for node, machine in zip(cluster.nodes, machines):
            node.ip = machine.address
        cluster.deal(*cluster.nodes)
        cluster.tell()
        harness.case(published, cluster, machines)
        harness.case(taken, cluster, machines)


harness.run(main)
