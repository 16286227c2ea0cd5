"""contenders.py - the servers that are compared, and a cheap way to give each the same requests."""
import concurrent.futures
import dataclasses
import os
import re

import harness
import released
import verdicts

REDIS = "redis"
RELEASES = 2  # the newest ones of tests/releases.txt
END = b"$12\r\nend of batch\r\n"


@dataclasses.dataclass(frozen=True)
class Contender:
    name: str
    program: str
    commit: str = ""  # of a release

    @property
    def is_redis(self):
        return self.name == REDIS

    def server(self, *options, **kvstash_only):
        """A server of the harness, not yet started."""
        if self.is_redis:
            server = harness.Redis(*options, program=self.program)
            server.any_version = True
        else:
            server = harness.Kvstash(*options, check=not self.commit, **kvstash_only)
            server.program, server.announced = self.program, None
        server.name = self.name
        return server


def find(names):
    """This build, and then the named ones; without names the last releases and Redis."""
    commits = released.commits()
    found = [Contender(verdicts.OURS, os.path.abspath(harness.KVSTASH))]
    for name in names or [*list(commits)[:RELEASES], REDIS]:
        if name == REDIS:
            found.append(Contender(name, os.environ.get("REDIS88") or "redis-server"))
            continue
        commit = commits.get(name, name)
        try:
            found.append(Contender(name, released.program(commit), commit))
        except harness.Skip as reason:
            if names:
                raise SystemExit("--against %s: %s" % (name, reason)) from None
            print("skipped: %s" % reason)
    return found


def each(everyone, function):
    """{name: function(contender)}, run at the same time. Results that are None are left out."""
    with concurrent.futures.ThreadPoolExecutor(len(everyone)) as pool:
        results = zip(everyone, pool.map(function, everyone))
        return {who.name: result for who, result in results if result is not None}


def batch(commands):
    """The bytes for send(). No reply to these commands may contain data."""
    return b"".join(harness.encode(*command) for command in [*commands, ("ECHO", "end of batch")])


def send(connection, requests):
    """Runs a batch, and returns its errors. Parsing each reply would cost more than the servers."""
    connection.send_raw(requests)
    replies = bytearray(b"\n")
    while not replies.endswith(END):
        more = connection.sock.recv(1 << 16)
        assert more, "the server closed the connection"
        replies += more
    return re.findall(rb"\n-([^\r]*)", replies)


def numbers(connection, section):
    """The integer fields of a section of INFO."""
    text = connection.command("INFO", section).decode()
    return {name: int(value) for name, value in re.findall(r"^(\w+):(\d+)\r", text, re.M)}
