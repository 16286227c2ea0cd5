"""What the kernel counts for a process. Unlike times, these numbers hold on a busy machine."""
import contextlib
import ctypes
import os
import pathlib
import signal
import struct

import harness

PTRACE_SYSCALL, PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 24, 17, 0x4206, 0x4207
PTRACE_O_TRACESYSGOOD, WAIT_ALL = 1, 0x40000000
IN_CLOSE_NOWRITE, IN_OPEN = 0x10, 0x20
SENDS = {"x86_64": (44, 426), "aarch64": (206, 426)}  # sendto, io_uring_enter

libc = ctypes.CDLL(None, use_errno=True)
libc.ptrace.argtypes = [ctypes.c_long, ctypes.c_int, ctypes.c_void_p, ctypes.c_void_p]


def field(pid, file, name):
    """The number after `name:` in a file of /proc/PID."""
    text = pathlib.Path("/proc/%d/%s" % (pid, file)).read_text()
    return int(text.split("\n%s:" % name)[1].split()[0])


def wakeups(pid):
    """How often its main thread has gone to sleep."""
    return field(pid, "status", "voluntary_ctxt_switches")


def page_faults(pid):
    """Those that needed no disk."""
    return int(pathlib.Path("/proc/%d/stat" % pid).read_text().rpartition(")")[2].split()[7])


def sending_calls(pid, begin, is_done):
    """Its main thread's system calls that send, from begin() until is_done(). The thread stops at
    each call, so neither function may wait for it."""
    if libc.ptrace(PTRACE_SEIZE, pid, None, PTRACE_O_TRACESYSGOOD) != 0:
        raise harness.Skip("counting system calls: ptrace: " + os.strerror(ctypes.get_errno()))
    assert libc.ptrace(PTRACE_INTERRUPT, pid, None, None) == 0
    os.waitpid(pid, WAIT_ALL)
    stops = 0
    try:
        begin()
        while not is_done():
            assert libc.ptrace(PTRACE_SYSCALL, pid, None, None) == 0
            status = os.waitpid(pid, WAIT_ALL)[1]
            assert os.WIFSTOPPED(status) and os.WSTOPSIG(status) == signal.SIGTRAP | 0x80, status
            number = pathlib.Path("/proc/%d/syscall" % pid).read_text().split()[0]
            stops += int(number) in SENDS[os.uname().machine]
    finally:
        libc.ptrace(PTRACE_DETACH, pid, None, None)
    return stops // 2  # at the entry and at the exit


@contextlib.contextmanager
def files_read(folder):
    """Yields a list. After the block it has a name for each time that a file in the folder was
    open for reading only."""
    fd, names = libc.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC), []
    assert fd >= 0, os.strerror(ctypes.get_errno())
    with os.fdopen(fd, "rb", buffering=0) as file:
        # The kernel merges equal events in a row, so the openings keep the closings apart.
        assert libc.inotify_add_watch(fd, os.fsencode(folder), IN_OPEN | IN_CLOSE_NOWRITE) >= 0
        yield names
        events = file.read(1 << 20) or b""
    while events:
        _, mask, _, length = struct.unpack_from("iIII", events)
        if mask == IN_CLOSE_NOWRITE:
            names.append(events[16:16 + length].rstrip(b"\0").decode())
        events = events[16 + length:]
