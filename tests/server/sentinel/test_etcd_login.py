#!/usr/bin/python3
"""A group logs in to an etcd with users, and logs in again when its token has ended."""
import base64
import contextlib
import http.client
import http.server
import json
import os
import re
import shutil
import sys
import threading

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import exporting  # noqa: E402
import harness  # noqa: E402
from own_sentinels import NAME, Pod, wait_until_ready  # noqa: E402
from replica_group import vote  # noqa: E402
from sentinels import Etcd  # noqa: E402

PASSWORD = "top s3cret #'"
LOGIN = "sentinel-engine-user kvstash", 'sentinel-engine-password "%s"' % PASSWORD
KEYS = {
    "key": base64.b64encode(b"/kvstash/").decode(),
    "range_end": base64.b64encode(b"/kvstash0").decode(),
}


class EtcdWithUsers(Etcd):
    headers = {}

    def ask(self, path, **question):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, harness.WAIT_S)
        with contextlib.closing(connection) as c:
            c.request("POST", "/v3/" + path, json.dumps(question), self.headers)
            answer = json.loads(c.getresponse().read())
        assert "header" in answer, answer
        return answer

    def revision(self):
        with contextlib.suppress(ConnectionError):
            return int(self.ask("maintenance/status")["header"]["revision"])
        return 0

    def enable_users(self):
        harness.wait_for("etcd", self.revision)
        for name in "root", "kvstash":
            self.ask("auth/user/add", name=name, password=PASSWORD)
            self.ask("auth/role/add", name=name)
            self.ask("auth/user/grant", user=name, role=name)
        self.ask("auth/role/grant", name="kvstash", perm={"permType": "READWRITE", **KEYS})
        self.ask("auth/enable")
        login = self.ask("auth/authenticate", name="root", password=PASSWORD)
        self.headers = {"Authorization": login["token"]}


class NewerMember(http.server.BaseHTTPRequestHandler):
    """A relay to Debian's etcd, with two rules of later releases: the status is for root alone, and
    needs a token that is valid at this member."""

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.has_login |= self.path == "/v3/auth/authenticate"
        if self.path != "/v3/maintenance/status":
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.server.to)) as c:
                c.request(self.command, self.path, body, dict(self.headers))
                answer = c.getresponse()
                status, text = answer.status, answer.read()
        elif self.server.has_login:
            status, text = 403, b'{"message": "etcdserver: permission denied"}'
        else:
            status, text = 401, b'{"message": "etcdserver: invalid auth token"}'
        self.send_response(status)
        self.send_header("Content-Length", len(text))
        self.end_headers()
        self.wfile.write(text)

    do_GET = do_POST

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def newer_member(etcd):
    with http.server.ThreadingHTTPServer(("127.0.0.1", harness.free_port()), NewerMember) as relay:
        relay.to, relay.has_login = etcd.port, False
        threading.Thread(target=relay.serve_forever, daemon=True).start()
        try:
            yield relay.server_port
        finally:
            relay.shutdown()


@contextlib.contextmanager
def started(ports, *settings):
    urls = ",".join("http://127.0.0.1:%d" % port for port in ports)
    pod = Pod("sentinel-engine " + urls, *settings)
    try:
        vote([pod])
        pod.start()
        yield pod
    finally:
        pod.end()


def without_a_user(etcd):
    with started([etcd.port]) as pod:
        pod.expect_logged("etcd has authentication enabled: set engine-user")
        assert pod.ready()[0] == 503


def metrics(pod, page, name):
    login = "Basic " + base64.b64encode(b"default:" + pod.password.encode()).decode()
    status, _, text = exporting.ask(page, "/metrics", Authorization=login)
    assert status == 200, text
    values = re.findall(r"^kvstash_sentinel_engine_member_%s\{.*\} (.*)$" % name, text, re.M)
    return [float(v) for v in values]


def with_a_user(etcd):
    page = harness.free_port()
    with started([etcd.port], *LOGIN, "sentinel-prometheus-listen 127.0.0.1:%d" % page) as pod:
        wait_until_ready(pod)
        harness.wait_for("the size of etcd", lambda: any(metrics(pod, page, "bytes")))
        etcd.ask("auth/user/changepw", name="kvstash", password="another")  # ends its tokens
        pod.expect_logged("etcd refuses the login")
        before = etcd.revision()
        etcd.ask("auth/user/changepw", name="kvstash", password=PASSWORD)
        harness.wait_for("a heartbeat", lambda: etcd.revision() > before)
        assert "s3cret" not in pod.log()


def with_a_shorter_log(etcd):
    """As after a restore, the sentinel's token names an entry that etcd's log has not reached."""
    etcd.ask("kv/deleterange", **KEYS)  # the previous group had the same name
    for _ in range(200):
        etcd.ask("kv/put", key="eA==")
    with started([etcd.port], *LOGIN) as pod:
        wait_until_ready(pod)
        etcd.end()
        harness.wait_for(
            "the cause", lambda: "etcd does not answer" in str(pod.sentinel("CKQUORUM", NAME))
        )
        etcd.headers = {}
        etcd.start()
        etcd.enable_users()
        before = etcd.revision()
        harness.wait_for("two heartbeats", lambda: etcd.revision() > before + 1)


def with_newer_members(etcd):
    etcd.ask("kv/deleterange", **KEYS)  # the previous group had the same name
    page = harness.free_port()
    listen = "sentinel-prometheus-listen 127.0.0.1:%d" % page
    with newer_member(etcd) as a, newer_member(etcd) as b, started([a, b], *LOGIN, listen) as pod:
        wait_until_ready(pod)
        harness.wait_for("both are up", lambda: metrics(pod, page, "up") == [1, 1])
        assert metrics(pod, page, "bytes") == []


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    os.environ["ETCD_BCRYPT_COST"] = "4"  # the cheapest
    etcd = EtcdWithUsers()
    try:
        etcd.enable_users()
        harness.case(without_a_user, etcd)
        harness.case(with_a_user, etcd)
        harness.case(with_a_shorter_log, etcd)
        harness.case(with_newer_members, etcd)
    finally:
        etcd.end()


harness.run(main)
