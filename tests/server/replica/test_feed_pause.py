#!/usr/bin/python3
"""Dense writes share a wake-up of the persister, but nobody waits for its pause (persist/feed.c).

The primary's clock stands, so a pause lasts until the test ends it."""
import contextlib
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402
import stepped_clock  # noqa: E402

WRITES = 50


@contextlib.contextmanager
def stopped_primary(*settings):
    """Yields it, a client, the replica, and a function that counts the persister's wake-ups."""
    with stepped_clock.Kvstash("--appendonly", "yes") as primary, harness.Kvstash() as replica:
        pair.catch_up(replica, primary)
        with primary.connect() as c:
            assert c.command("CONFIG", "SET", *settings) == "OK"
            pid = pair.pids(primary)["persister"]
            with primary.stopped_clock([pid]):
                primary.advance(200)
                yield primary, c, replica, lambda: primary.wakeups(pid)


def wait_for_count(replica, n):
    harness.wait_for("the replica has the write", lambda: replica.command("GET", "n") == b"%d" % n)


def dense_writes_share_a_wake_up(*settings):
    with stopped_primary(*settings) as (primary, c, replica, wakeups):
        wait_for_count(replica, c.command("INCR", "n"))  # a lone write does not wait
        before = wakeups()
        for _ in range(WRITES):
            n = c.command("INCR", "n")
            primary.settle()
        assert wakeups() - before < WRITES // 5, wakeups() - before
        primary.advance(stepped_clock.STEP_MS)
        wait_for_count(replica, n)
        for _ in range(3):
            assert c.pipeline([("INCR", "n"), ("INCR", "n"), ("WAIT", 1, 0)])[2] == 1


def held_replies_end_the_pause(*settings):
    with stopped_primary(*settings) as (primary, c, replica, _):
        for n in range(1, WRITES):
            assert c.command("INCR", "n") == n
            primary.settle()
        wait_for_count(replica, n)


def a_replica_syncs_without_a_timer():
    always = "--appendonly", "yes", "--appendfsync", "always"
    with harness.Kvstash() as primary, stepped_clock.Kvstash(*always) as replica:
        pair.catch_up(replica, primary)
        write = [("INCR", "n"), ("WAITAOF", 0, 1, 0)]
        with primary.connect() as c:
            assert c.pipeline(write)[1] == [0, 1]
            with replica.stopped_clock([]):
                for _ in range(WRITES):
                    assert c.pipeline(write)[1] == [0, 1]


def fsyncs_wake_no_promoted_replicator():
    always = "--appendonly", "yes", "--appendfsync", "always"
    with harness.Kvstash() as primary, stepped_clock.Kvstash(*always) as replica:
        pair.catch_up(replica, primary)
        pids = pair.pids(replica)
        with primary.connect() as c:
            assert c.pipeline([("INCR", "n"), ("WAITAOF", 0, 1, 0)])[1] == [0, 1]
            harness.suspend(pids["persister"])
            assert c.pipeline([("INCR", "n"), ("WAIT", 1, 0)])[1] == 1
        # The link ends while the replicator waits for the disk.
        assert primary.command("ACL", "SETUSER", "default", "-psync") == "OK"
        assert primary.command("CLIENT", "KILL", "TYPE", "replica") == 1
        harness.wait_for("no link", lambda: "trying again" in replica.read_log())
        os.kill(pids["persister"], signal.SIGCONT)
        assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
        assert replica.command("INCR", "n") == 3
        with replica.stopped_clock([pids["replicator"]]):
            before = replica.wakeups(pids["replicator"])
            for n in range(WRITES):
                assert replica.command("INCR", "m") == n + 1
                replica.settle()
            assert replica.wakeups(pids["replicator"]) - before < WRITES // 5


def main():
    harness.case(fsyncs_wake_no_promoted_replicator)
    harness.case(a_replica_syncs_without_a_timer)
    harness.case(dense_writes_share_a_wake_up, "appendonly", "no")
    harness.case(dense_writes_share_a_wake_up, "appendfsync", "everysec")
    harness.case(held_replies_end_the_pause, "appendfsync", "always")
    harness.case(held_replies_end_the_pause, "write-quorum", 2)


harness.run(main)
