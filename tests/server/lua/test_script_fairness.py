#!/usr/bin/python3
"""No writer starves while scripts take the locks of undeclared keys in any order, and workers die.

Pipelines of short scripts keep three workers busy on the same keys. A plain write, a transaction
and a script over all these keys must each finish meanwhile, and every change counts once."""
import concurrent.futures
import os
import random
import signal
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402

KEYS = ["counter:%d" % i for i in range(24)]
INCREMENT = "for _, key in ipairs(ARGV) do redis.call('INCR', key) end return #ARGV"
PIPELINE = 200
ROUNDS = 30  # for each killed worker
WAIT_MAX_S = 5


def contend(c, seed, stop):
    """Returns the number of increments."""
    rng, increments = random.Random(seed), 0
    requests = [("EVAL", INCREMENT, 0, *rng.sample(KEYS, 4)) for _ in range(PIPELINE)]
    while not stop.is_set():
        increments += sum(c.pipeline(requests))
    return increments


def longest_write(c, rng):
    """Makes 1 + 2 * len(KEYS) increments, in three ways. Returns the longest wait in seconds."""
    longest = 0
    for requests in ([("INCR", rng.choice(KEYS))],
                     [("MULTI",), *(("INCR", key) for key in KEYS), ("EXEC",)],
                     [("EVAL", INCREMENT, 0, *rng.sample(KEYS, len(KEYS)))]):
        begun = time.monotonic()
        reply = c.pipeline(requests)[-1]
        assert not isinstance(reply, harness.Error), reply
        longest = max(longest, time.monotonic() - begun)
    return longest


def main():
    rng, stop, waits = random.Random(1), threading.Event(), []
    with harness.Kvstash(workers=4) as server, concurrent.futures.ThreadPoolExecutor() as pool:
        *others, writer = server.connect_all()
        victims = [workers.of(writer, worker)[0] for worker in range(len(others))]
        contenders = [pool.submit(contend, c, seed, stop) for seed, c in enumerate(others)]
        try:
            for victim in victims:
                waits += [longest_write(writer, rng) for _ in range(ROUNDS)]
                os.kill(victim, signal.SIGKILL)
            waits += [longest_write(writer, rng) for _ in range(ROUNDS)]
        finally:
            stop.set()
        increments = [contender.result() for contender in contenders]
        print("longest wait: %.0f ms; the others' increments: %s" % (max(waits) * 1000, increments))
        assert min(increments) > 0 and max(waits) < WAIT_MAX_S
        expected = sum(increments) + len(waits) * (1 + 2 * len(KEYS))
        assert sum(map(int, writer.command("MGET", *KEYS))) == expected


harness.run(main)
