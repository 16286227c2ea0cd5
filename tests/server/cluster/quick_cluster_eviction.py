#!/usr/bin/python3
"""quick_cluster_eviction.py - a node evicts by its policy, however hash tags spread the keys."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from cluster_agent import started  # noqa: E402

ROUND = 5000  # keys; two rounds fit


def old_keys_go_first(server, *prefixes):
    """volatile-ttl samples as the other policies do, and its order does not depend on a clock."""
    names = ["%s%d" % (prefixes[n % len(prefixes)], n) for n in range(6 * ROUND)]
    with server.connect() as c:
        for first in range(0, len(names), 100):
            if first == 2 * ROUND:
                used = server.info("memory")["used_memory"]
                assert c.command("CONFIG", "SET", "maxmemory", used) == "OK"
            batch = range(first, first + 100)
            replies = c.pipeline([("SET", names[n], "v" * 600, "EX", 10**5 + n) for n in batch])
            assert replies == ["OK"] * len(batch), replies
        assert c.command("CONFIG", "SET", "maxmemory", 0) == "OK"
        kept = {name.decode() for name in c.command("KEYS", "*")}
    oldest, newest = (len(kept.intersection(part)) for part in (names[:ROUND], names[-ROUND:]))
    print("kept %d of the oldest and %d of the newest %d keys" % (oldest, newest, ROUND))
    assert oldest < 0.05 * ROUND and newest > 0.85 * ROUND


def main():
    for prefixes in ("{a}", "plain"), ("{a}",) * 8 + ("{b}", "{c}"):
        with started(1, "--maxmemory-policy", "volatile-ttl", workers=1) as cluster:
            cluster.deal(*cluster.nodes)
            cluster.tell()
            harness.case(old_keys_go_first, cluster.nodes[0].server, *prefixes)


harness.run(main)
