#!/usr/bin/python3
"""Sealed processes. A worker that tries to open a file, to execute a program or to make a process
is refused, counted, and goes on; so is the heir of a dead one. What a worker needs of that, others
do for it. (That no other test makes a worker want more is looked at by harness.check_log.)"""
import os
import shutil
import signal
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import filters  # noqa: E402
import harness  # noqa: E402

harness.KVSTASH = os.path.join(  # only a build for tests has DEBUG SYSTEM-CALL
    harness.TOP, os.environ.get("KVSTASH_CHECK", "build-check"), "kvstash"
)
NO_NAME = "x" * 64  # longer than a part of a name may be: nobody is asked for it
REFUSED = "blocked the system call"
# Those of x86-64 that Docker 20.10 to 27 do not let a container make without further capabilities.
DOCKER = """
    acct add_key bpf clock_settime delete_module fanotify_init finit_module fsconfig fsmount fsopen
    fspick futex_waitv get_mempolicy init_module io_uring_enter io_uring_register io_uring_setup
    ioperm iopl kcmp kexec_file_load kexec_load keyctl lookup_dcookie mbind mount move_mount
    move_pages open_by_handle_at open_tree perf_event_open pidfd_getfd pivot_root process_madvise
    quotactl reboot request_key set_mempolicy setdomainname sethostname setns settimeofday swapoff
    swapon sysfs syslog umount2 unshare userfaultfd vhangup
""".split()


def status_of(pid):
    """What the kernel tells of it."""
    with open("/proc/%d/status" % pid, encoding="ascii") as f:
        return dict(line.rstrip("\n").split(":\t", 1) for line in f)


def worker_pid(server, connection):
    name = "worker%d" % server.worker_of(connection)
    return int(server.info("processes")[name].split("pid=")[1].split(",")[0])


def tries(connection):
    """What becomes of each attempt."""
    return [connection.command("DEBUG", "SYSTEM-CALL", c) for c in ("open", "exec", "fork")]


def workers_are_refused(server):
    for c in server.connect_all():
        status = status_of(worker_pid(server, c))
        assert (status["Seccomp"], status["NoNewPrivs"]) == ("2", "1"), status
        assert tries(c) == ["EPERM"] * 3
        assert c.command("SET", "a", "x" * 1000000) == "OK", "it goes on"
    assert server.info("stats")["refused_system_calls"] == "4"  # processes are not counted
    for call in ("openat", "execve"):
        server.expect_logged("%s %s " % (REFUSED, call))


def replicator_is_sealed(server):
    """What it wants of files and names a clerk does, who ends with it."""

    def pid():
        return int(server.info("processes")["replicator"].split("pid=")[1].split(",")[0])

    old = pid()
    assert status_of(old)["Seccomp"] == "2"
    (clerk,) = harness.children_of(old)
    assert status_of(clerk)["Seccomp"] == "0"
    os.kill(clerk, signal.SIGKILL)
    server.command("REPLICAOF", "localhost", 1)
    harness.wait_for(
        "another replicator",
        lambda: pid() != old and "state=up" in server.info("processes")["replicator"],
    )
    assert harness.children_of(pid()) and status_of(pid())["Seccomp"] == "2"
    assert server.command("REPLICAOF", "NO", "ONE") == "OK"


def heirs_are_refused(server):
    c, other = server.connect_all()
    pid = worker_pid(server, c)
    os.kill(pid, signal.SIGKILL)
    harness.wait_for("its death", lambda: harness.is_gone(pid))
    other.close()
    for c in server.connect_all():
        assert tries(c) == ["EPERM"] * 3


def names_are_looked_up(server):
    """By another process, for MIGRATE."""
    with harness.Redis() as target, server.connect() as c:
        c.command("SET", "k", "v")
        assert c.command("MIGRATE", "localhost", target.port, "k", 0, 5000) == "OK"
        assert target.command("GET", "k") == b"v" and c.command("EXISTS", "k") == 0
        c.command("SET", "k", "v")
        got = c.command("MIGRATE", NO_NAME, target.port, "k", 0, 5000)
        assert got == harness.Error("IOERR error or timeout connecting to the client"), got
        assert c.command("GET", "k") == b"v"


def operators_may_say_no():
    with harness.Kvstash("--seal-workers", "no") as server, server.connect() as c:
        assert tries(c) == ["DONE", "ENOENT", "DONE"]


def filters_of_others():
    """The call itself may be refused, when an older one does, or kill, when nobody is sealed."""
    with filters.filtered(filters.REFUSE, "seccomp"):
        with harness.Kvstash() as server, server.connect() as c:
            server.may_be_refused = True
            assert tries(c) == ["EPERM"] * 3
    with filters.filtered(filters.KILL, "seccomp"):
        with harness.Kvstash() as server, server.connect() as c:
            assert tries(c) == ["DONE", "ENOENT", "DONE"]
            server.expect_logged("cannot restrict the workers' system calls")


def of_systemd(group):
    """The system calls of one of its groups, which name others."""
    said = subprocess.run(
        ["systemd-analyze", "syscall-filter", group], stdout=subprocess.PIPE, check=True
    ).stdout.decode()
    names = [line.strip() for line in said.split("\n")[1:]]
    return {
        call
        for name in names
        if name and name[0] != "#"
        for call in (of_systemd(name) if name[0] == "@" else [name])
    }


def serves_sealed():
    """With files written, scripts, and an heir."""
    with harness.Kvstash("--appendonly", "yes") as server, server.connect() as c:
        server.may_be_refused = True
        assert (c.command("SET", "a", 1), c.command("SAVE")) == ("OK", "OK")
        assert c.command("EVAL", "return redis.call('INCR', KEYS[1])", 1, "a") == 2
        assert status_of(worker_pid(server, c))["Seccomp"] == "2" and tries(c) == ["EPERM"] * 3
        os.kill(worker_pid(server, c), signal.SIGKILL)
        if "does not let processes share" in server.read_log():
            assert c.read_to_end() == b""
        else:
            assert c.command("GET", "a") == b"2", "it stays connected"
        for c in server.connect_all():
            assert c.command("GET", "a") == b"2" and tries(c) == ["EPERM"] * 3


def inside_others():
    """Docker's profile refuses these; systemd's, as in the package's unit, all but some groups."""
    with filters.filtered(filters.REFUSE, *filters.numbers_of(DOCKER)):
        serves_sealed()
    if shutil.which("systemd-analyze"):
        allowed = of_systemd("@system-service") - of_systemd("@privileged")
        numbers = filters.numbers_of(sorted(allowed))
        assert len(numbers) > 200, numbers
        with filters.filtered(filters.ALLOW, *numbers, otherwise=filters.REFUSE):
            serves_sealed()
    else:
        print("skipped: systemd's filter, because systemd-analyze is missing")


def main():
    with harness.Kvstash() as server:
        server.may_be_refused = True
        if isinstance(server.command("DEBUG", "SYSTEM-CALL", "open"), harness.Error):
            raise harness.Skip("%s has no DEBUG SYSTEM-CALL" % harness.KVSTASH)
        if "cannot restrict the workers' system calls" in server.read_log():
            raise harness.Skip("nothing to seal workers with: the log says why")
    with harness.Kvstash() as server:
        server.may_be_refused = True
        workers_are_refused(server)
        heirs_are_refused(server)
        replicator_is_sealed(server)
        names_are_looked_up(server)
    operators_may_say_no()
    filters_of_others()
    inside_others()


harness.run(main)
