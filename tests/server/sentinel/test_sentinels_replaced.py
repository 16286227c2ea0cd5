#!/usr/bin/python3
"""test_sentinels_replaced.py - all sentinels are replaced in turn, at new addresses and with empty
disks, faster than etcd can replace its members. The new ones take the group over and fail it over.

    test_sentinels_replaced.py [SECONDS BETWEEN REPLACEMENTS] [votes]
"""
import os
import shutil
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from replica_group import Member, vote  # noqa: E402
from sentinels import Place, Sentinel, name_another  # noqa: E402

POLL_S = 0.25


def can_fail_over(sentinels):
    def is_whole():
        time.sleep(POLL_S)
        return all(s.can_change("3") and s.votes() for s in sentinels)

    harness.wait_for("three sentinels with one etcd", is_whole)


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    members, sentinels = [Member("kvstash") for _ in range(3)], []
    primary, *replicas = members

    def add_sentinel():
        place = Place()
        announce = "sentinel announce-ip " + place.address
        sentinels.append(Sentinel(primary, place, own=True, more=[announce]))

    try:
        if "votes" in sys.argv:
            vote(members)
        primary.start()
        for m in replicas:
            m.start(primary)
        for _ in range(3):
            add_sentinel()
        harness.case(can_fail_over, sentinels)
        harness.wait_for("a write", lambda: primary.command("SET", "k", 1) == "OK")
        for _ in range(3):
            sentinels.pop(0).end()
            add_sentinel()
            time.sleep(harness.number(4))
        harness.case(can_fail_over, sentinels)
        primary.kill()
        harness.wait_for("another primary", lambda: name_another(sentinels, primary))
        (new,) = (m for m in replicas if m.at == sentinels[0].leader())
        harness.wait_for("it serves", lambda: new.answers() and new.command("GET", "k") == b"1")
    finally:
        for x in sentinels + members:
            x.end()


harness.run(main)
