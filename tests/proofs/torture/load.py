"""load.py - draws batches of commands from the server's table, at the sizes where storage changes.

writes.py knows the grammar of each row. This module adds all other rows but the administrative
ones, and widens its arguments: lengths and counts on both sides of each limit, long names of keys,
and short times.
"""
import copy
import functools
import itertools
import random
import re

import values
import writes

SOON_S = 0.2  # a time to live is over by then, or days away
SOON_MS = (1, 5, 30, 190)
WAIT_MS = 30  # of a blocking command
# Limits of encodings, of size classes and of blocks. Lengths are drawn around them.
LENGTHS = (3, 20, 44, 64, 96, 120, 127, 255, 500, 1024, 2048, 4000, 4096, 8000, 8192, 8192, 16384,
           32768, 70000)
TWO_LEVELS = 4 << 20  # a longer string has a further level of blocks above its leaves
COUNTS = (5, 20, 32, 64, 100, 128, 128, 144, 300, 512)
DRAWN = 64  # of very many repeated arguments, so many are drawn; the others only get new names
NAME = b"a name of the series"
NUMBERS = [b"%d" % (sign * 2**bits + near) for bits in (7, 12, 15, 23, 31, 63)
           for sign in (1, -1) for near in (-1, 0)]
NOISE = random.Random(1).randbytes(71000)
PROSE = b" ".join(random.Random(i).choice([b"user", b"order", b'"price":', b"%d" % (i % 97)])
                  for i in range(16000))
CONTENT = ("value", "element", "payload")  # arguments that do not name a part of a key
# FLUSHALL is a moment, because it deletes what clients count their confirmed writes in.
LEFT_OUT = {"flushall"}
# These would reach the clients' counters or others' connections, or end the batch.
NOT_ASIDE = re.compile(r"select|quit|\w+\|kill|script\|debug")
LACKS = r"client\|tracking REDIRECT"
NOT_IN_A_CLUSTER = re.compile(r"flushdb|migrate|_?ft\.|function")
READS = 0.15  # the weight of a row that reads
RENAMES = 0.04  # the share of batches that begin with the RENAME of a large value
ASIDES = 0.1  # the share of batches with commands that neither read nor write keys
BALLAST = b"ballast:"  # in the names of the plain keys that fill memory
RESET = [b"RESET"]
# Groups of commands.
BASIC = ["string", "hash", "list", "set", "sorted-set", "stream", "json", "array"]
KEY = re.compile(rb"[a-z-]+:\d+k*")


class Table:
    """What a server says of its commands. MIGRATE sends keys to that server."""

    def __init__(self, server):
        self.server, self.samples = server, writes.Samples(server)
        rows = writes.rows_that(server, lambda name, _: name not in LEFT_OUT)
        self.writing = [row for row in rows if "write" in row.flags or row.name in writes.ALSO]
        rows = [row for row in rows if row not in self.writing and "admin" not in row.flags]
        self.reading = [row for row in rows if "readonly" in row.flags]
        self.aside = [row for row in rows
                      if "readonly" not in row.flags and not NOT_ASIDE.match(row.name)]

    def groups(self, plan):
        """Those of this plan. Commands for keys of any type are always among them."""
        known = sorted({row.group for row in self.writing} - set(writes.WITHOUT_KEYS))
        first = plan.rng.choice(BASIC + BASIC + known)
        return sorted({first, *plan.rng.sample(known, min(len(known), plan.groups - 1))})


def has_repeated_keys(arguments, repeated=False):
    return any(a.type == "key" and (repeated or a.multiple) or
               has_repeated_keys(a.parts, repeated or a.multiple) for a in arguments)


@functools.cache
def large_value(group, variant):
    """The commands that make a value of over 128 KiB, without their key."""
    pairs = [word for i in range(6000) for word in (b"%d" % i, b"m%d" % i)]
    text = PROSE[:(90, 9000)[variant]]
    if group == "stream":
        return [[b"XADD", b"*", b"a", PROSE[:(3000, 9000)[variant]]]] * 70
    if group == "json":
        return [[b"JSON.SET", b"$", b'{"a":[1],"n":1,%s}' % b",".join(
            b'"m%d":"%s"' % (i, b"x" * (40, 200)[variant]) for i in range(4000))]]
    return [{"hash": [b"HSET", *pairs, b"a", text], "sorted-set": [b"ZADD", *pairs, b"1", text],
             "set": [b"SADD", text, *(b"m%020d" % i for i in range(9000))],
             "list": [b"RPUSH", *[text] * 40, *[PROSE[:40]] * 5000],
             "array": [b"ARINSERT", *[text] * 40, *[PROSE[:40]] * 5000],
             "string": [b"SET", (NOISE, PROSE)[variant] * 4]}[group]]


class Load(writes.Writes):
    """One client's commands. tag: the hash tag of all keys, in a cluster."""

    def __init__(self, table, plan, groups, number, tag=b""):
        rows = [row for row in table.writing + table.reading
                if row.group in (*groups, *writes.WITHOUT_KEYS)
                and not (tag and NOT_IN_A_CLUSTER.match(row.name))]
        super().__init__(rows, table.samples, table.server)
        self._begin("%d %d" % (plan.seed, number),
                    LACKS + "|" + NOT_IN_A_CLUSTER.pattern if tag else LACKS)
        self.plan, self.groups, self.tag = plan, groups, tag
        self.aside = [row for row in table.aside if not (tag and NOT_IN_A_CLUSTER.match(row.name))]
        self.growing = [row for row in rows if row in table.writing and row.group in groups]
        self.weights = list(itertools.accumulate(
            writes.WEIGHT.get(row.name, 1) ** 0.5 * (READS if "readonly" in row.flags else 1) *
            (1 if row.group in groups else 0.1 * len(groups) ** 0.5) for row in rows))
        self.series = None  # yields the names of a command with many of them
        self.only_key = None  # of a burst
        self.is_pattern = False  # it draws arguments that a command will have many times

    # ---- arguments

    def _length(self):
        """A block also holds a head, or the name of a field."""
        below = 3 if self.rng.random() < 0.7 else 48
        return max(0, self._pick(LENGTHS) + self.rng.randint(-below, 3))

    def _bytes(self, length):
        at = self.rng.randrange(50)
        return self._pick((NOISE, PROSE, PROSE))[at:at + length] if at else bytes(length)

    def _names(self):
        """Runs of names overlap, so that commands meet on the same members."""
        form = self._pick((b"%d", b"m%d", b"m%d", b"m%05d", b"m%d" + b"p" * self._pick((60, 260))))
        return (form % i for i in itertools.count(self._pick((0, 0, self.rng.randrange(3000)))))

    def _text(self, a):
        how, is_content = self.rng.random(), a.name in CONTENT
        if self.is_pattern:
            return self._bytes(9) if a.name == "value" else NAME
        if self.series and how > 0.004:
            return self._bytes(9) if a.name == "value" else next(self.series)
        if self.series or how < (0.4 if is_content else 0.04):
            return self._bytes(self._length())
        if how > 0.85:
            return next(self._names()) if how > 0.88 else self._pick(NUMBERS)
        return self._value(a.pool)

    def _key(self):
        if self.only_key:
            return self.only_key
        group = self.group if self.rng.random() < 0.97 else self._pick(self.groups)
        number = int(self.rng.random() ** 1.5 * self.plan.keys)
        return self._name(group, number)

    def _name(self, group, number):
        length = self.plan.long_key_bytes - len(self.tag) if number == self.plan.long_key else 0
        return (b"%s:%d" % (group.encode(), number)).ljust(length, b"k")

    def _leaf(self, row, a, write):
        wide = self.rng.random() < (0.9 if self.series else 0.3)
        if a.token == b"BLOCK":
            return [b"%d" % WAIT_MS]
        if a.type == "key" or a.counts:
            return super()._leaf(row, a, write)
        if a.pool is values.TEXTS and a.name not in ("serialized-value", "data", "vector") or \
                a.name == "item":
            return [self._text(a)]
        if wide and a.pool is values.BY_NAME["milliseconds"]:
            return [b"%d" % self._pick(SOON_MS)]
        if wide and a.pool is values.BY_NAME["offset"]:
            is_far = self.rng.random() < 0.01 and not self.plan.has_small_region
            length = TWO_LEVELS - self.rng.randrange(3) if is_far else self._length()
            return [b"%d" % (length * (1 if row.group == "string" else 8))]
        if wide and any(a.pool is pool for pool in (values.MOMENTS, values.DOUBLES,
                                                    values.BY_NAME["array index"])):
            return [b"%d" % self.rng.randrange(5000)]
        if wide and a.pool is values.INTEGERS and a.name not in ("port", "iterator"):
            return [b"%d" % self.rng.randrange(-300, 600)]
        return super()._leaf(row, a, write)

    def _argument(self, row, a, write):
        count, before = self.count, len(write.words)
        if not a.multiple or count < 3 * DRAWN:
            return super()._argument(row, a, write)
        self.count = DRAWN + count % DRAWN
        super()._argument(row, a, write)
        if len(write.words) > before:
            more, pattern = copy.copy(a), writes.Write([], [], [])
            more.optional, more.token = False, a.token if a.repeats_token else None
            self.count, self.is_pattern = DRAWN, True
            super()._argument(row, more, pattern)
            write.words.extend([next(self.series) if word is NAME else word
                                for word in pattern.words * (count // DRAWN - 1)])
        self.count, self.is_pattern = count, False

    def _count(self, row):
        count = self._pick((1, 1, 1, 2, 2, 3, 4))
        if self.only_key:
            return count
        if self.rng.random() < 0.15:
            count = self.rng.randint(-1, 1) + self._pick(
                COUNTS[:2] if has_repeated_keys(row.arguments) else (*COUNTS, self.plan.many))
        if row.name in ("sort", "sort_ro"):  # its result has elements times patterns entries
            count = min(count, COUNTS[2])
        self.series = self._names() if count > 4 else None
        return count

    # ---- batches

    def _waiter(self, row):
        """It waits long enough for another client to serve it, and no longer."""
        write = self._write(row)
        words = write.words if write else [b"PING"]
        return writes.Step([[b"%.3f" % (WAIT_MS / 1000) if word == values.TIMEOUT else word
                             for word in words]])

    def _burst(self):
        """Streams, vector sets and others grow by one element with each command."""
        row = self._pick(self.growing or self.rows)
        self.group = row.group if row.group in self.groups else self.groups[0]
        self.only_key, self.series = self._key(), self._names()
        drawn = [self._write(row) for _ in range(1 if row.blocks else self._pick(COUNTS[:-1]))]
        self.only_key = None
        return [write.words for write in drawn if write and not row.blocks]

    def _afresh(self):
        """Writes on a value of values.FILL, which has the fields and paths that they name."""
        group = self._pick(self.growing).group
        rows = [row for row in self.growing if row.group == group and not row.blocks]
        key = self._name(group, self.rng.randrange(4))
        self.only_key, self.series = key, None
        drawn = [self._write(self._pick(rows)) for _ in range(12)]
        self.only_key = None
        filling = writes.fill(key, self._pick(self._variants(group) or ["DEL K"]))
        return [[b"DEL", key], *filling, *(write.words for write in drawn if write)]

    def _ballast(self):
        first, length = self.rng.randrange(20000), self._pick((10, 300, 3000, 9000))
        expiry = self._pick(([], [b"PX", b"1000000000"]))
        return [[b"SET", b"%s%d" % (BALLAST, first + i), self._bytes(length), *expiry]
                for i in range(100)]

    def _rename(self):
        """The value fills spans, which go with it. Drawn commands change it under its new name."""
        group = self._pick([group for group in self.groups if group in BASIC] or BASIC)
        old, new = (self._name(group, number) for number in self.rng.sample(range(4), 2))
        making = [[name, old, *words] for name, *words in large_value(group, self._pick((0, 1)))]
        return self._pick(([], making)) + [[b"RENAME", old, new]]

    def _commands(self):
        how = self.rng.random()
        if how < self.plan.ballast:
            return self._ballast()
        if how > 0.92:
            return self._burst()
        if how > 0.8 and self.growing:
            return self._afresh()
        return [command for _ in range(self.rng.randint(1, 20))
                for command in self._step(self.rows, self.weights).commands]

    def _with_asides(self, commands):
        """WATCH, SUBSCRIBE, CLIENT TRACKING and the like. RESET ends what they have begun."""
        for write in filter(None, map(self._write, self.rng.sample(self.aside, 4))):
            commands.insert(self.rng.randint(0, len(commands)), write.words)
        return [*commands, RESET]

    def batch(self):
        """Commands for one pipeline. Each has one reply, unless the last is RESET."""
        commands = (self._rename() if self.rng.random() < RENAMES else []) + self._commands()
        if self.rng.random() < ASIDES:
            commands = self._with_asides(commands)
        if self.tag:
            return [[self.tag + word if b":" in word and KEY.fullmatch(word) else word
                     for word in command] for command in commands]
        return commands
