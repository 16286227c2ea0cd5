#!/usr/bin/python3
"""The target of an atomic slot move evicts its own keys for the copy, and never those that arrive.

The move repeats the source's later writes. They would make an evicted value anew, as a fragment.
"""
import concurrent.futures
import contextlib
import itertools
import os
import shutil
import sys
import threading

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402

KEYS = 4000
BODY = b"v" * 4096
BATCH = 100
MOVED = cluster.slot_of("b")


def tag_of(slot):
    return next(str(n) for n in itertools.count() if cluster.slot_of(str(n)) == slot)


def names(tag):
    return ["{%s}%d" % (tag, n) for n in range(KEYS)]


def fill(node, tag):
    with node.connect() as c:
        for name in names(tag):
            stores = [("HSET", name, "body", BODY), ("EXPIRE", name, 3600)]
            assert c.pipeline(stores) == [1, 1]


@contextlib.contextmanager
def counting(source):
    """Changes one field of each value again and again, until the slot has moved."""
    stop = threading.Event()

    def write():
        keys = itertools.cycle(names("b"))
        with source.connect() as c:
            while not stop.wait(0.001):
                batch = [("HINCRBY", k, "n", 1) for k in itertools.islice(keys, BATCH)]
                errors = [str(r) for r in c.pipeline(batch) if isinstance(r, harness.Error)]
                assert all("MOVED" in e for e in errors), errors

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write)
        try:
            yield
        finally:
            stop.set()
        writer.result()


def count_whole(node):
    with node.connect() as c:
        keys = c.command("CLUSTER", "GETKEYSINSLOT", MOVED, KEYS)
        whole = 0
        for key in keys:
            look = [("MULTI",), ("HSTRLEN", key, "body"), ("TTL", key), ("EXEC",)]
            length, ttl = c.pipeline(look)[-1]
            assert ttl == -2 or (length == len(BODY) and ttl > 0), (key, length, ttl)
            whole += ttl > 0
    return whole


def used(node):
    return int(node.info("memory")["used_memory"])


@contextlib.contextmanager
def pair(policy, own_slot, share):
    """The target is full of its own keys. Its limit has room for `share` times the copy."""
    with cluster_nodes.started(2) as (source, target):
        assert source.ask("CLUSTER", "ADDSLOTSRANGE", 0, MOVED) == "OK"
        assert target.ask("CLUSTER", "ADDSLOTSRANGE", MOVED + 1, cluster.SLOTS - 1) == "OK"
        own = tag_of(own_slot)
        for node, tag in (source, "b"), (target, own):
            harness.wait_for("a write", lambda n=node, t=tag: n.ask("DEL", t) == 0)
        empty = used(target)
        fill(source, "b")
        fill(target, own)
        limit = empty + int(share * (used(target) - empty))
        settings = "maxmemory-policy", policy, "maxmemory", limit
        assert target.command("CONFIG", "SET", *settings) == "OK"
        yield source, target, own, limit


def own_keys_make_room(policy, own_slot):
    """A neighbouring slot is in the same shard of the region."""
    with pair(policy, own_slot, 1.5) as (source, target, own, _):
        with counting(source):
            cluster.import_slots(target, MOVED, MOVED)
        kept = target.command("CLUSTER", "COUNTKEYSINSLOT", own_slot)
        assert count_whole(target) > 0.95 * KEYS and 0 < kept < KEYS, kept
        assert target.command("SET", own, "v") == "OK"


def the_move_pays_for_its_copy():
    """Large values arrive faster than small keys go. The target's clients must not owe the rest."""
    with pair("allkeys-lru", cluster.SLOTS - 1, 1) as (_, target, own, _):
        assert target.command("CONFIG", "SET", "maxmemory", 0) == target.command("FLUSHALL") == "OK"
        for first in range(0, 150 * KEYS, KEYS):
            words = [w for n in range(first, first + KEYS) for w in ("{%s}%d" % (own, n), "v")]
            assert target.command("MSET", *words) == "OK"
        limit, most = used(target), 0
        assert target.command("CONFIG", "SET", "maxmemory", limit) == "OK"
        target.ask("CLUSTER", "MIGRATION", "IMPORT", MOVED, MOVED)

        def has_moved():
            nonlocal most
            most = max(most, used(target))
            return target.command("EXISTS", "b") == 0

        harness.wait_for("the move", has_moved)
        print("%d KB above the limit" % ((most - limit) >> 10))
        assert most < limit + KEYS * len(BODY) // 4


def a_cache_takes_more_than_its_limit(policy, lasting):
    """Both nodes have so many small keys without a time to live: their size counts, not that."""
    with pair(policy, MOVED + 1, 0.5) as (source, target, own, limit):
        small = {tag: ["{%s}small%d" % (tag, n) for n in range(lasting)] for tag in ("b", own)}
        for node, tag in (source, "b"), (target, own):
            with node.connect() as c:
                assert c.pipeline([("SET", key, 1) for key in small[tag]]) == ["OK"] * lasting
        with counting(source):
            cluster.import_slots(target, MOVED, MOVED)
        harness.wait_for("it evicts the new keys", lambda: used(target) <= limit)
        for keys in small.values():
            assert not keys or target.command("DEL", *keys) == lasting
        assert count_whole(target) > 0.2 * KEYS
        assert target.command("SET", own, "v") == "OK"


def a_cache_takes_many_small_keys():
    """Much of their memory is that of the index."""
    with pair("volatile-lru", MOVED + 1, 0.25) as (source, target, own, limit):
        assert source.command("FLUSHALL") == "OK"
        with source.connect() as c:
            for first in range(0, 100 * KEYS, KEYS):
                keys = ("{b}%d" % n for n in range(first, first + KEYS))
                assert set(c.pipeline([("SET", key, 1, "EX", 3600) for key in keys])) == {"OK"}
        cluster.import_slots(target, MOVED, MOVED)
        harness.wait_for("it evicts the new keys", lambda: used(target) <= limit)
        assert target.command("SET", own, "v") == "OK"


def another_target_refuses_what_does_not_fit(count, size):
    """These keys have no time to live, and so would stay for good."""
    with pair("volatile-lru", MOVED + 1, 0.5) as (source, target, own, _):
        lasting = ["{b}lasting%d" % n for n in range(count)]
        with source.connect() as c:
            for first in range(0, count, BATCH):
                stores = [("SET", key, os.urandom(size)) for key in lasting[first:first + BATCH]]
                assert set(c.pipeline(stores)) == {"OK"}
        target.ask("CLUSTER", "MIGRATION", "IMPORT", MOVED, MOVED)

        def has_failed():
            reply = target.command("SET", own, "v")  # must not wait for keys that cannot go
            assert reply == "OK" or "OOM" in str(reply), reply
            return "OOM" in str(target.ask("CLUSTER", "MIGRATION", "STATUS", "ALL"))

        harness.wait_for("the move names the cause", has_failed)
        target.ask("CLUSTER", "MIGRATION", "CANCEL", "ALL")
        harness.wait_for("it has room again", lambda: target.command("SET", own, "v") == "OK")
        assert source.command("DEL", *lasting) == count
        assert count_whole(source) == KEYS


def refused_writes_of_a_copy_are_cheap():
    """Many are under way when the first one is refused. Each must not count all keys again."""
    with pair("volatile-lru", cluster.SLOTS - 1, 1) as (_, target, own, _):
        assert target.command("CONFIG", "SET", "maxmemory", 0) == target.command("FLUSHALL") == "OK"
        for first in range(0, 50 * KEYS, KEYS):
            words = [w for n in range(first, first + KEYS) for w in ("{%s}%d" % (own, n), "v")]
            assert target.command("MSET", *words) == "OK"
        assert target.command("CONFIG", "SET", "maxmemory", used(target) * 3 // 4) == "OK"
        with target.connect() as c:
            assert isinstance(c.command("KVSTASH", "FILL", "NOWAIT"), int)
            before_s = processor_time(target)
            assert all("OOM" in str(r) for r in c.pipeline([("SET", "b", "v")] * 500))
        assert processor_time(target) - before_s < 1


def processor_time(node):
    return sum(float(node.info("cpu")[f]) for f in ("used_cpu_user", "used_cpu_sys"))


def processor_time_of_writes(node, tag, prefix):
    before_s = processor_time(node)
    with node.connect() as c:
        for first in range(0, KEYS, BATCH):
            keys = ("{%s}%s%d" % (tag, prefix, n) for n in range(first, first + BATCH))
            assert c.pipeline([("SET", key, BODY) for key in keys]) == ["OK"] * BATCH
    return processor_time(node) - before_s


def expired_keys_of_other_nodes_slow_no_write():
    """They stay, so a write that looks for expired keys before it evicts finds them in vain."""
    with pair("allkeys-lru", cluster.SLOTS - 1, 1) as (_, target, own, _):
        usual_s = processor_time_of_writes(target, own, "a")
        strays = [k for k in map(str, range(300000)) if cluster.slot_of(k) < MOVED]
        with target.connect() as c:
            assert isinstance(c.command("KVSTASH", "FILL", "NOWAIT"), int)
            for first in range(0, len(strays), BATCH):
                stores = [("SET", key, "v", "PX", 1) for key in strays[first:][:BATCH]]
                assert set(c.pipeline(stores)) == {"OK"}
        spent_s = processor_time_of_writes(target, own, "b")
        print("%.2f s of processor time, and %.2f s without those keys" % (spent_s, usual_s))
        assert target.command("KVSTASH", "CLEAR")[1] == len(strays)
        assert spent_s < 5 * usual_s + 0.5


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    harness.case(a_cache_takes_more_than_its_limit, "allkeys-lru", 0)
    harness.case(a_cache_takes_more_than_its_limit, "volatile-lru", 0)
    harness.case(a_cache_takes_more_than_its_limit, "volatile-lfu", KEYS)
    harness.case(a_cache_takes_many_small_keys)
    harness.case(own_keys_make_room, "allkeys-random", MOVED + 1)
    harness.case(own_keys_make_room, "allkeys-lfu", cluster.SLOTS - 1)
    harness.case(own_keys_make_room, "volatile-ttl", MOVED + 1)
    harness.case(the_move_pays_for_its_copy)
    harness.case(another_target_refuses_what_does_not_fit, KEYS, len(BODY))
    harness.case(another_target_refuses_what_does_not_fit, 100, 40 * len(BODY))
    harness.case(another_target_refuses_what_does_not_fit, 60 * KEYS, 1)
    harness.case(refused_writes_of_a_copy_are_cheap)
    harness.case(expired_keys_of_other_nodes_slow_no_write)


harness.run(main)
