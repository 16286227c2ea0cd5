#!/usr/bin/python3
"""The source of a slot move keeps its keys until the target's replica has them.
Clients do not wait for that replica."""
import contextlib
import os
import shutil
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import aof_server  # noqa: E402
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402
import workers  # noqa: E402

LAG_S = 1


def new_node():
    """With a list, a replica that stands still would leave it: see test_in_sync_moves.py."""
    return cluster.Node("--cluster-node-timeout", 60000, "--shutdown-timeout", 0,
                        "--write-quorum", 1)


@contextlib.contextmanager
def lagging(replica):
    """Its server stands still, and its link stays open."""
    pids = [replica.process.pid, *harness.children_of(replica.process.pid)]
    try:
        for pid in pids:
            harness.suspend(pid)
        yield
    finally:
        for pid in reversed(pids):
            os.kill(pid, signal.SIGCONT)


@contextlib.contextmanager
def closing_idle_clients(*nodes):
    assert all(n.command("CONFIG", "SET", "timeout", 3) == "OK" for n in nodes)
    yield
    assert all(n.command("CONFIG", "SET", "timeout", 0) == "OK" for n in nodes)


def copies(key, *nodes):
    return [n.ask("CLUSTER", "COUNTKEYSINSLOT", cluster.slot_of(key)) for n in nodes]


def expect_source_keeps(key, source, target):
    harness.wait_for("the target has the key", lambda: copies(key, target) == [1])
    time.sleep(LAG_S)
    assert source.command("GET", key) == b"old"


def whole_slots(source, target, replica):
    """The wait outlasts the nodes' limit for idle connections."""
    slot = cluster.slot_of("a")
    with lagging(replica), closing_idle_clients(source, target):
        target.ask("CLUSTER", "MIGRATION", "IMPORT", slot, slot)
        expect_source_keeps("a", source, target)
        with source.connect() as idle:
            assert idle.sock.recv(1) == b""
        assert source.command("SET", "{a}2", "new") == "OK"
        harness.wait_for("the move follows writes", lambda: copies("a", target) == [2])
    harness.wait_for("the source deletes", lambda: copies("a", source) == [0])
    assert copies("a", target, replica) == [2, 2]
    (status,) = target.ask("CLUSTER", "MIGRATION", "STATUS", "ALL")
    assert status[status.index(b"retries") + 1] == 0, status


def a_flush_of_the_target_loses_no_key(key, writes, source, target, replica):
    """The copy has arrived. The move must notice its loss even if no write follows."""
    slot = cluster.slot_of(key)
    with lagging(replica):
        target.ask("CLUSTER", "MIGRATION", "IMPORT", slot, slot)
        expect_source_keeps(key, source, target)
        assert target.command("FLUSHALL") == "OK"
        assert not writes or source.command("SET", "{%s}2" % key, "new") == "OK"
    harness.wait_for("the source deletes", lambda: copies(key, source) == [0])
    assert target.ask("GET", key) == b"old" and copies(key, target) == [1 + writes]


def a_waiting_move_can_be_cancelled(source, target, replica):
    slot = cluster.slot_of("d")
    with lagging(replica):
        target.ask("CLUSTER", "MIGRATION", "IMPORT", slot, slot)
        expect_source_keeps("d", source, target)
        assert target.ask("CLUSTER", "MIGRATION", "CANCEL", "ALL") == 1
        harness.wait_for("the target deletes", lambda: copies("d", target) == [0], 30)
    assert source.command("GET", "d") == b"old"


def the_last_writes_wait_for_no_replica(_, target, replica):
    """Clients of the slots wait while this connection brings them."""
    with lagging(replica), target.connect() as c:
        assert isinstance(c.command("KVSTASH", "FILL", "NOWAIT"), int)
        assert c.pipeline([("SET", "g", 1), ("DEL", "g")]) == ["OK", 1]
        assert target.command("WAIT", 0, 0) == 1, "the target has dropped the replica"


def a_replica_without_a_link_is_awaited(source, target, replica):
    def names_replica():
        status = str(target.ask("CLUSTER", "MIGRATION", "STATUS", "ALL"))
        return "replica 127.0.0.1:%d lacks the keys" % replica.port in status

    slot = cluster.slot_of("e")
    with lagging(replica):
        assert target.command("CLIENT", "KILL", "TYPE", "replica") == 1
        assert target.command("CONFIG", "SET", "repl-timeout", 2) == "OK"
        target.ask("CLUSTER", "MIGRATION", "IMPORT", slot, slot)
        harness.wait_for("an attempt fails", names_replica)
        assert source.command("GET", "e") == b"old"
        assert target.command("CONFIG", "SET", "repl-timeout", 60) == "OK"
    harness.wait_for("the source deletes", lambda: copies("e", source) == [0])
    assert copies("e", target, replica) == [1, 1]


@contextlib.contextmanager
def migrating(key, source, target):
    slot = cluster.slot_of(key)
    assert target.ask("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id()) == "OK"
    assert source.ask("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id()) == "OK"
    with source.connect() as c:
        yield lambda: c.send("MIGRATE", "127.0.0.1", target.port, key, 0, 60000)
        assert c.read() == "OK"


def key_by_key(key, has_link, source, target, replica):
    with migrating(key, source, target) as begin, lagging(replica):
        if not has_link:
            assert target.command("CLIENT", "KILL", "TYPE", "replica") == 1
        begin()
        expect_source_keeps(key, source, target)
    assert copies(key, source, target, replica) == [0, 1, 1]


def a_failed_replica_stops_only_moves_of_whole_slots(source, target, replica):
    assert target.command("CONFIG", "SET", "cluster-node-timeout", 1000) == "OK"
    with migrating("f", source, target) as begin:
        gone = replica.id()
        replica.lose()
        begin()
    slot = cluster.slot_of("h")
    target.ask("CLUSTER", "MIGRATION", "IMPORT", slot, slot)
    expect_source_keeps("h", source, target)
    assert target.ask("CLUSTER", "FORGET", gone) == "OK"
    harness.wait_for("the source deletes", lambda: copies("h", source) == [0])


def cut_link(target):
    """Both servers and their agents go on."""
    assert target.command("ACL", "SETUSER", "default", "-psync") == "OK"

    def is_cut():
        target.command("CLIENT", "KILL", "TYPE", "replica")
        return target.info("replication")["connected_slaves"] == "0"

    harness.wait_for("no link", is_cut)


def mend_link(target):
    assert target.command("ACL", "SETUSER", "default", "+psync") == "OK"


def reads_input(pid):
    read = {"x86_64": "0", "aarch64": "63"}[os.uname().machine]
    with open("/proc/%d/syscall" % pid, encoding="ascii") as f:
        return f.read().split()[:2] == [read, "0x0"]


def a_lost_link_does_not_stop_the_hand_over(key, source, target, replica):
    """The replica gets the copy, but not the last write before the hand-over."""
    slot, agent = cluster.slot_of(key), cluster_nodes.process_of(target, "kvstash-sentinel")
    cut_link(target)
    target.ask("CLUSTER", "MIGRATION", "IMPORT", slot, slot)
    harness.wait_for("the copy", lambda: copies(key, target) == [1])
    harness.suspend(agent)  # only the agent lets the hand-over begin
    try:
        mend_link(target)
        harness.wait_for("the tool asks", lambda: any(map(reads_input, harness.children_of(agent))))
        cut_link(target)
        assert source.command("SET", key, "late") == "OK"
    finally:
        os.kill(agent, signal.SIGCONT)
    harness.wait_for("the hand-over", lambda: slot in target.slots() - source.slots())
    assert target.command("GET", key) == b"late"
    mend_link(target)
    harness.wait_for("the link", lambda: cluster_nodes.has_copy(replica, target))


def read_until(reader, wanted):
    seen = b""
    while wanted not in seen:
        more = reader.sock.recv(1 << 16)
        assert more, "the stream has ended"
        seen += more


def the_hand_over_waits_for_no_later_write(source, target, _):
    """On a busy source the stream always lacks the newest writes to other slots."""
    slot, persister = cluster.slot_of("d"), aof_server.persister_pid(source)
    worker = workers.pid_by_name(source, 0)
    with source.connect() as reader, source.connect() as mover, source.connect() as c:
        line = "CLIENT", "LIST", "ID", mover.command("CLIENT", "ID")
        reader.send("SYNC")
        read_until(reader, b"REDIS")
        try:
            harness.stop_at_rest(persister)
            assert c.command("SET", "d", "the last write") == "OK"
            mover.send("KVSTASH", "HAND", slot, target.id())
            harness.wait_for("it waits", lambda: b"cmd=kvstash|hand" in c.command(*line))
            c.send_raw(harness.encode("DEBUG", "SLEEP", 0.5) + harness.encode("SET", "later", 1))
            time.sleep(0.1)  # if the worker stops elsewhere, the case is only easier
            harness.suspend(worker)
            os.kill(persister, signal.SIGCONT)
            read_until(reader, b"the last write")
            harness.stop_at_rest(persister)
            os.kill(worker, signal.SIGCONT)
            assert isinstance(mover.read(), int)
        finally:
            for pid in worker, persister:
                os.kill(pid, signal.SIGCONT)
        assert c.read() == c.read() == "OK" and mover.command("KVSTASH", "KEEP", slot) == "OK"


def wrong_arguments(_, target, __):
    for words in (1,), (1, 2, 3), (-1, 0), (0, "x"):
        assert isinstance(target.command("KVSTASH", "REPLICATED", *words), harness.Error), words
    for words in (), ("soon",), ("NOWAIT", 1):
        assert isinstance(target.command("KVSTASH", "FILL", *words), harness.Error), words


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    with cluster_nodes.started(3, new_node) as nodes:
        source, target, replica = nodes
        assert source.ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
        cluster_nodes.follow(replica, target)
        cluster_nodes.wait_for_heirs(replica)
        for key in "abcdefhijk":
            harness.wait_for("a write", lambda k=key: source.ask("SET", k, "old") == "OK")
        harness.case(whole_slots, *nodes)
        harness.case(a_flush_of_the_target_loses_no_key, "j", False, *nodes)
        harness.case(a_flush_of_the_target_loses_no_key, "k", True, *nodes)
        harness.case(a_waiting_move_can_be_cancelled, *nodes)
        harness.case(the_last_writes_wait_for_no_replica, *nodes)
        harness.case(a_replica_without_a_link_is_awaited, *nodes)
        harness.case(key_by_key, "b", True, *nodes)
        harness.case(key_by_key, "c", False, *nodes)
        harness.case(the_hand_over_waits_for_no_later_write, *nodes)
        harness.case(a_lost_link_does_not_stop_the_hand_over, "i", *nodes)
        harness.case(wrong_arguments, *nodes)
        harness.case(a_failed_replica_stops_only_moves_of_whole_slots, *nodes)


harness.run(main)
