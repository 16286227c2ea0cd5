#!/usr/bin/python3
"""A full sync arrives when an upgrade can no longer be put off. The replica keeps its region and
its primary, and the new program syncs again."""
import os
import signal
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402
import successor  # noqa: E402


def sync_arrives_late(old, new, *options):
    with (
        harness.Kvstash("--rdb-key-save-delay", 100000) as primary,
        successor.Upgradable("--key-load-delay", 10000, *options, program=old) as replica,
        replica.connect() as idle,
    ):
        assert primary.command("DEBUG", "POPULATE", 1000) == "OK"
        writer = successor.Counter(primary, 0)
        writer.start()
        assert idle.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
        primary.expect_logged("is starting a full sync")
        replica.replace(new)
        replica.process.send_signal(signal.SIGUSR2)
        replica.says("program takes over")
        assert primary.command("CONFIG", "SET", "rdb-key-save-delay", 0) == "OK"
        replica.says("Ready to accept connections", 2)
        assert successor.TOOK_OVER in replica.read_log()
        assert replica.command("CONFIG", "SET", "key-load-delay", 0) == "OK"
        assert replica.info("replication")["role"] == "slave"
        successor.check([writer], primary)
        pair.wait_for_all(replica, primary)
        assert replica.command("DEBUG", "DIGEST") == primary.command("DEBUG", "DIGEST")


def main():
    with tempfile.TemporaryDirectory() as folder:
        # The master waits two seconds for a worker that does not save its clients.
        slow = os.path.join(folder, "slow")
        successor.make(slow, progress_save="hang")
        harness.case(sync_arrives_late, slow, harness.KVSTASH)
        harness.case(sync_arrives_late, slow, harness.KVSTASH, "--appendonly", "yes")
        harness.case(sync_arrives_late, slow, slow)  # the same build keeps the control page


harness.run(main)
