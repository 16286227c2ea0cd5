"""cases_votes_members.py - quorum-members that are wrong, that differ, or that change while the
group serves: a server that cannot be elected lets the others serve, and says what is wrong."""
import os
import signal
import time

import harness
import successor
from replica_group import expect_greeting, follow, follows, has_list, lead, leads, led


LEASE_S = 1.5  # longer than one


def in_vain(member, primary, why):
    """It is told to lead, cannot, and does not disturb the one that does."""
    token = primary.info()["quorum_token"]
    with member.connect() as c:
        c.send("REPLICAOF", "NO", "ONE")
        harness.wait_for("its reason", lambda: why in member.log()[member.server.earlier:])
        assert primary.command("INCR", "served") > 0
    assert leads(primary) and primary.info()["quorum_token"] == token
    follow(primary, member)


def a_wrong_list(group):
    a, b, c = led(group)
    names = c.command("CONFIG", "GET", "quorum-members")[1].decode()
    nobody = "127.0.0.1:%d" % harness.silent_port()
    own = "127.0.0.1:%d" % c.port
    c.command("CONFIG", "SET", "quorum-members", names.replace(own, nobody))
    a.expect_logged("will not change until %s replicates" % nobody)
    lead(c)  # with the list in force
    assert c.info()["quorum_list"] == names
    follow(c, a, b)
    lead(a)
    follow(a, b, c)
    c.command("CONFIG", "SET", "quorum-members", names)
    c.command("CONFIG", "SET", "write-quorum", 3)
    in_vain(c, a, "quorum-members or write-quorum differ")
    c.command("CONFIG", "SET", "write-quorum", 1)


def one_vote_each(group):
    """A member comes again before its old link is seen to be dead."""
    a, b, _ = led(group)
    with a.connect() as again:
        again.command("REPLCONF", "listening-port", b.port, "capa", "kvstash-history")
        again.command("REPLCONF", "kvstash-token", a.info()["quorum_token"])
        again.send("PSYNC", "?", -1)
        a.expect_logged("it opened a new connection")
        links = []

        def has_link():  # the old one is closed before the new one is listed
            links[:] = [v for v in a.info().values() if "port=%d," % b.port in v]
            return links

        harness.wait_for("a link", has_link)
        assert len(links) == 1, links
    harness.wait_for("the link", lambda: follows(b, a))


def garbage(group):
    """A token that nobody can be above."""
    a, _, c = led(group)
    a.command("REPLCONF", "kvstash-hold", 2**63 - 1)
    with a.connect() as link:
        link.command("REPLCONF", "capa", "kvstash-history")
        link.command("REPLCONF", "kvstash-token", 2**63 - 1)
    lead(c)


def answers_of_whom_nobody_follows(group):
    """What is read without keys is held back too."""
    c, *others = led(group)
    for m in others:
        m.freeze(signal.SIGSTOP)
    for question in ("DBSIZE",), ("KEYS", "*"), ("EVAL", "return redis.call('DBSIZE')", 0):
        harness.wait_for("a held %s" % question[0], lambda q=question: c.is_held(*q))
    for m in others:
        m.freeze(signal.SIGCONT)


def a_sentinel_that_has_lost_the_group(group):
    """No sentinel has asked for some seconds: the primary tells one what it called the group, and
    who is in it, and where it is itself."""
    a, *_ = led(group)
    expect_greeting(a, a.port)


def answers(primary):
    """False: it has no lease at this moment, as on a busy machine now and then."""
    return isinstance(primary.command("DBSIZE"), int)


def reads_go_on(group):
    """While writes pause, for whatever reason, the primary gets leases."""
    c, b, _ = led(group)
    c.command("CLIENT", "PAUSE", 600000, "WRITE")
    time.sleep(LEASE_S)
    harness.wait_for("an answer", lambda: answers(c))
    c.command("CLIENT", "UNPAUSE")
    b.freeze(signal.SIGSTOP)
    assert c.command("FAILOVER", "TO", "127.0.0.1", b.port, "TIMEOUT", 600000) == "OK"
    time.sleep(LEASE_S)
    harness.wait_for("an answer", lambda: answers(c))
    b.freeze(signal.SIGCONT)
    harness.wait_for("the failover", lambda: leads(b) and follows(c, b))


def another_one_is_elected(group):
    """While b waits for a, to which it is to hand over: that ends, and b follows the new
    primary."""
    b, a, c = led(group)
    a.freeze(signal.SIGSTOP)
    assert b.command("FAILOVER", "TO", "127.0.0.1", a.port) == "OK"
    lead(c)
    a.freeze(signal.SIGCONT)
    harness.wait_for(
        "the failover's end", lambda: b.info()["master_failover_state"] == "no-failover"
    )
    follow(c, a, b)


def pid_of(member, process):
    return int(member.info("processes")[process].split("pid=")[1].split(",")[0])


def needs(replica, primary):
    """The primary confirms no write without this one."""
    harness.wait_for("a write", lambda: primary.command("SET", "both", 1) == "OK")
    replica.freeze(signal.SIGSTOP)
    harness.wait_for("a held write", lambda: primary.is_held("SET", "one", 1))
    replica.freeze(signal.SIGCONT)


def a_primary_that_is_taken_out(group):
    """It has no vote any more: both others must have what it tells, of whom two elect the next
    one. The successor of its replicator knows that, and so does its next version."""
    c, a, b = led(group)
    names = c.command("CONFIG", "GET", "quorum-members")[1].decode()
    left = names.replace("127.0.0.1:%d" % c.port, "").strip()
    gone = "(127.0.0.1:%d) is no longer in quorum-members" % c.port
    for m in (a, b, c):
        assert m.command("CONFIG", "SET", "quorum-members", left) == "OK"
    harness.wait_for("a warning", lambda: gone in c.log()[c.server.earlier:])
    harness.wait_for("its followers", lambda: follows(a, c) and follows(b, c))
    assert c.command("SET", "both", 1) == "OK"
    replicator = pid_of(c, "replicator")
    os.kill(replicator, signal.SIGKILL)
    harness.wait_for("its successor", lambda: pid_of(c, "replicator") not in (0, replicator))
    harness.wait_for("its followers", lambda: follows(a, c) and follows(b, c))
    needs(a, c)
    c.kill()
    c.program = os.path.join(c.dir, "next")
    successor.make(c.program)
    c.start(None, "--quorum-members", left)
    harness.wait_for("its followers", lambda: follows(a, c) and follows(b, c))
    needs(a, c)
    for m in (a, b, c):
        assert m.command("CONFIG", "SET", "quorum-members", names) == "OK"
    harness.wait_for("the old list", lambda: all(has_list(m, names) for m in (a, b, c)))
    follow(c, a, b)


def a_replica_that_is_taken_out(group):
    """When it is told to lead it finds that it cannot, and sentinels choose another one."""
    a, b, c = led(group)
    names = c.command("CONFIG", "GET", "quorum-members")[1].decode()
    left = " ".join(n for n in names.split() if n != "127.0.0.1:%d" % c.port)
    for m in (a, b, c):
        assert m.command("CONFIG", "SET", "quorum-members", left) == "OK"
    harness.wait_for("the new list", lambda: all(has_list(m, left) for m in (a, b, c)))
    follow(a, b, c)
    with c.connect() as x:
        x.send("REPLICAOF", "NO", "ONE")
        harness.wait_for("its priority", lambda: c.info()["slave_priority"] == "0")
    assert b"priority:0\r\n" in c.command("KVSTASH", "STATE")
    for m in (a, b, c):
        assert m.command("CONFIG", "SET", "quorum-members", names) == "OK"
    follow(a, b, c)
    harness.wait_for("its priority again", lambda: c.info()["slave_priority"] == "100")


def the_group_ends(group):
    c, *others = led(group)
    for m in c, *others:
        m.command("CONFIG", "SET", "quorum-members", "")
    follow(c, *others)
    for m in others:
        m.freeze(signal.SIGSTOP)
    assert c.command("SET", "alone", 1) == "OK"


CASES = (
    a_wrong_list, one_vote_each, a_sentinel_that_has_lost_the_group, garbage,
    answers_of_whom_nobody_follows, reads_go_on,
    another_one_is_elected, a_primary_that_is_taken_out,
    a_replica_that_is_taken_out, the_group_ends,
)  # fmt: skip
