"""writer.py - a client that writes to one slot through a storm, and records each confirmation."""
import itertools
import re
import time

import harness
import items
import slot_writers
from shapes import note, require
from storm_judge import History, Write

KEYS = 200  # at the start
PAUSE_S = 0.2
VALUE_BYTES = 300


class Writer:
    """replicas: so many it asks WAIT for; with 0 it sends no WAIT."""

    def __init__(self, shape, slot, replicas):
        self.shape, self.slot, self.replicas = shape, slot, replicas
        self.promise = shape.promise()
        self.tag = slot_writers.tags(slot, slot, 1)[0]
        self.numbers, self.known = itertools.count(), itertools.cycle(shape.servers)
        self.node = self.connection = self.error = self.history = None
        self.doubtful = set()  # of all rounds
        self.has_migrated = False  # MIGRATE may have moved the slot's keys

    def _item(self, kind):
        return items.name(self.tag, kind, next(self.numbers))

    def _send(self, *commands):
        """The first error, or else the last reply. A command is sent when that before it has
        succeeded, so that none runs in another database, or outside its transaction."""
        try:
            self.node = self.node or self.shape.entrance(next(self.known))
            if not self.node:
                return harness.Error("the sentinel names no primary")
            self.connection = self.connection or self.node.connect()
            for words in commands:
                reply = self.connection.command(*words)
                for part in reply if isinstance(reply, list) else [reply]:
                    if isinstance(part, harness.Error):
                        return part
            return reply
        except (OSError, EOFError) as e:
            return harness.Error("no reply: %s" % e)

    def _ask(self, *commands):
        """The reply, or None after an error. It repeats commands only after a redirection."""
        before = []
        for _ in range(3):
            reply = self._send(*before, *commands)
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
        commands = [command for _ in range(KEYS) for command in
                    items.additions([self._item("key")], self.shape.databases, value_bytes)]
        require("slot %d takes writes" % self.slot, lambda: self._ask(*commands))

    def items_at(self, node):
        """None if the server refuses."""
        def ask(commands):
            _, *replies = node.pipeline(("READONLY",), ("SELECT", database), *commands)
            return None if any(isinstance(r, harness.Error) for r in replies) else replies[1:]

        found = []
        for database in self.shape.databases:
            more = items.find(self.tag, database, self.shape.databases, ask, self.has_migrated)
            if more is None:
                return None
            found += more
        return found

    def begin(self, old, shards):
        self.history = History(set(old), [], self.doubtful, shards)

    def has_written_since(self, moment):
        return any(write.sent > moment for write in self.history.writes[-1:])

    def _steps(self):
        """Yields (items, whether it deletes them, commands). It leaves half of the first keys, to
        show a loss of old data."""
        databases = self.shape.databases
        deletable = sorted(filter(items.is_deletable, self.history.old),
                           key=items.number)[KEYS // 2:]
        for count, kinds in enumerate(itertools.cycle(items.STEPS)):
            step = [self._item(kind) for kind in kinds]
            yield step, False, items.additions(step, databases, VALUE_BYTES)
            if count % 2 and deletable and self.connection:
                item = deletable.pop()
                yield [item], True, items.deletion(item, databases)

    def _listed(self):
        """A server that is in sync now has the write that was just confirmed."""
        info = self.promise.has_list and self.connection and self._ask(("INFO", "replication"))
        listed = re.search(rb"(?s)role:master.*write_quorum_copies:(\d+)", info or b"")
        return int(listed[1]) if listed else 0

    def write_until(self, stop):
        writes = self.history.writes
        for step, deletes, commands in self._steps():
            if stop.wait(PAUSE_S):
                break
            sent, down = time.time(), tuple(n.name for n in self.shape.servers if not n.runs())
            reply = self._ask(*commands)
            if reply is None:
                self.doubtful.update(step)
            if not reply:  # or it has found nothing to delete, and so has written nothing
                continue
            primary = self.node.name
            if not writes or writes[-1].primary != primary or sent - writes[-1].sent > 3:
                note("slot", self.slot, "writes", step[0], "to", primary, "after", self.error)
            replicas = self.replicas and self._ask(("WAIT", self.replicas, 300)) or 0
            listed = self._listed()
            copies = max(self.promise.copies, listed, 1 + replicas)
            writes += [Write(item, deletes, sent, primary, copies, down, listed) for item in step]
        time.sleep(items.SOON_MS / 1000)
