#!/usr/bin/python3
"""Each input that hurt Redis or Valkey in a published advisory (SECURITY.md) gets an ordinary reply
or an error here, and no process crashes. Arguments name the cases to run; the default is all."""
import contextlib
import math
import os
import re
import subprocess
import sys
import unittest.mock

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import preload  # noqa: E402
import series_payload  # noqa: E402
import values_dump  # noqa: E402

CLI = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")
BAD = harness.Error("ERR Bad data format")
LUA53 = "#!lua5.3\n"


def refused(reply, words):
    return isinstance(reply, harness.Error) and words in reply.text


def run(c, script):
    return c.command("EVAL", script, 0)


def restore(c, value):
    return c.command("RESTORE", "k", 0, values_dump.payload(value), "REPLACE")


# ---- Lua -----------------------------------------------------------------------------------------


def tohex(_, c):
    """CVE-2024-31449"""
    for head in "", LUA53:
        assert run(c, head + "return bit.tohex(65535, -2147483648)") == b"0000FFFF"


def finalizers(_, c):
    """CVE-2024-46981"""
    assert refused(run(c, "return type(newproxy)"), "nonexistent global")
    script = """local ran = 0
        setmetatable({}, {__gc = function() ran = 1 end}) collectgarbage() return ran"""
    assert run(c, script) == run(c, LUA53 + script) == 0


def unpack(_, c):
    """CVE-2025-46817"""
    for first, last in (0, 2**31 - 1), (-(2**31), 2**31 - 1), (-(2**31), 0), (-1, 2**31 - 1):
        for head in "", LUA53:
            script = head + "return {unpack({1, 2, 3}, %d, %d)}" % (first, last)
            assert refused(run(c, script), "too many results to unpack"), script
    assert run(c, "return select('#', unpack({}, 2^31 - 2, 2^31 - 1))") == 2


def environments(_, c):
    """CVE-2025-46818"""
    for name in "getfenv", "setfenv", "debug":
        assert refused(run(c, "return type(%s)" % name), "nonexistent global"), name


def metatables(_, c):
    """CVE-2025-46818"""
    for change in "getmetatable('').__add = type", "getmetatable('').__index.rep = type":
        for head in "", LUA53:
            assert refused(run(c, head + change), "readonly table"), change


def chunk_name(_, c):
    """CVE-2025-49844. The parser would call the reader once more, when only it has the name."""
    script = """local calls = 0
        local chunk = load(function() calls = calls + 1 collectgarbage() end)
        return {calls, type(chunk)}"""
    assert run(c, script) == [1, b"function"]


def line_ends(_, c):
    """CVE-2025-67733"""
    c.command("HELLO", 3)
    for text in r"a\r\n+b", r"a\0\r\n+b":
        for script in (
            "return {err = '%s'}",
            "return {ok = '%s'}",
            "return {big_number = '%s'}",
            "return redis.error_reply('%s')",
            "return redis.status_reply('%s')",
            "error('%s')",
            "error({err = '%s'})",
            "return redis.call('config', '%s')",
        ):
            for head in "", LUA53:
                c.send_raw(harness.encode("EVAL", head + script % text, 0) + b"PING\r\n")
                replies = b""
                while not replies.endswith(b"+PONG\r\n"):
                    assert (more := c.sock.recv(4096)), "the connection was closed"
                    replies += more
                assert replies.count(b"\r") == replies.count(b"\n") == 2, (script % text, replies)


def verbatim_format(_, c):
    """A NUL in the format ends it, as in Redis."""
    c.command("HELLO", 3)
    c.send("EVAL", r"return {verbatim_string = {format = 'a\0b', string = 'x'}}", 0)
    assert c.read_raw() == b"=5\r\na  :x\r\n"


def sparse_arrays(_, c):
    """cjson keeps the highest key in an int, and then ends the process if the text is too long."""
    script = "local json = cjson.new() json.encode_sparse_array(true, 2, %d) return json.encode(%s)"
    table = "{[2^32] = 1, %s}" % ", ".join("[%d] = 1" % (120000000 + i) for i in range(15))
    for head in "", LUA53:
        reply = run(c, head + script % (2**31 - 1, table))
        assert refused(reply, "the text would be too long"), "%.100r" % reply
        assert run(c, head + script % (10, "{[1700000000000] = 1}")) == b'{"1700000000000":1}'


def full_sync_beside_a_function(*_):
    """CVE-2026-23631. The password delays the full sync until the function runs."""
    library = """#!lua name=old
        redis.register_function{function_name = 'spin', flags = {'no-writes'},
                                callback = function() while true do end end}"""
    with harness.Kvstash("--requirepass", "word") as primary, harness.Kvstash(
        "--busy-reply-threshold", 10, "--worker-timeout", 60000
    ) as replica, replica.connect() as c, primary.connect() as admin:
        assert c.command("FUNCTION", "LOAD", library) == b"old"
        assert c.command("SET", "k", 1) == "OK"  # a replica without data runs no function
        assert c.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
        c.send("FCALL_RO", "spin", 0)
        replica.expect_logged("a script has been running")
        assert admin.command("AUTH", "word") == admin.command("CONFIG", "SET", "requirepass", "")
        harness.wait_for("the full sync", lambda: primary.info()["sync_full"] != "0")
        assert replica.command("FUNCTION", "KILL") == "OK"
        assert isinstance(c.read(), harness.Error)
        harness.wait_for("the link", lambda: replica.info()["master_link_status"] == "up")
        assert refused(c.command("FCALL_RO", "spin", 0), "Function not found")


# ---- commands ------------------------------------------------------------------------------------


def selectors(_, c):
    """CVE-2024-31227, CVE-2024-51741"""
    for rule in "%~", "%", "%~key", "(%~ +get)", "(% +get)":
        assert refused(c.command("ACL", "SETUSER", "u", rule), "Syntax error"), rule
    assert len(c.command("ACL", "LIST")) == 1


def patterns(_, c):
    """CVE-2024-31228"""
    key = b"a" * 500000
    assert c.command("SET", key, 1) == "OK"
    assert c.command("KEYS", "*?" * len(key)) == [key]
    assert c.command("KEYS", "a*" * 50 + "b") == []


def hyperloglogs(_, c):
    """CVE-2025-32023. Its runs of registers go on far past the last one."""
    value = b"HYLL\1" + bytes(10) + b"\x80" + b"\x7f\xff\xff" * 900
    assert c.command("SET", "h", value) == "OK"
    for words in "PFCOUNT h", "PFCOUNT h other", "PFMERGE other h":
        assert refused(c.command(*words.split()), "INVALIDOBJ"), words


def many_ids(_, c):
    """CVE-2025-62507"""
    assert c.command("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM") == "OK"
    ids = ["%d-1" % n for n in range(5000)]
    assert c.command("XACKDEL", "s", "g", "IDS", len(ids), *ids) == [-1] * len(ids)


def empty_requests(_, c):
    """CVE-2026-27623"""
    c.send_raw(b"*0\r\nPING\r\n*-1\r\nPING\r\n")
    assert c.read() == c.read() == "PONG"


def killed_while_blocked(server, c):
    """CVE-2026-23479. One transaction wakes the clients and kills them."""
    with contextlib.ExitStack() as stack:
        waiting = [stack.enter_context(server.connect()) for _ in range(4)]
        kills = [("CLIENT", "KILL", "ID", x.command("CLIENT", "ID")) for x in waiting]
        for x in waiting:
            x.send_raw(b"BLPOP queue 0\r\nPING\r\n")
        harness.wait_for("they wait", lambda: server.info("clients")["blocked_clients"] == "4")
        replies = c.pipeline([("MULTI",), ("RPUSH", "queue", *"abcd"), *kills, ("EXEC",)])
        assert replies[-1] == [4, 1, 1, 1, 1]
        for x in waiting:
            x.read_to_end()


# ---- payloads and files --------------------------------------------------------------------------


def zipmaps(_, c):
    """CVE-2026-25243"""

    def zipmap(length):
        pairs = b"\1\1f" + length + b"\0v\xff"
        return bytes([9, len(pairs)]) + pairs

    assert restore(c, zipmap(b"\1")) == "OK"
    for length in b"\xfe\1\0\0\0", b"\x40", b"\xfe\0\0\0\x10":
        assert restore(c, zipmap(length)) == BAD, length


def pending_entries(_, c):
    """CVE-2026-63639, CVE-2026-66373"""
    entry, time = (7).to_bytes(8, "big") + (1).to_bytes(8, "big"), bytes(8)
    group = b"\x0f\0\0\x09\x07\1\1g\x05\1\1" + entry + time + b"\2"
    first, second = (b"\1" + name + time + b"\1" + entry for name in (b"a", b"b"))
    assert restore(c, group + b"\1" + first) == "OK"
    assert restore(c, group + b"\2" + first + second) == BAD


def series(_, c):
    """CVE-2026-25588. The chunk's count includes a sample that lies past its last byte."""
    parts = series_payload.series(8, [[(10, 1.5), (20, 2.5)]], plain=True)
    assert restore(c, series_payload.encode(8, parts)) == "OK"
    parts[-1] = parts[-1][:31]
    assert restore(c, series_payload.encode(8, parts)) == BAD


def sketch(c, make, parts, at):
    """parts[at] has the bytes. Without the last of them the payload is refused."""
    assert c.pipeline([("DEL", "k"), make.split()])[1] == "OK"
    type_id = c.command("DUMP", "k")[:10]
    assert restore(c, type_id + series_payload.encode(0, parts)[10:]) == "OK"
    parts[at] = parts[at][:-8]
    assert restore(c, type_id + series_payload.encode(0, parts)[10:]) == BAD


def bloom_filters(_, c):
    """CVE-2026-25589, like the next three"""
    layer = [100, 0.01, math.ceil(math.log(2) * 9.5), 9.5, 1024, 0, bytes(128), 0]
    sketch(c, "BF.RESERVE k 0.01 100", [0, 1, 5, 2, *layer], -2)


def cuckoo_filters(_, c):
    sketch(c, "CF.RESERVE k 64", [1, 32, 0, 0, 2, 20, 1, 32, bytes(64)], -1)


def count_min_sketches(_, c):
    sketch(c, "CMS.INITBYDIM k 8 2", [8, 2, 0, bytes(64)], -1)


def top_k_sketches(_, c):
    sketch(c, "TOPK.RESERVE k 1", [1, 8, 2, 0.9, bytes(128), bytes(24), b"\0"], 4)


def long_names(server, _):
    """CVE-2025-27151"""
    manifest = os.path.join(server.dir, "long.aof.manifest")
    with open(manifest, "w", encoding="ascii") as f:
        f.write("file %s seq 1 type i\n" % ("n" * 900))
    for path, words in (manifest, "longer than 255"), (server.dir + "/n" * 5000, "too long"):
        done = subprocess.run([CLI, "check", path], capture_output=True, text=True, check=False)
        assert done.returncode > 0, done
        assert path != manifest or words in done.stdout + done.stderr, done


# ---- connections ---------------------------------------------------------------------------------


def errors_of_accept(server, _):
    """CVE-2025-48367. A worker logs it when it stops accepting."""
    library = os.path.join(server.dir, "bad_accept.so")
    source = os.path.join(harness.TOP, "tests/lib/bad_accept.c")
    preload.build(library, source)
    with unittest.mock.patch.dict(os.environ, preload.variables(library)):
        with harness.Kvstash(workers=1) as other:
            assert all(other.command("PING") == "PONG" for _ in range(20))
    assert "cannot accept" not in other.log, other.log


CASES = (
    *(tohex, finalizers, unpack, environments, metatables, chunk_name, line_ends, verbatim_format),
    *(sparse_arrays, full_sync_beside_a_function, selectors, patterns, hyperloglogs, many_ids),
    *(empty_requests, killed_while_blocked, zipmaps, pending_entries, series, bloom_filters),
    *(cuckoo_filters, count_min_sketches, top_k_sketches, long_names, errors_of_accept),
)


def check_table():
    """SECURITY.md names only cases that exist, and every advisory that a case names."""
    with open(os.path.join(harness.TOP, "SECURITY.md"), encoding="utf-8") as f:
        page = f.read()
    cells = re.findall(r"^\|.*\| ((?:`\w+`,? ?)+) \|$", page, re.M)
    named = set(re.findall(r"\w+", " ".join(cells)))
    assert named and named <= {case.__name__ for case in CASES}, named
    for case in CASES:
        for number in re.findall(r"CVE-([\d-]+)", case.__doc__ or ""):
            assert number in page, number


def main():
    check_table()
    with harness.Kvstash(workers=1) as server:
        for case in CASES:
            if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
                with server.connect() as c:
                    assert c.command("FLUSHALL") == "OK"
                    harness.case(case, server, c)


harness.run(main)
