#!/usr/bin/python3
"""Workers borrow the links to replicas (replication/replica/loans.h). A worker's death at any crash
point costs neither a write nor the link, and a link ends with the replicator that has lent it.
test_loan_deaths.py and test_loan_links.py have the other cases."""
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import loans  # noqa: E402


def the_link_ends_with_the_replicator(primary):
    with primary.loan_out() as replicator:
        os.kill(replicator, signal.SIGKILL)
    primary.expect_reconnects(1)
    harness.wait_for("a new link", lambda: primary.count_syncs() == primary.syncs, 30)
    primary.victim.write()
    primary.check()


def a_worker_dies_at_each_point(primary):
    primary.sweep(loans.dies_with_lock)


def main():
    with loans.pair() as primary:
        harness.case(the_link_ends_with_the_replicator, primary)
        if primary.has_crash_points():
            harness.case(a_worker_dies_at_each_point, primary)


harness.run(main)
