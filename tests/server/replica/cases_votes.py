"""cases_votes.py - a group of quorum-members: what a client was told survives, whichever member is
told to lead, and a primary that was replaced, or that nobody follows, answers nobody. Case by case,
with three servers that have no files."""
import signal

import harness
from replica_group import elected, follow, follows, lead, leads, led, wait_for_lease

LARGE = "x" * (4 << 20)
JOBS = 20
WORKERS = 4
PAUSE_MS = 3600 * 1000


def is_answered(connection, *command):
    """Not if it is closed, held, or told that nobody leads here."""
    try:
        return not isinstance(connection.command(*command), harness.Error)
    except (EOFError, OSError):
        return False
    finally:
        connection.close()


def first_primary(group):
    """It waits for a majority."""
    a, b, c = group
    a.start()
    assert a.command("SET", "k", 1).text.startswith("READONLY"), "it leads, and nobody voted"
    assert a.command("GET", "k").text.startswith("MASTERDOWN"), "it answers, and does not lead"
    b.start(a)
    c.start(a)
    harness.wait_for("a leader", lambda: leads(a))
    harness.wait_for("its followers", lambda: follows(b, a) and follows(c, a))
    wait_for_lease(a)
    assert a.command("SET", "first", 1) == "OK"


def refuses(primary, *words):
    """With an error that says who is missing."""
    with primary.connect() as c:
        got = c.command(*words)
    return isinstance(got, harness.Error) and "MASTERDOWN" in got.text and "majority" in got.text


def nobody_follows(group):
    """It runs nothing and says why, and what it took for clients that have gone goes back."""
    primary, *replicas = led(group)
    assert primary.command("RPUSH", "jobs", *range(JOBS)) == JOBS
    for f in replicas:
        f.freeze(signal.SIGSTOP)
    workers = [primary.connect() for _ in range(WORKERS)]
    for w in workers:  # before the primary's lease is over
        w.send("BLPOP", "jobs", 1)
    for words in (("GET", "first"), ("SET", "first", 2), ("BLPOP", "jobs", 1), ("EVAL", "", 0)):
        harness.wait_for("%s is refused" % words[0], lambda w=words: refuses(primary, *w))
    assert primary.command("PING") == "PONG"
    primary.expect_logged("no majority of the group")
    for w in workers:
        w.close()
    for f in replicas:
        f.freeze(signal.SIGCONT)
    harness.wait_for("it answers again", lambda: primary.command("GET", "first") == b"1")
    harness.wait_for("all jobs are there", lambda: primary.command("LLEN", "jobs") == JOBS)
    for f in replicas:
        harness.wait_for("it follows", lambda f=f: follows(f, primary))


def writers_pause(group):
    """A primary whose writers CLIENT PAUSE has stopped hands over: they are told at once, and it
    runs what the new primary says, however long the pause was to last."""
    old, new, third = led(group)
    with old.connect() as writer:
        assert writer.command("SET", "a", 1) == "OK"
        assert old.command("CLIENT", "PAUSE", PAUSE_MS, "WRITE") == "OK"
        writer.send("SET", "a", 2)
        lead(new)
        try:
            told = writer.read()
        except (EOFError, ConnectionError):
            told = None
        assert told != "OK", "the old leader took a write"
    follow(new, old, third)
    assert new.command("SET", "a", 3) == "OK"
    harness.wait_for("the old leader has it", lambda: old.command("GET", "a") == b"3")


def lacks_what_was_told(group):
    """b lacks what a client was told, and is told to lead."""
    a, b, c = led(group)
    b.freeze(signal.SIGSTOP)
    with a.connect() as writer:
        for n in range(4):  # more than the sockets between a and b hold
            assert writer.command("SET", "large%d" % n, LARGE) == "OK", "two of three have it"
        assert writer.command("SET", "told", 1) == "OK"
    old = a.connect(timeout=5)
    assert old.command("GET", "told") == b"1"
    a.freeze(signal.SIGSTOP)
    b.freeze(signal.SIGCONT)
    lead(b)
    b.expect_logged("has newer data")
    held = b.is_held("GET", "told")  # unless c has looked for the new primary by then
    assert held or follows(c, b), "it answers though nobody follows it"
    follow(b, c)
    assert b.command("MGET", "first", "told") == [b"1", b"1"], "what a client was told is lost"
    assert b.command("SET", "next", 1) == "OK"

    # a wakes: nobody may believe that it still leads
    a.freeze(signal.SIGCONT)
    assert not is_answered(old, "GET", "next")
    assert not is_answered(a.connect(timeout=1), "SET", "late", 1)
    follow(b, a)
    harness.wait_for("equal data", lambda: a.command("GET", "next") == b"1")
    assert b.command("GET", "late") is None


def all_power_is_lost(group):
    """The regions too."""
    a, b, c = led(group)
    token = int(a.info()["quorum_token"])
    for m in a, b, c:
        m.kill()
        m.forget()
    a.start()
    b.start(a)
    c.start(a)
    primary = elected(*group)  # any: whom the others were to follow counts at their first start
    assert int(primary.info()["quorum_token"]) > token, "a token was given twice"


CASES = nobody_follows, writers_pause, lacks_what_was_told, all_power_is_lost
