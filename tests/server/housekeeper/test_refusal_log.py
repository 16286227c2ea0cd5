#!/usr/bin/python3
"""Writes that are refused for want of memory or disk stand in the log: once when it begins, with
the limit that was met and how to raise it, and once when writes are taken again. MEMORY DOCTOR
says the same as long as it lasts. A table of limits; hundreds of refusals are two lines."""
import json
import os
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

MIB = 1 << 20
BEGUN = "write commands are refused: "
STILL = "write commands are still refused, "
OVER = "write commands are accepted again (%s): "


def is_refused(reply, code):
    return isinstance(reply, harness.Error) and reply.text.startswith(code + " ")


def refused(c, code, size=30000):
    """Writes until one is refused, and then on."""
    for i in range(200000):
        reply = c.command("SET", "k%d" % i, "x" * size)
        if reply != "OK":
            break
    assert is_refused(reply, code), reply
    # New keys: a single one could be written again and again if its shard had a little room left.
    replies = c.pipeline([("SET", "more%d" % i, "x" * size) for i in range(300)])
    assert sum(is_refused(r, code) for r in replies) > 100, replies[:3]


class Maxmemory:
    word, says = "maxmemory", "maxmemory (20 MB) is reached; raise it with CONFIG SET maxmemory"

    def begin(self, _, c):
        c.command("CONFIG", "SET", "maxmemory", "20mb")
        refused(c, "OOM")

    def end(self, _, c):
        c.command("CONFIG", "SET", "maxmemory", "0")


class MaxmemoryInScripts(Maxmemory):
    """What a script may not write counts, too."""

    def begin(self, _, c):
        c.command("SET", "large", "x" * 2 * MIB)
        c.command("CONFIG", "SET", "maxmemory", "1mb")
        for script in "return redis.call('set', 'a', 'b')", "#!lua\nreturn 1":
            reply = c.command("EVAL", script, "0")
            assert isinstance(reply, harness.Error) and "OOM " in reply.text, reply

    says = "maxmemory (1 MB) is reached; raise it"


class LimitOfRegion:
    word, says = "maxmemory", "the data have reached their limit in the region"

    def begin(self, _, c):
        refused(c, "OOM", 2000)

    def end(self, _, c):
        c.command("FLUSHALL")


class Region:
    word, says = "region", "is full; set a larger region-size"

    def begin(self, _, c):
        c.command("CONFIG", "SET", "auto-maxmemory", "no")
        refused(c, "OOM")

    def end(self, _, c):
        c.command("FLUSHALL")
        c.command("CONFIG", "SET", "auto-maxmemory", "yes")


class Snapshot:
    """A directory stands where the file should go."""

    word, says = "snapshot", "the last snapshot failed (Is a directory); correct the cause"

    def save(self, server, c, status):
        c.command("BGSAVE")
        harness.wait_for(
            status, lambda: server.info("persistence")["rdb_last_bgsave_status"] == status
        )

    def begin(self, server, c):
        c.command("CONFIG", "SET", "save", "3600 1000000")
        os.mkdir(os.path.join(server.dir, "dump.rdb"))
        self.save(server, c, "err")
        refused(c, "MISCONF")

    def end(self, server, c):
        os.rmdir(os.path.join(server.dir, "dump.rdb"))
        self.save(server, c, "ok")
        c.command("CONFIG", "SET", "save", "")


class Disk:
    """The log's disk is full until somebody makes room."""

    word, says = "log", "the append-only file cannot be written (No space left on device)"

    def __init__(self, small):
        self.ballast = os.path.join(small, "ballast")

    def begin(self, _, c):
        with open(self.ballast, "wb", buffering=0) as f:
            try:
                while f.write(bytes(4096)):
                    pass
            except OSError:
                pass
        refused(c, "MISCONF", 1000)

    def end(self, *_):
        os.remove(self.ballast)


def lines(server, since, text):
    return [line for line in server.read_log()[since:].splitlines() if text in line]


def told(server, c, way):
    """One line at the beginning, one at the end, and the doctor's; writes go on."""
    since = len(server.read_log())
    way.begin(server, c)
    harness.wait_for(BEGUN + way.says, lambda: lines(server, since, BEGUN))
    begun = lines(server, since, BEGUN)
    assert len(begun) == 1 and way.says in begun[0] and " # " in begun[0], begun
    doctor = c.command("MEMORY", "DOCTOR").decode()
    assert doctor.startswith("Write commands are refused (") and way.says in doctor, doctor
    way.end(server, c)
    harness.wait_for("a write", lambda: c.command("SET", "after", "x") == "OK")
    over = OVER % way.word
    harness.wait_for(over, lambda: lines(server, since, over))
    assert len(lines(server, since, over)) == 1 == len(lines(server, since, BEGUN))
    assert len(lines(server, since, STILL)) <= 1
    assert "refused" not in c.command("MEMORY", "DOCTOR").decode()


def as_json(server, c):
    c.command("CONFIG", "SET", "log-format", "json")
    since = len(server.read_log())
    Maxmemory().begin(server, c)
    harness.wait_for("its line", lambda: lines(server, since, BEGUN))
    record = json.loads(lines(server, since, BEGUN)[0])
    assert (record["level"], record["limit"]) == ("warning", "maxmemory"), record
    assert record["refused"] > 0, record


def full_disk():
    if os.geteuid() != 0:
        print("skipped: mounting a small file system needs root")
        return
    small = tempfile.mkdtemp(prefix="kvstash-test-small-")
    mount = ["mount", "-t", "tmpfs", "-o", "size=8m", "kvstash-test", small]
    if subprocess.run(mount, check=False).returncode != 0:
        os.rmdir(small)
        print("skipped: mount is not allowed here")
        return
    try:
        with harness.Kvstash("--dir", small, "--appendonly", "yes") as server:
            with server.connect() as c:
                told(server, c, Disk(small))
    finally:
        subprocess.run(["umount", small], check=True)
        os.rmdir(small)


def main():
    with harness.Kvstash(region_size=64 * MIB) as server, server.connect() as c:
        for way in Maxmemory(), MaxmemoryInScripts(), LimitOfRegion(), Region(), Snapshot():
            told(server, c, way)
            c.command("FLUSHALL")
        as_json(server, c)
    full_disk()


harness.run(main)
