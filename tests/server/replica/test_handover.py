#!/usr/bin/python3
"""test_handover.py - after SIGTERM a primary serves until a replica can take over."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from replica_group import elected, make_group  # noqa: E402


def set_port(member, port):
    assert member.command("CONFIG", "SET", "port", port) == "OK"
    member.port = port


def await_request(primary):
    """Reads the replication stream until it asks the replicas whom they reach."""
    with primary.connect() as link:
        facts = primary.info()
        link.send("PSYNC", facts["master_replid"], int(facts["master_repl_offset"]) + 1)
        assert link.read().startswith("CONTINUE")
        primary.process.terminate()
        while link.read() != [b"PING", b"handover:1"]:
            pass


def replicas_have_outdated_addresses(primary, *replicas):
    with primary.connect() as writer:
        assert writer.command("INCR", "n") == 1 and writer.command("WAIT", 2, 0) == 2
        for replica in replicas:
            set_port(replica, harness.free_port())
        await_request(primary)
        assert writer.command("INCR", "n") == 2
    assert "to take over" not in primary.log()
    for replica in replicas:
        set_port(replica, replica.at[1])
    assert primary.process.wait(harness.STOP_S) == 0
    harness.wait_for("the last write", lambda: elected(*replicas).command("GET", "n") == b"2")


def main():
    group = make_group(3)
    try:
        harness.case(replicas_have_outdated_addresses, *group)
    finally:
        for member in group:
            member.end()


harness.run(main)
