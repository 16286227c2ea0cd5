#!/usr/bin/python3
"""The advice of docs/memory.md holds: real memory follows maxmemory, whatever the values' sizes.

With --soak it runs one long test instead: a cache with `maxmemory 400mb`, the advised region and
the default save points serves shifting sizes within 512 MB.
"""
import argparse
import itertools
import math
import os
import random
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

MB = 1 << 20
NOISE = random.Random(0).randbytes(MB)
MIXED = 1000, 1.5  # median and sigma of log-normal sizes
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
            assert peak <= 1.05 * limit + 16 and used >= 0.85 * limit
        assert info_mb(server, "mem_fragmentation_counted_for_evict") <= limit / 8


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
    with harness.Kvstash(*options, region_size=482 * MB, saves=True) as s, s.connect() as c:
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
        advised_region_holds_maxmemory()


harness.run(main)
