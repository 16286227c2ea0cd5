"""cases_names.py - primaries that are given by name. A name server that says nothing holds up
nobody: not this server's replicas, and not the next order. Needs root, for a resolv.conf that only
one server sees. (Members that are given by name: cases_votes_losses.py.)"""
import os
import socket
import time

import harness
import replica_pair as pair

DEAF = "127.9.9.9"
SOON_S = 7  # a look-up that is waited for takes 10


class Deaf(harness.Kvstash):
    """Its name server never answers."""

    def arguments(self):
        own = os.path.join(self.dir, "resolv.conf")
        with open(own, "w", encoding="ascii") as f:
            f.write("nameserver %s\noptions timeout:5 attempts:2\n" % DEAF)
        inside = 'mount --bind "$0" /etc/resolv.conf && exec "$@"'
        return ["unshare", "--mount", "sh", "-c", inside, own, *super().arguments()]


def nobody_waits(server, replica, name_server):
    pair.follow(replica, server)
    server.command("REPLICAOF", "leader.example", 6379)
    assert name_server.recv(512)
    begun = time.monotonic()
    assert server.command("REPLICAOF", "NO", "ONE") == "OK"
    pair.wait_for_all(replica, server)
    harness.assert_within(SOON_S, time.monotonic() - begun, "REPLICAOF NO ONE during a look-up")
    replica.command("REPLICAOF", "NO", "ONE")


def unknown(server):
    server.command("REPLICAOF", "x" * 64, 6379)  # longer than a part of a name may be
    server.expect_logged("cannot resolve its host name")
    server.command("REPLICAOF", "NO", "ONE")


def names_of_primaries(s):
    if os.getuid() != 0:
        print("skipped: a resolv.conf of one's own needs root")
        return
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as name_server:
        name_server.bind((DEAF, 53))
        with Deaf() as server:
            nobody_waits(server, s.second, name_server)
            unknown(server)


CASES = (names_of_primaries,)
