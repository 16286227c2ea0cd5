"""drawn.py - values of every type in drawn shapes, and the commands that build them."""
import base64
import collections
import dataclasses
import math
import random

NOISE = base64.b64encode(random.Random(0).randbytes(3 << 19))
AT_ONCE = 100  # elements of a command that adds several


def log_uniform(rng, least, most):
    return int(math.exp(rng.uniform(math.log(least), math.log(most + 1))))


def text(rng, size):
    """Up to 1 MiB that LZF cannot compress."""
    at = rng.getrandbits(20)
    return NOISE[at:at + size]


def field(i, element):
    """Differs between keys, or all their indexes would be lucky or unlucky together."""
    return b"%d:%b" % (i, element[-2:])


def vector(i):
    return [math.sin(i * d) + 2 for d in range(1, 17)]


# The functions get the number and the bytes of an element.
#   add, words    the command and its words before the elements; the words for one element
#   remove        the command that removes an element, without the key; a queue loses its oldest
#   several       one command may add several elements
#   sized         the server stores the element's bytes
#   create        a command that must come first
#   weight        how often the type is drawn
Type = collections.namedtuple("Type", "add words remove several sized create weight",
                              defaults=(None, True, True, None, 1))
TYPES = {
    "string": Type("APPEND", lambda i, e: [e], several=False, weight=2),
    "list": Type("RPUSH", lambda i, e: [e], lambda i, e: ["LTRIM", 1, -1], weight=6),
    "list-leftward": Type("LPUSH", lambda i, e: [e], lambda i, e: ["LTRIM", 0, -2], weight=3),
    "set": Type("SADD", lambda i, e: [e], lambda i, e: ["SREM", e], weight=6),
    "hash": Type("HSET", lambda i, e: [field(i, e), e], lambda i, e: ["HDEL", field(i, e)],
                 weight=4),
    "zset": Type("ZADD", lambda i, e: [i, e], lambda i, e: ["ZREM", e], weight=4),
    "stream": Type("XADD", lambda i, e: [i + 1, "f", e], lambda i, e: ["XDEL", i + 1],
                   several=False, weight=2),
    "json": Type("JSON.ARRAPPEND $", lambda i, e: [b'{"id":%d,"text":"%b"}' % (i, e)],
                 lambda i, e: ["JSON.DEL", "$[0]"], create="JSON.SET $ []"),
    "geo": Type("GEOADD", lambda i, e: [i % 170, i % 83, e], lambda i, e: ["ZREM", e]),
    "bitmap": Type("SETBIT", lambda i, e: [i * 61, 1], several=False, sized=False),
    "hyperloglog": Type("PFADD", lambda i, e: [e], sized=False),
    "vector": Type("VADD VALUES 16", lambda i, e: [*vector(i), e, "EF", 10], several=False,
                   sized=False),
    "series": Type("TS.ADD", lambda i, e: [1000 * i + 1, e], several=False, sized=False),
    "bloom": Type("BF.MADD", lambda i, e: [e], sized=False),
    "cuckoo": Type("CF.INSERT ITEMS", lambda i, e: [e], sized=False),
    "count-min": Type("CMS.INCRBY", lambda i, e: [e, 1], sized=False, create="CMS.INITBYDIM 500 5"),
    "top-k": Type("TOPK.ADD", lambda i, e: [e], sized=False, create="TOPK.RESERVE 20"),
    "t-digest": Type("TDIGEST.ADD", lambda i, e: [e], sized=False, create="TDIGEST.CREATE"),
}
# pushed: only added. trimmed: the oldest element goes for each new one. churned: a drawn one does.
HISTORIES = "pushed", "trimmed", "churned"


@dataclasses.dataclass(frozen=True)
class Shape:
    type: str
    count: int  # of elements
    least: int  # bytes of an element; 0: it is a number
    most: int
    history: str = "pushed"

    @property
    def name(self):
        size = "%d..%d bytes" % (self.least, self.most) if self.least else "numbers"
        return "%s of %d x %s, %s" % (self.type, self.count, size, self.history)

    @property
    def bytes(self):
        return self.count * ((self.least + self.most) // 2 or 8)

    def element(self, rng):
        if self.least:
            return text(rng, rng.randint(self.least, self.most))
        return b"%d" % rng.randrange(10**6, 10**7)

    def commands(self, key, rng):
        """Yields the commands that build one such value."""
        def command(name, *words):
            return (name, key, *words)

        def add(elements):
            return command(*kind.add.split(), *(w for e in elements for w in kind.words(*e)))

        kind = TYPES[self.type]
        if kind.create:
            yield command(*kind.create.split())
        present = [(i, self.element(rng)) for i in range(self.count)]
        step = AT_ONCE if kind.several else 1
        for first in range(0, self.count, step):
            yield add(present[first:first + step])
        if self.history == "pushed":
            return
        for i in range(self.count, 2 * self.count + rng.randrange(min(self.count, 200) + 1)):
            present.append((i, self.element(rng)))
            yield add(present[-1:])
            gone = present.pop(rng.randrange(self.count) if self.history == "churned" else 0)
            if self.history == "churned" and self.type.startswith("list"):
                yield command("LREM", 1, gone[1])
            else:
                yield command(*kind.remove(*gone))


def shapes(rng, bytes_most):
    """Yields shapes without end; the types take turns."""
    while True:
        for name, kind in TYPES.items():
            for _ in range(kind.weight):
                most = log_uniform(rng, 8, 6000) if kind.sized and rng.random() > 0.1 else 0
                least = most and max(6, int(most * rng.choice((1, 0.8, 0.2))))
                history = rng.choice(HISTORIES) if kind.remove else "pushed"
                longest = 10000 if history == "pushed" and kind.several else 1500
                count = log_uniform(rng, 2, min(longest, bytes_most // max(most, 1)))
                yield Shape(name, count, least, most, history)
