#!/usr/bin/python3
"""Several indexers (search-indexers): each index has one, and none harms another's work.
A drop during a merge frees nothing that is being read.

    tests/server/search/test_indexers.py [DROPS]
"""
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import searching  # noqa: E402
from searching import count, info, play  # noqa: E402

KEYS = 2500  # more than FT.CREATE walks by itself
NAMES = ["indexer", "indexer2", "indexer3"]


def each_has_its_indexes(server, c):
    """While one indexer stands still, only its index waits. Its successor goes on."""
    c.pipeline([["HSET", "k:%d" % n, "n", n] for n in range(KEYS)])
    play(c, "FT.CREATE first PREFIX 1 none: SKIPINITIALSCAN SCHEMA n NUMERIC")
    assert len({searching.wait_indexer(server, name) for name in NAMES}) == len(NAMES)
    pid = searching.stop_indexer(server, "indexer2")
    play(c, *("FT.CREATE %s PREFIX 1 k: SCHEMA n NUMERIC" % name for name in "abc"))
    assert count(c, "b") == count(c, "c") == KEYS
    assert info(c, "a")["indexing"] == 1 and float(info(c, "a")["percent_indexed"]) == 0
    os.kill(pid, signal.SIGKILL)
    assert count(c, "a") == KEYS
    play(c, "FLUSHALL")


def drops_during_merges(server, c):
    """Other processes must not free the segments that an indexer is merging."""
    def pids():
        return [searching.wait_indexer(server, name) for name in NAMES]

    texts = [" ".join("w%dx%d" % (n, i) for i in range(30000)) for n in range(4)]
    play(c, "FT.CREATE stays PREFIX 1 none: SCHEMA t TAG")
    before = pids()
    for _ in range(harness.number(1)):
        play(c, "FT.CREATE i SCHEMA t TEXT NOSTEM")
        pid = searching.stop_indexer(server, "indexer2")
        for n, text in enumerate(texts):  # together they are too large for a worker's merge
            c.command("HSET", "k:%d" % n, "t", text)
            count(c, "i")
        os.kill(pid, signal.SIGCONT)
        harness.wait_for("it is at work", lambda pid=pid: harness.state_of(pid) == "R" or
                         server.info("search")["search_segments"] == "1")
        play(c, "FT.DROPINDEX i DD")
        c.pipeline([["SET", "filler:%d" % n, "\xff" * 4000] for n in range(300)])
        harness.wait_for("all is freed",
                         lambda: server.info("search")["search_used_memory_indexes"] == "0")
    assert pids() == before
    server.check_region()


def fewer_slots(server, _):
    """A start that finds a region runs as many indexers as that has slots for."""
    server.kill_everything()
    server.workers = 8
    server.options = ["--search-indexers", "8"]
    server.start()
    server.expect_logged("search-indexers is 8, but the region was made with room for")
    with server.connect() as c:
        running = int(c.command("CONFIG", "GET", "search-indexers")[1])
        assert len(NAMES) < running < 8
        c.pipeline([["HSET", "k:%d" % n, "n", n] for n in range(KEYS)])
        play(c, *("FT.CREATE i%d PREFIX 1 k: SCHEMA n NUMERIC" % n for n in range(running)))
        assert [count(c, "i%d" % n) for n in range(running)] == [KEYS] * running


def main():
    with harness.Kvstash("--search-indexers", len(NAMES), workers=1) as server:
        for case in (each_has_its_indexes, drops_during_merges, fewer_slots):
            with server.connect() as c:
                harness.case(case, server, c)


harness.run(main)
