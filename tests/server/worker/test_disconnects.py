#!/usr/bin/python3
"""Whom the server disconnects or does not let in is named in the log: with address, reason, size
and limit, in redis-server's words and at its level. A table of ways to be disconnected; a flood of
them is a few lines and a count; log-format json has the same facts."""
import json
import os
import re
import socket
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

MIB = 1 << 20
OUTSIDE = "192.0.2.1"  # an address for documentation (RFC 5737), in a network of the test's own


def gone(c):
    c.sock.settimeout(harness.WAIT_S)
    try:
        while c.sock.recv(MIB):
            pass
    except ConnectionResetError:
        pass


def push(c, data):
    """Sends what may be too much, so that the server closes before its end."""
    try:
        c.send_raw(data)
    except OSError:
        pass


def slow_subscriber(server, c):
    server.command("CONFIG", "SET", "client-output-buffer-limit", "pubsub 4mb 0 0")
    c.send("SUBSCRIBE", "news")
    with server.connect() as other:
        harness.wait_for("it listens", lambda: other.command("PUBLISH", "news", "x") == 1)
        harness.wait_for("it is closed", lambda: other.command("PUBLISH", "news", "x" * 30000) == 0)


def slow_for_long(server, c):
    server.command("CONFIG", "SET", "client-output-buffer-limit", "normal 0 1mb 1")
    c.command("SET", "big", "x" * MIB)
    c.send_raw(harness.encode("GET", "big") * 32)
    server.expect_logged("client-output-buffer-limit normal allows 1048576 for 1 s")


def long_reply(server, c):
    server.command("CONFIG", "SET", "client-output-buffer-limit", "normal 1mb 0 0")
    c.command("SET", "big", "x" * 3 * MIB)
    c.send("GET", "big")
    gone(c)


def long_request(server, c):
    server.command("CONFIG", "SET", "client-query-buffer-limit", "1mb")
    c.send_raw(b"*2\r\n$4\r\nECHO\r\n$4000000\r\nab\x01\xff\n")
    push(c, b"x" * 3 * MIB)
    gone(c)


def much_memory(server, c):
    server.command("CONFIG", "SET", "maxmemory-clients", "2mb")
    push(c, b"*2\r\n$4\r\nECHO\r\n$40000000\r\n" + b"x" * 3 * MIB)
    gone(c)


def largest(server, c):
    c.send_raw(b"*2\r\n$4\r\nECHO\r\n$40000000\r\n" + b"x" * 3 * MIB)

    def is_known():
        return re.search(rb"tot-mem=\d{7}", server.command("CLIENT", "LIST"))

    harness.wait_for("its size is known", is_known)
    server.command("CONFIG", "SET", "maxmemory-clients", "2mb")
    gone(c)


def no_protocol(_, c):
    c.send_raw(b"*1\r\n$x\xff\"'\r\nSECOND LINE\r\n")
    gone(c)


def mistyped_password(_, c):
    c.send_raw(b'AUTH "s3cret\r\n')
    gone(c)


def browser(_, c):
    c.send_raw(b"POST / HTTP/1.1\r\nHost: example\r\n\r\n")
    gone(c)


def silence(server, c):
    server.command("CONFIG", "SET", "timeout", "1")
    gone(c)


def user_deleted(server, c):
    server.command("ACL", "SETUSER", "bob", "on", "nopass", "+@all")
    c.command("AUTH", "bob", "x")
    server.command("ACL", "DELUSER", "bob")
    gone(c)


def too_many(server, c):
    server.command("CONFIG", "SET", "maxclients", "1")
    with socket.create_connection(("127.0.0.1", server.port)) as s:
        address = "127.0.0.1:%d" % s.getsockname()[1]
        assert b"max number of clients" in s.recv(100)
    c.command("CONFIG", "SET", "maxclients", "10000")
    return address


OUTPUT = "scheduled to be closed ASAP for overcoming of output buffer limits"
PROTOCOL = "Query buffer during protocol error: "
# How it is done, the level's mark, what people search for, and what else the line says.
WAYS = [
    (slow_subscriber, "#", OUTPUT, r"client-output-buffer-limit pubsub allows 4194304"),
    (slow_for_long, "#", OUTPUT, r"normal allows 1048576 for 1 s"),
    (long_reply, "#", OUTPUT, r"not read 3145\d+ bytes, and .* normal allows 1048576"),
    (
        long_request,
        "#",
        "Closing client that reached max query buffer length",
        r"\$4000000\\r\\nab\\x01\\xff\\n.* allows 1048576",
    ),
    (much_memory, "*", "Evicting client: ", r"\d{7} bytes, .* 2097152"),
    (largest, "*", "Evicting client: ", r"\d{7} bytes, .* 2097152"),
    (
        no_protocol,
        "-",
        PROTOCOL,
        r"""invalid bulk length.*\$x\\xff\\"\\'\\r\\nSECOND LINE\\r\\n'""",
    ),
    (mistyped_password, "-", PROTOCOL, r"unbalanced quotes.*'AUTH \(redacted\)'"),
    (browser, "#", "Possible SECURITY ATTACK detected", r"POST or Host:"),
    (silence, "-", "Closing idle client", r"idle for \d s, and timeout allows 1"),
    (user_deleted, "-", " closed: its user was deleted", r"user=bob"),
    (too_many, "#", "max number of clients reached", r"maxclients"),
]
SET_BACK = {
    "client-output-buffer-limit": "normal 0 0 0 pubsub 32mb 8mb 60",
    "client-query-buffer-limit": "1gb",
    "maxmemory-clients": "0",
    "timeout": "0",
}


def line_of(server, since, text, address):
    """The line about this client, once it is there."""

    def find():
        log = server.read_log()[since:].splitlines()
        return [line for line in log if text in line and address in line]

    harness.wait_for("%r with %s in the log" % (text, address), find)
    return find()[0]


def each_way(server, form):
    server.command("CONFIG", "SET", "log-format", form)
    for way, mark, words, more in WAYS:
        since = len(server.read_log())
        with server.connect() as c:
            address = "127.0.0.1:%d" % c.sock.getsockname()[1]
            c.command("CLIENT", "SETNAME", "its-name")
            address = way(server, c) or address
            line = line_of(server, since, words, address)
        server.command("CONFIG", "SET", *[word for pair in SET_BACK.items() for word in pair])
        if form == "json":
            record = json.loads(line)
            assert record["level"] == {"#": "warning", "*": "notice", "-": "verbose"}[mark], line
            assert record["addr"] == address and words in record["msg"], line
            if way is not too_many:
                assert record["name"] == "its-name" and isinstance(record["client"], int), line
            line = record["msg"]
        else:
            assert " %s " % mark in line.split(words)[0], line
        assert re.search(more, line), "%s: %s" % (way.__name__, line)
        assert "s3cret" not in line and all(" " <= x <= "~" for x in line), line


def killed(server):
    """CLIENT KILL's line names both: who is closed, and who said it. Not above its level."""
    with server.connect() as killer:
        killer.command("CLIENT", "SETNAME", "operator")
        killer_id = killer.command("CLIENT", "ID")
        for form in "text", "json":
            killer.command("CONFIG", "SET", "log-format", form)
            for by_address in False, True:
                since = len(server.read_log())
                with server.connect() as c:
                    c.command("CLIENT", "SETNAME", "its-name")
                    address = "127.0.0.1:%d" % c.sock.getsockname()[1]
                    its_id = c.command("CLIENT", "ID")
                    if by_address:
                        assert killer.command("CLIENT", "KILL", address) == "OK"
                    else:
                        assert killer.command("CLIENT", "KILL", "ID", its_id) == 1
                    gone(c)
                    line = line_of(server, since, " closed by CLIENT KILL of client ", address)
                if form == "json":
                    record = json.loads(line)
                    assert record["level"] == "verbose" and record["killed"] == address, line
                    assert record["client"] == killer_id and record["name"] == "operator", line
                    line = record["msg"]
                else:
                    assert " - Client id=" in line and " user=default name=operator" in line, line
                assert " name=its-name " in line and "client %d at 127" % killer_id in line, line
        killer.command("CONFIG", "SET", "log-format", "text", "loglevel", "notice")
        since = len(server.read_log())
        with server.connect() as c:
            killer.command("CLIENT", "KILL", "ID", c.command("CLIENT", "ID"))
            gone(c)
        killer.command("CONFIG", "SET", "loglevel", "verbose")
        line_of(server, since, "CONFIG SET loglevel verbose", "127.0.0.1")
        assert "CLIENT KILL" not in server.read_log()[since:]


def flood(server):
    """Hundreds a second are a few lines, and one that tells how many more there were."""
    since = len(server.read_log())
    for _ in range(300):
        with server.connect() as c:
            c.send_raw(b"*x\r\n")
            c.read_to_end()

    def counted():
        log = server.read_log()[since:]
        more = re.findall(r" (\d+) more clients were closed for a protocol error", log)
        return log.count(PROTOCOL) + sum(map(int, more)) == 300 and more

    begin = time.monotonic()
    harness.wait_for("all 300 are told", counted)
    lines = server.read_log()[since:].count(PROTOCOL)
    assert lines <= 5 * (time.monotonic() - begin + 20), lines


def protected():
    """Run in a network of its own: somebody comes from elsewhere."""
    for words in ("link set lo up", "addr add %s/32 dev lo" % OUTSIDE):
        subprocess.run(["ip"] + words.split(), check=True)
    with harness.Kvstash("--bind", "0.0.0.0", workers=1) as server:
        for _ in range(3):
            with harness.Connection(server.port, address=OUTSIDE) as c:
                assert b"DENIED" in c.read_to_end()
        server.expect_logged("Client refused: %s:" % OUTSIDE)
        server.expect_logged(" 2 more clients were refused because of protected mode")


def main():
    if sys.argv[1:] == ["--protected"]:
        protected()
        return
    # one worker: quotas are each worker's own
    with harness.Kvstash("--loglevel", "verbose", workers=1) as server:
        each_way(server, "text")
        time.sleep(1)  # the quota of HTTP requests has a longer period, so they are not repeated
        WAYS[:] = [way for way in WAYS if way[0] is not browser]
        each_way(server, "json")
        server.command("CONFIG", "SET", "log-format", "text")
        time.sleep(1)  # what it does is told with other admin commands: ten lines a second
        killed(server)
        flood(server)
    apart = ["unshare", "-n"]
    if subprocess.run(apart + ["true"], stderr=subprocess.DEVNULL, check=False).returncode == 0:
        again = [sys.executable, os.path.abspath(__file__), "--protected"]
        subprocess.run(apart + again, check=True, timeout=60)
    else:
        print("skipped: protected mode needs a network of its own (unshare -n)")


harness.run(main)
