#!/usr/bin/python3
"""Client-side caching over several workers: what a client has read, and another one changes through
another worker, it is told of, behind the value and before any newer one; what it says about its
tracking is answered as redis-server answers it; caches are right in the end when others write and
workers die meanwhile."""
import contextlib
import os
import random
import signal
import sys
import threading

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402

# Said by one client; replies are compared byte for byte.
TALKS = [
    ["CLIENT TRACKING on", "CLIENT TRACKINGINFO", "CLIENT GETREDIR", "CLIENT CACHING yes",
     "CLIENT TRACKING on OPTIN", "CLIENT CACHING no", "CLIENT CACHING yes", "CLIENT TRACKINGINFO",
     "GET a", "CLIENT TRACKINGINFO", "CLIENT TRACKING on OPTOUT", "CLIENT TRACKING off",
     "CLIENT TRACKINGINFO", "CLIENT GETREDIR", "CLIENT CACHING yes"],
    ["CLIENT TRACKING on OPTOUT NOLOOP", "CLIENT CACHING yes", "CLIENT CACHING no",
     "CLIENT TRACKINGINFO", "CLIENT CACHING x", "CLIENT TRACKING on BCAST", "RESET",
     "CLIENT TRACKINGINFO"],
    ["CLIENT TRACKING on BCAST PREFIX b PREFIX a", "CLIENT TRACKINGINFO",
     "CLIENT TRACKING on BCAST PREFIX ab", "CLIENT TRACKING on", "CLIENT TRACKING on BCAST OPTIN",
     "CLIENT TRACKING on BCAST PREFIX c", "CLIENT TRACKINGINFO"],
    ["CLIENT TRACKING", "CLIENT TRACKING x", "CLIENT TRACKING on PREFIX", "CLIENT TRACKING on x",
     "CLIENT TRACKING on PREFIX a", "CLIENT TRACKING on OPTIN OPTOUT",
     "CLIENT TRACKING on REDIRECT x", "CLIENT TRACKING on REDIRECT 99999999",
     "CLIENT TRACKING on BCAST PREFIX ab PREFIX a", "CLIENT TRACKINGINFO"],
]
# How a client tracks, and what it says before each step of HISTORIES.
MODES = [((), ()), (("OPTIN",), ()), (("OPTIN",), ("CLIENT", "CACHING", "yes")), (("OPTOUT",), ()),
         (("OPTOUT",), ("CLIENT", "CACHING", "no")), (("BCAST",), ()),
         (("BCAST", "PREFIX", "a"), ())]
SCRIPT = "redis.call('SET', KEYS[1], 1) return redis.call('GET', KEYS[1])"
LIBRARY = "#!lua name=l\nredis.register_function('f', function(KEYS) %s end)" % SCRIPT
# Steps of a client that reads and writes the same keys; those of one step are sent together.
HISTORIES = [
    [["MULTI", "SET a 1", "GET a", "EXEC"]],
    [["GET a"], ["MULTI", "SET a 1", "GET a", "EXEC"]],
    [["GET a"], ["MULTI", "SET a 1", "SET a 2", "GET a", "EXEC"]],
    [["MULTI", "GET a", "SET a 1", "EXEC"]],
    [["MULTI", "SET a 1", "GET a", "SET a 2", "GET a", "EXEC"]],
    [["MULTI", "SET a 1", "GET a", "SET a 2", "EXEC"]],
    [["MULTI", "SET b 1", "GET a", "EXEC"], ["MULTI", "SET b 2", "GET a", "EXEC"]],
    [["MULTI", "MSET a 1 b 2", "MGET b a", "DEL b", "EXEC"], ["GET b", "SET a 3"]],
    [["SCRIPT a"]], [["GET a"], ["SCRIPT a"], ["SCRIPT a"]], [["MULTI", "SCRIPT a", "EXEC"]],
    [["FCALL f 1 a"]], [["GET a"], ["FCALL f 1 a"]], [["MULTI", "FCALL f 1 a", "SET a 4", "EXEC"]],
    [["SET a 1", "GET a"]], [["SET a 1", "GET a", "SET a 2"], ["GET a"]],
]
KEYS = ["k%d" % i for i in range(20)]
DEATHS = 5


def talks_are_equal(ours, redis):
    for version in (2, 3):
        for lines in TALKS:
            pair = harness.Pair(ours, redis, version)
            for line in lines:
                pair.same(*line.split())


def every_pair_of_workers(server):
    readers, writers = server.connect_all(), server.connect_all()
    for r in readers:
        r.command("HELLO", "3")
        assert r.command("CLIENT", "TRACKING", "on") == "OK"
    for i, w in enumerate(writers):
        for r in readers:
            r.command("GET", "k")
        w.command("SET", "k", i)
        for r in readers:
            assert r.read() == [b"invalidate", [b"k"]]
        w.command("SET", "k", "unseen")  # told once, until it is read again
    for r in readers:
        assert r.command("PING") == "PONG"
        r.command("GET", "k")
    writers[0].command("FLUSHALL")
    for r in readers:
        assert r.read() == [b"invalidate", None]
    for c in readers + writers:
        c.close()


def words_of(line):
    return ["EVAL", SCRIPT, "1", line.split()[1]] if line.startswith("SCRIPT") else line.split()


def told(server, mode, history, noloop, redirect):
    """All that a client gets which goes through the history, and that others then make. With BCAST
    the keys that it is told of, because several may come in one message."""
    tracks, others, ear = server.connect(), server.connect(), server.connect()
    others.command("DEL", "a", "b", "a:last")
    options, caching = mode
    tracks.command("HELLO", 2 if redirect else 3)
    if redirect:
        options = ("REDIRECT", ear.command("CLIENT", "ID"), *options)
        ear.command("SUBSCRIBE", "__redis__:invalidate")
    assert tracks.command("CLIENT", "TRACKING", "on", *options, *noloop) == "OK"
    got = []
    for step in [*history, ["GET a:last"]]:
        lines = [words_of(line) for line in step]
        if caching or (step == ["GET a:last"] and "OPTIN" in options):
            lines.insert(0, caching if step != ["GET a:last"] else ["CLIENT", "CACHING", "yes"])
        if step == ["GET a:last"] and "OPTOUT" in options:
            lines = lines[-1:]
        tracks.send_raw(b"".join(harness.encode(*line) for line in [*lines, ["PING"]]))
        while (reply := tracks.read()) != "PONG":
            got.append(reply)
    for key in ("a", "b", "a", "a:last"):
        others.command("SET", key, "x")
    hears, message = ear if redirect else tracks, [[]]
    while b"a:last" not in message[-1]:
        message = hears.read()
        got.append(message)
    for c in (tracks, others, ear):
        c.close()
    if "BCAST" not in options:
        return got
    pushed = [m for m in got if isinstance(m, list) and m[0] in (b"invalidate", b"message")]
    return [m for m in got if m not in pushed], {key for m in pushed for key in m[-1]}


def own_changes_are_told_as_by_redis(ours, redis):
    """A change takes back what was read before it, and nothing that was read after it."""
    for server in (ours, redis):
        server.command("FUNCTION", "LOAD", LIBRARY)
    for mode in MODES:
        for noloop in ((), ("NOLOOP",)):
            for redirect in (False, True) if mode in (MODES[0], MODES[-1]) else (False,):
                for history in HISTORIES:
                    a, b = (told(s, mode, history, noloop, redirect) for s in (ours, redis))
                    assert a == b, "%r:\n%r\nredis: %r" % ((mode, noloop, redirect, history), a, b)


def a_writer_arrives_before_its_change():
    """Each worker numbers its own changes. The writer moves to the reader's worker, which must
    not take the writer's change for an old one of its own."""
    with harness.Kvstash() as server:
        readers = {}
        while len(readers) < server.workers:
            c = server.connect()
            c.pipeline([("HELLO", 3), ("CLIENT", "TRACKING", "on", "NOLOOP")])
            readers[server.worker_of(c)] = c
        reader, writer = readers[0], server.connect()
        pids, core = [workers.of(reader, n)[0] for n in (0, 1)], min(os.sched_getaffinity(0))
        for pid in 0, *pids:  # so the reader's worker often runs after the other two
            os.sched_setaffinity(pid, {core})
        os.sched_setscheduler(pids[0], os.SCHED_BATCH, os.sched_param(0))
        for _ in range(1500):
            reader.pipeline([("MULTI",), *[("SET", "a", 1), ("GET", "a")] * 5, ("EXEC",)])
            for request in [("SET", "a", 2)] + [("PING",)] * 3:
                writer.command(*request)
            assert reader.read() == [b"invalidate", [b"a"]]


def one_hears_for_another(server):
    ear, *readers = server.connect_all()
    ear_id = ear.command("CLIENT", "ID")
    ear.send("SUBSCRIBE", "__redis__:invalidate")
    ear.read()
    with server.connect() as writer:
        for r in readers:
            assert r.command("CLIENT", "TRACKING", "on", "REDIRECT", ear_id) == "OK"
            r.command("GET", "k")
        writer.command("SET", "k", "x")
        for _ in readers:
            assert ear.read() == [b"message", b"__redis__:invalidate", [b"k"]]
        ear.end()
        for r in readers:
            r.command("HELLO", "3")
            r.command("GET", "k")
        writer.command("SET", "k", "y")
        for r in readers:
            assert r.read() == [b"tracking-redir-broken", ear_id]
            r.close()


def kill_worker(server, worker):
    """Kills it, and waits until its heir serves."""
    def process():
        return server.info("processes")["worker%d" % worker].split("pid=")[1].split(",")[0]
    old = process()
    os.kill(int(old), signal.SIGKILL)
    harness.wait_for("it serves again", lambda: process() != old)


def a_dead_worker_is_told_of(server):
    """Who heard for its clients cannot know what they had read."""
    ear, other, *_ = server.connect_all()
    ear.command("HELLO", "3")
    ear_id = ear.command("CLIENT", "ID")
    assert other.command("CLIENT", "TRACKING", "on", "REDIRECT", ear_id) == "OK"
    other.command("GET", "k")
    kill_worker(server, server.worker_of(other))
    assert ear.read() == [b"invalidate", None]
    ear.close()


def one_batch_is_enough(server):
    """What comes in the same bytes as CLIENT TRACKING is tracked already."""
    with server.connect() as c:
        c.command("HELLO", "3")
        got = c.pipeline([("CLIENT", "TRACKING", "on"), ("GET", "own"), ("SET", "own", "x"),
                          ("PING",)])
        assert got[2:] == ["OK", [b"invalidate", [b"own"]]], got
        assert c.read() == "PONG"
        c.command("GET", "own")
        assert server.command("DEBUG", "RELOAD") == "OK"  # who knows what the file said
        assert c.read() == [b"invalidate", None]


def who_waited_has_the_value_first(server):
    """An invalidation that its own command causes stands behind the reply."""
    waiter, writer, *_ = server.connect_all()
    waiter.command("HELLO", "3")
    waiter.command("CLIENT", "TRACKING", "on")
    waiter.command("LRANGE", "to", 0, -1)
    waiter.send("BLMOVE", "from", "to", "LEFT", "LEFT", 0)
    harness.wait_for("it waits", lambda: server.info("clients")["blocked_clients"] == "1")
    writer.command("RPUSH", "from", "x")
    assert waiter.read() == b"x"
    assert waiter.read() == [b"invalidate", [b"to"]]
    waiter.close()
    writer.close()


class Reader(threading.Thread):
    """Keeps what it reads until it is told to forget it. A value that is kept when all writers are
    done must be the one in the store."""

    def __init__(self, server, stop):
        super().__init__(daemon=True)
        self.server, self.stop, self.cache, self.error, self.told = server, stop, {}, None, 0
        self.random = random.Random(id(self))

    def connect(self):
        """Several workers may die before one answers."""
        self.cache = {}  # as every client must when it was disconnected
        for _ in range(DEATHS):
            with contextlib.suppress(EOFError, OSError):
                c = self.server.connect()
                c.command("HELLO", "3")
                c.command("CLIENT", "TRACKING", "on")
                return c
        raise AssertionError("nobody serves")

    def take(self, c):
        """A reply; what was pushed before it changes the cache."""
        while isinstance(reply := c.read(), list):
            self.told += 1
            for key in reply[1] if reply[1] else list(self.cache):
                self.cache.pop(key, None)
        return reply

    def run(self):
        try:
            c = self.connect()
            while not self.stop.is_set():
                key = self.random.choice(KEYS).encode()
                try:
                    if key not in self.cache:
                        c.send("GET", key)
                        value = self.take(c)
                        self.cache[key] = value
                    c.send("PING")
                    self.take(c)
                except (EOFError, OSError):
                    c = self.connect()
            for _ in range(3):  # whatever is on its way
                c.send("PING")
                self.take(c)
        except Exception as e:  # told by the test
            self.error = e


def caches_are_right(server):
    stop = threading.Event()
    readers = [Reader(server, stop) for _ in range(6)]
    for r in readers:
        r.start()

    def write(c, turn):
        try:
            c.command("SET", KEYS[turn * 7 % len(KEYS)], turn)
        except (EOFError, OSError):
            c.__init__(server.port)

    with harness.Beside(server, write), harness.Beside(server, write):
        for turn in range(DEATHS):
            kill_worker(server, turn % server.workers)
    with server.connect() as c:
        kept = {k.encode(): c.command("GET", k) for k in KEYS}
    stop.set()
    for r in readers:
        r.join(harness.WAIT_S)
        assert not r.error, r.error
        wrong = {k: (v, kept[k]) for k, v in r.cache.items() if v != kept[k]}
        assert not wrong, "kept, and in the store: %r" % wrong
    print("%d invalidations, %d deaths" % (sum(r.told for r in readers), DEATHS))


def main():
    with harness.Kvstash(workers=3) as ours, harness.Redis() as redis:
        talks_are_equal(ours, redis)
        own_changes_are_told_as_by_redis(ours, redis)
        every_pair_of_workers(ours)
        one_hears_for_another(ours)
        one_batch_is_enough(ours)
        who_waited_has_the_value_first(ours)
        if not harness.MOVES:
            a_dead_worker_is_told_of(ours)
        caches_are_right(ours)
    if harness.MOVES:
        a_writer_arrives_before_its_change()


harness.run(main)
