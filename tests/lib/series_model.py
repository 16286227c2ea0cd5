"""series_model.py - time series in the plainest way, to compare the server with.

A series is a dict from times to values. Every answer is computed anew from all samples.
"""
import math
import statistics

NAN = math.nan
TIME_MAX = 2**63 - 1
PLAIN = {
    "min": min, "max": max, "sum": math.fsum, "avg": statistics.fmean, "count": len,
    "first": lambda v: v[0], "last": lambda v: v[-1], "range": lambda v: max(v) - min(v),
    "var.p": statistics.pvariance, "var.s": lambda v: statistics.variance(v) if v[1:] else 0,
    "std.p": statistics.pstdev, "std.s": lambda v: statistics.stdev(v) if v[1:] else 0,
    "countnan": len, "countall": len,
}
AGGREGATORS = [*PLAIN, "twa"]


def start_of(time, duration, align):
    return time - (time - align) % duration


def taken(kind, samples):
    """The samples that an aggregator looks at."""
    return [s for s in samples if kind == "countall" or math.isnan(s[1]) == (kind == "countnan")]


def time_weighted(inside, before, after, start, end):
    def point(a, b, time):
        return time, a[1] + (b[1] - a[1]) * (time - a[0]) / (b[0] - a[0])

    if not inside and not (before and after):
        return NAN
    line = [point(before, (inside or [after])[0], start)] if before else []
    line += inside + ([point((inside or [before])[-1], after, end)] if after else [])
    if line[0][0] == line[-1][0]:
        return line[-1][1]
    area = sum((a[1] + b[1]) / 2 * (b[0] - a[0]) for a, b in zip(line, line[1:]))
    return area / (line[-1][0] - line[0][0])


def aggregate(kind, samples, start, last, end):
    """(Has it samples, its value) of the bucket from `start` to `last`. twa goes on to `end`."""
    inside = taken(kind, [s for s in samples if start <= s[0] <= last])
    if inside and kind != "twa":
        return True, PLAIN[kind]([value for _, value in inside])
    if kind not in ("twa", "last"):
        return False, 0 if kind in ("sum", "count", "countnan", "countall") else NAN
    valued = taken(kind, samples)
    before = max((s for s in valued if s[0] < start), default=None)
    after = min((s for s in valued if s[0] > last), default=None)
    if kind == "last":
        return False, before[1] if before else NAN
    return bool(inside), time_weighted(inside, before, after, start, end)


def buckets(samples, first, last, kinds, duration, align, empty):
    """Rows of [start, value ...]."""
    starts = sorted({start_of(t, duration, align) for t, _ in samples if first <= t <= last})
    if empty and samples and max(first, samples[0][0]) <= min(last, samples[-1][0]):
        starts = range(start_of(max(first, samples[0][0]), duration, align),
                       min(last, samples[-1][0]) + 1, duration)
    for start in starts:
        span = max(start, first), min(start + duration - 1, last), min(start + duration, last)
        found = [aggregate(kind, samples, *span) for kind in kinds]
        if empty or any(has for has, _ in found):
            yield [max(start, 0), *[value for _, value in found]]


class Series:
    def __init__(self, retention=0):
        self.values, self.retention = {}, retention

    def samples(self):
        return sorted(self.values.items())

    def horizon(self):
        return max(self.values, default=0) - self.retention if self.retention else 0

    def trim(self):
        horizon = self.horizon()
        self.values = {t: v for t, v in self.values.items() if t >= horizon}

    def add(self, time, value, policy):
        """False: it is refused. Call trim() before the next look."""
        old = self.values.get(time)
        if old is not None and (policy == "block" or policy in ("min", "max", "sum") and
                                math.isnan(old) != math.isnan(value)):
            return False
        if self.retention and time < self.horizon():
            return False
        self.values[time] = value if old is None else {
            "first": old, "last": value, "min": min(old, value), "max": max(old, value),
            "sum": old + value}[policy]
        return True

    def delete(self, first, last):
        gone = [t for t in self.values if first <= t <= last]
        for time in gone:
            del self.values[time]
        return len(gone)


def same(found, expected):
    """Compares a reply in RESP3 with the model's, whose sums may differ in the last digits."""
    if isinstance(expected, (list, tuple)):
        return isinstance(found, list) and len(found) == len(expected) and all(
            map(same, found, expected))
    if isinstance(found, float):
        return math.isclose(found, expected, rel_tol=1e-7, abs_tol=1e-6) or (
            math.isnan(found) and math.isnan(expected))
    return found == expected
