#!/usr/bin/python3
"""quick_rollback.py - the rules of rollback-on-error: what is undone, what is refused, who learns
of it, and how long a connection keeps its choice. tests/proofs/ways/test_rollback.py tries every
writing command."""
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import exporting  # noqa: E402
import harness  # noqa: E402
import successor  # noqa: E402
import workers  # noqa: E402

ON = "CLIENT", "ROLLBACK-ON-ERROR", "ON"
FAILS = "LSET", "missing", 0, "x"
LUAS = "#!lua", "#!lua5.3"
WRITE = "redis.call('INCR', 'n') "
ENDS_IN_ERROR = [
    "error('no')", "error({err = 'NO'})", "error()", "return redis.error_reply('NO')",
    "return {err = 'NO'}", "redis.call('LSET', 'missing', 0, 'x')", "redis.call('nothing')",
    "return redis.pcall('LSET', 'missing', 0, 'x')", "return missing_global"]
ENDS_WELL = ["pcall(error, 'no')", "redis.pcall('LSET', 'missing', 0, 'x')", "return false",
             "return {{err = 'NO'}}", "return '-NO'", "return -1"]
IRREVERSIBLE = [
    "CONFIG SET maxclients 77", "ACL SETUSER ann", "BGSAVE", "DEBUG SLEEP 0", "SLOWLOG RESET",
    "MIGRATE 127.0.0.1 {port} n 0 10", "SCRIPT KILL", "FUNCTION KILL", "MONITOR", "SUBSCRIBE a",
    "PSUBSCRIBE a", "SSUBSCRIBE a", "UNSUBSCRIBE", "AUTH default a", "HELLO 3", "READONLY",
    "READWRITE", "SCRIPT DEBUG YES", "CLIENT CAPA redirect", "CLIENT NO-TOUCH ON",
    "CLIENT NO-EVICT ON", "CLIENT REPLY OFF", "CLIENT SETINFO LIB-NAME a", "CLIENT SETNAME a",
    "CLIENT TRACE OFF", "CLIENT TRACKING ON", "CLIENT WRITE-QUORUM 1", "CLIENT KILL ID 999999",
    "REPLICAOF NO ONE"]


class Server(successor.Upgradable, exporting.Exporting):
    """Can be upgraded, and has an exporter."""


def flagged(body, lua="#!lua"):
    return "EVAL", "%s flags=rollback-on-error\n%s" % (lua, body), 0


def library(body, lua="#!lua", flags="'rollback-on-error'"):
    return "FUNCTION", "LOAD", "REPLACE", (
        "%s name=lib\nredis.register_function{function_name = 'f', flags = {%s}, "
        "callback = function() %s end}" % (lua, flags, body))


def execute(c, *commands):
    return c.pipeline([["MULTI"], *commands, ["EXEC"]])[-1]


def fails(reply, words=""):
    assert isinstance(reply, harness.Error) and words in reply.text, reply


def rollbacks(c):
    info = c.command("INFO", "stats").decode()
    return int(info.split("total_rollbacks:")[1].split()[0])


def is_on(c):
    """CLIENT INFO and the behaviour agree."""
    shown = b" rollback-on-error=on " in c.command("CLIENT", "INFO")
    assert isinstance(execute(c, FAILS), harness.Error) == shown
    return shown


def scripts(_, c):
    for lua in LUAS:
        for end in ENDS_IN_ERROR + ENDS_WELL:
            c.command("SET", "n", 0)
            c.command(*library(WRITE + end, lua))
            usual = c.command("EVAL", "%s\n%s" % (lua, WRITE + end), 0)
            replies = c.pipeline([flagged(WRITE + end, lua), ("FCALL", "f", 0), ("GET", "n")])
            if end in ENDS_WELL:
                assert replies == [usual, usual, b"3"], (end, replies)
                continue
            fails(replies[0], usual.text.split(" script: ")[0].split(" script ")[0])
            fails(replies[1])
            assert replies[2] == b"1", (lua, end)
    assert "rollback-on-error" in repr(c.command("FUNCTION", "LIST"))
    c.pipeline([ON, ("SET", "n", 0), library(WRITE + "error('no')", flags="")])
    fails(c.command("EVAL", WRITE + "error('no')", 0))
    fails(c.command("FCALL", "f", 0))
    assert c.command("GET", "n") == b"0"


def script_in_usual_multi(_, c):
    for lua in LUAS:
        script = flagged(WRITE + "redis.call('DEL', 'kept') return {err = 'NO'}", lua)
        no = harness.Error("NO")
        c.command("DEL", "n")
        assert execute(c, ("SET", "kept", 1), ("INCR", "n"), script, ("INCR", "n"), script,
                       ("GET", "kept")) == ["OK", 1, no, 2, no, b"1"]
        assert execute(c, script, flagged("return " + WRITE), script) == [no, 3, no]  # no keys


def transactions(server, c):
    fails(c.command("CLIENT", "ROLLBACK-ON-ERROR", "maybe"), "syntax")
    c.pipeline([ON, ("SET", "n", 1)])
    assert execute(c, ("INCR", "n"), ("GET", "none"), ("SET", "n", 0, "NX")) == [2, None, None]
    assert execute(c) == []
    reply = execute(c, ("INCR", "n"), ("SELECT", 1), ("SET", "n", 7), FAILS, ("SET", "late", 1))
    assert reply.text == ("EXECABORT Transaction rolled back because command 4 (lset) failed: "
                          "ERR no such key")
    fails(execute(c, ("FLUSHALL",), library("return 1"), ("FCALL", "f", 0), FAILS), "command 4")
    fails(c.command("FCALL", "f", 0), "Function not found")
    long_error = "NO " + "x" * 100000
    fails(execute(c, ("INCR", "n"), ("EVAL", "return {err = ARGV[1]}", 0, long_error)), long_error)
    assert c.pipeline([("GET", "n"), ("DBSIZE",), ("SELECT", 1), ("DBSIZE",)]) == [b"2", 1, "OK", 0]
    c.pipeline([("ACL", "SETUSER", "bob", "on", "nopass", "~*", "+@all"), ("AUTH", "bob", "x"),
                ("MULTI",), ("SET", "a", 1), ("DEL", "b")])
    server.command("ACL", "SETUSER", "bob", "-del")
    fails(c.command("EXEC"), "command 2 (del) failed: NOPERM")
    assert c.command("EXISTS", "a") == 0


def texts_stay_known(_, c):
    """Also that of a script whose turn never came; but not one that does not compile."""
    sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
    c.command(*ON)
    for send in lambda text: ("EVAL", text, 0), lambda text: ("SCRIPT", "LOAD", text):
        for commands in (send("return 1"), FAILS), (FAILS, send("return ("), send("return 1")):
            c.command("SCRIPT", "FLUSH")
            fails(execute(c, *commands), "(lset) failed")
            assert b"number_of_cached_scripts:1\r" in c.command("INFO", "memory"), commands
            assert c.command("SCRIPT", "EXISTS", sha) == [1]


def refusals(server, c):
    c.pipeline([ON, ("SET", "n", 1)])
    port = harness.silent_port()
    for line in IRREVERSIBLE:
        words = line.format(port=port).split()
        for commands in [("INCR", "n"), words], [words, ("INCR", "n")]:
            _, *queued, reply = c.pipeline([["MULTI"], *commands, ["EXEC"]])
            assert sum("cannot be rolled back" in repr(r) for r in queued) == 1, (line, queued)
            fails(reply, "EXECABORT")
    fails(c.pipeline([["MULTI"], IRREVERSIBLE[0].split(), ["EXEC"]])[1], "'config|set' cannot")
    fails(c.pipeline([["MULTI"], ON, ["EXEC"]])[1], "not allowed inside a transaction")
    assert c.command("CONFIG", "GET", "maxclients")[1] != b"77"
    with server.connect() as usual:
        for call in "'MIGRATE', '127.0.0.1', %d, 'n', 0, 10" % port, "'SLOWLOG', 'RESET'":
            fails(usual.command(*flagged(WRITE + "redis.call(%s)" % call)), "cannot be rolled back")
    assert c.command("GET", "n") == b"1"
    sentinel = [line.split() for line in ("SLAVEOF NO ONE", "CLIENT KILL TYPE pubsub")]
    assert execute(c, *sentinel) == ["OK", 0]


def nobody_learns(server, c):
    """Each of them gets a marker first."""
    writes = [("RPUSH", "list", "undone"), ("SET", "watched", 1), ("PUBLISH", "news", "undone")]
    script = flagged("".join("redis.call%r " % (w,) for w in writes) + "error('no')")
    with server.connect() as waiter, server.connect() as watcher, server.connect() as listener, \
            server.connect() as cache, harness.settings({"notify-keyspace-events": "KEA"}, server):
        waiter.send("BLPOP", "list", 0)
        harness.wait_for("it waits", lambda: server.info("clients")["blocked_clients"] == "1")
        watcher.command("WATCH", "watched")
        listener.command("PSUBSCRIBE", "*")
        cache.pipeline([("HELLO", 3), ("CLIENT", "TRACKING", "ON"), ("MGET", "watched", "marker")])
        fails(c.command(*script))
        fails(execute(c, ("GET", "other"), script)[1])
        c.pipeline([ON, ("WATCH", "own")])
        fails(execute(c, *writes, ("FLUSHALL",), FAILS), "command 5")
        assert execute(watcher) == []
        c.pipeline([("PUBLISH", "news", "marker"), ("MSET", "marker", 1, "own", 1)])
        assert listener.read()[2:] == [b"news", b"marker"]
        assert cache.read() == [b"invalidate", [b"marker"]]
        # The failed EXEC has ended its WATCH, and what precedes a script that fails is served.
        assert execute(c) == []
        c.command("CLIENT", "ROLLBACK-ON-ERROR", "OFF")
        execute(c, ("RPUSH", "list", "marker"), script)
        assert waiter.read() == [b"list", b"marker"]


def counts(server, c):
    def changes():
        info = c.command("INFO").decode().split()
        return [line for line in info if line.startswith(("rdb_changes", "expired_keys", "lazyf"))]

    c.pipeline([("DEBUG", "SET-ACTIVE-EXPIRE", 0), ("SET", "brief", 1, "PX", 1),
                ("RPUSH", "long", *range(1000)), ("DEBUG", "SLEEP", 0.01)])
    c.command("CONFIG", "RESETSTAT")
    before = changes()
    script = flagged("redis.call('INCR', 'brief') redis.call('UNLINK', 'long') error('no')")
    c.command(*script)
    execute(c, script, script)
    c.pipeline([flagged("return 1"), ("EVAL", "error('no')", 0), ON])
    execute(c, ("INCR", "brief"), ("UNLINK", "long"), FAILS, ("ECHO", "never"))
    execute(c, script)
    harness.wait_for("they are counted", lambda: rollbacks(c) >= 5)
    assert rollbacks(c) == 5 and changes() == before, (rollbacks(c), changes(), before)
    harness.wait_for("the metric has them", lambda: (
        server.metrics()[0]["kvstash_rollbacks_total", ()] == 5))
    stats = c.command("INFO", "commandstats", "errorstats")
    assert b"cmdstat_echo" not in stats and b"errorstat_EXECABORT:count=2\r" in stats, stats
    assert b"failed_calls=1" in stats.split(b"cmdstat_lset")[1].split(b"\n")[0], stats
    c.command("DEBUG", "SET-ACTIVE-EXPIRE", 1)


def counts_once_if_it_runs_again(_, c):
    """The long command has the transaction begin again in an offload worker."""
    c.command("RPUSH", "long", *range(12000))
    before = rollbacks(c)
    execute(c, flagged(WRITE + "error('no')"), ("LPOS", "long", "none"))
    harness.wait_for("it is counted", lambda: rollbacks(c) > before)
    assert rollbacks(c) == before + 1


def parameter(server, c):
    with harness.settings({"rollback-on-error": "yes"}, server), server.connect() as new:
        assert is_on(new) and not is_on(c)
        new.command("CLIENT", "ROLLBACK-ON-ERROR", "OFF")
        c.command("RESET")
        assert is_on(c) and not is_on(new)
    assert is_on(c)
    c.command("RESET")
    assert not is_on(c)


def choice_survives(server, c):
    """Whatever the parameter says meanwhile, and also between MULTI and EXEC."""
    def move():
        for client in c, off:
            assert client.command("LPOS", "long", "none") is None

    def kill():
        for worker in range(server.workers):
            pid = workers.pid_by_name(server, worker)
            os.kill(pid, signal.SIGKILL)
            harness.wait_for("its successor", lambda w=worker, old=pid: (
                workers.pid_by_name(server, w) not in (None, old)))

    if "does not let processes share" in server.read_log():
        raise harness.Skip("here connections end with their worker: the log says why")
    c.pipeline([ON, ("RPUSH", "long", *range(12000)), ("SET", "n", 0)])
    with server.connect() as off, server.connect() as queued:
        queued.command(*ON)
        for value in "no", "yes":
            for event in move, kill, lambda: server.upgrade(harness.KVSTASH):
                assert not is_on(off)
                server.command("CONFIG", "SET", "rollback-on-error", value)
                queued.pipeline([["MULTI"], ["INCR", "n"], ["LPOS", "long", "none"]])
                event()
                assert is_on(c) and not is_on(off)
                fails(queued.pipeline([FAILS, ["EXEC"]])[1], "command 3")
    assert c.command("GET", "n") == b"0"


def main():
    server = Server()
    server.announced = None
    with server:
        for case in (scripts, script_in_usual_multi, transactions, texts_stay_known, refusals,
                     nobody_learns, counts, counts_once_if_it_runs_again, parameter,
                     choice_survives):
            with server.connect() as c:
                c.pipeline([["FLUSHALL"], ["FUNCTION", "FLUSH"]])
                harness.case(case, server, c)


harness.run(main)
