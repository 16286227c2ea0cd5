#!/usr/bin/python3
"""A replica keeps its data in a file if a full sync does not continue them, and only then."""
import contextlib
import errno
import glob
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
import exporting  # noqa: E402
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402

LOG = "--appendonly", "yes"
MB = 1 << 20


class Server(harness.Kvstash):
    """It keeps its port through restarts."""

    def __init__(self, *options, saves=True):
        super().__init__("--repl-backlog-size", 16384, *options, workers=1, saves=saves)

    def start(self):
        port = self.port
        with mock.patch("harness.free_port", lambda: port) if port else contextlib.nullcontext():
            super().start()

    def restart(self):
        self.stop()
        self.start()

    def lose_memory(self):
        self.kill_everything()
        os.unlink(self.region)

    def come_back_empty(self):
        self.lose_memory()
        shutil.rmtree(self.dir + "/appendonlydir", ignore_errors=True)
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.dir + "/dump.rdb")
        self.start()

    def outrun_backlog(self):
        end = int(self.info("replication")["master_repl_offset"])

        def has_lost_it():
            assert self.command("SET", "filler", b"x" * 100000) == "OK"
            first = int(self.info("replication")["repl_backlog_first_byte_offset"])
            return first == 0 or first > end + 100000

        harness.wait_for("a gap in the stream", has_lost_it)

    def field(self, name):
        return int(self.info("persistence")[name])

    def kept(self):
        return glob.glob(self.command("CONFIG", "GET", "dir")[1].decode() + "/*.kept-*")


class Watched(Server, aof_server.Tapped, exporting.Exporting):
    pass


def settle(replica, primary):
    pair.wait_for_all(replica, primary)
    harness.wait_for("the link", lambda: pair.has_link(replica))
    harness.wait_for("the disk", lambda: replica.field("kvstash_received_unsaved") == 0)


@contextlib.contextmanager
def linked(*options, own=(), kind=Server, saves=True):
    with Server(*options) as primary:
        assert primary.command("SET", "old", 1) == "OK"
        with kind(*options, *own, "--replicaof", "127.0.0.1", primary.port, saves=saves) as replica:
            settle(replica, primary)
            yield primary, replica


def expect_kept(replica, primary, key):
    settle(replica, primary)
    assert replica.command("EXISTS", key) == 0
    (path,) = replica.kept()
    assert replica.field("kvstash_replaced_files") == 1
    assert replica.field("kvstash_replaced_bytes") == os.path.getsize(path)
    with harness.Kvstash("--restore-from", path, workers=1) as reader:
        assert reader.command("EXISTS", key) == 1
    return path


def expect_none(replica, primary):
    settle(replica, primary)
    assert not replica.kept()


def empty_primary(*options):
    with linked(*options, kind=Watched) as (primary, replica):
        primary.come_back_empty()
        path = expect_kept(replica, primary, "old")
        assert "\nkvstash_replaced_files 1\n" in replica.ask("/metrics")[2]
        os.unlink(path)
        harness.wait_for("the alert's end", lambda: replica.field("kvstash_replaced_files") == 0)


def older_primary(*options):
    """A backup of its directory comes back, and its new writes outnumber the lost ones."""
    with linked(*options) as (primary, replica), tempfile.TemporaryDirectory() as backup:
        primary.stop()
        shutil.copytree(primary.dir, backup, dirs_exist_ok=True)
        primary.start()
        assert primary.command("SET", "new", 1) == "OK"
        expect_none(replica, primary)
        replica.stop()
        primary.stop()
        shutil.rmtree(primary.dir)
        shutil.copytree(backup, primary.dir)
        primary.start()
        primary.outrun_backlog()
        replica.start()
        expect_kept(replica, primary, "new")
        replica.restart()
        assert replica.field("kvstash_replaced_files") == 1


def primary_loses_unsaved_writes():
    with linked("--appendonly", "no") as (primary, replica):
        assert primary.command("SAVE") == primary.command("SET", "new", 1) == "OK"
        settle(replica, primary)
        primary.lose_memory()
        primary.start()
        expect_kept(replica, primary, "new")


def kept_files_with(replica, key):
    return [path for path in replica.kept() if key in pathlib.Path(path).read_bytes()]


def each_loss_keeps_its_file():
    """Each time the primary comes back empty, it gets more data than before."""
    with linked() as (primary, replica):
        for turn in range(5):
            assert primary.command("SET", "only-%d" % turn, os.urandom(1000 << turn)) == "OK"
            settle(replica, primary)
            primary.come_back_empty()
            settle(replica, primary)
        for turn in range(5):
            assert len(kept_files_with(replica, b"only-%d" % turn)) == 1, turn
        assert replica.field("kvstash_replaced_files") == 5


def lose_end_of_log(primary, replica, key, size):
    """A power cut takes the last write, which the replica has."""
    path = max(glob.glob(primary.dir + "/appendonlydir/*.incr.aof"), key=os.path.getmtime)
    stream = primary.info("replication")["master_replid"]
    note = pathlib.Path(primary.dir, "kvstash.history")
    harness.wait_for("its note", lambda: note.exists() and stream in note.read_text())
    before = os.path.getsize(path)
    assert primary.command("SET", key, os.urandom(size)) == "OK"
    settle(replica, primary)
    primary.lose_memory()
    os.truncate(path, before)
    primary.start()
    settle(replica, primary)
    assert replica.command("EXISTS", key) == 0 and len(kept_files_with(replica, key)) == 1


def power_cuts_push_out_no_last_copy():
    with linked(*LOG, "--appendfsync", "always") as (primary, replica):
        primary.come_back_empty()
        assert primary.command("SET", "bulk", os.urandom(100000)) == "OK"
        first = expect_kept(replica, primary, "old")
        lose_end_of_log(primary, replica, b"large-end", 50000)
        for turn in range(5):
            lose_end_of_log(primary, replica, b"small-end-%d" % turn, 10)
            if turn == 2:
                replica.restart()
                settle(replica, primary)
        assert first in replica.kept() and kept_files_with(replica, b"large-end")
        assert len(replica.kept()) == 5, replica.kept()


def ordinary_restarts(*options):
    with linked(*options) as (primary, replica):
        primary.restart()
        expect_none(replica, primary)
        for end, restarts in (replica.stop, 0), (replica.lose_memory, 0), (replica.stop, 2):
            assert replica.command("SAVE") == "OK"
            if options:
                stream = replica.info("replication")["master_replid"]
                harness.wait_for("its note", lambda stream=stream: subprocess.call(
                    ["grep", "-qs", stream, replica.dir + "/kvstash.history"]) == 0)
            end()
            for _ in range(restarts):
                primary.restart()
            primary.outrun_backlog()
            copies = pair.full_copies(primary)
            replica.start()
            expect_none(replica, primary)
            assert pair.full_copies(primary) > copies


def ordinary_failover(*options):
    with linked(*options) as (primary, replica):
        primary.stop()
        assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
        replica.outrun_backlog()
        primary.start()
        pair.follow(primary, replica)
        expect_none(primary, replica)


def two_primaries_for_a_moment(is_undone, has_write):
    """Both expire data between the two REPLICAOFs. Only a client's write needs a file."""
    with linked() as (primary, replica):
        for server in primary, replica:
            assert server.command("DEBUG", "SET-ACTIVE-EXPIRE", 0) == "OK"
        assert primary.command("SET", "brief", 1, "PX", 200) == "OK"
        assert primary.command("HSETEX", "hash", "PX", 200, "FIELDS", 1, "brief", 1) == 1
        settle(replica, primary)
        assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
        demoted, other = (replica, primary) if is_undone else (primary, replica)
        keys = demoted.command("DBSIZE")
        assert demoted.command("DEBUG", "SET-ACTIVE-EXPIRE", 1) == "OK"
        harness.wait_for("the expiry", lambda: demoted.command("DBSIZE") == keys - 2)
        assert not has_write or demoted.command("SET", "new", 1) == "OK"
        pair.follow(demoted, other)
        if has_write:
            expect_kept(demoted, other, "new")
        else:
            expect_none(demoted, other)


def primary_loses_a_deletion():
    with linked() as (primary, replica):
        assert primary.command("SET", "gone", 1) == primary.command("SAVE") == "OK"
        assert primary.command("DEL", "gone") == 1
        settle(replica, primary)
        primary.lose_memory()
        primary.start()
        settle(replica, primary)
        assert len(replica.kept()) == 1


def backlog_has_expired():
    with linked("--repl-backlog-ttl", 1) as (primary, replica):
        replica.stop()
        harness.wait_for("its end", lambda: primary.info()["repl_backlog_active"] == "0")
        replica.start()
        expect_none(replica, primary)


def cache_keeps_nothing():
    with linked(saves=False) as (primary, replica):
        primary.come_back_empty()
        expect_none(replica, primary)


def readers_do_not_wait():
    with Server() as wrong, Server("--rdb-key-save-delay", 200000) as replica:
        assert replica.command("DEBUG", "POPULATE", 2000) == "OK"
        assert replica.command("REPLICAOF", "127.0.0.1", wrong.port) == "OK"
        harness.wait_for("the save", lambda: replica.field("current_save_keys_total") == 2000)
        assert replica.command("GET", "key:1") == b"value:1"
        os.kill(aof_server.persister_pid(replica), 9)
        assert replica.command("CONFIG", "SET", "rdb-key-save-delay", 0) == "OK"
        expect_kept(replica, wrong, "key:1")


def new_role_cancels_the_sync(is_promoted):
    with linked() as (primary, replica), Server() as wrong:
        assert primary.command("MSET", *range(4000)) == "OK"
        settle(replica, primary)
        with harness.settings({"rdb-key-save-delay": 200000}, replica):
            assert replica.command("REPLICAOF", "127.0.0.1", wrong.port) == "OK"
            harness.wait_for("the save", lambda: replica.field("current_save_keys_total") > 2000)
            role = ("NO", "ONE") if is_promoted else ("127.0.0.1", primary.port)
            assert replica.command("REPLICAOF", *role) == "OK"
            harness.wait_for("its end", lambda: replica.field("current_save_keys_total") == 0)
        if not is_promoted:
            settle(replica, primary)
        assert replica.command("GET", "old") == b"1" and not replica.kept()
        assert replica.command("SAVE") == "OK"


@contextlib.contextmanager
def emptied(*options):
    """Without the default log: that is kept too, but only if its first base was quick enough."""
    with linked(own=("--appendonly", "no", *options)) as (primary, replica):
        replica.stop()
        for n in range(24):
            assert primary.command("SET", n, b"x" * MB) == "OK"
        primary.outrun_backlog()
        replica.region_size = 24 * MB
        replica.start()
        replica.expect_logged("this server is empty until the next full sync")
        yield primary, replica


def cut_off(replica):
    order = "REPLICAOF", "127.0.0.1", harness.free_port()
    harness.wait_for("the end of its loads", lambda: replica.command(*order) == "OK")


def emptied_replica_spares_its_files(*options):
    with emptied(*options) as (_, replica):
        cut_off(replica)
        assert not options or "left this replica empty" in repr(replica.command("BGREWRITEAOF"))
        assert replica.command("CONFIG", "SET", "save", "1 0") == "OK"
        time.sleep(2.5)
        replica.options = list(options)
        replica.restart()
        assert replica.command("GET", "old") == b"1" and not replica.kept()


def killed_replica_starts_from_its_files(*options):
    with emptied(*options) as (_, replica):
        cut_off(replica)
        replica.kill_everything()
        replica.options = list(options)
        replica.start()
        assert replica.command("GET", "old") == b"1" and not replica.kept()


def killed_cache_keeps_its_role():
    with emptied("--save", "") as (_, replica):
        cut_off(replica)
        port = replica.info("replication")["master_port"]
        replica.kill_everything()
        replica.start()
        assert replica.info("replication").get("master_port") == port


def expect_old_key_kept(replica, copies=1):
    assert len(replica.kept()) == copies, replica.kept()
    for path in replica.kept():
        with harness.Kvstash("--restore-from", path, workers=1) as reader:
            assert reader.command("GET", "old") == b"1"


def promoted_replica_begins_a_new_log():
    with emptied(*LOG) as (_, replica):
        cut_off(replica)
        assert replica.command("REPLICAOF", "NO", "ONE") == replica.command("SET", "new", 1) == "OK"
        replica.options = list(LOG)
        replica.restart()
        assert replica.command("MGET", "old", "new") == [None, b"1"]
        expect_old_key_kept(replica, 2)


def promoted_replica_follows_an_empty_primary(*options):
    with emptied(*options) as (primary, replica):
        cut_off(replica)
        primary.come_back_empty()
        assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
        pair.follow(replica, primary)
        settle(replica, primary)
        expect_old_key_kept(replica, 2 if options else 1)


def load_fails_before_the_first_base():
    with linked(own=(*LOG, "--save", "")) as (primary, replica):
        replica.stop()
        assert primary.command("MSET", *range(4000)) == "OK"
        primary.outrun_backlog()
        replica.region_size = 24 * MB
        replica.options += ["--rdb-key-save-delay", "200000"]
        replica.start()
        harness.wait_for("the base", lambda: replica.field("current_save_keys_total") > 2000)
        cut_off(replica)
        for n in range(24):
            assert primary.command("SET", n, b"x" * MB) == "OK"
        primary.outrun_backlog()
        assert replica.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
        replica.expect_logged("this server is empty until the next full sync")
        cut_off(replica)
        replica.options = list(LOG)
        replica.restart()
        expect_old_key_kept(replica)


def emptied_replica_is_told_to_save(is_promoted):
    with emptied() as (_, replica):
        cut_off(replica)
        if not is_promoted:
            for words in ("SAVE",), ("BGSAVE",), ("GET", "old"):
                assert "LOADING This replica has no data" in repr(replica.command(*words))
            with harness.Kvstash("--restore-from", replica.dir + "/dump.rdb", workers=1) as reader:
                assert reader.command("GET", "old") == b"1"
            return
        assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
        assert replica.command("SAVE") == replica.command("SAVE") == "OK"
        expect_old_key_kept(replica)


def failed_load_spares_the_log(is_continued):
    with emptied(*LOG, "--save", "") as (primary, replica):
        if is_continued:
            assert primary.command("DEL", *range(24)) == 24
            expect_none(replica, primary)
            return
        primary.come_back_empty()
        assert primary.command("SET", "new", 1) == "OK"
        settle(replica, primary)
        expect_old_key_kept(replica)
        replica.options = list(LOG)
        replica.restart()
        assert replica.command("MGET", "old", "new") == [None, b"1"]


def failed_load_spares_the_snapshot(is_continued):
    with emptied() as (primary, replica):
        if is_continued:
            assert primary.command("DEL", *range(24)) == 24
            expect_none(replica, primary)
        else:
            primary.come_back_empty()
            expect_kept(replica, primary, "old")


def failure_stops_no_sync():
    with linked(kind=Watched) as (primary, replica):
        # The save and the log's base that follow the first sync must not take the error.
        replica.expect_logged("snapshot dump.rdb:")
        replica.tap.arm(["rename"], times=1, error=errno.EIO, match="dump.rdb")
        primary.come_back_empty()
        expect_kept(replica, primary, "old")
        assert replica.field("kvstash_replaced_failures") == 1


@contextlib.contextmanager
def small_disk():
    with tempfile.TemporaryDirectory(prefix="kvstash-test-small-") as folder:
        mount = ["mount", "-t", "tmpfs", "-o", "size=16m", "kvstash-test", folder]
        if subprocess.call(mount, stderr=subprocess.DEVNULL) != 0:
            raise harness.Skip("a full disk, because mounting a small file system needs root")
        try:
            yield folder
        finally:
            subprocess.run(["umount", "-l", folder], check=True)


def gives_room_back(purpose, *options):
    with small_disk() as disk, linked(own=("--dir", disk, *options)) as (primary, replica):
        assert primary.command("SET", "large", os.urandom(6 * MB)) == "OK"
        settle(replica, primary)
        primary.come_back_empty()
        expect_kept(replica, primary, "large")
        if "sync" in purpose:
            replica.stop()
        assert primary.command("SET", "larger", os.urandom(11 * MB)) == "OK"
        if "sync" in purpose:
            primary.restart()  # which ends its backlog
            replica.start()
        settle(replica, primary)
        assert "snapshot" not in purpose or replica.command("SAVE") == "OK"
        replica.expect_logged("is deleted: the disk has no room for " + purpose)
        assert primary.command("DEL", "larger") == 1
        expect_none(replica, primary)


def diskless_sync_gets_room_if_it_fits():
    diskless = "--repl-diskless-sync", "yes", "--repl-diskless-sync-delay", 0
    with small_disk() as disk, linked(own=("--dir", disk)) as (primary, replica):
        assert primary.command("SET", "large", os.urandom(6 * MB)) == "OK"
        settle(replica, primary)
        primary.come_back_empty()
        path = expect_kept(replica, primary, "large")
        with harness.Redis(*diskless) as redis:
            assert redis.command("SET", "huge", os.urandom(20 * MB)) == "OK"
            assert replica.command("REPLICAOF", "127.0.0.1", redis.port) == "OK"
            harness.wait_for("three attempts", lambda: int(redis.info()["sync_full"]) >= 3)
            assert replica.kept() == [path]
            assert redis.command("SET", "huge", os.urandom(11 * MB)) == "OK"
            harness.wait_for("the copy", lambda: replica.command("STRLEN", "huge") == 11 * MB)
            assert redis.command("DEL", "huge") == 1  # a second snapshot of it would not fit
            harness.wait_for("the deletion", lambda: replica.command("EXISTS", "huge") == 0)
        assert path not in replica.kept()


def main():
    for case in (empty_primary, older_primary, ordinary_restarts, ordinary_failover,
                 emptied_replica_spares_its_files, promoted_replica_follows_an_empty_primary,
                 killed_replica_starts_from_its_files):
        harness.case(case)
        harness.case(case, *LOG)
    harness.case(killed_cache_keeps_its_role)
    for is_undone in False, True:
        harness.case(two_primaries_for_a_moment, is_undone, False)
        harness.case(two_primaries_for_a_moment, is_undone, True)
    harness.case(primary_loses_a_deletion)
    for case in (primary_loses_unsaved_writes, backlog_has_expired, cache_keeps_nothing,
                 readers_do_not_wait, failure_stops_no_sync, diskless_sync_gets_room_if_it_fits,
                 promoted_replica_begins_a_new_log, load_fails_before_the_first_base,
                 each_loss_keeps_its_file, power_cuts_push_out_no_last_copy):
        harness.case(case)
    for case in (new_role_cancels_the_sync, failed_load_spares_the_snapshot,
                 failed_load_spares_the_log, emptied_replica_is_told_to_save):
        harness.case(case, True)
        harness.case(case, False)
    harness.case(gives_room_back, "a newer snapshot")
    harness.case(gives_room_back, "a full sync")
    harness.case(gives_room_back, "the append-only file", *LOG)


harness.run(main)
