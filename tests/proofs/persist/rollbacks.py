"""rollbacks.py - the client that test_every_state.py adds on servers with rollback-on-error.

It changes the keys of the application's writers, and then fails. These writers and their judge know
each value that a key may have, so they find any change that has stayed.
"""
import itertools

import application
import sending
from harness import Error
from history import Broken


class Client:
    OPTIONS = "--rollback-on-error", "yes"

    def __init__(self, app):
        self.app = app
        self.turns = itertools.cycle(itertools.product(app.writers, ("multi", "eval", "fcall")))

    def step(self, connection):
        writer, way = next(self.turns)
        commands = [("DEL", "queue:" + writer.tag, writer.document(0), writer.sums)]
        if not self.app.may_refuse or self.app.rng.randrange(2):
            commands += [("INCRBY", "counter:" + writer.tag, 1000),
                         ("HSET", writer.document(1), "n", -1, "parity", 0)]
        commands.append(("RENAME", "missing" + writer.tag, "counter:" + writer.tag))
        requests = sending.requests(way, [("MULTI",), *commands, ("EXEC",)])
        reply = application.available(sending.outcome(way, connection.pipeline(requests)))
        refused = self.app.may_refuse and isinstance(reply, Error) and "OOM" in reply.text
        if reply != Error("ERR no such key") and not refused:
            raise Broken("%r by %s answered %r" % (commands, way, reply))

    def judge(self, connection):
        if b" rollback-on-error=on " not in connection.command("CLIENT", "INFO"):
            raise Broken("the primary has lost rollback-on-error")
