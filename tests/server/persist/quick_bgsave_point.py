#!/usr/bin/python3
"""quick_bgsave_point.py - a snapshot has nothing that its client sent after BGSAVE."""
import contextlib
import glob
import os
import pathlib
import re
import select
import shutil
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

STARTED, SCHEDULED = "Background saving started", "Background saving scheduled"


def pid_of(server, name):
    return int(re.search(r"pid=(\d+)", server.info("processes")[name])[1])


def wait_for_info(server, **values):
    harness.wait_for(str(values), lambda: values.items() <= server.info("persistence").items())


def snapshot(server):
    wait_for_info(server, rdb_bgsave_in_progress="0")
    return pathlib.Path(server.dir, "dump.rdb").read_bytes()


def send(c, *commands):
    c.send_raw(b"".join(harness.encode(*command) for command in commands))


@contextlib.contextmanager
def stopped_persister(server):
    pid = pid_of(server, "persister")
    harness.stop_at_rest(pid)
    yield pid
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, signal.SIGCONT)


def later_commands_wait(server, c):
    forms = [[("BGSAVE",)], [("BGSAVE", "SCHEDULE")], [("MULTI",), ("BGSAVE",), ("EXEC",)]]
    for n, form in enumerate([*forms, forms[0]]):
        c.command("SET", "precious%d" % n, 1)
        with stopped_persister(server) as pid:
            send(c, *form, ("FLUSHDB",))
            wait_for_info(server, rdb_bgsave_in_progress="1")
            assert server.command("INCR", "precious%d" % n) == 2, "other clients go on"
            if n == len(forms):
                os.kill(pid, signal.SIGKILL)
        assert [c.read() for _ in form][-1] in (STARTED, [STARTED]) and c.read() == "OK"
        assert b"precious%d" % n in snapshot(server)
    assert "not allowed" in c.command("EVAL", "return redis.call('BGSAVE')", 0).text


def it_waits_behind_another_snapshot(server, c):
    c.pipeline([("SET", "key%d" % i, i) for i in range(600)])
    with server.connect() as other:
        with harness.settings({"rdb-key-save-delay": 100000}, server):
            other.send("SAVE")
            wait_for_info(server, current_save_keys_total="600")
            c.command("SET", "newest", 1)
            send(c, ("BGSAVE",), ("FLUSHDB",))
            wait_for_info(server, rdb_bgsave_in_progress="1")
            assert not select.select([c.sock], [], [], 0)[0]
        assert [other.read(), c.read(), c.read()] == ["OK", STARTED, "OK"]
    assert b"newest" in snapshot(server)


def a_dead_persister_fails_the_save(server, c):
    before = snapshot(server)
    c.pipeline([("SET", "key%d" % i, i) for i in range(600)])
    with harness.settings({"rdb-key-save-delay": 100000}, server):
        assert c.pipeline([("BGSAVE",), ("FLUSHDB",)]) == [STARTED, "OK"]
        os.kill(pid_of(server, "persister"), signal.SIGKILL)
    assert snapshot(server) == before
    assert server.info()["rdb_last_bgsave_status"] == "err"
    assert c.command("SET", "writes", "go on") == "OK"


def a_dead_worker_lets_nothing_pass(server, c):
    c.command("SET", "survivor", 1)
    with stopped_persister(server):
        name = "worker%d" % server.worker_of(c)
        worker = pid_of(server, name)
        send(c, ("BGSAVE",), ("FLUSHDB",))
        wait_for_info(server, rdb_bgsave_in_progress="1")
        os.kill(worker, signal.SIGKILL)
        with contextlib.suppress(EOFError, ConnectionError):
            raise AssertionError("a reply before the snapshot point: %r" % c.read())
    assert b"survivor" in snapshot(server)


def schedule_does_not_wait(server, c):
    c.command("FLUSHDB")
    c.pipeline([("SET", "key%d" % i, i) for i in range(600)])
    with server.connect() as other:
        with harness.settings({"rdb-key-save-delay": 100000}, server):
            other.send("SAVE")
            wait_for_info(server, current_save_keys_total="600")
            assert c.pipeline([("BGSAVE", "SCHEDULE"), ("SET", "later", 1)]) == [SCHEDULED, "OK"]
        assert other.read() == "OK"
    assert b"later" in snapshot(server)


def a_busy_script_ends_the_wait(server, c):
    before = snapshot(server)
    c.pipeline([("CONFIG", "SET", "busy-reply-threshold", 100), ("SET", "scheduled", 1)])
    runner, saver = server.connect_all()
    with runner, saver:
        logged = len(server.read_log())
        runner.send("EVAL", "redis.call('GET', KEYS[1]) while true do end", 1, "scheduled")
        server.expect_logged("has been running", logged)  # it can no longer be undone to move
        harness.wait_for("BUSY", lambda: saver.command("GET", "scheduled") != b"1" or
                         saver.command("SET", "scheduled", 1) != "OK")
        assert saver.command("BGSAVE").text.startswith("BUSY")
        harness.wait_for("its end", lambda: b"bgsave_in_progress:0" in saver.command("INFO"))
        assert saver.command("BGSAVE", "SCHEDULE") == SCHEDULED
        assert pathlib.Path(server.dir, "dump.rdb").read_bytes() == before
        assert saver.command("SCRIPT", "KILL") == "OK"
        assert isinstance(runner.read(), harness.Error)
    assert b"scheduled" in snapshot(server)


def hurry_the_kept_file(server):
    """A full sync ends the slow save, and then saves the data that it replaces."""
    server.expect_logged("dump.rdb: cancelled")
    assert server.command("CONFIG", "SET", "rdb-key-save-delay", 0) == "OK"


def a_full_sync_fails_the_save_and_no_write():
    slow = "--rdb-key-save-delay", 200000, "--appendonly", "no"  # a log would bring a later save
    with harness.Kvstash(workers=1) as primary, harness.Kvstash(*slow, saves=True) as server:
        with server.connect() as c:
            c.pipeline([("SET", "key%d" % i, i) for i in range(1000)])
        assert server.command("BGSAVE") == STARTED
        assert server.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
        hurry_the_kept_file(server)
        harness.wait_for("the sync", lambda: server.info()["master_link_status"] == "up")
        wait_for_info(server, rdb_bgsave_in_progress="0", rdb_last_bgsave_status="err")
        assert server.command("REPLICAOF", "NO", "ONE") == "OK"
        assert server.command("SET", "writes", "go on") == "OK"


def a_full_sync_yields_to_a_shutdown(is_aborted):
    """The copy arrives during the last save, which would take 200 s."""
    slow = "--rdb-key-save-delay", 200000
    with harness.Kvstash(workers=1) as primary, harness.Kvstash(*slow, saves=True) as server:
        assert primary.command("SET", "new", 1) == "OK"
        with server.connect() as c:
            c.pipeline([("SET", "key%d" % i, i) for i in range(1000)])
            server.process.terminate()
            server.expect_logged("saving before shutdown")
            wait_for_info(server, current_save_keys_total="1000")
            assert c.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
            server.expect_logged("loading them")
            assert c.command("DBSIZE") == 1000 and c.command("GET", "key1") == b"1"
            if is_aborted:
                assert c.command("SHUTDOWN", "ABORT") == "OK"
                hurry_the_kept_file(server)
                harness.wait_for("the copy", lambda: c.command("KEYS", "*") == [b"new"])
            with contextlib.suppress(EOFError, ConnectionError):
                assert c.command("CONFIG", "SET", "rdb-key-save-delay", 0) == "OK"
        if not is_aborted:
            assert server.wait_end() == 0
            server.options[server.options.index(slow[0]) + 1] = "0"
            server.start()
            assert server.command("DBSIZE") == 1000


def a_start_saves_a_region_whose_gate_is_closed():
    """All processes die while DEBUG RELOAD saves. A restore then keeps the region's data."""
    with harness.Kvstash() as server, server.connect() as c:
        c.pipeline([("SET", "old", 1), ("SAVE",)])
        backup = shutil.copy(server.dir + "/dump.rdb", server.dir + "/backup.rdb")
        c.pipeline([("SET", "key%d" % i, i) for i in range(999)])
        assert c.command("CONFIG", "SET", "rdb-key-save-delay", 200000) == "OK"
        c.send("DEBUG", "RELOAD")
        harness.wait_for("the save", lambda: glob.glob(server.dir + "/temp-*.rdb"))
        server.kill_everything()
        server.options += ["--restore-from", backup]
        server.start()
        assert server.command("KEYS", "*") == [b"old"]
        assert any(b"key998" in pathlib.Path(kept).read_bytes()
                   for kept in glob.glob(server.dir + "/dump.rdb.kept-*"))


def main():
    harness.case(a_start_saves_a_region_whose_gate_is_closed)
    harness.case(a_full_sync_fails_the_save_and_no_write)
    harness.case(a_full_sync_yields_to_a_shutdown, False)
    harness.case(a_full_sync_yields_to_a_shutdown, True)
    with harness.Kvstash(saves=True) as server:
        for case in (later_commands_wait, it_waits_behind_another_snapshot,
                     a_dead_persister_fails_the_save, a_dead_worker_lets_nothing_pass,
                     schedule_does_not_wait, a_busy_script_ends_the_wait):
            with server.connect() as c:
                harness.case(case, server, c)


harness.run(main)
