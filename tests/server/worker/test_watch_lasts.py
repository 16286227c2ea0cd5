#!/usr/bin/python3
"""WATCH lasts through a worker's death and an upgrade: EXEC runs if no key has changed, and never
if one has. Every way to change a key is tried before, between and after two such events."""
import itertools
import os
import re
import resource
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import successor  # noqa: E402
import workers  # noqa: E402

LASTING_MAX = 32
EXEC = [("MULTI",), ("INCR", "ran"), ("EXEC",)]
CHANGES = ["SET k v", "APPEND k x", "DEL k", "EXPIRE k 1000", "PEXPIRE k 1", "RENAME k gone",
           "FLUSHDB", "SWAPDB {db} 0", "SET absent v", "SET absent v; DEL absent"]


def kill_worker(server):
    pid = workers.pid_by_name(server, 0)
    os.kill(pid, signal.SIGKILL)
    harness.wait_for("its successor", lambda: workers.pid_by_name(server, 0) not in (None, pid))
    assert server.command("PING") == "PONG"


def upgrade(server):
    """To another build each time, so the control page is made anew."""
    other = os.path.join(server.dir, "next")
    successor.make(other, server.program)
    server.upgrade(other)


def must(c, text):
    replies = c.pipeline([request.split() for request in text.split("; ")])
    assert not any(isinstance(reply, harness.Error) for reply in replies), replies


def runs(c, requests=tuple(EXEC)):
    with c:
        reply = c.pipeline(requests)[-1]
    assert reply is None or isinstance(reply, list), reply
    return reply is not None


def used(server):
    return int(server.info("memory")["used_memory_dataset"])


def only_changes_fail(server, event):
    """Each client has a database of its own. It repeats its WATCH, which must forget no change."""
    cases = list(itertools.product([None, *CHANGES], range(3)))
    clients = [server.connect() for _ in cases]
    for db, c in enumerate(clients, 1):
        must(c, "SELECT %d; FLUSHDB; SET k v; WATCH k; WATCH absent" % db)
    with server.connect() as other:
        for moment in range(3):
            for db, (change, when) in enumerate(cases, 1):
                if change and when == moment:
                    must(other, ("SELECT 0; FLUSHDB; SELECT {db}; " + change).format(db=db))
            if moment < 2:
                event(server)
    for c, (change, when) in zip(clients, cases):
        assert runs(c, [("WATCH", "k", "absent"), *EXEC]) == (change is None), (change, when)


def keys_of_every_worker_count(server):
    """The list grows after the first death, and the second one comes in MULTI."""
    for changed in None, "old", "new":
        c = server.connect()
        must(c, "WATCH old")
        kill_worker(server)
        must(c, "WATCH new; MULTI")
        kill_worker(server)
        if changed:
            server.command("SET", changed, 1)
        assert runs(c, EXEC[1:]) == (changed is None), changed


def a_list_that_outgrows_the_session_fails(server):
    """The saved session must not keep the shorter list, which lacks the last key."""
    fits, outgrows = server.connect(), server.connect()
    for c, count in (fits, LASTING_MAX), (outgrows, LASTING_MAX + 1):
        must(c, "; ".join("WATCH key%d" % n for n in range(count)))
    kill_worker(server)
    server.command("SET", "key%d" % LASTING_MAX, 1)
    assert runs(fits) and not runs(outgrows)


def many_watchers_cost_no_connection(server):
    """Their lists would take all 2,048 pieces that a worker has for long sessions."""
    clients = [server.connect() for _ in range(2200)]
    for c in clients:
        assert c.command("WATCH", *range(20)) == "OK"
    bystander = server.connect()
    must(bystander, "MULTI; INCR ran")
    subscribers = [server.connect() for _ in range(850)]
    for subscriber in subscribers:
        subscriber.command("SUBSCRIBE", "a long name of a channel " * 40)
    kill_worker(server)
    for subscriber in subscribers:
        assert subscriber.command("PING") == [b"pong", b""]
        subscriber.close()
    assert runs(bystander, [("EXEC",)])
    ran = [runs(c) for c in clients]
    assert ran[0] and not ran[-1]


def a_swept_key_stays_changed(server):
    """The housekeeper sweeps at once what a long list has added after a death."""
    c, many = server.connect(), ["many%d" % n for n in range(2000)]
    must(c, "WATCH first")
    kill_worker(server)
    before = used(server)
    assert c.command("WATCH", *many) == "OK"  # the sweep for the first death may take these too
    kill_worker(server)
    harness.wait_for("the sweep", lambda: used(server) < before + 20000)
    server.command("SET", many[7], 1)
    assert not runs(c, [("WATCH", *many), *EXEC])


def a_load_forgets_no_change(server):
    """It removes all observers, as a full sync does. A second WATCH must not start afresh."""
    c = server.connect()
    must(c, "WATCH k; SET k changed; DEBUG RELOAD")
    assert not runs(c, [("WATCH", "k"), *EXEC])


def what_changes_no_key_keeps_the_watch(server):
    """The sweep of a long list shows that the housekeeper has looked at the short ones."""
    swapped, expired = server.connect(), server.connect()
    must(swapped, "SELECT 1; WATCH absent; SWAPDB 1 2")
    must(expired, "DEBUG SET-ACTIVE-EXPIRE 0; SET stale v PX 1")
    time.sleep(0.01)  # for its time to run out
    must(expired, "WATCH stale; GET stale")
    with server.connect() as long:
        before = used(server)
        assert long.command("WATCH", *range(2000)) == "OK" and used(server) > before + 100000
        kill_worker(server)
        harness.wait_for("the sweep", lambda: used(server) < before + 20000)
    assert runs(swapped) and runs(expired)


def a_watch_that_runs_again_sees_no_change(server):
    """It runs out of committed memory halfway, and waits for the housekeeper."""
    def waits_or_answers(client, count):
        def waits():
            return b"allocation:count=%d," % count in asker.command("INFO", "waits")

        harness.wait_for("a wait or a reply", lambda: waits() or workers.has_answer(client))
        return waits()

    pid = int(re.search(r"pid=(\d+)", server.info("processes")["housekeeper"])[1])
    c = server.connect()
    must(c, "CONFIG RESETSTAT; WATCH first")
    with server.connect() as asker, server.connect() as filler:
        harness.suspend(pid)
        try:
            for key in range(400):
                filler.send("SET", "large%d" % key, bytes(1 << 18))
                if waits_or_answers(filler, 1):
                    break
                assert filler.read() == "OK"
            c.send("WATCH", *range(10000))
            assert waits_or_answers(c, 2)
        finally:
            os.kill(pid, signal.SIGCONT)
    assert c.read() == "OK" and runs(c)


def time_runs_out_meanwhile(server):
    c = server.connect()
    must(c, "DEBUG SET-ACTIVE-EXPIRE 0; SET k v PX 500; WATCH k")
    was_there = c.command("PTTL", "k") > 0
    kill_worker(server)
    time.sleep(0.5)
    assert not runs(c) or not was_there


def main():
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with successor.Upgradable("--databases", 64, workers=1) as server:
        if "does not let processes share" in server.read_log():
            raise harness.Skip("here connections end with their worker: the log says why")
        harness.case(only_changes_fail, server, kill_worker)
        harness.case(only_changes_fail, server, upgrade)
        for case in (keys_of_every_worker_count, a_list_that_outgrows_the_session_fails,
                     a_swept_key_stays_changed, a_load_forgets_no_change, time_runs_out_meanwhile,
                     many_watchers_cost_no_connection):
            harness.case(case, server)
    # Nothing else frees memory here, and the master leaves a stopped housekeeper alone.
    with harness.Kvstash("--offload-workers", 0, "--worker-timeout", 60000, workers=1) as server:
        harness.case(what_changes_no_key_keeps_the_watch, server)
        harness.case(a_watch_that_runs_again_sees_no_change, server)


harness.run(main)
