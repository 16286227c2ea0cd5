#!/usr/bin/python3
"""test_etcd_upgrade.py - servers and sentinels of the last version become new one by one.

At each step every sentinel changes the primary, and one primary dies; no acknowledged write is
lost.

The etcds that 0.3.0 created reach each other at ports. As long as sentinels may not log in at each
other, which that version needed only to join, the etcds keep their ports.

    test_etcd_upgrade.py     # an etcd with ports; then a group that votes, and one with leases
    test_etcd_upgrade.py leases|votes|redis-server ...     # these groups
    EARLIER=FOLDER test_etcd_upgrade.py ...     # of the version whose programs are there
"""
import contextlib
import json
import os
import signal
import socket
import sys
import time
import unittest.mock

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster_etcd  # noqa: E402
import harness  # noqa: E402
import released  # noqa: E402
import sentinels as lib  # noqa: E402
import successor  # noqa: E402
from replica_group import Member, vote  # noqa: E402

MOVED = "reach this one through the sentinel port"
LOCKS = "-sentinel|engine", "-sentinel|relay"
REMEDY = "a user who may run SENTINEL ENGINE there"


class Server(Member):
    """Of a program of its own, which is the last version's until upgrade(). `save` and
    `appendonly` have their defaults."""

    def __init__(self, folder):
        super().__init__("kvstash")
        self.use_default_files()
        self.program = successor.install(self.dir, os.path.join(folder, "kvstash"))
        self.earlier = folder

    def fail_upgrade(self):
        successor.fail_upgrade(self.dir, self.process, self.log)
        successor.install(self.dir, os.path.join(self.earlier, "kvstash"))

    def upgrade(self):
        successor.install(self.dir, harness.KVSTASH)
        self.process.send_signal(signal.SIGUSR2)
        harness.wait_for("the new program", lambda: successor.TOOK_OVER in self.log())


def etcd_file(sentinel):
    with open(sentinel.folder() + "engine.json", encoding="utf-8") as f:
        return json.load(f)


def take_ports(sentinel):
    """Its etcd is told its peer URL; the sentinel knows it from its next start on."""
    known = etcd_file(sentinel)
    host, port = known["client"].rsplit(":", 1)
    known["peer"] = "%s:%d" % (host, int(port) + 1000)  # etcd_port() has looked at it
    members = sentinel.ask_etcd("/v3/cluster/member/list", {})["members"]
    own = next(m["ID"] for m in members if m["name"] == known["name"])
    words = {"ID": own, "peerURLs": [known["peer"]]}
    assert "members" in sentinel.ask_etcd("/v3/cluster/member/update", words)
    return known


def start_behind_another(sentinel):
    """One of the last version has its port for a while when SHUTDOWN has ended."""
    with socket.socket() as s:
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        s.bind((sentinel.address, sentinel.port))
        s.listen()
        sentinel.start()
        time.sleep(0.5)


def look_at_locked_ones(sentinels):
    """They keep their ports."""
    harness.wait_for("all know three members", lambda: all(
        s.command("SENTINEL", "ENGINE")[1].count(b",") == 2 for s in sentinels))
    files = [take_ports(s) for s in sentinels]
    for s in sentinels:
        s.process.terminate()
    for s, known in zip(sentinels, files):
        s.process.wait(harness.STOP_S)
        with open(s.folder() + "engine.json", "w", encoding="utf-8") as f:
            json.dump(known, f)
        with open(s.file, "a", encoding="utf-8") as f:
            f.write("user default on nopass ~* &* +@all %s\n" % " ".join(LOCKS))
        start_behind_another(s)
    harness.wait_for("all agree", lambda: all(s.can_change(3) for s in sentinels))
    harness.wait_for("it says what to do", lambda: all(REMEDY in s.log() for s in sentinels))
    assert not any(MOVED in s.log() for s in sentinels), "the engine is lost with its connections"
    for s in sentinels:
        assert s.command("ACL", "SETUSER", "default", "+sentinel|engine") == "OK"
    harness.wait_for("no ports", lambda: all(MOVED in s.log() for s in sentinels))


def look_at_failovers(members, sentinels):
    """By order of each, which is told again if the other server had just begun to follow."""
    for s in sentinels:
        harness.wait_for("all agree", lambda: all(x.can_change(3) for x in sentinels))
        old = next(m for m in members if m.at == sentinels[0].primary())

        def changed(s=s, old=old):
            if s.primary() == old.at:
                s.command("SENTINEL", "FAILOVER", lib.NAME)
                time.sleep(0.3)
            return lib.name_another(sentinels, old)

        harness.wait_for("another leader", changed)


def look_at_data(members, sentinels, writer):
    """After the changes of primaries so far."""
    missing = lib.lost([writer], lib.settle(members, sentinels))
    assert not missing, "acknowledged, and lost: %s" % missing[:10]


def wait_for_rollback(sentinels, member):
    """The last server's failed upgrade makes all servers new for a moment. A sentinel that sees
    this begins the in-sync list, and the primary has no successor until a replica is on it."""
    version = "kvstash_version:" + member.info("server")["kvstash_version"]
    port = "tcp_port:%d\r\n" % member.port

    def knows(sentinel):
        cache = sentinel.command("SENTINEL", "INFO-CACHE", lib.NAME)[1]
        return any(port.encode() in info and version.encode() in info for _, info in cache if info)

    def has_list():
        own = sentinels[0].folder() + sentinels[0].command("SENTINEL", "MYID").decode()
        return "synced_servers" in cluster_etcd.read(own, "", "group/" + lib.NAME)

    harness.wait_for("all know the old version", lambda: all(map(knows, sentinels)))
    harness.wait_for("no list", lambda: not has_list())


def look_at_a_death(members, sentinels, writer, holds):
    """holds: replies wait for replicas. Else the primary's last writes may be lost with it."""
    old = next(m for m in members if m.at == sentinels[0].primary())
    old.kill()
    harness.wait_for("another leader", lambda: lib.name_another(sentinels, old))
    old.start()
    missing = lib.lost([writer], lib.settle(members, sentinels, old))
    assert not (holds and missing), "acknowledged, and lost: %s" % missing[:10]


def restart(sentinel):
    sentinel.process.terminate()
    sentinel.process.wait(harness.STOP_S)
    sentinel.start()


def upgrade(members, sentinels, writer, kind, earlier):
    """One machine after the other: its sentinel, then its server. Each server's first upgrade
    fails, and the first sentinel goes back once."""
    restart(sentinels[0])
    look_at_failovers(members, sentinels)
    with unittest.mock.patch.object(lib, "OWN", os.path.join(earlier, "kvstash-sentinel")):
        restart(sentinels[0])
    look_at_failovers(members, sentinels)
    for s, m in zip(sentinels, members):
        restart(s)
        look_at_failovers(members, sentinels)
        if kind != "redis-server":
            m.fail_upgrade()
            if kind == "leases" and m is members[-1]:
                wait_for_rollback(sentinels, m)
            look_at_data(members, sentinels, writer)
            look_at_a_death(members, sentinels, writer, kind == "votes")
            m.upgrade()
            look_at_failovers(members, sentinels)
        look_at_data(members, sentinels, writer)


@contextlib.contextmanager
def watched(members):
    """By three sentinels of the version that lib.OWN is."""
    sentinels = []
    try:
        members[0].start()
        for m in members[1:]:
            m.start(members[0])
        sentinels += [lib.Sentinel(members[0], own=True) for _ in range(3)]
        harness.wait_for("all agree", lambda: all(s.can_change(3) for s in sentinels))
        harness.wait_for("three members vote", lambda: all(s.votes() for s in sentinels))
        yield sentinels
    finally:
        for x in sentinels + members:
            x.end()


def main():
    if not sys.argv[1:]:
        with watched([Member("redis-server") for _ in range(2)]) as sentinels:
            look_at_locked_ones(sentinels)
    upgrade_from(os.environ.get("EARLIER") or os.path.dirname(released.previous()))


def upgrade_from(earlier):
    new = lib.OWN
    for kind in sys.argv[1:] or ["votes", "leases"]:
        members = [Member(kind) if kind == "redis-server" else Server(earlier) for _ in range(3)]
        if kind == "votes":
            vote(members)
        lib.OWN = os.path.join(earlier, "kvstash-sentinel")
        with watched(members) as sentinels:
            lib.OWN = new
            writer = lib.Writer(sentinels)
            writer.start()
            upgrade(members, sentinels, writer, kind, earlier)
            writer.done = True
            writer.join()
            print("%s: %d writes, longest pause %.1f s"
                  % (kind, len(writer.acknowledged), writer.pause), flush=True)


harness.run(main)
