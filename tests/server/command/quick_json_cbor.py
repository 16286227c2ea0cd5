#!/usr/bin/python3
"""Documents in RedisJSON's encoding 4, which is CBOR, arrive by RESTORE, in a snapshot and in a
full copy, and kvstash-cli exports them as JSON. Damaged ones are refused."""
import functools
import json
import os
import random
import socket
import struct
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import values_dump  # noqa: E402

INTEGER_ARRAYS = {64: "B", 69: "H", 70: "I", 71: "Q", 72: "b", 77: "h", 78: "i", 79: "q"}
FLOAT16, FLOAT32, FLOAT64, BFLOAT16 = 84, 85, 86, 65536
HANDSHAKE = {b"PING\r\n": b"+PONG\r\n", b"REPLCONF\r\n": b"+OK\r\n", b"INFO\r\n": b"-ERR\r\n"}


def head(major, n):
    if n < 24:
        return bytes([major << 5 | n])
    power = next(p for p in range(4) if n < 256 ** (1 << p))
    return bytes([major << 5 | 24 + power]) + n.to_bytes(1 << power, "big")


def typed(tag, raw):
    return head(6, tag) + head(2, len(raw)) + raw


def packed(tag, letter, values):
    return typed(tag, struct.pack("<%d%s" % (len(values), letter), *values))


def encode(v):
    if v is None or isinstance(v, bool):
        return {False: b"\xf4", True: b"\xf5", None: b"\xf6"}[v]
    if isinstance(v, int):
        return head(0, v) if v >= 0 else head(1, -1 - v)
    if isinstance(v, float):
        return b"\xfb" + struct.pack(">d", v)
    if isinstance(v, str):
        return head(3, len(v.encode())) + v.encode()
    if isinstance(v, list):
        return head(4, len(v)) + b"".join(map(encode, v))
    return head(5, len(v)) + b"".join(encode(k) + encode(x) for k, x in v.items())


def module_value(cbor, version=4):
    letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
    name = functools.reduce(lambda n, c: n << 6 | letters.index(c), "ReJSON-RL", 0)
    return b"\x81" + struct.pack(">Q", name << 10 | version) + \
        b"\5\x80" + struct.pack(">I", len(cbor)) + cbor + b"\0"


def restore(c, cbor, version=4):
    payload = values_dump.payload(b"\7" + module_value(cbor, version))
    return c.command("RESTORE", "doc", "0", payload, "REPLACE")


def documents():
    """Pairs of CBOR and the text that JSON.GET is to answer."""
    yield bytes.fromhex("a1616101"), '{"a":1}'  # as RedisJSON 8.8.0 wrote it
    plain = [None, True, "", [], {}, 0, 23, 24, -25, 65536, 2 ** 64 - 1, -2 ** 63, 0.1, -0.0,
             {"caf\u00e9": ['"\\\n\0', {"k" * 1500: "\u20ac" * 2000}]},
             [{"id": i, "tags": ["a", i / 8]} for i in range(500)]]
    for value in plain:
        yield encode(value), json.dumps(value, separators=(",", ":"), ensure_ascii=False)
    yield b"\x81" * 127 + b"\1", "[" * 127 + "1" + "]" * 127
    yield bytes.fromhex("83f93e00f90003fa3dcccccd"), \
        "[1.5,1.7881393432617188e-7,0.10000000149011612]"
    for tag, letter in INTEGER_ARRAYS.items():
        bits = 8 * struct.calcsize(letter) - letter.islower()
        values = [0, 1, 2 ** bits - 1] + [-1, -2 ** bits] * letter.islower()
        yield packed(tag, letter, values), json.dumps(values, separators=(",", ":"))
    yield typed(FLOAT32, b""), "[]"
    yield packed(FLOAT16, "e", [0.3, -3.14159, 65504, 6e-8, 0]), "[0.3,-3.14,65504.0,6e-8,0.0]"
    yield packed(FLOAT32, "f", [0.1, 1 / 3, -1e-45, 3.4028235e38, 16777216]), \
        "[0.1,0.33333334,-1e-45,3.4028235e38,16777216.0]"
    yield packed(FLOAT64, "d", [0.1, 5e-324, -1.5e308]), "[0.1,5e-324,-1.5e308]"
    yield b"\xa1\x61v" + packed(BFLOAT16, "H", [0x3DCD, 0xC049, 0x3F80]), '{"v":[0.1,-3.14,1.0]}'


DAMAGED = [b"", b"\1\1", b"\x82\1", b"\x18", b"\x1c", b"\x9f\xff", b"\x41a", b"\x62a", b"\x61\xff",
           b"\xa1\1\1", b"\xf7", b"\xf8\x16", b"\xf9\x7c\0", b"\xfa\x7f\xc0\0\0", head(1, 2 ** 63),
           head(4, 2 ** 64 - 1), head(5, 2 ** 63), head(3, 2 ** 64 - 1), b"\x81" * 128 + b"\1",
           b"\x81" * 50000, typed(FLOAT32, b"abc"), typed(81, b"abcd"), head(6, 64) + b"\x80",
           head(6, 64) + head(2, 2 ** 64 - 1), packed(FLOAT16, "H", [0x7C00])]


def check_restore(c):
    for cbor, text in documents():
        assert restore(c, cbor) == "OK", text[:99]
        assert c.command("JSON.GET", "doc").decode() == text, c.command("JSON.GET", "doc")[:99]
    for cbor in DAMAGED:
        assert restore(c, cbor) == harness.Error("ERR Bad data format"), cbor[:20]
    assert isinstance(restore(c, b"\1", version=5), harness.Error)


def check_narrow_floats(c):
    """The decimal of each element means the same bits again."""
    rand = random.Random(4)
    singles = [rand.randrange(0x7F800000) | rand.randrange(2) << 31 for _ in range(3000)]
    for tag, bits, real, values in (FLOAT16, "H", "e", range(0, 0x7C00, 5)), \
                                   (FLOAT32, "I", "f", singles):
        cbor = packed(tag, bits, values)
        assert restore(c, cbor) == "OK"
        assert packed(tag, real, json.loads(c.command("JSON.GET", "doc"))) == cbor


def snapshot():
    keys = (b"\7\2%02d" % i + module_value(cbor) for i, (cbor, _) in enumerate(documents()))
    return b"REDIS0012\xfe\0" + b"".join(keys) + b"\xff" + bytes(8)


def check_all_there(c):
    for i, (_, text) in enumerate(documents()):
        assert c.command("JSON.GET", "%02d" % i).decode() == text


def check_snapshot(server, c):
    with open(os.path.join(server.dir, "dump.rdb"), "wb") as f:
        f.write(snapshot())
    assert c.command("DEBUG", "RELOAD", "NOSAVE") == "OK"
    check_all_there(c)
    assert c.command("DEBUG", "RELOAD") == "OK"
    check_all_there(c)


def check_export(server):
    path = os.path.join(server.dir, "redis.rdb")
    with open(path, "wb") as f:
        f.write(snapshot())
    lines = subprocess.run([harness.KVSTASH + "-cli", "export", "--from", path, "-"], check=True,
                           capture_output=True, timeout=harness.REPLY_S).stdout.splitlines()
    assert [json.loads(line)["value"] for line in lines] == [json.loads(t) for _, t in documents()]


def check_full_copy(server, c):
    """No package has RedisJSON, so the test plays the primary."""
    assert c.command("FLUSHALL") == "OK"
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(harness.REPLY_S)
        assert c.command("REPLICAOF", "127.0.0.1", listener.getsockname()[1]) == "OK"
        link = listener.accept()[0]
        link.settimeout(harness.REPLY_S)
        with link, link.makefile("rb") as requests:
            while (line := requests.readline()) != b"PSYNC\r\n":
                assert line, "the replica has closed the connection"
                link.sendall(HANDSHAKE.get(line, b""))
            data = snapshot()
            link.sendall(b"+FULLRESYNC %s 0\r\n$%d\r\n%s" % (b"a" * 40, len(data), data))
            harness.wait_for("the copy", lambda: server.info()["master_link_status"] == "up")
            check_all_there(c)
            assert c.command("REPLICAOF", "NO", "ONE") == "OK"


def main():
    with harness.Kvstash() as server, server.connect() as c:
        check_restore(c)
        check_narrow_floats(c)
        check_snapshot(server, c)
        check_export(server)
        check_full_copy(server, c)


harness.run(main)
