"""report.py - the rows of a benchmark as Markdown and JSON, with the machine, the commit and the date above them."""
import os
import platform
import shlex
import statistics
import subprocess
import time

import spread

TOP = os.path.abspath(__file__ + "/../../..")


def _first(path, key):
    try:
        with open(path, encoding="utf-8") as f:
            return next((line.split(":", 1)[1].strip() for line in f if line.startswith(key)), "?")
    except OSError:
        return "?"


def machine():
    memory_kib = int(_first("/proc/meminfo", "MemTotal").split()[0])
    return "%s, %d cores, %.0f GiB, Linux %s" % (_first("/proc/cpuinfo", "model name"), os.cpu_count(),
                                                memory_kib / 2**20, platform.release())


def run(*command):
    """What it says."""
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()


def commit(folder=TOP):
    revision = run("git", "-C", folder, "rev-parse", "--short", "HEAD") or "unknown"
    return revision + (" with changes" if run("git", "-C", folder, "status", "--porcelain", "--untracked-files=no") else "")


def version(program):
    """As the program itself tells it: its name and version."""
    return run(program, "--version").split(" sha=")[0]


def name_of(program):
    """Such as "Redis 8.8.0"."""
    return version(program).replace(" server v=", " ")


def number(value):
    """Three digits that count."""
    if value is None:
        return ""
    if isinstance(value, str):
        return value
    if abs(value) >= 100:
        return "%.0f" % value
    return "%.2f" % value if abs(value) >= 1 else "%.3f" % value


class Report:
    """Collects rows; a section's table is printed when it is whole."""

    def __init__(self, short, peer="redis-server", words=()):
        self.short = short
        self._words = words
        self._peer = peer
        self._is_other = peer != "redis-server"
        self.rows = []
        self.facts = {"machine": machine(), "commit": commit(), "date": time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime())}
        self._section = ""
        self._pending = []
        self._more, self._has_head = (), False
        self._other = self._peer_name()

    def wants(self, what):
        """Is this row one of those that were asked for?"""
        return not self._words or any(word in what.upper() for word in self._words)

    def _peer_name(self):
        return os.path.basename(self._peer).removesuffix("-server")

    def heading(self):
        for name, value in self.facts.items():
            print("%s: %s" % (name, value))
        print("peer: %s" % version(self._peer))
        if self.short:
            print("short run: the figures are coarse")

    def _tell(self, text):
        print(text, flush=True)

    def section(self, name, title):
        self._section = name
        peer = "--peer %s " % os.path.basename(self._peer) if self._is_other else ""
        command = " ".join(["scripts/bench", *["--short"] * self.short, peer + name, *map(shlex.quote, self._words)])
        print("\n### %s\n\n%s\n" % (title, command), flush=True)

    def note(self, text):
        self._tell(text + "\n")

    def compared_with(self, name):
        """What stands in the second column of this section, where it is not redis-server."""
        self._other = name

    def add_columns(self, *names):
        """Of this section: row's `more` fills them."""
        self._more = names

    def row(self, what, unit, ours, theirs=None, goal=None, ratio_goal=None, judged=None, more=()):
        """goal: the largest value of `ours` that is good; ratio_goal: of ours over theirs. judged: what is compared with the
        goal instead of `ours`."""
        ratio = ours / theirs if theirs else None
        measured, limit = (ratio, ratio_goal) if ratio_goal is not None else (ours if judged is None else judged, goal)
        verdict = "" if limit is None or measured is None else "met" if measured <= limit else "missed"
        row = {"section": self._section, "what": what, "unit": unit, "kvstash": ours, "redis": theirs, "ratio": ratio,
               "goal": limit, "verdict": verdict, **dict(zip(self._more, more))}
        self.rows.append(row)
        self._pending.append(row)

    def pair(self, what, pair, metric="cpu_us", unit="us CPU", ratio_goal=None):
        """A row from kvstash-benchmark's JSON of a pair; the ratio is the median of the rounds'."""
        m = pair[metric]
        self.row(what, unit, m["first"], m["second"], ratio_goal=ratio_goal)
        self._judge_by(m["ratio"])

    def rounds(self, what, unit, pairs, ratio_goal=None):
        """A row from (ours, theirs) of each round. Its ratio has a spread, unless the peer had nothing to divide by."""
        self.row(what, unit, *map(statistics.median, zip(*pairs)), ratio_goal=ratio_goal)
        if ratios := [ours / theirs for ours, theirs in pairs if theirs > 0]:
            self.rows[-1]["spread"] = spread.Ratio.of(ratios)
            self._judge_by(statistics.median(ratios))

    def _judge_by(self, ratio):
        row = self.rows[-1]
        row["ratio"] = ratio
        if row["goal"] is not None and ratio is not None:
            row["verdict"] = "met" if ratio <= row["goal"] else "missed"

    def table(self, names, rows):
        """Figures that have no goal and no other server beside them."""
        self._tell("| %s |" % " | ".join(names))
        self._tell("|---" * len(names) + "|")
        for row in rows:
            self._tell("| %s |" % " | ".join(map(number, row)))

    def show(self):
        """Prints the rows that have come since the last time."""
        if self._pending and not self._has_head:
            names = ["what", "unit", "kv-stash", self._other, "ratio", "goal", "verdict", *self._more]
            self._tell("| %s |" % " | ".join(names))
            self._tell("|---" * len(names) + "|")
            self._has_head = True
        for r in self._pending:
            ratio = str(r["spread"]) if "spread" in r else r["ratio"]
            cells = [r["what"], r["unit"], *map(number, (r["kvstash"], r["redis"], ratio, r["goal"])), r["verdict"]]
            self._tell("| %s |" % " | ".join(cells + [number(r.get(c)) for c in self._more]))
        self._pending = []

    def flush(self):
        """Prints what is left of the section's table."""
        self.show()
        self._more, self._has_head, self._other = (), False, self._peer_name()

    def as_dict(self):
        return dict(self.facts, short=self.short, rows=self.rows)
