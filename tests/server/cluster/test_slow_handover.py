#!/usr/bin/python3
"""A planned failover loses no acknowledged write, even if the primary's disk is slow or full."""
import concurrent.futures
import contextlib
import errno
import os
import shutil
import sys
import threading
import time
import unittest.mock

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402
import tap  # noqa: E402
from frozen import frozen  # noqa: E402

SYNC_US = 2200000  # the primary's promise takes two, and so outlasts the sentinel's CLIENT PAUSE


class TappedNode(cluster.Node):
    def __init__(self, timeout_ms):
        super().__init__("--cluster-node-timeout", timeout_ms)
        self.tap = tap.Tap(self.dir)

    def start(self):
        with unittest.mock.patch.dict(os.environ, self.tap.environment(self.dir)):
            super().start()


def count_until_refused(primary, has_begun):
    """Returns the last number that the primary has acknowledged."""
    last, end_s = 0, time.monotonic() + harness.WAIT_S
    with contextlib.suppress(EOFError, ConnectionError), primary.connect() as c:
        while isinstance(reply := c.command("INCR", "n"), int):
            assert time.monotonic() < end_s, "the primary stays"
            last = reply
            has_begun.set()
    return last


def slow_disk(disk):
    disk.set_sync(SYNC_US, alike=True)


def full_disk(disk):
    disk.arm(["write"], error=errno.ENOSPC, match="kvstash.token.new")


def state(node, name):
    lines = node.command("KVSTASH", "STATE").decode().split("\r\n")
    return int(dict(line.split(":", 1) for line in lines if line)[name])


@contextlib.contextmanager
def shard(timeout_ms):
    with cluster_nodes.started(4, lambda: TappedNode(timeout_ms)) as nodes:
        replica, primary = nodes[0], nodes[3]
        cluster_nodes.three_vote(nodes)
        assert primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
        cluster_nodes.follow(replica, primary)
        cluster_nodes.in_sync(primary, replica)
        harness.wait_for("a lease", lambda: state(primary, "lease_ms") > timeout_ms / 3)
        harness.wait_for("a write", lambda: primary.command("SET", "n", 0) == "OK")
        yield primary, replica


def freeze_after_promise(replica, former_token):
    """Otherwise it connects again after a second, and the primary steps down for its new token."""
    replicator = cluster_nodes.process_of(replica, "kvstash replicator")
    harness.wait_for("the promise", lambda: state(replica, "token") > former_token)
    with frozen(replicator):
        time.sleep(3)


def hand_over(spoil, timeout_ms, by_shutdown, is_replica_late=False):
    with shard(timeout_ms) as (primary, replica):
        has_begun = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(count_until_refused, primary, has_begun)
            assert has_begun.wait(harness.WAIT_S)
            spoil(primary.tap)
            if by_shutdown:
                primary.end()
            else:
                assert replica.ask("CLUSTER", "FAILOVER") == "OK"
            if is_replica_late:
                freeze_after_promise(replica, state(primary, "token"))
            last = writer.result(harness.WAIT_S)
        primary.tap.set_sync(0)
        primary.tap.disarm()
        harness.wait_for("the new primary", lambda: replica.command("SET", "k", 1) == "OK")
        assert int(replica.command("GET", "n")) >= last
        assert spoil is not full_disk or primary.tap.failed


def all_disks_are_full():
    """Nobody can promise, so the primary stays, and its writers do not wait for a timeout."""
    with shard(5000) as (primary, replica), primary.connect() as c:
        full_disk(primary.tap)
        full_disk(replica.tap)
        replica.ask("CLUSTER", "FAILOVER")
        harness.wait_for("a refusal", lambda: primary.tap.failed and replica.tap.failed)
        end_s = time.monotonic() + 8  # longer than the lease
        while (began_s := time.monotonic()) < end_s:
            assert isinstance(c.command("INCR", "n"), int) and time.monotonic() - began_s < 4
        assert c.command("WAIT", 1, 0) == 1
        primary.tap.disarm()
        replica.tap.disarm()


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    for by_shutdown in False, True:
        harness.case(hand_over, slow_disk, 15000, by_shutdown)
    harness.case(hand_over, slow_disk, 5000, False)  # the lease ends before the promise is stored
    for is_replica_late in False, True:
        harness.case(hand_over, full_disk, 15000, False, is_replica_late)
    harness.case(all_disks_are_full)


harness.run(main)
