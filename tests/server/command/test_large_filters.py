#!/usr/bin/python3
"""Filters of more than 512 MiB arrive at a replica, through the log and in a snapshot. DUMP,
RESTORE and MIGRATE refuse them and lose nothing, and their writes respect the limits of memory.

    tests/server/command/test_large_filters.py [MIB]

With MIB, at most 2047, a filter of that size has bits on all its pages, and goes the same ways.
"""
import math
import os
import shutil
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_pair  # noqa: E402

MIB = 1 << 20
FULL_MIB = harness.number(0)
SIZE = (FULL_MIB or 513) * MIB
REGION = 512 * MIB + 3 * FULL_MIB * MIB
RATE = 1e-6
CAPACITY = int(SIZE * 8 * math.log(2) ** 2 / -math.log(RATE))
ITEMS = ["item%d" % i for i in range(50)]
ABSENT = ["other%d" % i for i in range(50)]
NO_DUMP = "does not fit a DUMP payload; copy it with SCANDUMP and LOADCHUNK"


def server_with(*options):
    return harness.Kvstash("--repl-diskless-sync-delay", 0, *options, workers=1,
                           region_size=REGION)


def state(server, key):
    """The last bytes lie beyond 512 MiB."""
    return [server.command("BF.DEBUG", key), server.command("BF.SCANDUMP", key, SIZE - MIB // 2),
            server.command("BF.MEXISTS", key, *ITEMS, *ABSENT)]


def fill(server):
    assert server.command("BF.RESERVE", "f", RATE, CAPACITY, "NONSCALING") == "OK"
    chunk = (b"\x01" + bytes(63)) * (MIB // 64)
    for at in [*range(0, (FULL_MIB - 1) * MIB, MIB), SIZE - MIB - MIB // 4]:
        assert server.command("BF.LOADCHUNK", "f", 1 + at + MIB, chunk) == "OK"
    assert server.command("BF.MADD", "f", *ITEMS) == [1] * len(ITEMS)
    expected = state(server, "f")
    assert any(expected[1][1]) and expected[2] == [1] * len(ITEMS) + [0] * len(ABSENT)
    return expected


def check_migrate(primary, target):
    assert primary.command("SET", "small", "v") == "OK"
    migrate = ("MIGRATE", "127.0.0.1", target.port, "", 0, 60000, "KEYS")
    assert NO_DUMP in primary.command(*migrate, "f", "small").text
    assert NO_DUMP in primary.command(*migrate, "f").text
    assert target.command("KEYS", "*") == [b"small"]


def check_dump_and_restore(primary):
    """The payload has a filter's type, and 528 MiB of zeros in a compressed string."""
    assert NO_DUMP in primary.command("DUMP", "f").text
    assert primary.command("BF.ADD", "little", "a") == 1
    little = primary.command("DUMP", "little")
    runs = 2 << 20
    packed = b"\x00\x00" + b"\xe0\xff\x00" * runs
    lengths = b"".join(b"\x80" + n.to_bytes(4, "big") for n in (len(packed), 1 + 264 * runs))
    payload = little[:10] + b"\x05\xc3" + lengths + packed + little[-11:]
    assert primary.command("DEBUG", "SET-SKIP-CHECKSUM-VALIDATION", 1) == "OK"
    assert NO_DUMP in primary.command("RESTORE", "f", 0, payload, "REPLACE").text


def check_ways():
    with server_with("--appendonly", "yes", "--appendfsync", "always",
                     "--auto-aof-rewrite-percentage", 0) as primary:
        with server_with() as replica:
            replica_pair.follow(replica, primary)
            expected = fill(primary)
            assert primary.command("COPY", "f", "copy") == 1
            assert primary.command("RENAME", "copy", "f") == "OK"
            replica_pair.wait_for_all(replica, primary)
            assert state(replica, "f") == expected and replica_pair.full_copies(primary) == 1
        reader = server_with("--appendonly", "yes")
        shutil.copytree(primary.dir + "/appendonlydir", reader.dir + "/appendonlydir")
        with reader:
            assert state(reader, "f") == expected
        with server_with() as late:
            check_migrate(primary, late)
            check_dump_and_restore(primary)
            replica_pair.follow(late, primary)  # its full copy is a snapshot
            assert state(late, "f") == expected
            used = late.command("MEMORY", "USAGE", "f")
            assert used <= primary.command("MEMORY", "USAGE", "f"), "empty pages take memory"


def add_until_refused(c, command, key):
    """The refused item is not in the filter, and all before it are."""
    for i in range(100000):
        reply = c.command(command + ".ADD", key, i)
        if reply != 1:
            assert reply.text.startswith("OOM"), reply
            assert c.command(command + ".MEXISTS", key, *range(i + 1)) == [1] * i + [0]
            return
    raise AssertionError("no limit holds")


def check_limits():
    with harness.Kvstash("--auto-maxmemory", "no", workers=1, region_size=64 * MIB) as server, \
            server.connect() as c:
        assert c.command("BF.RESERVE", "bloom", RATE, 300000000) == "OK"
        assert c.command("BF.INFO", "bloom", "SIZE") == [1132420232]  # as in RedisBloom
        add_until_refused(c, "BF", "bloom")
        assert "2 GiB" in c.command("BF.RESERVE", "x", RATE, 600000000).text
    with harness.Kvstash("--maxmemory", 16 * MIB, workers=1) as server, server.connect() as c:
        assert c.command("CF.RESERVE", "cuckoo", 1 << 30) == "OK"
        add_until_refused(c, "CF", "cuckoo")
        assert NO_DUMP in c.command("DUMP", "cuckoo").text


def main():
    harness.case(check_ways)
    harness.case(check_limits)


harness.run(main)
