#!/usr/bin/python3
"""test_doze.py - an idle server wakes seldom, and nothing is late for it (runtime/server/doze.h).

The test counts wake-ups in /proc, because a request would end the doze."""
import concurrent.futures
import os
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import aof_server  # noqa: E402
import crashes  # noqa: E402
import harness  # noqa: E402
import workers  # noqa: E402

WINDOW_S = 1.2  # three periods of a doze; twelve of a worker that is awake
DOZING, AWAKE = 4, 9  # wake-ups in a window: at most, and at least
QUIET_S = 3  # an idle server dozes by then
SOON_S = 0.3  # from one wake-up of a dozing process; its timer takes 0.4
PATIENCE_S = 90


def pids_of(server):
    lines = server.info("processes").items()
    found = {k: int(v.split("pid=")[1].split(",")[0]) for k, v in lines if "pid=" in v}
    return {name: pid for name, pid in found.items() if pid} | {"master": server.process.pid}


def wakeups(pid):
    with open("/proc/%d/status" % pid, encoding="utf-8") as f:
        return int(f.read().split("\nvoluntary_ctxt_switches:")[1].split()[0])


def wait_for_window(what, pids, holds):
    """Until holds(wake-ups by process) is true of one window."""
    def measure():
        before = {name: wakeups(pid) for name, pid in pids.items()}
        time.sleep(WINDOW_S)
        return holds({name: wakeups(pid) - before[name] for name, pid in pids.items()})
    harness.wait_for(what, measure, PATIENCE_S)


def wait_for_doze(pids):
    names = [name for name in pids if name.startswith(("worker", "master"))]
    wait_for_window("a doze", pids, lambda n: all(n[name] <= DOZING for name in names))


def expect_awake(pids, name):
    time.sleep(QUIET_S)
    wait_for_window(name + " is awake", pids, lambda n: n[name] >= AWAKE)


def it_dozes_beside_idle_clients():
    with harness.Kvstash("--appendonly", "yes") as server:
        pids, clients = pids_of(server), server.connect_all()
        clients[0].command("SET", "session", 1, "EX", 3600)
        clients[1].send("BLPOP", "queue", 0)
        # The housekeeper also trims spans once a second. The persister must go on watching files.
        wait_for_window("the others doze", pids, lambda n: n.pop("persister") >= AWAKE and
                        n.pop("housekeeper") <= 2 * DOZING and max(n.values()) <= DOZING)
        assert clients[0].command("RPUSH", "queue", "job") == 1
        assert clients[1].read() == [b"queue", b"job"]


def wait_for_timer(pids, name):
    """Returns the time until which no further wake-up of that process is due to its timer."""
    wait_for_doze(pids)
    seen = wakeups(pids[name])
    harness.wait_for("its timer", lambda: wakeups(pids[name]) > seen)
    until = time.monotonic() + SOON_S
    time.sleep(0.02)  # it finishes its turn
    return until


def holds_before(until, condition):
    while time.monotonic() < until:
        if condition():
            return time.monotonic() < until
        time.sleep(0.005)
    return False


def servers_of_a_host_wake_at_different_times():
    def phase():
        with harness.Kvstash(workers=1) as server:
            return wait_for_timer(pids_of(server), "worker0")

    first = phase()
    harness.wait_for("another phase", lambda: 0.05 < (phase() - first) % 0.4 < 0.35, PATIENCE_S)


def a_request_wakes_each_process():
    with harness.Kvstash() as server, server.connect() as c:
        pids = pids_of(server)

        def wakes_soon(name):
            until, seen = wait_for_timer(pids, name), wakeups(pids[name])
            assert c.command("PING") == "PONG"
            return holds_before(until, lambda: wakeups(pids[name]) > seen)

        for name in ("replicator", "housekeeper"):
            harness.wait_for(name + " wakes", lambda n=name: wakes_soon(n), PATIENCE_S)


def a_hanging_worker_is_noticed_at_its_next_beat():
    """It hangs just before its timer fires, and the master gets no signal."""
    with harness.Kvstash() as server:
        pids = pids_of(server)

        def is_noticed():
            beat = wait_for_timer(pids, "worker0") - SOON_S
            time.sleep(max(0, beat + SOON_S - time.monotonic()))
            with workers.hanging(pids["worker0"]):
                if not harness.is_in_wait(pids["worker0"]):  # too late: it may hold a lock
                    return False
                with server.connect(greets=False) as c:
                    assert c.command("PING") == "PONG"
                return time.monotonic() - beat < 0.55

        harness.wait_for("another worker accepts", is_noticed, PATIENCE_S)


def the_timeout_counts_from_the_stall():
    """The persister hangs early in a period of the master, after one more turn."""
    def is_killed_on_time():
        with harness.Kvstash("--appendonly", "yes", "--worker-timeout", "2000") as server:
            pids = pids_of(server)
            wait_for_timer(pids, "master")
            time.sleep(0.1)
            crashes.expect("killed by the master, made no progress", pids["persister"])
            with workers.hanging(pids["persister"]):
                began = time.monotonic()
                time.sleep(0.5)
                assert server.command("SET", "a", 1) == "OK"
                server.expect_logged("made no progress")
                took_s = time.monotonic() - began
            # An earlier shutdown would leave the write in the region, and exit with status 1.
            harness.wait_for("the successor has written", lambda: aof_server.written(server))
            return took_s < 2.2

    harness.wait_for("a kill after 2 s", is_killed_on_time, PATIENCE_S)


def a_stuck_process_keeps_the_watchdog_awake():
    options = ["--appendonly", "yes", "--appendfsync", "always", "--worker-timeout", "8000"]
    with harness.Kvstash(*options) as server, server.connect() as c:
        def is_awake():
            pids = pids_of(server)
            harness.stop_at_rest(pids["persister"])
            c.send("SET", "a", 1)
            time.sleep(QUIET_S)
            seen = wakeups(pids["master"])
            time.sleep(WINDOW_S)
            awake = wakeups(pids["master"]) - seen >= AWAKE
            assert c.read() == "OK" and pids_of(server)["persister"] != pids["persister"]
            return awake

        harness.wait_for("the master stays awake", is_awake, PATIENCE_S)


def a_shutdown_wakes_the_housekeeper():
    def ends_soon():
        with harness.Kvstash() as server:
            pids = pids_of(server)
            until = wait_for_timer(pids, "housekeeper")
            server.process.terminate()
            ended = holds_before(until, lambda: harness.is_gone(pids["housekeeper"]))
            server.wait_end()
            return ended

    harness.wait_for("the housekeeper ends", ends_soon, PATIENCE_S)


def an_offload_worker_ends_on_time():
    with harness.Kvstash(workers=1) as server:
        server.command("SADD", "big", *range(30000))
        workers.have_offload_worker(server, 1, "SUNIONSTORE", "union", "big")
        pids = pids_of(server)
        harness.wait_for("its end after 10 s", lambda: harness.is_gone(pids["worker1"]), 30)
        del pids["worker1"]
        wait_for_doze(pids)


def the_housekeeper_wakes_for_each_expiry():
    with harness.Kvstash("--appendonly", "yes") as server, server.connect() as c:
        pids = pids_of(server)
        c.pipeline([["SET", i, 1, "PX", 50 * i] for i in range(1, 20 * (PATIENCE_S + 10))])
        wait_for_window("it is awake in a doze", pids,
                        lambda n: n["worker1"] <= DOZING and n["housekeeper"] >= AWAKE)


def replication_keeps_its_timers():
    with harness.Kvstash() as primary, harness.Kvstash() as replica:
        pids = [pids_of(primary), pids_of(replica)]
        wait_for_doze(pids[0])
        assert replica.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
        harness.wait_for("the link", lambda: replica.info()["master_link_status"] == "up")
        expect_awake(pids[0], "worker1")
        primary.stop()
        expect_awake(pids[1], "worker1")  # it tries to connect
        assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
        wait_for_doze(pids[1])


def short_timers_prevent_it():
    with harness.Kvstash() as server:
        pids = pids_of(server)
        for name, short, usual in ("worker-timeout", 1900, 5000), ("hz", 11, 10):
            wait_for_doze(pids)
            assert server.command("CONFIG", "SET", name, short) == "OK"
            expect_awake(pids, "master")
            assert server.command("CONFIG", "SET", name, usual) == "OK"


def the_rate_of_a_burst_is_right():
    """INFO's rate is the mean of 1.6 s. The burst comes just before a timer of the doze."""
    with harness.Kvstash(workers=1) as server, server.connect() as c:
        pids = pids_of(server)

        def is_right():
            time.sleep(max(0, wait_for_timer(pids, "worker0") - time.monotonic()))
            c.pipeline([["GET", "a"]] * 160)
            time.sleep(0.3)
            return 90 <= int(server.info("stats")["instantaneous_ops_per_sec"]) <= 110

        harness.wait_for("100 a second", is_right, PATIENCE_S)


def timeouts_and_save_points_pass():
    with harness.Kvstash("--timeout", "6", "--save", "5 1") as server:
        clients = [server.connect() for _ in range(50)]
        assert server.command("SET", "a", 1) == "OK"
        wait_for_doze(pids_of(server))
        assert all(c.read_to_end() == b"" for c in clients)
        harness.wait_for("the save", lambda: os.path.exists(os.path.join(server.dir, "dump.rdb")))


def stops_and_deaths_are_noticed():
    with harness.Kvstash() as server, server.connect() as c:
        assert c.command("SET", "a", 1) == "OK"
        pids = pids_of(server)
        wait_for_doze(pids)
        harness.stop_at_rest(pids["worker0"])  # the kernel gives it all new connections
        assert server.command("GET", "a") == b"1"
        os.kill(pids["worker0"], signal.SIGKILL)
        assert c.command("INCR", "a") == 2
        harness.wait_for("a successor", lambda: pids_of(server)["worker0"] != pids["worker0"])
        wait_for_doze(pids_of(server))
        server.kill_everything()
        server.start()
        assert server.command("GET", "a") == b"2"
        wait_for_doze(pids_of(server))


CASES = (servers_of_a_host_wake_at_different_times, the_rate_of_a_burst_is_right,
         a_request_wakes_each_process, replication_keeps_its_timers, stops_and_deaths_are_noticed,
         it_dozes_beside_idle_clients, the_housekeeper_wakes_for_each_expiry,
         short_timers_prevent_it, timeouts_and_save_points_pass,
         a_hanging_worker_is_noticed_at_its_next_beat, a_shutdown_wakes_the_housekeeper,
         an_offload_worker_ends_on_time, a_stuck_process_keeps_the_watchdog_awake,
         the_timeout_counts_from_the_stall)


def main():
    with concurrent.futures.ThreadPoolExecutor(6) as pool:  # the cases mostly sleep
        for case, result in zip(CASES, [pool.submit(case) for case in CASES]):
            try:
                result.result()
                print(case.__name__, flush=True)
            except harness.Skip as reason:
                print("skipped:", reason)


harness.run(main)
