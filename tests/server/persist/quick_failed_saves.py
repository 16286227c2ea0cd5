#!/usr/bin/python3
"""What a save that failed means for writes, and what ends that: each way to save is tried with a
folder in the place of the file, on kv-stash and on redis-server, which must answer alike."""
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

OPTIONS = ("--enable-protected-configs", "yes")
GOOD, BAD = "good.rdb", "folder.rdb"
NO_END = ("the data could not be saved before shutdown", "Error trying to save the DB, can't exit")


class Tried:
    """A server, and what is done to it."""

    def __init__(self, server):
        self.server, self.c = server, server.connect()
        os.mkdir(os.path.join(server.dir, BAD))
        assert self.c.command("SET", "a", 1) == "OK"

    def status(self):
        return self.server.info("persistence")["rdb_last_bgsave_status"]

    def count(self):
        return self.server.info("persistence")["rdb_saves"]

    def saves(self):
        return self.server.info("persistence")["rdb_bgsave_in_progress"] == "1"

    def say(self, *args):
        return self.c.command(*args)

    def in_background(self):
        """BGSAVE, until it has ended."""
        assert self.say("BGSAVE") == "Background saving started"
        harness.wait_for("end of the save", lambda: not self.saves())

    def by_save_point(self):
        """Both servers look a few times a second; a save after a failure comes after 5 s."""
        before = self.count(), self.status()
        self.say("SET", "a", 2)
        self.say("CONFIG", "SET", "save", "1 1")
        harness.wait_for(
            "a save point",
            lambda: (self.count(), self.status()) != before and not self.saves(),
        )
        self.say("CONFIG", "SET", "save", "3600 100000")

    def by_signal(self):
        def refusals():
            return sum(self.server.read_log().count(text) for text in NO_END)
        before = refusals()
        self.server.process.send_signal(signal.SIGTERM)
        harness.wait_for("refusal to end", lambda: refusals() > before)

    def do(self, step):
        """A method's name, or a command."""
        return getattr(self, step)() if isinstance(step, str) else self.say(*step)

    def prepare(self):
        """Nothing has failed, and the next save will."""
        self.say("CONFIG", "SET", "stop-writes-on-bgsave-error", "yes")
        self.say("CONFIG", "SET", "save", "3600 100000", "dbfilename", GOOD)
        assert self.say("SAVE") == "OK"
        self.say("CONFIG", "SET", "dbfilename", BAD)

    def outcome(self):
        script = "return redis.call('SET', 'a', 4)"
        tried = (("SET", "a", 3), ("PING",), ("EVAL", script, 0), ("GET", "a"))
        return [self.status()] + [self.say(*command) for command in tried]


REPAIRED = ("CONFIG", "SET", "dbfilename", GOOD)
ALLOWED = ("CONFIG", "SET", "stop-writes-on-bgsave-error", "no")
CASES = (
    # what fails
    [("SAVE",)],
    ["in_background"],
    ["by_save_point"],
    [("SHUTDOWN", "SAVE")],
    [("SHUTDOWN",)],
    ["by_signal"],
    [("DEBUG", "RELOAD")],
    [("FLUSHALL",)],
    # one failure behind another
    ["in_background", ("SAVE",)],
    [("SAVE",), "in_background"],
    # what ends the refusal of writes
    ["in_background", REPAIRED, ("SAVE",)],
    ["in_background", REPAIRED, "in_background"],
    ["in_background", REPAIRED, ("DEBUG", "RELOAD")],
    ["in_background", ALLOWED],
    ["in_background", ALLOWED, ("FLUSHALL",)],
    ["in_background", REPAIRED, ALLOWED, ("FLUSHALL",)],
    ["in_background", ("CONFIG", "SET", "save", "")],
    [("SET", "a", 2), "in_background", REPAIRED, "by_save_point"],
    # and what does not
    ["in_background", REPAIRED],
    ["in_background", ("CONFIG", "RESETSTAT")],
    ["in_background", ("FLUSHALL",)],
)


def main():
    with harness.Kvstash(*OPTIONS) as ours, harness.Redis(*OPTIONS) as redis:
        both = Tried(ours), Tried(redis)
        refused = 0
        for case in CASES:
            seen = []
            for tried in both:
                tried.prepare()
                seen.append([tried.do(step) for step in case] + tried.outcome())
            assert seen[0] == seen[1], "%r:\n%r\nredis-server: %r" % (case, seen[0], seen[1])
            refused += "err" in seen[0]
        assert 0 < refused < len(CASES), refused
        for tried in both:
            tried.prepare()
            tried.say(*REPAIRED)


harness.run(main)
