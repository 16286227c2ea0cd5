"""cluster_waiters.py - clients that wait on both clusters while their slot changes its state.

Each waits without a timeout for a key or channel of its own. So only a step of the test can end
the wait, and it must end it on both sides with the same reply.
"""
import select

import cluster_requests
import compare
import harness

# The command that waits, those that its keys need before, and the one that serves it.
GROUP = "XGROUP CREATE KEY g $ MKSTREAM"
GROUPS = GROUP + "; XGROUP CREATE KEY2 g $ MKSTREAM"
KINDS = (
    ("BLPOP KEY KEY2 0", None, "RPUSH KEY v"),
    ("BRPOP KEY 0", None, "RPUSH KEY v"),
    ("BLMOVE KEY KEY2 LEFT RIGHT 0", None, "RPUSH KEY v"),
    ("BLMOVE KEY KEY2 LEFT RIGHT 0", "RPUSH KEY2 w", "RPUSH KEY v"),
    ("BLMPOP 0 2 KEY2 KEY LEFT", None, "RPUSH KEY v"),
    ("BZPOPMIN KEY 0", None, "ZADD KEY 1 m"),
    ("BZMPOP 0 1 KEY MAX", None, "ZADD KEY 1 m"),
    ("XREAD BLOCK 0 STREAMS KEY $", None, "XADD KEY 1-* f v"),
    ("XREAD BLOCK 0 STREAMS KEY $", GROUP, "XADD KEY 1-* f v"),
    ("XREAD BLOCK 0 STREAMS KEY KEY2 $ $", GROUP, "XADD KEY 1-* f v"),
    ("XREADGROUP GROUP g c BLOCK 0 STREAMS KEY >", GROUP, "XADD KEY 1-* f v"),
    ("XREADGROUP GROUP g c BLOCK 0 STREAMS KEY >", GROUP, "DEL KEY"),
    ("XREADGROUP GROUP g c BLOCK 0 STREAMS KEY KEY2 > >", GROUPS, "XADD KEY 1-* f v"),
    ("SSUBSCRIBE KEY", None, "SPUBLISH KEY hello"),
)
# These wait in a transaction, whose EXEC comes in a later state.
QUEUED = (
    ("GET KEY", "SET KEY 1", None),
    ("INCR KEY", "SET KEY 1", None),
    ("MGET KEY KEY2", "MSET KEY 1 KEY2 2", None),
    ("RENAME KEY KEY2", "MSET KEY 1 KEY2 2", None),
    ("SPUBLISH KEY hello", None, None),
    ("FCALL f0 1 KEY INCR KEY", "SET KEY 1", None),
    ("FCALL f1 1 KEY GET KEY", "SET KEY 1", None),
)
QUIET_S = 0.15  # Redis's cron has looked at each client several times by then
LATE_S = 10  # how much later than one side the other may answer
SILENT, CLOSED = ("+", b"(no reply)"), ("+", b"(closed)")


class Waiter:
    """One client on each side. greeting: the commands that it sends first."""

    def __init__(self, twins, node, kind, key, greeting):
        self.twins, self.node, self.greeting = twins, node, greeting
        waits, needs, serves = ((text or "").encode().replace(b"KEY", key) for text in kind)
        self.waits, self.serves = waits.split(), serves.split()
        self.needs = [command.split() for command in needs.split(b";") if command]
        if not self.serves:
            self.greeting = [*greeting, [b"MULTI"]]
        self.connections = []
        self.is_due = not self.serves  # both sides must answer at once

    def begin(self):
        """Returns when both servers have run the command. A server sends the replies to a pipeline
        together, when it has run all that it can."""
        self.connections = [server.connect() for server in self.twins.servers(self.node)]
        for c in self.connections:
            c.send_raw(b"".join(harness.encode(*words) for words in [*self.greeting, self.waits]))
            for _ in self.greeting:
                c.read()

    def execute(self):
        for c in self.connections:
            c.send("EXEC")
        self.is_due = True

    def has_reply(self):
        return self.is_due or any(is_readable(c, 0) for c in self.connections)

    def replies(self):
        """The next reply of each side, parsed."""
        self.is_due = False
        return [self._reply(side, c) for side, c in enumerate(self.connections)]

    def agree(self, ours, theirs):
        """Readers of streams differ in an open slot, as docs/details/compatibility.md says."""
        refusal = cluster_requests.refusal(ours)
        if self.waits[-1] == self.waits[-2] and cluster_requests.refusal(theirs) == "TRYAGAIN":
            if refusal == "ASK" or ours[0] in "*%" and ours[1]:  # it reads two streams
                return True
        is_asking = [b"ASKING"] in self.greeting
        if is_asking and theirs[0] == "-" and theirs[1].startswith(b"NOGROUP"):
            if refusal == "MOVED":
                return True
        return cluster_requests.agree(self.waits, ours, theirs, {"asking": is_asking})

    def _reply(self, side, c):
        try:
            if not is_readable(c, LATE_S):
                return SILENT
            return compare.parse(self.twins.without_ports(side, c.read_raw()))[0]
        except (EOFError, ConnectionResetError):
            return CLOSED

    def close(self):
        for c in self.connections:
            c.close()


class Listener:
    """One client on each side that listens for deleted keys."""

    CHANNEL = b"__keyevent@0__:del"

    def __init__(self, twins, node):
        self.node = node
        self.connections = [server.connect() for server in twins.servers(node)]
        for c in self.connections:
            c.command("SUBSCRIBE", self.CHANNEL)

    def deleted(self):
        """The keys that each side has reported. Ours may come behind a PONG."""
        ours, theirs = self.connections
        expected = keys_until_pong(theirs)
        heard = [ours.read()[2] for _ in expected if is_readable(ours, LATE_S / len(expected))]
        return sorted(heard + keys_until_pong(ours)), sorted(expected)

    def close(self):
        for c in self.connections:
            c.close()


def keys_until_pong(c):
    c.send("PING")
    return [message[2] for message in iter(c.read, [b"pong", b""])]


def is_readable(c, seconds):
    return bool(c.have or select.select([c.sock], [], [], seconds)[0])
