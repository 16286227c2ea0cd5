#!/usr/bin/python3
"""kvstash-cli move between single servers: the copy, the stream, the checks, the switch."""
import contextlib
import os
import random
import signal
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import moving  # noqa: E402
from moving import Tool, Writers, single  # noqa: E402

REDIS = "redis-server"
REPLY_S = 10  # the tool waits so long for a reply
CHANGE_STREAM = "--change-stream", "changes 0 n $ 1000"
# For a cluster the tool asks the source for the keys of the second command.
ASKS_FOR_KEYS = ("ZADD", "{z}a", 1, "m"), ("ZUNIONSTORE", "{z}b", 1, "{z}a")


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
        tool.process.terminate()
        tool.ends(0, "stopped")
        assert target.info()["move_read_only"] == "1"
        harness.wait_for("the lag grows", lambda: float(target.info()["move_lag_seconds"]) > 1)
        moving.run(None, new, "--switch", "--force", says="has all writes of the source up to")
        assert target.command("SET", "a", 1) == "OK"
        assert float(target.info()["move_lag_seconds"]) == 0
        moving.run(old, new, status=1, says="has been switched")


def a_switched_target_stays_so(is_forced):
    """Also without keys, after a restart from its file, and after a switch onwards has failed."""
    with single(REDIS) as old, single() as new, single() as third:
        source, target = old.servers[0], new.servers[0]
        with Tool(old, new) as tool:
            tool.says("following: ")
            moving.run(*((None, new, "--force") if is_forced else (old, new)), "--switch")
            tool.ends(1)
        assert source.command("CONFIG", "SET", "min-replicas-to-write", 0) == "OK"  # as a restart
        assert source.command("SET", "late", 1) == "OK"
        with a_slow_key(target):
            options = "--switch", "--max-pause", 1
            moving.run(new, third, *options, status=1, says="The source goes on")
        for words in ("FLUSHALL",), ("FUNCTION", "FLUSH"), ("SAVE",):
            assert target.command(*words) == "OK"
        restart_from_files(new)
        moving.run(old, new, status=1, says="has been switched")
        assert target.command("DBSIZE") == 0 and target.command("FUNCTION", "LIST") == []
        assert target.info()["move_read_only"] == "0"
        moving.run(old, new, "--switch", "--replace", says="none differs")


def a_slow_key(server):
    """It is always among the last writes, and takes milliseconds to compare."""
    assert server.command("SET", "hot", os.urandom(8 << 20)) == "OK"
    return harness.Beside(server, lambda c, _: c.command("APPEND", "hot", "x"))


def restart_from_files(side):
    side.servers[0].kill_everything()
    os.unlink(side.servers[0].region)
    side.servers[0].start()
    side.at = "127.0.0.1:%d" % side.servers[0].port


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


def late_extension_across_a_restart():
    """The target loads its snapshot only when the first times to live are over."""
    with single() as old, single(None, "--save", "3600 1") as new:
        source, target = old.servers[0], new.servers[0]
        with Tool(old, new) as tool, source.connect() as c:
            tool.says("following: ")
            end_ms = int(time.time() * 1000) + 4000
            c.pipeline([*(("SET", n, 1, "PXAT", end_ms) for n in range(200)),
                        ("HSET", "h", "a", 1), ("HPEXPIREAT", "h", end_ms, "FIELDS", 1, "a")])
            has(target, "HPEXPIRETIME", "h", "FIELDS", 1, "a", value=[end_ms])
            tool.kill()
            assert c.pipeline([*(("PERSIST", n) for n in range(200)),
                               ("HPERSIST", "h", "FIELDS", 1, "a")]) == [1] * 200 + [[1]]
        target.stop()
        time.sleep(max(0, end_ms / 1000 - time.time()) + 0.01)
        target.start()
        new.at = "127.0.0.1:%d" % target.port
        assert "resuming" in moving.run(old, new, "--switch", says="none differs")
        assert target.command("DBSIZE") == 201


def a_way_back_without_a_command_keeps_the_fence(name, *options):
    with single(REDIS, *options) as old, single() as new:
        source = old.servers[0]
        assert source.command("SET", "a", 1) == "OK"
        moving.run(old, new, "--switch", says="none differs")
        if not options:
            assert source.command("ACL", "SETUSER", "default", "-" + name.replace(" ", "|")) == "OK"
        assert source.command("CONFIG", "RESETSTAT") == "OK"
        moving.run(new, old, "--switch", status=1, says="allow " + name)
        assert "cmdstat_config|set" not in source.info("commandstats"), "the fence was lifted"
        assert source.command("INCR", "a").text.startswith("NOREPLICAS")
        assert source.command("GET", "a") == b"1" and new.servers[0].command("INCR", "a") == 2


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


def flushes_leave_half_of_the_keys():
    """A script flushes one database after another."""
    with single() as old, single() as new, Tool(old, new) as tool:
        source, target = old.servers[0], new.servers[0]
        with source.connect() as c:
            for db in range(8):
                assert c.pipeline([("SELECT", db), ("SET", "a", 1)]) == ["OK", "OK"]
            tool.says("following: ")
            harness.wait_for("all keys", lambda: len(target.info("keyspace")) == 8)
            c.pipeline([words for db in range(7) for words in (("SELECT", db), ("FLUSHDB",))])
        tool.ends(1, "the source has only 1 keys")
        assert len(target.info("keyspace")) == 4


def routine_flushes_need_no_copy():
    """Small ones after the data have shrunk, and with an option large ones."""
    with single() as old, single() as new, Tool(old, new) as tool, old.servers[0].connect() as c:
        target = new.servers[0]

        def flush_cache(keys, mark):
            fills = [("SET", n, 1) for n in range(keys)]
            c.pipeline([("SELECT", 1), *fills, ("FLUSHDB",), ("SELECT", 0), ("SET", "mark", mark)])
            has(target, "GET", "mark", value=mark)

        tool.says("following: ")
        c.pipeline([("SET", n, 1) for n in range(100)])
        flush_cache(1, b"first")
        assert c.command("DEL", *range(90)) == 90
        time.sleep(21)  # the next flush no longer counts together with the last
        flush_cache(1, b"second")
        tool.kill()
        tool.start("--pass-flushdb")
        flush_cache(100, b"third")
        assert "copying again" not in tool.output()
        assert c.command("FLUSHALL") == "OK"
        tool.ends(1, "the source has only 0 keys")


def early_writes_to_the_target_are_not_deleted(program):
    """They come after the tool has found the target without keys."""
    with single(REDIS, "--repl-diskless-sync-delay", 600) as old, single(program) as new:
        source, target = old.servers[0], new.servers[0]
        assert target.command("FUNCTION", "LOAD", moving.LIBRARY % 1) == b"shop"
        with Tool(old, new) as tool:
            tool.says("copying ")
            assert target.command("SET", "early", 1) == "OK"
            assert source.command("CONFIG", "SET", "repl-diskless-sync-delay", 0) == "OK"
            tool.ends(1, "has got 1 keys meanwhile")
        has(target, "INCR", "early", value=2)


def two_primaries_are_no_side():
    """As unrelated servers are, or a group whose former primary has just restarted."""
    with single(REDIS) as first, single(REDIS) as second, single() as other:
        one, two = first.servers[0], second.servers[0]
        both = moving.Side([one, two], names_all=True)
        for ends in (both, other), (other, both):
            moving.run(*ends, status=3, says="lead to two primaries")
        moving.run(None, both, "--switch", "--force", status=3, says="lead to two primaries")
        assert two.command("REPLICAOF", "127.0.0.1", one.port) == "OK"
        harness.wait_for("a link", lambda: two.info()["master_link_status"] == "up")
        with Tool(both, other) as tool:
            tool.says("following: ")
            tool.kill()
            assert two.command("REPLICAOF", "NO", "ONE") == "OK"
            tool.start()
            tool.says("lead to two primaries")
            tool.kill()
            tool.start("--switch")
            tool.says("lead to two primaries")
            assert one.command("SET", "a", 1) == "OK"
            assert two.command("REPLICAOF", "127.0.0.1", one.port) == "OK"
            tool.ends(0, "none differs")


def the_old_side_keeps_nobody_waiting(program):
    """Neither blocked clients, nor the tool of a second site, whose copy would seem current."""
    with single(program) as old, single() as new, single() as site, Tool(old, site) as tool:
        source = old.servers[0]
        tool.says("following: ")
        with source.connect() as worker:
            worker.send_raw(harness.encode("BRPOP", "jobs", 0))
            harness.wait_for("it waits", lambda: source.info()["blocked_clients"] == "1")
            moving.run(old, new, "--switch")
            assert worker.read().text.startswith("UNBLOCKED")
        tool.ends(1, "already moved the writes away")


def an_incomplete_copy_does_not_look_current():
    with single() as old, single() as new:
        target = new.servers[0]
        with moving.Relay(new, b"CLEAR", lambda: tool.process.kill()) as relay:
            with Tool(old, relay) as tool:
                tool.process.wait(harness.WAIT_S)
        assert float(target.info()["move_lag_seconds"]) > 0
        moving.run(None, new, "--switch", "--force", status=1, says="copy is incomplete")
        said = moving.run(None, new, "--switch", "--force", "--replace", says="no whole copy")
        assert "answers LOADING" in said and "accepts writes" not in said, said


def a_kill_or_hangup_leaves_no_hidden_fence():
    """Each comes when the tool has fenced a replica, and waits for a second one."""
    with single(REDIS) as old, single(REDIS) as first, single(REDIS) as second, single() as new:
        replica, silent = first.servers[0], second.servers[0]
        for server in replica, silent:
            assert server.command("REPLICAOF", "127.0.0.1", old.servers[0].port) == "OK"
            harness.wait_for("a link", lambda s=server: s.info()["master_link_status"] == "up")

        def is_fenced():
            return replica.command("CONFIG", "GET", "min-replicas-to-write")[1] != b"0"

        with Tool(old, new) as tool:
            tool.says("following: ")
            tool.kill()
            harness.suspend(silent.process.pid)
            tool.start("--switch")
            harness.wait_for("a fence", is_fenced)
            tool.kill()
            silent.process.send_signal(signal.SIGCONT)
            moving.run(None, old, "--switch", "--force")
            assert not is_fenced(), "after a failover it would refuse writes"
            harness.suspend(silent.process.pid)
            tool.start("--switch")
            harness.wait_for("a fence", is_fenced)
            tool.process.send_signal(signal.SIGHUP)
            silent.process.send_signal(signal.SIGCONT)
            tool.ends(0, "none differs")


def a_switch_is_saved(program):
    """The sides have only snapshots, and no save point is due."""
    options = "--save", "3600 1", "--appendonly", "no"
    with single(None, *options) as old, single(program, *options) as new:
        assert old.servers[0].command("INCR", "n") == 1
        assert "warning" not in moving.run(old, new, "--switch")
        for server in old.servers + new.servers:
            unsaved = "rdb_changes_since_last_save"
            harness.wait_for("a save", lambda s=server, f=unsaved: s.info()[f] == "0", 60)
        restart_from_files(old)
        assert moving.is_error(old.servers[0].command("INCR", "n"))


def a_silent_target_leaves_no_fence(program):
    """The target stops answering just when the tool pauses the source."""
    with single(program) as old, single() as new:
        source, target = old.servers[0], new.servers[0]

        def silence():
            assert target.command("CLIENT", "PAUSE", 600000, "WRITE") == "OK"

        with moving.Relay(old, b"PAUSE\r\n$3\r\n500\r\n", silence) as relay:
            options = "--switch", "--max-pause", 500
            moving.run(relay, new, *options, status=1, says="--max-pause. The source goes on")
        assert source.command("SET", "a", 1) == target.command("CLIENT", "UNPAUSE") == "OK"


def an_emptied_target_is_not_called_switched():
    """It loses its record and its data just when the tool has decided."""
    with single() as old, single() as new:
        assert old.servers[0].command("SET", "a", 1) == "OK"

        def empty():
            with new.servers[0].connect() as c:
                steps = ("KVSTASH", "MOVE", "BEGIN"), ("FLUSHALL",), ("KVSTASH", "MOVE-RECORD", "")
                assert c.pipeline(steps) == ["OK"] * 3

        with moving.Relay(new, b"-- switching", empty) as relay:
            said = moving.run(old, relay, "--switch", status=1, says="the source refuses writes")
        assert "switched: " not in said, said


def redis_gets_no_file():
    """It is to keep none, and a later start would load the keys of that moment."""
    with single(REDIS) as old, single(REDIS) as new:
        for server in old.servers + new.servers:
            assert server.command("SET", "large", os.urandom(1 << 20)) == "OK"
        with Tool(old, new, "--replace", "--switch") as tool:
            tool.ends(0, "none differs")
            subprocess.check_output([moving.CLI, "check", "-q", *tool.kept()])
        assert not any(os.path.exists(s.dir + "/dump.rdb") for s in old.servers + new.servers)


def a_full_target_is_not_switched():
    """The source has grown since the copy."""
    with single() as old, single(None, "--maxmemory", "15mb") as new, Tool(old, new) as tool:
        tool.says("following: ")
        for n in range(20):
            assert old.servers[0].command("SET", n, os.urandom(1 << 20)) == "OK"
        moving.run(old, new, "--switch", status=1, says="is above maxmemory")
        assert old.servers[0].command("SET", "a", 1) == "OK"
        moving.run(None, new, "--switch", "--force", says="is above maxmemory")


def an_emptied_source_is_noticed(flush):
    """Its clients make the same keys again at once. FLUSHALL has another name on both sides."""
    renamed = "--rename-command", "FLUSHALL", "WIPE"
    with single(REDIS, *renamed) as old, single(REDIS, *renamed) as new, Tool(old, new) as tool:
        source, target = old.servers[0], new.servers[0]
        tool.says("following: ")
        assert source.command("RPUSH", "jobs", *(os.urandom(100) for _ in range(2000))) == 2000
        has(target, "LLEN", "jobs", value=2000)
        with source.connect() as c:
            assert c.pipeline([("MULTI",), (flush,), ("RPUSH", "jobs", 1), ("EXEC",)])[-1][1] == 1
        tool.ends(1, "less than a tenth")
        assert target.command("LLEN", "jobs") == 2000 and not tool.kept()


def a_flush_that_the_tool_has_missed_is_noticed():
    """The source has not restarted, and its backlog no longer has the flush."""
    with single(REDIS, "--repl-backlog-size", "16kb") as old, single() as new:
        source = old.servers[0]
        jobs = [os.urandom(100) for _ in range(2000)]
        assert source.command("RPUSH", "jobs", *jobs) == 2000
        with Tool(old, new) as tool:
            tool.says("following: ")
            tool.kill()
            assert source.command("FLUSHALL") == "OK"
            for _ in range(3):
                source.command("RPUSH", "jobs", *jobs)
                assert source.command("LTRIM", "jobs", 0, 0) == "OK"
            tool.start()
            tool.ends(1, "less than a tenth")
            assert new.servers[0].command("LLEN", "jobs") == 2000
            tool.start("--replace")
            has(new.servers[0], "LLEN", "jobs", value=1)


def zeros_hide_no_loss(kind):
    """The clients of an emptied source make their keys again."""
    jobs = "RPUSH", "jobs", *(os.urandom(1000) for _ in range(2000))
    bits = [("SETBIT", "paid", n, 1) for n in random.sample(range(10**8), 30000)]
    bit, bloom = ("SETBIT", "active", 10**7, 1), ("BF.RESERVE", "seen", 0.01, 10**6)
    before, after = {
        "bitmap": ([jobs, bit], [("RPUSH", "jobs", 1), bit]),
        "filter": ([jobs, bloom], [("RPUSH", "jobs", 1), bloom]),
        "sparse": (bits, [("SETBIT", "paid", 5, 1)]),
        "scores": ([("ZADD", "z", n + 0.5, n) for n in range(2500)], [("ZADD", "z", 1, 1)]),
        "packed": ([("SET", "text", "a" * 10**6)], [("SET", "text", "a")]),
    }[kind]
    with single() as old, single() as new, old.servers[0].connect() as c:
        c.pipeline(before)
        with Tool(old, new) as tool:
            tool.says("following: ")
            contents = new.servers[0].command("DUMP", before[0][1])
            c.pipeline([("MULTI",), ("FLUSHALL",), *after, ("EXEC",)])
            tool.ends(1, "less than a tenth")
        assert new.servers[0].command("DUMP", before[0][1]) == contents


def copies_in_vain_become_rare():
    """The target refuses the connection that would load them."""
    source = single(REDIS, "--enable-debug-command", "yes", "--repl-diskless-sync-delay", 0)
    with source as old, single(REDIS) as new, Tool(old, new, "--no-keep") as tool:
        tool.says("following: ")
        with new.servers[0].connect() as c:
            harness.suspend(tool.process.pid)
            assert c.command("CLIENT", "KILL", "TYPE", "normal") > 0
            assert c.command("CONFIG", "SET", "maxclients", 2) == "OK"
            assert old.servers[0].command("DEBUG", "CHANGE-REPL-ID") == "OK"
            tool.process.send_signal(signal.SIGCONT)
            times = []
            while len(times) < 2 or times[-1] - times[-2] < 5:
                assert len(times) < 9, tool.output()
                tool.says("max number of clients")
                times.append(time.monotonic())


def equal_data_are_no_emptied_source(kind):
    """Redis packs them far better than kv-stash does."""
    writes = {"bitmap": ("SETBIT", "a", 200 * 10**6, 1), "list": ("RPUSH", "a", *[1] * 10**5)}
    with single(REDIS, "--enable-debug-command", "yes") as old, single() as new:
        source = old.servers[0]
        assert not moving.is_error(source.command(*writes[kind]))
        with Tool(old, new) as tool:
            tool.says("following: ")
            assert source.command("DEBUG", "CHANGE-REPL-ID") == "OK"
            tool.says("copying again: ")
            tool.says("following: ")


def the_tool_is_no_replica(program):
    """FAILOVER and WAIT look for one that has acknowledged all writes."""
    with single(program) as old, single() as new, Tool(old, new) as tool:
        tool.says("following: ")
        with old.servers[0].connect() as c:
            if program:  # its stream is still empty
                harness.wait_for("a replica", lambda: c.command("FAILOVER", "TIMEOUT", 500) == "OK")
            assert c.pipeline([("SET", "a", 1), ("WAIT", 1, 2500)]) == ["OK", 0]
        has(new.servers[0], "GET", "a", value=b"1")


def redis_stops_without_waiting_for_the_tool():
    """It waits for replicas before it saves, and a supervisor would kill it meanwhile. The tool is
    busy with a target that does not answer."""
    with single(REDIS, "--shutdown-timeout", 3600) as old, single() as new:
        source, target = old.servers[0], new.servers[0]
        assert source.command("SET", "a", 1) == "OK"
        has_stopped = []

        def stop_source():
            source.process.terminate()
            has_stopped.append(source.process.wait(60) == 0)

        with moving.Relay(new, b"CLEAR", stop_source) as relay, Tool(old, relay) as tool:
            tool.says("copied 1 keys")
        assert has_stopped == [True] and target.command("GET", "a") == b"1"


def wait_does_not_count_the_tool_at_a_shutdown():
    with single(REDIS, "--shutdown-timeout", 3600) as old, single() as new, Tool(old, new) as tool:
        source = old.servers[0]
        tool.says("following: ")
        with source.connect() as c:
            assert c.command("SET", "a", 1) == "OK"
            c.send_raw(harness.encode("WAIT", 1, 0))
            harness.wait_for("WAIT", lambda: source.info()["blocked_clients"] == "1")
            source.process.terminate()
            with contextlib.suppress(EOFError, ConnectionError):
                assert c.read() != 1
        assert source.process.wait(60) == 0
        tool.says("trying again")
        assert new.servers[0].command("GET", "a") == b"1"


def a_late_reply_deletes_no_library():
    """The tool gives up waiting for INFO, and then finds a FUNCTION in the stream."""
    with single(REDIS) as old, single() as new:
        source, target = old.servers[0], new.servers[0]

        def load_and_delay():
            source.command("FUNCTION", "LOAD", "REPLACE", moving.LIBRARY % 2)
            time.sleep(REPLY_S + 3)

        assert source.command("FUNCTION", "LOAD", moving.LIBRARY % 1) == b"shop"
        with moving.Relay(old, b"no request", load_and_delay) as relay, Tool(relay, new) as tool:
            tool.says("following: ")
            assert source.command("SET", "a", 1) == "OK"
            has(target, "GET", "a", value=b"1")  # Redis has begun its stream
            relay.request = b"*2\r\n$4\r\nINFO\r\n$11\r\nreplication"
            tool.says("resuming")
            tool.says("following: ")
            assert target.command("FCALL", "answer", 0) == 2


def the_last_writes_of_a_lost_source_arrive():
    """The tool learns of the loss before it has applied them. They fill several batches."""
    with single(REDIS) as old, single() as new, Tool(old, new) as tool:
        source = old.servers[0]
        tool.says("following: ")
        assert source.command("SET", "n", 0) == "OK"
        has(new.servers[0], "GET", "n", value=b"0")  # Redis has begun its stream
        harness.suspend(tool.process.pid)
        with source.connect() as c:
            half = [("INCR", "n")] * 1250
            assert c.pipeline([*half, ("SWAPDB", 3, 4), *half])[-1] == 2500
        assert source.command("CONFIG", "SET", "shutdown-timeout", 0) == "OK"
        source.stop()
        tool.process.send_signal(signal.SIGCONT)
        tool.says("trying again")
        assert new.servers[0].command("GET", "n") == b"2500"


def writes_during_the_copy_outlast_the_source():
    """The source stops before the tool has applied any write."""
    with single(REDIS) as old, single() as new:
        source = old.servers[0]

        def write_and_stop():
            assert source.command("SET", "late", 1) == "OK"
            source.stop()

        with moving.Relay(new, b"CLEAR", write_and_stop) as relay, Tool(old, relay) as tool:
            tool.says("trying again")
        assert new.servers[0].command("GET", "late") == b"1"


def whole_commands_before_a_broken_one_arrive():
    """The source stops while it sends a value that exceeds the sockets' buffers."""
    with single(REDIS, "--shutdown-timeout", 0) as old, single() as new, Tool(old, new) as tool:
        source, target = old.servers[0], new.servers[0]
        tool.says("following: ")
        assert source.command("SET", "n", 0) == "OK"
        has(target, "GET", "n", value=b"0")  # Redis has begun its stream
        harness.suspend(tool.process.pid)
        assert source.command("INCR", "n") == 1
        assert source.command("SET", "large", bytes(64 << 20)) == "OK"
        source.stop()
        tool.process.send_signal(signal.SIGCONT)
        tool.says("trying again")
        assert target.command("MGET", "n", "large") == [b"1", None]


def a_full_source_is_tried_again(request):
    """It has reached maxclients just when the tool needs a further connection."""
    with single(REDIS) as old, moving.kvstash_cluster(3) as new, old.servers[0].connect() as c:
        target = moving.owner_of(new, 15495)  # the slot of "a"
        lock = threading.Lock()  # the relay's thread shares the connection: no second one fits

        def ask(*commands):
            with lock:
                return c.pipeline(commands)

        def fill():
            assert ask(("CONFIG", "SET", "maxclients", 1)) == ["OK"]

        with moving.Relay(old, b"no request", fill) as relay, Tool(relay, new) as tool:
            tool.says("following: ")
            if request == "PSYNC":
                relay.request = b"*1\r\n$7\r\nCOMMAND"
                assert ask(("CLIENT", "KILL", "TYPE", "normal"))[0] > 0
            else:
                fill()
            assert ask(*ASKS_FOR_KEYS, ("SET", "a", 1)) == [1, 1, "OK"]
            tool.says("trying again")
            none = b"rejected_connections:0"
            harness.wait_for("a refusal", lambda: none not in ask(("INFO",))[0])
            assert ask(("CONFIG", "SET", "maxclients", 100)) == ["OK"]
            tool.says("resuming")
            has(target, "GET", "a", value=b"1")
            assert "copying again" not in tool.output()


def a_busy_source_is_tried_again():
    """A slow script begins just when the tool asks for the keys of a command."""
    with single(REDIS, "--busy-reply-threshold", 1) as old, moving.kvstash_cluster(3) as new:
        source = old.servers[0]

        def begin_script():
            c.send_raw(harness.encode("EVAL", "while true do end", 0))
            harness.wait_for("BUSY", lambda: moving.is_error(source.command("PING")))

        with source.connect() as c, moving.Relay(old, b"GETKEYS", begin_script) as relay:
            with Tool(relay, new) as tool:
                tool.says("following: ")
                assert [source.command(*words) for words in ASKS_FOR_KEYS] == [1, 1]
                tool.says("trying again")
                assert source.command("SCRIPT", "KILL") == "OK"
                assert "refused COMMAND GETKEYS: BUSY" in tool.output()
                tool.says("resuming")


def a_value_from_after_the_pause_is_not_copied():
    """It has a write that the stream will bring too. The tool stands still as it waits for it."""
    with single(REDIS) as old, single(REDIS) as new:
        source, target = old.servers[0], new.servers[0]
        assert source.command("INCR", "n") == 1
        with Tool(old, new) as tool:
            tool.says("following: ")
        assert target.command("DEL", "n") == 1  # so the pause copies it

        def await_the_copy():
            relay.request = b"DUMP"
            relay.acts.append(outlast_the_pause)

        def outlast_the_pause():
            harness.suspend(tool.process.pid)
            assert source.command("INCR", "n") == 2
            threading.Timer(0.3, tool.process.send_signal, [signal.SIGCONT]).start()

        with moving.Relay(old, b"PAUSE\r\n$4\r\n", await_the_copy) as relay:
            with Tool(relay, new, "--switch") as tool:
                tool.ends(1, "--max-pause. The source goes on")
        assert source.command("GET", "n") == b"2" and target.command("GET", "n") is None


def consumers_cost_no_questions():
    """The source may be far away, so a question for each write would limit their rate."""
    with single(REDIS) as old, single() as new, Tool(old, new) as tool:
        source = old.servers[0]
        tool.says("following: ")
        moving.fill(old, 3)
        moving.expect_equal(old, new)
        assert "cmdstat_command|getkeys" not in source.info("commandstats")


def a_switch_does_not_wait_for_ever():
    """Nobody would be there to point the clients when the target returns. A follower waits."""
    with single() as old, single() as new, single() as site, Tool(old, site) as follower:
        follower.says("following: ")
        site.servers[0].stop()
        with moving.Relay(new, b"TIME\r\n", new.servers[0].stop) as relay:
            moving.run(old, relay, "--switch", status=1, says="gives up a minute after")
        assert old.servers[0].command("SET", "a", 1) == "OK" and follower.process.poll() is None


def a_decided_switch_gets_another_minute():
    """Its first fault came more than a minute before the decision."""
    with single(REDIS, "--repl-timeout", 3600) as old, single() as new:

        def cut():
            new.servers[0].command("CLIENT", "KILL", "TYPE", "normal")

        def delay():
            harness.suspend(tool.process.pid)
            time.sleep(61)
            relay.request = b"-- switching"
            tool.process.send_signal(signal.SIGCONT)

        with moving.Relay(new, b"TIME\r\n", cut) as relay:
            relay.acts += delay, cut  # the last one comes first
            with Tool(old, relay, "--switch") as tool:
                tool.ends(0, "switched: ")
            assert not relay.acts


def a_switch_outlasts_the_loss_of_its_number():
    """The target returns to an earlier record at the decision, as after a crash."""
    with single() as old, single() as new:
        target = new.servers[0]
        with Tool(old, new) as tool:
            tool.says("following: ")
        record = target.command("KVSTASH", "MOVE", "GET")

        def go_back():
            with target.connect() as c:
                c.pipeline([("KVSTASH", "MOVE", "BEGIN"), ("KVSTASH", "MOVE-RECORD", record)])

        with moving.Relay(new, b"-- switching", go_back) as relay:
            assert "trying again" in moving.run(old, relay, "--switch", says="none differs")
        assert target.command("SET", "a", 1) == "OK"


def a_side_without_a_primary_is_named_so():
    with single(REDIS) as lost, single(REDIS) as rest:
        side = moving.Side(lost.servers + rest.servers, names_all=True)
        assert rest.servers[0].command("REPLICAOF", "127.0.0.1", lost.servers[0].port) == "OK"
        lost.servers[0].stop()
        moving.run(None, side, "--switch", "--force", status=3, says="leads to no primary")


def a_lost_connection_is_no_missing_database(program):
    with single() as old, single(program) as new:
        assert old.servers[0].command("SET", "a", 1) == "OK"
        assert old.servers[0].command("MOVE", "a", 5) == 1

        def cut():
            new.servers[0].command("CLIENT", "KILL", "TYPE", "normal")

        with moving.Relay(new, b"SELECT\r\n$1\r\n5", cut) as relay:
            moving.run(old, relay, status=3, says="Connection to")


def a_finished_switch_ends_the_waits():
    """The first tool dies when it has decided. The second sends one pipeline for all clients."""
    with single(REDIS) as old, single() as new, contextlib.ExitStack() as stack:
        workers = [stack.enter_context(old.servers[0].connect()) for _ in range(2)]
        for worker in workers:
            worker.send_raw(harness.encode("BRPOP", "jobs", 0))
        die_at_the_decision(old, new)
        with moving.Relay(old, b"ERROR\r\n*4\r\n", lambda: None) as relay:
            moving.run(relay, new, "--switch", says="the interrupted switch is complete")
            assert not relay.acts
        assert all(worker.read().text.startswith("UNBLOCKED") for worker in workers)


def a_twin_of_the_target_cannot_claim_the_fence():
    """It has the target's record, as after a start from the target's backup."""
    with single() as old, single() as new, single() as twin:
        with Tool(old, new) as tool:
            tool.says("following: ")
        record = new.servers[0].command("KVSTASH", "MOVE", "GET")
        with twin.servers[0].connect() as c:
            steps = ("KVSTASH", "MOVE", "BEGIN"), ("KVSTASH", "MOVE-RECORD", record)
            assert c.pipeline(steps) == ["OK", "OK"]
        moving.run(old, new, "--switch", says="none differs")
        moving.run(old, twin, "--switch", status=1, says="already moved the writes away")


def die_at_the_decision(old, new):
    with moving.Relay(new, b"-- switching", lambda: tool.process.kill()) as relay:
        with Tool(old, relay, "--switch") as tool:
            tool.process.wait(harness.WAIT_S)
    target = new.servers[0]
    harness.wait_for("it", lambda: b"-- switching" in target.command("KVSTASH", "MOVE", "GET"))


def a_switch_without_its_fence_begins_again(program):
    """The tool dies when it has decided, and the operator lets the source go on."""
    with single(program) as old, single() as new:
        die_at_the_decision(old, new)
        source, target = old.servers[0], new.servers[0]
        said = moving.run(None, old, "--switch", "--force")
        assert ("send CONFIG REWRITE" in said) == (program is not None), said
        assert source.command("INCR", "n") == 1
        moving.run(old, new, "--switch", says="none differs")
        assert target.command("INCR", "n") == 2 and moving.is_error(source.command("INCR", "n"))


def modules_are_compared():
    """Each change of the target is found, but another form of the same contents is none."""
    document = '{"a":[1,2.5,"%s"],"b":{"c":null,"d":true}}' % ("x" * 3000)
    reordered = '{"b":{"d":true,"c":null},"a":[1.0,2.5,"%s"]}' % ("x" * 3000)
    samples = [x for n in range(10500) for x in ("series", n, n / 7)]
    values = {
        "json": [("JSON.SET", "$", document)],
        "series": [("TS.CREATE", "DUPLICATE_POLICY", "LAST", "LABELS", "room", 1)],
        "vectors": [("VADD", "VALUES", 2, 1, n, n, "SETATTR", '{"n":%d}' % n) for n in range(3)],
        "bloom": [("BF.ADD", "a")],
        "cuckoo": [("CF.ADD", "a")],
        "count": [("CMS.INITBYDIM", 10, 3), ("CMS.INCRBY", "a", 1)],
        "digest": [("TDIGEST.CREATE",), ("TDIGEST.ADD", 1, 5)],
    }
    with single() as old, single() as new:
        source, target = old.servers[0], new.servers[0]
        for key, writes in values.items():
            for name, *words in writes:
                assert not moving.is_error(source.command(name, key, *words)), (name, words)
        assert len(source.command("TS.MADD", *samples)) == 10500
        with Tool(old, new) as tool:
            tool.says("following: ")

        def change_target(*commands):
            with target.connect() as c:
                replies = c.pipeline([("KVSTASH", "MOVE", "BEGIN"), *commands])
                assert not any(map(moving.is_error, replies)), replies

        for words in (
            ("JSON.SET", "json", "$.b.c", "false"),
            ("JSON.SET", "json", "$.a[1]", "2.5001"),
            ("JSON.STRAPPEND", "json", "$.a[2]", '"y"'),
            ("JSON.SET", "json", "$", document.replace("1,2.5", "2.5,1")),
            ("JSON.SET", "json", "$.b", '{"d":null,"c":true}'),
            ("TS.ADD", "series", 10400, 0),
            ("TS.DEL", "series", 7, 7),
            ("TS.ALTER", "series", "LABELS", "room", 2),
            ("VREM", "vectors", 1),
            ("VSETATTR", "vectors", 1, '{"n":2}'),
            ("BF.ADD", "bloom", "b"),
            ("CF.ADD", "cuckoo", "a"),
            ("CMS.INCRBY", "count", "a", 1),
            ("TDIGEST.ADD", "digest", 3),
        ):
            change_target(words)
            differs = "1 keys differ, such as '%s'" % words[1]
            moving.run(old, new, "--switch", status=1, says=differs)
            change_target(("RESTORE", words[1], 0, source.command("DUMP", words[1]), "REPLACE"))
        change_target(
            ("JSON.SET", "json", "$", reordered),
            ("TS.ALTER", "series", "CHUNK_SIZE", 128),
            ("VREM", "vectors", 0),
            ("VADD", "vectors", *values["vectors"][0][1:]),
        )
        assert "only by type" not in moving.run(old, new, "--switch", says="none differs")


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
            with a_slow_key(source):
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
            restart_from_files(side)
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
        said = moving.run(old, new, "--switch", says="switched: ")
        assert ("a switch has not finished" in said) == (state == b"following"), said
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
        if not program:
            assert target.command("FT.CREATE", "i", "SCHEMA", "t", "TEXT") == "OK"
            refused(old, new, "has search indexes")
            assert target.command("FT.DROPINDEX", "i") == "OK"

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
            (["--from", "redis://:secret@" + old.at, "--to", old.at], "take HOST:PORT"),
            (["--from", old.at, "--to", old.at, "--switch", "--force"], "no --from"),
            (["--from", old.at, "--to", old.at, "--dir", server.dir + "/none"], "--dir"),
        ):
            line = [moving.CLI, "move", *words]
            done = subprocess.run(line, capture_output=True, text=True, check=False)
            assert done.returncode == 2 and text in done.stderr, done
            assert "secret" not in done.stderr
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
        (a_switched_target_stays_so, False),
        (a_switched_target_stays_so, True),
        (commands_of_all_kinds,),
        (late_extension, None),
        (late_extension, REDIS),
        (late_extension_across_a_restart,),
        (a_way_back_without_a_command_keeps_the_fence,
         "FLUSHALL", "--rename-command", "FLUSHALL", ""),
        *((a_way_back_without_a_command_keeps_the_fence, name)
          for name in ("FLUSHALL", "FUNCTION FLUSH", "FUNCTION LOAD")),
        (copies_again_and_keeps,),
        (flushes_leave_half_of_the_keys,),
        (routine_flushes_need_no_copy,),
        (early_writes_to_the_target_are_not_deleted, None),
        (early_writes_to_the_target_are_not_deleted, REDIS),
        (two_primaries_are_no_side,),
        (the_old_side_keeps_nobody_waiting, None),
        (the_old_side_keeps_nobody_waiting, REDIS),
        (an_incomplete_copy_does_not_look_current,),
        (a_kill_or_hangup_leaves_no_hidden_fence,),
        (a_switch_is_saved, None),
        (a_switch_is_saved, REDIS),
        (a_silent_target_leaves_no_fence, None),
        (a_silent_target_leaves_no_fence, REDIS),
        (an_emptied_target_is_not_called_switched,),
        (redis_gets_no_file,),
        (a_full_target_is_not_switched,),
        (an_emptied_source_is_noticed, "WIPE"),
        (an_emptied_source_is_noticed, "FLUSHDB"),
        (a_flush_that_the_tool_has_missed_is_noticed,),
        (zeros_hide_no_loss, "bitmap"),
        (zeros_hide_no_loss, "filter"),
        (zeros_hide_no_loss, "sparse"),
        (zeros_hide_no_loss, "packed"),
        (zeros_hide_no_loss, "scores"),
        (copies_in_vain_become_rare,),
        (equal_data_are_no_emptied_source, "bitmap"),
        (equal_data_are_no_emptied_source, "list"),
        (the_tool_is_no_replica, None),
        (the_tool_is_no_replica, REDIS),
        (redis_stops_without_waiting_for_the_tool,),
        (wait_does_not_count_the_tool_at_a_shutdown,),
        (a_late_reply_deletes_no_library,),
        (the_last_writes_of_a_lost_source_arrive,),
        (writes_during_the_copy_outlast_the_source,),
        (whole_commands_before_a_broken_one_arrive,),
        (a_full_source_is_tried_again, "PSYNC"),
        (a_full_source_is_tried_again, "GETKEYS"),
        (a_busy_source_is_tried_again,),
        (a_value_from_after_the_pause_is_not_copied,),
        (consumers_cost_no_questions,),
        (a_switch_does_not_wait_for_ever,),
        (a_decided_switch_gets_another_minute,),
        (a_switch_outlasts_the_loss_of_its_number,),
        (a_side_without_a_primary_is_named_so,),
        (a_lost_connection_is_no_missing_database, None),
        (a_lost_connection_is_no_missing_database, REDIS),
        (a_finished_switch_ends_the_waits,),
        (a_twin_of_the_target_cannot_claim_the_fence,),
        (a_switch_without_its_fence_begins_again, None),
        (a_switch_without_its_fence_begins_again, REDIS),
        (modules_are_compared,),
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
