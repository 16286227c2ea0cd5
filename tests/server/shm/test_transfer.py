#!/usr/bin/python3
"""RENAME to another shard leaves a large value's blocks where they are, on replicas and in loaders
too. So it does not take the time of a copy, and needs room for one only if it is logged.

The values have a mark in each element. A copy shows as marks at new places of the region's file.
"""
import contextlib
import json
import os
import random
import re
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_pair  # noqa: E402

MB = 1 << 20
MARK = b"~mark~"
ELEMENTS = 12000  # enough for an offload worker
NAMES = ["name:%d" % i for i in range(4)]
FILL = b"." * 100
LONG = (MARK + FILL) * 120  # a blob with an index


def marked(i):
    return MARK + b"%d" % i * 6


def elements(words):
    return [word for i in range(ELEMENTS) for word in words(i)]


def hash_of(key):
    return [("HSET", key, *elements(lambda i: (i, marked(i))), LONG, 1, "long", LONG)]


def zset_of(key):
    return [("ZADD", key, *elements(lambda i: (i // 3, marked(i))), 5, LONG)]


def stream_of(key):
    return [("XADD", key, i + 1, "f", marked(i) + FILL * 9 if i % 99 else LONG) for i in range(500)]


# For each kind of value: what makes it, and what changes it afterwards.
KINDS = {
    "hash": (hash_of, ("HDEL", *range(0, ELEMENTS, 2), LONG)),
    "fields that expire": (lambda key: [*hash_of(key), ("HEXPIRE", key, 9999, "FIELDS", 2, 1, 2)],
                           ("HPEXPIREAT", 1, "FIELDS", 2, 2, 3)),
    "fields of all sizes": (
        lambda key: [("HSET", key, *(w for i in range(900) for w in (i, MARK + FILL * (i % 50))))],
        ("HDEL", *range(0, 900, 2))),
    "zset": (zset_of, ("ZREMRANGEBYRANK", 100, 7000)),
    "set": (lambda key: [("SADD", key, *elements(lambda i: [marked(i)]), LONG)],
            ("SREM", *map(marked, range(0, ELEMENTS, 2)), LONG)),
    "members that expire": (
        lambda key: [("SADD", key, *elements(lambda i: [marked(i)]), LONG),
                     ("SEXPIRE", key, 9999, "MEMBERS", 2, marked(1), LONG)],
        ("SPEXPIREAT", 1, "MEMBERS", 2, marked(2), LONG)),
    "list": (lambda key: [("RPUSH", key, LONG, *elements(lambda i: [marked(i)]))],
             ("LTRIM", 3000, 9000)),
    "stream": (stream_of, ("XTRIM", "MAXLEN", 200)),
    "string": (lambda key: [("SET", key, LONG * 50), ("SETRANGE", key, 9 * MB, LONG)],
               ("SETRANGE", 5 * MB, "x")),
    "json": (lambda key: [("JSON.SET", key, "$", json.dumps(
        {str(i): marked(i).decode() for i in range(ELEMENTS)}).encode())],
             ("JSON.DEL", "$.7")),
}


def must(c, *commands):
    replies = c.pipeline(commands)
    errors = [reply for reply in replies if isinstance(reply, harness.Error)]
    assert not errors, errors[0]
    return replies[-1]


def mark(kind):
    return b"~mrk%d~" % list(KINDS).index(kind)


def own(kind, command):
    """The command with the mark that only this kind of value has."""
    return [word.replace(MARK, mark(kind)) if isinstance(word, bytes) else word for word in command]


def places(server, text):
    """Of the text in the parts of the region that have memory."""
    found, at = set(), 0
    with open(server.region, "rb") as f:
        while True:
            try:
                begin = os.lseek(f.fileno(), at, os.SEEK_DATA)
            except OSError:  # only a hole follows
                return found
            at = os.lseek(f.fileno(), begin, os.SEEK_HOLE)
            data = os.pread(f.fileno(), at - begin, begin)
            found.update(begin + match.start() for match in re.finditer(text, data))


def renames(first):
    return [("RENAME", old, new) for old, new in zip([first, *NAMES], NAMES)]


def keeps_blocks(primary, replica, c, kind):
    """Small keys share some of the value's spans, so each RENAME also copies some blocks. And the
    housekeeper may move them all once. Copies would move them all nearly every time."""
    def look():
        replica_pair.wait_for_all(replica, primary)
        return places(primary, mark(kind)), places(replica, mark(kind))

    must(c, *(own(kind, command) for command in KINDS[kind][0]("built")),
         ("PEXPIRE", "built", 10**9))
    marks = c.command("DUMP", "built").count(mark(kind))
    digest = c.command("DEBUG", "DIGEST-VALUE", "built")
    before, moved = look(), [0, 0]
    for rename in [*renames("built"), ("RENAME", NAMES[-1], kind)]:
        must(c, rename)
        after = look()
        moved = [n + len(new - old) for n, new, old in zip(moved, after, before)]
        before = after
    assert max(moved) < 2 * marks, "%s: %d marks, %s moves" % (kind, marks, moved)
    assert c.command("DEBUG", "DIGEST-VALUE", kind) == digest
    assert c.command("PTTL", kind) > 0


def change_and_delete(primary, replica, c):
    for kind, (_, (name, *words)) in KINDS.items():
        must(c, own(kind, (name, kind, *words)), *renames(kind), ("RENAME", NAMES[-1], kind))
    agree(primary, replica)
    assert c.command("DEL", *KINDS) == len(KINDS)


def agree(primary, replica):
    replica_pair.wait_for_all(replica, primary)
    assert primary.command("DEBUG", "DIGEST") == replica.command("DEBUG", "DIGEST")
    primary.check_region()
    replica.check_region()


def in_one_transaction(c):
    """The spans are old, or the transaction's own; they go several times, fall empty, or return."""
    def script(commands, end=""):
        calls = ("redis.call('%s')" % "','".join(map(str, command)) for command in commands)
        return "EVAL", "#!lua flags=rollback-on-error\n" + " ".join(calls) + end, 0

    must(c, *zset_of("old"), ("SET", "bits", LONG * 50))
    value, digest = c.command("DEBUG", "DIGEST-VALUE", "old"), c.command("DEBUG", "DIGEST")
    steps = [("COPY", "old", "own"), *renames("own"), *renames("old"), ("RENAME", NAMES[-1], "old"),
             ("BITOP", "NOT", "own", "bits"), *renames("own"), ("DEL", NAMES[-1])]
    failing = script([*steps, *renames("bits")], " redis.call('RENAME', 'absent', 'x')")
    assert "no such key" in c.command(*failing).text
    assert c.command("DEBUG", "DIGEST") == digest
    must(c, ("DEBUG", "CHECK-REGION"), script(steps), ("DEBUG", "CHECK-REGION"))
    assert c.command("DEBUG", "DIGEST") == digest
    replies = must(c, ("MULTI",), *steps, *renames("old"), ("EXEC",))
    assert not any(isinstance(reply, harness.Error) for reply in replies), replies
    assert c.command("DEBUG", "DIGEST-VALUE", NAMES[-1]) == value
    must(c, ("DEBUG", "CHECK-REGION"), ("ZREMRANGEBYRANK", NAMES[-1], 0, -2),
         ("DEL", NAMES[-1], "bits"))


def beside_writers(primary, c):
    """Others allocate in the value's spans, which have holes, while an offload worker plans."""
    def write(other, turn):
        must(other, *(("HSET", "neighbour:%d" % random.randrange(40), turn % 999, "x" * 70,
                       "n%d" % turn, "y" * 30) for _ in range(40)))

    count = 4 * ELEMENTS
    must(c, ("HSET", "holes", *(w for i in range(count) for w in (i, "z" * 30))),
         ("HDEL", "holes", *range(0, count, 50)))
    digest = c.command("DEBUG", "DIGEST-VALUE", "holes")
    with harness.Beside(primary, write):
        for _ in range(5):
            must(c, *renames("holes"), ("RENAME", NAMES[-1], "holes"))
    assert c.command("DEBUG", "DIGEST-VALUE", "holes") == digest


def beside_a_snapshot(primary, c):
    """The snapshot needs one value, which is copied, and not the other."""
    must(c, *zset_of("old"))
    digest = c.command("DEBUG", "DIGEST")
    must(c, ("CONFIG", "SET", "rdb-key-save-delay", 50000), ("BGSAVE",), *renames("old"),
         ("ZPOPMIN", NAMES[-1], 99), *hash_of("new"), *renames("new"), ("DEBUG", "CHECK-REGION"),
         ("CONFIG", "SET", "rdb-key-save-delay", 0))
    harness.wait_for("the save ends",
                     lambda: primary.info("persistence")["rdb_bgsave_in_progress"] == "0")
    assert primary.info("persistence")["rdb_last_bgsave_status"] == "ok"
    must(c, ("DEBUG", "RELOAD", "NOSAVE"))
    assert c.command("DEBUG", "DIGEST") == digest


def with_a_replica():
    options = "--shards", 16, "--rdbcompression", "no", "--redis-version", "8.0.0"
    with harness.Kvstash(*options) as primary, primary.connect() as c, \
            harness.Kvstash(*options, "--replicaof", "127.0.0.1", primary.port) as replica:
        must(c, *(("SET", "small:%d" % i, "x" * (i % 70)) for i in range(400)))
        replica_pair.wait_for_all(replica, primary)
        for number, kind in enumerate(KINDS):
            if number == len(KINDS) // 2:  # the region's check recounts each database's bytes
                must(c, ("CONFIG", "SET", "database-limit", "0 100mb noeviction"))
            harness.case(keeps_blocks, primary, replica, c, kind)
        agree(primary, replica)
        harness.case(change_and_delete, primary, replica, c)
        harness.case(in_one_transaction, c)
        harness.case(beside_writers, primary, c)
        agree(primary, replica)
        harness.case(beside_a_snapshot, primary, c)


@contextlib.contextmanager
def rebuilding(*options):
    """Yields a server with a hash, and what builds another. A third would not fit the region."""
    def batch(key, number):
        return "HSET", key, *(w for i in range(200) for w in (200 * number + i, "x" * 1000))

    def build(key):
        harness.wait_for("the old hash is freed",
                         lambda: server.info("memory")["mem_not_counted_for_evict"] == "0")
        must(c, *(batch(key, number) for number in range(room * 2 // 5)))

    with harness.Kvstash("--shards", 16, *harness.WHOLE_REGION, *options,
                         region_size=48 * MB) as server, server.connect() as c:
        must(c, *(("SET", "small:%d" % i, "x" * 1000) for i in range(500)))
        room = next(n for n in range(999) if c.command(*batch("probe", n)) != 200)
        must(c, ("DEL", "probe"))
        build("catalog")
        yield server, build


def without_room_for_a_copy(policy):
    with rebuilding() as (server, build):
        assert server.command(
            "CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", "99mb") == "OK"
        for name in NAMES[:3]:
            build(name)
            assert server.command("RENAME", name, "catalog") == "OK"
        assert server.info("stats")["evicted_keys"] == "0"


def a_log_needs_room_for_a_copy():
    """Loaders and replicas may have to copy. Only names of one shard pass, so it tries several."""
    with rebuilding("--appendonly", "yes", "--auto-aof-rewrite-percentage", 0) as (server, build):
        for name in NAMES:
            build(name)
            reply = server.command("RENAME", name, "catalog")
            if reply != "OK":
                break
        assert reply != "OK" and reply.text.startswith("OOM "), reply
        assert server.command("DEL", "catalog") == 1
        assert server.command("RENAME", name, "catalog") == "OK"
        digest = server.command("DEBUG", "DIGEST")
        assert server.command("DEBUG", "LOADAOF") == "OK"
        assert server.command("DEBUG", "DIGEST") == digest


def a_transaction_needs_room_for_all_copies():
    """Each value alone has room for a copy."""
    with harness.Kvstash("--shards", 16, "--appendonly", "yes", "--auto-aof-rewrite-percentage", 0,
                         region_size=48 * MB) as server, server.connect() as c:
        values = next(n for n in range(99) if c.command("SET", n, b"x" * MB) != "OK") - 5
        must(c, ("DEL", *range(values, 99)))
        moves = [("RENAME", n, "new:%d" % n) for n in range(values)]
        for commands in moves, [*moves[:4], *(("COPY", n, "copy:%d" % n) for n in range(4, 8))]:
            reply = c.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]
            assert isinstance(reply, harness.Error) and reply.text.startswith("OOM "), reply
        must(c, *moves)


def copies_in_a_log():
    """Parallel loaders free too late for these copies, so one of them loads all again."""
    with harness.Kvstash("--appendonly", "yes", region_size=48 * MB) as server:
        with server.connect() as c:
            must(c, *(("XADD", "k0", "*", "f", "x" * 3000) for _ in range(1000)),
                 ("XGROUP", "CREATE", "k0", "g", 0))
            for i in range(40):
                must(c, ("RENAME", "k%d" % i, "k%d" % (i + 1)))
        digest = server.command("DEBUG", "DIGEST")
        server.stop()
        server.start()
        assert server.command("DEBUG", "DIGEST") == digest
        assert "skipped" not in server.read_log()


def main():
    with_a_replica()
    for policy in "noeviction", "allkeys-lru":
        harness.case(without_room_for_a_copy, policy)
    harness.case(a_log_needs_room_for_a_copy)
    harness.case(a_transaction_needs_room_for_all_copies)
    harness.case(copies_in_a_log)


harness.run(main)
