#!/usr/bin/python3
"""A cluster's replica reports an unreachable primary, and later needs no full sync."""
import contextlib
import json
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster_hosts  # noqa: E402
import exporting  # noqa: E402
import harness  # noqa: E402
import machines  # noqa: E402
from replica_group import follows  # noqa: E402

PAGES = 9121
SETTINGS = ("cluster-node-timeout 5000", "repl-timeout 3600", "repl-backlog-size 16kb",
            "prometheus-listen %d" % PAGES)


def order(node, *words):
    def obeys():
        with contextlib.suppress(EOFError, ConnectionError):  # a new role closes its clients
            return node.command(*words) == "OK"
        return False

    harness.wait_for(str(words[:2]), obeys)


def main():
    with machines.Network(2) as places, contextlib.ExitStack() as stack:
        places[0].take_thread()
        primary, replica = (cluster_hosts.Node(place, 6379, *SETTINGS) for place in places)
        for node in primary, replica:
            stack.callback(node.end)
            node.start()
        order(primary, "CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        order(replica, "CLUSTER", "MEET", *primary.at)
        order(replica, "CLUSTER", "REPLICATE", primary.command("CLUSTER", "MYID"))
        order(primary, "SET", "first", 1)
        harness.wait_for("the link", lambda: follows(replica, primary))
        harness.wait_for("the key", lambda: replica.command("DBSIZE") == 1)
        full_syncs = primary.info("stats")["sync_full"]
        places[1].pull()
        order(primary, "MSET", *(w for n in range(20) for w in ("{a}%d" % n, "x" * 100000)))
        places[1].take_thread()
        harness.wait_for("the report", lambda: replica.info()["master_link_status"] == "down")
        assert replica.command("ROLE")[3] == b"connect"
        metrics, _ = exporting.read_text(exporting.ask(PAGES, "/metrics")[2], False)
        assert [v for (name, _), v in metrics.items() if name.endswith("master_link_up")] == [0]
        (link,) = json.loads(exporting.ask(PAGES, "/status")[2])["links"]
        assert link["state"] == "not connected"
        places[1].plug()
        harness.wait_for("the writes", lambda: replica.command("DBSIZE") == 21)
        harness.wait_for("the link", lambda: follows(replica, primary))
        assert primary.info("stats")["sync_full"] == full_syncs


harness.run(main)
