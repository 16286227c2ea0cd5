#!/usr/bin/python3
"""allkeys-lrfu follows what is popular and prefers small values, also within a database's limit.
Batches of evictions are counted, announced and logged key by key."""
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import seeds  # noqa: E402

LIMIT = 4 << 20
PIPELINE = 25


def misses(clients, keys, size_of):
    """Reads the keys through all workers in turn, and stores those that are missing."""
    count = 0
    for turn, at in enumerate(range(0, len(keys), PIPELINE)):
        c, some = clients[turn % len(clients)], keys[at:at + PIPELINE]
        lengths = c.pipeline([["STRLEN", key] for key in some])
        missed = {key for key, length in zip(some, lengths) if length == 0}
        assert all(r == "OK" for r in c.pipeline([["SET", k, "v" * size_of(k)] for k in missed]))
        count += len(missed)
    return count


def follows_a_change(clients, rng):
    """Each phase's keys fit, so each key has to miss only once."""
    keys = [phase * 1000 + rng.randrange(1000) for phase in range(5) for _ in range(6000)]
    each = misses(clients, keys, lambda _: 2700) / len(set(keys))
    print("misses for each key: %.3f" % each)
    assert each < 1.25, each


def prefers_small_values(clients, rng):
    """A tenth of the keys has most of the bytes. LRU misses two of three reads."""
    def miss_ratio():
        keys = [10000 + rng.randrange(2000) for _ in range(8000)]
        return misses(clients, keys, lambda key: 500 if key % 10 else 60000) / len(keys)

    miss_ratio()
    ratio = miss_ratio()
    print("miss ratio with two sizes: %.3f" % ratio)
    assert ratio < 0.3, ratio


def counts_uses(c):
    c.command("SET", "counted", "v")
    assert c.command("OBJECT", "FREQ", "counted") == 1
    c.command("GET", "counted")
    assert c.command("OBJECT", "FREQ", "counted") == 2
    c.pipeline([["GET", "counted"]] * 1000)
    assert c.command("OBJECT", "FREQ", "counted") == 32
    assert isinstance(c.command("OBJECT", "IDLETIME", "counted"), harness.Error)


def batches_report_each_key(server, c, ears):
    names = [b"k%d" % i for i in range(6000)]
    c.pipeline([["SET", name, "v" * 200] for name in names])
    ears.command("SUBSCRIBE", "__keyevent@0__:evicted")
    c.command("CONFIG", "SET", "maxmemory", 1)
    assert sorted(ears.read()[2] for _ in names) == sorted(names)
    harness.wait_for("all are counted",
                     lambda: int(server.info("stats")["evicted_keys"]) == len(names))
    c.command("CONFIG", "SET", "maxmemory", 0)
    assert c.command("DEBUG", "LOADAOF") == "OK"
    assert c.command("DBSIZE") == 0


def main():
    rng = random.Random(seeds.SEED)
    for options in (("--maxmemory", str(LIMIT), "--maxmemory-policy", "allkeys-lrfu"),
                    ("--database-limit", "0 %d allkeys-lrfu" % LIMIT)):
        with harness.Kvstash(*options) as server:
            clients = server.connect_all()
            counts_uses(clients[0])
            follows_a_change(clients, rng)
            prefers_small_values(clients, rng)
            for c in clients:
                c.close()
    with harness.Kvstash("--appendonly", "yes", "--maxmemory-policy", "allkeys-lru",
                         "--notify-keyspace-events", "Ee") as server:
        with server.connect() as c, server.connect() as ears:
            batches_report_each_key(server, c, ears)


harness.run(main)
