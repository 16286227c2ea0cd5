#!/usr/bin/python3
"""Shapes, sounds, rules for words, dictionaries and FT.DROP reach replicas, log and snapshot."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from searching import keys, play  # noqa: E402

AREA = "'POLYGON((170 0, -170 0, -170 9, 170 9, 170 0))'"


def define(c):
    play(c, "FT.CREATE i UNICODEWORDS SCHEMA name TEXT PHONETIC dm:en earth GEOSHAPE",
         "FT.ALTER i SCHEMA ADD plan GEOSHAPE FLAT", "FT.CREATE zh LANGUAGE chinese SCHEMA t TEXT",
         "HSET k name «Philip» t 我们喝咖啡 earth %s plan %s" % (AREA, AREA),
         "FT.DICTADD d pear peas", "FT.DICTDEL d peas",
         "FT.CREATE old PREFIX 1 old: SCHEMA t TEXT", "HSET old:1 t x", "FT.DROP old")


def check(server):
    with server.connect() as c:
        assert keys(c, "i", "filip") == keys(c, "i", '"philip"') == keys(c, "zh", "咖啡") == ["k"]
        assert keys(c, "i", "@earth:[CONTAINS $a] @plan:[CONTAINS $b]",
                    "PARAMS", 4, "a", "POINT(175 5)", "b", "POINT(0 5)", "DIALECT", 2) == ["k"]
        assert play(c, "FT.SPELLCHECK i peat TERMS INCLUDE d")[0][2] == [[b"0", b"pear"]]
        assert sorted(play(c, "FT._LIST")) == ["i", "zh"] and play(c, "EXISTS old:1") == 0


def main():
    server = harness.Kvstash("--appendonly", "yes", "--repl-diskless-sync-delay", 0)
    with server, server.connect() as c:
        with harness.Kvstash("--replicaof", "127.0.0.1", server.port) as by_stream:
            assert play(c, "SET linked 1", "WAIT 1 0") == 1
            define(c)
            with harness.Kvstash("--replicaof", "127.0.0.1", server.port) as by_full_copy:
                assert play(c, "SET linked 2", "WAIT 2 0") == 2
                for each in server, by_stream, by_full_copy:
                    check(each)
        play(c, "WAITAOF 1 0 0", "SAVE")
        for name in "appendonlydir", "dump.rdb":
            with harness.Kvstash("--restore-from", os.path.join(server.dir, name)) as restored:
                check(restored)


harness.run(main)
