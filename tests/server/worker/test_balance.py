#!/usr/bin/python3
"""With `worker-balance even`, new connections go to the worker with the fewest, one by one and in a crowd, over TCP and the unix socket; the clients of a dead worker
stay with its successor. A connection on its way to a worker that stops or dies is served all the same."""
import os
import signal
import socket
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

WORKERS = 4


def per_worker(server):
    lines = server.command("CLIENT", "LIST").decode().splitlines()
    found = [int(line.split("worker=")[1].split()[0]) for line in lines]
    return [found.count(w) for w in range(WORKERS)]


def check_even(counts):
    """A quarter more than the fewest is even; the one who counts is a client, too."""
    assert max(counts) <= min(counts) * 5 // 4 + 2, counts


def one_by_one(server, **where):
    harness.wait_for("earlier clients have left", lambda: sum(per_worker(server)) <= 1)
    many = []
    for _ in range(10 * WORKERS):
        many.append(harness.Connection(**where))
        assert many[-1].command("PING") == "PONG"
    check_even(per_worker(server))
    return many


def a_crowd(server):
    """All are in the queues before anybody speaks."""
    many = [socket.create_connection(("127.0.0.1", server.port)) for _ in range(400)]
    for s in many:
        s.sendall(b"PING\r\n")
    for s in many:
        assert s.recv(100) == b"+PONG\r\n"
    counts = per_worker(server)
    assert sum(counts) >= 400 and max(counts) <= 150, counts  # they were taken at the same time, each worker its own
    for s in many:
        s.close()


def stay_after_a_death(server):
    many = one_by_one(server, port=server.port)
    for worker in range(WORKERS):
        gone = [c for c in many if server.worker_of(c) == worker]
        pid = int(server.info("processes")["worker%d" % worker].split("pid=")[1].split(",")[0])
        os.kill(pid, signal.SIGKILL)
        for c in gone:
            assert server.worker_of(c) == worker
        for c in many:
            assert c.command("PING") == "PONG"
        check_even(per_worker(server))
    for c in many:
        c.close()


def on_the_way_to_a_stopped_one(server, then):
    """Worker 0 has no clients, and has just stopped: what others accept is handed to it."""
    held = [c for c in one_by_one(server, port=server.port) if server.worker_of(c) != 0 or c.close()]
    pid = int(server.info("processes")["worker0"].split("pid=")[1].split(",")[0])
    harness.wait_for("worker 0 has none", lambda: per_worker(server)[0] <= 1)
    harness.suspend(pid)
    many = [server.connect(greets=False) for _ in range(16)]
    for c in many:
        c.send("PING")
    time.sleep(0.05)
    if then:
        os.kill(pid, then)
    for c in many:
        assert c.read() == "PONG"
    if not then:
        os.kill(pid, signal.SIGCONT)
    for c in held + many:
        c.close()


def main():
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "s")
        with harness.Kvstash("--unixsocket", path, "--worker-balance", "even", workers=WORKERS) as server:
            for where in ({"port": server.port}, {"path": path}):
                for c in one_by_one(server, **where):
                    c.close()
            a_crowd(server)
            stay_after_a_death(server)
            on_the_way_to_a_stopped_one(server, signal.SIGKILL)
            on_the_way_to_a_stopped_one(server, None)


harness.run(main)
