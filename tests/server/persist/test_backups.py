#!/usr/bin/python3
"""The commands of docs/backups.md for one server, as they stand there: only port and folders are
the test's. Clients write meanwhile, and each copy starts a server."""
import os
import re
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

KEYS = 3000


def commands():
    """The commands of the two sections, in order."""
    with open(os.path.join(harness.TOP, "docs", "backups.md"), encoding="utf-8") as f:
        sections = f.read().split("## Back up a server\n")[1].split("## Back up a group\n")[0]
    return re.findall(r"^    (.+)$", sections, re.M)


class Shell:
    """Runs commands as cron does: by sh, with little in the environment."""

    def __init__(self, server, backups):
        self.server, self.backups = server, backups
        programs = os.path.dirname(harness.KVSTASH)
        self.environment = {"PATH": programs + ":/usr/bin:/bin", "LC_ALL": "C"}

    def translated(self, command):
        for known, own in (
            ("6380", str(self.server.port)),
            ("/var/lib/kvstash", self.server.dir),
            ("/var/backups/kvstash", self.backups),
        ):
            command = command.replace(known, own)
        return command

    def run(self, command):
        done = subprocess.run(
            ["/bin/sh", "-c", self.translated(command)],
            env=self.environment,
            capture_output=True,
            check=False,
            timeout=harness.REPLY_S,
        )
        told = (done.stdout + done.stderr).decode()
        assert done.returncode == 0, "%s: status %d\n%s" % (command, done.returncode, told)
        return told


def write(connection, turn):
    """What runs beside the copying."""
    assert connection.command("SET", "moving", turn) == "OK"


def expect_data(restored):
    """All that was there before the copying, whatever moved."""
    with restored.connect() as c:
        assert c.command("GET", "k:1") == b"value 1" and c.command("HGET", "h", "f") == b"v"
        assert c.command("DBSIZE") in (KEYS + 1, KEYS + 2)


def main():
    lines = commands()
    cron = [line for line in lines if line.startswith("30 3 * * * ")]
    restore = [line for line in lines if "--restore-from" in line]
    ends = [line for line in lines if line.endswith(" shutdown")]
    live = [line for line in lines if line.startswith("kvstash-cli restore")]
    assert len(cron) == len(restore) == len(ends) == len(live) == 1, lines
    with harness.Kvstash("--appendonly", "yes") as server, server.connect() as c:
        c.pipeline([("SET", "k:%d" % i, "value %d" % i) for i in range(KEYS)])
        c.command("HSET", "h", "f", "v")
        backups = os.path.join(server.dir, "backups")
        os.mkdir(backups)
        shell = Shell(server, backups)
        with harness.Beside(server, write):
            told = shell.run(cron[0].split(" ", 5)[5].replace(r"\%", "%"))
            assert told == "", "cron would mail this: " + told
            (nightly,) = os.listdir(backups)
            for line in lines:
                if line not in cron + restore + ends + live:
                    shell.run(line)
        copies = sorted(os.listdir(backups))
        assert copies == sorted([nightly, "dump.rdb", "appendonlydir"]), copies
        assert c.command("CONFIG", "GET", "auto-aof-rewrite-percentage")[1] == b"100"
        for name in copies:
            options = shell.translated(restore[0]).replace("dump.rdb", name).split()[2:]
            with harness.Kvstash(*options) as restored:
                expect_data(restored)
        c.command("FLUSHALL")
        shell.run(live[0])
        expect_data(server)
        shell.run(ends[0])
        assert server.wait_end() == 0


harness.run(main)
