#!/usr/bin/python3
"""test_released_replies.py [ROUNDS] - drawn places, HyperLogLogs, bitmaps and patterns give the
replies and the stored bytes of 0.7.0, which had neither vector loops nor its own printf."""
import math
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import released  # noqa: E402

REGISTERS, DENSE_BYTES, LEAF = 16384, 12288, 8192
NORTH = 85.05112878


class Pair(harness.Pair):
    def both(self, *args):
        """The bytes of both replies."""
        self.ours.send(*args)
        self.redis.send(*args)
        return self.ours.read_raw(), self.redis.read_raw()


def head(sparse):
    """Its stored count is out of date, and the bytes without a meaning are not zero."""
    return b"HYLL" + bytes([sparse]) + random.randbytes(10) + b"\x80"


def runs():
    """Of all registers. Neighbours often have the same rank, so a change may join them."""
    out, left = bytearray(), REGISTERS
    gaps, top = random.choice([0.01, 0.3, 0.6]), random.choice([1, 3, 32])
    while left:
        if random.random() < gaps:
            n = min(left, random.choice([1, 1, 2, 64, 65, random.randint(1, 2000)]))
            is_long = n > 64 or random.random() < 0.1
            out += (0x4000 | n - 1).to_bytes(2, "big") if is_long else bytes([n - 1])
        else:
            n = min(left, random.randint(1, 4))
            out.append(0x80 | random.randrange(top) << 2 | n - 1)
        left -= n
    return bytes(out)


def damaged(value):
    at = random.randrange(len(value))
    return random.choice([value[:at], value[:at] + random.randbytes(1) + value[at + 1:],
                          value + random.randbytes(1), value[:-1] + b"\x40", value + bytes(33000)])


def make_hyperloglog(pair, key):
    kind = random.choice(["none", "added", "added", "runs", "runs", "runs", "dense", "damaged"])
    pair.same("DEL", key)
    if kind == "added":
        first = random.randrange(3000)
        pair.same("PFADD", key, *range(first, first + random.choice([0, 1, 20, 300, 2500])))
    elif kind == "runs":
        pair.same("SET", key, head(1) + runs())
    elif kind == "dense":
        pair.same("SET", key, head(0) + random.randbytes(DENSE_BYTES))
    elif kind == "damaged":
        whole = random.choice([head(1) + runs(), head(0) + bytes(DENSE_BYTES)])
        pair.same("SET", key, damaged(whole))


def hyperloglogs(pair, rounds):
    keys = ["h0", "h1", "h2"]
    for _ in range(rounds):
        pair.same("CONFIG", "SET", "hll-sparse-max-bytes", random.choice([0, 200, 3000, 100000]))
        for key in keys:
            make_hyperloglog(pair, key)
        for _ in range(4):
            some = random.choices(keys, k=random.randint(1, 3))
            elements = [random.random() for _ in range(random.choice([1, 30]))]
            pair.same("PFCOUNT", *some)
            pair.same(*random.choice([("PFMERGE", *some), ("PFMERGE", *some),
                                      ("PFADD", some[0], *elements)]))
            pair.same("GET", some[0])
        pair.same("PFDEBUG", random.choice(["DECODE", "TODENSE"]), keys[0])
        pair.same("MGET", *keys)


def make_bitmap(pair, key):
    """It may be a number, have holes, or end near the end of a vector or of a leaf."""
    size = max(1, random.choice([0, 64, 256, 3000, LEAF, 3 * LEAF]) + random.randint(-33, 33))
    kind = random.choice(["none", "number", "noise", "noise", "zeros", "ones", "holes"])
    pair.same("DEL", key)
    if kind == "number":
        pair.same("SET", key, random.randrange(10 ** 12))
    elif kind == "noise":
        pair.same("SET", key, random.randbytes(size))
    elif kind in ("zeros", "ones"):
        pair.same("SET", key, (b"\0" if kind == "zeros" else b"\xff") * size)
        pair.same("SETBIT", key, random.randrange(8 * size), int(kind == "zeros"))
    elif kind == "holes":
        pair.same("SETBIT", key, 8 * size, 1)
    return size


def bitmaps(pair, rounds):
    keys = ["b0", "b1", "b2", "b3"]
    for _ in range(rounds):
        for key in keys:
            size, (unit, each) = make_bitmap(pair, key), random.choice([("BYTE", 1), ("BIT", 8)])
            part = *sorted(random.randrange(size * each) for _ in range(2)), unit
            for request in ("BITCOUNT", key), ("BITPOS", key, 0), ("BITPOS", key, 1):
                pair.same(*request)
                pair.same(*request, *part)
        for op in "AND", "OR", "XOR", "NOT", "DIFF", "DIFF1", "ANDOR", "ONE":
            target = random.choice(["result", "result", keys[0]])
            sources = random.choices(keys, k=1 if op == "NOT" else random.choice([1, 2, 3, 5, 9]))
            pair.same("BITOP", op, target, *sources)
            pair.same("GET", target)
        pair.same("DUMP", "result")  # it ends with a CRC64


def near(middle, spread):
    return tuple(max(-most, min(most, at + random.uniform(-spread, spread)))
                 for at, most in zip(middle, (180, NORTH)))


def places(pair, rounds):
    for _ in range(rounds):
        middle = random.choice([(0, 0), (180, NORTH), (-180, -NORTH), *[near((0, 0), 180)] * 4])
        spread = 10 ** random.uniform(-5, 2)
        members = range(random.choice([40, 40, 300, 1500]))
        pair.same("DEL", "g")
        pair.same("GEOADD", "g", *[x for m in members for x in (*near(middle, spread), m)])
        score = random.choice([0, -1, 2 ** 52, 1e300, random.getrandbits(60)])
        pair.same("ZADD", "g", score, "odd")
        pair.same("GEOPOS", "g", "odd", *members[:40])
        unit = random.choice(["m", "km", "ft", "mi"])
        pair.same("GEODIST", "g", 0, random.choice([0, 1, "odd"]), unit)
        # Members are corners too, so that some lie exactly on the border.
        corners = [near(middle, spread) for _ in range(random.randint(1, 6))]
        corners += pair.ours.command("GEOPOS", "g", 0, 1)
        reach = 1e5 * spread / math.sqrt(random.uniform(1, 1000))
        centre = near(middle, spread)
        small = [x for _ in range(4) for x in near(centre, spread / 3)]
        for area in (("BYPOLYGON", 4, *small),
                     ("FROMMEMBER", 0, "BYRADIUS", reach, unit),
                     ("FROMLONLAT", *middle, "BYBOX", reach, 2 * reach, unit),
                     ("BYPOLYGON", len(corners), *[x for corner in corners for x in corner])):
            order = random.choice([(), ("ASC",), ("DESC", "COUNT", 5), ("COUNT", 3, "ANY")])
            pair.same("GEOSEARCH", "g", *area, *order, "WITHCOORD", "WITHDIST")


def keys_by_pattern(pair, rounds):
    """Some names are too long for an entry. The order of the reply is each server's own."""
    def word(letters, most):
        return "".join(random.choices(letters, k=random.randint(0, most)))

    pair.same("FLUSHALL")
    names = [word("abc*", 12) + "c" * random.choice([0] * 500 + [9000]) for _ in range(20000)]
    pair.same("MSET", *[x for name in names for x in (name, 1)])
    for pattern in ["*", "", *[word(["a", "b", "c", "*", "?", "[ab]", "\\*"], 5) + "*" * (i % 2)
                               for i in range(rounds // 5)]]:
        assert sorted(pair.ours.command("KEYS", pattern)) == sorted(
            pair.redis.command("KEYS", pattern)), pattern


def main():
    rounds = harness.number(40)
    earlier = harness.Kvstash(workers=1)
    earlier.program = released.program("96192b10")
    with earlier, harness.Kvstash(workers=1) as server:
        for version in 2, 3:
            harness.case(places, Pair(server, earlier, version), rounds)
        for case in hyperloglogs, bitmaps, keys_by_pattern:
            harness.case(case, Pair(server, earlier, None), rounds)


harness.run(main)
