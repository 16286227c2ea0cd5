#!/usr/bin/python3
"""test_cli_mistakes.py - each tool that deletes or overwrites meets empty, cut or wrong input, a
wrong target, an option that it cannot obey, and a full disk. It changes nothing and says why, or
it does just what was asked.

    test_cli_mistakes.py [CASE ...]    only the cases of these names
"""
import base64
import contextlib
import json
import os
import pathlib
import pty
import re
import shutil
import socketserver
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster_agent  # noqa: E402
import harness  # noqa: E402
import released  # noqa: E402
from restoring import CLI, make_backup, tool  # noqa: E402


def fill(server, prefix, keys, db=0):
    with server.connect() as c:
        assert db == 0 or c.command("SELECT", db) == "OK"
        assert set(c.pipeline([("SET", f"{prefix}{n}", n) for n in range(keys)])) == {"OK"}


@contextlib.contextmanager
def unchanged(*things):
    """Servers and files."""
    def state():
        return [t.read_bytes() if isinstance(t, pathlib.Path) else t.command("DEBUG", "DIGEST")
                for t in things]

    before = state()
    yield
    assert state() == before
    for thing in things:
        assert isinstance(thing, pathlib.Path) or thing.info()["restoring"] == "0"


def expect(words, name, server, *arguments, status=1, **more):
    said = tool(name, server, *arguments, status=status, **more)
    assert words in said, said
    return said


def follow(primary, replica):
    assert primary.command("CONFIG", "SET", "repl-diskless-sync-delay", 0) == "OK"
    assert replica.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
    harness.wait_for("a copy", lambda: replica.info("replication")["master_link_status"] == "up")


def empty_or_wrong_input_changes_nothing(folder):
    empty, page, good = folder / "empty", folder / "page", folder / "good.json"
    empty_snapshot = folder / "empty.rdb"
    empty.touch()
    empty_snapshot.touch()
    page.write_text("<html>404 Not Found</html>\n")
    with harness.Kvstash(workers=1) as server:
        fill(server, "k", 10)
        tool("export", server, good)
        with unchanged(server, good, empty, empty_snapshot, page):
            expect("is empty", "restore", server, "-", stdin=subprocess.DEVNULL, cwd=folder)
            expect("is empty", "restore", server, empty)
            expect("0 keys", "import", server, "--replace", empty, status=0)
            expect("is empty", "export", server, "--from", empty, good)
            expect("is empty", "check", server, "--fix", "--yes", empty_snapshot)
            for text in "[]", "# only a comment\r\n", "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n":
                expect("has no keys", "restore", server, "-", input=text, cwd=folder)
            expect("needs a pattern", "delete", server, "--match", "", status=2)
            for name, *words in (
                ("restore", page), ("import", "--replace", page), ("export", "--from", page, good),
                ("check", "--fix", "--yes", page),
            ):
                expect("is text", name, server, *words)


def the_backup_of_an_empty_server_restores(folder):
    with harness.Kvstash(workers=1) as server:
        for words in ("snapshot",), ("export",), ("export", "--format", "rdb"):
            tool(words[0], server, *words[1:], folder / "backup")
            fill(server, "k", 10)
            expect("10 keys now, 0 afterwards", "restore", server, folder / "backup", status=0)
            assert server.command("DBSIZE") == 0
        tool("export", server, "--match", "none", folder / "part")
        assert not (folder / "part").read_bytes(), "it is no backup"
        texts = []
        for prefix in "a", None, "b":
            assert server.command("FLUSHALL") == "OK"
            if prefix:
                fill(server, prefix, 3)
            tool("export", server, folder / "part")
            texts.append((folder / "part").read_text())
        assert all("key" in json.loads(line) for line in "".join(texts).splitlines())
        tool("restore", server, "-", input="".join(texts), cwd=folder)
        assert server.command("DBSIZE") == 6


def a_file_that_is_cut_anywhere_is_refused(folder):
    whole, cut = folder / "whole", folder / "cut"
    with harness.Kvstash(workers=1) as server:
        fill(server, "k", 3)
        tool("snapshot", server, whole)
        with unchanged(server):
            for end in range(0, whole.stat().st_size, 7):
                cut.write_bytes(whole.read_bytes()[:end])
                expect("nothing was changed", "restore", server, cut)
        tool("export", server, whole)
        text = whole.read_bytes()
        lines = text.splitlines(keepends=True)
        assert sorted(json.loads(line)["key"] for line in lines) == ["k0", "k1", "k2"]
        with unchanged(server):
            for end in range(len(lines[0]) - 8, len(text) - 1):
                cut.write_bytes(text[:end])
                expect("nothing was changed", "restore", server, cut)
        cut.write_bytes(b"".join(lines[:2]))
        expect("may be truncated", "check", server, cut)
        with unchanged(whole, cut):
            expect("may be truncated", "export", server, "--from", cut, whole)
            expect("may be truncated", "check", server, "--fix", "--yes", cut)
        expect("may be truncated", "import", server, "--replace", cut, status=0)
        assert text.replace(b"\t", b"").count(b'"}\n') == 3, "such lines compare as in 0.8.0"
        for edited, keys in (
            (cut.read_bytes().replace(b"\t", b""), 2), (b"".join(reversed(lines)), 3),
            (text.replace(b"\n", b"\r\n"), 3), (text + text.replace(b'"k0', b'"x0').replace(
                b'"k1', b'"x1').replace(b'"k2', b'"x2'), 6),
        ):
            cut.write_bytes(edited)
            tool("restore", server, cut, "--no-keep")
            assert server.command("DBSIZE") == keys


def a_cut_snapshot_changes_nothing(folder):
    whole, cut = pathlib.Path(make_backup(str(folder), 100)), folder / "cut.rdb"
    with harness.Kvstash(workers=1) as server:
        fill(server, "new:", 100)
        for end in 12, whole.stat().st_size // 2, -9, -1:
            cut.write_bytes(whole.read_bytes()[:end])
            with unchanged(server, whole, cut):
                expect("cut.rdb", "import", server, "--replace", cut)
                expect("cut.rdb", "export", server, "--from", cut, whole)
                expect("cut.rdb", "check", server, "--fix", "--yes", cut)


def a_server_that_dies_midway_leaves_the_last_backup(folder):
    backup = pathlib.Path(make_backup(str(folder), 10))
    with harness.Kvstash(workers=1) as server, unchanged(backup):
        assert server.command("DEBUG", "POPULATE", 1000) == "OK"
        assert server.command("CONFIG", "SET", "rdb-key-save-delay", 200000) == "OK"
        line = [CLI, "snapshot", "-p", str(server.port), backup]
        with subprocess.Popen(line, stderr=subprocess.PIPE, text=True) as job:
            harness.wait_for("its snapshot", lambda: "slave0" in server.info("replication"))
            server.kill_everything()
            assert job.wait(harness.WAIT_S) == 1 and "kvstash-cli: " in job.stderr.read()
        server.start()
    assert os.listdir(folder) == [backup.name]


def a_server_that_refuses_leaves_the_last_backup(folder):
    backup = pathlib.Path(make_backup(str(folder), 10))
    with harness.Kvstash(workers=1) as server:
        fill(server, "k", 10)
        rules = "on", ">word", "~*", "+@all", "-dump", "-sync", "-psync", "-unlink", "-del"
        assert server.command("ACL", "SETUSER", "weak", *rules) == "OK"
        with unchanged(server, backup):
            for name, *words in ("snapshot", backup), ("export", backup), ("delete", "--match=*"):
                expect("NOPERM", name, server, "--user", "weak", "--pass", "word", *words)


def a_user_of_one_database_exports_it(folder):
    with harness.Kvstash(workers=1) as server:
        fill(server, "k", 5, db=1)
        assert server.command("ACL", "SETUSER", "one", "on", ">w", "~*", "+@all", "db=1") == "OK"
        words = "--user", "one", "--pass", "w", "--db", 1, folder / "one.json"
        expect("5 keys", "export", server, *words, status=0)
        with open(folder / "one.json", "rb") as file:
            expect("kept as dump.rdb", "restore", server, "/dev/stdin", stdin=file, cwd=folder,
                   status=0)
        assert server.command("ACL", "SETUSER", "one", "-pttl", "-pexpiretime") == "OK"
        expect("expiry times are missing", "export", server, *words)


def a_server_without_its_data_leaves_the_last_backup(folder):
    """INFO shows it with no keys, like an empty one."""
    backup = folder / "backup.json"
    backup.write_text("the last backup")
    with harness.Kvstash("--replica-serve-stale-data", "no", workers=1) as server:
        assert server.command("REPLICAOF", "127.0.0.1", harness.free_port()) == "OK"
        with unchanged(backup):
            for words in (), ("--match", "*"), ("-n", 3), ("--format", "rdb"):
                expect("MASTERDOWN", "export", server, *words, backup)
            expect("MASTERDOWN", "export", server, folder / "new.json")
            assert server.command("CONFIG", "SET", "replica-serve-stale-data", "yes") == "OK"
            expect("no data until a full sync", "export", server, backup)
    assert os.listdir(folder) == [backup.name]


def a_wrong_output_is_named(folder):
    backup = pathlib.Path(make_backup(str(folder), 10))
    (folder / "directory").mkdir()
    with harness.Kvstash(workers=1) as server, unchanged(server, backup):
        for output in folder / "directory", folder / "missing" / "file":
            expect(str(output), "snapshot", server, output)
            expect(str(output), "export", server, output)
        expect("missing", "restore", server, backup, "--keep", folder / "missing" / "file")
        fill(server, "k", 1)
        expect(str(backup), "restore", server, backup, "--keep", backup)
        assert server.command("DEL", "k0") == 1
    assert sorted(os.listdir(folder)) == [backup.name, "directory"]


def check_fixes_no_log_of_a_running_server(_):
    with harness.Kvstash("--appendonly", "yes", "--appendfsync", "always", workers=1) as server:
        fill(server, "k", 10)
        (log,) = pathlib.Path(server.dir).glob("appendonlydir/*.incr.aof")
        size = log.stat().st_size
        with log.open("ab") as file:  # as in the middle of a write
            file.write(harness.encode("SET", "a", 1)[:-3])
        with unchanged(server, log):
            for path in server.dir, log:
                expect("a running server", "check", server, "--fix", "--yes", path)
            log.parent.rename(log.parent.with_name("elsewhere"))
            log.parent.symlink_to("elsewhere")
            for path in server.dir, log.parent, log:
                expect("a running server", "check", server, "--fix", "--yes", path)
        os.truncate(log, size)


def delete_takes_just_what_was_asked(folder):
    with harness.Kvstash(workers=1, saves=True) as server:
        fill(server, "k", 10)
        fill(server, "k", 5, db=3)
        with unchanged(server):
            expect("0 keys", "delete", server, "--match", "k[", status=0)
            expect("Could not connect", "delete", server, "-s", folder / "nobody", "--match", "*")
            expect("cluster", "delete", server, "--cluster", "--match", "*")
            expect("10 keys", "delete", server, "--dry-run", "--match", "*", status=0)
            expect("out of range", "-n99", server, "delete", "--match", "*")
        expect("5 keys", "-n3", server, "delete", "--match", "*", status=0)
        assert server.command("DBSIZE") == 10 and "db3" not in server.info("keyspace")
        os.mkdir(server.dir + "/dump.rdb")  # a save fails, as on a full disk
        assert "started" in server.command("BGSAVE")
        harness.wait_for("MISCONF", lambda: server.command("PING") != "PONG")
        with unchanged(server):
            expect("MISCONF", "delete", server, "--match", "*")
        os.rmdir(server.dir + "/dump.rdb")


def the_last_release_reads_exports_and_takes_restores(folder):
    old = harness.Kvstash("--appendonly", "yes", workers=1)
    old.program = released.previous()
    with harness.Kvstash(workers=1) as server, old:
        for keys in 0, 1, 3:
            if keys:
                fill(server, "k", keys)
            tool("export", server, folder / "new.json")
            for program, target in (old.program + "-cli", server), (CLI, old):
                said = tool("restore", target, folder / "new.json", program=program)
                assert target.command("DBSIZE") == keys and "unknown" not in said, said


def an_option_is_obeyed_or_named(folder):
    backup = folder / "backup.rdb"
    with harness.Kvstash(workers=1) as server, harness.Kvstash(workers=1) as other:
        fill(server, "k", 10)
        fill(server, "k", 5, db=3)
        expect("-n has no effect", "-n3", server, "snapshot", backup, status=0)
        expect("has no effect", "-n3", server, "export", folder / "all.json", status=0)
        tool("export", other, folder / "empty.json")
        tool("-n3", other, "import", folder / "empty.json")
        fill(other, "old:", 10)
        with unchanged(server, other):
            expect("leave out -n", "-n3", other, "restore", backup, status=2)
            for words in ("-n", 3), ("-n", 0), ("--db", 0), ("--db=0",):
                expect("leave out -n", "restore", other, *words, backup, status=2)
            expect("Nothing was changed", "-n3", other, "import", "--replace", backup)
            for words in (
                ("-p", other.port, "k1"), ("k1", "-p", other.port), (f"--port={other.port}", "k1"),
                ("-h", "127.0.0.1", "k1"), ("-s", folder / "socket", "k1"), ("-p", other.port),
            ):
                expect("--match", "delete", server, *words, status=2)
            for name, *words in ("import", backup), ("snapshot", backup), ("check", backup):
                expect("unknown option", name, other, "--dry-run", *words, status=2)
        expect("5 keys", "-n3", other, "import", "--db", 3, backup, status=0)
        library = "#!lua name=mine\nredis.register_function('f', function() return 1 end)"
        assert server.command("FUNCTION", "LOAD", library) == b"mine"
        assert server.command("FLUSHDB") == other.command("FLUSHALL") == "OK"
        tool("export", server, "--format", "resp", folder / "commands")
        tool("-n3", other, "import", folder / "commands")
        assert list(other.info("keyspace")) == ["db3"]


def a_dry_run_shows_the_plan(folder):
    with harness.Kvstash(workers=1) as server:
        fill(server, "k", 10)
        fill(server, "k", 5, db=3)
        tool("snapshot", server, folder / "backup.rdb")
        server.command("FLUSHALL")
        fill(server, "k", 2)
        fill(server, "k", 7, db=12)
        with unchanged(server):
            said = tool("restore", server, "--dry-run", folder / "backup.rdb")
        assert said.splitlines()[1:4] == [
            "  database 0: 2 keys now, 10 afterwards", "  database 3: 0 keys now, 5 afterwards",
            "  database 12: 7 keys now, 0 afterwards"], said
        assert f"127.0.0.1:{server.port}" in said and os.listdir(folder) == ["backup.rdb"]


def only_a_terminal_is_asked(folder):
    def at_terminal(answer, *words, output=True, before=()):
        ours, its = pty.openpty()
        os.write(ours, answer)
        try:
            return subprocess.run(
                [*before, CLI, "restore", "-p", str(server.port), backup, *words], stdin=its,
                stdout=its if output else subprocess.DEVNULL, stderr=its, timeout=harness.WAIT_S,
                check=False,
            ).returncode
        finally:
            os.close(ours)
            os.close(its)

    backup = make_backup(str(folder), 10)
    with harness.Kvstash(workers=1) as server:
        with unchanged(server):
            assert at_terminal(b"\n") == at_terminal(b"no\n") == at_terminal(b"\x04") == 1
        assert at_terminal(b"y\n") == at_terminal(b"", "--yes") == 0
        assert at_terminal(b"", output=False) == 0
        in_background = "setsid", "--ctty", "--wait", "sh", "-c", 'timeout 600 "$@"; exit $?', "-"
        assert at_terminal(b"", before=in_background) == 0
        assert server.command("DBSIZE") == 10


def a_file_that_changes_during_the_question_is_refused(folder):
    backup = pathlib.Path(make_backup(str(folder), 10))
    whole = backup.read_bytes()
    with harness.Kvstash(workers=1) as server:
        fill(server, "old:", 3)
        for content in b"", whole[:-1] + b"?":
            backup.write_bytes(whole)
            os.utime(backup, (1, 1))
            ours, its = pty.openpty()
            line = [CLI, "restore", "-p", str(server.port), "--no-keep", backup]
            terminal = {"stdin": its, "stdout": its, "stderr": its}
            with unchanged(server), subprocess.Popen(line, **terminal) as job:
                said = b""
                while b"[y/N]" not in said:
                    said += os.read(ours, 4096)
                backup.write_bytes(content)
                os.write(ours, b"y\n")
                assert job.wait(harness.WAIT_S) == 1
                os.write(its, b"the end")
                while b"the end" not in said:
                    said += os.read(ours, 4096)
                assert b"has changed" in said, said
            os.close(ours)
            os.close(its)
        said = subprocess.run([CLI, "-p", str(server.port), "restore", backup, backup],
                              capture_output=True, text=True, timeout=harness.WAIT_S, check=False)
        assert said.returncode == 2 and "too many files" in said.stderr, said


def a_directory_may_get_the_kept_file(folder):
    with harness.Kvstash(workers=1) as server:
        fill(server, "k", 5)
        assert server.command("CONFIG", "SET", "appendonly", "yes") == "OK"
        harness.wait_for("the base", lambda: server.info("persistence")["aof_rewrites"] != "0"
                         and server.info("persistence")["aof_rewrite_in_progress"] == "0")
        shutil.copytree(server.dir + "/appendonlydir", folder / "log")
        with unchanged(server):
            tool("restore", server, f"{folder}/log/")


def a_long_full_sync_leaves_the_server_serving(folder):
    backup = make_backup(str(folder), 10)
    with harness.Kvstash(workers=1) as server, harness.Kvstash(workers=1) as replica:
        fill(server, "old:", 5000)
        with harness.settings({"rdb-key-save-delay": 100000, "repl-timeout": 2}, server):
            assert replica.command("REPLICAOF", "127.0.0.1", server.port) == "OK"
            harness.wait_for("its request", lambda: "slave0" in server.info("replication"))
            with unchanged(server):
                expect("still in its full sync", "restore", server, backup, "--no-keep")
        tool("restore", server, backup, "--no-keep")
        assert server.command("DBSIZE") == 10


def a_long_full_sync_leaves_the_cluster_serving(folder):
    backup = make_backup(str(folder), 10)
    with cluster_agent.started(2, workers=1) as cluster, harness.Kvstash(workers=1) as replica:
        cluster.deal(*cluster.nodes)
        cluster.tell()
        a, b = (node.server for node in cluster.nodes)
        fill(b, "{a}", 5000)
        with harness.settings({"rdb-key-save-delay": 100000, "repl-timeout": 2}, b):
            assert replica.command("REPLICAOF", "127.0.0.1", b.port) == "OK"
            harness.wait_for("its request", lambda: "slave0" in b.info("replication"))
            with unchanged(a, b):
                expect("still in its full sync", "restore", a, "--cluster", backup, "--no-keep")


def a_snapshot_has_all_earlier_writes(folder):
    """Also if the server is writing an older one for another tool."""
    with harness.Kvstash(workers=1) as server:
        fill(server, "k", 20)
        assert server.command("CONFIG", "SET", "rdb-key-save-delay", 100000) == "OK"
        line = [CLI, "snapshot", "-q", "-p", str(server.port), folder / "first.rdb"]
        with subprocess.Popen(line) as first:
            harness.wait_for("its first key", lambda: first.poll() is not None or int(
                server.info("persistence")["current_save_keys_total"]) > 0)
            fill(server, "late:", 3)
            tool("snapshot", server, folder / "second.rdb")
        assert first.returncode == 0
        assert server.command("CONFIG", "SET", "rdb-key-save-delay", 0) == "OK"
        with unchanged(server):
            tool("restore", server, folder / "second.rdb", "--no-keep")


def a_replica_leads_only_to_its_own_primary(folder):
    backup = make_backup(str(folder), 10)
    with harness.Kvstash(workers=1) as primary, harness.Kvstash(workers=1) as replica:
        fill(primary, "k", 5)
        follow(primary, replica)
        with unchanged(primary, replica):
            expect("is a replica", "delete", replica, "--match", "*")
            expect("READONLY", "import", replica, backup)
            assert replica.command("CONFIG", "SET", "replica-read-only", "no") == "OK"
            expect("writable replica", "restore", replica, backup)
        assert replica.command("CONFIG", "SET", "replica-read-only", "yes") == "OK"
        expect(f"data of 127.0.0.1:{primary.port}", "restore", replica, backup, status=0)
        with harness.Kvstash(workers=1) as stranger, unchanged(stranger):
            assert stranger.command("ACL", "SETUSER", "default", "-psync", "-sync") == "OK"
            assert replica.command("REPLICAOF", "127.0.0.1", stranger.port) == "OK"
            expect("another replication ID", "restore", replica, backup, "--no-keep")


def a_replica_out_of_reach_is_tried_once(folder):
    """Behind a firewall each try takes seconds, and the later ones would keep clients waiting."""
    tries = []

    class HangsUp(socketserver.BaseRequestHandler):
        def handle(self):
            tries.append(self.client_address)

    backup = make_backup(str(folder), 10)
    with socketserver.TCPServer(("127.0.0.1", 0), HangsUp) as wall:
        threading.Thread(target=wall.serve_forever, daemon=True).start()
        announces = "--replica-announce-port", str(wall.server_address[1])
        with harness.Kvstash(workers=1) as primary, harness.Kvstash(*announces) as replica:
            follow(primary, replica)
            expect("cannot ask the replica", "restore", primary, backup, status=0)
        wall.shutdown()
    assert len(tries) == 1


def a_wrong_server_leaves_the_last_backup(folder):
    backup = pathlib.Path(make_backup(str(folder), 10))
    with harness.Kvstash(workers=1) as server, unchanged(server, backup):
        for name in "snapshot", "export", "restore", "import":
            expect("Could not connect", name, server, "-s", folder / "nobody", backup)
            expect("cluster", name, server, "--cluster", backup)


def with_shards(snapshot, shards, to):
    """Copies a single server's file as that of a node whose slots have moved since, or with None as
    one of Redis or 0.8.0. It has no checksum then."""
    field, text = b"\xfa\x0ekvstash-shards\xc0", snapshot.read_bytes()[:-8] + bytes(8)
    assert field + b"\x01" in text
    to.write_bytes(text.replace(field + b"\x01", field + bytes([shards]) if shards else b""))


def one_node_s_file_does_not_empty_the_other_shards(folder):
    node, whole, export = folder / "node.rdb", folder / "whole.rdb", folder / "node.json"
    with cluster_agent.started(2, workers=1) as cluster:
        cluster.deal(*cluster.nodes)
        cluster.tell()
        a, b = (node.server for node in cluster.nodes)
        assert a.command("SET", "{b}few", 1) == "OK"
        tool("snapshot", a, "--cluster", whole)
        tool("snapshot", a, node)
        fill(b, "{a}", 5)
        with a.connect() as c:
            c.pipeline([("SET", n, n) for n in range(200)])  # about half of them are its own
        tool("export", a, export)
        tool("export", a, "--format", "rdb", folder / "export.rdb")
        with harness.Kvstash(workers=1) as alone:
            fill(alone, "{b}", 100)
            tool("snapshot", alone, folder / "tagged.rdb")
            with_shards(folder / "tagged.rdb", None, folder / "unnamed.rdb")
            fill(alone, "{a}", 1)
            tool("snapshot", alone, folder / "moved.rdb")
            with_shards(folder / "moved.rdb", 2, folder / "moved.rdb")
        with unchanged(a, b):
            for file in node, export, "export.rdb", "unnamed.rdb", "moved.rdb":
                expect("would lose all its 5 keys", "restore", a, "--cluster", folder / file)
            tool("restore", a, "--cluster", "--dry-run", folder / "tagged.rdb")
        for words in (whole,), (node, "--ignore-shards"):
            fill(b, "{a}", 5)
            said = tool("restore", a, "--cluster", *words)
            assert f"{b.port}: 5 keys now, 0 afterwards" in said, said
            assert (a.command("DBSIZE"), b.command("DBSIZE")) == (1, 0)
        tool("import", a, "--cluster", "--replace", export)
        tool("snapshot", a, "--cluster", whole)  # of many slots, while one shard is empty
        fill(b, "{a}", 5)
        expect(f"{b.port}: 5 keys now, 0 afterwards", "restore", a, "--cluster", whole, status=0)


@contextlib.contextmanager
def small_disk(folder, size):
    disk = folder / "disk"
    disk.mkdir()
    line = ["mount", "-t", "tmpfs", "-o", f"size={size}", "kvstash-test", disk]
    if subprocess.run(line, check=False, capture_output=True).returncode != 0:
        raise harness.Skip("mount is not allowed here")
    try:
        yield disk
    finally:
        subprocess.run(["umount", "--lazy", disk], check=True)


def use_up(disk, but=0):
    free = os.statvfs(disk)
    (disk / "ballast").write_bytes(bytes(free.f_bavail * free.f_frsize - but))


def a_full_disk_of_the_tool_changes_nothing(folder):
    with small_disk(folder, "1m") as disk, harness.Kvstash(workers=1) as server:
        backup, log = pathlib.Path(make_backup(str(disk), 10)), disk / "torn.aof"
        log.write_bytes(harness.encode("SET", "a", 1) + harness.encode("SET", "b", 2)[:-3])
        fill(server, "k", 10)
        use_up(disk)
        with unchanged(server, backup, log):
            for name, *words in (
                ("snapshot", backup), ("export", backup), ("restore", backup), ("import", backup),
                ("export", "--from", backup, log),
            ):
                said = tool(name, server, *words, status=1)
                assert "No space left" in said or "disk full" in said, said
            expect("No space left", "check", server, "--fix", "--yes", log, status=3)


def a_full_disk_of_a_server_is_known_first(folder):
    backup = make_backup(str(folder), 20000)
    size = os.path.getsize(backup)
    logs = "--appendonly", "yes", "--auto-aof-rewrite-min-size", "64kb"
    with small_disk(folder, "16m") as disk:
        with harness.Kvstash(*logs, "--dir", str(disk), workers=1) as server:
            with harness.Kvstash(workers=1) as primary:
                follow(primary, server)
                settle(server, disk)
                use_up(disk, but=2 * size)
                with unchanged(primary, server):
                    expect(f"disk of 127.0.0.1:{server.port}", "restore", primary, backup)
                assert server.command("REPLICAOF", "NO", "ONE") == "OK"
            (disk / "ballast").unlink()
            tool("restore", server, backup, "--no-keep")
            settle(server, disk)
            use_up(disk, but=int(3.7 * size))
            with unchanged(server):
                expect("is deleted again", "restore", server, backup, "--keep", disk / "kept")
            assert not (disk / "kept").exists()
            assert server.command("CONFIG", "SET", "auto-aof-rewrite-percentage", 0) == "OK"
            tool("restore", server, backup)
            assert server.command("SET", "k", 1) == "OK"
            said = expect("on the disk of", "restore", server, backup, "--dry-run")
            log_bytes = float(re.search(r"needs about ([\d.]+) MiB", said)[1]) * 2**20
            tool("restore", server, backup, "--dry-run", "--ignore-disk")
            with server.connect() as c:  # as a tool that is then interrupted
                for step in ("BEGIN", 2), ("MARK",):
                    assert not isinstance(c.command("KVSTASH", "RESTORE", *step), harness.Error)
            (disk / "ballast").unlink()
            use_up(disk, but=int(log_bytes + size / 2))  # for the log, but not for a snapshot too
            assert server.command("CONFIG", "SET", "save", "3600 1") == "OK"
            expect("warning: the data need", "restore", server, backup, "--dry-run", status=0)
            (disk / "ballast").unlink()
            use_up(disk, but=size)
            expect("make room", "restore", server, backup, "--dry-run")
            assert server.command("CONFIG", "SET", "save", "") == "OK"


def the_log_of_a_failed_rewrite_is_no_room(folder):
    backup = make_backup(str(folder), 20000)
    logs = "--appendonly", "yes", "--appendfsync", "always"
    with small_disk(folder, "32m") as disk:
        with harness.Kvstash(*logs, "--dir", str(disk), workers=1) as server:
            assert server.command("SET", "large", os.urandom(16 << 20)) == "OK"
            use_up(disk, but=os.path.getsize(backup) // 2)
            for failures in 1, 2:
                server.command("BGREWRITEAOF")
                harness.wait_for("the failure", lambda: failures == int(
                    server.info()["aof_rewrites_consecutive_failures"]))
                harness.wait_for("a write", lambda: server.command("SET", "k", 1) == "OK")
                files = sum(f.stat().st_size for f in disk.glob("appendonlydir/appendonly.aof.*.*"))
                assert abs(int(server.info()["aof_current_size"]) - files) < 4096
                expect("make room", "restore", server, backup, "--dry-run")
            (disk / "ballast").rename(disk / "appendonlydir/appendonly.aof.1.incr.aof.bak")
            expect("make room", "restore", server, backup, "--dry-run")


def a_snapshot_that_fits_or_is_a_replica_s_stops_nothing(folder):
    plain, saves = folder / "plain.rdb", ("--save", "3600 1")
    with small_disk(folder, "512k") as disk:
        with harness.Kvstash(*saves, "--dir", str(disk), workers=1) as server:
            with harness.Kvstash("--rdbcompression", "no", workers=1) as other:
                assert other.command("DEBUG", "POPULATE", 1000, "k", 2000) == "OK"
                tool("snapshot", other, plain)
                assert other.command("FLUSHALL") == "OK"
                tool("restore", server, plain, "--no-keep")
                tool("export", server, folder / "plain.json")
                tool("restore", server, folder / "plain.json", "--no-keep")
                assert server.command("CONFIG", "SET", "rdbcompression", "no") == "OK"
                for file in plain, folder / "plain.json":
                    expect("on the disk of", "restore", server, file, "--no-keep")
                follow(other, server)
                expect("warning: the data need", "restore", other, plain, "--no-keep", status=0)
                assert server.command("DBSIZE") == 1000
                assert server.command("CONFIG", "SET", "save", "") == "OK"


def a_log_on_its_own_disk_leaves_the_snapshot_out(folder):
    backup = make_backup(str(folder), 20000)
    with small_disk(folder, "4m") as disk:
        (folder / "data").mkdir()
        (folder / "data" / "appendonlydir").symlink_to(disk)
        options = "--appendonly", "yes", "--save", "3600 1", "--dir", str(folder / "data")
        with harness.Kvstash(*options, workers=1) as server:
            tool("restore", server, backup)
            use_up(disk, but=int(server.info()["aof_current_size"]) * 11 // 10)
            tool("restore", server, backup, "--dry-run")
            os.unlink(disk / "ballast")
            use_up(disk, but=os.path.getsize(backup) // 2)
            expect("on the disk of", "restore", server, backup, "--dry-run")
            assert server.command("CONFIG", "SET", "appendonly", "no") == "OK"
            tool("restore", server, backup, "--dry-run")


def a_replaced_log_counts_as_room(folder):
    """After a flush by mistake the server keeps it, until the disk gets full."""
    backup = make_backup(str(folder), 40000)
    with small_disk(folder, "4m") as disk:
        with harness.Kvstash("--appendonly", "yes", "--dir", str(disk), workers=1) as server:
            assert server.command("SET", "k", os.urandom(2 << 20)) == "OK"
            harness.wait_for("the log", lambda: int(server.info()["aof_current_size"]) > 2 << 20)
            assert server.command("FLUSHALL") == "OK"
            harness.wait_for("the order", lambda: isinstance(server.command("BGREWRITEAOF"), str))
            harness.wait_for("a base", lambda: int(server.info()["aof_current_size"]) < 1 << 20)
            assert shutil.disk_usage(disk).free < 2 << 20
            tool("restore", server, backup, "--no-keep", "--dry-run")


def a_restore_rewrites_only_to_make_room(folder):
    """The steps are those of a tool that does not ask the disk, as that of 0.8.0."""
    def rewrites():
        return int(server.info("persistence")["aof_rewrites"])

    logs = "--appendonly", "yes", "--auto-aof-rewrite-min-size", "64kb"
    with small_disk(folder, "4m") as disk:
        for keys, value, helps in (44000, "v", True), (280, os.urandom(10000), False):
            (disk / str(keys)).mkdir()
            with harness.Kvstash(*logs, "--dir", str(disk / str(keys)), workers=1) as server:
                with server.connect() as c:
                    payload = c.pipeline([("SET", "k", value), ("DUMP", "k")])[1]
                    before = rewrites()
                    c.pipeline([("KVSTASH", "RESTORE", *step.split())
                                for step in ("BEGIN 2", "MARK", "CLEAR")])
                    replies = c.pipeline([("RESTORE", n, 0, payload) for n in range(keys)])
                    assert set(replies) == {"OK"}
                    assert c.command("WAITAOF", 1, 0, 0) == [1, 0]
                    if helps:
                        harness.wait_for("a rewrite", lambda before=before: rewrites() > before)
                    else:
                        time.sleep(1)  # to show that nothing happens
                        assert rewrites() == before and "rewrite failed" not in server.read_log()
            shutil.rmtree(disk / str(keys))


def a_restore_frees_the_former_log(folder):
    """That log and the restore's do not fit on the disk together."""
    def rewrites():
        return int(server.info("persistence")["aof_rewrites"])

    logs = "--appendonly", "yes", "--auto-aof-rewrite-min-size", "2200kb"
    with small_disk(folder, "4m") as disk, harness.Kvstash(
        *logs, "--dir", str(disk), workers=1
    ) as server, server.connect() as c:
        c.pipeline([("SET", "k", os.urandom(10000))] * 200)
        payload, before = c.command("DUMP", "k"), rewrites()
        c.pipeline([("KVSTASH", "RESTORE", *step.split()) for step in ("BEGIN 2", "MARK", "CLEAR")])
        assert set(c.pipeline([("RESTORE", n, 0, payload) for n in range(30)])) == {"OK"}
        harness.wait_for("a rewrite", lambda: rewrites() > before)


def settle(server, disk):
    """No rewrite runs or is due, and no replaced log takes room."""
    def is_quiet():
        info = server.info("persistence")
        return info["aof_rewrite_in_progress"] == info["aof_rewrite_scheduled"] == "0"

    assert server.command("CONFIG", "SET", "aof-keep-max-size", 0) == "OK"
    harness.wait_for("the order", lambda: isinstance(server.command("BGREWRITEAOF"), str))
    harness.wait_for("a base", is_quiet)
    harness.wait_for("one log", lambda: len(list(disk.glob("appendonlydir/*.aof"))) == 1)
    most = int(server.info("persistence")["aof_current_size"]) + (48 << 10)
    harness.wait_for("the room of deleted files", lambda: shutil.disk_usage(disk).used < most)


def a_type_is_judged_as_at_a_start(folder):
    """By a cluster too, whose primaries answer in another order than the file has."""
    value = {"form": 7, "rdb": {"base64": base64.b64encode(b"\x81" + bytes(9)).decode()}}
    lines = [{"key": f"k{n}", "type": "module", "value": value} if n % 3 == 0 else
             {"key": f"k{n}", "type": "string", "value": "v"} for n in range(300)]
    (folder / "file").write_text("".join(json.dumps(line) + "\n" for line in lines))
    with cluster_agent.started(2, workers=1) as cluster, harness.Kvstash(workers=1) as alone:
        cluster.deal(*cluster.nodes)
        cluster.tell()
        for servers, *words in ([alone],), ([n.server for n in cluster.nodes], "--cluster"):
            fill(servers[0], "{b}", 5)
            line = "restore", servers[0], folder / "file", "--no-keep", *words
            with unchanged(*servers):
                expect("rdb-skip-modules AAAAAAAAA", *line)
            for server in servers:
                assert server.command("CONFIG", "SET", "rdb-skip-modules", "AAAAAAAAA") == "OK"
            expect("warning: 100 keys were left out", *line, status=0)
            assert sum(server.command("DBSIZE") for server in servers) == 200


def keys_that_do_not_fit_are_known_first(folder):
    """A file has less than half of the bytes that such sorted sets take in memory."""
    backup = folder / "backup.rdb"
    members = [word for n in range(200) for word in (n, f"m{n}")]
    with harness.Kvstash(workers=1) as source, source.connect() as c:
        c.pipeline([("ZADD", n, *members) for n in range(1500)])
        tool("snapshot", source, backup)
        used = int(source.info("memory")["used_memory"])
    assert backup.stat().st_size < used // 2
    for policy in "noeviction", "allkeys-lru":
        with harness.Kvstash("--maxmemory", str(used // 2), "--maxmemory-policy", policy) as server:
            fill(server, "k", 5)
            with unchanged(server):
                expect("raise maxmemory", "restore", server, backup)
            said = tool("restore", server, backup, "--ignore-memory", "--no-keep")
            assert "warning" in said and "maxmemory" in said, said
            assert server.command("CONFIG", "SET", "maxmemory", used * 11 // 10) == "OK"
            assert "warning" not in tool("restore", server, backup, "--no-keep")
            assert server.command("DBSIZE") == 1500
            assert server.command("CONFIG", "SET", "database-limit", "0 1mb " + policy) == "OK"
            expect("database-limit", "restore", server, backup, "--no-keep", status=0)


def a_replica_that_is_too_small_is_known_first(folder):
    backup = folder / "backup.rdb"
    with harness.Kvstash(workers=1) as server:
        for n in range(600):
            assert server.command("SETRANGE", f"k:{n}", 0, "x" * 100000) == 100000
        tool("snapshot", server, backup)
        assert server.command("FLUSHALL") == "OK"
        with harness.Kvstash(workers=1, region_size=40 << 20) as replica:
            follow(server, replica)
            with unchanged(server):
                expect(f"the replica 127.0.0.1:{replica.port}", "restore", server, backup)
            tool("restore", server, backup, "--dry-run", "--ignore-memory")


def a_value_without_room_for_its_copy_is_known_first(folder):
    backup = folder / "backup.rdb"
    with harness.Kvstash(workers=1, region_size=64 << 20) as server, server.connect() as c:
        element = os.urandom(int(server.info()["region_limit_bytes"]) * 6 // 10)  # it has no pieces
        assert c.command("RPUSH", "list", element) == 1
        assert c.command("SAVE") == "OK"
        shutil.copy(pathlib.Path(server.dir, "dump.rdb"), backup)
        with unchanged(server):
            expect("a copy of a large value", "restore", server, backup)
            tool("restore", server, backup, "--no-keep")  # nothing copies the request then
            tool("snapshot", server, backup)
            expect("a copy of a large value", "restore", server, backup, "--no-keep")
        assert server.command("DEL", "list") == 1
        for at in range(0, len(element), 4000):
            assert c.command("RPUSH", "list", element[at:at + 4000]) > 0
        tool("snapshot", server, backup)
        with unchanged(server):
            tool("restore", server, backup)


def a_full_region_is_no_plain_success(folder):
    """A few more keys than clients could write still fit, because a restore may borrow."""
    with harness.Kvstash(*harness.WHOLE_REGION, "--region-size", "64mb", workers=1) as server, \
            server.connect() as c:
        keys = 0
        while set(c.pipeline([("SET", keys + n, "x" * 1000) for n in range(200)])) == {"OK"}:
            keys += 200
        with harness.Kvstash(workers=1) as source, source.connect() as copy:
            copy.pipeline([("SET", n, "x" * 1000) for n in range(keys + 600)])
            tool("snapshot", source, folder / "backup.rdb")
        expect("region-size", "restore", server, folder / "backup.rdb", "--no-keep", status=0)
        assert "warning" not in tool("restore", server, make_backup(str(folder), 10), "--no-keep")


def a_server_takes_its_own_young_sketches(folder):
    with harness.Kvstash("--maxmemory", "8mb", workers=1) as server:
        for n in range(40):
            assert server.command("CMS.INITBYDIM", n, 20000, 5) == "OK"
        tool("snapshot", server, folder / "backup.rdb")
        assert "warning" not in tool("restore", server, folder / "backup.rdb", "--no-keep")


def a_server_takes_its_own_sparse_bitmaps(folder):
    """With their zeros they would not fit, and a restore would stop halfway."""
    with harness.Kvstash("--region-size", "48mb", workers=1) as server:
        for n in range(60):
            assert server.command("SETBIT", n, 8_000_000 + 65536 * n, n % 2) == 0
            assert server.command("SETRANGE", n, 8190 * n, "abc") > 1_000_000
        tool("snapshot", server, folder / "backup.rdb")
        with unchanged(server):
            assert "warning" not in tool("restore", server, folder / "backup.rdb", "--no-keep")


def large_documents_count_before_the_deletion(folder):
    with harness.Kvstash(workers=1) as source:
        for n in range(6):
            assert source.command("JSON.SET", n, "$", '"%s"' % os.urandom(1250000).hex()) == "OK"
        tool("snapshot", source, folder / "backup.rdb")
    with harness.Kvstash("--maxmemory", "8mb", workers=1) as server:
        assert server.command("SET", "own", 1) == "OK"
        expect("nothing was changed", "restore", server, folder / "backup.rdb", "--no-keep")
        assert server.command("KEYS", "*") == [b"own"]


def weighing_values_evicts_nothing(_):
    def evicted():
        return int(server.info("stats")["evicted_keys"])

    with harness.Kvstash("--maxmemory-policy", "allkeys-lru", workers=1) as server:
        with server.connect() as c:
            c.command("ZADD", "z", *(word for n in range(60000) for word in (n, f"m{n}")))
            payload = c.pipeline([("DUMP", "z"), ("DEL", "z")])[0]
            size = c.command("KVSTASH", "PRECHECK", "SIZE", payload)
            assert c.command("DEBUG", "POPULATE", 20000, "k", 1000) == "OK"
            assert c.command("CONFIG", "SET", "maxmemory", "16mb") == "OK"
            harness.wait_for("the limit", lambda: int(server.info()["used_memory"]) < 16 << 20)
            before, until = evicted(), time.monotonic() + 2
            while time.monotonic() < until:  # the housekeeper looks many times meanwhile
                assert c.command("KVSTASH", "PRECHECK", "SIZE", payload) > 0
            assert (evicted() - before) * 1000 < size / 8, (before, evicted(), size)


def weighing_values_leaves_no_trace(folder):
    """Also none in a key with the empty name, under which the server builds them."""
    many = [f"element {n}" for n in range(2000)]
    with harness.Kvstash("--appendonly", "yes") as server, server.connect() as c:
        for words in (
            ("RPUSH", "", *many), ("SET", "s", "x" * 100000), ("SADD", "set", *many),
            ("HSET", "h", *many), ("HSET", "timed", "f", 1), ("ZADD", "z", 1, "m"),
            ("HEXPIRE", "timed", 10000, "FIELDS", 1, "f"), ("XADD", "x", "*", "f", "v"),
            ("XGROUP", "CREATE", "x", "g", 0), ("JSON.SET", "j", "$", '{"a":[1]}'),
            ("TS.ADD", "ts", 1, 1, "LABELS", "a", "b"), ("TS.CREATE", "sums"),
            ("TS.CREATERULE", "ts", "sums", "AGGREGATION", "sum", 10), ("BF.ADD", "bf", "x"),
            ("CF.ADD", "cf", "x"), ("CMS.INITBYDIM", "cms", 100, 5), ("TOPK.RESERVE", "top", 3),
            ("TDIGEST.CREATE", "td"), ("VADD", "v", "VALUES", 2, 1, 0, "e"),
            ("FT.CREATE", "index", "SCHEMA", "f", "TEXT"),
        ):
            assert not isinstance(c.command(*words), harness.Error), words[:2]
        tool("snapshot", server, folder / "backup.rdb")
        c.pipeline([("CONFIG", "SET", "rdb-key-save-delay", 100000), ("WATCH", "")])
        assert "started" in c.command("BGSAVE", "SCHEDULE")
        changes = server.info("persistence")["rdb_changes_since_last_save"]
        with unchanged(server):
            assert "not fully" not in tool("restore", server, "--dry-run", folder / "backup.rdb")
        assert server.info("persistence")["rdb_changes_since_last_save"] in (changes, "0")
        assert c.pipeline([("MULTI",), ("EXEC",)])[1] == []
        assert c.command("CONFIG", "SET", "rdb-key-save-delay", 0) == "OK"
        harness.wait_for("the save", lambda: server.info()["rdb_bgsave_in_progress"] == "0")
        with harness.Kvstash("--restore-from", server.dir + "/dump.rdb", workers=1) as loaded:
            assert loaded.command("DEBUG", "DIGEST") == server.command("DEBUG", "DIGEST")


def main():
    for case in (
        empty_or_wrong_input_changes_nothing,
        the_backup_of_an_empty_server_restores,
        a_file_that_is_cut_anywhere_is_refused,
        a_cut_snapshot_changes_nothing,
        a_server_that_dies_midway_leaves_the_last_backup,
        a_server_that_refuses_leaves_the_last_backup,
        a_user_of_one_database_exports_it,
        a_server_without_its_data_leaves_the_last_backup,
        a_wrong_output_is_named,
        check_fixes_no_log_of_a_running_server,
        delete_takes_just_what_was_asked,
        an_option_is_obeyed_or_named,
        a_dry_run_shows_the_plan,
        only_a_terminal_is_asked,
        a_file_that_changes_during_the_question_is_refused,
        a_directory_may_get_the_kept_file,
        a_long_full_sync_leaves_the_server_serving,
        a_long_full_sync_leaves_the_cluster_serving,
        a_snapshot_has_all_earlier_writes,
        a_replica_leads_only_to_its_own_primary,
        a_replica_out_of_reach_is_tried_once,
        a_wrong_server_leaves_the_last_backup,
        one_node_s_file_does_not_empty_the_other_shards,
        a_full_disk_of_the_tool_changes_nothing,
        a_full_disk_of_a_server_is_known_first,
        the_log_of_a_failed_rewrite_is_no_room,
        a_snapshot_that_fits_or_is_a_replica_s_stops_nothing,
        a_log_on_its_own_disk_leaves_the_snapshot_out,
        a_replaced_log_counts_as_room,
        a_restore_rewrites_only_to_make_room,
        a_type_is_judged_as_at_a_start,
        keys_that_do_not_fit_are_known_first,
        a_replica_that_is_too_small_is_known_first,
        a_value_without_room_for_its_copy_is_known_first,
        a_full_region_is_no_plain_success,
        a_server_takes_its_own_young_sketches,
        a_server_takes_its_own_sparse_bitmaps,
        large_documents_count_before_the_deletion,
        a_restore_frees_the_former_log,
        weighing_values_evicts_nothing,
        weighing_values_leaves_no_trace,
        the_last_release_reads_exports_and_takes_restores,
    ):
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            with tempfile.TemporaryDirectory() as folder:
                try:
                    harness.case(case, pathlib.Path(folder))
                except harness.Skip as reason:
                    print(f"skipped: {reason}")


harness.run(main)
