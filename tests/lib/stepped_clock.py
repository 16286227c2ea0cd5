"""stepped_clock.py - a server whose monotonic clock the test can stop, and advance in steps.

After each step the test waits until the server's processes have nothing more to do. So it can
assert after how many milliseconds something happens, however busy the machine is."""
import contextlib
import mmap
import os
import threading
import time

import harness
import preload

STEP_MS = 10
STEP_NS = STEP_MS * 1000000
NOW, ROUND, READINGS, WAITERS = range(4)  # the words of struct page in stepped_clock.c
TID, WAKEUPS, IDLE_ROUND, FUTEX, WAITER_WORDS = range(5)  # those of struct waiter


class Kvstash(harness.Kvstash):
    """Its clock runs, except inside `with server.stopped_clock(pids)`."""

    def __init__(self, *options, **more):
        super().__init__(*options, **more)
        library, page = os.path.join(self.dir, "clock.so"), os.path.join(self.dir, "clock")
        source = os.path.join(harness.TOP, "tests/lib/stepped_clock.c")
        preload.build(library, source)
        self.environment = ["LD_PRELOAD=" + library, "STEPPED_CLOCK=" + page]
        with open(page, "w+b") as f:
            f.truncate(mmap.PAGESIZE)
            self.words = memoryview(mmap.mmap(f.fileno(), 0)).cast("q")
        self.words[NOW] = time.monotonic_ns()
        self.pids, self.stopped, self.discarded = [], threading.Lock(), threading.Event()
        threading.Thread(target=self._run_clock, daemon=True).start()

    def arguments(self):
        return ["env", *self.environment, *super().arguments()]

    def discard(self):
        super().discard()
        self.discarded.set()

    def _run_clock(self):
        while not self.discarded.wait(STEP_MS / 1000):
            with self.stopped:
                self.words[NOW] += STEP_NS

    def _word(self, pid, field):
        tids = self.words[WAITERS + TID::WAITER_WORDS].tolist()
        return self.words[WAITERS + tids.index(pid) * WAITER_WORDS + field] if pid in tids else 0

    def now_ms(self):
        return self.words[NOW] // 1000000

    def wakeups(self, pid):
        """How many waits of this process have ended."""
        return self._word(pid, WAKEUPS)

    @contextlib.contextmanager
    def stopped_clock(self, pids):
        """pids: the processes that each step waits for, unless they are stopped or gone."""
        with self.stopped:
            self.pids = list(pids)
            self.settle()
            yield

    def settle(self):
        """Until all processes wait. One may wake another, so a whole round must be quiet."""
        def is_idle(pid):
            return (self._word(pid, IDLE_ROUND) == self.words[ROUND] or
                    harness.state_of(pid) in "tTZX")

        def round_is_quiet():
            before = [self.wakeups(pid) for pid in self.pids]
            for _ in range(2):  # a process that was at work may wake one that has already answered
                self.words[ROUND] += 1
                harness.wait_for("all processes wait", lambda: all(map(is_idle, self.pids)))
            return before == [self.wakeups(pid) for pid in self.pids]

        harness.wait_for("a round without a wake-up", round_is_quiet)

    def advance(self, ms, until=lambda: False):
        """Advances the stopped clock by ms. Ends early, and returns True, once until() is true."""
        assert self.stopped.locked()
        self.settle()
        for _ in range(ms // STEP_MS):
            if until():
                break
            self.words[NOW] += STEP_NS
            self.settle()
        return until()
