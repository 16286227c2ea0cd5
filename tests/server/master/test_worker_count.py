#!/usr/bin/python3
"""How many workers a server starts on a large node, and what it does under a limit on processes."""
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import released  # noqa: E402
import successor  # noqa: E402
from aof_server import persister_pid  # noqa: E402
from other_machine import Server, as_user, imitate  # noqa: E402

USER = 100000 + os.getpid()  # the limit counts all processes of a user


def default_follows_the_scarcest():
    for machine, megabytes, given, expected in (
            (imitate(1), 64, None, 1), (imitate(3), 512, None, 3), (imitate(96), 64, None, 2),
            (imitate(96), 320, 0, 5), (imitate(96), 128, 7, 7),
            (["prlimit", "--nofile=256"] + imitate(96), 1024, None, 3)):
        with Server(machine, workers=given, region_size=megabytes << 20) as server:
            assert server.count_workers() == expected, (megabytes, server.count_workers())
            assert "shared_descriptors" not in server.fallbacks()
            if machine[0] == "prlimit":
                assert "open file limit" in server.command("CONFIG", "SET", "workers", 4).text


def set_workers(server, n):
    assert server.command("CONFIG", "SET", "workers", n) == "OK"
    harness.wait_for("%d workers" % n, lambda: server.count_workers() == n)


def number_returns_without_shared_descriptors():
    with Server(["prlimit", "--nofile=256"], workers=5) as server:
        assert "shared_descriptors" in server.fallbacks()
        set_workers(server, 2)
        set_workers(server, 5)


def number_stays():
    """A new region-size would give another default. Only a number that somebody set is saved."""
    def configure(text):
        with open(path, "w", encoding="ascii") as f:
            f.write(text)

    def rewritten():
        assert server.command("CONFIG", "REWRITE") == "OK"
        with open(path, encoding="ascii") as f:
            return re.findall(r"(?<!\S)workers \d+", f.read())

    server = Server(imitate(16), workers=None, region_size=None)
    path = server.dir + "/redis.conf"
    server.options += ["--redis-conf", path]
    configure("region-size 192mb\n")
    with server:
        configure("region-size 512mb\n")
        server.process.send_signal(signal.SIGHUP)
        harness.wait_for("the reload", lambda: int(
            server.command("CONFIG", "GET", "region-size")[1]) == 512 << 20)
        for _ in range(2):
            assert server.count_workers() == 3 and rewritten() == []
            server.upgrade(harness.KVSTASH)
        for n in 4, 5:
            upgrades = server.read_log().count(successor.TOOK_OVER)
            set_workers(server, n)
            server.says(successor.TOOK_OVER, upgrades + 1)
        set_workers(server, 2)
        server.upgrade(harness.KVSTASH)
        assert server.count_workers() == 2 and rewritten() == ["workers 2"]
        assert "worker_per_core" not in server.fallbacks()
        configure("region-size 512mb\nworkers 4\n")
        server.upgrade(harness.KVSTASH)
        assert server.count_workers() == 4


def default_returns():
    """The operator deletes `workers` from the file."""
    for order, set_before in (signal.SIGHUP, 2), (signal.SIGUSR2, 2), (signal.SIGUSR2, 1):
        server = Server(imitate(4), workers=None)
        file = pathlib.Path(server.dir, "redis.conf")
        file.write_text("workers 2\n", encoding="ascii")
        server.options += ["--redis-conf", str(file)]
        with server:
            set_workers(server, set_before)
            file.write_text("timeout 0\n", encoding="ascii")
            server.process.send_signal(order)
            server.says(successor.TOOK_OVER)
            assert server.count_workers() == 4 and "worker_per_core" not in server.fallbacks()


def fewer_workers_after_a_kill(program):
    """The region still has the records of the former workers' clients."""
    with Server([], workers=16, program=program) as server:
        server.command("XGROUP", "CREATE", "stream", "g", "$", "MKSTREAM")
        clients = []
        for request in ("BLPOP list unused 0", "BZPOPMIN zset 0",
                        "XREADGROUP GROUP g c BLOCK 0 STREAMS stream >"):
            for c in server.connect_all():
                c.pipeline([("HELLO", 3), ("CLIENT", "TRACKING", "on"), ("GET", "a"),
                            ("WATCH", "a")])
                c.send(*request.split())
                clients.append(c)
        harness.wait_for("they block", lambda: server.info()["blocked_clients"] == "48")
        server.kill_everything()
        server.replace(harness.KVSTASH)
        server.options += ["--workers", "2"]
        server.start()
        assert server.count_workers() == 2 and server.info()["blocked_clients"] == "0"
        with server.connect() as c:
            server.wait_alone(c)
            c.send("BLPOP", "list", 0)
            harness.wait_for("it blocks", lambda: server.info()["blocked_clients"] == "1")
            assert server.command("RPUSH", "list", "x") == 1 and c.read() == [b"list", b"x"]
        for request in "ZADD zset 1 x", "ZCARD zset", "DEL stream", "INCR a":
            assert server.command(*request.split()) == 1, request
        harness.wait_for("no key is awaited", lambda: server.info()["total_blocking_keys"] == "0")


def script_of_a_former_worker_is_over():
    with Server([], "--busy-reply-threshold", 10, workers=8) as server:
        clients = server.connect_all()
        clients[-1].send("EVAL", "while true do end", 1, "a")
        server.expect_logged("a script has been running")
        server.kill_everything()
        server.options += ["--workers", "1"]
        server.start()
        assert server.command("SAVE") == "OK"
        assert server.command("SCRIPT", "KILL").text.startswith("NOTBUSY")


def limited(tasks):
    """The helper of an earlier server's replicator counts until process 1 has reaped it."""
    harness.wait_for("the user has no process", lambda: subprocess.call(
        ["ps", "-U", str(USER)], stdout=subprocess.DEVNULL) != 0)
    return as_user(USER) + ["prlimit", "--nproc=%d:1000" % tasks] + imitate(48)


def with_limit(tasks, *options, **more):
    server = Server(limited(tasks), *options, saves=True, region_size=1 << 30, **more)
    os.chown(server.dir, USER, USER)
    return server


def starts_whole_or_not_at_all(tasks, given, expected):
    """The snapshot is large enough for several loaders."""
    with with_limit(tasks, "--rdbcompression", "no", workers=given) as server:
        assert server.count_workers() == expected
        assert "limit on processes" in server.command("CONFIG", "SET", "workers", 60).text
        server.command("DEBUG", "POPULATE", 20000, "key", 1000)
        server.kill_workers()
        server.upgrade(harness.KVSTASH)
        server.stop()
        server.machine = limited((given or 1) + 8)
        assert "needs %d processes and threads" % ((given or 1) + 9) in server.refusal()
        server.machine = limited(tasks)
        server.start()
        assert server.command("DBSIZE") == 20000
        assert "cannot start" not in server.read_log()


def saves_without_spare_processes():
    """10 leave no room for the standby, and 11 none for a loader beside it."""
    with with_limit(10, workers=None) as server:
        assert server.command("SET", "a", 1) == "OK" and server.command("SAVE") == "OK"
        server.stop()
        server.machine = limited(11)
        server.start()
        assert server.command("INCR", "a") == 2 and server.command("SAVE") == "OK"


def set_limit(server, tasks):
    for pid in [server.process.pid] + harness.children_of(server.process.pid):
        subprocess.run(as_user(USER) + ["prlimit", "--pid", str(pid), "--nproc=%d:" % tasks],
                       check=pid == server.process.pid)


def reports_the_missing_standby():
    with with_limit(10, workers=None) as server, server.connect() as c:
        c.command("SET", "a", 1)
        server.expect_logged("fallback processes: ")
        server.kill_workers()
        assert c.command("INCR", "a") == 2 and c.command("SAVE") == "OK"
        assert "processes" in server.fallbacks()
        server.process.send_signal(signal.SIGUSR2)
        server.expect_logged("the server keeps running unchanged")
        set_limit(server, 100)
        harness.wait_for("its end", lambda: "processes" not in server.fallbacks())
        server.upgrade(harness.KVSTASH)
        assert c.command("GET", "a") == b"2"


def kill_standbys(server):
    for pid in harness.children_of(server.process.pid):
        with contextlib.suppress(FileNotFoundError), open("/proc/%d/cmdline" % pid, "rb") as f:
            if b"standby" in f.read():
                os.kill(pid, signal.SIGKILL)
                harness.wait_for("its end", lambda: harness.is_gone(pid))


def persister_cannot_return(has_standby, status, *options):
    """A standby fails to make the persister's threads. Without one, the master fails to fork."""
    with with_limit(100, *options) as server:
        server.command("SET", "a", 1)
        set_limit(server, 1)
        if not has_standby:
            kill_standbys(server)
        os.kill(persister_pid(server), signal.SIGKILL)
        assert isinstance(server.command("SAVE"), harness.Error)
        server.expect_logged("nothing is saved")
        if status:
            harness.wait_for(status, lambda: server.info()[status] == "err")
            assert server.command("SET", "a", 2).text.startswith("MISCONF")
        else:
            assert server.command("SET", "a", 1) == "OK"
        assert server.command("GET", "a") == b"1"
        set_limit(server, 100)
        server.expect_logged("the persister runs again")
        harness.wait_for("all is well", lambda: "err" not in server.info("persistence").values())
        assert server.command("INCR", "a") == 2
        server.stop()
        server.start()
        assert server.command("GET", "a") == (b"2" if status else None)


def main():
    harness.case(default_follows_the_scarcest)
    harness.case(number_returns_without_shared_descriptors)
    harness.case(number_stays)
    harness.case(default_returns)
    for program in harness.KVSTASH, released.previous():
        harness.case(fewer_workers_after_a_kill, program)
    harness.case(script_of_a_former_worker_is_over)
    for numbers in (12, None, 1), (50, None, 12), (19, 8, 8):
        harness.case(starts_whole_or_not_at_all, *numbers)
    harness.case(saves_without_spare_processes)
    harness.case(reports_the_missing_standby)
    harness.case(persister_cannot_return, True, "rdb_last_bgsave_status")
    harness.case(persister_cannot_return, False, "aof_last_write_status",
                 "--save", "", "--appendonly", "yes")
    harness.case(persister_cannot_return, True, None, "--save", "")


harness.run(main)
