#!/usr/bin/python3
"""One application in every state: a full, busy server stops, starts, saves and replicates.

A round takes one value of each of the first three dimensions, fills the servers, and goes through
events while clients write (application.py, history.py). After each event every acknowledged write
is there, indexes equal a scan, replicas equal their primary, and no process has crashed.

Without arguments it runs rounds in which each pair of values meets. Words select combinations:
`cache full single snapshot` is one, `cluster` is all with that shape. EVENT_LIMIT_S in the
environment is the time that an event may take.
"""
import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import os
import re
import shutil
import signal
import sys
import tempfile
import threading
import time
import traceback

sys.dont_write_bytecode = True
sys.path += [os.path.abspath(__file__ + "/../../" + folder)
             for folder in ("../lib", "ways", "differential")]
import application  # noqa: E402
import change_streams  # noqa: E402
import cold_client  # noqa: E402
import harness  # noqa: E402
import history  # noqa: E402
import rollbacks  # noqa: E402
import seeds  # noqa: E402
import sending  # noqa: E402
import successor  # noqa: E402
from history import Broken  # noqa: E402
from shapes import LIMIT_S, REGION_MB, SHAPES, wait_for, wait_until_gone  # noqa: E402

# `limit` applies in the state of memory of that name. `feature` is a class for something that is
# off by default, as in rollbacks.py. The servers get its OPTIONS; feature(application) makes a
# client, whose step(connection) runs under each event, and whose judge(connection) runs after it.
# The shapes in its REFUSED_BY run without it.
Settings = collections.namedtuple("Settings", "files policy limit feature", defaults=[None])
LOG = "--appendonly", "yes", "--save", "", "--auto-aof-rewrite-percentage", 0
HALF = "%dmb" % (REGION_MB // 2)
SETTINGS = {
    "defaults": Settings((), "noeviction", ("--maxmemory", HALF)),
    "log": Settings(LOG, "noeviction", ("--database-limit", "0 %s noeviction" % HALF)),
    "cache": Settings((), "allkeys-lru", ("--database-limit", "0 %s allkeys-lru" % HALF)),
    "cache-log": Settings(LOG, "volatile-lru", ("--maxmemory", HALF)),
    "no-files": Settings(("--save", "", "--region-keep", "yes"), "allkeys-lfu",
                         ("--maxmemory", HALF)),
    "rollback": Settings(LOG, "noeviction", ("--maxmemory", HALF), rollbacks.Client),
    "change-stream": Settings((), "volatile-lru", ("--maxmemory", HALF), change_streams.Client),
    "cold": Settings(LOG, "noeviction", ("--maxmemory", HALF), cold_client.Client),
}
MEMORY = {"ample": 3, "limit": 20, "full": 24, "emptied": 24}  # MB written of each size
SIZES = 1500, 3000, 6000
BURST_MB = 8
PAUSE_S = 0.02  # between a client's batches
BATCHES = 5  # of each client, before and after an event
CRASH = re.compile(r".*(crashed|[Aa]ssert|runtime error:|Sanitizer: |killed by signal (?!9\b)).*")
FAILURE = re.compile(r".*(fail|cannot|could not).*(OOM|memory|\broom\b|region is full).*")


# ---- events: each gets the shape and its primary


def start_again(node):
    status = node.process.wait(LIMIT_S)
    assert status == 0, "exit status %d" % status
    node.start(LIMIT_S)


def sigterm(_, node):
    node.process.terminate()
    start_again(node)


def shutdown(_, node):
    with node.connect() as c:
        c.send("SHUTDOWN", "SAVE")
        start_again(node)


def kill(_, node):
    node.kill_all()
    node.start(LIMIT_S)


def kill_worker(_, node):
    pid = node.processes()["worker0"]
    os.kill(pid, signal.SIGKILL)
    wait_for("a new worker", lambda: node.processes().get("worker0", pid) != pid)


def in_background(node, command, status):
    def is_idle():
        info = node.info("persistence")
        return {info["rdb_bgsave_in_progress"], info["aof_rewrite_in_progress"],
                info["aof_rewrite_scheduled"]} == {"0"}

    wait_for(command, lambda: is_idle() and isinstance(node.command(command), str))
    wait_for("the end of " + command, is_idle)
    assert node.info("persistence")[status] == "ok", command + " failed"


def snapshot(_, node):
    in_background(node, "BGSAVE", "rdb_last_bgsave_status")


def rewrite(_, node):
    in_background(node, "BGREWRITEAOF", "aof_last_bgrewrite_status")


def upgrade(_, node):
    before = node.log().count(successor.TOOK_OVER)
    node.process.send_signal(signal.SIGUSR2)
    wait_for("the upgrade", lambda: node.log().count(successor.TOOK_OVER) > before)


def new_replica(shape, node):
    shape.new_replica(node)


# A round keeps this order: the first stop loads the log of the whole fill, the second one a
# rewritten log, and a single server stays alone until the end.
EVENTS = {event.__name__.replace("_", "-"): event for event in (
    snapshot, kill_worker, upgrade, kill, sigterm, rewrite, shutdown, new_replica)}
DIMENSIONS = {"settings": SETTINGS, "memory": MEMORY, "shape": SHAPES, "event": EVENTS}
# These have failed in a release, so they always run.
KNOWN = [("defaults", "ample", "single", "sigterm"), ("cache-log", "limit", "single", "sigterm"),
         ("log", "emptied", "single", "sigterm"), ("cache", "full", "single", "snapshot"),
         ("cache", "full", "single", "sigterm"), ("cache", "full", "single", "new-replica")]


# ---- a round


class Round:
    def __init__(self, directory, seed, settings, memory, shape):
        files, policy, limit, feature = SETTINGS[settings]
        if shape in getattr(feature, "REFUSED_BY", ()):
            feature = None
        self.memory = memory
        self.shape = SHAPES[shape](
            directory, [*files, "--maxmemory-policy", policy, *limit * (memory == "limit"),
                        *harness.WHOLE_REGION * (memory == "full"),
                        *(feature.OPTIONS if feature else ())])
        may_refuse = policy == "noeviction" and memory in ("limit", "full")
        self.evicts = policy != "noeviction" and memory in ("limit", "full")
        self.burst_sizes = itertools.count(2000, 300)
        self.app = application.Application(seed, policy, may_refuse)
        self.feature = feature(self.app) if feature else None
        self.steps = self.app.steps + ([self.feature.step] if feature else [])
        # Its judge needs keys that stay, and one server that answers or closes the connection.
        self.history = None
        if policy == "noeviction" and not self.shape.fails_over:
            self.history = history.History(4, seed, pause_s=PAUSE_S, ways=sending.WAYS)
            self.history.refuse("OOM|EXECABORT" if may_refuse else None)

    def connect(self):
        connection = harness.Connection(self.shape.port(), timeout=LIMIT_S)
        try:
            application.must(connection, [("EXISTS", application.TAGS[0])])
        except BaseException:
            connection.close()
            raise
        return connection

    def on_primary(self, work):
        """The result of work(connection), once a primary has answered all of it."""
        def attempt():
            with self.connect() as c:
                results.append(work(c))

        results = []
        wait_until_gone(attempt)
        return results[0]

    def fill(self, megabytes, size):
        """Stops at the first refusal."""
        return all(map(self.on_primary, self.app.ballast_batches(megabytes, size)))

    def set_up(self):
        self.shape.start()
        self.shape.settle()
        self.on_primary(self.app.create_indexes)
        self.on_primary(self.app.set_up)
        if self.history:
            self.on_primary(self.history.prefill)
        fitted = all(self.fill(MEMORY[self.memory], size) for size in SIZES)
        evicted = any(node.info("stats")["evicted_keys"] != "0" for node in self.shape.nodes)
        assert (fitted and not evicted) == (self.memory == "ample"), "wrong state of memory"
        if self.memory == "emptied":
            self.on_primary(self.app.delete_most)
            assert self.fill(REGION_MB // 4, 4500), "what was deleted has made no room"

    def run_client(self, step, batches, stop):
        while not stop.wait(3 * PAUSE_S):
            with contextlib.suppress(ConnectionError, EOFError), self.connect() as c:
                while not stop.wait(PAUSE_S):
                    step(c)
                    batches[step] += 1

    def run_history(self, stop):
        self.history.run(float("inf"), until=stop.is_set)
        self.history.wait(LIMIT_S)
        self.history.disconnect()

    def under_load(self, event):
        def all_have_reached(goal):
            for client in clients:
                if client.done():
                    client.result()  # raises what the client has found
            return all(batches[step] >= goal[step] for step in goal)

        def let_clients_work():
            goal = {step: count + BATCHES for step, count in batches.items()}
            wait_for("answers to all clients", lambda: all_have_reached(goal))

        batches, stop = dict.fromkeys(self.steps, 0), threading.Event()
        with concurrent.futures.ThreadPoolExecutor(len(batches) + 2) as pool:
            try:
                clients = [pool.submit(self.run_client, step, batches, stop) for step in batches]
                if self.history:
                    self.history.connect(self.shape.port())
                    clients.append(pool.submit(self.run_history, stop))
                let_clients_work()
                primary = self.shape.settle()
                if self.evicts:  # a burst of new keys, so that the event meets eviction
                    clients.append(pool.submit(self.fill, BURST_MB, next(self.burst_sizes)))
                event(self.shape, primary)
                self.judge_logs()
                self.shape.settle()
                let_clients_work()
            finally:
                stop.set()
        for client in clients:
            client.result()

    def judge_history(self, connection):
        clients = self.history.clients
        self.history.judge(history.Dump(connection, clients), floor=lambda c: c.answered)
        for client in clients:
            self.history.resolve(client, connection)

    def judge_logs(self):
        for node in self.shape.started:
            with open(node.log_path, encoding="utf-8", errors="replace") as f:
                for line in f:
                    if CRASH.match(line) or FAILURE.match(line):
                        raise Broken("%s: %s" % (os.path.basename(node.log_path), line.strip()))

    def difference(self):
        nodes = self.shape.nodes
        self.judge_logs()
        for node in nodes:
            with node.connect() as c:
                c.command("READONLY")  # a replica in a cluster needs it; the others may refuse it
                if found := self.app.index_difference(c):
                    return "%s: %s" % (os.path.basename(node.directory), found)
        if len(nodes) > 1 and len({node.command("DEBUG", "DIGEST") for node in nodes}) > 1:
            return "a replica's data differ from the primary's"
        return ""

    def judge(self):
        self.on_primary(self.app.judge)
        if self.feature:
            self.on_primary(self.feature.judge)
        if self.history:
            self.on_primary(self.judge_history)
        wait_until_gone(self.difference)


def play(seed, state, events):
    """Runs a round and prints its line. Returns the failure, or None."""
    began, done = time.monotonic(), []
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as directory:
        game = Round(directory, seed, *state)
        try:
            game.set_up()
            for event in events:
                done.append(event)
                game.under_load(EVENTS[event])
                game.judge()
            for node in game.shape.nodes:
                node.check_region()
        except Exception as e:  # the other rounds still run
            failure = "%s: %s" % (" ".join([*state, *done]), str(e).strip()[-400:])
            logs = ["---- %s\n%s" % (os.path.basename(node.log_path), node.log()[-4000:])
                    for node in game.shape.started if node.process]
            print(traceback.format_exc(), *logs, "FAIL: %r" % failure, sep="\n", flush=True)
            return failure
        finally:
            for node in game.shape.started:
                node.discard()
    print("%5.1f s  %s" % (time.monotonic() - began, " ".join([*state, *done])), flush=True)
    return None


# ---- which rounds


def all_pairs():
    """Few combinations in which each pair of values meets. To set a round up costs more than an
    event, so it chooses the rounds first: a Latin rectangle in which KNOWN has its place."""
    def pairs(combination):
        return set(itertools.combinations(combination, 2))

    alone = {settings: list(MEMORY).index(memory) for settings, memory, *_ in KNOWN}
    states = [(settings, memory, list(SHAPES)[(i - alone.get(settings, 0)) % len(SHAPES)])
              for settings in SETTINGS for i, memory in enumerate(MEMORY)]
    states.sort(key=lambda state: list(SHAPES).index(state[2]))  # the cheaper shape wins a tie
    candidates = [(*state, event) for state in states for event in EVENTS]
    missing = set().union(*map(pairs, itertools.product(*DIMENSIONS.values())))
    chosen = list(KNOWN)
    while missing := missing.difference(*map(pairs, chosen)):
        chosen.append(max(candidates, key=lambda c: len(pairs(c) & missing)))
        assert pairs(chosen[-1]) & missing, "no round has %s" % missing
    return chosen


def arguments():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog="\n".join("%-9s %s" % (name, " ".join(d)) for name, d in DIMENSIONS.items()))
    parser.add_argument("words", nargs="*", metavar="WORD")
    parser.add_argument("--all", action="store_true", help="run all combinations")
    parser.add_argument("--jobs", type=int, default=2, help="rounds at a time (default: 2)")
    parser.add_argument("--seed", type=int, default=seeds.SEED)
    args = parser.parse_args()
    for word in set(args.words).difference(*DIMENSIONS.values()):
        parser.error("'%s' is no value of a dimension; --help lists them" % word)
    return args


def main():
    args = arguments()
    selected = [[value for value in d if value in args.words] or d for d in DIMENSIONS.values()]
    combinations = list(itertools.product(*selected)) if args.all or args.words else all_pairs()
    if not shutil.which("etcd"):
        print("skipped: groups and clusters, because etcd is not installed", flush=True)
        combinations = [c for c in combinations if not SHAPES[c[2]].fails_over]
    rounds = {c[:3]: [e for e in EVENTS if (*c[:3], e) in combinations] for c in combinations}
    with concurrent.futures.ProcessPoolExecutor(args.jobs) as pool:
        results = pool.map(play, itertools.repeat(args.seed), rounds, rounds.values())
        failures = list(filter(None, results))
    print("%d combinations in %d rounds with seed %d: %d rounds failed" % (
        len(combinations), len(rounds), args.seed, len(failures)))
    assert not failures, failures[0]


if __name__ == "__main__":
    harness.run(main)
