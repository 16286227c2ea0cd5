"""application_table.py - writes the table of docs/workers.md (scripts/bench --before PROGRAM).

The rows share the given time. Sidekiq and Celery come first, because most of their time goes into
starting; each other row sizes its runs by what is left. The page is written after every row."""
import itertools
import os
import time

import applications
import manual
import report
import servers

PAGE = os.path.join(report.TOP, "docs", "workers.md")
BEGIN = "<!-- scripts/bench --before writes from here -->\n"
COLUMNS = ("load", "AOF", "peer, us", "time before", "time now", "throughput", "p99", "runs a call")
FULL_MINUTES = 40  # with this much time, Sidekiq and Celery do their usual number of units
RUN_S = 1.5  # time beyond this goes into more rounds
UNITS_MIN = 100


def rounds_until(end, name, each, measure):
    for server in each:  # connects, and lets Node.js compile the library
        rate = measure(server, applications.UNITS[name] // 50).per_s
    seconds = (end - time.monotonic()) / len(each) / (1 + applications.WARM_UP)
    rounds = max(1, int(seconds / RUN_S))
    units = max(UNITS_MIN, int(rate * seconds / rounds))
    return [[measure(server, units) for server in each] for _ in range(rounds)]


def measure_row(name, log, before, minutes, end):
    each = applications.contenders(applications.WORKERS, ("--appendonly", log), (before, None))
    with applications.running(name, each) as measure:
        if name in applications.PROGRAMS:
            units = max(UNITS_MIN, int(applications.UNITS[name] * minutes / FULL_MINUTES))
            rounds = [[measure(server, units) for server in each]]
        else:
            rounds = rounds_until(end, name, each, measure)
    return [applications.combined(runs) for runs in zip(*rounds)]


def cells_of(peer, *ours):
    def shares(runs, figure):
        return " ".join("%.2f" % (figure(run) / figure(peer)) for run in runs)

    old, new = ours[:len(ours) // 2], ours[len(ours) // 2:]
    return ("%.0f" % peer.cpu_us, shares(old, lambda r: r.cpu_us), shares(new, lambda r: r.cpu_us),
            shares(new, lambda r: r.per_s), shares(new, applications.p99),
            "%.2f" % new[0].runs_a_call if new[0].runs_a_call else "")


def save(heading, rows):
    lines = ["| %s |" % " | ".join(row) for row in (COLUMNS, ["---"] * len(COLUMNS), *rows)]
    manual.replace_figures(PAGE, ["", heading, "", *lines], BEGIN)


def write(before, minutes):
    end, before = time.monotonic() + 60 * minutes, os.path.abspath(before)
    heading = "%s; commit %s.\nThe peer is %s, and \"before\" is %s. Measured in %g minutes." % (
        report.machine(), report.commit(),
        report.version(servers.PEER["program"]).replace(" server v=", " "),
        report.version(before), minutes)
    rows = dict.fromkeys(itertools.product(applications.UNITS, ("no", "yes")))
    for done, key in enumerate(sorted(rows, key=lambda k: k[0] not in applications.PROGRAMS)):
        now = time.monotonic()
        found = measure_row(*key, before, minutes, now + (end - now) / (len(rows) - done))
        rows[key] = (*key, *cells_of(*found))
        print(*rows[key], "%.0f s" % (time.monotonic() - now), sep=" | ", flush=True)
        save(heading, filter(None, rows.values()))
