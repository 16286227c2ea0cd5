#!/usr/bin/python3
"""A small change of a large JSON document logs a small record, whatever its path is, and replicas
of each release get the primary's document from it. The writes are drawn from the seed.

    tests/proofs/ways/test_json_records.py [WRITES]
"""
import contextlib
import json
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import released  # noqa: E402
import replica_pair  # noqa: E402

ITEMS = 1500
SMALL = 5000  # bytes of the log; the document has more than 200,000
BLANKS = 400000
NAMES = ["a", "", 'q"q', "b\\", '\\"', "'", "é\n\0", "\\u0061", "x.y[0]", "n" * 100]
LARGEST = 2**63 - 1


def item(i):
    return {"id": "k%d" % i, "n": i, "s": "x" * (5000 if i % 500 == 7 else 40), "on": True,
            "l": [1, [2, [3]], {"l": [4]}], "big": [LARGEST], "o": {"n": 0.5, "z": None}}


def document():
    odd = {name: item(ITEMS + i) for i, name in enumerate(NAMES)}
    return json.dumps({"items": [item(i) for i in range(ITEMS)], "odd": odd,
                       "flat": list(range(3000))})


def draw_items():
    """A path to a few items, which release 0.4.0 would read differently."""
    ids = "|".join(str(random.randrange(ITEMS)) for _ in range(3))
    i, k = random.randrange(ITEMS // 2), ITEMS + random.randrange(len(NAMES))
    return random.choice([
        '$.items[?(@.id=~"^k(%s)$")]' % ids, '$.items[?match(@.id,"k(%s)")]' % ids,
        "$.items[%d:%d:-2]" % (i + 5, i), "$.items [%d,%d,-1]" % (i, i),
        '$.odd[?(@.id=~"^k%d$")]' % k, '$.odd[?(@.id=="k%d"&&@.absent!=1)]' % k])


def draw_write():
    at, value = draw_items(), json.dumps(random.choice([7, "é", [1, None], {"n": 1, "z": None}]))
    fixed = '$.items[%d]["\\u00e9%d"]' % (random.randrange(ITEMS // 2), random.randrange(2))
    arrays = at + random.choice([".l", "..l", ".l..*"])
    return random.choice([
        ["JSON.SET", "d", at + ".o", value], ["JSON.SET", "d", at + "..n", 1, "XX"],
        ["JSON.SET", "d", fixed, value], ["JSON.SET", "d", fixed, "[0.1234567]", "FPHA", "FP16"],
        ["JSON.MSET", "d", "$.a", 1, "e", "$", value, "d", at + ".o", value, "d", "$.a", value,
         "d", fixed, 2, "d", "$.none[?(@.x=~'a')]", 3, "d", "$.b", value],
        ["JSON.MERGE", "d", at + ".o", value], ["JSON.MERGE", "d", fixed, value],
        ["JSON.MERGE", "d", at, '{"on":null,"new":{"a":null}}'],
        ["JSON.DEL", "d", at.replace("$.odd", "$.none")], ["JSON.DEL", "d", at + ".l..[0]"],
        ["JSON.FORGET", "d", "$.flat[%d::-900]" % random.randrange(3000)],
        ["JSON.NUMINCRBY", "d", at + "..n", 0.1], ["JSON.NUMMULTBY", "d", at + ".n", -1],
        ["JSON.NUMINCRBY", "d", "$.items[%d].big[0]" % random.randrange(ITEMS // 2), 1],
        ["JSON.STRAPPEND", "d", at + ".s", '"é"'], ["JSON.TOGGLE", "d", at + ".on"],
        ["JSON.ARRAPPEND", "d", arrays, value, 1], ["JSON.ARRINSERT", "d", arrays, 0, value],
        ["JSON.ARRAPPEND", "d", "$ .flat", 1], ["JSON.ARRPOP", "d", arrays, 0],
        ["JSON.ARRPOP", "d", "FORMAT", "STRINGS", arrays], ["JSON.ARRTRIM", "d", arrays, 1, 1],
        ["JSON.CLEAR", "d", at + ".l..*"]])


def logged_bytes(c, *commands):
    """What the write adds to the append-only file. WAITAOF answers once the file has it."""
    def size():
        assert c.command("WAITAOF", 1, 0, 0)[0] == 1
        return sum(f.stat().st_size for f in os.scandir(c.folder) if f.name.endswith(".incr.aof"))

    before = size()
    reply = c.pipeline(commands)[-1]
    assert not isinstance(reply, harness.Error), (reply, "%.1000r" % (commands,))
    return size() - before


def assert_all_same(primary, replicas):
    reads = [["JSON.GET", "small"], ["JSON.GET", "d"], ["JSON.GET", "e"], ["PEXPIRETIME", "d"]]
    expected = [primary.command(*words) for words in reads]
    for replica in replicas:
        replica_pair.wait_for_all(replica, primary)
        assert [replica.command(*words) for words in reads] == expected, replica.program
    assert replica_pair.full_copies(primary) == len(replicas)
    assert primary.command("DEBUG", "LOADAOF") == "OK"
    assert [primary.command(*words) for words in reads] == expected


def small_writes(c):
    for _ in range(harness.number(150)):
        words = draw_write()
        assert logged_bytes(c, words) < SMALL, words
    for number in range(len(NAMES)):
        path = '$.odd[?(@.id=~"^k%d$")].s' % (ITEMS + number)
        assert 0 < logged_bytes(c, ["JSON.STRAPPEND", "d", path, '"y"']) < SMALL, NAMES[number]
    assert c.command("JSON.SET", "d", "$.long", json.dumps({"n" * 3000: [1]})) == "OK"
    assert logged_bytes(c, ["JSON.ARRAPPEND", "d", "$ .long.*", 2]) < SMALL
    assert logged_bytes(c, ["JSON.ARRPOP", "d", "$.odd[?(@.x=~'a')]"]) == 0


def long_writes(c):
    """A long write changes a copy of its document, and begins its transaction afterwards. The
    work of reading so many blanks makes any write long."""
    def slow(path):
        return "$" + " " * BLANKS + path[1:]

    def changes(*commands):
        before = c.command("JSON.GET", "d")
        size = logged_bytes(c, *commands)
        return size, c.command("JSON.GET", "d") != before

    pair = slow("$.items[20,10]")
    for words in (["JSON.SET", "d", pair + ".n", -7], ["JSON.SET", "d", slow("$.set"), 1],
                  ["JSON.MSET", "d", pair + ".n", -8], ["JSON.MERGE", "d", pair, '{"m":[1]}'],
                  ["JSON.MERGE", "d", slow("$.merged"), 1], ["JSON.DEL", "d", slow("$.flat[5,9]")],
                  ["JSON.ARRAPPEND", "d", pair + ".m", 2, 3], ["JSON.ARRPOP", "d", pair + ".m"],
                  ["JSON.NUMINCRBY", "d", pair + ".n", 0.5]):
        size, has_changed = changes(words)
        assert has_changed and 0 < size < SMALL, (words[0], words[2][-20:], size)
    size, has_changed = changes(["MULTI"], ["JSON.ARRAPPEND", "d", pair + ".m", 4],
                                ["JSON.ARRAPPEND", "d", "$.items[10].m", 5], ["EXEC"])
    assert has_changed and 0 < size < SMALL, size
    assert changes(["JSON.SET", "d", slow("$.absent"), 1, "XX"]) == (0, False)
    assert changes(["JSON.DEL", "d", slow("$.items[10,20].absent")]) == (0, False)


def large_writes(c):
    """No write logs much more than its document, however many places it changes."""
    most = 3 * len(c.command("JSON.GET", "d"))
    assert logged_bytes(c, ["JSON.NUMINCRBY", "d", "$ .flat[*]", 1]) < most
    assert logged_bytes(c, ["JSON.MSET", *["d", "$ .flat[:900]", 1] * 40]) < most
    patch = json.dumps({"name%d" % i: None for i in range(300)})
    assert logged_bytes(c, ["JSON.MERGE", "d", "$ .items[:900]", patch]) < most


def main():
    with contextlib.ExitStack() as servers:
        primary = harness.Kvstash("--appendonly", "yes", "--appendfsync", "always",
                                  "--auto-aof-rewrite-percentage", 0)
        replicas = [harness.Kvstash(workers=1) for _ in range(2)]
        replicas[0].program = released.previous()
        for server in primary, *replicas:
            server.announced = "8.8.0"
            servers.enter_context(server)
        for replica in replicas:
            replica_pair.follow(replica, primary)
        with primary.connect() as c:
            c.folder = primary.dir + "/appendonlydir"
            c.pipeline([["JSON.SET", "d", "$", document()], ["PEXPIREAT", "d", 1 << 45]])
            long_writes(c)
            small_writes(c)
            # The whole documents of large writes would hide a wrong small one.
            assert c.command("COPY", "d", "small") == 1
            large_writes(c)
        assert_all_same(primary, replicas)


harness.run(main)
