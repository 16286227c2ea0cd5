#!/usr/bin/python3
"""The sentinel takes each name in a user's rules that the sentinels of Redis and Valkey have, and
no mistyped one. It answers CLIENT SETINFO, which today's clients send when they connect."""
import os
import shutil
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import sentinels  # noqa: E402


class Sentinel(harness.Server):
    """One that monitors nothing."""

    ready = ""

    def __init__(self, program, *lines):
        super().__init__(*["--sentinel"] * (program != sentinels.OWN))
        self.program, self.lines = program, list(lines)
        if program == sentinels.OWN:
            self.lines.append("engine-port %d" % sentinels.etcd_port())

    def arguments(self):
        with open(self.dir + "/sentinel.conf", "w", encoding="ascii") as f:
            print("port %d" % self.port, "bind 127.0.0.1", *self.lines, sep="\n", file=f)
        return [self.program, f.name]


def names_of(program):
    with Sentinel(program) as peer:
        commands = [one[0] for row in peer.command("COMMAND") for one in [row] + row[9]]
        return {name.decode() for name in commands + [b"@" + c for c in peer.command("ACL", "CAT")]}


def main():
    names = {"client|setinfo", "client|pause"}
    for program in "redis-server", os.environ.get("REDIS88"), os.environ.get("VALKEY91"):
        if program and shutil.which(program):
            names |= names_of(program)
        else:
            print("skipped: a peer's names, as redis-server, REDIS88 or VALKEY91 is missing")
    least = "user app on >secret -@all +ping +client|setinfo"
    every = "user every on nopass " + " ".join("+" + name for name in sorted(names))
    with Sentinel(sentinels.OWN, least, every) as own, own.connect(greets=False) as c:
        for name in names:
            assert c.command("ACL", "SETUSER", "u", "+" + name, "-" + name.upper()) == "OK", name
        for wrong in "-client|setinf", "-client|pausex", "-@arrays":
            assert isinstance(c.command("ACL", "SETUSER", "u", wrong), harness.Error), wrong
        assert c.command("AUTH", "app", "secret") == "OK"
        assert c.command("CLIENT", "SETINFO", "lib-name", "go-redis(,go1.25)") == "OK"
        assert c.command("CLIENT", "SETINFO", "LIB-VER", "") == "OK"
        assert "Unrecognized option" in c.command("CLIENT", "SETINFO", "x", "y").text
        assert "spaces" in c.command("CLIENT", "SETINFO", "lib-ver", "a b").text
        assert c.command("CLIENT", "SETNAME", "a").text.startswith("NOPERM")


harness.run(main)
