#!/usr/bin/python3
"""Takes a large server through a full sync, a save, a worker's death, an upgrade and a mass expiry,
while clients write on all its workers. No client may get an error or lose a write, one full sync
must be enough, and in the end the replica must have the same digest.

With several sizes, a step may take at most 1.2 times as much processor time for each megabyte as
with the first size. The run needs 2.4 times the largest size in memory, and twice on the disk."""
import argparse
import contextlib
import os
import signal
import sys
import time

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.abspath(__file__ + "/../../lib"))
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402
import servers  # noqa: E402
import successor  # noqa: E402

KEY_BYTES = 40  # beside the value
GROWTH = 1.2
STEP_S = 1800
LEAST_S = 0.02  # a process that has ended counts in clock ticks, for user and system time each


class Server(successor.Upgradable):
    """The benchmark's values would compress to almost nothing, and so spare disk and network."""

    processes = servers.Kvstash.processes

    def __init__(self, megabytes, workers):
        super().__init__("--worker-balance", "even", "--rdbcompression", "no", workers=workers,
                         region_size=(megabytes * 3 // 2 + 4096) << 20, check=False)


def wait_for(what, condition):
    """Asks less often the longer it takes, because the questions count as the server's time."""
    since = time.monotonic()
    while not condition():
        assert time.monotonic() - since < STEP_S, "not within %d s: %s" % (STEP_S, what)
        time.sleep(min(0.2, 0.005 + (time.monotonic() - since) / 50))


class Soak:
    def __init__(self, primary, replica, keys):
        self.primary, self.replica, self.keys = primary, replica, keys
        self.costs, self.count, self.longest_s = {}, 0, 0

    def increment(self, connection, _):
        since = time.monotonic()
        self.count += 1
        assert connection.command("INCR", "counter") == self.count
        self.longest_s = max(self.longest_s, time.monotonic() - since)
        time.sleep(0.005)

    def await_replica(self):
        offset = int(self.primary.info("replication")["master_repl_offset"])

        def has_it():
            info = self.replica.info("replication")
            return info["master_link_status"] == "up" and int(info["slave_repl_offset"]) >= offset

        wait_for("the replica catches up", has_it)

    def spent_s(self):
        return (servers.spent_ns(self.primary) + servers.spent_ns(self.replica)) / 1e9

    @contextlib.contextmanager
    def step(self, name):
        before_s, since, self.longest_s = self.spent_s(), time.monotonic(), 0
        yield
        self.await_replica()
        self.costs[name] = max(LEAST_S, self.spent_s() - before_s)
        print("  %-16s %7.2f s CPU %7.2f s elapsed; a writer waited up to %.0f ms"
              % (name, self.costs[name], time.monotonic() - since, self.longest_s * 1e3),
              flush=True)

    def steps(self):
        primary = self.primary
        with self.step("full sync"):
            assert self.replica.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
            self.await_replica()
        with self.step("save"), primary.connect(timeout=STEP_S) as c:
            assert c.command("SAVE") == "OK"
        os.unlink(primary.dir + "/dump.rdb")
        with self.step("worker's death"):
            pid = pair.pids(primary)["worker0"]
            os.kill(pid, signal.SIGKILL)
            wait_for("its successor", lambda: harness.state_of(pid) == "X"
                     and pair.pids(primary).get("worker0", pid) != pid)
        successor.make(primary.dir + "/next")
        primary.replace(primary.dir + "/next")
        with self.step("upgrade"):
            primary.process.send_signal(signal.SIGUSR2)
            wait_for("the upgrade", lambda: successor.TOOK_OVER in primary.read_log())
        assert successor.NEXT in primary.command("INFO", "server").decode()
        primary.command("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        servers.load(primary, "-n", self.keys // 2, "-k", self.keys, "-c", 1, "-P", 500,
                     "--seed", 2, "PEXPIRE", "key:__rand_int__", 1)
        self.await_replica()
        with self.step("mass expiry"):
            primary.command("DEBUG", "SET-ACTIVE-EXPIRE", 1)
            wait_for("the expiry", lambda: "expires=0," in primary.info("keyspace")["db0"])
        assert int(primary.info("stats")["expired_keys"]) > self.keys // 4

    def compare(self):
        self.await_replica()
        with self.primary.connect(timeout=STEP_S) as a, self.replica.connect(timeout=STEP_S) as b:
            a.send("DEBUG", "DIGEST")
            digest = b.command("DEBUG", "DIGEST")
            assert a.read() == digest and isinstance(digest, str), "the digests differ"
            assert int(b.command("GET", "counter")) == self.count
        assert self.primary.read_log().count("is starting a full sync") == 1
        print("  equal digests: %s" % digest, flush=True)


def soak(megabytes, options):
    keys = (megabytes << 20) // (options.value_bytes + KEY_BYTES)
    data = "-k", keys, "-d", options.value_bytes
    with Server(megabytes, options.workers) as primary, \
            Server(megabytes, options.workers) as replica:
        servers.load(primary, "-t", "fill", *data, "-c", 2, "-P", 100)
        print("%d keys, %s" % (keys, primary.info("memory")["used_memory_human"]), flush=True)
        run = Soak(primary, replica, keys)
        with servers.load_meanwhile(primary, "-t", "set", *data, "-c", options.workers,
                                    "--rate", options.rate) as load:
            with harness.Beside(primary, run.increment):
                run.steps()
        assert load["errors"] == 0, load
        run.compare()
    return run.costs


def main():
    parser = argparse.ArgumentParser(prog="scripts/soak-large", description=__doc__)
    parser.add_argument("megabytes", type=int, nargs="+", help="of data, such as: 800 8000")
    parser.add_argument("--workers", type=int, default=64, help="of each server (default 64)")
    parser.add_argument("--value-bytes", type=int, default=1000, help="(default 1000)")
    parser.add_argument("--rate", type=int, default=5000, help="SETs a second (default 5000)")
    options = parser.parse_args()
    if min(*options.megabytes, options.workers, options.value_bytes, options.rate) < 1:
        parser.error("all numbers must be at least 1")
    first, *others = options.megabytes
    base = soak(first, options)
    for megabytes in others:
        ratios = {name: s / base[name] for name, s in soak(megabytes, options).items()}
        print("  beside %d MB: %s" % (first, ", ".join("%s %.1f" % r for r in ratios.items())))
        assert max(ratios.values()) <= GROWTH * megabytes / first, "a step grows too fast"


harness.run(main)
