"""examples.py - runs the commands that the manual's pages show, and compares the replies.

An example is an indented line `COMMAND  -> REPLY`. The command goes to the server inline, which
has the quoting of redis-cli. A page may show a reply as JSON, or without quotes, or with neither
quotes nor brackets. `...` stands for any text, and `about N` for a time that has run down a little.
"""
import json
import os
import re

import harness


def read(page):
    with open(os.path.join(harness.TOP, "docs", page), encoding="utf-8") as f:
        return f.read()


def decoded(reply):
    if isinstance(reply, list):
        return [decoded(item) for item in reply]
    if isinstance(reply, harness.Error):
        return reply.text
    return reply.decode(errors="replace") if isinstance(reply, bytes) else reply


def as_text(value, form, between):
    if isinstance(value, list):
        return form % between.join(as_text(item, form, between) for item in value)
    return "nil" if value is None else " ".join(str(value).split())


def is_shown(reply, shown):
    if about := re.fullmatch(r"about (\d+)", shown.strip()):
        return isinstance(reply, int) and 0.9 * int(about[1]) <= reply <= int(about[1])
    pattern = ".*".join(re.escape(part.strip()) for part in shown.split("..."))
    value = decoded(reply)
    forms = json.dumps(value), as_text(value, "[%s]", ", "), as_text(value, "%s", " ")
    return any(re.fullmatch(pattern, form) for form in forms)


def check(c, line):
    """One example. Without an arrow, any reply but an error is right."""
    command, _, shown = line.partition(" -> ")
    c.send_raw(command.encode() + b"\r\n")
    reply = c.read()
    is_right = is_shown(reply, shown) if shown else not isinstance(reply, harness.Error)
    assert is_right, "%s: the reply is %r" % (line, reply)


def run(c, text, least, words=None):
    """The examples that show a reply. words: {a word in quotes: what is sent in its place}"""
    lines = re.findall(r"^    (\S.* -> .*)$", text, re.M)
    assert len(lines) >= least, lines
    for line in lines:
        for word, sent in (words or {}).items():
            line = line.replace('"%s"' % word, json.dumps(sent))
        check(c, line)
