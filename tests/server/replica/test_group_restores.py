#!/usr/bin/python3
"""test_group_restores.py - --restore-from on members of a group replaces its data once, in any
order of starts, and never those of a group that has been serving.

    test_group_restores.py [CASE ...]    only the cases of these names
"""
import contextlib
import glob
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import released  # noqa: E402
import tls_parts  # noqa: E402
from cases_votes_return import cut_power, end  # noqa: E402
from group_restore import begin, start_from_backup  # noqa: E402
from lost_disks import (  # noqa: E402
    expect_value,
    group_of_three,
    stop_with_one_stale,
    write,
)
from replica_group import Member, elected, vote, wipe  # noqa: E402
from restoring import is_loading, tool  # noqa: E402
from rewinding import rewrite  # noqa: E402

WITHOUT_RECEIPTS = "96192b10"  # 0.7.0
RECEIPTS = "kvstash_restore_receipts"


def back_up(server, path):
    """A member that has just started may still keep its clients out."""
    harness.wait_for("it serves", lambda: not is_loading(server.command("DBSIZE")))
    tool("snapshot", server, path)
    return path


def other_backup(path, value):
    with harness.Kvstash(workers=1) as source:
        assert source.command("SET", "k", value) == "OK"
        return back_up(source, path)


def write_and_end(group, value="new"):
    write(elected(*group), value, len(group) - 1)
    for member in group:
        end(member)


def start_all(group, *backup):
    """All have the argument, and one at most restores the backup."""
    decisions = [begin(member, *backup) for member in group]
    assert sum(await_decision() for await_decision in decisions) <= 1


def upgrade(member):
    """Afterwards it counts as a member that has served for long."""
    member.process.send_signal(signal.SIGUSR2)
    member.expect_logged("took over from the program before")


def kept_files(member):
    return glob.glob(member.dir + "/dump.rdb.kept-*")


def has_watchers(member):
    """Has the tool a child for each of three members? The replicator has one child too."""
    return any(len(harness.children_of(child)) >= 3 for child in member.everybody()[1:])


def count_elections(*members):
    return sum(member.log().count("is now the primary") for member in members)


def has_group_id(member):
    return "\nid " in pathlib.Path(member.dir, "kvstash.token").read_text("ascii")


def the_member_with_the_backup_may_come_last(folder):
    with group_of_three() as (a, b, c):
        backup = back_up(a, folder + "/b")
        write_and_end((a, b, c))
        b.start()
        c.start()
        write(elected(b, c), "meanwhile", 1)
        begin(a, backup)()
        expect_value(b"old", a, b, c)
        with harness.Kvstash("--restore-from", max(kept_files(a)), workers=1) as kept:
            assert kept.command("GET", "k") == b"meanwhile"


def the_others_wait_for_an_announced_restore(folder):
    """The member with the backup stands still during the election."""
    with group_of_three() as (a, b, c):
        backup = back_up(a, folder + "/b")
        write_and_end((a, b, c))
        await_decision = begin(a, backup)
        harness.wait_for("the tool's children", lambda: has_watchers(a))
        a.freeze(signal.SIGSTOP)  # the tool's children go on asking
        try:
            for member in b, c:  # no election before both have the news
                member.start()
                harness.wait_for("the news", lambda m=member: m.info("all")["restoring"] == "1")
                member.freeze(signal.SIGSTOP)
            before = count_elections(b, c)
            for member in b, c:
                member.freeze(signal.SIGCONT)
            primary = elected(b, c)
            write(primary, "meanwhile", 1)  # it does not wait for good
            served_s = primary.command("KVSTASH", "RECEIPTS")[1]
            assert served_s >= 5 or count_elections(b, c) > before + 1
        finally:
            a.freeze(signal.SIGCONT)
        await_decision()
        expect_value(b"old", a, b, c)


def an_earlier_backup_of_the_group_is_no_order(folder):
    """Such files have no receipts, and may reach the path at any time."""
    with group_of_three() as group:
        a, b, c = group
        harness.wait_for("an ID", lambda: all(map(has_group_id, group)))
        write(a, "earlier", 2)
        earlier = [back_up(b, folder + "/copy"), folder + "/export"]
        old_tool = released.program(WITHOUT_RECEIPTS, "kvstash-cli")
        tool("export", a, earlier[1], "--format", "rdb", program=old_tool)
        backup = other_backup(folder + "/latest", "first")
        write_and_end(group)
        start_from_backup(a, (b, c), backup)
        expect_value(b"first", *group)
        for file in earlier:
            shutil.move(file, backup)
            write_and_end(group)
            start_from_backup(a, (b, c), backup)
            expect_value(b"new", *group)


def a_forgotten_argument_has_no_effect(folder):
    """Neither on a new disk, nor when a snapshot or an export of the group overwrites its file."""
    with group_of_three() as group:
        backup = other_backup(folder + "/latest.rdb", "first")
        write_and_end(group)
        start_all(group, backup)
        expect_value(b"first", *group)
        primary = elected(*group)
        assert primary.command("FUNCTION", "FLUSH") == "OK"
        assert "not found" in primary.command("FUNCTION", "DELETE", RECEIPTS).text
        assert primary.command("FUNCTION", "LIST") == []
        assert primary.info("memory")["number_of_libraries"] == "0"
        for name, wiped in ("snapshot", []), ("export", []), ("snapshot", group[:1]):
            write(elected(*group), "nightly", 2)
            tool(name, elected(*group), backup, *["--format", "rdb"] * (name == "export"))
            write_and_end(group)
            for member in wiped:
                wipe(member)
            start_all(group, backup)
            expect_value(b"new", *group)


def only_the_new_disk_has_the_argument(folder):
    with group_of_three() as group:
        a, b, c = group
        first, second = (other_backup(folder + "/" + name, name) for name in ("first", "second"))
        for backup, value in (first, b"first"), (second, b"second"), (second, b"new"):
            write_and_end(group)
            wipe(a)
            start_from_backup(a, (b, c), backup)
            expect_value(value, *group)


def a_run_without_the_argument_frees_it(folder):
    with group_of_three() as group:
        a, b, c = group
        backup = back_up(a, folder + "/b")
        for _ in range(2):
            write_and_end(group)
            start_from_backup(a, (b, c), backup)
            expect_value(b"old", *group)
            write_and_end(group)
            for member in group:
                member.start()
            expect_value(b"new", *group)


def a_test_group_gets_each_new_backup(folder):
    with group_of_three() as group:
        for value in b"monday", b"tuesday":
            write_and_end(group)
            start_all(group, other_backup(folder + "/latest", value))
            expect_value(value, *group)


def a_group_that_has_been_serving_goes_on(folder):
    with group_of_three() as group:
        a, b, c = group
        backup = back_up(a, folder + "/b")
        upgrade(a)
        upgrade(b)
        write(elected(*group), "new", 2)
        end(c)
        begin(c, backup)()
        c.expect_logged("has served clients for more than a minute")
        write_and_end(group)
        wipe(c)  # nor does the argument count later
        start_from_backup(c, (a, b), backup)
        expect_value(b"new", *group)


def an_interrupted_restore_goes_on(folder):
    """The primary loses its power behind the mark. The members' minute is over by then."""
    with group_of_three() as group:
        a, b, c = group
        backup = back_up(a, folder + "/b")
        end(c)
        upgrade(b)
        write(a, "new", 1)
        with a.connect() as run:
            assert run.command("KVSTASH", "RESTORE", "BEGIN", 1) == 0
            assert run.command("KVSTASH", "RESTORE", "MARK") == "OK"
            assert "TRYAGAIN" in a.command("KVSTASH", "RESTORE", "BEGIN", 2, "NX").text
            assert "TRYAGAIN" in a.command("KVSTASH", "RESTORE", "RECEIPT", 1, 1, 1).text
            assert a.command("KVSTASH", "RECEIPTS")[3:6] == [1, 1, b""]
            await_decision = begin(c, backup)
            cut_power(a)
        a.start()
        await_decision()
        expect_value(b"old", *group)


def damaged_files_do_not_stop_it(folder):
    with group_of_three() as group:
        backup = other_backup(folder + "/b", "saved")
        write_and_end(group)
        for member, name in zip(group, ("*.manifest", "*.base.*", "*.base.*")):
            for path in pathlib.Path(member.dir, "appendonlydir").glob(name):
                path.write_bytes(path.read_bytes()[:12] + b"\xfe\xfe garbage\n")
        start_all(group, backup)
        expect_value(b"saved", *group)
        assert all(glob.glob(member.dir + "/appendonlydir.kept-*") for member in group)
        a = group[0]  # a forgotten argument gives no files up
        end(a)
        next(pathlib.Path(a.dir, "appendonlydir").glob("*.manifest")).write_bytes(b"garbage\n")
        a.spawn("--restore-from", backup)
        assert a.process.wait(harness.WAIT_S) == 1
        a.expect_logged("delete %s/kvstash.restored" % a.dir)


def its_own_files_can_be_the_backup(_):
    with group_of_three() as group:
        a, b, c = group
        assert a.command("SAVE") == "OK"
        write_and_end(group)
        start_from_backup(a, (b, c), a.dir + "/dump.rdb")
        expect_value(b"old", *group)
        write(elected(*group), "flushed", 2)
        with elected(*group).connect() as writer:
            assert writer.command("FLUSHALL") == "OK" and writer.command("WAIT", 2, 0) == 2
        for value in b"flushed", b"new":
            write_and_end(group)
            start_from_backup(a, (b, c), a.dir, "--restore-until", "last-flush")
            expect_value(value, *group)
        assert not glob.glob(a.dir + "/kvstash.backup*") + glob.glob(a.dir + "/*converting")


def a_group_without_files_gets_it_at_each_start(folder):
    with group_of_three(appendonly="no") as group:
        backup = other_backup(folder + "/b", "seed")
        for _ in range(2):
            write_and_end(group)
            for member in group:
                pathlib.Path(member.dir, "dump.rdb").unlink(missing_ok=True)  # of a full sync
            start_all(group, backup)
            expect_value(b"seed", *group)


@contextlib.contextmanager
def group_of_one(*lines):
    member = Member("kvstash", "appendonly yes", *lines)
    vote([member])
    try:
        yield member
    finally:
        member.end()


def an_empty_file_counts_as_absent(folder):
    """A failed download leaves one, and scripts make one as a placeholder."""
    pathlib.Path(folder, "dump.rdb").touch()
    for argument in folder + "/dump.rdb", folder:
        with group_of_one() as a:
            a.start()
            write_and_end([a], "own")
            a.start(None, "--restore-from", argument)
            a.expect_logged("or it is empty")
            expect_value(b"own", a)


def a_backup_that_cannot_be_restored_changes_nothing(folder):
    backup = pathlib.Path(other_backup(folder + "/b", "saved"))
    backup.write_bytes(backup.read_bytes().replace(b"saved", b"wrong"))
    with group_of_one() as a:
        a.start()
        write(elected(a), "own", 0)
        end(a)
        a.spawn("--restore-from", str(backup))
        assert a.process.wait(harness.WAIT_S) == 1
        a.expect_logged("checksum")
        a.start()
        expect_value(b"own", a)


def the_tool_logs_in_and_must_be_there(folder):
    backup = other_backup(folder + "/b", "saved")
    with group_of_one("requirepass secret", "masterauth secret") as a:
        alone = shutil.copy(harness.KVSTASH, folder)
        line = [alone, a.file, "--restore-from", backup]
        done = subprocess.run(line, capture_output=True, text=True, check=False)
        assert done.returncode == 1 and folder + "/kvstash-cli: install it" in done.stderr, done
        a.password = "secret"
        begin(a, backup)()
        expect_value(b"saved", a)


@contextlib.contextmanager
def group_with_masteruser(rights, appendonly="yes"):
    """Its members are down, and do not know the default user's password."""
    users = "user default on >secret ~* &* +@all", "user copies on >other " + rights
    lines = "appendonly " + appendonly, *users, "masteruser copies", "masterauth other"
    with contextlib.ExitStack() as stack:
        group = [Member("kvstash", *lines) for _ in range(3)]
        vote(group)
        for member in group:
            stack.callback(member.end)
            member.password = "secret"
            member.start()
        harness.wait_for("a write", lambda: elected(*group).command("SET", "k", "own") == "OK")
        harness.wait_for("copies", lambda: all(m.command("GET", "k") == b"own" for m in group))
        for member in group:
            end(member)
        yield group


def masteruser_needs_no_right_and_gains_none(folder):
    first, second = (other_backup(folder + "/" + name, name) for name in ("first", "second"))
    for rights in "+psync +replconf +ping", "+@admin +@connection +info":
        with group_with_masteruser(rights) as (a, b, c):
            b.start()
            c.start()
            elected(b, c)
            begin(a, first)()
            expect_value(b"first", a, b, c)
            assert kept_files(a) and a.command("ACL", "USERS") == [b"copies", b"default"]
            for member in b, c:  # they have never seen the tool's own login
                assert "restore-from-" not in str(member.command("ACL", "LOG"))
            with a.connect() as client:
                assert client.command("AUTH", "copies", "other") == "OK"
                client.command("KVSTASH", "RESTORE", "BEGIN", 1, "NX")
                assert client.command("RESTORE", "k", 0, "x").text.startswith("NOPERM")
            for member in a, b, c:
                end(member)
            start_all((a, b, c), second)
            expect_value(b"second", a, b, c)


def a_member_that_cannot_write_its_receipt_serves(folder):
    """Each member has the same file under a path of its own."""
    backup = other_backup(folder + "/b", "saved")
    with group_with_masteruser("+psync +replconf +ping") as group:
        for decided in [begin(m, shutil.copy(backup, m.dir + "/copy")) for m in group]:
            decided()
        expect_value(b"saved", *group)


def a_group_without_files_or_rights_gets_it_at_each_start(folder):
    """The member with the backup loses the election, and as a replica it cannot count keys."""
    backup = other_backup(folder + "/b", "seed")
    with group_with_masteruser("+psync +replconf +ping", "no") as (a, b, c):
        for _ in range(2):
            for member in a, b, c:
                pathlib.Path(member.dir, "dump.rdb").unlink(missing_ok=True)  # of a full sync
            start_from_backup(a, (b, c), backup, "--replica-priority", "0")
            expect_value(b"seed", a, b, c)
            for member in a, b, c:
                end(member)


def the_advice_names_no_option_of_the_tool(folder):
    """The former data cannot be kept, because the tool cannot copy them."""
    backup = other_backup(folder + "/b", "saved")
    with group_of_one('rename-command sync ""', 'rename-command psync ""') as a:
        a.start()
        write(elected(a), "own", 0)
        end(a)
        a.spawn("--restore-from", backup)
        assert a.process.wait(harness.WAIT_S) == 1
        assert "cannot be kept: make room" in a.log() and "-keep" not in a.log()


def the_skip_settings_count(folder):
    """A snapshot of Valkey has a path hash. The second one replaces it, as on a test system."""
    backup, paths = pathlib.Path(folder, "b"), b"\x17\x01a\x01\x01/\x01\x01f\x01v"
    head = b"VALKEY081\xfa\x08used-mem\x011\xfe\x00"
    for setting in "rdb-skip-modules pathhash", "rdb-skip-unknown yes":
        with group_of_one(setting) as a:
            for value in b"one", b"two":
                backup.write_bytes(head + paths + b"\x00\x01k\x03" + value + b"\xff" + bytes(8))
                begin(a, str(backup))()
                expect_value(value, a)
                write_and_end([a])
            begin(a, str(backup))()
            expect_value(b"new", a)


def the_tool_uses_tls_and_the_default_user(folder):
    """The key has a passphrase, and the replication user has no rights."""
    backup, port = other_backup(folder + "/b", "saved"), harness.free_port()
    authority = tls_parts.Authority(folder)
    authority.issue("a")
    tls_parts.openssl(f"pkey -in {folder}/a.key -aes256 -passout pass:word -out {folder}/locked")
    with group_of_one(
        f"tls-port {port}",
        f"tls-cert-file {folder}/a.crt",
        f"tls-key-file {folder}/locked",
        "tls-key-file-pass word",
        f"tls-ca-cert-file {folder}/ca.crt",
        "tls-replication yes",
        "requirepass secret",
        "user copies on >other +psync +replconf +ping",
        "masteruser copies",
        "masterauth other",
    ) as a:
        a.password = "secret"
        begin(a, backup, "--quorum-members", f"127.0.0.1:{port}")()
        expect_value(b"saved", a)


def a_log_is_restored_into_a_new_directory(folder):
    log = pathlib.Path(folder, "commands.aof")
    log.write_bytes(harness.encode("SET", "k", "logged"))
    with group_of_one() as a:
        begin(a, str(log), "--dir", a.dir + "/new")()
        expect_value(b"logged", a)


def the_same_file_under_another_path_is_no_order(folder):
    backup = other_backup(folder + "/b", "saved")
    with group_of_one() as a:
        begin(a, backup)()
        write_and_end([a])
        begin(a, shutil.copy(backup, folder + "/moved"))()
        expect_value(b"new", a)


def a_restore_on_a_single_server_does_not_replace_a_group(folder):
    with group_of_three() as (a, b, c):
        backup = back_up(a, folder + "/b")
        stop_with_one_stale(a, b, c)
        wipe(c)
        c.start(None, "--quorum-members", "", "--restore-from", backup)
        write(c, "drill", 0)
        end(c)
        for member in c, a, b:
            member.start()
        expect_value(b"new", a, b, c)
        c.expect_logged("do not replace a group's data")


def a_restored_server_founds_a_group_while_it_runs(folder):
    with group_of_three() as (a, b, c):
        backup = back_up(a, folder + "/b")
        members = a.command("CONFIG", "GET", "quorum-members")[1]
        for member in c, b, a:
            end(member)
            wipe(member)
        a.start(None, "--quorum-members", "", "--restore-from", backup)
        assert a.command("SET", "k", "new") == "OK"
        assert a.command("CONFIG", "SET", "quorum-members", members) == "OK"
        b.start()
        c.start()
        expect_value(b"new", a, b, c)


def an_upgrade_keeps_the_argument_spent(folder):
    """0.7.0 has restored. Then one of its members repeats that on a new disk, and is upgraded with
    that restore pending."""
    old = released.program(WITHOUT_RECEIPTS)
    with group_of_three() as group:
        a, b, c = group
        backup = other_backup(folder + "/b", "saved")
        for member in group:
            end(member)
            wipe(member)
            member.program = old
        for member in group:
            member.start(None, "--restore-from", backup)
        expect_value(b"saved", *group)
        write_and_end(group)
        a.program = b.program = harness.KVSTASH
        wipe(c)
        c.start(None, "--restore-from", backup)
        end(c)
        assert "restored" in pathlib.Path(c.dir, "kvstash.token").read_text("ascii")
        c.program = harness.KVSTASH
        start_all((c, a, b), backup)
        expect_value(b"new", *group)


def a_file_of_its_own_log_can_be_the_backup(_):
    """The start moves the damaged log aside, and the new log uses the same names."""
    with group_of_one() as a:
        a.start()
        write(elected(a), "in the base", 0)
        rewrite(a)
        end(a)
        log = pathlib.Path(a.dir, "appendonlydir")
        base, rest = max(log.glob("*.base.rdb")), max(log.glob("*.incr.aof"))
        rest.write_bytes(b"garbage\r\n" + harness.encode("PING"))
        begin(a, str(base))()
        expect_value(b"in the base", a)


def a_corrected_backup_counts(folder):
    """An earlier start with the same argument has not got as far as the restore."""
    log = pathlib.Path(folder, "commands.aof")
    with group_of_three() as (a, b, c):
        write_and_end((a, b, c))
        log.write_bytes(harness.encode("SET", "k", "mistaken"))
        begin(a, str(log))
        end(a)
        log.write_bytes(harness.encode("SET", "k", "corrected"))
        start_from_backup(a, (b, c), str(log))
        expect_value(b"corrected", a, b, c)
    with group_of_one() as a:
        own = pathlib.Path(other_backup(a.dir + "/dump.rdb", "saved"))
        own.write_bytes(own.read_bytes().replace(b"saved", b"wrong"))
        a.spawn("--restore-from", str(own))
        assert a.process.wait(harness.WAIT_S) == 1
        shutil.move(other_backup(folder + "/b", "saved"), own)
        begin(a, str(own))()
        expect_value(b"saved", a)


def an_upgrade_waits_for_the_restore(folder):
    with group_of_three() as (a, b, c):
        backup = back_up(a, folder + "/b")
        write_and_end((a, b, c))
        await_decision = begin(a, backup)
        a.process.send_signal(signal.SIGUSR2)
        b.start()
        c.start()
        await_decision()
        a.expect_logged("took over from the program before")
        expect_value(b"old", a, b, c)


def only_a_new_disk_has_the_argument_of_0_7_0(folder):
    """No member has a note or a receipt of that restore."""
    with group_of_three() as group:
        a, b, c = group
        backup = other_backup(folder + "/b", "saved")
        for member in group:
            end(member)
            wipe(member)
            member.program = released.program(WITHOUT_RECEIPTS)
        c.start(None, "--restore-from", backup)
        a.start(None)
        b.start(None)
        expect_value(b"saved", *group)
        write_and_end(group)
        for member in group:
            member.program = harness.KVSTASH
        wipe(c)
        start_from_backup(c, (a, b), backup)
        expect_value(b"new", *group)


def main():
    for case in (
        the_member_with_the_backup_may_come_last,
        the_others_wait_for_an_announced_restore,
        an_earlier_backup_of_the_group_is_no_order,
        a_forgotten_argument_has_no_effect,
        only_the_new_disk_has_the_argument,
        a_run_without_the_argument_frees_it,
        a_test_group_gets_each_new_backup,
        a_group_that_has_been_serving_goes_on,
        an_interrupted_restore_goes_on,
        damaged_files_do_not_stop_it,
        its_own_files_can_be_the_backup,
        a_group_without_files_gets_it_at_each_start,
        an_empty_file_counts_as_absent,
        a_backup_that_cannot_be_restored_changes_nothing,
        the_tool_logs_in_and_must_be_there,
        masteruser_needs_no_right_and_gains_none,
        a_member_that_cannot_write_its_receipt_serves,
        a_group_without_files_or_rights_gets_it_at_each_start,
        the_skip_settings_count,
        the_advice_names_no_option_of_the_tool,
        the_tool_uses_tls_and_the_default_user,
        a_log_is_restored_into_a_new_directory,
        the_same_file_under_another_path_is_no_order,
        a_restore_on_a_single_server_does_not_replace_a_group,
        a_restored_server_founds_a_group_while_it_runs,
        an_upgrade_keeps_the_argument_spent,
        only_a_new_disk_has_the_argument_of_0_7_0,
        a_file_of_its_own_log_can_be_the_backup,
        a_corrected_backup_counts,
        an_upgrade_waits_for_the_restore,
    ):
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            with tempfile.TemporaryDirectory() as folder:
                harness.case(case, folder)


harness.run(main)
