#!/usr/bin/python3
"""test_cli_restore_silence.py - the LOADING of a restore ends, or explains itself.

A server gives a silent tool up while its data are whole, but no tool that only waits. All these
cases share one wait of 30 seconds. An unfinished restore shows on the status page, and no save of
it passes for a backup.

    test_cli_restore_silence.py [CASE ...]    only the cases of these names
"""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import aof_server  # noqa: E402
import harness  # noqa: E402
from restoring import CLI, is_loading, keys_of, make_backup, tool as run_tool  # noqa: E402

RESTORE = "KVSTASH", "RESTORE"


def server_with_keys(stack, *options, **more):
    server = stack.enter_context(harness.Kvstash(*options, workers=1, **more))
    assert server.command("DEBUG", "POPULATE", 1000) == "OK"
    return server


def begun(stack, server, run, *steps):
    c = stack.enter_context(server.connect())
    assert c.command(*RESTORE, "BEGIN", run) == 0
    for step in steps:
        assert c.command(*RESTORE, step) == "OK"
    return c


def tool_that_keeps_slowly(stack, server, backup, kept):
    assert server.command("CONFIG", "SET", "rdb-key-save-delay", 200000) == "OK"
    line = [CLI, "restore", "-y", "-p", str(server.port), backup, "--keep", kept]
    tool = stack.enter_context(subprocess.Popen(line, stderr=subprocess.PIPE, text=True))
    stack.callback(tool.kill)
    harness.wait_for("its snapshot", lambda: "slave0" in server.info("replication"))
    return tool


def only_a_silent_tool_is_given_up(stack, folder):
    backup = make_backup(folder, 10)
    slow, marked, frozen = servers = [server_with_keys(stack) for _ in range(3)]
    waits = tool_that_keeps_slowly(stack, slow, backup, folder + "/slow")
    marking_tool = begun(stack, marked, 2, "MARK")
    time.sleep(3)  # their 30 seconds end before those of the next one
    stands = tool_that_keeps_slowly(stack, frozen, backup, folder + "/frozen")
    stands.send_signal(signal.SIGSTOP)
    harness.wait_for("clients are served", lambda: frozen.command("DBSIZE") == 1000, 90)
    frozen.expect_logged("has been silent for 30 s")
    for server in servers:
        assert is_loading(server.command("DBSIZE")) == (server is not frozen)
        assert server.command("CONFIG", "SET", "rdb-key-save-delay", 0) == "OK"
    assert marking_tool.command(*RESTORE, "END") == "OK"
    assert waits.wait(harness.WAIT_S) == 0 and slow.command("DBSIZE") == 10
    stands.send_signal(signal.SIGCONT)
    assert stands.wait(harness.WAIT_S) == 1 and frozen.command("DBSIZE") == 1000


def an_administrator_ends_a_run(stack, _):
    server = server_with_keys(stack)
    for steps in (), ("MARK",):
        tool = begun(stack, server, 2, *steps)
        assert server.command(*RESTORE, "END", "FORCE") == "OK"
        tool.read_to_end()
        harness.wait_for("clients are served", lambda: server.command("DBSIZE") == 1000)
    assert "No restore is unfinished" in server.command(*RESTORE, "END", "FORCE").text


def the_status_page_explains(stack, _):
    def page(path):
        with urllib.request.urlopen(f"http://{address}{path}", timeout=harness.REPLY_S) as reply:
            return reply.read().decode()

    address = f"127.0.0.1:{harness.free_port()}"
    server = server_with_keys(stack, "--prometheus-listen", address)
    assert "a restore" not in page("/")
    begun(stack, server, 2, "MARK").close()
    assert "<li>a restore has not finished" in page("/")
    status = json.loads(page("/status"))
    assert status["refuses"] and "kvstash-cli restore" in status["alarms"][0], status["alarms"]
    page("/ready")  # the Service must still lead the next run here


def the_last_snapshot_stays(stack, _):
    server = server_with_keys(stack, saves=True)
    snapshot = pathlib.Path(server.dir, "dump.rdb")
    persister = aof_server.persister_pid(server)
    with server.connect() as job:
        harness.stop_at_rest(persister)
        try:
            job.send("SAVE")
            harness.wait_for("it waits", lambda: b"cmd=save" in server.command("CLIENT", "LIST"))
            tool = begun(stack, server, 2, "MARK")
        finally:
            os.kill(persister, signal.SIGCONT)
        assert is_loading(job.read()), "the restore has overtaken it"
    before = snapshot.read_bytes()
    assert tool.command(*RESTORE, "CLEAR") == tool.command("CONFIG", "SET", "save", "1 1") == "OK"
    time.sleep(3)  # to show that nothing happens
    assert snapshot.read_bytes() == before
    assert tool.command(*RESTORE, "END") == "OK"
    harness.wait_for("the save that was due", lambda: snapshot.read_bytes() != before)


def a_scheduled_save_waits(stack, _):
    def saves():
        return server.info("persistence")["rdb_saves"]

    server = server_with_keys(stack, "--rdb-key-save-delay", "200000")
    assert "started" in server.command("BGREWRITEAOF")
    assert "scheduled" in server.command("BGSAVE", "SCHEDULE")
    tool = begun(stack, server, 2, "MARK")
    assert server.command("CONFIG", "SET", "rdb-key-save-delay", 0) == "OK"
    harness.wait_for("the rewrite", lambda: server.info()["aof_rewrite_in_progress"] == "0")
    time.sleep(1)  # to show that nothing happens
    assert saves() == "0"
    assert tool.command(*RESTORE, "END") == "OK"
    harness.wait_for("the save", lambda: saves() == "1")


def a_failed_save_can_be_made_good(stack, folder):
    """Its MISCONF refuses the next run and END FORCE."""
    def await_status(status):
        harness.wait_for(status, lambda: server.info()["rdb_last_bgsave_status"] == status)
        harness.wait_for("its end", lambda: server.info()["rdb_bgsave_in_progress"] == "0")

    backup = make_backup(folder, 10)
    for remedy in ("BGSAVE",), ("SAVE",), ("CONFIG", "SET", "save", "1 1"):
        server = server_with_keys(stack, "--rdb-key-save-delay", "200000", saves=True)
        obstacle = pathlib.Path(server.dir, "dump.rdb")
        obstacle.mkdir()
        assert "started" in server.command("BGSAVE")
        begun(stack, server, 2, "MARK").close()
        assert server.command("CONFIG", "SET", "rdb-key-save-delay", 0) == "OK"
        await_status("err")
        obstacle.rmdir()
        assert server.command(*remedy) != "OK" or remedy[0] == "CONFIG", "no job may copy the file"
        await_status("ok")
        harness.wait_for("no MISCONF", lambda: server.command("PING") == "PONG")
        run_tool("restore", server, backup)
        assert server.command("DBSIZE") == 10


def no_other_failure_lets_a_save_pass(stack, _):
    """These show as a failed BGSAVE too, but refuse no write."""
    def persister_dies(server):
        os.kill(aof_server.persister_pid(server), signal.SIGKILL)

    def writes_need_no_save(server):
        assert server.command("CONFIG", "SET", "stop-writes-on-bgsave-error", "no") == "OK"
        os.mkdir(server.dir + "/dump.rdb")

    for failure in persister_dies, writes_need_no_save:
        server = server_with_keys(stack, "--rdb-key-save-delay", "200000", saves=True)
        assert "started" in server.command("BGSAVE")
        failure(server)
        assert server.command("CONFIG", "SET", "rdb-key-save-delay", 0) == "OK"
        harness.wait_for("err", lambda s=server: s.info()["rdb_last_bgsave_status"] == "err")
        harness.wait_for("its end", lambda s=server: s.info()["rdb_bgsave_in_progress"] == "0")
        with contextlib.suppress(FileNotFoundError):
            os.rmdir(server.dir + "/dump.rdb")
        begun(stack, server, 2, "MARK", "CLEAR")
        assert is_loading(server.command("BGSAVE")) and is_loading(server.command("SAVE"))
        assert not os.path.exists(server.dir + "/dump.rdb")


def a_replica_keeps_its_snapshot_too(stack, _):
    primary = server_with_keys(stack, "--repl-diskless-sync-delay", "0")
    follows = "--replicaof", "127.0.0.1", str(primary.port)
    replica = stack.enter_context(harness.Kvstash(*follows, workers=1, saves=True))
    harness.wait_for("the copy", lambda: replica.info("replication")["master_link_status"] == "up")
    assert replica.command("SAVE") == "OK"
    saves = replica.info("persistence")["rdb_saves"]
    tool = begun(stack, primary, 2, "MARK", "CLEAR")
    assert tool.command("SET", "k", 1) == "OK"
    harness.wait_for("the key after the flush", lambda: keys_of(replica) == 1)
    assert replica.info("persistence")["rdb_saves"] == saves


def the_snapshot_of_a_shutdown_passes_for_no_backup(stack, folder):
    """The next start needs it: with the last whole one it would serve outdated data."""
    server, other = server_with_keys(stack, saves=True), server_with_keys(stack)
    assert server.command("SAVE") == "OK"
    assert begun(stack, server, 2, "MARK", "CLEAR").command("SET", "k", 1) == "OK"
    server.stop()
    copy = shutil.copy(server.dir + "/dump.rdb", folder)
    server.start()
    assert is_loading(server.command("DBSIZE"))
    assert "incomplete" in run_tool("check", other, copy, status=1)
    assert "incomplete" in run_tool("restore", other, copy, status=1)
    assert "incomplete" in run_tool("import", other, copy, status=1)
    for words in (), ("--format", "rdb"), ("--match", "k"):
        line = "--from", copy, *words, folder + "/converted"
        assert "incomplete" in run_tool("export", other, *line, status=1)
    loaded = stack.enter_context(harness.Kvstash("--restore-from", copy, workers=1))
    assert is_loading(loaded.command("DBSIZE"))


def main():
    for case in (
        an_administrator_ends_a_run,
        the_status_page_explains,
        the_last_snapshot_stays,
        a_scheduled_save_waits,
        a_failed_save_can_be_made_good,
        no_other_failure_lets_a_save_pass,
        a_replica_keeps_its_snapshot_too,
        the_snapshot_of_a_shutdown_passes_for_no_backup,
        only_a_silent_tool_is_given_up,
    ):
        if sys.argv[1:] and case.__name__ not in sys.argv[1:]:
            continue
        with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
            harness.case(case, stack, folder)


harness.run(main)
