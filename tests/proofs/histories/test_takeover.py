#!/usr/bin/python3
"""Connections outlive their workers: no client notices their deaths.

    tests/proofs/histories/test_takeover.py [DEATHS]

Each busy client counts its own key up with INCR, many requests at a time, and reads each answer
byte for byte: one that is lost, repeated or wrong shows. Idle clients must be who they were, and
who listens to channels gets each message once, in order.

Workers die in the midst of their work, after some milliseconds of processor time; at each store of
what they write down about a connection; and at each store of their successor. With few deaths the
stores are samples. Prints how much was done."""
import contextlib
import itertools
import os
import random
import select
import signal
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import filters  # noqa: E402
import harness  # noqa: E402
import seeds  # noqa: E402
import messages  # noqa: E402
import tls_parts  # noqa: E402

harness.KVSTASH = os.path.join(  # only a build for tests can die where it is told
    harness.TOP, os.environ.get("KVSTASH_CHECK", "build-check"), "kvstash"
)
SEED = seeds.SEED
BUSY, IDLE = 12, 100
AT_ONCE = 100  # requests on their way, at most
# A worker lives for one to three times this processor time. That must exceed a takeover, because
# the server closes the connections after four successors have died in theirs.
WORK_MS = 24
SLOWEST_S = 20  # until an answer
ALL = 500  # from so many deaths on, each store has its turn
STEP = 25  # stores from one death to the next, at most, with fewer


class Counter:
    """A client that counts, and knows each byte that it must get."""

    def __init__(self, number, connect):
        self.key, self.rng, self.connect = "counter%d" % number, random.Random(number), connect
        self.sock = connect().sock
        self.last = self.asked = self.closed = 0
        self.expected, self.heard = b"", time.monotonic()

    def ask(self):
        n = self.rng.choice((1, 1, 5, AT_ONCE))
        answers = range(self.asked + 1, self.asked + n + 1)
        self.expected += b"".join(b":%d\r\n" % i for i in answers)
        self.asked += n
        with contextlib.suppress(ConnectionError):  # closed after its last answer: hear() counts it
            self.sock.sendall(harness.encode("INCR", self.key) * n)

    def hear(self):
        try:
            data = self.sock.recv(1 << 16)
        except ConnectionError:
            data = b""
        if not data:
            self.begin_anew()
            return
        assert self.expected.startswith(data), (self.key, self.expected[:50], data[:50])
        self.expected, self.heard = self.expected[len(data):], time.monotonic()
        if not self.expected:
            self.last = self.asked
            self.ask()

    def begin_anew(self):
        """It was closed: what was answered has happened, and the rest was asked."""
        for _ in range(50):  # this one's worker may die as well
            c = self.connect()
            try:
                value = int(c.command("GET", self.key) or 0)
                break
            except (EOFError, ConnectionError):
                c.close()
        assert self.last <= value <= self.asked, (self.key, self.last, value, self.asked)
        self.sock, self.last, self.asked, self.expected = c.sock, value, value, b""
        self.closed += 1
        self.ask()


def count_until(counters, done):
    for c in counters:
        c.ask()
    while not done():
        for s in select.select([c.sock for c in counters], [], [], 0.1)[0]:
            next(c for c in counters if c.sock == s).hear()
        slowest = max(time.monotonic() - c.heard for c in counters)
        assert slowest < SLOWEST_S, "no answer for %d s" % slowest
    return sum(c.asked for c in counters)


def restarts(server):
    return sum(
        int(line.split("restarts=")[1].split(",")[0])
        for line in server.command("INFO", "processes").decode().splitlines()
        if line.startswith("worker") and "restarts=" in line
    )


def who(connection):
    """What CLIENT INFO tells of it that must stay."""
    words = connection.command("CLIENT", "INFO").decode().split()
    fields = dict(w.split("=", 1) for w in words)
    names = "id addr laddr fd name db resp user lib-name lib-ver flags worker"
    return {name: fields[name] for name in names.split()}, int(fields["age"])


def unread(server, number):
    """Bytes of an unfinished request that the client's worker has."""
    line = server.command("CLIENT", "LIST", "ID", number).decode()
    return int(line.split(" qbuf=")[1].split()[0])


def kill_all(server):
    pids = worker_pids(server)
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):  # it had died, and INFO did not know
            os.kill(pid, signal.SIGKILL)
    harness.wait_for("their deaths", lambda: all(harness.is_gone(p) for p in pids))


def worker_pids(server):
    lines = server.command("INFO", "processes").decode().splitlines()
    return [int(x.split("pid=")[1].split(",")[0]) for x in lines if x.startswith("worker")]


# ---- idle clients ------------------------------------------------------------------------------


def introduce(connection, number):
    """Each has a session of its own."""
    assert connection.command("SELECT", number % 16) == "OK"
    if number % 3 == 0:
        connection.command("HELLO", 3, "AUTH", "alice", "pw", "SETNAME", "client%d" % number)
    if number % 3 == 1:
        connection.command("CLIENT", "SETINFO", "LIB-NAME", "lib%d" % number)
        connection.command("CLIENT", "NO-EVICT", "ON")
    return connection


def idle_ones_stay(server, connect):
    clients = [introduce(connect(), i) for i in range(20)]
    long_name = connect()
    long_name.command("CLIENT", "SETNAME", "n" * 1000)
    before = [who(c) for c in clients]
    time.sleep(1.1)
    server.command("DEL", "half", "behind")
    clients[0].send_raw(b"*2\r\n$4\r\nINCR\r\n$4\r\nha")  # half a request
    # a unix socket ends with a worker that dies while it takes bytes from it
    harness.wait_for("the worker has it", lambda: unread(server, before[0][0]["id"]) > 0)
    kill_all(server)
    clients[0].send_raw(b"lf\r\n")
    assert clients[0].read() == 1
    for client, (facts, age) in zip(clients, before):
        now, later = who(client)
        assert now == facts, (facts, now)
        assert later >= age + 1, "it is as old as it was"
    assert long_name.command("CLIENT", "GETNAME") == b"n" * 1000
    for c in clients + [long_name]:
        c.close()


def waiting_ones_are_served(server, connect):
    """By who writes after the death of their workers; with what they have sent behind it."""
    clients = [connect() for _ in range(10)]
    for i, c in enumerate(clients):
        c.send_raw(harness.encode("BLPOP", "queue%d" % i, 0) + harness.encode("ECHO", i))
    harness.wait_for("they wait", lambda: server.info("clients")["blocked_clients"] == "10")
    kill_all(server)
    harness.wait_for("they wait", lambda: server.info("clients")["blocked_clients"] == "10")
    kill_all(server)
    for i, c in enumerate(clients):
        assert server.command("RPUSH", "queue%d" % i, "x") == 1
        assert c.read() == [b"queue%d" % i, b"x"] and c.read() == b"%d" % i
        c.close()


def transactions_go_on(server, connect):
    """With what was queued; and a watched key fails EXEC only if it has changed."""
    server.command("DEL", "list", "n")
    queued, watching, refused, both = (connect() for _ in range(4))
    many = ["x%d" % i for i in range(300)]
    asked = [["MULTI"], *[["RPUSH", "list", x] for x in many]]
    assert queued.pipeline(asked) == ["OK"] + ["QUEUED"] * 300
    assert watching.command("WATCH", "n") == "OK"
    refused.pipeline([["MULTI"], ["INCR", "n"], ["NO-SUCH-COMMAND"]])
    both.pipeline([["WATCH", "n"], ["MULTI"], ["INCR", "n"]])
    kill_all(server)
    assert queued.command("EXEC") == list(range(1, 301))
    assert server.command("LRANGE", "list", 0, -1) == [x.encode() for x in many]
    assert watching.pipeline([["MULTI"], ["INCR", "n"], ["EXEC"]]) == ["OK", "QUEUED", [1]]
    assert refused.command("EXEC").text.startswith("EXECABORT")
    assert both.command("EXEC") is None
    for c in (queued, watching, refused, both):
        assert c.pipeline([["MULTI"], ["PING"], ["EXEC"]])[-1] == ["PONG"]
        c.close()


def requests_behind_a_death(server, connect):
    """What was sent while there was no worker is answered by the next one."""
    clients = [connect() for _ in range(20)]
    for c in clients:
        c.command("PING")
    pids = worker_pids(server)
    for pid in pids:
        harness.suspend(pid)
    for c in clients:
        c.send_raw(harness.encode("INCR", "behind") * 10)
    for pid in pids:
        os.kill(pid, signal.SIGKILL)
    for c in clients:
        answers = [c.read() for _ in range(10)]
        assert answers == sorted(set(answers)), answers
    assert server.command("GET", "behind") == b"200"
    for c in clients:
        c.close()


def held_replies_stay_held():
    """What a reply tells is on the disk before it leaves, whoever sends it."""
    options = ["--appendonly", "yes", "--appendfsync", "always", "--worker-timeout", "20000"]
    with harness.Kvstash(*options, workers=1) as server, server.connect() as c:
        assert c.command("SET", "a", 1) == "OK"
        processes = server.info("processes")
        worker, persister = (
            int(processes[name].split("pid=")[1].split(",")[0]) for name in ("worker0", "persister")
        )
        harness.stop_at_rest(persister)
        ticket = server.info("persistence")["kvstash_log_ticket"]
        c.send("INCR", "a")
        harness.wait_for(
            "its record", lambda: server.info("persistence")["kvstash_log_ticket"] != ticket
        )
        harness.stop_at_rest(worker)  # it is done with those who asked
        os.kill(worker, signal.SIGKILL)
        server.expect_logged("1 of them in the middle of a request or reply")
        assert not select.select([c.sock], [], [], 0.5)[0], "it left before the disk had it"
        os.kill(persister, signal.SIGCONT)
        assert c.read() == 2 and c.command("GET", "a") == b"2"


def without_sharing():
    """Where a filter of system calls forbids it, clients end with their worker; others stay."""
    with filters.filtered(filters.REFUSE, *filters.numbers_of(["unshare", "close_range"])):
        with harness.Kvstash(workers=2) as server:
            server.expect_logged("does not let processes share descriptors")
            clients = server.connect_all()
            os.kill(worker_pids(server)[0], signal.SIGKILL)
            assert clients[0].read_to_end() == b"" and clients[1].command("PING") == "PONG"
            for c in server.connect_all():  # handed over with their descriptors
                assert c.command("INCR", "n") > 0


# ---- at each store -----------------------------------------------------------------------------

# The worker sends it from where it lies (worker/early_reply.h).
LARGE = bytes(random.Random(SEED).randbytes(100000))
BATCH = [
    ["GET", "large"], ["GET", "large"],
    ["INCR", "n"], ["SELECT", "1"], ["INCR", "n"], ["CLIENT", "SETNAME", "me"], ["GET", "n"],
    ["SELECT", "0"], ["APPEND", "log", "x"], ["PING"],
    ["MULTI"], ["INCR", "m"], ["INCR", "m"], ["EXEC"],
    ["SET", "large", LARGE],
]


def expected_batch(turn):
    return [LARGE, LARGE, turn, "OK", turn, "OK", b"%d" % turn, "OK", turn, "PONG",
            "OK", "QUEUED", "QUEUED", [2 * turn - 1, 2 * turn], "OK"]


def dies_at_stores(server, connect, most, *whom):
    """Until a batch of requests is over before the worker is; returns how many deaths that took.
    most: stores from one death to the next."""
    rng = seeds.generator()
    server.command("FLUSHALL")
    server.command("SET", "large", LARGE)
    deaths, point, turn = restarts(server), 0, 0
    with connect() as c:
        while True:
            point, turn, before = point + rng.randint(1, most), turn + 1, restarts(server)
            assert c.command("DEBUG", "CRASH-POINT", point, *whom) == "OK"
            if whom:  # it dies, and its successor while it takes over
                pid = worker_pids(server)[server.worker_of(c)]
                c.send("INCR", "victim")
                assert c.read() == turn
                os.kill(pid, signal.SIGKILL)
            assert c.pipeline(BATCH) == expected_batch(turn), (point, turn)
            assert c.command("CLIENT", "GETNAME") == b"me"
            if restarts(server) - before < (2 if whom else 1):
                c.command("DEBUG", "CRASH-POINT", 0)
                return restarts(server) - deaths


def watches_at_stores(server):
    """WATCH that was answered counts, wherever its worker died."""
    point, before = 0, -1
    with server.connect() as c, server.connect() as other:
        while restarts(server) != before:
            point, before = point + 1, restarts(server)
            assert other.command("SET", "watched", 1) == "OK"
            assert c.command("DEBUG", "CRASH-POINT", point) == "OK"
            assert c.command("WATCH", "watched") == "OK"
            assert other.command("SET", "watched", 2) == "OK"
            got = c.pipeline([["MULTI"], ["SET", "watched", 3], ["EXEC"]])
            assert got == ["OK", "QUEUED", None], (point, got)
        c.command("DEBUG", "CRASH-POINT", 0)
    return point


def replace_successor(server, dead):
    """Its crash point is still set, and it could reach that in the region's check."""
    harness.wait_for("a successor", lambda: worker_pids(server)[0] != dead)
    successor = worker_pids(server)[0]
    with contextlib.suppress(ProcessLookupError):
        os.kill(successor, signal.SIGKILL)
    harness.wait_for("the next one", lambda: worker_pids(server)[0] != successor)


def taken_comes_back(most):
    """Clients wait, and their worker dies before it has read what others took for them. They get it
    all the same, wherever the successor dies, too. Returns how many did."""
    rng, point, deaths, items = seeds.generator(), 0, 0, [b"a", b"b", b"c"]
    with harness.Kvstash(workers=2) as server:
        while True:
            point, before = point + rng.randint(1, most), restarts(server)
            pairs = [server.connect_all() for _ in items]
            waiting, writer = [pair[0] for pair in pairs], pairs[0][1]
            assert waiting[0].command("DEBUG", "CRASH-POINT", point, "SUCCESSOR") == "OK"
            for c in waiting:
                c.send("BLPOP", "queue", 0)
            harness.wait_for(
                "they wait", lambda: server.info("clients")["blocked_clients"] == str(len(items))
            )
            pid = worker_pids(server)[0]
            harness.suspend(pid)
            for item in items:
                assert writer.command("RPUSH", "queue", item) == 1
            os.kill(pid, signal.SIGKILL)
            assert sorted(c.read()[1] for c in waiting) == items, point
            assert writer.command("EXISTS", "queue") == 0
            for c in itertools.chain(*pairs):
                c.close()
            deaths += 1
            if restarts(server) - before < 2:
                replace_successor(server, pid)
                return deaths


def they_leave(writer, pid, waiting, items):
    """They are served while their worker stands still."""
    harness.suspend(pid)
    assert writer.command("RPUSH", "queue", *items) == len(items)
    for c in waiting:
        c.close()
    os.kill(pid, signal.SIGCONT)
    harness.wait_for("it is back", lambda: writer.command("LLEN", "queue") >= len(items))


def what_the_gone_missed_is_back(most):
    """Clients wait, and leave when something was taken for them. It is in its place again, wherever
    their worker dies over it, and its successor. Returns how often one died."""
    rng, point, deaths, items = seeds.generator(), 0, 0, [b"a", b"b", b"c"]
    with harness.Kvstash(workers=2) as server:
        admin, writer = server.connect_all()
        while True:
            point, before = point + rng.randint(1, most), restarts(server)
            pairs, pid = [server.connect_all() for _ in items], worker_pids(server)[0]
            for waiting, _ in pairs:
                waiting.send("BLPOP", "queue", 0)
            harness.wait_for(
                "they wait", lambda: server.info("clients")["blocked_clients"] == str(len(items))
            )
            successor = rng.choice((0, rng.randint(1, 2 * STEP)))
            admin.command("DEBUG", "CRASH-POINT", successor, "SUCCESSOR")
            admin.command("DEBUG", "CRASH-POINT", point)
            harness.wait_for("it rests, or died", lambda: harness.state_of(pid) in "SZX")
            if not harness.is_gone(pid):
                they_leave(writer, pid, [waiting for waiting, _ in pairs], items)
                admin.command("DEBUG", "CRASH-POINT", 0)
                assert writer.command("LRANGE", "queue", 0, -1) == items, point
                assert writer.command("DEL", "queue") == 1
                if restarts(server) == before:
                    return deaths
            deaths += restarts(server) - before
            for c in itertools.chain(*pairs):
                c.close()


# ---- in the midst of work ------------------------------------------------------------------------


def dies_at_work(server, connect, deaths, may_close):
    idle = [introduce(connect(), i) for i in range(IDLE)]
    facts = [who(c)[0] for c in idle]
    counters = [Counter(i, connect) for i in range(BUSY)]
    publisher = messages.Publisher(server)
    listeners = [] if may_close else [messages.Listener(connect(), *k) for k in messages.KINDS * 2]
    watcher, begun = {"at": 0, "died": 0}, restarts(server)
    server.command("DEBUG", "CRASH-POINT", WORK_MS, "WORK")
    kill_all(server)  # the next ones have heard of it
    for thread in [publisher, *listeners] if listeners else []:
        thread.start()

    def done():
        if time.monotonic() > watcher["at"] + 0.2:
            watcher.update(at=time.monotonic(), died=restarts(server) - begun)
        return watcher["died"] >= deaths

    answers = count_until(counters, done)
    server.command("DEBUG", "CRASH-POINT", 0, "WORK")
    kill_all(server)
    if listeners:
        print("%d messages to each of %d listeners" %
              (messages.judge(server, publisher, listeners), len(listeners)))
    for client, before in zip(idle, facts):
        assert who(client)[0] == before
    closed = sum(c.closed for c in counters)
    assert may_close or closed == 0, "%d connections were closed" % closed
    for c in counters:
        c.sock.close()
    for c in idle:
        c.close()
    server.command("FLUSHALL")
    return watcher["died"], answers, closed


def main():
    deaths = int(sys.argv[1]) if len(sys.argv) > 1 else 20
    with tempfile.TemporaryDirectory() as folder:
        path, port = os.path.join(folder, "s"), harness.free_port()
        ca = tls_parts.Authority(os.path.join(folder, "ca"))
        ca.issue("server")
        options = ["--unixsocket", path, "--tls-auth-clients", "no"] + ca.options(port)
        with harness.Kvstash(*options) as server:
            if isinstance(server.command("DEBUG", "CRASH-POINT", 0), harness.Error):
                raise harness.Skip("%s has no DEBUG CRASH-POINT" % harness.KVSTASH)
            if "does not let processes share" in server.read_log():
                raise harness.Skip("here connections end with their worker: the log says why")
            server.spread_clients()  # it checks that each client keeps its worker
            server.command("ACL", "SETUSER", "alice", "on", ">pw", "allkeys", "+@all")
            context = ca.context()

            def over_tls():
                return tls_parts.Connection(port, context)

            for connect in (server.connect, over_tls, lambda: harness.Connection(path=path)):
                idle_ones_stay(server, connect)
                requests_behind_a_death(server, connect)
                transactions_go_on(server, connect)
                waiting_ones_are_served(server, connect)
            held_replies_stay_held()
            without_sharing()
            step = 1 if deaths >= ALL else STEP
            print("%d deaths at WATCH" % watches_at_stores(server))
            print("%d at what had been taken for clients" % taken_comes_back(step))
            print("%d at what clients missed that left" % what_the_gone_missed_is_back(step))
            print("%d deaths at stores" % dies_at_stores(server, server.connect, step // 4 or 1))
            print("%d at those of a successor" %
                  dies_at_stores(server, server.connect, step, "SUCCESSOR"))
            print("%d at stores over TLS, %d at those of a successor" % (
                dies_at_stores(server, over_tls, step // 4 or 1),
                dies_at_stores(server, over_tls, step, "SUCCESSOR")))
            done = dies_at_work(server, server.connect, deaths, False)
            print("%d deaths at work, %d requests over TCP, %d connections closed" % done)
            done = dies_at_work(server, over_tls, deaths, False)
            print("%d deaths at work, %d requests over TLS, %d connections closed" % done)
            done = dies_at_work(server, lambda: harness.Connection(path=path), deaths // 4, True)
            print("%d deaths at work, %d requests over a unix socket, %d connections closed, "
                  "whose bytes moved just then" % done)


harness.run(main)
