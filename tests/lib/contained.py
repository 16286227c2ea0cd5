"""contained.py - a server with default sizes under a real memory limit of the kernel."""
import contextlib
import os
import random
import re

import harness


class Contained(harness.Kvstash):
    """Runs in a new control group below this process's. Raises Skip where there can be none."""

    def __init__(self, limit_bytes, *options, **more):
        with open("/proc/self/cgroup", encoding="ascii") as f:
            own = re.search(r":memory:(.*)", f.read())
        if not own or not os.access("/sys/fs/cgroup/memory" + own[1], os.W_OK):
            raise harness.Skip("this user has no memory controller of cgroup v1")
        super().__init__(*options, region_size=None, **more)
        self.group = "/sys/fs/cgroup/memory%s/%s" % (own[1], os.path.basename(self.dir))
        os.mkdir(self.group)
        with open(self.group + "/memory.limit_in_bytes", "w", encoding="ascii") as f:
            f.write(str(limit_bytes))

    def arguments(self):
        return ["sh", "-ec", 'echo $$ >"$0"/tasks; exec "$@"', self.group, *super().arguments()]

    def read_group(self, name):
        with open(os.path.join(self.group, name), encoding="ascii") as f:
            return f.read()

    def fill(self, value_bytes):
        """Stores strings until one is refused; returns used_memory."""
        value, count = random.randbytes(value_bytes), 1 + (1 << 19) // value_bytes
        with self.connect() as c:
            for first in range(0, 1 << 30, count):
                if c.pipeline([("SET", first + i, value) for i in range(count)])[-1] != "OK":
                    break
        return int(self.info("memory")["used_memory"])

    def stop(self):
        super().stop()
        assert "oom_kill 0" in self.read_group("memory.oom_control"), "the kernel killed a process"

    def discard(self):
        super().discard()
        with contextlib.suppress(FileNotFoundError):
            harness.wait_for("an empty control group", lambda: not self.read_group("tasks"))
            os.rmdir(self.group)
