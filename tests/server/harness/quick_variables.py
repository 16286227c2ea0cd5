#!/usr/bin/python3
"""A checking build moves clients at random if KVTEST_MOVES says so. A release build knows no
variable of the tests, so tests run what users run."""
import glob
import os
import re
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

VARIABLE = re.compile(rb"KVTEST_[A-Z]+|KVSTASH_TEST_[A-Z]+|KVSTASH_RACES")
MOVES = 20


def clients_move(server):
    with server.connect() as c:
        for move in range(MOVES):
            harness.wait_for("a move", lambda: server.worker_of(c) == move % 2)
        assert b" lib-name=harness " in c.command("CLIENT", "INFO")


def no_program_names_a_variable():
    for path in glob.glob(glob.escape(harness.KVSTASH) + "*"):
        if os.path.isfile(path) and os.access(path, os.X_OK):
            with open(path, "rb") as f:
                assert not (found := VARIABLE.findall(f.read())), (path, found)


def main():
    os.environ["KVTEST_MOVES"] = "2"
    with harness.Kvstash("--redis-version", "7.4.7") as server:
        if server.command("DEBUG", "CRASH-POINT", 0) == "OK":
            clients_move(server)
        else:
            no_program_names_a_variable()


harness.run(main)
