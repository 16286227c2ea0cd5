"""cold_client.py - the client that test_every_state.py adds on servers with cold-compression.

Its documents need a dictionary, and it reads and rewrites them,
so that they become plain and compressed again under each event.
"""
import random

import application
import cold_values
from harness import Error
from history import Broken

DOCUMENTS = 300


def ballast_value(number, size):
    """A quarter of them lose half, and the others nothing, so that they still fill the memory."""
    if number % 4 == 0:
        return cold_values.long_text(number * size, size)
    return random.Random(number * size).randbytes(size)


class Client:
    OPTIONS = cold_values.ON

    def __init__(self, app):
        self.app = app
        self.stored = set()
        app.ballast_value = ballast_value

    @staticmethod
    def key(number):
        return "cold:%d%s" % (number, application.TAGS[number % len(application.TAGS)])

    def check(self, connection, numbers):
        replies = connection.pipeline([("GET", self.key(n)) for n in numbers])
        for n, reply in zip(numbers, replies):
            if application.available(reply) != cold_values.document("cold", n):
                raise Broken("%s has %.100r" % (self.key(n), reply))

    def step(self, connection):
        numbers = self.app.rng.sample(range(DOCUMENTS), 20)
        self.check(connection, [n for n in numbers[10:] if n in self.stored] * 4)
        replies = connection.pipeline(
            [("SET", self.key(n), cold_values.document("cold", n)) for n in numbers[:10]])
        for n, reply in zip(numbers, replies):
            if application.available(reply) == "OK":
                self.stored.add(n)
            elif not (self.app.may_refuse and isinstance(reply, Error) and "OOM" in reply.text):
                raise Broken("SET %s: %r" % (self.key(n), reply))

    def judge(self, connection):
        self.check(connection, sorted(self.stored))
        if b"\ncold_errors:0\r" not in connection.command("INFO", "memory"):
            raise Broken("a compressed value was damaged")
