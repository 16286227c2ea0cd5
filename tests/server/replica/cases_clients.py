"""cases_clients.py - what clients see of replication: WAIT, messages, who is connected, and the end
of their waits when the server begins to follow another one. The same with redis-server in the
other's place."""
import time

import harness

UNBLOCKED = harness.Error(
    "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)"
)


def follow(replica, primary):
    replica.command("REPLICAOF", "127.0.0.1", primary.port)
    harness.wait_for(
        "%s to follow" % replica.name,
        lambda: replica.info("replication")["master_link_status"] == "up",
    )


def waits(primary, replicas):
    """WAIT counts who has the client's last write, and answers as soon as enough have it."""
    n = len(replicas)
    with primary.connect() as c, primary.connect() as other:
        took = []
        for i in range(20):
            other.command("SET", "other", i)
            c.command("SET", "mine", i)
            begin = time.monotonic()
            assert c.command("WAIT", n, 0) == n
            took.append(time.monotonic() - begin)
            assert all(f.command("GET", "mine") == b"%d" % i for f in replicas)
        # who is not asked tells once a second what it has, so all but the first would wait
        harness.assert_within(0.5, min(took[1:]), "the quickest WAIT")
        assert c.command("WAIT", 0, 0) == n
        begin = time.monotonic()
        assert c.command("WAIT", n + 1, 300) == n
        assert 0.25 < time.monotonic() - begin
        c.command("MULTI")
        c.command("SET", "mine", "last")
        c.command("WAIT", n + 1, 0)
        assert c.command("EXEC")[0] == "OK"
        assert c.command("WAIT", "x", 0) == harness.Error(
            "ERR value is not an integer or out of range"
        )
        assert c.command("WAIT", 1, -1) == harness.Error("ERR timeout is negative")
    with replicas[0].connect() as c:
        assert c.command("WAIT", 0, 0).text.startswith(
            "ERR WAIT cannot be used with replica instances."
        )


def unblocks(primary, replica):
    """CLIENT UNBLOCK ends WAIT as Redis ends it; a client that leaves is no trouble."""
    with primary.connect() as c, primary.connect() as other:
        c.command("SET", "a", 1)
        assert c.command("WAIT", 1, 0) == 1
        me = c.command("CLIENT", "ID")
        for how, want in (
            ("TIMEOUT", 1),
            ("ERROR", harness.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK")),
        ):
            c.send("WAIT", 5, 0)
            harness.wait_for(
                "the client to wait", lambda h=how: other.command("CLIENT", "UNBLOCK", me, h) == 1
            )
            assert c.read() == want
        c.send("WAIT", 5, 0)
        harness.wait_for(
            "the client to wait", lambda: primary.info("clients")["blocked_clients"] == "1"
        )
    harness.wait_for("its end", lambda: primary.info("clients")["blocked_clients"] == "0")
    assert replica.command("PING") == "PONG"


def hears(primary, replica):
    """A replica's clients hear what is published at the primary, which has no listeners itself."""
    with replica.connect() as c, primary.connect() as p:
        c.command("SUBSCRIBE", "news")
        c.command("SSUBSCRIBE", "shard")
        c.command("PSUBSCRIBE", "n*")
        assert p.command("PUBLISH", "news", "one") == 0
        assert p.command("SPUBLISH", "shard", "two") == 0
        p.command("MULTI")
        p.command("SET", "with", "it")
        p.command("PUBLISH", "news", "three")
        assert p.command("EXEC") == ["OK", 0]
        assert (
            p.command(
                "EVAL", "redis.call('publish', 'news', 'four') return redis.call('set', 'x', 1)", 0
            )
            == "OK"
        )
        assert c.read() == [b"message", b"news", b"one"]
        assert c.read() == [b"pmessage", b"n*", b"news", b"one"]
        assert c.read() == [b"smessage", b"shard", b"two"]
        for text in (b"three", b"four"):
            assert c.read() == [b"message", b"news", text]
            assert c.read() == [b"pmessage", b"n*", b"news", text]
        assert replica.command("GET", "with") == b"it"
        assert replica.command("PUBLISH", "news", "own") == 2
        assert c.read() == [b"message", b"news", b"own"]


def clients(server, kind):
    lines = server.command("CLIENT", "LIST", "TYPE", kind).decode().splitlines()
    return [dict(word.split("=", 1) for word in line.split(" ")) for line in lines]


def listed(primary, replica):
    """Links stand among the clients, and CLIENT KILL closes them: they come again."""
    full = primary.info("stats")["sync_full"]
    there, here = clients(primary, "replica"), clients(replica, "master")
    assert len(there) == 1 and there[0]["flags"] == "S" and there[0]["user"] == "default", there
    assert len(here) == 1 and here[0]["flags"] == "M" and here[0]["user"] == "(superuser)", here
    assert here[0]["addr"] == "127.0.0.1:%d" % primary.port and here[0]["laddr"] == there[0]["addr"]
    assert clients(primary, "master") == clients(replica, "replica") == []
    assert all(c["flags"] == "N" for c in clients(primary, "normal"))
    for server, kind in ((primary, "replica"), (replica, "master")):
        old = clients(primary, "replica")[0]["id"]
        assert server.command("CLIENT", "KILL", "TYPE", kind) == 1
        harness.wait_for(
            "another link",
            lambda o=old: [c for c in clients(primary, "replica") if c["id"] != o]
            and replica.info("replication")["master_link_status"] == "up",
        )
    assert primary.info("stats")["sync_full"] == full, "each time it went on where it was"


def counted(primary, replica):
    """INFO tells of a primary's commands at its replica too, those of transactions among them."""
    with primary.connect() as c:
        c.command("SET", "before", 1)
        assert c.command("WAIT", 2, 0) == 2, "what came before is counted by now"
    replica.command("CONFIG", "RESETSTAT")
    before = int(replica.info("stats")["total_commands_processed"])
    with primary.connect() as c:
        for i in range(5):
            c.command("GETSET", "counted", i)
        c.command("MULTI")
        c.command("RPUSH", "counted list", 1, 2, 3)
        c.command("LPOP", "counted list")
        c.command("EXEC")
        assert c.command("WAIT", 2, 0) == 2
    stats = replica.info("commandstats")
    calls = {name: int(text.split(",")[0].split("=")[1]) for name, text in stats.items()}
    assert calls["cmdstat_set"] == 5 and "cmdstat_getset" not in calls, calls
    assert calls["cmdstat_rpush"] == calls["cmdstat_lpop"] == 1, calls
    assert int(replica.info("stats")["total_commands_processed"]) >= before + 7
    assert primary.info("stats")["sync_full"] == "2"
    primary.command("CONFIG", "RESETSTAT")
    assert primary.info("stats")["sync_full"] == primary.info("stats")["sync_partial_ok"] == "0"


def ends_waits(server, primary):
    """Who waits at a server that begins to follow another one is told, and closed."""
    with server.connect() as a, server.connect() as b, server.connect() as c:
        a.send("BLPOP", "nothing", 0)
        b.send("XREAD", "BLOCK", 0, "STREAMS", "none", "$")
        c.send("WAIT", 7, 0)
        harness.wait_for("three to wait", lambda: server.info("clients")["blocked_clients"] == "3")
        follow(server, primary)
        for each in (a, b, c):
            assert each.read() == UNBLOCKED
            assert each.read_to_end() == b""
    assert server.info("clients")["blocked_clients"] == "0"


def ours_leads(s):
    ours, redis, third = s.ours, s.redis, s.second
    ours.command("SET", "before", 1)
    follow(redis, ours)
    waits(ours, [redis])
    unblocks(ours, redis)
    hears(ours, redis)
    listed(ours, redis)
    follow(third, ours)
    waits(ours, [redis, third])
    counted(ours, third)
    hears(ours, third)


def redis_leads(s):
    s.begin_anew()
    ends_waits(s.other, s.redis)
    s.other.command("REPLICAOF", "NO", "ONE")
    ends_waits(s.ours, s.redis)
    waits(s.redis, [s.ours])
    hears(s.redis, s.ours)
    listed(s.redis, s.ours)


CASES = ours_leads, redis_leads
