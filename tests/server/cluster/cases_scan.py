"""cases_scan.py - CLUSTERSCAN and CLUSTER FLUSHSLOT."""
import contextlib
import glob

import harness
import workers
from cluster_agent import key_slot, started

KEYS = [b"", *(b"k%d" % i for i in range(300)), *(b"{a}%d" % i for i in range(900))]


def error(reply, beginning):
    assert isinstance(reply, harness.Error) and reply.text.startswith(beginning), reply


def routed(cluster, *words):
    """As a client sends it that knows no slots."""
    reply = cluster.nodes[0].server.command(*words)
    if isinstance(reply, harness.Error) and reply.text.startswith("MOVED"):
        with harness.Connection(int(reply.text.rpartition(":")[2])) as c:
            return c.command(*words)
    return reply


def scanned(cluster, *options, cursor=b"0"):
    found = []
    for _ in range(len(KEYS)):
        cursor, keys = routed(cluster, "CLUSTERSCAN", cursor, *options)
        found += keys
        if cursor == b"0":
            return sorted(found)
    raise AssertionError("the scan does not end")


def fill(cluster):
    """Each node refuses the other's keys."""
    one, two, replica = cluster.nodes
    cluster.deal(one, two)
    replica.master = one
    cluster.tell()
    for node in one, two:
        with node.server.connect() as c:
            c.pipeline([["SADD" if key == b"k7" else "SET", key, 1] for key in KEYS])


def scans_all_nodes(cluster):
    fill(cluster)
    tagged, slot = sorted(KEYS[301:]), key_slot("a")
    for options in ("COUNT", 40), ("COUNT", 100000, "MATCH", "*"):
        assert scanned(cluster, *options) == sorted(KEYS), options
    assert scanned(cluster, "SLOT", slot, "COUNT", 90) == tagged
    assert scanned(cluster, "MATCH", "{a}*", "COUNT", 90) == tagged
    assert scanned(cluster, "TYPE", "set", "COUNT", 900) == [b"k7"]
    assert scanned(cluster, "MATCH", "k7") == [b"k7"]
    assert scanned(cluster, "MATCH", "{a}*", "SLOT", 1) == scanned(cluster, "SLOT", 16383) == []
    assert key_slot(routed(cluster, "CLUSTERSCAN", 0, "MATCH", "{a}*")[0].decode()) == slot

    cursor, keys = routed(cluster, "CLUSTERSCAN", "0-{a}-0", "SLOT", slot)
    assert 0 < len(keys) < len(tagged)
    of_another_node = b"7" + cursor
    assert scanned(cluster, "SLOT", slot, "COUNT", 900, cursor=of_another_node) == tagged
    for words, text in (("1", "Invalid cursor"), ("0-{a}-x", "Invalid cursor"),
                        ("0-{a}-0 SLOT 1", "Cursor slot mismatch"), ("0 COUNT 0", "syntax"),
                        ("0 SLOT 16384", "Invalid or out"), ("0 SLOT 1 SLOT 1", "SLOT option")):
        error(routed(cluster, "CLUSTERSCAN", *words.split()), "ERR " + text)
    error(cluster.nodes[2].server.command("CLUSTERSCAN", "0-{b}-0"), "MOVED")

    cluster.nodes[1].moves[slot] = cluster.nodes[0]
    cluster.tell()
    cursor, _ = routed(cluster, "CLUSTERSCAN", "0-{d}-0", "COUNT", 9000)
    assert key_slot(cursor) == slot
    error(routed(cluster, "CLUSTERSCAN", cursor), "TRYAGAIN")
    cluster.nodes[1].moves.clear()


def flushes_one_slot(cluster):
    fill(cluster)
    server, slot = cluster.nodes[1].server, key_slot("a")
    with server.connect() as c, server.connect() as watcher, \
            harness.settings({"notify-keyspace-events": "Kg"}, server):
        for words, text in (("x", "Invalid or out"), ("1 x", "syntax"), ("1 SYNC x", "unknown")):
            error(c.command("CLUSTER", "FLUSHSLOT", *words.split()), "ERR " + text)
        watcher.pipeline([["HELLO", 3], ["WATCH", "{a}1"], ["SUBSCRIBE", "__keyspace@0__:{a}1"]])
        assert c.command("CLUSTER", "FLUSHSLOT", slot, "ASYNC") == "OK"
        assert watcher.read()[2] == b"del" and watcher.pipeline([["MULTI"], ["EXEC"]])[1] is None
        assert c.pipeline([["MULTI"], ["SET", "{a}x", 1], ["CLUSTER", "FLUSHSLOT", slot],
                           ["GET", "{a}x"], ["EXEC"]])[-1] == ["OK", "OK", None]
    assert scanned(cluster, "COUNT", 1000) == sorted(KEYS[:301])


def flushes_a_large_slot(cluster):
    fill(cluster)
    server, slot = cluster.nodes[1].server, key_slot("a")
    many = ["MSET", *(word for i in range(20000) for word in ("{a}%d" % i, 1))]
    with server.connect() as c:
        assert c.command(*many) == "OK"
        assert c.command("CLUSTER", "FLUSHSLOT", slot) == "OK"
        assert c.command("CLUSTER", "COUNTKEYSINSLOT", slot) == 0
        assert c.pipeline([many, ["MULTI"], ["CLUSTER", "FLUSHSLOT", slot],
                           ["CLUSTER", "COUNTKEYSINSLOT", slot], ["EXEC"]])[-1] == ["OK", 0]


def a_flush_ends_beside_writers(cluster):
    """In each turn of the worker, they add more keys than a run of the flush deletes by itself."""
    fill(cluster)
    server, turns = cluster.nodes[1].server, 40
    with server.connect() as c, contextlib.ExitStack() as stack:
        requests = {stack.enter_context(server.connect()): harness.encode(
            "MSET", *(word for i in range(1000) for word in ("{a}%d.%d" % (n, i), 1)))
            for n in range(6)}
        # This gives the test the time to send the next requests.
        requests[stack.enter_context(server.connect())] = harness.encode("DEBUG", "SLEEP", 0.03)
        for turn in range(turns):
            for writer, request in requests.items():
                writer.send_raw(request if turn else request * 4)
            assert {writer.read() for writer in requests} == {"OK"}
            if turn == 0:
                c.send("CLUSTER", "FLUSHSLOT", key_slot("a"))
            if workers.has_answer(c):
                break
        assert turn < turns - 1 and c.read() == "OK"
        assert {writer.read() for writer in requests for _ in range(3)} == {"OK"}


def flushes_are_replayed(_):
    """Valkey logs the command itself."""
    with started(1, "--appendonly", "yes", "--appendfsync", "always") as cluster:
        server = cluster.nodes[0].server
        cluster.deal(*cluster.nodes)
        cluster.tell()
        for words in *(["SET", key, 1] for key in "abc"), ["CLUSTER", "FLUSHSLOT", key_slot("a")]:
            assert server.command(*words) == "OK"
        server.stop()
        with open(max(glob.glob(server.dir + "/appendonlydir/*.incr.aof")), "ab") as log:
            log.write(harness.encode("CLUSTER", "FLUSHSLOT", key_slot("b")))
        server.start()
        cluster.tell()
        assert server.command("KEYS", "*") == [b"c"]


CASES = (scans_all_nodes, flushes_one_slot, flushes_a_large_slot, a_flush_ends_beside_writers,
         flushes_are_replayed)
NODES = 3
