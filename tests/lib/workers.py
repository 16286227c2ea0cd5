"""The processes that serve clients, as tests find and end them: asked over a connection with one
that lives."""
import contextlib
import ctypes
import os
import select
import signal

import harness

PTRACE_SEIZE, PTRACE_INTERRUPT, PTRACE_DETACH, PTRACE_O_TRACEEXIT = 0x4206, 0x4207, 17, 0x40


def of(asker, worker):
    """Its process, and how many had its place before."""
    name = "worker%d:" % worker
    line = next(x for x in asker.command("INFO", "processes").decode().splitlines()
                if x.startswith(name))
    facts = dict(x.split("=") for x in line[len(name):].split(","))
    return int(facts["pid"]), int(facts["restarts"])


def pid_by_name(server, worker):
    """Finds its process by the name that ps shows, so it need not answer. None if it has none."""
    for pid in harness.children_of(server.process.pid):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(
                "/proc/%d/comm" % pid) as f:
            if f.read() == "kv-worker %d\n" % worker and not harness.is_gone(pid):
                return pid
    return None


def end(asker, worker):
    """Returns when another process has its place."""
    pid, restarts = of(asker, worker)
    os.kill(pid, signal.SIGKILL)
    harness.wait_for("its successor", lambda: of(asker, worker)[1] > restarts)


def have_offload_worker(server, number, *long):
    """Sends this long command until a worker of this number is there for such ones. A busy machine
    may need more than the second for which a command waits until it runs where it is.

    That worker is free afterwards. Its reply comes before it is, and the next long command would
    start another offload worker."""

    def is_up():
        server.command(*long)
        return ",state=up," in server.info("processes").get("worker%d" % number, "")

    def is_free():
        line = server.info("processes")["worker%d" % number]
        facts = dict(fact.split("=") for fact in line.split(","))
        return facts["clients"] == "0" and harness.is_in_wait(int(facts["pid"]))

    harness.wait_for("an offload worker", is_up)
    harness.wait_for("a free offload worker", is_free)


def has_answer(connection):
    """Can a byte be read from its socket without a wait?"""
    return bool(select.select([connection.sock], [], [], 0)[0])


def connect_to(server, worker):
    """New clients go where the fewest are, so those of other workers stay until there is one."""
    server.spread_clients()
    others = []
    while True:
        connection = server.connect()
        if server.worker_of(connection) == worker:
            break
        others.append(connection)
    for other in others:
        other.close()
    return connection


def all_of(server):
    """Pids of the processes that serve."""
    found = []
    for pid in harness.children_of(server.process.pid):
        try:
            with open("/proc/%d/cmdline" % pid, encoding="utf-8") as f:
                if "worker" in f.read():
                    found.append(pid)
        except OSError:
            pass
    return found


@contextlib.contextmanager
def hanging(pid):
    """Stops it as if it hung in the kernel: its parent gets no signal, and if it is killed, it
    stops again in its exit. It goes on, or ends, after the block."""
    ptrace = ctypes.CDLL(None, use_errno=True).ptrace
    ptrace.argtypes = [ctypes.c_long, ctypes.c_int, ctypes.c_void_p, ctypes.c_void_p]
    if ptrace(PTRACE_SEIZE, pid, None, PTRACE_O_TRACEEXIT) != 0:
        raise harness.Skip("a process that hangs: ptrace: %s" % os.strerror(ctypes.get_errno()))
    assert ptrace(PTRACE_INTERRUPT, pid, None, None) == 0
    harness.wait_for("it stops", lambda: harness.state_of(pid) == "t")
    try:
        yield
    finally:
        harness.wait_for("it stands in its exit", lambda: harness.state_of(pid) == "t")
        ptrace(PTRACE_DETACH, pid, None, None)
