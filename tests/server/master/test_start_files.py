#!/usr/bin/python3
"""test_start_files.py - starts over files that somebody else has touched, that do not fit the settings, or that an earlier start left half
done: nothing is overwritten or left out unasked, and each refusal says what to do, which then works.

The ordinary kinds of start are test_starts.py's.
"""
import errno
import os
import random
import re
import shutil
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from aof_server import ON, Tapped, written  # noqa: E402
from harness import encode, wait_for  # noqa: E402

TIMINGS = 5  # each is longer by what others have of the processors meanwhile
LOG_BYTES = 3 << 19  # two are enough for several loaders


# ---- helpers -----------------------------------------------------------------------------------------------------------------

def log_dir(server):
    return os.path.join(server.dir, "appendonlydir")


def manifest(server):
    return os.path.join(log_dir(server), "appendonly.aof.manifest")


def contents(folder):
    found = {}
    for name in os.listdir(folder):
        with open(os.path.join(folder, name), "rb") as f:
            found[name] = f.read()
    return found


def put_log(server, commands, *more):
    """Makes a log of increments as another program would write it: bytes of commands."""
    os.mkdir(log_dir(server))
    with open(manifest(server), "w", encoding="ascii") as m:
        for i, text in enumerate((commands, *more), 1):
            m.write("file appendonly.aof.%d.incr.aof seq %d type i\n" % (i, i))
            with open(os.path.join(log_dir(server), "appendonly.aof.%d.incr.aof" % i), "wb") as f:
                f.write(text)


def refused(server, *parts):
    """The start ends with status 1 and says all this."""
    started = True
    try:
        server.start()
    except AssertionError as e:
        assert "status 1" in str(e), e
        started = False
    said = server.read_log()[server.begun:]
    assert not started, "it starts:\n%s" % said
    for part in parts:
        assert part in said, "%r is not in:\n%s" % (part, said)


def served_by_redis(server, *commands):
    """redis-server goes on with the files of a server that is not there."""
    redis = harness.Redis("--appendonly", "yes")
    own, redis.dir = redis.dir, server.dir
    try:
        redis.start()
        for command in commands:
            assert not isinstance(redis.command(*command), harness.Error), command
        wait_for("the rewriting", lambda: redis.info("persistence")["aof_rewrite_in_progress"] == "0")
        redis.stop()
    finally:
        redis.dir = own
        redis.discard()


def on_again(server):
    """The log has a new base, in place of what was there."""
    wait_for("the new log", lambda: server.info("persistence")["kvstash_aof_state"] == "on")


# ---- another program's changes --------------------------------------------------------------------------------------------------

def killed(server):
    """With a key in its region and its log."""
    assert server.command("SET", "ours", "1") == "OK"
    wait_for("the log", lambda: written(server))
    server.kill_everything()


def log_went_on():
    """redis-server serves from a killed server's log: what it was told is the newest, and the region's data are kept."""
    with harness.Kvstash(*ON) as server:
        killed(server)
        served_by_redis(server, ("SET", "theirs", "2"))
        server.start()
        server.expect_logged("the 1 keys in the region %s are kept as " % server.region, server.begun)
        assert server.command("MGET", "ours", "theirs") == [b"1", b"2"]
        for end in (server.kill_everything, server.stop):
            assert server.command("INCR", "ours")
            wait_for("the log", lambda: written(server))
            end()
            server.start()
        assert server.command("MGET", "ours", "theirs") == [b"3", b"2"]


def log_was_rewritten():
    """Its files are gone altogether; who wants the region's data moves the others away."""
    with harness.Kvstash(*ON) as server:
        for moved in (True, False):
            killed(server)
            served_by_redis(server, ("SET", "theirs", "2"), ("BGREWRITEAOF",))
            if moved:
                os.rename(log_dir(server), os.path.join(server.dir, "away"))
            server.start()
            assert server.command("MGET", "ours", "theirs") == [b"1", None if moved else b"2"]
            on_again(server)


def killed_before_its_log():
    """Another program's log was loaded, and the server killed at once: there is nothing to ask."""
    with harness.Kvstash(*ON) as server:
        server.stop()
        shutil.rmtree(log_dir(server))
        put_log(server, encode("SET", "theirs", "2"))
        for _ in range(5):
            server.start()
            server.kill_everything()
        server.start()
        assert server.command("GET", "theirs") == b"2"


def stale_log():
    """The log was switched off, and what came later saved as a snapshot: that is not passed over for the old log."""
    with harness.Kvstash(*ON, saves=True) as server:
        assert server.command("SET", "a", "old") == "OK"
        assert server.command("CONFIG", "SET", "appendonly", "no") == "OK"
        wait_for("the log is off", lambda: server.info("persistence")["kvstash_aof_state"] == "off")
        assert server.command("SET", "a", "new") == "OK"
        assert server.command("SAVE") == "OK"
        server.kill_everything()
        os.unlink(server.region)
        dump = os.path.join(server.dir, "dump.rdb")
        refused(server, dump, manifest(server), "--restore-from %s" % dump)
        server.options += ["--restore-from", dump]
        server.start()
        assert server.command("GET", "a") == b"new"
        on_again(server)
        server.stop()
        server.options = list(ON)
        for _ in range(2):  # both are equally new, and stay so
            server.start()
            assert server.command("GET", "a") == b"new"
            server.stop()
        server.start()


def appendonly_is_new_after_a_shutdown():
    """The snapshot has all data, whether or not an earlier log is still there."""
    with harness.Kvstash(saves=True) as server:
        for n in range(2):
            assert server.command("INCR", "a") == 2 * n + 1
            server.stop()
            server.options = list(ON)
            server.start()
            assert server.command("INCR", "a") == 2 * n + 2
            on_again(server)
            server.stop()
            server.options = []
            server.start()


def appendonly_was_off_once():
    """The newer snapshot lacks the log's keys, so it must not replace them."""
    with harness.Kvstash(*ON) as server:
        assert server.command("SET", "a", "logged") == "OK"
        server.stop()
        server.options = ["--save", "3600 1", "--appendonly", "no"]
        server.start()
        assert server.command("SET", "b", 1) == "OK" and server.command("DBSIZE") == 1
        server.stop()
        server.options = list(ON)
        dump = os.path.join(server.dir, "dump.rdb")
        refused(server, dump, manifest(server), "move the snapshot away")
        os.unlink(dump)
        server.start()
        assert server.command("GET", "a") == b"logged"


def forgotten_log_of_another_server():
    """The server has run without appendonly beside that log. Its snapshot outlasts the next save."""
    with harness.Kvstash("--appendonly", "no", saves=True) as server:
        put_log(server, encode("SET", "a", "theirs"))
        assert server.command("SET", "a", "ours") == "OK"
        server.stop()
        server.options = list(ON)
        server.start()
        assert server.command("GET", "a") == b"theirs" and server.command("SAVE") == "OK"
        server.stop()
        [kept] = [name for name in os.listdir(server.dir) if name.startswith("dump.rdb.kept-")]
        server.options += ["--restore-from", os.path.join(server.dir, kept)]
        server.start()
        assert server.command("GET", "a") == b"ours"


def log_begun_beside_snapshot():
    """A log that was begun beside an old snapshot is not older than it."""
    with harness.Kvstash(*ON, saves=True) as server:
        for i in range(20):
            server.command("SET", "k%d" % i, i)
        server.stop()
        shutil.rmtree(log_dir(server))
        server.saves = ["--save", ""]
        server.start()
        server.expect_logged("there is only this snapshot", server.begun)
        assert server.command("SET", "a", "1") == "OK"
        server.stop()
        server.start()
        assert server.command("GET", "a") == b"1" and server.command("DBSIZE") == 21


# ---- files as they may lie there ------------------------------------------------------------------------------------------------

def linked_directory():
    """The log's directory is on another disk."""
    with harness.Kvstash(*ON) as server:
        server.stop()
        os.rename(log_dir(server), os.path.join(server.dir, "elsewhere"))
        os.symlink("elsewhere", log_dir(server))
        server.start()
        assert server.command("SET", "a", "1") == "OK"
        assert server.command("BGREWRITEAOF") == "Background append only file rewriting started"
        wait_for("the base", lambda: server.info("persistence")["aof_rewrites"] == "1")
        server.stop()
        server.start()
        assert server.command("GET", "a") == b"1" and os.path.islink(log_dir(server))


def half_upgraded():
    """The old single file was to become a base; the manifest was written, the file not yet moved."""
    with harness.Kvstash(*ON) as server:
        server.stop()
        shutil.rmtree(log_dir(server))
        os.mkdir(log_dir(server))
        with open(manifest(server), "w", encoding="ascii") as f:
            f.write("file appendonly.aof seq 1 type b\n")
        with open(os.path.join(server.dir, "appendonly.aof"), "wb") as f:
            f.write(encode("SELECT", 0) + encode("SET", "a", "1"))
        server.start()
        assert server.command("GET", "a") == b"1"
        assert not os.path.exists(os.path.join(server.dir, "appendonly.aof"))
        server.stop()
        server.start()
        assert server.command("GET", "a") == b"1"


def torn_and_read_only():
    """A torn end that cannot be cut off would be damage in the middle of the log for the start after the next."""
    torn = encode("SET", "a", "1") + encode("SET", "b", "2")[:-3]
    server = Tapped(*ON)
    put_log(server, torn)
    server.tap.arm(["trunc"], error=errno.EACCES, match="appendonlydir/*")
    try:
        refused(server, "incr.aof: the file is incomplete from byte %d on" % len(encode("SET", "a", "1")), "Permission denied", "--fix")
    except AssertionError:
        server.discard()
        raise
    server.tap.disarm()
    with server:
        assert server.command("GET", "a") == b"1"
        server.stop()
        server.start()
        assert server.command("DBSIZE") == 1


def torn_copy():
    """What is only read, because --restore-from names it, stays as it is."""
    torn = encode("SET", "a", "1") + encode("SET", "b", "2")[:-3]
    with harness.Kvstash(*ON) as server:
        server.stop()
        path = os.path.join(server.dir, "copy.aof")
        with open(path, "wb") as f:
            f.write(torn)
        server.options += ["--restore-from", path]
        server.start()
        assert server.command("GET", "a") == b"1" and os.path.getsize(path) == len(torn)
        on_again(server)


# ---- files and settings ---------------------------------------------------------------------------------------------------------

def fewer_databases():
    """Commands for a database that is not there do not end in another one."""
    for command in (("SELECT", 12), ("MOVE", "k", 12), ("COPY", "k", "k", "DB", 12), ("SWAPDB", 0, 12)):
        server = harness.Kvstash(*ON, "--databases", "12")
        put_log(server, encode("SET", "k", "of 0") + encode(*command) + encode("SET", "k", "of 12"))
        before = contents(log_dir(server))
        try:
            refused(server, "'%s' selects a database that does not exist: there are 12" % command[0], "--databases")
            assert contents(log_dir(server)) == before
            server.options[-1] = "13"
            with server:
                assert server.command("INFO", "keyspace").count(b":keys=1,") == 2
        finally:
            server.discard()


def long_names():
    """Names that no file can have are refused where they are given."""
    with harness.Kvstash("--enable-protected-configs", "yes") as server:
        assert "255 bytes" in server.command("CONFIG", "SET", "dbfilename", "d" * 256).text
        assert server.command("CONFIG", "SET", "dbfilename", "d" * 255) == server.command("SAVE") == "OK"
        assert os.path.exists(os.path.join(server.dir, "d" * 255))
    for name, longest in (("dbfilename", 255), ("appenddirname", 255), ("appendfilename", 226)):
        server = harness.Kvstash(*ON, "--" + name, "n" * (longest + 1))
        refused(server, name)
        server.options[-1] = "n" * longest
        with server:
            assert server.command("SET", "a", "1") == "OK"
            wait_for("the log", lambda server=server: written(server))


# ---- several loaders ------------------------------------------------------------------------------------------------------------

def mixed_log(rnd, together):
    """Stretches of commands that concern one key, and of those that concern several; the last one is as told."""
    out, size = [], 0
    while size < LOG_BYTES:
        last = size > LOG_BYTES * 3 // 4
        shared = together if last else rnd.random() < 0.5
        for _ in range(rnd.randrange(500, 5000)):
            a, b = "k%d" % rnd.randrange(300), "k%d" % rnd.randrange(300)
            one = (("SET", a, rnd.randrange(1000)), ("APPEND", a, "x"), ("HSET", "h" + a, b, "v"), ("SELECT", rnd.randrange(3)), ("DEL", a))
            many = (("MSET", a, 1, b, 2), ("RENAME", "k1", b), ("COPY", a, b, "REPLACE"), ("DEL", a, b, "h" + a), ("MSET", "k1", a, b, "y" * 300))
            out.append(encode(*rnd.choice(many if shared and rnd.random() < 0.7 else one)))
            size += len(out[-1])
    return b"".join(out)


def loaded(server):
    """Starts it: digest, loaders, seconds of the load."""
    with server:
        digest = server.command("DEBUG", "DIGEST")
        found = re.search(r"loaded in ([0-9.]+) seconds by (\d+) processes", server.read_log())
        return digest, int(found.group(2)), float(found.group(1))


def loaded_on(cores, logs):
    """The same, with these cores."""
    before = os.sched_getaffinity(0)
    server = harness.Kvstash("--appendonly", "yes")
    put_log(server, *logs)
    os.sched_setaffinity(0, cores)
    try:
        return loaded(server)
    finally:
        os.sched_setaffinity(0, before)


def many_meetings():
    """Several loaders come to what one comes to, and need no multiple of its time where most commands concern all of them."""
    cores = os.sched_getaffinity(0)
    for seed in range(3):
        rnd = random.Random(seed)
        logs = [mixed_log(rnd, seed != 1), mixed_log(rnd, seed != 2)]
        one, _, alone_s = loaded_on({min(cores)}, logs)
        times = []
        while not times or (min(times) > 4 * alone_s + 0.5 and len(times) < TIMINGS):
            several, parts, took_s = loaded_on(cores, logs)
            assert several == one, "%d loaders make other data of the log of seed %d" % (parts, seed)
            times.append(took_s)
        assert min(times) < 4 * alone_s + 0.5, "%d loaders took %s s, one %.1f s" % (parts, times, alone_s)


def flushed_log():
    """FLUSHALL makes a save where there are save points; not while its log is loaded."""
    with harness.Kvstash(*ON, saves=True, check=False) as server:
        for command in (["SET", "a", "1"], ["FLUSHALL"], ["SET", "b", "2"]):
            assert server.command(*command) == "OK"
        server.stop()
        server.start()
        assert server.command("KEYS", "*") == [b"b"]
        assert server.command("DEBUG", "LOADAOF") == "OK" and server.command("KEYS", "*") == [b"b"]


def log_that_lacks_nothing():
    """Switched off, or written by hand, before the last save: the log has it all."""
    for before, command in (("yes", ["CONFIG", "SET", "appendonly", "no"]), ("no", ["BGREWRITEAOF"])):
        with harness.Kvstash("--auto-aof-rewrite-percentage", "0", "--appendonly", before, saves=True) as server:
            assert server.command("SET", "a", "1") == "OK"
            assert not isinstance(server.command(*command), harness.Error)
            wait_for("the log", lambda: re.search("is off|was rewritten", server.read_log()))
            server.stop()
            server.options[-1] = "yes"
            server.start()
            assert server.command("GET", "a") == b"1"


def killed_before_its_first_base():
    """A server that was told to have a log of its own takes the place of the one that is there, also when it is killed before."""
    with harness.Kvstash(*ON[2:], "--appendonly", "no") as server:
        put_log(server, encode("SET", "a", "theirs"))
        assert server.command("DEBUG", "POPULATE", "20000") == "OK" and server.command("CONFIG", "SET", "rdb-key-save-delay", "1000") == "OK"
        assert server.command("CONFIG", "SET", "appendonly", "yes") == "OK" and server.command("SET", "a", "ours") == "OK"
        server.kill_everything()
        server.options[-1] = "yes"
        server.start()
        assert server.command("GET", "a") == b"ours"
        wait_for("its log", lambda: server.info("persistence")["kvstash_aof_state"] == "on")


def saved_before_its_first_base():
    """The log is on, but the directory still has the one from before: the snapshot is newer."""
    with Tapped(*ON, saves=True, check=False) as server:
        assert server.command("SET", "a", "1") == "OK"
        wait_for("the log", lambda: written(server))
        assert server.command("CONFIG", "SET", "appendonly", "no") == "OK"
        wait_for("its end", lambda: "append-only file is off" in server.read_log())
        assert server.command("SET", "b", "2") == "OK"
        server.tap.arm(["rename"], error=errno.ENOSPC, match="appendonlydir/*manifest")
        assert server.command("CONFIG", "SET", "appendonly", "yes") == "OK"
        wait_for("a manifest that is refused", lambda: server.tap.failed)
        assert server.command("SAVE") == "OK"
        server.kill_everything()
        os.unlink(server.region)  # as a restart of the machine does
        server.tap.disarm()
        refused(server, "dump.rdb holds changes that the append-only file", "--restore-from")
        server.options += ["--restore-from", server.dir + "/dump.rdb"]
        server.start()
        assert server.command("MGET", "a", "b") == [b"1", b"2"]
        wait_for("its log", lambda: server.info("persistence")["kvstash_aof_state"] == "on")


def main():
    parts = (flushed_log, log_that_lacks_nothing, killed_before_its_first_base, saved_before_its_first_base, log_went_on,
             log_was_rewritten, killed_before_its_log, stale_log, appendonly_is_new_after_a_shutdown,
             appendonly_was_off_once, forgotten_log_of_another_server, log_begun_beside_snapshot, linked_directory, half_upgraded,
             torn_and_read_only, torn_copy, fewer_databases, long_names, many_meetings)
    only = sys.argv[1:] or [part.__name__ for part in parts]
    for part in parts:
        if part.__name__ in only:
            begun = time.monotonic()
            part()
            print("%s: %.1f s" % (part.__name__, time.monotonic() - begun))


harness.run(main)
