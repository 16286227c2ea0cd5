#!/usr/bin/python3
"""KVTEST_SEED decides what tests and checking builds draw, but servers keep ids of their own."""
import ast
import os
import random
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402


def print_draws():
    """Of a server, of its next start on the same region, and of one on a new region."""
    draws, ids = [], []
    with harness.Kvstash(workers=1, region_size=128 << 20) as server:
        for end in server.kill_everything, server.stop, None:
            with server.connect() as c:
                c.pipeline([("DEBUG", "POPULATE", 30), ("SADD", "s", *range(100))])
                draws.append([c.command("KEYS", "*"), c.command("SRANDMEMBER", "s", -20)])
            ids.append(server.info()["run_id"])
            if end:
                end()
                server.start()
    print((random.random(), draws, ids))


def draws_with(seed):
    environment = dict(os.environ, KVTEST_SEED=str(seed))
    text = subprocess.check_output([sys.argv[0], "draw"], env=environment, text=True)
    return ast.literal_eval(text)


def main():
    if sys.argv[1:]:
        return print_draws()
    with harness.Kvstash() as server:
        if server.command("DEBUG", "CRASH-POINT", 0) != "OK":
            raise harness.Skip("only checking builds take a seed")
    (number, draws, ids), again, other = draws_with(7), draws_with(7), draws_with(8)
    assert (number, draws) == again[:2]
    assert number != other[0] and all(a != b for a, b in zip(draws[0], other[1][0]))
    assert draws[0][1] != draws[1][1] != draws[2][1] and draws[0][0] != draws[2][0]
    assert len({*ids, *again[2]}) == 6, (ids, again[2])


harness.run(main)
