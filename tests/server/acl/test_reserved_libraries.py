#!/usr/bin/python3
"""Each library of lib/format/tbl_reserved.h leaves a server only by the ways its row allows."""
import os
import pathlib
import re
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

CLI = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")
CODE = "#!lua name=%s\nredis.register_function('%s', function() return 1 end)"
PLAIN = "--rdbcompression", "no"  # the test searches the files
RESTORE = "KVSTASH", "RESTORE"
PUT_RECORD = "KVSTASH", "MOVE-RECORD"
MOVE_RECORD = CODE % ("kvstash_move", "kvstash_move") + "\n-- fenced 0 1 0 0 0"
# The name of each row, and the requests that make its library.
# The mark keeps others out, so it is last.
LIBRARIES = {
    "USERS": ("kvstash_replicated_users", [("ACL", "SETUSER", "ann", "on", ">secret")]),
    "RECEIPTS": ("kvstash_restore_receipts", [(*RESTORE, "RECEIPT", 1, 2, 3)]),
    "MOVE": ("kvstash_move", [("KVSTASH", "MOVE", "BEGIN"), (*PUT_RECORD, MOVE_RECORD)]),
    "MARK": ("kvstash_unfinished_restore", [(*RESTORE, "BEGIN", 1), (*RESTORE, "MARK")]),
}


def read_flags():
    table = pathlib.Path(harness.TOP, "lib/format/tbl_reserved.h").read_text("ascii")
    return dict(re.findall(r"^RESERVED\((\w+), \w+, ([^,]+),", table, re.M))


def run_tool(server, name, *words, check=True):
    line = [CLI, name, "-q", "-p", str(server.port), *words]
    subprocess.run(line, check=check, timeout=harness.REPLY_S)


def exports(server, *source, is_whole=True):
    out = pathlib.Path(server.dir, "export")
    for form in "json", "resp", "rdb":
        if form == "resp" or not source or source[-1].endswith(".rdb"):  # a log has commands
            run_tool(server, "export", *source, "--format", form, "--output", out, check=is_whole)
            yield out.read_bytes()
            out.unlink()


def copy_of_functions(server):
    """As a slot's move and redis-cli --functions-rdb ask for it."""
    out = pathlib.Path(server.dir, "functions")
    line = ["redis-cli", "-p", str(server.port), "--functions-rdb", out]
    subprocess.run(line, check=True, capture_output=True, timeout=harness.REPLY_S)
    return out.read_bytes()


def expect_hidden(server, name, log):
    assert server.command("SAVE") == "OK"
    snapshot = pathlib.Path(server.dir, "dump.rdb")
    assert name.encode() in snapshot.read_bytes(), "FUNCTION FLUSH has left it"
    for way in (
        repr(server.command("FUNCTION", "LIST", "WITHCODE")).encode(),
        server.command("FUNCTION", "DUMP"),
        copy_of_functions(server),
        *exports(server),
        *exports(server, "--from", str(snapshot)),
        *exports(server, "--from", log),
    ):
        assert b"ordinary" in way and name.encode() not in way, way
    assert server.info("memory")["number_of_libraries"] == "1"
    for words in ("FCALL", name, 0), ("FUNCTION", "DELETE", name):
        is_kept_out = name == "kvstash_move" and "DELETE" in words  # as every write is
        assert ("READONLY" if is_kept_out else "not found") in server.command(*words).text


def expect_no_way_in(name, log, is_whole):
    with harness.Kvstash(*PLAIN, workers=1) as other:
        for names in (name, "f"), ("mine", name.upper()):
            assert "is reserved" in other.command("FUNCTION", "LOAD", CODE % names).text
        run_tool(other, "import", "--replace", "--input", log, check=is_whole)
        assert other.command("SAVE") == "OK"
        saved = pathlib.Path(other.dir, "dump.rdb").read_bytes()
        assert b"ordinary" in saved and name.encode() not in saved


def try_all_ways(server, monitor, flags, name, requests):
    log = server.dir + "/appendonlydir/appendonly.aof.manifest"
    with server.connect() as c:
        ordinary = "FUNCTION", "LOAD", CODE % ("ordinary", "f")
        for words in *requests, ("FUNCTION", "FLUSH"), ordinary, ("WAITAOF", 1, 0, 0):
            assert not isinstance(c.command(*words), harness.Error), words
        listed = repr(c.command("FUNCTION", "LIST"))
    shown = ""
    while "name=ordinary" not in shown:
        shown += monitor.read()
    assert (name in shown) == ("SECRET" not in flags), shown
    if "HIDDEN" in flags:
        expect_hidden(server, name, log)
    else:
        marked = exports(server, "--from", log, is_whole=False)
        assert name in listed and all(name.encode() in x for x in marked)
    expect_no_way_in(name, log, "HIDDEN" in flags)


def main():
    flags = read_flags()
    assert set(flags) == set(LIBRARIES) and "SECRET" in flags["USERS"]
    options = "--acl-replicate", "yes", "--appendonly", "yes"
    with harness.Kvstash(*PLAIN, *options) as server, harness.Kvstash(workers=1) as replica:
        assert replica.command("REPLICAOF", "127.0.0.1", server.port) == "OK"
        harness.wait_for("a link", lambda: replica.command("ROLE")[3] == b"connected")
        with replica.connect() as monitor:
            assert monitor.command("MONITOR") == "OK"
            for row, (name, requests) in LIBRARIES.items():
                try_all_ways(server, monitor, flags[row], name, requests)
                if row == "MOVE":  # it keeps the next row's writes out
                    with server.connect() as c:
                        assert c.pipeline([requests[0], (*PUT_RECORD, "")]) == ["OK", "OK"]
        assert server.command(*RESTORE, "END", "FORCE") == "OK"


harness.run(main)
