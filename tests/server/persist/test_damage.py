#!/usr/bin/python3
"""test_damage.py - a server finds damage in its region, names it, keeps its sound files, and gets
sound data again. Crashes and saves in a sound region raise no alarm."""
import contextlib
import errno
import glob
import json
import os
import pathlib
import random
import re
import shutil
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import crashes  # noqa: E402
import exporting  # noqa: E402
import harness  # noqa: E402
import region_bits  # noqa: E402
import replica_group  # noqa: E402
from aof_server import Tapped  # noqa: E402

KEYS, FIELDS = 500, 300
OUT_OF_REGION = 43  # a bit of an offset


def fill(server):
    with server.connect() as c:
        c.pipeline([("SET", "key%d" % i, i) for i in range(KEYS)])
        c.command("HSET", "hash", *(w for i in range(FIELDS) for w in (i, "v" * 100)))
        return c.command("DEBUG", "DIGEST")


def break_reference(path):
    with region_bits.Region(path) as region:
        region.flip(region.value_of(b"hash", 0), OUT_OF_REGION)


def break_count(path):
    """Nothing crashes on this."""
    with region_bits.Region(path) as region:
        region.flip(region.word(region.value_of(b"hash", 0)) + 8, 0)


def crash_on(server, *command):
    crashes.expect("SIGSEGV|SIGBUS|ASSERTION FAILED")
    with contextlib.suppress(EOFError, ConnectionError):
        raise AssertionError("no crash: %r" % server.command(*command))


def wait_for_info(server, **values):
    harness.wait_for(str(values), lambda: values.items() <= server.info("everything").items())


def wait_for_repair(server, digest):
    wait_for_info(server, region_repairs="1", region_damaged="0", loading="0")
    harness.wait_for("the data", lambda: server.command("DEBUG", "DIGEST") == digest)


def kept_files(server):
    return glob.glob(os.path.join(server.dir, "dump.rdb.kept-*"))


def repairs_itself_from_its_log():
    with harness.Kvstash("--appendonly", "yes") as server, server.connect() as c:
        digest = fill(server)
        assert c.command("ACL", "SETUSER", "added") == "OK"
        break_reference(server.region)
        crash_on(server, "HGET", "hash", 1)
        wait_for_repair(server, digest)
        assert c.command("ACL", "USERS") == [b"added", b"default"], "connections and users stay"
        server.expect_logged("loading its append-only file")
        server.expect_logged("the damaged data in memory were replaced")


def repairs_what_no_file_needs():
    """A span's size class, a sorted set's order, and a shard's list for snapshots."""
    with harness.Kvstash("--appendonly", "yes") as server:
        server.command("ZADD", "zset", *(w for i in range(FIELDS) for w in (i, i)))
        digest = fill(server)
        with region_bits.Region(server.region) as region:
            region.flip(region.meta_of(region.value_of(b"zset", 0)) + 20, 9)
        assert isinstance(server.command("SAVE"), harness.Error)
        wait_for_repair(server, digest)
        with region_bits.Region(server.region) as region:
            region.flip(region.word(region.value_of(b"zset", 0)) + 32, 0)
        assert isinstance(server.command("SAVE"), harness.Error)
        wait_for_info(server, region_repairs="2", loading="0")
        harness.wait_for("a save", lambda: server.command("SAVE") == "OK")
        with region_bits.Region(server.region) as region:
            region.flip(region.at["shards"] + 24, OUT_OF_REGION)
        server.command("SAVE")  # it fails, or has its snapshot point after the repair
        wait_for_info(server, region_repairs="3", loading="0")


def finds_stray_bits_in_the_reference_to_a_node():
    """Only the reference to a segment has a use for them."""
    with harness.Kvstash("--appendonly", "yes") as server:
        server.command("HSET", "wide", *(w for i in range(5000) for w in (i, i)))
        digest = fill(server)
        for repairs, bit in enumerate((0, 48, 59), 1):
            with region_bits.Region(server.region) as region:
                root = region.word(region.value_of(b"wide", 0))
                assert region.word(root) % 2 == 0, "the root is no node"
                region.flip(root, bit)
            assert isinstance(server.command("SAVE"), harness.Error)
            wait_for_info(server, region_repairs=str(repairs), region_damaged="0", loading="0")
            harness.wait_for("the data", lambda: server.command("DEBUG", "DIGEST") == digest)
            harness.wait_for("a save", lambda: server.command("SAVE") == "OK")


def finds_stray_bits_in_the_prefix_of_a_segment():
    """Behind the last segment they would lead a snapshot back to the first, without end."""
    with harness.Kvstash("--appendonly", "yes") as server:
        server.command("HSET", "wide", *(w for i in range(5000) for w in (i, i)))
        digest = fill(server)
        with region_bits.Region(server.region) as region:
            node = region.word(region.word(region.value_of(b"wide", 0)))
            last = region.word(node + 24 + 8 * 63) & (region_bits.OFFSET - 1)
            region.flip(last + 8, 5)
        assert isinstance(server.command("SAVE"), harness.Error)
        wait_for_repair(server, digest)


def first_leaf(region, key):
    """Where the reference to it lies."""
    value = region.value_of(key, 1)
    if key.startswith(b"string"):
        return region.word(value + 8) + 24
    return (region.word(region.word(value) + 24) & region_bits.OFFSET) + 32


def no_write_takes_over_a_wrong_count(key, fill_words, write):
    """The nodes above the leaf would agree with it afterwards."""
    with harness.Kvstash("--appendonly", "yes") as server:
        with server.connect() as c:
            digest = c.pipeline([("SELECT", 1), fill_words, ("DEBUG", "DIGEST")])[-1]
        with region_bits.Region(server.region) as region:
            count = region.word(first_leaf(region, key)) + 4
            region.map[count] -= 1
        crashes.expect("ASSERTION FAILED")
        with contextlib.suppress(EOFError, ConnectionError), server.connect() as c:
            c.pipeline([("SELECT", 1), write])
        wait_for_repair(server, digest)


def no_snapshot_has_a_leaf_with_a_wrong_end():
    """The save would never end, or write a file that no server can load."""
    texts = ["e" * (20 + i % 50) + str(i) for i in range(600)]
    # the writes, where the first leaf says how far its elements go, and how much less it will say
    cases = {b"list": ([("RPUSH", "list", *texts)], 10, 128),
             b"set": ([("SADD", "set", *texts)], 8, 1),
             b"stream": ([("XADD", "stream", "*", "f", text) for text in texts], 8, 128),
             b"json": ([("JSON.SET", "json", "$", json.dumps(texts))], 8, 128)}
    with harness.Kvstash("--shards", 1, "--appendonly", "no", saves=True) as server:
        with server.connect() as c:
            c.pipeline([("SELECT", 1), *(write for case in cases.values() for write in case[0])])
        assert server.command("SAVE") == "OK"
        snapshot = pathlib.Path(server.dir, "dump.rdb")
        sound = snapshot.read_bytes()
        for key, (_, field, less) in cases.items():
            with region_bits.Region(server.region) as region:
                at = region.word(first_leaf(region, key)) + field
                region.map[at:at + 2] = (region.read("H", at)[0] - less).to_bytes(2, "little")
            assert isinstance(server.command("SAVE"), harness.Error), key
            assert snapshot.read_bytes() == sound
            wait_for_info(server, region_damaged="1")
            server.kill_everything()
            server.start()


def finds_a_wrong_width_of_keys():
    with harness.Kvstash("--appendonly", "yes") as server, server.connect() as c:
        c.pipeline([("SELECT", 1), ("ZADD", "zset", *(w for i in range(FIELDS) for w in (i, i)))])
        digest = c.command("DEBUG", "DIGEST")
        with region_bits.Region(server.region) as region:
            region.map[first_leaf(region, b"zset") - 32 + 13] = 0
        assert isinstance(server.command("SAVE"), harness.Error)
        wait_for_repair(server, digest)


def stays_damaged_if_its_log_is_unreadable():
    with harness.Kvstash("--appendonly", "yes", check=False) as server:
        fill(server)
        with server.connect() as c:
            assert c.pipeline([("SET", "last", 1), ("WAITAOF", 1, 0, 0)])[1] == [1, 0]
        (increment,) = glob.glob(os.path.join(server.dir, "appendonlydir", "*.incr.aof"))
        with open(increment, "r+b") as f:
            f.seek(f.read().index(b"key77"))
            f.write(b"KEY")
        break_count(server.region)
        assert isinstance(server.command("SAVE"), harness.Error)
        server.expect_logged("; nothing was changed")
        assert server.info()["region_damaged"] == "1"
        server.stop()
        assert len(kept_files(server)) == 1, "the region had the last copy"


def a_restart_cures_it_if_the_log_needs_a_base():
    """After a failed sync the log cannot go on, and damaged data never become its new base."""
    with Tapped("--appendonly", "yes", "--appendfsync", "everysec") as server:
        digest = fill(server)
        break_count(server.region)
        server.tap.arm(["sync"], error=errno.EIO, match="*.incr.aof")
        with server.connect() as c:
            c.send("DEL", "key0")
            server.expect_logged("cannot sync")
            server.kill_everything()
        server.tap.disarm()
        server.start()
        wait_for_info(server, region_damaged="1")
        assert "Restart the server" in server.info()["region_damage"]
        wait_for_info(server, aof_last_write_status="err")
        assert server.command("SET", "key0", 0).text.startswith("MISCONF")
        server.kill_everything()
        server.start()
        wait_for_info(server, region_damaged="0", loading="0")
        assert server.command("SET", "key0", 0) == "OK"
        assert server.command("DEBUG", "DIGEST") == digest


def the_remedy_promises_no_snapshot_if_the_log_is_lost(kills):
    with harness.Kvstash("--appendonly", "yes", saves=True) as server:
        fill(server)
        assert server.command("SAVE") == "OK"
        break_count(server.region)
        shutil.rmtree(os.path.join(server.dir, "appendonlydir"))
        wait_for_info(server, region_damaged="1", aof_last_write_status="err")
        text = server.info()["region_damage"]
        assert "an older snapshot or nothing" in text, text
        assert text.endswith("--restore-from loads"), text
        if kills:
            server.kill_everything()
        else:  # the persister waits for no base, so the master need not kill it
            server.process.terminate()
            assert server.wait_end() == 1 and kept_files(server)
        assert server.read_log().count("rewriting the append-only file") < 10
        server.start()
        wait_for_info(server, loading="0")
        assert "region_data_loss" in server.info()
        server.stop()
        kept = re.findall("readable keys .* are kept as (.*);", server.read_log())[-1]
        server.options = [*server.options, "--restore-from", kept]
        server.start()
        wait_for_info(server, loading="0")
        assert server.command("DBSIZE") == KEYS


def expect_alarms(server):
    wait_for_info(server, region_damaged="1")
    text = server.info()["region_damage"]
    assert "has failed its check" in text and "Restart the server" in text, text
    server.expect_logged(text)
    status, _, page = server.ask("/ready")
    assert status == 503 and text in page, page
    assert text in json.loads(server.ask("/status")[2])["alarms"]


def expect_notice_of_loss(server, kept):
    text = server.info()["region_data_loss"]
    assert "%d of the %d keys" % (KEYS + 1, KEYS + 2) in text and kept in text, text
    server.stop()
    server.start()
    assert text in json.loads(server.ask("/status")[2])["alarms"]
    os.unlink(kept)
    harness.wait_for("the end of the notice", lambda: "region_data_loss" not in server.info())


def a_restart_cures_it_with_snapshots(kills):
    with exporting.Exporting("--appendonly", "no", saves=True) as server:
        digest = fill(server)
        assert server.command("SAVE") == "OK"
        snapshot = pathlib.Path(server.dir, "dump.rdb")
        sound = snapshot.read_bytes()
        assert server.command("SET", "later", 1) == "OK"
        break_count(server.region)
        if kills:
            assert isinstance(server.command("SAVE"), harness.Error)
            expect_alarms(server)
            assert isinstance(server.command("SAVE"), harness.Error)
            server.kill_everything()
        else:  # only the last save finds the damage
            server.process.terminate()
            assert server.wait_end() == 1 and not os.path.exists(server.region)
        server.start()
        assert snapshot.read_bytes() == sound and server.command("DEBUG", "DIGEST") == digest
        assert server.ask("/ready")[0] == 200
        (kept,) = kept_files(server)
        server.expect_logged("the %d readable keys" % (KEYS + 1))
        with harness.Kvstash("--restore-from", kept) as other:
            wait_for_info(other, loading="0")
            assert other.command("DBSIZE") == KEYS + 1 and other.command("GET", "later") == b"1"
        expect_notice_of_loss(server, kept)


def a_replica_copies_its_primary():
    with harness.Kvstash() as primary, \
            harness.Kvstash("--replicaof", "127.0.0.1", primary.port) as replica:
        digest = fill(primary)
        harness.wait_for("the copy", lambda: replica.command("DEBUG", "DIGEST") == digest)
        break_count(replica.region)
        assert isinstance(replica.command("DEBUG", "CHECK-REGION"), harness.Error)
        wait_for_repair(replica, digest)

        break_count(primary.region)
        assert isinstance(primary.command("SAVE"), harness.Error)
        primary.expect_logged("Send FAILOVER")
        wait_for_info(replica, master_link_status="up")
        assert primary.command("FAILOVER") == "OK"
        wait_for_repair(primary, digest)


def a_primary_of_a_group_hands_over():
    group = replica_group.make_group(3)
    try:
        first = group[0]
        digest = fill(first)
        break_count(first.server.region)
        assert isinstance(first.command("SAVE"), harness.Error)
        first.expect_logged("the damaged data in memory were replaced")  # it closes clients before
        wait_for_repair(first, digest)
        assert replica_group.led(group)[0] is not first
    finally:
        for member in group:
            member.end()


def churn(c, turn):
    key, other = "key%d" % random.randrange(KEYS), "key%d" % random.randrange(KEYS)
    large = "large%d" % random.randrange(6)
    c.pipeline([
        ("SELECT", turn % 3), ("SET", key, "word " * random.randrange(400), "PX", 1 + turn % 300),
        ("SET", other, "word " * 300), ("RENAME", other, key), ("MOVE", key, 3),
        ("HSET", large + "h", *(w for i in range(40) for w in (random.randrange(600), "v" * 70))),
        ("ZADD", large + "z", *(random.randrange(900) for _ in range(80))),
        ("ZPOPMIN", large + "z", 10),
        ("RPUSH", large + "l", *["e" * 300] * 30), ("LPOP", large + "l", 20),
        ("XADD", large + "x", "MAXLEN", 300, "*", "f", "v" * 500),
        ("APPEND", large + "s", "s" * 5000), ("SETRANGE", large + "s", turn % 40 * 1000, "r"),
        ("SADD", large + "e", *("m%d" % random.randrange(700) for _ in range(140)), "l" * 200),
        ("SPOP", large + "e", 60), ("COPY", large + random.choice("hlxze"), "copy", "REPLACE"),
        (random.choice(("SUNIONSTORE", "SINTERSTORE")), "stored", large + "e", "large0e"),
        random.choice([("FLUSHDB", "ASYNC"), ("SWAPDB", 0, 1), *[("UNLINK", large + "s")] * 3,
                       *[("RENAME", large + kind, "renamed") for kind in "hlxsz"],
                       *[("PING",)] * 30])])


def a_sound_region_raises_no_alarm():
    options = ("--maxmemory", "6mb", "--maxmemory-policy", "allkeys-lru", "--shards", 4,
               "--cold-compression", "yes", "--cold-after", 0)
    with exporting.Exporting(*options) as server:
        fill(server)
        with harness.Beside(server, churn), region_bits.Region(server.region) as region:
            for turn in range(harness.number(6)):
                with harness.settings({"rdb-key-save-delay": 1000}, server):
                    assert server.command("BGSAVE") == "Background saving started"
                    with server.connect() as c:
                        for step in range(30):
                            churn(c, step)
                            region.suspect_all()
                if turn % 3 == 0:  # in a shard, if it is there just now
                    victim = server.process_id(("persister", "housekeeper")[turn % 2])
                    crashes.expect("SIGSEGV from outside", victim)
                    os.kill(victim, signal.SIGSEGV)
                wait_for_info(server, rdb_bgsave_in_progress="0")
                assert server.command("SAVE") == "OK"
        info = server.info()
        assert info["region_damaged"] == info["region_repairs"] == "0"
        assert "damaged" not in server.read_log()


def crash_in_script(server):
    """A worker dies of a fault while it has the shard of the key n."""
    def runners():
        return re.findall(r"^(\d+):.* a script has been running", server.read_log(), re.M)

    before = len(runners())
    with server.connect(False) as c:
        c.send("EVAL", "redis.call('INCR', KEYS[1]) while true do end", 1, "n")
        harness.wait_for("the script", lambda: len(runners()) > before)
        victim = int(runners()[-1])
        crashes.expect("SIGSEGV from outside", victim)
        os.kill(victim, signal.SIGSEGV)
        harness.wait_for("the rollback", lambda: server.command("GET", "n") is None)


def crashes_in_a_shard(keys):
    """Its check keeps no client waiting, and ends if one writes. It still finds damage."""
    def checks():
        return len(re.findall("has passed its check|is not checked after", server.read_log()))

    def is_damaged():
        return server.info()["region_damaged"] == "1"

    options = ("--shards", 1, "--busy-reply-threshold", 10)
    with harness.Kvstash(*options, check=False) as server:
        assert server.command("DEBUG", "POPULATE", keys) == "OK"
        fill(server)
        for crash in range(3):
            crash_in_script(server)
            for _ in range(20):
                assert server.command("SET", "other", crash) == "OK"
            harness.wait_for("the end of the check", lambda n=crash: checks() > n)
        assert "commands on its keys waited" not in server.read_log()
        break_reference(server.region)
        crashes.expect("SIGSEGV|SIGBUS|ASSERTION FAILED", times=8)
        for _ in range(8):  # the housekeeper's own work may end a check, too
            before = checks()
            with contextlib.suppress(EOFError, ConnectionError):
                server.command("HGET", "hash", 1)
            harness.wait_for("the end of the check", lambda n=before: checks() > n or is_damaged())
            if is_damaged():
                break
        harness.wait_for("the verdict", is_damaged)
        server.kill_everything()
        server.start()


def root_block(region, key):
    return region.value_of(key, 1)


def reference_to_a_block_of_a_newer_write(kind, place):
    """The block is sound and of the right shape, and the snapshot meets it only once."""
    def write(key, letter):
        if kind == "string":
            return "SET", key, letter * 40000
        return "RPUSH", key, *[letter * 100] * 400

    old, new = kind.encode() + b"-old", kind.encode() + b"-new"
    with harness.Kvstash("--shards", 1, check=False) as server, server.connect() as c:
        fill(server)
        assert c.pipeline([("SELECT", 1), write(old, "o"), ("SAVE",)])[-1] == "OK"
        snapshot = pathlib.Path(server.dir, "dump.rdb")
        sound = snapshot.read_bytes()
        c.pipeline([("CONFIG", "SET", "rdb-key-save-delay", 200000), ("BGSAVE",)])
        wait_for_info(server, current_save_keys_total=str(KEYS + 2))  # database 0 takes 100 s
        c.command(*write(new, "n"))
        with region_bits.Region(server.region) as region:
            at, other = place(region, old), place(region, new)
            region.map[at:at + 8] = region.map[other:other + 8]
        c.command("CONFIG", "SET", "rdb-key-save-delay", 0)
        wait_for_info(server, rdb_bgsave_in_progress="0")
        assert snapshot.read_bytes() == sound
        wait_for_info(server, region_damaged="1")
        server.kill_everything()
        server.start()
        assert snapshot.read_bytes() == sound and "region_data_loss" in server.info()


def no_write_copies_through_a_wrong_reference(kind, bit, write):
    """A write during a save gives the value a copy of the leaf, and the snapshot the old one."""
    key = kind.encode()
    with harness.Kvstash("--shards", 1, check=False) as server, server.connect() as c:
        fill(server)
        store = {"string": ("SET", key, "".join(map(str, range(20000)))),
                 "list": ("RPUSH", key, *["e" * 100] * 400)}[kind]
        digest = c.pipeline([("SELECT", 1), store, ("SAVE",), ("DEBUG", "DIGEST")])[-1]
        c.pipeline([("CONFIG", "SET", "rdb-key-save-delay", 200000), ("BGSAVE",)])
        wait_for_info(server, current_save_keys_total=str(KEYS + 2))  # database 0 takes 100 s
        with region_bits.Region(server.region) as region:
            region.flip(first_leaf(region, key), bit)
        crashes.expect("SIGSEGV|ASSERTION FAILED", times=crashes.LINES)
        with contextlib.suppress(EOFError, ConnectionError):
            c.command(*write)
        server.command("CONFIG", "SET", "rdb-key-save-delay", 0)
        wait_for_info(server, region_damaged="1")
        server.kill_everything()
        server.start()
        assert server.command("DEBUG", "DIGEST") == digest


def a_load_ends_a_snapshot_whatever_the_header_says():
    """The word that marks a snapshot as given up is only ever raised."""
    with harness.Kvstash() as server:
        fill(server)
        assert server.command("SAVE") == "OK"
        snapshot = pathlib.Path(server.dir, "dump.rdb")
        sound = snapshot.read_bytes()
        with region_bits.Region(server.region) as region:
            region.flip(region_bits.SNAPSHOT_EPOCH + 8, 20)
        server.command("CONFIG", "SET", "rdb-key-save-delay", 200000)
        server.command("BGSAVE")
        wait_for_info(server, current_save_keys_total=str(KEYS + 1))
        assert server.command("DEBUG", "RELOAD", "NOSAVE") == "OK"
        server.command("CONFIG", "SET", "rdb-key-save-delay", 0)
        wait_for_info(server, rdb_bgsave_in_progress="0")
        assert snapshot.read_bytes() == sound
        server.expect_logged("or the data were reloaded")


def a_fault_that_only_snapshots_see():
    """A key that claims to be born at the next snapshot point is missing from that snapshot. The
    shard's check comes later, and sees nothing. Failed saves alone are no damage."""
    def fail_save():
        with region_bits.Region(server.region) as region:
            entry = region.value_of(b"key", 0) - len("key") - 8
            epoch = region.word(region_bits.SNAPSHOT_EPOCH)
            region.map[entry + 5:entry + 8] = (epoch + 1).to_bytes(3, "little")
            assert isinstance(server.command("SAVE"), harness.Error)
            suspicion = region.at["locks"] + region_bits.SUSPICION
            harness.wait_for("the check", lambda: region.word(suspicion) == 0)

    with harness.Kvstash("--shards", 1, "--appendonly", "yes") as server:
        assert server.command("SET", "key", "value") == "OK"
        digest = server.command("DEBUG", "DIGEST")
        for _ in range(3):
            fail_save()
        assert server.command("SAVE") == "OK" and server.command("DEBUG", "DIGEST") == digest
        assert server.info()["region_repairs"] == server.info()["region_damaged"] == "0"


def main():
    harness.case(repairs_itself_from_its_log)
    harness.case(repairs_what_no_file_needs)
    harness.case(finds_stray_bits_in_the_reference_to_a_node)
    harness.case(finds_stray_bits_in_the_prefix_of_a_segment)
    harness.case(no_write_takes_over_a_wrong_count, b"list", ("RPUSH", "list", *["e" * 100] * 400),
                 ("LSET", "list", 0, "f" * 100))
    harness.case(no_write_takes_over_a_wrong_count, b"zset",
                 ("ZADD", "zset", *(w for i in range(FIELDS) for w in (i, i))), ("ZREM", "zset", 1))
    harness.case(no_snapshot_has_a_leaf_with_a_wrong_end)
    harness.case(finds_a_wrong_width_of_keys)
    harness.case(stays_damaged_if_its_log_is_unreadable)
    harness.case(a_restart_cures_it_if_the_log_needs_a_base)
    harness.case(the_remedy_promises_no_snapshot_if_the_log_is_lost, True)
    harness.case(the_remedy_promises_no_snapshot_if_the_log_is_lost, False)
    harness.case(a_restart_cures_it_with_snapshots, True)
    harness.case(a_restart_cures_it_with_snapshots, False)
    harness.case(a_replica_copies_its_primary)
    harness.case(a_primary_of_a_group_hands_over)
    harness.case(a_sound_region_raises_no_alarm)
    for keys in (10000, 100000):
        harness.case(crashes_in_a_shard, keys)
    harness.case(reference_to_a_block_of_a_newer_write, "string", first_leaf)
    harness.case(reference_to_a_block_of_a_newer_write, "list", first_leaf)
    harness.case(reference_to_a_block_of_a_newer_write, "list", root_block)
    for bit in 6, 12:
        harness.case(no_write_copies_through_a_wrong_reference, "string", bit,
                     ("SETRANGE", "string", 0, "0"))
    harness.case(no_write_copies_through_a_wrong_reference, "list", 6,
                 ("LSET", "list", 0, "e" * 100))
    harness.case(a_load_ends_a_snapshot_whatever_the_header_says)
    harness.case(a_fault_that_only_snapshots_see)


harness.run(main)
