"""cases_rules.py - who may change what: nothing but its primary changes a replica's data,
not even a script or the clock; a primary with too few replicas takes no writes, in whatever they
come."""
import os
import signal
import time

import harness
import replica_pair

LIBRARY = """#!lua name=rules
redis.register_function('writes', function(keys) return redis.call('SET', keys[1], 'x') end)
redis.register_function{function_name='reads', flags={'no-writes'},
    callback=function(keys) return redis.call('GET', keys[1]) end}
redis.register_function{function_name='stale', flags={'no-writes', 'allow-stale'},
    callback=function(keys) return redis.call(keys[1], keys[2]) end}
"""
WRITES = "return redis.call('SET', KEYS[1], 'x')"
DECLARED = "#!lua\n" + WRITES
READS = "return redis.call('GET', KEYS[1])"
SOON_MS = 3000  # until a key has expired: also a busy machine does some commands before that


def begins(reply, text):
    assert isinstance(reply, harness.Error) and reply.text.startswith(text), reply


def scripts(server, code):
    """They may read, and not write, nor begin if they say that they write. code: the answer."""
    begins(server.command("SET", "key", "x"), code)
    begins(server.command("EVAL", WRITES, 1, "key"), code)
    begins(server.command("EVAL", DECLARED, 1, "key"), code)
    begins(server.command("FCALL", "writes", 1, "key"), code)
    with server.connect() as c:
        c.command("MULTI")
        c.command("EVAL", WRITES, 1, "key")
        begins(c.command("EXEC")[0], code)
    assert server.command("EVAL", READS, 1, "key") == b"leader's"
    assert server.command("FCALL", "reads", 1, "key") == b"leader's"


def too_few(primary):
    with harness.settings({"min-replicas-to-write": 2}, primary):
        scripts(primary, "NOREPLICAS Not enough good")
        primary.command("CONFIG", "SET", "min-replicas-to-write", 1)
        assert primary.command("EVAL", WRITES, 1, "other") == "OK"


def expired(primary, replica):
    """The primary has changed a key in time; its replica hears of it too late, and has the same."""
    primary.command("DEBUG", "SET-ACTIVE-EXPIRE", 0)
    primary.command("SET", "short", 41, "PX", SOON_MS)
    replica_pair.wait_for_all(replica, primary)
    pids = [replica.process.pid] + harness.children_of(replica.process.pid)
    for pid in pids:
        harness.suspend(pid)
    assert primary.command("INCR", "short") == 42
    assert primary.command("PERSIST", "short") == 1
    time.sleep(SOON_MS / 1000 + 0.1)
    for pid in pids:
        os.kill(pid, signal.SIGCONT)
    replica_pair.wait_for_all(replica, primary)
    assert replica.command("GET", "short") == b"42"
    with primary.connect() as c, replica.connect() as f:
        c.command("SELECT", 5)
        f.command("SELECT", 5)
        c.command("SET", "over", 1, "PX", 1)
        replica_pair.wait_for_all(replica, primary)
        time.sleep(0.01)
        assert f.command("RANDOMKEY") is f.command("GET", "over") is None
        assert f.command("DBSIZE") == 1, "only the leader deletes"
        replica.command("CONFIG", "SET", "replica-read-only", "no")
        own = [("SET", "own", 1, "PX", 1500), ("RPUSH", "list", 1), ("PEXPIRE", "list", 1500)]
        assert f.pipeline([*own, ("DBSIZE",)])[-1] == 3
        harness.wait_for("its own keys to go", lambda: f.command("DBSIZE") == 1)
        replica.command("CONFIG", "SET", "replica-read-only", "yes")
    primary.command("DEBUG", "SET-ACTIVE-EXPIRE", 1)


def rests(primary, replica):
    """CLIENT PAUSE at a replica: it hears its primary, and changes nothing."""

    def offset(of):
        return int(replica.info("replication")["slave_%srepl_offset" % of])

    replica_pair.wait_for_all(replica, primary)
    before = offset("read_")
    replica.command("CLIENT", "PAUSE", 60000, "WRITE")
    primary.command("SET", "paused", 1)
    end = int(primary.info("replication")["master_repl_offset"])
    harness.wait_for("bytes of the stream", lambda: offset("read_") > before)
    assert offset("") < end and replica.command("GET", "paused") is None
    replica.command("CLIENT", "UNPAUSE")
    replica_pair.wait_for_all(replica, primary)
    assert replica.command("GET", "paused") == b"1"


def stale(replica):
    """Without its primary, and if it is not to serve what may be old."""
    down = "MASTERDOWN Link with MASTER is down and"
    with harness.settings({"replica-serve-stale-data": "no"}, replica):
        assert replica.command("EVAL", READS, 1, "key") == b"leader's", "the link is there"
        assert replica.command("REPLICAOF", "127.0.0.1", harness.silent_port()) == "OK"
        harness.wait_for(
            "the link's end", lambda: replica.info("replication")["master_link_status"] == "down"
        )
        begins(replica.command("GET", "key"), down)
        begins(replica.command("EVAL", READS, 1, "key"), down)
        begins(replica.command("FCALL", "reads", 1, "key"), down)
        assert replica.command("FCALL", "stale", 2, "ECHO", "said") == b"said"
        begins(
            replica.command("FCALL", "stale", 2, "GET", "key"),
            "ERR Can not execute the command on a stale replica",
        )


def who_may_change_what(s):
    primary, replica = s.ours, s.second
    primary.command("FUNCTION", "LOAD", LIBRARY)
    primary.command("SET", "key", "leader's")
    replica_pair.follow(replica, primary)
    scripts(replica, "READONLY You can't write")
    replica_pair.same_data(primary, replica)
    too_few(primary)
    expired(primary, replica)
    rests(primary, replica)
    replica_pair.same_data(primary, replica)
    stale(replica)


CASES = (who_may_change_what,)
