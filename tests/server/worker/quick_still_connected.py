#!/usr/bin/python3
"""Clients that need more than their record to outlive a worker's death or an upgrade: they wait in
XREAD with $, have a large reply left to read, or copy a large value."""
import os
import random
import signal
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import successor  # noqa: E402
import tls_parts  # noqa: E402
import workers  # noqa: E402

MB = 1 << 20
LARGE = random.Random(1).randbytes(20 * MB)


def kill(server):
    """All workers, offload workers too."""
    pids = workers.all_of(server)
    for pid in pids:
        os.kill(pid, signal.SIGKILL)
    harness.wait_for("their deaths", lambda: all(map(harness.is_gone, pids)))


def upgrade(server):
    since = len(server.read_log())
    server.process.send_signal(signal.SIGUSR2)
    server.expect_logged(successor.TOOK_OVER, since)


def wait_until_blocked(server):
    harness.wait_for("it waits", lambda: server.info("clients")["blocked_clients"] == "1")


def xread_waits_on(server):
    server.command("XADD", "old", "1-1", "f", "v")
    for number, end in enumerate((kill, upgrade), 2):
        with server.connect() as c:
            c.send("XREAD", "BLOCK", 0, "STREAMS", "none", "empty", "old", "$", "+", "$")
            c.send("PING")
            for _ in range(2):
                wait_until_blocked(server)
                end(server)
            entry = server.command("XADD", "old", number, "f", "v")
            assert c.read() == [[b"old", [[entry, [b"f", b"v"]]]]] and c.read() == "PONG"


def xread_misses_nothing(server):
    """The entry comes when the client's worker will never run again."""
    for number, last in enumerate("$+", 1):
        c, writer = server.connect_all()
        c.send("XREAD", "BLOCK", 0, "STREAMS", "new" + last, last)
        wait_until_blocked(server)
        pid = workers.of(writer, 0)[0]
        harness.stop_at_rest(pid)
        entry = writer.command("XADD", "new" + last, number, "f", "v")
        os.kill(pid, signal.SIGKILL)
        assert c.read() == [[b"new" + last.encode(), [[entry, [b"f", b"v"]]]]]
        c.close()
        writer.close()


def shared_bytes(server):
    """The memory of the connection table's file."""
    folder = "/proc/%d/fd" % server.process.pid
    for name in os.listdir(folder):
        try:
            if "kvstash-connections" in os.readlink(os.path.join(folder, name)):
                return os.stat(os.path.join(folder, name)).st_blocks * 512
        except FileNotFoundError:  # a client's socket
            pass
    raise AssertionError("the master has no connection table")


def large_replies_go_on(server, connect):
    """GETDEL cannot run again. The client reads a little between the deaths."""
    for ends in (kill, kill), (upgrade, kill):
        server.command("SET", "large", LARGE)
        before = shared_bytes(server)
        with connect() as c:
            c.send_raw(harness.encode("GETDEL", "large") + harness.encode("EXISTS", "large"))
            harness.wait_for("the copy", lambda: shared_bytes(server) > before + 10 * MB)
            for pid in workers.all_of(server):  # the step that copies has ended
                harness.stop_at_rest(pid)
                os.kill(pid, signal.SIGCONT)
            for end in ends:
                end(server)
                have = len(c.have)
                while len(c.have) < have + MB:
                    c._more()
            assert c.read() == LARGE and c.read() == 0
            harness.wait_for("the copy is freed", lambda: shared_bytes(server) < before + 8 * MB)


def copy_of_a_leaver_is_freed(server):
    server.command("SET", "large", LARGE)
    before = shared_bytes(server)
    with server.connect() as c:
        c.send("GET", "large")
        harness.wait_for("the copy", lambda: shared_bytes(server) > before + 10 * MB)
    harness.wait_for("the copy is freed", lambda: shared_bytes(server) < before + 8 * MB)


def copies_run_once(server):
    """Workers die while a value of few, large fields is copied, and later."""
    fill = "for i = 1, 3000 do redis.call('HSET', KEYS[1], i, string.rep('x', 6000)) end"
    server.command("EVAL", fill, 1, "hash")
    digest = server.command("DEBUG", "DIGEST-VALUE", "hash")
    with server.connect() as c:
        for command, reply in [
            ("COPY hash a", 1),
            ("RENAME a b", "OK"),
            ("RENAMENX b c", 1),
            ("COPY c c DB 1", 1),
            ("MOVE c 2", 1),
        ]:
            before = server.busy_s()
            c.send(*command.split())
            harness.wait_for("it runs", lambda: server.busy_s() > before or workers.has_answer(c))
            kill(server)
            assert c.read() == reply, command
        for db in 1, 2:
            assert c.pipeline([("SELECT", db), ("DEBUG", "DIGEST-VALUE", "c")])[1] == digest


def main():
    with tempfile.TemporaryDirectory() as folder:
        ca, port = tls_parts.Authority(os.path.join(folder, "ca")), harness.free_port()
        ca.issue("server")
        options = "--redis-version", "7.4.7", "--tls-auth-clients", "no", *ca.options(port)
        with harness.Kvstash(*options) as server:
            if "does not let processes share" in server.read_log():
                raise harness.Skip("here connections end with their worker: the log says why")
            harness.case(xread_waits_on, server)
            harness.case(xread_misses_nothing, server)
            for connect in server.connect, lambda: tls_parts.Connection(port, ca.context()):
                harness.case(large_replies_go_on, server, connect)
            harness.case(copy_of_a_leaver_is_freed, server)
            harness.case(copies_run_once, server)


harness.run(main)
