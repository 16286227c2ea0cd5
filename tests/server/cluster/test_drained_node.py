#!/usr/bin/python3
"""redis-cli removes a node whose slots have just moved to a node that is still saving them."""
import concurrent.futures
import contextlib
import glob
import os
import resource
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402

KEYS = ["{b}%d" % n for n in range(1000)]
SLOT = cluster.slot_of("b")
SLOW = {"rdb-key-save-delay": 200000}


def saving_node():
    return cluster.Node("--save", "3600 1", "--cluster-node-timeout", 15000)


@contextlib.contextmanager
def filled(count, node=saving_node):
    with cluster_nodes.started(count, node) as nodes:
        target, source = nodes[:2]
        assert source.ask("CLUSTER", "ADDSLOTS", SLOT) == "OK"
        assert target.ask("CLUSTER", "ADDSLOTSRANGE", 0, SLOT - 1, SLOT + 1, 16383) == "OK"
        words = [word for key in KEYS for word in (key, 1)]
        harness.wait_for("the keys", lambda: source.command("MSET", *words) == "OK")
        yield nodes


def during_the_save():
    with filled(2) as (target, source):
        name = source.id()
        with harness.settings(SLOW, target):
            cluster.import_slots(target, SLOT, SLOT)
            harness.wait_for("the source has no slot", lambda: not source.slots())
            tool = subprocess.Popen(["redis-cli", "--cluster", "del-node", target.at, name])
            time.sleep(3)
            assert name.encode() in target.command("CLUSTER", "NODES")
            assert source.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT) == len(KEYS)
        assert tool.wait(harness.WAIT_S) == 0
        assert name.encode() not in target.command("CLUSTER", "NODES")
        assert (source.command("DBSIZE"), target.command("DBSIZE")) == (0, len(KEYS))


def before_the_deletion():
    with filled(2) as (target, source), concurrent.futures.ThreadPoolExecutor() as pool:
        name = source.id()
        agent = cluster_nodes.process_of(source, "kvstash-sentinel")
        with harness.settings(SLOW, target):
            cluster.import_slots(target, SLOT, SLOT)
            harness.wait_for("the source has no slot", lambda: not source.slots())
            harness.suspend(agent)
        try:
            harness.wait_for("the save", lambda: target.info()["kvstash_received_unsaved"] == "0")
            time.sleep(1)
            reply = pool.submit(cluster_nodes.forget, target, name)
            time.sleep(1)
            assert name.encode() in target.command("CLUSTER", "NODES")
        finally:
            os.kill(agent, signal.SIGCONT)
        assert reply.result() == "OK" == cluster_nodes.reset(source)


def source_cannot_delete():
    """Its log cannot grow. The error says how to go on, and that works."""
    def logging_node():
        return cluster.Node("--appendonly", "yes", "--auto-aof-rewrite-percentage", 0)

    with filled(2, logging_node) as (target, source):
        for first in range(0, 250000, 1000):  # their deletions overflow a worker's log ring
            words = [w for n in range(first, first + 1000) for w in ("{b}%025d" % n, "v" * 10)]
            assert source.ask("MSET", *words) == "OK"
        name, keys = source.id(), source.ask("DBSIZE")
        assert source.ask("WAITAOF", 1, 0, 0) == [1, 0]
        size = max(map(os.path.getsize, glob.glob(source.dir + "/appendonlydir/*.incr.aof")))
        persister = cluster_nodes.process_of(source, "kvstash persister")
        resource.prlimit(persister, resource.RLIMIT_FSIZE, (size, resource.RLIM_INFINITY))
        harness.wait_for("the error", lambda: "MISCONF" in repr(source.command("DEL", "{b}0")))
        cluster.import_slots(target, SLOT, SLOT)
        reply = cluster_nodes.forget(target, name)
        assert "stop the node first" in repr(reply), reply
        source.kill_everything()
        harness.wait_for("FORGET", lambda: cluster_nodes.forget(target, name) == "OK")
        assert target.ask("DBSIZE") == keys - 1


def source_has_a_replica():
    with filled(3) as (target, source, replica), concurrent.futures.ThreadPoolExecutor() as pool:
        cluster_nodes.follow(replica, source)
        with harness.settings(SLOW, target):
            cluster.import_slots(target, SLOT, SLOT)
            reply = pool.submit(cluster_nodes.forget, target, source.id())
            time.sleep(2)
            assert not reply.done(), reply.result()
        assert reply.result() == "OK", reply.result()


def libraries_are_no_lost_writes():
    """The source becomes a replica, and so does a new node, to which redis-cli gives libraries."""
    library = "#!lua name=app\nredis.register_function('one', function() return 1 end)"
    with filled(3) as (target, source, new):
        for node in target, source, new:
            assert node.ask("FUNCTION", "LOAD", library) == b"app"
        cluster.import_slots(target, SLOT, SLOT)
        cluster_nodes.follow(new, target)
        for node in source, new:
            harness.wait_for("its copy", lambda n=node: cluster_nodes.has_copy(n, target))
            assert glob.glob(node.dir + "/*.replaced") == []


def main():
    for case in (during_the_save, before_the_deletion, source_cannot_delete, source_has_a_replica,
                 libraries_are_no_lost_writes):
        harness.case(case)


harness.run(main)
