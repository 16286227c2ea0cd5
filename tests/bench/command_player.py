"""command_player.py - sends the rows of `scripts/bench commands` to one server, and measures its
processor time. The client does not parse replies, which would take longer than the servers do."""
import contextlib
import os
import re
import time

import harness
import servers
from command_scene import DUMP, Row, Writer, bulks

END = b"$12\r\nend of batch\r\n"
ASK_END = harness.encode("ECHO", "end of batch")
ERROR = re.compile(rb"\r\n-([A-Z]{3,} [^\r]*)")
LINGER_S = 0.12  # the servers' background work begins within a tenth of a second
QUIET_S, QUIET_NS = 0.0003, 30000  # a server is quiet if it uses less than that in such a pause
IDLE_S = 0.3
TRIES = 100

Turn = tuple[list[bytes], list[bytes], list[bytes]]


class Refused(Exception):
    """The server has answered with an error."""


class Meter:
    """The processor time of all processes and threads of a server."""

    def __init__(self, server: harness.Server):
        self.server, self.spent, self.idle = server, {}, 0.0

    def read(self) -> tuple[int, bool]:
        """Nanoseconds, and whether a thread runs: the kernel has not yet added its last ones."""
        master, runs = self.server.process.pid, False
        for pid in master, *harness.children_of(master):
            with contextlib.suppress(OSError):  # it has ended, and keeps its last figure
                runs |= any(harness.state_of(int(task)) == "R"
                            for task in os.listdir(f"/proc/{pid}/task"))
                self.spent[pid] = time.clock_gettime_ns(~pid << 3 | 2)  # as clock_getcpuclockid
        return sum(self.spent.values()), runs

    def when_quiet(self) -> int:
        spent, end = self.read()[0], time.monotonic() + harness.WAIT_S
        while True:
            assert time.monotonic() < end, f"{self.server.name} does not come to rest"
            time.sleep(QUIET_S)
            earlier, (spent, runs) = spent, self.read()
            if not runs and spent - earlier < QUIET_NS:
                return spent

    def learn_idle(self) -> None:
        """It takes the least of three, because a start goes on in the background."""
        shares = []
        for _ in range(3):
            first, began = self.when_quiet(), time.monotonic_ns()
            time.sleep(IDLE_S)
            shares.append((self.when_quiet() - first) / (time.monotonic_ns() - began))
        self.idle = min(shares)


class Player:
    def __init__(self, name: str, server: harness.Server):
        self.name, self.server, self.meter = name, server, Meter(server)
        self.connection = server.connect(greets=False)
        self.subscribers: list[harness.Connection] = []
        self.room = memoryview(bytearray(1 << 20))

    def send(self, pipelines: list[bytes], checks: bool = True) -> None:
        """With `checks` it raises Refused, after it has read all replies."""
        error = None
        for pipeline in pipelines:
            self.connection.send_raw(pipeline + ASK_END)
            last = b"\r\n"
            while not last.endswith(END):
                count = self.connection.sock.recv_into(self.room)
                assert count, f"{self.name} has closed the connection"
                first = 0 if checks else max(0, count - len(END))
                last = last[-len(END):] + self.room[first:count]
                error = error or (checks and ERROR.search(last))
        if error:
            raise Refused(error[1].decode(errors="replace"))

    def enter(self, writer: Writer, fill: list[bytes]) -> None:
        """Replaces data and subscribers by those of the writer's scene."""
        while self.subscribers:
            self.subscribers.pop().close()
        self.send(fill)
        for request in writer.requests(writer.scene.subscribes, writer.scene.size):
            self.subscribers.append(self.server.connect(greets=False))
            self.subscribers[-1].send_raw(request + harness.encode("PING", "subscribed"))
            while self.subscribers[-1].read() != [b"pong", b"subscribed"]:
                pass
            self.subscribers[-1].sock.setblocking(False)

    def own(self, row: Row, turn: Turn) -> Turn:
        """The turn with this server's payload for RESTORE."""
        if DUMP not in row.request:
            return turn
        mark, payload = bulks([DUMP]), bulks([self.connection.command("DUMP", "k0")])
        return turn[0], [pipeline.replace(mark, payload) for pipeline in turn[1]], turn[2]

    def play(self, turn: Turn, lingers: bool = False, checks: bool = False) -> float:
        """The nanoseconds that the measured part takes, beyond those of an idle server. On a
        virtual machine the kernel now and then counts no time at all for a turn."""
        for _ in range(TRIES):
            if (spent := self.play_once(turn, lingers, checks)) > 0:
                return spent
        raise AssertionError(f"the kernel counts no processor time for {self.name}")

    def play_once(self, turn: Turn, lingers: bool, checks: bool) -> float:
        before, measured, after = turn
        try:
            self.send(before)
            time.sleep(LINGER_S * lingers)
            first, began = self.meter.when_quiet(), time.monotonic_ns()
            self.send(measured, checks)
            time.sleep(LINGER_S * lingers)
            spent = self.meter.when_quiet() - first
            return max(spent - self.meter.idle * (time.monotonic_ns() - began), spent / 10)
        finally:
            self.send(after)
            for subscriber in self.subscribers:
                with contextlib.suppress(BlockingIOError):
                    while subscriber.sock.recv_into(self.room):
                        pass


def own_server() -> servers.Kvstash:
    """With one worker, and otherwise as users run it."""
    server = servers.Kvstash()
    server.announced = None
    return server
