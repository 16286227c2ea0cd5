#!/usr/bin/python3
"""test_group_upgrade.py - the members of a `group` of the previous release are upgraded in place,
and restart in turn into this version and back, with their disks and without. No operator acts, and
a client that writes loses nothing. Groups of older releases come back after a stop of all members.

    test_group_upgrade.py [WORD ...]    only the cases whose names have one of these words
"""
import contextlib
import os
import sys
import threading

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import released  # noqa: E402
import successor  # noqa: E402
from own_sentinels import NAME, primary_of, pods, wait_until_ready  # noqa: E402


def write(group, confirmed, done):
    n = 0
    while not done.wait(0.05):
        n += 1
        pod = group[n % len(group)]
        if pod.ask(pod.port, "SADD", "numbers", n) == 1:
            confirmed.add(b"%d" % n)


@contextlib.contextmanager
def written(program, has_defaults=False):
    """A running group, and the numbers that it has acknowledged."""
    confirmed, done = set(), threading.Event()
    with pods() as group:
        for pod in group:
            if has_defaults:
                pod.use_default_files()
            pod.program = successor.install(pod.dir, program)
            pod.start()
        wait_until_ready(*group)
        writer = threading.Thread(target=write, args=(group, confirmed, done))
        writer.start()
        try:
            expect_writes(group, confirmed)
            yield group, confirmed
        finally:
            done.set()
            writer.join()


def expect_writes(group, confirmed):
    wait_until_ready(*group)
    before = set(confirmed)
    harness.wait_for("another write", lambda: len(confirmed) > len(before))
    assert before <= set(primary_of(group).command("SMEMBERS", "numbers"))


def fail_over(group, confirmed):
    primary = primary_of(group)
    harness.wait_for("a failover", lambda: primary_of(group) is not primary
                     or primary.sentinel("FAILOVER", NAME) == "OK")
    harness.wait_for("another primary", lambda: primary_of(group) is not primary)
    expect_writes(group, confirmed)


def in_place(has_defaults=False):
    with written(released.previous(), has_defaults) as (group, confirmed):
        for pod in group:
            successor.fail_upgrade(pod.dir, pod.process, pod.server.read_log)
            expect_writes(group, confirmed)
            successor.install(pod.dir, harness.KVSTASH)
            pod.upgrade()
            assert pod.info("server")["kvstash_version"] == successor.VERSION
            expect_writes(group, confirmed)
            fail_over(group, confirmed)
        assert not any("is older than" in pod.server.read_log() for pod in group)


def in_place_with_defaults():
    in_place(has_defaults=True)


def restart_in_turn(group, program, volumes, confirmed):
    primary = primary_of(group)
    for pod in sorted(group, key=lambda p: p is not primary):  # so both versions elect together
        pod.stop()
        if not volumes:
            pod.lose_disk()
        pod.program = program
        pod.start()
        expect_writes(group, confirmed)


def by_restarts():
    with written(released.previous()) as (group, confirmed):
        for volumes in True, False:
            for program in harness.KVSTASH, released.previous():
                restart_in_turn(group, program, volumes, confirmed)


def an_older_group_is_refused_and_comes_back_after_a_stop():
    with written(released.too_old()) as (group, confirmed):
        for pod in group:
            successor.install(pod.dir, harness.KVSTASH)
            successor.expect_refusal(pod.process, pod.server.read_log)
        expect_writes(group, confirmed)

        primary = primary_of(group)
        new = next(pod for pod in group if pod is not primary)
        new.stop()
        new.start()
        harness.wait_for("the refusal", lambda: "is older than" in
                         new.info().get("master_link_error", ""))
        expect_writes([pod for pod in group if pod is not new], confirmed)

        for pod in group:
            pod.stop()
        for pod in group:
            pod.start()
        expect_writes(group, confirmed)
        fail_over(group, confirmed)


def main():
    for case in (in_place, in_place_with_defaults,
                 an_older_group_is_refused_and_comes_back_after_a_stop, by_restarts):
        if not sys.argv[1:] or any(word in case.__name__ for word in sys.argv[1:]):
            harness.case(case)


harness.run(main)
