#!/usr/bin/python3
"""A snapshot at two borders: where a piece of a large filter ends inside a section's head, and
where no client may take another span. Arguments name cases."""
import itertools
import os
import re
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from cold_values import send  # noqa: E402

PIECE, HEAD = 8192, 64  # SHM_BLOB_LEAF, TYPE_FLAT_HEAD


def a_head_lies_across_two_pieces():
    """The second layer's head comes after two heads and the first layer's bits."""
    with harness.Kvstash(workers=1, region_size=64 << 20) as server:
        keys = {}
        for capacity in range(1300, 1600):
            key = "bloom:%d" % capacity
            _, facts = send(server, [("BF.RESERVE", key, 1e-9, capacity), ("BF.DEBUG", key)])
            before_border = PIECE - 2 * HEAD - int(re.search(rb"bytes:(\d+)", facts[1])[1])
            if 0 <= before_border <= HEAD and keys.setdefault(before_border, key) == key:
                send(server, [("BF.MADD", key, *range(capacity + 9))])
                assert server.command("BF.INFO", key, "FILTERS") == [2]
        assert sorted(keys) == list(range(0, HEAD + 1, 8)), keys
        dumps = [("DUMP", key) for key in keys.values()]
        before = send(server, dumps)
        assert server.command("SAVE") == "OK"
        server.stop()
        server.start()
        assert send(server, dumps) == before


def the_walk_takes_spans_that_clients_cannot():
    """It copies the entry of each large value. RENAME has used up all blocks of that size."""
    def long_name(n):
        return "%0900d" % n

    for_renaming = range(100, 6000)
    with harness.Kvstash("--shards", 1, workers=1, region_size=24 << 20) as server:
        send(server, [("SET", long_name(n), "x" * 20000) for n in range(40)])
        send(server, [("SET", n, "sixteen bytes...") for n in for_renaming])
        with server.connect() as c:
            for n in itertools.count():
                if c.command("SET", "filler:%d" % n, "x" * 60000) != "OK":
                    break
            replies = [c.command("RENAME", n, long_name(n)) for n in for_renaming]
            assert all(reply == "OK" or reply.text.startswith("OOM") for reply in replies)
            assert replies.count("OK") < len(replies), "the region has room left"
            assert c.command("SAVE") == "OK"


def main():
    for case in a_head_lies_across_two_pieces, the_walk_takes_spans_that_clients_cannot:
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            harness.case(case)


harness.run(main)
