"""servers.py - the servers that are compared, pinned to a core, and the load generator on another one."""
import contextlib
import ctypes
import json
import mmap
import os
import signal
import subprocess

import harness

BUILD = os.path.join(harness.TOP, "build")
BENCHMARK = os.environ.get("KVTEST_BENCHMARK") or os.path.join(BUILD, "kvstash-benchmark")
TWO_CORES = os.cpu_count() >= 2
TOUCHED_A_KEY = 600  # bytes, several times what a server takes
RUN_S = 1200  # no run of the generator takes longer


def pinned(cores, command):
    """The command on these cores ("0", "0,1"), if there are two."""
    return (["taskset", "-c", cores] if TWO_CORES else []) + command


@contextlib.contextmanager
def beside_the_generator():
    """This process leaves the servers' core alone meanwhile."""
    before = os.sched_getaffinity(0)
    if TWO_CORES:
        os.sched_setaffinity(0, {1})
    try:
        yield
    finally:
        os.sched_setaffinity(0, before)


def touch_memory(keys):
    """Takes more memory than a server needs for so many keys, and gives it back. A virtual machine's host gives a page when it is first
    touched, and takes pages back that were free for a while: 256 MiB of huge pages were zeroed in 11 ms when they had just been in use,
    and in 308 ms when not. That is no server's cost, and hits one server or the other by chance."""
    with mmap.mmap(-1, keys * TOUCHED_A_KEY) as m:
        m.madvise(mmap.MADV_HUGEPAGE)
        ctypes.memset(ctypes.addressof(ctypes.c_char.from_buffer(m)), 1, len(m))


class Kvstash(harness.Kvstash):
    def __init__(self, *options, workers=1, cores="0", region_size=4 << 30):
        super().__init__("--maxclients", "20000", *options, workers=workers, region_size=region_size, check=False)
        self.cores = cores
        self.socket = os.path.join(self.dir, "socket")  # of its own, beside the port

    def arguments(self):
        return pinned(self.cores, super().arguments() + ["--unixsocket", self.socket])

    def processes(self):
        """The master's pid and those of its descendants."""
        return [self.process.pid] + descendants(self.process.pid)

    def shared_bytes(self):
        return os.stat(self.region).st_blocks * 512


PEER = {"program": "redis-server"}  # what kv-stash is compared with: scripts/bench --peer


class Redis(harness.Redis):
    any_version = True

    def __init__(self, *options, cores="0"):
        super().__init__("--maxclients", "20000", *options, program=PEER["program"])
        self.cores = cores

    def arguments(self):
        return pinned(self.cores, super().arguments())

    def processes(self):
        """The server, and the child that saves for it."""
        return [self.process.pid] + descendants(self.process.pid)

    def shared_bytes(self):
        return 0


def descendants(pid):
    found = []
    for task in os.listdir("/proc/%d/task" % pid):
        with open("/proc/%d/task/%s/children" % (pid, task), encoding="ascii") as f:
            for child in f.read().split():
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has ended
                    found += [int(child)] + descendants(int(child))
    return found


def private_bytes(pid):
    """Memory of one process that is in no file: its share of anonymous pages. 0: it has just ended."""
    try:
        with open("/proc/%d/smaps_rollup" % pid, encoding="ascii") as f:
            return sum(int(line.split()[1]) for line in f if line.startswith("Pss_Anon:")) * 1024
    except (FileNotFoundError, ProcessLookupError):
        return 0


def memory_bytes(server):
    """All that a server holds: shared memory once, private memory of each process."""
    return server.shared_bytes() + sum(private_bytes(pid) for pid in server.processes())


def cpu_s(server):
    """Processor time of a server's processes, and of those that it has reaped."""
    ticks = 0
    for pid in server.processes():
        with open("/proc/%d/stat" % pid, encoding="ascii") as f:
            ticks += sum(int(x) for x in f.read().rsplit(")", 1)[1].split()[11:15])
    return ticks / os.sysconf("SC_CLK_TCK")


def _spent_ns_of(pid):
    with open("/proc/%d/stat" % pid, encoding="ascii") as f:
        reaped_ticks = sum(int(x) for x in f.read().rsplit(")", 1)[1].split()[13:15])
    total = reaped_ticks * 10**9 // os.sysconf("SC_CLK_TCK")
    for task in os.listdir("/proc/%d/task" % pid):
        with open("/proc/%d/task/%s/schedstat" % (pid, task), encoding="ascii") as f:
            total += int(f.read().split()[0])
    return total


def spent_ns(server):
    """As cpu_s, but exact for living processes. One that has ended, such as the child that rewrote
    a log, counts in whole clock ticks."""
    while True:
        assert server.is_running(), "%s has ended" % server.name
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # one was just reaped
            return sum(map(_spent_ns_of, server.processes()))


def _start_client(words, urgent):
    command = pinned("1", ["nice", "-n", "-20"] * urgent + [str(word) for word in words])
    return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def _benchmark(server, options):
    return [BENCHMARK, "--json", "-p", server.port, *options]


def _results_of(process, allows_errors):
    try:
        out, errors = process.communicate(timeout=RUN_S)
    finally:
        process.kill()
    is_whole = process.returncode == 0 or (allows_errors and out and not errors)
    assert is_whole, "%s: status %d: %s%s" % (" ".join(process.args), process.returncode, errors, out[-500:])
    return [json.loads(line) for line in out.splitlines()]


def load(server, *options, urgent=False, allows_errors=False):
    """Runs kvstash-benchmark on core 1; its results, one dict each. urgent: with precedence there, if that is allowed, because
    what else runs on the generator's core would count as the server's latency. allows_errors: error replies do not fail it."""
    return _results_of(_start_client(_benchmark(server, options), urgent), allows_errors)


def _catches(pid, number):
    with open("/proc/%d/status" % pid, encoding="ascii") as f:
        return int(f.read().split("SigCgt:")[1].split()[0], 16) >> (number - 1) & 1


def load_meanwhile(server, *options, allows_errors=False):
    """Runs one test as long as the with-block. Afterwards the dict has its result, so percentiles are those of the whole run."""
    return client_meanwhile(_benchmark(server, ("--seconds", RUN_S, *options)), allows_errors)


@contextlib.contextmanager
def client_meanwhile(words, allows_errors=False):
    """The same with any program that ends at SIGUSR1, and prints its result as JSON."""
    process, result = _start_client(words, urgent=True), {}
    try:
        harness.wait_for("the load has begun", lambda: process.poll() is not None or _catches(process.pid, signal.SIGUSR1))
        yield result
    finally:
        process.send_signal(signal.SIGUSR1)
        result.update(*_results_of(process, allows_errors))


def pairs(ours, theirs, *options):
    """Runs both servers in turn; the medians of each test."""
    results = load(ours, "--against", "127.0.0.1:%d" % theirs.port, *options)
    return [r for r in results if "against" in r]
