#!/usr/bin/python3
"""A snapshot takes a large filter in pieces, and is exact wherever in a section's head one ends."""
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


harness.run(a_head_lies_across_two_pieces)
