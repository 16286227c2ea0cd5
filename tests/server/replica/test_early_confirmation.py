#!/usr/bin/python3
"""A held reply leaves at once if its confirmation comes before the worker waits (worker/hold.c).

The worker stops right after it has woken the persister, as if it had lost its processor. When it
goes on, the primary's clock and the replica are stopped, so nothing else can wake it."""
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import preload  # noqa: E402
import replica_pair as pair  # noqa: E402
import stepped_clock  # noqa: E402

# After a SIGWINCH, a process stops at its next write to an eventfd.
STOP_AFTER_WRITE = """
#include <signal.h>
#include <unistd.h>
ssize_t __write(int fd, const void *bytes, size_t n);
static volatile sig_atomic_t armed;
static void arm(int number) { armed = 1; }
__attribute__((constructor)) static void set_up(void) { signal(SIGWINCH, arm); }
ssize_t write(int fd, const void *bytes, size_t n) {
    const ssize_t written = __write(fd, bytes, n);
    if (armed && n == 8) {
        armed = 0;
        raise(SIGSTOP);
    }
    return written;
}
"""


def reply_needs_no_timer(*options):
    primary = stepped_clock.Kvstash("--workers", "1", *options)
    primary.environment[0] += ":" + preload.build(primary.dir + "/stop.so", text=STOP_AFTER_WRITE)
    with primary, harness.Kvstash() as replica, primary.connect() as c:
        pair.catch_up(replica, primary)
        assert c.pipeline([("CLIENT", "WRITE-QUORUM", 2), ("INCR", "n")]) == ["OK", 1]
        pids = pair.pids(primary)
        worker, applier = pids["worker0"], pair.replicator(replica)
        with primary.stopped_clock([worker, pids["persister"], pids["replicator"]]):
            os.kill(worker, signal.SIGWINCH)
            c.send("INCR", "n")
            harness.wait_for("the worker stops", lambda: harness.state_of(worker) == "T")
            harness.wait_for("the replica has it", lambda: replica.command("GET", "n") == b"2")
            primary.settle()
            harness.wait_for("the replica has answered", lambda: harness.state_of(applier) == "S")
            harness.suspend(applier)
            primary.settle()
            os.kill(worker, signal.SIGCONT)
            assert c.read() == 2
        os.kill(applier, signal.SIGCONT)


def main():
    harness.case(reply_needs_no_timer)
    harness.case(reply_needs_no_timer, "--appendonly", "yes", "--appendfsync", "always")


harness.run(main)
