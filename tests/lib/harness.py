"""harness.py - what every integration test needs: servers on free ports in a directory of their own, raw connections,
and the end of a server looked at.

The idea: a test is one function given to run(); servers are context managers whose end is part of the test. When the
with-block of a Kvstash ends, the region check must find nothing, SIGTERM must lead to exit status 0, and the region's
file must be gone. What went wrong is an exception; run() then prints it with every server's log and exits 1.
A crash of any process fails the test too, unless it is declared (crashes.py).

    #!/usr/bin/python3
    import harness

    def main():
        with harness.Kvstash(workers=2) as server:
            with server.connect() as c:
                assert c.command("SET", "a", "1") == "OK"

    harness.run(main)

Replies are Python values: simple strings are str, bulk strings bytes, errors Error, null None; maps become dicts (lists of
pairs if a key can't be hashed), sets lists, verbatim strings bytes. Connection.read_raw() gives one reply's bytes instead.

The server under test is $KVSTASH, or build/kvstash. Every wait has an end: START_S, STOP_S, REPLY_S, WAIT_S.
"""
import collections
import contextlib
import functools
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import traceback

sys.dont_write_bytecode = True
import crashes  # noqa: E402
import seeds  # noqa: E402

TOP = os.path.abspath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
KVSTASH = os.environ.get("KVSTASH", os.path.join(TOP, "build", "kvstash"))
START_S = 60  # whoever comes up to one of these hangs: no machine is so busy
WAIT_S = 180
STOP_S = 60
REPLY_S = 120
WHOLE_REGION = "--auto-maxmemory", "no"  # for tests of a full region: no limit stops clients before
READY = "Ready to accept connections"
BULK = ord("$")
STARTS = 3  # attempts: another program may take the port between finding it and binding it
# A region also works as a file on disk, so tests run in a container with 64 MB of /dev/shm.
REGIONS = os.environ.get("KVTEST_REGIONS") or ("/dev/shm" if shutil.disk_usage("/dev/shm").total >= 2 << 30 else "/var/tmp")
# The server moves clients at random. Cases that need a client on a certain worker run only without that.
MOVES = os.environ.get("KVTEST_MOVES", "0") != "0"

servers = []  # all that were started, for the logs of a failed test
remarks = collections.deque(maxlen=3)  # the last error replies, and what else explains a failure
running = []  # the name of the case that runs, if the program has several


class Skip(Exception):
    """The test can't run here; its text is the reason."""


class Error:
    """An error reply: text without the '-'."""

    def __init__(self, text):
        self.text = text

    def __eq__(self, other):
        return isinstance(other, Error) and self.text == other.text

    def __hash__(self):
        return hash(self.text)

    def __repr__(self):
        return "Error(%r)" % self.text


def wait_for(what, condition, seconds=WAIT_S):
    """Until the condition is true, which is asked again and again."""
    end = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < end, "not within %d s: %s" % (seconds, what)
        time.sleep(0.01)


def assert_within(limit_s, took_s, what):
    """A limit of elapsed time in a quick_* program. A busy machine can miss any such limit, so the
    gate of .ci/run leaves it to the whole run."""
    if os.environ.get("KVTEST_UNTIMED") != "1":
        assert took_s < limit_s, "%s took %.2f s; the limit is %g s" % (what, took_s, limit_s)


def state_of(pid):
    """The letter of proc(5): R, S, D, T, Z ..; X: it is not there."""
    try:
        with open("/proc/%d/stat" % pid, encoding="ascii") as f:
            return f.read().rsplit(")", 1)[1].split()[0]
    except (FileNotFoundError, ProcessLookupError):
        return "X"


def is_gone(pid):
    """Of a zombie nothing is left but its number."""
    return state_of(pid) in "ZX"


EPOLL_WAITS = {"x86_64": ("232", "281"), "aarch64": ("22",)}  # numbers of system calls


def suspend(pid):
    """SIGSTOP. Declares that the master may kill this process if others wait too long for it."""
    crashes.expect("killed by the master, (made no progress|took no free slot)", pid)
    os.kill(pid, signal.SIGSTOP)


def is_in_wait(pid, waits=EPOLL_WAITS):
    """Is the process between two turns of its loop? True if that cannot be known here."""
    try:
        with open("/proc/%d/syscall" % pid, encoding="ascii") as f:
            return f.read().split()[0] in waits[os.uname().machine]
    except (FileNotFoundError, PermissionError, KeyError):
        return True


def stop_at_rest(pid, waits=EPOLL_WAITS):
    """SIGSTOP between two turns of its loop, where it has no lock and no epoch that others would
    wait for. A process whose reply has just come may still be in its turn."""

    def stands_in_its_wait():
        suspend(pid)
        wait_for("process %d stands still" % pid, lambda: state_of(pid) == "T")
        if is_in_wait(pid, waits):
            return True
        os.kill(pid, signal.SIGCONT)
        return False

    wait_for("process %d is at rest" % pid, stands_in_its_wait)


def children_of(pid):
    """Those that its main thread has forked."""
    with open("/proc/%d/task/%d/children" % (pid, pid), encoding="ascii") as f:
        return [int(child) for child in f.read().split()]


def busy_s(pids):
    """Processor time that these processes have used so far, whatever else the machine does."""
    ticks = 0
    for pid in pids:
        with open("/proc/%d/stat" % pid, encoding="ascii") as f:
            fields = f.read().rsplit(")", 1)[1].split()
        ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


PORTS = {}  # those of this test, each with the mark that keeps other tests from it


def free_port(first=10000, beside=0):
    """A free port, which no other test gets while this one runs, nor any client's connection: those begin at 32768. Its mark is
    an abstract unix socket, which goes with its process. beside: so much higher must be a free one, too."""
    while True:
        port = random.SystemRandom().randrange(first, first + 10000)
        mark = socket.socket(socket.AF_UNIX)
        try:
            mark.bind("\0kvstash-test-%d" % port)
            with socket.socket() as a, socket.socket() as b:
                a.bind(("127.0.0.1", port))
                b.bind(("127.0.0.1", port + beside if beside else 0))
        except OSError:
            mark.close()
            continue
        PORTS[port] = mark
        return port


silent = []  # sockets of silent_port


def silent_port():
    """A port that this test holds, and at which nobody answers: for servers that are told of an address in vain. A number that is
    only written down may be somebody else's."""
    port = free_port()
    silent.append(socket.socket())
    silent[-1].bind(("127.0.0.1", port))
    return port


def encode(*args):
    """One request: str (as UTF-8), bytes, int or float arguments."""
    parts = [b"*%d\r\n" % len(args)]
    for a in args:
        if not isinstance(a, bytes):
            a = str(a).encode()
        parts.append(b"$%d\r\n%b\r\n" % (len(a), a))
    return b"".join(parts)


GREETING = (("HELLO", 2), ("CLIENT", "SETINFO", "LIB-NAME", "harness"),
            ("CLIENT", "SETINFO", "LIB-VER", "1.0"))
GREETING_BYTES = b"".join(encode(*words) for words in GREETING)
NETWORK = os.readlink("/proc/self/ns/net")  # where the program began


def is_reachable_by_tests(address):
    """Is it this machine's own, or does the thread have a network namespace of its own? A test that
    has forgotten to enter one must not speak to a stranger who has the address outside."""
    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET) as s, \
            contextlib.suppress(OSError):
        s.bind((address, 0))
        return True
    return os.readlink("/proc/thread-self/ns/net") != NETWORK


class Connection:
    """A raw connection: what is sent and what is answered, byte for byte; no retries."""

    def __init__(self, port=None, path=None, timeout=REPLY_S, address="127.0.0.1"):
        if path:
            self.sock = socket.socket(socket.AF_UNIX)
            self.sock.settimeout(timeout)
            self.sock.connect(path)
        else:
            assert is_reachable_by_tests(address), "%s is somebody else's address" % address
            self.sock = socket.create_connection((address, port), timeout=timeout)
            self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.have = bytearray()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.sock.close()

    def greet(self):
        """Sends what current libraries send first. Like them, it ignores errors in the replies."""
        self.send_raw(GREETING_BYTES)
        for _ in GREETING:
            self.read()
        return self

    def end(self):
        """Closed by the server: it does not list this client any more."""
        self.send("QUIT")
        while self.sock.recv(1 << 16):
            pass
        self.close()

    def send(self, *args):
        self.sock.sendall(encode(*args))

    def send_raw(self, data):
        self.sock.sendall(data)

    def command(self, *args):
        return self.pipeline([args])[0]

    def pipeline(self, commands):
        """Sends all, then reads all replies."""
        self.send_raw(b"".join(encode(*c) for c in commands))
        replies = []
        for args in commands:
            replies.append(self.read())
            if isinstance(replies[-1], Error):
                remarks.append("%.100r was refused: %.200s" % (args, replies[-1].text))
        return replies

    def _more(self):
        data = self.sock.recv(1 << 18)
        if not data:
            raise EOFError("connection closed by the server")
        self.have += data

    def _line(self, at):
        while (end := self.have.find(b"\r\n", at)) < 0:
            self._more()
        return bytes(self.have[at:end]), end + 2

    def _bytes(self, at, n):
        while len(self.have) < at + n + 2:
            self._more()
        return bytes(self.have[at:at + n]), at + n + 2

    def _items(self, at, count):
        """There may be millions, so strings that have come already are taken without a call."""
        items, have = [], self.have
        for _ in range(count):
            end = have.find(b"\r\n", at)
            size = int(have[at + 1:end]) if end > 0 and have[at] == BULK else -1
            if 0 <= size <= len(have) - end - 4:
                item, at = bytes(have[end + 2:end + 2 + size]), end + 4 + size
            else:
                item, at = self._parse(at)
            items.append(item)
        return items, at

    def _parse(self, at):
        line, at = self._line(at)
        kind, rest = line[:1], line[1:]
        if kind == b"+":
            return rest.decode("utf-8", "backslashreplace"), at
        if kind == b"-":
            return Error(rest.decode("utf-8", "backslashreplace")), at
        if kind in b":(":
            return int(rest), at
        if kind == b"_":
            return None, at
        if kind == b"#":
            return rest == b"t", at
        if kind == b",":
            return float(rest), at
        if kind in b"$=":
            if int(rest) < 0:
                return None, at
            text, at = self._bytes(at, int(rest))
            return (text[4:] if kind == b"=" else text), at
        if kind in b"*~>%":
            if int(rest) < 0:
                return None, at
            items, at = self._items(at, int(rest) * (2 if kind == b"%" else 1))
            if kind != b"%":
                return items, at
            pairs = list(zip(items[::2], items[1::2]))
            try:
                return dict(pairs), at
            except TypeError:
                return pairs, at
        raise ValueError("not a reply: %r" % line[:80])

    def read(self):
        value, end = self._parse(0)
        del self.have[:end]
        return value

    def read_raw(self):
        _, end = self._parse(0)
        raw = bytes(self.have[:end])
        del self.have[:end]
        return raw

    def read_huge(self):
        """The bytes of the only reply that is due, without a step for each element; the reply to an
        ECHO marks its end. Its arrays must have the lengths that they announce, which is seen by
        how lines begin: so it is for RESP2, and strings that begin with none of `$*:+`."""
        if self._line(0)[0][:1] != b"*":
            return self.read_raw()
        end = b"$12\r\nend of reply\r\n"
        self.send("ECHO", "end of reply")
        while not self.have.endswith(end):
            self._more()
        raw, self.have = bytes(self.have[:-len(end)]), bytearray()
        announced = sum(map(int, re.findall(rb"\n\*(\d+)", b"\n" + raw)))
        found = sum(raw.count(b"\n%c" % kind) for kind in b"$*:+")
        assert found == announced, "%d elements instead of %d" % (found, announced)
        return raw

    def read_to_end(self):
        """All bytes until the server closes."""
        try:
            while True:
                self._more()
        except (EOFError, ConnectionResetError):
            data, self.have = bytes(self.have), bytearray()
            return data


class Beside:
    """A thread with a connection of its own that does work(connection, turn) again and again until the with-block ends. If that
    fails, the test fails."""

    def __init__(self, server, work):
        self.connection, self.work, self.stop, self.error = server.connect(), work, threading.Event(), None
        self.thread = threading.Thread(target=self.run, daemon=True)

    def run(self):
        try:
            turn = 0
            while not self.stop.is_set():
                self.work(self.connection, turn)
                turn += 1
        except Exception as e:  # told by __exit__
            self.error = e

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.stop.set()
        self.thread.join(2 * REPLY_S)
        assert not self.thread.is_alive(), "what runs beside the test does not end"
        self.connection.close()
        if self.error:
            raise AssertionError("beside the test: %r" % self.error) from self.error


class Server:
    """A server process in a temporary directory, on a free port of 127.0.0.1."""

    name = "server"
    ready = READY  # what its log says then

    def __init__(self, *options):
        self.options = [str(o) for o in options]
        self.process = None
        self.port = 0
        self.dir = tempfile.mkdtemp(prefix="kvstash-test-")
        self.log_path = os.path.join(self.dir, "log")
        self.log = ""  # the whole log, once stopped
        self.may_be_refused = False  # True: the test has workers try what they may not do
        self.begun = 0  # where in it the last start began
        self.earlier = 0  # characters of it that are of earlier cases
        servers.append(self)

    def arguments(self):
        raise NotImplementedError

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.discard()
            raise
        return self

    def __exit__(self, kind, *_):
        try:
            if kind is None:
                self.stop()
        finally:
            self.discard()

    def start(self):
        """Runs the server and waits until it says in its log that it is ready, and answers PING."""
        for attempt in range(STARTS):
            self.port = free_port()
            self.begun = len(self.read_log())
            with open(self.log_path, "ab") as log:
                self.process = subprocess.Popen(self.arguments() + self.options, stdin=subprocess.DEVNULL, stdout=log,
                                                stderr=subprocess.STDOUT, cwd=self.dir)
            if self._wait_ready():
                return
            if "in use" not in self.read_log() or attempt + 1 == STARTS:
                raise AssertionError("%s did not start: status %s" % (self.name, self.process.returncode))

    def _wait_ready(self):
        """False: the process ended."""
        end = time.monotonic() + START_S
        while time.monotonic() < end:
            if self.process.poll() is not None:
                return False
            try:
                with self.connect(timeout=1, greets=False) as c:
                    if c.command("PING") is not None and self.ready in self.read_log()[self.begun:]:
                        return True
            except (OSError, EOFError):
                pass
            time.sleep(0.02)
        raise AssertionError("%s not ready after %d s" % (self.name, START_S))

    def connect(self, greets=True, **more):
        """A client that has greeted as libraries do. greets=False: it has sent nothing yet."""
        c = self.open_connection(**more)
        return c.greet() if greets else c

    def open_connection(self, **more):
        return Connection(self.port, **more)

    def command(self, *args):
        """One command on a connection of its own, as redis-cli sends it."""
        with self.connect(greets=False) as c:
            return c.command(*args)

    def info(self, *sections):
        """INFO as a dict of its fields."""
        lines = self.command("INFO", *sections).decode().split("\r\n")
        return dict(line.split(":", 1) for line in lines if ":" in line and not line.startswith("#"))

    def cli(self, *args, stdin=None, timeout=REPLY_S):
        """redis-cli's standard output."""
        done = subprocess.run(["redis-cli", "-p", str(self.port)] + [str(a) for a in args], input=stdin, timeout=timeout,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        return done.stdout.decode("utf-8", "backslashreplace")

    def read_log(self):
        """Its whole lines: a reader may see a part of a write that crosses a page boundary."""
        try:
            with open(self.log_path, encoding="utf-8", errors="backslashreplace") as f:
                text = f.read()
            return text[:text.rfind("\n") + 1]
        except FileNotFoundError:
            return self.log

    def check_log(self):
        """A sanitizer's report of a process that was replaced, or what a sealed worker wanted: no client need have noticed."""
        crashes.add_from_log(self.read_log())
        wrong = "runtime error:|Sanitizer: " + ("" if self.may_be_refused else "|(?:was refused|blocked) the system call")
        report = [line for line in self.read_log().splitlines() if re.search(wrong, line)]
        assert not report, "%s: %s" % (self.name, report[0])

    def is_running(self):
        return self.process.poll() is None

    def wait_end(self):
        """The exit status of a server that is ending."""
        return self.process.wait(STOP_S)

    def stop(self):
        """SIGTERM if it still runs; the exit status must be 0."""
        if self.is_running():
            self.process.send_signal(signal.SIGTERM)
        status = self.wait_end()
        assert status == 0, "%s ended with status %d" % (self.name, status)

    def discard(self):
        """Ends what still runs and removes the directory; keeps the log's text."""
        if self.process and self.is_running():
            self.process.kill()
            self.process.wait(STOP_S)
        self.log = self.read_log()
        crashes.keep_evidence(self.dir, self.log)
        shutil.rmtree(self.dir, ignore_errors=True)


class Kvstash(Server):
    """The server under test; its end is checked (see the head)."""

    name = "kvstash"
    program = None  # what the next start runs in the place of KVSTASH, such as a released version

    def __init__(self, *options, workers=2, region_size=512 << 20, check=True, saves=False):
        super().__init__(*options)
        self.saves = ["--save", ""] if not saves else []  # True: the save points are those of files, or the default ones
        self.workers = workers  # None: not given
        self.region_size = region_size  # None: not given
        self.check = check  # False: the test breaks what stop() looks at (password, debug commands)
        self.region = os.path.join(REGIONS, os.path.basename(self.dir))
        self.announced = "7.0.15"  # as the redis-server that tests compare with; None: not given

    def arguments(self):
        workers = ["--workers", str(self.workers)] if self.workers is not None else []
        size = ["--region-size", str(self.region_size)] if self.region_size is not None else []
        announced = ["--redis-version", self.announced] if self.announced else []
        return [self.program or KVSTASH, "--port", str(self.port), *workers, *announced, "--dir", self.dir,
                "--region", self.region, *size, "--enable-debug-command", "yes"] + self.saves

    def worker_of(self, connection):
        """The number of the worker that serves this connection."""
        line = connection.command("CLIENT", "INFO").decode()
        return int(line.rstrip().rsplit("worker=", 1)[1].split()[0])

    def spread_clients(self):
        """New clients go to the worker with the fewest, and stay there. Releases before 0.6.0
        always do that, and refuse the setting."""
        self.command("CONFIG", "SET", "worker-balance", "even")

    def connect_all(self, **more):
        """One connection on each worker, in order of workers. It calls spread_clients."""
        self.spread_clients()
        found, spare, end = {}, [], time.monotonic() + START_S
        while len(found) < self.workers and time.monotonic() < end:
            if len(spare) > 20 * self.workers:  # one is late, or has no successor yet
                time.sleep(0.1)
            c = self.connect(**more)
            worker = self.worker_of(c)
            if worker in found:
                spare.append(c)  # kept open meanwhile, so that the next one goes elsewhere
            else:
                found[worker] = c
        for c in spare:
            c.close()
        assert len(found) == self.workers, "connections only on workers %s" % sorted(found)
        return [found[w] for w in sorted(found)]

    def busy_s(self):
        """Processor time that its processes have used so far."""
        total = 0
        for pid in children_of(self.process.pid):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # an offload worker has ended
                total += busy_s([pid])
        return total

    def wait_alone(self, *connections):
        """Until these are its only clients: one that was closed counts until its worker has seen
        that."""
        line = b"\nconnected_clients:%d\r" % len(connections)
        wait_for("other clients are gone",
                 lambda: line in connections[0].command("INFO", "clients"))

    def check_region(self):
        reply = self.command("DEBUG", "CHECK-REGION")
        assert reply == "OK", "region check: %r" % reply

    def expect_logged(self, text, since=None):
        """Children hand what they log to the master, so an answer may come before it. since: characters of the log to pass over;
        those of earlier cases are."""
        since = self.earlier if since is None else since
        wait_for("%r in the log" % text, lambda: text in self.read_log()[since:])

    def kill_everything(self):
        """-9 to every process. The master is stopped first, so that it starts nobody anew meanwhile."""
        os.kill(self.process.pid, signal.SIGSTOP)
        wait_for("the master stands still", lambda: state_of(self.process.pid) == "T")  # until then it may reap who is listed
        pids = [self.process.pid] + children_of(self.process.pid)
        for number in signal.SIGSTOP, signal.SIGKILL:  # at once: nobody takes the place of one that is dead already
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):  # children end with their master, and may have been reaped
                    os.kill(pid, number)
        self.process.wait(STOP_S)
        wait_for("all are dead", lambda: all(is_gone(p) for p in pids))

    def stop(self):
        if self.check and self.is_running():
            self.check_region()
        super().stop()
        assert not os.path.exists(self.region), "%s was left behind" % self.region

    def discard(self):
        super().discard()
        if os.path.exists(self.region):
            os.unlink(self.region)


@functools.cache
def redis_version():
    return re.search(r"v=(\S+)", subprocess.check_output(["redis-server", "--version"], text=True))[1]


class Redis(Server):
    """redis-server 7.0.15, to compare with, or another program; nothing on disk."""

    name = "redis-server"
    any_version = False

    def __init__(self, *options, program="redis-server"):
        super().__init__(*options)
        self.program = program
        if not shutil.which(program):
            raise Skip("no %s here" % program)

    def start(self):
        if self.program == "redis-server" and not self.any_version and not redis_version().startswith("7.0."):
            raise Skip("this compares with Redis 7.0, and redis-server is %s" % redis_version())
        super().start()

    def arguments(self):
        return [self.program, "--port", str(self.port), "--bind", "127.0.0.1", "--dir", self.dir, "--save", "",
                "--appendonly", "no", "--enable-debug-command", "yes"]


@contextlib.contextmanager
def settings(values, *those):
    """Parameters of these servers, {name: value}, until the with-block ends."""
    before = []
    for server in those:
        for name, value in values.items():
            before.append((server, "CONFIG", "SET", name, server.command("CONFIG", "GET", name)[1]))
            reply = server.command("CONFIG", "SET", name, value)
            assert reply == "OK", (name, reply)
    yield
    for server, *command in reversed(before):
        reply = server.command(*command)
        assert reply == "OK", (command, reply)


def number(usual):
    """How often a case does its work: the number on the command line, if there is one."""
    return next((int(a) for a in sys.argv[1:] if a.isdigit()), usual)


def run_cases(modules, begin_anew, table="CASES"):
    """The tuple of this name of each module. begin_anew(module) returns what its cases get. The command line may name modules
    and cases."""
    names = [a for a in sys.argv[1:] if not a.isdigit()]
    for module in modules:
        wanted = [c for c in getattr(module, table, ()) if not names or {c.__name__, module.__name__} & set(names)]
        shared = begin_anew(module) if wanted else None
        for c in wanted:
            for server in servers:
                server.earlier = len(server.read_log())
            case(c, shared)


def tree(raw):
    """A reply as (type byte, value), so that no difference of types is lost."""
    def parse(at):
        end = raw.index(b"\r\n", at)
        kind, rest, at = raw[at:at + 1].decode(), raw[at + 1:end], end + 2
        if kind in "$=" and int(rest) >= 0:
            return (kind, raw[at:at + int(rest)].decode()), at + int(rest) + 2
        if kind not in "*~%>" or int(rest) < 0:
            return (kind, rest.decode()), at
        items = []
        for _ in range(int(rest) * (2 if kind == "%" else 1)):
            item, at = parse(at)
            items.append(item)
        return (kind, items), at
    value, end = parse(0)
    assert end == len(raw)
    return value


class Pair:
    """A connection to each of two servers, which get the same commands. version: HELLO's; None: no HELLO is said."""

    def __init__(self, ours, redis, version):
        self.ours, self.redis = ours.connect(), redis.connect()
        if version:
            self.both("HELLO", version)

    def both(self, *args):
        """The trees of both replies."""
        self.ours.send(*args)
        self.redis.send(*args)
        return tree(self.ours.read_raw()), tree(self.redis.read_raw())

    def same(self, *args):
        """The replies must be equal."""
        a, b = self.both(*args)
        assert a == b, "%r:\n%.2000r\nredis: %.2000r" % (args, a, b)


def case(function, *arguments):
    """One of several cases that share their servers, one after the other. The output tells how long
    it took; a failure, which case it was."""
    running[:] = [function.__name__]
    begun = time.monotonic()
    result = function(*arguments)
    print("%5.1f s  %s" % (time.monotonic() - begun, running.pop()), flush=True)
    return result


def told(failure):
    """A failure in one line: where the test was, what was wrong, the last remarks."""
    frames = traceback.extract_tb(failure.__traceback__)
    folder = os.path.dirname(os.path.abspath(sys.argv[0]))  # its modules of cases are there too
    at = [f for f in frames if os.path.dirname(f.filename) == folder] or frames
    what = str(failure)
    if len(what) > 600:
        what = what[:200] + " ... " + what[-400:]
    text = "%s%s:%d: %s: %s: %r" % (
        "".join("in %s: " % name for name in running),
        *(os.path.basename(at[-1].filename), at[-1].lineno, at[-1].line),
        *(type(failure).__name__, what),
    )
    return "; ".join([text, *remarks, "KVTEST_SEED=%d" % seeds.SEED])


def run(main):
    """Runs the test and exits: 0 passed or skipped (with the reason), 1 failed. The last line of
    the output tells the reason."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    os.environ.pop("KVSTASH_CHECK", None)  # tells tests where the build is; a server would take it for a parameter
    try:
        main()
        for s in servers:
            s.check_log()
    except Skip as reason:
        print("skipped: %s" % reason)
    except Exception as failure:  # a failed test of any kind is shown the same way
        traceback.print_exc()
        for s in servers:
            s.discard()
            print("---- log of %s\n%s" % (s.name, s.log[-8000:]), file=sys.stderr)
        print(told(failure), file=sys.stderr)
        sys.exit(1)
    sys.exit(0)
