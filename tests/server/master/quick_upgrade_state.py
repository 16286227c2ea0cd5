#!/usr/bin/python3
"""An upgrade in place changes nothing that a command has set, and applies what somebody has edited
in the configuration. The same holds for CONFIG SET workers, and for the way back."""
import os
import signal
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import successor  # noqa: E402

CHECK = os.path.join(harness.TOP, os.environ.get("KVSTASH_CHECK", "build-check"), "kvstash")
LIBRARY = "#!lua name=lib\nredis.register_function('f', function() return 7 end)"
ADMIN = "user admin on >a ~* &* +@all"
HOUR_MS = 3600 * 1000

SETS = [
    "ACL SETUSER shop on >s ~shop:* resetchannels &news +@all -flushall (~other:* +get)",
    "ACL SETUSER changed resetpass >new -set",
    "ACL DELUSER deleted",
    "ACL SETUSER default resetpass >d",
    "CONFIG SET maxmemory 100mb maxmemory-policy allkeys-lfu notify-keyspace-events EAn",
    "CONFIG SET masterauth secret slowlog-max-len 7",
    "FT.CREATE index SCHEMA title TEXT",
    "FT.ALIASADD alias index",
    "FT.SYNUPDATE index group big large",
    "FT.CONFIG SET MINPREFIX 3",
    "DEBUG SET-ACTIVE-EXPIRE 0",
    "SET expired v PX 1",
    "SAVE",
]
OWN_SETS = [
    "CLIENT SETNAME own",
    "CLIENT SETINFO LIB-NAME library",
    "CLIENT NO-EVICT ON",
    "CLIENT NO-TOUCH ON",
    "SELECT 2",
]
LOOKS = [
    "ACL LIST",
    "FUNCTION LIST WITHCODE",
    "FT._LIST",
    "FT.SYNDUMP alias",
    "FT.CONFIG GET MINPREFIX",
    "LASTSAVE",
    "DBSIZE",
]


def write(path, *lines):
    with open(path, "w", encoding="utf-8") as f:
        f.write("".join(line + "\n" for line in lines))


def edit(path, old, new):
    with open(path, encoding="utf-8") as f:
        text = f.read()
    assert old in text, text
    write(path, text.replace(old, new))


def must(c, *commands):
    replies = c.pipeline([command.split() for command in commands])
    assert not any(isinstance(reply, harness.Error) for reply in replies), replies
    return replies


def log_in(server, user, password):
    c = server.connect(greets=False)
    must(c, "AUTH %s %s" % (user, password))
    return c


def logins(server, *pairs):
    """Which of these "user password" the server accepts."""
    with server.connect(greets=False) as c:
        return [pair for pair in pairs if c.command("AUTH", *pair.split()) == "OK"]


def configured(*lines):
    server = successor.Upgradable(check=False)
    server.announced = None
    server.conf = os.path.join(server.dir, "redis.conf")
    server.options = ["--config", server.conf]
    write(server.conf, *lines)
    return server


def go_back(server, failing):
    ready = server.read_log().count(harness.READY)
    server.replace(failing)
    server.process.send_signal(signal.SIGUSR2)
    server.says("did not take over")
    server.says(harness.READY, ready + 1)


def more_workers(server, admin):
    before = server.read_log().count(successor.TOOK_OVER)
    must(admin, "CONFIG SET workers 6")
    server.says(successor.TOOK_OVER, before + 1)


def state_of(admin, own, sha):
    settings = admin.command("CONFIG", "GET", "*")
    settings = dict(zip(settings[::2], settings[1::2]))
    for of_the_machine in b"workers", b"maxclients":
        del settings[of_the_machine]
    client = dict(field.split("=", 1) for field in own.command("CLIENT", "INFO").decode().split())
    return {
        **settings,
        **dict(zip(LOOKS, must(admin, *LOOKS))),
        **{field: client[field] for field in ("id", "name", "db", "flags", "lib-name", "user")},
        "script": admin.command("SCRIPT", "EXISTS", sha),
    }


def commands_stay(good, failing):
    users = ADMIN, "user changed on >old ~* +@all", "user deleted on >x ~* +@all"
    with configured(*users) as server:
        admin = log_in(server, "admin", "a")
        must(admin, *SETS)
        assert admin.command("FUNCTION", "LOAD", LIBRARY) == b"lib"
        sha = admin.command("SCRIPT", "LOAD", "return 1")
        own = log_in(server, "shop", "s")
        must(own, *OWN_SETS)
        saved = admin.command("LASTSAVE")
        harness.wait_for("a later second", lambda: int(admin.command("TIME")[0]) > saved)
        before = state_of(admin, own, sha)
        assert before[b"notify-keyspace-events"] == b"AnE", "the text hides a class"
        ways = (
            lambda: server.upgrade(good),
            lambda: go_back(server, failing),
            lambda: server.upgrade(harness.KVSTASH),
            lambda: more_workers(server, admin),
        )
        for way in ways:
            way()
            after = state_of(admin, own, sha)
            assert after == before, [(k, v, after[k]) for k, v in before.items() if after[k] != v]
            tried = "shop s", "changed new", "default d", "changed old", "deleted x", "default any"
            assert logins(server, *tried) == list(tried[:3])
        must(admin, "CLIENT PAUSE %d WRITE" % HOUR_MS)
        server.upgrade(good)
        own.send("SET", "shop:1", "v")
        harness.wait_for("it waits", lambda: b"blocked_clients:1" in admin.command("INFO"))
        server.kill_everything()
        server.start()
        assert logins(server, *tried) == list(tried[:3]), "a start after a crash keeps the users"


def edits_count(good):
    """A command has changed `kept`; the operator edits all others."""
    users = ["user %s on >old ~* &* +@all" % name for name in ("kept", "edited", "removed")]
    with configured("requirepass one", ADMIN, *users) as server:
        admin, edited = log_in(server, "admin", "a"), log_in(server, "edited", "old")
        removed = log_in(server, "removed", "old")
        must(removed, "SUBSCRIBE news")
        must(admin, "ACL SETUSER kept resetpass >new", "ACL SETUSER default -keys")
        edit(server.conf, "edited on >old", "edited on >new")
        edit(server.conf, "removed on >old", "added on >new")
        edit(server.conf, "requirepass one", "requirepass two")
        server.upgrade(good)
        right = ["kept new", "edited new", "added new", "default two"]
        wrong = ["kept old", "edited old", "removed old", "default one"]
        harness.wait_for("the edits", lambda: logins(server, *right, *wrong) == right)
        assert edited.command("PING") == "PONG" and removed.read_to_end() == b""
        assert "NOPERM" in log_in(server, "default", "two").command("KEYS", "*").text
        must(admin, "ACL DELUSER added", "ACL SETUSER default resetpass >three")
        server.upgrade(harness.KVSTASH)
        assert logins(server, "added new", "default two", "default three") == ["default three"]


def default_of_channels_is_no_edit(good):
    """CONFIG SET changes it only for new users."""
    with configured(ADMIN, "user bob on >b +@all", "user deleted on >x") as server:
        admin = log_in(server, "admin", "a")
        must(admin, "CONFIG SET acl-pubsub-default allchannels")
        for program, command in (good, "PING"), (harness.KVSTASH, "ACL DELUSER deleted"):
            users = must(admin, command, "ACL LIST")[1]
            server.upgrade(program)
            assert log_in(server, "admin", "a").command("ACL", "LIST") == users


def edit_that_opens_the_server_is_logged(good):
    with configured("user default on nopass ~* +@all") as server:
        must(server.connect(), "ACL SETUSER default >d")
        edit(server.conf, "+@all", "+@all -keys")
        server.upgrade(good)
        server.says("default user was edited in the configuration, and now needs no password")


def rewriting_is_no_edit(good):
    """Commands take back what CONFIG REWRITE has written."""
    with configured(ADMIN, "timeout 100") as server:
        admin = log_in(server, "admin", "a")
        must(admin, "ACL SETUSER bob on >b", "CONFIG SET timeout 200 slowlog-max-len 5")
        must(admin, "REPLICAOF 127.0.0.1 %d" % harness.silent_port())
        harness.wait_for("a replica", lambda: must(admin, "CONFIG GET replicaof")[0][1])
        must(admin, "CONFIG REWRITE", "REPLICAOF NO ONE", "ACL DELUSER bob")
        must(admin, "CONFIG SET timeout 100 slowlog-max-len 6")
        server.upgrade(good)
        assert not logins(server, "bob b")
        assert must(admin, "CONFIG GET timeout")[0][1] == b"100"
        assert must(admin, "CONFIG GET slowlog-max-len")[0][1] == b"6"
        assert must(admin, "ROLE")[0][0] == b"master"


def reloading_is_no_edit(good):
    """Commands take back what ACL SAVE has written, and what ACL LOAD and SIGHUP have read."""
    server = configured()
    file = os.path.join(server.dir, "users")
    write(file, ADMIN)
    write(server.conf, "aclfile " + file, "timeout 100")
    with server:
        admin = log_in(server, "admin", "a")
        must(admin, "ACL SETUSER bob on >b", "ACL SAVE", "ACL DELUSER bob")
        edit(server.conf, "timeout 100", "timeout 200")
        server.process.send_signal(signal.SIGHUP)
        harness.wait_for("SIGHUP", lambda: must(admin, "CONFIG GET timeout")[0][1] == b"200")
        must(admin, "CONFIG SET timeout 100")
        server.upgrade(good)
        assert not logins(server, "bob b")
        assert must(admin, "CONFIG GET timeout")[0][1] == b"100"
        write(file, ADMIN, "user carol on >c")
        assert server.command("ACL", "LOAD") == "OK"
        assert server.command("ACL", "DELUSER", "carol") == 1
        server.upgrade(harness.KVSTASH)
        assert logins(server, "carol c", "bob b", "admin a") == ["admin a"]


def failed_save_stays(good, failing):
    with configured() as server, server.connect() as c:
        def status():
            return server.info("persistence")["rdb_last_bgsave_status"]

        assert c.command("CONFIG", "SET", "save", "3600 1") == "OK"
        server.upgrade(good)
        must(c, "SET a 1")
        os.mkdir(server.dir + "/dump.rdb")
        must(c, "BGSAVE")
        harness.wait_for("the failure", lambda: status() == "err")
        os.rmdir(server.dir + "/dump.rdb")
        for change in lambda: server.upgrade(harness.KVSTASH), lambda: go_back(server, failing):
            change()
            assert status() == "err" and c.command("SET", "a", 2).text.startswith("MISCONF")
            assert b"failed (Is a directory)" in c.command("MEMORY", "DOCTOR")
        must(c, "SAVE")
        must(c, "SET a 3")


def main():
    with tempfile.TemporaryDirectory() as folder:
        good, failing = os.path.join(folder, "good"), os.path.join(folder, "failing")
        successor.make(good)
        successor.make(failing, CHECK, children_init="no")
        harness.case(commands_stay, good, failing)
        harness.case(failed_save_stays, good, failing)
        edits = edits_count, default_of_channels_is_no_edit, edit_that_opens_the_server_is_logged
        for case in *edits, rewriting_is_no_edit, reloading_is_no_edit:
            harness.case(case, good)


harness.run(main)
