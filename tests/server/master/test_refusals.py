#!/usr/bin/python3
"""A start that is refused changes nothing: neither the region with the only data, nor another
server's files. And what stood in the way of starts and stops: renamed commands in the log, a script
without end, a redis.conf's shutdown-timeout of 0."""
import os
import shutil
import signal
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import crashes  # noqa: E402
import harness  # noqa: E402

LOST = "did not shut down cleanly"


def refused(server, port, *more):
    """Starts it once, on this port; returns what it says."""
    server.port = port
    done = subprocess.run(
        server.arguments() + server.options + list(more),
        capture_output=True,
        text=True,
        timeout=harness.START_S,
    )
    assert done.returncode == 1, (done.returncode, done.stdout, done.stderr)
    return done.stderr


def region_stays():
    """Neither a damaged file nor a port that is taken costs what a killed server had."""
    with harness.Kvstash(saves=True) as server:
        server.command("SET", "old", "x" * 5000)
        server.command("SAVE")
        server.command("SET", "precious", "1")
        server.kill_everything()
        copy = os.path.join(server.dir, "copy.rdb")
        shutil.copy(os.path.join(server.dir, "dump.rdb"), copy)
        with harness.Kvstash() as other:
            assert "in use" in refused(server, other.port, "--restore-from", copy)
        with open(copy, "r+b") as f:
            f.seek(-40, os.SEEK_END)
            f.write(b"damage")
        said = refused(server, harness.free_port(), "--restore-from", copy)
        assert copy in said and "damaged" in said and "the data are still in" in said, said
        server.start()
        assert server.command("GET", "precious") == b"1"
        server.command("SET", "precious", "2")
        server.kill_everything()
        shutil.copy(os.path.join(server.dir, "dump.rdb"), copy)
        server.options = ["--restore-from", copy]
        server.start()
        assert server.command("EXISTS", "precious", "old") == 1, "a whole file takes its place"


def restore_without_a_region():
    """With a backup's token, the server's old data would replace those of its group."""
    with harness.Kvstash() as server:
        assert server.command("SET", "k", 1) == "OK" and server.command("SAVE") == "OK"
        server.stop()
        copy = shutil.copy(os.path.join(server.dir, "dump.rdb"), server.dir + "/copy.rdb")
        limited = ["prlimit", "--fsize=100000", *server.arguments(), "--restore-from", copy]
        done = subprocess.run(limited, capture_output=True, text=True, timeout=harness.START_S)
        assert done.returncode == 1 and "region" in done.stderr, done
        assert not os.path.exists(os.path.join(server.dir, "kvstash.token"))
        server.start()
        assert server.command("GET", "k") == b"1"


def others_files_stay():
    """A log of the old form may be that of the server whose port it is."""
    with harness.Kvstash() as other:
        server = harness.Kvstash("--appendonly", "yes")
        old = os.path.join(server.dir, "appendonly.aof")
        with open(old, "wb") as f:
            f.write(harness.encode("SET", "a", "1"))
        assert "in use" in refused(server, other.port)
        assert os.path.exists(old) and not os.path.exists(os.path.join(server.dir, "appendonlydir"))
    with server:
        assert server.command("GET", "a") == b"1"
        assert LOST not in server.read_log(), "a start that was refused has served nobody"


def renamed_commands():
    """The log has the names that clients use, as redis-server's, and DEL where keys expired."""
    kinds = harness.Kvstash, harness.Redis
    for first, second in ((kinds[0], kinds[0]), (kinds[0], kinds[1]), (kinds[1], kinds[0])):
        renamed = ["--appendonly", "yes", "--rename-command", "FLUSHALL", "really-flush"]
        if second is harness.Kvstash:  # redis-server cannot read what it has written so itself
            renamed += ["--rename-command", "DEL", ""]
        a, b = first(*renamed), second(*renamed)
        a.start()
        for command in (
            ("SET", "gone", "1"),
            ("really-flush",),
            ("SET", "a", "1"),
            ("SET", "b", "1", "PX", "1"),
        ):
            assert a.command(*command) == "OK", command
        harness.wait_for("b has expired", lambda server=a: server.command("EXISTS", "b") == 0)
        assert isinstance(a.command("FLUSHALL"), harness.Error)
        a.stop()
        shutil.copytree(os.path.join(a.dir, "appendonlydir"), os.path.join(b.dir, "appendonlydir"))
        a.discard()
        with b:
            assert (b.command("DBSIZE"), b.command("GET", "a")) == (1, b"1"), (first, second)


def renamed_commands_that_the_server_uses():
    """The server finds them for its own purposes, whatever clients call them."""
    def blocked():
        return server.info("clients")["blocked_clients"]

    names = {"DUMP": "", "PEXPIRETIME": "", "BLPOP": "pop", "BLMOVE": "shift", "XREADGROUP": "read"}
    options = [word for pair in names.items() for word in ("--rename-command", *pair)]
    with harness.Kvstash(*options) as server, harness.Kvstash() as target, server.connect() as c:
        number = c.command("CLIENT", "ID")
        server.command("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
        for waits, serves in (
            ("pop l 0", "RPUSH l x"),
            ("shift l m LEFT LEFT 0", "RPUSH l x"),
            ("read GROUP g c BLOCK 0 STREAMS s >", "XADD s * f x"),
        ):
            for ends, reply in (serves, "b'x'"), ("CLIENT UNBLOCK %d ERROR" % number, "UNBLOCKED"):
                harness.wait_for("nobody waits", lambda: blocked() == "0")
                c.send(*waits.split())
                harness.wait_for("it waits", lambda: blocked() == "1")
                server.command(*ends.split())
                assert reply in repr(c.read()), waits
        assert c.command("MIGRATE", "127.0.0.1", target.port, "m", 0, 60000) == "OK"
        assert target.command("LRANGE", "m", 0, -1) == [b"x"]


def endless_script():
    """A script without end costs the data nothing when the server is told to end."""
    with harness.Kvstash("--worker-timeout", "300", saves=True, check=False) as server:
        server.command("SET", "precious", "1")
        with server.connect() as slow:
            crashes.expect("worker .* ran eval: killed by the master, held up the shutdown")
            slow.send("EVAL", "redis.call('set', 'half', '1') while true do end", "0")
            server.expect_logged("has been running")
            server.process.send_signal(signal.SIGTERM)
            assert server.wait_end() == 0
        assert not os.path.exists(server.region)
        server.start()
        assert (server.command("GET", "precious"), server.command("EXISTS", "half")) == (b"1", 0)


def no_time_to_end():
    """shutdown-timeout 0 is common in a redis.conf, where it is about replicas."""
    with harness.Kvstash("--appendonly", "yes", "--shutdown-timeout", "0") as server:
        with server.connect() as c:
            c.pipeline([("SET", "k%d" % i, "v" * 100) for i in range(20000)])
        server.stop()
        server.start()
        assert server.command("DBSIZE") == 20000


def main():
    region_stays()
    restore_without_a_region()
    others_files_stay()
    renamed_commands()
    renamed_commands_that_the_server_uses()
    endless_script()
    no_time_to_end()


harness.run(main)
