#!/usr/bin/python3
"""Slow scripts and transactions take turns for their shards, and are seldom undone. BUSY and SCRIPT
KILL concern a request, not one of its runs. scripts/compare draws mixes of such clients."""
import contextlib
import os
import re
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402

ENDLESS = "while true do end"
UNDECLARED = " for i = 1, 12 do redis.call('INCR', KEYS[1] .. ':' .. i) end "
SEARCH = " string.find(string.rep('a', %d), 'a-a-b') "  # one call, whose time is cubic
LONG = "LPOS", "list", "none"
STATS = "INFO", "commandstats"
LASTS = """redis.call('EXISTS', KEYS[1])
    local function now() return redis.call('INFO', 'server'):match('time_usec:(%%d+)') / 1000 end
    local began = now() repeat for i = 1, 1e4 do end until now() > began + %d """  # milliseconds
steps_per_ms = 0


def measure_speed(server):
    global steps_per_ms
    steps, began = 0, server.busy_s()
    while (spent_s := server.busy_s() - began) < 0.2:
        server.command("EVAL", "for i = 1, 5e5 do end", 0)
        steps += 5e5
    steps_per_ms = steps / spent_s / 1000


def work(ms):
    return " for i = 1, %d do end " % (ms * steps_per_ms)


def transaction(key, ms):
    return [("MULTI",), *[("EVAL", work(1), 1, key)] * ms, ("INCR", key), ("EXEC",)]


def have_offload_worker(server):
    if not server.command("EXISTS", "list"):
        server.command("RPUSH", "list", *range(12000))
    workers.have_offload_worker(server, 1, *LONG)


def costs(server):
    """Moves, restarts and microseconds thrown away since the last call."""
    info = server.info("stats")
    assert server.command("CONFIG", "RESETSTAT") == "OK"
    return tuple(int(info["command_" + name]) for name in ("moves", "restarts", "undone_usec"))


@contextlib.contextmanager
def endless_script(server, key):
    """Inside, it holds the key's shard in an offload worker."""
    have_offload_worker(server)
    with server.connect() as c, server.connect() as other:
        number = c.command("CLIENT", "ID")
        c.send("EVAL", ENDLESS, 1, key)
        harness.wait_for("its move", lambda: re.search(
            rb" worker=[1-9]", other.command("CLIENT", "LIST", "ID", number)))
        began = server.busy_s()
        harness.wait_for("it runs", lambda: server.busy_s() > began + 0.05)
        yield
        other.command("CONFIG", "SET", "busy-reply-threshold", 1)  # its reply may be BUSY
        assert other.command("SCRIPT", "KILL") == "OK"
        assert "killed by user" in c.read().text
        harness.wait_for("the end of other scripts, which are busy too now", lambda: other.command(
            "CONFIG", "SET", "busy-reply-threshold", 600000) == "OK")


def scripts_keep_the_shards_that_they_learn(server):
    """The first call reads the clock. Within that millisecond a script needs no restart."""
    script = "redis.call('EXISTS', KEYS[1])" + work(60) + UNDECLARED + "return 1"
    have_offload_worker(server)
    costs(server)
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(server.connect()) for _ in range(4)]
        for i, c in enumerate(clients):
            c.send("EVAL", script, 1, "learns%d" % i)
        assert [c.read() for c in clients] == [1] * 4
    assert server.command("MGET", *("learns%d:12" % i for i in range(4))) == [b"1"] * 4
    moves, restarts, undone_us = costs(server)
    assert 0 < moves <= 4 and 0 < restarts <= 4 * 3 and undone_us > 60000, (moves, restarts)
    assert costs(server) == (0, 0, 0)


def a_transaction_runs_once_after_watch(server):
    have_offload_worker(server)
    costs(server)
    with server.connect() as c:
        for commands in transaction("watched", 40), [("MULTI",), LONG, ("EXEC",)]:
            assert c.pipeline([("WATCH", "watched"), *commands])[-1] is not None
    assert costs(server) == (0, 0, 0)


def a_few_long_calls_run_once(server):
    costs(server)
    calls = "redis.call('INCR', KEYS[1])" + SEARCH % 300
    assert server.command("EVAL", calls * 3 + "return redis.call('INCR', KEYS[1])", 1, "few") == 4
    assert costs(server) == (0, 0, 0)


def many_keys_wait_for_one_round(server):
    """Four transactions overlap in the offload workers, so all shards are never free by chance."""
    def ended(info):
        return int(re.search(rb"cmdstat_exec:calls=(\d+)", info)[1])

    def repeat(key):
        return harness.Beside(server, lambda c, _: c.pipeline(transaction(key, 30)))

    mset = "MSET", *(word for i in range(400) for word in ("page%d" % i, 1))
    with repeat("a"), repeat("b"), repeat("c"), repeat("d"), server.connect() as c:
        harness.wait_for("they run", lambda: server.command("GET", "d"))
        for request in [mset, ("DBSIZE",)] * 4:
            before, _, after = c.pipeline([STATS, request, STATS])
            assert ended(after) - ended(before) <= 12, (request[0], ended(after) - ended(before))


def a_waiting_request_stops_no_other_keys(server):
    """More requests wait for the script than a worker shows."""
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(server.connect()) for _ in range(23)]
        with endless_script(server, "held"):
            for c in clients[3:]:
                c.send("DBSIZE")
            for i, c in enumerate(clients[:3]):  # one may have the script's shard by chance
                c.send("EVAL", work(40) + "return 1", 1, "free%d" % i)
            harness.wait_for("a slow script", lambda: any(map(workers.has_answer, clients[:3])))
            assert not any(map(workers.has_answer, clients[3:]))
        for c in clients:
            c.read()


def short_work_passes_stuck_offload_workers(server):
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(server.connect()) for _ in range(3)]
        with endless_script(server, "held"):
            time.sleep(1.1)  # from then on it counts as stuck
            undone_us = server.info("stats")["command_undone_usec"]
            for i, c in enumerate(clients):
                c.send("EVAL", work(25) + "return 1", 1, "free%d" % i)
            harness.wait_for("a script", lambda: any(map(workers.has_answer, clients)))
            assert server.info("stats")["command_undone_usec"] == undone_us


def kill_spares_scripts_that_are_not_busy(server):
    def call(c, _):
        assert c.command("EVAL", work(40) + "return 1", 0) == 1
        time.sleep(0.02)

    with harness.Beside(server, call):
        for _ in range(5):
            time.sleep(0.05)
            assert server.command("SCRIPT", "KILL").text.startswith("NOTBUSY")


def busy_spares_a_few_undone_runs(server):
    """Only the third run counts. The kill waits for it, although it begins over 2 s later."""
    have_offload_worker(server)
    with harness.settings({"busy-reply-threshold": 3000}, server), server.connect() as c:
        costs(server)
        began = time.monotonic()
        c.send("EVAL", LASTS % 1100 + UNDECLARED.replace("INCR", "GET") + ENDLESS, 1, "busy")
        harness.wait_for("its move", lambda: server.info("stats")["command_moves"] == "1")
        assert server.command("SCRIPT", "KILL") == "OK"
        assert time.monotonic() - began > 2 * 1.1 + 3 - 0.1
        assert "killed by user" in c.read().text


def busy_counts_many_undone_runs(server):
    """Keys are evicted between the runs, and each run alone stays below the threshold."""
    fill = "local v = string.rep('x', 1e5) for i = 1, 100 do redis.call('RPUSH', KEYS[1], v) end"
    with server.connect() as c:
        for i in range(700):
            assert c.command("SET", i, "x" * 100000) == "OK"
        with harness.settings({"busy-reply-threshold": 150}, server):
            c.command("EVAL", LASTS % 100 + fill, 1, "report")
            server.expect_logged("a script has been running for")


def run_in_place(c, *commands):
    """They end a slow transaction. It does not move, so its worker has counted its restarts."""
    *slow, end = transaction("slow", 30)
    assert c.pipeline([("WATCH", "slow"), *slow, *commands, end])[-1] is not None


def served_clients_restart_nothing(server):
    """Each BLMOVE needs another shard. The housekeeper may hold one by chance."""
    with contextlib.ExitStack() as stack:
        c, *consumers = [stack.enter_context(server.connect()) for _ in range(21)]
        for i, consumer in enumerate(consumers):
            consumer.send("BLMOVE", "queue", "taken%d" % i, "LEFT", "LEFT", 0)
        harness.wait_for("they wait", lambda: server.info("clients")["blocked_clients"] == "20")
        costs(server)
        run_in_place(c, ("RPUSH", "queue", *range(20)))
        assert sorted(int(consumer.read()) for consumer in consumers) == list(range(20))
    assert costs(server)[1] <= 1


def links_restart_a_transaction_twice(server):
    """The compaction of each series needs another shard."""
    with server.connect() as c:
        for i in range(20):
            c.pipeline([("TS.CREATE", "raw%d" % i), ("TS.CREATE", "sum%d" % i),
                        ("TS.CREATERULE", "raw%d" % i, "sum%d" % i, "AGGREGATION", "sum", 10)])
        adds = [("TS.ADD", "raw%d" % i, at, 1) for i in range(20) for at in (1, 11)]
        costs(server)
        run_in_place(c, *adds)
        assert 0 < costs(server)[1] <= 2
        assert all(c.command("TS.GET", "sum%d" % i)[0] == 0 for i in range(20))


def short_work_takes_only_the_shards_that_it_needs(server):
    """SORT learns of eight keys at once. A few clients may need the script's shard by chance."""
    def transaction_of(key):
        return ("MULTI",), ("SORT", key, "BY", "weight*"), ("EXEC",)

    def script_of(key):
        return ("EVAL", "return redis.call('SORT', KEYS[1], 'BY', 'weight*')", 1, key),

    for i in range(10):
        server.command("RPUSH", "ids%d" % i, *range(8 * i, 8 * i + 8))
    for request_of in transaction_of, script_of:
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(server.connect()) for _ in range(10)]
            with endless_script(server, "held"):
                for i, c in enumerate(clients):
                    *first, last = request_of("ids%d" % i)
                    for command in first:
                        c.command(*command)
                    c.send(*last)
                harness.wait_for("a sort", lambda: any(map(workers.has_answer, clients)))
            assert all(isinstance(c.read(), list) for c in clients)


def kill_outlasts_a_long_call(server):
    """After the call, the script would move or restart."""
    for after in ENDLESS, "for i = 1, 12 do redis.call('GET', i) end " + ENDLESS:
        with harness.settings({"busy-reply-threshold": 20}, server):
            c, other = server.connect_all()
            with c, other:
                c.send("EVAL", work(3) + SEARCH % 500 + after, 1, "kill")
                harness.wait_for("OK", lambda: other.command("SCRIPT", "KILL") == "OK")
                assert "killed by user" in c.read().text


def kill_outlasts_a_restart_of_the_transaction(server):
    """The last script makes all run again. The one kill holds for its own script, and no other."""
    have_offload_worker(server)
    with harness.settings({"busy-reply-threshold": 1000}, server), server.connect() as c:
        c.pipeline([("MULTI",), ("EVAL", work(1) + "return 1", 1, "kill"),
                    ("EVAL", ENDLESS, 1, "kill"), ("EVAL", UNDECLARED + "return 3", 1, "kill")])
        since = len(server.read_log())
        c.send("EXEC")
        server.expect_logged("a script has been running for", since)
        assert server.command("SCRIPT", "KILL") == "OK"
        first, killed, last = c.read()
        assert (first, last) == (1, 3) and "killed by user" in killed.text
    assert server.command("GET", "kill:12") == b"1"


def kill_works_without_a_threshold(server):
    with harness.settings({"busy-reply-threshold": 0}, server), server.connect() as c:
        c.send("EVAL", ENDLESS, 0)
        harness.wait_for("OK", lambda: server.command("SCRIPT", "KILL") == "OK")
        assert "killed by user" in c.read().text


def main():
    options = "--busy-reply-threshold", 600000, "--worker-timeout", 600000
    with harness.Kvstash(*options, workers=1) as server:
        measure_speed(server)
        for case in (scripts_keep_the_shards_that_they_learn, a_transaction_runs_once_after_watch,
                     a_few_long_calls_run_once, many_keys_wait_for_one_round,
                     a_waiting_request_stops_no_other_keys, kill_spares_scripts_that_are_not_busy,
                     busy_spares_a_few_undone_runs, served_clients_restart_nothing,
                     links_restart_a_transaction_twice,
                     short_work_takes_only_the_shards_that_it_needs,
                     kill_outlasts_a_restart_of_the_transaction, kill_works_without_a_threshold):
            harness.case(case, server)
    with harness.Kvstash(*options, "--offload-workers", 1, workers=1) as server:
        harness.case(short_work_passes_stuck_offload_workers, server)
    with harness.Kvstash(*options, workers=2) as server:
        harness.case(kill_outlasts_a_long_call, server)
    with harness.Kvstash("--maxmemory-policy", "allkeys-lru", region_size=64 << 20) as server:
        harness.case(busy_counts_many_undone_runs, server)


harness.run(main)
