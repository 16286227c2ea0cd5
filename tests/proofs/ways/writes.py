"""writes.py - draws writing commands from the server's own table (COMMAND and COMMAND DOCS).

A round is a list of steps that begins with empty databases. Its seed selects a few groups of rows,
so that their commands meet on the same few keys. A step is one write, a transaction, a script,
or a blocking write that waits on a connection of its own for what later steps bring.

A mark names a row ("xadd") or one of its options ("xadd LIMIT"). Writes.unseen has the marks with
which no write has changed data yet; rounds_for_unseen() tries these.
"""
import collections
import itertools
import random
import re
import select

import harness
import values
import wire

KEYS_OF_A_GROUP = 4  # half of them begin with a value
TRIES = 3  # of an unseen mark in the first round; each round has so many more
WAITERS_MOST = 20  # in a round
ROUNDS_FOR_UNSEEN = 20
WITHOUT_KEYS = ("generic", "server", "scripting")  # groups whose rows take keys of any type
# Rows that hide what others did, or that take long, are drawn less often.
WEIGHT = {"flushall": 0.01, "flushdb": 0.01, "swapdb": 0.05, "migrate": 0.1, "del": 0.3,
          "unlink": 0.3, "xadd": 4, "xreadgroup": 3, "xgroup|destroy": 0.2, "tdigest.add": 4,
          "tdigest.reset": 0.2, "ts.add": 4, "ts.madd": 2, "ts.deleterule": 0.3}
# Rows without the flag `write` that may change data.
ALSO = {"pfcount"}
NEVER_CHANGES = {
    "migrate COPY": "the key stays",
    "migrate AUTH": "the target has no password; AUTH2 is drawn",
    **dict.fromkeys(["%s %s" % (row, option) for row in ("georadius", "georadiusbymember")
                     for option in ("WITHCOORD", "WITHDIST", "WITHHASH")], "refused with STORE"),
}
SCRIPT = b"""redis.setresp(tonumber(ARGV[1]))
local at = 2
while at <= #ARGV do
    redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
    at = at + ARGV[at] + 1
end"""

Write = collections.namedtuple("Write", "words keys marks")
# marks: of a single write whose effect is to be looked at. writes: how many were drawn for it.
Step = collections.namedtuple("Step", "commands marks writes waits", defaults=((), 0, False))
LIBRARY = Step([[b"FUNCTION", b"LOAD", (values.LIBRARY % ("one", "one", 0)).encode()]])


class Argument:
    """A node of a row's grammar."""

    def __init__(self, row, doc):
        self.name, self.type = doc[b"name"].decode(), doc[b"type"].decode()
        self.token = doc.get(b"token")
        flags = doc.get(b"flags", ())
        self.optional, self.multiple = "optional" in flags, "multiple" in flags
        self.repeats_token = "multiple_token" in flags
        self.parts = [Argument(row, part) for part in doc.get(b"arguments", ())]
        word = self.token.decode() if self.token else self.name
        is_option = self.token is not None or (self.optional and not self.parts)
        self.mark = "%s %s" % (row.name, word) if is_option else None
        names = ("%s %s" % (row.name, self.name), "%s %s" % (row.group, self.name), self.name)
        named = next((values.BY_NAME[n] for n in names if n in values.BY_NAME), None)
        self.pool = named or values.BY_TYPE.get(self.type)
        self.counts = not named and self.name.startswith("num")  # the repeated arguments

    def marks(self):
        return {self.mark}.union(*(part.marks() for part in self.parts)) - {None}


class Row:
    def __init__(self, name, doc, flags):
        self.name, self.group, self.flags = name, doc[b"group"].decode(), flags
        self.blocks = "blocking" in flags
        self.words = name.upper().encode().split(b"|")
        self.arguments = [Argument(self, a) for a in doc.get(b"arguments", ())]
        self.marks = {name}.union(*(a.marks() for a in self.arguments))


def rows_that(server, fit):
    """Those for which fit(name, flags) is true, in the order of their names, so that a seed always
    gives the same commands."""
    with server.connect() as c:
        c.command("HELLO", 3)
        facts = [row for command in c.command("COMMAND") for row in [command, *command[9]]
                 if command[0] != b"kvstash"  # its writes run FT.* commands for a cluster
                 and row[0] != b"cluster|flushslot"]  # it needs a cluster
        docs = c.command("COMMAND", "DOCS")
    for doc in list(docs.values()):
        docs.update(doc.get(b"subcommands", {}))
    return [Row(name.decode(), docs[name], flags)
            for name, _, flags, *_ in sorted(facts) if fit(name.decode(), flags)]


def writing_rows(server):
    return rows_that(server, lambda name, flags: "write" in flags or name in ALSO)


def fill(key, variant):
    """The commands of one of values.FILL."""
    return [[key if word == "K" else word.encode() for word in command.split()]
            for command in variant.split(";")]


class Samples:
    """Arguments that only a server can make: payloads of DUMP, and pieces of filters."""

    def __init__(self, server):
        self.dumps, self.chunks = {}, collections.defaultdict(list)
        with server.connect() as c:
            for group, variants in values.FILL.items():
                for variant in variants:
                    c.pipeline([["DEL", "sample"], *fill(b"sample", variant)])
                    self.dumps.setdefault(variant, c.command("DUMP", "sample") or b"")
                    if group in ("bf", "cf"):
                        self._scan(c, group)
            c.command("FUNCTION", "LOAD", values.LIBRARY % ("four", "four", 4))
            self.functions = c.command("FUNCTION", "DUMP")

    def _scan(self, c, group):
        at = 0
        while isinstance(reply := c.command(group + ".SCANDUMP", "sample", at), list) and reply[0]:
            at = reply[0]
            self.chunks[group].append([b"%d" % at, reply[1]])


class Writes:
    """Draws rounds. target: the server that MIGRATE sends keys to."""

    def __init__(self, rows, samples, target):
        self.rows, self.samples, self.port = rows, samples, b"%d" % target.port
        self.unseen = {mark: row for row in rows for mark in sorted(row.marks)
                       if mark not in NEVER_CHANGES}
        self.rng = random.Random()
        self.waiters = []  # connections, each with its client id
        self.extreme = 0  # the share of extreme values in this round
        self.groups = []  # of this round, that have keys
        self.lacks = None  # see round()
        self.count = 0  # how often the command's repeated arguments stand
        self.group = ""  # whose keys the command gets

    # ---- one write

    def _pick(self, among):
        return among[int(self.rng.random() * len(among))]

    def _value(self, pool):
        return self._pick(pool[self.rng.random() < self.extreme])

    def _key(self):
        group = self.group if self.rng.random() < 0.97 else self._pick(self.groups)
        return b"%s:%d" % (group.encode(), self.rng.random() ** 1.5 * KEYS_OF_A_GROUP)

    def _variants(self, group):
        return [v for v in values.FILL.get(group, ()) if not self.lacks.search(v)]

    def _leaf(self, row, a, write):
        if a.type == "key":
            write.keys.append(self._key())
            return write.keys[-1:]
        if a.counts:
            return [b"%d" % self.count]
        if a.name == "port":
            return [self.port]
        if a.name == "serialized-value" and row.group == "scripting":
            return [self.samples.functions]
        if a.name == "serialized-value":
            return [self.samples.dumps[self._pick(self._variants(self.group) or ["SET K a"])]]
        if a.name == "iterator":
            return self._pick(self.samples.chunks[row.group] or [[b"1", b""]])
        if a.name == "data" and row.name.endswith(".loadchunk"):
            return []  # it came with its iterator
        if a.name == "vector":
            coordinates = [self._value(values.COORDINATES) for _ in "xyz"]
            times = 22 if self.rng.random() < 0.2 else 1  # 64 floats and more are stored with bytes
            return values.vector(write.words[-1], coordinates * times)
        return [self._value(a.pool)]

    def _argument(self, row, a, write):
        if a.optional and self.rng.random() < 0.6:
            return
        if a.mark:
            write.marks.append(a.mark)
        for i in range(self.count if a.multiple else 1):
            if a.token is not None and (i == 0 or a.repeats_token):
                write.words.append(a.token)
            if a.parts:
                for part in [self._pick(a.parts)] if a.type == "oneof" else a.parts:
                    self._argument(row, part, write)
            elif a.type != "pure-token":
                write.words.extend(self._leaf(row, a, write))

    def _count(self, row):
        return self._pick((1, 1, 1, 2, 2, 3, 4) if self.rng.random() < 0.98 else (40, 140))

    def _write(self, row):
        """None: it drew something that this round leaves out."""
        self.count = self._count(row)
        self.group = row.group if row.group in self.groups else self._pick(self.groups)
        write = Write(list(row.words), [], [row.name])
        for a in row.arguments:
            self._argument(row, a, write)
        values.mend(write.words)
        marks = [*write.marks, " ".join(write.marks)]  # each, and their combination
        return None if any(map(self.lacks.search, marks)) else write

    # ---- steps

    def _refill(self, group, number):
        key, variants = b"%s:%d" % (group.encode(), number), self._variants(group)
        begins_full = variants and number < KEYS_OF_A_GROUP // 2
        return Step([[b"DEL", key]] + (fill(key, self._pick(variants)) if begins_full else []))

    def _waiter(self, row):
        write = self._write(row)
        if not write:
            return Step([])
        before = [b"", *write.words]
        return Step([[b"0" if word == values.TIMEOUT or last == b"BLOCK" else word
                      for last, word in zip(before, write.words)]], (), 1, True)

    def _step(self, rows, weights):
        how = self.rng.random()
        if how < 0.02:
            return Step([[b"HELLO", self._pick((b"2", b"3"))]])
        if how < 0.03:
            return Step([[b"SELECT", b"1" if how < 0.021 else b"0"]])
        if how < 0.07:
            return self._refill(self._pick(self.groups), self.rng.randrange(KEYS_OF_A_GROUP))
        drawn = self.rng.choices(rows, cum_weights=weights, k=self._pick((1, 2, 5)) if how < 0.25
                                 else 1)
        if how > 0.8 and drawn[0].blocks:
            return self._waiter(drawn[0])
        writes = [w for w in map(self._write, drawn) if w]
        commands = [w.words for w in writes]
        if how < 0.16:
            commands = [[b"MULTI"], *commands, [b"EXEC"]]
        elif how < 0.25:
            keys = [key for w in writes for key in w.keys]
            words = [word for c in commands for word in (b"%d" % len(c), *c)]
            protocol = self._pick((b"2", b"3"))
            commands = [[b"EVAL", SCRIPT, b"%d" % len(keys), *keys, protocol, *words]]
        return Step(commands, (), len(writes))

    def round(self, seed, size, lacks=None):
        """Steps with about `size` writes. lacks: a pattern for the marks and the commands of
        values.FILL that the round leaves out."""
        self._begin(seed, lacks)
        usable = [row for row in self.rows if not self.lacks.search(row.name)]
        groups = sorted({row.group for row in usable})
        groups = self.rng.sample(groups, min(len(groups), self._pick((1, 2, 4, 20))))
        rows = [row for row in usable if row.group in groups]
        if set(groups) & set(WITHOUT_KEYS):
            groups += self.rng.sample([g for g in values.FILL if self._variants(g)], 3)
        self.groups = [g for g in groups if g not in WITHOUT_KEYS]
        weights = list(itertools.accumulate(WEIGHT.get(row.name, 1) for row in rows))
        steps = [Step([[b"HELLO", self._pick((b"2", b"3"))]]), LIBRARY]
        steps += [self._refill(g, n) for g in self.groups for n in range(KEYS_OF_A_GROUP // 2)]
        while size > 0:
            steps.append(self._step(rows, weights))
            size -= steps[-1].writes
        return steps

    def _begin(self, seed, lacks):
        self.rng.seed(seed)
        self.lacks = re.compile(lacks or "(?!)", re.I)
        self.extreme = self._pick((0.02, 0.1, 0.3))

    def _tries(self, mark, row, tries):
        """Steps with this mark, on keys that were just filled."""
        self.groups = ["list", "string"] if row.group in WITHOUT_KEYS else [row.group]
        drawn = (self._write(row) for _ in range(100 * tries))
        for write in itertools.islice((w for w in drawn if mark in w.marks), tries):
            for key in write.keys[:2] or [b"search:0" if row.group == "search" else b"list:0"]:
                group, number = key.decode().split(":")
                yield self._refill(group, int(number))
            if row.group == "scripting":
                yield LIBRARY
            yield Step([write.words], write.marks, 1)

    def rounds_for_unseen(self):
        """Rounds for send(), until each mark has changed data. Fails if some never do."""
        for seed in range(ROUNDS_FOR_UNSEEN):
            self._begin(seed, None)
            self.extreme = 0.02
            groups = collections.defaultdict(lambda: [Step([[b"HELLO", b"3"]])])
            for mark, row in self.unseen.items():
                groups[row.group] += self._tries(mark, row, TRIES * (seed + 1))
            # Rows without keys of their own come first: they would hide what the others did.
            order = sorted(groups, key=lambda group: group not in WITHOUT_KEYS)
            if order:
                yield [step for group in order for step in groups[group]]
        assert not self.unseen, "never changed data (see tests/proofs/ways/values.py): %s" % \
            ", ".join(self.unseen)

    def tries_for_unseen(self):
        """Yields the commands that fill some keys, and a step with one write, until the caller has
        taken each mark out of `unseen`. Fails if some stay."""
        for seed in range(ROUNDS_FOR_UNSEEN):
            self._begin(seed, None)
            for mark, row in list(self.unseen.items()):
                fills = []
                for step in self._tries(mark, row, TRIES * (seed + 1)):
                    if mark not in self.unseen:
                        break
                    if step.writes:
                        yield fills, step
                    fills = [] if step.writes else fills + step.commands
        assert not self.unseen, "never changed data: %s" % ", ".join(self.unseen)

    def _let_wait(self, server, words):
        """Returns when the command has its reply, or waits."""
        if len(self.waiters) == WAITERS_MOST:
            return
        waiter = server.connect()
        number = waiter.command("CLIENT", "ID")
        self.waiters.append((waiter, number))
        waiter.send(*words)
        harness.wait_for("it is answered or waits", lambda: (
            b" flags=b " in server.command("CLIENT", "LIST", "ID", number) or
            select.select([waiter.sock], [], [], 0)[0]))

    def _unblock_waiters(self, server):
        """The data must stand still for the comparison. A waiting XREADGROUP with CLAIM looks at
        its stream again and again, and each look changes at least its consumer's seen-time."""
        def has_reply(waiter, number):
            server.command("CLIENT", "UNBLOCK", number)
            return select.select([waiter.sock], [], [], 0.1)[0]

        for waiter in self.waiters:
            harness.wait_for("its wait ends", lambda: has_reply(*waiter))

    def dismiss_waiters(self):
        """Not before the comparison: a server puts back what it popped for a client that leaves."""
        while self.waiters:
            self.waiters.pop()[0].close()

    def send(self, server, steps, pipelined=True):
        """Sends a round, and notes the marks with which it changed data."""
        link, waiting = wire.dial(server.port), []

        def flush():
            link.post([b"".join(harness.encode(*command) for command in waiting)])
            wire.pump([link])
            waiting.clear()

        def changes():
            flush()  # INFO does not count the changes of its own pipeline
            waiting.append(["INFO", "persistence"])
            flush()
            return re.search(rb"rdb_changes_since_last_save:(\d+)", link.have)[1]

        for step in steps:
            if step.waits:
                flush()
                self._let_wait(server, step.commands[0])
                continue
            before = changes() if any(mark in self.unseen for mark in step.marks) else None
            waiting.extend(step.commands)
            if before is not None and changes() != before:
                for mark in step.marks:
                    self.unseen.pop(mark, None)
            elif not pipelined:
                flush()
        flush()
        link.close()
        self._unblock_waiters(server)
