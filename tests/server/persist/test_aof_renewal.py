#!/usr/bin/python3
"""After a failed sync the log continues in a new file, which must have each write once.

The persister still holds a synced group while the worker of its long record has not finished the
commit. That group stays in the old file, so the new one must not begin with it."""
import contextlib
import errno
import os
import select
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import crashes  # noqa: E402
import harness  # noqa: E402
from aof_server import ON, Tapped, written  # noqa: E402
from harness import wait_for  # noqa: E402

LONG = ("EVAL", "redis.call('SET', 'k', 1) redis.call('DEL', 'k', ARGV[1]) "
        "return redis.call('INCR', 'n')", 0, "x" * 40000)


def number(connection, field):
    text = connection.command("INFO", "persistence").decode()
    return int(text.split("\n%s:" % field)[1].split()[0])


def name_in_another_shard(server):
    """The stopped worker holds the shards of its keys. SCAN goes through the shards in order, so
    the name that it lists farthest from those keys is in none of them."""
    held = [b"k", b"n", LONG[-1].encode()]
    names = held + [b"other:%d" % i for i in range(200)]
    server.command("MSET", *(word for name in names for word in (name, 0)))
    cursor, listed = None, []
    while cursor != b"0":
        cursor, some = server.command("SCAN", cursor or 0)
        listed += some
    server.command("DEL", *names)
    return max(listed, key=lambda a: min(abs(listed.index(a) - listed.index(b)) for b in held))


class Writer:
    """A client of the first worker, which stops at a store of the long record's transaction."""

    def __init__(self, server):
        self.client, self.other = server.connect_all()
        self.pid, self.count = None, 0
        self.first_ticket = number(self.other, "kvstash_log_ticket")

    def stops_at(self, point):
        """False: the transaction has fewer stores."""
        text = self.other.command("INFO", "processes").decode()
        self.pid = int(text.split("\nworker", 1)[1].split("pid=")[1].split(",")[0])
        crashes.expect("killed by the master, made no progress", self.pid)
        self.client.send("DEBUG", "CRASH-POINT", point, "STOP")
        assert self.reply() == "OK"
        self.client.send(*LONG)
        wait_for("a stop", lambda: self.has_reply(0.002) or harness.state_of(self.pid) == "T")
        return not self.has_reply(0)

    def has_reply(self, seconds):
        return bool(select.select([self.client.sock], [], [], seconds)[0])

    def reply(self):
        """The worker may stop at any time, also after an earlier SIGCONT."""
        def goes_on():
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.pid, signal.SIGCONT)
            return self.has_reply(0.05)

        wait_for("a reply", goes_on)
        return self.client.read()

    def finish(self):
        self.count += 1
        assert self.reply() == self.count
        self.client.send("DEBUG", "CRASH-POINT", 0)
        assert self.reply() == "OK"

    def is_synced_and_held(self):
        ticket = self.first_ticket + self.count
        if number(self.other, "kvstash_log_ticket") == ticket:
            return False
        time.sleep(0.2)  # at some stores the record never comes; a miss costs another round
        return (number(self.other, "kvstash_log_durable") > ticket
                and number(self.other, "aof_buffer_length") > 0)

    def stop_after_commit_point(self):
        end, point = time.monotonic() + harness.WAIT_S, 1
        while not ((stopped := self.stops_at(point)) and self.is_synced_and_held()):
            assert time.monotonic() < end, "the persister held no synced group"
            self.finish()
            point = point + 1 if stopped else 1


def main():
    with Tapped(*ON, "--appendfsync", "always") as server:
        server.tap.set_sync(0)
        if isinstance(server.command("DEBUG", "CRASH-POINT", 0), harness.Error):
            raise harness.Skip("%s has no DEBUG CRASH-POINT" % harness.KVSTASH)
        other = name_in_another_shard(server)
        w = Writer(server)
        w.stop_after_commit_point()
        server.tap.arm(["sync"], times=1, error=errno.EIO, match="appendonlydir/*")
        w.other.send("INCR", other)
        wait_for("a failed sync", lambda: server.tap.failed)
        time.sleep(0.5)  # the persister tries again after 0.2 s
        w.finish()
        assert w.other.read() == 1
        server.expect_logged("continues with incremental file")
        wait_for("the log is written", lambda: written(server))
        assert server.command("DEBUG", "LOADAOF") == "OK"
        loaded = server.command("MGET", "n", other)
        assert loaded == [b"%d" % w.count, b"1"], (loaded, w.count)


harness.run(main)
