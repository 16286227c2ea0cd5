"""restoring.py - runs kvstash-cli restore, and stops it in the middle."""
import contextlib
import os
import signal
import subprocess
import tempfile

import harness
import preload

CLI = os.path.join(os.path.dirname(os.path.abspath(harness.KVSTASH)), "kvstash-cli")
KEYS = 8000
STOP_OFTEN = os.path.join(os.path.dirname(os.path.abspath(__file__)), "stop_often.c")


def tool(name, server, *words, status=0, program=CLI, **more):
    """Returns what it has printed."""
    line = [program, "-p", str(server.port), name, *map(str, words)]
    done = subprocess.run(
        line, capture_output=True, text=True, timeout=harness.WAIT_S, check=False, **more
    )
    assert done.returncode == status, done
    return done.stdout + done.stderr


def is_loading(reply):
    return isinstance(reply, harness.Error) and reply.text.startswith("LOADING ")


def keys_of(server):
    """Of database 0, also while DBSIZE is refused."""
    return int(server.info("keyspace").get("db0", "keys=0").split(",")[0][len("keys="):])


def make_backup(folder, keys=KEYS):
    """A file with the keys new:0, new:1, ..."""
    path = os.path.join(folder, "backup.rdb")
    with harness.Kvstash(workers=1) as source:
        assert source.command("DEBUG", "POPULATE", keys, "new") == "OK"
        tool("snapshot", source, path)
    return path


def has_stopped(process):
    """Waits for its next stop."""
    event = os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED)
    assert event.si_code == os.CLD_STOPPED, process.stderr.read()
    return True


@contextlib.contextmanager
def stopped_midway(server, *words):
    """The tool stands still when the server, which had less than 100 keys, has more. It is killed
    at the end of the block."""
    line = [CLI, "restore", "-y", "-p", str(server.port), "--pipeline", "1", *map(str, words)]
    with tempfile.TemporaryDirectory() as folder:
        library = folder + "/stop_often.so"
        preload.build(library, STOP_OFTEN)
        added = {**preload.variables(library), "KVTEST_STOP_WHILE": library}
        with subprocess.Popen(
            line, stderr=subprocess.PIPE, text=True, env={**os.environ, **added}
        ) as process:
            try:
                while has_stopped(process) and keys_of(server) < 100:
                    process.send_signal(signal.SIGCONT)
                os.unlink(library)
                yield process
            finally:
                process.kill()
