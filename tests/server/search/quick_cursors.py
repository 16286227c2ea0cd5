#!/usr/bin/python3
"""Cursors have one budget for the server, evict no key, and have random ids."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from searching import info, play, refused, words  # noqa: E402

MB = 1 << 20
INDEXES = 12
BEGIN = "FT.AGGREGATE i%d * LOAD * WITHCURSOR COUNT 1 TIMEOUT 0"  # leaves 1 MB of rows


def open_until_refused(c):
    ids = []
    for i in range(INDEXES):
        reply = c.command(*words(BEGIN % i))
        if isinstance(reply, harness.Error):
            assert reply.text.startswith("OOM all cursors together"), reply
            return ids
        ids.append(reply[1])
    raise AssertionError("no cursor was refused")


def add_keys(c, first, count):
    replies = c.pipeline([["SET", n, "x" * 50000] for n in range(first, first + count)])
    assert replies == ["OK"] * count, replies


def without_maxmemory(c):
    ids = open_until_refused(c)
    assert 4 <= len(ids) <= 8 and max(ids) - min(ids) > 2**32, ids
    play(c, *["FT.CURSOR DEL i%d %d" % pair for pair in enumerate(ids)])


def near_maxmemory(server, c):
    add_keys(c, 0, 500)
    used = int(server.info("memory")["used_memory"])
    play(c, "CONFIG SET maxmemory %d" % (used + 2 * MB))
    assert len(open_until_refused(c)) >= 3
    play(c, "SET one more", "CONFIG SET maxmemory 0")


def in_a_full_region(c):
    play(c, "CONFIG SET maxmemory-policy noeviction")
    keys = iter(range(500, 10**6))

    def full_without_cursors():
        cursors = sum(info(c, "i%d" % i)["cursor_stats"][-1] for i in range(INDEXES))
        while c.command("SET", next(keys), "x" * 50000) == "OK":
            pass
        return cursors == 0
    harness.wait_for("cursors give way", full_without_cursors)
    assert "too full for a cursor" in refused(c, BEGIN % 0)


def small_ones_in_a_full_region(c):
    begin = "FT.AGGREGATE i0 * LOAD 1 n TIMEOUT 0 WITHCURSOR COUNT 1"
    _, cursor = c.command(*words(begin))
    play(c, begin + " MAXIDLE 1")
    harness.wait_for("the idle one goes", lambda: info(c, "i0")["cursor_stats"][-1] == 1)
    rows, cursor = c.command("FT.CURSOR", "READ", "i0", cursor, "COUNT", 100)
    assert len(rows) > 1 and cursor == 0, (rows, cursor)


def main():
    server = harness.Kvstash("--maxmemory-policy", "allkeys-lru", "--shards", 4,
                             region_size=64 * MB)
    with server, server.connect() as c:
        play(c, *["FT.CREATE i%d PREFIX 1 doc: SCHEMA n NUMERIC" % i for i in range(INDEXES)])
        c.pipeline([["HSET", "doc:%d" % n, "n", n, "text", "x" * 50000] for n in range(21)])
        without_maxmemory(c)
        near_maxmemory(server, c)
        assert server.info("stats")["evicted_keys"] == "0"
        in_a_full_region(c)
        small_ones_in_a_full_region(c)


harness.run(main)
