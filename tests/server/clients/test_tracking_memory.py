#!/usr/bin/python3
"""test_tracking_memory.py - a worker that lacks private memory sends each invalidation, or closes
the client that should get it. So no client keeps a stale cache."""
import contextlib
import os
import pathlib
import struct
import sys
import tempfile
import unittest.mock

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import preload  # noqa: E402
import workers  # noqa: E402

ROUNDS = 150


def fail_one_in(flag, n):
    with open(flag, "r+b") as f:
        f.write(struct.pack("<I", n))


def is_stale_after_a_write(server, flag, redirects):
    with server.connect() as reader, server.connect() as other, server.connect() as writer:
        target = other if redirects else reader
        redirect = ("REDIRECT", target.command("CLIENT", "ID")) if redirects else ()
        target.command("HELLO", 3)
        assert reader.command("CLIENT", "TRACKING", "ON", *redirect) == "OK"
        reader.command("GET", "k")
        writer.command("PING")
        fail_one_in(flag, 3)
        with contextlib.suppress(OSError, EOFError):
            writer.command("INCR", "k")
        fail_one_in(flag, 0)
        server.command("INCR", "k")  # in case the first one was refused
        with contextlib.suppress(ConnectionError, EOFError):
            if redirects:
                reader.command("PING")  # the server may close this one instead
            target.send_raw(harness.encode("PING"))
            return "invalidate" not in repr(target.read())
    return False


def main():
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder:
        shim, flag = folder + "/fail_malloc.so", folder + "/flag"
        preload.build(shim, os.path.join(harness.TOP, "tests/proofs/crash/fail_malloc.c"))
        pathlib.Path(flag).write_bytes(bytes(8))
        with unittest.mock.patch.dict(os.environ, preload.variables(shim), FAIL_MALLOC=flag), \
                harness.Kvstash(workers=1) as server:
            worker = workers.of(server, 0)[0]
            with open(flag, "ab") as f:  # libev would abort the other processes
                f.write(struct.pack("<I", worker))
            for redirects in False, True:
                stale = sum(is_stale_after_a_write(server, flag, redirects) for _ in range(ROUNDS))
                assert stale == 0, (stale, redirects)
            assert struct.unpack_from("<II", pathlib.Path(flag).read_bytes())[1] > ROUNDS // 10


harness.run(main)
