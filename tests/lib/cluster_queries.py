"""cluster_queries.py - documents, series and 200 queries that a cluster must answer as one server.

Keys are written once and in the order of their names, so one server orders equal rows as a cluster
does, and has no dead documents in its scores. Numbers are whole, so sums are exact.
"""
import json
import random
import shlex
import struct

import harness
import seeds

WORDS = "tea teas team green black water hot cold leaf leaves cup pot brew brewing milk".split()
SCORERS = "BM25STD BM25STD.TANH BM25STD.NORM BM25 TFIDF TFIDF.DOCNORM DISMAX DOCSCORE".split()
TAG = "{moves}"  # a third of all keys have its slot
DOCUMENTS = 150
DEFINITIONS = [line.split() for line in (
    "FT.CREATE docs PREFIX 1 doc: SCHEMA title TEXT WEIGHT 2 SORTABLE body TEXT kind TAG "
    "n NUMERIC SORTABLE v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2",
    "FT.CREATE json ON JSON PREFIX 1 json: SCHEMA $.t AS t TEXT $.n AS n NUMERIC $.b AS b TAG",
    "FT.SYNUPDATE docs vessels cup pot",
    "FT.ALIASADD live docs")]
KNN = "'({q})=>[KNN 9 @v $v AS d]' PARAMS 2 v VECTOR DIALECT 2"
HYBRID = "FT.HYBRID docs SEARCH {w} SCORER {s} YIELD_SCORE_AS text VSIM @v $v"
TEMPLATES = [
    "FT.SEARCH docs '{q}'",
    "FT.SEARCH live '{q}' WITHSCORES SCORER {s} LIMIT {n} 12 NOCONTENT",
    "FT.SEARCH docs '{w}|{p}*' WITHSCORES SCORER {s} NOCONTENT",
    "FT.SEARCH docs '{w}|rare' WITHSCORES SCORER BM25STD.NORM SORTBY n NOCONTENT",
    "FT.SEARCH docs '{q}' SORTBY n {o} WITHSORTKEYS LIMIT {n} 7 RETURN 2 n kind",
    "FT.SEARCH docs '{q}' SORTBY title {o} WITHSCORES RETURN 1 title HIGHLIGHT",
    "FT.SEARCH docs '{q}' SORTBY body {o} NOCONTENT",
    "FT.SEARCH docs '{q}' LIMIT 0 0",
    "FT.SEARCH docs " + KNN + " RETURN 1 d WITHSCORES SCORER {s}",
    "FT.SEARCH docs " + KNN + " SORTBY n {o} LIMIT 2 4",
    "FT.SEARCH docs " + KNN + " LIMIT 0 0",
    "FT.SEARCH json {w} SORTBY n {o} DIALECT 3",
    "FT.SEARCH docs '@nowhere:[{n}'",
    "FT.AGGREGATE docs '{q}' LOAD * LIMIT {n} 5",
    "FT.AGGREGATE docs '{q}' LOAD 2 __key kind",
    "FT.AGGREGATE docs '{q}' ADDSCORES SCORER {s} LOAD 1 __key SORTBY 2 @__score {o} MAX 8",
    "FT.AGGREGATE docs '@n:[0 99]' APPLY @n*2 AS m FILTER @m>{n} SORTBY 2 @m {o} LIMIT 3 9",
    "FT.AGGREGATE docs '{q}' GROUPBY 1 @kind REDUCE COUNT 0 REDUCE SUM 1 @n REDUCE AVG 1 @n "
    "REDUCE MIN 1 @n REDUCE MAX 1 @n SORTBY 2 @kind {o}",
    "FT.AGGREGATE docs '{q}' GROUPBY 1 @kind REDUCE QUANTILE 2 @n 0.5 REDUCE TOLIST 1 @n "
    "REDUCE COUNT_DISTINCT 1 @title REDUCE FIRST_VALUE 1 @body",
    "FT.AGGREGATE docs '{q}' GROUPBY 1 @n REDUCE COUNT 0 AS c GROUPBY 0 REDUCE MAX 1 @c",
    "FT.AGGREGATE docs * APPLY 'split(@body, \" \")' AS w GROUPBY 1 @w REDUCE AVG 1 @n "
    "SORTBY 2 @w {o}",
    "FT.AGGREGATE docs '{q}' SORTBY 2 @n {o} MAX 20 GROUPBY 1 @kind REDUCE COUNT 0",
    "FT.AGGREGATE docs " + KNN + " LOAD 1 title",
    "FT.AGGREGATE docs " + KNN + " GROUPBY 1 @kind REDUCE MIN 1 @d",
    "FT.AGGREGATE json {w} LOAD * SORTBY 4 @b ASC @n {o} DIALECT 3",
    HYBRID + " PARAMS 2 v VECTOR",
    HYBRID + " KNN 2 K 5 COMBINE LINEAR 2 WINDOW 8 LOAD 2 @title @__score PARAMS 2 v VECTOR",
    "FT.PROFILE docs SEARCH QUERY '{q}' NOCONTENT",
    "FT.SPELLCHECK docs '{p}x rare teq' DISTANCE 2 TERMS INCLUDE words" + TAG.join("{}"),
    "FT.SPELLCHECK docs 'tee {w}s' TERMS EXCLUDE words" + TAG.join("{}"),
    "FT.TAGVALS docs kind",
    "FT.INFO docs",
    "TS.QUERYINDEX all=1 room!={r}",
    "TS.QUERYLABELS VALUES room",
    "TS.MGET WITHLABELS FILTER room={r}",
    "TS.MGET SELECTED_LABELS room none FILTER all=1",
    "TS.MRANGE {n} + FILTER room={r}",
    "TS.MREVRANGE - + COUNT 2 AGGREGATION avg 4 WITHLABELS FILTER all=1",
    "TS.MRANGE - + WITHLABELS FILTER all=1 GROUPBY room REDUCE sum",
    "TS.MREVRANGE - + COUNT 3 AGGREGATION max 3 FILTER all=1 GROUPBY all REDUCE avg",
]


def vector(rng):
    return struct.pack("<2f", rng.randrange(30), rng.randrange(30))


def writes():
    """Commands whose second word is their key."""
    rng = random.Random(seeds.SEED)
    yield "FT.DICTADD", "words" + TAG, "tee", "tea", "cupboard"
    for i in range(DOCUMENTS):
        name = "%03d%s" % (i, TAG * (i % 3 == 0))
        title, body = (" ".join(rng.choices(WORDS, k=rng.randint(1, most))) for most in (2, 9))
        yield ("HSET", "doc:" + name, "title", title, "body", body + " rare" * (i == 7),
               "kind", rng.choice("abcd"), "v", vector(rng),
               *("n", rng.randrange(20)) * (i % 9 > 0))
        if i < 24:
            yield "JSON.SET", "json:" + name, "$", json.dumps({"t": body, "n": i % 5, "b": i < 9})
            yield "TS.CREATE", "ts:" + name, "LABELS", "all", 1, "room", i % 4
            for time in sorted(rng.sample(range(16), i % 6)):
                yield "TS.ADD", "ts:" + name, time, rng.randrange(100)


def queries():
    rng = random.Random(seeds.SEED)
    for template in TEMPLATES * 5:
        a, b = rng.sample(WORDS, 2)
        query = rng.choice(["*", a, f"{a} {b}", f"{a}|{b}", f"{a} -{b}", f"%{a}%", a[:2] + "*",
                            f"@kind:{{a|b}} ~{a}", f"@n:[3 12] @body:{a}", f'"{a} {b}"'])
        line = template.format(q=query, w=a, p=b[:2], s=rng.choice(SCORERS), n=rng.randrange(12),
                               o=rng.choice(["ASC", "DESC"]), r=rng.randrange(4))
        yield [vector(rng) if word == "VECTOR" else word for word in shlex.split(line)]


def answer(connection, query):
    """Its reply, without times and the sizes of segments."""
    if query[0] not in ("FT.PROFILE", "FT.HYBRID", "FT.INFO"):
        connection.send(*query)
        return connection.read_raw()
    reply = connection.command(*query)
    if isinstance(reply, harness.Error):
        return reply
    if isinstance(reply, dict):
        reply = list(reply.values())
        return reply[:{"FT.PROFILE": 1, "FT.HYBRID": 3, "FT.INFO": 5}[query[0]]]
    return reply[:{"FT.PROFILE": 1, "FT.HYBRID": 6, "FT.INFO": 10}[query[0]]]


def must(connection, *words):
    reply = connection.command(*words)
    assert not isinstance(reply, harness.Error), (words, reply)
    return reply


class Expected:
    """The answers of one server, by version of the protocol."""

    def __init__(self):
        self.queries = list(queries())
        self.answers = {}
        with harness.Kvstash("--search-timeout", 0, workers=1) as one, one.connect() as c:
            for reply in c.pipeline([*DEFINITIONS, *writes()]):
                assert not isinstance(reply, harness.Error), reply
            for version in 2, 3:
                must(c, "HELLO", version)
                self.answers[version] = [answer(c, q) for q in self.queries]
        for query, reply in zip(self.queries, self.answers[2]):
            failed = isinstance(reply, harness.Error) or reply[:1] == b"-"
            assert failed == ("nowhere" in str(query)), (query, reply)

    def check(self, server, version=2, count=None):
        with server.connect() as c:
            must(c, "HELLO", version)
            for query, wanted in zip(self.queries[:count], self.answers[version]):
                got = answer(c, query)
                assert got == wanted, "%r\n cluster %r\n one     %r" % (query, got, wanted)
