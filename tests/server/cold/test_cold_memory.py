#!/usr/bin/python3
"""Compression saves real memory, comes before -OOM, and follows the data. What a
server has held, it loads again, and its replica holds. Arguments name cases."""
import os
import random
import re
import sys
import time

sys.dont_write_bytecode = True
sys.path.append(os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_pair  # noqa: E402
from cold_values import ON, document, figure, send, store, verify  # noqa: E402
from cold_values import wait_passes, wait_ratio  # noqa: E402

MB = 1 << 20
PER_MB = MB // len(document("a", 10000))
LATE = "--cold-compression", "yes", "--cold-after", 9000  # so only short memory compresses
PATIENCE_S = 5  # a write waits so long for the cooler


def first_refusal(connection, commands):
    """The first error, or None. On a busy machine a training can outlast a write's patience. The
    server may refuse that write, so then the commands are sent again."""
    for _ in range(3):
        connection.send_raw(b"".join(harness.encode(*command) for command in commands))
        errors = []  # each with the seconds since the previous reply
        for _ in commands:
            began = time.monotonic()
            if isinstance(reply := connection.read(), harness.Error):
                errors.append((reply, time.monotonic() - began))
        if not errors or errors[0][1] < PATIENCE_S - 1:
            break
        print("refused after a write's whole wait for the cooler: %r" % errors[0][0])
    return errors[0][0] if errors else None


def write_burst(server, commands):
    with server.connect() as c:
        for at in range(0, len(commands), 200):
            error = first_refusal(c, commands[at:at + 200])
            assert not error, error


def let_keys_age(server):
    """LRU cannot rank keys of the same second."""
    written_s = int(server.command("TIME")[0])
    harness.wait_for("older keys", lambda: int(server.command("TIME")[0]) > written_s + 1)


def the_saving_is_real_memory():
    numbers = range(24 * PER_MB)
    with harness.Kvstash() as server:
        store(server, "a", numbers)
        before = figure(server, "allocator_active")
        send(server, [("CONFIG", "SET", "cold-compression", "yes", "cold-after", 0)])
        wait_ratio(server, 0.2, len(numbers))
        harness.wait_for("memory goes back to the system",
                         lambda: figure(server, "allocator_resident") < before * 0.6)
        verify(server, "a", numbers)


def a_burst_is_not_refused():
    """At each kind of limit, twice as much as it takes of plain values. No key may be evicted."""
    writes = [("SET", "a:%d" % n, document("a", n)) for n in range(40 * PER_MB)]
    for options, region_mb, data_mb in (
            (("--maxmemory", "8mb"), 128, 16),
            (("--maxmemory", "8mb", "--maxmemory-policy", "volatile-lfu"), 128, 16),
            (("--database-limit", "0 8mb noeviction"), 128, 16),
            ((), 32, 40), (harness.WHOLE_REGION, 32, 40)):
        with harness.Kvstash(*LATE, *options, region_size=region_mb * MB) as server:
            write_burst(server, writes[:data_mb * PER_MB])
            assert figure(server, "evicted_keys") == 0, options
            verify(server, "a", range(data_mb * PER_MB))


def a_full_cache_evicts_and_keeps_busy_values_plain():
    cache = "--maxmemory", "4mb", "--maxmemory-policy", "allkeys-lru"
    with harness.Kvstash(*LATE, *cache) as server:
        send(server, (("SET", n, random.randbytes(2000)) for n in range(4000)))
        assert figure(server, "evicted_keys") > 1000
        let_keys_age(server)
        text = b"a line that repeats\n" * 50
        write = ("MULTI",), ("SET", "long", text * 80), ("MEMORY", "USAGE", "long"), ("EXEC",)
        assert send(server, write)[-1][1] < len(text), "it is left to the cooler"
        send(server, [("SET", "busy", text)])
        assert server.command("MEMORY", "USAGE", "busy") < len(text) / 2

        def is_plain():
            return send(server, [("GET", "busy")] * 50 + [("MEMORY", "USAGE", "busy")])[-1] > 1000

        harness.wait_for("the busy value is plain", is_plain)


CACHES = ((("--maxmemory", "16mb"), 128), ((), 32),
          (("--database-limit", "0 16mb allkeys-lru"), 128))


def no_write_of_a_cache_waits():
    """Not when it first fills, nor when SETRANGE gives the cooler new work. It still gains."""
    for options, region_mb in CACHES:
        with harness.Kvstash(*LATE, "--maxmemory-policy", "allkeys-lru", *options,
                             region_size=region_mb * MB) as server:
            send(server, (("SET", n, random.randbytes(2000)) for n in range(16000)))
            assert figure(server, "evicted_keys") > 0
            send(server, long_values(range(400)))
            assert figure(server, "cold_write_waits") == 0, options
            wait_ratio(server, 0.5, 5)


def a_cache_evicts_for_busy_values_only():
    """Four of them take a quarter of it. Reads of all other values evict next to nothing."""
    def read_bitmaps():
        reads = [("GETBIT", "bits:%d" % (n % 4), n) for n in range(100)]
        return send(server, reads + [("MEMORY", "USAGE", "bits:%d" % n) for n in range(4)])[-4:]

    for options, region_mb in CACHES:
        with harness.Kvstash(*LATE, "--maxmemory-policy", "allkeys-lru", *options,
                             region_size=region_mb * MB) as server:
            send(server, (("SET", n, random.randbytes(20000)) for n in range(1600)))
            let_keys_age(server)
            send(server, (("SET", "text:%d" % n, b"%d " % n * 500) for n in range(4000)))
            evicted = figure(server, "evicted_keys")
            send(server, (("GET", "text:%d" % (n % 4000)) for n in range(20000)))
            assert figure(server, "evicted_keys") - evicted < 20, options
            let_keys_age(server)
            send(server, (("SET", "bits:%d" % n, b"\1\0\0\0" * 250000) for n in range(4)))
            harness.wait_for("they are plain", lambda: min(read_bitmaps()) > 1000000)


def long_values(numbers):
    """Writes of 100 KB, which only the cooler compresses."""
    text = b"".join(document("a", n) for n in range(PER_MB // 10))
    return [("SETRANGE", "long:%d" % n, 1, text) for n in numbers]


def a_full_region_compresses_during_a_save():
    options = "--shards", 4, "--rdb-key-save-delay", 300000
    with harness.Kvstash(*options, region_size=32 * MB) as server:
        with server.connect() as c:
            assert c.pipeline(long_values(range(320)))[-1].text.startswith("OOM")
        send(server, [("BGSAVE",)])
        harness.wait_for("the snapshot", lambda: figure(server, "current_save_keys_total") > 0)
        write_burst(server, [("CONFIG", "SET", "cold-compression", "yes"),
                             *long_values(range(320, 520))])
        send(server, [("CONFIG", "SET", "rdb-key-save-delay", 0)])
        harness.wait_for("its end", lambda: figure(server, "rdb_bgsave_in_progress") == 0)
        assert server.info()["rdb_last_bgsave_status"] == "ok"


def start_from_files(server):
    server.kill_everything()
    os.unlink(server.region)
    server.start()


def fill(server):
    """Two kinds, in hashes and strings that no single command has written, until it is full."""
    def commands(n):
        text = document("a" if n < 25000 else "b", n)
        if n % 10 == 0:
            return [("SET", n, text[:50]), ("APPEND", n, text[50:])]
        return [("HSET", "h%d" % (n // 100), n, text) if n % 10 == 1 else ("SET", n, text)]

    with server.connect() as c:
        for first in range(0, 10 ** 6, 200):
            batch = [x for n in range(first, first + 200) for x in commands(n)]
            if error := first_refusal(c, batch):
                assert error.text.startswith("OOM"), error
                return first
    raise AssertionError("it never became full")


def what_it_held_is_loaded_and_replicated():
    size = 32 * MB
    log = "--appendonly", "yes", "--auto-aof-rewrite-percentage", 0
    with harness.Kvstash(*LATE, *log, region_size=size) as server:
        with harness.Kvstash(*LATE, region_size=size) as replica:
            replica_pair.follow(replica, server)
            assert fill(server) > 1.5 * size / MB * PER_MB
            digest = server.command("DEBUG", "DIGEST")
            harness.wait_for("the replica has all", lambda: (
                replica.info("replication")["master_repl_offset"] ==
                server.info("replication")["master_repl_offset"]))
            assert replica.command("DEBUG", "DIGEST") == digest
            assert replica_pair.full_copies(server) == 1
        start_from_files(server)
        assert server.command("DEBUG", "DIGEST") == digest, "from the log"
        for options in LATE, ():
            with harness.Kvstash(*options, region_size=size) as replica:
                send(replica, [("REPLICAOF", "127.0.0.1", server.port)])
                if not options:
                    replica.expect_logged("cold-compression")
                    # The region's last check cannot run during this load, or during another one.
                    harness.wait_for("the end of its tries", lambda: (
                        replica.command("REPLICAOF", "NO", "ONE") == "OK" and
                        replica.command("DBSIZE") == 0))
                    continue
                harness.wait_for("the full sync", lambda: (
                    replica.info("replication")["master_link_status"] == "up"))
                assert replica.command("DEBUG", "DIGEST") == digest, "from a full sync"
        send(server, [("CONFIG", "SET", "appendonly", "no"), ("SAVE",)])
        with harness.Kvstash(*LATE, region_size=size) as loaded:
            loaded.stop()
            os.link(os.path.join(server.dir, "dump.rdb"), os.path.join(loaded.dir, "dump.rdb"))
            loaded.options, options = [], loaded.options
            try:
                loaded.start()
            except AssertionError:
                assert "cold-compression" in loaded.read_log()[loaded.begun:]
            assert not loaded.is_running(), "it fits without compression"
            loaded.options = options
            loaded.start()
            assert loaded.command("DEBUG", "DIGEST") == digest, "from the snapshot"


def dictionaries_follow_the_data():
    numbers = range(4 * PER_MB)
    with harness.Kvstash(*ON) as fresh:
        store(fresh, "b", numbers)
        wait_ratio(fresh, 0.2, len(numbers))
        wait_passes(fresh)
        due = figure(fresh, "used_memory_dataset")
    with harness.Kvstash(*ON) as server:
        store(server, "a", numbers)
        wait_ratio(server, 0.2, len(numbers))
        send(server, [("DEL", *("a:%d" % n for n in numbers[1:]))])
        store(server, "b", numbers)
        harness.wait_for("a fresh server's memory, with one dictionary", lambda: (
            figure(server, "used_memory_dataset") < 1.25 * due and
            figure(server, "cold_dictionaries") == 1))
        print("%d bytes; a fresh server has %d" % (figure(server, "used_memory_dataset"), due))
        server.kill_everything()
        server.start()
        assert figure(server, "cold_dictionaries") == 1
        verify(server, "a", range(1))
        verify(server, "b", numbers)


def flushall_leaves_dictionaries_only_to_a_snapshot():
    numbers = range(PER_MB)
    with harness.Kvstash(*ON) as server, harness.Kvstash() as replica:
        store(server, "a", numbers)
        wait_ratio(server, 0.2, len(numbers))
        send(server, [("CONFIG", "SET", "rdb-key-save-delay", 10000, "cold-compression", "no"),
                      ("BGSAVE",)])
        harness.wait_for("the snapshot", lambda: figure(server, "current_save_keys_processed") > 0)
        send(server, [("FLUSHDB",), ("CONFIG", "SET", "rdb-key-save-delay", 0)])
        assert figure(server, "cold_dictionaries") == figure(server, "cold_values") == 0
        harness.wait_for("its end", lambda: figure(server, "rdb_bgsave_in_progress") == 0)
        harness.wait_for("the dictionary is freed",
                         lambda: figure(server, "used_memory_dataset") < 2000)
        replica.stop()
        os.link(os.path.join(server.dir, "dump.rdb"), os.path.join(replica.dir, "dump.rdb"))
        replica.start()
        verify(replica, "a", numbers)
        send(server, [("CONFIG", "SET", "cold-compression", "yes")])
        store(server, "a", numbers)
        wait_ratio(server, 0.2, len(numbers))
        send(server, [("FLUSHALL",)])
        assert figure(server, "cold_dictionaries") == 0


def a_save_unpacks_one_large_value_at_a_time():
    """Also while clients replace these values, the file has each of them once."""
    def peak_bytes():
        pid = server.info("processes")["persister"].split(",")[0][len("pid="):]
        with open("/proc/%s/status" % pid, encoding="ascii") as f:
            return int(re.search(r"VmHWM:\s*(\d+)", f.read())[1]) << 10

    keys = range(100)
    with harness.Kvstash(*ON, "--shards", 1, "--hugepages", "never") as server:
        send(server, [("SAVE",)])
        send(server, (("SETRANGE", key, 900000, key) for key in keys))
        wait_ratio(server, 0.01, len(keys))
        before, digest = peak_bytes(), server.command("DEBUG", "DIGEST")
        send(server, [("CONFIG", "SET", "rdb-key-save-delay", 300000), ("BGSAVE",)])
        harness.wait_for("the first key", lambda: figure(server, "current_save_keys_processed"))
        send(server, (("SET", key, "new") for key in keys[::2]))
        send(server, [("CONFIG", "SET", "rdb-key-save-delay", 0)])
        harness.wait_for("the save", lambda: not figure(server, "rdb_bgsave_in_progress"))
        assert peak_bytes() - before < 8 * MB, peak_bytes() - before
        with harness.Kvstash("--restore-from", server.dir + "/dump.rdb") as loaded:
            assert loaded.command("DEBUG", "DIGEST") == digest


def main():
    for case in (the_saving_is_real_memory, a_burst_is_not_refused,
                 a_full_cache_evicts_and_keeps_busy_values_plain,
                 no_write_of_a_cache_waits, a_cache_evicts_for_busy_values_only,
                 a_full_region_compresses_during_a_save, a_save_unpacks_one_large_value_at_a_time,
                 what_it_held_is_loaded_and_replicated, dictionaries_follow_the_data,
                 flushall_leaves_dictionaries_only_to_a_snapshot):
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            harness.case(case)


harness.run(main)
