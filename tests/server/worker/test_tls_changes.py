#!/usr/bin/python3
"""TLS while the server runs: certificates are replaced by CONFIG SET and at SIGHUP, for whichever
worker comes next and without dropping anybody; what cannot be used is refused, and the old one
serves on; who may come in changes at once, also for sessions that could be resumed."""
import os
import signal
import socket
import ssl
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import tls_parts  # noqa: E402


def shown(port, ca, connections=6):
    """The common names of the server's certificate on connections that spread over both workers."""
    context, kept, names = ca.context("client"), [], set()
    for _ in range(connections):
        kept.append(tls_parts.Connection(port, context))
        subject = kept[-1].sock.getpeercert()["subject"]
        names.add(subject[0][0][1])
    for c in kept:
        c.close()
    return names


def set_files(server, ca, name, key=None):
    return server.command(
        *("CONFIG", "SET", "tls-cert-file", ca.path(name + ".crt")),
        *("tls-key-file", ca.path((key or name) + ".key")),
    )


def replaced(server, port, ca):
    with tls_parts.Connection(port, ca.context("client")) as kept:
        assert shown(port, ca) == {"server"}
        assert set_files(server, ca, "second") == "OK" and shown(port, ca) == {"second"}
        assert kept.command("PING") == "PONG"
        wrong = set_files(server, ca, "server", "second")
        assert wrong.text.startswith(
            "ERR CONFIG SET failed (possibly related to argument 'tls-key-file') - "
        ) and wrong.text.endswith("does not match the certificate"), wrong
        assert server.command("CONFIG", "GET", "tls-cert-file")[1] == ca.path("second.crt").encode()
        with server.connect() as c:  # other parameters of a refused command stay too
            reply = c.command("CONFIG", "SET", "hz", "33", "tls-cert-file", ca.path("none"))
            assert "cannot be read by the server" in reply.text, reply
            assert c.command("CONFIG", "GET", "hz")[1] == b"10"
            assert c.pipeline(
                [("MULTI",), ("CONFIG", "SET", "tls-ciphers", "nonsense"), ("EXEC",)]
            )[-1][0].text.endswith("has no cipher that OpenSSL knows")
            assert c.command("CONFIG", "SET", "tls-ciphers", "") == "OK"
        assert shown(port, ca) == {"second"} and kept.command("PING") == "PONG"


def at_once(server, port, ca):
    """Changes by several clients at a time are all answered, and the last of each stands."""
    with server.connect() as a, server.connect() as b:
        for _ in range(5):
            for c, name in (a, "server"), (b, "second"):
                c.send("CONFIG", "SET", "tls-cert-file", ca.path(name + ".crt"),
                       "tls-key-file", ca.path(name + ".key"))  # fmt: skip
            assert a.read() == "OK" and b.read() == "OK"
            name = server.command("CONFIG", "GET", "tls-cert-file")[1].decode()
            assert shown(port, ca, 3) == {os.path.basename(name)[:-4]}


def hang_up(server, text):
    since = len(server.read_log())
    os.kill(server.process.pid, signal.SIGHUP)
    server.expect_logged(text, since)


def read_anew(server, port, ca):
    """The same names, other contents."""
    assert set_files(server, ca, "server") == "OK"
    with tls_parts.Connection(port, ca.context("client")) as kept:
        before = kept.sock.getpeercert()["serialNumber"]
        ca.issue("server")
        hang_up(server, "TLS: certificate and key were reloaded")
        with tls_parts.Connection(port, ca.context("client")) as c:
            after = c.sock.getpeercert()["serialNumber"]
            assert after != before
        ca.issue("server", days=-1)
        hang_up(server, "configuration unchanged: --tls-cert-file: tls-cert-file '")
        server.expect_logged("has a certificate that expired on ")
        assert "has a certificate that expired on " in set_files(server, ca, "server").text
        with tls_parts.Connection(port, ca.context("client")) as c:
            assert c.sock.getpeercert()["serialNumber"] == after
        assert kept.command("PING") == "PONG"
    ca.issue("server")


def who_comes_in(server, port, ca):
    """A session or an unused connection from before certificates were required is no way in."""
    for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
        context = ca.context(None, version)
        assert server.command("CONFIG", "SET", "tls-auth-clients", "optional") == "OK"
        with tls_parts.Connection(port, context) as c:
            assert c.command("PING") == "PONG"
            session = c.sock.session
        with tls_parts.Connection(port, context, session) as c:
            assert c.command("PING") == "PONG" and c.sock.session_reused
            session = c.sock.session
        early = socket.create_connection(("127.0.0.1", port), harness.REPLY_S)
        address = b":%d " % early.getsockname()[1]
        harness.wait_for("its accept", lambda a=address: a in server.command("CLIENT", "LIST"))
        assert server.command("CONFIG", "SET", "tls-auth-clients", "yes") == "OK"
        try:
            with context.wrap_socket(early, server_hostname="localhost") as late:
                late.sendall(b"PING\r\n")
                assert late.recv(7) == b""
        except OSError:
            pass
        try:
            with tls_parts.Connection(port, context, session) as c:
                reply = c.command("PING")
            raise AssertionError("served without a certificate: %r" % reply)
        except (OSError, EOFError):
            pass
    assert server.command("CONFIG", "SET", "tls-session-caching", "no") == "OK"
    context = ca.context("client")
    with tls_parts.Connection(port, context) as c:
        assert c.command("PING") == "PONG" and not c.sock.session.has_ticket
    assert server.command("CONFIG", "SET", "tls-session-caching", "yes") == "OK"


def kept_in_file(server, ca):
    assert set_files(server, ca, "second") == "OK" and server.command("CONFIG", "REWRITE") == "OK"
    with open(os.path.join(server.dir, "redis.conf"), encoding="utf-8") as f:
        lines = f.read().split("\n")
    assert "tls-cert-file %s" % ca.path("second.crt") in lines, lines
    assert "tls-key-file %s" % ca.path("second.key") in lines, lines


def after_a_crash(server, port, ca):
    """On the region that was left, changes go on as before it."""
    server.command("SET", "kept", "1")
    server.kill_everything()
    server.start()
    assert ca.cli(port, "get", "kept") == "1"
    for name in "server", "second":
        assert set_files(server, ca, name) == "OK" and shown(port, ca, 2) == {name}


def main():
    port = harness.free_port()
    server = harness.Kvstash()
    ca = tls_parts.Authority(os.path.join(server.dir, "ca"))
    for name in "server", "second", "client":
        ca.issue(name)
    with open(os.path.join(server.dir, "redis.conf"), "w", encoding="utf-8") as f:
        f.write("hz 10\n")
    server.options = ["--redis-conf", f.name, *ca.options(port)]
    with server:
        server.expect_logged("TLS: the certificate expires on ")
        replaced(server, port, ca)
        at_once(server, port, ca)
        read_anew(server, port, ca)
        who_comes_in(server, port, ca)
        kept_in_file(server, ca)
        after_a_crash(server, port, ca)


harness.run(main)
