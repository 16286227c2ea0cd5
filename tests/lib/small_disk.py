"""small_disk.py - a file system of a few megabytes, which really fills. It needs root."""
import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile

import harness

RATES = pathlib.Path("/sys/fs/cgroup/blkio/blkio.throttle.write_bps_device")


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


def device_of(path):
    number = os.stat(path).st_dev
    return "%d:%d" % (os.major(number), os.minor(number))


def limit_rate(path, megabytes_per_s):
    """Of a disk from `slow`; 0: no limit."""
    RATES.write_text("%s %d" % (device_of(path), megabytes_per_s << 20))


@contextlib.contextmanager
def slow(megabytes, megabytes_per_s):
    """An ext4 on a loop device of its own, which the kernel lets write only so fast."""
    if not os.access(RATES, os.W_OK) or not shutil.which("mkfs.ext4"):
        raise harness.Skip("a slow disk needs root, mkfs.ext4 and control groups of version 1")
    with tempfile.TemporaryDirectory(prefix="kvstash-test-slow-") as top:
        image, path = top + "/image", top + "/disk"
        os.mkdir(path)
        subprocess.run(["mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", image,
                        "%dm" % megabytes], check=True, capture_output=True)
        if subprocess.run(["mount", "-o", "loop", image, path], check=False).returncode != 0:
            raise harness.Skip("mount is not allowed here")
        # Beside busy disks its share of dirty pages is tiny, so the kernel writes them unasked.
        share = pathlib.Path("/sys/class/bdi", device_of(path), "min_ratio")
        try:
            share.write_text("30")
            limit_rate(path, megabytes_per_s)
            yield path
        finally:
            limit_rate(path, 0)
            share.write_text("0")
            subprocess.run(["umount", "-l", path], check=False)


def resize(path, megabytes):
    subprocess.run(["mount", "-o", "remount,size=%dm" % megabytes, path], check=True)


def fill(path, free_megabytes):
    """As another program would, until so much is free."""
    disk = os.statvfs(path)
    with open(path + "/filler", "wb") as filler:
        os.posix_fallocate(filler.fileno(), 0,
                           disk.f_bavail * disk.f_frsize - (free_megabytes << 20))
