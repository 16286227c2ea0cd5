#!/usr/bin/python3
"""test_crowded_shm.py - another program fills the region's file system, and takes every page that
becomes free. Logged writes go on, because the server has backed its log rings in time."""
import contextlib
import os
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

MB = 1 << 20
VALUE = "x" * 15000
WRITES = 3000  # several rounds of a ring


def fill(path, stop):
    with open(path, "wb", buffering=0) as f:
        while not stop.is_set():
            with contextlib.suppress(OSError):  # it is full
                f.write(bytes(MB))
                time.sleep(0.02)
            time.sleep(0.001)


def write_beside_filler(folder):
    server = harness.Kvstash("--appendonly", "yes", workers=1, region_size=200 * MB)
    server.region = os.path.join(folder, "region")
    other, stop = os.path.join(folder, "other"), threading.Event()
    filler = threading.Thread(target=fill, args=(other, stop))
    with server, server.connect() as c:
        assert c.command("SET", "k", VALUE) == "OK"
        filler.start()
        try:
            harness.wait_for("the file system is full", lambda: os.statvfs(folder).f_bavail == 0)
            for _ in range(WRITES):
                assert c.command("SET", "k", VALUE) == "OK"
        finally:
            stop.set()
            filler.join()
            os.unlink(other)


def main():
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder:
        mount = ["mount", "-t", "tmpfs", "-o", "size=300m", "tmpfs", folder]
        if subprocess.run(mount, stderr=subprocess.DEVNULL).returncode:
            raise harness.Skip("mounting a small file system needs root")
        try:
            write_beside_filler(folder)
        finally:
            subprocess.run(["umount", "--lazy", folder], check=True)


harness.run(main)
