#!/usr/bin/python3
"""test_cluster_replicas.py - nodes that go to another master by themselves."""
import os
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from cluster import SLOTS, import_slots, is_late, slot_of  # noqa: E402
from cluster_nodes import follow, forget, info, started, three_vote  # noqa: E402

LOOKS_S = 5  # an agent looks every three seconds
DELAY_S = 9  # a replica would have gone by then: an agent waits 5 s
PART = 40  # slots
KEY, LEFT = "moved", "{moved}left behind"
SLOT, HALF = slot_of(KEY), SLOTS // 2


def redis_cli(*words):
    done = subprocess.run(
        ["redis-cli", "--cluster", *map(str, words), "--cluster-yes"],
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=harness.WAIT_S, check=False,
    )  # fmt: skip
    said = done.stdout.decode()
    assert done.returncode == 0 or is_late(said), said[-500:]
    return done.returncode == 0


def masters_without_slots(a, b, c):
    """They become replicas of the node that has got their slots. redis-cli gives orders to all
    three until it ends, also to the first empty one."""
    a.command("CLUSTER", "ADDSLOTSRANGE", 0, PART - 1)
    b.command("CLUSTER", "ADDSLOTSRANGE", PART, 2 * PART - 1)
    c.command("CLUSTER", "ADDSLOTSRANGE", 2 * PART, SLOTS - 1)
    for n in a, b, c:
        harness.wait_for("all slots", lambda n=n: info(n)["cluster_state"] == "ok")
    while left := {n.id(): len(n.slots()) for n in (a, b) if n.slots()}:
        words = "--cluster-from", ",".join(left), "--cluster-to", c.id()
        if not redis_cli("reshard", c.at, *words, "--cluster-slots", sum(left.values())):
            redis_cli("fix", c.at)
    harness.wait_for("both are replicas", lambda: not a.leads() and not b.leads())


def replicas(nodes, master):
    """Living ones, as the master sees it."""
    lines = master.nodes()
    return [n for n in nodes if n.is_running() and lines[n.id()][2] == master.id()]


def configure(node, other, name, value):
    """Its agent has read it when another node is told the host name that was set with it."""
    host = "%s-%s" % (name, value)
    got = node.command("CONFIG", "SET", name, value, "cluster-announce-hostname", host)
    assert got == "OK", got
    harness.wait_for("the name", lambda: other.nodes()[node.id()][0].endswith("," + host))


def master_without_replicas(rich, poor, stays, late, dies):
    """It gets one from a master with two, unless cluster-migration-barrier or
    cluster-allow-replica-migration keeps it. Returns that one."""
    nodes = rich, poor, stays, late, dies
    import_slots(poor, 0, HALF - 1)
    follow(dies, poor)
    stays.command("CONFIG", "SET", "cluster-migration-barrier", 0)
    three_vote(nodes)  # an etcd of two members would stop with this node
    dead = dies.id()
    dies.kill_everything()
    time.sleep(DELAY_S)
    assert replicas(nodes, rich) == [stays], "a master has given its only replica away"
    for replica in stays, late:
        configure(replica, rich, "cluster-migration-barrier", 2)
    with late.connect() as client:
        follow(late, rich)
        assert client.command("PING") == "PONG"  # redis-cli, for example, goes on
    time.sleep(DELAY_S)
    assert len(replicas(nodes, rich)) == 2
    for replica in stays, late:
        replica.command("CONFIG", "SET", "cluster-migration-barrier", 1)
    harness.wait_for("a new replica", lambda: len(replicas(nodes, poor)) == 1)
    (gone,) = replicas(nodes, poor)
    link = "master_link_status"
    harness.wait_for("its copy", lambda: gone.info("replication").get(link) == "up")
    harness.wait_for("the other one knows", lambda: len(replicas(nodes, rich)) == 1)
    gone.expect_logged("is moving to the primary " + poor.id())
    # A later move to this shard would wait for its dead replica.
    harness.wait_for("FORGET", lambda: forget(poor, dead) == "OK")
    return gone


def stays(node, replica):
    """The master that it was."""
    time.sleep(LOOKS_S)
    assert node.leads() and replica.nodes()[replica.id()][2] == node.id(), node.nodes()


def goes(node, master):
    """It gets all that the other master has."""
    what = "it follows the other master"
    harness.wait_for(what, lambda: node.nodes()[node.id()][2] == master.id())
    link = "master_link_status"
    harness.wait_for("a copy", lambda: node.info("replication").get(link) == "up")
    harness.wait_for("both keys", lambda: node.command("DBSIZE") == 2)


def take(node, owner):
    """The slot's last owner hears of it a little later."""
    assert node.command("CLUSTER", "SETSLOT", SLOT, "NODE", node.id()) == "OK"
    harness.wait_for("its last owner knows it", lambda: SLOT not in owner.slots())


def last_slot(small, large, replica):
    """The master whose last slot moves away becomes a replica, and its own replica goes along. With
    cluster-allow-replica-migration no it stays a master, and also when nobody gets its slots, or as
    long as it has keys."""
    import_slots(large, 0, SLOT - 1)
    import_slots(large, SLOT + 1, HALF - 1)
    assert small.command("SET", KEY, 1) == "OK"
    assert large.command("SET", "other", 1) == "OK"

    small.command("CONFIG", "SET", "cluster-allow-replica-migration", "no")
    import_slots(large, SLOT, SLOT)
    stays(small, replica)
    configure(small, large, "cluster-allow-replica-migration", "yes")
    import_slots(small, SLOT, SLOT)

    assert small.command("CLUSTER", "DELSLOTS", SLOT) == "OK"
    harness.wait_for("its turn", lambda: large.command("CLUSTER", "ADDSLOTS", SLOT) == "OK")
    stays(small, replica)
    assert large.command("CLUSTER", "DELSLOTS", SLOT) == "OK"
    harness.wait_for("its turn", lambda: small.command("CLUSTER", "ADDSLOTS", SLOT) == "OK")

    take(large, small)
    assert large.command("GET", KEY) == b"1"  # it has come along
    assert small.command("CLUSTER", "SETSLOT", SLOT, "IMPORTING", large.id()) == "OK"
    with small.connect() as client:
        assert client.pipeline([("ASKING",), ("SET", LEFT, 1)]) == ["OK"] * 2
    assert small.command("CLUSTER", "SETSLOT", SLOT, "STABLE") == "OK"
    stays(small, replica)  # nobody else has that key
    take(small, large)
    assert small.command("GET", KEY) == b"1" and small.command("DEL", LEFT) == 1

    import_slots(large, SLOT, SLOT)
    goes(small, large)
    goes(replica, large)


def slots_for_a_moment(large, *others):
    """A slot comes and goes between two turns of an agent; with several nodes that is likely.
    The last node deletes one of its two slots, and loses the other one."""
    for slot, node in enumerate(others):
        node.ask("CLUSTER", "ADDSLOTS", slot)
        if node is others[-1]:
            node.ask("CLUSTER", "ADDSLOTS", SLOT)
            harness.wait_for("both slots", lambda n=node: SLOT in n.slots())
            node.ask("CLUSTER", "DELSLOTS", SLOT)
        harness.wait_for("the owner", lambda n=node, s=slot: large.nodes()[n.id()][-1] == str(s))
        assert large.ask("CLUSTER", "SETSLOT", slot, "NODE", large.id()) == "OK"
    harness.wait_for("all are replicas", lambda: not any(node.leads() for node in others))


def main():
    with started(5) as nodes:
        three_vote(nodes)
        harness.case(slots_for_a_moment, *nodes)
    with started(5) as (large, small, late, a, b):
        harness.case(masters_without_slots, a, b, large)
        replica = harness.case(master_without_replicas, large, small, a, late, b)
        harness.case(last_slot, small, large, replica)


harness.run(main)
