#!/usr/bin/python3
"""The life of an index: the walk over existing keys, kills, upgrades, files, replicas, and memory.

    tests/server/search/test_life.py [KEYS]
"""
import itertools
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import searching  # noqa: E402
from searching import count, info, play, refused, stop_indexer  # noqa: E402

KEYS = harness.number(6000)  # more than FT.CREATE walks by itself
CREATE = "FT.CREATE i PREFIX 1 k: SCHEMA n NUMERIC t TEXT"


def write(c, numbers, prefix="k:"):
    replies = c.pipeline([["HSET", "%s%d" % (prefix, n), "n", n, "g", n % 2,
                           "t", "all word%d group%d" % (n, n % 50)] for n in numbers])
    assert all(isinstance(reply, int) for reply in replies), set(replies)


def walk(server, c):
    """A query never gets a part of the result, and writers do not depend on the indexer."""
    assert searching.indexer_of(server) is None
    write(c, range(KEYS))
    play(c, "FT.CREATE first PREFIX 1 none: SKIPINITIALSCAN SCHEMA n NUMERIC")
    pid = stop_indexer(server)
    play(c, CREATE)
    assert info(c, "i")["indexing"] == 1 and float(info(c, "i")["percent_indexed"]) == 0
    assert refused(c, "FT.SEARCH i * TIMEOUT 20").startswith("Timeout limit was reached")
    assert "cannot wait" in play(c, "MULTI", "FT.SEARCH i *", "EXEC")[0].text
    write(c, range(KEYS, 2 * KEYS))
    with server.connect() as waiter:
        waiter.send("FT.SEARCH", "i", "all", "LIMIT", 0, 0, "TIMEOUT", 0)
        os.kill(pid, signal.SIGKILL)
        assert waiter.read() == [2 * KEYS]
    pid = stop_indexer(server)
    play(c, "FT.ALTER i SCHEMA ADD g TAG")
    assert count(c, "i", "@n:[0 9]") == 10
    assert "being built" in refused(c, "FT.SEARCH i @g:{1} TIMEOUT 1")
    os.kill(pid, signal.SIGCONT)
    assert count(c, "i", "@g:{1}") == KEYS
    play(c, "FT.DROPINDEX first")


def kill_and_upgrade(server, c):
    """In a transaction a query would fail if the index had to be built again."""
    def is_whole(total):
        with server.connect() as new:
            assert play(new, "MULTI", "FT.SEARCH i all LIMIT 0 0", "EXEC") == [[total]]

    write(c, range(-10, 0))
    server.kill_everything()
    server.start()
    is_whole(2 * KEYS + 10)
    searching.wait_indexer(server)
    since = len(server.read_log())
    server.process.send_signal(signal.SIGUSR2)
    server.expect_logged("took over from the program before", since)
    is_whole(2 * KEYS + 10)


def replica_and_files(server, c):
    play(c, "FT.ALIASADD live i", "SELECT 2", "FT.CREATE two SCHEMA t TEXT", "HSET x t y",
         "SELECT 0")
    with harness.Kvstash("--appendonly", "yes") as replica:
        with replica.connect() as r:
            play(r, "FT.CREATE old SCHEMA t TEXT", "REPLICAOF 127.0.0.1 %d" % server.port)
            harness.wait_for("it follows", lambda: replica.info()["master_link_status"] == "up")
            write(c, range(-2000, -10))
            harness.wait_for("it has all", lambda: c.command("WAIT", 1, 100) == 1)
            assert r.command("FT._LIST") == ["i"] and count(r, "live", "all") == 2 * KEYS + 2000
            assert refused(r, "FT.DROPINDEX i").startswith("READONLY")
            cursor = play(r, "FT.AGGREGATE i '@n:[0 3]' WITHCURSOR COUNT 3 TIMEOUT 0")[1]
            assert play(r, "FT.CURSOR READ i %d" % cursor)[1] == 0
            play(c, "FT.CREATE few PREFIX 1 k:-1 SCHEMA n NUMERIC", "FT.DROPINDEX few DD")
            harness.wait_for("it has all", lambda: c.command("WAIT", 1, 100) == 1)
            play(r, "REPLICAOF NO ONE")
            harness.wait_for("its log is on", lambda: replica.info()["aof_rewrite_in_progress"] ==
                             replica.info()["aof_rewrite_scheduled"] == "0")
        replica.stop()
        replica.start()
        with replica.connect() as r:
            assert count(r, "live", "all") == count(c, "live") == 2 * KEYS + 2000 - 1111
            assert play(r, "SELECT 2", "FT.SEARCH two y TIMEOUT 0") == [1, b"x", [b"t", b"y"]]
    play(c, "SAVE")
    with harness.Redis("--dir", server.dir) as redis:  # it skips the definitions
        harness.wait_for("it has loaded", lambda: redis.command("DBSIZE") == c.command("DBSIZE"))
        redis.command("CONFIG", "SET", "dir", redis.dir)


def memory_returns(server, c):
    play(c, "FT.AGGREGATE i * LOAD * WITHCURSOR COUNT 1 TIMEOUT 0", "HSET k:last n 1", "FLUSHALL")
    harness.wait_for("all is freed",
                     lambda: server.info("search")["search_used_memory_indexes"] == "0")
    server.check_region()


def cache(server, c):
    """At maxmemory, under steady overwriting and new keys, a cache keeps its size.

    Replaced documents wait for a merge. If they counted for maxmemory, each round would evict keys
    for them; if nothing freed them, the index would grow.
    """
    def write_cached(numbers, turn):
        c.pipeline([["HSET", "k:%d" % n, "n", turn, "t",
                     "all " + " ".join("w%05d" % ((n * 31 + turn * 7 + i * 997) % 9973)
                                       for i in range(12))] for n in numbers])

    def size_and_bytes():
        size, found = play(c, "MULTI", "DBSIZE", "FT.SEARCH i all LIMIT 0 0 TIMEOUT 0", "EXEC")
        assert found == [size]
        return size, float(info(c, "i")["total_index_memory_sz_mb"])

    def is_merged():
        return size_and_bytes()[1] < 1.5 * first_mb

    play(c, CREATE)
    write_cached(range(KEYS // 2), 0)
    play(c, "CONFIG SET maxmemory-policy allkeys-lru maxmemory " + server.info()["used_memory"])
    fresh = (range(n, n + KEYS // 20) for n in itertools.count(KEYS, KEYS))
    harness.wait_for("keys are evicted", lambda: write_cached(next(fresh), 0) or
                     server.info()["evicted_keys"] != "0")
    first, first_mb = size_and_bytes()
    pid = stop_indexer(server)  # so the replaced documents of large segments stay
    sizes = []
    for turn in range(1, 7):
        if turn == 4:
            os.kill(pid, signal.SIGCONT)
        living = [int(key[2:]) for key in c.command("KEYS", "k:*")]
        write_cached(living[:len(living) * 3 // 4], turn)
        write_cached(next(fresh), turn)
        sizes.append(size_and_bytes()[0])
    print("keys at the limit:", first, sizes)
    assert all(0.75 * first < size < 1.25 * first for size in sizes), (first, sizes)
    harness.wait_for("merges have freed the replaced documents", is_merged)


def check_beside_merges(server, c):
    """The indexer stores a large segment before it has a lock. That memory is no leak."""
    def is_merged():
        play(c, *["DEBUG CHECK-REGION"] * 20)
        facts = server.info("search")
        return (facts["search_documents"], facts["search_segments"]) == ("4", "1")

    play(c, "CONFIG SET maxmemory 0", "FLUSHALL", CREATE)
    for n in range(4):  # each gets a segment, and together they are too large for a worker's merge
        c.command("HSET", "k:%d" % n, "t", " ".join("w%dx%d" % (n, i) for i in range(40000)))
        count(c, "i")
    harness.wait_for("one segment", is_merged)


def main():
    with harness.Kvstash("--repl-diskless-sync-delay", 0) as server:
        for case in (walk, kill_and_upgrade, replica_and_files, memory_returns, cache,
                     check_beside_merges):
            with server.connect() as c:
                harness.case(case, server, c)


harness.run(main)
