"""small_disk.py - a file system of a few megabytes, which really fills. It needs root."""
import contextlib
import os
import subprocess
import tempfile

import harness


@contextlib.contextmanager
def mounted(megabytes):
    if os.geteuid() != 0:
        raise harness.Skip("mounting a small file system needs root")
    with tempfile.TemporaryDirectory(prefix="kvstash-test-small-") as path:
        mount = ["mount", "-t", "tmpfs", "-o", "size=%dm" % megabytes, "kvstash-test", path]
        if subprocess.run(mount, check=False).returncode != 0:
            raise harness.Skip("mount is not allowed here")
        try:
            yield path
        finally:
            subprocess.run(["umount", "-l", path], check=False)


def resize(path, megabytes):
    subprocess.run(["mount", "-o", "remount,size=%dm" % megabytes, path], check=True)


def fill(path, free_megabytes):
    """As another program would, until so much is free."""
    disk = os.statvfs(path)
    with open(path + "/filler", "wb") as filler:
        os.posix_fallocate(filler.fileno(), 0,
                           disk.f_bavail * disk.f_frsize - (free_megabytes << 20))
