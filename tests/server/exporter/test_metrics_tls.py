#!/usr/bin/python3
"""test_metrics_tls.py - metrics over HTTPS: a certificate stands for the password, a certificate of
somebody else's authority does not, and a new one of the server's is shown without a new start."""
import base64
import http.client
import os
import socket
import ssl
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import exporting  # noqa: E402
import harness  # noqa: E402
import tls_parts  # noqa: E402


class Secured(exporting.Exporting):
    """An exporter that speaks TLS."""

    def __init__(self, ca, *args):
        self.ca = ca
        super().__init__("--prometheus-tls", "yes", *ca.options(0)[2:], *args)

    def fetch(self, path, client=None, context=None, **headers):
        """Status and text, and the name on the server's certificate."""
        context = context or self.ca.context(client)
        c = http.client.HTTPSConnection("127.0.0.1", self.metrics_port, timeout=harness.REPLY_S,
                                        context=context)
        try:
            c.request("GET", path, headers=headers)
            name = c.sock.getpeercert()["subject"][0][0][1]
            r = c.getresponse()
            return r.status, r.read().decode(), name
        finally:
            c.close()


def who_reads(server, stranger):
    """A password, or a certificate that the server's authority signed."""
    basic = "Basic " + base64.b64encode(b"default:word").decode()
    assert server.fetch("/health")[:2] == (200, "ok\n")
    assert server.fetch("/metrics")[0] == 401
    assert server.fetch("/metrics", Authorization=basic)[0] == 200
    status, text, name = server.fetch("/metrics", "client")
    assert (status, name) == (200, "server")
    exporting.read_text(text, False)
    assert server.fetch("/status", "client")[0] == 200
    context = server.ca.context()
    context.load_cert_chain(stranger.path("client.crt"), stranger.path("client.key"))
    assert server.fetch("/metrics", context=context)[0] == 401
    # a certificate is the default user's password, and nobody else's
    other = "Basic " + base64.b64encode(b"other:").decode()
    with server.connect() as c:
        assert c.pipeline([("AUTH", "word"), ("ACL", "SETUSER", "other", "on", ">pass", "+info"),
                           ("ACL", "SETUSER", "default", "-info")]) == ["OK"] * 3
        assert server.fetch("/metrics", "client", Authorization=other)[0] == 401
        assert server.fetch("/metrics", "client")[0] == 403
        assert c.command("ACL", "SETUSER", "default", "+info") == "OK"


def in_the_clear(server):
    """Who talks in the clear, or in an old version, gets nothing, and disturbs nobody."""
    try:
        assert server.ask("/health")[0] != 200
    except (OSError, http.client.HTTPException):
        pass
    old = server.ca.context(version=ssl.TLSVersion.TLSv1_1)
    old.set_ciphers("ALL:@SECLEVEL=0")
    try:
        server.fetch("/health", context=old)
        raise AssertionError("TLS 1.1 is spoken")
    except OSError:
        pass
    assert server.fetch("/health")[0] == 200


def renewed(server):
    """Another certificate is shown to the next connection; what cannot be used is refused."""
    with server.connect() as c:
        assert c.command("AUTH", "word") == "OK"
        for name in "second", "server":
            files = server.ca.path(name + ".crt"), server.ca.path(name + ".key")
            assert c.command("CONFIG", "SET", "tls-cert-file", files[0],
                             "tls-key-file", files[1]) == "OK"
            harness.wait_for("the certificate of " + name,
                             lambda n=name: server.fetch("/health")[2] == n)
        wrong = c.command("CONFIG", "SET", "tls-key-file", server.ca.path("second.key"))
        assert "does not match the certificate" in wrong.text, wrong
        assert c.command("CONFIG", "SET", "requirepass", "") == "OK"
    assert server.fetch("/metrics", "client")[0] == 200


def protected(ca):
    """Without a password: by another name than localhost the server talks to known clients only."""
    with Secured(ca) as server:
        assert server.fetch("/metrics", Host="metrics.test")[0] == 403
        assert server.fetch("/metrics", "client", Host="metrics.test")[0] == 200


def as_for_clients(ca):
    """The issuer's certificate comes out of tls-ca-cert-file, the cipher out of tls-ciphers, and
    the key may be in any form that OpenSSL reads; the port for clients shows the same."""
    between = tls_parts.Authority.__new__(tls_parts.Authority)
    between.dir = ca.path("between")
    os.mkdir(between.dir)
    with open(between.path("options"), "w", encoding="ascii") as f:
        f.write("basicConstraints=critical,CA:TRUE")
    request = tls_parts.openssl("req -new -newkey %s -nodes -subj /CN=between -keyout %s" % (
        tls_parts.ON_P256, between.path("ca.key")))
    with open(between.path("ca.crt"), "wb") as out:
        out.write(tls_parts.openssl(
            "x509 -req -CA %s -CAkey %s -CAcreateserial -days 2 -extfile %s" % (
                ca.path("ca.crt"), ca.path("ca.key"), f.name), stdin=request))
    between.issue("server")
    plain, locked = between.path("server.key"), between.path("locked.key")
    tls_parts.openssl("pkcs8 -topk8 -scrypt -in %s -passout pass:secret -out %s" % (plain, locked))
    with open(between.path("trusted"), "w", encoding="ascii") as trusted:
        for authority in between, ca:
            with open(authority.path("ca.crt"), encoding="ascii") as f:
                trusted.write(f.read())
    port, suite = harness.free_port(), "ECDHE-ECDSA-CHACHA20-POLY1305"
    options = ["--tls-port", port, "--tls-cert-file", between.path("server.crt"),
               "--tls-key-file", locked, "--tls-key-file-pass", "secret",
               "--tls-ca-cert-file", trusted.name, "--tls-protocols", "TLSv1.2",
               "--tls-ciphers", suite, "--tls-auth-clients", "optional"]
    with Secured(ca, *options) as server:
        for place in port, server.metrics_port:
            context = ca.context()  # which knows the root alone
            with socket.create_connection(("127.0.0.1", place)) as plain:
                with context.wrap_socket(plain, server_hostname="localhost") as s:
                    assert s.cipher()[0] == suite, (place, s.cipher())
        assert server.fetch("/metrics")[0] == 200


def refused(ca):
    """A start without a certificate says what lacks."""
    command = [harness.KVSTASH, "-t", "--prometheus-listen", "9121", "--prometheus-tls", "yes"]
    for more, text in (
            ([], "tls-cert-file '' is empty: it is required because prometheus-tls is yes"),
            (["--tls-cert-file", ca.path("server.crt"), "--tls-key-file", ca.path("none"),
              "--tls-auth-clients", "no"], "none' cannot be read by the server")):
        done = subprocess.run(command + more, capture_output=True, text=True, check=False)
        assert done.returncode != 0 and text in done.stdout + done.stderr, done


def main():
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as top:
        ca, stranger = (tls_parts.Authority(os.path.join(top, n)) for n in ("ours", "theirs"))
        for name in "server", "second", "client":
            ca.issue(name)
        stranger.issue("client")
        refused(ca)
        with Secured(ca, "--requirepass", "word") as server:
            who_reads(server, stranger)
            in_the_clear(server)
            renewed(server)
        protected(ca)
        as_for_clients(ca)


harness.run(main)
