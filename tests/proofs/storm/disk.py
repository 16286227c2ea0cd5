"""disk.py - ext4 on a loop device. At a power cut it loses what the kernel has not written yet."""
import fcntl
import os
import struct
import subprocess

# From the kernel's include/uapi/linux/ext4.h and major.h.
EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH = 0x8004587D, 2
LOOP_MAJOR = 7


def run(*words):
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL)


class Disk:
    def __init__(self, path):
        self.path, self.image = path, path + ".image"
        os.makedirs(path)

    def mount(self):
        """Returns whether the disk is new."""
        is_new = not os.path.exists(self.image)
        if is_new:
            run("mkfs.ext4", "-q", "-N", "512", "-J", "size=4", self.image, "1g")
        run("mount", "-o", "loop,discard", self.image, self.path)
        return is_new

    def sync(self):
        run("sync", "--file-system", self.path)

    def cut_power(self):
        """From now on nothing reaches the disk."""
        fd = os.open(self.path, os.O_RDONLY)
        try:
            # The same call would stop the file system of the real machine.
            assert os.path.ismount(self.path) and os.major(os.fstat(fd).st_dev) == LOOP_MAJOR
            fcntl.ioctl(fd, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))
        finally:
            os.close(fd)

    def unmount(self):
        run("umount", "--lazy", self.path)
        # The kernel may hold the stopped file system a little longer, and a mount of the same
        # file would get it again.
        run("cp", "--sparse=always", self.image, self.image + ".copy")
        os.rename(self.image + ".copy", self.image)

    def replace(self):
        """The next mount finds a new disk."""
        if os.path.exists(self.image):
            os.unlink(self.image)
