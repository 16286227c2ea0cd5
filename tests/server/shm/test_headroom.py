#!/usr/bin/python3
"""A full region keeps headroom: what a server holds, it can save, load, replicate and delete, for
every shape of value. A cache evicts in proportion to a write. Arguments select cases."""
import contextlib
import itertools
import os
import random
import resource
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_pair  # noqa: E402
from replica_group import freeze  # noqa: E402

MIB = 1 << 20
REGION = 32 * MIB
LOG = ("--appendonly", "yes", "--appendfsync", "no", "--auto-aof-rewrite-percentage", "0")
CACHE = ("--maxmemory-policy", "allkeys-lru")
NOISE = random.Random(1).randbytes(20000).hex().encode()


class Whole(harness.Kvstash):
    """No limit stops its clients before the headroom, as when fragmentation fills a region."""

    def __init__(self, *options, **more):
        super().__init__(*harness.WHOLE_REGION, *options, **more)


def members(count, size):
    return [b"%d:" % i + NOISE[:size] for i in range(count)]


def pairs(count, size):
    return [word for pair in enumerate(members(count, size)) for word in pair]


# Each stores blocks of other sizes, in another structure.
SHAPES = [("SET", NOISE[:2500]), ("SET", NOISE[:11000]), ("RPUSH", *members(6, 900)),
          ("HSET", *pairs(6, 600)), ("RPUSH", NOISE[:10000]), ("ZADD", *pairs(5, 800)),
          ("XADD", "1-1", "f", NOISE[:3500]), ("SADD", *members(4, 1300)),
          ("XADD", "1-1", "f", NOISE[:13000]), ("HSET", *pairs(40, 60)),
          ("JSON.SET", "$", b'["%s"]' % b'","'.join(members(30, 300)))]


def number(server, field):
    return int(server.info("everything")[field])


def fill(c, prefix, shape, batch=100, replicas=0):
    """Stores shape() under new keys until nine in ten are refused; returns the stored keys. It
    waits for the replicas after each batch, because a small region's stream has no room for a
    burst (see unpaced_burst)."""
    stored = []
    for first in itertools.count(0, batch):
        keys = ["%s:%d" % (prefix, first + i) for i in range(batch)]
        replies = c.pipeline([(s[0], key, *s[1:]) for key in keys for s in [shape()]])
        assert not replicas or c.command("WAIT", replicas, 30000) == replicas
        errors = [r for r in replies if isinstance(r, harness.Error)]
        assert all(e.text.startswith("OOM") for e in errors), errors[0]
        stored += [key for key, r in zip(keys, replies) if not isinstance(r, harness.Error)]
        if len(errors) > 0.9 * batch:
            return stored


def write(c, prefix, count, size, replicas=0):
    for first in range(0, count, 100):
        replies = c.pipeline([("SET", "%s:%d" % (prefix, i), NOISE[:size])
                              for i in range(first, min(first + 100, count))])
        assert set(replies) == {"OK"}, set(replies)
        assert not replicas or c.command("WAIT", replicas, 30000) == replicas


def follow(replica, primary):
    assert replica.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
    harness.wait_for("the link", lambda: replica.info("replication")["master_link_status"] == "up")


def has_followed(replica, primary, c):
    assert c.command("WAIT", 1, 30000) == 1
    harness.wait_for("equal data", lambda: replica.command("DEBUG", "DIGEST") ==
                     primary.command("DEBUG", "DIGEST"))
    assert (number(primary, "sync_full"), number(primary, "sync_partial_ok")) == (1, 0)


def loads_again(server):
    """From its log, and from a snapshot."""
    digest = server.command("DEBUG", "DIGEST")
    server.stop()
    server.start()
    harness.wait_for("the load", lambda: number(server, "loading") == 0)
    assert server.command("DEBUG", "DIGEST") == digest
    assert server.command("DEBUG", "RELOAD") == "OK"
    assert server.command("DEBUG", "DIGEST") == digest


def shapes_replace_each_other():
    """The few survivors of each shape lie in many spans, unless they are moved."""
    with Whole(*LOG, region_size=REGION) as server:
        with Whole(region_size=REGION) as replica, server.connect() as c:
            follow(replica, server)
            keys = []
            for turn, shape in enumerate(SHAPES):
                doomed = [key for i, key in enumerate(keys) if i % 16]
                assert c.command("DEL", "absent", *doomed) == len(doomed)
                keys = fill(c, turn, lambda: shape, replicas=1)
                idle = number(server, "allocator_frag_bytes")
                assert idle < REGION / 5, (turn, idle)
            has_followed(replica, server, c)
        loads_again(server)


def mixed_sizes():
    """The primary fills the last span of each size, and copies spread differently over shards."""
    chance = random.Random(2)
    with Whole(*LOG, region_size=REGION) as server:
        with Whole(region_size=REGION) as replica, server.connect() as c:
            follow(replica, server)
            fill(c, "k", lambda: ("SET", NOISE[:int(chance.lognormvariate(7, 1.2))]), replicas=1)
            has_followed(replica, server, c)
        loads_again(server)


def unpaced_burst():
    """The client never waits for the replica. When the region stops it, the worker's log ring may
    still hold 4 MB. A headroom of 6 MB takes these, however late the replica reads them."""
    with Whole(workers=1, region_size=96 * MIB) as server, server.connect() as c:
        with Whole(region_size=96 * MIB) as replica:
            follow(replica, server)
            assert len(fill(c, "k", lambda: ("SET", NOISE[:8000]))) * 8000 > 64 * MIB
            has_followed(replica, server, c)


def a_full_sync_just_after_a_start():
    """A new replicator keeps its stream for ten seconds, in case that it has replicas itself."""
    with Whole(workers=1, region_size=96 * MIB) as server, server.connect() as c:
        with Whole(region_size=48 * MIB) as replica:
            assert c.command("CONFIG", "SET", "repl-backlog-size", "16kb") == "OK"
            follow(replica, server)
            os.kill(replica_pair.replicator(replica), signal.SIGKILL)
            for _ in range(20):
                write(c, "passing", 150, 8000)
                assert c.command("WAIT", 1, 30000) == 1
            freeze(replica, signal.SIGSTOP)
            assert c.command("CLIENT", "KILL", "TYPE", "replica") == 1
            assert c.command("DEBUG", "CHANGE-REPL-ID") == "OK"
            write(c, "k", 3600, 8000)
            freeze(replica, signal.SIGCONT)
            assert c.command("WAIT", 1, 60000) == 1
            assert "out of memory" not in replica.read_log()


def one_large_set():
    """Its index is outgrown again and again while it loads."""
    with Whole(*LOG, region_size=24 * MIB) as server:
        with server.connect() as c:
            for first in itertools.count(0, 2000):
                if c.command("SADD", "s", *range(first, first + 2000)) != 2000:
                    break
        loads_again(server)


def large_keys_in_turns():
    """No two fit together, but loaders that share the log would hold several at once."""
    with Whole(*LOG, region_size=24 * MIB) as server:
        with server.connect() as c:
            for key in range(6):
                c.command("DEL", key - 1)
                while isinstance(c.command("APPEND", key, NOISE), int):
                    pass
        loads_again(server)


def sparse_bitmaps():
    """Their zeros take no memory, and would not fit."""
    with Whole(*LOG, region_size=24 * MIB) as server:
        for key, length in enumerate([8192, 16383, 20000] + [5 * MIB] * 5):
            assert server.command("SETBIT", key, 8 * length, key % 2) == 0
            if key % 3:
                assert server.command("SETRANGE", key, 8190, "abc") == length + 1
        loads_again(server)


def add_members(c, key, count):
    for first in range(0, count, 1000):
        assert c.command("SADD", key, *("%024dx" % (first + i) for i in range(1000))) == 1000


def lose_last_expiry(server, key):
    assert server.command("SADDEX", key, "PX", 1, "MEMBERS", 1, "guest") == 1
    harness.wait_for("the sweep", lambda: "subexpiry=1" not in server.info("keyspace")["db0"])


def results_of_a_set_without_expiries_load_again():
    """The log has only an SREM, which does not tell that it has removed the last expiry."""
    for command, other in ("SUNIONSTORE", "none"), ("SDIFFSTORE", "none"), ("SINTERSTORE", "set"):
        with Whole(*LOG, region_size=REGION) as server, server.connect() as c:
            add_members(c, "set", 10000)
            lose_last_expiry(server, "set")
            for key in itertools.count():
                if c.command(command, key, "set", other) != 10000:
                    break
            assert key > 30 and c.command("DEL", 0, 1) == 2
            loads_again(server)


def later_expiries_load_again():
    """The sets have none at the rewrite. A loader that packed them would have to copy them all."""
    with Whole(*LOG, region_size=2 * REGION) as server, server.connect() as c:
        for key, count in enumerate([100000] + [5000] * 40):
            assert c.command("SADDEX", key, "EX", 3600, "MEMBERS", 1, "guest") == 1
            add_members(c, key, count)
            assert c.command("SPEXPIRE", key, 1, "MEMBERS", 1, "guest") == [1]
        harness.wait_for("the sweep", lambda: "subexpiry=" not in server.info("keyspace")["db0"]
                         .replace("subexpiry=0", ""))
        assert c.command("DEL", *fill(c, "k", lambda: SHAPES[0])[-800:]) == 800
        c.command("BGREWRITEAOF")
        harness.wait_for("the rewrite", lambda: number(server, "aof_rewrites") > 0
                         and number(server, "aof_rewrite_in_progress") == 0)
        guests = [("SADDEX", key, "EX", 3600, "MEMBERS", 1, "guest") for key in range(41)]
        assert c.pipeline([("MULTI",), *guests, ("EXEC",)])[-1] == [1] * 41
        loads_again(server)


def stalled_replica():
    """It reads nothing. It neither empties the cache nor stops it."""
    with Whole(*CACHE, region_size=REGION) as server:
        with server.connect() as c, server.connect() as stalled:
            stalled.send("PSYNC", "?", "-1")
            harness.wait_for("its copy", lambda: number(server, "sync_full") == 1)
            write(c, "k", 6000, 8000)
            assert c.command("DBSIZE") * 8000 > REGION / 4


def one_del_for_all():
    with Whole(region_size=REGION) as server, server.connect() as c:
        keys = fill(c, "k", lambda: ("SET", NOISE[:300]), 1000)
        assert c.command("DEL", *keys) == len(keys)


def save(server):
    assert server.command("BGSAVE") == "Background saving started"
    harness.wait_for("the snapshot", lambda: number(server, "rdb_bgsave_in_progress") == 0)
    assert server.info("persistence")["rdb_last_bgsave_status"] == "ok"


def changes_leave_room_for_a_snapshot():
    """RENAME is not refused in a full server, and goes on into the headroom. MOVE then finds
    blocks, but needs spans for the indexes of other databases. A snapshot needs a span in each
    shard, and a block for each large value. By default a region of 256 MB has 64 shards."""
    for size in 24 * MIB, 64 * MIB:
        with Whole("--shards", 64, region_size=size) as server, server.connect() as c:
            write(c, "large", 2 * size // MIB, 9000)
            keys = fill(c, "k", lambda: ("SET", NOISE[:500]))
            assert any(c.command("RENAME", key, key + "y" * 3000) != "OK" for key in keys)
            replies = c.pipeline([("MOVE", key, 1 + i % 15) for i, key in enumerate(keys[-2000:])])
            assert all(reply in (0, 1) or reply.text.startswith("OOM") for reply in replies)
            save(server)


def clients_leave_room_for_a_snapshot():
    """They connect until the server refuses them, and their records stay after they have left."""
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with Whole(region_size=REGION) as server, server.connect() as c:
        write(c, "large", 50, 9000)
        keys = fill(c, "k", lambda: ("SET", NOISE[:500]))
        for balance in c.command("CONFIG", "GET", "worker-balance")[1], "even":
            assert c.command("CONFIG", "SET", "worker-balance", balance) == "OK"
            with contextlib.ExitStack() as crowd:
                served = 0
                for _ in range(3500):
                    with contextlib.suppress(ConnectionError, EOFError):
                        other = crowd.enter_context(server.connect(greets=False))
                        served += other.command("PING") == "PONG"
                assert 1000 < served < 3500, served
                assert c.command("SAVE") == "OK"
            server.wait_alone(c)
        assert c.command("DEL", *keys[:100]) == 100


def expiries_in_a_full_region_load_again():
    """EXPIRE moves keys into larger blocks, and uses up the headroom. A file mixes both sizes."""
    with Whole(region_size=64 * MIB) as server:
        with server.connect() as c:
            keys = fill(c, "key", lambda: ("SET", NOISE[:105]), batch=2000)
            batches = (c.pipeline([("EXPIRE", key, 9999) for key in keys[first:first + 2000]])
                       for first in range(100000, len(keys), 2000))
            assert any(sum(reply != 1 for reply in replies) > 1000 for replies in batches)
        save(server)
        server.stop()
        server.start()
        assert server.command("DBSIZE") == len(keys)
        save(server)


PLAIN, SMALL, HASH = ("SET", NOISE[:500]), ("SET", NOISE[:105]), ("HSET", *pairs(9, 9))
STREAM = [("XADD", "s", "%d-*" % (1 + n // 4), "f", 1) for n in range(60000)]
STREAM += [("XGROUP", "CREATE", "s", "g", 0), "XREADGROUP GROUP g c COUNT 1 STREAMS s >".split()]
VECTORS = [("VADD", "v", "VALUES", 2, 1, n, n) for n in range(3000)]
LONG_NAME = "{key}" + "y" * 200
# What is stored first, what fills the region, and what is sent for each of those keys.
ENLARGING = (
    ([], SMALL, "EXPIRE {key} 9999"), ([], SMALL, "GETEX {key} EX 9999"),
    ([], PLAIN, "RENAME {key} {key}" + "y" * 900),
    ([], HASH, "HEXPIRE {key} 9999 FIELDS 5 0 1 2 3 4"),
    ([], HASH, "HGETEX {key} EX 9999 FIELDS 5 0 1 2 3 4"),
    ([], ("JSON.SET", "$", str([0] * 200)), "JSON.NUMINCRBY {key} $[*] 0.1234567"),
    ([], ("ARSET", 0, *[1] * 200), "ARDEL {key} 1"),
    ([], ("XADD", "1-1", "f", 1), "XCFGSET {key} IDMP-MAXSIZE 9"),
    ([], ("TS.CREATE",), "TS.CREATERULE key:{even} key:{odd} AGGREGATION avg 9"),
    (VECTORS, PLAIN, 'VSETATTR v {n} {{"a":"%s"}}' % ("y" * 1500)),
    (STREAM, PLAIN, "XREADGROUP GROUP g {key} COUNT 9 STREAMS s >"),
    (STREAM, PLAIN, "XCLAIM s g c 0 {n}-0 {n}-1 {n}-2 {n}-3 FORCE JUSTID"),
    (STREAM, PLAIN, "XCLAIM s g %s 0 1-0 JUSTID" % LONG_NAME),
    (STREAM, PLAIN, "XAUTOCLAIM s g %s 0 0 JUSTID" % LONG_NAME),
    (STREAM, PLAIN, "XNACK s g FAIL IDS 4 {n}-0 {n}-1 {n}-2 {n}-3 FORCE"))
# Other cases have these, or they share their code with one above.
ENLARGING_TOO = """expireat pexpire pexpireat renamenx move smove hexpireat hpexpire hpexpireat
    json.nummultby json.numpowby ardelrange""".split()
# These remove, or replace by something of the same size.
NOT_ENLARGING = """blmpop blpop brpop bzmpop bzpopmax bzpopmin cf.compact cf.del del delex delifeq
    flushall flushdb ft.aliasdel ft.aliasdelifx _ft._aliasdelifx ft._aliasdelifx ft.dictdel ft.drop
    ft.dropindex _ft._dropindexifx ft._dropindexifx ft.sugdel function|delete function|flush getdel
    hdel hgetdel hpersist json.arrpop json.arrtrim json.clear json.del json.forget json.toggle lmpop
    lpop lrem ltrim migrate persist rpop spersist spop srem swapdb ts.del ts.deleterule unlink vrem
    xack xackdel xdel xdelex xgroup|delconsumer xgroup|destroy xgroup|setid xtrim zmpop zpopmax
    zpopmin zrem zremrangebylex zremrangebyrank zremrangebyscore arseek cluster|flushslot""".split()


def each_write_without_denyoom_is_judged():
    """A new one that can enlarge the data needs room_command_limit_growth, and a row above. The
    subcommands of KVSTASH are for servers and tools."""
    with Whole() as server:
        rows = [row for top in server.command("COMMAND") for row in (top, *top[9])]
    names = {row[0].decode() for row in rows if "write" in row[2] and "denyoom" not in row[2]}
    names -= {change.split()[0].lower() for _, _, change in ENLARGING}
    unknown = names - {*ENLARGING_TOO, *NOT_ENLARGING}
    assert names and all(name.startswith("kvstash|") for name in unknown), unknown


def changes_leave_room_for_a_load():
    """None of these counts as a write that needs memory, and each can enlarge the data. A load
    takes up to two spans more for each shard. The next snapshot may then lack its own span for
    each shard (docs/details/gaps.md)."""
    for first, store, change in ENLARGING:
        with Whole("--shards", 16, region_size=24 * MIB) as server:
            with server.connect() as c:
                assert not any(isinstance(reply, harness.Error) for reply in c.pipeline(first))
                keys = fill(c, "key", lambda store=store: store, batch=500)
                replies = c.pipeline([change.format(key=key, n=n, even=n & ~1, odd=n | 1).split()
                                      for n, key in enumerate(keys)])
                assert any(isinstance(reply, harness.Error) and reply.text.startswith("OOM")
                           for reply in replies), change
            assert number(server, "region_free_bytes") >= 32 * 32768, change
            save(server)
            server.stop()
            server.start()
            assert server.command("DBSIZE") >= len(keys)


def a_new_consumer_drains_a_full_region():
    """The former one has read without XACK until it got -OOM."""
    with Whole(region_size=REGION) as server, server.connect() as c:
        assert c.command("XGROUP", "CREATE", "q", "g", "$", "MKSTREAM") == "OK"
        while isinstance(c.pipeline([("XADD", "q", "*", "f", NOISE[:100])] * 1000)[-1], bytes):
            pass
        for count in 500, 10:
            while isinstance(
                c.command("XREADGROUP", "GROUP", "g", "old", "COUNT", count, "STREAMS", "q", ">"),
                list,
            ):
                pass
        for name in range(3):
            reply = c.command("XAUTOCLAIM", "q", "g", name, 0, 0, "COUNT", 2000, "JUSTID")
            assert isinstance(reply, list) and len(reply[1]) == 2000, reply


def a_journal_leaves_room_for_an_expiry():
    """The journal of the deletion takes most of the headroom, but holds no data."""
    with Whole(region_size=REGION) as server, server.connect() as c:
        keys = fill(c, "key", lambda: ("SET", NOISE[:105]), batch=2000)
        requests = ("MULTI",), ("DEL", *keys[:80000]), ("EXPIRE", keys[90000], 999), ("EXEC",)
        assert c.pipeline(requests)[-1] == [80000, 1]


def replaced_results_load_again():
    """Each of these short commands needs the memory that the one before has unlinked, although the
    free fifth of the region gives a loader no reason to compact."""
    for request in "ZUNIONSTORE b 1 a", "COPY a b REPLACE", "ZRANGESTORE b a 0 -1":
        with Whole(*LOG, region_size=96 * MIB) as server:
            with server.connect() as c:
                for batch in range(40):
                    names = [b"%d:" % batch + name for name in members(100, 5000)]
                    c.command("ZADD", "a", *(word for name in names for word in (batch, name)))
                for _ in range(6):
                    assert c.command(*request.split()) in (1, 4000)
            server.stop()
            server.start()
            assert server.command("ZCARD", "b") == 4000


def first_expiries_leave_room_for_a_snapshot():
    """Each makes a set of integers eight times as large, mostly by an index."""
    for request in "SEXPIRE {0} 999 MEMBERS 1 100000", "SMOVE timed {0} {0}":
        with Whole("--maxmemory", "40mb", region_size=64 * MIB) as server:
            with server.connect() as c:
                assert c.command("SADD", "first", *range(100000, 100500)) == 500
                assert c.command("SADDEX", "timed", "EX", 999, "MEMBERS", 3400, *range(3400))
                assert c.pipeline([("COPY", "first", n) for n in range(3400)]) == [1] * 3400
                replies = (c.command(*request.format(n).split()) for n in range(3400))
                assert next(r for r in replies if r not in ([1], 1)).text.startswith("OOM")
            assert int(server.info("memory")["used_memory"]) < 44 * MIB
            save(server)


def an_impossible_first_expiry_spares_a_cache():
    with Whole(region_size=32 * MIB) as server, server.connect() as c:
        for first in range(10**7, 10**7 + 600000, 5000):
            assert c.command("SADD", "large", *range(first, first + 5000)) == 5000
        assert c.pipeline([("SET", n, bytes(2000)) for n in range(100)]) == ["OK"] * 100
        assert c.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru") == "OK"
        assert c.command("SADDEX", "large", "EX", 100, "MEMBERS", 1, "new").text.startswith("OOM")
        assert c.command("DBSIZE") == 101


def refused_writes_spare_the_snapshot():
    with Whole(region_size=REGION) as server, server.connect() as c:
        keys = fill(c, "k", lambda: SHAPES[0])

        def change(other, turn):
            other.pipeline([("SETRANGE", key, 0, turn) for key in keys[turn % 50::50]] +
                           [("SET", turn, NOISE)])
        with harness.Beside(server, change):
            save(server)
            save(server)


def keys_at_rest(c):
    """After a burst the housekeeper evicts for a while, until the region has its headroom again."""
    counts = []

    def rests():
        time.sleep(0.25)  # to show that nothing happens
        counts.append(c.command("DBSIZE"))
        return counts[-4:] == [counts[-1]] * 4

    harness.wait_for("the end of eviction", rests)
    return counts[-1]


def busy_cache():
    with Whole(*CACHE, region_size=REGION) as server, server.connect() as c:
        write(c, "old", 30000, 1000)
        before = keys_at_rest(c)
        for size in 60, 5000, 40000:
            write(c, "size%d" % size, 1, size)
        assert 0.98 * before < c.command("DBSIZE") < 30000
        with Whole(*CACHE, region_size=REGION) as replica:
            with harness.Beside(server, lambda other, turn: write(other, turn, 1, 700)):
                save(server)
                follow(replica, server)
            write(c, "new", 10000, 3000, replicas=1)
            for key in range(3):  # about as large as the headroom
                assert c.command("WAIT", 1, 30000) == 1
                assert c.command("SET", key, NOISE * 50) == "OK"
            has_followed(replica, server, c)


def indexed_cache():
    with Whole(*CACHE, region_size=24 * MIB) as server, server.connect() as c:
        assert c.command("FT.CREATE", "i", "SCHEMA", "t", "TAG") == "OK"
        for first in range(0, 50000, 100):
            replies = c.pipeline([("HSET", i, "t", b"%d" % i + NOISE[:60], "a", NOISE[:60],
                                   "b", NOISE[:200]) for i in range(first, first + 100)])
            assert set(replies) == {3}, set(replies)
        found, keys = c.pipeline([["MULTI"], "FT.SEARCH i * LIMIT 0 0 TIMEOUT 0".split(),
                                  ["DBSIZE"], ["EXEC"]])[-1]
        assert found == [keys] and 5000 < keys < 50000, (found, keys)


def index_keeps_its_room():
    """Clients write while a load's index, which is far larger than the headroom, is rebuilt."""
    chance = random.Random(3)
    with Whole(region_size=REGION) as server, server.connect() as c:
        def is_indexed():
            return number(server, "search_indexing") == 0 and c.command(
                *"FT.SEARCH i * LIMIT 0 0 TIMEOUT 0".split()) == [1000]

        assert c.command("FT.CREATE", "i", "SCHEMA", "t", "TAG") == "OK"
        for first in range(0, 1000, 100):
            c.pipeline([("HSET", i, "t", chance.randbytes(800).hex(",", 100))
                        for i in range(first, first + 100)])
        harness.wait_for("the index", is_indexed)
        fill(c, "old", lambda: SHAPES[1])
        assert c.command("DEBUG", "RELOAD") == "OK"
        fill(c, "new", lambda: SHAPES[1])
        harness.wait_for("the rebuilt index", is_indexed)


def main():
    for case in (shapes_replace_each_other, mixed_sizes, one_large_set, large_keys_in_turns,
                 stalled_replica, one_del_for_all, refused_writes_spare_the_snapshot, busy_cache,
                 indexed_cache, sparse_bitmaps, index_keeps_its_room,
                 changes_leave_room_for_a_snapshot, first_expiries_leave_room_for_a_snapshot,
                 an_impossible_first_expiry_spares_a_cache, unpaced_burst,
                 a_full_sync_just_after_a_start, clients_leave_room_for_a_snapshot,
                 expiries_in_a_full_region_load_again, replaced_results_load_again,
                 results_of_a_set_without_expiries_load_again, later_expiries_load_again,
                 each_write_without_denyoom_is_judged, a_new_consumer_drains_a_full_region,
                 changes_leave_room_for_a_load, a_journal_leaves_room_for_an_expiry):
        if case.__name__ in sys.argv or len(sys.argv) == 1:
            case()


harness.run(main)
