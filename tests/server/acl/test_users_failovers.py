#!/usr/bin/python3
"""With acl-replicate, a confirmed user can log in at each later primary, and a confirmed deletion
is never undone. A group and a cluster meet each kind of fault once."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import user_history  # noqa: E402


def main():
    user_history.play(user_history.Group, harness.number(5))
    user_history.play(user_history.Cluster, harness.number(4))


harness.run(main)
