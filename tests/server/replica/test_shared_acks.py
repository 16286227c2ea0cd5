#!/usr/bin/python3
"""With appendfsync always, a group's replica acknowledges together the writes that it reads
together (replicator/upstream_stream.c). Each acknowledgement may cost it two fsyncs."""
import os
import re
import signal
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_group  # noqa: E402
import replica_pair as pair  # noqa: E402

WRITES = 100
ACK_BYTES = len(harness.encode("REPLCONF", "ACK", 1000, "FACK", 1000))


def bytes_to_primary(replica):
    """INFO does not count acknowledgements, so this asks the kernel."""
    link = replica.command("CLIENT", "LIST", "TYPE", "master").decode()
    fields = dict(field.split("=", 1) for field in link.split())
    shown = subprocess.check_output(["ss", "-tin", "src", fields["laddr"], "dst", fields["addr"]])
    return int(re.search(rb"bytes_sent:(\d+)", shown)[1])


def a_late_replica_sends_few_acks(primary, late):
    replicator = pair.replicator(late)
    with primary.connect() as c:
        assert c.pipeline([("SET", "n", 0), ("WAITAOF", 1, 2, 0)])[1] == [1, 2]
        before = bytes_to_primary(late)
        harness.suspend(replicator)
        for n in range(WRITES):
            assert c.command("INCR", "n") == n + 1
        os.kill(replicator, signal.SIGCONT)
        assert c.command("WAIT", 2, 0) == 2
    acks = (bytes_to_primary(late) - before) // ACK_BYTES
    print(acks, "acknowledgements for", WRITES, "writes")
    assert 0 < acks < WRITES // 2, acks
    assert late.command("GET", "n") == b"%d" % WRITES


def main():
    group = replica_group.make_group(3, "appendonly yes", "appendfsync always")
    try:
        a_late_replica_sends_few_acks(*group[:2])
    finally:
        for member in group:
            member.end()


harness.run(main)
