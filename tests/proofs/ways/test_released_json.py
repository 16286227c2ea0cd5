#!/usr/bin/python3
"""Some JSON writes mean something else than in release 0.4.0 (5a9b743c). Each must keep the result
that it had where it ran first: in the logs of 0.4.0, and for the previous release, which reads logs
and streams by those rules.

    tests/proofs/ways/test_released_json.py
"""
import glob
import os
import shutil
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import contents  # noqa: E402
import released  # noqa: E402
import replica_pair  # noqa: E402
import successor  # noqa: E402

LOGS = ("--appendonly", "yes", "--appendfsync", "always")
DOCUMENT = r"""{"u0061":1,"a":2,"q":3,"a~b":4,"o":{"x":1},"l":[
    {"state":"open","n":1,"tags":["red"],"on":false,"s":"\u00e9","big":9223372036854775807},
    {"state":"done","n":2,"tags":["red","blue"],"on":true,"s":"a\n","v":null},
    {"n":3.0,"tags":[],"s":"a","v":[1],"big":18446744073709551614,"w":[9223372036854775807]}]}"""
# Each matches something in both versions, so that both log the write.
FILTERS = ['@.state!="done"', '!(@.state!="open")&&@.n!=2||@.n==2', "@.x==@.y||@.n==1",
           '@.tags[*]=="red"', '@.tags[*]!="green"', '@.tags[*]=~"^r"', "@.on<true||@.n==2",
           "@.v<=null||@.n==1", "@.v>=[1]||@.n==1", r'@.s=~"^\\w$"', '@.s=~"a$"',
           '@.s=~"a|%s"||@.n==1' % ("b" * 1000), "@.big==9223372036854775808||@.n==2",
           "@.big<18446744073709551615", "@.w==[9223372036854775808]||@.n==1"]
PATHS = ["$.l[?(%s)]" % condition for condition in FILTERS]
DIFFERENT = [["JSON.DEL", "K", path] for path in PATHS] + [
    ["JSON.SET", "K", r'$["\u0061"]', 7, "XX"], ["JSON.SET", "K", r'$["\u00e9"]', 7],
    ["JSON.MSET", "K", "$.q", 8, "K", PATHS[0] + ".n", 9, "other", "$", 1],
    ["JSON.MERGE", "K", PATHS[0], '{"n":null}'], ["JSON.CLEAR", "K", PATHS[0]],
    ["JSON.NUMINCRBY", "K", PATHS[0] + ".n", 5], ["JSON.STRAPPEND", "K", PATHS[0] + ".s", '"z"'],
    ["JSON.ARRAPPEND", "K", PATHS[0] + ".tags", 1], ["JSON.ARRPOP", "K", PATHS[3] + ".tags"],
    ["JSON.DEL", "K", '$[?(@.x!=5)]'], ["JSON.MERGE", "K", "$.new", "null"],
    ["JSON.MERGE", "K", "$.new", '{"a":null,"b":{"c":null,"d":[null]}}'],
    ["JSON.MERGE", "K:new", "$", '{"a":null,"b":1}'],
    ["JSON.SET", "K", "$.o", "[0.123456789,1]", "FPHA", "FP16"]]
ONLY_OLD = [["JSON.DEL", "K", path] for path in [
    r'$["\q"]', r'$["\u"]', '$.l[?(@.s=~"("||@.n==1)]', r'$.l[?(@.s=~"\b"||@.n==1)]',
    "$.l[?(5||@.n==1)]"]] + [["INCREX", "K:n", "BYINT", 1, "BYINT", 2]]
ONLY_NEW = [["JSON.DEL", "K", path] for path in [
    "$ .a", "$. a", "$.a ", "$.l [0]", "$.l[\t0]", " a", "$.a~b", "$.l[::-2]", "$.l[:1:,2]",
    "$.l[?length(@.tags)==1]", '$.l[?match(@.s,"a")]', "$.l[?count(@.*)==6]"]] + [
    ["JSON.NUMINCRBY", "K", "$.l[2].w[0]", 1], ["JSON.NUMINCRBY", "K", "$.l[2].big", 5]]
OTHER_TYPES = [line.split() for line in """XADD s IDMP p 1 * f v
    XADD s 99999999999999-1 f v
    XGROUP CREATE s g 0 ENTRIESREAD 50
    XREADGROUP GROUP g ann STREAMS s >
    XDEL s 99999999999999-1
    XNACK s g FAIL IDS 1 99999999999999-1
    BF.INSERT b NONSCALING ITEMS a
    TOPK.RESERVE t 2
    TOPK.INCRBY t a 3 b 1 c 2""".split("\n")]
MEMBERS = "{%s}" % ",".join('"m%d":[%d]' % (i, i) for i in range(2000))
TIMES = {b"seen-time", b"active-time"}


class Server(harness.Kvstash):
    def __init__(self, *options, program=harness.KVSTASH):
        super().__init__("--repl-diskless-sync-delay", 0, *options)
        self.program, self.announced = program, "8.8.0"


def on_documents(writes, prefix):
    """Gives each write a document of its own, which expires."""
    commands = []
    for number, words in enumerate(writes):
        key = "%s%d" % (prefix, number)
        commands += [["JSON.SET", key, "$", DOCUMENT], ["PEXPIREAT", key, 1 << 45],
                     [key + word[1:] if str(word)[0] == "K" else word for word in words]]
    return commands


def write(server, commands):
    with server.connect() as c:
        for words, reply in zip(commands, c.pipeline(commands)):
            assert not isinstance(reply, harness.Error), (words, reply)


def write_as_old(server):
    write(server, on_documents(DIFFERENT + ONLY_OLD, "old"))


def write_as_new(server):
    write(server, on_documents(DIFFERENT + ONLY_NEW, "new"))
    write(server, [["MULTI"], *on_documents(DIFFERENT, "multi"), ["EXEC"]])
    write(server, [["TOPK.RESERVE", "top", 2], ["TOPK.INCRBY", "top", "a", 3, "b", "x", "c", 1]])
    write(server, [["BF.RESERVE", "full", 0.01, 2, "NONSCALING"], ["BF.MADD", "full", 1, 2, 3, 4],
                   ["BF.INSERT", "fresh", "CAPACITY", 2, "NONSCALING", "ITEMS", 1, 2, 3, 4]])
    write(server, [["JSON.SET", "emptied", "$", "[{}]"], ["JSON.DEL", "emptied", "$[?(@.a!=1)]"],
                   ["JSON.SET", "large", "$", "[%s1]" % ('{"a":1},' * 30000)],
                   ["JSON.SET", "large", "$[?(@.a!=1)]", 2],
                   ["JSON.ARRPOP", "new0", "$['\\u006c']"]])


def assert_same(first, second):
    wrong = contents.difference(contents.read(first), contents.read(second), TIMES)
    assert not wrong, wrong


def with_log_of(writer, program=harness.KVSTASH):
    server = Server(*LOGS, program=program)
    shutil.copytree(writer.dir + "/appendonlydir", server.dir + "/appendonlydir")
    return server


def assert_log_loads(writer, program=harness.KVSTASH):
    with with_log_of(writer, program) as reader:
        assert_same(writer, reader)


def chain(primary, replica, its_replica):
    replica_pair.follow(replica, primary)
    assert its_replica.command("REPLICAOF", "127.0.0.1", replica.port) == "OK"
    replica_pair.wait_for_all(its_replica, primary)


def assert_follows(replica, primary):
    replica_pair.wait_for_all(replica, primary)
    assert replica_pair.full_copies(primary) == 1
    assert_same(primary, replica)


def versions_differ(program):
    with Server(program=program) as old, Server() as new:
        for server in old, new:
            write(server, on_documents(DIFFERENT, "k"))
        for number, words in enumerate(DIFFERENT):
            key = "k%d%s" % (number, words[1][1:])
            assert old.command("JSON.GET", key) != new.command("JSON.GET", key), words


def log_of_both(program):
    with Server(*LOGS, program=program) as old:
        write_as_old(old)
        write(old, OTHER_TYPES)
        with with_log_of(old) as new:
            assert new.info("persistence")["aof_load_skipped_commands"] == "0"
            assert_same(old, new)
            write_as_new(new)
            assert_log_loads(new)
            assert_log_loads(new, released.previous())


def its_region(program):
    with successor.Upgradable(*LOGS, program=program) as server:
        write_as_old(server)
        server.take_region(harness.KVSTASH)
        write_as_new(server)
        before = server.command("DEBUG", "DIGEST")
        assert server.command("DEBUG", "LOADAOF") == "OK"
        assert server.command("DEBUG", "DIGEST") == before


def change_members(server):
    write(server, [["JSON.DEL", "d", "$.inner.m7"], ["JSON.SET", "d", "$.inner.m7", "[1]"],
                   ["JSON.MERGE", "d", "$", '{"m8":null,"new":%s}' % MEMBERS],
                   ["JSON.ARRAPPEND", "d", "$.new.m9", 1]])
    assert server.command("JSON.GET", "d", "$..['m7','m8']") == b"[[7],[1],[8],[7],[8]]"


def large_objects(program):
    """Those of the release have no index of their members, and no room for one. They work in place,
    also while a snapshot needs them, and get an index when they are loaded or copied."""
    document = ["JSON.SET", "d", "$", MEMBERS[:-1] + ',"inner":%s}' % MEMBERS]
    with successor.Upgradable(*LOGS, program=program) as server, Server() as fresh:
        write(server, [document, ["SAVE"]])
        write(fresh, [document])
        server.take_region(harness.KVSTASH)
        assert_same(server, fresh)
        with Server() as reader:
            shutil.copy(server.dir + "/dump.rdb", reader.dir)
            write(reader, [["DEBUG", "RELOAD", "NOSAVE"]])
            assert_same(reader, fresh)
        write(server, [["BGSAVE"]])
        for each in server, fresh:
            change_members(each)
            write(each, [["COPY", "d", "copy"]])
        server.check_region()
        sizes = [server.command("MEMORY", "USAGE", key, "SAMPLES", 0) for key in ("d", "copy")]
        assert sizes[0] < sizes[1], sizes
        assert_same(server, fresh)
        assert_log_loads(server)


def previous_replica():
    with Server() as new, Server(program=released.previous()) as old:
        replica_pair.follow(old, new)
        write_as_new(new)
        assert_follows(old, new)


def each_document_once():
    """JSON.MSET of very many places logs a document once, however often and in whatever order it
    names the key."""
    keys = ["a", "b", "ab", ""]
    with Server(*LOGS) as server:
        document = '{"mark":"x","l":%s}' % ([0] * 100)
        write(server, [["JSON.SET", key, "$", document] for key in keys])
        write(server, [["JSON.MSET", *(word for i in range(50) for key in keys
                                       for word in (key, "$.l[::-1]", i))]])
        assert_log_loads(server)
        (name,) = glob.glob(server.dir + "/appendonlydir/*.incr.aof")
        with open(name, "rb") as log:
            assert log.read().count(b'"mark"') == 2 * len(keys)


def log_of_redis():
    """A log without kv-stash's annotations has today's rules."""
    commands = on_documents(DIFFERENT, "k")
    reader = Server(*LOGS)
    with open(reader.dir + "/appendonly.aof", "wb") as log:
        log.write(b"".join(harness.encode(*words) for words in commands))
    with reader, Server() as writer:
        write(writer, commands)
        assert_same(writer, reader)


def stream_of_redis():
    """A stream of Redis has them too, also behind a replica that passes it on."""
    commands = on_documents(DIFFERENT, "k")
    with harness.Redis("--repl-diskless-sync-delay", 0) as redis, Server() as writer, \
            Server(*LOGS) as first, Server() as last:
        chain(redis, first, last)
        write(writer, commands)
        write(redis, [["DEBUG", "REPLICATE", *words] for words in commands])  # it has no JSON
        replica_pair.wait_for_all(first, redis)
        replica_pair.wait_for_all(last, redis)
        write(writer, [["SET", "mark", first.command("GET", "mark")]])
        assert_same(writer, first)
        assert_same(writer, last)
        first.command("REPLICAOF", "NO", "ONE")
        write(first, [["SET", "synced", 1]])
        assert_log_loads(first)


def main():
    program = released.program("5a9b743c")
    for case in versions_differ, log_of_both, its_region, large_objects:
        harness.case(case, program)
    harness.case(previous_replica)
    harness.case(each_document_once)
    harness.case(log_of_redis)
    harness.case(stream_of_redis)


harness.run(main)
