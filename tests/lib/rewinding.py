"""rewinding.py - what the tests of --restore-until share."""
import glob
import os
import subprocess

import aof_server
import harness

CLI = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")


def server(*options, **more):
    return harness.Kvstash(*options, workers=1, region_size=64 << 20, **more)


def restored(folder, until, *options):
    return server("--restore-from", folder, "--restore-until", until, *options)


def refusal(one, zone="UTC"):
    """What a server that must not start says."""
    try:
        done = subprocess.run(
            one.arguments() + one.options + ["--port", str(harness.free_port())],
            env=dict(os.environ, TZ=zone),
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=harness.START_S,
            check=False,
        )
    finally:
        one.discard()
    assert done.returncode == 1, done.stdout
    return done.stdout


def check(folder):
    done = subprocess.run(
        [CLI, "check", folder], capture_output=True, text=True, timeout=harness.REPLY_S, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def wait_written(one):
    harness.wait_for("the log", lambda: aof_server.rewritten(one) and aof_server.written(one))


def rewrite(one):
    harness.wait_for("no rewrite runs", lambda: aof_server.rewritten(one))
    before = one.info("persistence")["aof_rewrites"]
    assert not isinstance(one.command("BGREWRITEAOF"), harness.Error)
    harness.wait_for(
        "the rewrite",
        lambda: one.info("persistence")["aof_rewrites"] != before and aof_server.rewritten(one),
    )


def replaced(one):
    """The manifests of the replaced logs, oldest first."""
    paths = glob.glob(glob.escape(one.dir) + "/appendonlydir/*.replaced")
    return sorted(paths, key=lambda path: int(path.split(".")[-2]))


def files_of(folder):
    """Everything below the folder: {path: (time, bytes)}."""
    found = {}
    for top, _, names in os.walk(folder):
        found[top] = os.stat(top).st_mtime_ns, b""
        for path in (os.path.join(top, name) for name in names):
            with open(path, "rb") as f:
                found[path] = os.stat(path).st_mtime_ns, f.read()
    return found
