"""successor.py - other versions of the server's program, made in no time: the same program with
another version text and build id, and if a test wants it, with a function that fails.

An upgrade finds in it what another build of the same source would be: the control page is another
program's. A function can crash, hang, or answer no; its first instructions are written over.
"""
import os
import platform
import re
import shutil
import signal
import struct
import subprocess
import threading

import harness

CRASH = ": (SIGILL$|Trace/breakpoint trap)"  # how a planted crash is recorded
CHECK = os.path.join(harness.TOP, os.environ.get("KVSTASH_CHECK", "build-check"), "kvstash")
CRASHES_MAX = 30  # each child that tries to take the slot crashes, until the upgrade is undone
TOOK_OVER = "took over from the program before"  # a server's log says it
with open(os.path.join(harness.TOP, "lib/base/version.h"), encoding="ascii") as header:
    VERSION = re.search(r'define KVSTASH_VERSION "(.*)"', header.read())[1]
NEXT = VERSION[:-1] + str((int(VERSION[-1]) + 1) % 10)  # as long as VERSION: it is written over it
BUILD_ID = struct.pack("<III", 4, 20, 3) + b"GNU\0"  # the head of the note, elf(5)

PAUSES = b"\xb8\x22\x00\x00\x00\x0f\x05\xeb\xf7"  # pause(2) in a loop: others need the processors

# What a function does instead.
WORDS = {
    "x86_64": {"crash": b"\x0f\x0b", "hang": PAUSES, "no": b"\x31\xc0\xc3"},
    "aarch64": {
        "crash": b"\x00\x00\x20\xd4",
        "hang": b"\x00\x00\x00\x14",
        "no": b"\x00\x00\x80\x52\xc0\x03\x5f\xd6",
    },
}


def place_of(program, function):
    """Where in the file the function's first instruction is."""
    listed = subprocess.run(["nm", program], capture_output=True, text=True, check=True).stdout
    lines = [line.split() for line in listed.splitlines()]
    address = int(next(line[0] for line in lines if line[-1] == function), 16)
    with open(program, "rb") as f:
        head = f.read(64)
        at = struct.unpack_from("<Q", head, 32)[0]
        size, count = struct.unpack_from("<HH", head, 54)
        for i in range(count):
            f.seek(at + i * size)
            kind, _, offset, begin, _, length = struct.unpack("<IIQQQQ", f.read(40))
            if kind == 1 and begin <= address < begin + length:
                return address - begin + offset
    raise AssertionError("%s is in no segment of %s" % (function, program))


def make(path, program=harness.KVSTASH, **functions):
    """Writes the next version of the program. functions: which one does what instead."""
    with open(program, "rb") as f:
        text = f.read()
    for name in ("kv-stash ", "kvstash-"):
        text = text.replace((name + VERSION).encode(), (name + NEXT).encode())
    text = bytearray(text)
    note = text.index(BUILD_ID) + len(BUILD_ID)
    text[note] ^= 0xFF
    for function, fails in functions.items():
        at = place_of(program, function)
        word = WORDS[platform.machine()][fails]
        text[at:at + len(word)] = word
    with open(path, "wb") as f:
        f.write(text)
    os.chmod(path, 0o755)


def install(folder, program, server=None):
    """Links the programs beside this one into the folder, as a package replaces them. Returns the
    server's path there. server: another file in its place."""
    for suffix in "", "-sentinel", "-cli":
        source = server if server and not suffix else program + suffix
        os.symlink(os.path.abspath(source), os.path.join(folder, "link"))
        os.rename(os.path.join(folder, "link"), os.path.join(folder, "kvstash" + suffix))
    return os.path.join(folder, "kvstash")


def fail_upgrade(folder, process, read_log, meanwhile=lambda: None):
    """A server that install() has set up gets a successor that hangs when its workers serve. The
    old program comes back, after `meanwhile` has returned."""
    def count(words):
        return read_log()[begun:].count(words)

    begun, hanging = len(read_log()), os.path.join(folder, "hanging")
    make(hanging, CHECK, handover_end="hang")
    install(folder, CHECK, hanging)
    process.send_signal(signal.SIGUSR2)
    harness.wait_for("the new program", lambda: count("found and recovered"))
    meanwhile()
    process.send_signal(signal.SIGALRM)
    harness.wait_for("the old one", lambda: count("did not take over") and count(harness.READY))


def expect_refusal(process, read_log):
    """Of an upgrade in place, because the running server is too old."""
    begun = len(read_log())
    process.send_signal(signal.SIGUSR2)
    harness.wait_for("the refusal", lambda: "running server is older than" in read_log()[begun:])


class Upgradable(harness.Kvstash):
    """A server whose program another one can replace, as a package does it."""

    def __init__(self, *options, program=harness.KVSTASH, **more):
        super().__init__(*options, **more)
        self.program = os.path.join(self.dir, "program")
        shutil.copy(program, self.program)

    def replace(self, program):
        """None: the file is gone."""
        if program is None:
            os.unlink(self.program)
            return
        shutil.copy(program, self.program + ".new")
        os.rename(self.program + ".new", self.program)

    def says(self, words, count=1):
        harness.wait_for(words, lambda: self.read_log().count(words) >= count)

    def take_region(self, program):
        """The program starts with what a kill has left."""
        self.kill_everything()
        self.replace(program)
        self.start()

    def upgrade(self, program):
        self.replace(program)
        before = self.read_log().count(TOOK_OVER)
        self.process.send_signal(signal.SIGUSR2)
        self.says(TOOK_OVER, before + 1)


class Counter(threading.Thread):
    """Counts a key of its own up on one connection, and sees what is lost or done twice."""

    def __init__(self, server, number):
        super().__init__(daemon=True)
        self.server, self.key, self.stop, self.error = server, "count%d" % number, False, None
        self.count, self.connect = 0, server.connect

    def run(self):
        try:
            with self.connect() as c:
                while not self.stop:
                    reply = c.command("INCR", self.key)
                    self.count += 1
                    assert reply == self.count, (reply, self.count)
        except Exception as e:  # told by the main thread
            self.error = e


class Newcomer(Counter):
    """The same with a connection for each."""

    def run(self):
        try:
            while not self.stop:
                reply = self.server.command("INCR", self.key)
                self.count += 1
                assert reply == self.count, (reply, self.count)
        except Exception as e:  # told by the main thread
            self.error = e


def wait_for_progress(counters):
    """Until each has had more replies, or has failed."""
    goals = [(c, c.count + 10) for c in counters]
    harness.wait_for("the clients count", lambda: all(c.error or c.count >= n for c, n in goals))


def check(counters, server):
    """Ends them: nobody was disconnected or refused; what was acknowledged is there, once."""
    for c in counters:
        c.stop = True
    for c in counters:
        c.join(harness.REPLY_S)
        assert not c.error, repr(c.error)
        assert int(server.command("GET", c.key)) == c.count > 0
