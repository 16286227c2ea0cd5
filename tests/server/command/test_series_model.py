#!/usr/bin/python3
"""Random commands on time series give what a plain model gives (tests/lib/series_model.py).

    tests/server/command/test_series_model.py [ROUNDS [FIRST_SEED]]

A round tries ranges of one series, the destinations of rules, the index of labels, and odd values.
"""
import contextlib
import math
import os
import random
import struct
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import series_model as model  # noqa: E402

POLICIES = "block first last min max sum".split()


def expect(c, words, expected):
    found = c.command(*words)
    if not model.same(found, expected):
        pairs = zip(found, expected) if isinstance(found, list) else ()
        first = next((pair for pair in pairs if not model.same(*pair)), None)
        raise AssertionError("%s: %.300s instead of %.300s; first: %s" % (
            words, found, expected, first))


class Writer:
    """Changes the series s and its model alike."""

    def __init__(self, c, rng, series):
        self.c, self.rng, self.series = c, rng, series
        self.step = rng.choice((1, 3, 10))
        self.nans = rng.choice((0, 0, 0.02, 0.6))

    def value(self):
        return math.nan if self.rng.random() < self.nans else self.rng.randint(-900, 900) / 100

    def time(self):
        first, last = min(self.series.values, default=0), max(self.series.values, default=0)
        return max(0, self.rng.randint(first - 20, last + 20))

    def append(self, n):
        time, words = max(self.series.values, default=-1), []
        for _ in range(n):
            time += self.step if self.rng.random() < 0.97 else self.rng.randint(1, 80)
            self.series.values[time] = self.value()
            words += "s", time, self.series.values[time]
        assert self.c.command("TS.MADD", *words) == words[1::3]

    def add(self):
        time, value, policy = self.time(), self.value(), self.rng.choice(POLICIES)
        reply = self.c.command("TS.ADD", "s", time, value, "ON_DUPLICATE", policy)
        assert (reply == time) == self.series.add(time, value, policy), (time, value, policy, reply)

    def delete(self):
        first = self.time()
        last = first + self.rng.choice((0, 9, 100, 1000, 10**6))
        expect(self.c, ["TS.DEL", "s", first, last], self.series.delete(first, last))

    def change(self):
        how = self.rng.random()
        if how < 0.3:
            self.append(self.rng.choice((1, 5, 33, 300)))
        elif how < 0.85:
            self.add()
        else:
            self.delete()
        self.series.trim()


def check_range(c, rng, writer):
    samples, options = writer.series.samples(), []
    first, last = sorted((writer.time(), writer.time()))
    first, last = rng.choice((first, first, 0)), rng.choice((last, last, model.TIME_MAX))
    if rng.random() < 0.15:
        options += "FILTER_BY_VALUE", -2, 4.5
        samples = [s for s in samples if -2 <= s[1] <= 4.5]
    if rng.random() < 0.1:
        times = [writer.time() for _ in range(60)]
        options += "FILTER_BY_TS", *times
        samples = [s for s in samples if s[0] in times]
    rows = [s for s in samples if first <= s[0] <= last]
    if rng.random() < 0.8:
        kinds = rng.sample(model.AGGREGATORS, rng.choice((1, 1, 2)))
        span = min(last, max(writer.series.values, default=0)) - first
        duration = max(1, span // rng.choice((1, 3, 40)))
        align, empty = rng.choice((0, 7, 10**6)), rng.random() < 0.4
        options += "ALIGN", align, "AGGREGATION", ",".join(kinds), duration, *["EMPTY"] * empty
        rows = list(model.buckets(samples, first, last, kinds, duration, align, empty))
    reverse, count = rng.random() < 0.5, rng.choice((None, 1, 2, 300))
    expect(c, ["TS.REVRANGE" if reverse else "TS.RANGE", "s", first, last, *options,
               *(["COUNT", count] if count else [])], (rows[::-1] if reverse else rows)[:count])


def ranges(c, rng):
    series = model.Series(rng.choice((0, 0, 4000)))
    c.command("TS.CREATE", "s", "RETENTION", series.retention,
              "ENCODING", rng.choice(("COMPRESSED", "COMPRESSED", "UNCOMPRESSED")))
    writer = Writer(c, rng, series)
    writer.append(900)
    for _ in range(40):
        writer.change()
        check_range(c, rng, writer)
        how = rng.random()
        if how < 0.05:
            series.retention = rng.choice((0, 500, 4000))
            c.command("TS.ALTER", "s", "RETENTION", series.retention)
            series.trim()
        elif how < 0.1:
            assert c.command("RESTORE", "s", 0, c.command("DUMP", "s"), "REPLACE") == "OK"
    expect(c, ["TS.RANGE", "s", "-", "+"], series.samples())
    assert c.command("TS.INFO", "s")["totalSamples"] == len(series.values)


def check_closed(c, made, samples):
    """A destination has all buckets before that of the source's newest sample."""
    newest = samples[-1][0] if samples else 0
    for i, (kind, duration, align) in enumerate(made):
        rows = model.buckets(samples, 0, model.TIME_MAX, [kind], duration, align, False)
        closed = [row[0] for row in rows if row[0] < newest - (newest - align) % duration]
        assert [row[0] for row in c.command("TS.RANGE", i, "-", "+")] == closed, made[i]


def rules(c, rng):
    """A destination has the buckets of its source. A last sample has closed all others."""
    writer = Writer(c, rng, model.Series())
    made = [(kind, rng.choice((7, 50, 900)), rng.choice((0, 3, 10**6)))
            for kind in rng.sample(model.AGGREGATORS + ["twa"] * 3, 3)]
    c.command("TS.CREATE", "s")
    for i, rule in enumerate(made):
        c.command("TS.CREATE", i)
        assert c.command("TS.CREATERULE", "s", i, "AGGREGATION", *rule) == "OK"
    writer.append(100)
    for _ in range(25):
        writer.change()
        check_closed(c, made, writer.series.samples())
        if rng.random() < 0.05:
            assert c.command("DEBUG", "RELOAD") == "OK"
    assert c.command("TS.ADD", "s", 10**5, 1) and writer.series.add(10**5, 1, "block")
    for i, (kind, duration, align) in enumerate(made):
        expect(c, ["TS.RANGE", i, "-", "+", "LATEST"], list(model.buckets(
            writer.series.samples(), 0, model.TIME_MAX, [kind], duration, align, False)))


def passes(labels, name, unequal, values):
    if values is None:
        return (name in labels) == unequal
    return (labels.get(name) in values) != unequal


def check_filters(c, rng, keys):
    filters = [(rng.choice("abc"), False, rng.sample("123", rng.randint(1, 2)))]
    filters += [(rng.choice("abc"), rng.random() < 0.5, rng.choice((None, ["1"], ["2", "3"])))
                for _ in range(rng.randint(0, 2))]
    rng.shuffle(filters)
    words = [name + "!" * unequal + "=" + ("(%s)" % ",".join(values) if values else "")
             for name, unequal, values in filters]
    names = sorted(key for key, labels in keys.items() if all(passes(labels, *f) for f in filters))
    expect(c, ["TS.QUERYINDEX", *words], names)
    groups = c.command("TS.MRANGE", "-", "+", "FILTER", *words, "GROUPBY", "a", "REDUCE", "count")
    values = [keys[key]["a"] for key in names if "a" in keys[key]]
    assert [(name, parts[3]) for name, parts in groups.items()] == [
        (b"a=" + v.encode(), [[1, values.count(v)]]) for v in sorted(set(values))], words


def labels(c, rng):
    here, there = {}, {}  # databases 0 and 1: the labels of each series
    for _ in range(150):
        key, other = (b"k%d" % rng.randrange(25) for _ in range(2))
        new = {name: rng.choice("123") for name in rng.sample("abc", rng.randint(0, 3))}
        words = ["LABELS", *[word for pair in new.items() for word in pair]]
        how = rng.choice("alter alter rename copy restore move delete overwrite swap".split())
        if key not in here:
            c.pipeline([["DEL", key], ["TS.ADD", key, 1, 1, *words]])
            here[key] = new
        elif how == "alter":
            c.command("TS.ALTER", key, *words)
            here[key] = new
        elif how in ("rename", "copy", "restore") and key != other:
            c.command(*{"rename": ["RENAME", key, other], "copy": ["COPY", key, other, "REPLACE"],
                        "restore": ["RESTORE", other, 0, c.command("DUMP", key), "REPLACE"]}[how])
            here[other] = here.pop(key) if how == "rename" else here[key]
        elif how == "move" and c.command("MOVE", key, 1):
            there[key] = here.pop(key)
        elif how in ("delete", "overwrite"):
            c.command(*["UNLINK", key] if how == "delete" else ["SET", key, "x"])
            del here[key]
        elif how == "swap":
            c.command("SWAPDB", 0, 1)
            here, there = there, here
        check_filters(c, rng, here)
        expect(c, ["TS.QUERYLABELS", "VALUES", "c"],
               sorted({own["c"].encode() for own in here.values() if "c" in own}))


def exact_values(c, rng):
    """Every double comes back with its bits, also among decimals, and also from a payload."""
    def any_double():
        value = struct.unpack("d", rng.randbytes(8))[0]
        return value if math.isfinite(value) else -0.0

    kinds = [any_double, rng.random, lambda: rng.randint(0, 10**rng.randint(1, 18)) * 1.0,
             lambda: round(rng.gauss(20, 3), 2), lambda: rng.randint(1, 9) * 0.1, lambda: 5e-324]
    usual, rare = rng.choice(kinds), rng.choice(kinds)
    times = sorted({rng.getrandbits(rng.choice((12, 40, 63))) for _ in range(400)})
    samples = [[time, usual() if rng.random() < 0.9 else rare()] for time in times]
    c.pipeline([["TS.ADD", "s", time, repr(value)] for time, value in samples])
    assert c.command("RESTORE", "copy", 0, c.command("DUMP", "s")) == "OK"
    for key in "s", "copy":
        assert repr(c.command("TS.RANGE", key, "-", "+")) == repr(samples)


def many_labels(server, c):
    """TS.QUERYLABELS without a filter copies a series once. Once for each label would be 500 MB."""
    words = [word for i in range(450) for word in ("l%d" % i, "v")]
    c.pipeline([["FLUSHALL"]] + [["TS.CREATE", i, "LABELS", *words] for i in range(300)])
    assert len(c.command("TS.QUERYLABELS", "LABELS")) == 450
    for pid in harness.children_of(server.process.pid):
        with contextlib.suppress(OSError), open("/proc/%d/status" % pid, encoding="ascii") as f:
            peaks_kb = [int(line.split()[1]) for line in f if line.startswith("VmHWM:")]
            assert sum(peaks_kb) < 300 << 10, peaks_kb


def main():
    first = int(sys.argv[2]) if sys.argv[2:] else 1
    # With a limit, the region's check also recounts the bytes of each database.
    server = harness.Kvstash("--shards", 4, "--database-limit", "1 100mb noeviction")
    with server, server.connect() as c:
        c.command("HELLO", 3)
        for seed in range(first, first + harness.number(10)):
            for part in ranges, rules, labels, exact_values:
                c.command("FLUSHALL")
                try:
                    part(c, random.Random(seed))
                except AssertionError as failure:
                    raise AssertionError(f"seed {seed}, {part.__name__}: {failure}") from failure
                server.check_region()
        many_labels(server, c)


harness.run(main)
