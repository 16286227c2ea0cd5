"""cases_failover.py - FAILOVER: a primary and its replica change places without a lost write or a
full copy, whichever of them is redis-server; and what is refused, is broken off, or takes too
long."""
import os
import signal
import threading

import harness


def follow(replica, primary):
    replica.command("REPLICAOF", "127.0.0.1", primary.port)
    harness.wait_for(
        "%s to follow" % replica.name,
        lambda: replica.info("replication")["master_link_status"] == "up",
    )


def state(server):
    return server.info("replication")["master_failover_state"]


def refused(server, *words):
    reply = server.command("FAILOVER", *words)
    assert isinstance(reply, harness.Error), (words, reply)
    return reply


def refusals(ours, redis, *words):
    """The same errors from both, with or without a replica."""
    nobody = harness.silent_port()
    for words in (
        ["ABORT"],
        ["x"],
        ["TO", "127.0.0.1", nobody],
        ["TO", "127.0.0.1", nobody, "FORCE"],
        ["FORCE", "TIMEOUT", 10],
        ["TIMEOUT", 0],
        ["TIMEOUT", "x"],
        ["TO", "127.0.0.1"],
        ["TO", "127.0.0.1", "x"],
    ):
        assert refused(ours, *words) == refused(redis, *words), words
    if ours.info("replication")["connected_slaves"] == "0":
        assert refused(ours) == refused(redis)


def write(server, done, written):
    """Counts upwards until the server refuses to write."""
    with server.connect() as c:
        for i in range(10**9):
            if done.is_set() or c.command("SET", "count", i) != "OK":
                return
            written[0] = i


def exchange(primary, replica, *words):
    """Clients write until the very moment."""
    full = [s.info("stats")["sync_full"] for s in (primary, replica)]
    done, written = threading.Event(), [0]
    thread = threading.Thread(target=write, args=(primary, done, written))
    thread.start()
    try:
        harness.wait_for("some writes", lambda: written[0] > 100)
        assert primary.command("FAILOVER", *words) == "OK"
        harness.wait_for(
            "%s to lead" % replica.name, lambda: replica.info("replication")["role"] == "master"
        )
        harness.wait_for(
            "%s to follow" % primary.name,
            lambda: primary.info("replication").get("master_link_status") == "up",
        )
        harness.wait_for("its end", lambda: state(primary) == "no-failover")
    finally:
        done.set()
        thread.join()
    assert replica.command("GET", "count") == b"%d" % written[0], "no write is lost"
    assert primary.command("GET", "count") == b"%d" % written[0]
    assert [
        s.info("stats")["sync_full"] for s in (primary, replica)
    ] == full, "nothing is copied again"
    assert replica.command("SET", "new", replica.name) == "OK"
    harness.wait_for(
        "the new leader's writes", lambda: primary.command("GET", "new") == replica.name.encode()
    )


def breaks_off(primary, replica, pid):
    """While the replica stands still, writes wait; then all is as before."""
    harness.suspend(pid)
    try:
        with primary.connect() as c:
            c.command("SET", "behind", 1)
            assert primary.command("FAILOVER", "TIMEOUT", 300) == "OK"
            assert c.command("SET", "after", "the time") == "OK"
            assert state(primary) == "no-failover"
            assert "not a replica" in refused(primary, "TO", "127.0.0.1", replica.port + 2**32).text
            assert primary.command("FAILOVER", "TIMEOUT", 2**63 - 1) == "OK"
            assert state(primary) == "waiting-for-sync"
            assert primary.command("FAILOVER", "ABORT") == "OK"
            assert primary.command("FAILOVER") == "OK"
            assert state(primary) == "waiting-for-sync"
            assert refused(primary).text == "ERR FAILOVER already in progress."
            assert (
                primary.command("REPLICAOF", "NO", "ONE").text
                == "ERR REPLICAOF not allowed while failing over."
            )
            c.send("SET", "after", "the end")
            assert primary.command("FAILOVER", "ABORT") == "OK"
            assert c.read() == "OK" and state(primary) == "no-failover"
    finally:
        os.kill(pid, signal.SIGCONT)
    assert primary.info("replication")["role"] == "master"


def successor_dies(primary, replica, other):
    """Before it has answered: whoever names another primary need not know of the failover."""
    os.kill(replica.process.pid, signal.SIGSTOP)
    try:
        words = "TO", "127.0.0.1", replica.port, "TIMEOUT", 100, "FORCE"
        assert primary.command("FAILOVER", *words) == "OK"
        harness.wait_for("its order", lambda: state(primary) == "failover-in-progress")
        text = primary.command("REPLICAOF", "127.0.0.1", replica.port).text
        assert text == "ERR REPLICAOF not allowed while failing over."
        assert primary.command("REPLICAOF", "127.0.0.1", other.port) == "OK"
        assert state(primary) == "no-failover"
        harness.wait_for(
            "the other leader",
            lambda: primary.info("replication").get("master_link_status") == "up",
        )
        assert primary.command("REPLICAOF", "NO", "ONE") == "OK"
        assert primary.command("SET", "after", "all") == "OK"
    finally:
        os.kill(replica.process.pid, signal.SIGCONT)
    # It may be asking for a full copy by now, which the next case must not count.
    assert replica.command("REPLICAOF", "NO", "ONE") == "OK"
    harness.wait_for("it has gone", lambda: primary.command("CLIENT", "LIST").count(b"\n") == 1)


def places_are_changed(s):
    ours, redis, other, third = s.ours, s.redis, s.other, s.third
    refusals(ours, redis)
    follow(redis, ours)
    follow(third, other)
    refusals(ours, other)
    breaks_off(ours, redis, redis.process.pid)
    exchange(ours, redis, "TO", "127.0.0.1", redis.port, "TIMEOUT", 20000)
    assert refused(ours) == refused(third), "a follower cannot"
    exchange(redis, ours)
    exchange(ours, redis)
    exchange(redis, ours)
    successor_dies(ours, redis, other)


def stream_is_empty(_):
    """All keys are in the full copy, and the replica is still loading it."""
    quiet = ("--repl-ping-replica-period", 3600, "--repl-diskless-sync-delay", 0)
    with harness.Kvstash(*quiet) as primary, \
            harness.Kvstash(*quiet, "--key-load-delay", 100000) as replica:
        assert primary.command("DEBUG", "POPULATE", 10) == "OK"
        assert replica.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
        harness.wait_for(
            "the copy", lambda: "state=online" in primary.info("replication").get("slave0", "")
        )
        assert primary.info("replication")["master_repl_offset"] == "0"
        assert primary.command("FAILOVER") == "OK"
        harness.wait_for("its end", lambda: state(primary) == "no-failover")
        assert replica.info("replication")["role"] == "master"
        assert replica.command("SET", "new", 1) == "OK"
        harness.wait_for("all keys", lambda: primary.command("DBSIZE") == 11)


CASES = (places_are_changed, stream_is_empty)
