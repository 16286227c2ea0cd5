#!/usr/bin/python3
"""test_first_base.py - SIGTERM comes before the append-only file has its first base. The next start
serves all data without help.

    test_first_base.py [CASE ...]    only the cases of these names
"""
import errno
import os
import pathlib
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import crashes  # noqa: E402
import harness  # noqa: E402
from aof_server import Tapped, persister_pid, written  # noqa: E402

KEYS = 20
SLOW_SYNC_US = 150000  # longer than the persister takes to notice that a save is wanted
TIMEOUT_S = 10  # shutdown-timeout


def fill(server):
    assert server.command("DEBUG", "POPULATE", KEYS) == "OK"
    assert server.command("SET", "last", 1) == "OK"


def switch_on(server):
    assert server.command("CONFIG", "SET", "appendonly", "yes") == "OK"


def wait_for_base(server):
    server.expect_logged("rewriting the append-only file", since=server.begun)


def restart(server, status=0):
    """After its SIGTERM. Only a failed shutdown leaves the region."""
    assert server.wait_end() == status
    assert os.path.exists(server.region) == (status != 0)
    server.tap.set_sync(0)
    server.options += ["--appendonly", "yes"]
    server.start()
    assert server.command("DBSIZE") == KEYS + 1 and server.command("GET", "last") == b"1"


def last_save_behind_the_base():
    with Tapped("--appendonly", "no", saves=True) as server:
        fill(server)
        server.tap.set_sync(SLOW_SYNC_US, alike=True)
        switch_on(server)
        wait_for_base(server)
        server.process.terminate()
        restart(server)


def save_behind_the_base():
    with Tapped() as server:
        fill(server)
        server.tap.set_sync(SLOW_SYNC_US, alike=True)
        switch_on(server)
        wait_for_base(server)
        assert server.command("SAVE") == "OK"
        server.process.terminate()
        restart(server)


def save_while_the_increment_fails():
    """The base cannot get its manifest then, and the save must not wait for that."""
    with Tapped("--rdb-key-save-delay", 50000) as server:
        fill(server)
        switch_on(server)
        harness.wait_for(
            "a key", lambda: server.info("persistence")["current_save_keys_processed"] != "0"
        )
        increment = pathlib.Path(server.dir, "appendonlydir/appendonly.aof.1.incr.aof")
        harness.wait_for("its head, and the mark that follows by itself",
                         lambda: increment.exists() and increment.read_bytes().count(b"#KV") > 1)
        server.tap.arm(["write"], error=errno.ENOSPC, match="appendonlydir/*incr*")
        assert server.command("SET", "last", 1) == "OK"
        harness.wait_for("a failed write", lambda: server.tap.failed)
        assert server.command("SAVE") == "OK"
        server.tap.disarm()
        server.process.terminate()
        restart(server)


def after_a_restore():
    """Each start has the same arguments, as in a pod."""
    with harness.Kvstash() as source:
        fill(source)
        assert source.command("SAVE") == "OK"
        for saves in True, False:
            with Tapped("--appendonly", "yes", saves=saves) as server:
                assert server.command("SET", "old", 1) == "OK"
                server.stop()
                server.options += ["--restore-from", os.path.join(source.dir, "dump.rdb")]
                server.tap.set_sync(SLOW_SYNC_US, alike=True)
                server.start()
                assert server.command("SET", "last", 2) == "OK"
                assert server.command("SET", "last", 1) == "OK"
                server.process.terminate()
                restart(server)
                server.expect_logged("--restore-from has no effect")


def before_the_persister_knows():
    with Tapped() as server:
        fill(server)
        persister = persister_pid(server)
        workers = set(harness.children_of(server.process.pid)) - {persister}
        harness.stop_at_rest(persister)
        switch_on(server)
        server.process.terminate()
        harness.wait_for("the others end", lambda: any(map(harness.is_gone, workers)))
        os.kill(persister, signal.SIGCONT)
        restart(server)


def while_the_directory_is_made():
    with Tapped() as server:
        fill(server)
        server.tap.set_sync(SLOW_SYNC_US, alike=True)
        switch_on(server)
        harness.wait_for("the directory", lambda: os.path.isdir(server.dir + "/appendonlydir"))
        server.process.terminate()
        restart(server)


def while_the_last_log_is_closed():
    with Tapped("--appendonly", "yes") as server:
        assert server.command("SET", "last", 0) == "OK"
        harness.wait_for("the log is written", lambda: written(server))
        server.tap.set_sync(3 * SLOW_SYNC_US, alike=True)
        assert server.command("CONFIG", "SET", "appendonly", "no") == "OK"
        harness.wait_for("off", lambda: server.info("persistence")["kvstash_aof_state"] == "off")
        fill(server)
        switch_on(server)
        server.process.terminate()
        restart(server)


def the_base_takes_too_long():
    crashes.expect("the persister.*did not exit")  # at shutdown-timeout
    with Tapped() as server:
        fill(server)
        assert server.command("CONFIG", "SET", "rdb-key-save-delay", 2000000) == "OK"
        assert server.command("CONFIG", "SET", "shutdown-timeout", TIMEOUT_S) == "OK"
        switch_on(server)
        begun = time.monotonic()
        server.process.terminate()
        server.wait_end()
        assert time.monotonic() - begun >= TIMEOUT_S
        restart(server, status=1)


def main():
    for case in (
        last_save_behind_the_base,
        save_behind_the_base,
        save_while_the_increment_fails,
        after_a_restore,
        before_the_persister_knows,
        while_the_directory_is_made,
        while_the_last_log_is_closed,
        the_base_takes_too_long,
    ):
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            harness.case(case)


harness.run(main)
