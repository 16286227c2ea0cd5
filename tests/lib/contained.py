"""contained.py - a server with default sizes under a real memory limit of the kernel."""
import contextlib
import os
import random
import re

import harness

TOP = "/sys/fs/cgroup"


def read(path):
    with open(path, encoding="ascii") as f:
        return f.read()


def find_parent():
    """The control group in which this process can make one with a memory limit, and its version.
    In version 2 only a group without processes passes the controller on, such as the one above."""
    groups = read("/proc/self/cgroup")
    own = re.search(r":memory:(.*)", groups)
    if own and os.access(TOP + "/memory" + own[1], os.W_OK):
        return TOP + "/memory" + own[1], 1
    own = re.search(r"^0::(.*)", groups, re.M)
    for path in (TOP + own[1], TOP + os.path.dirname(own[1])) if own else ():
        controllers = path + "/cgroup.subtree_control"
        if os.access(controllers, os.W_OK) and "memory" in read(controllers).split():
            return path, 2
    raise harness.Skip("a server gets no control group of its own with a memory limit here")


class Contained(harness.Kvstash):
    """Runs in a new control group without swap, and removes it at the end. Raises Skip where there
    can be none. The test fails if the kernel kills a process."""

    def __init__(self, limit_bytes, *options, **more):
        parent, self.version = find_parent()
        super().__init__(*options, region_size=None, **more)
        self.group = os.path.join(parent, os.path.basename(self.dir))
        os.mkdir(self.group)
        self.set_limit(limit_bytes)

    def set_limit(self, limit_bytes):
        limits = {"memory.limit_in_bytes": limit_bytes, "memory.swappiness": 0,
                  "memory.max": limit_bytes, "memory.swap.max": 0}
        for name, value in limits.items():
            if os.path.exists(os.path.join(self.group, name)):
                with open(os.path.join(self.group, name), "w", encoding="ascii") as f:
                    f.write(str(value))

    def arguments(self):
        enter = 'echo $$ >"$0"/cgroup.procs; exec "$@"'
        return ["sh", "-ec", enter, self.group, *super().arguments()]

    def numbers(self, name):
        lines = read(os.path.join(self.group, name)).splitlines()
        return {key: int(value) for key, value in map(str.split, lines)}

    def kills(self):
        events = "memory.oom_control" if self.version == 1 else "memory.events"
        return self.numbers(events)["oom_kill"]

    def unreclaimable_bytes(self):
        """Shared and private pages, as the kernel counts them. Its own structures are left out."""
        stat = self.numbers("memory.stat")
        return stat["shmem"] + stat["rss" if self.version == 1 else "anon"]

    def fill(self, value_bytes):
        """Lifts the limit below the region's size until the next start, and fills the region."""
        self.command("CONFIG", "SET", "auto-maxmemory", "no")  # 0.10.0 has no such limit
        return self.fill_to_limit(value_bytes)

    def fill_to_limit(self, value_bytes):
        """Stores strings until one is refused; returns used_memory."""
        value, count = random.randbytes(value_bytes), 1 + (1 << 19) // value_bytes
        with self.connect() as c:
            for first in range(0, 1 << 30, count):
                if c.pipeline([("SET", first + i, value) for i in range(count)])[-1] != "OK":
                    break
        return int(self.info("memory")["used_memory"])

    def __exit__(self, *exception):
        """A kill is the likely cause of any other failure, so it is reported first."""
        try:
            if exception[0] is None:
                self.stop()
        finally:
            kills = self.kills()
            self.discard()
            assert kills == 0, "the kernel killed %d processes" % kills

    def discard(self):
        super().discard()
        with contextlib.suppress(FileNotFoundError):
            harness.wait_for("an empty group", lambda: not read(self.group + "/cgroup.procs"))
            os.rmdir(self.group)
