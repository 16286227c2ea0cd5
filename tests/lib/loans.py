"""loans.py - a primary whose workers borrow the feed and the links (replication/replica/loans.h),
and the means to stop a worker anywhere in that work.

A worker stops itself at a crash point. Its stack then tells the line, so a test can prove where it
has been. From there ptrace moves it on by single instructions.
"""
import collections
import contextlib
import functools
import os
import pathlib
import random
import select
import signal
import socket
import struct
import subprocess
import threading
import time

import counts
import crashes
import harness
import replica_pair
import workers

PTRACE_SINGLESTEP, ET_EXEC = 9, 2
# A worker passes their crash points only with the lock STREAM, and all those of the first three.
OWN_FILES = "worker/push.c", "replication/replica/stream_feed.c", "replication/replica/loans.c"
LOCKED_FILES = *OWN_FILES, "shm/log/shm_stream.c"
UNLOCKED = "take_copies"  # but for this function's, which only a new link or worker brings
POINTS_MOST = 1000  # of one write
SWEEPS_MOST, TRIES, WARM_UP_MOST = 20, 5, 30
COUNTS_CALLS = os.path.exists("/proc/self/io")
GETACK = harness.encode("REPLCONF", "GETACK", "*")
# Only the master's early kill can end a stopped worker within a test's patience.
PATIENT = "--worker-timeout", 600000


# ---- where a process stands ----------------------------------------------------------------------

class Site(collections.namedtuple("Site", "function file line")):
    @property
    def has_lock(self):
        return self.file in LOCKED_FILES and self.function != UNLOCKED


@functools.cache
def _addr2line():
    return subprocess.Popen(["addr2line", "-f", "-e", harness.KVSTASH], text=True, bufsize=1,
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE)


@functools.cache
def _site_at(offset):
    tool = _addr2line()
    print("%x" % offset, file=tool.stdin)
    function, place = tool.stdout.readline().strip(), tool.stdout.readline().split()[0]
    path, _, line = place.rpartition(":")
    return Site(function, next((f for f in LOCKED_FILES if path.endswith(f)), path), line)


def _code_of(pid):
    """The address at which its program begins, and the range of that program's instructions."""
    program = os.readlink("/proc/%d/exe" % pid)
    maps = [line.split() for line in pathlib.Path("/proc/%d/maps" % pid).read_text().splitlines()]
    own = [([int(a, 16) for a in m[0].split("-")], m[1]) for m in maps if m[-1] == program]
    with open("/proc/%d/exe" % pid, "rb") as elf:
        is_fixed = elf.read(17)[16] == ET_EXEC  # as with sanitizers: addr2line takes its addresses
    code = next(range(*ends) for ends, rights in own if "x" in rights)
    return 0 if is_fixed else own[0][0][0], code


def _registers(pid):
    """The stack pointer and the program counter of a stopped process."""
    return [int(w, 16) for w in pathlib.Path("/proc/%d/syscall" % pid).read_text().split()[-2:]]


def crash_point_of(pid):
    """The first return address on its stack after those into the crash points' own code. On a busy
    machine the master may kill the process first; the site is then empty."""
    try:
        (base, code), (stack, _) = _code_of(pid), _registers(pid)
        with open("/proc/%d/mem" % pid, "rb", buffering=0) as memory:
            words = struct.unpack("64Q", os.pread(memory.fileno(), 512, stack))
    except (OSError, IndexError, ValueError, struct.error):
        harness.wait_for("its death", lambda: harness.is_gone(pid), 10)
        return Site("", "", "")
    sites = (_site_at(word - 1 - base) for word in words if word in code)
    return next(site for site in sites if not site.file.endswith("shm_crash.c"))


def step(pid, instructions):
    """Moves a stopped process on, and leaves it stopped. Returns where it stands; None: in a
    library, or the master has killed it meanwhile."""
    if counts.libc.ptrace(counts.PTRACE_SEIZE, pid, None, None) != 0:
        if harness.state_of(pid) == "T":
            raise harness.Skip("single steps: ptrace is not allowed")
        return None
    for _ in range(instructions + 1):
        if not os.WIFSTOPPED(os.waitpid(pid, counts.WAIT_ALL)[1]):
            return None
        counts.libc.ptrace(PTRACE_SINGLESTEP, pid, None, None)
    if not os.WIFSTOPPED(os.waitpid(pid, counts.WAIT_ALL)[1]):
        return None
    site = None
    with contextlib.suppress(OSError, IndexError, ValueError):
        (base, code), (_, at) = _code_of(pid), _registers(pid)
        site = _site_at(at - base) if at in code else None
    if counts.libc.ptrace(counts.PTRACE_DETACH, pid, None, None) != 0:
        os.waitpid(pid, counts.WAIT_ALL)  # its parent gets it only after its tracer
    return site


def points_in_source(*functions):
    """{(file, line)}: those of OWN_FILES that each write passes, and those of these functions."""
    found, function = set(), ""
    for file in LOCKED_FILES:
        for n, line in enumerate(pathlib.Path(harness.TOP, file).read_text().splitlines(), 1):
            function = line.split("(")[0] if line[:1].isalpha() else function
            is_passed = function != UNLOCKED if file in OWN_FILES else function in functions
            if is_passed and "SHM_POINT();" in line:
                found.add((file, str(n)))
    return found


def send_signal(pid, number):
    """The master may have killed the process."""
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, number)


# ---- replicas ------------------------------------------------------------------------------------

@contextlib.contextmanager
def pair(*options, **more):
    """A Primary with write-quorum 2 and one replica."""
    with harness.Kvstash(*PATIENT, *options, **more) as server, harness.Kvstash() as replica:
        replica_pair.follow(replica, server)
        with harness.settings({"write-quorum": 2}, server):
            primary = Primary(server, replica)
            yield primary
            primary.check_all()


class Link:
    """The test in the part of a replica. It keeps the stream's commands, and answers each GETACK
    while `answers` is set."""

    def __init__(self, server):
        self.server, self.answers, self.commands, self.has_ended = server, True, [], False
        self._open("?", -1)
        self.id, offset = self.greeting.split()[1:]
        self.offset = self.asked = int(offset)
        self._skip_newlines()
        line, at = self.c._line(0)
        while len(self.c.have) < at + int(line[1:]):
            self.c._more()
        del self.c.have[:at + int(line[1:])]
        self._follow()

    def _skip_newlines(self):
        while not self.c.have.lstrip(b"\n"):
            self.c._more()
        self.c.have = self.c.have.lstrip(b"\n")

    def _open(self, *place):
        self.c = self.server.connect(greets=False)
        self.c.send("PSYNC", *place)
        self._skip_newlines()
        self.greeting = self.c.read()

    def _follow(self):
        self.c.send_raw(self.ack())
        self.c.sock.settimeout(None)
        self.has_ended = False
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        with contextlib.suppress(EOFError, ConnectionError):
            while True:
                self.commands.append(self.c.read_raw())
                self.offset += len(self.commands[-1])
                if self.commands[-1] == GETACK:
                    answers, self.asked = self.answers, self.offset
                    if answers:
                        self.c.send_raw(self.ack())
        self.has_ended = True

    def ack(self):
        return harness.encode("REPLCONF", "ACK", self.offset)

    def expect_end(self):
        """Far sooner than repl-timeout, after which a real replica would give up."""
        harness.wait_for("the link ends", lambda: self.has_ended, 10)
        self.c.close()

    def hang_up(self):
        self.c.sock.shutdown(socket.SHUT_RDWR)
        self.expect_end()

    def come_back(self):
        self._open(self.id, self.offset + 1)
        assert self.greeting.startswith("CONTINUE"), self.greeting
        self._follow()

    def command(self, _, key):
        """GET or LLEN, as far as Writer.check needs them."""
        return sum(b"\r\n%s\r\n" % key.encode() in command for command in self.commands)


# ---- the primary ---------------------------------------------------------------------------------

class Writer:
    """A client of one worker. Each write adds one to a counter, and an element to a list."""

    def __init__(self, server, worker):
        self.c, self.count, others = server.connect(), 0, []
        while b" worker=%d" % worker not in self.c.command("CLIENT", "INFO"):
            others.append(self.c)  # while it stays, the next one goes elsewhere
            self.c = server.connect()
        self.counter, self.list = "counter:%d" % worker, "list:%d" % worker

    def send(self, size=0):
        self.count += 1
        self.c.send_raw(harness.encode("RPUSH", self.list, str(self.count).ljust(size)) +
                        harness.encode("INCR", self.counter))

    def confirm(self):
        replies = self.c.read(), self.c.read()
        assert replies == (self.count, self.count), (replies, self.count)

    def write(self):
        self.send()
        self.confirm()

    def has_reply(self, seconds=0, lines=2):
        while self.c.have.count(b"\n") < lines and select.select([self.c.sock], [], [], seconds)[0]:
            self.c._more()
        return self.c.have.count(b"\n") >= lines

    def check(self, replica):
        got = int(replica.command("GET", self.counter)), replica.command("LLEN", self.list)
        assert got == (self.count, self.count), "the replica has %s of %d" % (got, self.count)


class Primary:
    """A server with two workers, whose replies wait for the replica. `victim` and `other` write."""

    def __init__(self, server, replica):
        self.server, self.replica = server, replica
        self.point, self.sites = 0, {}  # the last crash point, and {site: point} of the last sweep
        assert server.command("CONFIG", "SET", "worker-balance", "even") == "OK"
        self.victim, self.other = Writer(server, 0), Writer(server, 1)
        self.syncs = self.count_syncs()
        self.other.write()

    def count_syncs(self):
        stats = self.server.info("stats")
        return int(stats["sync_full"]), int(stats["sync_partial_ok"])

    def expect_reconnects(self, n):
        self.syncs = self.syncs[0], self.syncs[1] + n

    def pid(self, name):
        """Waits for it, if a successor is taking over."""
        seen = []
        harness.wait_for(name, lambda: seen.append(replica_pair.pids(self.server).get(name)) or
                         seen[-1] and not harness.is_gone(seen[-1]))
        return seen[-1]

    def check(self):
        """The replica has each write once, and its link has stayed."""
        self.victim.check(self.replica)
        self.other.check(self.replica)
        assert self.count_syncs() == self.syncs, (self.count_syncs(), self.syncs)

    def check_all(self):
        self.check()
        replica_pair.same_data(self.server, self.replica)

    @contextlib.contextmanager
    def loan_out(self):
        """Stops the replicator while both workers have its links. Yields its pid."""
        replicator = self.pid("replicator")

        def goes_without_it():
            for writer in (self.victim, self.other) * 3:
                writer.write()
            harness.stop_at_rest(replicator)
            is_lent = True
            for writer in self.other, self.victim:
                writer.send()
                if not writer.has_reply(0.2):
                    is_lent = False
                    os.kill(replicator, signal.SIGCONT)
                writer.confirm()
            return is_lent

        harness.wait_for("a loan", goes_without_it)
        try:
            yield replicator
        finally:
            send_signal(replicator, signal.SIGCONT)

    def has_crash_points(self):
        return self.victim.c.command("DEBUG", "CRASH-POINT", 0) == "OK"

    def _warm_up(self, pid):
        """A new worker needs the sockets, and the replicator lends only to busy workers. So the
        victim writes until it wakes nobody, for which a worker uses write(2)."""
        calls = []
        while len(calls) < WARM_UP_MOST and (len(calls) < 3 or calls[-3] != calls[-1]):
            self.victim.write()
            calls.append(counts.field(pid, "io", "syscw") if COUNTS_CALLS else 0)

    def stop_at(self, point, size=0, warms_up=True):
        """The victim sends a write, and its worker stops at that crash point. Returns its pid;
        None: the write had fewer points, and is confirmed."""
        victim, pid = self.victim, workers.of(self.victim.c, 0)[0]
        crashes.expect("killed by the master, made no progress", pid)

        def has_stopped(lines):
            while not victim.has_reply(0.001, lines):
                if harness.state_of(pid) in "TZX":
                    return True
            return False

        def ask(*words):
            victim.c.send("DEBUG", "CRASH-POINT", *words)
            if has_stopped(1):  # in the work of a timer
                send_signal(pid, signal.SIGCONT)
            assert victim.c.read() == "OK"

        if warms_up:
            self._warm_up(pid)
        ask(point, "STOP")
        victim.send(size)
        if has_stopped(2):
            return pid
        victim.confirm()
        ask(0)
        return None

    def interrupt(self, point, fate, size=0):
        """fate(self, pid, site) deals with the stopped worker. False: there is no such point."""
        self.point, pid = point, self.stop_at(point, size)
        if pid:
            site = crash_point_of(pid)
            harness.remarks.append("point %d: %s" % (point, site))
            self.sites.setdefault(site, point)
            fate(self, pid, site)
            self.victim.confirm()
            self.check()
        return bool(pid)

    def sweep(self, fate, size=0, functions=()):
        """Interrupts a write at each of its crash points. An owner's timer may take the work from
        the worker, so this repeats until all points in the source have had their turn."""
        self.sites, first = {}, 1
        for _ in range(SWEEPS_MOST):
            for point in range(first, POINTS_MOST):
                if not any(self.interrupt(point, fate, size) for _ in range(TRIES)):
                    break
            missed = points_in_source(*functions) - {(s.file, s.line) for s in self.sites}
            if not missed:
                return
            first = max(1, min(self.points_with_lock(), default=1) - random.randrange(20))
        raise AssertionError("no worker has stopped at %s" % sorted(missed))

    def points_with_lock(self):
        """Of the last sweep: a number for each line."""
        return sorted(point for site, point in self.sites.items() if site.has_lock)

    def early_kills(self):
        log = pathlib.Path(self.server.dir, "log").read_text()
        return log.count("blocked other processes and made no progress")


# ---- what becomes of a stopped worker ------------------------------------------------------------

def _beside_other(primary, pid, number):
    """In half of the cases the other worker's write meets the stopped one."""
    is_early = random.random() < 0.5
    if is_early:
        primary.other.send()
        primary.other.has_reply(0.002)
    send_signal(pid, number)
    if not is_early:
        primary.victim.has_reply(harness.REPLY_S)
        primary.other.send()
    primary.other.confirm()


def dies(primary, pid, _):
    _beside_other(primary, pid, signal.SIGKILL)


def dies_with_lock(primary, pid, site):
    """Also in the claim of a span. A death costs more time than a short stop."""
    dies_here = site.has_lock or site.file.endswith("shm_span.c")
    _beside_other(primary, pid, signal.SIGKILL if dies_here else signal.SIGCONT)


def goes_on(primary, pid, site):
    """The pause may outlast a loan's term, so that an owner waits for the lock."""
    time.sleep(random.uniform(0, 0.05) if site.has_lock else 0)
    _beside_other(primary, pid, signal.SIGCONT)


def stays(primary, pid, site):
    """With a shard's lock it would block others for worker-timeout, which other tests cover."""
    if site.has_lock:
        began = time.monotonic()
        primary.other.write()
        harness.assert_within(0.5, time.monotonic() - began, "a write beside a stopped worker")
    send_signal(pid, signal.SIGCONT)
