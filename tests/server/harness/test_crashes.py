#!/usr/bin/python3
"""An undeclared crash of any kind of process fails its test. Each case runs as a test of its own,
which does nothing wrong but for its crashes, and prints the ids of the processes that crashed."""
import contextlib
import os
import pathlib
import re
import resource
import shutil
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import crashes  # noqa: E402
import harness  # noqa: E402
import sentinels  # noqa: E402


def quiet_server(*options):
    """Its log shows no crash, so only the record can."""
    return harness.Kvstash("--crash-log-enabled", "no", *options, workers=1, region_size=128 << 20)


def find(server, title):
    def below(pid):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            for child in harness.children_of(pid):
                with open("/proc/%d/cmdline" % child, encoding="utf-8") as f:
                    if f.read().startswith("kvstash " + title):
                        found.append(child)
                below(child)
        return found

    found = []
    harness.wait_for(title, lambda: below(server.process.pid))
    return found[0]


def crash(pid, number=signal.SIGSEGV):
    print("crashed", pid, flush=True)
    os.kill(pid, number)
    harness.wait_for("its death", lambda: harness.is_gone(pid))


def children():
    with quiet_server("--prometheus-listen", "127.0.0.1:%d" % harness.free_port(),
                      "--otel-traces-exporter", "otlp", "--otel-exporter-otlp-endpoint",
                      "http://127.0.0.1:%d" % harness.silent_port()) as server:
        assert server.command("FT.CREATE", "i", "SCHEMA", "t", "TEXT") == "OK"
        for title in ("worker", "housekeeper", "persister", "replicator", "exporter", "tracer",
                      "indexer", "standby", "clerk"):
            crash(find(server, title))


def agent():
    with quiet_server("--cluster-enabled", "yes", "--bind", "127.0.0.1",
                      "--cluster-port", sentinels.etcd_port()) as server:
        crash(find(server, "agent"), signal.SIGBUS)


def loader():
    with quiet_server("--key-load-delay", 1000) as server, server.connect() as c:
        assert c.command("DEBUG", "POPULATE", 1000) == c.command("SAVE") == "OK"
        server.stop()
        server.process = subprocess.Popen(server.arguments() + server.options)
        crash(find(server, "loader"))
        server.kill_everything()
        server.options = []
        server.start()


def master():
    with quiet_server() as server:
        crash(server.process.pid, signal.SIGABRT)
        server.wait_end()
        server.start()


def sentinel():
    with quiet_server() as server:
        server.address = "127.0.0.1"
        one = sentinels.Sentinel(server, own=True)
        harness.wait_for("its start", one.log)
        crash(one.process.pid, signal.SIGABRT)
        one.end()


def assertion():
    with quiet_server() as server, server.connect() as c:
        print("crashed", find(server, "worker 0"))
        c.send("DEBUG", "ASSERT")
        c.read_to_end()
        raise harness.Skip("a skip does not hide it")


def signal_without_handler():
    with quiet_server() as server:
        crash(find(server, "worker"), signal.SIGTRAP)
        server.expect_logged("SIGTRAP")


def killed_by_master():
    with quiet_server("--appendonly", "yes", "--appendfsync", "always") as server:
        pid = find(server, "persister")
        print("crashed", pid)
        with harness.settings({"worker-timeout": 1000}, server):
            os.kill(pid, signal.SIGSTOP)
            harness.wait_for("it stops", lambda: harness.state_of(pid) in "TZX")
            assert server.command("SET", "a", "1") == "OK"


def declared_or_sigkill():
    with quiet_server() as server:
        pid = find(server, "worker")
        crashes.expect("SIGSEGV", pid)
        os.kill(pid, signal.SIGSEGV)
        os.kill(find(server, "housekeeper"), signal.SIGKILL)
        harness.wait_for("its death", lambda: harness.is_gone(pid))


def more_than_declared():
    with quiet_server() as server:
        crashes.expect("worker.*SIGSEGV")
        pid = find(server, "worker 0")
        os.kill(pid, signal.SIGSEGV)
        harness.wait_for("its death", lambda: harness.is_gone(pid))
        crash(find(server, "worker 0"))


def logged():
    with harness.Kvstash(workers=1, region_size=128 << 20) as server:
        crash(find(server, "persister"))
        server.expect_logged("Please report")


def run_as_test(case):
    """Returns its output, and the logs that it has kept."""
    with tempfile.TemporaryDirectory() as folder:
        done = subprocess.run([sys.argv[0], case.__name__], capture_output=True, text=True,
                              env={**os.environ, "TMPDIR": folder})
        logs = [path.read_text() for path in pathlib.Path(folder).glob("*-crashed/log")]
    crashed = set(re.findall(r"^crashed (\d+)$", done.stdout, re.M))
    reported = set(re.findall(r"(?:\): |; )(\d+) ", done.stderr))
    assert "Traceback" not in done.stderr, done.stderr
    assert (done.returncode, reported) == (bool(crashed), crashed), (case, crashed, done.stderr)
    assert bool(logs) == bool(crashed), (case, done.stdout)
    return done.stdout, logs


def main():
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    if sys.argv[1:]:
        return globals()[sys.argv[1]]()
    for case in (children, loader, master, assertion, signal_without_handler, killed_by_master,
                 declared_or_sigkill, more_than_declared):
        run_as_test(case)
    output, logs = run_as_test(logged)
    frames = re.findall(r"stack of process \d+: (.*)", logs[0])
    assert frames and all(frame in output for frame in frames), output
    if not shutil.which("etcd"):
        raise harness.Skip("agents and sentinels need etcd")
    run_as_test(agent)
    run_as_test(sentinel)


harness.run(main)
