"""cases_votes_watched.py - a kvstash-sentinel watches a group of quorum-members. It finds the
elected primary, counts who can vote, and tells a server again to lead that was restarted before it
did. A server that returns at another address counts once."""
import signal

import harness
from replica_group import Member, facts_of, follow, is_told, leads, led, vote
from sentinels import NAME, Sentinel

VOTERS = "Without the primary 1 of 3 servers would be left"  # that of redis has no vote


def says(sentinel, words):
    return words in getattr(sentinel.command("SENTINEL", "CKQUORUM", NAME), "text", "")


def allow(sentinel, user, password):
    words = "auth-user", user, "auth-pass", password
    assert sentinel.command("SENTINEL", "SET", NAME, *words) == "OK"


def finds_and_counts(sentinel, group):
    """Its file names a replica; another one of the three hangs."""
    a, b, c = group
    redis = Member("redis-server")
    try:
        redis.start(a)
        harness.wait_for("it answers", lambda: sentinel.names(b) or sentinel.names(a))
        for name, value in ("quorum", 1), ("failover-timeout", 10**6):
            assert sentinel.command("SENTINEL", "SET", NAME, name, value) == "OK"
        harness.wait_for("the elected leader", lambda: sentinel.names(a))
        harness.wait_for("all followers", lambda: sentinel.master()["num-slaves"] == "3")
        for m in group:  # who tells no sentinel that it votes, votes all the same
            m.command("ACL", "SETUSER", "narrow", "on", ">word", "~*", "&*", "+@all", "-kvstash")
        allow(sentinel, "narrow", "word")
        c.freeze(signal.SIGSTOP)
        harness.wait_for("one could vote", lambda: says(
            sentinel, VOTERS) and says(sentinel, "start 127.0.0.1:%d" % c.port))
        allow(sentinel, "", "")
    finally:
        redis.end()


def is_told_again(sentinel, group):
    """It follows the dead primary when it comes back, and nobody else would ever lead."""
    a, b, c = group
    a.kill()
    harness.wait_for("b is chosen", lambda: "+failover-state-wait-promotion" in sentinel.log())
    b.kill()
    b.start(a)
    c.freeze(signal.SIGCONT)
    # with each of its orders the sentinel has a server close its clients
    harness.wait_for("both have their orders", lambda: "+failover-end" in sentinel.log())
    assert leads(b)


def returns_elsewhere(sentinel, group):
    """The last primary; the other two are told its new address."""
    moved, *others = group
    primary = next(m for m in others if leads(m))
    moved.move()
    vote(group)
    for m in others:
        assert m.command("CONFIG", "SET", *m.lines[-1].split(" ", 1)) == "OK"
    moved.start(primary)
    follow(primary, moved)
    harness.wait_for("another one could lead", lambda: str(
        sentinel.command("SENTINEL", "CKQUORUM", NAME)).startswith("OK"))


def passes_over_a_wrong_login(sentinel, group):
    """Such a server would not get its own vote. It is told before the primary fails."""
    primary = next(m for m in group if leads(m))
    wrong, other = (m for m in group if m is not primary)
    login = "masteruser", "nobody", "masterauth", "old", "replica-priority", 1
    assert wrong.command("CONFIG", "SET", *login) == "OK"
    assert "masterauth" in wrong.info()["quorum_fault"]
    harness.wait_for("the sentinel tells", lambda: says(sentinel, "masterauth"))
    sentinel.fail_over()
    assert leads(other)
    login = "masteruser", "", "masterauth", "", "replica-priority", 100
    # the order to follow the new primary may come now, and has it close its clients
    harness.wait_for("it takes the login", lambda: is_told(wrong, "CONFIG", "SET", *login))
    harness.wait_for("its fault is over", lambda: facts_of(wrong).get("quorum_fault") == "")
    harness.wait_for("the failover's end", lambda: "failover-state" not in sentinel.master())
    # that order may have written the wrong login into its file, with which it starts next
    harness.wait_for("its file", lambda: is_told(wrong, "CONFIG", "REWRITE"))
    harness.wait_for("another one could lead", lambda: sentinel.can_change(1))


def counts_whom_it_forgot(sentinel, group):
    """Also without the right to ask who votes."""
    primary = next(m for m in group if leads(m))
    away = next(m for m in group if m is not primary)
    away.kill()
    harness.wait_for("it is gone", lambda: primary.info()["connected_slaves"] == "1")
    allow(sentinel, "narrow", "word")
    assert sentinel.command("SENTINEL", "RESET", NAME) == 1
    harness.wait_for("nobody could lead", lambda: says(sentinel, "start the other servers"))
    away.start(primary)
    harness.wait_for("another one could lead", lambda: sentinel.can_change(1))


def watched(group):
    group = led(group)
    sentinel = Sentinel(group[1], own=True)
    try:
        finds_and_counts(sentinel, group)
        is_told_again(sentinel, group)
        returns_elsewhere(sentinel, group)
        passes_over_a_wrong_login(sentinel, group)
        counts_whom_it_forgot(sentinel, group)
    finally:
        sentinel.end()


ALWAYS = (watched,)
