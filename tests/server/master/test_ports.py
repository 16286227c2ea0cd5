#!/usr/bin/python3
"""port, tls-port and bind change while the server runs: who is connected stays so, new clients find
every worker, and the heir of a dead one, at the new place; what cannot be had changes nothing."""
import contextlib
import os
import signal
import socket
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import tls_parts  # noqa: E402


def is_there(port, reply=None):
    try:
        with harness.Connection(port) as c:
            return reply is None or c.command("PING") == reply
    except ConnectionError:
        return False


def is_served(port):
    return is_there(port, "PONG")


def refused(reply, name, why):
    start = "ERR CONFIG SET failed (possibly related to argument '%s') - " % name
    assert isinstance(reply, harness.Error) and reply.text.startswith(start + why), reply


def moves(server):
    """There and back, as often as one likes."""
    places = [server.port, harness.free_port()]
    with server.connect() as kept:
        for turn in range(1, 6):
            server.port = places[turn % 2]
            assert kept.command("CONFIG", "SET", "port", server.port) == "OK"
            assert is_served(server.port) and not is_served(places[1 - turn % 2])
            assert kept.command("PING") == "PONG"
            assert server.info("server")["tcp_port"] == str(server.port)
        for c in server.connect_all():
            c.close()


def is_free(port):
    with socket.socket() as s:
        try:
            s.bind(("127.0.0.1", port))
        except OSError:
            return False
        return True


def gives_ports_back():
    """Another program can have a port that the server has left, also when its other processes have
    had successors meanwhile."""
    with harness.Kvstash() as server:
        path = os.path.join(server.dir, "s")
        server.stop()
        server.options = ["--unixsocket", path]
        server.start()
        with harness.Connection(path=path) as c:
            for _ in range(2):
                left, server.port = server.port, harness.free_port()
                assert c.command("CONFIG", "SET", "port", server.port) == "OK"
                harness.wait_for("port %d is free" % left, lambda: is_free(left))  # noqa: B023
                shown = server.info("processes")["housekeeper"]
                pid = int(shown.split("pid=")[1].split(",")[0])
                os.kill(pid, signal.SIGKILL)
                harness.wait_for("its successor", lambda dead=pid: (
                    "pid=%d," % dead not in server.info("processes")["housekeeper"]))


def heirs_serve(server):
    with server.connect() as c:
        number = server.worker_of(c)
        shown = server.info("processes")["worker%d" % number]
        os.kill(int(shown.split("pid=")[1].split(",")[0]), signal.SIGKILL)
        assert c.command("PING") == "PONG", "its successor goes on with the client"
    for c in server.connect_all():
        assert c.command("PING") == "PONG"
        c.close()


def taken(server):
    """Another program has the port, or this machine not the address."""
    with socket.socket() as other, server.connect() as c:
        other.bind(("127.0.0.1", 0))
        other.listen()
        port = other.getsockname()[1]
        more = ("maxmemory", "1gb")
        reply = c.command("CONFIG", "SET", *more, "port", port)
        refused(reply, "port", "Unable to listen on this port. Check server logs.")
        server.expect_logged("port %d: Address already in use" % port)
        assert c.command("CONFIG", "GET", "port", "maxmemory")[1::2].count(b"0") == 1
    reply = server.command("CONFIG", "SET", "bind", "192.0.2.1")
    refused(reply, "bind", "Failed to bind to specified addresses.")
    assert server.command("CONFIG", "SET", "bind", "127.0.0.1 -192.0.2.1") == "OK"
    assert is_served(server.port)


def at_once(server):
    """One client's change holds although another's, which comes at the same time, is refused."""
    with socket.socket() as other, server.connect() as a, server.connect() as b:
        other.bind(("127.0.0.1", 0))
        other.listen()
        places = [harness.free_port() for _ in range(2)]
        for turn in range(60):
            server.port = places[turn % 2]
            a.send("CONFIG", "SET", "port", server.port)
            b.send("CONFIG", "SET", "port", other.getsockname()[1])
            assert a.read() == "OK" and isinstance(b.read(), harness.Error)
            assert is_served(server.port), turn


def not_shared(server):
    """Another server that would share its port, as this one's processes do, keeps it for itself."""
    assert server.command("CONFIG", "SET", "bind", "127.0.0.1") == "OK"
    with socket.socket() as other:
        other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        other.bind(("127.0.0.2", server.port))
        other.listen()
        reply = server.command("CONFIG", "SET", "bind", "127.0.0.1 127.0.0.2")
        refused(reply, "bind", "Failed to bind to specified addresses.")
    assert server.command("CONFIG", "SET", "bind", "127.0.0.1 127.0.0.2") == "OK"
    assert server.command("CONFIG", "SET", "bind", "*") == "OK"
    assert is_served(server.port)


def with_password():
    """requirepass holds too when OK is sent, although the log has no room at first."""
    with harness.Kvstash("--appendonly", "yes", workers=1, check=False) as server:
        shown = server.info("processes")["persister"]
        persister = int(shown.split("pid=")[1].split(",")[0])
        with server.connect() as writer, server.connect() as c:
            harness.suspend(persister)
            sender = threading.Thread(
                target=writer.send_raw, args=(harness.encode("SET", "k", "x") * 50000,))
            sender.start()
            seen = [0, 1]
            while seen[-1] != seen[-2]:  # until the ring is full
                stats = server.info("commandstats").get("cmdstat_set", "calls=0,")
                seen.append(stats.split(",")[0])
                time.sleep(0.1)
            port = harness.free_port()
            c.send("CONFIG", "SET", "requirepass", "secret", "port", port)
            harness.wait_for("the new port", lambda: is_there(port))
            with contextlib.suppress(ProcessLookupError):  # it may have been given up
                os.kill(persister, signal.SIGCONT)
            assert c.read() == "OK"
            server.port = port
            assert server.command("PING").text.startswith("NOAUTH ")
            sender.join()


def over_tls(server, ca):
    port = harness.free_port()
    both = server.command("CONFIG", "SET", "tls-port", server.port)
    refused(both, "tls-port", "Unable to listen on this port.")
    wrong = server.command("CONFIG", "SET", "tls-port", port, "tls-key-file", ca.path("client.key"))
    refused(wrong, "tls-key-file", "Unable to update TLS configuration: ")
    for _ in range(2):
        assert server.command("CONFIG", "SET", "tls-port", port) == "OK"
        with tls_parts.Connection(port, ca.context("client")) as c:
            assert c.command("PING") == "PONG"
            assert server.command("CONFIG", "SET", "tls-port", "0") == "OK"
            assert c.command("PING") == "PONG" and not is_served(port)


def main():
    server = harness.Kvstash()
    ca = tls_parts.Authority(os.path.join(server.dir, "ca"))
    for name in "server", "client":
        ca.issue(name)
    server.options = ca.options(0)
    with server:
        moves(server)
        heirs_serve(server)
        taken(server)
        at_once(server)
        not_shared(server)
        over_tls(server, ca)
    with harness.Kvstash() as server:
        reply = server.command("CONFIG", "SET", "tls-port", harness.free_port())
        refused(reply, "tls-port", "Unable to update TLS configuration: the server was started")
    gives_ports_back()
    with_password()


harness.run(main)
