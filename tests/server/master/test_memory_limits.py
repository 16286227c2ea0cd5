#!/usr/bin/python3
"""The region obeys each limit of a control group, and leaves the processes what they need.
A full container is not killed, and refuses a reply or a feature that does not fit."""
import contextlib
import itertools
import os
import re
import socket
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import aof_server  # noqa: E402
import contained  # noqa: E402
import exporting  # noqa: E402
import harness  # noqa: E402
import tls_parts  # noqa: E402

MB = 1 << 20
SCRIPT_OF_60_MB = "local t = {} for i = 1, 60000 do t[i] = ('x'):rep(1000) .. i end return #t"
POOL = "/sys/kernel/mm/hugepages"


class Mocked(harness.Kvstash):
    """Sees plain files as its control group of version 2, in a mount namespace of its own."""

    def __init__(self, files, *options, prepare=(), **more):
        steps = ["grep -q ^0:: /proc/self/cgroup", "mount -t tmpfs none /sys/fs/cgroup", *prepare]
        steps += ["echo %s >/sys/fs/cgroup/%s" % (text, name) for name, text in files.items()]
        self.wrapper = ["unshare", "-m", "sh", "-ec", "; ".join([*steps, 'exec "$@"']), "sh"]
        if subprocess.run([*self.wrapper, "true"], capture_output=True).returncode:
            raise harness.Skip("no mounts or no cgroup v2 here")
        super().__init__(*options, region_size=None, **more)

    def arguments(self):
        return self.wrapper + super().arguments()


def number(server, field):
    return int(server.info("memory")[field])


def the_lower_of_high_and_max():
    for high, most in (256 * MB, "max"), (256 * MB, 900 * MB), (900 * MB, 256 * MB):
        with Mocked({"memory.high": high, "memory.max": most}) as server:
            assert 180 * MB < number(server, "region_bytes") <= 192 * MB


def the_limit_of_a_group_above_in_version_1():
    """A container sees only its own group, which has no limit or a higher one."""
    def files(own, above):
        stat = "'cache 0\nhierarchical_memory_limit %d\nhierarchical_memsw_limit 1'" % above
        return {"memory/memory.limit_in_bytes": own, "memory/memory.stat": stat}

    prepare = ["echo 4:memory:/ >/sys/fs/cgroup/groups", "mkdir /sys/fs/cgroup/memory",
               "mount --bind /sys/fs/cgroup/groups /proc/$$/cgroup"]
    none = 2**63 - 4096
    for own, above in (none, 256 * MB), (900 * MB, 256 * MB), (256 * MB, none):
        with Mocked(files(own, above), prepare=prepare) as server:
            assert 180 * MB < number(server, "region_bytes") <= 192 * MB
    with Mocked(files(none, 256 * MB), prepare=prepare) as server:
        change_limit(server, "memory/memory.stat", "hierarchical_memory_limit %d\n" % (128 * MB))
        harness.wait_for("the lower limit", lambda: number(server, "budget_limit") == 128 * MB)


def huge_pages_beyond_a_limit_or_reserved_are_not_chosen():
    """The pool is a mock too, so a server that chose it would not start."""
    class Unplaced(Mocked):
        def arguments(self):
            return [word for word in super().arguments() if word not in ("--region", self.region)]

    pool = ["mount -t hugetlbfs none /mnt", "mount -t tmpfs none " + POOL,
            "mkdir %s/hugepages-2048kB" % POOL,
            "echo 1000 >%s/hugepages-2048kB/free_hugepages" % POOL]
    for limit, reserved in (0, 0), ("max", 990), ("max", 1001):
        taken = "echo %d >%s/hugepages-2048kB/resv_hugepages" % (reserved, POOL)
        files = {"memory.max": 256 * MB, "hugetlb.2MB.max": limit}
        with Unplaced(files, prepare=[*pool, taken]) as server:
            assert server.info("server")["region_pages"] != "hugetlb"
            assert server.command("SET", "a", 1) == "OK"


def page_tables_are_reserved_for():
    for workers, warns in (2, False), (64, True):
        with Mocked({"memory.max": 2048 * MB}, "--hugepages", "never", workers=workers) as server:
            assert number(server, "region_limit_bytes") * (1 + workers / 512) < 1950 * MB
            assert ("page tables take" in server.read_log()) == warns


def page_tables_are_counted():
    def counts_most_tables():
        tables = 0
        for pid in harness.children_of(server.process.pid):
            with open("/proc/%d/status" % pid) as status, open("/proc/%d/cmdline" % pid) as title:
                if "standby" not in title.read():
                    tables += int(re.search(r"VmPTE:\s*(\d+)", status.read())[1]) << 10
        private = number(server, "used_memory_rss") - number(server, "region_committed_bytes")
        return private > number(server, "budget_page_tables") > tables / 2

    with harness.Kvstash("--hugepages", "never", workers=8) as server:
        harness.wait_for("used_memory_rss has the page tables", counts_most_tables)


def a_feature_without_memory_is_refused_with_its_size():
    """The server comes back under a lower limit, which the kernel does not enforce here."""
    def refusal(*change):
        reply = server.command("CONFIG", "SET", *change)
        return reply != "OK" and reply.text

    with Mocked({"memory.max": 256 * MB}) as server:
        for key in range(100):
            assert server.command("SET", key, bytes(MB)) == "OK"
        server.kill_everything()
        server.wrapper = [word.replace(str(256 * MB), str(96 * MB)) for word in server.wrapper]
        server.start()
        server.expect_logged("but the memory limit now leaves it", server.begun)
        harness.wait_for("nothing is spare", lambda: number(server, "budget_spare") < 0)
        for name in "appendonly", "cold-compression":
            assert re.search("'%s'.* needs 2048kb .* limit of 96mb" % name, refusal(name, "yes"))
            assert server.command("CONFIG", "GET", name)[1] == b"no"
        assert "needs 512kb" in refusal("workers", 3)
        assert not refusal("workers", 2, "repl-backlog-size", "1gb")
        server.command("FLUSHALL")
        harness.wait_for("the log is accepted", lambda: not refusal("appendonly", "yes"))
        harness.wait_for("the log is on", lambda: aof_server.rewritten(server))


def change_limit(server, name, text):
    with open("/proc/%d/root/sys/fs/cgroup/%s" % (server.process.pid, name), "r+",
              encoding="ascii") as mock:
        mock.write("%-20s" % text)  # the server never finds the file empty


def a_raised_limit_counts_at_once():
    """The reply is larger than the first limit."""
    with Mocked({"memory.max": 128 * MB}) as server:
        assert server.command("SET", "value", bytes(MB)) == "OK"
        change_limit(server, "memory.max", 2048 * MB)
        harness.wait_for("the new limit", lambda: number(server, "budget_limit") == 2048 * MB)
        assert len(server.command("MGET", *["value"] * 130)) == 130


def a_lowered_limit_is_followed():
    """A cache stays within it, and gets its size back when the limit is removed. If a server is
    too large already, it does not grow, and only its policy may cost it keys."""
    def region():
        return number(server, "region_limit_bytes")

    def store(count):
        for key in range(count):
            assert c.command("SET", key, bytes(100000)) == "OK"

    def remove_limit():
        change_limit(server, "memory.max", "max")
        harness.wait_for("the region has its former size", lambda: region() == former)

    files = {"memory.max": 256 * MB, "memory.high": "max"}
    port = harness.free_port()
    options = "--maxmemory-policy", "allkeys-lru", "--prometheus-listen", port
    with Mocked(files, *options) as server, server.connect() as c:
        former = region()
        store(300)
        change_limit(server, "memory.high", 64 * MB)
        time.sleep(2.5)  # tools lower this one for moments, so nothing happens
        assert number(server, "budget_limit") == 256 * MB and region() == former
        change_limit(server, "memory.high", "max")
        change_limit(server, "memory.max", 128 * MB)
        harness.wait_for("the region has shrunk", lambda: region() <= 96 * MB)
        assert number(server, "budget_limit") == 128 * MB
        assert "the memory limit was lowered to 128 MB" in server.read_log()
        store(1200)
        assert number(server, "used_memory_rss") < 128 * MB and c.command("DBSIZE") > 400
        remove_limit()
        store(1200)
        with harness.settings({"maxmemory-policy": "noeviction"}, server):
            change_limit(server, "memory.max", 160 * MB)
            harness.wait_for("the region stops growing", lambda: region() < 150 * MB)
            time.sleep(1)  # the housekeeper deletes nothing
            assert c.command("DBSIZE") == 1200
            assert "more than region-size or the memory limit" in exporting.ask(port, "/status")[2]
        store(2000)
        assert number(server, "region_committed_bytes") < 150 * MB
        remove_limit()


def a_region_above_its_limit_still_saves_and_deletes():
    with Mocked({"memory.max": 600 * MB}, "--shards", 128) as server, server.connect() as c:
        former = number(server, "region_limit_bytes")
        for first in range(0, 90000, 1000):
            assert set(c.pipeline([("SET", first + n, "x" * 2000) for n in range(1000)])) == {"OK"}
        change_limit(server, "memory.max", 235 * MB)
        harness.wait_for("it shrinks", lambda: number(server, "region_limit_bytes") < former)
        time.sleep(3)  # the housekeeper gives back what it can
        assert c.command("SET", "large", bytes(MB)).text.startswith("OOM")
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(server.connect()) for _ in range(200)]
            assert all(other.command("PING") == "PONG" for other in clients)
        assert c.command("SAVE") == "OK"
        assert c.command("DEL", *range(40000)) == 40000
        harness.wait_for("it takes writes again", lambda: c.command("SET", "k", "x" * 2000) == "OK")


def a_limit_that_was_taken_back_leaves_no_trace():
    """The operator sets it too low, the kernel kills the server, and the operator takes it back."""
    for options, is_back in itertools.product(((), ("--region-size", "150mb")), (True, False)):
        with Mocked({"memory.max": 256 * MB}, *options) as server:
            former = number(server, "region_limit_bytes")
            assert server.command("SET", "a", 1) == "OK"
            change_limit(server, "memory.max", 128 * MB)
            harness.wait_for("it shrinks", lambda: number(server, "region_limit_bytes") < former)
            server.kill_everything()
            if not is_back:
                server.wrapper = [w.replace(str(256 * MB), str(128 * MB)) for w in server.wrapper]
            server.start()
            assert server.command("GET", "a") == b"1"
            change_limit(server, "memory.max", 256 * MB)
            harness.wait_for("it grows", lambda: number(server, "region_limit_bytes") >= former)


def a_full_file_system_shrinks_no_region():
    """A neighbour fills it for a moment, just when the limit is lowered a little."""
    folder = harness.REGIONS
    small = ["mount -t tmpfs -o size=200m none " + folder]
    with Mocked({"memory.max": 2000 * MB}, prepare=small) as server:
        former = number(server, "region_limit_bytes")
        with open("/proc/%d/root%s/neighbour" % (server.process.pid, folder), "wb") as f:
            os.posix_fallocate(f.fileno(), 0, 140 * MB)
        change_limit(server, "memory.max", 1900 * MB)
        server.expect_logged("lowered to 1900 MB")
        said = re.search(r"leaves the region (\d+) MB", server.read_log())
        assert int(said[1]) >= former // MB


def a_full_container_survives():
    """It holds what the manual says, beside the log or a large script; the reserve is too small for
    both. Contained fails if the kernel kills a process."""
    with open(harness.TOP + "/docs/performance.md", encoding="utf-8") as f:
        promised = int(re.search(r"^\| 512 \| \d+ \| (\d+) \|", f.read(), re.M)[1])
    script = "local t = {} for i = 1, ARGV[1] do t[i] = ('x'):rep(1000) .. i end return #t"
    for log, script_kb in ("yes", 1), ("no", 40000):
        with contained.Contained(512 * MB, "--appendonly", log, "--auto-aof-rewrite-percentage", 0,
                                 "--rdbcompression", "no") as server:
            assert server.fill_to_limit(4000) > 0.97 * promised * MB
            server.fill(4000)
            assert server.command("EVAL", script, 0, script_kb) == script_kb
            assert server.command("SAVE") == "OK"


def a_full_cache_serves_values_of_a_sixteenth_of_its_limit():
    value = os.urandom(15 * MB)
    with contained.Contained(256 * MB, "--maxmemory-policy", "allkeys-lru") as server:
        with server.connect() as c:
            for key in range(1000):
                assert c.command("SET", key, value[:200000]) == "OK"
            filled_s = int(c.command("TIME")[0])
            harness.wait_for("LRU, which counts seconds, can tell these keys from the next ones",
                             lambda: int(c.command("TIME")[0]) > filled_s)
            for key in range(4):
                assert c.command("SET", key, value) == "OK"
                assert c.command("GET", key) == value


def a_full_container_has_room_for_a_large_script_and_many_uploads():
    with contained.Contained(512 * MB, check=False) as server:
        server.fill(MB // 4)
        assert server.command("EVAL", SCRIPT_OF_60_MB, 0) == 60000
        server.command("SCRIPT", "FLUSH")
        harness.wait_for("the script's memory is free", lambda: number(server, "budget_lua") == 0)
        request = harness.encode("SET", "new", bytes(1000000))
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(server.connect()) for _ in range(60)]
            for c in clients:
                c.send_raw(request[:-100])
            harness.wait_for("the requests are in buffers",
                             lambda: number(server, "mem_clients_normal") > 55 * MB)
            for c in clients:
                c.send_raw(request[-100:])
                reply = c.read()
                assert reply == "OK" or reply.text.startswith("OOM"), reply


def a_reply_that_does_not_fit_closes_its_client():
    """The largest reply that fits leaves room for other clients. It is not read at once, so the
    server would like to copy it."""
    def is_answered(c, megabytes):
        c.send("MGET", *["value"] * megabytes)
        return c.sock.recv(1, socket.MSG_PEEK) != b""

    with contained.Contained(256 * MB, check=False) as server, contextlib.ExitStack() as stack:
        server.command("SET", "value", bytes(MB))
        server.command("SETRANGE", "large", 100 * MB - 1, "x")
        server.fill(MB // 4)
        others = [stack.enter_context(c) for c in server.connect_all()]
        with server.connect() as c:
            c.send("GET", "large")
            assert c.read_to_end() == b""
        server.expect_logged("no memory for its requests or replies")
        for megabytes in 300, *range(70, 30, -2):
            if is_answered(stack.enter_context(server.connect()), megabytes):
                break
        else:
            raise AssertionError("no large reply fits")
        assert number(server, "budget_spare") > 4 * MB
        for c in others:
            assert len(c.command("MGET", *["value"] * 3)) == 3
        assert server.command("STRLEN", "large") == 100 * MB


def a_subscriber_gets_a_large_message_or_is_closed():
    """The sizes make different copies of the message fail. Its publisher may be closed too."""
    with Mocked({"memory.max": 128 * MB}, workers=1) as server:
        for key in range(60):
            assert server.command("SET", key, bytes(MB)) == "OK"
        for size, kind in itertools.product((9, 12, 15), ("SUBSCRIBE", "PSUBSCRIBE")):
            with server.connect() as subscriber, server.connect() as publisher:
                channel = "%s %d" % (kind, size)
                subscriber.command(kind, channel)
                with contextlib.suppress(EOFError, ConnectionError):
                    if publisher.command("PUBLISH", channel, bytes(size * MB)) == 1:
                        assert len(subscriber.read()[-1]) == size * MB


def a_tight_container_keeps_no_stalled_handshake_for_a_minute():
    with tempfile.TemporaryDirectory() as folder:
        ca, port = tls_parts.Authority(folder), harness.free_port()
        ca.issue("server")
        with Mocked({"memory.max": 64 * MB}, *ca.options(port)) as server:
            for key in range(25):
                assert server.command("SET", key, bytes(MB)) == "OK"
            harness.wait_for("little memory", lambda: number(server, "budget_spare") < 30 * MB)
            with socket.create_connection(("127.0.0.1", port), timeout=45) as stalled:
                stalled.sendall(b"\x16\x03\x01\x02\x00\x01")
                assert stalled.recv(1) == b""


def a_large_message_is_not_kept():
    with Mocked({"memory.max": 1024 * MB}, workers=1) as server, server.connect() as subscriber:
        subscriber.command("SUBSCRIBE", "channel")
        with server.connect() as publisher:
            assert publisher.command("PUBLISH", "channel", bytes(40 * MB)) == 1
        subscriber.close()
        harness.wait_for("its memory is free", lambda: number(server, "budget_workers") < 30 * MB)


def a_message_without_memory_for_its_copy_is_refused():
    """The request fits once, but not twice."""
    with Mocked({"memory.max": 512 * MB}, workers=1) as server, server.connect() as subscriber:
        subscriber.command("SUBSCRIBE", "channel")
        for key in range(310):
            assert server.command("SET", key, bytes(MB)) == "OK"
        with server.connect() as publisher:
            refusal = publisher.command("PUBLISH", "channel", bytes(90 * MB))
            assert isinstance(refusal, harness.Error) and refusal.text.startswith("OOM"), refusal
            assert publisher.command("PUBLISH", "channel", "next") == 1
        assert subscriber.read()[-1] == b"next"
        server.expect_logged("out of process memory")


def a_transaction_without_memory_for_a_move_runs_where_it_is():
    """Its script is slow, so a small transaction would move to an offload worker."""
    slow = "EVAL", "for i = 1, 1e7 do end return 1", 0
    writes = [("SET", key, bytes(100000)) for key in range(400)]
    with Mocked({"memory.max": 512 * MB}, workers=1) as server, server.connect() as c:
        assert c.pipeline([("MULTI",), slow, *writes, ("EXEC",)])[-1] == [1] + ["OK"] * len(writes)
        assert server.info("everything")["command_moves"] == "0"


def a_dump_without_memory_for_its_copy_is_refused():
    with contained.Contained(96 * MB, check=False) as server:
        assert server.command("SETRANGE", "string", 20 * MB, "x") > 0
        assert server.command("BF.RESERVE", "bloom", 0.001, 11000000) == "OK"
        server.fill(20000)
        for key in "string", "bloom":
            assert server.command("DUMP", key).text.startswith("OOM")


def a_script_gets_an_error_before_the_kernel_kills():
    with contained.Contained(128 * MB) as server:
        assert server.command("EVAL", SCRIPT_OF_60_MB, 0) == 60000
        server.command("SCRIPT", "FLUSH")
        harness.wait_for("the script's memory is free", lambda: number(server, "budget_lua") == 0)
        server.fill(4000)
        assert "not enough memory" in server.command("EVAL", SCRIPT_OF_60_MB, 0).text


def main():
    for case in (the_lower_of_high_and_max, the_limit_of_a_group_above_in_version_1,
                 huge_pages_beyond_a_limit_or_reserved_are_not_chosen,
                 page_tables_are_reserved_for, page_tables_are_counted,
                 a_feature_without_memory_is_refused_with_its_size, a_full_container_survives,
                 a_raised_limit_counts_at_once, a_lowered_limit_is_followed,
                 a_region_above_its_limit_still_saves_and_deletes,
                 a_limit_that_was_taken_back_leaves_no_trace, a_full_file_system_shrinks_no_region,
                 a_full_cache_serves_values_of_a_sixteenth_of_its_limit,
                 a_full_container_has_room_for_a_large_script_and_many_uploads,
                 a_reply_that_does_not_fit_closes_its_client,
                 a_subscriber_gets_a_large_message_or_is_closed, a_large_message_is_not_kept,
                 a_tight_container_keeps_no_stalled_handshake_for_a_minute,
                 a_message_without_memory_for_its_copy_is_refused,
                 a_transaction_without_memory_for_a_move_runs_where_it_is,
                 a_dump_without_memory_for_its_copy_is_refused,
                 a_script_gets_an_error_before_the_kernel_kills):
        try:
            harness.case(case)
        except harness.Skip as reason:
            print("skipped: %s: %s" % (case.__name__, reason))


harness.run(main)
