#!/usr/bin/python3
"""test_start_places.py - starts in places that are not a developer's machine: little shared memory,
a directory that cannot be written, few
cores, odd launchers, limits. What needs a mount or a control group of its own is left out where
this user may not make one."""
import contextlib
import os
import random
import resource
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import successor  # noqa: E402

CHECK = os.path.join(
    harness.TOP, os.environ.get("KVSTASH_CHECK", "build-check"), "kvstash"
)  # it has all functions, which a tuned build may have merged


class Placed(successor.Upgradable):
    """A server behind a shell's command that prepares its place; the region's size is what the
    place gives."""

    def __init__(self, prepare, *options, region=False, **more):
        super().__init__(*options, **more)
        self.prepare, self.place = prepare, region

    def arguments(self):
        workers = ["--workers", str(self.workers)] if self.workers is not None else []
        given = ["--region", self.region] if self.place else []
        return [
            "unshare",
            "-m",
            "sh",
            "-ec",
            self.prepare + '; exec "$@"',
            "sh",
            self.program,
            "--port",
            str(self.port),
            "--dir",
            self.dir,
            "--enable-debug-command",
            "yes",
            *workers,
            *given,
            *self.saves,
        ]


def may_mount():
    return (
        subprocess.run(
            ["unshare", "-m", "mount", "-t", "tmpfs", "none", "/mnt"],
            stderr=subprocess.DEVNULL,
            check=False,
        ).returncode
        == 0
    )


def made_for_redis():
    """Docker's 64 MB of /dev/shm, of which redis-server needs none, are no limit. Only the death of
    the whole server costs data that no file holds."""
    value = "x" * 1000000
    with Placed("mount -t tmpfs -o size=64m shm /dev/shm", saves=True) as server:
        with server.connect() as c:
            for i in range(100):
                assert c.command("SET", "k%d" % i, value) == "OK", i
            worker = harness.children_of(server.process.pid)[0]
            os.kill(worker, signal.SIGKILL)
            harness.wait_for(
                "another worker", lambda: worker not in harness.children_of(server.process.pid)
            )
            failing = os.path.join(server.dir, "failing")
            successor.make(failing, CHECK, children_init="no")
            for turn, (program, says) in enumerate(
                [
                    (failing, "the new program did not take over: no memory"),
                    (harness.KVSTASH, successor.TOOK_OVER),
                    (harness.KVSTASH, successor.TOOK_OVER),
                ]
            ):
                begun = len(server.read_log())
                server.replace(program)
                server.process.send_signal(signal.SIGUSR2)
                server.expect_logged(says, begun)
                assert c.command("APPEND", "k99", "y") == len(value) + turn + 1
        server.check_region()
        server.stop()
        server.start()
        assert server.command("DBSIZE") == 100
        assert server.command("STRLEN", "k99") == len(value) + 3
        server.kill_everything()
        server.start()
        server.expect_logged("its region in memory is gone", server.begun)
        assert server.command("DBSIZE") == 100


def small_shared_memory():
    """As much as Docker gives without --shm-size, and half of it, for a region that is asked for
    there; with a log, whose rings need room then."""
    value = "x" * 100
    for size, options in (("64m", []), ("32m", []), ("64m", ["--appendonly", "yes"])):
        with Placed(
            "mount -t tmpfs -o size=%s shm /dev/shm" % size, *options, region=True, workers=None
        ) as server:
            with server.connect() as c:
                assert set(c.pipeline([("SET", "k%d" % i, value) for i in range(20000)])) == {
                    "OK"
                }, size
                assert c.command("DBSIZE") == 20000


def full_and_emptied():
    """A server that has filled such a place still answers, and can be emptied."""
    with Placed("mount -t tmpfs -o size=64m shm /dev/shm", region=True) as server:
        with server.connect() as c:
            replies = c.pipeline([("SET", "k%d" % i, "x" * 1000) for i in range(60000)])
            assert replies.count("OK") > 20000 and any(
                isinstance(r, harness.Error) for r in replies
            )
            assert c.command("FLUSHALL") == "OK"
            harness.wait_for("room again", lambda: c.command("SET", "a", "x" * 1000000) == "OK")


def read_only_directory():
    """A pure cache needs no file; it is found again after a crash."""
    server = Placed("", region=True)
    place = os.path.join(server.dir, "ro")
    server.prepare = "mkdir -p %s; mount -t tmpfs -o ro none %s" % (place, place)
    server.options = ["--dir", place]
    with server:
        assert server.command("SET", "a", "1") == "OK"
        assert isinstance(server.command("SAVE"), harness.Error)
        server.kill_everything()
        server.start()
        assert server.command("GET", "a") == b"1"


def file_size_limit():
    """ulimit -f is told, and is no silent death."""
    server = harness.Kvstash()
    server.port = harness.free_port()
    done = subprocess.run(
        server.arguments(),
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        timeout=harness.START_S,
        check=False,
        preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20, 1 << 20)),
    )
    assert done.returncode == 1 and b"ulimit -f" in done.stdout, done
    server.discard()


def odd_launchers():
    """Signals ignored or blocked, standard descriptors closed; then a crash of the master, and
    one of a worker."""

    def odd():
        for s in (signal.SIGCHLD, signal.SIGTERM, signal.SIGINT):
            signal.signal(s, signal.SIG_IGN)
        signal.pthread_sigmask(signal.SIG_BLOCK, range(1, 32))
        os.close(0)

    server = harness.Kvstash()
    popen = subprocess.Popen
    subprocess.Popen = lambda *a, **k: popen(*a, preexec_fn=odd, **k)
    try:
        with server:
            assert server.command("SET", "a", "1") == "OK"
            server.kill_everything()
            server.start()
            assert server.command("GET", "a") == b"1"
            worker = harness.children_of(server.process.pid)[0]
            os.kill(worker, signal.SIGKILL)
            harness.wait_for(
                "the dead is reaped", lambda: worker not in harness.children_of(server.process.pid)
            )
    finally:
        subprocess.Popen = popen


def refusals_are_logged():
    """Not on standard error alone, which nobody sees of a service."""
    with harness.Kvstash() as server:
        path = os.path.join(server.dir, "refused.log")
        for options in (
            ["--dir", server.dir],
            ["--shards", "3"],
            ["--bind", "192.0.2.77", "--dir", server.dir + "/other"],
        ):
            done = subprocess.run(
                [
                    harness.KVSTASH,
                    "--port",
                    str(server.port),
                    "--logfile",
                    path,
                    "--save",
                    "",
                    *options,
                ],
                stderr=subprocess.PIPE,
                timeout=harness.START_S,
                check=False,
            )
            why = done.stderr.decode().strip().removeprefix("kvstash: ")
            with open(path, encoding="utf-8") as f:
                assert done.returncode == 1 and why and why in f.read(), why


def loads_slowly(server, delay_us):
    """False also while it does not answer yet."""
    with contextlib.suppress(OSError, EOFError):
        assert int(server.command("CONFIG", "GET", "key-load-delay")[1]) == delay_us
        return server.info("persistence")["loading"] == "1"
    return False


def end_while_loading():
    """At once, whatever the loaders are about: in the end they would need days."""
    with harness.Kvstash(saves=True) as server:
        server.command("DEBUG", "POPULATE", 1000000)
        server.stop()
        for delay_us, wait_s in ((0, 0.05), (0, 0.1), (0, 0.2), (10**6, 0.1)):
            arguments = [*server.arguments(), "--key-load-delay", str(delay_us)]
            begun = len(server.read_log())
            with open(server.log_path, "ab") as log:
                server.process = subprocess.Popen(arguments, stdout=log)
            server.expect_logged("starting from", begun)
            if delay_us:
                harness.wait_for("a slow load", lambda us=delay_us: loads_slowly(server, us))
            time.sleep(wait_s)
            server.process.send_signal(signal.SIGTERM)
            assert server.wait_end() == 0
        server.start()
        assert server.command("DBSIZE") == 1000000


@contextlib.contextmanager
def limited(kind, **limits):
    """This process, and what it starts, in a control group of its own; False: there may be none."""
    top = "/sys/fs/cgroup/" + kind
    group = "%s/kvstash-test-%d" % (top, os.getpid())

    def write(path, text):
        with open(path, "w", encoding="ascii") as f:
            f.write(text)

    try:
        os.mkdir(group)
        for name, limit in limits.items():
            write("%s/%s.%s" % (group, kind, name), str(limit))
        write(group + "/tasks", str(os.getpid()))
    except OSError:
        if os.path.isdir(group):
            os.rmdir(group)
        print("skipped: no control group of its own: limits of its %s are not tested" % kind)
        yield False
        return
    try:
        yield True
    finally:
        write(top + "/tasks", str(os.getpid()))
    harness.wait_for("an empty group", lambda: not open(group + "/tasks", encoding="ascii").read())
    os.rmdir(group)


def workers_for_the_cores():
    """As many as cores that the server may use: by affinity, and by a control group's share."""
    cores = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {min(cores)})
    try:
        with harness.Kvstash(workers=None) as server:
            assert server.command("CONFIG", "GET", "workers")[1] == b"1"
    finally:
        os.sched_setaffinity(0, cores)
    with limited("cpu", cfs_quota_us=50000) as is_limited:
        if is_limited:
            with harness.Kvstash(workers=None) as server:
                assert server.command("CONFIG", "GET", "workers")[1] == b"1"


def little_memory():
    """The region is smaller than the group's limit, which counts it."""
    for limit in (200 << 20, 128 << 20):
        with limited("memory", limit_in_bytes=limit) as is_limited:
            if not is_limited:
                return
            with harness.Kvstash(workers=None, region_size=0) as server:
                room = int(server.info("memory")["region_limit_bytes"])
                assert room < limit, "%d of %d" % (room, limit)
                assert server.command("SET", "a", "x" * 10000000) == "OK"


def the_log_fits_a_small_limit():
    """The persister keeps what is not synced yet. A full region leaves it little room for that."""
    with limited("memory", limit_in_bytes=192 << 20) as is_limited:
        if not is_limited:
            return
        with harness.Kvstash("--appendonly", "yes", workers=1, region_size=0) as server:
            value, n = random.randbytes(60000), 0
            with server.connect() as c:
                while c.command("SET", n, value) == "OK":
                    n += 1
                    if n % 100 == 0:
                        assert int(server.info("memory")["mem_aof_buffer"]) < 32 << 20
            assert n > 1000 and "killed by" not in server.read_log()


def groups_of_version_2():
    """Their files are others, and a container sees its own group at the top."""
    with open("/proc/self/cgroup", encoding="ascii") as f:
        if not any(line.startswith("0::") for line in f):
            print("skipped: no control groups of version 2 here: their files are not tested")
            return
    for cores, limit in (("50000 100000", 128 << 20), ("max 100000", 200 << 20)):
        prepare = (
            "mount -t tmpfs none /sys/fs/cgroup; echo %s >/sys/fs/cgroup/cpu.max; "
            "echo %d >/sys/fs/cgroup/memory.max" % (cores, limit)
        )
        with Placed(prepare, workers=None) as server:
            workers = int(server.command("CONFIG", "GET", "workers")[1])
            most = min(len(os.sched_getaffinity(0)), limit // (64 << 20))
            assert workers == (most if "max" in cores else 1), workers
            room = int(server.info("memory")["region_limit_bytes"])
            assert limit // 2 < room < limit, "%d of %d" % (room, limit)


def advice_names_the_bound():
    """Of a region that is smaller than maxmemory. The control group is only a file here."""
    with open("/proc/self/cgroup", encoding="ascii") as f:
        limit = "memory.max" if "0::" in f.read() else "memory/memory.limit_in_bytes"
    group = "mount -t tmpfs none /sys/fs/cgroup; mkdir /sys/fs/cgroup/memory; "
    group += "echo %%d >/sys/fs/cgroup/%s" % limit
    place = group + "; mount -t tmpfs -o size=%s shm /dev/shm"
    memory, shm = "raise the memory limit", "make /dev/shm larger"
    for limit_mb, shm_size, options, advice in (
        (200, "1g", [], memory),
        (200, "64m", [], memory),
        (200, "1g", ["--region-size", "512mb"], memory),
        (512, "128m", [], shm),
        (512, "128m", ["--region-size", "256mb"], shm),
        (512, "1g", ["--region-size", "128mb"], "raise region-size"),
    ):
        server = Placed(place % (limit_mb << 20, shm_size), workers=1)
        server.saves = [*server.saves, "--maxmemory", "1gb", *options]
        with server:
            server.expect_logged("for more, " + advice)
    with Placed(group % (200 << 20), region=True, workers=1) as server:
        server.kill_everything()
        server.prepare = group % (512 << 20)
        server.start()
        server.expect_logged("for more, raise region-size with CONFIG SET", server.begun)
        assert server.command("CONFIG", "SET", "region-size", "300mb") == "OK"


def main():
    parts = [
        file_size_limit,
        odd_launchers,
        refusals_are_logged,
        end_while_loading,
        workers_for_the_cores,
        little_memory,
        the_log_fits_a_small_limit,
    ]
    if may_mount():
        parts += [
            made_for_redis,
            small_shared_memory,
            full_and_emptied,
            read_only_directory,
            groups_of_version_2,
            advice_names_the_bound,
        ]
    else:
        print("skipped: no mounts here: places with little shared memory are not tested")
    for part in parts:
        part()
        print(part.__name__)


harness.run(main)
