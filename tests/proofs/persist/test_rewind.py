#!/usr/bin/python3
"""Under writes, with rewrites in between, a restore to a second gives the digest that the server
had then.

    tests/proofs/persist/test_rewind.py [SECONDS [SEED]]     restores to so many random seconds

Clients write on two workers. Before each second ends they rest, the test takes the digest, and they
go on as soon as the next second has begun. Rewrites are slow, so that seconds begin inside them.
Now and then the persister is stopped across the end of a second, or killed. Afterwards redis-server
loads the directory.
"""
import os
import random
import shutil
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import aof_server  # noqa: E402
import harness  # noqa: E402
import seeds  # noqa: E402
import rewinding  # noqa: E402

SECONDS = int(sys.argv[1]) if sys.argv[1:] else 3
SEED = int(sys.argv[2]) if sys.argv[2:] else seeds.SEED
REST_S = 0.15  # before a second ends


def some_commands(draw):
    key = draw.randrange(40)
    one = draw.choice([
        ["SET", "s%d" % key, draw.random(), "EX", 100000],
        ["RPUSH", "l%d" % key, draw.random()],
        ["LPOP", "l%d" % key],
        ["HINCRBY", "h%d" % key, draw.randrange(9), 1],
        ["ZADD", "z%d" % key, draw.randrange(99), draw.randrange(99)],
        ["XADD", "x%d" % key, "*", "f", draw.random()],
        ["DEL", draw.choice("slhzx") + str(key)],
        ["SELECT", draw.choice([0, 3, 9])],
    ])
    if draw.random() < 0.003:
        return [["FLUSHDB"]]
    both = [one, ["INCR", "n"]]
    return [["MULTI"], *both, ["EXEC"]] if draw.random() < 0.2 else both


def write_for_a_second(server, connections, draw):
    """Returns the second that has just begun and the digest at its beginning; None for the digest
    if the machine was too slow to have it in time."""
    second = int(time.time()) + 1
    rewrite_at = second - REST_S - draw.random()
    while time.time() < second - REST_S:
        for c in connections:
            c.pipeline(some_commands(draw))
        if rewrite_at < time.time():
            server.command("BGREWRITEAOF")
            rewrite_at = second
        time.sleep(0.005)
    stalls = draw.random() < 0.3
    if stalls:  # so it takes this write and the next second's from the rings together
        persister = aof_server.persister_pid(server)
        harness.stop_at_rest(persister)
    connections[0].command("INCR", "n")
    digest = server.command("DEBUG", "DIGEST")
    in_time = time.time() < second
    while time.time() < second:
        time.sleep(max(second - time.time(), 0))
    connections[-1].command("INCR", "n")
    if stalls and draw.random() < 0.7:
        os.kill(persister, signal.SIGCONT)
    elif stalls:
        os.kill(persister, signal.SIGKILL)
        harness.wait_for("another persister", lambda: has_other_persister(server, persister))
    return second, digest if in_time else None


def has_other_persister(server, dead):
    try:
        return aof_server.persister_pid(server) not in (0, dead)
    except IndexError:
        return False


def redis_loads(folder, digest):
    reader = harness.Redis("--appendonly", "yes")
    shutil.copytree(folder + "/appendonlydir", reader.dir + "/appendonlydir")
    with reader:
        assert reader.command("DEBUG", "DIGEST") == digest


def main():
    draw, digests, inside = random.Random(SEED), {}, set()
    options = *aof_server.ON, "--aof-keep-hours", 1, "--rdb-key-save-delay", 2000
    with harness.Kvstash(*options) as server:
        connections = server.connect_all()
        connections[0].command("INCR", "n")
        while len(digests) < SECONDS * 3 // 2 or len(rewinding.replaced(server)) < 2:
            second, digest = write_for_a_second(server, connections, draw)
            if digest:
                digests[second] = digest
                if not aof_server.rewritten(server):
                    inside.add(second)
        last = server.command("DEBUG", "DIGEST")
        server.stop()
        before = rewinding.files_of(server.dir)
        drawn = draw.sample(sorted(digests), SECONDS)
        for second in drawn:
            with rewinding.restored(server.dir, second) as then:
                assert then.command("DEBUG", "DIGEST") == digests[second], (second, SEED)
        assert rewinding.files_of(server.dir) == before
        assert ", and " not in rewinding.check(server.dir).split("reaches")[1], "a gap"
        redis_loads(server.dir, last)
        print(
            "%d of %d seconds restored, %d of them inside a rewrite; %d replaced logs"
            % (SECONDS, len(digests), len(inside & set(drawn)), len(rewinding.replaced(server)))
        )


harness.run(main)
