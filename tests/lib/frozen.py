"""frozen.py - copies of the files of a running program, as a snapshot of its disk has them.

A running program makes, renames and removes files at any time, so shutil.copytree alone may list a
file that is gone when it opens it, or mix the files of two moments. Here the program stands still
during the copy."""
import contextlib
import os
import shutil
import signal

import harness


def threads_of(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return [int(thread) for thread in os.listdir("/proc/%d/task" % pid)]
    return []


def send(pid, number):
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, number)


def stands_still(pid):
    return all(harness.state_of(thread) in "TZX" for thread in threads_of(pid))


@contextlib.contextmanager
def frozen(pid):
    """Stops a process and its descendants. A parent stops first and goes on last, so it starts no
    child meanwhile and never sees one stand still."""
    with contextlib.ExitStack() as stack:
        send(pid, signal.SIGSTOP)
        stack.callback(send, pid, signal.SIGCONT)
        harness.wait_for("process %d stands still" % pid, lambda: stands_still(pid))
        for child in harness.children_of(pid):
            stack.enter_context(frozen(child))
        yield


def copy_files(process, source, target, **options):
    """shutil.copytree of a folder that this subprocess.Popen, or a descendant, writes to."""
    with frozen(process.pid):
        shutil.copytree(source, target, **options)
