#!/usr/bin/python3
"""test_cluster_masters.py - who leads when a master has died, or comes back with less than it had:
never one that lacks what others have, unless somebody orders it. Then a master with two replicas
hands over, and nodes leave by RESET as in Redis: only masters with keys refuse it; SOFT keeps name
and epoch, HARD does not; a replica gives its data up.

Case by case, with the same three nodes: a master, its replica, and one with a single slot, which
has the etcd cluster.
"""
import contextlib
import os
import shutil
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from cluster import SLOTS, TIMEOUT_MS, slot_of  # noqa: E402
from cluster_nodes import (  # noqa: E402
    follow, grown, has_copy, info, meet, process_of, started, three_vote, wait_for_heirs,
)  # fmt: skip
from replica_group import freeze  # noqa: E402

KEYS = 1000
OTHER_KEY = "h"  # none of the master's keys has its slot
OTHERS = slot_of(OTHER_KEY)
FORCE = "CLUSTER", "FAILOVER", "FORCE"
HAS_KEYS = "ERR CLUSTER RESET can't be called with master nodes containing keys"
PING_S = 10  # repl-ping-replica-period, which cluster-replica-validity-factor adds


def comes_back(dead, master):
    """Returns both, the master first."""
    dead.start()
    harness.wait_for("it follows", lambda: has_copy(dead, master))
    return master, dead


def leads_by_order_alone(other, replica):
    """Its master is dead, and the cluster down until somebody says it."""
    harness.wait_for("it is down", lambda: info(other)["cluster_state"] == "fail")
    time.sleep(2 * TIMEOUT_MS / 1000)
    assert not replica.leads()
    harness.wait_for("an order", lambda: replica.command(*FORCE) == "OK")
    harness.wait_for("it leads", lambda: replica.leads() and info(other)["cluster_state"] == "ok")


def without_a_copy(other, master, replica):
    """The master dies as soon as it has got its first replica. That one has no copy yet."""
    name, keys = master.id(), master.command("DBSIZE")
    harness.suspend(process_of(master, "kvstash replicator"))  # it would send one
    words = "CLUSTER", "REPLICATE", name
    harness.wait_for("the order", lambda: replica.command(*words) == "OK")
    master.kill_everything()
    replica.expect_logged("+odown master %s" % name)
    time.sleep(2 * TIMEOUT_MS / 1000)
    assert not replica.leads(), "it leads without what its master had"
    master.start()
    harness.wait_for("it leads again", lambda: master.command("GET", "a") == b"old")
    assert master.command("DBSIZE") == keys
    harness.wait_for("a copy", lambda: has_copy(replica, master))
    harness.wait_for("all know it", lambda: info(other)["cluster_state"] == "ok")


def lose_region(node):
    node.kill_everything()
    os.unlink(node.region)


def files_are_older(other, master, replica):
    """A master that has only what its files had leads by order only: another one has led since, and
    is dead now."""
    wait_for_heirs(replica)
    lose_region(master)
    harness.wait_for("the replica leads", lambda: replica.command("SET", "a", "new") == "OK")
    replica.kill_everything()
    master.start()
    harness.wait_for("the log says why", lambda: "promoted automatically" in master.read_log())
    harness.wait_for(  # cluster-require-full-coverage
        "the others serve nothing either",
        lambda: isinstance(other.command("GET", OTHER_KEY), harness.Error),
    )
    leads_by_order_alone(other, master)
    harness.wait_for("its data", lambda: master.command("GET", "a") == b"old")


def files_are_the_newest(other, master):
    """Nobody else has led: it leads by itself, though its replica is dead."""
    lose_region(master)
    master.start()
    harness.wait_for("it leads again", lambda: master.command("GET", "a") == b"old")
    harness.wait_for("all know it", lambda: info(other)["cluster_state"] == "ok")


def no_failover(other, master, replica):
    """cluster-replica-no-failover"""
    own = replica.id()
    wait_for_heirs(replica)  # else no order makes it lead
    replica.command("CONFIG", "SET", "cluster-replica-no-failover", "yes")
    shown = "slave,nofailover"
    harness.wait_for(
        "all know it", lambda: all(shown in n.nodes()[own][1] for n in (other, master, replica))
    )
    master.kill_everything()
    leads_by_order_alone(other, replica)
    replica.command("CONFIG", "SET", "cluster-replica-no-failover", "no")


def old_data(other, master, replica):
    """It was cut off for longer than cluster-replica-validity-factor allows: the master refuses new
    links, and closes the one that there is."""
    replica.command("CONFIG", "SET", "cluster-replica-validity-factor", 1)
    wait_for_heirs(replica)
    assert master.command("ACL", "SETUSER", "default", "-psync") == "OK"
    assert master.command("CLIENT", "KILL", "TYPE", "replica") == 1
    down, old_s = "master_link_down_since_seconds", TIMEOUT_MS / 1000 + PING_S + 1
    harness.wait_for("old data", lambda: int(replica.info("replication").get(down, 0)) > old_s)
    freeze(replica, signal.SIGSTOP)  # a start keeps the users, so the right returns before the kill
    assert master.command("ACL", "SETUSER", "default", "+psync") == "OK"
    master.kill_everything()
    freeze(replica, signal.SIGCONT)
    leads_by_order_alone(other, replica)


@contextlib.contextmanager
def agent_stands(node):
    agent = process_of(node, "kvstash-sentinel")
    os.kill(agent, signal.SIGSTOP)
    yield
    os.kill(agent, signal.SIGCONT)


def lose_lease(node):
    """For a moment it does not lead."""
    begun = len(node.read_log())
    with agent_stands(node):
        node.expect_logged("is no longer the primary", begun)
    harness.wait_for("it leads again", lambda: node.command("SET", "a", "1") == "OK")


def wipe(node):
    node.kill_everything()
    os.unlink(node.region)
    for name in os.listdir(node.dir):
        path = os.path.join(node.dir, name)
        if os.path.isdir(path):
            shutil.rmtree(path)
        elif path != node.log_path:
            os.unlink(path)


def an_empty_server_at_its_address(nodes, master, replica):
    """A master's data were lost. The replica does not copy that one's nothing, but leads with all
    keys. And the empty server gets no keys before it is to join: redis-cli would refuse it then."""
    assert master.command("FLUSHALL") == "OK"
    for i in range(KEYS):
        assert master.command("SET", "key:%d" % i, i) == "OK"
    three_vote(nodes)
    wait_for_heirs(replica)
    harness.wait_for("all keys", lambda: replica.command("DBSIZE") == KEYS)
    old = master.id()
    wipe(master)
    freeze(replica, signal.SIGSTOP)
    master.start()
    time.sleep(1.5)  # shorter than cluster-node-timeout
    freeze(replica, signal.SIGCONT)
    harness.wait_for("the replica leads", lambda: replica.command("SET", "a", "1") == "OK")
    lose_lease(replica)
    keys = replica.command("DBSIZE")
    assert keys == KEYS + 1, "%d keys" % keys
    time.sleep(7)  # a replica that strays is told to follow within 5 s
    assert master.command("DBSIZE") == 0 and len(master.nodes()) == 1
    assert replica.command("CLUSTER", "FORGET", old) == "OK"
    with agent_stands(replica):
        meet(master, replica)  # one that is busy: they come together later
    follow(master, replica)
    assert master.command("DBSIZE") == KEYS + 1


def is_alone(node):
    return len(node.nodes()) == 1 and not node.slots()


def take_over(replica):
    harness.wait_for("the order", lambda: replica.command("CLUSTER", "FAILOVER") == "OK")
    harness.wait_for("it leads", replica.leads)


def one_stood_still(successor, late):
    """While another one took its master's place. It follows the new master soon."""
    freeze(late, signal.SIGSTOP)
    successor.expect_logged("+sdown slave %s" % late.at)
    take_over(successor)
    successor.expect_logged("+switch-master")
    freeze(late, signal.SIGCONT)
    harness.wait_for("it follows", lambda: has_copy(late, successor))


def master_leaves(master, plain, declining):
    """The connection that ordered it gets the answer, though others are closed. The slots go to a
    replica without cluster-replica-no-failover, though one with it has a better priority."""
    name, own, epoch = declining.id(), master.id(), info(master)["cluster_current_epoch"]
    declining.command("CONFIG", "SET", "cluster-replica-no-failover", "yes")
    declining.command("CONFIG", "SET", "replica-priority", 1)
    harness.wait_for("it is known", lambda: "nofailover" in master.nodes()[name][1])
    wait_for_heirs(plain)
    assert master.command("SET", "a", 1) == "OK"
    with master.connect() as c:
        assert c.command("CLUSTER", "RESET") == harness.Error(HAS_KEYS)
        assert c.command("FLUSHALL") == "OK"
        got = c.command("CLUSTER", "RESET")
        assert got == "OK", got
        assert c.command("CLUSTER", "MYID").decode() == own
    assert is_alone(master)
    assert int(info(master)["cluster_current_epoch"]) >= int(epoch)
    harness.wait_for("the other one leads", lambda: len(plain.slots()) == SLOTS)
    harness.wait_for("the cluster goes on", lambda: info(plain)["cluster_state"] == "ok")
    harness.wait_for("it forgets the old master", lambda: own not in plain.nodes())


def replica_leaves_for_good(replica, master):
    """HARD, in a transaction, as Redis's own tests have it."""
    own = replica.id()
    assert master.command("SET", "a", 1) == "OK"
    harness.wait_for("the key", lambda: replica.command("DBSIZE") == 1)
    steps = ("MULTI",), ("CLUSTER", "RESET", "HARD"), ("CLUSTER", "SET-CONFIG-EPOCH", 7), ("EXEC",)
    with replica.connect() as c:
        assert c.pipeline(steps)[-1] == ["OK", "OK"]
    assert replica.id() != own and is_alone(replica)
    assert info(replica)["cluster_my_epoch"] == "7"
    harness.wait_for("it has given up its data", lambda: replica.command("DBSIZE") == 0)
    harness.wait_for("the others forget it", lambda: own not in master.nodes())
    got = master.command("GET", "a")
    assert got == b"1", got


def one_of_two_leaves(leaver, stays):
    """They are the etcd cluster's last members."""
    take_over(stays)
    harness.wait_for("it knows that", lambda: has_copy(leaver, stays) and not leaver.leads())
    got = leaver.command("CLUSTER", "RESET")
    assert got == "OK" and is_alone(leaver), got
    harness.wait_for("it is alone", lambda: len(stays.nodes()) == 1)
    harness.wait_for("it serves", lambda: stays.command("GET", "a") == b"1")
    assert len(stays.slots()) == SLOTS


def follow_too(other, master):
    """The node with the single slot gives it to the master, and is its second replica."""
    assert other.command("CLUSTER", "DELSLOTS", OTHERS) == "OK"
    harness.wait_for("the slot", lambda: master.command("CLUSTER", "ADDSLOTS", OTHERS) == "OK")
    follow(other, master)


def main():
    with started(3) as nodes:
        other, master, replica = nodes
        master.command("CLUSTER", "ADDSLOTSRANGE", 0, OTHERS - 1, OTHERS + 1, SLOTS - 1)
        other.command("CLUSTER", "ADDSLOTS", OTHERS)
        harness.wait_for("its slots", lambda: master.command("SET", "a", "old") == "OK")
        master.command("DEBUG", "POPULATE", KEYS)
        assert master.command("SAVE") == "OK"
        grown(nodes)  # the etcd cluster outlives one of them
        harness.case(without_a_copy, other, master, replica)
        harness.case(files_are_older, other, master, replica)
        harness.case(files_are_the_newest, other, master)
        harness.case(comes_back, replica, master)
        harness.case(no_failover, other, master, replica)
        master, replica = harness.case(comes_back, master, replica)
        harness.case(old_data, other, master, replica)
        replica.command("CONFIG", "SET", "cluster-replica-validity-factor", 10)
        master, replica = harness.case(comes_back, master, replica)
        harness.case(an_empty_server_at_its_address, nodes, master, replica)
        master, replica = replica, master

        harness.case(follow_too, other, master)
        a, b, c = master, replica, other
        harness.case(one_stood_still, b, c)
        harness.case(master_leaves, b, a, c)
        meet(b, a)
        follow(b, a)
        harness.case(replica_leaves_for_good, b, a)
        harness.case(one_of_two_leaves, a, c)


harness.run(main)
