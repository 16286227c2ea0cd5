"""applications.py - real client libraries with their defaults, beside the peer.

    scripts/bench --peer valkey-server applications [WORD ...]    words select rows: BULL, AOF

The programs of loads/ do a number of units (jobs, messages, requests), and print the latency of
each in milliseconds as one JSON array. A queue's latency is the time that adding a job takes.
Servers and clients share all cores. Each load has new servers, which take turns. The loads on
Node.js warm up before each run, so that neither compilation nor the first allocations count."""
import collections
import contextlib
import itertools
import json
import os
import statistics
import subprocess
import time

import servers

LOADS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "loads")
CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME", os.path.expanduser("~/.cache")), "kvstash",
                     "applications")
PACKAGES = ["bullmq@5", "bull@4", "ioredis@5", "rate-limiter-flexible@5", "redlock@4"]
UNITS = {"bullmq": 5000, "bullmq-8-queues": 5000, "bull": 5000, "list-queue": 20000,
         "stream-group": 20000, "chat": 10000, "rate-limiter": 40000, "locks": 20000,
         "pages": 20000, "connections": 5000, "sidekiq": 5000, "celery": 1000}
PROGRAMS = {"sidekiq": ["ruby", "sidekiq_jobs.rb"],
            "celery": ["/usr/bin/python3", "-B", "celery_jobs.py"]}
WORKERS = (1, 2, 8)
GOAL = 0.8
WARM_UP = 0.2  # as a share of the run

Run = collections.namedtuple("Run", "cpu_us per_s runs_a_call latencies_ms")


def install():
    if not os.path.exists(os.path.join(CACHE, "package-lock.json")):
        os.makedirs(CACHE, exist_ok=True)
        subprocess.run(["npm", "install", "--silent", "--prefix", CACHE, *PACKAGES], check=True,
                       timeout=servers.RUN_S)


def runs_a_call(server):
    """How often the server ran a script for each call; None without scripts."""
    info = server.info("stats", "commandstats")
    calls = sum(int(info.get("cmdstat_" + name, "calls=0").split(",")[0].split("=")[1])
                for name in ("eval", "evalsha"))
    return 1 + int(info.get("command_restarts", 0)) / calls if calls else None


def start(*program):
    environment = dict(os.environ, NODE_PATH=os.path.join(CACHE, "node_modules"))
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
    """Starts these servers. Yields a function of a server and a number of units that returns a
    Run."""
    def in_own_process(server, units):
        server.command("FLUSHALL")
        with start(*PROGRAMS[name], server.port, units) as load:
            assert load.stdout.readline() == "ready\n", "%s did not start" % name
            found = timed(load, server, units)
            assert load.wait() == 0, "%s failed" % name
            return found

    def in_node(server, units):
        timed(node, server, max(1, int(units * WARM_UP)))
        return timed(node, server, units)

    install()
    with contextlib.ExitStack() as stack:
        for server in each:
            stack.enter_context(server)
        node = None if name in PROGRAMS else stack.enter_context(start("node", "node.cjs", name))
        yield in_node if node else in_own_process


def contenders(workers, options, programs=(None,)):
    """The peer, then each kvstash (None: this build) with each number of workers."""
    cores = ",".join(map(str, os.sched_getaffinity(0)))
    each = [servers.Redis(*options, cores=cores)]
    for program, count in itertools.product(programs, workers):
        each.append(servers.Kvstash(*options, workers=count, cores=cores))
        each[-1].program = program
    return each


def combined(runs):
    cpu_us, per_s, runs_of_scripts, latencies = zip(*runs)
    return Run(statistics.median(cpu_us), statistics.median(per_s),
               runs_of_scripts[0] and statistics.median(runs_of_scripts),
               [ms for some in latencies for ms in some])


def compare(name, workers, options, rounds, scale):
    """A Run for the peer, then one for each number of workers: medians, and all latencies."""
    each = contenders(workers, options)
    with running(name, each) as measure:
        found = [[measure(s, int(UNITS[name] * scale)) for s in each] for _ in range(rounds)]
    return [combined(runs) for runs in zip(*found)]


def p99(found):
    return statistics.quantiles(found.latencies_ms, n=100)[-1]


def run(out, short):
    rounds, scale = (1, 0.5) if short else (5, 2)
    out.note("Processor time of all of a server's processes for one unit of work; medians of %d "
             "rounds in turn. p99 is that of all units of all rounds" % rounds)
    out.add_columns("units/s", "peer's", "p99, ms", "peer's p99", "runs a call")
    for name, log in itertools.product(UNITS, ("no", "yes")):
        what = "%s, %s" % (name, "AOF" if log == "yes" else "no files")
        if not out.wants(what):
            continue
        theirs, *found = compare(name, WORKERS, ("--appendonly", log), rounds, scale)
        for workers, ours in zip(WORKERS, found):
            out.row("%s, workers: %d" % (what, workers), "us CPU", ours.cpu_us, theirs.cpu_us,
                    ratio_goal=GOAL,
                    more=(ours.per_s, theirs.per_s, p99(ours), p99(theirs), ours.runs_a_call))
        out.show()
