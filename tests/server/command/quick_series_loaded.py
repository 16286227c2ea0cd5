#!/usr/bin/python3
"""quick_series_loaded.py - a load gives a time series the same samples, in hardly more memory than
it had. Otherwise a full server could not start from its own snapshot."""
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

LENGTHS = [*range(0, 42), 64, 65, 256, 257, 264, 265, 272, 273, 288, 289, 513, 530]
VALUES = {
    "constant": lambda i: 1,
    "thirds": lambda i: i / 3,
    "noise": lambda i: random.random(),
    "gaps": lambda i: "nan" if i % 7 == 6 else i,
}
SLACK = 1.125  # the allocator may give an entry a block that is larger by an eighth


def fill(c, key, length, value, encoding):
    assert c.command("TS.CREATE", key, "ENCODING", encoding) == "OK"
    times = list(range(1, length + 1))
    assert c.pipeline([("TS.ADD", key, i, str(value(i))) for i in times]) == times
    return key


def main():
    with harness.Kvstash() as server, server.connect() as c:
        keys = [
            fill(c, f"{name}:{encoding}:{length}", length, value, encoding)
            for name, value in VALUES.items()
            for encoding in ("COMPRESSED", "UNCOMPRESSED")
            for length in LENGTHS
        ]
        ranges = [("TS.RANGE", key, "-", "+") for key in keys]
        sizes = [("MEMORY", "USAGE", key) for key in keys]
        samples, before = c.pipeline(ranges), c.pipeline(sizes)
        assert c.command("DEBUG", "RELOAD") == "OK"
        assert c.pipeline(ranges) == samples
        grown = [
            (key, old, new)
            for key, old, new in zip(keys, before, c.pipeline(sizes))
            if new > old * SLACK
        ]
        assert not grown, grown


harness.run(main)
