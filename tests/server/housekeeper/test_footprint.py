#!/usr/bin/python3
"""A server that holds little takes little of the machine, and gives back what it took to write."""
import contextlib
import json
import os
import random
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

KIB, MIB = 1 << 10, 1 << 20
FRONT_MAX = 3 * MIB      # the region's file without its extents
EMPTY_MAX = 5 * MIB      # the whole file of a server that holds nothing
PRIVATE_MAX = 6 * MIB    # memory of its own that no file backs, of all processes
FREE_MAX = 8 * MIB       # committed and free, when writers rest
HELD = 100000
LITTLE, MEMBERS = 2000, 50
SLACK = 24 * MIB         # and 1.3 times what the data take
REST_S = 20              # after so long without writes
PEAK_MAX = 56 * MIB      # the region's file after 2,000 values alike: mostly the writers' reserve


def processes(server):
    """The master and its children."""
    return [server.process.pid, *harness.children_of(server.process.pid)]


def private_bytes(server):
    sum_kib = 0
    for pid in processes(server):
        with open("/proc/%d/smaps_rollup" % pid, encoding="ascii") as f:
            sum_kib += sum(int(line.split()[1]) for line in f if line.startswith("Pss_Anon:"))
    return sum_kib * KIB


def file_bytes(server):
    return os.stat(server.region).st_blocks * 512


def empty(server):
    file, private = file_bytes(server), private_bytes(server)
    print("empty: region's file %.1f MB, private %.1f MB" % (file / MIB, private / MIB))
    assert file <= EMPTY_MAX and private <= PRIVATE_MAX, (file, private)
    told = server.info("memory")
    assert abs(int(told["region_committed_bytes"]) - file) < MIB, (told, file)
    assert file - int(told["allocator_resident"]) <= FRONT_MAX, (told, file)


def rests(server, c):
    """What writers had ahead of them goes back when they end."""
    for first in range(0, HELD, 1000):
        c.pipeline([["SET", "k%d" % i, "v" * 100] for i in range(first, first + 1000)])
    begin = time.monotonic()

    def little_is_free():
        return int(server.info("memory")["region_free_bytes"]) <= FREE_MAX
    harness.wait_for("the reserve to go back", little_is_free)
    print("%.1f s behind the last write little is free" % (time.monotonic() - begin))


GROWING = {  # a value's I-th step
    "hash": lambda key, i: ["HSET", key, "field%d" % i, "value%d" % i],
    "set": lambda key, i: ["SADD", key, "member%d" % i],
    "zset": lambda key, i: ["ZADD", key, i, "member%d" % i],
    "list": lambda key, i: ["RPUSH", key, "element%d" % i],
    "string": lambda key, i: ["APPEND", key, "piece%d" % i],
}


def grown(server, c, kind):
    """Values that grew in steps, which took blocks of each size in each shard."""
    c.command("FLUSHALL")
    for first in range(0, LITTLE, 20):
        c.pipeline([GROWING[kind]("key%d" % key, i) for i in range(MEMBERS)
                    for key in range(first, first + 20)])
    most = file_bytes(server)
    used = int(server.info("memory")["used_memory"])
    harness.wait_for("what %ss needed to grow to go back" % kind,
                     lambda: file_bytes(server) <= 1.3 * used + SLACK)
    print("%s: %.1f MB used, %.1f MB held at rest, %.1f MB before" %
          (kind, used / MIB, file_bytes(server) / MIB, most / MIB))
    assert c.command("DEBUG", "CHECK-REGION") is not None and c.command("DBSIZE") == LITTLE
    assert b"but still held" not in c.command("MEMORY", "DOCTOR")


def texts(chance):
    """MEMBERS different texts; by chance, of a length that differs from value to value."""
    length = chance.randint(1, 38) if chance else 6
    return ["%s%d" % ("x" * length, i) for i in range(MEMBERS)]


WHOLE = {  # the commands that make a value of these texts
    "hash": lambda key, ts: [["HSET", key, *(x for i, t in enumerate(ts) for x in (i, t))]],
    "set": lambda key, ts: [["SADD", key, *ts]],
    "zset": lambda key, ts: [["ZADD", key, *(x for i, t in enumerate(ts) for x in (i, t))]],
    "list": lambda key, ts: [["RPUSH", key, *ts]],
    "stream": lambda key, ts: [["XADD", key, "*", "f", t] for t in ts],
    "json": lambda key, ts: [["JSON.SET", key, "$", json.dumps(ts)]],
}
CASES = [  # kinds; of many sizes?; appendonly
    (["hash"], False, "no"), (["set"], False, "no"), (["zset"], False, "yes"),
    (["stream"], True, "yes"), (list(WHOLE), True, "yes"),
]


def load(server, kinds, chance, prefix="key"):
    with server.connect() as c:
        for first in range(0, LITTLE, 100):
            replies = c.pipeline([
                command for key in range(first, first + 100)
                for command in WHOLE[kinds[key % len(kinds)]](prefix + str(key), texts(chance))])
            assert not any(isinstance(r, harness.Error) for r in replies), replies


def becomes_small(server, what):
    def taken():
        return file_bytes(server) + private_bytes(server)
    used = int(server.info("memory")["used_memory"])
    harness.wait_for("%s to take little" % what, lambda: taken() <= 1.3 * used + SLACK, REST_S)
    print("%s: %.1f MB used, %.1f MB taken" % (what, used / MIB, taken() / MIB))


def whole_values():
    """Region and processes together, also with the append-only file, and with so many sizes that
    each shard has a span for every few values. The servers rest side by side."""
    with contextlib.ExitStack() as stack:
        servers = []
        for kinds, varied, log in CASES:
            server = stack.enter_context(harness.Kvstash("--appendonly", log, region_size=8 << 30))
            load(server, kinds, random.Random(1) if varied else None)
            assert varied or file_bytes(server) <= PEAK_MAX, (kinds, file_bytes(server))
            servers.append(server)
        digest = server.command("DEBUG", "DIGEST")
        for case, each in zip(CASES, servers):
            becomes_small(each, str(case))
        assert server.command("DEBUG", "DIGEST") == digest
        server.check_region()
        # trimmed spans fill, grow and fall empty; the log goes on in rings that lost their pages
        load(server, list(WHOLE), random.Random(2), "more")
        server.command("DEL", *("key%d" % key for key in range(LITTLE)))
        digest = server.command("DEBUG", "DIGEST")
        server.check_region()
        assert server.command("DEBUG", "LOADAOF") == "OK"
        assert server.command("DEBUG", "DIGEST") == digest
        said = server.read_log()
        assert " and up to " in said and "pages: " + server.info()["region_pages"] in said, said


def few_sizes():
    """Half-empty spans of just two classes matter to a server with 10 MB of data."""
    with harness.Kvstash(region_size=8 << 30) as server, server.connect() as c:
        for first in range(0, 10000, 1000):
            c.pipeline([["RPUSH", "k%05d" % i, "v" * 1000] for i in range(first, first + 1000)])
        harness.wait_for("the spans to be trimmed",
                         lambda: int(server.info("memory")["allocator_frag_bytes"]) < 1.5 * MIB)


def main():
    whole_values()
    few_sizes()
    with harness.Kvstash(workers=2, region_size=8 << 30) as server, server.connect() as c:
        harness.wait_for("what the start needed to go back",
                         lambda: file_bytes(server) <= EMPTY_MAX)
        empty(server)
        for kind in GROWING:
            grown(server, c, kind)
        c.command("FLUSHALL")
        rests(server, c)


harness.run(main)
