#!/usr/bin/python3
"""test_cluster_partitions.py - a cluster of three masters with a replica each, on three machines. A
machine that has a master is cut off again and again, while clients on all machines, and on a
fourth, write and read.

No master may answer when its replica has taken over, nor in any case when its lease is over: its
clients learn that the cluster is down, or nothing. At most one lease of writes may be lost. Needs
root, for network namespaces.

    test_cluster_partitions.py [ROUNDS [SEED]]     1 in CI
"""
import itertools
import os
import random
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from answers import Book, Client  # noqa: E402
from cluster import slot_of  # noqa: E402
from cluster_hosts import LEASE_S, Cluster, Node  # noqa: E402
from machines import Network  # noqa: E402

PORTS = 6379, 6380
SLOW_S = 0.5  # what a busy machine may add
SEEK_S = 0.02  # from one server that does not lead to the next
DOWN = "CLUSTERDOWN The cluster is down"
ONLY_READS = "CLUSTERDOWN The cluster is down and only accepts read commands"


class Group:
    """A master with its replica, and what their clients were told."""

    def __init__(self, nodes, clients):
        self.nodes, self.book = nodes, Book(holds=False)
        slots = next(n for n in nodes if n.leads()).nodes()[nodes[0].group][7:]
        first, last = map(int, slots[0].split("-"))
        self.tag = next(
            "{%d}" % n for n in itertools.count() if first <= slot_of("{%d}" % n) <= last
        )
        self.book.begin(self.tag)
        self.token = 0
        # those beside a server ask only that one, so that they go on when it is cut off
        self.clients = [
            Client(self.book, lambda n=n: self.seek([n]), n.place, i, 3)
            for i, n in enumerate(nodes, 1)
        ]
        self.outside = Client(self.book, lambda: self.seek(self.nodes), clients, 0, 3)
        for c in [self.outside, *self.clients]:
            c.start()

    @staticmethod
    def seek(nodes):
        time.sleep(SEEK_S)
        return random.choice(nodes).at

    def begin(self, number):
        """Another list."""
        self.book.begin("%slist%d" % (self.tag, number))
        self.token = self.book.token
        self.outside.pause = 0.0

    def primary(self):
        return next((n for n in self.nodes if n.leads()), None)

    def another_leads(self):
        return self.book.token > self.token


class Local(threading.Thread):
    """Asks a server that is cut off, on its own machine."""

    def __init__(self, node, key):
        super().__init__(daemon=True)
        self.node, self.key, self.since = node, key, time.monotonic()
        self.done, self.late, self.wrong = False, 0, []

    def ask(self, *command):
        """None: no answer."""
        try:
            with self.node.connect(timeout=1) as c:
                return c.command(*command)
        except (OSError, EOFError):
            return None

    def expect(self, command, answer):
        try:
            harness.wait_for(
                "%r to %r" % (answer, command), lambda: self.ask(*command) == answer
            )
        except AssertionError as e:
            self.wrong.append("%s; it answers %r" % (e, self.ask(*command)))

    def configure(self, name, value):
        self.ask("CONFIG", "SET", "cluster-" + name, value)

    def run(self):
        """After the lease there is no answer but errors; then as redis-server in a minority."""
        self.node.place.take_thread()
        write, read = ("SET", self.key + "late", 1), ("GET", self.key)
        while not self.done:
            late = time.monotonic() - self.since > LEASE_S
            for command in write, read:
                got = self.ask(*command)
                self.late += late and got is not None and not isinstance(got, harness.Error)
            if late and got == harness.Error(DOWN):
                break
            time.sleep(SEEK_S)
        self.expect(write, harness.Error(DOWN))
        self.configure("require-full-coverage", "no")
        self.expect(write, harness.Error(DOWN))
        self.configure("allow-reads-when-down", "yes")
        self.expect(write, harness.Error(ONLY_READS))
        self.expect(read, b"early")
        self.configure("allow-reads-when-down", "no")
        self.configure("require-full-coverage", "yes")
        self.expect(read, harness.Error(DOWN))


def losses(group, number):
    """Numbers that were acknowledged, and that nobody has any more."""
    book, key = group.book, group.book.key
    book.begin("%s-behind%d" % (group.tag, number))
    time.sleep(0.1)
    lost = book.look_at(group.primary, key)
    lasted, primaries = book.lasted(lost), sum(t > group.token for t in book.first)
    # on a busy machine further ones lose their lease, each with its last writes
    assert lasted <= (LEASE_S + SLOW_S) * primaries, "%d lost over %.1f s" % (len(lost), lasted)
    return len(lost)


def cut_off(cluster, groups, number, rng):
    """A machine that has a master."""
    masters = {g: g.primary() for g in groups}
    place = rng.choice(sorted({m.place for m in masters.values()}, key=lambda p: p.name))
    struck = [g for g in groups if masters[g].place is place]
    for g in groups:
        early = "SET", g.tag, "early"
        harness.wait_for("a write", lambda g=g, e=early: masters[g].command(*e) == "OK")
        g.begin(number)
    time.sleep(0.3)
    place.pull()
    begun = time.monotonic()
    local = [Local(masters[g], g.tag) for g in struck]
    try:
        for thread in local:
            thread.start()
        for g in struck:
            harness.wait_for("its replica leads", g.another_leads)
        took = [g.book.first[g.book.token] - begun for g in struck]
        for thread in local:
            thread.join(harness.WAIT_S)
        time.sleep(rng.uniform(0, 2))
    finally:
        place.plug()
    cluster.wait_ready("%s is back" % place.address)
    lost = sum(losses(g, number) for g in groups)
    wrong = [w for g in groups for w in g.book.wrong] + [w for x in local for w in x.wrong]
    late = sum(x.late for x in local)
    assert not wrong, wrong[:5]
    assert not late, "%d answers after the lease" % late
    print(
        "%d. %s cut off with %d masters: replicas answer after %.1f s; %d answers of old masters "
        "then, %d writes lost; clients paused %.1f s, those of others %.1f s"
        % (
            *(number, place.address, len(struck), max(took), len(wrong), lost),
            max(g.outside.pause for g in struck),
            max([g.outside.pause for g in groups if g not in struck], default=0),
        ),
        flush=True,
    )
    return lost


def main():
    rounds = int(sys.argv[1]) if len(sys.argv) > 1 else 1
    seed = int(sys.argv[2]) if len(sys.argv) > 2 else random.randrange(1 << 30)
    rng, groups, lost = random.Random(seed), [], 0
    print("seed %d" % seed, flush=True)
    with Network(4) as machines:
        machines[3].take_thread()
        cluster = Cluster([Node(m, p) for p in PORTS for m in machines[:3]], machines[3])
        try:
            for n in cluster.nodes:
                n.start()
            cluster.create()
            cluster.wait_ready("it has just begun")
            for name in sorted({n.group for n in cluster.nodes}):
                groups.append(Group([n for n in cluster.nodes if n.group == name], machines[3]))
            for g in groups:
                harness.wait_for("a leader's answer", lambda g=g: g.book.token)
            for n in range(1, rounds + 1):
                lost += cut_off(cluster, groups, n, rng)
        finally:
            for g in groups:
                g.book.done = True
            cluster.end()
    writes = sum(len(w) for g in groups for w in g.book.writes.values())
    reads = sum(g.book.reads for g in groups)
    print("%d partitions, %d writes, %d lost, %d reads" % (rounds, writes, lost, reads))


harness.run(main)
