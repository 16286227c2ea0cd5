#!/usr/bin/python3
"""What many clients send at the same moment is read together, and answered together: each has its own replies, whatever its neighbours
do, and they are served in the order in which they spoke. With io_uring and without."""
import contextlib
import ctypes
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

CLIENTS = 150  # more than are read or written with one system call
LONG = b"x" * 300000


def has_ring(server):
    """Does one of the server's processes use io_uring?"""
    with open("/proc/%d/task/%d/children" % (server.process.pid, server.process.pid), encoding="ascii") as f:
        children = f.read().split()
    links = []
    for pid in children:
        for fd in os.listdir("/proc/%s/fd" % pid):
            with contextlib.suppress(FileNotFoundError):  # closed meanwhile
                links.append(os.readlink("/proc/%s/fd/%s" % (pid, fd)))
    return "anon_inode:[io_uring]" in links


def at_once(server):
    """The worker sleeps while all of them send."""
    clients = [server.connect() for _ in range(CLIENTS)]
    with server.connect() as first:
        first.send("DEBUG", "SLEEP", "0.3")
        for i, c in enumerate(clients):
            key = "k%d" % i
            if i % 5 == 0:  # a request whose end comes later
                c.send_raw(harness.encode("SET", key, i)[:-4])
            elif i % 5 == 1:  # more than one read holds
                c.send_raw(harness.encode("SET", key, LONG) + harness.encode("GET", key))
            elif i % 5 == 2:  # gone before its reply
                c.send("SET", key, i)
                c.close()
            elif i % 5 == 3:
                c.send_raw(harness.encode("SET", key, i) + b"*1\r\n$x\r\n")
            else:
                c.send_raw(b"".join(harness.encode(*r) for r in (("SET", key, i), ("INCR", key), ("GET", key))))
        assert first.read() == "OK"
        for i, c in enumerate(clients):
            if i % 5 == 0:
                c.send_raw(harness.encode("SET", "k%d" % i, i)[-4:])
                assert c.read() == "OK"
            elif i % 5 == 1:
                assert c.read() == "OK" and c.read() == LONG
            elif i % 5 == 3:
                assert c.read_to_end() == b"+OK\r\n-ERR Protocol error: invalid bulk length\r\n"
            elif i % 5 == 4:
                assert [c.read(), c.read(), c.read()] == ["OK", i + 1, b"%d" % (i + 1)]
            c.close()
        got = first.pipeline([("GET", "k%d" % i) for i in range(CLIENTS)])
        assert got == [LONG if i % 5 == 1 else b"%d" % (i + (i % 5 == 4)) for i in range(CLIENTS)]


def in_order(server):
    """Each client says something because the one before it has, without waiting for a reply."""
    clients = [server.connect() for _ in range(CLIENTS)]
    with server.connect() as first:
        first.send("DEBUG", "SLEEP", "0.2")
        for i, c in enumerate(clients):
            c.send("RPUSH", "order", i)
        assert first.read() == "OK"
        assert [c.read() for c in clients] == list(range(1, CLIENTS + 1))
    for c in clients:
        c.close()


def kernel_gives_a_ring():
    """io_uring_setup(2) has the same number on all architectures."""
    fd = ctypes.CDLL(None).syscall(425, 1, ctypes.create_string_buffer(120))
    if fd >= 0:
        os.close(fd)
    return fd >= 0


def main():
    for wanted in ("yes", "no"):
        with harness.Kvstash("--io-uring", wanted, "--loglevel", "verbose", workers=1) as server:
            refused = "io_uring is not available" in server.read_log()
            if refused:
                assert not kernel_gives_a_ring(), "only the server gets none"
                print("skipped: the kernel refuses io_uring: only tested without")
            assert has_ring(server) == (wanted == "yes" and not refused)
            assert server.info("server")["io_uring_active"] == str(int(has_ring(server)))
            at_once(server)
            in_order(server)


harness.run(main)
