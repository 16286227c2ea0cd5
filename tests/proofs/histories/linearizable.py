"""linearizable.py - could a server that runs one operation at a time have given these replies?

A history is a list of timelines, one for each client. It is linearizable if its operations have an
order that keeps each timeline's order, puts an operation behind all that ended before it began, and
in which the model gives the same replies (Herlihy and Wing, 1990). The judge searches for such an
order depth first, and visits each pair of a state and a set of placed operations once (Wing and
Gong, 1993; Lowe, 2017). It needs nothing from the server but the replies.

The model is a server with one worker and one client. A state is the DUMP of each key. To try an
operation, the model restores its keys, runs it, and dumps them.
"""
import itertools
import re
import time

import harness
from operations import LIBRARY, Operation

LATER_MS = 10**13  # the model gets times of expiry so much later: only the judge expires its keys
CLOCK_S = 0.002  # a server counts whole milliseconds
ABSENT = 0  # the number of the value of a key that does not exist
PATIENCE = 300000  # states that the search visits without getting further, before it gives up
DESCRIBE = ("DUMP",), ("PEXPIRETIME",), ("DEBUG", "DIGEST-VALUE")
UNORDERED, STREAMS = (2, 4, 11, 16, 20), (15, 19, 21)  # RDB's types: sets and hashes; streams
# A stream's DUMP tells when the model delivered entries: 8 bytes, of which the upper 4 are these.
RECENT_TIME = re.compile(b"(?s)...." + re.escape(int(time.time() * 1000).to_bytes(8, "little")[4:]))


def identity(dump, digest):
    """Equal for values that no reply tells apart. Else the search would try them all."""
    if dump and dump[0] in STREAMS:
        return RECENT_TIME.sub(b"", dump[:-8])  # without the checksum
    return digest[0] if dump and dump[0] in UNORDERED else dump


class Violation(AssertionError):
    pass


class Model:
    def __init__(self, server, workload):
        self.connections = {2: server.connect(), 3: server.connect()}
        self.connections[3].command("HELLO", 3)
        self.connections[2].pipeline([("FLUSHALL",), ("FUNCTION", "LOAD", "REPLACE", LIBRARY)])
        workload.prepare(self.connections[2])
        self.values = [(None, -2)]  # by number: DUMP and PEXPIRETIME
        self.numbers = {self.values[ABSENT]: ABSENT}
        self.loaded = {}  # key: the number of the value that the server has
        self.known = {}  # the results of run()

    def close(self):
        for connection in self.connections.values():
            connection.close()

    def expiry_s(self, number):
        """None: the value does not expire."""
        expiry_ms = self.values[number][1]
        return (expiry_ms - LATER_MS) / 1000 if expiry_ms > 0 else None

    def number_of(self, dump, expiry_ms, digest):
        number = self.numbers.setdefault((identity(dump, digest), expiry_ms), len(self.values))
        if number == len(self.values):
            self.values.append((dump, expiry_ms))
        return number

    def restores(self, keys, numbers):
        for (db, name), number in zip(keys, numbers):
            if self.loaded.get((db, name), ABSENT) != number:
                dump, expiry_ms = self.values[number]
                yield "SELECT", db
                yield "DEL", name
                if dump:
                    yield "RESTORE", name, max(expiry_ms, 0), dump, "ABSTTL"
        yield "SELECT", 0

    @staticmethod
    def requests(operation):
        """What has the operation's effect here, at once and without chance."""
        words = operation.commands[0].words
        if operation.waits:
            return [("MULTI",), words, ("EXEC",)]
        if operation.name == "PEXPIREAT":
            return [(*words[:2], int(words[2]) + LATER_MS)]
        if operation.drawn:
            script = """local wanted = math.min(redis.call('SCARD', KEYS[1]), ARGV[1])
                local removed = 0
                for i = 2, #ARGV do removed = removed + redis.call('SREM', KEYS[1], ARGV[i]) end
                return removed == wanted and removed == #ARGV - 1"""
            return [("EVAL", script, 1, *words[1:], *operation.drawn)]
        return operation.requests(spins=False)

    def run(self, operation, keys, numbers):
        """(reply, the keys' values afterwards) if the keys have the values of these numbers."""
        if (operation, numbers) not in self.known:
            self.known[operation, numbers] = self.ask(operation, keys, numbers)
        return self.known[operation, numbers]

    def ask(self, operation, keys, numbers):
        restores, requests = list(self.restores(keys, numbers)), self.requests(operation)
        dumps = [
            request
            for db, name in (keys if operation.writes else ())
            for request in [("SELECT", db)] + [(*words, name) for words in DESCRIBE]
        ]
        replies = self.connections[operation.protocol].pipeline(restores + requests + dumps)
        assert not any(isinstance(r, harness.Error) for r in replies[: len(restores)]), replies
        value, *dumped = replies[len(restores + requests) - 1:]
        if operation.writes:
            numbers = tuple(map(self.number_of, dumped[1::4], dumped[2::4], dumped[3::4]))
        self.loaded.update(zip(keys, numbers))
        if operation.drawn:
            value = operation.drawn if value == 1 else "other members"
        return operation.reply_of(value[0] if operation.waits else value), numbers


class Search:
    """A node is (how many operations of each timeline are placed, the value of each key)."""

    def __init__(self, model, timelines):
        self.model, self.timelines = model, timelines
        operations = list(itertools.chain(*timelines))
        keys = sorted(frozenset().union(*(operation.keys for operation in operations)))
        index = {key: i for i, key in enumerate(keys)}
        self.keys = {operation: sorted(operation.keys) for operation in operations}
        self.places = {op: [index[key] for key in self.keys[op]] for op in operations}
        self.masks = {op: sum(1 << place for place in self.places[op]) for op in operations}
        self.first = (0,) * len(timelines), (ABSENT,) * len(keys)

    def views(self, operation, numbers):
        """The values that the operation may find, as time passes from its start to its end."""
        times = [self.model.expiry_s(number) for number in numbers]
        earliest, latest = operation.start - CLOCK_S, operation.end + CLOCK_S
        for now in [earliest, *sorted(t for t in times if t and earliest < t <= latest)]:
            yield tuple(ABSENT if t and t <= now else n for n, t in zip(numbers, times))

    def outcomes(self, operation, state):
        """The states in which the operation can leave this one, given its reply."""
        if operation.refused or operation.reply is None:
            yield state
        if operation.refused:
            return
        places = self.places[operation]
        for view in self.views(operation, [state[place] for place in places]):
            reply, numbers = self.model.run(operation, self.keys[operation], view)
            if operation.reply in (None, reply):
                after = list(state)
                for place, number in zip(places, numbers):
                    after[place] = number
                yield tuple(after)

    def heads(self, placed):
        """(timeline's number, its next operation); the one that ends first comes first."""
        pairs = enumerate(zip(self.timelines, placed))
        return sorted(((i, t[n]) for i, (t, n) in pairs if n < len(t)), key=lambda h: h[1].end)

    def candidates(self, placed):
        """The heads that are worth trying next. The one that ends first is due. Another has to
        come before it only if keys connect the two, maybe through further operations."""
        heads = self.heads(placed)
        due = heads[0][1]
        connected, mask, before = {heads[0][0]}, self.masks[due], None
        while mask != before:
            before = mask
            for i, _ in heads[1:]:
                timeline, n, passed = self.timelines[i], placed[i], 0
                while n < len(timeline) and timeline[n].start <= due.end:
                    passed |= self.masks[timeline[n]]
                    if self.masks[timeline[n]] & mask:
                        mask |= passed
                        connected.add(i)
                    n += 1
        return [head for head in heads if head[0] in connected]

    def successors(self, node):
        placed, state = node
        candidates = self.candidates(placed)

        def behind(i):
            return tuple(n + (j == i) for j, n in enumerate(placed))

        for i, operation in candidates:  # a read that fits now loses nothing by coming now
            if operation.refused or not operation.writes:
                if next(self.outcomes(operation, state), None) == state:
                    yield behind(i), state
                    return
        for i, operation in candidates:
            for after in self.outcomes(operation, state):
                yield behind(i), after

    def run(self):
        """Returns how many nodes it has visited."""
        total = sum(map(len, self.timelines))
        path, seen = [(self.first, self.successors(self.first))], set()
        furthest, depth, seen_then = self.first, 1, 0
        while path and len(seen) - seen_then < PATIENCE:
            if len(path) > total:
                return len(seen)
            node = next(path[-1][1], None)
            if node is None:
                path.pop()
            elif node not in seen:
                seen.add(node)
                path.append((node, self.successors(node)))
                if len(path) > depth:
                    furthest, depth, seen_then = node, len(path), len(seen)
        verdict = "none of the orders tried explains" if path else "no order explains"
        raise Violation("%s the history\n%s" % (verdict, self.explain(furthest)))

    def explain(self, node):
        placed, state = node
        heads = self.heads(placed)
        due = heads[0][1]
        earlier = [op for t, n in zip(self.timelines, placed) for op in t[:n] if op.keys & due.keys]
        lines = ["last placed on the same keys:"]
        lines += ["  %s" % op for op in sorted(earlier, key=lambda op: op.end)[-12:]]
        for i, operation in heads:
            numbers = tuple(state[place] for place in self.places[operation])
            reply, _ = self.model.run(operation, self.keys[operation], numbers)
            lines += ["next of client %d: %s" % (i, operation), "  the model: %s" % reply.text]
        return "\n".join(lines)


def check(server, workload, timelines: list[list[Operation]]):
    """Raises a Violation, or returns the number of states tried. server: it becomes the model, and
    loses its data. At the history's start there was nothing but the workload's constants."""
    model = Model(server, workload)
    try:
        return Search(model, timelines).run()
    finally:
        model.close()
