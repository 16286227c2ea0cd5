"""waiting.py - the section `waiting`: how many of 16 clients wait for another one's slow request.

The clock is the server's processor time, so other work on the machine does not count. The request
is sized to take each server equally long. Redis takes no part: there all clients wait."""
import collections
import contextlib
import select

import contenders
import servers
import verdicts

CLIENTS, WORKERS = 16, 4
SLOW_NS, TRIAL_NS, BEGUN_NS = 700e6, 60e6, 50e6
SLACK = 6  # chance decides how many clients share the slow one's worker

# Both functions get the size of the work, and return commands.
Case = collections.namedtuple("Case", "name prepare request")


def script(call, times):
    return [("EVAL", "for i = 1, %d do redis.call(%s) end" % (times, call), 1, "key")]


def fill(count):
    return [("RPUSH", "key", *("n%d" % (i * 7919 % count) for i in range(at, at + 1000)))
            for at in range(0, count, 1000)]


SORT = "SORT", "key", "ALPHA", "LIMIT", 0, 1
CASES = [
    Case("a script that reads", lambda n: [], lambda n: script("'get', KEYS[1]", n)),
    Case("a script that writes", lambda n: [], lambda n: script("'zadd', KEYS[1], i, i", n)),
    Case("a transaction", lambda n: fill(2000),
         lambda n: [("MULTI",), *[SORT] * (n // 2000), ("EXEC",)]),
    Case("one command", fill, lambda n: [SORT]),
]


def cases(rng, short):
    del rng
    return CASES[:3] if short else CASES


def run(c, commands):
    errors = contenders.send(c, contenders.batch(commands))
    assert not errors, errors[0]


def slow_size(case, who):
    """Uses a server of its own, so that the measured one has not seen the request before."""
    size, spent = 5000, 0
    with who.server() as server, server.connect() as c:
        while spent < TRIAL_NS:
            size *= 2
            run(c, [("DEL", "key"), *case.prepare(size)])
            began = spent_ns(server)
            run(c, case.request(size))
            spent = spent_ns(server) - began
    return int(size * SLOW_NS / spent)


def spent_ns(server):
    server.processes = lambda: [server.process.pid, *servers.descendants(server.process.pid)]
    return servers.spent_ns(server)


def count_waiting(case, who):
    """The clients whose PING is still unanswered after three quarters of the slow request."""
    size = slow_size(case, who)
    with who.server(workers=WORKERS) as server, contextlib.ExitStack() as stack:
        slow, *others = [stack.enter_context(server.connect()) for _ in range(1 + CLIENTS)]
        *first, last = case.request(size)
        run(slow, case.prepare(size))
        assert all(c.command("PING") == "PONG" for c in others)
        slow.pipeline(first)
        began, answered = spent_ns(server), []
        slow.send(*last)
        while not select.select([slow.sock], [], [], 0.01)[0]:
            count = len(select.select([c.sock for c in others], [], [], 0)[0])
            spent = spent_ns(server) - began
            if spent >= BEGUN_NS:
                for c in () if answered else others:
                    c.send("PING")
                answered.append((spent, count))
        total = spent_ns(server) - began
        assert not slow.read_raw().startswith(b"-"), "%s refuses %s" % (who.name, case.name)
        return CLIENTS - max((count for at, count in answered if at < 0.75 * total), default=0)


def measure(wanted, everyone):
    for case in wanted:
        counts = {who.name: count_waiting(case, who) for who in everyone if not who.is_redis}
        yield verdicts.Row("%s: clients of %d" % (case.name, CLIENTS), counts, slack=SLACK)
