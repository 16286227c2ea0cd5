#!/usr/bin/python3
"""kvstash-cli restore sends large values of all types in pieces, and they come back exactly."""
import json
import os
import random
import struct
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402
from contained import Contained  # noqa: E402
from restoring import tool  # noqa: E402

MB = 1 << 20
SMALL_REQUESTS = "--proto-max-bulk-len", MB  # so values above half of that are large
LATER = 4102444800000


def texts(count, size=100):
    return [random.randbytes(size // 2).hex() for _ in range(count)]


def send(c, commands):
    commands = list(commands)
    for at in range(0, len(commands), 500):
        for reply in c.pipeline(commands[at:at + 500]):
            assert not isinstance(reply, harness.Error), reply


def collections():
    yield "SET", "string", random.randbytes(700001), "PXAT", LATER
    yield "SETRANGE", "sparse", 300000, random.randbytes(600000)
    yield "SETBIT", "sparse", 8000000, 0
    yield "RPUSH", "list", *texts(9000), "", -1 << 63, *texts(1, 100000)
    yield "ARRING", "array", 8000, *texts(9000), "", -1 << 63, *texts(1, 100000)
    yield "ARSET", "array", 2**64 - 2, "1.5"
    yield "SADD", "set", *texts(7000), "timed"
    yield "SPEXPIREAT", "set", LATER, "MEMBERS", 1, "timed"
    yield "ZADD", "zset", "-inf", "low", *(w for t in texts(7000) for w in (random.random(), t))
    yield "HSET", "hash", *texts(7000), "timed", ""
    yield "HPEXPIREAT", "hash", LATER, "FIELDS", 1, "timed"
    yield "PEXPIREAT", "hash", LATER


def stream():
    yield from (("XADD", "stream", i + 1, "f", random.randbytes(300)) for i in range(2500))
    yield "XCFGSET", "stream", "IDMP-DURATION", 80000
    yield from (("XADD", "stream", "IDMP", "producer", i % 3, "*", "f", i) for i in range(5))
    for group in "a", "b":
        yield "XGROUP", "CREATE", "stream", group, 0
        yield "XGROUP", "CREATECONSUMER", "stream", group, "idle"
        for consumer in "x", "y", "x":
            yield "XREADGROUP", "GROUP", group, consumer, "COUNT", 23, "STREAMS", "stream", ">"
    yield "XNACK", "stream", "a", "FAIL", "IDS", 2, 50, 40
    yield "XDEL", "stream", 30, 2000
    yield "XTRIM", "stream", "MINID", 10
    yield "XSETID", "stream", LATER, "MAXDELETEDID", 20  # below a pending entry that is deleted


def document():
    value = {"rows": [{"n": random.random(), "t": [t, None]} for t in texts(2000)],
             'odd "name": ]': [[], {}, [dict.fromkeys(texts(3000), True)]],
             "text": '\\"\x01\u00e4\U0001f600' * 9000, "last": 1 << 63}
    yield "JSON.SET", "json", "$", json.dumps(value, ensure_ascii=False)


def vectors():
    for key, count, before, after in (("floats", 700, (), ("NOQUANT",)),
                                      ("reduced", 2000, ("REDUCE", 100), ())):
        for i in range(count):
            vector = struct.pack("200f", *(random.random() - 0.5 for _ in range(200)))
            attributes = ("SETATTR", json.dumps({"t": texts(1, 300)})) if before and i % 2 else ()
            yield "VADD", key, *before, "FP32", vector, i, *after, *attributes, "M", 4, "EF", 8
        yield "VREM", key, 7


def series():
    yield "TS.CREATE", "series", "LABELS", "room", "hall"
    yield "TS.CREATE", "plain", "ENCODING", "UNCOMPRESSED"
    yield "TS.CREATERULE", "series", "plain", "AGGREGATION", "twa", 2
    for first in range(0, 100000, 1000):
        times = range(first, first + 1000)
        yield "TS.MADD", *(w for time in times for w in ("series", time, random.random()))


def sketches():
    items = texts(300, 10)
    yield "BF.RESERVE", "bloom", 0.001, 100, "EXPANSION", 3000
    yield "BF.MADD", "bloom", *items
    yield "CF.RESERVE", "cuckoo", 128, "EXPANSION", 8192
    yield "CF.INSERT", "cuckoo", "ITEMS", *items
    yield "CMS.INITBYDIM", "count-min", 70001, 3
    yield "CMS.INCRBY", "count-min", *(w for item in items[:9] for w in (item, 7))
    yield "TOPK.RESERVE", "top-k", 500, 30001, 3, 0.9
    yield "TOPK.ADD", "top-k", *items


def contents(server):
    """With what the digest leaves out, but without the layout of a stream's nodes."""
    with server.connect() as c:
        c.command("HELLO", 3)
        found = {key: c.pipeline([("DEBUG", "DIGEST-VALUE", key), ("PEXPIRETIME", key)])
                 for key in c.command("KEYS", "*")}
        info = c.command("XINFO", "STREAM", "stream", "FULL", "COUNT", 100)
        found |= {name: value for name, value in info.items() if b"radix" not in name}
        for key in "floats", "reduced":
            links = c.pipeline([("VLINKS", key, i) for i in range(8, 700)])
            found[key] = [list(map(sorted, levels)) for levels in links], c.command("VEMB", key, 9)
        found["times"] = c.pipeline([("HPEXPIRETIME", "hash", "FIELDS", 1, "timed"),
                                     ("SPEXPIRETIME", "set", "MEMBERS", 1, "timed")])
        found["rules"] = c.command("TS.INFO", "series")["rules"]
        return found


def assert_contents(server, wanted):
    found = contents(server)
    for name in found | wanted:
        assert found.get(name) == wanted.get(name), (name, found.get(name), wanted.get(name))


def requests_of(server, name):
    """From its append-only file."""
    folder = server.dir + "/appendonlydir/"
    for path in filter(lambda p: p.endswith("incr.aof"), os.listdir(folder)):
        with open(folder + path, "rb") as f:
            for line in iter(f.readline, b""):
                count = int(line[1:]) if line[:1] == b"*" else 0
                words = [f.read(int(f.readline()[1:]) + 2)[:-2] for _ in range(count)]
                if words[:1] == [name]:
                    yield words


def wrong_pieces_change_nothing(server, pieces):
    """Whatever a server accepts must load again."""
    last = {words[1]: words[3] for words in pieces}
    with server.connect() as c:
        for key in "list", "string", "absent":
            assert isinstance(c.command("RESTORE", key, 0, "x", "APPEND"), harness.Error)
        for key, piece in last.items():
            digest = c.command("DEBUG", "DIGEST-VALUE", key)
            assert c.command("RESTORE", key, 0, piece[:-1], "APPEND").text == "ERR Bad data format"
            assert c.command("DEBUG", "DIGEST-VALUE", key) == digest
            for _ in range(60):
                wrong = bytearray(piece)
                for most in 8, len(piece):
                    wrong[random.randrange(most)] = random.randrange(256)
                c.command("RESTORE", key, 0, bytes(wrong), "APPEND")
    assert server.command("DEBUG", "RELOAD") == "OK"


def all_types_come_back(backup, wanted):
    """On a replica and from the log too, for a user who may run none of the types' commands."""
    with harness.Kvstash("--appendonly", "yes", *SMALL_REQUESTS) as server:
        server.command("ACL", "SETUSER", "restorer", "on", ">secret", "~*", "+@admin",
                       "+@connection", "+info", "+restore")
        with harness.Kvstash() as replica:
            pair.catch_up(replica, server)
            tool("restore", server, "--user", "restorer", "--pass", "secret", "--no-keep", backup)
            assert_contents(server, wanted)
            pair.catch_up(replica, server)
            assert_contents(replica, wanted)
            assert pair.full_copies(server) == 1
        with server.connect() as c:
            c.command("AUTH", "restorer", "secret")
            assert c.command("RPUSH", "list", 1).text.startswith("NOPERM")
        server.stop()
        server.start()
        assert_contents(server, wanted)
        restores = list(requests_of(server, b"RESTORE"))
        assert not [words[1] for words in restores if len(words[3]) > 200000]
        wrong_pieces_change_nothing(server, [w for w in restores if w[-1] == b"APPEND"])


def a_compressed_filter_goes_in_pieces():
    """An export compresses an almost empty filter, and a server would unpack it whole."""
    with harness.Kvstash("--appendonly", "yes", *SMALL_REQUESTS) as server:
        assert server.command("BF.RESERVE", "bloom", 0.001, 3000000) == "OK"
        assert server.command("BF.ADD", "bloom", "item") == 1
        wanted = server.command("DEBUG", "DIGEST")
        tool("export", server, "--output", backup := server.dir + "/export.rdb")
        assert os.path.getsize(backup) < MB / 4
        tool("restore", server, "--no-keep", backup)
        assert server.command("DEBUG", "DIGEST") == wanted
        server.stop()
        assert list(requests_of(server, b"BF.LOADCHUNK"))
        server.start()
        assert server.command("DEBUG", "DIGEST") == wanted


def a_full_container_judges_a_large_value(commands):
    """It has no memory to unpack or to receive the value whole."""
    with harness.Kvstash(check=False) as source, source.connect() as c:
        send(c, commands)
        tool("export", source, "--output", backup := source.dir + "/backup.rdb")
        with Contained(128 * MB, check=False) as server:
            server.fill(20000)
            tool("restore", server, "--no-keep", backup)
            server.set_limit(512 * MB)  # for the digest
            wanted = c.command("DEBUG", "DIGEST")
            harness.wait_for("the same data", lambda: server.command("DEBUG", "DIGEST") == wanted)


def a_lower_limit_cuts_no_string():
    """Neither in a replica nor at a start from the log, whichever command has made it long."""
    with harness.Kvstash("--appendonly", "yes", *SMALL_REQUESTS) as server:
        assert server.command("CONFIG", "SET", "proto-max-bulk-len", 3 * MB) == "OK"
        assert server.command("SET", "restored", random.randbytes(2 * MB)) == "OK"
        tool("snapshot", server, backup := server.dir + "/backup.rdb")
        with harness.Kvstash(*SMALL_REQUESTS) as replica, server.connect() as c:
            pair.catch_up(replica, server)
            syncs = pair.full_copies(server)
            tool("restore", server, "--no-keep", backup)
            send(c, [("SETRANGE", "range", 2 * MB, "x"), ("APPEND", "range", "y"),
                     ("SETBIT", "bit", 16 * MB, 1), ("BITFIELD", "field", "SET", "u8", 16 * MB, 1)])
            wanted = c.command("DEBUG", "DIGEST")
            pair.catch_up(replica, server)
            assert replica.command("DEBUG", "DIGEST") == wanted
            assert pair.full_copies(server) == syncs
        server.stop()
        server.start()
        assert server.command("DEBUG", "DIGEST") == wanted


def the_right_to_restore_shows_no_former_data():
    def steps(*names):
        send(c, (("KVSTASH", "RESTORE", *name.split()) for name in names))

    with harness.Kvstash() as server, server.connect() as c:
        send(c, [("ACL", "SETUSER", "u", "on", ">p", "%W~own*", "+kvstash|restore", "+restore"),
                 ("AUTH", "u", "p")])
        for _ in range(2):  # the first run's CLEAR does not count for the second
            server.command("XADD", "own", 1, "field", "secret")
            server.command("XGROUP", "CREATE", "own", "g", 0)
            steps("BEGIN 1", "MARK")
            assert "NOPERM" in repr(c.command("XCLAIM", "own", "g", "c", 0, 1, "FORCE"))
            steps("CLEAR")
            assert c.command("RPUSH", "own list", 1) == 1
            assert "NOPERM" in repr(c.command("RPUSH", "other", 1))
            steps("END", "LEAVE")


def values_of_renamed_commands_go_whole(backup, wanted):
    with harness.Kvstash("--rename-command", "ZADD", "", "--rename-command", "XGROUP", "other",
                         region_size=48 * MB) as server:
        tool("restore", server, "--no-keep", backup)
        assert_contents(server, wanted)
        assert server.command("DEBUG", "RELOAD") == "OK"  # a loader takes pieces too
        assert_contents(server, wanted)


def a_key_that_stands_twice_is_no_success():
    with harness.Kvstash(*SMALL_REQUESTS) as server:
        server.command("RPUSH", "list", *texts(9000))
        path = server.dir + "/twice.json"
        tool("export", server, path)
        with open(path, "r+", encoding="ascii") as f:
            f.write(f.read())
        for option in "--dry-run", "--no-keep":
            assert "'list' of database 0 twice" in tool("restore", server, option, path, status=1)
            assert server.command("LLEN", "list") == 9000
        assert server.command("COPY", "list", "list", "DB", 1) == 1
        tool("export", server, server.dir + "/databases.json")
        tool("restore", server, "--no-keep", server.dir + "/databases.json")
        converted = server.dir + "/twice.rdb"
        tool("export", server, "--from", path, "--output", converted)
        assert "the key exists" in tool("restore", server, "--no-keep", converted, status=1)
        assert server.command("KVSTASH", "RESTORE", "END", "FORCE") == "OK"


def own_backup_is_not_refused(command):
    """Numbers take more room in a file than in memory."""
    with harness.Kvstash("--rdbcompression", "no", check=False) as server, server.connect() as c:
        send(c, [command, *(("COPY", 0, key) for key in range(1, 40))])
        used = int(server.info("memory")["used_memory"])
        tool("snapshot", server, server.dir + "/backup.rdb")
        assert os.path.getsize(server.dir + "/backup.rdb") > used
        c.command("CONFIG", "SET", "maxmemory", used)
        tool("restore", server, "--no-keep", server.dir + "/backup.rdb")
        assert c.command("DBSIZE") == 40


def digests(c):
    return {key: c.command("DEBUG", "DIGEST-VALUE", key) for key in c.command("KEYS", "*")}


def a_cache_evicts_only_whole_values():
    with harness.Kvstash(*SMALL_REQUESTS) as server, server.connect() as c:
        send(c, [("SELECT", 3), *collections(), *stream(), *document()])
        send(c, (("RPUSH", "long", *texts(1000)) for _ in range(80)))
        backup, wanted = server.dir + "/backup.rdb", digests(c)
        tool("snapshot", server, backup)
        used = int(server.info("memory")["used_memory"])
        for limit in (("maxmemory", used + 2 * MB), ("maxmemory", used // 3),
                      ("maxmemory", 0, "database-limit", "3 400kb allkeys-lru")):
            send(c, [("CONFIG", "SET", "maxmemory-policy", "allkeys-random", *limit)])
            tool("restore", server, "--no-keep", "--ignore-memory", "--pipeline", 1, backup)
            found = {key: d for key, d in digests(c).items() if c.command("EXISTS", key)}
            assert all(found[key] == wanted[key] for key in found), (limit, found, wanted)
            assert limit[1] < used or found == wanted
        assert c.command("KVSTASH", "RESTORE", "BUILD", "list").text.startswith("ERR This conn")


def a_cache_takes_a_backup_larger_than_its_region():
    with harness.Kvstash(region_size=256 * MB, check=False) as source, source.connect() as c:
        send(c, [("RPUSH", 0, *texts(2000, 1000)), *(("COPY", 0, key) for key in range(1, 45))])
        tool("snapshot", source, source.dir + "/backup.rdb")
        with harness.Kvstash("--maxmemory", 12 * MB, "--maxmemory-policy", "allkeys-random",
                             region_size=64 * MB) as cache:
            tool("restore", cache, "--no-keep", "--ignore-memory", source.dir + "/backup.rdb")
            assert {cache.command("LLEN", key) for key in range(45)} == {0, 2000}


def the_memory_of_a_large_value_is_known_first(name, count, words_of):
    """The tool refuses a limit of half the value's memory, and accepts one of all of it."""
    ids, step = range(1000000, 1000000 + count), 1 if name == "XADD" else 1000
    head = (name,) if name == "TS.MADD" else (name, "k")
    with harness.Kvstash("--rdbcompression", "no", *SMALL_REQUESTS, check=False) as server:
        with server.connect() as c:
            send(c, [("TS.CREATE", "k")] if name == "TS.MADD" else [])
            send(c, ((*head, *(w for i in ids[at:at + step] for w in words_of(i)))
                     for at in range(0, count, step)))
        backup, used = server.dir + "/backup.rdb", server.command("MEMORY", "USAGE", "k")
        tool("snapshot", server, backup)
        server.command("CONFIG", "SET", "maxmemory", used // 2)
        assert "raise maxmemory" in tool("restore", server, "--no-keep", backup, status=1)
        assert server.command("DBSIZE") == 1
        server.command("CONFIG", "SET", "maxmemory", used)
        tool("restore", server, "--dry-run", backup)


def main():
    harness.case(a_cache_evicts_only_whole_values)
    harness.case(a_cache_takes_a_backup_larger_than_its_region)
    harness.case(a_compressed_filter_goes_in_pieces)
    try:
        for commands in ([("BF.RESERVE", "k", 0.001, 27000000), ("BF.ADD", "k", 1)],
                         [("CMS.INITBYDIM", "k", 3000000, 4)], [("SETRANGE", "k", 48 * MB, "x")],
                         [("ARINSERT", "k", *texts(100, 1000))] * 400):
            harness.case(a_full_container_judges_a_large_value, commands)
    except harness.Skip as reason:
        print("skipped: large values in a container: %s" % reason)
    harness.case(a_lower_limit_cuts_no_string)
    harness.case(the_right_to_restore_shows_no_former_data)
    for value in (("ZADD", 90000, lambda i: (i, i)), ("SADD", 230000, lambda i: (i,)),
                  ("RPUSH", 300000, lambda i: (i,)), ("XADD", 90000, lambda i: (i, "f", i)),
                  ("TS.MADD", 90000, lambda i: ("k", i, random.random())),
                  ("TS.MADD", 200000, lambda i: ("k", i, random.random()))):
        harness.case(the_memory_of_a_large_value_is_known_first, *value)
    ids = [random.getrandbits(63) for _ in range(30000)]
    floats = json.dumps([random.random() for _ in ids])
    harness.case(own_backup_is_not_refused, ("RPUSH", 0, *ids))
    harness.case(own_backup_is_not_refused, ("ARINSERT", 0, *ids))
    harness.case(own_backup_is_not_refused, ("JSON.SET", 0, "$", floats))
    harness.case(a_key_that_stands_twice_is_no_success)
    with harness.Kvstash() as source, source.connect() as c:
        for commands in collections, stream, document, vectors, series, sketches:
            send(c, commands())
        backup, wanted = source.dir + "/backup.rdb", contents(source)
        tool("snapshot", source, backup)
        for case in all_types_come_back, values_of_renamed_commands_go_whole:
            harness.case(case, backup, wanted)
        assert source.command("DEL", "array") == 1  # the release has none
        tool("snapshot", source, backup := source.dir + "/older.rdb")


harness.run(main)
