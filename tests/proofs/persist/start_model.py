"""start_model.py - what clients and the operator know of a data directory. Pure.

A state is a frozenset of keys. The model says which states a start with `appendonly auto` may load
from the files (docs/persistence.md, "Which data a start loads")."""
import copy


class Files:
    def __init__(self, writer):
        self.writer = writer  # the appendonly of their last server
        self.states = [frozenset()]  # that the server had, after each command; the oldest first
        self.promised = None  # the position of the newest one that SAVE or WAITAOF has confirmed
        self.own = None  # the content of the snapshot that the server saved last, or started beside
        self.logged = frozenset()  # what the append-only file has, if the writer is "yes"
        self.has_default_log = False  # WAITAOF has shown that no log of `yes` is left

    def copy(self):
        files = copy.copy(self)
        files.states = list(self.states)
        return files

    def is_replaced(self, snapshot):
        return snapshot not in (None, self.own)

    def promise(self):
        self.promised = len(self.states) - 1

    def set_writer(self, writer):
        """`appendonly no` gives up what only the log has."""
        self.writer = writer
        self.has_default_log &= writer == "auto"
        if writer == "no":
            self.promised = None

    def forget(self):
        """The operator has given the log's writes up, or has put another log there."""
        self.states, self.promised = [], None

    def allowed(self, saved):
        """saved: the state in a snapshot that nobody has replaced."""
        least = self.states.index(saved) if saved in self.states else 0
        if self.promised is None:
            return {saved, *self.states[least:]}
        return set(self.states[max(least, self.promised):])

    def note_region(self, served, snapshot):
        """A start has passed the files over."""
        if self.is_replaced(snapshot):
            self.promised = None
        if self.states[-1:] != [served]:
            self.states.append(served)
        self.own = snapshot

    def note_load(self, served, snapshot, saved):
        """What a start has loaded stays on the disk, unless it has passed a snapshot over that is
        not known to be older."""
        older = [] if self.is_replaced(snapshot) or served not in self.states else \
            self.states[:self.states.index(served)]
        self.states, self.own, self.promised = [*older, served], snapshot, None
        if snapshot is None or saved in self.states:
            self.promise()
