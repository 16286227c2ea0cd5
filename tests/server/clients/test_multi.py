#!/usr/bin/python3
"""Transactions over several workers: whole or not at all, and WATCH sees what clients of other
workers do, what expires, and nothing else. (cases/transactions.txt compares with redis-server what
one client can see.)"""
import os
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402


def exec_of(c, *commands):
    return c.pipeline([["MULTI"], *commands, ["EXEC"]])[-1]


def watch_sees_others(server, clients):
    """Each change by each client, whatever worker it is on."""
    changes = [
        (["SET", "k", "1"], True), (["SET", "k", "2"], True), (["APPEND", "k", "x"], True),
        (["EXPIRE", "k", "1000"], True), (["PERSIST", "k"], True), (["RENAME", "other", "k"], True),
        (["DEL", "k"], True), (["DEL", "k"], False), (["SET", "k2", "1"], False),
        (["GET", "k"], False), (["SET", "k", "1", "XX"], False), (["FLUSHALL"], True),
        (["FLUSHALL"], False), (["SWAPDB", "0", "1"], True), (["SWAPDB", "2", "3"], False)]
    for watcher in clients:
        for writer in clients:
            for change, counts in changes:
                writer.command("SET", "other", "1")
                if change[0] in ("FLUSHALL", "SWAPDB") and counts:
                    writer.command("SET", "k", "1")
                assert watcher.command("WATCH", "a", "k", "b") == "OK"
                writer.command(*change)
                got = exec_of(watcher, ["PING"])
                assert got == (None if counts else ["PONG"]), (change, got)


def watch_sees_expiry(server, clients):
    watcher = clients[0]
    # together: it is watched in time
    watcher.pipeline([["SET", "k", "1", "PX", "300"], ["WATCH", "k"]])
    time.sleep(0.31)
    assert exec_of(watcher, ["PING"]) is None
    assert exec_of(watcher, ["PING"]) == ["PONG"]


def sums_stay(server, clients):
    """Optimistic transfers by all clients at once; a reader never sees half of one."""
    keys = ["account%d" % i for i in range(8)]
    reader = clients[0]
    reader.command("MSET", *[w for k in keys for w in (k, "100")])

    moved = [0] * 4

    def transfer(seed):
        def once(c, i):
            a, b = keys[(seed + i) % 8], keys[(seed + i * 3 + 1) % 8]
            c.command("WATCH", a, b)
            have = [int(v) for v in c.command("MGET", a, b)]
            if a != b and exec_of(c, ["SET", a, have[0] - 1], ["SET", b, have[1] + 1]):
                moved[seed] += 1
            c.command("UNWATCH")
        return harness.Beside(server, once)

    with transfer(0), transfer(1), transfer(2), transfer(3):
        for _ in range(1000):
            got = exec_of(reader, *[["GET", k] for k in keys])
            assert sum(map(int, got)) == 800
        harness.wait_for("each has moved something", lambda: min(moved) > 0)


def queue_is_charged(server, clients):
    c = clients[0]
    c.pipeline([["MULTI"]] + [["SET", "k", "x" * 1000]] * 100)

    def told():
        """The count is current at once, but the memory may be that of an earlier look."""
        lines = clients[1].command("CLIENT", "LIST").decode().splitlines()
        rows = [dict(f.split("=", 1) for f in line.split()) for line in lines]
        return [row for row in rows if row["multi"] == "100" and int(row["multi-mem"]) > 100000]

    harness.wait_for("the worker's regular look", told)
    fields = told()[0]
    assert "x" in fields["flags"]
    assert int(fields["tot-mem"]) > int(fields["multi-mem"])
    assert c.command("DISCARD") == "OK"


def death_frees_what_was_watched(server):
    clients = server.connect_all()
    for c in clients:
        c.command("WATCH", *["w%d" % i for i in range(500)])
    pid = server.info("processes")["worker1"].split("pid=")[1].split(",")[0]
    os.kill(int(pid), signal.SIGKILL)
    with server.connect() as c:
        c.command("SET", "w1", "x")
    for i, c in enumerate(clients):
        if i != 1:
            assert exec_of(c, ["PING"]) is None
        c.close()


def log_has_it_as_one(server):
    with server.connect() as c:
        exec_of(c, ["SET", "alone", "1"])
        exec_of(c, ["SET", "a", "1"], ["GET", "a"], ["SELECT", "2"], ["INCR", "a"])
        c.command("SELECT", "0")
        exec_of(c, ["GET", "a"], ["DEL", "none"])
        c.command("SET", "end", "1")
    harness.wait_for("all is in the file", lambda: b"end" in read_log(server))
    words = b" ".join(w for w in read_log(server).split(b"\r\n") if w and w[:1] not in b"*$#")
    words = words.replace(b"SELECT 0 ", b"")  # each piece that is written begins with one
    assert words == b"SET alone 1 MULTI SET a 1 SELECT 2 INCR a EXEC SET end 1", words


def read_log(server):
    folder = os.path.join(server.dir, "appendonlydir")
    names = sorted(os.listdir(folder)) if os.path.isdir(folder) else []
    for name in names:
        if name.endswith(".incr.aof"):
            with open(os.path.join(folder, name), "rb") as f:
                return f.read()
    return b""  # it is made soon after the start


def main():
    with harness.Kvstash(workers=3) as server:
        clients = server.connect_all()
        watch_sees_others(server, clients)
        watch_sees_expiry(server, clients)
        sums_stay(server, clients)
        queue_is_charged(server, clients)
        for c in clients:
            c.close()
        if not harness.MOVES:
            death_frees_what_was_watched(server)
    with harness.Kvstash("--appendonly", "yes") as server:
        log_has_it_as_one(server)


harness.run(main)
