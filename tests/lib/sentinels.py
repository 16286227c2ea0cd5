"""sentinels.py - sentinels, redis's or ours, that watch a group of servers, and clients that follow
them and remember what they were told."""
import atexit
import contextlib
import os
import shutil
import socket
import subprocess
import tempfile
import threading
import time

import cluster_etcd  # noqa: E402
import harness  # noqa: E402

NAME = "m"
DOWN_MS = 2000  # less, and sentinels of a busy machine change primaries again and again
ANSWER_S = 15
ASK_S = 0.1  # from one question of the clients to the sentinels to the next
OWN = os.environ.get(
    "KVSTASH_SENTINEL", os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-sentinel")
)


reports = []  # of sanitizers


@atexit.register
def fail_for_reports():
    """At the test's end: whoever ends its servers goes on until all have ended."""
    if reports:
        print("a sentinel's report: %s" % reports[0], flush=True)
        os._exit(1)


def etcd_port():
    """A free one whose neighbour 1000 higher is free, too. No other test gets or tries either."""
    while True:
        port = harness.free_port(20000)
        mark = socket.socket(socket.AF_UNIX)
        try:
            mark.bind("\0kvstash-test-%d" % (port + 1000))
            with socket.socket() as s:
                s.bind(("127.0.0.1", port + 1000))
        except OSError:
            mark.close()
            continue
        harness.PORTS[port + 1000] = mark
        return port


class Etcd:
    """One that the test runs, for the directive `engine`."""

    def __init__(self):
        self.port, self.dir = etcd_port(), None
        self.start()

    def start(self):
        """Without any data."""
        self.dir = tempfile.mkdtemp(prefix="kvstash-test-")
        client, peer = ("http://127.0.0.1:%d" % p for p in (self.port, self.port + 1000))
        self.process = subprocess.Popen(
            [
                "etcd", "--data-dir", self.dir, "--log-level", "error", "--logger", "zap",
                "--listen-client-urls", client, "--advertise-client-urls", client,
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                "--initial-cluster", "default=" + peer,
            ],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def end(self):
        self.process.kill()
        self.process.wait(harness.STOP_S)
        shutil.rmtree(self.dir, ignore_errors=True)


class Place:
    """An address of this machine that no other test has."""

    enter = ()
    number = 0

    def __init__(self):
        Place.number += 1
        pid = os.getpid()
        self.address = "127.%d.%d.%d" % (1 + pid // 256 % 250, pid % 256, Place.number)


class Sentinel:
    """own: a kvstash-sentinel. more: further lines of its file."""

    def __init__(self, primary, place=None, own=False, more=()):
        self.server, self.place, self.own = harness.Redis(), place, own
        self.dir = self.server.dir
        self.port = 26379 if place else harness.free_port()
        self.address = place.address if place else "127.0.0.1"
        file = self.file = os.path.join(self.dir, "sentinel.conf")
        with open(file, "w", encoding="utf-8") as f:
            f.write(
                "port %d\nbind %s\nprotected-mode no\ndir %s\nlogfile %s/log\n"
                "sentinel monitor %s %s %d 2\n"
                "sentinel down-after-milliseconds %s %d\nsentinel failover-timeout %s 3000\n"
                % (
                    *(self.port, self.address, self.dir, self.dir),
                    *(NAME, primary.address, primary.port, NAME, DOWN_MS, NAME),
                )
            )
            if own:
                f.write("engine-port %d\n" % (27379 if place else etcd_port()))
            f.writelines(line + "\n" for line in more)
        with open(file, encoding="utf-8") as f:
            self.first = f.read()  # it writes what it learns into its file
        self.start()

    def set_up_anew(self):
        """For its next start: nothing is left of what it knew, nor of its etcd."""
        shutil.rmtree("%s/kvstash-sentinel-%d" % (self.dir, self.port))
        with open(self.file, "w", encoding="utf-8") as f:
            f.write(self.first)

    def start(self):
        program = [OWN, self.file] if self.own else ["redis-server", self.file, "--sentinel"]
        with open(os.path.join(self.dir, "out"), "ab") as out:
            self.process = subprocess.Popen(
                [*(self.place.enter if self.place else []), *program],
                stdout=out,
                stderr=out,
                cwd=self.dir,
            )

    def command(self, *args):
        with self.connect() as c:
            return c.command(*args)

    def connect(self):
        return harness.Connection(self.port, timeout=ANSWER_S, address=self.address)

    def answers(self):
        """It is there, and knows a replica."""
        with contextlib.suppress(OSError, EOFError):
            return self.master()["num-slaves"] != "0"
        return False

    def knows_all(self):
        """The other sentinels, and both replicas."""
        try:
            master = self.command("SENTINEL", "MASTER", NAME)
        except (OSError, EOFError):
            return False
        facts = dict(zip(master[::2], master[1::2]))
        return facts[b"num-other-sentinels"] == b"2" and facts[b"num-slaves"] == b"2"

    def primary(self):
        """Its address and port."""
        host, port = self.command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME)
        return host.decode(), int(port)

    def can_change(self, usable=""):
        """Could the primary be changed now, by so many sentinels?"""
        with contextlib.suppress(OSError, EOFError):
            said = self.command("SENTINEL", "CKQUORUM", NAME)
            return isinstance(said, str) and said.startswith("OK %s" % usable)
        return False

    def votes(self):
        """Its etcd does, in the etcd cluster."""
        texts = ("is now a voting member", "creating an etcd cluster")
        in_older_releases = ("votes now", "founds an engine")
        return any(text in self.log() for text in texts + in_older_releases)

    def names(self, member):
        """Does it answer, and call this one the primary?"""
        with contextlib.suppress(OSError, EOFError):
            return self.primary() == member.at
        return False

    def fail_over(self):
        """It changes the primary. It may have to end another change first, or to hear the etcd
        cluster."""
        words = "SENTINEL", "FAILOVER", NAME
        harness.wait_for("it takes the order", lambda: self.command(*words) == "OK")

    def kill(self):
        self.process.kill()
        self.process.wait(harness.STOP_S)

    def master(self):
        """All that it says about the primary."""
        fields = self.command("SENTINEL", "MASTER", NAME)
        return {k.decode(): v.decode() for k, v in zip(fields[::2], fields[1::2])}

    def folder(self):
        """With what concerns its etcd cluster."""
        return "%s/kvstash-sentinel-%d/" % (self.dir, self.port)

    def ask_etcd(self, path, question):
        """The one that it has started."""
        own = self.folder() + self.command("SENTINEL", "MYID").decode()
        return cluster_etcd.ask(own, "", path, question)

    def log(self):
        """Empty: it has just been started."""
        with contextlib.suppress(FileNotFoundError), open(
            os.path.join(self.dir, "log"), encoding="utf-8"
        ) as f:
            return f.read()
        return ""

    def end(self):
        if self.process.poll() is None:
            self.process.terminate()
            self.process.wait(harness.STOP_S)
        with open(os.path.join(self.dir, "out"), encoding="utf-8", errors="replace") as f:
            report = [x for x in f if "runtime error:" in x or "Sanitizer" in x]
        self.server.discard()
        reports.extend(report)


class Writer(threading.Thread):
    """Writes numbers one by one to whom the sentinels name, and keeps those that were
    acknowledged. first, step: which numbers, where several write. place: on which machine."""

    def __init__(self, sentinels, first=0, step=1, place=None):
        super().__init__(daemon=True)
        self.sentinels, self.first, self.step, self.place = sentinels, first, step, place
        self.acknowledged, self.pause, self.done = [], 0.0, False
        self.key, self.newest = "newest%d" % first, 0  # the last one of which a client was told

    def run(self):
        c, last, asked, n = None, time.monotonic(), 0, self.first
        if self.place:
            self.place.take_thread()
        while not self.done:
            n += self.step
            try:
                if time.monotonic() - asked > ASK_S:  # the old one may go on leading
                    sentinel = self.sentinels[n // self.step % len(self.sentinels)]
                    primary, asked = sentinel.primary(), time.monotonic()
                    if c is not None and c.primary != primary:
                        c.close()
                        c = None
                if c is None:
                    c = harness.Connection(primary[1], timeout=1, address=primary[0])
                    c.primary = primary
                if c.command("SADD", "numbers", n) == 1:
                    self.acknowledged.append(n)
                    if c.command("SET", self.key, n) == "OK":
                        self.newest = n
                    now = time.monotonic()
                    self.pause, last = max(self.pause, now - last), now
                    continue
            except (OSError, EOFError):
                pass
            if c is not None:
                c.close()
            c = None
            time.sleep(0.02)


class Reader(threading.Thread):
    """Asks one server, as long as it says that it leads: what it answers may not be older than what
    clients were told before the question."""

    def __init__(self, member, writers):
        super().__init__(daemon=True)
        self.member, self.writers, self.reads, self.stale = member, writers, 0, []

    def run(self):
        if self.member.place:
            self.member.place.take_thread()
        while not self.writers[0].done:
            try:
                with self.member.connect(timeout=1) as c:
                    while not self.writers[0].done and c.command("ROLE")[0] == b"master":
                        told = [w.newest for w in self.writers]
                        got = c.command("MGET", *(w.key for w in self.writers))
                        if isinstance(got, harness.Error):
                            break
                        self.reads += 1
                        if any(int(g or 0) < t for g, t in zip(got, told)):
                            self.stale.append((told, got))
            except (OSError, EOFError):
                pass
            time.sleep(0.02)


def name_another(sentinels, old):
    """Do all call another server the primary? One that does not know yet closes the connection."""
    try:
        return all(s.primary() != old.at for s in sentinels)
    except (OSError, EOFError):
        return False


def settle(members, sentinels, old=None):
    """All follow the primary that the sentinels name, which is another one than the old one."""

    def done():
        try:
            primaries = {s.primary() for s in sentinels}
            roles = [m.command("ROLE") for m in members]
        except (OSError, EOFError):
            return False
        replicas = [r for r in roles if r[0] == b"slave" and r[3] == b"connected"]
        return (
            len(primaries) == 1
            and not (old and old.at in primaries)
            and len(replicas) == 2
            and all((r[1].decode(), r[2]) in primaries for r in replicas)
        )

    harness.wait_for("one leader that the others follow", done)
    return next(m for m in members if m.at == sentinels[0].primary())


def lost(writers, primary):
    """Numbers that were acknowledged, and that the primary has not. They are forgotten."""
    told = [n for w in writers for n in list(w.acknowledged)]
    # its replicas are connected before it has a lease
    harness.wait_for("it answers", lambda: isinstance(primary.command("SCARD", "numbers"), int))
    with primary.connect() as c:
        have = {int(x) for x in c.command("SMEMBERS", "numbers")}
    missing = [n for n in told if n not in have]
    for w in writers:
        w.acknowledged = [n for n in w.acknowledged if n not in set(missing)]
    return missing
