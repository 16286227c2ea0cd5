#!/usr/bin/python3
"""test_openmetrics.py - the official parser of OpenMetrics takes the whole page, with everything
switched on that adds to it, and whatever clients have called users, commands, errors and
themselves."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import collector  # noqa: E402
import exporting  # noqa: E402
import harness  # noqa: E402

try:
    from prometheus_client.openmetrics import parser
except ImportError:
    parser = None

ACCEPTED = "application/openmetrics-text;version=1.0.0"
ODD = ['quote"', "back\\slash", "caf\u00e9", "\u05e9\u05dc\u05d5\u05dd", "\U0001f600", "{a=\"b\"}",
       "#", "\\n", "\u2028"]
BROKEN = [b"\xff", b"\\xff", b"\xc3", b"a\xe2\x82", b"\r", b"\x01", b"x" * 30 + "\u20ac".encode()]


def be_odd(server):
    """Errors, users, clients and commands of all kinds."""
    with server.connect() as c:
        c.command("CONFIG", "SET", "latency-monitor-threshold", 1,
                  "latency-tracking-info-percentiles", "0 50 99 99.9 99.99 100")
        for i, text in enumerate(ODD + BROKEN):
            c.command("ACL", "SETUSER", text, "on", "nopass", "+@all", "~*")
            c.command("CLIENT", "SETNAME", text)
            c.command("AUTH", text, "x")
            c.command(text, text)
            c.command("SET", text, i, "EX", 100)
            c.command("EVAL", "return redis.error_reply(ARGV[1] .. ' of a script')", 0, text)
        c.command("DEBUG", "SLEEP", "0.01")
        c.command("LPUSH", ODD[0], 1)
        c.command("BGSAVE")
        assert c.command("GE\u00a7", ODD[0]) == b"0"


def families(server):
    """What the parser makes of the page: kinds and samples by name."""
    status, kind, text = server.ask("/metrics", Accept=ACCEPTED)
    assert status == 200 and kind.startswith("application/openmetrics-text"), (status, kind)
    return {f.name: f for f in parser.text_string_to_metric_families(text)}


def main():
    if not parser:
        raise harness.Skip("the official parser is missing: install python3-prometheus-client")
    with collector.Collector() as traces:
        server = exporting.Exporting(
            "--appendonly", "yes", "--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lfu",
            "--otel-traces-exporter", "otlp", "--otel-exporter-otlp-endpoint", traces.url,
            "--otel-traces-sampler-arg", "1", "--databases", "3")
        with open(os.path.join(server.dir, "odd.conf"), "w", encoding="utf-8") as f:
            f.write("rename-command GET GE\u00a7\n")
        server.options += ["--redis-conf", f.name]
        with server:
            be_odd(server)
            # requests before the tracer has begun leave none
            harness.wait_for("traces", lambda: server.command("PING") == "PONG" and traces.spans)
            harness.wait_for("an exemplar", lambda: any(
                s.exemplar for s in families(server)["kvstash_command_duration_seconds"].samples))
            found = families(server)
    errors = {s.labels["err"]: s.value for s in found["redis_errors"].samples}
    assert errors["caf\u00e9"] == errors['quote"'] == errors["back\\slash"] == 1, errors
    quantiles = {s.labels.get("quantile") for s in found["redis_latency_percentiles_usec"].samples}
    assert quantiles == {None, "0.0", "0.5", "0.99", "0.999", "0.9999", "1.0"}, quantiles
    assert any(s.exemplar for s in found["kvstash_command_duration_seconds"].samples)
    assert len(found) > 150, len(found)


harness.run(main)
