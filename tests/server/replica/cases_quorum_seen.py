"""cases_quorum_seen.py - with write-quorum nobody is told of a change that only the primary has, by
whatever command he looks at it."""
import contextlib
import os
import signal
import time

import harness
from cluster_nodes import process_of
from replica_group import follow, freeze, is_held
from workers import connect_to, of

QUORUM = {"write-quorum": 2}


@contextlib.contextmanager
def alone(primary, replica, *change):
    """Within it the primary has made a change that the replica does not get."""
    with primary.connect() as c:
        freeze(replica, signal.SIGSTOP)
        c.send(*change)
        harness.wait_for("the change", lambda: is_held(primary, "DBSIZE"))
        yield
        freeze(replica, signal.SIGCONT)
        c.read()


def sort(a, b):
    """It reads keys that its arguments do not name."""
    lists = ["list%d" % i for i in range(9)]
    for name in lists:
        a.command("RPUSH", name, 1)
    with alone(a, b, "SET", "weight_1", "new"):
        other = next(name for name in lists if not is_held(a, "LLEN", name))
        assert is_held(a, "SORT", other, "BY", "nosort", "GET", "weight_*")
        assert is_held(a, "SORT_RO", other, "BY", "weight_*", "ALPHA")


def functions(a, b):
    """They are data, too, but no keys."""
    code = "#!lua name=%s\nredis.register_function('%s', function() return 1 end)"
    with alone(a, b, "FUNCTION", "LOAD", code % ("new", "new")):
        assert is_held(a, "FUNCTION", "LIST") and is_held(a, "FUNCTION", "DUMP")


def wait(a, b):
    """It says how many servers have something, not what."""
    with alone(a, b, "SET", "key", "new"):
        assert a.command("WAIT", 2, 1) == 1


def given_late(a, b):
    """A worker that was busy finds an entry for a client that waits, and that another server leads,
    which does not have it."""
    clients = connect_to(a, 0), connect_to(a, 0), connect_to(a, 1), connect_to(a, 1)
    reader, busy, writer, admin = clients
    with contextlib.ExitStack() as closed:
        for c in clients:
            closed.enter_context(c)
        reader.send("XREAD", "BLOCK", 0, "STREAMS", "stream", "$")
        harness.wait_for("it waits", lambda: a.info("clients")["blocked_clients"] == "1")
        # more than it runs without a look at the role
        busy.send_raw(harness.encode("DEBUG", "SLEEP", 1) + 100 * harness.encode("PING"))
        time.sleep(0.2)
        pid = of(admin, 0)[0]
        harness.suspend(pid)
        freeze(b, signal.SIGSTOP)
        writer.send("XADD", "stream", "*", "field", "new")
        harness.wait_for("it", lambda: b"cmdstat_xadd" in admin.command("INFO", "commandstats"))
        assert admin.command("REPLICAOF", "127.0.0.1", b.port) == "OK"
        os.kill(pid, signal.SIGCONT)
        try:
            raise AssertionError("it was given %r" % reader.read())
        except (EOFError, ConnectionError):
            freeze(b, signal.SIGCONT)


def lead_again(a, b):
    assert a.command("REPLICAOF", "NO", "ONE") == "OK"
    follow(a, b)


def administer(a, b):
    """As redis-sentinel does, which is to know that it has worked."""
    with a.connect() as c:
        order = ("REPLICAOF", "127.0.0.1", b.port)
        assert c.pipeline([("MULTI",), order, ("EXEC",)]) == ["OK", "QUEUED", ["OK"]]


def flush(a, b):
    """FLUSHALL has emptied the primary, and waits for the save that it makes then."""
    assert a.command("CONFIG", "SET", "save", "3600 1") == "OK" == a.command("SET", "key", "old")
    persister = process_of(a, "kvstash persister")
    with a.connect() as c, a.connect() as admin:
        freeze(b, signal.SIGSTOP)
        harness.suspend(persister)
        c.send("FLUSHALL")
        harness.wait_for("the change", lambda: is_held(a, "DBSIZE"))
        admin.send("REPLICAOF", "127.0.0.1", b.port)
        with contextlib.suppress(ProcessLookupError):  # a slow machine: another has its place
            os.kill(persister, signal.SIGCONT)
        assert admin.read() == "OK"
        try:
            raise AssertionError("it was told %r" % c.read())
        except (EOFError, ConnectionError):
            freeze(b, signal.SIGCONT)


def promote(primary, port, replica):
    assert primary.command("REPLICAOF", "NO", "ONE") == "OK"
    assert replica.command("REPLICAOF", "127.0.0.1", port) == "OK"
    harness.wait_for(
        "a server follows %d" % port,
        lambda: b"master_link_status:up" in replica.command("INFO", "replication"),
    )


def lead_twice(a, b, began_as_replica):
    """The primary loses a write, because it follows another server for a while. The worker that has
    the reply sees it lead before and after that. Its turn may have begun before the promotion."""
    with connect_to(a, 0) as c, connect_to(a, 1) as admin:
        worker, _ = of(admin, 0)
        if began_as_replica:
            promote(b, b.port, admin)
            assert c.command("PING") == "PONG"
            # more than it runs without a look at the role
            commands = [("DEBUG", "SLEEP", 1), *100 * [("PING",)], ("SET", "lost", 1)]
            c.send_raw(b"".join(harness.encode(*command) for command in commands))
            time.sleep(0.2)
            harness.suspend(worker)
            promote(admin, a.port, b)
        replicator = process_of(b, "kvstash replicator")
        harness.suspend(replicator)
        if began_as_replica:
            assert admin.command("CONFIG", "RESETSTAT") == "OK"
            os.kill(worker, signal.SIGCONT)
            harness.wait_for("SET", lambda: b"cmdstat_set" in admin.command("INFO", "commandstats"))
        else:
            c.send("SET", "lost", 1)
        harness.wait_for("the change", lambda: is_held(a, "GET", "lost"))
        harness.suspend(worker)
        os.kill(replicator, signal.SIGKILL)  # with what has come to its socket
        promote(b, b.port, admin)
        promote(admin, a.port, b)
        os.kill(worker, signal.SIGCONT)
        with contextlib.suppress(EOFError, ConnectionError):
            if began_as_replica:
                assert [c.read() for _ in range(101)] == ["OK"] + 100 * ["PONG"]
            raise AssertionError("it was told %r" % c.read())
        assert a.command("GET", "lost") is None


def by_whatever_command(s):
    a, b = s.ours, s.second
    with harness.settings({**QUORUM, "save": ""}, a, b):
        follow(a, b)
        sort(a, b)
        functions(a, b)
        wait(a, b)
        given_late(a, b)
        lead_again(a, b)
        administer(a, b)
        lead_again(a, b)
        flush(a, b)
        lead_again(a, b)
        lead_twice(a, b, began_as_replica=False)
        lead_twice(a, b, began_as_replica=True)


CASES = (by_whatever_command,)
