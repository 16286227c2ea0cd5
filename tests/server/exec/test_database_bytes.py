#!/usr/bin/python3
"""The bytes of each database are exact, whatever happens to its keys.

    tests/server/exec/test_database_bytes.py [ROUNDS]

The region's check recounts them from the blocks. It runs after each round of random writes of all
commands (tests/proofs/ways) and of large values that are unlinked, moved, swapped and flushed.
Snapshots run and are given up meanwhile, and processes are killed.
"""
import os
import random
import signal
import sys

TESTS = os.path.abspath(__file__ + "/../../..")
sys.path[:0] = [TESTS + "/lib", TESTS + "/proofs/differential", TESTS + "/proofs/ways"]
import harness  # noqa: E402
import databases  # noqa: E402
import released  # noqa: E402
import replica_pair  # noqa: E402
import workers  # noqa: E402
import writes  # noqa: E402

USED = 0, 1, 2, 299  # the last one lies in a second block of accounts
OPTIONS = "--databases", "300", "--shards", "4"
LIMITS = "1 0 allkeys-lfu 2 1mb allkeys-lru"
MEMBERS = ["member:%d:%s" % (i, "x" * 70) for i in range(700)]
PAIRS = [word for i, member in enumerate(MEMBERS) for word in (i, member)]
SCRIPT = """redis.call('set', KEYS[1], string.rep('a', 300)) redis.call('select', ARGV[1])
redis.call('del', KEYS[1]) redis.call('rpush', KEYS[1], string.rep('b', 20000))"""


def large_command(rng):
    kind, db = rng.choice("hlszbx"), rng.choice(USED)
    key, other = ("%s%d" % (kind, rng.randrange(3)) for _ in range(2))
    fill = {"h": ["HSET", key, *PAIRS], "l": ["RPUSH", key, *MEMBERS], "s": ["SADD", key, *MEMBERS],
            "z": ["ZADD", key, *PAIRS], "b": ["SETRANGE", key, rng.randrange(90000), "y" * 30000],
            "x": ["XADD", key, "*", "f", "y" * 20000]}[kind]
    cut = {"h": ["HPEXPIRE", key, 1, "FIELDS", 2, 5, 6], "l": ["LTRIM", key, 300, -300],
           "s": ["SPOP", key, 400], "z": ["ZREMRANGEBYRANK", key, 5, 500], "b": ["SET", key, "x"],
           "x": ["XTRIM", key, "MAXLEN", 1]}[kind]
    return rng.choice([
        fill, fill, fill, fill, cut, cut, ["UNLINK", key], ["MOVE", key, db], ["SELECT", db],
        ["COPY", key, other, "DB", db, "REPLACE"], ["RENAME", key, other], ["PEXPIRE", key, 1],
        ["SUNIONSTORE", "s0", "s1", "s2"], ["EVAL", SCRIPT, 1, "l2", db],
        ["RESTORE", key, 0, "damaged", "REPLACE"],
        rng.choice([["FT.CREATE", "all", "SCHEMA", "5", "TEXT"], ["FT.SEARCH", "all", "*"],
                    ["FT.AGGREGATE", "all", "*", "WITHCURSOR", "COUNT", 1],
                    ["FT.DROPINDEX", "all", "DD"]]),
        rng.choice([["SWAPDB", db, rng.choice(USED)], ["FLUSHDB"], ["WATCH", key]])])


def large_commands(rng, count):
    for _ in range(count):
        if rng.random() < 0.2:
            yield from [["MULTI"], *(large_command(rng) for _ in range(5)), ["EXEC"]]
        else:
            yield large_command(rng)


def all_bytes(server):
    return [databases.usage(server, db)["bytes"] for db in USED]


def is_saving(server):
    return server.info("persistence")["rdb_bgsave_in_progress"] == "1"


def one_round(server, drawn, seed):
    rng = random.Random(seed)
    with server.connect() as c, server.connect() as asker:
        c.pipeline(list(large_commands(rng, 25)))
        if seed % 3:
            server.command("CONFIG", "SET", "rdb-key-save-delay", 100000)
            server.command("BGSAVE")
        drawn.send(server, drawn.round(seed, 300, "migrate"))
        drawn.dismiss_waiters()
        commands, worker = list(large_commands(rng, 60)), server.worker_of(c)
        housekeeper = server.info("processes").get("housekeeper", "")
        c.send_raw(b"".join(harness.encode(*command) for command in commands))
        if seed % 2:
            workers.end(asker, worker)
        elif seed == 2:
            os.kill(int(housekeeper.split("pid=")[1].split(",")[0]), signal.SIGKILL)
        try:
            for _ in commands:
                c.read()
        except (OSError, EOFError):
            assert seed % 2, "only a worker's death may end the connection"
    server.check_region()
    if seed % 3 == 1:
        server.command("BGSAVE", "CANCEL")
    server.command("CONFIG", "SET", "rdb-key-save-delay", 0)
    harness.wait_for("the snapshot ends", lambda: not is_saving(server))
    server.check_region()


def random_writes(server):
    with harness.Kvstash() as target:
        rows = writes.writing_rows(server)
        drawn = writes.Writes(rows, writes.Samples(server), target)
    databases.wait_counted(server)
    for seed in range(harness.number(6)):
        one_round(server, drawn, seed)


def flush_and_swap(server):
    server.command("FLUSHALL")
    # An estimate for a value that was unlinked before stays until the housekeeper has freed it.
    harness.wait_for("no database has bytes", lambda: all_bytes(server) == [0] * len(USED))
    with databases.connect(server, 299) as c:
        assert not databases.write(c, 500)
        assert 500 * 1000 < all_bytes(server)[3] < 500 * 1200
        server.command("SWAPDB", 0, 299)
        assert all_bytes(server)[3] == 0 and all_bytes(server)[0] > 500 * 1000
        server.command("FLUSHDB")
        assert all_bytes(server) == [0] * len(USED)


def replica_and_loads(server):
    with server.connect() as c:
        c.pipeline(list(large_commands(random.Random(0), 40)))
        with harness.Kvstash(*OPTIONS, "--database-limit", "0 1kb allkeys-lru") as replica:
            replica_pair.follow(replica, server)
            databases.wait_counted(replica)
            c.pipeline(list(large_commands(random.Random(1), 40)))
            replica_pair.same_data(server, replica)
            assert databases.usage(replica, 0)["evicted_keys"] == 0
    assert server.command("DEBUG", "RELOAD") == "OK"
    assert server.info("databases")["database_uncounted_shards"] == "0"
    server.check_region()
    server.kill_everything()
    server.start()
    databases.wait_counted(server)
    server.check_region()


def log_and_snapshot_at_a_start():
    with harness.Kvstash(*OPTIONS, "--database-limit", LIMITS, "--appendonly", "yes") as server:
        for seed in range(2):
            with server.connect() as c:
                c.pipeline(list(large_commands(random.Random(seed), 60)))
            server.stop()
            server.start()
            assert server.info("databases")["database_uncounted_shards"] == "0"
            server.command("BGREWRITEAOF")
            harness.wait_for("the rewrite ends", lambda: all(
                server.info("persistence")["aof_rewrite_" + state] == "0"
                for state in ("scheduled", "in_progress")))


def switched_off_and_on(server):
    for seed, limits in enumerate(["", LIMITS] * 3):
        databases.set_limits(server, limits)
        with server.connect() as c:
            c.pipeline(list(large_commands(random.Random(seed), 15)))
        server.check_region()


def region_of_a_released_version():
    try:
        earlier = released.program("5a9b743c")
    except harness.Skip as why:
        print("skipped: %s" % why)
        return
    server, own = harness.Kvstash(), harness.KVSTASH
    harness.KVSTASH = earlier
    with server:
        harness.KVSTASH = own
        with databases.connect(server, 1) as c:
            assert not databases.write(c, 2000)
        server.kill_everything()
        server.options = ["--database-limit", "1 1mb noeviction"]
        server.start()
        with databases.connect(server, 1) as c:
            assert c.command("DBSIZE") == 2000 and c.command("SET", "a", 1).text.startswith("OOM")


def main():
    with harness.Kvstash(*OPTIONS, "--database-limit", LIMITS) as server:
        for case in random_writes, flush_and_swap, replica_and_loads, switched_off_and_on:
            harness.case(case, server)
    harness.case(log_and_snapshot_at_a_start)
    harness.case(region_of_a_released_version)


harness.run(main)
