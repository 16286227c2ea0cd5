#!/usr/bin/python3
"""A server on machines that differ from this one: in their C library, their pages, or the owners
of their files. None of these costs a client or data. test_fallbacks.py has machines that lack
something.

    test_other_machines.py PAGE_BYTES     imitates nothing: this machine has such pages
"""
import contextlib
import glob
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import own_sentinels  # noqa: E402
import tls_parts  # noqa: E402
import workers  # noqa: E402
from other_machine import Server, as_user, imitate  # noqa: E402
from rewinding import CLI  # noqa: E402


def clients_stay(authority, machine):
    """Each of these clients has something under way."""
    port = harness.free_port()
    with Server(machine, *authority.options(port)) as server:
        for event in server.kill_workers, lambda: server.upgrade(harness.KVSTASH):
            half, queued, subscriber = (server.connect() for _ in range(3))
            secure = tls_parts.Connection(port, authority.context("client"))
            assert secure.command("PING") == "PONG"
            half.send_raw(harness.encode("PING") + b"*2\r\n$4\r\nECHO\r\n$4\r\nab")
            assert half.read() == "PONG"
            queued.pipeline([("MULTI",), ("SET", "a", "x" * 2000)])
            subscriber.pipeline([("SUBSCRIBE", "channel%d" % i) for i in range(100)])
            event()
            half.send_raw(b"cd\r\n")
            assert half.read() == b"abcd"
            assert queued.command("EXEC") == ["OK"]
            assert subscriber.command("PING") == [b"pong", b""]
            assert secure.command("PUBLISH", "channel99", "x") == 1
            assert subscriber.read() == [b"message", b"channel99", b"x"]
            subscriber.end()


def table_bytes(server):
    """The memory of the connection table."""
    for path in glob.glob("/proc/%d/fd/*" % server.process.pid):
        with contextlib.suppress(FileNotFoundError):
            if "kvstash-connections" in os.readlink(path):
                return os.stat(path).st_blocks * 512
    raise AssertionError("there is no connection table")


def large_pages_return(machine):
    """Each client's large reply gets a copy in the table, which must go with the reply."""
    with Server(machine, workers=1) as server:
        server.command("SETRANGE", "large", 8 << 20, "x")
        before, clients = table_bytes(server), [server.connect() for _ in range(40)]
        for c in clients:
            c.send("GET", "large")
            harness.wait_for("the copy", lambda: table_bytes(server) > before + (1 << 20))
            assert len(c.read()) > 8 << 20
            harness.wait_for("its end", lambda: table_bytes(server) < before + (1 << 19), 20)


def buffers_get_no_huge_pages():
    """With shmem_enabled=always, each client's buffer would take 2 MiB."""
    with Server([]) as server:
        with open("/proc/%d/smaps" % workers.pid_by_name(server, 0), encoding="utf-8") as f:
            flags = re.findall(r"kvstash-connections.*?VmFlags:([^\n]*)", f.read(), re.S)
    has_huge_pages = os.path.exists("/sys/kernel/mm/transparent_hugepage")
    assert len(flags) == 3 and all((" nh" in f) == has_huge_pages for f in flags), flags


def refusals_name_the_cause():
    """gVisor has both gaps."""
    for lacks, words in ("reuseport", "SO_REUSEPORT"), ("keep_size", "FALLOC_FL_KEEP_SIZE"):
        server = Server(imitate(lacks=lacks))
        try:
            assert words in server.refusal() and not os.path.exists(server.region)
        finally:
            server.discard()


def write_all_files(server, value):
    for words in ("SET", "a", value), ("SAVE",), ("ACL", "SAVE"):
        assert server.command(*words) == "OK"
    server.command("BGREWRITEAOF")
    harness.wait_for("the rewrite", lambda: server.info()["aof_rewrite_in_progress"] == "0")
    assert server.info()["aof_last_bgrewrite_status"] == "ok"


def with_files_in(folder, machine):
    with open(folder + "/users.acl", "w", encoding="ascii"):
        pass
    server = Server(machine, "--dir", folder, "--appendonly", "yes",
                    "--aclfile", folder + "/users.acl")
    os.chmod(server.dir, 0o755)
    return server


def volume_goes_to_another_user():
    """As with fsGroup of Kubernetes, the files keep their owner, and their group may write them."""
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o777)
        with with_files_in(folder, as_user(61001, 61000)) as server:
            write_all_files(server, 1)
            server.stop()
            server.machine = as_user(61002, 61000)
            assert "Permission denied" in server.refusal()
            subprocess.run(["chmod", "-R", "g+rwX", folder], check=True)
            server.start()
            assert server.command("GET", "a") == b"1"
            write_all_files(server, 2)
            server.command("SET", "a", 3)
            server.kill_everything()
            server.machine = []
            assert "belongs to another user" in server.refusal()
            assert not glob.glob(folder + "/kvstash.owner*")
            server.machine = as_user(61001, 61000)
            subprocess.run(["chmod", "-R", "g+rwX", folder], check=True)
            assert server.region in server.refusal()  # it has the newest data
            server.machine = as_user(61002, 61000)
            server.start()
            assert server.command("GET", "a") == b"3"


@contextlib.contextmanager
def share(owner):
    """All may write there, all files show this owner, and nobody may change that or their mode."""
    with tempfile.TemporaryDirectory() as real, tempfile.TemporaryDirectory() as seen:
        words = "bindfs", "--force-user=%d" % owner, "--perms=a+rwX", "--chown-deny", "--chmod-deny"
        if not shutil.which("bindfs") or subprocess.call([*words, real, seen]) != 0:
            raise harness.Skip("a share (bindfs) cannot be mounted here")
        try:
            yield seen
        finally:
            subprocess.run(["umount", "-l", seen], check=True)


def share_shows_one_owner(user, owner):
    with share(owner) as folder, with_files_in(folder, as_user(user)) as server:
        write_all_files(server, 1)
        server.upgrade(harness.KVSTASH)
        for end in server.kill_everything, server.stop:
            end()
            server.start()
            assert server.command("GET", "a") == b"1"
        for _ in range(2):  # the second one replaces a file
            subprocess.run([CLI, "export", "--from", folder + "/dump.rdb", folder + "/a.json"],
                           check=True)


def new_files_take_the_mode_of_a_share():
    """A sentinel that cannot store its id returns as another one, and never finds its etcd."""
    with share(65534) as folder:
        with own_sentinels.single("dir " + folder) as pod:
            pod.start()
            harness.wait_for("its id", lambda: os.path.exists(folder + "/kvstash-sentinel.id"))
        users = pathlib.Path(folder, "users.acl")
        users.touch()
        with Server([], "--aclfile", users) as server:
            users.unlink()
            assert server.command("ACL", "SAVE") == "OK" and users.exists()


def main():
    with tempfile.TemporaryDirectory() as folder:
        authority = tls_parts.Authority(folder)
        authority.issue("server")
        authority.issue("client")
        if sys.argv[1:]:
            assert os.sysconf("SC_PAGESIZE") == int(sys.argv[1])
            harness.case(clients_stay, authority, [])
            harness.case(large_pages_return, [])
            return
        harness.case(clients_stay, authority, imitate(lacks="tid_address"))
        for size in 16384, 65536:
            harness.case(clients_stay, authority, imitate(page_bytes=size))
    harness.case(large_pages_return, imitate(page_bytes=65536))
    harness.case(buffers_get_no_huge_pages)
    harness.case(refusals_name_the_cause)
    harness.case(volume_goes_to_another_user)
    harness.case(share_shows_one_owner, 61001, 0)
    harness.case(share_shows_one_owner, 0, 65534)
    harness.case(new_files_take_the_mode_of_a_share)


harness.run(main)
