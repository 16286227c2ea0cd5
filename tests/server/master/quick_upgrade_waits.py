#!/usr/bin/python3
"""quick_upgrade_waits.py - what a client has begun goes on after an upgrade: a blocked one keeps
its deadline and its place, also after a worker's death, and large states stay whole."""
import contextlib
import os
import resource
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import successor  # noqa: E402
import workers  # noqa: E402

MB = 1 << 20
TIMEOUT_S = 3
QUEUED = 3000


def upgrade(server):
    before = server.read_log().count(successor.TOOK_OVER)
    server.process.send_signal(signal.SIGUSR2)
    server.says(successor.TOOK_OVER, before + 1)


def kill_first_worker(server):
    with server.connect() as c:
        workers.end(c, 0)


def wait_until_blocked(server, n):
    harness.wait_for("they block", lambda: server.info("clients")["blocked_clients"] == str(n))


@contextlib.contextmanager
def queue_of_clients(server):
    """They are on both workers in turn, and block in the reverse order of their descriptors."""
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(c) for _ in range(4) for c in server.connect_all()][::-1]
        for n, c in enumerate(clients):
            c.send("BLPOP", "other" * 30 * n, "jobs", 0)  # saved sessions of both sizes
            wait_until_blocked(server, n + 1)
        yield clients
        got = [int(c.read()[1]) for c in clients]
        assert got == sorted(got), got


def the_order_stays(server, event):
    with queue_of_clients(server) as clients:
        for _ in range(2):
            event(server)
            wait_until_blocked(server, len(clients))
        server.command("RPUSH", "jobs", *range(len(clients)))


def a_push_during_the_upgrade_keeps_the_order(server):
    with queue_of_clients(server) as clients, server.connect() as producer:
        assert producer.command("PING") == "PONG"
        pid = workers.of(producer, server.worker_of(producer))[0]
        before = server.read_log().count(successor.TOOK_OVER)
        harness.stop_at_rest(pid)  # the upgrade also has to go on without this worker's answer
        producer.send("RPUSH", "jobs", *range(len(clients)))
        server.process.send_signal(signal.SIGUSR2)
        server.says(successor.TOOK_OVER, before + 1)


def the_deadline_stays(server, event):
    """Another blocked client of the same worker is the clock, so a slow machine does no harm."""
    requests = {
        ("BLPOP", "none", TIMEOUT_S): None,
        ("XREAD", "BLOCK", TIMEOUT_S * 1000, "STREAMS", "none", "$"): None,
        ("WAIT", 1, TIMEOUT_S * 1000): 0,
    }
    with contextlib.ExitStack() as stack:
        *clients, clock = [stack.enter_context(workers.connect_to(server, 0)) for _ in range(4)]
        began = time.monotonic()
        for c, request in zip(clients, requests):
            c.send(*request)
        wait_until_blocked(server, len(clients))
        deadline = time.monotonic() + TIMEOUT_S
        time.sleep(1)
        event(server)
        assert not any(map(workers.has_answer, clients)) or time.monotonic() > began + TIMEOUT_S
        clock.command("BLPOP", "none", "%.3f" % (max(deadline - time.monotonic(), 0) + 0.2))
        assert clock.command("PING") == "PONG" and all(map(workers.has_answer, clients))
        assert [c.read() for c in clients] == list(requests.values())


def large_states_stay(server):
    value = os.urandom(5 * MB)
    request = harness.encode("SET", "large", value)
    channels = ["%d%s" % (i, "x" * 4000) for i in range(600)]
    with contextlib.ExitStack() as stack:
        sender, queuer, reader, subscriber = (
            stack.enter_context(server.connect()) for _ in range(4)
        )
        sender.send_raw(request[:-9])
        queuer.pipeline([("SELECT", 1), ("MULTI",), ("SET", "k", value)])
        subscriber.pipeline([("SUBSCRIBE", name) for name in channels])
        reader.send("ECHO", value * 4)
        for _ in range(3):
            upgrade(server)
            assert queuer.pipeline([("INCR", "n")] * 2) == ["QUEUED"] * 2
        sender.send_raw(request[-9:])
        assert sender.read() == "OK" and sender.command("GET", "large") == value
        assert queuer.command("EXEC") == ["OK", 1, 2, 3, 4, 5, 6]
        assert queuer.command("GET", "k") == value
        assert reader.read() == value * 4
        assert server.command("PUBLISH", channels[-1], "news") == 1
        assert subscriber.read()[2] == b"news"


def a_long_queue_costs_as_much_as_short_ones(server):
    def cost_s(keys_of):
        with contextlib.ExitStack() as stack:
            for n in range(QUEUED):
                stack.enter_context(server.connect()).send("BLPOP", *keys_of(n), 0)
            wait_until_blocked(server, QUEUED)
            upgrade(server)
            wait_until_blocked(server, QUEUED)
            took_s = harness.busy_s(workers.all_of(server))
        wait_until_blocked(server, 0)
        return took_s

    short_s = cost_s(lambda n: ["%d %d" % (n, k) for k in range(3)])
    long_s = cost_s(lambda _: "abc")
    assert long_s < 2 * short_s + 0.2, (short_s, long_s)


def main():
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(most, 2 * QUEUED), most))
    with successor.Upgradable("--worker-balance", "even") as server:  # for queues across workers
        for event in upgrade, kill_first_worker:
            harness.case(the_order_stays, server, event)
            harness.case(the_deadline_stays, server, event)
        harness.case(a_push_during_the_upgrade_keeps_the_order, server)
        harness.case(large_states_stay, server)
        harness.case(a_long_queue_costs_as_much_as_short_ones, server)


harness.run(main)
