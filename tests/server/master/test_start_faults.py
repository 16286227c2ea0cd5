#!/usr/bin/python3
"""A start meets a failing disk, a spoilt note or settings that its region has no room for. It
serves the right data or refuses, and whatever it passes over is still in a file."""
import errno
import glob
import os
import pathlib
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from aof_server import ON, Tapped  # noqa: E402

SMALL = {"workers": 1, "region_size": 32 << 20}
BACKUP, SAVED, NEWEST = b"in the backup", b"in the snapshot", b"in the region"


def kill_with_newer_data(server):
    """Returns the path of a backup."""
    for value in BACKUP, SAVED:
        assert server.command("SET", "a", value) == server.command("SAVE") == "OK"
        if value == BACKUP:
            backup = shutil.copy(server.dir + "/dump.rdb", server.dir + "/backup")
    assert server.command("SET", "a", NEWEST) == "OK"
    server.kill_everything()
    return backup


def refusal(server, *options):
    done = subprocess.run([*server.arguments(), *server.options, *options], capture_output=True,
                          text=True, timeout=harness.START_S, check=False)
    assert done.returncode == 1, done
    return done.stderr


def has_file_with(server, value):
    return any(value in path.read_bytes() for path in pathlib.Path(server.dir).glob("dump.rdb*"))


def start_beside_fault(server, call, names, said, starts):
    """Afterwards the disk works, and the server runs."""
    server.tap.arm([call], error=errno.EIO, match=names)
    try:
        server.start()
    except AssertionError as e:
        assert "status 1" in str(e), e
    assert server.is_running() == starts, (call, names)
    server.expect_logged(said, server.begun)
    server.tap.disarm()
    if not starts:
        server.start()


def restore_beside_fault(*fault):
    with Tapped(saves=True, **SMALL) as server:
        server.options += ["--restore-from", kill_with_newer_data(server)]
        start_beside_fault(server, *fault)
        assert server.command("GET", "a") == BACKUP
        assert server.command("SAVE") == "OK"
        assert has_file_with(server, SAVED) and has_file_with(server, NEWEST)


def first_start_beside_fault():
    server = Tapped(*ON, **SMALL)
    try:
        start_beside_fault(server, "rename", "kvstash.id*", "identifies the data directory", False)
        assert server.command("SET", "a", 1) == "OK"
        server.tap.arm(["rename"], error=errno.EIO, match="kvstash.id*")
        server.stop()
        assert "will wrongly report that this shutdown was not clean" in server.read_log()
        server.tap.disarm()
        server.start()
        assert server.command("GET", "a") == b"1"
        server.stop()
    finally:
        server.discard()


def spoilt_notes():
    with harness.Kvstash(saves=True, **SMALL) as server:
        kill_with_newer_data(server)
        pathlib.Path(server.dir, "kvstash.id").write_text("not what a server wrote\n")
        pathlib.Path(server.dir, "kvstash.salvaged").write_text("1 1 backup")  # no end of line
        server.start()
        assert server.command("GET", "a") == SAVED and has_file_with(server, NEWEST)
        assert "after damage in memory" not in server.read_log()


def region_from_before_a_reboot():
    """A region on a disk outlives the machine, but its pages are of different moments."""
    boot_id = pathlib.Path("/proc/sys/kernel/random/boot_id").read_bytes().strip()
    with harness.Kvstash(saves=True, **SMALL) as server:
        kill_with_newer_data(server)
        with open(server.region, "r+b") as region:
            region.seek(region.read(4096).index(boot_id))
            region.write(b"x")
        server.start()
        assert server.command("GET", "a") == SAVED
        server.expect_logged("did not shut down cleanly", server.begun)


def more_processes_than_the_region_has_room_for():
    with harness.Kvstash(saves=True, **SMALL) as server:
        kill_with_newer_data(server)
        server.workers = 16
        server.options += ["--search-indexers", "8", "--cold-compression", "yes"]
        server.start()
        server.expect_logged("search-indexers is 8, but the region was made with room for")
        assert int(server.command("CONFIG", "GET", "search-indexers")[1]) < 8
        assert server.command("GET", "a") == NEWEST
        assert server.command("FT.CREATE", "i", "SCHEMA", "t", "TAG") == "OK"
        assert server.command("HSET", "h", "t", "x") == 1
        assert server.command("FT.SEARCH", "i", "@t:{x}", "NOCONTENT") == [1, b"h"]


def wrong_arguments_change_nothing():
    with harness.Kvstash(saves=True, **SMALL) as server:
        backup = kill_with_newer_data(server)
        assert "longer than 255 bytes" in refusal(server, "--region", server.dir + "/r" * 130)
        assert "specify the data directory" in refusal(
            server, "--restore-from", backup + ".missing", "--restore-until", "last-flush")
        member = *ON, "--quorum-members", " ".join(
            "127.0.0.1:%d" % p for p in (server.port, harness.silent_port(), harness.silent_port()))
        assert "is not a valid time" in refusal(
            server, *member, "--restore-from", server.dir, "--restore-until", "soon")
        log = pathlib.Path(server.dir, "log.aof")
        log.write_bytes(harness.encode("SET", "a", 1) + harness.encode("NO-COMMAND"))
        assert "could not turn the backup into a snapshot" in refusal(
            server, *member, "--restore-from", log)
        snapshot = pathlib.Path(server.dir, "dump.rdb")
        sound = snapshot.read_bytes()
        snapshot.write_bytes(sound.replace(SAVED, SAVED.upper()))
        assert "Nothing is changed" in refusal(server, *member, "--restore-from", snapshot)
        snapshot.write_bytes(sound)
        assert not glob.glob(server.dir + "/kvstash.backup*") + glob.glob(server.dir + "/*convert*")
        staged = shutil.copy(backup, server.dir + "/kvstash.backup-0000000000000001")
        os.mkdir(server.dir + "/kvstash.backup.kept")  # so the rename fails
        server.start()
        server.kill_everything()
        os.rmdir(server.dir + "/kvstash.backup.kept")
        server.start()
        assert server.command("GET", "a") == NEWEST
        server.expect_logged("a backup that this member has not restored is kept")
        assert not os.path.exists(staged)
        assert BACKUP in pathlib.Path(server.dir, "kvstash.backup.kept").read_bytes()


def main():
    for fault in (("open", "kvstash.id", "cannot read", False),
                  ("write", "kvstash.lock", "kvstash.lock: Input/output error", False),
                  ("sync", "*.rdb*", "cannot save the unused region's data", False),
                  ("write", "kvstash.token*", "kvstash.token cannot be written", False),
                  ("rename", "kvstash.id*", "identifies the data directory", False),
                  ("write", "kvstash.restored", "kvstash.restored cannot be written", True)):
        harness.case(restore_beside_fault, *fault)
    for case in (first_start_beside_fault, spoilt_notes, region_from_before_a_reboot,
                 more_processes_than_the_region_has_room_for, wrong_arguments_change_nothing):
        harness.case(case)


harness.run(main)
