#!/usr/bin/python3
"""test_failover_orders.py - each rule of KVSTASH ROLE, LEASE and ENGINE, with two servers."""
import contextlib
import os
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from managed import Refused, ask, lease, order, state  # noqa: E402
from replica_group import Member, follow, follows, is_held  # noqa: E402
from replica_pair import replicator  # noqa: E402
from sentinels import NAME, Sentinel  # noqa: E402

LONG_MS, SHORT_MS = 600000, 5000


def is_refused(words, f, *args):
    try:
        f(*args)
    except Refused as e:
        assert words in str(e), e
        return True
    return False


def begins_without_closing_anybody(a, b):
    with a.connect() as c:
        assert c.command("SET", "k", 1) == "OK"
        assert is_refused("STALE", order, b, 1, "adopt"), "it follows"
        got = order(a, 1, "adopt", "m")
        assert (got["role"], got["leads"], got["group"]) == ("leader", "1", "m"), got
        assert is_held(a, "GET", "k"), "it has no lease"
        lease(a, 1, LONG_MS)
        assert c.command("GET", "k") == b"1", "the same connection"
    order(b, 1, "follow", "127.0.0.1", a.port, "m")
    harness.wait_for("the token in the stream", lambda: state(b)["data"] == "1")


def refuses_others(a, b):
    for words in (["REPLICAOF", "NO", "ONE"], ["REPLICAOF", "127.0.0.1", a.port], ["FAILOVER"]):
        got = b.command(*words)
        assert "SENTINEL FAILOVER" in got.text and "ROLE 1 free" in got.text, got
    assert is_refused("belongs to the group 'm'", order, b, 2, "hold", "another")
    assert is_refused("letters", order, b, 2, "hold", "a b")
    assert is_refused("STALE", order, b, 1, "lead"), "it was not told to hold"
    assert is_refused("far ahead", order, b, 2**40, "hold")
    assert is_refused("Invalid master port", order, b, 2, "follow", "127.0.0.1", "x")
    for words in ("ROLE 0 hold", "ROLE 2 dance", "LEASE 1 %d 100" % 2**62, "LEASE 1 1 0"):
        assert is_refused("ERR", ask, b, *words.split()), words
    assert is_refused("STALE", lease, b, 1), "it follows"


def refuses_foreign_replicas(primary):
    """Another group's replica finds it at the old address of its own primary. Whether its token is
    lower or higher: it keeps its data, and the primary its role."""
    stranger = Member("kvstash")
    try:
        stranger.start()
        assert stranger.command("SET", "own", 1) == "OK"
        for token in 1, 9:
            before = len(stranger.server.read_log())
            order(stranger, token, "hold", "another")
            order(stranger, token, "follow", "127.0.0.1", primary.port, "another")
            stranger.server.expect_logged("belongs to the group 'm'", before)
            assert b"db0:keys=1," in stranger.command("INFO", "keyspace")
            assert (state(stranger)["link"], state(primary)["leads"]) == ("down", "1")
    finally:
        stranger.end()


def another_leads(old, new, token, ms=LONG_MS):
    """By the orders of a failover."""
    assert order(old, token, "hold")["role"] == "alone"
    assert is_refused("STALE", order, old, token - 1, "follow", "127.0.0.1", new.port)
    order(new, token, "hold")
    assert new.command("GET", "k") == b"1", "who held while it followed answers reads"
    order(new, token, "lead")
    order(old, token, "follow", "127.0.0.1", new.port)
    harness.wait_for("the link", lambda: follows(old, new))
    lease(new, token, ms, old)
    assert new.command("SET", "leader", token) == "OK"


def a_newer_token_is_no_backup():
    """The replica hears the primary's next token only in the stream, and then connects again."""
    a, b = Member("kvstash"), Member("kvstash")
    try:
        a.start()
        b.start(a)
        order(a, 1, "adopt", "m")
        order(b, 1, "follow", "127.0.0.1", a.port, "m")
        lease(a, 1, LONG_MS)
        harness.wait_for("the first token", lambda: state(b)["data"] == "1" and follows(b, a))
        order(a, 2, "adopt")
        lease(a, 2, LONG_MS)
        harness.wait_for("the next token", lambda: state(b)["data"] == "2")
        since = len(b.server.read_log())
        b.command("CLIENT", "KILL", "TYPE", "master")
        b.server.expect_logged("replicating from 127.0.0.1", since)
        assert "backup" not in b.server.read_log()
    finally:
        for m in (a, b):
            m.end()


def is_alone(member):
    """Who connects at the moment when it steps down is closed with its other clients."""
    with contextlib.suppress(EOFError, ConnectionError):
        return state(member)["role"] == "alone"
    return False


def ends_with_its_lease(a, b):
    """b leads, with token 2."""
    with b.connect() as c:
        order(b, 3, "adopt")
        c.send("GET", "k")  # it is answered as soon as there is a lease, however short that is
        lease(b, 3, SHORT_MS)
        assert c.read() == b"1"
        harness.wait_for("it to step down", lambda: is_alone(b))
        try:
            got = c.command("GET", "k")
            assert got.text.startswith("MASTERDOWN"), got
            harness.wait_for("it to close the client", lambda: c.command("PING") is None)
        except (EOFError, ConnectionError):
            pass
    assert is_refused("STALE", lease, b, 3)
    assert is_refused("STALE", order, b, 3, "lead"), "once under a token"
    assert state(a)["role"] == "follower"


def goes_on_without_sentinels(a, b):
    """As long as the other one acknowledges."""
    another_leads(b, a, 4, SHORT_MS)
    end = time.monotonic() + 2 * SHORT_MS / 1000
    while time.monotonic() < end:
        assert a.command("SET", "k", 1) == "OK"
        time.sleep(0.05)
    b.kill()
    harness.wait_for("it to stop", lambda: is_alone(a))
    b.start()
    another_leads(a, b, 5)


def outlives_its_processes(a, b):
    lease(b, 5, LONG_MS)
    b.kill()
    b.start()
    assert b.command("GET", "k") == b"1", "the lease goes on"
    etcd = "http://127.0.0.1:%d" % harness.silent_port()
    assert ask(b, "ENGINE", "", etcd)["engine"] == etcd
    assert is_refused("etcd cluster '%s'" % etcd, ask, b, "ENGINE", "", "other")
    b.kill()
    b.forget()
    b.start()
    got = state(b)
    found = tuple(got[f] for f in ("managed", "token", "role", "complete"))
    assert found == ("1", "5", "alone", "0"), got
    assert int(got["lasts_ms"]) > 0, "it may have acknowledged something a moment ago"
    assert is_refused("STALE", order, b, 5, "lead")
    order(a, 6, "hold")
    order(a, 6, "lead")
    lease(a, 6, LONG_MS)
    order(b, 6, "follow", "127.0.0.1", a.port)
    harness.wait_for("its data", lambda: state(b)["complete"] == "1")


def is_given_back(a, b):
    for m in (a, b):
        assert order(m, 6, "free")["managed"] == "0"
        assert state(m)["led"] == "0", "it would pass for the last leader of its next group"
    assert a.command("SET", "free", 1) == "OK"
    assert b.command("REPLICAOF", "NO", "ONE") == "OK"
    assert b.command("SET", "free", 1) == "OK"


def another_etcd_gets_them(a, b):
    """Theirs is lost for good, and a server with it. A new sentinel changes nothing, but says how
    an administrator gives it the others."""
    names = " ".join("127.0.0.1:%d" % port for port in (a.port, b.port, harness.silent_port()))
    follow(a, b)
    for m, token in (a, 8), (b, 7):  # as in the midst of a change of primaries
        order(m, token, "hold", NAME)
        ask(m, "ENGINE", "", "lost")
        ask(m, "GROUP", "lost", names, "", NAME, SHORT_MS, "127.0.0.1:%d" % harness.silent_port())
    sentinel = Sentinel(a, own=True)
    try:
        says = "on each server, the primary first: KVSTASH ROLE %d free"
        harness.wait_for("it says what to do", lambda: says % 8 in sentinel.log())
        order(b, 9, "hold", NAME)
        harness.wait_for("it says what to do now", lambda: says % 9 in sentinel.log())
        assert [state(m)["engine"] for m in (a, b)] == ["lost"] * 2
        for m in a, b:
            assert order(m, 9, "free")["managed"] == "0", "with the same token"
        harness.wait_for(
            "another engine", lambda: not {state(m)["engine"] for m in (a, b)} & {"lost", ""}
        )
        assert sentinel.command("SENTINEL", "REMOVE", NAME) == "OK"
        harness.wait_for("free servers", lambda: state(a)["managed"] == state(b)["managed"] == "0")
    finally:
        sentinel.end()


def says_that_it_lost_all(b):
    """Without region and files. By that sentinels know that it must not lead (the rule BLANK of
    topology/, which tests/play shows)."""
    b.kill()
    b.forget()
    for name in os.listdir(b.dir):
        if name not in ("server.conf", "log", "out"):
            os.unlink(os.path.join(b.dir, name))
    b.start()
    got = state(b)
    assert [got[f] for f in ("managed", "leads", "led", "data")] == ["0"] * 4, got


def is_silent_while_it_steps_down():
    """The successor holds already, so each PING would be a reason for a full sync. A stopped
    replicator stands for one that waits for a slow disk."""
    a, b = Member("kvstash"), Member("kvstash")

    def is_silent():
        before = a.info()["master_repl_offset"]
        time.sleep(1)  # four periods of PING
        return a.info()["master_repl_offset"] == before

    try:
        a.start()
        b.start(a)
        harness.wait_for("the link", lambda: follows(b, a))
        order(a, 1, "adopt", "m")
        lease(a, 1, LONG_MS)
        order(b, 1, "follow", "127.0.0.1", a.port, "m")
        harness.wait_for("the token in the stream", lambda: state(b)["data"] == "1")
        pid = replicator(a)
        with a.connect() as c:
            os.kill(pid, signal.SIGSTOP)
            try:
                c.send("KVSTASH", "ROLE", 2, "hold")
                harness.wait_for("a stream at rest", is_silent)
            finally:
                with contextlib.suppress(ProcessLookupError):  # it held a lock, and was replaced
                    os.kill(pid, signal.SIGCONT)
            assert b"role:alone" in c.read()
    finally:
        for m in (a, b):
            m.end()


def main():
    a, b = Member("kvstash"), Member("kvstash")
    try:
        a.start()
        b.start(a)
        harness.wait_for("the link", lambda: follows(b, a))
        begins_without_closing_anybody(a, b)
        refuses_others(a, b)
        refuses_foreign_replicas(a)
        another_leads(a, b, 2)
        ends_with_its_lease(a, b)
        goes_on_without_sentinels(a, b)
        outlives_its_processes(a, b)
        is_given_back(a, b)
        another_etcd_gets_them(a, b)
        says_that_it_lost_all(b)
    finally:
        for m in (a, b):
            m.end()
    a_newer_token_is_no_backup()
    is_silent_while_it_steps_down()


harness.run(main)
