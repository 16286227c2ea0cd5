#!/usr/bin/python3
"""test_source_address.py - bind-source-addr applies to the connections that the start's warning and
the reference name, and to no others."""
import contextlib
import os
import re
import socket
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from own_sentinels import single, write  # noqa: E402

SOURCE, SYSTEMS_CHOICE = "127.0.0.3", "127.0.0.1"
WARNING = "bind-source-addr is '%s', which has only part of its effect" % SOURCE


class Listener(contextlib.AbstractContextManager):
    """A port that only finds out where a connection comes from."""

    def __init__(self):
        self.port = harness.free_port()
        self.url = "http://127.0.0.1:%d" % self.port
        self.socket = socket.create_server(("127.0.0.1", self.port))
        self.socket.settimeout(harness.WAIT_S)

    def __exit__(self, *_):
        self.socket.close()

    def source(self):
        connection, (address, _) = self.socket.accept()
        connection.close()
        return address


def the_server_ignores_it():
    with Listener() as collector, Listener() as target, Listener() as primary:
        options = ["--bind-source-addr", SOURCE, "--otel-exporter-otlp-endpoint", collector.url]
        options += ["--otel-traces-exporter", "otlp", "--otel-traces-sampler-arg", "1"]
        with harness.Kvstash(*options, workers=1) as server, server.connect() as c:
            server.expect_logged(WARNING)
            assert c.command("SET", "k", "v") == "OK"
            assert collector.source() == SYSTEMS_CHOICE
            c.send("MIGRATE", "127.0.0.1", target.port, "k", 0, 1000 * harness.WAIT_S)
            assert target.source() == SYSTEMS_CHOICE
            target.socket.close()
            assert isinstance(c.read(), harness.Error)
            assert c.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
            assert primary.source() == SYSTEMS_CHOICE


def its_sentinel_uses_it():
    def sources_of_the_sentinel():
        clients = pod.ask(pod.port, "CLIENT", "LIST").decode()
        return set(re.findall(r" addr=(\S+):\d+ .* name=sentinel-", clients))

    with Listener() as etcd:
        with single("bind-source-addr " + SOURCE, "sentinel-engine " + etcd.url) as pod:
            pod.start()
            pod.expect_logged(WARNING)
            write(pod, "k", 1)
            harness.wait_for("the sentinel's connections", sources_of_the_sentinel)
            assert sources_of_the_sentinel() <= {SOURCE}
            forwarded = pod.ask(pod.leader_port, "CLIENT", "INFO").decode()
            assert " addr=%s:" % SOURCE in forwarded, forwarded
            assert etcd.source() == SYSTEMS_CHOICE


def main():
    harness.case(the_server_ignores_it)
    harness.case(its_sentinel_uses_it)


harness.run(main)
