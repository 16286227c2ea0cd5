"""answers.py - clients of a group that remember what they were told, and by which primary.

They append numbers to a list, and ask how long it is. Every primary has a token, higher than all
before it, and tells it with each answer. So it shows at once if a primary answers when a later one
has, or if it does not know what somebody was told; and in the end what is lost, or there twice.
"""
import collections
import contextlib
import re
import threading
import time

import harness  # noqa: E402

STATE = ("KVSTASH", "STATE")
REST_S = 0.002
CONNECT_S = 1


class Book:
    """What all clients were told. holds: no primary may lack what an earlier one has told."""

    def __init__(self, holds):
        self.holds, self.done = holds, False
        self.key = "list0"  # another one for each round: short lists are looked through fast
        self.token = 0  # of the newest primary that has answered
        self.first = {}  # when each primary first answered: by token
        self.longest = collections.Counter()  # list of which a client was told
        self.writes = collections.defaultdict(list)  # key: (number, length, answered, sent)
        self.reads, self.wrong = 0, []

    @staticmethod
    def lasted(lost):
        """For how many seconds a primary has taken these, at least: clients may stand still."""
        return max(0, max(w[3] for w in lost) - min(w[2] for w in lost)) if lost else 0

    def begin(self, key):
        self.key = key
        self.longest.clear()

    def take(self, key, length, token):
        self.first.setdefault(token, time.monotonic())
        self.token = max(self.token, token)
        place = key if self.holds else (key, token)
        self.longest[place] = max(self.longest[place], length)

    def look_at(self, leads, key):
        """What of the list is lost; that comes only where replies are not held. leads(): who does
        now; on a busy machine that changes, or nobody has a lease for a moment."""
        told = list(self.writes[key])  # first: a client may be late with its last number
        found = []

        def is_told():
            with contextlib.suppress(OSError, EOFError):
                primary = leads()
                found[:] = [primary and primary.command("LRANGE", key, 0, -1)]
            return found and isinstance(found[0], list)

        harness.wait_for("what the leader has", is_told)
        have = [int(n) for n in found[0]]
        assert len(set(have)) == len(have), "%s has numbers twice" % key
        if self.holds:
            moved = [w for w in told if len(have) < w[1] or have[w[1] - 1] != w[0]]
            assert not moved, "acknowledged, and lost: %s" % moved[:5]
        there = set(have)
        return [w for w in told if w[0] not in there]


def token_of(state):
    found = re.search(rb"\nleads:(\d+)", state) if isinstance(state, bytes) else None
    return int(found[1]) if found else 0


class Client(threading.Thread):
    """Asks the server that choose() names, until the connection ends. place: from which machine."""

    def __init__(self, book, choose, place, number, step):
        super().__init__(daemon=True)
        self.book, self.choose, self.place = book, choose, place
        self.number, self.step = number, step
        self.pause, self.last = 0.0, time.monotonic()

    def ask(self, c, writes):
        """False: it was no answer of a primary."""
        book, key = self.book, self.book.key
        question = ("RPUSH", key, self.number) if writes else ("LLEN", key)
        newest, known, sent = book.token, dict(book.longest), time.monotonic()
        c.send_raw(b"".join(harness.encode(*q) for q in (STATE, question, STATE)))
        before, length = token_of(c.read()), c.read()
        now = time.monotonic()
        if not isinstance(length, int) or not (before or writes):
            return False
        try:
            token = max(before, token_of(c.read()))
        except (OSError, EOFError):
            token = before
        least = known.get(key if book.holds else (key, token), 0) + writes
        if token < newest:
            book.wrong.append("%d answers when %d has" % (token, newest))
        elif length < least:
            book.wrong.append("%d knows %d of %d numbers in %s" % (token, length, least, key))
        book.take(key, length, token)
        if writes:
            book.writes[key].append((self.number, length, now, sent))
            self.pause, self.last = max(self.pause, now - self.last), now
        else:
            book.reads += 1
        return True

    def converse(self):
        writes = True
        host, port = self.choose()
        with harness.Connection(port, timeout=CONNECT_S, address=host) as c:
            while not self.book.done:
                self.number += self.step
                if not self.ask(c, writes):
                    return
                writes = not writes
                time.sleep(REST_S)

    def run(self):
        self.place.take_thread()
        while not self.book.done:
            try:
                self.converse()
            except (OSError, EOFError):
                pass
            time.sleep(REST_S)
