#!/usr/bin/python3
"""quick_sentinel_secure.py - kvstash-sentinels over TLS, with users and passwords.

Sentinels reach servers and each other over TLS, by certificates of one authority. They log in at
the servers as one user, and at each other as another, who alone may ask for the etcd cluster's key.
"""
import os
import shutil
import signal
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import tls_parts  # noqa: E402
from replica_group import Member  # noqa: E402
from sentinels import NAME, Sentinel  # noqa: E402

GUARD = (
    "sentinel sentinel-user guard",
    "sentinel sentinel-pass between-us",
    "user guard on >between-us +sentinel|engine",  # all that 6b70a199 needed
    "user default on nopass ~* &* +@all -sentinel|engine",
)


class At:
    """Where the sentinels are told that the primary is."""

    def __init__(self, port):
        self.address, self.port = "127.0.0.1", port


def tls_lines(ca, port):
    return (
        "tls-port %d" % port,
        "tls-cert-file %s" % ca.path("server.crt"),
        "tls-key-file %s" % ca.path("server.key"),
        "tls-ca-cert-file %s" % ca.path("ca.crt"),
        "tls-replication yes",
    )


def knows(sentinel, others, port):
    """The other sentinel, the replica, and that this one leads."""
    try:
        facts = sentinel.master()
    except (OSError, EOFError, TypeError):
        return False
    got = facts["num-other-sentinels"], facts["num-slaves"], facts["port"], facts["flags"]
    return got == (str(others), "1", str(port), "master")


def is_replica(member):
    """The order that makes it one also has it close its clients."""
    try:
        return member.command("ROLE")[0] == b"slave"
    except (EOFError, ConnectionError):
        return False


def needs_the_right_to_pause(sentinel, members):
    """A primary whose writers the sentinel may not stop is not replaced by order: writes could be
    lost. The answer names the right."""
    def order():
        return sentinel.command("SENTINEL", "FAILOVER", NAME)

    def may(rule):
        for m in members:
            assert m.command("ACL", "SETUSER", "watcher", rule) == "OK"

    may("-client|pause")
    harness.wait_for(
        "it says what is missing", lambda: "+client|pause" in getattr(order(), "text", ""))
    assert members[1].command("ROLE")[0] == b"master"
    may("+client|pause")
    harness.wait_for("it takes the order", lambda: order() == "OK")
    harness.wait_for("the first one leads", lambda: members[0].command("ROLE")[0] == b"master")


def says(sentinel, words):
    return words in getattr(sentinel.command("SENTINEL", "CKQUORUM", NAME), "text", "")


def an_old_password_is_told(sentinels, members):
    """Before the primary fails: the servers let in for ever who is in."""
    for m in members:
        assert m.command("ACL", "SETUSER", "watcher", "resetpass", ">newer") == "OK"
        m.command("CLIENT", "KILL", "TYPE", "pubsub")  # the other connections go on
    for s in sentinels:
        harness.wait_for("it tells", lambda s=s: says(s, "SENTINEL SET %s auth-pass" % NAME))
        harness.wait_for("it reaches the leader", lambda s=s: s.master()["flags"] == "master")
        assert s.command("SENTINEL", "SET", NAME, "auth-pass", "newer") == "OK"
        harness.wait_for("another one could lead", lambda s=s: s.can_change(2))


def a_group_without_its_password_is_told(sentinel, primary, port):
    """SENTINEL MONITOR has none, and does not know who follows."""
    with primary.connect() as c:
        assert c.command("CONFIG", "SET", "requirepass", "word") == "OK"
        assert sentinel.command("SENTINEL", "REMOVE", NAME) == "OK"
        assert sentinel.command("SENTINEL", "MONITOR", NAME, "127.0.0.1", port, 2) == "OK"
        harness.wait_for("it tells", lambda: says(sentinel, "SENTINEL SET %s auth-pass" % NAME))
        words = "auth-user", "watcher", "auth-pass", "newer"
        assert sentinel.command("SENTINEL", "SET", NAME, *words) == "OK"
        assert c.command("CONFIG", "SET", "requirepass", "") == "OK"
    harness.wait_for("another one could lead", lambda: sentinel.can_change(2))


def a_relay_ends_with_its_right(sentinel):
    """Who has asked for the etcd cluster is listed, and loses it as any client its connection."""
    own = sentinel.command("SENTINEL", "MYID")
    relay = "SENTINEL", "RELAY", own, "CLIENT", "a" * 40, "127.0.0.1", 1, "PLAIN"
    for order in (
        ("CLIENT", "KILL", "USER", "visitor"),
        ("ACL", "SETUSER", "visitor", "-sentinel|engine"),
        ("ACL", "DELUSER", "visitor"),
    ):
        sentinel.command("ACL", "SETUSER", "visitor", "on", ">word", "+sentinel|engine")
        with sentinel.connect() as c:
            assert c.pipeline([("AUTH", "visitor", "word"), relay]) == ["OK", "OK"]
            c.send_raw(b"GET /version HTTP/1.1\r\nHost: engine\r\n\r\n")
            assert b"200 OK" in c.sock.recv(4096)
            assert b"user=visitor" in sentinel.command("CLIENT", "LIST")
            assert not isinstance(sentinel.command(*order), harness.Error), order
            assert c.read_to_end() == b"", order
        harness.wait_for(
            "it is gone", lambda: b"user=visitor" not in sentinel.command("CLIENT", "LIST"))


def take_another_password(sentinels):
    """While they run. Then the one whose etcd the other one uses begins anew, and lets in only who
    knows the new password."""
    for words in (
        ("ACL", "SETUSER", "guard", ">newer-one"),
        ("SENTINEL", "CONFIG", "SET", "sentinel-pass", "newer-one"),
        ("ACL", "SETUSER", "guard", "<between-us"),
        ("SENTINEL", "FLUSHCONFIG"),
    ):
        for s in sentinels:
            assert s.command(*words) == "OK", words
    founder = next(s for s in sentinels if "creating an etcd" in s.log())
    founder.kill()
    founder.start()
    harness.wait_for("they agree again", lambda: all(s.can_change(2) for s in sentinels))


def take_other_certificates(ca, sentinels, members):
    """Of another authority, while they run. Then one of them begins anew, and servers and sentinels
    prove to it who they are now, also to its etcd cluster."""
    ca.renew()
    ca.issue("server")
    for m in members:
        words = []
        for name, file in ("cert", "server.crt"), ("key", "server.key"), ("ca-cert", "ca.crt"):
            other = os.path.join(m.dir, file)
            shutil.copy(ca.path(file), other)
            words += "tls-%s-file" % name, other
        assert m.command("CONFIG", "SET", *words) == "OK"
    for s in sentinels:
        s.process.send_signal(signal.SIGHUP)
        harness.wait_for("they are read", lambda s=s: "were reloaded" in s.log())
    for s in sentinels:
        s.kill()
        s.start()
        harness.wait_for("they agree again", lambda: all(x.can_change(2) for x in sentinels))


def main():
    directory = tempfile.mkdtemp(prefix="kvstash-test-")
    ca = tls_parts.Authority(os.path.join(directory, "ca"))
    ca.issue("server")
    ports = [harness.free_port() for _ in range(2)]
    members = [
        Member("redis-server", *tls_lines(ca, p), "user watcher on >secret allchannels +@all")
        for p in ports
    ]
    more = (
        "sentinel auth-user %s watcher" % NAME,
        "sentinel auth-pass %s secret" % NAME,
        "sentinel down-after-milliseconds %s 3000" % NAME,
        *GUARD,
    )
    sentinels = []
    try:
        members[0].start()
        members[1].append("replicaof 127.0.0.1 %d" % ports[0])
        members[1].start()
        sentinels += [
            Sentinel(At(ports[0]), own=True, more=(*tls_lines(ca, harness.free_port()), *more))
            for _ in range(2)
        ]
        harness.wait_for(
            "they know each other", lambda: all(knows(s, 1, ports[0]) for s in sentinels))
        clients = members[0].command("CLIENT", "LIST").decode().splitlines()
        assert sum("name=sentinel-" in c and "user=watcher" in c for c in clients) == 4, clients
        refused = sentinels[0].command("SENTINEL", "ENGINE")
        assert refused.text.startswith("NOPERM"), refused

        sentinels[1].fail_over()
        harness.wait_for(
            "the other one leads", lambda: all(knows(s, 1, ports[1]) for s in sentinels))
        assert members[1].command("ROLE")[0] == b"master"
        harness.wait_for("the first one follows", lambda: is_replica(members[0]))
        needs_the_right_to_pause(sentinels[0], members)
        a_relay_ends_with_its_right(next(s for s in sentinels if "creating an etcd" in s.log()))
        take_another_password(sentinels)
        take_other_certificates(ca, sentinels, members)
        an_old_password_is_told(sentinels, members)
        a_group_without_its_password_is_told(sentinels[1], members[0], ports[0])
    finally:
        for x in sentinels + members:
            x.end()
        shutil.rmtree(directory, ignore_errors=True)


harness.run(main)
