#!/usr/bin/python3
"""Clients see what a server with one thread could have answered, whatever happens to its processes.

    tests/proofs/histories/test_histories.py [OPERATIONS] [MODE ...] [seed=N]

In each round, clients send random commands, transactions and scripts on a few keys, while processes
are killed and stopped and the server is upgraded. Then linearizable.py judges the replies, and
service.py the waits and the lost connections. Replica and log must have the primary's data, and no
process may have died by itself. Rounds go through MODES in turn.

The checking build runs with low thresholds, so that values of a few dozen elements take the ways of
long commands. The seed decides what a round sends; the order of events is the machine's.
"""
import collections
import contextlib
import dataclasses
import itertools
import os
import random
import re
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import deaths  # noqa: E402
import harness  # noqa: E402
import linearizable  # noqa: E402
import recording  # noqa: E402
import service  # noqa: E402
import workload  # noqa: E402
from operations import LIBRARY  # noqa: E402

harness.KVSTASH = os.path.join(
    harness.TOP, os.environ.get("KVSTASH_CHECK", "build-check"), "kvstash"
)
SIZE = 60  # elements of a large value
LONG_FROM = (2, 10, 40)  # elements; each round draws one (runtime/long/exec_threshold.h)
PACKED = ("hash-max-listpack-entries", "set-max-intset-entries", "zset-max-listpack-entries")
CLIENTS = 5
ROUND = 2500  # operations, at most
PER_SECOND = {"kill": 6, "stop": 3, "upgrade": 0.7, "save": 1, "pause": 1, "squeeze": 10}
USUAL = ("kill", "stop", "upgrade", "save", "pause")


@dataclasses.dataclass
class Mode:
    disturbances: tuple = USUAL
    log: bool = True  # with the append-only file and a replica; without them commits differ
    expiry: bool = False
    repeaters: bool = False  # three more clients repeat long operations
    full: bool = False  # the region is full most of the time
    share: float = 1  # of a round's usual operations


MODES = {
    "log": Mode(),
    "no-log": Mode(("kill", "stop", "upgrade", "pause"), log=False),
    "full": Mode(("kill", "upgrade", "squeeze"), log=False, full=True, share=0.5),
    "expiry": Mode(expiry=True),
    "turns": Mode((), repeaters=True, share=0.2),
}


class Round:
    def __init__(self, mode, seed, stack):
        self.mode, self.seed, self.rng = mode, seed, random.Random(seed)
        families = self.rng.sample(sorted(workload.COMMANDS), self.rng.choice((1, 2, 2, 3)))
        self.workload = workload.Workload(families, SIZE, mode.expiry)
        self.options = [
            *("--shards", self.rng.choice((2, 8, 64))),
            *("--offload-workers", self.rng.choice((1, 2, 4))),
            *("--worker-timeout", 60000, "--busy-reply-threshold", 600000),
            *(word for name in PACKED for word in ("--" + name, self.rng.choice((8, 128)))),
        ]
        os.environ["KVSTASH_TEST_LONG"] = str(self.rng.choice(LONG_FROM))
        log = ["--appendonly", "yes", "--repl-diskless-sync-delay", 0] if mode.log else []
        self.primary = self.start(stack, *log, *harness.WHOLE_REGION * mode.full)
        with self.primary.connect() as c:
            assert c.command("FUNCTION", "LOAD", LIBRARY) == b"histories"
            self.workload.prepare(c)
        self.servers = [self.primary]
        if mode.log:
            self.servers.append(self.start(stack, "--replicaof", "127.0.0.1", self.primary.port))
            self.wait_for_replica()
        self.disturber = recording.Disturber(self.servers, seed)
        self.done, self.counts = threading.Event(), collections.Counter()
        self.clients = list(self.make_clients())

    def start(self, stack, *options):
        workers = self.rng.choice((2, 3))
        server = harness.Kvstash(*self.options, *options, workers=workers, region_size=256 << 20)
        return stack.enter_context(server)

    def make_clients(self):
        def arguments(server):
            return server, self.workload, self.rng.random(), self.done, ("OOM",) * self.mode.full

        for _ in range(CLIENTS):
            yield recording.Client(*arguments(self.primary))
        writes = self.rng.random() < 0.5
        for number in range(3 * self.mode.repeaters):
            key = 0 if writes else number
            yield recording.Repeater(*arguments(self.primary), number=key, writes=writes)
        if self.mode.log and not self.mode.expiry:  # a replica hides expired keys by its own clock
            yield recording.ReplicaReader(*arguments(self.servers[1]), primary=self.primary)

    def record(self, operations):
        if self.mode.full:
            self.disturber.squeeze()
        for client in self.clients:
            client.start()
        names = self.mode.disturbances
        rates = [PER_SECOND[name] for name in names]
        try:
            while sum(len(client.timeline) for client in self.clients) < operations:
                assert all(c.is_alive() for c in self.clients), [c.error for c in self.clients]
                time.sleep(self.rng.expovariate(sum(rates) or 10))
                for name in self.rng.choices(names, rates) if names else ():
                    getattr(self.disturber, name)()
                    self.counts[name] += 1
        finally:
            self.done.set()
        deaths.join_all(self.clients)
        time.sleep(0.1 * self.mode.expiry)  # the last keys expire
        with self.clients[0].connected():
            self.clients[0].exchange(self.workload.last_looks(self.rng))

    def judge(self, model):
        died, timelines = self.disturber.deaths, [client.timeline for client in self.clients]
        lost = [operations for client in self.clients for operations in client.lost]
        service.check_connections(lost, died)
        at_primary = [c.timeline for c in self.clients if c.server is self.primary]
        overtakers = service.check_turns(at_primary, died + self.disturber.stops)
        histories = [list(client.history(died)) for client in self.clients]
        self.counts["states tried"] = linearizable.check(model, self.workload, histories)
        self.counts["operations"] = sum(map(len, timelines))
        self.counts["refused"] = sum(op.refused for op in itertools.chain(*timelines))
        self.counts["disconnected"] = len(lost)
        return overtakers

    def wait_for_replica(self):
        def agrees():
            return len({str(server.command("DEBUG", "DIGEST")) for server in self.servers}) == 1

        harness.wait_for("the replica has the primary's data", agrees, 60)

    def check_servers(self):
        for server in self.servers:
            pattern = r"process (\d+) (?:was killed|exited with)(?!.*a standby).*"
            for death in re.finditer(pattern, server.read_log()):
                assert int(death[1]) in self.disturber.killed, death[0]
        if self.mode.log:
            self.wait_for_replica()
            assert self.primary.info("stats")["sync_full"] in ("0", "1"), "a second full copy"
            digest = self.primary.command("DEBUG", "DIGEST")
            self.servers.pop().stop()
            self.primary.stop()
            self.primary.start()
            harness.wait_for("the load", lambda: self.primary.command("PING") == "PONG")
            assert self.primary.command("DEBUG", "DIGEST") == digest, "the log has other data"


def main():
    wanted, total, most = harness.number(3000), collections.Counter(), 0
    names = [word for word in sys.argv[1:] if word in MODES] or list(MODES)
    first = next((int(word[5:]) for word in sys.argv[1:] if word.startswith("seed=")), 1)
    size = min(ROUND, wanted / sum(MODES[name].share for name in names))
    with harness.Kvstash("--offload-workers", 0, workers=1) as model:
        for seed, name in enumerate(itertools.cycle(names), first):
            if total["operations"] >= wanted and seed - first >= len(names):
                break
            harness.running[:] = ["%s seed=%d" % (name, seed)]
            with contextlib.ExitStack() as stack:
                one = Round(MODES[name], seed, stack)
                one.record(size * one.mode.share)
                most = max(most, one.judge(model))
                one.check_servers()
            for server in harness.servers[1:]:  # a later failure shows only its own round's logs
                server.check_log()
            del harness.servers[1:]
            print(harness.running.pop(), *one.workload.families, dict(one.counts), flush=True)
            total += one.counts
    print("all histories hold: %s; at most %d long operations overtook one" % (dict(total), most))


harness.run(main)
