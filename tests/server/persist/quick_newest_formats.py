#!/usr/bin/python3
"""Files and payloads of Redis 8.10, Redis 8.12 and Valkey 9.2, made here from their descriptions.
A value that cannot be read stops the start, from a log as from a snapshot."""
import os
import random
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from values_dump import payload  # noqa: E402

CLI = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")
FIELDS = {b"age": b"30", b"name": b"aaaaaaaa"}
PATH_HASH = b"\x17\x01\x01/\x01\x01f\x01v"


def length(n):
    return bytes([n]) if n < 64 else b"\x80" + n.to_bytes(4, "big")


def string(text):
    return length(len(text)) + text


def listpack(*items):
    """Of numbers below 128 and strings below 64 bytes."""
    body = b"".join(bytes([i, 1] if isinstance(i, int) else [0x80 + len(i), *i, len(i) + 1])
                    for i in items)
    return string((len(body) + 7).to_bytes(4, "little") + bytes([len(items), 0]) + body + b"\xff")


NAMES = b"\x02" + string(b"age") + string(b"name")
VALUES = b"\xc0\x1e" b"\xc3\x04\x08\x00a\xa0\x00"  # an integer and a compressed string
PACKED_VALUES = listpack(5, 30, FIELDS[b"name"])
DUMPS = [form + names + values for form, values in ((b"\x1d", PACKED_VALUES), (b"\x1f", VALUES))
         for names in (b"\x00" + listpack(*FIELDS), b"\x01" + NAMES)]


def snapshot(records, magic=b"REDIS0017"):
    return magic + records + b"\xff" + bytes(8)


def hash_of(server, key):
    words = server.command("HGETALL", key)
    return dict(zip(words[::2], words[1::2]))


def with_file(name, content, *options):
    server = harness.Kvstash("--appendonly", "yes" if name.endswith(".aof") else "no", *options)
    with open(os.path.join(server.dir, name), "wb") as f:
        f.write(content)
    return server


def refusal(name, content, *options):
    server = with_file(name, content, *options)
    server.port = harness.free_port()
    done = subprocess.run(server.arguments() + list(server.options), text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=harness.START_S)
    server.discard()
    assert done.returncode == 1, done.stdout
    return done.stdout


def payloads():
    with harness.Kvstash() as server, server.connect() as c:
        for version in 15, 17, 81, 99:
            good = payload(b"\x00\x01v", version)
            for dump in good, good[:-8] + bytes(8):
                assert c.pipeline([["RESTORE", "k", 0, dump], ["GETDEL", "k"]]) == ["OK", b"v"]
            assert "checksum" in c.command("RESTORE", "k", 0, good[:-8] + b"12345678").text
            assert c.command("FUNCTION", "RESTORE", payload(b"", version)) == "OK"
        assert "pathhash" in c.command("RESTORE", "k", 0, payload(b"\x17\x00", 81)).text
        for dump in (b"\x1e" + PACKED_VALUES, b"\x1d\x01" + NAMES + listpack(0, 1),
                     b"\x1d\x01" + NAMES + listpack(0, 1, 2, 3), b"\x1f\x02" + NAMES + VALUES,
                     b"\x1f\x00" + listpack(b"twice", b"twice") + VALUES, b"\x1f\x01\x00"):
            assert "Bad data" in c.command("RESTORE", "k", 0, payload(dump, 15)).text, dump
        for dump in DUMPS:
            assert c.command("RESTORE", "k", 0, payload(dump, 15), "REPLACE") == "OK"
            assert hash_of(c, "k") == FIELDS
            for at in list(range(1, len(dump))) * 4:
                damaged = dump[:at] + random.randbytes(1) + dump[at + 1:]
                reply = c.command("RESTORE", "k", 0, payload(damaged, 15), "REPLACE")
                assert reply in ("OK", harness.Error("ERR Bad data format")), damaged


def compact_hashes():
    """The padding makes several processes load the file."""
    ids = random.sample(range(10, 1 << 31), 50)
    records = b"".join(b"\xf2" + length(i) + b"\x01" + string(b"f%d" % i) for i in ids)
    records += b"\xf2\x05" + NAMES + b"\xfe\x00\x00\x03pad" + string(bytes(1 << 20))
    records += b"".join(b"\x20" + string(b"%d" % i) + length(i) + b"\x01v" for i in ids)
    records += b"\xfc" + (1 << 42).to_bytes(8, "little") + b"\xf1\x1e\x01p" + PACKED_VALUES
    records += b"\x20\x01s\x05" + VALUES

    def check(server):
        assert hash_of(server, "p") == hash_of(server, "s") == FIELDS
        assert server.command("PEXPIRETIME", "p") == 1 << 42
        assert all(hash_of(server, i) == {b"f%d" % i: b"v"} for i in ids)

    def cli(*words):
        subprocess.run([CLI, *words], check=True, capture_output=True, timeout=harness.START_S)

    with with_file("dump.rdb", snapshot(records), "--maxmemory-policy", "allkeys-lru") as server:
        check(server)
        server.expect_logged("1 keys were protected from eviction")
        cli("check", server.dir + "/dump.rdb")
        with tempfile.TemporaryDirectory() as folder:
            for form in "json", "resp", "rdb":
                path = "%s/out.%s" % (folder, form)
                cli("export", "--from", server.dir + "/dump.rdb", "--format", form,
                    "--output", path)
                server.command("FLUSHALL")
                cli("import", "-p", str(server.port), "--input", path)
                check(server)


def unreadable_snapshots():
    for content, words in (
            (snapshot(b"\x20\x01k\x05" + VALUES), "template of a compact hash is missing"),
            (snapshot((b"\xf2\x05" + NAMES) * 2), "the same id"),
            (snapshot(b"\xf3\x01"), "module's data on a key"),
            (snapshot(b"\xf3\x01", b"VALKEY081"), "slot import"),
            (snapshot(b"\xf2\x05" + NAMES, b"VALKEY081"), "unknown opcode")):
        assert words in refusal("dump.rdb", content), words


def unreadable_values_in_logs():
    lost = [("pathhash", harness.encode("RESTORE", "lost", 0, payload(PATH_HASH, 81))),
            ("array", harness.encode("ARNEWER", "lost", 0, "x")),
            ("unknown", harness.encode("RESTORE-ASKING", "lost", 0, payload(b"\x21\x00", 17))),
            ("unknown", harness.encode("RESTORE", "lost", 0, payload(b"\x10\x03bad"))),
            ("graphdata", harness.encode("GRAPH.QUERY", "lost", "CREATE ()")),
            ("vectorset", harness.encode("VADD", "lost", "FP32", b"1" * 20000, "e", "NOQUANT"))]
    for module, command in lost:
        said = refusal("appendonly.aof", harness.encode("SELECT", 3) + command,
                       "--rdb-skip-modules", "search")
        assert 'key "lost" in database 3' in said and "rdb-skip-modules " + module in said, said
    twice = harness.encode("RESTORE", "lost", 0, payload(b"\x02\x02\x01a\x01a"))
    assert 'damaged value (key "lost"' in refusal("appendonly.aof", twice)
    log = b"".join(command for _, command in lost)
    log += harness.encode("RESTORE", "kept", 0, DUMPS[0] + b"\x0f\x00" + bytes(8))
    for options in ("--rdb-skip-unknown", "yes"), ("--rdb-skip-modules", *dict(lost)):
        with with_file("appendonly.aof", log, *options) as server:
            assert server.command("KEYS", "*") == [b"kept"] and hash_of(server, "kept") == FIELDS
            assert server.info("persistence")["aof_load_skipped_commands"] == str(len(lost))
            server.expect_logged('key "lost"')


def commands_that_cannot_be_run():
    """A write that another server has made is never lost without a setting."""
    def encoded(*lines):
        return b"".join(harness.encode(*line.split()) for line in lines)

    lost = [("bf", "BF.INSERT k TIGHTENING 0.5 SEED 7 ITEMS a"), ("ReJSON", "JSON.DEL j $[?"),
            ("timeseries", "TS.ADD k 1 1 ENCODING NEWER"), ("search", "FT.NEWER index"),
            ("unknown", "NO.SUCH k"), ("unknown", "SET k"), ("unknown", "SET k v NEWER"),
            ("unknown", "EVAL redis.call('NEWER') 0")]
    first = encoded("JSON.SET j $ [1]", "SET text x")
    for module, line in lost:
        said = refusal("appendonly.aof", first + encoded("MULTI", line, "EXEC"))
        assert "'%s'" % line.split()[0] in said and "rdb-skip-modules " + module in said, said
    log = first + encoded(*(line for _, line in lost))
    with with_file("appendonly.aof", log, "--rdb-skip-modules", *dict(lost)) as server:
        assert server.info("persistence")["aof_load_skipped_commands"] == str(len(lost))
    # These fail in Redis too, which starts all the same.
    failing = "INCR text", "LPUSH text a", "RENAME none other", "XCLAIM none g c 0 1-1"
    with with_file("appendonly.aof", first + encoded(*failing)) as server:
        assert server.info("persistence")["aof_load_skipped_commands"] == str(len(failing))


def wrong_checksums_in_logs():
    """Redis starts with such a log too."""
    log = b"".join(harness.encode("RESTORE", key, 0, b"\x00\x01v\x0e\x00" + checksum)
                   for key, checksum in (("damaged", b"1" * 8), ("kept", bytes(8))))
    with with_file("appendonly.aof", log) as server:
        assert server.command("KEYS", "*") == [b"kept"]
        assert server.info("persistence")["aof_load_skipped_commands"] == "1"
        server.expect_logged("checksum")
        assert any(".kept-" in name for _, _, names in os.walk(server.dir) for name in names)


def each_replica_gets_its_format():
    """They ask at the same time, and must not share a copy."""
    with harness.Kvstash() as server:
        server.command("HSETEX", "h", "EX", 9000, "FIELDS", 1, "f", "v")
        for dialect, of_files in ("redis", b"REDIS0012"), ("valkey", b"VALKEY080"):
            server.command("CONFIG", "SET", "rdb-dialect", dialect)
            links = [(server.connect(), option, magic) for option, magic in (
                ("version 9.1.0", b"VALKEY080"), ("capa psync2", b"REDIS0012"),
                ("rdb-only 1", of_files))]
            for c, option, _ in links:
                c.send_raw(b"REPLCONF %s\r\nPSYNC ? -1\r\n" % option.encode())
            for c, option, magic in links:
                with c, c.sock.makefile("rb") as stream:
                    assert any(line.startswith(b"$") for line in stream)
                    assert stream.read(9) == magic, (dialect, option)


def main():
    for case in (payloads, compact_hashes, unreadable_snapshots, unreadable_values_in_logs,
                 commands_that_cannot_be_run, wrong_checksums_in_logs,
                 each_replica_gets_its_format):
        harness.case(case)


harness.run(main)
