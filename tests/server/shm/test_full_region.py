#!/usr/bin/python3
"""A region that is full to its last span: what grows is refused, all else goes on: deletions in
any order, expiry, snapshots, new clients after a worker's death. And what was deleted can be filled
again."""
import contextlib
import errno
import itertools
import os
import random
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import crashes  # noqa: E402
import harness  # noqa: E402

BATCH = 2000
NAME = b"key:%07d"
VALUE = "v" * 100


def ask_each(c, command, keys, *rest):
    """The command for each key, all at once; the replies' lines. There are millions of them, so
    they are not made and read one by one."""
    before, behind = harness.encode(command, NAME % 0, *rest).split(NAME % 0)
    c.send_raw(before + (behind + before).join(keys) + behind)
    text = b""
    while text.count(b"\n") < len(keys):
        data = c.sock.recv(1 << 18)
        assert data, "connection closed by the server"
        text += data
    return text.splitlines()


def fill(c, *options):
    """Sets keys until the server refuses; their names."""
    keys = []
    for first in itertools.count(0, BATCH):
        names = [NAME % i for i in range(first, first + BATCH)]
        replies = ask_each(c, "SET", names, VALUE, *options)
        assert all(r == b"+OK" or r.startswith(b"-OOM ") for r in set(replies)), set(replies)
        keys += [n for n, r in zip(names, replies) if r == b"+OK"]
        if replies.count(b"+OK") < BATCH // 2:
            return keys


def others_go_on(server, c, keys):
    assert c.command("SAVE") == "OK"
    assert c.command("BGSAVE") == "Background saving started"
    harness.wait_for("the snapshot",
                     lambda: server.info("persistence")["rdb_bgsave_in_progress"] == "0")
    assert server.info("persistence")["rdb_last_bgsave_status"] == "ok"
    assert c.command("EXPIRE", keys[0], 1000) == 1 and c.command("RENAME", keys[1], "other") == "OK"
    # its undo log is longer than what a process has for itself
    assert c.command("DEL", *keys[2:5002]) == 5000


def clients_come_after_a_death(server):
    connections = server.connect_all()
    crashes.expect("worker .*: SIGSEGV$")
    connections[0].send("DEBUG", "SEGFAULT")
    with contextlib.suppress(OSError):
        connections[0].read_to_end()
    harness.wait_for("another worker",
                     lambda: ",state=up," in server.info("processes")["worker0"] and
                     server.info()["process_restarts"] != "0")
    more = [server.connect() for _ in range(60)]
    assert all(m.command("PING") == "PONG" for m in more)
    for m in connections + more:
        m.close()


def all_can_be_deleted(c, keys):
    random.Random(1).shuffle(keys)
    for i in range(0, len(keys), BATCH):
        replies = set(ask_each(c, "DEL", keys[i:i + BATCH]))
        assert replies <= {b":0", b":1"}, replies
    c.command("DEL", "other")
    assert c.command("DBSIZE") == 0


def memory_is_back(server):
    """Spans that fell empty wait until no reader without a lock can be in them; till then a full
    region refuses what grows."""
    def most_is_free():
        told = server.info("memory")
        return int(told["allocator_active"]) < 0.4 * int(told["region_limit_bytes"])
    harness.wait_for("the memory of deleted keys", most_is_free)


def all_expire(c):
    keys = fill(c, "EX", 1000)
    for i in range(0, len(keys), BATCH):
        replies = set(ask_each(c, "PEXPIRE", keys[i:i + BATCH], 1))
        assert replies == {b":1"}, replies
    harness.wait_for("all keys expired", lambda: c.command("DBSIZE") == 0)
    assert c.command("SET", "a", VALUE) == "OK"


def fill_up(path):
    """Somebody else takes what the file system has left."""
    f = os.open(path, os.O_CREAT | os.O_WRONLY)
    try:
        while True:
            os.write(f, bytes(4096))
    except OSError as e:
        assert e.errno == errno.ENOSPC, e
    finally:
        os.close(f)


def first_times(server, small):
    """What is done for the first time finds no memory for its counts and lists. Nobody dies of
    that."""
    clients = server.connect_all()
    for c in clients:  # each worker has had a waiting client
        c.send("BLPOP", "l", "0")
        harness.wait_for("it waits", lambda: server.info("clients")["blocked_clients"] == "1")
        assert server.command("RPUSH", "l", "x") == 1 and c.read() == [b"l", b"x"]
    fill_up(small + "/other")
    for c in clients:
        c.send("BZPOPMIN", "z", "0")
        harness.wait_for("it waits", lambda: server.info("clients")["blocked_clients"] == "1")
        assert server.command("ZADD", "z", "1", "m") == 1 and c.read() == [b"z", b"m", b"1"]
    for command in (["CLIENT", "TRACKING", "ON"], ["MONITOR"], ["ACL", "LOG"], ["SLOWLOG", "GET"],
                    ["AUTH", "nobody", "x"], ["LATENCY", "HISTOGRAM"], ["INFO", "ALL"]):
        for c in clients:
            c.command(*command)
    told = server.info("processes")
    assert all("restarts=0" in told["worker%d" % i] for i in range(len(clients))), told


def full_file_system():
    if os.geteuid() != 0:
        print("skipped: mounting a small file system needs root")
        return
    small = tempfile.mkdtemp(prefix="kvstash-test-small-")
    mount = ["mount", "-t", "tmpfs", "-o", "size=64m", "kvstash-test", small]
    if subprocess.run(mount, check=False).returncode != 0:
        os.rmdir(small)
        print("skipped: mount is not allowed here")
        return
    server = harness.Kvstash(region_size=48 << 20)
    server.region = small + "/region"
    try:
        with server:
            first_times(server, small)
            os.unlink(small + "/other")
    finally:
        subprocess.run(["umount", small], check=True)
        os.rmdir(small)


def main():
    with harness.Kvstash(*harness.WHOLE_REGION, workers=2, region_size=100 << 20) as server:
        with server.connect() as c:
            keys = fill(c)
            assert len(keys) > 50000
            others_go_on(server, c, keys)
            keys = sorted({*keys, *fill(c)})
            clients_come_after_a_death(server)
        with server.connect() as c:
            all_can_be_deleted(c, keys)
            memory_is_back(server)
            again = fill(c)
            assert len(again) > 0.95 * len(keys), (len(again), len(keys))
            all_can_be_deleted(c, again)
            memory_is_back(server)
            all_expire(c)
    full_file_system()


harness.run(main)
