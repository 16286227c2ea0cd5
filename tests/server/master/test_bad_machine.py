#!/usr/bin/python3
"""A server on a machine that misbehaves: a disk with read errors, clocks that jump, a freeze, and
shared memory that another program has filled.

A read error stops a start or kvstash-cli with a message. A freeze or a step of a clock closes no
busy client, and stops no expiry. An upgrade with a full /dev/shm works or is refused."""
import contextlib
import errno
import glob
import os
import random
import signal
import struct
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import frozen  # noqa: E402
import harness  # noqa: E402
import preload  # noqa: E402
import successor  # noqa: E402
from aof_server import persister_pid, rewritten  # noqa: E402
from rewinding import CLI  # noqa: E402

DAY_S = 86400


class Wrapped(successor.Upgradable):
    """Its program runs behind these words."""

    wrap = ()

    def arguments(self):
        return [*self.wrap, *super().arguments()]


def works(*words):
    return subprocess.run([*words, "true"], capture_output=True, check=False).returncode == 0


def contents(folder):
    files = {}
    for path in glob.glob(folder + "/dump.rdb*") + glob.glob(folder + "/appendonlydir/*"):
        with open(path, "rb") as f:
            files[path] = f.read()
    return files


def bad_page(library, name, byte):
    """Words in front of a program."""
    return (*preload.words(library), "BAD_FILE=" + name, "BAD_BYTE=%d" % byte)


def read_errors(library, name, *options):
    """The master reads the ends of a file, and loaders read its middle. No tool changes it."""
    def fails(status, *words):
        done = subprocess.run(words, capture_output=True, text=True, timeout=harness.START_S,
                              check=False)
        assert done.returncode == status, done
        assert name + ": byte " in done.stderr and "cannot be read" in done.stderr, done.stderr
        assert contents(server.dir) == before

    with Wrapped(*options) as server:
        with server.connect() as c:
            c.pipeline([("SET", i, random.randbytes(1000)) for i in range(1500)] + [("SAVE",)])
        server.stop()
        before = contents(server.dir)
        ((path, size),) = ((p, len(data)) for p, data in before.items() if p.endswith(name))
        for byte in 0, size // 2, size - 1:
            server.wrap = bad_page(library, name, byte)
            fails(1, *server.arguments(), *server.options)
            fails(3, *server.wrap, CLI, "check", "--fix", path)
            fails(1, *server.wrap, CLI, "export", "--from", path, "%s/%d.json" % (server.dir, byte))
            if options:
                fails(1, *server.arguments(), *server.options, "--restore-from",
                      os.path.dirname(path), "--restore-until", "last-flush")
        server.wrap = ()
        server.start()
        assert server.command("DBSIZE") == 1500


def read_error_for_the_next_persister(library):
    """It reads the end of the log that its predecessor wrote. The region still has all data."""
    server = Wrapped("--appendonly", "yes", "--appendfsync", "always")
    server.wrap = bad_page(library, ".1.incr.aof", 20000)
    with server:
        for i in range(30):
            assert server.command("SET", i, random.randbytes(1000)) == "OK"
        os.kill(persister_pid(server), signal.SIGKILL)
        server.expect_logged("cannot be read: the disk reports an error")
        server.expect_logged("the append-only file was rewritten")
        harness.wait_for("the new log", lambda: rewritten(server))
        server.stop()
        server.wrap = ()
        server.start()
        assert server.command("DBSIZE") == 30


def clock_steps(library):
    server = Wrapped("--timeout", 3600)
    path = os.path.join(server.dir, "step")
    server.wrap = "env", "LD_PRELOAD=" + library, "CLOCK_STEP=" + path
    with open(path, "wb", buffering=0) as step:
        step.write(bytes(8))
        with server, server.connect() as idle:
            os.pwrite(step.fileno(), struct.pack("q", DAY_S), 0)
            assert int(server.command("TIME")[0]) > time.time() + DAY_S / 2
            time.sleep(2)  # the worker looks at each client once a second
            assert idle.command("PING") == "PONG"
            os.pwrite(step.fileno(), struct.pack("q", -DAY_S), 0)
            server.command("CONFIG", "SET", "timeout", 1)
            assert idle.read_to_end() == b""


def freeze():
    """Clients send their requests in time, but the server stands still for longer than that."""
    with harness.Kvstash(workers=1) as server:
        clients = [server.connect() for _ in range(200)]
        silent = server.connect()
        for c in clients:
            c.send("PING")
        server.command("CONFIG", "SET", "timeout", 3)
        assert [c.read() for c in clients] == ["PONG"] * len(clients)
        with frozen.frozen(server.process.pid):
            for c in clients:
                c.send("PING")
            time.sleep(3.5)
        assert [c.read() for c in clients] == ["PONG"] * len(clients)
        assert silent.read_to_end() == b""
        server.command("CONFIG", "SET", "timeout", 0)


def clock_of_the_last_start_was_ahead():
    def expire_keys():
        with server.connect() as c:
            c.pipeline([("SET", i, "v", "PX", 1) for i in range(1000)])
        harness.wait_for("the keys expire", lambda: server.command("DBSIZE") == 1)

    server = Wrapped()
    server.wrap = "unshare", "--time", "--monotonic", str(DAY_S), "--boottime", str(DAY_S)
    if not works(*server.wrap):
        server.discard()
        raise harness.Skip("a time namespace needs root")
    with server:
        server.command("SET", "stays", "v")
        expire_keys()
        server.kill_everything()
        server.wrap = ()
        server.start()
        expire_keys()


def fill(path):
    with open(path, "ab", buffering=0) as f:
        try:
            while True:
                f.write(bytes(1 << 20))
        except OSError as e:
            assert e.errno == errno.ENOSPC


@contextlib.contextmanager
def own_shared_memory(folder):
    """A file system that no other program sees. Yields the words that enter it, and its path."""
    script = 'mount -t tmpfs -o size=120m memory "$0" && echo mounted && read end'
    with subprocess.Popen(["unshare", "--mount", "sh", "-c", script, folder],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        if not holder.stdout.readline():
            raise harness.Skip("mount is not allowed here")
        yield ("nsenter", "--target", str(holder.pid), "--mount"), "/proc/%d/root" % holder.pid


def full_shared_memory(folder):
    """The same program needs no more memory, so it takes over. Others are refused."""
    def attempt(begin, words):
        before = server.read_log().count(words)
        fill(root + shm + "/other")
        begin()
        server.says(words, before + 1)
        assert server.command("DEL", keys.pop()) == 1

    def upgrade():
        server.process.send_signal(signal.SIGUSR2)

    def set_workers(n):
        assert server.command("CONFIG", "SET", "workers", n) == "OK"

    shm, keys = os.path.join(folder, "shm"), list("abcd")
    os.mkdir(shm)
    with own_shared_memory(shm) as (enter, root):
        server = Wrapped("--appendonly", "yes", "--appendfsync", "always", check=False,
                         region_size=300 << 20)
        server.wrap, server.region = enter, shm + "/region"
        with server:
            server.command("MSET", *(word for key in keys for word in (key, "v")))
            attempt(upgrade, successor.TOOK_OVER)
            set_workers(4)  # the places of the offload workers, which never ran
            for _ in range(50):
                assert server.command("PING") == "PONG"
            attempt(lambda: set_workers(7), "is full: free")
            successor.make(os.path.join(folder, "next"))
            server.replace(os.path.join(folder, "next"))
            attempt(upgrade, "is full: free")
            os.unlink(root + shm + "/other")
            server.upgrade(os.path.join(folder, "next"))


def main():
    with tempfile.TemporaryDirectory() as folder:
        library = os.path.join(folder, "bad_machine.so")
        source = os.path.join(harness.TOP, "tests/lib/bad_machine.c")
        preload.build(library, source)
        harness.case(read_errors, library, "dump.rdb")
        harness.case(read_errors, library, ".incr.aof", "--appendonly", "yes")
        harness.case(read_error_for_the_next_persister, library)
        harness.case(clock_steps, library)
        harness.case(freeze)
        harness.case(clock_of_the_last_start_was_ahead)
        harness.case(full_shared_memory, folder)


harness.run(main)
