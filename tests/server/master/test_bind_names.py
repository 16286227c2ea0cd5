#!/usr/bin/python3
"""bind has names: at the start and by CONFIG SET each stands for all addresses that it has here;
what cannot be found changes nothing, and nobody waits for a slow name server but who asked."""
import os
import signal
import socket
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

HOSTS = """
127.0.0.1 localhost both
::1 both
127.0.0.2 two
127.0.0.3 two
192.0.2.1 partly
127.0.0.4 partly
192.0.2.1 elsewhere
"""
NAME_SERVER = "127.0.0.77"
RESOLVER = "nameserver %s\noptions timeout:2 attempts:1\n" % NAME_SERVER
PREPARE = "mount --bind hosts /etc/hosts; mount --bind resolv.conf /etc/resolv.conf"
ADDRESSES = "127.0.0.1", "::1", "127.0.0.2", "127.0.0.3", "127.0.0.4"


class Named(harness.Kvstash):
    """A server that finds names in files of its own, and beyond them asks our name server."""

    def __init__(self, *options):
        super().__init__(*options)
        for name, text in (("hosts", HOSTS), ("resolv.conf", RESOLVER)):
            with open(os.path.join(self.dir, name), "w", encoding="ascii") as f:
                f.write(text)

    def arguments(self):
        return ["unshare", "-m", "sh", "-ec", PREPARE + '; exec "$@"', "sh", *super().arguments()]


def has(address):
    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET) as s:
        try:
            s.bind((address, 0))
        except OSError:
            return False
        return True


def served(port):
    """At which of the addresses."""
    found = []
    for address in ADDRESSES:
        try:
            with harness.Connection(port, address=address) as c:
                assert c.command("PING") == "PONG"
            found.append(address)
        except ConnectionError:
            pass
    return found


def expect(*addresses):
    return [a for a in addresses if a != "::1" or has(a)]


FOUND = (
    ("localhost", ["127.0.0.1"]),
    ("both", ["127.0.0.1", "::1"]),
    ("127.0.0.1 both -two", ["127.0.0.1", "::1", "127.0.0.2", "127.0.0.3"]),
    ("127.0.0.1 partly", ["127.0.0.1", "127.0.0.4"]),
    ("127.0.0.1 -elsewhere", ["127.0.0.1"]),
    ("127.0.0.1 127.0.0.1", ["127.0.0.1"]),
    ("* -::*", list(ADDRESSES)),
)
REFUSED = (
    ("127.0.0.1 elsewhere", ""),
    ("-elsewhere", "this machine has none of these"),
    ("127.0.0.*", "address '127.0.0.*': "),
    ("127.0.0.1 -a..b", "address 'a..b': "),
)


def while_serving(server):
    with server.connect() as c:
        for words, addresses in FOUND:
            assert c.command("CONFIG", "SET", "bind", words) == "OK", words
            assert served(server.port) == expect(*addresses), words
            assert c.command("CONFIG", "GET", "bind")[1] == words.encode()
        assert c.command("CONFIG", "SET", "bind", "two localhost") == "OK"
        for words, why in REFUSED:
            reply = c.command("CONFIG", "SET", "bind", words)
            start = "argument 'bind') - Failed to bind to specified addresses."
            assert start in reply.text and why in reply.text, reply
            assert served(server.port) == ["127.0.0.1", "127.0.0.2", "127.0.0.3"], words


def at_the_start():
    for words, addresses in FOUND[1:4]:
        with Named("--bind", *words.split()) as server:
            assert served(server.port) == expect(*addresses), words


def slowly(server):
    """The name server does not answer: the master works on, others are served, and what needs no
    name is set."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as silent, server.connect() as c:
        try:
            silent.bind((NAME_SERVER, 53))
        except OSError as e:
            print("skipped: a name server that does not answer (%s)" % e)
            return
        silent.settimeout(harness.REPLY_S)
        c.send("CONFIG", "SET", "bind", "127.0.0.1 slow.test")
        silent.recv(512)
        begun, logged = time.monotonic(), len(server.read_log())
        os.kill(server.process.pid, signal.SIGHUP)
        for other in server.connect_all():
            with other:
                assert other.command("SET", "k", "v") == "OK"
                assert other.command("CONFIG", "SET", "slowlog-max-len", "7") == "OK"
        server.expect_logged("the configuration was reloaded", since=logged)
        assert "slow.test" not in server.read_log()[logged:] or time.monotonic() - begun > 1
        assert "address 'slow.test': " in c.read().text
        assert is_same_place(server)
        c.send("CONFIG", "SET", "bind", "slower.test")
        silent.recv(512)
    assert server.command("CONFIG", "SET", "bind", "127.0.0.1") == "OK"  # whoever asked is gone


def is_same_place(server):
    return served(server.port) == ["127.0.0.1", "127.0.0.2", "127.0.0.3"]


def main():
    may = ["unshare", "-m", "mount", "--bind", "/etc/hosts", "/etc/resolv.conf"]
    if subprocess.run(may, stderr=subprocess.DEVNULL, check=False).returncode != 0:
        raise harness.Skip("names of our own need a mount namespace")
    at_the_start()
    with Named() as server:
        while_serving(server)
        slowly(server)


harness.run(main)
