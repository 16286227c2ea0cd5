#!/usr/bin/python3
"""test_migrate_deaths.py - the worker that runs MIGRATE dies while keys are on their way.

A slot moves key by key. Clients delete a key and change another one while copies of both are on the
way. Wherever the worker dies, or its successor, the deleted key stays deleted, the changed one
arrives as it is now, and the client of MIGRATE gets its answer. So does another client that sends
the key next; and what the other server had before is not taken for a copy.

    test_migrate_deaths.py [STEP]    stores from one death to the next, at most"""
import contextlib
import os
import random
import select
import signal
import socket
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster_agent  # noqa: E402
import harness  # noqa: E402
import seeds  # noqa: E402
import successor  # noqa: E402
import tls_parts  # noqa: E402
import workers  # noqa: E402

harness.KVSTASH = os.path.join(  # only a build for tests can die where it is told
    harness.TOP, os.environ.get("KVSTASH_CHECK", "build-check"), "kvstash"
)
DELETED, CHANGED, STAYS = KEYS = "{m}deleted", "{m}changed", "{m}stays"
LATE_S = 0.02
EARLY_S = 0.3  # an answer that nobody should get yet would have come,
UPGRADE_S = 1  # or another program would serve
LONG = 20000  # members that are sent by an offload worker
HANDSHAKE = 6000  # bytes: more than a handshake of TLS and some small requests take
# It declares a key of another slot: with one of the open slot it would keep its locks.
READS = """
    local function ms() local t = redis.call('TIME') return t[1] * 1000 + t[2] / 1000 end
    local last = ms() + 700
    while ms() < last do redis.call('GET', ARGV[1]) end"""


class Road:
    """Whatever is sent to a server waits here until the gate opens. What a dead process has sent
    arrives late then: a new connection would be faster. The first `free` bytes of each connection
    do not wait."""

    def __init__(self, port, free=0):
        self.free = free
        self.to, self.gate, self.came = port, threading.Event(), b""
        self.ended = 0  # connections of which all has arrived
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                ends = self.listener.accept()[0], socket.create_connection(("127.0.0.1", self.to))
                for way, (a, b) in (self.forth, ends), (self.back, ends[::-1]):
                    threading.Thread(target=way, args=(a, b), daemon=True).start()

    def forth(self, a, b):
        count = 0
        with contextlib.suppress(ConnectionResetError):  # it has not waited for the goodbye of TLS
            while data := a.recv(1 << 16):
                self.came += data
                count += len(data)
                if count > self.free and not self.gate.is_set():
                    self.gate.wait()
                    time.sleep(LATE_S)
                b.sendall(data)
            b.shutdown(socket.SHUT_WR)

    def back(self, a, b):
        with contextlib.suppress(OSError):  # nobody hears it any more
            while data := a.recv(1 << 16):
                b.sendall(data)
            b.shutdown(socket.SHUT_WR)
        self.ended += 1


def restarts(asker):
    return sum(workers.of(asker, i)[1] for i in range(2))


def move(cluster, mover, other, road, dies):
    """dies: called when all copies are on the way."""
    two = cluster.nodes[1]
    before = restarts(other)
    mover.send("MIGRATE", "127.0.0.1", road.port, "", 0, 5000, "KEYS", *KEYS)
    harness.wait_for(
        "copies on the way, or a death",
        lambda: road.came.count(b"RESTORE") >= len(KEYS) or restarts(other) > before)
    assert other.pipeline([("DEL", DELETED), ("SET", CHANGED, "new")]) == [1, "OK"]
    dies()
    road.gate.set()
    said = mover.read()
    assert said in ("OK", "NOKEY"), said
    for key, value in zip(KEYS, (None, b"new", b"old")):
        moved = "ASK %d %s" % (cluster_agent.key_slot(key), two.name)
        cluster_agent.error(other.command("GET", key), moved)
        with two.server.connect() as c:
            got = c.pipeline([("ASKING",), ("GET", key)])[1]
        assert got == value, (key, got)
    return restarts(other) - before


def begin_anew(cluster):
    """The first node has the keys, and their slot begins to leave it."""
    one, two = cluster.nodes
    slot = cluster_agent.key_slot(STAYS)
    for node in cluster.nodes:
        node.moves.clear()
        assert node.server.command("FLUSHALL") == "OK"
    cluster.tell()
    one.server.command("MSET", *(word for key in KEYS for word in (key, "old")))
    one.moves[slot], two.moves[slot] = two, one
    cluster.tell(two, one)


def dies_at_stores(cluster, step, *whom):
    """Until MIGRATE is over before the worker is; returns how many deaths that took."""
    one, two = cluster.nodes
    rng, point, deaths = seeds.generator(), 0, 0
    while True:
        point += rng.randint(1, step)
        begin_anew(cluster)
        road = Road(two.server.port)
        with workers.connect_to(one.server, 0) as mover, workers.connect_to(one.server, 1) as other:
            pid = workers.of(other, 0)[0]
            assert mover.command("DEBUG", "CRASH-POINT", point, *whom) == "OK"
            died = move(cluster, mover, other, road,
                        lambda: whom and os.kill(pid, signal.SIGKILL))
            assert mover.command("DEBUG", "CRASH-POINT", 0) == "OK"
        road.close()
        deaths += died
        if died < (2 if whom else 1):
            return deaths


def grows_meanwhile(cluster):
    """The key has become so large that another process is to send it."""
    one, two = cluster.nodes
    begin_anew(cluster)
    road = Road(two.server.port)
    with workers.connect_to(one.server, 0) as mover, workers.connect_to(one.server, 1) as other:
        mover.send("MIGRATE", "127.0.0.1", road.port, STAYS, 0, 5000)
        harness.wait_for("a copy on the way", lambda: b"RESTORE" in road.came)
        assert other.command("DEL", STAYS) == 1
        assert other.command("SADD", STAYS, *range(LONG)) == LONG
        workers.end(other, 0)
        road.gate.set()
        assert mover.read() == "OK"
    with two.server.connect() as c:
        assert c.pipeline([("ASKING",), ("SCARD", STAYS)])[1] == LONG
    road.close()


def read_meanwhile(cluster):
    """A long script reads the key, so the successor has to wait before it takes the key over."""
    one, two = cluster.nodes
    begin_anew(cluster)
    road = Road(two.server.port)
    with workers.connect_to(one.server, 0) as mover, workers.connect_to(one.server, 1) as other:
        other.command("EVAL", READS, 1, "a", STAYS)  # starts an offload worker
        pid = workers.of(other, 0)[0]
        mover.send("MIGRATE", "127.0.0.1", road.port, STAYS, 0, 60000)
        harness.wait_for("a copy on the way", lambda: b"RESTORE" in road.came)
        other.send("EVAL", READS, 1, "a", STAYS)
        select.select([other.sock], [], [], EARLY_S)
        os.kill(pid, signal.SIGKILL)
        road.gate.set()
        said = mover.read()
        assert said == "OK", said
        other.read()
    road.close()


def another_goes_on(cluster):
    """The client of the dead worker is gone, too, and one of another worker sends the key, on a
    faster way. When the old copy arrives, it does not bring back what clients have deleted."""
    one, two = cluster.nodes
    begin_anew(cluster)
    road = Road(two.server.port)
    with workers.connect_to(one.server, 0) as mover, workers.connect_to(one.server, 1) as other:
        mover.pipeline([("MULTI",), ("MIGRATE", "127.0.0.1", road.port, STAYS, 0, 60000)])
        mover.send("EXEC")  # it cannot go on in another process
        harness.wait_for("a copy on the way", lambda: b"RESTORE" in road.came)
        workers.end(other, 0)
        other.send("MIGRATE", "127.0.0.1", two.server.port, STAYS, 0, 60000)
        select.select([other.sock], [], [], EARLY_S)
        with two.server.connect() as c:
            deleted = c.pipeline([("ASKING",), ("DEL", STAYS)])[1]
            road.gate.set()
            assert other.read() == "OK"
            harness.wait_for("all has arrived", lambda: road.ended > 0)
            deleted += c.pipeline([("ASKING",), ("DEL", STAYS)])[1]
            assert deleted == 1
    road.close()


def dies_over_tls(cluster):
    """The successor cannot decrypt the dead worker's connection, and still waits for its end. Its
    own requests are small, and would pass the gate before the old copies."""
    one, two = cluster.nodes
    for node in one, two:
        port = harness.free_port()
        assert node.server.command("CONFIG", "SET", "tls-port", port) == "OK"
    road = Road(port, free=HANDSHAKE)
    two.tls_port = road.port
    begin_anew(cluster)
    with workers.connect_to(one.server, 0) as mover, workers.connect_to(one.server, 1) as other:
        assert other.command("SET", DELETED, random.randbytes(HANDSHAKE)) == "OK"
        mover.send("MIGRATE", "127.0.0.1", road.port, "", 0, 60000, "KEYS", *KEYS)
        harness.wait_for("copies on the way", lambda: len(road.came) > HANDSHAKE)
        assert other.pipeline([("DEL", DELETED), ("SET", CHANGED, "new")]) == [1, "OK"]
        workers.end(other, 0)
        assert not select.select([mover.sock], [], [], EARLY_S)[0]
        road.gate.set()
        assert mover.read() == "OK"
        assert other.command("DBSIZE") == 0
    with two.server.connect() as c:
        got = [c.pipeline([("ASKING",), ("GET", key)])[1] for key in KEYS]
    assert got == [None, b"new", b"old"], got
    assert b"RESTORE" not in road.came and b"PING\r\n" not in road.came
    two.tls_port = 0
    road.close()


def others_keys_stay():
    """Without REPLACE the other server's own keys are not replaced, nor deleted."""
    with harness.Kvstash(workers=2) as source, harness.Kvstash() as target:
        road = Road(target.port)
        with workers.connect_to(source, 0) as mover, workers.connect_to(source, 1) as other:
            for server in source, target:
                server.command("MSET", DELETED, server.port, STAYS, server.port)
            mover.send("MIGRATE", "127.0.0.1", road.port, "", 0, 5000, "KEYS", DELETED, STAYS)
            harness.wait_for("copies on the way", lambda: road.came.count(b"RESTORE") >= 2)
            assert other.command("DEL", DELETED) == 1
            workers.end(other, 0)
            road.gate.set()
            assert "BUSYKEY" in mover.read().text
            for server, first in (source, None), (target, b"%d" % target.port):
                got = server.command("MGET", DELETED, STAYS)
                assert got == [first, b"%d" % server.port], got
        road.close()


def an_upgrade_waits(cluster):
    """Another program would not know that the key is on its way."""
    one, two = cluster.nodes
    begin_anew(cluster)
    road = Road(two.server.port)
    with one.server.connect() as mover, one.server.connect() as other:
        mover.send("MIGRATE", "127.0.0.1", road.port, STAYS, 0, 60000)
        harness.wait_for("a copy on the way", lambda: b"RESTORE" in road.came)
        one.server.process.send_signal(signal.SIGUSR2)
        time.sleep(UPGRADE_S)
        assert successor.TOOK_OVER not in one.server.read_log()
        assert other.command("DEL", STAYS) == 1
        road.gate.set()
        assert mover.read() == "OK"
        harness.wait_for("the upgrade", lambda: successor.TOOK_OVER in one.server.read_log())
        cluster_agent.error(
            other.command("GET", STAYS), "ASK %d %s" % (cluster_agent.key_slot(STAYS), two.name))
    with two.server.connect() as c:
        assert c.pipeline([("ASKING",), ("GET", STAYS)])[1] is None
    road.close()


def main():
    step = int(sys.argv[1]) if len(sys.argv) > 1 else 10
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="kvstash-test-"))
        ca = tls_parts.Authority(directory)
        ca.issue("server")
        cluster = stack.enter_context(cluster_agent.started(2, *ca.options(0)))
        one = cluster.nodes[0]
        if isinstance(one.server.command("DEBUG", "CRASH-POINT", 0), harness.Error):
            raise harness.Skip("%s has no DEBUG CRASH-POINT" % harness.KVSTASH)
        cluster.deal(one)
        others_keys_stay()
        grows_meanwhile(cluster)
        read_meanwhile(cluster)
        another_goes_on(cluster)
        print("%d deaths at stores of MIGRATE" % dies_at_stores(cluster, step))
        an_upgrade_waits(cluster)
        print("%d at those of a successor" % dies_at_stores(cluster, step, "SUCCESSOR"))
        harness.case(dies_over_tls, cluster)


harness.run(main)
