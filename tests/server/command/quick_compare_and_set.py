#!/usr/bin/python3
"""Strings that change only under a condition: SET IFEQ and its kin, DELEX, DELIFEQ, DIGEST, MSETEX,
INCREX: replies, events, and what comes back from the append-only file."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import expected  # noqa: E402
import harness  # noqa: E402

SCRIPT = r"""
FLUSHALL
SET k b IFEQ a -> nil
SET k b IFDEQ 0000000000000000 -> nil
EXISTS k -> 0
SET k a IFNE x -> +OK
SET k b IFEQ x -> nil
SET k b IFEQ x GET -> "a"
SET k b IFEQ a GET -> "a"
GET k -> "b"
SET k c IFNE b -> nil
SET k c IFEQ b IFEQ b -> -ERR syntax error
SET k c IFEQ b NX -> -ERR syntax error
SET k c IFEQ -> -ERR syntax error
SET k c IFDEQ 12 -> -ERR must be exactly 16 hexadecimal characters
SET k c IFDNE zzzzzzzzzzzzzzzz -> -ERR must be exactly 16 hexadecimal characters
SET k "Hello world"
DIGEST k -> "b6acb9d84a38ff74"
SET k 10 IFDEQ B6ACB9D84A38FF74 -> +OK
# an integer is compared as its text
SET k 11 IFEQ 010 -> nil
SET k 11 IFEQ 10 -> +OK
# the last two digits of a time to live fall while the test runs
SET k 12 EX 123499 IFEQ 11 -> +OK
SET k 13 IFEQ 0 -> nil
TTL k -> 1234...
SET k 14 KEEPTTL IFEQ 12 -> +OK
TTL k -> 1234...
SET k 15 IFEQ 14 -> +OK
TTL k -> -1
# large values lie in pieces
SETRANGE big 100000 x
DIGEST big -> "07db6c7632b536fd"
DELEX big IFDEQ 07db6c7632b536fd -> 1
DIGEST big -> nil
DELEX k IFEQ 0 -> 0
DELEX k IFNE 15 -> 0
DELEX k IFEQ -> -ERR syntax error
DELEX k NX -> -ERR syntax error
DELEX k IFEQ 15 -> 1
DELEX k IFNE 15 -> 0
RPUSH l 1
SET l x IFEQ 1 -> -WRONGTYPE Operation against a key holding the wrong kind of value
SET l x IFNE 1 GET -> -WRONGTYPE Operation against a key holding the wrong kind of value
DIGEST l -> -WRONGTYPE Operation against a key holding the wrong kind of value
DELIFEQ l 1 -> -WRONGTYPE Operation against a key holding the wrong kind of value
DELEX l IFEQ 1 -> -ERR Key should be of string type if conditions are specified
DELEX l -> 1
SET lock me
DELIFEQ lock you -> 0
DELIFEQ lock me -> 1
DELIFEQ lock me -> 0

MSETEX 2 a 1 b 2 EX 123499 -> 1
TTL b -> 1234...
MSETEX 2 a 3 c 3 NX -> 0
MSETEX 2 a 3 c 3 XX -> 0
EXISTS c -> 0
MSETEX 2 a 3 b 3 XX KEEPTTL -> 1
MGET a b -> ["3" "3"]
TTL a -> 1234...
MSETEX 2 a 4 a 5 -> 1
GET a -> "5"
TTL a -> -1
MSETEX 0 a 1 -> -ERR invalid numkeys value
MSETEX x a 1 -> -ERR invalid numkeys value
MSETEX 2147483647 a 1 -> -ERR wrong number of key-value pairs
MSETEX 99999999999 a 1 -> -ERR invalid numkeys value
MSETEX 2 a 1 b -> -ERR wrong number of key-value pairs
MSETEX 1 a 1 b -> -ERR syntax error
MSETEX 1 a 1 EX 0 -> -ERR invalid expire time in 'msetex' command
MSETEX 1 a 1 EX 5 KEEPTTL -> -ERR syntax error
MSETEX 2 a 1 b 1 PXAT 1 -> 1
EXISTS a b -> 0
COMMAND GETKEYS MSETEX 2 a 1 b 2 EX 10 -> ["a" "b"]

INCREX n -> [1 1]
INCREX n BYINT 5 UBOUND 8 EX 123499 -> [6 5]
INCREX n BYINT 5 UBOUND 8 PERSIST -> [6 0]
TTL n -> 1234...
INCREX n BYINT 5 UBOUND 8 SATURATE EX 200 ENX -> [8 2]
TTL n -> 1234...
INCREX n BYINT -20 LBOUND 0 -> [8 0]
INCREX n BYINT -20 LBOUND 0 SATURATE PERSIST -> [0 -8]
TTL n -> -1
INCREX n EX 123499 ENX -> [1 1]
TTL n -> 1234...
INCREX n BYFLOAT 0.5 -> ["1.5" "0.5"] / [,1.5 ,0.5]
INCREX n -> -ERR value is not an integer or out of range
INCREX n BYFLOAT 3 UBOUND 2.25 -> ["1.5" "0"] / [,1.5 ,0]
INCREX n BYFLOAT 3 UBOUND 2.25 SATURATE -> ["2.25" "0.75"] / [,2.25 ,0.75]
INCREX none BYINT 5 UBOUND 2 -> [0 0]
INCREX none BYFLOAT 5 UBOUND 2 -> ["0" "0"] / [,0 ,0]
EXISTS none -> 0
INCREX none BYFLOAT 0 EX 567899 -> ["0" "0"] / [,0 ,0]
TTL none -> 5678...
SET n 9223372036854775807
INCREX n -> [9223372036854775807 0]
INCREX n BYINT -9223372036854775808 -> [-1 -9223372036854775808]
INCREX n BYINT x -> -ERR Increment is not an integer or out of range
INCREX n BYFLOAT x -> -ERR value is not a valid float
INCREX n BYINT 1 BYFLOAT 1 -> -ERR syntax error
INCREX n LBOUND 2 UBOUND 1 -> -ERR LBOUND can't be greater than UBOUND
INCREX n ENX -> -ERR ENX flag requires an expiration
INCREX n EX 0 -> -ERR invalid expire time in 'increx' command
GET n -> "-1"
"""

# What each command tells those who listen, in this order.
EVENTS = """MSETEX 1 e 1 EX 100: set expire
INCREX e BYINT 5 UBOUND 2 EX 100:
INCREX e PERSIST: incrby persist
SET e 1 IFEQ 7:
DELEX e IFEQ 2: del"""


def events_are_told(server):
    server.command("CONFIG", "SET", "notify-keyspace-events", "KA")
    with server.connect() as listener, server.connect() as c:
        listener.command("SUBSCRIBE", "__keyspace@0__:e")
        for line in EVENTS.split("\n"):
            request, events = line.split(":")
            reply = c.command(*request.split())
            assert not isinstance(reply, harness.Error), reply
            for event in events.split():
                assert listener.read()[2] == event.encode(), line
        c.command("SET", "e", "end")
        assert listener.read()[2] == b"set", "an event that nobody expected"


def comparing_is_reading(server):
    """Who may only write a key is not told what its value is."""
    with server.connect() as admin, server.connect() as c:
        admin.command("SET", "k", "x")
        admin.command("ACL", "SETUSER", "writes", "on", "nopass", "%W~*", "+@all")
        c.command("AUTH", "writes", "")
        digest = "0123456789abcdef"
        for request in ("GET k", "SET k x IFEQ x", "SET k x IFNE x", "SET k x IFDEQ " + digest,
                        "SET k x ifdne " + digest, "SET k x GET", "DELEX k IFEQ x",
                        "DELEX k IFNE x", "DELEX k IFDEQ " + digest, "DELEX k IFDNE " + digest,
                        "DELIFEQ k x", "DIGEST k"):
            reply = c.command(*request.split())
            assert isinstance(reply, harness.Error) and reply.text.startswith("NOPERM"), request
        assert [c.command("SET", "k", "x", "EX", 9), c.command("DELEX", "k")] == ["OK", 1]
        admin.command("ACL", "DELUSER", "writes")


def file_brings_it_back(server):
    """The file has plain SETs and DELs, so that older servers read it, too."""
    def state():
        return [server.command(*line.split())
                for line in ("DEBUG DIGEST", "PEXPIRETIME timed", "GET timed")]
    for line in ("MSETEX 3 x 1 y 2 timed 3 EX 1000", "INCREX timed BYINT 4",
                 "INCREX x BYFLOAT 0.25", "DELEX y IFEQ 2", "SET x 5 IFEQ 1.25",
                 "MSETEX 1 timed 8 KEEPTTL", "INCREX timed EX 2000 ENX"):
        server.command(*line.split())
    before = state()
    assert before[2] == b"9"
    assert server.command("DEBUG", "LOADAOF") == "OK"
    assert state() == before
    log = server.logged_commands()
    assert not {b"MSETEX", b"INCREX", b"DELEX", b"IFEQ"} & log, log


class Logged(harness.Kvstash):
    def logged_commands(self):
        folder = os.path.join(self.dir, "appendonlydir")
        words = set()
        for name in os.listdir(folder):
            with open(os.path.join(folder, name), "rb") as f:
                words.update(f.read().split(b"\r\n"))
        return words


def main():
    with Logged("--appendonly", "yes", "--enable-debug-command", "yes") as server:
        for version in (2, 3):
            expected.play(server, SCRIPT, version)
        events_are_told(server)
        comparing_is_reading(server)
        file_brings_it_back(server)


harness.run(main)
