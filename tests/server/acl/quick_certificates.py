#!/usr/bin/python3
"""tls-auth-clients-user: a certificate logs its client in, as exactly the user it names."""
import os
import ssl
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import tls_parts  # noqa: E402
import workers  # noqa: E402


def issue_with_uris(authority, name, *uris):
    """The extension is given as DER, so that a URI may hold any byte."""
    names = b"".join(bytes([0x86, len(uri)]) + uri for uri in uris)
    tls_parts.openssl(
        "req -x509 -newkey {0} -nodes -subj /O=nameless -keyout {1}.key -out {1}.crt -CA {2}.crt "
        "-CAkey {2}.key -addext subjectAltName=DER:30{3:02x}{4}".format(
            tls_parts.ON_P256, authority.path(name), authority.path("ca"), len(names), names.hex()))


def user_of(c):
    reply = c.command("ACL", "WHOAMI")
    return reply.text.split()[0] if isinstance(reply, harness.Error) else reply.decode()


def check(admin, authority, port):
    def who(name):
        with tls_parts.Connection(port, authority.context(name)) as c:
            return user_of(c)

    assert who("app") == "NOAUTH"
    assert admin.command("CONFIG", "SET", "tls-auth-clients-user", "uri") == "OK"
    assert [who(name) for name in ("uris", "nul", "app")] == ["urn:app", "NOAUTH", "NOAUTH"]
    assert admin.command("CONFIG", "SET", "tls-auth-clients-user", "CN") == "OK"
    assert {who(name) for name in ("locked", "APP", "uris", None)} == {"NOAUTH"}
    for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
        context = authority.context("app", version)
        with tls_parts.Connection(port, context) as c:
            assert user_of(c) == "app" and c.command("GET", "other").text.startswith("NOPERM")
            with tls_parts.Connection(port, context, c.sock.session) as resumed:
                assert resumed.sock.session_reused and user_of(resumed) == "app"
    with tls_parts.Connection(port, context) as silent:
        address = "127.0.0.1:%d" % silent.sock.getsockname()[1]
        harness.wait_for(
            "the login", lambda: b"user=app" in admin.command("CLIENT", "LIST", "ADDR", address))
        workers.end(admin, 0)
        assert user_of(silent) == "app"
        assert silent.command("RESET") == "RESET" and user_of(silent) == "NOAUTH"


def main():
    with tempfile.TemporaryDirectory() as folder:
        authority, port = tls_parts.Authority(folder), harness.free_port()
        for name in "server", "app", "APP", "locked":
            authority.issue(name)
        issue_with_uris(authority, "uris", b"urn:none", b"locked", b"urn:app", b"app")
        issue_with_uris(authority, "nul", b"app\0more")
        options = authority.options(port) + ["--tls-auth-clients", "optional"]
        with harness.Kvstash(*options, workers=1) as server, server.connect() as admin:
            for user, state in ("app", "on"), ("urn:app", "on"), ("locked", "off"):
                assert admin.command("ACL", "SETUSER", user, state, "+@all", "~app:*") == "OK"
            admin.command("CONFIG", "SET", "requirepass", "secret")
            check(admin, authority, port)
            admin.command("CONFIG", "SET", "requirepass", "")


harness.run(main)
