#!/usr/bin/python3
"""A group's primary keeps its lease while its full replicas wait for their coolers. The coolers
stand still here, as they do during a training."""
import contextlib
import os
import random
import signal
import sys
import time

sys.dont_write_bytecode = True
sys.path.append(os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from cold_values import cooler_of  # noqa: E402
from replica_group import Member, vote  # noqa: E402

POLLS = {"x86_64": ("7", "219"), "aarch64": ("73", "128")}  # poll, restart_syscall
WAIT_S, LEASE_S = 0.25, 1


def main():
    with contextlib.ExitStack() as stack:
        group = [Member("kvstash", "cold-compression yes", "repl-backlog-size 64kb")
                 for _ in range(3)]
        primary, replicas = group[0], group[1:]
        vote(group)
        for member in group:
            stack.callback(member.end)
            member.start(*([] if member is primary else [primary, "--region-size", "32mb"]))
        harness.wait_for("a write", lambda: primary.command("SET", "k", 0) == "OK")
        c = stack.enter_context(primary.connect())

        def least(name):
            return min(int(r.info("memory")[name]) for r in replicas)

        def seconds_of_write(size):
            begun = time.monotonic()
            assert c.command("SET", random.random(), random.randbytes(size)) == "OK"
            return time.monotonic() - begun

        while least("used_memory_dataset") < 10 << 20:
            seconds_of_write(200000)
        coolers = [cooler_of(r) for r in replicas]
        for pid in coolers:
            harness.stop_at_rest(pid, POLLS)
        while (first_s := seconds_of_write(100000)) < WAIT_S or not least("cold_write_waits"):
            pass
        pauses_s = [first_s, *(seconds_of_write(1) for _ in range(3))]
        for pid in coolers:
            os.kill(pid, signal.SIGCONT)
        assert max(pauses_s) < LEASE_S, pauses_s
        print("writes waited for", pauses_s)


harness.run(main)
