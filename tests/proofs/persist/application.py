"""application.py - one application that uses many features at once, and the judge of its data.

It has counters, queues, a cache whose value sizes drift, documents under 50 search indexes, time
series with rules, a value of each type, and a reader with cursors. There is one writer for each way
to send a write (sending.py), with keys of its own.

history.py judges whole prefixes, which eviction would break. Here each key has the set of values
that it may hold. An acknowledged write keeps those that explain its reply, a write without a reply
adds to them, and a key that the policy may evict may also be absent.
"""
import collections
import random
import re

import cluster
import sending
import values
import writes
from cluster import is_late
from harness import Error, encode
from history import Broken

INDEXES, DOCUMENTS, CACHED = 50, 200, 400  # the last two for each writer
TTL_S = 100000
BUCKET_MS = 10
NOISE = random.Random(0).randbytes(4096)
SPARE_SLOT = 0  # no key is in it, so in a cluster another primary can own it
TAGS = [tag for tag in map("{%d}".__mod__, range(1000)) if cluster.slot_of(tag) != SPARE_SLOT]
# A client that gets one of these connects again. Its write may or may not have happened.
UNAVAILABLE = re.compile(r"\b(LOADING|MASTERDOWN|READONLY|MOVED|CLUSTERDOWN|TRYAGAIN)\b")

# effect(value) returns the key's next value and the reply. An absent key has the value None.
Write = collections.namedtuple("Write", "words effect")
# By the first word of a key: the command that reads it, and how its reply becomes a value.
READS = {
    "counter": (("GET",), int),
    "queue": (("LRANGE", 0, -1), tuple),
    "cache": (("GET",), bytes),
    "doc": (("HGET", "n"), int),
    "series": (("TS.GET",), lambda sample: sample[0]),
}


class Unavailable(ConnectionError):
    """The server loads, or is not the primary now."""


def available(reply):
    if isinstance(reply, Error) and (UNAVAILABLE.search(reply.text) or is_late(reply.text)):
        raise Unavailable(reply.text)
    return reply


def must(connection, commands):
    replies = connection.pipeline(commands)
    for command, reply in zip(commands, replies):
        if isinstance(available(reply), Error):
            raise Broken("%.100r: %s" % (command, reply.text))
    return replies


def payload(number, size):
    """An eighth does not compress, so snapshots are large enough for several loaders."""
    return (b"%d:" % number + NOISE[number % 2048:][:size // 8]).ljust(size, b".")


def may_evict(policy, key):
    return policy.startswith("allkeys") or (policy != "noeviction" and key.startswith("cache"))


class Writer:
    def __init__(self, way, tag, seed, policy, may_refuse):
        self.way, self.tag, self.policy, self.may_refuse = way, tag, policy, may_refuse
        self.rng = random.Random("%s %s" % (seed, way))
        self.possible = collections.defaultdict(lambda: {None})
        self.number = 0
        self.series, self.sums = "series:" + tag, "sums:" + tag

    def document(self, place):
        return "doc:%d:%d%s" % (place % INDEXES, place, self.tag)

    def put_document(self, place, n):
        words = "HSET", self.document(place), "n", n, "parity", n % 2, "text", "word%d" % n
        return Write(words, lambda old: (n, 3 if old is None else 0))

    def set_up(self, connection):
        must(connection, [
            ("TS.CREATE", self.series), ("TS.CREATE", self.sums),
            ("TS.CREATERULE", self.series, self.sums, "AGGREGATION", "sum", BUCKET_MS)])
        self.send(connection, [self.put_document(place, 0) for place in range(DOCUMENTS)])

    def draw(self):
        self.number += 1
        n, item, queue = self.number, b"%d" % self.number, "queue:" + self.tag
        pick = self.rng.randrange
        cached = ["cache:%d%s" % (pick(CACHED), self.tag) for _ in range(4)]
        value = payload(n, 200 + n * 97 % 6000)
        doomed = cached.pop() if n % 2 else self.document(pick(DOCUMENTS))
        return [
            Write(("INCR", "counter:" + self.tag), lambda old: ((old or 0) + 1,) * 2),
            Write(("RPUSH", queue, item), lambda old: ((*(old or ()), item), len(old or ()) + 1))
            if pick(3) else
            Write(("LPOP", queue), lambda old: (old[1:] or None, old[0]) if old else (None, None)),
            Write(("TS.ADD", self.series, n, 1), lambda _: (n, n)),
            self.put_document(pick(DOCUMENTS), n),
            Write(("DEL", doomed), lambda old: (None, int(old is not None))),
            *(Write(("SET", key, value, "EX", TTL_S), lambda _: (value, "OK")) for key in cached),
        ]

    def values_of(self, key):
        return self.possible[key] | ({None} if may_evict(self.policy, key) else set())

    def take(self, write, reply):
        name, key = write.words[:2]
        # At a limit Redis refuses a whole transaction or function, whatever it does.
        deletes = name in ("DEL", "LPOP") and self.way in ("command", "eval")
        if isinstance(reply, Error) and "OOM" in reply.text and self.may_refuse and not deletes:
            return
        outcomes = [write.effect(value) for value in self.values_of(key)]
        self.possible[key] = {value for value, expected in outcomes if expected == reply}
        if not self.possible[key]:
            raise Broken("%s %s by %s answered %r, not one of %r" % (
                name, key, self.way, reply, [expected for _, expected in outcomes]))

    def send(self, connection, batch):
        requests = [sending.requests(self.way, [write.words]) for write in batch]
        answered = 0
        try:
            connection.send_raw(b"".join(encode(*words) for some in requests for words in some))
            for write, some in zip(batch, requests):
                reply = sending.outcome(self.way, [connection.read() for _ in some])
                self.take(write, available(reply))
                answered += 1
        except Unavailable:
            connection.end()  # the rest must not run after writes on the next connection
            raise
        finally:
            for write in batch[answered:]:
                key = write.words[1]
                self.possible[key] |= {write.effect(value)[0] for value in self.values_of(key)}

    def step(self, connection):
        self.send(connection, self.draw())

    def judge(self, connection):
        reads = [(key, *READS[key.split(":")[0]]) for key in self.possible]
        replies = connection.pipeline([(words[0], key, *words[1:]) for key, words, _ in reads])
        for (key, _, convert), reply in zip(reads, replies):
            value = convert(reply) if reply and not isinstance(available(reply), Error) else None
            if value not in self.values_of(key):
                raise Broken("%s, written by %s, is %.80r, not one of %.200r" % (
                    key, self.way, reply, self.possible[key]))
            self.possible[key] = {value}
        if not may_evict(self.policy, self.series):
            buckets, sums = must(connection, [
                ("TS.RANGE", self.series, "-", "+", "AGGREGATION", "sum", BUCKET_MS),
                ("TS.RANGE", self.sums, "-", "+")])
            if sums != buckets[:-1]:
                raise Broken("%s is %r, but its source has %r" % (self.sums, sums, buckets))


class Application:
    """may_refuse: writes that need memory may get OOM."""

    def __init__(self, seed, policy, may_refuse):
        self.policy, self.may_refuse = policy, may_refuse
        self.indexes = range(INDEXES)
        self.rng = random.Random(seed)
        self.writers = [Writer(way, tag, seed, policy, may_refuse)
                        for way, tag in zip(sending.WAYS, TAGS)]
        self.steps = [writer.step for writer in self.writers] + [self.read_cursor]
        self.digests = {}  # of the keys with a value of each type
        self.ballast = []  # keys that only take memory
        self.ballast_value = payload

    def create_indexes(self, connection):
        """It may be repeated: on a busy machine a cluster's agent gives up waiting."""
        schema = "SCHEMA", "n", "NUMERIC", "parity", "TAG", "text", "TEXT"
        for i in self.indexes:
            must(connection, [
                ("FT._CREATEIFNX", "index%d" % i, "PREFIX", 1, "doc:%d:" % i, *schema)])

    def set_up(self, connection):
        must(connection, [("FUNCTION", "LOAD", sending.LIBRARY)])
        for writer in self.writers:
            writer.set_up(connection)
        for group in sorted(set(values.FILL) - {"search", "suggestion"}):
            key = "type:" + group + TAGS[0]
            commands = writes.fill(key, values.FILL[group][0]) + [("DEBUG", "DIGEST-VALUE", key)]
            self.digests[key] = must(connection, commands)[-1]

    def ballast_batches(self, megabytes, size):
        """Yields functions that each write a part through a connection; they may be repeated."""
        def write(connection, numbers):
            keys = ["cache:%d:%d%s" % (size, n, TAGS[n % len(TAGS)]) for n in numbers]
            replies = [available(reply) for reply in connection.pipeline(
                [("SET", key, self.ballast_value(n, size), "EX", TTL_S)
                 for n, key in zip(numbers, keys)])]
            for key, reply in zip(keys, replies):
                if reply == "OK":
                    self.ballast.append(key)
                elif self.policy != "noeviction" or "OOM" not in reply.text:
                    raise Broken("SET %s: %s" % (key, reply.text))
            return replies.count("OK") == len(keys)

        for first in range(0, (megabytes << 20) // size, 100):
            yield lambda connection, n=first: write(connection, range(n, n + 100))

    @staticmethod
    def by_tag(command, keys):
        groups = collections.defaultdict(list)
        for key in keys:
            groups[key.partition("{")[2]].append(key)
        return [(command, *group) for group in groups.values()]

    def delete_most(self, connection):
        """Every eleventh key stays, so hardly any piece of memory becomes free as a whole."""
        must(connection, self.by_tag("DEL", [key for i, key in enumerate(self.ballast) if i % 11]))
        self.ballast = self.ballast[::11]

    def read_cursor(self, connection):
        """Leaves some cursors open. The server may refuse a cursor, or lose it in an upgrade."""
        index = "index%d" % self.rng.choice(self.indexes)
        reply = connection.command("FT.AGGREGATE", index, "*", "LOAD", 1, "n", "TIMEOUT", 0,
                                   "WITHCURSOR", "COUNT", 8, "MAXIDLE", 1000)
        while isinstance(reply, list) and reply[1] and self.rng.randrange(10):
            reply = connection.command("FT.CURSOR", "READ", index, reply[1])
        if isinstance(available(reply), Error) and not re.search("(?i)cursor|OOM", reply.text):
            raise Broken("a cursor on %s: %s" % (index, reply.text))

    def judge(self, connection):
        """Nobody may be writing."""
        for writer in self.writers:
            writer.judge(connection)
        for key, digest in self.digests.items():
            now, exists = must(connection, [("DEBUG", "DIGEST-VALUE", key), ("EXISTS", key)])
            if now != digest and (exists or not may_evict(self.policy, key)):
                raise Broken("%s has changed" % key)
        left = sum(must(connection, self.by_tag("EXISTS", self.ballast)))
        # A cache may evict, but these writers give it no reason to drop nearly everything.
        if left < len(self.ballast) // (1 if self.policy == "noeviction" else 20):
            raise Broken("%d of %d keys are left" % (left, len(self.ballast)))

    def index_difference(self, connection):
        """How an index differs from a scan of the documents; "" if none does."""
        for i in self.indexes:
            keys = [w.document(place) for w in self.writers
                    for place in range(i, DOCUMENTS, INDEXES)]
            found, *parities = connection.pipeline([
                ("FT.SEARCH", "index%d" % i, "@parity:{0} @n:[0 +inf]", "NOCONTENT",
                 "LIMIT", 0, 1000), *(("HGET", key, "parity") for key in keys)])
            scanned = sorted(key.encode() for key, p in zip(keys, parities) if p == b"0")
            if isinstance(found, Error) or sorted(found[1:]) != scanned:
                return "index%d finds %r, a scan %r" % (i, found, scanned)
        return ""
