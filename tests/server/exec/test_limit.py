#!/usr/bin/python3 -B
"""Without maxmemory, or with one that the region cannot hold, a limit below the region's size
applies, and the server behaves as at maxmemory. What 0.10.0 held stays. Arguments select cases."""
import itertools
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import released  # noqa: E402
import replica_pair as pair  # noqa: E402
import successor  # noqa: E402

MB = 1 << 20
REGION = 64 * MB
NOISE = random.Random(1).randbytes(4000)


def number(server, field):
    return int(server.info("everything")[field])


def is_oom(reply):
    return isinstance(reply, harness.Error) and reply.text.startswith("OOM")


def string(n):
    return "SET", n, NOISE[:n * 7919 % 900 + 20]


def fill(server, request=string, first=0, batch=200):
    """Until a whole batch is refused. Returns the next number."""
    with server.connect() as c:
        while True:
            replies = c.pipeline([request(first + n) for n in range(batch)])
            first += batch
            assert all(is_oom(r) for r in replies if isinstance(r, harness.Error)), replies
            if all(map(is_oom, replies)):
                return first


def fill_to_limit(server, *arguments, **more):
    """The limit has stopped the writes, and not a lack of spans."""
    after = fill(server, *arguments, **more)
    memory = server.info("memory")
    stored = int(memory["used_memory"]) - int(memory["mem_clients_normal"])
    assert 0 < stored - int(memory["maxmemory_effective"]) < MB // 8, memory
    return after


def restart(server):
    assert server.command("SAVE") == "OK"
    server.stop()
    server.start()


def the_limit_follows_the_settings():
    def limit():
        return number(server, "maxmemory_effective")

    with harness.Kvstash(region_size=REGION) as server:
        own = limit()
        assert 0.8 < own / number(server, "region_limit_bytes") < 0.88
        for maxmemory in 20 * MB, own + 1, 1 << 62, 0:
            assert server.command("CONFIG", "SET", "maxmemory", maxmemory) == "OK"
            assert limit() == min(maxmemory or own, own)
            assert number(server, "maxmemory") == maxmemory
        after = fill_to_limit(server)
        with harness.settings({"auto-maxmemory": "no"}, server):
            assert limit() == number(server, "region_bytes")
            assert server.command(*string(after)) == "OK"
        assert is_oom(server.command(*string(after)))
        assert server.command("CONFIG", "SET", "region-size", 2 * REGION) == "OK"
        harness.wait_for("the larger limit", lambda: limit() > 2 * own)
        assert server.command(*string(after)) == "OK"


def it_costs_less_than_seven_percent():
    for size, length in itertools.product((48 * MB, 160 * MB), (1000, 4000)):
        keys = []
        for options in (), harness.WHOLE_REGION:
            with harness.Kvstash(*options, region_size=size) as server:
                fill(server, lambda n, value=NOISE[:length]: ("SET", n, value))
                keys.append(server.command("DBSIZE"))
        assert keys[0] > 0.93 * keys[1], (size, length, keys)


def a_cache_evicts_at_it():
    with harness.Kvstash("--maxmemory-policy", "allkeys-lru", region_size=REGION) as server:
        with server.connect() as c:
            for first in range(0, 20000, 100):
                assert set(c.pipeline([("SET", first + n, NOISE) for n in range(100)])) == {"OK"}
        assert number(server, "evicted_for_maxmemory") > 0 == number(server, "evicted_for_region")
        assert 0.9 < number(server, "used_memory") / number(server, "maxmemory_effective") < 1.02


def buffers_count_only_for_maxmemory():
    """A client that does not read has more replies waiting than the region could hold."""
    # A second worker could still have an allowance from when the server was empty.
    with harness.Kvstash(region_size=REGION, workers=1) as server, server.connect() as idle:
        assert server.command("SET", "large", bytes(MB)) == "OK"
        idle.send("MGET", *["large"] * 100)
        harness.wait_for("its replies", lambda: number(server, "mem_clients_normal") > REGION)
        keys = fill_to_limit(server)
        assert server.command("DEL", *range(keys // 2)) == keys // 2
        for maxmemory, is_refused in (REGION, True), (1000 * MB, False), (0, False):
            assert server.command("CONFIG", "SET", "maxmemory", maxmemory) == "OK"
            assert is_oom(server.command("SET", "more", NOISE)) == is_refused, maxmemory


def changes_find_room():
    """Each of these enlarges the data, by more than the headroom alone would allow. The region is
    full at 8.8 to 9.0 % above the limit, depending on how the workers' spans are filled."""
    def ids(n):
        return "ARSET", "ids", n * 200, *range(10**12, 10**12 + 200)

    def fields(n):
        return "HSET", n, *(word for field in range(20) for word in (field, NOISE[:40]))

    for store, change in (
            (lambda n: ("SET", n, NOISE[:105]), lambda n: ("EXPIRE", n, 9999)),
            (fields, lambda n: ("HEXPIRE", n, 9999, "FIELDS", 1, 0)),
            (lambda n: ("SET", n, NOISE[:500]), lambda n: ("RENAME", n, "%024d" % n)),
            (ids, lambda n: ("ARDEL", "ids", n * 200 + 7)),
            (ids, lambda n: ("ARDELRANGE", "ids", n * 200 + 7, n * 200 + 9))):
        with harness.Kvstash(region_size=REGION) as server, server.connect() as c:
            count = fill_to_limit(server, store) - 400
            for first in range(0, count, 200):
                replies = c.pipeline([change(first + n) for n in range(200)])
                if number(server, "used_memory") > 1.08 * number(server, "maxmemory_effective"):
                    break
                assert not any(isinstance(r, harness.Error) for r in replies), change(first)
            assert c.command("EVAL", "return 1 -- " + "x" * 3000, 0) == 1
            keys = c.command("DBSIZE")
            restart(server)
            assert server.command("DBSIZE") == keys


def restarts_add_no_data():
    with harness.Kvstash(region_size=REGION) as server:
        after = 0
        for _ in range(5):
            after = fill_to_limit(server, string, after)
            restart(server)


def a_replica_follows_beyond_it():
    """The primary takes writes up to its headroom, as one of 0.10.0 does."""
    for options in (), harness.WHOLE_REGION:
        with harness.Kvstash(*options, region_size=REGION) as primary, \
                harness.Kvstash(region_size=REGION) as replica:
            keys = fill(primary)
            pair.catch_up(replica, primary)
            assert primary.command("DEL", *range(1000)) == 1000
            harness.wait_for("room", lambda p=primary, k=keys: p.command(*string(k)) == "OK")
            fill(primary, string, keys)
            pair.catch_up(replica, primary)
            assert replica.command("DEBUG", "DIGEST") == primary.command("DEBUG", "DIGEST")
            assert pair.full_copies(primary) == 1


def data_of_a_full_release_stay(way):
    """0.10.0 has filled its region beyond the limit."""
    log = "--appendonly", "yes" if way == "log" else "no"
    program = released.program(released.commits()["0.10.0"])
    with successor.Upgradable(*log, program=program, region_size=REGION) as server:
        keys = fill(server)
        digest = server.command("DEBUG", "DIGEST")
        if way == "upgrade":
            server.upgrade(harness.KVSTASH)
        else:
            assert way != "snapshot" or server.command("SAVE") == "OK"
            (server.kill_everything if way == "region" else server.stop)()
            server.replace(harness.KVSTASH)
            server.start()
        assert number(server, "used_memory") > 1.03 * number(server, "maxmemory_effective")
        assert server.command("DEBUG", "DIGEST") == digest
        assert server.command("GET", 5) == string(5)[2] and is_oom(server.command(*string(keys)))
        assert server.command("SAVE") == "OK"
        assert server.command("DEL", *range(keys // 8)) == keys // 8
        harness.wait_for("room", lambda: server.command(*string(keys)) == "OK")


def main():
    for case, *arguments in (
            (the_limit_follows_the_settings,), (it_costs_less_than_seven_percent,),
            (a_cache_evicts_at_it,), (buffers_count_only_for_maxmemory,), (changes_find_room,),
            (restarts_add_no_data,), (a_replica_follows_beyond_it,),
            *((data_of_a_full_release_stay, way)
              for way in ("snapshot", "log", "region", "upgrade"))):
        if case.__name__ in (sys.argv[1:] or [case.__name__]):
            harness.case(case, *arguments)


harness.run(main)
