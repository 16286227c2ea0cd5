#!/usr/bin/python3
"""The parameter change-stream: its rules, what gets an entry, and what a replica receives.

tests/proofs/persist/test_change_stream.py has kills, restarts, failovers and a full region.
"""
import contextlib
import json
import os
import re
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import changes  # noqa: E402
import exporting  # noqa: E402
import harness  # noqa: E402
import replica_pair  # noqa: E402
from changes import entries, events  # noqa: E402

ALL = "log 0 * Av 100000"


def set_rules(c, rules):
    assert c.command("CONFIG", "SET", "change-stream", rules) == "OK"


def must(c, *commands):
    replies = c.pipeline([words.split() if isinstance(words, str) else words for words in commands])
    assert not any(isinstance(reply, harness.Error) for reply in replies), replies
    return replies


def wait_for_event(c, event):
    harness.wait_for(event, lambda: event in events(c, "log"))
    return next(e for e in entries(c, "log") if "%(event)s %(key)s" % e == event)


def wrong_rules_change_nothing(_, c):
    set_rules(c, "log 0 a* $ 10 log 0 a* $ 10")
    must(c, "SET taken 1")
    for rules, cause in {
        "log 0 * A": "five words",
        "log x * A 10": "DB must be",
        "log 16 * A 10": "no database 16",
        "log 0 * AK 10": "CLASSES must be",
        "log 0 * v 10": "CLASSES must be",
        "log 0 it's A 10": "PATTERN must",
        "l\0g 0 * A 10": "STREAM must be",
        "log 0 * A 0": "MAXLEN must be",
        "log 0 * A 10 taken 0 * A 10": "taken in database 0 is not a stream",
        " ".join("log 0 %d A 10" % i for i in range(9)): "at most 8 rules",
        "log 0 %s A 10 log 0 %s A 10" % ("a" * 510, "b" * 510): "",
    }.items():
        reply = c.command("CONFIG", "SET", "change-stream", rules)
        assert isinstance(reply, harness.Error) and cause in reply.text, (rules, reply)
        assert c.command("CONFIG", "GET", "change-stream")[1] == b"log 0 a* $ 10"
    must(c, "SET a 1")
    set_rules(c, "")
    must(c, "SET a 2")
    assert events(c, "log") == ["set a"]


def rules_select_events(_, c):
    set_rules(c, "log 0 a* $ 100 log 0 *z g$ 100 lists 0 * l 100 log 1 * A 100")
    must(c, "SET az 1 PX 100000", "SET b 1", "SET a 1", "DEL a az", "RPUSH q 1", "XADD lists * n 2",
         "SELECT 1", "SET other 1")
    assert events(c, "log") == ["set other"]
    must(c, "SELECT 0")
    assert events(c, "log") == ["set az", "expire az", "set a", "del az"]
    assert [e.get("event") for e in entries(c, "lists")] == ["rpush", None]


def entries_equal_notifications(server, c):
    set_rules(c, ALL)
    with harness.settings({"notify-keyspace-events": "EA"}, server), server.connect() as listener:
        listener.command("PSUBSCRIBE", "__keyevent@0__:*")
        must(c, "MSET a 1 b 2", "INCR a", "RENAME a c", "COPY c d", "SADD s 1 2", "SREM s 1",
             "SUNIONSTORE t s", "ZADD z 1 m", "ZPOPMIN z", "HSET h f 1", "HEXPIRE h 99 FIELDS 1 f",
             "HSETEX h PXAT 1 FIELDS 1 g 1", "XADD x MAXLEN 0 * f 1", "XGROUP CREATE x g 0",
             "XREADGROUP GROUP g me STREAMS x >", "XGROUP DESTROY x g", "JSON.SET j $ [1]",
             "TS.CREATE ts", "TS.CREATE sum", "TS.CREATERULE ts sum AGGREGATION sum 9", "DEL ts",
             "GET absent", "DEL absent", "SET end 1")
        heard = []
        while heard[-1:] != ["set end"]:
            *_, channel, key = listener.read()
            heard += ["%s %s" % (channel.decode().split(":", 1)[1], key.decode())] * (key != b"log")
    assert events(c, "log") == heard and "xgroup-destroy x" in heard
    must(c, "BF.ADD filter 1", "VADD vectors VALUES 2 1 1 e", "VREM vectors e")
    assert events(c, "log")[len(heard):] == [
        "bf.add filter", "vadd vectors", "vrem vectors", "del vectors"]
    assert [e["n"] for e in entries(c, "log")] == list(range(1, len(heard) + 5))


def expired_keys_have_values(_, c):
    set_rules(c, "log 0 * xv 1000 bare 0 * x 1000")
    limit, long_key = "x" * 65536, "k" * 20000
    many = {"field:%d" % i: str(i) for i in range(1000)}
    cases = {
        "number": (("SET", 12), {"value": "12"}),
        "empty": (("SET", ""), {"value": ""}),
        "limit": (("SET", limit), {"value": limit}),
        long_key: (("SET", "v"), {"value": "v"}),
        "above": (("SET", limit + "x"), {}),
        "hash": (("HSET", "key", "a", "", 7), {"field:key": "a", "field:": "7"}),
        "tree": (("HSET", *(v for v in many.values() for _ in "fv")), many),
        "large hash": (("HSET", "a", 1, "b", limit), {}),
        "json": (("JSON.SET", "$", '{"a":[1,"b"]}'), {"value": '{"a":[1,"b"]}'}),
        "large json": (("JSON.SET", "$", json.dumps([limit])), {}),
        "list": (("RPUSH", 1), {}),
    }
    for key, ((command, *words), _) in cases.items():
        must(c, (command, key, *words), ("PEXPIRE", key, 1))
    harness.wait_for("the expiries", lambda: c.command("XLEN", "log") == len(cases))
    for entry in entries(c, "log"):
        detail = {k: v for k, v in entry.items() if k not in ("id", "n", "event", "key")}
        assert entry["event"] == "expired" and detail == cases[entry["key"]][1], entry["key"]
    assert [sorted(e) for e in entries(c, "bare")] == [["event", "id", "key", "n"]] * len(cases)
    must(c, "HSET h tea 1 cups 2 stays 3", "HPEXPIRE h 1 FIELDS 2 tea cups")
    assert sorted(wait_for_event(c, "hexpired h")["fields"].split(",")) == ["3:tea", "4:cups"]


def commands_find_expired_keys(_, c):
    set_rules(c, "log 0 * xv 100")
    must(c, "DEBUG SET-ACTIVE-EXPIRE 0", "SET read old PX 1", "SET written old PX 1")
    time.sleep(0.01)
    must(c, "SET written new")
    harness.wait_for("the deletion",
                     lambda: c.command("GET", "read") is None and c.command("XLEN", "log") > 1)
    must(c, "DEBUG SET-ACTIVE-EXPIRE 1")
    assert [(e["key"], e["value"]) for e in entries(c, "log")] == [
        ("written", "old"), ("read", "old")]


def waiting_clients_are_served(server, c):
    set_rules(c, ALL)
    must(c, "XGROUP CREATE log readers $ MKSTREAM")
    with server.connect() as mover, server.connect() as reader:
        mover.send("BLMOVE", "from", "to", "LEFT", "LEFT", 0)
        reader.send("XREADGROUP", "GROUP", "readers", "me", "BLOCK", 0, "STREAMS", "log", ">")
        harness.wait_for("both wait", lambda: server.info("clients")["blocked_clients"] == "2")
        must(c, "RPUSH from 1")
        assert mover.read() == b"1"
        assert len(reader.read()[0][1]) == 4
    assert events(c, "log") == ["rpush from", "lpush to", "lpop from", "del from"]


def kill_script(asked):
    harness.wait_for("SCRIPT KILL", lambda: asked.command("SCRIPT", "KILL") == "OK")


def undone_changes_have_no_entry(server, c):
    set_rules(c, ALL)
    with harness.settings({"script-kill-rollback": "yes", "busy-reply-threshold": 10}, server):
        c.pipeline([("MULTI",), ("SET", "before", 1),
                    ("EVAL", "redis.call('SET', KEYS[1], 1) while true do end", 1, "undone"),
                    ("SET", "after", 1)])
        c.send("EXEC")
        kill_script(server)
        before, killed, after = c.read()
    assert before == after == "OK" and isinstance(killed, harness.Error)
    with harness.settings({"maxmemory": 1}, server):
        assert "OOM" in c.command("SET", "refused", 1).text
        must(c, "DEL before")
    assert events(c, "log") == ["set before", "set after", "del before"]


def rollbacks_leave_no_entry(_, c):
    set_rules(c, ALL)
    fails = ("EVAL", "#!lua flags=rollback-on-error\nredis.call('SET', KEYS[1], 1)"
             " redis.call('FLUSHDB') error('no')", 1, "undone")
    assert isinstance(c.command(*fails), harness.Error)
    replies = c.pipeline([("MULTI",), ("SET", "before", 1), fails, ("SET", "after", 1), ("EXEC",)])
    assert isinstance(replies[-1][1], harness.Error)
    must(c, "DEBUG SET-ACTIVE-EXPIRE 0", "SET old 1 PX 1", "CLIENT ROLLBACK-ON-ERROR ON")
    time.sleep(0.01)
    replies = c.pipeline([("MULTI",), ("SET", "old", 2), ("LPOP", "old"), ("EXEC",)])
    assert replies[-1].text.startswith("EXECABORT")
    must(c, "DEBUG SET-ACTIVE-EXPIRE 1")
    assert wait_for_event(c, "expired old")["value"] == "1"
    assert events(c, "log") == ["set before", "set after", "set old", "expire old", "expired old"]
    assert [e["n"] for e in entries(c, "log")] == [1, 2, 3, 4, 5]


def numbers_continue_after_flush_and_swap(_, c):
    set_rules(c, ALL)
    must(c, "SET a 1", "XSETID log 99999999999999-5",
         "MULTI", "SET b 1", "FLUSHDB", "SET c 1", "EXEC")
    assert events(c, "log") == ["set b", "flush ", "set c"]
    assert [(e["n"], e["id"]) for e in entries(c, "log")][0] == (2, "99999999999999-6")
    must(c, "SWAPDB 1 0")
    assert [(e["n"], e["event"]) for e in entries(c, "log")] == [(5, "swapdb")]
    must(c, "SWAPDB 0 1")
    assert [e["n"] for e in entries(c, "log")] == [2, 3, 4, 6]
    must(c, "FLUSHALL")
    assert [(e["n"], e["event"]) for e in entries(c, "log")] == [(7, "flush")]


def streams_are_trimmed(_, c):
    set_rules(c, "log 0 * $ 10 log 0 * g 300")
    must(c, *["INCR a"] * 2000)
    numbers = [e["n"] for e in entries(c, "log")]
    assert 300 <= len(numbers) <= 450 and numbers == list(range(numbers[0], 2001))


def unusable_streams_are_reported(server, c):
    set_rules(c, ALL)
    before = changes.dropped(server)
    must(c, "SET log text", "MSET a 1 b 1")
    server.expect_logged("the key log in database 0 is not a stream")
    must(c, "DEL log", "XADD log %d-%d n 1" % ((2**64 - 1,) * 2), "SET c 1")
    harness.wait_for("the count", lambda: changes.dropped(server) == before + 3)
    name = "kvstash_change_stream_dropped_entries_total"
    assert "\n%s %d\n" % (name, before + 3) in server.ask("/metrics")[2]


def streams_are_not_evicted(server, c):
    set_rules(c, "log 0 * e 100000")
    must(c, "XADD log * n 1 event begin key none", "EXPIRE log 100000")
    for policy in "allkeys-lru", "allkeys-random", "allkeys-lrfu", "volatile-ttl":
        keys = ["%s:%d" % (policy, i) for i in range(100)]
        must(c, *[("SET", key, 1, "EX", 200000) for key in keys])
        with harness.settings({"maxmemory-policy": policy, "maxmemory": 1}, server):
            # In the end a write is refused, and does not wait for the stream to go.
            harness.wait_for("OOM", lambda: "OOM" in repr(c.command("SET", "a", 1, "EX", 200000)))
            assert c.command("KEYS", "*") == [b"log"]
        assert sorted(e["key"] for e in entries(c, "log") if policy in e["key"]) == sorted(keys)


def a_write_that_cannot_fit_evicts_nothing(server, c):
    """The stream takes most of the memory, so the other keys cannot make enough room."""
    set_rules(c, "log 0 none A 1000")
    keys = ["key:%d" % i for i in range(400)]
    must(c, *[("XADD", "log", "*", "n", "x" * 60000)] * 200, "EXPIRE log 100000")
    for policy in "allkeys-lru", "volatile-lru":
        must(c, "DEL large", *[("SET", key, "x" * 10000, "EX", 100000) for key in keys])
        with harness.settings({"maxmemory-policy": policy, "maxmemory": 24 << 20}, server):
            before = c.command("DBSIZE")
            assert "OOM" in repr(c.command("SET", "large", "x" * (14 << 20)))
            assert c.command("DBSIZE") == before > 1


def a_slow_script_holds_up_only_covered_keys(server, _):
    def expired_keys():
        """A writer sweeps too. The housekeeper may be waiting for the script's shard."""
        c.pipeline([("INCR", "busy:%d" % i) for i in range(300)])
        return int(re.search(rb"\nexpired_keys:(\d+)", c.command("INFO", "stats"))[1])

    slow, c = server.connect_all()
    with slow, c, harness.settings({"busy-reply-threshold": 50}, server):
        set_rules(c, "log 0 covered* A 1000")
        must(c, "DEBUG SET-ACTIVE-EXPIRE 0", *[("SET", "%s:%d" % (kind, i), 1, "PX", 1)
                                               for kind in ("covered", "free") for i in range(400)])
        before = expired_keys()
        slow.send("EVAL", "redis.call('EXISTS', KEYS[1]) while true do end", 1, "log")
        server.expect_logged("a script has been running for")
        harness.wait_for("BUSY", lambda: all("BUSY" in repr(reply) for reply in c.pipeline(
            [("SET", "covered-%d" % i, 1) for i in range(20)])))
        must(c, "DEBUG SET-ACTIVE-EXPIRE 1")
        harness.wait_for("the sweep of most free keys", lambda: expired_keys() > before + 300)
        kill_script(c)
        assert isinstance(slow.read(), harness.Error)
        harness.wait_for("all expiries", lambda: len(
            [e for e in events(c, "log") if e.startswith("expired covered")]) == 400)


def workers_share_a_stream(server, c):
    set_rules(c, ALL)
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(one) for one in server.connect_all()]
        for i, client in enumerate(clients):
            client.send_raw(b"".join(harness.encode("INCR", "%d:%d" % (i, k)) for k in range(3000)))
        assert [client.read() for client in clients for _ in range(3000)] == [1] * 6000
    assert len(set(events(c, "log"))) == c.command("XLEN", "log") == 6000


CASES = (wrong_rules_change_nothing, rules_select_events, entries_equal_notifications,
         expired_keys_have_values, commands_find_expired_keys, waiting_clients_are_served,
         undone_changes_have_no_entry, rollbacks_leave_no_entry,
         numbers_continue_after_flush_and_swap, streams_are_trimmed,
         unusable_streams_are_reported, streams_are_not_evicted,
         a_write_that_cannot_fit_evicts_nothing,
         a_slow_script_holds_up_only_covered_keys, workers_share_a_stream)


def counts(server):
    with server.connect() as c:
        return c.command("TYPE", "log") == "stream" and changes.facts(c, "log")["entries-added"]


def replicas_with_other_rules_are_reported(server, replica):
    warning = "has change-stream '%s', but this server has '%s'"
    with server.connect() as c, replica.connect() as r:
        set_rules(c, ALL)
        replica_pair.follow(replica, server)
        assert "has change-stream" not in server.read_log()
        set_rules(r, "other 0 * A 10")
        server.expect_logged(warning % ("other 0 * A 10", ALL))
        set_rules(r, ALL)


def options_add_up_and_are_checked():
    with harness.Kvstash() as server:
        file = os.path.join(server.dir, "redis.conf")
        with open(file, "w", encoding="ascii") as f:
            f.write("change-stream a 0 x* A 10\nchange-stream b 1 #\\[* $ 20\n")
        server.stop()
        server.options = ["--change-stream", "c", "0", "*", "xv", "30"]
        arguments = server.arguments
        server.arguments = lambda: [arguments()[0], file, *arguments()[1:]]
        for _ in range(2):
            server.start()
            assert server.command("CONFIG", "GET", "change-stream")[1] == (
                b"a 0 x* A 10 b 1 #\\[* $ 20 c 0 * xv 30")
            assert server.command("CONFIG", "REWRITE") == "OK"
            server.stop()
        for options, cause in (("--cluster-enabled yes", "a cluster cannot have a change stream"),
                               ("--databases 1", "there is no database 1")):
            done = subprocess.run(server.arguments() + options.split(), capture_output=True,
                                  text=True, check=False, timeout=harness.START_S)
            assert done.returncode != 0 and cause in done.stdout + done.stderr, done


def main():
    harness.case(options_add_up_and_are_checked)
    with exporting.Exporting() as server, harness.Kvstash("--change-stream", ALL) as replica:
        harness.case(replicas_with_other_rules_are_reported, server, replica)
        for case in CASES:
            if sys.argv[1:] and case.__name__ not in sys.argv:
                continue
            server.earlier = len(server.read_log())
            with server.connect() as c:
                set_rules(c, "")
                must(c, "FLUSHALL")
                harness.case(case, server, c)
            replica_pair.same_data(server, replica)
            harness.wait_for("equal counts", lambda: counts(server) == counts(replica))
        assert replica_pair.full_copies(server) == 1


harness.run(main)
