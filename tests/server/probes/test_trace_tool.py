#!/usr/bin/python3
"""kvstash-trace on a server under load: commands with their commits, workers without a core, syncs;
without the privilege, or the server's probes, it says what is missing. Skipped where it was not
built or may not look."""
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

TOOL = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-trace")
NOBODY = 65534


def look(pid, seconds=2, user=None, through=()):
    return subprocess.run(
        [*through, TOOL, str(pid), str(seconds)], stdin=subprocess.DEVNULL, capture_output=True,
        text=True, user=user, cwd="/", timeout=60, check=False)


def has_probes():
    """Was the server not configured with --disable-probes? Their names stand in the program."""
    with open(harness.KVSTASH, "rb") as f:
        return b"kvstash\0command__start\0" in f.read()


def under_load(server, run):
    """What run gives, while a client sets and gets."""
    over = threading.Event()

    def client():
        with server.connect() as c:
            while not over.is_set():
                c.send("SET", "key", "value")
                c.send("GET", "key")
                assert (c.read(), c.read()) == ("OK", b"value")

    thread = threading.Thread(target=client)
    thread.start()
    try:
        return run()
    finally:
        over.set()
        thread.join()


def count_of(what, text):
    found = re.search("^%s: ([0-9]+), mean .* total" % what, text, re.M)
    return int(found[1]) if found else 0


def main():
    if not os.path.exists(TOOL):
        raise harness.Skip("kvstash-trace was not built: it needs clang and libbpf-dev")
    with tempfile.TemporaryDirectory() as own:
        # probes are in the program's file, so servers of the same file would be looked at too
        harness.KVSTASH = shutil.copy2(harness.KVSTASH, own)
        look_at_server()


def look_at_server():
    with harness.Kvstash("--appendonly", "yes", workers=1) as server:
        pid = server.process.pid
        if os.geteuid() == 0:
            refused = look(pid, user=NOBODY)
            assert refused.returncode == 1 and "CAP_BPF" in refused.stderr, refused
            assert "CAP_SYS_ADMIN" in refused.stderr, refused
            lesser = look(pid, 1, through=["setpriv", "--bounding-set", "-sys_admin"])
            assert lesser.returncode == 0 or "missing: " in lesser.stderr, lesser
        else:
            print("skipped: the tool with fewer rights, because only root can drop them")
        done = under_load(server, lambda: look(pid))
        if done.returncode != 0 and "missing: " in done.stderr:
            raise harness.Skip(done.stderr.splitlines()[0])
        if not has_probes():
            assert done.returncode == 1 and "built with probes" in done.stderr, done
            return
        assert done.returncode == 0, done
        sets, gets = count_of("set", done.stdout), count_of("get", done.stdout)
        # probes are attached one after the other, and the load does not wait for the last
        assert sets > 10 and gets > 10 and sets / 2 < gets < sets * 2, done.stdout
        assert 0 < count_of("  of which commits", done.stdout) <= sets + 10, done.stdout
        assert re.search(r"^worker \d+ (was idle|waited for a CPU)", done.stdout, re.M), done.stdout
        assert count_of("syncs of the append-only file", done.stdout) >= 1, done.stdout
        assert re.search(r"^  from +[\d.]+ [num]s \|#+ *\| \d+$", done.stdout, re.M), done.stdout


harness.run(main)
