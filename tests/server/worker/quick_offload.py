#!/usr/bin/python3
"""quick_offload.py [DEATHS] - a long command does not let the other clients of its worker wait: it
runs in an offload worker, and the connection comes back. Its client notices nothing: not where his
requests run, nor that processes die at any moment of the way."""
import contextlib
import os
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402
from workers import has_answer  # noqa: E402

ELEMENTS = 60000
ENOUGH = 20  # answers to others before a long command's; without offload workers at most two
STEP = 7  # stores from one death to the next, unless DEATHS asks for more of them
LONG = {
    "SORT": ("SORT", "set", "LIMIT", 0, 1),
    "SUNIONSTORE": ("SUNIONSTORE", "union", "set", "few"),
    "ZUNION": ("ZUNIONSTORE", "sum", 2, "set", "few"),
    "EVAL": ("EVAL", "local s = 0 for i = 1, 2e7 do s = s + i end return s", 0),
}


def fill(server):
    with server.connect() as c:
        numbers = range(ELEMENTS)
        assert c.command("SADD", "set", *numbers) == ELEMENTS
        assert c.command("RPUSH", "list", *numbers) == ELEMENTS
        assert c.command("SADD", "few", "x") == 1


def offload_workers(server):
    """Their processes."""
    return [int(facts.split("pid=")[1].split(",")[0])
            for name, facts in server.info("processes").items()
            if name.startswith("worker") and name != "worker0"]


def others_go_on(server, in_multi):
    """One worker has both clients. The offload workers stand still at first, so that the command
    cannot end before the other client has had its turns, unless it runs where it is."""
    with server.connect() as client, server.connect() as other:
        for name, command in LONG.items():
            if in_multi:
                assert client.command("MULTI") == "OK" and client.command(*command) == "QUEUED"
            stopped = offload_workers(server)
            for pid in stopped:
                harness.stop_at_rest(pid)
            client.send(*(("EXEC",) if in_multi else command))
            for answers in range(ENOUGH):
                assert other.command("PING") == "PONG"
                assert not has_answer(client), (name, answers)
            for pid in stopped:
                os.kill(pid, signal.SIGCONT)
            reply = client.read()
            assert not isinstance(reply, harness.Error), (name, reply)


# Requests that are sent at once, and their answers; ABSENT: there is none.
ABSENT = object()
BATCH = [
    (("CLIENT", "SETNAME", "me"), "OK"), (("SET", "n", 1), "OK"),
    (("MULTI",), "OK"), (("INCR", "n"), "QUEUED"),
    (("SUNIONSTORE", "union", "set", "few"), "QUEUED"), (("INCR", "n"), "QUEUED"),
    (("EXEC",), [2, ELEMENTS + 1, 3]), (("INCR", "n"), 4),
    (("SUNIONSTORE", "union", "set"), ELEMENTS), (("SCARD", "union"), ELEMENTS),
    (("MULTI",), "OK"), (("INCR", "n"), "QUEUED"), (("SORT", "set", "LIMIT", 0, 1), "QUEUED"),
    (("EXEC",), [5, [b"0"]]), (("CLIENT", "GETNAME"), b"me"),
    (("SELECT", 1), "OK"), (("DBSIZE",), 0), (("SELECT", 0), "OK"),
    (("CLIENT", "REPLY", "SKIP"), ABSENT), (("SORT", "set", "LIMIT", 0, 1), ABSENT),
    (("SORT", "set", "LIMIT", 1, 1), [b"1"]), (("ECHO", "x" * 100000), b"x" * 100000),
]


def requests_keep_their_order(connect):
    """Also those that came behind a long command, and what they make of the session."""
    with connect() as c:
        number = c.command("CLIENT", "ID")
        c.send_raw(b"".join(harness.encode(*request) for request, _ in BATCH))
        for request, answer in BATCH:
            if answer is not ABSENT:
                reply = c.read()
                assert reply == answer, (request, reply)
        assert len(c.command("LRANGE", "list", 0, -1)) == ELEMENTS
        assert c.command("CLIENT", "ID") == number


def some_stay(server):
    """What another worker could not make anew: the command runs where the client is."""
    with server.connect() as c:
        assert c.command("CLIENT", "TRACKING", "ON") == "OK"
        assert c.command("SUNIONSTORE", "union", "set") == ELEMENTS


def worker_of(c, number):
    return int(c.command("CLIENT", "LIST", "ID", number).split(b"worker=")[1].split()[0])


def held_back_stay(server):
    """A write that CLIENT PAUSE holds back is no long command, though one came just before it."""
    with server.connect() as client, server.connect() as admin:
        others = [server.connect() for _ in range(8)]
        numbers = [c.command("CLIENT", "ID") for c in others]
        assert admin.command("CLIENT", "PAUSE", 60000, "WRITE") == "OK"
        client.send("SORT_RO", "set", "LIMIT", 0, 1)
        for c in others:
            c.send("INCR", "held")
        assert client.read() == [b"0"]
        assert [worker_of(admin, number) for number in numbers] == [0] * len(others)
        assert admin.command("CLIENT", "UNPAUSE") == "OK"
        assert sorted(c.read() for c in others) == list(range(1, len(others) + 1))
        for c in others:
            c.close()


def all_is_sent_first(server):
    """A client that reads no reply before its last request is sent."""
    text = "x" * (8 << 20)
    with server.connect() as c:
        requests = [("SET", "text", text)] + [("GET", "text")] * 4
        requests += [("SUNIONSTORE", "union", "set")] + [("SET", "text", text)] * 4
        c.send_raw(b"".join(harness.encode(*request) for request in requests))
        replies = [c.read() for _ in requests]
        assert replies[5] == ELEMENTS and replies[6:] == ["OK"] * 4, replies[5:]


def what_came_runs(server):
    """Also of a client that has gone meanwhile, and whose socket says so."""
    with server.connect() as other:
        for i in range(10):
            c = server.connect()
            other.command("DEL", "seen", "union")
            c.send_raw(harness.encode("SET", "seen", 1) +
                       harness.encode("SUNIONSTORE", "union", "set", "few"))
            if i % 2:
                harness.wait_for("its first answer", lambda: has_answer(c))  # noqa: B023
            c.close()  # unread: its socket is reset
            harness.wait_for("its write", lambda: other.command("SCARD", "union") == ELEMENTS + 1)


def a_listener_takes_no_place(server):
    """It cannot leave the only offload worker, whose successor still runs others' commands."""
    with server.connect() as listener, server.connect() as c:
        number = listener.command("CLIENT", "ID")
        listener.pipeline([["MULTI"], ["SORT", "set", "LIMIT", 0, 1], ["SUBSCRIBE", "news"],
                           ["EXEC"]])
        harness.wait_for("it listens", lambda: c.command("PUBSUB", "NUMSUB", "news")[1] == 1)
        place = worker_of(c, number)
        assert place == 1, place
        died = int(server.info("stats")["process_restarts"])
        process = server.info("processes")["worker%d" % place]
        os.kill(int(process.split("pid=")[1].split(",")[0]), signal.SIGKILL)
        harness.wait_for("a successor",
                         lambda: int(server.info("stats")["process_restarts"]) > died)
        began = time.monotonic()
        assert c.command("SUNIONSTORE", "union", "set") == ELEMENTS
        # A command that finds no offload worker waits for 10 s.
        harness.assert_within(9, time.monotonic() - began, "SUNIONSTORE")


def other_keys_are_sorted_by(server):
    """SORT finds out in the middle that it needs more shards, and begins anew. It ends, though
    somebody writes to its key all the time."""
    def write(c, _):
        c.pipeline([["PERSIST", "set"]] * 8)

    with harness.Beside(server, write), server.connect() as c:
        assert len(c.command("SORT", "set", "BY", "none:*", "GET", "#", "GET", "none:*", "LIMIT", 0,
                             10)) == 20


def a_client_can_be_found(server):
    """And closed, while his script runs elsewhere: who closes him waits for that, or is told so."""
    with server.connect() as client, server.connect() as other:
        assert other.command("CONFIG", "SET", "busy-reply-threshold", 500) == "OK"
        number = client.command("CLIENT", "ID")
        client.send("EVAL", "while true do end", 0)
        harness.wait_for("the offload worker", lambda: b" worker=" in (
            line := other.command("CLIENT", "LIST", "ID", number)) and b" worker=0" not in line)
        pid = workers.of(other, worker_of(other, number))[0]
        before = harness.busy_s([pid])
        harness.wait_for("the script runs", lambda: harness.busy_s([pid]) > before + 0.025)
        assert other.command("CLIENT", "KILL", "ID", number).text.startswith("BUSY ")
        assert other.command("SCRIPT", "KILL") == "OK"
        client.read_to_end()  # it ends, with what the script has answered or without


def arm_offload_worker(server, point):
    """EXEC runs there, and has it die at so many stores from now on. That may be at once, and what
    EXEC administers is not done twice: this connection may end."""
    with server.connect() as c, contextlib.suppress(EOFError, ConnectionError):
        c.pipeline([["MULTI"], ["SUNIONSTORE", "union", "set"], ["DEBUG", "CRASH-POINT", point],
                    ["EXEC"]])


def counts_once(server, point, where):
    """A client's long write, while somebody dies there."""
    with server.connect() as c:
        assert c.command("SET", "n", 0) == "OK"
        if where == "worker":
            assert c.command("DEBUG", "CRASH-POINT", point) == "OK"
        else:
            arm_offload_worker(server, point)
        replies = c.pipeline([
            ["INCR", "n"], ["MULTI"], ["INCR", "n"], ["SUNIONSTORE", "union", "set", "few"],
            ["EXEC"], ["INCR", "n"], ["SCARD", "union"],
        ])
        assert replies == [1, "OK", "QUEUED", "QUEUED", [2, ELEMENTS + 1], 3, ELEMENTS + 1], replies


def deaths_lose_nothing(server, step, points):
    for where in ("worker", "offload worker"):
        before = int(server.info("stats")["process_restarts"])
        for point in range(1, points, step):
            try:
                counts_once(server, point, where)
            except (AssertionError, EOFError, ConnectionError) as e:
                raise AssertionError("death of the %s at store %d: %r" % (where, point, e)) from e
        deaths = int(server.info("stats")["process_restarts"]) - before
        print("%d deaths of the %s: nothing was lost" % (deaths, where))
        assert deaths > 0, where


def administration_goes_on(server):
    """It waits for all workers, but not for those whose places are empty."""
    assert [k for k in server.info("processes") if k.startswith("worker")] == ["worker0"]
    assert server.command("ACL", "SETUSER", "u", "on") == "OK"
    assert server.command("ACL", "DELUSER", "u") == 1


def can_die(server):
    answer = server.command("DEBUG", "CRASH-POINT", 0)
    return answer == "OK"


def main():
    asked = int(sys.argv[1]) if len(sys.argv) > 1 else 0
    with harness.Kvstash("--enable-debug-command", "yes", workers=1, region_size=1 << 29) as server:
        administration_goes_on(server)
        fill(server)
        workers.have_offload_worker(server, 1, *LONG["SORT"])
        others_go_on(server, False)
        others_go_on(server, True)
        requests_keep_their_order(server.connect)
        some_stay(server)
        held_back_stay(server)
        all_is_sent_first(server)
        what_came_runs(server)
        workers.have_offload_worker(server, 1, *LONG["SORT"])
        a_client_can_be_found(server)
        other_keys_are_sorted_by(server)
        if can_die(server):
            deaths_lose_nothing(server, 1 if asked else STEP, asked or 300)
    with harness.Kvstash("--offload-workers", "1", workers=1) as server:
        fill(server)
        workers.have_offload_worker(server, 1, *LONG["SORT"])
        a_listener_takes_no_place(server)


harness.run(main)
