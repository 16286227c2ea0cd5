#!/usr/bin/python3
"""A worker dies at each store between a blocking request and the client's wait, while another
worker serves the client. The client gets one element, and the request has run once."""
import itertools
import os
import select
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

harness.KVSTASH = os.path.join(  # only a build for tests can die where it is told
    harness.TOP, os.environ.get("KVSTASH_CHECK", "build-check"), "kvstash"
)
LOCKED_S = 0.02  # a push that has no reply by then waits for a lock of the stopped worker
# The request, its reply, and whether the manual allows a disconnection after it was served.
# BLMOVE tests `announce` in waiting.c: without it, the successor runs a served request again, and
# the client gets "b". BLPOP cannot show that, because the successor first puts its element back.
REQUESTS = [
    (["BLPOP", "queue", 0], [b"queue", b"a"], False),
    (["BLMOVE", "queue", "moved", "LEFT", "RIGHT", 0], b"a", True),
]


def pid_of_first_worker(connection):
    text = connection.command("INFO", "processes").decode()
    return int(text.split("\nworker", 1)[1].split("pid=")[1].split(",")[0])


def is_blocked(connection):
    return b"\nblocked_clients:1\r" in connection.command("INFO", "clients")


def dies_at(server, point, request, reply, may_close):
    """Returns False if the client waited before its worker reached that store."""
    client, writer = server.connect_all()
    pid = pid_of_first_worker(writer)
    writer.command("DEL", "queue", "moved")
    arm = harness.encode("DEBUG", "CRASH-POINT", point, "STOP")
    client.send_raw(arm + harness.encode(*request))
    harness.wait_for("a stop", lambda: harness.state_of(pid) == "T" or is_blocked(writer))
    stopped = harness.state_of(pid) == "T"
    harness.suspend(pid)
    writer.send("RPUSH", "queue", "a", "b")
    select.select([writer.sock], [], [], LOCKED_S)
    os.kill(pid, signal.SIGKILL)
    assert writer.read() == 2
    try:
        assert client.read() == "OK"
        assert client.read() == reply, point
    except (EOFError, ConnectionError):
        assert may_close, "the client was disconnected at store %d" % point
    assert writer.command("LRANGE", "queue", 0, -1) == [b"b"], point
    client.close()
    writer.close()
    return stopped


def main():
    with harness.Kvstash(workers=2) as server:
        if isinstance(server.command("DEBUG", "CRASH-POINT", 0), harness.Error):
            raise harness.Skip("%s has no DEBUG CRASH-POINT" % harness.KVSTASH)
        if "does not let processes share" in server.read_log():
            raise harness.Skip("here connections end with their worker: the log says why")
        for case in REQUESTS:
            stores = next(p for p in itertools.count(1) if not dies_at(server, p, *case))
            print("%d deaths in %s" % (stores, case[0][0]))
            assert stores > 10


harness.run(main)
