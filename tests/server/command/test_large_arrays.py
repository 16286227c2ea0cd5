#!/usr/bin/python3 -B
"""Large arrays: their memory, long commands beside other clients, snapshots under writes, a full
server, and defragmentation."""
import copy
import os
import random
import statistics
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402
from array_draws import END, Model, Round, encoded  # noqa: E402

COUNT = 40000  # enough for a tree of two levels
MB = 1 << 20


def set_all(c, key, indexes, value=lambda i: "%08x" % (i % 2**28 + 0xA0000000)):
    for at in range(0, len(indexes), 2000):
        reply = c.command("ARMSET", key, *(w for i in indexes[at:at + 2000] for w in (i, value(i))))
        assert isinstance(reply, int), reply


def memory_follows_the_elements(server, c):
    """Each has 8 bytes."""
    def assert_each_takes(most):
        each = c.command("MEMORY", "USAGE", "k", "SAMPLES", 0) / c.command("ARCOUNT", "k")
        assert each < most, (each, most)

    for indexes, most in ((range(COUNT), 8.5), (range(COUNT)[::-1], 9.5),
                          (random.sample(range(COUNT), COUNT), 11),
                          ([random.randrange(END) for _ in range(COUNT)], 18)):
        c.command("DEL", "k")
        set_all(c, "k", indexes)
        assert_each_takes(most)
        doomed = random.sample(indexes, COUNT * 99 // 100)
        assert c.command("ARDEL", "k", *doomed) == len(doomed)
        assert_each_takes(30)
        left = c.command("ARGREP", "k", "-", "+", "GLOB", "*")
        assert list(map(int, left)) == sorted({*indexes} - {*doomed})
        server.check_region()


def long_commands_move(server, c):
    def moves():
        return int(server.info("everything")["command_moves"])

    set_all(c, "k", range(COUNT))
    c.command("EXPIRE", "k", 9999)
    workers.have_offload_worker(server, 1, "ARSCAN", "k", 0, COUNT)
    for line, is_long in (
            ("ARGETRANGE none 0 99999", 1), ("ARLASTITEMS k 30000", 1), ("AROP k 0 99999 MAX", 1),
            ("ARGREP k - + RE ^a.*z", 1), ("ARRING k 30000 new", 1), ("ARRING k 30000 newer", 0),
            ("ARSCAN k 0 99999 LIMIT 5", 0), ("AROP k 0 99999 USED", 0),
            ("ARDELRANGE k 9 29990", 0)):
        before = moves()
        assert not isinstance(server.command(*line.split()), harness.Error), line
        assert moves() - before == is_long, line
    assert c.command("ARLASTITEMS", "k", 3) == [b"a%07x" % (COUNT - 1), b"new", b"newer"]
    assert c.command("TTL", "k") > 0


def patterns_have_a_bound(server, c):
    """The server has one worker and one shard, so a write needs both while the search runs. The
    cheap long element must not pay for the costly one."""
    c.command("ARSET", "k", 0, "match", "b" * 4 * MB, "a" * 60000 + "!")
    for pattern in r"\<(a+)+$", r"(a+)+\>$", r"(\Ba+)+$":  # only backtracking would explode
        assert c.command("ARGREP", "k", 2, 2, "RE", pattern) == []
        assert c.command("ARGREP", "k", 2, 2, "RE", pattern + r"|\Ba\>!") == [2]
    for predicate in ("GLOB", "*" + "a" * 30000 + "b"), ("RE", r"(a{1,255}\B){1,4}$"):
        with server.connect() as searcher:
            searcher.send("ARGREP", "k", "-", "+", "EXACT", "match", *predicate)
            c.command("DEL", "writes")
            while not workers.has_answer(searcher) and c.command("INCR", "writes") < 50:
                pass
            assert "too much work" in searcher.read().text
            assert c.command("GET", "writes") == b"50" and searcher.command("PING") == "PONG"


def snapshots_ignore_later_writes(server, c):
    def write(count):
        for key, model in models.items():
            for words in (rounds[key].write() for _ in range(count)):
                model.apply(*words)
                c.command(*encoded(words))

    models = {"k%d" % i: Model() for i in range(16)}
    rounds = {key: Round(random.Random(random.random()), [key]) for key in models}
    models["k0"].apply("ARINSERT", "k0", *range(COUNT))
    c.command("ARINSERT", "k0", *range(COUNT))
    for _ in range(3):
        write(40)
        saved = copy.deepcopy(models)
        with harness.settings({"rdb-key-save-delay": 2000000}, server):
            c.command("BGSAVE")
            write(40)
            assert server.info()["rdb_bgsave_in_progress"] == "1"
        harness.wait_for("the save", lambda: server.info()["rdb_bgsave_in_progress"] == "0")
        for key, model in models.items():
            model.check(c, key)
        server.check_region()
        assert c.command("DEBUG", "RELOAD", "NOSAVE") == "OK"
        models = saved
        for key, model in models.items():
            model.check(c, key)


def defragmentation_keeps_them(server, c):
    def idle_bytes():
        return int(server.info("memory")["allocator_frag_bytes"])

    set_all(c, "k", range(8000), lambda i: str(i).ljust(9000 if i % 7 == 0 else 1500))
    c.command("ARDEL", "k", *(i for i in range(8000) if i % 10))
    digest = c.command("DEBUG", "DIGEST")
    # INFO reads the free spans and the region's size one after the other. A reading is too low if
    # the housekeeper gives memory back between the two.
    scattered = statistics.median(idle_bytes() for _ in range(5))
    assert scattered > 8 * MB, scattered
    c.command("CONFIG", "SET", "active-defrag-ignore-bytes", "1mb", "active-defrag-cycle-max", 50,
              "active-defrag-cycle-min", 50, "activedefrag", "yes")
    harness.wait_for("the leaves have moved together", lambda: idle_bytes() < scattered / 4)
    assert c.command("DEBUG", "DIGEST") == digest


def a_full_server_deletes_and_loads(_server, c):
    values = ["%0100d" % i for i in range(1000)]
    while isinstance(reply := c.command("ARINSERT", "k", *values), int):
        count = reply + 1
    assert reply.text.startswith("OOM") and c.command("ARCOUNT", "k") == count
    assert c.command("ARRING", "k", count - 1, "x").text.startswith("OOM")
    assert c.command("DEBUG", "RELOAD") == "OK" and c.command("ARNEXT", "k") == count
    for first in range(5, count, 50000):
        some = range(first, min(count, first + 50000), 50)
        assert c.command("ARDEL", "k", *some) == len(some)
    assert c.command("ARDELRANGE", "k", 7, count // 2) > 0
    harness.wait_for("room", lambda: c.command("ARINSERT", "k", *values) == count + 999)


def main():
    cases = (memory_follows_the_elements, long_commands_move, patterns_have_a_bound,
             snapshots_ignore_later_writes, defragmentation_keeps_them,
             a_full_server_deletes_and_loads)
    for case in [case for case in cases if case.__name__ in sys.argv] or cases:
        size = 64 if case is a_full_server_deletes_and_loads else 512  # for offload workers
        with harness.Kvstash("--shards", 1, workers=1, region_size=size * MB) as server, \
                server.connect() as c:
            harness.case(case, server, c)


harness.run(main)
