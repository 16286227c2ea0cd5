"""examples.py - runs the examples of the manual's pages.

An example is an indented line `COMMAND  -> REPLY`; `...` in a reply stands for any text.
"""
import os
import re
import shlex

import harness


def read(page):
    with open(os.path.join(harness.TOP, "docs", page)) as f:
        return f.read()


def as_text(reply):
    if isinstance(reply, list):
        return " ".join(map(as_text, reply))
    if isinstance(reply, harness.Error):
        return reply.text
    return " ".join(reply.decode().split()) if isinstance(reply, bytes) else str(reply)


def run(c, text, least, words=None):
    """words: {a word of a command: what is sent in its place}"""
    examples = re.findall(r"^    (\S.*?) +-> (.*)$", text, re.M)
    assert len(examples) >= least, examples
    for command, shown in examples:
        reply = as_text(c.command(*((words or {}).get(w, w) for w in shlex.split(command))))
        pattern = ".*".join(re.escape(part.strip()) for part in shown.split("..."))
        assert re.fullmatch(pattern, reply), (command, reply)
