"""connection.py - a connection to a server that may be away for a moment, and has large values.

It parses long arrays in runs, or a seed would spend most of its time on them.
"""
import re

import harness

NOT_NOW = ("LOADING ", "BUSY ", "CLUSTERDOWN ")
RUN = 64  # items that one match takes
NUMBERS = re.compile(rb"(?::-?\d+\r\n){%d}" % RUN)
STRINGS = re.compile(rb"(?:\$\d\d?\r\n[^\r]*\r\n){%d}" % RUN)
SCORED = re.compile(rb"(?:\*2\r\n\$\d\d?\r\n[^\r]*\r\n,[^\r]*\r\n){%d}" % RUN)
HEADS = [b"$%d" % length for length in range(100)]


def are_whole(heads, strings):
    """A string that holds a line end looks like a shorter one."""
    return heads == [HEADS[length] for length in map(len, strings) if length < len(HEADS)]


class Connection(harness.Connection):
    def pipeline(self, commands):
        """Callers try again after these errors, as they do when a connection ends."""
        replies = super().pipeline(commands)
        for reply in replies:
            if isinstance(reply, harness.Error) and reply.text.startswith(NOT_NOW):
                raise ConnectionError(reply.text)
        return replies

    def _run(self, at):
        if run := NUMBERS.match(self.have, at):
            return map(int, run[0][1:].split(b":")), run.end()
        if run := STRINGS.match(self.have, at):
            lines = bytes(run[0]).split(b"\r\n")
            if are_whole(lines[:-1:2], lines[1::2]):
                return lines[1::2], run.end()
        if run := SCORED.match(self.have, at):
            lines = bytes(run[0]).split(b"\r\n")
            if are_whole(lines[1::4], lines[2::4]):
                return [[m, float(s[1:])] for m, s in zip(lines[2::4], lines[3::4])], run.end()
        return super()._items(at, RUN)

    def _items(self, at, count):
        items = []
        for _ in range(count // RUN):
            run, at = self._run(at)
            items += run
        rest, at = super()._items(at, count % RUN)
        return items + rest, at
