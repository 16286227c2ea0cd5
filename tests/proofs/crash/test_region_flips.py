#!/usr/bin/python3
"""test_region_flips.py [FLIPS] - drawn bits of the region's structures flip, and a client goes on.

Each flip must end unharmed or cured: without the judge's help, the server comes to take writes, to
have the right data, and to save them. Nothing hangs, and no save or rewrite makes a file worse; a
second server loads each snapshot. The load writes what the keys have already, so memory and files
must always come to one digest. Half of the flips meet a server with an append-only file, which
repairs itself. The others meet one with snapshots alone. A server is restarted if it asks for that.

docs/details/gaps.md names the parts of the region that have no protection, and get no flips.
"""
import collections
import contextlib
import glob
import os
import random
import re
import shutil
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import crashes  # noqa: E402
import harness  # noqa: E402
import region_bits  # noqa: E402

SHARDS, LARGE_DB, SMALL_KEYS, MEMBERS = 4, 1, 600, 450
FLIPS_A_SERVER = 25
FAR_MS = 4102444800000


def small_value(i):
    key = "key%d" % i
    return [("DEL", key), [("SET", key, "v" * (i % 90)), ("SET", key, i, "PXAT", FAR_MS),
                           ("HSET", key, "a", i, "b", "x"), ("SADD", key, i, i + 1)][i % 4]]


def large_values(n):
    members = ["m%d-%d" % (n, i) for i in range(MEMBERS)]
    return [("HSET", "hash%d" % n, *(w for m in members for w in (m, m * 18))),
            ("ZADD", "zset%d" % n, *(w for i, m in enumerate(members) for w in (i, m))),
            ("RPUSH", "list%d" % n, *(m * 12 for m in members)),
            *(("XADD", "stream%d" % n, "%d-1" % i, "f", members[i] * 20) for i in range(1, 120)),
            ("SET", "string%d" % n, "".join(m * 16 for m in members))]


def load():
    """Transactions that change nothing in the end."""
    commands = [("SELECT", 0)]
    for i in random.sample(range(SMALL_KEYS), 30):
        commands += [("MULTI",), *small_value(i), ("EXEC",), ("DUMP", "key%d" % (i + 1))]
    commands.append(("SELECT", LARGE_DB))
    for n in random.sample(range(SHARDS), 2):
        i = random.randrange(MEMBERS)
        member = "m%d-%d" % (n, i)
        commands += [
            ("MULTI",), ("HDEL", "hash%d" % n, member), ("HSET", "hash%d" % n, member, member * 18),
            ("ZREM", "zset%d" % n, member), ("ZADD", "zset%d" % n, i, member), ("EXEC",),
            ("LSET", "list%d" % n, i, member * 12), ("LINDEX", "list%d" % n, i // 2),
            ("XRANGE", "stream%d" % n, i // 4, "+", "COUNT", 2),
            ("SETRANGE", "string%d" % n, 0, "m"), ("GETRANGE", "string%d" % n, i * 90, i * 90 + 9)]
    return commands


class Judge:
    def __init__(self, server, has_log, reader):
        self.server, self.has_log, self.reader = server, has_log, reader
        self.restarts, self.last_read = 0, None
        with server.connect() as c:
            c.pipeline([command for i in range(SMALL_KEYS) for command in small_value(i)])
            c.pipeline([("SELECT", LARGE_DB), *(v for n in range(SHARDS) for v in large_values(n))])
            self.digest = c.command("DEBUG", "DIGEST")
            assert c.command("SAVE") == "OK"

    def ask(self, *commands):
        """The last reply; None if the worker crashed. A hang ends the test with a timeout."""
        with contextlib.suppress(EOFError, ConnectionError), self.server.connect(False) as c:
            return c.pipeline(commands)[-1]
        return None

    def info(self):
        found = []

        def answers():
            with contextlib.suppress(EOFError, ConnectionError):
                found.append(self.server.info("server", "persistence"))
            return found

        harness.wait_for("an answer to INFO", answers)
        return found[0]

    @contextlib.contextmanager
    def worker_at_rest(self):
        """So its journal is not in use."""
        pid = int(re.search(r"pid=(\d+)", self.server.info("processes")["worker0"])[1])
        harness.stop_at_rest(pid)
        try:
            yield
        finally:
            os.kill(pid, signal.SIGCONT)

    def flip(self):
        with region_bits.Region(self.server.region) as region:
            fields = region.structures(random.randrange(SHARDS), LARGE_DB)
            kind = random.choice(sorted(fields))
            field = random.choice(fields[kind])
            # higher bits of an offset all lead out of the region
            bit = random.choice(field.bits[:24] if random.random() < 0.5 else field.bits)
            with self.worker_at_rest() if kind == "journal" else contextlib.nullcontext():
                region.flip(field.at, bit)
        harness.remarks = collections.deque(["%s at %x, bit %d" % (kind, field.at, bit)], maxlen=9)

    def wait_for_rest(self):
        harness.wait_for("the end of the snapshot", lambda: not any(
            value == "1" for name, value in self.info().items() if name.endswith("_in_progress")))

    def check_snapshot(self):
        with open(os.path.join(self.server.dir, "dump.rdb"), "rb") as f:
            stat = os.fstat(f.fileno())
            if (stat.st_ino, stat.st_mtime_ns) == self.last_read:
                return
            self.last_read = stat.st_ino, stat.st_mtime_ns
            with open(os.path.join(self.reader.dir, "dump.rdb"), "wb") as copy:
                shutil.copyfileobj(f, copy)
        assert self.reader.command("DEBUG", "RELOAD", "NOSAVE") == "OK", "the snapshot is damaged"
        assert self.reader.command("DEBUG", "DIGEST") == self.digest, "the snapshot has other data"

    def restart(self):
        kept = os.path.join(self.server.dir, "dump.rdb.kept-*")
        if random.random() < 0.5:
            self.server.kill_everything()
        else:
            self.server.process.terminate()
            status = self.server.wait_end()
            assert status == os.path.exists(os.path.join(self.server.dir, "kvstash.salvaged"))
        self.server.start()
        assert glob.glob(kept), "no file has the readable keys"
        for path in glob.glob(kept):
            os.unlink(path)
        harness.wait_for("the end of the notice", lambda: "region_data_loss" not in self.info())

    def takes_writes(self):
        replies = []
        with contextlib.suppress(EOFError, ConnectionError), self.server.connect(False) as c:
            replies = c.pipeline([w for i in range(40) for w in small_value(i)[1:]])
        errors = [reply.text for reply in replies if isinstance(reply, harness.Error)]
        if any("accepts writes again after a restart" in text for text in errors):
            self.server.kill_everything()
            self.server.start()
            self.restarts += 1
        return replies and not errors

    def is_well(self):
        info = self.info()
        if info["region_damaged"] == "1" and not self.has_log:
            self.restart()
            self.restarts += 1
        elif info["region_damaged"] == "1" or info["loading"] == "1":
            return False
        saved = self.ask(("SAVE",)) == "OK"
        self.check_snapshot()
        return saved and self.takes_writes() and self.ask(("DEBUG", "DIGEST")) == self.digest

    def judge_flip(self):
        self.wait_for_rest()
        repairs, self.restarts = self.info()["region_repairs"], 0
        self.flip()
        self.ask(*load())
        self.ask(("BGREWRITEAOF",) if self.has_log else ("BGSAVE",), *load())
        self.wait_for_rest()
        self.check_snapshot()
        harness.wait_for("a save, writes, and the right data", self.is_well, harness.STOP_S)
        cured = self.restarts or self.info()["region_repairs"] != repairs
        # Only now: this also ends what the flip has left, so that the next one comes alone.
        command = ("DEBUG", "LOADAOF") if self.has_log else ("DEBUG", "RELOAD", "NOSAVE")
        harness.wait_for("the load", lambda: self.ask(command) == "OK", harness.STOP_S)
        harness.wait_for("the right data from the files",  # a late repair may still be loading
                         lambda: self.ask(("DEBUG", "DIGEST")) == self.digest, harness.STOP_S)
        return "cured" if cured else "unharmed"


def judge_flips(flips, reader):
    ends = collections.Counter()
    crashes.expect("SIGSEGV|SIGBUS|SIGFPE|ASSERTION FAILED|made no progress", times=crashes.LINES)
    each = min(FLIPS_A_SERVER, (flips + 1) // 2)
    for first in range(0, flips, each):
        has_log = first // each % 2 == 0
        options = ("--appendonly", "yes" if has_log else "no", "--shards", SHARDS, "--databases", 2,
                   "--crash-log-enabled", "no", "--worker-timeout", 1000)
        with harness.Kvstash(*options, workers=1, check=False, saves=True) as server:
            judge = Judge(server, has_log, reader)
            for _ in range(min(each, flips - first)):
                ends[judge.judge_flip()] += 1
            server.kill_everything()
            server.stop = lambda: None
        print("%d flips: %d unharmed, %d cured" % (ends.total(), ends["unharmed"], ends["cured"]),
              flush=True)
    assert ends["cured"] > 0, "no flip has hit anything: has the layout changed?"


def main():
    with harness.Kvstash("--shards", SHARDS, "--databases", 2, workers=1) as reader:
        judge_flips(harness.number(40), reader)


harness.run(main)
