#!/usr/bin/python3
"""test_doze.py - an idle server wakes seldom, and nothing is late for it (runtime/server/doze.h).

The test counts wake-ups in /proc, because a request would end the doze. Cases about the time of
an event advance the server's clock themselves."""
import concurrent.futures
import contextlib
import os
import signal
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import aof_server  # noqa: E402
import crashes  # noqa: E402
import harness  # noqa: E402
import other_machine  # noqa: E402
import stepped_clock  # noqa: E402
import workers  # noqa: E402

WINDOW_S = 1.2  # three periods of a doze; twelve of a worker that is awake
DOZING, AWAKE = 4, 9  # wake-ups in a window: at most, and at least
QUIET_S = 3  # an idle server dozes by then
PERIOD_MS = 400  # of a dozing process
SOON_MS = 300  # after its timer; a wake-up until then has another cause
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
        # The housekeeper also trims spans once a second. The persister paces the log.
        wait_for_window("the others doze", pids, lambda n: n.pop("persister") >= AWAKE and
                        n.pop("housekeeper") <= 2 * DOZING and max(n.values()) <= DOZING)
        assert clients[0].command("RPUSH", "queue", "job") == 1
        assert clients[1].read() == [b"queue", b"job"]


@contextlib.contextmanager
def after_timer(server, name):
    """The server dozes, and its clock stands just after the timer of that process. Yields pids."""
    def wakes(process, within_ms):
        seen = server.wakeups(pids[process])
        return server.advance(within_ms, lambda: server.wakeups(pids[process]) > seen)

    pids, asked_ms = pids_of(server), server.now_ms()
    harness.wait_for("a quiet time", lambda: server.now_ms() > asked_ms + 1000 * QUIET_S)
    with server.stopped_clock(pids.values()):
        harness.wait_for("a doze", lambda: not wakes("master", SOON_MS))
        server.advance(PERIOD_MS)  # the others learn of it at their next timer
        harness.wait_for("a long sleep", lambda: not wakes(name, SOON_MS))
        assert wakes(name, PERIOD_MS)
        yield pids


def end_doze(server, pids, request):
    """The clock stands, so only the request can wake the other processes."""
    seen = {name: server.wakeups(pids[name]) for name in ("replicator", "housekeeper")}
    request()
    for name, count in seen.items():
        harness.wait_for(name + " wakes", lambda n=name, c=count: server.wakeups(pids[n]) > c)


def servers_of_a_host_wake_at_different_times():
    """Phases are random: those of nine further servers are all near the first in 4 of 10^6 runs."""
    def phase_ms():
        with stepped_clock.Kvstash(workers=1) as server, after_timer(server, "worker0"):
            return server.now_ms()

    first = phase_ms()
    assert any(50 < (phase_ms() - first) % PERIOD_MS < PERIOD_MS - 50 for _ in range(9))


def a_request_wakes_each_process():
    with stepped_clock.Kvstash() as server, server.connect() as c:
        with after_timer(server, "master") as pids:
            end_doze(server, pids, lambda: c.send("PING"))
        assert c.read() == "PONG"


def a_dozing_persister_sees_other_files_at_once():
    for command in ("cp ../other dump.rdb", "mv ../other dump.rdb",
                    "cd .. && mv data old && mkdir data",
                    "cd .. && mkdir elsewhere && mv data elsewhere && mkdir data"):
        with tempfile.TemporaryDirectory(dir="/dev/shm") as folder:
            os.mkdir(data := folder + "/data")
            with stepped_clock.Kvstash("--dir", data) as server:
                server.command("SAVE")
                os.rename(data + "/dump.rdb", folder + "/other")
                server.command("SET", "a", 1)
                server.command("SAVE")
                with after_timer(server, "persister"):
                    subprocess.run(command, shell=True, cwd=data, check=True)
                    for _ in range(SOON_MS // 100):
                        time.sleep(0.5)  # the clock does not wait for the thread that looks
                        server.advance(100)
                    server.expect_logged("was replaced")


def the_persister_polls_if_it_would_get_no_notice():
    for lacks, command in (("file_notices", "true"), ("", "ln dump.rdb link"),
                           ("", "mv dump.rdb target && ln -s target dump.rdb")):
        with other_machine.Server(other_machine.imitate(lacks=lacks)) as server:
            server.command("SAVE")
            subprocess.run(command, shell=True, cwd=server.dir, check=True)
            pids = pids_of(server)
            wait_for_doze(pids)
            wait_for_window("ten looks a second", pids, lambda n: n["persister"] >= 2 * AWAKE)


def a_hanging_worker_is_noticed_at_its_next_beat():
    """It hangs just before its timer fires, and the master gets no signal."""
    with stepped_clock.Kvstash() as server, after_timer(server, "worker0") as pids:
        server.advance(SOON_MS)
        with workers.hanging(pids["worker0"]), server.connect(greets=False) as c:
            c.send("PING")
            assert server.advance(550 - SOON_MS, lambda: workers.has_answer(c))
            assert c.read() == "PONG"


def the_timeout_counts_from_the_stall():
    """The persister hangs early in a period of the master, after one more turn."""
    options = ["--appendonly", "yes", "--worker-timeout", "2000"]
    with stepped_clock.Kvstash(*options) as server, server.connect() as c:
        with after_timer(server, "master") as pids:
            server.advance(100)
            crashes.expect("killed by the master, made no progress", pids["persister"])
            with workers.hanging(pids["persister"]):
                server.advance(500)
                end_doze(server, pids, lambda: c.send("SET", "a", 1))
                assert server.advance(2200 - 500, lambda: "made no progress" in server.read_log())
        assert c.read() == "OK"
        # An earlier shutdown would leave the write in the region, and exit with status 1.
        harness.wait_for("the successor has written", lambda: aof_server.written(server))


def a_stuck_process_keeps_the_watchdog_awake():
    options = ["--appendonly", "yes", "--appendfsync", "always", "--worker-timeout", "8000"]
    with stepped_clock.Kvstash(*options) as server, server.connect() as c:
        pids = pids_of(server)
        with server.stopped_clock(pids.values()):
            harness.stop_at_rest(pids["persister"])
            c.send("SET", "a", 1)
            server.advance(1000 * QUIET_S)
            seen = server.wakeups(pids["master"])
            server.advance(3 * PERIOD_MS)
            assert server.wakeups(pids["master"]) - seen >= AWAKE
        assert c.read() == "OK" and pids_of(server)["persister"] != pids["persister"]


def a_shutdown_wakes_the_housekeeper():
    with stepped_clock.Kvstash() as server:
        with after_timer(server, "housekeeper") as pids:
            server.process.terminate()
            assert server.advance(SOON_MS, lambda: harness.is_gone(pids["housekeeper"]))
        server.wait_end()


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
    with stepped_clock.Kvstash(workers=1) as server, server.connect() as c:
        with after_timer(server, "worker0") as pids:
            server.advance(SOON_MS)
            end_doze(server, pids, lambda: c.pipeline([["GET", "a"]] * 160))
            server.advance(300)
            assert 90 <= int(server.info("stats")["instantaneous_ops_per_sec"]) <= 110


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
         the_timeout_counts_from_the_stall, a_dozing_persister_sees_other_files_at_once,
         the_persister_polls_if_it_would_get_no_notice)


def main():
    with concurrent.futures.ThreadPoolExecutor(6) as pool:  # the cases mostly sleep
        for case, result in zip(CASES, [pool.submit(case) for case in CASES]):
            try:
                result.result()
                print(case.__name__, flush=True)
            except harness.Skip as reason:
                print("skipped:", reason)


harness.run(main)
