#!/usr/bin/python3
"""A sentinel takes the server's ACL files and rules, and all that released sentinels took."""
import contextlib
import os
import random
import shutil
import sys
import tempfile
import types

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import released  # noqa: E402
import seeds  # noqa: E402
import sentinels  # noqa: E402

NOBODY = types.SimpleNamespace(address="127.0.0.1", port=harness.silent_port())
OPEN = "user default on nopass ~* &* +@all\n"
WORDS = """on off nopass resetpass >a >b <a reset allkeys resetkeys ~* ~app:* %R~r %W~w allchannels
    resetchannels &* &+sdown &-* allcommands nocommands +@all -@all +PING sanitize-payload
    skip-sanitize-payload clearselectors +get +@none +sentinel|none ~a'b &a"b #12 what""".split()


def wait_for(sentinel):
    def answers():
        assert sentinel.process.poll() is None, sentinel.log()
        with contextlib.suppress(OSError, EOFError):
            return sentinel.command("PING") == "PONG"
        return False
    harness.wait_for("the sentinel answers", answers)


@contextlib.contextmanager
def running(program, *lines):
    """It starts no etcd: the etcd cluster's address is one at which nobody answers."""
    own, sentinels.OWN = sentinels.OWN, program
    sentinel = sentinels.Sentinel(
        NOBODY, own=True, more=["engine http://127.0.0.1:%d" % NOBODY.port, *lines])
    sentinels.OWN = own
    try:
        wait_for(sentinel)
        yield sentinel
    finally:
        sentinel.kill()
        shutil.rmtree(sentinel.dir, ignore_errors=True)


def write(path, text):
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)


def is_refused(reply, text="NOPERM"):
    return isinstance(reply, harness.Error) and text in reply.text


def check_selectors(sentinel):
    with sentinel.connect() as c:
        assert c.command("AUTH", "app", "secret") == "OK"
        assert c.command("PING") == "PONG"
        assert b"redis_version" in c.command("INFO", "SERVER")
        assert is_refused(c.command("INFO")) and is_refused(c.command("ROLE"))
        # One selector must allow the command and all its channels.
        for channels in ("a", "b"), ("c",):
            assert is_refused(c.command("SUBSCRIBE", *channels), "channels"), channels
        assert c.command("SUBSCRIBE", "b") == [b"subscribe", b"b", 1]
    selectors = sentinel.command("ACL", "GETUSER", "app")[-1]
    assert selectors[0] == [b"commands", b"-@all +info|server", b"keys", b"~app:*",
                            b"channels", b""], selectors


SELECTORS = "on >secret +ping &c (+info|server ~app:*) (+subscribe &a) ( +subscribe &b )"


def file_of_the_server(path):
    write(path, "\ufeff# who may ask\r\n" + OPEN + "\n  user app " + SELECTORS + "\r\n")
    with harness.Kvstash("--aclfile", path) as server, \
            running(sentinels.OWN, "aclfile " + path) as sentinel:
        check_selectors(sentinel)
        users = sentinel.command("ACL", "LIST")
        assert sentinel.command("ACL", "SAVE") == server.command("ACL", "LOAD") == "OK"
        assert sentinel.command("ACL", "LOAD") == "OK"
        assert sentinel.command("ACL", "LIST") == users

        write(path, OPEN + "user app on <not-for-logs\nuser other +nothing\n")
        reply = sentinel.command("ACL", "LOAD")
        assert is_refused(reply, path + ":2: ") and is_refused(reply, ":3: Error in"), reply
        assert "not-for-logs" not in reply.text
        assert sentinel.command("ACL", "LIST") == users


def own_file_reads_back():
    with running(sentinels.OWN) as sentinel:
        assert sentinel.command("ACL", "SETUSER", "app", *SELECTORS.split()) == "OK"
        for rule in "(~a) +info)", "(~a))", '(&a"b)', "+ping|'", "(+ping":
            assert is_refused(sentinel.command("ACL", "SETUSER", "app", rule), "ERR"), rule
        assert sentinel.command("ACL", "SETUSER", "default", "(+ping)") == "OK"
        users = sentinel.command("ACL", "LIST")
        sentinel.kill()
        sentinel.start()
        wait_for(sentinel)
        assert sentinel.command("ACL", "LIST") == users
        check_selectors(sentinel)


def as_released(path):
    """Random rules give the same users and rights. Only the words of some errors differ."""
    rand = random.Random(seeds.SEED)
    write(path, OPEN + "user twice on >a +info\nuser twice\ton >b +ping\nuser odd on %X~a +role\n")
    with running(released.previous("kvstash-sentinel"), "aclfile " + path) as old, \
            running(sentinels.OWN, "aclfile " + path) as new, \
            old.connect() as before, new.connect() as now:
        def same(*commands):
            for command, a, b in zip(commands, before.pipeline(commands), now.pipeline(commands)):
                assert a == b or (command[1] == "SETUSER" and is_refused(a, "ERR") and
                                  is_refused(b, "ERR")), (command, a, b)

        same(["ACL", "GETUSER", "twice"], ["ACL", "DRYRUN", "odd", "ROLE"], ["ACL", "USERS"],
             ["ACL", "DELUSER", "odd"], ["ACL", "CAT"])
        categories = [name.decode() for name in before.command("ACL", "CAT")]
        members = {c: [n.decode() for n in before.command("ACL", "CAT", c)] for c in categories}
        names = sorted(members["fast"] + members["slow"])
        # Without its subcommand a container does not run.
        rights = [["ACL", "DRYRUN", "u", *name.split("|")] for name in names if name != "sentinel"]
        pools = WORDS, [sign + name for sign in "+-" for name in names], \
            [sign + "@" + c for sign in "+-" for c in categories if members[c] or c == "read"]
        for _ in range(150):
            rules = [rand.choice(rand.choice(pools)) for _ in range(rand.randint(1, 4))]
            same(["ACL", "SETUSER", "u", *rules], ["ACL", "GETUSER", "u"], ["ACL", "LIST"], *rights)
        assert now.command("ACL", "SAVE") == "OK"
        users = now.command("ACL", "LIST")
        assert old.command("ACL", "LOAD") == "OK" and old.command("ACL", "LIST") == users


def main():
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder:
        path = os.path.join(folder, "users.acl")
        harness.case(file_of_the_server, path)
        harness.case(own_file_reads_back)
        harness.case(as_released, path)


harness.run(main)
