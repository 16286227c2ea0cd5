#!/usr/bin/python3
"""Every write follows database-ttl, and every copy of the data gets the same times.

For each writing row and each of its options (writes.py) the test fills keys while no rule applies,
sets the rule, and runs the write. A key that the write has changed must follow the rule of its
database; all others must keep their times. Then a replica with another rule, a redis-server 7.0
and a server that loads the log must have the primary's times. Random rounds with transactions,
scripts and waiting clients follow.
"""
import contextlib
import os
import re
import shutil
import sys
import time

TESTS = os.path.abspath(__file__ + "/../../..")
sys.path[:0] = [TESTS + "/lib", TESTS + "/proofs/differential"]
import contents  # noqa: E402
import harness  # noqa: E402
import seeds  # noqa: E402
import values  # noqa: E402
import writes  # noqa: E402

MAX_S = 500000  # less than the long times of values.py
RULE = "0 100000 %d 1 0 %d 2 200000 %d" % (MAX_S, MAX_S, MAX_S)
OTHER_RULE = "0 7000 9000 1 7000 9000 2 7000 9000"
LOGS = "--appendonly", "yes", "--appendfsync", "no", "--auto-aof-rewrite-percentage", 0
# Redis 7.0 lacks these, or its result depends on chance: a range of names among different scores.
NOT_IN_REDIS = (r"hp?expire|^h[gs]etex (EX|PX)|^xcfgset|^xidmprecord|^xnack|^v(add|rem|setattr)|"
                r"^(json|bf|cf|cms|topk|tdigest|ts|_?ft)\.|^zremrangebylex|^zrangestore BYLEX|"
                r"sort BY.*sort ALPHA|\bsp?expire|^saddex (EX|PX)|^ar")
# They bring keys as they are, or only store a count.
NO_WRITES = b"SWAPDB", b"PFCOUNT", b"PFDEBUG"
# For each key: database, name, expiry. With ARGV[1] also its value; of a stream, the entries.
# Lua cannot return the largest expiries as integers.
LOOK = """local found = {}
for db = 0, %d do
    redis.call('SELECT', db)
    for _, key in ipairs(redis.call('KEYS', '*')) do
        local kind = redis.call('TYPE', key).ok
        local value = ARGV[1] and (kind == 'stream' and redis.call('XRANGE', key, '-', '+') or
            redis.pcall('DUMP', key))
        local members = ({hash = 'HKEYS', set = 'SMEMBERS'})[kind]
        if not members or #redis.call(members, key) > 0 then -- else all of them have expired
            found[#found + 1] = {db, key, redis.call('PTTL', key) > 1e15 and 1e15 or
                redis.call('PEXPIRETIME', key), value}
        end
    end
end
return found""" % (contents.DATABASES - 1)


def look(c, *with_values):
    """{(database, key): (expiry, value)}"""
    return {(db, key): (ms, value)
            for db, key, ms, *value in c.command("EVAL_RO", LOOK, 0, *with_values)}


def lasting_times(c):
    """Without keys that are about to expire."""
    soon_ms = (time.time() + 3600) * 1000
    return {key: ms for key, (ms, _) in look(c).items() if ms == -1 or ms > soon_ms}


def follows_rule(ms):
    return 0 <= ms <= (time.time() + MAX_S + 1) * 1000


class Servers:
    def __init__(self, stack):
        def kvstash(*options):
            server = harness.Kvstash(*options, "--repl-diskless-sync-delay", 0, workers=1)
            server.announced = None
            return stack.enter_context(server)

        self.primary = kvstash(*LOGS)
        self.replica, self.reader = (kvstash("--database-ttl", OTHER_RULE) for _ in range(2))
        self.c, self.on_replica = self.primary.connect(), self.replica.connect()
        self.c.command("HELLO", 3)
        self.follow(self.replica)

    def follow(self, replica):
        replica.command("REPLICAOF", "127.0.0.1", self.primary.port)
        harness.wait_for("the replica follows", lambda: (
            replica.info("replication")["master_link_status"] == "up"))

    def check_replicas(self, what, *others):
        self.c.pipeline([["SELECT", 9], ["INCR", "marker"], ["SELECT", 0]])
        harness.wait_for("replicas have all", lambda: (
            self.c.command("WAIT", 1 + len(others), 200) == 1 + len(others)))
        times = lasting_times(self.c)
        for c in self.on_replica, *others:
            wrong = contents.difference(times, lasting_times(c))
            assert not wrong, "%.300r: %s: %s" % (what, "Redis" if c in others else "ours", wrong)

    def check_log(self):
        self.c.command("CONFIG", "SET", "appendfsync", "always")
        marker = self.c.pipeline([["SELECT", 9], ["INCR", "marker"], ["SELECT", 0]])[1]
        self.c.command("CONFIG", "SET", "appendfsync", "no")
        source, copy = (os.path.join(s.dir, "appendonlydir") for s in (self.primary, self.reader))
        shutil.rmtree(copy, ignore_errors=True)
        os.mkdir(copy)
        manifest = shutil.copy(os.path.join(source, "appendonly.aof.manifest"), copy)
        with open(manifest, encoding="ascii") as lines:
            for name in re.findall(r"^file (\S+) .*type [bi]", lines.read(), re.M):
                shutil.copy(os.path.join(source, name), copy)
        assert self.reader.command("DEBUG", "LOADAOF") == "OK"
        with self.reader.connect() as c:
            wrong = contents.difference(lasting_times(self.c), lasting_times(c))
            assert c.pipeline([["SELECT", 9], ["GET", "marker"]])[1] == b"%d" % marker
        assert not wrong, "the log: " + wrong

    def changes(self):
        return self.primary.info("persistence")["rdb_changes_since_last_save"]


def judge(write, before, after):
    """Returns how many keys the write has changed."""
    changed = [key for key in after if after[key] != before.get(key)]
    if write[0] in NO_WRITES:
        assert {ms for ms, _ in after.values()} <= {ms for ms, _ in before.values()}, write
        return 0
    for key in changed:
        assert follows_rule(after[key][0]), "%.300r: %r has %d" % (write, key, after[key][0])
    for key in changed:  # series are linked with others
        assert key[1] in write or write[0].startswith((b"TS.", b"RENAME")), (write, key)
    return len(changed)


def every_write(servers, drawer):
    c, cases, changed = servers.c, 0, 0
    for fill, step in drawer.tries_for_unseen():
        write = step.commands[0]
        libraries = [["FUNCTION", "FLUSH"], *writes.LIBRARY.commands] * (write[0] == b"FUNCTION")
        c.pipeline([["CONFIG", "SET", "database-ttl", ""], ["FLUSHALL"], *libraries, *fill,
                    ["CONFIG", "SET", "database-ttl", RULE]])
        before, changes = look(c, 1), servers.changes()
        c.command(*write)
        if servers.changes() == changes:
            continue
        time.sleep(values.SOON_S)
        changed += judge(write, before, look(c, 1))
        servers.check_replicas(write)
        cases += 1
        if cases % 100 == 0:
            servers.check_log()
        for mark in step.marks:
            drawer.unseen.pop(mark, None)
    assert changed > cases / 2
    print("%d writes of %d rows have changed %d keys" % (cases, len(drawer.rows), changed))


def rounds(servers, drawer, seed, lacks=None, others=()):
    assert servers.c.command("CONFIG", "SET", "database-ttl", RULE) == "OK"
    for turn in range(4):
        servers.c.command("FLUSHALL")
        drawer.send(servers.primary, drawer.round(4 * seed + turn, 400, lacks))
        time.sleep(values.SOON_S)
        for key, (ms, _) in look(servers.c).items():
            assert follows_rule(ms), (turn, key, ms)
        servers.check_replicas(turn, *others)
        servers.check_log()
        drawer.dismiss_waiters()


def main():
    with contextlib.ExitStack() as stack:
        servers = Servers(stack)
        drawer = writes.Writes(
            writes.writing_rows(servers.primary), writes.Samples(servers.primary), servers.reader)
        harness.case(every_write, servers, drawer)
        harness.case(rounds, servers, drawer, seeds.SEED)
        servers.c.command("FLUSHALL")
        redis = stack.enter_context(harness.Redis())
        servers.follow(redis)
        harness.case(rounds, servers, drawer, seeds.SEED + 1, NOT_IN_REDIS, [redis.connect()])


harness.run(main)
