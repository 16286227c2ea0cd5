"""cases_deaths.py - processes of primary and replica are killed again and again while clients
write: nothing is lost, nothing is copied a second time, no process dies by itself.

    quick_replica.py cases_deaths 200    so many deaths
"""
import os
import random
import signal
import time

import harness
import replica_pair as pair

DEATHS = 12  # in all cases together
LOG = {"appendonly": "yes"}


def kill_one(server, rng):
    """Waits until the place has another owner."""
    harness.wait_for("all processes to serve", lambda: len(pair.pids(server)) >= server.workers + 3)
    name, pid = rng.choice(sorted(pair.pids(server).items()))
    os.kill(pid, signal.SIGKILL)
    harness.wait_for("a new %s" % name, lambda: pair.pids(server).get(name, pid) != pid)


def killed(s, primary, replica):
    s.begin_anew()
    seed = random.randrange(1 << 30)
    print("seed", seed, flush=True)
    rng = random.Random(seed)
    pair.follow(replica, primary)
    ours = [s for s in (primary, replica) if isinstance(s, harness.Kvstash)]
    with pair.Load(primary) as load:
        for _ in range(max(1, harness.number(DEATHS) // len(CASES))):
            kill_one(rng.choice(ours), rng)
            time.sleep(rng.random() / 10)
    assert not load.errors, "writers were refused: %r" % load.errors[:3]
    pair.wait_for_all(replica, primary)
    pair.same_data(primary, replica)
    partial = primary.info("stats")["sync_partial_ok"]
    print("%d batches, %s partial copies" % (load.batches, partial))
    assert pair.full_copies(primary) == 1, "%d full copies" % pair.full_copies(primary)
    for server in ours:
        assert not pair.own_deaths(server), pair.own_deaths(server)[:3]


def both_ours(s):
    killed(s, s.ours, s.second)


def both_with_logs(s):
    with harness.settings(LOG, s.ours, s.second):
        killed(s, s.ours, s.second)


def redis_follows(s):
    killed(s, s.ours, s.redis)


def redis_leads(s):
    with harness.settings(LOG, s.second):
        killed(s, s.redis, s.second)


CASES = both_ours, both_with_logs, redis_follows, redis_leads
