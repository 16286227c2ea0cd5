#!/usr/bin/python3
"""A running server loads a file, and that fails after it has given up its data."""
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402
from harness import wait_for  # noqa: E402

MB = 1 << 20


def blocked_reader(replica):
    reader = replica.connect()
    reader.send("XREAD", "BLOCK", 0, "STREAMS", "events", 0)
    wait_for("it blocks", lambda: replica.info("clients")["blocked_clients"] == "1")
    return reader


def caching_client(replica):
    client = replica.connect()
    client.pipeline([("HELLO", 3), ("CLIENT", "TRACKING", "ON")])
    assert client.command("GET", "old") == b"1"
    return client


def with_slow_copy(primary, replica):
    """The replica has old data and clients, and its copy begins when they are ready."""
    assert replica.command("SET", "old", 1) == "OK"
    primary.command("CONFIG", "SET", "requirepass", "secret")
    assert replica.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
    clients = blocked_reader(replica), caching_client(replica)
    with primary.connect() as c:
        c.pipeline([("AUTH", "secret"), ("CONFIG", "SET", "requirepass", "")])
    return clients


def copy_does_not_fit():
    """Clients' caches are emptied with the data, and blocked clients are served by a later copy."""
    with harness.Kvstash() as primary, harness.Kvstash(region_size=24 * MB) as replica:
        with primary.connect() as c:
            c.pipeline([("SET", i, b"x" * MB) for i in range(24)])
        reader, caching = with_slow_copy(primary, replica)
        replica.expect_logged("this server is empty until the next full sync")
        assert caching.read() == [b"invalidate", None]
        with primary.connect() as c:
            c.pipeline([("FLUSHALL",), ("XADD", "events", 1, "f", "v")])
        assert reader.read() == [[b"events", [[b"1-0", [b"f", b"v"]]]]]
        pair.wait_for_all(replica, primary)


def persister_dies_in_each_load():
    """The last successor gives the copy up. It does not know for what clients wait."""
    with harness.Kvstash() as primary, harness.Kvstash("--key-load-delay", 100000) as replica:
        assert primary.command("DEBUG", "POPULATE", 5000) == "OK"
        reader, caching = with_slow_copy(primary, replica)
        killed = []

        def kills_loading_persister():
            pid = pair.pids(replica).get("persister")
            if pid is None or pid in killed or not is_loading(replica, pid):
                return False
            os.kill(pid, signal.SIGKILL)
            killed.append(pid)
            return len(killed) == 3

        wait_for("three deaths", kills_loading_persister)
        replica.expect_logged("this server is empty until the next full sync")
        assert reader.read().text.startswith("UNBLOCKED")
        assert caching.read() == [b"invalidate", None]
        replica.command("CONFIG", "SET", "key-load-delay", 0)
        pair.wait_for_all(replica, primary)
        assert replica.command("DEBUG", "DIGEST") == primary.command("DEBUG", "DIGEST")


def is_loading(server, pid):
    with open("/proc/%d/maps" % pid, encoding="ascii") as maps:
        return server.info("persistence")["loading"] == "1" and ".rdb" in maps.read()


def main():
    for case in copy_does_not_fit, persister_dies_in_each_load:
        harness.case(case)


harness.run(main)
