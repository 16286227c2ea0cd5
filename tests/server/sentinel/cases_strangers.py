"""cases_strangers.py - servers that do not let a kvstash-sentinel in."""
import contextlib
import re

import harness
from sentinels import DOWN_MS, NAME

LOOK_MS = 100  # from one INFO to the next
LONG_MS = 600000


def flags(sentinel):
    """Of the only replica that it knows."""
    found = sentinel.command("SENTINEL", "REPLICAS", NAME)
    return dict(zip(found[0][::2], found[0][1::2]))[b"flags"] if found else b""


def ask(server, *words):
    with server.connect(timeout=harness.REPLY_S) as c:
        assert c.command("AUTH", "other") == "OK"
        return c.command(*words)


def is_linked(server):
    """Who is told to follow closes its clients."""
    with contextlib.suppress(OSError, EOFError):
        return b"master_link_status:up" in ask(server, "INFO", "replication")
    return False


def without_a_password(w):
    """A sentinel that does not know it says that it has no connection, until it is told."""
    def flags(sentinel):
        try:
            return sentinel.master()["flags"].split(",")
        except (OSError, EOFError):
            return []

    def tell(name, value):
        for s in w.own:
            assert s.command("SENTINEL", "SET", NAME, name, value) == "OK"

    tell("down-after-milliseconds", LONG_MS)  # nobody else is to lead meanwhile
    with w.primary.connect() as c:
        assert c.command("CONFIG", "SET", "requirepass", "secret", "masterauth", "secret") == "OK"
        c.command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
        c.command("CLIENT", "KILL", "TYPE", "pubsub")
        for s in w.own:
            harness.wait_for("no connection", lambda s=s: "disconnected" in flags(s))
        tell("auth-pass", "secret")
        for s in w.own:
            harness.wait_for("a connection", lambda s=s: flags(s) == ["master"])
        assert c.command("CONFIG", "SET", "requirepass", "", "masterauth", "") == "OK"
    tell("auth-pass", "")
    tell("down-after-milliseconds", DOWN_MS)


def users(server):
    """As whom the connections of sentinels have logged in."""
    clients = server.command("CLIENT", "LIST").decode().splitlines()
    return sorted(re.search(r" user=(\S+)", c)[1] for c in clients if " name=sentinel-" in c)


def a_stray_server(w):
    """One that leads by itself is brought back, also if the sentinel whose task that is does not
    reach it."""
    replica = w.replica
    sentinels = list(w.own)
    for name in ("first", "second"):
        for m in w.primary, replica:
            m.command("ACL", "SETUSER", name, "on", ">secret", "~*", "&*", "+@all")
    sentinels.sort(key=lambda s: s.command("SENTINEL", "MYID"))
    for s, name in zip(sentinels, ("first", "second")):
        words = ("auth-user", name, "auth-pass", "secret")
        assert s.command("SENTINEL", "SET", NAME, *words) == "OK"
        assert s.command("SENTINEL", "DEBUG", "INFO-PERIOD", LOOK_MS) == "OK"
    harness.wait_for(
        "they know each other",
        lambda: all(s.master()["num-other-sentinels"] == "1" for s in sentinels),
    )
    new = ["first"] * 2 + ["second"] * 2
    harness.wait_for("they have logged in", lambda: users(replica) == new)
    replica.command("CONFIG", "SET", "requirepass", "other")
    ask(replica, "ACL", "DELUSER", "first")
    harness.wait_for("the first is shut out", lambda: b"s_down" in flags(sentinels[0]))

    assert ask(replica, "REPLICAOF", "NO", "ONE") == "OK"
    harness.wait_for("it follows again", lambda: is_linked(replica))
    assert b"s_down" in flags(sentinels[0])


def a_server_that_never_returns(w):
    """A sentinel's file names it alone. CKQUORUM says what to do. The others say who else there is
    (replicator/greet.c), and the sentinel goes on from there: tests/play/test_groups.c,
    new_sentinels_know_only_a_server_that_never_returns."""
    gone = "127.0.0.1", harness.silent_port()
    with w.own[0].connect() as c:
        assert c.command("SENTINEL", "MONITOR", "lost", *gone, 2) == "OK"
        assert c.command("SENTINEL", "SET", "lost", "down-after-milliseconds", DOWN_MS) == "OK"
        harness.wait_for("it says so", lambda: "no other server of lost is known" in getattr(
            c.command("SENTINEL", "CKQUORUM", "lost"), "text", ""))
        names = ["%s:%d" % at for at in (gone, w.primary.at, w.replica.at)]
        assert c.command("SENTINEL", "GREET", *names) == "OK"
        found = [dict(zip(r[::2], r[1::2])) for r in c.command("SENTINEL", "REPLICAS", "lost")]
        assert {int(r[b"port"]) for r in found} == {w.primary.port, w.replica.port}, found
        assert c.command("SENTINEL", "REMOVE", "lost") == "OK"


def a_replica_of_another_group(w):
    """Where nobody votes it may follow one to copy its data. CKQUORUM says what to do."""
    told = "%s:%d is not a primary but a replica of %s:%d" % (*w.replica.at, *w.primary.at)
    with w.own[0].connect() as c:
        assert c.command("SENTINEL", "MONITOR", "named", *w.replica.at, 1) == "OK"
        assert c.command("SENTINEL", "SET", "named", "down-after-milliseconds", DOWN_MS) == "OK"
        harness.wait_for("it says so", lambda: told in getattr(
            c.command("SENTINEL", "CKQUORUM", "named"), "text", ""))
        assert c.command("SENTINEL", "REMOVE", "named") == "OK"


CASES = (
    without_a_password, a_server_that_never_returns, a_replica_of_another_group,
    a_stray_server,  # last: it leaves passwords behind
)  # fmt: skip
