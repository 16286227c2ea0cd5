#!/usr/bin/python3
"""A replica with save points saves after its primary's FLUSHALL, but its stream does not wait for
that. The first base of an append-only file holds the save up here."""
import contextlib
import os
import pathlib
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402

KEYS = 1000
SLOW = {"rdb-key-save-delay": 1000000}


@contextlib.contextmanager
def unable_to_save(primary, replica):
    words = [word for n in range(KEYS) for word in ("flushed:%d" % n, n)]
    assert primary.command("MSET", *words) == "OK"
    pair.catch_up(replica, primary)
    harness.wait_for("a snapshot", lambda: replica.command("SAVE") == "OK")
    with harness.settings(SLOW, replica):
        assert replica.command("CONFIG", "SET", "appendonly", "yes") == "OK"
        harness.wait_for("the base", lambda: replica.info()["current_save_keys_total"] != "0")
        yield


def the_stream_goes_on(primary, replica, *flush):
    with unable_to_save(primary, replica), primary.connect() as c:
        c.pipeline([*flush, ("SET", "new", 1)])
        assert c.command("WAIT", 1, 20000) == 1
        assert replica.command("KEYS", "*") == [b"new"]
    snapshot = pathlib.Path(replica.dir, "dump.rdb")
    harness.wait_for("its save", lambda: b"flushed:" not in snapshot.read_bytes())


def a_later_flush_is_not_skipped(primary, replica):
    """The replica is promoted before it has saved."""
    with unable_to_save(primary, replica):
        assert primary.command("FLUSHALL") == "OK"
        harness.wait_for("the flush", lambda: replica.command("DBSIZE") == 0)
        assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
    assert primary.command("SET", "old", 1) == "OK"
    pair.catch_up(replica, primary)
    assert primary.command("FLUSHALL") == "OK" == primary.command("SET", "new", 1)
    harness.wait_for("the last write", lambda: replica.command("EXISTS", "new") == 1)
    assert replica.command("KEYS", "*") == [b"new"]


def main():
    transaction = ("MULTI",), ("FLUSHALL",), ("SET", "new", 0), ("EXEC",)
    for case, *more in ((a_later_flush_is_not_skipped,), (the_stream_goes_on, ("FLUSHALL",)),
                        (the_stream_goes_on, *transaction)):
        replica = harness.Kvstash("--save", "3600 1", saves=True)
        with harness.Kvstash() as primary, replica:
            harness.case(case, primary, replica, *more)


harness.run(main)
