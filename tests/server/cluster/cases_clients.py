"""cases_clients.py - what waiting clients, scripts, listeners and patterns get while slots move and
roles change. Redis 8.8 answers the same, but for SORT in a slot that moves."""
import contextlib

import harness
import managed
from cases_moves import TRYAGAIN, migrate, open_slot
from cluster_agent import error, key_slot, started

NODES = 2
SLOT = key_slot("a")
READONLY = "READONLY You can't write against a read only replica."


@contextlib.contextmanager
def two_primaries(cluster):
    """The first one has all slots."""
    cluster.deal(cluster.nodes[0])
    cluster.tell()
    try:
        yield cluster.nodes
    finally:
        for node in cluster.nodes:
            node.moves.clear()
        cluster.tell()


def make_replica(cluster):
    one, _, replica = cluster.nodes
    replica.master = one
    cluster.deal(one)
    cluster.tell()
    managed.order(one.server, 1, "adopt", "m")
    managed.lease(one.server, 1, 86400000)
    managed.order(replica.server, 1, "follow", "127.0.0.1", one.server.port, "m")
    harness.wait_for("the link", lambda: replica.server.info("replication").get(
        "master_link_status") == "up")
    return one, replica


def consumers_follow_their_stream(cluster):
    read = "XREADGROUP GROUP g c BLOCK 0 STREAMS {a}s >".split()
    with two_primaries(cluster) as (one, two), contextlib.ExitStack() as stack:
        one.server.command("XGROUP", "CREATE", "{a}s", "g", "$", "MKSTREAM")
        consumers = [stack.enter_context(c) for c in one.server.connect_all()]
        for c in consumers:
            c.send(*read)
        harness.wait_for("they wait", lambda: one.server.info(
            "clients")["blocked_clients"] == str(len(consumers)))
        open_slot(cluster, SLOT)
        assert migrate(cluster, one.server, "{a}s") == "OK"
        for c in consumers:
            error(c.read(), "ASK %d %s" % (SLOT, two.name))
            assert c.command("PING") == "PONG"


def channels_are_never_missing_keys(cluster):
    """A transaction or script that publishes runs where its keys are."""
    publish = "SPUBLISH", "{a}news", 1
    script = "redis.call('INCR', KEYS[1]) return redis.call('SPUBLISH', '{a}news', 1)"
    with two_primaries(cluster) as (one, two), one.server.connect() as c, \
            two.server.connect() as d, two.server.connect() as listener:
        c.command("SET", "{a}stays", 0)
        open_slot(cluster, SLOT)
        assert c.pipeline([("MULTI",), publish, ("EXEC",)])[-1] == [0]
        assert c.pipeline([("MULTI",), ("INCR", "{a}stays"), publish, ("EXEC",)])[-1] == [1, 0]
        error(d.command(*publish), "MOVED %d %s" % (SLOT, one.name))
        assert listener.pipeline([("ASKING",), ("SSUBSCRIBE", "{a}news")])[1][0] == b"ssubscribe"
        cluster.tell()
        replies = d.pipeline([("ASKING",), ("MULTI",), publish, ("INCR", "{a}new"), ("EXEC",)])
        assert replies[-1] == [1, 1], replies
        assert d.pipeline([("ASKING",), ("EVAL", script, 1, "{a}new")])[1] == 1
        assert [listener.read()[0] for _ in range(2)] == [b"smessage"] * 2
    with two_primaries(cluster) as (one, _), one.server.connect() as c:
        cluster.owner[0] = None
        cluster.tell()
        error(c.command("GET", "a"), "CLUSTERDOWN The cluster is down")
        assert c.pipeline([("MULTI",), publish, ("EXEC",)])[-1] == [0]


def writing_scripts_are_redirected(one, replica):
    writing, reading = "#!lua\nreturn 1", "#!lua flags=no-writes\nreturn 1"
    library = """#!lua name=both
        redis.register_function('writing', function() return 1 end)
        redis.register_function{function_name='reading', flags={'no-writes'},
                                callback=function() return 1 end}"""
    with replica.server.connect() as c:
        with one.server.connect() as writer:
            assert writer.command("FUNCTION", "LOAD", "REPLACE", library) == b"both"
            assert writer.command("WAIT", 1, harness.WAIT_S * 1000) == 1
        c.command("READONLY")
        moved = "MOVED %d %s" % (SLOT, one.name)
        sha = {text: c.command("SCRIPT", "LOAD", text) for text in (writing, reading)}
        calls = ("EVAL", writing), ("EVALSHA", sha[writing]), ("FCALL", "writing")
        for call in [(name + suffix, what) for name, what in calls for suffix in ("", "_RO")]:
            for keys, refusal in ((1, "a"), moved), ((0,), READONLY):
                error(c.command(*call, *keys), refusal)
                _, queued, executed = c.pipeline([("MULTI",), (*call, *keys), ("EXEC",)])
                error(queued, refusal)
                assert executed.text.startswith("EXECABORT"), executed
        for call in (("EVAL", reading), ("EVALSHA", sha[reading]), ("FCALL", "reading"),
                     ("EVAL", "return 1")):
            assert c.command(*call, 1, "a") == 1, call


def moved_keys_are_not_deleted_keys(cluster, one, replica):
    with replica.server.connect() as c, \
            harness.settings({"notify-keyspace-events": "Eg"}, replica.server):
        c.command("SUBSCRIBE", "__keyevent@0__:del")
        for key in "{a}1", "{a}2", "deleted":
            one.server.command("SET", key, 1)
        cluster.owner[SLOT] = cluster.nodes[1]
        cluster.tell()
        cluster.sweep()
        assert one.server.command("DEL", "deleted") == 1
        assert c.read()[2] == b"deleted"
        assert replica.server.command("CLUSTER", "COUNTKEYSINSLOT", SLOT) == 0


def at_a_replica(_):
    """With servers of its own, because a replica stays one."""
    with started(3) as cluster:
        pair = make_replica(cluster)
        writing_scripts_are_redirected(*pair)
        with pair[1].server.connect() as c:  # channels need no READONLY
            assert c.pipeline([("MULTI",), ("SPUBLISH", "a", 1), ("EXEC",)])[-1] == [0]
        moved_keys_are_not_deleted_keys(cluster, *pair)


def patterns_with_a_tag_walk_one_slot(cluster):
    tags = {key_slot(tag): tag for tag in ("06S", "6ZJ", "a")}
    assert {0, 16383} < set(tags)
    with two_primaries(cluster) as (one, _), one.server.connect() as c:
        c.pipeline([("SET", i, 1) for i in range(20000)])
        for tag in tags.values():
            keys = sorted(b"cart:{%s}:%d" % (tag.encode(), i) for i in range(300))
            c.pipeline([("SET", key, 1) for key in keys])
            pattern, cursor, found, calls = "cart:{%s}:*" % tag, None, set(), 0
            while cursor != b"0":
                cursor, some = c.command("SCAN", cursor or 0, "MATCH", pattern, "COUNT", 50)
                found, calls = found | set(some), calls + 1
            assert sorted(found) == keys and calls < 20, calls
            assert sorted(c.command("KEYS", pattern)) == keys
            assert sorted(c.command("KEYS", "*{%s}*" % tag)) == keys
            assert c.command("KEYS", keys[0]) == keys[:1]
        assert len(c.command("KEYS", "cart:{*}:7")) == len(tags)


def sort_takes_patterns_of_its_slot(cluster):
    sort = "SORT {a}ids BY {a}price* GET # GET {a}price*".split()
    with two_primaries(cluster) as (one, _):
        error(one.server.command(*sort), "ERR BY option of SORT denied in Cluster mode.")
    with started(2, "--redis-version", "7.4.0") as newer, two_primaries(newer) as (one, _), \
            one.server.connect() as c:
        c.command("RPUSH", "{a}ids", 1, 2)
        c.command("MSET", "{a}price1", 30, "{a}price2", 10)
        assert c.command(*sort) == [b"2", b"10", b"1", b"30"]
        for option in "BY", "GET":
            for pattern in "price*", "{b}price*", "*{a}", "{a*}", "{}{a}*":
                assert "different slots" in c.command("SORT", "{a}ids", option, pattern).text
        open_slot(newer, SLOT)
        assert migrate(newer, c, "{a}price1") == "OK"
        error(c.command(*sort), TRYAGAIN)
        assert c.command("SORT", "{a}ids", "GET", "#") == [b"1", b"2"]


CASES = (consumers_follow_their_stream, at_a_replica, patterns_with_a_tag_walk_one_slot,
         sort_takes_patterns_of_its_slot, channels_are_never_missing_keys)
