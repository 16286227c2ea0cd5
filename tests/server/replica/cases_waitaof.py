"""cases_waitaof.py - WAITAOF: whose disks have what a client has written; a replica tells it with
FACK, redis-server 7.0 does not."""
import os
import signal

import harness
import replica_pair
from replica_group import freeze

FILE = ("--appendonly", "yes")
NO_FILE = harness.Error(
    "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled."
)


def refuses(c):
    """In the words of Redis 7.2."""
    for words, text in (
        ((2, 0, 0), "value is out of range, value must between 0 and 1"),
        (("x", 0, 0), "value is not an integer or out of range"),
        ((0, -1, 0), "value is out of range, must be positive"),
        ((0, 0, "x"), "timeout is not an integer or out of range"),
        ((0, 0, -1), "timeout is negative"),
    ):
        assert c.command("WAITAOF", *words) == harness.Error("ERR " + text), words


def own_disk(server, c):
    """Of a server that nobody follows."""
    for policy in "everysec", "always":
        server.command("CONFIG", "SET", "appendfsync", policy)
        assert c.command("INCR", "n") and c.command("WAITAOF", 1, 0, 0) == [1, 0], policy
    server.command("CONFIG", "SET", "appendfsync", "no")
    c.command("INCR", "n")
    assert c.command("WAITAOF", 1, 0, 100) == [0, 0], "nobody has synced it"
    c.command("MULTI")
    c.command("WAITAOF", 1, 1, 0)
    assert c.command("EXEC") == [[0, 0]], "no wait in a transaction"
    c.send("WAITAOF", 1, 0, 0)
    harness.wait_for("it waits", lambda: server.info("clients")["blocked_clients"] == "1")
    server.command("CONFIG", "SET", "appendonly", "no")
    assert c.read() == NO_FILE and c.command("WAITAOF", 1, 0, 0) == NO_FILE
    assert c.command("WAITAOF", 0, 0, 0) == [0, 0]
    server.command("CONFIG", "SET", "appendfsync", "everysec", "appendonly", "yes")
    assert c.command("WAITAOF", 1, 0, 0) == [1, 0], "as soon as the new file stands"


def others_disks(primary, other, c):
    with harness.Kvstash(*FILE) as replica:
        replica_pair.follow(replica, primary)
        replica_pair.follow(other, primary)
        assert c.command("INCR", "n") and c.command("WAITAOF", 1, 1, 0) == [1, 1]
        assert c.command("WAITAOF", 0, 2, 300)[1] == 1, "the other has no file"
        freeze(replica, signal.SIGSTOP)
        c.command("INCR", "n")
        assert c.command("WAITAOF", 0, 1, 300)[1] == 0
        c.send("WAITAOF", 0, 1, 0)
        freeze(replica, signal.SIGCONT)
        assert c.read()[1] == 1
        assert replica.command("WAITAOF", 0, 0, 0).text.startswith(
            "ERR WAITAOF cannot be used with replica instances."
        )
        replica.kill_everything()
        os.unlink(replica.region)  # as after a power cut: only files are left
        replica.start()
        assert replica.command("GET", "n") == primary.command("GET", "n")


def whose_disks_have_it(s):
    with harness.settings({"appendonly": "yes", "appendfsync": "everysec"}, s.ours):
        with s.ours.connect() as c:
            refuses(c)
            own_disk(s.ours, c)
            others_disks(s.ours, s.second, c)


CASES = (whose_disks_have_it,)
