"""cases_exchange.py - primary and replica change places, kv-stash and redis-server too: both have
the same data, nothing is copied a second time, and what a client was told of is there."""
import threading

import harness
import replica_pair as pair

PAUSE_MS = 600000
TIMES = 4


def fill(server):
    with server.connect() as c:
        c.command("DEBUG", "POPULATE", 5000, "key", 50)
        c.command("SET", "text", "line\r\nline")
        c.command("RPUSH", "list", *range(500))
        c.command("HSET", "hash", *range(600))
        c.command("ZADD", "zset", 1, "a", 2.5, "b")
        c.command("XADD", "stream", "1-1", "f", "v")
        c.command("SELECT", 3)
        c.command("SADD", "set", "a", "b", "c")
        c.command("SET", "late", "x", "EX", 1000)
        c.command(
            "FUNCTION",
            "LOAD",
            "#!lua name=l\nredis.register_function('f', function() return 1 end)",
        )


def change(server, round_):
    """Changes that go to replicas in other words than the client's."""
    with server.connect() as c:
        c.command("SPOP", "set")
        c.command("INCRBYFLOAT", "float", "0.1")
        c.command("SET", "soon%d" % round_, "x", "PX", 1)
        c.command("MULTI")
        c.command("SELECT", 5)
        c.command("INCR", "n")
        c.command("INCR", "n")
        c.command("EXEC")
        c.command(
            "EVAL", "redis.call('INCR', KEYS[1]) return redis.call('LPOP', 'list')", 1, "script"
        )
        c.command("XADD", "stream", "*", "round", round_)
        c.command("SWAPDB", 6, 7)


def refuses(replica):
    with replica.connect() as c:
        assert c.command("SET", "a", "1") == harness.Error(
            "READONLY You can't write against a read only replica."
        )
        assert c.command("GET", "text") == b"line\r\nline"
        assert c.command("ROLE")[0] == b"slave"
        hello = c.command("HELLO")
        assert hello[hello.index(b"role") + 1] == b"replica"


def without_clients(s):
    """Changes that go to replicas in other words, each time from the other server."""
    ours, redis = s.ours, s.redis
    fill(ours)
    pair.follow(redis, ours)
    primary, replica = ours, redis
    for round_ in range(TIMES):
        change(primary, round_)
        pair.wait_for_all(replica, primary)
        pair.same_data(primary, replica)
        refuses(replica)
        exchange(primary, replica)
        pair.wait_for_all(primary, replica)
        primary, replica = replica, primary
    assert pair.full_copies(ours) == 1, "the first copy is the only one"
    assert pair.full_copies(redis) == 0


class Counter:
    """Raises a number at whichever server takes it; what was told is what both must have in the
    end."""

    def __init__(self, servers, key):
        self.servers, self.key, self.told, self.stop = servers, key, 0, False
        self.thread = threading.Thread(target=self.run, daemon=True)

    def run(self):
        with self.servers[0].connect() as a, self.servers[1].connect() as b:
            connections = [a, b]
            while not self.stop:
                reply = connections[0].command("INCR", self.key)
                if isinstance(reply, harness.Error):
                    assert reply.text.startswith("READONLY"), reply
                    connections.reverse()
                else:
                    self.told += 1
                    assert reply == self.told, "%d writes were told, and the number is %d" % (
                        self.told,
                        reply,
                    )


def offset(server):
    return int(server.info("replication")["master_repl_offset"])


def exchange(primary, replica):
    """No write is under way: the replica has all that was told."""
    with pair.at_rest(primary, replica):
        assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
        assert primary.command("REPLICAOF", "127.0.0.1", replica.port) == "OK"


def write_to_both(a, b):
    pair.follow(b, a)
    counters = [Counter((a, b), "counter%d" % i) for i in range(pair.WRITERS)]
    for c in counters:
        c.thread.start()
    primary, replica = a, b
    for _ in range(TIMES):
        exchange(primary, replica)
        primary, replica = replica, primary
        harness.wait_for(
            "the link", lambda f=replica: f.info("replication")["master_link_status"] == "up"
        )
    for c in counters:
        c.stop = True
        c.thread.join(harness.REPLY_S)
    pair.wait_for_all(replica, primary)
    pair.same_data(primary, replica)
    for c in counters:
        assert int(primary.command("GET", c.key)) == c.told > 0, "%s is not %d" % (c.key, c.told)
    print("%d exchanges, %d writes" % (TIMES, sum(c.told for c in counters)))
    assert pair.full_copies(a) == 1 and pair.full_copies(b) == 0, (
        pair.full_copies(a),
        pair.full_copies(b),
    )


def under_writes(s):
    """A write is refused, or both servers have it."""
    for other in s.second, s.redis:
        s.begin_anew()
        write_to_both(s.ours, other)


def before_the_first_byte(_):
    """The stream has nothing yet, and the data are its data all the same."""
    with harness.Kvstash() as a, harness.Kvstash() as b:
        a.command("SET", "old", 1)
        a.command("CLIENT", "PAUSE", PAUSE_MS, "WRITE")  # no pings either
        b.command("REPLICAOF", "127.0.0.1", a.port)
        harness.wait_for("the link", lambda: b.info("replication")["master_link_status"] == "up")
        assert offset(a) == 0
        exchange(a, b)
        pair.wait_for_all(a, b)
        assert (pair.full_copies(a), pair.full_copies(b)) == (1, 0)
        a.command("REPLICAOF", "NO", "ONE")


CASES = without_clients, under_writes, before_the_first_byte
