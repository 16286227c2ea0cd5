#!/usr/bin/python3
"""test_kept_files.py - what a start did not load is never lost: a snapshot or log that is passed
over, or that somebody puts into a
running server's directory, stays under a name of its own, and the advice in the log leads to its
data."""
import gzip
import os
import re
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import aof_server  # noqa: E402
import harness  # noqa: E402

KEYS = 500


def fill(server, letter):
    with server.connect() as c:
        c.pipeline([("SET", "%s%d" % (letter, i), i) for i in range(KEYS)])


def kept(server, name):
    """The files (or directories) that a name was kept under."""
    return sorted(
        f for f in os.listdir(server.dir) if re.fullmatch(re.escape(name) + r"\.kept-[-0-9]+", f)
    )


def has_log(server):
    harness.wait_for("the log", lambda: server.info("persistence")["kvstash_aof_state"] == "on")


def with_snapshot(*options):
    """A server that ended with a snapshot of KEYS keys."""
    server = harness.Kvstash(*options, saves=True)
    server.start()
    fill(server, "k")
    server.stop()
    return server


def beside_an_empty_log():
    """A server with appendonly yes, into whose directory somebody has copied KEYS keys."""
    server = harness.Kvstash("--appendonly", "yes", saves=True)
    server.start()
    server.stop()
    with with_snapshot() as other:
        shutil.copy(os.path.join(other.dir, "dump.rdb"), server.dir)
    return server


def advice_is_followed():
    """With appendonly yes it loads the log, and the snapshot only with --restore-from."""
    server = beside_an_empty_log()
    with_log = server.options = ["--appendonly", "yes"]
    with server:
        assert server.command("DBSIZE") == 0
        server.stop()
        (name,) = kept(server, "dump.rdb")
        server.options = with_log + ["--restore-from", os.path.join(server.dir, name)]
        server.start()
        assert server.command("DBSIZE") == KEYS
        server.options = with_log
        server.stop()  # before the log has its first base: the end waits for that
        server.start()
        assert server.command("DBSIZE") == KEYS


def passed_over_snapshot_is_kept():
    """The same, after something was changed and saved: dump.rdb is another one then, and the
    log names the old one."""
    server = beside_an_empty_log()
    with server:
        server.command("SET", "other", 1)
        assert server.command("SAVE") == "OK"
        server.stop()
        (name,) = kept(server, "dump.rdb")
        assert name in server.read_log()
        server.start()
        assert server.command("DBSIZE") == 1 and kept(server, "dump.rdb") == [
            name
        ]  # once, however often it starts
        server.stop()
        server.options += ["--restore-from", os.path.join(server.dir, name)]
        server.start()
        assert server.command("DBSIZE") == KEYS
        has_log(server)


def file_that_is_put_there():
    """A backup that is copied into the directory of a running server, which then ends and saves."""
    with with_snapshot() as other, harness.Kvstash(saves=True) as server:
        fill(server, "mine")
        assert server.command("SAVE") == "OK" == server.command("SAVE") and not kept(
            server, "dump.rdb"
        )
        other.command("SET", "one", "more")
        assert other.command("SAVE") == "OK"
        shutil.copy(os.path.join(other.dir, "dump.rdb"), server.dir)
        server.stop()
        (name,) = kept(server, "dump.rdb")
        assert name in server.read_log()
        server.options = ["--restore-from", os.path.join(server.dir, name)]
        server.start()
        assert server.command("DBSIZE") == KEYS + 1


def log_that_is_passed_over():
    """appendonly no passes a log over; switched on again, a new one begins, and the old one
    stays."""
    with harness.Kvstash("--appendonly", "yes") as server:
        fill(server, "k")
        server.stop()
        server.options = []
        server.start()
        assert server.command("DBSIZE") == 0
        assert server.command("CONFIG", "SET", "appendonly", "yes") == "OK"
        has_log(server)
        server.stop()
        (name,) = kept(server, "appendonlydir")
        assert name in server.read_log()
        server.options = ["--appendonly", "yes", "--restore-from", os.path.join(server.dir, name)]
        server.start()
        assert server.command("DBSIZE") == KEYS
        has_log(server)


def log_without_its_manifest():
    """As after `cp *.aof *.rdb`: nothing is written over, and each message's command leads on."""
    with harness.Kvstash("--appendonly", "yes") as server:
        fill(server, "k")
        server.stop()
        os.remove(os.path.join(server.dir, "appendonlydir", "appendonly.aof.manifest"))
        server.start()
        assert server.command("DBSIZE") == 0 and server.command("SET", "new", 1) == "OK"
        has_log(server)
        server.stop()
        (name,) = kept(server, "appendonlydir")
        path = os.path.join(server.dir, name)
        assert name in server.read_log() and "kvstash-cli check --fix" in server.read_log()
        server.options += ["--restore-from", path]
        refused(server, "kvstash-cli check --fix " + path)
        cli = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")
        subprocess.run([cli, "check", "--fix", "--yes", path], check=True, capture_output=True)
        server.start()
        assert server.command("DBSIZE") == KEYS
        has_log(server)


def log_without_its_manifest_beside_an_old_one():
    """The old one is loaded, as Redis does, and nothing is written over."""
    with harness.Kvstash("--appendonly", "yes") as server:
        fill(server, "k")
        server.stop()
        os.remove(os.path.join(server.dir, "appendonlydir", "appendonly.aof.manifest"))
        with open(os.path.join(server.dir, "appendonly.aof"), "w", encoding="ascii") as f:
            f.write("*3\r\n$3\r\nSET\r\n$3\r\nold\r\n$1\r\n1\r\n")
        server.start()
        assert server.command("GET", "old") == b"1" and server.command("DBSIZE") == 1
        (name,) = kept(server, "appendonlydir")
        assert name in server.read_log()
        assert any(".incr." in f for f in os.listdir(os.path.join(server.dir, name)))


def refused(server, said):
    try:
        server.start()
    except AssertionError:
        assert said in server.read_log(), server.read_log()
    else:
        raise AssertionError("it starts")


def backups_as_they_come():
    """Packed, under other names, or as a copy of the whole directory."""
    server = with_snapshot()
    rdb, backup = os.path.join(server.dir, "dump.rdb"), os.path.join(server.dir, "backup")
    os.mkdir(backup)
    copy = shutil.copy(rdb, backup)
    with open(rdb, "rb") as f, gzip.open(rdb + ".gz", "wb") as packed:
        packed.write(f.read())
    os.rename(rdb + ".gz", rdb)
    refused(server, "dump.rdb is compressed by gzip: unpack it with gunzip")
    os.rename(rdb, os.path.join(server.dir, "Monday.rdb.gz"))
    with server:
        assert server.command("DBSIZE") == 0 and "Monday.rdb.gz" in server.read_log()
        server.stop()
        server.options = ["--restore-from", backup]
        server.start()
        assert server.command("DBSIZE") == KEYS
        server.stop()
        old_log = os.path.join(backup, "appendonly.aof")
        shutil.copy(copy, old_log)  # with a snapshot as its beginning
        with open(old_log, "ab") as f:
            f.write(b"*3\r\n$3\r\nSET\r\n$3\r\nnew\r\n$1\r\n1\r\n")
        refused(server, "more than one file with data")
        os.remove(copy)
        server.start()
        assert server.command("DBSIZE") == KEYS + 1
        server.stop()
        os.mkdir(os.path.join(backup, "appendonlydir"))
        os.rename(old_log, os.path.join(backup, "appendonlydir", "appendonly.aof.1.base.aof"))
        os.rename(shutil.copy(os.path.join(server.dir, "dump.rdb"), old_log), copy)
        refused(server, "appendonly.aof.manifest is missing")
        server.options = []
        server.start()


def log_is_kept_only_if_the_data_may_lack_it():
    """The log is switched on by CONFIG SET after each start."""
    def switch(on):
        assert server.command("CONFIG", "SET", "appendonly", "yes" if on else "no") == "OK"
        if on:
            harness.wait_for("the first base", lambda: aof_server.rewritten(server))
        else:
            server.expect_logged("the append-only file is off", since=server.begun)

    def restart(how):
        with server.connect() as c:
            c.send("SHUTDOWN", how)
            assert server.wait_end() == 0
        server.start()

    def shows(size):
        harness.wait_for("INFO", lambda: server.info("persistence")["aof_kept_size"] == str(size))

    with harness.Kvstash() as server:
        switch(True)
        fill(server, "a")
        restart("SAVE")
        switch(True)
        server.kill_everything()
        server.start()
        switch(True)
        restart("SAVE")
        switch(True)
        switch(False)
        fill(server, "b")
        restart("SAVE")
        restart("SAVE")
        fill(server, "c")  # only the next base has these
        switch(True)
        assert not kept(server, "appendonlydir")
        restart("NOSAVE")
        fill(server, "d")
        restart("SAVE")  # this snapshot is newer than the log, but lacks its keys
        switch(True)
        (name,) = kept(server, "appendonlydir")
        path = os.path.join(server.dir, name)
        with harness.Kvstash("--restore-from", path) as other:
            assert other.command("GET", "c0") == b"0"
        shows(sum(f.stat().st_size for f in os.scandir(path)))
        shutil.rmtree(path)
        shows(0)


def main():
    for part in (
        advice_is_followed,
        passed_over_snapshot_is_kept,
        file_that_is_put_there,
        log_that_is_passed_over,
        log_is_kept_only_if_the_data_may_lack_it,
        log_without_its_manifest,
        log_without_its_manifest_beside_an_old_one,
        backups_as_they_come,
    ):
        part()
        print(part.__name__)


harness.run(main)
