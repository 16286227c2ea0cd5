#!/usr/bin/python3
"""quick_export_missing.py - export and import keep function libraries, the rules of time series and
the definitions of search indexes, or else they say how many they left out and exit with 1."""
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
    assert ("redis-cli --rdb" in done.stderr) == (status == 1), done.stderr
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
    snapshot = os.path.join(server.dir, "dump.rdb")
    run(c, "SAVE")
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
    counted = b"search_number_of_indexes:2"  # the indexer writes that figure some time later
    harness.wait_for("INFO counts them", lambda: counted in c.command("INFO", "search"))
    for words in ["export", path], ["export", "--from", snapshot, path], ["import", snapshot]:
        if words[0] == "import":
            words.append("--replace")
        said = cli(server, *words, status=1)
        assert INDEXES in said and "1 keys" in said and "rules" not in said, said
        cli(server, *words, "--match", "*", status=0)


def main():
    with harness.Kvstash() as server, server.connect() as c:
        path = os.path.join(server.dir, "exported")
        exports_from_a_server_warn(server, c, path)
        files_keep_rules_and_functions(server, c, path)
        indexes_are_counted(server, c, path)


harness.run(main)
