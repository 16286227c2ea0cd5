#!/usr/bin/python3
"""A replica joins the snapshot for one that has left. It gets all writes since that snapshot began,
although the backlog's time or size has run out meanwhile."""
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402


def joins_late(*options):
    limits = "--repl-backlog-ttl", 1, "--repl-backlog-size", 16384, "--rdb-key-save-delay", 10000
    with harness.Kvstash(*limits, *options) as primary, harness.Kvstash() as replica:
        assert primary.command("DEBUG", "POPULATE", 20000) == "OK"
        assert replica.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
        primary.expect_logged("is starting a full sync")
        assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
        primary.expect_logged("cannot accept replica")
        time.sleep(3)  # without writes, so a new stream would begin at the snapshot's offset
        for n in range(30):
            assert primary.command("SET", n, b"x" * 10000) == "OK"
        assert replica.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
        harness.wait_for("its request", lambda: primary.info("stats")["sync_full"] == "2")
        assert primary.command("CONFIG", "SET", "rdb-key-save-delay", 0) == "OK"
        pair.wait_for_all(replica, primary)
        assert replica.command("EXISTS", *range(30)) == 30
        assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
        harness.wait_for("the backlog's end",
                         lambda: primary.info("replication")["repl_backlog_active"] == "0")


def main():
    harness.case(joins_late)
    harness.case(joins_late, "--appendonly", "yes")


harness.run(main)
