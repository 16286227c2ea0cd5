#!/usr/bin/python3
"""The examples of docs/change-stream.md give the replies that it shows, and its consumer archives
each expired cart once, though it is killed and carts expire while it is away."""
import contextlib
import json
import os
import re
import sqlite3
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import examples  # noqa: E402
import harness  # noqa: E402

ROUNDS, CARTS = 3, 100


def archived(server):
    with contextlib.closing(sqlite3.connect(os.path.join(server.dir, "carts.db"))) as db:
        try:
            return db.execute("SELECT name, items FROM carts").fetchall()
        except sqlite3.OperationalError:  # the consumer has not created the table yet
            return []


def archive(server, program, carts):
    """Runs the consumer until it has archived so many."""
    with subprocess.Popen([sys.executable, "-c", program, str(server.port)], cwd=server.dir,
                          stdout=subprocess.PIPE) as consumer:
        try:
            harness.wait_for("%d carts" % carts,
                             lambda: consumer.poll() is not None or len(archived(server)) >= carts)
            assert consumer.poll() is None, "the consumer has ended"
        finally:
            consumer.kill()
        assert consumer.stdout.read() == b""


def main():
    page = examples.read("change-stream.md")
    program = re.search(r"```python\n(.*?)```", page, re.S)[1]
    with harness.Kvstash() as server, server.connect() as c:
        examples.run(c, page, 4)
        expected = {"cart:7": {"tea": "2", "cups": "6"}}
        for turn in range(ROUNDS):
            for i in range(CARTS):
                name = "cart:%d:%d" % (turn, i)
                expected[name] = {"tea": str(i)}
                c.pipeline([("HSET", name, "tea", i), ("PEXPIRE", name, 1 + i)])
            archive(server, program, len(expected) - CARTS // 2)
        archive(server, program, len(expected))
        rows = archived(server)
        assert len(rows) == len(expected)
        assert {name: json.loads(items) for name, items in rows} == expected


harness.run(main)
