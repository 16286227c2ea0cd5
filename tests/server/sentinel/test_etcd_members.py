#!/usr/bin/python3
"""test_etcd_members.py - sentinels come and go, and the etcd cluster keeps three members.

First SENTINEL FAILOVER is said to one sentinel after the other, without a pause, and in vain while
no other server can lead. Then the primary dies, and so does the sentinel that is elected to replace
it; the others go on. Its machine is set up anew, and joins the etcd cluster again, though its etcd
stands still and dies on the way. Then the group gets other owners (cases_owners.py).

With "all" another sentinel is gone for good before that, and a fourth one takes its place in the
etcd cluster; it comes back after all, and ends its etcd, which nobody knows any more; and one that
has lost its data joins again.

    test_etcd_members.py [all]
"""
import contextlib
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import cases_owners  # noqa: E402
from cases_owners import takes_writes  # noqa: E402
from cluster_nodes import process_of  # noqa: E402
from replica_group import Member  # noqa: E402
from sentinels import NAME, Sentinel, name_another, settle  # noqa: E402

SOON = ["engine-member-timeout 5000"]
CHANGES = 4
LOOK_MS, USUAL_MS = 20, 10000  # from one INFO to the next; the etcd cluster is read once a second
NEVER_MS = 10**6  # failover-timeout
HELLO_MS = 2000


def urls(sentinel):
    """Of the etcd cluster's members; none: it cannot be asked, or does not answer."""
    try:
        if sentinel.command("SENTINEL", "CKQUORUM", NAME)[:2] != "OK":
            return set()
        return set(sentinel.command("SENTINEL", "ENGINE")[1].decode().split(","))
    except (OSError, EOFError, TypeError):
        return set()


def wait_for_members(what, sentinels, others=frozenset()):
    """Until all name the same three, which are not those others. Returns them."""

    seen = []

    def done():
        seen[:] = [urls(s) for s in sentinels]
        return len(seen[0]) == 3 and all(u == seen[0] != others for u in seen)

    harness.wait_for(what, done)
    return seen[0]


# ---- primaries change ----------------------------------------------------------------------------


def primary_changes_again_and_again(members, sentinels):
    """Nobody sends the new primary back, though some see that it leads before they have heard of
    the order; and all name the last primary, also the one that still tells replicas of the one
    before. Returns that primary."""

    def look_each(ms):
        for s in sentinels:
            assert s.command("SENTINEL", "DEBUG", "INFO-PERIOD", ms) == "OK"

    harness.wait_for("they know all", lambda: all(s.knows_all() for s in sentinels))
    look_each(LOOK_MS)
    primary = members[0]
    for n in range(CHANGES):
        read = [len(s.log()) for s in sentinels]

        def another_leads(s=sentinels[n % 3], old=primary):
            """Who has just lost its connections to the replicas gives the order up."""
            if s.primary() == old.at and s.command("SENTINEL", "FAILOVER", NAME) == "OK":
                assert s.primary() != old.at, "it said OK before another one led"
            return s.primary() != old.at

        harness.wait_for("another leader", another_leads)
        primary = settle(members, sentinels, primary)
        new = "+convert-to-slave slave 127.0.0.1:%d " % primary.port
        logs = [s.log()[at:] for s, at in zip(sentinels, read)]
        assert not any(new in log for log in logs), "the new leader was sent back"
    look_each(USUAL_MS)
    return primary


def wait_for_hellos(primary, sentinels):
    """A sentinel that learns of a new primary sends a hello, whatever its period is."""
    epoch = max(int(s.master()["config-epoch"]) for s in sentinels)
    silent = {s.port for s in sentinels}
    with primary.connect(timeout=harness.WAIT_S) as c:
        c.command("SUBSCRIBE", "__sentinel__:hello")

        def all_have_sent():
            fields = c.read()[2].split(b",")
            if int(fields[7]) >= epoch:
                silent.discard(int(fields[1]))
            return not silent

        harness.wait_for("each sentinel's hello", all_have_sent)


@contextlib.contextmanager
def idle_stream(primary, sentinels):
    """The primary replicates neither the sentinels' hellos nor its own pings."""

    def publish_each(ms):
        for s in sentinels:
            assert s.command("SENTINEL", "DEBUG", "PUBLISH-PERIOD", ms) == "OK"

    wait_for_hellos(primary, sentinels)
    publish_each(NEVER_MS)
    with harness.settings({"repl-ping-replica-period": NEVER_MS // 1000}, primary):
        yield
    publish_each(HELLO_MS)


def offsets(members):
    return {m.info("replication")["master_repl_offset"] for m in members}


def no_other_one_can_lead(primary, others, sentinel):
    """They answer, but cannot change their role: the old primary soon leads on, and not only when
    failover-timeout is over; and who gave the order is told why."""
    busy = "failover_in_progress"
    harness.wait_for("the last change's end", lambda: busy not in sentinel.master()["flags"])
    harness.wait_for("another one could lead", lambda: urls(sentinel) and takes_writes(primary))
    assert sentinel.command("SENTINEL", "SET", NAME, "failover-timeout", NEVER_MS) == "OK"
    since, before = len(sentinel.log()), len(primary.log())
    replicators = [process_of(m, "kvstash replicator") for m in others]
    # The sentinel would give up earlier, and for another reason, if they lacked a write.
    harness.wait_for("they have all writes", lambda: len(offsets([primary, *others])) == 1)
    for pid in replicators:
        harness.stop_at_rest(pid)
    with sentinel.connect() as c:
        c.send("SENTINEL", "FAILOVER", NAME)
        tried, down = "+selected-slave slave", "is no longer the primary"
        harness.wait_for("it is tried", lambda: tried in sentinel.log()[since:])
        harness.wait_for("the old leader steps down", lambda: down in primary.log()[before:])
        why = c.read().text
        assert why.startswith("NOGOODSLAVE The primary was not changed: "), why
        assert "did not agree" in why and any(str(m.port) in why for m in others), why
    harness.wait_for("it leads again", lambda: takes_writes(primary))
    for pid in replicators:
        os.kill(pid, signal.SIGCONT)


# ---- sentinels die -------------------------------------------------------------------------------


def etcds(sentinels):
    return [len(harness.children_of(s.process.pid)) for s in sentinels]


def votes_again(sentinel):
    """Since its last start."""
    return "now a voting member" in sentinel.log().rsplit("Sentinel ID is", 1)[1]


def the_elected_one_dies(members, old, sentinels):
    """Returns that sentinel, and who leads then."""
    for s in sentinels:
        assert s.command("SENTINEL", "SIMULATE-FAILURE", "crash-after-election") == "OK"
    old.kill()

    def dead():
        return [s for s in sentinels if s.process.poll() is not None]

    harness.wait_for("a sentinel crashes", dead)
    lost = dead()[0]
    rest = [s for s in sentinels if s is not lost]
    for s in rest:
        try:
            s.command("SENTINEL", "SIMULATE-FAILURE", "nothing")
        except (OSError, EOFError):  # elected meanwhile
            s.process.wait(harness.STOP_S)
            s.start()
    harness.wait_for("another leader", lambda: name_another(rest, old))
    old.start()
    return lost, settle(members, rest, old)


def its_etcd_fails(sentinel):
    """While it joins the first one stands still, and the next ones are killed. No other sentinel
    could have the member in its place."""
    last = []

    def has_another():
        return harness.children_of(sentinel.process.pid) not in ([], last)

    for fault in signal.SIGSTOP, signal.SIGKILL, signal.SIGKILL:
        harness.wait_for("another etcd", has_another)
        last = harness.children_of(sentinel.process.pid)
        os.kill(last[0], fault)
    assert not votes_again(sentinel), "it got its vote too early for this test"


def is_set_up_anew(dead, sentinels, etcd):
    dead.set_up_anew()
    dead.start()
    its_etcd_fails(dead)
    harness.wait_for("it joins again", lambda: votes_again(dead))
    assert wait_for_members("the same three", sentinels) == etcd
    harness.wait_for("three sentinels", lambda: all(s.knows_all() for s in sentinels))


def one_is_gone_for_good(primary, sentinels, first):
    gone, *others = sentinels
    gone.kill()
    sentinels.append(Sentinel(primary, own=True, more=SOON))
    others.append(sentinels[3])
    second = wait_for_members("a fourth one's member", others, first)
    assert len(second & first) == 2, (first, second)
    harness.wait_for("three etcds", lambda: etcds(others) == [1, 1, 1])
    gone.start()
    harness.wait_for("the first one's ends", lambda: "was replaced" in gone.log())
    harness.wait_for("it has none", lambda: etcds([gone]) == [0])
    assert wait_for_members("all agree", sentinels) == second
    return others[0]


def loses_its_data(sentinel):
    sentinel.process.terminate()
    sentinel.process.wait(harness.STOP_S)
    sentinel.set_up_anew()
    sentinel.start()
    harness.wait_for("it joins again", lambda: votes_again(sentinel))


def main():
    members, sentinels = [Member("kvstash") for _ in range(3)], []
    try:
        members[0].start()
        for m in members[1:]:
            m.start(members[0])
        sentinels += [Sentinel(members[0], own=True, more=SOON) for _ in range(3)]
        first = wait_for_members("three members", sentinels)
        primary = harness.case(primary_changes_again_and_again, members, sentinels)
        others = [m for m in members if m is not primary]
        with idle_stream(primary, sentinels):
            harness.case(no_other_one_can_lead, primary, others, sentinels[0])
        dead, primary = harness.case(the_elected_one_dies, members, primary, sentinels)
        harness.case(is_set_up_anew, dead, sentinels, first)
        if sys.argv[1:] == ["all"]:
            loses_its_data(one_is_gone_for_good(primary, sentinels, first))
            wait_for_members("three members in the end", sentinels)
        harness.case(cases_owners.is_given_up, members, sentinels)
        harness.case(cases_owners.has_new_addresses, members, sentinels)
        harness.case(cases_owners.goes_back_to_redis, members, sentinels)
    finally:
        for x in sentinels + members:
            x.end()


harness.run(main)
