#!/usr/bin/python3
"""A start serves the newest confirmed data, or what an operator has really put in their place.

    test_start_judge.py [STORIES [FIRST]]

A story is drawn from the seed: writes, saves and an operator's habits, then a kill, a shutdown or a
reboot, more habits, and a start; and that several times. A story has `appendonly` no, yes or auto,
and may change that at a start or by CONFIG SET. The default log meets disks that fail, are full,
hang or are slow. Some stories begin with the last release.

The model (start_model.py) knows only what clients and the operator did. redis-server says what the
files hold, from a copy of the directory. With `auto`, a start from files must have the snapshot
that the operator has put there. Otherwise it must have a state that the server had, no older than
dump.rdb, with all that WAITAOF has confirmed and the operator has not given up."""
import collections
import errno
import os
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import aof_server  # noqa: E402
import default_log  # noqa: E402
import frozen  # noqa: E402
import harness  # noqa: E402
import other_machine  # noqa: E402
import released  # noqa: E402
import seeds  # noqa: E402
import start_model  # noqa: E402
import tap  # noqa: E402

CLI = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")
STARTS = 4  # in a story
NOTICE_S = 3
CLOCK_S = 0.03  # the times of files cannot order events that are closer
MODES = ("auto", "yes", "auto", "no", "auto")
LOG = "appendonlydir*"
SLOW_SYNC_US = 100000
PATIENCE_MS = 200  # of WAITAOF on a bad disk

# Shell commands in the data directory. These leave the content of all files as it is.
HARMLESS = (
    "chmod -R g+rw . && chown -R $(id -u):$(id -g) .",
    "find . -exec touch -c {} +",
    "touch -c -d '1 year ago' dump.rdb",
    "touch -c -d tomorrow dump.rdb",
    "[ ! -e dump.rdb ] || ln -f dump.rdb ../link",
    "[ ! -e dump.rdb ] || { gzip -f dump.rdb && gunzip dump.rdb.gz; }",
    "[ ! -e dump.rdb ] || { mv dump.rdb ../away && mv ../away dump.rdb; }",
    "[ ! -e dump.rdb ] || { cp dump.rdb ../copy && mv ../copy dump.rdb; }",
)
SWAP = ' && rm -r "$PWD" && mv "$PWD.new" "$PWD"'
MOVES = (
    'cp -a . "$PWD.new"' + SWAP,
    'cp -r . "$PWD.new"' + SWAP,
    'mkdir "$PWD.new" && tar -c . | tar -x -C "$PWD.new"' + SWAP,
)
EXPORTS = (
    "{cli} export -p {port} --format rdb dump.rdb",
    "{cli} snapshot -q -p {port} dump.rdb",
    "rm -f dump.rdb && redis-cli -p {port} --rdb dump.rdb",
)
PUTS = ("cp {} dump.rdb", "cp -p {} dump.rdb", "cp -p {} ../put && mv ../put dump.rdb")

Backup = collections.namedtuple("Backup", "path files")
verdicts = collections.Counter()


def keys_of(server):
    return frozenset(server.command("KEYS", "*"))


def content(path):
    return path.read_bytes() if path.exists() else None


class Story:
    def __init__(self, draw, mode, server):
        self.draw, self.server = draw, server
        self.mode = mode  # the appendonly of the running server, or of the next start
        self.changes_mode = draw.random() < 0.6
        self.data = server.data = pathlib.Path(server.dir, "data")
        self.steps, self.backups = [], []
        self.exports = set()
        self.files = start_model.Files("no")
        self.newest = frozenset()  # the keys that clients were told
        self.ever = {self.newest}  # all states so far
        self.saved = None  # the server's own last snapshot
        self.beside = None  # the snapshot that was there at its last write or start
        self.at_end = None  # the one that was there at its end
        self.seen = None  # the one that was there at the last look
        self.may_save = False  # by itself, after it has loaded the log or has found the disk full
        self.trouble = None  # of the disk
        self.directory_is_backup = False

    def snapshot(self):
        return content(self.data / "dump.rdb")

    def look(self, snapshot):
        """What the operator has not changed, the server has saved."""
        if snapshot != self.seen:
            self.saved = self.beside = self.files.own = self.seen = snapshot

    def shell(self, command):
        if self.server.is_running() and self.may_save:  # or nobody knows whose file comes last
            self.save()
        self.steps.append(command)
        time.sleep(CLOCK_S)
        done = subprocess.run(command, shell=True, cwd=self.data, capture_output=True, check=False,
                              timeout=harness.REPLY_S)
        assert done.returncode == 0, done
        self.seen = self.snapshot()

    def replace_snapshot(self, command):
        """A running server sees the file within a tenth of a second; no operator is faster."""
        if self.server.is_running() and self.may_save:
            self.save()
        known, since = (self.snapshot(), self.saved), len(self.server.read_log())
        self.shell(command)
        if not self.server.is_running() or self.snapshot() in known:
            return
        end = time.monotonic() + NOTICE_S  # earlier releases log nothing
        while time.monotonic() < end and "was replaced" not in self.server.read_log()[since:]:
            time.sleep(CLOCK_S)

    # ---- steps

    def write(self, waits=False):
        new = [b"%d.%d" % (len(self.steps), i) for i in range(self.draw.randint(1, 40))]
        gone = self.draw.sample(sorted(self.newest), len(self.newest) // 3)
        self.steps.append("write")
        with self.server.connect() as c:
            replies = c.pipeline([("SET", k, 1) for k in new] + [("DEL", k) for k in gone])
            assert set(replies) <= {"OK", 1}, replies
            for key in new + gone:
                self.newest ^= {key}
                self.files.states.append(self.newest)
            if self.files.writer == "yes" or (waits and self.is_confirmed(c)):
                self.files.promise()
        self.ever.update(self.files.states)
        self.files.logged, self.beside = self.newest, self.snapshot()

    def is_confirmed(self, c):
        reply = c.command("WAITAOF", 1, 0, PATIENCE_MS if self.trouble else harness.WAIT_S * 1000)
        self.steps.append("WAITAOF: %r" % reply)
        assert reply == [1, 0] or (self.trouble and reply == [0, 0]), reply
        self.files.has_default_log |= reply[0] == 1
        return reply[0] == 1

    def confirm(self):
        self.write(waits=self.files.writer == "auto")

    def save(self):
        self.steps.append("SAVE")
        assert self.server.command("SAVE") == "OK"
        self.look(self.snapshot())
        self.files.promise()
        self.may_save = False

    def rewrite(self):
        if self.files.writer == "auto":
            self.steps.append("BGREWRITEAOF")
            self.server.command("BGREWRITEAOF")

    def break_disk(self):
        """Only the log's files fail. A sync that hangs stays so until the server ends."""
        disk = self.server.tap
        if self.files.writer != "auto" or self.trouble or not disk:
            return
        self.trouble = self.draw.choice(["write", "sync", "full", "hang", "slow"])
        self.steps.append("disk: " + self.trouble)
        if self.trouble == "slow":
            disk.set_sync(SLOW_SYNC_US)
        elif self.trouble == "hang":
            disk.arm(["sync"], times=1, error=errno.EIO, match="*.incr.aof", hangs=True)
        else:
            disk.arm(["sync" if self.trouble == "sync" else "write"], match=LOG,
                     error=errno.ENOSPC if self.trouble == "full" else errno.EIO,
                     short_first=self.draw.random() < 0.5 and self.trouble != "sync")
        self.confirm()
        if self.trouble != "slow" and (self.trouble != "hang" or self.draw.random() < 0.2):
            harness.wait_for("the pause", lambda: default_log.pause_of(self.server) != "no")
            verdicts["pauses"] += 1
        self.may_save |= self.trouble == "full"

    def mend_disk(self):
        if self.trouble and not (self.trouble == "hang" and self.server.is_running()):
            self.steps.append("disk: well")
            self.server.tap.disarm()
            self.server.tap.set_sync(0)
            self.trouble = None

    def switch(self):
        self.mend_disk()
        if self.trouble:
            return
        self.mode = self.draw.choice(sorted(set(MODES) - {self.mode}))
        self.steps.append("CONFIG SET appendonly " + self.mode)
        policy = "always" if self.mode == "yes" else "everysec"
        assert self.server.command("CONFIG", "SET", "appendonly", self.mode,
                                   "appendfsync", policy) == "OK"
        self.note_mode()

    def note_mode(self):
        is_off = self.server.program and self.mode == "auto"  # the release's default
        self.files.set_writer("no" if is_off else self.mode)
        self.files.logged = self.newest
        if self.mode == "yes":
            harness.wait_for("the log", lambda: aof_server.rewritten(self.server))

    def harmless(self):
        self.shell(self.draw.choice(HARMLESS))

    def export(self):
        self.replace_snapshot(self.draw.choice(EXPORTS).format(cli=CLI, port=self.server.port))
        self.exports.add(self.snapshot())

    def back_up(self):
        path = self.data.with_name("backup-%d" % len(self.backups))
        self.steps.append("copy to " + path.name)
        if self.server.is_running():
            frozen.copy_files(self.server.process, self.data, path)
        else:
            shutil.copytree(self.data, path)
        self.look(content(path / "dump.rdb"))
        self.backups.append(Backup(path, self.files.copy()))

    def put_snapshot_back(self):
        files = [b.path / "dump.rdb" for b in self.backups if (b.path / "dump.rdb").exists()]
        if files:
            self.replace_snapshot(self.draw.choice(PUTS).format(self.draw.choice(files)))

    def move(self):
        self.shell(self.draw.choice(MOVES))

    def rename(self):
        self.steps.append("rename the directory")
        self.data = self.server.data = self.data.rename(
            self.data.with_name("data-%d" % len(self.steps)))

    def put_directory_back(self):
        backup = self.draw.choice(self.backups)
        writers = {self.mode, self.files.writer, backup.files.writer}
        if writers == {"yes"} and self.draw.random() < 0.5:
            self.shell("rm -r appendonlydir && cp -r %s/appendonlydir ." % backup.path)
            self.files.forget()
            self.files.logged = backup.files.logged
        else:
            self.shell('cp -a %s "$PWD.new"' % backup.path + SWAP)
            self.files, self.directory_is_backup = backup.files.copy(), True

    # ---- the verdict

    def keys_of_redis(self, appendonly):
        redis = harness.Redis("--appendonly", appendonly)
        redis.any_version = True
        shutil.copytree(self.data, redis.dir, dirs_exist_ok=True)
        with redis:
            keys = keys_of(redis)
        harness.servers.remove(redis)
        return keys

    def allowed_from_files(self, saved):
        """saved: the keys of dump.rdb. Only `yes` loads a log that somebody has switched off, or
        one beside a snapshot that the operator has put there."""
        files, snapshot = self.files, self.snapshot()
        if self.mode == "yes" and files.writer == "yes":
            return {self.keys_of_redis("yes")} & {files.logged}
        if self.mode == "no":
            return {saved}
        allowed = {saved} if files.is_replaced(snapshot) else files.allowed(saved)
        if snapshot is None and files.promised is None:  # any log is better than nothing
            allowed |= self.ever
        is_promised = files.has_default_log and not files.is_replaced(snapshot)
        if self.mode == "yes" and not is_promised and any(self.data.glob("appendonlydir/*.man*")):
            allowed.add(self.keys_of_redis("yes"))
        return allowed

    def is_restored(self, writer):
        """Has the file that Redis loads other content than at the last write? An export beside a
        running server is a backup job's. writer: the killed server's appendonly."""
        if self.mode == writer == self.files.writer == "yes":
            return self.files.logged != self.newest
        now = self.snapshot()
        is_export = now in self.exports and now == self.at_end
        return now not in (None, self.saved, self.beside) and not is_export

    def start(self, *more):
        self.server.options = ["--dir", str(self.data), "--repl-diskless-sync-delay", "0", *more]
        self.server.options += {"yes": ["--appendonly", "yes", "--appendfsync", "always"],
                                "no": ["--appendonly", "no"], "auto": []}[self.mode]
        self.server.start()

    def start_as_told(self, was_released, is_untouched):
        """A refused start names a way that works. Returns that way, or None."""
        try:
            return self.start()
        except AssertionError:
            told = self.server.read_log()[self.server.begun:]
        assert "--restore-from" in told, told
        if "holds changes that the append-only file" in told:
            assert self.mode == "yes" and self.files.writer != "yes", told
            assert not self.files.has_default_log or self.files.is_replaced(self.snapshot()), told
            verdicts["refused for an outdated log"] += 1
            self.start("--restore-from", str(self.data / "dump.rdb"))
            return "snapshot"
        # A release's region has no fingerprints.
        assert was_released and not is_untouched and "move the file away" in told, told
        assert not self.mode == self.files.writer == "yes", told
        verdicts["refused after a release"] += 1
        self.shell("rm dump.rdb")
        self.start()
        return "region"

    def expect(self, end, writer, saved, is_untouched):
        """The verdict, and the states that it allows."""
        files = self.allowed_from_files(saved)
        if end != "kill":
            has_all = end == "shutdown" or writer == self.mode == "yes"
            return "files", files & {self.newest} if is_untouched and has_all else files
        is_restored = self.is_restored(writer)
        if self.mode == "yes" and not writer == self.files.writer == "yes":
            # Whether there is a log, which would count instead of the snapshot, is up to chance.
            is_open = is_restored or self.directory_is_backup
        elif is_restored:
            return "restore", files
        else:
            is_open = self.directory_is_backup  # only its kvstash.id may differ
        return ("either", files | {self.newest}) if is_open else ("region", {self.newest})

    def judge(self, end, writer, is_untouched):
        was_released, self.server.program = bool(self.server.program), None
        if was_released and self.mode != "yes":  # to the release that meant `appendonly no`
            self.files.promised = None
            writer = "no"
        snapshot, saved = self.snapshot(), self.keys_of_redis("no")
        verdict, allowed = self.expect(end, writer, saved, is_untouched)
        way = self.start_as_told(was_released, is_untouched)
        if way == "snapshot":
            verdict, allowed = "files", {saved}
        elif way == "region":
            verdict, allowed, snapshot = "region", {self.newest}, None
        served, told = keys_of(self.server), self.server.read_log()[self.server.begun:]
        from_region = "starting from the region" in told
        self.steps.append("start with %s: %s" % (self.mode, verdict))
        assert served in allowed and (from_region or verdict != "region"), \
            "wanted: %s; it serves %s, clients were told %s, dump.rdb has %s, allowed are %s" % (
                verdict, *map(self.name, (served, self.newest, saved)),
                sorted(map(self.name, allowed))[:5])
        verdicts["%s with %s" % (verdict, self.mode)] += 1
        if from_region:
            self.files.note_region(served, snapshot)
        else:
            self.files.note_load(served, snapshot, saved)
            self.may_save = self.mode == "auto" and served != saved or ".manifest (" in told
        self.newest = served
        self.beside = snapshot or (self.at_end if from_region else None)
        self.saved = self.saved if from_region and not was_released else snapshot
        self.directory_is_backup = False
        self.note_mode()

    @staticmethod
    def name(state):
        """By its last write."""
        steps = [int(key.split(b".")[0]) for key in state]
        return "%d keys of step %d" % (len(state), max(steps, default=0))

    def end(self):
        ends = ["kill"] * 6 + ["shutdown", "nosave"] + ["reboot"] * (
            6 if self.files.writer == "auto" else 2)
        end = self.draw.choice(ends)
        self.steps.append(end)
        if end == "shutdown":
            self.server.stop()
            self.files.promise()
        elif end == "nosave":
            with self.server.connect() as c:
                c.send("SHUTDOWN", "NOSAVE")
                assert self.server.wait_end() == 0
            if self.files.has_default_log:
                self.files.forget()
            elif self.files.writer == "auto":
                self.files.promised = None
        else:
            self.server.kill_everything()
        if end == "reboot":
            os.unlink(self.server.region)
        self.at_end = self.snapshot()
        self.look(self.at_end)
        return end

    def choose_mode(self):
        """A disk may stay bad for a start with `auto`."""
        if self.changes_mode and self.draw.random() < 0.5:
            self.mode = self.draw.choice(MODES)
        if self.mode != "auto" or self.trouble != "write" or self.draw.random() < 0.5:
            self.mend_disk()

    def play(self):
        running = [self.write, self.confirm] * 2 + [self.save] * 2
        running += [self.harmless, self.export, self.back_up]
        stopped = [self.harmless, self.move] * 2 + [self.rename, self.back_up]
        stopped += [self.put_snapshot_back, self.put_directory_back]
        self.data.mkdir()
        self.start()
        self.note_mode()
        for step in self.write, self.draw.choice([self.save] * 3 + [self.write]), self.back_up:
            step()
        for _ in range(STARTS):
            # A release does not note whether clients wrote after a backup had come.
            more = [] if self.server.program else [
                self.put_snapshot_back, *[self.switch] * self.changes_mode,
                *[self.rewrite, self.break_disk, self.break_disk, self.mend_disk] * (
                    self.mode == "auto")]
            for step in self.draw.choices(running + more, k=self.draw.randint(1, 7)):
                step()
            end, writer = self.end(), self.files.writer
            self.choose_mode()
            habits = self.draw.choices(stopped, k=self.draw.randint(0, 3))
            for step in habits:
                step()
            self.judge(end, writer, not habits)
        self.mend_disk()


class Tapped(harness.Kvstash):
    """The file calls below `data` go through `tap`."""
    data = tap = None

    def arguments(self):
        variables = self.tap.environment(str(self.data)).items() - os.environ.items()
        return ["env", *("%s=%s" % pair for pair in variables), *super().arguments()]


class WithoutNotices(harness.Kvstash):
    """Its file system does not report changes, as on a share."""
    data = tap = None

    def arguments(self):
        return [*other_machine.imitate(lacks="file_notices"), *super().arguments()]


def last_release():
    try:
        return released.program(next(iter(released.commits().values())))
    except harness.Skip as reason:
        print("skipped: %s" % reason)
        return None


def main():
    release = last_release()
    tools = tempfile.TemporaryDirectory(prefix="kvstash-test-")
    library = tap.Tap(tools.name).library
    first = int(sys.argv[2]) if len(sys.argv) > 2 else 0
    for n in range(first, first + harness.number(8)):
        kind = WithoutNotices if n % 4 == 2 else Tapped
        server = kind(workers=1, region_size=32 << 20, saves=True)
        server.program = release if n % 4 == 3 else None
        if kind is Tapped:
            server.tap = tap.Tap(server.dir, library)
            server.tap.set_sync(0)
        story = Story(random.Random("%d %d" % (seeds.SEED, n)), MODES[n % len(MODES)], server)
        # A start of another test would remove the region while its directory is away.
        with tempfile.TemporaryDirectory(dir=harness.REGIONS) as folder:
            server.region = os.path.join(folder, "region")
            try:
                story.play()
            except AssertionError:
                print("story %d, which begins with %s" % (n, MODES[n % len(MODES)]),
                      *("%d: %s" % step for step in enumerate(story.steps)), sep="\n    ")
                raise
            server.stop()
        server.check_log()
        server.discard()
        harness.servers.remove(server)
    print(", ".join("%s: %d" % pair for pair in sorted(verdicts.items())))


harness.run(main)
