#!/usr/bin/python3
"""quick_long_lists.py - commands that read much of a value before they change it answer and
leave what a model does: in the server, in its log and at a replica. quick_long_reads.py shows
that others write meanwhile."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402

ELEMENTS = 210000  # LREM changes a copy if what it removes lies more than 200,000 apart
ENTRIES = 10100
LIST = [b"x" if i % 70000 == 0 or i == ELEMENTS - 1 else b"%d" % i for i in range(ELEMENTS)]
WITHOUT_X = [element for element in LIST if element != b"x"]
# The request, its reply, and what it leaves.
CHANGES = [
    ("LPOP list 200000", LIST[:200000], LIST[200000:]),
    ("RPOP list 200000", LIST[:-200001:-1], LIST[:-200000]),
    ("LMPOP 1 list LEFT COUNT 300000", [b"list", LIST], []),
    ("BLMPOP 0 1 list RIGHT COUNT 60000", [b"list", LIST[:-60001:-1]], LIST[:-60000]),
    ("LINSERT list AFTER 200000 y", ELEMENTS + 1, LIST[:200001] + [b"y"] + LIST[200001:]),
    ("LINSERT list AFTER none y", -1, LIST),
    ("LREM list 0 none", 0, LIST),
    ("LREM list 0 200000", 1, LIST[:200000] + LIST[200001:]),
    ("LREM list -2 x", 2, LIST[:140000] + LIST[140001:-1]),
    ("LREM list 0 x", 4, WITHOUT_X),
]


def encoded(reply):
    if isinstance(reply, int):
        return b":%d\r\n" % reply
    if isinstance(reply, bytes):
        return b"$%d\r\n%s\r\n" % (len(reply), reply)
    return b"*%d\r\n" % len(reply) + b"".join(map(encoded, reply))


def expect(c, reply, *request):
    """Compares bytes, which is much quicker than to parse them."""
    c.send(*request)
    got = c.read_huge()
    assert got == reply, (request, got[:100], reply[:100])


def change_as_the_model(c, replica):
    for request, reply, left in CHANGES:
        reply, left = encoded(reply), encoded(left)
        for in_multi in False, True:
            c.pipeline([["COPY", "all", "list", "REPLACE"], ["PEXPIREAT", "list", 1 << 50]])
            if in_multi:
                c.pipeline([["MULTI"], request.split()])
                expect(c, b"*1\r\n" + reply, "EXEC")
            else:
                expect(c, reply, *request.split())
            expect(c, left, "LRANGE", "list", 0, -1)
            assert c.command("PEXPIRETIME", "list") == (1 << 50 if left != encoded([]) else -2)
        assert c.command("WAIT", 1, 0) == 1
        with replica.connect(timeout=120) as there:
            expect(there, left, "LRANGE", "list", 0, -1)


def deliver_without_acknowledgement(c):
    c.pipeline([["XADD", "stream", "%d-1" % (i + 1), "f", "v"] for i in range(ENTRIES)])
    assert c.command("XGROUP", "CREATE", "stream", "g", 0) == "OK"
    read = "XREADGROUP GROUP g c NOACK COUNT %d STREAMS stream >" % (ENTRIES - 1)
    assert len(c.command(*read.split())[0][1]) == ENTRIES - 1
    group = c.command("XINFO", "GROUPS", "stream")[0]
    assert group[5::2] == [0, b"%d-1" % (ENTRIES - 1), ENTRIES - 1, 1], group


def count_options_as_work(c):
    c.pipeline([["MULTI"], ["LPOS", "all", "x", *["RANK", 1] * ENTRIES], ["CLIENT", "INFO"]])
    place, line = c.command("EXEC")
    assert place == 0 and b" worker=1" in line, line


def main():
    options = ("--shards", "1", "--busy-reply-threshold", "0")
    with harness.Kvstash(*options, "--appendonly", "yes", workers=1) as server, \
            harness.Kvstash(*options, "--replicaof", "127.0.0.1 %d" % server.port,
                            workers=1) as replica, server.connect(timeout=120) as c:
        for begin in range(0, ELEMENTS, 10000):
            c.command("RPUSH", "all", *LIST[begin:begin + 10000])
        harness.wait_for("the follower", lambda: c.command("WAIT", 1, 100) == 1)
        workers.have_offload_worker(server, 1, "LPOS", "all", "none")
        count_options_as_work(c)
        change_as_the_model(c, replica)
        deliver_without_acknowledgement(c)
        digest = c.command("DEBUG", "DIGEST")
        assert c.command("WAIT", 1, 0) == 1
        assert replica.command("DEBUG", "DIGEST") == digest
        assert c.command("DEBUG", "LOADAOF") == "OK"
        assert c.command("DEBUG", "DIGEST") == digest


harness.run(main)
