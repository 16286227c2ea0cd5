#!/usr/bin/python3
"""The advice of docs/cache.md holds: real memory follows maxmemory, for values of any size.

With --soak it runs one long test instead: a cache with `maxmemory 400mb`, the default region and
the default save points serves shifting sizes within 512 MB.
"""
import argparse
import contextlib
import itertools
import math
import os
import random
import re
import shutil
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

MB = 1 << 20
NOISE = random.Random(0).randbytes(MB)
MIXED = 1000, 1.5  # median and sigma of log-normal sizes
LARGE = 6000, 0.25
SMALL = 32  # MB of maxmemory
SHIFTING = (300, 0.25), (1500, 0.25), (6000, 0.25), (600, 0.25), MIXED


def real_mb(server):
    """The region's pages, and the private pages of all processes."""
    total = os.stat(server.region).st_blocks * 512
    for pid in server.process.pid, *harness.children_of(server.process.pid):
        try:
            with open("/proc/%d/smaps_rollup" % pid, encoding="ascii") as f:
                total += sum(int(x.split()[1]) << 10 for x in f if x.startswith("Pss_Anon:"))
        except (FileNotFoundError, ProcessLookupError):
            continue  # it has just ended
    return total / MB


def info_mb(server, field):
    return int(server.info("memory")[field]) / MB


class Writer:
    def __init__(self, connection):
        self.connection, self.chance, self.keys = connection, random.Random(1), 0

    def store_megabyte(self, sizes, hashes=False):
        """Writes new keys, and reads the last one. False: a write was refused."""
        commands, left = [], MB
        while left > 0:
            value = NOISE[:1 + int(self.chance.lognormvariate(math.log(sizes[0]), sizes[1]))]
            left -= len(value)
            self.keys += 1
            key = b"key:%d" % self.keys
            commands.append(("HSET", key, "f", value) if hashes else ("SET", key, value))
        commands.append(("HGET", key, "f") if hashes else ("GET", key))
        replies = self.connection.pipeline(commands)
        errors = [r.text for r in replies if isinstance(r, harness.Error)]
        assert all(e.startswith("OOM") for e in errors) and replies[-1] in (value, None), errors[:1]
        return not errors


def cache_stays_near_maxmemory():
    limit, peak = 80, 0
    options = "--maxmemory", limit * MB, "--maxmemory-policy", "allkeys-lru"
    with harness.Kvstash(*options) as server, server.connect() as c:
        writer = Writer(c)
        for sizes, hashes in (MIXED, False), ((600, 0.25), False), ((6000, 0.25), True):
            for _ in range(limit):
                assert writer.store_megabyte(sizes, hashes)
                peak = max(peak, real_mb(server))
            used = info_mb(server, "used_memory")
            print("sizes %s: %.0f MB used, %.1f MB at the peak" % (sizes, used, peak))
            assert peak <= 1.05 * limit + 20 and used >= 0.85 * limit
        assert info_mb(server, "mem_fragmentation_counted_for_evict") <= limit / 8


@contextlib.contextmanager
def full_cache(*options):
    options += "--maxmemory", SMALL * MB, "--maxmemory-policy", "allkeys-lru"
    with harness.Kvstash(*options) as server, server.connect() as c:
        writer = Writer(c)
        while info_mb(server, "used_memory") < SMALL - 4:  # nothing is evicted yet
            assert writer.store_megabyte(LARGE)
        yield server, writer


@contextlib.contextmanager
def slow_snapshot(server, *command):
    """The snapshot that the command starts hardly advances until the block ends."""
    def runs():
        return server.info("persistence")["current_save_keys_total"] != "0"

    server.command("CONFIG", "SET", "rdb-key-save-delay", 50000)
    with server.connect() as c:
        c.send(*command)
        harness.wait_for("the snapshot point", runs)
        yield
        assert runs(), "the snapshot has ended too soon"
        server.command("CONFIG", "SET", "rdb-key-save-delay", 0)
        harness.wait_for("the end of the snapshot", lambda: not runs())


def await_housekeeper(server):
    """Its order to slow writers expires if it stands still, as it may on a busy machine."""
    pid = re.match(r"pid=(\d+)", server.info("processes")["housekeeper"])[1]

    def sleeps():
        with open("/proc/%s/status" % pid, encoding="ascii") as f:
            return int(re.search(r"^voluntary_ctxt_switches:\s*(\d+)", f.read(), re.M)[1])

    before = sleeps()
    harness.wait_for("a turn of the housekeeper", lambda: sleeps() > before)


def slow_save_slows_writers():
    """Old versions take their 8 MB, and then grow by only 2.5 MB a second."""
    with full_cache() as (server, writer):
        digest = server.command("DEBUG", "DIGEST")
        with slow_snapshot(server, "BGSAVE"):
            while info_mb(server, "used_memory") < SMALL + 8:
                assert writer.store_megabyte(LARGE), "a write was refused"
            assert real_mb(server) <= 1.1 * SMALL + 32, real_mb(server)
            began = time.monotonic()
            for _ in range(8):
                await_housekeeper(server)
                assert writer.store_megabyte(LARGE), "a write was refused"
            assert time.monotonic() - began > 1.5, "the writer was not slowed down"
            old = info_mb(server, "mem_not_counted_for_evict")
            assert info_mb(server, "used_memory") - old >= 0.95 * SMALL, "the cache has shrunk"
        loaded = harness.Kvstash()
        shutil.copy(os.path.join(server.dir, "dump.rdb"), loaded.dir)
    with loaded:
        assert loaded.command("DEBUG", "DIGEST") == digest


def many_writers_share_the_bound():
    """40 clients would store 16 MB a second even if each could write only once in 50 ms. The
    snapshot hardly advances until they are slowed, and then frees 4 MB a second."""
    with full_cache() as (server, writer), contextlib.ExitStack() as stack:
        clients = [stack.enter_context(server.connect()) for _ in range(40)]
        server.command("CONFIG", "SET", "rdb-key-save-delay", 50000)
        server.command("BGSAVE")
        harness.wait_for("the snapshot point",
                         lambda: server.info("persistence")["current_save_keys_total"] != "0")
        for turn in range(30):
            if info_mb(server, "writes_slowed_for_snapshots") > 0:
                server.command("CONFIG", "SET", "rdb-key-save-delay", 1500)
            await_housekeeper(server)
            for n, c in enumerate(clients):
                c.send("SET", "%d:%d" % (turn, n), NOISE[:20000])
            assert [c.read() for c in clients] == ["OK"] * len(clients)
            assert info_mb(server, "mem_not_counted_for_evict") <= 14
        assert info_mb(server, "writes_slowed_for_snapshots") > 0
        server.command("CONFIG", "SET", "rdb-key-save-delay", 0)


def store_with_room_is_not_slowed():
    for policy in "noeviction", "volatile-lru", "allkeys-lru":
        with full_cache() as (server, writer):
            server.command("CONFIG", "SET", "maxmemory-policy", policy)
            with slow_snapshot(server, "BGSAVE"):
                again = Writer(writer.connection)  # the same keys and sizes
                while again.keys < writer.keys - 200:
                    assert again.store_megabyte(LARGE), "a write was refused"
                assert info_mb(server, "mem_not_counted_for_evict") > SMALL / 2
            assert info_mb(server, "writes_slowed_for_snapshots") == 0


def first_replica_takes_little_memory():
    with harness.Kvstash("--repl-backlog-size", MB, workers=8, region_size=96 * MB) as server:
        before = real_mb(server)
        with harness.Kvstash("--replicaof", "127.0.0.1", server.port) as replica:
            harness.wait_for("the sync", lambda: replica.info()["master_link_status"] == "up")
            assert real_mb(server) < before + 16


def large_values_reuse_their_buffers():
    with harness.Kvstash() as server, server.connect() as c:
        before = real_mb(server)
        for turn in range(40):
            value = NOISE * (3 + turn % 3)
            assert c.pipeline([("DEL", "k"), ("RPUSH", "k", value)])[1] == 1
            assert c.command("LRANGE", "k", 0, 0) == [value]
            assert real_mb(server) - info_mb(server, "allocator_resident") < before + 32


def stream_of_full_sync_displaces_no_key():
    with full_cache("--repl-backlog-size", MB) as (server, writer), server.connect() as replica:
        replica.send("PSYNC", "?", "-1")  # and reads nothing
        harness.wait_for("the transfer", lambda: "send_bulk" in str(server.info("replication")))
        for _ in range(SMALL // 2):
            assert writer.store_megabyte(LARGE)
        harness.wait_for("the stream", lambda: info_mb(server, "mem_replication_backlog") >= 16)
        assert info_mb(server, "used_memory_dataset") >= 0.9 * SMALL
        assert server.info("replication")["connected_slaves"] == "1"


def snapshot_costs_no_volatile_key():
    with full_cache() as (server, writer):
        server.command("CONFIG", "SET", "maxmemory-policy", "volatile-lru")
        with slow_snapshot(server, "BGSAVE"):
            server.command("SET", "session", "x", "EX", 3600)
            again = Writer(writer.connection)  # the same keys and sizes
            for _ in range(SMALL // 2):
                assert again.store_megabyte(LARGE), "a write was refused"
        assert os.path.exists(os.path.join(server.dir, "dump.rdb"))
        assert server.command("DBSIZE") == writer.keys + 1


def advised_region_holds_maxmemory():
    limit = 96
    with harness.Kvstash("--maxmemory", limit * MB, region_size=(limit * 9 // 8 + 32) * MB) as s:
        with s.connect() as c:
            writer = Writer(c)
            while writer.store_megabyte(MIXED):
                pass
        assert info_mb(s, "used_memory") >= 0.98 * limit, s.info("memory")


def soak(seconds, rate):
    options = "--maxmemory", "400mb", "--maxmemory-policy", "allkeys-lru"
    with harness.Kvstash(*options, region_size=None, saves=True) as s, s.connect() as c:
        writer, peak, end = Writer(c), 0, time.monotonic() + seconds
        for sizes in itertools.cycle(reversed(SHIFTING)):
            for _ in range(450):
                began = time.monotonic()
                if began > end:
                    break
                assert writer.store_megabyte(sizes), "a write was refused"
                peak = max(peak, real_mb(s))
                time.sleep(max(0, began + 1 / rate - time.monotonic()))
            saves = s.info("persistence")
            print("sizes %s: %.0f MB used, %.0f MB real, %.0f MB at the peak; %s snapshots" % (
                sizes, info_mb(s, "used_memory"), real_mb(s), peak, saves["rdb_saves"]), flush=True)
            assert peak <= 512 and saves["rdb_last_bgsave_status"] == "ok"
            if time.monotonic() > end:
                break
        c.command("CONFIG", "SET", "save", "")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--soak", type=float, nargs="?", const=600, metavar="SECONDS",
                        help="run the long test (default: 600 seconds)")
    parser.add_argument("--rate", type=float, default=15, metavar="MB",
                        help="that it writes each second (default: 15)")
    args = parser.parse_args()
    if args.soak:
        soak(args.soak, args.rate)
    else:
        cache_stays_near_maxmemory()
        slow_save_slows_writers()
        many_writers_share_the_bound()
        store_with_room_is_not_slowed()
        first_replica_takes_little_memory()
        large_values_reuse_their_buffers()
        stream_of_full_sync_displaces_no_key()
        snapshot_costs_no_volatile_key()
        advised_region_holds_maxmemory()


harness.run(main)
