#!/usr/bin/python3
"""Starts on a restored data directory, on a share without locks and syncs of directories, and on a
full disk."""
import errno
import glob
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from aof_server import ON, Tapped, persister_pid  # noqa: E402
from harness import wait_for  # noqa: E402

SMALL = {"workers": 1, "region_size": 64 << 20}
ALWAYS = (*ON, "--appendfsync", "always")


def restored_directory(options, restarts):
    """All times in it are from before the kill. After a restart it also names another region."""
    with harness.Kvstash(*options, saves=True, **SMALL) as server:
        backup, broken = server.dir + "-backup", server.dir + "-broken"
        assert server.command("SET", "a", "good") == server.command("SAVE") == "OK"
        subprocess.run(["cp", "-a", server.dir, backup], check=True)
        if restarts:
            server.stop()
            server.start()
        assert server.command("SET", "a", "bad") == server.command("SAVE") == "OK"
        server.kill_everything()
        os.rename(server.dir, broken)
        os.rename(backup, server.dir)
        shutil.rmtree(broken)
        server.start()
        assert server.command("GET", "a") == b"good"
        assert glob.glob(server.dir + "/dump.rdb.kept-*"), "the region's data are kept"
        assert server.command("SET", "a", "later") == "OK"
        server.kill_everything()
        server.start()
        assert server.command("GET", "a") == b"later"


def takes_region(server, value):
    assert server.command("SET", "a", value) == "OK"
    server.kill_everything()
    server.start()
    assert server.command("GET", "a") == value
    server.expect_logged("starting from the region", server.begun)


def directory_with_a_long_path():
    server = harness.Kvstash(saves=True, **SMALL)
    top = server.dir
    server.dir = os.path.join(top, *["d" * 99] * 8)
    os.makedirs(server.dir)
    with server:
        takes_region(server, b"after a kill")
        assert {"kvstash.id", "kvstash.lock"} <= set(os.listdir(server.dir))
    shutil.rmtree(top)


def older_snapshots_that_are_no_restore():
    with harness.Kvstash("--enable-protected-configs", "yes", saves=True, **SMALL) as server:
        dump, backup = server.dir + "/dump.rdb", server.dir + "/backup"
        assert server.command("SET", "a", "1") == server.command("SAVE") == "OK"
        shutil.copy(dump, backup)
        assert server.command("CONFIG", "SET", "dbfilename", "other.rdb") == "OK"
        assert server.command("SET", "a", "2") == server.command("SAVE") == "OK"
        takes_region(server, b"after a save under another name")
        takes_region(server, b"after a start that passed the file over")
        assert server.command("SAVE") == "OK"
        os.rename(backup, dump)
        assert server.command("DEBUG", "RELOAD", "NOSAVE") == "OK"
        assert server.command("GET", "a") == b"1"
        time.sleep(0.5)  # the server's last sign of life is later than the file's arrival
        takes_region(server, b"after the backup was loaded by a command")


def new_owner_after_saves_under_other_names():
    """A container's entry point runs chown at each start. A backup that is copied back counts."""
    def save_elsewhere_and_kill():
        for name in "b.rdb", "c.rdb":
            assert server.command("CONFIG", "SET", "dbfilename", name) == "OK"
            assert server.command("SET", "a", name) == server.command("SAVE") == "OK"
        # The last write is later than the last change of the directory.
        assert server.command("SET", "b", "later") == "OK"
        server.kill_everything()
        time.sleep(0.05)  # the times of files are coarse

    with harness.Kvstash("--enable-protected-configs", "yes", saves=True, **SMALL) as server:
        dump, backup = server.dir + "/dump.rdb", server.dir + "/backup"
        assert server.command("SET", "a", "first") == server.command("SAVE") == "OK"
        shutil.copy2(dump, backup)
        assert server.command("SET", "a", "the second") == server.command("SAVE") == "OK"
        save_elsewhere_and_kill()
        os.chown(dump, os.getuid(), os.getgid())
        server.start()
        assert server.command("GET", "a") == b"c.rdb"
        save_elsewhere_and_kill()
        time.sleep(0.6)  # later than the dying server could have written it
        shutil.copy2(backup, dump)
        server.start()
        assert server.command("GET", "a") == b"first"


def foreign_snapshot_with_old_times():
    with harness.Kvstash(saves=True, **SMALL) as server, harness.Redis() as other:
        assert other.command("SET", "a", "foreign") == other.command("SAVE") == "OK"
        assert server.command("SET", "a", "own") == server.command("SAVE") == "OK"
        shutil.copy2(other.dir + "/dump.rdb", server.dir + "/dump.rdb")
        time.sleep(0.5)  # the server's last sign of life is later than the file's arrival
        server.kill_everything()
        server.start()
        assert server.command("GET", "a") == b"foreign"
        assert glob.glob(server.dir + "/dump.rdb.kept-*"), "the region's data are kept"
        takes_region(server, b"after the file was loaded")


def files_that_are_no_snapshots():
    """None of them costs the region, whether it came before the kill or after it."""
    with harness.Kvstash(saves=True, **SMALL) as server:
        dump = pathlib.Path(server.dir, "dump.rdb")
        for content in b"", b"no snapshot at all", b"REDIS0010\xfe\x00\x00\x03key\x05val":
            assert server.command("SAVE") == "OK"
            dump.write_bytes(content)
            time.sleep(0.2)  # a worker's timer is due, so its next turn is a later sign of life
            assert server.command("PING") == "PONG"
            takes_region(server, b"beside " + content)
        for content in b"", b"no snapshot at all":
            assert server.command("SET", "a", content) == server.command("SAVE") == "OK"
            server.kill_everything()
            time.sleep(0.6)  # later than the dying server could have written it
            dump.write_bytes(content)
            done = subprocess.run(server.arguments() + server.options, capture_output=True,
                                  text=True, timeout=harness.START_S, check=False)
            assert done.returncode == 1 and "Nothing is changed" in done.stderr, done
            dump.unlink()
            server.start()
            assert server.command("GET", "a") == content


def own_snapshot_is_away_during_a_start():
    """The append-only file draws log sequence numbers, so the snapshot is older than the region."""
    with harness.Kvstash(saves=True, **SMALL) as server:
        dump, away = server.dir + "/dump.rdb", server.dir + "/away"
        assert server.command("SET", "a", "saved") == server.command("SAVE") == "OK"
        assert server.command("CONFIG", "SET", "appendonly", "yes") == "OK"
        wait_for("a log", lambda: server.info("persistence")["aof_rewrite_in_progress"] == "0")
        os.rename(dump, away)
        takes_region(server, b"without the snapshot")
        os.rename(away, dump)
        takes_region(server, b"with the snapshot again")


def directory_is_replaced_under_the_server():
    """The server goes on writing to the former one, so the copy only looks like a backup."""
    with harness.Kvstash(*ALWAYS, **SMALL) as server:
        data = server.dir + "/data"
        server.stop()
        server.options += ["--dir", data]
        server.start()
        assert server.command("SET", "a", "old") == "OK"
        subprocess.run(["cp", "-a", data, data + "-copy"], check=True)
        os.rename(data, data + "-former")
        os.rename(data + "-copy", data)
        server.expect_logged("still writes to the former one")
        takes_region(server, b"new")
        server.stop()
        server.start()
        assert server.command("GET", "a") == b"new"


def messages_are_not_in_the_log():
    """They draw log sequence numbers for the replica, so the log only seems to be an older one."""
    with harness.Kvstash(*ALWAYS, "--repl-diskless-sync-delay", "0", **SMALL) as server:
        with harness.Kvstash("--replicaof", "127.0.0.1", str(server.port), **SMALL):
            with server.connect() as c:
                assert c.command("SET", "a", "1") == "OK" and c.command("WAIT", 1, 0) == 1
                c.command("PUBLISH", "news", "1")
                assert c.command("WAITAOF", 1, 0, 0)[0] == 1
            server.kill_everything()
        server.start()
        server.expect_logged("starting from the region", server.begun)


def share():
    server = Tapped(*ALWAYS, saves=True, **SMALL)
    server.tap.be_a_share()
    with server:
        server.expect_logged("continuing without the lock (No locks available)")
        server.expect_logged("cannot sync a directory")
        assert server.command("SET", "a", "1") == server.command("SAVE") == "OK"
        server.command("BGREWRITEAOF")
        wait_for("a rewrite", lambda: server.info("persistence")["aof_rewrites"] == "1")
        os.kill(persister_pid(server), signal.SIGKILL)
        takes_region(server, b"2")
        server.stop()
        server.start()
        assert server.command("GET", "a") == b"2"


def full_disk(only_snapshot):
    """only_snapshot: as in a directory of Redis, and no lock file can be created."""
    with Tapped(saves=True, **SMALL) as server:
        assert server.command("SET", "a", "saved") == "OK"
        server.stop()
        if only_snapshot:
            for name in "kvstash.id", "kvstash.saved", "kvstash.lock", "persister.lock":
                os.unlink(os.path.join(server.dir, name))
            server.tap.arm(["open"], error=errno.ENOSPC, match="*.[ln][oe][cw]*")
        else:
            server.tap.arm(["write"], error=errno.ENOSPC)
        server.start()
        server.expect_logged("No space left on device", server.begun)
        assert server.command("GET", "a") == b"saved"
        takes_region(server, b"on the full disk")
        server.tap.disarm()
        takes_region(server, b"with room")
        server.stop()
        server.start()
        assert server.command("GET", "a") == b"with room"


def missing_file_cannot_be_opened():
    """Only members of a group have kvstash.token, and wait while they cannot read it."""
    server = Tapped(**SMALL)
    server.tap.arm(["open"], error=errno.EIO, match="kvstash.token")
    with server:
        assert server.command("SET", "a", "1") == "OK"


def unreadable_note_repeats_no_restore():
    with Tapped(saves=True, **SMALL) as server:
        backup = server.dir + "/backup.rdb"
        assert server.command("SET", "a", "old") == server.command("SAVE") == "OK"
        server.stop()
        shutil.copy(server.dir + "/dump.rdb", backup)
        server.options += ["--restore-from", backup]
        server.start()
        assert server.command("SET", "a", "new") == "OK"
        server.stop()
        server.tap.arm(["open"], error=errno.EIO, match="kvstash.restored")
        done = subprocess.run(server.arguments() + server.options, capture_output=True, text=True,
                              env=server.tap.environment(server.dir), timeout=harness.START_S,
                              check=False)
        assert done.returncode == 1 and "was restored here already: Input" in done.stderr, done
        server.tap.disarm()
        server.start()
        assert server.command("GET", "a") == b"new"


def main():
    missing_file_cannot_be_opened()
    unreadable_note_repeats_no_restore()
    for options in (), ALWAYS:
        for restarts in False, True:
            restored_directory(options, restarts)
    directory_with_a_long_path()
    older_snapshots_that_are_no_restore()
    new_owner_after_saves_under_other_names()
    foreign_snapshot_with_old_times()
    files_that_are_no_snapshots()
    own_snapshot_is_away_during_a_start()
    directory_is_replaced_under_the_server()
    messages_are_not_in_the_log()
    share()
    for only_snapshot in False, True:
        full_disk(only_snapshot)


harness.run(main)
