#!/usr/bin/python3
"""Ids in a stream ascend, whatever XSETID and payloads for RESTORE say; a payload that would break
that is refused. redis-server's own streams are none such, whatever was deleted from them."""
import os
import random
import struct
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import values_dump  # noqa: E402

BAD = harness.Error("ERR Bad data format")
TWO = [2, 0, 1, b"f", 0, 2, 0, 0, b"v", 4, 2, 5, 0, b"v", 4]  # 10-0 and 15-0
LAST_DELETED = [1, 1] + TWO[2:10] + [3] + TWO[11:]


def element(item):
    head = (
        bytes([0x80 | len(item)]) + item
        if isinstance(item, bytes)
        else bytes([0xC0 | item >> 8, item & 255])
    )
    return head + bytes([len(head)])


def number(n):
    return b"\x81" + struct.pack(">Q", n)


def stream(items, length, last_ms, added=None, read=None):
    """A payload of one node with the id 10-0, with a group that has read so many entries."""
    run = b"".join(element(i) for i in items)
    pack = struct.pack("<IH", len(run) + 7, 65535) + run + b"\xff"
    body = (
        b"\x13\x01\x10" + struct.pack(">QQ", 10, 0) + b"\x80" + struct.pack(">I", len(pack)) + pack
    )
    for n in (length, last_ms, 0, 10, 0, 0, 0, length if added is None else added):
        body += number(n)
    groups = b"\0" if read is None else b"\1\1g" + number(10) + number(0) + number(read) + b"\0\0"
    return values_dump.payload(body + groups)


def below_deleted(c):
    """XSETID may go back behind deleted entries: new ones have lower ids than those then."""
    for ms in (1, 2, 3, 4):
        c.command("XADD", "s", "%d-0" % ms, "f", "v")
    assert c.command("XDEL", "s", "3-0", "4-0") == 2
    assert c.command("XSETID", "s", "2-0") == "OK"
    assert c.command("XADD", "s", "2-5", "f", "v") == b"2-5"
    assert [e[0] for e in c.command("XRANGE", "s", "-", "+")] == [b"1-0", b"2-0", b"2-5"]
    assert c.command("DEBUG", "CHECK-REGION") == "OK"
    assert c.command("RESTORE", "copy", 0, c.command("DUMP", "s")) == "OK"
    assert c.command("XRANGE", "copy", "-", "+") == c.command("XRANGE", "s", "-", "+")


def payloads(c):
    assert c.command("RESTORE", "r", 0, stream(TWO, 2, 15)) == "OK"
    assert c.command("RESTORE", "low", 0, stream(TWO, 2, 12)) == BAD
    assert c.command("RESTORE", "deleted", 0, stream(LAST_DELETED, 1, 12)) == "OK"
    assert c.command("XADD", "deleted", "13-0", "f", "v") == b"13-0"
    assert [e[0] for e in c.command("XRANGE", "deleted", "-", "+")] == [b"10-0", b"13-0"]
    digits = [b"1"] + TWO[1:5] + [b"2"] + TWO[6:10]
    assert c.command("RESTORE", "digits", 0, stream(digits, 1, 10)) == BAD
    without = [2500, 0, 0, 0] + [
        x for ms in range(2500) for x in (2, ms, 0, 3)
    ]  # longer than a block
    assert c.command("RESTORE", "without", 0, stream(without, 2500, 3000)) == BAD
    assert c.command("EXISTS", "low", "digits", "without") == 0
    assert c.command("DEBUG", "CHECK-REGION") == "OK"


def counts_go_round(server):
    """Entries added and read are counted beyond the greatest number as in Redis, and by dumps
    and the log, which may not name such a count."""
    most = (1 << 63) - 1
    with server.connect() as c, harness.Redis() as redis, redis.connect() as r:
        for each in (c, r):
            assert each.command("RESTORE", "most", 0, stream(TWO, 2, 15, most, most)) == "OK"
            assert each.command("XADD", "most", "20-0", "f", "v") == b"20-0"
            read = each.command("XREADGROUP", "GROUP", "g", "a", "STREAMS", "most", ">")
            assert read[0][1][-1][0] == b"20-0"
        assert c.command("XINFO", "GROUPS", "most") == r.command("XINFO", "GROUPS", "most")
        for to, dump in ((c, r.command("DUMP", "most")), (r, c.command("DUMP", "most"))):
            assert to.command("RESTORE", "copy", 0, dump, "REPLACE") == "OK"
        assert c.command("XINFO", "GROUPS", "copy") == r.command("XINFO", "GROUPS", "copy")
        digest = c.command("DEBUG", "DIGEST")
        assert c.command("DEBUG", "LOADAOF") == "OK"
        assert c.command("DEBUG", "DIGEST") == digest


def churn(c, key, seed):
    """Adds and deletes; now and then the last id goes back behind what was deleted at the end."""
    chance, live, last = random.Random(seed), [], 0
    for _ in range(600):
        last += chance.randrange(1, 4)
        c.command("XADD", key, "%d-0" % last, "f", "v%d" % last)
        live.append(last)
        if chance.randrange(3) == 0:
            gone = [live.pop() for _ in range(chance.randrange(1, min(len(live), 9) + 1))]
            c.command("XDEL", key, *["%d-0" % ms for ms in gone])
            last = live[-1] if live else 0
            assert c.command("XSETID", key, "%d-0" % last) == "OK"


def from_redis(ours):
    """Streams of redis-server whose deleted ids are above living ones: by DUMP, and in a file."""
    with harness.Redis("--stream-node-max-entries", "7") as redis, redis.connect() as r:
        for seed in range(8):
            churn(r, "churned%d" % seed, seed)
            key = "churned%d" % seed
            assert ours.command("RESTORE", key, 0, r.command("DUMP", key)) == "OK"
            assert ours.command("XRANGE", key, "-", "+") == r.command("XRANGE", key, "-", "+")
            assert r.command("RESTORE", "back", 0, ours.command("DUMP", key), "REPLACE") == "OK"
            assert r.command("XRANGE", "back", "-", "+") == r.command("XRANGE", key, "-", "+")
        r.command("DEL", "back")
        assert r.command("SAVE") == "OK"
        dump = os.path.join(redis.dir, "dump.rdb")
        with harness.Kvstash("--restore-from", dump) as server, server.connect() as c:
            assert c.command("DEBUG", "DIGEST") == r.command("DEBUG", "DIGEST")
            assert c.command("DEBUG", "CHECK-REGION") == "OK"


def long_values(c):
    """Values that nearly fill a block pass the check of nodes, also after RESTORE."""
    for n in range(7995, 8200, 3):
        assert c.command("XADD", "long", n, "f", "v" * n) == b"%d-0" % n
    assert c.command("RESTORE", "long copy", 0, c.command("DUMP", "long")) == "OK"
    assert c.command("XRANGE", "long copy", "-", "+") == c.command("XRANGE", "long", "-", "+")
    assert c.command("DEBUG", "CHECK-REGION") == "OK"


def main():
    with harness.Kvstash("--appendonly", "yes") as server, server.connect() as c:
        below_deleted(c)
        payloads(c)
        counts_go_round(server)
        from_redis(c)
        long_values(c)
        assert c.command("DEBUG", "CHECK-REGION") == "OK"


harness.run(main)
