#!/usr/bin/python3
"""test_copies.py - full copies again and again, while clients write all kinds of values and any
process of either server stands still for moments, as on a machine that is too busy: both have the
same data. Arguments: how many copies (12), a seed, and "tls". With KVSTASH_RACES=20 a build with
crash points also pauses between its stores."""
import contextlib
import os
import random
import signal
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402
import replica_tls as tls  # noqa: E402

KEYS = 2000  # that are there already, with a value of so many bytes
BYTES = 3000


class Load(pair.Load):
    """Beside what that one writes: values that are large or whose time ends, and keys that get
    other names."""

    @staticmethod
    def commands(rng, turn):
        key = b"%d" % rng.randrange(200)
        large = b"%d" % rng.randrange(5)
        field = b"%d" % rng.randrange(5000)
        return pair.Load.commands(rng, turn) + [
            ("APPEND", b"L" + large, b"y" * rng.randrange(3000)),
            ("SETRANGE", b"L" + large, rng.randrange(100000), b"%d" % turn),
            ("HSET", b"H" + large, field, turn, field + b"x", b"z" * rng.randrange(200)),
            ("HDEL", b"H" + large, b"%d" % rng.randrange(5000)),
            ("ZADD", b"Z" + large, rng.randrange(1000), field),
            ("RPUSH", b"Q" + large, *[turn] * 20),
            ("LTRIM", b"Q" + large, 10, 3000),
            ("INCR", b"v" + key),
            ("PEXPIRE", b"v" + key, rng.randrange(1, 300)),
            ("SADD", b"w" + key, turn % 10),
            ("PEXPIRE", b"w" + key, rng.randrange(1, 300)),
            ("GET", b"v" + key),
            ("RENAME", b"s%d" % rng.randrange(2000), b"r" + key),
            ("COPY", b"H" + large, b"C" + large, "REPLACE"),
            ("DEL", rng.choice((b"L", b"H", b"Z", b"Q", b"C")) + large),
        ][: rng.randrange(20, 40)]


class Stops:
    """Stops one process after the other for a moment."""

    def __init__(self, servers, rng):
        self.servers, self.rng, self.ends = servers, rng, threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def run(self):
        while not self.ends.is_set():
            server = self.rng.choice(self.servers)
            pid = self.rng.choice([server.process.pid] + harness.children_of(server.process.pid))
            with contextlib.suppress(ProcessLookupError):
                harness.suspend(pid)
                try:
                    time.sleep(self.rng.choice((0.001, 0.01, 0.1)) * self.rng.random())
                finally:
                    os.kill(pid, signal.SIGCONT)
            time.sleep(0.01 * self.rng.random())

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ends.set()
        self.thread.join()


def is_up(follower):
    with contextlib.suppress(OSError, EOFError):
        return follower.info("replication").get("master_link_status") == "up"
    return False


def forget(leader, name):
    """Nobody has followed for repl-backlog-ttl: the next stream begins while clients write."""
    harness.wait_for(
        "the stream's end", lambda: leader.info("replication")["master_replid"] != name
    )


def copy_once(leader, follower, port, rng):
    """The follower has data of its own before, which must go."""
    if follower.info("replication")["role"] == "slave":
        name = leader.info("replication")["master_replid"]
        assert follower.command("REPLICAOF", "NO", "ONE") == "OK"
        if rng.random() < 0.5:
            forget(leader, name)
    follower.command("INCR", "n%d" % rng.randrange(2000))
    with Load(leader), Stops((leader, follower), rng):
        time.sleep(rng.random() / 10)
        assert follower.command("REPLICAOF", "127.0.0.1", port) == "OK"
        harness.wait_for("a full copy", lambda: is_up(follower))
        time.sleep(rng.random() / 10)
    pair.wait_for_all(follower, leader)
    pair.same_data(leader, follower)


def main():
    copies = int(sys.argv[1]) if len(sys.argv) > 1 else 12
    seed = int(sys.argv[2]) if len(sys.argv) > 2 else random.randrange(1 << 30)
    print("seed", seed, flush=True)
    with tls.Servers() as made:
        leader, follower = made.kvstash("--repl-backlog-ttl", "1"), made.kvstash()
        secret = "tls" in sys.argv
        if not secret:
            follower.command("CONFIG", "SET", "tls-replication", "no")
        leader.command("DEBUG", "POPULATE", KEYS, "key", BYTES)
        for n in range(copies):
            port = leader.tls_port if secret else leader.port
            copy_once(leader, follower, port, random.Random(seed + n))
        print("%d copies, %d of them full" % (copies, pair.full_copies(leader)))
        made.part()


harness.run(main)
