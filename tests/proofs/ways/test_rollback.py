#!/usr/bin/python3
"""Every write can be rolled back, and then nobody sees anything of it.

    tests/proofs/ways/test_rollback.py [ROUNDS]

For each writing row and each of its options (writes.py) the test looks for a case: keys and a write
that changes them. It runs the write and then fails, in each way that rolls back. The keys, the
digest, the indexes and the log must be as before, and the subscribers of the primary and of a
replica hear nothing. Then the write runs alone: the case counts only if the same look sees that.

The same cases then fail during a snapshot, in a full region, in an offload worker and in a cluster.
In ROUNDS random rounds, many writes fail together between others that stay. The region check finds
memory that has leaked.
"""
import collections
import glob
import os
import re
import shutil
import sys

TESTS = os.path.abspath(__file__ + "/../../..")
sys.path[:0] = [TESTS + "/lib", TESTS + "/proofs/differential"]
import cluster  # noqa: E402
import contents  # noqa: E402
import harness  # noqa: E402
import seeds  # noqa: E402
import values  # noqa: E402
import workers  # noqa: E402
import writes  # noqa: E402

# Small limits, so that small values have each of their encodings.
OPTIONS = "--stream-node-max-entries", 3, "--hash-max-listpack-entries", 16
KEY = re.compile(rb"[a-z-]+:\d+")
# What the log has between two batches of commands.
BATCH = re.compile(rb"#(KVG |TS:).*\n|" + re.escape(harness.encode("SELECT", 0)))
FAILS = [b"SELECT", b"none"]
BEFORE, AFTER = ([["SET", key, 1], ["DEL", key]] for key in ("before", "after"))
BODY = """local at = 1
while at <= #ARGV do
    redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
    at = at + ARGV[at] + 1
end
redis.call('PUBLISH', 'undone', '')
return redis.error_reply('UNDONE')"""
SCRIPTS = ["#!lua%s flags=rollback-on-error\n%s" % (lua, BODY) for lua in ("", "5.3")]
LIBRARY = ["FUNCTION", "LOAD", "REPLACE",
           "#!lua name=undone\nredis.register_function{function_name = 'undone', flags = "
           "{'rollback-on-error'}, callback = function(KEYS, ARGV) %s end}" % BODY]
LONG = 12000  # elements: a command over so many moves to an offload worker
MEMBERS = [b"member %d" % i for i in range(LONG)]
PAIRS = [word for i, member in enumerate(MEMBERS) for word in (i, member)]
# Values that are trees of blocks, and long commands over them.
LARGE_FILL = [["RPUSH", b"large:0", *MEMBERS], ["SADD", b"large:1", *MEMBERS],
              ["ZADD", b"large:2", *PAIRS], ["HSET", b"large:3", *PAIRS],
              ["SET", b"large:4", b"".join(MEMBERS)]]
LARGE_WRITES = [
    "LTRIM large:0 5000 6000", "LPOP large:0 11000", "LINSERT large:0 BEFORE none a",
    "SORT large:0 ALPHA STORE large:1", "SPOP large:1 11000", "SUNIONSTORE large:5 large:1",
    "ZUNIONSTORE large:2 2 large:2 large:1", "ZREMRANGEBYRANK large:2 5 11000", "HDEL large:3 7",
    "COPY large:3 large:0 REPLACE", "RENAME large:2 large:3", "SETRANGE large:4 70000 x",
    "BITOP NOT large:4 large:4", "DEL large:0 large:1 large:2 large:3 large:4"]

Case = collections.namedtuple("Case", "fill write")

# Nothing may expire between two looks at the keys.
for name, brief in ("milliseconds", (b"1", b"2")), ("ttl", (b"1",)):
    values.BY_NAME[name] = [[v for v in pool if v not in brief] for pool in values.BY_NAME[name]]
values.BY_NAME["cl.throttle count"] = values.pool("1 2")
# The other filters give CF.COMPACT nothing to move.
values.FILL["cf"].append("CF.RESERVE K 4 EXPANSION 1; CF.INSERT K ITEMS a b c d e f g h i")


def kvstash(*options, **more):
    server = harness.Kvstash(*OPTIONS, *options, **more)
    server.announced = None
    return server


def keys_of(*commands):
    return sorted({w for words in commands for w in words[1:]
                   if isinstance(w, bytes) and KEY.match(w)})


def call(how, commands, declared):
    words = [word for command in commands for word in (len(command), *command)]
    return [*how, len(declared), *declared, *words]


def failing(commands):
    """Requests that run the commands and fail, in each way. The last one is EXEC's."""
    keys = keys_of(*commands)
    return [call(("EVAL", SCRIPTS[0]), commands, keys), call(("FCALL", "undone"), commands, keys),
            ["MULTI"], call(("EVAL", SCRIPTS[1]), commands, []), ["EXEC"],
            ["CLIENT", "ROLLBACK-ON-ERROR", "ON"], ["MULTI"], *commands, FAILS, ["EXEC"],
            ["CLIENT", "ROLLBACK-ON-ERROR", "OFF"]]


def has_run(commands, replies, may_lack_room=False):
    """Judges the replies to failing(). True: no command had an error of its own in EXEC."""
    for reply in replies[0], replies[1], replies[4]:
        assert "UNDONE" in repr(reply) or (may_lack_room and "OOM" in repr(reply)), reply
    assert isinstance(replies[-2], harness.Error), replies[-2]
    return "command %d (select) failed" % (len(commands) + 1) in replies[-2].text


class Watched:
    """A primary with a log and a replica, and a subscriber of each. Markers stand before and after
    what fails, so in the log and for the subscribers they must be neighbours."""

    def __init__(self, primary, replica):
        self.primary, self.replica, self.c = primary, replica, primary.connect()
        self.c.command("HELLO", 3)
        # A drawn time may be over already, and the sweep's deletion would fall between the marks.
        assert self.c.command("DEBUG", "SET-ACTIVE-EXPIRE", 0) == "OK"
        replica.command("REPLICAOF", "127.0.0.1", primary.port)
        harness.wait_for("the replica follows", lambda: (
            replica.info("replication")["master_link_status"] == "up"))
        self.listeners = [primary.connect(), replica.connect()]
        for listener in self.listeners:
            listener.pipeline([["PSUBSCRIBE", "__keyspace*"], ["PSUBSCRIBE", "undone"]])
        self.failures = self.heard = 0
        self.has_only_our_library = False

    def look(self, case, first=()):
        """Sends the commands `first`, and returns what the case's keys and indexes are then."""
        reads = [[name, key] for key in keys_of(*case.fill, case.write)
                 for name in ("DUMP", "PEXPIRETIME")]
        seen = self.c.pipeline([*first, ["DEBUG", "DIGEST"], ["FUNCTION", "DUMP"], *reads])
        if any(b"FT." in words[0] for words in case.fill):
            seen.append({})
            contents.read_indexes(self.c, 0, seen[-1])
        return seen[len(first):]

    def fail(self, commands):
        replies = self.c.pipeline([*BEFORE, *failing(commands), *AFTER])
        self.failures += 1
        if self.failures % 100 == 0:
            self.listen()
        return has_run(commands, replies[len(BEFORE):-len(AFTER)])

    def listen(self):
        for listener in self.listeners:
            for _ in range(self.heard, self.failures):
                while listener.read()[2:] != [b"__keyspace@0__:before", b"del"]:
                    pass
                heard = listener.read()
                assert heard[2:] == [b"__keyspace@0__:after", b"set"], heard
        self.heard = self.failures

    def read_log(self):
        def has_all():
            with open(glob.glob(self.primary.dir + "/appendonlydir/*.incr.aof")[0], "rb") as f:
                log[:] = BATCH.sub(b"", f.read())
            return log.count(after) == self.failures

        log, before, after = bytearray(), harness.encode(*BEFORE[-1]), harness.encode(*AFTER[0])
        harness.wait_for("the log has all", has_all)
        for rest in log.split(before)[1:]:
            assert rest.startswith(after), "the log has %.200r" % rest

    def proves(self, case):
        """False: the write changes nothing, so its rollback shows nothing."""
        # FUNCTION FLUSH has both servers build a new Lua, which costs more than most cases.
        libraries = [] if self.has_only_our_library else [["FUNCTION", "FLUSH"], LIBRARY]
        self.has_only_our_library = all(w[0] != b"FUNCTION" for w in (*case.fill, case.write))
        before = self.look(case, [["FLUSHALL"], *libraries, *case.fill])
        ran = self.fail([case.write])
        assert self.look(case) == before, "%.300r has left something" % case.write
        return ran and self.look(case, [case.write]) != before

    def judge(self):
        harness.wait_for("the replica has all", lambda: self.c.command("WAIT", 1, 200) == 1)
        not_logged = b"seen-time", b"active-time", b"iids-duplicates"
        wrong = contents.difference(
            contents.read(self.primary), contents.read(self.replica), not_logged)
        assert not wrong, "the replica: " + wrong
        self.listen()
        self.read_log()
        self.primary.check_region()


def every_write(watched, drawer):
    cases, marks = [], len(drawer.unseen)
    for fill, step in drawer.tries_for_unseen():
        case = Case(fill, step.commands[0])
        if watched.proves(case):
            cases.append(case)
            for mark in step.marks:
                drawer.unseen.pop(mark, None)
    watched.judge()
    print("%d cases for %d rows and options of %d rows" % (len(cases), marks, len(drawer.rows)))
    return cases


def between_others(watched, drawer):
    """The replica gets only what stays, so it shows what else the primary has kept."""
    c = watched.c
    for seed in range(seeds.SEED, seeds.SEED + harness.number(6)):
        steps = drawer.round(seed, 300, "^function")
        drawn = [words for step in steps if not step.waits for words in step.commands
                 if words[0] not in (b"MULTI", b"EXEC", b"EVAL", b"HELLO", b"SELECT")]
        c.pipeline([["FLUSHALL"], ["FUNCTION", "FLUSH"], LIBRARY])
        for at in range(0, len(drawn), 6):
            undone = drawn[at + 6:at + 30]
            digest = c.command("DEBUG", "DIGEST")
            watched.fail(undone)
            assert c.command("DEBUG", "DIGEST") == digest, "seed %d" % seed
            c.pipeline([["MULTI"], *drawn[at:at + 3], call(("EVAL", SCRIPTS[0]), undone, []),
                        *drawn[at + 3:at + 6], ["EXEC"]])
        watched.judge()


# ---- the same cases in other states of the server


def tagged(words, tag):
    return [b"%b{%d}" % (w, tag) if isinstance(w, bytes) and KEY.fullmatch(w) else w for w in words]


def fill_all(server, cases):
    """Gives each case keys of its own, in one slot. Returns the writes."""
    large = [tagged(line.encode().split(), 0) for line in LARGE_WRITES]
    with server.connect() as c:
        c.pipeline([LIBRARY, *(tagged(words, 0) for words in LARGE_FILL)])
        for tag, case in enumerate(cases, 1):
            c.pipeline([tagged(words, tag) for words in case.fill])
    return large + [tagged(case.write, tag) for tag, case in enumerate(cases, 1)]


def fail_all(server, all_writes, least, first=(), may_lack_room=False):
    """least: the share of the writes that must run without an error of their own."""
    before = contents.read(server), server.command("DEBUG", "DIGEST")
    with server.connect() as c:
        ran = sum(has_run(commands, c.pipeline(failing(commands)), may_lack_room)
                  for commands in ([*first, write] for write in all_writes))
    wrong = contents.difference(before[0], contents.read(server))
    assert not wrong and server.command("DEBUG", "DIGEST") == before[1], wrong
    server.check_region()
    print("%d of %d writes ran before the error" % (ran, len(all_writes)))
    assert ran >= least * len(all_writes)
    return before[0]


def during_a_snapshot(cases):
    with kvstash("--rdb-key-save-delay", 10**6) as server, kvstash() as reader:
        all_writes = fill_all(server, cases)
        server.command("BGSAVE")
        harness.wait_for("the snapshot's file", lambda: glob.glob(server.dir + "/temp*"))
        before = fail_all(server, all_writes, 0.9)
        assert server.info("persistence")["rdb_bgsave_in_progress"] == "1"
        server.command("CONFIG", "SET", "rdb-key-save-delay", 0)
        harness.wait_for("the snapshot", lambda: (
            server.info("persistence")["rdb_bgsave_in_progress"] == "0"))
        shutil.copy(os.path.join(server.dir, "dump.rdb"), reader.dir)
        assert reader.command("DEBUG", "RELOAD", "NOSAVE") == "OK"
        wrong = contents.difference(before, contents.read(reader))
        assert not wrong, "the snapshot: " + wrong


def in_a_full_region(cases):
    with kvstash(*harness.WHOLE_REGION, region_size=64 << 20) as server, server.connect() as c:
        all_writes = fill_all(server, cases)
        c.command("SELECT", contents.DATABASES)
        for size in 100000, 3000:
            number = 0
            while c.command("SET", "%d %d" % (size, number), "x" * size) == "OK":
                number += 1
        fail_all(server, all_writes, 0.2, may_lack_room=True)


def in_an_offload_worker(cases):
    with kvstash(workers=1) as server:
        all_writes = fill_all(server, cases)
        long_read = tagged([b"LPOS", b"large:0", b"none"], 0)
        workers.have_offload_worker(server, 1, *long_read)
        with server.connect() as c:
            info = c.pipeline([["MULTI"], long_read, ["CLIENT", "INFO"], ["EXEC"]])[-1][1]
            assert not info.endswith(b" worker=0\n"), "the long command moves no transaction"
        fail_all(server, all_writes[:len(LARGE_WRITES)], 1)
        fail_all(server, all_writes, 0.9, [long_read])


def in_a_cluster(cases):
    node = cluster.Node(*OPTIONS)
    node.announced = None
    with node:
        node.ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1)
        harness.wait_for("it serves", lambda: node.command("SET", "a", 1) == "OK")
        fail_all(node, fill_all(node, cases), 0.8)


def draw_no_short_times():
    """An expiry beside a failing transaction would look like a change that it has left."""
    for times in *values.BY_NAME["milliseconds"], *values.BY_NAME["ttl"]:
        times[:] = [ms for ms in times if ms not in (b"1", b"2")]


def main():
    draw_no_short_times()
    events = "--notify-keyspace-events", "KA", "--repl-diskless-sync-delay", 0
    log = "--appendonly", "yes", "--appendfsync", "no", "--auto-aof-rewrite-percentage", 0
    with kvstash(*events, *log) as primary, kvstash(*events) as replica:
        # MIGRATE is refused (tests/server/clients/quick_rollback.py).
        rows = [row for row in writes.writing_rows(primary) if row.name != "migrate"]
        drawer = writes.Writes(rows, writes.Samples(primary), replica)
        watched = Watched(primary, replica)
        cases = harness.case(every_write, watched, drawer)
        harness.case(between_others, watched, drawer)
    for state in during_a_snapshot, in_a_full_region, in_an_offload_worker, in_a_cluster:
        harness.case(state, cases)


harness.run(main)
