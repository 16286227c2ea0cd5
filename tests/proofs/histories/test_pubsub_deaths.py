#!/usr/bin/python3
"""Histories of channels under deaths: four workers, one of which is killed again and again, while
clients on all of them publish and listen.

    tests/proofs/histories/test_pubsub_deaths.py [SECONDS]

From a client's subscription to the end of its connection it gets every message that was answered,
once, and all listeners of a channel get them in one order: what follows a message for one of them
follows it for all. When the last has gone the server knows of no listener. Prints how much was
done."""
import collections
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import deaths  # noqa: E402
import harness  # noqa: E402

CHANNELS = ["news0", "news1", "news2"]
END = b"end"


class Publisher(deaths.Client):
    """Publishes its numbers in order, and remembers when it began to send what was answered."""

    def __init__(self, *args):
        super().__init__(*args)
        self.next, self.sent = 0, {}

    def turn(self, c):
        n, self.next = self.next, self.next + 1
        channel, begin = CHANNELS[n % len(CHANNELS)], time.monotonic()
        text = "%d:%d" % (self.number, n)
        if n % 7 == 0:
            self.ask(c, ["MULTI"], ["SET", "last%d" % self.number, n], ["PUBLISH", channel, text],
                     ["EXEC"])
        else:
            self.ask(c, ["PUBLISH", channel, text])
        self.sent[n] = begin
        time.sleep(self.rng.random() * 0.002)


class Part:
    """What one connection heard."""

    def __init__(self, channels):
        self.channels, self.begin, self.heard = channels, time.monotonic(), []
        self.whole = False  # to the very end


class Listener(deaths.Client):
    """Listens to some channels, or to all by a pattern, until it has heard the end of each."""

    def __init__(self, *args):
        super().__init__(*args)
        self.parts = []

    def connected(self, c):
        if self.number % 3 == 0:
            channels = CHANNELS
            c.command("PSUBSCRIBE", "news*")
        else:
            channels = self.rng.sample(CHANNELS, self.number % 3)
            c.send("SUBSCRIBE", *channels)
            for _ in channels:
                c.read()
        self.parts.append(Part(channels))

    def turn(self, c):
        part = self.parts[-1]
        left = set(part.channels)
        while left:
            *_, channel, text = c.read()
            if text == END:
                left.discard(channel.decode())
            else:
                part.heard.append((channel.decode(), *map(int, text.split(b":"))))
        part.whole = True
        self.end = 0


def judge_order(parts):
    """Each message has one successor, in its channel as among all."""
    for wanted in [*CHANNELS, None]:
        after, before = {}, {}
        for part in parts:
            if wanted is None and part.channels is not CHANNELS:
                continue
            heard = [m for m in part.heard if wanted in (None, m[0])]
            assert len(set(heard)) == len(heard), "a message came twice"
            for a, b in zip(heard, heard[1:]):
                assert after.setdefault(a, b) == b, "%r was followed by %r and by %r" % (
                    a, after[a], b)
                assert before.setdefault(b, a) == a, "%r came after %r and after %r" % (
                    b, before[b], a)


def judge_gaps(parts, publishers):
    """Returns how many messages had to be there, and were."""
    checked = 0
    for part in parts:
        heard, last = set(part.heard), collections.defaultdict(lambda: -1)
        for _, publisher, n in part.heard:
            last[publisher] = max(n, last[publisher])
        for p in publishers:
            for n, begin in p.sent.items():
                channel = CHANNELS[n % len(CHANNELS)]
                if channel not in part.channels or begin < part.begin:
                    continue
                if part.whole or n <= last[p.number]:
                    assert (channel, p.number, n) in heard, "%d of %d is missing in %s" % (
                        n, p.number, channel)
                    checked += 1
    return checked


def tell_the_end(server, listeners):
    """Who is connecting just now hears it the next time."""
    while any(listener.is_alive() for listener in listeners):
        for channel in CHANNELS:
            server.command("PUBLISH", channel, END)
        time.sleep(0.05)


def nobody_listens(server):
    return server.command("PUBSUB", "CHANNELS") == [] and server.command("PUBSUB", "NUMPAT") == 0


def main():
    seconds = float(sys.argv[1]) if len(sys.argv) > 1 else 5
    with harness.Kvstash(workers=4) as server:
        server.spread_clients()  # so that each death hits some
        end = time.monotonic() + seconds
        publishers = [Publisher(server, i, end) for i in range(4)]
        listeners = [Listener(server, 10 + i, end + 60) for i in range(9)]
        for client in publishers + listeners:
            client.start()
        killed = deaths.kill_workers(server, end)
        deaths.join_all(publishers)
        tell_the_end(server, listeners)
        deaths.join_all(listeners)
        parts = [part for listener in listeners for part in listener.parts]
        judge_order(parts)
        checked = judge_gaps(parts, publishers)
        harness.wait_for("nobody listens", lambda: nobody_listens(server))
        print("%d workers killed; %d messages answered, %d not; %d heard over %d connections of %d "
              "listeners, %d of them had to be" % (
                  killed, sum(len(p.sent) for p in publishers),
                  sum(p.unanswered for p in publishers), sum(len(p.heard) for p in parts),
                  len(parts), len(listeners), checked))
        assert killed > 0 and checked > 0


harness.run(main)
