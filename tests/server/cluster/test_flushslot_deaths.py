#!/usr/bin/python3 -B
"""CLUSTER FLUSHSLOT commits many times. A worker dies in the first transaction, or in a later one.
The client still gets its reply, and the slot is empty, in memory and in the append-only file."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402
from cluster_agent import key_slot, started  # noqa: E402


def main():
    with started(1, "--appendonly", "yes") as cluster:
        cluster.deal(*cluster.nodes)
        cluster.tell()
        server = cluster.nodes[0].server
        server.spread_clients()
        with server.connect() as c:
            worker = server.worker_of(c)
            c.command("SET", "other", 1)
            for point in 100, 20000, 50000:
                c.command("MSET", *(word for i in range(9000) for word in ("{a}%d" % i, 1)))
                deaths = workers.of(c, worker)[1]
                if c.command("DEBUG", "CRASH-POINT", point) != "OK":
                    raise harness.Skip("this build has no crash points")
                assert c.command("CLUSTER", "FLUSHSLOT", key_slot("a")) == "OK"
                assert workers.of(c, worker)[1] == deaths + 1, point
                assert c.command("KEYS", "*") == [b"other"]
                assert c.pipeline([["DEBUG", "LOADAOF"], ["KEYS", "*"]]) == ["OK", [b"other"]]


harness.run(main)
