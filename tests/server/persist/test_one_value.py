#!/usr/bin/python3
"""One value fills a server whose memory the kernel limits. The server saves under writes, restarts,
feeds a new replica and restores its own backup, and the contents stay equal.

    test_one_value.py [LIMIT_MB] [TYPE ...]

A t-digest is missing because each of its questions works on a copy, so it cannot fill a server.
"""
import itertools
import json
import os
import random
import struct
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402
from contained import Contained  # noqa: E402
from restoring import tool  # noqa: E402

MB = 1 << 20
LIMIT = harness.number(80) * MB
VECTORS = [struct.pack("256f", *(random.random() - 0.5 for _ in range(256))) for _ in range(99)]


def texts(count):
    text = random.randbytes(30 * count).hex().encode()
    return [text[at:at + 60] for at in range(0, len(text), 60)]


def flat(rows):
    return itertools.chain.from_iterable(rows)


def stream_step(turn):
    """All entries stay pending."""
    read = "XREADGROUP", "GROUP", "g", turn % 5, "STREAMS", "v", ">"
    return [("XADD", "v", "*", "f", text) for text in texts(500)] + [read]


def json_step(turn):
    rows = [{"id": text.decode(), "score": random.random()} for text in texts(300)]
    return [("JSON.SET", "v", "$.pages.p%d" % turn, json.dumps(rows))]


def vector_step(turn):
    vector = b"".join(random.choices(VECTORS, k=4))
    return [("VADD", "v", "FP32", vector, turn, "NOQUANT", "M", 4, "EF", 4)]


def series_step(turn):
    times = range(turn * 1000, turn * 1000 + 1000)
    return [("TS.MADD", *flat((b"v", time, b"%d.5" % time) for time in times))]


# For each type: the command that begins the value, and those of a turn. The tables of sketches are
# larger than the region, and take memory where items touch them.
TABLE = LIMIT * 3 // 4
TYPES = {
    "string": (("PING",), lambda _: [("APPEND", "v", random.randbytes(60000))]),
    "list": (("PING",), lambda _: [("RPUSH", "v", *texts(1000))]),
    "set": (("PING",), lambda _: [("SADD", "v", *texts(200))]),
    "zset": (("PING",), lambda turn: [("ZADD", "v", *flat(enumerate(texts(500), turn * 500)))]),
    "hash": (("PING",), lambda _: [("HSET", "v", *texts(1000))]),
    "stream": (("XGROUP", "CREATE", "v", "g", 0, "MKSTREAM"), stream_step),
    "json": (("JSON.SET", "v", "$", '{"pages":{}}'), json_step),
    "vectors": (("PING",), vector_step),
    "series": (("TS.CREATE", "v", "ENCODING", "UNCOMPRESSED"), series_step),
    "bloom": (("BF.RESERVE", "v", 0.01, TABLE * 3 // 4), lambda _: [("BF.MADD", "v", *texts(2))]),
    "cuckoo": (("CF.RESERVE", "v", TABLE), lambda _: [("CF.INSERT", "v", "ITEMS", *texts(10))]),
    "count-min": (("CMS.INITBYDIM", "v", TABLE // 32, 8), lambda i: [("CMS.INCRBY", "v", i, 1)]),
    "top-k": (("TOPK.RESERVE", "v", 10, TABLE // 64, 8, 0.9), lambda i: [("TOPK.ADD", "v", i)]),
}
WITH_ELEMENTS = "list", "set", "zset", "hash", "stream", "vectors", "series"


def is_stored(c, commands):
    errors = [reply.text for reply in c.pipeline(commands) if isinstance(reply, harness.Error)]
    assert all(text.startswith("OOM") for text in errors), errors
    return not errors


def digest(server, name):
    """The digest of a value without elements takes a copy, so a larger server computes that."""
    if name in WITH_ELEMENTS:
        return server.command("DEBUG", "DIGEST")
    judge = harness.Kvstash(region_size=4 * LIMIT, check=False)
    tool("snapshot", server, judge.dir + "/dump.rdb")
    with judge:
        return judge.command("DEBUG", "DIGEST")


def share_in_use(server):
    info = server.info("memory")
    return int(info["budget_data"]) / int(info["region_limit_bytes"])


def fill_through_a_save(server, begin, step):
    turns = itertools.count()
    with server.connect() as c:
        assert is_stored(c, [begin])
        while share_in_use(server) < 0.75:
            assert all(is_stored(c, step(next(turns))) for _ in range(10))
        c.command("BGSAVE")  # refused if a save point has begun one
        while server.info("persistence")["rdb_bgsave_in_progress"] == "1":
            is_stored(c, step(next(turns)))
        assert server.info("persistence")["rdb_last_bgsave_status"] == "ok"
        assert os.path.exists(server.dir + "/dump.rdb")
        while is_stored(c, step(next(turns))):
            pass


def one_value(name):
    print("    %s:" % name, flush=True)
    with Contained(LIMIT, saves=True, check=False) as server:
        fill_through_a_save(server, *TYPES[name])
        wanted, backup = digest(server, name), server.dir + "/backup.rdb"
        server.stop()
        server.start()
        with Contained(LIMIT, check=False) as replica:
            pair.catch_up(replica, server)
            assert digest(replica, name) == wanted
            tool("snapshot", server, backup)
            tool("restore", server, backup)
            pair.catch_up(replica, server)
            assert digest(server, name) == wanted and digest(replica, name) == wanted


def main():
    for name in [word for word in sys.argv[1:] if not word.isdigit()] or TYPES:
        harness.case(one_value, name)


harness.run(main)
