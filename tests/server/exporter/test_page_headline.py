#!/usr/bin/python3
"""For each reason that refuses requests, an open tab names it within five seconds, before any
client has met it; /ready agrees; and the headline is green within five seconds of the cure."""
import contextlib
import os
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import browser  # noqa: E402
import exporting  # noqa: E402
import harness  # noqa: E402

NO_WRITES = "serving, but writes are refused: "
WRITE, READ = ("SET", "probe", 1), ("GET", "probe")


def configure(server, *words):
    assert server.command("CONFIG", "SET", *words) == "OK"


def expect_trouble(tab, server, headline, status, advice=""):
    tab.expect_headline(headline)
    assert advice in tab.text("#alarms"), tab.text("#alarms")
    got, _, text = server.ask("/ready")
    assert got == status and headline.split(": ")[-1] in text, (got, text)
    assert server.ask("/health")[0] == 200


def expect_error(server, request, code):
    reply = server.command(*request)
    assert isinstance(reply, harness.Error) and reply.text.startswith(code), reply


def expect_cure(tab, server, request=WRITE):
    tab.expect_headline("serving", True)
    assert server.ask("/ready")[::2] == (200, "ok\n")
    assert not isinstance(server.command(*request), harness.Error)
    assert "are refused: " not in tab.text("#alarms")


def fill(server, size):
    """Returns when a write was refused."""
    with server.connect() as c:
        assert any(c.command("SET", "key%d" % i, "x" * size) != "OK" for i in range(10 ** 6))


def a_lower_maxmemory(tab, server):
    server.command("DEBUG", "POPULATE", 10000, "key", 1000)
    configure(server, "maxmemory", "5mb")
    expect_trouble(tab, server, NO_WRITES + "maxmemory (5 MB) is reached", 200, "raise it")
    assert server.metrics()[0]["kvstash_refused_writes_total", (("limit", "memory"),)] == 0
    assert server.command("DBSIZE") == 10000
    expect_error(server, WRITE, "OOM")
    configure(server, "maxmemory-policy", "volatile-lru")
    tab.shows("#alarms", "finds no key to evict")
    configure(server, "maxmemory", 0, "maxmemory-policy", "noeviction")
    expect_cure(tab, server)


def a_full_server_becomes_a_cache(tab, server):
    """Small values reach the limit. Large ones fail while small ones still fit."""
    for size in 1000, 3000000:
        configure(server, "maxmemory", "20mb", "maxmemory-policy", "noeviction")
        fill(server, size)
        with harness.Beside(server, lambda c, n, s=size: c.command("SET", n % 99, "x" * s)):
            expect_trouble(tab, server, NO_WRITES + "maxmemory (20 MB)", 200)
            configure(server, "maxmemory-policy", "allkeys-lru")
            expect_cure(tab, server)
        server.command("FLUSHALL")
    configure(server, "maxmemory", 0, "maxmemory-policy", "noeviction")


def a_full_region(tab, server):
    for auto, cause in ("yes", "the data have reached their limit"), ("no", "the region ("):
        configure(server, "auto-maxmemory", auto)
        fill(server, 20000)
        with harness.Beside(server, lambda c, n: c.command("SET", n, "x" * 20000)):
            expect_trouble(tab, server, NO_WRITES + cause, 200, "larger region-size")
        server.command("FLUSHALL")
        expect_cure(tab, server)
    configure(server, "auto-maxmemory", "yes")


def a_full_database(tab, server):
    server.command("DEBUG", "POPULATE", 5000, "key", 1000)
    configure(server, "database-limit", "0 1mb noeviction")
    expect_trouble(tab, server, NO_WRITES + "a database is above its limit", 200, "database-limit")
    expect_error(server, WRITE, "OOM")
    configure(server, "database-limit", "")
    expect_cure(tab, server)


def a_failed_save(tab, server):
    place = os.path.join(server.dir, "dump.rdb")
    cause = "the last snapshot failed (Is a directory)"
    os.mkdir(place)
    configure(server, "save", "3600 1000000")
    server.command("BGSAVE")
    try:
        expect_trouble(tab, server, NO_WRITES + cause, 200, "send BGSAVE")
        expect_error(server, WRITE, "MISCONF")
        configure(server, "stop-writes-on-bgsave-error", "no")
        expect_cure(tab, server)
        assert cause in tab.text("#alarms")
        configure(server, "stop-writes-on-bgsave-error", "yes")
        tab.expect_headline(NO_WRITES)
    finally:
        os.rmdir(place)
    server.command("BGSAVE")
    expect_cure(tab, server)
    configure(server, "save", "")


def too_few_replicas(tab, server):
    for name, value, cause, usual in (
            ("min-replicas-to-write", 1, "fewer replicas answer", 0),
            ("write-quorum", "in-sync", "no kvstash-sentinel has made", "auto")):
        configure(server, name, value)
        expect_trouble(tab, server, NO_WRITES + cause, 200, "start ")
        expect_error(server, WRITE, "NOREPLICAS")
        configure(server, name, usual)
        expect_cure(tab, server)


def a_replica_without_its_primary(tab, server):
    server.command("REPLICAOF", "127.0.0.1", harness.silent_port())
    expect_trouble(tab, server, "not serving: this replica has no data", 503)
    expect_error(server, READ, "LOADING")
    with harness.Kvstash() as primary:
        server.command("REPLICAOF", "127.0.0.1", primary.port)
        harness.wait_for("a copy", lambda: server.ask("/ready")[0] == 200)
        expect_cure(tab, server, READ)
    tab.shows("#alarms", "the link to the primary has been down")
    assert "0 B" not in tab.text("#links")
    configure(server, "replica-serve-stale-data", "no")
    expect_trouble(tab, server, "not serving: this server has no link to a primary", 503)
    expect_error(server, READ, "MASTERDOWN")
    configure(server, "replica-serve-stale-data", "yes")
    expect_cure(tab, server, READ)
    server.command("REPLICAOF", "NO", "ONE")


def a_slow_script(tab, server):
    cause = ": a script has run for longer"
    for scope, effect in ("server", "not serving"), ("shards", "some requests are refused"):
        configure(server, "busy-scope", scope, "busy-reply-threshold", 100)
        with server.connect() as c:
            c.send("EVAL", "redis.call('GET', KEYS[1]) while true do end", 1, "probe")
            expect_trouble(tab, server, effect + cause, 200, "SCRIPT KILL")
            expect_error(server, WRITE, "BUSY")
            assert server.command("SCRIPT", "KILL") == "OK"
        expect_cure(tab, server)


def a_pause(tab, server):
    server.command("CLIENT", "PAUSE", 600000, "WRITE")
    expect_trouble(tab, server, "serving, but writes wait: CLIENT PAUSE", 200)
    server.command("CLIENT", "UNPAUSE")
    expect_cure(tab, server)


def too_many_clients(tab, server):
    with server.connect() as c:
        c.command("CONFIG", "SET", "maxclients", 1)
        expect_trouble(tab, server, "new connections are refused: maxclients", 200, "raise it")
        c.command("CONFIG", "SET", "maxclients", 1000)
    expect_cure(tab, server)


def stopped_workers(tab, server):
    pids = [server.process_id("worker%d" % n) for n in range(2)]
    assert all("pid %d" % pid in tab.text("#processes") for pid in pids)
    try:
        harness.suspend(pids[0])
        expect_trouble(tab, server, "some clients wait: 1 of 2 workers", 200)
        harness.suspend(pids[1])
        expect_trouble(tab, server, "not serving: 2 of 2 workers", 503)
        assert tab.text("#processes").count("does not respond") == 2
        harness.wait_for("/health", lambda: "none of 2 workers" in server.ask("/health")[2], 60)
    finally:
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)
    expect_cure(tab, server)


def an_interrupted_restore(tab, server):
    """The next run of the tool must reach the server, so that stays ready."""
    with server.connect() as c:
        assert not isinstance(c.command("KVSTASH", "RESTORE", "BEGIN", 1), harness.Error)
        expect_trouble(tab, server, "not serving: a restore has not finished", 200, "kvstash-cli")
        expect_error(server, READ, "LOADING")
    expect_cure(tab, server)


def a_side_of_a_move(tab, server):
    record = ("#!lua name=kvstash_move\n"
              "redis.register_function('kvstash_move', function() return 1 end)\n"
              "-- fenced 0 1 0 0 0")
    begin, put = ("KVSTASH", "MOVE", "BEGIN"), ("KVSTASH", "MOVE-RECORD")
    with server.connect() as c:
        assert c.pipeline([begin, (*put, record)]) == ["OK", "OK"]
        expect_trouble(tab, server, "writes are refused: kvstash-cli move", 200)
        expect_error(server, WRITE, "READONLY")
        assert c.pipeline([begin, (*put, "")]) == ["OK", "OK"]
    expect_cure(tab, server)


def a_long_load(tab):
    with exporting.Exporting() as server, server.connect() as c:
        tab.open(server.metrics_port)
        c.command("DEBUG", "POPULATE", 2000)
        configure(server, "key-load-delay", 100000)
        c.send("DEBUG", "RELOAD")
        expect_trouble(tab, server, "not serving: loading data", 503)
        harness.wait_for("LOADING", lambda: isinstance(server.command(*READ), harness.Error))
        configure(server, "key-load-delay", 0)
        harness.wait_for("the data", lambda: server.command("DBSIZE") == 2000)
        expect_cure(tab, server)


def a_full_disk(tab):
    with tempfile.TemporaryDirectory(prefix="kvstash-test-small-") as small:
        mount = ["mount", "-t", "tmpfs", "-o", "size=8m", "kvstash-test", small]
        if os.geteuid() != 0:
            print("skipped: mounting a small file system needs root")
            return
        if subprocess.run(mount, check=False).returncode != 0:
            print("skipped: mount is not allowed here")
            return
        try:
            with exporting.Exporting("--dir", small, "--appendonly", "yes") as server:
                tab.open(server.metrics_port)
                ballast = os.path.join(small, "ballast")
                with open(ballast, "wb", buffering=0) as f, contextlib.suppress(OSError):
                    while f.write(bytes(4096)):
                        pass
                fill(server, 1000)
                expect_trouble(tab, server, NO_WRITES + "the append-only file cannot be written",
                               200, "free disk space")
                os.remove(ballast)
                expect_cure(tab, server)
        finally:
            subprocess.run(["umount", small], check=True)


def main():
    with browser.Tab() as tab:
        with exporting.Exporting(region_size=96 << 20) as server:
            tab.open(server.metrics_port)
            for case in (a_lower_maxmemory, a_full_server_becomes_a_cache, a_full_region,
                         a_full_database, a_failed_save, too_few_replicas, a_slow_script, a_pause,
                         too_many_clients, an_interrupted_restore, a_side_of_a_move,
                         stopped_workers, a_replica_without_its_primary):
                case(tab, server)
                server.command("FLUSHALL")
        tab.expect_headline("no answer from 127.0.0.1:%d" % server.metrics_port)
        a_long_load(tab)
        a_full_disk(tab)


harness.run(main)
