#!/usr/bin/python3
"""Cuckoo filters, count-min sketches, most frequent items, t-digests, and pieces of filters:
replies of RedisBloom (sketches.txt), its payloads, what copies, a reload and the log keep, and bad
input."""
import math
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import expected  # noqa: E402
import harness  # noqa: E402
import values_dump  # noqa: E402

FOLDER = os.path.dirname(os.path.abspath(__file__))

# DUMP of RedisBloom 8.0.8, without version and checksum, for the requests in MADE.
PAYLOADS = {
    "bloom": "07813016e5a289bef80402030202020502020202047b14ae47e17a743f020804e9862fb2350e26400240"
    "40020005080244208c1052092102020204047b14ae47e17a643f0209044af7d49edef028400240400200"
    "05083800000700c00100020100",
    "cuckoo": "07813016e5a28982140402020204020b020102020214020102040508b6ad70d4bd6b007b020405086d00"
    "9d6e4a00000000",
    "cms": "078108c4a4f9360f1000020402020241f705c31120010300e0010001f4018003c0000003200800",
    "topk": "07814e8a4af9360f100002020204020204cdccccccccccec3f05c319404005b699b3240100e02100032d"
    "9fcd9b402f00b620370002203605c32830102d9fcd9b040000008848c76b7d7f000001200b400004b699"
    "b324054008004a80170002400b20000505706561720005066170706c650000",
    "tdigest": "07814c3212f9360f100004000000000000f03f04000000000000000004000000000000"
    "62400210020302"
    "000201040000000000002a40040000000000000000040000000000000000040000000000004740040000"
    "00000000624004000000000000f03f04000000000000264004000000000000f03f00",
    "single": "07814c3212f9360f1000040000000000005940040000000000001c40040000000000001c400242620200"
    "0201020004000000000000000004000000000000f03f00",
}
MADE = {
    "bloom": ["BF.RESERVE k 0.01 2", "BF.MADD k a b c"],
    "cuckoo": [
        "CF.RESERVE k 8",
        "CF.INSERT k ITEMS " + " ".join("i%d" % i for i in range(12)),
        "CF.DEL k i0",
    ],
    "cms": ["CMS.INITBYDIM k 4 2", "CMS.INCRBY k x 3 y 500"],
    "topk": ["TOPK.RESERVE k 2 4 2 0.9", "TOPK.ADD k apple pear apple"],
    "tdigest": [
        "TDIGEST.CREATE k COMPRESSION 1",
        "TDIGEST.ADD k " + " ".join(str(i * i) for i in range(13)),
    ],
    "single": ["TDIGEST.CREATE k", "TDIGEST.ADD k 7"],
}
ASKED = {
    "bloom": ["BF.MEXISTS k a b c d e f", "BF.INFO k"],
    "cuckoo": ["CF.MEXISTS k i0 i1 i2 i11 x y", "CF.INFO k"],
    "cms": ["CMS.QUERY k x y z", "CMS.INFO k"],
    "topk": ["TOPK.LIST k WITHCOUNT", "TOPK.INFO k"],
    "tdigest": ["TDIGEST.QUANTILE k 0 0.3 0.5 1", "TDIGEST.MAX k"],
    "single": ["TDIGEST.QUANTILE k 0.5", "TDIGEST.MIN k"],
}
# More than an entry or a block holds, and so little room that it is used up.
LARGE = {
    "bf": ["BF.RESERVE bf 0.001 100000", "BF.MADD bf {items}"],
    "cf": [
        "CF.RESERVE cf 600 BUCKETSIZE 3 EXPANSION 2",
        "CF.INSERT cf ITEMS {items}",
        "CF.DEL cf i7",
    ],
    "cms": ["CMS.INITBYDIM cms 5000 4", "CMS.INCRBY cms {counted}"],
    "topk": ["TOPK.RESERVE topk 300 1000 4 0.9", "TOPK.INCRBY topk {counted}"],
    "td": ["TDIGEST.CREATE td COMPRESSION 400", "TDIGEST.ADD td {numbers}"],
}
ITEMS = ["i%d" % i for i in range(2000)]
WORDS = {
    "items": " ".join(ITEMS),
    "numbers": " ".join(str(i * 7919 % 2003 / 8) for i in range(3000)),
    "counted": " ".join("%s %d" % (item, 1 + i * 31 % 97) for i, item in enumerate(ITEMS)),
}
BAD = [
    ("CMS.INITBYDIM x 2294967296 2294967296", "CMS: Insufficient memory"),
    ("CMS.INITBYPROB x 1e-16 1e-16", "CMS: Insufficient memory"),
    ("CMS.INITBYDIM x 9223372036854775807 9223372036854775807", "CMS: invalid init arguments"),
    ("CMS.INITBYPROB x 1e-300 0.5", "CMS: invalid init arguments"),
    ("TOPK.RESERVE x 4294967295 4294967295 4294967295 0.9", "ERR Insufficient memory"),
    ("TOPK.RESERVE x 4294967295", "ERR Insufficient memory"),
    ("TDIGEST.CREATE x COMPRESSION 9223372036854775807", "ERR T-Digest: allocation failed"),
    ("CF.RESERVE x 1073741825", "Capacity must be in the range"),
    ("BF.INSERT x CAPACITY 1073741824 ERROR 1e-9 ITEMS a", "ERR Insufficient memory"),
]


def say(c, line):
    return c.command(*line.split())


def check_payloads(c):
    """Both read what RedisBloom wrote, and write the same, but for addresses in its memory."""
    for name, text in PAYLOADS.items():
        made = [say(c, line) for line in ["DEL k"] + MADE[name]]
        assert not [r for r in made if isinstance(r, harness.Error)], made
        own = c.command("DUMP", "k")[:-10]
        assert own.hex() == text or name in ("topk", "single"), (name, own.hex())
        answers = [say(c, line) for line in ASKED[name]]
        payload = values_dump.payload(bytes.fromhex(text))
        assert c.command("RESTORE", "k", "0", payload, "REPLACE") == "OK", name
        assert [say(c, line) for line in ASKED[name]] == answers, name


def check_bad_increments(c):
    """TOPK.INCRBY counts the items in front of the first bad increment."""
    assert say(c, "TOPK.RESERVE partly 3") == "OK"
    for words, good in ("a -5", 0), ("a 100001 b 1", 0), ("a 2 b x c 1", 1), ("a 1 b 1 c 1.5", 2):
        reply = say(c, "TOPK.INCRBY partly " + words)
        assert reply[:-1] == [None] * good and "increment must be" in reply[-1].text, reply
    assert say(c, "TOPK.LIST partly WITHCOUNT") == [b"a", 3, b"b", 1]
    assert say(c, "DEL partly") == 1


def check_large(c):
    """DUMP, COPY and a reload keep all; so does what comes afterwards."""
    for key, lines in LARGE.items():
        for line in lines:
            assert not isinstance(say(c, line.format(**WORDS)), harness.Error), line
        payload = c.command("DUMP", key)
        assert c.command("RESTORE", key + "2", "0", payload) == "OK", key
        assert c.command("DUMP", key + "2") == payload, key
        assert c.command("COPY", key, key + "3") == 1
        assert c.command("DUMP", key + "3") == payload, key
    assert say(c, "TOPK.RESERVE empty 2") == "OK" and c.command("TOPK.ADD", "empty", "") == [None]
    digest = c.command("DEBUG", "DIGEST")
    assert c.command("DEBUG", "RELOAD") == "OK" and c.command("DEBUG", "DIGEST") == digest
    assert c.command("TOPK.QUERY", "empty", "", "x") == [1, 0]
    for key in ("topk", "topk2", "topk3"):  # chance is a part of the value
        say(c, "TOPK.INCRBY %s %s" % (key, WORDS["counted"]))
    assert c.command("DUMP", "topk") == c.command("DUMP", "topk2") == c.command("DUMP", "topk3")
    assert all(c.command("CF.MEXISTS", "cf", *ITEMS[8:])) and c.command("CF.INFO", "cf")[5] > 1
    counts = c.command("CMS.QUERY", "cms", *ITEMS)
    assert all(n >= 1 + i * 31 % 97 for i, n in enumerate(counts))
    c.command("CONFIG", "RESETSTAT")
    median = float(c.command("TDIGEST.QUANTILE", "td", "0.5")[0])
    assert b"\r\nkeyspace_hits:1\r\n" in c.command("INFO", "stats"), "one question looks once"
    assert math.isclose(median, 1001 / 8, rel_tol=0.01), median


def check_equal_items(c):
    """One command knows which tables are full for them. It fills the others as many commands do."""
    items = ["x", "x", "x", "y"] * 400
    assert c.command("CONFIG", "SET", "cf-max-expansions", 1000) == "OK"
    assert c.command("CF.INSERT", "at_once", "ITEMS", *items) == [1] * len(items)
    assert set(c.pipeline([("CF.ADD", "one_by_one", item) for item in items])) == {1}
    assert c.command("CF.INFO", "at_once")[5] > 100
    assert c.command("DUMP", "at_once") == c.command("DUMP", "one_by_one")
    assert c.command("CONFIG", "SET", "cf-max-expansions", 32) == "OK"


def check_holes(c):
    """What was never written takes no memory, after a copy or a reload either."""
    for line in (
        "BF.RESERVE bf 0.01 20000000",
        "BF.ADD bf x",
        "CMS.INITBYDIM cms 1000000 4",
        "CMS.INCRBY cms x 7",
        "CMS.INITBYDIM cms2 1000000 4",
        "CMS.MERGE cms2 1 cms",
    ):
        assert not isinstance(say(c, line), harness.Error), line
    c.command("COPY", "bf", "bf2")
    for _ in range(2):
        for key in "bf", "bf2", "cms", "cms2":
            assert c.command("MEMORY", "USAGE", key) < 200000, key
        assert c.command("DEBUG", "RELOAD") == "OK"
    assert c.command("CMS.QUERY", "cms2", "x") == [7]
    c.command("FLUSHALL")


def check_log(c):
    """The log, a rewritten one too, says what happened, also if the parameters are others then."""
    rules = {
        "bf-initial-size": "7",
        "bf-error-rate": "0.125",
        "bf-expansion-factor": "3",
        "cf-initial-size": "30",
        "cf-bucket-size": "3",
        "cf-max-iterations": "5",
        "cf-expansion-factor": "4",
        "cf-max-expansions": "64",
    }
    usual = dict(zip(*[iter(c.command("CONFIG", "GET", "?f-*"))] * 2))
    assert c.command("CONFIG", "SET", "appendonly", "yes") == "OK"
    for name, value in rules.items():
        assert c.command("CONFIG", "SET", name, value) == "OK", name
    for line in (
        "BF.ADD made x",
        "CF.ADD made2 x",
        "BF.INSERT made3 CAPACITY 5 ITEMS {items}",
        "BF.RESERVE made4 0.01 100",
        "CF.RESERVE made5 1000",
        "CF.RESERVE parts 2 BUCKETSIZE 1 EXPANSION 1",
        "CF.INSERT parts ITEMS " + " ".join(ITEMS[:80]),
        "CF.ADD parts more",
        "TOPK.INCRBY topk {counted}",
        "TDIGEST.MERGE td 1 td2",
        "CMS.MERGE cms 1 cms2",
    ):
        assert not isinstance(say(c, line.format(**WORDS)), harness.Error), line
    for name, value in usual.items():
        assert c.command("CONFIG", "SET", name, value) == "OK", name
    digest = c.command("DEBUG", "DIGEST")
    assert c.command("DEBUG", "LOADAOF") == "OK" and c.command("DEBUG", "DIGEST") == digest
    assert c.command("BF.INFO", "made", "CAPACITY") == [7]
    assert c.command("CF.INFO", "made2")[11] == 3


def check_digests_at_their_limits(c):
    """A log's base merges a t-digest and rounds its weights, so the loaded one overflows at other
    writes than the server's. The loader must take all that the server has accepted."""
    def rewrite():
        harness.wait_for("a rewrite begins", lambda: not is_error(c.command("BGREWRITEAOF")))
        harness.wait_for("it ends", lambda: all(
            b"aof_rewrite_%s:0" % state in c.command("INFO", "persistence")
            for state in (b"in_progress", b"scheduled")))

    def is_error(reply):
        return isinstance(reply, harness.Error)

    def sizes():
        return [c.command("TDIGEST.INFO", key)[13] for key in ("heavy", "full", "narrow")]

    def add(count):
        return c.command("TDIGEST.ADD", "full", *(rng.randrange(5000) for _ in range(count)))

    rng = random.Random(1)
    c.pipeline([["FLUSHALL"], *(["TDIGEST.CREATE", key] for key in ("heavy", "power", "full"))])
    # The base rounds 2^63 - 300 observations up to the most that a digest takes.
    c.command("TDIGEST.ADD", "power", 1)
    for bit in range(63):
        if (2**63 - 300) >> bit & 1:
            assert say(c, "TDIGEST.MERGE heavy 1 power") == "OK"
        say(c, "TDIGEST.MERGE power 1 power")
    # Behind 2^53 observations, light centroids may no longer merge, and then fill the room.
    c.pipeline([["TDIGEST.CREATE", "seed", "COMPRESSION", 5],
                ["TDIGEST.ADD", "seed", *range(1, 16), *[16] * 48],
                *[["TDIGEST.MERGE", "seed", 1, "seed"]] * 57, ["TDIGEST.MERGE", "full", 1, "seed"]])
    assert add(100) == "OK"
    rewrite()
    assert say(c, "TDIGEST.ADD heavy 2") == add(1000) == "OK"
    assert say(c, "TDIGEST.MERGE narrow 1 full COMPRESSION 3") == "OK"
    assert is_error(say(c, "TDIGEST.ADD heavy" + " 3" * 300))
    before = sizes()
    assert c.command("DEBUG", "LOADAOF") == "OK"
    assert b"aof_load_skipped_commands:0" in c.command("INFO", "persistence")
    assert all(abs(a - b) < 4096 for a, b in zip(before, sizes())), (before, sizes())


def check_long_names(c):
    """A value that fills its entry gets a name that does not fit there."""
    long = "n" * 2047
    kinds = {
        "SET k %s": lambda n: "x" * n,
        "CMS.INITBYDIM k %d 2": lambda n: n // 8,
        "BF.RESERVE k 0.01 %d": lambda n: n * 8 // 11,
        "TOPK.RESERVE k 1 %d 1 0.9": lambda n: n // 8,
        "CF.RESERVE k %d": int,
        "JSON.SET k $ %s": lambda n: '"%s"' % ("x" * (n // 2)),
        "TDIGEST.CREATE k COMPRESSION %d": lambda n: n // 100,
        "RPUSH k %s": lambda n: "x" * (n // 2),
        "HSET k f %s": lambda n: "x" * n,
    }
    for line, size in kinds.items():
        for n in (*range(5600, 8000, 400), *range(7940, 8200, 12)):
            assert not isinstance(say(c, line % size(n)), harness.Error), line
            payload = c.command("DUMP", "k")
            for old, new in ("k", long), (long, "k"):
                assert c.command("RENAME", old, new) == "OK"
                assert c.command("DUMP", new) == payload, (line, n)
            c.command("DEL", "k")
    assert c.command("DEBUG", "CHECK-REGION") == "OK"


def check_shorter(c):
    """Filters and lists become shorter while a snapshot has yet to save them: it has them whole."""
    c.command("FLUSHALL")
    c.pipeline([("SET", "key:%d" % i, i) for i in range(300)])
    made = ["x%d" % i for i in range(10000)]
    assert say(c, "CF.RESERVE cf 8192") == "OK" and say(c, "TOPK.RESERVE topk 50 600 4 0.9") == "OK"
    assert set(c.command("CF.INSERT", "cf", "ITEMS", *made)) == {1}
    assert c.command("CF.INFO", "cf")[5] == 2
    c.command("TOPK.ADD", "topk", *("n" * 150 + "%d" % i for i in range(50)))
    digest, length = c.command("DEBUG", "DIGEST"), c.command("MEMORY", "USAGE", "cf")
    assert c.command("CONFIG", "SET", "rdb-key-save-delay", "20000") == "OK"
    assert c.command("BGSAVE") == "Background saving started"
    # in one transaction, as the snapshot soon saves what has changed
    replies = c.pipeline(
        [
            ("MULTI",),
            *(("CF.DEL", "cf", item) for item in made[:9000]),
            ("EXEC",),
            ("MULTI",),
            *(("TOPK.INCRBY", "topk", "m" * (200 + 16 * i), 100 + i) for i in range(200)),
            ("EXEC",),
        ]
    )
    assert replies[9001] == [1] * 9000 and len(replies[-1]) == 200
    assert c.command("CF.INFO", "cf")[5] == 1 and c.command("MEMORY", "USAGE", "cf") < length
    assert b"rdb_bgsave_in_progress:1" in c.command("INFO", "persistence")
    assert set(c.command("CF.MEXISTS", "cf", *made[9000:])) == {1}
    assert c.command("CONFIG", "SET", "rdb-key-save-delay", "0") == "OK"
    harness.wait_for(
        "the snapshot", lambda: b"rdb_bgsave_in_progress:0" in c.command("INFO", "persistence")
    )
    assert c.command("DEBUG", "CHECK-REGION") == "OK"
    assert c.command("DEBUG", "RELOAD", "NOSAVE") == "OK"
    assert c.command("DEBUG", "DIGEST") == digest


def check_pieces(c):
    """SCANDUMP and LOADCHUNK carry a filter over; pieces may have any length."""
    for kind in ("BF", "CF"):
        key, place = kind.lower(), 0
        while True:
            place, piece = c.command(kind + ".SCANDUMP", key, str(place))
            if place == 0:
                break
            cut = len(piece) // 3 if place > 1 else 0
            for end in (cut, len(piece)):
                part = piece[:cut] if end == cut else piece[cut:]
                if part:
                    at = str(place - len(piece) + end) if place > 1 else "1"
                    assert c.command(kind + ".LOADCHUNK", key + "4", at, part) == "OK"
        assert c.command("DUMP", key + "4") == c.command("DUMP", key), kind


def check_bad(c):
    for line, error in BAD:
        reply = say(c, line)
        assert isinstance(reply, harness.Error) and reply.text.startswith(error), (line, reply)
    assert c.command("EXISTS", "x") == 0


def check_damaged(c):
    """Payloads and heads that were cut or changed are refused, or make a value that works."""
    chance = random.Random(3)
    asks = {name: [line.replace(" k", " x") for line in lines] for name, lines in ASKED.items()}
    for name, text in PAYLOADS.items():
        whole = bytes.fromhex(text)
        for _ in range(150):
            bytes_ = bytearray(whole)
            for _ in range(chance.randrange(1, 4)):
                bytes_[chance.randrange(9, len(bytes_))] = chance.choice((0, 1, 2, 127, 128, 255))
            cut = bytes(bytes_[: chance.choice((len(bytes_), chance.randrange(9, len(bytes_))))])
            if c.command("RESTORE", "x", "0", values_dump.payload(cut), "REPLACE") != "OK":
                continue
            for line in asks[name] + [MADE[name][-1].replace(" k", " x")]:
                say(c, line)
        assert c.command("PING") == "PONG", name
    for kind in ("BF", "CF"):
        head = c.command(kind + ".SCANDUMP", kind.lower(), "0")[1]
        for _ in range(200):
            bytes_ = bytearray(head)
            bytes_[chance.randrange(len(head))] = chance.choice((0, 1, 2, 127, 128, 255))
            c.command("DEL", "x")
            if c.command(kind + ".LOADCHUNK", "x", "1", bytes(bytes_)) == "OK":
                say(c, kind + ".ADD x a")
                say(c, kind + ".EXISTS x a")


def main():
    with open(os.path.join(FOLDER, "sketches.txt"), encoding="ascii") as f:
        replies = f.read()
    newest = harness.Kvstash(workers=2)
    newest.announced = None
    with newest as server:
        for version in (2, 3):
            expected.play(server, replies, version)
        with server.connect() as c:
            check_payloads(c)
            check_bad_increments(c)
            check_large(c)
            check_log(c)
            check_pieces(c)
            check_bad(c)
            check_damaged(c)
            check_digests_at_their_limits(c)
    with harness.Kvstash("--shards", "1", workers=2) as server, server.connect() as c:
        check_long_names(c)  # where RENAME can let a value lie
        check_equal_items(c)
        check_holes(c)
        check_shorter(c)


harness.run(main)
