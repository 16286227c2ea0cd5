#!/usr/bin/python3
"""Clients that subscribe to one channel while a load has all workers gather on few of them. So a
message wakes few workers when that load has ended."""
import contextlib
import itertools
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import counts  # noqa: E402
import harness  # noqa: E402
import workers  # noqa: E402

WORKERS, SUBSCRIBERS, MESSAGES = 6, 24, 200
TIMER_HZ = 10
WORK = ("DEBUG", "SLEEP", 0.003)  # keeps a worker busy on any machine, without using a core
names = ("news%d" % number for number in itertools.count())


@contextlib.contextmanager
def load(server):
    def work(c, _):
        c.pipeline([WORK] * 2)
        places.add(server.worker_of(c))

    places = set()
    with contextlib.ExitStack() as stack:
        for _ in range(4 * WORKERS):
            stack.enter_context(harness.Beside(server, work))
        harness.wait_for("the load has all workers", lambda: len(places) == WORKERS)
        yield


def subscribe(server, command, shares, is_right):
    """Returns the clients and the last one's channel. A worker that is late on a busy machine gets
    no client, so it takes the first group that came to four workers and is placed rightly."""
    def is_placed():
        for c in group:
            c.close()
        group[:] = [server.connect() for _ in range(SUBSCRIBERS)]
        channels[:] = [next(names)] * SUBSCRIBERS if shares else [next(names) for _ in group]
        before, after = [], []
        for c, channel in zip(group, channels):
            c.command("HELLO", 3)
            before.append(server.worker_of(c))
            assert c.command(command, channel) == [command.lower().encode(), channel.encode(), 1]
            after.append(server.worker_of(c))
        return len(set(before)) >= 4 and is_right(before, after)

    group, channels = [], []
    harness.wait_for("the right places after " + command, is_placed)
    return group, channels[-1]


def are_together(_, after):
    return set(after) <= {after[0], 0}


def publish(publisher, group, channel, count):
    for number in range(count):
        assert publisher.command("PUBLISH", channel, number) == len(group)
        assert {c.read()[-1] for c in group} == {b"%d" % number}


def main():
    with harness.Kvstash("--offload-workers", 0, workers=WORKERS) as server:
        with load(server):
            subscribe(server, "SUBSCRIBE", False, lambda before, after: before == after)
            subscribe(server, "ssubscribe", True, are_together)
            groups = [subscribe(server, word, True, are_together)
                      for word in ("PSUBSCRIBE", "SUBSCRIBE")]
        pids = workers.all_of(server)
        with server.connect() as c:
            harness.wait_for("the load's end", lambda: time.sleep(0.1) or server.worker_of(c) == 0)
            for group, channel in groups:
                before, began = sum(map(counts.wakeups, pids)), time.monotonic()
                publish(c, group, channel, MESSAGES)
                timers = TIMER_HZ * len(pids) * (time.monotonic() - began)
                wakeups = (sum(map(counts.wakeups, pids)) - before - timers) / MESSAGES
                print("%.1f wake-ups for a message" % wakeups)
                assert wakeups < 3
            for group, channel in groups:
                workers.end(c, server.worker_of(group[0]))
                publish(c, group, channel, 1)


harness.run(main)
