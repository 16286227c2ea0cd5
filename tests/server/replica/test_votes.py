#!/usr/bin/python3
"""test_votes.py - groups of quorum-members: what a client was told survives, whichever member is
told to lead, and whatever they lose; a server that may not lead lets the others serve.

One group has no files. Another one has, and writes them first each second, then with each reply.

    test_votes.py [CASE ...]    only the cases or modules of these names
"""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import cases_votes  # noqa: E402
import cases_votes_losses  # noqa: E402
import cases_votes_members  # noqa: E402
import cases_votes_return  # noqa: E402
import cases_votes_watched  # noqa: E402
from replica_group import Member, make_group, vote  # noqa: E402

WITHOUT_FILES = cases_votes, cases_votes_losses, cases_votes_members  # the last one ends the group
LOGGED = cases_votes_return, cases_votes_losses, cases_votes_watched


def without_files():
    group = [Member("kvstash") for _ in range(3)]
    vote(group)
    try:
        harness.case(cases_votes.first_primary, group)
        harness.run_cases(WITHOUT_FILES, lambda _: group)
    finally:
        for m in group:
            m.end()


def logged():
    group = make_group(3, "appendonly yes", "appendfsync everysec")
    try:
        harness.wait_for("an idle follower", lambda: cases_votes_return.rests(group[1]))
        harness.run_cases(LOGGED[:1], lambda _: group)
        for m in group:
            m.append("appendfsync always")
            assert m.command("CONFIG", "SET", "appendfsync", "always") == "OK"
        harness.run_cases(LOGGED, lambda _: group, "ALWAYS")
    finally:
        for m in group:
            m.end()


def main():
    without_files()
    logged()


harness.run(main)
