#!/usr/bin/python3
"""/ready waits for the indexes that come with a start, a restore or a full sync. It waits for no
index that a client makes, and not for a build that stands still."""
import contextlib
import os
import random
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import exporting  # noqa: E402
import harness  # noqa: E402
import replica_pair  # noqa: E402
from searching import count, info, play, stop_indexer, wait_indexer  # noqa: E402

DOCUMENTS = 6000  # more than FT.CREATE indexes by itself
CREATE = "FT.CREATE i PREFIX 1 d: SCHEMA t TEXT"
STALLED = "/ready no longer waits"


class Server(exporting.Exporting):
    def is_ready(self):
        with contextlib.suppress(ConnectionError):  # the exporter is starting
            return self.ask("/ready")[0] == 200
        return False

    def wait_ready(self):
        harness.wait_for("/ready", self.is_ready)


def fill(server):
    texts = (" ".join("w%d" % random.randrange(9000) for _ in range(20)) for _ in range(DOCUMENTS))
    with server.connect() as c:
        c.pipeline([["HSET", "d:%d" % i, "t", text] for i, text in enumerate(texts)])


def assert_ready_means_answers(server):
    """A query in a transaction does not wait for its index."""
    server.wait_ready()
    with server.connect() as c:
        assert play(c, "MULTI", "FT.SEARCH i * LIMIT 0 0 TIMEOUT 0", "EXEC") == [[DOCUMENTS]]
    assert STALLED not in server.read_log()


def assert_waits(server):
    status, _, why = server.ask("/ready")
    assert status == 503 and "building the search indexes" in why, why
    assert server.ask("/health")[0] == 200


@contextlib.contextmanager
def without_indexer(server):
    pid = stop_indexer(server)
    try:
        yield pid
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGCONT)


def clients_indexes(server):
    """Neither the first index nor a later one, nor a new field, takes the server out of service."""
    fill(server)
    server.wait_ready()
    with server.connect() as c:
        play(c, CREATE)
        assert server.is_ready() and count(c, "i") == DOCUMENTS
        with without_indexer(server):
            play(c, "FT.CREATE later SCHEMA t TAG", "FT.ALTER i SCHEMA ADD n NUMERIC")
            assert info(c, "later")["indexing"] == 1 and server.is_ready()
        play(c, "FT.DROPINDEX later", "SAVE")


def starts(server):
    """From a snapshot, from a backup, and with a region whose indexes may be half built."""
    server.stop()
    server.start()
    assert_ready_means_answers(server)
    with Server("--restore-from", server.dir + "/dump.rdb") as restored:
        assert_ready_means_answers(restored)
    with without_indexer(server):
        assert server.command("DEBUG", "RELOAD") == "OK"
        server.kill_everything()
    server.start()
    assert_ready_means_answers(server)


def full_sync(primary):
    """The indexer dies while the replica waits for it, and its successor ends the wait."""
    with Server() as replica:
        assert replica.command("FT.CREATE", "own", "SCHEMA", "t", "TEXT") == "OK"
        replica.wait_ready()
        with without_indexer(replica) as pid:
            replica_pair.follow(replica, primary)
            assert_waits(replica)
            os.kill(pid, signal.SIGKILL)
        assert_ready_means_answers(replica)


def dropped_indexes(server):
    """An operator who drops the indexes need not wait for them, or for those that he makes next."""
    with without_indexer(server), server.connect() as c:
        play(c, "DEBUG RELOAD")
        assert_waits(server)
        play(c, "FT.DROPINDEX i")
        assert server.is_ready()
        play(c, CREATE)
        assert server.is_ready()


def stalled_build(server):
    wait_indexer(server)
    with without_indexer(server):
        assert server.command("DEBUG", "RELOAD") == "OK"
        assert_waits(server)
        server.wait_ready()
        server.expect_logged(STALLED)
    assert server.is_ready() and count(server, "i") == DOCUMENTS


def main():
    with Server() as server:
        for case in clients_indexes, starts, full_sync, dropped_indexes, stalled_build:
            harness.case(case, server)


harness.run(main)
