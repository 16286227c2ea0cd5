#!/usr/bin/python3
"""A load fails half way: the data do not fit, or the processes that load them die."""
import contextlib
import os
import pathlib
import signal
import subprocess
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


def maps_snapshot(pid):
    return ".rdb" in pathlib.Path("/proc/%d/maps" % pid).read_text()


def is_loading(server, pid):
    return server.info("persistence")["loading"] == "1" and maps_snapshot(pid)


def loaders_die(server, times):
    """Starts the server, and kills so many loaders while they read the file."""
    server.port, server.begun, killed = harness.free_port(), len(server.read_log()), []
    with open(server.log_path, "ab") as log:
        server.process = subprocess.Popen(server.arguments() + ["--key-load-delay", "100000"],
                                          stdout=log, stderr=subprocess.STDOUT)

    def kills_reading_loader():
        for pid in set(harness.children_of(server.process.pid)) - set(killed):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                name = pathlib.Path("/proc/%d/comm" % pid).read_text()
                if name.startswith("kv-loader") and maps_snapshot(pid):
                    os.kill(pid, signal.SIGKILL)
                    killed.append(pid)
                    break  # a spare process in this list may be the next loader already
        return len(killed) == times

    wait_for("the loaders' deaths", kills_reading_loader)


def start_outlives_loaders():
    """The file is small, so one loader reads it. After three deaths the start gives up."""
    with harness.Kvstash() as server:
        assert server.command("DEBUG", "POPULATE", 5000) == "OK"
        digest = server.command("DEBUG", "DIGEST")
        assert server.command("SAVE") == "OK"
        server.stop()
        loaders_die(server, 3)
        assert server.wait_end() == 1
        assert "the processes that loaded it died 3 times" in server.read_log()
        loaders_die(server, 2)
        assert server.command("CONFIG", "SET", "key-load-delay", 0) == "OK"
        server.expect_logged(harness.READY, server.begun)
        assert server.command("DEBUG", "DIGEST") == digest


def main():
    for case in copy_does_not_fit, persister_dies_in_each_load, start_outlives_loaders:
        harness.case(case)


harness.run(main)
