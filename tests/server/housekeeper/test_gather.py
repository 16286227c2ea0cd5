#!/usr/bin/python3
"""test_gather.py - entries are moved together: a server that was full of values of one size, and
lost nine of ten, has room for those of another; with activedefrag one gives memory back. What
stayed is as it was, also when clients read, write and save, or the housekeeper dies meanwhile."""
import contextlib
import os
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

SIZES = (1000, 1500, 300, 6000)


def value(i, size):
    return (b"%d:" % i).ljust(size, b"v")


def fill(c, prefix, size, limit=10**9):
    """Sets keys until memory is out, or so many; returns how many there are."""
    n = 0
    while n < limit:
        batch = range(n, min(n + 1000, limit))
        replies = c.pipeline([("SET", "%s%d" % (prefix, i), value(i, size)) for i in batch])
        if replies.count("OK") < len(replies):
            c.command("DEL", *("%s%d" % (prefix, i) for i in batch))
            return n
        n += len(replies)
    return n


def kept(c, prefix, n, size):
    for begin in range(0, n, 10000):
        which = range(begin, min(begin + 10000, n), 10)
        assert c.pipeline([("GET", "%s%d" % (prefix, i)) for i in which]) == [
            value(i, size) for i in which
        ]


def kill_housekeepers(server, seconds):
    """One after the other, each at another moment of what it does."""
    end, killed = time.monotonic() + seconds, 0
    while time.monotonic() < end or killed < 6:
        for pid in harness.children_of(server.process.pid):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                with open("/proc/%d/cmdline" % pid, "rb") as f:
                    if b"housekeeper" in f.read():
                        time.sleep(0.001 * (killed % 17))
                        os.kill(pid, signal.SIGKILL)
                        killed += 1
        time.sleep(0.02)


def idle_bytes(server):
    """What is lent to blocks and not in use."""
    return int(server.info("memory")["allocator_frag_bytes"])


def memory_of(server):
    return {k: int(v) for k, v in server.info("memory").items() if v.isdigit()}


def more_can_be_had(server):
    """What was free went back to the system."""
    m = memory_of(server)
    return m["allocator_resident"] < m["region_limit_bytes"]


def is_gathered(server):
    """So much that it hurries no more."""
    m = memory_of(server)
    return (m["allocator_frag_bytes"] * 4 <= m["allocator_active"]
            or m["region_free_bytes"] * 8 > m["allocator_resident"] or more_can_be_had(server))


def has_come_to_rest(server):
    """A walk over all keys goes on when there is room again."""
    before = idle_bytes(server)
    time.sleep(0.3)
    return is_gathered(server) and idle_bytes(server) >= before


def defragmentation():
    """Of strings, and of a hash's fields."""
    with harness.Kvstash() as server, server.connect() as c:
        fill(c, "s", 500, 40000)
        for begin in range(0, 40000, 1000):
            some = range(begin, begin + 1000)
            c.command("HSET", "h", *(x for i in some for x in (i, value(i, 300))))
        c.pipeline([("DEL", "s%d" % i) for i in range(40000) if i % 10])
        for begin in range(0, 40000, 1000):
            c.command("HDEL", "h", *(i for i in range(begin, begin + 1000) if i % 10))
        scattered = idle_bytes(server)
        assert scattered > 20 << 20, scattered
        c.command("CONFIG", "SET", "active-defrag-ignore-bytes", "1mb")
        c.command("CONFIG", "SET", "active-defrag-cycle-max", 50, "active-defrag-cycle-min", 50)
        assert c.command("CONFIG", "SET", "activedefrag", "yes") == "OK"
        harness.wait_for("moved together", lambda: idle_bytes(server) < scattered / 4)
        kept(c, "s", 40000, 500)
        fields = range(0, 40000, 10)
        assert c.command("HMGET", "h", *fields) == [value(i, 300) for i in fields]


def main():
    defragmentation()
    with harness.Kvstash(*harness.WHOLE_REGION, region_size=96 << 20) as server, \
            server.connect() as c:
        held = []
        for turn, size in enumerate(SIZES):
            prefix = "abcd"[turn]
            n = fill(c, prefix, size)
            assert n * size > 20 << 20, "only %d values of %d bytes fit" % (n, size)
            with harness.Beside(
                server, lambda other, i: other.command("SET", "beside", value(i, 1000))
            ):
                c.pipeline([("DEL", "%s%d" % (prefix, i)) for i in range(n) if i % 10])
            held.append((prefix, n, size))
            if turn == 0:
                harness.wait_for("some goes back", lambda: more_can_be_had(server))
            if turn > 1:
                kill_housekeepers(server, 1)
            harness.wait_for("moved together", lambda: has_come_to_rest(server))
            for old in held:
                kept(c, *old)
            if turn == 1:
                assert c.command("SAVE") == "OK"
        server.check_region()


harness.run(main)
