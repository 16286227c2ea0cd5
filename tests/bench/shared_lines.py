"""shared_lines.py - the cache lines of the region that a request shares with other workers.

Two workers are traced in turns (line_trace.c). Between two requests of one, the other runs 63, as
the other workers of a server with 64 would. The counts do not depend on the number of cores."""
import mmap
import os
import pathlib
import platform
import random
import statistics

import harness
import preload
import replica_pair

LINE = 64
KEYS = 20000
ROUNDS = 6
WORKER, REGION, REGION_BYTES, IN_TURN, COUNT, OFFSETS = range(6)  # the words of struct trace


class Traced(harness.Kvstash):
    def __init__(self):
        super().__init__("--shards", 512, "--worker-balance", "even", "--seal-workers", "no",
                         "--hugepages", "never", "--slowlog-log-slower-than", -1,
                         workers=3, region_size=4 << 30, check=False)
        source = pathlib.Path(__file__).with_name("line_trace.c")
        preload.build(self.dir + "/trace.so", source)
        with open(self.dir + "/trace", "w+b") as f:
            f.truncate(1 << 20)
            self.words = memoryview(mmap.mmap(f.fileno(), 0)).cast("q")

    def arguments(self):
        return ["env", "LD_PRELOAD=%s/trace.so" % self.dir, "LINE_TRACE=%s/trace" % self.dir,
                *super().arguments()]

    def start(self):
        super().start()
        maps = pathlib.Path("/proc/%d/maps" % self.process.pid).read_text().splitlines()
        self.words[REGION] = next(int(m.split("-")[0], 16) for m in maps if m.endswith(self.region))
        self.words[REGION_BYTES] = os.path.getsize(self.region)
        self.clients, self.pids = self.connect_all(), replica_pair.pids(self)

    def trace(self, worker, request):
        """The lines that the worker touches for it, and those that it writes."""
        self.words[COUNT], self.words[WORKER] = 0, self.pids["worker%d" % worker]
        reply = self.clients[worker].command(*request)
        self.words[WORKER] = 0
        harness.wait_for("the end of the turn", lambda: not self.words[IN_TURN])
        offsets = self.words[OFFSETS:OFFSETS + self.words[COUNT]].tolist()
        assert offsets and not isinstance(reply, harness.Error), (request, reply)
        return {max(o, ~o) // LINE for o in offsets}, {~o // LINE for o in offsets if o < 0}

    def contents(self, lines):
        with open(self.region, "rb") as f:
            return {(line, os.pread(f.fileno(), LINE, line * LINE)) for line in lines}

    def row(self, what, request):
        touched, changed, written = [], [], []
        for worker in 0, 1:
            self.clients[worker].pipeline([request() for _ in range(20)])
            lines, _ = self.trace(worker, request())
            for _ in range(ROUNDS // 2):
                before = self.contents(lines)
                self.clients[1 - worker].pipeline([request() for _ in range(63)])
                stale = {line for line, _ in self.contents(lines) - before}
                lines, wrote = self.trace(worker, request())
                touched.append(len(lines))
                changed.append(len(lines & stale))
                written.append(wrote)
        return [what, str(statistics.median_low(touched)), str(statistics.median_low(changed)),
                str(len(set.intersection(*written)))]


def write(*options):
    return "SET", "new:%d" % random.getrandbits(40), "v" * 64, *options


def rows(server):
    server.command("DEBUG", "POPULATE", KEYS)
    server.clients[2].pipeline([("SSUBSCRIBE", channel) for channel in range(1000)])
    yield server.row("GET", lambda: ("GET", "key:%d" % random.randrange(KEYS)))
    yield server.row("SET", write)
    yield server.row("SET EX", lambda: write("EX", 1000))
    yield server.row("SPUBLISH to one worker", lambda: ("SPUBLISH", random.randrange(1000), "x"))
    with harness.settings({"maxmemory": "2gb"}, server):
        yield server.row("SET with `maxmemory`", write)
    server.command("CONFIG", "SET", "appendonly", "yes")
    harness.wait_for("the log", lambda: server.info()["aof_rewrite_in_progress"] == "0")
    yield server.row("SET with the append-only file", write)


def run(out):
    if platform.machine() != "x86_64":
        out.note("Cache lines: not counted, because that needs x86-64.")
        return
    with Traced() as server:
        out.table(["request, 512 shards", "cache lines touched", "changed by 63 other requests",
                   "written by every worker"], rows(server))
