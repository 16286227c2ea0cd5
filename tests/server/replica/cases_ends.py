"""cases_ends.py - a primary ends. SHUTDOWN waits for a replica that lags: INFO says for how long at
most, it can be given up, and the replica has everything at the end. shutdown-timeout is the limit.
A replica that waits so is not to lead.
Or it is killed: its replica has all that its clients were told."""
import os
import signal
import threading

import harness
import replica_pair as pair

PRIMARIES, WRITERS = 4, 8


def left_ms(server):
    """As INFO tells it; None: the server does not wait."""
    text = server.info("server").get("shutdown_in_milliseconds")
    return None if text is None else int(text)


def follow(replica, primary):
    replica.command("REPLICAOF", "127.0.0.1", primary.port)
    harness.wait_for(
        "a follower", lambda: "state=online" in primary.info("replication").get("slave0", "")
    )


def lag(replica, primary, key):
    """It is stopped, and lacks a write."""
    os.kill(replica.process.pid, signal.SIGSTOP)
    assert primary.command("SET", key, 1) == "OK"


def begin_end(primary):
    c = primary.connect()
    c.send("SHUTDOWN")
    harness.wait_for("the end to wait", lambda: left_ms(primary) is not None)
    return c


def waits(s):
    replica = s.redis
    with harness.Kvstash("--shutdown-timeout", 60) as primary:
        follow(replica, primary)
        lag(replica, primary, "first")
        c = begin_end(primary)
        assert 0 < left_ms(primary) <= 60000
        harness.wait_for("a blocked client", lambda: primary.info()["blocked_clients"] == "1")
        assert primary.command("GET", "first") == b"1"
        assert primary.command("SHUTDOWN", "ABORT") == "OK"
        assert c.read() == harness.Error("ERR Errors trying to SHUTDOWN. Check logs.")
        assert left_ms(primary) is None
        assert primary.command("SET", "second", 1) == "OK"
        c = begin_end(primary)
        os.kill(replica.process.pid, signal.SIGCONT)
        assert c.read_to_end() == b""
        primary.wait_end()
        primary.expect_logged("1 of 1 replicas are in sync")
    assert replica.command("MGET", "first", "second") == [b"1", b"1"]


def has_a_limit(s):
    replica = s.redis
    with harness.Kvstash("--shutdown-timeout", 1) as primary:
        follow(replica, primary)
        lag(replica, primary, "late")
        with primary.connect() as c:
            c.send("SHUTDOWN")
            primary.wait_end()
        primary.expect_logged("Lagging replica 127.0.0.1:%d" % replica.port)
        primary.expect_logged("0 of 1 replicas are in sync")
        os.kill(replica.process.pid, signal.SIGCONT)


def is_not_to_lead(s):
    """A replica that is about to end says priority 0, so that no sentinel has it lead."""
    with harness.Kvstash("--shutdown-timeout", 60) as replica:
        pair.follow(replica, s.second)
        follow(s.redis, replica)
        os.kill(s.redis.process.pid, signal.SIGSTOP)
        assert s.second.command("SET", "lacking", 1) == "OK"
        harness.wait_for("the replica to have it", lambda: replica.command("GET", "lacking"))
        assert replica.info("replication")["slave_priority"] == "100"
        c = begin_end(replica)
        assert replica.info("replication")["slave_priority"] == "0"
        assert b"\npriority:0\r" in replica.command("KVSTASH", "STATE")
        assert replica.command("SHUTDOWN", "ABORT") == "OK"
        assert isinstance(c.read(), harness.Error)
        assert replica.info("replication")["slave_priority"] == "100"
        os.kill(s.redis.process.pid, signal.SIGCONT)


class Writer(threading.Thread):
    """Counts a key of its own until its connection ends."""

    def __init__(self, primary, key):
        super().__init__()
        self.key, self.told = key, 0
        self.connection = primary.connect()
        self.start()

    def run(self):
        try:
            while True:
                self.told = self.connection.command("INCR", self.key)
        except (OSError, EOFError):
            pass  # the primary has died


def kill_one(replica, number):
    """Returns how many writes its clients were told of."""
    with harness.Kvstash() as primary:
        pair.follow(replica, primary)
        writers = [Writer(primary, "count:%d:%d" % (number, n)) for n in range(WRITERS)]
        harness.wait_for("each is told of writes", lambda: all(w.told > 20 for w in writers))
        os.kill(primary.process.pid, signal.SIGKILL)
        for w in writers:
            w.join()
        primary.process.wait(harness.STOP_S)

        def lacks():
            return [
                (w.key, w.told)
                for w in writers
                if int(replica.command("GET", w.key) or 0) < w.told
            ]

        harness.wait_for("the follower to have what they were told", lambda: not lacks())
        primary.start()  # it has all that it told, too
        assert all(int(primary.command("GET", w.key)) >= w.told for w in writers)
        return sum(w.told for w in writers)


def killed(s):
    """A primary's first process is killed while clients write, and the others end with it. Its
    replica still gets all that the clients were told, as behind a redis-server."""
    told = sum(kill_one(s.second, n) for n in range(PRIMARIES))
    print("%d leaders killed: %d writes, none lost" % (PRIMARIES, told))


CASES = waits, has_a_limit, is_not_to_lead, killed
