#!/usr/bin/python3
"""A script that runs for long: its worker answers its other clients -BUSY, other workers serve on
but for the shards it holds; it is killed from any worker, and what it has written is undone where
that is allowed. One that wants all memory ends with an error, and the next ones run."""
import os
import re
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

THRESHOLD_MS = 50
BUSY = "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."
ENDLESS = "redis.call('get', KEYS[1]) while true do end"
KILLED = "Script killed by user with SCRIPT KILL..."
# Runs until the server has answered with so many errors.
UNTIL_ERRORS = """
    repeat for i = 1, 1e5 do end
    until redis.call('info', 'stats'):match('total_error_replies:(%d+)') + 0 >= ARGV[1] + 0"""


def begin(server, c, script=ENDLESS, *args):
    """Sends a script and sees it run for too long."""
    logged = server.read_log().count("has been running")
    c.send("EVAL", script, *(args or ("1", "held")))
    harness.wait_for("the script is slow",
                     lambda: server.read_log().count("has been running") > logged)


def end(killer, c):
    assert killer.command("SCRIPT", "KILL") == "OK"
    reply = c.read()
    assert isinstance(reply, harness.Error) and KILLED in reply.text, reply


def refused(c, *command):
    reply = c.command(*command)
    assert isinstance(reply, harness.Error) and reply.text == BUSY, (command, reply)


def same_worker(server):
    """Clients of the script's own worker: new ones too."""
    slow, other, queued, gone = (server.connect() for _ in range(4))
    assert queued.command("MULTI") == "OK" and queued.command("SET", "x", "1") == "QUEUED"
    for turn in range(3):
        begin(server, slow)
        with server.connect() as new:
            refused(new, "GET", "x")
            refused(new, "PING")
            assert new.pipeline([["MULTI"], ["GET", "x"], ["DISCARD"], ["HELLO", "2"]])[0] == "OK"
        for command in (("SET", "x", "2"), ("EVAL", "return 1", "0"), ("SHUTDOWN",), ("INFO",)):
            refused(other, *command)
        assert other.command("SCRIPT", "KILL", "x").text.startswith("ERR wrong number")
        gone.close()
        gone = server.connect()
        end(other, slow)
        assert other.command("GET", "x") is None
    begin(server, slow)
    assert queued.command("EXEC").text == "EXECABORT Transaction discarded because of: " + BUSY
    end(other, slow)
    assert queued.command("GET", "x") is None, "the transaction is gone"
    assert queued.command("MULTI") == "OK"
    begin(server, slow)
    refused(queued, "SET", "x", "1")
    end(other, slow)
    assert queued.command("EXEC").text.startswith("EXECABORT Transaction discarded because of prev")


def one_batch(server):
    """What came with the script is answered beside it; what its client sent behind it runs then."""
    clients = [server.connect() for _ in range(20)]
    with server.connect() as first:
        first.send("DEBUG", "SLEEP", "0.2")
        time.sleep(0.05)
        clients[0].send_raw(harness.encode("EVAL", ENDLESS, "1", "held") +
                            harness.encode("PING"))
        for c in clients[1:]:
            c.send_raw(harness.encode("PING") * 3)
        for c in clients[1:]:
            replies = [c.read() for _ in range(3)]
            assert replies in ([harness.Error(BUSY)] * 3, ["PONG"] * 3), replies
        assert first.read() in ("OK", harness.Error(BUSY))
        end(first, clients[0])
        assert clients[0].read() == "PONG"
    for c in clients:
        assert c.command("PING") == "PONG"
        c.close()


def held_back_first(server):
    """A script that had to wait before it ran is not run again by its worker's look at others."""
    with server.connect() as pauses, server.connect() as slow:
        assert pauses.command("CLIENT", "PAUSE", "200") == "OK"
        begin(server, slow)
        time.sleep(0.1)  # some of these looks
        end(pauses, slow)
        assert slow.command("PING") == "PONG", "one reply for one request"


def more_keys_inside(server):
    """Commands in a script may have more keys than any before, and lead to further shards."""
    many = [w for i in range(5000) for w in ("inside%d" % i, "v")]
    with server.connect() as c:
        for n in (10, 400, 10000):
            assert c.command("EVAL", "return redis.call('mset', unpack(ARGV)).ok", "1", "k",
                             *many[:min(n, 6000)]) == b"OK"
        assert c.command("EXISTS", "inside0", "inside2999") == 2


def waits_and_watches(server):
    """What needs the region comes behind the script."""
    slow, waits, watches, listens = (server.connect() for _ in range(4))
    waits.send("BLPOP", "none", "0.2")
    assert listens.command("SUBSCRIBE", "ch") == [b"subscribe", b"ch", 1]
    begin(server, slow)
    watches.send("WATCH", "x")
    listens.close()
    with server.connect() as killer:
        time.sleep(0.3)
        end(killer, slow)
        assert waits.read() is None and watches.read() == "OK"
        assert killer.command("SET", "x", "3") == "OK"
        assert watches.pipeline([["MULTI"], ["GET", "x"], ["EXEC"]])[-1] is None
        harness.wait_for("nobody listens", lambda: killer.command("PUBLISH", "ch", "m") == 0)
        killer.command("DEL", "x")


def writes(server, killer, slow, free):
    """A script that has written is killed only where that undoes it. free: a key."""
    write = "for i = 1, 50 do redis.call('set', 'w' .. i, i) end "
    killer.command("CONFIG", "SET", "script-kill-rollback", "no")
    killer.command("SET", free, "old")
    errors = int(server.info("stats")["total_error_replies"])
    begin(server, slow, write + UNTIL_ERRORS, "0", errors + 2)
    assert killer.command("SCRIPT", "KILL").text.startswith("UNKILLABLE Sorry the script already")
    refused(killer, "CONFIG", "SET", "script-kill-rollback", "yes")
    assert slow.read() is None and killer.command("DEL", "w1", "w50") == 2
    assert killer.command("CONFIG", "SET", "script-kill-rollback", "yes") == "OK"
    begin(server, slow, write + "while true do end", "0")
    end(killer, slow)
    assert killer.command("EXISTS", "w1", "w50") == 0
    begin(server, slow, "redis.call('append', '%s', 'new') while true do end" % free, "0")
    end(killer, slow)
    assert killer.command("GET", free) == b"old"


def other_workers(server):
    a, b = server.connect_all()
    for slow, other in ((a, b), (b, a)):
        begin(server, slow)
        refused(other, "SET", "held", "1")
        assert other.pipeline([["MULTI"], ["SET", "held", "1"], ["EXEC"], ["PING"]])[2:] == [
            harness.Error("EXECABORT Transaction discarded because of: " + BUSY), "PONG"]
        names = ["free%d" % n for n in range(8)]  # not all are in the shard that the script has
        free = next(k for k in names if other.command("SET", k, "1") == "OK")
        end(other, slow)
        writes(server, other, slow, free)
    with server.connect() as c:
        c.command("CONFIG", "SET", "busy-scope", "server")
        begin(server, a, "while true do end", "0")
        refused(b, "PING")
        end(b, a)
        assert b.command("PING") == "PONG"


GREEDY = [
    "local t = {} while true do t[#t + 1] = ('x'):rep(1000) .. #t end",
    "local s = 'x' while true do s = s .. s end",
    "local t = {} while true do t = {t} end",
    "return ('x'):rep(1e10)",
    "pcall(function() local t = {} while true do t[#t + 1] = {} end end) return redis.call('no')",
]


def memory(server):
    """Lua's memory is full at any moment, also behind a script and in front of the next one."""
    with server.connect() as c:
        processes = harness.children_of(server.process.pid)
        for script in GREEDY:
            assert isinstance(c.command("EVAL", script, "0"), harness.Error), script
            assert c.command("EVAL", "return {KEYS[1], ARGV[1]}", "1", "k", "v") == [b"k", b"v"]
        text = "return #'%s'" % ("x" * 1000000)
        for i in range(40):  # more than there is room for: old ones are forgotten
            assert c.command("EVAL", "%s + %d" % (text, i), "0") == 1000000 + i
        assert harness.children_of(server.process.pid) == processes, "no worker has died"


ENDLESS_OTHERWISE = [  # where nobody looks at a script between its instructions
    "xpcall(function() while true do end end, function() while true do end end)",
    "coroutine.wrap(function() pcall(function() while true do end end) while true do end end)()",
    "local t = {} for i = 1, 9 do t[i] = t end return t",
    "local t = {} for i = 1, 99 do t[i] = {} end for i = 1, 99 do t = {t, t} end cjson.encode(t)",
]


def killed_everywhere(server):
    with server.connect() as slow, server.connect() as other:
        for script in ENDLESS_OTHERWISE:
            begin(server, slow, script, "0")
            end(other, slow)
            assert slow.command("PING") == "PONG", script


REFUSED = [  # what would end the process, or hold it for minutes
    "table.insert({}, -2e9, 1)",
    "local c = cjson.new() c.encode_sparse_array(false, 0) c.encode({[2e9] = 1})",
    "local t = {} t[1] = t t[2] = t return cjson.encode(t)",
]


def refused_at_once(server):
    with server.connect() as c:
        processes = harness.children_of(server.process.pid)
        for script in REFUSED:
            assert isinstance(c.command("EVAL", script, "0"), harness.Error), script
        assert harness.children_of(server.process.pid) == processes, "no worker has died"


# cjson's buffers are no memory of Lua's: those of many, and those of texts for which Lua has none.
LONG_ONES = (
    "local t, k = ('x'):rep(2^20), {} for i = 1, 99 do k[i] = cjson.new() k[i].encode(t) end"
)
TOO_LONG = """
    local x, full, failed = ('x'):rep(2^20), {}, 0
    local text = '["' .. x .. x .. x .. x .. '"]'
    while pcall(function() full[#full + 1] = x .. #full end) do end
    for i = 1, 20 do failed = failed + (pcall(cjson.decode, text) and 0 or 1) end
    return failed"""


def nothing_is_left(server):
    """Memory comes back: behind a script that took it, and by SCRIPT FLUSH and FUNCTION FLUSH."""
    with server.connect() as c:
        before = private_kib(server)
        c.command("EVAL", LONG_ONES, "0")
        assert private_kib(server) < before + 50000
        c.command("SCRIPT", "FLUSH")
        before = private_kib(server)
        assert c.command("EVAL", TOO_LONG, "0") == 20
        c.command("SCRIPT", "FLUSH")
        harness.wait_for("buffers are freed", lambda: private_kib(server) < before + 20000)
        script = "return '%d" + "x" * 1000000 + "'"
        library = ("#!lua name=l%d\nlocal s = '%d" + "x" * 1000000 +
                   "' redis.register_function('f%d', function() return s end)")
        for flush, load in (("SCRIPT", lambda i: ("SCRIPT", "LOAD", script % i)),
                            ("FUNCTION", lambda i: ("FUNCTION", "LOAD", library % (i, i, i)))):
            assert c.command(flush, "FLUSH") == "OK"
            before = private_kib(server)
            for i in range(20):
                assert not isinstance(c.command(*load(i)), harness.Error), flush
            assert private_kib(server) > before + 15000, flush
            assert c.command(flush, "FLUSH") == "OK"
            harness.wait_for("memory comes back", lambda b=before: private_kib(server) < b + 5000)


def private_kib(server):
    """Of all its processes together."""
    total = 0
    for pid in harness.children_of(server.process.pid):
        with open("/proc/%d/status" % pid, encoding="ascii") as f:
            total += int(re.search("^RssAnon:\\s+([0-9]+)", f.read(), re.M)[1])
    return total


def much_is_said(server):
    """What a script says waits for its end, and takes no memory without end."""
    say = "local s = ('x'):rep(1e6) for i = 1, 300 do redis.log(redis.%s, s) end %s"
    with server.connect() as slow, server.connect() as other:
        before = private_kib(server)
        for level in "LOG_DEBUG", "LOG_WARNING":
            assert slow.command("EVAL", say % (level, "return redis.call('ping')"), "0") == "PONG"
            assert private_kib(server) < before + 100000, level
            begin(server, slow, say % (level, "while true do end"), "0")
            assert private_kib(server) < before + 100000, level
            end(other, slow)
        assert slow.command("EVAL", "return redis.pcall()", "0").text.endswith("redis lib call")


def keys_wait(server):
    """Keys make room for clients' buffers, but not while a script runs."""
    with server.connect() as slow, server.connect() as other, server.connect() as killer:
        killer.pipeline([("SET", "k%d" % i, "x" * 100) for i in range(1000)])
        limit = int(server.info("memory")["used_memory"]) + 300000
        policy = ("maxmemory-policy", "allkeys-lru")
        assert killer.command("CONFIG", "SET", "maxmemory", limit, *policy) == "OK"
        begin(server, slow)
        half = b"x" * 1500000
        other.send_raw(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$3000000\r\n" + half)
        for _ in range(20):
            refused(killer, "PING")
        end(killer, slow)
        assert killer.command("CONFIG", "SET", "maxmemory", 0) == "OK"
        other.send_raw(half + b"\r\n")
        assert other.read() == "OK"


def main():
    # what a worker does for its other clients while a script runs there after all
    options = ("--busy-reply-threshold", THRESHOLD_MS, "--offload-workers", 0)
    with harness.Kvstash(*options, workers=1) as server:
        more_keys_inside(server)
        same_worker(server)
        held_back_first(server)
        one_batch(server)
        waits_and_watches(server)
        killed_everywhere(server)
        much_is_said(server)
        keys_wait(server)
    with harness.Kvstash("--maxmemory-clients", 64 << 20, *options[2:], workers=1) as server:
        memory(server)
        refused_at_once(server)
        nothing_is_left(server)
    with harness.Kvstash(*options, workers=2) as server:
        other_workers(server)
    with harness.Kvstash(*options, workers=1, check=False) as server:
        with server.connect() as slow, server.connect() as other:
            begin(server, slow)
            other.send("SHUTDOWN", "NOSAVE")
            assert server.wait_end() == 0


harness.run(main)
