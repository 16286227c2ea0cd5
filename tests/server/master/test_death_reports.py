#!/usr/bin/python3
"""A process that dies is named in the log: which it was, what it ran, who serves in its place, how
many clients it had. One that crashes leaves the command and a stack with names of
functions, whatever the signal; crash-log-enabled no: no stack."""
import contextlib
import os
import re
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import crashes  # noqa: E402
import harness  # noqa: E402

CLIENTS = 12
SIGNALS = ["SIGSEGV", "SIGBUS", "SIGILL", "SIGFPE", "SIGABRT"]


def pid_of(server, name):
    return int(re.search(r"pid=(\d+)", server.info("processes")[name]).group(1))


def wait_for_standby(server):
    """The line of a death waits only a second for the heir, and a process may take longer to
    start."""

    def is_standby(pid):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            with open("/proc/%d/cmdline" % pid, "rb") as f:
                return b"standby" in f.read()
        return False

    harness.wait_for(
        "a standby", lambda: any(map(is_standby, harness.children_of(server.process.pid))))


def kill(server, pid, number):
    wait_for_standby(server)
    os.kill(pid, number)


def death_of(server, pid):
    """The line that tells a process's end, once it is there."""
    server.expect_logged("process %d was killed by signal" % pid)
    lines = re.findall(r".*process %d was killed by signal.*" % pid, server.read_log())
    assert len(lines) == 1, lines
    return lines[0]


def killed(server):
    """Each kind of process, by kill -9."""
    names = {
        "worker0": "worker 0",
        "worker1": "worker 1",
        "housekeeper": "the housekeeper",
        "persister": "the persister",
        "exporter": "the exporter",
    }
    for name, told in names.items():
        pid = pid_of(server, name)
        kill(server, pid, signal.SIGKILL)
        line = death_of(server, pid)
        assert "signal 9 (SIGKILL)" in line and ": %s" % told in line, line
        heir = re.search(r"process (\d+) serves in its place", line)
        assert heir and int(heir.group(1)) == pid_of(server, name), line
    clients = server.connect_all() + [server.connect() for _ in range(CLIENTS)]
    mine = [x for x in clients if server.worker_of(x) == 0]
    pid = pid_of(server, "worker0")

    def alone():
        shown = clients[0].command("INFO", "processes").decode()
        return re.search(r"worker0:.*clients=%d\r" % len(mine), shown)

    harness.wait_for("who asked before has gone", alone)
    for _ in range(2):  # the end of a turn of its loop notes the count
        assert mine[0].command("PING") == "PONG"
    kill(server, pid, signal.SIGKILL)
    line = death_of(server, pid)
    told = r"; %d clients? (was|were) connected to it" % len(mine)
    assert re.search(told, line), (len(mine), line)
    for x in clients:
        x.close()


def signals(server):
    """Each fatal signal, sent to a worker."""
    for name in SIGNALS:
        pid, number = pid_of(server, "worker0"), getattr(signal, name)
        crashes.expect(name + " from outside", pid)
        kill(server, pid, number)
        assert "signal %d (%s)" % (number, name) in death_of(server, pid)
        log = server.read_log()
        told = "crashed by signal: %d (%s), sent by process %d; process %d, worker 0"
        assert told % (number, name, os.getpid(), pid) in log
        assert re.search(r"stack of process %d: #\d+ .*\+0x" % pid, log)


def commands(server):
    """What really goes wrong in a command."""
    for what, cause in (
        ("segfault", r"signal: 11 \(SIGSEGV\) at address 0x0"),
        ("panic", r"signal: 6 \(SIGABRT\), ASSERTION FAILED: never reached: crash requested by"),
        ("assert", r"signal: 6 \(SIGABRT\), ASSERTION FAILED: "),
    ):
        since = len(server.read_log())
        with server.connect() as c:
            pid = pid_of(server, "worker%d" % server.worker_of(c))
            wait_for_standby(server)
            crashes.expect("SIGSEGV$" if what == "segfault" else "in debug_" + what, pid)
            c.send("debug", what)
            assert c.read_to_end() == b""
        assert "which ran debug" in death_of(server, pid)
        log = server.read_log()[since:]
        ran = r"crashed by %s.*process %d, worker \d, which ran debug" % (cause, pid)
        assert re.search(ran, log), log
        # the compiler may add to a name: debug_segfault.lto_priv.0
        stack = re.findall(r"stack of process %d: #\d+ (\w+)[\w.]*\+0x" % pid, log)
        # an optimized build has some of the functions in between within others
        assert {"debug_" + what, "main"} <= set(stack) and len(stack) > 5, stack
        said = r"admin command: debug %s client=\d+ addr=127.0.0.1:\d+ user=default" % what
        assert re.search(said, log), log


def quietly(server):
    server.command("CONFIG", "SET", "crash-log-enabled", "no")
    since = len(server.read_log())
    pid = pid_of(server, "worker0")
    crashes.expect("SIGSEGV from outside", pid)
    os.kill(pid, signal.SIGSEGV)
    death_of(server, pid)
    assert "stack of" not in server.read_log()[since:]
    server.command("CONFIG", "SET", "crash-log-enabled", "yes")


def the_master(server):
    """Its end is the server's; the data stay, and the next start has them."""
    server.command("SET", "kept", "1")
    crashes.expect("SIGSEGV from outside", server.process.pid)
    server.process.send_signal(signal.SIGSEGV)
    assert server.wait_end() == -signal.SIGSEGV
    log = server.read_log()
    told = "crashed by signal: 11 (SIGSEGV), sent by process %d; process %d, the master"
    assert told % (os.getpid(), server.process.pid) in log
    frame = r"stack of process %d: #\d+ serve_run[\w.]*\+0x" % server.process.pid
    assert re.search(frame, log), log
    server.start()
    assert server.command("GET", "kept") == b"1"


def main():
    with harness.Kvstash("--prometheus-listen", "127.0.0.1:%d" % harness.free_port()) as server:
        killed(server)
        signals(server)
        commands(server)
        quietly(server)
        the_master(server)


harness.run(main)
