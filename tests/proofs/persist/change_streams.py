"""change_streams.py - the client that test_every_state.py adds on servers with change-stream.

One rule covers everything, so every write, expiry and eviction adds an entry. Two more rules have
streams that are never trimmed, and these are judged.
"""
import collections
import itertools
import time

import changes
from application import must
from history import Broken


class Client:
    OPTIONS = ("--change-stream", "all 0 * Av 2000 counted 0 counter:* $ 10000000"
               " ended 0 brief:* xev 10000000")
    REFUSED_BY = ("cluster",)

    def __init__(self, app):
        self.app, self.numbers, self.acknowledged = app, itertools.count(), []

    def step(self, connection):
        key = "brief:%d" % next(self.numbers)
        must(connection, [("SET", key, key, "PX", 1)])
        self.acknowledged.append(key)

    def judge_counters(self, connection):
        counted = collections.Counter(changes.events(connection, "counted"))
        for key in ("counter:" + writer.tag for writer in self.app.writers):
            value = int(must(connection, [("GET", key)])[0] or 0)
            if counted["incrby " + key] != value:
                raise Broken("%s is %d after %d entries" % (key, value, counted["incrby " + key]))

    def judge_expiries(self, connection):
        """A full region may drop entries, but only as many as `n` has jumped."""
        time.sleep(0.01)
        must(connection, [("DEL", *self.acknowledged)])  # finds them expired, if the sweep has not
        added = changes.facts(connection, "ended")["entries-added"]
        keys = [entry["key"] for entry in changes.entries(connection, "ended")]
        missing = set(self.acknowledged).difference(keys)
        if len(set(keys)) < len(keys) or len(missing) > max(0, added - len(keys)):
            raise Broken("%d entries of %d name %d keys, and lack %.200r" % (
                len(keys), added, len(set(keys)), missing))

    def judge(self, connection):
        self.judge_counters(connection)
        self.judge_expiries(connection)
