#!/usr/bin/python3
"""Replies do not pile up for a client that has not logged in, in the server or in the sentinel
(CVE-2025-21605). A client that has the password, or that reads its replies, stays connected."""
import contextlib
import os
import socket
import sys
import types

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from sentinels import Sentinel  # noqa: E402

MB = 1 << 20
NOAUTH = harness.Error("NOAUTH Authentication required.")
# Each gets an error of 200 bytes. All errors together are more than a socket takes, and less than
# the sentinel's limit for other clients.
UNKNOWN, COUNT = harness.encode("x" * 128, "y" * 20), 80000


def slow_reader(port):
    """The buffer gets its size before connect. If it shrinks below a window that TCP has offered,
    the kernel drops segments with their acknowledgements, and the client can send no more."""
    c = harness.Connection(port)
    c.sock.close()
    c.sock = socket.socket()
    c.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
    c.sock.settimeout(harness.REPLY_S)
    c.sock.connect(("127.0.0.1", port))
    return c


def is_listed(admin, c):
    return b" addr=127.0.0.1:%d " % c.sock.getsockname()[1] in admin.command("CLIENT", "LIST")


def closes_a_stranger(admin, port, first=b""):
    with slow_reader(port) as c:
        harness.wait_for("the client is connected", lambda: is_listed(admin, c))
        with contextlib.suppress(ConnectionError):
            c.send_raw(first + UNKNOWN * COUNT)
        harness.wait_for("the client is closed", lambda: not is_listed(admin, c), 60)


def keeps_a_stranger_who_reads(port):
    with harness.Connection(port) as c:
        for _ in range(20):
            assert c.pipeline([("PING",)] * 500) == [NOAUTH] * 500
        assert c.command("AUTH", "secret") == "OK"


def keeps_a_client_with_the_password(port):
    with slow_reader(port) as c:
        text = b"x" * 100000
        assert c.pipeline([("AUTH", "secret")] + [("PING", text)] * 100) == ["OK"] + [text] * 100


def keeps_replies_from_before_reset(server, admin):
    """A pool sends RESET behind its user's last requests, and then logs in again."""
    value = b"v" * 16 * MB
    assert admin.command("SET", "large", value) == "OK"
    with slow_reader(server.port) as c:
        assert c.command("AUTH", "secret") == "OK"
        c.send_raw(b"GET large\r\nRESET\r\n" + b"PING\r\n" * 100)
        harness.wait_for(
            "all have run",
            lambda: b"errorstat_NOAUTH:count=100\r" in admin.command("INFO", "errorstats"),
        )
        c.send("AUTH", "secret")
        assert [c.read() for _ in range(103)] == [value, "RESET", *[NOAUTH] * 100, "OK"]


def check_both(admin, port):
    closes_a_stranger(admin, port)
    keeps_a_stranger_who_reads(port)
    keeps_a_client_with_the_password(port)


def the_server():
    with harness.Kvstash("--requirepass", "secret", check=False) as server, server.connect() as c:
        assert c.pipeline([("AUTH", "secret"), ("CONFIG", "RESETSTAT")]) == ["OK", "OK"]
        keeps_replies_from_before_reset(server, c)
        check_both(c, server.port)
        closes_a_stranger(c, server.port, first=b"AUTH secret\r\nRESET\r\n")
        assert b"client_output_buffer_limit_disconnections:2\r" in c.command("INFO", "stats")
        server.expect_logged("it has not logged in, and has not read")


def the_sentinel():
    primary = types.SimpleNamespace(address="127.0.0.1", port=harness.silent_port())
    lines = "requirepass secret", "engine http://127.0.0.1:%d" % harness.silent_port()
    sentinel = Sentinel(primary, own=True, more=lines)
    try:
        harness.wait_for("the sentinel serves", lambda: "+monitor" in sentinel.log())
        with sentinel.connect() as c:
            assert c.command("AUTH", "secret") == "OK"
            check_both(c, sentinel.port)
    finally:
        sentinel.kill()
        sentinel.server.discard()


def main():
    harness.case(the_server)
    harness.case(the_sentinel)


harness.run(main)
