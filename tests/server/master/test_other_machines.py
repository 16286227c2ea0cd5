#!/usr/bin/python3
"""A server on machines that differ from this one, and that lack nothing which it needs."""
import os
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import tls_parts  # noqa: E402
from other_machine import Server, imitate  # noqa: E402


def clients_stay(authority, machine):
    """Each of these clients has something under way."""
    port = harness.free_port()
    with Server(machine, *authority.options(port)) as server:
        for event in server.kill_workers, lambda: server.upgrade(harness.KVSTASH):
            half, queued, subscriber = (server.connect() for _ in range(3))
            secure = tls_parts.Connection(port, authority.context("client"))
            assert secure.command("PING") == "PONG"
            half.send_raw(harness.encode("PING") + b"*2\r\n$4\r\nECHO\r\n$4\r\nab")
            assert half.read() == "PONG"
            queued.pipeline([("MULTI",), ("SET", "a", "x" * 2000)])
            subscriber.pipeline([("SUBSCRIBE", "channel%d" % i) for i in range(100)])
            event()
            half.send_raw(b"cd\r\n")
            assert half.read() == b"abcd"
            assert queued.command("EXEC") == ["OK"]
            assert subscriber.command("PING") == [b"pong", b""]
            assert secure.command("PUBLISH", "channel99", "x") == 1
            assert subscriber.read() == [b"message", b"channel99", b"x"]
            subscriber.end()


def main():
    with tempfile.TemporaryDirectory() as folder:
        authority = tls_parts.Authority(folder)
        authority.issue("server")
        authority.issue("client")
        harness.case(clients_stay, authority, imitate(lacks="tid_address"))


harness.run(main)
