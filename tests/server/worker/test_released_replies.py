#!/usr/bin/python3
"""Replies that one acknowledgement releases leave with few system calls, and each client goes on
with what it has sent meanwhile."""
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import counts  # noqa: E402
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402
import workers  # noqa: E402

CLIENTS = 300  # more than one call takes


def hold_writes(primary, replica):
    """Returns the clients, and the function that lets the replica acknowledge their writes."""
    clients = [primary.connect() for _ in range(CLIENTS)]
    assert {c.command("CLIENT", "WRITE-QUORUM", 2) for c in clients} == {"OK"}
    assert primary.command("FLUSHALL") == "OK"
    replicator = pair.replicator(replica)
    harness.stop_at_rest(replicator)
    for number, c in enumerate(clients):
        c.send("INCRBY", number, number)
    harness.wait_for("all writes", lambda: primary.command("DBSIZE") == CLIENTS)
    assert not any(map(workers.has_answer, clients))
    return clients, lambda: os.kill(replicator, signal.SIGCONT)


def they_leave_together(primary, replica):
    if primary.info()["io_uring_active"] not in ("1", "yes"):
        print("skipped: the kernel refuses io_uring")
        return
    clients, release = hold_writes(primary, replica)
    calls = counts.sending_calls(workers.of(primary, 0)[0], release,
                                 lambda: all(map(workers.has_answer, clients)))
    print("%d system calls for %d replies" % (calls, CLIENTS))
    assert 0 < calls < CLIENTS / 4
    for number, c in enumerate(clients):
        assert c.read() == number
        c.close()


def clients_go_on_beside_those_that_have_gone(primary, replica):
    clients, release = hold_writes(primary, replica)
    for number, c in enumerate(clients):
        if number % 3 == 0:
            c.close()
        else:
            c.send(*(("INCR", number) if number % 3 == 1 else ("QUIT",)))
    release()
    for number, c in enumerate(clients):
        if number % 3 > 0:
            assert [c.read(), c.read()] == [number, number + 1 if number % 3 == 1 else "OK"]
            c.close()


def main():
    with harness.Kvstash(workers=1) as primary, harness.Kvstash() as replica:
        pair.follow(replica, primary)
        for case in they_leave_together, clients_go_on_beside_those_that_have_gone:
            harness.case(case, primary, replica)


harness.run(main)
