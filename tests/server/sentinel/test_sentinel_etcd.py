#!/usr/bin/python3
"""test_sentinel_etcd.py - etcd clusters that are given, lost, or one too many.

Two sentinels use an etcd that the test runs. It loses all its data, and they tell it anew what they
know. Then two others found an etcd cluster each, since they cannot hear each other; and one goes
over.
"""
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from replica_group import Member  # noqa: E402
from sentinels import NAME, Etcd, Sentinel, settle  # noqa: E402


def knows(sentinel, others):
    try:
        quorum = sentinel.command("SENTINEL", "CKQUORUM", NAME)
        facts = sentinel.master()
        return (
            facts["num-other-sentinels"] == str(others)
            and quorum[:2] == "OK"
            and "failover_in_progress" not in facts["flags"]
        )
    except (OSError, EOFError, TypeError):
        return False


def etcd_of(sentinel):
    try:
        return sentinel.command("SENTINEL", "ENGINE")[1]
    except (OSError, EOFError, TypeError):
        return None


def hand_over(members, sentinels, primary):
    sentinels[0].fail_over()
    return settle(members, sentinels, primary)


def look_at_a_given_one(members):
    etcd, sentinels = Etcd(), []
    try:
        more = ["engine http://127.0.0.1:%d" % etcd.port]
        sentinels += [Sentinel(members[0], own=True, more=more) for _ in range(2)]
        harness.wait_for("they agree", lambda: all(knows(s, 1) for s in sentinels))
        primary = hand_over(members, sentinels, members[0])
        etcd.end()
        etcd.start()
        harness.wait_for(
            "the loss is noticed",
            lambda: any("writing this sentinel's state" in s.log() for s in sentinels))
        harness.wait_for("they agree again", lambda: all(knows(s, 1) for s in sentinels))
        harness.wait_for("the leader stays",
                         lambda: {s.primary() for s in sentinels} == {primary.at})
        return hand_over(members, sentinels, primary)
    finally:
        for x in [*sentinels, etcd]:
            x.end()


def look_at_two(primary):
    sentinels = []
    try:
        sentinels.append(Sentinel(primary, own=True))
        harness.wait_for("the first one's", lambda: etcd_of(sentinels[0]))
        sentinels[0].process.send_signal(signal.SIGSTOP)
        sentinels.append(Sentinel(primary, own=True))
        harness.wait_for("the second one's", lambda: etcd_of(sentinels[1]))
        sentinels[0].process.send_signal(signal.SIGCONT)
        harness.wait_for("one for both", lambda: len({etcd_of(s) for s in sentinels}) == 1)
        harness.wait_for("they agree", lambda: all(knows(s, 1) for s in sentinels))
    finally:
        for s in sentinels:
            s.end()


def main():
    members = [Member("redis-server") for _ in range(3)]
    try:
        members[0].start()
        for m in members[1:]:
            m.start(members[0])
        look_at_two(look_at_a_given_one(members))
    finally:
        for m in members:
            m.end()


harness.run(main)
