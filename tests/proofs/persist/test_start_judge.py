#!/usr/bin/python3
"""A start serves the newest confirmed data, or what an operator has really put in their place.

    test_start_judge.py [STORIES]

A story is drawn from the seed: writes, saves and an operator's habits, then a kill, a shutdown or a
reboot, more habits, and a start; and that several times. Stories have the append-only file or not,
and some begin with the last release. The model knows only what clients and the operator did. Where
the files count, redis-server says what they hold, from a copy of the directory."""
import collections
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
import frozen  # noqa: E402
import harness  # noqa: E402
import other_machine  # noqa: E402
import released  # noqa: E402
import seeds  # noqa: E402

CLI = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")
STARTS = 4  # in a story
NOTICE_S = 3
CLOCK_S = 0.03  # the times of files cannot order events that are closer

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

Backup = collections.namedtuple("Backup", "path keys")
verdicts = collections.Counter()


def keys_of(server):
    return frozenset(server.command("KEYS", "*"))


def content(path):
    return path.read_bytes() if path.exists() else None


class Story:
    def __init__(self, draw, has_log, server):
        self.draw, self.has_log, self.server = draw, has_log, server
        self.data = pathlib.Path(server.dir, "data")
        self.steps, self.backups = [], []
        self.exports = set()
        self.newest = frozenset()  # the keys that clients were told
        self.logged = frozenset()  # those in the append-only file
        self.saved = None  # the server's own last snapshot
        self.beside = None  # the snapshot that was there at its last write or start
        self.at_end = None  # the one that was there at its end
        self.directory_is_backup = False

    def snapshot(self):
        return content(self.data / "dump.rdb")

    def shell(self, command):
        self.steps.append(command)
        time.sleep(CLOCK_S)
        done = subprocess.run(command, shell=True, cwd=self.data, capture_output=True, check=False,
                              timeout=harness.REPLY_S)
        assert done.returncode == 0, done

    def replace_snapshot(self, command):
        """A running server sees the file within a tenth of a second; no operator is faster."""
        known, since = (self.snapshot(), self.saved), len(self.server.read_log())
        self.shell(command)
        if not self.server.is_running() or self.snapshot() in known:
            return
        end = time.monotonic() + NOTICE_S  # earlier releases log nothing
        while time.monotonic() < end and "was replaced" not in self.server.read_log()[since:]:
            time.sleep(CLOCK_S)

    # ---- steps

    def write(self):
        new = {b"%d.%d" % (len(self.steps), i) for i in range(self.draw.randint(1, 40))}
        gone = self.draw.sample(sorted(self.newest), len(self.newest) // 3)
        self.steps.append("write")
        with self.server.connect() as c:
            replies = c.pipeline([("SET", k, 1) for k in sorted(new)] + [("DEL", k) for k in gone])
        assert set(replies) <= {"OK", 1}, replies
        self.newest = self.logged = self.newest.difference(gone) | new
        self.beside = self.snapshot()

    def save(self):
        self.steps.append("SAVE")
        assert self.server.command("SAVE") == "OK"
        self.saved = self.beside = self.snapshot()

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
        self.backups.append(Backup(path, self.logged))

    def put_snapshot_back(self):
        files = [b.path / "dump.rdb" for b in self.backups if (b.path / "dump.rdb").exists()]
        if files:
            self.replace_snapshot(self.draw.choice(PUTS).format(self.draw.choice(files)))

    def move(self):
        self.shell(self.draw.choice(MOVES))

    def rename(self):
        self.steps.append("rename the directory")
        self.data = self.data.rename(self.data.with_name("data-%d" % len(self.steps)))

    def put_directory_back(self):
        backup = self.draw.choice(self.backups)
        if self.has_log and self.draw.random() < 0.5:
            self.shell("rm -r appendonlydir && cp -r %s/appendonlydir ." % backup.path)
        else:
            self.shell('cp -a %s "$PWD.new"' % backup.path + SWAP)
            self.directory_is_backup = True
        self.logged = backup.keys

    # ---- the verdict

    def keys_of_redis(self):
        redis = harness.Redis("--appendonly", "yes" if self.has_log else "no")
        redis.any_version = True
        shutil.copytree(self.data, redis.dir, dirs_exist_ok=True)
        with redis:
            keys = keys_of(redis)
        harness.servers.remove(redis)
        return keys

    def is_restored(self):
        """Has the file that Redis loads other content than at the last write? An export beside a
        running server is a backup job's."""
        if self.has_log:
            return self.logged != self.newest
        now = self.snapshot()
        is_export = now in self.exports and now == self.at_end
        return now not in (None, self.saved, self.beside) and not is_export

    def start(self):
        self.server.options = ["--dir", str(self.data), "--repl-diskless-sync-delay", "0"]
        self.server.options += ["--appendonly", "yes", "--appendfsync", "always"] * self.has_log
        self.server.start()
        if self.has_log:
            harness.wait_for("the log", lambda: aof_server.rewritten(self.server))

    def start_after_release(self, is_untouched):
        """Its region has no fingerprints, so a start may refuse. The way that it names works."""
        self.server.program = None
        try:
            self.start()
        except AssertionError:
            told = self.server.read_log()[self.server.begun:]
            assert not is_untouched and not self.has_log, told
            assert "--restore-from" in told and "move the file away" in told, told
            verdicts["refused after a release"] += 1
            self.shell("rm dump.rdb")
            self.start()

    def judge(self, end, is_untouched):
        files = self.keys_of_redis()
        if self.server.program:
            self.start_after_release(is_untouched)
            self.saved = self.saved if self.is_restored() else self.snapshot()
        else:
            self.start()
        served = keys_of(self.server)
        from_region = "starting from the region" in self.server.read_log()[self.server.begun:]
        if end != "kill":
            verdict, is_right = "files", served == files
            if is_untouched and (self.has_log or end == "shutdown"):
                is_right &= served == self.newest
        elif self.is_restored():
            verdict, is_right = "restore", served == files
        elif self.directory_is_backup:  # only its kvstash.id may differ
            verdict, is_right = "either", served in (files, self.newest)
        else:
            verdict, is_right = "region", served == self.newest and from_region
        assert is_right, "wanted: %s; %d keys are served, %d were confirmed, Redis has %d" % (
            verdict, len(served), len(self.newest), len(files))
        verdicts[verdict] += 1
        self.steps.append("start: " + verdict)
        self.newest = self.logged = served
        self.beside = self.snapshot() or (self.at_end if from_region else None)
        self.saved = self.saved if from_region else self.beside
        self.directory_is_backup = False

    def end(self):
        end = self.draw.choice(["kill"] * 6 + ["shutdown", "reboot"])
        self.steps.append(end)
        if end == "shutdown":
            self.server.stop()
        else:
            self.server.kill_everything()
        if end == "reboot":
            os.unlink(self.server.region)
        self.at_end = self.snapshot()
        return end

    def play(self):
        running = [self.write] * 3 + [self.save] * 2 + [self.harmless, self.export, self.back_up]
        stopped = [self.harmless, self.move] * 2 + [self.rename, self.back_up]
        stopped += [self.put_snapshot_back, self.put_directory_back]
        self.data.mkdir()
        self.start()
        for step in self.write, self.draw.choice([self.save] * 3 + [self.write]), self.back_up:
            step()
        for _ in range(STARTS):
            # A release does not note whether clients wrote after a backup had come.
            more = [] if self.server.program else [self.put_snapshot_back]
            for step in self.draw.choices(running + more, k=self.draw.randint(1, 6)):
                step()
            end = self.end()
            habits = self.draw.choices(stopped, k=self.draw.randint(0, 3))
            for step in habits:
                step()
            self.judge(end, not habits)


class WithoutNotices(harness.Kvstash):
    """Its file system does not report changes, as on a share."""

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
    for n in range(harness.number(8)):
        kind = WithoutNotices if n % 4 == 2 else harness.Kvstash
        server = kind(workers=1, region_size=32 << 20, saves=True)
        server.program = release if n % 4 == 3 else None
        story = Story(random.Random("%d %d" % (seeds.SEED, n)), n % 3 == 1, server)
        # A start of another test would remove the region while its directory is away.
        with tempfile.TemporaryDirectory(dir=harness.REGIONS) as folder:
            server.region = os.path.join(folder, "region")
            try:
                story.play()
            except AssertionError:
                print("story %d, log: %s" % (n, story.has_log), *story.steps, sep="\n    ")
                raise
            server.stop()
        server.check_log()
        server.discard()
        harness.servers.remove(server)
    print(", ".join("%s: %d" % pair for pair in sorted(verdicts.items())))


harness.run(main)
