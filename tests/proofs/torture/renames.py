"""renames.py - renames a large value around each moment, and counts when that transfers spans.

The drawn load seldom does so at the right time, so one more client does nothing else. A reply does
not tell a transfer from a copy, but the region does (shm/shm_layout.h): only a transfer takes a
used span to another shard in one generation. A span that is freed and used again needs three.
"""
import collections
import contextlib
import itertools
import os
import random
import signal
import struct
import threading

import clients
import harness
import load
import region_bits
import workers

COUNTS = ("all", "before", "during", "after")  # of moments; then of those with a transfer
NAMES = 8  # some of them lie in different shards
TRIES = 4  # of RENAME, until one transfers
PAUSE_S = 0.006  # grows with each RENAME of a moment, so a slow machine gets little more work
FIRST_STORE, SEARCHES = 150, 20  # of stop_in_a_transfer
USED, WHOLE = 3, 254  # a state and a class of spans
OWNER_IN_META = 24
Span = collections.namedtuple("Span", "state size_class owner generation")
SPAN_WORD = struct.Struct("<BBHI")


def read_part(server, part, offset, size):
    """Of the server's region. Returns nothing while it has none."""
    with contextlib.suppress(FileNotFoundError, struct.error), open(server.region, "rb") as file:
        at, = struct.unpack("<Q", os.pread(file.fileno(), 8,
                                           48 + 8 * region_bits.PARTS.index(part)))
        return os.pread(file.fileno(), size, at + offset) if at else b""
    return b""


def read_spans(server):
    """Their words, up to the last span that has ever had memory."""
    words = read_part(server, "span_words", 0, 8 * server.region_size // region_bits.SPAN)
    return words[:-(-len(words.rstrip(b"\0")) // 8) * 8]


def shows_transfer(old, new):
    pairs = zip(SPAN_WORD.iter_unpack(old), SPAN_WORD.iter_unpack(new))
    changes = ((Span(*a), Span(*b)) for a, b in pairs if a != b)
    return any(a.state == b.state == USED and a.owner != b.owner and
               a.generation + 1 == b.generation for a, b in changes)


def shows_open_transfer(server):
    """A transaction has given a span's meta a new owner. Its commit would change the word too."""
    spans = map(Span._make, SPAN_WORD.iter_unpack(read_spans(server)))
    return any(span.state == USED and span.size_class != WHOLE and struct.pack("<I", span.owner) !=
               read_part(server, "span_metas", region_bits.META * number + OWNER_IN_META, 4)
               for number, span in enumerate(spans))


def stop_in_a_transfer(server, c, renames):
    """Spans change their owner in the last stores of a RENAME, so it searches for their number.
    It leaves crash points armed: the server must be killed next. Only a checking build has them."""
    def has_replied_or_is_in_one():
        for pid in harness.children_of(server.process.pid):
            if harness.state_of(pid) == "T":
                harness.suspend(pid)  # declares that the master may kill it
                stops.append(shows_open_transfer(server))
                if stops[-1]:
                    return True
                os.kill(pid, signal.SIGCONT)
        if workers.has_answer(c):  # a read that waits could wait for a stopped worker
            replies.extend(c.sock.recv(4096) or b"\n\n")
        return replies.count(b"\n") >= 2

    store = FIRST_STORE
    for rename in itertools.islice(renames, SEARCHES):
        stops, replies = [], bytearray()
        c.send_raw(harness.encode("DEBUG", "CRASH-POINT", store, "STOP") + harness.encode(*rename))
        harness.wait_for("RENAME ends, or a worker stops in it", has_replied_or_is_in_one)
        if any(stops):
            return
        store = round(store * (1.5 if stops else 0.85))


class Renames:
    def __init__(self, plan, shape, running):
        self.shape, self.clients, self.sending = shape, running, running.renaming
        self.rng = random.Random("renames %d" % plan.seed)
        self.names = [shape.tag + b"renamed:%d" % number for number in range(NAMES)]
        limit = {**plan.settings, **plan.limits}.get("database-limit")
        self.has_limit, self.db = bool(limit), limit.split()[0] if limit else 0
        self.counts = collections.defaultdict(collections.Counter)  # by moment and phase
        self.moment = None  # the name of the present one
        self.server = None  # that it happens to; None: all
        self.turn, self.wake = 0, threading.Event()  # of the thread that renames meanwhile
        self.looking = threading.RLock()  # guards the rest
        self.spans = {}  # by server: its master when the phase began, and its last seen spans
        self.seen = set()  # the servers and phases of this moment's transfers
        self.phase = self.goes_on = None

    def _look(self):
        """Notes the transfers since the last look, except those of a server that has started again.
        Returns whether the primary has made one."""
        found = []
        with self.looking:
            for server, (master, old) in self.spans.items():
                self.spans[server] = master, (new := read_spans(server))
                if server.process is master and shows_transfer(old, new):
                    found.append(server)
            phase = "during" if found and self.goes_on and self.goes_on() else self.phase
            self.seen.update((server, phase) for server in found)
        return self.shape.primary in found

    def _enter(self, phase):
        with self.looking:
            self._look()
            self.phase = phase
            self.spans = {server: (server.process, read_spans(server))
                          for server in self.shape.servers}

    def _find(self, c):
        """Returns whether the value exists, and the commands that take it from name to name."""
        _, *found = c.pipeline([["SELECT", self.db], *(["EXISTS", name] for name in self.names)])
        at = found.index(1) if 1 in found else 0
        names = itertools.cycle(self.names[at:] + self.names[:at])
        return 1 in found, (["RENAME", *pair] for pair in itertools.pairwise(names))

    def _make(self, c):
        group = self.rng.choice(load.BASIC)
        commands = load.large_value(group, self.rng.randrange(2))
        if group == "list":  # it gets so many elements that an offload worker renames it
            commands = commands * 2
        c.send_raw(clients.encode([name, self.names[0], *words] for name, *words in commands))
        for _ in commands:
            c.read()

    def _connect(self):
        return self.shape.primary.connect(timeout=clients.STALL_S)

    def _transfer_once(self):
        with contextlib.suppress(ConnectionError, EOFError), self._connect() as c:
            exists, renames = self._find(c)
            if not exists:
                self._make(c)
            for rename in itertools.islice(renames, TRIES):
                if c.command(*rename) != "OK" or self._look():
                    return

    def _keep_renaming(self, has_begun, is_over):
        """Until the moment or the connection ends. It pauses when the other clients do."""
        try:
            with contextlib.suppress(ConnectionError, EOFError), self._connect() as c:
                _, renames = self._find(c)
                has_begun.set()
                while not is_over.is_set():
                    with self.sending:
                        if self.clients.may_send.is_set():
                            if c.command(*next(renames)) != "OK":
                                _, renames = self._find(c)
                            self._look()
                    self.turn += 1
                    self.wake.wait(self.turn * PAUSE_S)
                    self.wake.clear()
        except Exception as failure:  # the main thread raises it
            self.clients.failure = failure
        finally:
            has_begun.set()

    @contextlib.contextmanager
    def around(self, moment, pauses_clients):
        """The body is the moment. A thread renames meanwhile."""
        self.moment, self.server, self.turn, self.goes_on = moment, None, 0, None
        self.spans, self.seen = {}, set()
        self._enter("before")
        self._transfer_once()
        self._enter(None if pauses_clients else "during")
        has_begun, is_over = threading.Event(), threading.Event()
        thread = threading.Thread(target=self._keep_renaming, args=(has_begun, is_over),
                                  daemon=True)
        thread.start()
        has_begun.wait()  # or a short moment would be over before the thread runs
        yield
        is_over.set()
        self.wake.set()
        thread.join()
        self._enter("after")
        self._transfer_once()
        self.counts[self.moment].update(
            ["all", *{phase for server, phase in self.seen if self.server in (None, server)}])

    def moment_begins(self, server, goes_on=None):
        """All that the moment has done so far was preparation. It lasts while goes_on() is true, or
        else until its function returns or the server starts again."""
        with self.looking:
            self._enter(None if goes_on else "during")
            self.seen = {(where, "before") for where, _ in self.seen}
            self.server, self.goes_on, self.turn = server, goes_on, 0
        self.wake.set()

    def kill_everything(self, server):
        """A kill seldom hits a transfer by chance, so it first stops a worker in one."""
        with self.sending, contextlib.ExitStack() as until_the_kill:
            self.moment_begins(server, lambda: False)
            if server is self.shape.primary and self.clients.may_send.is_set():
                with contextlib.suppress(ConnectionError, EOFError):
                    c = until_the_kill.enter_context(self._connect())
                    stop_in_a_transfer(server, c, self._find(c)[1])
            server.kill_everything()
        if shows_open_transfer(server):
            self.seen.add((server, "during"))

    def write_counts(self, path):
        """Adds lines that scripts/torture sums up."""
        with open(path, "a", encoding="ascii") as file:
            for moment, counts in self.counts.items():
                print(moment, int(self.has_limit), *(counts[name] for name in COUNTS), file=file)
