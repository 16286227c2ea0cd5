#!/usr/bin/python3
"""test_large_server.py - many workers, shards, tracked keys or connections make nothing else
dearer, and `workers` can change during a load."""
import contextlib
import os
import pathlib
import re
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402

EVEN = "--worker-balance", "even"


def status(pids, field):
    texts = (pathlib.Path("/proc/%d/status" % pid).read_text() for pid in pids)
    return sum(int(re.search(r"\n%s:\s*(\d+)" % field, text)[1]) for text in texts)


def run_ns(pid):
    return int(pathlib.Path("/proc/%d/schedstat" % pid).read_text().split()[0])


def tracking():
    """Workers 1 and 65 differ only in the word that has their bit."""
    with harness.Kvstash(*EVEN, workers=67, region_size=1 << 30) as server:
        clients, pids = server.connect_all(), pair.pids(server)
        writer, trackers = clients[0], (1, 63, 64, 65)
        for n in trackers:
            clients[n].pipeline([("HELLO", 3), ("CLIENT", "TRACKING", "on")])
            clients[n].pipeline([("EXISTS", *("%d:%d" % (n, i + k) for k in range(100)))
                                 for i in range(0, 20000, 100)])

        def wake_ups(workers, prefix):
            """Beyond those of as many workers that track nothing."""
            ours = [pids["worker%d" % n] for n in workers]
            others = [pids["worker%d" % (n + 2)] for n in range(len(workers))]
            field = "voluntary_ctxt_switches"
            before = status(ours, field) - status(others, field)
            for i in range(500):
                writer.command("SET", "%s:%d" % (prefix, i), 1)
                time.sleep(0.0002)
            return status(ours, field) - status(others, field) - before

        assert wake_ups(trackers, "untracked") < 50
        for n in trackers:
            assert wake_ups(set(trackers) - {n}, n) < 50
            for i in range(500):
                assert clients[n].read() == [b"invalidate", [b"%d:%d" % (n, i)]]
        assert wake_ups(trackers, 65) < 50, "invalidated keys still wake their worker"


def counted_messages_arrive():
    """A subscriber that comes and goes gets exactly the messages whose reply counts it."""
    with harness.Kvstash(*EVEN) as server:
        subscriber, publisher = server.connect_all()
        for prefix in "S", "":
            counted, got = [], []
            for first in range(0, 20000, 50):
                numbers = range(first, first + 50)
                subscriber.command(prefix + "SUBSCRIBE", "c")
                for i in numbers:
                    publisher.send(prefix + "PUBLISH", "c", i)
                    if i == first + 25:
                        subscriber.send(prefix + "UNSUBSCRIBE", "c")
                counted += [i for i in numbers if publisher.read()]
                while (message := subscriber.read())[0].endswith(b"message"):
                    got.append(int(message[2]))
            assert got == counted and got


def quiet_connections():
    with harness.Kvstash(workers=1) as server, contextlib.ExitStack() as stack:
        worker = [pair.pids(server)["worker0"]]
        before = status(worker, "VmPTE")
        clients = [stack.enter_context(server.connect()) for _ in range(600)]
        assert all(c.command("PING") == "PONG" for c in clients)
        assert status(worker, "VmPTE") - before < len(clients), "a page table for each"
        time.sleep(2.5)  # they become idle
        assert clients[300].command("ECHO", "x") == b"x"
        harness.wait_for("CLIENT LIST", lambda: b"cmd=echo" in server.command("CLIENT", "LIST"))
        server.command("CONFIG", "SET", "timeout", 2)
        harness.wait_for("timeouts", lambda: server.info()["connected_clients"] == "1", 10)
        server.command("CONFIG", "SET", "timeout", 0)


def shards_cost_a_load_little():
    """Both servers load at the same time on one processor, because a virtual processor's speed
    can halve from one second to the next."""
    processor = min(os.sched_getaffinity(0))
    with contextlib.ExitStack() as stack:
        clients, persisters = [], []
        for shards in 64, 512:
            server = stack.enter_context(harness.Kvstash("--shards", shards, check=False))
            server.command("DEBUG", "POPULATE", 100000)
            server.command("SAVE")
            clients.append(stack.enter_context(server.connect()))
            persisters.append(pair.pids(server)["persister"])
            os.sched_setaffinity(persisters[-1], {processor})
        before = {pid: run_ns(pid) for pid in persisters}
        for _ in range(3):
            for c in clients:
                c.send("DEBUG", "RELOAD", "NOSAVE")
            assert [c.read() for c in clients] == ["OK", "OK"]
        few, many = (run_ns(pid) - before[pid] for pid in persisters)
    assert many < 2 * few, (few, many)


def workers_change_during_a_load():
    def set_workers(count):
        assert server.command("CONFIG", "SET", "workers", count) == "OK"
        harness.wait_for("%d workers" % count,
                         lambda: sum("worker" in name for name in pair.pids(server)) == count)
        with contextlib.ExitStack() as stack:
            for c in [stack.enter_context(server.connect()) for _ in range(300)]:
                assert b"loading:1" in c.command("INFO", "persistence")

    with harness.Kvstash(workers=5) as server:
        server.command("DEBUG", "POPULATE", 5000)
        server.command("SAVE")
        server.stop()
        server.earlier = len(server.read_log())
        with open(server.log_path, "ab") as log:
            server.process = subprocess.Popen([*server.arguments(), "--key-load-delay", "100000"],
                                              stdout=log, stderr=log)
        harness.wait_for("its workers", lambda: "worker4" in pair.pids(server))
        set_workers(1)
        set_workers(3)
        server.command("CONFIG", "SET", "key-load-delay", 0)
        server.expect_logged(harness.READY)
        assert server.command("DBSIZE") == 5000


def main():
    for case in (tracking, counted_messages_arrive, quiet_connections, shards_cost_a_load_little,
                 workers_change_during_a_load):
        harness.case(case)


harness.run(main)
