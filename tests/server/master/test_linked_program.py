#!/usr/bin/python3
"""Users link the server's program alone into a folder of their PATH. The server must still find the
other programs, and an upgrade must follow the link."""
import os
import pathlib
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import successor  # noqa: E402


class Linked(harness.Kvstash):
    def __init__(self, by_path, *options):
        super().__init__(*options)
        self.link = pathlib.Path(self.dir, "kvstash")
        self.link.symlink_to(os.path.abspath(harness.KVSTASH))
        self.words = ["env", "PATH=" + self.dir, "kvstash"] if by_path else [str(self.link)]

    def arguments(self):
        return self.words + super().arguments()[1:]


class Member(Linked):
    def arguments(self):
        return super().arguments() + [
            "--group", "g", "--quorum-members", "127.0.0.1:%d" % self.port,
            "--sentinel-engine", "http://127.0.0.1:%d" % harness.silent_port()]


def answers(port):
    try:
        with harness.Connection(port) as c:
            return c.command("PING") == "PONG"
    except ConnectionError:
        return False


def finds_its_sentinel(by_path):
    port = harness.free_port()
    with Member(by_path, "--sentinel-port", port):
        harness.wait_for("the sentinel", lambda: answers(port))


def upgrade_follows_the_link(by_path):
    with Linked(by_path) as server:
        successor.make(server.dir + "/next")
        server.link.unlink()
        server.link.symlink_to("next")
        server.process.send_signal(signal.SIGUSR2)
        server.expect_logged(successor.TOOK_OVER)
        server.expect_logged("kv-stash %s starts" % successor.NEXT)


def main():
    for by_path in False, True:
        harness.case(finds_its_sentinel, by_path)
        harness.case(upgrade_follows_the_link, by_path)


harness.run(main)
