"""slow_loads.py - a server that loads its files at a start for as long as a test wants."""
import concurrent.futures
import contextlib
import time

import harness

OPTIONS = "--key-load-delay", "500000"
KEYS = ["{slow}%d" % n for n in range(400)]  # their load outlasts every wait of a test
LONG_S = 18  # outlasts down-after, a lease, the wait for absent servers, and a new connection


def fill(server):
    with server.connect() as client:
        client.send_raw(b"".join(harness.encode("SET", key, 1) for key in KEYS))
        assert {client.read() for _ in KEYS} == {"OK"}


def is_loading(server):
    with contextlib.suppress(OSError, EOFError):
        return server.info("persistence")["loading"] == "1"
    return False


@contextlib.contextmanager
def loading(server, start):
    """start() starts the server with OPTIONS. It loads until the block ends, and is ready then."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        started = pool.submit(start)
        harness.wait_for("it loads", lambda: is_loading(server))
        try:
            yield
            assert is_loading(server), "the load has ended too early"
        finally:
            assert server.command("CONFIG", "SET", "key-load-delay", 0) == "OK"
        started.result()


def slowly(member):
    """loading(), for a Member of replica_group.py."""
    return loading(member, lambda: member.start(None, *OPTIONS))


def expect_no_writes(*servers):
    """None of them acknowledges a write for LONG_S."""
    end = time.monotonic() + LONG_S
    while time.monotonic() < end:
        for s in servers:
            with contextlib.suppress(OSError, EOFError):
                assert s.command("SET", "early", 1) != "OK", "a server with older data leads"
        time.sleep(0.2)


def takes_writes(server):
    with contextlib.suppress(OSError, EOFError):
        return server.command("SET", "late", 1) == "OK"
    return False


def expect_everywhere(key, *servers):
    """One of them leads, and all have the key."""

    def has_key(server):
        with contextlib.suppress(OSError, EOFError), server.connect() as c:
            c.command("READONLY")  # for a cluster's replica
            return c.command("GET", key) == b"1"
        return False

    found = []
    harness.wait_for("a leader", lambda: found.extend(filter(takes_writes, servers)) or found)
    assert has_key(found[0]), "an acknowledged write is lost"
    harness.wait_for("all have it", lambda: all(map(has_key, servers)))
