#!/usr/bin/python3
"""log-format and log-sample: each line is valid whatever clients send, requests are told with
client and number, slow and failed ones always, and secrets in no line, nor in the slow log."""
import json
import os
import random
import re
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

SECRET = "pa55w0rd"
NAMES = {"n": b"\n", "r": b"\r", "t": b"\t", '"': b'"', "\\": b"\\"}


def words_of(text):
    """The words of a logged request, as bytes."""
    words = []
    for quoted, plain in re.findall(r'"((?:[^"\\]|\\.)*)"|(\S+)', text):
        if plain:
            words.append(plain.encode())
            continue
        parts = re.findall(r"\\x([0-9a-f]{2})|\\(.)|([^\\]+)", quoted)
        words.append(b"".join(
            bytes([int(h, 16)]) if h else NAMES[e] if e else c.encode() for h, e, c in parts))
    return words


def lines_of(server):
    """Those of requests, in the log's form JSON; every line must be one."""
    with open(server.log_path, "rb") as f:
        *lines, _ = f.read().split(b"\n")  # a reader may see a part of a write
    records = [json.loads(line.decode("utf-8", "strict")) for line in lines]
    return [r for r in records if r["msg"].startswith("command: ")]


def sets_of(server):
    return [r for r in lines_of(server) if r["msg"].startswith("command: SET")]


def any_word(chance):
    parts = [b"a", b" ", b'"', b"\\", b"\n", b"\0", b"=", b"\x7f", "ä€🐘".encode(), b"\xc3",
             b"\xff", b"{}", b"'"]
    return b"".join(chance.choice(parts) for _ in range(chance.randrange(12)))


def any_bytes_come_back(server, c):
    chance = random.Random(24)
    sent = [[b"SET", any_word(chance), any_word(chance)] for _ in range(200)]
    for i, request in enumerate(sent, 1):
        assert c.command(*request) == "OK"
        if i % 25 == 0:  # what finds the pipe to the log full is dropped
            harness.wait_for("%d lines" % i, lambda: len(sets_of(server)) == i)
    logged = sets_of(server)
    assert [words_of(r["msg"][len("command: "):]) for r in logged] == sent
    assert {r["client"] for r in logged} == {logged[0]["client"]}
    assert {r["why"] for r in logged} <= {"sampled", "slow"}  # as the machine is busy
    assert len({r["request"] for r in logged}) == 200


def secrets_stay(server, c):
    c.command("CONFIG", "SET", "slowlog-log-slower-than", "0")
    for line in (
            "AUTH %s", "AUTH u %s", "HELLO 3 AUTH u %s", "HELLO AUTH u %s", "ATUH %s",
            "ACL SETUSER eve >%s", "ACL SETUSER eve %%%s", "ACL STEUSER eve %s",
            "CONFIG SET masterauth %s", "CONFIG SET maxmemory masterauth %s",
            "CONFIG SET tls-key-file-pass %s", "CONFIG TES masterauth %s",
            "MIGRATE 127.0.0.1 1 k 0 AUTH %s", "MIGRATE 127.0.0.1 1 k 0 9 AUTH2 u %s"):
        c.command(*(line % SECRET).split())
    c.command("SET", "last", "1")
    harness.wait_for("the last line", lambda: lines_of(server)[-1]["msg"] == "command: SET last 1")
    with open(server.log_path, encoding="utf-8") as f:
        assert SECRET not in f.read()
    assert SECRET not in repr(c.command("SLOWLOG", "GET", "-1"))


def slow_and_failed_are_told(server, c):
    c.command("CONFIG", "SET", "log-sample", "1000000000", "slowlog-log-slower-than", "1000000")
    c.command("SET", "not sampled", "1")
    c.command("LPUSH", "not sampled", "1")
    c.command("CONFIG", "SET", "slowlog-log-slower-than", "2000")
    c.command("DEBUG", "SLEEP", "0.01")
    harness.wait_for("a slow one", lambda: "DEBUG SLEEP" in lines_of(server)[-1]["msg"])
    slow = lines_of(server)[-1]
    assert slow["why"] == "slow" and slow["us"] >= 10000, slow
    failed = [r for r in lines_of(server) if r["why"] == "failed"][-1]
    assert failed["why"] == "failed" and failed["error"].startswith("WRONGTYPE"), failed
    assert failed["msg"].startswith("command: LPUSH"), failed
    c.command("CONFIG", "SET", "log-sample", "0")
    c.command("LPUSH", "not sampled", "1")


def forms_change(server, c):
    c.command("CONFIG", "SET", "log-format", "logfmt", "log-sample", "1")
    c.command("ECHO", "a b")
    harness.wait_for("its line", lambda: 'ECHO \\"a b' in server.read_log())  # the master forms it
    c.command("CONFIG", "SET", "log-format", "text")
    c.command("ECHO", "c d")
    harness.wait_for("the text", lambda: 'ECHO "c d"' in server.read_log())
    with open(server.log_path, encoding="utf-8") as f:
        *_, logfmt, text = (line for line in f if "command: ECHO" in line)
    assert re.fullmatch(
        r'time=\S+Z level=notice pid=\d+ process=child msg="command: ECHO \\"a b\\"" client=\d+ '
        r'request=[0-9a-f]{16} addr=\S+ us=\d+ why=sampled\n', logfmt), logfmt
    assert re.fullmatch(
        r'\d+:C \d\d \w{3} \d{4} [\d:.]{12} \* command: ECHO "c d" client=\d+ .*\n', text), text


def main():
    options = ["--log-format", "json", "--log-sample", "1"]
    with harness.Kvstash(*options, workers=1) as server, server.connect() as c:
        any_bytes_come_back(server, c)
        secrets_stay(server, c)
        slow_and_failed_are_told(server, c)
        forms_change(server, c)


harness.run(main)
