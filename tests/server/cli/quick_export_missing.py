#!/usr/bin/python3
"""quick_export_missing.py - snapshot and import keep function libraries, the rules of time series
and the definitions of search indexes. An export says how many it left out, and exits with 1."""
import os
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)"
PAIRS = 20  # their keys take more than one step of an export
RULES = "left out: %d compaction rules of time series"
INDEXES = "left out: 2 definitions of search indexes"


def cli(server, *words, status):
    command = [harness.KVSTASH + "-cli", *words, "-q", "-p", str(server.port)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=harness.WAIT_S)
    assert done.returncode == status, done.stderr
    advises = words[0] == "export" and status == 1
    assert ("kvstash-cli snapshot" in done.stderr) == advises, done.stderr
    return done.stderr


def run(c, *lines):
    for line in lines:
        reply = c.command(*line.split())
        assert not isinstance(reply, harness.Error), (line, reply)


def exports_from_a_server_warn(server, c, path):
    assert c.command("FUNCTION", "LOAD", LIBRARY) == b"lib"
    for i in range(PAIRS):
        run(c, f"TS.CREATE raw{i}", f"TS.CREATE sum{i}", f"TS.ADD raw{i} 1 2", f"SET text{i} x")
    cli(server, "export", path, status=0)
    for i in range(PAIRS):
        run(c, f"TS.CREATERULE raw{i} sum{i} AGGREGATION sum 10", f"TS.ADD raw{i} 11 3")
    for words in [], ["--scan-count", "3"], ["-f", "rdb"]:
        said = cli(server, "export", *words, path, status=1)
        assert RULES % PAIRS in said and "indexes" not in said, said
    assert RULES % (PAIRS - 1) in cli(server, "export", "--no-match", "raw0", path, status=1)
    cli(server, "export", "--match", "text*", path, status=0)
    run(c, "ACL SETUSER blind on >p ~* +@all -ts.info")
    said = cli(server, "export", "--user", "blind", "--pass", "p", path, status=1)
    assert "left out: %d time series' compaction rules, if" % (2 * PAIRS) in said, said


def assert_all_is_there(c):
    assert c.command("FCALL", "one", 0) == 1 and c.command("DBSIZE") == 3 * PAIRS
    for i in range(PAIRS):
        run(c, f"TS.ADD raw{i} 12 4", f"TS.ADD raw{i} 21 0")
        time, value = c.command("TS.GET", f"sum{i}")
        assert (time, float(value)) == (10, 7), (i, time, value)


def files_keep_rules_and_functions(server, c, path):
    snapshot = path + ".rdb"
    cli(server, "snapshot", snapshot, status=0)
    for form in "rdb", "json", "resp":
        cli(server, "export", "--from", snapshot, "-f", form, path, status=0)
        for how in [], ["--commands"]:
            run(c, "FLUSHALL", "FUNCTION FLUSH")
            cli(server, "import", *how, path, status=0)
            assert_all_is_there(c)


def indexes_are_counted(server, c, path):
    snapshot = os.path.join(server.dir, "dump.rdb")
    run(c, "FLUSHALL", "FUNCTION FLUSH", "HSET h t word", "FT.CREATE a SCHEMA t TEXT")
    run(c, "SELECT 3", "FT.CREATE without-keys SCHEMA t TAG", "SELECT 0", "SAVE")
    for words in ["export", path], ["export", "--from", snapshot, path]:
        said = cli(server, *words, status=1)
        assert INDEXES in said and "1 keys" in said and "rules" not in said, said
        cli(server, *words, "--match", "*", status=0)


def indexes_are_imported(server, c, path):
    run(c, "FT.ALTER a SCHEMA ADD n NUMERIC", "FT.SYNUPDATE a g word term", "FT.ALIASADD live a")
    cli(server, "snapshot", path, status=0)
    for emptied, how in (True, []), (False, ["--replace"]), (False, ["--skip-existing"]):
        run(c, *["FLUSHALL"] * emptied)
        cli(server, "import", *how, path, status=0)
        assert c.command("FT.SEARCH", "live", "term -@n:[0 1]", "NOCONTENT") == [1, b"h"], how
    assert "3 rejected: already present" in cli(server, "import", path, status=1)
    for how, count in (["--match", "*"], 0), (["--db", "0"], 0), (["--db", "3"], 1):
        run(c, "FLUSHALL", "SELECT 3")
        cli(server, "import", *how, path, status=0)
        assert len(c.command("FT._LIST")) == count, how
    run(c, "SELECT 0")


def a_definition_runs_nothing_else(server, c, path):
    create, other = "FT.CREATE i SCHEMA t TEXT", "SET k v"
    for commands in ["SELECT 0", create, other], ["SELECT 0", other], ["SELECT 0"], [other]:
        text = b"".join(harness.encode(*command.split()) for command in commands)
        length = (0x4000 + len(text)).to_bytes(2, "big")
        with open(path, "wb") as f:
            f.write(b"REDIS0010\xfa\x0ekvstash-search" + length + text + b"\xff" + bytes(8))
        cli(server, "import", path, status=1)
        with open(path + ".import-rejects", encoding="utf-8") as f:
            assert "search index is damaged" in f.read(), commands
        assert c.command("EXISTS", "k") == 0


def a_failed_snapshot_leaves_the_last_one(server, c, path):
    before = os.stat(path).st_ino, sorted(n for n in os.listdir(server.dir) if "exported" in n)
    run(c, "ACL SETUSER blind -sync")
    said = cli(server, "snapshot", "--user", "blind", "--pass", "p", path, status=1)
    assert "NOPERM" in said and "was not written" in said, said
    assert "cluster support disabled" in cli(server, "snapshot", "--cluster", path, status=1)
    after = os.stat(path).st_ino, sorted(n for n in os.listdir(server.dir) if "exported" in n)
    assert before == after, after


def main():
    with harness.Kvstash() as server, server.connect() as c:
        path = os.path.join(server.dir, "exported")
        exports_from_a_server_warn(server, c, path)
        files_keep_rules_and_functions(server, c, path)
        indexes_are_counted(server, c, path)
        indexes_are_imported(server, c, path)
        a_definition_runs_nothing_else(server, c, path)
        a_failed_snapshot_leaves_the_last_one(server, c, path)


harness.run(main)
