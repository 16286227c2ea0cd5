#!/usr/bin/python3
"""Publish and subscribe: byte for byte as redis-server with one client, and over several workers:
each subscriber gets what was sent while it listened, once and in one order, whichever workers the
two are on."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402

# What one client sends; the bytes that come back are compared with redis-server's.
TALKS = [
    ["SUBSCRIBE a b a", "PING", "PING x", "GET k", "CONFIG GET timeout", "PUBLISH a m",
     "UNSUBSCRIBE c a", "UNSUBSCRIBE", "UNSUBSCRIBE", "PING", "PUBLISH a m"],
    ["PSUBSCRIBE a* [ab]*", "SSUBSCRIBE a", "SUBSCRIBE ab", "PUNSUBSCRIBE a*", "PUNSUBSCRIBE",
     "SUNSUBSCRIBE a a", "SUNSUBSCRIBE", "UNSUBSCRIBE ab ab", "PUNSUBSCRIBE", "PUNSUBSCRIBE x y"],
    ["SUBSCRIBE", "PSUBSCRIBE", "PUBLISH a", "SPUBLISH a", "PUBSUB", "PUBSUB nosuch",
     "PUBSUB NUMPAT x", "PUBSUB CHANNELS a b", "PUBSUB NUMSUB", "PUBSUB NUMSUB a a",
     "PUBSUB SHARDNUMSUB a", "PUBSUB SHARDCHANNELS", "PUBSUB SHARDCHANNELS a b", "PUBSUB NUMPAT",
     "PUBSUB CHANNELS"],
    ["MULTI", "SET k v", "SUBSCRIBE a b", "EXEC", "UNSUBSCRIBE a b", "GET k"],
    ["MULTI", "PSUBSCRIBE a*", "SET k w", "PUNSUBSCRIBE", "EXEC", "GET k", "DEL k"],
    ["SUBSCRIBE a", "PUBSUB CHANNELS", "RESET", "PUBSUB CHANNELS", "PUBSUB NUMSUB a", "PING"],
    ["CLIENT REPLY OFF", "SUBSCRIBE a", "PING", "UNSUBSCRIBE", "CLIENT REPLY ON"],
    ["CLIENT REPLY SKIP", "PSUBSCRIBE a", "PUNSUBSCRIBE", "CLIENT REPLY ON"],
    [["SUBSCRIBE", "", "a\r\nb", "\0"], ["UNSUBSCRIBE", "\0"], ["SUBSCRIBE", "x" * 5000],
     ["UNSUBSCRIBE", "x" * 5000]],
]


def talk(server, version, lines):
    """All bytes that the server says until it closes."""
    with server.connect() as c:
        c.send("HELLO", version)
        c.read()
        for line in lines + ["QUIT"]:
            c.send(*(line.split() if isinstance(line, str) else line))
        return c.read_to_end()


def one_client_is_equal(ours, redis):
    for version in (2, 3):
        for lines in TALKS:
            a, b = talk(ours, version, lines), talk(redis, version, lines)
            assert a == b, "RESP%d %r:\n%r\nredis: %r" % (version, lines, a, b)


def listen(c, *names, command="SUBSCRIBE"):
    c.send(command, *names)
    return [c.read() for _ in names]


def workers_share_channels(server):
    """One listener and one publisher on each worker."""
    with server.connect() as other:
        listeners, speakers = server.connect_all(), server.connect_all()
        for i, c in enumerate(listeners):
            assert listen(c, "all", "own%d" % i) == [
                [b"subscribe", b"all", 1], [b"subscribe", b"own%d" % i, 2]]
            assert listen(c, "a*", command="PSUBSCRIBE") == [[b"psubscribe", b"a*", 3]]
            assert listen(c, "all", command="SSUBSCRIBE") == [[b"ssubscribe", b"all", 1]]
        n = len(listeners)
        assert other.command("PUBSUB", "NUMSUB", "all", "own0", "none") == [
            b"all", n, b"own0", 1, b"none", 0]
        assert other.command("PUBSUB", "SHARDNUMSUB", "all") == [b"all", n]
        assert other.command("PUBSUB", "NUMPAT") == 1
        owns = [b"own%d" % i for i in range(n)]
        assert sorted(other.command("PUBSUB", "CHANNELS")) == [b"all"] + owns
        assert sorted(other.command("PUBSUB", "CHANNELS", "own[01]")) == owns[:2]
        for i, c in enumerate(speakers):
            assert c.command("PUBLISH", "all", i) == 2 * n
            assert c.command("PUBLISH", "own%d" % i, "x" * 10000 * i) == 1
            assert c.command("PUBLISH", "nobody", "x") == 0
            assert c.command("SPUBLISH", "all", "s") == n
        for i, c in enumerate(listeners):
            for j in range(n):
                assert c.read() == [b"message", b"all", b"%d" % j]
                assert c.read() == [b"pmessage", b"a*", b"all", b"%d" % j]
                assert i != j or c.read() == [b"message", b"own%d" % i, b"x" * 10000 * i]
                assert c.read() == [b"smessage", b"all", b"s"]
        listed = other.command("CLIENT", "LIST").decode()
        assert listed.count("flags=P db=0 sub=2 psub=1 ssub=1 ") == n
        for c in listeners[1:]:
            c.end()
        assert other.command("PUBSUB", "NUMSUB", "all", "own1") == [b"all", 1, b"own1", 0]
        listeners[0].end()
        assert other.command("PUBSUB", "CHANNELS") == [] and other.command("PUBSUB", "NUMPAT") == 0


def nothing_before_or_after(server):
    """Who subscribes gets nothing that was answered before, who ends everything."""
    speaker, *listeners = server.connect_all()
    for turn in range(300):
        c = listeners[turn % len(listeners)]
        speaker.command("PUBLISH", "c", "before")
        assert listen(c, "c") == [[b"subscribe", b"c", 1]]
        assert speaker.command("PUBLISH", "c", turn) == 1
        c.send("UNSUBSCRIBE", "c")
        assert c.read() == [b"message", b"c", b"%d" % turn]
        assert c.read() == [b"unsubscribe", b"c", 0]
        assert speaker.command("PUBLISH", "c", "after") == 0
    for c in (speaker, *listeners):
        c.close()


def own_messages_come_before_the_reply(server):
    with server.connect() as c:
        c.command("HELLO", "3")
        listen(c, "c")
        c.send_raw(harness.encode("PUBLISH", "c", "x") + harness.encode("ECHO", "y"))
        assert [c.read(), c.read(), c.read()] == [[b"message", b"c", b"x"], 1, b"y"]
        c.end()  # later cases count who listens to this channel


def long_transactions_say_all_once(server):
    """More than a mailbox holds: from EXEC and from scripts, with and without changes of data, to
    the worker that runs them and to others."""
    n = 5000
    script = "for i = 0, %d do redis.call('publish', 'c', i) end" % (n - 1)
    sources = [
        [["MULTI"], *(["PUBLISH", "c", i] for i in range(n)), ["SET", "k", "v"], ["EXEC"]],
        [["MULTI"], *(["PUBLISH", "c", i] for i in range(n)), ["EXEC"]],
        [["EVAL", script, 0]],
        [["EVAL", script + " redis.call('set', 'k', 'v')", 1, "k"]],
    ]
    listeners = server.connect_all()
    with server.connect() as speaker:
        for c in listeners:
            listen(c, "c")
        for commands in sources:
            reply = speaker.pipeline(commands)[-1]
            assert reply is None or reply[:n] == [len(listeners)] * n, reply
            speaker.command("PUBLISH", "c", "end")
            for c in listeners:
                got = [c.read()[2] for _ in range(n + 1)]
                assert got == [b"%d" % i for i in range(n)] + [b"end"]
    for c in listeners:
        c.close()


def long_commands_tell_all_keys(server):
    n = 3000
    keys = ["key%d" % i for i in range(n)]
    names = [k.encode() for k in keys]
    assert server.command("CONFIG", "SET", "notify-keyspace-events", "KEA") == "OK"
    with server.connect() as hears, server.connect() as tracks, server.connect() as c:
        listen(hears, "__keyevent@0__:*", command="PSUBSCRIBE")
        tracks.command("HELLO", "3")
        assert tracks.command("CLIENT", "TRACKING", "ON", "BCAST") == "OK"
        sets = [["MULTI"], *(["SET", k, "w"] for k in keys), ["EXEC"]]
        pairs = [x for k in keys for x in (k, "v")]
        for event, commands in (
                ("set", [["MSET", *pairs]]), ("set", sets), ("del", [["DEL", *keys]])):
            c.pipeline(commands)
            got = [hears.read()[2:] for _ in keys]
            assert got == [[b"__keyevent@0__:" + event.encode(), k] for k in names]
            told = []
            while len(told) < n:
                told += tracks.read()[1]
            assert sorted(told) == sorted(names)
    assert server.command("CONFIG", "SET", "notify-keyspace-events", "") == "OK"


def numbers_are_of_one_moment(server):
    """A client of another worker comes and goes while the server counts one channel many times."""
    with workers.connect_to(server, 0) as asker, workers.connect_to(server, 1) as listener:
        for kind, question in (("", "NUMSUB"), ("S", "SHARDNUMSUB")):
            turns = [[kind + "SUBSCRIBE", "c"], [kind + "UNSUBSCRIBE", "c"]] * 500
            for _ in range(20):
                asker.send("PUBSUB", question, *["c"] * 5000)
                listener.pipeline(turns)
                assert len(set(asker.read()[1::2])) == 1, question


def slow_listener_is_closed(server):
    with server.connect() as slow, server.connect() as quick, server.connect() as speaker:
        listen(slow, "c")
        listen(quick, "c")
        limit = "client-output-buffer-limit"
        assert speaker.command("CONFIG", "SET", limit, "pubsub 4mb 0 0") == "OK"
        sent = 0
        while (heard := speaker.command("PUBLISH", "c", b"%9d" % sent * 10000)) == 2:
            assert quick.read() == [b"message", b"c", b"%9d" % sent * 10000]
            sent += 1
        assert heard == 1 and sent < 1000
        assert speaker.command("CONFIG", "SET", limit, "pubsub 32mb 8mb 60") == "OK"
        quick.end()


def main():
    with harness.Kvstash(workers=3) as ours, harness.Redis() as redis:
        one_client_is_equal(ours, redis)
        workers_share_channels(ours)
        nothing_before_or_after(ours)
        own_messages_come_before_the_reply(ours)
        numbers_are_of_one_moment(ours)
        slow_listener_is_closed(ours)
        long_transactions_say_all_once(ours)
        long_commands_tell_all_keys(ours)


harness.run(main)
