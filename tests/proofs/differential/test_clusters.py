#!/usr/bin/python3
"""Sends the same drawn commands to a cluster of ours and to one of Redis 8.8, and compares every
reply. REDIS88 names that redis-server.

    test_clusters.py [COUNT]    at least so many drawn commands; KVTEST_SEED is the seed

A tour draws a slot, fills it, and takes it through some states: a move key by key, an atomic move,
a time without an owner, or a failover. In each state clients visit every node, with and without
READONLY and ASKING, and other clients wait through the changes. At the end of a tour the slot's
keys must be equal. A difference ends its tour, because later ones would follow from it.

The test prints how often it met each state, kind of client and refusal, and fails if it never met
one of them.
"""
import collections
import itertools
import os
import random
import sys
import time

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cases  # noqa: E402
import cluster  # noqa: E402
import cluster_requests  # noqa: E402
import cluster_waiters  # noqa: E402
import compare  # noqa: E402
import harness  # noqa: E402
import keyspace  # noqa: E402
import seeds  # noqa: E402
import wire  # noqa: E402
from cluster_requests import plain  # noqa: E402
from cluster_twins import NODES, PRIMARIES, Twins  # noqa: E402

COUNT = harness.number(15000)
FILL = 300  # drawn commands that fill a slot
VISIT = min(80 + COUNT // 1000, 300)  # those of one client; changes of state take most of the time
WAITERS = 8  # blocked clients that begin in each state, and as many transactions
EXECUTED = 0.5  # the share of the open transactions that end in each state
MORE_TOURS = 30  # beyond COUNT, for what chance has not made yet
DIFFERENCES_MAX = 10
SHOWN = 400  # bytes of a command or reply
STATES = ("own", "another's", "importing, not yet migrating", "migrating, no key gone",
          "migrating, some keys gone", "migrating, all keys gone", "importing",
          "just moved key by key", "just moved atomically", "unassigned", "cluster down",
          "cluster down, reads allowed", "after a failover")
CLIENTS = ("at a primary", "at a replica", "READONLY", "ASKING", "RESP2", "RESP3", "in MULTI",
           "in a script", "in a function")
WAITS = "served", "MOVED", "ASK", "CLUSTERDOWN", "UNBLOCKED", "sunsubscribe"
EXECS = "served", "MOVED", "ASK", "TRYAGAIN", "CROSSSLOT", "CLUSTERDOWN", "EXECABORT"
ENDS = [b"EXEC"], [b"DISCARD"]  # of a transaction
LISTING = {"scan", "keys", "dbsize", "randomkey"}
IN_OPEN_SLOT = {"sort", "sort_ro", cluster_requests.OTHER_SLOT}
# These show changes that Redis does not send to its replicas.
UNREPLICATED = {"xinfo consumers", "xgroup createconsumer", "vgetattr"}
TABLES = {"state of the slot": STATES, "client": CLIENTS, "refusal": cluster_requests.REFUSALS,
          "reply to EXEC": EXECS, "end of a wait": WAITS,
          "move": ("with del events", "without del events")}


class Difference(Exception):
    """The clusters differ; the text says how."""


def first_word(reply):
    """Of a parsed reply: an error's code, or the kind of a message."""
    while isinstance(reply[1], list) and reply[1]:
        reply = reply[1][0]
    return (reply[1] or b"").split(b" ")[0].decode("latin-1")


class Tour:
    """One slot on its way through some states."""

    def __init__(self, twins, commands, met, number):
        self.twins, self.met = twins, met
        self.rng = random.Random("%d/%d" % (seeds.SEED, number))
        self.tag = self.tag_of(self.rng.randrange(PRIMARIES - 1))  # of a shard with a replica
        self.slot = cluster.slot_of(self.tag.decode())
        self.source = twins.owner[self.slot]
        self.target = self.rng.choice([s for s in range(PRIMARIES) if s != self.source])
        others = [self.tag_of(shard) for shard in range(PRIMARIES)]
        self.requests = cluster_requests.Requests(self.rng, commands, self.tag, others)
        self.state, self.waiters, self.differences = "own", [], []
        self.waiter_numbers = itertools.count()

    def tag_of(self, shard):
        tags = ("{%d}" % self.rng.randrange(10 ** 6) for _ in itertools.count())
        return next(t for t in tags if self.twins.owner[cluster.slot_of(t)] == shard).encode()

    # ---- ways of a slot ----

    def key_by_key(self):
        twins, slot = self.twins, self.slot
        twins.mark(self.target, slot, "IMPORTING", self.source)
        self.stay("importing, not yet migrating")
        self.state = "migrating, no key gone"
        for waiter in [w for w in self.waiters if [b"READONLY"] in w.greeting]:
            if self.redirects_readers(waiter.node):
                self.end_wait(waiter)
        twins.mark(self.source, slot, "MIGRATING", self.target)
        self.stay("migrating, no key gone")
        keys = self.keys_at_source()
        self.move(twins.migrate, self.rng.sample(keys, (len(keys) + 1) // 2))
        self.stay("migrating, some keys gone")
        self.move(twins.migrate, self.keys_at_source())
        self.stay("migrating, all keys gone")
        if keys := self.keys_at_source():  # scripts and RESTORE-ASKING may have made some
            twins.migrate(slot, self.target, keys)
        twins.end_migration(slot, self.target)
        self.check(self.hear_subscribers, twins.shards[self.target])
        self.stay("just moved key by key")

    def atomically(self):
        self.move(self.twins.move_atomically)
        self.stay("just moved atomically")

    def without_owner(self):
        self.twins.unassign(self.slot)
        self.stay("unassigned")
        self.twins.assign(self.slot, self.source)
        self.stay("own")

    def down(self):
        """Another slot has no owner."""
        twins, other = self.twins, cluster.slot_of(self.tag_of(self.target).decode())
        twins.configure("cluster-require-full-coverage", "yes")
        twins.unassign(other, "fail")
        self.stay("cluster down")
        twins.configure("cluster-allow-reads-when-down", "yes")
        self.stay("cluster down, reads allowed")
        twins.assign(other, self.target)
        twins.configure("cluster-allow-reads-when-down", "no")
        twins.configure("cluster-require-full-coverage", "no")

    def failover(self):
        self.twins.fail_over(self.source)
        self.check(self.hear_subscribers, self.twins.shards[self.source])
        self.stay("after a failover")

    WAYS = key_by_key, atomically, without_owner, failover, key_by_key, down

    def run(self, way):
        """Returns the differences. The way always reaches its end, where no slot is open."""
        self.check(self.visit, self.twins.primary(self.source), FILL, False, False)
        self.stay("own")
        way(self)
        self.check(self.compare_keys)
        for waiter in self.waiters:
            waiter.close()
        for shard in range(PRIMARIES):
            self.twins.order(self.twins.primary(shard), "FLUSHALL")
        return self.differences

    def move(self, step, *keys):
        """Moves keys to the target, while clients of the source's nodes listen for deletions."""
        self.twins.replicate(self.source)
        listeners = [cluster_waiters.Listener(self.twins, node)
                     for node in self.twins.shards[self.source]]
        step(self.slot, self.target, *keys)
        self.twins.replicate(self.source)
        for listener in listeners:
            self.check(self.hear_listener, listener)
            listener.close()

    def hear_listener(self, listener):
        ours, theirs = listener.deleted()
        if ours != theirs:
            raise self.difference(listener.node, [[b"SUBSCRIBE", listener.CHANNEL]], ours, theirs)
        self.met["move"]["with del events" if ours else "without del events"] += 1

    def check(self, step, *arguments):
        if self.differences:
            return
        try:
            step(*arguments)
        except Difference as difference:
            self.differences.append("slot %d, %s: %s" % (self.slot, self.state, difference))

    def stay(self, state):
        """The slot has just reached this state."""
        self.state = state
        self.check(self.end_transactions)
        visits = list(itertools.product(range(NODES), (False, True), (False, True)))
        self.rng.shuffle(visits)
        for node, readonly, asking in visits:
            readonly &= not self.redirects_readers(node)
            is_primary = node == self.twins.primary(self.shard_of(node))
            may_serve = self.state_at(node) != "another's" and (is_primary or readonly)
            size = VISIT if may_serve else VISIT // 5
            self.check(self.visit, node, size, readonly, asking)
        self.check(self.serve_waiters)
        self.check(self.add_waiters)

    # ---- clients that send commands ----

    def shard_of(self, node):
        return next(shard for shard, nodes in enumerate(self.twins.shards) if node in nodes)

    def name_of(self, node):
        shard = self.shard_of(node)
        return "node %d (%s of %s)" % (
            node, "primary" if node == self.twins.primary(shard) else "replica",
            {self.source: "the source", self.target: "the target"}.get(shard, "a third shard"))

    def state_at(self, node):
        shard = self.shard_of(node)
        if self.state.startswith("migrating") and shard == self.target:
            return "importing"
        is_involved = shard == self.source or shard == self.target and self.state != "own"
        return self.state if is_involved else "another's"

    def redirects_readers(self, node):
        """A replica of the source does, while that of Redis reports moved keys as missing."""
        is_replica = node != self.twins.primary(self.shard_of(node))
        return is_replica and self.state_at(node).startswith("migrating")

    def omitted(self, node):
        """The commands that differ there, as docs/details/compatibility.md says."""
        state, shard = self.state_at(node), self.shard_of(node)
        is_importing = state.startswith("importing") and shard == self.target
        omitted = LISTING if state == "unassigned" and shard == self.source else set()
        if state == "cluster down, reads allowed":
            # A read that waits gets its timeout or CLUSTERDOWN, whichever a timer finds first.
            omitted = {"xread", "swapdb in MULTI"}
        if node != self.twins.primary(shard):
            return UNREPLICATED | (LISTING if is_importing else omitted)
        if state.startswith("migrating"):
            return IN_OPEN_SLOT | {"restore-asking"}
        if is_importing:
            return IN_OPEN_SLOT | {"spublish in MULTI", "restore-asking in MULTI"}
        return UNREPLICATED if state == "after a failover" else omitted

    def difference(self, node, commands, ours, theirs):
        lines = ["    " + cases.line_of(argv)[:SHOWN] for argv in commands]
        a, b = repr(ours), repr(theirs)
        at = max(0, len(os.path.commonprefix([a, b])) - SHOWN // 4)  # near the first difference
        return Difference("%s\n%s\n  kvstash %s\n  redis   %s" % (
            self.name_of(node), "\n".join(lines), a[at:at + SHOWN], b[at:at + SHOWN]))

    def exchange(self, node, batch):
        """Yields each request with our parsed reply, if Redis's agrees."""
        links = [wire.dial(server.port) for server in self.twins.servers(node)]
        for link in links:
            link.post([b"".join(wire.multibulk(request.argv) for request in batch)])
        wire.pump(links)
        replies = [self.twins.without_ports(side, links[side].replies()) for side in (0, 1)]
        for link in links:
            link.close()
        ctx, a, b, is_in_multi = {}, 0, 0, False
        for n, request in enumerate(batch):
            begin = a
            (ours, a), (theirs, b) = compare.parse(replies[0], a), compare.parse(replies[1], b)
            if not cluster_requests.agree(request.inner, ours, theirs, ctx):
                queued = len(ctx.get("queued", [])) if request.argv == [b"EXEC"] else 0
                shown = batch[:2] + batch[max(2, n - 1 - queued):n + 1]
                raise self.difference(node, [r.argv for r in shown], ours, theirs)
            compare.note(ctx, request.inner, replies[0][begin:a])
            is_in_multi = request.argv == [b"MULTI"] or is_in_multi and request.argv not in ENDS
            ctx["asking"] = request.argv == [b"ASKING"] or is_in_multi and ctx.get("asking", False)
            yield request, ours

    def visit(self, node, size, readonly, asking):
        shard, resp = self.shard_of(node), self.rng.choice((2, 3))
        is_primary = node == self.twins.primary(shard)
        if not is_primary:
            self.twins.replicate(shard)
        client = ["at a primary" if is_primary else "at a replica", "RESP%d" % resp,
                  *["READONLY"] * readonly, *["ASKING"] * asking]
        batch = [plain(b"HELLO", b"%d" % resp), plain(b"READONLY" if readonly else b"READWRITE")]
        batch += self.requests.batch(size, resp, asking, self.omitted(node))
        for request, reply in self.exchange(node, batch):
            self.met["refusal"][cluster_requests.refusal(reply)] += 1
            if request.argv == [b"EXEC"]:
                word = first_word(reply)
                self.met["reply to EXEC"][word if reply[0] == "-" else "served"] += 1
            if request.drawn:
                self.met["state of the slot"][self.state_at(node)] += 1
                self.met["client"].update(client + ["in MULTI"] * (reply == ("+", b"QUEUED")))
                if request.argv is not request.inner:
                    is_function = request.argv[0].startswith(b"FCALL")
                    self.met["client"]["in a function" if is_function else "in a script"] += 1

    def follow(self, argv):
        """Sends a command as a library does, which follows redirections."""
        node, batch = self.twins.primary(self.source), [plain(*argv)]
        for _ in range(2):
            *_, (_, reply) = self.exchange(node, batch)
            if cluster_requests.refusal(reply) not in ("MOVED", "ASK"):
                return
            node, batch = int(reply[1].rsplit(b"-")[1]), [plain(b"ASKING"), plain(*argv)]

    # ---- clients that wait ----

    def add_waiters(self):
        near = self.twins.shards[self.source] + [self.twins.primary(self.source)] * 3
        for kinds in [cluster_waiters.KINDS, cluster_waiters.QUEUED] * WAITERS:
            node = self.rng.choice(near + self.twins.shards[self.target])
            words = [b"READONLY"] * (not self.redirects_readers(node)) + [b"ASKING"]
            greeting = [[b"HELLO", self.rng.choice((b"2", b"3"))]] + [
                [word] for word in words if self.rng.random() < 0.6]
            key = b"%bwaits:%d:" % (self.tag, next(self.waiter_numbers))
            waiter = cluster_waiters.Waiter(self.twins, node, self.rng.choice(kinds), key, greeting)
            for argv in waiter.needs:
                self.follow(argv)
                self.twins.replicate(self.shard_of(node))
            waiter.begin()
            self.waiters.append(waiter)
        self.hear_waiters(have_waited=False)

    def end_transactions(self):
        self.twins.replicate_all()
        # While only reads are allowed, Redis runs the writes that it queued before.
        share = 0 if self.state == "cluster down, reads allowed" else EXECUTED
        for waiter in self.waiters:
            if not waiter.serves and self.rng.random() < share:
                waiter.execute()
        self.hear_waiters()

    def serve_waiters(self):
        blocked = [waiter for waiter in self.waiters if waiter.serves]
        for waiter in self.rng.sample(blocked, (len(blocked) + 2) // 3):
            self.follow(waiter.serves)
        self.hear_waiters()

    def hear_subscribers(self, nodes):
        """A new owner of the slot ends subscriptions in Redis. Ours must go on at these nodes."""
        for waiter in [w for w in self.waiters if w.waits[0] == b"SSUBSCRIBE" and w.node in nodes]:
            publisher = self.twins.servers(waiter.node)[0]
            assert isinstance(publisher.command(*waiter.serves), int)
            ours, theirs = waiter.replies()
            if (first_word(ours), first_word(theirs)) != ("smessage", "sunsubscribe"):
                raise self.difference(waiter.node, [waiter.waits], ours, theirs)
            self.end_wait(waiter)

    def end_wait(self, waiter):
        waiter.close()
        self.waiters.remove(waiter)

    def hear_waiters(self, have_waited=True):
        """A waiter that one side has answered must get the same from the other."""
        self.twins.replicate_all()
        time.sleep(cluster_waiters.QUIET_S if self.waiters else 0)
        for waiter in [w for w in self.waiters if w.has_reply()]:
            ours, theirs = waiter.replies()
            if not waiter.agree(ours, theirs):
                raise self.difference(waiter.node, [*waiter.greeting, waiter.waits], ours, theirs)
            word = first_word(ours)
            if word in ("ssubscribe", "QUEUED"):
                continue
            if have_waited:
                title = "end of a wait" if waiter.serves else "reply to EXEC"
                self.met[title][word if word in TABLES[title] else "served"] += 1
            self.end_wait(waiter)

    # ---- the data ----

    def keys_at_source(self):
        """Those that both sides have."""
        ours, theirs = (self.twins.keys(side, self.source, self.slot) for side in (0, 1))
        return [key for key in ours if key in theirs]

    def compare_keys(self):
        shard = self.twins.owner[self.slot]
        ours, theirs = (self.twins.keys(side, shard, self.slot) for side in (0, 1))
        if ours != theirs:
            raise Difference("only one side has the keys %s" % sorted(set(ours) ^ set(theirs)))
        self.twins.replicate(shard)
        for node in self.twins.shards[shard]:
            a, b = (server.connect() for server in self.twins.servers(node))
            with a, b:
                assert a.command("READONLY") == b.command("READONLY") == "OK"
                for key in ours:
                    mine, other = (keyspace.newer_value(keyspace.describe(c, key)[0])
                                   for c in (a, b))
                    if mine != other:
                        raise self.difference(node, [[b"(value)", key]], mine, other)


def load_scripts(twins):
    for node in range(NODES):
        for server in twins.servers(node):
            for script in cluster_requests.SCRIPTS:
                assert isinstance(server.command("SCRIPT", "LOAD", script), bytes)
            if node < PRIMARIES:
                assert server.command("FUNCTION", "LOAD", cluster_requests.LIBRARY) == b"calls"


def never_met(met):
    return ["%s: %s" % (title, name) for title, names in TABLES.items() for name in names
            if not met[title][name]]


def report(met):
    for title, names in TABLES.items():
        print(title)
        for name in names:
            print("  %-32s %8d" % (name, met[title][name]))


def main():
    if not os.environ.get("REDIS88"):
        raise harness.Skip("REDIS88 does not name a redis-server 8.8")
    differences, spare = 0, MORE_TOURS
    met = collections.defaultdict(collections.Counter)
    with Twins(os.environ["REDIS88"]) as twins:
        twins.start()
        load_scripts(twins)
        commands = cluster_requests.older_grammar(twins.sides[1][0])
        for number, way in enumerate(itertools.cycle(Tour.WAYS)):
            for text in Tour(twins, commands, met, number).run(way):
                differences += 1
                print("DIFFERENCE in tour %d, %s" % (number, text))
            sent = met["state of the slot"].total()
            print("tour %d, %s: %d commands so far" % (number, way.__name__, sent), flush=True)
            spare -= sent >= COUNT
            if differences >= DIFFERENCES_MAX or spare < 0 or sent >= COUNT and not never_met(met):
                break
    report(met)
    print("seed %d: %d differences in %d drawn commands" % (seeds.SEED, differences, sent))
    assert not differences, "the clusters differ"
    assert not never_met(met), "never met: %s" % ", ".join(never_met(met))


harness.run(main)
