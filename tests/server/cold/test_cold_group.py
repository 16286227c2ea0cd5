#!/usr/bin/python3
"""A group's primary keeps its lease while its full replicas wait for their coolers. These never
come here, as if they were training: the masters that would start them stand still."""
import contextlib
import os
import random
import signal
import sys
import time

sys.dont_write_bytecode = True
sys.path.append(os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from replica_group import Member, vote  # noqa: E402

LEASE_S = 1


def main():
    with contextlib.ExitStack() as stack:
        group = [Member("kvstash", "repl-backlog-size 64kb") for _ in range(3)]
        primary, replicas = group[0], group[1:]
        vote(group)
        for member in group:
            stack.callback(member.end)
            member.start(*([] if member is primary else [primary, "--region-size", "32mb"]))
        harness.wait_for("a write", lambda: primary.command("SET", "k", 0) == "OK")
        c = stack.enter_context(primary.connect())

        def seconds_of_write(size):
            begun = time.monotonic()
            assert c.command("SET", random.random(), random.randbytes(size)) == "OK"
            return time.monotonic() - begun

        # A replica waits for a silent cooler for 5 s only, so most of the data come first.
        for _ in range(70):
            seconds_of_write(200000)
        assert c.command("WAIT", 2, 0) == 2
        for replica in replicas:
            os.kill(replica.process.pid, signal.SIGSTOP)
            assert replica.command("CONFIG", "SET", "cold-compression", "yes") == "OK"
        # Once both wait, a dozen writes take that long. So the replicas do not get really full.
        pauses_s = []
        while sum(pauses_s) < 1.5 * LEASE_S or any(
                replica.info("memory")["cold_write_waits"] == "0" for replica in replicas):
            pauses_s.append(seconds_of_write(50000))
        assert max(pauses_s) < LEASE_S, pauses_s
        print("the longest write took %.2f s" % max(pauses_s))


harness.run(main)
