#!/usr/bin/python3
"""test_failovers.py - three machines, each with a server, a kvstash-sentinel and its etcd, and with
a clock of its own speed; the fastest is 15 percent ahead. Again and again the primary, or its whole
machine, is killed, stopped, cut off, without power, or told to hand over; and at some step of the
change something happens to another machine, too.

No primary may answer when a later one has. With "votes" replies are held until a majority has what
they tell (quorum-members), and none may be lost, doubled or stale. Without, "leases", at most one
lease of writes may be lost, and the old primary counts and keeps them. Needs root, for network
namespaces.

    test_failovers.py [FAILOVERS [votes|leases [SEED]]]     without arguments one of each kind
"""
import glob
import os
import random
import re
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from answers import Book, Client  # noqa: E402
from hosts import DOWN_MS, Host, wait_for_event  # noqa: E402
from machines import Network  # noqa: E402
from replica_group import follows  # noqa: E402
from sentinels import NAME  # noqa: E402

CLOCKS = (100, 107, 115)
PORT, SENTINEL_PORT = 6379, 26379
LEASE_S = DOWN_MS / 1000 * 0.8
CUT_OFF = 2  # the seed with which the primary is, and takes writes until its lease is over
SLOW_S = 0.5  # what a busy machine may add
LEADS = re.compile(r"this server is now the primary, with token (\d+)")
EVENTS = (
    *("+sdown", "+odown", "+try-failover", "+elected-leader", "+selected-slave"),
    *("+failover-state-wait-promotion", "+promoted-slave", "+switch-master"),
)
TO_PRIMARIES = (
    *(("server", Host.kill), ("server", Host.kill), ("server", Host.stop)),
    *(("machine", Host.kill), ("machine", Host.stop), ("machine", Host.cut_off)),
    *(("machine", Host.lose_power), ("planned", None), ("planned", None)),
)
TO_OTHERS = (
    *(("server", Host.kill), ("server", Host.stop), ("sentinel", Host.kill)),
    *(("sentinel", Host.stop), ("etcd", Host.kill), ("etcd", Host.stop)),
    *(("machine", Host.kill), ("machine", Host.stop), ("machine", Host.cut_off)),
)


class Group:
    def __init__(self, machines, votes, rng):
        self.rng, self.votes = rng, votes
        self.book = Book(holds=votes)
        places = machines[:3]
        names = " ".join("%s:%d" % (m.address, PORT) for m in places)
        clocks = rng.sample(CLOCKS, 3)
        lines = ["quorum-members " + names] if votes else []
        self.hosts = [Host(m, c, *lines) for m, c in zip(places, clocks)]
        self.outside = Client(self.book, self.named_primary, machines[3], 0, 4)
        self.clients = [self.outside] + [
            Client(self.book, lambda h=h: h.member.at, h.place, n, 4)
            for n, h in enumerate(self.hosts, 1)
        ]

    def start(self):
        first, *others = self.hosts
        first.member.start()
        for h in others:
            h.member.start(first.member)
        for h in self.hosts:
            h.watch(first)
        harness.wait_for("three sentinels and etcds", self.is_settled)
        for c in self.clients:
            c.start()
        harness.wait_for("an answer", lambda: self.book.first)

    def named_primary(self):
        """As one of the sentinels tells it."""
        with harness.Connection(SENTINEL_PORT, timeout=0.5, address=self.any_address()) as c:
            found = c.command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME)
        if not isinstance(found, list):
            raise EOFError("it names none")
        return found[0].decode(), int(found[1])

    def any_address(self):
        return random.choice(self.hosts).place.address

    def primary(self):
        at = self.hosts[0].sentinel.primary()
        return next(h for h in self.hosts if h.member.at == at)

    def is_settled(self):
        """The sentinels agree, all etcds vote, and the others follow the primary."""
        try:
            primary = self.primary()
            return all(
                h.sentinel.primary() == primary.member.at
                and h.sentinel.knows_all()
                and h.sentinel.command("SENTINEL", "ENGINE")[1].count(b",") == 2
                and h.sentinel.master()["flags"] == "master"
                and len(h.etcd()) == 1
                and (h is primary or follows(h.member, primary.member))
                for h in self.hosts
            )
        except (OSError, EOFError, TypeError, StopIteration, KeyError, AttributeError):
            return False


def read(path):
    with open(path, "rb") as f:
        return f.read()


class Failover:
    """One change of primaries, with what goes wrong beside it."""

    def __init__(self, group, number):
        self.group, self.old = group, group.primary()
        self.others = [h for h in group.hosts if h is not self.old]
        self.part, self.how = group.rng.choice(TO_PRIMARIES)
        self.event = group.rng.choice(EVENTS) if group.rng.random() < 0.6 else None
        self.also = group.rng.choice(TO_OTHERS)
        self.rest_s = group.rng.uniform(0.1, 2)
        self.key = "list%d" % number
        self.tokens = self.begun = 0
        self.text = self.name(self.part, self.how)

    @staticmethod
    def name(part, how):
        return "%s: %s" % (part, how.__name__.replace("_", " ")) if how else part

    def order(self):
        def takes_it():
            return self.others[0].sentinel.command("SENTINEL", "FAILOVER", NAME) == "OK"

        harness.wait_for("a sentinel takes the order", takes_it)

    def trouble(self):
        """At the event something happens to one of the others, for a while."""
        first = wait_for_event(self.group.hosts, self.event, 6)
        if not first:
            return
        host = first if first in self.others else self.group.rng.choice(self.others)
        part, how = self.also
        self.text += "; at %s %s's %s" % (self.event, host.place.address, self.name(part, how))
        end = how(host, part)
        time.sleep(self.rest_s)
        end()

    def another_leads(self):
        return self.group.book.token > self.tokens

    def run(self):
        """Returns after how many seconds another primary has answered."""
        book = self.group.book
        for h in self.group.hosts:
            h.new_events()
        book.begin(self.key)
        time.sleep(0.3)
        self.tokens, self.group.outside.pause = book.token, 0.0
        self.begun = time.monotonic()
        end = self.how(self.old, self.part) if self.how else self.order()
        if self.event:
            self.trouble()
        if self.event and not self.how:  # the sentinel that had the order may have died
            harness.wait_for("one group: " + self.text, self.group.is_settled)
            if not self.another_leads():
                self.order()
        harness.wait_for("another leader: " + self.text, self.another_leads)
        if end:
            time.sleep(self.rest_s)
            end()
        harness.wait_for("one group again: " + self.text, self.group.is_settled)
        return min(at for t, at in book.first.items() if t > self.tokens) - self.begun

    def promotions(self):
        """Primaries since it began, also those that have answered no client."""
        tokens = {t for h in self.group.hosts for t in LEADS.findall(h.member.log())}
        return len([t for t in tokens if int(t) > self.tokens])

    def losses(self):
        """Numbers that were acknowledged, and that nobody has any more."""
        book = self.group.book
        book.begin(self.key + "-behind")
        time.sleep(0.1)
        lost = book.look_at(lambda: self.group.primary().member, self.key)
        if not lost:
            return 0
        lasted = book.lasted(lost)
        primaries = self.promotions()
        assert lasted < (LEASE_S + SLOW_S) * primaries, "lost over %.1f s: %s" % (lasted, self.text)
        counted = int(self.old.member.info()["lost_writes"])
        if primaries > 1 or self.how == Host.lose_power:
            return len(lost)  # who leads after a second change does not know what the first one had
        assert counted >= len(lost), "%d lost, %d counted: %s" % (len(lost), counted, self.text)
        kept = b"".join(map(read, glob.glob(self.old.member.dir + "/lost-*.aof")))
        gone = [w for w in lost if b"\r\n%d\r\n" % w[0] not in kept]
        assert not gone, "lost, and not kept: %s: %s" % (gone[:5], self.text)
        return len(lost)


def tell(what, seconds):
    if seconds:
        s = sorted(seconds)
        print(
            "%s: %.2f s (median), %.2f s (99 %%), of %d"
            % (what, s[len(s) // 2], s[min(len(s) - 1, len(s) * 99 // 100)], len(s))
        )


def fail_over(rounds, votes, seed):
    killed, planned, lost = [], [], 0
    print("seed %d" % seed, flush=True)
    with Network(4) as machines:
        machines[3].take_thread()
        group = Group(machines, votes, random.Random(seed))
        try:
            group.start()
            for n in range(rounds):
                f = Failover(group, n)
                pause = f.run()
                missing = f.losses()
                lost += missing
                assert not group.book.wrong, "%s: %s" % (f.text, group.book.wrong[:5])
                print(
                    "%d. %s's %s: another answers after %.2f s, %d lost; clients paused %.2f s"
                    % (n + 1, f.old.place.address, f.text, pause, missing, group.outside.pause),
                    flush=True,
                )
                if not f.event and f.how == Host.kill:
                    killed.append(pause)
                elif not f.event and not f.how:
                    planned.append(group.outside.pause)
        finally:
            group.book.done = True
            for h in group.hosts:
                h.end()
    writes = sum(len(w) for w in group.book.writes.values())
    print("%d failovers, %d writes, %d lost, %d reads" % (rounds, writes, lost, group.book.reads))
    tell("leader killed, another answers after", killed)
    tell("planned, clients pause", planned)


def main():
    rounds, kind, seed = (sys.argv[1:] + ["", "", ""])[:3]
    if rounds:
        fail_over(int(rounds), kind != "leases", int(seed or random.randrange(1 << 30)))
    else:  # what runs every time does the same every time
        fail_over(1, True, 1)
        fail_over(1, False, CUT_OFF)


harness.run(main)
