#!/usr/bin/python3
"""After random commands of every kind that changes a hash or a JSON key, queries find what a plain
scan of the keys finds.

    tests/server/search/quick_model.py [ROUNDS]

Writes and queries take turns on two workers. Each round has its own seed.
"""
import json
import os
import random
import struct
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import searching  # noqa: E402

KEYS = ["in:%d" % n for n in range(150)] + ["out:%d" % n for n in range(10)] + ["in:" + "x" * 3000]
TAGS, WORDS = ("red", "green", "blue"), ("fig", "jam", "tea", "rye")
FIELDS = "{0}g AS g TAG {0}n AS n NUMERIC {0}t AS t TEXT"
INDEXES = ["FT.CREATE hash PREFIX 1 in: SCHEMA " + FIELDS.format("") +
           " v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2",
           "FT.CREATE json ON JSON PREFIX 1 in: SCHEMA " + FIELDS.format("$.")]


def draw_document(rng):
    whole = {"g": rng.choice(TAGS), "n": rng.randrange(20), "t": " ".join(rng.sample(WORDS, 2))}
    return {name: whole[name] for name in rng.sample(sorted(whole), rng.choice((1, 2, 3, 3, 3)))}


def draw_write(rng, dumps):
    """Commands; some of them fail, as for a key of the other type."""
    k, other, document = rng.choice(KEYS), rng.choice(KEYS), draw_document(rng)
    pairs = [word for pair in document.items() for word in pair]
    field, value = pairs[:2]
    if rng.random() < 0.4:
        vector = ["v", struct.pack("<f", rng.randrange(1000))] * rng.randrange(2)
        return [["DEL", k], rng.choice([["HSET", k, *pairs, *vector],
                                        ["JSON.SET", k, "$", json.dumps(document)]])]
    return rng.choice([
        [["HSET", k, *pairs]], [["HSETNX", k, field, value]], [["HDEL", k, field]],
        [["HSET", k, "n", "many"]], [["HSET", k, "large", "x" * 100]], [["HINCRBY", k, "n", 1]],
        [["HINCRBYFLOAT", k, "n", 1]], [["HGETDEL", k, "FIELDS", 1, field]],
        [["HSETEX", k, "EX", 10**6, "FIELDS", 1, field, value]],
        [["HEXPIRE", k, rng.choice((0, 10**6)), "FIELDS", 1, field]],
        [["HGETEX", k, "PXAT", 1, "FIELDS", 1, field]], [["HPERSIST", k, "FIELDS", 1, field]],
        [["JSON.SET", k, "$." + field, json.dumps(value)]], [["JSON.DEL", k, "$." + field]],
        [["JSON.MERGE", k, "$", json.dumps(document)]], [["JSON.NUMINCRBY", k, "$.n", 1]],
        [["JSON.STRAPPEND", k, "$.t", '" rye"']], [["JSON.CLEAR", k]], [["JSON.DEL", k]],
        [["JSON.MSET", k, "$", json.dumps(document), other, "$", "{}"]],
        [["UNLINK", k]], [["SET", k, 1]], [["RENAME", k, other]], [["COPY", k, other, "REPLACE"]],
        [["MOVE", k, 1]], [["SELECT", 1], ["MOVE", k, 0], ["DEL", k], ["SELECT", 0]],
        [["EXPIRE", k, rng.choice((0, 10**6))]], [["PERSIST", k]],
        [["RESTORE", k, 0, rng.choice(dumps), "REPLACE"]], [["SUNIONSTORE", k, "nothing"]],
        [["SORT", "nothing", "STORE", k]], [["EVAL", "redis.call('DEL', ARGV[1])", 0, k]],
    ])


def scan(c):
    """{index: {key: document}}, read with plain commands."""
    names = [k for k in KEYS if k.startswith("in:")]
    replies = c.pipeline([[read, k] for k in names for read in ("HGETALL", "JSON.GET")])
    found = {"hash": {}, "json": {}}
    for key, pairs, text in zip(names, replies[::2], replies[1::2]):
        if isinstance(text, bytes):
            found["json"][key] = json.loads(text)
        elif pairs and isinstance(pairs, list):
            document = {f.decode(): struct.unpack("<f", v)[0] if f == b"v" else v.decode()
                        for f, v in zip(pairs[::2], pairs[1::2])}
            if document.get("n") != "many":
                found["hash"][key] = document
    return found


def draw_query(rng, depth=0):
    """Its text, and the same as a function of a document."""
    tag, word, low = rng.choice(TAGS), rng.choice(WORDS), rng.randrange(20)
    if depth == 2 or rng.random() < 0.4:
        return rng.choice([
            ("@g:{%s}" % tag, lambda d: d.get("g") == tag),
            ("@t:" + word, lambda d: word in d.get("t", "").split()),
            ("@n:[%d (%d]" % (low, low + 6), lambda d: low <= float(d.get("n", -1)) < low + 6)])
    (a, is_a), (b, is_b) = draw_query(rng, depth + 1), draw_query(rng, depth + 1)
    return rng.choice([("(%s) (%s)" % (a, b), lambda d: is_a(d) and is_b(d)),
                       ("(%s) | (%s)" % (a, b), lambda d: is_a(d) or is_b(d)),
                       ("-(%s)" % a, lambda d: not is_a(d))])


def compare(c, rng):
    found = scan(c)
    for index, documents in found.items():
        for text, matches in [("*", lambda d: True), *(draw_query(rng) for _ in range(4))]:
            expected = sorted(key for key, d in documents.items() if matches(d))
            assert sorted(searching.keys(c, index, text, "DIALECT", 2)) == expected, (index, text)
        assert searching.info(c, index)["num_docs"] == len(documents)
    nearest = c.command("FT.SEARCH", "hash", "*=>[KNN 5 @v $q AS d]", "PARAMS", 2, "q", bytes(4),
                        "RETURN", 1, "d", "DIALECT", 2)
    assert [float(row[1]) for row in nearest[2::2]] == \
        sorted(d["v"] ** 2 for d in found["hash"].values() if "v" in d)[:5]


def main():
    with harness.Kvstash() as server:
        connections = server.connect_all()
        c = connections[0]
        searching.play(c, "HSET h g red n 3", """JSON.SET j $ '{"t":"fig"}'""", *INDEXES)
        dumps = [c.command("DUMP", "h"), c.command("DUMP", "j")]
        for seed in range(harness.number(30)):
            rng = random.Random(seed)
            harness.remarks.append("round %d" % seed)
            for _ in range(rng.choice((1, 3, 8))):
                commands = [command for _ in range(rng.choice((1, 5, 60)))
                            for command in draw_write(rng, dumps)]
                if rng.random() < 0.3:
                    commands = [["MULTI"], *commands, ["EXEC"]]
                rng.choice(connections).pipeline(commands + [["FT.SEARCH", "hash", "*"]])
            if seed % 10 == 4:
                searching.play(c, "FT.DROPINDEX hash", "FT.DROPINDEX json", *INDEXES)
            if seed % 10 == 9:
                searching.play(c, "DEBUG RELOAD")
            compare(rng.choice(connections), rng)


harness.run(main)
