#!/usr/bin/python3
"""quick_client_self.py - what a client says of itself: the library that it uses, seen from any
worker, and reads that do not count as uses."""
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402


def line_of(c, number):
    return dict(f.split("=", 1) for f in c.command("CLIENT", "LIST", "ID", number).decode().split())


def tells_its_library(server):
    a, b = server.connect_all(greets=False)
    number = b.command("CLIENT", "ID")
    assert line_of(a, number)["lib-name"] == ""
    assert b.command("CLIENT", "SETINFO", "LIB-NAME", "redis-py") == "OK"
    assert b.command("CLIENT", "SETINFO", "lib-ver", "5.0.1") == "OK"
    seen = line_of(a, number)
    assert (seen["lib-name"], seen["lib-ver"]) == ("redis-py", "5.0.1"), seen
    assert b.command("RESET") == "RESET"
    assert line_of(a, number)["lib-name"] == "redis-py"
    for bad, text in (
        (
            ("LIB-NAME", "a b"),
            "ERR lib-name cannot contain spaces, newlines or special characters.",
        ),
        (("LIB-VER", "1\n"), "ERR lib-ver cannot contain spaces, newlines or special characters."),
        (("NAME", "x"), "ERR Unrecognized option 'NAME'"),
    ):
        assert b.command("CLIENT", "SETINFO", *bad) == harness.Error(text), bad
    name, version = "n" * 1000, "v" * 1000
    assert b.pipeline([("CLIENT", "SETINFO", "LIB-NAME", name), ("CLIENT", "CAPA", "redirect"),
                       ("CLIENT", "SETINFO", "LIB-VER", version)]) == ["OK"] * 3
    seen = line_of(a, number)
    assert (seen["lib-name"], seen["lib-ver"], seen["capa"]) == (name[:100], version[:63], "r")
    assert a.command("CLIENT", "KILL", "LIB-NAME", name[:99]) == 0
    assert a.command("CLIENT", "KILL", "LIB-NAME", name, "LIB-VER", version) == 1
    a.close()
    b.close()


def others_see_its_database_at_once(server):
    a, b = server.connect_all()
    with a, b:
        number = b.command("CLIENT", "ID")
        for db in range(1, 6):
            assert b.command("SELECT", db) == "OK" and line_of(a, number)["db"] == str(db)
            assert b.pipeline([("MULTI",), ("SELECT", db + 6)]) == ["OK", "QUEUED"]
            seen = line_of(a, number)
            assert seen["db"] == str(db) and seen["multi"] != "-1", seen
            assert b.command("EXEC") == ["OK"] and line_of(a, number)["db"] == str(db + 6)
            assert b.command("EVAL", "redis.call('SELECT', 15)", 0) is None
            assert a.command("CLIENT", "KILL", "DB", 15) == 0
        assert b.command("SELECT", 14) == "OK" and a.command("CLIENT", "KILL", "DB", 14) == 1


def reads_without_a_trace(server):
    with server.connect() as c:
        c.command("SET", "k", "v")
        time.sleep(2.1)
        assert c.command("CLIENT", "NO-TOUCH", "ON") == "OK"
        assert "T" in line_of(c, c.command("CLIENT", "ID"))["flags"]
        assert c.command("GET", "k") == b"v" and c.command("OBJECT", "IDLETIME", "k") >= 2
        touched, idle = c.pipeline([("TOUCH", "k"), ("OBJECT", "IDLETIME", "k")])
        assert touched == 1 and idle < 2, idle
        time.sleep(2.1)
        assert c.command("CLIENT", "NO-TOUCH", "OFF") == "OK"
        value, idle = c.pipeline([("GET", "k"), ("OBJECT", "IDLETIME", "k")])
        assert value == b"v" and idle < 2, idle
        assert c.command("CLIENT", "NO-TOUCH", "perhaps") == harness.Error("ERR syntax error")


def main():
    with harness.Kvstash() as server:
        tells_its_library(server)
        others_see_its_database_at_once(server)
        reads_without_a_trace(server)


harness.run(main)
