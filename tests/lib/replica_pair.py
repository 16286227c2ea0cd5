"""replica_pair.py - what the tests of this folder share: clients that write while servers die, and
looks at who follows whom."""
import contextlib
import random
import re
import select
import socket
import threading
import time

import harness  # noqa: E402

WRITERS = 4
REFUSALS = (
    "READONLY",
    "UNBLOCKED",
    "LOADING",
    "MASTERDOWN",
)  # what a server may say that changes its role


class Load:
    """Clients that write all kinds of data, and connect again when their worker has died. rest_s:
    they stand still for so long after some 20 writes, where a test only needs data that change."""

    def __init__(self, *servers, rest_s=0):
        self.servers, self.rest_s, self.stop = servers, rest_s, threading.Event()
        self.threads, self.errors, self.batches = [], [], 0

    @staticmethod
    def commands(rng, turn):
        key = b"%d" % rng.randrange(2000)
        return [
            ("SET", b"s" + key, b"x" * rng.randrange(300)),
            ("INCR", b"n" + key),
            ("RPUSH", b"l" + key, turn, turn + 1),
            ("LPOP", b"l" + key, rng.randrange(1, 4)),
            ("HSET", b"h" + key, turn % 50, turn, "f", "v"),
            ("ZADD", b"z" + key, rng.random(), turn % 50),
            ("SADD", b"t" + key, *range(turn % 9 + 1)),
            ("SPOP", b"t" + key),
            ("XADD", b"x" + key, "MAXLEN", "~", 100, "*", "turn", turn),
            ("SET", b"e" + key, "soon gone", "PX", rng.randrange(1, 100)),
            ("MULTI",),
            ("SELECT", 1),
            ("INCR", "a"),
            ("INCR", "b"),
            ("EXEC",),
            ("INCR", "c"),
            ("SELECT", 0),
            (
                "EVAL",
                "redis.call('INCR', KEYS[1]) return redis.call('APPEND', KEYS[2], 'x')",
                2,
                "{s}a",
                "{s}b",
            ),
            ("DEL", b"s" + key, b"l" + key),
        ]

    def write(self, number):
        rng, turn, server = random.Random(number), 0, self.servers[number % len(self.servers)]
        while not self.stop.is_set():
            with contextlib.suppress(OSError, EOFError), server.connect() as c:
                while not self.stop.is_set():
                    replies = c.pipeline(self.commands(rng, turn))
                    self.errors += [r for r in replies if isinstance(r, harness.Error)]
                    turn += 1
                    self.batches += 1
                    time.sleep(self.rest_s)

    def __enter__(self):
        self.threads = [
            threading.Thread(target=self.write, args=(i,), daemon=True) for i in range(WRITERS)
        ]
        for t in self.threads:
            t.start()
        return self

    def __exit__(self, kind, *_):
        self.stop.set()
        for t in self.threads:
            t.join(harness.REPLY_S)


class Proxy:
    """Passes a link on, and cuts it behind so many bytes of the primary's."""

    def __init__(self, port):
        self.port, self.after, self.cuts = port, None, 0
        self.listener = socket.create_server(("127.0.0.1", 0))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                replica = self.listener.accept()[0]
                with contextlib.suppress(OSError), replica, socket.create_connection(
                    ("127.0.0.1", self.port)
                ) as primary:
                    self.carry(replica, primary)

    def carry(self, replica, primary):
        while True:
            for ready in select.select([replica, primary], [], [], 0.05)[0]:
                data = ready.recv(1 << 16)
                if not data:
                    return
                if ready is replica:
                    primary.sendall(data)
                elif self.after is not None and len(data) >= self.after:
                    replica.sendall(data[: self.after])
                    self.after = None
                    self.cuts += 1
                    return
                else:
                    self.after = self.after and self.after - len(data)
                    replica.sendall(data)


def follow(replica, primary):
    """The replica follows, and has all that the primary has."""
    assert replica.command("REPLICAOF", "127.0.0.1", primary.port) in (
        "OK",
        "OK Already connected to specified master",
    )
    wait_for_all(replica, primary)
    # A replica serves the keys of a full sync a moment before it has their offset.
    harness.wait_for("its link", lambda: has_link(replica))


def has_link(replica):
    with contextlib.suppress(OSError, EOFError):
        return replica.info("replication").get("master_link_status") == "up"
    return False


def wait_for_all(replica, primary):
    mark = b"%f" % time.monotonic()
    assert primary.command("SET", "mark", mark) == "OK"

    def has_it():
        with contextlib.suppress(OSError, EOFError):
            return replica.command("GET", "mark") == mark
        return False

    harness.wait_for("%s to have what %s has" % (replica.name, primary.name), has_it)


def catch_up(replica, primary):
    """Follows the primary until it has all of its stream. It writes no key for that."""
    replica.command("REPLICAOF", "127.0.0.1", primary.port)

    def has_all():
        ours, its = replica.info("replication"), primary.info("replication")
        return ours["master_link_status"] == "up" and all(
            ours[name] == its[name] for name in ("master_replid", "master_repl_offset"))

    harness.wait_for("the replica has all", has_all)


@contextlib.contextmanager
def at_rest(primary, *replicas):
    """Within it they have all of the primary's stream, which gets no pings and no deletions of
    expired keys. So any of them may lead, and the others need no full copy."""
    assert primary.command("CLIENT", "PAUSE", 1000 * harness.WAIT_S, "WRITE") == "OK"
    harness.wait_for("equal offsets", lambda: len(
        {s.info("replication")["master_repl_offset"] for s in (primary, *replicas)}) == 1)
    yield
    assert primary.command("CLIENT", "UNPAUSE") == "OK"


def same_data(a, b):
    """Also when the primary has deleted what has expired."""
    try:
        harness.wait_for(
            "equal data", lambda: a.command("DEBUG", "DIGEST") == b.command("DEBUG", "DIGEST")
        )
    except AssertionError as e:
        raise AssertionError("%s; %s" % (e, "; ".join(differences(a, b)) or "now they are")) from e


def differences(a, b, most=10):
    """The first keys whose values differ, with what each server has."""
    found = []
    for db in range(2):
        with a.connect() as x, b.connect() as y:
            keys = set()
            for c in (x, y):
                c.command("SELECT", db)
                keys |= set(c.command("KEYS", "*"))
            for key in sorted(keys):
                ask = [("DEBUG", "DIGEST-VALUE", key), ("PEXPIRETIME", key), ("TYPE", key)]
                got = [[c.command(*words) for words in ask] for c in (x, y)]
                if got[0] != got[1]:
                    found.append("db %d, %r: %s and %s" % (db, key, *got))
                if len(found) == most:
                    return found
    return found


def full_copies(server):
    return int(server.info("stats")["sync_full"])


def pids(server):
    """{name: pid} of the processes that serve; the exporter and the tracer are left alone."""
    found = {}
    with contextlib.suppress(OSError, EOFError):
        for name, text in server.info("processes").items():
            if (
                name.rstrip("0123456789") in ("worker", "persister", "replicator", "housekeeper")
                and "state=up" in text
            ):
                found[name] = int(text.split("pid=")[1].split(",")[0])
    return found


def replicator(server):
    """Its pid. While a successor takes its place there is none for a moment."""
    seen = []
    harness.wait_for(
        "its replicator", lambda: seen.append(pids(server).get("replicator")) or seen[-1]
    )
    return seen[-1]


def cut_again_and_again(replica, primary, port, rng, times):
    """The link to this port of the primary breaks anywhere while clients write: nothing is lost, or
    copied a second time."""
    proxy = Proxy(port)
    replica.command("REPLICAOF", "127.0.0.1", proxy.listener.getsockname()[1])
    wait_for_all(replica, primary)
    with Load(primary, rest_s=0.01):
        for n in range(times):
            proxy.after = rng.randrange(1, 50000)
            if n % 2:
                primary.command("SET", "large", "v" * 100000)
            harness.wait_for("a cut", lambda n=n: proxy.cuts > n)
            wait_for_all(replica, primary)  # else the next cut is in the same large value
    wait_for_all(replica, primary)
    same_data(primary, replica)
    assert full_copies(primary) == 1, "%d full copies" % full_copies(primary)
    replica.command("REPLICAOF", "NO", "ONE")
    proxy.listener.close()


def own_deaths(server):
    """Lines of the log that tell of processes that ended without being killed."""
    return [
        line
        for line in server.read_log()[server.earlier:].splitlines()
        if re.search(r"signal (?!9\b)\d+|(?i:assertion)|exited with status [1-9]", line)
    ]
