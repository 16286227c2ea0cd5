#!/usr/bin/python3
"""A client that is late to read gets all its replies, and costs work in proportion to its pipeline:
with each kind of command, over TLS, and with replies that wait for the disk or for a replica."""
import contextlib
import functools
import os
import ssl
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import contained  # noqa: E402
import harness  # noqa: E402
import pipelines  # noqa: E402
import tls_parts  # noqa: E402

TIMES = 10
NOISE = 2.5  # so much the price of a unit may differ between the two sizes
LEAST_S = 0.1  # the kernel counts processor time in steps of 10 ms, for each process


@functools.cache
def both_sizes(kind):
    return [pipelines.make(kind, n * pipelines.UNITS) for n in (1, TIMES)]


def compare_sizes(server, connect):
    for kind in pipelines.KINDS:
        for client in pipelines.CLIENTS:
            small, large = (pipelines.run(server, connect, client, p) for p in both_sizes(kind))
            print("%-13s %-15s %5d and %6d turns, %.2f and %.2f s" % (
                kind.__name__, client.__name__, small.turns, large.turns, small.user_s,
                large.user_s), flush=True)
            assert large.turns < TIMES * pipelines.UNITS / 2, "nearly a turn for each request"
            assert large.user_s < NOISE * TIMES * max(small.user_s, LEAST_S), (small, large)


def in_the_clear():
    with harness.Kvstash() as server:
        compare_sizes(server, server.connect)


@contextlib.contextmanager
def with_tls(version):
    with tempfile.TemporaryDirectory() as folder:
        ca, port = tls_parts.Authority(folder), harness.free_port()
        ca.issue("server")
        with harness.Kvstash(*ca.options(port), "--tls-auth-clients", "no") as server:
            yield server, lambda: tls_parts.Connection(port, ca.context(version=version))


def over_tls_1_3():
    with with_tls(ssl.TLSVersion.TLSv1_3) as both:
        compare_sizes(*both)


def over_tls_1_2():
    with with_tls(ssl.TLSVersion.TLSv1_2) as both:
        compare_sizes(*both)


def replies_wait_for_the_disk():
    with harness.Kvstash("--appendonly", "yes", "--appendfsync", "always") as server:
        compare_sizes(server, server.connect)
        assert not server.info("waits")["wait_fsync"].startswith("count=0,")


def replies_wait_for_a_replica():
    with harness.Kvstash() as server, harness.Kvstash("--replicaof", "127.0.0.1", server.port):
        with server.connect() as c:
            assert c.pipeline([("SET", "k", 0), ("WAIT", 1, 0)]) == ["OK", 1]
        with harness.settings({"write-quorum": 2}, server):
            compare_sizes(server, server.connect)
        assert not server.info("waits")["wait_quorum"].startswith("count=0,")


def replies_exceed_the_container():
    """The server must wait for a client that reads, also after a pause. One that is blocked in
    sending reads nothing, and still gets replies that fit."""
    value = b"v" * 10000
    with contained.Contained(128 << 20) as server:
        for key, count, pause_s in (("k", 20000, 0), ("k", 20000, 0.5), ("k" * 8000, 3000, 0)):
            assert server.command("SET", key, value) == "OK"
            with server.connect() as c:
                c.send_raw(harness.encode("GET", key) * count)
                time.sleep(pause_s)
                assert all(c.read() == value for _ in range(count))


def several_readers_share_the_container():
    """Together they ask for more than the container has, and each reads 25 MB a second."""
    value, count = b"v" * 10000, 5000

    def read_steadily(server):
        with server.connect() as c:
            c.send_raw(harness.encode("GET", "k" * 40) * count)
            for i in range(count):
                assert c.read() == value
                if i % 25 == 0:
                    time.sleep(0.01)

    with contained.Contained(128 << 20) as server:
        assert server.command("SET", "k" * 40, value) == "OK"
        with ThreadPoolExecutor(6) as pool:
            list(pool.map(read_steadily, [server] * 6))


def main():
    for case in (in_the_clear, over_tls_1_3, over_tls_1_2, replies_wait_for_the_disk,
                 replies_wait_for_a_replica, replies_exceed_the_container,
                 several_readers_share_the_container):
        if case.__name__ in sys.argv or not sys.argv[1:]:
            try:
                harness.case(case)
            except harness.Skip as reason:
                print("skipped: %s" % reason)


harness.run(main)
