#!/usr/bin/python3
"""Histories under deaths: four workers, one of which is killed again and again, while clients
move money between accounts under WATCH and MULTI, and producers fill lists, sorted sets and a
stream that consumers wait for with every blocking command.

    tests/proofs/histories/test_together_deaths.py [SECONDS]

Sums stay at every moment, a transaction that was answered is done and one that was refused is
not, and what had no answer is done whole or not at all. Each element is taken once, in its
producer's order, but that some come late: they were put back, because a worker died before their
consumer had them. One may be missing for each request of a consumer that had no answer. Who
follows the stream sees each entry. Prints how much was done."""
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import deaths  # noqa: E402
import harness  # noqa: E402

ACCOUNTS = 16
START = 1000
WAIT = "0.05"
# Where producers put their n-th element, and with which command.
PLACES = {
    "list0": lambda text, n: ["RPUSH", "list0", text],
    "list1": lambda text, n: ["RPUSH", "list1", text],
    "back": lambda text, n: ["LPUSH", "back", text],
    "low": lambda text, n: ["ZADD", "low", n, text],
    "high": lambda text, n: ["ZADD", "high", -n, text],
    "stream": lambda text, n: ["XADD", "stream", "*", "f", text],
}
# What consumers wait with, and how the reply tells place and element.
WAITS = [
    (["BLPOP", "list0", "list1", WAIT], lambda r: r),
    (["BLMPOP", WAIT, 2, "list0", "list1", "LEFT"], lambda r: (r[0], r[1][0])),
    (["BLMOVE", "list1", "kept", "LEFT", "RIGHT", WAIT], lambda r: (b"list1", r)),
    (["BRPOP", "back", WAIT], lambda r: r),
    (["BRPOPLPUSH", "back", "kept", WAIT], lambda r: (b"back", r)),
    (["BZPOPMIN", "low", WAIT], lambda r: r[:2]),
    (["BZPOPMAX", "high", WAIT], lambda r: r[:2]),
    (["BZMPOP", WAIT, 2, "none", "low", "MIN"], lambda r: (r[0], r[1][0][0])),
    (["XREADGROUP", "GROUP", "g", "me", "COUNT", 1, "BLOCK", 50, "STREAMS", "stream", ">"],
     lambda r: (b"stream", r[0][1][0][1][1])),
]


class Mover(deaths.Client):
    """Moves money; how often it did stands in the same transaction."""

    def turn(self, c):
        a, b = self.rng.sample(range(ACCOUNTS), 2)
        a, b, n = "account%d" % a, "account%d" % b, self.rng.randrange(1, 50)
        c.command("WATCH", a, b)
        have = [int(v) for v in c.command("MGET", a, b)]
        got = self.ask(c, ["MULTI"], ["SET", a, have[0] - n], ["SET", b, have[1] + n],
                       ["INCR", "moved%d" % self.number], ["EXEC"])[-1]
        assert got is None or got[:2] == ["OK", "OK"], got
        self.done += got is not None
        self.refused += got is None


class Auditor(deaths.Client):
    def turn(self, c):
        keys = ["account%d" % i for i in range(ACCOUNTS)]
        if self.done % 2:
            got = c.command("MGET", *keys)
        else:
            got = c.pipeline([["MULTI"], *[["GET", k] for k in keys], ["EXEC"]])[-1]
        assert sum(map(int, got)) == ACCOUNTS * START, "half of a transaction was seen"
        self.done += 1


class Producer(deaths.Client):
    """Hands its numbers out in order, each once, and remembers which were answered."""

    def __init__(self, *args):
        super().__init__(*args)
        self.next, self.pushed = 0, []

    def turn(self, c):
        n, self.next = self.next, self.next + 1
        push = self.rng.choice(list(PLACES.values()))
        self.ask(c, push("%d:%d" % (self.number, n), n))
        self.pushed.append(n)
        time.sleep(self.rng.random() * 0.002)


class Consumer(deaths.Client):
    def __init__(self, *args):
        super().__init__(*args)
        self.taken = []

    def turn(self, c):
        command, tell = self.rng.choice(WAITS)
        got = self.ask(c, command)[0]
        if got:
            place, text = tell(got)
            self.taken.append((place, *map(int, text.split(b":"))))


class Replica(deaths.Client):
    """Reads on behind the last entry that it has seen."""

    def __init__(self, *args):
        super().__init__(*args)
        self.seen = []

    def turn(self, c):
        last = self.seen[-1][0] if self.seen else "0"
        got = c.command("XREAD", "BLOCK", 50, "STREAMS", "stream", last)
        self.seen += got[0][1] if got else []


def judge_money(server, movers):
    with server.connect() as c:
        for m in movers:
            counted = int(c.command("GET", "moved%d" % m.number) or 0)
            assert m.done <= counted <= m.done + m.unanswered, (m.done, counted, m.unanswered)


def elements_left(c):
    left = [v for name in ("list0", "list1", "back") for v in c.command("LRANGE", name, 0, -1)]
    left += [v for name in ("low", "high") for v in c.command("ZRANGE", name, 0, -1)]
    new = c.command("XREADGROUP", "GROUP", "g", "judge", "STREAMS", "stream", ">")
    return left + [fields[1] for _, fields in (new[0][1] if new else [])]


def count_late(taken):
    """Elements that a consumer got behind later ones of their producer."""
    late, last = 0, {}
    for place, p, n in taken:
        late += n < last.get((place, p), -1)
        last[place, p] = max(n, last.get((place, p), -1))
    return late


def judge_elements(server, producers, consumers, killed):
    with server.connect() as c:
        left, kept = elements_left(c), c.command("LRANGE", "kept", "0", "-1")
    taken = [(p, n) for c in consumers for _, p, n in c.taken]
    assert len(set(taken)) == len(taken), "an element was given twice"
    rest = {tuple(map(int, v.split(b":"))) for v in left}
    assert not rest & set(taken), "an element was given and is there still"
    there = set(taken) | rest | {tuple(map(int, v.split(b":"))) for v in kept}
    missing = [(p.number, n) for p in producers for n in p.pushed if (p.number, n) not in there]
    allowed = sum(c.unanswered for c in consumers)
    late = sum(count_late(c.taken) for c in consumers)
    assert len(missing) <= allowed, \
        "%d elements lost, %d requests had no answer" % (len(missing), allowed)
    assert late <= killed * len(consumers), "%d elements came late" % late
    return len(missing), allowed


def judge_replicas(server, replicas):
    entries = server.command("XRANGE", "stream", "-", "+")
    for f in replicas:
        assert f.seen and f.seen == entries[:len(f.seen)], "entries were missed"


def main():
    seconds = float(sys.argv[1]) if len(sys.argv) > 1 else 8
    with harness.Kvstash(workers=4) as server:
        server.spread_clients()  # so that each death hits some
        server.command("MSET", *[w for i in range(ACCOUNTS) for w in ("account%d" % i, START)])
        server.command("XGROUP", "CREATE", "stream", "g", "0", "MKSTREAM")
        end = time.monotonic() + seconds
        movers = [Mover(server, i, end) for i in range(4)]
        auditors = [Auditor(server, 10 + i, end) for i in range(2)]
        producers = [Producer(server, 20 + i, end) for i in range(3)]
        consumers = [Consumer(server, 30 + i, end) for i in range(8)]
        replicas = [Replica(server, 40 + i, end) for i in range(2)]
        everybody = movers + auditors + producers + consumers + replicas
        for client in everybody:
            client.start()
        killed = deaths.kill_workers(server, end)
        deaths.join_all(everybody)
        judge_money(server, movers)
        missing, allowed = judge_elements(server, producers, consumers, killed)
        judge_replicas(server, replicas)
        print("%d workers killed; %d transactions done, %d refused, %d without an answer; "
              "%d looks; %d elements pushed, %d taken, %d went with %d consumers' requests" % (
                  killed, sum(m.done for m in movers), sum(m.refused for m in movers),
                  sum(m.unanswered for m in movers), sum(a.done for a in auditors),
                  sum(len(p.pushed) for p in producers), sum(len(c.taken) for c in consumers),
                  missing, allowed))
        assert killed > 0 and all(c.done for c in movers + auditors)


harness.run(main)
