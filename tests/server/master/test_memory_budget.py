#!/usr/bin/python3
"""A server stays within a memory limit that the kernel enforces, whatever its settings and load.

Each round draws a container, settings and clients. It fills the server, switches features on before
or after that, and goes on writing through a save. The kernel must kill nothing, no client may be
closed, a cache refuses no write, and the items of INFO add up to what the kernel counts.

    test_memory_budget.py           2 rounds of up to 160 MiB
    test_memory_budget.py 50        50 rounds of up to 1 GiB
    test_memory_budget.py 50 17     only round 17 of these
"""
import contextlib
import dataclasses
import math
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import contained  # noqa: E402
import harness  # noqa: E402
import seeds  # noqa: E402

MB = 1 << 20
VALUE_MAX = 5 * MB
IN_FLIGHT_PART = 16  # of the limit: docs/memory.md promises clients that much in a full server
NOISE = random.Random(0).randbytes(VALUE_MAX)
FEATURES = "log", "replica", "compression"


@dataclasses.dataclass
class Round:
    limit_mb: int
    workers: int
    policy: str
    maxmemory_mb: int
    early: list  # features that are on from the start
    late: list  # and those that the full server gets
    clients: int
    value_bytes: int
    save_mb_per_s: int  # 0: as fast as it can


def draw(chance, most_mb):
    def spread(low, high):
        return round(math.exp(chance.uniform(math.log(low), math.log(high))))

    limit_mb = chance.choice((128, spread(128, most_mb), spread(128, most_mb)))
    value_bytes = chance.choice((spread(1000, 100000), spread(100000, VALUE_MAX)))
    when = {name: chance.choice(("never", "early", "late")) for name in FEATURES}
    return Round(
        limit_mb, chance.randint(1, 8),
        chance.choice(("allkeys-lru", "allkeys-lrfu", "volatile-lru", "noeviction")),
        chance.choice((0, 0, limit_mb // 2)),
        [name for name in FEATURES if when[name] == "early"],
        [name for name in FEATURES if when[name] == "late"],
        min(spread(1, 64), limit_mb * MB // IN_FLIGHT_PART // value_bytes), value_bytes,
        chance.choice((0, 20, 50)))


class Load:
    """All clients write at once, and read their last value."""

    def __init__(self, server, plan, stack):
        self.clients = [stack.enter_context(server.connect()) for _ in range(plan.clients)]
        self.plan, self.keys, self.refused = plan, 0, 0
        self.batch = max(1, MB // plan.value_bytes // plan.clients)

    def value(self, key):
        size = self.plan.value_bytes - key * 7919 % (self.plan.value_bytes // 4)
        start = key * 4099 % MB
        return NOISE[start:start + size * 3 // 4].ljust(size)

    def step(self, key_of):
        sent = []
        for c in self.clients:
            keys = [key_of() for _ in range(self.batch)]
            sets = (harness.encode("SET", key, self.value(key), "EX", 86400) for key in keys)
            c.send_raw(b"".join(sets) + harness.encode("GET", keys[-1]))
            sent.append(keys)
        for c, keys in zip(self.clients, sent):
            for reply in [c.read() for _ in keys]:
                if reply != "OK":
                    assert self.plan.policy == "noeviction" and reply.text.startswith("OOM"), reply
                    self.refused += 1
            assert c.read() in (None, self.value(keys[-1])), "a wrong value"

    def new_key(self):
        self.keys += 1
        return self.keys

    def fill(self, server):
        while not self.refused and server.info("stats")["evicted_keys"] == "0":
            for _ in range(4):
                self.step(self.new_key)

    def churn(self, chance, megabytes):
        """Replaces old keys and adds new ones."""
        step_bytes = self.batch * self.plan.clients * self.plan.value_bytes
        for _ in range(1 + megabytes * MB // step_bytes):
            self.step(lambda: chance.choice((self.new_key, lambda: chance.randint(1, self.keys)))())


def is_accepted(server, parameter):
    reply = server.command("CONFIG", "SET", parameter, "yes")
    assert reply == "OK" or "kb of memory" in reply.text, reply
    return reply == "OK"


def switch_on(server, plan, features, stack):
    """Returns the replicas. Their container has the same size, or twice that for plain values."""
    for name, parameter in ("log", "appendonly"), ("compression", "cold-compression"):
        if name in features:
            harness.wait_for("memory for " + parameter, lambda p=parameter: is_accepted(server, p))
    if "replica" not in features:
        return []
    limit_mb = plan.limit_mb * (2 if "compression" in plan.early + plan.late else 1)
    replica = contained.Contained(limit_mb * MB, "--replicaof", "127.0.0.1", server.port,
                                  workers=plan.workers, check=False)
    return [stack.enter_context(replica)]


def files_rest(server):
    info = server.info("persistence")
    return all(info[name] == "0" for name in (
        "rdb_bgsave_in_progress", "aof_rewrite_in_progress", "aof_rewrite_scheduled"))


def items_add_up(server):
    info = server.info("memory")
    items = {name[7:]: int(n) for name, n in info.items() if name.startswith("budget_")}
    assert items.pop("limit") == sum(items.values()), info
    assert min(n for name, n in items.items() if name != "spare") >= 0, info
    measured = int(info["used_memory_rss"]) - items["page_tables"]
    return abs(measured - server.unreclaimable_bytes()) <= 3 * MB


def play(plan, chance):
    options = ("--maxmemory", plan.maxmemory_mb * MB, "--maxmemory-policy", plan.policy,
               "--rdbcompression", "no")
    server = contained.Contained(plan.limit_mb * MB, *options, workers=plan.workers, check=False)
    with server, contextlib.ExitStack() as stack:
        server.spread_clients()
        replicas = switch_on(server, plan, plan.early, stack)
        load = Load(server, plan, stack)
        load.fill(server)
        replicas += switch_on(server, plan, plan.late, stack)
        delay_us = plan.value_bytes // plan.save_mb_per_s if plan.save_mb_per_s else 0
        assert server.command("CONFIG", "SET", "rdb-key-save-delay", delay_us) == "OK"
        server.command("BGSAVE", "SCHEDULE")  # refused if a replica has begun one
        load.churn(chance, plan.limit_mb // 2)
        server.command("CONFIG", "SET", "rdb-key-save-delay", 0)
        harness.wait_for("the end of the snapshots", lambda: files_rest(server))
        for replica in replicas:
            harness.wait_for("the replica has all keys",
                             lambda r=replica: r.command("DBSIZE") == server.command("DBSIZE"))
        info = server.info("persistence", "memory")
        assert info["aof_enabled"] == "01"["log" in plan.early + plan.late]
        assert info["aof_last_write_status"] == "ok"
        if "budget_limit" in info:  # so that a release can be judged too
            harness.wait_for("the items add up", lambda: items_add_up(server))
        print("    data %d MiB, region %d MiB" % (
            int(info["used_memory"]) // MB, int(info["region_bytes"]) // MB), flush=True)


def main():
    numbers = [int(word) for word in sys.argv[1:]]
    rounds, most_mb = (numbers[0], 1024) if numbers else (2, 160)
    for number in numbers[1:] or range(rounds):
        chance = random.Random("%d %d" % (seeds.SEED, number))
        plan = draw(chance, most_mb)
        print("%d: %s" % (number, plan), flush=True)
        play(plan, chance)


harness.run(main)
