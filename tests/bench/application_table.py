"""application_table.py - writes the table of docs/workers.md (`applications --manual PEER`).

The rows share the given time; starting and warming up come on top. It writes after every row."""
import itertools
import os

import applications
import manual
import report
import servers

PAGE = os.path.join(report.TOP, "docs", "workers.md")
BEGIN = "<!-- scripts/bench applications writes from here -->\n"
COLUMNS = ("load", "AOF", "peer, us", "time", "throughput", "p99", "runs a call")


def cells_of(peer, *ours):
    def shares(figure):
        return " ".join("%.2f" % (figure(run) / figure(peer)) for run in ours)

    return ("%.0f" % peer.cpu_us, shares(lambda r: r.cpu_us), shares(lambda r: r.per_s),
            shares(applications.p99), "%.2f" % ours[0].runs_a_call if ours[0].runs_a_call else "")


def save(heading, rows):
    lines = ["| %s |" % " | ".join(row) for row in (COLUMNS, ["---"] * len(COLUMNS), *rows)]
    manual.replace_figures(PAGE, ["", heading, "", *lines], BEGIN)


def write(minutes):
    heading = "%s; commit %s.\nThe peer is %s. Measured for %g minutes." % (
        report.machine(), report.commit(),
        report.version(servers.PEER["program"]).replace(" server v=", " "), minutes)
    loads, rows = list(itertools.product(applications.WARM_UP_UNITS, ("no", "yes"))), []
    for name, log in loads:
        each = applications.contenders(applications.WORKERS, ("--appendonly", log))
        seconds = 60 * minutes / len(loads) / len(each)
        found = applications.compare(name, each, seconds, applications.LONG_TURN_S)
        rows.append((name, log, *cells_of(*found)))
        print(*rows[-1], sep=" | ", flush=True)
        save(heading, rows)
