#!/usr/bin/python3
"""database-limit: a database above its limit evicts its own keys or refuses its own writes, and the
others notice nothing. test_database_bytes.py tests the count itself."""
import json
import os
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import exporting  # noqa: E402
from databases import connect, set_limits, usage, wait_counted, write  # noqa: E402

MB = 1 << 20
FULL = harness.Error("OOM command not allowed when used memory > 'database-limit' of database 1.")
TWO = b"0 67108864 noeviction 1 268435456 allkeys-lru"
FILES = {
    "redis.conf": "database-limit 1 1 volatile-ttl\ndatabase-limit 0 64mb noeviction\n"
                  "database-limit 1 256mb allkeys-lru\n",
    "kvstash.conf": 'storage: { database-limit = "0 64mb noeviction 1 256mb allkeys-lru"; };\n',
    "kvstash.yaml": "storage:\n  database-limit: [0 64mb noeviction, 1 256mb allkeys-lru]\n",
}


def begin(server, limits):
    server.command("FLUSHALL")
    server.command("CONFIG", "RESETSTAT")
    set_limits(server, limits)


def is_near(server, db, limit):
    return abs(usage(server, db)["bytes"] - limit) < limit / 20


def limits_of(server):
    return server.command("CONFIG", "GET", "database-limit")[1]


def nothing_without_the_setting(server):
    assert b"atabase" not in server.command("INFO", "everything")
    assert "kvstash_db_memory_bytes{" not in server.ask("/metrics")[2]


def each_policy_evicts_its_own_keys(server):
    policies = "allkeys-lru allkeys-lfu allkeys-lrfu allkeys-lrm allkeys-random volatile-ttl"
    for policy in policies.split():
        begin(server, "1 1mb %s" % policy)
        with connect(server, 0) as other, connect(server, 1) as cache:
            assert not write(other, 1500)
            assert not write(cache, 3000, more=["EX", 1000])
            assert is_near(server, 1, MB), usage(server, 1)
            assert other.command("DBSIZE") == 1500
            harness.wait_for("all keys are there or evicted", lambda: (
                usage(server, 1)["evicted_keys"] + cache.command("DBSIZE") == 3000))
            assert b"maxmemory_policy:%s\r" % policy.encode() in cache.command("INFO", "memory")
            assert b"maxmemory_policy:noeviction\r" in other.command("INFO", "memory")


def each_database_has_its_clock(server):
    begin(server, "1 1mb allkeys-lfu")
    with connect(server, 0) as other, connect(server, 1) as cache:
        assert not write(cache, 20) and not write(other, 1)
        cache.pipeline([["GET", "key:%d" % (i % 20)] for i in range(4000)])
        assert cache.command("OBJECT", "FREQ", "key:0") > 5
        assert isinstance(other.command("OBJECT", "IDLETIME", "key:0"), int)
        assert not write(cache, 3000, first=20)
        assert cache.command("EXISTS", *["key:%d" % i for i in range(20)]) == 20
        assert server.command("DEBUG", "RELOAD") == "OK"
        assert cache.command("OBJECT", "FREQ", "key:0") > 5, "a snapshot has the counters"


def short_commands_that_take_much(server):
    begin(server, "1 2mb allkeys-lru")
    with connect(server, 1) as c:
        c.pipeline([["SETRANGE", i, 7999, "x"] for i in range(2000)] + [["SET", "last", 1]])
        assert is_near(server, 1, 2 * MB), usage(server, 1)


def a_full_database_refuses(server):
    begin(server, "1 1mb noeviction")
    with connect(server, 0) as other, connect(server, 1) as c:
        errors = write(c, 1500)
        assert set(errors) == {FULL} and is_near(server, 1, MB)
        assert usage(server, 1)["refused_commands"] == len(errors)
        assert c.command("DBSIZE") == 1500 - len(errors) and c.command("GET", "key:0")
        assert other.command("SET", "a", 1) == "OK"
        assert other.command("MOVE", "a", 1) == other.command("COPY", "a", "b", "DB", 1) == FULL
        assert c.command("COPY", "key:0", "b", "DB", 0) == 1
        replies = other.pipeline([["MULTI"], ["SET", "c", 1], ["SELECT", 1], ["SET", "c", 1],
                                  ["EXEC"]])
        assert replies[3] == FULL and other.command("EXISTS", "c") == 0
        assert c.pipeline([["MULTI"], ["SELECT", 0], ["SET", "c", 1], ["SELECT", 1], ["EXEC"]]
                          )[-1] == ["OK"] * 3
        store = "redis.call('select', ARGV[1]) return redis.call('set', 'd', 1)"
        assert other.command("EVAL", store, 0, 1).text.startswith(FULL.text)
        assert c.command("EVAL", store, 0, 0) == "OK"
        assert c.command("EVAL", "#!lua\nreturn 1", 0) == FULL
        assert c.command("EVAL", "#!lua flags=allow-oom\n" + store, 0, 1) == "OK"
        told(server, len(errors))
        assert c.command("DEL", *["key:%d" % i for i in range(10)]) == 10
        assert other.pipeline([["MULTI"], ["SELECT", 1], ["SET", "c", 1]])[-1] == "QUEUED"
        set_limits(server, "1 100kb volatile-lru")  # no key has an expiry
        assert FULL.text in other.command("EXEC").text


def told(server, least):
    server.expect_logged("a database is above its limit")
    own = usage(server, 1)
    lines = server.ask("/metrics")[2].splitlines()
    values = dict(line.rsplit(" ", 1) for line in lines if line.startswith("kvstash_db"))
    assert float(values['kvstash_db_limit_bytes{db="db1"}']) == MB
    assert float(values['kvstash_db_memory_bytes{db="db1"}']) > MB
    assert float(values['kvstash_db_refused_commands_total{db="db1"}']) >= least
    shown = json.loads(server.ask("/status")[2])["databases"][1]
    assert (shown["limit"], shown["policy"], shown["refused"]) == \
        (MB, "noeviction", own["refused_commands"])


def a_limit_for_what_is_there(server):
    begin(server, "")
    harness.wait_for("the exporter answers", lambda: server.ask("/metrics")[0] == 200)
    with connect(server, 1) as c:
        assert not write(c, 3000)
        set_limits(server, "1 1mb noeviction")
        assert c.command("SET", "a", 1) == FULL and c.command("DBSIZE") == 3000
        set_limits(server, "1 1mb allkeys-lru")
        harness.wait_for("the housekeeper evicts", lambda: is_near(server, 1, MB))


def a_low_limit_for_large_values(server):
    """Their sizes are estimates until they are freed, and the errors must not add up."""
    begin(server, "")
    members = [x for j in range(200) for x in (j, "m%040d" % j)]
    with connect(server, 1) as c:
        assert set(c.pipeline([("ZADD", "z%d" % i, *members) for i in range(1500)])) == {200}
        set_limits(server, "1 1mb allkeys-lru")
        harness.wait_for("the housekeeper evicts", lambda: c.command("DBSIZE") < 60)
        wait_counted(server)
        harness.wait_for("the limit", lambda: usage(server, 1)["bytes"] <= MB)
        assert c.command("DBSIZE") > 40


def old_versions_do_not_count(server):
    begin(server, "1 2mb allkeys-lru")
    with connect(server, 1) as c, harness.settings({"rdb-key-save-delay": 1000000}, server):
        assert not write(c, 1500)
        wait_counted(server)
        server.command("BGSAVE")
        assert not write(c, 1500, size=1001)
        assert usage(server, 1)["evicted_keys"] == 0
        server.command("BGSAVE", "CANCEL")


def only_caches_make_room(server, count):
    """Database 0 says no, and database 2 has no key with an expiry."""
    with connect(server, 0) as queue, connect(server, 1) as cache, connect(server, 2) as lasting:
        assert not write(queue, 1000) and not write(lasting, 1000)
        assert not write(cache, count, size=4000)
        assert cache.command("DBSIZE") < count
        assert not write(queue, 1000, first=1000)
        assert (queue.command("DBSIZE"), lasting.command("DBSIZE")) == (2000, 1000)


def at_maxmemory(server):
    for policy, limits in [("noeviction", "1 0 allkeys-lru 2 0 volatile-lru"),
                           ("allkeys-lfu", "0 0 noeviction 2 0 volatile-ttl")]:
        begin(server, limits)
        with harness.settings({"maxmemory": "8mb", "maxmemory-policy": policy}, server):
            only_caches_make_room(server, 3000)
            with connect(server, 0) as queue:
                assert "'maxmemory'" in write(queue, 2000, first=2000, size=4000)[-1].text


def in_a_full_region():
    options = "--shards", "4", "--database-limit", "1 0 allkeys-lru"
    with harness.Kvstash(*harness.WHOLE_REGION, *options, region_size=64 * MB) as server:
        only_caches_make_room(server, 18000)


def bad_settings(server):
    set_limits(server, TWO)
    many = " ".join("%d 1 noeviction" % db for db in range(33))
    for text, word in [("1 1mb", "three words"), ("x 1mb noeviction", "DB"), (many, "32"),
                       ("-1 1mb noeviction", "DB"), ("16 1mb noeviction", "no database 16"),
                       ("1 -1 noeviction", "BYTES"), ("1 mb noeviction", "BYTES"),
                       ("1 %d noeviction" % 2**63, "BYTES"), ("1 1mb lru", "POLICY")]:
        assert word in server.command("CONFIG", "SET", "database-limit", text).text, text
    assert limits_of(server) == TWO
    done = subprocess.run([harness.KVSTASH, "--dir", server.dir, "--database-limit", "16", "1mb",
                           "noeviction"], capture_output=True, text=True, timeout=harness.START_S)
    assert done.returncode != 0 and "there is no database 16" in done.stdout + done.stderr


def files():
    for name, text in FILES.items():
        server = harness.Kvstash(workers=1)
        path = os.path.join(server.dir, name)
        with open(path, "w") as f:
            f.write(text)
        server.options = ["--config", path, "--database-limit", "2", "0", "ALLKEYS-LFU",
                          "--database-limit", "3 1k volatile-lru"]
        with server:
            assert limits_of(server) == TWO + b" 2 0 allkeys-lfu 3 1000 volatile-lru", name
            if name.endswith(".yaml"):  # the server does not write YAML
                continue
            set_limits(server, "5 1kb noeviction 4 0 allkeys-lru")
            assert server.command("CONFIG", "REWRITE") == "OK", name
            server.stop()
            server.options = ["--config", path]
            server.start()
            assert limits_of(server) == b"4 0 allkeys-lru 5 1024 noeviction", name


def main():
    with exporting.Exporting() as server:
        for case in (nothing_without_the_setting, each_policy_evicts_its_own_keys,
                     each_database_has_its_clock, short_commands_that_take_much,
                     a_full_database_refuses, a_limit_for_what_is_there, at_maxmemory,
                     a_low_limit_for_large_values,
                     old_versions_do_not_count, bad_settings):
            harness.case(case, server)
    harness.case(in_a_full_region)
    harness.case(files)


harness.run(main)
