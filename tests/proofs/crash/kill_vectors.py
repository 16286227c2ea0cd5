#!/usr/bin/python3
"""kill_vectors.py [--deaths N] [--members N] [--workers N] [--seed N] - workers are killed under
VADD, VREM and VSETATTR while others search, and the vector set stays whole.

Each writer has elements of its own in one set, and knows what each must be. An element's
attributes name its vector, so each result of a search shows whether it is one whole element. In
the end every confirmed change is there, links are mutual, the region check finds nothing, and
searches find as much as before.
"""
import argparse
import json
import os
import random
import signal
import sys
import threading
import time

sys.dont_write_bytecode = True

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import seeds  # noqa: E402
import vector_sets  # noqa: E402
import workers  # noqa: E402

WRITERS, SEARCHERS, QUERIES = 3, 2, 60
VECTORS = 4000  # to draw from
ROUNDED = 0.02  # numbers are stored as bytes
LOST = 0.02  # of the recall, at most


class Client(threading.Thread):
    """Does turn() again and again; a lost connection is made anew."""

    def __init__(self, server, vectors, seed):
        super().__init__(daemon=True)
        self.server, self.vectors, self.rng = server, vectors, random.Random(seed)
        self.connection, self.error, self.ending = server.connect(), None, False
        self.done = self.lost = 0

    def ask(self, *words):
        """None: the connection was lost."""
        try:
            return self.connection.command(*words)
        except (ConnectionError, EOFError):
            assert self.server.is_running()
            self.connection = self.server.connect()
            self.lost += 1
            return None

    def run(self):
        try:
            while not self.ending:
                self.turn()
                self.done += 1
        except Exception as e:  # told by the main thread
            self.error = e


class Writer(Client):
    """known: element -> (its vector's number, its attributes)."""

    def __init__(self, number, members, *arguments):
        super().__init__(*arguments)
        self.names = ["%d:%d" % (number, i) for i in range(members)]
        self.known = {}
        for name in self.names:
            self.add(name)

    def text_of(self, vector):
        return json.dumps({"vector": vector, "more": "x" * self.rng.choice([0, 9, 900])})

    def add(self, name):
        vector = self.rng.randrange(VECTORS)
        text = self.text_of(vector)
        packed = vector_sets.floats(self.vectors[vector])
        self.change(name, (vector, text), name not in self.known,
                    "VADD", "v", "FP32", packed, name, "SETATTR", text)

    def change(self, name, state, reply, *words):
        said = self.ask(*words)
        if said is None:  # it was done, or not
            text = self.ask("VGETATTR", "v", name)
            found = text.decode() if text else None
            assert found in (state and state[1], self.known.get(name, (0, None))[1]), (name, found)
            state = state if found == (state and state[1]) else self.known.get(name)
        else:
            assert said == reply, (words, said)
        if state:
            self.known[name] = state
        else:
            self.known.pop(name, None)

    def turn(self):
        name = self.rng.choice(self.names)
        kind = self.rng.choice(["add", "add", "remove", "describe"])
        if kind == "remove":
            self.change(name, None, int(name in self.known), "VREM", "v", name)
        elif kind == "describe" and name in self.known:
            vector = self.known[name][0]
            text = self.text_of(vector)
            self.change(name, (vector, text), 1, "VSETATTR", "v", name, text)
        else:
            self.add(name)


class Searcher(Client):
    def turn(self):
        query = self.vectors[self.rng.randrange(VECTORS)]
        packed = vector_sets.floats(query)
        found = self.ask("VSIM", "v", "FP32", packed, "WITHSCORES", "WITHATTRIBS")
        if found is None:
            return
        assert len(found) == 30, found
        scores = [float(x) for x in found[1::3]]
        assert scores == sorted(scores, reverse=True), scores
        for score, text in zip(scores, found[2::3]):
            near = vector_sets.near(query, self.vectors[json.loads(text)["vector"]])
            assert abs((1 + near) / 2 - score) < ROUNDED, (score, near, text)


def kill(server, clients, deaths, rng):
    for _ in range(deaths):
        time.sleep(rng.random() * 0.03)
        harness.wait_for("all serve", lambda: len(workers.all_of(server)) == server.workers)
        os.kill(rng.choice(workers.all_of(server)), signal.SIGKILL)
        for client in clients:
            assert not client.error, client.error


def end(clients):
    for client in clients:
        client.ending = True
    for client in clients:
        client.join(harness.REPLY_S)
        assert not client.error and not client.is_alive(), client.error


def check(c, writers, vectors):
    """Everything that was confirmed is there, and nothing else."""
    known = {name: state for w in writers for name, state in w.known.items()}
    assert c.command("VCARD", "v") == len(known)
    texts = c.pipeline([("VGETATTR", "v", name) for name in known])
    numbers = c.pipeline([("VEMB", "v", name) for name in known])
    for (name, (vector, text)), found, given in zip(known.items(), texts, numbers):
        assert found == text.encode(), name
        assert all(abs(float(a) - b) < ROUNDED for a, b in zip(given, vectors[vector])), name
    vector_sets.check_links(c, "v")
    return {name: vectors[vector] for name, (vector, _) in known.items()}


def main():
    p = argparse.ArgumentParser(description="Kills workers under changes of a vector set.")
    p.add_argument("--deaths", type=int, default=1000)
    p.add_argument("--members", type=int, default=1000, help="elements of each writer")
    p.add_argument("--workers", type=int, default=3)
    p.add_argument("--seed", type=int, default=seeds.SEED)
    args = p.parse_args()
    rng = random.Random(args.seed)
    made = vector_sets.make_vectors(rng, VECTORS + QUERIES)
    vectors, queries = made[:VECTORS], made[VECTORS:]
    with harness.Kvstash(workers=args.workers) as server, server.connect() as c:
        server.spread_clients()
        writers = [Writer(n, args.members, server, vectors, args.seed + n) for n in range(WRITERS)]
        before = vector_sets.recall_of(c, "v", check(c, writers, vectors), queries)
        clients = writers + [Searcher(server, vectors, args.seed - n) for n in range(SEARCHERS)]
        for client in clients:
            client.start()
        kill(server, clients, args.deaths, rng)
        end(clients)
        with server.connect() as c:  # the other one may have been lost
            recall = vector_sets.recall_of(c, "v", check(c, writers, vectors), queries)
        assert recall > before - LOST, (before, recall)
        server.check_region()
    changes, searches = (sum(x.done for x in some) for some in (writers, clients[WRITERS:]))
    print("seed %d: %d deaths, %d changes, %d searches, %d connections lost; "
          "recall %.3f, before %.3f" % (args.seed, args.deaths, changes, searches,
                                        sum(x.lost for x in clients), recall, before))


harness.run(main)
