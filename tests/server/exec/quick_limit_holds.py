#!/usr/bin/python3
"""quick_limit_holds.py - maxmemory holds within a pipeline of short requests that take much
memory, also if a worker has no time of its own for eviction."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

LIMIT, BEYOND_MAX = 8 << 20, 1 << 20
FILL = "for i = 1, 40000 do redis.call('set', 's' .. i, string.rep('x', 180)) end"
TAKERS = {
    "filter": lambda key: ["BF.RESERVE", key, 0.01, 50000],
    "sketch": lambda key: ["CMS.INITBYDIM", key, 3000, 1],
    "string": lambda key: ["SETRANGE", key, 60000, "x"],
    "script": lambda key: ["EVAL", "redis.call('set', KEYS[1], string.rep('x', 60000))", 1, key],
}


def most_used(c, taker):
    commands = []
    for i in range(300):
        commands += [taker("new%d" % i)] + ([["INFO", "memory"]] if i % 20 == 19 else [])
    replies = c.pipeline(commands)
    assert not any(isinstance(r, harness.Error) for r in replies), replies
    return max(int(r.split(b"used_memory:")[1].split()[0]) for r in replies if isinstance(r, bytes))


def main():
    options = ("--maxmemory-policy", "allkeys-lru", "--maxmemory-eviction-tenacity", "0")
    with harness.Kvstash(*options, workers=1) as server, server.connect() as c:
        for name, taker in TAKERS.items():
            c.pipeline([["CONFIG", "SET", "maxmemory", 0], ["FLUSHALL"], ["EVAL", FILL, 0]])
            c.command("CONFIG", "SET", "maxmemory", LIMIT)
            harness.wait_for("the limit", lambda: int(server.info()["used_memory"]) <= LIMIT)
            most = most_used(c, taker)
            print("%s: at most %.1f MB" % (name, most / (1 << 20)))
            assert most <= LIMIT + BEYOND_MAX, (name, most)


harness.run(main)
