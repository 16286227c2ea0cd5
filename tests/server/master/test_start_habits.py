#!/usr/bin/python3
"""Backup jobs and operators bring no old data back, also where the server cannot follow them.

tests/proofs/persist/test_start_judge.py draws the ordinary habits."""
import contextlib
import errno
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
from unittest import mock

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import aof_server  # noqa: E402
import harness  # noqa: E402
import slow_loads  # noqa: E402
import tap  # noqa: E402

CLI = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")
NOBODY = 65534
LOOKS_S = 0.5
NOTICED = "was replaced by another program"


def new_server(*options):
    return harness.Kvstash(*options, workers=1, saves=True, region_size=64 << 20)


def own_region_folder(server):
    """A start of another test would remove the region while its directory is away."""
    folder = tempfile.TemporaryDirectory(dir=harness.REGIONS)
    server.region = os.path.join(folder.name, "region")
    return folder


def write(server, prefix, count):
    with server.connect() as c:
        assert set(c.pipeline([("SET", prefix + str(i), i) for i in range(count)])) == {"OK"}


def shell(server, command):
    subprocess.run(command, shell=True, cwd=server.dir, check=True, timeout=harness.REPLY_S)


def expect_keys_at_start(server, count):
    server.start()
    harness.wait_for("the load", lambda: server.info()["loading"] == "0")
    assert server.command("DBSIZE") == count


def an_export_into_a_renamed_directory():
    server = new_server()
    former, renamed = (os.path.join(server.dir, name) for name in "ab")
    os.mkdir(former)
    server.options = [*server.options, "--dir", former]
    with own_region_folder(server), server:
        write(server, "saved", 10)
        assert server.command("SAVE") == "OK"
        os.rename(former, renamed)
        shell(server, "%s snapshot -q -p %d b/dump.rdb" % (CLI, server.port))
        server.expect_logged(NOTICED)
        write(server, "later", 100)
        server.kill_everything()
        server.options[-1] = renamed
        expect_keys_at_start(server, 110)


def after_the_directory_was_swapped(habit, count):
    server = new_server()
    os.mkdir(os.path.join(server.dir, "data"))
    server.options = [*server.options, "--dir", os.path.join(server.dir, "data")]
    with own_region_folder(server), server:
        for prefix in "ab":
            write(server, prefix, 10)
            assert server.command("SAVE") == "OK"
            shell(server, "cp data/dump.rdb " + prefix)
        shell(server, "mv data former && cp -a former data")
        server.expect_logged("was replaced, but the server still writes to the former one")
        write(server, "later", 100)
        assert server.command("SAVE") == "OK"
        time.sleep(LOOKS_S)  # the save has made the server forget the file in the new directory
        server.kill_everything()
        shell(server, habit + " && touch -d '+1 minute' data/dump.rdb")
        expect_keys_at_start(server, count)


def one_write_follows_a_swap_that_the_kernel_does_not_report():
    server = new_server()
    os.makedirs(os.path.join(server.dir, "volume/data"))
    server.options = [*server.options, "--dir", os.path.join(server.dir, "volume/data")]
    with own_region_folder(server), server:
        write(server, "a", 10)
        assert server.command("SAVE") == "OK"
        shell(server, "cp -a volume backup")
        write(server, "b", 10)
        assert server.command("SAVE") == "OK"
        time.sleep(LOOKS_S)  # the persister stops polling
        shell(server, "mv volume former && mv backup volume")
        time.sleep(0.2)
        write(server, "later", 1)
        server.expect_logged("was replaced, but the server still writes to the former one")
        server.kill_everything()
        expect_keys_at_start(server, 21)


def an_export_that_only_root_can_read():
    if os.geteuid() != 0:
        print("skipped: an export that the server cannot read needs root")
        return
    server = new_server()
    program = shutil.copy(harness.KVSTASH, server.dir)
    wrapper = pathlib.Path(server.dir, "as-nobody")
    wrapper.write_text('#!/bin/sh\nexec setpriv --reuid %d --regid %d --clear-groups %s "$@"\n' % (
        NOBODY, NOBODY, program))
    wrapper.chmod(0o755)
    os.chown(server.dir, NOBODY, NOBODY)
    server.program = str(wrapper)
    with server:
        write(server, "saved", 10)
        assert server.command("SAVE") == "OK"
        shell(server, "umask 077 && %s snapshot -q -p %d new && mv new dump.rdb" % (
            CLI, server.port))
        server.expect_logged(NOTICED)
        write(server, "later", 100)
        server.kill_everything()
        shell(server, "chown -R %d . && touch . dump.rdb" % NOBODY)
        expect_keys_at_start(server, 110)


def a_kill_cuts_an_export_off():
    with new_server() as server:
        write(server, "key", 1000)
        assert server.command("SAVE") == "OK"
        path = pathlib.Path(server.dir, "dump.rdb")
        whole = path.read_bytes()
        path.write_bytes(whole[:1000])
        server.expect_logged(NOTICED)
        last_look = path.stat()
        server.kill_everything()
        with path.open("ab") as export:  # the bytes that the job had received by then
            export.write(whole[1000:2000])
        os.utime(path, ns=(last_look.st_atime_ns, last_look.st_mtime_ns))
        expect_keys_at_start(server, 1000)


def a_log_that_was_switched_off(habit, count):
    with new_server("--appendonly", "yes", "--appendfsync", "always") as server:
        harness.wait_for("the log", lambda: aof_server.rewritten(server))
        write(server, "early", 5)
        shell(server, "cp -r appendonlydir backup")
        write(server, "logged", 5)
        assert server.command("CONFIG", "SET", "appendonly", "no") == "OK"
        server.expect_logged("the append-only file is off")
        write(server, "later", 100)
        server.kill_everything()
        shell(server, habit + " && touch -d '+1 minute' appendonlydir/*")
        expect_keys_at_start(server, count)


def a_log_is_deleted_during_its_load():
    with new_server("--appendonly", "yes") as server:
        slow_loads.fill(server)
        assert server.command("BGREWRITEAOF")
        server.expect_logged("the append-only file was rewritten")
        server.stop()
        server.options = [*server.options, *slow_loads.OPTIONS]
        with slow_loads.loading(server, server.start):
            server.expect_logged("loading: ", since=server.begun)
            shell(server, "rm appendonlydir/*.manifest appendonlydir/*.base.rdb")
        write(server, "later", 1)
        server.stop()
        del server.options[-2:]
        expect_keys_at_start(server, len(slow_loads.KEYS) + 1)


def appendonly_beside_a_lone_snapshot(writes):
    """The operator kills the server so that it cannot save, and takes the option back."""
    with new_server() as server:
        write(server, "saved", 10)
        assert server.command("SAVE") == "OK"
        server.kill_everything()
        os.unlink(server.region)
        server.options = ["--appendonly", "yes"]
        expect_keys_at_start(server, 10)
        for n in range(writes):
            write(server, "new%d" % n, 1)
        server.kill_everything()
        server.options = []
        expect_keys_at_start(server, 10 + writes)


def kills_while_the_log_is_switched_off_and_on():
    def kill_in_sync(value):
        disk.arm(["sync"], error=errno.EIO, hangs=True)
        assert server.command("CONFIG", "SET", "appendonly", value) == "OK"
        harness.wait_for("the sync", lambda: disk.seen)
        server.kill_everything()
        disk.disarm()
        server.options = ["--appendonly", value]
        server.start()

    server = new_server("--appendonly", "yes", "--appendfsync", "always")
    with tempfile.TemporaryDirectory() as folder, contextlib.closing(tap.Tap(folder)) as disk:
        with mock.patch.dict(os.environ, disk.environment(server.dir)), server:
            write(server, "logged", 10)
            kill_in_sync("no")
            write(server, "unlogged", 100)
            kill_in_sync("yes")
            write(server, "last", 10)
            server.stop()
            expect_keys_at_start(server, 120)


def main():
    harness.case(appendonly_beside_a_lone_snapshot, 0)
    harness.case(appendonly_beside_a_lone_snapshot, 1)
    harness.case(an_export_into_a_renamed_directory)
    harness.case(after_the_directory_was_swapped, "cp a data/dump.rdb", 10)
    harness.case(after_the_directory_was_swapped, "true", 120)
    harness.case(one_write_follows_a_swap_that_the_kernel_does_not_report)
    harness.case(kills_while_the_log_is_switched_off_and_on)
    harness.case(an_export_that_only_root_can_read)
    harness.case(a_kill_cuts_an_export_off)
    harness.case(a_log_that_was_switched_off, "true", 110)
    harness.case(a_log_that_was_switched_off, "rm -r appendonlydir && mv backup appendonlydir", 5)
    harness.case(a_log_is_deleted_during_its_load)


harness.run(main)
