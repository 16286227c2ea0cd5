#!/usr/bin/python3
"""Each row of tbl_waits.h can be provoked, and then accounts for most of a client's delay. INFO,
the metrics and the manual have the same rows."""
import contextlib
import itertools
import os
import random
import re
import select
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster_agent  # noqa: E402
import exporting  # noqa: E402
import harness  # noqa: E402
import managed  # noqa: E402
import workers  # noqa: E402

MB = 1 << 20
NOISE = random.Random(0).randbytes(8 * MB)
SET = [("SET", "key", "value")]
ENDLESS = "redis.call('GET', KEYS[1]) while true do end"
SLOW = "for i = 1, 2e7 do end"


def read(path):
    with open(os.path.join(harness.TOP, path), encoding="utf-8") as f:
        return f.read()


ROWS = re.findall(r'^WAIT\(\w+, "(\w+)", (\d+),\s+"(.*)"\)',
                  read("runtime/server/tbl_waits.h"), re.M)


def waits(asker):
    """{event: (count, seconds)}"""
    text = asker.command("INFO", "waits").decode()
    return {name: (int(count), int(usec) / 1e6)
            for name, count, usec in re.findall(r"wait_(\w+):count=(\d+),usec=(\d+)", text)}


def provoke(event, asker, client, pipelines, least_s=0.2):
    """The client sends one pipeline after the other, until the event has at least `least_s` and
    most of the time of one. That one may still be waiting when this returns."""
    deadline = time.monotonic() + harness.WAIT_S
    for pipeline in pipelines:
        asked = time.monotonic()
        count, seconds = waits(asker)[event]
        sent = time.monotonic()
        client.send_raw(b"".join(harness.encode(*request) for request in pipeline))
        is_answered = False
        while not is_answered:
            is_answered = bool(select.select([client.sock], [], [], 0.05)[0])
            for _ in pipeline if is_answered else ():
                client.read()
            delay = time.monotonic() - sent
            now = waits(asker)
            waited = now[event][1] - seconds
            assert waited <= time.monotonic() - asked + 0.001, "%s: counted twice" % event
            if waited >= max(least_s, delay / 2):
                assert 1 <= now[event][0] - count <= len(pipeline), (count, now[event])
                return
            assert time.monotonic() < deadline, "%s was not provoked: %s" % (event, now)
    raise AssertionError("%s was not provoked: %s" % (event, waits(asker)))


def always(pipeline):
    return itertools.repeat(pipeline)


def new_keys(size, count):
    return ([("SET", n, NOISE[:size])] for n in range(count))


def fill(c, count, size):
    for at in range(0, count, 500):
        keys = range(at, min(at + 500, count))
        assert set(c.pipeline([("SET", n, NOISE[:size]) for n in keys])) == {"OK"}


@contextlib.contextmanager
def serving(*options, **more):
    """A server with one worker, a client that asks INFO, and one that is to wait."""
    with harness.Kvstash(*options, workers=1, **more) as server:
        with server.connect() as asker, server.connect() as client:
            yield server, asker, client


def pid_of(server, process):
    def line():
        return server.info("processes").get(process, "")

    harness.wait_for(process, lambda: "state=up" in line())
    return int(re.search(r"pid=(\d+)", line())[1])


@contextlib.contextmanager
def stopped(server, process):
    pid = pid_of(server, process)
    stop = harness.stop_at_rest if process.startswith("worker") else harness.suspend
    stop(pid)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


@contextlib.contextmanager
def slow_saves(asker):
    assert asker.command("CONFIG", "SET", "rdb-key-save-delay", 50000) == "OK"
    yield
    assert asker.command("CONFIG", "SET", "rdb-key-save-delay", 0) == "OK"


def begin_save(server):
    server.command("BGSAVE")
    harness.wait_for("the snapshot point",
                     lambda: server.info("persistence")["current_save_keys_total"] != "0")


def start_script(server, runner):
    """A script that turns out to be slow lets older requests go first, and waits for the lock
    itself. This returns after that moment, which depends on the script's processor time."""
    pid = pid_of(server, "worker1")
    before_s = harness.busy_s([pid])
    runner.send("EVAL", ENDLESS, 1, "key")
    harness.wait_for("the script is slow", lambda: harness.busy_s([pid]) - before_s > 0.2)


def kill_script(asker, runner):
    asker.command("CONFIG", "SET", "busy-reply-threshold", 1)  # it may get BUSY by its own effect
    harness.wait_for("SCRIPT KILL", lambda: asker.command("SCRIPT", "KILL") == "OK")
    assert "killed" in runner.read().text


# ---- one case for each row ----


def lock():
    with harness.Kvstash("--offload-workers", 0, "--busy-reply-threshold", 0) as server:
        client, runner = server.connect_all()
        with client, runner, workers.connect_to(server, 0) as asker:
            start_script(server, runner)
            provoke("lock", asker, client, always(SET))
            kill_script(asker, runner)


def offload():
    options = "--offload-workers", 1, "--busy-reply-threshold", 0
    with serving(*options) as (server, asker, client), server.connect() as runner:
        workers.have_offload_worker(server, 1, "EVAL", SLOW, 0)
        moves = server.info("everything")["command_moves"]
        runner.send("EVAL", ENDLESS, 1, "key")
        harness.wait_for("it moves", lambda: server.info("everything")["command_moves"] != moves)
        provoke("offload", asker, client, always([("EVAL", SLOW, 0)]))
        client.close()
        kill_script(asker, runner)


def command():
    with serving() as (_, asker, client), slow_saves(asker):
        fill(asker, 5000, 10)
        provoke("command", asker, client, [[("SAVE",)]])


def output():
    """The delay is the client's own, so only the count tells."""
    with serving() as (_, asker, client):
        assert asker.command("SET", "key", NOISE[:MB]) == "OK"
        client.send_raw(harness.encode("GET", "key") * 50)
        harness.wait_for("it is counted", lambda: waits(asker)["output"][0] > 0)


def mailbox():
    with harness.Kvstash() as server:
        client, subscriber = server.connect_all()
        with client, subscriber, workers.connect_to(server, 0) as asker:
            subscriber.command("SUBSCRIBE", "channel")
            with stopped(server, "worker1"):
                provoke("mailbox", asker, client, always([("PUBLISH", "channel", NOISE[:60000])]))


def indexer():
    text = " ".join("word%d" % n for n in range(300))
    with serving("--shards", 1) as (_, asker, client):
        assert asker.command("FT.CREATE", "index", "SCHEMA", "text", "TEXT") == "OK"
        copies = "for i = 1, 1000 do redis.call('HSET', i, 'text', ARGV[1]) end"
        pipeline = [("EVAL", copies, 0, text)] + [("HSET", "last", "text", "word")] * 20
        provoke("indexer", asker, client, always(pipeline), 0.002)


def eviction():
    def large_writes():
        while True:
            asker.command("FLUSHALL")
            fill(asker, 16000, 1000)
            yield [("SET", "large", NOISE[:4 * MB])]

    options = "--maxmemory", "16mb", "--maxmemory-policy", "allkeys-lru"
    with serving(*options, "--maxmemory-eviction-tenacity", 0) as (_, asker, client):
        provoke("eviction", asker, client, large_writes(), 0.002)


def defrag():
    def writes_into_holes():
        while True:
            asker.pipeline([("CONFIG", "SET", "maxmemory", 0), ("FLUSHALL",)])
            fill(asker, 16000, 4000)
            asker.command("DEL", *(n for n in range(16000) if n % 3))
            asker.command("CONFIG", "SET", "maxmemory", "36mb")
            yield from ([("SET", "new%d" % n, NOISE[:200000])] for n in range(30))

    with serving() as (_, asker, client):
        provoke("defrag", asker, client, writes_into_holes(), 0.002)


def compression():
    with serving("--cold-compression", "yes") as (server, asker, client):
        fill(asker, 2000, 4000)
        with stopped(server, "cooler"):
            assert asker.command("CONFIG", "SET", "maxmemory", "4mb") == "OK"
            provoke("compression", asker, client, [SET])


def region():
    """The old versions of a slow snapshot fill it."""
    with serving(*harness.WHOLE_REGION, region_size=32 * MB) as (server, asker, client), \
            slow_saves(asker):
        fill(asker, 2500, 5000)
        begin_save(server)
        provoke("region", asker, client, new_keys(5000, 2500))


def allocation():
    with serving() as (server, asker, client), stopped(server, "housekeeper"):
        provoke("allocation", asker, client, new_keys(MB, 400))


def snapshot():
    options = "--maxmemory", "32mb", "--maxmemory-policy", "allkeys-lru"
    with serving(*options) as (server, asker, client), slow_saves(asker):
        fill(asker, 6000, 6000)
        begin_save(server)
        provoke("snapshot", asker, client, new_keys(MB // 2, 400))


def log():
    with serving("--appendonly", "yes") as (server, asker, client):
        with stopped(server, "persister"):
            provoke("log", asker, client, always([("SET", "key", NOISE[:4000])]))


def fsync():
    with serving("--appendonly", "yes", "--appendfsync", "always") as (server, asker, client):
        with stopped(server, "persister"):
            provoke("fsync", asker, client, [SET])


def loading():
    def reads_during_reloads():
        while True:
            reloader.send("DEBUG", "RELOAD")
            while not workers.has_answer(reloader):
                yield [("GET", "key")]
            assert reloader.read() == "OK"

    with serving("--key-load-delay", 2000) as (server, asker, client), server.connect() as reloader:
        fill(asker, 100, 10)
        provoke("loading", asker, client, reads_during_reloads(), 0.002)
        assert reloader.read() == "OK"


def backpressure():
    def read_slowly(*_):
        time.sleep(0.02)
        if workers.has_answer(link):
            link.sock.recv(MB // 8)

    options = "--repl-backpressure", "yes", "--client-output-buffer-limit", "replica 8mb 0 0"
    with serving(*options, "--repl-diskless-sync-delay", 0) as (server, asker, client):
        with server.connect() as link:
            link.send("PSYNC", "?", -1)
            with harness.Beside(server, read_slowly):
                harness.wait_for("the stream", lambda: "online" in server.info().get("slave0", ""))
                provoke("backpressure", asker, client,
                        always([("SET", "key", NOISE[:MB // 4])]), 0.002)


def quorum():
    with serving() as (server, asker, client):
        with harness.Kvstash("--replicaof", "127.0.0.1", server.port, workers=1) as replica:
            assert client.pipeline([*SET, ("WAIT", 1, 0), ("CLIENT", "WRITE-QUORUM", 2)])[2] == "OK"
            with stopped(replica, "replicator"):
                provoke("quorum", asker, client, [SET])


def failover():
    """The node has become a primary, and its agent has not brought a new map yet."""
    def writes_after_promotions():
        for token in itertools.count(1):
            managed.order(node.server, token, "HOLD")
            managed.order(node.server, token, "LEAD")
            managed.lease(node.server, token)
            yield SET

    with cluster_agent.started(1, workers=1) as cluster:
        node = cluster.nodes[0]
        cluster.deal(node)
        cluster.tell()
        with node.server.connect() as asker, node.server.connect() as client:
            provoke("failover", asker, client, writes_after_promotions())


def slot_move():
    with cluster_agent.started(2, workers=1) as cluster:
        one, two = cluster.nodes
        cluster.deal(one)
        cluster.tell()
        slot = cluster_agent.key_slot("key")
        with one.server.connect() as asker, one.server.connect() as client:
            assert asker.command("KVSTASH", "RELEASE", slot, two.id) == 0
            provoke("slot_move", asker, client, [SET])
            assert asker.command("KVSTASH", "KEEP", slot) == "OK"


def pause():
    """Also: requests that run at once count nowhere, and the metrics say what INFO says."""
    with exporting.Exporting(workers=1) as server:
        with server.connect() as asker, server.connect() as client:
            assert asker.command("CLIENT", "PAUSE", 10**6, "WRITE") == "OK"
            provoke("pause", asker, client, [SET])
            assert asker.command("CLIENT", "UNPAUSE") == "OK" == client.read()
            told = waits(asker)
            assert list(told) == [row[0] for row in ROWS]
            text = server.ask("/metrics")[2]
            for name, (count, seconds) in told.items():
                values = re.findall(r'^kvstash_wait\w+{event="%s"} (.*)' % name, text, re.M)
                assert float(values[0]) == count and abs(float(values[1]) - seconds) < 1e-5, name
            assert asker.command("CONFIG", "RESETSTAT") == "OK"
            client.pipeline([("PING",)] * 100)  # a GET might meet the housekeeper's lock
            assert set(waits(asker).values()) == {(0, 0)}


def shutdown():
    with serving(check=False) as (server, asker, client), server.connect() as operator:
        fill(asker, 5000, 10)
        with slow_saves(asker):
            operator.send("SHUTDOWN", "SAVE")
            provoke("shutdown", asker, client, always(SET))
        server.wait_end()


def manual_has_the_rows():
    def limit(ms):
        return "" if ms == 0 else "%d s " % (ms // 1000) if ms % 1000 == 0 else "%d ms " % ms

    table = "".join("| `%s` | %s| %s |\n" % (name, limit(int(ms)), sentence)
                    for name, ms, sentence in ROWS)
    assert "|\n" + table + "\n" in read("docs/troubleshooting.md"), "it should have:\n" + table


def main():
    harness.case(manual_has_the_rows)
    for name in sys.argv[1:] or [row[0] for row in ROWS]:
        harness.case(globals()[name])


harness.run(main)
