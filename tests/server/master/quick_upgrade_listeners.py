#!/usr/bin/python3
"""An upgrade is no gap for clients that are told something unasked. Who listens to channels gets
each message that was answered once, in order. Who keeps values is told to forget them, and is told
of changes as before."""
import os
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import messages  # noqa: E402
import successor  # noqa: E402
import workers  # noqa: E402

FORGET = [b"invalidate", None]


def ask(c, *request):
    """Its reply, behind what the client is told."""
    c.send(*request)
    while isinstance(reply := c.read(), list):
        assert reply[0] == b"invalidate", reply
    return reply


def is_told_of_changes(c, writer):
    """If it is told to forget all behind its question, it has to ask again to be told more."""
    told = FORGET
    while told == FORGET:
        ask(c, "GET", "k")
        writer.command("SET", "k", "new")
        told = c.read()
    assert told == [b"invalidate", [b"k"]], told


def main():
    with tempfile.TemporaryDirectory() as folder, successor.Upgradable(workers=2) as server:
        if "does not let processes share" in server.read_log():
            raise harness.Skip("here clients are disconnected by an upgrade: the log says why")
        listeners = [messages.Listener(workers.connect_to(server, worker), *kind)
                     for worker in (0, 1) for kind in messages.KINDS]
        tracker, writer = server.connect(), server.connect()
        publisher = messages.Publisher(server)
        tracker.command("HELLO", 3)
        assert tracker.command("CLIENT", "TRACKING", "ON") == "OK"
        successor.make(os.path.join(folder, "next"))
        for thread in [publisher, *listeners]:
            thread.start()
        for program in (os.path.join(folder, "next"), harness.KVSTASH):
            publisher.wait_for_progress()
            server.upgrade(program)
            assert tracker.read() == FORGET
            is_told_of_changes(tracker, writer)
        publisher.wait_for_progress()
        print("%d messages, two upgrades" % messages.judge(server, publisher, listeners))


harness.run(main)
