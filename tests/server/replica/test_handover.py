#!/usr/bin/python3
"""test_handover.py - after SIGTERM a primary serves until a replica can take over."""
import contextlib
import os
import select
import socket
import socketserver
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from replica_group import elected, make_group  # noqa: E402

DISTANCE_S = 0.15  # more than an election waits for members that it does not need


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


def failover_to_an_outdated_address(primary, replica, _):
    with primary.connect() as writer:
        assert writer.command("INCR", "n") == 1 and writer.command("WAIT", 2, 0) == 2
        set_port(replica, harness.free_port())
        assert writer.command("FAILOVER", "TO", *replica.at) == "OK"
        primary.expect_logged("the replica could not be elected")
        assert writer.command("INCR", "n") == 2


class SlowRelay(socketserver.ThreadingTCPServer):
    """Takes a member's listed port, and passes each connection on after a delay."""

    allow_reuse_address = daemon_threads = True

    def __init__(self, member):
        super().__init__(member.at, None, bind_and_activate=False)
        set_port(member, harness.free_port())
        self.target = member.address, member.port
        harness.wait_for("its old port is free", self.binds)
        self.server_activate()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def binds(self):
        with contextlib.suppress(OSError):
            self.server_bind()
            return True
        return False

    def finish_request(self, request, client_address):
        time.sleep(DISTANCE_S)
        with contextlib.suppress(OSError), socket.create_connection(self.target) as far:
            other = {request: far, far: request}
            while data := (ready := select.select(list(other), [], [])[0][0]).recv(65536):
                other[ready].sendall(data)


def one_replica_is_far_away(primary, near, far):
    assert far.command("CONFIG", "SET", "replica-announce-port", far.port) == "OK"
    with SlowRelay(far) as relay, primary.connect() as writer:
        assert writer.command("INCR", "n") == 1 and writer.command("WAIT", 2, 0) == 2
        primary.process.terminate()
        assert primary.process.wait(harness.STOP_S) == 0
        assert "to take over" in primary.log()
        harness.wait_for("the last write", lambda: elected(near, far).command("GET", "n") == b"1")
        relay.shutdown()


def main():
    for case in (
        replicas_have_outdated_addresses,
        failover_to_an_outdated_address,
        one_replica_is_far_away,
    ):
        group = make_group(3)
        try:
            harness.case(case, *group)
        finally:
            for member in group:
                member.end()


harness.run(main)
