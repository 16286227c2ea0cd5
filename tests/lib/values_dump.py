"""values_dump.py - DUMP and RESTORE against redis-server: equal bytes, each reading what the other wrote, damaged payloads."""
import random

import values_pair

POLY = 0x95AC9329AC4BC9B5  # Jones, reflected
TABLE = []
for i in range(256):
    for _ in range(8):
        i = i >> 1 ^ (POLY if i & 1 else 0)
    TABLE.append(i)


def crc64(data):
    crc = 0
    for byte in data:
        crc = TABLE[(crc ^ byte) & 0xFF] ^ crc >> 8
    return crc


def payload(value, version=10):
    """A value with its footer."""
    data = value + version.to_bytes(2, "little")
    return data + crc64(data).to_bytes(8, "little")


def bulk(raw):
    """The bytes of a bulk reply; None for another."""
    if raw[:1] != b"$" or raw[:2] == b"$-":
        return None
    return raw[raw.index(b"\r\n") + 2:-2]


# commands that make the key k; what DUMP says of it must be equal
EQUAL = r"""
SET k ""
SET k a
SET k 0
SET k -1
SET k 127
SET k 128
SET k -128
SET k -129
SET k 32767
SET k 32768
SET k -32769
SET k 2147483647
SET k -2147483648
SET k 2147483648
SET k -2147483649
SET k 9223372036854775807
SET k 007
SET k 12345678901
SET k "{a*20}"
SET k "{a*21}"
SET k "{a*63}bcdefghijklmnopqrstuvwxyz"
SET k abcdefghijklmnopqrstuvwxyz0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ+-
SET k "{x*1000}"
SET k "{x*20000}{y*30000}abcdefghij"
SET k "{x*100000}"
APPEND k 12
INCRBYFLOAT k 1.5
INCRBYFLOAT k 3
SETRANGE k 100 x
HSET k f v
HSET k "" ""
HSET k a 1 b 127 c 128 d -1 e 4095 f 4096 g -4096 h -4097
HSET k a 32767 b 32768 c -32768 d -32769 e 8388607 f 8388608 g -8388608 h -8388609
HSET k a 2147483647 b 2147483648 c -2147483648 d -2147483649 e 9223372036854775807 f -9223372036854775808
HSET k a 007 b -0 c +1 d " 1" e 1.5 f 9223372036854775808
HSET k "{f*63}" "{v*64}" "{g*64}" "{w*63}"
HSET k field1 value1 field2 value2 field3 value3 field4 value4 field5 value5
HSET k f "{v*65}"
HSET k f "{v*5000}"
HSET k "{f*3000}" 12
"""


def equal_bytes(pair):
    for line in EQUAL.strip().split("\n"):
        pair.both("DEL", "k")
        pair.line(line)
        pair.line("DUMP k", line)
        exchange(pair, line)
    pair.both("DEL", "k")
    for i in range(512):
        pair.both("HSET", "k", "field%d" % i, "value%d" % (i * 7919))
    pair.line("DUMP k", "512 fields")
    exchange(pair, "512 fields")
    for i in range(512, 1500):
        pair.both("HSET", "k", "field%d" % i, "x" * (i % 100))
    exchange(pair, "1500 fields")
    for i in range(0, 1500, 3):
        pair.both("HDEL", "k", "field%d" % i)
    exchange(pair, "1000 fields in a table")


def exchange(pair, title):
    """Each server restores what the other dumped."""
    ours, theirs = pair.both("DUMP", "k")
    pair.ours.send("RESTORE", "k2", 0, bulk(theirs), "REPLACE")
    pair.theirs.send("RESTORE", "k2", 0, bulk(ours), "REPLACE")
    for who, c in (("ours", pair.ours), ("theirs", pair.theirs)):
        reply = c.read_raw()
        pair.compared += 1
        if reply != b"+OK\r\n":
            pair.failures.append("%s: %s RESTORE answers %r" % (title, who, reply[:100]))
    pair.line("OBJECT ENCODING k2", title)
    pair.line("GET k2", title)
    pair.line("~HGETALL k2", title)
    pair.line("TYPE k2", title)


def string(b):
    """A short RDB string."""
    return bytes([len(b)]) + b if len(b) < 64 else bytes([0x40 | len(b) >> 8, len(b) & 255]) + b


def ziplist(*entries):
    body, before = b"", 0
    for e in entries:
        item = (bytes([before]) if before < 254 else b"\xfe" + before.to_bytes(4, "little")) + e
        body, before = body + item, len(item)
    size = 10 + len(body) + 1
    return size.to_bytes(4, "little") + (size - 1 - before).to_bytes(4, "little") + len(entries).to_bytes(2, "little") + body + b"\xff"


# values that redis-server 7.0.15 reads but does not write
OLD = [
    b"\x00" + string(b"plain"),
    b"\x00\x80\x00\x00\x00\x03abc",
    b"\x00\x81\x00\x00\x00\x00\x00\x00\x00\x03abc",
    b"\x00\xc0\x05", b"\x00\xc0\xff", b"\x00\xc1\x39\x30", b"\x00\xc2\xff\xff\xff\xff",
    b"\x00\xc3\x04\x0a\x00a\xe0\x00"[:3] + b"\x0a\x00a\xe0\x00\x00",
    b"\x04\x01" + string(b"f") + string(b"v"),
    b"\x04\x02" + string(b"f") + b"\xc0\x07" + string(b"g") + string(b"x" * 70),
    b"\x09" + string(b"\x02\x01f\x01\x00v\x02gg\x03\x01abc?\xff"),
    b"\x09" + string(b"\xfe\x01f\x01\x00v\xff"),
    b"\x0d" + string(ziplist(b"\x01f", b"\x01v")),
    b"\x0d" + string(ziplist(b"\x01a", b"\xfe\x80", b"\x01b", b"\xc0\x00\x80", b"\x01c", b"\xf0\x00\x00\x80", b"\x01d", b"\xf1")),
    b"\x0d" + string(ziplist(b"\x01a", b"\xd0\x00\x00\x00\x80", b"\x01b", b"\xe0" + b"\xff" * 7 + b"\x7f", b"\x01c", b"\xfd")),
    b"\x0d" + string(ziplist(b"\x01a", b"\x40\x46" + b"y" * 70, b"\x01b", b"\x80\x00\x00\x00\x03xyz")),
    b"\x10" + string(b"\x0d\x00\x00\x00\x02\x00\x81f\x02\x81v\x02\xff"),
]
# values that are refused
BAD = [
    b"", b"\x00", b"\x00\x05abcd"[:1], b"\x03\x00", b"\x0f\x00", b"\x12\x00", b"\x63abc", b"\xff",
    b"\x00\xc4\x01", b"\x00\xcf", b"\x00\x82\x00\x00\x00\x01a", b"\x00\x81\xff\xff\xff\xff\xff\xff\xff\xffa", b"\x00\x80\xff\xff\xff\xffa",
    b"\x00\xc3\x04\x80\xff\xff\xff\xff\x00abc", b"\x00\xc3\x05\x0a\x00abcd",
    b"\x04\x00", b"\x04\x81\xff\xff\xff\xff\xff\xff\xff\xff\x01a\x01b", b"\x04\xc0\x01",
    b"\x10\x07\x07\x00\x00\x00\x00\x00\xff", b"\x10\x03abc", b"\x0d\x0b\x0b\x00\x00\x00\x0a\x00\x00\x00\x00\x00\xff", b"\x0d\x02ab", b"\x09\x01\x05",
]
# values that a deep look refuses; without it redis-server may take them, and kv-stash notices while it builds
DEEP_BAD = [
    b"\x09" + string(b"\x02\x01f\x01\x00v\x01f\x01\x00w\xff"),
    b"\x0d" + string(ziplist(b"\x01f", b"\x01v", b"\x01f", b"\x01w")),
    b"\x0d" + string(ziplist(b"\x01f", b"\x01v", b"\x01g")),
    b"\x10" + string(b"\x13\x00\x00\x00\x04\x00\x81f\x02\x81v\x02\x81f\x02\x81w\x02\xff"),
    b"\x10" + string(b"\x0d\x00\x00\x00\x02\x00\x81f\x02\x81v\x03\xff"),
    b"\x10" + string(b"\x0d\x00\x00\x00\x02\x00\x81f\x02\x85v\x02\xff"),
    b"\x10" + string(b"\x10\x00\x00\x00\x03\x00\x81f\x02\x81v\x02\x81g\x02\xff"),
    b"\x04\x02" + string(b"f") + string(b"v") + string(b"f") + string(b"w"),
]
# sound values of types that have no commands yet
# Of other types; one that has no commands is told apart from a damaged one.
OTHERS = {"list": b"\x01\x01\x01a", "set": b"\x02\x01\x01a", "zset": b"\x05\x01\x01a" + bytes(8), "stream": b"\x0f\x00\x00\x00\x00\x00"}
NO_COMMANDS = b"-ERR the value is valid, but type '%s' is not supported yet\r\n"


def sanitize(pair):
    """sanitize-dump-payload: what the deep look finds; here it is found in any case, and nothing is left of it."""
    for mode in ("yes", "clients", "no"):
        pair.both("CONFIG", "SET", "sanitize-dump-payload", mode)
        pair.both("DEL", "k")
        for value in OLD + BAD + (DEEP_BAD if mode != "no" else []):
            title = "%s %r" % (mode, value[:40])
            check(pair, title, pair.both("RESTORE", "k", 0, payload(value), "REPLACE"))
            for line in ("GET k", "~HGETALL k", "OBJECT ENCODING k"):
                pair.line(line, title)
    for value in DEEP_BAD:
        pair.ours.send("RESTORE", "k2", 0, payload(value), "REPLACE")
        reply = pair.ours.read_raw()
        assert reply == b"-ERR Bad data format\r\n", (value, reply)
        pair.ours.send("EXISTS", "k2")
        assert pair.ours.read_raw() == b":0\r\n", value
    for name, value in OTHERS.items():
        ours, theirs = pair.both("RESTORE", "k2", 0, payload(value), "REPLACE")
        assert ours in (theirs, NO_COMMANDS % name.encode()), (name, ours, theirs)
        pair.both("DEL", "k2")
    pair.both("CONFIG", "SET", "sanitize-dump-payload", "no")


def old_forms(pair):
    for value in OLD:
        title = repr(value[:40])
        replies = pair.both("RESTORE", "k", 0, payload(value), "REPLACE")
        check(pair, title, replies)
        for line in ("GET k", "~HGETALL k", "OBJECT ENCODING k"):
            pair.line(line, title)
    for value in BAD:
        check(pair, repr(value[:40]), pair.both("RESTORE", "k", 0, payload(value), "REPLACE"))


def check(pair, title, replies):
    pair.compared += 1
    if replies[0] != replies[1]:
        pair.failures.append("%s\n    redis    %r\n    kv-stash %r" % (title, replies[1][:200], replies[0][:200]))


def arguments(pair):
    """RESTORE's options and the order of its checks."""
    pair.both("SET", "k", "value")
    good = bulk(pair.both("DUMP", "k")[1])
    short, wrong = good[:9], good[:-1] + bytes([good[-1] ^ 1])
    older = payload(good[:-10], 1)
    future = b"4102444800000"
    for args in ([0, good], [0, good, "REPLACE"], [0, short, "REPLACE"], [0, wrong, "REPLACE"], [0, older, "REPLACE"],
                 [0, b""], [0, b"", "REPLACE"], [-1, good], [-1, good, "REPLACE"], ["x", good, "REPLACE"], ["x", wrong], [-1, wrong, "REPLACE"],
                 [0, good, "FOO"], [0, good, "REPLACE", "IDLETIME"], [0, good, "REPLACE", "IDLETIME", "x"], [0, good, "REPLACE", "IDLETIME", -1],
                 [0, good, "REPLACE", "FREQ", 256], [0, good, "REPLACE", "FREQ", -1], [0, good, "REPLACE", "FREQ", 255], [0, good, "REPLACE", "FREQ"],
                 [0, good, "REPLACE", "FREQ", 1, "IDLETIME", 1], [0, good, "REPLACE", "IDLETIME", 1, "FREQ", 1], [0, good, "REPLACE", "IDLETIME", 1000],
                 [100000, good, "REPLACE"], [future, good, "REPLACE", "ABSTTL"], [1, good, "REPLACE", "ABSTTL"], [1, good, "ABSTTL"],
                 [future, good, "absttl", "replace"], [9223372036854775807, good, "REPLACE", "ABSTTL"], [0, good, "REPLACE", "ABSTTL"]):
        title = "RESTORE k %s" % " ".join(repr(a)[:12] for a in args)
        check(pair, title, pair.both("RESTORE", "k", *args))
        for line in ("GET k", "TTL k", "OBJECT IDLETIME k", "EXISTS k"):
            pair.line(line, title)
    for args in (["RESTORE"], ["RESTORE", "k", 0], ["DUMP"], ["DUMP", "none"], ["DUMP", "a", "b"], ["RESTORE-ASKING", "new", 0, good], ["GET", "new"]):
        check(pair, repr(args[:3]), pair.both(*args))
    pair.both("HSET", "h", "a", "b")
    pair.line("RESTORE h 0 x")
    check(pair, "over a hash", pair.both("RESTORE", "h", 0, good, "REPLACE"))
    pair.line("GET h")


def damage(pair, rounds):
    """Damaged payloads with a right checksum: our server answers, and serves on. (redis-server is not asked: it looks less
    closely, and may come to harm later.)"""
    c, chance = pair.ours, random.Random(7)
    values = [v for v in OLD]
    for line in EQUAL.strip().split("\n"):
        pair.both("DEL", "k")
        pair.both(*values_pair.split(line))
        values.append(bulk(pair.both("DUMP", "k")[0])[:-10][:3000])
    answers = {}
    for _ in range(rounds):
        value = bytearray(chance.choice(values))
        for _ in range(chance.randint(1, 3)):
            at = chance.randrange(min(len(value), chance.choice((12, 4000))))
            what = chance.randrange(4)
            if what == 0:
                value[at] ^= 1 << chance.randrange(8)
            elif what == 1:
                value[at] = chance.choice((0, 0x3f, 0x40, 0x7f, 0x80, 0x81, 0xc0, 0xc3, 0xf0, 0xfe, 0xff))
            elif what == 2:
                del value[at:]
            else:
                value[at:at] = bytes([chance.randrange(256)])
            if not value:
                value = bytearray(b"\x00")
        c.send("RESTORE", "damaged", 0, payload(bytes(value)), "REPLACE")
        reply = c.read_raw()
        answers[reply] = answers.get(reply, 0) + 1
        c.send("DUMP", "damaged")
        c.read_raw()
    known = {b"+OK\r\n", b"-ERR Bad data format\r\n"}
    assert known <= set(answers) <= known | {NO_COMMANDS % name.encode() for name in OTHERS}, answers
