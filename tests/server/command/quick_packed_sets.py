#!/usr/bin/python3
"""Sets in packed leaves, and sorted sets that fill their entry, keep their members."""
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

LENGTHS = (0,) * 40 + (40, 119, 120, 121, 300)  # a leaf holds up to 120 bytes of a member
NAMES = [(b"%d" % i).ljust(LENGTHS[i % len(LENGTHS)], b"x") for i in range(8000)]
NAMES += [b"", b"\0" * 200, b"y" * 20000]


def scan_during_changes(server, c):
    """SSCAN returns each member that stays exactly once, while leaves split and merge."""
    staying, others = set(NAMES[:300]), NAMES[300:]
    model, seen, cursor = set(staying), [], 0
    c.command("SADD", "s", *NAMES[:300])
    while cursor != b"0":
        for command in ("SADD", "SREM"):
            some = random.sample(others, random.choice((50, 3000, len(others))))
            before = len(model)
            model = model.union(some) if command == "SADD" else model.difference(some)
            assert c.command(command, "s", *some) == abs(len(model) - before)
        cursor, members = c.command("SSCAN", "s", cursor, "COUNT", len(model) // 12)
        assert set(members) <= model
        seen += members
    assert staying <= set(seen) and len(seen) == len(set(seen))
    assert c.command("SMISMEMBER", "s", *NAMES) == [name in model for name in NAMES]
    server.check_region()


def copies_and_files(server, c):
    c.command("SADD", "s", *NAMES)
    assert c.command("COPY", "s", "copy") == 1
    assert c.command("SUNIONSTORE", "s", "s") == len(NAMES)
    assert c.command("SINTERSTORE", "s", "copy", "s") == len(NAMES)
    assert c.command("DEBUG", "RELOAD") == "OK"
    assert sorted(c.command("SMEMBERS", "s")) == sorted(NAMES)
    popped = c.pipeline([["SPOP", "copy", 400]] * (len(NAMES) // 400 + 1))
    assert sorted(sum(popped, [])) == sorted(NAMES)
    c.pipeline([["SADD", "ints", *range(600)], ["SREM", "ints", *range(590)]])
    assert c.command("COPY", "ints", "copy") == 1
    assert c.command("OBJECT", "ENCODING", "copy") == b"hashtable"
    server.check_region()


def full_sorted_sets(server, c):
    """At each length up to and beyond a full block, the key can get an expiry or a longer name."""
    members = [b"m%063d" % i for i in range(128)]
    for length in range(85, 129):
        c.command("ZADD", "z", *(word for pair in enumerate(members[:length]) for word in pair))
        assert c.command("EXPIRE", "z", 9999) == 1
        for name in ("%02047d" % (8 * length + i) for i in range(8)):  # some are in the same shard
            replies = c.pipeline([["COPY", "z", "y"], ["RENAME", "y", name],
                                  ["ZADD", name, -0.123456789, members[0]], ["ZRANGE", name, 0, -1],
                                  ["OBJECT", "ENCODING", name]])
            assert replies == [1, "OK", 0, members[:length], b"listpack"], replies
        c.command("DEL", "z")
    server.check_region()


def long_members_are_measured(c):
    """MEMORY USAGE, whose figure eviction uses too, includes what lies outside the leaves."""
    members = [b"%09000d" % i for i in range(200)]
    for command in ("SADD", "RPUSH"):
        c.command(command, "mixed", *range(600), *members)
        usage = c.command("MEMORY", "USAGE", "mixed", "SAMPLES", 0)
        assert 1 <= usage / sum(map(len, members)) < 1.2, (command, usage)
        c.command("DEL", "mixed")


def main():
    with harness.Kvstash() as server, server.connect() as c:
        scan_during_changes(server, c)
        copies_and_files(server, c)
        full_sorted_sets(server, c)
        long_members_are_measured(c)


harness.run(main)
