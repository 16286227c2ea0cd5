"""cases_moves.py - a slot that moves key by key: -ASK, ASKING, -TRYAGAIN, MIGRATE; and no
key is lost or there twice while clients write to it."""
import contextlib
import select
import threading

import harness
from cluster_agent import error, key_slot
from replica_group import is_held

TRYAGAIN = "TRYAGAIN Multiple keys request during rehashing of slot"
NOT_MARKED = "TRYAGAIN The slot is not being migrated to this node"
KEYS = 300


def open_slot(cluster, slot):
    one, two = cluster.nodes
    one.moves[slot], two.moves[slot] = two, one
    cluster.tell(two)
    cluster.tell(one)


def migrate(cluster, c, *keys):
    two = cluster.nodes[1]
    return c.command("MIGRATE", "127.0.0.1", two.server.port, "", 0, 5000, "KEYS", *keys)


def asked(cluster):
    one, two = cluster.nodes
    cluster.deal(one)
    cluster.tell()
    slot = key_slot("a")
    ask, moved = "ASK %d %s" % (slot, two.name), "MOVED %d %s" % (slot, one.name)
    with one.server.connect() as c, two.server.connect() as d:
        c.command("MSET", "{a}1", 1, "{a}2", 2)
        # else it comes back at once
        error(d.pipeline([("ASKING",), ("GET", "{a}3")])[1], NOT_MARKED)
        open_slot(cluster, slot)
        assert c.command("GET", "{a}1") == b"1"  # it is still here
        error(c.command("GET", "{a}3"), ask)
        error(c.command("SET", "{a}3", 3), ask)
        error(c.command("MGET", "{a}1", "{a}3"), TRYAGAIN)
        error(d.command("GET", "{a}3"), moved)
        assert d.command("ASKING") == "OK" and d.command("SET", "{a}3", 3) == "OK"
        error(d.command("GET", "{a}3"), moved)  # ASKING held for one request
        assert migrate(cluster, c, "{a}1") == "OK"
        error(c.command("GET", "{a}1"), ask)
        error(c.command("MGET", "{a}1", "{a}2"), TRYAGAIN)
        both, one_of_two = ("MGET", "{a}1", "{a}3"), ("MGET", "{a}1", "{a}2")
        replies = d.pipeline([("ASKING",), both, ("ASKING",), one_of_two])
        assert replies[1::2] == [[b"1", b"3"], harness.Error(TRYAGAIN)], replies
        replies = d.pipeline(
            [("ASKING",), ("MULTI",), ("GET", "{a}1"), ("INCR", "{a}3"), ("EXEC",)])
        assert replies[-1] == [b"1", 4], replies
        error(d.command("GET", "{a}1"), moved)
        c.command("MULTI")
        error(c.command("GET", "{a}1"), ask)
        error(c.command("EXEC"), "EXECABORT Transaction discarded because of previous errors.")
        assert migrate(cluster, c, "{a}2") == "OK"
        assert migrate(cluster, c, "{a}2") == "NOKEY"
        for node in cluster.nodes:
            node.moves.clear()
        cluster.owner[slot] = two
        cluster.tell()
        error(c.command("GET", "{a}1"), "MOVED %d %s" % (slot, two.name))
        assert d.command("MGET", "{a}1", "{a}2", "{a}3") == [b"1", b"2", b"4"]


def asked_when_confirmed(cluster):
    """Clients are sent to the new master only when other servers know that the key has gone: a
    replica that still had it would lead with its old value."""
    one, two = cluster.nodes
    slot = key_slot("d")
    with one.server.connect() as c:
        cluster.deal(one)
        cluster.tell()
        c.command("MSET", "{d}1", 1, "{d}2", 2)
        open_slot(cluster, slot)
        assert migrate(cluster, c, "{d}1") == "OK"
        with harness.settings({"write-quorum": 2}, one.server):
            assert is_held(one.server, "GET", "{d}1"), "no other server has that"
            assert is_held(one.server, "SET", "{d}1", 2)
        error(c.command("GET", "{d}1"), "ASK %d %s" % (slot, two.name))
        for node in cluster.nodes:
            node.moves.clear()
        cluster.tell()


class Writer(threading.Thread):
    """Adds to all keys, again and again, where the cluster sends it."""

    def __init__(self, cluster, number):
        super().__init__(daemon=True)
        self.nodes = {n.name: n.server.connect() for n in cluster.nodes}
        self.first = cluster.nodes[0].name
        self.number, self.done, self.stop, self.error = number, [0] * KEYS, False, None

    def add(self, key):
        at, asking = self.first, False
        while True:
            c = self.nodes[at]
            replies = c.pipeline(([("ASKING",)] if asking else []) + [("INCR", key)])
            if isinstance(replies[-1], int):
                return
            word, _, at = replies[-1].text.split()
            asking = word == "ASK"
            assert word in ("ASK", "MOVED"), replies

    def run(self):
        try:
            while not self.stop:
                for i in range(KEYS):
                    self.add("{b}%d" % i)
                    self.done[i] += 1
        except Exception as e:  # told by the test
            self.error = e


class Mover(threading.Thread):
    """Moves the slot's keys as redis-cli does when it finds some of them at the other node, too."""

    def __init__(self, cluster, slot):
        super().__init__(daemon=True)
        self.cluster, self.slot, self.error = cluster, slot, None

    def run(self):
        two = self.cluster.nodes[1].server.port
        words = "MIGRATE", "127.0.0.1", two, "", 0, 5000, "REPLACE", "KEYS"
        try:
            with self.cluster.nodes[0].server.connect() as c:
                while keys := c.command("CLUSTER", "GETKEYSINSLOT", self.slot, 7):
                    assert (got := c.command(*words, *keys)) in ("OK", "NOKEY"), got
        except Exception as e:  # told by the test
            self.error = e


def under_writes(cluster):
    """Every INCR counts once, whichever node has the key at that moment."""
    one, two = cluster.nodes
    slot = key_slot("b")
    writers = [Writer(cluster, i) for i in range(4)]
    for w in writers:
        w.start()
    with one.server.connect() as c:
        harness.wait_for("all keys", lambda: c.command("CLUSTER", "COUNTKEYSINSLOT", slot) == KEYS)
        open_slot(cluster, slot)
        movers = [Mover(cluster, slot) for _ in range(3)]  # fix, while reshard runs
        for m in movers:
            m.start()
        for m in movers:
            m.join()
            assert not m.error, m.error
        for node in cluster.nodes:
            node.moves.clear()
        cluster.owner[slot] = two
        cluster.tell(two)
        cluster.tell(one)
    for w in writers:
        w.stop = True
    for w in writers:
        w.join(harness.WAIT_S)
        assert not w.is_alive() and not w.error, w.error
    with two.server.connect() as c:
        for i in range(KEYS):
            expected = sum(w.done[i] for w in writers)
            reply = c.command("GET", "{b}%d" % i)
            assert reply == str(expected).encode(), "key %d: %r, not %d" % (i, reply, expected)
    assert one.server.command("CLUSTER", "COUNTKEYSINSLOT", slot) == 0


# It runs long enough to let others have its locks in between. A key that has left is an error.
SCRIPT = """
    local gaps = 0
    redis.call('GET', KEYS[1])
    for _, key in ipairs(ARGV) do
        for i = 1, 5000 do end
        if redis.pcall('GET', key) == false then gaps = gaps + 1 end
    end
    return gaps"""
TURNS = 12


def under_a_script(cluster):
    """A script that reads keys which it did not declare never takes one that has left for none."""
    one, two = cluster.nodes
    names = ["{b}%d" % n for n in range(KEYS)]
    with contextlib.ExitStack() as stack:
        client, *movers = [stack.enter_context(one.server.connect()) for _ in range(9)]
        for _ in range(TURNS):
            for node in cluster.nodes:
                node.moves.clear()
                node.server.command("FLUSHALL")
            cluster.deal(one)
            cluster.tell()
            client.command("MSET", *(word for name in names for word in (name, 1)))
            open_slot(cluster, key_slot("b"))
            client.send("EVAL", SCRIPT, 1, "a", *names)
            for at in range(KEYS, 0, -len(movers)):  # until they meet
                pairs = list(zip(movers, names[:at][::-1]))
                for mover, name in pairs:
                    mover.send("MIGRATE", "127.0.0.1", two.server.port, name, 0, 5000)
                for mover, name in pairs:
                    assert mover.read() == "OK", name
            gaps = client.read()
            assert gaps == 0, gaps
    for node in cluster.nodes:
        node.moves.clear()
    cluster.tell()


REFUSED = """#!lua
    redis.call('SMEMBERS', KEYS[1])
    return redis.pcall('SUNIONSTORE', '{b}to', '{b}set')"""


def refused_a_long_call(cluster):
    """A script that may not store a large value leaves no key that others cannot change."""
    one = cluster.nodes[0]
    cluster.deal(one)
    cluster.tell()
    with one.server.connect() as c, one.server.connect() as other:
        for key in "{a}set", "{b}set":
            for first in range(0, 20000, 1000):
                c.command("SADD", key, *range(first, first + 1000))
        error(c.command("EVAL", REFUSED, 1, "{a}set"),
              "ERR Script attempted to access keys that do not hash to the same slot")
        assert other.command("DEL", "{a}set") == 1 and other.command("DEL", "{b}set") == 1


def offered(cluster):
    """Clients wait for a slot that is offered, and the agent learns whether it has keys."""
    one, two = cluster.nodes
    cluster.deal(one)
    cluster.tell()
    slot = key_slot("c")
    release = "KVSTASH", "RELEASE", slot, two.id
    with one.server.connect() as agent, one.server.connect() as client:
        assert agent.command(*release) == 0
        client.send("SET", "c", 1)
        assert not select.select([client.sock], [], [], 0.1)[0]
        assert agent.command("KVSTASH", "KEEP", slot) == "OK"
        assert client.read() == "OK"
        assert agent.command(*release) == 1
        assert agent.command("KVSTASH", "KEEP", slot) == "OK"
        error(agent.command("KVSTASH", "HAND", slot, two.id, "KEYS"), "ERR syntax error")
        one.moves[slot] = two  # so does one that leaves key by key, for its last step
        cluster.tell()
        assert agent.command(*release) == 1
        assert agent.command("KVSTASH", "KEEP", slot) == "OK"
        error(agent.command("KVSTASH", "HAND", slot, two.id),
              "ERR Slot %d is not owned by this node, or is already being migrated" % slot)
        one.moves.clear()
        cluster.tell()


def broken_off(cluster):
    """Keys of a move that did not end go back to the slot's owner; what it has of them is newer."""
    one, two = cluster.nodes
    slot = key_slot("c")
    names = ["{c}%d" % n for n in range(4)]
    with one.server.connect() as c, two.server.connect() as d:
        cluster.deal(one)
        cluster.tell()
        c.pipeline([("SET", name, "old") for name in names])
        two.moves[slot] = one
        cluster.tell(two)
        got = migrate(cluster, c, names[0])
        error(got, "ERR Slot %d is not being migrated: run CLUSTER SETSLOT %d MIGRATING first"
              % (slot, slot))
        assert c.command("GET", names[0]) == b"old"
        assert d.command("CLUSTER", "COUNTKEYSINSLOT", slot) == 0
        open_slot(cluster, slot)
        assert migrate(cluster, c, *names[:2]) == "OK"
        assert d.pipeline([("ASKING",), ("SET", names[1], "new")]) == ["OK"] * 2
        payload = c.command("DUMP", names[2])
        assert d.command("RESTORE-ASKING", names[2], 0, payload) == "OK"  # its move broke off here
        assert c.command("SET", names[2], "new") == "OK"
        back = "MIGRATE", "127.0.0.1", one.server.port, "", 0, 5000, "KEYS"
        assert d.command(*back, *names) == "OK"
        assert c.command("MGET", *names) == [b"old", b"new", b"new", b"old"]
        assert d.command("CLUSTER", "COUNTKEYSINSLOT", slot) == 0
        for node in cluster.nodes:
            node.moves.clear()
        cluster.tell()


CASES = (asked, asked_when_confirmed, under_writes, under_a_script, refused_a_long_call, offered,
         broken_off)
NODES = 2
