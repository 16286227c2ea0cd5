#!/usr/bin/python3
"""test_migration_page.py - the commands of "By replication" in docs/migration.md move the data of
a redis-server to kv-stash while a client writes, and lose no acknowledged write."""
import os
import re
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402


def script(old, new):
    """The section's commands, with the ports of these servers."""
    with open(os.path.join(harness.TOP, "docs", "migration.md"), encoding="utf-8") as f:
        section = f.read().split("## By replication\n")[1].split("\n## ")[0]
    commands = "\n".join(re.findall(r"^    (.+)$", section, re.M))
    ports = {"6379": str(old.port), "6380": str(new.port)}
    return re.sub("6379|6380", lambda port: ports[port[0]], commands)


def main():
    replies = []

    def write(connection, _):
        replies.append(connection.command("INCR", "count"))

    with harness.Redis("--repl-diskless-sync-delay", "0") as old, harness.Kvstash() as new:
        with harness.Beside(old, write):
            harness.wait_for("the first write", lambda: replies)
            subprocess.run(["sh", "-ec", script(old, new)], check=True, timeout=harness.WAIT_S)
            harness.wait_for("a refused write", lambda: "READONLY" in str(replies[-1]))
        acknowledged = max(reply for reply in replies if isinstance(reply, int))
        assert new.command("INCR", "count") == acknowledged + 1
        copied = b"%d" % (acknowledged + 1)
        harness.wait_for("the old server's copy", lambda: old.command("GET", "count") == copied)


harness.run(main)
