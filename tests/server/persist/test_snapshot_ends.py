#!/usr/bin/python3
"""test_snapshot_ends.py [CASE ...] - a snapshot begins and ends, whatever clients do.

Only a disk that hangs makes the server give it up, and then clients go on.
"""
import contextlib
import os
import random
import shutil
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import restoring  # noqa: E402
import tap  # noqa: E402
from aof_server import Tapped  # noqa: E402

MB = 1 << 20
SLOW = MB  # bytes a second: the queue below takes over half a minute
SCRIPT = """redis.call('INCR', KEYS[1])
local x = 0 for i = 1, tonumber(ARGV[1]) do x = x + i % 7 end return x"""
GIVEN_UP = "the snapshot makes no progress"


def small_server(*options):
    return Tapped("--save", "3600 1", *harness.WHOLE_REGION, *options, region_size=64 * MB,
                  saves=True)


def wait_for_info(server, **values):
    harness.wait_for(str(values), lambda: values.items() <= server.info().items(), 90)


def is_refused(reply):
    assert not isinstance(reply, harness.Error) or reply.text.startswith("OOM"), reply
    return isinstance(reply, harness.Error)


def push(c):
    return c.command("LPUSH", "queue", *(random.randbytes(1000) for _ in range(100)))


def fill_queue(c):
    while not is_refused(push(c)):
        pass
    c.command("LTRIM", "queue", 1000, -1)


def work_on_queue(c):
    """False: the push was refused."""
    assert len(c.command("RPOP", "queue", 100)) == 100
    return not is_refused(push(c))


def begin(server, rate, command="BGSAVE"):
    server.tap.set_write_rate(rate)
    assert "started" in server.command(command)
    harness.wait_for("the point", lambda: server.info()["current_save_keys_total"] != "0")


def saved_digest(server):
    wait_for_info(server, rdb_bgsave_in_progress="0")
    assert server.info()["rdb_last_bgsave_status"] == "ok"
    reader = harness.Kvstash(workers=1)
    shutil.copy(os.path.join(server.dir, "dump.rdb"), reader.dir)
    with reader:
        return reader.command("DEBUG", "DIGEST")


def outwait(server, c):
    """Works until a push has waited for the snapshot in vain. Then the disk gets fast."""
    assert not all(work_on_queue(c) for _ in range(200)), "old versions did not fill the region"
    assert len(c.command("RPOP", "queue", 100)) == 100
    server.tap.set_write_rate(0)


def check_equal(primary, replica):
    wait_for_info(replica, master_link_status="up")
    digest = primary.command("DEBUG", "DIGEST")
    harness.wait_for("equal data", lambda: replica.command("DEBUG", "DIGEST") == digest)
    assert primary.info()["sync_full"] == "1"


def a_save_outlasts_a_write():
    with small_server() as server, server.connect() as c:
        fill_queue(c)
        digest = c.command("DEBUG", "DIGEST")
        begin(server, SLOW)
        outwait(server, c)
        assert saved_digest(server) == digest
        assert work_on_queue(c)


def a_slow_disk_does_not_hang():
    with small_server() as server, server.connect() as c:
        fill_queue(c)
        digest = c.command("DEBUG", "DIGEST")
        begin(server, SLOW // 8)
        outwait(server, c)
        assert saved_digest(server) == digest


def a_rewrite_outlasts_a_write():
    options = "--appendonly", "yes", "--auto-aof-rewrite-percentage", 0
    with small_server(*options) as server, server.connect() as c:
        fill_queue(c)
        begin(server, SLOW, "BGREWRITEAOF")
        outwait(server, c)
        wait_for_info(server, aof_rewrite_in_progress="0")
        assert server.info()["aof_last_bgrewrite_status"] == "ok"


def a_full_sync_outlasts_a_write():
    with small_server() as server, server.connect() as c, harness.Kvstash() as replica:
        for _ in range(400):
            push(c)
        server.tap.set_write_rate(SLOW)
        replica.command("REPLICAOF", "127.0.0.1", server.port)
        wait_for_info(server, current_save_keys_total="1")
        outwait(server, c)
        check_equal(server, replica)


@contextlib.contextmanager
def slow_full_sync(is_backup=False):
    """Yields a server with a few megabytes of room, a client, and the link that awaits the file."""
    with small_server() as server, server.connect() as c, server.connect() as link:
        for _ in range(380):
            push(c)
        server.tap.set_write_rate(SLOW // 2)
        assert link.command("REPLCONF", "rdb-only", int(is_backup)) == "OK"
        link.send("SYNC")
        wait_for_info(server, current_save_keys_total="1")
        try:
            yield server, c, link
            assert server.info()["rdb_bgsave_in_progress"] == "1"
        finally:
            server.tap.set_write_rate(0)


def pass_jobs(c):
    """Needs no old version, but more of the replication stream than the region can hold."""
    for _ in range(200):
        assert c.command("RPUSH", "jobs", bytes(100000)) == 1
        assert c.command("DEL", "jobs") == 1


def a_backup_refuses_no_write():
    with slow_full_sync(is_backup=True) as (_, c, _):
        pass_jobs(c)


def a_replica_that_left_refuses_no_write():
    with slow_full_sync() as (server, c, link):
        link.close()
        wait_for_info(server, connected_slaves="0")
        pass_jobs(c)


def a_stream_with_a_gap_is_freed():
    with slow_full_sync() as (server, c, _):
        for _ in range(300):  # these need no memory, so the stream overwrites its oldest bytes
            assert c.pipeline([("SET", "hot", bytes(7000))] * 10) == ["OK"] * 10
        harness.wait_for("a short stream",
                         lambda: int(server.info()["mem_total_replication_buffers"]) < 2 * MB)
        pass_jobs(c)


def a_replica_waits_for_its_save():
    with harness.Kvstash() as primary, primary.connect() as c, small_server() as replica:
        replica.command("REPLICAOF", "127.0.0.1", primary.port)
        wait_for_info(replica, master_link_status="up", rdb_bgsave_in_progress="0")
        for _ in range(350):
            push(c)
        check_equal(primary, replica)
        digest = c.command("DEBUG", "DIGEST")
        begin(replica, 3 * SLOW // 2)
        assert all(work_on_queue(c) for _ in range(300))
        assert saved_digest(replica) == digest
        check_equal(primary, replica)
        assert primary.info()["sync_partial_ok"] == "0", "it has dropped its link"


def a_restore_waits_for_a_save():
    with small_server() as server, server.connect() as c:
        fill_queue(c)
        length = c.command("LLEN", "queue")
        assert c.command("SAVE") == "OK"
        backup = shutil.copy(server.dir + "/dump.rdb", server.dir + "/backup.rdb")
        begin(server, SLOW // 2)
        line = restoring.CLI, "-p", str(server.port), "restore", "--no-keep", backup
        with subprocess.Popen(line, stdin=subprocess.DEVNULL) as tool:
            used = None
            while used != (used := int(server.info()["region_bytes"])) and tool.poll() is None:
                time.sleep(11)  # longer than other writes wait
            has_waited = restoring.is_loading(c.command("LLEN", "queue"))
            server.tap.set_write_rate(0)
        assert has_waited and tool.returncode == 0 and c.command("LLEN", "queue") == length


def a_large_set_changes_in_place():
    def add(count):
        return c.command("SADD", "seen", *(random.randbytes(100) for _ in range(count)))

    with small_server("--database-limit", "0 1gb noeviction") as server, server.connect() as c:
        assert all(add(1000) == 1000 for _ in range(250))
        digest = c.command("DEBUG", "DIGEST")
        begin(server, SLOW // 2)
        for _ in range(50):
            assert add(100) == len(c.command("SPOP", "seen", 100)) == 100
        assert 0 < int(server.info()["mem_not_counted_for_evict"]) < 2 * MB
        server.check_region()
        server.tap.set_write_rate(0)
        assert saved_digest(server) == digest


def check_recovery(server, c):
    server.expect_logged(GIVEN_UP)
    server.tap.set_write_rate(0)
    wait_for_info(server, rdb_bgsave_in_progress="0", rdb_last_bgsave_status="err")
    assert c.command("DEL", "absent") == 0
    assert "started" in c.command("BGSAVE")
    assert saved_digest(server) == c.command("DEBUG", "DIGEST")


def a_full_server_deletes_while_the_disk_hangs():
    with small_server() as server, server.connect() as c:
        ids = []
        while not is_refused(reply := c.command("XADD", "log", "*", "f", random.randbytes(1000))):
            ids.append(reply)
        begin(server, tap.HANGS)
        for at in range(0, len(ids) - 100, 100):  # each changed leaf is copied
            assert c.command("XDEL", "log", *ids[at:at + 100:2]) == 50
        check_recovery(server, c)


def a_cache_takes_writes_while_the_disk_hangs():
    with small_server("--maxmemory-policy", "allkeys-lru") as server, server.connect() as c:
        for i in range(16000):
            if i == 10000:
                begin(server, tap.HANGS)
            assert c.command("SET", i, random.randbytes(6000)) == "OK"
        assert c.command("DBSIZE") > 5000
        c.command("CONFIG", "SET", "maxmemory-policy", "noeviction")  # the data stand still
        check_recovery(server, c)


def count_scripts_during_save(keys, loops, depth):
    """A client for each of the keys sends pipelines of scripts without a pause."""
    def work(key):
        return lambda c, _: c.pipeline([("EVAL", SCRIPT, 1, key, random.randint(loops, 2 * loops))
                                        for _ in range(depth)]) and runs.append(key)

    runs = []
    with harness.Kvstash("--shards", 16) as server, contextlib.ExitStack() as stack:
        c = stack.enter_context(server.connect())
        c.command("CONFIG", "SET", "busy-reply-threshold", 60000)
        c.command("DEBUG", "POPULATE", 40000, "key", 1000)  # 150 steps for each shard
        for key in keys:
            stack.enter_context(harness.Beside(server, work(key)))
        harness.wait_for("the scripts", lambda: len(runs) > 2 * len(keys))
        before = len(runs)
        c.send("BGSAVE")
        harness.wait_for("the file", lambda: os.path.exists(server.dir + "/dump.rdb"), 90)
        assert "started" in c.read()
        count = (len(runs) - before) * depth // len(keys)
        print("scripts of each client:", count)
        return count


def a_save_takes_turns_with_slow_scripts():
    assert count_scripts_during_save(["a", "b", "c", "d"], 5000000, 1) < 40
    assert count_scripts_during_save(["a", "a"], 5000000, 2) < 40


def a_save_passes_short_scripts():
    count_scripts_during_save(["a", "a"], 100000, 50)


def main():
    for case in (a_save_outlasts_a_write, a_rewrite_outlasts_a_write, a_full_sync_outlasts_a_write,
                 a_replica_waits_for_its_save, a_full_server_deletes_while_the_disk_hangs,
                 a_cache_takes_writes_while_the_disk_hangs, a_save_takes_turns_with_slow_scripts,
                 a_save_passes_short_scripts, a_large_set_changes_in_place,
                 a_slow_disk_does_not_hang, a_backup_refuses_no_write, a_restore_waits_for_a_save,
                 a_replica_that_left_refuses_no_write, a_stream_with_a_gap_is_freed):
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            harness.case(case)


harness.run(main)
