#!/usr/bin/python3
"""An index is built again when another release or another library has written it, and only then."""
import os
import re
import struct
import sys
from unittest import mock

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import released  # noqa: E402
import successor  # noqa: E402
from searching import count, info, keys, play  # noqa: E402

VECTORS = 5200  # enough for queries to use the graph


def another_stemmer():
    """A key that SKIPINITIALSCAN has left out shows whether the index was built again."""
    def count_after_restart():
        server.kill_everything()
        server.start()
        return count(server, "i", "fig")

    with harness.Kvstash() as server:
        with server.connect() as c:
            play(c, "HSET a t figs", "FT.CREATE i SKIPINITIALSCAN SCHEMA t TEXT", "HSET b t figs")
        assert count_after_restart() == 1
        with open("/proc/%d/maps" % server.process.pid, encoding="utf-8") as maps:
            path = re.search(r"/\S*/libstemmer\S*", maps.read())[0]
        with open(path, "rb") as f:
            library = bytearray(f.read())
        library[library.index(successor.BUILD_ID) + len(successor.BUILD_ID)] ^= 0xFF
        name = re.search(rb"libstemmer\.so[.\w]*", library)[0].decode()
        with open(os.path.join(server.dir, name), "wb") as f:
            f.write(library)
        with mock.patch.dict(os.environ, LD_LIBRARY_PATH=server.dir):
            assert count_after_restart() == 2


def another_release():
    """Release 0.5.0 took false for true, and had a member of the graph for each document."""
    def point(n):
        return struct.pack("2f", n % 20, n // 20 % 20)

    def check(public):
        assert sorted(keys(server, "public")) == public and count(server, "i") == VECTORS
        harness.wait_for("all is linked", lambda: info(server, "i")["unlinked_vectors"] == 0)
        found = keys(server, "i", "*=>[KNN 5 @v $q]", "PARAMS", 2, "q", point(7), "DIALECT", 2)
        assert len(found) == 5
        server.check_region()
        return {point(int(key)) for key in found}

    with successor.Upgradable(program=released.program("e5f2332d")) as server:
        with server.connect() as c:
            play(c, "FT.CREATE public ON JSON FILTER @p SCHEMA $ AS p TAG", "JSON.SET no $ false",
                 "JSON.SET yes $ true", "FT.CREATE i SCHEMA v VECTOR HNSW 10 TYPE FLOAT32 DIM 2 "
                 "DISTANCE_METRIC L2 M 8 EF_CONSTRUCTION 16")
            c.pipeline([["HSET", n, "v", point(n)] for n in range(VECTORS)])
        check(["no", "yes"])
        server.take_region(harness.KVSTASH)
        assert check(["yes"]) == {point(7)}


def main():
    harness.case(another_stemmer)
    harness.case(another_release)


harness.run(main)
