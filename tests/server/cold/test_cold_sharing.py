#!/usr/bin/python3
"""What a full compressed server holds, it loads and replicates with the same settings, because its
files and its stream have its dictionary. Arguments name cases."""
import os
import random
import subprocess
import sys

sys.dont_write_bytecode = True
sys.path.append(os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_pair  # noqa: E402
from cold_values import ON, document, send, store, verify, wait_ratio  # noqa: E402

MB = 1 << 20
NAME = b"kvstash-dictionary"
LOG = "--appendonly", "yes", "--auto-aof-rewrite-percentage", 0


def fill_two_databases(server):
    """Each has its own texts, so a dictionary for the first one is useless for the second. All
    texts barely fit one dictionary, so no two trainings give the same result."""
    texts = [[random.randbytes(1400) for _ in range(count)] for count in (30, 40)]
    with server.connect() as c:
        for first in range(0, 10 ** 6, 200):
            commands = []
            for db, own in enumerate(texts):
                commands += [("SELECT", db)]
                commands += [("SET", n, b"%d %s" % (n, own[n % len(own)]))
                             for n in range(first, first + 200)]
            commands += [("WAIT", 1, 0)]  # a full primary has no room for a long backlog
            if errors := [r for r in c.pipeline(commands) if isinstance(r, harness.Error)]:
                assert errors[0].text.startswith("OOM"), errors[0]
                return
    raise AssertionError("it never became full")


def start_from_files(server, *options):
    server.kill_everything()
    os.unlink(server.region)
    server.options += map(str, options)
    server.start()


def a_full_server_is_loaded_and_replicated():
    def full_server(*options):
        return harness.Kvstash("--cold-compression", "yes", "--shards", 8, *options,
                               region_size=24 * MB)

    def catches_up(replica):
        harness.wait_for("the replica has all", lambda: (
            replica.info("replication")["master_link_status"] == "up" and
            replica.info("replication")["master_repl_offset"] ==
            server.info("replication")["master_repl_offset"]))
        assert replica.command("DEBUG", "DIGEST") == digest

    with full_server(*LOG) as server:
        with full_server(*LOG) as replica:
            replica_pair.follow(replica, server)
            fill_two_databases(server)
            digest = server.command("DEBUG", "DIGEST")
            catches_up(replica)
            assert replica_pair.full_copies(server) == 1
            replica.stop()
            replica.start()
            assert replica.command("DEBUG", "DIGEST") == digest, "from the replica's log"
        with full_server() as replica:
            send(replica, [("REPLICAOF", "127.0.0.1", server.port)])
            catches_up(replica)
        start_from_files(server)
        assert server.command("DEBUG", "DIGEST") == digest, "from the log"
        send(server, [("CONFIG", "SET", "appendonly", "no"), ("SAVE",)])
        start_from_files(server, "--appendonly", "no")
        assert server.command("DEBUG", "DIGEST") == digest, "from the snapshot"


def the_tool_restores_a_compressed_snapshot():
    """The values are larger than the region, and only their dictionary makes them fit."""
    texts = [random.randbytes(1400) for _ in range(30)]
    with harness.Kvstash(*ON, region_size=24 * MB) as server:
        with harness.Kvstash(*ON) as large:
            send(large, [("SET", n, b"%d %s" % (n, texts[n % 30])) for n in range(20000)])
            wait_ratio(large, 0.1, 20000)
            send(large, [("SAVE",)])
            digest, backup = large.command("DEBUG", "DIGEST"), server.dir + "/backup.rdb"
            os.link(large.dir + "/dump.rdb", backup)
        tool = [harness.KVSTASH + "-cli", "restore", "-p", str(server.port), "--no-keep", backup]
        send(server, [("DEBUG", "COLD-TRAINING", 0), ("CONFIG", "SET", "cold-compression", "no")])
        assert b"the keys need at least" in subprocess.run(tool, capture_output=True).stderr
        send(server, [("CONFIG", "SET", "cold-compression", "yes")])
        subprocess.run(tool, check=True, stdin=subprocess.DEVNULL)
        assert server.command("DEBUG", "DIGEST") == digest
        harness.wait_for("the log hides the dictionary",
                         lambda: "DICTIONARY (redacted)" in server.read_log().replace('"', ""))


def a_replica_follows_that_restore():
    """It gets the dictionary, but no command that only the tool may send."""
    numbers = range(1500)
    with harness.Kvstash(*ON) as server, harness.Kvstash(*ON) as replica:
        store(server, "a", numbers)
        wait_ratio(server, 0.3, len(numbers))
        send(server, [("SAVE",)])
        assert NAME in file_bytes(server, "dump.rdb")
        backup = server.dir + "/backup.rdb"
        os.link(server.dir + "/dump.rdb", backup)
        replica_pair.follow(replica, server)
        tool = [harness.KVSTASH + "-cli", "restore", "-p", str(server.port), "--no-keep", "--yes"]
        subprocess.run([*tool, backup], check=True, stdin=subprocess.DEVNULL)
        replica_pair.wait_for_all(replica, server)
        verify(replica, "a", numbers)
        assert replica_pair.full_copies(server) == 1


def file_bytes(server, name):
    with open(os.path.join(server.dir, name), "rb") as f:
        return f.read()


def others_ignore_the_dictionary():
    numbers, increment = range(1500), "appendonlydir/appendonly.aof.1.incr.aof"
    with harness.Kvstash(*ON, *LOG) as server, harness.Redis() as redis:
        replica_pair.follow(redis, server)
        store(server, "a", numbers)
        harness.wait_for("the log has it", lambda: NAME in file_bytes(server, increment))
        send(server, [("SAVE",)])
        assert NAME in file_bytes(server, "dump.rdb")
        replica_pair.wait_for_all(redis, server)
        verify(redis, "a", numbers)
        redis.stop()
        os.link(os.path.join(server.dir, "dump.rdb"), os.path.join(redis.dir, "theirs.rdb"))
        redis.options += ["--dbfilename", "theirs.rdb"]
        redis.start()
        verify(redis, "a", numbers)
        redis.stop()
        os.mkdir(os.path.join(redis.dir, "appendonlydir"))
        for name in os.listdir(os.path.join(server.dir, "appendonlydir")):
            with open(os.path.join(redis.dir, "appendonlydir", name), "wb") as f:
                f.write(file_bytes(server, "appendonlydir/" + name))
        os.unlink(os.path.join(redis.dir, "theirs.rdb"))
        redis.options += ["--appendonly", "yes"]
        redis.start()
        verify(redis, "a", numbers)
        assert replica_pair.full_copies(server) == 1
        send(server, [("CONFIG", "SET", "cold-compression", "no"), ("SAVE",)])
        assert NAME not in file_bytes(server, "dump.rdb"), "fragments of values reach the disk"


def an_export_leaves_the_dictionary_out():
    """It has fragments of all databases, and RDB files and clusters take no commands."""
    increment = "appendonlydir/appendonly.aof.1.incr.aof"
    with harness.Kvstash(*ON, *LOG) as server:
        store(server, "a", range(1500))
        harness.wait_for("the log has it", lambda: NAME in file_bytes(server, increment))
        server.stop()
        subprocess.run([harness.KVSTASH + "-cli", "export", "--from", server.dir + "/appendonlydir",
                        "--format", "resp", "--db", "0", server.dir + "/out"], check=True)
        assert document("a", 1499) in file_bytes(server, "out")
        assert NAME not in file_bytes(server, "out")


def any_bytes_are_safe_as_a_dictionary():
    magic, numbers = b"\x37\xa4\x30\xec", range(300)
    sizes = 1, 95, 96, 5000, 112 << 10, (112 << 10) + 1
    with harness.Kvstash(*ON, "--appendonly", "yes") as server:
        store(server, "a", numbers)
        server.stop()
        for size in sizes:
            with open(server.dir + "/appendonlydir/appendonly.aof.1.incr.aof", "ab") as f:
                for head in b"", magic:
                    f.write(harness.encode("PING", NAME + b":" + head + random.randbytes(size)))
        server.start()
        wait_ratio(server, 0.9, len(numbers))
        verify(server, "a", numbers)


def main():
    for case in (a_full_server_is_loaded_and_replicated, others_ignore_the_dictionary,
                 the_tool_restores_a_compressed_snapshot, a_replica_follows_that_restore,
                 an_export_leaves_the_dictionary_out, any_bytes_are_safe_as_a_dictionary):
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            harness.case(case)


harness.run(main)
