#!/usr/bin/python3
"""test_sentinel.py - three machines, each with a server, a redis-sentinel, and a client that writes
and one that reads; another client is on a fourth one. Primaries are cut off, killed, stopped or
told to hand over, and clients that follow the sentinels go on. Prints for how long they could not
write.

With "votes" the servers are ours, and vote who leads (quorum-members): whichever redis-sentinel
chooses, no acknowledged write may be lost, and no old primary answers. With "mixed" one is a
redis-server, and with "redis" all are, to compare with; then asynchronous replication may lose
writes. With "own" behind that the sentinels are kvstash-sentinels. Needs root, for network
namespaces.

    test_sentinel.py [ROUNDS votes|mixed|redis [own]]     one of votes, and one of mixed, in CI
"""
import os
import signal
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from machines import Network  # noqa: E402
from replica_group import Member  # noqa: E402
from sentinels import NAME, Reader, Sentinel, Writer, lost, name_another, settle  # noqa: E402

KINDS = {
    "votes": ("kvstash",) * 3,
    "mixed": ("kvstash", "kvstash", "redis-server"),
    "redis": ("redis-server",) * 3,
}
APART_S = 2


def cut_off(primary, sentinels):
    others = [s for s in sentinels if s.place is not primary.place]
    primary.place.pull()
    try:
        another_leads(primary, others)
        time.sleep(APART_S)
    finally:
        primary.place.plug()


def killed(primary, sentinels):
    primary.kill()
    another_leads(primary, sentinels)
    primary.start()


def stopped(primary, sentinels):
    """It leads on, until a sentinel tells it: what it takes meanwhile is lost, as with Redis."""
    primary.freeze(signal.SIGSTOP)
    another_leads(primary, sentinels)
    primary.freeze(signal.SIGCONT)


def asked(_, sentinels):
    sentinels[0].command("SENTINEL", "FAILOVER", NAME)


def another_leads(old, sentinels):
    """All sentinels say so: to a client that is sent to the old one, that leads when it is back."""
    harness.wait_for("another leader", lambda: name_another(sentinels, old))


def play(members, sentinels, writers, rounds, votes):
    """Returns how many acknowledged writes are lost."""
    primary, gone = members[0], 0
    for n in range(rounds):
        how = (cut_off, killed, asked, stopped)[(n + (not votes)) % 4]
        time.sleep(1)
        writers[3].pause = 0
        how(primary, sentinels)
        old, primary = primary, settle(members, sentinels, primary)
        missing = lost(writers, primary)
        gone += len(missing)
        print(
            "%s %s: %s leads; %d of %d acknowledged writes lost; clients paused %.1f s"
            % (old.kind, how.__name__.replace("_", " "), primary.kind, len(missing),
               sum(len(w.acknowledged) for w in writers), writers[3].pause),
            flush=True,
        )  # fmt: skip
        assert not votes or not missing, "acknowledged, and lost: %s" % missing[:10]
    return gone


def look_at(kind, rounds, own, machines):
    votes, places = kind == "votes", machines[:3]
    more = ["quorum-members " + " ".join("%s:6379" % m.address for m in places)] if votes else []
    members = [Member(k, *more, place=m) for k, m in zip(KINDS[kind], places)]
    sentinels, writers = [], []
    try:
        members[0].start()
        for m in members[1:]:
            m.start(members[0])
        sentinels += [Sentinel(members[0], m, own) for m in places]
        harness.wait_for("all to know each other", lambda: all(s.knows_all() for s in sentinels))
        writers += [Writer([s], n, 4, s.place) for n, s in enumerate(sentinels)]
        writers.append(Writer(sentinels, 3, 4, machines[3]))
        readers = [Reader(m, writers) for m in members] if votes else []
        for thread in writers + readers:
            thread.start()
        gone = play(members, sentinels, writers, rounds, votes)
        for w in writers:
            w.done = True
        for thread in writers + readers:
            thread.join()
        stale = [s for r in readers for s in r.stale]
        assert not stale, "answers of a leader that was none: %s" % stale[:5]
        print("%s: %d changes of leader, %d acknowledged writes lost, %d reads, none stale"
              % (kind, rounds, gone, sum(r.reads for r in readers)), flush=True)
        digests = lambda: {m.command("DEBUG", "DIGEST") for m in members}  # noqa: E731
        harness.wait_for("equal data", lambda: len(digests()) == 1)
    finally:
        for w in writers:
            w.done = True
        for x in sentinels + members:
            x.end()


def main():
    rounds, kind = (int(sys.argv[1]), sys.argv[2]) if len(sys.argv) > 2 else (1, "")
    with Network(4) as machines:
        machines[3].take_thread()
        for k in [kind] if kind else ["votes", "mixed"]:
            look_at(k, rounds, sys.argv[3:] == ["own"], machines)


harness.run(main)
