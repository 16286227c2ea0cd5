#!/usr/bin/python3
"""Elements of vector sets that are larger than a block: up to 4,096 floats with 64 KiB of
attributes. They are found, changed, copied, saved, logged and replicated as small ones are."""
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from vector_sets import check_links, floats  # noqa: E402

ATTRIBUTES_MAX = 65536
# Around the ends of a block and of the leaves of a blob.
LENGTHS = [0, 20, 3000, *range(7700, 8300, 40), 16384, 40000, ATTRIBUTES_MAX]


def attributes(n, length):
    """JSON of this length, whose member n stands at its end."""
    end = '","n":%d}' % n
    return b"" if length == 0 else ('{"a":"'.ljust(length - len(end), "x") + end).encode()


class Model:
    """A set, and what it must hold: for each element its vector and attributes."""

    def __init__(self, key, dims, *options):
        self.key, self.options, self.elements = key, ("M", "4", *options), {}
        self.chance = random.Random(dims)
        self.vectors = [floats([self.chance.gauss(0, 1) for _ in range(dims)]) for _ in range(40)]

    def change(self, c):
        n = self.chance.randrange(len(self.vectors))
        text, what = attributes(n, self.chance.choice(LENGTHS)), self.chance.random()
        if n not in self.elements or what < 0.3:
            reply = c.command("VADD", self.key, "FP32", self.vectors[n], n, *self.options,
                              "SETATTR", text)
            assert reply == (n not in self.elements), reply
            self.elements[n] = text
        elif what < 0.7:
            assert c.command("VSETATTR", self.key, n, text) == 1
            self.elements[n] = text
        else:
            assert c.command("VREM", self.key, n) == 1
            del self.elements[n]

    def check(self, c, key=None):
        key = key or self.key
        assert c.command("VCARD", key) == len(self.elements)
        check_links(c, key)
        for n, text in self.elements.items():
            assert c.command("VGETATTR", key, n) == (text or None)
            name, score = c.command("VSIM", key, "FP32", self.vectors[n], "COUNT", 1, "WITHSCORES")
            assert int(name) == n and float(score) > 0.99, (name, score)  # bytes are rounded
            found = c.command("VSIM", key, "ELE", n, "FILTER", ".n == %d" % n, "WITHATTRIBS")
            assert found == ([b"%d" % n, text] if text else [])


def check_limits(c):
    for dims, code in (4096, "NOQUANT"), (16384, "Q8"):
        vector = [float(d == dims - 1) for d in range(dims)]
        assert c.command("VADD", "k", "FP32", floats(vector), "e" * 5000, code, "M", "256",
                         "SETATTR", "x" * ATTRIBUTES_MAX) == 1
        assert [round(float(x), 3) for x in c.command("VEMB", "k", "e" * 5000)] == vector
        assert "65536" in c.command("VSETATTR", "k", "e" * 5000, "x" * (ATTRIBUTES_MAX + 1)).text
        assert c.command("DEL", "k") == 1
        assert str(dims) in c.command("VADD", "k", "FP32", floats(vector + [1]), "e", code).text
        assert c.command("EXISTS", "k") == 0


def check_copies(c, model):
    assert c.command("COPY", model.key, "copy") == 1 and c.command("RENAME", "copy", "a") == "OK"
    assert c.command("RESTORE", "b", 0, c.command("DUMP", model.key)) == "OK"
    model.check(c, "a")
    model.check(c, "b")
    assert c.command("DEL", "a", "b") == 2


def check_snapshot(server, c, models):
    """A snapshot has the elements and their links as they were when it began."""
    c.pipeline([("SET", "slow%d" % i, i) for i in range(100)])
    digest = c.command("DEBUG", "DIGEST")
    with harness.settings({"rdb-key-save-delay": 300000}, server):
        assert "started" in c.command("BGSAVE")
        harness.wait_for("the snapshot point",
                         lambda: int(server.info("persistence")["current_save_keys_total"]) > 0)
        for model in models * 60:
            model.change(c)
        assert server.info("persistence")["rdb_bgsave_in_progress"] == "1"
        server.check_region()
    harness.wait_for("the snapshot",
                     lambda: server.info("persistence")["rdb_bgsave_in_progress"] == "0")
    with harness.Kvstash("--restore-from", os.path.join(server.dir, "dump.rdb")) as loaded:
        assert loaded.command("DEBUG", "DIGEST") == digest


def check_searches_beside_changes(server, c, model):
    """Searches hold no lock, so they meet elements whose memory has been given to others."""
    with harness.Beside(server, lambda writer, _: model.change(writer)):
        for n in range(300):
            found = c.command("VSIM", model.key, "FP32", model.vectors[n % 40], "COUNT", 3,
                              "FILTER", ".n < 20")
            assert all(int(name) < 20 for name in found), found


def main():
    models = [Model("floats", 4096, "NOQUANT"), Model("edge", 1960, "NOQUANT"), Model("few", 64)]
    with harness.Kvstash("--appendonly", "yes") as primary, harness.Kvstash() as replica:
        with primary.connect() as c:
            check_limits(c)
            for model in models * 100:
                model.change(c)
            assert replica.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
            harness.wait_for("the copy", lambda: replica.info()["master_link_status"] == "up")
            check_snapshot(primary, c, models)
            check_searches_beside_changes(primary, c, models[0])
            for model in models:
                model.check(c)
                check_copies(c, model)
            digest = c.command("DEBUG", "DIGEST")
            harness.wait_for("the replica", lambda: replica.command("DEBUG", "DIGEST") == digest)
            assert c.command("DEBUG", "LOADAOF") == "OK" and c.command("DEBUG", "DIGEST") == digest


harness.run(main)
