#!/usr/bin/python3
"""test_migration_page.py - the commands of docs/migration.md check a redis-server, move its data to
kv-stash and move them back, while a client writes values of each type. No acknowledged write is
lost.

The old server is $REDIS88, or else the redis-server on PATH, which lacks the newer types. A further
redis-server gets the acknowledged writes directly, and so has what the others must have.
"""
import os
import re
import struct
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

REDIS88 = os.environ.get("REDIS88")
LATER = 4102444800000  # a time in ms, in the year 2100
LIBRARY = "#!lua name=moved\nredis.register_function('one', function() return 1 end)"
TURNS = 30  # of writes before each step


def writes(n):
    """One write for each type, in turn n."""
    usual = [("INCR", "count"), ("APPEND", "text", n), ("SET", "timed", n, "PXAT", LATER + n),
             ("RPUSH", "list", n), ("SADD", "set", "m%d" % n), ("ZADD", "zset", n / 4, n),
             ("HSET", "hash", n, n), ("SETBIT", "bits", n, 1), ("PFADD", "distinct", n),
             ("GEOADD", "places", n % 90, 45, n), ("XADD", "stream", "%d-1" % n, "n", n),
             ("XREADGROUP", "GROUP", "g", "reader", "STREAMS", "stream", ">")]
    wide = struct.pack("<4096f", *[float(d == n % 20) for d in range(4096)])
    newer = [("HSETEX", "fields", "PXAT", LATER + n, "FIELDS", 1, n, n),
             ("VADD", "vectors", "VALUES", 2, 1, n, n, "SETATTR", '{"n":%d}' % n),
             ("VADD", "wide", "FP32", wide, n % 20, "NOQUANT", "SETATTR", '"%s"' % ("x" * 20000))]
    return usual + newer if REDIS88 else usual


def content(server):
    usual = [("DBSIZE",), ("MGET", "count", "text", "timed", "bits"), ("PEXPIRETIME", "timed"),
             ("LRANGE", "list", 0, -1), ("SORT_RO", "set", "ALPHA"), ("PFCOUNT", "distinct"),
             ("ZRANGE", "zset", 0, -1, "WITHSCORES"), ("ZRANGE", "places", 0, -1, "WITHSCORES"),
             ("HMGET", "hash", *range(1000)), ("HLEN", "hash"), ("XRANGE", "stream", "-", "+"),
             ("XPENDING", "stream", "g")]
    newer = [("HLEN", "fields"), ("HPEXPIRETIME", "fields", "FIELDS", 1000, *range(1000)),
             ("VRANGE", "vectors", "-", "+", -1), ("VGETATTR", "vectors", 1), ("VCARD", "wide"),
             ("VGETATTR", "wide", 1), ("VEMB", "wide", 1)]
    with server.connect() as c:
        replies = c.pipeline(usual + (newer if REDIS88 else []))
        assert not any(isinstance(reply, harness.Error) for reply in replies), replies
        return replies, c.command("FUNCTION", "LIST", "WITHCODE")[0][-1]


def run_section(title, old, new):
    """Runs the section's commands with the ports of these servers, and returns their output."""
    with open(os.path.join(harness.TOP, "docs", "migration.md"), encoding="utf-8") as f:
        section = f.read().split("## %s\n" % title)[1].split("\n## ")[0]
    commands = "\n".join(re.findall(r"^    (.+)$", section, re.M))
    ports = {"6379": str(old.port), "6380": str(new.port)}
    script = re.sub("6379|6380", lambda port: ports[port[0]], commands)
    path = os.path.dirname(harness.KVSTASH) + ":" + os.environ["PATH"]
    done = subprocess.run(["sh", "-ec", script], env={**os.environ, "PATH": path}, text=True,
                          cwd=new.dir,
                          stdout=subprocess.PIPE, timeout=harness.WAIT_S, check=False)
    assert done.returncode == 0, done.stdout
    return done.stdout


class Client:
    """Writes until the server refuses, and repeats what was acknowledged at the model."""

    def __init__(self, model):
        self.model, self.turn, self.is_refused = model, 1, False

    def write(self, connection, _):
        if self.is_refused:
            return
        for command in writes(self.turn):
            reply = connection.command(*command)
            if isinstance(reply, harness.Error):
                refusals = "READONLY", "UNBLOCKED", "NOREPLICAS"
                assert reply.text.startswith(refusals), (command[0], reply)
                self.is_refused = True
                break
            assert not isinstance(self.model.command(*command), harness.Error)
        self.turn += 1

    def write_during(self, title, primary, old, new):
        self.is_refused, enough = False, self.turn + TURNS
        with harness.Beside(primary, self.write):
            harness.wait_for("the first writes", lambda: self.turn > enough)
            run_section(title, old, new)
            harness.wait_for("a refused write", lambda: self.is_refused)


def redis():
    return harness.Redis("--repl-diskless-sync-delay", "0", program=REDIS88 or "redis-server")


def main():
    if not REDIS88:
        print("skipped: the types of Redis 8.8, as REDIS88 does not name its redis-server")
    new = harness.Kvstash()
    new.announced = None
    with redis() as old, redis() as model, new, model.connect() as to_model:
        for server in old, model:
            assert server.command("FUNCTION", "LOAD", LIBRARY) == b"moved"
            assert server.command("XGROUP", "CREATE", "stream", "g", "0", "MKSTREAM") == "OK"
            for command in writes(0):
                assert not isinstance(server.command(*command), harness.Error)
        report = run_section("Check first", old, new)
        assert "kvstash-cli move" in report.splitlines()[-1], report

        client = Client(to_model)
        client.write_during("Move while clients write", old, old, new)
        assert content(new) == content(model)
        client.write_during("Move back", new, old, new)
        assert content(old) == content(model)

        client.write_during("By replication", old, old, new)
        assert new.info("replication")["role"] == "master" and content(new) == content(model)
        with redis() as fresh:  # the old server goes on with the stream; this one needs a full copy
            assert fresh.command("REPLICAOF", "127.0.0.1", new.port) == "OK"
            harness.wait_for("the copy", lambda: fresh.info()["master_link_status"] == "up")
            assert content(fresh) == content(model)

        client.write_during("Going back", new, old, new)
        assert old.info("replication")["role"] == "master" and content(old) == content(model)
        count = b"%d" % old.command("INCR", "count")
        harness.wait_for("kv-stash follows", lambda: new.command("GET", "count") == count)


harness.run(main)
