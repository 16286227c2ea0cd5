#!/usr/bin/python3
"""Each row of lib/base/tbl_fallbacks.h on a machine that causes it: the log, INFO and the status
page report it, and the server keeps its data and users through kills, a save and an upgrade.

    test_fallbacks.py [ID ...]
"""
import ast
import json
import os
import random
import re
import signal
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import exporting  # noqa: E402
import filters  # noqa: E402
import harness  # noqa: E402
import successor  # noqa: E402
from aof_server import persister_pid  # noqa: E402
from other_machine import Server, as_user, imitate  # noqa: E402

FEW_FILES = ["prlimit", "--nofile=160"]
SMALL_FILES = ["prlimit", "--fsize=%d" % (2 << 30)]


def forbid(*calls):
    return [os.path.join(harness.TOP, "tests/lib/filters.py"), *calls, "--"]


class Watched(Server, exporting.Exporting):
    pass


class WithoutRegionFile(Watched):
    def arguments(self):
        return super().arguments() + ["--region", "", "--region-size", "0"]


def with_read_only_directory():
    server = Watched(as_user(65534) if os.geteuid() == 0 else [])
    os.chmod(server.dir, 0o755)
    os.mkdir(server.dir + "/data", 0o555)
    server.options += ["--dir", server.dir + "/data"]
    return server


CASES = {
    "SHARING_LIMIT": lambda: Watched(FEW_FILES),
    "SHARING_CALLS": lambda: Watched(forbid("unshare", "close_range")),
    "SHARING_LIBRARY": lambda: Watched(imitate(lacks="tid_address", flags=["-DUNKNOWN_LIBC"])),
    "SHARING_TABLE": lambda: Watched(SMALL_FILES),
    "SHARED_BUFFERS": lambda: Watched(imitate(lacks="addresses")),
    "MAXCLIENTS": lambda: Watched(["prlimit", "--nofile=1024"]),
    "SEAL": lambda: Watched(forbid("seccomp") + imitate(lacks="prctl_seccomp")),
    "OOM_SCORE": lambda: Watched(imitate(lacks="oom_score"), "--oom-score-adj", "yes"),
    "DIRECTORY_LOCK": lambda: Watched(imitate(lacks="file_locks")),
    "DIRECTORY_SYNC": lambda: Watched(imitate(lacks="directory_sync")),
    "CONTROL_GROUPS": lambda: Watched(imitate(lacks="cgroups")),
    "DATA_DIRECTORY": with_read_only_directory,
    "REGION_FILE": lambda: WithoutRegionFile(imitate(lacks="dev_shm")),
    "REGION_GROWTH": lambda: Watched(SMALL_FILES),
    "MEMORY_RELEASE": lambda: Watched(imitate(lacks="holes")),
    "WORKERS": lambda: Watched(imitate(processors=64), workers=None, region_size=200 << 20),
    "HUGE_PAGES": lambda: Watched(imitate(lacks="huge_pages")),
    "IO_URING": lambda: Watched(forbid("io_uring_setup")),
    "DIRECT_IO": lambda: Watched(imitate(lacks="direct_io")),
    "FUTEX_WAITV": lambda: Watched(forbid("futex_waitv")),
    "TIME_SLICES": lambda: Watched(forbid("sched_setattr")),
    "SCHED_YIELD": lambda: Watched(forbid("sched_yield")),
    "SETRLIMIT": lambda: Watched(imitate(lacks="setrlimit")),
    "LOG_PIPE": lambda: Watched(imitate(lacks="large_pipes")),
}


def read(path):
    with open(os.path.join(harness.TOP, path), encoding="utf-8") as f:
        return f.read()


def read_table():
    """{ID: (name, remedy)}"""
    pattern = r'^FALLBACK\((\w+), "(\w+)",.*?,\s+("[^"]*")\)$'
    text = read("lib/base/tbl_fallbacks.h")
    return {row: (name, ast.literal_eval(remedy))
            for row, name, remedy in re.findall(pattern, text, re.M | re.S)}


def check_reports(server, name, remedy, programs):
    """Each program logs it once, however many of its processes meet it."""
    server.says("fallback %s: " % name, programs)
    lines = re.findall("fallback %s: .*" % name, server.read_log())
    assert len(lines) == programs and all(line.endswith(remedy) for line in lines), lines
    harness.wait_for("INFO lists it", lambda: name in server.fallbacks())
    shown = json.loads(server.ask("/status")[2])["fallbacks"]
    assert [f["remedy"] for f in shown if f["name"] == name] == [remedy], shown


def lives_with(row, name, remedy, next_program):
    saves, value = row != "DATA_DIRECTORY", random.randbytes(1 << 20)
    with CASES[row]() as server:
        server.command("SET", "large", value)
        server.command("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all")
        script = server.command("SCRIPT", "LOAD", "return redis.call('INCR', 'n')")
        idle = server.connect()
        for programs in 1, 2:
            server.kill_workers()
            os.kill(persister_pid(server), signal.SIGKILL)
            assert server.command("EVALSHA", script, 0) == programs
            assert (server.command("SAVE") == "OK") == saves
            check_reports(server, name, remedy, programs)
            server.upgrade(next_program)
            assert server.command("AUTH", "app", "secret") == "OK"
        if "shared_descriptors" not in server.fallbacks():
            assert idle.command("PING") == "PONG"
        for end in [server.kill_everything] + [server.stop] * saves:
            end()
            server.start()
            assert server.command("MGET", "large", "n") == [value, b"2"]


def closed_clients_leave_nothing(machine, program, next_program):
    """Without shared descriptors an upgrade closes all clients, here also of workers that end."""
    with Server(machine, workers=4, program=program) as server:
        server.command("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all")
        clients = []
        for requests in ([("SUBSCRIBE", "news")], [("PSUBSCRIBE", "n*")], [("MONITOR",)],
                         [("HELLO", 3), ("CLIENT", "TRACKING", "on"), ("GET", "a")],
                         [("WATCH", "a")]):
            for c in server.connect_all():
                c.pipeline(requests)
                clients.append(c)
        for c in server.connect_all():
            c.send("BLPOP", "jobs", 0)
            clients.append(c)
        harness.wait_for("they block", lambda: server.info()["blocked_clients"] == "4")
        assert server.command("CONFIG", "SET", "workers", 2) == "OK"
        server.upgrade(next_program)
        for c in clients:
            c.read_to_end()
        assert server.command("AUTH", "app", "secret") == "OK"
        assert server.command("RPUSH", "jobs", 1, 2) == 2 and server.command("SET", "a", 1) == "OK"
        assert server.command("LRANGE", "jobs", 0, -1) == [b"1", b"2"]
        assert server.command("PUBLISH", "news", "x") == 0
        assert server.command("PUBSUB", "CHANNELS") == []
        assert server.command("PUBSUB", "NUMPAT") == 0
        assert server.info()["blocked_clients"] == "0"
        with server.connect() as c:
            c.command("SUBSCRIBE", "news")
            assert server.command("PUBLISH", "news", "y") == 1 and c.read()[-1] == b"y"


def settings_are_no_fallbacks():
    options = "--io-uring", "no", "--hugepages", "never", "--seal-workers", "no"
    machine = forbid("io_uring_setup", "seccomp") + imitate(64, lacks="huge_pages prctl_seccomp")
    with Server(machine, *options, "--maxclients", 100) as server:
        assert server.fallbacks() <= {"time_slices", "futex_waitv", "log_pipe"}, server.fallbacks()


def a_number_that_fits_ends_the_warning():
    with CASES["MAXCLIENTS"]() as server:
        assert "maxclients" in server.fallbacks()
        assert server.command("CONFIG", "SET", "maxclients", 500) == "OK"
        harness.wait_for("its end", lambda: "maxclients" not in server.fallbacks())


def few_addresses_name_the_remedy():
    server = Server(["prlimit", "--as=%d" % (1 << 30)], region_size=1 << 30)
    try:
        assert "ulimit -v" in server.refusal()
    finally:
        server.discard()


def deadly_filter():
    calls = "sched_setattr", "sched_yield", "io_uring_setup", "futex_waitv", "seccomp"
    with filters.filtered(filters.KILL, *calls), Server([]) as server:
        names = {"time_slices", "sched_yield", "io_uring", "futex_waitv", "seal_workers"}
        harness.wait_for("INFO lists them", lambda: names <= server.fallbacks())


def main():
    table = read_table()
    del table["PROCESSES"]  # it prevents an upgrade, so test_worker_count.py has its case
    assert set(table) == set(CASES), set(table) ^ set(CASES)
    with tempfile.TemporaryDirectory() as folder:
        next_program = os.path.join(folder, "next")
        successor.make(next_program)
        for row in sys.argv[1:] or table:
            print(row, end=" ")
            assert "| `%s` |" % table[row][0] in read("docs/details/machines.md")
            harness.case(lives_with, row, *table[row], next_program)
        if sys.argv[1:]:
            return
        harness.case(settings_are_no_fallbacks)
        harness.case(a_number_that_fits_ends_the_warning)
        harness.case(few_addresses_name_the_remedy)
        harness.case(deadly_filter)
        for program in harness.KVSTASH, next_program:
            harness.case(closed_clients_leave_nothing, ["prlimit", "--nofile=200"],
                         harness.KVSTASH, program)


harness.run(main)
