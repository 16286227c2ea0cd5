"""deaths.py - clients that go on when their worker dies, and who kills workers meanwhile.

For tests that judge a history afterwards: what was answered has happened, what was not may have.
"""
import contextlib
import os
import random
import signal
import threading
import time

import harness
import seeds

SEED = seeds.SEED


class Client(threading.Thread):
    """Does turn(connection) until the end; a lost connection is made anew."""

    def __init__(self, server, number, end):
        super().__init__(daemon=True)
        self.server, self.number, self.end = server, number, end
        self.rng = random.Random(SEED * 1000 + number)
        self.done = self.refused = self.unanswered = 0
        self.error = None

    def run(self):
        try:
            while time.monotonic() < self.end:
                try:
                    with self.server.connect() as c:
                        self.connected(c)
                        while time.monotonic() < self.end:
                            self.turn(c)
                except (EOFError, ConnectionError):
                    continue
        except Exception as e:  # told by join_all
            self.error = e

    def connected(self, c):
        pass

    def turn(self, c):
        raise NotImplementedError

    def ask(self, c, *commands):
        """Replies; the connection's end before the last of them is counted."""
        try:
            return c.pipeline([list(x) for x in commands])
        except (EOFError, ConnectionError):
            self.unanswered += 1
            raise


def join_all(clients):
    for client in clients:
        client.join(harness.WAIT_S)
        assert not client.is_alive(), "a client has no answer and no end"
        assert client.error is None, repr(client.error)


def kill_workers(server, end):
    """Kills one worker after the other; returns how many."""
    rng, killed = random.Random(SEED), 0
    with server.connect() as c:
        while time.monotonic() < end:
            time.sleep(0.05 + rng.random() * 0.2)
            try:
                processes = c.command("INFO", "processes").decode()
            except (EOFError, ConnectionError):
                c.close()
                c.__init__(port=server.port)
                continue
            pids = [line.split("pid=")[1].split(",")[0] for line in processes.splitlines()
                    if line.startswith("worker") and "state=up" in line]
            if pids:
                with contextlib.suppress(ProcessLookupError):  # it has no successor yet
                    os.kill(int(rng.choice(pids)), signal.SIGKILL)
                    killed += 1
    return killed
