#!/usr/bin/python3
"""A script that never ends, and every command on another worker: each is answered at once, with
-BUSY if it needs what the script holds, or needs every worker. None stops the worker that runs
it."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

BUSY = "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."
SCRIPTS = (
    ("while true do end", "0"),
    ("redis.call('get', KEYS[1]) while true do end", "1", "held"),
    ("redis.call('keys', '*') while true do end", "0"),
)
# Need every worker, whatever the script holds.
OF_ALL = (
    ("CONFIG", "SET", "maxclients", "9000"),
    ("CLIENT", "PAUSE", "1"),
    ("CLIENT", "TRACKING", "on"),
)
# Need all data, which the last script holds.
OF_DATA = (
    ("DBSIZE",),
    ("KEYS", "*"),
    ("SAVE",),
    ("DEBUG", "DIGEST"),
)
# Change all data, of which the second script reads a part.
CHANGES = (
    ("FLUSHALL",),
    ("FLUSHDB",),
    ("SWAPDB", "0", "1"),
    ("SET", "held", "2"),
)
# What ends the connection or the server, makes it say something else than replies, or waits.
NOT_SENT = set(
    """shutdown quit monitor reset script|kill function|kill client|reply subscribe psubscribe
    ssubscribe unsubscribe punsubscribe sunsubscribe multi exec discard migrate debug client|kill
    script|debug replconf psync sync replicaof slaveof failover""".split()
)


def every_command(c):
    """A line for each, with as many arguments as it needs at least."""
    names = sorted(name.decode() for name in c.command("COMMAND", "LIST"))
    containers = {name.split("|")[0] for name in names if "|" in name}
    infos = c.command("COMMAND", "INFO", *names)
    for name, info in zip(names, infos):
        words = name.split("|")
        if name not in NOT_SENT and name not in containers:
            yield words + (["held"] + ["1"] * abs(info[1]))[: abs(info[1]) - len(words)]


def beside(server, script, lines):
    """Which of the others are refused depends on what the script holds; none waits."""
    slow, other = server.connect_all()
    other.command("SET", "held", "1")
    logged = server.read_log().count("has been running")
    slow.send("EVAL", *script)
    harness.wait_for(
        "the script is slow", lambda: server.read_log().count("has been running") > logged
    )
    refused = OF_ALL + CHANGES * (script != SCRIPTS[0]) + OF_DATA * (script == SCRIPTS[2])
    for line in refused:
        assert other.command(*line) == harness.Error(BUSY), line
    for line in [*CHANGES, *OF_DATA, *lines]:
        try:
            other.command(*line)
        except TimeoutError as e:
            raise AssertionError("no answer: %r" % line) from e
    assert other.command("SCRIPT", "KILL") == "OK"
    assert "killed" in slow.read().text
    for line in OF_ALL + OF_DATA + CHANGES:
        reply = other.command(*line)
        assert not isinstance(reply, harness.Error), (line, reply)
    other.command("CLIENT", "TRACKING", "off")
    slow.close()
    other.close()


def small_scan_is_whole(server):
    """SCAN of a few keys never ends early at the shard that a script holds."""
    slow, other = server.connect_all()
    keys = [b"k%d" % i for i in range(4)]
    other.pipeline([["FLUSHALL"], *(["SET", key, 1] for key in keys)])
    for key in keys:
        logged = server.read_log().count("has been running")
        slow.send("EVAL", SCRIPTS[1][0], 1, key)
        harness.wait_for(
            "the script is slow", lambda: server.read_log().count("has been running") > logged
        )
        assert other.command("SCAN", 0) == harness.Error(BUSY)
        assert other.command("SCRIPT", "KILL") == "OK"
        assert "killed" in slow.read().text
        cursor, found = other.command("SCAN", 0)
        assert (cursor, sorted(found)) == (b"0", keys)


def main():
    with harness.Kvstash("--busy-reply-threshold", "100") as server:
        with server.connect() as c:
            lines = list(every_command(c))
        assert len(lines) > 300
        for script in SCRIPTS:
            beside(server, script, lines)
        small_scan_is_whole(server)


harness.run(main)
