"""cases_stats.py - CLUSTER SLOT-STATS: the keys in each slot of this shard, and what the
commands on them cost; with Valkey's errors."""
import harness
from cluster_agent import error, key_slot

RANGE = "ERR Invalid or out of range slot"
LIMIT = "ERR Limit has to lie in between 1 and 16384 (maximum number of slots)."
TWICE = "ERR Multiple filters of the same type are disallowed."
METRIC = "ERR Unrecognized sort metric for ORDERBY."
SYNTAX = "ERR syntax error"
USAGE = "ERR unknown subcommand or wrong number of arguments for 'SLOT-STATS'. Try CLUSTER HELP."
HALF = 8192
NAMES = [b"key-count", b"cpu-usec", b"network-bytes-in", b"network-bytes-out"]


def stats(c, *words):
    """[(slot, keys)]"""
    reply = c.command("CLUSTER", "SLOT-STATS", *words)
    assert isinstance(reply, list), reply
    assert all(fields[0] == b"key-count" and len(fields) == 2 for _, fields in reply), reply[:3]
    return [(slot, fields[1]) for slot, fields in reply]


def usage(c, slot):
    """What the commands on a slot have cost: time, bytes of requests, of replies."""
    [[_, fields]] = c.command("CLUSTER", "SLOT-STATS", "SLOTSRANGE", slot, slot)
    assert fields[::2] == NAMES, fields
    return fields[3::2]


def counted(c):
    """Only while it is wanted."""
    assert c.command("CONFIG", "SET", "cluster-slot-stats-enabled", "yes") == "OK"
    one, two = [t for t in map("{{{}}}a".format, range(20)) if key_slot(t) < HALF][:2]
    slot = key_slot(one)
    assert usage(c, slot) == [0, 0, 0]
    for _ in range(1000):
        c.command("SET", one, "12345")
    _, bytes_in, bytes_out = usage(c, slot)
    assert bytes_in == 1000 * len(harness.encode("SET", one, "12345")), bytes_in
    assert bytes_out == 1000 * len("+OK\r\n"), bytes_out
    assert usage(c, slot)[0] > 0
    c.pipeline([("GET", one)] * 10 + [("MULTI",), ("GET", one), ("PING",), ("EXEC",)])
    c.command("EVAL", "return redis.call('GET', KEYS[1])", 1, one)
    _, more_in, more_out = usage(c, slot)
    script = len(harness.encode("EVAL", "return redis.call('GET', KEYS[1])", 1, one))
    assert more_in - bytes_in == 11 * len(harness.encode("GET", one)) + script
    assert more_out - bytes_out == 12 * len("$5\r\n12345\r\n")
    c.pipeline([("SET", two, 1)] * 100)  # they take longer if the worker loses its processor
    costs = {s: usage(c, s) for s in (slot, key_slot(two))}
    for i, metric in enumerate(NAMES[1:]):
        reply = c.command("CLUSTER", "SLOT-STATS", "ORDERBY", metric, "LIMIT", 2)
        order = sorted((-cost[i], s) for s, cost in costs.items())
        assert [r[0] for r in reply] == [s for _, s in order], (reply, costs)
    assert c.command("CONFIG", "RESETSTAT") == "OK"
    assert usage(c, slot) == [0, 0, 0]
    assert c.command("CONFIG", "SET", "cluster-slot-stats-enabled", "no") == "OK"
    assert len(stats(c, "SLOTSRANGE", slot, slot)) == 1


def errors(c):
    for words, text in (
        ("SLOTSRANGE 0", USAGE),
        ("SLOTSRANGE 0 1 2", USAGE),
        ("x 1", USAGE),
        ("SLOTSRANGE a 1", RANGE),
        ("SLOTSRANGE 0 16384", RANGE),
        ("SLOTSRANGE 5 1", "ERR Start slot number 5 is greater than end slot number 1"),
        ("ORDERBY", "ERR wrong number of arguments for 'cluster|slot-stats' command"),
        ("ORDERBY x", METRIC),
        ("ORDERBY cpu-usec", METRIC),
        ("ORDERBY key-count LIMIT", SYNTAX),
        ("ORDERBY key-count x", SYNTAX),
        ("ORDERBY key-count LIMIT 0", LIMIT),
        ("ORDERBY key-count LIMIT 16385", LIMIT),
        ("ORDERBY key-count LIMIT x", LIMIT),
        ("ORDERBY key-count ASC DESC", TWICE),
        ("ORDERBY key-count LIMIT 1 LIMIT 2", TWICE),
    ):
        error(c.command("CLUSTER", "SLOT-STATS", *words.split()), text)


def sorted_and_counted(cluster):
    one, two, replica = cluster.nodes
    cluster.deal(one, two)
    replica.master = one
    cluster.tell()
    expected = [0] * HALF
    with one.server.connect() as c:
        for i in range(3000):
            slot = key_slot("{%d}" % (i % 50))
            if slot < HALF:
                assert c.command("SET", "{%d}%d" % (i % 50, i), i) == "OK"
                expected[slot] += 1
        own = list(enumerate(expected))
        assert stats(c, "SLOTSRANGE", 0, 16383) == own
        assert stats(c, "SLOTSRANGE", 100, 120) == own[100:121]
        assert stats(c, "slotsrange", HALF, 16383) == []
        down = sorted(own, key=lambda s: (-s[1], s[0]))
        up = sorted(own, key=lambda s: (s[1], s[0]))
        assert stats(c, "ORDERBY", "KEY-COUNT") == down
        assert stats(c, "ORDERBY", "key-count", "LIMIT", 3) == down[:3]
        assert stats(c, "ORDERBY", "key-count", "ASC", "LIMIT", 16384) == up
        assert stats(c, "ORDERBY", "key-count", "LIMIT", 5, "DESC") == down[:5]
        errors(c)
        counted(c)
    with replica.server.connect() as c:  # its master's slots
        assert [slot for slot, _ in stats(c, "SLOTSRANGE", 0, 16383)] == list(range(HALF))


def without_a_cluster(_):
    with harness.Kvstash() as alone:
        error(
            alone.command("CLUSTER", "SLOT-STATS", "ORDERBY", "key-count"),
            "ERR This instance has cluster support disabled",
        )


CASES = sorted_and_counted, without_a_cluster
NODES = 3
