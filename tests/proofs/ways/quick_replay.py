#!/usr/bin/python3
"""Loader and replica take the same forms of commands, and both tell of one that fails.

    tests/proofs/ways/quick_replay.py

The forms are those that Redis 7.0 to 8.8 and released versions write, and that no client may send.
quick_ways --primary finds more of them, given such a server.
"""
import contextlib
import glob
import os
import shlex
import shutil
import socket
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import aof_server  # noqa: E402
import contents  # noqa: E402
import exporting  # noqa: E402

EMPTY_RDB = b"REDIS0010\xff" + bytes(8)
LATE = "99999999999999"  # an id of this time is not too old for IDMP
# Commands as a log has them, a question, and its answer.
FORMS = [
    (["XADD a 1-1 f v", "XADD a MAXLEN = 1 LIMIT 100 2-1 f v"], "XLEN a", 1),
    (["XADD b 1-1 f v", "XADD b 2-1 f v", "XTRIM b MINID = 3-0 LIMIT 1"], "XLEN b", 0),
    (["XADD c IDMP p 1 %s-0 f v" % LATE, "XADD c IDMP p 1 * f v",
      "XADD c IDMPAUTO p %s-1 f w" % LATE, "XADD c IDMPAUTO q * f w"], "XLEN c", 2),
    (["SET d v IFDNE abc", "SET d w IFDNE zzzzzzzzzzzzzzzz"], "GET d", b"w"),
    (["JSON.SET e $ [1,[2]]", "JSON.ARRPOP e FORMAT EXPAND $"], "JSON.GET e", b"[1]"),
    (["BF.RESERVE f 0.01 1 NONSCALING", "MULTI", "BF.MADD f a b c", "BF.ADD g a", "EXEC"],
     "EXISTS f g", 2),
    (["CMS.INITBYDIM h 8 2", "CMS.INCRBY h a 4294967295 a 1 b 7"], "CMS.QUERY h b", [7]),
    (["TOPK.RESERVE i 2", "TOPK.INCRBY i a 1 b x"], "TOPK.LIST i", [b"a"]),
    (["VADD j VALUES 2 1 0 a M 300", "VADD j VALUES 2 inf 0 b CAS M 300"], "VCARD j", 2),
    (["XADD k 1-1 f v", "XGROUP CREATE k g 0", "XCLAIM k g ann 0 1-1 FORCE", "XDEL k 1-1",
      "XNACK k g FAIL IDS 1 1-1"], "XPENDING k g - + 1 ann", []),
    (["EVAL \"redis.call('SET',KEYS[1],1)\" 1 l"], "GET l", b"1"),
]


def encoded(lines):
    return b"".join(harness.encode(*shlex.split(line)) for line in lines)


class Primary:
    """Gives each replica an empty full copy, and then these bytes. `asked` has the time and the
    request of each PSYNC."""

    def __init__(self, stream):
        self.stream, self.asked = stream, []
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            link, _ = self.listener.accept()
            with contextlib.suppress(OSError), link:
                self.serve(link)

    def serve(self, link):
        while b"PSYNC" not in (said := link.recv(4096)):
            if not said:
                return
            link.sendall(b"+OK\r\n" * sum(map(said.count, (b"PING", b"REPLCONF", b"INFO"))))
        self.asked.append((time.monotonic(), said))
        link.sendall(b"+FULLRESYNC %s 0\r\n$%d\r\n%s" % (b"a" * 40, len(EMPTY_RDB), EMPTY_RDB))
        link.sendall(self.stream)
        while link.recv(4096):
            pass


def with_log(server, log):
    """The server, which has not started, gets this append-only file."""
    folder = os.path.join(server.dir, "appendonlydir")
    os.mkdir(folder)
    with open(os.path.join(folder, "appendonly.aof.manifest"), "w", encoding="ascii") as f:
        f.write("file appendonly.aof.1.incr.aof seq 1 type i\n")
    with open(os.path.join(folder, "appendonly.aof.1.incr.aof"), "wb") as f:
        f.write(log)
    return server


def same_forms():
    log = encoded([line for lines, _, _ in FORMS for line in lines] + ["SET end 1"])
    with with_log(harness.Kvstash("--appendonly", "yes"), log) as loaded, \
            harness.Kvstash("--replicaof", "127.0.0.1", Primary(log).port) as replica:
        harness.wait_for("the stream's end", lambda: replica.command("GET", "end") == b"1" or
                         replica.info("replication")["replica_divergences"] != "0")
        assert replica.info("replication")["replica_divergences"] == "0"
        assert loaded.info("persistence")["aof_load_skipped_commands"] == "0"
        assert not glob.glob(loaded.dir + "/appendonlydir/*.kept-*")
        for _, question, answer in FORMS:
            for server in loaded, replica:
                assert server.command(*question.split()) == answer, question
        assert loaded.command("XADD", "c", "IDMP", "p", 1, "*", "f", "v") == (LATE + "-0").encode()
        for line in "XADD a MAXLEN = 1 LIMIT 100 * f v", "XADD z IDMP p 1 1-1 f v", \
                "SET d v IFDNE abc", "JSON.ARRPOP e FORMAT EXPAND $", "VADD z VALUES 1 inf a":
            assert isinstance(loaded.command(*line.split()), harness.Error), line


def failed_commands_are_counted_and_kept():
    failing = ["NO.SUCH k", "SET k", "MULTI", "FUNCTION NOSUCH", "EXEC"]
    failing += ["INCR text%d" % i for i in range(22)]
    large = "SET large " + "x" * (1 << 20)  # so that several processes load the file
    log = encoded(["SET text%d x" % i for i in range(25)] + failing + ["SET end 1"])
    log = harness.encode(*large.split()) + log
    allowed = exporting.Exporting("--appendonly", "yes", "--rdb-skip-unknown", "yes")
    with with_log(allowed, log) as server:
        assert server.command("GET", "end") == b"1"
        assert server.info("persistence")["aof_load_skipped_commands"] == "25"
        assert server.metrics()[0]["kvstash_aof_load_skipped_commands", ()] == 25
        assert "25 commands of the append-only file" in server.ask("/status")[2]
        server.expect_logged("25 commands failed and were skipped")
        server.expect_logged("'NO.SUCH' is a command that this version does not have")
        server.expect_logged("'SET' has a wrong number of arguments")
        first = server.dir + "/appendonlydir/appendonly.aof.1.incr.aof"
        server.stop()
        os.utime(first, (1e9, 1e9))  # its second name tells another time now
        server.options[-1] = "no"  # the server has served with this log, as earlier versions did
        server.start()
        assert server.info("persistence")["aof_load_skipped_commands"] == "25"
        server.command("BGREWRITEAOF")
        harness.wait_for("the old log is deleted", lambda: not os.path.exists(first))
        harness.wait_for("the new log", lambda: aof_server.rewritten(server))
        (kept,) = glob.glob(first + ".kept-*")
        server.expect_logged(os.path.basename(kept))
        with open(kept, "rb") as f:
            assert f.read().startswith(log)
        assert server.command("DEBUG", "LOADAOF") == "OK"
        assert server.info("persistence")["aof_load_skipped_commands"] == "0"


def active_times_of_a_large_stream():
    """A snapshot writes such a stream in parts, and redis-server steps over its AUX fields."""
    with harness.Kvstash("--redis-version", "7.4.7") as server, server.connect() as c:
        c.pipeline([["XADD", "s", "IDMP", "p", i, "*", "f", "v" * 100] for i in range(3000)])
        for group in "g", "h":
            c.command("XGROUP", "CREATE", "s", group, 0)
            c.pipeline([["XGROUP", "CREATECONSUMER", "s", group, i] for i in range(2000)])
            c.command("XREADGROUP", "GROUP", group, 7, "STREAMS", "s", ">")
        before = contents.read(server)
        assert before[0, b"s", b"groups", b"h", b"consumers", b"1999", b"active-time"] == -1
        assert c.command("DEBUG", "RELOAD") == "OK"
        assert contents.difference(before, contents.read(server)) is None
        redis = harness.Redis()
        shutil.copy(server.dir + "/dump.rdb", redis.dir)
        with redis:
            assert redis.command("RESTORE", "copy", 0, c.command("DUMP", "s")) == "OK"
            assert redis.command("XLEN", "s") == redis.command("XLEN", "copy") == 3000


def hash_with_long_names_and_values():
    """A snapshot writes a long value in pieces, behind a name that may lie in pieces too."""
    sizes = 1, 9000, 70000
    with harness.Kvstash() as server:
        for name in sizes:
            for value in sizes:
                server.command("HSET", "h", "%d:" % value + "n" * name, "v" * value)
        before = contents.read(server)
        assert server.command("DEBUG", "RELOAD") == "OK"
        assert contents.difference(before, contents.read(server)) is None


def diverged_replica_copies_anew():
    """Each kind of fault at a replica of its own, so that their pauses pass together."""
    streams = [encoded(["SET k x", "MULTI", "SET half 1", "INCR k", "EXEC"]),
               encoded(["SET k x", "NO.SUCH k"]), encoded(["SET k x"]) + b"*1\r\n:1\r\n"]
    with contextlib.ExitStack() as stack:
        primaries = [Primary(stream) for stream in streams]
        replicas = [stack.enter_context(exporting.Exporting("--replicaof", "127.0.0.1", p.port))
                    for p in primaries]
        for primary, replica in zip(primaries, replicas):
            harness.wait_for("four full copies", lambda p=primary: len(p.asked) >= 4)
            times, requests = zip(*primary.asked)
            assert set(requests) == {harness.encode("PSYNC", "?", -1)}
            for before, after, least_s in zip(times, times[1:], (1, 2, 4)):
                assert after - before >= least_s, times
            assert replica.command("MGET", "half") == [None]
            assert int(replica.info("replication")["replica_divergences"]) >= 3
            assert replica.metrics()[0]["kvstash_replica_divergences_total", ()] >= 3
            assert "could not run a command from its primary" in replica.ask("/status")[2]


def main():
    for case in (same_forms, failed_commands_are_counted_and_kept, active_times_of_a_large_stream,
                 hash_with_long_names_and_values, diverged_replica_copies_anew):
        harness.case(case)


harness.run(main)
