#!/usr/bin/python3
"""A lent link (replication/replica/loans.h) behaves as one that the replicator keeps: with odd
input, after the deaths of the owners, and without descriptors or memory. In most cases the test is
the replica, and stops the replicator so that the loan lasts."""
import contextlib
import os
import pathlib
import random
import re
import resource
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import counts  # noqa: E402
import harness  # noqa: E402
import loans  # noqa: E402
import workers  # noqa: E402

LOAN_INPUT_BYTES = 2048


@contextlib.contextmanager
def linked():
    """Without pings, so that each GETACK belongs to a write of the test."""
    with harness.Kvstash(*loans.PATIENT, "--repl-ping-replica-period", 3600) as server:
        link = loans.Link(server)
        with harness.settings({"write-quorum": 2}, server):
            yield loans.Primary(server, link), link
        link.hang_up()


def come_back(primary, link):
    link.answers = True
    link.come_back()
    primary.expect_reconnects(1)


def is_woken(pid):
    """Has an eventfd of its loop a count? An earlier wake-up may be pending, and saves the next."""
    infos = {p.name: p.read_text() for p in pathlib.Path(f"/proc/{pid}/fdinfo").iterdir()}
    watched = re.findall(r"^tfd: +(\d+)", "".join(infos.values()), re.M)
    return any(re.search(r"eventfd-count: +[1-9a-f]", infos[fd]) for fd in watched)


@contextlib.contextmanager
def unanswered(primary, link):
    """A write waits for its acknowledgement. The block ends when a worker has returned the link."""
    worker = primary.pid("worker0")
    with primary.loan_out() as replicator:
        link.answers, asked = False, link.asked
        primary.victim.send()
        harness.wait_for("the write", lambda: link.asked > asked and harness.is_in_wait(worker))
        yield
        harness.wait_for("the replicator is woken", lambda: is_woken(replicator), 30)


def an_acknowledgement_comes_in_two_parts(primary, link):
    for at in range(1, len(link.ack())):
        with unanswered(primary, link):
            ack = link.ack()
            link.c.send_raw(ack[:at])
        assert not primary.victim.has_reply(0.005), ack[:at]
        link.answers = True
        link.c.send_raw(ack[at:])
        primary.victim.confirm()
    primary.check()


def other_input_comes_with_an_acknowledgement(primary, link):
    old = link.ack()
    others = (b"\n", harness.encode("PING"), harness.encode("REPLCONF", "unknown", 1),
              b'REPLCONF "\\x41CK" 0\r\n', old * (LOAN_INPUT_BYTES // len(old) + 1) + b"\n",
              harness.encode("REPLCONF", "unknown", "x" * 2 * LOAN_INPUT_BYTES))
    for other in others:
        for shape in b"%(other)b%(ack)b", b"%(ack)b%(other)b%(ack)b":
            with unanswered(primary, link):
                link.answers = True
                harness.remarks.append("%.40r" % other)
                link.c.send_raw(shape % {b"other": other, b"ack": link.ack()})
            primary.victim.confirm()
    primary.check()


def bad_input_ends_the_link_and_confirms_nothing(primary, link):
    for bad, hangs_up in ((harness.encode("REPLCONF", "ACK", 1 << 50), False),
                          (b"*1\r\n!1\r\n", False), (link.ack()[:20], True), (b"", True)):
        with unanswered(primary, link):
            link.c.send_raw(bad)
            if hangs_up:
                link.hang_up()
        link.expect_end()
        assert not primary.victim.has_reply(0.05), bad
        come_back(primary, link)
        primary.victim.confirm()
    primary.check()


def the_persister_dies(primary, _):
    with primary.loan_out():
        os.kill(primary.pid("persister"), signal.SIGKILL)
        primary.victim.send()
    primary.victim.confirm()
    primary.check()
    with primary.loan_out():
        primary.check()


def the_link_ends_with_the_replicator(primary, link):
    """No client writes meanwhile. Workers may die at the same moment."""
    for others in (), ("worker0",), ("worker0", "worker1"), ("persister",):
        with primary.loan_out() as replicator:
            for pid in [replicator, *map(primary.pid, others)]:
                os.kill(pid, signal.SIGKILL)
        link.expect_end()
        come_back(primary, link)
        primary.victim.write()
        primary.check()


def the_link_ends_although_a_stopped_worker_has_it(primary, link):
    for stopped in ("worker0",), ("worker0", "worker1"):
        pids = list(map(primary.pid, stopped))
        with primary.loan_out() as replicator:
            for pid in pids:
                harness.stop_at_rest(pid)
            os.kill(replicator, signal.SIGKILL)
        link.expect_end()
        for pid in pids[1:]:
            os.kill(pid, signal.SIGCONT)
        come_back(primary, link)
        primary.other.write()
        os.kill(pids[0], signal.SIGCONT)
        primary.victim.write()
        primary.check()


def the_replicator_dies_as_it_lends(primary, link):
    def ends_in_a_write():
        primary.victim.send()
        harness.wait_for("the reply", lambda: primary.victim.has_reply(0.01) or link.has_ended, 10)
        if has_ended := link.has_ended:
            link.expect_end()
            come_back(primary, link)
        primary.victim.confirm()
        return has_ended

    for point in range(1, 16) if primary.has_crash_points() else ():
        assert primary.server.command("DEBUG", "CRASH-POINT", point, "REPLICATOR") == "OK"
        harness.wait_for("its death", ends_in_a_write, 30)
        primary.check()


@contextlib.contextmanager
def no_more_descriptors(primary):
    """The master shares its table with the workers."""
    def count():
        pids = primary.server.process.pid, *map(primary.pid, ("worker0", "replicator", "persister"))
        return [len(os.listdir("/proc/%d/fd" % pid)) for pid in pids]

    def are_as_few():
        harness.remarks.append("%s descriptors, after %s" % (now := count(), before))
        return all(a <= b for a, b in zip(now, before))

    with primary.loan_out():
        before = count()
    yield
    with primary.loan_out():
        harness.wait_for("as few descriptors as before", are_as_few, 10)
    primary.check()


def reconnects_leave_no_descriptor(primary, link):
    with no_more_descriptors(primary):
        for _ in range(40):
            with primary.loan_out():
                if random.random() < 0.25:
                    os.kill(primary.pid(random.choice(("worker0", "worker1"))), signal.SIGKILL)
            if random.random() < 0.5:
                link.hang_up()
            else:
                assert primary.other.c.command("CLIENT", "KILL", "TYPE", "replica") == 1
                link.expect_end()
            come_back(primary, link)


def a_death_with_a_new_copy_leaves_the_link(primary, link):
    """The worker has received the descriptor, and has not recorded it yet. That point follows
    those of the commit and the feed."""
    def dies_there(point):
        link.hang_up()
        come_back(primary, link)
        for _ in range(3):  # so that the replicator lends the new link
            primary.other.write()
        if not (pid := primary.stop_at(point, warms_up=False)):
            return False
        is_there = loans.crash_point_of(pid).function == loans.UNLOCKED
        loans.send_signal(pid, signal.SIGKILL if is_there else signal.SIGCONT)
        primary.victim.confirm()
        return is_there

    if primary.has_crash_points():
        assert any(map(dies_there, list(range(60, 130)) * 5)), "it has never stopped there"
        with primary.loan_out():
            primary.check()


def a_worker_has_no_free_descriptor(primary, link):
    """It cannot take the new link's socket. The replicator then works, and nobody spins."""
    worker, replicator = primary.pid("worker0"), primary.pid("replicator")
    link.hang_up()
    come_back(primary, link)
    # The worker that got PSYNC renews its epoll at the link's next input, which needs a descriptor.
    harness.stop_at_rest(replicator)
    link.c.send_raw(link.ack())
    assert [primary.victim.c.command("PING") for _ in range(2)] == ["PONG"] * 2
    os.kill(replicator, signal.SIGCONT)
    limits = resource.prlimit(worker, resource.RLIMIT_NOFILE)
    resource.prlimit(worker, resource.RLIMIT_NOFILE, (3, limits[1]))
    before = counts.wakeups(replicator)
    for _ in range(100):
        primary.victim.write()
        primary.other.write()
    assert counts.wakeups(replicator) - before > 50
    link.answers, asked = False, link.asked
    primary.victim.send()
    harness.wait_for("the write", lambda: link.asked > asked)
    before = counts.wakeups(replicator), harness.busy_s([worker, replicator])
    time.sleep(0.5)
    spent = counts.wakeups(replicator) - before[0], harness.busy_s([worker, replicator]) - before[1]
    assert spent[0] < 200 and spent[1] < 0.1, spent
    link.answers = True
    link.c.send_raw(link.ack())
    primary.victim.confirm()
    resource.prlimit(worker, resource.RLIMIT_NOFILE, limits)
    with primary.loan_out():
        primary.check()


def the_region_is_full():
    """A worker finds no span for the stream, and leaves the write to the persister."""
    with loans.pair(*harness.WHOLE_REGION, "--repl-backlog-size", "1gb",
                    region_size=48 << 20) as primary:
        c, stored, refusals = primary.other.c, [], 0
        for n in range(20000):
            reply = c.command("SET", n, "v" * random.randrange(40000))
            if reply == "OK":
                stored.append(n)
                assert primary.replica.command("EXISTS", n) == 1
                continue
            assert reply.text.startswith("OOM"), reply
            refusals += 1
            assert c.command("DEL", *(stored.pop(random.randrange(len(stored))) for _ in "ab")) == 2
            if refusals == 100:
                break
        assert refusals == 100 and c.command("DEL", *stored) == len(stored)
        with primary.loan_out():
            primary.check()


def the_copies_leave_room_for_all_clients(at_first):
    """The limit of open files decides maxclients, from the start or after the workers have got
    copies of four links."""
    server = harness.Kvstash(*loans.PATIENT, workers=16)
    arguments = server.arguments
    server.arguments = lambda: ["sh", "-c", 'ulimit -n 900 && exec "$@"', "sh"] + arguments()
    with server, contextlib.ExitStack() as stack:
        links = [loans.Link(server) for _ in range(4)]
        clients = server.connect_all()
        first = clients[0]
        most = int(first.command("CONFIG", "GET", "maxclients")[1])
        assert first.command("CONFIG", "SET", "maxclients", at_first or most) == "OK"
        for c in clients:
            assert c.pipeline([("SET", "a", 1), ("WAIT", 4, 0)] * 5) == ["OK", 4] * 5
        assert first.command("CONFIG", "SET", "maxclients", most) == "OK"
        for c in clients:
            assert c.pipeline([("SET", "a", 1), ("WAIT", 4, 0)] * 2) == ["OK", 4] * 2
        clients += [server.connect() for _ in range(most - len(clients) - len(links) - 2)]
        for c in clients:
            stack.callback(c.close)
        os.kill(workers.of(first, 0)[0], signal.SIGKILL)
        assert all(c.command("PING") == "PONG" for c in clients)
        for link in links:
            link.hang_up()


def main():
    if not loans.COUNTS_CALLS:
        raise harness.Skip("the kernel does not count system calls")
    with linked() as both:
        for case in (an_acknowledgement_comes_in_two_parts,
                     other_input_comes_with_an_acknowledgement,
                     bad_input_ends_the_link_and_confirms_nothing, the_persister_dies,
                     the_link_ends_with_the_replicator,
                     the_link_ends_although_a_stopped_worker_has_it,
                     the_replicator_dies_as_it_lends, reconnects_leave_no_descriptor,
                     a_death_with_a_new_copy_leaves_the_link, a_worker_has_no_free_descriptor):
            harness.case(case, *both)
    harness.case(the_region_is_full)
    for at_first in None, 100:
        harness.case(the_copies_leave_room_for_all_clients, at_first)


harness.run(main)
