#!/usr/bin/python3
"""Long scripts that write many small keys use the room that earlier ones have left. Each once took
new spans for every size in every shard, and 53 MB of data filled a region of 4 GB."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

MB = 1 << 20
SCRIPTS, KEYS = 30, 100
SCRIPT = """for i = ARGV[1] * %d, ARGV[1] * %d + %d do
    for n = 1, 30 + i %% 40 do redis.call(%%s) end
end""" % (KEYS, KEYS, KEYS - 1)
WRITES = ("'TS.ADD', i, n, n / 4, 'LABELS', 'id', i", "'HSET', i, n, n", "'RPUSH', i, n",
          "'APPEND', i, 'text'")


def lent_bytes(server):
    info = server.info("memory")
    return int(info["region_committed_bytes"]) - int(info["region_free_bytes"])


def main():
    for write in WRITES:
        with harness.Kvstash(workers=1, region_size=1 << 30) as server, server.connect() as c:
            script = SCRIPT.replace("%s", write)
            assert c.pipeline([["EVAL", script, 0, i] for i in range(5)]) == [None] * 5
            before = lent_bytes(server)  # with a span of each size in each shard
            for i in range(5, SCRIPTS):
                assert c.command("EVAL", script, 0, i) is None
            grown = lent_bytes(server) - before
            print("%d MB more for %s" % (grown // MB, write))
            assert grown < 32 * MB


harness.run(main)
