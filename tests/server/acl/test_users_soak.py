#!/usr/bin/python3
"""The long run of test_users_failovers.py."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import user_history  # noqa: E402


def main():
    user_history.play(user_history.Group, harness.number(30))
    user_history.play(user_history.Cluster, harness.number(16))


harness.run(main)
