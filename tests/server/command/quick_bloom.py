#!/usr/bin/python3
"""Bloom filters: replies of RedisBloom, what a filter has after DUMP, COPY, RENAME, a snapshot and
a reload, and bad input. Figures are those that RedisBloom gives for the same commands."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

ITEMS = 1000
RATE = "ERR error rate must be in the range (0.000000, 1.000000)"
CAPACITY = "ERR capacity must be in the range [1, 1073741824]"
WRONG = [
    ("x 10", "ERR bad error rate"),
    ("nan 10", "ERR bad error rate"),
    ("0 10", RATE),
    ("1 10", RATE),
    ("0.1 ten", "ERR bad capacity"),
    ("0.1 0", CAPACITY),
    ("0.1 9223372036854775807", CAPACITY),
    ("1e-300 1073741824",
     "ERR Insufficient memory to create filter: a filter can take at most 2 GiB; "
     "lower the capacity, raise the error rate, or spread the items over several keys"),
    ("0.1 10 EXPANSION", "ERR no expansion"),
    ("0.1 10 EXPANSION x", "ERR bad expansion"),
    ("0.1 10 EXPANSION -1", "ERR expansion must be in the range [0, 32768]"),
    ("0.1 10 EXPANSION 2 NONSCALING", "Nonscaling filters cannot expand"),
]


def check_items(c, key):
    assert all(c.command("BF.EXISTS", key, "i%d" % i) == 1 for i in range(ITEMS))
    return c.command("BF.INFO", key)


def check_replies(c):
    assert c.command("BF.ADD", "small", "x") == 1 and c.command("BF.ADD", "small", "x") == 0
    assert c.command("BF.EXISTS", "small", "x") == 1 and c.command("BF.EXISTS", "small", "y") == 0
    assert c.command("BF.INFO", "small") == [
        "Capacity", 100, "Size", 240, "Number of filters", 1, "Number of items inserted", 1,
        "Expansion rate", 2]
    assert c.command("BF.INFO", "small", "size") == [240]
    assert c.command("BF.INFO", "small", "expansion") == [2]
    assert c.command("BF.RESERVE", "full", "0.001", "2", "NONSCALING") == "OK"
    added = [c.command("BF.ADD", "full", item) for item in "abc"]
    assert added == [1, 1, harness.Error("ERR non scaling filter is full")]
    assert c.command("BF.INFO", "full")[-1] is None
    c.command("HELLO", "3")
    assert c.command("BF.ADD", "small", "x") is False
    assert c.command("BF.INFO", "small", "items") == {"Number of items inserted": 1}


def check_refused(c):
    assert c.command("BF.RESERVE", "small", "0.1", "10") == harness.Error("ERR item exists")
    assert c.command("SET", "text", "x") == "OK" and c.command("BF.EXISTS", "text", "x") == 0
    assert c.command("BF.ADD", "text", "x").text.startswith("WRONGTYPE")
    assert c.command("GET", "small").text.startswith("WRONGTYPE")
    for words, error in WRONG:
        reply = c.command("BF.RESERVE", "none", *words.split())
        assert reply == harness.Error(error), (words, reply)
    assert c.command("BF.INFO", "none") == harness.Error("ERR not found")


def check_copies(c, key):
    c.pipeline([("BF.ADD", key, "i%d" % i) for i in range(ITEMS)])
    info = check_items(c, key)
    payload = c.command("DUMP", key)
    assert c.command("RESTORE", key + "2", "0", payload) == "OK"
    assert check_items(c, key + "2") == info and c.command("DUMP", key + "2") == payload
    assert c.command("COPY", key, key * 300) == 1 and check_items(c, key * 300) == info
    assert c.command("RENAME", key * 300, key + "3") == "OK" and check_items(c, key + "3") == info
    cut = payload[:-20] + payload[-10:]
    assert isinstance(c.command("RESTORE", "cut", "0", cut), harness.Error)
    assert c.command("EXISTS", "cut") == 0
    assert c.command("TYPE", key) == "MBbloom--" and c.command("MEMORY", "USAGE", key) > 1000


def main():
    with harness.Kvstash(workers=2) as server, server.connect() as c:
        check_replies(c)
        check_refused(c)
        assert c.command("BF.RESERVE", "large", "0.001", "100000") == "OK"
        check_copies(c, "grown")  # through layers
        check_copies(c, "large")  # than an entry
        digest = c.command("DEBUG", "DIGEST")
        assert c.command("DEBUG", "RELOAD") == "OK" and c.command("DEBUG", "DIGEST") == digest
        check_items(c, "large")
        found = c.command("SCAN", "0", "TYPE", "mbbloom--", "COUNT", "1000")[1]
        assert {b"large", b"grown", b"large2"} <= set(found)


harness.run(main)
