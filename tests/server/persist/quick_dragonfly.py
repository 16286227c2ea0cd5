#!/usr/bin/python3 -B
"""Snapshots, payloads and replies of Dragonfly, made here as lib/format/rdb_dragonfly.h describes
them. No real server has confirmed them."""
import contextlib
import os
import pathlib
import socket
import sys
import threading
import types

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from restoring import tool  # noqa: E402
from rewinding import refusal  # noqa: E402
from values_dump import payload  # noqa: E402

LATER_S = 3 * 10**9
LATER, NEVER, OVER = b"\xc2" + (LATER_S - 1675209600).to_bytes(4, "little"), b"\xc0\xff", b"\xc0\5"
VALUES = {b"j": b'\x1e\x09{"a":[1]}',
          b"h": b"\x1f\3\1a\1x" + LATER + b"\1b\1y" + NEVER + b"\1c\1z" + OVER,
          b"s": b"\x20\3\1b" + NEVER + b"\1a" + LATER + b"\1c" + OVER,
          b"untimed": b"\x20\1\1b" + NEVER}
BLOOM, CHUNKS = b"\0" + bytes(16) + b"\1\2\3\2", b"\5\3abc\2de"
SKETCHES = (("Bloom filter", b"\x21" + BLOOM + b"\7\2ab" * 2),
            ("Bloom filter", b"\x22" + BLOOM + (b"\7" + CHUNKS) * 2),
            ("count-min sketch", b"\x23\3\2\7" + b"\xfe" * 48),
            ("top-k", b"\x24\0\2\1\1" + bytes(8) + b"\2\1a\5\1b\4" + b"\4abcd"),
            ("cuckoo filter", b"\x25\2\x14\1\4\1\0\2" + CHUNKS * 2))
STICKY = b"\xdc\3\0\0\0flag"
INFO = (b"# Server\r\nredis_version:7.4.0\r\ndragonfly_version:df-v1.35.0\r\n"
        b"cmdstat_saddex:calls=3\r\ncmdstat_fieldttl:calls=1\r\ncmdstat_acl list:calls=1\r\n"
        b"# Keyspace\r\ndb0:keys=4,expires=0\r\n")


def snapshot(server, before=b"", head=b"\xfa\6df-ver\4df-v", padding=b"\0"):
    records = (value[:1] + bytes([len(key)]) + key + value[1:] for key, value in VALUES.items())
    path = pathlib.Path(server.dir, "dump.rdb")
    image = b"REDIS0009" + head + before + STICKY + b"".join(records) + b"\xff" + bytes(8)
    path.write_bytes((image + padding * 4096)[:4096])
    return path


def assert_whole_and_flush(server):
    with server.connect() as c:
        assert c.command("DUMP", "untimed")[:-10] == b"\2\1\1b"  # a usual set, as Redis reads it
        assert c.pipeline([line.split() for line in (
            "JSON.GET j", "HMGET h a b c", "HEXPIRETIME h FIELDS 3 a b c",
            "SEXPIRETIME s MEMBERS 3 a b c", "SMEMBERS untimed", "DBSIZE", "FLUSHALL")]) == [
                b'{"a":[1]}', [b"x", b"y", None], *[[LATER_S, -1, -2]] * 2, [b"b"], 4, "OK"]


def assert_refused(server, *texts):
    since = len(server.read_log())
    assert isinstance(server.command("DEBUG", "RELOAD", "NOSAVE"), harness.Error), texts
    for text in texts:
        server.expect_logged(text, since)


def snapshots_and_payloads_load(server):
    snapshot(server, head=b"")  # older versions do not name themselves
    assert server.command("DEBUG", "RELOAD", "NOSAVE") == "OK"
    assert_whole_and_flush(server)
    for key, value in VALUES.items():
        assert server.command("RESTORE", key, 0, payload(value, 9)) == "OK"
    for wrong in b"\x1e\1{", b"\x20\1\1a\1x", b"\x20\1\1a\xc0\xfe", SKETCHES[0][1]:
        assert isinstance(server.command("RESTORE", "k", 0, payload(wrong, 9)), harness.Error)
    assert_whole_and_flush(server)
    for words in ("import",), ("restore", "--no-keep"):
        tool(words[0], server, *words[1:], snapshot(server).rename(server.dir + "/copy.rdb"))
        assert_whole_and_flush(server)


def padding_is_no_log(server):
    command = harness.encode("SET", "after", 1)
    for form in {"padding": b""}, {"padding": command}, {"padding": b"old", "head": b""}:
        path = snapshot(server, **form)
        assert "append-only" not in tool("check", server, path)
        tool("import", server, path)
        assert_whole_and_flush(server)
    assert "append-only" in tool("check", server, snapshot(server, head=b"", padding=command),
                                 status=1)


def payloads_are_logged_as_dumped(_server):
    values = {**VALUES, b"old hash": b"\x1f\1\1a\1x" + OVER, b"old set": b"\x20\1\1a" + OVER}
    with harness.Kvstash("--appendonly", "yes", workers=1) as server:
        for key, value in values.items():
            for ttl, *options in (0,), (10**9, "REPLACE"), (LATER_S * 1000, "REPLACE", "ABSTTL"):
                assert server.command("RESTORE", key, ttl, payload(value, 9), *options) == "OK"
        assert server.command("RESTORE", "j", 0, payload(VALUES[b"j"], 9), "REPLACE") == "OK"
        assert server.command("DEBUG", "LOADAOF") == "OK"
        log = b"".join(p.read_bytes() for p in pathlib.Path(server.dir).glob("*/*.incr.aof"))
        assert not any(payload(value, 9) in log for value in values.values())
        assert server.command("DUMP", "j") in log
        assert [server.command("EXPIRETIME", key) for key in "jh"] == [-1, LATER_S]
        harness.wait_for("the old keys are gone", lambda: server.command("DBSIZE") == 4)
        assert_whole_and_flush(server)


def the_rest_is_refused_by_name(server):
    records = [value[:1] + b"\1%d" % i + value[1:] for i, (_, value) in enumerate(SKETCHES)]
    for (name, _), record in zip(SKETCHES, records):
        snapshot(server, record)
        assert_refused(server, name + " of Dragonfly", "rdb-skip-modules bf")
    path = snapshot(server, b"".join(records))
    assert "5 rejected" in tool("import", server, path, status=1)
    assert b"top-k of Dragonfly" in path.with_suffix(".rdb.import-rejects").read_bytes()
    with harness.settings({"rdb-skip-modules": "bf"}, server):
        assert server.command("DEBUG", "RELOAD", "NOSAVE") == "OK"
    assert_whole_and_flush(server)
    for part in b"\xfa\x0bshard-count\xc0\4", b"\xfa\x08shard-id\xc0\0", b"\xca\3abc":
        assert "SAVE RDB" in tool("check", server, snapshot(server, part), status=1)
        assert_refused(server, "send SAVE RDB")


def all_readers(server, path, *words):
    """What check, restore and a start say of the file. The server has a key before."""
    assert server.command("SET", "former", 1) == "OK"
    status = 1 if words else 0
    said = [tool("check", server, path, status=status),
            tool("restore", server, "--no-keep", path, status=status)]
    assert server.command("EXISTS", "former") == status
    started = harness.Kvstash("--restore-from", str(path))
    if words:
        assert words[-1] in refusal(started)  # of a damaged value it names the key, and check
    else:
        with started:  # the digest counts an expired field until the housekeeper has deleted it
            harness.wait_for("equal data", lambda: (
                started.command("DEBUG", "DIGEST") == server.command("DEBUG", "DIGEST")), 30)
    assert all(word in text for word in words for text in said), said
    return said[0]


def all_readers_agree(server):
    def copy(records, name="copy.rdb"):
        return snapshot(server, records).rename(f"{server.dir}/{name}")

    def document(kind, levels):
        length = (0x4000 | 2 * levels).to_bytes(2, "big")
        return kind + b"\1d" + length + b"[" * levels + b"]" * levels

    emptied = b"\x20\2s0\0" + b"\x1f\2h0\0" + b"\2\2t0\0"
    for records in emptied, document(b"\x1e", 127), document(b"\x14", 127):
        assert all_readers(server, copy(records)).endswith(": whole\n")
        assert server.command("DBSIZE") == 4 + (records != emptied)
    all_readers(server, copy(b"", "dump-0000.dfs"), "SAVE RDB")
    all_readers(server, copy(document(b"\x1e", 128)), "more than 127 levels", '"d"')
    all_readers(server, copy(b"\x1e\1d\1{"), "JSON document is damaged", '"d"')
    summary = pathlib.Path(server.dir, "summary.rdb")
    summary.write_bytes(b"REDIS0009\xfa\6df-ver\4df-v\xff" + bytes(8))
    all_readers(server, summary, "SAVE RDB")
    sketch = SKETCHES[0][1][:1] + b"\1b" + SKETCHES[0][1][1:]
    said = tool("check", server, copy(sketch))
    assert "rdb-skip-modules 'bf'" in said and "whole" not in said, said
    assert server.command("FLUSHALL") == "OK"


def answer(listener):
    def bulk(text):
        return b"$%d\r\n%b\r\n" % (len(text), text)

    replies = {b"INFO": bulk(INFO), b"SCAN": b"*2\r\n" + bulk(b"0") + harness.encode(*VALUES),
               b"PEXPIRETIME": b":-1\r\n", b"TYPE": b"+MBbloom--\r\n", b"SELECT": b"+OK\r\n",
               b"ACL": b"*1\r\n+user default on nopass ~* &* +@all $all\r\n"}
    with contextlib.suppress(OSError):
        while True:
            with listener.accept()[0] as client, client.makefile("rb") as asked:
                for head in asked:
                    name, *words = (asked.read(int(asked.readline()[1:]) + 2)[:-2]
                                    for _ in range(int(head[1:])))
                    client.sendall(bulk(payload(VALUES[words[0]], 9)) if name == b"DUMP" else
                                   replies.get(name, b"-ERR wrong number of arguments\r\n"))


def a_server_is_exported_and_checked(server):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=answer, args=(listener,), daemon=True).start()
        source = types.SimpleNamespace(port=listener.getsockname()[1])
        for form in "json", "resp", "rdb":
            tool("export", source, "--format", form, path := f"{server.dir}/export.{form}")
            tool("import", server, path)
            assert_whole_and_flush(server)
        said = tool("check", source, "--server", "127.0.0.1:%d" % source.port, status=1)
    failures = [line.split()[2] for line in said.splitlines() if line.startswith("FAILS")]
    assert failures == ["MBbloom--", "saddex", "fieldttl"] and "UNCHECKED" not in said, said


def main():
    with harness.Kvstash() as server:
        for case in (snapshots_and_payloads_load, padding_is_no_log, payloads_are_logged_as_dumped,
                     the_rest_is_refused_by_name, all_readers_agree,
                     a_server_is_exported_and_checked):
            harness.case(case, server)


harness.run(main)
