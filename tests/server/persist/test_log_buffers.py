#!/usr/bin/python3
"""The persister uses the log's buffers again while writes go on, and frees them afterwards."""
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import counts  # noqa: E402
import harness  # noqa: E402
from aof_server import ON, persister_pid  # noqa: E402

VALUE, BATCH, BATCHES = bytes(16384), 10, 200
LEFT_KIB = 12 << 10


def faults_for_a_write(client, persister):
    before = counts.page_faults(persister)
    for _ in range(BATCHES):
        assert set(client.pipeline([("SET", key, VALUE) for key in range(BATCH)])) == {"OK"}
        time.sleep(0.01)
    return (counts.page_faults(persister) - before) / BATCH / BATCHES


def steady_writes_need_no_new_memory(server, client):
    rounds = sorted(faults_for_a_write(client, persister_pid(server)) for _ in range(5))
    print("page faults for a write:", *("%.2f" % faults for faults in rounds))
    assert rounds[0] < 0.25, rounds  # a write has four pages; a slow sync needs more buffers


def buffers_go_back(server, client, then):
    """After a burst, and after these requests, which are sent again and again."""
    def are_free():
        client.pipeline(then)
        return counts.field(persister, "status", "RssAnon") < LEFT_KIB

    def are_many():
        client.pipeline([("SET", key, VALUE) for key in range(100)])
        return counts.field(persister, "status", "RssAnon") > 2 * LEFT_KIB

    persister = persister_pid(server)
    harness.wait_for("many buffers", are_many)
    harness.wait_for("free buffers", are_free)


def main():
    with harness.Kvstash(*ON, workers=1) as server, server.connect() as c:
        harness.case(steady_writes_need_no_new_memory, server, c)
        for then in ("PING",), ("INCR", "n"), ("CONFIG", "SET", "appendonly", "no"):
            harness.case(buffers_go_back, server, c, [then])


harness.run(main)
