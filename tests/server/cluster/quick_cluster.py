#!/usr/bin/python3
"""quick_cluster.py - redis-cli makes a cluster of six servers, and moves slots while clients write.
A killed master's replica takes its place, and it follows that one when it comes back. At most one
lease of writes is lost."""
import os
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import harness  # noqa: E402
from cluster_nodes import three_vote, wait_for_heirs  # noqa: E402

LEASE_S = cluster.TIMEOUT_MS / 1000
MOVED = 30


def is_quiet(node):
    """Its agent says nothing on channels, where clients with PSUBSCRIBE * would get it."""
    said = node.command("INFO", "commandstats")
    return node.command("PUBSUB", "CHANNELS") == [] and b"cmdstat_publish:" not in said


class Writer(threading.Thread):
    """Writes one new key after the other, and keeps when each was sent and acknowledged."""

    def __init__(self, nodes):
        super().__init__(daemon=True)
        self.client, self.when, self.done = cluster.Client(nodes), {}, False
        self.sent = {}

    def run(self):
        n = 0
        while not self.done:
            n += 1
            self.sent[n] = time.monotonic()
            try:
                if self.client.command("SET", "key:%d" % n, n) == "OK":
                    self.when[n] = time.monotonic()
                    time.sleep(0.002)  # all are read in the end
                    continue
            except (OSError, EOFError):
                pass
            time.sleep(0.02)

    def missing(self):
        """Of the acknowledged writes."""
        read = cluster.Client(self.client.nodes)
        return [n for n in list(self.when) if read.ask("GET", "key:%d" % n) != b"%d" % n]


def main():
    with cluster.Cluster(6, replicas=1) as c:
        first, second, old = c.nodes[:3]
        three_vote(c.nodes)  # until then, one slow member stops etcd
        writer = Writer(c.nodes)
        writer.start()
        c.cli(
            *("reshard", first.at, "--cluster-from", first.id(), "--cluster-to", second.id()),
            *("--cluster-slots", MOVED, "--cluster-yes"),
        )
        harness.wait_for("one map with the moved slots", c.agrees)
        assert all(is_quiet(n) for n in c.nodes)

        wait_for_heirs(*(n for n in c.nodes if not n.leads()))
        name, killed = old.id(), time.monotonic()
        old.kill_everything()
        dead = time.monotonic()
        harness.wait_for("another master", lambda: c.agrees() and "slave" in first.nodes()[name][1])
        back = time.monotonic()
        harness.wait_for("writes", lambda: max(writer.when.values()) > back)
        writer.done = True
        writer.join()
        lost = [n for n in writer.missing()
                if writer.when[n] <= killed - LEASE_S or writer.sent[n] >= dead]
        assert not lost, "acknowledged long before, and lost: %s" % lost[:10]

        old.start()
        harness.wait_for("it follows", lambda: c.agrees() and not old.leads())
        for n in c.nodes:
            assert b"publish_sent" not in n.ask("CLUSTER", "INFO"), "agents greet all nodes"
        print("%d writes, new master after %.1f s" % (len(writer.when), back - killed))


harness.run(main)
