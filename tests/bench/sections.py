"""sections.py - what scripts/bench measures: one function for each section, with its goals beside the measurement."""
import collections
import contextlib
import os
import re
import statistics
import subprocess
import time

import applications
import builds
import array_memory
import cache
import churn
import cluster_search
import clustered
import collection_memory
import commands
import compression
import containers
import cores
import deployed
import documents
import eviction
import filled
import instructions
import long
import newer_types
import observed
import own_cores
import replication
import rights
import scripts
import searches
import servers
import shares
import snapshots
import starts
import summary
import time_series
import tls
import together
import values
import vector_sizes
import vectors
import watched

Section = collections.namedtuple("Section", "name title run")

VALUES_BYTES = 128 << 20  # what the values of a filled server take at most, whatever their size
MEMORY_SPARE = 1 << 30    # room in the region beyond the values, where memory is measured: keys, index, reserve


def rounds(short, many=5):
    """Options for the length of a comparison."""
    return ("--rounds", 2, "--seconds", 0.2) if short else ("--rounds", many, "--seconds", 1)


def key_space(short):
    return 100000 if short else 1000000


def name_of(size):
    for unit, bytes_in_it in (("MiB", 1 << 20), ("KiB", 1 << 10)):
        if size >= bytes_in_it:
            return "%d %s" % (size // bytes_in_it, unit)
    return "%d B" % size


def get_set(out, short):
    goals = {1: 0.85, 16: 0.30, 100: 0.15}
    keys = key_space(short)
    with servers.Kvstash() as ours, servers.Redis() as theirs:
        filled.fill(keys, ours, theirs)
        out.note("%d keys of 16 bytes, 64-byte values, 50 connections, one worker; all of a server's processes counted" % keys)
        for pipeline, goal in goals.items():
            for pair in servers.pairs(ours, theirs, "-t", "get,set", "-k", keys, "-P", pipeline, *rounds(short)):
                out.pair("%s, pipeline %d" % (pair["test"].upper(), pipeline), pair, ratio_goal=goal)


def hashes(out, short):
    keys = key_space(short)
    with servers.Kvstash() as ours, servers.Redis() as theirs:
        for fields in (10, keys):
            for server in (ours, theirs):
                server.command("FLUSHALL")
            filled.fill(keys, ours, theirs, test="hfill", fields=fields)
            for pair in servers.pairs(ours, theirs, "-t", "hget,hset", "-k", keys, "-P", 16, "--fields", fields, *rounds(short)):
                out.pair("%s, pipeline 16, hashes of %d fields" % (pair["test"].upper(), fields), pair, ratio_goal=1)


def sizes(out, short):
    for size in (8, 64, 512, 4096, 16384, 65536, 1 << 20):
        keys = min(key_space(short), VALUES_BYTES // size)
        pipeline = 16 if size < 65536 else 1
        with servers.Kvstash() as ours, servers.Redis() as theirs:
            filled.fill(keys, ours, theirs, data=size)
            for pair in servers.pairs(ours, theirs, "-t", "get,set", "-k", keys, "-P", pipeline, "-d", size, *rounds(short, 3)):
                what = "%s, %s, pipeline %d" % (pair["test"].upper(), name_of(size), pipeline)
                out.pair(what, pair, ratio_goal=1)


def connections(out, short):
    keys = 100000
    with servers.Kvstash() as ours, servers.Redis() as theirs:
        filled.fill(keys, ours, theirs)
        for count in (1, 10, 100, 1000, 10000):
            for pair in servers.pairs(ours, theirs, "-t", "get", "-k", keys, "-c", count, *rounds(short, 3)):
                out.pair("GET, connections: %d" % count, pair, ratio_goal=1)


def hot_key(out, short):
    with servers.Kvstash() as ours, servers.Redis() as theirs:
        filled.fill(1, ours, theirs)
        out.note("one key for all of 50 connections, pipeline 16; mixed: 80 % GET, 20 % SET")
        for pair in servers.pairs(ours, theirs, "-t", "get,set,mixed", "--hot-key", "-k", 1, "-P", 16, *rounds(short, 3)):
            out.pair("%s of one key" % pair["test"], pair, ratio_goal=1)


def workers(out, short):
    """Ratios of rounds: each case meets the same minute of the machine."""
    keys, seconds, many = (100000, 0.5, 2) if short else (1000000, 2, 5)
    out.note("CPU of the workers per GET, median of %d rounds. Worker i and a load generator of its own, 50 connections by unix socket, "
             "are pinned to core i; one worker is measured on core 0 and on core 1 in turn. So 1 and 2 workers have the same "
             "neighbour, and 2 cores are enough. Two servers of one worker each, at the same time, share nothing but the machine: "
             "what they cost more than one is not the server's" % many)
    out.compared_with("one worker")
    with contextlib.ExitStack() as stack:
        two, one, other = (stack.enter_context(servers.Kvstash("--worker-balance", "even", workers=n, cores="0,1")) for n in (2, 1, 1))
        filled.fill(keys, two, one, other)
        for pipeline in (1, 16):
            def load(server, *cores):
                return own_cores.Load(server, cores, pipeline, keys, seconds + 3)
            rows = []
            for r in range(many):
                alone = own_cores.cost([load(one, r % 2)], seconds)
                rows.append((own_cores.cost([load(two, 0, 1)], seconds) / alone,
                             own_cores.cost([load(one, 0), load(other, 1)], seconds) / alone, alone))
            both, apart, alone = (statistics.median(x) for x in zip(*rows))
            out.row("GET, pipeline %d: 2 workers of a server" % pipeline, "us CPU", both * alone / 1000, alone / 1000, ratio_goal=1.15)
            out.row("GET, pipeline %d: 2 servers of 1 worker" % pipeline, "us CPU", apart * alone / 1000, alone / 1000)


def aof(out, short):
    goals = {1: 0.90, 16: 0.45, 100: 0.30}
    keys = key_space(short)
    options = ("--appendonly", "yes", "--auto-aof-rewrite-percentage", "0")
    out.note("append-only file with appendfsync everysec, 64-byte values, 50 connections, one worker; all of a server's processes counted")
    for pipeline, goal in goals.items():
        with servers.Kvstash(*options) as ours, servers.Redis(*options) as theirs:
            filled.fill(keys, ours, theirs)
            for pair in servers.pairs(ours, theirs, "-t", "set", "-k", keys, "-P", pipeline, *rounds(short)):
                out.pair("SET, pipeline %d" % pipeline, pair, ratio_goal=goal)


def log_off(out, short):
    """What is left of the log once it is switched off, but for the noise of the rounds."""
    keys = key_space(short)
    out.note("SET at pipeline 16 on two servers of kv-stash without an append-only file; one had it and switched it off. "
             "The ratio is that of the rounds, over both orders of the pair, because the order tells a little")
    out.compared_with("never had one")
    with servers.Kvstash("--appendonly", "yes") as had, servers.Kvstash() as never:
        filled.fill(keys, had, never)
        assert had.command("CONFIG", "SET", "appendonly", "no") == "OK"
        time.sleep(3 * filled.SETTLE_S)  # the persister writes and syncs what was logged before
        load = ("-t", "set", "-k", keys, "-P", 16, *rounds(short, 11))
        one, = servers.pairs(had, never, *load)
        other, = servers.pairs(never, had, *load)
        out.row("SET, log switched off", "us CPU", one["cpu_us"]["first"], one["cpu_us"]["second"])
        out.row("times as much as without a log ever", "", (one["cpu_us"]["ratio"] / other["cpu_us"]["ratio"]) ** 0.5, goal=1.03)


def aof_always(out, short):
    options = ("--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0")
    out.note("append-only file with appendfsync always, 64-byte values, 50 connections that each wait for the reply; one worker; both "
             "servers have both cores, for what they do beside the serving")
    with servers.Kvstash(*options, cores="0,1") as ours, servers.Redis(*options, cores="0,1") as theirs:
        for pair in servers.pairs(ours, theirs, "-t", "set", "-k", 100000, *rounds(short)):
            rate = pair["ops_per_s"]
            out.row("SET, from one to the next", "us", 1e6 / rate["first"], 1e6 / rate["second"], ratio_goal=1)


# ---- memory ----------------------------------------------------------------------------------------------------------

def memory(out, short):
    """The goals are those of 5 M keys, because the figures of redis-server that they were made from are. 1 M stands beside them."""
    out.note("Keys and fields of 16 bytes. In all: the region's committed memory (its reserve included) and each process's private "
             "memory, less those of the empty server, %d s after kvstash's writers came to rest, %d s after redis-server's; used: the "
             "growth of used_memory; reserve: that of committed free memory" % (filled.RESTED_S, filled.SETTLE_S))
    many, fewer = (100000, 50000) if short else (5000000, 1000000)
    goals = {8: 50, 32: 80, 100: 145, 1000: 1060}
    cases = [("value of %d B" % size, goal, "fill", many, {"data": size}) for size, goal in goals.items()]
    cases += [("value of %d B" % size, None, "fill", fewer, {"data": size}) for size in (8, 100)]
    cases += [("field of 32 B in a hash of %d" % fields, None, "hfill", fewer, {"data": 32, "fields": fields}) for fields in (10, fewer)]
    for what, goal, test, keys, options in cases:
        ours = filled.bytes_a_key(servers.Kvstash(region_size=MEMORY_SPARE + keys * options["data"]), filled.RESTED_S, keys, test, **options)
        theirs = filled.bytes_a_key(servers.Redis(), filled.SETTLE_S, keys, test, **options)
        what += ", %g M" % (keys / 1e6)
        out.row(what + ", in all", "bytes", ours[0], theirs[0], goal=goal)
        out.row(what + ", used", "bytes", ours[1], theirs[1])
        out.row(what + ", reserve", "bytes", ours[2])
    collection_memory.measure(out, short)


# ---- growth ----------------------------------------------------------------------------------------------------------

def clock_gap_us(core, seconds):
    """The machine's own longest pause on an idle core."""
    program = os.path.join(servers.BUILD, "tests", "bench", "clock_gap")
    done = subprocess.run(servers.pinned(core, [program, str(seconds)]), capture_output=True, text=True, check=True,
                          timeout=seconds + 10)
    return float(re.search(r"longest_us=([0-9.]+)", done.stdout).group(1))


def growth_of(server, keys, rate, seconds):
    """The fill's results, and those of the same load on the keys that are then there."""
    paced = ("-k", keys, "--rate", rate, "-P", 4)
    servers.touch_memory(keys)
    with server:
        grown, = servers.load(server, "-t", "fill", *paced)
        steady, = servers.load(server, "-t", "set", *paced, "--seconds", seconds)
        return grown, steady


def growth_cost(out, short):
    """The same without sockets, each command's processor time on its own (the program's head says how it is told from noise)."""
    program = os.path.join(servers.BUILD, "tests", "bench", "growth_cost")
    done = subprocess.run([program, "300000" if short else "10000000"], capture_output=True, text=True, timeout=servers.RUN_S, check=True)
    lines = [l for l in done.stdout.splitlines() if not l.startswith(("bytes a key", "  blocks", "  ends"))]
    out.note("SETs in order without sockets, each timed on its own, with the noise beside it:\n\n    " + "\n    ".join(lines))
    heads = [l.split() for l in lines if not l.startswith(" ")]
    longest = {words[0]: dict(f.split("=") for f in words[1:]) for words in heads}
    over = [sum(int(n) for us, n in re.findall(r">=(\d+) us: (\d+)", l) if int(us) >= 1000)
            for l in lines if l.strip().startswith("processor time")]
    noise = max(float(longest[name]["longest_cpu_unswitched_us"]) for name in ("steady", "noise"))
    own = float(longest["growing"]["longest_cpu_unswitched_us"])
    for (name, figures), count in zip(longest.items(), over):
        out.row("over 1 ms of processor time, %s" % name, "", count)
        out.row("longest, %s, processor time" % name, "us", float(figures["longest_cpu_us"]))
        out.row("longest, %s, processor time, no switch" % name, "us", float(figures["longest_cpu_unswitched_us"]))
    out.row("longest command beyond the noise", "us", max(0.0, own - noise), goal=1000)
    out.flush()


def growth(out, short):
    """Judged is p99.9 over that of the same load which grows nothing. The longest wait of either is one pause of the machine or another;
    the longest command is what growth_cost looks for."""
    keys, rate, seconds = (300000, 100000, 3) if short else (10000000, 150000, 30)
    gap = max(clock_gap_us(core, 2 if short else 10) for core in "01")
    out.note("%d keys written in order at %d commands/s (4 a batch), then %d s of the same load "
             "on those keys. Before each fill memory is touched and given back, so that the host has it ready" % (keys, rate, seconds))
    both = [growth_of(server, keys, rate, seconds) for server in (servers.Kvstash(region_size=6 << 30), servers.Redis())]
    out.row("idle core, longest pause", "us", gap)
    for name in ("p50_us", "p999_us", "p9999_us", "max_us"):
        label = name[:-3].replace("p999", "p99.9")
        for when, label_of in enumerate(("while growing, ", "not growing, ")):
            out.row(label_of + label, "us", *(server[when][name] for server in both))
    out.row("p99.9 while growing, beyond the other", "us", *(max(0.0, grown["p999_us"] - steady["p999_us"]) for grown, steady in both), goal=1000)


def lock_death(out, short):
    program = os.path.join(servers.BUILD, "tests", "bench", "lock_death")
    subprocess.run(["make", "-s", "-C", servers.BUILD, "tests/bench/lock_death"], capture_output=True, check=False)
    if not os.path.exists(program):
        out.note("left out: tests/bench/lock_death is not built")
        return
    done = subprocess.run([program] + (["100"] if short else []), capture_output=True, text=True, timeout=servers.RUN_S,
                          check=False)
    found = re.search(r"p50_us=([0-9.]+)", done.stdout)
    assert done.returncode == 0 and found, "lock_death: %s %s" % (done.stdout, done.stderr)
    out.note(done.stdout.strip())
    out.row("lock owner's death to the waiter's lock, p50", "us", float(found.group(1)), goal=200)


SECTIONS = [
    Section("summary", "The table of docs/performance.md", summary.run),
    Section("commands", "CPU of every data command at three sizes", commands.run),
    Section("deployed", "Application loads in the set-ups that people run", deployed.run),
    Section("applications", "Real libraries with their defaults", applications.run),
    Section("builds", "Another build beside the tuned one", builds.run),
    Section("get-set", "CPU per GET and SET", get_set),
    Section("traces", "What traces cost", observed.traces),
    Section("shares", "CPU of common commands", shares.run),
    Section("containers", "Data within a memory limit", containers.run),
    Section("instructions", "Instructions of common commands", instructions.run),
    Section("hashes", "CPU per HGET and HSET", hashes),
    Section("types", "CPU and bytes of each data type", values.types),
    Section("vectors", "Searches in vector sets, at equal recall", vectors.run),
    Section("vector-sizes", "Commands on a vector set of any size", vector_sizes.run),
    Section("search", "Indexing and queries on real text", searches.run),
    Section("documents", "CPU per command on JSON documents and sketches", documents.run),
    Section("newer-types", "JSON documents and sketches beside another server", newer_types.run),
    Section("arrays", "Memory of arrays", array_memory.run),
    Section("time-series", "Time series: memory, CPU, and the waits of others", time_series.run),
    Section("together", "Transactions, waiting clients, subscribers", together.together),
    Section("scripts", "CPU per EVALSHA", scripts.run),
    Section("redis-benchmark", "Plain redis-benchmark", values.redis_benchmark),
    Section("sizes", "CPU per command by size of the value", sizes),
    Section("connections", "CPU per GET by number of connections", connections),
    Section("hot-key", "CPU per command with one hot key", hot_key),
    Section("workers", "CPU per GET of two workers over one", workers),
    Section("cores", "What limits writes on 64 cores", cores.run),
    Section("aof", "CPU per SET with the append-only file", aof),
    Section("log-off", "CPU per SET once the log is switched off", log_off),
    Section("aof-always", "SETs a second with appendfsync always", aof_always),
    Section("memory", "Bytes per key", memory),
    Section("long", "Who waits while one client runs a long command", long.run),
    Section("long-10m", "Who waits for a command over ten million elements", long.run_10m),
    Section("growth", "Latency while the table grows", growth),
    Section("growth-cost", "Processor time of each command while the table grows", growth_cost),
    Section("bgsave", "A snapshot under writes", snapshots.costs),
    Section("bgsave-pauses", "Writers' latency while snapshots run", snapshots.pauses),
    Section("load", "Loading files at a start", starts.load),
    Section("attach", "A start on a region that was left", starts.attach),
    Section("replication", "A follower's lag, cost and full copy", replication.run),
    Section("eviction", "Hits and waits of a cache that is full", eviction.eviction),
    Section("cache", "Misses of a cache at equal real memory", cache.run),
    Section("compression", "Gains and costs of cold-compression", compression.run),
    Section("churn", "Memory after values have come and gone", churn.churn),
    Section("lock-death", "A lock's owner dies", lock_death),
    Section("users", "What users and their rights cost", rights.run),
    Section("cluster-mode", "CPU per GET and SET at a node of a cluster", clustered.mode),
    Section("cluster", "CPU per GET and SET with three nodes", clustered.nodes_in_pairs),
    Section("cluster-queries", "Time of a query over three shards", cluster_search.latency),
    Section("tls", "CPU per GET and per handshake over TLS", tls.run),
    Section("metrics", "CPU per GET and SET while metrics are read", watched.run),
]
