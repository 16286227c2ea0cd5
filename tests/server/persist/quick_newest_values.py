#!/usr/bin/python3
"""Bitmaps, sketches, sets and compressed snapshots of Redis 8.12 and Valkey 9.2, made here from
their descriptions. Each loads, or stops the start with a message and can be skipped."""
import ctypes
import os
import random
import struct
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from values_dump import payload  # noqa: E402

CLI = harness.KVSTASH + "-cli"
LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
PLAIN = b"\x00\x05plain\x01v"


def length(n):
    return bytes([n]) if n < 64 else b"\x81" + n.to_bytes(8, "big")


def string(text):
    return length(len(text)) + text


def record(key, value):
    return value[:1] + string(key) + value[1:]


def snapshot(records, magic=b"REDIS0017"):
    return magic + records + b"\xff" + bytes(8)


def with_files(files, *options):
    log = any(".aof" in name for name in files)
    server = harness.Kvstash("--appendonly", "yes" if log else "no", *options)
    for name, content in files.items():
        os.makedirs(os.path.dirname(os.path.join(server.dir, name)), exist_ok=True)
        with open(os.path.join(server.dir, name), "wb") as f:
            f.write(content)
    return server


def refusal(files):
    server = with_files(files)
    server.port = harness.free_port()
    done = subprocess.run(server.arguments() + server.options, text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=harness.START_S)
    server.discard()
    assert done.returncode == 1, done.stdout
    return done.stdout


def cli(*words):
    subprocess.run([CLI, *words], check=True, capture_output=True, timeout=harness.START_S)


def through_exports(server, check):
    with tempfile.TemporaryDirectory() as folder:
        cli("check", server.dir + "/dump.rdb")
        for form in "json", "resp", "rdb":
            path = "%s/out.%s" % (folder, form)
            cli("export", "--from", server.dir + "/dump.rdb", "--format", form, "--output", path)
            server.command("FLUSHALL")
            cli("import", "-p", str(server.port), "--input", path)
            check(server)


# ---- roaring bitmaps ----


def container(lows, as_runs):
    if as_runs:
        members = set(lows)
        runs = list(zip((n for n in lows if n - 1 not in members),
                        (n for n in lows if n + 1 not in members)))
        return struct.pack("<H", len(runs)) + b"".join(
            struct.pack("<HH", first, last - first) for first, last in runs)
    if len(lows) > 4096:
        return sum(1 << n for n in lows).to_bytes(8192, "little")
    return struct.pack("<%dH" % len(lows), *lows)


def bitmap(size, bits, may_run=False, high=0):
    groups = {}
    for bit in sorted(bits):
        groups.setdefault(bit >> 16, []).append(bit & 0xFFFF)
    runs = [may_run and (i == 0 or random.random() < 0.5) for i in range(len(groups))]
    bodies = [container(lows, as_runs) for lows, as_runs in zip(groups.values(), runs)]
    head = struct.pack("<II", 12346, len(groups))
    if any(runs):
        head = struct.pack("<HH", 12347, len(groups) - 1)
        head += sum(run << i for i, run in enumerate(runs)).to_bytes((len(runs) + 7) // 8, "little")
    head += b"".join(struct.pack("<HH", key, len(lows) - 1) for key, lows in groups.items())
    if not any(runs) or len(groups) >= 4:
        head += b"".join(struct.pack("<I", len(head) + 4 * len(bodies) + len(b"".join(bodies[:i])))
                         for i in range(len(bodies)))
    buckets = struct.pack("<QI", 1, high) + head + b"".join(bodies) if bits else bytes(8)
    return b"\x21" + length(size) + string(buckets)


def as_string(size, bits):
    text = bytearray(size)
    for bit in bits:
        text[bit // 8] |= 0x80 >> bit % 8
    return bytes(text)


def drawn_bits():
    bits = set()
    for key in random.sample(range(12), random.choice([1, 3, 4, 9])):
        first = random.randrange(65536)
        lows = random.choice([random.sample(range(65536), random.choice([1, 50, 4096, 4097])),
                              range(first, min(65536, first + random.choice([3, 20, 9000])))])
        bits.update(key << 16 | low for low in lows)
    return max(bits) // 8 + random.choice([1, 100]), bits


def bitmaps_become_strings():
    drawn = [(0, set()), (3, set()), (1, {2, 3, 7})] + [drawn_bits() for _ in range(12)]
    drawn.append((3 << 20, {5, 20 << 20}))  # a reader maps memory for one so long
    values = [bitmap(*one, may_run=i % 2 == 0) for i, one in enumerate(drawn)]

    def check(server):
        for i, one in enumerate(drawn):
            assert server.command("GET", i) == as_string(*one), i

    records = b"".join(record(b"%d" % i, value) for i, value in enumerate(values))
    with with_files({"dump.rdb": snapshot(records)}) as server, server.connect() as c:
        check(server)
        through_exports(server, check)
        for i, value in enumerate(values):
            assert c.command("RESTORE", i, 0, payload(value, 17), "REPLACE") == "OK"
        check(server)
        for value in bitmap(1, {8}), bitmap(9, {1}, high=1), b"\x21\x01" + string(bytes(9)):
            assert "Bad data" in c.command("RESTORE", "bad", 0, payload(value, 17)).text, value
        for value in bitmap(9000, {1, 9, 70000}), bitmap(9000, {1, 2, 9, 70000}, may_run=True):
            for at in list(range(10, len(value))) * 4:
                damaged = value[:at] + random.randbytes(1) + value[at + 1:]
                reply = c.command("RESTORE", "bad", 0, payload(damaged, 17), "REPLACE")
                assert reply in ("OK", harness.Error("ERR Bad data format")), damaged


def sparse_bitmaps_stay_small():
    records = b"".join(record(b"%d" % i, bitmap(1 << 29, {i, 2**32 - 1})) for i in range(2))
    with with_files({"dump.rdb": snapshot(records)}) as server:
        assert server.command("GETBIT", 1, 1) == server.command("GETBIT", 1, 2**32 - 1) == 1


def long_bitmaps_leave_the_worker():
    """Their payloads are short, so the size of the request does not tell."""
    with harness.Kvstash() as server, server.connect() as c:
        for size, moves in (100, False), (12 << 20, True):
            before = server.info("everything")["command_moves"]
            assert c.command("RESTORE", size, 0, payload(bitmap(size, {1}), 17)) == "OK"
            assert c.command("STRLEN", size) == size
            assert (server.info("everything")["command_moves"] != before) == moves, size


# ---- count-min sketches ----


def sketch(version, *parts):
    name = sum(LETTERS.index(letter) << 6 * (8 - i) for i, letter in enumerate("CMSk-TYPE"))
    return b"\x07" + length(name << 10 | version) + b"".join(
        b"\x02" + length(p) if isinstance(p, int) else b"\x05" + string(p) for p in parts) + b"\0"


def sketches_of_each_cell_size():
    with harness.Kvstash() as server, server.connect() as c:
        for size in 1, 2, 4:
            cells = [random.randrange(256**size) for _ in range(3 * 700)]
            wide = sketch(0, 700, 3, 9, struct.pack("<2100I", *cells))
            narrow = b"".join(n.to_bytes(size, "little") for n in cells)
            for key, value in ("old", wide), ("new", sketch(1, 700, 3, 9, size, narrow)):
                assert c.command("RESTORE", key, 0, payload(value, 17), "REPLACE") == "OK", size
            assert c.command("DUMP", "new") == c.command("DUMP", "old")
        for parts in ((1, 1, 0, 3, b"abc"), (1, 1, 0, 0, b""), (1, 1, 0, 2, b"a"), (1, 1, 0, 4),
                      (1, 1, 0, b"abcd"), (1, 1, 0, 4, b"abcd", 1), (1 << 40, 1 << 40, 0, 1, b"a")):
            reply = c.command("RESTORE", "bad", 0, payload(sketch(1, *parts), 17))
            assert "a layout that is not known" in reply.text, (parts, reply)


# ---- sets whose members expire ----


def expiring_sets_load():
    """Both forms begin with the earliest time. Then a listpack of members and times, or each member
    behind its time less the earliest and plus 1. A time of 0 means none."""
    far = (1 << 42).to_bytes(8, "little")
    pairs = b"\x81a\x02\xf4" + far + b"\x09\x81b\x02\x00\x01\xff"
    packed = b"\x22" + far + string((6 + len(pairs)).to_bytes(4, "little") + b"\x04\0" + pairs)
    for value in packed, b"\x23" + far + b"\x02\x01\x01a\x00\x01b":
        with with_files({"dump.rdb": snapshot(record(b"s", value), b"REDIS0017")}) as server:
            assert server.command("RESTORE", "t", 0, payload(value, 17)) == "OK"
            for key in "st":
                assert server.command("SPEXPIRETIME", key, "MEMBERS", 2, "a", "b") == [1 << 42, -1]
            for bad in value.replace(b"b", b"a"), value[:1] + b"\xff" * 8 + value[9:]:
                assert "Bad data" in server.command("RESTORE", "u", 0, payload(bad, 17)).text


# ---- what cannot be held ----

LACKING = (  # the name for rdb-skip-modules, words of the message, the value, the file's magic
    ("bitmap", "longer than 512 MiB", bitmap(1 << 30, {1}, high=1), b"REDIS0017"),
    ("bf", "CELL_SIZE 8", sketch(1, 1, 1, 0, 8, bytes(8)), b"REDIS0017"),
    ("bf", "layout", sketch(1, 1, 1, 0, bytes(4), 4), b"REDIS0017"),
    ("pathhash", "does not have", b"\x17\x02\x01/\x01\x01f\x01v\x02/a\x00", b"VALKEY081"))


def lacking_values_can_be_skipped():
    for name, words, value, magic in LACKING:
        files = {"dump.rdb": snapshot(record(b"lost", value) + PLAIN, magic)}
        said = refusal(files)
        assert words in said and 'key "lost"' in said and "rdb-skip-modules " + name in said, said
        with with_files(files, "--rdb-skip-modules", name) as server:
            assert server.command("KEYS", "*") == [b"plain"]
            server.expect_logged('key "lost"')
            reply = server.command("RESTORE", "k", 0, payload(value, int(magic[6:])))
            assert "not supported" in reply.text or "exceeds a limit" in reply.text, reply


def logs_of_the_newest_servers():
    def log(*lines):
        return {"appendonly.aof": b"".join(harness.encode(*line.split()) for line in lines)}

    with with_files(log("MULTI", "BITCONVERT a", "SETBIT a 1 1", "EXEC", "SETBIT b 7 1",
                        "BITROAROP OR c a b", "CMS.INITBYDIM s 50 3 CELL_SIZE 2",
                        "CMS.INCRBY s x 9", "CMS.INCRBY s x -4 x -6",
                        "SELECT 1", "SET b new", "MOVE b 0 REPLACE")) as server:
        assert server.command("MGET", "b", "c") == [b"new", b"A"]
        assert server.command("CMS.QUERY", "s", "x") == [5]
        assert server.command("CMS.INFO", "s")[5] == 5
        assert "unknown command" in server.command("BITCONVERT", "a").text
    lost = log("SADDEX s PXAT 4000000000000 MEMBERS 1 m", "PHSET p / FIELDS 1 f v")
    assert "rdb-skip-modules pathhash" in refusal(lost)
    for names in "pathhash", "unknown":
        with with_files(lost, "--rdb-skip-modules", names) as server:
            assert server.info("persistence")["aof_load_skipped_commands"] == "1"
            assert server.command("SEXPIRETIME", "s", "MEMBERS", 1, "m") == [4000000000]


# ---- snapshots that are compressed as a whole ----


def compressed(codec, image):
    out = ctypes.create_string_buffer(2 * len(image) + 1000)
    function = (ctypes.CDLL("liblz4.so.1").LZ4F_compressFrame if codec == 1
                else ctypes.CDLL("libzstd.so.1").ZSTD_compress)
    size = function(out, ctypes.c_size_t(len(out)), image, ctypes.c_size_t(len(image)), None)
    return b"VCS\x01%c\x00\x01" % codec + out.raw[:size]


def compressed_snapshots():
    values = {b"k%d" % i: random.randbytes(1000) * 50 for i in range(50)}
    image = snapshot(b"".join(record(k, b"\0" + string(v)) for k, v in values.items()),
                     b"VALKEY081")

    def check(server):
        assert server.command("MGET", *values) == list(values.values())

    for codec in 1, 2:
        whole = compressed(codec, image)
        with with_files({"dump.rdb": whole}) as server:
            check(server)
            if codec == 1:
                through_exports(server, check)
        base, increment = "appendonly.aof.1.base.rdb", "appendonly.aof.1.incr.aof"
        manifest = "file %s seq 1 type b\nfile %s seq 1 type i\n" % (base, increment)
        with with_files({"appendonlydir/" + base: whole,
                         "appendonlydir/" + increment: harness.encode("SET", "later", 1),
                         "appendonlydir/appendonly.aof.manifest": manifest.encode()}) as server:
            check(server)
            assert server.command("GET", "later") == b"1"
            cli("check", server.dir + "/appendonlydir")
        for content, words in ((whole[:-9], "ends too early"), (whole + b"*1", "other data follow"),
                               (whole[:7] + bytes(20), "cannot be read"),
                               (compressed(codec, b"*1\r\n"), "no RDB file"),
                               (compressed(codec, image + b"*2\r\n$1"), "not just one"),
                               (whole[:4] + b"\x09" + whole[5:], "unknown codec")):
            said = refusal({"dump.rdb": content})
            assert words in said and "rdbcompression yes" in said, said
            with tempfile.NamedTemporaryFile(buffering=0) as f:
                f.write(content)
                done = subprocess.run([CLI, "check", f.name], check=False, text=True,
                                      capture_output=True, timeout=harness.START_S)
                assert done.returncode == 1 and words in done.stdout, done


def unneeded_snapshots_stay_packed():
    """An upgrade looks at the same files while clients wait."""
    image = snapshot(record(b"k", b"\0" + string(bytes(50 << 20))), b"VALKEY081")
    with harness.Kvstash("--appendonly", "yes") as server:
        assert server.command("SET", "own", 1) == "OK"
        server.stop()
        with open(server.dir + "/dump.rdb", "wb") as f:
            f.write(compressed(2, image))
        server.start()
        assert server.command("KEYS", "*") == [b"own"]
        with open("/proc/%d/io" % server.process.pid, encoding="ascii") as f:
            assert int(dict(line.split(": ") for line in f)["wchar"]) < 10 << 20


def compressed_files_are_never_cut():
    torn = compressed(1, snapshot(PLAIN, b"VALKEY081") + b"*3\r\n$3\r\nSET\r\n$1")
    with tempfile.TemporaryDirectory() as folder, open(folder + "/a.aof", "w+b", 0) as f:
        f.write(torn)
        done = subprocess.run([CLI, "check", "--fix", "--yes", f.name], check=False,
                              capture_output=True, timeout=harness.START_S)
        assert done.returncode != 0 and os.path.getsize(f.name) == len(torn), done


def main():
    for case in (bitmaps_become_strings, sparse_bitmaps_stay_small, long_bitmaps_leave_the_worker,
                 sketches_of_each_cell_size, expiring_sets_load, lacking_values_can_be_skipped,
                 logs_of_the_newest_servers, compressed_snapshots, compressed_files_are_never_cut,
                 unneeded_snapshots_stay_packed):
        harness.case(case)


harness.run(main)
