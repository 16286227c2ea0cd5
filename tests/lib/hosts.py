"""hosts.py - machines with a server, a kvstash-sentinel and its etcd each, and what may happen to
them: a part is killed or stopped; the machine is cut off, stands still, or loses its power."""
import contextlib
import os
import signal
import time

import harness  # noqa: E402
from replica_group import Member  # noqa: E402
from sentinels import Sentinel  # noqa: E402

DOWN_MS = 2000


def kill(pids):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    harness.wait_for("they are dead", lambda: all(harness.is_gone(p) for p in pids))


def send(pids, signal_):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal_)


class Host:
    """clock: its speed in percent, in builds for tests."""

    def __init__(self, place, clock, *lines):
        place.enter += ["env", "KVSTASH_TEST_CLOCK_PERCENT=%d" % clock]
        self.place, self.member, self.sentinel = place, Member("kvstash", *lines, place=place), None
        self.read = 0  # so far in the sentinel's log

    def watch(self, primary):
        self.sentinel = Sentinel(
            primary.member, self.place, own=True,
            more=["sentinel down-after-milliseconds m %d" % DOWN_MS],
        )  # fmt: skip

    def etcd(self):
        """Its process, in a list; none: it is dead, and waits for its next start."""
        with contextlib.suppress(FileNotFoundError):
            return harness.children_of(self.sentinel.process.pid)
        return []

    def pids(self, part):
        if part == "server":
            return self.member.everybody()
        if part == "etcd":
            return self.etcd()
        if part == "sentinel":
            return [self.sentinel.process.pid]
        return self.member.everybody() + [self.sentinel.process.pid] + self.etcd()

    # ---- what happens, and what ends it ----

    def cut_off(self, _):
        self.place.pull()
        return self.place.plug

    def stop(self, part):
        pids = self.pids(part)
        send(pids, signal.SIGSTOP)
        return lambda: send(pids, signal.SIGCONT)

    def kill(self, part, region_too=False):
        kill(self.pids(part))
        if region_too:
            self.member.forget()

        def start():
            if part in ("server", "machine"):
                self.member.process.wait(harness.STOP_S)
                self.member.start()
            if part in ("sentinel", "machine"):
                self.sentinel.process.wait(harness.STOP_S)
                self.sentinel.start()

        return start

    def lose_power(self, part):
        return self.kill(part, region_too=True)

    # ---- its sentinel's log ----

    def new_events(self):
        """Names of events since the last look."""
        with contextlib.suppress(FileNotFoundError), open(self.sentinel.dir + "/log", "rb") as f:
            f.seek(self.read)
            text = f.read()
            whole = text.rfind(b"\n") + 1
            self.read += whole
            words = [line.split() for line in text[:whole].decode(errors="replace").split("\n")]
            return {w for line in words for w in line if w[0] in "+-"}
        return set()

    def end(self):
        self.place.plug()
        if self.sentinel:
            send(self.pids("machine"), signal.SIGCONT)
            self.sentinel.end()
        self.member.end()


def wait_for_event(hosts, event, seconds):
    """Whose sentinel told it first; None: nobody did."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for h in hosts:
            if event in h.new_events():
                return h
        time.sleep(0.005)
    return None
