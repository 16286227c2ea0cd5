#!/usr/bin/python3
"""Starts at the edges of their rules: very few writes after a restore, a cut in each file of a log,
each loader as the last to finish, and renamed commands. Arguments name cases."""
import binascii
import itertools
import os
import pathlib
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from rewinding import files_of, server, wait_written  # noqa: E402

LOG = "--appendonly", "yes"
FEW = 1, 0, 2
SHARDS, LOADERS_MAX = 64, 8


def restart(one):
    """An orderly end removes the region, so the start has only the files."""
    one.stop()
    one.start()


def count_on(one, before, writes):
    assert one.command("GET", "n") == b"%d" % before
    for n in range(before, before + writes):
        assert one.command("INCR", "n") == n + 1
    return before + writes


def refusal(one, *options):
    line = [*one.arguments(), *one.options, "--port", str(harness.free_port()), *options]
    done = subprocess.run(line, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=harness.START_S, check=False)
    assert done.returncode == 1, done.stdout
    return done.stdout


def write_log(folder, *increments):
    """Returns the manifest's path."""
    manifest = pathlib.Path(folder, "appendonly.aof.manifest")
    manifest.parent.mkdir(exist_ok=True)
    with manifest.open("w", encoding="ascii") as f:
        for i, data in enumerate(increments, 1):
            f.write("file appendonly.aof.%d.incr.aof seq %d type i\n" % (i, i))
            manifest.with_name("appendonly.aof.%d.incr.aof" % i).write_bytes(data)
    return str(manifest)


def shard_of(tag):
    """In a cluster. Loaders take the shards in turns."""
    return binascii.crc_hqx(tag, 0) % 16384 * SHARDS // 16384


def a_backup_counts_once_after_few_writes():
    """Only logged writes have numbers, so a later file may have the number of the restore."""
    with server() as source:
        assert source.command("SET", "n", 10) == "OK" == source.command("SAVE")
        for options in ("--save", "3600 1"), LOG:
            for writes in FEW:
                with server(*options, "--restore-from", source.dir + "/dump.rdb") as one:
                    if options == LOG:
                        wait_written(one)
                    n = count_on(one, 10, writes)
                    restart(one)
                    count_on(one, n, 0)
                    one.expect_logged("--restore-from has no effect", one.begun)


def a_restored_log_becomes_the_servers_own():
    """By a new base: neither the former log nor the backup goes on, and a torn backup stays so."""
    with server(*LOG) as one, tempfile.TemporaryDirectory() as backup:
        wait_written(one)
        assert one.command("SET", "former", 1) == "OK"
        torn = harness.encode("SET", "n", 10) + harness.encode("SET", "n", 20)[:-3]
        one.options = [*LOG, "--restore-from", write_log(backup, torn)]
        before = files_of(backup)
        restart(one)
        wait_written(one)
        count_on(one, 10, 1)
        one.options = list(LOG)
        restart(one)
        assert one.command("MGET", "former", "n") == [None, b"11"]
        assert files_of(backup) == before


def only_the_last_file_may_be_cut_short():
    """No other log loads, so no region is given up for one."""
    writes = [harness.encode("SET", "a", i) + harness.encode("SET", "b", i) for i in range(3)]
    with server() as one, tempfile.TemporaryDirectory() as backup:
        for cut in 0, 1:
            assert one.command("SET", "live", cut) == "OK"
            one.kill_everything()
            files = [data[:-3] if i == cut else data for i, data in enumerate(writes)]
            said = refusal(one, "--restore-from", write_log(backup, *files))
            assert "appendonly.aof.%d.incr.aof" % (cut + 1) in said, said
            one.start()
            assert one.command("MGET", "live", "a") == [b"%d" % cut, None]
        one.kill_everything()
        one.options = ["--restore-from", write_log(backup, *writes[:2], writes[2][:-3])]
        one.start()
        assert one.command("MGET", "live", "a", "b") == [None, b"2", b"1"]


def the_checks_of_a_load_wait_for_each_loader():
    """All keys have one tag, so one loader has all the work. It meets the wrong key last."""
    for shard in range(min(len(os.sched_getaffinity(0)), LOADERS_MAX)):
        tag = next(n for n in itertools.count() if shard_of(b"%d" % n) == shard)
        one = server("--shards", SHARDS)
        try:
            filler = (harness.encode("SET", "{%s}%d" % (tag, i), "x" * 30000) for i in range(40))
            wrong = harness.encode("SELECT", 1) + harness.encode("SET", "{%s}" % tag, 1)
            write_log(one.dir + "/appendonlydir", b"".join(filler) + wrong)
            said = refusal(one, *LOG, "--cluster-enabled", "yes", "--key-load-delay", "5000")
            assert "1 keys in database 1, and a cluster has only database 0" in said, said
        finally:
            one.discard()


def each_load_knows_renamed_commands():
    """The log has a client's write under the new name, and the server's own under the usual one."""
    with server(*LOG, "--rename-command", "SET", "PUT", "--rename-command", "DEL", "") as one:
        assert one.command("PUT", "a", 1) == "OK" == one.command("PUT", "b", 1)
        assert one.command("PEXPIRE", "b", -1) == 1
        wait_written(one)
        assert one.command("DEBUG", "LOADAOF") == "OK"
        assert one.command("MGET", "a", "b") == [b"1", None]
        restart(one)
        assert one.command("MGET", "a", "b") == [b"1", None]


def main():
    for case in (a_backup_counts_once_after_few_writes, a_restored_log_becomes_the_servers_own,
                 only_the_last_file_may_be_cut_short, the_checks_of_a_load_wait_for_each_loader,
                 each_load_knows_renamed_commands):
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            harness.case(case)


harness.run(main)
