#!/usr/bin/python3
"""What a worker's successor must not do with the clients that it takes over: serve one that was to
be closed, run for ever what kills workers, forget what a request did to the session, or send a
reply that nobody has confirmed."""
import contextlib
import itertools
import os
import select
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import seeds  # noqa: E402
import replica_pair as pair  # noqa: E402
import workers  # noqa: E402

STEP = 4  # stores from one death to the next, at most
DEATHS = 5  # more than one request may cause


def end_worker(server, worker):
    """Returns when another process has its place."""
    pid = workers.pid_by_name(server, worker)
    os.kill(pid, signal.SIGKILL)
    harness.wait_for("its successor",
                     lambda: workers.pid_by_name(server, worker) not in (None, pid))


def connect_two(server, to_one):
    """Two connections with one worker, or with one each."""
    server.spread_clients()
    first = server.connect()
    while True:
        other = server.connect()
        if (server.worker_of(other) == server.worker_of(first)) == to_one:
            return first, other


def killed_client_is_closed(server):
    """Though his worker had no time to do it."""
    admin, client = connect_two(server, False)
    number, worker = client.command("CLIENT", "ID"), server.worker_of(client)
    # CLIENT KILL waits for the end of a turn
    harness.stop_at_rest(workers.pid_by_name(server, worker))
    assert admin.command("CLIENT", "KILL", "ID", number) == 1
    end_worker(server, worker)
    assert client.read_to_end() == b""


def is_busy(connection):
    answer = connection.command("GET", "a")
    return isinstance(answer, harness.Error) and answer.text.startswith("BUSY")


def is_heard(connection):
    """There is an answer, or it was closed."""
    return bool(select.select([connection.sock], [], [], 0)[0])


def endless_script_ends(server):
    """After some deaths, also while others are answered beside it."""
    assert server.command("CONFIG", "SET", "busy-reply-threshold", 10) == "OK"
    client, other = connect_two(server, True)
    worker = server.worker_of(client)
    assert client.command("CLIENT", "TRACKING", "on") == "OK"  # so its script does not move
    client.send("EVAL", "while true do end", 0)
    for _ in range(DEATHS):
        harness.wait_for("the script, or its end", lambda: is_busy(other) or is_heard(client))
        if is_heard(client):
            break
        end_worker(server, worker)
    assert client.read_to_end() == b""
    assert not is_busy(other)


def unconfirmed_reply_is_not_sent(server):
    """By who follows another server when he takes the client over."""
    admin, client = connect_two(server, False)
    assert client.command("CLIENT", "WRITE-QUORUM", 2) == "OK"
    worker = server.worker_of(client)
    client.send("SET", "unconfirmed", 1)
    harness.wait_for("the write", lambda: admin.command("EXISTS", "unconfirmed") == 1)
    harness.stop_at_rest(workers.pid_by_name(server, worker))
    assert admin.command("REPLICAOF", "127.0.0.1", 1) == "OK"
    end_worker(server, worker)
    assert client.read_to_end() == b""
    assert admin.command("REPLICAOF", "NO", "ONE") == "OK"


def waiting_client_asks_for_no_other_data(server):
    """An element has been moved for it, and there is another one."""
    admin, client = connect_two(server, False)
    worker = server.worker_of(client)
    client.send("BLMOVE", "from", "to", "LEFT", "LEFT", 0)
    harness.wait_for("it waits", lambda: server.info("clients")["blocked_clients"] == "1")
    harness.stop_at_rest(workers.pid_by_name(server, worker))
    assert admin.command("RPUSH", "from", "first", "second") == 2
    end_worker(server, worker)
    assert client.read_to_end() == b""
    assert admin.command("LRANGE", "to", 0, -1) == [b"first"]


def transactions_stay_open(server):
    """After any request in MULTI, a client whose worker dies is in the same state as its twin."""
    def begin(request):
        c = server.connect()
        c.pipeline([["MULTI"], request])
        return c

    def state(c):
        with c:
            return str(c.pipeline([["PING"], ["DISCARD"]]))

    names = sorted({name.split(b"|")[0] for name in server.command("COMMAND", "LIST")} - {b"quit"})
    for arguments in [], ["key"]:
        expected = [state(begin([name, *arguments])) for name in names]
        connections = [begin([name, *arguments]) for name in names]
        for worker in range(server.workers):
            end_worker(server, worker)
        for name, c, twin in zip(names, connections, expected):
            assert state(c) == twin, (name, arguments)


BATCH = [
    ["MULTI"], ["SELECT", 1], ["INCR", "n"], ["EXEC"], ["INCR", "n"], ["SELECT", 0],
    ["CLIENT", "REPLY", "SKIP"], ["INCR", "skipped"], ["PING"],
]
ANSWERS = ["OK", "QUEUED", "QUEUED", ["OK", 1], 2, "OK", "PONG"]


def sessions_are_what_requests_made_them(server):
    """Wherever the worker dies: a client is served as before, or closed."""
    rng, point, deaths, closed = seeds.generator(), 0, 0, 0
    while True:
        point += rng.randint(1, STEP)
        server.command("FLUSHALL")
        c = server.connect()
        worker = server.worker_of(c)
        before = workers.of(c, worker)
        assert c.command("DEBUG", "CRASH-POINT", point) == "OK"
        c.send_raw(b"".join(harness.encode(*request) for request in BATCH))
        try:
            answers = [c.read() for _ in ANSWERS]
            assert answers == ANSWERS, (point, answers)
            assert server.command("GET", "skipped") == b"1", point
        except (EOFError, ConnectionError):
            closed += 1
        with contextlib.suppress(EOFError, ConnectionError):  # it may die at this command
            if c.command("DEBUG", "CRASH-POINT", 0) == "OK" and workers.of(c, worker) == before:
                break
        deaths += 1
    print("%d deaths at stores, %d connections closed" % (deaths, closed))
    assert closed <= deaths // 2


def refused_watch_is_no_exec(server):
    """It is the only other command that commits in MULTI. The worker dies at each store."""
    for point in itertools.count(1):
        with server.connect() as c:
            worker = server.worker_of(c)
            before = workers.of(c, worker)
            assert c.command("DEBUG", "CRASH-POINT", point) == "OK"
            answers = c.pipeline([["MULTI"], ["WATCH", "key"], ["PING"], ["DISCARD"]])
            assert answers[2:] == ["QUEUED", "OK"], (point, answers)
            with contextlib.suppress(EOFError, ConnectionError):  # it may die at this command
                if c.command("DEBUG", "CRASH-POINT", 0) == "OK" and workers.of(c, worker) == before:
                    return


def clients_wait_for_memory(server):
    """The successor needs some for their records, and the housekeeper has not added it yet."""
    admin, client = connect_two(server, False)
    housekeeper = pair.pids(server)["housekeeper"]
    harness.suspend(housekeeper)
    admin.send("DEBUG", "POPULATE", 300000, "key", 100)
    assert not select.select([admin.sock], [], [], 1)[0], "there was enough memory"
    end_worker(server, server.worker_of(client))
    time.sleep(0.1)  # the successor is at its work
    os.kill(housekeeper, signal.SIGCONT)
    assert client.command("PING") == "PONG"
    assert admin.read() == "OK" == admin.command("FLUSHALL")


def questions_of_administrators_are_asked_again(server):
    """Exporters and dashboards ask them all the time. The worker dies amid thousands."""
    questions = ("CLIENT LIST ID 999999", "CONFIG GET *none*", "SLOWLOG GET 0", "SLOWLOG LEN",
                 "COMMANDLOG GET 0 slow", "COMMANDLOG LEN slow", "LATENCY HISTORY none",
                 "LATENCY LATEST", "LATENCY HISTOGRAM none", "LATENCY GRAPH none", "MODULE LIST",
                 "ACL USERS", "ACL GETUSER none", "ACL DRYRUN default PING")
    requests = [question.split() for question in questions] * 1000
    with server.connect() as c:
        worker = server.worker_of(c)
        for _ in range(DEATHS):
            pid = workers.pid_by_name(server, worker)
            c.send_raw(b"".join(harness.encode(*request) for request in requests))
            assert c.read() == b""
            os.kill(pid, signal.SIGKILL)
            for _ in requests[1:]:
                c.read()
            harness.wait_for("its end", lambda: harness.is_gone(pid))
            assert c.command("PING") == "PONG"


def main():
    with harness.Kvstash() as server:
        if "does not let processes share" in server.read_log():
            raise harness.Skip("here connections end with their worker: the log says why")
        killed_client_is_closed(server)
        endless_script_ends(server)
        unconfirmed_reply_is_not_sent(server)
        waiting_client_asks_for_no_other_data(server)
        clients_wait_for_memory(server)
        transactions_stay_open(server)
        questions_of_administrators_are_asked_again(server)
        if server.command("DEBUG", "CRASH-POINT", 0) == "OK":
            sessions_are_what_requests_made_them(server)
            refused_watch_is_no_exec(server)


harness.run(main)
