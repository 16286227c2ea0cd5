#!/usr/bin/python3
"""upgrades.py - how long clients wait while SIGUSR2 makes the server another program.

    tests/bench/upgrades.py [CONNECTIONS [MEGABYTES [UPGRADES]]]

A few clients ask again as soon as they are answered; each of the others asks every few seconds.
All count a key of their own up, so a request that is lost or done twice shows. For each upgrade
the table tells the longest wait of the busy ones, of all, and for how long nobody was served, as
the log has it.
Ends with status 1 if somebody was disconnected. The server under test is $KVSTASH."""
import os
import resource
import select
import signal
import statistics
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../lib"))
import harness  # noqa: E402
import successor  # noqa: E402

BUSY = 50
REST_S = 5.0  # from one request of each other client to the next
BETWEEN_S = 1.0  # from one upgrade to the next
LONGEST_S = 30
VALUE = 1000  # bytes
SERVED = "clients were paused for "


class Client:
    def __init__(self, server, number):
        self.sock, self.number, self.count, self.asked = server.connect().sock, number, 0, None

    def ask(self, now):
        self.asked = now
        self.sock.sendall(b"INCR count%d\r\n" % self.number)

    def hear(self):
        """False: it was disconnected."""
        try:
            reply = self.sock.recv(100)
        except ConnectionError:
            reply = b""
        if not reply:
            return False
        self.count += 1
        assert reply == b":%d\r\n" % self.count, (reply, self.count)
        return True


class Load:
    def __init__(self, server, clients):
        self.clients = [Client(server, i) for i in range(clients)]
        self.by_fd = {c.sock.fileno(): c for c in self.clients}
        self.poll = select.epoll()
        for fd in self.by_fd:
            self.poll.register(fd, select.EPOLLIN)
        self.turn, self.dropped = BUSY, 0
        for c in self.clients[:BUSY]:
            c.ask(time.monotonic())

    def ask_next(self, now):
        """One of those that rest."""
        c = self.clients[self.turn]
        self.turn = self.turn + 1 if self.turn + 1 < len(self.clients) else BUSY
        if c.asked is None and c.sock:
            c.ask(now)

    def hear(self, c, now):
        """Returns how long it has waited."""
        waited = now - c.asked
        c.asked = None
        if not c.hear():
            self.dropped += 1
            self.poll.unregister(c.sock.fileno())
            c.sock = None
        elif c.number < BUSY:
            c.ask(now)
        return waited

    def run(self, done):
        """Until that is so; returns the longest waits: of the busy clients, and of all."""
        longest = {True: 0.0, False: 0.0}
        begun, asked, rest = time.monotonic(), 0, len(self.clients) - BUSY
        while not done():
            now = time.monotonic()
            assert now - begun < LONGEST_S, "an upgrade does not end"
            for _ in range(min(rest, int((now - begun) * rest / REST_S) - asked)):
                self.ask_next(now)
                asked += 1
            for fd, _ in self.poll.poll(0.001):
                c = self.by_fd[fd]
                waited = self.hear(c, time.monotonic())
                busy = c.number < BUSY
                longest[busy] = max(longest[busy], waited)
        return longest[True], max(longest.values())


def upgrade(server, load, program):
    """Returns how long clients waited, in ms."""
    server.replace(program)
    before = server.read_log().count(successor.TOOK_OVER)
    server.process.send_signal(signal.SIGUSR2)
    ended = []

    def done():
        if not ended and server.read_log().count(successor.TOOK_OVER) > before:
            ended.append(time.monotonic())
        return ended and time.monotonic() - ended[0] > BETWEEN_S

    busy, most = load.run(done)
    told = server.read_log().rsplit(SERVED, 1)[1].split()[0]
    return busy * 1000, most * 1000, int(told)


def main():
    connections, megabytes, upgrades = (
        int(a) for a in (sys.argv[1:] + ["250", "0", "10"][len(sys.argv) - 1:])[:3]
    )
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, max(soft, 2 * connections + 1000)), hard))
    options = ["--maxclients", connections + 100]
    with successor.Upgradable(*options, region_size=(512 + 2 * megabytes) << 20) as server:
        with tempfile.TemporaryDirectory() as folder:
            other = os.path.join(folder, "next")
            successor.make(other)
            if megabytes:
                keys = megabytes * 1000000 // VALUE
                assert server.command("DEBUG", "POPULATE", keys, "k", VALUE) == "OK"
            load = Load(server, max(connections, BUSY))
            load.run(lambda begun=time.monotonic(): time.monotonic() - begun > BETWEEN_S)
            print("%d connections, %d MB, longest wait in ms: busy, all, told by the log"
                  % (len(load.clients), megabytes))
            waits = []
            for i in range(upgrades):
                waits.append(upgrade(server, load, harness.KVSTASH if i % 2 else other))
                print("%6.0f %6.0f %6d" % waits[-1], flush=True)
            for name, of in (("busy", 0), ("all", 1)):
                column = [w[of] for w in waits]
                figures = name, statistics.median(column), max(column)
                print("%s: median %.0f, most %.0f ms" % figures)
            print("%d disconnected" % load.dropped)
            assert load.dropped == 0


harness.run(main)
