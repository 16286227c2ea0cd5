#!/usr/bin/python3
"""test_wakeups.py - a confirmed write wakes neither the persister nor the replicator, and no reply
waits for a timer of theirs. If workers cannot borrow the links, each write wakes the replicator.
The test counts wake-ups and system calls, so a busy machine does not fail it."""
import contextlib
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import counts  # noqa: E402
import harness  # noqa: E402
import replica_group  # noqa: E402
import replica_pair as pair  # noqa: E402
import replica_tls  # noqa: E402

WRITES = 400
INCR = "INCR", "n"
CRON_S = 0.1  # the period of a worker's only timer


def count(server, client, *requests):
    """{process: (how often it has slept, how often it has called write(2))}, for each write. A
    process uses that call to wake another one."""
    def read():
        return {name: (counts.wakeups(pid), counts.field(pid, "io", "syscw"))
                for name, pid in pids.items()}

    pids = pair.pids(server)
    pids["worker"] = pids["worker%d" % harness.Kvstash.worker_of(server, client)]
    before, began = read(), time.monotonic()
    for _ in range(WRITES):
        client.pipeline(requests)
    ticks, after = (time.monotonic() - began) / CRON_S, read()
    assert int(client.command("GETDEL", "n")) == WRITES and ticks < WRITES / 2, ticks
    return {name: [(a - b) / WRITES for a, b in zip(after[name], before[name])]
            for name in ("worker", "persister", "replicator")}


def expect_worker_alone(*arguments):
    """A timer that released the replies would count as a wake-up of its process."""
    found = count(*arguments)
    assert found["worker"][1] < 0.25, found
    assert found["persister"][0] < 0.5 and found["replicator"][0] < 0.5, found


def expect_replicator(*arguments):
    """The worker wakes it to send, and it wakes the worker for the acknowledgement."""
    found = count(*arguments)
    assert found["worker"][1] >= 0.5 and found["replicator"][1] >= 0.5, found
    assert found["persister"][0] < 0.5, found


def in_each_way(primary, expect):
    with primary.connect() as c:
        expect(primary, c, INCR, ("WAIT", 1, 0))
        assert c.command("CLIENT", "WRITE-QUORUM", 2) == "OK"
        expect(primary, c, INCR)
    with harness.settings({"write-quorum": 2}, primary), primary.connect() as c:
        expect(primary, c, INCR)


def with_one_replica_and_with_five():
    with contextlib.ExitStack() as stack:
        primary = stack.enter_context(harness.Kvstash())
        for more, expect in (1, expect_worker_alone), (4, expect_replicator):
            for _ in range(more):
                pair.follow(stack.enter_context(harness.Kvstash(workers=1)), primary)
            in_each_way(primary, expect)


def with_clients_on_eight_workers():
    """They write in turn. An acknowledgement must not wake the workers that have written before."""
    with harness.Kvstash(workers=8) as primary, harness.Kvstash(workers=1) as replica:
        pair.follow(replica, primary)
        with harness.settings({"write-quorum": 2}, primary):
            clients, pids = primary.connect_all(), pair.pids(primary).values()
            before, began = sum(map(counts.wakeups, pids)), time.monotonic()
            for n in range(WRITES):
                assert clients[n % len(clients)].command(*INCR) == n + 1
            ticks = len(pids) * (time.monotonic() - began) / CRON_S
            each = (sum(map(counts.wakeups, pids)) - before - ticks) / WRITES
        print("%.2f wake-ups for a write" % each)
        assert each < 3.5, each


def in_a_voting_group():
    with contextlib.ExitStack() as stack:
        group = replica_group.make_group(3)
        for member in group:
            stack.callback(member.end)
        with group[0].connect() as c:
            expect_worker_alone(group[0], c, INCR)


def over_tls():
    with replica_tls.Servers() as servers:
        primary = servers.kvstash()
        replica_tls.follow(servers.kvstash(), primary)
        in_each_way(primary, expect_replicator)
        servers.part()


def main():
    if not os.path.exists("/proc/self/io"):
        raise harness.Skip("the kernel does not count system calls")
    for case in (with_one_replica_and_with_five, with_clients_on_eight_workers, in_a_voting_group,
                 over_tls):
        harness.case(case)


harness.run(main)
