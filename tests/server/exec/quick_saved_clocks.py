#!/usr/bin/python3
"""A snapshot keeps a key's idle time or frequency by the policy of its own database. That holds for
every form of key, also if it is the first one of the file or of its database."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

FIELDS = [word for n in range(400) for word in (n, "v" * 60)]
WRITES = (("SET", "short", "v"), ("SET", "k" * 9000, "v"), ("SET", "block", "v" * 8190),
          ("HSET", "chain", *FIELDS))
CLOCKS = {0: ("IDLETIME", 1000), 1: ("FREQ", 77), 2: ("IDLETIME", 1000)}
OPTIONS = ("--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lru", "--lfu-decay-time", 0,
           "--database-limit", "1 50mb allkeys-lfu")


def main():
    with harness.Kvstash(*OPTIONS) as server, server.connect() as c:
        for write in WRITES:
            key = write[1]
            payload = c.pipeline([write, ("DUMP", key), ("FLUSHALL",)])[1]
            for db, clock in CLOCKS.items():
                restore = "RESTORE", key, 0, payload, *clock
                assert c.pipeline([("SELECT", db), restore]) == ["OK", "OK"]
            assert c.command("DEBUG", "RELOAD") == "OK", key[:9]
            for db, (name, value) in CLOCKS.items():
                found = c.pipeline([("SELECT", db), ("OBJECT", name, key)])[1]
                assert 0.9 * value <= found <= 1.5 * value, (key[:9], db, found)


harness.run(main)
