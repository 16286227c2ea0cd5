"""snapshots.py - what a snapshot costs under writes, and how long the writers wait."""
import itertools
import os
import time

import filled
import servers

HASH_SHARE = 5  # keys for each field of one large hash


def save(server, meanwhile=lambda: None):
    """Runs one BGSAVE to its end."""
    with server.connect() as c:
        assert c.command("BGSAVE") == "Background saving started"
        while b"rdb_bgsave_in_progress:1" in c.command("INFO", "persistence"):
            meanwhile()
            time.sleep(0.02)
        assert b"rdb_last_bgsave_status:ok" in c.command("INFO", "persistence")


def cost_of(server, *load):
    """Of one snapshot: processor time beyond that of the load, seconds, and extra MB."""
    with servers.load_meanwhile(server, *load):
        memory = [servers.memory_bytes(server)]
        begun, before = time.monotonic(), servers.cpu_s(server)
        save(server, lambda: memory.append(servers.memory_bytes(server)))
        took, after = time.monotonic() - begun, servers.cpu_s(server)
        time.sleep(took)
        load_alone = servers.cpu_s(server) - after
    return after - before - load_alone, took, (max(memory) - memory[0]) / 1e6


def report_costs(out, both, rounds, *load):
    found = [[cost_of(server, *load) for server in both] for _ in range(rounds)]
    rows = ("processor time", "s", 0.25), ("duration", "s", 0.35), ("extra memory", "MB", 0.1)
    for i, (what, unit, goal) in enumerate(rows):
        pairs = [(ours[i], theirs[i]) for ours, theirs in found]
        out.rounds("a snapshot under writes: " + what, unit, pairs, ratio_goal=goal)


def p999_us(server, saves, seconds, *load):
    """Of one whole run. With `saves`, one snapshot follows the other meanwhile."""
    os.sync()  # what the last run left in the page cache is not this one's load
    with servers.beside_the_generator(), servers.load_meanwhile(server, *load) as result:
        end = time.monotonic() + seconds
        while saves and time.monotonic() < end:
            save(server)
        time.sleep(max(0, end - time.monotonic()))
    return result["p999_us"]


def report_pauses(out, both, what, seconds, *load):
    """Returns for each server how many times as long p99.9 is with snapshots."""
    calm, busy = ([p999_us(s, saves, seconds, *load) for s in both] for saves in (False, True))
    out.row("p99.9 of %s, no snapshot" % what, "us", *calm)
    out.row("p99.9 of %s, during snapshots" % what, "us", *busy)
    return [b / c for b, c in zip(busy, calm)]


def costs(out, short):
    keys, rate, rounds = (200000, 5000, 1) if short else (5000000, 10000, 3)
    out.note("%d keys with 64-byte values, %d SET/s on them. Processor time: of the whole server, "
             "less that of the load alone. Medians of %d rounds" % (keys, rate, rounds))
    with servers.Kvstash() as ours, servers.Redis() as theirs:
        filled.fill(keys, ours, theirs)
        time.sleep(filled.SETTLE_S)
        report_costs(out, (ours, theirs), rounds, "-t", "set", "-k", keys, "--rate", rate)


def pauses(out, short):
    keys, rates, seconds = (200000, (2500,), 1) if short else (5000000, (10000, 2500), 20)
    fields = keys // HASH_SHARE
    out.note("%d keys with 64-byte values and a hash of %d fields. Each server has one core. Each "
             "p99.9 is from one histogram of %d s or more" % (keys, fields, seconds))
    with servers.Kvstash() as ours, servers.Redis() as theirs:
        filled.fill(keys, ours, theirs)
        filled.fill(fields, ours, theirs, test="hfill", fields=fields)
        time.sleep(filled.SETTLE_S)
        tests = {"set": ("-k", keys), "hset": ("-k", fields, "--fields", fields)}
        for rate, (test, shape) in itertools.product(rates, tests.items()):
            what = "%s at %d/s" % (test.upper(), rate)
            growth = report_pauses(out, (ours, theirs), what, seconds, "-t", test, *shape,
                                   "--rate", rate)
            out.row(what + ": times as long with snapshots", "", *growth, goal=1.2)
