#!/usr/bin/python3
"""without_libraries.py FULL: $KVSTASH lacks GEOS, ICU and liburing. It serves, says what it lacks,
and loses nothing that the program FULL has stored. tests/package/without-debian runs this."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../lib"))
import harness  # noqa: E402
from searching import count, play, refused  # noqa: E402

CONTAINS = "FT.SEARCH i '@g:[CONTAINS $p]' PARAMS 2 p 'POINT(3 1)' DIALECT 2 TIMEOUT 0"
DOCUMENT = "HSET %s t 我们在北京 n 1 g 'POLYGON((0 0,4 0,4 4,0 0))'"


def check_without(server, c):
    info = server.info("server")
    for field in "built_with_geos", "built_with_icu", "built_with_liburing", "io_uring_active":
        assert info[field] == "0", field
    for mark in "#!lua", "#!lua5.3":
        assert c.command("EVAL", mark + "\nreturn cjson.encode({bit.bor(1, 2)})", 0) == b"[3]"
    play(c, DOCUMENT % "new", "HSET invalid g 'POLYGON((0 0,4 4,4 0,0 4))'")
    assert count(c, "i", "@n:[1 1]") == 2
    for line in CONTAINS, "FT.CREATE j SCHEMA g GEOSHAPE", "FT.ALTER i SCHEMA ADD h GEOSHAPE":
        assert "needs GEOS" in refused(c, line), line
    for line in "FT.SEARCH i 北京", "FT.CREATE j LANGUAGE chinese SCHEMA t TEXT":
        assert "needs ICU" in refused(c, line), line


def there_and_back(end, *options):
    def restart_as(program):
        end(server)
        server.program = program
        server.start()
        return server.connect()

    server = harness.Kvstash(*options)
    server.program = sys.argv[1]
    with server:
        with server.connect() as c:
            play(c, "FT.CREATE i LANGUAGE chinese SCHEMA t TEXT n NUMERIC g GEOSHAPE FLAT",
                 DOCUMENT % "old")
            assert count(c, "i", "北京") == 1
        with restart_as(harness.KVSTASH) as c:
            check_without(server, c)
        with restart_as(sys.argv[1]) as c:
            assert count(c, "i") == count(c, "i", "北京") == play(c, CONTAINS)[0] == 2
            assert c.command("DBSIZE") == 3


def main():
    there_and_back(harness.Kvstash.kill_everything)
    there_and_back(harness.Kvstash.stop, "--save", "3600 1")
    there_and_back(harness.Kvstash.stop, "--appendonly", "yes")


harness.run(main)
