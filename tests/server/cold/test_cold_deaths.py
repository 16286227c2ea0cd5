#!/usr/bin/python3
"""No value is lost while the cooler and the workers die, keys change under them, and dictionaries
come and go. A failed upgrade still goes back. A number is the count of deaths at crash points."""
import contextlib
import os
import random
import signal
import sys

sys.dont_write_bytecode = True
sys.path.append(os.path.abspath(__file__ + "/../../../lib"))
import crashes  # noqa: E402
import harness  # noqa: E402
import released  # noqa: E402
import seeds  # noqa: E402
import successor  # noqa: E402
from cold_values import ON, cooler_of, document, figure, long_text, send, store  # noqa: E402
from cold_values import verify, wait_passes, wait_ratio  # noqa: E402

KEYS = 400


class Writer:
    """Changes, moves, expires and flushes keys, and knows what each read has to answer."""

    def __init__(self):
        self.rng, self.model, self.kind, self.db = seeds.generator(), {}, 0, 0

    def value(self):
        number = self.rng.randrange(10 ** 6)
        return long_text(number, 20000) if number % 50 == 0 else document(self.kind, number)

    def read(self, key):
        return ("GET", key) if key.startswith("s") else ("HGET", key, "f")

    def change(self):
        kind = self.rng.choice("sh")
        key, other = ("%s%d" % (kind, self.rng.randrange(KEYS)) for _ in range(2))
        how = self.rng.randrange(12)
        if key not in self.model or how < 3:
            value = self.model[key] = self.value()
            return [("SET", key, value) if kind == "s" else ("HSET", key, "f", value)]
        if how < 5:
            del self.model[key]
            return [("DEL", key) if how == 3 else ("PEXPIREAT", key, 1)]
        if how < 8:
            self.model[other] = self.model.pop(key)
            return [("RENAME", key, other)]
        if how == 8 and kind == "s":
            self.model[key] += b"more"
            return [("APPEND", key, "more")]
        if how == 9:
            self.db ^= 1
            return [("SWAPDB", 0, 1), ("SELECT", self.db)]
        return [("EXPIRE", key, 9000) if how == 10 else ("PERSIST", key)]

    def step(self, c, changes=100):
        commands = [command for _ in range(changes) for command in self.change()]
        keys = self.rng.sample(sorted(self.model), min(20, len(self.model))) * 4
        replies = c.pipeline(commands + [self.read(key) for key in keys])
        assert not any(isinstance(reply, harness.Error) for reply in replies), harness.remarks
        assert replies[len(commands):] == [self.model[key] for key in keys]

    def judge(self, c):
        assert c.pipeline([self.read(key) for key in self.model]) == list(self.model.values())
        assert c.command("DBSIZE") == len(self.model)


def the_cooler_dies_at_crash_points():
    writer = Writer()
    with harness.Kvstash(*ON, "--shards", 8) as server, server.connect() as c:
        if isinstance(c.command("DEBUG", "CRASH-POINT", 0, "COOLER"), harness.Error):
            raise harness.Skip("this build has no crash points")
        for death in range(harness.number(30)):
            harness.wait_for("a cooler", lambda: cooler_of(server))
            pid, writer.kind = cooler_of(server), death // 5
            if death % 10 == 9:
                assert c.command("FLUSHALL") == "OK"
                writer.model.clear()
            point = int(1500 ** random.random())
            assert c.command("DEBUG", "CRASH-POINT", point, "COOLER") == "OK"
            harness.wait_for("its death", lambda pid=pid: writer.step(c) or harness.is_gone(pid))
            harness.wait_for("its successor", lambda pid=pid: cooler_of(server) not in (pid, None))
            server.check_region()
            writer.judge(c)


def a_worker_dies_at_each_point_of_a_flush_and_of_warming():
    numbers = range(300)
    with harness.Kvstash(*ON, "--shards", 1, workers=1) as server, server.connect() as c:
        store(server, "a", numbers)
        wait_ratio(server, 0.25, len(numbers))
        send(server, [("CONFIG", "SET", "cold-compression", "no")])
        harness.wait_for("the cooler has ended", lambda: not cooler_of(server))
        for point in range(1, 60, 4):
            replies = c.pipeline([("DEBUG", "CRASH-POINT", point), *[("GET", "a:%d" % point)] * 200,
                                  ("DEBUG", "CRASH-POINT", 0)])
            assert set(replies[1:-1]) == {document("a", point)}
            server.check_region()
        for point in range(1, 10000, 7):
            with contextlib.suppress(EOFError, ConnectionError), server.connect() as doomed:
                doomed.pipeline([("DEBUG", "CRASH-POINT", point), ("FLUSHALL",)])
            send(server, [("PING",)])
            server.check_region()
            if server.command("DBSIZE") == 0:
                break
            verify(server, "a", numbers)
        assert figure(server, "cold_dictionaries") == 0


def a_record_that_moves_keeps_its_dictionary():
    """The last users of a dictionary jump between keys and databases while the cooler walks."""
    def jump(c, _):
        moves = [x for key in ("s", "h") for n in range(20) for x in (
            ("RENAME", "%s%d" % (key, n), "%s%d" % (key, (n + 1) % 20)),)]
        assert set(c.pipeline(moves)) == {"OK"}

    with harness.Kvstash(*ON) as server:
        store(server, "a", range(600))
        send(server, [("SET", "s0", document("a", 1)), ("HSET", "h0", "f", document("a", 2))])
        wait_ratio(server, 0.25, 602)
        with harness.Beside(server, jump):
            for kind, gone in ("b", "a"), ("c", "b"):
                send(server, [("DEL", *("%s:%d" % (gone, n) for n in range(600)))])
                store(server, kind, range(600))
                wait_passes(server)
                wait_ratio(server, 0.25, 600)  # a pass may never meet the two that jump
                wait_passes(server, 4)
        assert server.command("GET", "s0") == document("a", 1)
        assert server.command("HGET", "h0", "f") == document("a", 2)
        harness.wait_for("one dictionary", lambda: figure(server, "cold_dictionaries") == 1)


def a_failed_upgrade_goes_back():
    """Compression is switched on in a program that never takes over, at the limit of memory."""
    numbers = range(2000)
    server = successor.Upgradable("--maxmemory", "3mb", program=released.previous())
    with server:
        hanging = os.path.join(server.dir, "hanging")
        successor.make(hanging, handover_end="hang")
        server.replace(hanging)
        server.process.send_signal(signal.SIGUSR2)
        server.says("found and recovered")
        harness.wait_for("the new workers", lambda: "cold_values" in server.info("memory"))
        send(server, [("CONFIG", "SET", "cold-compression", "yes", "cold-after", 0)])
        store(server, "a", numbers)
        crashes.expect("SIGSEGV", server.process.pid)
        server.process.send_signal(signal.SIGSEGV)
        server.says("Ready to accept connections", 2)
        verify(server, "a", numbers)
        server.upgrade(harness.KVSTASH)
        send(server, [("CONFIG", "SET", "cold-compression", "yes", "cold-after", 0)])
        wait_ratio(server, 0.25, len(numbers))
        successor.make(hanging)
        server.upgrade(hanging)
        verify(server, "a", numbers)


def main():
    names = [word for word in sys.argv[1:] if not word.isdigit()]
    for case in (the_cooler_dies_at_crash_points,
                 a_worker_dies_at_each_point_of_a_flush_and_of_warming,
                 a_record_that_moves_keeps_its_dictionary, a_failed_upgrade_goes_back):
        if case.__name__ in names or not names:
            harness.case(case)


harness.run(main)
