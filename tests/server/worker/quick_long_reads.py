#!/usr/bin/python3
"""quick_long_reads.py - while one client reads a large value, the others change other keys of the
same shard. Who changes that value waits, and its reader gets the state of one moment."""
import contextlib
import os
import re
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402
from workers import has_answer  # noqa: E402

ELEMENTS = 100000
ENOUGH = 5  # writes of others during a command on average; if it kept the locks, one or two
READS = [
    ("SMEMBERS", "set"), ("SUNION", "set", "few"), ("SDIFF", "set", "few"), ("SORT", "set"),
    ("HGETALL", "hash"), ("HVALS", "hash"), ("LRANGE", "list", 0, -1), ("LPOS", "list", "none"),
    ("ZRANGE", "zset", 0, -1), ("ZUNION", 2, "zset", "few"), ("ZRANGEBYSCORE", "zset", 0, "+inf"),
    ("XRANGE", "stream", "-", "+"), ("SSCAN", "set", 0, "COUNT", ELEMENTS),
    ("XREAD", "STREAMS", "stream", 0),
    ("GEOSEARCH", "zset", "FROMLONLAT", -179, -85, "BYRADIUS", 40000, "km"),
    ("SORT", "set", "BY", "weight:*", "GET", "value:*"),
]
# These make a value of others.
STORES = [
    ("SUNIONSTORE", "to", "set", "few"), ("SDIFFSTORE", "to", "set", "few"),
    ("SINTERSTORE", "to", "set", "set"), ("ZUNIONSTORE", "to", 2, "zset", "few"),
    ("ZRANGESTORE", "to", "zset", 0, -1), ("SORT", "set", "STORE", "to"),
    ("GEOSEARCHSTORE", "to", "zset", "FROMLONLAT", -179, -85, "BYRADIUS", 40000, "km"),
]
# These change very many elements of one.
CHANGES = [
    ("JSON.NUMINCRBY", "document", "$[*]", 1), ("JSON.DEL", "document", "$[1:]"),
    ("ZREMRANGEBYRANK", "zset", 1, 60000), ("SPOP", "many", 60000),
    ("ZPOPMIN", "scores", 60000),
    ("XREADGROUP", "GROUP", "readers", "one", "STREAMS", "stream", ">"),
]
# These answer much of a list, and then change little.
POPS = [("LPOP", "texts", ELEMENTS), ("RPOP", "texts", ELEMENTS),
        ("LMPOP", 1, "texts", "LEFT", "COUNT", ELEMENTS)]


# This takes as long as a large value: it reads one key again and again, and then does the rest.
# A script is long after 10 ms, in which a fast machine makes 50,000 calls.
SCRIPT = ("local first = redis.call('SCARD', KEYS[1]) "
          "for i = 1, %d do redis.call('SISMEMBER', KEYS[1], i) end " % ELEMENTS)
# Scripts that cannot write, and declare their keys. Others keep their locks.
SCRIPTS = [("EVAL_RO", SCRIPT, 1, "set"), ("EVAL_RO", SCRIPT, 2, "set", "few"),
           ("EVAL", "#!lua flags=no-writes\n" + SCRIPT, 1, "set")]


def fill(c, *keys):
    for begin in range(0, ELEMENTS, 1000):
        some = range(begin, begin + 1000)
        pairs = [x for i in some for x in (i, i)]
        requests = {"set": ["SADD", "set", *some], "list": ["RPUSH", "list", *some],
                    "hash": ["HSET", "hash", *pairs], "zset": ["ZADD", "zset", *pairs]}
        c.pipeline([request for key, request in requests.items() if key in keys])
        if "stream" in keys:
            c.pipeline([["XADD", "stream", "%d-1" % (i + 1), "f", "v"] for i in some])
    c.command("SADD", "few", "x")


def read_count(connection):
    """The length of the array that is its next reply, or the number that is."""
    return int(connection.read_huge().split(b"\r\n", 1)[0][1:])


def read_ids(connection):
    """Those of the entries in its next reply."""
    return re.findall(rb"\n(\d+-\d+)\r", connection.read_huge())


def begin(server, reader, *command, in_multi=False):
    """Sends it, and waits until its client is in an offload worker, where it is about to run."""
    number = reader.command("CLIENT", "ID")
    if in_multi:
        reader.pipeline([["MULTI"], command, ["EXISTS", "to"]])
        command = ["EXEC"]
    with server.connect() as c:
        reader.send(*command)
        while not has_answer(reader):
            line = c.command("CLIENT", "LIST", "ID", number)
            if b" worker=" in line and b" worker=0" not in line:
                return


def others_write(server, commands, in_multi=False, prepare=lambda c: None):
    """A command that kept its locks would let two writes pass at most, however often it runs. So
    one round with enough writes is the proof. A round without them proves nothing: on a busy
    machine this program may get no processor while the command runs."""
    def writes_beside(command):
        begin(server, reader, *command, in_multi=in_multi)
        writes = 0
        while not has_answer(reader):
            assert other.command("SET", "other", writes) == "OK"
            writes += 1
        reply = reader.read_huge()
        assert not reply.startswith(b"-"), (command, reply)
        return writes

    def round_has_enough():
        prepare(other)
        return sum(map(writes_beside, commands)) >= ENOUGH * len(commands)

    with server.connect(timeout=120) as reader, server.connect() as other:
        harness.wait_for("others write beside %s and the like" % commands[0][0], round_has_enough)
        assert other.command("DEBUG", "CHECK-REGION") == "OK"


def others_write_beside_changes(server):
    def prepare(c):
        for source, key in ("scores as filled", "zset"), ("zset", "scores"), ("set", "many"):
            assert c.command("COPY", source, key, "REPLACE") == 1
        c.command("JSON.SET", "document", "$", "[%s]" % ",".join(map(str, range(ELEMENTS))))
        c.command("XGROUP", "DESTROY", "stream", "readers")
        assert c.command("XGROUP", "CREATE", "stream", "readers", 0) == "OK"

    assert server.command("RENAME", "zset", "scores as filled") == "OK"
    others_write(server, CHANGES, prepare=prepare)
    assert server.command("DEL", "scores as filled") == 1


def others_write_beside_pops(server):
    def prepare(c):
        c.pipeline([["RPUSH", "texts", *["x" * 100] * 1000]] * (len(POPS) * ELEMENTS // 1000))

    others_write(server, POPS, prepare=prepare)


def reads_one_moment(server):
    """An element moves between two sets, and is always in one of them."""
    def move(c, _):
        assert c.command("SMOVE", "set", "few", 1) == 1
        assert c.command("SMOVE", "few", "set", 1) == 1

    with server.connect(timeout=120) as reader, harness.Beside(server, move):
        for _ in range(10):
            assert reader.command("SUNIONCARD", 2, "set", "few") == ELEMENTS + 1
            assert reader.command("SINTERCARD", 2, "set", "few") == 0


def sorts_by_keys_of_one_moment(server):
    """Two keys that do not belong to the command change together."""
    def count(c, turn):
        assert c.command("MSET", "n:1", turn + 1, "n:%d" % (ELEMENTS - 1), turn + 1) == "OK"

    with server.connect(timeout=120) as reader:
        count(reader, 0)  # from the start they weigh more than keys that are missing
        with harness.Beside(server, count):
            for _ in range(5):
                reader.send("SORT", "set", "BY", "weight:*", "GET", "n:*")
                found = reader.read_huge()
                numbers = re.findall(rb"\n(\d+)\r", found)
                assert found.startswith(b"*%d\r\n" % ELEMENTS), found[:100]
                assert len(numbers) == 2 and numbers[0] == numbers[1], numbers
                last = reader.command("SORT", "set", "BY", "n:*", "DESC", "GET", "#", "LIMIT", 0, 2)
                assert set(last) == {b"1", b"%d" % (ELEMENTS - 1)}, last
        reader.command("DEL", "n:1", "n:%d" % (ELEMENTS - 1))


def scripts_read_one_moment(server):
    """So do scripts, and transactions, whose keys are read one after the other."""
    def move(c, _):
        assert c.command("SMOVE", "set", "few", 1) == 1
        assert c.command("SMOVE", "few", "set", 1) == 1

    sum_up = SCRIPT + "return first + redis.call('SCARD', 'few')"
    with server.connect(timeout=120) as reader, harness.Beside(server, move):
        for _ in range(5):
            assert reader.command("EVAL_RO", sum_up, 1, "set") == ELEMENTS + 1
            assert reader.command("EVAL_RO", sum_up, 2, "set", "few") == ELEMENTS + 1
            members, _, few = reader.pipeline([
                ["MULTI"], ["SMEMBERS", "set"], ["SORT", "set", "LIMIT", 0, 1], ["SCARD", "few"],
                ["EXEC"]])[-1]
            assert len(members) + few == ELEMENTS + 1


def scripts_change_what_they_have_read(server):
    """Each reads two numbers, one long before the other, and writes them; others write them,
    too."""
    add = ("local a = tonumber(redis.call('GET', KEYS[1])) " + SCRIPT.replace("KEYS[1]", "'set'") +
           "local b = tonumber(redis.call('GET', KEYS[2])) "
           "redis.call('SET', KEYS[2], b + 1) redis.call('SET', KEYS[1], a + 1) return a")
    done = {"scripts": 0, "others": 0}

    def run(*keys):
        def once(c, _):
            c.command("EVAL", add, 2, *keys)
            done["scripts"] += 1
        return once

    def count(c, _):
        c.pipeline([["INCR", "one"], ["MULTI"], ["INCR", "one"], ["INCR", "two"], ["EXEC"]])
        done["others"] += 1

    with server.connect(timeout=120) as c:
        assert c.command("MSET", "one", 0, "two", 0) == "OK"
        with harness.Beside(server, run("one", "two")), harness.Beside(server, run("two", "one")), \
                harness.Beside(server, count):
            harness.wait_for("all of them", lambda: done["scripts"] >= 10 and done["others"] >= 10)
        assert c.command("MGET", "one", "two") == [
            b"%d" % (done["scripts"] + times * done["others"]) for times in (2, 1)], done


def watched_keys_stay(server):
    """A client that does not read its replies stays in the offload worker, and watches a key
    there."""
    def count(c, _):
        c.command("INCR", "watched")

    large = [["MULTI"], ["SORT", "set", "LIMIT", 0, 1], ["GET", "large"], ["EXEC"]]
    watches = [["WATCH", "watched"], ["GET", "watched"], ["MULTI"], ["SORT", "set", "LIMIT", 0, 1],
               ["INCR", "watched"], ["EXEC"]]
    with server.connect(timeout=120) as c, harness.Beside(server, count):
        c.command("SET", "watched", 0)
        c.command("SETRANGE", "large", 20 << 20, "x")
        for _ in range(3):
            c.sock.sendall(b"".join(harness.encode(*request) for request in large + watches))
            time.sleep(0.2)
            replies = [c.read() for _ in large + watches]
            assert replies[-1] is None or replies[-1][1] == int(replies[-5]) + 1, replies[-5:]
        c.command("DEL", "large")


def scripts_see_what_expires(server):
    """A key expires after a script has read it. Once another client has seen that, the script
    neither reads what that client writes then, nor brings the key back."""
    ends = ("return {there, redis.call('GET', 'gone')}",
            "redis.call('PERSIST', 'brief') return {there, redis.call('GET', 'gone')}",
            "redis.call('SORT', 'few', 'BY', 'weight*') return {there, redis.call('GET', 'gone')}",
            "return {there, redis.call('SORT', 'few', 'BY', 'weight*', 'GET', 'go*')[1]}")
    with server.connect(timeout=120) as reader, server.connect() as other:
        for end in ends:
            other.pipeline([["DEL", "gone", "gox"], ["SET", "brief", "x", "PX", 50]])
            there = "local there = redis.call('EXISTS', 'brief') redis.call('EXISTS', 'few') "
            reader.send("EVAL", there + 2 * SCRIPT + end, 1, "set")
            while other.command("GET", "brief") and not has_answer(reader):
                pass
            was_there = other.command("GET", "brief") is not None
            other.command("MSET", "gone", "x", "gox", "x")
            there, gone = reader.read()
            assert not (there and gone), "what it read is of two moments: " + end
            assert was_there or other.command("GET", "brief") is None
        other.command("DEL", "brief", "gone", "gox")


def scripts_sort_before_keys_expire():
    """The same behind a SORT by other keys, if the new key lies in a shard that the script does not
    have yet."""
    script = ("local there = redis.call('EXISTS', KEYS[1]) "
              "redis.call('SORT', KEYS[2], 'BY', 'weight*') "
              "for i = 1, 50000 do redis.call('EXISTS', KEYS[1]) end "
              "return {there, redis.call('GET', ARGV[1])}")
    with harness.Kvstash("--busy-reply-threshold", "0", workers=1) as server, \
            server.connect(timeout=120) as reader, server.connect() as other:
        other.command("SADD", "few", "x")
        for gone in range(12):
            other.command("SET", "brief", "x", "PX", 60)
            reader.send("EVAL", script, 3, "brief", "few", "weightx", gone)
            while other.command("GET", "brief"):
                pass
            other.command("SET", gone, "x")
            there, value = reader.read()
            assert not (there and value), "what it read is of two moments"


def deliver_once(server):
    """Two consumers read a stream that grows, and now and then the process dies that reads for
    them. If it had told the group, but not sent the whole reply, the client finds what is
    pending."""
    got, added = [], []

    def read_as(consumer):
        def read(_, __):
            with server.connect(timeout=120) as c, contextlib.suppress(EOFError, ConnectionError):
                reply = c.command("XREADGROUP", "GROUP", "all", consumer, "COUNT", 30000, "STREAMS",
                                  "stream", ">")
                got.extend(entry[0] for entry in (reply[0][1] if reply else []))
        return read

    def add(c, _):
        added.append(c.command("XADD", "stream", "*", "f", "v"))

    def pending(c):
        return c.command("XPENDING", "stream", "all")[0]

    with server.connect(timeout=120) as c:
        assert c.command("XGROUP", "CREATE", "stream", "all", 0) == "OK"
        with harness.Beside(server, read_as("one")), harness.Beside(server, read_as("two")), \
                harness.Beside(server, add):
            for _ in range(5):
                time.sleep(0.05)
                kill_offload_workers(server)
            harness.wait_for("all entries", lambda: pending(c) >= ELEMENTS)
        c.command("XREADGROUP", "GROUP", "all", "one", "STREAMS", "stream", ">")
        assert pending(c) == ELEMENTS + len(added)
        assert len(got) == len(set(got)) > 0


def claim_what_is_pending(server):
    """What one consumer has left alone comes first, before very many new entries."""
    with server.connect(timeout=120) as c:
        for options in (["CLAIM", 0, "GROUP", "left", "two"], ["GROUP", "left", "two", "CLAIM", 0]):
            assert c.command("XGROUP", "CREATE", "stream", "left", 0) == "OK"
            c.command("XREADGROUP", "GROUP", "left", "one", "COUNT", 5, "STREAMS", "stream", ">")
            c.send("XREADGROUP", *options, "STREAMS", "stream", ">")
            got = read_ids(c)
            assert len(got) == c.command("XLEN", "stream"), options
            assert got[:6] == [b"%d-1" % (i + 1) for i in range(6)]
            assert c.command("XPENDING", "stream", "left")[0] == len(got)
            assert c.command("XGROUP", "DESTROY", "stream", "left") == 1


def keys_of_one_moment(server):
    """A key is renamed all the time, and KEYS finds it under one name."""
    def rename(c, _):
        assert c.command("RENAME", "name", "other name") == "OK"
        assert c.command("RENAME", "other name", "name") == "OK"

    with server.connect(timeout=120) as c:
        assert c.command("SELECT", 0) == "OK"
        c.command("SET", "name", "x")
        for begin in range(0, ELEMENTS, 1000):
            c.command("MSET", *(x for i in range(begin, begin + 1000) for x in ("key%d" % i, i)))
        with harness.Beside(server, rename):
            for _ in range(5):
                names = [name for name in c.command("KEYS", "*name")]
                assert len(names) == 1, names
                c.send("KEYS", "key*")
                assert read_count(c) == ELEMENTS
        harness.wait_for("others create keys beside KEYS",  # in rounds, as in others_write
                         lambda: sum(others_create_keys(server, c) for _ in range(5)) > 5 * ENOUGH)
        keys_while_the_table_shrinks(server, c)
        c.command("DEL", *c.command("KEYS", "key*"))


def keys_while_the_table_shrinks(server, reader):
    """Parts of the table that KEYS has seen merge with others, and still each key comes once."""
    stay = sorted(b"key%d" % i for i in range(0, ELEMENTS, 10))
    leave = ["key%d" % i for i in range(ELEMENTS) if i % 10]
    with server.connect(timeout=120) as other:
        begin(server, reader, "KEYS", "key*0")
        for first in range(0, len(leave), 500):
            other.command("DEL", *leave[first:first + 500])
            if has_answer(reader):
                assert sorted(reader.read()) == stay
                reader.send("KEYS", "key*0")
        assert sorted(reader.read()) == stay


def others_create_keys(server, reader):
    """So they do while KEYS runs. How often?"""
    with server.connect(timeout=120) as other:
        changes = 0
        begin(server, reader, "KEYS", "key*")
        while not has_answer(reader):
            assert other.command("SET", "new", changes) == "OK"
            assert other.command("DEL", "new") == 1
            changes += 1
        assert read_count(reader) == ELEMENTS
        return changes


def transactions_are_whole(server):
    """A long command sees what its transaction has written, and nobody else does."""
    def look(c, _):
        assert c.command("EXISTS", "begun", "ended") in (0, 2)

    with server.connect(timeout=120) as c, harness.Beside(server, look):
        for _ in range(5):
            done = c.pipeline([["MULTI"], ["SET", "begun", 1], ["SADD", "set", "mine"],
                               ["SUNIONSTORE", "to", "set", "few"], ["SISMEMBER", "to", "mine"],
                               ["SET", "ended", 1], ["EXEC"]])[-1]
            assert done == ["OK", 1, ELEMENTS + 2, 1, "OK"], done
            assert c.command("SREM", "set", "mine") == 1
            assert c.command("DEL", "begun", "ended") == 2


def replicas_clients_go_on(c, replica):
    """They read while the replica makes the same large value; in rounds, as in others_write."""
    def round_has_enough():
        reads = 0
        for _ in range(4):
            assert c.command("SUNIONSTORE", "to", "set", "few") == ELEMENTS + 1
            c.send("WAIT", 1, 0)
            while not has_answer(c):
                assert other.command("GET", "other")
                reads += 1
            assert c.read() == 1
        return reads > 100  # if they had to wait, 15

    with replica.connect(timeout=120) as other:
        harness.wait_for("the follower's clients read beside SUNIONSTORE", round_has_enough)


def log_and_replica_have_the_same(server):
    """Both make a stored value anew of the same sources, though these change all the time."""
    def change(c, turn):
        assert c.command("SMOVE", "set", "few", turn) == 1

    options = ("--replicaof", "127.0.0.1 %d" % server.port, "--enable-debug-command", "yes",
               "--shards", "1")
    with harness.Kvstash(*options, workers=1) as replica, server.connect(timeout=120) as c:
        harness.wait_for("the follower", lambda: c.command("WAIT", 1, 100) == 1)
        replicas_clients_go_on(c, replica)
        assert c.command("CONFIG", "SET", "appendonly", "yes") == "OK"
        harness.wait_for("the log", lambda: server.info("persistence")["kvstash_aof_state"] == "on")
        with harness.Beside(server, change):
            for i in range(4):
                assert c.command("SDIFFSTORE", "rest%d" % i, "set", "few") > ELEMENTS / 2
            assert c.command("JSON.NUMINCRBY", "document", "$[*]", 1)
            assert c.command("EVAL", SCRIPT + "return redis.call('SET', 'first', first)", 1,
                             "set") == "OK"
            assert c.command("XGROUP", "CREATE", "stream", "logged", 0) == "OK"
            c.send("XREADGROUP", "GROUP", "logged", "one", "STREAMS", "stream", ">")
            assert len(read_ids(c)) >= ELEMENTS
        assert c.command("SET", "last", "x") == "OK"  # WAIT is for a client's own writes
        digest = c.command("DEBUG", "DIGEST")
        assert c.command("WAIT", 1, 0) == 1
        assert replica.command("DEBUG", "DIGEST") == digest
        assert c.command("DEBUG", "LOADAOF") == "OK"
        assert c.command("DEBUG", "DIGEST") == digest
        assert c.command("CONFIG", "SET", "appendonly", "no") == "OK"


def writers_come_first(server):
    """Three clients read a value all the time. Who writes waits for one of them, not for all."""
    def read(c, _):
        assert c.command("SUNIONCARD", 2, "set", "few") > ELEMENTS

    with harness.Beside(server, read), harness.Beside(server, read), \
            harness.Beside(server, read), server.connect(timeout=120) as writer:
        for i in range(10):
            assert writer.command("SADD", "set", "new%d" % i) == 1
        assert writer.command("SREM", "set", *("new%d" % i for i in range(10))) == 10


def stores_beside_scripts(server):
    """Its shard is hardly ever free: scripts have it, each for a fifth of a second."""
    def run(c, _):
        assert c.command("EVAL", "redis.call('SET', KEYS[1], 1) for i = 1, 2e7 do end", 1,
                         "other") is None

    with harness.Beside(server, run), harness.Beside(server, run), \
            server.connect() as c:
        assert c.command("SUNIONSTORE", "to", "set", "few") > ELEMENTS


def all_may_change(server):
    """What changes the whole database waits for the reader, or spares what he reads."""
    changes = [["FLUSHALL"], ["FLUSHDB"], ["SWAPDB", 0, 1], ["DEL", "set"], ["UNLINK", "set"],
               ["PEXPIRE", "set", 1], ["RENAME", "set", "other"], ["SPOP", "set", ELEMENTS],
               ["DEBUG", "RELOAD"], ["MULTI"],
               ["EVAL", "redis.call('DEL', 'set')", 0]]
    whole = 0
    with server.connect(timeout=120) as reader, server.connect(timeout=120) as other:
        other.command("FLUSHALL")
        fill(other, "set")
        payload = other.command("DUMP", "set")
        for change in changes:
            assert other.pipeline([["FLUSHALL"], ["RESTORE", "set", 0, payload]]) == ["OK", "OK"]
            begin(server, reader, "SMEMBERS", "set")
            if change == ["MULTI"]:
                assert other.pipeline([["MULTI"], ["DEL", "set"], ["EXEC"]])[2] == [1]
            else:
                other.command(*change)
            head = reader.read_huge().split(b"\r\n", 1)[0]
            if change == ["DEBUG", "RELOAD"] and head.startswith(b"-LOADING "):
                continue  # the change came first
            members = int(head[1:])
            assert members in (0, ELEMENTS), (change, members)
            whole += members > 0
    assert whole > len(changes) / 2, "the change came first, mostly"


def expires_later(server):
    with server.connect(timeout=120) as reader, server.connect() as other:
        other.command("FLUSHALL")
        fill(other, "set")
        other.command("SET", "brief", "x", "PX", 1)
        assert other.command("PEXPIRE", "set", 100) == 1
        begin(server, reader, "SORT", "set")
        assert read_count(reader) in (0, ELEMENTS)
        harness.wait_for("its expiry", lambda: other.command("DBSIZE") == 1)


def kill_offload_workers(server):
    for name, process in server.info("processes").items():
        if name.startswith("worker") and name != "worker0":
            with contextlib.suppress(ProcessLookupError):  # INFO may tell of one killed before
                os.kill(int(process.split("pid=")[1].split(",")[0]), signal.SIGKILL)


def nobody_waits_for_the_dead(server):
    """The process that runs the command is killed. Others write to its key, and it runs once."""
    commands = (("SORT", "set", "ALPHA"), ("SUNIONSTORE", "to", "set", "few"),
                ("EVAL", SCRIPT + "redis.call('INCR', 'runs') return redis.call('SUNION', KEYS[1])",
                 1, "set"))
    with server.connect(timeout=120) as reader, server.connect() as other:
        other.command("FLUSHALL")
        fill(other, "set")
        for i in range(9):
            begin(server, reader, *commands[i % len(commands)])
            time.sleep(0.01 * i)
            kill_offload_workers(server)
            assert other.command("SADD", "set", "new%d" % i) == 1
            elements = read_count(reader) - (i % 3 == 1)  # with what `few` has
            assert elements in (ELEMENTS + i, ELEMENTS + i + 1), elements
        assert other.command("GET", "runs") == b"3"


def memory_may_be_short():
    """Members are removed where they are, if a copy of the set has no room."""
    with harness.Kvstash("--region-size", "300mb", workers=1) as server, \
            server.connect(timeout=120) as c:
        for i in range(0, 2 * ELEMENTS, 10000):
            c.command("ZADD", "z", *(x for k in range(i, i + 10000) for x in (k, "%047d" % k)))
        strings = 0
        while c.command("SET", "string%d" % strings, "x" * 100000) == "OK":
            strings += 1
        c.command("DEL", *("string%d" % i for i in range(100)))
        assert c.command("ZREMRANGEBYRANK", "z", 1, ELEMENTS) == ELEMENTS


def main():
    memory_may_be_short()
    scripts_sort_before_keys_expire()
    with harness.Kvstash("--enable-debug-command", "yes", "--shards", "1",
                         "--busy-reply-threshold", "0", workers=1) as server:
        with server.connect(timeout=120) as c:
            fill(c, "set", "hash", "list", "zset", "stream")
        workers.have_offload_worker(server, 1, *READS[0])
        others_write(server, READS)
        others_write(server, STORES)
        others_write(server, [store for store in STORES if store[0].startswith("S")], in_multi=True)
        others_write_beside_changes(server)
        others_write_beside_pops(server)
        others_write(server, SCRIPTS)
        reads_one_moment(server)
        sorts_by_keys_of_one_moment(server)
        scripts_read_one_moment(server)
        scripts_change_what_they_have_read(server)
        watched_keys_stay(server)
        scripts_see_what_expires(server)
        deliver_once(server)
        claim_what_is_pending(server)
        keys_of_one_moment(server)
        transactions_are_whole(server)
        log_and_replica_have_the_same(server)
        writers_come_first(server)
        stores_beside_scripts(server)
        all_may_change(server)
        expires_later(server)
        nobody_waits_for_the_dead(server)


harness.run(main)
