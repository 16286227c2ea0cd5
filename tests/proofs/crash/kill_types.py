#!/usr/bin/python3
"""kill_types.py [--deaths N] [--workers N] [--connections N] [--seed N] - workers are killed under
a load of all data types, and nothing is lost or half done.

Each connection has keys of its own and sends transactions of random commands, which also count
themselves: so a connection whose worker dies connects again and learns whether its last one was
done. What was done is done by redis-server, too, with equal replies. In the end both servers have
the same keys and values, and the region check finds nothing.
"""
import argparse
import os
import random
import signal
import sys
import threading
import time

sys.dont_write_bytecode = True

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import seeds  # noqa: E402
import keyspace  # noqa: E402
import workers  # noqa: E402

COMMANDS = 12  # in one transaction, at most
WORDS = 3000  # members and elements to draw from: large values, and many that are there already


class Load(threading.Thread):
    """One connection: its transactions, to both servers."""

    def __init__(self, number, ours, theirs, seed):
        super().__init__(daemon=True)
        self.ours, self.theirs = ours, theirs
        self.rng = random.Random("%d/%d" % (seed, number))
        self.prefix = "c%d:" % number
        self.done = self.entry = self.disconnects = 0
        self.ending, self.error = False, None

    def command(self):
        rng, key = self.rng, lambda kind: self.prefix + kind + str(rng.randrange(3))
        some = ["w%d" % rng.randrange(WORDS) for _ in range(rng.choice([1, 1, 5, 100]))]
        scored = [x for w in some for x in (rng.randrange(1000), w)]
        self.entry += 1
        word, end, stream = some[0], rng.choice(["LEFT", "RIGHT"]), self.prefix + "stream"
        return rng.choice(
            [
                ("RPUSH", key("list"), *some, "x" * rng.choice([3, 3, 9000])),
                ("LMOVE", key("list"), key("list"), end, rng.choice(["LEFT", "RIGHT"])),
                ("LREM", key("list"), rng.randrange(-2, 3), word),
                ("LTRIM", key("list"), 0, 2000),
                ("SADD", key("set"), *some),
                ("SREM", key("set"), *some),
                ("SUNIONSTORE", key("set"), key("set"), key("set")),
                ("SINTERSTORE", key("set"), key("set"), key("set")),
                ("ZADD", key("zset"), *scored),
                ("ZREM", key("zset"), *some),
                ("ZINCRBY", key("zset"), 7, word),
                ("ZPOPMIN", key("zset"), rng.randrange(20)),
                ("ZUNIONSTORE", key("zset"), 2, key("zset"), key("set")),
                ("HSET", key("hash"), *[x for w in some for x in (w, w * 3)]),
                ("HDEL", key("hash"), *some),
                ("XADD", stream, "%d-1" % self.entry, "f", word),
                ("XADD", stream, "MAXLEN", 900, "%d-2" % self.entry, "f", "v", "g", "w"),
                ("XDEL", stream, "%d-1" % (self.entry - rng.randrange(50))),
                ("XGROUP", "CREATE", stream, "g%d" % rng.randrange(3), 0, "MKSTREAM"),
                ("SETRANGE", key("string"), rng.randrange(30000), word),
                ("PFADD", key("count"), *some),
                ("GEOADD", key("place"), rng.randrange(180), rng.randrange(80), word),
                ("SORT", key("set"), "ALPHA", "LIMIT", 0, 50, "STORE", key("list")),
                ("DEL", key(rng.choice(["list", "set", "zset", "hash", "string"]))),
            ]
        )

    def was_done(self, transaction):
        """The last transaction's replies, or None: it was done, and they are lost."""
        while True:
            try:
                if self.connection is None:
                    self.connection = self.ours.connect()
                    if int(self.connection.command("GET", self.prefix + "done") or 0) > self.done:
                        return None
                return self.connection.pipeline(transaction)[-1]
            except (ConnectionError, EOFError) as e:
                self.connection = None
                self.disconnects += 1
                assert self.ours.is_running(), e

    def run(self):
        try:
            self.connection, model = self.ours.connect(), self.theirs.connect()
            while not self.ending:
                commands = [self.command() for _ in range(self.rng.randrange(1, COMMANDS))]
                transaction = [("MULTI",), *commands, ("INCR", self.prefix + "done"), ("EXEC",)]
                replies, wanted = self.was_done(transaction), model.pipeline(transaction)[-1]
                for command, a, b in zip(commands, replies or [], wanted):
                    assert a == b, "%.200r: %.200r instead of %.200r" % (command, a, b)
                self.done += 1
        except Exception as e:  # told by the main thread
            self.error = e


def kill(server, loads, deaths, rng):
    for _ in range(deaths):
        time.sleep(rng.random() * 0.1)
        harness.wait_for("all serve", lambda: len(workers.all_of(server)) >= server.workers)
        os.kill(rng.choice(workers.all_of(server)), signal.SIGKILL)
        for load in loads:
            assert not load.error, load.error


def main():
    p = argparse.ArgumentParser(description="Kills workers under a load of all data types.")
    p.add_argument("--deaths", type=int, default=500)
    p.add_argument("--workers", type=int, default=4)
    p.add_argument("--connections", type=int, default=8)
    p.add_argument("--seed", type=int, default=seeds.SEED)
    args = p.parse_args()
    kvstash = harness.Kvstash(workers=args.workers, region_size=1 << 30)
    with harness.Redis() as theirs, kvstash as ours:
        ours.spread_clients()
        loads = [Load(n, ours, theirs, args.seed) for n in range(args.connections)]
        for load in loads:
            load.start()
        kill(ours, loads, args.deaths, random.Random(args.seed))
        for load in loads:
            load.ending = True
        for load in loads:
            load.join(harness.REPLY_S)
            assert not load.error and not load.is_alive(), load.error
        found = keyspace.differences(ours, theirs)
        assert not found, found[:5]
        ours.check_region()
        done, lost = (sum(getattr(x, name) for x in loads) for name in ("done", "disconnects"))
    counts = (args.seed, args.deaths, done, lost)
    print("seed %d: %d deaths, %d transactions, %d connections lost" % counts)


harness.run(main)
