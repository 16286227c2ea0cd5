#!/usr/bin/python3
"""test_upgrade_limits.py - an upgrade's time limit grows with the region, and the way back leaves
no process of the new program behind, and keeps a client with a large request."""
import contextlib
import fcntl
import os
import shutil
import signal
import sys
import tempfile
import time
from unittest import mock

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import crashes  # noqa: E402
import harness  # noqa: E402
import preload  # noqa: E402
import successor  # noqa: E402
import workers  # noqa: E402

GB = 1 << 30
# While there is a way back, the alarm comes as soon as the master has forked its second child.
ALARM_IN_FORK = r"""
#include <dlfcn.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
long syscall(long n, long a, long b, long c, long d, long e, long f) {
    static long (*real)(long, ...);
    static int forks;
    struct sigaction alarm;
    if (!real)
        real = dlsym(RTLD_NEXT, "syscall");
    long pid = real(n, a, b, c, d, e, f);
    if (n != SYS_clone || pid <= 0 || ++forks != 2)
        return pid;
    sigaction(SIGALRM, NULL, &alarm);
    if (alarm.sa_handler != SIG_DFL) {
        FILE *file = fopen(getenv("FORKED"), "w");
        fprintf(file, "%ld", pid);
        fclose(file);
        raise(SIGALRM);
    }
    return pid;
}
"""
SLOW_KILLS = r"""
#include <sys/syscall.h>
#include <unistd.h>
int kill(int pid, int number) {
    if (number == 9)
        usleep(100000);
    return syscall(SYS_kill, pid, number);
}
"""


@contextlib.contextmanager
def server_with(source, folder, **more):
    shim = os.path.join(folder, "shim.so")
    preload.build(shim, text=source)
    with mock.patch.dict(os.environ, LD_PRELOAD=shim, FORKED=os.path.join(folder, "forked")):
        with successor.Upgradable(**more) as server:
            yield server


def no_child_survives(server, folder):
    server.process.send_signal(signal.SIGUSR2)
    server.says("it was not ready within 10 seconds")
    with open(os.path.join(folder, "forked"), encoding="ascii") as f:
        assert harness.is_gone(int(f.read()))
    server.says(harness.READY, 2)


def the_limit_grows(server):
    if shutil.disk_usage(server.region).free < 2 * GB:
        print("skipped: there is no room for a region of 1 GB")
        return
    with open(server.region, "r+b") as region:
        os.posix_fallocate(region.fileno(), 0, GB + GB // 8)
    server.process.send_signal(signal.SIGUSR2)
    server.says("it was not ready within 11 seconds")
    server.says(harness.READY, 3)


def a_large_request_comes_back(folder):
    program, value = os.path.join(folder, "next"), os.urandom(20 << 20)
    successor.make(program, handover_end="crash")  # its workers have taken the clients by then
    request = harness.encode("ECHO", value)
    with successor.Upgradable() as server, server.connect() as c:
        c.send_raw(request[:-9])
        crashes.expect(successor.CRASH, server.process.pid)
        server.replace(program)
        server.process.send_signal(signal.SIGUSR2)
        server.says("did not take over: it crashed")
        c.send_raw(request[-9:])
        assert c.read() == value


def the_old_standby_takes_no_client(folder):
    """It has time for that if the master is slow between two kills."""
    request = harness.encode("EXISTS", bytes(20 << 20))
    with server_with(SLOW_KILLS, folder, workers=1) as server, server.connect() as c:
        c.send_raw(request[:-9])
        time.sleep(0.6)  # a standby that was faster than the worker watches it after half a second
        server.upgrade(harness.KVSTASH)
        c.send_raw(request[-9:])
        assert c.read() == 0
        before_exec = server.read_log().rpartition(" starts, PID")[0]
        assert "connections from its predecessor" not in before_exec


def a_shutdown_ends_the_wait_for_a_worker():
    with successor.Upgradable(check=False) as server:
        pid = workers.pid_by_name(server, 1)
        harness.stop_at_rest(pid)
        server.process.send_signal(signal.SIGUSR2)
        server.says("checking whether")
        time.sleep(0.5)  # to let the rehearsal pass
        server.process.terminate()
        server.says("received SIGTERM")
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGCONT)
        assert server.wait_end() == 0


def a_slow_start_outlasts_a_spare_worker():
    """The test holds the persister's lock, as the old persister of a large region does."""
    with successor.Upgradable() as server:
        assert server.command("CONFIG", "SET", "workers", 1) == "OK"
        with open(os.path.join(server.dir, "persister.lock"), "rb") as lock:
            program = os.path.join(server.dir, "next")
            successor.make(program, children_init="hang")
            server.replace(program)
            server.process.send_signal(signal.SIGUSR2)
            server.says("found and recovered")
            fcntl.flock(lock, fcntl.LOCK_EX)
            server.process.send_signal(signal.SIGALRM)
            server.says("waiting for the previous persister")
            harness.wait_for("its exit", lambda: not workers.pid_by_name(server, 1))
        server.says(harness.READY, 2)


def main():
    with tempfile.TemporaryDirectory() as folder:
        with server_with(ALARM_IN_FORK, folder, region_size=2 * GB) as server:
            harness.case(no_child_survives, server, folder)
            harness.case(the_limit_grows, server)
        harness.case(a_large_request_comes_back, folder)
        harness.case(the_old_standby_takes_no_client, folder)
    harness.case(a_slow_start_outlasts_a_spare_worker)
    harness.case(a_shutdown_ends_the_wait_for_a_worker)


harness.run(main)
