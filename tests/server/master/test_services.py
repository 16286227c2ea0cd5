#!/usr/bin/python3
"""test_services.py - what supervisors do to a server: filters of system calls that kill or refuse,
readiness told to a socket, logs that are
rotated, ends that must come, containers whose shared memory goes with them."""
import contextlib
import os
import platform
import re
import signal
import socket
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import filters  # noqa: E402
import crashes  # noqa: E402
import harness  # noqa: E402
import tls_parts  # noqa: E402
from filters import filtered  # noqa: E402


def luxuries_that_kill():
    """As with SystemCallFilter=~@resources, which ends whoever calls: the server does without."""
    with filtered(
        filters.KILL, "sched_setattr", "setrlimit", "sched_yield", "io_uring_setup", "futex_waitv"
    ):
        with harness.Kvstash(saves=True) as server:
            assert server.command("SET", "a", "1") == "OK" == server.command("SAVE")
            server.expect_logged("sched_setattr", since=0)
            assert "killed by signal" not in server.read_log()


def luxuries_that_are_refused():
    """Podman says EPERM to what it does not know: nobody spins."""
    with filtered(filters.REFUSE, "sched_setattr", "io_uring_setup", "futex_waitv"):
        with harness.Kvstash() as server:
            before = server.busy_s()
            time.sleep(2)
            used = server.busy_s() - before
            assert used < 0.6, "%.1f s of 2 s" % used


def necessities_that_kill():
    """Without the persister there is no server: it says so and ends, in bounded time."""
    crashes.expect("Bad system call", times=30)
    with filtered(filters.KILL, "faccessat2"):  # only the persister calls it
        server = harness.Kvstash()
        server.port = harness.free_port()
        done = subprocess.run(
            server.arguments(),
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            timeout=60,
            check=False,
        )
        said = done.stdout.decode()
        assert (
            done.returncode == 1 and "SIGSYS" in said and said.count("killed by signal 31") < 30
        ), said[-2000:]
        server.discard()


def readiness():
    """systemd hears when the server is ready, reloads and ends."""
    path = "/tmp/kvstash-test-notify-%d" % os.getpid()
    heard = []
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as told:
        told.bind(path)
        told.settimeout(10)
        os.environ["NOTIFY_SOCKET"] = path
        try:
            with harness.Kvstash("--supervised", "auto") as server:
                heard.append(told.recv(1000).decode())
                assert (
                    "READY=1\n" in heard[0] and "MAINPID=%d\n" % server.process.pid in heard[0]
                ), heard
                server.process.send_signal(signal.SIGHUP)
                heard += [told.recv(1000).decode(), told.recv(1000).decode()]
                assert "RELOADING=1\n" in heard[1] and "READY=1\n" in heard[2], heard
            assert "STOPPING=1\n" in told.recv(1000).decode()
        finally:
            del os.environ["NOTIFY_SOCKET"]
            os.unlink(path)


def rotated_logs():
    """By a signal, or by none; nobody keeps the old file, and what CONFIG SET changed stays."""
    with harness.Kvstash() as server:
        log = os.path.join(server.dir, "kvstash.log")
        server.stop()
        server.options = ["--logfile", log]
        server.begun = 0
        server.read_log = lambda: open(log, encoding="utf-8").read() if os.path.exists(log) else ""
        server.start()
        server.command("CONFIG", "SET", "timeout", "77")
        os.rename(log, log + ".1")
        server.process.send_signal(signal.SIGUSR1)
        harness.wait_for("a new file", lambda: os.path.exists(log))
        os.rename(log, log + ".2")
        server.command("SAVE")  # logs a line
        harness.wait_for("another one", lambda: os.path.exists(log) and os.path.getsize(log))
        for pid in [server.process.pid] + harness.children_of(server.process.pid):
            held = []
            for fd in os.listdir("/proc/%d/fd" % pid):
                with contextlib.suppress(FileNotFoundError):  # it was open for a moment
                    held.append(os.readlink("/proc/%d/fd/%s" % (pid, fd)))
            assert not [h for h in held if re.search(r"kvstash\.log\.\d", h)], (pid, held)
        assert server.command("CONFIG", "GET", "timeout")[1] == b"77"


def lost_region():
    """A container that was killed took its /dev/shm with it."""
    with harness.Kvstash() as server:
        server.command("SET", "a", "1")
        server.kill_everything()
        os.unlink(server.region)
        server.start()
        server.expect_logged("its region %s is gone" % server.region, server.begun)
        server.stop()
        server.start()
        assert "is gone" not in server.read_log()[server.begun:]


def titles():
    """ps tells which process is what, and shows no password."""
    with harness.Kvstash("--requirepass", "secret", check=False) as server:

        def titles_now():
            found = []
            for pid in [server.process.pid] + harness.children_of(server.process.pid):
                with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(
                    "/proc/%d/cmdline" % pid, "rb"
                ) as f:
                    found.append(f.read().rstrip(b"\0").decode())
            return found

        for what in ("worker 0", "worker 1", "housekeeper", "persister", "standby"):
            harness.wait_for(
                "one %s" % what, lambda w=what: sum(w in s for s in titles_now()) == 1
            )
        shown = titles_now()
        assert shown[0] == "kvstash *:%d" % server.port and not [
            s for s in shown if "secret" in s
        ], shown
        ca = tls_parts.Authority(os.path.join(server.dir, "ca"))
        ca.issue("server")
        port = harness.free_port()
        template = ("--proc-title-template", "{title} {port} {tls-port}")
        with harness.Kvstash(*ca.options(port), *template) as encrypted:
            with open("/proc/%d/cmdline" % encrypted.process.pid, "rb") as f:
                title = f.read().rstrip(b"\0").decode()
            assert title == "kvstash %d %d" % (encrypted.port, port), title


def main():
    parts = [readiness, rotated_logs, lost_region, titles]
    if platform.machine() == "x86_64":
        parts = [luxuries_that_kill, luxuries_that_are_refused, necessities_that_kill] + parts
    for part in parts:
        part()
        print(part.__name__)


harness.run(main)
