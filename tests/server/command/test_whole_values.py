#!/usr/bin/python3
"""Values that are built or copied whole are as in the release that added their elements one by one.

Both servers get the same drawn requests: large new keys, STORE commands, COPY, RENAME, RESTORE and
loads. Replies, encodings and DUMP must be equal, and this build may not need more memory.

    test_whole_values.py [ROUNDS]
"""
import collections
import math
import os
import random
import shutil
import struct
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import released  # noqa: E402
import values_dump  # noqa: E402

RELEASE = "96192b10"
ROUNDS = harness.number(12)
COUNTS = (1, 40, 127, 128, 129, 130, 200, 380, 381, 511, 512, 513, 540, 700, 1500, 2500)
SORTED_MAX = 1 << 17  # TYPE_BUILD_MAX
FAR_MS = 4000000000000
READS = {
    "list": ("LRANGE", 0, -1),
    "set": ("SMEMBERS",),
    "hash": ("HGETALL",),
    "zset": ("ZRANGE", 0, -1, "WITHSCORES"),
    "stream": ("XINFO", "STREAM"),
}
ROUNDING = 1024  # bytes; where leaves end, and which block an entry finds, is a matter of chance


def strings(n):
    """n strings of one drawn shape. Some shapes have few different ones."""
    width = random.choice((1, 8, 20, 31, 33, 64, 65, 119, 126, 130, 300, 900, 1100))
    bits = random.choice((7, 9, 15, 31, 63))
    shape = random.choice(
        (
            lambda i: b"%d" % random.randrange(-1 << bits, 1 << bits),
            lambda i: b"%d" % (i * 7),
            lambda i: b"m:%d" % i,
            lambda i: b"m:%d" % random.randrange(n // 2 + 1),
            lambda i: (b"%dx" % i).ljust(width, b"y"),
            lambda i: (b"%dx" % i).ljust(random.randrange(width + 1), b"y"),
        )
    )
    made = [shape(i) for i in range(n if width < 300 else min(n, 540))]
    for _ in range(random.choice((0, 0, 0, 1, 5))):
        odd = (b"", b"-0", b"12", b"odd", b"z" * 121, b"z" * 3000, b"z" * 9000 + b"%d" % n)
        made[random.randrange(len(made))] = random.choice(odd)
    return made


class Both:
    """A connection to each server."""

    def __init__(self, ours, theirs):
        self.connections, self.keys = (ours, theirs), {}
        self.memory = collections.defaultdict(list)

    def each(self, *request):
        for c in self.connections:
            c.send(*request)
        return [c.read() for c in self.connections]

    def same(self, *request):
        ours, theirs = self.each(*request)
        assert ours == theirs, (request[:6], ours, theirs)
        return ours

    def new_key(self, kind):
        key = "%s:%d" % (kind, len(self.keys))
        self.keys[key] = kind
        return key

    def compare(self, key, memory=True):
        if self.same("TYPE", key) == "none":
            return
        kind, encoding = self.keys[key], self.same("OBJECT", "ENCODING", key)
        command, *more = READS[kind]
        request = (command, *more, key) if kind == "stream" else (command, key, *more)
        is_tree = kind == "set" and self.same("SCARD", key) > 512
        if is_tree or encoding in (b"hashtable", b"listpackex"):
            dumps = self.each("DUMP", key)  # in the order of hashes, which each region draws
            assert encoding != b"hashtable" or len(dumps[0]) == len(dumps[1]), key
            assert self.same("RESTORE", "dumped", 0, dumps[0], "REPLACE") == "OK"
            replies = self.each(command, key) + self.each(command, "dumped")
            members = [sorted(zip(*[iter(r)] * (2 if kind == "hash" else 1))) for r in replies]
            assert members == members[:1] * 4, key
            if kind == "set" and max(map(len, replies[0])) > 100:
                return  # the first members decide its form
        else:
            self.same(*request)
            self.same("DUMP", key)
        if memory and kind in ("list", "set", "stream"):
            ours, theirs = self.each("MEMORY", "USAGE", key, "SAMPLES", 0)
            self.memory[kind].append((ours, theirs))
            assert kind == "set" or ours <= theirs * 1.02 + ROUNDING, (key, ours, theirs)

    def made(self, kind, *request):
        """Sends a request in which ... stands for a new key, and compares the key."""
        key = self.new_key(kind)
        self.same(*(key if word is ... else word for word in request))
        self.compare(key)
        return key

    def copy_in_all_ways(self, key):
        kind = self.keys[key]
        if not self.same("EXISTS", key):
            return
        copy = self.made(kind, "COPY", key, ...)
        renamed = self.new_key(kind)
        self.same("RENAME", copy, renamed)
        self.compare(renamed)
        self.made(kind, "RESTORE", ..., 0, self.each("DUMP", key)[1])


def lists(both, n):
    key, elements = both.new_key("list"), strings(n) + strings(random.choice((1, 1, n)))
    both.same(random.choice(("LPUSH", "RPUSH")), key, *elements)
    for element in random.sample(elements, min(len(elements), random.choice((0, 20)))):
        both.same("LINSERT", key, "BEFORE", element, "gap")
        both.same("LREM", key, 0, element)
    both.copy_in_all_ways(key)
    stored = both.made("list", "SORT", key, "BY", "nosort", "STORE", ...)
    for element in strings(5):  # the leaves must bear changes
        both.same("LSET", stored, random.randrange(both.same("LLEN", stored)), element)
        both.same(random.choice(("LPUSH", "RPUSH")), stored, element)
    both.compare(stored, memory=False)


def sets(both, n):
    members = strings(n)
    key = both.made("set", "SADD", ..., *members)
    other = both.made("set", "SADD", ..., *members[::2], *strings(random.choice((1, n))))
    for command in ("SUNIONSTORE", "SINTERSTORE", "SDIFFSTORE"):
        both.made("set", command, ..., key, other)
    both.same("SUNIONSTORE", other, other, key)
    both.same("SMISMEMBER", other, *members)
    both.same("SREM", key, "none", *members[: int(len(members) * random.choice((0, 0.5, 0.95)))])
    both.copy_in_all_ways(key)
    both.same("SADD", other, *strings(n))
    both.compare(other, memory=False)


def hashes(both, n):
    fields = strings(n)
    values = (strings(n) * n)[: len(fields)]
    key = both.made("hash", "HSET", ..., *(word for pair in zip(fields, values) for word in pair))
    timed = random.sample(fields, min(len(fields), random.choice((0, 1, 300))))
    if timed:
        both.same("HPEXPIREAT", key, FAR_MS, "FIELDS", len(timed), *timed)
    before = set(both.keys)
    both.copy_in_all_ways(key)
    for copy in sorted(set(both.keys) - before):
        both.same("HPEXPIRETIME", copy, "FIELDS", len(fields), *fields)


def sorted_sets(both, n):
    members = strings(n)
    score = random.choice(
        (
            lambda i: i,
            lambda i: -i,
            lambda i: 0,
            lambda i: random.uniform(-9, 9),
            lambda i: random.choice(("0", "-0", "1", "inf", "-inf")),
        )
    )
    pairs = [word for i, member in enumerate(members) for word in (str(score(i)), member)]
    options = random.choice(((), (), ("CH",), ("NX",), ("XX",), ("GT", "CH"), ("LT",)))
    key = both.made("zset", "ZADD", ..., *options, *pairs)
    other = both.made("zset", "ZADD", ..., *pairs[: len(pairs) // 4 * 2], 5, "other")
    both.made("zset", "ZUNIONSTORE", ..., 2, key, other, "WEIGHTS", -1, 0.5)
    both.made("zset", "ZINTERSTORE", ..., 2, key, other, "AGGREGATE", "MAX")
    both.made("zset", "ZDIFFSTORE", ..., 2, key, other)
    both.made("zset", "ZRANGESTORE", ..., key, 1, -1, *random.choice(((), ("REV",))))
    both.copy_in_all_ways(key)
    for member in random.sample(members, min(len(members), 10)):
        both.same("ZRANK", key, member)
        both.same("ZADD", key, 0.25, member)
    both.compare(key)


def streams(both, n):
    key, values, ms = both.new_key("stream"), strings(min(n, 700)), 0
    requests = []
    for value in values:
        ms += random.choice((1, 1, 200, 70000))
        requests.append(("XADD", key, "%d-1" % ms, random.choice(("f", "f", "f", "7")), value))
    deleted = random.sample(requests, random.choice((0, len(requests) // 3, len(requests))))
    requests += [("XDEL", key, request[2]) for request in deleted]
    requests.append(("XGROUP", "CREATE", key, "g", 0))
    for c in both.connections:
        c.pipeline(requests)
    both.copy_in_all_ways(key)
    both.same("XREADGROUP", "GROUP", "g", "reader", "COUNT", 50, "STREAMS", key, ">")
    copy = both.new_key("stream")
    both.same("COPY", key, copy)
    both.same("XPENDING", copy, "g")
    both.same("XADD", copy, "%d-1" % (ms + 1), "f", "last")
    both.same("XRANGE", copy, "-", "+")
    both.same("DEL", key, copy)  # their times of delivery differ


def used_bytes(server):
    return int(server.info("memory")["used_memory_dataset"])


def drawn_values(both, server):
    for _ in range(ROUNDS):
        both.same("CONFIG", "SET", "zset-max-listpack-entries", random.choice((128, 128, 0, 600)))
        both.same("CONFIG", "SET", "hash-max-listpack-entries", random.choice((512, 512, 0, 128)))
        both.same("CONFIG", "SET", "set-max-intset-entries", random.choice((512, 512, 0, 2000)))
        for make in (lists, sets, hashes, sorted_sets, streams):
            make(both, random.choice(COUNTS))
    server.check_region()


def loads(both, server, old):
    """Both load the same file, because the order of members may decide a value's form."""
    assert old.command("SAVE") == "OK"
    shutil.copy(os.path.join(old.dir, "dump.rdb"), server.dir)
    assert both.same("DEBUG", "RELOAD", "NOSAVE") == "OK"
    for key in both.keys:
        both.compare(key)
    for kind, sizes in both.memory.items():  # a single set's size depends on its hashes
        ours, theirs = map(sum, zip(*sizes))
        print("%d of type %s: %d bytes, %d in the release" % (len(sizes), kind, ours, theirs))
        assert ours <= theirs * 1.01 + 4 * ROUNDING, kind
    harness.wait_for(  # the housekeeper may still be freeing the old values
        "no more memory than in the release", lambda: used_bytes(server) <= used_bytes(old) * 1.02
    )
    print("all: %d bytes, %d in the release" % (used_bytes(server), used_bytes(old)))
    server.check_region()


def each_size_of_leaves(both):
    """Blocks come in few sizes, so a builder can round badly at one count or one length alone."""
    def weights(*command):
        both.same(*command)
        both.same("RESTORE", "shape", 0, both.each("DUMP", "shape")[1], "REPLACE")
        usage = both.each("MEMORY", "USAGE", "shape", "SAMPLES", 0)
        both.same("DEL", "shape")
        return usage

    # The block of a short member depends on what else its shard holds at that moment.
    for count in range(129, 200):
        pairs = [word for i in range(count) for word in (i, "m%039d" % i)]
        ours, theirs = weights("ZADD", "shape", *pairs)
        assert ours <= theirs * 1.01, (count, ours, theirs)
    for length in range(8, 121, 8):
        members = [random.randbytes(length) for _ in range(6000)]
        ours, theirs = weights("SADD", "shape", *members)
        assert ours <= theirs * 1.03, (length, ours, theirs)


def runs_of_one_length(both):
    """A copy joins and cuts leaves whose elements have one size, wherever such a run begins."""
    for length in range(1, 131, 3):
        key = both.new_key("list")
        for each in (length, length, random.randint(1, 130), length):
            elements = [random.randbytes(each) for _ in range(random.randint(1, 12000 // each))]
            both.same(random.choice(("LPUSH", "RPUSH")), key, *elements)
        copy = both.new_key("list")
        both.same("COPY", key, copy)
        both.compare(copy, memory=False)
        both.same("RENAME", copy, key)  # now from leaves that are all full
        both.compare(key, memory=False)
        both.same("DEL", key)


def edited_lists(both):
    """Elements of one size lie in leaves of both forms after others have come and gone."""
    for width in 6, 17, 40, 125, 126:
        key = both.new_key("list")
        elements = [(b"%dx" % i).ljust(width, b"y") for i in range(1000)]
        both.same("RPUSH", key, *elements)
        for pivot in random.sample(elements, 12):
            both.same("LINSERT", key, "BEFORE", pivot, "odd")
        for _ in range(3):
            both.same("LREM", key, 4, "odd")
            copy = both.new_key("list")
            both.same("COPY", key, copy)
            both.compare(copy, memory=False)
            both.same("DEL", copy)
        both.same("DEL", key)


def repeated_members(both):
    """RESTORE refuses a payload in which a member stands twice, and leaves no key."""
    for form, behind in ((b"\x02", b""), (b"\x04", b"\x01v"), (b"\x05", bytes(8))):
        for n, name in ((5, b"m%d"), (300, b"%d"), (300, b"m%d"), (900, b"m%d"), (900, b"%d")):
            names = [name % i for i in range(n - 1)] + [name % random.randrange(n - 1)]
            body = b"".join(bytes([len(each)]) + each + behind for each in names)
            payload = values_dump.payload(form + (0x4000 | n).to_bytes(2, "big") + body)
            assert isinstance(both.same("RESTORE", "twice", 0, payload), harness.Error)
            assert both.same("EXISTS", "twice") == 0


def small_sorted_sets(both):
    """RESTORE gathers members while they come in order and fit an entry. Any may end that."""
    for _ in range(25 * ROUNDS):
        names = list(dict.fromkeys(strings(random.choice((1, 2, 10, 127, 128, 129)))))
        scores = random.choice(((0.0,), (-0.0, 0.0, 1.0), (-1e300, 0.25, math.inf), range(999)))
        pairs = sorted((random.choice(scores), name) for name in names)
        at = random.randrange(len(pairs))
        disturbance = random.choice(("none", "order", "repetition"))
        if disturbance == "order":
            pairs.insert(random.randrange(len(pairs)), pairs.pop(at))
        elif disturbance == "repetition":  # in order, so that only its name tells
            pairs = sorted([*pairs, (random.choice(scores), pairs[at][1])])
        body = b"".join(values_dump.string(name) + struct.pack("<d", s) for s, name in pairs)
        payload = values_dump.payload(b"\x05" + (0x4000 | len(pairs)).to_bytes(2, "big") + body)
        key = both.made("zset", "RESTORE", ..., 0, payload)
        assert both.same("ZCARD", key) == (0 if disturbance == "repetition" else len(pairs))
        both.same("DEL", key)


def unions_of_equal_integers(server):
    """The result is an intset up to the limit, however often each member comes."""
    sources = ["equal%d" % i for i in range(20)]
    with server.connect() as c:
        assert c.command("CONFIG", "SET", "set-max-intset-entries", 512) == "OK"
        for count, encoding in (300, b"intset"), (512, b"intset"), (513, b"hashtable"):
            numbers = random.sample(range(-10**6, 10**6), count)
            c.command("DEL", *sources)
            for key in sources:
                c.command("SADD", key, *random.sample(numbers, count - 1))
            c.command("SADD", sources[-1], *numbers)
            assert c.command("SUNIONSTORE", "union", *sources) == count
            assert c.command("OBJECT", "ENCODING", "union") == encoding
            found = [int(member) for member in c.command("SMEMBERS", "union")]
            assert (found if encoding == b"intset" else sorted(found)) == sorted(numbers)


def too_many_to_sort(server):
    """The builder gives up in the middle of a union, and does not begin for a known count."""
    members = [b"m%d" % i for i in range(SORTED_MAX + 50)]
    with server.connect() as c:
        assert c.command("SADD", "a", *members[:SORTED_MAX]) == SORTED_MAX
        assert c.command("SADD", "b", *members[-200:]) == 200
        assert c.command("SUNIONSTORE", "a", "b", "a") == len(members)
        assert c.command("ZUNIONSTORE", "z", 1, "a") == len(members)
        assert c.command("ZRANGE", "z", 0, -1) == sorted(members)


def main():
    old = harness.Kvstash(workers=1)
    old.program = released.program(RELEASE)
    with harness.Kvstash(workers=1) as server, old:
        with server.connect() as ours, old.connect() as theirs:
            both = Both(ours, theirs)
            harness.case(each_size_of_leaves, both)
            harness.case(repeated_members, both)
            harness.case(small_sorted_sets, both)
            harness.case(runs_of_one_length, both)
            harness.case(edited_lists, both)
            harness.case(drawn_values, both, server)
            harness.case(loads, both, server, old)
        harness.case(unions_of_equal_integers, server)
        harness.case(too_many_to_sort, server)


harness.run(main)
