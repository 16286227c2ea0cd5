"""summary.py - the table of docs/performance.md: a few rows of each subject, in some minutes."""
import statistics
import subprocess

import applications
import filled
import servers
import snapshots
import values

ROUNDS = ("--rounds", 3, "--seconds", 0.4)


def commands(out, both, tests, what, *options):
    for pair in servers.pairs(*both, "-t", tests, *options, *ROUNDS):
        out.pair("%s%s" % (pair["test"].upper(), what), pair)


def plain_get_us(server, keys):
    """redis-benchmark is slower than the servers, so they wake up for nearly every request."""
    requests, before = keys // 40, servers.spent_ns(server)
    words = ["redis-benchmark", "-p", server.port, "-t", "get", "-r", keys, "-n", requests]
    subprocess.run(servers.pinned("1", [str(word) for word in words]), check=True,
                   stdout=subprocess.DEVNULL, timeout=servers.RUN_S)
    return (servers.spent_ns(server) - before) / requests / 1000


def plain_get(out, both, keys, what):
    plain = [[plain_get_us(server, keys) for server in both] for _ in range(3)]
    out.row("GET by redis-benchmark, " + what, "us CPU", *map(statistics.median, zip(*plain)))


def strings(out, keys):
    with servers.Kvstash() as ours, servers.Redis() as theirs:
        both = ours, theirs
        filled.fill(keys, *both)
        plain_get(out, both, keys, "no pipeline")
        commands(out, both, "get,set", ", no pipeline", "-k", keys)
        commands(out, both, "get,set", ", pipelines of 16", "-k", keys, "-P", 16)
        snapshots.report_costs(out, both, 1, "-t", "set", "-k", keys, "--rate", 10000)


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


def memory(out, keys):
    small = {"fields": values.SMALL, "data": values.DATA}
    for what, test, shape in (("a key with a value of 32 bytes", "fill", {"data": 32}),
                              ("a field in hashes of 50", "hfill", small),
                              ("a member in sorted sets of 50", "zfill", small)):
        both = (servers.Kvstash(), filled.RESTED_S), (servers.Redis(), filled.SETTLE_S)
        out.row("memory of " + what, "bytes",
                *(filled.bytes_a_key(*server, keys, test, **shape)[0] for server in both))


def run(out, short):
    keys = 100000 if short else 1000000
    for name, what in ("bullmq", "a job of BullMQ"), ("bull", "a job of Bull"):
        theirs, ours = applications.compare(name, applications.contenders((1,), ()),
                                            1 if short else 8, applications.SHORT_TURN_S)
        out.row(what, "us CPU", ours.cpu_us, theirs.cpu_us)
    strings(out, keys)
    without_io_uring(out, keys)
    large_values(out)
    memory(out, keys)
