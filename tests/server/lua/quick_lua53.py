#!/usr/bin/python3
"""Lua 5.3 beside 5.1: who asks for it gets it, and so does a text that only 5.3 can read. Integers
have 64 bits on all ways, the sandbox and the limits are those of 5.1, and functions of both
versions outlive workers, the server, and reach replicas."""
import contextlib
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402

MARK = "#!lua5.3\n"
BIG = 9007199254740993  # 2^53 + 1: a double has no such number

ANSWERS = [
    # which version
    ("return _VERSION", b"Lua 5.1"), (MARK + "return _VERSION", b"Lua 5.3"),
    ("#!lua\nreturn _VERSION", b"Lua 5.1"),
    ("#!lua5.3 flags=no-writes\r\nreturn _VERSION", b"Lua 5.3"),
    ("return 7 // 2 .. _VERSION", b"3Lua 5.3"), ("#!lua\nreturn 6 & 3", 2),
    ("return 1 << 40", 1 << 40),
    ("for i = 1, 3 do if i < 3 then goto on end do return i end ::on:: end", 3),
    ("local goto = 1 return goto", 1),
    # numbers as text: names of keys
    (MARK + "return 'k:' .. 10 / 2 .. ARGV[1] + 1 .. tostring(2^3) .. table.concat({4 / 2})",
     b"k:51182"),
    (MARK + "return %d .. ''" % BIG, b"%d" % BIG), (MARK + "return ('abcd'):sub(1, 5 / 2)", b"ab"),
    # its own libraries
    (MARK + "return utf8.char(228, 8364) .. utf8.len('äö')", "ä€2".encode()),
    (MARK + "return string.pack('>I4j', 1, -1)", b"\0\0\0\1" + b"\xff" * 8),
    (MARK + "return math.type(1) .. math.maxinteger", b"integer9223372036854775807"),
    (MARK + "return select(2, load('return x', 'n', 't', {x = 5})) or load('return x', 'n', 't', "
     "{x = 5})()", 5),
    (MARK + "local c = coroutine.wrap(function() return pcall(coroutine.yield, 1) end) c() return "
     "{c(2)}", [1, 2]),
    # those of 5.1, with 64 bits
    (MARK + "return cjson.encode({%d, 1.5, 2.0, {a = -%d}})" % (BIG, BIG),
     b'[%d,1.5,2,{"a":-%d}]' % (BIG, BIG)),
    (MARK + "return cjson.decode('[1, %d, 1.5]')[2]" % BIG, BIG),
    (MARK + "return cjson.decode('[1.5, 2]')[1] * 2 .. math.type(cjson.decode('[1e2]')[1])",
     b"3float"),
    (MARK + "return cmsgpack.unpack(cmsgpack.pack(-%d))" % BIG, -BIG),
    (MARK + "return (struct.unpack('>l', struct.pack('>l', %d)))" % BIG, BIG),
    (MARK + "return bit.band(7, 3) .. unpack({4}) .. table.getn({1, 2})", b"342"),
    (MARK + "return redis.call('set', 'n', %d) and redis.call('incr', 'n')" % BIG, BIG + 1),
    (MARK + "return redis.call('incrby', 'n', tonumber(redis.call('get', 'n')) - 1)", 2 * BIG + 1),
    # what a script does to its globals is gone at its next run
    (MARK + "local n = ARGV[1] _ENV = {} return n", b"10"),
    (MARK + "local n = ARGV[1] _ENV = {} return n", b"10"),
    # the same order everywhere
    (MARK + "local t = {} for i = 1, 200 do t[i] = i % 2 end table.sort(t, function(a, b) return "
     "a < b end) return t[1]", 0),
]

# what must end with this error
REFUSED = [
    ("#!lua5.4\nreturn 1", "Unexpected engine in script shebang: #!lua5.4"),
    ("return 5 +", "user_script:1: unexpected symbol near '<eof>'"),
    (MARK + "return 5 +", "user_script:2: unexpected symbol near <eof>"),
    (MARK + "return load(string.char(27) .. 'Lua')", None),
    (MARK + "return string.dump(load('return 1'))", "nil value"),
    (MARK + "return os", "nonexistent global variable 'os'"), (MARK + "return debug", "'debug'"),
    (MARK + "return io", "'io'"),
    (MARK + "return require", "'require'"), (MARK + "return package", "'package'"),
    (MARK + "getmetatable('').__index = nil", "readonly"),
    (MARK + "string.rep = nil", "readonly"), (MARK + "x = 1", "readonly"),
    (MARK + "rawset(_G, 'x', 1)", "readonly"), (MARK + "table.insert(redis, 1)", "readonly"),
    (MARK + "setmetatable(_G, {})", "readonly"),
    (MARK + "getmetatable(_G).__index = {}", "readonly"), (MARK + "utf8.x = 1", "readonly"),
    (MARK + "load('y = 1', 'n', 't')()", "readonly"),
    (MARK + "local s = 'x' while true do s = s .. s end", "not enough memory"),
    (MARK + "local t = {} for i = 1, math.huge do t[i] = {('x'):rep(1e6) .. i} end",
     "not enough memory"),
    (MARK + "return ('x'):rep(1 << 40)", "too large"),
    (MARK + "local function f() return f() + 1 end return f()", "stack overflow"),
    (MARK + "cjson.decode_max_depth(1e9)", "at most 8000 levels"),
    (MARK + "cjson.new().encode_max_depth(1e9)", "at most 8000 levels"),
    (MARK + "cjson.decode_max_depth(8000) return cjson.decode(('['):rep(4e5))", "nested"),
]

# what would never end, and has no instruction of Lua's in it
ENDLESS = [
    "while true do end", "pcall(function() while true do end end) while true do end",
    "table.move({}, 1, 1 << 62, 2)",
    "table.insert(setmetatable({}, {__len = function() return 1 << 62 end}), 1, 1)",
    "coroutine.wrap(function() while true do pcall(error) end end)()",
]

FUNCTION = ("redis.register_function{function_name='%s', flags={'no-writes'}, "
            "callback=function(keys, args) return %s end}")
LIBRARIES = [
    "#!lua name=old\n" + FUNCTION % ("f51", "_VERSION"),
    "#!lua5.3 name=new\nlocal n = 1 << 60\n" + FUNCTION % ("f53", "n | 1"),
    "#!lua name=reads\n" + FUNCTION % ("f", "args[1] // 2"),
]


def text_of(answer):
    return answer.text if isinstance(answer, harness.Error) else ""


def answers(c):
    for script, answer in ANSWERS:
        given = c.command("EVAL", script, 0, 10)
        assert given == answer, (script, given)
    for script, error in REFUSED:
        given = c.command("EVAL", script, 0)
        assert (error or "") in text_of(given) if error else given is None, (script, given)
    never = c.command(
        "EVAL", MARK + "local ran = 0 do setmetatable({}, {__gc = function() ran = 1 end}) end "
        "collectgarbage() collectgarbage() return {ran, #(''):rep(1 << 62)}", 0)
    assert never == [0, 0], never


def on_every_worker(server):
    """What one has loaded or run, the others know by its SHA1."""
    a, b = server.connect_all()
    for script in (MARK + "return 1 << 50", "return 1 << 50"):
        assert b.command("EVALSHA", a.command("SCRIPT", "LOAD", script), 0) == 1 << 50


def json_settings_end_with_their_script(c):
    changes = {"decode_array_with_array_mt": "true", "decode_invalid_numbers": "false",
               "decode_max_depth": "1", "encode_invalid_numbers": "'null'",
               "encode_keep_buffer": "false", "encode_max_depth": "1",
               "encode_number_precision": "2", "encode_sparse_array": "true, 3, 4"}
    for mark in ("#!lua", "#!lua5.3"):
        for name, values in changes.items():
            show = "return cjson.new().encode({cjson.%s()})" % name
            change = "cjson.%s(%s) " % (name, values)
            scripts = [show, change + show, show, change + "error('x')", show]
            library = mark + " name=json\n" + "".join(
                "redis.register_function('j%d', function() %s end)" % s for s in enumerate(scripts))
            assert c.command("FUNCTION", "LOAD", "REPLACE", library) == b"json"
            for calls in ([["EVAL", mark + "\n" + script, 0] for script in scripts],
                          [["FCALL", "j%d" % i, 0] for i in range(len(scripts))]):
                first, changed, later, _, last = c.pipeline(calls)
                assert changed != first == later == last, (calls, first, changed, later, last)
    assert c.command("FUNCTION", "DELETE", "json") == "OK"


def can_be_killed(server):
    runs, asks = server.connect_all()
    for script in ENDLESS:
        runs.send("EVAL", MARK + script, 0)
        harness.wait_for("it can be killed", lambda: asks.command("SCRIPT", "KILL") == "OK")
        assert "Script killed by user" in text_of(runs.read()), script


def functions_work(server):
    with server.connect() as c:
        replies = [c.command(*call) for call in (
            ("FCALL", "f51", 0), ("FCALL", "f53", 0), ("FCALL_RO", "f", 0, 9))]
        assert replies == [b"Lua 5.1", 1 << 60 | 1, 4], replies


def load(c):
    for library in LIBRARIES:
        c.command("FUNCTION", "LOAD", "REPLACE", library)
    engines = {library[1]: library[3] for library in c.command("FUNCTION", "LIST")}
    assert engines == {b"old": b"LUA", b"new": b"LUA5.3", b"reads": b"LUA5.3"}, engines
    assert c.command("FUNCTION", "STATS")[3] == [
        b"LUA", [b"libraries_count", 1, b"functions_count", 1],
        b"LUA5.3", [b"libraries_count", 2, b"functions_count", 2]]
    again = LIBRARIES[1].replace("=new", "=also")
    assert "already exists" in text_of(c.command("FUNCTION", "LOAD", again))
    wrong = c.command("FUNCTION", "LOAD", "#!lua5.3 name=x\nreturn 5 +")
    assert text_of(wrong).endswith("function: user_function:2: unexpected symbol near <eof>"), wrong


def outlive_all(server):
    with server.connect() as c:
        load(c)
        dump = c.command("FUNCTION", "DUMP")
        assert c.command("FUNCTION", "FLUSH") == "OK"
        assert c.command("FUNCTION", "RESTORE", dump) == "OK"
    functions_work(server)
    for pid in harness.children_of(server.process.pid):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(
                "/proc/%d/comm" % pid) as f:
            if f.read().startswith("kv-worker"):
                os.kill(pid, signal.SIGKILL)
    functions_work(server)
    with server.connect() as c:
        assert c.command("DEBUG", "RELOAD") == "OK", "a snapshot"
        functions_work(server)
        assert c.command("CONFIG", "SET", "appendonly", "yes") == "OK"
        harness.wait_for("the log", lambda: server.info("persistence")["kvstash_aof_state"] == "on")
        assert c.command("FUNCTION", "DELETE", "new") == "OK"
        load(c)
        assert c.command("DEBUG", "LOADAOF") == "OK", "the log"
    functions_work(server)
    server.kill_everything()
    server.start()
    functions_work(server)


def reach_replicas(server):
    with harness.Kvstash(workers=1) as replica:
        pair.follow(replica, server)
        pair.wait_for_all(replica, server)
        functions_work(replica)
        with server.connect() as c:
            assert c.command("FUNCTION", "DELETE", "new") == "OK"
            load(c)
        pair.wait_for_all(replica, server)
        functions_work(replica)


def main():
    with harness.Kvstash("--busy-reply-threshold", 20, saves=True) as server:
        with server.connect(timeout=harness.WAIT_S) as c:
            answers(c)
            json_settings_end_with_their_script(c)
        on_every_worker(server)
        can_be_killed(server)
        outlive_all(server)
        reach_replicas(server)


harness.run(main)
