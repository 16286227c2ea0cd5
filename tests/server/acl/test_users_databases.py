#!/usr/bin/python3
"""The rules db=, alldbs and resetdbs keep a user in its databases.

With VALKEY91 set to the valkey-server of Valkey 9.1, that must give the replies of RULES and
REQUESTS too.
"""
import os
import shlex
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402

DENIED = harness.Error("NOPERM No permissions to access database")
SYNTAX, RANGE = "Syntax error", "The provided database ID is out of range"
# Rules, and what ACL GETUSER shows then, or the error.
RULES = {"db=1": b"db=1", "DB=3,1,1,10": b"db=1,3,10", "db=1 db=2": b"db=2", "resetdbs": b"",
         "db=+1,02": b"db=1,2", "db=2147483647": b"db=2147483647", "alldbs db=0": b"db=0",
         "db=": SYNTAX, "db=1,": SYNTAX, "db=,1": SYNTAX, "db=1,,2": SYNTAX, "db=a": SYNTAX,
         "db=-": SYNTAX, "db=-1": RANGE, "db=2147483648": RANGE, "db=" + "9" * 30: RANGE}
# Of a user with db=1,2, who begins in database 0. '-' marks what is denied.
REQUESTS = """
-GET a; -DBSIZE; -KEYS *; -SCAN 0; -RANDOMKEY; -WATCH a; -FLUSHDB; -EVAL 'return 1' 0
-MEMORY USAGE a; -FUNCTION FLUSH; -BLPOP a 1
PING; PUBLISH a b; SPUBLISH a b; FUNCTION LIST; INFO; SWAPDB 1 2; SELECT 99; SELECT x; -SELECT 0
MULTI; SELECT 1; GET a; EXEC; GET a; FLUSHDB; EVAL 'return 1' 0
-MOVE a 0; MOVE a 2; MOVE a 99; COPY a b; COPY a b DB 2; -COPY a b DB 0; -COPY a b DB 0 DB 2
COPY db 0; -SWAPDB 1 0; -SWAPDB 0 1; -FLUSHALL; MULTI; -SELECT 0; DISCARD
"""
ALL = "on", "nopass", "~*", "&*", "+@all"


def fields(reply):
    return dict(zip(reply[::2], reply[1::2]))


def login(server, name, *rules):
    assert server.command("ACL", "SETUSER", name, "reset", *rules) == "OK"
    c = server.connect()
    assert c.command("AUTH", name, "x") == "OK"
    return c


def as_in_valkey(server):
    for rules, expected in RULES.items():
        reply = server.command("ACL", "SETUSER", "t", *rules.split())
        if isinstance(expected, str):
            assert reply.text == "ERR Error in ACL SETUSER modifier '%s': %s" % (rules, expected)
        else:
            assert fields(server.command("ACL", "GETUSER", "t"))[b"databases"] == expected, rules
    with login(server, "u", *ALL, "db=1,2") as c:
        for request in REQUESTS.strip().replace("\n", "; ").split("; "):
            reply = c.command(*shlex.split(request.lstrip("-")))
            assert (reply == DENIED) == request.startswith("-"), (request, reply)
    entries = [fields(entry) for entry in server.command("ACL", "LOG", 100)]
    assert {entry[b"reason"] for entry in entries} == {b"database"}
    assert {b"get", b"0", b"flushall"} <= {entry[b"object"] for entry in entries}
    assert int(server.info("stats")["acl_access_denied_db"]) == REQUESTS.count("-")
    assert server.command("ACL", "DRYRUN", "u", "select", 3) == \
        b"User u has no permissions to access database 3"
    assert server.command("ACL", "DRYRUN", "u", "select", 2) == "OK"
    with login(server, "u", *ALL, "db=" + ",".join(map(str, range(16)))) as c:
        assert c.command("FLUSHALL") == "OK"
    with login(server, "u", *ALL, "db=" + ",".join(map(str, range(1, 17)))) as c:
        assert c.command("FLUSHALL") == DENIED


def no_way_around(server):
    server.command("SET", "secret", "x")
    with login(server, "u", *ALL, "db=1") as c:
        assert c.command("MOVE", "secret", 1) == c.command("COPY", "secret", "b", "DB", 1) == DENIED
        assert c.command("COPY", "secret", "b") == DENIED  # Valkey denies these three since 9.1.2
        replies = c.pipeline([["MULTI"], ["SELECT", 99], ["GET", "secret"], ["EXEC"]])
        assert replies[2] == DENIED
        assert c.command("SELECT", 1) == "OK"
        assert c.command("COPY", "a", "b", "DB", 1, "DB", 0) == DENIED
        for call in "'select', 0", "'move', 'a', 0", "'flushall'":
            reply = c.command("EVAL", "return redis.call(%s)" % call, 0)
            assert "No permissions to access database" in reply.text, reply
            assert c.command("EVAL", "return redis.acl_check_cmd(%s)" % call, 0) is None
        assert c.pipeline([["MULTI"], ["SET", "a", 1]]) == ["OK", "QUEUED"]
        server.command("ACL", "SETUSER", "u", "db=2")
        assert c.command("EXEC")[0].text.startswith("NOPERM ACLs rules changed")
        assert c.command("GET", "a") == DENIED
    assert server.command("GET", "secret") == b"x"


def selectors(server):
    with login(server, "s", *ALL, "db=1", "(~* +get +select db=2)") as c:
        assert c.pipeline([["SELECT", 2], ["GET", "a"]]) == ["OK", None]
        assert "'set' command" in c.command("SET", "a", 1).text
        assert c.pipeline([["SELECT", 1], ["SET", "a", 1]]) == ["OK", "OK"]
        assert c.command("MOVE", "a", 2) == DENIED, "one selector must allow both databases"
    shown = fields(server.command("ACL", "GETUSER", "s"))
    assert fields(shown[b"selectors"][0])[b"databases"] == b"db=2"


def shapes_without_a_rule(server):
    for rules in [], ["db=1", "alldbs"], ["db=1", "reset"]:
        server.command("ACL", "SETUSER", "plain", *rules)
        assert b"databases" not in server.command("ACL", "GETUSER", "plain")
        assert not any(b"db" in line for line in server.command("ACL", "LIST") if b"plain" in line)


def saved(server):
    server.command("ACL", "SETUSER", "none", "resetdbs")
    before = server.command("ACL", "LIST")
    assert b"user none off resetchannels resetdbs -@all" in before
    assert server.command("ACL", "SAVE") == "OK"
    server.command("ACL", "SETUSER", "s", "alldbs")
    assert server.command("ACL", "LOAD") == "OK"
    assert server.command("ACL", "LIST") == before


def queued_select_outlives_the_worker(server):
    with login(server, "u", *ALL, "db=1") as c, server.connect() as asker:
        worker = server.worker_of(c)
        assert c.pipeline([["MULTI"], ["SELECT", 1]]) == ["OK", "QUEUED"]
        workers.end(asker, worker)
        assert c.pipeline([["SET", "a", 2], ["EXEC"]]) == ["QUEUED", ["OK", "OK"]]


def main():
    server = harness.Kvstash()
    path = os.path.join(server.dir, "users.acl")
    open(path, "w").close()
    server.options = [*server.options, "--aclfile", path]
    with server:
        for case in (as_in_valkey, no_way_around, selectors, shapes_without_a_rule,
                     queued_select_outlives_the_worker, saved):
            harness.case(case, server)
    if "VALKEY91" not in os.environ:
        print("skipped: the comparison with Valkey, as VALKEY91 does not name its valkey-server")
        return
    with harness.Redis(program=os.environ["VALKEY91"]) as valkey:
        harness.case(as_in_valkey, valkey)


harness.run(main)
