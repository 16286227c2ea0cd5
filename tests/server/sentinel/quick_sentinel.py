#!/usr/bin/python3
"""quick_sentinel.py - three kvstash-sentinels find each other, and share an etcd cluster.

Their primary is killed, then another one is told to hand over; clients and files know the new one
each time. A client that subscribed hears of it, a script is called, and a sentinel that was killed
goes on where it was.
"""
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from replica_group import Member  # noqa: E402
from sentinels import NAME, Sentinel, name_another, settle  # noqa: E402


def are_ready(sentinels, etcd_members):
    for s in sentinels:
        try:
            if not s.knows_all() or isinstance(
                s.command("SENTINEL", "CKQUORUM", NAME), harness.Error
            ):
                return False
            urls = s.command("SENTINEL", "ENGINE")[1]
        except (OSError, EOFError, TypeError):
            return False
        if urls.count(b",") + 1 < etcd_members:
            return False
    return True


def pause_until_another_leads(old, sentinels, begun):
    harness.wait_for("another leader", lambda: name_another(sentinels, old))
    return time.monotonic() - begun


def hears(listener, old, new):
    told = listener.read()
    assert told[2].decode() == "%s 127.0.0.1 %d 127.0.0.1 %d" % (NAME, old.port, new.port), told


def roles_of_calls(script):
    with open(script + ".out", encoding="utf-8") as f:
        return sorted(line.split()[1] for line in f.read().splitlines())


def main():
    members = [Member("kvstash"), Member("redis-server"), Member("redis-server")]
    sentinels = []
    script = os.path.join(members[0].dir, "script")
    with open(script, "w", encoding="utf-8") as f:
        f.write('#!/bin/sh\necho "$@" >> %s.out\n' % script)
    os.chmod(script, 0o755)
    try:
        members[0].start()
        for m in members[1:]:
            m.start(members[0])
        more = ["sentinel client-reconfig-script %s %s" % (NAME, script)]
        sentinels += [Sentinel(members[0], own=True, more=more) for _ in range(3)]
        # until the etcd cluster has grown, it stops whenever one of two members is late
        harness.wait_for("the engine has three members", lambda: are_ready(sentinels, 3))

        listener = sentinels[0].connect()
        listener.command("SUBSCRIBE", "+switch-master")
        begun = time.monotonic()
        members[0].kill()
        print("killed: %.1f s" % pause_until_another_leads(members[0], sentinels, begun))
        members[0].start()
        first = settle(members, sentinels, members[0])
        hears(listener, members[0], first)

        first.command("SET", "a", "1")
        harness.wait_for("all have it", lambda: all(m.command("GET", "a") == b"1" for m in members))
        begun = time.monotonic()
        sentinels[1].fail_over()
        print("told: %.1f s" % pause_until_another_leads(first, sentinels, begun))
        second = settle(members, sentinels, first)
        hears(listener, first, second)
        assert second.command("GET", "a") == b"1"

        called = ["leader"] * 2 + ["observer"] * 4
        harness.wait_for("scripts have run", lambda: roles_of_calls(script) == called)

        sentinels[2].kill()
        sentinels[2].start()
        harness.wait_for("it is back", lambda: are_ready(sentinels, 3))
        assert sentinels[2].primary() == second.at
    finally:
        for x in sentinels + members:
            x.end()


harness.run(main)
