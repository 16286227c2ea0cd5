#!/usr/bin/python3
"""quick_long_turns.py - long commands take turns: no writer, reader or primary's stream starves, a
request that has gone holds up nobody, and a transaction or script has one clock."""
import contextlib
import os
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402

ELEMENTS = 40000
# Long commands that may begin after a request and end before it. In its turn none does; a busy
# machine delays the request on its way. Without turns there is no end.
OVERTAKEN_MAX = 30
SOON_S = 30
READS = [("SINTERCARD", 2, key, key) for key in "aabb"]
STORES = [("SUNIONSTORE", "a", "a", "b")] * 3
SORTS = [("SORT_RO", key, "BY", "weight:*", "LIMIT", 0, 1) for key in "aab"]
SLOW_READ = ("EVAL_RO", "redis.call('SCARD', KEYS[1]) for i = 1, 6e7 do end", 1, "a")


def start(*options):
    return harness.Kvstash("--busy-reply-threshold", "0", *options, workers=2)


def fill(server):
    with server.connect() as c:
        for begin in range(0, ELEMENTS, 5000):
            c.pipeline([["SADD", key, *range(begin, begin + 5000)] for key in "ab"])


@contextlib.contextmanager
def repeating(server, commands):
    """A client repeats each command. Gives a list with the start of each run that has ended."""
    begun = []

    def repeat(command):
        def once(c, _):
            begin = time.monotonic()
            assert not isinstance(c.command(*command), harness.Error)
            begun.append(begin)
        return once

    with contextlib.ExitStack() as clients:
        for command in commands:
            clients.enter_context(harness.Beside(server, repeat(command)))
        harness.wait_for("long commands", lambda: len(begun) > 2 * len(commands))
        yield begun


def expect_turn(server, begun, requests):
    """The requests, sent together, are answered before many long commands have overtaken them."""
    replies = []
    with server.connect() as c:
        client = threading.Thread(target=lambda: replies.extend(c.pipeline(requests)), daemon=True)
        sent = time.monotonic()
        client.start()
        while client.is_alive():
            assert sum(begin > sent for begin in begun) <= OVERTAKEN_MAX, requests[:3]
            client.join(0.02)
    assert len(replies) == len(requests), requests[:3]
    assert not any(isinstance(reply, harness.Error) for reply in replies), replies


def writers_get_their_turn(server):
    both = "redis.call('SADD', 'a', 'x') redis.call('SADD', 'b', 'x')"
    with repeating(server, READS) as begun:
        for requests in ([["SMOVE", "a", "b", 1]],
                         [["MULTI"], ["SREM", "a", 2], ["SREM", "b", 2], ["EXEC"]],
                         [["EVAL", both, 2, "a", "b"]], [["EVAL", both, 0]],
                         [["SUNIONSTORE", "b", "a", "b"]],
                         [["MULTI"], ["SUNIONSTORE", "a", "a", "b"], ["SREM", "b", 3], ["EXEC"]],
                         [["MULTI"], ["SWAPDB", 0, 1], ["SWAPDB", 0, 1], ["EXEC"]]):
            expect_turn(server, begun, requests)
    with repeating(server, SORTS) as begun:
        expect_turn(server, begun, [["MSET", "weight:1", 1, "weight:2", 2]])
        expect_turn(server, begun, [["SINTERSTORE", "weight:set", "a", "b"]])


def readers_get_their_turn(server):
    both = "return redis.call('SINTERCARD', 2, 'a', 'b')"
    with repeating(server, STORES) as begun:
        for requests in ([READS[0]], [SORTS[0]], [["MULTI"], READS[2], READS[0], ["EXEC"]],
                         [["EVAL_RO", both, 2, "a", "b"]]):
            expect_turn(server, begun, requests)


def the_stream_comes_first(server, replica):
    """Also with a backlog: it does not wait for a long read at each piece."""
    backlog = [["SADD", "a", "x" * 1000], ["SREM", "a", "x" * 1000]] * 3000
    with repeating(replica, READS) as begun:
        expect_turn(server, begun, [["SMOVE", "a", "b", 4], ["WAIT", 1, 0]])
        expect_turn(server, begun, [["SUNIONSTORE", "a", "b"], ["WAIT", 1, 0]])
        with server.connect() as c:
            c.pipeline(backlog)
        expect_turn(server, begun, [["SMOVE", "a", "b", 5], ["WAIT", 1, 0]])


@contextlib.contextmanager
def write_waits(server, writer):
    """A write of this connection waits for a slow read at the server. After the with-block,
    another long read of the key must not wait for that write."""
    with server.connect() as slow, server.connect(timeout=SOON_S) as reader:
        slow.send(*SLOW_READ)
        time.sleep(0.1)
        writer.send("SADD", "a", "late")
        time.sleep(0.05)
        yield reader
        slow.read()
        assert reader.command(*READS[0]) > 0


def nobody_waits_for_who_has_gone(server, replica):
    with server.connect() as writer, write_waits(server, writer):
        writer.close()
    with server.connect() as writer:
        number = writer.command("CLIENT", "ID")
        with write_waits(server, writer) as c:
            assert c.command("CLIENT", "KILL", "ID", number) == 1
    with server.connect() as writer:
        worker = server.worker_of(writer)
        with write_waits(server, writer), workers.connect_to(server, 1 - worker) as other:
            workers.end(other, worker)
    for paused in (server, replica):
        with server.connect() as writer:
            with write_waits(paused, writer) as c:
                assert c.command("CLIENT", "PAUSE", 2 * SOON_S * 1000, "WRITE") == "OK"
            assert paused.command("CLIENT", "UNPAUSE") == "OK"
            assert writer.read() in (0, 1)
            writer.command("SREM", "a", "late")
    with server.connect() as writer, write_waits(replica, writer) as c:
        assert c.command("REPLICAOF", "NO", "ONE") == "OK"


def blocks_have_one_clock(server):
    """A key always gets 10 s to live. A block that sees more has data newer than its clock."""
    def renew(c, _):
        for key in keys:
            c.command("SET", key, "x", "PX", 10000)

    keys = ["lease%d" % i for i in range(4)]
    long = "redis.call('SINTERCARD', 2, 'a', 'a') "
    last = "return redis.call('PTTL', ARGV[1])"
    with server.connect() as c, harness.Beside(server, renew):
        renew(c, 0)
        for key in keys:
            for between in ([], [["INCR", "n"]], [["DBSIZE"]], [["SUNIONSTORE", "to", "b"]]):
                block = [["MULTI"], READS[0], *between, ["PTTL", key], ["EXEC"]]
                assert 0 < c.pipeline(block)[-1][-1] <= 10000, block
            for name in ("EVAL", "EVAL_RO"):
                for declared in ([], ["a"], ["a", key]):
                    left = c.command(name, long + last, len(declared), *declared, key)
                    assert 0 < left <= 10000, (name, declared, left)


def main():
    with start() as server:
        fill(server)
        workers.have_offload_worker(server, 2, *READS[0])
        writers_get_their_turn(server)
        readers_get_their_turn(server)
        blocks_have_one_clock(server)
        with start("--replicaof", "127.0.0.1 %d" % server.port) as replica:
            harness.wait_for("the follower", lambda: replica.command("EXISTS", "a", "b") == 2)
            the_stream_comes_first(server, replica)
            nobody_waits_for_who_has_gone(server, replica)


harness.run(main)
