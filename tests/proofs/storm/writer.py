"""writer.py - a client that writes to one slot through a storm, and records each confirmation."""
import itertools
import random
import re
import time

import harness
import slot_writers
from shapes import note, require
from storm_judge import History, Write

KEYS = 200  # at the start
PAUSE_S = 0.2


class Writer:
    """quorum: the servers that have a write when its reply comes. replicas: so many it asks WAIT
    for; with 0 it sends no WAIT."""

    def __init__(self, shape, slot, quorum, replicas):
        self.shape, self.slot, self.quorum, self.replicas = shape, slot, quorum, replicas
        self.tag = slot_writers.tags(slot, slot, 1)[0]
        self.numbers, self.known = itertools.count(), itertools.cycle(shape.servers)
        self.node = self.connection = self.error = self.history = None
        self.doubtful = set()  # of all rounds

    def _item(self, kind):
        return "%s%s%06d" % (self.tag, kind, next(self.numbers))

    def _send(self, *commands):
        try:
            self.node = self.node or self.shape.entrance(next(self.known))
            if not self.node:
                return harness.Error("the sentinel names no primary")
            self.connection = self.connection or self.node.connect()
            return self.connection.pipeline(commands)[-1]
        except (OSError, EOFError) as e:
            return harness.Error("no reply: %s" % e)

    def _ask(self, *words):
        """The reply, or None after an error. It repeats a command only after a redirection."""
        before = []
        for _ in range(3):
            reply = self._send(*before, words)
            if not isinstance(reply, harness.Error):
                return reply
            if self.connection:
                self.connection.close()
            self.error, self.node, self.connection = "%s: %s" % (self.node, reply.text), None, None
            code, *rest = reply.text.split()
            if code not in ("MOVED", "ASK"):
                break
            self.node, before = self.shape.at(rest[1]), [("ASKING",)] * (code == "ASK")
        return None

    def fill(self, value_bytes):
        pairs = [w for _ in range(KEYS) for w in (self._item("key"), random.randbytes(value_bytes))]
        require("slot %d takes writes" % self.slot, lambda: self._ask("MSET", *pairs))

    def items_at(self, node):
        """None if the server refuses."""
        _, keys, elements = node.pipeline(("READONLY",), ("KEYS", self.tag + "key*"),
                                          ("LRANGE", self.tag + "list", 0, -1))
        if isinstance(keys, list) and isinstance(elements, list):
            return [item.decode() for item in sorted(keys) + elements]
        return None

    def begin(self, items, shards):
        self.history = History(set(items), [], self.doubtful, shards)

    def has_written_since(self, moment):
        return any(write.sent > moment for write in self.history.writes[-1:])

    def _commands(self):
        """Yields (item, command). It leaves half of the first keys, to show a loss of old data."""
        deletable = sorted(item for item in self.history.old if "key" in item)[KEYS // 2:]
        while True:
            key, element = self._item("key"), self._item("element")
            yield key, ("SET", key, "v" * 300)
            yield element, ("RPUSH", self.tag + "list", element)
            if deletable and self.connection:
                key = deletable.pop()
                yield key, ("DEL", key)

    def _copies(self):
        """Of the write that was just confirmed. A node that is in sync now has that write."""
        if not self.shape.is_in_sync():
            return self.quorum
        info = self._ask("INFO", "replication") or b""
        listed = re.search(rb"(?s)role:master.*write_quorum_copies:(\d+)", info)
        return int(listed[1]) if listed else 1

    def write_until(self, stop):
        writes = self.history.writes
        for item, command in self._commands():
            if stop.wait(PAUSE_S):
                return
            sent, down = time.time(), tuple(n.name for n in self.shape.servers if not n.runs())
            reply = self._ask(*command)
            if reply is None:
                self.doubtful.add(item)
            if not reply:  # or DEL has found no key, and so has written nothing
                continue
            primary = self.node.name
            if not writes or writes[-1].primary != primary or sent - writes[-1].sent > 3:
                note("slot", self.slot, "writes", item, "to", primary, "after", self.error)
            replicas = self.replicas and self._ask("WAIT", self.replicas, 300) or 0
            copies = self._copies() if self.connection else self.quorum
            writes.append(Write(item, command[0] == "DEL", sent, primary,
                                max(copies, 1 + replicas), down))
