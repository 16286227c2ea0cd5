#!/usr/bin/python3
"""lazyfreed_objects counts what redis-server counts; RESTORE can be told to take what has a wrong
checksum. The housekeeper frees a large value without a sleep after each small step."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

FILL = """
for i = 1, 200 do
    redis.call("SADD", "set", "m" .. i)
    redis.call("HSET", "hash", "f" .. i, i)
    redis.call("ZADD", "zset", i, i)
    redis.call("SADD", "numbers", i)
end
for i = 1, 9000 do redis.call("RPUSH", "list", string.rep("x", 100)) end
redis.call("SET", "text", string.rep("x", 1000000))
for _, k in ipairs(redis.call("KEYS", "*")) do redis.call("COPY", k, k .. "2") end
"""
STEPS = [
    ["UNLINK", "set", "text", "numbers", "none"],
    ["UNLINK", "list", "hash", "zset"],
    ["DEL", "set2"],
    ["CONFIG", "SET", "lazyfree-lazy-user-del", "yes"],
    ["DEL", "hash2"],
    ["FLUSHDB"],
    ["MSET", "a", "1", "b", "2"],
    ["FLUSHALL", "ASYNC"],
    ["CONFIG", "RESETSTAT"],
    ["MSET", "a", "1", "b", "2"],
    ["FLUSHALL", "SYNC"],
    ["CONFIG", "SET", "lazyfree-lazy-user-flush", "yes"],
    ["SET", "a", "1"],
    ["FLUSHALL"],
]


def lazily_freed(server, redis):
    for s in server, redis:
        s.command("EVAL", FILL, "0")
    for step in STEPS:
        assert server.command(*step) == redis.command(*step), step
        ours = server.info("memory")["lazyfreed_objects"]

        def is_same(ours=ours):
            return redis.info("memory")["lazyfreed_objects"] == ours

        harness.wait_for("redis-server counts %s after %s, too" % (ours, step), is_same)


def sums(server, redis):
    for s in server, redis:
        s.command("SET", "k", "v")
        payload = s.command("DUMP", "k")
        wrong = payload[:-1] + bytes([payload[-1] ^ 1])
        for skips, good in ((0, False), (1, True), (0, False)):
            assert s.command("DEBUG", "SET-SKIP-CHECKSUM-VALIDATION", skips) == "OK"
            reply = s.command("RESTORE", "other", 0, wrong, "REPLACE")
            assert (reply == "OK") == good, (s.name, skips, reply)


def sleeps_of(pid):
    with open("/proc/%d/status" % pid, encoding="ascii") as f:
        return int(f.read().split("\nvoluntary_ctxt_switches:")[1].split()[0])


def freed_soon(server):
    """Sleeps are counted, because time depends on the machine. With one after each step of 128,
    300,000 members would take 2,300."""
    def used():
        return int(server.info("memory")["used_memory"])

    housekeeper = int(server.info("processes")["housekeeper"].split("pid=")[1].split(",")[0])
    with server.connect(timeout=120) as c:
        before = used()
        c.command("SADD", "large", "x" * 5000)  # so that each member gets its own block
        c.pipeline([["SADD", "large", *range(i, i + 10000)] for i in range(0, 300000, 10000)])
        grown = used() - before
        sleeps = sleeps_of(housekeeper)
        assert c.command("DEL", "large") == 1
        harness.wait_for("the memory", lambda: used() < before + grown / 10)
        assert sleeps_of(housekeeper) - sleeps < 1000


def main():
    with harness.Kvstash() as server, harness.Redis("--enable-debug-command", "yes") as redis:
        lazily_freed(server, redis)
        sums(server, redis)
        freed_soon(server)


harness.run(main)
