#!/usr/bin/python3
"""test_cluster_pair.py - a master and its replica, and what clients see of them. Case by case, with
the same two nodes.

A primary that has handed over answers no reads from its own data, and the new one does not send
clients back to it. A client does not get an element that a transaction took from a list, if the
next primary lacks that transaction."""
import base64
import os
import re
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster_etcd  # noqa: E402
import harness  # noqa: E402
from cluster import SLOTS, FiledNode, agent_port, slot_of  # noqa: E402
from cluster_nodes import (  # noqa: E402
    bus, follow, has_copy, info, process_of, record_of, started, wait_for_heirs,
)  # fmt: skip
from replica_group import is_held  # noqa: E402

KEY = "key"
HANDOVERS = 4  # the time from the new role to the new map is short, and not always met
SPEAKS_S = 0.1  # until a node has written to the etcd cluster


def silent_for_a_moment(a, b):
    """Once it speaks again it is no longer shown as failed, though the map changes all the time."""
    sentinel, other = process_of(b, "kvstash-sentinel"), b.id()

    def fails():
        """After a change, with which the server gets a new map."""
        assert a.command("CLUSTER", "ADDSLOTS", 1) == "OK"
        assert a.command("CLUSTER", "DELSLOTS", 1) == "OK"
        return "fail" in a.nodes()[other][1]

    for _ in range(2):  # in one of eight a fault would not show
        os.kill(sentinel, signal.SIGSTOP)
        harness.wait_for("it fails", fails)
        os.kill(sentinel, signal.SIGCONT)
        time.sleep(SPEAKS_S)
        with harness.Connection(int(bus(a))) as c:  # its sentinel looks at the etcd cluster at once
            assert c.command("SENTINEL", "NODE", "CHANGED", 0) == "OK"
        harness.wait_for("it is back", lambda: "fail" not in a.nodes()[other][1])


def another_port(other, master):
    """A node has its part of the etcd cluster under its old cluster-port: with another one it
    serves nothing, and the log says what to set."""

    def start_with(port):
        master.end()
        master.wait_end()
        master.told = False
        master.options[master.options.index("--cluster-port") + 1] = port
        master.start()

    def knows(node):
        """Also at its next start."""
        with open(os.path.join(master.dir, "nodes.conf"), encoding="ascii") as f:
            return node.id() in f.read()

    old = bus(master).decode()
    assert master.command("CONFIG", "SET", "cluster-require-full-coverage", "no") == "OK"
    assert master.command("SET", "a", "1") == "OK"
    harness.wait_for("its file has both", lambda: knows(other))
    start_with(str(agent_port()))
    master.expect_logged("set cluster-port %s" % old)
    assert isinstance(master.command("SET", "a", "2"), harness.Error)
    start_with(old)
    harness.wait_for("it is back", lambda: master.command("SET", "a", "2") == "OK")
    assert bus(master).decode() == old
    harness.wait_for("all know it", lambda: info(other)["cluster_state"] == "ok")


def transaction_cut_off(new, old):
    """It has taken a job from a list, and still waits for what EXEC does behind that, when another
    master takes over without the change. The client is not told that it has the job."""
    assert old.command("LPUSH", "queue", "job") == 1
    harness.wait_for("its copy", lambda: new.command("DBSIZE") == old.command("DBSIZE"))
    wait_for_heirs(new)
    stopped = process_of(old, "kvstash-sentinel"), process_of(old, "kvstash replicator")
    with old.connect() as c:
        for pid in stopped:
            harness.suspend(pid)
        c.pipeline([("MULTI",), ("LPOP", "queue"), ("CLUSTER", "SAVECONFIG")])
        c.send("EXEC")
        harness.wait_for("the change", lambda: "cmdstat_lpop" in old.info("commandstats"))
        assert new.command("CLUSTER", "FAILOVER", "FORCE") == "OK"
        harness.wait_for("the new master", new.leads)
        for pid in stopped:
            os.kill(pid, signal.SIGCONT)
        try:
            raise AssertionError("it was told %r" % c.read())
        except (EOFError, ConnectionError):
            assert new.command("LRANGE", "queue", 0, -1) == [b"job"]
    harness.wait_for("it follows", lambda: has_copy(old, new))


def nothing_that_replicas_lack(master, replica):
    """With write-quorum a node names no key that its replicas do not have. It says how many a slot
    has: the node's agent asks that, whose connection may not wait."""
    slot = master.command("CLUSTER", "KEYSLOT", KEY)
    assert master.command("CONFIG", "SET", "write-quorum", 2) == "OK"
    assert master.command("SET", "{%s}old" % KEY, 1) == "OK"
    replicator = process_of(replica, "kvstash replicator")
    with master.connect() as c:
        harness.suspend(replicator)
        c.send("SET", KEY, "old")
        harness.wait_for("the change", lambda: is_held(master, "GET", KEY))
        assert is_held(master, "CLUSTER", "GETKEYSINSLOT", slot, 10)
        assert master.command("CLUSTER", "COUNTKEYSINSLOT", slot) == 2
        os.kill(replicator, signal.SIGCONT)
        assert c.read() == "OK"
    assert master.command("CONFIG", "SET", "write-quorum", 1) == "OK"


def read(node):
    """Its role, and what it answers then. None: it closed the connection, as for a new role."""
    try:
        with node.connect() as c:
            role = c.command("ROLE")[0]
            return role, c.command("GET", KEY)
    except (EOFError, OSError):
        return None


def reads_go_on(master, replica):
    """A master that has handed over answers no read with its own data: clients go to the new
    master, which may have newer ones, and which does not send them back."""

    def is_told():
        found = read(master)
        if found and found[0] == b"slave":
            assert isinstance(found[1], harness.Error), "a replica answers %r" % found[1]
        return found == (b"slave", harness.Error("MOVED %d %s" % (slot_of(KEY), replica.at)))

    def answers():
        found = replica.command("GET", KEY)
        back = isinstance(found, harness.Error) and found.text.startswith("MOVED")
        assert not back, "the new master sends clients back: %r" % found
        return found == b"old"

    for _ in range(HANDOVERS):
        harness.wait_for("the order", lambda: replica.command("CLUSTER", "FAILOVER") == "OK")
        harness.wait_for("it sends clients to the new master", is_told)
        harness.wait_for("it answers", answers)
        harness.wait_for("it leads", replica.leads)
        harness.wait_for("a copy", lambda: has_copy(master, replica))
        master, replica = replica, master


def rewritten_file(master, replica):
    """A replica starts with the file that CONFIG REWRITE has written."""
    told = replica.command("CONFIG", "GET", "replicaof")[1]
    assert told == b"127.0.0.1 %d" % master.port, told
    assert replica.command("CONFIG", "REWRITE") == "OK"
    replica.kill_everything()
    replica.start()
    harness.wait_for("it follows", lambda: has_copy(replica, master))


def record_written_anew(replica):
    """As when another replica has come or gone. The etcd cluster refuses a change of the master by
    the old record; a replica that has answered OK leads all the same."""

    def is_ordered():
        folder, url, key = record_of(replica)
        put = {"key": base64.b64encode(b"/kvstash/" + key.encode()).decode(), "ignore_value": True}
        assert "header" in cluster_etcd.ask(folder, url, "/v3/kv/put", put)
        return replica.command("CLUSTER", "FAILOVER") == "OK"

    wait_for_heirs(replica)
    harness.wait_for("the order", is_ordered)
    harness.wait_for("it leads", replica.leads)


def new_agent_knows_its_role(master, replica):
    """An order that waits for a replica's new agent is not refused as if it went to a master."""

    def is_ordered():
        said = replica.command("CLUSTER", "FAILOVER")
        assert "to a replica" not in str(said), said
        return said == "OK"

    for _ in range(2):
        harness.wait_for("a copy", lambda: has_copy(replica, master))
        wait_for_heirs(replica)
        harness.wait_for("its server has the new map", lambda: not replica.leads())
        os.kill(process_of(replica, "kvstash-sentinel"), signal.SIGKILL)
        harness.wait_for("the order", is_ordered)
        harness.wait_for("it leads", replica.leads)
        master, replica = replica, master


def ends_in_its_handover(master, replica):
    """etcd still has the open change when the master returns, and the replica may not take over."""
    with harness.settings({"cluster-replica-no-failover": "yes"}, replica):
        harness.wait_for("its flag", lambda: "nofailover" in master.nodes()[replica.id()][1])
        harness.wait_for("a copy", lambda: has_copy(replica, master))
        wait_for_heirs(replica)
        pid = process_of(replica, "kvstash replicator")
        harness.stop_at_rest(pid)
        harness.wait_for("the write", lambda: master.command("SET", KEY, "saved") == "OK")
        assert master.command("SAVE") == "OK"
        since = len(master.read_log())
        master.process.terminate()
        master.expect_logged("CLIENT PAUSE", since)
        master.kill_everything()
        os.unlink(master.region)
        os.kill(pid, signal.SIGCONT)
        master.start()
        harness.wait_for("it serves", lambda: read(master) == (b"master", b"saved"))


def lease_ms(node):
    return int(re.search(rb"\blease_ms:(\d+)", node.command("KVSTASH", "STATE"))[1])


def planned_failover_loses_nothing(master, replica):
    """The master stays while its replica lacks a write, after an order and after SIGTERM. It keeps
    its lease although the attempts take longer than that."""

    def refusals():
        return sum(n.read_log().count("keeping the current primary") for n in (master, replica))

    def order():
        harness.wait_for("the order", lambda: replica.command("CLUSTER", "FAILOVER") == "OK")

    for node in master, replica:
        settings = "cluster-node-timeout", 15000, "shutdown-timeout", 120
        assert node.command("CONFIG", "SET", *settings) == "OK"
    for value, late, begin, attempts, owner in (
        (b"unsent", (master, "kvstash persister"), order, 1, master),
        (b"unread", (replica, "kvstash replicator"), order, 1, master),
        (b"last", (replica, "kvstash replicator"), master.process.terminate, 7, replica),
    ):
        harness.wait_for("a whole lease", lambda: lease_ms(master) > 10000)
        harness.wait_for("a write", lambda: master.command("SET", KEY, "old") == "OK")
        harness.wait_for("a copy", lambda: has_copy(replica, master))
        wait_for_heirs(replica)
        pid, before = process_of(*late), refusals()
        harness.stop_at_rest(pid)
        harness.wait_for("the write", lambda: master.command("SET", KEY, value) == "OK")
        since = len(master.read_log())
        begin()
        harness.wait_for("the refusals", lambda: refusals() >= before + attempts)
        harness.wait_for("its lease", lambda: lease_ms(master) > 0)
        if owner is replica:  # writers would outrun it between the attempts
            assert "CLIENT UNPAUSE" not in master.read_log()[since:]
        os.kill(pid, signal.SIGCONT)
        harness.wait_for("the value", lambda: read(owner) == (b"master", value))
    assert master.wait_end() == 0
    master.start()


def order_waits_for_the_link(master, replica):
    """A replica that has just started leads if it answers OK. Until then no writer is paused."""
    harness.wait_for("a copy", lambda: has_copy(replica, master))
    wait_for_heirs(replica)
    replica.kill_everything()
    pid, since = process_of(master, "kvstash replicator"), len(master.read_log())
    harness.stop_at_rest(pid)
    replica.start()

    def is_refused():
        said = replica.command("CLUSTER", "FAILOVER")
        assert said != "OK", "it has no link"
        return "master_link_status:up" in said.text

    harness.wait_for("the refusal", is_refused)
    assert "CLIENT PAUSE" not in master.read_log()[since:]
    os.kill(pid, signal.SIGCONT)
    harness.wait_for("the order", lambda: replica.command("CLUSTER", "FAILOVER") == "OK")
    harness.wait_for("it leads", lambda: read(replica) == (b"master", b"last"))


def main():
    with started(2, FiledNode) as (first, second):  # the first one has the etcd cluster
        harness.case(silent_for_a_moment, first, second)
        every = "CLUSTER", "ADDSLOTSRANGE", 0, SLOTS - 1  # by its map slot 1 may still be taken
        harness.wait_for("all slots", lambda: second.command(*every) == "OK")
        harness.case(another_port, first, second)
        # a move that somebody began and gave up is over when the first one leads that group
        assert first.ask("CLUSTER", "SETSLOT", 0, "IMPORTING", second.id()) == "OK"
        follow(first, second)
        harness.case(transaction_cut_off, first, second)
        harness.case(nothing_that_replicas_lack, first, second)
        harness.case(reads_go_on, first, second)
        harness.case(rewritten_file, first, second)
        harness.case(record_written_anew, second)
        harness.case(new_agent_knows_its_role, second, first)
        for node in first, second:  # the next cases hand over to a replica that lacks writes
            node.options += ["--write-quorum", "1"]
            assert node.command("CONFIG", "SET", "write-quorum", 1) == "OK"
        harness.wait_for("no list", lambda: "write_quorum_state" not in second.info("replication"))
        harness.case(ends_in_its_handover, second, first)
        harness.case(planned_failover_loses_nothing, second, first)
        harness.case(order_waits_for_the_link, first, second)


harness.run(main)
