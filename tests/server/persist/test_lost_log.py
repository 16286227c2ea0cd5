#!/usr/bin/python3
"""Somebody deletes, moves, empties or replaces files of the append-only file while the server runs.
The server writes the log again before it confirms a write, and before it gives up its region."""
import errno
import glob
import os
import shutil
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import crashes  # noqa: E402
import harness  # noqa: E402
from aof_server import ON, Tapped, loads_alone, persister_pid, rewritten, written  # noqa: E402
from harness import wait_for  # noqa: E402

SMALL = {"workers": 1, "region_size": 64 << 20}


def part(log, pattern):
    return max(glob.glob(os.path.join(glob.escape(log), pattern)), key=os.path.getmtime)


def replace_by_copy(log):
    shutil.copytree(log, log + ".copy")
    os.rename(log, log + ".old")
    os.rename(log + ".copy", log)


HARMS = {
    "directory deleted": shutil.rmtree,
    "directory moved": lambda log: os.rename(log, log + ".moved"),
    "manifest deleted": lambda log: os.unlink(log + "/appendonly.aof.manifest"),
    "base deleted": lambda log: os.unlink(part(log, "*.base.rdb")),
    "increment deleted": lambda log: os.unlink(part(log, "*.incr.aof")),
    "directory replaced": replace_by_copy,
}


def log_of(server):
    return os.path.join(server.dir, "appendonlydir")


def count(server):
    """Writes are refused if the new base takes long."""
    wait_for("an accepted write", lambda: isinstance(server.command("INCR", "n"), int))
    return server.command("GET", "n")


def files_have(server, n):
    loads_alone(server, lambda other: other.command("GET", "n") == n)


def confirmed_writes_are_in_files():
    with harness.Kvstash(*ON, "--appendfsync", "always", **SMALL) as server:
        for name, harm in HARMS.items():
            print(name)
            count(server)
            harm(log_of(server))
            files_have(server, count(server))
            wait_for("the end of the rewrite", lambda: rewritten(server))
        assert len(glob.glob(log_of(server) + ".kept-*")) == 1, "only the copy is kept"
        assert server.command("CONFIG", "SET", "appendfsync", "everysec") == "OK"
        os.truncate(part(log_of(server), "*.incr.aof"), 0)
        n = count(server)
        assert server.command("WAITAOF", 1, 0, 0) == [1, 0]
        files_have(server, n)


def earlier_state_copied_over():
    """cp leaves the same file, but shorter, and the next write makes it long again, with a hole."""
    with harness.Kvstash(*ON, **SMALL) as server:
        sizes = []
        for _ in range(2):
            count(server)
            assert server.command("WAITAOF", 1, 0, 0) == [1, 0]
            sizes.append(os.path.getsize(part(log_of(server), "*.incr.aof")))
        with open(part(log_of(server), "*.incr.aof"), "r+b") as f:
            f.seek(sizes[0])
            f.write(bytes(sizes[1] - sizes[0]))  # the hole, without the moment of a shorter file
        n = count(server)
        assert server.command("WAITAOF", 1, 0, 0) == [1, 0]
        files_have(server, n)


def directory_on_another_disk(error):
    """It is a link, or cannot be renamed: a mount point, or a part of a container's image. Somebody
    copies a backup into it. The log stays on its disk, and the backup is kept there."""
    server = Tapped(*ON, "--appendfsync", "always", **SMALL)
    log, backup = log_of(server), server.dir + "/backup"
    if error:
        server.tap.arm(["rename"], error=error, match="appendonlydir.kept-*")
    else:
        os.mkdir(server.dir + "/disk")
        os.symlink("disk", log)
    with server:
        saved = count(server)
        shutil.copytree(log, backup)
        count(server)
        server.command("BGREWRITEAOF")
        wait_for("a rewrite", lambda: server.info("persistence")["aof_rewrites"] == "1")
        open(log + "/another.aof.manifest", "w").close()
        for name in sorted(os.listdir(backup)):  # the manifest comes last
            os.rename(os.path.join(backup, name), os.path.join(log, name))
        files_have(server, count(server))
        assert os.path.islink(log) == (not error) and os.path.exists(log + "/another.aof.manifest")
        wait_for("the kept log's size", lambda: server.info("persistence")["aof_kept_size"] != "0")
        (kept,) = glob.glob(log + "/appendonlydir.kept-*")
        with harness.Kvstash("--restore-from", kept, **SMALL) as other:
            assert other.command("GET", "n") == saved


def idle_server_and_shutdown():
    with harness.Kvstash(*ON, "--appendfsync", "no", **SMALL) as server:
        n = count(server)
        wait_for("the log", lambda: os.path.exists(log_of(server) + "/appendonly.aof.manifest"))
        shutil.rmtree(log_of(server))
        wait_for("a new log", lambda: os.path.exists(log_of(server) + "/appendonly.aof.manifest"))
        server.expect_logged("was deleted, moved or replaced")
        files_have(server, n)
        wait_for("the end of the rewrite", lambda: rewritten(server))
        n = count(server)
        shutil.rmtree(log_of(server))
        server.stop()
        server.start()
        assert server.command("GET", "n") == n


def rewrite_with_the_log_off():
    with harness.Kvstash(**SMALL) as server:
        for done in "1", "2":
            n = count(server)
            server.command("BGREWRITEAOF")
            wait_for("a base", lambda d=done: server.info("persistence")["aof_rewrites"] == d)
            files_have(server, n)
            shutil.rmtree(log_of(server))


def no_new_log_can_be_made():
    """Writes are refused, and the region stays."""
    crashes.expect("the persister: killed by the master, did not exit")
    with harness.Kvstash(*ON, "--shutdown-timeout", "1", check=False, **SMALL) as server:
        n = count(server)
        assert server.command("WAITAOF", 1, 0, 0) == [1, 0]
        os.rename(log_of(server), log_of(server) + ".moved")
        os.symlink("nowhere", log_of(server))
        wait_for("a refusal", lambda: "MISCONF" in str(server.command("PING")))
        assert server.command("GET", "n") == n
        server.process.send_signal(signal.SIGTERM)
        assert server.wait_end() == 1
        os.unlink(log_of(server))
        server.start()
        assert server.command("GET", "n") == n
        wait_for("a new log", lambda: rewritten(server))
        files_have(server, n)


def successor_writes_the_log_before_it_loads_it():
    """The last write is only in a ring. A repair of damaged data loads the log in the same way."""
    with harness.Kvstash(*ON, "--appendfsync", "no", **SMALL) as server, server.connect() as c:
        assert c.command("SET", "a", "1") == "OK"
        wait_for("the first write", lambda: written(server))
        persister = persister_pid(server)
        os.kill(persister, signal.SIGSTOP)
        assert c.command("SET", "a", "2") == "OK"
        c.send("DEBUG", "LOADAOF")
        assert server.command("PING") == "PONG"
        os.kill(persister, signal.SIGKILL)
        assert c.read() == "OK" and c.command("GET", "a") == b"2"


def failed_rewrites_delay_no_new_log():
    """A full sync ends the log too. After five failures an automatic rewrite waits five minutes."""
    with harness.Kvstash(*ON, **SMALL) as server, harness.Kvstash(**SMALL) as primary:
        wait_for("its log", lambda: rewritten(server))
        count(server)
        assert server.command("CONFIG", "SET", "rdb-key-save-delay", 200000) == "OK"
        obstacle = os.path.join(log_of(server), "appendonly.aof.1.base.rdb")  # for its last step
        os.mkdir(obstacle)
        for failures in "12345":
            server.command("BGREWRITEAOF")
            wait_for("the failure", lambda: rewritten(server) and failures
                     == server.info("persistence")["aof_rewrites_consecutive_failures"])
        os.rmdir(obstacle)
        count(primary)
        n = count(primary)
        assert server.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
        wait_for("the copy", lambda: server.command("GET", "n") == n)
        wait_for("the new log", lambda: server.info("persistence")["aof_last_bgrewrite_status"]
                 == "ok")
        files_have(server, n)


def main():
    failed_rewrites_delay_no_new_log()
    confirmed_writes_are_in_files()
    earlier_state_copied_over()
    for error in 0, errno.EBUSY, errno.EXDEV:
        directory_on_another_disk(error)
    idle_server_and_shutdown()
    rewrite_with_the_log_off()
    no_new_log_can_be_made()
    successor_writes_the_log_before_it_loads_it()


harness.run(main)
