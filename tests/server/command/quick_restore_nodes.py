#!/usr/bin/python3
"""RESTORE refuses a list or a stream with a damaged node, and changes nothing.

It finds most such damage only after it has stored the nodes before it. All checksums are right."""
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from values_dump import payload, string  # noqa: E402

BAD = harness.Error("ERR Bad data format")
FOOTER = 10


def node(elements, count, extra_bytes=0):
    size = len(elements) + 7 + extra_bytes
    return b"\x02" + string(
        size.to_bytes(4, "little") + count.to_bytes(2, "little") + elements + b"\xff")


SOUND = node(b"\x85hello\x06" * 1000, 1000)
BAD_HEADS = [
    b"\x12\x00",  # no node
    b"\x12\x01" + node(b"", 0),
    b"\x12\x02" + SOUND + node(b"\x81a\x02", 1, extra_bytes=1),
    b"\x12\x02" + SOUND + b"\x03\x01a",  # no such kind of node
    b"\x12\x02" + SOUND + b"\x02\xc3\x02\x0a\x20\x05",  # LZF refers to bytes before the start
    b"\x12\x02" + SOUND + SOUND[:100],
    b"\x0f\x01" + string(bytes(16)) + string(b"no listpack") + bytes(4),
]
BAD_ELEMENTS = [b"\x12\x02" + SOUND + node(element, 1)
                for element in (b"\x81a\x03", b"\x81a", b"\x82a\x03", b"\xbfa\x02", b"\x80")]


def assert_refused(c, value, ttl=0):
    damaged = payload(value)
    replies = c.pipeline([("RESTORE", key, ttl, damaged, "REPLACE", "ABSTTL")
                          for key in ("old", "new")] + [("GET", "old"), ("EXISTS", "new")])
    assert replies == [BAD, BAD, b"kept", 0], (replies, value[-40:])


def no_client_notices(server, c):
    assert c.command("RESTORE", "sound", 0, payload(b"\x12\x02" + SOUND * 2)) == "OK"
    assert c.command("CONFIG", "SET", "notify-keyspace-events", "KAn") == "OK"
    with server.connect() as subscriber, server.connect() as watcher:
        subscriber.command("PSUBSCRIBE", "*")
        watcher.command("WATCH", "old", "new")
        for value in BAD_HEADS + BAD_ELEMENTS:
            assert_refused(c, value)
            replies = c.pipeline([("MULTI",), ("RESTORE", "new", 0, payload(value)), ("EXEC",)])
            assert replies[-1] == [BAD], replies
        assert watcher.pipeline([("MULTI",), ("PUBLISH", "end", ""), ("EXEC",)])[-1] == [1]
        message = subscriber.read()
        assert message[2] == b"end", message


def expired_payloads_are_checked(c):
    """RESTORE builds no value for them, and a sound one would delete the key."""
    for value in BAD_HEADS:
        assert_refused(c, value, ttl=1)


def builder_refuses_what_precheck_does(c):
    c.command("RPUSH", "list", *(f"element-{i % 9}" * 5 for i in range(500)))
    c.pipeline([("XADD", "stream", f"{i + 1}-0", "degrees", "19.8") for i in range(210)])
    c.command("XGROUP", "CREATE", "stream", "group", 0)
    c.command("XREADGROUP", "GROUP", "group", "reader", "COUNT", 5, "STREAMS", "stream", ">")
    for key in "list", "stream":
        sound, refused = c.command("DUMP", key)[:-FOOTER], 0
        for _ in range(300):
            value = bytearray(sound)
            value[random.randrange(1, len(value))] ^= 1 << random.randrange(8)
            if c.command("KVSTASH", "PRECHECK", "TYPE", payload(bytes(value))) == BAD:
                assert_refused(c, bytes(value))
                refused += 1
        assert refused > 20, (key, refused)


def damage_evicts_nothing():
    """The list does not fit, so the region is full before the damaged node is read."""
    cache = "--maxmemory", "20mb", "--maxmemory-policy", "allkeys-lru"
    with harness.Kvstash(*cache, workers=1, region_size=64 << 20) as server, server.connect() as c:
        c.command("RPUSH", "list", *["x" * 1000] * 7)
        compressed, nodes = c.command("DUMP", "list")[2:-FOOTER], 12000
        c.command("SET", "old", "kept")
        head = b"\x12" + (0x4000 + nodes + 1).to_bytes(2, "big")
        assert_refused(c, head + compressed * nodes + b"\x02\xc3\x02\x0a\x20\x05")
        assert server.info("stats")["evicted_keys"] == "0"


def main():
    harness.case(damage_evicts_nothing)
    with harness.Kvstash() as server, server.connect() as c:
        c.command("SET", "old", "kept")
        harness.case(no_client_notices, server, c)
        harness.case(expired_payloads_are_checked, c)
        harness.case(builder_refuses_what_precheck_does, c)
        assert c.command("DEBUG", "CHECK-REGION") == "OK"


harness.run(main)
