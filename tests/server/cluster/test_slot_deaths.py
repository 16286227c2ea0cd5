#!/usr/bin/python3
"""test_slot_deaths.py - processes die while a slot moves key by key.

Behind each step an agent, or a whole server, is killed: mostly the one that has just noted that the
slot moves. The tool goes on with the next step as if nothing had happened. Clients get and set all
keys meanwhile: no two nodes send them to each other for ever, and no key is lost.

Then the slot moves while it has a key now and then, and is empty in between. An empty one changes
its master in one step, and the processes are killed at any moment of that.

    test_slot_deaths.py              each step and each victim once or twice
    test_slot_deaths.py all          each victim behind each step: two minutes
    test_slot_deaths.py VICTIM STEP
    test_slot_deaths.py empty MOVES  only the last part, with so many moves"""
import os
import random
import signal
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402

KEYS = ["{moves}%d" % n for n in range(12)]
SLOT = cluster.slot_of("{moves}")
REST_S = 0.01  # before a node that is starting is asked again


def kill_agent(node):
    os.kill(cluster_nodes.process_of(node, "kvstash-sentinel"), signal.SIGKILL)


def kill_server(node):
    node.kill_everything()
    node.start()


def order(node, *words):
    """Again until it is done: its node may just be starting."""
    said = None
    end = time.monotonic() + harness.WAIT_S
    while said not in ("OK", "NOKEY"):
        assert time.monotonic() < end, (words, said)
        try:
            with node.connect(timeout=15) as c:
                said = c.command(*words)
        except (OSError, EOFError) as e:
            said = e
            time.sleep(REST_S)
    return said


def move_keys(source, target, keys):
    order(source, "MIGRATE", "127.0.0.1", target.port, "", 0, 5000, "KEYS", *keys)


def setslot(node, *words):
    order(node, "CLUSTER", "SETSLOT", SLOT, *words)


STEPS = {
    "importing": lambda source, target: setslot(target, "IMPORTING", source.id()),
    "migrating": lambda source, target: setslot(source, "MIGRATING", target.id()),
    "some-keys": lambda source, target: move_keys(source, target, KEYS[::2]),
    "all-keys": lambda source, target: move_keys(source, target, KEYS),
    "new-master": lambda source, target: setslot(target, "NODE", target.id()),
    "old-master": lambda source, target: setslot(source, "NODE", target.id()),
}
VICTIMS = {
    "new-agent": lambda source, target: kill_agent(target),
    "old-agent": lambda source, target: kill_agent(source),
    "new-server": lambda source, target: kill_server(target),
    "old-server": lambda source, target: kill_server(source),
}


FEW = (
    *(("new-agent", step) for step in ("importing", "migrating", "some-keys")),
    *(("old-agent", "migrating"), ("new-server", "importing"), ("new-server", "all-keys")),
    *(("old-server", "new-master"), ("old-server", "old-master")),
)


def command(client, *words):
    """A client is content with any answer but an error; its node may be starting."""
    end = time.monotonic() + harness.WAIT_S
    while True:
        try:
            got = client.command(*words)
            if not isinstance(got, harness.Error):
                return got
        except (OSError, EOFError) as e:
            got = e
        assert time.monotonic() < end, (words, got)
        time.sleep(REST_S)


def use(client, written):
    """Each key has what was written last."""
    for key in KEYS:
        assert command(client, "GET", key) == b"%d" % written, key
        assert command(client, "SET", key, written + 1) == "OK"
    return written + 1


def move(c, client, written, last, victim):
    source = next(n for n in c.nodes if SLOT in n.slots())
    target = next(n for n in c.nodes if n is not source)
    for name, step in STEPS.items():
        step(source, target)
        if name == last:
            VICTIMS[victim](source, target)
        written = use(client, written)
    harness.wait_for("all know its new master", c.agrees)
    assert SLOT in target.slots()
    assert target.command("CLUSTER", "COUNTKEYSINSLOT", SLOT) == len(KEYS)
    assert source.command("CLUSTER", "COUNTKEYSINSLOT", SLOT) == 0
    return written


class Visitor(threading.Thread):
    """Has a key in the slot for a moment, again and again."""

    def __init__(self, nodes):
        super().__init__(daemon=True)
        self.client, self.visits, self.stop, self.error = cluster.Client(nodes), 0, False, None

    def visit(self):
        self.visits += 1
        assert command(self.client, "SET", KEYS[0], self.visits) == "OK"
        got = command(self.client, "GET", KEYS[0])
        assert got == b"%d" % self.visits, (got, self.visits)
        command(self.client, "DEL", KEYS[0])
        assert command(self.client, "GET", KEYS[0]) is None
        time.sleep(random.random() * 0.02)

    def run(self):
        try:
            while not self.stop:
                self.visit()
        except Exception as e:  # told by the test
            self.error = e
        self.client.close()


def try_to_move(source, target):
    """As redis-cli does it."""
    with source.connect(timeout=15) as s, target.connect(timeout=15) as t:
        t.command("CLUSTER", "SETSLOT", SLOT, "IMPORTING", source.id())
        s.command("CLUSTER", "SETSLOT", SLOT, "MIGRATING", target.id())
        while keys := s.command("CLUSTER", "GETKEYSINSLOT", SLOT, 10):
            assert not isinstance(keys, harness.Error), keys
            s.command("MIGRATE", "127.0.0.1", target.port, "", 0, 5000, "KEYS", *keys)
        for c in t, s:
            c.command("CLUSTER", "SETSLOT", SLOT, "NODE", target.id())


def has_slot(node):
    try:
        return SLOT in node.slots()
    except (OSError, EOFError):
        return False


def move_visited(c, visitor, victim):
    """victim: None: nobody dies."""
    source = next(n for n in c.nodes if SLOT in n.slots())
    target = random.choice([n for n in c.nodes if n is not source])
    killer = threading.Thread(target=VICTIMS.get(victim, lambda *_: None), args=(source, target))
    timer = threading.Timer(random.random() * 0.05, killer.start)
    timer.start()
    end = time.monotonic() + harness.WAIT_S
    while not has_slot(target):
        assert time.monotonic() < end, "the slot does not move"
        try:
            try_to_move(source, target)
        except (OSError, EOFError, AssertionError):
            time.sleep(0.05)  # its node is starting
    timer.join()
    killer.join()
    harness.wait_for("all know its new master", c.agrees)
    assert not visitor.error, visitor.error


def empty(c, moves):
    visitor = Visitor(c.nodes)
    for key in KEYS:
        command(visitor.client, "DEL", key)
    visitor.start()
    for i in range(moves):
        victim = random.choice(list(VICTIMS)) if i % 3 == 0 else None
        move_visited(c, visitor, victim)
    visitor.stop = True
    visitor.join(harness.WAIT_S)
    assert not visitor.is_alive() and not visitor.error, visitor.error
    print("%d moves of a slot with a key now and then: %d times" % (moves, visitor.visits))


def main():
    cases, moves = FEW, 12
    if sys.argv[1:] == ["all"]:
        cases = [(victim, step) for victim in VICTIMS for step in STEPS]
    elif sys.argv[1:2] == ["empty"]:
        cases, moves = (), int(sys.argv[2])
    elif sys.argv[1:]:
        cases, moves = [sys.argv[1:]], 0
    with cluster.Cluster(3) as c:
        cluster_nodes.three_vote(c.nodes)
        client, written = cluster.Client(c.nodes), 0
        for key in KEYS:
            assert client.command("SET", key, written) == "OK"
        for victim, step in cases:
            begun = time.monotonic()
            written = move(c, client, written, step, victim)
            took = time.monotonic() - begun
            print("%5.1f s  %s dies behind %s" % (took, victim, step), flush=True)
        empty(c, moves)
        client.close()


harness.run(main)
