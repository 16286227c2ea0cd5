#!/usr/bin/python3
"""RENAME, MOVE and COPY of large values: others do not wait while these are copied to another
shard, and what changes meanwhile is not lost."""
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402

MEMBERS = 100000
TRIES = 3  # what another program on this machine does is no fault
PART = 4  # of the time that others wait where the locks are held, in EXEC


def fill(c, key, n):
    """With a long member, a set is copied member by member, which takes long."""
    for i in range(0, n, 10000):
        c.command("SADD", key, *range(-i - 10000, -i))
    c.pipeline([("SREM", key, -1), ("SADD", key, "m" * 200)])
    assert c.command("SCARD", key) == n


class Longest:
    """The longest wait of clients on all workers, who change keys in all shards."""

    def __init__(self, server):
        self.server, self.s, self.beside = server, 0, []

    def look(self, c, turn):
        begin = time.monotonic()
        c.pipeline([("INCR", "other:%d" % (100 * (turn % 10) + i)) for i in range(100)])
        self.s = max(self.s, time.monotonic() - begin)

    def __enter__(self):
        for c in self.server.connect_all():
            self.beside.append(
                harness.Beside(self.server, lambda _, turn, own=c: self.look(own, turn))
            )
            self.beside[-1].__enter__()
        return self

    def __exit__(self, *_):
        for b in self.beside:
            b.__exit__(None, None, None)


def waits(server, c, n):
    """The longest wait during a COPY, and during one in EXEC: the least of some."""
    alone, inside = [], []
    copies = [("COPY", "set%d" % j, "set%d" % ((j + 1) % 4), "REPLACE") for j in range(4)]
    fill(c, "set0", n)
    for _ in range(TRIES):
        with Longest(server) as longest:
            for copy in copies:
                assert c.command(*copy) == 1
        alone.append(longest.s)
        with Longest(server) as longest:
            assert c.pipeline([("MULTI",), *copies, ("EXEC",)])[-1] == [1] * 4
        inside.append(longest.s)
    assert c.command("SCARD", "set0") == n
    c.command("FLUSHALL")
    return min(alone), min(inside)


def others_go_on(server, c):
    for n in (MEMBERS, 4 * MEMBERS):
        alone, inside = waits(server, c, n)
        print(
            "%d members: others wait %.1f ms at most, %.1f where the locks are held"
            % (n, alone * 1e3, inside * 1e3)
        )
    assert alone < inside / PART, "%.3f s, %.3f s in EXEC" % (alone, inside)


# ---- the same value, whatever happens meanwhile
# ------------------------------------------------------------------


def make_values(c):
    c.command("SETRANGE", "string", 3000000, "end")
    c.command("SADD", "set", *range(-20000, 0), "m" * 9000)
    c.command("ZADD", "zset", *[x for i in range(20000) for x in (i // 3, "member:%d" % i)])
    c.command(
        "HSET",
        "hash",
        *[x for i in range(20000) for x in ("f%d" % i, "v%d" % i)],
        "long",
        "v" * 90000
    )
    c.command("RPUSH", "list", *["element:%d" % i for i in range(40000)], "e" * 9000)
    for i in range(1, 8000):
        c.send("XADD", "stream", i, "field", "value")
    for i in range(1, 8000):
        c.read()
    c.command("XGROUP", "CREATE", "stream", "g", 0)
    c.command("XREADGROUP", "GROUP", "g", "me", "COUNT", 5000, "STREAMS", "stream", ">")
    return "string", "set", "zset", "hash", "list", "stream"


def values_stay(c):
    """Also while a snapshot is written, and entries are moved together."""
    keys = make_values(c)
    c.command("CONFIG", "SET", "activedefrag", "yes")
    for key in keys:
        c.command("EXPIRE", key, 10000)
        digest = c.command("DEBUG", "DIGEST-VALUE", key)
        c.command("BGSAVE")
        for i in range(6):
            assert (
                c.command("RENAME", key if i == 0 else "%s:%d" % (key, i - 1), "%s:%d" % (key, i))
                == "OK"
            )
        assert c.command("COPY", key + ":5", key) == 1
        assert c.command("MOVE", key, 3) == 1
        assert c.command("RENAMENX", key + ":5", key) == 1
        assert 0 < c.command("TTL", key) <= 10000
        assert c.command("DEBUG", "DIGEST-VALUE", key) == digest, key
        c.command("SELECT", 3)
        assert c.command("DEBUG", "DIGEST-VALUE", key) == digest, key
        c.command("SELECT", 0)
    c.command("CONFIG", "SET", "activedefrag", "no")
    assert c.command("DBSIZE") == len(keys)
    assert c.command("DEBUG", "CHECK-REGION") == "OK"
    c.command("FLUSHALL")


def nothing_is_lost(server, c):
    """A list is pushed to while it is renamed: each element is in one of the two."""
    pushed = []

    def push(other, turn):
        pushed.append(other.command("RPUSH", "queue", *range(50 * turn, 50 * turn + 50)))

    c.command("RPUSH", "queue", *range(-180000, 0))
    with harness.Beside(server, push):
        for i in range(8):
            c.command("RENAME", "queue", "taken:%d" % i)
            harness.wait_for("some more", lambda: c.command("LLEN", "queue") > 20)
    found = [
        int(x)
        for key in ["taken:%d" % i for i in range(8)] + ["queue"]
        for x in c.command("LRANGE", key, 0, -1)
    ]
    assert found == list(range(-180000, 50 * len(pushed)))
    c.command("FLUSHALL")


def groups_go_along(server, c):
    """What is acknowledged while a stream is renamed stays so: that is a change which nobody else
    is told of."""
    acknowledged = []

    def acknowledge(other, turn):
        acknowledged.append(other.command("XACK", "stream", "g", turn + 1))

    make_values(c)
    with harness.Beside(server, acknowledge):
        harness.wait_for("some", lambda: sum(acknowledged) > 10)
        assert c.command("RENAME", "stream", "other name") == "OK"
        harness.wait_for("the rest", lambda: acknowledged[-1] == 0)
    assert c.command("XPENDING", "other name", "g")[0] == 5000 - sum(acknowledged)
    c.command("FLUSHALL")


def deliveries_go_along(server, c):
    """A consumer that reads again what it has pending counts deliveries: none is lost."""
    delivered = []

    def read_again(other, turn):
        name = "stream:%d" % len(renamed)
        reply = other.command("XREADGROUP", "GROUP", "g", "me", "COUNT", 1, "STREAMS", name, 0)
        delivered.append(not isinstance(reply, harness.Error))

    make_values(c)
    renamed = []
    assert c.command("RENAME", "stream", "stream:0") == "OK"
    with harness.Beside(server, read_again):
        for i in range(20):
            harness.wait_for("some", lambda: sum(delivered[-10:]) == 10)
            assert c.command("RENAME", "stream:%d" % i, "stream:%d" % (i + 1)) == "OK"
            renamed.append(i)
    first = c.command("XPENDING", "stream:20", "g", "-", "+", 1)[0]
    assert first[3] == 1 + sum(delivered), (first, sum(delivered))
    c.command("FLUSHALL")


def clients_leave(server, c):
    """One that goes in the middle leaves the value under one of the names, and no memory in use."""
    fill(c, "a", MEMBERS)
    for i in range(20):
        with server.connect() as other:
            number = other.command("CLIENT", "ID")
            other.send("RENAME", "a" if i % 2 == 0 else "b", "b" if i % 2 == 0 else "a")
            time.sleep(0.002 * i)
        harness.wait_for("it has gone", lambda: c.command("CLIENT", "LIST", "ID", number) == b"")
        if c.command("EXISTS", "b" if i % 2 == 0 else "a") == 0:
            c.command("RENAME", "a" if i % 2 == 0 else "b", "b" if i % 2 == 0 else "a")
    assert c.command("SCARD", "a") == MEMBERS and c.command("EXISTS", "b") == 0
    assert c.command("DEBUG", "CHECK-REGION") == "OK"


def targets_appear(server, c):
    """RENAMENX finds a name that somebody else has taken while the value was copied."""
    with server.connect() as other:
        for i in range(10):
            other.send("RENAMENX", "a", "taken:%d" % i)
            time.sleep(0.003)
            taken = c.command("SETNX", "taken:%d" % i, "x")
            assert other.read() == 1 - taken
            if not taken:
                assert c.command("RENAME", "taken:%d" % i, "a") == "OK"
    assert c.command("SCARD", "a") == MEMBERS
    c.command("FLUSHALL")


def held_back(server, c):
    """A copy that is under way commits before CLIENT PAUSE is answered, or after the pause."""
    under_way = 0
    fill(c, "p0", 4 * MEMBERS)
    with server.connect() as other:
        for i in range(8):
            new = "p%d" % (i + 1)
            other.send("COPY", "p%d" % i, new)
            time.sleep(0.01)
            under_way += not workers.has_answer(other)
            c.command("CLIENT", "PAUSE", 60000, "WRITE")
            done = c.command("EXISTS", new)
            time.sleep(0.3)
            assert c.command("EXISTS", new) == done, "copied in the pause"
            c.command("CLIENT", "UNPAUSE")
            assert other.read() == 1
    assert under_way > 0, "nothing was to be held back"
    c.command("FLUSHALL")


def refused(server):
    """A command that was refused leaves no copy behind: the next one makes its own."""
    c, other = server.connect_all()[:2]
    c.command("CONFIG", "SET", "busy-reply-threshold", 50)
    fill(c, "small", MEMBERS // 5)
    fill(c, "large", 4 * MEMBERS)
    for target in "x0", "x1", "x2", "x3":
        logged = len(server.read_log())
        c.send("EVAL", "while true do end", 1, target)
        # Until its worker logs this, the script may be undone to move, and RENAME would go first.
        # Others can get BUSY earlier, while that worker waits for a processor.
        server.expect_logged("has been running", logged)
        harness.wait_for("BUSY", lambda: server.command("DEL", target) != 0)
        answer = other.command("RENAME", "large", target)
        assert isinstance(answer, harness.Error) and "BUSY" in answer.text, answer
        assert server.command("SCRIPT", "KILL") == "OK"
        assert "killed" in c.read().text
        time.sleep(0.5)  # a copy that went on would be complete
        assert other.command("RENAME", "small", target) == "OK"
        assert c.command("SCARD", target) == MEMBERS // 5
        assert c.command("SCARD", "large") == 4 * MEMBERS
        assert c.command("RENAME", target, "small") == "OK"
    assert c.command("DEBUG", "CHECK-REGION") == "OK"
    c.command("FLUSHALL")


def main():
    newer = "--redis-version", "7.4.7"  # reading one's pending entries again is no change for WATCH
    with harness.Kvstash(*newer, workers=2, region_size=2 << 30) as server:
        with server.connect() as c:
            values_stay(c)
            nothing_is_lost(server, c)
            groups_go_along(server, c)
            deliveries_go_along(server, c)
            clients_leave(server, c)
            targets_appear(server, c)
            held_back(server, c)
            refused(server)
            others_go_on(server, c)


harness.run(main)
