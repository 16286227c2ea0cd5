#!/usr/bin/python3
"""What Redis 7.2 and 7.4 added to older commands, and replies that changed there: the server gives
those of the version that it announces (redis-version).

With the argument `replies` it checks only the replies.
"""
import contextlib
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import expected  # noqa: E402
import harness  # noqa: E402

SCRIPT = r"""
FLUSHALL
ZADD z 1 a 2.5 b
ZRANK z b WITHSCORE -> [1 "2.5"] / [1 ,2.5]
ZREVRANK z b WITHSCORE -> [0 "2.5"] / [0 ,2.5]
ZRANK z c WITHSCORE -> nil*
ZRANK z c -> nil
ZRANK z b x -> -ERR syntax error
ZRANK z b WITHSCORE x -> -ERR syntax error
ZSCAN z 0 NOSCORES -> ["0" ["a" "b"]]
ZSCAN z 0 NOSCORES COUNT 5 MATCH a* -> ["0" ["a"]]
ZSCAN z 0 NOVALUES -> -ERR syntax error
HSET h f 1 g 2
HSCAN h 0 COUNT 5 NOVALUES -> ["0" ["f" "g"]]
HSCAN h 0 COUNT 5 -> ["0" ["f" "1" "g" "2"]]
HSCAN h 0 COUNT 5 x -> -ERR syntax error

SET moved old
SELECT 1
RPUSH moved new
MOVE moved 0 -> 0
MOVE moved 0 KEEP -> -ERR wrong number of arguments for 'move' command
MOVE moved 0 REPLACE REPLACE -> -ERR wrong number of arguments for 'move' command
MOVE moved 0 REPLACE -> 1
MOVE moved 0 REPLACE -> 0
SELECT 0
LPOP moved -> "new"

XREAD STREAMS s + -> nil*
XADD s 1-1 f 1
XADD s 2-0 f 2
XREAD STREAMS s + -> [["s" [["2-0" ["f" "2"]]]]] / {"s" [["2-0" ["f" "2"]]]}
XREAD COUNT 9 STREAMS s + -> [["s" [["2-0" ["f" "2"]]]]] / {"s" [["2-0" ["f" "2"]]]}
XDEL s 2-0
XREAD STREAMS s + -> [["s" [["1-1" ["f" "1"]]]]] / {"s" [["1-1" ["f" "1"]]]}
XDEL s 1-1
XREAD STREAMS s + -> nil*
XSETID s 1-5 -> -ERR The ID specified in XSETID is smaller than current max_deleted_entry_id
XGROUP CREATE s g 0
XREADGROUP GROUP g c STREAMS s + -> -ERR The + ID is meaningless ...

SET a abcd
SETBIT bx 1 1
SETBIT by 1 1
SETBIT by 9 1
SETBIT bz 2 1
BITOP DIFF t by bx bz -> 2
BITRANGEINTARRAY t 0 -1 -> [9]
BITOP DIFF1 t bx by bz -> 2
BITRANGEINTARRAY t 0 -1 -> [2 9]
BITOP ANDOR t by bx bz -> 2
BITRANGEINTARRAY t 0 -1 -> [1]
BITOP ONE t bx by bz -> 2
BITRANGEINTARRAY t 0 -1 -> [2 9]
BITRANGEINTARRAY t 0 9 BIT LIMIT 1 -> [2]
BITRANGEINTARRAY t 0 3 BIT ZEROS -> [0 1 3]
BITRANGEINTARRAY a 0 -1 LIMIT 2 -> [1 2 7]
BITRANGEINTARRAY none 0 -1 -> []
BITOP ONE t bx -> 1
BITOP DIFF t bx -> -ERR BITOP DIFF must be called with at least two source keys.
BITCOUNT a 3 -> 3

RPUSH l 1 2 3 4 5
LMOVEM l m LEFT LEFT -> ["1"]
LMOVEM l m LEFT LEFT COUNT 2 OBO -> ["3" "2"]
LMOVEM l m RIGHT LEFT EXACTLY 2 BULK -> ["4" "5"]
LRANGE m 0 -1 -> ["4" "5" "3" "2" "1"]
LMOVEM l m LEFT LEFT -> nil*
LMOVEM m m LEFT RIGHT COUNT 2 BULK -> ["4" "5"]
LMOVEM m m LEFT LEFT COUNT 9 OBO -> ["3" "2" "1" "4" "5"]
LMOVEM m l RIGHT RIGHT COUNT 2 OBO -> ["5" "4"]
LMOVEM m l RIGHT RIGHT COUNT 2 BULK -> ["2" "1"]
LRANGE l 0 -1 -> ["5" "4" "2" "1"]
LMOVEM l m LEFT LEFT EXACTLY 5 OBO -> nil*
LMOVEM l m LEFT LEFT COUNT 2 -> -ERR syntax error
LMOVEM l m LEFT LEFT COUNT 0 OBO -> -ERR count should be greater than 0
LMOVEM l a LEFT LEFT -> -WRONGTYPE ...
BLMOVEM none m LEFT LEFT 0.01 EXACTLY 5 OBO -> nil*

SADD p 1 2 3
SADD q 3 4
SUNIONCARD 2 p q -> 4
SUNIONCARD 2 p q APPROX LIMIT 3 -> 3
SDIFFCARD 2 p q -> 2
SDIFFCARD 2 p q LIMIT 1 -> 1
SDIFFCARD 3 p q -> -ERR Number of keys can't be greater than number of args
ZADD z1 5 a 6 b
ZADD z2 7 b
ZUNION 2 z1 z2 WEIGHTS 2 3 AGGREGATE COUNT WITHSCORES -> ["a" "2" "b" "5"] / [["a" ,2] ["b" ,5]]
ZINTERSTORE z3 2 z1 z2 AGGREGATE COUNT -> 1
ZSCORE z3 b -> "2" / ,2

ZADD z4 1 a 2 b 3 c 4 d
ZMOVE z4 z5 MIN -> [["a" "1"]] / [["a" ,1]]
ZMOVE z4 z5 MAX COUNT 2 -> [["d" "4"] ["c" "3"]] / [["d" ,4] ["c" ,3]]
ZMOVE z4 z4 MIN -> nil*
ZMOVE none z5 MIN -> nil*
ZMOVE z5 z4 BYSCORE (1 3 -> [["c" "3"]] / [["c" ,3]]
ZMOVE z5 z4 MIDDLE -> -ERR syntax error
ZMOVE z5 z4 MIN COUNT 0 -> -ERR count should be greater than 0
ZADD z4 9 a
ZMOVEMEMBER z5 z4 NX MEMBERS 3 a d x -> [["d" "4"]] / [["d" ,4]]
ZMOVEMEMBER z5 z4 NX MEMBERS 1 a -> nil*
ZMOVEMEMBER z5 z4 XX MEMBERS 2 a a -> [["a" "1"]] / [["a" ,1]]
EXISTS z5 -> 0
ZRANGE z4 0 -1 -> ["a" "b" "c" "d"]
BZMOVE none z4 MIN 0.01 -> nil*
BZMOVE z4 z5 MAX 0 -> [["d" "4"]] / [["d" ,4]]

GEOADD g 13.361389 38.115556 Palermo 15.087269 37.502669 Catania 0 0 zero
GEOSEARCH g BYPOLYGON 3 12 37 16 37 16 39 WITHDIST -> [["Catania" "43000.7000"]]
GEOSEARCH g BYPOLYGON 4 12 37 16 37 16 39 12 39 ASC -> ["Palermo" "Catania"]
GEOSEARCH g BYPOLYGON 2 12 37 16 37 -> -ERR GEOSEARCH BYPOLYGON must have at least 3 vertices
GEOSEARCH g FROMLONLAT 1 1 BYPOLYGON 3 12 37 16 37 16 39 -> -ERR syntax error
GEOSEARCH g BYPOLYGON 3 12 37 16 37 16 39 BYRADIUS 1 m -> -ERR syntax error

CONFIG SET commandlog-request-larger-than 70 commandlog-reply-larger-than 60
CONFIG SET slowlog-log-slower-than -1
COMMANDLOG RESET slow -> +OK
COMMANDLOG RESET large-request -> +OK
SET long aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
COMMANDLOG RESET large-reply -> +OK
GET long
COMMANDLOG LEN large-request -> 1
COMMANDLOG LEN large-reply -> 1
COMMANDLOG LEN slow -> 0
COMMANDLOG GET -1 tall -> -ERR type should be one of the following: slow, large-request, large-reply
CONFIG SET commandlog-request-larger-than -1 commandlog-reply-larger-than -1
CONFIG SET slowlog-log-slower-than 10000
CONFIG GET commandlog-execution-slower-than -> ["commandlog-execution-slower-than" "10000"] / ...

CLIENT KILL MAXAGE 0 -> -ERR maxage should be greater than 0
CLIENT KILL MAXAGE x -> -ERR value is not an integer or out of range
CLIENT KILL MAXAGE 1000000 -> 0
CLIENT KILL ID 999998 999999 TYPE normal -> 0
CLIENT KILL ID 999998 0 -> -ERR client-id should be greater than 0
COMMAND GETKEYS EVAL "return 1" 0 -> []

CLIENT SETNAME me
CLIENT SETINFO LIB-NAME lib
CLIENT SETINFO LIB-VER ""
CLIENT LIST NAME me LIB-NAME lib LIB-VER "" DB 0 USER default -> "id=... / "txt:id=...
CLIENT LIST NAME me TYPE normal IP 127.0.0.1 -> "id=... / "txt:id=...
CLIENT LIST NOT-NAME me NOT-LIB-NAME lib -> "" / "txt:"
CLIENT LIST NAME me SKIPME yes -> "" / "txt:"
CLIENT LIST NAME me NOT-FLAGS N -> "" / "txt:"
CLIENT LIST NAME me NOT-DB 0 -> "" / "txt:"
CLIENT LIST NAME you NAME me MAXAGE 100000 -> "" / "txt:"
CLIENT LIST NAME me IDLE 100000 -> "" / "txt:"
CLIENT LIST NAME me CAPA r -> "" / "txt:"
CLIENT CAPA redirect future -> +OK
CLIENT LIST NAME me CAPA r FLAGS N -> "id=... / "txt:id=...
CLIENT LIST IDLE 0 -> -ERR idle should be greater than 0
CLIENT LIST NOT-IDLE 1 -> -ERR syntax error
CLIENT LIST NAME -> -ERR syntax error
CLIENT LIST FLAGS q -> -ERR Unknown flags found in the provided filter: q
CLIENT LIST CAPA x -> -ERR Unknown capa found in the provided filter: x
CLIENT LIST DB 99 -> -ERR DB number should be between 0 and 15
CLIENT LIST DB x -> -ERR DB is not an integer or out of range
CLIENT LIST USER nobody -> -ERR No such user 'nobody'
CLIENT LIST ID 1 x -> -ERR Invalid client ID
CLIENT LIST ID 999999 888888 NAME me -> "" / "txt:"
CLIENT KILL NAME nobody NOT-ID 1 2 3 -> 0
CLIENT SETNAME ""

SCRIPT LOAD "return 7" -> "59b6ab2fbe0ee4b25733de0f62e6cda4899ef8e9"
SCRIPT SHOW 59B6AB2FBE0EE4B25733DE0F62E6CDA4899EF8E9 -> "return 7"
SCRIPT SHOW x -> -NOSCRIPT No matching script.
"""

# Numbers, as versions write them: 7.0.15 has 17 digits.
NUMBERS = r"""
ZADD n 0.1 a 1e-7 b 1.2345678901234567e20 c 3e18 d
ZSCORE n a -> "%s" / ,%s
ZSCORE n b -> "%s" / ,%s
ZSCORE n c -> "%s" / ,%s
ZSCORE n d -> "%s" / ,%s
ZINCRBY n 0.2 a -> "%s" / ,%s
"""
OLD = (
    "0.10000000000000001",
    "9.9999999999999995e-08",
    "1.2345678901234567e+20",
    "3e+18",
    "0.30000000000000004",
)
NEW = ("0.1", "1e-7", "123456789012345670000", "3000000000000000000", "0.30000000000000004")


def numbers(texts):
    return NUMBERS % tuple(t for t in texts for _ in (2, 3))


def clients_are_counted(server):
    """What INFO tells of those that listen, watch and wait, at once and when they have left."""
    names = (
        "pubsub_clients", "watching_clients", "total_watched_keys",
        "total_blocking_keys", "total_blocking_keys_on_nokey",
    )

    def counted():
        info = server.info("clients")
        return [int(info[name]) for name in names]

    with server.connect() as c:
        c.command("XGROUP", "CREATE", "jobs", "g", "$", "MKSTREAM")
    with server.connect() as a, server.connect() as b, server.connect() as d:
        a.command("SUBSCRIBE", "x", "y")
        b.command("WATCH", "k1", "k2", "k1")
        d.send("BLPOP", "l1", "l2", 0)
        harness.wait_for("it waits", lambda: counted() == [1, 1, 2, 2, 0])
        b.command("MULTI")
        b.command("EXEC")
        b.send("XREADGROUP", "GROUP", "g", "c", "BLOCK", 0, "STREAMS", "jobs", ">")
        harness.wait_for("it waits, too", lambda: counted() == [1, 0, 0, 3, 1])
        with server.connect() as e:  # for keys that others wait for, too
            e.send("BLPOP", "l2", "l3", "l3", 0)
            harness.wait_for("a key counts once", lambda: counted() == [1, 0, 0, 4, 1])
        harness.wait_for("l3 is awaited no longer", lambda: counted() == [1, 0, 0, 3, 1])
    harness.wait_for("all have left", lambda: counted() == [0] * 5)


def refusals_are_counted(server):
    names = ("auth", "cmd", "key", "channel")

    def counted():
        info = server.info("stats")
        return [int(info["acl_access_denied_" + name]) for name in names]

    before = counted()
    with server.connect() as c:
        c.command("ACL", "SETUSER", "bob", "on", ">x", "+get", "+publish", "~a*")
        for request in ("AUTH bob y", "AUTH bob x", "SET a 1", "GET b", "GET b", "PUBLISH c 1"):
            c.command(*request.split())
    assert [now - then for now, then in zip(counted(), before)] == [1, 1, 2, 1]


def the_zone_is_told(server):
    assert server.info("server")["availability_zone"] == ""
    with server.connect() as c:
        assert b"availability_zone" not in c.command("HELLO", "2")
        c.command("CONFIG", "SET", "availability-zone", "eu-1")
        assert c.command("HELLO", "2")[-2:] == [b"availability_zone", b"eu-1"]
        assert server.info("server")["availability_zone"] == "eu-1"
        c.command("CONFIG", "SET", "availability-zone", "")


def replicas_send_clients_on(server):
    """Those that say CLIENT CAPA redirect; the primary is one that is not there."""
    port = harness.free_port()
    with server.connect() as c, server.connect() as plain:
        c.command("SET", "k", "v")
        c.command("CLIENT", "CAPA", "redirect")
        assert c.command("GET", "k") == b"v", "it leads"
        c.command("REPLICAOF", "127.0.0.1", port)
        there = "REDIRECT 127.0.0.1:%d" % port
        assert c.command("GET", "k").text == c.command("SET", "k", "w").text == there
        assert c.command("READONLY") == "OK" and c.command("GET", "k") == b"v"
        assert c.command("SET", "k", "w").text == there
        assert plain.command("GET", "k") == b"v"
        assert plain.command("SET", "k", "w").text.startswith("READONLY")
        assert "cluster support disabled" in plain.command("READONLY").text
        c.command("REPLICAOF", "NO", "ONE")
        assert c.command("SET", "k", "w") == "OK"


def old_clients_go(server):
    with server.connect() as old:
        assert old.command("PING") == "PONG"
        time.sleep(2.1)
        with server.connect() as young:
            assert young.command("CLIENT", "KILL", "MAXAGE", "1") >= 1
            assert young.command("PING") == "PONG"
        assert old.read_to_end() == b""


def long_names_are_found(server):
    """The records of clients have the beginning of such a name."""
    name = "u" * 150
    with server.connect() as c, server.connect() as other:
        c.command("ACL", "SETUSER", name, "on", "nopass", "+@all", "~*")
        assert other.command("AUTH", name, "") == "OK"
        number = other.command("CLIENT", "ID")
        assert c.command("CLIENT", "KILL", "NOT-USER", name, "ID", number) == 0
        assert c.command("CLIENT", "KILL", "USER", name) == 1
        assert c.command("ACL", "DELUSER", name) == 1


def large_commands_are_logged(server):
    with server.connect() as c:
        c.command("CONFIG", "SET", "commandlog-reply-larger-than", "1000")
        c.command("SET", "long", "x" * 2000)
        c.command("GET", "long")
        ((number, when, size, command, *_),) = c.command("COMMANDLOG", "GET", "1", "large-reply")
        assert command == [b"GET", b"long"] and size == 2009 and when > 0 <= number


def secrets_are_not_logged(server):
    """Neither among large requests nor among slow ones."""
    with server.connect() as c:
        c.command(
            "CONFIG", "SET", "commandlog-request-larger-than", "20", "slowlog-log-slower-than", "0"
        )
        for request in (
            "ECHO shown-as-it-came",
            "ACL SETUSER ann on >secret-of-ann",
            "CONFIG SET masterauth secret-word",
            "AUTH ann secret-that-is-wrong",
            "HELLO 2 AUTH ann secret-of-ann",
        ):
            c.command(*request.split())
        c.command("AUTH", "default", "")
        logs = [str(c.command("COMMANDLOG", "GET", "-1", log)) for log in ("large-request", "slow")]
        c.command(
            "CONFIG",
            "SET",
            "commandlog-request-larger-than",
            "1048576",
            "slowlog-log-slower-than",
            "10000",
            "masterauth",
            "",
        )
        c.command("ACL", "DELUSER", "ann")
    for log in logs:
        assert "secret" not in log and "SETUSER" in log and "masterauth" in log, log
        assert "shown-as-it-came" in log, log


# The replies would have gigabytes; what is stored is small.
ENDLESS = """BITRANGEINTARRAY hole 0 -1 ZEROS
HRANDFIELD hash -2000000000"""


def endless_replies_end(server):
    """The connection is closed, and others of the same shard are served."""
    with server.connect() as other:
        other.pipeline([["SETBIT", "hole", "4294967295", "1"], ["HSET", "hash", "f", "v"]])
        for request in ENDLESS.split("\n"):
            with server.connect() as c:
                c.send(*request.split())
                with contextlib.suppress(ConnectionResetError):
                    assert c.read_to_end() == b"", request
            assert other.command("EXISTS", request.split()[1]) == 1
        other.command("DEL", "hole")


def in_the_commands_order(server, newer):
    """A client that waits for several lists, and an own message."""
    with server.connect() as waits, server.connect() as c:
        waits.send("BLPOP", "first", "second", "third", "0")
        harness.wait_for("it waits", lambda: server.info("clients")["blocked_clients"] == "1")
        c.pipeline([["MULTI"], ["RPUSH", "third", "3"], ["RPUSH", "second", "2"], ["EXEC"]])
        assert waits.read() == ([b"second", b"2"] if newer else [b"third", b"3"])
        c.command("DEL", "second", "third")
        c.command("HELLO", 3)
        c.command("SUBSCRIBE", "c")
        c.send_raw(harness.encode("PUBLISH", "c", "x") + harness.encode("ECHO", "y"))
        replies = [c.read(), c.read(), c.read()]
        message = [b"message", b"c", b"x"]
        assert replies == ([1, message, b"y"] if newer else [message, 1, b"y"]), replies


def streams_go(server, newer):
    """What a client is told that waits in a group when its stream or the group is gone."""
    lacks = "NOGROUP No such key 'jobs' or consumer group 'g' in XREADGROUP with GROUP option"
    gone = lacks if newer else "UNBLOCKED the stream key no longer exists"
    other_type = "WRONGTYPE Operation against a key holding the wrong kind of value"
    no_group = "NOGROUP the consumer group this client was blocked on no longer exists"
    for change, text in ((("DEL", "jobs"), gone), (("PEXPIRE", "jobs", 1), gone),
                         (("SET", "jobs", "x"), other_type if newer else gone),
                         (("XGROUP", "DESTROY", "jobs", "g"), lacks if newer else no_group)):
        with server.connect() as c, server.connect() as waiter:
            c.command("DEL", "jobs")
            c.command("XGROUP", "CREATE", "jobs", "g", "$", "MKSTREAM")
            waiter.send("XREADGROUP", "GROUP", "g", "c", "BLOCK", 0, "STREAMS", "jobs", ">")
            harness.wait_for(
                "it waits", lambda: int(server.info("clients")["blocked_clients"]) == 1)
            c.command(*change)
            said = waiter.read().text
            assert said == text, (change, said)
            c.command("DEL", "jobs")


def as_announced(version, texts, pairs, reads):
    """What depends on the announced version."""
    with harness.Kvstash("--redis-version", version) as server:
        assert server.info("server")["redis_version"] == version
        with server.connect() as c:
            assert c.command("HELLO", 3)[b"version"] == version.encode()
            c.command("AUTH", "nobody", "wrong")
            entry = c.command("ACL", "LOG")[0]
            assert len(entry) == pairs, entry
            if pairs > 7:
                assert entry[b"timestamp-created"] <= entry[b"timestamp-last-updated"]
        for protocol in (2, 3):
            expected.play(server, numbers(texts), protocol)
        in_the_commands_order(server, reads)
        streams_go(server, reads)
        for head in ("", "#!lua5.3\n"):
            clock = server.command(
                "EVAL",
                head + "return type(rawget(_G, 'os')) ~= 'nil' and "
                "os.clock() > 0 and os.time == nil",
                0,
            )
            assert clock == (1 if reads else None), clock
            runs = server.command(
                "EVAL",
                head + "local t = rawget(_G, 'os') and os.clock() "
                "for i = 1, 1e6 do if t and os.clock() > t then return 1 end end",
                0,
            )
            assert runs == (1 if reads else None), runs
            name = (head + "local s = rawget(_G, 'server') "
                    "return s and s == redis and s.call('ping')")
            assert server.command("EVAL", name, 0) == ("PONG" if reads else None)
        library = ("#!lua name=l\n"
                   "server.register_function('f', function() return server.call('ping') end)")
        loaded = server.command("FUNCTION", "LOAD", library)
        assert loaded == b"l" if reads else isinstance(loaded, harness.Error), loaded
        assert not reads or server.command("FCALL", "f", 0) == "PONG"
        expected.play(server, "XADD s 1 f v\nXGROUP CREATE s g 0\nXGROUP CREATECONSUMER s g c", 2)
        (consumer,) = server.command("XINFO", "CONSUMERS", "s", "g")
        assert consumer[6:] == ([b"inactive", -1] if reads else []), consumer
        server.command("XADD", "s", "2", "f", "v")
        server.command("XREADGROUP", "GROUP", "g", "c", "COUNT", 1, "STREAMS", "s", ">")
        before = int(server.info("persistence")["rdb_changes_since_last_save"])
        server.command("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", "0")
        after = int(server.info("persistence")["rdb_changes_since_last_save"])
        assert after - before == (0 if reads else 1), "its own pending entries, once more"
        server.command("XREADGROUP", "GROUP", "g", "d", "STREAMS", "s", "0")
        created = int(server.info("persistence")["rdb_changes_since_last_save"]) - after
        assert created == (1 if reads else 2), "a consumer is one change"
        server.command("SET", "other", 1)
        told = b",subexpiry=0\r\n" in server.command("INFO", "keyspace")
        assert told == (version != "7.0.15")
        server.command("XTRIM", "s", "MAXLEN", 0)
        assert server.command("XINFO", "GROUPS", "s")[0][-2:] == [b"lag", 0 if reads else 1]
        server.command("SET", "k", "v")
        server.command("CONFIG", "SET", "maxmemory", "1", "maxmemory-policy", "noeviction")
        with server.connect() as c:
            c.command("MULTI")
            assert (c.command("GET", "k") == "QUEUED") == reads
            c.command("DISCARD")


def huge_ttls_keep_the_key(server):
    with server.connect() as c:
        c.command("SET", "k", "v")
        for ttl in 2**63 - 1, 2**63 - 10**12, 2**62:
            for options in ["REPLACE"], ["REPLACE", "ABSTTL"]:
                assert c.command("RESTORE", "k", ttl, c.command("DUMP", "k"), *options) == "OK"
                assert c.command("GET", "k") == b"v" and c.command("PTTL", "k") > 2**61, ttl


def replies_are_as_expected(server):
    for version in (2, 3):
        expected.play(server, SCRIPT, version)


def main():
    newest = harness.Kvstash()
    newest.announced = None
    with newest as server:
        replies_are_as_expected(server)
        if "replies" in sys.argv:
            return
        huge_ttls_keep_the_key(server)
        large_commands_are_logged(server)
        secrets_are_not_logged(server)
        endless_replies_end(server)
        old_clients_go(server)
        long_names_are_found(server)
        clients_are_counted(server)
        refusals_are_counted(server)
        the_zone_is_told(server)
        replicas_send_clients_on(server)
    as_announced("7.0.15", OLD, 7, False)
    as_announced("7.4.1", NEW, 10, True)


harness.run(main)
