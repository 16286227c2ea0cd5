#!/usr/bin/python3
"""quick_field_times.py - hashes whose fields expire come from Valkey 9 and Redis 8 with their
values and times, and go back in the form that each of them takes. Where no such times are known,
the values come, and the times that do not are named. The two servers are played with payloads that
valkey-server 9.1.2 and redis-server 8.0.6 have made."""
import json
import os
import socketserver
import subprocess
import sys
import tempfile
import threading

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

CLI = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")
VALKEY = (b"\x16\x03\x01a\xc0\x01\x00\xd8\xc3,\xbb\x03\x00\x00\x01b\xc0\x02"
          b"\xff\xff\xff\xff\xff\xff\xff\xff\x01c\xc0\x03\xd2\xdc\xc3,\xbb\x03\x00\x00"
          b"P\x00\xce\x850<\xd8\xc6f_")
REDIS = (b"\x18\x00\xd8\xc3,\xbb\x03\x00\x00\x03\x01\x01a\xc0\x01\x00\x01b\xc0\x02D\xd3\x01c"
         b"\xc0\x03\x0c\x00e\xcb\x99\x12M\xcc\x80\xb9")
REDIS_SMALL = (b"\x19\x00\xd8\xc3,\xbb\x03\x00\x00,,\x00\x00\x00\t\x00\x81a\x02\x01\x01"
               b"\xf4\x00\xd8\xc3,\xbb\x03\x00\x00\t\x81c\x02\x03\x01\xf4\xd2\xdc\xc3,\xbb\x03"
               b"\x00\x00\t\x81b\x02\x02\x01\x00\x01\xff\x0c\x00\xad]L\xd71\xc0\xff|")
FIELDS = [["a", "1", 4102444800000], ["b", "2"], ["c", "3", 4102444801234]]
VALUES = {b"a": b"1", b"b": b"2", b"c": b"3"}


def bulk(text):
    return b"$%d\r\n%s\r\n" % (len(text), text)


class Player(socketserver.StreamRequestHandler):
    """A server with one key. What is restored is kept in `restored`."""

    def answer(self, words):
        command = words[0].upper()
        if command == b"INFO" and words[1] == b"server":
            return bulk(b"# Server\r\nvalkey_version:9\r\n" if self.server.valkey else b"")
        if command == b"INFO":
            return bulk(b"# Keyspace\r\ndb0:keys=1,expires=0,subexpiry=%d\r\n" % self.server.tells)
        if command == b"SCAN":
            return b"*2\r\n" + bulk(b"0") + b"*1\r\n" + bulk(b"h")
        if command == b"DUMP":
            return bulk(self.server.payload)
        if command == b"COMMAND":
            return b"*1\r\n*1\r\n" + bulk(b"hpexpireat")
        if command == b"RESTORE":
            self.server.restored = words[3]
        return {b"PEXPIRETIME": b":-1\r\n", b"FUNCTION": b"*0\r\n"}.get(command, b"+OK\r\n")

    def handle(self):
        while head := self.rfile.readline():
            words = []
            for _ in range(int(head[1:])):
                words.append(self.rfile.read(int(self.rfile.readline()[1:]) + 2)[:-2])
            self.wfile.write(self.answer(words))


def cli(port, *args, status):
    done = subprocess.run([CLI, "-p", str(port), *args], capture_output=True, check=False,
                          timeout=harness.REPLY_S)
    assert done.returncode == status, (args, done)
    return done.stderr.decode()


def whole(server, payload, expected, top):
    """From one server to files, and back to one of the same kind."""
    path, port = os.path.join(top, "h.json"), server.server_address[1]
    server.payload, server.restored, server.tells = payload, None, 0
    cli(port, "export", path, "--format", "json", status=0)
    with open(path, encoding="ascii") as f:
        assert sorted(json.load(f)["value"]) == FIELDS
    cli(port, "import", path, status=0)
    assert server.restored == expected or payload != expected, server.restored
    assert (server.restored[0], len(server.restored)) == (expected[0], len(expected))
    told = cli(port, "export", path + ".rdb", "--format", "rdb", status=1)
    assert "left out: a part of key 'h'" in told, told
    assert "'a' (2100-01-01T00:00:00Z), 'c' (2100-01-01T00:00:01Z)" in told, told
    server.tells = 1
    cli(port, "export", path + ".timed", "--format", "rdb", status=0)
    server.restored = None
    cli(port, "import", path + ".timed", status=0)
    assert server.restored[0] == expected[0], "the RDB has the times"


def into_ours(top):
    with harness.Kvstash(workers=1) as ours, ours.connect() as c:
        for name in ("h.json.rdb", "h.json"):
            c.command("DEL", "h")
            knows = c.command("COMMAND", "INFO", "HPEXPIREAT") != [None] or name == "h.json.rdb"
            told = cli(ours.port, "import", os.path.join(top, name), status=0 if knows else 1)
            assert knows or "without their field expiry times" in told, told
            assert knows or "'h': 'a' (2100-01-01T00:00:00Z)" in told, told
            got = c.command("HGETALL", "h")
            assert dict(zip(got[::2], got[1::2])) == VALUES, got


def main():
    kinds = ((True, VALKEY, VALKEY), (False, REDIS, REDIS), (False, REDIS_SMALL, REDIS),
             (True, REDIS, VALKEY), (False, VALKEY, REDIS))
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as top, \
            socketserver.ThreadingTCPServer(("127.0.0.1", 0), Player) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        for server.valkey, payload, expected in kinds:
            whole(server, payload, expected, top)
        server.payload = VALKEY[:-1] + b"\0"
        path = os.path.join(top, "bad.json")
        told = cli(server.server_address[1], "export", path, "--format", "json", status=1)
        assert "damaged DUMP payload" in told, told
        server.shutdown()
        into_ours(top)


harness.run(main)
