#!/usr/bin/python3
"""test_change_stream.py [ROUNDS] - each surviving change and each expiry has exactly one entry.

Clients create carts that expire soon, and count them in the same transaction. Meanwhile every kind
of process is killed, and servers restart, upgrade and fail over. In the end the counters tell how
many changes have survived, whatever the clients were told. In a full region, entries and dropped
entries together are as many as the events.
"""
import collections
import concurrent.futures
import contextlib
import itertools
import os
import random
import re
import shutil
import signal
import sys
import tempfile
import threading
import time

sys.dont_write_bytecode = True
sys.path += [os.path.abspath(__file__ + "/../../" + folder)
             for folder in ("../lib", "ways", "differential")]
import changes  # noqa: E402
import cluster  # noqa: E402
import harness  # noqa: E402
import successor  # noqa: E402
from application import available, must  # noqa: E402
from shapes import LIMIT_S, SHAPES, wait_for, wait_until_gone  # noqa: E402

RULES = "--change-stream", "log 0 * Av 10000000"
BATCH, PAUSE_S, BATCHES = 10, 0.01, 3
SCRIPT = """redis.call('INCR', KEYS[1]) redis.call('SET', KEYS[2], KEYS[2], 'PX', ARGV[1])
            return #redis.call('LRANGE', KEYS[3], 0, ARGV[2])"""
LONG = 12000  # elements: a script that reads them moves to an offload worker


class Client:
    def __init__(self, way):
        self.way, self.counter = way, "made:" + way
        self.numbers, self.batches, self.acknowledged = itertools.count(), 0, set()

    def requests(self, number):
        cart, life_ms = "cart:%s:%d" % (self.way, number), 1 + number * 37 % 300
        if self.way == "multi":
            return cart, [("MULTI",), ("INCR", self.counter), ("SET", cart, cart, "PX", life_ms),
                          ("EXEC",)]
        return cart, [("EVAL", SCRIPT, 3, self.counter, cart, "list", life_ms,
                       LONG * (self.way == "slow"))]

    def step(self, c):
        count = 1 if self.way == "slow" else BATCH
        carts = [self.requests(next(self.numbers)) for _ in range(count)]
        c.send_raw(b"".join(harness.encode(*words) for _, some in carts for words in some))
        for cart, some in carts:
            reply = [available(c.read()) for _ in some][-1]
            assert not isinstance(reply, harness.Error), reply
            self.acknowledged.add(cart)
        self.batches += 1

    def run(self, shape, stop):
        while not stop.wait(PAUSE_S):
            with contextlib.suppress(ConnectionError, EOFError), \
                    harness.Connection(shape.port(), timeout=LIMIT_S) as c:
                while not stop.wait(PAUSE_S * (10 if self.way == "slow" else 1)):
                    self.step(c)


# ---- events: each gets the shape and its primary


def kill(kind, pattern=None):
    def event(_, node):
        def pids():
            return [pid for name, pid in node.processes().items()
                    if re.fullmatch(pattern or kind, name)]

        def kill_one():
            for pid in random.sample(found := pids(), len(found))[:1]:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
                    killed.append(pid)
            return killed

        killed = []
        wait_for("a process " + kind, kill_one)
        wait_for("its end", lambda: killed[0] not in pids())

    event.__name__ = "kill_" + kind
    return event


def kill_master(_, node):
    node.kill_master()
    node.start(LIMIT_S)


def kill_all(_, node):
    node.kill_all()
    node.start(LIMIT_S)


def restart(_, node):
    node.process.terminate()
    assert node.process.wait(LIMIT_S) == 0
    time.sleep(0.3)  # the last carts expire while it is stopped
    node.start(LIMIT_S)


def upgrade(_, node):
    before = node.log().count(successor.TOOK_OVER)
    node.process.send_signal(signal.SIGUSR2)
    wait_for("the upgrade", lambda: node.log().count(successor.TOOK_OVER) > before)


def failover(shape, node):
    node.kill_all()
    wait_for("another primary", shape.primary)
    node.start(LIMIT_S)


def kill_by_title(node, word):
    """For processes that INFO does not list, or cannot while the server loads."""
    def kill_one():
        for pid in node.descendants():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError), \
                    open("/proc/%d/cmdline" % pid, "rb") as f:
                if f.read().startswith(b"kvstash " + word):
                    os.kill(pid, signal.SIGKILL)
                    return True
        return False

    harness.wait_for("a process %s" % word, kill_one)


def kill_standby(_, node):
    kill_by_title(node, b"standby")


def kill_loader(shape, node):
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        killed = pool.submit(kill_by_title, node, b"loader")
        restart(shape, node)
        killed.result()


def kill_indexer(shape, node):
    assert node.command(*"FT.CREATE none PREFIX 1 none: SCHEMA t TEXT".split()) == "OK"
    kill("indexer")(shape, node)


OPTIONAL = ("--prometheus-listen", "127.0.0.1:%d" % harness.free_port(),
            "--otel-traces-exporter", "otlp", "--cold-compression", "yes",
            "--otel-exporter-otlp-endpoint", "http://127.0.0.1:%d" % harness.silent_port())
KILLS = [kill("worker", "worker[01]"), kill("offload_worker", r"worker(?![01]$)\d+"),
         kill("housekeeper"), kill("persister"), kill("replicator")]
RUNS = (
    ("replica", ("--appendonly", "yes", "--region-size", "256mb"),  # room for offload workers
     [*KILLS, kill_master, kill_all, restart, upgrade]),
    ("single", ("--save", "3600 1"), [restart]),
    ("single", ("--save", "3600 1", "--key-load-delay", 100000), [kill_loader]),
    ("single", OPTIONAL,
     [kill_standby, kill_indexer, kill("exporter"), kill("tracer"), kill("cooler")]),
    ("group", (), [kill("agent"), upgrade, failover]),
)


# ---- the judge


def obstacle(shape, keys):
    """What keeps the judge waiting, if anything."""
    with shape.primary().connect() as c:
        if must(c, [("DBSIZE",)]) != [keys]:
            return "carts have not expired"
    if len({node.command("DEBUG", "DIGEST") for node in shape.nodes}) > 1:
        return "a replica's data differ from the primary's"
    return ""


def judge(shape, clients):
    wait_until_gone(lambda: obstacle(shape, len(clients) + 2))  # with list and stream
    with shape.settle().connect() as c:
        entries, by_key = changes.entries(c, "log"), collections.defaultdict(list)
        assert [e["n"] for e in entries] == list(range(1, len(entries) + 1))
        for e in entries:
            by_key[e["key"]].append(e["event"])
            assert e.get("value") == (e["key"] if e["event"] == "expired" else None), e
        for client in clients:
            made = int(c.command("GET", client.counter))
            carts = {key for key in by_key if key.startswith("cart:%s:" % client.way)}
            assert by_key[client.counter] == ["incrby"] * made and len(carts) == made, client.way
            assert client.acknowledged <= carts, client.acknowledged - carts
            for cart in carts:
                assert by_key[cart] == ["set", "expire", "expired"], (cart, by_key[cart])
    return len(entries)


@contextlib.contextmanager
def started(name, options):
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as directory:
        shape = SHAPES[name](directory, options)
        try:
            shape.start()
            shape.settle()
            yield shape
            for node in shape.nodes:
                node.check_region()
        except Exception:
            for node in shape.started:
                print("---- %s\n%s" % (node.log_path, node.log()[-3000:] if node.process else ""))
            raise
        finally:
            for node in shape.started:
                node.discard()


def play(name, options, events):
    def let_clients_work():
        goals = {client: client.batches + BATCHES for client in clients}
        wait_for("answers to all clients", lambda: any(f.done() for f in running) or all(
            client.batches >= goal for client, goal in goals.items()))

    clients, stop = [Client(way) for way in ("multi", "script", "slow")], threading.Event()
    with started(name, (*RULES, *options)) as shape:
        with shape.primary().connect() as c:
            must(c, [("RPUSH", "list", *range(LONG))])
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            running = [pool.submit(client.run, shape, stop) for client in clients]
            try:
                for event in events * harness.number(1):
                    let_clients_work()
                    event(shape, shape.settle())
                let_clients_work()
            finally:
                stop.set()
        for future in running:
            future.result()
        print("%s, %s: %d entries" % (
            name, " ".join(event.__name__ for event in events), judge(shape, clients)), flush=True)


def fill(c):
    """Returns the keys, whose names take nearly all of their memory."""
    keys = []
    for batch in itertools.count():
        names = ["%d:%d:" % (batch, i) + "k" * 4000 for i in range(100)]
        replies = c.pipeline([("SET", name, 1) for name in names])
        keys += [name for name, reply in zip(names, replies) if reply == "OK"]
        if replies.count("OK") < len(names):
            return keys


def used_memory(c):
    return int(c.command("INFO", "memory").split(b"used_memory:")[1].split()[0])


def full_region():
    """With three streams, a deletion's entries need more memory than it frees."""
    streams = "log", "second", "third"
    rules = " ".join(stream + " 0 * g 10000000" for stream in streams)
    with started("replica", ("--change-stream", rules, "--save", "",
                             *harness.WHOLE_REGION)) as shape:
        primary, replica = shape.nodes
        with primary.connect() as c:
            keys = fill(c)
            for first in range(0, len(keys), 10):
                must(c, [("DEL", *keys[first:first + 10])])
            facts = [changes.facts(c, stream) for stream in streams]
            assert [one["entries-added"] for one in facts] == [len(keys)] * len(streams)
            missing = sum(len(keys) - one["length"] for one in facts)
            assert facts[0]["length"] < len(keys)
            wait_for("the count", lambda: changes.dropped(primary) == missing)
            full = used_memory(c)
            must(c, [("DEL", *streams[1:])])
            # Until they are freed, a value may just fit, and leave no room for its entry.
            wait_for("the streams are freed", lambda: used_memory(c) < full - (8 << 20))
            wait_for("memory", lambda: c.command("SET", "last", "v" * 1000000) == "OK")
            must(c, [("DEL", "last")])
            keys.append("last")
            entries = changes.entries(c, "log")
        assert entries[-1]["key"] == "last", (entries[-1]["n"], len(keys))
        assert [e["n"] for e in entries if e["key"] != keys[e["n"] - 1]] == []
        wait_until_gone(lambda: obstacle(shape, len(streams)))
        with replica.connect() as c:
            assert changes.facts(c, "log")["entries-added"] == len(keys)
        print("full region: %d entries dropped and counted" % missing, flush=True)


def cluster_refuses():
    options = "--cluster-enabled", "yes", "--cluster-port", cluster.agent_port()
    with harness.Kvstash(*options) as node:
        reply = node.command("CONFIG", "SET", *(word.lstrip("-") for word in RULES))
        assert "a cluster cannot have a change stream" in reply.text


def main():
    has_etcd = shutil.which("etcd")
    for name, options, events in RUNS:
        if has_etcd or not SHAPES[name].fails_over:
            play(name, options, events)
    full_region()
    if has_etcd:
        cluster_refuses()
    else:
        print("skipped: groups and clusters, because etcd is not installed")


if __name__ == "__main__":
    harness.run(main)
