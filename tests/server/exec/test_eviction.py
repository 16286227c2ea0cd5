#!/usr/bin/python3
"""Keys make room at maxmemory: those that the policy names, no more than needed, told to everybody
who has to know, while clients are served and workers die."""
import contextlib
import os
import random
import shutil
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import seeds  # noqa: E402
import workers  # noqa: E402

VALUE = "x" * 200
ROOM = 600000  # bytes above what the empty server uses
POLICIES = ("volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl", "allkeys-lru",
            "allkeys-lfu", "allkeys-random")
OWN_POLICY = "allkeys-lrfu"  # which redis-server does not have
SEED = seeds.SEED
PART = 500  # keys that are set with one pipeline
SLACK = 200000  # bytes: clients' buffers come and go
WAIT_MAX_S = 5.0  # a client's longest wait, on a machine that many others use


def used(server):
    return int(server.info("memory")["used_memory"])


def limit(server, c, policy, room=ROOM):
    """An empty server that has so much room."""
    c.command("CONFIG", "SET", "maxmemory", 0)
    assert c.command("FLUSHALL") == "OK"
    harness.wait_for("it is empty",
                     lambda: int(server.info("memory")["used_memory_dataset"]) < 1000)
    at = used(server) + room
    assert c.command("CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", at) == "OK"
    return at


def fill(c, names, *more):
    """In parts, as what the server has read of a client counts, too: after a large value that may
    be a megabyte, if the worker comes late."""
    for begin in range(0, len(names), PART):
        replies = c.pipeline([["SET", name, VALUE, *more] for name in names[begin:begin + PART]])
        assert all(r == "OK" for r in replies), [r for r in replies if r != "OK"][:3]


def left(c, prefix, n):
    """Which of the keys prefix0 .. are there; their clocks stay as they are."""
    replies = c.pipeline([["EXISTS", "%s%d" % (prefix, i)] for i in range(n)])
    return [i for i, there in enumerate(replies) if there]


def each_policy_holds_the_limit(server, c):
    for policy in POLICIES + (OWN_POLICY,):
        at = limit(server, c, policy)
        if policy.startswith("volatile"):
            fill(c, ["stays%d" % i for i in range(300)])
        for part in range(10):
            fill(c, ["k%d" % (part * 500 + i) for i in range(500)], "EX", 10000 + part * 1000)
            assert used(server) < at + SLACK, policy
        kept = left(c, "k", 5000)
        assert 800 < len(kept) < 3500, (policy, len(kept))
        assert int(server.info("stats")["evicted_keys"]) >= 5000 - len(kept)
        if policy.startswith("volatile"):
            assert len(left(c, "stays", 300)) == 300, policy
        if policy == "volatile-ttl":  # those that had longest to live
            assert sum(i >= 2500 for i in kept) > len(kept) * 0.7
        c.command("CONFIG", "RESETSTAT")


def the_used_stay(server, c, policy):
    """Keys that are read outlive as old ones that are not."""
    limit(server, c, policy, 450000)
    hot = ["hot%d" % i for i in range(300)]
    fill(c, hot)
    fill(c, ["cold%d" % i for i in range(1000)])
    time.sleep(2.1)  # two grains of the clock
    for _ in range(20):
        c.pipeline([["GET", name] for name in hot])
    fill(c, ["new%d" % i for i in range(1000)])
    cold = len(left(c, "cold", 1000))
    assert cold < 950, (policy, cold)
    assert len(left(c, "hot", 300)) > 270, (policy, len(left(c, "hot", 300)), cold)


def nothing_to_evict(server, c):
    limit(server, c, "volatile-lru", 100000)
    replies = c.pipeline([["SET", "a%d" % i, VALUE] for i in range(2000)])
    refused = harness.Error("OOM command not allowed when used memory > 'maxmemory'.")
    assert replies[-1] == refused and replies[0] == "OK"
    c.command("CONFIG", "SET", "maxmemory", 30000)  # whatever clients' buffers take
    assert c.command("GET", "a0") is not None
    assert c.command("EVAL", "return redis.call('SET', 'b', 'c')", 0).text.startswith("OOM ")
    c.command("EXPIRE", "a0", 1000)
    assert c.pipeline([["SET", "c%d" % i, VALUE] for i in range(2000)])[-1] == refused
    assert c.command("EXISTS", "a0", "a1") == 1, "a0 may go, a1 may not"
    c.command("CONFIG", "SET", "maxmemory-policy", "noeviction")
    assert c.command("SET", "c", VALUE * 10) == refused


def a_batch_holds_the_limit(server, c):
    """What the requests before it took is known to a request that came with them."""
    limit(server, c, "noeviction", 2000000)
    refused = harness.Error("OOM command not allowed when used memory > 'maxmemory'.")
    c.command("SETBIT", "zeros", 31999999, 0)  # 4 MB that take no memory
    batch = [["SET", "a", "b"], ["BITOP", "NOT", "ones", "zeros"], ["SET", "a", "c"],
             ["CONFIG", "SET", "maxmemory", 0], ["SET", "a", "d"],
             ["CONFIG", "SET", "maxmemory", 30000], ["SET", "a", "e"]]
    assert c.pipeline(batch) == ["OK", 4000000, refused, "OK", "OK", "OK", refused]


def what_was_deleted_is_everybodys(server, c):
    """A worker whose clients have deleted much sees that others have filled that room."""
    limit(server, c, "noeviction", 3000000)
    refused = harness.Error("OOM command not allowed when used memory > 'maxmemory'.")
    clients = server.connect_all()
    names = ["k%d" % i for i in range(8000)]
    fill(clients[0], names)
    assert clients[0].pipeline([["DEL", name] for name in names]) == [1] * len(names)
    fill(clients[1], names)
    replies = clients[0].pipeline([["SET", "more%d" % i, VALUE] for i in range(6000)])
    assert replies[0] == "OK" and replies[-1] == refused, replies[-1]
    for other in clients:
        other.close()


def told(server, c):
    """An event, a watching client, the log."""
    limit(server, c, "allkeys-random", 300000)
    c.command("CONFIG", "SET", "notify-keyspace-events", "Ee")
    with server.connect() as ears, server.connect() as watcher:
        ears.command("SUBSCRIBE", "__keyevent@0__:evicted")
        fill(c, ["w%d" % i for i in range(200)])
        watcher.command("WATCH", *["w%d" % i for i in range(200)])
        fill(c, ["z%d" % i for i in range(3000)])
        gone = ears.read()
        assert gone[1] == b"__keyevent@0__:evicted" and gone[2][:1] in b"wz", gone
        watcher.pipeline([["MULTI"], ["PING"]])
        assert watcher.command("EXEC") is None
    c.command("CONFIG", "SET", "notify-keyspace-events", "")


def clocks(server, redis, c):
    """OBJECT, RESTORE and their errors are redis-server's."""
    limit(server, c, "noeviction")
    with redis.connect() as theirs:
        def same(*command):
            ours, other = c.command(*command), theirs.command(*command)
            assert ours == other, (command, ours, other)
            return ours

        def same_idle_time(since):
            """But for the seconds of their clocks that have begun since then."""
            idle = [x.command("OBJECT", "IDLETIME", "foo") for x in (c, theirs)]
            slack = 1 + time.monotonic() - since
            assert idle[0] == idle[1] or abs(idle[0] - idle[1]) <= slack, (policy, idle)

        same("CONFIG", "SET", "lfu-decay-time", 0)  # else a count falls when a minute begins
        for policy in POLICIES + ("noeviction",):
            begun = time.monotonic()
            same("CONFIG", "SET", "maxmemory-policy", policy)
            same("DEL", "foo")  # what a clock said before means nothing now
            same("SET", "foo", "bar")
            same("OBJECT", "FREQ", "foo")
            same_idle_time(begun)
            dump = theirs.command("DUMP", "foo")
            for option in (["IDLETIME", 1000], ["FREQ", 77]):
                same("RESTORE", "foo", 0, dump, "REPLACE", *option)
                same("OBJECT", "FREQ", "foo")
                same_idle_time(begun)
            same("OBJECT", "FREQ", "none")
        same("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu", "lfu-log-factor", 0)
        same("DEL", "n")
        same("SET", "n", "v")
        for _ in range(20):
            same("GET", "n")
        same("OBJECT", "FREQ", "n")
        same("CONFIG", "SET", "lfu-log-factor", 10, "lfu-decay-time", 1)


def saved_clocks(server, c):
    """A snapshot tells redis-server when, or how often, keys were used."""
    for policy, word in (("allkeys-lru", "IDLETIME"), ("volatile-lfu", "FREQ")):
        limit(server, c, policy)
        fill(c, ["a", "b", "c"])
        c.command("RPUSH", "l", *range(300))
        for key, option in (("a", 77), ("b", 200)):
            dump = c.command("DUMP", key)
            assert c.command("RESTORE", key, 0, dump, "REPLACE", word, option) == "OK"
        assert c.command("SAVE") == "OK"
        with contextlib.ExitStack() as stack:
            redis = harness.Redis("--save", "", "--maxmemory-policy", policy)
            shutil.copy(os.path.join(server.dir, "dump.rdb"), redis.dir)
            there = stack.enter_context(stack.enter_context(redis).connect())
            for key in "abcl":
                ours, theirs = [x.command("OBJECT", word, key) for x in (c, there)]
                assert abs(ours - theirs) < 60, (policy, key, ours, theirs)
                assert (theirs >= 77) == (key in "ab"), (policy, key, theirs)


def far_below(server, c):
    """A limit far below what is stored is reached while clients are served."""
    limit(server, c, "allkeys-lru", 100 << 20)
    for part in range(40):
        fill(c, ["k%d" % (part * 1000 + i) for i in range(1000)])
    c.command("SET", "huge", "h" * (30 << 20))
    harness.wait_for("its client's buffers are free",
                     lambda: int(server.info("memory")["mem_clients_normal"]) < SLACK)
    longest = [0]

    def serve(c, turn):
        begin = time.monotonic()
        assert c.command("SET", "s%d" % turn, "v") == "OK"
        longest[0] = max(longest[0], time.monotonic() - begin)

    with harness.Beside(server, serve):
        at = used(server) - (35 << 20)
        c.command("CONFIG", "SET", "maxmemory", at)
        harness.wait_for("the limit is reached", lambda: used(server) < at + SLACK)
    assert longest[0] < WAIT_MAX_S, "a client waited %.3f s" % longest[0]
    assert c.command("DBSIZE") > 1, "more than needed was evicted"


def beside_a_snapshot(server, c):
    """What a snapshot keeps is not taken for data: a full cache is not emptied for it."""
    limit(server, c, "allkeys-lru", 1 << 20)
    fill(c, ["k%d" % i for i in range(5000)])
    before = c.command("DBSIZE")
    c.command("CONFIG", "SET", "rdb-key-save-delay", 10000)
    assert c.command("BGSAVE") == "Background saving started"
    fill(c, ["n%d" % i for i in range(2000)])
    info = server.info()
    assert info["rdb_bgsave_in_progress"] == "1", "the snapshot has ended too soon"
    assert c.command("DBSIZE") > before * 0.8, (before, c.command("DBSIZE"))
    c.command("CONFIG", "SET", "rdb-key-save-delay", 0)
    harness.wait_for("the snapshot", lambda: server.info()["rdb_bgsave_in_progress"] == "0")
    assert server.info()["rdb_last_bgsave_status"] == "ok"


def under_deaths(server, c):
    """Workers die while they evict."""
    limit(server, c, "allkeys-lfu", 1 << 20)
    stop = threading.Event()

    def write(number):
        rng = random.Random(SEED + number)
        while not stop.is_set():
            try:
                with server.connect() as w:
                    while not stop.is_set():
                        w.pipeline([["SET", "d%d" % rng.randrange(50000), VALUE]
                                    for _ in range(100)])
            except (EOFError, ConnectionError):
                continue

    writers = [threading.Thread(target=write, args=(i,), daemon=True) for i in range(3)]
    for w in writers:
        w.start()
    for i in range(10):
        time.sleep(0.1)
        workers.end(c, i % 2)
    stop.set()
    for w in writers:
        w.join()
    server.check_region()


def logged(server):
    """What was evicted is gone after a start from the log, too."""
    with server.connect() as c:
        limit(server, c, "allkeys-lru", 1 << 20)
        fill(c, ["k%d" % i for i in range(8000)])
        c.command("CONFIG", "SET", "maxmemory", 0)
        before = set(left(c, "k", 8000))
        assert 0 < len(before) < 5000, len(before)
        assert c.command("DEBUG", "LOADAOF") == "OK"
        assert set(left(c, "k", 8000)) == before


def main():
    with harness.Kvstash(workers=2) as server, harness.Redis("--save", "") as redis:
        with server.connect() as c:
            each_policy_holds_the_limit(server, c)
            the_used_stay(server, c, "allkeys-lru")
            the_used_stay(server, c, "allkeys-lfu")
            the_used_stay(server, c, OWN_POLICY)
            nothing_to_evict(server, c)
            a_batch_holds_the_limit(server, c)
            what_was_deleted_is_everybodys(server, c)
            told(server, c)
            clocks(server, redis, c)
            saved_clocks(server, c)
            far_below(server, c)
            beside_a_snapshot(server, c)
        with server.connect() as c:
            under_deaths(server, c)
    with harness.Kvstash("--appendonly", "yes", workers=2) as server:
        logged(server)


harness.run(main)
