"""cases_expired.py - a command that stores what it makes of other keys (SUNIONSTORE, SORT
with STORE) passes over those whose time is over. So do replicas, and a server that loads the
append-only file, though nothing expires by itself there."""
import time

import harness

MAKE = {
    "set": "SADD %s a b",
    "zset": "ZADD %s 1 a 2 b",
    "list": "RPUSH %s 2 1",
    "hll": "PFADD %s a b",
    "geo": "GEOADD %s 13.3 38.1 a",
    "string": "SET %s 1",
}
STORE = """
SUNIONSTORE to set.old
SINTERSTORE to set.old set
SDIFFSTORE to set set.old
ZUNIONSTORE to 2 zset.old zset
ZINTERSTORE to 1 zset.old
ZDIFFSTORE to 2 zset zset.old
ZRANGESTORE to zset.old 0 -1
ZRANGESTORE to string.old 0 -1
SORT list.old STORE to
SORT list BY nosort GET strin*.old STORE to
PFMERGE hll hll.old
BITOP NOT to string.old
GEOSEARCHSTORE to geo.old FROMLONLAT 13 38 BYRADIUS 900 km
"""
STORED = ("DEBUG", "DIGEST-VALUE", "to", "hll")


def store(c, command, in_multi):
    """Runs it on keys of which half are expired, but still there."""
    c.pipeline([("FLUSHALL",), ("SET", "to", "before")])
    for kind, make in MAKE.items():
        old = kind + ".old"
        c.pipeline([(make % kind).split(), (make % old).split(), ("PEXPIRE", old, 1)])
    time.sleep(0.002)
    inner = [command.split()]
    replies = c.pipeline([("MULTI",), *inner, ("EXEC",)] if in_multi else inner)
    assert not isinstance(replies[-1], harness.Error), (command, replies)


def compare(primary, replicas, command):
    for in_multi in False, True:
        with primary.connect() as c:
            store(c, command, in_multi)
            expected = c.command(*STORED)
            followed = c.command("WAIT", len(replicas), 1000 * harness.REPLY_S)
            assert followed == len(replicas), "%s: %d replicas follow" % (command, followed)
        for replica in replicas:
            got = replica.command(*STORED)
            assert got == expected, "%s at the %s that follows" % (command, replica.name)
    assert primary.command("DEBUG", "LOADAOF") == "OK"
    assert primary.command(*STORED) == expected, "%s in the append-only file" % command


def leave_to_primary(primary, replica):
    """A client of a replica that takes writes deletes no key of the primary by reading it."""
    primary.command("FLUSHALL")
    primary.command("SADD", "old", "a")
    primary.command("PEXPIRE", "old", 1)
    with harness.settings({"replica-read-only": "no"}, replica):
        harness.wait_for("the key", lambda: replica.command("DBSIZE") == 1)
        harness.wait_for("its end", lambda: replica.command("EXISTS", "old") == 0)
        assert replica.command("SUNIONSTORE", "to", "old") == 0
        assert replica.command("DBSIZE") == 1, "the replica has deleted its leader's key"


def at_replicas_and_in_the_file(s):
    primary, redis, ours = s.ours, s.redis, s.second
    with harness.settings({"appendonly": "yes"}, primary):
        primary.command("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        for replica in redis, ours:
            replica.command("REPLICAOF", "127.0.0.1", primary.port)
            link = "master_link_status"
            harness.wait_for("link", lambda r=replica: r.info("replication").get(link) == "up")
        for command in STORE.strip().split("\n"):
            compare(primary, (redis, ours), command)
        leave_to_primary(primary, ours)
        primary.command("DEBUG", "SET-ACTIVE-EXPIRE", 1)


CASES = (at_replicas_and_in_the_file,)
