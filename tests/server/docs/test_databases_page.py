#!/usr/bin/python3
"""The manual's examples for limits of databases and for CL.THROTTLE give the replies that it shows.

An example is an indented line `COMMAND  -> REPLY`; `...` in a reply stands for any text.
"""
import os
import re
import shlex
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402


def read(page):
    with open(os.path.join(harness.TOP, "docs", page)) as f:
        return f.read()


def as_text(reply):
    if isinstance(reply, list):
        return " ".join(map(as_text, reply))
    if isinstance(reply, harness.Error):
        return reply.text
    return " ".join(reply.decode().split()) if isinstance(reply, bytes) else str(reply)


def run_examples(c, text, least):
    examples = re.findall(r"^    (\S.*?) +-> (.*)$", text, re.M)
    assert len(examples) >= least, examples
    for command, shown in examples:
        reply = as_text(c.command(*shlex.split(command)))
        pattern = ".*".join(re.escape(part.strip()) for part in shown.split("..."))
        assert re.fullmatch(pattern, reply), (command, reply)


def main():
    with harness.Kvstash() as server, server.connect() as c:
        run_examples(c, read("newer-commands.md").split("### CL.THROTTLE")[1].split("\n## ")[0], 2)
        run_examples(c, read("databases.md"), 12)


harness.run(main)
