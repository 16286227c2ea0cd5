#!/usr/bin/python3
"""The sweep finds each expired key soon, however it got its expiry. Writers keep it going without
the housekeeper."""
import contextlib
import os
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

SOON_S = 5  # less than the ten seconds after which every shard gets a pass anyway
FILL = "for i = 1, ARGV[2] do redis.call('set', ARGV[1] .. i, 'v', 'px', ARGV[3]) end"
LASTING = 20000
BATCH = 32  # keys that one step deletes at most


def each_expiry_wakes_the_sweep(server, c):
    short = "SET", "a", "v", "PX", 100
    fields = list(range(600))
    for commands in ([short], [("SET", "a", "v", "EX", 9999), ("PEXPIRE", "a", 100)],
                     [short, ("RENAME", "a", "b")], [short, ("COPY", "a", "c")],
                     [short, ("MOVE", "a", 5), ("SWAPDB", 5, 2)],
                     [("HSET", "a", "f", "v"), ("HPEXPIRE", "a", 100, "FIELDS", 1, "f")],
                     [("HSET", "a", *sorted(fields * 2)),
                      ("HPEXPIRE", "a", 100, "FIELDS", len(fields), *fields)]):
        replies = c.pipeline([["MULTI"], *commands, ["EXEC"]])[-1]
        assert not any(isinstance(r, harness.Error) for r in replies), replies
        harness.wait_for("the sweep after " + commands[-1][0], lambda: (
            c.command("DBSIZE") == LASTING and len(server.info("keyspace")) == 1), SOON_S)


def the_first_expiry_after_none_wakes_it(request, *earlier):
    """A pass skips a database without expiries, and so leaves the times of its segments behind."""
    with harness.Kvstash("--shards", 1) as server, server.connect() as c:
        c.pipeline([("SET", n, "v") for n in range(1000)])
        assert c.pipeline([["MULTI"], request.split(), ["DEL", "a"], ["EXEC"]])[-1][1] == 1
        time.sleep(1)  # for the pass at the time of the deleted key
        c.pipeline([words.split() for words in (*earlier, request)])
        harness.wait_for("the sweep", lambda: c.command("DBSIZE") == 1000 + len(earlier), SOON_S)


def a_far_expiry_delays_no_near_one():
    """A pass for the lock would find nothing, and so large a shard would then rest for long."""
    def delay_s():
        time.sleep(1)  # for the rest after the last try
        assert c.command("SET", "lock", 1, "EX", 9999) == "OK"
        time.sleep(0.15)
        assert c.command("SET", "timer", 1, "PX", 1) == "OK"
        begin = time.monotonic()
        harness.wait_for("the sweep", lambda: c.command("DBSIZE") == keys + 1)
        assert c.command("DEL", "lock") == 1
        return time.monotonic() - begin

    keys = 3_000_000
    with harness.Kvstash("--shards", 1, region_size=512 << 20) as server, server.connect() as c:
        for prefix in range(10):
            assert c.command("DEBUG", "POPULATE", keys // 10, prefix, 1) == "OK"
        assert any(delay_s() < 0.25 for _ in range(15))  # a busy machine only adds time


@contextlib.contextmanager
def stopped_housekeeper(server):
    """It is stopped while it sleeps, and so holds no lock."""
    pid = int(server.info("processes")["housekeeper"].split("pid=")[1].split(",")[0])
    harness.wait_for("the housekeeper's sleep", lambda: harness.state_of(pid) == "S")
    harness.suspend(pid)
    try:
        yield
    finally:
        with contextlib.suppress(ProcessLookupError):  # the master may have replaced it
            os.kill(pid, signal.SIGCONT)


def a_running_round_stops_when_told():
    with harness.Kvstash("--active-expire-effort", 10) as server, server.connect() as c:
        c.command("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        c.command("EVAL", FILL, 0, "short", 100000, 1)
        for _ in range(5):
            keys, end = c.command("DBSIZE"), time.monotonic() + harness.REPLY_S
            c.command("DEBUG", "SET-ACTIVE-EXPIRE", 1)
            while 0 < keys == c.command("DBSIZE"):
                assert time.monotonic() < end, "no round begins"
            left = c.pipeline([("DEBUG", "SET-ACTIVE-EXPIRE", 0), ("DBSIZE",)])[1]
            time.sleep(0.2)
            assert left - c.command("DBSIZE") <= BATCH, left - c.command("DBSIZE")


def writers_sweep(server, c):
    c.command("DEBUG", "SET-ACTIVE-EXPIRE", 0)
    c.command("EVAL", FILL, 0, "short", 20000, 1)
    time.sleep(0.2)  # the sweep is late now
    with stopped_housekeeper(server):
        c.command("DEBUG", "SET-ACTIVE-EXPIRE", 1)
        for _ in range(100):
            c.pipeline([("SETRANGE", "lasting1", 0, "w")] * 500)
        assert c.command("DBSIZE") < LASTING + 5000, c.command("DBSIZE")


def writers_sweep_fields_before_they_evict(fields, size):
    pairs = [word for i in range(fields) for word in (i, "v" * size)]

    def used():
        return int(server.info("memory")["used_memory"])

    def fits_after_a_write():
        assert c.command("SETRANGE", "lasting1", 0, "w") == 1
        return used() <= limit

    with harness.Kvstash("--maxmemory-policy", "allkeys-random") as server, server.connect() as c:
        c.command("EVAL", FILL, 0, "lasting", 2000, 10**7)
        c.command("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        limit = used() + (1 << 20)
        for key in range((3 << 20) // (fields * size)):
            assert c.command("HSETEX", key, "PX", 100, "FIELDS", fields, *pairs) == 1
        time.sleep(0.2)
        with stopped_housekeeper(server):
            c.command("DEBUG", "SET-ACTIVE-EXPIRE", 1)
            c.command("CONFIG", "SET", "maxmemory", limit)
            harness.wait_for("room", fits_after_a_write)
        assert server.info("stats")["evicted_keys"] == "0", (fields, size)


def main():
    with harness.Kvstash() as server, server.connect() as c:
        c.command("EVAL", FILL, 0, "lasting", LASTING, 10**7)
        each_expiry_wakes_the_sweep(server, c)
        writers_sweep(server, c)
    for request in "SET a v PX 100", "HSETEX a PX 100 FIELDS 1 f v", "SADDEX a PX 100 MEMBERS 1 m":
        the_first_expiry_after_none_wakes_it(request)
    the_first_expiry_after_none_wakes_it("SET a v PX 100", "SET far v EX 9999")
    the_first_expiry_after_none_wakes_it(
        "EVAL redis.call('select',1);redis.call('hsetex','a','px',100,'fields',1,'f','v');"
        "redis.call('move','a',0) 0")
    a_far_expiry_delays_no_near_one()
    a_running_round_stops_when_told()
    for shape in (40, 60), (2, 1000), (500, 100):  # a pack; trees of one step, and of several
        writers_sweep_fields_before_they_evict(*shape)


harness.run(main)
