#!/usr/bin/python3
"""test_restarts_in_turn.py - what an orchestrator does to a group of quorum-members: it asks
/ready, adds two members at once, restarts the others in turn, and gives each start the same
arguments. A primary hands over on SIGTERM. A former primary keeps its data before a full copy, as
far as its disk has room.

    test_restarts_in_turn.py [CASE ...]    only the cases of these names
"""
import contextlib
import http.client
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from replica_group import Member, elected, follow, follows, has_list, leads, vote  # noqa: E402

OWN = random.Random(1).randbytes(256 << 10)  # a snapshot cannot compress it
REPLACED = "dump.rdb.kept-%d0101-000000.replaced"


@contextlib.contextmanager
def members(n):
    group = [Member("kvstash", "appendonly yes") for _ in range(n)]
    for m in group:
        m.pages = harness.free_port()
        m.append("prometheus-listen 127.0.0.1:%d" % m.pages)
    try:
        yield group
    finally:
        for m in group:
            m.end()


def ready(member):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", member.pages, 10)) as c:
        c.request("GET", "/ready")
        answer = c.getresponse()
        return answer.status, answer.read().decode()


def wait_until_ready(*group):
    for m in group:
        harness.wait_for("%d is ready" % m.port, lambda m=m: ready(m)[0] == 200)


def stop(member):
    member.process.terminate()
    member.process.wait(harness.STOP_S)


def begin(a, b, c):
    vote([a, b, c])
    a.start()
    status, why = ready(a)
    reason = "this server is not a primary and has no primary to replicate from"
    assert status == 503 and reason in why.splitlines(), why
    b.start(a)
    c.start(a)
    wait_until_ready(a, b, c)


def names_of(group, host="127.0.0.1"):
    return " ".join("%s:%d" % (host, m.port) for m in group)


def wait_for_list(group, voters):
    harness.wait_for("the list", lambda: all(has_list(m, names_of(voters)) for m in group))


def three_become_five():
    with members(5) as group:
        a, b, c, d, e = group
        begin(a, b, c)
        assert a.command("INCR", "n") == 1
        vote(group)
        stop(c)
        assert a.command("INCR", "n") == 2
        for m in a, b:
            m.freeze(signal.SIGSTOP)
        for m in c, d, e:  # a majority of the new list, and none of the list in force
            m.start()
        c.expect_logged("1 of 3 servers can vote, but electing a primary needs 2")
        assert ready(c)[0] == 503
        for m in a, b:
            m.freeze(signal.SIGCONT)
        wait_until_ready(*group)
        wait_for_list(group, group)  # the newest wish is c's
        for m in b, a:
            stop(m)
            m.start()
            wait_until_ready(m)
        assert elected(*group).command("GET", "n") == b"2"


def a_list_changes_one_member_at_a_time():
    """One CONFIG SET replaces two of three members, and gives the third a name."""
    with members(5) as group:
        a, b, c, d, e = group
        begin(a, b, c)
        old, new = names_of([a, b, c]), names_of([a, d, e], "localhost")
        assert a.command("CONFIG", "SET", "quorum-members", new) == "OK"
        assert a.command("INCR", "n") == 1 and has_list(a, old), "it waits for d and e"
        vote([a, d, e], "localhost")
        for m in d, e:
            m.start()
        harness.wait_for("the new list", lambda: all(has_list(m, new) for m in group))
        lists = re.findall("the voting members are now (.*)", a.log())
        assert [len(names.split()) for names in lists[-4:]] == [4, 5, 4, 3], lists
        for m in b, c, e:
            m.kill()
        harness.wait_for("a write", lambda: a.command("SET", "k", 1) == "OK")


def all_members_move():
    """First from files; then with their regions, so that the primary still believes to lead."""
    with members(3) as group:
        begin(*group)
        assert group[0].command("INCR", "n") == 1
        for end in stop, Member.kill:
            for m in group:
                end(m)
                m.move()
            vote(group)
            for m in group:
                m.start()
            wait_for_list(group, group)
            assert elected(*group).command("GET", "n") == b"1"


def a_primary_hands_over():
    """To a member that may lead, without a sentinel. The third one follows by itself."""
    with members(3) as (a, b, c):
        b.append("replica-priority 0")
        begin(a, b, c)
        with a.connect() as x:  # it hands over only if both have acknowledged
            assert x.command("INCR", "n") == 1 and x.command("WAIT", 2, 0) == 2
        stop(a)
        harness.wait_for("the next leader", lambda: leads(c) and follows(b, c))
        assert elected(b, c).command("GET", "n") == b"1"
        stop(c)
        assert "shutting down: asking" not in c.log(), "b alone is no majority"


def a_member_lacks_the_backup():
    """All members have the same arguments, and one has the file."""
    with members(3) as group, harness.Kvstash() as source:
        assert source.command("SET", "k", "saved") == "OK" == source.command("SAVE")
        shutil.copy(os.path.join(source.dir, "dump.rdb"), os.path.join(group[1].dir, "backup"))
        vote(group)
        for m in group:
            m.start(None, "--restore-from", os.path.join(m.dir, "backup"))
        wait_until_ready(*group)
        for m in group:  # the two without the file do not wait for the restore
            harness.wait_for("the backup", lambda m=m: m.command("GET", "k") == b"saved")
        group[0].expect_logged("This member gets the backup's data")


def depose(a, b, c):
    """The primary a ends with a write that only it has, and the others elect one, which is
    returned. It will start from files, so it has no stream from which to take the commands."""
    begin(a, b, c)
    assert a.command("SET", "all", 1) == "OK"
    with a.connect() as writer:  # within its lease; nobody confirms it
        for m in b, c:
            m.freeze(signal.SIGSTOP)
        writer.send("SET", "own", OWN)
        harness.wait_for("the write", lambda: a.info("keyspace")["db0"].startswith("keys=2"))
    for m in b, c:
        m.freeze(signal.SIGKILL)
        m.process.wait(harness.STOP_S)
    stop(a)
    b.start()
    c.start()
    return elected(b, c)


def rejoin(a, primary):
    a.start()
    follow(primary, a)
    wait_until_ready(a)
    assert a.command("MGET", "all", "own") == [b"1", None]


def put(folder, name, size):
    with open(os.path.join(folder, name), "wb") as f:
        f.write(bytes(size))


def snapshots(folder):
    return sorted(name for name in os.listdir(folder) if name.startswith("dump.rdb"))


def expect_kept(a, folder, name):
    a.expect_logged("its data are kept as " + name)
    with harness.Kvstash("--restore-from", os.path.join(folder, name)) as reader:
        assert reader.command("MGET", "all", "own") == [b"1", OWN]


@contextlib.contextmanager
def small_disk():
    with tempfile.TemporaryDirectory(prefix="kvstash-test-small-") as folder:
        mount = ["mount", "-t", "tmpfs", "-o", "size=8m", "kvstash-test", folder]
        if subprocess.run(mount, stderr=subprocess.DEVNULL, check=False).returncode != 0:
            print("skipped: a full disk, because mounting a small file system needs root")
            yield None
            return
        try:
            yield folder
        finally:
            subprocess.run(["umount", "-l", folder], check=True)


def fill_up(folder):
    """There is room left for the full copy, and none for a snapshot with OWN."""
    put(folder, "filler", shutil.disk_usage(folder).free - len(OWN) // 2)


def a_primary_keeps_what_only_it_had():
    """Older files may be last copies too, so they all stay."""
    older = [REPLACED % year for year in (2001, 2002, 2998, 2999)]
    others = ["dump.rdb.kept-20000101-000000", REPLACED % 2000 + ".mine"]
    with members(3) as (a, b, c):
        primary = depose(a, b, c)
        for name in older + others:
            put(a.dir, name, 1)
        rejoin(a, primary)
        (kept,) = set(snapshots(a.dir)) - set(older + others)
        assert snapshots(a.dir) == sorted([kept, *older, *others])
        expect_kept(a, a.dir, kept)


def older_snapshots_make_room():
    """The smallest go first, and only until the save fits."""
    older = [REPLACED % year for year in (2001, 2002, 2003)]
    with small_disk() as disk, members(3) as (a, b, c):
        if not disk:
            return
        a.append("dir " + disk)
        primary = depose(a, b, c)
        for name, size in zip(older, (len(OWN), len(OWN), 1)):
            put(disk, name, size)
        fill_up(disk)
        rejoin(a, primary)
        for name in older[2], older[0]:
            a.expect_logged(name + " is deleted: the disk has no room for a newer snapshot")
        left, kept = snapshots(disk)
        assert left == older[1]
        expect_kept(a, disk, kept)


def a_full_disk_costs_no_member():
    with small_disk() as disk, members(3) as (a, b, c):
        if not disk:
            return
        a.append("dir " + disk)
        primary = depose(a, b, c)
        fill_up(disk)
        rejoin(a, primary)
        a.expect_logged("the full sync proceeds, and these writes are lost")
        assert not snapshots(disk)


def a_backup_counts_once():
    with members(1) as (a,):
        backup = os.path.join(a.dir, "backup.rdb")

        def back_up(value):
            assert a.command("SET", "k", value) == "OK" == a.command("SAVE")
            shutil.move(os.path.join(a.dir, "dump.rdb"), backup)

        def value_after_restart():
            assert a.command("SET", "k", "since") == "OK"
            stop(a)
            a.start(None, "--restore-from", backup)
            return a.command("GET", "k")

        a.start()
        assert ready(a) == (200, "ok\n"), "it is in no group"
        back_up("one")
        assert value_after_restart() == b"one"
        assert value_after_restart() == b"since"
        a.expect_logged("--restore-from has no effect")
        back_up("two")
        assert value_after_restart() == b"since", "its own later backup is no new order"
        os.unlink(os.path.join(a.dir, "kvstash.restored"))
        assert value_after_restart() == b"two"


def main():
    for case in (
        three_become_five,
        a_list_changes_one_member_at_a_time,
        all_members_move,
        a_primary_hands_over,
        a_member_lacks_the_backup,
        a_primary_keeps_what_only_it_had,
        older_snapshots_make_room,
        a_full_disk_costs_no_member,
        a_backup_counts_once,
    ):
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            harness.case(case)


harness.run(main)
