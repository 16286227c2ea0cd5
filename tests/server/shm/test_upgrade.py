#!/usr/bin/python3
"""test_upgrade.py [VERSION ...] - what each released version left in shared memory and in its files
opens in this one, whole.

Each released program is built from the history, fills a region with every encoding that it has,
with and without the append-only file, and everything is killed with -9 under writes. Then this
program starts on the region, also where an upgrade has died before (upgrade_deaths.c).
"""
import os
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import default_log  # noqa: E402
import harness  # noqa: E402
import released as releases  # noqa: E402
from harness import TOP  # noqa: E402
from restoring import tool  # noqa: E402

DEATHS = os.path.join(TOP, os.environ.get("KVSTASH_CHECK", "build-check"),
                      "tests/proofs/crash/upgrade_deaths")
FILL = [
    ["SET", "int", "12345"], ["SET", "short", "value"], ["SET", "raw", "x" * 300],
    ["SET", "blob", "y" * 100000], ["SETRANGE", "holes", "5000000", "end"],
    ["SET", "k" * 3000, "a long key"], ["SET", "lasting", "v", "EX", "100000"],
    ["HSET", "pack", "f", "v", "n", "1"],
    ["HSET", "chain"] + [w + str(i) for i in range(300) for w in ("field", "value")],
    ["HSET", "tree"] + [w + str(i) for i in range(2000) for w in ("field", "value")],
    ["HSET", "tree", "large", "z" * 50000],
]
ALL_TYPES = FILL + [
    ["RPUSH", "list"] + ["element%d" % i for i in range(2000)],
    ["SADD", "set"] + ["member%d" % i for i in range(2000)],
    ["ZADD", "zset"] + [w for i in range(2000) for w in (i, "member%d" % i)],
    ["XADD", "stream", "1-1", "field", "value"], ["XGROUP", "CREATE", "stream", "group", "0"],
    ["XREADGROUP", "GROUP", "group", "consumer", "STREAMS", "stream", ">"],
    ["PFADD", "counter", "a", "b"], ["SETBIT", "bits", "100000", "1"],
    ["FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() return 7 end)"],
]
FIRST = "0.1.0"  # it has only the types of FILL
CONVERTED = FIRST, "0.2.0", "0.3.0", "0.4.0", "0.5.0"  # their regions have a format before 14


class Upgraded(harness.Kvstash):
    """Begins with the released program."""

    def __init__(self, released, *options, **more):
        super().__init__(*options, **more)
        self.program = released
        self.announced = None  # it does not know that parameter


def contents(connection):
    """The digest, and each key with its type, length and time to live."""
    keys = sorted(connection.command("KEYS", "*"))
    return connection.command("DEBUG", "DIGEST"), [
        (k, connection.command("TYPE", k), connection.command("PEXPIRETIME", k)) for k in keys]


def writes(connection):
    for i in range(3000):
        connection.send("SET", "w%d" % (i % 100), str(i))


def files(released, fill, *options):
    with Upgraded(released, *options) as server:
        with server.connect() as c:
            c.pipeline(fill if options else fill + [["SAVE"]])
            before = contents(c)
        server.stop()
        assert not os.path.exists(server.region)
        server.program = harness.KVSTASH
        server.start()
        with server.connect() as c:
            assert contents(c) == before
            assert fill is FILL or c.command("FCALL", "f", 0) == 7


def with_default_settings(released, fill, end):
    """This version begins a log that the release did not have."""
    with Upgraded(released, saves=True) as server:
        with server.connect() as c:
            c.pipeline(fill)
            before = contents(c)
        getattr(server, end)()
        server.program = harness.KVSTASH
        server.start()
        assert server.command("SET", "logged", 1) == "OK"
        default_log.await_log(server)
        default_log.lose_region(server)
        server.start()
        with server.connect() as c:
            assert c.command("DEL", "logged") == 1 and contents(c) == before


def exports(released, fill):
    with Upgraded(released) as old, old.connect() as c, harness.Kvstash() as new:
        c.pipeline(fill)
        for form in "json", "rdb":
            path = os.path.join(old.dir, "export." + form)
            tool("export", old, path, "--format", form, program=released + "-cli")
            tool("import", new, path)
            with new.connect() as imported:
                assert contents(imported) == contents(c)
                assert imported.pipeline([["FLUSHALL"], ["FUNCTION", "FLUSH"]]) == ["OK", "OK"]


def region(released, fill, version, *options):
    is_todays = version not in CONVERTED
    with Upgraded(released, *options, workers=3, region_size=300 << 20) as server:
        with server.connect() as c:
            c.pipeline(fill)
            c.command("SELECT", 3)
            c.command("SET", "elsewhere", "1")
            c.command("SELECT", 0)
            before = contents(c)
            if fill is ALL_TYPES:
                left = server.connect()
                left.pipeline([["SUBSCRIBE", "news"], ["PSUBSCRIBE", "n*"]])
                waits = server.connect()
                waits.send("BLPOP", "awaited", 0)
            c.command("SELECT", 5)
            writes(c)  # their answers are not read: something is under way when all die
        server.kill_everything()
        if os.path.exists(DEATHS) and version in CONVERTED[:-1]:  # else only a number changes
            subprocess.run([DEATHS, server.region, "3"], check=True, timeout=100)
        if options:  # an upgrade died before it counted: the file is longer than its header says
            os.truncate(server.region, os.path.getsize(server.region) + (4 << 20))
        server.program = harness.KVSTASH
        server.start()
        if not is_todays:
            server.expect_logged("its data are unchanged", server.begun)
        with server.connect() as c:
            c.command("SELECT", 5)
            c.command("FLUSHDB")
            c.command("SELECT", 0)
            assert contents(c) == before
            server.check_region()
            assert c.command("HSET", "tree", "field1", "new") == 0
            # what older versions cannot have, in what they made
            for key in "pack", "chain", "tree":
                field = "f" if key == "pack" else "field7"
                assert c.command("HEXPIRE", key, 1000, "FIELDS", 1, field) == [1]
            assert c.command("HSETEX", "tree", "PX", 1, "FIELDS", 1, "short", "v") == 1
            harness.wait_for("a field expires", lambda: c.command("HLEN", "tree") == 2001)
            server.check_region()
            if fill is ALL_TYPES:
                assert c.command("FCALL", "f", 0) == 7
                with server.connect() as waits:  # what waited in the released program is gone
                    waits.send("BLPOP", "awaited", 0)
                    harness.wait_for("a client waits",
                                     lambda: server.info("clients")["blocked_clients"] == "1")
                    assert c.command("RPUSH", "awaited", "now") == 1
                    assert waits.read() == [b"awaited", b"now"]
            after = contents(c)
        # it is a region like any other
        server.kill_everything()
        server.start()
        with server.connect() as c:
            assert contents(c) == after
        if is_todays:
            return
        server.program = released
        server.kill_everything()
        try:
            server.start()
        except AssertionError:
            assert "region format" in server.read_log()[server.begun:]
        else:
            raise AssertionError("the released program takes a region of this version")
        server.program = harness.KVSTASH
        server.start()
        with server.connect() as c:
            assert contents(c) == after


def main():
    for version in sys.argv[1:] or releases.commits():
        program = releases.program(releases.commits()[version])
        fill = FILL if version == FIRST else ALL_TYPES
        for options in (), ("--appendonly", "yes"):
            harness.case(region, program, fill, version, *options)
            harness.case(files, program, fill, *options)
        for end in "stop", "kill_everything":
            harness.case(with_default_settings, program, fill, end)
        if os.path.exists(program + "-cli"):  # scripts/released builds it from 0.3.0 on
            harness.case(exports, program, fill)


harness.run(main)
