#!/usr/bin/python3
"""quick_sentinel_front.py - what clients and administrators see of a kvstash-sentinel: its file,
its replies, and what it bears. Two of them watch two redis-servers.

    quick_sentinel_front.py [CASE ...]    only the cases or modules of these names
"""
import os
import resource
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import cases_file  # noqa: E402
import cases_guards  # noqa: E402
import cases_records  # noqa: E402
import cases_replies  # noqa: E402
import cases_strangers  # noqa: E402
from replica_group import Member  # noqa: E402
from sentinels import Sentinel  # noqa: E402

FILES = 64  # the first sentinel's soft limit at the start
MODULES = cases_guards, cases_replies, cases_file, cases_records, cases_strangers


class Watched:
    """primary and replica are redis-servers, own two kvstash-sentinels."""

    def __init__(self):
        self.primary, self.replica, self.own = Member("redis-server"), Member("redis-server"), []

    def start(self):
        self.primary.start()
        self.replica.start(self.primary)
        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (FILES, hard))
        try:
            more = ["# a remark", "sentinel parallel-syncs m 2"]
            self.own.append(Sentinel(self.primary, own=True, more=more))
        finally:
            resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
        self.own.append(Sentinel(self.primary, own=True))
        harness.wait_for("they know each other", lambda: all(map(self.knows_other, self.own)))

    @staticmethod
    def knows_other(sentinel):
        assert sentinel.process.poll() is None, "it has ended"
        try:
            return sentinel.answers() and sentinel.master()["num-other-sentinels"] == "1"
        except (OSError, EOFError):
            return False

    def end(self):
        for x in [*self.own, self.primary, self.replica]:
            x.end()


def main():
    watched = Watched()
    try:
        watched.start()
        harness.run_cases(MODULES, lambda _: watched)
        harness.run_cases(MODULES, lambda _: watched, "LAST")
    finally:
        watched.end()


harness.run(main)
