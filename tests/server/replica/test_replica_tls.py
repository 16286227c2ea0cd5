#!/usr/bin/python3
"""test_replica_tls.py - replicas over TLS: the longer cases of cases_tls.py. quick_replica.py has
the short one.

    test_replica_tls.py [CASE ...]    only the cases of these names
"""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import cases_tls  # noqa: E402
from replica_set import Servers  # noqa: E402


def main():
    with Servers() as servers:
        harness.run_cases((cases_tls,), servers.begin_anew, "LONG")
        servers.part()


harness.run(main)
