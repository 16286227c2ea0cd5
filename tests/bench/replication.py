"""replication.py - scripts/bench replication: how far a replica is behind, what a write costs both
servers, and what a full copy takes.

The lag is told by a key that carries a clock. Each millisecond one client adds the time to a stream
at the primary, between the other writes, and another one waits for it at the replica (XREAD). The
difference is the lag; what both clients wait for is in it."""
import contextlib
import threading
import time

import filled
import servers
import together

RATE = 100000
LOAD = ("-t", "set", "-P", 16, "--rate", RATE)
LAG_GOAL_MS = 50
CPU_GOAL = 0.5  # ours over redis-server's
CLOCK, TICK_S = "clock", 0.001
COPY_RATE = 10000  # writes a second while a full copy is made
LOOK_S = 0.3       # from one look at the memory to the next: they hold the servers up
CALM_S = 2         # of that load before the copy
COPY_S = 600       # no copy takes longer
AT_ONCE = ("--repl-diskless-sync-delay", 0)  # redis-server's copies begin without a pause


@contextlib.contextmanager
def primary_and_replica(kind, *options):
    """Two servers, each on a core of its own, that do not know each other yet."""
    with kind(*options) as primary, kind(*options, cores="1") as replica:
        yield primary, replica
        replica.command("REPLICAOF", "NO", "ONE")


def follow(primary, replica):
    """Returns how long it took until the replica had a copy, and was on the stream."""
    begun = time.monotonic()
    assert replica.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
    while replica.info("replication")["master_link_status"] != "up":
        assert time.monotonic() < begun + COPY_S, "%s: no link" % replica.name
        time.sleep(0.02)
    return time.monotonic() - begun


# ---- lag -------------------------------------------------------------------------------------

class Clock:
    """Until the with-block ends: lag_ms, one figure for each time that has come to the replica."""

    def __init__(self, primary, replica):
        self.primary, self.replica = primary.connect(), replica.connect()
        self.lag_ms, self.ending, self.error = [], False, None
        self.threads = [threading.Thread(target=self.guarded, args=(work,), daemon=True)
                        for work in (self.write, self.read)]

    def guarded(self, work):
        try:
            work()
        except Exception as e:  # told at the end
            self.error = e

    def write(self):
        due = time.monotonic()
        while not self.ending:
            now = time.monotonic_ns()
            self.primary.command("XADD", CLOCK, "MAXLEN", "~", 10000, "*", "at", now)
            due += TICK_S
            time.sleep(max(0, due - time.monotonic()))

    def read(self):
        last = "$"  # times of earlier rounds are still there
        while not self.ending:
            found = self.replica.command("XREAD", "BLOCK", 100, "STREAMS", CLOCK, last)
            now = time.monotonic_ns()
            for last, (_, at) in found[0][1] if found else ():
                self.lag_ms.append((now - int(at)) / 1e6)

    def __enter__(self):
        for t in self.threads:
            t.start()
        return self

    def __exit__(self, *_):
        self.ending = True
        for t in self.threads:
            t.join()
        self.primary.close()
        self.replica.close()
        assert not self.error, self.error


def lag_ms(pair, keys, seconds):
    """p50, p99 and the longest."""
    with Clock(*pair) as clock:
        servers.load(pair[0], *LOAD, "-k", keys, "--seconds", seconds, urgent=True)
    lags = sorted(clock.lag_ms)
    return lags[len(lags) // 2], lags[len(lags) * 99 // 100], lags[-1]


def cost_us(pair, keys, seconds):
    """Processor time of the primary and of the replica for a SET."""
    before = servers.cpu_s(pair[1])
    result, = servers.load(pair[0], *LOAD, "-k", keys, "--seconds", seconds)
    return result["cpu_us"], (servers.cpu_s(pair[1]) - before) * 1e6 / result["commands"]


def stream(out, keys, seconds, rounds):
    out.note("%d SET/s of 64 bytes on %d keys, pipelines of 16, 50 connections; the leader on one "
             "core, the follower and the load generator on the other. The lag is that of a key "
             "with a clock, from the client that writes it to the one that reads it at the "
             "follower, over one run. Processor time: medians of %d rounds of %g s in turn"
             % (RATE, keys, rounds, seconds))
    with primary_and_replica(servers.Kvstash) as ours, \
            primary_and_replica(servers.Redis, *AT_ONCE) as theirs:
        for pair in ours, theirs:
            filled.fill(keys, pair[0])
            follow(*pair)
        both = [lag_ms(pair, keys, rounds * seconds) for pair in (ours, theirs)]
        for what, a, b in zip(("p50", "p99", "longest"), *both):
            out.row("lag, " + what, "ms", a, b, goal=LAG_GOAL_MS if what == "p99" else None)
        both = together.in_turn((ours, theirs), rounds, lambda p: cost_us(p, keys, seconds))
        for what, a, b in zip(("leader", "follower"), *both):
            out.row("a SET, " + what, "us CPU", a, b, ratio_goal=CPU_GOAL)


# ---- a full copy -----------------------------------------------------------------------------

class Memory(threading.Thread):
    """The most that each of the servers takes until close."""

    def __init__(self, pair):
        super().__init__()
        self.pair, self.ending = pair, False
        self.before = [servers.memory_bytes(server) for server in pair]
        self.most = list(self.before)
        self.start()

    def run(self):
        while not self.ending:
            self.most = [max(most, servers.memory_bytes(server))
                         for most, server in zip(self.most, self.pair)]
            time.sleep(LOOK_S)

    def close(self):
        self.ending = True
        self.join()


def copy_of(kind, options, keys):
    """A full copy under writes: its rows' figures."""
    servers.touch_memory(2 * keys)
    with primary_and_replica(kind, *options) as pair:
        filled.fill(keys, pair[0])
        time.sleep(filled.SETTLE_S)
        writes = ("-t", "set", "-k", keys, "--rate", COPY_RATE)
        calm, = servers.load(pair[0], *writes, "--seconds", CALM_S, urgent=True)
        with contextlib.closing(Memory(pair)) as memory, \
                servers.load_meanwhile(pair[0], *writes) as busy:
            before = [servers.cpu_s(server) for server in pair]
            took_s = follow(*pair)
            cpu_s = [servers.cpu_s(server) - was for server, was in zip(pair, before)]
        grown = [(most - was) / 1e6 for most, was in zip(memory.most, memory.before)]
        return (took_s, *cpu_s, *grown, calm["p999_us"] / 1000, busy["p999_us"] / 1000,
                busy["max_us"] / 1000)


def full_copy(out, keys):
    out.note("A full copy of %d keys with values of 64 bytes, under %d SET/s on them: from "
             "REPLICAOF until the follower is on the stream. Memory: the most that is taken beyond "
             "what was there before" % (keys, COPY_RATE))
    ours = copy_of(servers.Kvstash, (), keys)
    theirs = copy_of(servers.Redis, AT_ONCE, keys)
    rows = (("time", "s"), ("leader's processor time", "s CPU"),
            ("follower's processor time", "s CPU"), ("leader's extra memory", "MB"),
            ("follower's memory", "MB"), ("p99.9 of SETs before it", "ms"),
            ("p99.9 of SETs meanwhile", "ms"), ("longest SET meanwhile", "ms"))
    for (what, unit), a, b in zip(rows, ours, theirs):
        out.row("full copy: " + what, unit, a, b)


def run(out, short):
    stream(out, *((100000, 1, 1) if short else (1000000, 10, 5)))
    full_copy(out, 200000 if short else 5000000)
