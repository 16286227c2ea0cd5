#!/usr/bin/python3
"""Clients that are late to read their replies, or never do; these hold up nobody.
test_pipelines.py has larger pipelines, and more kinds of servers."""
import contextlib
import os
import signal
import socket
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import pipelines  # noqa: E402
import workers  # noqa: E402
from harness import encode  # noqa: E402

MB = 1 << 20
LARGE = b"x" * MB
LONG = 10000  # elements, from which on a command goes to an offload worker


@contextlib.contextmanager
def stopped(server, process):
    pid = int(server.info("processes")[process].split("pid=")[1].split(",")[0])
    harness.suspend(pid)
    try:
        harness.wait_for("it stands still", lambda: harness.state_of(pid) == "T")
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def wait_blocked(server, clients):
    harness.wait_for("%d blocked clients" % clients,
                     lambda: server.info("clients")["blocked_clients"] == str(clients))


def unread_replies_do_not_slow_a_pipeline(server):
    for kind, client in zip(pipelines.KINDS, pipelines.CLIENTS):
        pipelines.run(server, server.connect, client, pipelines.make(kind, pipelines.UNITS))


def unread_replies_do_not_slow_long_commands(server):
    """Such a client cannot move to an offload worker. The server must wait for that only once."""
    commands = 100
    assert server.command("RPUSH", "long", *["e"] * LONG) == LONG
    requests = encode("GET", "large") * 16 + encode("LRANGE", "long", 0, -1) * commands
    replies = pipelines.bulk(LARGE) * 16 + (b"*%d\r\n" % LONG + b"$1\r\ne\r\n" * LONG) * commands
    before = pipelines.work_so_far(server)
    with server.connect() as c:
        pipelines.send_and_see_it_run(server, c, requests)
        turns = pipelines.work_so_far(server).turns - before.turns
        pipelines.expect(c, replies)
    assert turns < 30 * commands, "%d turns; a parked command has one each millisecond" % turns


def a_pipeline_runs_in_batches_in_an_offload_worker(server):
    """The client stays there, because it does not read the long command's reply."""
    long, units = ("LRANGE", "wide", 0, -1), pipelines.UNITS
    assert server.command("RPUSH", "wide", *[b"e" * 1000] * LONG) == LONG
    workers.have_offload_worker(server, 1, *long)
    requests, replies = pipelines.make(pipelines.transactions, units)
    before = pipelines.work_so_far(server)
    with server.connect() as c:
        c.send_raw(encode(*long) + requests)
        assert ",clients=1" in server.info("processes")["worker1"]
        assert len(c.read()) == LONG
        pipelines.expect(c, replies[len(c.have):])
    assert pipelines.work_so_far(server).turns - before.turns < units


def a_half_closed_client_outlives_its_worker(server):
    """Its replies fit into the memory that a successor finds."""
    with server.connect() as c, server.connect() as asker:
        c.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, pipelines.CHUNK)
        number, value, gets = c.command("CLIENT", "ID"), b"v" * (MB // 8), 0
        asker.command("SET", "k", value)
        while b" omem=0 " in asker.command("CLIENT", "LIST", "ID", number):
            pipelines.send_and_see_it_run(server, c, encode("GET", "k") * 4)
            gets += 4
        pipelines.half_close(c)
        pipelines.let_server_look(server)
        workers.end(asker, 0)
        pipelines.let_server_look(server)
        pipelines.expect(c, pipelines.bulk(value) * gets)
        assert c.read_to_end() == b""


def a_half_closed_client_gets_the_replies_before_its_blocked_pop(server):
    """It counts as gone, so the pop takes nothing."""
    for behind in b"", encode("PING"):
        with server.connect() as c:
            c.send_raw(encode("GET", "large") * 16 + encode("BLPOP", "queue", 0) + behind)
            wait_blocked(server, 1)
            pipelines.half_close(c)
            pipelines.let_server_look(server)
            assert server.command("RPUSH", "queue", "job") == 1
            pipelines.expect(c, pipelines.bulk(LARGE) * 16)
            assert c.read_to_end() == b""
        assert server.command("LPOP", "queue") == b"job"


def a_half_closed_client_may_leave_without_its_replies(server):
    with server.connect() as asker:
        for last in b"", encode("BLPOP", "queue", 0):
            with server.connect() as c:
                pipelines.send_and_see_it_run(server, c, encode("GET", "large") * 16)
                c.send_raw(last)
                pipelines.half_close(c)
                pipelines.let_server_look(server)
            server.wait_alone(asker)


def others_go_before_a_client_that_does_not_read(server):
    """Both requests arrive while the worker stands still, so only its turns decide the order."""
    requests = (encode("GET", "large") + encode("INCR", "made")) * 32
    with server.connect() as c, server.connect() as other:
        for unread in 0, 32, 64:
            with stopped(server, "worker0"):
                c.send_raw(requests)
                other.send("INCRBY", "made", 0)
            assert other.read() - unread < 12
            harness.wait_for("the rest", lambda: other.command("INCRBY", "made", 0) == unread + 32)


def a_client_that_never_reads_is_closed_at_the_limit(server):
    with harness.settings({"maxmemory-clients": "32mb"}, server), server.connect() as other:
        for request in ("GET", "large"), ("EVAL", "return redis.call('GET', 'large')", 0):
            with server.connect() as c:
                other.command("DEL", "made")
                c.send_raw((encode(*request) + encode("INCR", "made")) * 500)
                server.wait_alone(other)
            assert int(other.command("GET", "made")) < 50


def no_earlier_reply_is_taken_for_a_pop(server):
    """The server puts back what it has popped for a client that leaves while the reply waits for
    the disk. It must not look for those elements in another reply."""
    assert server.command("RPUSH", "pair", "victim", "intruder") == 2
    for earlier in ("SET", "k", 1), ("LRANGE", "pair", 0, -1):
        with server.connect() as c, server.connect() as writer, server.connect() as asker:
            with stopped(server, "persister"):
                writer.send("LSET", "pair", 0, "victim")
                harness.wait_for("its run", lambda: b"cmd=lset" in asker.command("CLIENT", "LIST"))
                c.send_raw(encode(*earlier) + encode("BLPOP", "queue", 0))
                wait_blocked(server, 1)
                with server.connect() as pusher:
                    pusher.send("RPUSH", "queue", "job")
                    wait_blocked(server, 0)
                c.close()
            assert writer.read() == "OK"
            server.wait_alone(asker, writer)
            assert asker.command("EXISTS", "victim") == 0
            assert workers.of(asker, 0)[1] == 0


def main():
    with harness.Kvstash(workers=1) as server:
        assert server.command("SET", "large", LARGE) == "OK"
        for case in (unread_replies_do_not_slow_a_pipeline,
                     unread_replies_do_not_slow_long_commands,
                     a_pipeline_runs_in_batches_in_an_offload_worker,
                     a_half_closed_client_outlives_its_worker,
                     a_half_closed_client_gets_the_replies_before_its_blocked_pop,
                     a_half_closed_client_may_leave_without_its_replies,
                     others_go_before_a_client_that_does_not_read,
                     a_client_that_never_reads_is_closed_at_the_limit):
            if case.__name__ in sys.argv or not sys.argv[1:]:
                harness.case(case, server)
    with harness.Kvstash("--appendonly", "yes", "--appendfsync", "always", workers=1) as server:
        harness.case(no_earlier_reply_is_taken_for_a_pop, server)


harness.run(main)
