#!/usr/bin/python3
"""DUMP reports progress while it compresses, so the master kills no worker for a large value.
RESTORE reads the strings that DUMP has compressed in pieces."""
import contextlib
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

MB = 1 << 20
RANDOM = random.Random(1)
NOISE = RANDOM.randbytes(MB)
TEXT = NOISE.translate(b"acgt" * 64)
SPARSE = NOISE.translate(b"a" * 224 + b"b" * 32)  # gets much shorter, but slowly
TIMEOUT_MS = 5000 if "ASAN_OPTIONS" in os.environ else 1000


def check_pieces(c):
    """Above 16 MB a string goes in pieces of 4 MB, if the first one gets shorter."""
    for value, shorter in (TEXT * 16 + b"x", True), (TEXT * 9 + NOISE * 8, True), \
            (NOISE * 4 + TEXT * 13, False):
        assert c.command("SET", "string", value) == "OK"
        payload = c.command("DUMP", "string")
        assert (len(payload) < len(value)) == shorter
        assert c.command("RESTORE", "copy", 0, payload, "REPLACE") == "OK"
        assert c.command("GET", "copy") == value


def check_progress(c):
    """In a script DUMP holds its lock to the end, and so the master watches it."""
    for _ in range(200):
        c.command("RPUSH", "list", SPARSE)
    length = c.command("EVAL", "return #redis.call('DUMP', KEYS[1])", 1, "list")
    assert 10 * MB < length < 100 * MB


def check_copy(c):
    """A string of holes takes no memory in the region, but its copy does."""
    c.command("SETRANGE", "holes", 300 * MB, "x")
    assert c.command("EVAL", "return #redis.call('DUMP', KEYS[1])", 1, "holes") < 10 * MB


def check_sketch(c):
    """A table of a sketch is one string too, which is copied also where nothing is compressed."""
    assert c.command("CMS.INITBYDIM", "sketch", 25 * MB, 3) == "OK"
    assert c.command("EVAL", "return #redis.call('DUMP', KEYS[1])", 1, "sketch") < 10 * MB
    c.command("CONFIG", "SET", "rdbcompression", "no")
    assert c.command("SET", "string", TEXT * 17) == "OK"
    assert c.command("RESTORE", "copy", 0, c.command("DUMP", "string"), "REPLACE") == "OK"
    assert c.command("GET", "copy") == TEXT * 17


def main():
    with contextlib.suppress(PermissionError):
        os.nice(-15)  # worker-timeout also counts the time in which other tests have the processors
    with harness.Kvstash("--worker-timeout", str(TIMEOUT_MS), region_size=512 * MB) as server, \
            server.connect(timeout=120) as c:
        check_pieces(c)
        check_progress(c)
        check_copy(c)
        check_sketch(c)
        assert b"process_restarts:0" in c.command("INFO", "stats")


harness.run(main)
