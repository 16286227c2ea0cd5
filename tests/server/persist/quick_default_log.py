#!/usr/bin/python3
"""With default settings a server survives the loss of its region, and the habits around dump.rdb
work as they do without a log."""
import contextlib
import glob
import itertools
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from default_log import await_log, logs_in, lose_region, runs  # noqa: E402


def default_server(*options):
    return harness.Kvstash(*options, workers=1, region_size=64 << 20, saves=True)


def put(server, state):
    assert server.command("SET", "state", state) == "OK"


def restarted(server):
    server.start()
    state = server.command("GET", "state")
    return state and state.decode()


def crash_keeps_all_writes():
    with default_server() as server:
        for turn, saves in enumerate([False, False, True, False]):
            put(server, "saved")
            assert not saves or server.command("SAVE") == "OK"
            put(server, turn)
            await_log(server)
            lose_region(server)
            assert restarted(server) == str(turn)
        assert not glob.glob(server.dir + "/*.kept-*")
        await_log(server)
        lose_region(server)
        pathlib.Path(server.dir, "appendonlydir/temp-appendonly.aof.manifest").touch()
        assert restarted(server) == "3"
        server.stop()
        assert logs_in(server) == [], glob.glob(server.dir + "/*/*")
        assert restarted(server) == "3"
        put(server, "after a stop")
        await_log(server)
        lose_region(server)
        assert restarted(server) == "after a stop"


def snapshot_that_is_put_back_wins():
    for end in harness.Kvstash.stop, lose_region, harness.Kvstash.kill_everything:
        with default_server() as server:
            dump = server.dir + "/dump.rdb"
            put(server, "monday")
            server.command("SAVE")
            shutil.copy(dump, server.dir + "/monday")
            put(server, "tuesday")
            server.command("SAVE")
            put(server, "mistake")
            await_log(server)
            end(server)
            shutil.copy(server.dir + "/monday", dump)
            assert restarted(server) == "monday"
            await_log(server)
            assert len(logs_in(server)) == (1 if end is harness.Kvstash.stop else 2)
            lose_region(server)
            assert restarted(server) == "monday"
            server.stop()
            os.unlink(dump)
            assert restarted(server) is None


def copy_of_the_last_snapshot_is_kept():
    with default_server() as server:
        dump = server.dir + "/dump.rdb"
        put(server, "backup")
        server.command("SAVE")
        shutil.copy(dump, server.dir + "/backup")
        put(server, "mistake")
        await_log(server)
        lose_region(server)
        os.replace(server.dir + "/backup", dump)
        assert restarted(server) == "mistake"
        kept, = glob.glob(dump + ".kept-*")
        assert os.path.basename(kept) in server.read_log()
        server.stop()
        server.options = ["--restore-from", kept]
        assert restarted(server) == "backup"


def save_removes_deleted_values_from_the_log():
    def files_have(server, text):
        return subprocess.run(["grep", "-rqs", text, server.dir], check=False).returncode == 0

    def files_of(server):
        return sorted(glob.glob(server.dir + "/appendonlydir/*"))

    with default_server() as flushed, default_server() as deleted:
        for server, deletion in (flushed, ["FLUSHALL"]), (deleted, ["DEL", "state"]):
            put(server, "a-card-number")
            await_log(server)
            server.command(*deletion)
            assert server.command("SAVE") == "OK"
            await_log(server)
            before = files_of(server)
            time.sleep(0.5)
            assert files_of(server) == before, "a backup job copies the directory now"
            assert files_have(server, "a-card-number")
        for server in flushed, deleted:
            harness.wait_for("a new base", lambda: not files_have(server, "a-card-number"), 60)


def copy_of_the_directory_restores_its_newest_data():
    with default_server() as server, tempfile.TemporaryDirectory() as backups:
        put(server, "saved")
        assert server.command("SAVE") == "OK"
        for state in "saved", "logged":
            assert state == "saved" or put(server, state) is None
            await_log(server)
            copy = shutil.copytree(server.dir, backups + "/" + state)
            with default_server("--restore-from", copy) as other:
                assert other.command("GET", "state") == state.encode()
        os.unlink(glob.glob(copy + "/appendonlydir/*.incr.aof")[0])
        with default_server("--restore-from", copy) as other:
            assert other.command("GET", "state") == b"saved"


def lone_log_does_not_return_for_ever():
    with default_server() as server:
        put(server, "old")
        await_log(server)
        lose_region(server)
        server.options = ["--save", ""]
        assert restarted(server) is None and "save is empty" in server.read_log()
        server.stop()
        server.options = []
        assert restarted(server) == "old"


def log_that_cannot_run_names_the_way_out():
    with default_server("--auto-aof-rewrite-percentage", "0") as server:
        put(server, "saved")
        assert server.command("SAVE") == "OK"
        assert server.command("MOVE", "state", 9) == 1
        await_log(server)
        lose_region(server)
        server.options = ["--databases", "1"]
        with contextlib.suppress(AssertionError):  # it may answer LOADING first
            server.start()
        assert server.wait_end() != 0 and "--appendonly no" in server.read_log()
        server.options += ["--appendonly", "no"]
        assert restarted(server) == "saved"


def nosave_goes_back():
    with default_server() as server:
        put(server, "saved")
        server.command("SAVE")
        put(server, "mistake")
        await_log(server)
        with server.connect() as c:
            c.send("SHUTDOWN", "NOSAVE")
            assert server.wait_end() == 0
        assert logs_in(server) == [] and restarted(server) == "saved"


def backup_under_another_name_changes_nothing():
    with default_server("--enable-protected-configs", "yes") as server:
        put(server, "old")
        for name in "dump.rdb", "backup.rdb", "other.rdb":
            assert server.command("CONFIG", "SET", "dbfilename", name) == "OK"
            assert server.command("SAVE") == "OK"
        put(server, "new")
        await_log(server)
        lose_region(server)
        assert restarted(server) == "new"


def reload_begins_a_new_log():
    with default_server() as server:
        put(server, "saved")
        server.command("SAVE")
        server.command("SET", "given up", 1)
        assert server.command("DEBUG", "RELOAD", "NOSAVE") == "OK"
        put(server, "new")
        await_log(server)
        lose_region(server)
        assert restarted(server) == "new" and server.command("DBSIZE") == 1


def switched_off_log_stays_until_a_snapshot_has_it():
    for setting in ("save", ""), ("maxmemory-policy", "allkeys-lru"), ("appendonly", "no"):
        with default_server() as server:
            for state in "logged", "saved":
                put(server, "logged")
                await_log(server)
                assert server.command("CONFIG", "SET", *setting) == "OK"
                harness.wait_for("the log stops", lambda: not runs(server))
                put(server, "saved")
                if state == "saved":
                    assert server.command("SAVE") == "OK"
                    harness.wait_for("the log is gone", lambda: not logs_in(server))
                lose_region(server)
                assert restarted(server) == state


def shutdown_without_save_points_goes_back():
    with default_server() as server:
        put(server, "saved")
        server.command("SAVE")
        put(server, "mistake")
        await_log(server)
        assert server.command("CONFIG", "SET", "save", "") == "OK"
        server.stop()
        assert restarted(server) == "saved"


def start_without_saves_changes_no_file():
    for crash in lose_region, harness.Kvstash.kill_everything:
        for words in ["SHUTDOWN"], ["SHUTDOWN", "NOSAVE"]:
            with default_server() as server:
                assert crash != lose_region or server.command("SAVE") == "OK"
                put(server, "logged")
                await_log(server)
                crash(server)
                server.options = ["--save", ""]
                assert restarted(server) == "logged"
                with server.connect() as c:
                    c.send(*words)
                    assert server.wait_end() == 0
                server.options = []
                assert restarted(server) == "logged"


def crash_switches_no_files_off():
    for appendonly, mode in ("yes", "yes"), ("no", "auto"):
        with default_server() as server:
            assert server.command("CONFIG", "SET", "appendonly", appendonly, "save", "") == "OK"
            put(server, "before")
            assert appendonly == "no" or await_log(server) is None
            server.kill_everything()
            assert restarted(server) == "before"
            assert server.info("persistence")["kvstash_aof_mode"] == mode
            assert server.command("CONFIG", "GET", "save")[1]
            put(server, "after")
            await_log(server)
            # A start keeps a log whose switch-off the kill has interrupted.
            assert logs_in(server)[0] == "appendonlydir"
            assert len(logs_in(server)) <= (2 if appendonly == "no" else 1)
            lose_region(server)
            assert restarted(server) == "after"


def snapshot_of_a_shutdown_begins_a_node():
    with default_server() as server:
        put(server, "saved")
        await_log(server)
        server.stop()
        server.options = ["--appendonly", "yes", "--cluster-enabled", "yes"]
        server.start()
        assert server.command("DBSIZE") == 1


def log_of_a_forgotten_option_is_loaded_and_stays():
    for end in harness.Kvstash.stop, lose_region, harness.Kvstash.kill_everything:
        for later in [], ["--save", ""]:
            with default_server("--appendonly", "yes", "--save", "") as server:
                put(server, "logged")
                await_log(server)
                end(server)
                server.options = later
                has_region = end == harness.Kvstash.kill_everything
                assert restarted(server) == ("logged" if has_region or not later else None)
                with server.connect() as c:
                    c.send("SHUTDOWN", "NOSAVE")
                    assert server.wait_end() == 0
                assert glob.glob(server.dir + "/appendonlydir*/*.manifest")


def later_log_of_redis_is_not_passed_over():
    with default_server() as server, harness.Redis("--appendonly", "yes") as redis:
        put(redis, "saved")
        assert redis.command("SAVE") == "OK"
        put(redis, "logged")
        server.stop()
        shutil.copytree(redis.dir, server.dir, dirs_exist_ok=True,
                        ignore=shutil.ignore_patterns("*log"))
        os.utime(server.dir + "/dump.rdb")  # as if cp had copied it last
        with contextlib.suppress(AssertionError):
            server.start()
        assert server.wait_end() != 0 and "set appendonly yes" in server.read_log()
        server.options = ["--appendonly", "yes"]
        assert restarted(server) == "logged"


def unused_server_does_not_pass_over_an_older_log_of_redis():
    with default_server() as server, harness.Redis("--appendonly", "yes") as redis:
        put(redis, "logged")
        server.stop()
        assert restarted(server) is None
        await_log(server)
        server.stop()
        shutil.copytree(redis.dir + "/appendonlydir", server.dir + "/appendonlydir")
        server.options += ["--maxmemory-policy", "allkeys-lru"]  # a cache may be empty at any stop
        for path in pathlib.Path(server.dir, "appendonlydir").iterdir():
            os.utime(path, (1, 1))
        assert restarted(server) is None
        server.stop()
        del server.options[-2:]
        with contextlib.suppress(AssertionError):
            server.start()
        assert server.wait_end() != 0 and "set appendonly yes" in server.read_log()
        os.unlink(server.dir + "/dump.rdb")
        assert restarted(server) == "logged"


def log_that_replaces_a_running_one_is_kept():
    def pause(server):
        assert server.command("CONFIG", "SET", "appendonly", "no") == "OK"
        harness.wait_for("the end of the log", lambda: not runs(server))

    def begin_anew(server):
        assert server.command("CONFIG", "SET", "appendonly", "auto") == "OK"
        put(server, "later")
        harness.wait_for("the move", lambda: glob.glob(server.dir + "/appendonlydir.kept-*"))

    def pause_until_deleted(server):
        put(server, "own")
        pause(server)
        assert server.command("SAVE") == "OK"
        harness.wait_for("the deletion", lambda: not os.path.exists(server.dir + "/appendonlydir"))
        os.mkdir(server.dir + "/appendonlydir")

    with harness.Redis("--appendonly", "yes", "--appendfsync", "always") as redis:
        put(redis, "precious")
        for before, after in itertools.product((None, pause, pause_until_deleted),
                                               (None, begin_anew)):
            with default_server() as server:
                await_log(server)
                if before:
                    before(server)
                shutil.copytree(redis.dir + "/appendonlydir", server.dir + "/new")
                for path in pathlib.Path(server.dir, "new").iterdir():
                    os.utime(path, (1, 1))
                os.rename(server.dir + "/appendonlydir", server.dir + "/own")
                os.rename(server.dir + "/new", server.dir + "/appendonlydir")
                if after:
                    after(server)
                server.stop()
                logs = pathlib.Path(server.dir).glob("appendonlydir*/*.incr.aof")
                assert any(b"precious" in log.read_bytes() for log in logs), (before, after)


def older_log_that_is_copied_over_a_running_one_costs_no_write():
    """Its manifest has the same length, and gets the same inode."""
    def rewrite():
        assert not isinstance(server.command("BGREWRITEAOF"), harness.Error)
        harness.wait_for("a base", lambda: server.info()["aof_rewrite_in_progress"] == "0")

    with default_server("--appendonly", "yes") as server:
        manifest = pathlib.Path(server.dir, "appendonlydir", "appendonly.aof.manifest")
        put(server, "old")
        await_log(server)
        rewrite()
        shutil.copytree(manifest.parent, server.dir + "/backup")
        rewrite()
        subprocess.run(["cp", "-rT", server.dir + "/backup", manifest.parent], check=True)
        put(server, "new")
        server.stop()
        assert restarted(server) == "new"


def twin_log_that_is_copied_over_a_running_one_costs_no_write():
    """Two new servers have equal manifests, and the other one's increment is longer."""
    logged = "--appendonly", "yes"
    with default_server(*logged) as twin, default_server(*logged) as server:
        for each, value in (twin, "long" * 1000), (server, "old"):
            put(each, value)
            await_log(each)
        twin.stop()
        subprocess.run(["cp", "-r", twin.dir + "/appendonlydir", server.dir], check=True)
        put(server, "new")
        server.stop()
        assert restarted(server) == "new"


def tool_that_sets_only_what_differs_gets_its_log():
    with default_server() as server:
        for name, value in ("appendonly", "yes"), ("save", ""):
            if server.command("CONFIG", "GET", name)[1] != value.encode():
                assert server.command("CONFIG", "SET", name, value) == "OK"
        assert server.command("CONFIG", "GET", "appendonly") == [b"appendonly", b"yes"]
        put(server, "logged")
        server.stop()
        server.options = ["--appendonly", "yes", "--save", ""]
        assert restarted(server) == "logged"


def appendonly_no_loads_no_log():
    with default_server() as server:
        put(server, "logged")
        await_log(server)
        lose_region(server)
        server.options = ["--appendonly", "no"]
        assert restarted(server) is None
        server.stop()
        assert glob.glob(server.dir + "/appendonlydir/*.manifest")


def spoiled_log_does_not_beat_the_snapshot():
    """A flipped byte, a missing file, and an end that is torn behind the line of its last group.
    The damage may hide later writes, so the log is kept."""
    for damage in "flipped", "missing", "torn":
        is_torn = damage == "torn"
        with default_server("--auto-aof-rewrite-percentage", "0") as server:
            assert server.command("BGREWRITEAOF").startswith("Background")
            harness.wait_for("a base", lambda: server.info("persistence")["aof_rewrites"] == "1")
            put(server, "first")
            await_log(server)
            with server.connect() as c:
                c.pipeline([("SET", "state", "saved"), ("SAVE",)])
            await_log(server)
            put(server, "last")
            await_log(server)
            lose_region(server)
            with open(glob.glob(server.dir + "/appendonlydir/*.incr.aof")[0], "r+b") as log:
                text = log.read()
                log.seek(text.index(b"saved") if is_torn else text.index(b"first"))
                log.write(b"?")
                if is_torn:  # the disk has the last group's line, and has lost bytes before it
                    line = text.rindex(b"#KVG", 0, text.index(b"last"))
                    log.truncate(line + 100)
            if damage == "missing":
                os.rename(log.name, server.dir + "/away")
            assert restarted(server) == "saved"
            await_log(server)
            assert len(logs_in(server)) == 2, (damage, logs_in(server))
            assert "is kept but NOT loaded" in server.read_log(), damage


def main():
    for case in (crash_keeps_all_writes, snapshot_that_is_put_back_wins, nosave_goes_back,
                 backup_under_another_name_changes_nothing, reload_begins_a_new_log,
                 switched_off_log_stays_until_a_snapshot_has_it,
                 shutdown_without_save_points_goes_back, start_without_saves_changes_no_file,
                 crash_switches_no_files_off, snapshot_of_a_shutdown_begins_a_node,
                 log_of_a_forgotten_option_is_loaded_and_stays, appendonly_no_loads_no_log,
                 spoiled_log_does_not_beat_the_snapshot, copy_of_the_last_snapshot_is_kept,
                 save_removes_deleted_values_from_the_log, lone_log_does_not_return_for_ever,
                 log_that_cannot_run_names_the_way_out, later_log_of_redis_is_not_passed_over,
                 unused_server_does_not_pass_over_an_older_log_of_redis,
                 log_that_replaces_a_running_one_is_kept,
                 older_log_that_is_copied_over_a_running_one_costs_no_write,
                 twin_log_that_is_copied_over_a_running_one_costs_no_write,
                 copy_of_the_directory_restores_its_newest_data,
                 tool_that_sets_only_what_differs_gets_its_log):
        harness.case(case)


harness.run(main)
