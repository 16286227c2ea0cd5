#!/usr/bin/python3
"""test_cluster_takeovers.py - what clients are answered while replicas take over. They write all
the time, as client libraries do: to the master that they know, now and then to any node, and they
follow MOVED; and they read from replicas. In turns a replica is told CLUSTER FAILOVER, and a master
is killed.

A client may lose its connection to a master that leads no more. When nobody has died it gets no
error; when a master has, CLUSTERDOWN at most. No node sends it away twice for one request.

    test_cluster_takeovers.py [TAKEOVERS [SEED]]     4 in CI
"""
import collections
import contextlib
import os
import random
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import harness  # noqa: E402
from cluster_nodes import may_lead, members  # noqa: E402

CLIENTS = 4
KEYS = 200
ANY_NODE = 0.3  # of all requests, as if the client's map were old
PAUSE_S = 0.01  # others work on this machine, too
ORDERED, KILLED = "ordered", "killed"


class Client(threading.Thread):
    """It counts errors by what the cluster goes through."""

    def __init__(self, nodes, seed):
        super().__init__(daemon=True)
        self.nodes, self.rng, self.done = nodes, random.Random(seed), False
        self.ranges, self.connections = [], {}
        self.phase = ORDERED
        self.errors, self.examples = collections.Counter(), {}
        self.longest, self.writes = collections.Counter(), 0

    def note(self, what, example):
        self.errors[self.phase, what] += 1
        self.examples.setdefault((self.phase, what), example)

    def send(self, connection, command):
        """Alone, in a transaction, or in a script."""
        way = self.rng.randrange(3)
        if way == 0:
            queued, done = connection.pipeline([("MULTI",), command, ("EXEC",)])[1:]
            return done[0] if isinstance(done, list) else queued if queued != "QUEUED" else done
        if way == 1:
            script = "return redis.call('%s', KEYS[1])" % command[0]
            return connection.command("EVAL", script, 1, command[1])
        return connection.command(*command)

    def ask(self, port, send, command):
        """None: the connection is lost."""
        begun, phase = time.monotonic(), self.phase
        try:
            if port not in self.connections:
                self.connections[port] = harness.Connection(port)
            return send(self.connections[port], command)
        except ConnectionRefusedError:
            return None
        except (OSError, EOFError):
            self.errors[self.phase, "connection lost"] += 1
            self.connections.pop(port).close()
            return None
        finally:
            self.longest[phase] = max(self.longest[phase], time.monotonic() - begun)

    def any_port(self):
        return self.rng.choice(self.nodes).port

    def refresh(self):
        found = self.ask(self.any_port(), lambda c, words: c.command(*words), ("CLUSTER", "SLOTS"))
        if isinstance(found, list):
            self.ranges = found

    def write(self, key):
        """Until it is done, or an error says that it is not."""
        slot, way = cluster.slot_of(key), []
        port = next((r[2][1] for r in self.ranges if r[0] <= slot <= r[1]), None)
        if port is None or self.rng.random() < ANY_NODE:
            port = self.any_port()
        while True:
            got = self.ask(port, self.send, ("INCR", key))
            words = got.text.split() if isinstance(got, harness.Error) else [""]
            way.append((port, got))
            if words[0] != "MOVED":
                break
            if port in [p for p, _ in way[:-1]]:
                self.note("sent away twice", way)
                break
            port = int(words[2].rsplit(":", 1)[1])
        self.writes += isinstance(got, int)
        if words[0] and words[0] != "MOVED":
            self.note(words[0], way)
        if len(way) > 1 or not isinstance(got, int):
            self.refresh()

    def read(self, key):
        """What any node has, if only a replica's."""
        found = self.ask(
            self.any_port(),
            lambda c, words: c.pipeline([("READONLY",), words, ("READWRITE",)])[1],
            ("GET", key),
        )
        if isinstance(found, harness.Error) and not found.text.startswith("MOVED"):
            self.note(found.text.split()[0], found)

    def run(self):
        while not self.done:
            key = "key:%d" % self.rng.randrange(KEYS)
            self.write(key)
            self.read(key)
            time.sleep(PAUSE_S)


def order(c, rng):
    """A replica leads, and its master lives."""
    replica = rng.choice([n for n in c.nodes if not n.leads()])
    harness.wait_for("the order", lambda: replica.command("CLUSTER", "FAILOVER") == "OK")
    harness.wait_for("it leads", lambda: replica.leads() and c.agrees())


def kill(c, rng):
    """A replica leads in place of the master that is returned."""
    master = rng.choice([n for n in c.nodes if n.leads()])
    name, others = master.id(), [n for n in c.nodes if n is not master]
    master.kill_everything()

    def is_replaced():
        return c.agrees() and all("slave" in n.nodes()[name][1] for n in others)

    harness.wait_for("its replica leads", is_replaced)
    return master


def is_ready(c):
    """Each master has a replica that may lead."""
    with contextlib.suppress(OSError, EOFError):  # as in agrees()
        replicas = [n for n in c.nodes if not n.leads()]
        links = [n.info("replication").get("master_link_status") for n in replicas]
        return (
            c.agrees()
            and links == ["up"] * (len(c.nodes) // 2)
            and all(may_lead(n) for n in replicas)
        )
    return False


def take_turns(c, clients, rounds, rng):
    for n in range(rounds):
        harness.wait_for("replicas have copies", lambda: is_ready(c))
        for x in clients:
            x.phase = (ORDERED, KILLED)[n % 2]
        if n % 2 == 0:
            order(c, rng)
        else:
            kill(c, rng).start()
    harness.wait_for("replicas have copies", lambda: is_ready(c))


def main():
    rounds = int(sys.argv[1]) if len(sys.argv) > 1 else 4
    seed = int(sys.argv[2]) if len(sys.argv) > 2 else random.randrange(1 << 30)
    print("seed %d" % seed, flush=True)
    with cluster.Cluster(6, replicas=1) as c:
        etcd = "the cluster's engine can lose a member"
        harness.wait_for(etcd, lambda: all(members(n) == 3 for n in c.nodes))
        clients = [Client(c.nodes, seed + n) for n in range(CLIENTS)]
        try:
            for x in clients:
                x.start()
            take_turns(c, clients, rounds, random.Random(seed))
        finally:
            for x in clients:
                x.done = True
            for x in clients:
                x.join()
    errors = sum((x.errors for x in clients), collections.Counter())
    longest = {p: max(x.longest[p] for x in clients) for p in (ORDERED, KILLED)}
    print("%d takeovers, %d writes" % (rounds, sum(x.writes for x in clients)))
    for phase, seconds in longest.items():
        seen = {what: n for (p, what), n in errors.items() if p == phase}
        print("%s: longest wait for an answer %.2f s; %s" % (phase, seconds, seen))
    allowed = {(ORDERED, "connection lost"), (KILLED, "connection lost"), (KILLED, "CLUSTERDOWN")}
    wrong = {k: x.examples[k] for x in clients for k in x.examples if k not in allowed}
    assert not wrong, wrong


harness.run(main)
