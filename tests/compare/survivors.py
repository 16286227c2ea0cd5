"""survivors.py - the section `eviction`: which keys survive the load of cache_load.py, and how many
writes are refused.

Each server gets the limit that the stored data fill to the case's share, so the size of its
encodings plays no part. Below 100 % the data grow only by rounding, and every lost key counts."""
import collections
import concurrent.futures
import contextlib
import itertools
import random
import select
import time

import cache_load
import contenders
import harness
import verdicts

LIMIT_BYTES = 48 << 20  # about
FILLS = 100, 95, 70, 30  # percent
GROWTH = 0.15  # of the data, at 100 %
EVENTS = "at rest", "during a save", "during a rewrite", "during a full sync"
# The roles of the keys that a ranking prefers to idle ones.
PROTECTS = {"lru": ("busy", "large busy", "fresh"), "lfu": ("busy", "large busy"),
            "lrfu": ("busy", "large busy"), "lrm": ("fresh",), "random": (),
            "ttl": ("busy", "large busy", "fresh")}
FAMILIES = (["allkeys-" + name for name in PROTECTS if name != "ttl"],
            ["volatile-" + name for name in PROTECTS if name != "lrfu"], ["noeviction"])
IDLE_S = 2.1  # LRU clocks count seconds
BACKGROUND_S = 1.5  # for evictions that follow the last write
SNAPSHOT_S = 8  # stands for a slow disk
ENDLESS_S = 600  # of a snapshot that has to outlast the load
AT_ONCE = 3  # cases; they wait most of the time

Case = collections.namedtuple("Case", "name policy fill event large_types seed")


def cases(rng, short):
    """Each family of policies meets each fill; in a full run during each event, and with each of
    its policies. A short run has the first round of a full one."""
    found = []
    types = itertools.cycle(rng.sample(cache_load.LARGE_TYPES, len(cache_load.LARGE_TYPES)))
    for turn in range(1 if short else len(FAMILIES[0])):
        for (i, family), (j, fill) in itertools.product(enumerate(FAMILIES), enumerate(FILLS)):
            policy, event = family[(turn + j) % len(family)], EVENTS[(turn + 2 * i + j + 1) % 4]
            large = list(itertools.islice(types, 3))
            name = "%s at %d %% %s (%s)" % (policy, fill, event, ", ".join(large))
            found.append(Case(name, policy, fill, event, large, rng.random()))
    return found


def is_saving(c):
    info = contenders.numbers(c, "persistence")
    return info["rdb_bgsave_in_progress"] or info["aof_rewrite_in_progress"]


def read_as_replica(connection, turn):
    if turn == 0:
        connection.send("PSYNC", "?", -1)
    if select.select([connection.sock], [], [], 0.1)[0]:
        assert connection.sock.recv(1 << 20), "the server has dropped its replica"


@contextlib.contextmanager
def during(event, server, c, seconds):
    with contextlib.ExitStack() as stack:
        if event != "at rest":
            harness.wait_for("the first log is written", lambda: not is_saving(c))
            delay_us = seconds * 10**6 // c.command("DBSIZE")
            stack.enter_context(harness.settings({"rdb-key-save-delay": delay_us}, server))
            if event == "during a full sync":
                stack.enter_context(harness.Beside(server, read_as_replica))
            else:
                c.command("BGSAVE" if event == "during a save" else "BGREWRITEAOF")
            harness.wait_for("%s takes a snapshot" % server.name, lambda: contenders.numbers(
                c, "persistence")["current_save_keys_total"])
        yield


def missing(c, names):
    if not names or c.command("EXISTS", *names) == len(names):
        return []
    return [n for n, found in zip(names, c.pipeline([("EXISTS", n) for n in names])) if not found]


def play(case, load, who):
    """The names that are missing in the end, and the number of refused batches. None: another
    server lacks the policy."""
    def refusals(batches):
        # Redis stores the zeros of a bitmap, which would be most of its data.
        errors = [contenders.send(c, b) for b in batches if not (who.is_redis and b in load.sparse)]
        assert all(e.startswith(b"OOM") for some in errors for e in some), (who.name, errors)
        return sum(map(bool, errors))

    log = "yes" if case.event == "during a rewrite" else "no"
    with who.server("--appendonly", log, "--auto-aof-rewrite-percentage", 0,
                    "--repl-diskless-sync-delay", 0) as server, server.connect() as c:
        if c.command("CONFIG", "SET", "maxmemory-policy", case.policy) != "OK":
            assert who.name != verdicts.OURS
            return None
        c.command("CONFIG", "SET", "maxmemory", 4 * LIMIT_BYTES)  # clocks may run only with a limit
        assert not refusals(load.idle + load.busy)
        for _ in range(cache_load.USES):
            time.sleep(IDLE_S / cache_load.USES)
            refusals([load.use])
        info = contenders.numbers(c, "memory")
        used = info["used_memory"] - info["mem_not_counted_for_evict"]
        limit, full = ("CONFIG", "SET", "maxmemory", used * 100 // case.fill), case.fill == 100
        names = [n for n in load.keys if not (who.is_redis and n.startswith("sparse"))]
        # Before and after a snapshot a cache evicts for fragmentation, which the cases at rest
        # measure. A faster server would get further with that, so where every lost key counts, the
        # limit holds only while the snapshot runs.
        assert not full or c.command(*limit) == "OK"
        with during(case.event, server, c, SNAPSHOT_S if full else ENDLESS_S):
            assert full or c.command(*limit) == "OK"
            refused = refusals(load.work)
            time.sleep(BACKGROUND_S)
            assert c.command("CONFIG", "SET", "maxmemory", 0) == "OK"
        gone = [n for at in range(0, len(names), 500) for n in missing(c, names[at:at + 500])]
        return gone, refused


def rows_of(case, everyone):
    def lost(what, belongs, weight=lambda key: 1, **tolerance):
        values = {name: sum(weight(load.keys[n]) for n in names if belongs(load.keys[n]))
                  for name, (names, _) in found.items()}
        return verdicts.Row("%s: %s" % (case.name, what), values, **(tolerance if full else {}))

    rng, full = random.Random(case.seed), case.fill == 100
    load = cache_load.Load(rng, LIMIT_BYTES * case.fill // 100, GROWTH * full,
                           0.8 if full else rng.choice((0.05, 0.5)), case.large_types)
    found = contenders.each(everyone, lambda who: play(case, load, who))
    total = sum(key.bytes for key in load.keys.values())
    family, _, ranking = case.policy.partition("-")
    data = lost("% of the data lost", lambda key: True, lambda key: 100 * key.bytes / total,
                slack=8)
    # A server that keeps more than fits is above its limit, and no example for others.
    excess = 100 * GROWTH / (1 + GROWTH) * full
    data.values = {name: max(value, excess) for name, value in data.values.items()}
    rows = [data]
    for role in PROTECTS.get(ranking, ()):
        count = len(load.named(role))
        rows.append(lost("%s keys lost of %d" % (role, count), lambda key: key.role == role,
                         factor=1.5, slack=1 + 0.03 * count))
    if family == "volatile":
        rows.append(lost("keys without a time to live lost", lambda key: not key.volatile))
    if not (full and family == "noeviction"):  # there the refused writes are the lost data
        refused = {name: count for name, (_, count) in found.items()}
        rows.append(verdicts.Row(case.name + ": batches with a refused write", refused))
    return rows


def measure(wanted, everyone):
    with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
        for rows in pool.map(lambda case: rows_of(case, everyone), wanted):
            yield from rows
