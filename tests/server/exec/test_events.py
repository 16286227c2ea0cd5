#!/usr/bin/python3
"""Keyspace notifications: the same random commands (tests/lib/grammar.py) go to kvstash
and to redis-server, with every class of events asked for; after each the same events must have
come, in the same order. Then what chance does not show: events of expired keys come on time, and
none come of what nobody asked for."""
import os
import random
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import seeds  # noqa: E402
import grammar  # noqa: E402

COMMANDS = int(os.environ.get("EVENTS_COMMANDS", "4000"))
SEED = seeds.SEED
LATE_S = 0.1  # after its end the event of an expired key has come, on an idle server
# Which events they send is chance, or depends on when they come.
LEFT_OUT = {"randomkey", "config|set", "debug", "flushall", "swapdb", "hello", "reset",
            "client|kill"}


class Listener:
    """A connection that hears all events, and one that sends the commands."""

    def __init__(self, server):
        self.server, self.ears, self.mouth = server, server.connect(), server.connect()
        self.inside = False  # a transaction: what happens in it is told behind it
        self.ears.send("PSUBSCRIBE", "__key*__:*", "end")
        for _ in range(2):
            self.ears.read()

    def events_of(self, argv):
        """The events of one command, and its reply."""
        reply = self.mouth.command(*argv)
        word = argv[0].upper()
        self.inside |= word == b"MULTI" and reply == "OK"
        self.inside &= word not in (b"EXEC", b"DISCARD") or len(argv) > 1
        if self.inside:
            return [], reply
        heard = self.mouth.command("PUBLISH", "end", "")
        assert heard == 1, "%s, behind %.300r: %r" % (self.server.name, argv, heard)
        events = []
        while (message := self.ears.read())[2] != b"end":
            events.append((message[2], message[3]))
        if word.startswith((b"SORT", b"EXEC")):
            events.sort()  # in which order SORT looks at a set's members is chance in Redis
        if word.startswith((b"XREAD", b"B")):
            events = list(dict.fromkeys(events))  # how often one who waits looks is, too
        return events, reply


def is_error(reply):
    """Also of a command in a transaction: how much was looked at before the error may differ."""
    return isinstance(reply, harness.Error) or (
        isinstance(reply, list) and any(isinstance(r, harness.Error) for r in reply))


def known_commands(ours, theirs):
    names = {n.decode() for n in theirs.command("COMMAND", "LIST")}
    return {n.decode() for n in ours.command("COMMAND", "LIST")} & names - LEFT_OUT


def same_events(ours, theirs):
    rng = random.Random(SEED)
    pools = grammar.Pools(rng)
    pools.resp = 2
    known = known_commands(ours, theirs)
    made = grammar.Grammar(theirs.command("COMMAND", "DOCS"), theirs.command("COMMAND"), known)
    for command in made.commands:  # all alike, but for those that change nothing
        command.weight = 1 if command.keys[0] else 0.1
    both = [Listener(s) for s in (ours, theirs)]
    stream, history, told = made.stream(pools), [], {}
    for _ in range(COMMANDS):
        argv = next(stream)[1]
        history.append(argv)
        (a, reply), (b, other) = [one.events_of(argv) for one in both]
        if a != b and not is_error(reply) and not is_error(other):
            key = argv[1] if len(argv) > 1 else b""
            before = [h for h in history[:-1] if key in h][-6:]
            assert False, "seed %d: %.300r\nours %.600r, %.100r\nredis %.600r, %.100r\n%.2000r" % (
                SEED, argv, a, reply, b, other, before)
        for name in (c.split(b":", 1)[1] for c, _ in a if c.startswith(b"__keyevent")):
            told[name] = told.get(name, 0) + 1
    counts = ", ".join("%s %d" % (k.decode(), n) for k, n in sorted(told.items()))
    print("seed %d: %s" % (SEED, counts))


def expired_on_time(server):
    """Of short and long keys, in several databases, while nobody looks at them. Each is measured
    several times: a busy machine adds to some of the times, but not to all."""
    with server.connect() as ears, server.connect() as mouth:
        ears.send("PSUBSCRIBE", "__keyevent@*__:expired")
        ears.read()
        waits = {}
        for turn in range(32):
            kind = database, is_long = turn % 4, turn // 4 % 2
            key = b"%d" % turn * (3000 if is_long else 1)
            mouth.command("SELECT", database)
            begun = time.monotonic()
            mouth.command("SET", key, "x", "PX", 30 + turn)
            assert ears.read() == [b"pmessage", b"__keyevent@*__:expired",
                                   b"__keyevent@%d__:expired" % database, key]
            waits.setdefault(kind, []).append(time.monotonic() - begun - (30 + turn) / 1000)
        assert all(min(each) < LATE_S for each in waits.values()), waits


def found_expired_is_told_at_once(server):
    """Whoever looks at it makes it known, although nothing is swept."""
    with server.connect() as ears, server.connect() as mouth:
        assert mouth.command("DEBUG", "SET-ACTIVE-EXPIRE", "0") == "OK"
        ears.send("PSUBSCRIBE", "__key*__:*")
        ears.read()
        mouth.command("CONFIG", "SET", "notify-keyspace-events", "Exm")
        for look in (["GET", "k"], ["TTL", "k"], ["EXISTS", "k"], ["STRLEN", "k"], ["MGET", "k"]):
            mouth.command("SET", "k", "x", "PX", "1")
            time.sleep(0.01)
            mouth.command(*look)
            assert ears.read()[2:] == [b"__keyevent@0__:expired", b"k"]
            assert ears.read()[2:] == [b"__keyevent@0__:keymiss", b"k"]
            assert mouth.command("DBSIZE") == 0
        assert mouth.command("DEBUG", "SET-ACTIVE-EXPIRE", "1") == "OK"


def only_what_is_asked_for(server):
    with server.connect() as ears, server.connect() as mouth:
        ears.send("PSUBSCRIBE", "__key*__:*", "end")
        ears.read()
        ears.read()
        for letters, events in (("K$", [b"__keyspace@0__:a"]), ("El", []), ("g$", []), ("", []),
                                ("En", [b"__keyevent@0__:new"]), ("Eg", [b"__keyevent@0__:del"])):
            mouth.command("CONFIG", "SET", "notify-keyspace-events", letters)
            mouth.pipeline([["SET", "a", "1"], ["DEL", "a"], ["PUBLISH", "end", ""]])
            assert [ears.read()[2] for _ in range(len(events) + 1)] == events + [b"end"], letters


def evicted_ahead(server):
    """What the housekeeper evicts is told too: as an event, and to who has the key in a cache."""
    with server.connect() as ears, server.connect() as cache:
        assert server.command("CONFIG", "SET", "notify-keyspace-events", "Ee") == "OK"
        ears.command("SUBSCRIBE", "__keyevent@0__:evicted")
        cache.command("HELLO", "3")
        assert cache.pipeline([["CLIENT", "TRACKING", "ON"], ["SET", "k", "v"], ["GET", "k"]]) == [
            "OK", "OK", b"v"]
        assert server.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory",
                              "1") == "OK"
        assert ears.read() == [b"message", b"__keyevent@0__:evicted", b"k"]
        assert cache.read() == [b"invalidate", [b"k"]]


def main():
    with harness.Kvstash(workers=2) as ours, harness.Redis() as theirs:
        for s in (ours, theirs):
            assert s.command("CONFIG", "SET", "notify-keyspace-events", "AKEnm") == "OK"
        same_events(ours, theirs)
        ours.command("FLUSHALL")
        expired_on_time(ours)
        found_expired_is_told_at_once(ours)
        only_what_is_asked_for(ours)
    with harness.Kvstash(workers=1) as server:  # whose housekeeper has told nothing yet
        evicted_ahead(server)


harness.run(main)
