#!/usr/bin/python3
"""The disk gets full when a rewrite has written its base. The server deletes that file, so that the
append-only file has room again."""
import errno
import glob
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from aof_server import ON, Tapped, loads_alone, rewritten, written  # noqa: E402

KEYS = 20


def bases(server):
    return glob.glob(server.dir + "/appendonlydir/*.base.rdb")


def has_failed(server):
    return server.info("persistence")["aof_last_bgrewrite_status"] == "err"


def base_is_deleted(call, files, after_switch):
    with Tapped(*ON) as server, server.connect() as c:
        assert c.pipeline([("SET", key, 1) for key in range(KEYS)]) == ["OK"] * KEYS
        c.command("BGREWRITEAOF")
        harness.wait_for("the first base", lambda: bases(server) and rewritten(server))
        former = bases(server)
        assert c.command("CONFIG", "SET", "rdb-key-save-delay", 150000) == "OK"
        if after_switch:
            c.command("BGREWRITEAOF")
            harness.wait_for("the next increment", lambda: increments(server) == 2)
        server.tap.arm([call], error=errno.ENOSPC, match="appendonlydir/" + files)
        c.pipeline([("SET", 0, 1)] + ([] if after_switch else [("BGREWRITEAOF",)]))
        harness.wait_for("the failure", lambda: has_failed(server), 30)
        harness.wait_for("the deletion", lambda: bases(server) == former, 30)
        server.tap.disarm()
        harness.wait_for("a write", lambda: c.command("SET", "last", 1) == "OK")
        harness.wait_for("the log", lambda: written(server))
        loads_alone(server, lambda copy: copy.command("DBSIZE") == KEYS + 1)


def increments(server):
    with open(server.dir + "/appendonlydir/appendonly.aof.manifest", encoding="ascii") as f:
        return f.read().count("type i")


def main():
    harness.case(base_is_deleted, "write", "*manifest", True)
    harness.case(base_is_deleted, "write", "*.aof.[m0-9][a.][ni]*", True)  # increments too
    harness.case(base_is_deleted, "sync", "*incr*", True)
    harness.case(base_is_deleted, "write", "*incr*", False)


harness.run(main)
