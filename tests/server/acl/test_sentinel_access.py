#!/usr/bin/python3
"""test_sentinel_access.py - applications ask a group's sentinel with their own user, and acl-audit
records what happens at sentinels, pages and leader-port."""
import base64
import contextlib
import http.client
import os
import pathlib
import re
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import npm  # noqa: E402
import sentinels  # noqa: E402
from own_sentinels import NAME, PASSWORD, single, write  # noqa: E402
from replica_group import Member  # noqa: E402

APP = "user app on >app-secret ~app:* +@read +@write +@connection +info"
FINDS = {"ping", "role", "auth", "hello", "subscribe", "psubscribe", "unsubscribe", "punsubscribe",
         *("client|" + sub for sub in "setname getname setinfo id".split()),
         *("sentinel|" + sub for sub in """get-master-addr-by-name get-primary-addr-by-name master
           masters primary primaries replicas slaves sentinels""".split())}
REDIS_PY = """
import sys, redis.sentinel
login = {"username": "app", "password": "app-secret"}
at = "127.0.0.1", int(sys.argv[1])
sentinel = redis.sentinel.Sentinel([at], sentinel_kwargs=login, **login)
assert sentinel.discover_slaves("mine") == []
assert sentinel.master_for("mine").set("app:client", "redis-py")
"""
IOREDIS = """
const { Redis } = require('ioredis');
const primary = new Redis({ sentinels: [{ host: '127.0.0.1', port: Number(process.argv[1]) }],
  name: 'mine', sentinelUsername: 'app', sentinelPassword: 'app-secret', username: 'app',
  password: 'app-secret', failoverDetector: true });
primary.on('error', (error) => { throw error; });
primary.set('app:client', 'ioredis').then(() => process.exit(0));
"""


def admits(port, *login):
    with harness.Connection(port) as c:
        return c.command("AUTH", *login) == "OK"


def wait_until_admitted(pod, *login):
    def is_admitted():
        with contextlib.suppress(OSError, EOFError):  # the sentinel may still start
            return admits(pod.sentinel_port, *login)
        return False

    harness.wait_for("the login", is_admitted)


def page(port, path, *login):
    """Returns the status, and the address from which it asked."""
    secret = base64.b64encode(":".join(login).encode()).decode()
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, 10)) as c:
        c.request("GET", path, headers={"Authorization": "Basic " + secret} if login else {})
        own = "%s:%d" % c.sock.getsockname()
        return c.getresponse().status, own


def address_of(c):
    return re.search(r" addr=(\S+)", c.command("CLIENT", "INFO").decode())[1]


def a_user_gets_only_what_finds_the_primary(pod):
    """Also one that may do everything on the server."""
    assert pod.command("ACL", "SETUSER", "admin", "on", ">all", "~*", "&*", "+@all") == "OK"
    wait_until_admitted(pod, "admin", "all")
    names = [name.decode() for name in pod.ask(pod.sentinel_port, "COMMAND", "LIST")]
    assert FINDS < set(names)
    with harness.Connection(pod.sentinel_port) as c:
        assert isinstance(c.command("HELLO", 3, "AUTH", "admin", "all", "SETNAME", "x"), dict)
        assert c.command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME)[1] == b"%d" % pod.port
        assert PASSWORD not in str(c.command("SENTINEL", "MASTERS"))
        for name in set(names) - FINDS - {"acl", "client", "sentinel"}:
            errors = [c.command(*name.split("|"), *["x"] * n).text for n in range(7)]
            refused = [e for e in errors if not e.startswith(("ERR wrong number", "ERR unknown s"))]
            assert refused and all(e.startswith("NOPERM") for e in refused), (name, errors)
    assert page(pod.sentinel_pages, "/status", "admin", "all")[0] == 401
    assert pod.ask(pod.sentinel_port, "ACL", "USERS") == [b"default"]


def the_sentinel_follows_changes_of_users(pod):
    port = pod.sentinel_port
    assert not admits(port, "app", "wrong") and not admits(port, "nobody", "app-secret")
    for name, change in ('a"b\'#\xe9', ("DELUSER",)), ("late", ("SETUSER", "off")):
        assert pod.command("ACL", "SETUSER", name, "on", ">first", "db=1", "(~a +get)") == "OK"
        wait_until_admitted(pod, name, "first")
        with harness.Connection(port) as c:
            assert c.command("AUTH", name, "first") == "OK"
            assert pod.command("ACL", "SETUSER", name, "<first", ">second") == "OK"
            wait_until_admitted(pod, name, "second")
            assert not admits(port, name, "first") and c.command("PING") == "PONG"
            assert pod.command("ACL", change[0], name, *change[1:]) in ("OK", 1)
            c.read_to_end()
        assert not admits(port, name, "second")
    users = pathlib.Path(pod.dir, "kvstash-sentinel.users")
    assert users.stat().st_mode & 0o777 == 0o600 and b"app-secret" not in users.read_bytes()


def many_users_last_through_an_upgrade_and_end_with_a_restart(pod):
    with pod.log_in(pod.port) as c:  # more than the megabyte of a configuration file
        added = c.pipeline([("ACL", "SETUSER", "u%d" % i, "on", *(">%d" % p for p in range(100)))
                            for i in range(200)])
        assert set(added) == {"OK"}
    pod.upgrade()
    wait_until_admitted(pod, "u199", "99")
    pod.stop()
    pod.start()
    wait_until_admitted(pod, "app", "app-secret")
    assert not admits(pod.sentinel_port, "u199", "99")


def libraries_find_the_primary(pod):
    write(pod, "app:client", "")
    port = str(pod.sentinel_port)
    subprocess.run([sys.executable, "-c", REDIS_PY, port], check=True, timeout=harness.WAIT_S)
    assert pod.command("GET", "app:client") == b"redis-py"
    if "ioredis" not in sys.argv[1:]:
        print("ioredis comes from npm, and runs only if the command line names it")
        return
    with npm.project("ioredis@5") as folder:
        subprocess.run(["node", "-e", IOREDIS, port], check=True, timeout=60, cwd=folder)
    assert pod.command("GET", "app:client") == b"ioredis"


def a_default_user_without_a_password_stays_out():
    login = "masteruser copier", "masterauth two", "user copier on >two +psync +replconf +ping"
    with single('requirepass ""', *login, APP) as pod:
        pod.password = ""
        pod.start()
        wait_until_admitted(pod, "app", "app-secret")
        assert not admits(pod.sentinel_port, "default", "anything")


def expect_sentinel_audit(port, password, expect_logged):
    with harness.Connection(port) as c:
        assert c.command("AUTH", "w\n1:M fake", "hush").text.startswith("WRONGPASS")
        assert c.command("AUTH", password) == "OK"
        own = address_of(c)
        assert c.command("ACL", "SETUSER", "w", "on", ">hush", "+subscribe") == "OK"
        with harness.Connection(port) as limited:
            assert limited.command("AUTH", "w", "hush") == "OK"
            assert limited.command("INFO").text.startswith("NOPERM")
            assert limited.command("SUBSCRIBE", "a b").text.startswith("NOPERM")
        assert c.command("ACL", "LOG", "RESET") == "OK" and c.command("ACL", "DELUSER", "w") == 1
    for line in (f"login refused who=w\\x0a1:M\\x20fake from={own}",
                 f"login who=default from={own}",
                 f"changed who=default from={own} what=w,on,>(hidden),+subscribe",
                 "refused command who=w", "what=info", "refused channel who=w", "what=a\\x20b",
                 f"log reset who=default from={own}", f"removed who=default from={own} what=w"):
        expect_logged(line)


def the_audit_covers_every_port(pod):
    assert not admits(pod.sentinel_port, "unaudited", "hush")
    assert page(pod.pages, "/metrics", "unaudited", "hush")[0] == 401
    assert pod.command("CONFIG", "SET", "acl-audit", "yes") == "OK"
    harness.wait_for("the setting", lambda: pod.ask(pod.leader_port, "PING")
                     and "users: forwarded" in pod.log())
    expect_sentinel_audit(pod.sentinel_port, PASSWORD, pod.expect_logged)
    for port in pod.pages, pod.sentinel_pages:
        status, own = page(port, "/metrics", "a=b", "hush")
        assert status == 401
        pod.expect_logged(f"login refused who=a\\x3db from={own} what=/metrics")
    assert pod.command("ACL", "SETUSER", "blind", "on", ">hush") == "OK"
    status, own = page(pod.pages, "/metrics", "blind", "hush")
    assert status == 403
    pod.expect_logged(f"refused page who=blind from={own} what=/metrics")
    challenged = page(pod.pages, "/")[1]
    with pod.log_in(pod.leader_port) as c:
        seen_as = address_of(c)
        pod.expect_logged("forwarded from=%s:%d what=%s" % (*c.sock.getsockname(), seen_as))
        assert c.command("ACL", "LOG", "RESET") == "OK" and c.command("MONITOR") == "OK"
    for event in "log reset", "monitor":
        pod.expect_logged(f"users: {event} who=default from={seen_as}")
    for text in "hush", "unaudited", PASSWORD, f"from={challenged} what=/":
        assert text not in pod.log(), text


def a_separate_sentinel_audits_too():
    with contextlib.ExitStack() as stack:
        server = Member("kvstash")
        stack.callback(server.end)
        server.start()
        users = pathlib.Path(server.dir, "sentinel.acl")
        users.write_text("user default on nopass &* +@all\n")
        sentinel = sentinels.Sentinel(server, own=True, more=["acl-audit yes", f"aclfile {users}"])
        stack.callback(sentinel.end)

        def expect_logged(line):
            harness.wait_for(line, lambda: line in sentinel.server.read_log())

        expect_logged("serves on port")
        users.write_text("user default on >new &* +@all\n")
        assert sentinel.command("ACL", "LOAD") == "OK"
        expect_logged("users: loaded who=default")
        expect_sentinel_audit(sentinel.port, "new", expect_logged)


def main():
    pages = harness.free_port()
    with single(APP, "sentinel-prometheus-listen 127.0.0.1:%d" % pages) as pod:
        pod.sentinel_pages = pages
        pod.start()
        wait_until_admitted(pod, "app", "app-secret")
        for case in (
            a_user_gets_only_what_finds_the_primary,
            the_sentinel_follows_changes_of_users,
            libraries_find_the_primary,
            the_audit_covers_every_port,
            many_users_last_through_an_upgrade_and_end_with_a_restart,
        ):
            harness.case(case, pod)
    harness.case(a_default_user_without_a_password_stays_out)
    harness.case(a_separate_sentinel_audits_too)


harness.run(main)
