"""cases_rules.py - who may change what: nothing but its leader changes a follower's data,
not even a script or the clock; a leader with too few followers takes no writes, in whatever they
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


def too_few(leader):
    with harness.settings({"min-replicas-to-write": 2}, leader):
        scripts(leader, "NOREPLICAS Not enough good")
        leader.command("CONFIG", "SET", "min-replicas-to-write", 1)
        assert leader.command("EVAL", WRITES, 1, "other") == "OK"


def expired(leader, follower):
    """The leader has changed a key in time; its follower hears of it too late, and has the same."""
    leader.command("DEBUG", "SET-ACTIVE-EXPIRE", 0)
    leader.command("SET", "short", 41, "PX", SOON_MS)
    replica_pair.wait_for_all(follower, leader)
    pids = [follower.process.pid] + harness.children_of(follower.process.pid)
    for pid in pids:
        harness.suspend(pid)
    assert leader.command("INCR", "short") == 42
    assert leader.command("PERSIST", "short") == 1
    time.sleep(SOON_MS / 1000 + 0.1)
    for pid in pids:
        os.kill(pid, signal.SIGCONT)
    replica_pair.wait_for_all(follower, leader)
    assert follower.command("GET", "short") == b"42"
    with leader.connect() as c, follower.connect() as f:
        c.command("SELECT", 5)
        f.command("SELECT", 5)
        c.command("SET", "over", 1, "PX", 1)
        replica_pair.wait_for_all(follower, leader)
        time.sleep(0.01)
        assert f.command("RANDOMKEY") is f.command("GET", "over") is None
        assert f.command("DBSIZE") == 1, "only the leader deletes"
        follower.command("CONFIG", "SET", "replica-read-only", "no")
        own = [("SET", "own", 1, "PX", 1500), ("RPUSH", "list", 1), ("PEXPIRE", "list", 1500)]
        assert f.pipeline([*own, ("DBSIZE",)])[-1] == 3
        harness.wait_for("its own keys to go", lambda: f.command("DBSIZE") == 1)
        follower.command("CONFIG", "SET", "replica-read-only", "yes")
    leader.command("DEBUG", "SET-ACTIVE-EXPIRE", 1)


def rests(leader, follower):
    """CLIENT PAUSE at a follower: it hears its leader, and changes nothing."""

    def offset(of):
        return int(follower.info("replication")["slave_%srepl_offset" % of])

    replica_pair.wait_for_all(follower, leader)
    before = offset("read_")
    follower.command("CLIENT", "PAUSE", 60000, "WRITE")
    leader.command("SET", "paused", 1)
    end = int(leader.info("replication")["master_repl_offset"])
    harness.wait_for("bytes of the stream", lambda: offset("read_") > before)
    assert offset("") < end and follower.command("GET", "paused") is None
    follower.command("CLIENT", "UNPAUSE")
    replica_pair.wait_for_all(follower, leader)
    assert follower.command("GET", "paused") == b"1"


def stale(follower):
    """Without its leader, and if it is not to serve what may be old."""
    down = "MASTERDOWN Link with MASTER is down and"
    with harness.settings({"replica-serve-stale-data": "no"}, follower):
        assert follower.command("EVAL", READS, 1, "key") == b"leader's", "the link is there"
        assert follower.command("REPLICAOF", "127.0.0.1", harness.silent_port()) == "OK"
        harness.wait_for(
            "the link's end", lambda: follower.info("replication")["master_link_status"] == "down"
        )
        begins(follower.command("GET", "key"), down)
        begins(follower.command("EVAL", READS, 1, "key"), down)
        begins(follower.command("FCALL", "reads", 1, "key"), down)
        assert follower.command("FCALL", "stale", 2, "ECHO", "said") == b"said"
        begins(
            follower.command("FCALL", "stale", 2, "GET", "key"),
            "ERR Can not execute the command on a stale replica",
        )


def who_may_change_what(s):
    leader, follower = s.ours, s.second
    leader.command("FUNCTION", "LOAD", LIBRARY)
    leader.command("SET", "key", "leader's")
    replica_pair.follow(follower, leader)
    scripts(follower, "READONLY You can't write")
    replica_pair.same_data(leader, follower)
    too_few(leader)
    expired(leader, follower)
    rests(leader, follower)
    replica_pair.same_data(leader, follower)
    stale(follower)


CASES = (who_may_change_what,)
