#!/usr/bin/python3
"""The rules of acl-replicate (docs/users.md), one case for each."""
import contextlib
import hashlib
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import urllib.request
from unittest import mock

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402
import released  # noqa: E402
import replica_group  # noqa: E402
import successor  # noqa: E402
import tap  # noqa: E402
from collector import Collector  # noqa: E402
from user_history import CUT, SECRET, can_log_in  # noqa: E402

ON = "--acl-replicate", "yes"
LIBRARY = "kvstash_replicated_users"
CODE = "#!lua name=%s\nredis.register_function('%s', function() return 1 end)"
CLI = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")
CHECKING = os.path.join(harness.TOP, os.environ.get("KVSTASH_CHECK", "build-check"))


def ask(server, *words):
    """A group's primary runs nothing while a busy machine has cost it its lease."""
    replies = []
    harness.wait_for("a lease", lambda: (
        replies.append(server.command(*words)) or "Error('MASTERDOWN" not in repr(replies[-1])))
    return replies[-1]


def must(server, *words):
    reply = ask(server, *words)
    assert not isinstance(reply, harness.Error), (words, reply)
    return reply


def refused(server, text, *words):
    reply = ask(server, *words)
    assert isinstance(reply, harness.Error) and text in reply.text, (words, reply)


def rules(name):
    return "on", ">" + SECRET + name, "~*", "&*", "+@all"


def create(server, *names):
    for name in names:
        must(server, "ACL", "SETUSER", name, *rules(name))


def hash_of(name):
    return hashlib.sha256((SECRET + name).encode()).hexdigest()


def users(server):
    with contextlib.suppress(*CUT):  # a server closes its clients when its role changes
        return {name.decode() for name in must(server, "ACL", "USERS")} - {"default"}
    return None


def await_users(servers, *names):
    harness.wait_for("the users %s" % (names,), lambda: all(users(s) == {*names} for s in servers))


def follow(replica, primary):
    must(replica, "REPLICAOF", "127.0.0.1", primary.port)
    catch_up(replica, primary)


def catch_up(replica, primary):
    mark = os.urandom(8).hex().encode()
    must(primary, "SET", "mark", mark)
    harness.wait_for("the replica", lambda: cluster.ask(replica, "GET", "mark") == mark)


def log_in(server, name):
    c = server.connect()
    assert c.command("AUTH", name, SECRET + name) == "OK"
    return c


def read(server, name):
    with open(os.path.join(server.dir, name), "rb") as f:
        return f.read()


def write(server, name, text):
    with open(os.path.join(server.dir, name), "w", encoding="ascii") as f:
        f.write(text)


def restart(server, *options):
    server.stop()
    server.options = list(options)
    server.start()


def await_former(server, name):
    harness.wait_for("the former users", lambda: "kvstash.users.old" in os.listdir(server.dir)
                     and b"user %s " % name.encode() in read(server, "kvstash.users.old"))


def await_retired(server):
    path = os.path.join(server.dir, "kvstash.users")
    harness.wait_for("the file is renamed", lambda: not os.path.exists(path))


# ---- a primary and its replica ----


def turning_on_sends_the_present_users(primary, replica):
    create(primary, "ann")
    create(replica, "own")
    follow(replica, primary)
    must(primary, "SAVE")
    assert LIBRARY.encode() not in read(primary, "dump.rdb")
    assert "kvstash.users" not in os.listdir(primary.dir)
    must(primary, "CONFIG", "SET", "acl-replicate", "yes")
    create(primary, "bob")
    catch_up(replica, primary)
    assert users(replica) == {"own"}
    must(replica, "CONFIG", "SET", "acl-replicate", "yes")
    await_users([replica], "ann", "bob")
    await_former(replica, "own")


def a_replica_refuses_and_closes(primary, replica):
    for words in ("ACL", "SETUSER", "x"), ("ACL", "DELUSER", "ann"), ("ACL", "LOAD"), (
            "CONFIG", "SET", "requirepass", "x"):
        refused(replica, "READONLY", *words)
    with log_in(replica, "bob") as gone, log_in(replica, "ann") as stays, primary.connect() as c:
        gone.command("SUBSCRIBE", "channel")
        replies = c.pipeline([("MULTI",), ("ACL", "DELUSER", "bob", "nobody"), ("SET", "a", 1),
                              ("ACL", "SETUSER", "ann", "-get"), ("EXEC",), ("WAIT", 1, 0)])
        assert replies[-2:] == [[1, "OK", "OK"], 1], replies
        assert not can_log_in(replica, "bob")
        assert stays.command("GET", "a").text.startswith("NOPERM")
        assert gone.read_to_end() == b""
    assert primary.command("ACL", "DELUSER", "bob") == 0


def a_change_is_a_write(primary, _replica):
    with harness.settings({"min-replicas-to-write": 2}, primary):
        refused(primary, "NOREPLICAS", "ACL", "SETUSER", "x")
    with primary.connect() as c:
        assert c.command("CLIENT", "WRITE-QUORUM", 3) == "OK"
        for words in [("MULTI",), ("ACL", "DELUSER", "nobody")]:
            c.command(*words)
        c.sock.settimeout(replica_group.SHORT_S)
        with contextlib.suppress(TimeoutError):
            raise AssertionError("no third server has confirmed %r" % c.command("EXEC"))
    write(primary, "users.acl", "user a\0b on\n")
    refused(primary, "NUL", "ACL", "LOAD")
    refused(primary, "1 MiB", "ACL", "SETUSER", "x", "~" + "k" * (1 << 20))
    assert users(primary) == {"ann"}


def nothing_shows_a_hash(primary, replica):
    with harness.settings({"slowlog-log-slower-than": 0}, primary, replica), \
            replica.connect() as monitor:
        monitor.command("MONITOR")
        create(primary, "cat")
        must(primary, "SET", "end", 1)
        shown = [monitor.read()]
        while '"end"' not in shown[-1]:
            shown.append(monitor.read())
        assert "(redacted)" in str(shown)
        for server in primary, replica:
            assert server.command("FUNCTION", "LIST", "WITHCODE") == []
            assert len(server.command("FUNCTION", "DUMP")) == 10  # the footer
            assert server.info("memory")["number_of_libraries"] == "0"
            shown += [server.command("SLOWLOG", "GET", -1), server.read_log()]
    assert SECRET not in str(shown) and hash_of("cat") not in str(shown)
    refused(primary, "not found", "FCALL", LIBRARY, 0)
    refused(primary, "not found", "FUNCTION", "DELETE", LIBRARY)
    for names in (LIBRARY, "f"), ("mine", LIBRARY.upper()):
        refused(primary, "reserved", "FUNCTION", "LOAD", "REPLACE", CODE % names)
    assert os.stat(os.path.join(primary.dir, "kvstash.users")).st_mode & 0o077 == 0


def data_commands_change_no_user(primary, replica):
    must(primary, "SAVE")
    backup = shutil.copy(os.path.join(primary.dir, "dump.rdb"), primary.dir + "/backup.rdb")
    must(primary, "ACL", "DELUSER", "cat")
    create(primary, "dan")
    empty = primary.command("FUNCTION", "DUMP")
    for words in ("FUNCTION", "FLUSH"), ("FUNCTION", "RESTORE", empty, "FLUSH"), ("FLUSHALL",):
        must(primary, *words)
    must(primary, "SAVE")
    saved = read(primary, "dump.rdb")
    assert LIBRARY.encode() in saved and hash_of("dan").encode() in saved
    for tool in ("restore", "-y", backup), ("import", "--replace", "--input", backup):
        subprocess.run([CLI, *tool, "-q", "-p", str(primary.port)], check=True,
                       timeout=harness.REPLY_S)
    shutil.copy(backup, primary.dir + "/dump.rdb")
    must(primary, "DEBUG", "RELOAD", "NOSAVE")
    with harness.Kvstash(*ON) as late:
        follow(late, primary)
        await_users([primary, replica, late], "ann", "dan")


def acl_load_applies_the_file(primary, replica):
    must(primary, "ACL", "SAVE")
    assert hash_of("dan").encode() in read(primary, "users.acl")
    write(primary, "users.acl", "user eve %s\n" % " ".join(rules("eve")))
    must(primary, "ACL", "LOAD")
    await_users([primary, replica], "eve")
    await_former(primary, "dan")


def turning_off_removes_the_hashes(primary, replica):
    must(primary, "CONFIG", "SET", "acl-replicate", "no")
    await_retired(primary)
    harness.wait_for("a snapshot without users", lambda: (
        must(replica, "SAVE") and LIBRARY.encode() not in read(replica, "dump.rdb")))
    create(primary, "local")
    catch_up(replica, primary)
    assert users(replica) == {"eve"}
    must(primary, "CONFIG", "SET", "acl-replicate", "yes")
    await_users([replica], "eve", "local")


def others_carry_the_users(primary, other):
    """Through a full sync, a stream and a file; the replica behind it gets them."""
    with other, harness.Kvstash(*ON) as behind:
        follow(other, primary)
        must(behind, "REPLICAOF", "127.0.0.1", other.port)
        await_users([behind], "eve", "local")
        must(primary, "FUNCTION", "FLUSH")
        must(primary, "CONFIG", "SET", "acl-replicate", "no")
        await_retired(primary)
        must(primary, "CONFIG", "SET", "acl-replicate", "yes")
        create(primary, "odd]]'\"\\\u00e9")
        await_users([behind], "eve", "local", "odd]]'\"\\\u00e9")
        must(primary, "ACL", "DELUSER", "odd]]'\"\\\u00e9")
        must(other, "DEBUG", "RELOAD")
        assert users(other) == set()
        assert not re.search("CRITICAL|failed with an error", other.read_log())


def pair():
    options = "--aclfile", "users.acl", "--acl-audit", "yes"
    options += "--rdbcompression", "no"  # the cases search the snapshots
    servers = [harness.Kvstash(*options) for _ in range(2)]
    for server in servers:
        write(server, "users.acl", "")
    with servers[0], servers[1]:
        for case in (turning_on_sends_the_present_users, a_replica_refuses_and_closes,
                     a_change_is_a_write, nothing_shows_a_hash, data_commands_change_no_user,
                     acl_load_applies_the_file, turning_off_removes_the_hashes):
            harness.case(case, *servers)
        redis = harness.Redis("--repl-diskless-sync-delay", 0)
        redis.any_version = True
        harness.case(others_carry_the_users, servers[0], redis)
        old = harness.Kvstash()
        old.program = released.previous()
        harness.case(others_carry_the_users, servers[0], old)


def acl_load_keeps_the_password():
    """The parameter requirepass is neither replicated nor kept over a restart."""
    server = harness.Kvstash(*ON, "--aclfile", "users.acl", check=False)
    admin = "user admin %s\n" % " ".join(rules("admin"))
    write(server, "users.acl", admin)
    with server:
        must(server, "CONFIG", "SET", "requirepass", SECRET + "default")
        for more in (), ("--requirepass", "outdated"):
            restart(server, *ON, "--aclfile", "users.acl", *more)
            with log_in(server, "admin") as c:
                assert c.command("ACL", "LOAD") == "OK"
            refused(server, "NOAUTH", "GET", "a")
            refused(server, "WRONGPASS", "AUTH", "outdated")
            assert can_log_in(server, "default")
        write(server, "users.acl", admin + "user default %s\n" % " ".join(rules("edited")))
        with log_in(server, "admin") as c:
            assert c.command("ACL", "LOAD") == "OK"
        assert not can_log_in(server, "default")
        write(server, "users.acl", admin)
        with log_in(server, "admin") as c:
            assert c.command("ACL", "SETUSER", "default", "reset") == "OK"
            assert c.command("ACL", "LOAD") == "OK"
        refused(server, "NOAUTH", "GET", "a")


def a_repeated_password_is_confirmed_too():
    """A client repeats the command after an error, when the password is in force already."""
    words = "CONFIG", "SET", "requirepass", SECRET + "default"
    with harness.Kvstash(*ON, check=False) as server, server.connect() as c:
        create(server, "ann")
        obstacle = server.dir + "/kvstash.users.new"
        harness.wait_for("no write is under way", lambda: not os.path.exists(obstacle))
        os.mkdir(obstacle)
        for _ in range(2):
            assert "MISCONF" in repr(c.command(*words))
        os.rmdir(obstacle)
        assert c.command(*words) == "OK"
        assert hash_of("default").encode() in read(server, "kvstash.users")
        assert c.command("CLIENT", "WRITE-QUORUM", 2) == "OK"
        c.sock.settimeout(replica_group.SHORT_S)
        with contextlib.suppress(TimeoutError):
            raise AssertionError("no replica has confirmed %r" % c.command(*words))


def observers_get_no_secret():
    port = harness.free_port()
    with Collector() as collector, harness.Kvstash(
            *ON, "--otel-traces-exporter", "otlp", "--otel-exporter-otlp-endpoint", collector.url,
            "--otel-traces-sampler-arg", 1, "--prometheus-listen", "127.0.0.1:%d" % port,
            "--notify-keyspace-events", "AKEnm") as server, server.connect() as c:
        must(server, "CONFIG", "SET", "change-stream", "changes 0 * A 100")
        c.command("PSUBSCRIBE", "__keyspace*")
        create(server, "ann")
        must(server, "SET", "end", 1)
        assert c.read()[2] == b"__keyspace@0__:end"
        assert must(server, "XLEN", "changes") == 1
        harness.wait_for("the span", lambda: "setuser" in str(collector.spans))
        url = "http://127.0.0.1:%d/metrics" % port
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                url, timeout=harness.REPLY_S) as page:
            shown = str([page.read(), collector.spans, server.read_log()])
        assert not any(text in shown for text in (SECRET, hash_of("ann"), LIBRARY))


def undone_changes_delay_no_reply():
    """With the setting off. A reply that waited for a refused change would never come."""
    wrong = "ACL", "SETUSER", "bob", *[">password"] * 100, "no-rule"
    right = "ACL", "SETUSER", "ann", *[">password"] * 100  # noted between commit and wait
    with harness.Kvstash("--acl-audit", "yes") as server:
        first, second = server.connect_all()
        with first, second:
            create(server, "ann")
            for _ in range(100):
                second.send_raw(harness.encode(*wrong) * 10)
                assert first.command(*right) == "OK"
                assert all("no-rule" in second.read().text for _ in range(10))


# ---- starts ----


def a_change_without_its_file_is_an_error():
    with harness.Kvstash(*ON) as server:
        create(server, "ann", "bob")
        obstacle = server.dir + "/kvstash.users.new"
        harness.wait_for("no write is under way", lambda: not os.path.exists(obstacle))
        os.mkdir(obstacle)
        refused(server, "MISCONF", "ACL", "DELUSER", "ann")
        assert not can_log_in(server, "ann")
        os.rmdir(obstacle)
        must(server, "ACL", "DELUSER", "ann")
        restart(server, *ON)
        assert users(server) == {"bob"}


def full_memory_stops_no_change():
    with harness.Kvstash(*ON, "--maxmemory-policy", "noeviction") as server:
        create(server, "ann")
        must(server, "CONFIG", "SET", "maxmemory", 1)
        refused(server, "OOM", "SET", "a", 1)
        create(server, "bob")
        must(server, "ACL", "DELUSER", "ann")
        assert users(server) == {"bob"}


def a_backup_brings_no_users_later():
    """A snapshot from just after the load still has the backup's list."""
    with harness.Kvstash(*ON) as server, harness.Kvstash(*ON) as stranger:
        create(server, "ann")
        create(stranger, "foreign")
        must(stranger, "SAVE")
        before = read(server, "kvstash.users")
        restart(server, *ON, "--restore-from", stranger.dir + "/dump.rdb")
        harness.wait_for("a new version", lambda: read(server, "kvstash.users") != before)
        server.stop()
        shutil.copy(stranger.dir + "/dump.rdb", server.dir)
        server.options = list(ON)
        server.start()
        create(server, "bob")
        assert users(server) == {"ann", "bob"}


def copied_files_bring_no_users():
    for name, more in ("dump.rdb", ()), ("appendonlydir", ("--appendonly", "yes")):
        with harness.Kvstash(*ON, *more) as server, harness.Kvstash(*ON, *more) as stranger:
            create(server, "ann")
            create(stranger, "foreign")
            must(stranger, "SET", "copied", 1)
            must(stranger, *(("WAITAOF", 1, 0, 0) if more else ("SAVE",)))
            server.stop()
            shutil.rmtree(server.dir + "/appendonlydir", ignore_errors=True)
            subprocess.run(["cp", "-r", stranger.dir + "/" + name, server.dir], check=True)
            server.start()
            create(server, "bob")
            assert users(server) == {"ann", "bob"} and must(server, "GET", "copied") == b"1"


def own_data_count_if_the_file_is_behind():
    """A replica acknowledges users before it has written their file."""
    for more in ("--appendonly", "yes"), ("--save", "3600 1"):
        with harness.Kvstash(*ON) as primary, harness.Kvstash(*ON, *more) as replica:
            create(primary, "ann")
            follow(replica, primary)
            behind = read(primary, "kvstash.users").decode()
            must(primary, "ACL", "DELUSER", "ann")
            catch_up(replica, primary)
            replica.stop()
            write(replica, "kvstash.users", behind)
            if "--save" in more:
                replica.options += ["--replicaof", "127.0.0.1", str(primary.port)]
            replica.start()
            await_users([replica])
            assert primary.info("stats")["sync_full"] == "1"


def a_replaced_list_is_kept():
    with harness.Kvstash(*ON) as server, harness.Kvstash(*ON) as stranger:
        create(server, "ann")
        follow(server, stranger)
        await_former(server, "ann")
        create(stranger, "bob")
        harness.wait_for("the file", lambda: b"user bob" in read(server, "kvstash.users"))
        await_former(server, "ann")
        restart(server)  # without the setting, as after a lock-out
        await_retired(server)
        assert b"user ann " in read(server, "kvstash.users.older")


def a_rewritten_file_has_the_users():
    """Also after a start that has read them from kvstash.users."""
    server = harness.Kvstash("--config", "conf")
    write(server, "conf", "acl-replicate yes\nuser gone %s\n" % " ".join(rules("gone")))
    with server:
        create(server, "ann")
        must(server, "ACL", "DELUSER", "gone")
        restart(server, "--config", "conf")
        must(server, "CONFIG", "REWRITE")
        lines = read(server, "conf").decode().splitlines()
        assert {line.split()[1] for line in lines if line.startswith("user ")} == {"ann"}


def a_file_that_cannot_hold_the_users_is_rewritten():
    """As in 0.8.0: they last in kvstash.users."""
    for text in "acl-replicate = true;\n", "acl-replicate yes\ninclude more\n":
        server = harness.Kvstash("--config", "conf", check=False)
        write(server, "conf", text)
        write(server, "more", "user bob %s\n" % " ".join(rules("bob")))
        with server:
            create(server, "ann")
            must(server, "CONFIG", "SET", "maxmemory-samples", 9)
            must(server, "CONFIG", "REWRITE")
            assert b"maxmemory-samples" in read(server, "conf")
            server.expect_logged("leaves the replicated users out")


def a_user_that_no_line_can_hold_stops_no_start():
    for name, rule in ("app", "(~cache:(eu) +get)"), ("", "on"):
        for replicates in "yes", "no":
            server = harness.Kvstash("--config", "conf")
            write(server, "conf", "acl-replicate %s\n" % replicates)
            with server:
                must(server, "ACL", "SETUSER", "(fine)", "~a(b)", "(~c +get)", "(~d +set)")
                must(server, "CONFIG", "REWRITE")
                must(server, "ACL", "SETUSER", name, rule)
                assert (server.command("CONFIG", "REWRITE") == "OK") == (replicates == "yes")
                server.expect_logged("change that user")
                restart(server, "--config", "conf")
                assert b"(fine)" in server.command("ACL", "USERS")


def a_user_of_the_command_line_is_not_written_twice():
    """A sentinel sends CONFIG REWRITE unasked."""
    for options in ("--user", "app", *rules("app")), ("--include", "users.conf"):
        server = harness.Kvstash("--config", "conf", *options)
        write(server, "conf", "acl-replicate yes\n")
        write(server, "users.conf", "user app %s\n" % " ".join(rules("app")))
        with server:
            must(server, "CONFIG", "REWRITE")
            server.expect_logged("leaves the replicated users out")
            restart(server, *server.options)
            assert b"app" in server.command("ACL", "USERS")


def a_confirmed_change_is_on_the_disk():
    """The file is synced before it gets its name, and the directory before the reply."""
    server = harness.Kvstash(*ON)
    with tempfile.TemporaryDirectory() as folder, contextlib.closing(tap.Tap(folder)) as disk:
        with mock.patch.dict(os.environ, disk.environment(server.dir, journal=True)), server:
            create(server, "ann")
            done = tap.read_journal(disk.journal)
        at = next(i for i, r in enumerate(done) if r.op == "write" and b"user ann" in r.data)
        steps = [r.op for r in done[at:] if r.pid == done[at].pid and r.op not in ("open", "sync")]
        assert steps[:4] == ["write", "sync_end", "rename", "sync_end"], steps


def reloads_change_the_password_only_without_the_setting():
    server = harness.Kvstash("--config", "conf", check=False)
    write(server, "conf", "acl-replicate yes\nrequirepass %sdefault\n" % SECRET)
    with server:
        write(server, "conf", "acl-replicate yes\n")
        server.process.send_signal(signal.SIGHUP)
        server.expect_logged("requirepass in a file changes no user")
        server.expect_logged("configuration was reloaded")
        refused(server, "NOAUTH", "GET", "a")
        assert "anyone can connect" not in server.read_log()
        write(server, "conf", "acl-replicate no\nrequirepass next\n")
        server.process.send_signal(signal.SIGHUP)
        harness.wait_for("the new password", lambda: server.command("AUTH", "next") == "OK")


def a_failed_upgrade_keeps_the_users():
    with successor.Upgradable() as server:
        must(server, "CONFIG", "SET", "acl-replicate", "yes")
        create(server, "ann")
        successor.make(server.dir + "/failing", CHECKING + "/kvstash", children_init="no")
        server.replace(server.dir + "/failing")
        server.process.send_signal(signal.SIGUSR2)
        server.says("the new program did not take over")
        create(server, "bob")
        server.replace(harness.KVSTASH)
        restart(server, *ON)
        assert users(server) == {"ann", "bob"}


def starts_keep_the_users():
    configured = "--aclfile", "users.acl"
    server = harness.Kvstash(*ON, *configured)
    write(server, "users.acl", "user first %s\n" % " ".join(rules("first")))
    with server, harness.Kvstash(*ON) as stranger:
        create(server, "ann")
        must(server, "ACL", "DELUSER", "first")
        server.kill_everything()
        os.unlink(server.region)
        server.start()
        assert users(server) == {"ann"} and can_log_in(server, "ann")

        create(stranger, "foreign")  # its list is the newer one
        must(stranger, "SAVE")
        restart(server, *ON, *configured, "--restore-from", stranger.dir + "/dump.rdb")
        create(server, "bob")
        assert users(server) == {"ann", "bob"}

        must(server, "SAVE")
        server.stop()
        os.unlink(server.dir + "/kvstash.users")
        server.start()
        await_users([server], "ann", "bob")

        server.stop()
        whole = read(server, "kvstash.users").decode()
        write(server, "kvstash.users", whole[:-1])
        done = subprocess.run(server.arguments() + server.options, cwd=server.dir, text=True,
                              capture_output=True, check=False, timeout=harness.START_S)
        assert done.returncode == 1 and "it is damaged" in done.stderr, done
        write(server, "kvstash.users", whole)

        server.options = list(configured)  # the way back in
        server.start()
        await_retired(server)
        assert users(server) == {"first"}
        must(server, "CONFIG", "SET", "acl-replicate", "yes")
        create(server, "cat")
        restart(server, *ON)
        assert users(server) == {"first", "cat"}
        former = shutil.copy(server.dir + "/kvstash.users.old", server.dir + "/former.acl")
        restart(server, "--aclfile", former)
        assert users(server) == {"ann", "bob"}


def upgrades_keep_the_users():
    server = successor.Upgradable("--aclfile", "users.acl", program=released.previous())
    write(server, "users.acl", "")
    with server:
        create(server, "ann")
        with log_in(server, "ann") as c:
            server.upgrade(harness.KVSTASH)
            must(server, "CONFIG", "SET", "acl-replicate", "yes")
            create(server, "bob")
            write(server, "users.acl", "user edited on\n")
            server.upgrade(harness.KVSTASH)
            create(server, "cat")
            assert users(server) == {"ann", "bob", "cat"}
            assert c.command("FUNCTION", "LIST") == []


# ---- the servers' own links ----


def links_survive_a_new_password():
    lines = "acl-replicate yes", "requirepass old", "masterauth old", "appendonly yes"
    members = [replica_group.Member("kvstash", *lines) for _ in range(3)]
    replica_group.vote(members)
    with contextlib.ExitStack() as stack:
        for member in members:
            stack.callback(member.end)
            member.password = "old"
            member.start()
        replica_group.elected(*members)
        primary, heir, absent = replica_group.led(members)
        for words in ("resetpass", ">new"), ("off",), ("-psync",), ("-kvstash",):
            refused(primary, "lock the servers out", "ACL", "SETUSER", "default", *words)
        refused(primary, "lock the servers out", "CONFIG", "SET", "requirepass", "new")
        harness.wait_for("its file", lambda: "kvstash.users" in os.listdir(absent.dir))
        absent.kill()
        must(primary, "ACL", "SETUSER", "default", ">new")
        for member in primary, heir:
            must(member, "CONFIG", "SET", "masterauth", "new")
            member.password = "new"
        refused(primary, "of its own", "CONFIG", "SET", "requirepass", "new", "hz", 10)
        for member in primary, heir:
            must(member, "CONFIG", "SET", "requirepass", "new")
            with member.connect() as c:
                assert c.command("AUTH", "old").text.startswith("WRONGPASS")
        primary.kill()
        absent.append("masterauth new")
        absent.password = "new"
        absent.start()
        replica_group.lead(heir)
        replica_group.follow(heir, absent)
        create(heir, "ann")
        await_users([absent], "ann")


# ---- a cluster ----


def change(node, *words):
    """A busy machine's agent may give up waiting; then the node gets the command again."""
    assert not isinstance(node.ask("ACL", *words), harness.Error)


def a_cluster_shares_its_users():
    first, second = nodes = [cluster.Node(*ON), cluster.Node(*ON)]
    with first, second, contextlib.ExitStack() as stack:
        for node in nodes:
            stack.callback(node.end)
        change(second, "SETUSER", "ann", *rules("ann"))  # while it knows no other node
        second.kill_everything()
        second.start()
        assert users(second) == {"ann"}
        cluster_nodes.meet(second, first)
        await_users(nodes, "ann")
        with log_in(second, "ann") as c:
            change(first, "DELUSER", "ann")
            assert c.read_to_end() == b""
        refused(first, "48 KiB", "ACL", "SETUSER", "x", "~" + "k" * 50000)
        refused(first, "lock the servers out", "ACL", "SETUSER", "default", "off")
        refused(first, "no list", "KVSTASH", "USERS", "TAKE", "user default on\n")
        change(second, "SETUSER", "bob", *rules("bob"))
        await_users(nodes, "bob")

        for node in nodes:  # the way back in
            node.kill_everything()
            node.options[node.options.index(ON[0]) + 1] = "no"
        for node in nodes:
            node.start()
        await_users(nodes)
        harness.wait_for("no list in etcd", lambda: any(
            "emptied the list of users" in node.read_log() for node in nodes))
        for slot, node in enumerate(nodes):  # so each has read etcd since, and has no old list
            give_slot(node, slot)
        create(second, "cat")
        must(second, "CONFIG", "SET", "acl-replicate", "yes")
        change(second, "SETUSER", "dan")
        create(first, "own")
        must(first, "CONFIG", "SET", "acl-replicate", "yes")
        await_users(nodes, "cat", "dan")
        await_former(first, "own")


def give_slot(node, slot):
    """Until its file has the slot, which then survives a kill and the loss of etcd."""
    node.ask("CLUSTER", "ADDSLOTS", slot)
    harness.wait_for("nodes.conf", lambda: os.path.exists(node.dir + "/nodes.conf") and re.search(
        b"myself.* connected %d" % slot, read(node, "nodes.conf")))


def lose_etcd(*nodes):
    """Step 2 of the rebuild in docs/cluster.md."""
    folders = [cluster_nodes.directory(node) for node in nodes]
    for node in nodes:
        node.kill_everything()
    for node, folder in zip(nodes, folders):
        shutil.rmtree(folder)
        node.start()


def only_nodes_with_slots_bring_users():
    first, second, new = nodes = [cluster.Node(*ON) for _ in range(3)]
    first.options[first.options.index(ON[0]) + 1] = "no"
    with first, second, new, contextlib.ExitStack() as stack:
        for node in nodes:
            stack.callback(node.end)
        create(first, "ann")  # before the setting, so this list gets a low version
        must(first, "CONFIG", "SET", "acl-replicate", "yes")
        first.options[first.options.index(ON[0]) + 1] = "yes"
        give_slot(first, 0)
        cluster_nodes.meet(first, second)  # the empty node founds etcd
        await_users([first, second], "ann")
        give_slot(second, 1)
        change(new, "SETUSER", "own")
        cluster_nodes.meet(new, first)
        await_users(nodes, "ann")
        await_former(new, "own")

        change(first, "SETUSER", "bob")
        missed = read(first, "kvstash.users").decode()
        change(second, "DELUSER", "ann")
        new.lose()
        lose_etcd(first, second)
        first.stop()
        write(first, "kvstash.users", missed)  # as if it had been down during the deletion
        first.start()
        with cluster.Node(*ON) as witness:  # so that the outdated list is the first in etcd
            cluster_nodes.meet(witness, first)
            await_users([first, witness], "ann", "bob")
            cluster_nodes.meet(second, first)
            await_users([first, second, witness], "bob")
            witness.lose()


def main():
    for case in (starts_keep_the_users, links_survive_a_new_password, a_cluster_shares_its_users,
                 pair, upgrades_keep_the_users, acl_load_keeps_the_password,
                 observers_get_no_secret, undone_changes_delay_no_reply,
                 a_change_without_its_file_is_an_error, full_memory_stops_no_change,
                 a_backup_brings_no_users_later, a_failed_upgrade_keeps_the_users,
                 reloads_change_the_password_only_without_the_setting,
                 copied_files_bring_no_users, own_data_count_if_the_file_is_behind,
                 a_replaced_list_is_kept, a_rewritten_file_has_the_users,
                 a_file_that_cannot_hold_the_users_is_rewritten,
                 a_user_of_the_command_line_is_not_written_twice,
                 a_user_that_no_line_can_hold_stops_no_start,
                 a_confirmed_change_is_on_the_disk,
                 only_nodes_with_slots_bring_users, a_repeated_password_is_confirmed_too):
        if not sys.argv[1:] or case.__name__ in sys.argv:
            case()


harness.run(main)
