#!/usr/bin/python3
"""The rules of eviction in docs/cache.md hold, at maxmemory and in a full region.
Arguments select cases."""
import contextlib
import itertools
import os
import random
import select
import shutil
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import aof_server  # noqa: E402
import harness  # noqa: E402

MB = 1 << 20
NOISE = random.Random(1).randbytes(MB)
REASONS = "maxmemory", "fragmentation", "db_limit", "region"


def number(server, field):
    return int(server.info("everything")[field])


@contextlib.contextmanager
def limited(limit, policy, megabytes=32):
    options = {"maxmemory": ("--maxmemory", megabytes * MB), "region": harness.WHOLE_REGION,
               "db_limit": ("--database-limit", 0, megabytes * MB, policy)}[limit]
    size = megabytes * MB if limit == "region" else 256 * MB
    with harness.Kvstash("--maxmemory-policy", policy, *options, region_size=size) as server:
        with server.connect() as c:
            yield server, c


def run(c, commands):
    """In short pipelines, because clients' buffers count."""
    commands = list(commands)
    replies = [r for i in range(0, len(commands), 50) for r in c.pipeline(commands[i:i + 50])]
    errors = [r for r in replies if isinstance(r, harness.Error)]
    assert not errors, (len(errors), errors[0])
    return replies


def store(c, prefix, count, size, *more):
    keys = ["%s:%d" % (prefix, i) for i in range(count)]
    run(c, (("SET", key, NOISE[:size], *more) for key in keys))
    return keys


def fill_until(server, c, field, least, size=4000):
    for turn in itertools.count():
        if number(server, field) >= least:
            return
        store(c, "idle%d" % turn, 25, size)


@contextlib.contextmanager
def saving(server, delay_us):
    server.command("CONFIG", "SET", "rdb-key-save-delay", delay_us)
    server.command("BGSAVE")
    harness.wait_for("the snapshot point", lambda: number(server, "current_save_keys_total"))
    yield
    assert number(server, "rdb_bgsave_in_progress"), "the snapshot has ended too soon"
    server.command("CONFIG", "SET", "rdb-key-save-delay", 0)
    harness.wait_for("the snapshot", lambda: not number(server, "rdb_bgsave_in_progress"))
    assert server.info()["rdb_last_bgsave_status"] == "ok"


def busy_keys_outlast_a_save():
    for limit in "maxmemory", "region", "db_limit":
        with limited(limit, "allkeys-lfu") as (server, c):
            c.command("CONFIG", "SET", "lfu-log-factor", 0)
            counters = [("INCR", "counter:%d" % i) for i in range(100)]
            run(c, counters * 10)
            fill_until(server, c, "evicted_keys", 1)
            before = c.command("DBSIZE")
            with saving(server, 2000):
                for turn in range(10):
                    store(c, turn, 130, 4000)
                    assert set(run(c, counters)) == {11 + turn}, limit
                assert c.command("DBSIZE") > 0.85 * before, limit

            def reasons_add_up():
                info = server.info("stats")
                return int(info["evicted_keys"]) == int(info["evicted_for_" + limit]) == sum(
                    int(info["evicted_for_" + reason]) for reason in REASONS)
            harness.wait_for("the counts by reason", reasons_add_up)


def growing_value_spares_its_shard():
    with limited("region", "allkeys-lfu") as (server, c):
        c.command("CONFIG", "SET", "lfu-log-factor", 0)
        counters = [("INCR", "counter:%d" % i) for i in range(3000)]
        run(c, counters * 3 + [("RPUSH", "list", "x")] * 10)
        fill_until(server, c, "evicted_keys", 1, 700)
        run(c, [("RPUSH", "list", NOISE[:2000])] * 1500)
        assert set(run(c, counters)) == {4}


def old_versions_are_saved_first():
    """Those of the last database too, small and large; and the file is whole."""
    with limited("maxmemory", "noeviction", 16) as (server, c):
        def write(salt):
            store(c, "small", 50, 3000 + salt)
            store(c, "large", 50, 100000 + salt)
            run(c, [("DEL", "list")] + [("RPUSH", "list", NOISE[:1000 + salt])] * 500)

        store(c, "first", 20000, 200)
        c.command("SELECT", 3)
        write(0)
        digest = c.command("DEBUG", "DIGEST")
        with saving(server, 5000):
            write(1)
            harness.wait_for("the old versions",
                             lambda: number(server, "mem_not_counted_for_evict") < 50000)
            assert number(server, "current_save_keys_processed") < 10000
        ours, redis = harness.Kvstash(), harness.Redis("--save", "")
        for other in ours, redis:
            shutil.copy(os.path.join(server.dir, "dump.rdb"), other.dir)
    with ours, redis:
        assert ours.command("DEBUG", "DIGEST") == digest
        assert redis.info("keyspace")["db3"].startswith("keys=101,")


def rebuilt_values_cost_no_key():
    """Most of each value's bytes lie in a few elements, which a small sample would miss."""
    elements = [b"%d" % i + NOISE[:200000 if i % 100 == 99 else 100] for i in range(1000)]
    shapes = [([("RPUSH", "v", x) for x in elements], ("LTRIM", "v", 0, 0)),
              ([("HSET", "v", i, x) for i, x in enumerate(elements)], ("DEL", "v")),
              ([("SADD", "v", x) for x in elements], ("UNLINK", "v")),
              ([("XADD", "v", "*", "f", x) for x in elements], ("XTRIM", "v", "MAXLEN", 1)),
              ([("SETBIT", "v", 1 << 30, 1)], ("DEL", "v")),
              ([("SET", i, NOISE[:50000]) for i in range(60)], ("FLUSHDB",))]
    with limited("maxmemory", "allkeys-lru") as (server, c):
        store(c, "page", 10000, 100)
        for db, (build, _) in enumerate(shapes, 1):
            run(c, [("SELECT", db)] + build)
        c.command("CONFIG", "SET", "maxmemory", number(server, "used_memory") + MB)
        with saving(server, 300000):
            for db, (build, empty) in enumerate(shapes, 1):
                run(c, [("SELECT", db), empty] + build)
                assert number(server, "evicted_keys") == 0, empty


def volatile_keys_stay_below_the_limit():
    with limited("maxmemory", "volatile-lru", 64) as (server, c):
        sessions = store(c, "session", 1000, 200, "EX", 9999)
        run(c, (("SET", i, NOISE[:int(random.lognormvariate(7, 1.3)) % 100000])
                for i in range(18000)))
        run(c, (("DEL", i) for i in range(0, 18000, 2)))
        fill_until(server, c, "used_memory", 62 * MB, 3000)
        c.command("CONFIG", "SET", "maxmemory", number(server, "used_memory") + 100000)
        time.sleep(1)  # many turns of the housekeeper
        assert c.command("EXISTS", *sessions) == len(sessions)


def keys_with_the_latest_time_may_go():
    """For the index that time means "never". Writes waited for ever for these keys to go."""
    for policy in "volatile-ttl", "volatile-lru":
        with limited("maxmemory", policy, 8) as (server, c):
            store(c, "latest", 1000, 4000, "PXAT", 2**63 - 1)
            fill_until(server, c, "evicted_keys", 500)


def impossible_writes_evict_nothing():
    def is_refused(c, *command):
        return c.command(*command).text.startswith("OOM")

    with harness.Kvstash() as other, other.connect() as c:
        for name in (b"%4000d" % i for i in range(3000)):  # so the payloads are short
            run(c, [("RPUSH", 0, name), ("SADD", 1, name), ("ZADD", 2, 0, name),
                    ("HSET", 3, name.strip(), name), ("XADD", 4, "*", "f", name)])
        payloads = [c.command("DUMP", key) for key in range(5)]
    for limit, full in ("maxmemory", 30 * MB), ("region", 34 * MB):
        with limited(limit, "volatile-lru", 56 if limit == "region" else 32) as (server, c):
            sessions = store(c, "session", 1000, 4000, "EX", 9999)
            run(c, [("SET", "string", NOISE * 12)])
            run(c, (("SADD", "set", NOISE[i:i + 4000]) for i in range(3000)))
            fill_until(server, c, "used_memory", full)
            assert is_refused(c, "SET", "new", NOISE * 12)
            if limit == "region":  # at maxmemory these are accepted, as in Redis
                assert is_refused(c, "COPY", "string", "new")
                assert is_refused(c, "COPY", "set", "new")
                assert is_refused(c, "SUNIONSTORE", "new", "set", "set")
                assert is_refused(c, "SINTERSTORE", "new", "set")
                assert is_refused(c, "SDIFFSTORE", "new", "set", "absent")
                assert is_refused(c, "SORT", "set", "ALPHA", "STORE", "new")
                assert all(is_refused(c, "RESTORE", "new", 0, payload) for payload in payloads)
                assert is_refused(c, "BITOP", "NOT", "new", "string")
                assert is_refused(c, "EVAL", "redis.call('set', 'new', ('x'):rep(12e6))", 0)
            assert c.command("EXISTS", *sessions) == len(sessions), limit
            c.command("EXPIRE", "set", 9999)
            assert c.command("SET", "new", NOISE * 12) == "OK", "now it can fit"
    for limit in "maxmemory", "region", "db_limit":
        with limited(limit, "allkeys-lru", 24) as (server, c):
            store(c, "page", 100, 4000)
            assert is_refused(c, "SET", "new", NOISE * 25) and c.command("DBSIZE") == 100, limit


def computed_results_make_their_room():
    """A union is as large as its distinct members, however often its sets have them."""
    with limited("region", "volatile-lru", 56) as (server, c):
        run(c, (("SADD", "set", NOISE[i:i + 4000]) for i in range(2000)))
        fill_until(server, c, "used_memory", 24 * MB)
        for command in (("SUNIONSTORE", "new", *["set"] * 4), ("SINTERSTORE", "new", "set"),
                        ("SORT", "set", "ALPHA", "STORE", "new")):
            store(c, "session", 5000, 4000, "EX", 9999)
            before = c.command("DBSIZE")
            assert c.command(*command) == 2000, command
            assert c.command("DBSIZE") < before, "the region was not full"
            c.command("DEL", "new")


def busy_large_key_stays():
    with limited("maxmemory", "allkeys-lrfu", 8) as (_, c):
        run(c, [("SET", "table", NOISE * 2)])
        replies = run(c, (command for i in range(20000) for command in (
            ("STRLEN", "table"), ("SET", i, NOISE[:1000]), ("STRLEN", i - 100))))
        assert set(replies[::3]) == {2 * MB}


def expired_keys_go_first():
    """With `hz 1` the housekeeper sleeps for half a second, so mostly the writer finds them."""
    for limit, policy in itertools.product(("maxmemory", "region", "db_limit"),
                                           ("noeviction", "allkeys-random")):
        with limited(limit, policy, 40 if limit == "region" else 20) as (server, c):
            c.command("CONFIG", "SET", "hz", 1)
            live = store(c, "live", 2000, 100, "EX", 9999)
            for turn in range(4):
                run(c, [("PEXPIRE", key, 20) for key in store(c, turn, 150, 100000)])
                time.sleep(0.03)
            assert c.command("EXISTS", *live) == len(live), (limit, policy)
            assert number(server, "evicted_keys") == 0, (limit, policy)


def keys_that_others_expire_count_too():
    """In some turns the housekeeper deletes the expired keys just after the worker has found the
    limit exceeded. A busy machine makes that more likely."""
    with limited("db_limit", "allkeys-random", 2) as (server, c):
        store(c, "live", 200, 100, "EX", 9999)
        for turn in range(1200):
            run(c, [("PEXPIRE", key, 2) for key in store(c, turn, 150, 10000)])
            time.sleep(0.004)
        assert number(server, "evicted_keys") == 0


@contextlib.contextmanager
def waiting_for_the_log(server, c, value):
    """Long records wait in the region. The client replaces values until it is made to wait too."""
    c.command("CONFIG", "SET", "auto-aof-rewrite-percentage", 0, "appendfsync", "no",
              "appendonly", "yes")
    harness.wait_for("the log is on", lambda: aof_server.rewritten(server))
    c.command("CONFIG", "SET", "worker-timeout", 1000 * 1000)  # the persister is not replaced
    persister = aof_server.persister_pid(server)
    harness.stop_at_rest(persister)
    try:
        for turn in range(60):
            c.send("SET", turn % 10, value)
            if not select.select([c.sock], [], [], 1)[0]:
                break
            assert c.read() == "OK"
        else:
            raise AssertionError("no write waits; %d keys are left" % c.command("DBSIZE"))
        yield
    finally:
        os.kill(persister, signal.SIGCONT)
    assert c.read() == "OK"


def a_lagging_log_costs_no_keys():
    value = NOISE[:660000]
    with limited("region", "allkeys-lru", 64) as (server, c):
        for key in range(70):
            assert c.command("SET", key, value) == "OK"
        with waiting_for_the_log(server, c, value):
            pass
        assert c.command("DBSIZE") >= 55


def short_writes_do_not_wait_for_a_lagging_log():
    """Each would wait for 5 s, and all of them for longer than any test waits."""
    with harness.Kvstash("--maxmemory-policy", "allkeys-lru", *harness.WHOLE_REGION, workers=1,
                         region_size=64 * MB) as server, \
            server.connect() as c, server.connect() as other:
        store(c, "idle", 5000, 8000)
        with waiting_for_the_log(server, c, NOISE[:660000]):
            end = time.monotonic() + harness.WAIT_S
            for key in range(300):
                assert other.command("SET", "new:%d" % key, NOISE[:8000]) == "OK"
                assert time.monotonic() < end, "short writes wait for the log"


def main():
    for case in (busy_keys_outlast_a_save, growing_value_spares_its_shard,
                 old_versions_are_saved_first, rebuilt_values_cost_no_key,
                 volatile_keys_stay_below_the_limit, keys_with_the_latest_time_may_go,
                 impossible_writes_evict_nothing,
                 computed_results_make_their_room, busy_large_key_stays, expired_keys_go_first,
                 keys_that_others_expire_count_too,
                 a_lagging_log_costs_no_keys, short_writes_do_not_wait_for_a_lagging_log):
        if case.__name__ in sys.argv or len(sys.argv) == 1:
            case()


harness.run(main)
