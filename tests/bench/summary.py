"""summary.py - the table of docs/performance.md: a few rows of each subject, in some minutes."""
import concurrent.futures
import subprocess

import applications
import filled
import servers
import snapshots
import spread
import values

ROUNDS = ("--rounds", spread.ROUNDS, "--seconds", 0.4)


def commands(out, both, tests, what, *options):
    against = "127.0.0.1:%d" % both[1].port
    lines = servers.load(both[0], "--against", against, "-t", tests, *options, *ROUNDS)
    for test in tests.split(","):
        us = [line["cpu_us"] for line in lines if "round" in line and line["test"] == test]
        out.rounds(test.upper() + what, "us CPU", list(zip(us[::2], us[1::2])))


def plain_get_us(server, keys):
    """redis-benchmark is slower than the servers, so they wake up for nearly every request."""
    requests, before = keys // 40, servers.spent_ns(server)
    words = ["redis-benchmark", "-p", server.port, "-t", "get", "-r", keys, "-n", requests]
    subprocess.run(servers.pinned("1", [str(word) for word in words]), check=True,
                   stdout=subprocess.DEVNULL, timeout=servers.RUN_S)
    return (servers.spent_ns(server) - before) / requests / 1000


def plain_get(out, both, keys, what):
    pairs = [[plain_get_us(server, keys) for server in both] for _ in range(spread.ROUNDS)]
    out.rounds("GET by redis-benchmark, " + what, "us CPU", pairs)


def strings(out, keys):
    with servers.Kvstash() as ours, servers.Redis() as theirs:
        both = ours, theirs
        filled.fill(keys, *both)
        plain_get(out, both, keys, "no pipeline")
        commands(out, both, "get,set", ", no pipeline", "-k", keys)
        commands(out, both, "get,set", ", pipelines of 16", "-k", keys, "-P", 16)
        snapshots.report_costs(out, both, spread.ROUNDS, "-t", "set", "-k", keys, "--rate", 10000)


def without_io_uring(out, keys):
    """The default profiles of Docker and containerd forbid it."""
    with servers.Kvstash("--io-uring", "no") as ours, servers.Redis() as theirs:
        assert ours.info("server")["io_uring_active"] == "0"
        what = "no pipeline, without io_uring"
        filled.fill(keys, ours, theirs)
        plain_get(out, (ours, theirs), keys, what)
        commands(out, (ours, theirs), "get,set", ", " + what, "-k", keys)


def large_values(out):
    for size, pipeline, what in ((16 << 10, 16, " of 16 KiB, pipelines of 16"),
                                 (1 << 20, 1, " of 1 MiB, no pipeline")):
        keys = (128 << 20) // size
        with servers.Kvstash() as ours, servers.Redis() as theirs:
            filled.fill(keys, ours, theirs, data=size)
            commands(out, (ours, theirs), "get,set", what, "-k", keys, "-P", pipeline, "-d", size)


def bytes_an_element(keys, test, shape):
    both = (servers.Kvstash(), filled.RESTED_S), (servers.Redis(), filled.SETTLE_S)
    return [filled.bytes_a_key(*server, keys, test, **shape)[0] for server in both]


def memory(out, keys):
    """The rounds run at the same time, because they mostly wait for the servers to rest."""
    small = {"fields": values.SMALL, "data": values.DATA}
    for what, test, shape in (("a key with a value of 32 bytes", "fill", {"data": 32}),
                              ("a field in hashes of 50", "hfill", small),
                              ("a member in sorted sets of 50", "zfill", small)):
        with concurrent.futures.ThreadPoolExecutor(spread.ROUNDS) as pool:
            runs = [pool.submit(bytes_an_element, keys, test, shape) for _ in range(spread.ROUNDS)]
        out.rounds("memory of " + what, "bytes", [done.result() for done in runs])


def jobs(out, name, what, seconds):
    """A round is every fifth turn: a single turn is too short for a queue's periodic work."""
    turns = applications.turns(name, applications.contenders((1,), ()), seconds,
                               applications.SHORT_TURN_S)
    rounds = [[applications.combined(runs).cpu_us for runs in zip(*turns[first::spread.ROUNDS])]
              for first in range(min(spread.ROUNDS, len(turns)))]
    out.rounds(what, "us CPU", [(ours, theirs) for theirs, ours in rounds])


def run(out, short):
    keys = 100000 if short else 1000000
    for name, what in ("bullmq", "a job of BullMQ"), ("bull", "a job of Bull"):
        jobs(out, name, what, 1 if short else 8)
    strings(out, keys)
    without_io_uring(out, keys)
    large_values(out)
    memory(out, keys)
