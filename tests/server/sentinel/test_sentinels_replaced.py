#!/usr/bin/python3
"""test_sentinels_replaced.py - all sentinels are replaced in turn, at new addresses and with empty
disks. If they are shut down, etcd survives with its records, whether each new one starts after or
before the old one stops. If they are all killed, the new ones create another etcd. In the end they
fail the group over.

    test_sentinels_replaced.py [SECONDS BETWEEN REPLACEMENTS] [votes]
"""
import base64
import os
import shutil
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from replica_group import Member, vote  # noqa: E402
from sentinels import Place, Sentinel, name_another  # noqa: E402

POLL_S = 0.25
LINGER_S = 12  # the longest that a shutdown waits
IDENTITY = {"key": base64.b64encode(b"/kvstash/identity").decode()}


def can_fail_over(sentinels):
    def is_whole():
        time.sleep(POLL_S)
        return all(s.can_change("3") and s.votes() for s in sentinels)

    harness.wait_for("three sentinels with one etcd", is_whole)


def etcd_of(sentinels):
    """Its cluster ID, and a record that is written only once, with its revisions."""
    can_fail_over(sentinels)
    members = sentinels[-1].ask_etcd("/v3/cluster/member/list", {})["members"]
    ids = {s.command("SENTINEL", "MYID").decode() for s in sentinels}
    assert {m["name"] for m in members} == ids, members
    found = sentinels[-1].ask_etcd("/v3/kv/range", IDENTITY)
    return found["header"]["cluster_id"], found["kvs"]


def start_sentinel(primary):
    place = Place()
    return Sentinel(primary, place, own=True, more=["sentinel announce-ip " + place.address])


def add_and_pause(primary, sentinels):
    """On a slow machine the pause lasts until the next one to stop has heard of the new one."""
    sentinels.append(start_sentinel(primary))
    time.sleep(harness.number(4))
    address = " %s " % sentinels[-1].address
    harness.wait_for("the new sentinel is known", lambda: address in sentinels[0].log())


def each_stops_before_its_successor_starts(primary, sentinels):
    before = etcd_of(sentinels)
    for _ in range(3):
        sentinels.pop(0).end()
        add_and_pause(primary, sentinels)
    assert etcd_of(sentinels) == before


def exits_after_its_successor_votes(old, successor):
    began = time.monotonic()
    old.process.terminate()
    assert old.process.wait(harness.STOP_S) == 0
    if "this server is leaving" in old.log() and time.monotonic() - began < LINGER_S:
        assert successor.votes(), "etcd is left with two members"


def each_stops_after_its_successor_starts(primary, sentinels):
    before = etcd_of(sentinels)
    for turn in range(3):
        add_and_pause(primary, sentinels)
        if turn == 0:  # later an earlier successor may still be joining
            exits_after_its_successor_votes(sentinels[0], sentinels[-1])
        sentinels.pop(0).end()
    assert etcd_of(sentinels) == before


def all_are_killed(primary, sentinels):
    for _ in range(3):
        sentinels[0].kill()
        sentinels.pop(0).end()
        sentinels.append(start_sentinel(primary))
    can_fail_over(sentinels)


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    members, sentinels = [Member("kvstash") for _ in range(3)], []
    primary, *replicas = members
    try:
        if "votes" in sys.argv:
            vote(members)
        primary.start()
        for m in replicas:
            m.start(primary)
        sentinels += [start_sentinel(primary) for _ in range(3)]
        harness.case(can_fail_over, sentinels)
        harness.wait_for("a write", lambda: primary.command("SET", "k", 1) == "OK")
        harness.case(each_stops_before_its_successor_starts, primary, sentinels)
        harness.case(each_stops_after_its_successor_starts, primary, sentinels)
        harness.case(all_are_killed, primary, sentinels)
        primary.kill()
        harness.wait_for("another primary", lambda: name_another(sentinels, primary))
        (new,) = (m for m in replicas if m.at == sentinels[0].primary())
        harness.wait_for("it serves", lambda: new.answers() and new.command("GET", "k") == b"1")
    finally:
        for x in sentinels + members:
            x.end()


harness.run(main)
