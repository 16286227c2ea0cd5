#!/usr/bin/python3
"""Databases with high numbers work as the first ones do: in commands, in files, on a replica, and
after a kill. Redis allows any number of them, and some programs ask for thousands."""
import os
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import released  # noqa: E402
import replica_pair  # noqa: E402
import successor  # noqa: E402
from searching import count, play  # noqa: E402

MOST = 16384
FAR_MS = 1 << 45


def server_with(databases, *options, program=harness.KVSTASH):
    server = successor.Upgradable("--databases", databases, "--shards", 4, *options,
                                  program=program)
    server.announced = "8.8.0"
    # On both sides of the borders between blocks of counts, and such that equal low bits collide.
    server.used = [db for db in {0, 1023, 1024, databases - 1025, databases - 1}
                   if 0 <= db < databases]
    server.last = databases - 1
    return server


def fill(server):
    """All that has a word for each database: expiring fields, labels, indexes, accounts."""
    with server.connect() as c:
        for db in server.used:
            play(c, f"SELECT {db}", f"SET name {db} PXAT {FAR_MS}", "FT.CREATE i SCHEMA f TAG",
                 f"HSET h f {db} g 1", f"HPEXPIREAT h {FAR_MS} FIELDS 1 g",
                 f"TS.CREATE t{db} LABELS kind any")


def assert_filled(server, content_of=None):
    """content_of: {database: the one whose keys it has now}."""
    keyspace = server.info("keyspace")
    with server.connect() as c:
        for db in server.used:
            own = (content_of or {}).get(db, db)
            assert play(c, f"SELECT {db}", "GET name") == b"%d" % own
            assert c.command("TS.QUERYINDEX", "kind=any") == [b"t%d" % own]
            assert count(c, "i", "@f:{%d}" % own) == 1
            assert ",expires=1," in keyspace[f"db{db}"], keyspace
            assert keyspace[f"db{db}"].endswith(",subexpiry=1"), keyspace
    server.check_region()


def commands(server):
    last, other = server.last, server.last - 1024
    with server.connect() as c, server.connect() as peer:
        assert isinstance(c.command("SELECT", last + 1), harness.Error)
        play(c, f"SWAPDB {last} 0")
        assert_filled(server, {last: 0, 0: last})
        play(c, f"SWAPDB 0 {last}", f"SELECT {other}")

        play(peer, f"SELECT {last}", "WATCH k")
        assert play(c, "SET k 1") == "OK" and play(peer, "MULTI", "EXEC") == []
        play(peer, "WATCH k")
        assert c.command("MOVE", "k", last) == 1 and play(peer, "MULTI", "EXEC") is None

        peer.send("BLPOP", "list", 0)
        harness.wait_for("it waits", lambda: server.info("clients")["blocked_clients"] == "1")
        assert play(c, "RPUSH list wrong", "LLEN list") == 1
        assert play(c, "RPUSH right a", f"COPY right list DB {last}", "DEL list right") == 2
        assert peer.read() == [b"list", b"a"]

        play(c, "CONFIG SET notify-keyspace-events Exh", f"SELECT {last}")
        channels = [b"__keyevent@%d__:%s" % (last, event) for event in (b"expired", b"hexpired")]
        for channel in channels:
            peer.command("SUBSCRIBE", channel)
        play(c, "SET k 1 PX 50")
        assert peer.read() == [b"message", channels[0], b"k"]
        play(c, "HSETEX brief PX 50 FIELDS 1 f v")
        assert peer.read() == [b"message", channels[1], b"brief"]


def eviction(server):
    db = server.last - 2
    with server.connect() as c:
        play(c, f"CONFIG SET database-limit '{db} 300kb allkeys-lru'", f"SELECT {db}")

        def evicts():
            c.pipeline([["SET", os.urandom(8), "x" * 1000] for _ in range(200)])
            return ",evicted_keys=0," not in server.info("databases")[f"database_{db}"]

        harness.wait_for("it evicts", evicts)
        counted = [name for name, line in server.info("databases").items()
                   if ",evicted_keys=" in line and ",evicted_keys=0," not in line]
        assert counted == [f"database_{db}"], counted
        assert_filled(server)
        play(c, "FLUSHDB")


def worker_death(server):
    with server.connect() as c:
        play(c, f"SELECT {server.last}")
        line = server.info("processes")["worker%d" % server.worker_of(c)]
        pid = int(line.split("pid=")[1].split(",")[0])
        harness.stop_at_rest(pid)
        os.kill(pid, 9)
        assert c.command("GET", "name") == b"%d" % server.last


def files_and_restarts(server):
    for reload in "LOADAOF", "RELOAD":
        assert server.command("DEBUG", reload) == "OK"
        assert_filled(server)
    server.upgrade(harness.KVSTASH)
    assert_filled(server)
    server.kill_everything()
    server.start()
    assert_filled(server)
    server.stop()
    server.start()
    assert_filled(server)


def replica(primary):
    """By a full sync, and by the stream. Before that FLUSHALL frees all."""
    with server_with(primary.last + 1) as server:
        replica_pair.follow(server, primary)
        assert_filled(server)
        assert primary.command("FLUSHALL") == "OK" and not primary.info("keyspace")
        primary.check_region()
        fill(primary)
        replica_pair.wait_for_all(server, primary)
        assert_filled(server)
        assert replica_pair.full_copies(primary) == 1


def released_region(databases):
    """Up to 1024 databases the region is that of release 0.7.0."""
    program = released.program("96192b10")
    with server_with(databases, program=program) as server:
        fill(server)
        server.take_region(harness.KVSTASH)
        assert_filled(server)


def too_many():
    done = subprocess.run([harness.KVSTASH, "-t", "--databases", str(MOST + 1)], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                          timeout=harness.START_S)
    assert done.returncode != 0 and f"from 1 to {MOST}" in done.stdout, done.stdout


def main():
    for databases in 1025, 2000, MOST:
        with server_with(databases, "--appendonly", "yes") as server:
            fill(server)
            for case in commands, eviction, worker_death, files_and_restarts, replica:
                harness.case(case, server)
    for databases in 16, 1024:
        harness.case(released_region, databases)
    harness.case(too_many)


harness.run(main)
