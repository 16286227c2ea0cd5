"""cases_replies.py - a kvstash-sentinel and a redis-sentinel are asked the same.

Both watch one primary. Replies are the same bytes, or have the same fields where they tell times.
"""
import socket

import harness
from sentinels import NAME, Sentinel

SAME = """
PING|PING x|PING x y|GET a|FOO a b c|SENTINEL|SENTINEL FOO|SENTINEL MASTERS x|SENTINEL MASTER nobody
SENTINEL GET-MASTER-ADDR-BY-NAME m|SENTINEL GET-MASTER-ADDR-BY-NAME nobody|SENTINEL REPLICAS nobody
SENTINEL SENTINELS nobody|SENTINEL CKQUORUM nobody|SENTINEL FAILOVER nobody|SENTINEL REMOVE nobody
SENTINEL SET nobody quorum 1|SENTINEL SET m quorum a|SENTINEL SET m quorum 0|SENTINEL SET m x y
SENTINEL SET m quorum|SENTINEL SET m notification-script /bin/true|SENTINEL SET m rename-command a
SENTINEL CONFIG GET *|SENTINEL CONFIG GET announce-*|SENTINEL CONFIG GET x|SENTINEL CONFIG SET x y
SENTINEL CONFIG SET resolve-hostnames x|SENTINEL CONFIG x y|SENTINEL CONFIG|SENTINEL DEBUG
SENTINEL DEBUG info-period x|SENTINEL DEBUG x 1|SENTINEL MONITOR m 127.0.0.1 PORT 1
SENTINEL MONITOR n localhost PORT 1|SENTINEL MONITOR n 127.0.0.1 99999 1
SENTINEL MONITOR n 127.0.0.1 PORT 0|SENTINEL MONITOR n 127.0.0.1 PORT x
SENTINEL MONITOR n 127.0.0.1 x 1|SENTINEL RESET nobody
SENTINEL SIMULATE-FAILURE x|SENTINEL SIMULATE-FAILURE HELP|SENTINEL SIMULATE-FAILURE
SENTINEL PENDING-SCRIPTS|SENTINEL INFO-CACHE nobody|SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 1 0 *
SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 x 0 *|PUBLISH a b|ROLE|ROLE x|AUTH x|AUTH a b|AUTH a b c
CLIENT|CLIENT FOO|CLIENT GETNAME|CLIENT SETNAME a|CLIENT GETNAME|CLIENT LIST TYPE x|CLIENT LIST x
CLIENT KILL 127.0.0.1:PORT|CLIENT KILL TYPE x|CLIENT KILL ID 999999|CLIENT KILL USER nobody
ACL WHOAMI|ACL USERS|ACL LIST|ACL GETUSER default|ACL GETUSER nobody|ACL SETUSER bob +get
ACL DELUSER default|ACL DELUSER nobody|ACL CAT x|ACL CAT|ACL LOG x|ACL LOG RESET|ACL LOG|ACL SAVE
ACL SETUSER bob on >x -@all +ping|ACL LIST|ACL GETUSER bob|ACL DRYRUN bob INFO
ACL DRYRUN bob PING|ACL DRYRUN nobody PING|ACL DRYRUN bob FOO|AUTH bob y|AUTH bob x|INFO|CLIENT ID
ACL WHOAMI|SUBSCRIBE a|PING|SENTINEL MYID x
HELLO x|HELLO 4|HELLO 2 FOO|HELLO 3 AUTH a b|SHUTDOWN x|INFO foo|SUBSCRIBE|COMMAND COUNT x
SUBSCRIBE a|PING|PING x|ROLE|PSUBSCRIBE b*|UNSUBSCRIBE a|UNSUBSCRIBE|PUNSUBSCRIBE|PING|UNSUBSCRIBE
"""
PORT = harness.silent_port()
ENDS = ("SENTINEL MYID x", "COMMAND COUNT x")  # the next line has a connection of its own


def compare(own, stock):
    asked, differ = 0, []
    connections = [own.connect(), stock.connect()]
    for line in SAME.strip().replace("\n", "|").replace("PORT", str(PORT)).split("|"):
        replies = []
        for c in connections:
            c.send(*line.split())
            replies.append(c.read_raw())
        if replies[0] != replies[1]:
            differ.append("%s: ours %r, redis-sentinel's %r" % (line, *replies))
        asked += 1
        if line in ENDS:
            connections = [own.connect(), stock.connect()]
    assert not differ, "\n".join(differ)
    print("%d replies are the same" % asked)
    for line in ("GET-MASTER-ADDR-BY-NAME m", "IS-MASTER-DOWN-BY-ADDR 127.0.0.1 1 0 *"):
        valkeys = line.replace("MASTER", "PRIMARY").split()
        assert own.command("SENTINEL", *valkeys) == own.command("SENTINEL", *line.split()), line
    names = fields(own.command("SENTINEL", "MASTER", NAME))
    assert fields(own.command("SENTINEL", "PRIMARY", NAME)) == names
    assert fields(own.command("SENTINEL", "PRIMARIES")[0]) == names


def fields(reply):
    return [name.decode() for name in reply[::2]]


def look_at_fields(own, stock):
    for question in (("MASTER", NAME), ("REPLICAS", NAME)):
        a, b = (s.command("SENTINEL", *question) for s in (own, stock))
        a, b = (r[0] if isinstance(r[0], list) else r for r in (a, b))
        assert fields(a) == fields(b), "%s: ours %s, redis-sentinel's %s" % (
            question, fields(a), fields(b))
    names, ours = (s.command("COMMAND", "LIST") for s in (stock, own))
    for name in sorted(set(ours) & set(names)):
        a, b = (s.command("COMMAND", "INFO", name)[0] for s in (own, stock))
        if b is None:  # redis-sentinel does not find its own subcommands
            continue
        if name == b"sentinel|failover":
            b[1] = -3  # ours also takes FORCE
        assert a[:2] + [set(a[2])] + a[3:6] + [set(a[6])] == b[:2] + [set(b[2])] + b[3:6] + [
            set(b[6])
        ], "%s: ours %s, redis-sentinel's %s" % (name, a, b)
    print("%d commands are described alike" % len(set(ours) & set(names)))


def ends_whole(w):
    """Who says SHUTDOWN waits until its port is free: the next sentinel may start at once."""
    sentinel = w.own[0]
    with sentinel.connect() as c:
        c.send("SHUTDOWN")
        assert c.read_to_end() == b"", "SHUTDOWN has an answer"
    with socket.socket() as s:
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        s.bind((sentinel.address, sentinel.port))
        s.listen()
    sentinel.process.wait(harness.STOP_S)
    sentinel.start()
    harness.wait_for("it is back", sentinel.answers)


def same_replies(w):
    stock = Sentinel(w.primary)
    try:
        harness.wait_for("it finds the replica", stock.answers)
        compare(w.own[0], stock)
        look_at_fields(w.own[0], stock)
    finally:
        stock.end()


CASES = same_replies, ends_whole
