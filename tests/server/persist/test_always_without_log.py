#!/usr/bin/python3
"""With appendfsync always, a server whose new append-only file cannot be written confirms no write.
A start over an edited file says how to undo a flush."""
import contextlib
import errno
import os
import pathlib
import select
import subprocess
import sys
import tempfile
from unittest import mock

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import restoring  # noqa: E402
import tap  # noqa: E402

ALWAYS = "--appendonly", "yes", "--appendfsync", "always"


@contextlib.contextmanager
def tapped(disk, *options):
    server = harness.Kvstash(*options)
    with mock.patch.dict(os.environ, disk.environment(server.dir)), server:
        yield server


def fail_bases(disk):
    disk.arm(["rename"], error=errno.ENOSPC, match="appendonlydir/*")


def status(server):
    return server.info("persistence")["aof_last_write_status"]


def refuses_until_the_disk_works(server, disk):
    assert server.command("SET", "late", 1).text.startswith("MISCONF")
    assert status(server) == "err" and server.command("GET", "late") is None
    disk.disarm()
    disk.set_write_rate(0)
    harness.wait_for("a write", lambda: server.command("SET", "late", 2) == "OK")
    assert status(server) == "ok"
    survives_a_reboot(server)


def survives_a_reboot(server):
    server.kill_everything()
    os.unlink(server.region)
    server.options = list(ALWAYS)
    server.start()
    assert server.command("GET", "late") == b"2"


def after_a_start_from_a_backup(disk, backup):
    fail_bases(disk)
    with tapped(disk, *ALWAYS, "--restore-from", backup) as server:
        refuses_until_the_disk_works(server, disk)


def after_config_set(disk, _):
    """Other policies promise less, and go on as Redis does."""
    fail_bases(disk)
    with tapped(disk) as server:
        server.command("CONFIG", "SET", "appendonly", "yes")
        server.expect_logged("rewrite failed")
        assert server.command("SET", "early", 1) == "OK"
        server.command("CONFIG", "SET", "appendfsync", "always")
        harness.wait_for("the next failure", lambda: status(server) == "err")
        refuses_until_the_disk_works(server, disk)


def a_disk_that_hangs(disk, backup):
    for options in ("--appendfsync", "always"), (*ALWAYS, "--restore-from", backup):
        disk.set_write_rate(tap.HANGS)
        with tapped(disk, *options) as server:
            server.command("CONFIG", "SET", "appendonly", "yes")
            harness.wait_for("the status", lambda s=server: status(s) == "err", 60)
            refuses_until_the_disk_works(server, disk)


def writes_wait_for_a_slow_base(_, backup):
    slow = "--rdb-key-save-delay", 100000
    with harness.Kvstash(*ALWAYS, *slow, "--restore-from", backup) as server, server.connect() as c:
        c.send("SET", "late", 2)
        assert not select.select([c.sock], [], [], 2.5)[0]
        assert server.command("GET", "late") is None and status(server) == "ok"
        server.command("CONFIG", "SET", "rdb-key-save-delay", 0)
        assert c.read() == "OK"
        survives_a_reboot(server)


def edited_log(*_):
    with harness.Kvstash(*ALWAYS) as server:
        for command in ("SET", "key", 1), ("FLUSHALL",), ("SET", "other", 1):
            server.command(*command)
        server.stop()
        path = next(pathlib.Path(server.dir).glob("appendonlydir/*.incr.aof"))
        original = path.read_bytes()
        path.write_bytes(original.replace(harness.encode("FLUSHALL"), b""))
        done = subprocess.run(server.arguments() + server.options, capture_output=True, text=True,
                              timeout=harness.START_S, check=False)
        assert done.returncode == 1 and "--restore-until last-flush" in done.stdout + done.stderr
        path.write_bytes(original)
        server.options += ["--restore-from", server.dir, "--restore-until", "last-flush"]
        server.start()
        assert server.command("GET", "key") == b"1"


def main():
    with tempfile.TemporaryDirectory() as folder:
        disk, backup = tap.Tap(folder), restoring.make_backup(folder)
        for case in (after_a_start_from_a_backup, after_config_set, writes_wait_for_a_slow_base,
                     a_disk_that_hangs, edited_log):
            harness.case(case, disk, backup)


harness.run(main)
