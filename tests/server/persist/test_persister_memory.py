#!/usr/bin/python3
"""The persister gets no more private memory for a while. A save fails and leaves the old file; the
log waits, and loses nothing."""
import contextlib
import os
import pathlib
import re
import resource
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from aof_server import ON, loads_alone, persister_pid, written  # noqa: E402

MB = 1 << 20


@contextlib.contextmanager
def spare_memory(server, spare):
    pid = persister_pid(server)
    status = pathlib.Path("/proc/%d/status" % pid).read_text()
    used = int(re.search(r"VmData:\s*(\d+)", status)[1]) << 10
    before = resource.prlimit(pid, resource.RLIMIT_DATA)
    resource.prlimit(pid, resource.RLIMIT_DATA, (used + spare, before[1]))
    yield
    resource.prlimit(pid, resource.RLIMIT_DATA, before)
    assert persister_pid(server) == pid


def saves_are_whole_or_fail():
    """The string is compressed in memory, which takes more than is spare."""
    with harness.Kvstash() as server:
        file = pathlib.Path(server.dir, "dump.rdb")
        assert server.command("SAVE") == "OK"
        old = file.read_bytes()
        value = b"".join(os.urandom(900) + bytes(124) for _ in range(8192))
        assert server.command("SET", "large", value) == "OK"
        for spare in MB, 4 * MB:
            with spare_memory(server, spare):
                assert isinstance(server.command("SAVE"), harness.Error)
            assert file.read_bytes() == old
        server.expect_logged("memory")
        assert server.command("DEBUG", "RELOAD") == "OK"
        assert server.command("GET", "large") == value


def a_save_copies_few_long_elements_at_once():
    """Each kind has 50 MB of them, beside short ones."""
    stores = {
        "list": lambda n, s: ("RPUSH", "k", s, n),
        "lists": lambda n, s: ("RPUSH", n % 5, s),
        "set": lambda n, s: ("SADD", "k", s, n),
        "sorted set": lambda n, s: ("ZADD", "k", n, s, n, n),
        "names of fields": lambda n, s: ("HSET", "k", s, n),
        "values of fields": lambda n, s: ("HSET", "k", n, s),
        "stream": lambda n, s: ("XADD", "k", "*", "f", s),
        "array": lambda n, s: ("ARSET", "k", n, s),
        "keys": lambda n, s: ("SET", b"{k}" + s, n),
        "keys of large values": lambda n, s: ("RPUSH", b"{k}" + s, bytes(9000)),
    }
    for kind, store in stores.items():
        with harness.Kvstash("--shards", "2") as server, server.connect() as c:
            assert c.command("SAVE") == "OK"
            for n in range(100):
                assert not isinstance(c.command(*store(n, os.urandom(MB // 2))), harness.Error)
            digest = c.command("DEBUG", "DIGEST")
            with spare_memory(server, 16 * MB):  # the buffers of the file take half
                assert c.command("SAVE") == "OK", kind
            assert c.command("DEBUG", "RELOAD", "NOSAVE") == "OK"
            assert c.command("DEBUG", "DIGEST") == digest, kind


def log_waits_for_memory():
    with harness.Kvstash(*ON) as server, server.connect() as c:
        assert c.command("INCR", "n") == 1
        harness.wait_for("the log is written", lambda: written(server))
        with spare_memory(server, MB):
            replies = c.pipeline([("INCR", "n"), ("APPEND", "s", bytes(8 * MB)), ("INCR", "n")])
            assert replies == [2, 8 * MB, 3]
            time.sleep(0.3)
            assert not written(server)
        harness.wait_for("the log is written", lambda: written(server))
        digest = c.command("DEBUG", "DIGEST")
        loads_alone(server, lambda other: other.command("DEBUG", "DIGEST") == digest)


def main():
    harness.case(saves_are_whole_or_fail)
    harness.case(a_save_copies_few_long_elements_at_once)
    harness.case(log_waits_for_memory)


harness.run(main)
