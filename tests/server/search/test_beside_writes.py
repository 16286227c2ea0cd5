#!/usr/bin/python3
"""Each row of a query is one state of its key, and passes the query, beside a writer."""
import os
import struct
import sys
import threading

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from searching import play, words  # noqa: E402

VECTOR = struct.pack("<2f", 1, 1)
COUNT = " GROUPBY 1 @text REDUCE COUNT 0 AS n"
# The index has `owner` and `title`, but neither `text` nor `note`. All four are always equal.
ONLY_ANN = [
    "FT.AGGREGATE i @owner:{ann} LOAD 1 @text" + COUNT,
    "FT.AGGREGATE i * FILTER '@owner==\"ann\"' LOAD 1 @text" + COUNT,
    "FT.AGGREGATE i * LOAD 2 @note @text FILTER '@note==\"ann\"'" + COUNT,
    "FT.AGGREGATE i @owner:{ann} LOAD * SORTBY 2 @turn ASC MAX 300",
    "FT.AGGREGATE i @owner:{ann} LOAD 1 @text WITHCURSOR COUNT 200",
    "FT.SEARCH i @owner:{ann} NOCONTENT WITHSORTKEYS SORTBY title DESC",
]


def write(c, count, turn):
    for first in range(0, count, 100):
        name = "ann" if (first // 100 + turn) % 2 else "bob"
        c.pipeline([["HSET", "d:%d" % n, "owner", name, "title", name, "text", name, "note", name,
                     "turn", turn * 7919 * n % 1000, "v", VECTOR]
                    for n in range(first, first + 100)])


def ask(c, line, *more):
    reply = c.command(*words(line), *more)
    assert not isinstance(reply, harness.Error), (line, reply)
    return reply


def rows_of(c, line):
    return [dict(zip(row[::2], row[1::2])) for row in ask(c, line)[1:]]


def check(c, count):
    for line in ONLY_ANN:
        assert "bob" not in str(ask(c, line)), line
    hybrid = ask(c, "FT.HYBRID i SEARCH @owner:{ann} VSIM @v $v FILTER @owner:{ann} LOAD 1 @text "
                 "PARAMS 2 v", VECTOR)
    assert "bob" not in str(hybrid), hybrid
    # A key that changes, and still matches, keeps its row.
    groups = rows_of(c, "FT.AGGREGATE i * LOAD 1 @text GROUPBY 2 @owner @text REDUCE COUNT 0 AS n")
    assert all(g[b"owner"] == g[b"text"] for g in groups), groups
    assert sum(int(g[b"n"]) for g in groups) == count, groups
    rows = rows_of(c, "FT.AGGREGATE i * APPLY @turn+1 AS next SORTBY 2 @turn ASC MAX 200 LOAD *")
    turns = [int(row[b"turn"]) for row in rows]
    assert len(turns) == 200 and turns == sorted(turns), turns
    assert all(int(row[b"next"]) == int(row[b"turn"]) + 1 for row in rows), rows


def store_cursor(c, _):
    cursor = ask(c, "FT.AGGREGATE i * LOAD * WITHCURSOR COUNT 10")[1]
    assert ask(c, "FT.CURSOR DEL i", cursor) == "OK"


def flood(c, count, turn):
    """Changes a row during nearly every try of a query."""
    c.pipeline([["HSET", "d:%d" % (n % count), "turn", n + turn] for n in range(20000)])


def beside_a_writer(reader, writer, count, rounds, change=write, query=check):
    def keep_writing():
        for turn in range(1, sys.maxsize):
            change(writer, count, turn)
            if done.is_set():
                return

    done = threading.Event()
    write(writer, count, 0)
    thread = threading.Thread(target=keep_writing)
    thread.start()
    try:
        for _ in range(rounds):
            query(reader, count)
    finally:
        done.set()
        thread.join()


def main():
    with harness.Kvstash("--workers", 2, "--search-timeout", 0) as server:
        reader, writer = server.connect_all()
        play(reader, "FT.CREATE i PREFIX 1 d: SCHEMA owner TAG title TEXT turn NUMERIC "
             "v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2")
        beside_a_writer(reader, writer, 200, 1000, flood, store_cursor)  # third tries
        beside_a_writer(reader, writer, 400, 50)  # short queries, which run again
        beside_a_writer(reader, writer, 10000, 3)  # long ones, which renew single rows


harness.run(main)
