"""replica_tls.py - servers that follow each other over TLS, with certificates of one authority."""
import contextlib
import functools
import os
import shutil
import tempfile

import harness
import replica_pair as pair
import tls_parts


class Servers(contextlib.ExitStack):
    """Each has a tls_port, and shows the certificate "server" to its clients and "client" to its
    primary."""

    def __init__(self):
        super().__init__()
        self.dir = tempfile.mkdtemp(prefix="kvstash-test-")
        self.callback(shutil.rmtree, self.dir, ignore_errors=True)
        self.ca = tls_parts.Authority(os.path.join(self.dir, "ca"))
        self.all = []
        for name in "server", "client":
            self.ca.issue(name)

    def shows(self, name):
        """The options by which a server shows its primary this certificate."""
        files = ("cert", "crt"), ("key", "key")
        return [
            word
            for kind, end in files
            for word in ("--tls-client-%s-file" % kind, self.ca.path("%s.%s" % (name, end)))
        ]

    def start(self, kind, options, client="client", ca=None, port=None):
        port = port or harness.free_port()
        own = (ca or self.ca).options(port) + ["--tls-replication", "yes"]
        server = kind(*own, *(self.shows(client) if client else ()), *options)
        server.tls_port = port
        self.all.append(server)
        return self.enter_context(server)

    def kvstash(self, *options, **more):
        return self.start(harness.Kvstash, options, **more)

    def group(self):
        """Three that vote, named by their ports for TLS. They are not looked at in the end: without
        the others none answers."""
        ports = [harness.free_port() for _ in range(3)]
        names = ["127.0.0.1:%d" % port for port in ports]
        member = functools.partial(harness.Kvstash, check=False)
        members = [self.start(member, ("--quorum-members", *names), port=port) for port in ports]
        self.all.clear()
        return members

    def redis(self, *options, **more):
        return self.start(harness.Redis, ("--repl-diskless-sync-delay", "0", *options), **more)

    def part(self):
        """None follows any more: the test ends with servers that have nothing to wait for."""
        for server in self.all:
            server.command("REPLICAOF", "NO", "ONE")


def point(replica, primary):
    """The replica is told to follow, over TLS."""
    assert replica.command("REPLICAOF", "127.0.0.1", primary.tls_port) == "OK"


def follow(replica, primary):
    point(replica, primary)
    pair.wait_for_all(replica, primary)


def links(primary):
    """What CLIENT LIST tells of each replica."""
    lines = primary.command("CLIENT", "LIST", "TYPE", "replica").decode().splitlines()
    return [dict(word.split("=", 1) for word in line.split(" ")) for line in lines]
