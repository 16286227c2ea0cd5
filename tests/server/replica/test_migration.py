#!/usr/bin/python3
"""test_migration.py - a data set moves from redis-server to kv-stash, and on to another
redis-server, while clients write: every acknowledged write is there, the data are equal, and
clients wait only for the last bytes at each switch: some milliseconds where nothing else runs.

    test_migration.py [KEYS [PRIMARY]]     20000, redis-server

PRIMARY is the program of another server that speaks Redis's protocol.
"""
import os
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

WRITERS = 4
SWITCH_S = 60  # a copy of many keys would hold clients up for longer
NEAR = 100000  # bytes that the new server may lack when writes are stopped
LONG_S = 600  # nothing that grows with the keys takes longer


class Writer(threading.Thread):
    """Counts a key of its own up, one by one, at whatever server the clients are sent to."""

    def __init__(self, place, number):
        super().__init__(daemon=True)
        self.place, self.key, self.count, self.pause, self.done, self.error = (
            place,
            "count:%d" % number,
            0,
            0.0,
            False,
            None,
        )

    def run(self):
        port, c, last = None, None, time.monotonic()
        try:
            while not self.done:
                if port != self.place["port"]:
                    port = self.place["port"]
                    c = harness.Connection(port)
                reply = c.command("INCR", self.key)
                if isinstance(
                    reply, harness.Error
                ):  # the server has become a replica: ask where to go
                    assert reply.text.startswith("READONLY"), reply
                    time.sleep(0.001)
                    continue
                assert reply == self.count + 1, "%s is %s after %d acknowledged writes" % (
                    self.key,
                    reply,
                    self.count,
                )
                self.count = reply
                now = time.monotonic()
                self.pause, last = max(self.pause, now - last), now
        except BaseException as e:  # told by the test's own thread
            self.error = e


def fill(server, keys):
    with server.connect(timeout=LONG_S) as c:
        c.command("DEBUG", "POPULATE", keys, "key", 100)
        for batch in range(0, keys // 10, 500):
            c.pipeline(
                [("HSET", "hash:%d" % i, "f", i, "g", "x" * 80) for i in range(batch, batch + 500)]
                + [("RPUSH", "list:%d" % i, i, "b", "c") for i in range(batch, batch + 500)]
                + [("ZADD", "zset:%d" % i, i, "a", 1.5, "b") for i in range(batch, batch + 500)]
                + [("SADD", "set:%d" % i, i, "b") for i in range(batch, batch + 500)]
                + [("XADD", "stream:%d" % i, "1-1", "f", i) for i in range(batch, batch + 500)]
                + [("SET", "expires:%d" % i, i, "EX", 100000) for i in range(batch, batch + 500)]
            )


def is_behind(primary, replica, most):
    """Does the replica lack no more than so many bytes of what the primary has said?"""
    its, mine = primary.info("replication"), replica.info("replication")
    return (
        mine["master_link_status"] == "up"
        and int(its["master_repl_offset"]) - int(mine["slave_repl_offset"]) <= most
    )


def move(old, new, place):
    """Clients wait only for the last bytes. Returns how long the copy and the switch took."""
    begun = time.monotonic()
    new.command("REPLICAOF", "127.0.0.1", old.port)
    harness.wait_for("the full copy", lambda: is_behind(old, new, NEAR), LONG_S)
    copied = time.monotonic()
    old.command("CLIENT", "PAUSE", 1000 * LONG_S, "WRITE")
    harness.wait_for("the end of the stream", lambda: is_behind(old, new, 0))
    new.command("REPLICAOF", "NO", "ONE")
    place["port"] = new.port
    old.command("REPLICAOF", "127.0.0.1", new.port)
    old.command("CLIENT", "UNPAUSE")
    return copied - begun, time.monotonic() - copied


def digest(server):
    with server.connect(timeout=LONG_S) as c:
        return c.command("DEBUG", "DIGEST")


def equal(a, b):
    harness.wait_for("equal data", lambda: digest(a) == digest(b), LONG_S)


def main():
    keys = int(sys.argv[1]) if len(sys.argv) > 1 else 20000
    redis = harness.Redis("--repl-diskless-sync-delay", "0")
    if len(sys.argv) > 2:
        redis.arguments = lambda usual=redis.arguments: [sys.argv[2]] + usual()[1:]
    with redis, harness.Kvstash(region_size=4 << 30) as ours, harness.Redis() as last:
        fill(redis, keys)
        place = {"port": redis.port}
        writers = [Writer(place, n) for n in range(WRITERS)]
        for w in writers:
            w.start()
        for old, new in ((redis, ours), (ours, last)):
            time.sleep(0.3)
            for w in writers:
                w.pause = 0.0
            copy_s, switch_s = move(old, new, place)
            time.sleep(0.3)
            pause = max(w.pause for w in writers)
            print(
                "%s > %s: %d keys copied in %.1f s, switched in %.2f s; "
                "no client waited longer than %.2f s"
                % (old.name, new.name, new.command("DBSIZE"), copy_s, switch_s, pause),
                flush=True,
            )
            errors = [w.error for w in writers if w.error]
            assert not errors, errors[0]
            assert switch_s < SWITCH_S and pause < SWITCH_S, (switch_s, pause)
        for w in writers:
            w.done = True
            w.join(harness.REPLY_S)
            assert w.error is None and int(last.command("GET", w.key)) == w.count, (
                w.error,
                w.key,
                w.count,
            )
        equal(last, ours)
        equal(last, redis)  # which follows kv-stash, which follows the last one
        ours.command("REPLICAOF", "NO", "ONE")


harness.run(main)
