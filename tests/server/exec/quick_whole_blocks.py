#!/usr/bin/python3
"""quick_whole_blocks.py - a transaction or script that cannot run as a whole changes nothing: in a
full region, and on a replica that may not serve stale data."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

JOB = "x" * 100000
PUSH = "redis.call('INCR', 'jobs') redis.%s('RPUSH', 'queue', ARGV[1]) redis.call('INCR', 'ends')"
LIBRARY = "#!lua name=jobs\nredis.register_function('push', function(_, ARGV) %s end)"
FORMS = {
    "MULTI": [["MULTI"], ["INCR", "jobs"], ["RPUSH", "queue", JOB], ["INCR", "ends"], ["EXEC"]],
    "MULTI with SELECT": [["MULTI"], ["INCR", "jobs"], ["SELECT", 1], ["SET", "last", JOB],
                          ["SET", "copy", JOB * 4], ["DEL", "last", "copy"], ["SELECT", 0],
                          ["RPUSH", "queue", JOB], ["INCR", "ends"], ["EXEC"]],
    "MULTI with CONFIG": [["MULTI"], ["INCR", "jobs"], ["CONFIG", "GET", "port"],
                          ["RPUSH", "queue", JOB], ["INCR", "ends"], ["EXEC"]],
    "script": [["EVAL", PUSH % "call", 0, JOB]],
    "script with pcall": [["EVAL", PUSH % "pcall", 0, JOB]],
    "script in MULTI": [["MULTI"], ["EVAL", PUSH % "pcall", 0, JOB], ["EXEC"]],
    "function": [["FCALL", "push", 0, JOB]],
}


def a_full_region_undoes_all():
    with harness.Kvstash(*harness.WHOLE_REGION, workers=1, region_size=32 << 20) as server, \
            server.connect() as c:
        assert c.command("FUNCTION", "LOAD", LIBRARY % (PUSH % "call")) == b"jobs"
        for form, requests in FORMS.items():
            assert c.command("FLUSHALL") == "OK"
            done = 0
            while not isinstance(reply := c.pipeline(requests)[-1], harness.Error):
                done += 1
                assert c.command("LLEN", "queue") == done, (form, reply)
            assert reply.text.startswith("OOM ") and done > 0, (form, reply)
            assert c.command("MGET", "jobs", "ends") == [b"%d" % done] * 2, form
            assert c.command("LLEN", "queue") == done, form


def a_stale_replica_refuses_exec():
    """It has become one after the commands were queued."""
    with harness.Kvstash("--replica-serve-stale-data", "no") as server, \
            server.connect() as reads, server.connect() as asks:
        assert reads.pipeline([["MULTI"], ["GET", "key"]]) == ["OK", "QUEUED"]
        assert asks.pipeline([["MULTI"], ["ECHO", "x"]]) == ["OK", "QUEUED"]
        assert server.command("REPLICAOF", "127.0.0.1", harness.free_port()) == "OK"
        harness.wait_for("the refusal", lambda: all(
            isinstance(c.command("GET", "key"), harness.Error) for c in server.connect_all()))
        refusal = reads.command("EXEC")
        assert isinstance(refusal, harness.Error), refusal
        assert refusal.text.startswith("EXECABORT Transaction discarded because of: MASTERDOWN ")
        assert asks.command("EXEC") == [b"x"]


def main():
    a_full_region_undoes_all()
    a_stale_replica_refuses_exec()


harness.run(main)
