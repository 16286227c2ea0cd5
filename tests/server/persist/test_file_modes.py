#!/usr/bin/python3
"""Whatever the umask allows, other users can read nothing that a server, a sentinel, its etcd or a
tool has written. A file that replaces or continues another one keeps a stricter mode. Each case
walks whole folders, so it also judges files that it does not name."""
import fnmatch
import os
import pathlib
import shutil
import stat
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import own_sentinels  # noqa: E402
import sentinels  # noqa: E402
from default_log import await_log  # noqa: E402
from replica_group import Member, vote  # noqa: E402

CLI = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")
FILE, FOLDER, PRIVATE = 0o640, 0o750, 0o600


def modes(top):
    """Of all files and folders below it. The test itself writes `out`."""
    found = {}
    for folder, folders, files in os.walk(top):
        for path in (os.path.join(folder, name) for name in folders + files if name != "out"):
            try:
                found[os.path.relpath(path, top)] = os.lstat(path).st_mode
            except FileNotFoundError:
                pass  # a temporary file
    return found


def check(top, *expected, most=FILE):
    """expected: patterns of names that must be there."""
    found = modes(top)
    for pattern in expected:
        assert fnmatch.filter(found, pattern), (pattern, sorted(found))
    for name, mode in found.items():
        if stat.S_ISDIR(mode) or stat.S_ISREG(mode):
            limit = FOLDER if stat.S_ISDIR(mode) else most
            assert stat.S_IMODE(mode) & ~limit == 0, "%s has the mode %o" % (name, mode)


def mode_of(*path):
    return stat.S_IMODE(os.stat(os.path.join(*path)).st_mode)


def tool(*words, status=0):
    done = subprocess.run(
        [CLI, *map(str, words)], capture_output=True, timeout=harness.REPLY_S, check=False
    )
    assert done.returncode == status, done


def rewrite_log(server):
    def count():
        return server.command("INFO", "persistence").decode()

    done = "rewrite_in_progress:0", "aof_rewrite_scheduled:0", "aof_last_bgrewrite_status:ok"
    harness.wait_for("no rewrite", lambda: all(line in count() for line in done))
    assert isinstance(server.command("BGREWRITEAOF"), str)
    harness.wait_for("the rewrite", lambda: all(line in count() for line in done))


def stop(member):
    member.process.terminate()
    assert member.process.wait(harness.STOP_S) == 0


def a_server_and_its_replica():
    primary, replica = (Member("kvstash", "appendonly yes") for _ in range(2))
    try:
        pathlib.Path(primary.dir, "users.acl").write_text("", "ascii")
        primary.append("aclfile users.acl")
        for member in primary, replica:
            member.start()
            for words in ("SET", "old", 1), ("FLUSHALL",), ("SET", "k", member.port), ("SAVE",):
                assert member.command(*words) == "OK"
            rewrite_log(member)
            assert member.command("CONFIG", "REWRITE") == "OK"
        assert primary.command("ACL", "SAVE") == "OK"
        for name, mode in modes(replica.dir).items():
            if stat.S_ISREG(mode):
                os.chmod(os.path.join(replica.dir, name), PRIVATE)
        assert replica.command("REPLICAOF", *primary.at) == "OK"
        harness.wait_for("the copy", lambda: replica.command("GET", "k") == b"%d" % primary.port)
        assert replica.command("SAVE") == "OK"
        rewrite_log(replica)
        check(replica.dir, "dump.rdb", "*/*.base.rdb", most=PRIVATE)
        check(primary.dir, "dump.rdb", "log", "users.acl", "*/*.base.rdb", "*/*.incr.aof")
        assert mode_of(primary.dir, "dump.rdb") == FILE, "a backup job of the group reads it"
        assert mode_of(primary.dir, "appendonlydir") == FOLDER
    finally:
        primary.end()
        replica.end()


def data_that_a_restore_replaces(backup):
    """The region's data are saved under a new name, as strictly as the snapshot."""
    with harness.Kvstash("--appendonly", "yes") as server:
        assert server.command("SET", "saved", 1) == server.command("SAVE") == "OK"
        os.chmod(os.path.join(server.dir, "dump.rdb"), PRIVATE)
        os.chmod(server.log_path, FILE)  # the test has made it
        assert server.command("SET", "unsaved", 1) == "OK"
        server.kill_everything()
        server.options += ["--restore-from", backup]
        server.start()
        check(server.dir, "*.kept-*")
        snapshots = fnmatch.filter(modes(server.dir), "dump.rdb*")
        assert {mode_of(server.dir, name) for name in snapshots} == {PRIVATE}, snapshots


def the_default_log_is_as_strict_as_the_snapshot():
    """Each clean shutdown deletes it."""
    with harness.Kvstash(saves=True) as server:
        server.stop()
        os.chmod(os.path.join(server.dir, "dump.rdb"), PRIVATE)
        os.chmod(server.log_path, FILE)
        server.start()
        await_log(server)
        check(server.dir + "/appendonlydir", "*.base.rdb", "*.incr.aof", most=PRIVATE)


def a_stricter_mode_stays():
    server = Member("kvstash", "appendonly yes")
    log = os.path.join(server.dir, "appendonlydir")

    def current():
        lines = pathlib.Path(log, "appendonly.aof.manifest").read_text("ascii").splitlines()
        parts = [line.split()[1] for line in lines if line.endswith(("type b", "type i"))]
        return parts + ["appendonly.aof.manifest"]

    try:
        server.start()
        assert server.command("SET", "k", "v") == server.command("SAVE") == "OK"
        for name, words in ("dump.rdb", ["SAVE"]), ("server.conf", ["CONFIG", "REWRITE"]):
            for given, kept in (PRIVATE, PRIVATE), (0o666, FILE):
                os.chmod(os.path.join(server.dir, name), given)
                assert server.command(*words) == "OK" and mode_of(server.dir, name) == kept
        rewrite_log(server)  # a new log has no base
        for kind in "*.base.rdb", "*.incr.aof", "*.manifest":
            for name in current():
                os.chmod(os.path.join(log, name), PRIVATE if fnmatch.fnmatch(name, kind) else FILE)
            before = current()
            rewrite_log(server)
            assert before != current()
            assert {mode_of(log, name) for name in current()} == {PRIVATE}, (kind, modes(log))
        stop(server)
        server.start()
        assert {mode_of(log, name) for name in current()} == {PRIVATE}, modes(log)
    finally:
        server.end()


def rewritten_files_keep_their_owner():
    """Their owner could not read them otherwise. Only root can show that."""
    server = Member("kvstash", "aclfile users.acl")
    conf, users = (pathlib.Path(server.dir, name) for name in ("server.conf", "users.acl"))
    users.write_text("user default on >first ~* &* +@all\n", "ascii")
    try:
        server.password = "first"
        server.start()
        with server.connect() as c:
            assert c.command("AUTH", "first") == "OK"
            assert c.command("CONFIG", "SET", "requirepass", "second") == "OK"
            for words, paths in (("CONFIG", "REWRITE"), [conf, users]), (("ACL", "SAVE"), [users]):
                for path in paths:
                    os.chown(path, 1234, 4321)
                before = [path.stat() for path in paths]
                assert c.command(*words) == "OK"
                for path, old in zip(paths, before):
                    new = path.stat()
                    assert new.st_ino != old.st_ino, "%s was not rewritten" % path
                    assert (new.st_uid, new.st_gid) == (1234, 4321), (words, path)
    finally:
        server.end()


def the_tools(folder):
    with harness.Kvstash() as server:
        assert server.command("SET", "k", "v") == "OK"
        for name, words in (
            ("backup.rdb", ["snapshot"]),
            *(("export." + form, ["export", "--format", form]) for form in ("rdb", "json", "resp")),
        ):
            path = os.path.join(folder, name)
            for kept, next_given in (FILE, PRIVATE), (PRIVATE, 0o666), (FILE, FILE):
                tool("-p", server.port, *words, path)
                assert mode_of(path) == kept, name
                os.chmod(path, next_given)
        tool("-p", server.port, "export", "--format", "aof", folder + "/log")
        notes = "--rejects", folder + "/rejects", "--state", folder + "/state"
        with open(folder + "/export.json", "a", encoding="ascii") as f:
            f.write('{"db":0,"key":"secret","type":"unknown","value":"v"}\n')
        tool("-p", server.port, "import", *notes, folder + "/export.json", status=1)
    with open(folder + "/export.resp", "ab") as f:
        f.write(b"*3\r\n$3\r\nSET\r\n$6\r\nsecret")
    os.chmod(folder + "/export.resp", PRIVATE)
    tool("check", "--fix", "--yes", folder + "/export.resp")
    check(folder, "log/*.manifest", "log/*.base.rdb", "rejects", "*.cut-at-*")
    assert [mode_of(cut) for cut in pathlib.Path(folder).glob("*.cut-at-*")] == [PRIVATE]


def a_group_with_its_etcd():
    pod = own_sentinels.Pod()
    try:
        vote([pod])
        pod.start()
        own_sentinels.wait_until_ready(pod)
        assert pod.command("CONFIG", "REWRITE") == "OK"
        check(pod.dir, "kvstash-sentinel.conf", "kvstash.token", "*/member/snap/db")
    finally:
        pod.end()


def a_separate_sentinel():
    primary = Member("kvstash")
    try:
        primary.start()
        sentinel = sentinels.Sentinel(primary, own=True)
        try:
            harness.wait_for("its etcd", lambda: fnmatch.filter(modes(sentinel.dir), "*/snap/db"))
            assert sentinel.command("SENTINEL", "FLUSHCONFIG") == "OK"
            check(sentinel.dir, "sentinel.conf", "log")
        finally:
            sentinel.end()
    finally:
        primary.end()


def main():
    os.umask(0)
    harness.case(a_server_and_its_replica)
    harness.case(a_stricter_mode_stays)
    if os.geteuid() == 0:
        harness.case(rewritten_files_keep_their_owner)
    harness.case(the_default_log_is_as_strict_as_the_snapshot)
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder:
        harness.case(the_tools, folder)
        harness.case(data_that_a_restore_replaces, folder + "/backup.rdb")
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    harness.case(a_group_with_its_etcd)
    harness.case(a_separate_sentinel)


harness.run(main)
