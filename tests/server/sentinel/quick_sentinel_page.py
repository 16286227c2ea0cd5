#!/usr/bin/python3
"""quick_sentinel_page.py - the page and the metrics of a kvstash-sentinel.

A group is drawn as it is, before a change of its primary and behind; each change is told with its
reason, also by a sentinel that was started anew. Readers who are slow or may not read get nothing,
and nobody waits for them. The numbers are those of redis_exporter, where that has them.
"""
import base64
import contextlib
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import exporting  # noqa: E402
import harness  # noqa: E402
import tls_parts  # noqa: E402
from replica_group import Member  # noqa: E402
from sentinels import NAME, OWN, Sentinel  # noqa: E402

DOWN_MS = 3000  # a busy machine is no reason for another primary here
LONG_MS = 60000  # nobody leads for a shorter time, whatever else the machine does
SLOW_S = 4  # a slow reader is ended after 5
MUCH = 1000  # bytes: a PING of the primary is always under way
MARKUP = "<b>orders</b>"
MANUAL = os.path.join(harness.TOP, "man", "kvstash-sentinel.8")


class Watching(Sentinel):
    """Alone, so one word for "down" is enough."""

    def __init__(self, primary, *more):
        self.page = harness.free_port()
        super().__init__(primary, own=True, more=[
            "prometheus-listen %d" % self.page, "protected-mode yes",
            "sentinel down-after-milliseconds %s %d" % (NAME, DOWN_MS), *more])

    def ask(self, path, **headers):
        return exporting.ask(self.page, path, **headers)

    def status(self):
        status, kind, text = self.ask("/status")
        assert (status, kind) == (200, "application/json"), (status, text)
        return json.loads(text)

    def group(self):
        return next(g for g in self.status()["groups"] if g["name"] == NAME)

    def metrics(self, accept="text/plain"):
        status, _, text = self.ask("/metrics", Accept=accept)
        assert status == 200, text
        return exporting.read_text(text, "openmetrics" in accept)[0]

    def value(self, name, **labels):
        return self.metrics().get((name, (("group", NAME), *labels.items())))

    def is_ready(self):
        with contextlib.suppress(OSError):
            return self.ask("/ready")[0] == 200
        return False


def login(name, password):
    return {"Authorization": "Basic " + base64.b64encode(
        ("%s:%s" % (name, password)).encode()).decode()}


def is_drawn(sentinel, primary, replica):
    """Who leads, and who follows with all that the primary had a moment ago."""
    group = sentinel.group()
    drawn = [(f["address"], f["linked"], f.get("behind", MUCH) < MUCH) for f in group["followers"]]
    return (group["leader"]["address"], group["leader"]["up"], group["step"]) == (
        "127.0.0.1:%d" % primary.port, True, "") and drawn == [
            ("127.0.0.1:%d" % replica.port, True, True)]


def rests(sentinel, primary, replica):
    harness.wait_for("the group is drawn", lambda: is_drawn(sentinel, primary, replica))
    harness.wait_for("a lease", lambda: sentinel.group()["leader"].get("lease_ms"))
    told = sentinel.status()
    assert told["past"] == [] and [s["own"] for s in told["sentinels"]] == [True], told
    harness.wait_for("the engine's member answers",
                     lambda: [m["up"] for m in sentinel.status()["engine"]["members"]] == [True])
    assert sentinel.value("kvstash_sentinel_leader_up") == 1
    harness.wait_for(
        "another one could lead", lambda: sentinel.value("kvstash_sentinel_can_change") == 1)
    assert 0 < sentinel.value("kvstash_sentinel_lease_seconds") <= 0.8 * DOWN_MS / 1000
    follows = {"follower": "127.0.0.1:%d" % replica.port}
    harness.wait_for(
        "its link", lambda: sentinel.value("kvstash_sentinel_follower_up", **follows) == 1)

    def is_close():
        """It connects anew when the sentinel takes the group over."""
        lag = sentinel.value("kvstash_sentinel_follower_lag_bytes", **follows)
        return lag == 0
    harness.wait_for("its lag", is_close)
    open_metrics = "application/openmetrics-text"
    harness.wait_for("the same names", lambda: (
        sentinel.metrics(open_metrics).keys() == sentinel.metrics().keys()))


def is_guarded(sentinel):
    """As the server's pages (tests/server/exporter/test_page.py)."""
    pages = "/", "/status", "/metrics"
    assert [sentinel.ask(p)[0] for p in pages] == [200] * 3
    assert [sentinel.ask(p, Host="example.org")[0] for p in pages] == [403] * 3
    sentinel.command("ACL", "SETUSER", "watcher", "on", ">secret", "+info")
    with sentinel.connect() as c:
        c.command("ACL", "SETUSER", "default", "resetpass", ">word")
        assert [sentinel.ask(p)[0] for p in pages] == [401] * 3
        assert [sentinel.ask(p, **login("default", "word"))[0] for p in pages] == [200] * 3
        assert [sentinel.ask(p, **login("default", "wrong"))[0] for p in pages] == [401] * 3
        assert [sentinel.ask(p, **login("watcher", "secret"))[0] for p in pages] == [403, 403, 200]
        assert [sentinel.ask(p)[0] for p in ("/health", "/ready")] == [200] * 2
        c.command("AUTH", "default", "word")
        assert c.command("ACL", "SETUSER", "default", "nopass") == "OK"
    assert sentinel.ask("/nothing")[0] == 404


def nobody_waits(sentinel):
    """For readers that ask half a question, or take no answer: their places are free again soon."""
    with contextlib.ExitStack() as open_:
        for n in range(40):
            c = open_.enter_context(socket.create_connection(("127.0.0.1", sentinel.page), 5))
            c.sendall(b"GET /metrics HTTP/1.1\r\n" + (b"Host: localhost\r\n\r\n" if n % 2 else b""))
        client, begin = open_.enter_context(sentinel.connect()), time.monotonic()
        assert client.pipeline([("PING",)] * 100) == ["PONG"] * 100
        assert client.command("PING") == "PONG"
        harness.assert_within(SLOW_S, time.monotonic() - begin, "PING beside slow readers")
        harness.wait_for("a free place", sentinel.is_ready)


def fails_over(sentinel, old, new):
    """The reason is told, and for how long nobody led."""
    quorum = "SENTINEL", "SET", NAME, "quorum"
    assert sentinel.command(*quorum, 2) == "OK"  # the alarm ends when another one leads
    old.kill()
    harness.wait_for("an alarm", lambda: any(
        "the primary 127.0.0.1:%d does not answer" % old.port in alarm
        for alarm in sentinel.status()["alarms"]))
    assert sentinel.command(*quorum, 1) == "OK"
    harness.wait_for("another one leads", lambda: sentinel.names(new))
    harness.wait_for(
        "no other one could", lambda: sentinel.value("kvstash_sentinel_can_change") == 0)
    assert sentinel.is_ready(), "clients would find nobody who names the leader"
    old.start()
    harness.wait_for("the group is drawn anew", lambda: is_drawn(sentinel, new, old))
    change, = sentinel.status()["past"]
    assert (change["from"], change["to"]) == tuple("127.0.0.1:%d" % m.port for m in (old, new))
    assert change["why"] == "the primary did not answer" and DOWN_MS < change["pause_ms"] < LONG_MS
    assert sentinel.value("kvstash_sentinel_failovers_total", reason="silent") == 1
    pause = sentinel.value("kvstash_sentinel_last_failover_pause_seconds")
    assert pause == change["pause_ms"] / 1000


def tells_what_a_server_answers(sentinel, replica):
    """It runs, so it is not to be started: it cannot write its snapshot."""
    name = "127.0.0.1:%d" % replica.port
    place = os.path.join(replica.dir, "dump.rdb")
    with contextlib.suppress(FileNotFoundError):
        os.remove(place)
    os.makedirs(os.path.join(place, "in the way"))
    replica.command("CONFIG", "SET", "save", "3600 1000000")
    replica.command("BGSAVE")

    def is_told():
        told = sentinel.status()
        fault = next(g for g in told["groups"] if g["name"] == NAME)["followers"][0].get("fault")
        text = sentinel.command("SENTINEL", "CKQUORUM", NAME)
        return fault and "MISCONF" in fault and fault in getattr(text, "text", "") and any(
            name in alarm and fault in alarm for alarm in told["alarms"])
    try:
        harness.wait_for("its answer", is_told)
    finally:  # else it does not end
        shutil.rmtree(place)
    replica.command("BGSAVE")
    harness.wait_for("another one could lead", lambda: sentinel.can_change(1))
    harness.wait_for("no alarm", lambda: sentinel.status()["alarms"] == [])


def tells_why_nobody_follows(sentinel, primary, replica):
    """It cannot log in at its primary."""
    login = "CONFIG", "SET", "masteruser"
    assert replica.command(*login, "nobody", "masterauth", "old") == "OK"
    primary.command("CLIENT", "KILL", "TYPE", "replica")
    harness.wait_for("the reason", lambda: any(
        "WRONGPASS" in alarm for alarm in sentinel.status()["alarms"]))
    assert replica.command(*login, "", "masterauth", "") == "OK"
    harness.wait_for("it follows", lambda: is_drawn(sentinel, primary, replica))


def hands_over(sentinel, old, new):
    sentinel.fail_over()
    harness.wait_for("it leads", lambda: is_drawn(sentinel, new, old))
    last = max(sentinel.status()["past"], key=lambda p: p["at_ms"])
    assert last["why"] == "requested with SENTINEL FAILOVER", last
    assert last["pause_ms"] < LONG_MS, last
    assert sentinel.value("kvstash_sentinel_failovers_total", reason="order") == 1
    told = sentinel.command("INFO", "failovers").decode()
    assert "reason=order" in told and "reason=silent" in told, told


def changes_in_etcd(sentinel):
    """How many it has. The sentinel tells them before that."""
    everything = {"key": "AA==", "range_end": "AA==", "keys_only": True}
    items = sentinel.ask_etcd("/v3/kv/range", everything).get("kvs", [])
    return sum(b"/past/" in base64.b64decode(item["key"]) for item in items)


def remembers(sentinel):
    past = sentinel.status()["past"]
    harness.wait_for("the engine has them", lambda: changes_in_etcd(sentinel) == len(past))
    sentinel.kill()
    sentinel.start()
    harness.wait_for("it is back", sentinel.is_ready)
    harness.wait_for("it tells the same", lambda: sentinel.status()["past"] == past)
    assert sentinel.value("kvstash_sentinel_failovers_total", reason="silent") == 0


def is_documented(sentinel):
    with open(MANUAL, encoding="utf-8") as f:
        manual = f.read()
    names = {name for name, _ in sentinel.metrics() if name.startswith("kvstash_")}
    missing = [n for n in names if n.replace("kvstash_sentinel_", "") not in manual]
    assert len(names) > 15 and not missing, missing


def is_like_redis_exporter(sentinel):
    if not shutil.which("prometheus-redis-exporter"):
        print("skipped: not compared: prometheus-redis-exporter is not installed")
        return
    port = harness.free_port()
    with open(os.path.join(sentinel.dir, "exporter.log"), "wb") as log, subprocess.Popen(
            ["prometheus-redis-exporter", "-redis.addr", "redis://127.0.0.1:%d" % sentinel.port,
             "-web.listen-address", "127.0.0.1:%d" % port, "-redis-only-metrics"],
            stdout=log, stderr=log) as theirs:

        def told():
            with contextlib.suppress(OSError):
                text = exporting.ask(port, "/metrics")[2]
                found, _ = exporting.read_text(text, False)
                return {k: v for k, v in found.items() if k[0].startswith("redis_sentinel_")}
            return {}
        harness.wait_for("redis_exporter", lambda: len(told()) > 5)

        def wrong():
            ours = {(n, tuple(sorted(labels))): v for (n, labels), v in sentinel.metrics().items()}
            return {k: (v, ours.get(k)) for k, v in told().items() if ours.get(k) != v}
        seen = []
        with contextlib.suppress(AssertionError):  # a number may change between the two readings
            harness.wait_for("the same numbers", lambda: seen.append(wrong()) or not seen[-1])
        theirs.kill()
    assert not seen[-1], "redis_exporter's value, ours: %r" % seen[-1]


def draws(sentinel, primary, replica):
    if not shutil.which("chromium"):
        print("skipped: not drawn: chromium is not installed")
        return
    other = "127.0.0.1", harness.silent_port()
    assert sentinel.command("SENTINEL", "MONITOR", MARKUP, *other, 1) == "OK"
    harness.wait_for("trouble", lambda: sentinel.status()["alarms"])
    harness.wait_for("the other group", lambda: is_drawn(sentinel, primary, replica))
    page = exporting.browse(sentinel.page, sentinel.dir)
    body = page[page.index("<body"):page.index("<template")]
    assert "&lt;b&gt;orders&lt;/b&gt;" in body and "<b>" not in body, body
    assert re.search('<li[^>]*><span class="lag">[0-9]+ B behind</span>', body), body
    assert "requested with SENTINEL FAILOVER" in body, body
    assert re.search("does not answer|has not answered for", body), body
    assert sentinel.command("SENTINEL", "REMOVE", MARKUP) == "OK"


def tells_that_nobody_follows(sentinel):
    """CKQUORUM says OK for a server that never had a replica, as that of redis-sentinel does."""
    alone = Member("redis-server")
    try:
        alone.start()
        assert sentinel.command("SENTINEL", "MONITOR", "alone", *alone.at, 1) == "OK"
        harness.wait_for("an alarm", lambda: any(
            "alone: there is no replica" in alarm for alarm in sentinel.status()["alarms"]))
        assert sentinel.command("SENTINEL", "REMOVE", "alone") == "OK"
    finally:
        alone.end()


def refuses_mistakes(sentinel):
    """An address that cannot be, and one that somebody has."""
    path = os.path.join(sentinel.dir, "wrong.conf")
    for value, told in (("::1:9121", "it must be a port, address:port"),
                        (sentinel.page, "correct prometheus-listen")):
        with open(path, "w", encoding="ascii") as f:
            f.write("port 0\nunixsocket %s/s\nprometheus-listen %s\n" % (sentinel.dir, value))
        done = subprocess.run(
            [OWN, path], capture_output=True, text=True, timeout=harness.START_S, check=False)
        assert done.returncode == 1 and told in done.stderr, done.stderr


def speaks_tls(directory):
    """A certificate stands for the password, but not one of somebody else's authority."""
    ours, others = (tls_parts.Authority(os.path.join(directory, n)) for n in ("ours", "others"))
    for authority, name in ((ours, "server"), (ours, "client"), (others, "client")):
        authority.issue(name)
    path, port = os.path.join(directory, "tls.conf"), harness.free_port()
    with open(path, "w", encoding="ascii") as f:
        f.write("port 0\nunixsocket %s/s\nrequirepass word\nprometheus-listen %d\n"
                "prometheus-tls yes\ntls-cert-file %s\ntls-key-file %s\ntls-ca-cert-file %s\n" % (
                    directory, port, ours.path("server.crt"), ours.path("server.key"),
                    ours.path("ca.crt")))
    stranger = ours.context()
    stranger.load_cert_chain(others.path("client.crt"), others.path("client.key"))
    with open(os.path.join(directory, "tls.log"), "wb") as log, subprocess.Popen(
            [OWN, path], stdout=log, stderr=log) as sentinel:

        def status(context, page="/metrics", **headers):
            with contextlib.suppress(OSError):
                return exporting.ask(port, page, tls=context, **headers)[0]
            return 0
        harness.wait_for("it answers", lambda: status(ours.context(), "/health") == 200)
        assert status(ours.context()) == 401 == status(stranger)
        assert status(ours.context("client")) == 200
        assert status(ours.context(), **login("default", "word")) == 200

        def warns():
            text = exporting.ask(port, "/status", tls=ours.context("client"))[2]
            return any("certificate expires" in alarm for alarm in json.loads(text)["alarms"])
        assert warns(), "it ends in two days"
        ours.issue("server", days=60)
        sentinel.send_signal(signal.SIGHUP)
        harness.wait_for("the new certificate", lambda: not warns())
        sentinel.terminate()


def main():
    members = [Member("kvstash"), Member("kvstash")]
    sentinels = []
    try:
        members[0].start()
        members[1].start(members[0])
        sentinel = Watching(members[0])
        sentinels.append(sentinel)
        harness.wait_for("an engine", sentinel.is_ready)
        sentinel.command("SENTINEL", "SET", NAME, "quorum", 1)
        rests(sentinel, *members)
        is_guarded(sentinel)
        nobody_waits(sentinel)
        tells_what_a_server_answers(sentinel, members[1])
        tells_why_nobody_follows(sentinel, *members)
        fails_over(sentinel, *members)
        hands_over(sentinel, members[1], members[0])
        remembers(sentinel)
        is_documented(sentinel)
        is_like_redis_exporter(sentinel)
        draws(sentinel, *members)
        tells_that_nobody_follows(sentinel)
        refuses_mistakes(sentinel)
        speaks_tls(sentinel.dir)
    finally:
        for x in sentinels + members:
            x.end()


harness.run(main)
