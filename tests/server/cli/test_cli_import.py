#!/usr/bin/python3
"""What kvstash-cli import must not do to a server: run anything in another database than its own, touch databases that were not asked for, stop
for ever at a key that is too large, leave half-built keys behind, take a library that is there for an error."""
import json
import os
import random
import signal
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

CLI = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")
LIBRARY = "#!lua name=lib\nredis.register_function('f', function(keys, args) return 1 end)"
DATABASES = 40  # more than an import has connections


def run(server, *args, status=0):
    done = subprocess.run([CLI, "-p", str(server.port)] + [str(a) for a in args], capture_output=True, check=False, timeout=harness.REPLY_S)
    told = done.stderr.decode("utf-8", "backslashreplace")
    assert status is None or done.returncode == status, "%r: status %d\n%s" % (args, done.returncode, told)
    return told


def write_log(path, commands):
    with open(path, "wb") as f:
        f.write(b"".join(harness.encode(*c) for c in commands))


def write_lines(path, lines):
    with open(path, "w", encoding="utf-8") as f:
        f.writelines(json.dumps(line) + "\n" for line in lines)


def rejects(path):
    with open(path + ".import-rejects", encoding="utf-8") as f:
        return [json.loads(line) for line in f]


def get(server, db, key):
    with server.connect() as c:
        assert c.command("SELECT", db) == "OK"
        return c.command("GET", key)


def fresh(server, *commands):
    with server.connect() as c:
        assert c.command("FLUSHALL") == "OK" and c.command("FUNCTION", "FLUSH") == "OK"
        for command in commands:
            reply = c.command(*command)
            assert not isinstance(reply, harness.Error), (command, reply)


def own_database(server, top):
    """A SELECT that fails, for whatever reason, ends the import before anything behind it runs."""
    keys, log = os.path.join(top, "db.json"), os.path.join(top, "db.aof")
    write_lines(keys, [{"db": db, "key": "k", "type": "string", "value": "of %d" % db} for db in (1, DATABASES)])
    write_log(log, [["SELECT", 1], ["SET", "k", "of 1"], ["SELECT", DATABASES], ["FLUSHDB"], ["SET", "k", "x"]])
    fresh(server, ["ACL", "SETUSER", "fixed", "on", ">p", "~*", "+@all", "-select"])
    for path, how in ((keys, []), (keys, ["--commands"]), (log, [])):
        for user, db in (([], 1), (["--user", "fixed", "--pass", "p"], 0)):
            fresh(server, ["SET", "k", "precious"])
            told = run(server, "import", "--replace", *how, *user, path, status=1)
            assert "database %d cannot be selected" % (DATABASES if db == 1 else 1) in told, told
            assert get(server, 0, "k") == b"precious" and get(server, 1, "k") == (b"of 1" if db == 1 else None), told


def transactions(server, top):
    """redis-server writes a transaction's SELECT behind MULTI: it must hold whether or not the transaction is refused."""
    path = os.path.join(top, "multi.aof")
    for bad, reply in ((["NOSUCH"], None), (["GET", "a"], b"1")):
        write_log(path, [["SET", "x", "0"], ["MULTI"], ["SELECT", 3], ["SET", "a", "1"], ["SELECT", 30], bad, ["EXEC"], ["SET", "b", "of 30"]])
        fresh(server, ["SET", "b", "precious"])
        run(server, "import", path, status=int(reply is None))
        assert get(server, 0, "b") == b"precious" and get(server, 30, "b") == b"of 30" and get(server, 3, "a") == reply
    write_log(path, [["MULTI"], ["SET", "a", "1"], ["SELECT", DATABASES], ["FLUSHDB"], ["EXEC"], ["SET", "a", "2"]])
    fresh(server, ["SET", "a", "precious"])
    assert "cannot be selected" in run(server, "import", path, status=1) and get(server, 0, "a") == b"precious"


def random_log():
    """Changes databases all the time, with commands that touch two of them."""
    log, multi = [], False
    for i in range(10000):
        key, other = "k%d" % random.randrange(8), random.randrange(DATABASES)
        if random.random() < 0.05:
            log.append(["EXEC"] if multi else ["MULTI"])
            multi = not multi
        if random.random() < 0.4:
            log.append(["SELECT", random.choice((0, 1, 2, 17, other))])
        log.append(random.choice([["APPEND", key, "%d," % i]] * 20 + [["MOVE", key, other], ["SWAPDB", 1, other], ["COPY", key, key, "DB", other, "REPLACE"],
                                 ["DEL", key], ["EVAL", "redis.call('select', ARGV[1]); return redis.call('append', KEYS[1], 'e')", 1, key, other]]))
    return log + ([["EXEC"]] if multi else [])


def order(server, top):
    """Commands of several databases have the effect that they had one after the other."""
    path, log = os.path.join(top, "order.aof"), random_log()
    write_log(path, log)
    fresh(server)
    with server.connect() as c:
        c.pipeline(log)
        right = c.command("DEBUG", "DIGEST")
    fresh(server)
    run(server, "import", path, status=None)  # a MOVE to where the key is already is an error here as there
    assert server.command("DEBUG", "DIGEST") == right


def beyond_filter(server, top):
    """With --db a command that touches other databases, too, is a reject; one that touches asked ones only goes."""
    path = os.path.join(top, "beyond.aof")
    log = [["SELECT", 3], ["SET", "x", "0"], ["FLUSHALL"], ["SWAPDB", 3, 0], ["MOVE", "x", 4], ["COPY", "x", "y", "DB", 0], ["COPY", "x", "z"],
           ["SELECT", 5], ["SET", "x", "5"], ["MOVE", "x", 6], ["COPY", "x", "from5", "DB", 3], ["FLUSHALL"]]
    write_log(path, log)
    fresh(server, ["SET", "b", "precious"])
    told = run(server, "import", "--db", "3,4", path, status=1)
    assert [r["command"].split()[0] for r in rejects(path)] == ["FLUSHALL", "SWAPDB", "COPY", "COPY", "FLUSHALL"], (told, rejects(path))
    assert get(server, 0, "b") == b"precious" and get(server, 4, "x") == b"0" and get(server, 5, "x") is None, told
    told = run(server, "export", "--from", path, "--db", "3,4", "--format", "resp", path + ".resp", status=1)
    with open(path + ".resp", "rb") as f:
        assert "FLUSHALL" in told and "5 could not be exported" in told and b"FLUSHALL" not in f.read(), told
    fresh(server)
    told = run(server, "import", "--no-db", "3,4", path, status=1)
    assert get(server, 6, "x") == b"5" and get(server, 3, "x") is None, told


def only_some_slots(server, top):
    """The keys a, b and c are in the slots 15495, 3300 and 7365. A snapshot and a log give the same keys, and no search index."""
    snapshot, log = os.path.join(top, "slots.rdb"), os.path.join(top, "slots.aof")
    writes = [["SET", key, key] for key in "abc"]
    write_log(log, writes)
    fresh(server, *writes, ["FT.CREATE", "index", "SCHEMA", "f", "TEXT"])
    run(server, "snapshot", snapshot)
    for path in snapshot, log:
        fresh(server)
        run(server, "import", "--slots", "0-5460,15495", path)
        assert sorted(server.command("KEYS", "*")) == [b"a", b"b"] and server.command("FT._LIST") == [], path
    fresh(server)
    server.command("CONFIG", "SET", "maxmemory", "1")
    assert "the same file and filters" in run(server, "import", "--slots", "0-5460,15495", snapshot, status=1)
    server.command("CONFIG", "SET", "maxmemory", "0")
    run(server, "import", "--resume", "--slots", "0-5460,15495", snapshot)
    assert sorted(server.command("KEYS", "*")) == [b"a", b"b"]
    for wrong in "", "16384", "5-x":
        assert "must be slots and ranges" in run(server, "import", "--slots", wrong, log, status=2)


def forms_of_text(server, top):
    """JSON lines as Windows's programs save them: UTF-16 is read, a code page is told from UTF-8 by its line."""
    path = os.path.join(top, "text.json")
    line = '{"db":0,"key":"gru\u00df","type":"string","value":"K\u00f6ln"}'
    for form in ("utf-8", "utf-8-sig", "utf-16"):
        with open(path, "wb") as f:
            f.write((line + "\r\n").encode(form))
        server.command("FLUSHALL")
        run(server, "import", path)
        assert server.command("GET", "gru\u00df") == "K\u00f6ln".encode(), form
    with open(path, "wb") as f:
        f.write(line.encode("utf-16-le"))  # without its mark
    assert "0 keys" in run(server, "import", path, status=1)
    with open(path, "wb") as f:
        f.write((line + "\n").encode("cp1252"))
    run(server, "import", path, status=1)
    assert "line 1: byte 18 is 0xdf" in rejects(path)[0]["error"] and "iconv" in rejects(path)[0]["error"]
    server.command("FLUSHALL")


def forms_of_json(server, top):
    """The same items as one array, and each over several lines, as programs that lay JSON out save them."""
    path = os.path.join(top, "form.json")
    items = [{"db": 0, "key": "k%d" % i, "type": "list", "value": ["[", "}", "\\\"", "%d" % i]} for i in range(3)]
    spread = "\n".join(json.dumps(i, indent=4) for i in items)
    for text in (json.dumps(items), json.dumps(items, indent=2), "\n " + json.dumps(items, indent=1) + "\n", spread, spread.replace("\n", "\r\n")):
        with open(path, "w", encoding="utf-8-sig", newline="") as f:
            f.write(text)
        server.command("FLUSHALL")
        run(server, "check", path)
        run(server, "import", path)
        assert [server.command("LRANGE", "k%d" % i, 2, 3) for i in range(3)] == [[b'\\"', b"%d" % i] for i in range(3)], text
    text = json.dumps(items, indent=2)
    for damaged, line, keys in ((text.replace('"list"', '"last"', 1), "line 2: ", 2), (text[:-1], "the array is not closed", 3),
                                (text[:-20], "line %d: " % (text.count("\n") - 10), 2)):
        with open(path, "w", encoding="ascii") as f:
            f.write(damaged)
        server.command("FLUSHALL")
        run(server, "import", path, status=1)
        assert any(line in r["error"] for r in rejects(path)) and server.command("DBSIZE") == keys, (rejects(path), keys)
    server.command("FLUSHALL")


def lines_of_others(server, top):
    """The expiry under the names that other programs give to it; what is not known is named, and a time that cannot be read costs its line."""
    path = os.path.join(top, "others.json")
    key = {"type": "string", "value": "v"}
    write_lines(path, [dict(key, key="dump", db=0, ttl=3600, size=1), dict(key, key="riot", ttl=int(time.time() * 1000) + 3600000, event="scan"),
                       dict(key, key="none", ttl=-1), dict(key, key="wrong", ttl_minutes=60)])
    fresh(server)
    told = run(server, "import", path, status=1)
    assert all(3500 < server.command("TTL", k) <= 3600 for k in ("dump", "riot")) and server.command("TTL", "none") == -1
    assert 'unknown JSON members: "size", "event"' in told and server.command("EXISTS", "wrong") == 0, told
    assert 'line 4: "ttl_minutes"' in rejects(path)[0]["error"], rejects(path)
    write_lines(path, [dict(key, key="dump", size=1)])
    assert 'unknown JSON members: "size"' in run(server, "import", "--replace", path)
    fresh(server)


def values_of_others(server, top):
    """RIOT writes types in capitals or by the module's name, members and entries as objects, and documents as texts; others
    write numbers."""
    path = os.path.join(top, "values.json")
    entry = {"stream": "x", "id": "1-1", "body": {"f": "v", "g": 2}}
    values = {"zset": [{"value": "a", "score": 1.5}, {"member": 7, "score": "2"}], "STREAM": [entry, ["1-2", ["f", "w"]]],
              "ReJSON-RL": '{"a":[1]}', "json": '"text"', "hash": {"n": 1.50}, "string": 5}
    write_lines(path, [{"key": key, "type": key, "ttl": -1, "value": value} for key, value in values.items()] +
                [{"db": 0, "key": "own", "type": "json", "value": '{"a":1}'}, {"key": "ex", "type": "string", "value": "", "px": 60000}])
    with harness.Kvstash() as kvstash:
        run(kvstash, "import", path)
        expected = {("ZRANGE", "zset", 0, -1, "WITHSCORES"): [b"a", b"1.5", b"7", b"2"], ("HGETALL", "hash"): [b"n", b"1.5"], ("GET", "string"): b"5",
                    ("XRANGE", "STREAM", "-", "+"): [[b"1-1", [b"f", b"v", b"g", b"2"]], [b"1-2", [b"f", b"w"]]],
                    ("JSON.GET", "ReJSON-RL"): b'{"a":[1]}', ("JSON.GET", "json"): b'"text"', ("JSON.TYPE", "own"): b"string"}
        for command, answer in expected.items():
            assert kvstash.command(*command) == answer, (command, kvstash.command(*command))
        assert 50 < kvstash.command("TTL", "ex") <= 60
        assert kvstash.command("XINFO", "STREAM", "STREAM")[:2] == [b"length", 2]


def under_their_keys(server, top):
    """One object has all items, as redis-dump of Node.js and many scripts write them."""
    path = os.path.join(top, "keyed.json")
    items = {"z": {"type": "zset", "value": [[3, "4"], [1.5, "one"]]}, "s": {"type": "string", "value": "{}", "ttl": 60}, "type": {"type": "set", "value": ["]"]},
             "binary": {"type": "zset", "value": [[{"base64": "/w=="}, "inf"]]}}
    for layout in (None, 2):
        with open(path, "w", encoding="utf-8") as f:
            json.dump(items, f, indent=layout)
        server.command("FLUSHALL")
        run(server, "import", path)
        assert server.command("ZRANGE", "z", 0, -1, "WITHSCORES") == [b"one", b"1.5", b"4", b"3"]
        assert server.command("ZRANGE", "binary", 0, -1, "WITHSCORES") == [b"\xff", b"inf"]
        assert server.command("TTL", "s") > 0 and server.command("SMEMBERS", "type") == [b"]"]
    with open(path, "w", encoding="utf-8") as f:
        f.write(json.dumps(items)[:-1])
    assert "rejected" in run(server, "import", "--replace", path, status=1) and "the object is not closed" in rejects(path)[0]["error"]


def standard_input(server, top):
    """From a pipe, as `zcat backup.json.gz` fills it, and from a file."""
    path = os.path.join(top, "input.json")
    write_lines(path, [{"key": "k%d" % i, "type": "string", "value": "v"} for i in range(2000)] + [{"key": "wrong"}])
    for shell in ("cat '%s' | '%s' -p %d import -", "<'%s' '%s' -p %d import -"):
        server.command("FLUSHALL")
        done = subprocess.run(["sh", "-c", shell % (path, CLI, server.port)], cwd=top, capture_output=True, check=False, timeout=harness.REPLY_S)
        assert server.command("DBSIZE") == 2000 and b"standard-input: 2000 keys" in done.stderr, done
        assert "line 2001" in rejects(os.path.join(top, "standard-input"))[0]["error"]


def other_files(server, top):
    """What no data are is told by what it is."""
    path = os.path.join(top, "other")
    for begin, why in ((b"\x1f\x8b\x08\0", "gunzip"), (b"PK\x03\x04", "unzip"), (b"SET a b\n", "standard input"), (b"\x01\0\x02\0\x03", "the format is unknown")):
        with open(path, "wb") as f:
            f.write(begin)
        assert why in run(server, "import", path, status=1), begin


def large(server, top):
    """A value above proto-max-bulk-len is built by commands; a text above it is a reject; the others come in all the same."""
    path = os.path.join(top, "large.json")
    elements = ["%d" % i * 200 for i in range(3000)]
    write_lines(path, [{"key": "a", "type": "string", "value": "1"}, {"key": "list", "type": "list", "value": elements},
                       {"key": "text", "type": "string", "value": "x" * 2000000}, {"key": "b", "type": "string", "value": "2"}])
    fresh(server, ["CONFIG", "SET", "proto-max-bulk-len", "1mb"], ["ACL", "SETUSER", "plain", "on", ">p", "~*", "+@all", "-config"])
    told = run(server, "import", path, status=1)
    assert sorted(server.command("KEYS", "*")) == [b"a", b"b", b"list"] and [r["key"] for r in rejects(path)] == ["text"], told
    assert server.command("LRANGE", "list", 0, -1) == [e.encode() for e in elements]
    fresh(server)  # where the limit cannot be asked for, the server's last words are told
    told = run(server, "import", "--user", "plain", "--pass", "p", path, status=1)
    assert "invalid bulk length" in told and "'list'" in told and "--commands" in told, told
    run(server, "import", "--user", "plain", "--pass", "p", "--resume", "--commands", "--no-match", "text", path)
    assert sorted(server.command("KEYS", "*")) == [b"a", b"b", b"list"]
    server.command("CONFIG", "SET", "proto-max-bulk-len", "512mb")


def no_leftovers(server, top):
    """Half-built keys go when the server refuses, and after a kill with --resume, also without --commands."""
    path = os.path.join(top, "builds.json")
    write_lines(path, [{"db": i % 2, "key": "l%d" % i, "type": "list", "value": ["x" * 50] * 600} for i in range(600)])
    fresh(server)
    with server.connect() as c:
        used = int(c.command("INFO", "memory").split(b"used_memory:")[1].split()[0])
        c.command("CONFIG", "SET", "maxmemory", used + 4000000)
        assert "OOM" in run(server, "import", "--commands", path, status=1)
        assert c.command("KEYS", "kvstash*") == [] and 0 < c.command("DBSIZE") < 300
        c.command("CONFIG", "SET", "maxmemory", 0)
    run(server, "import", "--commands", "--resume", path)
    assert builds(server) == [300, 300]
    for how in (["--commands"], []):
        kill_while_building(server, path)
        run(server, "import", "--resume", *how, path)
        assert builds(server) == [300, 300]


def builds(server):
    """Keys in both databases, of which none is half built."""
    with server.connect() as c:
        assert [(c.command("SELECT", db), c.command("KEYS", "kvstash*"))[1] for db in (0, 1)] == [[], []]
        return [(c.command("SELECT", db), c.command("DBSIZE"))[1] for db in (0, 1)]


def kill_while_building(server, path):
    """The server is stopped when a half-built key is there: so it is there still when the import is dead."""
    fresh(server)
    with subprocess.Popen([CLI, "-p", str(server.port), "import", "--commands", "--pipeline", "3", path], stderr=subprocess.DEVNULL) as process:
        with server.connect() as c:
            harness.wait_for("a half-built key", lambda: c.pipeline([["KEYS", "kvstash*"], ["CLIENT", "PAUSE", 60000, "WRITE"]])[0] or
                             c.command("CLIENT", "UNPAUSE") != "OK")
            process.send_signal(signal.SIGKILL)
            process.wait()
            c.command("CLIENT", "UNPAUSE")


def transactions_in_their_place(top):
    """A transaction that changes databases runs after the commands that stand in front of it."""
    path = os.path.join(top, "in-place.aof")
    write_log(path, [["SELECT", 0], ["SET", "first", "x"], ["SELECT", 3]] + [["SET", "fill%d" % i, "x" * 100] for i in range(150)] + [["SET", "k", "old"]] +
              [["MULTI"], ["SELECT", 0], ["SET", "x", "1"], ["SELECT", 3], ["SET", "k", "new"], ["EXEC"]])
    with harness.Kvstash() as server:
        for _ in range(10):
            assert server.command("FLUSHALL") == "OK"
            run(server, "import", path)
            assert (get(server, 0, "x"), get(server, 3, "k")) == (b"1", b"new")


def idle_connection(top):
    """The server closes the connection of a database that the log leaves alone."""
    path = os.path.join(top, "idle.aof")
    write_log(path, [["SET", "a", "1"], ["SELECT", 1], ["SET", "b", "1"]] + [["DEBUG", "SLEEP", "0.2"]] * 12 + [["SELECT", 0], ["INCR", "a"]])
    with harness.Redis("--timeout", "1") as server:
        run(server, "import", "--pipeline", 1, path)
        assert get(server, 0, "a") == b"2"


def passed_times(server, top):
    """A key that was given more time before its first one was over is lost, so the import fails."""
    path = os.path.join(top, "times.aof")
    write_log(path, [["SET", "a", "1", "PXAT", "1600000000000"], ["PERSIST", "a"], ["SET", "b", "1", "PXAT", "4102444800000"]])
    fresh(server)
    assert "1 commands came after" in run(server, "import", path, status=1)
    assert server.command("KEYS", "*") == [b"b"]
    with open(path, "wb") as f:  # the base has the key, with the time 1 ms and no checksum
        f.write(b"REDIS0009\xfc\1" + bytes(7) + b"\0\1a\1x\xff" + bytes(8) + harness.encode("PERSIST", "a"))
    assert "1 commands came after" in run(server, "import", path, status=1)
    write_log(path, [["SET", "a", "1", "PXAT", "1"], ["SET", "a", "2", "PXAT", "2"], ["DEL", "a"], ["INCR", "a"]])
    assert "came after" not in run(server, "import", path)
    for options in ["xx"], ["KEEPTTL", "GET"], ["PXAT", "4102444800000", "XX"]:
        write_log(path, [["SET", "a", "1", "PXAT", "1"], ["SET", "a", "2", *options]])
        assert "1 commands came after" in run(server, "import", path, status=1)
    for expires in (["PEXPIREAT", "a", "1", "NX"], ["HPEXPIREAT", "a", "1", "FIELDS", "1", "f"], ["RESTORE", "a", "1", "x", "ABSTTL"],
                    ["HSETEX", "a", "PXAT", "1", "FIELDS", "1", "f", "v"], ["MSETEX", "2", "c", "1", "a", "1", "PXAT", "1"]):
        write_log(path, [expires, ["SUNIONSTORE", "out", "a"]])
        assert "1 commands came after" in run(server, "import", path, status=1), expires
    write_log(path, [["PEXPIREAT", "a", "1"], ["INCR", "a"]])
    run(server, "import", "--match", "a", path, status=1)
    run(server, "import", "--match", "b", path)
    write_log(path, [["HPEXPIREAT", "a", "1", "FIELDS", "1", "f"], ["HDEL", "a", "f"], ["MSETEX", "1", "c", "1", "PXAT", "1"],
                     ["MSETEX", "1", "d", "1", "PXAT", "4102444800000"]])
    assert "came after" not in run(server, "import", path, status=1)  # this server lacks those commands
    with harness.Kvstash() as target:
        hash_and_set = [["HSET", "h", "f", "1"], ["HPEXPIREAT", "h", "1", "FIELDS", "1", "f"], ["HSET", "h", "g", "f"],
                        ["SADD", "s", "f"], ["SPEXPIREAT", "s", "1", "MEMBERS", "1", "f"], ["SADD", "s", "g"]]
        for field, status in ("g", 0), ("f", 1):  # an export has such turns, and never names a field again
            for later in (["HPEXPIREAT", "h", "4102444800000", "FIELDS", "1", field], ["SADD", "s", field],
                          ["SPEXPIREAT", "s", "4102444800000", "MEMBERS", "1", field],
                          ["HSETEX", "h", "KEEPTTL", "FIELDS", "1", field, "f"]):
                write_log(path, [["FLUSHALL"], *hash_and_set, later, ["PEXPIREAT", "h", "4102444800000"]])
                run(target, "import", path, status=status)
        write_log(path, [["FLUSHALL"], *hash_and_set[:2], ["PEXPIREAT", "h", "4102444800000"], ["HSET", "h", "g", "1"]])
        assert "1 commands came after" in run(target, "import", path, status=1)
        write_log(path, [["SET", "a", "1", "PXAT", "1"], ["RPUSH", "l", "a"], ["ZADD", "z", "1", "a"], ["XADD", "x", "1-1", "a", "a"],
                         ["XGROUP", "CREATE", "x", "a", "0"], ["LPUSH", "l", "a"], ["ZREM", "z", "a"], ["HSETNX", "h", "a", "a"]])
        run(target, "import", path)  # an index may name a key that has expired
        assert target.command("FLUSHALL") == target.command("ACL", "SETUSER", "default", "-command") == "OK"
        assert "only the first key" in run(target, "import", path)


def cluster(top):
    """In cluster mode the other name has the key's slot."""
    keys = ["k1", "a{b}c", "{}x", "a}b", "a{b", "", "{{x}}", "x" * 300]
    path = os.path.join(top, "cluster.json")
    write_lines(path, [{"key": key, "type": "list", "value": ["a", "b"]} for key in keys])
    with harness.Redis("--cluster-enabled", "yes", "--cluster-port", str(harness.free_port())) as server:
        assert server.command("CLUSTER", "ADDSLOTSRANGE", 0, 16383) == "OK"
        harness.wait_for("the cluster", lambda: b"cluster_state:ok" in server.command("CLUSTER", "INFO"))
        run(server, "import", "--commands", path)
        assert sorted(server.command("KEYS", "*")) == sorted(key.encode() for key in keys)


def functions(server, top):
    """A library that is there is like a key that is there; one that may not be listed is missed."""
    path = os.path.join(top, "functions.json")
    fresh(server, ["FUNCTION", "LOAD", LIBRARY], ["SET", "a", "1"], ["ACL", "SETUSER", "nofun", "on", ">p", "~*", "+@all", "-function"])
    told = run(server, "export", "--user", "nofun", "--pass", "p", path, status=1)
    assert "function libraries are missing" in told and "1 keys" in told, told
    run(server, "export", "--user", "nofun", "--pass", "p", "--match", "*", path)
    run(server, "export", path)
    run(server, "import", "--skip-existing", path)
    run(server, "import", "--replace", path)
    run(server, "import", path, status=1)
    assert [("already exists" in r["error"], r.get("key")) for r in rejects(path)] == [(True, None), (False, "a")], rejects(path)


def main():
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as top, harness.Redis("--databases", str(DATABASES)) as server:
        forms_of_text(server, top)
        forms_of_json(server, top)
        lines_of_others(server, top)
        values_of_others(server, top)
        under_their_keys(server, top)
        standard_input(server, top)
        other_files(server, top)
        own_database(server, top)
        transactions(server, top)
        order(server, top)
        beyond_filter(server, top)
        large(server, top)
        no_leftovers(server, top)
        functions(server, top)
        passed_times(server, top)
        cluster(top)
        idle_connection(top)
        transactions_in_their_place(top)
        with harness.Kvstash(workers=1) as own:
            only_some_slots(own, top)


harness.run(main)
