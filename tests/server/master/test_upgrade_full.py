#!/usr/bin/python3
"""What a release held, this version holds with the same settings."""
import itertools
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import contained  # noqa: E402
import harness  # noqa: E402
import released  # noqa: E402
import successor  # noqa: E402

V050, V060 = "e5f2332d", "005182ab"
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


def full_servers_keep_their_keys():
    previous = released.previous()
    for program, way in (released.program(V050), "take_region"), (previous, "upgrade"):
        with successor.Upgradable(program=program, region_size=48 << 20) as server:
            fill(server, document)
            digest = server.command("DEBUG", "DIGEST")
            getattr(server, way)(harness.KVSTASH)
            assert server.command("DEBUG", "DIGEST") == digest


class Container(contained.Contained, successor.Upgradable):
    """Its program can be replaced, and the kernel limits its memory."""


def a_full_container_keeps_its_keys():
    """Through an upgrade in place, a kill of all processes, and a start from its files."""
    for limit_mb, log in (128, "yes"), (192, "no"):
        options = "--appendonly", log, "--rdbcompression", "no", "--auto-aof-rewrite-percentage", 0
        with Container(limit_mb << 20, *options, program=released.previous()) as server:
            server.fill(4000)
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
    harness.case(full_servers_keep_their_keys)
    harness.case(files_of_a_full_release_load)
    try:
        harness.case(a_full_container_keeps_its_keys)
    except harness.Skip as reason:
        print("skipped: %s" % reason)


harness.run(main)
