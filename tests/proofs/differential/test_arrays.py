#!/usr/bin/python3 -B
"""Arrays beside Redis 8.8: drawn commands get the same bytes as replies and the same events, DUMP
gives the same payloads, and each server follows the other and loads its log.

    tests/proofs/differential/test_arrays.py [COMMANDS]     KVTEST_SEED draws others

Two replies differ on purpose. ARINFO describes each server's layout after its first three fields.
ARLASTITEMS is that of Redis 8.12, so it is compared in full only where 8.8 has no gap to miss.
"""
import os
import random
import shutil
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import released  # noqa: E402
import successor  # noqa: E402
from array_draws import END, Round, encoded  # noqa: E402

REDIS88 = os.environ.get("REDIS88")
ROUND = 500  # commands
MARK = b"the-round-ends-here"
JUNK = "x", "", 0, -1, "-", "+1", "007", " 2", "-0", "1.5", END, END + 1, "LIMIT", "REV", "MATCH"
LOGS = "--appendonly", "yes", "--appendfsync", "always", "--repl-diskless-sync-delay", 0


def kvstash(*options):
    server = harness.Kvstash(*options)
    server.announced = None
    return server


def redis(*options):
    return harness.Redis(*options, program=REDIS88)


def draw_round():
    """Some commands have a wrong word or key."""
    draws = Round(random.Random(random.random()))
    commands = [["FLUSHALL"], ["SET", "s", 1]]
    for _ in range(ROUND):
        words = draws.write() if random.random() < 0.45 else draws.read()
        if random.random() < 0.04:
            at = random.randint(2, len(words))
            words[at:at + random.randrange(2)] = random.sample(JUNK, random.randrange(2))
            words[1] = random.choice((words[1], words[1], "s", "none"))
        if words[0] == "ARLASTITEMS":
            commands += [[name, words[1]] for name in ("ARCOUNT", "ARLEN", "ARNEXT")]
        commands.append(words)
    return commands + [["DUMP", "a"], ["COPY", "b", "c"], ["DUMP", "c"]]


def raw_replies(c, count):
    """The server ends each reply with MARK, so Python need not parse them."""
    data, end = bytearray(), b"$%d\r\n%b\r\n" % (len(MARK), MARK)
    while not data.endswith(end * 2):
        chunk = c.sock.recv(1 << 20)
        assert chunk, "the server has closed the connection"
        data += chunk
    return bytes(data).split(end)[:count]


def is_intended(words, ours, theirs, before):
    if ours[:1] != theirs[:1] or ours[:1] == b"-":
        return False
    if words[0] == "ARINFO":
        return ours.split(b"slices")[0] == theirs.split(b"slices")[0]
    if words[0] != "ARLASTITEMS":
        return False
    count, length, cursor = (END if reply in (b"$-1\r\n", b"_\r\n") else
                             int(reply.split()[-1].lstrip(b":(")) for reply in before)
    return cursor > length or min(int(words[2]), length) > count


def replies_agree(ours, theirs):
    total, mark = harness.number(30000), harness.encode("ECHO", MARK)
    with ours.connect() as a, theirs.connect() as b:
        for turn in range(total // ROUND):
            commands = draw_round()
            request = b"".join(harness.encode(*encoded(words)) + mark for words in commands) + mark
            for c in a, b:
                c.command("HELLO", 2 + turn % 2)
                c.send_raw(request)
            found, expected = (raw_replies(c, len(commands)) for c in (a, b))
            for i, (words, x, y) in enumerate(zip(commands, found, expected, strict=True)):
                if x != y and not is_intended(words, x, y, expected[i - 3:i]):
                    at = max(0, len(os.path.commonprefix([x, y])) - 40)
                    raise AssertionError("round %d: %.400r\n  kvstash %.200r\n  redis   %.200r" % (
                        turn, words, x[at:], y[at:]))
            if payload := b.command("DUMP", "a"):
                assert a.command("RESTORE", "r", 0, payload) == "OK"
                assert len(set(a.command("DEBUG", "DIGEST-VALUE", "a", "r"))) == 1, turn
            if turn % 10 == 0:
                ours.check_region()
    print("%d drawn commands agree" % total)


def longest_range_agrees(*servers):
    for server in servers:
        with server.connect() as c:
            c.command("ARSET", "far", 999999, "x")
            for words in ["ARGETRANGE", "far", 0, 999999], ["ECHO", MARK], ["ECHO", MARK]:
                c.send(*words)
            assert raw_replies(c, 1) == [b"*1000000\r\n" + b"$-1\r\n" * 999999 + b"$1\r\nx\r\n"]


def events_agree(*servers):
    def events_of(server):
        with server.connect() as c, server.connect() as listener:
            c.pipeline([["FLUSHALL"], ["CONFIG", "SET", "notify-keyspace-events", "EAnmoc"]])
            listener.command("PSUBSCRIBE", "*")
            c.pipeline([*commands, ["PUBLISH", "end", ""]])
            return list(iter(lambda: listener.read()[2:], [b"end", b""]))

    commands = [encoded(words) for _ in range(6) for words in draw_round()[1:-3]]
    commands.append(["ARDELRANGE", "a", 0, END - 1])
    for i, (x, y) in enumerate(zip(*map(events_of, servers), strict=True)):
        assert x == y, (i, x, y)


def rows_agree(ours, theirs):
    names = sorted(theirs.command("ACL", "CAT", "array"))
    assert sorted(ours.command("ACL", "CAT", "array")) == names
    for x, y in zip(*(server.command("COMMAND", "INFO", *names) for server in (ours, theirs))):
        assert sorted(x.pop(6)) == sorted(y.pop(6)) and x == y, (x, y)


def data_go_from(first, second):
    """By a full sync, by the stream, and by a log with its base."""
    def write():
        for key in keys:
            draws = Round(random.Random(random.random()), [key])
            c.pipeline([encoded(draws.write()) for _ in range(60)])

    def assert_same(copy):
        for key in keys:
            for words in ["ARSCAN", key, 0, END - 1], ["ARNEXT", key]:
                assert copy.command(*words) == c.command(*words), words

    keys = ["k%d" % i for i in range(12)]
    with first(*LOGS) as primary, primary.connect() as c:
        write()
        c.command("BGREWRITEAOF")
        harness.wait_for("the rewrite", lambda: {"0"} == {
            primary.info("persistence")["aof_rewrite_" + n] for n in ("in_progress", "scheduled")})
        with second("--replicaof", "127.0.0.1", primary.port) as replica:
            for _ in range(2):
                write()
                assert c.command("WAIT", 1, 60000) == 1
                assert_same(replica)
            assert primary.info("stats")["sync_full"] == "1"
        reader = second(*LOGS)
        shutil.copytree(primary.dir + "/appendonlydir", reader.dir + "/appendonlydir")
        with reader:
            assert_same(reader)


def skipped_arrays_arrive_whole(*setting):
    """After an upgrade, the first write costs one full sync. Later ones cost none."""
    def full_syncs():
        mark = b"%d" % c.command("INCR", "mark")
        harness.wait_for("the replica follows", lambda: replica.command("GET", "mark") == mark)
        return int(primary.info("stats")["sync_full"])

    older = released.program(released.commits()["0.9.0"])
    with redis("--repl-diskless-sync-delay", 0) as primary, primary.connect() as c, \
            successor.Upgradable("--replicaof", "127.0.0.1", primary.port, *setting,
                                 program=older) as replica:
        c.command("ARINSERT", "k", "a", "b")
        # An upgrade before the end of a full sync would repeat it.
        harness.wait_for("the link",
                         lambda: replica.info("replication")["master_link_status"] == "up")
        assert full_syncs() == 1
        replica.take_region(harness.KVSTASH)
        assert full_syncs() == 1
        c.command("CONFIG", "SET", "repl-diskless-sync-delay", 600)
        c.command("ARSET", "k", 1, "b")
        replica.says("may have skipped")
        assert replica.command("EXISTS", "k") == 0  # no reader sees a part of it
        c.command("CONFIG", "SET", "repl-diskless-sync-delay", 0)
        for value in "cd":
            c.pipeline([["MULTI"], ["ARINSERT", "k", value], ["INCR", "n"], ["EXEC"]])
            assert full_syncs() == 2
        assert replica.command("ARGETRANGE", "k", 0, 3) == [b"a", b"b", b"c", b"d"]
        assert replica.command("GET", "n") == b"2"


def a_new_replica_needs_no_second_sync():
    with redis("--repl-diskless-sync-delay", 0) as primary, \
            kvstash("--replicaof", "127.0.0.1", primary.port, "--rdb-skip-unknown", "yes") as new:
        for write in ("SET", "s", 1), ("ARSET", "k", 0, 1):
            primary.command(*write)
            harness.wait_for("the key arrives", lambda w=write: new.command("EXISTS", w[1]) == 1)
        assert primary.info("stats")["sync_full"] == "1"


def main():
    if not REDIS88:
        raise harness.Skip("REDIS88 does not name a redis-server 8.8")
    with kvstash() as ours, redis() as theirs:
        for case in rows_agree, replies_agree, longest_range_agrees, events_agree:
            harness.case(case, ours, theirs)
    harness.case(data_go_from, kvstash, redis)
    harness.case(data_go_from, redis, kvstash)
    harness.case(skipped_arrays_arrive_whole, "--rdb-skip-modules", "array")
    harness.case(skipped_arrays_arrive_whole, "--rdb-skip-unknown", "yes")
    harness.case(a_new_replica_needs_no_second_sync)


harness.run(main)
