#!/usr/bin/python3
"""test_sentinel_copies.py - three machines are started from one image, on which a sentinel had run:
all have its ID. Each takes an ID of its own, but for one at most, and they share an etcd cluster.

First the image has only the sentinel's file, then also its etcd cluster.

    test_sentinel_copies.py [CASE]
"""
import contextlib
import os
import shutil
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from replica_group import Member  # noqa: E402
from sentinels import Place, Sentinel  # noqa: E402

IMAGE = "%040x" % 7


def line_of(place):
    return "sentinel announce-ip " + place.address


def begin(primary):
    place = Place()
    return Sentinel(primary, place=place, own=True, more=[line_of(place), "sentinel myid " + IMAGE])


def expect_three(sentinels):
    harness.wait_for("they meet", lambda: all(s.can_change("3") for s in sentinels))
    assert len({s.command("SENTINEL", "MYID") for s in sentinels}) == 3
    assert sum("generating a new ID" in s.log() for s in sentinels) >= 2


def the_file_is_copied(primary, sentinels):
    sentinels += [begin(primary) for _ in range(3)]
    expect_three(sentinels)


def has_etcd(sentinel):
    """Which answers."""
    with contextlib.suppress(OSError, EOFError):
        return b"engine_status:ok" in sentinel.command("INFO", "engine")
    return False


def the_etcd_is_copied(primary, sentinels):
    """The image's machine runs no more."""
    image = begin(primary)
    harness.wait_for("an engine", lambda: has_etcd(image))
    image.process.terminate()
    image.process.wait(harness.STOP_S)
    for _ in range(3):
        copy = begin(primary)
        sentinels.append(copy)
        copy.kill()
        shutil.rmtree(copy.folder(), ignore_errors=True)
        shutil.copytree(image.folder(), copy.folder(), ignore=shutil.ignore_patterns("*:*"))
        with open(copy.file, "w", encoding="utf-8") as f:
            f.write(copy.first)
    image.end()
    for s in sentinels:
        s.start()
    expect_three(sentinels)


def main():
    members = [Member("redis-server") for _ in range(2)]
    try:
        members[0].start()
        members[1].start(members[0])
        for case in the_file_is_copied, the_etcd_is_copied:
            if sys.argv[1:] in ([], [case.__name__]):
                sentinels = []
                try:
                    harness.case(case, members[0], sentinels)
                finally:
                    for s in sentinels:
                        s.end()
    finally:
        for m in members:
            m.end()


harness.run(main)
