#!/usr/bin/python3
"""A full server loads its data with less room than it had, and then gives the difference back."""
import itertools
import os
import random
import re
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402
from contained import Contained  # noqa: E402
from harness import wait_for  # noqa: E402
from restoring import tool  # noqa: E402

MB = 1 << 20
NOISE = random.Random(0).randbytes(30000)
PLAIN = "--rdbcompression", "no"
WHOLE = harness.WHOLE_REGION
CACHE = "--maxmemory-policy", "allkeys-lru"
LOG = "--appendonly", "yes", "--auto-aof-rewrite-percentage", "0"


def write(c, first, count=50):
    keys = range(first, first + count)
    return c.pipeline([("SET", i, NOISE[:2000 + i * 7919 % 28000]) for i in keys])


def fill(server):
    """Until the region is full, so that it refuses or evicts. Returns the number of keys."""
    with harness.settings({"auto-maxmemory": "no"}, server), server.connect() as c:
        first = 0
        while set(write(c, first)) == {"OK"} and server.info("stats")["evicted_keys"] == "0":
            first += 50
        return c.command("DBSIZE")


def region_mb(server):
    return int(server.info("memory")["region_bytes"]) // MB


def usual_mb(server):
    """The size that the last start has given its region."""
    return int(re.findall(r"made, takes \d+ MB now and up to (\d+) MB", server.read_log())[-1])


def gives_back(server):
    """A client's record or the backlog may keep the last extent, so this counts real memory."""
    def has_usual_size():
        return int(server.info("memory")["region_committed_bytes"]) // MB <= usual_mb(server)

    wait_for("the usual size", has_usual_size)


def save_and_stop(server):
    assert server.command("SAVE") == "OK"
    server.stop()


def drains(server, keys):
    """It has all keys, takes no more, saves and deletes. Nobody refills the borrowed room."""
    assert server.command("DBSIZE") == keys and region_mb(server) > usual_mb(server)
    with server.connect() as c:
        assert c.command("SET", "more", NOISE * 30).text.startswith("OOM")
        assert c.command("SAVE") == "OK"
        assert c.command("DEL", *range(0, keys, 2)) > keys * 0.45
        wait_for("room for writes", lambda: set(write(c, 0)) == {"OK"})
    assert fill(server) < keys * 0.95
    gives_back(server)


def cache_evicts(limit_mb, workers):
    with Contained(160 * MB, *PLAIN, *CACHE) as server:
        keys = fill(server)
        save_and_stop(server)
        server.set_limit(limit_mb * MB)
        server.workers = workers
        server.start()

        def keeps_writing(c, turn):
            assert set(write(c, 100000 + turn, 1)) == {"OK"}

        with harness.Beside(server, keeps_writing):
            assert server.command("SAVE") == "OK"
            wait_for("evictions", lambda: server.command("DBSIZE") < keys * 0.95)
        gives_back(server)
        assert server.command("DBSIZE") > keys * 0.6


def a_save_costs_a_cache_no_more_keys():
    with harness.Kvstash(*PLAIN, *WHOLE, region_size=56 * MB) as server:
        with server.connect() as c:
            keys = 0
            while c.pipeline([("SET", keys + i, NOISE[:500]) for i in range(500)])[-1] == "OK":
                keys += 500
        save_and_stop(server)
        server.region_size = 50 * MB
        server.start()
        server.command("CONFIG", "SET", "rdb-key-save-delay", 1000)
        server.command("BGSAVE")
        server.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        wait_for("progress", lambda: int(server.info()["current_save_keys_processed"]) > 3000)
        assert server.command("DBSIZE") > keys * 0.95
        server.command("CONFIG", "SET", "rdb-key-save-delay", 0)
        wait_for("evictions", lambda: server.command("DBSIZE") < keys * 0.95)
        gives_back(server)
        assert server.command("DBSIZE") > keys * 0.75


def store_keeps_all(options):
    """A kill does not make the borrowed room its own."""
    with Contained(160 * MB, *PLAIN, *options) as server:
        keys = fill(server)
        save_and_stop(server)
        server.set_limit(144 * MB)
        server.start()
        for _ in range(2):
            server.kill_everything()
            server.start()
        drains(server, keys)


def region_size_with_more_workers():
    with harness.Kvstash(*PLAIN, region_size=64 * MB) as server:
        keys = fill(server)
        save_and_stop(server)
        server.workers = 12
        server.start()
        drains(server, keys)


class InSmallFileSystem(harness.Kvstash):
    size_mb = 96

    def __init__(self, *options):
        super().__init__(*options, region_size=None)
        os.mkdir(self.dir + "/shm")
        self.region = self.dir + "/shm/region"

    def arguments(self):
        mount = 'mount -t tmpfs -o size=%dm none "$0"; exec "$@"' % self.size_mb
        return ["unshare", "-m", "sh", "-ec", mount, os.path.dirname(self.region),
                *super().arguments()]


def small_file_system():
    """It lends only what it has."""
    if subprocess.run(["unshare", "-m", "true"], capture_output=True, check=False).returncode:
        raise harness.Skip("it needs a mount namespace")
    with InSmallFileSystem(*PLAIN) as server:
        keys = fill(server)
        save_and_stop(server)
        server.workers = 8
        server.start()
        assert server.command("DBSIZE") == keys
        save_and_stop(server)
        server.size_mb = 64
        server.size_mb += missing_mb(server)
        server.start()
        assert server.command("DBSIZE") == keys


def smaller_replica_follows():
    with Contained(160 * MB, *PLAIN, *WHOLE) as primary, Contained(144 * MB) as replica:
        keys = fill(primary)
        pair.follow(replica, primary)
        assert region_mb(replica) > usual_mb(replica)
        with primary.connect() as c:
            for first in range(0, 500, 10):
                c.command("DEL", *range(first, first + 10))
                write(c, first, 9)
            pair.wait_for_all(replica, primary)
            assert replica.command("DBSIZE") == c.command("DBSIZE")
            c.command("DEL", *range(0, keys, 2))
        gives_back(replica)
        assert pair.full_copies(primary) == 1


def clients_get_nothing_of_a_region_that_shrinks(options):
    """The housekeeper moves data out of the borrowed part, which leaves gaps. Without the limit
    clients may fill these, but never the room for a save."""
    def user(n):
        return "HSET", n, *(word for field in range(n % 23 + 1) for word in (field, NOISE[:40]))

    with harness.Kvstash(*options, region_size=96 * MB) as server:
        with server.connect() as c:
            keys = 0
            while int(server.info("memory")["used_memory"]) < 49 * MB:
                c.pipeline([user(keys + n) for n in range(200)])
                keys += 200
        save_and_stop(server)
        server.region_size = 64 * MB
        server.start()
        assert region_mb(server) > usual_mb(server)
        with server.connect() as c:
            until = time.monotonic() + 8  # the housekeeper pauses for a second between its walks
            for first in itertools.count(keys, 100):
                c.pipeline([user(first + n) for n in range(100)])
                if time.monotonic() > until:
                    break
        assert options or server.command("DBSIZE") == keys
        assert int(server.info("memory")["used_memory"]) < 52 * MB
        save_and_stop(server)


def what_does_not_fit_is_refused_soon(request):
    """A loader compacts all data when spans run short, as they do in each step that it borrows."""
    def children_s():
        return sum(os.times()[2:4])

    with harness.Kvstash(*LOG, region_size=112 * MB, check=False) as server:
        with server.connect() as c:
            for first in itertools.count(0, 500):
                if isinstance(c.pipeline([request(first + n) for n in range(500)])[-1],
                              harness.Error):
                    break
        server.stop()
        before_s = children_s()
        server.start()
        server.stop()
        fitting_s = children_s() - before_s
        server.region_size = 68 * MB
        before_s = children_s()
        assert missing_mb(server) > 0
        assert children_s() - before_s < 1 + 5 * fitting_s, (children_s() - before_s, fitting_s)


def restarts_add_no_room():
    with harness.Kvstash(*PLAIN, region_size=48 * MB) as server:
        for _ in range(3):
            fill(server)
            save_and_stop(server)
            server.start()
            assert region_mb(server) == usual_mb(server)


def missing_mb(server):
    """Of a start that must fail."""
    done = subprocess.run(server.arguments() + server.options, capture_output=True, text=True,
                          timeout=harness.START_S, check=False)
    found = re.search(r"about (\d+) MB are missing", done.stdout + done.stderr)
    assert done.returncode == 1 and found, done
    return int(found[1])


def advice_suffices(options):
    with harness.Kvstash(*PLAIN, *options, region_size=80 * MB) as server:
        keys = fill(server)
        save_and_stop(server)
        server.region_size = 32 * MB
        server.region_size += missing_mb(server) * MB
        assert server.region_size < 100 * MB
        server.start()
        assert server.command("DBSIZE") == keys and server.command("SET", "more", NOISE) == "OK"


def kernel_kills_no_load():
    with Contained(160 * MB, *PLAIN) as server:
        fill(server)
        save_and_stop(server)
        for limit_mb, server.workers in (112, 2), (128, 16):
            server.set_limit(limit_mb * MB)
            assert missing_mb(server) > 0
        server.set_limit(160 * MB)
        server.start()


def sparse_bitmaps_load(limit_mb):
    """A snapshot compresses them, and they would take 15 MB in each loader."""
    with Contained(limit_mb * MB) as server:
        for day in range(30):
            for offset in 7, 120 * MB:
                assert server.command("SETBIT", "day:%d" % day, offset, 1) == 0
        keys = fill(server)
        save_and_stop(server)
        server.start()
        assert server.command("DBSIZE") == keys and server.command("BITCOUNT", "day:3") == 2


def long_strings_load():
    """A replica checks the snapshot beside its former data, and unpacks each string whole."""
    with harness.Kvstash("--repl-diskless-sync-delay", 0) as primary, Contained(80 * MB) as replica:
        for key in "a", "b0":
            assert primary.command("SET", key, b"text" * (13 * MB // 4)) == "OK"
        with primary.connect() as c:
            assert set(write(c, 0, 1000)) == {"OK"}
        for turn in range(12):  # in some of them the two keys go to different loaders
            assert primary.command("RENAME", "b%d" % turn, "b%d" % (turn + 1)) == "OK"
            pair.follow(replica, primary)
            assert replica.command("DBSIZE") == primary.command("DBSIZE")
            assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
            assert replica.command("DEL", 0) == 1


def own_backup_fits(limit_mb, value_bytes, options):
    with Contained(limit_mb * MB, *options) as server:
        server.fill(value_bytes)
        keys = server.command("DBSIZE")
        tool("snapshot", server, backup := server.dir + "/backup.rdb")
        tool("restore", server, "--no-keep", backup)
        assert server.command("DBSIZE") == keys
        save_and_stop(server)
        server.start()
        assert server.command("DBSIZE") == keys


def make_text(length):
    words = [random.randbytes(8).hex() for _ in range(100)]
    return " ".join(random.choices(words, k=length // 17))


def long_compressed_elements_are_restored(limit_mb, command):
    """In pieces, each of the two would be longer than both are in the file."""
    with Contained(limit_mb * MB) as server:
        for n in range(2):
            words = [n] * (command != "RPUSH") + [make_text(limit_mb * MB // 16)]
            assert server.command(command, "long", *words) > 0
        server.fill(20000)
        server.command("DEL", *range(limit_mb * MB // 16 // 20000))  # room for the whole request
        digest = server.command("DEBUG", "DIGEST")
        tool("snapshot", server, backup := server.dir + "/backup.rdb")
        tool("restore", server, backup)
        assert server.command("DEBUG", "DIGEST") == digest


def too_long_a_field_with_a_time_is_refused_first():
    with harness.Kvstash() as server:
        assert server.command("HSET", "long", "f", make_text(2 * MB)) == 1
        assert server.command("HEXPIRE", "long", 3600, "FIELDS", 1, "f") == [1]
        tool("snapshot", server, backup := server.dir + "/backup.rdb")
        assert server.command("CONFIG", "SET", "proto-max-bulk-len", MB) == "OK"
        assert "proto-max-bulk-len" in tool("restore", server, backup, status=1)
        assert server.command("HLEN", "long") == 1


def too_large_a_backup_kills_no_save():
    """Both servers borrow all that they may. Their next save compresses a long string."""
    text = " ".join(random.choices([random.randbytes(4).hex() for _ in range(500)], k=MB))
    with Contained(128 * MB, *WHOLE) as primary, Contained(128 * MB) as replica:
        with harness.Kvstash() as larger, larger.connect() as c:
            assert c.command("SET", "text", text) == "OK"
            for first in range(0, 9000, 50):
                assert set(write(c, first)) == {"OK"}
            tool("snapshot", larger, backup := primary.dir + "/backup.rdb")
        pair.follow(replica, primary)
        for first in range(0, len(text), 65536):
            primary.command("APPEND", "text", text[first:first + 65536])
        keys = fill(primary)
        tool("restore", primary, "--ignore-memory", backup, status=1)
        pair.wait_for_all(replica, primary)
        for server in primary, replica:
            wait_for("a save", lambda s=server: s.command("SAVE") == "OK")
            assert server.command("DBSIZE") == keys


def a_backup_keeps_no_stream():
    """It starts the replicator. A restore would borrow for a stream that nobody reads."""
    with harness.Kvstash() as server, server.connect() as c:
        tool("snapshot", server, server.dir + "/backup.rdb")
        for first in range(0, 2000, 50):
            assert set(write(c, first)) == {"OK"}
        assert int(server.info("replication")["repl_backlog_histlen"]) < 8 * MB


def long_fields_kill_no_restore(limit_mb, hashes, status):
    """The server has room for the copies of their pieces, or the tool refuses in time."""
    with Contained(limit_mb * MB, *LOG, *WHOLE, check=False) as server:
        for key, field in itertools.product(range(hashes), range(4)):
            assert server.command("HSET", "hash:%d" % key, field, random.randbytes(3 * MB)) == 1
        server.fill(20000)
        keys = server.command("DBSIZE")
        tool("snapshot", server, backup := server.dir + "/backup.rdb")
        tool("restore", server, *(() if status else ("--ignore-memory",)), backup, status=status)
        assert server.command("DBSIZE") == keys


def main():
    for case, *arguments in (
            (region_size_with_more_workers,), (restarts_add_no_room,), (advice_suffices, ()),
            (advice_suffices, LOG), (small_file_system,), (cache_evicts, 144, 2),
            (cache_evicts, 160, 12), (store_keeps_all, ()), (store_keeps_all, LOG),
            (smaller_replica_follows,), (kernel_kills_no_load,),
            (a_save_costs_a_cache_no_more_keys,), (own_backup_fits, 40, 1000, ()),
            (own_backup_fits, 48, 1000, LOG), (own_backup_fits, 48, 240000, LOG),
            (sparse_bitmaps_load, 64), (sparse_bitmaps_load, 96),
            (long_fields_kill_no_restore, 256, 13, 0), (long_fields_kill_no_restore, 128, 6, 1),
            (long_strings_load,), (a_backup_keeps_no_stream,),
            (own_backup_fits, 64, 240000, LOG), (too_large_a_backup_kills_no_save,),
            (long_compressed_elements_are_restored, 64, "HSET"),
            (long_compressed_elements_are_restored, 96, "RPUSH"),
            (too_long_a_field_with_a_time_is_refused_first,),
            (clients_get_nothing_of_a_region_that_shrinks, ()),
            (clients_get_nothing_of_a_region_that_shrinks, WHOLE),
            *((what_does_not_fit_is_refused_soon, request) for request in (
                lambda n: ("HSET", n % 50, n, "x" * (n % 300)),
                lambda n: ("ZADD", n % 50, n, "%d%s" % (n, "x" * (n % 300))),
                lambda n: ("SET", n, "x" * (n % 900))))):
        if case.__name__ in (sys.argv[1:] or [case.__name__]):
            harness.case(case, *arguments)


harness.run(main)
