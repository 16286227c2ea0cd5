#!/usr/bin/python3
"""test_metrics.py - what Prometheus reads: both forms of the text, the same numbers as INFO,
counters that never go back whoever dies, and /health and /ready, which tell why not."""
import contextlib
import http.client
import os
import re
import select
import shutil
import signal
import socket
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import exporting  # noqa: E402
import harness  # noqa: E402

OPEN = "application/openmetrics-text"
KINDS = "worker0", "exporter", "worker1", "housekeeper", "persister", "replicator"
SLOWEST_S = 10  # a second where nothing else runs; others may have the processors for long

# Numbers that stand still while nobody does anything, and what INFO calls them.
AS_INFO = {
    "redis_connected_clients": "connected_clients",
    "redis_max_clients": "maxclients",
    "redis_process_id": "process_id",
    "redis_memory_max_bytes": "maxmemory_effective",
    "redis_config_maxmemory": "maxmemory",
    "redis_total_system_memory_bytes": "total_system_memory",
    "redis_rdb_changes_since_last_save": "rdb_changes_since_last_save",
    "redis_rdb_last_save_timestamp_seconds": "rdb_last_save_time",
    "redis_keyspace_hits_total": "keyspace_hits",
    "redis_keyspace_misses_total": "keyspace_misses",
    "redis_expired_keys_total": "expired_keys",
    "redis_evicted_keys_total": "evicted_keys",
    "redis_rejected_connections_total": "rejected_connections",
    "redis_total_error_replies": "total_error_replies",
    "redis_connected_slaves": "connected_slaves",
}


def check_histograms(values, kinds):
    """Steps ascend, and the last is the count."""
    seen = 0
    for name in (n for n, kind in kinds.items() if kind == "histogram"):
        for labels in [labels for n, labels in values if n == name + "_count"]:
            steps = [(float(at[-1][1]), v) for (n, at), v in values.items()
                     if n == name + "_bucket" and at[:-1] == labels]
            assert steps == sorted(steps), (name, labels)
            assert [v for _, v in steps] == sorted(v for _, v in steps), (name, labels)
            assert steps[-1] == (float("inf"), values[name + "_count", labels]), (name, labels)
            seen += 1
    assert seen > 0


def forms(server):
    """Prometheus's own form, and OpenMetrics for who accepts it."""
    status, kind, text = server.ask("/metrics")
    assert (status, kind) == (200, "text/plain; version=0.0.4; charset=utf-8")
    values, kinds = exporting.read_text(text, False)
    check_histograms(values, kinds)
    accepted = OPEN + ";version=1.0.0,text/plain;version=0.0.4;q=0.5"
    status, kind, text = server.ask("/metrics", Accept=accepted)
    assert (status, kind) == (200, OPEN + "; version=1.0.0; charset=utf-8")
    opened = exporting.read_text(text, True)
    check_histograms(*opened)
    names = {name for name, _ in values}
    assert names == {name for name, _ in opened[0]}, "a sample's name depends on the form"
    promtool = shutil.which("promtool")
    if promtool:  # 3: it knows better names than redis_exporter's
        done = subprocess.run([promtool, "check", "metrics"], input=server.ask("/metrics")[2],
                              text=True, capture_output=True, timeout=harness.REPLY_S, check=False)
        assert done.returncode in (0, 3), done.stderr
    else:
        print("skipped: Prometheus's own check of the metrics, because promtool is missing")


def numbers(server):
    """The same as INFO's."""
    with server.connect() as c:
        for i in range(10):
            c.command("SET", "key%d" % i, i, "EX", 1000)
        c.command("GET", "key1")
        c.command("GET", "nothing")
        c.command("LPUSH", "key1", 1)
        c.command("EVAL", r"return redis.error_reply('A\"\\B of a script')", 0)
        c.command("SELECT", 3)
        c.command("SET", "elsewhere", 1)
        harness.wait_for("the clients of the start have gone",
                         lambda: b"connected_clients:1\r" in c.command("INFO", "clients"))
        lines = c.command("INFO", "everything").decode().split("\r\n")
        info = dict(line.split(":", 1) for line in lines if ":" in line)
        values, _ = server.metrics()
    for name, field in AS_INFO.items():
        assert values[name, ()] == float(info[field]), (name, values[name, ()], field, info[field])
    assert values["redis_up", ()] == 1
    for database in ("db0", "db3"):
        keys, expires = re.match("keys=([0-9]+),expires=([0-9]+)", info[database]).groups()
        assert values["redis_db_keys", (("db", database),)] == int(keys)
        assert values["redis_db_keys_expiring", (("db", database),)] == int(expires)
    calls = int(re.match("calls=([0-9]+)", info["cmdstat_set"]).group(1))
    assert values["redis_commands_total", (("cmd", "set"),)] == calls == 11
    assert values["redis_commands_duration_seconds_total", (("cmd", "set"),)] > 0
    assert values["redis_errors_total", (("err", "WRONGTYPE"),)] == 1
    assert values["redis_errors_total", (("err", r"A\"\\B"),)] == 1
    shards = [v for (name, _), v in values.items() if name == "kvstash_shard_keys"]
    assert len(shards) == int(info["shards"]) and sum(shards) == 11


def pages(server):
    """What is no page, and what is no question."""
    well = 200, "text/plain; charset=utf-8", "ok\n"
    assert server.ask("/health") == well == server.ask("/ready")
    assert server.ask("/metrics", "HEAD")[::2] == (200, "")
    assert server.ask("/metric")[0] == 404
    assert server.ask("/metrics", "POST")[0] == 405
    place = server.command("CONFIG", "GET", "prometheus-listen")[1]
    assert place == b"127.0.0.1:%d" % server.metrics_port


def totals(values, kinds):
    """All that may only grow."""
    grows = {n for n, kind in kinds.items() if kind == "counter"}
    histograms = [n for n, kind in kinds.items() if kind == "histogram"]
    grows |= {n + part for n in histograms for part in exporting.PARTS}
    return {key: v for key, v in values.items() if key[0] in grows}


def deaths(server):
    """Whoever dies in the midst of a scrape: there is an answer at once, and no total is smaller
    than before."""
    took, last = [], {}

    def scrape(_connection, _turn):
        begun = time.monotonic()
        while True:
            try:
                now = totals(*server.metrics())
                break
            except (OSError, http.client.HTTPException):
                pass  # the exporter died with the question; the next one answers
        took.append(time.monotonic() - begun)
        lost = {key: (v, now.get(key)) for key, v in last.items() if now.get(key, -1) < v}
        assert not lost, lost
        last.update(now)

    with harness.Beside(server, scrape):
        for kind in KINDS * 2:
            with server.connect() as c:
                c.pipeline([("SET", "key%d" % i, i) for i in range(100)])
            pid = server.process_id(kind)
            os.kill(pid, signal.SIGKILL)
            harness.wait_for("a new " + kind,
                             lambda k=kind, dead=pid: server.process_id(k) not in (0, dead))
    took.sort()
    print("%d scrapes while %d processes died: median %.0f ms, slowest %.0f ms" %
          (len(took), 2 * len(KINDS), 1e3 * took[len(took) // 2], 1e3 * took[-1]))
    assert took[len(took) // 2] < 1 and took[-1] < SLOWEST_S, took
    values, _ = server.metrics()
    restarts = {at[0][1]: v for (name, at), v in values.items()
                if name == "kvstash_process_restarts_total"}
    assert restarts == {"worker": 2, "exporter": 2, "housekeeper": 2, "persister": 2,
                        "replicator": 2}, restarts


def ends(server):
    """While the last save runs the server is alive, but nobody is to be sent there."""
    with server.connect() as c:
        c.pipeline([("SET", "key%d" % i, i) for i in range(2000)])
        c.command("CONFIG", "SET", "rdb-key-save-delay", 10000)
        c.send("SHUTDOWN", "SAVE")
        why = 503, "the server is shutting down\n"
        harness.wait_for("not ready", lambda: server.ask("/ready")[::2] == why)
        assert server.ask("/health")[0] == 200
        assert server.command("SHUTDOWN", "ABORT") == "OK"
        harness.wait_for("ready again", lambda: server.ask("/ready")[0] == 200)
        server.command("CONFIG", "SET", "rdb-key-save-delay", 0)


def slow_clients(server):
    """Who sends a byte now and then keeps nobody out."""
    with contextlib.ExitStack() as stack:
        place = "127.0.0.1", server.metrics_port
        slow = [stack.enter_context(socket.create_connection(place)) for _ in range(32)]
        end = time.monotonic() + 30
        for s in slow:
            s.sendall(b"GET / HTTP/1.1\r\nx: ")
        while any(still_open(s) for s in slow):
            assert time.monotonic() < end, "they are still served"
            time.sleep(0.5)
        assert server.ask("/health")[0] == 200


def still_open(s):
    try:
        s.sendall(b"x")
        return not select.select([s], [], [], 0)[0]
    except OSError:
        return False


def bad_places():
    """What is no place to listen on stops the start."""
    for place in ("0", "70000", "x", "127.0.0.1:", ":", "::1:9121", "[::1]9121", "a:9121x"):
        command = [harness.KVSTASH, "--dir", "/nonexistent", "--prometheus-listen", place]
        done = subprocess.run(command, capture_output=True, text=True, timeout=harness.START_S,
                              check=False)
        assert done.returncode != 0 and "prometheus-listen" in done.stdout + done.stderr, done


def warns():
    """A start says when others could read everything, or nothing."""
    command = [harness.KVSTASH, "-t", "--prometheus-listen", "0.0.0.0:9121"]
    for more, text in ((["--protected-mode", "no"], "reach 0.0.0.0:9121 can read metrics"),
                       ([], "metrics are shown to this machine only"),
                       (["--requirepass", "word"], "")):
        done = subprocess.run(command + more, capture_output=True, text=True, check=True)
        said = done.stdout + done.stderr
        assert text in said and (text or "metrics" not in said), (more, said)


def main():
    bad_places()
    warns()
    with exporting.Exporting("--appendonly", "yes") as server:
        numbers(server)
        forms(server)
        pages(server)
        deaths(server)
        slow_clients(server)
        ends(server)


harness.run(main)
