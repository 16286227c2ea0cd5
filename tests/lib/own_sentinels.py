"""own_sentinels.py - groups whose servers start their own sentinels (`group`), with leader-port."""
import contextlib
import http.client
import os
import shutil
import signal

import harness
import sentinels
from replica_group import Member, facts_of, vote
from successor import TOOK_OVER

NAME = "mine"
PASSWORD = "a b'c"
READY_S = 180  # three etcd members join one after the other


class Pod(Member):
    """A server with one file, and everything that it starts."""

    def __init__(self, *more):
        self.pages, self.leader_port = harness.free_port(), harness.free_port()
        self.sentinel_port = sentinels.etcd_port()
        super().__init__(
            "kvstash",
            "appendonly yes",
            "group " + NAME,
            'requirepass "%s"' % PASSWORD,
            "leader-port %d" % self.leader_port,
            "sentinel-port %d" % self.sentinel_port,
            "prometheus-listen 127.0.0.1:%d" % self.pages,
            *more,
        )
        self.password = PASSWORD

    def ready(self):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.pages, 10)) as c:
            c.request("GET", "/ready")
            answer = c.getresponse()
            return answer.status, answer.read().decode()

    def log_in(self, port):
        c = harness.Connection(port, timeout=harness.WAIT_S)
        try:
            assert c.command("AUTH", self.password) == "OK"
        except BaseException:
            c.close()
            raise
        return c

    def ask(self, port, *command):
        """None: the connection was refused or closed."""
        with contextlib.suppress(EOFError, ConnectionError), self.log_in(port) as c:
            return c.command(*command)
        return None

    def sentinel(self, *words):
        return self.ask(self.sentinel_port, "SENTINEL", *words)

    def names(self, primary):
        told = self.sentinel("GET-MASTER-ADDR-BY-NAME", NAME)
        return told is not None and told[1] == b"%d" % primary.port

    def stop(self):
        self.process.terminate()
        assert self.process.wait(harness.STOP_S) == 0

    def upgrade(self):
        before = self.server.read_log().count(TOOK_OVER)
        self.process.send_signal(signal.SIGUSR2)
        harness.wait_for("the upgrade", lambda: self.server.read_log().count(TOOK_OVER) > before)

    def lose_disk(self):
        for name in set(os.listdir(self.dir)) - {"server.conf", "log"}:
            path = os.path.join(self.dir, name)
            (shutil.rmtree if os.path.isdir(path) else os.unlink)(path)


@contextlib.contextmanager
def pods(*more):
    """Three that have not started yet."""
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    group = [Pod(*more) for _ in range(3)]
    vote(group)
    try:
        yield group
    finally:
        for p in group:
            p.end()


@contextlib.contextmanager
def single(*more):
    """A group of one member, without etcd, that has not started yet."""
    no_etcd = "sentinel-engine http://127.0.0.1:%d" % harness.silent_port()
    pod = Pod(no_etcd, "sentinel-down-after-milliseconds 600000", *more)
    vote([pod])
    try:
        yield pod
    finally:
        pod.end()


def forwarders_of(port):
    """The processes that serve this leader-port. They are no descendants of their server."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open("/proc/%s/cmdline" % pid, "rb") as f:
            if f.read().rstrip(b"\0 ") == b"kvstash-forwarder :%d" % port:
                found.append(int(pid))
    return found


def wait_until_ready(*group):
    for p in group:
        harness.wait_for("%d is ready" % p.port, lambda p=p: p.ready()[0] == 200, READY_S)


def primary_of(group):
    """The one that answers clients, once all sentinels of these servers name it."""
    found = []

    def agree():
        found[:] = [p for p in group if facts_of(p).get("quorum_answers") == "1"]
        return found and all(p.names(found[0]) for p in group)

    harness.wait_for("a leader that all sentinels name", agree, READY_S)
    return found[0]


def write(pod, key, value):
    """Through its leader-port, as a client does that connects again."""
    harness.wait_for("a write", lambda: pod.ask(pod.leader_port, "SET", key, value) == "OK")
