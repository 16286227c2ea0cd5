#!/usr/bin/python3
"""A server with a plain port hands its TLS files to its sentinel. With tls-ca-cert-file, only that
CA counts for an etcd over https; with prometheus-tls, the sentinel's page takes no plain HTTP."""
import base64
import contextlib
import http.client
import http.server
import os
import shutil
import ssl
import subprocess
import sys
import tempfile
import threading
import types

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import exporting  # noqa: E402
import harness  # noqa: E402
import own_sentinels  # noqa: E402
import tls_parts  # noqa: E402
from replica_group import vote  # noqa: E402

PASSWORD = "word-for-etcd"


class AsksForLogin(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.received += self.rfile.read(int(self.headers.get("Content-Length", 0)))
        text = b'{"message": "etcdserver: user name is empty"}'
        self.send_response(400)
        self.send_header("Content-Length", len(text))
        self.end_headers()
        self.wfile.write(text)

    do_GET = do_POST

    def log_message(self, *_):
        pass


class StandIn(http.server.HTTPServer):
    """For an etcd with a certificate of this authority."""

    def __init__(self, ca, clients):
        super().__init__(("127.0.0.1", harness.free_port()), AsksForLogin)
        self.received, self.refusals = b"", 0
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(ca.path("server.crt"), ca.path("server.key"))
        if clients:
            self.context.load_verify_locations(clients.path("ca.crt"))
            self.context.verify_mode = ssl.CERT_REQUIRED

    def get_request(self):
        plain, address = self.socket.accept()
        try:
            return self.context.wrap_socket(plain, server_side=True), address
        except OSError:
            self.refusals += 1
            raise


def files_of(ca, key="server.key"):
    names = {"ca-cert": "ca.crt", "cert": "server.crt", "key": key}
    return ["tls-%s-file %s" % (kind, ca.path(name)) for kind, name in names.items()]


def gets_password(signer, settings, clients=None, system=None):
    """system: a folder that the server sees in the place of the system's CAs."""
    with StandIn(signer, clients) as etcd:
        threading.Thread(target=etcd.serve_forever, daemon=True).start()
        pod = own_sentinels.Pod(
            "sentinel-engine https://127.0.0.1:%d" % etcd.server_port,
            "sentinel-engine-user app",
            "sentinel-engine-password " + PASSWORD,
            *settings,
        )
        if system:
            script = 'mount --bind "$0" /etc/ssl/certs && exec "$@"'
            pod.place = types.SimpleNamespace(enter=["unshare", "-m", "sh", "-c", script, system])
        try:
            vote([pod])
            pod.start()
            harness.wait_for(
                "a login", lambda: PASSWORD.encode() in etcd.received or etcd.refusals > 1
            )
        finally:
            pod.end()
            etcd.shutdown()
        return PASSWORD.encode() in etcd.received


def the_named_ca_counts(own, other):
    assert gets_password(own, files_of(own), clients=own)
    assert gets_password(own, files_of(own)[:1])
    assert not gets_password(other, files_of(own))
    lock = "pkey -in %s -aes256 -passout pass:secret -out %s"
    tls_parts.openssl(lock % (own.path("server.key"), own.path("locked.key")))
    assert gets_password(own, [*files_of(own, "locked.key"), "tls-key-file-pass secret"], own)


def the_systems_cas_count_only_without_it(own, public):
    allowed = subprocess.run(["unshare", "-m", "true"], capture_output=True, check=False)
    if allowed.returncode != 0 or not os.path.isdir("/etc/ssl/certs"):
        print("skipped: a mount namespace with other CAs in /etc/ssl/certs needs root")
        return
    system = public.path("system")
    os.mkdir(system)
    shutil.copy(public.path("ca.crt"), system + "/ca-certificates.crt")
    tls_parts.openssl("rehash " + system)
    assert gets_password(public, [], system=system)
    assert not gets_password(public, files_of(own), system=system)


def the_page_follows_prometheus_tls(ca):
    page = harness.free_port()
    settings = "sentinel-prometheus-listen 127.0.0.1:%d" % page, "prometheus-tls yes"
    login = "Basic " + base64.b64encode(b"default:" + own_sentinels.PASSWORD.encode()).decode()

    def status(tls, **headers):
        with contextlib.suppress(OSError, http.client.HTTPException):
            return exporting.ask(page, "/metrics", tls=tls, **headers)[0]
        return None

    with own_sentinels.single(*settings, *files_of(ca), "tls-auth-clients no") as pod:
        pod.start()
        harness.wait_for("the page", lambda: status(ca.context(), Authorization=login) == 200)
        assert status(ca.context()) == 401
        assert status(None) in (None, 400), "plain HTTP is asked for a password"


def main():
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder:
        own, other = (tls_parts.Authority(folder + name) for name in ("/own", "/other"))
        own.issue("server")
        other.issue("server")
        harness.case(the_named_ca_counts, own, other)
        harness.case(the_systems_cas_count_only_without_it, own, other)
        harness.case(the_page_follows_prometheus_tls, own)


harness.run(main)
