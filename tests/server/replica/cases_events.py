"""cases_events.py - clients of a replica hear what happens to its keys, as at a replica
that is a redis-server: keyspace notifications, invalidations of what they have cached, and the
primary's commands in MONITOR."""
import harness

CHANGES = (
    *(("SET", "a", 1), ("SET", "a", 2, "EXAT", 4000000000)),
    *(("LPUSH", "list", 1, 2), ("LPOP", "list", 2)),
    *(("MULTI",), ("SADD", "set", 1), ("RENAME", "a", "b"), ("EXEC",)),
    ("EVAL", "redis.call('SET', KEYS[1], 1) redis.call('DEL', KEYS[1])", 1, "c"),
    *(("SET", "last", 1), ("FLUSHDB",)),
)


def monitored(monitor, primary):
    """The primary's commands up to FLUSHDB, without their times and its signs of life."""
    lines = [""]
    while '"FLUSHDB"' not in lines[-1]:
        line = monitor.read().split(" ", 1)[1]
        if "127.0.0.1:%d]" % primary.port in line and '"PING"' not in line:
            lines.append(line)
    return lines


def hear(replica, primary):
    """What clients are told: one that has cached four keys, one that listens, one that monitors."""
    replica.command("REPLICAOF", "127.0.0.1", primary.port)
    link = "master_link_status"
    harness.wait_for("the link", lambda: replica.info("replication").get(link) == "up")
    with replica.connect() as caches, replica.connect() as listens, replica.connect() as monitor:
        monitor.command("MONITOR")
        caches.command("HELLO", 3)
        caches.command("CLIENT", "TRACKING", "ON")
        assert caches.command("MGET", "a", "b", "set", "last")[:2] == [None, None]
        listens.command("PSUBSCRIBE", "__key*")
        with primary.connect() as c:
            for change in CHANGES:
                reply = c.command(*change)
                assert not isinstance(reply, harness.Error), reply
        heard, told = [], []
        while not heard or heard[-1][3] != b"last":
            heard.append(listens.read())
        while not told or told[-1] != [b"invalidate", None]:
            told.append(caches.read())
        return heard, told, monitored(monitor, primary)


def as_at_a_redis_server(s):
    with harness.settings({"notify-keyspace-events": "KEA"}, s.redis, s.ours):
        expected = hear(s.redis, s.other)
        s.redis.command("REPLICAOF", "NO", "ONE")
        got = hear(s.ours, s.other)
    assert got == expected, "%s\nredis: %s" % (got, expected)


CASES = (as_at_a_redis_server,)
