#!/usr/bin/python3
"""Large values that replace each other let the housekeeper sleep."""
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import counts  # noqa: E402
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402

VALUE, KEYS, WRITES = bytes(100000), 100, 500
TIMER_HZ = 20


def wakeups_beyond_the_timer(client, housekeeper):
    before, began = counts.wakeups(housekeeper), time.monotonic()
    for number in range(WRITES):
        assert client.command("SET", number % KEYS, VALUE) == "OK"
        time.sleep(0.002)  # no two writes share a wake-up
    return counts.wakeups(housekeeper) - before - TIMER_HZ * (time.monotonic() - began)


def main():
    with harness.Kvstash("--appendonly", "no", workers=1) as server, server.connect() as c:
        housekeeper = pair.pids(server)["housekeeper"]
        for log in "no", "yes":
            assert c.command("CONFIG", "SET", "appendonly", log) == "OK"
            rounds = sorted(wakeups_beyond_the_timer(c, housekeeper) for _ in range(5))
            print("appendonly %s: %.0f wake-ups for %d writes" % (log, rounds[2], WRITES))
            assert rounds[2] < WRITES / 10, rounds


harness.run(main)
