"""cores.py - what limits a server with many cores, measured on a real one.

Some work is done by a single process, however many workers there are. Its processor time for one
operation gives its highest rate, and beside a worker's time the number of busy workers that it
keeps up with. Both are upper bounds: traffic between cores comes on top (shared_lines.py).

KVSTASH names the server, so the same tables can be made for a release."""
import collections
import contextlib
import os
import pathlib
import resource
import shutil
import statistics
import time

import harness
import replica_pair
import servers
import shared_lines

PIPELINE = "-P", 16
ALL_CORES = ",".join(map(str, os.sched_getaffinity(0)))
EVEN = "--worker-balance", "even"


def large(*options, workers=1):
    """With the shards of 64 workers."""
    return servers.Kvstash("--shards", 512, *options, workers=workers, cores=ALL_CORES)


def thread_us(pid, thread):
    text = pathlib.Path("/proc/%d/task/%s/schedstat" % (pid, thread)).read_text()
    return int(text.split()[0]) / 1e3


def times_us(server):
    """Of the main threads, by kind of process."""
    total = collections.Counter()
    for name, pid in replica_pair.pids(server).items():
        total[name.rstrip("0123456789")] += thread_us(pid, pid)
    return total


@contextlib.contextmanager
def costs(server, operations):
    """After the block, the dict has the microseconds of one operation."""
    before, result = times_us(server), {}
    yield result
    result.update({name: (us - before[name]) / operations for name, us in times_us(server).items()})


def ceiling(what, us, worker_us=None):
    return [what, us, 1 / us, worker_us and "%.1f" % (worker_us / us)]


def replication(keys):
    def writes(count, *options):
        with costs(primary, count) as ours, costs(replica, count) as theirs:
            servers.load(primary, "-t", "set", "-n", count, *PIPELINE, *options)
            replica_pair.wait_for_all(replica, primary)
        return ours, theirs

    with large("--auto-aof-rewrite-percentage", 0) as primary, large() as replica:
        primary.command("CONFIG", "SET", "client-output-buffer-limit", "replica 0 0 0")
        servers.load(primary, "-t", "fill", "-k", keys, "-P", 200)
        with costs(primary, keys) as ours, costs(replica, keys) as theirs:
            replica_pair.follow(replica, primary)
        yield ceiling("persister writes a key of a snapshot", ours["persister"])
        yield ceiling("replica checks and loads a key of a full sync", theirs["persister"])
        ours, theirs = writes(keys, "-k", keys)
        yield ceiling("replica applies SET", theirs["replicator"], ours["worker"])
        yield ceiling("replicator sends SET to one replica", ours["replicator"], ours["worker"])
        yield ceiling("persister feeds SET to replicas", ours["persister"], ours["worker"])
        primary.command("FLUSHALL")
        ours, _ = writes(keys // 5, "-k", 10000, "-d", 1024)
        yield ceiling("the same with 1 KB", ours["persister"], ours["worker"])
        primary.command("CONFIG", "SET", "appendonly", "yes")
        harness.wait_for("the log", lambda: primary.info()["aof_rewrite_in_progress"] == "0")
        ours, _ = writes(keys // 5, "-k", 10000, "-d", 1024)
        yield ceiling("the same with the append-only file", ours["persister"], ours["worker"])


def housekeeping(keys):
    with large() as server:
        with costs(server, keys // 20) as us:
            servers.load(server, "-t", "fill", "-k", keys // 20, "-d", 4000, *PIPELINE)
        yield ceiling("housekeeper commits memory for 4 KB", us["housekeeper"], us["worker"])
    with large() as server:
        server.command("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        with costs(server, keys) as writing:
            servers.load(server, "-n", keys, "-k", 10**11, *PIPELINE,
                         "SET", "key:__rand_int__", "v" * 64, "PX", 1)
        with costs(server, server.command("DBSIZE")) as us:
            server.command("DEBUG", "SET-ACTIVE-EXPIRE", 1)
            harness.wait_for("the expiry", lambda: server.command("DBSIZE") == 0)
        yield ceiling("housekeeper expires a key", us["housekeeper"], writing["worker"])


class Member(servers.Kvstash):
    """A group of one."""

    def arguments(self):
        return [*super().arguments(), "--group", "g", "--replica-announce-ip", "127.0.0.1",
                "--quorum-members", "127.0.0.1:%d" % self.port]


def forwarding_us(server, port):
    """By thread. In 0.6.0 the sentinel forwards, and since then a process of its own."""
    total, own = collections.Counter(), server.processes()
    for path in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            pid, title = int(path.name), (path / "cmdline").read_bytes().rstrip(b"\0 ")
            if title == b"kvstash-forwarder :%d" % port or (pid in own and b"-sentinel" in title):
                total.update({task: thread_us(pid, task) for task in os.listdir(path / "task")})
    return total


def leader_port(keys):
    def serves():
        with contextlib.suppress(OSError, EOFError), harness.Connection(port) as c:
            return c.command("SET", "a", 1) == "OK"
        return False

    if not shutil.which("etcd"):
        yield ["`leader-port`", "not measured: no etcd", None, None]
        return
    port = harness.free_port()
    with Member("--leader-port", port, "--sentinel-port", harness.free_port(), workers=8,
                cores=ALL_CORES) as server:
        harness.wait_for("leader-port", serves)
        before = forwarding_us(server, port)
        with costs(server, keys) as us:
            servers.load(server, "-p", port, "-t", "set", "-k", 1000, "-n", keys, *PIPELINE)
        busiest_us = max((forwarding_us(server, port) - before).values()) / keys
        yield ceiling("`leader-port` with 8 workers, its busiest thread", busiest_us, us["worker"])


def hot_key(out, requests):
    def elapsed_us(server):
        since = time.monotonic()
        servers.load(server, "-t", "incr", "--hot-key", "-n", requests, "-c", 8, "-P", 500)
        return (time.monotonic() - since) * 1e6 / requests

    with large() as one, large(*EVEN, workers=2) as two:
        rounds = [(elapsed_us(one), elapsed_us(two)) for _ in range(3)]
    for what, times in zip(("one worker", "two workers"), zip(*rounds)):
        out.row("INCR of one key, " + what, "us", statistics.median(times))


def full_sync_s(make, keys):
    with make() as primary, make() as replica:
        primary.command("CONFIG", "SET", "repl-diskless-sync-delay", 0)
        servers.load(primary, "-t", "fill", "-k", keys, "-P", 200)
        since = time.monotonic()
        replica.command("REPLICAOF", "127.0.0.1", primary.port)
        harness.wait_for("the full sync",
                         lambda: replica.info("replication")["master_link_status"] == "up")
        return time.monotonic() - since


def memory_kb(server):
    """With shared memory and page tables, without the sockets."""
    total = 0
    for pid in server.processes():
        for name in "smaps_rollup", "status":
            for line in pathlib.Path("/proc/%d/%s" % (pid, name)).read_text().splitlines():
                if line.startswith(("Pss_Anon:", "Pss_Shmem:", "VmPTE:")):
                    total += int(line.split()[1])
    return total


def quiet_connections(server, count):
    """KB for each, and percent of a core without requests and with 200 a second."""
    def percent(callers):
        before, since = servers.spent_ns(server), time.monotonic_ns()
        for i in range(400):
            if callers:
                callers[i * 37 % count].command("PING")
            time.sleep(0.005)
        return 100 * (servers.spent_ns(server) - before) / (time.monotonic_ns() - since)

    with server, contextlib.ExitStack() as stack:
        time.sleep(0.5)  # each worker's first regular work takes memory too
        empty_kb, clients = memory_kb(server), []
        for _ in range(count):
            clients.append(stack.enter_context(server.connect()))
            assert clients[-1].command("PING") == "PONG"
        time.sleep(3)  # servers trim the buffers of idle clients
        return (memory_kb(server) - empty_kb) / count, percent(None), percent(clients)


def beside_the_peer(out, keys, connections):
    def peer():
        return servers.Redis(cores=ALL_CORES)

    out.row("full sync of %d keys" % keys, "s", full_sync_s(large, keys), full_sync_s(peer, keys))
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    connections = min(connections, files - 1000)
    rows = zip(("memory of each", "idle", "200 PINGs a second"), ("KB", "% CPU", "% CPU"),
               quiet_connections(large(workers=64), connections),
               quiet_connections(peer(), connections))
    for what, *figures in rows:
        out.row("64 workers, %d connections: %s" % (connections, what), *figures)


def run(out, short):
    keys = 100000 if short else 2000000
    out.note("Server: %s. Values have 64 bytes, and pipelines 16 requests." % harness.KVSTASH)
    out.table(["single process", "us", "million a second (computed)", "workers (computed)"],
              (row for part in (replication, housekeeping, leader_port) for row in part(keys)))
    out.note("")
    shared_lines.run(out)
    out.note("")
    hot_key(out, keys)
    beside_the_peer(out, keys, 2000 if short else 19000)
