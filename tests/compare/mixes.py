"""mixes.py - draws the clients of the section `turns`. Each client repeats one request.

A mix first draws its habits, such as how many of its scripts use undeclared keys. Mixes with a
little of everything would be alike, and their faults would hide each other."""
import dataclasses
import math
import random

SLOW_MS = 14, 40  # of processor time: enough to be slow, and cheap
LARGE, SMALL = 12000, 1000  # members: the server takes only the first for a long read
TROUBLES = "", "kills", "TLS", "", "a crowd"
# A worker's death disconnects a client that has queued over 2 MB (docs/details/clients.md), and a
# fast machine runs more than that in 40 ms. This number of commands stays below that size.
QUEUED_WITH_KILLS = 32000

# The steps of slow work. `speeds` tells how many of each a server does in a millisecond.
LOOPS = {"computes": "", "writes": "redis.call('HINCRBY', KEYS[1], i % 500, 1)",
         "reads": "redis.call('HGET', KEYS[1], 1)"}
QUEUED = {"SORT": lambda key, i: ("SORT", "names:%d" % key, "ALPHA", "STORE", "top:%d" % key),
          "ZINCRBY": lambda key, i: ("ZINCRBY", "board:%d" % key, 1, i % 3000)}


@dataclasses.dataclass
class Role:
    text: str
    request: list  # commands that are sent together
    first: list = ()  # commands that are answered before: WATCH, MULTI and what it queues
    setup: list = ()
    counter: tuple = ()  # the key and the field that each committed request raises
    is_slow: bool = False
    blocks: bool = False
    clients: int = 1


def between(rng, low, high):
    return round(math.exp(rng.uniform(math.log(low), math.log(high))))


def fill(key, members):
    return [("SADD", key, *("name%d" % i for i in range(at, at + SMALL)))
            for at in range(0, members, SMALL)]


def loop(work, steps):
    return "for i = 1, %d do %s end" % (steps, LOOPS[work])


def trial(work, steps):
    """A role that only does so many steps of this work."""
    if work in LOOPS:
        return Role(work, [("EVAL", loop(work, steps), 1, "hash:0")])
    return Role(work, [("EXEC",)], [("MULTI",), *(QUEUED[work](0, i) for i in range(steps))],
                fill("names:0", SMALL))


class Mix:
    """The same number gives the same mix. Only the amounts of work follow the server's speeds."""

    def __init__(self, number):
        self.number, rng = number, random.Random(number)
        self.workers, self.balance = rng.choice([1, 2, 4]), rng.choice(["load", "load", "even"])
        self.trouble = TROUBLES[number % len(TROUBLES)]
        self.name = "mix %d, %d workers by %s%s" % (
            number, self.workers, self.balance, self.trouble and ", with " + self.trouble)

    def roles(self, speeds):
        return Drawing(random.Random("roles %d" % self.number), speeds, self.trouble).roles()


class Drawing:
    """The methods that return a Role get the client's number, and that of its keys."""

    def __init__(self, rng, speeds, trouble):
        self.rng, self.speeds, self.trouble = rng, speeds, trouble
        self.undeclared, self.watching = rng.choice([0, 0.3, 1]), rng.choice([0, 0, 0.5])
        self.sharing = rng.choice([0, 0, 0.5])

    def roles(self):
        rng = self.rng
        slow = rng.sample([self.slow_script, self.transaction], rng.randint(1, 2))
        others = [self.many_keys, self.many_keys, self.all_keys, self.short_script, self.long_read,
                  self.short_write, self.consumers]
        kinds = rng.choices(slow, k=rng.randint(2, 5)) + rng.choices(others, k=rng.randint(1, 3))
        roles = [kind(me, rng.randrange(len(kinds)) if rng.random() < self.sharing else me)
                 for me, kind in enumerate(kinds)]
        if any(role.blocks for role in roles):
            pushes = [("LPUSH", "queue:%d" % i, "job") for i in rng.sample(range(20), 3)]
            roles.append(Role("pushes to 3 queues", [("EXEC",)], [("MULTI",), *pushes]))
        if self.trouble == "a crowd":  # more than the tickets that a worker shows
            roles.append(rng.choice([self.many_keys, self.short_write])(len(roles), 0))
            roles[-1].clients = 20 * rng.randint(1, 3)
        return roles

    def script(self, me, key, ms):
        rng = self.rng
        work = rng.choice(list(LOOPS))
        writes = work == "writes" or rng.random() < 0.7
        undeclared = between(rng, 1, 40) if rng.random() < self.undeclared else 0
        more = "for i = 1, %d do redis.call('%s', KEYS[1] .. ':' .. i) end" % (
            undeclared, "INCR" if writes else "GET")
        when = rng.choice(["first", "last"])
        parts = [more, loop(work, ms * self.speeds[work])][::1 if when == "first" else -1]
        counter = ("hash:%d" % key, "client%d" % me) if writes else ()
        parts += ["redis.call('HINCRBY', KEYS[1], ARGV[1], 1)"] * writes
        call = "EVAL" if writes else "EVAL_RO"
        text = "%s that %s for %g ms on hash:%d, %d undeclared keys %s" % (
            call, work, ms, key, undeclared, when)
        return Role(text, [(call, " ".join(parts), 1, "hash:%d" % key, "client%d" % me)],
                    counter=counter)

    def slow_script(self, me, key):
        return dataclasses.replace(self.script(me, key, between(self.rng, *SLOW_MS)), is_slow=True)

    def short_script(self, me, key):
        return self.script(me, key, between(self.rng, 1, 100) / 100)

    def transaction(self, me, key):
        rng = self.rng
        work, ms = rng.choice(list(QUEUED)), between(rng, *SLOW_MS)
        if self.trouble == "kills":
            ms = min(ms, QUEUED_WITH_KILLS / self.speeds[work])
        watch = [("WATCH", "version:%d" % me)] * (rng.random() < self.watching)
        queued = [QUEUED[work](key, i) for i in range(math.ceil(ms * self.speeds[work]))]
        text = "%sMULTI with %d ms of %s on keys %d" % ("WATCH, " * len(watch), ms, work, key)
        if rng.random() < 0.3:
            script = self.short_script(-1, key)
            text, queued = "%s, then %s" % (text, script.text), queued + script.request
        counter = "hash:%d" % key, "client%d" % me
        return Role(text, [("EXEC",)], [*watch, ("MULTI",), *queued, ("HINCRBY", *counter, 1)],
                    fill("names:%d" % key, SMALL), counter, is_slow=True)

    def many_keys(self, *_):
        name, count = self.rng.choice(["MSET", "MSET", "MGET", "DEL"]), between(self.rng, 5, 600)
        words = [word for i in range(count) for word in ["page:%d" % i] + ["x"] * (name == "MSET")]
        return Role("%s of %d keys" % (name, count), [(name, *words)])

    def all_keys(self, *_):
        return Role("DBSIZE", [("DBSIZE",)])

    def long_read(self, _, key):
        name = "large:%d" % (key % 2)
        return Role("SORT of " + name, [("SORT", name, "ALPHA", "LIMIT", 0, 1)],
                    setup=fill(name, LARGE), is_slow=True)

    def short_write(self, _, key):
        command = self.rng.choice([("SADD", "large:%d" % (key % 2), "name1"),
                                   ("HINCRBY", "hash:%d" % key, 1, 1),
                                   ("SADD", "names:%d" % key, "name1")])
        return Role("%s on %s" % command[:2], [command])

    def consumers(self, *_):
        queues = ["queue:%d" % i for i in range(20)]
        return Role("BRPOP of 20 queues", [("BRPOP", *queues, 0.2)], blocks=True,
                    clients=between(self.rng, 2, 20))
