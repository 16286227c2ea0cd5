#!/usr/bin/python3
"""test_cli_restore.py - kvstash-cli restore: clients see the old data, then LOADING, then all new
data, whichever process dies. A restore that cannot succeed changes nothing.

    test_cli_restore.py [CASE ...]    only the cases of these names
"""
import concurrent.futures
import contextlib
import glob
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import aof_server  # noqa: E402
import harness  # noqa: E402
import released  # noqa: E402
import workers  # noqa: E402
from cluster_nodes import process_of  # noqa: E402
from frozen import frozen  # noqa: E402
from replica_group import elected, follows, freeze, make_group  # noqa: E402
from restoring import CLI, KEYS, is_loading, keys_of, make_backup  # noqa: E402
from restoring import stopped_midway, tool  # noqa: E402

LIBRARY = "#!lua name=%s\nredis.register_function('%s', function() return 1 end)"
MARK = "kvstash_unfinished_restore"
HIDES_CONFIG = "--rename-command", "CONFIG", "hidden"


def digest(server):
    return server.command("DEBUG", "DIGEST")


def kept_in(folder):
    return glob.glob(folder + "/dump.rdb.kept-*")


def follow(primary, replica, config="CONFIG"):
    assert primary.command(config, "SET", "repl-diskless-sync-delay", 0) == "OK"
    assert replica.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
    harness.wait_for("a copy", lambda: replica.info("replication")["master_link_status"] == "up")
    harness.wait_for("it is online", lambda: "online" in primary.info("replication")["slave0"])


def fill(server, name):
    with server.connect() as c:
        c.command("FUNCTION", "LOAD", LIBRARY % (name, name))
        c.command("FT.CREATE", name, "SCHEMA", "f", "TEXT")
        for db in range(0, 16, len(name)):
            c.command("SELECT", db)
            c.command("HSET", name, "f", "v")
            c.command("RPUSH", "queue", name)
            c.command("SET", "expires", name, "PXAT", 9999999999999)


def contents(server):
    libraries = [library[1] for library in server.command("FUNCTION", "LIST")]
    return digest(server), libraries, server.command("FT._LIST")


def all_is_replaced_and_kept(folder):
    options = "--notify-keyspace-events", "KA", "--rename-command", "FLUSHALL", ""
    with harness.Kvstash() as source, harness.Kvstash(*options, saves=True) as server:
        fill(source, "new")
        fill(server, "former")
        former = contents(server)
        tool("snapshot", source, folder + "/b.rdb")
        with harness.Kvstash() as replica, server.connect() as waits, server.connect() as hears:
            follow(server, replica)
            hears.command("PSUBSCRIBE", "*")
            assert server.command("CONFIG", "SET", "change-stream", "changes 0 * A 100") == "OK"
            waits.send("BLPOP", "new", "absent", 0)
            harness.wait_for("it waits", lambda: server.info("clients")["blocked_clients"] == "1")
            assert "1 function libraries, 1 search indexes" in tool(
                "restore", replica, folder + "/b.rdb"
            )
            assert waits.read().text.startswith("UNBLOCKED")
            assert hears.command("PING") == [b"pong", b""], "restored keys cause no events"
            assert contents(server) == contents(replica) == contents(source)
            assert server.info("stats")["sync_full"] == "2", "the replica's, and the kept file"
        assert server.info("persistence")["rdb_changes_since_last_save"] == "0"
        with open(*kept_in(folder), "rb") as file:
            tool("restore", server, "-", stdin=file, cwd=folder)
        assert contents(server) == former and len(kept_in(folder)) == 2


def a_log_with_a_restore_can_be_imported(folder):
    backup = make_backup(folder, 10)
    options = "--appendonly", "yes", "--appendfsync", "always"
    with harness.Kvstash(*options, workers=1) as source, harness.Kvstash(workers=1) as server:
        log = source.dir + "/appendonlydir"
        tool("restore", source, backup, "--no-keep")
        assert source.command("KVSTASH", "RESTORE", "RECEIPT", 1, 2, 3) == "OK"
        tool("import", server, log, "--state", folder + "/state")
        assert contents(server) == contents(source)
        with source.connect() as run:
            run.pipeline([("KVSTASH", "RESTORE", "BEGIN", 1), ("KVSTASH", "RESTORE", "MARK")])
        said = tool("import", server, log, "--state", folder + "/again", status=1)
        assert "in the middle of a restore" in said, said


def expect_closed(server):
    with server.connect() as c:
        for command in "GET new:1|SET a b|DBSIZE|SCAN 0|EVAL return 0|FT._LIST|SYNC".split("|"):
            reply = c.command(*command.split())
            assert is_loading(reply) or reply.text.startswith("READONLY"), (command, reply)
        assert c.command("PING") == "PONG"
    assert server.info("persistence")["restoring"] == "1"


def an_interrupted_restore_serves_nothing(folder):
    backup = make_backup(folder)
    with harness.Kvstash("--appendonly", "yes") as server, harness.Kvstash() as replica:
        follow(server, replica)
        server.command("SET", "old", 1)
        with server.connect() as queued, replica.connect() as waits:
            waits.send("XREAD", "BLOCK", 0, "STREAMS", "stream", "$")
            harness.wait_for("it waits", lambda: replica.info("clients")["blocked_clients"] == "1")
            queued.pipeline([("MULTI",), ("EVAL", "return redis.call('DBSIZE')", 0)])
            with stopped_midway(server, backup):
                assert "LOADING" in queued.command("EXEC").text
                assert waits.read().text.startswith("UNBLOCKED")
        for one in server, replica:
            expect_closed(one)
        with harness.Kvstash() as late:
            assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
            follow(server, late)
            expect_closed(late)
        expect_closed(replica)
        for one in server, replica:
            assert is_loading(one.command("SAVE")) and is_loading(one.command("BGSAVE"))
        server.command("BGREWRITEAOF")
        rewrites = "aof_rewrite_in_progress", "aof_rewrite_scheduled"
        harness.wait_for("a base", lambda: {server.info()[f] for f in rewrites} == {"0"})
        assert server.command("CONFIG", "SET", "save", "3600 1") == "OK"
        server.stop()
        partial = shutil.copy(server.dir + "/dump.rdb", folder + "/partial")
        server.start()
        assert "saved during a restore" in tool("check", server, partial, status=1)
        assert "saved during another restore" in tool("restore", server, partial, status=1)
        assert "LOADING" in tool("snapshot", server, folder + "/nightly", status=1)
        for end in server.kill_everything, server.stop:  # from the region; from the log
            end()
            server.start()
            expect_closed(server)
            server.expect_logged("run kvstash-cli restore again", since=server.begun)
        with harness.Kvstash("--restore-from", partial) as loaded:
            expect_closed(loaded)
            assert loaded.command("KVSTASH", "RESTORE", "END", "FORCE") == "OK"
            assert 100 <= loaded.command("DBSIZE") < KEYS
        assert "are not kept" in tool("restore", server, backup)
        server.stop()
        tool("check", server, server.dir + "/appendonlydir")  # its base has the mark
        server.start()
        assert server.command("DBSIZE") == KEYS and server.command("FUNCTION", "LIST") == []
        tool("restore", server, *kept_in(folder), "--no-keep")
        assert server.command("KEYS", "*") == [b"old"]


def the_log_ends_anywhere(folder):
    """As after a power cut: each beginning of the log has the old data, none, or the new data."""
    backup = make_backup(folder, 2)
    with harness.Kvstash("--appendonly", "yes", "--appendfsync", "always") as server:
        server.command("SET", "old", 1)
        (log,) = pathlib.Path(server.dir).glob("appendonlydir/*.incr.aof")
        before = log.stat().st_size
        tool("restore", server, backup)
        text = log.read_bytes()
    seen = []
    ends = [at + 1 for at in range(before - 1, len(text)) if text[at:at + 2] in (b"\n*", b"\n")]
    for end in ends:
        pathlib.Path(folder, "cut.aof").write_bytes(text[:end])
        with harness.Kvstash("--restore-from", folder + "/cut.aof", workers=1) as loaded:
            keys = loaded.command("KEYS", "*")
            seen.append("closed" if is_loading(keys) else sorted(keys))
    states = [state for i, state in enumerate(seen) if seen[i - 1:i] != [state]]
    assert states == [[b"old"], "closed", [b"new:0", b"new:1"]], seen


def success_outlasts_a_power_cut(folder):
    """A slow snapshot outlasts the restore. It has the old data, or keeps the log from syncing."""
    backup = make_backup(folder, 1000)
    logs = "--appendonly", "yes", "--appendfsync", "always", "--no-appendfsync-on-rewrite", "yes"
    for options, command, relief in (
        (logs, "BGREWRITEAOF", "hidden SET no-appendfsync-on-rewrite no"),
        ((), "BGSAVE", "BGSAVE CANCEL"),
    ):
        with harness.Kvstash(*options, *HIDES_CONFIG, saves=True) as server:
            assert server.command("DEBUG", "POPULATE", 99) == "OK"
            assert server.command("hidden", "SET", "rdb-key-save-delay", 1000000) == "OK"
            assert "started" in server.command(command)
            with stopped_midway(server, backup, "--no-keep") as run:
                run.send_signal(signal.SIGCONT)
                assert any("waiting for the disk" in line for line in run.stderr)
                assert server.command("DBSIZE") == 1000
                assert server.command("hidden", "SET", "rdb-key-save-delay", 0) == "OK"
                assert isinstance(server.command(*relief.split()), str)
                assert run.wait(harness.WAIT_S) == 0
            server.kill_everything()
            os.unlink(server.region)
            server.start()
            assert server.command("DBSIZE") == 1000
            assert server.command("ACL", "SETUSER", "default", "-bgsave", "-waitaof") == "OK"
            assert "not on the disk" in tool("restore", server, backup, "--no-keep", status=1)


def the_tool_waits_for_no_disk_that_the_settings_leave_out(folder):
    """Neither on the primary nor on its replica. A cache gets no snapshot."""
    backup = make_backup(folder, 10)
    never_syncs = "--appendonly", "yes", "--appendfsync", "no", *HIDES_CONFIG
    with harness.Kvstash(*HIDES_CONFIG) as cache:
        assert "disk" not in tool("restore", cache, backup, "--no-keep")
        assert not os.path.exists(cache.dir + "/dump.rdb")
    with harness.Kvstash(*never_syncs) as server, harness.Kvstash(*never_syncs) as replica:
        follow(server, replica, config="hidden")
        assert "disk" not in tool("restore", server, backup, "--no-keep")
        assert server.command("DBSIZE") == 10


def a_replica_that_hangs_does_not_stop_the_tool(folder):
    """Its kernel accepts the connection, but nobody answers."""
    backup = make_backup(folder, 100)
    with harness.Kvstash("--repl-timeout", "3600") as primary, harness.Kvstash() as replica:
        follow(primary, replica)
        said = pathlib.Path(folder, "said")
        line = [CLI, "restore", "-y", "-p", str(primary.port), backup]
        freeze(replica, signal.SIGSTOP)
        with said.open("wb") as to, subprocess.Popen(line, stderr=to) as run:
            try:
                harness.wait_for("a warning", lambda: b"cannot ask the" in said.read_bytes())
            finally:
                freeze(replica, signal.SIGCONT)
            assert run.wait(harness.WAIT_S) == 0, said.read_bytes()
        harness.wait_for("the replica's copy", lambda: replica.command("DBSIZE") == 100)


def a_later_run_ends_an_earlier_one(folder):
    backup = make_backup(folder)
    with harness.Kvstash() as server:
        with stopped_midway(server, backup) as earlier:
            tool("restore", server, *kept_in(folder))
            earlier.send_signal(signal.SIGCONT)
            assert earlier.wait(harness.WAIT_S) == 1
        assert server.command("DBSIZE") == 0


def a_run_outlives_the_idle_timeout(folder):
    """It shows its progress too: without a terminal the first line is due after five seconds."""
    backup = make_backup(folder)
    with harness.Kvstash("--timeout", "6") as server, stopped_midway(server, backup) as run:
        with server.connect() as idle:
            idle.read_to_end()
        run.send_signal(signal.SIGCONT)
        assert run.wait(harness.WAIT_S) == 0, run.stderr.read()
        assert re.search(r"^restore [\d.]+% .* keys$", run.stderr.read(), re.M)
        assert server.command("DBSIZE") == KEYS


def a_value_may_exceed_the_memory_of_clients(folder):
    with harness.Kvstash("--maxmemory-clients", "1mb") as server, server.connect() as c:
        for _ in range(30):
            c.command("RPUSH", "list", random.randbytes(100000))
        tool("snapshot", server, folder + "/b.rdb")
        tool("restore", server, folder + "/b.rdb")
        assert server.command("LLEN", "list") == 30


def a_tool_that_dies_before_the_mark_changes_nothing(_):
    with harness.Kvstash() as server:
        server.command("SET", "k", "old")
        with server.connect() as c:
            assert c.command("KVSTASH", "RESTORE", "BEGIN", 7) == 0
            expect_closed(server)
            assert "must come before" in c.command("KVSTASH", "RESTORE", "CLEAR").text
            for step in ("JOIN", 8), ("MARK",), ("CLEAR",), ("END",):
                assert "no running restore" in server.command("KVSTASH", "RESTORE", *step).text
        harness.wait_for("the old data", lambda: server.command("GET", "k") == b"old")
        assert "reserved" in server.command("FUNCTION", "LOAD", LIBRARY % (MARK, MARK)).text


def a_connection_that_ends_with_its_worker_lets_clients_in(_):
    with harness.Kvstash(workers=1) as server, server.connect() as c, server.connect() as asker:
        server.command("SET", "k", "old")
        assert c.command("KVSTASH", "RESTORE", "BEGIN", 7) == 0
        assert c.command("MONITOR") == "OK"  # no successor goes on with it, as with TLS 1.2
        workers.end(asker, 0)
        c.read_to_end()
        assert server.command("GET", "k") == b"old"


def refusals_change_nothing(folder):
    def refused(words, *arguments):
        said = tool("restore", server, *arguments, status=1)
        assert words in said and "nothing was changed" in said, said
        harness.wait_for("the old data", lambda: server.command("KEYS", "*") == [b"old"])

    def file_with(content):
        pathlib.Path(folder, "file").write_bytes(content)
        return folder + "/file"

    backup = make_backup(folder, 100)
    whole = pathlib.Path(backup).read_bytes()
    with harness.Kvstash("--databases", "2", "--maxmemory", "20mb") as server:
        server.command("SET", "old", 1)
        refused("No such file", folder + "/absent")
        refused("file", file_with(whole[:-20]))
        refused("checksum", file_with(whole.replace(b"new:17", b"new:!7")))
        refused("temporary server", file_with(harness.encode("SET", "k", "v")))
        refused("database 2", file_with(b'{"db":2,"key":"k","type":"string","value":"v"}\n'))
        large = b'{"key":"k","type":"string","value":"%s"}\n' % (b"x" * (21 << 20))
        refused("raise maxmemory", file_with(large))
        refused("cannot be kept", backup, "--keep", folder + "/absent/kept")
        refused("exists", backup, "--keep", backup)
        refused("cluster", backup, "--cluster")
        server.command("SAVE")
        refused("restore a copy", server.dir + "/dump.rdb")
        for rights in ("~*", "+@all", "-@admin"), ("~new*", "+@all"), ("~*", "+@all", "-restore"):
            assert server.command("ACL", "SETUSER", "u", "reset", "on", ">p", *rights) == "OK"
            refused("NOPERM", backup, "--user", "u", "--pass", "p")
        assert not kept_in(folder)


def what_the_server_would_refuse_is_found_before_the_deletion(folder):
    def refused(words, *arguments):
        said = tool("restore", server, backup, "--no-keep", *arguments, status=1)
        assert words in said and "nothing was changed" in said, said
        harness.wait_for("the old data", lambda: c.command("KEYS", "*") == [b"old"])

    backup, long = folder + "/backup.rdb", random.randbytes(3 << 19)
    with harness.Kvstash(workers=1) as source, source.connect() as c:
        fill(source, "new")
        c.command("RPUSH", "list", *(random.randbytes(300_000) for _ in range(12)), long)
        for db in 2, 3, 4:
            c.pipeline([("SELECT", db), ("SET", "key", db)])
        tool("snapshot", source, backup)
        expected = digest(source)
    with harness.Kvstash(workers=1) as server, server.connect() as c:
        c.command("SET", "old", 1)
        for rule in "-function", "-ft.create":
            assert c.command("ACL", "SETUSER", "u", "on", ">p", "~*", "+@all", rule) == "OK"
            refused("NOPERM", "--user", "u", "--pass", "p")
        for name, low, usual, words in (
            ("maxclients", 5, 100, "max number of clients"),
            ("client-query-buffer-limit", "1mb", "2mb", "'list' is too long for one request"),
            ("proto-max-bulk-len", "1mb", "2mb", f"raise proto-max-bulk-len above {len(long)}"),
        ):
            assert c.command("CONFIG", "SET", name, low) == "OK"
            refused(words)
            assert c.command("CONFIG", "SET", name, usual) == "OK"
        tool("restore", server, backup, "--no-keep")  # the list arrives in pieces
        assert digest(server) == expected


def a_full_server_takes_its_own_backup(folder):
    for policy in "noeviction", "allkeys-lru":
        options = "--maxmemory", "12mb", "--maxmemory-policy", policy
        with harness.Kvstash(*options) as server, server.connect() as c:
            c.pipeline([("SET", n, "%04000d" % n) for n in range(4000)])
            tool("snapshot", server, folder + "/full.rdb")
            keys = int(tool("check", server, folder + "/full.rdb").split(" keys")[0].split()[-1])
            assert 1000 < keys < 4000
            assert "restored: %d keys" % keys in tool("restore", server, folder + "/full.rdb")
            assert c.command("DBSIZE") >= (keys if policy == "noeviction" else keys * 0.9)


def a_full_region_takes_its_own_backup(folder):
    """The stream of the restore needs memory too, which the former keys had."""
    with harness.Kvstash(region_size=64 << 20) as server, server.connect() as c:
        keys = 0
        while set(c.pipeline([("SET", keys + n, "%02000d" % n) for n in range(200)])) == {"OK"}:
            keys += 200
        keys = c.command("DBSIZE")
        tool("snapshot", server, folder + "/full.rdb")
        tool("restore", server, folder + "/full.rdb")
        assert c.command("DBSIZE") == keys


def keys_that_do_not_fit_after_all_leave_the_former_data(folder):
    with harness.Kvstash(workers=1) as source, source.connect() as c:
        for n in range(80):
            c.command("RPUSH", n, *["x" * 1000] * 1000)
        tool("snapshot", source, folder + "/lists.rdb")
    with harness.Kvstash(region_size=64 << 20) as server:
        fill(server, "former")
        former = contents(server)
        assert "raise region-size" in tool("restore", server, folder + "/lists.rdb", status=1)
        assert contents(server) == former and not kept_in(folder)
        said = tool("restore", server, folder + "/lists.rdb", "--ignore-memory", status=1)
        assert "do not fit" in said, said
        assert contents(server) == former and len(kept_in(folder)) == 1


def a_backup_that_a_restore_overtakes_fails(_):
    with harness.Kvstash() as server, server.connect() as backup, server.connect() as c:
        persister = aof_server.persister_pid(server)
        harness.stop_at_rest(persister)
        try:
            backup.send("SYNC")
            harness.wait_for("it waits", lambda: "slave0" in server.info("replication"))
            assert c.command("KVSTASH", "RESTORE", "BEGIN", 7) == 0
            assert c.command("KVSTASH", "RESTORE", "MARK") == "OK"
        finally:
            os.kill(persister, signal.SIGCONT)
        with backup.sock.makefile("rb") as lines:
            assert next(line for line in lines if line.strip()).startswith(b"-LOADING ")
        assert c.command("KVSTASH", "RESTORE", "END") == "OK"


def caching_clients_forget_the_former_data(folder):
    backup = make_backup(folder, 10)
    with harness.Kvstash() as server, server.connect() as c:
        c.pipeline([("HELLO", 3), ("SET", "old", 1), ("CLIENT", "TRACKING", "ON"), ("GET", "old")])
        tool("restore", server, backup)
        c.send("PING")
        assert c.read_raw() == b">2\r\n$10\r\ninvalidate\r\n_\r\n"


def is_saving(server):
    return server.info("persistence")["current_save_keys_processed"] != "0"


def a_restore_outlasts_a_full_sync(_):
    """The keys fit, but not beside the stream that a slow replica needs after its snapshot."""
    value = random.randbytes(1 << 20)
    with harness.Kvstash(region_size=128 << 20) as server, server.connect() as c:
        assert c.command("CONFIG", "SET", "rdb-key-save-delay", 50000) == "OK"
        assert c.command("KVSTASH", "RESTORE", "BEGIN", 7) == 0
        assert c.command("KVSTASH", "RESTORE", "MARK") == "OK"
        fit = next(n for n in range(200) if c.command("SET", n, value) != "OK")
        assert c.command("KVSTASH", "RESTORE", "CLEAR") == "OK"
        with server.connect() as replica:
            for n in range(fit - 8):
                if n == fit - 28:
                    replica.send("PSYNC", "?", "-1")
                    harness.wait_for("its snapshot", lambda: is_saving(server))
                assert c.command("SET", n, value) == "OK", n


def a_restore_outlasts_a_slow_log(_):
    """The keys fit, but not beside their records, which wait for the persister in the region."""
    value = random.randbytes(240000)
    with harness.Kvstash("--appendonly", "yes", region_size=64 << 20) as server:
        with server.connect() as c:
            assert c.command("KVSTASH", "RESTORE", "BEGIN", 7) == 0
            assert c.command("KVSTASH", "RESTORE", "MARK") == "OK"
            fit = next(n for n in range(999) if c.command("SET", n, value) != "OK")
            assert c.command("KVSTASH", "RESTORE", "CLEAR") == "OK"
            for n in range(fit - 24):
                assert c.command("SET", n, value) == "OK", n
            with concurrent.futures.ThreadPoolExecutor() as pool:
                with frozen(process_of(server, "kvstash persister")):
                    last = pool.submit(lambda: [c.command("SET", n, value)
                                                for n in range(fit - 24, fit - 4)])
                    concurrent.futures.wait([last], 3)
                assert set(last.result()) == {"OK"}


def a_failed_snapshot_is_no_success(folder):
    backup = make_backup(folder, 10)
    with harness.Kvstash(saves=True) as server:
        os.mkdir(server.dir + "/dump.rdb")
        assert "cannot save a snapshot" in tool("restore", server, backup, status=1)
        assert server.command("DBSIZE") == 10
        os.rmdir(server.dir + "/dump.rdb")


def the_command_keeps_its_name(_):
    with harness.Kvstash() as server:
        for words in ("k", 0, "bad"), ("-k", 0, "bad", "replace"), ("k", "-1", "bad"):
            said = tool("restore", server, *words)
            assert "payload" in said or "TTL" in said, said


def a_group_loses_its_primary(folder):
    backup = make_backup(folder)
    with contextlib.ExitStack() as stack:
        a, b, c = group = make_group(3, "appendonly yes")
        for member in group:
            stack.callback(member.end)
        with stopped_midway(a, backup) as run:
            a.kill()
            run.send_signal(signal.SIGCONT)
            assert run.wait(harness.WAIT_S) == 1 and "not complete" in run.stderr.read()
        harness.wait_for("the order", lambda: b.command("REPLICAOF", "NO", "ONE") == "OK")
        assert elected(b, c) is b and 0 < keys_of(b) < KEYS
        harness.wait_for("its replica", lambda: follows(c, b))
        for member in b, c:
            expect_closed(member)
        token = b.info()["quorum_token"]
        tool("restore", c, backup)
        assert b.command("DBSIZE") == KEYS and b.info()["quorum_token"] == token
        a.start(b)
        harness.wait_for("equal data", lambda: digest(a) == digest(b) == digest(c))
        assert a.command("DBSIZE") == KEYS


def an_older_server_is_refused(folder):
    old = harness.Kvstash()
    old.program = released.too_old()
    with old:
        assert "or later: upgrade it" in tool("restore", old, make_backup(folder), status=1)


def the_last_release_keeps_the_mark(folder):
    backup = make_backup(folder)
    old = harness.Kvstash()
    old.program = released.previous()
    with harness.Kvstash() as server, old:
        with stopped_midway(server, backup):
            follow(server, old)
        old.command("REPLICAOF", "NO", "ONE")
        old.kill_everything()
        old.program = None
        old.start()  # with that version's region
        expect_closed(old)


def main():
    for case in (
        all_is_replaced_and_kept,
        a_log_with_a_restore_can_be_imported,
        an_interrupted_restore_serves_nothing,
        the_log_ends_anywhere,
        success_outlasts_a_power_cut,
        the_tool_waits_for_no_disk_that_the_settings_leave_out,
        a_replica_that_hangs_does_not_stop_the_tool,
        a_later_run_ends_an_earlier_one,
        a_run_outlives_the_idle_timeout,
        a_value_may_exceed_the_memory_of_clients,
        a_tool_that_dies_before_the_mark_changes_nothing,
        a_connection_that_ends_with_its_worker_lets_clients_in,
        refusals_change_nothing,
        what_the_server_would_refuse_is_found_before_the_deletion,
        a_full_server_takes_its_own_backup,
        a_full_region_takes_its_own_backup,
        keys_that_do_not_fit_after_all_leave_the_former_data,
        a_backup_that_a_restore_overtakes_fails,
        caching_clients_forget_the_former_data,
        a_restore_outlasts_a_full_sync,
        a_restore_outlasts_a_slow_log,
        a_failed_snapshot_is_no_success,
        the_command_keeps_its_name,
        a_group_loses_its_primary,
        an_older_server_is_refused,
        the_last_release_keeps_the_mark,
    ):
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            with tempfile.TemporaryDirectory() as folder:
                harness.case(case, folder)


harness.run(main)
