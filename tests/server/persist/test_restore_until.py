#!/usr/bin/python3
"""--restore-until: the manual's commands, times and flushes, the server's own directory, and which
replaced logs stay. tests/proofs/persist/test_rewind.py compares digests under writes.

    test_restore_until.py [CASE ...]    only the cases of these names
"""
import errno
import glob
import os
import random
import re
import shlex
import shutil
import sys
import tempfile
import time
from unittest import mock

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from aof_server import ON, Tapped  # noqa: E402
from rewinding import (  # noqa: E402
    check, files_of, refusal, replaced, restored, rewrite, server, wait_written,
)

T = 1700000000  # 2023-11-14T22:13:20Z
BERLIN = "CET-1CEST,M3.5.0,M10.5.0/3"


def write_log(folder, *increments):
    """Each increment is a list of commands and of numbers, which are times counted from T."""
    with open(folder + "/appendonly.aof.manifest", "w", encoding="ascii") as manifest:
        for number, lines in enumerate(increments, 1):
            name = "appendonly.aof.%d.incr.aof" % number
            manifest.write("file %s seq %d type i\n" % (name, number))
            with open(os.path.join(folder, name), "wb") as f:
                for line in lines:
                    if isinstance(line, int):
                        f.write(b"#TS:%d\r\n" % (T + line))
                    else:
                        f.write(harness.encode(*line.split()))


def value_at(folder, until, said=""):
    with restored(folder, until) as then:
        assert said in then.read_log()
        return then.command("GET", "k")


def start_with(one, *options):
    one.stop()
    one.options = [*ON, *options]
    one.start()
    wait_written(one)


def the_manual():
    with open(os.path.join(harness.TOP, "docs", "undo-flush.md"), encoding="utf-8") as f:
        section = f.read()
    lines = re.findall(r"^    ((?:kvstash|redis-cli).+)$", section, re.M)
    with server(*ON) as one:
        one.command("SET", "k", "before")
        one.command("FLUSHALL")
        one.expect_logged("--restore-from %s --restore-until last-flush" % one.dir)
        wait_written(one)
        done = []
        for line in lines:
            words = shlex.split(line.replace("/var/lib/kvstash", one.dir))
            done.append(words[0])
            if words[0] == "kvstash-cli":
                assert words[1] == "check" and "FLUSHALL at" in check(words[2])
            elif words[0] == "redis-cli":
                assert words[1:3] == ["-p", "6380"] and "ERR" not in one.cli(*words[3:])
            elif words[1].endswith(".conf"):
                assert one.wait_end() == 0
                start_with(one, *words[2:])
                assert one.command("GET", "k") == b"before"
            else:
                assert words[1:5] == ["--port", "6390", "--dir", "/tmp/before"]
                with server(*words[5:]) as beside:
                    assert beside.command("GET", "k") == b"before"
        assert done.count("kvstash") == 2 and "kvstash-cli" in done


def times_as_people_type_them():
    with tempfile.TemporaryDirectory() as folder, mock.patch.dict(os.environ, TZ=BERLIN):
        write_log(folder, [0, "SET k 0", "SET gone 1 PXAT %d000" % (T + 99), 10, "SET k 10"])
        assert value_at(folder, T) is None
        assert value_at(folder, "2023-11-14T22:13:31Z") == b"10"
        with restored(folder, "2023-11-14 23:13:30") as then:
            assert "the local one is assumed: CET, +0100" in then.read_log()
            assert then.command("MGET", "k", "gone") == [b"0", None]
        reaches = "reaches 2023-11-14T22:13:20Z to 2023-11-14T22:13:31Z"
        assert reaches in check(folder)
        for typed, said in (
            (T - 1, "does not reach 2023-11-14T22:13:19Z; it " + reaches),
            (T + 12, reaches),
            ("last-flush", "has no flush; it " + reaches),
            ("2023-10-29T02:30", "skips or repeats"),
            (T * 1000, "not milliseconds"),
        ):
            assert said in refusal(restored(folder, typed), BERLIN), typed
        assert "single file" in refusal(restored(folder + "/appendonly.aof.1.incr.aof", T))
        assert "needs --restore-from" in refusal(server("--restore-until", T))
        os.unlink(folder + "/appendonly.aof.manifest")
        assert "needs an append-only file" in refusal(restored(folder, T))


def odd_logs():
    with tempfile.TemporaryDirectory() as folder:
        write_log(folder, [0, "SET k a", 50, "SET k b", 20, "SET k c", 30, "SET k d"])
        assert value_at(folder, T + 25, said="the clock was set back") == b"c"
        write_log(folder, [0, "SET k a"], ["SET k untimed", 20, "SET k b", 30, "SET k c"])
        gap = "22:13:20Z to 2023-11-14T22:13:20Z, and 2023-11-14T22:13:41Z to"
        assert gap in refusal(restored(folder, T + 20))
        write_log(folder, [0, "SET k a", "LPUSH k x", 5, "SET k b", "MULTI", "SET k c",
                           "FLUSHALL", "EXEC", "SELECT 3", "FLUSHDB", 9, "FLUSHALL"])
        before = files_of(folder)
        assert value_at(folder, "flush@%d" % (T + 5), said="1 commands failed") == b"b"
        assert files_of(folder) == before
        assert re.findall(r"FLUSH.*", check(folder)) == [
            "FLUSHALL at 2023-11-14T22:13:25Z: --restore-until flush@2023-11-14T22:13:25Z",
            "FLUSHDB of database 3 at 2023-11-14T22:13:25Z, again",
            "FLUSHALL at 2023-11-14T22:13:29Z: --restore-until flush@2023-11-14T22:13:29Z",
        ]
        with open(folder + "/appendonly.aof.1.incr.aof", "ab") as f:
            f.write(b"damage")
        assert value_at(folder, T + 5) == b"a"
        assert "cannot be read" in refusal(restored(folder, "last-flush"))


def rewritten_by_redis():
    """The increment has no time for the rest of the base's second."""
    with tempfile.TemporaryDirectory() as folder:
        for later in 1, 5:
            write_log(folder, [0, "SET k base"], ["SET k rest", later, "SET k mistake"])
            with open(folder + "/appendonly.aof.manifest", "r+", encoding="ascii") as f:
                text = f.read().replace("type i", "type b", 1)
                f.seek(0)
                f.write(text)
            assert value_at(folder, T + later) == b"rest"
        assert "it reaches 2023-11-14T22:13:25Z to" in refusal(restored(folder, T + 1))


def own_directory():
    """The same options at each start go back once, also after another flush."""
    with server(*ON) as one:
        back = "--restore-from", one.dir, "--restore-until", "last-flush"
        one.command("SET", "k", "first")
        one.command("FLUSHALL")
        one.command("SET", "later", 1)
        wait_written(one)
        one.kill_everything()
        log = files_of(one.dir + "/appendonlydir")
        one.options += back
        one.start()
        wait_written(one)
        assert one.command("MGET", "k", "later") == [b"first", None]
        (kept,) = glob.glob(one.dir + "/appendonlydir.kept-*")
        assert sorted(files_of(kept).values()) == sorted(log.values())
        one.command("SET", "k", "second")
        start_with(one, *back)
        assert one.command("GET", "k") == b"second"
        one.expect_logged("--restore-from has no effect", since=one.begun)
        one.command("FLUSHDB")
        one.command("SET", "k", "third")
        start_with(one, *back)
        assert one.command("GET", "k") == b"third"
        one.expect_logged("flush@TIME", since=one.begun)
        first = re.search(r"flush@\S+", check(one.dir))[0]
        start_with(one, *back[:3], first)
        assert one.command("GET", "k") == b"first"


def replicas():
    """A replica's own log leads back too, and it takes a full copy from a restored primary.
    FLUSHALL has another name here, as on many servers."""
    renamed = *ON, "--rename-command", "FLUSHALL", "WIPE"
    with server(*renamed) as primary, server(*renamed) as replica:
        primary.command("CONFIG", "SET", "repl-diskless-sync-delay", 0)
        replica.command("REPLICAOF", "127.0.0.1", primary.port)
        primary.command("SET", "k", "copied")
        harness.wait_for("the copy", lambda: replica.command("GET", "k") == b"copied")
        rewrite(replica)
        primary.command("APPEND", "k", "+")
        primary.command("WIPE")
        replica.expect_logged("--restore-until last-flush")
        wait_written(replica)
        assert value_at(replica.dir, "last-flush") == b"copied+"
        start_with(primary, "--restore-from", primary.dir, "--restore-until", "last-flush",
                   "--repl-diskless-sync-delay", "0")
        replica.command("REPLICAOF", "127.0.0.1", primary.port)
        harness.wait_for("the old data", lambda: replica.command("GET", "k") == b"copied+")


def renamed_commands_are_not_skipped():
    """Without its rename-command lines a start would lose writes, and bring flushed keys back."""
    for name, command in ("SET", ("OTHER", "k", "after")), ("FLUSHDB", ("OTHER", "ASYNC")):
        renamed = "--rename-command", name, "OTHER"
        with server(*ON, *renamed) as one:
            one.command("MSET", "k", "before")
            assert one.command(*command) == "OK"
            value = one.command("GET", "k")
            start_with(one, *renamed)
            assert one.command("GET", "k") == value
            assert one.info("persistence")["aof_load_skipped_commands"] == "0"
            assert check(one.dir).count("FLUSHDB of database 0") == (name == "FLUSHDB")
            said = refusal(server("--restore-from", one.dir + "/appendonlydir"))
            assert "'OTHER'" in said and "rename-command" in said, said


def age(paths, seconds):
    for path in paths:
        os.utime(path, (time.time() - seconds,) * 2)


def wait_until_only(one, manifests):
    """Each of these logs has a base and an increment, as has the present one."""
    def is_so():
        names = os.listdir(one.dir + "/appendonlydir")
        data = [name for name in names if name.endswith((".base.rdb", ".incr.aof"))]
        return replaced(one) == manifests and len(data) == 2 * len(manifests) + 2
    harness.wait_for("only %s" % manifests, is_so)


def replaced_logs_stay_for_their_time():
    with server(*ON) as one:
        one.command("SET", "k", "x" * 5000)
        rewrite(one)
        assert not replaced(one)
        one.command("FLUSHALL")
        start_with(one)  # only the directory knows of the flush now
        rewrite(one)
        assert value_at(one.dir, "last-flush") == b"x" * 5000
        age(glob.glob(one.dir + "/appendonlydir/*.flushed"), 3601)
        start_with(one)
        harness.wait_for("the hour is over", lambda: not replaced(one))
        rewrite(one)
        one.command("CONFIG", "SET", "aof-keep-hours", 3)
        rewrite(one)
        rewrite(one)
        older, newer = replaced(one)
        age([older], 2 * 3600)
        one.command("CONFIG", "SET", "aof-keep-hours", 1)
        wait_until_only(one, [newer])
        assert not glob.glob(one.dir + "/appendonlydir/*.flushed")


def replaced_logs_make_room():
    with Tapped(*ON, workers=1) as one:
        rewrite(one)
        one.command("FLUSHALL")
        for _ in range(3):
            one.command("SET", "k", random.randbytes(100000))
            one.command("DEL", "k")
            rewrite(one)
        flushed, _, newest = replaced(one)
        one.command("CONFIG", "SET", "aof-keep-max-size", 250000)
        wait_until_only(one, [flushed, newest])
        one.expect_logged("exceed aof-keep-max-size")
        one.tap.arm(["write"], error=errno.ENOSPC, match="appendonlydir/*incr*")
        one.command("SET", "k", 1)
        wait_until_only(one, [])
        one.expect_logged("with a flush) is deleted early: disk space is low")
        one.tap.disarm()
        harness.wait_for("writes are served", lambda: one.command("SET", "k", 2) == "OK")


def pruning_does_not_renumber_a_running_base():
    """The replaced logs have the highest numbers, and go while the next base is written."""
    with server(*ON) as one:
        for _ in range(3):
            start_with(one)
        one.command("FLUSHALL")
        one.command("MSET", *(word for key in range(100) for word in (key, "v")))
        rewrite(one)
        assert replaced(one)
        one.command("CONFIG", "SET", "rdb-key-save-delay", 50000)
        one.command("BGREWRITEAOF")
        harness.wait_for("it runs", lambda: one.info()["aof_rewrite_in_progress"] == "1")
        one.command("CONFIG", "SET", "aof-keep-max-size", 0)
        wait_until_only(one, [])
        harness.wait_for("its end", lambda: one.info()["aof_rewrite_in_progress"] == "0")
        with open(one.dir + "/appendonlydir/appendonly.aof.manifest", encoding="ascii") as f:
            named = re.findall(r"file (\S+) seq \d+ type b", f.read())
        assert named == list(map(os.path.basename, glob.glob(one.dir + "/appendonlydir/*.base.*")))


def lose_the_machine(one):
    one.kill_everything()
    os.unlink(one.region)


def a_restore_that_no_file_has_is_repeated():
    with server() as one, tempfile.TemporaryDirectory() as folder:
        one.command("SET", "k", "backup")
        one.command("SAVE")
        backup = shutil.copy(one.dir + "/dump.rdb", folder)
        one.command("SET", "k", "old")
        one.command("SAVE")
        one.stop()
        for options, value in (["--restore-from", backup], b"backup"), ([], b"old"):
            one.options = options
            one.start()
            assert one.command("GET", "k") == value
            assert ("does NOT have the data" in one.read_log()) == (not options)
            lose_the_machine(one)
        one.options = ["--restore-from", backup]
        one.start()
        assert one.command("APPEND", "k", "+") == len("backup+")
        one.kill_everything()  # the region has the restored data
        one.start()
        assert one.command("APPEND", "k", "+") == len("backup++")
        one.command("SAVE")
        lose_the_machine(one)
        one.start()
        assert one.command("GET", "k") == b"backup++"


def region_and_snapshot_of_one_second_are_both_kept():
    """The region's name tells its last sign of life, and the snapshot's when it was written."""
    with server() as one, tempfile.TemporaryDirectory() as folder:
        write_log(folder, ["SET k backup"])
        one.command("SET", "k", "snapshot")
        one.command("SAVE")
        one.command("SET", "k", "region")
        time.sleep(1.3 - time.time() % 1)  # both are of one second then; else it passes anyway
        now = int(time.time())
        one.kill_everything()
        dump = one.dir + "/dump.rdb"
        os.utime(dump, (now, now))
        one.options = ["--restore-from", folder]
        one.start()
        one.command("SAVE")
        values = set()
        for path in glob.glob(dump + ".kept-*"):
            with server("--restore-from", path) as reader:
                values.add(reader.command("GET", "k"))
        assert values == {b"snapshot", b"region"}, values


def lost_writes_are_told_of():
    one = server()
    for token in 3, 12:
        with open("%s/lost-%d.aof" % (one.dir, token), "wb") as f:
            f.write(harness.encode("SET", "k", "v"))
    with one:
        one.expect_logged("lost-TOKEN.aof files (2, with 54 bytes)")
        assert len(glob.glob(one.dir + "/lost-*.aof")) == 2


def main():
    for case in (
        the_manual,
        times_as_people_type_them,
        odd_logs,
        rewritten_by_redis,
        own_directory,
        replicas,
        renamed_commands_are_not_skipped,
        replaced_logs_stay_for_their_time,
        replaced_logs_make_room,
        pruning_does_not_renumber_a_running_base,
        a_restore_that_no_file_has_is_repeated,
        region_and_snapshot_of_one_second_are_both_kept,
        lost_writes_are_told_of,
    ):
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            harness.case(case)


harness.run(main)
