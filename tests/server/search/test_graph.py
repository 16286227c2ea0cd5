#!/usr/bin/python3
"""The graph of an HNSW field: recall, filters, fresh writes, deletions, kills, and memory.

    tests/server/search/test_graph.py [DEATHS]
    tests/server/search/test_graph.py placeholders [SEEDS]

A query uses the graph only where that is cheaper than a scan, so the index needs some thousand
vectors. They lie in a space of few dimensions, as real ones do. The judge is the scan that
HYBRID_POLICY ADHOC_BF asks for, and the test checks that one by its own arithmetic.
`placeholders` shows that equal vectors do not lower the recall.
"""
import json
import math
import os
import random
import signal
import struct
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import searching  # noqa: E402
from searching import info, play  # noqa: E402

KEYS, K, SCAN = 7000, 10, "HYBRID_POLICY ADHOC_BF"
FIELDS = {"cosine": ("COSINE", 64, 8), "euclid": ("L2", 8, 8), "product": ("IP", 64, 8),
          "poor": ("L2", 64, 4)}  # metric, dimensions, M
rng = random.Random(1)


def vector():
    return [rng.gauss(0, 1) for _ in range(8)]


def blob(numbers, field):
    """The field "poor" has noise, in which a small graph must miss some of the nearest."""
    if field == "poor":
        return struct.pack("64f", *struct.unpack("64b", rng.randbytes(64)))
    return struct.pack("8f", *numbers) * (FIELDS[field][1] // 8)


def create(c, fields):
    play(c, "FT.CREATE i PREFIX 1 k: SCHEMA n NUMERIC " + " ".join(
        "%s VECTOR HNSW 10 TYPE FLOAT32 DISTANCE_METRIC %s DIM %d M %d EF_CONSTRUCTION %d" % (
            name, *FIELDS[name], 4 if name == "poor" else 24) for name in fields))


def write(number, numbers, fields=("cosine",)):
    values = [x for field in fields for x in (field, blob(numbers, field))]
    return ["HSET", "k:%d" % number, "n", number, *values]


def question(field, asked, passes="*", options="", k=K):
    return ["FT.SEARCH", "i", "(%s)=>[KNN %d @%s $q %s AS d]" % (passes, k, field, options),
            "RETURN", 1, "d", "LIMIT", 0, k, "PARAMS", 2, "q", asked, "DIALECT", 2, "TIMEOUT", 0]


def rows(reply):
    assert isinstance(reply, list), reply
    return [(int(key[2:][-9:]), float(row[1])) for key, row in zip(reply[1::2], reply[2::2])]


def recall(c, field, passes="*", options=""):
    found = 0
    for _ in range(20):
        asked = blob(vector(), field)
        got, exact = (rows(c.command(*question(field, asked, passes, o))) for o in (options, SCAN))
        assert len(set(got)) == K and got == sorted(got, key=lambda row: row[1]), got
        found += len(set(got) & set(exact))
    return found / (20 * K)


def wait_linked(c):
    harness.wait_for("all is linked", lambda: info(c, "i")["unlinked_vectors"] == 0)


def graph_mb(c):
    return float(info(c, "i")["vector_index_sz_mb"])


def metrics(c, data):
    def product(a, b):
        return sum(x * y for x, y in zip(a, b))

    asked = vector()
    for field, distance in (
            ("euclid", lambda v: math.dist(v, asked) ** 2),
            ("product", lambda v: 1 - 8 * product(v, asked)),
            ("cosine", lambda v: 1 - product(v, asked) / math.hypot(*v) / math.hypot(*asked))):
        right = sorted((distance(v), n) for n, v in data.items())[:K]
        got = rows(c.command(*question(field, blob(asked, field), options=SCAN)))
        assert [n for n, _ in got] == [n for _, n in right], (field, got, right)
        assert all(math.isclose(a[1], b[0], abs_tol=1e-4) for a, b in zip(got, right)), field
        assert recall(c, field) > 0.9, field
    assert recall(c, "poor") < 0.9 and recall(c, "poor", options="EF_RUNTIME 500") == 1
    assert recall(c, "poor", options="EF_MIN 1") < 0.9  # and still K rows
    assert recall(c, "poor", options="EF_MIN 500") == 1


def filters(c):
    """A broad filter goes with the graph, and a narrow one is scanned."""
    assert recall(c, "cosine", "@n:[200 +inf]") > 0.9 and recall(c, "poor", "@n:[200 +inf]") < 0.9
    assert recall(c, "poor", "@n:[0 999]") == 1
    assert recall(c, "poor", "-@n:[20 +inf]") == 1  # it looks broad until the graph has answered


def fresh_writes(c, data):
    """Each is found by the next query, in a transaction too, and the old vector no longer is."""
    for n in rng.sample(range(KEYS), 30):
        old, data[n] = blob(data[n], "cosine"), vector()
        ask = question("cosine", blob(data[n], "cosine"))
        *_, (_, inside), new, former = c.pipeline(
            [["MULTI"], write(n, data[n]), ask, ["EXEC"], ask, question("cosine", old)])
        assert rows(inside)[0][0] == rows(new)[0][0] == n and rows(former)[0][1] > 1e-4


def deletions(c, data):
    """All that the graph has near a place goes; then nearly all else, and the memory with it."""
    asked = blob(vector(), "cosine")
    near = [n for n, _ in rows(c.command(*question("cosine", asked, options=SCAN, k=100 + K)))]
    c.command("DEL", *("k:%d" % n for n in near[:100]))
    assert [n for n, _ in rows(c.command(*question("cosine", asked)))] == near[100:]
    before = graph_mb(c)
    c.command("DEL", *("k:%d" % n for n in data if n % 2))
    harness.wait_for("the garbage is swept", lambda: graph_mb(c) < 0.7 * before)


def deaths(server, c, data):
    """Two clients swap keys, which changes no distance, while the indexer is killed."""
    def swap_and_ask(connection, _):
        a, b, n = rng.sample(range(KEYS), 3)
        reply = connection.pipeline([
            ["MULTI"], ["RENAME", "k:%d" % a, "spare"], ["RENAME", "k:%d" % b, "k:%d" % a],
            ["RENAME", "spare", "k:%d" % b], ["EXEC"],
            question("euclid", blob(data[n], "euclid"), options="EF_RUNTIME 70"),
            question("cosine", blob(data[a], "cosine"))])
        found.extend(len(rows(r)) == K and rows(r)[0][1] < 1e-5 for r in reply[-2:])

    found = []
    create(c, ["cosine", "euclid"])
    with harness.Beside(server, swap_and_ask) as one, harness.Beside(server, swap_and_ask) as two:
        for death in range(harness.number(4)):
            harness.wait_for("clients go on", lambda due=len(found) + 20: (
                one.error or two.error or len(found) > due))
            pid = searching.wait_indexer(server)
            os.kill(pid, signal.SIGKILL)
            harness.wait_for("its successor", lambda: searching.wait_indexer(server) != pid)
            if death == 1:
                harness.wait_for("most is linked", lambda: info(c, "i")["unlinked_vectors"] < 1000)
    assert sum(found) > 0.98 * len(found), (sum(found), len(found))
    wait_linked(c)
    server.kill_everything()
    server.start()
    with server.connect() as again:
        assert info(again, "i")["unlinked_vectors"] == 0 and recall(again, "cosine") > 0.9
    server.check_region()


def several_vectors(c):
    """Each vector of a JSON document is a member. A key may be longer than a block."""
    play(c, "FT.CREATE i ON JSON SCHEMA $[*] AS cosine VECTOR HNSW 8 TYPE FLOAT32 DIM 64 "
         "DISTANCE_METRIC COSINE EF_CONSTRUCTION 24")
    some = {n: [vector() for _ in range(3)] for n in range(10)}
    filler = ["JSON.SET", "k:" + "0" * 9000 + "99", "$", json.dumps([vector() * 8])]
    c.pipeline([filler] + [["JSON.SET", "k:%d" % n, "$", json.dumps(
        [v * 8 for v in some.get(n, [[round(9 * x) for x in vector()]])])] for n in range(5500)])
    wait_linked(c)
    for n, vectors in some.items():
        found = rows(c.command(*question("cosine", blob(vectors[n % 3], "cosine"))))
        assert found[0][0] == n and found[0][1] < 1e-6 and len(dict(found)) == K, found
    asked = blob(json.loads(filler[3])[0][:8], "cosine")
    assert c.command(*question("cosine", asked))[1] == filler[1].encode()


def placeholders(c):
    """Many equal vectors, which come first, do not cut searches off from the others."""
    create(c, ["euclid"])
    c.pipeline([write(n, [0] * 8, ["euclid"]) for n in range(300)])
    wait_linked(c)
    c.pipeline([write(n, vector(), ["euclid"]) for n in range(300, 6000)])
    wait_linked(c)
    assert recall(c, "euclid") > 0.9


def copies(c):
    """Equal vectors are one member, which stays while any of its documents lives."""
    def nearest(numbers, *clauses):
        return rows(c.command(*question("euclid", blob(numbers, "euclid"), *clauses)))

    create(c, ["euclid"])
    different = [vector() for _ in range(300)]
    c.pipeline([write(n, v, ["euclid"]) for n, v in enumerate(different)])
    wait_linked(c)
    size = graph_mb(c)
    c.pipeline([write(n, different[0 if n < 700 else n % 300], ["euclid"])
                for n in range(300, 7500)])
    wait_linked(c)
    assert graph_mb(c) < 1.5 * size
    asked = [vector() for _ in range(50)]
    assert sum(nearest(v)[-1][1] == nearest(v, "*", SCAN)[-1][1] for v in asked) >= 48
    late = nearest(different[0], "@n:[600 +inf]")  # hundreds of copies fail the filter first
    assert len(late) == K and all(n >= 600 and distance == 0 for n, distance in late), late
    c.command("DEL", *("k:%d" % n for n in range(700)))
    assert [distance for _, distance in nearest(different[0])] == [0] * K


def cache(server, c):
    """At maxmemory the graph loses what is evicted, so the cache keeps its size."""
    def fill(first):
        c.pipeline([write(n, vector()) for n in range(first, first + 1500)])
        wait_linked(c)
        return c.command("DBSIZE")

    create(c, ["cosine"])
    fill(0)
    play(c, "CONFIG SET maxmemory-policy allkeys-random maxmemory " + server.info()["used_memory"])
    before, sizes = graph_mb(c), [fill(1500 * step) for step in range(1, 5)]
    assert int(server.info()["evicted_keys"]) > 0 and min(sizes) > 700, sizes
    harness.wait_for("the graph is as large as its keys need",
                     lambda: graph_mb(c) / c.command("DBSIZE") < 1.3 * before / 1500)


def placeholders_by_seed():
    """Each seed gets a new server, because the region's secret decides the members' levels."""
    for seed in range(harness.number(50)):
        rng.seed(seed)
        with harness.Kvstash() as server, server.connect() as c:
            placeholders(c)


def main():
    data = {n: vector() for n in range(KEYS)}
    with harness.Kvstash(workers=2) as server, server.connect() as c:
        cache(server, c)
        play(c, "FLUSHALL", "CONFIG SET maxmemory 0")
        several_vectors(c)
        play(c, "FLUSHALL")
        placeholders(c)
        play(c, "FLUSHALL")
        copies(c)
        play(c, "FLUSHALL")
        create(c, FIELDS)
        c.pipeline([write(n, v, FIELDS) for n, v in data.items()])
        assert recall(c, "cosine") > 0.9  # whatever is linked by now
        wait_linked(c)
        metrics(c, data)
        filters(c)
        fresh_writes(c, data)
        deletions(c, data)
        server.check_region()
        play(c, "FT.DROPINDEX i")
        c.pipeline([write(n, v, ["cosine", "euclid"]) for n, v in data.items()])
        deaths(server, c, data)


harness.run(placeholders_by_seed if "placeholders" in sys.argv else main)
