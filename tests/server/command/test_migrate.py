#!/usr/bin/python3
"""MIGRATE between kvstash and redis-server, both ways, and to targets that refuse, are slow, silent
or gone: no key is lost, none changes hands half, and the worker serves others meanwhile. The same
over TLS."""
import functools
import os
import random
import signal
import socket
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_tls  # noqa: E402
import tls_parts  # noqa: E402
from harness import Error  # noqa: E402

HOST = "127.0.0.1"
LONG_MS = 60000  # no target is so slow


class Target:
    """A server that takes one connection and answers when it is told to."""

    def __init__(self):
        self.listener = socket.create_server((HOST, 0))
        self.port = self.listener.getsockname()[1]
        self.peer = None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for s in (self.listener, self.peer):
            if s:
                s.close()

    def wait_for(self, word):
        if not self.peer:
            self.peer, _ = self.listener.accept()
            self.peer.settimeout(harness.REPLY_S)
        have = b""
        while word not in have:
            have += self.peer.recv(65536)
        return have

    def answer(self, *lines):
        self.peer.sendall(b"".join(line + b"\r\n" for line in lines))


def moves_values(source, target):
    with source.connect() as a, target.connect() as b:
        a.command("FLUSHALL"), b.command("FLUSHALL")
        to = ["MIGRATE", HOST, target.port]
        assert a.command(*to, "k", 0, LONG_MS) == "NOKEY"
        a.pipeline([["SET", "k", "v"], ["PEXPIRE", "k", "100000"], ["SET", "large", "x" * 300000],
                    ["HSET", "h", "f", "1"], ["SET", "", "empty"]])
        assert a.command(*to, "k", 3, LONG_MS) == "OK"
        assert a.command(*to, "", 3, LONG_MS, "KEYS", "large", "none", "h", "") == "OK"
        assert a.command("DBSIZE") == 0
        b.command("SELECT", "3")
        assert b.command("GET", "k") == b"v" and 90000 < b.command("PTTL", "k") <= 100000
        assert b.command("STRLEN", "large") == 300000 and b.command("HGET", "h", "f") == b"1"
        assert b.command("GET", "") == b"empty"


def options_and_errors(source, target):
    with source.connect() as a, target.connect() as b:
        a.command("FLUSHALL"), b.command("FLUSHALL")
        to = ["MIGRATE", HOST, target.port]
        a.pipeline([["SET", "k", "new"], ["SET", "other", "x"]])
        b.command("SET", "k", "old")
        busy = a.command(*to, "", 0, LONG_MS, "KEYS", "k", "other")
        assert busy == Error("ERR Target instance replied with error: "
                             "BUSYKEY Target key name already exists."), busy
        assert a.command("MGET", "k", "other") == [b"new", None]
        assert b.command("GET", "other") == b"x"
        assert a.command(*to, "k", 0, LONG_MS, "COPY", "REPLACE") == "OK"
        assert a.command("GET", "k") == b.command("GET", "k") == b"new"
        assert "DB index is out of range" in a.command(*to, "k", 99, LONG_MS).text
        assert "without any password" in a.command(*to, "k", 0, LONG_MS, "AUTH", "x").text
        assert a.command(*to, "k", 0, LONG_MS, "AUTH2", "x") == Error("ERR syntax error")
        assert a.command("GET", "k") == b"new"


def changed_meanwhile(server):
    """The target has one value, a client writes another before the answer comes: that goes too."""
    with server.connect() as a, server.connect() as other, Target() as target:
        a.command("SET", "k", "first")
        a.send("MIGRATE", HOST, target.port, "k", 0, LONG_MS)
        assert b"first" in target.wait_for(b"first")
        assert other.command("APPEND", "k", "second") == 11
        target.answer(b"+OK", b"+OK")
        again = target.wait_for(b"firstsecond")
        assert b"REPLACE" in again, again
        assert other.command("EXISTS", "k") == 1
        target.answer(b"+OK")
        assert a.read() == "OK" and other.command("EXISTS", "k") == 0


def gone_meanwhile(server):
    """A client was told that the key is deleted: the copy that arrives behind that goes, too. If
    one writes the key again, perhaps as it was, the value is sent again."""
    with server.connect() as a, server.connect() as other, Target() as target:
        for again in None, "v", "again":
            a.command("SET", "k", "v")
            a.send("MIGRATE", HOST, target.port, "k", 0, LONG_MS)
            target.wait_for(b"RESTORE")
            assert other.command("DEL", "k") == 1
            target.answer(b"+OK", b"+OK")
            target.wait_for(b"DEL")
            if again:
                other.command("SET", "k", again)
            target.answer(b":1")
            if again:
                target.wait_for(b"RESTORE")
                target.answer(b"+OK")
            assert a.read() == "OK" and other.command("EXISTS", "k") == 0
            target.peer.close()
            target.peer = None


def refused_for_now(server):
    """A target that does not delete the copy yet is asked again, but not without a pause."""
    with server.connect() as a, server.connect() as other, Target() as target:
        a.command("SET", "k", "v")
        a.send("MIGRATE", HOST, target.port, "k", 0, 60000)
        target.wait_for(b"RESTORE")
        begin = time.monotonic()
        assert other.command("DEL", "k") == 1
        target.answer(b"+OK", b"+OK")
        for _ in range(20):
            target.wait_for(b"DEL")
            target.answer(b"-TRYAGAIN")
        target.wait_for(b"DEL")
        assert time.monotonic() - begin >= 0.2
        target.answer(b":1")
        assert a.read() == "OK"


def expires_meanwhile(server):
    """A new time to live counts as a change."""
    with server.connect() as a, server.connect() as other, Target() as target:
        a.command("SET", "k", "v")
        a.send("MIGRATE", HOST, target.port, "k", 0, LONG_MS)
        target.wait_for(b"RESTORE")
        assert other.command("PEXPIRE", "k", 100000) == 1
        target.answer(b"+OK", b"+OK")
        assert b"$1\r\n0\r\n" not in target.wait_for(b"REPLACE")
        target.answer(b"+OK")
        assert a.read() == "OK" and other.command("EXISTS", "k") == 0


def two_send(server):
    """Only one client sends a key at a time: a second copy could replace what was written since at
    the server that has the first one. If the first client gives up, the second one goes on."""
    for arrives in True, False:
        with server.connect() as a, server.connect() as b, Target() as one, Target() as two:
            a.command("MSET", "k", "v", "other", "v")
            a.send("MIGRATE", HOST, one.port, "k", 0, LONG_MS)
            one.wait_for(b"RESTORE")
            words = "MIGRATE", HOST, two.port, "", 0, LONG_MS, "REPLACE", "KEYS", "other", "k"
            b.send(*words)
            assert b"$1\r\nk\r\n" not in two.wait_for(b"REPLACE")
            two.answer(b"+OK", b"+OK")
            refused = a_script_sends(server, two.port)
            assert refused.text.startswith("TRYAGAIN Another client"), refused
            if arrives:
                one.answer(b"+OK", b"+OK")
                assert [a.read(), b.read()] == ["OK", "OK"]
            else:
                one.answer(b"+OK", b"-BUSYKEY")
                assert "BUSYKEY" in a.read().text
                two.wait_for(b"$1\r\nk\r\n")
                two.answer(b"+OK")
                assert b.read() == "OK"
            assert a.command("EXISTS", "k", "other") == 0


def a_script_sends(server, port):
    return server.command("EVAL", "return redis.call('MIGRATE', ARGV[1], ARGV[2], KEYS[1], 0, 500)",
                          1, "k", HOST, port)


def many_keys(source, target):
    """More than are on their way at a time."""
    with source.connect() as a, target.connect() as b:
        a.command("FLUSHALL"), b.command("FLUSHALL")
        names = ["many:%d" % n for n in range(1000)]
        a.pipeline([["SET", name, name] for name in names])
        words = "MIGRATE", HOST, target.port, "", 0, LONG_MS, "KEYS"
        assert a.command(*words, *names) == "OK" and a.command(*words, *names) == "NOKEY"
        assert a.command("DBSIZE") == 0
        assert b.command("MGET", *names) == [name.encode() for name in names]


def silent_targets(server):
    """The key stays; who waits is told, and nobody else waits."""
    reading = Error("IOERR error or timeout reading to target instance")
    with server.connect() as a, server.connect() as other, Target() as target:
        a.command("SET", "k", "v")
        begin = time.monotonic()
        a.send("MIGRATE", HOST, target.port, "k", 0, 300)
        while time.monotonic() < begin + 0.2:
            assert other.command("GET", "k") == b"v"
        assert a.read() == reading and time.monotonic() > begin + 0.29
        target.wait_for(b"RESTORE")
        a.send("MIGRATE", HOST, target.port, "k", 0, LONG_MS)
        target.peer.close()
        target.peer = None
        target.wait_for(b"RESTORE")
        target.peer.close()
        assert a.read().text.startswith("IOERR error or timeout ")  # in the midst of either
        assert other.command("GET", "k") == b"v"


def client_killed(server):
    """The key stays, and nothing is left open."""
    with server.connect() as other, Target() as target:
        other.command("SET", "k", "v")
        with server.connect() as a:
            client = a.command("CLIENT", "ID")
            a.send("MIGRATE", HOST, target.port, "k", 0, 60000)
            target.wait_for(b"RESTORE")
            assert other.command("CLIENT", "KILL", "ID", client) == 1
            target.peer.settimeout(harness.REPLY_S)
            assert target.peer.recv(1) == b""
        assert other.command("GET", "k") == b"v"


def slow_lookup(server):
    """The master looks names up; the time for that is the client's."""
    with server.connect() as a:
        a.command("SET", "k", "v")
        os.kill(server.process.pid, signal.SIGSTOP)
        try:
            begin = time.monotonic()
            reply = a.command("MIGRATE", "localhost", 1, "k", 0, 300)
            assert reply.text.startswith("IOERR error or timeout connecting"), reply
            assert 0.3 <= time.monotonic() - begin < 10
        finally:
            os.kill(server.process.pid, signal.SIGCONT)
        assert a.command("GET", "k") == b"v"


# ---- from scripts ------------------------------------------------------------------------------

SEND = """
redis.call('INCR', 'begun')
redis.call('SET', KEYS[1], ARGV[3])
local sent = redis.call('MIGRATE', ARGV[1], ARGV[2], KEYS[1], 0, ARGV[4] or 60000)
redis.call('INCR', 'ended')
return {sent.ok, redis.call('EXISTS', KEYS[1])}
"""


def restores_of(server):
    """How many keys it was sent."""
    stats = server.info("commandstats").get("cmdstat_restore", "calls=0,")
    return int(stats.split("calls=")[1].split(",")[0])


def scripts_send(source, target):
    """Once, whatever else the script needs: keys of shards that it did not name, and memory."""
    with source.connect() as a, target.connect() as b:
        a.command("FLUSHALL"), b.command("FLUSHALL")
        before = restores_of(target)
        for i in range(20):
            assert a.command("EVAL", SEND, 1, "k%d" % i, HOST, target.port, "v%d" % i) == [b"OK", 0]
        assert restores_of(target) == before + 20
        assert a.command("MGET", "begun", "ended") == [b"20", b"20"] and a.command("DBSIZE") == 2
        assert b.command("MGET", "k0", "k19") == [b"v0", b"v19"]
        more = ("redis.call(unpack(ARGV)); "
                "for i = 1, 20000 do redis.call('SET', 'more:' .. i, string.rep('x', 3000)) end")
        a.command("MSET", "a", "1", "b", "2")
        assert a.command("EVAL", more, 0, "MIGRATE", HOST, target.port, "", 0, LONG_MS,
                         "KEYS", "a", "b", "c") is None
        assert restores_of(target) == before + 22 and a.command("DBSIZE") == 20002
        refused = a.command("EVAL", SEND, 1, "a", HOST, target.port, "new")
        assert "BUSYKEY" in refused.text, refused
        assert a.command("MGET", "a", "ended") == [b"new", b"20"]
        a.pipeline([["MULTI"], ["EVAL", SEND, 1, "in exec", HOST, target.port, "v"],
                    ["INCR", "ended"]])
        assert a.command("EXEC") == [[b"OK", 0], 22] and b.command("GET", "in exec") == b"v"


def scripts_wait(server):
    """Others are told that a script runs; it cannot be killed any more, and ends by itself."""
    with server.connect() as a, server.connect() as other, Target() as target:
        other.command("CONFIG", "SET", "busy-reply-threshold", 100, "script-kill-rollback", "yes")
        a.send("EVAL", SEND, 1, "k", HOST, target.port, "v")
        target.wait_for(b"RESTORE")
        harness.wait_for("-BUSY", lambda: str(other.command("GET", "k")).find("BUSY") >= 0)
        assert other.command("SCRIPT", "KILL").text.startswith("UNKILLABLE")
        target.answer(b"+OK", b"+OK")
        assert a.read() == [b"OK", 0]
        a.send("EVAL", SEND, 1, "k", HOST, target.port, "v", 2000)
        assert "IOERR error or timeout reading" in a.read().text
        assert other.command("GET", "k") == b"v"
        other.command("CONFIG", "SET", "busy-reply-threshold", 5000, "script-kill-rollback", "no")


# ---- over TLS ----------------------------------------------------------------------------------

IN_TLS = "IOERR error or timeout in TLS with target instance: "


def sends(source, target, port, value=b"v", host=HOST):
    assert source.command("SET", "k", value) == "OK"
    assert source.command("MIGRATE", host, port, "k", 0, LONG_MS, "REPLACE") == "OK"
    assert source.command("EXISTS", "k") == 0
    assert target.command("GET", "k") == value


def keeps(source, target, reason):
    target.command("DEL", "k")
    source.command("SET", "k", "v")
    said = source.command("MIGRATE", HOST, target.tls_port, "k", 0, LONG_MS)
    assert said.text.startswith(IN_TLS + reason), said
    assert source.command("GET", "k") == b"v" and target.command("EXISTS", "k") == 0


def both_ports(source, target):
    """The large value fills the socket. A plain port gets neither the key nor the password."""
    sends(source, target, target.tls_port, random.randbytes(16 << 20))
    if socket.getaddrinfo("localhost", None)[0][4][0] == HOST:
        sends(source, target, target.tls_port, host="localhost")
    else:
        print("skipped: by name, MIGRATE takes localhost's first address, which is not " + HOST)
    script = "return redis.call('MIGRATE', unpack(ARGV))"
    with target.connect() as b:
        assert b.command("CONFIG", "SET", "requirepass", "secret") == "OK"
        source.command("SET", "k", "secure")
        words = HOST, target.tls_port, "k", 0, LONG_MS, "REPLACE", "AUTH", "secret"
        assert source.command("EVAL", script, 0, *words) == "OK"
        source.command("SET", "k", "plain")
        words = HOST, target.port, "k", 0, 500, "REPLACE", "AUTH", "secret"
        for way in ("MIGRATE",), ("EVAL", script, 0):
            assert IN_TLS in source.command(*way, *words).text
            assert (source.command("GET", "k"), b.command("GET", "k")) == (b"plain", b"secure")
        assert b.command("CONFIG", "SET", "requirepass", "") == "OK"


def handshake_breaks_off(server):
    """Neither password nor key leaves before it, and the worker serves others meanwhile."""
    with server.connect() as a, server.connect() as other, Target() as target:
        a.command("SET", "k", "v")
        a.send("MIGRATE", HOST, target.port, "k", 0, LONG_MS, "AUTH", "secret")
        assert target.wait_for(b"\x16\x03").startswith(b"\x16\x03")  # a record of the handshake
        assert other.command("GET", "k") == b"v"
        target.peer.close()
        assert a.read() == Error(IN_TLS + "the peer closed the connection during the handshake")
        assert other.command("GET", "k") == b"v"


def other_certificates(servers, source, target):
    """Each side refuses a stranger. New files count from the next MIGRATE on."""
    stranger = tls_parts.Authority(os.path.join(servers.dir, "stranger"))
    stranger.issue("both")
    cert, key, ca = map(stranger.path, ("both.crt", "both.key", "ca.crt"))

    def change(server, *words):
        assert server.command("CONFIG", "SET", *words) == "OK"

    change(source, "tls-client-cert-file", cert, "tls-client-key-file", key)
    keeps(source, target, "it rejected this server's certificate")
    change(target, "tls-ca-cert-file", ca)
    sends(source, target, target.tls_port)
    change(target, "tls-cert-file", cert, "tls-key-file", key)
    keeps(source, target, "its certificate is not trusted")
    change(source, "tls-cert-file", cert, "tls-key-file", key, "tls-ca-cert-file", ca)
    sends(source, target, target.tls_port)


def over_tls():
    with replica_tls.Servers() as servers:
        source = servers.start(
            functools.partial(harness.Kvstash, workers=1), ("--tls-cluster", "yes"))
        theirs = servers.redis()
        for target in servers.kvstash(), theirs:
            harness.case(both_ports, source, target)
        with harness.settings({"tls-protocols": "TLSv1.2"}, theirs):
            sends(source, theirs, theirs.tls_port)
        harness.case(handshake_breaks_off, source)
        harness.case(other_certificates, servers, source, theirs)


def main():
    with harness.Kvstash() as ours, harness.Kvstash() as second, harness.Redis() as theirs:
        for source, target in ((ours, second), (ours, theirs), (theirs, ours)):
            moves_values(source, target)
            options_and_errors(source, target)
            scripts_send(source, target)
        many_keys(ours, second)
        for test in (scripts_wait, changed_meanwhile, gone_meanwhile, refused_for_now,
                     expires_meanwhile, two_send, silent_targets, client_killed, slow_lookup):
            test(ours)
    over_tls()


harness.run(main)
