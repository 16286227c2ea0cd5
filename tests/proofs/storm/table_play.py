"""table_play.py - plays one case of the table on real servers, and reports what clients see."""
import time

import slot_writers
from node import Node
from shapes import note, require, within
from storm_judge import UNNOTICED_S
from table import ALONE, APPENDONLY, LAST, REPLICATED, SAVED, Outcome

TAG = slot_writers.tags(0, 5000, 1)[0]
KEYS = 20  # of a batch; so few reach no default save point during a play
SYNC_S = 3  # by then a log is on its disk, and a lease names the replica
AHEAD_S = 6  # by then a lease no longer names a silent replica
AT_ONCE_S = 15  # the timeout if both return at once: even a busy machine starts them sooner
STEADY_S = 3  # a primary counts as serving once it has done so for this time
LATE_S = 10  # at least; a return at the end of a timeout of 5 s would leave the outcome to chance
NEVER_S = 35  # a server that has not served alone by then waits for the other one
PAIR_S = 90
FAILURES = {"running": lambda node: None, "region": Node.kill, "log": Node.power_off,
            "default": Node.power_off, "snapshot": Node.power_off, "nothing": Node.power_off,
            "new-disk": Node.lose_disk}
BATCHES = (SAVED, REPLICATED, LAST, ALONE)


def keys(batch):
    return ["%sbatch%d-%02d" % (TAG, batch, n) for n in range(KEYS)]


def mset(batch):
    return ["MSET", *(word for key in keys(batch) for word in (key, "value"))]


class Play:
    def __init__(self, shape, case):
        self.shape, self.case = shape, case
        self.confirmed, self.served, self.ages = [], [], []
        self.failed = None  # when
        self.noticed = 0  # until then the primary's ages do not count
        if case.first == "both":
            shape.timeout_ms = 1000 * AT_ONCE_S
        shape.form_pair(*(["appendonly " + APPENDONLY[has]] if has in APPENDONLY else []
                          for has in case.holdings))
        self.pair = self.primary, self.replica = shape.servers[:2]
        shape.wait_until_ready()

    def replicate(self, batch):
        require("both have batch %d" % batch,
                lambda: self.primary.pipeline(mset(batch), ("WAIT", 1, 3000)) == ["OK", 1])
        self.confirmed.append(batch)

    def write(self, node, batch):
        """With `write-quorum` the reply may be late, or never come."""
        if node.ask(*mset(batch), timeout=20) == "OK":
            self.confirmed.append(batch)

    def fill(self):
        self.replicate(SAVED)
        for node, has in zip(self.pair, self.case.holdings):
            if has != "nothing":
                require("%s saves" % node, lambda: node.ask("SAVE") == "OK")
        self.replicate(REPLICATED)
        time.sleep(SYNC_S)
        require("the replica is in sync", self.shape.is_protected)
        assert self.shape.shards()[0] == self.pair, "a failover came before the failure"

    def leave_replica_behind(self):
        note("the replica falls behind")
        if self.case.replica == "running":
            self.shape.lag(self.replica)
        FAILURES[self.case.replica](self.replica)
        self.write(self.primary, LAST)
        time.sleep(AHEAD_S)
        if self.case.replica == "running":
            assert self.replica.ask("DBSIZE") == 2 * KEYS, "the replica did not fall behind"

    def fail(self):
        note("the failure")
        self.failed = time.monotonic()
        for node, has in zip(self.pair, self.case.holdings):
            if has != "running":
                node.freeze()  # so that neither sees the other one fail
        if self.case.replica == "running" and self.case.first == "primary":
            self.replica.cut(*self.shape.nodes)
        for node, has in reversed(list(zip(self.pair, self.case.holdings))):
            FAILURES[has](node)

    def look(self, nodes):
        """The one of these nodes that takes a client's write, and the age of its data; or None."""
        for node in nodes:
            if self.shape.entrance(node) is not node:
                continue
            *counts, reply = node.pipeline(*(("EXISTS", *keys(batch)) for batch in BATCHES),
                                           ("SET", TAG + "probe", 1))
            if reply == "OK" and all(isinstance(count, int) for count in counts):
                self.served = [batch for batch, count in zip(BATCHES, counts) if count == KEYS]
                age = min(set(BATCHES) - set(self.served) | {ALONE}) - 1
                if node is self.primary and time.monotonic() < self.noticed:
                    continue
                self.ages.append(age)
                return node, age
        return None

    def watch(self, nodes, seconds, condition=lambda: True):
        """The age that one of the nodes serves steadily or None, and after how many seconds."""
        began = since = time.monotonic()
        last = None

        def is_steady():
            nonlocal last, since
            seen = self.look(nodes)
            if seen != last:
                note("primary and age:", seen)
                last, since = seen, time.monotonic()
            return seen and time.monotonic() - since >= STEADY_S and condition()

        return last[1] if within(seconds, is_steady) else None, round(since - began, 1)

    def overlook_empty_start(self):
        """A primary with a new disk has just started. It may serve empty data for about a second
        (docs/high-availability.md), and chance decides whether the client asks just then. If it
        promises nothing, and returns alone or late, Redis is its measure."""
        promise = self.shape.promise()
        is_excused = not promise.emptied_waits if promise.waits else self.case.first == "both"
        if self.case.primary == "new-disk" and is_excused:
            self.noticed = time.monotonic() + UNNOTICED_S

    def return_alone(self):
        if self.case.first == "both":
            return None, 0
        node = self.primary if self.case.first == "primary" else self.replica
        note(node, "returns")
        node.start()
        if node is self.primary:
            self.overlook_empty_start()
        age, seconds = self.watch([node], NEVER_S)
        if age is not None:
            self.write(node, ALONE)
            time.sleep(max(0, LATE_S - STEADY_S - seconds))
        return age, seconds

    def return_both(self):
        def is_pair():
            return self.shape.is_whole() and len({node.ask("DBSIZE") for node in self.pair}) == 1

        note("both return")
        self.shape.start()
        if self.case.first == "primary":
            self.replica.reconnect()
        if self.case.first == "both":  # a late server would make it another case
            require("both answer", lambda: all(node.replication() for node in self.pair))
            assert time.monotonic() - self.failed < AT_ONCE_S, "a server was late: lower --jobs"
        if self.case.first != "primary":
            self.overlook_empty_start()
        return self.watch(self.pair, PAIR_S, is_pair)[0]


def play(shape, case):
    p = Play(shape, case)
    p.fill()
    if case.primary_is_ahead:
        p.leave_replica_behind()
    p.fail()
    alone, alone_s = p.return_alone()
    final = p.return_both()
    files = b"".join(shape.kept_files().values())
    kept = [batch for batch in BATCHES if all(key.encode() in files for key in keys(batch))]
    return Outcome(alone, alone_s, final, min(p.ages, default=None), p.confirmed, p.served, kept,
                   shape.crashes())._asdict()
