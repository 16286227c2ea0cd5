"""clients.py - threads that send the load through every moment, and count their confirmed writes.

Behind each batch a client increments a counter of its own, on the same connection. The reply must
be one more than the last: so no confirmed write is lost, and none runs twice. Only a connection
that ends leaves it open whether an increment has run.
"""
import contextlib
import threading
import time

import harness
import load as loads

STALL_S = 60  # without a byte of a reply
# During a long moment clients pause longer after each batch, so a slow machine gets no more work.
PAUSE_S, PAUSE_MOST_S = 0.015, 1
END = b"end-of-batch"  # no command: in each state of the server, the error repeats this name
LEDGER_DB = 3  # no drawn command reaches it; a cluster has only database 0
COUNT = "redis.pcall('SELECT', %d) return redis.call('INCR', KEYS[1])" % LEDGER_DB
WAIT = harness.encode("WAIT", 1, 20)  # short, because many moments take the replica away
NOT_NOW = ("OOM ", "LOADING ", "MISCONF ", "BUSY ")  # the increment has not run
ELSEWHERE = ("MOVED ", "READONLY ", "CLUSTERDOWN ", "UNBLOCKED ")


def encode(commands):
    return b"".join([b"*%d\r\n%b" % (len(words), b"".join(
        [b"$%d\r\n%b\r\n" % (len(word), word) for word in words])) for words in commands])


class Client(threading.Thread):
    def __init__(self, clients, load, key):
        super().__init__(daemon=True)
        self.clients, self.load, self.key = clients, load, key
        self.least = self.most = 0  # what its counter may be
        self.sending = threading.Lock()
        self.batch = []

    def _confirm(self, reply):
        """False: another server is the primary now."""
        if isinstance(reply, harness.Error):
            assert reply.text.startswith(NOT_NOW + ELSEWHERE), reply
            assert not (reply.text.startswith("MISCONF ") and self.load.plan.is_default), reply
            self.most -= 1
            return not reply.text.startswith(ELSEWHERE)
        was_evicted = self.load.plan.evicts_any_key and reply <= self.most - self.least
        assert self.least < reply <= self.most or was_evicted, \
            "%s became %d after %d confirmed increments" % (self.key, reply, self.least)
        self.least = self.most = reply
        return True

    def _send(self, c):
        self.batch = self.load.batch()
        self.most += 1
        wait = WAIT if self.load.plan.waits else b""
        c.send_raw(encode([*self.batch, [END]]) + harness.encode("EVAL", COUNT, 1, self.key) + wait)
        replies = 0
        while END not in c.read_raw():
            replies += 1
        assert replies == len(self.batch) or self.batch[-1] == loads.RESET, \
            "%d replies to %d commands" % (replies, len(self.batch))
        self.clients.batches += 1
        self.clients.commands += len(self.batch)
        is_primary = self._confirm(c.read())
        if wait:
            c.read()
        return is_primary

    def _serve(self):
        with self.clients.shape.primary.connect(timeout=STALL_S) as c:
            while self.clients.may_send.wait():
                with self.sending:
                    if self.clients.may_send.is_set() and not self._send(c):
                        return
                self.clients.pace()

    def run(self):
        try:
            while True:
                with contextlib.suppress(ConnectionError, EOFError):
                    self._serve()
                time.sleep(0.02)
        except TimeoutError:
            names = " ".join("%.20s" % command[0] for command in self.batch[:40])
            self.clients.failure = AssertionError("no reply for %d s to %s" % (STALL_S, names))
        except Exception as failure:  # the main thread raises it
            self.clients.failure = failure


class Clients:
    def __init__(self, shape, loads):
        self.shape, self.failure = shape, None
        self.batches = self.commands = self.goal = 0
        self.may_send, self.new_goal = threading.Event(), threading.Condition()
        self.renaming = threading.Lock()  # the client of renames.py holds it while it sends
        self.all = [Client(self, load, shape.tag + b"ledger:%d" % number)
                    for number, load in enumerate(loads)]
        self.may_send.set()
        for client in self.all:
            client.start()

    def check(self):
        if self.failure:
            raise self.failure

    def pace(self):
        with self.new_goal:
            ahead = self.batches - self.goal
            self.new_goal.wait(min(ahead * PAUSE_S * len(self.all), PAUSE_MOST_S))

    def let_send(self, batches):
        with self.new_goal:
            self.goal = goal = self.batches + batches
            self.new_goal.notify_all()
        harness.wait_for("clients get replies", lambda: self.check() or self.batches >= goal)

    def stop(self):
        """Returns when each has all its replies."""
        self.may_send.clear()
        for sending in self.renaming, *(client.sending for client in self.all):
            with sending:
                self.check()

    def go_on(self):
        self.may_send.set()
        self.let_send(0)

    @contextlib.contextmanager
    def paused(self):
        self.stop()
        yield
        self.go_on()

    def confirmed(self):
        return {client.key: client.least for client in self.all}

    def sent(self):
        return {client.key: client.most for client in self.all}

    def forget(self):
        """The counters were deleted during a pause. Older files still have them, so the new ones
        get other names."""
        for client in self.all:
            client.key += b"+"
            client.least = client.most = 0

    def go_back(self, counters):
        """The server has lost later increments during a pause."""
        for client in self.all:
            client.least = client.most = counters[client.key]
