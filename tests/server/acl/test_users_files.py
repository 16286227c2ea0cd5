#!/usr/bin/python3
"""Users in files: lines `user` of a redis.conf, the aclfile as people save it, and mistakes."""
import contextlib
import os
import signal
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

BY_HAND = (
    b"\xef\xbb\xbfuser default on nopass ~* &* +@all\r\n\r\n  user alice on >pw ~a* +get\r\n"
    b"user bob on nopass +@all (~x +set)\r\n# Bob's old line:\r\n  #user bob off\r\n"
)
ALICE = (
    b"user alice on #30c952fab122c3f9759f02a6d95c3758b246b4fee239957b2d4fee46e26170c4 "
    b"~a* resetchannels -@all +get"
)


def write(path, text):
    with open(path, "wb") as f:
        f.write(text if isinstance(text, bytes) else text.encode())
    return path


def read(path):
    with open(path, "rb") as f:
        return f.read()


def again(server):
    server.stop()
    server.start()


def lines_in_the_configuration(server, conf):
    """CONFIG REWRITE keeps who was made at run time."""
    assert server.command("ACL", "LIST")[0] == ALICE
    with server.connect() as c:
        assert c.command("AUTH", "alice", "pw") == "OK"
        assert isinstance(c.command("SET", "a", 1), harness.Error)
    assert server.command("ACL", "SETUSER", "carl", "on", ">x", "~c*", "+@all", "-@admin") == "OK"
    quotes = ("~it's", '%R~"b"', "~c\\", "(~'q +get)")
    assert server.command("ACL", "SETUSER", '"dora"', "on", "nopass", *quotes) == "OK"
    before = server.command("ACL", "LIST")
    assert server.command("CONFIG", "REWRITE") == "OK"
    again(server)
    assert server.command("ACL", "LIST") == before
    many = ["~%d:%s" % (i, "x" * 90) for i in range(60)]
    assert server.command("ACL", "SETUSER", "long", *many) == "OK"
    before = server.command("ACL", "LIST")
    assert server.command("CONFIG", "REWRITE") == "OK"
    again(server)
    assert server.command("ACL", "LIST") == before
    written = read(conf)
    write(conf + ".more", b"user eve on\n")
    write(conf, b"include " + conf.encode() + b".more\n" + written)
    again(server)
    assert server.command("ACL", "SETUSER", "eve", "off") == "OK"
    written = read(conf)
    assert "Rewriting config file" in server.command("CONFIG", "REWRITE").text
    assert read(conf) == written, "a start would find eve twice"


def other_syntax():
    """It has requirepass, and refuses to forget what that does not say."""
    server = harness.Kvstash()
    conf = write(os.path.join(server.dir, "k.conf"), "server: { hz = 10; };\n")
    server.options += ["-c", conf]
    with server, server.connect() as c:
        assert c.command("CONFIG", "SET", "requirepass", "x") == "OK"
        assert c.command("CONFIG", "REWRITE") == "OK"
        written = read(conf)
        assert b'requirepass = "x"' in written
        assert c.command("ACL", "SETUSER", "default", ">y") == "OK"
        assert "Rewriting config file" in c.command("CONFIG", "REWRITE").text
        assert read(conf) == written
        assert c.command("ACL", "SETUSER", "default", "nopass") == "OK"  # as the harness expects


def aclfile(server, path):
    """Read whatever editor saved it; written so that it reads the same; all or nothing counts."""
    before = server.command("ACL", "LIST")
    assert before[0] == ALICE and len(before) == 3
    assert server.command("ACL", "SETUSER", "carl", "on", ">x", "~c*", "+@hash") == "OK"
    assert server.command("ACL", "SAVE") == "OK"
    saved = server.command("ACL", "LIST")
    assert read(path) == b"".join(line + b"\n" for line in saved)
    again(server)
    assert server.command("ACL", "LIST") == saved
    write(path, BY_HAND + b"user eve on +nothing\nuser bob on\n")
    error = server.command("ACL", "LOAD").text
    assert ":7: Error in applying operation '+nothing'" in error, error
    assert "Duplicate user 'bob' found on line 8" in error, error
    assert server.command("ACL", "LIST") == saved
    write(path, BY_HAND)
    with server.connect() as bob, server.connect() as everybody:
        assert bob.command("AUTH", "bob", "x") == "OK"
        assert everybody.command("ACL", "LOAD") == "OK"
        assert bob.read_to_end() == b""
        assert everybody.command("ACL", "LIST") == before
    os.rename(path, path + ".old")
    os.mkdir(path)
    assert "error trying to save the ACLs" in server.command("ACL", "SAVE").text
    assert "opening file" in server.command("ACL", "LOAD").text
    os.rmdir(path)
    os.rename(path + ".old", path)
    assert server.command("ACL", "LIST") == before


def newer_subcommands(server, path):
    """Files of later versions name them, as client libraries ask for them; those of earlier ones
    allow them with the command that they are like."""
    rules = {
        "+client|setinfo +client|no-touch": (True, False),
        "+client|setname": (True, True),
        "+client|setname -client|setinfo": (False, True),
        "+@connection": (True, True),
    }
    write(path, "".join("user u%d on resetchannels -@all %s\n" % u for u in enumerate(rules)))
    assert server.command("ACL", "LOAD") == "OK"
    for i, (rule, allowed) in enumerate(rules.items()):
        info = server.command("ACL", "DRYRUN", "u%d" % i, "CLIENT", "SETINFO", "LIB-NAME", "x")
        name = server.command("ACL", "DRYRUN", "u%d" % i, "CLIENT", "SETNAME", "x")
        assert (info == "OK", name == "OK") == allowed, (rule, info, name)
        told = server.command("ACL", "GETUSER", "u%d" % i)
        kept = told[told.index(b"commands") + 1].decode().split()
        assert sorted(kept) == sorted(["-@all", *rule.split()]), kept


def password(server, path):
    """requirepass is for the default user whom the file lets in without one, as at a start."""
    with server.connect() as c:
        for text in (b"user default on nopass ~* &* +@all\n", b"user alice on\n"):
            write(path, text)
            assert c.command("CONFIG", "SET", "requirepass", "x") == "OK"
            assert c.command("ACL", "LOAD") == "OK"
            assert server.command("PING").text.startswith("NOAUTH")
            with server.connect() as other:
                assert other.command("AUTH", "x") == "OK"
        assert c.command("CONFIG", "SET", "requirepass", "") == "OK"


def newest_is_kept(server, path):
    """The master writes in another order than its workers asked: the later users stay."""
    with contextlib.ExitStack() as stack:
        first, second = (stack.enter_context(c) for c in server.connect_all())
        for i in range(6):
            a, b = (first, second) if i % 2 else (second, first)
            os.kill(server.process.pid, signal.SIGSTOP)
            try:
                a.send("ACL", "SAVE")
                time.sleep(0.05)  # it has read the users by then
                assert b.command("ACL", "SETUSER", "new%d" % i, "on") == "OK"
                b.send("ACL", "SAVE")
                time.sleep(0.05)
            finally:
                os.kill(server.process.pid, signal.SIGCONT)
            assert (a.read(), b.read()) == ("OK", "OK")
            assert b"user new%d " % i in read(path)


def at_once(server, path):
    """Clients of one worker get each their own answer, though they share its master request."""
    write(path, BY_HAND)
    wrong = []

    def client(*command):
        with server.connect() as c:
            for _ in range(20):
                reply = c.command(*command)
                if reply != "OK":
                    wrong.append((command, reply))

    commands = [("ACL", "LOAD"), ("ACL", "SAVE"), ("ACL", "LOAD"), ("ACL", "SAVE")]
    threads = [threading.Thread(target=client, args=command) for command in commands]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    assert not wrong, wrong
    assert len(server.command("ACL", "USERS")) == 3


def ends_with_the_server(server, path):
    """As with redis-server, a shutdown ends the unsaved users, though the region is kept."""
    write(path, BY_HAND)
    assert server.command("ACL", "LOAD") == "OK" == server.command("SET", "kept", 1)
    of_file = server.command("ACL", "USERS")
    assert server.command("ACL", "SETUSER", "eve", "on", "nopass", "~*", "+@all") == "OK"
    assert server.command("ACL", "SETUSER", "alice", "nopass", "+@all") == "OK"
    assert server.command("CONFIG", "SET", "region-keep", "yes") == "OK"
    harness.Server.stop(server)
    server.start()
    assert server.command("GET", "kept") == b"1"
    for _ in range(2):
        assert server.command("ACL", "USERS") == of_file
        assert server.command("ACL", "LIST")[0] == ALICE
        assert server.command("AUTH", "eve", "x").text.startswith("WRONGPASS")
        assert server.command("ACL", "SETUSER", "bob", "~y") == "OK"  # the first change


def many(server, path):
    """Thousands of users take each other's place at once."""
    write(path, "".join("user u%d on nopass ~u%d:* +@read\n" % (i, i) for i in range(3000)))
    assert server.command("ACL", "LOAD") == "OK"
    assert len(server.command("ACL", "USERS")) == 3001
    with server.connect() as c:
        assert c.command("AUTH", "u2999", "x") == "OK"
        assert c.command("GET", "u2999:1") is None
    server.check_region()


def mistakes(directory):
    """The start names file, line and rule."""
    conf, users = os.path.join(directory, "c.conf"), os.path.join(directory, "users")
    for text, said in (
        ("user a on +nothing\n", "c.conf:2: user a: '+nothing': Unknown command"),
        ("user a on (~x +get\n", "c.conf:2: user a: a parenthesis"),
        ("user a on\nuser a off\n", "c.conf:3: Duplicate user a: "),
        ("aclfile %s\nuser a on\n" % users, "cannot be combined"),
        ("aclfile %s\n" % users, "users:1: Error in applying operation '+no'"),
    ):
        write(users, "user a on +no\n")
        write(conf, "hz 10\n" + text)
        done = subprocess.run(
            [harness.KVSTASH, "--test-config", "--redis-conf", conf],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=harness.START_S, check=False)
        assert done.returncode == 1 and said in done.stdout.decode(), (text, done.stdout)


def main():
    server = harness.Kvstash()
    conf = write(os.path.join(server.dir, "r.conf"), "hz 10\nuser alice on >pw ~a* +get\n")
    server.options += ["--redis-conf", conf]
    mistakes(server.dir)
    with server:
        lines_in_the_configuration(server, conf)
    other_syntax()
    server = harness.Kvstash("--aclfile", "users.acl", workers=1)
    path = write(os.path.join(server.dir, "users.acl"), BY_HAND)
    with server:
        aclfile(server, path)
        at_once(server, path)
        ends_with_the_server(server, path)
        many(server, path)
        newer_subcommands(server, path)
    server = harness.Kvstash("--aclfile", "users.acl")
    path = write(os.path.join(server.dir, "users.acl"), BY_HAND)
    with server:
        password(server, path)
        newest_is_kept(server, path)


harness.run(main)
