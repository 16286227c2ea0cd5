#!/usr/bin/python3
"""A region that is full makes room as maxmemory does: by every policy that evicts, wherever
maxmemory is, for small and large values, for many clients at once. Where no key may go, what grows
is refused in Redis's words; what was deleted is waited for, however it went."""
import os
import sys
import threading

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

MIB = 1 << 20
REGION = 24 * MIB
POLICIES = ("volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl", "allkeys-lru",
            "allkeys-lfu", "allkeys-random", "allkeys-lrfu")
LIMITS = {"none": 0, "above": 200 * MIB, "below": 5 * MIB}
OOM = harness.Error("OOM command not allowed when used memory > 'maxmemory'.")
BATCH = 500


def empty(c):
    c.command("CONFIG", "SET", "maxmemory", 0, "maxmemory-policy", "noeviction")
    assert c.command("FLUSHALL") == "OK"


def write(c, name, count, size, *more):
    """Sets so many keys; all replies that are no OK."""
    value, wrong = "v" * size, []
    for first in range(0, count, BATCH):
        names = ["%s%d" % (name, i) for i in range(first, min(first + BATCH, count))]
        wrong += [r for r in c.pipeline([["SET", n, value, *more] for n in names]) if r != "OK"]
    return wrong


def keys_make_room(server, c):
    """Every policy, wherever the limit is."""
    for policy in POLICIES:
        for where, limit in LIMITS.items():
            empty(c)
            c.command("CONFIG", "RESETSTAT")
            c.command("CONFIG", "SET", "maxmemory", limit, "maxmemory-policy", policy)
            wrong = write(c, "k", 3000, 8000, "EX", 10000)
            assert not wrong, (policy, where, len(wrong), wrong[0])
            assert int(server.info("stats")["evicted_keys"]) > 500, (policy, where)
            least = 200 if where == "below" else 700
            assert c.command("DBSIZE") > least, (policy, where, c.command("DBSIZE"))


def sizes_change(c):
    """Room of one size is of no use for another: spans have to fall empty."""
    empty(c)
    c.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
    for size, count in ((100, 80000), (1000, 15000), (100000, 200), (2000000, 10), (300, 40000)):
        wrong = write(c, "s%d:" % size, count, size)
        assert not wrong, (size, len(wrong), wrong[0])
    assert c.command("RPUSH", "l", *["e" * 1000] * 2000) == 2000
    c.pipeline([["MULTI"], *[["SET", "m%d" % i, "v" * 1000] for i in range(100)]])
    assert c.command("EXEC") == ["OK"] * 100
    assert c.command("EVAL", "for i = 1, 100 do redis.call('SET', 'e' .. i, ARGV[1]) end return 1",
                     0, "v" * 1000) == 1


def many_clients(server, c):
    empty(c)
    c.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", 200 * MIB)
    wrong = []

    def client(n):
        with server.connect() as own:
            wrong.extend(write(own, "c%d:" % n, 1000, 2000))
    threads = [threading.Thread(target=client, args=(n,)) for n in range(12)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    assert not wrong, (len(wrong), wrong[0])


def nothing_may_go(c):
    """Also not with a policy that evicts, when no key has what it asks for."""
    for policy in ("noeviction", "volatile-lru"):
        empty(c)
        c.command("CONFIG", "SET", "maxmemory-policy", policy)
        wrong = write(c, "k", 3000, 8000)
        assert wrong and set(wrong) == {OOM}, (policy, wrong[:1])
        assert c.command("GET", "k0") == b"v" * 8000


def impossible_writes_empty_nothing(c):
    """What EXEC and scripts write shows only while they run: what never fits takes few keys."""
    too_much = 2 * REGION
    # string.rep copies byte by byte: on a busy machine the watchdog takes that for a hang
    script = """local v = 'v' while #v < tonumber(ARGV[1]) do v = v .. v end
                redis.call('set', KEYS[1], v)"""
    impossible = {
        "EXEC": lambda: c.pipeline([["MULTI"], ["SET", "big", "v" * too_much], ["EXEC"]])[2],
        "EVAL": lambda: c.command("EVAL", script, 1, "big", too_much)}
    for name, write_it in impossible.items():
        empty(c)
        c.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", 0)
        assert not write(c, "k", 3000, 8000)
        before = c.command("DBSIZE")
        reply = write_it()
        refused = reply[0] if isinstance(reply, list) else reply
        assert isinstance(refused, harness.Error) and "OOM" in refused.text, (name, reply)
        assert c.command("DBSIZE") > before / 3, (name, before, c.command("DBSIZE"))


def fill_with(c, key):
    """One value that has most of the region, of a kind that is freed in steps."""
    kind = key.split(":")[0]
    for i in range(0, 60000, BATCH):
        parts = ["%d:%s" % (i + n, "e" * 900) for n in range(BATCH)]
        command = {"list": ["RPUSH", key, *parts], "set": ["SADD", key, *parts],
                   "hash": ["HSET", key, *[x for p in parts for x in (p[:8], p)]],
                   "string": ["APPEND", key, "".join(parts)]}[kind]
        reply = c.command(*command)
        if isinstance(reply, harness.Error):
            assert reply == OOM
            return
    raise AssertionError("%s never filled the region" % key)


def deleted_is_free(c):
    """A write right behind what frees something large is not refused, also at maxmemory."""
    ways = {"DEL": lambda k: ["DEL", k], "UNLINK": lambda k: ["UNLINK", k],
            "FLUSHDB": lambda k: ["FLUSHDB"], "FLUSHALL": lambda k: ["FLUSHALL", "ASYNC"],
            "SET": lambda k: ["SET", k, "small"], "PEXPIRE": lambda k: ["PEXPIRE", k, -1],
            "RENAME": lambda k: ["RENAME", "other", k], "LTRIM": lambda k: ["LTRIM", k, 1, 0]}
    for kind in ("list", "set", "hash", "string"):
        for name, way in ways.items():
            if name == "LTRIM" and kind != "list":
                continue
            # at maxmemory SET itself is refused
            for limit in (0,) if name == "SET" else (0, 6 * MIB):
                empty(c)
                c.command("SET", "other", "small")
                c.command("CONFIG", "SET", "maxmemory", limit)
                fill_with(c, kind + ":1")
                replies = c.pipeline([way(kind + ":1"), ["SET", "next", "v" * MIB],
                                      ["SET", "more", "v"]])
                assert replies[1:] == ["OK", "OK"], (kind, name, limit, replies)


def empty_spans_are_free(server, c):
    """A shard keeps an empty span of each size for a second. No write is refused for these, and no
    key is evicted."""
    for policy in ("noeviction", "allkeys-lru") * 3:
        empty(c)
        c.command("CONFIG", "SET", "maxmemory-policy", policy)
        c.command("CONFIG", "RESETSTAT")
        for size in range(16, 8000, 16):
            replies = c.pipeline([[["SET", "k%d" % n, "v" * size], ["DEL", "k%d" % n]][step]
                                  for step in (0, 1) for n in range(30)])
            assert set(replies) == {"OK", 1}, (policy, size, set(replies))
        assert server.info("stats")["evicted_keys"] == "0", policy


def main():
    with harness.Kvstash(*harness.WHOLE_REGION, workers=2, region_size=REGION) as server:
        with server.connect() as c:
            keys_make_room(server, c)
            sizes_change(c)
            many_clients(server, c)
            nothing_may_go(c)
            impossible_writes_empty_nothing(c)
            deleted_is_free(c)
            empty_spans_are_free(server, c)


harness.run(main)
