#!/usr/bin/python3
"""The work of a JSON command has a bound: each command here is answered or refused within seconds
of processor time, and the master kills no worker, though worker-timeout is short. Ordinary work is
never refused. A document that would pass its limit is refused before it is built."""
import json
import os
import re
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402

BUSY_MAX_S = 60 if "ASAN_OPTIONS" in os.environ else 5  # without a bound they take minutes
MEGABYTE = json.dumps("x" * 1000000)


class Client:
    def __init__(self, server, c):
        self.server, self.c = server, c

    def set(self, value):
        assert self.c.command("JSON.SET", "d", "$", json.dumps(value)) == "OK"

    def run(self, name, *words):
        before = self.server.busy_s()
        reply = self.c.command("JSON." + name, *name.count("DEBUG") * ["MEMORY"], "d", *words)
        assert self.server.busy_s() - before < BUSY_MAX_S, (name, str(words)[:99])
        return reply

    def get(self, path):
        reply = self.run("GET", path)
        assert not isinstance(reply, harness.Error), (path[:99], reply)
        return json.loads(reply)

    def refused(self, why, name, *words):
        reply = self.run(name, *words)
        assert isinstance(reply, harness.Error) and why in reply.text, (name, str(reply)[:99])


def matching(pattern):
    return "$[?(@ =~ %s)]" % json.dumps(pattern)


def check_regular_expressions(t):
    t.set(["acgt" * 75000, "acgt" * 10000 + " a1"])
    assert [len(text) for text in t.get(matching("[a-z]+[0-9]"))] == [40003]
    assert t.get("$[?match(@, '([a-z]+)*[0-9]')]") == []
    t.refused("takes too long", "GET", matching(r"^(\w+)*\1[0-9]"))
    t.refused("takes too long", "GET", matching(r"(*sr:\w+)\d"))
    t.set(["e" + "\u0301" * 100000])
    t.refused("takes too long", "GET", matching(r"\X{2}"))
    t.set(["e\u0301a", "e\u0301"])
    assert t.get(matching(r"^\X{2}$")) == ["e\u0301a"]
    t.set(["pay", "p\u0430y"])
    assert t.get(matching(r"^(*sr:\w+)$")) == ["pay"]
    t.set(["the order was not paid " * 90] * 100 + ["order 7 paid 8"])
    for pattern in ".*order.*paid.*[0-9]", "([a-z]+ )+[0-9]":
        assert t.get(matching(pattern)) == ["order 7 paid 8"]
    t.set(["the order was not paid " * 90] * 200)
    words = "|".join("%s%d" % (word, i) for i in range(25) for word in ("the", "was", "a", "on"))
    for pattern in words, r".{200}\d":
        assert t.get(matching(pattern)) == []
    t.set(["id00007", "id00999"])
    assert t.get(matching("^(%s)$" % "|".join("id%05d" % i for i in range(400)))) == ["id00007"]
    t.refused("longer than 4096 bytes", "DEL", matching("a" * 5000))
    assert t.get(matching("(?i)" + "|".join([r"[\x{1f600}-\x{1f64f}]"] * 20))) == []
    for ranges in 100, 200:  # the second would also pass the limit of work
        t.refused("too large", "DEL", matching("(?i)" + r"[\x{100}-\x{10ffff}]" * ranges))
    t.set(["a" * 5000])
    t.refused("longer than 4096 bytes", "DEL", "$[?(@ =~ @)]")


def check_comparisons(t):
    t.set({"list": ["b"] * 20000, "long": "a" * 1000000, "same": "a" * 1000000})
    assert t.get("$.list[?(@ < $.long)]") == []
    for condition in "$.same < $.long", "length($.long) == 1", "@ < $.list[*]":
        t.refused("scans too many", "GET", "$.list[?(%s)]" % condition)
    members = {"k%d" % i: i for i in range(50000)}
    turned = dict(reversed(members.items()))
    t.set([{**turned, "k7": 0}, turned, members])
    assert t.run("ARRINDEX", "$", json.dumps(members)) == [1]
    assert t.get("$[?(@ == $[2])].k7") == [7, 7]


def check_whole_command(t):
    """Each path alone, and each match alone, is harmless."""
    t.set([[{"a": i} for i in range(20000)]])
    t.refused("scans too many", "GET", *("$..x%d" % i for i in range(20000)))
    again = "$[%s]" % ",".join(["0"] * 100000)
    for name, *words in ("GET",), ("RESP",), ("ARRINDEX", "1"), ("DEBUG",):
        t.refused("scans too many", name, again, *words)
    t.set([["x" * 1000000]])
    t.refused("scans too many", "ARRPOP", again)
    assert t.run("ARRLEN", "$[0]") == [1]


def check_size(t):
    """The region is smaller than a document may be, so building one would end in OOM."""
    for old, name, *words in (0, "SET"), (0, "MERGE"), ([], "ARRAPPEND"), ([], "ARRINSERT", "0"), \
            ("", "STRAPPEND"):
        t.set([old] * 2000)
        t.refused("512 MB", name, "$[*]", *words, MEGABYTE)
        assert t.get("$[-1]") == [old]
    t.refused("512 MB", "MSET", "$[*]", MEGABYTE)
    t.set([{"a": 1}] * 2000)
    t.refused("512 MB", "MERGE", "$[*]", '{"b":%s}' % MEGABYTE)
    assert t.run("MERGE", "$[*]", json.dumps({"b" * 5000: None})) == "OK"


def offload_worker_ms(server):
    """Its processor time so far, more exactly than harness.busy_s tells it."""
    pid = re.search("pid=([0-9]+)", server.info("processes")["worker1"])[1]
    with open("/proc/%s/schedstat" % pid, encoding="ascii") as f:
        return int(f.read().split()[0]) / 1e6


def check_offload(t):
    """Long work leaves the client's worker, and writes arrive whole from there."""
    t.set(["x" * 100] * 60000)
    workers.have_offload_worker(t.server, 1, "JSON.GET", "d", matching("^y"))
    for name, *words in ("GET", "$"), ("RESP", "$"), ("DEL", matching("^y")), \
            ("STRAPPEND", "$[:20000]", '"y"'), ("SET", "$[:5]", MEGABYTE), \
            ("MERGE", "$[5:10]", MEGABYTE), ("MSET", "$[10:15]", MEGABYTE):
        before = offload_worker_ms(t.server)
        assert not isinstance(t.run(name, *words), harness.Error)
        harness.wait_for("the offload worker has run JSON." + name,
                         lambda: offload_worker_ms(t.server) > before + 3, seconds=1)
    assert t.run("STRLEN", "$[*]") == [1000000] * 15 + [101] * 19985 + [100] * 40000


def check_equal_hashes(t):
    """The index of an object has 32 bits of each name's hash, so among these some ten pairs have
    the same. Comparing two objects looks each name of one up in the other."""
    members = "{%s}" % ",".join('"%x":0' % i for i in range(300000))
    assert t.run("SET", "$", "[%s,%s]" % (members, members)) == "OK"
    assert t.run("OBJLEN", "$[?(@==$[0])]") == [300000] * 2
    assert t.run("DEL", "$") == 1


def main():
    with harness.Kvstash("--worker-timeout", "1000", "--offload-workers", "1", workers=1,
                         region_size=256 << 20) as server:
        with server.connect() as c:
            for check in check_regular_expressions, check_comparisons, check_whole_command, \
                    check_size, check_offload, check_equal_hashes:
                check(Client(server, c))
        assert "made no progress" not in server.read_log()


harness.run(main)
