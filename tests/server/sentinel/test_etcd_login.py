#!/usr/bin/python3
"""A group logs in to an etcd with users, and logs in again when its token has ended."""
import base64
import contextlib
import http.client
import json
import os
import re
import shutil
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import exporting  # noqa: E402
import harness  # noqa: E402
from own_sentinels import Pod, wait_until_ready  # noqa: E402
from replica_group import vote  # noqa: E402
from sentinels import Etcd  # noqa: E402

PASSWORD = "top s3cret #'"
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


@contextlib.contextmanager
def started(etcd, *settings):
    pod = Pod("sentinel-engine http://127.0.0.1:%d" % etcd.port, *settings)
    try:
        vote([pod])
        pod.start()
        yield pod
    finally:
        pod.end()


def without_a_user(etcd):
    with started(etcd) as pod:
        pod.expect_logged("etcd has authentication enabled: set engine-user")
        assert pod.ready()[0] == 503


def shows_size(pod, page):
    login = "Basic " + base64.b64encode(b"default:" + pod.password.encode()).decode()
    status, _, text = exporting.ask(page, "/metrics", Authorization=login)
    assert status == 200, text
    return re.search(r"kvstash_sentinel_engine_member_bytes\{[^}]*\} [1-9]", text)


def with_a_user(etcd):
    page = harness.free_port()
    login = "sentinel-engine-user kvstash", 'sentinel-engine-password "%s"' % PASSWORD
    with started(etcd, *login, "sentinel-prometheus-listen 127.0.0.1:%d" % page) as pod:
        wait_until_ready(pod)
        harness.wait_for("the size of etcd", lambda: shows_size(pod, page))
        etcd.ask("auth/user/changepw", name="kvstash", password="another")  # ends its tokens
        pod.expect_logged("etcd refuses the login")
        before = etcd.revision()
        etcd.ask("auth/user/changepw", name="kvstash", password=PASSWORD)
        harness.wait_for("a heartbeat", lambda: etcd.revision() > before)
        assert "s3cret" not in pod.log()


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    os.environ["ETCD_BCRYPT_COST"] = "4"  # the cheapest
    etcd = EtcdWithUsers()
    try:
        etcd.enable_users()
        harness.case(without_a_user, etcd)
        harness.case(with_a_user, etcd)
    finally:
        etcd.end()


harness.run(main)
