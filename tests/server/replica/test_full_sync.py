#!/usr/bin/python3
"""test_full_sync.py - a busy primary gets its replica and keeps it: several loaders, the stream
that the replica stores meanwhile, deaths and damage on the way, and repl-backpressure."""
import contextlib
import os
import pathlib
import re
import select
import signal
import socket
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import counts  # noqa: E402
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402

MB = 1 << 20
KEYS = 20000
COPY = "kvstash-leader.rdb"  # LOADING_COPY_NAME
LIMIT = {"client-output-buffer-limit": "replica 4mb 0 0"}


def number(server, field):
    return int(server.info("replication")[field])


def write(primary, megabytes):
    """The digest depends on the order of all these writes."""
    for _ in range(megabytes):
        with primary.connect() as c:
            c.pipeline([("SET", "large", bytes(MB)), ("RPUSH", "order", time.monotonic_ns())])


def loaders(server):
    found = []
    for pid in harness.children_of(server.process.pid):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if pathlib.Path("/proc/%d/comm" % pid).read_text().startswith("kv-loader"):
                found.append(pid)
    return found


def has_loaders(primary):
    """Did its start use more than one?"""
    return " by 1 processes" not in primary.read_log()


@contextlib.contextmanager
def loading(primary, replica):
    """The replica loads for as long as the block runs. That one full sync must be enough."""
    replica.earlier, before = len(replica.read_log()), pair.full_copies(primary)
    with harness.settings({"key-load-delay": 100000}, replica):
        assert replica.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
        harness.wait_for("the load", lambda: replica.info().get("master_sync_phase") == "load")
        yield
    pair.wait_for_all(replica, primary)
    assert replica.command("DEBUG", "DIGEST") == primary.command("DEBUG", "DIGEST")
    assert replica.command("FCALL_RO", "seven", 0) == 7
    harness.wait_for("the index", lambda: replica.command("FT.SEARCH", "i", "word")[0] == 100)
    assert pair.full_copies(primary) == before + 1
    assert number(replica, "replica_full_sync_buffer_size") == 0
    harness.wait_for("the loaders' end", lambda: not loaders(replica))
    replica.check_region()
    assert replica.command("REPLICAOF", "NO", "ONE") == "OK"


def await_stored(replica, megabytes):
    harness.wait_for("the replica stores the stream",
                     lambda: number(replica, "replica_full_sync_buffer_size") >= megabytes * MB)


def stores_more_than_the_primary_may_keep(primary, replica):
    with harness.settings(LIMIT, primary), loading(primary, replica):
        for megabytes in range(2, 34, 2):
            write(primary, 2)
            await_stored(replica, megabytes)
        assert float(replica.info()["master_sync_phase_perc"]) < 100
    replica.expect_logged("processes loaded %d keys" % (KEYS + 100))
    processes = int(re.search(r"(\d+) processes loaded", replica.read_log())[1])
    assert (processes > 1) == has_loaders(primary)


def primary_keeps_what_exceeds_the_buffer(primary, replica):
    with harness.settings({"replica-full-sync-buffer-limit": MB}, replica):
        with loading(primary, replica):
            write(primary, 12)
            replica.expect_logged("raise replica-full-sync-buffer-limit")
            assert number(replica, "replica_full_sync_buffer_size") == MB


def link_breaks_during_the_load(primary, replica):
    with loading(primary, replica):
        write(primary, 4)
        await_stored(replica, 4)
        assert primary.command("CLIENT", "KILL", "TYPE", "replica") == 1


def processes_die(primary, replica):
    for name in "persister", "replicator":
        with loading(primary, replica):
            primary.command("INCR", "counter")
            os.kill(pair.pids(replica)[name], signal.SIGKILL)
    if not has_loaders(primary):
        print("skipped: a loader's death needs two cores")
        return
    with loading(primary, replica):
        pid = loaders(replica)[0]
        maps = pathlib.Path("/proc/%d/maps" % pid)
        harness.wait_for("the loader has begun", lambda: ".rdb" in maps.read_text())
        os.kill(pid, signal.SIGKILL)
    replica.expect_logged("starting again with one process")


def bad_snapshots_leave_the_old_data(primary, replica):
    good = pathlib.Path(primary.dir, "dump.rdb").read_bytes()
    digest, half = replica.command("DEBUG", "DIGEST"), len(good) // 2
    for sent, error in ((good[:half], "closed the connection"),
                        (good[:-1] + bytes([good[-1] ^ 1]), "checksum"),
                        (good[:half] + b"\xee" * 999 + good[half + 999:], "cannot be loaded")):
        replica.earlier = len(replica.read_log())
        with socket.create_server(("127.0.0.1", 0)) as listener:
            listener.settimeout(harness.WAIT_S)
            replica.command("REPLICAOF", *listener.getsockname())
            with listener.accept()[0] as link, link.makefile("rb") as lines:
                while (line := next(lines)) != b"PSYNC\r\n":
                    if line in (b"PING\r\n", b"REPLCONF\r\n", b"INFO\r\n"):
                        link.sendall(b"+OK\r\n")
                link.sendall(b"+FULLRESYNC %s 0\r\n$%d\r\n%s" % (b"a" * 40, len(good), sent))
                link.shutdown(socket.SHUT_WR)
                replica.expect_logged(error)
            assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
        assert replica.command("DEBUG", "DIGEST") == digest


def bad_snapshots_leave_an_empty_replica_empty(primary, _):
    with harness.Kvstash() as replica:
        bad_snapshots_leave_the_old_data(primary, replica)
        pair.follow(replica, primary)
        assert replica.command("DEBUG", "DIGEST") == primary.command("DEBUG", "DIGEST")


def only_data_are_worth_a_check():
    """The check reads the snapshot once more. The file is too small for several loaders."""
    library = "#!lua name=own\nredis.register_function('f', function() end)"
    with harness.Kvstash() as primary:
        assert primary.command("DEBUG", "POPULATE", 100) == "OK"
        for request, reads in ((("PING",), 1), (("SET", "own", 1), 2),
                               (("FUNCTION", "LOAD", library), 2)):
            with harness.Kvstash() as replica:
                replica.command(*request)
                with counts.files_read(replica.dir) as names:
                    pair.follow(replica, primary)
                assert names.count(COPY) == reads, (request, names)


def read_stream(link, size, pause_s=0.0):
    while size > 0:
        piece = link.sock.recv(min(size, 1 << 16))
        assert piece, "the primary has dropped its replica"
        size -= len(piece)
        time.sleep(pause_s)


def writes_during_the_transfer_do_not_count(primary, _):
    """The snapshot is larger than the sockets' buffers, so the transfer waits for this test."""
    primary.command("SET", "ballast", bytes(16 * MB))
    with harness.settings(LIMIT, primary), primary.connect() as link:
        link.send("PSYNC", "?", -1)
        harness.wait_for("the transfer", lambda: "send_bulk" in primary.info().get("slave0", ""))
        write(primary, 24)
        while "online" not in primary.info()["slave0"]:
            read_stream(link, MB)
        time.sleep(0.3)
        read_stream(link, 16 * MB)  # the loop may have read some of the 24
        assert number(primary, "connected_slaves") == 1
    primary.command("DEL", "ballast")


def stalled_transfers_keep_no_stream(primary, _):
    """A replica is dropped. A tool that wants only the snapshot may take its time."""
    primary.command("SET", "ballast", bytes(16 * MB))
    with harness.settings(LIMIT, primary), primary.connect() as tool, primary.connect() as link:
        assert tool.command("REPLCONF", "rdb-only", 1) == "OK"
        for c in tool, link:
            c.send("SYNC")
        harness.wait_for("the transfers", lambda: str(primary.info()).count("send_bulk") == 2)
        write(primary, 8)
        with harness.settings({"repl-timeout": 1}, primary):
            primary.expect_logged("has read nothing of its full sync")
            harness.wait_for("a short stream",
                             lambda: number(primary, "repl_backlog_histlen") < 6 * MB)
        read_stream(tool, 16 * MB)
    primary.command("DEL", "ballast")


def backpressure_holds_publishers(primary, _):
    """Otherwise the lag would grow without a limit, and writers would wait all that time."""
    message = "PUBLISH", "channel", bytes(MB // 4)
    with harness.settings({**LIMIT, "repl-backpressure": "yes"}, primary):
        for requests in [message], [("MULTI",), message, ("EXEC",)]:
            with primary.connect() as link:
                link.send("PSYNC", "?", -1)
                read_stream(link, 2 * MB)
                until_ms = number(primary, "repl_backpressure_ms") + 300
                with harness.Beside(primary, lambda c, _, r=requests: c.pipeline(r)):
                    while number(primary, "repl_backpressure_ms") < until_ms:
                        read_stream(link, MB // 4, 0.01)
                    with primary.connect() as writer:
                        writer.send("INCR", "counter")
                        while not select.select([writer.sock], [], [], 0)[0]:
                            read_stream(link, MB // 4, 0.01)
                    assert number(primary, "connected_slaves") == 1


def backpressure(primary, _):
    with harness.settings({**LIMIT, "repl-backpressure": "yes"}, primary):
        with primary.connect() as link:
            link.send("PSYNC", "?", -1)
            read_stream(link, 2 * MB)
            with harness.Beside(primary, lambda c, _: c.command("SET", "large", bytes(MB // 4))):
                while number(primary, "repl_backpressure_ms") < 1000:
                    read_stream(link, MB // 4, 0.01)
                    assert primary.command("EXISTS", "order") == 1
                assert number(primary, "connected_slaves") == 1
            waited_ms = number(primary, "repl_backpressure_ms")
            write(primary, 24)  # the replica reads no more
            primary.expect_logged("reads too slowly")
            primary.expect_logged("The setting repl-backpressure")
            assert number(primary, "repl_backpressure_ms") - waited_ms < 3000


def late_housekeeper_costs_no_stream():
    with harness.Kvstash("--repl-backlog-size", "100mb") as primary, primary.connect() as link:
        link.send("PSYNC", "?", -1)
        harness.wait_for("the stream", lambda: "online" in primary.info().get("slave0", ""))
        first = number(primary, "repl_backlog_first_byte_offset")
        housekeeper = pair.pids(primary)["housekeeper"]
        with primary.connect() as c:
            harness.suspend(housekeeper)
            resume = threading.Timer(1, os.kill, (housekeeper, signal.SIGCONT))
            resume.start()
            for _ in range(200):  # more than the memory that is committed ahead
                c.pipeline([("PUBLISH", "channel", bytes(400))] * 200)
            resume.join()
        assert number(primary, "repl_backlog_first_byte_offset") == first


def main():
    harness.case(late_housekeeper_costs_no_stream)
    harness.case(only_data_are_worth_a_check)
    with harness.Kvstash("--rdbcompression", "no") as primary, \
            harness.Kvstash("--shards", 512) as replica:
        with primary.connect() as c:
            c.command("DEBUG", "POPULATE", KEYS, "key", 100)
            c.command("FUNCTION", "LOAD", "#!lua name=library\nredis.register_function{"
                      "function_name='seven', callback=function() return 7 end, "
                      "flags={'no-writes'}}")
            c.command("FT.CREATE", "i", "PREFIX", 1, "doc:", "SCHEMA", "text", "TEXT")
            c.pipeline([("HSET", "doc:%d" % i, "text", "word") for i in range(100)] + [("SAVE",)])
        primary.stop()
        primary.start()
        for case in (stores_more_than_the_primary_may_keep, primary_keeps_what_exceeds_the_buffer,
                     link_breaks_during_the_load, processes_die, bad_snapshots_leave_the_old_data,
                     bad_snapshots_leave_an_empty_replica_empty,
                     writes_during_the_transfer_do_not_count, stalled_transfers_keep_no_stream,
                     backpressure, backpressure_holds_publishers):
            harness.case(case, primary, replica)


harness.run(main)
