#!/usr/bin/python3
"""The log of `appendonly auto` refuses no write and holds none up for long. It pauses instead, says
so, and begins again. A start after a crash has a state that the server had, and none that is older
than the last snapshot."""
import errno
import fcntl
import glob
import os
import pathlib
import shutil
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import aof_server  # noqa: E402
import contained  # noqa: E402
import exporting  # noqa: E402
import harness  # noqa: E402
import small_disk  # noqa: E402
import tap  # noqa: E402
from default_log import await_log, logs_in, lose_region, pause_of, runs  # noqa: E402

MB = 1 << 20
LOG = "appendonlydir*"


def tapped_server(*options, region_size=128 * MB):
    return aof_server.Tapped(*options, region_size=region_size, saves=True)


def write(server, megabytes, value_bytes):
    """Each batch ends with an increment. Returns its result."""
    value, count = os.urandom(value_bytes), max(1, 100000 // value_bytes)
    with server.connect() as c:
        for _ in range(megabytes * MB // (count * value_bytes)):
            replies = c.pipeline([("SET", i, value) for i in range(count)] + [("INCR", "n")])
            assert set(replies[:-1]) == {"OK"}, replies
    return replies[-1]


def count_after_crash(server):
    lose_region(server)
    server.start()
    return int(server.command("GET", "n"))


def failing_disk():
    for ops, error, pause in ((["write"], errno.EIO, "error"), (["sync"], errno.EIO, "error"),
                              (["write"], errno.ENOSPC, "space")):
        with tapped_server() as server:
            write(server, 1, 100)
            await_log(server)
            server.tap.arm(ops, error=error, match=LOG)
            write(server, 1, 100)
            harness.wait_for("the pause", lambda: pause_of(server) == pause)
            info = server.info("persistence")
            assert (info["aof_enabled"], info["aof_last_write_status"]) == ("0", "ok"), info
            write(server, 10, 100)
            assert server.command("WAITAOF", 1, 0, 100)[0] == 0
            server.tap.disarm()
            await_log(server)
            assert pause_of(server) == "no"
            last = write(server, 1, 100)
            await_log(server)
            assert count_after_crash(server) == last


def paused_log_is_no_newer_than_it_is():
    for saves in False, True:
        with tapped_server() as server:
            logged = write(server, 1, 100)
            await_log(server)
            server.tap.arm(["write"], error=errno.EIO, match=LOG)
            last = write(server, 1, 100)
            harness.wait_for("the pause", lambda: pause_of(server) == "error")
            assert not saves or server.command("SAVE") == "OK"
            write(server, 1, 100)
            assert count_after_crash(server) == (last if saves else logged)
            assert len(logs_in(server)) <= 1


def failed_rewrite_ends():
    """BGREWRITEAOF cannot open the files of a log that runs, is paused or is off. It must not stay
    due, because save points wait for it."""
    for state in "runs", "paused", "off":
        with tapped_server() as server:
            write(server, 1, 100)
            await_log(server)
            if state == "off":
                assert server.command("CONFIG", "SET", "appendonly", "no") == "OK"
                harness.wait_for("the end", lambda: "file is off" in server.read_log())
            server.tap.arm(["open", "write"][:1 + (state == "paused")], error=errno.EIO, match=LOG)
            write(server, 1, 100)
            harness.wait_for("the pause", lambda: state != "paused" or pause_of(server) == "error")
            assert server.command("BGREWRITEAOF").startswith("Background")
            assert server.command("CONFIG", "SET", "save", "1 1") == "OK"
            harness.wait_for("a save point", lambda: os.path.exists(server.dir + "/dump.rdb"))
            assert server.read_log().count("rewrite failed") < 10, state
            server.tap.disarm()


def failed_rewrite_spares_the_paused_log():
    """Only a snapshot may take the log's room."""
    with tapped_server() as server:
        logged = write(server, 1, 100)
        await_log(server)
        os.mkdir(server.dir + "/dump.rdb")  # so that no save replaces the paused log
        server.tap.arm(["write"], error=errno.ENOSPC, match=LOG)
        assert server.command("SET", "unlogged", 1) == "OK"
        harness.wait_for("the pause", lambda: pause_of(server) == "space")
        assert server.command("BGREWRITEAOF").startswith("Background")
        server.expect_logged("rewrite failed")
        time.sleep(3)  # the persister looks for room once a second
        lose_region(server)
        os.rmdir(server.dir + "/dump.rdb")
        server.start()
        assert server.command("GET", "n") == b"%d" % logged


def hanging_disk():
    with tapped_server() as server:
        write(server, 1, 100)
        await_log(server)
        server.tap.arm(["sync"], times=1, error=errno.EIO, match="*.incr.aof", hangs=True)
        while pause_of(server) == "no":
            write(server, 1, 1000)
        assert pause_of(server) == "slow", server.read_log()
        last = write(server, 20, 1000)
        assert server.command("SAVE") == "OK"
        assert count_after_crash(server) == last


def paused_log_stops_waiting_for_a_slow_disk():
    """Its backlog would take 30 s, in which not even SIGKILL ends a thread in fdatasync."""
    with small_disk.slow(512, 3) as disk, harness.Kvstash(
            "--dir", disk, "--auto-aof-rewrite-percentage", "0", saves=True) as server:
        await_log(server)
        last = write(server, 100, 100000)
        harness.wait_for("the pause", lambda: pause_of(server) != "no")
        began = time.monotonic()
        server.kill_everything()
        with open(disk + "/kvstash.lock", "rb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
        assert time.monotonic() - began < 5
        small_disk.limit_rate(disk, 0)
        server.start()
        assert int(server.command("GET", "n")) == last


def burst_above_the_rate_of_the_disk_pauses_no_log():
    """The disk lags by two seconds at most."""
    with small_disk.slow(512, 10) as disk, harness.Kvstash(
            "--dir", disk, "--auto-aof-rewrite-percentage", "0", saves=True) as server:
        await_log(server)
        began = time.monotonic()
        for megabytes in range(1, 81):
            write(server, 1, 100000)
            time.sleep(max(0, began + megabytes / 11.5 - time.monotonic()))
        assert "is paused" not in server.read_log()


def stopped_persister():
    """Nobody reads the rings. Short records fill a ring, and long ones the region."""
    for value_bytes, megabytes, pause in (100, 10, "slow"), (100000, 200, "memory"):
        with tapped_server("--worker-timeout", 600000) as server:
            write(server, 1, value_bytes)
            await_log(server)
            persister = aof_server.persister_pid(server)
            harness.stop_at_rest(persister)
            last = write(server, megabytes, value_bytes)
            assert pause_of(server) == pause
            assert server.command("WAITAOF", 1, 0, 100)[0] == 0
            os.kill(persister, signal.SIGCONT)
            await_log(server)
            assert count_after_crash(server) == last


def saves_go_before_a_base():
    with tapped_server() as server:
        server.command("DEBUG", "POPULATE", 20000)
        server.stop()
        server.options = ["--rdb-key-save-delay", "1000"]
        for words, reply in ((["SAVE"], "OK"), (["BGSAVE"], "Background saving started"),
                             (["BGSAVE", "SCHEDULE"], "Background saving started"),
                             (["SHUTDOWN", "NOSAVE"], None)):
            server.start()
            harness.wait_for("the first base", lambda: server.info(
                "persistence")["aof_rewrite_in_progress"] == "1")
            since = len(server.read_log())
            with server.connect() as c:
                c.send(*words)
                if reply:
                    server.expect_logged("cancelled", since)
                    server.command("CONFIG", "SET", "rdb-key-save-delay", 0)
                    assert c.read() == reply
                    await_log(server)
                    assert server.info("persistence")["aof_last_bgrewrite_status"] == "ok"
                    assert "file is paused" not in server.read_log()
                    server.stop()
                assert server.wait_end() == 0 and logs_in(server) == []


def saves_in_a_row_let_a_base_end():
    with tapped_server("--auto-aof-rewrite-min-size", "1mb") as server:
        server.command("DEBUG", "POPULATE", 200)
        await_log(server)
        server.command("CONFIG", "SET", "rdb-key-save-delay", 1000)
        before = int(server.info()["aof_rewrites"])
        for _ in range(12):
            server.command("SET", "large", os.urandom(2 * MB))
            assert server.command("SAVE") == "OK"
            time.sleep(0.05)
        assert int(server.info()["aof_rewrites"]) > before


def crash_in_the_first_base():
    with tapped_server() as server:
        last = write(server, 1, 100)
        server.stop()
        for _ in range(3):
            server.tap.set_write_rate(tap.HANGS)
            server.start()
            harness.wait_for("an increment", lambda: logs_in(server) and any(
                ".incr." in name for name in os.listdir(server.dir + "/appendonlydir")))
            assert not runs(server)
            lose_region(server)
        server.tap.set_write_rate(0)
        server.start()
        await_log(server)
        assert int(server.command("GET", "n")) == last and logs_in(server) == ["appendonlydir"]


def unfinished_first_base_gives_its_room_back():
    for end in None, lose_region, harness.Kvstash.kill_everything:
        with small_disk.mounted(128) as disk, tapped_server("--dir", disk) as server:
            server.command("SET", "old", os.urandom(4 * MB))
            server.stop()
            server.tap.set_write_rate(100000)
            server.tapped_dir = disk
            server.start()
            harness.wait_for("an increment", lambda: glob.glob(disk + "/appendonlydir/*.incr.aof"))
            write(server, 20, 10000)
            harness.wait_for("its writes", lambda: shutil.disk_usage(disk).used > 22 * MB)
            assert not runs(server)
            if end:
                end(server)
            small_disk.fill(disk, 4)
            if end:
                server.start()
            else:
                write(server, 8, 10000)
            harness.wait_for("the room", lambda: shutil.disk_usage(disk).free > 16 * MB, 30)
            server.tap.set_write_rate(0)
            assert server.command("SAVE") == "OK", server.read_log()


def files_that_are_being_copied_in_stay():
    """The manifest comes last, while the log retries for lack of room."""
    with small_disk.mounted(12) as disk, tapped_server("--dir", disk) as server:
        server.stop()
        server.start()
        harness.wait_for("the pause", lambda: pause_of(server) == "space")
        base = pathlib.Path(disk, "appendonlydir", "appendonly.aof.1.base.rdb")
        base.parent.mkdir(exist_ok=True)
        base.write_bytes(b"REDIS")
        time.sleep(4)  # two retries, which report nothing
        assert base.exists()


def page_and_metrics_tell():
    port = harness.free_port()
    with tapped_server("--prometheus-listen", "127.0.0.1:%d" % port) as server:
        def is_shown():
            metric = "\nkvstash_aof_paused 1" in exporting.ask(port, "/metrics")[2]
            alarm = "is paused" in exporting.ask(port, "/status")[2]
            return metric, alarm

        await_log(server)
        assert is_shown() == (False, False)
        server.tap.arm(["write"], error=errno.EIO, match=LOG)
        write(server, 1, 100)
        harness.wait_for("the alarm", lambda: is_shown() == (True, True))
        server.tap.disarm()
        harness.wait_for("its end", lambda: is_shown() == (False, False))


def large_values_in_a_small_container():
    with contained.Contained(256 * MB, saves=True) as server, server.connect() as c:
        assert c.command("SET", "large", os.urandom(60 * MB)) == "OK"
        assert c.command("DEL", "large") == 1
        while int(server.info("memory")["used_memory"]) < 100 * MB:
            c.pipeline([("RPUSH", "a", os.urandom(2000)) for _ in range(1000)])
        await_log(server)
        assert c.pipeline([("RENAME", "a", "b"), ("RENAME", "b", "c")]) == ["OK", "OK"]
        await_log(server)
        assert c.pipeline([("MULTI",), ("RENAME", "c", "d"), ("EXEC",)])[-1] == ["OK"]
        length = c.command("LLEN", "d")
        await_log(server)
        lose_region(server)
        server.start()
        assert server.command("LLEN", "d") == length


def another_program_fills_the_disk():
    """The log is the only file with data. It stays until a needed save takes its room."""
    for free_mb, saves in (0, False), (0, True), (4, True):
        with small_disk.mounted(128) as disk, \
                harness.Kvstash("--dir", disk, saves=True, region_size=128 * MB) as server:
            await_log(server)
            for i in range(24):
                server.command("SET", i % 8, os.urandom(MB))
            await_log(server)
            small_disk.fill(disk, free_mb)
            if saves:
                assert server.command("SAVE") == "OK", server.read_log()
            else:
                server.command("SET", 0, os.urandom(MB))
                server.expect_logged("are not on the disk")
            assert server.command("SET", 0, "v") == "OK"
            lose_region(server)
            small_disk.resize(disk, 256)
            server.start()
            assert server.command("DBSIZE") == 8


def bgsave_fails_although_the_log_is_gone():
    """It first takes the room of a log that is too small, and must then fail as without one."""
    with small_disk.mounted(128) as disk, \
            harness.Kvstash("--dir", disk, saves=True, region_size=128 * MB) as server:
        server.command("SET", 0, os.urandom(MB))
        for i in range(1, 8):
            assert server.command("COPY", 0, i) == 1
        await_log(server)
        small_disk.fill(disk, 0)
        server.command("BGSAVE")
        harness.wait_for("the refusal", lambda: "MISCONF" in repr(server.command("DEL", "k")), 60)
        assert not glob.glob(disk + "/appendonlydir/*")
        small_disk.resize(disk, 256)


def bgsave_that_needs_the_room_of_the_log_keeps_its_data():
    with small_disk.mounted(128) as disk, \
            harness.Kvstash("--dir", disk, saves=True, region_size=128 * MB) as server:
        for i in range(12):
            assert server.command("SET", i, os.urandom(MB)) == "OK"
        assert server.command("SAVE") == "OK"
        await_log(server)
        small_disk.fill(disk, 6)
        with server.connect() as c:
            assert c.pipeline([("BGSAVE",), ("FLUSHDB",)])[1] == "OK"
        harness.wait_for("its end", lambda: server.info()["rdb_bgsave_in_progress"] == "0")
        assert server.info()["rdb_last_bgsave_status"] == "ok"
        assert os.path.getsize(disk + "/dump.rdb") > 12 * MB
        small_disk.resize(disk, 256)


def an_import_leaves_room_for_its_snapshot():
    with small_disk.mounted(100) as disk, \
            harness.Kvstash("--dir", disk, saves=True, region_size=256 * MB) as server:
        server.command("SET", "first", os.urandom(MB))
        assert server.command("SAVE") == "OK"
        for i in range(55):
            assert server.command("SET", i, os.urandom(MB)) == "OK"
        harness.wait_for("the pause", lambda: pause_of(server) == "space", 60)
        harness.wait_for("a snapshot instead of the log",
                         lambda: os.path.getsize(disk + "/dump.rdb") > 30 * MB, 60)
        small_disk.resize(disk, 256)


def full_sync_takes_the_room_of_the_log():
    with small_disk.mounted(128) as disk, harness.Kvstash(workers=1) as primary, \
            harness.Kvstash("--dir", disk, saves=True, region_size=128 * MB) as replica:
        for i in range(24):
            replica.command("SET", "old", os.urandom(MB))
        assert replica.command("DEL", "old") == 1
        for i in range(4):
            primary.command("SET", i, os.urandom(MB))
        await_log(replica)
        small_disk.fill(disk, 0)
        assert replica.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
        harness.wait_for("the link", lambda: replica.info()["master_link_status"] == "up", 60)
        assert replica.command("DBSIZE") == 4


def tmpfs_in_a_small_container():
    with small_disk.mounted(1000) as disk, \
            contained.Contained(128 * MB, "--dir", disk, saves=True) as server:
        write(server, 200, 100000)
        assert pause_of(server) == "space" and server.command("SAVE") == "OK"


def killed_under_writers():
    """No write that was confirmed two seconds before the kill is lost."""
    with harness.Kvstash(saves=True, region_size=128 * MB) as server:
        for _ in range(3):
            await_log(server)
            confirmed, end = [], time.monotonic() + 3
            with server.connect() as c:
                while time.monotonic() < end:
                    batch = [("SET", i, "v" * 100) for i in range(20)] + [("INCR", "n")]
                    confirmed.append((c.pipeline(batch)[-1], time.monotonic()))
                found = count_after_crash(server)
            assert all(n <= found for n, when in confirmed if when < end - 2)
            assert found <= confirmed[-1][0]


def main():
    for case in (failing_disk, paused_log_is_no_newer_than_it_is, failed_rewrite_ends,
                 failed_rewrite_spares_the_paused_log,
                 hanging_disk, stopped_persister, saves_go_before_a_base, crash_in_the_first_base,
                 page_and_metrics_tell, killed_under_writers, saves_in_a_row_let_a_base_end):
        harness.case(case)
    for case in (another_program_fills_the_disk, tmpfs_in_a_small_container,
                 large_values_in_a_small_container, bgsave_fails_although_the_log_is_gone,
                 full_sync_takes_the_room_of_the_log, an_import_leaves_room_for_its_snapshot,
                 bgsave_that_needs_the_room_of_the_log_keeps_its_data,
                 paused_log_stops_waiting_for_a_slow_disk,
                 burst_above_the_rate_of_the_disk_pauses_no_log,
                 unfinished_first_base_gives_its_room_back, files_that_are_being_copied_in_stay):
        try:
            harness.case(case)
        except harness.Skip as reason:
            print("skipped: %s" % reason)


harness.run(main)
