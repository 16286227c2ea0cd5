#!/usr/bin/python3
"""A set of 64 floats or more has them as bytes too, and searches walk on those. Clients must not
see that: not in scores, files or digests, nor where the bytes are too coarse for the vectors."""
import math
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import released  # noqa: E402
from vector_sets import floats  # noqa: E402

DIMS, MEMBERS, QUERIES, NEAREST = 70, 800, 30, 10


def make(rng, spread):
    """Vectors around one centre; the smaller the spread, the more of them have the same bytes."""
    centre = [rng.gauss(0, 1) for _ in range(DIMS)]
    axes = [[rng.gauss(0, spread) for _ in range(DIMS)] for _ in range(4)]

    def one():
        weights = [rng.gauss(0, 1) for _ in axes]
        return floats([math.fsum([x, *(w * axis[i] for w, axis in zip(weights, axes))])
                       for i, x in enumerate(centre)])

    return [one() for _ in range(MEMBERS)], [one() for _ in range(QUERIES)]


def fill(c, key, vectors, first=0):
    """Some members are larger than a block."""
    adds = [("VADD", key, "FP32", v, i, "NOQUANT", "EF", 40, "SETATTR",
             '{"odd":%d,"text":"%s"}' % (i % 2, "x" * (9000 if i % 50 == 0 else 0)))
            for i, v in enumerate(vectors, first)]
    assert set(c.pipeline(adds)) == {1}


def check_searches(c, key, queries):
    """Nearly all results have a score that the exact search has too, to the last digit."""
    for options in (), ("FILTER", ".odd == 1"):
        right = 0
        for query in queries:
            ask = "VSIM", key, "FP32", query, "WITHSCORES", "COUNT", NEAREST, "EF", 20, *options
            found, truth = c.command(*ask)[1::2], c.command(*ask, "TRUTH")[1::2]
            assert found == sorted(found, key=float, reverse=True) and len(found) == NEAREST
            right += sum(score in truth for score in found)
        assert right >= 0.97 * QUERIES * NEAREST, (key, options, right)


def searches_are_exact(rng):
    with harness.Kvstash(workers=1) as server, server.connect() as c:
        for key, spread in ("wide", 1), ("tight", 0.004):
            vectors, queries = make(rng, spread)
            fill(c, key, vectors)
            check_searches(c, key, queries)
            digest = c.command("DEBUG", "DIGEST")
            assert c.command("DEBUG", "RELOAD") == "OK" and c.command("DEBUG", "DIGEST") == digest
            check_searches(c, key, queries)


def sets_of_the_release_go_on(rng):
    """They have no bytes until they are loaded or copied by DUMP."""
    vectors, queries = make(rng, 1)
    server = harness.Kvstash(workers=1)
    server.program = released.program("5a9b743c")
    with server:
        with server.connect() as c:
            adds = [("VADD", "old", "FP32", v, i, "NOQUANT", "EF", 40, "SETATTR", '{"odd":1}')
                    for i, v in enumerate(vectors[:400])]
            assert set(c.pipeline(adds)) == {1}
            digest, payload = c.command("DEBUG", "DIGEST-VALUE", "old"), c.command("DUMP", "old")
        server.kill_everything()
        server.program = harness.KVSTASH
        server.start()
        with server.connect() as c:
            assert c.command("RESTORE", "new", 0, payload) == "OK"
            assert c.command("DEBUG", "DIGEST-VALUE", "old", "new") == 2 * digest
            assert c.command("MEMORY", "USAGE", "new") > c.command("MEMORY", "USAGE", "old")
            for key in "old", "new":
                fill(c, key, vectors[400:], 400)
                check_searches(c, key, queries)
            assert c.command("VEMB", "old", 7, "RAW") == c.command("VEMB", "new", 7, "RAW")


def main():
    harness.case(searches_are_exact, random.Random(1))
    harness.case(sets_of_the_release_go_on, random.Random(2))


harness.run(main)
