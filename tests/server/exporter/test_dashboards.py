#!/usr/bin/python3
"""test_dashboards.py - Debian's Prometheus scrapes a server under load, its replica and their
sentinel: every query of the dashboards and every alert gives what it is to; and each metric of
redis_exporter is there too, with the same value."""
import contextlib
import glob
import json
import os
import re
import shutil
import subprocess
import sys
import time
import types
import urllib.parse
import urllib.request

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import exporting  # noqa: E402
import harness  # noqa: E402
import sentinels  # noqa: E402

FOLDER = os.path.join(harness.TOP, "packaging", "dashboards")
RULES = [os.path.join(FOLDER, "prometheus", name + ".rules.yml")
         for name in ("kvstash", "kvstash-sentinel")]
CONFIG = """
global: {scrape_interval: 250ms, scrape_timeout: 250ms, evaluation_interval: 250ms}
rule_files: [%s, %s]
scrape_configs:
  - {job_name: kvstash, static_configs: [{targets: ["127.0.0.1:%d", "127.0.0.1:%d"]}]}
  - {job_name: kvstash-sentinel, static_configs: [{targets: ["127.0.0.1:%d"]}]}
"""
# What dashboards know only when it is drawn.
VARIABLES = {"$__rate_interval": "3s", "$instance": ".*", "$group": ".*"}

# Of redis_exporter itself, and what changes while it is asked: by name.
ITS_OWN = re.compile("redis_(exporter|target|last_key_groups)_")
MOVES = re.compile(
    "redis_(cpu|memory_used|allocator|mem_|uptime|net_|total_(reads|writes)|commands_|start_time|"
    "connect|latency_percentiles|slowlog|last_slow|db_avg_ttl|client_recent|aof_pending)")


def queries():
    """Of each panel of each dashboard."""
    found = []
    for path in sorted(glob.glob(os.path.join(FOLDER, "grafana", "dashboards", "*.json"))):
        with open(path, encoding="utf-8") as f:
            board = json.load(f)
        assert len({p["id"] for p in board["panels"]}) == len(board["panels"]), path
        for panel in board["panels"]:
            for target in panel["targets"]:
                found.append((board["title"], panel["title"], target["expr"]))
    assert len(found) >= 50, found
    return found


@contextlib.contextmanager
def running(command, directory):
    """A program beside the server, with its output in a file."""
    with open(os.path.join(directory, os.path.basename(command[0]) + ".log"), "wb") as log:
        process = subprocess.Popen(command, cwd=directory, stdout=log, stderr=log)
    try:
        yield
    finally:
        process.kill()
        process.wait()


def fetch(port, path):
    address = "http://127.0.0.1:%d%s" % (port, path)
    with urllib.request.urlopen(address, timeout=harness.REPLY_S) as r:
        return r.read().decode()


def answers(port, path="/-/ready"):
    try:
        return bool(fetch(port, path))
    except OSError:
        return False


def ask(port, query):
    for name, value in VARIABLES.items():
        query = query.replace(name, value)
    text = fetch(port, "/api/v1/query?" + urllib.parse.urlencode({"query": query}))
    return [r for r in json.loads(text)["data"]["result"] if r["value"][1] != "NaN"]


def work(connection, turn):
    """Some of everything that is counted."""
    key = "key%d" % (turn % 1000)
    connection.pipeline([("SET", key, turn, "EX", 1000), ("GET", "key%d" % turn),
                         ("LPUSH", key, 1), ("HSET", "hash", turn % 100, turn)])


@contextlib.contextmanager
def watched(server):
    """By a sentinel, whose metrics are on this port; then the servers belong to nobody again."""
    port = harness.free_port()
    primary = types.SimpleNamespace(address="127.0.0.1", port=server.port)
    sentinel = sentinels.Sentinel(primary, own=True, more=["prometheus-listen %d" % port])
    try:
        harness.wait_for("the sentinel can work", lambda: answers(port, "/ready"))
        yield port
        assert sentinel.command("SENTINEL", "REMOVE", sentinels.NAME) == "OK"
    finally:
        sentinel.end()


def dashboards(server, replica, watcher):
    config, port = os.path.join(server.dir, "prometheus.yml"), harness.free_port()
    with open(config, "w", encoding="ascii") as f:
        f.write(CONFIG % (*RULES, server.metrics_port, replica.metrics_port, watcher))
    command = ["prometheus", "--config.file=" + config, "--web.listen-address=127.0.0.1:%d" % port,
               "--storage.tsdb.path=" + os.path.join(server.dir, "prometheus")]
    with harness.Beside(server, work), running(command, server.dir):
        harness.wait_for("Prometheus", lambda: answers(port))
        missing = queries()
        harness.wait_for("scrapes", lambda: ask(port, "count_over_time(redis_up[1m]) > 8"))

        def all_give_data():
            missing[:] = [q for q in missing if not ask(port, q[2])]
            return not missing
        try:
            harness.wait_for("data", all_give_data)
        except AssertionError:
            raise AssertionError("without data: %r" % missing) from None
        groups = json.loads(fetch(port, "/api/v1/rules"))["data"]["groups"]
        alerts = [rule for group in groups for rule in group["rules"]]
        assert len(groups) == 2 and {a["health"] for a in alerts} == {"ok"}, alerts
        assert ask(port, "avg_over_time(up[1m]) > 0.5"), "most scrapes fail"


def rules():
    """The rules by themselves: who is woken when, and who is not."""
    tests = [path.replace(".yml", ".test.yml") for path in RULES]
    for command in (["check", "rules", *RULES], ["test", "rules", *tests]):
        done = subprocess.run(["promtool", *command], text=True, capture_output=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr


def mounted():
    """What the compose file gives its containers is there."""
    with open(os.path.join(FOLDER, "compose.yaml"), encoding="utf-8") as f:
        paths = re.findall(r"- \.\./dashboards/([^:]+):", f.read())
    assert len(paths) >= 4
    for path in paths:
        assert os.path.exists(os.path.join(FOLDER, path)), path


def differences(server, port):
    """What redis_exporter tells and we do not, or otherwise: (its value, ours)."""
    theirs, _ = exporting.read_text(fetch(port, "/metrics"), False)
    ours, _ = server.metrics()
    assert len(theirs) > 150
    wrong = {}
    for (name, labels), value in theirs.items():
        mine = ours.get((name, labels))
        same = mine is not None and (MOVES.match(name) or abs(mine - value) <= 1e-6 * abs(value))
        if not same and not ITS_OWN.match(name):
            wrong[name, labels] = value, mine
    return wrong


def same_as_redis_exporter(server):
    port = harness.free_port()
    command = ["prometheus-redis-exporter", "-redis.addr", "redis://127.0.0.1:%d" % server.port,
               "-web.listen-address", "127.0.0.1:%d" % port, "-redis-only-metrics",
               "-include-system-metrics"]
    with running(command, server.dir):
        harness.wait_for("redis_exporter", lambda: answers(port, "/health"))
        end = time.monotonic() + harness.WAIT_S
        while wrong := differences(server, port):  # a number may change between the two readings
            assert time.monotonic() < end, "redis_exporter's value, ours: %r" % wrong


def main():
    for program in ("prometheus", "promtool", "prometheus-redis-exporter"):
        if not shutil.which(program):
            raise harness.Skip("%s is not installed" % program)
    rules()
    mounted()
    with exporting.Exporting("--appendonly", "yes") as server, exporting.Exporting() as replica:
        replica.command("REPLICAOF", "127.0.0.1", server.port)
        harness.wait_for("the link", lambda: replica.metrics()[0].get(
            ("redis_master_link_up", (("master_host", "127.0.0.1"),
                                      ("master_port", str(server.port))))) == 1)
        with watched(server) as watcher:
            dashboards(server, replica, watcher)
        for threshold in 1, 0:
            server.command("CONFIG", "SET", "latency-monitor-threshold", threshold)
            server.command("DEBUG", "SLEEP", "0.01")
        assert server.metrics()[0]["redis_latency_spike_duration_seconds",
                                   (("event_name", "command"),)] >= 0.01
        for one in server, replica:  # without it, ours is the automatic limit
            assert one.command("CONFIG", "SET", "maxmemory", "200mb") == "OK"
        same_as_redis_exporter(server)
        same_as_redis_exporter(replica)


harness.run(main)
