#!/usr/bin/python3
"""The append-only file switched off and on, its policy changed, saves and DEBUG RELOAD beside a rewriting: at the moments when something has
just failed, died or been given up. Nobody waits for ever, and the files alone hold what was answered."""
import errno
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from harness import wait_for  # noqa: E402
from aof_server import ON, Tapped, judge, loads_alone, persister_pid, rewritten, written  # noqa: E402

BY_HAND = ("--auto-aof-rewrite-percentage", "0")


def aof_state(server):
    return server.info("persistence")["kvstash_aof_state"]


def switch_on(server):
    """And it holds what is written from then on."""
    assert server.command("CONFIG", "SET", "appendonly", "yes") == "OK"
    wait_for("the log is on", lambda: aof_state(server) == "on")
    assert server.command("SET", "after", "1") == "OK"
    wait_for("the log is written", lambda: written(server))
    loads_alone(server, lambda other: other.command("GET", "after") == b"1")


def persister_dies_when_it_is_switched_off():
    with harness.Kvstash(*ON) as server:
        assert server.command("SET", "a", "1") == "OK"
        wait_for("the log is written", lambda: written(server))
        pid = persister_pid(server)
        harness.stop_at_rest(pid)
        assert server.command("CONFIG", "SET", "appendonly", "no") == "OK"
        os.kill(pid, signal.SIGKILL)
        wait_for("its successor has switched it off", lambda: persister_pid(server) != pid and "append-only file is off" in server.read_log())
        switch_on(server)
        judge(server)


def the_next_start_is_without_it():
    with harness.Kvstash(*BY_HAND, "--appendonly", "yes") as server:
        assert server.command("SET", "a", "1") == "OK"
        wait_for("the log is written", lambda: written(server))
        server.kill_everything()
        server.options[-1] = "no"
        server.start()
        switch_on(server)
        judge(server)


def it_could_not_be_switched_on():
    with harness.Kvstash(*BY_HAND) as server:
        stranger = os.path.join(server.dir, "appendonlydir")
        open(stranger, "w").close()
        assert server.command("CONFIG", "SET", "appendonly", "yes") == "OK"
        server.expect_logged("cannot open the directory appendonlydir")
        assert server.command("CONFIG", "SET", "appendonly", "no") == "OK"
        wait_for("writing", lambda: server.command("SET", "a", "1") == "OK")
        os.unlink(stranger)
        switch_on(server)
        judge(server)


def increment_that_no_manifest_names():
    """A sync fails, the records go into the next increment, and that one cannot be named when the persister dies."""
    with Tapped(*ON, "--appendfsync", "always") as server:
        assert server.command("SET", "before", "1") == "OK"
        with server.connect() as c:
            server.tap.arm(["sync", "rename"], error=errno.EIO, match="appendonlydir/*")
            c.send("SET", "held", "1")
            wait_for("a failed sync", lambda: server.info("persistence")["aof_last_write_status"] == "err")
            server.tap.arm(["rename"], error=errno.EIO, match="appendonlydir/*")
            wait_for("a manifest that is refused", lambda: server.tap.failed)
            os.kill(persister_pid(server), signal.SIGKILL)
            server.tap.disarm()
            assert c.read() == "OK"
        loads_alone(server, lambda other: other.command("GET", "held") == b"1")
        wait_for("writing", lambda: server.command("SET", "after", "1") == "OK")
        judge(server)


def manifest_that_was_not_read():
    """It is no empty one at the next try: files that it names would be written over."""
    with Tapped(*ON, check=False) as server:
        assert server.command("SET", "a", "old") == "OK"
        assert server.command("BGREWRITEAOF") == "Background append only file rewriting started"
        wait_for("a new base", lambda: rewritten(server))
        assert server.command("SET", "b", "old") == "OK"
        wait_for("the log is written", lambda: written(server))
        assert server.command("CONFIG", "SET", "appendonly", "no") == "OK"
        wait_for("the log is off", lambda: aof_state(server) == "off")
        assert server.command("MSET", "a", "new", "b", "new") == "OK"
        server.tap.arm(["open"], times=1, error=errno.EMFILE, match="appendonlydir/appendonly.aof.manifest")
        assert server.command("CONFIG", "SET", "appendonly", "yes") == "OK"
        wait_for("the failure", lambda: server.tap.failed == 1)
        server.tap.arm(["rename"], error=errno.ENOSPC, match="appendonlydir/*manifest")
        wait_for("a manifest that is refused", lambda: server.tap.failed)
        loads_alone(server, lambda other: other.command("MGET", "a", "b") == [b"old", b"old"])
        server.tap.disarm()
        wait_for("the log is on", lambda: aof_state(server) == "on")
        loads_alone(server, lambda other: other.command("MGET", "a", "b") == [b"new", b"new"])


def policy_changes_while_replies_wait():
    with harness.Kvstash(*ON) as server:
        clients = [server.connect() for _ in range(20)]
        for policy in ("no", "everysec") * 5:
            assert server.command("CONFIG", "SET", "appendfsync", "always") == "OK"
            for c in clients:
                c.send_raw(harness.encode("INCR", "n") * 20)
            assert server.command("CONFIG", "SET", "appendfsync", policy) == "OK"
            for c in clients:
                for _ in range(20):
                    assert c.read() > 0
        for c in clients:
            c.close()
        judge(server)


def save_beside_a_rewriting():
    """It does not wait for the rewriting, which begins again behind it."""
    with harness.Kvstash(*ON) as server:
        wait_for("the first base, which a save waits for", lambda: rewritten(server))
        assert server.command("DEBUG", "POPULATE", "3000") == "OK"
        assert server.command("CONFIG", "SET", "rdb-key-save-delay", "1000") == "OK"
        assert server.command("BGREWRITEAOF") == "Background append only file rewriting started"
        wait_for("its first keys", lambda: server.info("persistence")["current_save_keys_processed"] != "0")
        assert server.command("SAVE") == "OK"
        server.expect_logged("is interrupted for a save")
        assert server.command("CONFIG", "SET", "rdb-key-save-delay", "0") == "OK"
        wait_for("a new base", lambda: rewritten(server) and server.info("persistence")["aof_last_bgrewrite_status"] == "ok")
        judge(server)


def reload_behind_a_snapshot_that_was_given_up():
    """What that has left keeps the next cut waiting, and the housekeeper is shut out while the data are loaded."""
    with harness.Kvstash(*BY_HAND) as server, server.connect() as c:
        assert c.command("DEBUG", "POPULATE", "50000") == "OK"
        assert c.command("CONFIG", "SET", "rdb-key-save-delay", "1000") == "OK"
        assert c.command("BGREWRITEAOF") == "Background append only file rewriting started"
        wait_for("the snapshot", lambda: server.info("persistence")["aof_rewrite_in_progress"] == "1")
        for first in range(0, 50000, 1000):
            c.pipeline([["SET", "key:%d" % i, "x"] for i in range(first, first + 1000)])  # their old versions are kept
        c.command("CONFIG", "SET", "rdb-key-save-delay", "0")
        c.command("CONFIG", "SET", "appendonly", "yes")  # gives the base alone up
        assert c.command("DEBUG", "RELOAD") == "OK"
        assert c.command("DBSIZE") == 50000
        wait_for("the log is on", lambda: aof_state(server) == "on")


def main():
    persister_dies_when_it_is_switched_off()
    the_next_start_is_without_it()
    it_could_not_be_switched_on()
    increment_that_no_manifest_names()
    manifest_that_was_not_read()
    policy_changes_while_replies_wait()
    save_beside_a_rewriting()
    reload_behind_a_snapshot_that_was_given_up()


harness.run(main)
