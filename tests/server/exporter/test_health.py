#!/usr/bin/python3
"""test_health.py - the container's health check finds the server wherever it was told to listen,
takes any answer for one, and sees who does not answer."""
import contextlib
import os
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import tls_parts  # noqa: E402

CHECK = os.path.join(harness.TOP, "packaging", "container", "health.sh")
OTHER = "::1" if os.path.exists("/proc/net/if_inet6") else "127.0.0.2"


def health(pid):
    """The exit status, and what was said."""
    path = os.path.dirname(os.path.abspath(harness.KVSTASH)) + ":" + os.environ["PATH"]
    done = subprocess.run(
        ["bash", CHECK, str(pid)],
        env={"PATH": path},
        timeout=harness.REPLY_S,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        check=False,
    )
    return done.returncode, done.stdout.decode()


@contextlib.contextmanager
def served(directory, *options):
    """A server that is ready; its id."""
    pid_file, region = os.path.join(directory, "pid"), os.path.join(directory, "region")
    place = ["--dir", directory, "--region", region, "--region-size", "128mb", "--save", ""]
    background = ["--daemonize", "yes", "--pidfile", pid_file, "--workers", "1"]
    subprocess.run(
        [harness.KVSTASH, *place, *background, *options], timeout=harness.START_S, check=True
    )
    with open(pid_file, encoding="ascii") as f:
        pid = int(f.read())
    try:
        yield pid
    finally:
        os.kill(pid, signal.SIGTERM)
        harness.wait_for("its end", lambda: harness.is_gone(pid))


def silent(pid):
    """Nobody answers, though the kernel takes connections."""
    everybody = [pid] + harness.children_of(pid)
    for process in everybody:
        harness.suspend(process)
    try:
        assert health(pid)[0] == 1
    finally:
        for process in reversed(everybody):
            os.kill(process, signal.SIGCONT)


def main():
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as directory:
        authority = tls_parts.Authority(os.path.join(directory, "tls"))
        authority.issue("server")
        socket = os.path.join(directory, "socket")
        port = str(harness.free_port())
        for options in (
            ["--port", port, "--bind", "127.0.0.1"],
            ["--port", port, "--bind", OTHER, "--requirepass", "secret"],
            ["--port", "0", "--bind", "127.0.0.1", *authority.options(port)],
            ["--port", "0", "--unixsocket", socket],
        ):
            with served(directory, *options) as pid:
                assert health(pid) == (0, ""), (options, health(pid))
                if "secret" in options:
                    silent(pid)
        status, said = health(pid)
        assert (status, said) == (1, "no server that listens\n"), said


harness.run(main)
