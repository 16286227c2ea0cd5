#!/usr/bin/python3
"""What Redis 7.2 to 8.8 changed in older commands: modules, COMMAND, ACL, CLIENT, scripts, streams
and keyspace events. The expected replies are those of Redis 8.8."""
import json
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

MODULES = [b"ReJSON", b"bf", b"timeseries", b"search", b"vectorset"]
LATER_SUBCOMMANDS = "client|setinfo client|no-touch client|capa script|show cluster|myshardid"
DIALECTS = ("", "#!lua5.3\n")


def say(c, line):
    return c.command(*line.split())


def facts(reply):
    return dict(zip(reply[::2], reply[1::2]))


def is_error(reply, begin):
    return isinstance(reply, harness.Error) and reply.text.startswith(begin)


def client_line(c):
    return dict(field.split("=") for field in say(c, "CLIENT INFO").decode().split())


# ---- what the server says of itself ----


def modules(server, c):
    listed = say(c, "MODULE LIST")
    assert [facts(m)[b"name"] for m in listed] == MODULES
    assert facts(say(c, "HELLO"))[b"modules"] == listed
    lines = say(c, "INFO modules").splitlines()[1:]
    assert [line.split(b",")[0] for line in lines] == [b"module:name=" + m for m in MODULES]
    commands = b"json.set", b"topk.add", b"ts.add", b"ft.search", b"vadd"
    for module, command in zip(MODULES, commands):
        names = c.command("COMMAND", "LIST", "FILTERBY", "MODULE", module)
        assert command in names and b"get" not in names
    assert "built in" in say(c, "MODULE UNLOAD bf").text


def categories_agree(server, c):
    """ACL CAT, COMMAND LIST and COMMAND INFO tell the same of every category."""
    rows = [row for command in say(c, "COMMAND") for row in (command, *command[9])]
    for category in say(c, "ACL CAT"):
        members = sorted(row[0] for row in rows if "@" + category.decode() in row[6])
        assert members, category
        assert sorted(c.command("ACL", "CAT", category)) == members, category
        assert sorted(c.command("COMMAND", "LIST", "FILTERBY", "ACLCAT", category)) == members


def later_subcommands(server, c):
    for name in LATER_SUBCOMMANDS.split():
        container, word = name.split("|")
        assert say(c, "COMMAND LIST FILTERBY PATTERN " + name) == [name.encode()]
        assert name.encode() in facts(say(c, "COMMAND DOCS " + container)[1])[b"subcommands"]
        if container != "cluster":
            assert any(line.startswith(word.upper()) for line in say(c, container + " HELP"))


def texts_stay_in_their_line(server, c):
    for text in ("a\r\nrole:slave", "a\nb", "a\rb"):
        for words in (
            ["CONFIG", "SET", "availability-zone", text],
            ["CONFIG", "SET", "replica-announce-ip", text],
            ["REPLCONF", "ip-address", text],
        ):
            assert "control characters" in c.command(*words).text, words
    assert is_error(c.command("REPLICAOF", "127.0.0.1\r\n", 0), "ERR Invalid master host")
    with harness.settings({"availability-zone": "zone 1"}, server):
        assert b"\r\navailability_zone:zone 1\r\n" in say(c, "INFO server")


# ---- users and clients ----


def rules_stay_as_given(server, c):
    for given, shown in [
        ("-@all +@list -@geo", "-@all +@list -@geo"),
        ("+@all -GET +set -@Slow", "+@all -get +set -@slow"),
        ("+get +set -get +@read +set", "-@all -get +@read +set"),
        ("+config|get +select|0 +config -select", "-@all +config -select"),
        ("+get allcommands -client +client|id", "+@all -client +client|id"),
    ]:
        assert say(c, "ACL SETUSER ann reset " + given) == "OK"
        assert facts(say(c, "ACL GETUSER ann"))[b"commands"].decode() == shown
        assert say(c, "ACL LIST")[0].decode().endswith(shown)


def shown_rules_give_the_same_rights(server, c):
    """A user's record holds the shown rules. A server that announces 7.0 gets the
    same rules, and stores them in the other style."""
    rng = random.Random(1)
    names = "get select select|0 select|1 client client|id client|setname client|setinfo @read " \
        "@connection @slow @all".split()
    tried = ["GET k", "SELECT 0", "SELECT 1", "CLIENT ID", "CLIENT SETINFO a b", "CLIENT SETNAME a"]
    with harness.Kvstash() as older, older.connect() as o:
        for _ in range(300):
            rule = "ACL SETUSER bob ~* %s%s" % (rng.choice("+-"), rng.choice(names))
            asked = [rule.split()] + [("ACL DRYRUN bob " + line).split() for line in tried]
            assert c.pipeline(asked) == o.pipeline(asked), say(c, "ACL LIST")
    assert len(facts(say(c, "ACL GETUSER bob"))[b"commands"].split()) <= len(names)


def waiting_clients_lose_their_rights(server, c):
    waits = [
        ("BLPOP other jobs 0", "RPUSH jobs one"),
        ("BLMOVE jobs other LEFT LEFT 0", "RPUSH jobs one"),
        ("BZMPOP 0 1 jobs MIN", "ZADD jobs 1 one"),
        ("XREAD BLOCK 0 STREAMS jobs $", "XADD jobs * f v"),
    ]
    for change, is_refused in [("resetkeys ~other", True), ("-@blocking", True), ("-get", False)]:
        for wait, write in waits:
            c.pipeline([["FLUSHALL"], "ACL SETUSER ann reset on nopass ~* +@all".split()])
            clients = server.connect_all()
            for client in clients:
                assert say(client, "AUTH ann any") == "OK"
                client.send(*wait.split())
            harness.wait_for("all wait", lambda: say(c, "CLIENT LIST").count(b"flags=b") == 2)
            assert say(c, "ACL SETUSER ann " + change) == "OK"
            for client in clients:
                say(c, write)
            for client in clients:
                assert is_error(client.read(), "NOPERM") == is_refused, (change, wait)
                assert say(client, "PING") == "PONG"
                client.close()
            assert say(c, "EXISTS jobs") or not is_refused


def client_fields(server, c):
    assert say(c, "WATCH a b a") == "OK"
    assert client_line(c)["watch"] == "2" and "tot-cmds" not in client_line(c)
    harness.wait_for("others see it", lambda: b" watch=2 " in server.command("CLIENT", "LIST"))
    assert say(c, "UNWATCH") == "OK" and client_line(c)["watch"] == "0"


def kill_by_several_ids(server, c):
    others = [server.connect() for _ in range(4)]
    a, b, d, e = (say(other, "CLIENT ID") for other in others)
    assert say(c, "CLIENT KILL ID %d ID %d %d NOT-ID %d NOT-ID %d" % (e, d, a, d, b)) == 2
    assert [say(other, "PING") for other in others[1:3]] == ["PONG", "PONG"]
    for other in others:
        other.close()


# ---- scripts ----


def as_many_arguments_as_unpack_gives(server, c):
    script = """local t = {} for i = 1, ARGV[2] do t[i] = i end
        return redis.pcall(ARGV[1], KEYS[1], unpack(t))"""
    for n in range(7988, 7999):
        say(c, "DEL s")
        assert c.command("EVAL", script, 1, "s", "SADD", n) == n
        assert c.command("EVAL", script, 1, "s", "SMISMEMBER", n) == [1] * n
        assert is_error(c.command("EVAL", script, 1, "s", "RPUSH", n), "WRONGTYPE")
        assert is_error(c.command("EVAL", script, 1, "s", "NOTHING", n), "ERR Unknown Redis")


def scripts_do_not_wait(server, c):
    def call(line):
        return c.command("EVAL", "return redis.call(unpack(ARGV))", 1, "x", *line.split())

    say(c, "XGROUP CREATE x g $ MKSTREAM")
    assert call("XREAD BLOCK 0 STREAMS x $") is None
    assert call("XREADGROUP GROUP g c BLOCK 0 STREAMS x >") is None
    say(c, "XADD x 1-1 f v")
    assert call("XREADGROUP GROUP g c BLOCK 0 STREAMS x >") == [[b"x", [[b"1-1", [b"f", b"v"]]]]]
    assert call("WAIT 1 0") == 0 and call("WAITAOF 0 1 0") == [0, 0]


def time_stands_in_a_script(server, c):
    def microseconds(reply):
        return int(reply[0]) * 10**6 + int(reply[1])

    script = """local first = redis.call('TIME') for i = 1, 20000 do end
        redis.call('SET', KEYS[1], 1, 'PX', 5000)
        return {first, redis.call('TIME'), redis.call('PEXPIRETIME', KEYS[1])}"""
    seen = []
    for _ in range(20):
        before = microseconds(say(c, "TIME"))
        first, second, expiry_ms = c.command("EVAL", script, 1, "k")
        assert first == second and microseconds(first) // 1000 <= expiry_ms - 5000
        assert before <= microseconds(first) <= microseconds(say(c, "TIME"))
        seen.append(microseconds(first))
    assert any(time % 1000 for time in seen), "it has no microseconds"


def document(rng, depth):
    if depth == 0 or rng.random() < 0.2:
        return rng.choice([[], {}, [], {}, 0, None, False, "[]", '"{}\\', "]"])
    parts = [document(rng, depth - 1) for _ in range(rng.randrange(4))]
    return parts if rng.random() < 0.5 else dict(zip(["1", "[", '\\"}'], parts))


def empty_arrays_stay_arrays(server, c):
    rng = random.Random(1)
    begin = "local j = cjson.new() j.decode_array_with_array_mt(true) "
    for dialect in DIALECTS:
        def run(script, *arguments):
            return c.command("EVAL", dialect + script, 0, *arguments)

        for _ in range(200):
            value = document(rng, 4)
            text = json.dumps(value, indent=rng.choice([None, 1])).replace("[],", "[ \n],")
            again = run(begin + "return j.encode(j.decode(ARGV[1]))", text)
            assert json.loads(again) == json.loads(text), (text, again)
        assert run(begin + "local t = j.decode('[1]') t[1] = nil return j.encode({t})") == b"[[]]"
        assert run(begin + "return #j.decode('[1,[],null]')") == 3
        assert run(begin + "return cjson.encode(cjson.decode('[]'))") == b"{}"
        assert run("return cjson.encode(setmetatable({}, {__is_cjson_array = true}))") == b"[]"
        assert "readonly" in run(begin + "getmetatable(j.decode('[]')).x = 1").text
        assert "character 8" in run(begin + "j.decode('[[],[],]')").text


# ---- streams ----


def stream_fields_come_with_their_feature(server, c):
    def fields():
        full = facts(say(c, "XINFO STREAM x FULL"))
        assert (b"iids-added" in full) == (b"iids-added" in facts(say(c, "XINFO STREAM x")))
        return b"iids-added" in full, b"nacked-count" in full[b"groups"][0]

    for line in "XGROUP CREATE x g 0 MKSTREAM; XADD x 1 f v; XREADGROUP GROUP g c STREAMS x >; " \
            "XCFGSET x IDMP-DURATION 100".split(";"):
        say(c, line)
    assert fields() == (False, False)
    assert say(c, "XNACK x g FAIL IDS 1 1-0") == 1 and fields() == (False, True)
    assert say(c, "XADD x IDMP p 1 * f v") and fields() == (True, True)


def entries_read_is_limited(server, c):
    with harness.Kvstash("--replicaof", "127.0.0.1", str(server.port)) as replica:
        harness.wait_for("it follows", lambda: b"link_status:up" in replica.command("INFO"))
        for line in ("XGROUP CREATE x a $ ENTRIESREAD 9 MKSTREAM", "XADD x 1 f v",
                     "XGROUP CREATE x b $ ENTRIESREAD 9", "XGROUP CREATE x c 0",
                     "XGROUP SETID x c $ ENTRIESREAD 9", "WAIT 1 0"):
            assert not isinstance(say(c, line), harness.Error)
        for one in (server, replica):
            groups = map(facts, one.command("XINFO", "GROUPS", "x"))
            assert [(g[b"entries-read"], g[b"lag"]) for g in groups] == [(0, 1), (1, 0), (1, 0)]
        # A stream's count of entries may pass 2^63 - 1, and is no negative limit then.
        for line in ("XSETID x 1 ENTRIESADDED %d" % (2**63 - 1), "XADD x 2 f v",
                     "XGROUP SETID x a 0", "XGROUP SETID x b 0 ENTRIESREAD 9",
                     "XGROUP CREATE x d 0", "WAIT 1 0"):
            assert not isinstance(say(c, line), harness.Error)
        for one in (server, replica):
            groups = map(facts, one.command("XINFO", "GROUPS", "x"))
            assert [g[b"entries-read"] for g in groups] == [None, 9, 1, None]


def old_idempotent_ids_go(server, c):
    def tracked():
        info = facts(say(c, "XINFO STREAM x"))
        return info[b"pids-tracked"], info[b"iids-tracked"]

    say(c, "XADD x * f v")
    say(c, "XCFGSET x IDMP-DURATION 1")
    adds = [["XADD", "x", "MAXLEN", 1, "IDMP", i % 5, "%0100d" % i, "*", "f", "v"]
            for i in range(200)]
    # In one transaction, because the housekeeper removes old ids too.
    before = len(c.pipeline([["MULTI"], *adds, ["DUMP", "x"], ["EXEC"]])[-1][-1])
    harness.wait_for("their time is over", lambda: tracked() == (0, 0))
    c.pipeline(["XADD x MAXLEN 1 * f v".split()] * 2000)
    assert len(say(c, "DUMP x")) < 200 < before


# ---- keyspace events ----

# Commands that replace the value of D, their events with `overwritten` at *, and the new type.
REPLACING = """SET D v, * set, string; SET D v EX 100, * set expire, string;
MSET D v, * set, string; SETEX D 100 v, * set expire, string;
BITOP OR D k, * set, string; SUNIONSTORE D t, * sunionstore, set;
ZRANGESTORE D z 0 -1, * zrangestore, zset; SORT t STORE D, * sortstore, list;
RENAME t D, rename_from rename_to *, set; COPY k D REPLACE, copy_to *, string;
RESTORE D 0 payload REPLACE, restore *, string"""


def overwritten_and_type_changed(server, c):
    def events(before, line):
        for words in ("FLUSHALL; SET k 1; SADD t 1; ZADD z 1 m;" + before).split(";"):
            say(c, words)
        payload = say(c, "DUMP k")
        c.command("PUBLISH", "__keyevent@0__:begin", "")
        c.command(*[payload if word == "payload" else word for word in line.split()])
        c.command("PUBLISH", "__keyevent@0__:end", "")
        heard = list(iter(lambda: listener.read()[2].split(b":")[1].decode(), "end"))
        return heard[heard.index("begin") + 1:]

    with server.connect() as listener, harness.settings({"notify-keyspace-events": "EAoc"}, server):
        assert say(c, "CONFIG GET notify-keyspace-events")[1] == b"AocE"
        say(listener, "PSUBSCRIBE __keyevent*")
        for line, wanted, new in (row.split(", ") for row in REPLACING.split(";")):
            assert events("PING", line) == wanted.replace("*", "").split(), line
            for before, old in ("SET D 1", "string"), ("SADD D 1", "set"):
                told = "overwritten" + " type_changed" * (old != new)
                assert events(before, line) == wanted.replace("*", told).split(), (before, line)
        for line in "APPEND D x", "INCR D", "SETRANGE D 0 x", "SET D v NX", "SINTERSTORE D none":
            assert "overwritten" not in events("SET D 1", line), line
        say(c, "CONFIG SET notify-keyspace-events Ec")
        assert events("SADD D 1", "SET D v") == ["type_changed"]


def announcing_8_8():
    server = harness.Kvstash()
    server.announced = "8.8.0"
    with server, server.connect(greets=False) as c:
        assert say(c, "PING") == "PONG"
        line = client_line(c)
        sent = len(harness.encode("PING") + harness.encode("CLIENT", "INFO"))
        assert [line["tot-" + n] for n in ("net-in", "net-out", "cmds")] == [str(sent), "7", "1"]
        say(c, "XGROUP CREATE x g 0 MKSTREAM")
        full = facts(say(c, "XINFO STREAM x FULL"))
        assert full[b"iids-added"] == 0 and facts(full[b"groups"][0])[b"nacked-count"] == 0


CASES = (
    modules, categories_agree, later_subcommands, texts_stay_in_their_line, rules_stay_as_given,
    shown_rules_give_the_same_rights, waiting_clients_lose_their_rights, client_fields,
    kill_by_several_ids, as_many_arguments_as_unpack_gives, scripts_do_not_wait,
    time_stands_in_a_script, empty_arrays_stay_arrays, stream_fields_come_with_their_feature,
    entries_read_is_limited, old_idempotent_ids_go, overwritten_and_type_changed,
)


def main():
    server = harness.Kvstash("--enable-module-command", "yes", "--repl-diskless-sync-delay", "0")
    server.announced = None
    with server:
        for function in CASES:
            if sys.argv[1:] and function.__name__ not in sys.argv:
                continue
            with server.connect() as c:
                say(c, "FLUSHALL")
                harness.case(function, server, c)
    harness.case(announcing_8_8)


harness.run(main)
