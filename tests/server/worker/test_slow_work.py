#!/usr/bin/python3
"""A slow script or transaction is undone and runs again in an offload worker, also after writes. It
takes effect once. Watched keys stay watched while a long command moves."""
import contextlib
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402

SORT = ("SORT", "names", "ALPHA", "LIMIT", 0, 1)  # too short to move by itself
LONG = ("LPOS", "list", "none")
COUNT = ("INCR", "count")
ENDLESS = "while true do end"
LARGE = b"x" * (3 << 20)  # more than a piece (worker/shared_buffers.h)
CRASH_POINTS = range(1, 120, 4)


def script(text):
    return [("EVAL", "redis.call('INCR', 'count') " + text, 0)]


def transaction(*commands):
    return [("MULTI",), COUNT, *commands, ("EXEC",)]


SORTS = transaction(*[SORT] * 100)
SLOW = {
    "many writes": script("for i = 1, 5e4 do redis.call('ZADD', 'due', i, i) end"),
    "many deletions": script("for i = 1, 5e4 do redis.call('ZREM', 'due', i) end"),
    "few calls": script("for i = 1, 60 do redis.call('SORT', 'names', 'ALPHA', 'LIMIT', 0, 1) end"),
    "few instructions": script("for i = 1, 20 do string.rep('x', 4e6) end"),
    "short commands": SORTS,
    "short scripts": transaction(*[("EVAL", "for i = 1, 1e5 do end", 0)] * 300),
    "a large request": [(*script("for i = 1, 2e7 do end")[0], LARGE)],
    "a large transaction": transaction(("SET", "large", LARGE), LONG),
}


def fill(server):
    server.command("SADD", "names", *("name%d" % i for i in range(5000)))
    server.command("RPUSH", "list", *range(12000))


@contextlib.contextmanager
def moving(server, client, requests):
    """Inside, the last request has left the only worker, and the offload worker stands still."""
    def has_left():
        assert not workers.has_answer(client), "it ran in the worker: %.200r" % (requests[:3],)
        return b" events= " in other.command("CLIENT", "LIST", "ID", number)

    number = client.command("CLIENT", "ID")
    client.pipeline(requests[:-1])
    workers.have_offload_worker(server, 1, *LONG)
    with server.connect() as other:
        pid = workers.of(other, 1)[0]
        harness.stop_at_rest(pid)
        try:
            client.send(*requests[-1])
            harness.wait_for("the client has left", has_left)
            yield other
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)


def slow_work_moves_and_counts_once(server):
    for name, requests in SLOW.items():
        server.command("SET", "count", 0)
        with server.connect() as client:
            with moving(server, client, requests) as other:
                assert other.command("GET", "count") == b"0", name
            assert not isinstance(client.read(), harness.Error), name
            assert client.command("GET", "count") == b"1", name


def replicas_and_subscribers_see_one_run(server):
    with harness.Kvstash("--replicaof", "127.0.0.1", server.port) as replica, \
            server.connect() as client, server.connect() as subscriber:
        client.command("SET", "count", 0)
        harness.wait_for("the replica", lambda: replica.command("GET", "count") == b"0")
        subscriber.command("SUBSCRIBE", "news")
        client.pipeline(transaction(("PUBLISH", "news", "first"), *[SORT] * 100))
        client.pipeline(SLOW["few calls"] + [("PUBLISH", "news", "last"), ("SET", "end", 1)])
        assert [subscriber.read()[2] for _ in range(2)] == [b"first", b"last"]
        harness.wait_for("all writes", lambda: replica.command("EXISTS", "end"))
        assert replica.command("GET", "count") == b"2"


def watch_sees_a_change_during_the_move(server):
    keys = ["watched%d" % i for i in range(500)]
    for db, runs in (2, False), (0, True):
        with server.connect() as client:
            client.pipeline([("SELECT", 2), ("WATCH", *keys), ("SELECT", 0)])
            with moving(server, client, [LONG]) as other:
                other.pipeline([("SELECT", db), ("SET", keys[-1], 1)])
            client.read()
            assert (client.pipeline(SORTS)[-1] is not None) == runs
            assert client.pipeline(transaction())[-1] is not None


def watch_lasts_through_several_moves(server):
    for changed in "early", "late", "neither":
        with server.connect() as client:
            client.pipeline([("WATCH", "early"), LONG, ("WATCH", "late"), LONG])
            server.command("SET", changed, 1)
            assert (client.pipeline(transaction())[-1] is not None) == (changed == "neither")
            assert server.info("clients")["total_watched_keys"] == "0"


def watch_outlives_the_offload_worker(server):
    server.command("SET", "count", 0)
    with server.connect() as client:
        with moving(server, client, [("WATCH", "count"), LONG]) as other:
            os.kill(workers.of(other, 1)[0], signal.SIGKILL)
        assert client.read() is None
        assert client.pipeline(SORTS)[-1][0] == 1


def no_death_hides_a_change(server):
    """The worker dies at each step of the move and the return."""
    if server.command("DEBUG", "CRASH-POINT", 0) != "OK":
        raise harness.Skip("this build has no crash points")
    for point in CRASH_POINTS:
        with server.connect() as client:
            replies = client.pipeline([("WATCH", "early"), ("DEBUG", "CRASH-POINT", point), LONG,
                                       ("WATCH", "late"), ("SET", "late", 1), LONG, *transaction()])
            assert replies[-1] is None, (point, replies)


def a_redirect_follows_a_moving_client(server):
    """A key changes while the target of its invalidation is between two processes."""
    with server.connect() as target, server.connect() as tracker:
        target.command("HELLO", 3)
        number = target.command("CLIENT", "ID")
        with moving(server, target, [LONG]):
            replies = tracker.pipeline([("CLIENT", "TRACKING", "on", "REDIRECT", number),
                                        ("GET", "cached"), ("SET", "cached", 1)])
            assert replies == ["OK", None, "OK"], replies
        assert [reply[0] for reply in (target.read(), target.read()) if reply] == [b"invalidate"]
        assert tracker.command("CLIENT", "TRACKINGINFO")[1] == [b"on"]


def an_arriving_client_runs_no_other_request(server):
    """A client leaves with parsed requests, while the session of another one is restored."""
    def work(c, _):
        requests = [("CLIENT", "SETINFO", "LIB-NAME", "shop"), LONG, ("ECHO", "x"), ("DEL", "none")]
        assert c.pipeline(requests) == ["OK", None, b"x", 0]

    with harness.Beside(server, work), server.connect() as client:
        for turn in range(200):
            work(client, turn)


def kill_waits_for_a_moving_script(server):
    """One worker reads both requests, so KILL comes while the script is between two processes."""
    server.command("FUNCTION", "LOAD",
                   "#!lua name=l\nredis.register_function('f', function() %s end)" % ENDLESS)
    for kind, call in ("SCRIPT", ("EVAL", ENDLESS, 0)), ("FUNCTION", ("FCALL", "f", 0)):
        with server.connect() as client, server.connect() as killer, \
                harness.settings({"busy-reply-threshold": 1000}, server):
            with moving(server, client, [call]) as other:
                killer.send(kind, "KILL")
                assert other.command("PING") == "PONG"
            assert killer.read() == "OK"
            assert "killed by user" in client.read().text
            assert killer.command(kind, "KILL").text.startswith("NOTBUSY")


def kill_undoes_writes(server):
    server.command("SET", "count", 0)
    with harness.settings({"script-kill-rollback": "yes", "busy-reply-threshold": 1000}, server), \
            server.connect() as client:
        with moving(server, client, script(ENDLESS)):
            pass
        assert server.command("SCRIPT", "KILL") == "OK"
        assert "killed by user" in client.read().text
        assert client.command("GET", "count") == b"0"


def a_full_region_loses_no_client():
    """The offload worker starts when the data have taken all memory."""
    with harness.Kvstash("--auto-maxmemory", "no", workers=1, region_size=256 << 20) as server, \
            server.connect() as client:
        fill(server)
        key = 0
        for size in 1000000, 7000:
            while client.command("SET", key, b"x" * size) == "OK":
                key += 1
        reads = [("MULTI",), *[("SORT_RO", *SORT[1:])] * 100, ("EXEC",)]
        assert client.pipeline(reads)[-1] == [[b"name0"]] * 100


def main():
    with harness.Kvstash("--offload-workers", 1, "--busy-reply-threshold", 600000,
                         workers=1) as server:
        fill(server)
        for case in (slow_work_moves_and_counts_once, replicas_and_subscribers_see_one_run,
                     watch_sees_a_change_during_the_move, watch_lasts_through_several_moves,
                     watch_outlives_the_offload_worker, kill_waits_for_a_moving_script,
                     kill_undoes_writes, a_redirect_follows_a_moving_client,
                     an_arriving_client_runs_no_other_request, no_death_hides_a_change):
            harness.case(case, server)
    harness.case(a_full_region_loses_no_client)


harness.run(main)
