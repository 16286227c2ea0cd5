#!/usr/bin/python3
"""A load reports its progress also inside one large value, and among a few large keys."""
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

MEMBERS = 150000


def progress_rises(keys):
    with harness.Kvstash("--key-load-delay", 10000, check=False) as server:
        with server.connect() as c:
            c.command("DEBUG", "POPULATE", 100)
            for first in range(0, MEMBERS, 1000):
                words = (w for i in range(1000) for w in (first + i, random.randbytes(130)))
                assert c.command("ZADD", first // 1000 % keys, *words) == 1000
            assert c.command("SAVE") == "OK"
        server.stop()
        server.ready = ""  # start() returns at the first reply
        server.start()
        seen = []

        def has_loaded():
            info = server.info("persistence")
            seen.append(float(info.get("loading_loaded_perc", 100)))
            return info["loading"] == "0"

        harness.wait_for("the load", has_loaded)
        assert seen == sorted(seen) and len({p for p in seen if 1 < p < 99}) >= 2, seen
        assert sum(server.command("ZCARD", key) for key in range(keys)) == MEMBERS


def main():
    harness.case(progress_rises, 1)
    harness.case(progress_rises, 150)


harness.run(main)
