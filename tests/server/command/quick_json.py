#!/usr/bin/python3
"""JSON documents: replies in both protocols, what a document is after a snapshot, DUMP, COPY, the
append-only file and on a replica, large documents that change at random, and bad input.

With the argument `replies` it checks only the replies.
"""
import contextlib
import functools
import json
import math
import os
import pathlib
import random
import re
import struct
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import expected  # noqa: E402
import harness  # noqa: E402
import values_dump  # noqa: E402

SCRIPT = r"""
FLUSHALL
JSON.SET d $ '{"name":"earbuds","price":64.99,"stock":17,"tags":["a","b"],"on":true}' -> +OK
TYPE d -> +ReJSON-RL
JSON.GET d -> "{"name":"earbuds","price":64.99,"stock":17,"tags":["a","b"],"on":true}"
JSON.GET d .stock -> "17"
JSON.GET d $.stock -> "[17]"
JSON.GET d $.none -> "[]"
JSON.GET d .none -> -ERR Path '$.none' does not exist
JSON.GET d "$.tags[?(@ =~ '(?i)^B')]" -> "["b"]"
JSON.GET d stock price -> "{"stock":17,"price":64.99}"
JSON.GET d stock $..price -> "{"stock":[17],"$..price":[64.99]}"
JSON.GET d INDENT . NEWLINE ~ SPACE _ $.tags -> "[~.[~.."a",~.."b"~.]~]"
JSON.GET d NOESCAPE SPACE _ noescape .tags[0] -> ""a""
JSON.GET d $.tags NEWLINE "~" -> "[~[~"a",~"b"~]~]"
JSON.GET d stock SPACE _ NOESCAPE price -> "{"stock":_17,"price":_64.99}"
JSON.GET d "$ .tags [ 0 ]" -> "["a"]"
JSON.GET d "$.tags[?(@ =~ '(')]" -> -ERR Error occurred on position 15...
JSON.GET d $.stock FORMAT EXPAND -> "[17]" / [[17]]
JSON.GET d FORMAT STRING .stock -> "17"
JSON.GET d FORMAT STRINGS .stock -> -ERR wrong reply format
JSON.GET d FORMAT EXPAND $.tags $.none $.on price -> -ERR FORMAT... / [[["a" "b"]] [] [#t] [,64.99]]
JSON.GET d FORMAT EXPAND1 $.tags $.stock -> -ERR FORMAT argument is not... / [["["a","b"]"] [17]]
JSON.GET none -> nil
JSON.SET none $.a 1 -> -ERR new objects must be created at the root
JSON.SET none $ 1 XX -> nil
JSON.SET d $.stock 18 NX -> nil
JSON.SET d $.stock 18 XX -> +OK
JSON.SET d $.stock 18 FORMAT JSON XX -> +OK
JSON.SET d $.stock 18 FORMAT XML -> -ERR wrong format
JSON.SET d $.stock 18 FORMAT BSON -> -ERR FORMAT BSON is not supported; send the value as JSON
JSON.MERGE d $.stock 18 FORMAT JSON -> +OK
JSON.MERGE d $.stock 18 NX -> -ERR syntax error
JSON.RESP d $.price -> ["64.99"] / [,64.99]
JSON.SET d $.new.deep 1 -> nil
JSON.SET d $.new '{"deep":null}' -> +OK
JSON.SET d $.tags[7] 1 -> -ERR path not an object
JSON.SET d $..x 1 -> -ERR wrong static path
JSON.SET d $ 'tru' -> -EOF while parsing a value at line 1 column 3
JSON.SET d $[ 1 -> -ERR Error occurred on position 3, "$[ ---->>>> ", expected one of the...
JSON.TYPE d "$['name','price']" -> ["string" "number"] / [["string" "number"]]
JSON.TYPE d "$['tags','on']" -> ["array" "boolean"] / [["array" "boolean"]]
JSON.TYPE d -> "object" / ["object"]
JSON.TYPE none -> nil / [nil]
JSON.NUMINCRBY d $.stock 2 -> "[20]" / [20]
JSON.NUMINCRBY d $.* 0.5 -> "[null,65.49,20.5,null,null,null]" / [null ,65.49 ,20.5 null null null]
JSON.NUMMULTBY d stock 2 -> "41.0" / [,41]
JSON.NUMPOWBY d .price 0 -> "1.0" / [,1]
JSON.NUMINCRBY d name 1 -> -ERR Path '$.name' does not exist or does not contains... / [null]
JSON.NUMINCRBY d stock x -> -expected value at line 1 column 1
JSON.NUMINCRBY none $ 1 -> -ERR could not perform this operation on a key that doesn't exist
JSON.SET n $ [9223372036854775807,18446744073709551615]
JSON.NUMINCRBY n $[1] -1 -> "[18446744073709551614]" / [,18446744073709552000]
JSON.NUMPOWBY n $[0] 2 -> -ERR numeric overflow
JSON.NUMINCRBY n $[1] 2 -> -ERR numeric overflow
JSON.NUMINCRBY n $[0] 2
JSON.GET n -> "[9223372036854775809,18446744073709551614]"
JSON.SET n $ '{"a":9223372036854775807,"b":9223372036854775808,"c":9223372036854775808}'
JSON.NUMINCRBY n $.a 1 -> -ERR numeric overflow
JSON.NUMINCRBY n $.b 1
JSON.NUMINCRBY n $.c 9223372036854775809
JSON.GET n $.* -> "[9223372036854775807,9223372036854775809,1.8446744073709552e19]"
JSON.NUMPOWBY n $.b 100 -> -ERR numeric overflow
JSON.SET n $ '{"a":[0.123456789,1,2049,1e-9],"b":0.123456789,"c":[[],[0.1,"x",0.1]]}' FPHA FP16
JSON.GET n $.a $.b -> "{"$.a":[[0.1235,1.0,2048.0,0.0]],"$.b":[0.123456789]}"
JSON.GET n c -> "[[],[0.0999755859375,"x",0.1]]"
JSON.SET n $.a [0.123456789,-257,1e38] FPHA bf16 XX -> +OK
JSON.GET n a -> "[0.1235,-256.0,9.969209968386869e37]"
JSON.SET n $.a [0.123456789,16777217] FPHA FP32 -> +OK
JSON.GET n a -> "[0.12345679,16777216.0]"
JSON.SET n $.a [0.123456789,1,5e-324,1.7976931348623157e308] FPHA FP64 -> +OK
JSON.GET n a -> "[0.123456789,1.0,5e-324,1.7976931348623157e308]"
JSON.SET n $.a [65519,-0.0] FPHA FP16 -> +OK
JSON.SET n $.a [1,65520] FPHA FP16 -> -ERR value out of range for fp16: 65520; choose a wider...
JSON.SET n $.a [[-3.5e38]] FPHA FP32 -> -ERR value out of range for fp32: -3.5e38...
JSON.SET n $.a [1.7976931348623157e308] FPHA BF16 -> -ERR value out of range for bf16...
JSON.SET n $.a [1 FPHA FP16 -> -EOF while parsing a list at line 1 column 2
JSON.SET n $.a [1] FPHA FP8 -> -ERR invalid FPHA type
JSON.ARRPOP n a last -> -ERR value is not an integer or out of range
JSON.ARRPOP n a -> "-0.0"
JSON.GET n a -> "[65504.0]"
JSON.MSET n $.a {} n $.a.x.y 1 n $.b 2 -> +OK
JSON.GET n a b -> "{"a":{},"b":2}"
JSON.STRAPPEND d $.name '"s"' -> [8]
JSON.STRLEN d name -> 8
JSON.STRLEN d $.* -> [8 nil nil nil nil nil]
JSON.STRLEN d stock -> -WRONGTYPE wrong type of path value - expected string but found number
JSON.ARRAPPEND d tags 1 '{"a":2}' -> 4
JSON.ARRINSERT d $.tags -1 null -> [5]
JSON.ARRINSERT d $.tags 6 null -> -ERR index out of bounds
JSON.ARRLEN d $.* -> [nil nil nil 5 nil nil]
JSON.ARRINDEX d tags '{"a":2}' -> 4
JSON.ARRINDEX d tags 1.0 -> -1
JSON.ARRPOP d tags -> "{"a":2}"
JSON.ARRPOP d $.tags 0 -> [""a""]
JSON.ARRTRIM d tags 1 9 -> 2
JSON.ARRTRIM d tags 0 9223372036854775807 -> 2
JSON.ARRTRIM d tags -9223372036854775808 9223372036854775806 -> 2
JSON.ARRINDEX d tags 7777 -9223372036854775808 9223372036854775807 -> -1
JSON.GET d tags -> "[1,null]"
JSON.OBJKEYS d -> ["name" "price" "stock" "tags" "on" "new"]
JSON.OBJLEN d $.new -> [1]
JSON.TOGGLE d $..* -> [nil nil nil nil 0 nil nil nil nil]
JSON.TOGGLE d on -> "true"
JSON.RESP d $.tags -> [[+[ 1 nil]]
JSON.MERGE d $ '{"new":{"deep":{"a":1,"b":null}},"tags":null,"on":[null]}' -> +OK
JSON.GET d $.new $.on -> "{"$.new":[{"deep":{"a":1}}],"$.on":[[null]]}"
JSON.MERGE d $.new.more '{"b":null,"c":1}' -> +OK
JSON.GET d new -> "{"deep":{"a":1},"more":{"b":null,"c":1}}"
JSON.CLEAR d $.* -> 4
JSON.GET d -> "{"name":"earbudss","price":0,"stock":0,"on":[],"new":{}}"
JSON.CLEAR d $.* -> 0
JSON.DEL d $..new -> 1
JSON.FORGET d $.none -> 0
JSON.MSET d $.name 1 e $ [1,2] d $.x 2 -> +OK
JSON.MGET d none e $[0] -> ["[]" nil "[1]"]
JSON.MGET d none e $ -> ["[{"name":1,"price":0,"stock":0,"on":[],"x":2}]" nil "[[1,2]]"]
JSON.MSET d $.name 7 f $.a 1 -> -ERR new objects must be created at the root
JSON.GET d name -> "1"
JSON.DEL e $[*] -> 2
EXISTS e -> 0
JSON.DEL d -> 1
SET text a
JSON.GET text -> -WRONGTYPE Operation against a key holding the wrong kind of value
JSON.TYPE text -> -WRONGTYPE Operation against a key holding the wrong kind of value
JSON.SET text $ 1 -> -WRONGTYPE Operation against a key holding the wrong kind of value
JSON.SET e $ 5
EXPIREAT e 4000000000
JSON.SET e $ '{"a":1}'
EXPIRETIME e -> 4000000000
JSON.DEBUG MEMORY none -> 0
JSON.DEBUG MEMORY none $ -> []
JSON.MERGE made $ '{"a":null}' -> +OK
JSON.GET made -> "{"a":null}"
JSON.SET jobs $ '[{"id":1,"state":"done"},{"id":2},{"id":3,"state":"new"}]'
JSON.DEL jobs '$[?(@.state!="done")]' -> 2
"""


def check_bad_input(c):
    deep = '{"a":' * 128 + "1" + "}" * 128
    assert c.command("JSON.SET", "deep", "$", deep).text.startswith("recursion limit exceeded")
    assert c.command("JSON.SET", "deep", "$", deep[5:-1]) == "OK"
    assert c.command("JSON.SET", "deep", "$" + ".a" * 127, "[]") is None
    assert c.command("JSON.ARRAPPEND", "deep", "$", "1") == [None]
    assert c.command("JSON.GET", "deep").decode() == deep[5:-1]
    wide = "[" * 100 + ",".join(["1"] * 20000) + "]" * 100
    assert c.command("JSON.SET", "wide", "$", wide) == "OK"
    assert "too many values" in c.command("JSON.MGET", "deep", "wide", "$..*..*..*").text
    assert "too many values" in c.command("JSON.DEL", "wide", "$..*..*..*").text
    assert c.command("JSON.GET", "wide").decode() == wide
    for path in b"$.\xff", b"\xff", b"$['\xed\xa0\x80']":
        for name in "JSON.SET", "JSON.MERGE":
            assert "Error occurred" in c.command(name, "first", path, "1").text
    many = "&&".join(["1==1"] * 200000)
    assert "Error occurred" in c.command("JSON.GET", "deep", "$[?(%s)]" % many).text
    assert c.command("JSON.SET", "first", "$", '{"a":1}') == "OK"
    reply = c.command("JSON.MSET", "first", "$.a", "2", "wide", "$..*..*..*", "2")
    assert "too many values" in reply.text and c.command("JSON.GET", "first") == b'{"a":1}'
    reply = c.command("JSON.MSET", "first", "$.a", wide, "first", "$..*..*..*", "2")
    assert "split it" in reply.text and c.command("JSON.GET", "first") == b'{"a":1}'


def check_too_long(c):
    """Files have a document's text as one string, so it is refused where that would be too long."""
    part = '"%s"' % ("\\u0001" * 300000)  # 1.8 MB of text, which takes a sixth of that
    assert c.command("JSON.SET", "long", "$", json.dumps([0] * 299)) == "OK"
    for words in ("SET", "$[*]", part), ("MERGE", "$[*]", part), ("MERGE", "$[7]", '{"k":1}'):
        reply = c.command("JSON." + words[0], "long", *words[1:])
        assert (reply == "OK") == (len(words[2]) < 99) and (reply == "OK" or "512 MB" in reply.text)
    assert c.command("JSON.STRLEN", "long", "$[0]") == [None]
    assert c.command("JSON.SET", "long", "$[:290]", part) == "OK"
    assert "512 MB" in c.command("JSON.SET", "long", "$[290:]", part).text
    assert c.command("JSON.GET", "long", "$[290]") == b"[0]" and c.command("DEL", "long") == 1


def check_much_work(c):
    """Small documents are read from copies, and have their answers also if that takes long."""
    assert c.command("JSON.SET", "deep", "$", "[" * 100 + "1" + "]" * 100) == "OK"
    for name in "OBJLEN", "TYPE", "MGET":
        c.send("JSON." + name, "deep", "$..*..*..*")
        c.send("ECHO", name)
        found = c.read()
        assert len(found[0] if name == "MGET" else found) > 100000, (name, found)
        assert c.read() == name.encode()
    c.command("DEL", "deep")


def check_blanks(c):
    """A reply that would take the machine's memory is refused before it has."""
    assert c.command("JSON.SET", "blanks", "$", json.dumps([1] * 60000)) == "OK"
    reply = c.command("JSON.GET", "blanks", "INDENT", " " * 1000000)
    assert "reply is too long" in reply.text
    c.command("DEL", "blanks")


def private_mb(server):
    """Of all its processes together."""
    total = 0
    for pid in harness.children_of(server.process.pid):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError), \
                open("/proc/%d/status" % pid, encoding="ascii") as f:  # an offload worker may end
            total += sum(map(int, re.findall("^RssAnon:\\s+([0-9]+)", f.read(), re.M)))
    return total // 1024


def check_memory(server):
    """What long replies took is free afterwards, though the worker has nothing else to do."""
    text, before = '["%s"]' % ("x" * 40000000), private_mb(server)
    with server.connect() as c:
        assert c.command("JSON.SET", "long", "$", text) == "OK"
        for name in "GET", "RESP", "ARRPOP":  # these have buffers of their own
            reply = c.command("JSON." + name, "long", "$")
            assert not isinstance(reply, harness.Error), (name, reply)
    keeps_freed = "ASAN_OPTIONS" in os.environ  # AddressSanitizer does, to find who uses it
    harness.wait_for("the memory is free", lambda: keeps_freed or private_mb(server) < before + 20)
    server.command("DEL", "long")


def check_many_members(c):
    """Nobody holds the lock for long: each of these would take minutes if all looked at all."""
    names = {"k%d" % i: i for i in range(50000)}
    text = json.dumps(names, separators=(",", ":"))
    assert c.command("JSON.SET", "many", "$", "0") == "OK"
    assert c.command("JSON.MERGE", "many", "$", text[:-1] + ',"no":null}') == "OK"
    assert c.command("JSON.GET", "many").decode() == text
    patch = {name: -i if i % 3 else None for name, i in names.items() if i % 2}
    patch.update({"new%d" % i: {"a": i, "b": None} for i in range(20000)})
    assert c.command("JSON.MERGE", "many", "$", json.dumps(patch)) == "OK"
    left = {name: patch.get(name, i) for name, i in names.items() if patch.get(name, i) is not None}
    left.update({"new%d" % i: {"a": i} for i in range(20000)})
    assert c.command("JSON.GET", "many").decode() == json.dumps(left, separators=(",", ":"))
    assert c.command("JSON.SET", "many", "$", '{"list":[{},0],"new":{}}') == "OK"
    assert c.command("JSON.MERGE", "many", "$", '{"new":%s,"other":%s}' % (text, text)) == "OK"
    assert c.command("JSON.GET", "many", "$.new", "$.other").decode() == (
        '{"$.new":[%s],"$.other":[%s]}' % (text, text))
    assert c.command("JSON.ARRAPPEND", "many", "$.list", text) == [3]
    assert c.command("JSON.ARRINDEX", "many", "$.list", text) == [2]
    for test in "@ == $.new.k49999", "@ != $.new", "$.new == $.other":
        reply = c.command("JSON.GET", "many", "$.other[?(%s)]" % test)
        looks_long = "other" in test
        assert isinstance(reply, harness.Error) == looks_long, (test, str(reply)[:99])
    assert c.command("JSON.SET", "many", "$", json.dumps([*range(50000)])) == "OK"
    for i in 7, 49999:
        assert c.command("JSON.GET", "many", "$[?(@ == $[%d])]" % i) == b"[%d]" % i
    c.command("DEL", "many")


def check_places(c):
    """A path that leads to places in any order, or to one of them twice, changes each once, as if
    they were named one by one."""
    changes = [("SET", "1", "[7,7]"), ("MERGE", "1", '{"k":5}'), ("MERGE", '{"k":1}', '{"k":null}'),
               ("DEL", "[1,2]"), ("NUMINCRBY", "1", "123456"), ("STRAPPEND", '"s"', '"more"'),
               ("ARRAPPEND", "[1]", "[2]", "3"), ("ARRINSERT", "[1]", "0", "[2]"),
               ("ARRPOP", "[1,[2]]"), ("ARRTRIM", "[1,2,3]", "1", "1"), ("TOGGLE", "true"),
               ("CLEAR", '{"k":[1]}')]
    paths = [("$..a", "$.x.a", "$.a", "$.z[0].a"), ('$["b","a"]', "$.a", "$.b"),
             ('$["a","b","a"]', "$.a", "$.b"), ('$.z[0,0]["a"]', "$.z[0].a")]
    for name, old, *words in changes:
        for path, *places in paths:
            for pad in ("", "p" * 9000):  # in its entry, and large
                doc = '{"x":{"a":V},"a":V,"z":[{"a":V}],"b":V,"pad":"%s","end":[1]}' % pad
                for key in "one", "other":
                    assert c.command("JSON.SET", key, "$", doc.replace("V", old)) == "OK"
                c.command("JSON." + name, "one", path, *words)
                for place in places:
                    c.command("JSON." + name, "other", place, *words)
                found = c.command("JSON.GET", "one")
                assert found == c.command("JSON.GET", "other"), (name, path, found[:200])
                assert json.loads(found)["end"] == [1] and doc != found.decode()
                assert c.command("JSON.GET", "one", "$.end[0]") == b"[1]", (name, path)
    c.command("DEL", "one", "other")


def change(rand, doc, c, key):
    """One change at random, here and there."""
    items, i = doc["items"], rand.randrange(len(doc["items"]))
    path, how = "$.items[%d]" % i, rand.randrange(8)
    value = [rand.randrange(10 ** rand.randrange(18)), "x" * rand.randrange(3000), {}, [1.5, None],
             {"a": [rand.random()] * rand.randrange(40)}][rand.randrange(5)]
    text = json.dumps(value)
    if how < 3:
        assert c.command("JSON.SET", key, path + ".stock", text) == "OK"
        items[i]["stock"] = value
    elif how == 3:
        assert c.command("JSON.ARRINSERT", key, "$.items", i, '{"n":%s}' % text) == [len(items) + 1]
        items.insert(i, {"n": value})
    elif how == 4 and len(items) > 2:
        assert c.command("JSON.DEL", key, path) == 1
        del items[i]
    elif how == 5:
        assert c.command("JSON.ARRTRIM", key, "$.items", 0, max(i, len(items) - 200)) is not None
        del items[max(i, len(items) - 200) + 1:]
    elif how == 6:
        c.command("JSON.MERGE", key, path, '{"stock":null,"m":%s}' % text)
        items[i].pop("stock", None)
        old = items[i].get("m")
        both = isinstance(old, dict) and isinstance(value, dict)
        items[i]["m"] = {**old, **value} if both else value
    else:
        items[i]["k%d" % i] = value
        assert c.command("JSON.SET", key, path + ".k%d" % i, text) == "OK"


def check_copies(server, c, key):
    said, payload = c.command("JSON.GET", key), c.command("DUMP", key)
    assert c.command("COPY", key, "copy", "REPLACE") == 1 and c.command("JSON.GET", "copy") == said
    assert c.command("RESTORE", "copy", "0", payload, "REPLACE") == "OK"
    assert c.command("JSON.GET", "copy") == said
    cut = payload[:-20] + payload[-10:]
    assert isinstance(c.command("RESTORE", "cut", "0", cut), harness.Error)
    assert c.command("COPY", key, "kept", "REPLACE") == 1  # is saved with the length of its text
    digest = c.command("DEBUG", "DIGEST")
    for reload in ("RELOAD", "LOADAOF"):
        assert c.command("DEBUG", reload) == "OK"
        assert c.command("JSON.GET", key) == said and c.command("DEBUG", "DIGEST") == digest, reload


def check_changes(server, c):
    rand = random.Random(7)
    items = [{"id": i, "stock": {"berlin": i % 9}, "t": "item %d" % i} for i in range(2000)]
    doc = {"items": items, "total": 1}
    assert c.command("JSON.SET", "large", "$", json.dumps(doc)) == "OK"
    for i in range(1500):
        if i == 700:
            c.command("BGSAVE")
        change(rand, doc, c, "large")
        if i % 100 == 99:
            assert json.loads(c.command("JSON.GET", "large")) == doc, i
    assert c.command("JSON.GET", "large", "total") == b"1"
    check_copies(server, c, "large")


def check_logged_options(server, c):
    """They have had their effect, so the log leaves them out."""
    def expect_last(*words):
        harness.wait_for("%s at the end of the log" % words[0], lambda: any(
            file.read_bytes().endswith(harness.encode(*words))
            for file in pathlib.Path(server.dir, "appendonlydir").glob("*.incr.aof")))

    assert c.command("JSON.SET", "logged", "$", "[1]", "NX", "FORMAT", "JSON") == "OK"
    expect_last("JSON.SET", "logged", "$", "[1]")
    assert c.command("JSON.MERGE", "logged", "$[0]", "2", "FORMAT", "JSON") == "OK"
    expect_last("JSON.MERGE", "logged", "$[0]", "2")


def check_strings(server, c):
    """Strings grow across the limits of a token, of a part, of the entry and of a leaf."""
    rand = random.Random(9)
    doc = {"a": "", "in": [{"b": "x" * 990}, 7], "z": "\u00e9" * 600}
    assert c.command("JSON.SET", "texts", "$", json.dumps(doc)) == "OK"
    for _ in range(150):
        tail = rand.choice('x"\n\u20ac') * rand.choice([0, 1, 1, 9, 60, 333, 1000, 2500])
        path, holder, name = rand.choice(
            [("$.a", doc, "a"), ("$..b", doc["in"][0], "b"), ("$.z", doc, "z")])
        holder[name] += tail
        assert c.command("JSON.STRAPPEND", "texts", path, json.dumps(tail)) == [
            len(holder[name].encode())]
        assert json.loads(c.command("JSON.GET", "texts")) == doc
    assert c.command("JSON.GET", "texts", "$.in[1]") == b"[7]"
    assert c.command("JSON.ARRINDEX", "texts", "$.in", json.dumps(doc["in"][0])) == [0]
    check_copies(server, c, "texts")


def check_replica(server, c):
    with harness.Kvstash("--replicaof", "127.0.0.1 %d" % server.port) as replica:
        with replica.connect() as r:
            harness.wait_for("a full copy", lambda: r.command("EXISTS", "large") == 1)
            for words in ("NUMINCRBY $..id 0.5", "ARRPOP $.items 3", 'MERGE $ {"total":[1]}',
                          "DEL $.items[5:9]", "CLEAR $.items[0]"):
                name, path, *value = words.split()
                c.command("JSON." + name, "large", path, *value)
            said = c.command("JSON.GET", "large")
            harness.wait_for("the changes", lambda: r.command("JSON.GET", "large") == said)


def old_value(real):
    """A document as RedisJSON 1.0 wrote it: a tree, whose nodes are their kind and what they
    have."""
    def number(n):
        return b"\2" + (bytes([n]) if n < 64 else bytes([0x40 | n >> 8, n & 255]))

    def string(s):
        return b"\5" + bytes([len(s)]) + s

    def member(name, node):
        return number(128) + string(name) + node
    items = number(64) + number(3) + number(8) + number(7) + number(1) + number(64) + number(0)
    tree = number(32) + number(4) + member(b"a", items) + member(b"b", number(16) + string(b"1")) \
        + member(b"c", number(2) + string(b'x"')) \
        + member(b"d", number(4) + b"\4" + struct.pack("<d", real))
    letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
    name = functools.reduce(lambda n, c: n << 6 | letters.index(c), "ReJSON-RL", 0)
    return b"\x81" + struct.pack(">Q", name << 10) + tree + b"\0"


def check_old_file(server, c):
    with open(os.path.join(server.dir, "dump.rdb"), "wb") as f:
        f.write(b"REDIS0009\xfe\0\7\3old" + old_value(1.5) + b"\xff" + bytes(8))
    assert c.command("DEBUG", "RELOAD", "NOSAVE") == "OK"
    assert c.command("JSON.GET", "old") == b'{"a":[7,null,[]],"b":true,"c":"x\\"","d":1.5}'
    for real in (math.inf, -math.inf, math.nan):  # JSON has none of these
        payload = values_dump.payload(b"\7" + old_value(real))
        reply = c.command("RESTORE", "new", "0", payload)
        assert reply == harness.Error("ERR Bad data format"), reply
    for real in (sys.float_info.max, -sys.float_info.min, 5e-324, 0.0, -0.0, 1e22, 0.1):
        payload = values_dump.payload(b"\7" + old_value(real))
        assert c.command("RESTORE", "new", "0", payload, "REPLACE") == "OK"
        assert json.loads(c.command("JSON.GET", "new", "$.d")) == [real]


def check_old_log():
    """Version 0.4.0 took these paths and logged them, so they load though clients get an error."""
    paths = r'$["a\.b"]', r'$[?(@ =~ "(" || 7 || @ =~ "\b" || @ == 1)]'
    server = harness.Kvstash("--appendonly", "yes")
    folder = os.path.join(server.dir, "appendonlydir")
    os.mkdir(folder)
    with open(os.path.join(folder, "appendonly.aof.manifest"), "w", encoding="ascii") as f:
        f.write("file appendonly.aof.1.base.aof seq 1 type b\n")
    with open(os.path.join(folder, "appendonly.aof.1.base.aof"), "wb") as f:
        f.write(harness.encode("JSON.SET", "d", "$", '{"x":"("}'))
        f.writelines(harness.encode("JSON.SET", "d", p, i + 1) for i, p in enumerate(paths))
    with server, server.connect() as c:
        assert c.command("JSON.GET", "d") == b'{"x":"(","a.b":2}'
        for path in paths:
            assert "Error occurred" in c.command("JSON.DEL", "d", path).text


def main():
    with harness.Kvstash("--appendonly", "yes", workers=2) as server, server.connect() as c:
        for version in (2, 3):
            expected.play(server, SCRIPT, version)
        assert c.command("JSON.DEBUG", "HELP")[0].startswith(b"MEMORY <key>")
        if "replies" in sys.argv:
            return
        check_copies(server, c, "e")
        check_logged_options(server, c)
        check_bad_input(c)
        check_places(c)
        check_too_long(c)
        check_much_work(c)
        check_blanks(c)
        check_many_members(c)
        check_strings(server, c)
        check_changes(server, c)
        check_replica(server, c)
        found = c.command("SCAN", "0", "TYPE", "rejson-rl", "COUNT", "1000")[1]
        assert {b"large", b"copy", b"e"} <= set(found)
    with harness.Kvstash() as server, server.connect() as c:
        check_old_file(server, c)
        check_memory(server)
    check_old_log()


harness.run(main)
