#!/usr/bin/python3
"""quick_shutdown.py - a client that says SHUTDOWN sees its connection close when the server has
ended: the region is gone, and the data directory may be moved and started from at once."""
import fcntl
import os
import socket
import ssl
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import tls_parts  # noqa: E402

FEW_DESCRIPTORS = 130  # too few for workers that share a table of them


def ends_with_its_connection(server, connection):
    """What another program finds at the moment when the connection closes."""
    lock = os.open(os.path.join(server.dir, "kvstash.lock"), os.O_RDONLY)
    connection.send("SHUTDOWN", "NOSAVE")
    try:
        assert connection.sock.recv(100) == b""
    except (ConnectionResetError, ssl.SSLEOFError):
        pass  # the end of a process says no goodbye of TLS
    assert not os.path.exists(server.region)
    fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    os.close(lock)
    with open(os.path.join(server.dir, "kvstash.id"), encoding="ascii") as f:
        assert "served" not in f.read()
    assert server.wait_end() == 0


def plain():
    with harness.Kvstash() as server:
        ends_with_its_connection(server, server.connect())


def unix_socket():
    with harness.Kvstash() as server:
        path = os.path.join(server.dir, "socket")
        server.stop()
        server.options = ["--unixsocket", path]
        server.start()
        connection = harness.Connection(path=path)
        assert connection.sock.family == socket.AF_UNIX
        ends_with_its_connection(server, connection)


def over_tls():
    for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
        server = harness.Kvstash()
        authority = tls_parts.Authority(os.path.join(server.dir, "ca"))
        authority.issue("server")
        authority.issue("client")
        port = harness.free_port()
        server.options = authority.options(port)
        with server:
            context = authority.context("client", version)
            ends_with_its_connection(server, tls_parts.Connection(port, context))


class Limited(harness.Kvstash):
    """With few descriptors."""

    def arguments(self):
        limited = 'ulimit -n %d && exec "$@"' % FEW_DESCRIPTORS
        return ["sh", "-c", limited, "sh", *super().arguments()]


def without_a_shared_table():
    with Limited() as server:
        server.expect_logged("the open file limit is too low")
        ends_with_its_connection(server, server.connect())


def main():
    for part in plain, unix_socket, over_tls, without_a_shared_table:
        part()
        print(part.__name__)


harness.run(main)
