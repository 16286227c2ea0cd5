#!/usr/bin/python3
"""Replays random requests of the newer commands, and compares the replies with those that Redis 8.8
gave. It needs no such server.

    quick_recorded.py                         replays recorded/redis-8.8.resp.xz
    quick_recorded.py record PROGRAM [SEED]   writes that file anew from a redis-server 8.8

The file holds each request and its reply in RESP (xzless shows it). newer_commands.py draws the
requests. Replies are equal byte for byte, except as `is_same` says.
"""
import collections
import lzma
import os
import random
import re
import sys

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import compare  # noqa: E402
import harness  # noqa: E402
import newer_commands  # noqa: E402

RECORDING = os.path.abspath(__file__ + "/../recorded/redis-8.8.resp.xz")
REQUESTS = 2400  # of each generator, in each protocol
SHOWN = 3  # differences of each command


def record(program, seed="1"):
    rng = random.Random(seed)
    own_rng = {"arrays": random.Random(seed)}  # so that the older generators keep their requests
    with harness.Redis(program=program) as server, server.connect() as c:
        with lzma.open(RECORDING, "wb", preset=9) as f:
            for version in (2, 3):
                for name, templates in newer_commands.GENERATORS.items():
                    drawn = newer_commands.requests(own_rng.get(name, rng), templates, REQUESTS)
                    for words in [["HELLO", version], *drawn]:
                        c.send(*words)
                        f.write(harness.encode(*words) + c.read_raw())


def recorded():
    """Each request's words, and the bytes of its reply."""
    with lzma.open(RECORDING) as f:
        data = f.read()
    at = 0
    while at < len(data):
        request, reply_at = compare.parse(data, at)
        at = compare.end_of(data, reply_at)
        yield [word for _, word in request[1]], data[reply_at:at]


def is_same(words, ours, theirs):
    if ours == theirs:
        return True
    (kind, a), (their_kind, b) = compare.parse(ours)[0], compare.parse(theirs)[0]
    if kind != their_kind:
        return False
    if kind == "-":  # the sentences of errors change with every version
        return a.split()[0] == b.split()[0]
    if words[0] == b"VSIM":  # members that are equally near come in any order
        return sorted(a) == sorted(b)
    if words[0] == b"XDELEX" and b"ACKED" in words:
        # Redis calls an id "still needed" (2) if a group has yet to reach it, also if no entry has
        # that id. kvstash answers "no such entry" (-1), as Redis's documentation says.
        missing = ((":", b"-1"), (":", b"2"))
        return len(a) == len(b) and all(x == y or (x, y) == missing for x, y in zip(a, b))
    return words[0] == b"HELLO"


def is_documented(c, words, ours, theirs, trimmed):
    """Is it one of the two differences in the data in docs/details/compatibility.md? Equality
    would be wrong here: replicas get these writes as older commands, which released versions
    understand, and a primary must keep what its replicas keep."""
    if words[0] == b"XNACK" and ours[:1] == theirs[:1] == b":":  # it does not count deleted entries
        deleted = sum(c.command("XRANGE", words[1], w, w) == [] for w in words if b"-" in w)
        return 0 < int(theirs[1:]) - int(ours[1:]) <= deleted
    if words[:2] == [b"XINFO", b"STREAM"] and words[2] in trimmed:
        raised = re.compile(rb"max-deleted-entry-id\r\n.*\n.*\n")
        return raised.sub(b"", ours) == raised.sub(b"", theirs)
    return False


def main():
    if sys.argv[1:2] == ["record"]:
        record(*sys.argv[2:])
        return
    differences = collections.Counter()
    count, diverged, trimmed = 0, False, set()
    server = harness.Kvstash()
    server.announced = "8.8.0"
    with server, server.connect() as c:
        for count, (words, theirs) in enumerate(recorded(), 1):
            diverged &= words != [b"FLUSHALL"]  # until then one difference causes others
            if words == [b"FLUSHALL"]:
                trimmed.clear()
            if words[0] in (b"XADD", b"XTRIM") and {b"DELREF", b"ACKED"} & set(words):
                trimmed.add(words[1])  # only this raises max-deleted-entry-id
            c.send(*words)
            ours = c.read_raw()
            if diverged or is_same(words, ours, theirs):
                continue
            diverged = True
            if is_documented(c, words, ours, theirs, trimmed):
                continue
            differences[words[0]] += 1
            if differences[words[0]] <= SHOWN:
                print("%d: %s" % (count, b" ".join(words).decode()))
                print("  kvstash %.600r\n  redis   %.600r" % (ours, theirs))
    assert count > REQUESTS, "the recording is empty"
    assert not differences, "replies differ: %r" % dict(differences)
    print("%d requests, no difference but those that the manual lists" % count)


harness.run(main)
