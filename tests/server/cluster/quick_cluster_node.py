#!/usr/bin/python3
"""quick_cluster_node.py - what a node of a cluster does with the map that its agent tells it.

The test plays the agent, so there is no etcd cluster, and each case gives the same few servers
another map. Each module of cases_*.py has one subject.

    quick_cluster_node.py [CASE ...]    only the cases or modules of these names
"""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import cases_busy  # noqa: E402
import cases_clients  # noqa: E402
import cases_compare  # noqa: E402
import cases_fill  # noqa: E402
import cases_leave  # noqa: E402
import cases_map  # noqa: E402
import cases_moves  # noqa: E402
import cases_restarts  # noqa: E402
import cases_scan  # noqa: E402
import cases_stats  # noqa: E402
import cases_take  # noqa: E402
import cases_tasks  # noqa: E402
from cluster_agent import started  # noqa: E402

MODULES = (
    cases_map,  # first: nobody has told the servers a map
    cases_compare, cases_leave, cases_moves, cases_tasks, cases_fill, cases_stats, cases_take,
    cases_scan, cases_clients, cases_busy,
    cases_restarts,  # last: the first server ends without a cluster
)  # fmt: skip


def main():
    with started(3) as cluster:
        harness.run_cases(MODULES, lambda module: cluster.begin_anew(module.NODES))


harness.run(main)
