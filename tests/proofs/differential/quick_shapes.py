#!/usr/bin/python3
"""Replies have the shape of the announced version: client libraries refuse fields that they do not
know, and exporters count the fields of a line.

    quick_shapes.py                      compares kvstash with the recordings
    quick_shapes.py record NAME PROGRAM  writes recorded/shapes-NAME.txt anew from that server

A shape is a reply without its values: kinds, lengths and names. Each line of INFO is a shape of
its own. With the default redis-version each shape must be that of Redis 7.4, or that of the
release 6b70a199 if Redis has no such reply. With redis-version 7.0.15, which that release
announced, each shape must be the release's.
"""
import os
import re
import shutil
import subprocess
import sys
import urllib.request

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

RECORDED = os.path.abspath(__file__ + "/../recorded/shapes-%s.txt")
DATA = """FLUSHALL; CONFIG RESETSTAT; CONFIG SET slowlog-log-slower-than 0; SET k 1 EX 10000;
HSET h f 1; ZADD z 1.5 m; SADD t m; RPUSH l 1 2 3 4 5; GEOADD g 1 1 m; SET a text; SET b test;
XADD x 1-1 f 1; XADD x 2-1 f 2; XGROUP CREATE x g 0; XREADGROUP GROUP g c COUNT 1 STREAMS x >;
XGROUP CREATE e g $ MKSTREAM; ACL LOG RESET; ACL SETUSER u on ~k +get (~h +hget); AUTH u wrong;
SCRIPT FLUSH; FUNCTION FLUSH; CONFIG SET slowlog-log-slower-than -1"""
LIBRARY = "#!lua name=one\nredis.register_function('f', function() end)"
ASKED = """XINFO STREAM x; XINFO STREAM x FULL; XINFO STREAM e; XINFO STREAM e FULL; XINFO GROUPS x;
XINFO CONSUMERS x g; XPENDING x g; XPENDING x g - + 9; XAUTOCLAIM x g c 0 0; XCLAIM x g c 0 1-1;
XREAD STREAMS x 0; XREADGROUP GROUP g c STREAMS x 0; XRANGE x - +; HGETALL h; HRANDFIELD h 1
WITHVALUES; HSCAN h 0; ZRANGE z 0 -1 WITHSCORES; ZSCORE z m; ZSCAN z 0; SMEMBERS t; LMPOP 1 l LEFT;
GEOSEARCH g FROMMEMBER m BYRADIUS 1 km WITHCOORD WITHDIST WITHHASH; LCS a b IDX WITHMATCHLEN;
SCAN 0 COUNT 1000 MATCH k; ROLE; TIME; WAIT 0 0; SLOWLOG GET 1; ACL LOG 1; ACL GETUSER u;
CLIENT TRACKINGINFO; FUNCTION LIST; FUNCTION STATS; PUBSUB NUMSUB c; CONFIG GET maxmemory;
COMMAND INFO get; COMMAND INFO blpop; COMMAND GETKEYSANDFLAGS get k; HELLO; CLIENT INFO;
CLIENT LIST"""
NAME = re.compile(r"[a-z][a-z_.-]*$")
# Where kvstash differs from Redis 7.4 on purpose: what to take out of both shapes, and why.
DIFFERENCES = [
    ("CLIENT", r",worker$", "all releases have this field"),
    ("HELLO", r"(?<=\$modules )\*\[.*\](?=\]$)", "the built-in types are listed, as in Redis 8"),
    ("ACL GETUSER", r" \$sanitize-payload", "a flag that a user has only if a rule gave it"),
    ("FUNCTION STATS", r"(?<=\$engines ).*", "Lua 5.3 is a second engine"),
]


def commands(text):
    return [command.split() for command in text.split(";")]


def shape(reply):
    kind, value = reply
    if isinstance(value, list):
        return "%s[%s]" % (kind, " ".join(map(shape, value)))
    return kind + (value if kind in "$+" and NAME.match(value) or value == "-1" else "")


def names_in(line, separator):
    return ",".join(field.split("=")[0] for field in line.split(separator) if "=" in field)


def info_shapes(text):
    """Lines that are named after a command or an error depend on what was run: one of each kind."""
    lines = dict(line.split(":", 1) for line in text.decode().splitlines() if ":" in line)
    varies = re.compile(r"(cmdstat|latency_percentiles_usec)_(?!set$)|errorstat_(?!WRONGPASS)")
    return {"INFO " + n: names_in(v, ",") for n, v in lines.items() if not varies.match(n)}


def shapes_of(server):
    found = {}
    for version in (2, 3):
        with server.connect() as c:
            for words in [["HELLO", version], *commands(DATA), ["FUNCTION", "LOAD", LIBRARY]]:
                c.command(*words)  # in a pipeline Redis 7.4 does not answer the wrong AUTH
            harness.wait_for("one client is left",
                             lambda: c.command("CLIENT", "LIST").count(b"\n") == 1)
            for words in commands(ASKED):
                c.send(*words)
                reply = harness.tree(c.read_raw())
                is_line = words[0] == "CLIENT" and words[1] != "TRACKINGINFO"
                text = names_in(reply[1].removeprefix("txt:"), " ") if is_line else shape(reply)
                found["%s, RESP%d" % (" ".join(words), version)] = text
            found.update(info_shapes(c.command("INFO", "everything")))
    return found


def recorded(name):
    with open(RECORDED % name, encoding="ascii") as f:
        lines = [line.rstrip("\n").partition(" ->") for line in f if not line.startswith("#")]
    return {asked: text.strip() for asked, _, text in lines}


def record(name, program):
    harness.KVSTASH = program
    server = harness.Kvstash() if "kvstash" in os.path.basename(program) else None
    if server:
        server.announced = None
    with server or harness.Redis(program=program) as running:
        found = shapes_of(running)
    with open(RECORDED % name, "w", encoding="ascii") as f:
        f.write("# Shapes of the replies of %s, written by quick_shapes.py.\n" % name)
        f.writelines(("%s -> %s" % pair).rstrip() + "\n" for pair in found.items())


def without_differences(asked, text):
    for begin, pattern, _ in DIFFERENCES:
        if asked.startswith(begin):
            text = re.sub(pattern, "", text)
    return text


def assert_shapes(ours, wanted):
    wrong = [
        "%s\n  is     %s\n  wanted %s" % (asked, ours.get(asked), text)
        for asked, text in wanted.items()
        if asked not in ours
        or without_differences(asked, ours[asked]) != without_differences(asked, text)
    ]
    print(*wrong, sep="\n")
    assert not wrong, "%d replies have another shape" % len(wrong)


def default_version(server):
    ours = shapes_of(server)
    redis = {asked: text for asked, text in recorded("redis-7.4").items() if asked in ours}
    assert_shapes(ours, {**recorded("6b70a199"), **redis})


def version_of_the_release(server):
    assert_shapes(shapes_of(server), recorded("6b70a199"))


def exporter_counts_keys(server):
    if not shutil.which("prometheus-redis-exporter"):
        print("skipped: prometheus-redis-exporter is not installed")
        return
    assert server.command("HPEXPIRE", "h", 10**9, "FIELDS", 1, "f") == [1]
    address = "127.0.0.1:%d" % harness.free_port()
    arguments = ["-redis.addr", "127.0.0.1:%d" % server.port, "-web.listen-address", address]
    page = []

    def answers():
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                "http://%s/metrics" % address, timeout=harness.REPLY_S
            ) as reply:
                page[:] = reply.read().decode().splitlines()
        except OSError:
            return False
        return True

    exporter = subprocess.Popen(["prometheus-redis-exporter", *arguments],
                                stderr=subprocess.DEVNULL)
    try:
        harness.wait_for("the exporter answers", answers)
    finally:
        exporter.kill()
        exporter.wait()
    wanted = 'redis_db_keys{db="db0"} %d' % server.command("DBSIZE")
    assert wanted in page, [line for line in page if line.startswith('redis_db_keys{db="db0"')]


def main():
    if sys.argv[1:2] == ["record"]:
        record(*sys.argv[2:])
        return
    with harness.Kvstash() as server:
        harness.case(version_of_the_release, server)
    newest = harness.Kvstash()
    newest.announced = None
    with newest as server:
        harness.case(default_version, server)
        harness.case(exporter_counts_keys, server)


harness.run(main)
