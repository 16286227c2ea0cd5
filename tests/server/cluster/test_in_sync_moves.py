#!/usr/bin/python3
"""test_in_sync_moves.py [CASE ...] - write-quorum in-sync, while a slot moves key by key: the
copies that an interrupted MIGRATE leaves at the target undo no acknowledged write, and readers of
the source's replica miss no key."""
import contextlib
import itertools
import os
import select
import signal
import socket
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import harness  # noqa: E402
import slot_writers  # noqa: E402
from cluster_nodes import follow, in_sync, process_of, started, three_vote  # noqa: E402

NUMBERS = itertools.count(1)  # of slots; the target has slot 0
EARLY_S = 0.3  # a reply that does not wait would have come
# The ways in which a client makes a key vanish, by the name of that key.
REMOVALS = {"deleted": lambda k: [("DEL", k)],
            "popped": lambda k: [("LPOP", k)],
            "expired": lambda k: [("PEXPIRE", k, 1)],
            "in-multi": lambda k: [("MULTI",), ("UNLINK", k), ("EXEC",)],
            "in-script": lambda k: [("EVAL", "return redis.call('DEL', KEYS[1])", 1, k)]}
NAMES = [*REMOVALS, "stays"]


def new_node():
    return cluster.Node("--write-quorum", "in-sync", "--cluster-node-timeout", 5000)


@contextlib.contextmanager
def without_agent(node):
    """Its agent would end each doubt at once."""
    agent = process_of(node, "kvstash-sentinel")
    harness.suspend(agent)
    try:
        yield
    finally:
        os.kill(agent, signal.SIGCONT)


class Move:
    """A new slot with a list for each of NAMES, which is marked as migrating."""

    def __init__(self, source, replica, target, slot=None):
        self.source, self.replica, self.target = source, replica, target
        self.slot = next(NUMBERS) if slot is None else slot
        self.tag, = slot_writers.tags(self.slot, self.slot, 1)
        self.keys = [self.tag + name for name in NAMES]
        for key in self.keys:
            harness.wait_for("a write", lambda k=key: source.ask("RPUSH", k, "old") == 1)
        for node, word, other in (target, "IMPORTING", source), (source, "MIGRATING", target):
            order = "CLUSTER", "SETSLOT", self.slot, word, other.id()
            harness.wait_for(word, lambda n=node, o=order: n.ask(*o) == "OK")

    def count(self, node):
        return node.ask("CLUSTER", "COUNTKEYSINSLOT", self.slot)

    def migrate(self, timeout_ms, *words):
        return self.source.command("MIGRATE", "127.0.0.1", self.target.port, "", 0, timeout_ms,
                                   *words)

    @contextlib.contextmanager
    def unanswered(self, timeout_ms=600000):
        """Yields the client of a MIGRATE and its link. The target has the copies, but the link
        drops its replies."""
        expected = self.count(self.target) + len(self.keys)
        with (socket.create_server(("127.0.0.1", 0)) as listener, self.source.connect() as c,
              self.target.connect() as onward):
            c.send("MIGRATE", *listener.getsockname(), "", 0, timeout_ms, "KEYS", *self.keys)

            def have_arrived():
                if select.select([link], [], [], 0)[0]:
                    onward.send_raw(link.recv(1 << 16))
                return self.count(self.target) == expected

            with listener.accept()[0] as link:
                harness.wait_for("the copies", have_arrived)
                yield c, link

    def send(self, commands):
        """The last reply. Repeats the commands after an error, as a client does."""
        client, replies = slot_writers.client([self.source, self.replica, self.target]), []

        def succeeds():
            with contextlib.suppress(OSError, EOFError):
                replies[:] = client.pipeline(self.slot, commands)
                return not any(isinstance(r, harness.Error) for r in replies)
            return False

        with contextlib.closing(client):
            harness.wait_for("a reply to %s" % commands, succeeds)
        return replies[-1]

    def check_removals(self):
        for name, removal in REMOVALS.items():
            self.send(removal(self.tag + name))
        harness.wait_for("the expiry", lambda: self.send([("PTTL", self.tag + "expired")]) < 0)
        target = self.target.id()
        harness.wait_for("the end of the move", lambda: self.target.ask(
            "CLUSTER", "SETSLOT", self.slot, "NODE", target) == "OK")
        left = [name for name in NAMES if self.send([("LLEN", self.tag + name)])]
        assert left == ["stays"], left


def migrate_times_out(move):
    with move.unanswered(2000) as (c, _):
        assert "IOERR" in c.read().text
    move.check_removals()


def the_link_breaks(move):
    with move.unanswered() as (c, link):
        link.close()
        assert "IOERR" in c.read().text
    move.check_removals()


def the_tool_is_disconnected(move):
    with move.unanswered() as (c, _):
        assert move.source.command("CLIENT", "KILL", "%s:%d" % c.sock.getsockname()) == "OK"
        move.check_removals()


def the_worker_dies_and_the_next_try_fails(move):
    with move.unanswered(2000) as (c, link):
        os.kill(process_of(move.source, "kvstash worker"), signal.SIGKILL)
        link.close()
        assert "IOERR" in c.read().text
    move.check_removals()


def the_target_refuses_only_the_login(move):
    reply = move.migrate(60000, "AUTH", "needless", "KEYS", *move.keys)
    assert "AUTH" in reply.text, reply
    move.check_removals()


def the_tool_only_copies(move):
    assert move.migrate(60000, "COPY", "KEYS", *move.keys) == "OK"
    move.check_removals()


def the_primary_upgrades_in_place(move):
    """It waits for MIGRATE for some seconds, and then goes on."""
    since = len(move.source.read_log())
    with move.unanswered():
        move.source.process.send_signal(signal.SIGUSR2)
        move.source.expect_logged("Ready to accept connections", since)
    move.check_removals()


def the_primary_shuts_down(move):
    with move.unanswered():
        move.source.end()
        move.source.wait_end()
    move.check_removals()
    move.source.start()


def both_nodes_restart(move):
    with move.unanswered():
        for node in move.replica, move.source:
            node.kill_everything()
    for node in move.source, move.replica:
        node.start()
    move.check_removals()


def writes_wait_for_a_key_in_transit(move):
    """The primary dies, so its replica does not know that those keys were in transit."""
    with move.unanswered(), contextlib.ExitStack() as stack:
        writers = {name: stack.enter_context(move.source.connect()) for name in REMOVALS}
        for name, c in writers.items():
            *before, last = REMOVALS[name](move.tag + name)
            c.pipeline(before)
            c.send(*last)
        assert move.source.command("LLEN", move.tag + "deleted") == 1
        assert not select.select([c.sock for c in writers.values()], [], [], EARLY_S)[0]
        move.source.kill_everything()
    move.check_removals()
    move.source.start()


def scripts_wait_for_undeclared_keys(move):
    """The key has left when the script runs, so it fails instead of a deletion that is undone."""
    script = "redis.call('INCR', ARGV[2]) return redis.call('DEL', ARGV[1])"
    counter = slot_writers.tags(cluster.SLOTS - 1, cluster.SLOTS - 1, 1)[0]
    with move.unanswered() as (_, link), move.source.connect(timeout=harness.WAIT_S) as c:
        c.send("EVAL", script, 0, move.keys[0], counter)
        assert not select.select([c.sock], [], [], EARLY_S)[0]
        link.close()
        assert "non local key" in c.read().text
        assert c.command("GETDEL", counter) == b"1"
    move.check_removals()


def expect_refusal(move, link):
    since = len(move.source.read_log())
    link.close()
    with move.source.connect(timeout=harness.WAIT_S) as c:
        assert c.command("DEL", move.tag + "deleted").text.startswith("TRYAGAIN")
        assert c.command("LLEN", move.tag + "deleted") == 1
    move.source.expect_logged("the move of slot %d was interrupted" % move.slot, since)


def writes_fail_while_the_target_is_full(move):
    with move.unanswered() as (_, link), harness.settings({"maxmemory": 1}, move.target):
        expect_refusal(move, link)
    move.check_removals()


def writes_fail_while_the_target_is_silent(move):
    with move.unanswered() as (_, link):
        assert move.target.command("CLIENT", "PAUSE", 600000, "WRITE") == "OK"
        expect_refusal(move, link)
        assert move.target.command("CLIENT", "UNPAUSE") == "OK"
    move.check_removals()


def a_copy_does_not_arrive_after_the_timeout(move):
    before = move.target.info("clients")["connected_clients"]
    assert move.target.command("CLIENT", "PAUSE", 600000, "WRITE") == "OK"
    with without_agent(move.source):
        assert "IOERR" in move.migrate(200, "KEYS", move.keys[0]).text
        assert move.target.command("CLIENT", "UNPAUSE") == "OK"
        harness.wait_for("its link is closed", lambda: int(
            move.target.info("clients")["connected_clients"]) <= int(before))
        assert move.count(move.target) == 0
    move.check_removals()


def a_sound_move_leaves_the_other_keys_alone(move):
    with without_agent(move.source):
        assert move.migrate(60000, "KEYS", move.keys[0]) == "OK"
        assert move.source.command("KVSTASH", "IN-DOUBT") == []
        assert move.source.command("RPUSH", move.tag + "stays", "new") == 2
    assert move.count(move.target) == 1


def a_hung_target_is_replaced(forward):
    """This move goes to the shard with the replica."""
    move = Move(forward.target, forward.replica, forward.source, slot=0)
    pids = [process_of(move.target, name) for name in ("kvstash worker", "kvstash-sentinel")]
    harness.stop_at_rest(pids[0])
    harness.suspend(pids[1])
    with move.source.connect(timeout=harness.WAIT_S) as c:
        reply = c.command("MIGRATE", "127.0.0.1", move.target.port, "", 0, 600000,
                          "KEYS", *move.keys)
        assert "IOERR" in reply.text
    move.target.kill_everything()
    move.target.start()
    move.target, move.replica = move.replica, move.target
    move.check_removals()


def the_last_replica_holds_a_move(forward):
    """Old keys must not get a single unsaved copy only because a replica has left the list.
    This move goes back to the shard with the replica."""
    forward.check_removals()
    forward.send([("DEL", *forward.keys)])
    move = Move(forward.target, forward.replica, forward.source, forward.slot)
    replicator = process_of(move.replica, "kvstash replicator")
    harness.stop_at_rest(replicator)
    try:
        harness.wait_for("it has left the list", lambda: move.target.info("replication").get(
            "write_quorum_state") == "one-copy")
        assert "IOERR" in repr(move.migrate(1000, "KEYS", move.keys[0]))
        assert move.source.command("CLUSTER", "COUNTKEYSINSLOT", move.slot) == len(move.keys)
    finally:
        os.kill(replicator, signal.SIGCONT)
    in_sync(move.target, move.replica)
    move.check_removals()


def a_deposed_source_sends_no_more(move):
    """It hangs with a part of the value unsent. Only its worker goes on after the failover."""
    size = 12 << 20  # more than the sockets take
    assert move.source.command("RPUSH", move.keys[0], os.urandom(size)) == 2
    in_sync(move.source, move.replica)
    worker, *others = (process_of(move.source, name) for name in (
        "kvstash worker", "kvstash replicator", "kvstash-sentinel"))
    with socket.create_server(("127.0.0.1", 0)) as listener, move.source.connect() as c:
        c.send("MIGRATE", *listener.getsockname(), move.keys[0], 0, 600000)
        with listener.accept()[0] as link:
            received = len(link.recv(1))
            harness.stop_at_rest(worker)
            for pid in move.source.process.pid, *others:
                harness.suspend(pid)
            harness.wait_for("the failover", move.replica.leads)
            os.kill(worker, signal.SIGCONT)
            with contextlib.suppress(ConnectionResetError):
                while received < size and (data := link.recv(1 << 20)):
                    received += len(data)
    move.source.kill_everything()
    move.source.start()
    assert received < size


def a_deposed_source_is_not_heard(move):
    """Its machine hangs with a copy in the socket. The test sends that copy, when the successor has
    completed the move."""
    key = move.tag + "deleted"
    copy = "RESTORE-ASKING", key, 0, move.source.command("DUMP", key)
    with move.target.connect() as link:
        assert link.command("SELECT", 0) == "OK"
        move.source.kill_everything()
        move.check_removals()
        reply = link.command(*copy)
    move.source.start()
    assert move.target.command("EXISTS", key) == 0, reply


def the_replica_redirects_readers(move):
    moved, stays = move.keys[0], move.tag + "stays"
    with move.replica.connect() as c:
        assert c.command("READONLY") == move.migrate(60000, "KEYS", moved) == "OK"
        assert c.command("LLEN", moved) == harness.Error("ASK %d %s" % (move.slot, move.target.at))
        assert c.command("LLEN", stays) == 1
        assert c.command("EXISTS", stays, moved).text.startswith("TRYAGAIN")
        assert c.command("DEL", moved).text == "MOVED %d %s" % (move.slot, move.source.at)
    assert b"[" not in move.replica.command("CLUSTER", "NODES")
    move.check_removals()


def the_mark_waits_for_the_replica(move):
    """Or the replica could delete a key before it knows of the move. A silent one holds no move."""
    order = "CLUSTER", "SETSLOT", move.slot, "MIGRATING", move.target.id()
    assert move.source.ask("CLUSTER", "SETSLOT", move.slot, "STABLE") == "OK"
    with without_agent(move.replica), move.source.connect(timeout=harness.WAIT_S) as c:
        c.send(*order)
        assert not select.select([c.sock], [], [], EARLY_S)[0]
        assert c.read() == "OK"
    move.check_removals()


def only_keys_in_transit_move(move):
    """The target has more keys than one step of the scan."""
    with move.target.connect() as c:
        assert set(c.pipeline([words for n in range(3000) for words in (
            ("ASKING",), ("SET", move.tag + str(n), "moved"))])) == {"OK"}
    stays = move.keys.pop()
    with move.unanswered() as (_, link):
        link.close()
    assert move.send([("RPUSH", stays, "new")]) == 2
    harness.wait_for("no doubt", lambda: not move.source.command("KVSTASH", "IN-DOUBT"))
    assert move.source.command("CLUSTER", "GETKEYSINSLOT", move.slot, 9) == [stays.encode()]
    move.check_removals()


def a_later_doubt_is_not_ended(move):
    with without_agent(move.source):
        assert move.migrate(60000, "COPY", "KEYS", move.keys[0]) == "OK"
        slot, stamp = move.source.command("KVSTASH", "IN-DOUBT")
        assert move.migrate(60000, "COPY", "KEYS", move.keys[1]) == "OK"
        assert move.source.command("KVSTASH", "IN-DOUBT", slot, stamp) == 0
    move.check_removals()


def without_the_option_the_keys_stay(move):
    with harness.settings({"write-quorum": 1}, move.source, move.replica):
        harness.wait_for("no list",
                         lambda: "write_quorum_state" not in move.source.info("replication"))
        with move.unanswered() as (c, link):
            assert move.source.command("RPUSH", move.tag + "stays", "in transit") == 2
            link.close()
            assert "IOERR" in c.read().text
        assert move.source.command("RPUSH", move.tag + "stays", "afterwards") == 3
        assert move.source.command("KVSTASH", "IN-DOUBT") == []


def main():
    with started(3, new_node) as (target, *shard):
        assert target.ask("CLUSTER", "ADDSLOTS", 0) == "OK"
        assert shard[0].ask("CLUSTER", "ADDSLOTSRANGE", 1, cluster.SLOTS - 1) == "OK"
        follow(shard[1], shard[0])
        for case in (the_replica_redirects_readers, the_mark_waits_for_the_replica,
                     scripts_wait_for_undeclared_keys, a_deposed_source_is_not_heard,
                     migrate_times_out, the_link_breaks, the_tool_is_disconnected,
                     the_worker_dies_and_the_next_try_fails, the_target_refuses_only_the_login,
                     the_tool_only_copies, the_primary_upgrades_in_place, the_primary_shuts_down,
                     both_nodes_restart, writes_fail_while_the_target_is_full,
                     writes_wait_for_a_key_in_transit, writes_fail_while_the_target_is_silent,
                     a_copy_does_not_arrive_after_the_timeout, only_keys_in_transit_move,
                     a_later_doubt_is_not_ended, a_hung_target_is_replaced,
                     the_last_replica_holds_a_move, a_deposed_source_sends_no_more,
                     a_sound_move_leaves_the_other_keys_alone, without_the_option_the_keys_stay):
            if case.__name__ in sys.argv or not sys.argv[1:]:
                three_vote([target, *shard])
                harness.case(case, Move(*in_sync(*shard), target))


harness.run(main)
