"""together.py - what clients do together: transactions, clients that wait, subscribers.

The clients are this program's, pinned to core 1; both servers are measured in turn, round by round.
Processor time is that of all of a server's processes."""
import contextlib
import os
import resource
import select
import statistics
import time

import harness
import servers

SPARE_FILES = 100
CHANNEL = "news"
CONNECT_AT_ONCE = 500  # before their replies are read
BATCH = 50  # transactions on their way at once
DRAIN_S = 60


@contextlib.contextmanager
def clients_on_core_1(sockets):
    """Room for so many sockets, too."""
    cores, files = os.sched_getaffinity(0), resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(files[1], sockets + SPARE_FILES), files[1]))
    if servers.TWO_CORES:
        os.sched_setaffinity(0, {1})
    try:
        yield
    finally:
        os.sched_setaffinity(0, cores)
        resource.setrlimit(resource.RLIMIT_NOFILE, files)


def in_turn(both, rounds, measure):
    """Medians of the rounds, for each server; measure returns one figure or several."""
    found = [[], []]
    for _ in range(rounds):
        for results, server in zip(found, both):
            results.append(measure(server))
    return [[statistics.median(column) for column in zip(*results)] for results in found]


def many(server, count, *command):
    """So many connections that have said this and had an answer, if one comes at once."""
    made = []
    while len(made) < count:
        some = [server.connect() for _ in range(min(CONNECT_AT_ONCE, count - len(made)))]
        for c in some:
            c.send(*command)
        made += some
    return made


# ---- transactions ----------------------------------------------------------------------------

def transactions(server, seconds):
    sets = [["SET", "key%d" % i, "x" * 64] for i in range(10)]
    request = b"".join(harness.encode(*c) for c in [["MULTI"], *sets, ["EXEC"]]) * BATCH
    reply = len(b"+OK\r\n" + b"+QUEUED\r\n" * 10 + b"*10\r\n" + b"+OK\r\n" * 10) * BATCH
    done, cpu, end = 0, servers.cpu_s(server), time.monotonic() + seconds
    with server.connect() as c:
        while time.monotonic() < end:
            c.send_raw(request)
            left = reply
            while left > 0:
                left -= len(c.sock.recv(1 << 20))
            done += BATCH
    return [(servers.cpu_s(server) - cpu) * 1e6 / done]


# ---- who waits for an element ----------------------------------------------------------------

def wake_ups(server, count):
    """From the push to the waiting client's reply, in microseconds: half of them, and 99 of 100."""
    took = []
    with server.connect() as waiter, server.connect() as pusher:
        for _ in range(count):
            waiter.send("BRPOP", "list", "0")
            time.sleep(0.001)  # it waits
            begin = time.perf_counter()
            pusher.send("LPUSH", "list", "x")
            waiter.read()
            took.append((time.perf_counter() - begin) * 1e6)
            pusher.read()
    took.sort()
    return [took[len(took) // 2], took[len(took) * 99 // 100]]


def idle_cost(server, clients, seconds):
    """Milliseconds of processor time a second, while so many clients wait and nothing comes."""
    waiting = many(server, clients, "BLPOP", "nothing", "0")
    harness.wait_for("all wait", lambda: int(
        server.info("clients")["blocked_clients"]) == clients)
    time.sleep(1)
    cpu = servers.cpu_s(server)
    time.sleep(seconds)
    cost = (servers.cpu_s(server) - cpu) * 1e3 / seconds
    for c in waiting:
        c.close()
    harness.wait_for("none waits", lambda: int(
        server.info("clients")["blocked_clients"]) == 0)
    return [cost]


# ---- subscribers -----------------------------------------------------------------------------

class Audience:
    """Subscribers of one server, who read what comes and count its bytes."""

    def __init__(self, server, count):
        self.server, self.poll = server, select.epoll()
        self.all = {c.sock.fileno(): c for c in many(server, count, "SUBSCRIBE", CHANNEL)}
        for c in self.all.values():
            c.read()
            self.poll.register(c.sock, select.EPOLLIN)

    def hear(self, wanted):
        end = time.monotonic() + DRAIN_S
        while wanted > 0:
            assert time.monotonic() < end, "%d bytes are missing" % wanted
            for fd, _ in self.poll.poll(1):
                wanted -= len(self.all[fd].sock.recv(1 << 20))

    def cost(self, messages):
        """Processor time of a PUBLISH, with what its subscribers get."""
        text = "x" * 64
        one = len(harness.encode("message", CHANNEL, text))
        with self.server.connect() as c:
            cpu = servers.cpu_s(self.server)
            for _ in range(messages):
                assert c.command("PUBLISH", CHANNEL, text) == len(self.all)
            self.hear(one * messages * len(self.all))
            return [(servers.cpu_s(self.server) - cpu) * 1e6 / messages]

    def close(self):
        self.poll.close()
        for c in self.all.values():
            c.close()


def published(server, listeners, messages):
    audience = Audience(server, listeners)
    try:
        return audience.cost(messages)
    finally:
        audience.close()


# ---- the section -----------------------------------------------------------------------------

def together(out, short):
    rounds, seconds = (1, 0.5) if short else (5, 2)
    out.note("One worker; median of %d rounds in turn" % rounds)
    with servers.Kvstash() as ours, servers.Redis() as theirs, clients_on_core_1(20000):
        both = (ours, theirs)
        (a,), (b,) = in_turn(both, rounds, lambda s: transactions(s, seconds))
        out.row("MULTI, 10 SETs, EXEC; %d on their way" % BATCH, "us CPU", a, b, ratio_goal=1)
        a, b = (wake_ups(s, 200 if short else 10000) for s in both)
        for what, x, y in zip(("p50", "p99"), a, b):
            out.row("LPUSH to a waiting BRPOP's reply, " + what, "us", x, y, ratio_goal=1)
        waiting = 1000 if short else 10000
        for clients in (0, waiting):
            (a,), (b,) = in_turn(both, 1, lambda s: idle_cost(s, clients, 2 * seconds))
            out.row("%d clients wait, nothing comes: a second" % clients, "ms CPU", a, b)
        for listeners, messages in ((1, 5000), (100, 1000), (waiting, 20)):
            (a,), (b,) = in_turn(both, rounds,
                                 lambda s: published(s, listeners, messages))
            out.row("PUBLISH to %d" % listeners, "us CPU", a, b, ratio_goal=1)
