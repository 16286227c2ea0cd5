#!/usr/bin/python3
"""A disk that fails, a process that is replaced, and a power cut: every confirmed write is there.

    test_disk_faults.py [--all] [--step S] [--mode M] [--nth N] [--successor S] [--lasting 0|1]

During one step (writes, a save, a rewrite, a start, a full sync, a shutdown) the n-th call to the
file system fails, once or from then on. A failed sync drops its pages (disk.py). Then a process is
replaced or not, the disk recovers, clients write again, and the power is cut. A server must start
from what the disk has at the end, and from what it had at a drawn moment, with all that was
confirmed by then: by a reply with appendfsync always, by WAITAOF, by SAVE, or by exit status 0.

Without --all it runs a failed sync with each successor, and one drawn case for each step. With
--all it runs every n, once and lasting, each with a drawn successor.
"""
import argparse
import collections
import errno
import os
import random
import resource
import select
import shutil
import signal
import sys
import tempfile
import time

sys.dont_write_bytecode = True

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import crashes  # noqa: E402
import disk  # noqa: E402
import harness  # noqa: E402
import seeds  # noqa: E402
import store  # noqa: E402
import tap  # noqa: E402

CALLS = ["open", "write", "trunc", "sync", "rename", "unlink", "mkdir", "link"]
LOGS = ["always", "everysec", "no"]
# The modes in which each step is tried: appendfsync, or snapshots without a log.
STEPS = {"writes": ["always", "everysec"], "save": ["snapshots"], "rewrite": LOGS,
         "start": [*LOGS, "snapshots"], "full_sync": ["always"], "shutdown": [*LOGS, "snapshots"]}
# "container" loses the region and keeps the kernel's cache. With "-unseen" the process is killed
# inside the failing sync, so it never learns of the failure.
REPLACED = ["persister", "server", "upgrade", "container"]
SUCCESSORS = ["none", *REPLACED, "persister-unseen", "server-unseen", "container-unseen"]
NEVER = 1 << 30
LIMIT_S = 60
NOTICE_S = 0.3  # for the server to act on a failure; the verdict does not depend on it

Case = collections.namedtuple("Case", "step mode nth lasting successor")


def until(what, condition, limit_s=LIMIT_S):
    end = time.monotonic() + limit_s
    while not condition():
        assert time.monotonic() < end, "no %s within %d s" % (what, limit_s)
        time.sleep(0.01)


def has_reply(c, limit_s=0):
    """Not by select(): each start takes a descriptor for its port, and --all has thousands."""
    poll = select.poll()
    poll.register(c.sock, select.POLLIN)
    return bool(poll.poll(1000 * limit_s))


def value_of(key):
    return key.encode().ljust(700, b".")


def make_store(directory, mode, environment=None):
    files = ["--appendonly", "yes", "--appendfsync", mode, "--save", ""]
    options = ["--save", "3600 1"] if mode == "snapshots" else files
    return store.Store(directory, *options, "--shutdown-timeout", "1", workers=1,
                       region_size=64 << 20, environment=environment)


class Run:
    def __init__(self, case, folder, library):
        self.case, self.folder = case, folder
        self.rng = random.Random("%d %r" % (seeds.SEED, case))
        self.data = os.path.join(folder, "data")
        self.tap = tap.Tap(folder, library)
        self.tap.set_sync(0)
        self.server = make_store(self.data, case.mode, self.tap.environment(self.data, True))
        self.primary = None
        self.failing = False    # the disk is armed, so nothing is sure to end
        self.keys = 0
        self.acknowledged = []  # keys that the server must have, unless it loses its region
        self.confirmed = {}     # key: since when the disk must have it
        self.waiting = []       # (connection, key) of writes without an answer

    # ---- clients

    def wait(self, what, condition):
        until(what, lambda: (self.failing and self.tap.failed) or condition())

    def confirm_all(self):
        for key in self.acknowledged:
            self.confirmed.setdefault(key, time.monotonic_ns())

    def send_write(self):
        self.keys += 1
        key = "k%d" % self.keys
        c = (self.primary or self.server).connect(timeout=LIMIT_S)
        c.send("SET", key, value_of(key))
        self.waiting.append((c, key))

    def is_answered(self):
        for c, key in list(self.waiting):
            if not has_reply(c):
                continue
            self.waiting.remove((c, key))
            try:
                self.take_reply(c, key, c.read())
            except (OSError, EOFError):
                c.close()
        return not self.waiting

    def take_reply(self, c, key, reply):
        if reply == "OK":
            self.acknowledged.append(key)
            if self.primary or self.case.mode == "everysec":
                c.send("WAITAOF", *((0, 1) if self.primary else (1, 0)), 0)
                self.waiting.append((c, key))
                return
        if reply in ([1, 0], [0, 1]) or (reply == "OK" and self.case.mode == "always"):
            self.confirmed[key] = time.monotonic_ns()
        c.close()

    def write(self):
        self.send_write()
        self.wait("answer to a write", self.is_answered)

    def is_idle(self):
        info = self.server.info("persistence")
        return info["aof_rewrite_in_progress"] == info["aof_rewrite_scheduled"] == "0"

    def has_ended(self):
        return self.server.process.poll() is not None

    # ---- steps

    def arm(self):
        case = self.case
        self.tap.arm(CALLS, nth=case.nth, times=tap.FOREVER if case.lasting else 1,
                     error=self.rng.choice([errno.EIO, errno.ENOSPC]),
                     hangs=case.successor.endswith("-unseen"))
        self.failing = True

    def step_writes(self):
        self.arm()
        self.write()
        self.write()

    def step_save(self):
        self.write()
        self.arm()
        with self.server.connect(timeout=LIMIT_S) as c:
            c.send("SAVE")
            self.wait("answer to SAVE", lambda: has_reply(c))
            if has_reply(c, NOTICE_S) and c.read() == "OK":
                self.confirm_all()

    def step_rewrite(self):
        self.server.command("CONFIG", "SET", "rdb-key-save-delay", 10000)
        self.send_write()
        self.arm()
        self.server.command("BGREWRITEAOF")
        self.send_write()
        self.wait("end of the rewrite", lambda: self.is_answered() and self.is_idle())

    def step_start(self):
        self.lose_region()
        self.arm()
        self.server.launch()
        self.wait("start", self.server.serves)
        if not self.tap.failed:
            self.write()

    def step_full_sync(self):
        self.primary = make_store(os.path.join(self.folder, "primary"), "snapshots")
        self.primary.options += ["--repl-diskless-sync-delay", "0"]
        self.primary.start()
        assert self.primary.command("SET", "copied", value_of("copied")) == "OK"
        self.acknowledged, self.confirmed = ["copied"], {}
        self.server.options += ["--replicaof", "127.0.0.1", str(self.primary.port)]
        self.arm()
        self.server.command("REPLICAOF", "127.0.0.1", self.primary.port)
        self.write()

    def step_shutdown(self):
        with self.server.connect() as c:  # not confirmed yet, in most modes
            assert c.command("SET", "last", value_of("last")) == "OK"
        self.acknowledged.append("last")
        crashes.expect("the persister: killed by the master, did not exit")  # if the disk stays bad
        self.arm()
        self.server.process.send_signal(signal.SIGTERM)
        self.wait("end", self.has_ended)
        if not self.case.successor.endswith("-unseen"):
            until("end", lambda: self.has_ended() or "keeps running" in self.server.log())
        if self.server.process.poll() == 0:
            self.confirm_all()

    # ---- what follows

    def kill(self):
        if not self.has_ended():
            self.server.kill_all()
        self.is_answered()

    def lose_region(self):
        self.kill()
        self.server.forget_region()
        if not self.primary:
            self.acknowledged = list(self.confirmed)

    def persister(self):
        for pid in self.server.descendants():
            try:
                with open("/proc/%d/cmdline" % pid, "rb") as f:
                    if b"persister" in f.read():
                        return [pid]
            except OSError:
                continue
        return []

    def replace(self):
        """The disk may still fail meanwhile."""
        successor = self.case.successor.split("-")[0]
        if self.tap.failed:
            time.sleep(NOTICE_S)
        starts_or_ends = self.case.step in ("start", "shutdown")
        if successor == "container":
            self.lose_region()
        elif successor == "server" or (starts_or_ends and self.case.successor.endswith("-unseen")):
            self.kill()
        elif successor == "persister" and not self.has_ended():
            self.server.signal(self.persister(), signal.SIGKILL)
            time.sleep(NOTICE_S)
        elif successor == "upgrade" and not self.has_ended() and self.server.serves():
            self.tap.disarm()  # else the new program cannot open the directory
            before = self.server.log().count(harness.READY)
            self.server.process.send_signal(signal.SIGUSR2)
            until("upgrade", lambda: self.server.log().count(harness.READY) > before)

    def wait_for_persister(self):
        """After several that the disk has ended, the master pauses before the next. A shutdown in
        that pause keeps the region and exits with 1."""
        def size():
            return self.server.info("persistence")["aof_current_size"]

        before = size()
        self.write()
        until("persister", lambda: size() != before)

    def recover(self):
        """With a sound disk the server confirms writes again; a start that was refused works."""
        self.tap.disarm()
        self.failing = False
        until("start", lambda: self.has_ended() or self.server.serves())
        if self.has_ended():
            self.server.start()
        until("answer to the earlier writes", self.is_answered)
        until("accepted write", lambda: self.write() or "k%d" % self.keys in self.acknowledged)
        self.check_keys(self.server, self.acknowledged, "the server")
        if self.case.mode == "snapshots":
            assert self.server.command("SAVE") == "OK"
            self.confirm_all()
        elif self.case.mode == "no" or self.rng.random() < 0.3:
            self.wait_for_persister()
            until("end of the rewrite", self.is_idle)
            assert self.server.stop() == 0, "no clean shutdown on a sound disk"
            self.confirm_all()
        else:
            assert "k%d" % self.keys in self.confirmed
            self.confirm_all()  # the log has one order

    # ---- the verdict

    @staticmethod
    def check_keys(server, keys, what):
        with server.connect() as c:
            lost = [key for key in keys if c.command("GET", key) != value_of(key)]
        assert not lost, "%s lacks %s" % (what, lost)

    def cut_power(self, since_ns):
        self.lose_region()
        records = tap.read_journal(self.tap.journal)
        model = disk.Disk(records, self.rng)
        moments = [r.at_ns for r in records if r.at_ns > since_ns]
        cuts = [(self.rng.choice(moments), ()), (time.monotonic_ns(), ("none", "none"))]
        for i, (at_ns, how) in enumerate(cuts):
            model.play(at_ns)
            image = os.path.join(self.folder, "image%d" % i)
            chosen = model.image(image, *how)
            other = make_store(image, self.case.mode)
            try:
                other.start()
                keys = [key for key, since in self.confirmed.items() if since <= at_ns]
                self.check_keys(other, keys, "after the power cut (%s) %s" % (chosen, image))
            finally:
                other.discard()

    def run(self):
        """Returns how many calls the step made."""
        os.mkdir(self.data)
        try:
            self.server.start()
            self.write()
            if self.case.mode == "snapshots":
                assert self.server.command("SAVE") == "OK"
                self.confirm_all()
            since_ns = time.monotonic_ns()
            getattr(self, "step_" + self.case.step)()
            calls = self.tap.seen
            if self.case.nth != NEVER:
                if not self.tap.failed:
                    self.tap.disarm()  # this run has made fewer calls
                self.replace()
                self.recover()
                self.cut_power(since_ns)
            return calls
        finally:
            for c, _ in self.waiting:
                c.close()
            self.server.discard()
            if self.primary:
                self.primary.discard()


class Judge:
    def __init__(self, library):
        self.library = library
        self.cases = self.met = self.wrong = 0

    def run(self, case):
        folder = tempfile.mkdtemp(prefix="kvstash-test-")
        run = Run(case, folder, self.library)
        self.cases += case.nth != NEVER
        try:
            calls = run.run()
        except (AssertionError, store.NotStarted, OSError, EOFError) as e:
            print("%r, seed %d: %s: %s\nkept: %s" % (case, seeds.SEED, type(e).__name__, e, folder),
                  file=sys.stderr, flush=True)
            self.wrong += 1
            return 0
        self.met += run.tap.failed > 0
        run.tap.close()
        shutil.rmtree(folder)
        return calls

    def count_calls(self, step, mode):
        return self.run(Case(step, mode, NEVER, False, "none"))


def short_run(judge, rng):
    for successor in SUCCESSORS:  # the second call is the sync; "always" ones are quickest
        judge.run(Case("writes", "everysec" if successor in REPLACED[:2] else "always", 2,
                       successor in REPLACED, successor))
    judge.run(Case("shutdown", "no", 2, False, "server-unseen"))
    for step, modes in STEPS.items():
        mode = rng.choice(modes)
        nth = rng.randint(1, max(1, judge.count_calls(step, mode)))
        judge.run(Case(step, mode, nth, rng.random() < 0.5, rng.choice(SUCCESSORS)))


def full_run(judge, rng, args):
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))  # see has_reply
    for step in [args.step] if args.step else STEPS:
        for mode in [args.mode] if args.mode else STEPS[step]:
            numbers = [args.nth] if args.nth else range(1, judge.count_calls(step, mode) + 1)
            for nth in numbers:
                for lasting in [False, True] if args.lasting is None else [bool(args.lasting)]:
                    judge.run(Case(step, mode, nth, lasting,
                                   args.successor or rng.choice(SUCCESSORS)))
            print("%s, %s: %d calls" % (step, mode, len(numbers)), flush=True)


def main():
    p = argparse.ArgumentParser()
    p.add_argument("--all", action="store_true")
    p.add_argument("--step", choices=list(STEPS))
    p.add_argument("--mode", choices=[*LOGS, "snapshots"])
    p.add_argument("--nth", type=int)
    p.add_argument("--successor", choices=SUCCESSORS)
    p.add_argument("--lasting", type=int, choices=[0, 1])
    args = p.parse_args()
    rng = random.Random(seeds.SEED)
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder:
        judge = Judge(tap.Tap(folder).library)
        if len(sys.argv) > 1:
            full_run(judge, rng, args)
        else:
            short_run(judge, rng)
    print("disk faults: %d cases, %d of them met a failure, %d wrong" % (
        judge.cases, judge.met, judge.wrong))
    sys.exit(1 if judge.wrong or not judge.met else 0)


main()
