#!/usr/bin/python3
"""test_false_alarms.py - a bug that condemns sound data costs no key, after a stop or a kill.

The bug is planted (shm/shm_false_alarm.h), and the next start still has it."""
import contextlib
import json
import os
import re
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import region_bits  # noqa: E402

LIBRARY = "#!lua name=l\nredis.register_function('f', function() return 7 end)"


def values(name, n, text):
    """One of each type, with n elements."""
    words = [text, *("w%d" % i for i in range(n))]
    return [("SET", name + "string", text, "EX", 9000), ("RPUSH", name + "list", *words),
            ("HSET", name + "hash", "f", text, *(w for w in words for _ in "12")),
            ("HEXPIRE", name + "hash", 9000, "FIELDS", 1, "f"), ("SADD", name + "set", *words),
            ("ZADD", name + "zset", *(x for pair in enumerate(words) for x in pair)),
            ("XADD", name + "stream", "*", "f", text),
            ("XGROUP", "CREATE", name + "stream", "g", 0),
            ("JSON.SET", name + "json", "$", json.dumps(words)),
            ("BF.MADD", name + "bloom", *words), ("TS.ADD", name + "series", "*", n),
            ("VADD", name + "vectors", "VALUES", 2, 1, n, "v")]


def write(server, name):
    with server.connect() as c:
        replies = c.pipeline([
            ("FUNCTION", "LOAD", "REPLACE", LIBRARY), ("FT.CREATE", name, "SCHEMA", "w1", "TAG"),
            ("DEL", "deleted"), *values(name, 2, "short"),
            ("SELECT", 3), *values(name, 700, "long" * 3000), ("DEBUG", "DIGEST")])
    assert not [r for r in replies if isinstance(r, harness.Error)], replies
    return replies[-1]


def wait_for_info(server, **wanted):
    harness.wait_for(str(wanted), lambda: wanted.items() <= server.info().items())


@contextlib.contextmanager
def server_with_bug(place, *options, saves=True):
    """Its files are from before the bug. The default log's base would find that at the start."""
    options = "--shards", 4, "--appendonly", "no", *options
    with harness.Kvstash(*options, workers=1, saves=saves, check=False) as server:
        server.command("SET", "deleted", 1)
        server.stop()
        os.environ["KVTEST_FALSE_ALARM"] = place
        server.start()
        wait_for_info(server, loading="0")
        yield server
        del os.environ["KVTEST_FALSE_ALARM"]
        server.kill_everything()
        server.start()
        wait_for_info(server, loading="0")
        server.check = True


def fail_saves(server, place):
    for _ in range(3):
        assert isinstance(server.command("SAVE"), harness.Error)
    wait_for_info(server, region_damaged="0" if place == "walk" else "1")


def expect_at_start(server, digest, index):
    server.start()
    wait_for_info(server, loading="0")
    assert server.command("DEBUG", "DIGEST") == digest
    assert server.command("FCALL", "f", 0) == 7 and index in str(server.command("FT._LIST"))
    assert "region_data_loss" not in server.info() and server.info()["region_damaged"] == "0"


def with_snapshots(place):
    with server_with_bug(place) as server:
        for end in ("stop", "kill", "only the last save fails"):
            digest = write(server, end)
            if end in ("stop", "kill"):
                fail_saves(server, place)
            (server.kill_everything if end == "kill" else server.stop)()
            expect_at_start(server, digest, end)
        assert ("may have wrong elements" in server.read_log()) == (place == "value")


def a_later_save_leaves_the_salvaged_keys():
    """As after a full sync from a stale replica, which sentinels may have preferred."""
    with server_with_bug("tree") as server:
        digest = write(server, "first")
        fail_saves(server, "tree")
        server.stop()
        (salvaged,) = re.findall("readable keys .* are kept as (.*);", server.read_log())
        os.environ["KVTEST_FALSE_ALARM"] = ""
        expect_at_start(server, digest, "first")
        assert server.command("FLUSHALL") == "OK"
        server.stop()
        server.options = [*server.options, "--restore-from", salvaged]
        expect_at_start(server, digest, "first")


def a_reboot_after_the_start():
    with server_with_bug("tree") as server:
        digest = write(server, "first")
        fail_saves(server, "tree")
        server.kill_everything()
        expect_at_start(server, digest, "first")
        server.kill_everything()
        os.unlink(server.region)
        expect_at_start(server, digest, "first")


def a_cache_gets_no_snapshot():
    with server_with_bug("tree", saves=False) as server:
        digest = write(server, "cache")
        fail_saves(server, "tree")
        server.kill_everything()
        expect_at_start(server, digest, "cache")
        assert not os.path.exists(os.path.join(server.dir, "dump.rdb"))


def an_old_snapshot_that_does_not_load():
    with server_with_bug("tree") as server:
        with open(os.path.join(server.dir, "dump.rdb"), "r+b") as old:
            old.seek(-1, os.SEEK_END)
            checksum = old.read(1)[0]
            old.seek(-1, os.SEEK_END)
            old.write(bytes([checksum ^ 1]))
        server.expect_logged("was replaced by another program")
        digest = write(server, "first")
        fail_saves(server, "tree")
        server.kill_everything()
        expect_at_start(server, digest, "first")


def a_failed_save_hides_no_other_file():
    with server_with_bug("walk") as server:
        write(server, "first")
        fail_saves(server, "walk")
        with open(os.path.join(server.dir, "dump.rdb"), "ab") as other:
            other.write(b"more")
        server.expect_logged("was replaced by another program")
        server.command("SET", "after", "it")


def a_wrong_expiry_time_costs_no_other_key():
    with harness.Kvstash("--shards", 1, "--appendonly", "no", workers=1, saves=True,
                         check=False) as server:
        server.command("SET", "key", "v", "EX", 9000)
        server.command("SET", "unsaved", 1)
        with region_bits.Region(server.region) as region:
            region.flip(region.value_of(b"key", 0) - len("key") - 8, 3)
            region.suspect_all()
        wait_for_info(server, region_damaged="1")
        server.stop()
        server.expect_logged("expiry times in shard 0 of database 0 do not add up")
        server.start()
        wait_for_info(server, loading="0")
        assert server.command("EXISTS", "key", "unsaved") == 2


def an_earlier_note_ends_when_all_keys_are_served():
    """A shutdown leaves such a note beside the region if the log has got no base."""
    with server_with_bug("tree") as server:
        digest = write(server, "first")
        fail_saves(server, "tree")
        server.kill_everything()
        for name, text in ("kvstash.salvaged", "1 1 readable\n"), ("readable", ""):
            with open(os.path.join(server.dir, name), "w", encoding="ascii") as f:
                f.write(text)
        expect_at_start(server, digest, "first")


def with_a_log(place):
    with server_with_bug(place, "--appendonly", "yes") as server:
        for end in ("stop", "kill"):
            digest = write(server, end)
            assert isinstance(server.command("SAVE"), harness.Error)
            wait_for_info(server, region_repairs="0" if place == "walk" else "1", loading="0")
            (server.kill_everything if end == "kill" else server.stop)()
            expect_at_start(server, digest, end)


def with_a_log_that_gets_no_base():
    with server_with_bug("tree") as server:
        digest = write(server, "unlogged")
        server.command("CONFIG", "SET", "appendonly", "yes")
        wait_for_info(server, region_damaged="1")
        server.kill_everything()
        server.options = [*server.options, "--appendonly", "yes"]
        os.environ["KVTEST_FALSE_ALARM"] = ""  # or the first base would condemn the data again
        expect_at_start(server, digest, "unlogged")
        server.stop()
        expect_at_start(server, digest, "unlogged")


def main():
    for place in ("tree", "value", "walk"):
        harness.case(with_snapshots, place)
    harness.case(a_later_save_leaves_the_salvaged_keys)
    harness.case(a_reboot_after_the_start)
    harness.case(a_cache_gets_no_snapshot)
    harness.case(an_old_snapshot_that_does_not_load)
    harness.case(an_earlier_note_ends_when_all_keys_are_served)
    harness.case(a_failed_save_hides_no_other_file)
    harness.case(a_wrong_expiry_time_costs_no_other_key)
    for place in ("tree", "walk"):
        harness.case(with_a_log, place)
    harness.case(with_a_log_that_gets_no_base)


harness.run(main)
