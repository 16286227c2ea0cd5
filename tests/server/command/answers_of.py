#!/usr/bin/python3
"""Runs a test program, and notes which of its requests the server under test has answered.

    answers_of.py FILE PROGRAM [ARGUMENT ...]

FILE gets a list in JSON. Each item has the first two words of a request in lower case, and the text
of the error that it got, or null. test_coverage reads that.

It sees only what the program sends through harness.Connection: by `command` or `pipeline`, or by
one `send` that a read follows. QUEUED is no answer. Once the program has asked a server which
commands it has, it may be sending whatever is in that list. From then on only COMMAND counts.
"""
import json
import os
import runpy
import sys

FILE, *sys.argv = sys.argv[1:]  # before the harness makes its seed of the command line
sys.dont_write_bytecode = True
sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

answers = set()
listings = set()  # the requests so far whose replies list commands


def lower(word):
    return (word.decode("latin-1") if isinstance(word, bytes) else str(word))[:40].lower()


def lists_commands(words):
    return (words in (["command"], ["command", "docs"], ["command", "info"])
            or words[:2] == ["command", "list"]
            or (words[:2] == ["acl", "cat"] and len(words) > 2))


def status_of(raw):
    """The error or the simple string with which these bytes begin, as Connection.read gives it."""
    line = raw.partition(b"\r\n")[0].decode("latin-1")
    return {"-": harness.Error(line[1:]), "+": line[1:]}.get(line[:1])


class Connection(harness.Connection):
    """Notes each request with its reply."""

    is_under_test = False
    unread = ()  # the requests since the last read; raw bytes stand as an empty one

    def __init__(self, port=None, *args, **more):
        super().__init__(port, *args, **more)
        self.is_under_test = any(isinstance(s, harness.Kvstash) and s.port == port and not s.program
                                 for s in harness.servers)

    def note(self, request, reply):
        words = [lower(word) for word in request[:3]]
        error = reply.text if isinstance(reply, harness.Error) else None
        if not error and lists_commands(words):
            listings.add(tuple(words))
        if self.is_under_test and reply != "QUEUED" and (not listings or words[0] == "command"):
            answers.add((tuple(words[:2]), error))

    def note_read(self, reply):
        """After several requests, it is not certain which of them a reply belongs to."""
        if len(self.unread) == 1 and self.unread[0]:
            self.note(self.unread[0], reply)
        self.unread = ()

    def send(self, *args):
        self.unread = (*self.unread[:1], args)
        super().send(*args)

    def send_raw(self, data):
        self.unread = (*self.unread[:1], ())
        super().send_raw(data)

    def pipeline(self, commands):
        replies = super().pipeline(commands)
        for request, reply in zip(commands, replies):
            self.note(request, reply)
        return replies

    def read(self):
        reply = super().read()
        self.note_read(reply)
        return reply

    def read_raw(self):
        raw = super().read_raw()
        self.note_read(status_of(raw))
        return raw

    def read_to_end(self):
        raw = super().read_to_end()
        self.note_read(status_of(raw))
        return raw


def main():
    sys.path.insert(0, os.path.dirname(os.path.abspath(sys.argv[0])))
    harness.Connection = Connection
    try:
        runpy.run_path(sys.argv[0], run_name="__main__")
    finally:
        with open(FILE, "w", encoding="ascii") as f:
            json.dump(list(answers), f)


main()
