#!/usr/bin/python3
"""This version loads what 0.4.0 and 0.5.0 have written, also what 0.4.0 cannot load itself; and
the previous release, as a replica during an upgrade, takes this one's stream and files.

    tests/proofs/ways/test_released.py
"""
import json
import math
import os
import random
import shutil
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import contents  # noqa: E402
import released  # noqa: E402
import replica_pair  # noqa: E402
import values  # noqa: E402

LOGS = ("--appendonly", "yes")
WRITES = [line.split() for line in """HELLO 3
    XADD s 1-1 f v
    XADD s MAXLEN ~ 1000 LIMIT 100 * f v
    XADD s IDMP p 1 * f w
    XGROUP CREATE s g 0
    XREADGROUP GROUP g ann COUNT 2 STREAMS s >
    XGROUP CREATECONSUMER s g bob
    XNACK s g FAIL IDS 1 1-1
    JSON.SET j $ [1,2,3]
    JSON.ARRPOP j FORMAT EXPAND $
    HSETEX h EX 100000 FIELDS 2 a 1 b 2
    HINCRBYFLOAT h a 0.5
    VADD v VALUES 2 1 0 a CAS""".split("\n")]
DIGESTS = [["TDIGEST.CREATE", "overflown"],
           ["TDIGEST.ADD", "overflown", *range(2000), *[values.DOUBLE_MAX] * 1500],
           ["TDIGEST.ADD", "overflown", *range(2000)],
           ["TDIGEST.CREATE", "heavy"], ["TDIGEST.ADD", "heavy", *range(63)],
           *[["TDIGEST.MERGE", "heavy", 1, "heavy"]] * 57]
MEMBERS = {"m%d" % i: [i, "a text of some length"] for i in range(300)}
DOCUMENTS = {"small": {"text": "x", "m7": [1.5, None]}, "parts": {"text": "x" * 2500, "m7": []},
             "leaves": {"text": "\u00e9" * 20000, **MEMBERS, "inner": MEMBERS}}
SETS = {"bytes": ["Q8"], "floats": ["NOQUANT"], "bits": ["BIN"]}
DIMS, VECTORS = 70, 60
TIMES = {b"seen-time", b"active-time"}


class Server(harness.Kvstash):
    def __init__(self, *options, program=harness.KVSTASH):
        super().__init__("--repl-diskless-sync-delay", 0, *options)
        self.program, self.announced = program, "8.8.0"


def write(server, commands):
    with server.connect() as c:
        replies = c.pipeline(commands)
    assert not any(isinstance(reply, harness.Error) for reply in replies)


def assert_same(first, second, ignored=TIMES):
    wrong = contents.difference(contents.read(first), contents.read(second), ignored)
    assert not wrong, wrong


def its_log(program):
    with Server(*LOGS, "--appendfsync", "always", program=program) as old:
        write(old, WRITES)
        new = Server(*LOGS)
        shutil.copytree(old.dir + "/appendonlydir", new.dir + "/appendonlydir")
        with new:
            assert new.info("persistence")["aof_load_skipped_commands"] == "0"
            assert_same(old, new)


def its_t_digests(program):
    with Server(program=program) as old:
        write(old, DIGESTS + [["SAVE"]])
        new = Server()
        shutil.copy(old.dir + "/dump.rdb", new.dir)
        with new, new.connect() as c:
            for key in "overflown", "heavy":
                assert isinstance(old.command("RESTORE", "copy", 0, old.command("DUMP", key)),
                                  harness.Error), "the released version reads it"
                assert c.command("RESTORE", "copy", 0, old.command("DUMP", key), "REPLACE") == "OK"
                assert c.command("TDIGEST.MAX", key) == old.command("TDIGEST.MAX", key)
                shares = [float(q) for q in c.command("TDIGEST.QUANTILE", key, 0.1, 0.3, 0.5)]
                assert all(map(math.isfinite, shares)) and shares == sorted(shares), shares


def add_vectors(key, numbers):
    def vector(rng):
        return [rng.gauss(0, 1) for _ in range(DIMS)]
    return [["VADD", key, "VALUES", DIMS, *vector(random.Random(i)), i, *SETS[key],
             "SETATTR", '{"n":%d}' % i] for i in numbers]


def changes():
    """Of each document and vector set."""
    commands = []
    for key in DOCUMENTS:
        commands += [["JSON.STRAPPEND", key, "$.text", '"%s"' % ("y" * n)] for n in (1, 3000)]
        commands += [["JSON.ARRAPPEND", key, "$..m7", 1], ["JSON.DEL", key, "$..m8"]]
    for key in SETS:
        commands += [*add_vectors(key, range(VECTORS, VECTORS + 10)), ["VREM", key, 3]]
    return commands


def nearest(server):
    """Scores only: members with the same score may stand in any order."""
    return [server.command("VSIM", key, "ELE", 5, "WITHSCORES", "TRUTH")[1::2] for key in SETS]


def its_documents_and_vector_sets(program):
    """They open whole from its region, snapshot and log, and then change as they do there."""
    fill = [["JSON.SET", key, "$", json.dumps(value)] for key, value in DOCUMENTS.items()]
    fill += [words for key in SETS for words in add_vectors(key, range(VECTORS))]
    from_snapshot, from_log = Server(), Server(*LOGS)
    with Server(*LOGS, "--appendfsync", "always", program=program) as old, \
            Server(program=program) as in_place:
        write(old, fill + [["SAVE"]])
        shutil.copy(old.dir + "/dump.rdb", from_snapshot.dir)
        shutil.copytree(old.dir + "/appendonlydir", from_log.dir + "/appendonlydir")
        write(in_place, fill)
        in_place.kill_everything()
        in_place.program = harness.KVSTASH
        in_place.start()
        with from_snapshot, from_log:
            for commands in [], changes():
                write(old, commands)
                for new in in_place, from_snapshot, from_log:
                    write(new, commands)
                    assert_same(old, new)
                    assert nearest(old) == nearest(new)
                    new.check_region()


def as_replica(program):
    with Server() as new, Server(program=program) as old:
        replica_pair.follow(old, new)
        write(new, WRITES)
        replica_pair.wait_for_all(old, new)
        assert replica_pair.full_copies(new) == 1
        assert_same(new, old)
        old.command("REPLICAOF", "NO", "ONE")
        assert old.command("RESTORE", "copy", 0, new.command("DUMP", "s")) == "OK"
        replica_pair.follow(old, new)
        assert_same(new, old, {b"active-time"})


def main():
    program = released.program("5a9b743c")
    for case in its_log, its_t_digests, its_documents_and_vector_sets:
        harness.case(case, program)
    for case in its_log, its_documents_and_vector_sets:
        harness.case(case, released.program("e5f2332d"))
    harness.case(as_replica, released.previous())


harness.run(main)
