#!/usr/bin/python3
"""quick_replica.py - primaries and replicas, and what their clients see of that: two servers of
kv-stash and three redis-servers follow each other in turns.

    quick_replica.py [CASE ...]    only the cases or modules of these names
"""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import cases_clients  # noqa: E402
import cases_deaths  # noqa: E402
import cases_ends  # noqa: E402
import cases_events  # noqa: E402
import cases_exchange  # noqa: E402
import cases_expired  # noqa: E402
import cases_failover  # noqa: E402
import cases_links  # noqa: E402
import cases_names  # noqa: E402
import cases_quorum  # noqa: E402
import cases_quorum_seen  # noqa: E402
import cases_rules  # noqa: E402
import cases_stream  # noqa: E402
import cases_tls  # noqa: E402
import cases_tools  # noqa: E402
import cases_waitaof  # noqa: E402
from replica_set import Servers  # noqa: E402

MODULES = (
    cases_stream, cases_events, cases_expired, cases_rules, cases_exchange, cases_clients,
    cases_failover, cases_tls, cases_tools, cases_waitaof, cases_quorum, cases_quorum_seen,
    cases_links, cases_names, cases_ends,
    cases_deaths,
)  # fmt: skip


def main():
    with Servers() as servers:
        harness.run_cases(MODULES, servers.begin_anew)
        servers.part()


harness.run(main)
