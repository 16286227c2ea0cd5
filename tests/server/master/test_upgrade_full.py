#!/usr/bin/python3
"""What a release held, this version holds with the same settings. If it cannot serve a full region
as the release did, it refuses the upgrade and names a size that works."""
import itertools
import os
import random
import re
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import contained  # noqa: E402
import harness  # noqa: E402
import released  # noqa: E402
import successor  # noqa: E402

V050, V060, V070 = "e5f2332d", "005182ab", "96192b10"
INDEX = "FT.CREATE i SCHEMA t TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 768 DISTANCE_METRIC L2"
keys = itertools.count()


def document():
    return "HSET", next(keys), "t", "word", "v", (random.randbytes(3) + b"?") * 768


def collection(command, length, size):
    return lambda: (command, next(keys), *(random.randbytes(size) for _ in range(length)))


def release(commit, *options):
    return successor.Upgradable(*options, program=released.program(commit), region_size=48 << 20)


def fill(server, request, share=1):
    """Until writes are refused or evict, or the data take that share of the region."""
    with server.connect() as c:
        while not isinstance(c.pipeline([request() for _ in range(20)])[0], harness.Error):
            info = server.info("memory", "stats")
            if info["evicted_keys"] != "0" or \
                    int(info["allocator_active"]) > share * int(info["region_limit_bytes"]):
                return


def files_of_a_full_release_load():
    """0.5.0 has no headroom, and cannot load the file of its own full region."""
    shapes = ("RPUSH", 5, 1000), ("RPUSH", 12, 677), ("RPUSH", 40, 750), ("SADD", 60, 121)
    for commit, shape in itertools.product((V050, V060), shapes):
        with release(commit, "--rdbcompression", "no") as server:
            fill(server, collection(*shape), 0.9 if commit == V050 else 1)
            stored = server.command("DBSIZE")
            assert server.command("SAVE") == "OK"
            server.stop()
            server.replace(harness.KVSTASH)
            server.start()
            assert server.command("DBSIZE") == stored


def finds(server, documents):
    query = "FT.SEARCH", "i", "word", "LIMIT", 0, 0
    harness.wait_for("the index", lambda: server.command(*query) == [documents])


def add_indexed(server, documents):
    with server.connect() as c:
        for done in range(100, documents + 1, 100):
            assert set(c.pipeline([document() for _ in range(100)])) == {2}
            finds(server, done)


def the_refusal_names_a_size_that_works():
    with release(V050) as server:
        assert server.command(*INDEX.split()) == "OK"
        add_indexed(server, 3000)
        fill(server, collection("SET", 1, 3000))
        server.replace(harness.KVSTASH)
        server.process.send_signal(signal.SIGUSR2)
        server.says("need region-size")
        assert server.info()["kvstash_version"] == "0.5.0"
        size = re.search(r"need region-size (\d+mb)", server.read_log())[1]
        assert server.command("CONFIG", "SET", "region-size", size) == "OK"
        server.upgrade(harness.KVSTASH)
        finds(server, 3000)
        assert server.command(*document()) == 2


def writers_leave_an_index_its_memory():
    with release(V050) as server:
        assert server.command(*INDEX.split()) == "OK"
        add_indexed(server, 3000)
        server.upgrade(harness.KVSTASH)
        fill(server, collection("SET", 1, 100000))
        finds(server, 3000)


def full_servers_that_lose_nothing_are_upgraded():
    for commit, policy in (V050, "allkeys-lru"), (V060, "noeviction"):
        with release(commit, "--maxmemory-policy", policy) as server:
            fill(server, document)
            server.upgrade(harness.KVSTASH)


class Container(contained.Contained, successor.Upgradable):
    """Its program can be replaced, and the kernel limits its memory."""


def a_full_container_keeps_its_keys():
    """Through an upgrade in place, a kill of all processes, and a start from its files."""
    for limit_mb, log in (128, "yes"), (192, "no"):
        options = "--appendonly", log, "--rdbcompression", "no", "--auto-aof-rewrite-percentage", 0
        with Container(limit_mb << 20, *options, program=released.program(V070)) as server:
            # The persister of 0.7.0 outgrows such a container if the disk falls behind.
            assert server.command("CONFIG", "SET", "appendfsync", "always") == "OK"
            server.fill(4000)
            assert server.command("CONFIG", "SET", "appendfsync", "everysec") == "OK"
            digest = server.command("DEBUG", "DIGEST")
            server.upgrade(harness.KVSTASH)
            assert server.command("DEBUG", "DIGEST") == digest
            server.kill_everything()
            for _ in range(2):  # the second time with what this version has filled
                server.start()
                assert server.command("DEBUG", "DIGEST") == digest
                server.fill(4000)
                digest = server.command("DEBUG", "DIGEST")
                assert server.command("SAVE") == "OK"
                server.stop()
            server.start()
            assert server.command("DEBUG", "DIGEST") == digest


def main():
    harness.case(the_refusal_names_a_size_that_works)
    harness.case(writers_leave_an_index_its_memory)
    harness.case(full_servers_that_lose_nothing_are_upgraded)
    harness.case(files_of_a_full_release_load)
    try:
        harness.case(a_full_container_keeps_its_keys)
    except harness.Skip as reason:
        print("skipped: %s" % reason)


harness.run(main)
