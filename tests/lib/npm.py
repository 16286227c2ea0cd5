"""npm.py - client libraries for Node.js. npm installs each set once, into ~/.cache/kvstash."""
import contextlib
import fcntl
import hashlib
import os
import shutil
import subprocess
import tempfile

import harness

CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME", os.path.expanduser("~/.cache")), "kvstash",
                     "npm")
BULLMQ = "bullmq@5", "ioredis@5"
INSTALL_S = 600


def modules(*packages):
    """The path of a node_modules that has these packages."""
    if not shutil.which("npm"):
        raise harness.Skip("npm is not installed")
    folder = os.path.join(CACHE, hashlib.sha256(" ".join(packages).encode()).hexdigest()[:12])
    os.makedirs(folder, exist_ok=True)
    with open(folder + "/installed", "a", encoding="ascii") as done:
        fcntl.flock(done, fcntl.LOCK_EX)  # two tests may ask at once
        if os.path.getsize(done.name) == 0:
            subprocess.run(["npm", "install", "--silent", "--no-audit", "--prefix", folder,
                            *packages], check=True, timeout=INSTALL_S)
            print(*packages, file=done)
    return folder + "/node_modules"


@contextlib.contextmanager
def project(*packages):
    """A temporary folder in which programs can import these packages."""
    with tempfile.TemporaryDirectory(prefix="kvstash-node-") as folder:
        if packages:
            os.symlink(modules(*packages), folder + "/node_modules")
        yield folder
