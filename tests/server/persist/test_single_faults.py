#!/usr/bin/python3
"""One kind of file call fails during one step of the log or of a save. The server names it in its
log, recovers with the disk, and its files then have each write once.

tests/proofs/persist/file_faults fails every call in turn, which takes too long for each commit."""
import errno
import os
import pathlib
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from aof_server import ON, Tapped, judge, rewritten, written  # noqa: E402
from harness import wait_for  # noqa: E402
from replica_pair import pids  # noqa: E402

INCREMENT = "appendonlydir/*.incr.aof"
NEW_MANIFEST = "appendonlydir/temp-*.manifest"


def rewrite(server):
    assert "rewriting" in server.command("BGREWRITEAOF")


def flush_and_rewrite(server):
    with server.connect() as c:
        replies = c.pipeline([("SELECT", 3), ("SET", "a", 1), ("FLUSHDB",)])
        assert replies == ["OK"] * 3
    rewrite(server)


def switch_off_and_on(server):
    assert server.command("CONFIG", "SET", "appendonly", "no") == "OK"
    server.expect_logged("the append-only file is off")
    assert server.command("CONFIG", "SET", "appendonly", "yes") == "OK"


def persister(server):
    found = {}
    wait_for("a persister", lambda: found.update(pids(server)) or "persister" in found)
    return found["persister"]


def replace_persister(server):
    os.kill(persister(server), signal.SIGKILL)


def save(server):
    assert server.command("SAVE") == "OK"


FAULTS = (  # step, call, file, the first call that fails, what the log says
    (rewrite, "sync", INCREMENT, 1, "cannot sync appendonly.aof."),  # the one that ends
    (rewrite, "sync", INCREMENT, 3, "cannot sync appendonly.aof."),  # the next, before the manifest
    (rewrite, "open", NEW_MANIFEST, 1, "cannot create the file temp-"),
    (rewrite, "write", NEW_MANIFEST, 1, "cannot write the file temp-"),
    (rewrite, "unlink", INCREMENT, 1, "which is no longer needed"),
    (flush_and_rewrite, "open", "appendonlydir/*.flushed", 1, "that can undo this flush"),
    (flush_and_rewrite, "write", "appendonlydir/*.replaced", 1, "cannot be kept"),
    (switch_off_and_on, "write", INCREMENT, 1, "cannot mark the end of"),
    (switch_off_and_on, "open", INCREMENT, 1, "cannot make appendonly.aof."),
    (replace_persister, "open", INCREMENT, 1, "cannot open appendonly.aof."),
    (replace_persister, "sync", "appendonlydir", 1, "cannot sync the directory of"),
    (replace_persister, "mkdir", "appendonlydir", 1, "cannot create the directory"),
    (save, "open", "kvstash.saved", 1, "cannot write kvstash.saved"),
    (save, "write", "kvstash.saved", 1, "cannot write kvstash.saved"),
)


def recovers(server):
    """Writes are accepted, and the log alone has the same data."""
    server.tap.disarm()
    wait_for("a write", lambda: isinstance(server.command("INCR", "n"), int))
    wait_for("a whole log", lambda: rewritten(server) and written(server))
    count = server.command("GET", "n")
    assert server.command("DEBUG", "LOADAOF") == "OK"
    assert server.command("GET", "n") == count
    server.earlier = len(server.read_log())


def calls_fail(server):
    for step, call, match, nth, words in FAULTS:
        server.tap.arm([call], nth=nth, error=errno.EIO, match=match)
        step(server)
        wait_for("%s in %s" % (call, step.__name__), lambda: server.tap.failed)
        server.expect_logged(words)
        recovers(server)


def first_increment_is_named(server):
    """Its persister dies before the region knows of it. The successor continues that file."""
    server.expect_logged("cannot sync the directory of appendonly.aof.manifest")
    replace_persister(server)
    recovers(server)
    names = sorted(os.listdir(server.dir + "/appendonlydir"))
    assert names == ["appendonly.aof.1.incr.aof", "appendonly.aof.manifest"], names


def last_increment(server):
    manifest = pathlib.Path(server.dir, "appendonlydir/appendonly.aof.manifest")
    lines = [line for line in manifest.read_text().splitlines() if line.endswith(" type i")]
    return manifest.with_name(lines[-1].split()[1])


def stop_persister(server):
    pid = persister(server)
    harness.stop_at_rest(pid)
    threads = [int(name) for name in os.listdir("/proc/%d/task" % pid)]
    wait_for("its threads stand still", lambda: all(harness.state_of(t) == "T" for t in threads))
    return pid


def successor_misses_writes(server):
    for spoil in os.unlink, lambda path: os.truncate(path, 10):
        pid = stop_persister(server)
        spoil(last_increment(server))
        os.kill(pid, signal.SIGKILL)
        server.expect_logged("is missing data that were written to it")
        recovers(server)


def manifest_is_damaged(server):
    """A successor refuses writes rather than begin another log."""
    manifest = pathlib.Path(server.dir, "appendonlydir/appendonly.aof.manifest")
    good, pid = manifest.read_bytes(), stop_persister(server)
    manifest.write_bytes(b"nonsense\n" + good)
    os.kill(pid, signal.SIGKILL)
    server.expect_logged("the manifest appendonly.aof.manifest is damaged")
    wait_for("a refusal", lambda: isinstance(server.command("PING"), harness.Error))
    manifest.with_name("repaired").write_bytes(good)
    manifest.with_name("repaired").rename(manifest)
    recovers(server)
    assert last_increment(server).name.encode() in good


def foreign_snapshot_cannot_be_kept(server):
    """The save fails rather than replace it."""
    file = pathlib.Path(server.dir, "dump.rdb")
    file.unlink()
    file.write_bytes(b"somebody's backup")
    server.tap.arm(["link", "rename"], error=errno.EIO, match="dump.rdb*")
    assert isinstance(server.command("SAVE"), harness.Error)
    server.expect_logged("cannot back up the externally replaced file")
    assert file.read_bytes() == b"somebody's backup"
    server.tap.disarm()
    save(server)
    assert [f.read_bytes() for f in file.parent.glob("dump.rdb.kept-*")] == [b"somebody's backup"]


def main():
    server = Tapped(*ON, "--appendfsync", "always")
    server.tap.set_sync(0)
    server.tap.arm(["sync"], nth=2, error=errno.EIO, match="appendonlydir")
    with server:
        for case in (first_increment_is_named, calls_fail, successor_misses_writes,
                     manifest_is_damaged, foreign_snapshot_cannot_be_kept):
            harness.case(case, server)
        judge(server)


harness.run(main)
