"""applications.py - real client libraries with their defaults, beside the peer.

    scripts/bench --peer valkey-server applications [WORD ...]    words select rows: BULL, AOF

For each line "PORT UNITS" of its input, a program of loads/ does that number of units (jobs,
messages, requests) and prints their latencies in milliseconds as one JSON array. A queue's latency
is the time that adding a job takes. Servers and clients share all cores. Each load has new servers,
which warm up and then take turns."""
import collections
import contextlib
import itertools
import json
import math
import os
import statistics
import subprocess
import time

import servers
import npm

LOADS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "loads")
PACKAGES = ["bullmq@5", "bull@4", "ioredis@5", "rate-limiter-flexible@5", "redlock@4"]
WARM_UP_UNITS = {"bullmq": 1200, "bullmq-8-queues": 1200, "bull": 1200, "list-queue": 2000,
                 "stream-group": 2000, "chat": 1000, "rate-limiter": 5000, "locks": 2000,
                 "pages": 2000, "connections": 1000, "rotating-pool": 2000, "lone-caller": 2000,
                 "sidekiq": 500, "celery": 100}
PROGRAMS = {"sidekiq": ["ruby", "sidekiq_jobs.rb"],
            "celery": ["/usr/bin/python3", "-B", "celery_jobs.py"]}
WORKERS = (1, 2, 8)
GOAL = 0.8
# A virtual machine's speed changes by a third within seconds, so short turns compare servers more
# exactly. But only a long turn shows the whole cost when a server spreads a load over its workers.
SHORT_TURN_S = 0.25
LONG_TURN_S = 2

Run = collections.namedtuple("Run", "cpu_us per_s runs_a_call latencies_ms")


def runs_a_call(server):
    """How often the server ran a script for each call; None without scripts."""
    info = server.info("stats", "commandstats")
    calls = sum(int(info.get("cmdstat_" + name, "calls=0").split(",")[0].split("=")[1])
                for name in ("eval", "evalsha"))
    return 1 + int(info.get("command_restarts", 0)) / calls if calls else None


def start(*program):
    environment = dict(os.environ, NODE_PATH=npm.modules(*PACKAGES))
    return subprocess.Popen(["timeout", str(servers.RUN_S), *map(str, program)], cwd=LOADS,
                            text=True, env=environment, stdin=subprocess.PIPE,
                            stdout=subprocess.PIPE)


def timed(load, server, units):
    begun, spent = time.monotonic(), servers.spent_ns(server)
    print(server.port, units, file=load.stdin, flush=True)
    line = load.stdout.readline()
    took, spent = time.monotonic() - begun, servers.spent_ns(server) - spent
    assert line, "%s failed" % load.args
    return Run(spent / units / 1000, units / took, runs_a_call(server), json.loads(line))


@contextlib.contextmanager
def running(name, each):
    """Starts these servers. Yields a pair of a load's process and a server for each."""
    npm.modules(*PACKAGES)
    with contextlib.ExitStack() as stack:
        for server in each:
            stack.enter_context(server)
        if name in PROGRAMS:  # a process of these libraries has one server
            loads = [stack.enter_context(start(*PROGRAMS[name], server.port)) for server in each]
        else:
            loads = [stack.enter_context(start("node", "node.cjs", name))] * len(each)
        yield list(zip(loads, each))


def contenders(workers, options):
    """The peer, then kvstash with each number of workers."""
    cores = ",".join(map(str, os.sched_getaffinity(0)))
    each = [servers.Redis(*options, cores=cores)]
    for count in workers:
        each.append(servers.Kvstash(*options, workers=count, cores=cores))
    return each


def combined(runs):
    """One Run for consecutive runs of equal size."""
    cpu_us, per_s, runs_of_scripts, latencies = zip(*runs)
    return Run(statistics.mean(cpu_us), statistics.harmonic_mean(per_s), runs_of_scripts[-1],
               [ms for some in latencies for ms in some])


def turns(name, each, seconds, turn_s):
    """Rounds, each with a Run for each of these servers. Each server works for about `seconds`, in
    turns of `turn_s`."""
    with running(name, each) as pairs:
        for pair in pairs:
            timed(*pair, WARM_UP_UNITS[name])
        units = math.ceil(turn_s * timed(*pairs[0], WARM_UP_UNITS[name]).per_s)
        end, rounds = time.monotonic() + seconds * len(each), []
        while time.monotonic() < end:
            rounds.append([timed(*pair, units) for pair in pairs])
    return rounds


def compare(name, each, seconds, turn_s):
    """One Run for each server, over all its turns."""
    return [combined(runs) for runs in zip(*turns(name, each, seconds, turn_s))]


def p99(found):
    return statistics.quantiles(found.latencies_ms, n=100)[-1]


def run(out, short):
    seconds, turn_s = (1, SHORT_TURN_S) if short else (5 * LONG_TURN_S, LONG_TURN_S)
    out.note("Processor time of all of a server's processes for one unit of work; each server "
             "works for %g s, in turns of %g s. p99 is that of all units" % (seconds, turn_s))
    out.add_columns("units/s", "peer's", "p99, ms", "peer's p99", "runs a call")
    for name, log in itertools.product(WARM_UP_UNITS, ("no", "yes")):
        what = "%s, %s" % (name, "AOF" if log == "yes" else "no files")
        if not out.wants(what):
            continue
        theirs, *found = compare(name, contenders(WORKERS, ("--appendonly", log)), seconds, turn_s)
        for workers, ours in zip(WORKERS, found):
            out.row("%s, workers: %d" % (what, workers), "us CPU", ours.cpu_us, theirs.cpu_us,
                    ratio_goal=GOAL,
                    more=(ours.per_s, theirs.per_s, p99(ours), p99(theirs), ours.runs_a_call))
        out.show()
