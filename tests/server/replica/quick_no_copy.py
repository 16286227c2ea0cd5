#!/usr/bin/python3
"""A replica that has no copy of its primary refuses reads and saves nothing, but answers the
commands of health checks, sentinels and operators. Any copy ends that, also an empty one."""
import glob
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402

READ = "return redis.call('GET', KEYS[1])"
REFUSED = [
    *(line.split() for line in (
        "GET k", "MGET k l", "EXISTS k", "TYPE k", "TTL k", "HGETALL k", "SISMEMBER k m", "SCAN 0",
        "KEYS *", "RANDOMKEY", "DUMP k", "XREAD BLOCK 0 STREAMS k 0", "JSON.GET k", "SAVE",
        "BGSAVE", "BGSAVE SCHEDULE")),
    ["EVAL", READ, 1, "k"],
    ["EVAL_RO", READ, 1, "k"],
    ["EVAL", "#!lua flags=no-writes\n" + READ, 1, "k"],
]
ANSWERED = ("PING", "INFO", "ROLE", "DBSIZE", "SELECT 1", "CONFIG GET save", "CLIENT SETNAME n",
            "PUBLISH __sentinel__:hello x", "LASTSAVE", "TIME")


def server(*options):
    return harness.Kvstash(*options, workers=1, saves=True)


def is_refusal(reply):
    return isinstance(reply, harness.Error) and "LOADING This replica has no data" in reply.text


def expect_no_copy(replica):
    with replica.connect() as c:
        for words in REFUSED:
            assert is_refusal(c.command(*words)), words
        for line in ANSWERED:
            assert not isinstance(c.command(*line.split()), harness.Error), line
        _, queued, result = c.pipeline([["MULTI"], ["GET", "k"], ["EXEC"]])
        assert is_refusal(queued) and "EXECABORT" in result.text


def new_replica(*options):
    with server("--replicaof", "127.0.0.1", harness.free_port(), *options) as replica:
        for end in replica.stop, replica.kill_everything:
            expect_no_copy(replica)
            end()
            assert not glob.glob(replica.dir + "/*.rdb")
            replica.start()
        expect_no_copy(replica)
        assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
        assert replica.command("GET", "k") is None and replica.command("SAVE") == "OK"


def former_primary(value):
    with server() as replica:
        assert value is None or replica.command("SET", "k", value) == "OK"
        assert replica.command("REPLICAOF", "127.0.0.1", harness.free_port()) == "OK"
        if value is None:
            expect_no_copy(replica)
        else:
            assert replica.command("MGET", "k", "l") == [value, None]


def any_copy_is_served(value, *options):
    with server() as primary, server("--replicaof", "127.0.0.1", primary.port, *options) as replica:
        assert value is None or primary.command("SET", "k", value) == "OK"
        pair.wait_for_all(replica, primary)
        harness.wait_for("the link", lambda: pair.has_link(replica))
        primary.stop()
        assert replica.command("GET", "k") == value
        replica.stop()
        replica.start()
        harness.wait_for("its data", lambda: replica.command("GET", "k") == value)
        primary.start()


def main():
    for log in "no", "yes":
        harness.case(new_replica, "--appendonly", log)
        for value in None, b"v":
            harness.case(any_copy_is_served, value, "--appendonly", log)
    for value in None, b"v":
        harness.case(former_primary, value)


harness.run(main)
