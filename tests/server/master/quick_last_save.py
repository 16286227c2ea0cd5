#!/usr/bin/python3
"""quick_last_save.py - a shutdown and a pause hold every way to write, and the last save has all
writes that were acknowledged."""
import concurrent.futures
import contextlib
import hashlib
import os
import signal
import socket
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import aof_server  # noqa: E402
import harness  # noqa: E402
import replica_pair  # noqa: E402
from workers import has_answer  # noqa: E402

INCR = "return redis.call('incr', KEYS[1])"
LIBRARY = """#!lua name=app
redis.register_function('count', function(KEYS) %s end)
redis.register_function{function_name='one', callback=function() return 1 end, flags={'no-writes'}}
""" % INCR
# The last request of each counts in the key of its name.
WRITES = {
    "command": [("INCR", "command")],
    "eval": [("EVAL", INCR, 1, "eval")],
    "evalsha": [("EVALSHA", hashlib.sha1(INCR.encode()).hexdigest(), 1, "evalsha")],
    "shebang": [("EVAL", "#!lua\n" + INCR, 1, "shebang")],
    "undeclared": [("EVAL", "return redis.call('incr', 'undeclared')", 0)],
    "offloaded": [("EVAL", "for i = 1, 2e7 do end " + INCR, 1, "offloaded")],
    "fcall": [("FCALL", "count", 1, "fcall")],
    "multi": [("MULTI",), ("INCR", "multi"), ("EXEC",)],
    "multi-eval": [("MULTI",), ("EVAL", INCR, 1, "multi-eval"), ("EXEC",)],
}
READS = [("EVAL_RO", "return 1", 0), ("EVAL", "#!lua flags=no-writes\nreturn 1", 0),
         ("FCALL", "one", 0)]


@contextlib.contextmanager
def last_save(server):
    """A save that cannot end, because the persister stands still. The shutdown is then aborted."""
    persister, since = aof_server.persister_pid(server), len(server.read_log())
    harness.stop_at_rest(persister)
    with server.connect() as c:
        try:
            c.send("SHUTDOWN", "SAVE")
            server.expect_logged("saving before", since=since)
            yield
            assert server.command("SHUTDOWN", "ABORT") == "OK"
            assert isinstance(c.read(), harness.Error)
        finally:
            os.kill(persister, signal.SIGCONT)


@contextlib.contextmanager
def pause(server):
    assert server.command("CLIENT", "PAUSE", 1000 * harness.WAIT_S, "WRITE") == "OK"
    yield
    assert server.command("CLIENT", "UNPAUSE") == "OK"


def let_timers_run(server):
    """The only worker has retried all that waits when this blocking read times out."""
    assert server.command("XREAD", "BLOCK", 300, "STREAMS", "nothing", "$") is None


def requests_wait(server, hold):
    server.command("DEL", *WRITES)
    clients = {name: server.connect() for name in WRITES}
    for name, c in clients.items():
        c.pipeline(WRITES[name][:-1])
    with hold(server):
        for name, c in clients.items():
            c.send(*WRITES[name][-1])
        let_timers_run(server)
        assert [server.command(*read) for read in READS] == [1] * len(READS)
        answered = [name for name, c in clients.items() if has_answer(c)]
        assert not answered and server.command("EXISTS", *WRITES) == 0, answered
    for c in clients.values():
        assert c.read() in (1, [1])
        c.close()


def blocked_client_claims_nothing(server, hold):
    read = "XREADGROUP", "GROUP", "g", "ann"
    with server.connect() as c:
        c.pipeline([("DEL", "s"), ("XADD", "s", 1, "f", "v"), ("XGROUP", "CREATE", "s", "g", 0),
                    (*read, "STREAMS", "s", ">")])
        c.send_raw(harness.encode(*read, "BLOCK", 0, "CLAIM", 200, "STREAMS", "s", ">"))
        harness.wait_for("it blocks", lambda: (
            server.info("clients")["blocked_clients"] == "1" or has_answer(c)))
        with hold(server):
            deliveries = server.command("XPENDING", "s", "g", "-", "+", 1)[0][3]
            let_timers_run(server)
            assert server.command("XPENDING", "s", "g", "-", "+", 1)[0][3] == deliveries
        assert c.read()[0][0] == b"s"


def migrate_deletes_nothing(server, hold):
    server.command("SET", "moves", 1)
    with socket.create_server(("127.0.0.1", 0)) as listener, server.connect() as c:
        listener.settimeout(harness.REPLY_S)
        c.send("MIGRATE", *listener.getsockname(), "moves", 0, 1000 * harness.WAIT_S)
        with listener.accept()[0] as target:
            assert target.recv(1000)
            with hold(server):
                target.sendall(b"+OK\r\n+OK\r\n")
                let_timers_run(server)
                assert not has_answer(c)
            assert c.read() == "OK" and server.command("EXISTS", "moves") == 0


def acknowledged_writes_are_saved(server):
    def write(name):
        with server.connect() as c, contextlib.suppress(EOFError, ConnectionError):
            while True:
                reply = c.pipeline(WRITES[name])[-1]
                counts[name] = int(reply[0] if isinstance(reply, list) else reply)

    counts = {}
    server.command("DEBUG", "POPULATE", 20000)
    with concurrent.futures.ThreadPoolExecutor(len(WRITES)) as pool:
        writers = pool.map(write, WRITES)
        try:
            harness.wait_for("all write", lambda: len(counts) == len(WRITES))
        finally:
            server.process.terminate()
        assert server.wait_end() == 0
        list(writers)
    server.start()
    for name, count in counts.items():
        assert int(server.command("GET", name)) in (count, count + 1), name


def replica_applies_nothing(server):
    with harness.Kvstash("--repl-diskless-sync-delay", 0, workers=1) as primary:
        replica_pair.follow(server, primary)
        with last_save(server), primary.connect() as c:
            assert c.pipeline([("SET", "late", 1), ("WAIT", 1, 300)]) == ["OK", 0]
        harness.wait_for("the write", lambda: server.command("GET", "late") == b"1")


def main():
    server = harness.Kvstash(workers=1, saves=True)
    server.announced = None
    with server:
        server.command("FUNCTION", "LOAD", LIBRARY)
        server.command("SCRIPT", "LOAD", INCR)
        for hold in last_save, pause:
            for case in requests_wait, blocked_client_claims_nothing, migrate_deletes_nothing:
                harness.case(case, server, hold)
        harness.case(acknowledged_writes_are_saved, server)
        harness.case(replica_applies_nothing, server)


harness.run(main)
