"""cases_ends.py - a leader ends. SHUTDOWN waits for a follower that lags: INFO says for how long at
most, it can be given up, and the follower has everything at the end. shutdown-timeout is the limit.
A replica that waits so is not to lead.
Or it is killed: its follower has all that its clients were told."""
import os
import signal
import threading

import harness
import replica_pair as pair

LEADERS, WRITERS = 4, 8


def left_ms(server):
    """As INFO tells it; None: the server does not wait."""
    text = server.info("server").get("shutdown_in_milliseconds")
    return None if text is None else int(text)


def follow(follower, leader):
    follower.command("REPLICAOF", "127.0.0.1", leader.port)
    harness.wait_for(
        "a follower", lambda: "state=online" in leader.info("replication").get("slave0", "")
    )


def lag(follower, leader, key):
    """It is stopped, and lacks a write."""
    os.kill(follower.process.pid, signal.SIGSTOP)
    assert leader.command("SET", key, 1) == "OK"


def begin_end(leader):
    c = leader.connect()
    c.send("SHUTDOWN")
    harness.wait_for("the end to wait", lambda: left_ms(leader) is not None)
    return c


def waits(s):
    follower = s.redis
    with harness.Kvstash("--shutdown-timeout", 60) as leader:
        follow(follower, leader)
        lag(follower, leader, "first")
        c = begin_end(leader)
        assert 0 < left_ms(leader) <= 60000
        harness.wait_for("a blocked client", lambda: leader.info()["blocked_clients"] == "1")
        assert leader.command("GET", "first") == b"1"
        assert leader.command("SHUTDOWN", "ABORT") == "OK"
        assert c.read() == harness.Error("ERR Errors trying to SHUTDOWN. Check logs.")
        assert left_ms(leader) is None
        assert leader.command("SET", "second", 1) == "OK"
        c = begin_end(leader)
        os.kill(follower.process.pid, signal.SIGCONT)
        assert c.read_to_end() == b""
        leader.wait_end()
        leader.expect_logged("1 of 1 replicas are in sync")
    assert follower.command("MGET", "first", "second") == [b"1", b"1"]


def has_a_limit(s):
    follower = s.redis
    with harness.Kvstash("--shutdown-timeout", 1) as leader:
        follow(follower, leader)
        lag(follower, leader, "late")
        with leader.connect() as c:
            c.send("SHUTDOWN")
            leader.wait_end()
        leader.expect_logged("Lagging replica 127.0.0.1:%d" % follower.port)
        leader.expect_logged("0 of 1 replicas are in sync")
        os.kill(follower.process.pid, signal.SIGCONT)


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

    def __init__(self, leader, key):
        super().__init__()
        self.key, self.told = key, 0
        self.connection = leader.connect()
        self.start()

    def run(self):
        try:
            while True:
                self.told = self.connection.command("INCR", self.key)
        except (OSError, EOFError):
            pass  # the leader has died


def kill_one(follower, number):
    """Returns how many writes its clients were told of."""
    with harness.Kvstash() as leader:
        pair.follow(follower, leader)
        writers = [Writer(leader, "count:%d:%d" % (number, n)) for n in range(WRITERS)]
        harness.wait_for("each is told of writes", lambda: all(w.told > 20 for w in writers))
        os.kill(leader.process.pid, signal.SIGKILL)
        for w in writers:
            w.join()
        leader.process.wait(harness.STOP_S)

        def lacks():
            return [
                (w.key, w.told)
                for w in writers
                if int(follower.command("GET", w.key) or 0) < w.told
            ]

        harness.wait_for("the follower to have what they were told", lambda: not lacks())
        leader.start()  # it has all that it told, too
        assert all(int(leader.command("GET", w.key)) >= w.told for w in writers)
        return sum(w.told for w in writers)


def killed(s):
    """A leader's first process is killed while clients write, and the others end with it. Its
    follower still gets all that the clients were told, as behind a redis-server."""
    told = sum(kill_one(s.second, n) for n in range(LEADERS))
    print("%d leaders killed: %d writes, none lost" % (LEADERS, told))


CASES = waits, has_a_limit, is_not_to_lead, killed
