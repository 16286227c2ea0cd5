#!/usr/bin/python3
"""Keys leave an index in a full region, a document that kills processes is set aside, floods of
synonyms or expired fields stay cheap, and no query holds up a shutdown."""
import itertools
import os
import random
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import searching  # noqa: E402
from searching import count, info, play  # noqa: E402

CREATE = "FT.CREATE i PREFIX 1 k: SCHEMA n NUMERIC t TEXT"
KEYS = 6000
FILLERS = itertools.count()  # new names, so that a further fill does not repeat the last one


def name(n):
    """Long, so that the records of their deletions need more than the region's reserve."""
    return "k:%d:%s" % (n, "x" * 300)


def fill(c):
    """With strings of each size, until none fits."""
    for size in (8000, 500, 20):
        value = b"v" * size
        while "OK" in c.pipeline([[b"SET", b"%d" % next(FILLERS), value] for _ in range(200)]):
            pass


def full_region(_, c):
    """Each way of deleting works, and queries stay right before and after the indexer's repair."""
    def is_right(numbers):
        numbers = list(numbers)
        wanted = [len(numbers), name(numbers[0]).encode()]
        ask = "FT.SEARCH i * NOCONTENT SORTBY n LIMIT 0 1 TIMEOUT 0"
        assert play(c, "MULTI", ask, "EXEC") == [wanted] and play(c, ask) == wanted

    play(c, CREATE, "FT.CREATE second PREFIX 1 k: SCHEMA n NUMERIC")
    assert set(c.pipeline([["HSET", name(n), "n", n] for n in range(KEYS)])) == {1}
    assert count(c, "i") == count(c, "second") == KEYS
    fill(c)
    assert c.command("DEL", *map(name, range(0, KEYS, 2))) == KEYS // 2
    is_right(range(1, KEYS, 2))
    fill(c)
    replies = c.pipeline([["PEXPIREAT", name(n), 1] for n in range(1, KEYS, 4)])
    assert set(replies) == {1}, set(replies)
    is_right(range(3, KEYS, 4))
    fill(c)
    assert c.command("FT.DROPINDEX", "second", "DD") == "OK"
    assert count(c, "i") == 0 and play(c, "MULTI", "FT.DROPINDEX i", "EXEC") == ["OK"]
    play(c, "FLUSHALL")


def build_in_full_region(server, c):
    """Commands that have no time-out do not wait for ever for an index that cannot be built."""
    c.pipeline([["HSET", "k:%d" % n, "t", " ".join("w%dx%d" % (n, i) for i in range(100))]
                for n in range(KEYS)])
    play(c, "FT.CREATE first PREFIX 1 none: SKIPINITIALSCAN SCHEMA n NUMERIC")
    indexer = searching.stop_indexer(server)
    play(c, CREATE)
    fill(c)
    os.kill(indexer, signal.SIGCONT)
    with server.connect() as query, server.connect() as old_form:
        query.send("FT.SEARCH", "i", "*", "TIMEOUT", 0)
        old_form.send("FT.DROP", "i")
        for reply in c.command("FT.DROPINDEX", "i", "DD"), query.read(), old_form.read():
            assert "the region is full" in reply.text, reply
    assert c.command("EXISTS", *("k:%d" % n for n in range(KEYS))) == KEYS
    play(c, "FT.DROPINDEX i", "FLUSHALL")


def build_beside_small_writes(server, c):
    """Clients have room and free some all the time, but the index's next batch does not fit."""
    def churn(other, _):
        for command in ("SET", "job", b"x" * 100000), ("DEL", "job"):
            other.command(*command)
            time.sleep(0.1)

    assert c.command("MSET", "room", b"x" * 5300000, "spare", b"x" * 1000000) == "OK"
    for n in itertools.count():
        if c.command("HSET", "k:%d" % n, "t", random.randbytes(3500).hex(" ", 5)) != 1:
            break
    play(c, "DEL room")
    harness.wait_for("room for it", lambda: c.command(*CREATE.split()) == "OK")
    with harness.Beside(server, churn):
        assert "the region is full" in c.command("FT.DROPINDEX", "i", "DD").text
    # Chance decides whether those writes leave more room than the indexer had. This step does.
    indexer = searching.stop_indexer(server)
    play(c, "DEL spare")
    assert "the region is full, or the indexer" in c.command("FT.DROPINDEX", "i", "DD").text
    os.kill(indexer, signal.SIGCONT)
    play(c, "FT.DROPINDEX i", "FLUSHALL")


def changes_in_full_region(server, c):
    """Changes in place that find no memory for their records hold up no deletion of keys."""
    def counter(field):
        return int(server.info("stats")[field])

    play(c, CREATE, "DEBUG SET-ACTIVE-EXPIRE 0")
    names = [name(n) for n in range(KEYS)]
    assert set(c.pipeline([["HSET", key, "n", 1, "t", "fig", "x", 1] for key in names])) == {3}
    c.command("HSET", name(0), *(word for n in range(1000) for word in (n, n)))  # a large hash
    assert count(c, "i") == KEYS
    keys_before, fields_before = counter("expired_keys"), counter("expired_subkeys")
    replies = c.pipeline([["HPEXPIRE", key, 500, "FIELDS", 1, "t"] for key in names])
    assert replies == [[1]] * KEYS
    assert set(c.pipeline([["SET", "brief:%d" % n, 1, "PX", 500] for n in range(100)])) == {"OK"}
    fill(c)
    replies = c.pipeline([["HDEL", key, "x"] for key in names])
    assert all(reply == 1 or reply.text.startswith("OOM") for reply in replies)
    harness.wait_for("their time is over", lambda: count(c, "i", "fig") == 0)
    assert set(c.pipeline([["HGET", key, "t"] for key in names])) == {None}
    play(c, "DEBUG SET-ACTIVE-EXPIRE 1")
    harness.wait_for("the keys expire", lambda: counter("expired_keys") == keys_before + 100)
    assert counter("expired_subkeys") <= fields_before + KEYS
    assert c.command("DEL", *names[100:]) == KEYS - 100 and count(c, "i", "@n:[1 1]") == 100
    play(c, "FLUSHALL")


def many_synonyms(server, c):
    """A command costs neither a replay of all earlier ones nor a sort of all words."""
    groups, before_s = 1500, server.busy_s()
    wanted = sorted((b"%c%d" % (first, n), [b"g%d" % n]) for first in b"ab" for n in range(groups))
    play(c, CREATE, "HSET k:1 t a7",
         *("FT.SYNUPDATE i g%d b%d A%d b%d" % (n, n, n, n) for n in range(groups)))
    for _ in "made", "loaded":
        dump = c.command("FT.SYNDUMP", "i")
        assert list(zip(dump[::2], dump[1::2])) == wanted and count(c, "i", "b7") == 1
        play(c, "DEBUG RELOAD")
    assert server.busy_s() - before_s < 10
    room = 65536 - 2 * groups
    assert "at most 65536" in c.command("FT.SYNUPDATE", "i", "g", *range(room + 1)).text
    for _ in range(3):  # repeated words do not count
        assert c.command("FT.SYNUPDATE", "i", "g", *range(room // 2)) == "OK"
    play(c, "DEBUG RELOAD")
    assert len(c.command("FT.SYNDUMP", "i")) == 2 * (2 * groups + room // 2)
    play(c, "FLUSHALL")


def many_fields_expire(server, c):
    """A query publishes their documents in batches. FT.INFO counts a term once for each segment,
    and only the indexer would merge so many documents into one."""
    play(c, "FT.CREATE i PREFIX 1 k: SCHEMA t TEXT gone TAG", "DEBUG SET-ACTIVE-EXPIRE 0")
    c.pipeline([["HSET", name(n), "t", "fig", "gone", "x"] for n in range(KEYS)])
    c.pipeline([["HPEXPIRE", name(n), 500, "FIELDS", 1, "gone"] for n in range(KEYS)])
    assert count(c, "i") == KEYS
    indexer = searching.stop_indexer(server)
    try:
        harness.wait_for("their time is over",
                         lambda: c.command("HEXISTS", name(KEYS - 1), "gone") == 0)
        assert count(c, "i", "@gone:{x}") == 0 and count(c, "i", "fig") == KEYS
        assert int(info(c, "i")["num_terms"]) > 1
    finally:
        os.kill(indexer, signal.SIGCONT)
    server.check_region()
    play(c, "DEBUG SET-ACTIVE-EXPIRE 1", "FLUSHALL")


def large_cursor(_, c):
    """It is stored before its worker has a lock. The server asserts that a pin covers that."""
    play(c, "FT.CREATE i PREFIX 1 k: SCHEMA n NUMERIC", "HSET k:0 n 0")
    c.command("HSET", "k:1", "n", 1, "t", "x" * 300000)
    cursor = play(c, "FT.AGGREGATE i * LOAD 1 @t SORTBY 1 @n WITHCURSOR COUNT 1 TIMEOUT 0")[1]
    assert b"x" * 300000 in play(c, "FT.CURSOR READ i %d" % cursor)[0][1]
    play(c, "FLUSHALL")


def deadly_documents(server, c):
    """A build with crash points dies of keys with these names, in their reading or indexing."""
    if c.command("DEBUG", "CRASH-POINT", 0) != "OK":
        print("skipped: deadly documents, because this build has no crash points")
        return
    play(c, CREATE, "HSET k:1 t fig", "MULTI", "HSET k:dies-in-reading t fig", "HSET k:2 t fig",
         "HSET k:dies-in-building t fig", "EXEC")
    harness.wait_for("both are set aside",
                     lambda: server.info("search")["search_indexing_failures"] == "2")
    assert searching.keys(c, "i", "fig") == ["k:1", "k:2"] and c.command("DBSIZE") == 4
    errors = info(c, "i")["Index Errors"]
    assert "died" in str(errors) and "k:dies-in-" in str(errors), errors
    # Three deaths set a document aside, but each counts only when the successor starts. Until then
    # the two workers and the indexer may each begin with it once more.
    assert int(server.info()["process_restarts"]) <= 2 * (3 + 3)
    play(c, "FLUSHALL")


def endless_query(server, c):
    """The server ends in order, and the client learns why."""
    play(c, CREATE)
    c.command("HSET", "k:1", "t", " ".join("word%d" % n for n in range(60000)))
    count(c, "i")
    play(c, "PING")
    c.send("FT.SEARCH", "i", "|".join("%%%%%%x%dy%%%%%%" % n for n in range(30000)), "TIMEOUT", 0)
    harness.wait_for("an offload worker has it",
                     lambda: "clients=1" in server.info("processes").get("worker2", ""))
    server.process.send_signal(signal.SIGTERM)
    assert "shutting down" in c.read().text
    assert server.wait_end() == 0


def play_cases(server, *cases):
    with server:
        for case in cases:
            with server.connect() as c:
                harness.case(case, server, c)


def main():
    play_cases(harness.Kvstash(*harness.WHOLE_REGION, "--shards", 8, region_size=32 << 20),
               full_region, build_in_full_region, changes_in_full_region, deadly_documents)
    play_cases(harness.Kvstash(*harness.WHOLE_REGION, region_size=48 << 20),
               build_beside_small_writes)
    play_cases(harness.Kvstash("--shards", 8),
               many_synonyms, many_fields_expire, large_cursor, endless_query)


harness.run(main)
