#!/usr/bin/python3
"""Vector sets: replies, recall beside an exact search, what copies, snapshots and files keep,
searches while others write, and bad input.

With the argument `replies` it checks only the replies.
"""
import math
import os
import random
import sys
import threading

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import values_dump  # noqa: E402
from vector_sets import DIMS, check_links, floats, make_vectors, near, recall_of  # noqa: E402

MEMBERS, QUERIES = 3000, 60
REPLACED, FEW, SEARCHES = 3000, 30, 3000  # of sets that are replaced while searches run
RECALL = 0.95
INVALID = "ERR invalid vector specification"


def check_replies(c):
    def says(*words):
        return c.command(*words)
    assert says("VADD", "k", "VALUES", "3", "1", "0", "0", "x") == 1
    assert says(
        "VADD", "k", "FP32", floats([0, 2, 0]), "y", "SETATTR", '{"n":1}', "CAS", "EF", "9") == 1
    assert says("VADD", "k", "VALUES", "3", "-1", "0", "0", "z") == 1
    assert says("VCARD", "k") == 3 and says("VDIM", "k") == 3 and says("TYPE", "k") == "vectorset"
    assert says("VSIM", "k", "VALUES", "3", "5", "0", "0", "WITHSCORES") == [
        b"x", b"1", b"y", b"0.5", b"z", b"0"]
    assert says("VSIM", "k", "ELE", "x", "WITHSCORES", "EPSILON", "0.6", "WITHATTRIBS") == [
        b"x", b"1", None, b"y", b"0.5", b'{"n":1}']
    assert says("VSIM", "k", "ELE", "x", "COUNT", "1") == [b"x"]
    assert says("VSIM", "k", "ELE", "x", "FILTER", ".n == 1") == [b"y"]
    assert [float(n) for n in says("VEMB", "k", "y")] == [0, 2, 0]
    assert says("VEMB", "k", "y", "RAW")[0:3:2] == ["int8", b"2"]
    assert says("VADD", "k", "VALUES", "3", "0", "1", "1", "x") == 0 and says("VCARD", "k") == 3
    assert says("VGETATTR", "k", "y") == b'{"n":1}' and says("VSETATTR", "k", "y", "") == 1
    assert says("VGETATTR", "k", "y") is None and says("VSETATTR", "k", "none", "1") == 0
    assert says("VISMEMBER", "k", "y") == 1 and says("VISMEMBER", "k", "none") == 0
    assert says("VRANGE", "k", "-", "+") == [b"x", b"y", b"z"]
    assert says("VRANGE", "k", "(x", "[z", "1") == [b"y"]
    assert sorted(says("VRANDMEMBER", "k", "5")) == [b"x", b"y", b"z"]
    assert len(says("VRANDMEMBER", "k", "-7")) == 7
    assert says("VRANDMEMBER", "k") in (b"x", b"y", b"z")
    assert sorted(says("VLINKS", "k", "x")[-1]) == [b"y", b"z"]
    info = says("VINFO", "k")
    assert dict(zip(info[::2], info[1::2]))["size"] == 3
    assert says("VREM", "k", "x") == 1 and says("VREM", "k", "x") == 0
    assert says("VREM", "k", "y") == 1 and says("VREM", "k", "z") == 1 and says("EXISTS", "k") == 0


def check_refused(c):
    """An error at once, and nothing has changed."""
    assert c.command("VADD", "k", "VALUES", "2", "1", "2", "a") == 1
    digest = c.command("DEBUG", "DIGEST")
    for words, error in [
            ("VADD k VALUES 2 nan 1 b", INVALID), ("VADD k VALUES 2 inf 1 b", INVALID),
            ("VADD k VALUES 2 3e38 3e38 b", INVALID), ("VADD k VALUES 3 1 2 b", INVALID),
            ("VADD k VALUES 99999999999 1 b", INVALID), ("VADD k VALUES 0 b c", INVALID),
            ("VADD k FP32 12345 b", INVALID), ("VADD k REDUCE 3 VALUES 2 1 2 b", INVALID),
            ("VADD k VALUES 3 1 2 3 b", "ERR Vector dimension mismatch - got 3 but set has 2"),
            ("VADD k VALUES 2 1 2 b BIN",
             "ERR asked quantization mismatch with existing vector set"),
            ("VADD k VALUES 2 1 2 b M 8", "ERR asked M value mismatch with existing vector set"),
            ("VADD k VALUES 2 1 2 b M 3", "ERR invalid M"),
            ("VADD k VALUES 2 1 2 b M 257", "ERR invalid M"),
            ("VADD k VALUES 2 1 2 b EF 0", "ERR invalid EF"),
            ("VADD k VALUES 2 1 2 b HUH", "ERR invalid option after element"),
            ("VADD new VALUES 2 nan 1 b", INVALID), ("VADD new VALUES 2 3e38 3e38 b", INVALID),
            ("VSIM k VALUES 3 1 2 3", "ERR Vector dimension mismatch - got 3 but set has 2"),
            ("VSIM k ELE nobody", "ERR element not found in set"),
            ("VSIM k ELE a COUNT 0", "ERR invalid COUNT"),
            ("VSIM k ELE a HUH", "ERR syntax error in VSIM command"),
            ("VSIM k ELE a FILTER 1+", "ERR syntax error in FILTER expression near: 1+"),
            ("VDIM new", "ERR key does not exist")]:
        reply = c.command(*words.split())
        assert reply == harness.Error(error), (words, reply)
    assert c.command("VADD", "k", "VALUES", "2", "1", "2", "b" * 9000) == 1  # a long name is none
    assert c.command("VSIM", "k", "ELE", "a", "COUNT", "9223372036854775807", "EF", "1000000") != []
    assert c.command("VSIM", "new", "ELE", "a") == [] and c.command("VCARD", "new") == 0
    assert c.command("VREM", "k", "b" * 9000) == 1
    assert c.command("DEBUG", "DIGEST") == digest and c.command("EXISTS", "new") == 0
    assert c.command("VADD", "k", "VALUES", "2", "0", "0", "zeros") == 1
    name, score, *rest = c.command("VSIM", "k", "ELE", "a", "WITHSCORES")
    assert name == b"a" and float(score) > 0.99 and rest == [b"zeros", b"0.5"]
    c.command("DEL", "k")


def check_limits(c):
    """What would be too long in files, or too slow."""
    assert c.command("VADD", "k", "VALUES", "2", "1", "0", "a") == 1
    for wrong in (math.nan, math.inf, -math.inf):  # VALUES has no word for these
        for vector in ([100, wrong], [wrong, 100]):
            for kind in ([], ["NOQUANT"], ["BIN"]):
                reply = c.command("VADD", "new", "FP32", floats(vector), "b", *kind)
                assert reply == harness.Error(INVALID), (vector, kind, reply)
            assert c.command("VSIM", "k", "FP32", floats(vector)) == harness.Error(INVALID), vector
    assert c.command("EXISTS", "new") == 0 and c.command("DEL", "k") == 1
    zeros = floats([0] * 65536)
    assert c.command("VADD", "k", "REDUCE", "257", "FP32", zeros, "a") == harness.Error(
        "ERR REDUCE from 65536 to 257 dimensions needs a matrix of more than 64 MB; ask for fewer")
    assert c.command("VADD", "k", "REDUCE", "256", "FP32", zeros, "a") == 1
    assert c.command("RESTORE", "k", "0", c.command("DUMP", "k"), "REPLACE") == "OK"
    c.command("DEL", "k")


def check_long_attributes(c):
    """An element takes the same text on whatever level it is, as replicas choose other levels."""
    names = ["%02d" % i for i in range(60)]
    c.pipeline([("VADD", "k", "VALUES", "2", "1", i, name, "M", "4")
                for i, name in enumerate(names)])
    low, high = 1, 100000
    while low + 1 < high:
        middle = (low + high) // 2
        taken = c.command("VSETATTR", "k", names[0], "x" * middle) == 1
        low, high = (middle, high) if taken else (low, middle)
    assert low == 65536
    assert set(c.pipeline([("VSETATTR", "k", name, "x" * low) for name in names])) == {1}
    assert set(c.pipeline([("VGETATTR", "k", name) for name in names])) == {b"x" * low}
    assert not {1} & set(c.pipeline([("VSETATTR", "k", name, "x" * high) for name in names]))
    assert c.command("VCARD", "k") == len(names)
    check_links(c, "k")
    c.command("DEL", "k")


def rdb_length(n):
    return bytes([n]) if n < 64 else b"\x81" + n.to_bytes(8, "big")


def payload_of(c, dims, m, members):
    """A set as Redis writes it. members: id, vector, (room for links, ids of these) by level."""
    def numbers(*all_of_them):
        return b"".join(b"\x02" + rdb_length(n) for n in all_of_them)

    def string(text):
        return b"\x05" + rdb_length(len(text)) + text
    assert c.command("VADD", "model", "VALUES", "1", "1", "a") == 1
    made = c.command("DUMP", "model")[:10]  # says that it is a vector set
    assert c.command("DEL", "model") == 1
    made += numbers(dims, len(members), m << 8 | 1, 0)
    for name, vector, levels in members:
        words = [name, len(levels) - 1]
        for room, links in levels:
            words += [len(links), room, *links]
        made += string(b"%d" % name) + string(vector)
        made += numbers(len(words) + 1, *words, 0x3f8000003f800000)  # length and range 1
    return values_dump.payload(made + b"\x00")


def check_long_lists(c):
    """Redis lets lists of links grow beyond what M says; here one of M 4 has 600."""
    dims, centre = 610, 601
    members = [(centre, b"\x05" * dims, [(600, range(1, centre))])]
    for i in range(1, centre):
        members.append((i, bytes(i) + b"\x7f" + bytes(dims - i - 1), [(8, [centre])]))
    assert c.command("RESTORE", "k", "0", payload_of(c, dims, 4, members)) == "OK"
    for i in range(centre, dims):
        vector = [float(d == i) + 0.1 for d in range(dims)]
        assert c.command("VADD", "k", "FP32", floats(vector), "new %d" % i, "M", "4") == 1
    links = c.command("VLINKS", "k", centre)[0]
    assert len(links) == 600 and b"new 601" in links  # one of the others had to go
    check_links(c, "k")
    c.command("DEL", "k")


def check_least_byte(c):
    """No server writes -128 for a number; in a damaged or made up payload it counts as -127."""
    members = [(1, b"\x80\x7f", [(8, [2])]), (2, b"\x7f\x80", [(8, [1])])]
    assert c.command("RESTORE", "k", "0", payload_of(c, 2, 4, members)) == "OK"
    assert c.command("VEMB", "k", "1", "RAW")[1] == b"\x81\x7f"
    assert c.command("VEMB", "k", "2", "RAW")[1] == b"\x7f\x81"
    c.command("DEL", "k")


def check_refused_plan(c):
    """What a refused VADD found out about its neighbours is not used by a later one."""
    def add(degrees, name, *options):
        x, y = math.cos(math.radians(degrees)), math.sin(math.radians(degrees))
        return c.command("VADD", "k", "VALUES", "2", x, y, name, "M", "4", *options)
    for i in range(1, 10):
        assert add(i, i) == 1
    assert add(20, "last") == 1
    assert "bytes" in add(0, "new", "SETATTR", "x" * 65537).text
    for i in range(1, 10):
        assert c.command("VREM", "k", i) == 1
    assert c.command("MULTI") == "OK" and add(0, "new") == "QUEUED"
    assert c.command("EXEC") == [1]
    assert c.command("VLINKS", "k", "new")[-1] == [b"last"]
    c.command("DEL", "k")


def check_large_ids(c):
    """Redis counts ids up for ever. They say nothing of how much memory a set takes."""
    ids = [2 ** 64 - 1, 7, 2 ** 40, 60000000]
    members = [(i, bytes([n, 127 - n]), [(8, [other for other in ids if other != i])])
               for n, i in enumerate(ids)]
    assert c.command("RESTORE", "k", "0", payload_of(c, 2, 4, members)) == "OK"
    check_links(c, "k")
    assert c.command("COPY", "k", "copy") == 1
    check_links(c, "copy")
    assert c.command("MEMORY", "USAGE", "k") < 5000 and c.command("MEMORY", "USAGE", "copy") < 5000
    c.command("DEL", "k", "copy")
    for wrong in [2 ** 40], [7, 8], [7, 7]:  # nobody's, one more than members, twice
        broken = [*members[:3], (ids[3], b"ab", [(8, wrong)])]
        reply = c.command("RESTORE", "k", "0", payload_of(c, 2, 4, broken))
        assert reply == harness.Error("ERR Bad data format"), reply


def check_copies_of_few(c):
    """A copy of a set that was larger has each element once, and room for no more than these."""
    for n, stay in (1034, range(10)), (2100, range(2000, 2010)), (2100, range(5, 2100, 300)):
        add = [("VADD", "k", "VALUES", "2", 1, i / 100, i, "M", "4") for i in range(n)]
        assert set(c.pipeline(add)) == {1}
        c.pipeline([("VREM", "k", i) for i in range(n) if i not in stay])
        assert c.command("COPY", "k", "copy") == 1
        for i in range(5000, 5030):
            found = c.command("VSIM", "copy", "VALUES", "2", "1", "0", "TRUTH", "COUNT", "3000")
            assert sorted(map(int, found)) == [*stay, *range(5000, i)]
            assert c.command("VADD", "copy", "VALUES", "2", 1, i, i, "M", "4") == 1
        check_links(c, "copy")
        assert c.command("DEL", "k", "copy") == 2


def check_ranges(c):
    """The set's index has several segments, and a few names are too long for an entry."""
    names = sorted({b"%d" % random.randrange(5000) + b"x" * random.choice([0] * 99 + [9000])
                    for _ in range(1200)} | {b"a", b"a\0", b"a\0a", b"a\0b", b"a\xff", b"\x80"})
    assert set(c.pipeline([("VADD", "k", "VALUES", "2", 1, i, name, "M", "4")
                           for i, name in enumerate(names)])) == {1}
    assert c.command("VRANGE", "k", "-", "+") == names
    for count in 1, 2, 8, 9, 10, 16, 17, 100, 600, len(names):
        first, last = sorted(random.sample(range(len(names)), 2))
        assert c.command("VRANGE", "k", "-", "+", count) == names[:count]
        found = c.command("VRANGE", "k", b"(" + names[first], b"[" + names[last], count)
        assert found == names[first + 1:last + 1][:count], (first, last, count)
    c.command("DEL", "k")


def check_many_results(server, c):
    """They make a search a long command, which runs in an offload worker."""
    add = [("VADD", "k", "VALUES", "2", 1, i, i, "M", "4") for i in range(10001)]
    assert set(c.pipeline(add)) == {1}

    def search(count):
        found = c.command("VSIM", "k", "VALUES", "2", "1", "0", "TRUTH", "COUNT", count)
        assert len(found) == count

    search(7000)
    assert "worker2" not in server.info("processes")
    search(10001)
    harness.wait_for("an offload worker", lambda: "worker2" in server.info("processes"))
    c.command("DEL", "k")


def fill(c, key, vectors, *options):
    c.pipeline([("VADD", key, "FP32", floats(v), str(i), *options) for i, v in vectors.items()])


def check_recall(c):
    made = make_vectors(random.Random(5), MEMBERS + QUERIES)
    vectors, queries = dict(enumerate(made[:MEMBERS])), made[MEMBERS:]
    fill(c, "v", vectors)
    assert recall_of(c, "v", vectors, queries) > RECALL
    check_links(c, "v")
    for i in range(0, MEMBERS, 3):
        assert c.command("VREM", "v", i) == 1
        del vectors[i]
    check_links(c, "v")
    assert recall_of(c, "v", vectors, queries) > RECALL
    assert recall_of(c, "v", vectors, queries, "TRUTH") > 0.97  # bytes, not floats
    return vectors, queries


def check_copies(c, vectors, queries):
    """Links come along: nothing has to be found anew."""
    assert c.command("COPY", "v", "copy") == 1
    payload = c.command("DUMP", "v")
    assert c.command("RESTORE", "restored", "0", payload) == "OK"
    assert c.command("RESTORE", "cut", "0", payload[:-30] + payload[-10:]) != "OK"
    assert c.command("RENAME", "copy", "other") == "OK"
    for key in "other", "restored":
        assert recall_of(c, key, vectors, queries) > RECALL
        assert c.command("VADD", key, "FP32", floats(queries[0]), "one more") == 1
        assert c.command("VSIM", key, "FP32", floats(queries[0]), "COUNT", "1") == [b"one more"]
        check_links(c, key)
    digest = c.command("DEBUG", "DIGEST")
    assert c.command("DEBUG", "RELOAD") == "OK" and c.command("DEBUG", "DIGEST") == digest
    assert recall_of(c, "v", vectors, queries) > RECALL
    assert c.command("MEMORY", "USAGE", "v") > len(vectors) * DIMS
    assert b"v" in c.command("SCAN", "0", "TYPE", "vectorset", "COUNT", "1000")[1]


def check_kinds(c, vectors, queries):
    few = dict(list(vectors.items())[:500])
    for options, least in [(("NOQUANT",), 0.99), (("BIN",), 0.3), (("M", "40"), 0.95),
                           (("M", "256"), 0.95)]:
        fill(c, "kind", few, *options)
        assert recall_of(c, "kind", few, queries[:20]) > least, options
        payload = c.command("DUMP", "kind")
        assert c.command("RESTORE", "kind", "0", payload, "REPLACE") == "OK"
        assert recall_of(c, "kind", few, queries[:20]) > least, options
        c.command("DEL", "kind")
    c.pipeline([
        ("VADD", "kind", "REDUCE", "16", "FP32", floats(v), str(i)) for i, v in few.items()])
    assert c.command("VDIM", "kind") == 16
    assert c.command("VSIM", "kind", "FP32", floats(few[1]), "COUNT", "1") == [b"1"]


def check_swapped(server):
    """A key that has another set by the time the search ends: the question is put to that one."""
    end = threading.Event()

    def swap():
        with server.connect() as c:
            while not end.is_set():
                c.pipeline([("MULTI",), ("RENAME", "k", "aside"), ("RENAME", "other", "k"),
                            ("RENAME", "aside", "other"), ("EXEC",)])
    with server.connect() as c:
        for key, x, y in ("k", "1", "0"), ("other", "0", "1"):
            c.pipeline([("VADD", key, "VALUES", "2", "1", "1", i) for i in range(2000)])
            c.pipeline([("VADD", key, "VALUES", "2", x, y, "x"),
                        ("VADD", key, "VALUES", "2", y, x, "y")])
        thread = threading.Thread(target=swap)
        thread.start()
        try:
            found = c.pipeline([("VSIM", "k", "ELE", "x", "COUNT", "1", "TRUTH")] * 15000)
            assert found == [[b"x"]] * 15000
        finally:
            end.set()
            thread.join()
        c.command("DEL", "k", "other")


def replace(c, turn, payload, vectors):
    """Another set is in the key's place, and the memory of the old one has other things soon."""
    restore = "RESTORE", "k", "0", payload, "REPLACE"
    few = [("VADD", "k", "FP32", floats(v), name) for name, v in list(vectors.items())[:FEW]]
    ways = [[("MULTI",), ("DEL", "k"), *few, ("EXEC",)], [restore], [("UNLINK", "k"), *few],
            [("MULTI",), ("FLUSHALL",), restore, ("EXEC",)],
            [("PEXPIRE", "k", "1"), ("RESTORE", "other", "0", payload), ("RENAME", "other", "k")]]
    noise = [("SET", "noise%d" % i, bytes([255 - i]) * (100 + 7 * i)) for i in range(100)]
    replies = c.pipeline(ways[turn % len(ways)] + noise)
    assert not any(isinstance(reply, harness.Error) for reply in replies), replies
    c.command("DEL", *["noise%d" % i for i in range(100)])


def check_answer(reply, query, sets):
    """All of one set, in order, with the right scores; of all its elements, or of the first few."""
    names, scores = reply[::2], list(map(float, reply[1::2]))
    vectors = next((s for _, s in sets if names and names[0] in s), {})
    for name, score in zip(names, scores):
        assert abs((1 + near(vectors[name], query)) / 2 - score) < 0.02, (name, score)
    assert scores == sorted(scores)[::-1], reply
    for n in [len(vectors), *range(len(names), FEW + 1)]:
        best = sorted(list(vectors)[:n], key=lambda name: -near(vectors[name], query))[:10]
        if len(set(best) & set(names)) >= len(best) - 2:
            return
    raise AssertionError("far ones: %r" % (reply,))


def check_replaced(server):
    """A search that meets the end of its set goes on in memory that others write to. Its answer is
    still that of one set."""
    chance, sets, answers = random.Random(3), [], set()
    queries = make_vectors(chance, 10)
    with server.connect() as c:
        for number in range(2):
            made = {b"%d:%d" % (number, i): v for i, v in enumerate(make_vectors(chance, REPLACED))}
            c.pipeline([("VADD", "k", "FP32", floats(v), name) for name, v in made.items()])
            sets.append((c.command("DUMP", "k"), made))
            c.command("DEL", "k")
    with harness.Beside(server, lambda c, turn: replace(c, turn, *sets[turn % 2])):
        with server.connect() as c:
            for turn in range(SEARCHES):
                query, options = turn % len(queries), [("TRUTH",), ("EF", "200")][turn % 2]
                reply = c.command(
                    "VSIM", "k", "FP32", floats(queries[query]), "WITHSCORES", *options)
                answers.add((query, tuple(reply)))
    for query, reply in answers:
        check_answer(reply, queries[query], sets)
    assert any(len(reply) == 20 for _, reply in answers)
    server.command("FLUSHALL")


def check_together(server, vectors, queries):
    """Searches go on while others add and remove."""
    end = threading.Event()

    def change():
        mine = random.Random(7)
        with server.connect() as c:
            while not end.is_set():
                i = mine.choice(list(vectors))
                assert c.command("VREM", "v", i) == 1
                assert c.command("VADD", "v", "FP32", floats(vectors[i]), str(i)) == 1
    thread = threading.Thread(target=change)
    thread.start()
    try:
        with server.connect() as c:
            for _ in range(5):
                assert recall_of(c, "v", vectors, queries[:20]) > RECALL - 0.03
    finally:
        end.set()
        thread.join()


def check_logged():
    """A replica has each change, and a start after a loss of power finds it in the log."""
    made = dict(enumerate(make_vectors(random.Random(9), 300)))
    always = "--appendonly", "yes", "--appendfsync", "always"
    with harness.Kvstash(*always) as primary, harness.Kvstash() as replica:
        with primary.connect() as c:
            fill(c, "v", dict(list(made.items())[:100]))
            assert replica.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
            fill(c, "v", made, "SETATTR", "{}")
            c.pipeline([("VREM", "v", i) for i in range(0, 300, 7)])
            c.pipeline([("VSETATTR", "v", i, '{"n": %d}' % i) for i in range(0, 300, 5)])
            c.pipeline([("MULTI",), ("VADD", "v", "FP32", floats(made[7]), "7"), ("EXEC",)])
            digest = c.command("DEBUG", "DIGEST")
        harness.wait_for("the same", lambda: replica.command("DEBUG", "DIGEST") == digest)
        primary.kill_everything()
        os.unlink(primary.region)
        primary.start()
        assert primary.command("DEBUG", "DIGEST") == digest
        for server in primary, replica:
            with server.connect() as c:
                check_links(c, "v")


def main():
    with harness.Kvstash(workers=2) as server, server.connect() as c:
        if "replies" in sys.argv:
            check_replies(c)
            return
        check_many_results(server, c)
        check_long_lists(c)
        check_least_byte(c)
        check_replies(c)
        check_refused(c)
        check_limits(c)
        check_long_attributes(c)
        check_large_ids(c)
        check_copies_of_few(c)
        check_ranges(c)
        check_refused_plan(c)
        vectors, queries = check_recall(c)
        check_copies(c, vectors, queries)
        check_kinds(c, vectors, queries)
        check_together(server, vectors, queries)
        check_links(c, "v")
    with harness.Kvstash("--shards", "1", workers=2) as server:  # where RENAME moves no members
        check_swapped(server)
        check_replaced(server)
    check_logged()


harness.run(main)
