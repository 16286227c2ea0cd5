#!/usr/bin/python3
"""test_votes_deaths.py - in a group that votes, the replicator of the server that is told to lead
dies at one store after the other. Its heir leads, or follows again if that is what it is told
meanwhile; nothing that a client was told is lost. An argument: the store to begin with."""
import contextlib
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402
from replica_group import follow, leads, make_group  # noqa: E402

harness.KVSTASH = os.path.join(  # only a build for tests has DEBUG CRASH-POINT
    harness.TOP, os.environ.get("KVSTASH_CHECK", "build-check"), "kvstash"
)
NEVER = 10**12
LAST = 30  # behind these it leads, and dies at other work


def arm(server, store):
    assert server.command("DEBUG", "CRASH-POINT", store, "REPLICATOR") == "OK"


def tell(server, *primary):
    """A primary that is deposed at this moment closes its clients, also this one."""

    def is_told():
        with contextlib.suppress(EOFError, ConnectionError), server.connect() as c:
            return str(c.command("REPLICAOF", *primary)).startswith("OK")
        return False

    harness.wait_for("%d is told whom to follow" % server.port, is_told)


def promote(server):
    tell(server, "NO", "ONE")
    harness.wait_for("%d leads" % server.port, lambda: leads(server))


def leads_in_the_end(target, others, store):
    arm(target, store)
    promote(target)
    arm(target, NEVER)
    follow(target, *others)


def follows_again(target, old, others, store):
    """It is told to lead, dies, and is told to follow the old primary again."""
    pid = pair.replicator(target)
    arm(target, store)
    with target.connect() as c:
        c.send("REPLICAOF", "NO", "ONE")
        harness.wait_for("its death", lambda: leads(target) or pair.replicator(target) != pid)
        tell(target, "127.0.0.1", old.port)
    promote(old)
    follow(old, target, *others)
    arm(target, NEVER)


def main():
    store = int(sys.argv[1]) if len(sys.argv) > 1 else 1
    group = make_group(3, "shards 1")  # few stores: a change of the role passes over each lock
    told = 0
    try:
        while store <= LAST:
            old, target, other = group
            leads_in_the_end(target, (old, other), store)
            told += 1
            assert target.command("INCR", "n") == told, "store %d" % store
            assert not leads(old) and not leads(other)
            group = [target, other, old]
            follows_again(other, target, [old], store)
            told += 1
            assert target.command("INCR", "n") == told, "store %d" % store
            assert not leads(old) and not leads(other), "store %d: two lead" % store
            store += 1
        for m in group[1:]:
            harness.wait_for("equal data", lambda m=m: m.command("GET", "n") == b"%d" % told)
    finally:
        for m in group:
            m.end()


harness.run(main)
