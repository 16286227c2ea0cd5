#!/usr/bin/python3
"""kvstash-cli move between single servers: the copy, the stream, the checks, the switch."""
import os
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import moving  # noqa: E402
from moving import Tool, Writers, single  # noqa: E402

REDIS = "redis-server"
CHANGE_STREAM = "--change-stream", "changes 0 n $ 1000"


def has(server, *words, value):
    harness.wait_for("%s is %r" % (words, value), lambda: server.command(*words) == value)


def there_and_back(old, new):
    """The tool is killed while it follows, and the writers go with each switch."""
    moving.fill(old, 100)
    with Writers(old) as writers:
        with Tool(old, new) as tool:
            tool.says("following: ")
            for _ in range(3):
                writers.go_on()
                tool.kill()
                tool.start()
                tool.says("resuming")
            tool.says("following: ")
            assert "copying again" not in tool.output() and not tool.kept()
            said = moving.switch(old, new, writers)
            assert "resuming" in said and "none differs" in said
            tool.ends(1)
        assert moving.is_error(old.servers[0].command("SET", "forgotten", 1))
        moving.run(old, new, status=1, says="already moved the writes away")
        assert "former data are kept" in moving.switch(new, old, writers)
    writers.expect_on(old)
    assert old.servers[0].command("FCALL", "answer", 0) == 42
    assert len(old.servers[0].command("FUNCTION", "LIST")) == 1
    before, after = new.contents(), old.contents()
    assert len(after) == 600 + 18 and all(after[k] == before[k] for k in after if b"fill" in k)


def redis_and_kvstash():
    with single(REDIS) as old, single() as new:
        there_and_back(old, new)


def kvstash_and_kvstash():
    with single() as old, single() as new:
        there_and_back(old, new)


def target_serves_only_reads():
    with single() as old, single(None, "--acl-replicate", "yes") as new, Tool(old, new) as tool:
        source, target = old.servers[0], new.servers[0]
        assert source.command("RPUSH", "jobs", "a") == 1
        has(target, "LLEN", "jobs", value=1)
        for words in (
            ("SET", "a", 1),
            ("BLPOP", "jobs", 0),
            ("FLUSHALL",),
            ("FUNCTION", "FLUSH"),
            ("EVAL", "return redis.call('SET', 'a', 1)", 0),
            ("EVAL", "#!lua\nreturn redis.call('SET', 'a', 1)", 0),
            ("KVSTASH", "RESTORE", "BEGIN", 1),
        ):
            assert "READONLY kvstash-cli move" in target.command(*words).text, words
        assert target.command("ACL", "SETUSER", "ann") == "OK", "each site has its own users"
        assert "BEGIN" in target.command("KVSTASH", "MOVE-RECORD", "").text
        assert target.command("EVAL", "return redis.call('LLEN', 'jobs')", 0) == 1
        assert target.command("FUNCTION", "LIST") == [] and target.command("DBSIZE") == 1
        assert source.command("WAIT", 1, 10) == 0, "the tool is no replica"
        tool.process.terminate()
        tool.ends(0, "stopped")
        assert target.info()["move_read_only"] == "1"
        harness.wait_for("the lag grows", lambda: float(target.info()["move_lag_seconds"]) > 1)
        moving.run(None, new, "--switch", "--force", says="has all writes of the source up to")
        assert target.command("SET", "a", 1) == "OK"
        assert float(target.info()["move_lag_seconds"]) == 0
        moving.run(old, new, status=1, says="or it has been switched")


def commands_of_all_kinds():
    with single(REDIS) as old, single() as new, Tool(old, new) as tool:
        tool.says("following: ")
        source, target = old.servers[0], new.servers[0]
        assert source.command("SET", "b", 0) == "OK"
        payload = source.command("DUMP", "b")
        with source.connect() as c:
            for words in (
                ("MSET", "a", 1, "b", 2, "c", 3),
                ("MOVE", "a", 3),
                ("COPY", "b", "b", "DB", 4),
                ("MULTI",),
                ("SELECT", 5),
                ("PFADD", "visitors", "ann", "bob"),
                ("SELECT", 6),
                ("SET", "scratch", 1),
                ("EXEC",),
                ("FLUSHDB",),
                ("SWAPDB", 3, 7),
                ("SELECT", 0),
                ("RESTORE", "d", 100000, payload),
                ("FUNCTION", "LOAD", moving.LIBRARY % 1),
                ("FUNCTION", "FLUSH"),
                ("FUNCTION", "LOAD", moving.LIBRARY % 2),
                ("PUBLISH", "news", "hello"),
            ):
                assert not moving.is_error(c.command(*words)), words
        has(target, "FCALL", "answer", 0, value=2)
        assert "copying again" not in tool.output()
        said = moving.run(old, new, "--switch", says="none differs")
        assert target.command("DEBUG", "DIGEST") == source.command("DEBUG", "DIGEST"), said


def late_extension(program):
    """The target learns of a longer time to live only when the first one is over."""
    with single(REDIS) as old, single(program) as new, Tool(old, new) as tool:
        source, target = old.servers[0], new.servers[0]
        tool.says("following: ")
        assert source.command("SET", "session", "ann", "PX", 4000) == "OK"
        has(target, "GET", "session", value=b"ann")
        tool.process.send_signal(signal.SIGSTOP)
        assert source.command("PEXPIRE", "session", 3600000) == 1
        has(target, "GET", "session", value=None)
        time.sleep(0.3)  # a sweep would delete it now
        tool.process.send_signal(signal.SIGCONT)
        said = moving.run(old, new, "--switch", says="none differs")
        assert target.command("GET", "session") == b"ann"
        assert ("1 keys were copied again" in said) == (program is not None), said


def copies_again_and_keeps():
    with single(REDIS, "--repl-backlog-size", "16kb") as old, single() as new:
        source, target = old.servers[0], new.servers[0]
        moving.fill(old, 10)
        with Tool(old, new) as tool:
            tool.says("following: ")
            tool.kill()
            for i in range(20):
                assert source.command("SET", "large", str(i) * 20000) == "OK"
            tool.start()
            tool.says("copying again: ")
            tool.says("repl-backlog-size")
            tool.says("following: ")
            moving.expect_equal(old, new)
            (kept,) = tool.kept()
            subprocess.run([moving.CLI, "check", "-q", kept], check=True, capture_output=True)
            for flush in "FLUSHALL", "FLUSHDB":
                assert source.command("SET", "last", flush) == "OK"
                assert source.command(flush) == "OK"
                tool.ends(1, "the source has only 0 keys")
                assert target.command("GET", "last") == flush.encode()
                assert source.command("SET", "new", 1) == "OK"
                tool.start("--replace")
                tool.says("following: ")
                assert target.command("KEYS", "*") == [b"new"]
            assert len(tool.kept()) == 3


def difference_stops_the_switch():
    with single() as old, single(REDIS) as new:
        source, target = old.servers[0], new.servers[0]
        moving.fill(old, 5)
        with Writers(old) as writers:
            for words in (
                ("SET", "extra", 1),
                ("LSET", "{fill3}list", 1, "other"),
                ("PEXPIRE", "{fill3}set", 10**9),
                ("ZINCRBY", "{fill3}zset", 1, "member"),
                ("XACK", "{fill3}stream", "group", "1-1"),
            ):
                with Tool(old, new, "--replace", "--no-keep") as tool:
                    tool.says("following: ")
                assert not moving.is_error(target.command(*words))
                differs = "1 keys differ, such as '%s'" % words[1]
                moving.run(old, new, "--switch", status=1, says=differs)
                writers.go_on()
            # A key that is always among the last writes, and takes milliseconds to compare.
            assert source.command("SET", "hot", os.urandom(8 << 20)) == "OK"
            with harness.Beside(source, lambda c, _: c.command("APPEND", "hot", "x")):
                options = "--replace", "--switch", "--max-pause", 1
                moving.run(old, new, *options, status=1, says="--max-pause. The source goes on")
            writers.go_on()
        writers.expect_on(old)


def state_outlasts_a_restart():
    """Both sides lose their regions. They have the same rules for a stream of changes."""
    options = "--appendonly", "yes", "--appendfsync", "always", *CHANGE_STREAM
    with single(None, *options) as old, single(None, *options) as new:
        source, target = old.servers[0], new.servers[0]

        def restart(side):
            side.servers[0].kill_everything()
            os.unlink(side.servers[0].region)
            side.servers[0].start()
            side.at = "127.0.0.1:%d" % side.servers[0].port
            assert "READONLY kvstash-cli move" in side.servers[0].command("INCR", "n").text

        with Tool(old, new) as tool:
            tool.says("following: ")
            assert source.command("INCR", "n") == 1
            has(target, "GET", "n", value=b"1")
        assert source.command("INCR", "n") == 2
        restart(new)
        assert "resuming" in moving.run(old, new, "--switch", says="none differs")
        assert source.command("DBSIZE") == 2
        restart(old)
        moving.run(None, old, "--switch", "--force", says="accepts writes")
        assert source.command("INCR", "n") == target.command("INCR", "n") == 3


def the_fence_of_redis_outlasts_a_failover():
    with single(REDIS) as old, single(REDIS) as other, single() as new:
        source, replica = old.servers[0], other.servers[0]
        assert replica.command("REPLICAOF", "127.0.0.1", source.port) == "OK"
        assert source.command("CONFIG", "SET", "min-replicas-to-write", 1) == "OK"
        has(source, "SET", "a", 1, value="OK")
        said = moving.run(other, new, "--switch", says="NOREPLICAS")
        assert "warning" not in said, said
        moving.run(None, old, "--switch", "--force")
        for server, former in (source, b"1"), (replica, b"0"):
            assert server.command("CONFIG", "GET", "min-replicas-to-write")[1] == former
        moving.run(old, new, "--switch", "--replace")
        assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
        assert replica.command("SET", "a", 2).text.startswith("NOREPLICAS")


def a_promoted_replica_is_found():
    """Only the primary was named, and it is gone."""
    with single(REDIS) as old, single(REDIS) as other, single() as new:
        source, replica = old.servers[0], other.servers[0]
        assert replica.command("REPLICAOF", "127.0.0.1", source.port) == "OK"
        assert source.command("INCR", "n") == 1
        has(replica, "GET", "n", value=b"1")
        with Tool(old, new) as tool:
            tool.says("following: ")
            source.stop()
            assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
            assert replica.command("INCR", "n") == 2
            tool.says("resuming")
            has(new.servers[0], "GET", "n", value=b"2")


def an_interrupted_switch_is_finished(state):
    """The records are those of a tool that has died after the fence, or after `switching`."""

    def put(server, record):
        with server.connect() as c:
            steps = ("KVSTASH", "MOVE", "BEGIN"), ("KVSTASH", "MOVE-RECORD", record)
            assert c.pipeline(steps) == ["OK", "OK"]

    with single() as old, single() as new, single() as third:
        source, target = old.servers[0], new.servers[0]
        assert source.command("INCR", "n") == 1
        for side in new, third:
            with Tool(old, side) as tool:
                tool.says("following: ")
        record = target.command("KVSTASH", "MOVE", "GET")
        if state == b"following":
            assert source.command("INCR", "n") == 2
        put(source, record.replace(b"following", b"fenced"))
        put(target, record.replace(b"following", state))
        assert all(moving.is_error(s.command("INCR", "n")) for s in (source, target))
        moving.run(old, third, "--switch", status=1, says="already moved the writes away")
        moving.run(new, old, "--switch", status=1, says="itself the target")
        moving.run(old, new, "--switch", says="switched: ")
        assert target.command("INCR", "n") == int(source.command("GET", "n")) + 1
        assert moving.is_error(source.command("INCR", "n"))


def refused(source, target, says, *options, status=1):
    server = target.servers[0]
    before = server.command("DEBUG", "DIGEST"), server.command("FUNCTION", "DUMP")
    said = moving.run(source, target, "--switch", *options, status=status, says=says)
    assert "nothing was changed" in said, said
    assert (server.command("DEBUG", "DIGEST"), server.command("FUNCTION", "DUMP")) == before
    assert server.info().get("move_read_only", "0") == "0"


def refusals(program):
    with single() as old, single(program, "--databases", 4) as new:
        source, target = old.servers[0], new.servers[0]
        refused(old, old, "lead to the same primary")
        assert target.command("SET", "precious", 1) == "OK"
        refused(old, new, "the target has keys")
        assert target.command("FLUSHALL") == "OK"

        assert source.command("ACL", "SETUSER", "app", "on", ">p", "+@all", "~*", "-psync") == "OK"
        refused(old, new, "lacks the user 'app'")
        refused(old, new, "must allow REPLCONF and PSYNC", "--from-user", "app", "--from-pass", "p")
        refused(old, new, "WRONGPASS", "--from-user", "app", "--from-pass", "no", status=3)
        assert source.command("ACL", "DELUSER", "app") == 1

        assert source.command("SET", "large", os.urandom(20 << 20)) == "OK"
        with harness.settings({"maxmemory": "15mb"}, target):
            refused(old, new, "raise maxmemory")
        assert source.command("MOVE", "large", 9) == 1
        refused(old, new, "database 9")
        assert source.command("FLUSHALL") == "OK"
        if program:
            assert source.command("JSON.SET", "document", "$", "[1]") == "OK"
            refused(old, new, "cannot take values such as 'document'")


def command_lines():
    with single() as old:
        server = old.servers[0]
        for words, text in (
            (["--to", old.at], "name the source"),
            (["--from", "nonsense", "--to", old.at], "take HOST:PORT"),
            (["--from", old.at, "--to", old.at, "--switch", "--force"], "no --from"),
            (["--from", old.at, "--to", old.at, "--dir", server.dir + "/none"], "--dir"),
        ):
            line = [moving.CLI, "move", *words]
            done = subprocess.run(line, capture_output=True, text=True, check=False)
            assert done.returncode == 2 and text in done.stderr, done
        for key in "key", "--to":
            assert server.command("SET", key, 1) == "OK"
            line = [moving.CLI, "-p", str(server.port), "move", key, "1"]
            assert subprocess.check_output(line) == b"1\n", "MOVE is a command too"


def main():
    wanted = set(sys.argv[1:])
    for case, *arguments in (
        (redis_and_kvstash,),
        (kvstash_and_kvstash,),
        (target_serves_only_reads,),
        (commands_of_all_kinds,),
        (late_extension, None),
        (late_extension, REDIS),
        (copies_again_and_keeps,),
        (difference_stops_the_switch,),
        (state_outlasts_a_restart,),
        (the_fence_of_redis_outlasts_a_failover,),
        (a_promoted_replica_is_found,),
        (an_interrupted_switch_is_finished, b"following"),
        (an_interrupted_switch_is_finished, b"switching"),
        (refusals, None),
        (refusals, REDIS),
        (command_lines,),
    ):
        if not wanted or case.__name__ in wanted:
            harness.case(case, *arguments)


harness.run(main)
