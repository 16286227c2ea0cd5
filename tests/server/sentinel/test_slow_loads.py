#!/usr/bin/python3
"""test_slow_loads.py - the server with the newest data loads its files for long after a restart. No
server with older data leads meanwhile, but a replica that is up to date takes over. For groups
under sentinels, shards of a cluster, and groups that vote.

    test_slow_loads.py [WORD ...]    only the cases whose names have one of these words
"""
import contextlib
import os
import shutil
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster_nodes  # noqa: E402
import harness  # noqa: E402
import managed  # noqa: E402
import sentinels  # noqa: E402
from cluster import SLOTS, Node  # noqa: E402
from replica_group import Member, follows, led, make_group  # noqa: E402
from slow_loads import (  # noqa: E402
    OPTIONS, expect_everywhere, expect_no_writes, fill, loading, slowly, takes_writes,
)  # fmt: skip

WAITS = "to load its files"
NEWEST = "newest"


def write_newest(primary, replicas=0):
    with primary.connect() as c:
        assert c.command("SET", NEWEST, 1) == "OK"
        assert c.command("WAIT", replicas, 0) >= replicas
        assert c.command("WAITAOF", 1, 0, 0)[0] == 1


def stop(member):
    member.process.terminate()
    assert member.process.wait(harness.STOP_S) == 0


def lose_power(member):
    member.kill()
    member.forget()


def lose_disk(member):
    stop(member)
    shutil.rmtree(os.path.join(member.dir, "appendonlydir"))
    os.unlink(os.path.join(member.dir, "kvstash.token"))


# ---- under sentinels ----


@contextlib.contextmanager
def watched():
    """A primary, its replica, and their sentinel."""
    with contextlib.ExitStack() as stack:
        primary, replica = (Member("kvstash", "appendonly yes") for _ in range(2))
        stack.callback(primary.end)
        stack.callback(replica.end)
        primary.start()
        replica.start(primary)
        sentinel = sentinels.Sentinel(primary, own=True)
        stack.callback(sentinel.end)
        harness.wait_for("the sentinel", sentinel.answers)
        assert sentinel.command("SENTINEL", "SET", sentinels.NAME, "quorum", 1) == "OK"

        def is_managed():
            with contextlib.suppress(OSError, EOFError):
                state = managed.state(replica)
                return state["managed"] == state["complete"] == "1" and state["members"]
            return False

        harness.wait_for("the replica may lead", lambda: is_managed() and takes_writes(primary))
        fill(primary)
        yield primary, replica, sentinel


def wait_for_reboot(sentinel, member):
    def has_seen():
        lines = sentinel.log().splitlines()
        return any("+reboot" in x and " %d" % member.port in x.partition("@")[0] for x in lines)

    harness.wait_for("the sentinel sees the new process", has_seen)


def the_primary_loads(end_replica, end_primary):
    with watched() as (primary, replica, sentinel):
        end_replica(replica)
        write_newest(primary)
        end_primary(primary)
        with slowly(primary):
            wait_for_reboot(sentinel, primary)
            replica.start(primary)
            expect_no_writes(replica)
        expect_everywhere(NEWEST, primary, replica)
        assert WAITS in sentinel.log()


def the_replica_loads():
    """The primary has a new disk. Its sentinel cannot keep it from taking writes at first."""
    with watched() as (primary, replica, sentinel):
        write_newest(primary, replicas=1)
        stop(replica)
        lose_disk(primary)
        with slowly(replica):
            wait_for_reboot(sentinel, replica)
            primary.start()
            wait_for_reboot(sentinel, primary)
            harness.wait_for("it is stopped", lambda: not takes_writes(primary))
            expect_no_writes(primary)
        harness.wait_for("it follows", lambda: follows(primary, replica))
        expect_everywhere(NEWEST, primary, replica)


def a_running_replica_takes_over():
    """It need not wait for down-after-milliseconds, which no wait of this test would outlast."""
    with watched() as (primary, replica, sentinel):
        longer = "down-after-milliseconds", 3600000
        assert sentinel.command("SENTINEL", "SET", sentinels.NAME, *longer) == "OK"
        write_newest(primary, replicas=1)
        stop(primary)
        with slowly(primary):
            expect_everywhere(NEWEST, replica)
        harness.wait_for("it follows", lambda: follows(primary, replica))
        expect_everywhere(NEWEST, primary, replica)


def group_with_a_stopped_replica():
    the_primary_loads(stop, stop)


def group_after_a_power_cut():
    the_primary_loads(lose_power, lose_power)


def group_whose_replica_missed_the_power_cut():
    """Its files are complete, and those of the primary may not be."""
    the_primary_loads(stop, lose_power)


def group_with_an_empty_replica():
    the_primary_loads(lose_disk, stop)


def group_with_an_empty_primary():
    the_replica_loads()


def group_with_a_running_replica():
    a_running_replica_takes_over()


# ---- in a cluster ----


@contextlib.contextmanager
def shard():
    """A master with all slots, and its replica. A third node gives the etcd cluster its
    majority."""
    with cluster_nodes.started(3, lambda: Node("--appendonly", "yes")) as nodes:
        _, master, replica = nodes
        slots = "CLUSTER", "ADDSLOTSRANGE", 0, SLOTS - 1
        harness.wait_for("slots", lambda: master.command(*slots) == "OK")
        cluster_nodes.follow(replica, master)
        cluster_nodes.three_vote(nodes)
        cluster_nodes.wait_for_heirs(replica)
        harness.wait_for("it serves", lambda: takes_writes(master))
        fill(master)
        yield master, replica


def stop_node(node):
    """Without a handover."""
    with contextlib.suppress(EOFError, ConnectionError):
        node.command("SHUTDOWN", "NOW")
    assert node.wait_end() == 0


def cut_node(node):
    node.kill_everything()
    os.unlink(node.region)


def empty_node(node):
    """It keeps its place in the cluster."""
    stop_node(node)
    shutil.rmtree(os.path.join(node.dir, "appendonlydir"))
    os.unlink(os.path.join(node.dir, "kvstash.token"))
    with contextlib.suppress(FileNotFoundError):
        os.unlink(os.path.join(node.dir, "dump.rdb"))


def node_slowly(node):
    node.options += OPTIONS
    return loading(node, node.start)


def the_master_loads(end_replica, end_master):
    with shard() as (master, replica):
        end_replica(replica)
        write_newest(master)
        end_master(master)
        with node_slowly(master):
            replica.start()
            expect_no_writes(replica)
        expect_everywhere(NEWEST, master, replica)


def shard_with_a_stopped_replica():
    the_master_loads(stop_node, stop_node)


def shard_after_a_power_cut():
    the_master_loads(cut_node, cut_node)


def shard_with_an_empty_replica():
    the_master_loads(empty_node, stop_node)


def shard_with_a_running_replica():
    with shard() as (master, replica):
        write_newest(master, replicas=1)
        cut_node(master)
        with node_slowly(master):
            expect_everywhere(NEWEST, replica)
        expect_everywhere(NEWEST, master, replica)


# ---- with quorum-members ----


def voters_without_a_whole_majority():
    """One has missed a write, and the other one that had it has a new disk."""
    group = make_group(3, "appendonly yes")
    try:
        primary, emptied, stale = led(group)
        fill(primary)
        stop(stale)
        write_newest(primary)
        lose_disk(emptied)
        stop(primary)
        with slowly(primary):
            stale.start()
            emptied.start()
            expect_no_writes(stale, emptied)
            stale.expect_logged("wait for 127.0.0.1:%d" % primary.port)
        expect_everywhere(NEWEST, *group)
    finally:
        for m in group:
            m.end()


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    for case in (
        voters_without_a_whole_majority,
        group_with_a_stopped_replica,
        group_after_a_power_cut,
        group_whose_replica_missed_the_power_cut,
        group_with_an_empty_replica,
        group_with_an_empty_primary,
        group_with_a_running_replica,
        shard_with_a_stopped_replica,
        shard_after_a_power_cut,
        shard_with_an_empty_replica,
        shard_with_a_running_replica,
    ):
        if not sys.argv[1:] or any(word in case.__name__ for word in sys.argv[1:]):
            harness.case(case)


harness.run(main)
