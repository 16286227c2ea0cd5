#!/usr/bin/python3
"""Clients that send without pause, and clients that leave: what was sent is run, what nobody expects any more is not, and buffers stay small."""
import os
import socket
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

MANY = 50000
LARGE = 1 << 20
SMALL_BUFFERS = 16 << 20  # for requests of LARGE


def half_closed(server):
    """All that came before the client's last word is run, however much of it there is."""
    with server.connect() as c:
        c.send_raw(b"".join(b"SET half:%d x\r\n" % i for i in range(MANY)))
        c.sock.shutdown(socket.SHUT_WR)
        assert len(c.read_to_end()) == 5 * MANY
    assert server.command("DBSIZE") == MANY
    server.command("FLUSHALL")


def left_while_paused(server):
    """A write whose client gave up does not come after a newer one, and counts as no client for long."""
    with server.connect() as c:
        assert c.command("CLIENT", "PAUSE", "600000", "WRITE") == "OK"
        gone = [server.connect() for _ in range(20)]
        for g in gone:
            g.send("SET", "a", "old")
        harness.wait_for("they wait", lambda: server.info("clients")["blocked_clients"] == "20")
        for g in gone:
            g.close()
        server.wait_alone(c)
        assert c.command("CLIENT", "UNPAUSE") == "OK"
        assert c.command("SET", "a", "new") == "OK"
        time.sleep(0.1)
        assert c.command("GET", "a") == b"new"


def first_come_first_served(server):
    with server.connect() as asking:
        for _ in range(5):
            a, b = server.connect(), server.connect()
            while server.worker_of(b) != server.worker_of(a):
                b = server.connect()
            asking.command("CLIENT", "PAUSE", "600000", "WRITE")
            a.send("SET", "o", "first")
            harness.wait_for("one waits", lambda: server.info("clients")["blocked_clients"] == "1")
            b.send("SET", "o", "second")
            harness.wait_for("two wait", lambda: server.info("clients")["blocked_clients"] == "2")
            asking.command("CLIENT", "UNPAUSE")
            assert a.read() == b.read() == "OK"
            assert asking.command("GET", "o") == b"second"


def answers_do_not_wait(server):
    """What has run of a pipeline is answered, though the rest waits again."""
    with server.connect() as c:
        c.command("CLIENT", "PAUSE", "200", "WRITE")
        c.send_raw(b"".join(harness.encode(*r) for r in (["SET", "a", "1"], ["PING"], ["CLIENT", "PAUSE", "1000000", "WRITE"], ["SET", "b", "2"])))
        assert [c.read(), c.read(), c.read()] == ["OK", "PONG", "OK"]
        assert server.command("GET", "b") is None and server.command("CLIENT", "UNPAUSE") == "OK"
        assert c.read() == "OK"


def buffers_stay_small(server):
    """Sends end in the middle of a request, so that the input is never empty."""
    request = harness.encode("SET", "large", "x" * LARGE)
    with server.connect() as c, server.connect() as asking:
        number = c.command("CLIENT", "ID")
        c.send_raw(request[:LARGE // 2])
        for _ in range(100):
            c.send_raw(request[LARGE // 2:] + request[:LARGE // 2])
            assert c.read() == "OK"
        time.sleep(0.3)
        line = asking.command("CLIENT", "LIST", "ID", number).decode()
        held = int(line.split(" tot-mem=")[1].split()[0])
        assert held < SMALL_BUFFERS, line


def limit_is_of_one_request(server):
    with server.connect() as c:
        c.command("CONFIG", "SET", "client-query-buffer-limit", "1mb")
        for _ in range(10):
            assert c.pipeline([["SET", "q", "x" * 900000]] * 6) == ["OK"] * 6
        c.command("CONFIG", "SET", "client-query-buffer-limit", "1gb")


def main():
    with harness.Kvstash(workers=2, region_size=1 << 30) as server:
        half_closed(server)
        left_while_paused(server)
        first_come_first_served(server)
        answers_do_not_wait(server)
        buffers_stay_small(server)
        limit_is_of_one_request(server)


harness.run(main)
