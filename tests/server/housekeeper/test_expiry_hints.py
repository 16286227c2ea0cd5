#!/usr/bin/python3
"""The sweep reads few keys for one that expires, and its hints hide no expired key: not after
deaths, and not after a release that knows no hints has changed the region."""
import os
import pathlib
import random
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import counts  # noqa: E402
import crashes  # noqa: E402
import harness  # noqa: E402
import released  # noqa: E402
import replica_pair as pair  # noqa: E402
import successor  # noqa: E402

KEYS, HOUR_S, SHORT_MS = 5000, 3600, 30
FEW_SHARDS = "--shards", 4  # so that segments have their largest size
PAGE = bytes(4000)


def fill(client, value):
    for first in range(0, KEYS, 100):
        client.pipeline([("SET", key, value, "EX", HOUR_S) for key in range(first, first + 100)])


def expire(client, keys):
    """Nobody asks for these keys again, so only the sweep can delete them."""
    left = client.command("DBSIZE") - len(keys)
    assert client.pipeline([("PEXPIRE", key, SHORT_MS) for key in keys]) == [1] * len(keys)
    harness.wait_for("the sweep", lambda: client.command("DBSIZE") == left)


def one_expiry_reads_few_keys():
    """Each key lies on a page of its own, and the kernel counts the pages that a process reads."""
    def pages_for(keys):
        pathlib.Path("/proc/%d/clear_refs" % housekeeper).write_text("1")
        expire(c, keys)
        time.sleep(0.2)  # the same regular work in each round
        return counts.field(housekeeper, "smaps_rollup", "Referenced") // 4

    with harness.Kvstash("--hugepages", "never", *FEW_SHARDS) as server, server.connect() as c:
        housekeeper = pair.pids(server)["housekeeper"]
        fill(c, PAGE)
        expire(c, range(200))  # the sweep has read each segment now
        rounds = sorted((pages_for(range(first, first + 8)) - pages_for([])) / 8
                        for first in range(200, 256, 8))
        print("%.0f pages for an expired key" % rounds[3])
        assert rounds[3] < 40, rounds


def ways_to_expire(key, ms):
    """Each leaves one key, which ends after this time."""
    return ([("SET", key, "v", "PX", ms)], [("SET", key, "v" * random.randrange(200), "PX", ms)],
            [("SET", key, "v", "KEEPTTL"), ("PEXPIRE", key, ms)],
            [("SET", key, "v", "KEEPTTL"), ("GETEX", key, "PX", ms)],
            [("SET", "other", "v", "PX", ms), ("RENAME", "other", key)],
            [("SET", "other", "v", "PX", ms), ("COPY", "other", key, "REPLACE"), ("DEL", "other")],
            [("DEL", key), ("SELECT", 1), ("SET", key, "v", "PX", ms), ("MOVE", key, 0),
             ("SELECT", 0)],
            [("DEL", key), ("HSETEX", key, "EX", HOUR_S, "FIELDS", 1, "f", "v"),
             ("HPEXPIRE", key, ms, "FIELDS", 1, "f")],
            [("DEL", key), ("SADDEX", key, "PX", ms, "MEMBERS", 1, "m")])


def each_way_is_found_beside_deaths():
    """The number of keys rises and falls, so segments also split and join."""
    with harness.Kvstash(*FEW_SHARDS) as server, server.connect() as c:
        fill(c, "v")
        lasting = set(range(KEYS))
        for turn in range(harness.number(40)):
            short_share = 0.1 if turn // 10 % 2 == 0 else 0.9
            for key in random.sample(range(2 * KEYS), random.choice((3, 30, 1000))):
                is_short = random.random() < short_share
                ms = random.randint(20, 200) if is_short else random.randint(HOUR_S * 1000, 10**12)
                replies = c.pipeline([["MULTI"], *random.choice(ways_to_expire(key, ms)), ["EXEC"]])
                assert not any(isinstance(r, harness.Error) for r in replies[-1]), replies
                (lasting.discard if is_short else lasting.add)(key)
            server.check_region()
            if turn % 4 == 0:
                pids = {}
                harness.wait_for("a housekeeper",
                                 lambda p=pids: p.update(pair.pids(server)) or "housekeeper" in p)
                os.kill(pids["housekeeper"], signal.SIGKILL)
            harness.wait_for("the sweep", lambda: c.command("DBSIZE") == len(lasting))


def a_release_without_hints_runs_in_between(old):
    """An upgrade fails after its sweep has made hints. The old program then shortens expiries."""
    server = successor.Upgradable(*FEW_SHARDS, program=old)
    server.announced = None
    with server:
        with server.connect() as c:
            fill(c, "v")
        hanging = os.path.join(server.dir, "hanging")
        successor.make(hanging, successor.CHECK, handover_end="hang")
        server.replace(hanging)
        server.process.send_signal(signal.SIGUSR2)
        server.says("found and recovered")
        with server.connect() as c:
            expire(c, range(500))
            digest = c.command("DEBUG", "DIGEST")
        crashes.expect("SIGSEGV", server.process.pid)
        server.process.send_signal(signal.SIGSEGV)
        server.says("Ready to accept connections", 2)
        assert successor.TOOK_OVER not in server.read_log()
        server.check_region()
        with server.connect() as c:
            assert c.command("DEBUG", "DIGEST") == digest
            expire(c, range(500, 520))
            assert c.command("DEBUG", "SET-ACTIVE-EXPIRE", 0) == "OK"
            assert set(c.pipeline([("PEXPIRE", key, SHORT_MS) for key in range(520, 540)])) == {1}
        server.upgrade(harness.KVSTASH)
        server.check_region()
        assert server.command("DEBUG", "SET-ACTIVE-EXPIRE", 1) == "OK"
        harness.wait_for("the sweep", lambda: server.command("DBSIZE") == KEYS - 540)


def main():
    harness.case(one_expiry_reads_few_keys)
    harness.case(each_way_is_found_beside_deaths)
    harness.case(a_release_without_hints_runs_in_between, released.previous())


harness.run(main)
