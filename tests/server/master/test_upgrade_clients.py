#!/usr/bin/python3
"""test_upgrade_clients.py [UPGRADES] - upgrades in place under clients of all kinds: none gets an
error or a wrong reply, none is disconnected, and no new connection is refused.

The server is a group of one member. Each kind of client comes by each way: TCP, the unix socket,
TLS 1.3 and leader-port. Clients rest between their steps, which keeps the test cheap.
"""
import functools
import os
import random
import re
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import own_sentinels  # noqa: E402
import tls_parts  # noqa: E402

LARGE = random.Random(1).randbytes(3 << 20)  # more than a worker keeps in shared memory
PAGE = LARGE[:20000]

# Each kind is a generator that yields after a step, with the seconds to rest; None: until the
# next upgrade.


def counts(connect, key):
    with connect() as c:
        for n in range(1, sys.maxsize):
            assert c.pipeline([("INCR", key), ("ECHO", PAGE)]) == [n, PAGE]
            yield 0.005


def connects_each_time(connect, key):
    for n in range(1, sys.maxsize):
        with connect() as c:
            assert c.command("INCR", key) == n
        yield 0.02


def sends_large_values(connect, _):
    request = harness.encode("ECHO", LARGE)
    with connect() as c:
        while True:
            c.send_raw(request[:-1000])
            yield None
            c.send_raw(request[-1000:])
            yield None
            assert c.read() == LARGE


def queues_large_transactions(connect, key):
    commands = [("MULTI",), ("INCR", key)] + [("SISMEMBER", "none", LARGE[: 1 << 20])] * 3
    with connect() as c:
        for n in range(1, sys.maxsize):
            assert c.pipeline(commands) == ["OK"] + ["QUEUED"] * 4
            yield None
            assert c.command("EXEC") == [n, 0, 0, 0]


def publishes(connect, key):
    with connect() as subscriber, connect() as publisher:
        subscriber.command("SUBSCRIBE", key)
        for n in range(sys.maxsize):
            assert publisher.command("PUBLISH", key, n) == 1
            assert subscriber.read()[2] == b"%d" % n
            yield 0.01


def moves_jobs(connect, key):
    with connect() as consumer, connect() as producer:
        for n in range(sys.maxsize):
            consumer.send("BLMOVE", key, key + " taken", "LEFT", "LEFT", 0)
            yield 0.01
            assert producer.command("RPUSH", key, n) == 1
            assert consumer.read() == consumer.command("LPOP", key + " taken") == b"%d" % n


def administers(connect, _):
    with connect() as c:
        for n in range(sys.maxsize):
            assert c.command("CONFIG", "SET", "slowlog-max-len", 100 + n % 2) == "OK"
            yield 0.02


KINDS = (
    counts,
    connects_each_time,
    sends_large_values,
    queues_large_transactions,
    publishes,
    moves_jobs,
    administers,
)


class Client:
    def __init__(self, kind, way, connect):
        self.name = "%s by %s" % (kind.__name__, way)
        self.work, self.steps = kind(connect, self.name), 0

    def work_until(self, upgraded):
        """One step at least."""
        for rest_s in self.work:
            self.steps += 1
            if upgraded.wait(rest_s):
                return


def work_during(event, clients):
    over = threading.Event()
    with ThreadPoolExecutor(len(clients)) as pool:
        jobs = {c.name: pool.submit(c.work_until, over) for c in clients}
        try:
            event()
        finally:
            over.set()
    failed = {name: harness.told(job.exception()) for name, job in jobs.items() if job.exception()}
    assert not failed, failed


def main():
    with own_sentinels.single('requirepass ""') as pod:
        ca, tls_port = tls_parts.Authority(pod.dir), harness.free_port()
        ca.issue("server")
        path, pod.password = os.path.join(pod.dir, "socket"), ""
        pod.start(None, "--unixsocket", path, *ca.options(tls_port))
        harness.wait_for("a primary", lambda: pod.command("SET", "k", 1) == "OK")
        pod.expect_logged("serves on port")
        ways = {
            "TCP": pod.connect,
            "unix socket": functools.partial(harness.Connection, path=path),
            "TLS": functools.partial(tls_parts.Connection, tls_port, ca.context("server")),
            "leader-port": functools.partial(harness.Connection, pod.leader_port),
        }
        clients = [Client(kind, *way) for kind in KINDS for way in ways.items()]
        for n in range(harness.number(5)):
            work_during(pod.upgrade, clients)
            print("upgrade %d" % (n + 1), flush=True)
        for _ in range(2):  # each reads the replies to what it has begun
            work_during(lambda: None, clients)
        pauses = sorted(map(int, re.findall(r"paused for (\d+) ms", pod.server.read_log())))
        print("pauses: median %d ms, longest %d ms" % (pauses[len(pauses) // 2], pauses[-1]))
        print("%d clients, %d steps" % (len(clients), sum(c.steps for c in clients)))


harness.run(main)
