#!/usr/bin/python3
"""The examples of docs/search.md give the replies that the page shows."""
import json
import os
import re
import shlex
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402


def examples():
    """Commands, each with the text behind its arrow. Lines with more indent continue it."""
    with open(os.path.join(harness.TOP, "docs", "search.md"), encoding="utf-8") as page:
        for block in re.findall(r"^    \S.*(?:\n        .*)*", page.read(), re.M):
            command, _, reply = block.partition(" -> ")
            yield [word.encode().decode("unicode_escape").encode("latin-1")
                   for word in shlex.split(command)], reply


def as_text(reply):
    return [as_text(item) for item in reply] if isinstance(reply, list) else \
        reply.decode() if isinstance(reply, bytes) else reply


def main():
    compared = 0
    with harness.Kvstash() as server, server.connect() as c:
        for command, shown in examples():
            reply = c.command(*command)
            assert not isinstance(reply, harness.Error), (command, reply)
            assert not shown or as_text(reply) == json.loads(shown), (command, reply)
            compared += bool(shown)
    assert compared >= 6, compared


harness.run(main)
