#!/usr/bin/python3
"""test_group_upgrade.py - the members of a `group` restart in turn from a release into this version
and back, with their disks and without. No operator acts, and a client that writes loses nothing.

    test_group_upgrade.py [COMMIT ...]
"""
import os
import sys
import threading

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import released  # noqa: E402
from own_sentinels import leader_of, pods, wait_until_ready  # noqa: E402

RELEASES = released.since("005182ab")


def write(group, confirmed, done):
    n = 0
    while not done.wait(0.05):
        n += 1
        pod = group[n % len(group)]
        if pod.ask(pod.port, "SADD", "numbers", n) == 1:
            confirmed.add(b"%d" % n)


def restart_in_turn(group, program, volumes, confirmed):
    primary = leader_of(group)
    for pod in sorted(group, key=lambda p: p is not primary):  # so both versions elect together
        pod.stop()
        if not volumes:
            pod.lose_disk()
        pod.program = program
        pod.start()
        wait_until_ready(*group)
        before = set(confirmed)
        harness.wait_for("another write", lambda b=before: len(confirmed) > len(b))
        assert before <= set(leader_of(group).command("SMEMBERS", "numbers"))


def upgrade_from(old):
    confirmed, done = set(), threading.Event()
    with pods() as group:
        for pod in group:
            pod.program = old
            pod.start()
        wait_until_ready(*group)
        writer = threading.Thread(target=write, args=(group, confirmed, done))
        writer.start()
        try:
            for volumes in True, False:
                for program in harness.KVSTASH, old:
                    harness.case(restart_in_turn, group, program, volumes, confirmed)
        finally:
            done.set()
            writer.join()


def main():
    for release in sys.argv[1:] or RELEASES:
        upgrade_from(released.program(release))


harness.run(main)
