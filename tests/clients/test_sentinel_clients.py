#!/usr/bin/python3
"""test_sentinel_clients.py - client libraries follow a failover by their own sentinel support.

Each writes to a group that kvstash-sentinels watch. The primary is killed, and later the new one
hands over to it; each library is to go on by itself.

    test_sentinel_clients.py [LIBRARY ...]

Without arguments these, if they are installed: redis-py, phpredis, sidekiq (Debian's packages
python3-redis, php-redis, ruby-sidekiq). ioredis and node-redis only if named: they come from npm.
"""
import os
import shutil
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../lib"))
import harness  # noqa: E402
import npm  # noqa: E402
from replica_group import Member, follows  # noqa: E402
from sentinels import NAME, Sentinel, name_another  # noqa: E402

HERE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "failover")
PROGRAMS = {  # what runs it, whether it is there, its file
    "redis-py": (["/usr/bin/python3"], ["-c", "import redis"], "redis_py.py"),
    "phpredis": (["php"], ["-r", "new Redis();"], "phpredis.php"),
    "sidekiq": (["ruby"], ["-e", "require 'sidekiq'"], "sidekiq.rb"),
    "ioredis": (["node"], ["--version"], "ioredis.mjs"),
    "node-redis": (["node"], ["--version"], "node_redis.mjs"),
}
FROM_NPM = {"ioredis": "ioredis", "node-redis": "redis"}


def is_there(name):
    program, question, _ = PROGRAMS[name]
    if not shutil.which(program[0]):
        return False
    return subprocess.run([*program, *question], capture_output=True, check=False).returncode == 0


def written(primary, names):
    """What each has written last. Sentinels may name a primary before it has its lease."""
    told = []

    def answers():
        told.append(primary.command("MGET", *names))
        return not (isinstance(told[-1], harness.Error) and told[-1].text.startswith("MASTERDOWN"))

    harness.wait_for("a lease", answers)
    return [int(n or 0) for n in told[-1]]


def wait_for_all(what, primary, names, begun):
    """Until each has written something new there. Prints how long that took."""
    before, after = written(primary, names), {}

    def done():
        for name, old, new in zip(names, before, written(primary, names)):
            if new > old:
                after.setdefault(name, time.monotonic() - begun)
        return len(after) == len(names)

    try:
        harness.wait_for("all write " + what, done)
    finally:
        print("%s: %s" % (what, ", ".join("%s after %.1f s" % x for x in after.items())))


def primary_of(members, sentinels, old):
    harness.wait_for("another leader", lambda: name_another(sentinels, old))
    return next(m for m in members if m.at == sentinels[0].primary())


def hand_over(sentinel):
    """False: not yet."""
    return sentinel.command("SENTINEL", "FAILOVER", NAME) == "OK"


def follow_failovers(names, folder):
    members, sentinels, clients = [Member("kvstash") for _ in range(2)], [], []
    try:
        members[0].start()
        members[1].start(members[0])
        sentinels += [Sentinel(members[0], own=True) for _ in range(3)]
        harness.wait_for("the sentinels", lambda: all(
            s.answers() and s.master()["num-other-sentinels"] == "2" for s in sentinels))
        ports = [str(s.port) for s in sentinels]
        for name in names:
            command = [*PROGRAMS[name][0], PROGRAMS[name][2], name, *ports]
            clients.append(subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL))
        wait_for_all("at first", members[0], names, time.monotonic())
        begun = time.monotonic()
        members[0].kill()
        new = primary_of(members, sentinels, members[0])
        wait_for_all("when the leader was killed", new, names, begun)
        members[0].start()
        harness.wait_for("it follows", lambda: follows(members[0], new))
        harness.wait_for("a planned failover", lambda: hand_over(sentinels[0]))
        begun = time.monotonic()
        back = primary_of(members, sentinels, new)
        wait_for_all("when it handed over", back, names, begun)
        assert all(c.poll() is None for c in clients), "a client has ended"
    finally:
        for c in clients:
            c.kill()
            c.wait()
        for x in sentinels + members:
            x.end()


def main():
    names = sys.argv[1:] or [n for n in PROGRAMS if n not in FROM_NPM and is_there(n)]
    for n in PROGRAMS:
        if n not in names and not sys.argv[1:]:
            print("skipped: %s: %s" % (n, "name it" if n in FROM_NPM else "it is not installed"))
    if not names:
        raise harness.Skip("no client library is installed")
    missing = [n for n in names if not is_there(n)]
    assert not missing, "not installed: %s" % ", ".join(missing)
    with npm.project(*[FROM_NPM[n] for n in names if n in FROM_NPM]) as folder:
        for n in names:
            shutil.copy(os.path.join(HERE, PROGRAMS[n][2]), folder)
        follow_failovers(names, folder)


harness.run(main)
