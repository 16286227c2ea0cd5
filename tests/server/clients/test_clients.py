#!/usr/bin/python3
"""Clients seen, paused and closed from any worker; what a worker's death leaves of their numbers; MONITOR's order."""
import os
import signal
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import crashes  # noqa: E402
import harness  # noqa: E402
import replica_pair  # noqa: E402
from frozen import frozen  # noqa: E402


def listed(c, *args):
    lines = c.command("CLIENT", "LIST", *args).decode().splitlines()
    return [dict(f.split("=", 1) for f in line.split(" ")) for line in lines]


def clients_of_all_workers(server):
    a, b = server.connect_all()
    server.wait_alone(a, b)
    ids = [a.command("CLIENT", "ID"), b.command("CLIENT", "ID")]
    assert [int(x["id"]) for x in listed(a)] == sorted(ids) and {x["worker"] for x in listed(b)} == {"0", "1"}
    b.command("CLIENT", "SETNAME", "other")
    b.command("SELECT", "5")
    b.command("HELLO", "3")
    other = listed(a, "ID", ids[1])[0]
    assert (other["name"], other["db"], other["resp"], other["cmd"]) == ("other", "5", "3", "hello"), other
    assert listed(a, "TYPE", "pubsub") == [] and len(listed(a, "TYPE", "normal")) == 2
    assert a.command("CLIENT", "KILL", "ID", ids[0]) == 0  # SKIPME
    assert a.command("CLIENT", "KILL", "ID", ids[1]) == 1
    try:
        b.command("PING")
        raise AssertionError("a killed client was served")
    except (EOFError, OSError):
        pass
    c = server.connect()
    c.command("PING")  # it is there
    assert a.command("CLIENT", "KILL", listed(a)[-1]["addr"]) == "OK"
    assert a.command("CLIENT", "KILL", "1.2.3.4:5").text == "ERR No such client"
    assert a.command("CLIENT", "KILL", "ID", a.command("CLIENT", "ID"), "SKIPME", "no") == 1
    for x in (a, b, c):
        x.close()


def kill_means_killed(server):
    """After the answer of CLIENT KILL nothing more of the killed client is done."""
    for _ in range(20):
        a, b = server.connect_all()
        a.command("SET", "n", "0")
        b.send_raw(harness.encode("INCR", "n") * 20000)
        harness.wait_for("it is served", lambda: a.command("GET", "n") != b"0")
        assert a.command("CLIENT", "KILL", "TYPE", "normal") >= 1
        n = a.command("GET", "n")
        time.sleep(0.01)
        assert a.command("GET", "n") == n
        a.close()
        b.close()


def pause(server):
    a, b = server.connect_all()
    a.command("SET", "p", "0")
    assert a.command("CLIENT", "PAUSE", "60000", "WRITE") == "OK"
    assert b.command("GET", "p") == b"0"
    b.send_raw(harness.encode("INCR", "p") + harness.encode("GET", "p"))
    assert a.command("GET", "p") == b"0"
    assert a.command("CLIENT", "UNPAUSE") == "OK"
    assert b.read() == 1 and b.read() == b"1"
    begin = time.monotonic()
    assert a.command("CLIENT", "PAUSE", "400", "WRITE") == "OK"
    assert b.command("SET", "q", "0") == "OK" and time.monotonic() - begin > 0.39
    expired = server.info("stats")["expired_keys"]
    assert a.pipeline([["SET", "short", "x", "PX", "300"], ["CLIENT", "PAUSE", "60000", "WRITE"]]) == ["OK", "OK"]
    time.sleep(0.31)
    assert a.command("GET", "short") is None  # its time was over in the pause
    time.sleep(0.2)
    assert server.info("stats")["expired_keys"] == expired, "nothing changes in a pause"
    b.send("INCR", "p")
    harness.wait_for("it counts as blocked", lambda: server.info("clients")["blocked_clients"] == "1")
    assert a.command("CLIENT", "UNPAUSE") == "OK"
    assert b.read() == 2
    assert server.info("clients")["blocked_clients"] == "0"
    begin = time.monotonic()
    assert a.command("CLIENT", "PAUSE", "300") == "OK"
    assert b.command("PING") == "PONG" and time.monotonic() - begin > 0.29
    begin = time.monotonic()
    assert a.pipeline([["CLIENT", "PAUSE", "300", "WRITE"], ["CLIENT", "PAUSE", "10", "WRITE"], ["INCR", "p"]]) == ["OK", "OK", 3]
    assert time.monotonic() - begin > 0.29  # the later end counts
    assert a.command("CLIENT", "PAUSE", "60000", "WRITE") == "OK"
    said = "#!lua flags=no-writes\nreturn 1"
    assert b.command("EVAL", said, 0) == 1
    assert b.pipeline([["MULTI"], ["EVAL", said, 0], ["EXEC"]])[-1] == [1]
    assert a.command("CLIENT", "UNPAUSE") == "OK"
    for held in (["PFCOUNT", "none"], ["PUBLISH", "none", ""], ["EVAL", "return 0", 0]):  # it may note, tell, write
        begin = time.monotonic()
        assert a.command("CLIENT", "PAUSE", "100", "WRITE") == "OK"
        assert b.command(*held) == 0 and time.monotonic() - begin > 0.09, held
    a.close()
    b.close()


def refusals_begin_and_end_within_a_pipeline(server):
    """Requests like the one before them are not asked everything anew, but for what stands between them."""
    sets, limit = [["SET", "p", "1"]] * 3, ["CONFIG", "SET", "maxmemory"]
    with server.connect() as c:
        replies = c.pipeline(sets + [limit + ["1"]] + sets + [limit + ["0"]] + sets)
        assert replies[:4] == replies[7:] == ["OK"] * 4 and all(r.text.startswith("OOM") for r in replies[4:7]), replies
        begin = time.monotonic()
        assert c.pipeline(sets + [["CLIENT", "PAUSE", "200", "WRITE"]] + sets) == ["OK"] * 7
        assert time.monotonic() - begin > 0.19


def pause_means_paused(server):
    """After the answer of CLIENT PAUSE no worker writes."""
    a, b = server.connect_all()
    for _ in range(20):
        a.command("SET", "n", "0")
        b.send_raw(harness.encode("INCR", "n") * 5000)
        assert a.command("CLIENT", "PAUSE", "10000", "WRITE") == "OK"
        n = a.command("GET", "n")
        time.sleep(0.01)
        assert a.command("GET", "n") == n
        a.command("CLIENT", "UNPAUSE")
        for _ in range(5000):
            b.read()
    a.close()
    b.close()


def monitor_order(server):
    """What two connections on different workers do in turn is shown in that order; what they do at once, completely."""
    a, b = server.connect_all()
    with server.connect() as m:
        assert m.command("MONITOR") == "OK"
        for i in range(500):
            (a, b)[i % 2].command("ECHO", i)
        shown = [int(m.read().rsplit('"', 2)[1]) for _ in range(500)]
        assert shown == list(range(500)), "out of order"

        def run(c, name):
            for _ in range(20):
                c.pipeline([("ECHO", "%s%d" % (name, i)) for i in range(100)])

        threads = [threading.Thread(target=run, args=(c, n)) for c, n in ((a, "a"), (b, "b"))]
        for t in threads:
            t.start()
        shown = [m.read().rsplit('"', 2)[1] for _ in range(4000)]
        for t in threads:
            t.join()
        for name in "ab":
            assert [s for s in shown if s[0] == name] == ["%s%d" % (name, i) for i in range(100)] * 20
    a.close()
    b.close()


def death_of_a_worker(server):
    """A dead worker's clients and monitors are no longer counted; totals stay."""
    a, b = server.connect_all()
    spare, monitor = server.connect_all()
    spare.close()
    assert monitor.command("MONITOR") == "OK"
    before = int(server.info()["total_commands_processed"])
    crashes.expect("worker .*: SIGSEGV$")
    b.send("DEBUG", "SEGFAULT")
    try:
        b.read()
        raise AssertionError("DEBUG SEGFAULT was answered")
    except (EOFError, OSError):
        pass
    harness.wait_for("a new worker", lambda: ",state=up," in server.info("processes")["worker1"] and server.info()["process_restarts"] != "0")
    assert a.command("PING") == "PONG"
    # connections closed above may end a little later
    harness.wait_for("two clients are counted", lambda: len(listed(a)) == 1 and server.info()["connected_clients"] == "2")
    assert int(server.info()["total_commands_processed"]) >= before
    server.expect_logged("crashed by signal: 11")
    for c in (a, b, monitor):
        c.close()


def nobody_waits_for_a_worker_that_stands_still(server):
    """New clients, half of whom the kernel gives to the sleeper's socket, are served by the other worker meanwhile."""
    pid = int(server.info("processes")["worker0"].split("pid=")[1].split(",")[0])
    harness.suspend(pid)
    harness.wait_for("it stands still", lambda: harness.state_of(pid) == "T")
    others = [server.connect(greets=False) for _ in range(40)]
    for c in others:
        c.send_raw(harness.encode("PING"))
    assert [c.read() for c in others] == ["PONG"] * 40
    os.kill(pid, signal.SIGCONT)
    for c in others:
        c.close()


def a_reader_that_waits_in_a_pause_is_not_blocked():
    """INFO waits until the persister has put the last write into the replication stream."""
    with harness.Kvstash() as server, harness.Kvstash() as replica:
        replica_pair.catch_up(replica, server)
        persister = replica_pair.pids(server)["persister"]
        with server.connect() as c:
            with frozen(persister):
                assert c.command("SET", "k", 1) == "OK"
                c.send_raw(harness.encode("CLIENT", "PAUSE", 60000, "WRITE") +
                           harness.encode("INFO", "clients"))
                assert c.read() == "OK"
            assert b"\nblocked_clients:0\r" in c.read()
            assert c.command("CLIENT", "UNPAUSE") == "OK"


def main():
    a_reader_that_waits_in_a_pause_is_not_blocked()
    with harness.Kvstash(workers=2) as server:
        clients_of_all_workers(server)
        kill_means_killed(server)
        pause(server)
        pause_means_paused(server)
        refusals_begin_and_end_within_a_pipeline(server)
        monitor_order(server)
        nobody_waits_for_a_worker_that_stands_still(server)
        death_of_a_worker(server)


harness.run(main)
