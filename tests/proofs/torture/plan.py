"""plan.py - what a seed switches on: settings, servers, sizes of the load, and moments.

A seed draws a few things of each kind, not all: features that are always on together hide each
other's faults. A new parameter that changes how data are stored gets a line in one of the tables.
"""
import random

MB = 1 << 20
LOG_BUFFERS = 16 * MB  # they lie in the region
CHANGES = b"changes"  # the key of the change stream
SHARE = 0.25  # of the seeds that have a line of the tables

# Each line has parameters that are set together, and their values. These hold for a whole run, and
# for all its servers: they change what a command does.
FIXED = [
    {"hll-sparse-max-bytes": [0, 200]},
    {"rollback-on-error": ["yes"]},
    {"change-stream": ["changes 0 * A 50", "changes 0 *:1* Av 1000"]},
    {"database-ttl": ["1 1000000 2000000"]},
    {"worker-balance": ["even"]},
    {"io-uring": ["no"]},
    {"offload-workers": [0, 1], "search-indexers": [1, 2]},
    {"ts-compaction-policy": ["avg:10m:0", "twa:30m:1s;max:7m:0"], "ts-retention-policy": [0, 500],
     "ts-duplicate-policy": ["last", "sum"], "ts-encoding": ["compressed", "uncompressed"]},
]
# A moment may also set these while clients write.
CHANGING = [
    {"hash-max-listpack-entries": [0, 4, 5000], "hash-max-listpack-value": [8, 64, 20000]},
    {"zset-max-listpack-entries": [0, 4, 5000], "zset-max-listpack-value": [64, 20000]},
    {"set-max-intset-entries": [0, 4, 9000]},
    {"stream-node-max-entries": [0, 1, 5], "stream-node-max-bytes": [0, 100, 99999]},
    {"cold-compression": ["yes"], "cold-after": [0, 1]},
    {"activedefrag": ["yes"], "active-defrag-ignore-bytes": [1],
     "active-defrag-threshold-lower": [1]},
    {"bf-initial-size": [2, 100], "cf-initial-size": [4, 1024], "cf-max-expansions": [2, 32]},
    {"rdbcompression": ["no", "yes"], "sanitize-dump-payload": ["no", "yes"],
     "rdb-dialect": ["redis", "redis", "valkey"]},
    {"notify-keyspace-events": ["KEA"]},
    {"appendfsync": ["always", "no", "everysec"]},
    {"repl-backlog-size": [16384, 4 * MB], "repl-backpressure": ["no", "yes"]},
]
# These take keys away or refuse them, so a server that only loads a file does not get them.
LIMITS = [
    {"maxmemory": [0, 2 * MB, 6 * MB],
     "maxmemory-policy": ["noeviction", "allkeys-lru", "allkeys-lfu", "allkeys-random",
                          "volatile-ttl", "volatile-lru", "volatile-lfu", "volatile-random"]},
    {"database-limit": ["0 2mb allkeys-lru", "1 1mb volatile-ttl", "0 3mb noeviction"]},
]
# A checking build moves clients between workers at random, or compresses every value at once.
ENVIRONMENT = [{"KVTEST_MOVES": ["2", "20"]}, {"KVTEST_COLD": ["0", "1"]}]
INDEXES = ["FT.CREATE hashes PREFIX 1 hash: SCHEMA a TEXT b TAG 1 NUMERIC SORTABLE m0 TEXT",
           "FT.CREATE documents ON JSON SCHEMA $.s AS s TEXT $.n AS n NUMERIC"]


def options(settings):
    return [word for name, value in settings.items() for word in ("--" + name, value)]


class Plan:
    def __init__(self, seed):
        self.seed, self.rng = seed, random.Random(seed)
        one, chance = self.rng.choice, self.rng.random
        self.shape = one(["single"] * 5 + ["pair"] * 4 + ["cluster"])
        self.settings, self.limits = self._some(FIXED + CHANGING), self._some(LIMITS)
        self.settings.update(shards=one([1, 2, 8, 64]),
                             appendonly=one(["yes", "yes", "no", "auto", "auto"]))
        self.is_default = self.settings["appendonly"] == "auto"
        if self.is_default:  # the default log needs a save point; no run reaches this one
            self.settings["save"] = "86400 1"
        self.environment = self._some(ENVIRONMENT)
        self.workers = one([1, 2, 2, 3])
        self.region_bytes = one([24, 32, 256, 256]) * MB
        if self.has_small_region:  # else the shards' half-empty spans alone would fill it
            self.settings["shards"] = min(self.settings["shards"], 16)
        if self.has_small_region and self.shape == "pair":  # docs/details/gaps.md has the size
            self.region_bytes += LOG_BUFFERS
            self.settings["shards"] = min(self.settings["shards"], 8)
        self.indexes = INDEXES if chance() < SHARE else []
        self.begins_released = chance() < 0.2
        self.clients = one([1, 2, 3])
        self.groups = one([1, 1, 2, 4, 30])  # of commands
        self.keys = one([4, 4, 10, 60])  # of each group
        # One key of each group has a name around the longest that an entry holds, or far above it.
        self.long_key, self.long_key_bytes = one([2, 3, 5]), one([250, 2047, 2048, 8100, 9000])
        self.many = one([600, 600, 3000, 12000])  # the most elements in one command
        # The share of batches that add plain keys. They fill a small region.
        self.ballast = one([0, 0.02, 0.3] if self.has_small_region else [0, 0.02])
        self.has_slow_disk = chance() < 0.3
        # With any limit, RENAME must keep the databases' accounts. No seed reaches this one.
        if seed % 3 == 0 and "database-limit" not in self.limits:
            self.settings["database-limit"] = "0 1gb noeviction"
        # Clients wait for the replica, so workers feed the stream and use its link.
        self.waits = self.shape == "pair" and chance() < 0.5
        if self.shape == "cluster":  # it has one database, and its indexes span the nodes
            self.indexes, self.begins_released = [], False
            for name in "change-stream", "database-ttl", "database-limit":
                self.settings.pop(name, None)
                self.limits.pop(name, None)

    def _some(self, table):
        return {name: value for line in table if self.rng.random() < SHARE
                for name, value in self.values(line).items()}

    def values(self, line):
        return {name: self.rng.choice(among) for name, among in line.items()}

    @property
    def has_small_region(self):
        return self.region_bytes < 100 * MB

    @property
    def has_default_log(self):
        """While appendonly is auto."""
        policy = self.limits.get("maxmemory-policy", "")
        return self.is_default and self.shape != "cluster" and "allkeys" not in policy

    @property
    def evicts_any_key(self):
        return any("allkeys" in str(value) for value in self.limits.values())

    def __str__(self):
        return ", ".join("%s: %s" % item for item in vars(self).items() if item[0] != "rng")
