"""application_table.py - writes a table of docs/performance.md (`applications --manual PEER`).

The loads share the given time; starting and warming up come on top. It writes after every load."""
import applications
import manual
import report
import servers

LOGS = "no", "yes"
FIGURES = {"time": lambda r: r.cpu_us, "throughput": lambda r: r.per_s, "p99": applications.p99}


def save(heading, ratios):
    """Single ratios are mostly noise, so a cell has the range of all runs of its load."""
    rows = [(load, *("%.2f–%.2f" % (min(found), max(found)) for found in figures.values()))
            for load, figures in ratios.items()]
    lines = ["| %s |" % " | ".join(row) for row in (("load", *FIGURES), *rows)]
    lines.insert(1, "|---" * (1 + len(FIGURES)) + "|")
    manual.replace_section("applications", ["", heading, "", *lines])


def write(minutes):
    heading = "%s; commit %s.\nThe peer is %s. Measured for %g minutes." % (
        report.machine(), report.commit(), report.name_of(servers.PEER["program"]), minutes)
    loads, ratios = applications.WARM_UP_UNITS, {}
    for name in loads:
        ratios[name] = {what: [] for what in FIGURES}
        for log in LOGS:
            each = applications.contenders(applications.WORKERS, ("--appendonly", log))
            seconds = 60 * minutes / len(loads) / len(LOGS) / len(each)
            peer, *ours = applications.compare(name, each, seconds, applications.LONG_TURN_S)
            print("%s, appendonly %s: the peer takes %.0f us; runs a call: %.2f"
                  % (name, log, peer.cpu_us, ours[0].runs_a_call or 0))
            for what, figure in FIGURES.items():
                found = [figure(run) / figure(peer) for run in ours]
                print("   ", what, *("%.2f" % ratio for ratio in found), flush=True)
                ratios[name][what] += found
        save(heading, ratios)
