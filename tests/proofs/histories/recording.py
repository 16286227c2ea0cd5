"""recording.py - clients that write down what they send and get, and what disturbs their server."""
import contextlib
import os
import random
import signal
import threading
import time

import harness
import service
import successor
from operations import Command, Operation

# A waiting client's element goes back to its list if the client's worker dies before it has sent
# the reply. Others can see that it was away. In between, the model keeps it in database 2.
TAKE = """local element = redis.call(ARGV[1], KEYS[1])
    if element then redis.call('SELECT', 2) redis.call('RPUSH', KEYS[2], element) end"""
PUT_BACK = """redis.call('SELECT', 2) local element = redis.call('LPOP', KEYS[2])
    if element then redis.call('SELECT', 0) redis.call(ARGV[1], KEYS[1], element) end"""
ENDS = {"BLPOP": ("LPOP", "LPUSH"), "BRPOP": ("RPOP", "RPUSH")}
RECOVERY_S = 0.05  # a death counts as lasting so much longer than the wait for its successor


class Client(threading.Thread):
    """Sends pipelines until `done` is set. A lost connection is made anew."""

    def __init__(self, server, workload, seed, done, refusals=()):
        super().__init__(daemon=True)
        self.server, self.workload, self.done = server, workload, done
        self.rng = random.Random(seed)
        # Codes of errors that say: this has not run. XREADGROUP is UNBLOCKED if its stream goes.
        self.refusals = ("UNBLOCKED", *refusals)
        self.timeline, self.lost, self.error = [], [], None
        self.connection, self.protocol = None, self.rng.choice((2, 3))

    def run(self):
        try:
            while not self.done.is_set():
                with self.connected(), contextlib.suppress(EOFError, ConnectionError):
                    while not self.done.is_set():
                        self.turn()
        except Exception as e:  # told by deaths.join_all
            self.error = e

    def connected(self):
        self.connection = self.server.connect()
        self.connection.command("HELLO", self.protocol)
        return self.connection

    def turn(self):
        if self.rng.random() < 0.05:
            self.watch()
        else:
            self.exchange(self.workload.pipeline(self.rng))
        time.sleep(self.rng.choice((0, 0, 0.001, 0.003)))

    def exchange(self, operations, start=None):
        """Returns the last reply."""
        start = start or time.time()
        data = b"".join(harness.encode(*r) for op in operations for r in op.requests())
        for operation in operations:
            operation.start, operation.protocol = start, self.protocol
        self.timeline += operations
        try:
            cut = self.rng.randrange(len(data)) if self.rng.random() < 0.1 else len(data)
            self.connection.send_raw(data[:cut])
            self.connection.send_raw(data[cut:])
            for operation in operations:
                replies = [self.connection.read() for _ in operation.requests()]
                operation.end = time.time()
                operation.answer(replies[-1])
                operation.refused = any(map(self.is_refusal, replies))
        except (EOFError, ConnectionError):
            self.lost.append([operation for operation in operations if not operation.reply])
            for operation in self.lost[-1]:
                operation.end = time.time()
            raise
        return replies[-1]

    def is_refusal(self, reply):
        """An error inside EXEC's or a script's list is none: the other commands have run."""
        return isinstance(reply, harness.Error) and any(c in reply.text for c in self.refusals)

    def watch(self):
        """EXEC may always answer null. If it runs, the watched keys are as they were."""
        read = self.workload.command(self.rng, "r")
        # As in Redis, WATCH does not see XREADGROUP and XACK change the pending entries.
        if not read.keys or read.words[0] in ("DBSIZE", "XPENDING"):
            return
        watch = Operation([Command(("WATCH", *(name for _, name in read.keys)))])
        first = Operation([read])
        self.exchange([watch, first])
        self.timeline.remove(watch)  # the model's connection must not watch
        block = Operation([read, self.workload.command(self.rng, "w")], "multi")
        replies = self.exchange([block])
        block.refused |= replies is None
        if isinstance(replies, list) and not first.refused:
            assert first.reply_of(replies[0]) == first.reply, "EXEC ran: %s; %s" % (first, block)

    def history(self, deaths):
        """The timeline, with what a death may have done for a client that waited."""
        for operation in self.timeline:
            if operation.waits and operation.name in ENDS:
                for _ in range(service.during(operation, deaths)):
                    yield from self.taken_and_put_back(operation)
            yield operation

    def taken_and_put_back(self, waiting):
        name, held = waiting.commands[0].words[1], "held by %s" % self.name
        keys = frozenset({(0, name), (2, held)})
        take, put_back = (
            Operation(
                [Command(("EVAL", script, "2", name, held, command), keys, writes=True)],
                start=waiting.start,
                end=waiting.end,
            )
            for script, command in zip((TAKE, PUT_BACK), ENDS[waiting.name])
        )
        put_back.answer(None)  # without a reply, `take` may or may not have happened
        return take, put_back


class Repeater(Client):
    """Sends one long operation again and again."""

    def __init__(self, *arguments, number, writes):
        super().__init__(*arguments)
        self.number, self.writes = number, writes

    def turn(self):
        self.exchange([self.workload.long_operation(self.rng, self.number, self.writes)])


class ReplicaReader(Client):
    """Reads from a replica. Once a mark has arrived there, the replica has all that the primary
    had when the mark was sent. So a read counts as having begun then."""

    def __init__(self, *arguments, primary):
        super().__init__(*arguments)
        self.primary = primary

    def turn(self):
        start = time.time()
        with self.primary.connect() as c:
            if c.pipeline([("SELECT", 3), ("SET", "mark", start)])[1] != "OK":
                return
        asked = [("SELECT", 3), ("GET", "mark"), ("SELECT", 0)]
        harness.wait_for(
            "the replica has the mark",
            lambda: self.connection.pipeline(asked)[1] == str(start).encode(),
        )
        for _ in range(5):
            self.exchange([self.workload.operation(self.rng, writes=False)], start)


class Disturber:
    """Each public method does one thing to one of the servers, and returns when it is over."""

    def __init__(self, servers, seed):
        self.servers, self.rng = servers, random.Random(seed)
        self.deaths, self.stops = [], []  # (start, end)
        self.killed = set()  # process ids

    def _server(self):
        return self.rng.choice([self.servers[0], self.servers[0], *self.servers])

    def _child(self, server):
        """Mostly a worker, else any process below the master."""
        children = harness.children_of(server.process.pid)
        lines = [v for name, v in server.info("processes").items() if name.startswith("worker")]
        workers = [pid for pid in children if any("pid=%d," % pid in line for line in lines)]
        return self.rng.choice(workers if workers and self.rng.random() < 0.7 else children)

    def kill(self):
        server = self._server()
        pid, start = self._child(server), time.time()
        self.killed.add(pid)
        with contextlib.suppress(ProcessLookupError):  # an offload worker has ended
            os.kill(pid, signal.SIGKILL)
        harness.wait_for("its death", lambda: harness.is_gone(pid))
        self._recover(server, start)

    def upgrade(self):
        server, start = self._server(), time.time()
        since = len(server.read_log())
        server.process.send_signal(signal.SIGUSR2)

        def masters_lines():
            return "\n".join(line for line in server.read_log()[since:].splitlines()
                             if line.startswith("%d:" % server.process.pid))

        harness.wait_for("the upgrade's end", lambda: any(
            end in masters_lines() for end in (harness.READY, "does not take over")))
        assert successor.TOOK_OVER in masters_lines(), masters_lines()
        self._recover(server, start)

    def _recover(self, server, start):
        with harness.settings({"worker-balance": "even"}, server):
            for connection in server.connect_all():
                connection.close()
        self.deaths.append((start, time.time() + RECOVERY_S))

    def stop(self):
        pid, start = self._child(self._server()), time.time()
        with contextlib.suppress(ProcessLookupError):
            harness.suspend(pid)
            time.sleep(self.rng.random() * 0.1)
            os.kill(pid, signal.SIGCONT)
        self.stops.append((start, time.time()))

    def save(self):
        self.servers[0].command(self.rng.choice(("BGSAVE", "BGREWRITEAOF")))

    def pause(self):
        start = time.time()
        self.servers[0].command("CLIENT", "PAUSE", 20, self.rng.choice(("WRITE", "ALL")))
        self.stops.append((start, time.time() + 0.02))

    def squeeze(self):
        """Frees a little memory, and fills the region again, with keys in database 4."""
        with self.servers[0].connect() as c:
            c.command("SELECT", 4)
            for _ in range(self.rng.randrange(10)):
                c.command("DEL", c.command("RANDOMKEY") or "none")
            time.sleep(self.rng.random() * 0.05)
            for size in 1 << 20, 60000, self.rng.choice((100, 1000, 5000)):
                for _ in range(300):  # enough for the region, and soon over for small values
                    if c.command("SET", self.rng.getrandbits(60), b"x" * size) != "OK":
                        break
