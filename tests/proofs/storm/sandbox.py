"""sandbox.py - runs a program with a network, mounts and a process table of its own.

No code cleans up after it. When the program or its caller ends, even by SIGKILL, the kernel ends
all processes of the sandbox, drops its mounts and networks, and frees its loop devices.
"""
import os
import shutil
import subprocess

TOOLS = ("unshare", "setpriv", "ip", "tc", "iptables", "mkfs.ext4", "etcd", "redis-cli")
# The shell stays as process 1, and reaps orphans. /run is shared, so that an unmount there also
# reaches the mount namespaces of the servers.
INIT = 'mount -t tmpfs run /run && mount --make-shared /run && TMPDIR=/run "$@"; exit $?'


def command(*words):
    """The command line that runs these words in a new sandbox. The thread that starts it must live
    until it ends."""
    return ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--mount", "--pid", "--fork",
            "--kill-child", "--mount-proc", "bash", "-c", INIT, "init", *words]


def obstacle():
    """Why this machine can have no sandbox with disks, or None."""
    if os.geteuid() != 0:
        return "a storm needs root"
    if missing := [tool for tool in TOOLS if not shutil.which(tool)]:
        return "a storm needs %s: run scripts/setup test storm" % ", ".join(missing)
    trial = "cd /run && mkfs.ext4 -q image 8m && mkdir disk && mount -o loop image disk"
    done = subprocess.run(command("sh", "-c", trial), capture_output=True, text=True)
    return "a disk cannot be mounted here: " + done.stderr.strip() if done.returncode else None
