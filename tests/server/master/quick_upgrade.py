#!/usr/bin/python3
"""quick_upgrade.py - SIGUSR2 makes the server the program that lies at its path: the process, its
clients and its data stay, and no connect is refused. Where the new program fails, in whatever way
and at whatever step, the old one serves on."""
import os
import signal
import struct
import subprocess
import sys
import tempfile
import threading

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import crashes  # noqa: E402
import harness  # noqa: E402
import successor  # noqa: E402

CHECK = os.path.join(
    harness.TOP, os.environ.get("KVSTASH_CHECK", "build-check"), "kvstash"
)  # it has all functions, which a tuned build may have merged
WENT_ON = "the new program did not take over: "
CLIENTS = 8


def upgrade_under_load(folder):
    """To another version, and back to the first."""
    with successor.Upgradable() as server:
        pid = server.process.pid
        clients = [successor.Newcomer(server, 0)]
        clients += [successor.Counter(server, i) for i in range(1, CLIENTS)]
        for c in clients:
            c.start()
        for turn, program in enumerate([os.path.join(folder, "next"), harness.KVSTASH]):
            successor.wait_for_progress(clients)
            server.replace(program)
            server.process.send_signal(signal.SIGUSR2)
            server.says(successor.TOOK_OVER, turn + 1)
            info = server.info("server")
            version = (successor.NEXT, successor.VERSION)[turn]
            assert info["redis_build_id"] == "kvstash-" + version, info
            assert info["process_id"] == str(pid) and server.is_running(), info
        successor.wait_for_progress(clients)
        successor.check(clients, server)
        assert WENT_ON not in server.read_log()


def settings_and_sockets():
    """The same program reads its file anew, and keeps what else CONFIG SET has changed; the unix
    socket and the pid file stay what they were."""
    with successor.Upgradable() as server:
        file, unix, pid_file = (os.path.join(server.dir, n) for n in ("conf", "socket", "pid"))
        server.stop()
        server.options = ["--unixsocket", unix, "--pidfile", pid_file, "--config", file]
        write(file, "timeout 33\n")
        server.start()
        before = [os.stat(f).st_ino for f in (unix, pid_file)]
        for name, value in (("maxmemory", "123mb"), ("timeout", "44"), ("hz", "20")):
            assert server.command("CONFIG", "SET", name, value) == "OK"
        write(file, "timeout 55\nrename-command FLUSHALL GONE\n")
        server.process.send_signal(signal.SIGUSR2)
        server.says(successor.TOOK_OVER)
        live = [server.command("CONFIG", "GET", n)[1] for n in ("maxmemory", "timeout", "hz")]
        assert live == [b"%d" % (123 << 20), b"55", b"20"], live
        assert "unknown command" in server.command("FLUSHALL").text
        with harness.Connection(path=unix) as c:
            assert c.command("PING") == "PONG"
        assert [os.stat(f).st_ino for f in (unix, pid_file)] == before
        with open(pid_file, encoding="ascii") as f:
            assert int(f.read()) == server.process.pid


def write(path, text):
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)
    os.chmod(path, 0o755)


def scripts(folder):
    """New programs that fail before they are one of ours, and what the log says of each."""
    texts = {
        "refuses": ("#!/bin/sh\necho kvstash: not today >&2\nexit 1\n", "not today"),
        "crashes": ("#!/bin/sh\nkill -SEGV $$\n", "it exited without an answer"),
        "hangs": ("#!/bin/sh\nsleep 1000\n", "it did not answer within 10 seconds"),
        "is none": ("This is no program.\n", "it cannot be executed"),
    }
    for name, (text, _) in texts.items():
        write(os.path.join(folder, name), text)
    return {name: words for name, (_, words) in texts.items()}


CHILD_DIED = "one of its processes died before it was ready"
# After a good rehearsal: which function does what, and what the old program says of it.
FAULTS = {
    "crashes in the master": ({"control_carryover_copy": "crash"}, "it crashed"),
    "refuses to start": ({"children_init": "no"}, "no memory for the table of children"),
    "crashes in a child": ({"worker_main": "crash"}, CHILD_DIED),
    "hangs in the master": (
        {"control_carryover_copy": "hang"}, "it was not ready within 10 seconds"
    ),
    "crashes in the persister": (
        {"persister_main": "crash"}, CHILD_DIED
    ),
    "crashes when all serve": ({"handover_end": "crash"}, "it crashed"),
    "hangs in a child": ({"worker_main": "hang"}, "it was not ready within 10 seconds"),
}


def goes_on(program, words, failed):
    """The old program serves on, and the client stays connected."""
    try:
        with successor.Upgradable() as server, server.connect() as idle:
            assert idle.command("SET", "key", program or "none") == "OK"
            if program and os.path.basename(program).startswith("crashes "):
                crashes.expect(successor.CRASH, times=successor.CRASHES_MAX)
            if program and program.endswith("hangs in a child"):  # all of them, round after round
                crashes.expect("took no free slot", times=5 * successor.CRASHES_MAX)
            server.replace(program)
            server.process.send_signal(signal.SIGUSR2)
            server.says(words)
            value = idle.command("GET", "key")
            assert value == (program or "none").encode(), value
            info = server.info("server")
            assert info["redis_build_id"] == "kvstash-" + successor.VERSION, info
            assert info["process_id"] == str(server.process.pid), info
            assert successor.TOOK_OVER not in server.read_log()
    except BaseException as e:  # told by the main thread
        failed.append((words, e))


def other_format():
    """A region that the new program does not know."""
    with successor.Upgradable() as server, open(server.region, "r+b") as region:
        magic_and_version = region.read(12)
        region.seek(8)
        region.write(struct.pack("<I", 99))
        region.flush()
        server.process.send_signal(signal.SIGUSR2)
        server.says("has region format 99")
        region.seek(0)
        region.write(magic_and_version)
        region.flush()
        assert server.command("PING") == "PONG"


def script_of_the_package(folder):
    """What its status tells: the new program serves, the old one serves on, or nothing was done."""

    def status(pid):
        script = os.path.join(harness.TOP, "debian", "upgrade")
        return subprocess.run([script, str(pid)], timeout=60, check=False).returncode

    # The script sees by the handlers of signals who serves; AddressSanitizer has one of its own.
    os.environ["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":handle_segv=0"
    with successor.Upgradable() as server:
        crashes.expect(successor.CRASH, server.process.pid)
        server.replace(os.path.join(folder, "crashes in the master"))
        assert status(server.process.pid) == 1
        server.replace(os.path.join(folder, "next"))
        assert status(server.process.pid) == 0
        assert server.command("PING") == "PONG"
        with subprocess.Popen(["sleep", "100"]) as other:  # as a server from before the signal
            assert status(other.pid) == 2 and other.poll() is None
            other.kill()


def main():
    with tempfile.TemporaryDirectory() as folder:
        successor.make(os.path.join(folder, "next"))
        cases = [(None, "it cannot be executed")]
        cases += [(os.path.join(folder, n), w) for n, w in scripts(folder).items()]
        for name, (functions, words) in FAULTS.items():
            path = os.path.join(folder, name)
            successor.make(path, CHECK, **functions)
            cases.append((path, WENT_ON + words))
        upgrade_under_load(folder)
        settings_and_sockets()
        other_format()
        script_of_the_package(folder)
        failed = []
        beside = [threading.Thread(target=goes_on, args=(*c, failed)) for c in cases]
        for t in beside:
            t.start()
        for t in beside:
            t.join()
        assert not failed, failed


harness.run(main)
