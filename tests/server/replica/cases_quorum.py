"""cases_quorum.py - with write-quorum a reply leaves only when enough servers have what it tells:
not without replicas, not while they stand still, and not at a primary that has become a replica
meanwhile. With CLIENT WRITE-QUORUM one connection chooses that for itself."""
import os
import select
import signal
import time

import harness
import workers
from replica_group import SHORT_S, freeze, is_held

QUORUM = {"write-quorum": 2}


def follow(replica, primary):
    replica.command("REPLICAOF", "127.0.0.1", primary.port)
    harness.wait_for("the link", lambda: replica.info("replication")["master_link_status"] == "up")


def who_waits(s):
    """Who waits for data gets it when a replica has it, too."""
    a, b = s.begin_anew().ours, s.second
    follow(b, a)
    with harness.settings(QUORUM, a):
        with a.connect(greets=False, timeout=SHORT_S) as taker, a.connect() as giver:
            taker.send("BLPOP", "queue", 0)
            harness.wait_for("it waits", lambda: a.info("clients")["blocked_clients"] == "1")
            freeze(b, signal.SIGSTOP)
            giver.send("LPUSH", "queue", "job")
            try:
                raise AssertionError("it was given %r" % taker.read())
            except TimeoutError:
                freeze(b, signal.SIGCONT)
            taker.sock.settimeout(harness.REPLY_S)
            assert taker.read() == [b"queue", b"job"] and giver.read() == 1


def one_chooses(s):
    """The others are answered at once."""
    a, b = s.begin_anew().ours, s.second
    with a.connect() as chooses, a.connect() as other:
        took = []
        assert chooses.pipeline([("CLIENT", "WRITE-QUORUM", 2), ("PING",)]) == ["OK", "PONG"]
        follow(b, a)
        for i in range(20):
            begin = time.monotonic()
            assert chooses.command("SET", "a", i) == "OK" and b.command("GET", "a") == b"%d" % i
            took.append(time.monotonic() - begin)
        # one that is not asked tells once a second what it has, so all but the first would wait
        harness.assert_within(SHORT_S, min(took[1:]), "the quickest confirmed write")
        freeze(b, signal.SIGSTOP)
        assert other.command("SET", "a", "seen") == "OK"
        assert chooses.command("PING") == "PONG"
        chooses.sock.settimeout(SHORT_S)
        try:
            raise AssertionError("it was told %r" % chooses.command("GET", "a"))
        except TimeoutError:
            freeze(b, signal.SIGCONT)
        chooses.sock.settimeout(harness.REPLY_S)
        assert chooses.read() == b"seen"
        freeze(b, signal.SIGSTOP)
        for ends in ("CLIENT", "WRITE-QUORUM", 0), ("RESET",):
            with a.connect(greets=False, timeout=SHORT_S) as once:
                try:
                    once.pipeline([("CLIENT", "WRITE-QUORUM", 2), ("SET", "a", "seen"), ends])
                    raise AssertionError("it was told at once, before %r" % (ends,))
                except TimeoutError:
                    pass
        freeze(b, signal.SIGCONT)
        assert chooses.command("CLIENT", "WRITE-QUORUM", 0) == "OK"
        freeze(b, signal.SIGSTOP)
        assert chooses.command("SET", "a", "alone") == "OK"
        for wrong in (-1, 66, "x"):
            text = chooses.command("CLIENT", "WRITE-QUORUM", wrong).text
            assert text.startswith("ERR CLIENT WRITE-QUORUM takes the number of servers"), text
        chooses.command("CLIENT", "WRITE-QUORUM", 3)
        assert chooses.command("RESET") == "RESET" and chooses.command("GET", "a") == b"alone"
        freeze(b, signal.SIGCONT)


def an_opt_out_covers_only_its_own_commands(s):
    opt_out, opt_in = (("CLIENT", "WRITE-QUORUM", n) for n in (1, 0))
    a, write = s.begin_anew().ours, ("SET", "k", 1)
    with harness.settings(QUORUM, a):
        with a.connect() as c:
            assert c.pipeline([opt_out, write, opt_in]) == ["OK"] * 3
        for requests in ([write, opt_out], [opt_out, write, opt_in, write],
                         [opt_out, write, ("RESET",), write, opt_out, write]):
            with a.connect(greets=False, timeout=SHORT_S) as c:
                try:
                    c.pipeline(requests)
                    raise AssertionError("no replica has confirmed %r" % requests)
                except TimeoutError:
                    pass


def a_workers_death_extends_no_opt_out(_):
    opt_out = "CLIENT", "WRITE-QUORUM", 1
    with harness.Kvstash("--write-quorum", "2", workers=1) as server:
        with server.connect() as c, server.connect() as observer:
            observer.command(*opt_out)
            c.send_raw(harness.encode("SET", "k", "v") + harness.encode(*opt_out))
            harness.wait_for("the write", lambda: observer.command("GET", "k") == b"v")
            pid = workers.pid_by_name(server, 0)
            os.kill(pid, signal.SIGKILL)
            harness.wait_for("its end", lambda: harness.is_gone(pid))
            assert server.command("PING") == "PONG"
            assert not select.select([c.sock], [], [], SHORT_S)[0], "no replica has confirmed it"
            assert server.command("CONFIG", "SET", "write-quorum", 1) == "OK"
            assert [c.read(), c.read()] == ["OK", "OK"]


def held_until_another_has_it(s):
    a, b = s.ours, s.second
    with harness.settings(QUORUM, a, b):
        assert is_held(a, "SET", "alone", "1"), "nobody else has it"
        assert a.command("PING") == "PONG"
        follow(b, a)
        assert a.command("SET", "old", "1") == "OK" and a.command("GET", "old") == b"1"
        freeze(b, signal.SIGSTOP)
        writer, reader = a.connect(), a.connect()
        writer.send("SET", "new", "1")
        harness.wait_for(
            "a reader who is not told what may be lost", lambda: is_held(a, "GET", "new")
        )
        reader.send("GET", "new")
        freeze(b, signal.SIGCONT)
        assert writer.read() == "OK" and reader.read() == b"1"
        freeze(b, signal.SIGSTOP)
        writer.send("SET", "late", "1")
        harness.wait_for("another one", lambda: is_held(a, "GET", "late"))
        a.command("REPLICAOF", "127.0.0.1", b.port)
        try:
            raise AssertionError("a server that leads no more has answered %r" % writer.read())
        except (EOFError, ConnectionError):
            pass  # a client that waits in silence is a failure: TimeoutError
        freeze(b, signal.SIGCONT)
        b.command("REPLICAOF", "NO", "ONE")
        harness.wait_for("the link", lambda: a.info("replication")["master_link_status"] == "up")
        assert b.command("GET", "new") == b"1" and b.command("SET", "again", "1") == "OK"
        reader.close()


def a_replica_that_is_always_behind_confirms(_):
    """Meanwhile another client writes more groups than the stream remembers offsets for."""

    def offset(c):
        return int(c.command("INFO", "replication").split(b"master_repl_offset:")[1].split()[0])

    with harness.Kvstash("--repl-diskless-sync-delay", "0", workers=1) as server:
        with server.connect() as replica, server.connect() as waits, server.connect() as other:
            replica.send("PSYNC", "?", -1)
            harness.wait_for("the copy", lambda: "online" in server.info().get("slave0", ""))
            assert waits.command("CLIENT", "WRITE-QUORUM", 2) == "OK"
            waits.send("SET", "k", "v")
            harness.wait_for("the write", lambda: other.command("GET", "k") == b"v")
            offsets = []
            for n in range(700):
                other.command("SET", "n", n)
                offsets.append(offset(other))
            assert not select.select([waits.sock], [], [], 0)[0]
            replica.send("REPLCONF", "ACK", offsets[50])
            assert waits.read() == "OK"


CASES = (held_until_another_has_it, who_waits, one_chooses, an_opt_out_covers_only_its_own_commands,
         a_workers_death_extends_no_opt_out, a_replica_that_is_always_behind_confirms)
