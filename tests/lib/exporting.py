"""exporting.py - a server with an exporter, and what it answers, read strictly."""
import http.client
import re
import subprocess

import browser
import harness

LABELS = r'(?:[a-z_]+="(?:[^"\\\n]|\\["\\n])*",?)+'
SAMPLE = re.compile(r"([a-z_]+)(?:\{(" + LABELS + r")\})? (\+Inf|-?[0-9.]+(?:e[+-][0-9]+)?)")
LABEL = re.compile(r'([a-z_]+)="((?:[^"\\]|\\.)*)"')
BROWSER_S = 120
PARTS = ("_bucket", "_sum", "_count")  # of a histogram


def ask(port, path, method="GET", tls=None, **headers):
    """Status, type and text of a page. tls: a client's context."""
    kind = http.client.HTTPSConnection if tls else http.client.HTTPConnection
    c = kind("127.0.0.1", port, timeout=harness.REPLY_S, **({"context": tls} if tls else {}))
    try:
        c.request(method, path, headers=headers)
        r = c.getresponse()
        return r.status, r.getheader("Content-Type"), r.read().decode()
    finally:
        c.close()


def browse(port, directory, who=""):
    """A page as Chromium has it after some seconds, and keeps its files there. who:
    "name:password@"."""
    command = [*browser.command(directory), "--virtual-time-budget=4000", "--dump-dom",
               "http://%s127.0.0.1:%d/" % (who, port)]
    done = subprocess.run(command, text=True, capture_output=True, timeout=BROWSER_S, check=True)
    return done.stdout


class Exporting(harness.Kvstash):
    """A server with an exporter, on a port of its own at each try."""

    metrics_port = 0

    def arguments(self):
        self.metrics_port = harness.free_port()
        return super().arguments() + ["--prometheus-listen", str(self.metrics_port)]

    def ask(self, path, method="GET", **headers):
        """Status, type and text of a page."""
        return ask(self.metrics_port, path, method, **headers)

    def metrics(self):
        """All values, by name and labels, and the kinds of the metrics."""
        status, _, text = self.ask("/metrics")
        assert status == 200, text
        return read_text(text, False)

    def process_id(self, kind):
        return int(self.info("processes")[kind].split("pid=")[1].split(",")[0])


def read_text(text, is_open):
    """A reader of both forms, as strict as they are: {(name, labels): value}, {name: kind}."""
    values, kinds, family, units = {}, {}, None, {}
    lines = text.split("\n")
    assert lines.pop() == "" and (lines.pop() == "# EOF") if is_open else lines.pop() == ""
    for line in lines:
        if line.startswith("# "):
            what, name, rest = line[2:].split(" ", 2)
            assert what in ("HELP", "TYPE", "UNIT") and rest, line
            if what == "TYPE":
                assert name not in kinds, "twice: " + line
                family, kinds[name] = name, rest
            elif what == "UNIT":
                units[name] = rest
            continue
        match = SAMPLE.fullmatch(line)
        assert match, "not a sample: %r" % line
        name, labels, value = match.groups()
        kind = kinds[family]
        ends = ("_total",) if is_open and kind == "counter" else ("",)
        ends = {"histogram": PARTS, "summary": ("",) + PARTS[1:]}.get(kind, ends)
        assert name in [family + end for end in ends], "%s stands under %s" % (line, family)
        key = name, tuple(LABEL.findall(labels or ""))
        assert key not in values, "twice: " + line
        values[key] = float(value)
    assert is_open or not units
    for name, unit in units.items():
        assert name.endswith("_" + unit), "%s is not in %s" % (name, unit)
    return values, kinds
