"""draw.py - the settings and the events of a seed. Pure.

A round is a text such as "0 power a0, 0.3 cut a1 b0, 7 start a0": seconds, a verb, and servers. a0
is the primary of shard a when the round begins, and a1 its replica. Slots move from shard a to b.
"""
import math
import random
import re
from typing import NamedTuple

SERVERS = {"cluster": ("a0", "a1", "b0", "b1", "c0", "c1"), "group": ("a0", "a1", "a2"),
           "sentinels": ("a0", "a1", "a2")}
PLANNED = ("stop", "stop", "failover", "lag", "save", "upgrade")
FAILURES = ("kill", "power", "power", "wipe", "freeze", "cut")
MOVES = (["move"], ["move"], ["move", "cancel"], ["move", "cancel", "move"], ["reshard"])
ENDS = {"stop": "start", "kill": "start", "power": "start", "wipe": "start", "freeze": "thaw",
        "cut": "reconnect", "lag": "reconnect"}
LENGTHS_S = (1, 1, 3, 7, 14, 25)  # on both sides of the timeouts
FILES = ([], ["appendonly no"], ["appendonly yes"], ["appendonly yes"],
         ["appendonly yes", "appendfsync always"])
EXTRAS = ((0.3, ["requirepass storm", "masterauth storm"]), (0.5, ["repl-backlog-size 16kb"]))
QUORUMS = {"cluster": ("2", "1", "in-sync"), "group": ("2", "2"),  # each for a tenth of the seeds
           "sentinels": ("2", "1", "in-sync")}


class Event(NamedTuple):
    at_s: float
    verb: str
    servers: tuple  # the one that it happens to; for a cut, then those that it is cut from


def parse_seeds(text):
    seeds = []
    for part in text.split(","):
        ends = re.fullmatch(r"(\d+)(?:-(\d+))?", part)
        if not ends or int(ends[2] or ends[1]) < int(ends[1]):
            raise ValueError("'%s' are no seeds: write 7, 1-20 or 3,8,20-30" % text)
        seeds += range(int(ends[1]), int(ends[2] or ends[1]) + 1)
    return seeds


def parse_round(shape, text):
    verbs = {*PLANNED, *FAILURES, *ENDS.values(), *(sum(MOVES, []) if shape == "cluster" else [])}
    events = []
    for part in text.split(","):
        words = part.split()
        if not (len(words) >= 3 and re.fullmatch(r"\d+(\.\d+)?", words[0]) and words[1] in verbs
                and set(words[2:]) <= set(SERVERS[shape])):
            raise ValueError("'%s' is no event: write seconds, one of %s, and one of %s"
                             % (part.strip(), " ".join(sorted(verbs)), " ".join(SERVERS[shape])))
        events.append(Event(float(words[0]), words[1], tuple(words[2:])))
    return sorted(events, key=lambda event: event.at_s)


def is_planned(shape, events):
    """Must these events lose no write at all? Without votes a primary under sentinels does not
    hand over when it stops, and a cluster's primary does not wait for ever for its replica."""
    verbs = {event.verb for event in events}
    stop_loses = shape == "sentinels" or (shape == "cluster" and "lag" in verbs)
    return not verbs & set(FAILURES) and not ("stop" in verbs and stop_loses)


def outages(events):
    """{server: [(from, to)]}: when it was down, frozen, cut off or lagging."""
    found = {}
    for n, event in enumerate(events):
        if event.verb in ENDS:
            end = next((e.at_s for e in events[n:] if e.verb == ENDS[event.verb]
                        and e.servers[0] == event.servers[0]), math.inf)
            for server in event.servers:
                found.setdefault(server, []).append((event.at_s, end))
    return found


def _verbs(r, shape):
    verbs = r.choices(PLANNED + FAILURES * 2 * (r.random() < 0.75), k=r.randint(2, 5))
    while verbs.count("wipe") > 1:  # a shard keeps a disk, and etcd its majority
        verbs[verbs.index("wipe")] = "power"
    if shape == "cluster" and r.random() < 0.45:
        place = r.randrange(2)
        verbs[place:place] = r.choice(MOVES)
    return verbs


def _victims(r, verb, everybody, focus):
    if verb in ("move", "cancel", "reshard"):
        return ["b0"]
    one = r.choice(focus if r.random() < 0.85 else everybody)
    if verb in ("lag", "failover"):
        return [one.replace("0", "1")]
    if verb in ("stop", "kill", "power", "upgrade") and r.random() < 0.35:
        many = r.choice([everybody, [name for name in everybody if name[0] == one[0]]])
        return r.sample(many, len(many))
    return [one]


def _round(r, shape):
    everybody, verbs = SERVERS[shape], _verbs(r, shape)
    # Events find faults where they meet, so most of them hit the same shards.
    shards = r.choice(["a", "b", "ab"]) if {"move", "reshard"} & set(verbs) else "a"
    focus = [name for name in everybody if name[0] in shards]
    events, now = [], 0
    for verb in verbs:
        step = r.choice([0, 0, 0.3, 2, 6])
        for n, name in enumerate(_victims(r, verb, everybody, focus)):
            now += step * (n > 0)
            others = [other for other in focus if other != name]
            peer = [r.choice(others)] if verb == "cut" and r.random() < 0.4 else []
            events.append(Event(now, verb, (name, *peer)))
            if verb in ENDS:
                events.append(Event(now + r.choice(LENGTHS_S), ENDS[verb], (name,)))
        now += r.uniform(0, r.choice([0.2, 1, 3, 8, 15] if verb in ENDS else [0.1, 0.5, 3]))
    events.sort(key=lambda event: event.at_s)
    return ", ".join("%g %s %s" % (round(e.at_s, 2), e.verb, " ".join(e.servers)) for e in events)


def storm(shape, seed, rounds):
    """More rounds of a seed begin with the same ones."""
    r = random.Random("%s %d" % (shape, seed))
    lines = r.choice(FILES) + sum((more for chance, more in EXTRAS if r.random() < chance), [])
    lines += ["write-quorum " + word for word in QUORUMS[shape][int(10 * r.random()):][:1]]
    return {"shape": shape, "lines": lines, "is_slow": r.random() < 0.35,
            "rounds": [_round(r, shape) for _ in range(rounds)]}
