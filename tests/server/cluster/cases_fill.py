"""cases_fill.py - who copies slots to a node, and who deletes what was left there: whatever
is late, because its program or agent died, cannot touch a newer copy."""
import contextlib

import harness
import workers
from cluster_agent import error, key_slot

LATE = "ERR Another client is copying slots to this node"
KEYS = 3000  # more than go at once
ALL = "0-16383"


@contextlib.contextmanager
def connected(server, count):
    """One after the other, so that the later one has the higher number."""
    with contextlib.ExitStack() as stack:
        found = []
        for _ in range(count):
            found.append(stack.enter_context(server.connect()))
            assert found[-1].command("PING") == "PONG"
        yield found


def fill(c, value):
    number = c.command("KVSTASH", "FILL", "NOWAIT")
    assert isinstance(number, int), number
    replies = c.pipeline([("SET", "key:%d" % n, value) for n in range(KEYS)])
    assert set(replies) == {"OK"}, set(replies)
    return number


def hidden(c):
    """Clients see only what the node serves."""
    assert c.command("DBSIZE") == 0
    assert c.command("KEYS", "*") == []
    assert c.command("RANDOMKEY") is None
    cursor = b"0"
    while (got := c.command("SCAN", cursor, "COUNT", 1000)) != [b"0", []]:
        cursor = got[0]
        assert not got[1], got


def rights(cluster):
    """The last one who fills slots has them alone."""
    one, two = cluster.nodes
    cluster.deal(one)
    cluster.tell()
    server = two.server
    moved = "MOVED %d %s" % (key_slot("key:1"), one.name)
    with connected(server, 3) as (c, d, other):
        error(other.command("SET", "key:1", 0), moved)
        first = fill(c, 1)
        assert other.command("KVSTASH", "CLEAR") == [first, KEYS]
        hidden(other)
        second = fill(d, 2)
        assert second > first
        error(c.command("SET", "key:1", 3), LATE)
        error(c.command("DEL", "key:1"), LATE)
        error(c.command("EVAL", "return redis.call('DEL', KEYS[1])", 1, "key:1"), LATE)
        error(c.command("KVSTASH", "FILL", "NOWAIT"), LATE)
        error(other.command("KVSTASH", "CLEAR", ALL, first), LATE)
        error(other.command("SET", "key:1", 0), moved)
        assert d.command("GET", "key:1") == b"2"
        assert other.command("KVSTASH", "CLEAR") == [second, KEYS]
        left = KEYS
        while left:
            now = other.command("KVSTASH", "CLEAR", ALL, second)
            assert now < left, now
            left = now
        assert d.command("GET", "key:1") is None
        fill(d, 4)  # its right does not end with that


def owned(cluster):
    """What is the node's own stays, and what is late does not get at it either."""
    one, two = cluster.nodes
    with connected(two.server, 2) as (c, d):
        number = fill(c, 1)
        cluster.deal(two)
        cluster.tell()
        assert d.command("KVSTASH", "CLEAR") == [number, 0]
        assert d.command("KVSTASH", "CLEAR", ALL, number) == 0
        assert d.command("DBSIZE") == len(d.command("KEYS", "key:*")) == KEYS
        assert d.command("RANDOMKEY").startswith(b"key:")
        assert isinstance(d.command("KVSTASH", "FILL", "NOWAIT"), int)
        error(c.command("SET", "key:1", 2), LATE)
        assert d.command("GET", "key:1") == b"1"


def deaths(cluster):
    """The one who fills slots does not notice that a worker dies."""
    one, two = cluster.nodes
    cluster.deal(one)
    cluster.tell()
    with connected(two.server, 2) as (c, d):
        number = fill(c, 1)
        for _ in range(3):
            workers.end(d, two.server.worker_of(c))
            assert c.command("SET", "key:1", 2) == "OK"
        assert d.command("KVSTASH", "CLEAR") == [number, KEYS]


def wrong(cluster):
    with cluster.nodes[0].server.connect() as c:
        for words in (ALL,), (ALL, 1, 2):
            error(c.command("KVSTASH", "CLEAR", *words), "ERR syntax error")
        error(c.command("KVSTASH", "CLEAR", ALL, "x"),
              "ERR value is not an integer or out of range")
        assert isinstance(c.command("KVSTASH", "CLEAR", "x", 1), harness.Error)


CASES = rights, owned, deaths, wrong
NODES = 2
