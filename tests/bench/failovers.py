#!/usr/bin/python3
"""failovers.py - for how long clients cannot write while a group changes its primary.

    tests/bench/failovers.py [planned|killed [votes|leases [FAILOVERS]]]     planned leases 20

Three servers and three kvstash-sentinels run on this machine, with down-after 2 s. Again and again
a sentinel is told to change the primary, or the primary is killed. "votes": with quorum-members.
One client writes to whatever server takes it: its pause is the group's. Another asks the sentinels
where to write, as client libraries do. The second table tells when the sentinel that made the
change logged each step, from the order or the death on."""
import datetime
import itertools
import os
import random
import signal
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../lib"))
import harness  # noqa: E402
from replica_group import Member, follows  # noqa: E402
from sentinels import NAME, Sentinel  # noqa: E402

DOWN_MS = 2000
REST_S = 0.001
BETWEEN_S = 0.5  # from a settled group to the next change
STEPS = (
    *("+sdown", "+odown", "+try-failover", "+elected-leader", "+selected-slave"),
    *("+failover-state-wait-promotion", "+promoted-slave", "+switch-master"),
)


class Client(threading.Thread):
    """Writes without end, and notes the longest time from one answer to the next."""

    def __init__(self, choose):
        super().__init__(daemon=True)
        self.choose, self.pause, self.last, self.done = choose, 0.0, None, False

    def converse(self):
        host, port = self.choose()
        with harness.Connection(port, address=host) as c:
            while not self.done and isinstance(c.command("INCR", "n"), int):
                now = time.monotonic()
                self.pause, self.last = max(self.pause, now - (self.last or now)), now
                time.sleep(REST_S)

    def run(self):
        while not self.done:
            try:
                self.converse()
            except (OSError, EOFError):
                pass
            time.sleep(REST_S)


class Group:
    def __init__(self, votes):
        self.members = [Member("kvstash") for _ in range(3)]
        if votes:
            for m in self.members:
                m.append("quorum-members " + " ".join("%s:%d" % x.at for x in self.members))
        self.sentinels = []
        turns = itertools.cycle(self.members)
        self.clients = [
            Client(lambda: next(turns).at),
            Client(lambda: random.choice(self.sentinels).primary()),
        ]

    def start(self):
        first, *others = self.members
        first.start()
        for m in others:
            m.start(first)
        more = ["sentinel down-after-milliseconds %s %d" % (NAME, DOWN_MS)]
        self.sentinels += [Sentinel(first, own=True, more=more) for _ in range(3)]
        harness.wait_for("three sentinels and etcds", self.is_settled)
        for c in self.clients:
            c.start()
        harness.wait_for("both write", lambda: all(c.last for c in self.clients))

    def primary(self):
        at = self.sentinels[0].primary()
        return next(m for m in self.members if m.at == at)

    def is_settled(self):
        try:
            primary = self.primary()
            return all(
                s.primary() == primary.at
                and s.knows_all()
                and s.master()["flags"] == "master"
                and s.command("SENTINEL", "ENGINE")[1].count(b",") == 2
                for s in self.sentinels
            ) and all(m is primary or follows(m, primary) for m in self.members)
        except (OSError, EOFError, TypeError, StopIteration, KeyError, AttributeError):
            return False

    def end(self):
        for c in self.clients:
            c.done = True
        for x in self.sentinels + self.members:
            x.end()


def steps_since(begun, sentinels):
    """When the sentinel that changed the primary told each, in ms."""
    for s in sentinels:
        at = {}
        for line in s.log().splitlines():
            words = line.split()
            event = next((w for w in words if w in STEPS), None)
            if event:
                told = datetime.datetime.strptime(" ".join(words[1:5]), "%d %b %Y %H:%M:%S.%f")
                after = told.timestamp() - begun
                if after >= -REST_S:
                    at.setdefault(event, after * 1000)
        if "+promoted-slave" in at:
            return at
    return {}


def change(group, planned):
    """Returns the pauses of both clients and the sentinel's steps, in ms."""
    old = group.primary()
    for c in group.clients:
        c.pause = 0.0
    begun = time.time()
    if planned:
        got = random.choice(group.sentinels).command("SENTINEL", "FAILOVER", NAME)
        assert got == "OK", got
    else:
        for pid in old.everybody():
            os.kill(pid, signal.SIGKILL)
        old.process.wait(harness.STOP_S)
    harness.wait_for("another leader", lambda: group.primary() is not old)
    if not planned:
        old.start()
    harness.wait_for("one group", group.is_settled)
    time.sleep(BETWEEN_S)
    return [c.pause * 1000 for c in group.clients], steps_since(begun, group.sentinels)


def row(what, values):
    s = sorted(values)
    print(
        "%-32s %8.0f %8.0f %8.0f"
        % (what, s[len(s) // 2], s[min(len(s) - 1, len(s) * 99 // 100)], s[-1])
    )


def main():
    words = sys.argv[1:] + ["planned", "leases", "20"][len(sys.argv) - 1:]
    planned, votes, changes = words[0] == "planned", words[1] == "votes", int(words[2])
    pauses, steps = [], []
    group = Group(votes)
    try:
        group.start()
        for n in range(changes):
            pause, at = change(group, planned)
            pauses.append(pause)
            steps.append(at)
            print("%3d. %.0f ms, %.0f ms" % (n + 1, *pause), file=sys.stderr, flush=True)
    finally:
        group.end()
    print("%-32s %8s %8s %8s" % ("%d times, ms" % changes, "median", "99 %", "longest"))
    row("the group takes no write", [p[0] for p in pauses])
    row("a client of the sentinels waits", [p[1] for p in pauses])
    for event in STEPS:
        at = [s[event] for s in steps if event in s]
        if at:
            row("  " + event, at)


harness.run(main)
