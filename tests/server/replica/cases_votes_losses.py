"""cases_votes_losses.py - members of a group (quorum-members) that come back with less than they
had, or with a promise that cannot be read; and servers that become a group with the data that they
have."""
import contextlib
import os
import signal

import harness
import slow_loads
from replica_group import Member, elected, follow, follows, is_held, lead, leads, led, vote


def holds(member, token):
    """Does it promise its vote?"""
    reply = member.command("REPLCONF", "kvstash-hold", token)
    if isinstance(reply, harness.Error):
        assert "Cannot store a vote" in reply.text, reply
        return False
    return "granted=1" in reply


def a_token_without_its_data(group):
    """b leads, and loses its region before anybody has followed it. What it has then is old,
    however new its token is."""
    a, b, c = led(group)
    assert a.command("SET", "told", 1) == "OK"
    lead(b)
    b.kill()
    b.forget()
    b.start()
    lead(b)
    follow(b, a, c)
    assert b.command("GET", "told") == b"1", "what a client was told is lost"


def a_promise_that_cannot_be_read(group):
    b, c, _ = led(group)
    file = os.path.join(c.dir, "kvstash.token")
    c.kill()
    c.forget()
    with open(file, "w", encoding="utf-8") as f:
        f.write("garbage")
    c.start()
    assert not holds(c, 1000), "it may have promised that one to another server"
    c.expect_logged("cannot be read")
    with open(file, encoding="utf-8") as f:
        assert f.read() == "garbage", "nobody can repair it any more"
    os.unlink(file)
    follow(b, c)


def a_silent_primary_and_an_empty_member(group):
    """b alone has the data, and its link to a stays open until repl-timeout. c may have confirmed
    writes that only a has, so both wait for the operator."""
    a, b, c = led(group)
    assert a.command("SET", "n", 7) == "OK"
    harness.wait_for("b has the write", lambda: b.command("GET", "n") == b"7")
    a.freeze(signal.SIGSTOP)
    try:
        c.kill()
        c.forget()
        c.start()
        c.expect_logged("may lack the last writes")
        assert b.command("KVSTASH", "TAKEOVER") == "OK"
        harness.wait_for("a new primary", lambda: has(b, b"7") or has(c, b"7"), 45)
    finally:
        a.freeze(signal.SIGCONT)
    follow(*((b, a, c) if leads(b) else (c, a, b)))


def write_to_all(primary, value):
    with primary.connect() as writer:
        assert writer.command("SET", "n", value) == "OK"
        assert writer.command("WAIT", 2, 0) == 2


def a_handover_after_a_token_that_was_not_stored(group):
    """b keeps reporting that token, which must not look like a newer election."""
    a, b, c = led(group)
    obstacle = os.path.join(b.dir, "kvstash.token.new")
    write_to_all(a, 8)
    os.mkdir(obstacle)
    with b.connect() as order:
        order.send("REPLICAOF", "NO", "ONE")
        b.expect_logged("kvstash.token cannot be written")
        follow(a, b)
    os.rmdir(obstacle)
    write_to_all(a, 9)
    a.process.terminate()
    a.process.wait(harness.STOP_S)
    harness.wait_for("a successor", lambda: has(b, b"9") or has(c, b"9"))
    a.start()
    led(group)


def has(member, value):
    with contextlib.suppress(OSError, EOFError):
        return leads(member) and member.command("GET", "n") == value
    return False


def servers_become_a_group(_):
    """They restart with their regions and quorum-members, which are names here: nothing is lost or
    runs twice."""
    group = [Member("kvstash") for _ in range(3)]
    a, b, c = group
    try:
        a.start()
        b.start(a)
        c.start(a)
        harness.wait_for("followers", lambda: follows(b, a) and follows(c, a))
        assert a.command("INCR", "n") == 1
        harness.wait_for("equal data", lambda: b.command("GET", "n") == b"1")
        b.kill()
        c.kill()
        with a.connect() as client:
            assert [client.command("INCR", "n") for _ in range(99)][-1] == 100
        a.kill()
        vote(group, "localhost")
        a.start()
        b.start(a)
        c.start(a)
        # it may lead for a moment before it hears that it is to be elected first
        harness.wait_for("a leader with all data", lambda: has(a, b"100"))
        harness.wait_for("its followers", lambda: follows(b, a) and follows(c, a))
        numbers = lambda: {m.command("GET", "n") for m in group}  # noqa: E731
        harness.wait_for("the same data", lambda: numbers() == {b"100"})
    finally:
        for m in group:
            m.end()


def power_fails_everywhere(group):
    """Three logs are left. That of a deposed primary is the longest; what its replicas' next
    primary has told clients counts."""
    a, b, c = led(group)
    for m in (b, c):
        m.freeze(signal.SIGSTOP)
    with a.connect(timeout=0.5) as client:
        client.send_raw(b"".join(harness.encode("INCR", "held") for _ in range(1000)))
        harness.wait_for("nobody confirms them", lambda: is_held(a, "GET", "held"))
    a.kill()
    for m in (b, c):
        m.freeze(signal.SIGCONT)
    harness.wait_for("another leader", lambda: c.command("REPLICAOF", "NO", "ONE") == "OK")
    follow(c, b)
    with c.connect() as client:
        assert client.command("SET", "told", 1) == "OK"
        assert client.command("WAITAOF", 1, 1, 10000) == [1, 1], "two disks have it"
    b.kill()
    c.kill()
    for m in group:
        m.forget()
    for m in group:
        m.start()
    harness.wait_for("a leader", lambda: a.command("REPLICAOF", "NO", "ONE") == "OK")
    harness.wait_for("it leads", lambda: leads(a))
    follow(a, b, c)
    assert a.command("GET", "told") == b"1", "what a client was told is lost"


def the_stale_one_loads_first(group):
    """All start at once. c has missed a write, and is ready while the others still load their
    files. They must not count as empty."""
    a, b, c = led(group)
    slow_loads.fill(a)
    c.kill()
    assert a.command("SET", "missed", 1) == "OK"
    a.kill()
    b.kill()
    for m in group:
        m.forget()
    with slow_loads.slowly(a), slow_loads.slowly(b):
        since = len(c.log())
        c.start()
        decided = "wait for 127.0.0.1", "this server is now the primary"
        harness.wait_for("c has asked", lambda: any(w in c.log()[since:] for w in decided))
    elected(*group)
    primary = led(group)[0]
    assert primary.command("GET", "missed") == b"1", "what a client was told is lost"
    assert primary.command("DEL", *slow_loads.KEYS) == len(slow_loads.KEYS)


CASES = (a_token_without_its_data, a_promise_that_cannot_be_read,
         a_silent_primary_and_an_empty_member, a_handover_after_a_token_that_was_not_stored)
ALWAYS = power_fails_everywhere, the_stale_one_loads_first, servers_become_a_group
