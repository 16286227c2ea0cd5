#!/usr/bin/python3
"""test_image.py - the image's entry point and variables, with the files, volumes and ports that
services for other images use. Real servers run in a root directory and a network of the test's own.
tests/package/other-images does the same with the built image."""
import contextlib
import glob
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

SOURCE = Path(harness.TOP, "packaging/container")
IMAGE = dict(re.findall(r"^ENV (\w+)=(.*)", (SOURCE / "Dockerfile").read_text(), re.M),
             PATH="/image:/usr/bin:/bin", KVSTASH_WORKERS="1", KVSTASH_REGION_SIZE="64mb")
MOUNTED = "/opt/bitnami/redis/mounted-etc/"
UNSHARE = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
MAKE_ROOT = """ip link set lo up; mount -t tmpfs root "$0"; cd "$0"; mkdir image
for d in usr etc dev proc bin lib lib64; do
    [ ! -d /$d ] || { mkdir $d; mount --rbind /$d $d; }
done
mount -t tmpfs shm dev/shm; cp "$1" image/kvstash; cp "$2" image/kvstash-start"""


class Container(harness.Server):
    name = "container"

    def __init__(self, *command, **variables):
        super().__init__()
        self.words = ["%s=%s" % pair for pair in {**IMAGE, **variables}.items()]
        self.words += ["kvstash-start", *command]

    def arguments(self):
        return ["unshare", "--root", os.getcwd(), "--wd", "/data", "env", "-i", *self.words]

    def _wait_ready(self):
        harness.wait_for("the start", lambda: self.ready in self.read_log()
                         or not self.is_running(), harness.START_S)
        return self.is_running()


def ask(*command, port=6379, auth=()):
    """The reply; None if nothing listens there."""
    with contextlib.suppress(ConnectionRefusedError), harness.Connection(port) as c:
        assert not auth or c.command("AUTH", *auth) == "OK"
        return c.command(*command)
    return None


def setting(name, **how):
    return ask("CONFIG", "GET", name, **how)[1].decode()


def mount(path, text):
    Path("." + path).parent.mkdir(parents=True, exist_ok=True)
    Path("." + path).write_text(text)


def ports():
    with Container() as server:
        assert ask("SET", "k", 1) == "OK" and ask("GET", "k", port=6380) == b"1"
        assert "matches no setting" not in server.read_log()
        assert ask("CONFIG", "SET", "bind", "127.0.0.1") == "OK"
        assert ask("PING") == ask("PING", port=6380) == "PONG"
        server.process.send_signal(signal.SIGUSR2)
        harness.wait_for("the upgrade", lambda: "took over" in server.read_log())
        assert ask("PING") == ask("PING", port=6380) == "PONG"
        assert ask("CONFIG", "SET", "port", 6379) == "OK"
        assert ask("PING") == "PONG" and ask("PING", port=6380) is None
    with Container("--port", "6380"):
        assert ask("PING") is None
    with socket.create_server(("127.0.0.1", 6379)), Container() as server:
        assert ask("PING", port=6380) == "PONG" and "extra port 6379" in server.read_log()


def dir_of_a_file():
    mount("/srv/redis.conf", "dir /srv\n")
    with Container():
        assert setting("dir") == "/data"
    with Container("redis-stack-server", "/srv/redis.conf") as server:
        assert setting("dir") == "/srv" and "in /data are not loaded" in server.read_log()


def data_of_older_images():
    mount("/srv/redis.conf", "dir /srv\n")
    with Container("/srv/redis.conf", KVSTASH_DIR="/data") as server:  # as they were built
        assert ask("SET", "k", 1) == "OK" and "/data overrides dir /srv" in server.read_log()
    os.makedirs("bitnami/redis")
    for container in (Container("/srv/redis.conf"), Container(REDIS_ARGS="--dbfilename a.rdb"),
                      Container(ALLOW_EMPTY_PASSWORD="yes"),
                      Container(REDIS_ARGS="--dir /srv --appendonly yes")):
        with container:
            assert ask("GET", "k") == b"1" and "keeps using /data" in container.read_log()
    for path in glob.glob("data/*"):
        shutil.move(path, "srv")
    with Container("/srv/redis.conf"):
        assert ask("GET", "k") == b"1" and setting("dir") == "/srv"


def stack_file():
    mount("/redis-stack.conf", "requirepass secret\ndaemonize yes\ndir /srv\n")
    with Container(REDIS_ARGS='--save ""', REDISBLOOM_ARGS="INITIAL_SIZE 7"):
        got = [setting(name, auth=["secret"]) for name in ("dir", "save", "bf-initial-size")]
        assert got == ["/data", "", "7"], got
    os.remove("redis-stack.conf")


def bitnami_files():
    mount(MOUNTED + "overrides.conf", "appendonly no\n")
    mount("/srv/acl", "user default off\nuser shop on >secret ~* +@all\n")
    os.makedirs("bitnami/redis")
    with Container(ALLOW_EMPTY_PASSWORD="yes", REDIS_ACLFILE="/srv/acl",
                   REDIS_RDB_POLICY='"900#1 60#5"'):
        assert ask("GET", "k").text.startswith("NOAUTH")
        got = [setting(name, auth=["shop", "secret"]) for name in ("dir", "appendonly", "save")]
        assert got == ["/bitnami/redis/data", "no", "900 1 60 5"], got
    mount(MOUNTED + "redis.conf", "hz 20\n")
    with Container(ALLOW_EMPTY_PASSWORD="yes") as server:
        assert setting("hz") == "20" and setting("protected-mode") == "yes"
        assert "overrides.conf is not read" in server.read_log()


def inside(root):
    subprocess.run(["sh", "-ec", MAKE_ROOT, root, os.path.abspath(harness.KVSTASH),
                    SOURCE / "start.sh"], check=True)
    os.chdir(root)
    for case in ports, dir_of_a_file, data_of_older_images, stack_file, bitnami_files:
        os.mkdir("data")
        harness.case(case)
        for folder in "data", "srv", "opt", "bitnami":
            shutil.rmtree(folder, ignore_errors=True)


def main():
    if sys.argv[1:2] == ["inside"]:
        inside(sys.argv[2])
        return
    if subprocess.run([*UNSHARE, "true"], capture_output=True, check=False).returncode:
        raise harness.Skip("this user cannot create namespaces")
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as root:
        subprocess.run([*UNSHARE, sys.executable, __file__, "inside", root], check=True)


harness.run(main)
