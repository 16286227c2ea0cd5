"""other_machine.py - servers that believe they run on another machine (other_machine.c)."""
import atexit
import functools
import os
import shutil
import signal
import subprocess
import tempfile

import harness
import preload
import successor
import workers


@functools.cache
def library(*flags):
    folder = tempfile.mkdtemp(prefix="kvstash-machine-")
    atexit.register(shutil.rmtree, folder)
    os.chmod(folder, 0o755)
    path, source = folder + "/other_machine.so", harness.TOP + "/tests/lib/other_machine.c"
    return preload.build(path, source, *flags)


def imitate(processors=0, page_bytes=0, lacks="", flags=()):
    """The words in front of a program."""
    return [*preload.words(library(*flags)), "OTHER_LACKS=" + lacks,
            "OTHER_PROCESSORS=%d" % processors, "OTHER_PAGE_BYTES=%d" % page_bytes]


def as_user(user, group=None):
    """The words in front of a program that runs with these ids."""
    if os.geteuid() != 0:
        raise harness.Skip("only root can start a server as another user")
    return ["setpriv", "--reuid=%d" % user, "--regid=%d" % (group or user), "--clear-groups"]


class Server(successor.Upgradable):
    """Its program runs behind the words of `machine`."""

    def __init__(self, machine, *options, **more):
        super().__init__(*options, **more)
        self.machine = machine

    def arguments(self):
        return [*self.machine, *super().arguments()]

    def fallbacks(self):
        return set(filter(None, self.info("server")["fallbacks"].split(",")))

    def count_workers(self):
        return int(self.info("server")["workers"])

    def kill_workers(self):
        """One after the other, each when the successor of the last one has its place."""
        for n in range(self.count_workers()):
            pid = workers.pid_by_name(self, n)
            os.kill(pid, signal.SIGKILL)
            harness.wait_for("a successor", lambda: workers.pid_by_name(self, n) not in (None, pid))

    def refusal(self):
        """The message of a start that must fail."""
        self.port = harness.free_port()
        done = subprocess.run(self.arguments() + self.options, capture_output=True, text=True,
                              timeout=harness.START_S, check=False)
        assert done.returncode == 1, done
        return done.stderr
