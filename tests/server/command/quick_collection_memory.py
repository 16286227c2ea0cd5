#!/usr/bin/python3
"""Collections take little more than their packed elements, however they were built."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

KEY_BYTES = 128  # the name, headers and room to grow
SPARE = 1.2      # rounding to a class; the allocator may also use a free block an eighth larger

# The command, the words of element i, its packed bytes, and the lengths to try.
SHAPES = {
    "list of text": ("RPUSH", lambda i: ["member:%03d" % i], 12, range(20, 130, 15)),
    "list of numbers": ("LPUSH", lambda i: [1000000 + i], 5, range(50, 300, 30)),
    "set of text": ("SADD", lambda i: ["member:%03d" % i], 12, range(20, 128, 15)),
    "set of numbers": ("SADD", lambda i: [1000000 - i], 4, range(50, 300, 30)),
    "sorted set": ("ZADD", lambda i: [i, "member:%03d" % i], 14, range(20, 128, 15)),
    "wide sorted set": ("ZADD", lambda i: [i, "m%049d" % i], 54, range(70, 129, 14)),
    "hash": ("HSET", lambda i: ["field:%03d" % i, "value:%06d" % i], 23, range(20, 128, 15)),
    "hash of numbers": ("HSET", lambda i: [1000000 + i, -1000000 - i], 8, range(50, 500, 90)),
}


def bounded(c, name, command, element, packed, length):
    elements = [element(i) for i in range(length)]
    at_once = [[command, "k", *(word for words in elements for word in words)]]
    *_, payload, digest, _ = c.pipeline(
        at_once + [["DUMP", "k"], ["DEBUG", "DIGEST-VALUE", "k"], ["DEL", "k"]])
    ways = {"at once": at_once,
            "one by one": [[command, "k", *words] for words in elements],
            "restored": [["RESTORE", "k", 0, payload]]}
    for way, commands in ways.items():
        *_, usage, content, _ = c.pipeline(
            commands + [["MEMORY", "USAGE", "k"], ["DEBUG", "DIGEST-VALUE", "k"], ["DEL", "k"]])
        assert content == digest and isinstance(digest, list), (content, digest)
        assert usage <= KEY_BYTES + SPARE * length * packed, (name, length, way, usage)


def largest_pairs(c):
    """Small pairs fill up the block of a very large one; then one more large pair comes."""
    assert c.command("CONFIG", "SET", "hash-max-listpack-value", 8000) == "OK"
    for last in (b"c", b"new"):
        pairs = {b"a": b"a" * 7990, b"b": b"b" * 160, b"c": b""}
        c.pipeline([["HSET", last, *pair] for pair in pairs.items()])
        pairs[last] = b"x" * 7990
        c.command("HSET", last, last, pairs[last])
        assert c.command("HVALS", last) == list(pairs.values())


def integers_in_hashes(c):
    """Integers, and strings that resemble them or their binary form, survive each conversion."""
    words = [b"%d" % (sign * 2**bits + d) for bits in (0, 7, 8, 15, 23, 31, 39, 47, 55, 63)
             for sign in (1, -1) for d in (-1, 0)]
    words += [b"", b"-", b"-0", b"01", b"+1", b"1 ", b"\0", b"\1", b"\x7f", b"\xff", b"\x81\1"]
    long_words = [b"x" * n for n in (127, 128, 254, 255)]
    assert c.command("CONFIG", "SET", "hash-max-listpack-value", 255) == "OK"
    for fields in (words[30:], words + long_words, words + [b"%d" % i for i in range(300, 700)]):
        values = fields[::-1]
        for change in (["HLEN", "h"], ["HEXPIRE", "h", 9999, "FIELDS", 1, fields[0]],
                       ["HSET", "h", "tree", "x" * 256]):
            c.command("DEL", "h")
            c.command("HSET", "h", *(word for pair in zip(fields, values) for word in pair))
            assert c.command("HKEYS", "h") == fields and c.command("HVALS", "h") == values
            drawn = c.command("HRANDFIELD", "h", len(fields) // 3)
            assert len(set(drawn) & set(fields)) == len(fields) // 3, drawn
            assert c.command(*change) in (len(fields), [1], 1)
            assert c.command("RESTORE", "h", 0, c.command("DUMP", "h"), "REPLACE") == "OK"
            assert c.command("HMGET", "h", *fields) == values
            assert c.command("HDEL", "h", *fields) == len(fields)


def large_lists(c):
    """Leaves are filled well, whatever the length of their elements."""
    for length, count, most in ((8, 9000, 9.5), (100, 2000, 105), (700, 400, 760),
                                (1100, 99, 1200)):
        for push in ("LPUSH", "RPUSH"):
            assert c.command(push, "list", *["x" * length] * count) == count
            usage = c.command("MEMORY", "USAGE", "list", "SAMPLES", 0)
            assert usage <= most * count, (length, push, usage / count)
            c.command("DEL", "list")


def large_set(server, c, pattern, most):
    """Members take little more than their bytes, also when copied or loaded."""
    members = [pattern % i for i in range(32000)]
    c.pipeline([["SADD", "set", *members[i:i + 1000]] for i in range(0, len(members), 1000)])
    assert c.command("COPY", "set", "copy") == 1
    assert c.command("RESTORE", "restored", 0, c.command("DUMP", "set")) == "OK"
    for key in ("set", "copy", "restored"):
        usage = c.command("MEMORY", "USAGE", key, "SAMPLES", 0)
        assert usage < most * len(members), (key, usage)
        assert c.command("SREM", key, *members[::2]) == len(members) // 2
        assert set(c.command("SMEMBERS", key)) == set(members[1::2])
    server.check_region()
    c.command("DEL", "set", "copy", "restored")


def growing_set(first_member, most):
    """Neither leaves nor an index leave half-empty spans behind as they grow."""
    def memory(field):
        return int(server.info("memory")[field])

    with harness.Kvstash() as server, server.connect() as c:
        c.command("SADD", "set", first_member)
        # At the first length all segments are new halves; at the second, most have grown.
        for begin, length in ((0, 110000), (110000, 140000)):
            for first in range(begin, length, 100):
                c.command("SADD", "set", *(b"member:%d" % i for i in range(first, first + 100)))
            harness.wait_for("emptied spans are free again",
                             lambda: memory("allocator_frag_bytes") < 5 * length)
            assert memory("allocator_allocated") < most * length


def main():
    growing_set("short", 22)
    growing_set("long" * 2000, 41)  # its members are entries in an index
    with harness.Kvstash() as server, server.connect() as c:
        for name, (command, element, packed, lengths) in SHAPES.items():
            for length in lengths:
                bounded(c, name, command, element, packed, length)
        largest_pairs(c)
        integers_in_hashes(c)
        large_lists(c)
        large_set(server, c, b"member:%d", 19)
        large_set(server, c, b"%d", 11)


harness.run(main)
