#!/usr/bin/python3
"""Clients count upwards over TLS while their users' rights come and go, certificates are replaced
and workers killed. Whoever has lost the right is refused from the moment when that was answered,
wherever he is connected, and served again once he has it. Only a killed worker's clients are
disconnected; they resume their sessions with another, and no answered change is lost.

    test_changes_deaths.py [DEATHS [SEED]]      as many as one likes; without, some seconds
"""
import os
import random
import signal
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import seeds  # noqa: E402
import tls_parts  # noqa: E402

CLIENTS, USERS = 6, 2
DEATHS = int(sys.argv[1]) if len(sys.argv) > 1 else 6
SEED = int(sys.argv[2]) if len(sys.argv) > 2 else seeds.SEED
SCRIPT = "return redis.call('INCR', KEYS[1])"
TAKEN = ("-incr", "+incr"), ("resetkeys", "~*")  # and given back


class Rights(threading.Thread):
    """Takes the right to INCR, or to the keys, from a user and gives it back, again and again."""

    CHANGES, MAY, MAY_NOT = range(3)  # what holds everywhere

    def __init__(self, server, user):
        super().__init__(daemon=True)
        self.server, self.user, self.stop, self.error = server, user, threading.Event(), None
        self.now = (0, self.MAY)  # raised with each change: who finds the same twice met no other
        self.taken = 0

    def change(self, connection, rule, then):
        self.now = (self.now[0] + 1, self.CHANGES)
        assert connection.command("ACL", "SETUSER", self.user, rule) == "OK"
        self.now = (self.now[0] + 1, then)
        time.sleep(0.02)

    def run(self):
        try:
            while not self.stop.is_set():
                try:
                    with self.server.connect() as c:
                        while not self.stop.is_set():
                            take, give = TAKEN[self.taken % len(TAKEN)]
                            self.change(c, take, self.MAY_NOT)
                            self.change(c, give, self.MAY)
                            self.taken += 1
                except (OSError, EOFError):
                    pass  # its worker was killed; what it wanted is not known, and is done again
        except Exception as e:  # told by end
            self.error = e

    def end(self):
        harness.wait_for("more changes than deaths", lambda: self.error or self.taken > DEATHS)
        self.stop.set()
        self.join(harness.REPLY_S)
        assert not self.is_alive() and self.error is None, self.error


class Client(threading.Thread):
    """Adds to a key of its own. When its worker dies it leaves, and comes back with its session."""

    def __init__(self, port, ca, number, killed, rights):
        super().__init__(daemon=True)
        self.rights, self.refused = rights, 0
        self.port, self.context, self.key = port, ca.context("client"), "n%d" % number
        self.way = (self.alone, self.in_multi, self.in_script)[number // USERS % 3]
        self.killed, self.stop = killed, threading.Event()
        self.answered = self.unknown = self.resumed = 0
        self.error = None

    def alone(self, connection):
        return connection.command("INCR", self.key)

    def in_multi(self, connection):
        """Refused when it is queued, or by EXEC if the right went in between."""
        queued, done = connection.pipeline([("MULTI",), ("INCR", self.key), ("EXEC",)])[1:]
        return done[0] if queued == "QUEUED" else queued

    def in_script(self, connection):
        return connection.command("EVAL", SCRIPT, 1, self.key)

    def add(self, connection):
        """One INCR, and whether it was right to do it or not."""
        before = self.rights.now
        self.unknown += 1
        reply = self.way(connection)
        self.unknown -= 1
        done = isinstance(reply, int)
        refusals = "NOPERM", "ERR The user executing the script can't "
        assert done or reply.text.startswith(refusals), reply
        if self.rights.now == before and before[1] != Rights.CHANGES:
            assert done == (before[1] == Rights.MAY), (reply, before)
        self.answered += done
        self.refused += not done

    def count(self, session):
        """Until its connection ends. Returns the session."""
        with tls_parts.Connection(self.port, self.context, session) as c:
            self.resumed += c.sock.session_reused
            worker = c.command("CLIENT", "INFO").decode().rsplit("worker=", 1)[1].split()[0]
            before = self.killed[worker]
            assert c.command("AUTH", self.rights.user, "word") == "OK"
            session = c.sock.session
            try:
                while not self.stop.is_set() and self.killed[worker] == before:
                    self.add(c)
            except (OSError, EOFError):
                harness.wait_for("its worker's death", lambda: self.killed[worker] > before)
        return session

    def run(self):
        session = None
        try:
            while not self.stop.is_set():
                try:
                    session = self.count(session)
                except (OSError, EOFError):
                    pass  # the worker died in the handshake
        except Exception as e:  # told by check
            self.error = e

    def check(self, server):
        self.stop.set()
        self.join(harness.REPLY_S)
        assert not self.is_alive() and self.error is None, self.error
        value = int(server.command("GET", self.key))
        assert self.refused > 0 < self.answered, "it met both"
        assert self.answered <= value <= self.answered + self.unknown, (value, self.__dict__)


def worker_pids(server):
    """By their number, of those that serve now."""
    shown = server.info("processes").items()
    up = [(name, text) for name, text in shown if name.startswith("worker") and "state=up" in text]
    return {name[6:]: int(text.split("pid=")[1].split(",")[0]) for name, text in up}


def main():
    port, rng = harness.free_port(), random.Random(SEED)
    server = harness.Kvstash()
    ca = tls_parts.Authority(os.path.join(server.dir, "ca"))
    for name in "server", "second", "client":
        ca.issue(name)
    server.options = ca.options(port)
    with server:
        killed = {"0": 0, "1": 0}
        users = [Rights(server, "u%d" % i) for i in range(USERS)]
        for u in users:
            rules = "on", ">word", "~*", "+@all"
            assert server.command("ACL", "SETUSER", u.user, *rules) == "OK"
        clients = [Client(port, ca, i, killed, users[i % USERS]) for i in range(CLIENTS)]
        for thread in users + clients:
            thread.start()
        for death in range(DEATHS):
            name = ("second", "server")[death % 2]
            files = (
                "tls-cert-file",
                ca.path(name + ".crt"),
                "tls-key-file",
                ca.path(name + ".key"),
            )
            with server.connect() as c:  # whose worker is not killed meanwhile
                assert c.command("CONFIG", "SET", *files) == "OK"
            time.sleep(0.2)
            workers = worker_pids(server)
            number = rng.choice(sorted(workers))
            os.kill(workers[number], signal.SIGKILL)
            killed[number] += 1
            harness.wait_for(
                "an heir",
                lambda n=number, w=workers: worker_pids(server).get(n) not in (None, w[n]),
            )
        met = "each client was served, and refused"
        harness.wait_for(met, lambda: all(c.error or c.refused > 0 < c.answered for c in clients))
        for u in users:
            u.end()
        for c in clients:
            c.check(server)
        assert sum(c.resumed for c in clients) > 0
        print(
            "%d deaths, %d rights taken and given back: %d commands done, %d refused, none wrongly"
            % (DEATHS, *(sum(n) for n in ([u.taken for u in users], [c.answered for c in clients],
                                          [c.refused for c in clients])))  # fmt: skip
        )


harness.run(main)
