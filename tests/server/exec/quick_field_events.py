#!/usr/bin/python3
"""Notifications that name the fields of a hash. The expected messages are those of Redis 8.8."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

EVENTS = """HSET h a 1 a 2 b 1 -> hset|1:a,1:a,1:b
HMSET h c 1 dd 2 -> hset|1:c,2:dd
HSETNX h a 9 ->
HSETNX h e 9 -> hset|1:e
HINCRBY h b 1 -> hincrby|1:b
HINCRBYFLOAT h b 1.5 -> hincrbyfloat|1:b
HEXPIRE h 1000 FIELDS 2 b none -> hexpire|1:b
HPERSIST h FIELDS 2 b c -> hpersist|1:b
HGETEX h EX 1000 FIELDS 2 none c -> hexpire|1:c
HGETEX h PERSIST FIELDS 2 b c -> hpersist|1:c
HGETEX h PXAT 1 FIELDS 2 b none -> hdel|1:b
HSETEX h EX 1000 FIELDS 2 a 1 z 1 -> hset|1:a,1:z hexpire|1:a,1:z
HSETEX h PXAT 1 FIELDS 2 a 1 y 1 -> hset|1:a,1:y hdel|1:a,1:y
HSETEX h PXAT 1 FIELDS 1 q 1 -> hset|1:q hdel|1:q
HGETDEL h FIELDS 2 none e -> hdel|1:e
HDEL h none ->
HDEL h c c dd z -> hdel|1:c,2:dd,1:z"""


def main():
    with harness.Kvstash() as server, server.connect() as c, server.connect() as subscriber:
        def messages(letters, *command):
            assert c.command("CONFIG", "SET", "notify-keyspace-events", letters) == "OK"
            c.pipeline([command, ["PUBLISH", "end", ""]])
            return list(iter(lambda: b" ".join(subscriber.read()[2:]).decode(), "end "))

        subscriber.command("PSUBSCRIBE", "*")
        c.command("SELECT", 2)
        for line in EVENTS.splitlines():
            command, events = (part.split() for part in line.split("->"))
            assert messages("Sh", *command) == ["__subkeyspace@2__:h " + e for e in events], line
        assert messages("VITSKha", "HSET", "k", "1:,\0", 1, "", 2) == [
            "__keyspace@2__:k hset", "__subkeyspace@2__:k hset|4:1:,\0,0:",
            "__subkeyevent@2__:hset 1:k|4:1:,\0,0:", "__subkeyspaceitem@2__:k\n1:,\0 hset",
            "__subkeyspaceitem@2__:k\n hset", "__subkeyspaceevent@2__:hset|k 4:1:,\0,0:"]
        assert c.command("CONFIG", "GET", "notify-keyspace-events")[1] == b"haKSTIV"
        assert not messages("Ih", "HSET", "two\nlines", "f", 1)
        assert not messages("STIVg", "HSET", "k", "f", 1)
        assert not messages("Th", "DEL", "k")
        c.command("HSETEX", "k", "PX", 20, "FIELDS", 1, "seat", 1)
        for event in b"hset", b"hexpire", b"hexpired":
            assert subscriber.read()[2:] == [b"__subkeyevent@2__:" + event, b"1:k|4:seat"]


harness.run(main)
