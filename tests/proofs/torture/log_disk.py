"""log_disk.py - the disk under a server's default log. It is slow, full or fails, and it forgets.

Only the log's files fail, so the server must serve and save as one without a log does.
"""
import errno
import os
import pathlib
import re

SLOW_SYNC_US = 400000
FAILURES = {"full": ("write", errno.ENOSPC), "failing writes": ("write", errno.EIO),
            "failing syncs": ("sync", errno.EIO), "no new files": ("open", errno.ENOSPC)}


class LogDisk:
    def __init__(self, folder, tap):
        self.log, self.tap = pathlib.Path(folder, "appendonlydir"), tap
        self.trouble = None
        self.promised = {}  # the clients' counters that the server has confirmed as on this disk
        self.synced = None  # the log's last file at that time, held open, and its size

    def begin_trouble(self, rng):
        self.mend()
        self.trouble = rng.choice(["slow", *FAILURES])
        if self.trouble == "slow":
            self.tap.set_sync(SLOW_SYNC_US)
        else:
            call, error = FAILURES[self.trouble]
            self.tap.arm([call], nth=rng.randint(1, 3), error=error, match="appendonlydir/*",
                         short_first=call == "write" and rng.random() < 0.5)

    def mend(self):
        self.trouble = None
        self.tap.disarm()
        self.tap.set_sync(0)

    def _open_last_file(self):
        """None if the server has deleted it."""
        try:
            manifest = (self.log / "appendonly.aof.manifest").read_text()
            names = re.findall(r"^file (\S+) .*type i", manifest, re.M)
            return (self.log / names[-1]).open("r+b") if names else None
        except FileNotFoundError:
            return None

    def note_sync(self, counters):
        """WAITAOF has confirmed these."""
        self.note_promise(counters)
        if file := self._open_last_file():
            self.synced = file, os.fstat(file.fileno()).st_size

    def note_promise(self, counters):
        if self.synced:
            self.synced[0].close()
        self.promised, self.synced = counters, None

    def forget(self, rng):
        """The server is dead. Its log loses a part of what came after the last confirmed sync.
        Returns how many bytes."""
        if self.trouble == "no new files":  # the tap would not let a start read the old ones either
            self.mend()
        share = rng.choice([0, 1, rng.random()])
        if not self.synced or not (last := self._open_last_file()):
            return 0
        with last:
            (file, least), size = self.synced, os.fstat(last.fileno()).st_size
            if not os.path.sameopenfile(file.fileno(), last.fileno()) or size < least:
                return 0
            return size - last.truncate(least + int(share * (size - least)))
