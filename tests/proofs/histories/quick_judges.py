#!/usr/bin/python3
"""The judges of test_histories.py accept right histories, and find faults that are planted in them.

One connection runs the operations of several clients in turn, and the test gives them times that
overlap. That history is right. With a fault, some operations run otherwise than the history says.
"""
import dataclasses
import os
import random
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import linearizable  # noqa: E402
import service  # noqa: E402
import workload  # noqa: E402
from operations import LIBRARY, Command, Operation  # noqa: E402

CLIENTS = 4
WORKLOAD = workload.Workload(["list", "string"], 20)
linearizable.PATIENCE = 2000


def run(connection, operation):
    return connection.pipeline(operation.requests(spins=False))[-1]


def twice(connection, operation):
    run(connection, operation)
    return run(connection, operation)


def lost(connection, operation):
    """It is answered, and the keys get their old values back."""
    names = [name for db, name in operation.keys if db == 0]
    dumps = connection.pipeline([("DUMP", name) for name in names])
    reply = run(connection, operation)
    for name, dump in zip(names, dumps):
        connection.command(*(("RESTORE", name, 0, dump, "REPLACE") if dump else ("DEL", name)))
    return reply


def half_done(connection, operation):
    """The region is full at a transaction's last command."""
    if operation.form != "multi" or not operation.commands[1:] or not operation.writes:
        return run(connection, operation)
    first = dataclasses.replace(operation, commands=operation.commands[:-1])
    return run(connection, first) + [harness.Error("OOM no memory")]


def not_isolated(connection, operation):
    """Another client's write, which is not in the history, is seen and then taken back."""
    name = min(operation.keys)[1]
    if operation.writes or not connection.command("COPY", name, "aside", "REPLACE"):
        return run(connection, operation)
    connection.command("DEL", name)
    reply = run(connection, operation)
    connection.command("RENAME", "aside", name)
    return reply


def record(server, fault=run):
    rng, timelines = random.Random(1), [[] for _ in range(CLIENTS)]
    with server.connect() as c:
        c.pipeline([("FLUSHALL",), ("FUNCTION", "LOAD", "REPLACE", LIBRARY)])
        WORKLOAD.prepare(c)
        for now in range(200):
            operation = WORKLOAD.operation(rng)
            if not operation.waits:
                operation.answer((fault if now % 7 == 6 else run)(c, operation))
                timeline = rng.choice(timelines)
                operation.start = max([now - rng.random() * 3] + [o.start for o in timeline[-1:]])
                operation.end = max([now + rng.random() * 3] + [o.end for o in timeline[-1:]])
                timeline.append(operation)
    return timelines


def answered(start, end, text, reply, **more):
    words = tuple(text.split())
    command = Command(words, frozenset({(0, words[1])}), words[0] != "GET", waits=text[0] == "B")
    operation = Operation([command], start=start, end=end, **more)
    if reply is not ...:
        operation.answer(reply)
    return operation


def is_wrong(judge, *arguments):
    try:
        judge(*arguments)
    except linearizable.Violation:
        return True
    return False


def random_histories(server):
    linearizable.check(server, WORKLOAD, record(server))
    for fault in twice, lost, half_done, not_isolated:
        timelines = record(server, fault)
        assert is_wrong(linearizable.check, server, WORKLOAD, timelines), fault.__name__


def orders_and_times(server):
    """Each is a history with one operation to fill in: one that is right, and one that is wrong."""
    set1, set2 = answered(1, 2, "SET k 1", "OK"), answered(3, 6, "SET k 2", "OK")
    unanswered = answered(3, 6, "SET k 2", ...)
    seen, added = answered(3, 4, "GET k", b"2"), answered(1, 2, "SADD k a b", 2)
    expires = answered(3, 4, "PEXPIREAT k 10000", 1)
    for others, right, wrong in [
        ([[set1, set2]], (5, 8, "GET k", b"1"), (7, 8, "GET k", b"1")),  # stale
        ([[set1, set2]], (2, 4, "GET k", b"2"), (2, 2.5, "GET k", b"2")),  # from the future
        ([[set1, set2], [seen]], (3, 5, "GET k", b"1"), (5, 6, "GET k", b"1")),
        ([[set1, unanswered]], (7, 8, "GET k", b"1"), (7, 8, "GET k", None)),
        ([[set1, unanswered]], (7, 8, "GET k", b"2"), (7, 8, "GET k", b"3")),
        ([[set1, expires]], (9, 11, "GET k", None), (8, 9, "GET k", None)),  # expired too early
        ([[set1, expires]], (9, 11, "GET k", b"1"), (11, 12, "GET k", b"1")),  # and too late
        ([[added]], (3, 4, "SPOP k 1", [b"b"]), (3, 4, "SPOP k 1", [b"c"])),
    ]:
        linearizable.check(server, WORKLOAD, [*others, [answered(*right)]])
        assert is_wrong(linearizable.check, server, WORKLOAD, [*others, [answered(*wrong)]]), wrong
    swapped = [answered(1, 2, "INCR k", 2), answered(1, 3, "INCR k", 1)]  # in one pipeline
    assert is_wrong(linearizable.check, server, WORKLOAD, [swapped])


def turns():
    reads = [answered(i, i + 1, "GET k", None, repeated=True) for i in range(100)]
    assert service.check_turns([reads, [answered(0.5, 9.5, "SET k 1", "OK")]], []) == 8
    starved = [reads, [answered(0.5, 99, "SET k 1", "OK")]]
    assert is_wrong(service.check_turns, starved, [])
    assert is_wrong(service.check_turns, starved, [(100, 101)])
    assert not is_wrong(service.check_turns, starved, [(1, 98)])


def connections():
    copy, move = answered(1, 9, "COPY k l", ...), answered(1, 9, "BLMOVE k l LEFT LEFT 0", ...)
    assert is_wrong(service.check_connections, [[copy]], [(2, 3)])
    assert not is_wrong(service.check_connections, [[copy]], [(2, 3), (4, 5), (6, 7)])
    assert is_wrong(service.check_connections, [[move]], [(10, 11)])
    assert not is_wrong(service.check_connections, [[move]], [(2, 3)])


def main():
    with harness.Kvstash("--offload-workers", 0, workers=1) as server:
        harness.case(random_histories, server)
        harness.case(orders_and_times, server)
    harness.case(turns)
    harness.case(connections)


harness.run(main)
