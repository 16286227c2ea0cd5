"""large.py - one value that takes much of the server, and writes all over it.

The value stays after its moment, so that later moments meet it too.
"""
import contextlib
import time

import harness
import load
import plan as plans

KEY = load.BALLAST + b"large"
ELEMENT_BYTES = 100  # a set keeps such members in its leaves
BATCH = 500  # elements
MOST_BYTES = 24 * plans.MB  # so that a seed with a large region stays short
WRITE_S = 12  # longer than a write waits for memory


def element(number):
    at = number * 7919 % 70000
    return (b"%d:%b" % (number, load.NOISE[at:at + ELEMENT_BYTES]))[:ELEMENT_BYTES]


def pairs(numbers):
    return [word for number in numbers for word in (number, element(number))]


# For each type: the commands that add the elements with these numbers, and those that change or
# remove one. They lack their key.
TYPES = {
    "set": (lambda ns: [["SADD", *map(element, ns)]],
            lambda n: [["SREM", element(n)], ["SADD", element(-n)]]),
    "hash": (lambda ns: [["HSET", *pairs(ns)]],
             lambda n: [["HDEL", n], ["HSET", n + 1, element(-n)]]),
    "sorted set": (lambda ns: [["ZADD", *pairs(ns)]],
                   lambda n: [["ZREM", element(n)], ["ZADD", n, element(-n)]]),
    "list": (lambda ns: [["RPUSH", *map(element, ns)]],
             lambda n: [["LSET", n, element(-n)], ["LPOP"], ["RPUSH", element(n)]]),
    "array": (lambda ns: [["ARMSET", *pairs(ns)]],
              lambda n: [["ARDEL", n], ["ARSET", n + 1, element(-n)[n % 9:]]]),
    "string": (lambda ns: [["APPEND", b"".join(map(element, ns))]],
               lambda n: [["SETRANGE", n * ELEMENT_BYTES, element(-n)]]),
    "stream": (lambda ns: [["XADD", n + 1, *pairs(range(n, n + 10))] for n in ns[::10]],
               lambda n: [["XDEL", n - n % 10 + 1]]),
}


class Value:
    """A connection may end at a crash point. The work on the value then ends too."""

    def __init__(self, shape, rng):
        self.server, self.key, self.rng = shape.primary, shape.tag + KEY, rng
        self.type = rng.choice([*TYPES, "set", "set"])
        self.count = 0

    def _send(self, c, commands):
        """False: one was refused."""
        replies = c.pipeline([[name, self.key, *words] for name, *words in commands])
        return not any(isinstance(reply, harness.Error) for reply in replies)

    def build(self):
        room = min(MOST_BYTES, int(self.server.info("everything")["region_bytes"]))
        goal = self.rng.choice((0.2, 0.4, 0.6)) * room / ELEMENT_BYTES
        with contextlib.suppress(ConnectionError, EOFError), self.server.connect() as c:
            self._send(c, [["DEL"]])
            while self.count < goal and self._send(
                    c, TYPES[self.type][0](range(self.count, self.count + BATCH))):
                self.count += BATCH

    def change(self, goes_on):
        """Each refusal may take ten seconds, so few commands share a pipeline."""
        until = time.monotonic() + WRITE_S
        with contextlib.suppress(ConnectionError, EOFError), self.server.connect() as c:
            for turn in range(self.count // 10):
                if time.monotonic() > until or (turn % 200 == 0 and not goes_on()):
                    return
                self._send(c, TYPES[self.type][1](self.rng.randrange(self.count)))
