#!/usr/bin/python3
"""test_scratch_keys.py - a transaction needs memory for what it keeps, not for all that it writes.

Each loop writes more than the region has. What it has freed early must not be missed by a rollback,
a snapshot, the databases' accounts or a replica. Deaths: tests/proofs/crash/cases_multi.c."""
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

REGION = 40 << 20
WRITTEN = 40 << 20
ROLLS_BACK = "#!lua flags=rollback-on-error\n"
FAILS = "LSET", "missing", 0, "x"
CALL_ALL = ("local i = 1 while ARGV[i] do local n = tonumber(ARGV[i]) "
            "redis.call(unpack(ARGV, i + 1, i + n)) i = i + n + 1 end")


def fill(c):
    """Sources of about a megabyte; `large` goes to the reclaim list when it is deleted."""
    def texts():
        return [random.randbytes(1000).hex() for _ in range(500)]

    c.pipeline([
        ("SET", "bits", random.randbytes(1 << 20)), ("SET", "large", random.randbytes(2 << 20)),
        ("SADD", "set", *texts()), ("RPUSH", "list", *texts()),
        ("ZADD", "zset", *(word for text in texts() for word in (1, text))),
        ("HSET", "hash", *(word for i, text in enumerate(texts()) for word in (i, text))),
        *(("XADD", "stream", "*", "f", text) for text in texts())])


# One round of a loop, by the key that it writes; and the megabytes that it writes.
ROUNDS = [
    (lambda key: [("BITOP", "AND", key, "bits", "bits")], 1),
    (lambda key: [("BITOP", "NOT", key, "large")], 2),
    (lambda key: [("SUNIONSTORE", key, "set", "set")], 1),
    (lambda key: [("ZRANGESTORE", key, "zset", 0, -1)], 1),
    (lambda key: [("COPY", "list", key, "REPLACE")], 1),
    (lambda key: [("COPY", "stream", key, "REPLACE")], 1),
    (lambda key: [("COPY", "hash", "{%s}next" % key), ("RENAME", "{%s}next" % key, key)], 1),
]


def script(commands, head=""):
    words = [word for command in commands for word in (len(command), *command)]
    return "EVAL", head + CALL_ALL, 0, *words


def multi(commands):
    return [("MULTI",), *commands, ("EXEC",)]


def flat(rounds):
    return [command for commands in rounds for command in commands]


# Ways to run rounds in one transaction.
WAYS = [lambda rounds: multi(flat(rounds)), lambda rounds: [script(flat(rounds))],
        lambda rounds: multi(script(commands + [("PING",)], ROLLS_BACK) for commands in rounds)]


def errors(reply):
    if isinstance(reply, list):
        return [error for part in reply for error in errors(part)]
    return [reply.text] if isinstance(reply, harness.Error) else []


def draw_rounds():
    """All kinds of values, in keys of many shards."""
    rounds = []
    for i in range(WRITTEN >> 20):
        key = "scratch:%d" % i
        rounds.append(random.choice(ROUNDS)[0](key) + [(random.choice(["DEL", "UNLINK"]), key)])
    return rounds


def every_type_fits(server, c):
    for i, (write, megabytes) in enumerate(ROUNDS):
        c.pipeline([("DEL", "scratch"), *write("scratch")])
        expected = c.command("DEBUG", "DIGEST")
        rounds = [write("scratch")] * ((WRITTEN >> 20) // megabytes)
        assert not errors(c.pipeline(WAYS[i % len(WAYS)](rounds))), rounds[0]
        assert c.command("DEBUG", "DIGEST") == expected, rounds[0]
        server.check_region()
    c.command("DEL", "scratch")


def loops_over_one_value_fit(server, c):
    for body in ("redis.call('SET', KEYS[1], string.rep('a', 4000)) for i = 1, 12000 do "
                 "redis.call('SETRANGE', KEYS[1], 0, string.rep(i % 10, 4000)) end",
                 "local v = redis.call('DUMP', 'bits') "
                 "for i = 1, 40 do redis.call('RESTORE', KEYS[1], 0, v, 'REPLACE') end"):
        assert c.command("EVAL", body + " return redis.call('DEL', KEYS[1])", 1, "scratch") == 1
        server.check_region()


def rollback_is_exact(server, c):
    """Old values are deleted among new ones, and memory is reused after that."""
    before = c.command("DEBUG", "DIGEST")
    rounds = draw_rounds()
    rounds.insert(20, [("COPY", "set", "{hash}own"), ("COPY", "large", "{large}own"),
                       ("RENAME", "hash", "old"), ("COPY", "old", "hash"),
                       ("COPY", "large", "{large}2"), ("DEL", "{large}own", "large", "old"),
                       ("RENAME", "{large}2", "large")])
    reply = c.command(*script(flat(rounds) + [FAILS], ROLLS_BACK))
    assert "no such key" in reply.text, reply
    assert c.command("DEBUG", "DIGEST") == before
    server.check_region()
    c.command("CLIENT", "ROLLBACK-ON-ERROR", "ON")
    reply = c.pipeline(WAYS[2](rounds + [[FAILS]]))[-1]
    c.command("CLIENT", "ROLLBACK-ON-ERROR", "OFF")
    assert "no such key" in reply.text, reply
    assert c.command("DEBUG", "DIGEST") == before
    server.check_region()


def a_failed_script_leaves_what_its_transaction_made(server, c):
    made = [("COPY", source, "made:" + source) for source in ("large", "set", "list")]
    c.pipeline(made)
    expected = c.command("DEBUG", "DIGEST")
    remove = "DEL", *(command[2] for command in made)
    c.command(*remove)
    failing = script([remove, *flat(draw_rounds()), FAILS], ROLLS_BACK)
    found = errors(c.pipeline(multi([*made, failing, *flat(draw_rounds()[:10])])))
    assert len(found) == 1 and "no such key" in found[0], found
    assert c.command("DEBUG", "DIGEST") == expected
    server.check_region()
    c.command(*remove)


def a_snapshot_keeps_its_state(server, c):
    c.pipeline([("COPY", "large", "scratch:0"), ("COPY", "set", "scratch:1")])
    before = c.command("DEBUG", "DIGEST")
    c.command("CONFIG", "SET", "rdb-key-save-delay", 60_000_000)
    c.command("BGSAVE")
    harness.wait_for("the snapshot has begun",
                     lambda: server.info("persistence")["current_save_keys_total"] != "0")
    assert not errors(c.pipeline(random.choice(WAYS)(draw_rounds())))
    assert server.info("persistence")["rdb_bgsave_in_progress"] == "1"
    server.check_region()
    c.command("CONFIG", "SET", "rdb-key-save-delay", 0)
    harness.wait_for("the snapshot has ended",
                     lambda: server.info("persistence")["rdb_bgsave_in_progress"] == "0")
    assert c.command("DEBUG", "RELOAD", "NOSAVE") == "OK"
    assert c.command("DEBUG", "DIGEST") == before
    c.command("DEL", "scratch:0", "scratch:1")


def accounts_stay_exact(server, c):
    """The region check recounts them."""
    with harness.settings({"database-limit": "0 1gb noeviction 1 1gb noeviction"}, server):
        rounds = draw_rounds()
        for i in range(0, len(rounds), 5):
            rounds[i] = [("COPY", "large", "other", "DB", 1, "REPLACE")]
        for way in WAYS[1:]:
            assert not errors(c.pipeline(way(rounds)))
            server.check_region()
        c.pipeline([("SELECT", 1), ("FLUSHDB",), ("SELECT", 0)])


def copies(count):
    return [("COPY", "large", "copy:%d" % i) for i in range(count)]


def what_does_not_fit_says_so(server, c):
    before = c.command("DEBUG", "DIGEST")
    for way in WAYS[:2]:
        reply = c.pipeline(way([copies(25)]))[-1]
        assert reply.text.startswith("OOM command not allowed when used memory > 'maxmemory'. "
                                     "The transaction or script does not fit"), reply
    assert c.command("DEBUG", "DIGEST") == before


def a_replica_passes_what_it_cannot_run():
    def count(name):
        return int(primary.info("stats")[name])

    def catches_up(value):
        c.command("SET", "last", value)
        harness.wait_for("the replica has caught up",
                         lambda: replica.command("GET", "last") == value)

    def keeps_its_data():
        """The first of these tries may have begun before the primary's last change."""
        tries = count("sync_partial_ok") + 2
        harness.wait_for("two more tries",
                         lambda: count("sync_partial_ok") >= tries or count("sync_full") > 1)
        assert count("sync_full") == 1 and replica.command("EXISTS", "large") == 1

    login = "--masteruser", "replica", "--masterauth", "secret"
    with harness.Kvstash("--repl-diskless-sync-delay", 0) as primary, primary.connect() as c:
        c.command("ACL", "SETUSER", "replica", "on", ">secret", "+@all", "-info")
        with harness.Kvstash("--replicaof", "127.0.0.1", primary.port, *login,
                             region_size=REGION) as replica:
            fill(c)
            catches_up(b"copied")
            assert not errors(c.pipeline(multi(flat(draw_rounds()))))
            catches_up(b"the stream has run")
            assert (count("sync_full"), count("sync_partial_ok")) == (1, 0)
            assert not errors(c.pipeline(multi(copies(25))))
            keeps_its_data()
            replica.expect_logged("allow INFO for masteruser", 0)
            c.command("ACL", "SETUSER", "replica", "+info")
            keeps_its_data()
            c.command("DEL", *(command[2] for command in copies(25)))
            catches_up(b"the data fit again")
            assert count("sync_full") == 2
            assert replica.command("DEBUG", "DIGEST") == c.command("DEBUG", "DIGEST")


def main():
    with harness.Kvstash(*harness.WHOLE_REGION, region_size=REGION) as server, \
            server.connect() as c:
        fill(c)
        for case in (every_type_fits, loops_over_one_value_fit, rollback_is_exact,
                     a_failed_script_leaves_what_its_transaction_made, a_snapshot_keeps_its_state,
                     accounts_stay_exact, what_does_not_fit_says_so):
            case(server, c)
    a_replica_passes_what_it_cannot_run()


harness.run(main)
