#!/usr/bin/python3
"""A server brings the data that it has received to its disk at once, and no client pays for it."""
import contextlib
import errno
import os
import random
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import aof_server  # noqa: E402
import exporting  # noqa: E402
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402

KEYS = 2000
SLOW = "--rdb-key-save-delay", 200000
LOG = "--appendonly", "yes"


class Replica(aof_server.Tapped, exporting.Exporting):
    def field(self, name):
        return self.info("persistence")[name]

    def is_ready(self):
        return self.ask("/ready")[0] == 200

    def await_disk(self):
        harness.wait_for("the save", lambda: self.field("kvstash_received_unsaved") == "0")

    def await_snapshot(self):
        harness.wait_for("a snapshot", lambda: self.field("current_save_keys_total") == str(KEYS))

    def hurry(self):
        assert self.command("CONFIG", "SET", "rdb-key-save-delay", 0) == "OK"

    def keys_after_reboot(self):
        self.kill_everything()
        os.unlink(self.region)
        self.start()
        self.hurry()
        return self.command("DBSIZE")


def sync(replica, primary):
    """Without a write, which could reach a save point."""
    assert replica.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
    harness.wait_for("the link", lambda: pair.has_link(replica))


@contextlib.contextmanager
def synced(primary, *options, saves=True):
    with Replica(*options, saves=saves, workers=1) as replica:
        sync(replica, primary)
        yield replica


def is_ready_once_saved(primary, *options):
    with synced(primary, *SLOW, *options) as replica:
        assert replica.field("rdb_changes_since_last_save") == str(KEYS)
        assert replica.field("kvstash_received_unsaved") == "1"
        status, _, why = replica.ask("/ready")
        assert status == 503 and "saving its full sync" in why, why
        assert replica.command("GET", "key:1") == b"value:1"
        replica.hurry()
        harness.wait_for("readiness", replica.is_ready)
        assert options or replica.field("rdb_changes_since_last_save") == "0"
        assert replica.keys_after_reboot() == KEYS


def resumes_from_that_snapshot(primary):
    """The log of a replica without sentinels states no position."""
    with Replica("--replicaof", "127.0.0.1", primary.port, "--appendonly", "no",
                 saves=True) as replica:
        harness.wait_for("the link", lambda: pair.has_link(replica))
        replica.await_disk()
        copies = pair.full_copies(primary)
        assert replica.keys_after_reboot() == KEYS
        harness.wait_for("the link", lambda: pair.has_link(replica))
        assert pair.full_copies(primary) == copies


def cache_saves_nothing(primary):
    with synced(primary, saves=False) as replica:
        assert replica.is_ready()
        time.sleep(0.5)
        assert replica.field("rdb_saves") == replica.field("kvstash_received_unsaved") == "0"


def gives_way_to_clients(primary):
    with synced(primary, *SLOW) as replica:
        replica.await_snapshot()
        assert replica.command("BGSAVE") == "Background saving started"
        assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
        assert replica.is_ready()
        replica.hurry()
        replica.await_disk()
        assert replica.field("rdb_saves") == "2"


def gives_way_to_operators(primary, *command):
    with synced(primary, *SLOW) as replica:
        replica.await_snapshot()
        assert not isinstance(replica.command(*command), harness.Error)
        replica.expect_logged("snapshot dump.rdb: cancelled")
        replica.hurry()
        replica.await_disk()


def gives_way_to_writes(is_promoted):
    """Old versions of the queue fill the region. At this disk's rate the save takes a minute."""
    def push(server):
        values = (random.randbytes(1000) for _ in range(100))
        assert isinstance(server.command("LPUSH", "queue", *values), int)

    with harness.Kvstash(workers=1) as primary, \
            Replica("--save", "3600 1", saves=True, region_size=64 << 20) as replica:
        for _ in range(350):
            push(primary)
        replica.tap.set_write_rate(1 << 19)
        sync(replica, primary)
        harness.wait_for("a snapshot", lambda: replica.field("current_save_keys_total") == "1")
        assert not is_promoted or replica.command("REPLICAOF", "NO", "ONE") == "OK"
        written = replica if is_promoted else primary
        for _ in range(300):
            assert len(written.command("RPOP", "queue", 100)) == 100
            push(written)
        if not is_promoted:
            pair.wait_for_all(replica, primary)
        assert replica.field("kvstash_received_unsaved") == "1", "the writes have waited"
        replica.expect_logged("so it is put off")
        replica.expect_logged("are not on the disk")
        assert replica.field("rdb_last_bgsave_status") == "err" and replica.is_ready()
        replica.tap.set_write_rate(0)
        replica.await_disk()
        assert pair.full_copies(primary) == 1


def outlasts_all_processes(primary):
    with synced(primary, *SLOW) as replica:
        replica.await_snapshot()
        replica.kill_everything()
        replica.start()
        replica.hurry()
        replica.await_disk()
        assert replica.keys_after_reboot() == KEYS


def failure_locks_nobody_out(primary):
    with Replica("--save", "1 1", saves=True) as replica:
        replica.tap.arm(["rename"], error=errno.EIO, match="*.rdb")
        sync(replica, primary)
        harness.wait_for("readiness", replica.is_ready)
        assert replica.field("rdb_last_bgsave_status") == "err"
        assert replica.field("kvstash_received_unsaved") == "1"
        replica.expect_logged("trying again in 10 s")
        assert replica.command("PING") == "PONG"
        assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
        assert replica.command("DEL", "absent") == 0
        replica.tap.disarm()
        replica.await_disk()
        assert replica.field("rdb_last_bgsave_status") == "ok"


def failed_log_ends_the_wait(primary):
    with Replica(*LOG) as replica:
        harness.wait_for("the log", lambda: replica.field("kvstash_aof_increment") != "0")
        replica.tap.arm(["rename"], error=errno.EIO, match="appendonlydir/*")
        sync(replica, primary)
        harness.wait_for("readiness", replica.is_ready)
        assert replica.field("aof_last_bgrewrite_status") == "err"
        replica.tap.disarm()
        replica.await_disk()


def restore_reaches_the_replica(primary):
    assert primary.command("SAVE") == "OK"
    tool = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")
    with harness.Kvstash(workers=1) as empty, synced(empty, "--appendonly", "no") as replica:
        replica.await_disk()
        assert not os.path.exists(replica.dir + "/dump.rdb"), "an empty copy needs no file"
        subprocess.run([tool, "-p", str(empty.port), "restore", "--no-keep",
                        primary.dir + "/dump.rdb"], check=True, capture_output=True)
        pair.wait_for_all(replica, empty)
        replica.await_disk()
        assert replica.keys_after_reboot() >= KEYS


def start_saves_its_backup(primary):
    assert primary.command("SAVE") == "OK"
    with Replica(*SLOW, "--restore-from", primary.dir + "/dump.rdb", saves=True) as server:
        assert server.field("rdb_changes_since_last_save") == str(KEYS)
        server.hurry()
        server.await_disk()
        server.options = []
        assert server.keys_after_reboot() == KEYS


def main():
    with harness.Kvstash(workers=1) as primary:
        assert primary.command("DEBUG", "POPULATE", KEYS) == "OK"
        for options in (), LOG, (*LOG, "--appendfsync", "no"):
            harness.case(is_ready_once_saved, primary, *options)
        for case in (resumes_from_that_snapshot, cache_saves_nothing, gives_way_to_clients,
                     outlasts_all_processes, failure_locks_nobody_out, failed_log_ends_the_wait,
                     restore_reaches_the_replica, start_saves_its_backup):
            harness.case(case, primary)
        harness.case(gives_way_to_operators, primary, "BGREWRITEAOF")
        for setting in ("appendonly", "yes"), ("save", ""):
            harness.case(gives_way_to_operators, primary, "CONFIG", "SET", *setting)
    for is_promoted in False, True:
        harness.case(gives_way_to_writes, is_promoted)


harness.run(main)
