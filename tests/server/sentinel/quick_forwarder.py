#!/usr/bin/python3
"""quick_forwarder.py - the process behind leader-port grows with its server, hands its clients to
its successor, and ends when it is no longer needed."""
import contextlib
import os
import resource
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from cluster_nodes import process_of  # noqa: E402
from own_sentinels import forwarders_of, single, write  # noqa: E402


def forwarder(pod, other_than=None):
    found = []

    def is_alone():
        found[:] = forwarders_of(pod.leader_port)
        return len(found) == 1 and found != [other_than]

    harness.wait_for("one forwarder", is_alone)
    return found[0]


def watched_sockets(pid):
    """How many descriptors each of its loops watches."""
    counts = []
    for fd in os.listdir("/proc/%d/fdinfo" % pid):
        with contextlib.suppress(FileNotFoundError):
            with open("/proc/%d/fdinfo/%s" % (pid, fd), encoding="ascii") as f:
                counts.append(f.read().count("tfd:"))
    return counts


def threads_follow_the_workers(pod):
    def share_evenly(threads):
        share = 2 * len(clients) // threads
        return sum(n >= share for n in watched_sockets(forwarder(pod))) == threads

    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(pod.log_in(pod.leader_port)) for _ in range(24)]
        for n in 1, 2:
            assert clients[0].command("CONFIG", "SET", "workers", n) == "OK"
            harness.wait_for("%d threads" % n, lambda n=n: share_evenly(n))
            assert all(c.command("PING") == "PONG" for c in clients)


def the_limit_follows_maxclients(pod):
    clients, pid = 12000, forwarder(pod)
    if resource.prlimit(pid, resource.RLIMIT_NOFILE)[1] < clients + 1000:
        print("skipped: the limit of open files is too low for %d clients" % clients)
        return

    def has_room_or_says_why():
        has_room = resource.prlimit(pid, resource.RLIMIT_NOFILE)[0] > 2 * clients
        return has_room or "sentinel: maxclients is" in pod.server.read_log()[before:]

    before = len(pod.server.read_log())
    assert pod.command("CONFIG", "SET", "maxclients", clients) == "OK"
    harness.wait_for("the new limit", has_room_or_says_why)


def kill_sentinel(pod):
    os.kill(process_of(pod, "kvstash-sentinel"), signal.SIGKILL)


def a_successor_gets_unsent_bytes(pod, event):
    """The sockets are full in both directions: a blocked client's requests are not read."""
    value, old = os.urandom(12 << 20), forwarder(pod)
    request = memoryview(harness.encode("ECHO", value))
    with pod.log_in(pod.leader_port) as c:
        c.send_raw(request)
        c.send("BLPOP", "go", 0)
        harness.wait_for("it blocks", lambda: pod.info("clients")["blocked_clients"] == "1")
        c.sock.settimeout(0.2)
        with contextlib.suppress(TimeoutError):
            while request:
                request = request[c.sock.send(request):]
        c.sock.settimeout(harness.REPLY_S)
        event(pod)
        forwarder(pod, other_than=old)
        assert pod.command("RPUSH", "go", 1) == 1
        c.send_raw(request)
        assert [c.read() for _ in range(3)] == [value, [b"go", b"1"], value]


def a_dead_one_is_replaced(pod):
    old = forwarder(pod)
    os.kill(old, signal.SIGKILL)
    forwarder(pod, other_than=old)
    write(pod, "k", 2)


def an_upgrade_changes_the_port(pod):
    for port in harness.free_port(), 0, harness.free_port():
        old, pod.leader_port = pod.leader_port, port
        pod.append("leader-port %d" % port)
        pod.upgrade()
        harness.wait_for("the old one ends", lambda old=old: not forwarders_of(old))
        if port:
            write(pod, "k", port)
        assert not old or pod.ask(old, "PING") is None


def it_ends_with_the_server(pod):
    pod.kill()
    harness.wait_for("its end", lambda: not forwarders_of(pod.leader_port))
    pod.start()
    write(pod, "k", 3)
    pod.stop()
    harness.wait_for("its end", lambda: not forwarders_of(pod.leader_port))


def main():
    with single() as pod:
        pod.start()
        write(pod, "k", 1)
        harness.case(threads_follow_the_workers, pod)
        harness.case(the_limit_follows_maxclients, pod)
        for event in kill_sentinel, type(pod).upgrade:
            harness.case(a_successor_gets_unsent_bytes, pod, event)
        harness.case(a_dead_one_is_replaced, pod)
        harness.case(an_upgrade_changes_the_port, pod)
        harness.case(it_ends_with_the_server, pod)


harness.run(main)
