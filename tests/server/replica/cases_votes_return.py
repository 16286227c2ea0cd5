"""cases_votes_return.py - servers of quorum-members come back by themselves: a majority is enough
after an orderly end, and after a power cut when an operator gives the others up; a restored
backup replaces what the others had. Clients that wait in vain are told why within seconds."""
import contextlib
import os
import re
import shutil
import signal
import time

import harness
from group_restore import start_from_backup
from replica_group import Member, follow, follows, is_told, lead, leads, led, make_group
from replica_group import elected, wait_for_lease


def end(member):
    """In order."""
    member.process.terminate()
    member.process.wait(harness.STOP_S)


def cut_power(member):
    """Nobody writes anything more, and what was in memory alone is gone."""
    member.freeze(signal.SIGKILL)
    member.process.wait(harness.STOP_S)
    member.forget()


def elect_without_loss(*members):
    """They have just started, and choose a primary by themselves."""
    assert elected(*members).info()["quorum_may_lack_writes"] == "0", "nothing can be missing"


def after_an_orderly_end(group):
    """The one that is away led."""
    a, b, c = led(group)
    for n in range(100):
        assert a.command("INCR", "n") == n + 1
    for m in a, b, c:
        end(m)
    b.start(a)
    c.start(a)
    elect_without_loss(b, c)
    lead(b)
    follow(b, c)
    assert b.command("GET", "n") == b"100", "what a client was told is lost"
    a.start(b)
    follow(b, a)


def after_a_power_cut(group):
    """Two come back from files that may lack the end. They wait for the third one, until an
    operator has one of them lead without it."""
    b, c, a = led(group)
    assert b.command("SET", "n", 100) == "OK"
    for m in a, b, c:
        cut_power(m)
    b.start(a)
    c.start(a)
    told = b.command("REPLICAOF", "NO", "ONE")
    assert told.text.startswith("NOQUORUM") and "may lack" in told.text, told
    assert b.command("KVSTASH", "TAKEOVER") == "OK"
    b.expect_logged("may be missing")
    assert b.info()["quorum_may_lack_writes"] == "1"
    follow(b, c)
    lead(c)
    follow(c, b)
    assert c.command("GET", "n") in (None, b"100")
    a.start(c)
    follow(c, a)


def rests(member):
    """Nothing is written while its primary says nothing but that it lives."""
    token = os.path.join(member.dir, "kvstash.token")
    before = os.stat(token).st_mtime_ns
    time.sleep(1.5)
    return os.stat(token).st_mtime_ns == before


def has_noted_its_end(member, token):
    """Its kvstash.token says how far its log reaches with this primary's data. One that has just
    begun to lead or to follow writes that a moment later, and clients do not wait for it."""
    with open(os.path.join(member.dir, "kvstash.token"), encoding="ascii") as f:
        text = f.read()
    return "\ndata %s " % token in text and "\nwhole " in text


def with_each_write_on_the_disk(group):
    """appendfsync always: a power cut takes nothing, and nobody is waited for. Each of the three is
    away once, so also the one that led, or the only replica that has the last writes."""
    a, b, c = led(group)
    told = int(a.command("GET", "n") or 0)
    assert a.command("SET", "k", 1) == "OK"
    harness.wait_for("an idle follower", lambda: rests(b))
    for away in a, b, c:
        primary = next(m for m in group if leads(m))
        late = next(m for m in group if m is not primary)
        token = primary.info()["quorum_token"]
        for m in group:
            harness.wait_for("the end of its log", lambda m=m, t=token: has_noted_its_end(m, t))
        for _ in range(10):
            told += 1
            assert primary.command("INCR", "n") == told
        late.freeze(signal.SIGSTOP)
        for _ in range(10):
            told += 1
            assert primary.command("INCR", "n") == told
        for m in group:
            cut_power(m)
        first, second = (m for m in group if m is not away)
        for m in first, second:
            m.start(None if m is primary else primary)
        elect_without_loss(first, second)
        lead(first)
        follow(first, second)
        assert first.command("GET", "n") == b"%d" % told, "what a client was told is lost"
        away.start(first)
        follow(first, away)


def expired_by(member):
    """How many keys it has removed because their time was over."""
    return int(re.search(rb"expired_keys:(\d+)", member.command("INFO", "stats")).group(1))


def nobody_waits_for_ever(group):
    """No majority follows it: clients are told so, and who is missing."""
    primary, *others = led(group)
    assert primary.command("SET", "k", 1) == "OK"
    assert primary.command("SET", "brief", 1, "PX", 2000) == "OK"
    expired = expired_by(primary)
    for m in others:
        m.freeze(signal.SIGSTOP)
    primary.expect_logged("no majority of the group is connected")
    for command in ("GET", "k"), ("SET", "k", 2), ("EVAL", "return redis.call('GET', 'k')", 0):
        with primary.connect() as c:  # it is told, or the connection's time is over
            told = c.command(*command)
            assert told.text.startswith("MASTERDOWN") and str(others[0].port) in told.text, told
    assert str(others[1].port) in primary.info()["quorum_fault"]
    time.sleep(2)
    assert expired_by(primary) == expired, "it deletes what another leader may have again"
    for m in others:
        m.freeze(signal.SIGCONT)
    harness.wait_for("its clients again", lambda: primary.command("GET", "k") == b"1")
    harness.wait_for("the end of a key", lambda: expired_by(primary) > expired)


def take_password(member, word):
    assert member.command("CONFIG", "SET", "requirepass", word, "masterauth", word) == "OK"
    member.password = word


def with_an_old_password(group):
    """The others got a new one while the primary was away. They run, so nobody is to start them."""
    primary, *others = led(group)
    for m in group:
        take_password(m, "old")
    primary.kill()
    for m in others:
        take_password(m, "new")
    primary.start(None, "--requirepass", "old", "--masterauth", "old")

    def names_both(text):
        named = text.partition("masterauth here to match ")[2]
        return all(str(m.port) in named for m in others) and "start " not in text
    harness.wait_for("the reason", lambda: names_both(primary.info()["quorum_fault"]))
    harness.wait_for("clients are told it", lambda: names_both(primary.command("GET", "k").text))
    take_password(primary, "new")
    harness.wait_for("a majority", lambda: primary.info()["quorum_answers"] == "1")
    for m in group:
        take_password(m, "")


def replicas_find_the_primary(group):
    """They were restarted, and nobody tells them whom to follow, as when the sentinels' etcd
    cluster has no majority. The primary needs one of them."""
    primary, *others = led(group)
    assert primary.command("SET", "k", "before") == "OK"
    for m in others:
        end(m)
    for m in others:
        m.start()

    def led_by(primary):  # the same one, unless their start took long
        return leads(primary) and all(follows(m, primary) for m in group if m is not primary)

    harness.wait_for("all follow one of them", lambda: any(map(led_by, group)))
    primary = next(filter(leads, group))
    wait_for_lease(primary)
    assert primary.command("GET", "k") == b"before"


def the_last_primary_does_not_return(group):
    """CONFIG REWRITE has written its address into the others' files."""
    primary, *others = led(group)
    assert primary.command("SET", "k", "before") == "OK"
    for m in others:
        assert m.command("CONFIG", "REWRITE") == "OK"
    for m in others + [primary]:
        end(m)
    for m in others:
        m.start()
        m.write(m.lines)  # for its next start
    elected(*others)
    primary.start()
    assert led(group)[0].command("GET", "k") == b"before"


def is_replaced(group):
    """Its primary dies, and an administrator has another one lead: the third one finds it, and the
    old primary when it is back."""
    a, b, c = led(group)
    assert a.command("SET", "k", 1) == "OK"
    a.kill()
    lead(b)
    harness.wait_for("c follows it", lambda: follows(c, b))
    harness.wait_for("its answer", lambda: is_answered(b))
    a.start()
    harness.wait_for("a follows it", lambda: follows(a, b))


def hands_over(group):
    """The primary lives, and its configuration names no other one, which it would follow at
    once."""
    led(group)[0].kill()
    next(m for m in group if m.process.poll() is not None).start()
    a, b, c = led(group)
    lead(b)
    harness.wait_for("both follow it", lambda: follows(a, b) and follows(c, b))


def only_one_is_told(group):
    is_replaced(group)
    hands_over(group)


def orders_are_answered(group):
    """A primary that is to follow another server closes its clients, but not the one that ordered
    it, also if its workers are late with the answer."""
    for _ in range(12):
        a, b, _ = led(group)
        others = [a.connect() for _ in range(6)]
        with a.connect() as c:
            c.send("REPLICAOF", "127.0.0.1", b.port)
            for other in others:
                other.send("DEBUG", "SLEEP", 0.15)
            assert c.read() == "OK"
        for other in others:
            other.close()
        lead(b)


def two_follow_each_other(group):
    """The primary is told so by mistake. Neither says that it has a primary; the log tells what
    helps."""
    a, b, c = led(group)
    assert a.command("REPLICAOF", "127.0.0.1", b.port) == "OK"
    c.expect_logged("REPLICAOF NO ONE")
    assert not follows(a, b) and not follows(b, a)
    lead(b)
    harness.wait_for("both follow it", lambda: follows(a, b) and follows(c, b))


def a_server_without_a_vote(group):
    """It is new, and was told to follow one that follows itself."""
    primary, replica, _ = led(group)
    names = primary.command("CONFIG", "GET", "quorum-members")[1].decode()
    guest = Member("kvstash", "quorum-members " + names)
    try:
        guest.start(replica)
        harness.wait_for("it finds the leader", lambda: follows(guest, primary))
    finally:
        guest.end()


def a_new_disk_where_all_confirm(_):
    """The primary dies with its disk, and the next one may answer nobody without it."""
    group = make_group(3, "write-quorum 3")
    a, b, c = group
    try:
        assert a.command("SET", "k", 1) == "OK"
        cut_power(a)
        lead(b)
        harness.wait_for("c takes orders", lambda: is_told(c, "REPLICAOF", "127.0.0.1", b.port))
        os.unlink(os.path.join(a.dir, "kvstash.token"))
        a.start()
        harness.wait_for("a leader that answers", lambda: any(is_answered(m) for m in group))
    finally:
        for m in group:
            m.end()


def is_answered(member):
    """Does it lead, and may it answer? One that steps down closes the connection."""
    with contextlib.suppress(EOFError, ConnectionError):
        return leads(member) and member.command("GET", "k") == b"1"
    return False


def a_restored_backup(group):
    """All end, one begins with the backup on a new disk, and the others copy it. That it goes
    without a new disk shows test_day_pages.py."""
    b, *others = led(group)
    assert b.command("SET", "state", "good") == "OK" == b.command("SAVE")
    backup = os.path.join(b.dir, "backup.rdb")
    shutil.copy(os.path.join(b.dir, "dump.rdb"), backup)
    assert b.command("SET", "state", "bad") == "OK"
    for m in (*others, b):
        end(m)
    for name in "kvstash.token", "kvstash.id":
        os.unlink(os.path.join(b.dir, name))
    start_from_backup(b, others, backup)
    primary = led((b, *others))[0]
    harness.wait_for("it serves", lambda: not isinstance(primary.command("DBSIZE"), harness.Error))
    assert primary.command("GET", "state") == b"good", "what the backup was to replace is back"


CASES = (
    after_an_orderly_end, nobody_waits_for_ever, with_an_old_password, replicas_find_the_primary,
    the_last_primary_does_not_return, only_one_is_told, orders_are_answered,
    two_follow_each_other, a_server_without_a_vote,
    a_restored_backup, after_a_power_cut, a_new_disk_where_all_confirm,
)  # fmt: skip
ALWAYS = (with_each_write_on_the_disk,)
