#!/usr/bin/python3
"""quick_later_admin.py - what tools of later versions of Redis and Valkey ask a server: policies,
parameters, fields of INFO and LATENCY, options of BGSAVE and SHUTDOWN."""
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

FIELDS = {"8.1.0": {"paused_reason", "paused_actions", "paused_timeout_milliseconds"},
          "8.6.0": {"expired_keys_active", "expired_subkeys_active"},
          "9.1.0": {"used_active_time_main_thread"}}


def least_recently_modified(server, c):
    """Reads, and writes that change nothing, do not save a key."""
    read, changed = (["%s%d" % (name, i) for i in range(1000)] for name in ("read", "changed"))
    for policy in ("allkeys-lrm", "volatile-lrm"):
        c.command("FLUSHALL")
        assert c.command("CONFIG", "SET", "maxmemory", 0, "maxmemory-policy", policy) == "OK"
        c.command("SET", "lasting", "x")
        c.pipeline([["SET", key, "x" * 1000, "EX", 1000] for key in read + changed])
        time.sleep(2.1)  # clocks count seconds
        c.pipeline([["SETRANGE", key, 0, "y"] for key in changed])
        c.pipeline([r for key in read for r in (["GET", key], ["SETNX", key, 1], ["TOUCH", key])])
        idle = c.pipeline([["OBJECT", "IDLETIME", keys[0]] for keys in (read, changed)])
        assert idle[0] > idle[1], idle
        limit = int(server.info()["used_memory"]) - 500000
        c.command("CONFIG", "SET", "maxmemory-samples", 20, "maxmemory", limit)
        harness.wait_for("the limit", lambda: int(server.info()["used_memory"]) <= limit)
        left = c.command("EXISTS", *read), c.command("EXISTS", *changed)
        assert left[0] < 800 and left[1] > 950, (policy, left)
        assert policy == "allkeys-lrm" or c.command("EXISTS", "lasting")
    c.command("CONFIG", "SET", "maxmemory", 0, "maxmemory-policy", "allkeys-lru")
    c.command("GET", "lasting")
    assert c.command("OBJECT", "IDLETIME", "lasting") <= 1


def parameters(c):
    for name, value in (("set-max-listpack-entries", "500"), ("locale-collate", "C"),
                        ("hide-user-data-from-log", "yes"), ("rdb-version-check", "relaxed")):
        assert name.encode() in c.command("CONFIG", "GET", "*")
        assert c.command("CONFIG", "SET", name, value) == "OK"
        assert c.command("CONFIG", "GET", name)[1] == value.encode()
    assert "integer" in c.command("CONFIG", "SET", "lookahead", "many").text


def cancelled_saves(server, c):
    assert "not in progress" in c.command("BGSAVE", "CANCEL").text
    c.command("MSET", *(x for i in range(2000) for x in ("k%d" % i, i)))
    c.command("CONFIG", "SET", "rdb-key-save-delay", 100000)
    for has_begun in (False, True):
        saves = server.info()["rdb_saves"]
        if has_begun:
            c.command("BGSAVE")
            harness.wait_for("the save", lambda: server.info()["rdb_saves"] != saves)
        replies = c.pipeline([["BGSAVE"], ["BGSAVE", "CANCEL"]])
        assert replies[1] == "Background saving cancelled", replies
        harness.wait_for("its end", lambda: server.info()["rdb_bgsave_in_progress"] == "0", 60)
        assert server.info()["rdb_last_bgsave_status"] == "ok"
        assert not os.path.exists(os.path.join(server.dir, "dump.rdb"))


def fields(version):
    server = harness.Kvstash("--latency-monitor-threshold", "1", workers=1)
    server.announced = version
    with server, server.connect() as c:
        info = server.info()
        for since, names in FIELDS.items():
            assert names & set(info) == (names if version >= since else set()), (version, since)
        c.pipeline([["LATENCY", "RESET"], ["DEBUG", "SLEEP", 0.01], ["DEBUG", "SLEEP", 0.01]])
        row = next(r for r in c.command("LATENCY", "LATEST") if r[0] == b"command")
        assert len(row) == 4 if version < "8.1.0" else row[4] >= 20 and row[5] >= 2, row
        if version >= "9.1.0":
            c.command("SET", "k", 1, "PX", 1)
            harness.wait_for("the sweep", lambda: server.info()["expired_keys_active"] == "1")
            c.command("CLIENT", "PAUSE", 100000, "WRITE")
            info = server.info()
            assert (info["paused_reason"], info["paused_actions"]) == ("client_pause", "write")
            assert float(info["used_active_time_main_thread"]) >= 0.02
            c.command("CLIENT", "UNPAUSE")


def main():
    with harness.Kvstash(check=False) as server, server.connect() as c:
        least_recently_modified(server, c)
        parameters(c)
        cancelled_saves(server, c)
        assert "syntax" in c.command("SHUTDOWN", "SAFE", "ABORT").text
        c.send("SHUTDOWN", "NOSAVE", "SAFE", "FAILOVER")
        server.wait_end()
    for version in ("7.4.7", "8.2.0", "9.1.0"):
        fields(version)


harness.run(main)
