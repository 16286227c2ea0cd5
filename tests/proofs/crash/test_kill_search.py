#!/usr/bin/python3
"""Workers and the indexer are killed while clients swap the values of keys and search.

    tests/proofs/crash/test_kill_search.py [DEATHS]

A swap is one MULTI, so the number of documents with each tag never changes: a query that saw half
of a transaction, a half-published segment or a half-done merge would count otherwise. Each client
also writes a key of its own, and must find that write with its next query. Rows must match the
query that found them.
"""
import contextlib
import os
import random
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import searching  # noqa: E402
import workers  # noqa: E402

KEYS, TAGS, CLIENTS, WORKERS = 3000, 3, 3, 3
TURNS_BETWEEN_DEATHS = 4


class Client:
    """One turn is some swaps, a write and three queries. The server may close its connection."""

    def __init__(self, server, number):
        self.server, self.name, self.rng = server, "own%d" % number, random.Random(number)
        self.turns = self.lost = 0
        self.connection = None

    def swap(self):
        a, b = ("k:%d" % n for n in self.rng.sample(range(KEYS), 2))
        spare = "spare:" + self.name
        return [["MULTI"], ["RENAME", a, spare], ["RENAME", b, a], ["RENAME", spare, b], ["EXEC"]]

    def ask(self, c, turn):
        tag, own = "t%d" % self.rng.randrange(TAGS), "%sx%d" % (self.name, turn)
        swaps = [command for _ in range(self.rng.choice((1, 1, 30))) for command in self.swap()]
        *_, total, rows, found = c.pipeline([
            *swaps, ["HSET", "k:" + self.name, "text", own],
            ["FT.SEARCH", "i", "@n:[0 +inf]", "LIMIT", 0, 0, "TIMEOUT", 0],
            ["FT.SEARCH", "i", "@tag:{%s}" % tag, "RETURN", 1, "tag", "LIMIT", 0, 30, "TIMEOUT", 0],
            ["FT.SEARCH", "i", self.name + "x*", "TIMEOUT", 0]])
        assert total == [KEYS] and rows[0] == KEYS // TAGS, (total, rows)
        assert rows[2::2] == [[b"tag", tag.encode()]] * 30, rows
        assert found == [1, b"k:" + self.name.encode(), [b"text", own.encode()]], found

    def turn(self, first, turn):
        try:
            self.ask(self.connection or first, turn)
            self.turns += 1
        except (ConnectionError, EOFError):
            self.connection = self.server.connect()
            self.lost += 1


def main():
    rng, deaths = random.Random(1), harness.number(30)
    with harness.Kvstash(workers=WORKERS) as server, contextlib.ExitStack() as stack:
        server.spread_clients()
        c = stack.enter_context(server.connect())
        c.pipeline([["HSET", "k:%d" % n, "tag", "t%d" % (n % TAGS), "n", n, "text", "word%d" % n]
                    for n in range(KEYS)])
        searching.play(c, "FT.CREATE i PREFIX 1 k: SCHEMA tag TAG n NUMERIC text TEXT")
        clients = [Client(server, n) for n in range(CLIENTS)]
        threads = [stack.enter_context(harness.Beside(server, one.turn)) for one in clients]
        for _ in range(deaths):
            victim = rng.randrange(WORKERS + 1)
            if victim == WORKERS:
                pid = searching.wait_indexer(server)
                os.kill(pid, signal.SIGKILL)
                harness.wait_for("its successor", lambda: searching.wait_indexer(server) != pid)
            else:
                workers.end(c, victim)
            due = sum(one.turns for one in clients) + rng.randrange(TURNS_BETWEEN_DEATHS)
            harness.wait_for("clients go on", lambda: any(t.error for t in threads) or
                             sum(one.turns for one in clients) >= due)
        stack.close()
        assert "last message" not in server.read_log() and "signal 11" not in server.read_log()
        print("%d deaths, %d turns with right answers, %d lost connections" % (
            deaths, sum(one.turns for one in clients), sum(one.lost for one in clients)))


harness.run(main)
