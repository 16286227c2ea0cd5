#!/usr/bin/python3
"""test_cluster_leavers.py - nodes leave a cluster while its etcd cluster is silent, and while they
are asked for something; and come back at once. Whichever leave or are dead, the others' etcd
cluster goes on: it takes changes. A node that it needs stays, and CLUSTER RESET says why. A node
that gets another program does not wait for one that does not come back."""
import contextlib
import os
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from cluster_nodes import (  # noqa: E402
    follow, forget, grown, meet, members, reset, started,
)  # fmt: skip


def agents(node):
    """Of the node's own etcd."""
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open("/proc/%s/cmdline" % pid, "rb") as f:
            words = f.read().split(b"\0")
            if words[0] == b"etcd" and any(node.dir.encode() in w for w in words):
                yield int(pid)


def silent():
    """The etcd cluster is silent while a master leaves: its replica is no less alive for that."""
    with started(3) as (a, master, replica):
        comes_back(a, replica, master)
        follow(replica, master)
        grown((a, master, replica))
        stopped = [pid for n in (a, replica) for pid in agents(n)]
        assert len(stopped) == 2, stopped
        for pid in stopped:
            harness.suspend(pid)
        with master.connect(timeout=harness.WAIT_S) as c:
            c.send("CLUSTER", "RESET")
            harness.wait_for("silence", lambda: "etcd does not answer" in master.read_log())
            for pid in stopped:
                os.kill(pid, signal.SIGCONT)
            got = c.read()
        assert got == "OK", got
        harness.wait_for("the replica leads", replica.leads)
        harness.wait_for("a knows it", lambda: set(a.nodes()) == {a.id(), replica.id()})


def slow_reset():
    """RESET may take longer than the ten seconds that other orders get."""
    with started(3) as (a, b, c), c.connect(timeout=harness.WAIT_S) as client:
        grown((a, b, c))
        old = c.id()
        stopped = [pid for n in (a, b) for pid in agents(n)]
        assert len(stopped) == 2, stopped
        for pid in stopped:
            harness.suspend(pid)
        client.send("CLUSTER", "RESET", "HARD")
        time.sleep(11)
        for pid in stopped:
            os.kill(pid, signal.SIGCONT)
        got = client.read()
        assert got == "OK" and c.id() != old, got


def comes_back(a, b, c):
    """What redis-cli --cluster del-node and add-node say, one right behind the other."""
    for _ in range(3):
        gone = c.id()
        assert forget(a, gone) == "OK" and forget(b, gone) == "OK"
        assert reset(c) == "OK"
        assert len(c.nodes()) == 1
        meet(c, a)
        harness.wait_for("all know all", lambda: [len(n.nodes()) for n in (a, b, c)] == [3] * 3)
    assert "; restarting it" not in c.read_log(), "an agent that began anew has died"


def asked_meanwhile():
    """What a node is told while it leaves is done by the agent that begins then, and not lost."""
    with started(3) as nodes, nodes[0].connect(timeout=harness.WAIT_S) as a:
        c = nodes[2]
        grown(nodes)
        old = c.id()
        a.send("CLUSTER", "FORGET", old)
        path = os.path.join(c.dir, "nodes.conf")
        harness.wait_for("it leaves", lambda: len(known(path)) == 1)
        harness.wait_for("a slot", lambda: c.command("CLUSTER", "ADDSLOTS", 5) == "OK")
        assert a.read() == "OK"
        harness.wait_for("it has begun anew", lambda: "restarts as a new node" in c.read_log())
        harness.wait_for("it is alone", lambda: list(c.nodes()) == [old])
        assert c.slots() == {5}


def known(path):
    """The ids in a node's cluster-config-file."""
    with open(path, encoding="utf-8") as f:
        return [line.split()[0] for line in f if " connected" in line]


def takes_changes(node):
    """Each needs the etcd cluster's majority."""

    def is_done(word, has):
        node.command("CLUSTER", word, 1)  # an order that was answered "too late" may take effect
        return (1 in node.slots()) == has

    harness.wait_for("ADDSLOTS", lambda: is_done("ADDSLOTS", True))
    harness.wait_for("DELSLOTS", lambda: is_done("DELSLOTS", False))


def has_joined(node, other):
    """It has no map at first."""
    lines = node.command("CLUSTER", "NODES")
    return isinstance(lines, bytes) and other.encode() in lines


def beside_dead():
    """Of three members one is dead, and another one leaves: the last one is the etcd cluster."""
    with started(3) as (a, b, c):
        grown((a, b, c))
        c.kill_everything()
        got = reset(b)
        assert got == "OK", got
        takes_changes(a)
        harness.wait_for("it has the only member", lambda: members(a) == 1)
        harness.wait_for("it knows that the other one has left", lambda: len(a.nodes()) == 2)


def upgraded():
    """Two of three members are away then, however long it waits."""
    with started(3) as (a, b, c):
        grown((a, b, c))
        c.kill_everything()
        b.expect_logged("cannot reach etcd on sentinel", 0)
        since = len(b.read_log())
        b.process.send_signal(signal.SIGUSR2)
        b.expect_logged("took over from the program before", since)
        assert "stopped waiting for the cluster" not in b.read_log(), "its agent never agreed"
        takes_changes(a)


def forgotten():
    """A dead one that is forgotten has no vote any more."""
    with started(3) as (a, b, c):
        grown((a, b, c))
        gone = c.id()
        c.kill_everything()
        got = forget(a, gone)
        assert got == "OK", got
        harness.wait_for("its member is out", lambda: members(a) == 2)
        assert forget(b, gone) == "OK"
        takes_changes(b)


def forgotten_replica():
    """redis-cli --cluster del-node resets a replica that may have left by then. RESET deletes the
    keys that it has replicated, but none that it has served itself."""
    with started(2) as (primary, replica):
        assert primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383) == "OK"
        harness.wait_for("a key", lambda: primary.command("SET", "key", 1) == "OK")

        def leaves():
            follow(replica, primary)
            assert forget(primary, replica.id()) == "OK"
            harness.wait_for("a primary", lambda: len(replica.nodes()) == 1 and replica.leads())
            assert replica.ask("DBSIZE") == 1

        leaves()
        assert reset(replica) == "OK"
        assert replica.ask("DBSIZE") == 0
        meet(replica, primary)
        leaves()
        assert replica.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383) == "OK"
        harness.wait_for("its own key", lambda: replica.command("SET", "own", 1) == "OK")
        assert replica.ask("CLUSTER", "DELSLOTSRANGE", 0, 16383) == "OK"
        keys = replica.ask("DBSIZE")
        assert "containing keys" in str(reset(replica))
        assert replica.ask("DBSIZE") == keys > 0


def forgotten_unawares():
    """A node may learn from an order that it is forgotten, before it reads etcd by itself. It then
    leaves too, and the order does not change its former cluster."""
    with started(3) as (a, b, c):
        grown((a, b, c))
        for order in ("FORGET", "0" * 40), ("ADDSLOTS", 7), ("FORGET", b.id()):
            gone = c.id()
            with a.connect(timeout=harness.WAIT_S) as asker, c.connect(
                timeout=harness.WAIT_S
            ) as client:
                asker.send("CLUSTER", "FORGET", gone)  # the answer waits until it has left etcd
                harness.wait_for("it is forgotten", lambda: gone not in a.nodes())
                client.command("CLUSTER", *order)
                assert asker.read() == "OK"
            harness.wait_for("it is alone", lambda: list(c.nodes()) == [gone])
            assert set(a.nodes()) == {a.id(), b.id()}
            assert "cluster_slots_assigned:0" in a.ask("CLUSTER", "INFO").decode()
            assert reset(c) == "OK"
            meet(c, a)
            harness.wait_for("all know all", lambda: all(len(n.nodes()) == 3 for n in (a, b, c)))


def last_member():
    """One with the only member hands it over; if nobody can take it, it stays."""
    with started(2) as (a, b):
        b.kill_everything()
        got = reset(a)
        assert isinstance(got, harness.Error) and "no other node is up" in got.text, got
        takes_changes(a)
        assert len(a.nodes()) == 2
        b.start()
        harness.wait_for("it is back", lambda: has_joined(b, a.id()))
        got = forget(b, a.id())
        assert got == "OK", got
        a.kill_everything()  # as users do then
        takes_changes(b)


STEPS = (
    silent, slow_reset, asked_meanwhile, beside_dead, upgraded, forgotten, forgotten_replica,
    forgotten_unawares, last_member,
)  # fmt: skip


def main():
    for step in STEPS:
        if len(sys.argv) < 2 or step.__name__ in sys.argv:
            harness.case(step)


harness.run(main)
