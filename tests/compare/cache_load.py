"""cache_load.py - what an application does to a server with a memory limit, as batches of requests.

It stores idle keys: strings of mixed sizes, and large values of some types. Later, while it uses
its busy keys all the time, it builds the large values again, and replaces some idle strings by
fresh ones of another size. The data grow only if that is asked for."""
import collections

import contenders
import drawn

LARGE_TYPES = "set", "hash", "list", "zset", "stream", "string", "sparse bitmap"
LARGE_VALUES, LARGE_SHARE = 8, 0.07  # of each type
BUSY_KEYS, BUSY_LARGE_KEYS, BUSY_LARGE_BYTES = 200, 6, 200000
SHORT_TTL_S, LONG_TTL_S = 10000, 100000  # of idle keys, and of the others
BATCH_BYTES = 1 << 18  # clients' buffers count for the limit, so they must stay small
USES = 20  # of each busy key during the work

Key = collections.namedtuple("Key", "role bytes volatile")


class Load:
    """`idle`, `busy` and `work` are lists of batches, to be sent in that order; `use` is the batch
    that uses the busy keys. `keys` has a Key for each name that should exist in the end. `sparse`
    holds the batches of sparse bitmaps."""

    def __init__(self, rng, data_bytes, growth, volatile_share, large_types):
        self.rng, self.volatile_share = rng, volatile_share
        self.keys, self.sparse, self.writes = {}, set(), 0
        large = [self.large_value(kind, i, int(data_bytes * LARGE_SHARE / LARGE_VALUES))
                 for kind in large_types for i in range(LARGE_VALUES)]
        self.idle = large + self.strings("idle", data_bytes * (1 - LARGE_SHARE * len(large_types)),
                                         lambda: min(100000, 1 + int(rng.lognormvariate(7.3, 1.2))))
        self.busy = self.strings("busy", BUSY_KEYS * 100, lambda: 100)
        self.busy += self.strings("large busy", BUSY_LARGE_KEYS * BUSY_LARGE_BYTES,
                                  lambda: BUSY_LARGE_BYTES)
        self.use = contenders.batch(("GETRANGE", name, 0, 0)
                                    for name in self.named("busy") + self.named("large busy"))
        gone = [name for name in self.named("idle") if rng.random() < (0.05 if growth else 0.5)]
        freed, size = sum(self.keys.pop(name).bytes for name in gone), rng.randint(2000, 6000)
        self.work = large + [contenders.batch(("DEL", name) for name in gone)]
        self.work += self.strings("fresh", freed + growth * data_bytes, lambda: size)
        for at in range(len(self.work), 0, -max(1, len(self.work) // USES)):
            self.work.insert(at, self.use)

    def named(self, role):
        return [name for name, key in self.keys.items() if key.role == role]

    def strings(self, role, total, draw_size):
        batches, stored = collections.defaultdict(list), 0
        while stored < total:
            self.writes += 1
            name, size = "%s:%d" % (role, self.writes), draw_size()
            key = self.keys[name] = Key(role, size, self.rng.random() < self.volatile_share)
            ttl = ("EX", SHORT_TTL_S if role == "idle" else LONG_TTL_S) if key.volatile else ()
            batches[stored // BATCH_BYTES].append(("SET", name, drawn.text(self.rng, size), *ttl))
            stored += size
        return [contenders.batch(commands) for commands in batches.values()]

    def large_value(self, kind, number, size):
        """The batch that deletes and builds it."""
        name = "%s:%d" % (kind, number)
        if kind == "sparse bitmap":
            commands, size = [("SETBIT", name, self.rng.getrandbits(27), 1) for _ in range(4)], 4
        else:
            element = drawn.log_uniform(self.rng, 80, 1000)
            commands = drawn.Shape(kind, size // element, element, element).commands(name, self.rng)
        self.keys[name] = Key("rebuilt", size, False)
        batch = contenders.batch([("DEL", name), *commands])
        if kind == "sparse bitmap":
            self.sparse.add(batch)
        return batch
