#!/usr/bin/python3
"""HOTKEYS finds the dearest keys of all workers, and has the errors, the shapes and the facts of
Redis 8.8. A worker counts its first thousand commands exactly, so small cases know their bytes."""
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402
from cluster_agent import key_slot, started  # noqa: E402

REDIS88 = os.environ.get("REDIS88")
NIL = len(b"$-1\r\n")
# Behind HOTKEYS. START stands for START METRICS, unless it is in lower case.
ALONE = """GET; STOP; RESET; foo; GET x; start; start METRICS; start COUNT 1 CPU; START 1;
START 0 CPU; START x CPU; START 3 CPU NET CPU; START 2 CPU; START 2 CPU CPU; START 2 NET NET;
START 1 foo; START 1 CPU COUNT 0; START 1 CPU COUNT 65; START 1 CPU COUNT; START 1 CPU foo 1;
START 1 CPU DURATION 0; START 1 CPU DURATION 1000001; START 1 CPU SAMPLE 0; START 1 CPU SLOTS;
START 1 CPU SAMPLE 2147483648; START 1 CPU SLOTS 1 1; START 2 CPU foo; GET; START 1 foo; RESET;
STOP; STOP; GET; START 1 NET SAMPLE 3 COUNT 1 COUNT 64 DURATION 999; GET; STOP; START 2 NET CPU;
GET; STOP; RESET; GET"""
IN_A_CLUSTER = """START 1 CPU SLOTS 0; START 1 CPU SLOTS 2 1; START 1 CPU SLOTS 2 1 1;
START 1 CPU SLOTS 1 16384; START 1 CPU SLOTS 1 x; START 1 CPU SLOTS 1 9000;
START 1 CPU SLOTS 1 1 SLOTS 1 2; START 2 CPU NET SLOTS 4 77 3 1 2 SAMPLE 2; GET; STOP;
START 1 CPU SLOTS 1 5; GET; STOP; START 1 NET; GET; STOP; RESET"""


def start(c, *options):
    c.command("HOTKEYS", "STOP")
    assert c.command("HOTKEYS", "START", "METRICS", 2, "CPU", "NET", *options) == "OK"


def report(c):
    (fields,) = c.command("HOTKEYS", "GET")
    return dict(zip(map(bytes.decode, fields[::2]), fields[1::2]))


def ranked(c, name="by-net-bytes"):
    keys = report(c)[name]
    return list(zip(keys[::2], keys[1::2]))


def get_bytes(key):
    return len(harness.encode("GET", key)) + NIL


def bytes_add_up_over_workers(server):
    a, b = server.connect_all()
    with a, b:
        a.command("GET", "before")
        start(a, "COUNT", 4)
        for c in a, b:
            c.pipeline([("GET", b"\0\xff")] * 20 + [("PING",)] * 50 + [("GET", "rare")])
        b.pipeline([("MULTI",), *[("GET", "queued")] * 5, ("EXEC",)])
        assert a.command("MGET", "x" * 300, "y" * 300) == [None, None]
        half = (len(harness.encode("MGET", "x" * 300, "y" * 300)) + 4 + 2 * NIL) // 2
        wanted = [(b"\0\xff", 40 * get_bytes(b"\0\xff")), (b"x" * 256, half), (b"y" * 256, half),
                  (b"queued", 5 * get_bytes("queued"))]
        assert ranked(b) == wanted, ranked(b)
        assert server.info()["hotkeys-tracking-active"] == "1"
        workers.end(a, 1)
        assert b.command("HOTKEYS", "STOP") == "OK"
        a.command("GET", b"\0\xff")
        assert ranked(a) == wanted and report(a)["tracking-active"] == 0
        assert a.command("HOTKEYS", "RESET") == "OK" and b.command("HOTKEYS", "GET") is None
        assert b"Hotkeys" not in a.command("INFO", "everything")


def a_hot_key_stands_out_of_many(c):
    start(c)
    keys = ["hot"] * 4000 + ["cold:%d" % i for i in range(36000)]
    random.shuffle(keys)
    for at in range(0, len(keys), 1000):
        c.pipeline([("GET", key) for key in keys[at:at + 1000]])
    (key, estimate), *others = ranked(c)
    assert key == b"hot" and 0.6 < estimate / (4000 * get_bytes("hot")) < 1.6, (key, estimate)
    assert len(others) == 9 and all(n < estimate / 5 for _, n in others), others
    # Chance would hardly choose this one by now.
    assert c.command("SET", "large", "x" * 500000) == "OK"
    assert ranked(c)[0] == (b"large", len(harness.encode("SET", "large", "x" * 500000)) + 5)


def time_goes_to_the_slow_key(c):
    start(c)
    assert c.command("EVAL", "for i = 1, 1000000 do end", 1, "slow") is None
    ((key, microseconds),) = ranked(c, "by-cpu-time-us")
    assert key == b"slow" and microseconds >= 200, microseconds


def sample_scales_and_duration_ends(c):
    start(c, "SAMPLE", 4)
    c.pipeline([("GET", "k")] * 8)
    got = report(c)
    assert got["by-net-bytes"] == [b"k", 2 * get_bytes("k")], got
    assert got["net-bytes-all-commands-all-slots"] == 4 * got["total-net-bytes"], got
    start(c, "DURATION", 1)
    harness.wait_for("its end", lambda: report(c)["tracking-active"] == 0)
    c.command("GET", "late")
    assert report(c)["collection-duration-ms"] >= 1000 and ranked(c) == []
    assert c.command("HOTKEYS", "RESET") == "OK"


def only_chosen_slots_count(c):
    start(c, "SLOTS", 1, key_slot("b"))
    c.pipeline([("GET", "b"), ("GET", "c")])
    got = report(c)
    assert got["by-net-bytes"] == [b"b", get_bytes("b")], got
    assert got["net-bytes-all-commands-selected-slots"] == get_bytes("b"), got
    assert got["net-bytes-all-commands-all-slots"] == 2 * get_bytes("b"), got
    assert c.command("HOTKEYS", "STOP") == c.command("HOTKEYS", "RESET") == "OK"


def without_times(reply):
    """Of HOTKEYS GET, as harness.tree gives it."""
    if reply[0] != "*" or not isinstance(reply[1], list):
        return reply
    ((kind, fields),) = reply[1]
    return kind, [(name, value[0] if name[1].endswith("-ms") else value)
                  for name, value in zip(fields[::2], fields[1::2])]


def compare(ours, redis, lines):
    for version in 2, 3:
        with ours.connect() as a, redis.connect() as b:
            for c in a, b:
                c.command("HELLO", version)
            for line in lines.split(";"):
                for c in a, b:
                    c.send("HOTKEYS", *line.replace("START", "START METRICS").split())
                got = [without_times(harness.tree(c.read_raw())) for c in (a, b)]
                assert got[0] == got[1], (line, got)


def facts(server):
    """COMMAND INFO and COMMAND DOCS without their sentences."""
    with server.connect() as c:
        c.command("HELLO", 3)
        (info,) = c.command("COMMAND", "INFO", "hotkeys")
        docs = c.command("COMMAND", "DOCS", "hotkeys")[b"hotkeys"]

    def plain(doc):
        if isinstance(doc, list):
            return [plain(x) for x in doc]
        own = b"summary", b"complexity", b"display_text"
        return {k: plain(v) for k, v in doc.items() if k not in own} if isinstance(doc, dict) \
            else doc

    return info[:9], sorted(info[9]), plain(docs)


def like_redis(server, node):
    if not REDIS88:
        print("skipped: the comparison, as REDIS88 does not name a redis-server 8.8")
        return
    with harness.Redis(program=REDIS88) as redis:
        compare(server, redis, ALONE)
        assert facts(server) == facts(redis), (facts(server), facts(redis))
    options = "--cluster-enabled", "yes", "--cluster-port", harness.free_port()
    with harness.Redis(*options, program=REDIS88) as redis:
        assert redis.command("CLUSTER", "ADDSLOTSRANGE", 0, 8191) == "OK"
        compare(node, redis, IN_A_CLUSTER)


def main():
    with harness.Kvstash() as server, started(2, workers=1, region_size=128 << 20) as cluster:
        harness.case(bytes_add_up_over_workers, server)
        with server.connect() as c:
            harness.case(a_hot_key_stands_out_of_many, c)
            harness.case(time_goes_to_the_slow_key, c)
            harness.case(sample_scales_and_duration_ends, c)
            assert b"START" in " ".join(c.command("HOTKEYS", "HELP")).encode()
        cluster.deal(*cluster.nodes)
        cluster.tell()
        with cluster.nodes[0].server.connect() as c:
            harness.case(only_chosen_slots_count, c)
        harness.case(like_redis, server, cluster.nodes[0].server)


harness.run(main)
