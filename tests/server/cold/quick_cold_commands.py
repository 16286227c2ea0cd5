#!/usr/bin/python3
"""Clients see no difference between compressed and plain values, and damage gives an error."""
import contextlib
import os
import random
import sys

sys.dont_write_bytecode = True
sys.path.append(os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from cold_values import ON, cooler_of, document, figure, long_text, send, wait_passes  # noqa: E402

# S and T are strings, H and G hashes, L is a list of the names 0 and 1, and N is missing. V is the
# value of S.
COMMANDS = """
    GET S; MGET S N T S; STRLEN S; GETRANGE S 5 -7; SUBSTR S 90 99; GETDEL S; GETEX S EX 900
    GETEX S PERSIST; GETSET S new; SET S new GET; SET S V KEEPTTL; SET S new IFEQ V; SETNX S new
    SET S new IFNE V; DELEX S IFEQ V; DIGEST S; MSET S V T new; MSETNX S a N b; SETEX S 900 V
    APPEND S more; SETRANGE S 3 xyz; SETRANGE S 90000 xyz; INCR S; INCRBYFLOAT S 1; LCS S T LEN
    GETBIT S 777; SETBIT S 777 1; SETBIT S 777 0; BITCOUNT S; BITCOUNT S 9 80; BITPOS S 1 40
    BITFIELD S GET u8 80 INCRBY u8 88 1; BITFIELD_RO S GET i64 99; BITOP NOT N S; BITOP OR S S T
    BITOP XOR N S T S T S; BITOP DIFF T S T; BITOP ONE N S T T; PFADD S a; PFCOUNT S; PFMERGE S T
    DEL S; UNLINK H; EXPIRE S 900; PERSIST S; TYPE S; OBJECT ENCODING S; OBJECT ENCODING H; DUMP S
    RENAME S N; RENAME S T; RENAME H S; RENAMENX S T; COPY S N; COPY S T REPLACE; COPY H N; MOVE S 1
    MOVE H 1; COPY S N DB 2; RENAME S LONG; COPY S LONG; SORT L BY nosort GET S* GET H*->a
    SORT L BY S* ALPHA; SORT L BY H*->a ALPHA; SORT L ALPHA STORE S; SUNIONSTORE S N; LPUSH S a
    HGET H a; HMGET H a x b c a; HGETALL H; HVALS H; HSTRLEN H a; HSCAN H 0 COUNT 99; HSET H a new
    HSETNX H a new; HDEL H a; HINCRBY H a 1; HINCRBYFLOAT H a 1; HGETDEL H FIELDS 2 a b
    HEXPIRE H 900 FIELDS 1 a; HGETEX H EX 900 FIELDS 2 a b; HSETEX H KEEPTTL FIELDS 1 a V
    HRANDFIELD H 9 WITHVALUES; DEBUG DIGEST-VALUE S H; EVAL SCRIPT 2 S H; EVAL_RO READER 2 S H"""
WORDS = {"SCRIPT": "redis.call('APPEND', KEYS[1], redis.call('HGET', KEYS[2], 'a')) "
                   "return redis.call('GET', KEYS[1])",
         "READER": "return {redis.call('GET', KEYS[1]), redis.call('HGET', KEYS[2], 'b')}"}
UNORDERED = "HGETALL", "HVALS", "HSCAN", "HRANDFIELD"
# in the entry; a blob that becomes an entry; a record in a blob
SIZES = 300, 12000, 40000


def flat(reply):
    return [x for item in reply for x in flat(item)] if isinstance(reply, list) else [reply]


def plan(line, size, number):
    """The commands that make the keys of one case, and the case."""
    words = {name: "%s:%d:" % (name, number) for name in "STHGLN"}
    words |= {"V": long_text(1, size), "LONG": "long:%d" % number + "." * 3000, **WORDS,
              "S*": words["S"] + "*", "H*->a": words["H"] + "*->a"}
    before = [("RPUSH", words["L"], "", "x"), ("SET", words["S"], words["V"]),
              ("SET", words["T"], long_text(2, size - 9)),
              ("HSET", words["H"], "a", long_text(3, size), "b", long_text(4, size), "c", "short")]
    used = {word[0] for word in line.split()[1:]}
    return ([command for command in before if command[1][0] in used],
            [words.get(word, word) for word in line.split()])


def every_command(cold, plain):
    lines = [line.strip() for line in COMMANDS.replace("\n", ";").split(";") if line.strip()]
    cases = [(line, size) for size in SIZES for line in lines if size < 999 or "LCS" not in line]
    plans = [plan(line, size, number) for number, (line, size) in enumerate(cases)]
    before = [command for commands, _ in plans for command in commands]
    for server in cold, plain:
        send(server, before)
    count = sum({"SET": 1, "HSET": 2, "RPUSH": 0}[command[0]] for command in before)
    harness.wait_for("all are compressed", lambda: figure(cold, "cold_values") == count)
    with cold.connect() as a, plain.connect() as b:
        for (line, size), (_, command) in zip(cases, plans):
            ours, theirs = a.command(*command), b.command(*command)
            if command[0] in UNORDERED:
                ours, theirs = sorted(flat(ours)), sorted(flat(theirs))
            assert ours == theirs, "%s of %d: %.200r, %.200r" % (line, size, ours, theirs)
            assert "unknown" not in getattr(ours, "text", ""), (line, ours)
    assert cold.command("DEBUG", "DIGEST") == plain.command("DEBUG", "DIGEST")
    assert cold.command("DEBUG", "RELOAD") == "OK"
    assert cold.command("DEBUG", "DIGEST") == plain.command("DEBUG", "DIGEST")


def off_means_no_process_and_the_old_format(cold, plain):
    def core_version(server):
        with open(server.region, "rb") as f:
            return int.from_bytes(f.read(12)[8:], "little")

    assert cooler_of(cold) and not cooler_of(plain)
    assert (core_version(cold), core_version(plain)) == (15, 14)
    assert figure(plain, "cold_values") == 0


def usage(server, key):
    return server.command("MEMORY", "USAGE", key)


def read_values_become_plain(cold, _):
    text = b"a line that repeats\n" * 100
    send(cold, [("FLUSHALL",), ("SET", "s", text), ("SET", "bits", text), ("SET", "idle", text),
                ("HSET", "h", "f", text), ("SET", "lua", text)])
    harness.wait_for("all are compressed", lambda: figure(cold, "cold_values") == 5)
    with harness.settings({"cold-compression": "no"}, cold):
        harness.wait_for("the cooler has ended", lambda: not cooler_of(cold))
        for key, read in (("s", ("GET", "s")), ("bits", ("GETBIT", "bits", 9)),
                          ("h", ("HGET", "h", "f")),
                          ("lua", ("EVAL", "return redis.call('GET', KEYS[1])", 1, "lua"))):
            assert usage(cold, key) < len(text) / 2
            assert len(set(send(cold, [read] * 400))) == 1
            assert usage(cold, key) > len(text), key
        send(cold, [("STRLEN", "idle"), ("EXPIRE", "idle", 900)] * 200)
        assert usage(cold, "idle") < len(text) / 2


def only_idle_values_are_compressed(cold, _):
    text = b"a line that repeats\n" * 100
    with harness.settings({"cold-after": 900}, cold):
        wait_passes(cold)
        send(cold, [("FLUSHALL",), ("SET", "fresh", text)])
        send(cold, [("RESTORE", "idle", 0, cold.command("DUMP", "fresh"), "IDLETIME", 1000)])
        wait_passes(cold)
        assert usage(cold, "idle") < len(text) / 2 < len(text) < usage(cold, "fresh")
        assert cold.command("OBJECT", "IDLETIME", "idle") >= 1000


def incompressible_values_take_no_more(cold, plain):
    values = [random.randbytes(size) for size in (96, 1000, 30000)]
    for server in cold, plain:
        send(server, [("FLUSHALL",), *(("SET", len(v), v) for v in values)])
    harness.wait_for("all are tried", lambda: figure(cold, "cold_incompressible_values") == 3)
    assert figure(cold, "cold_values") == 0
    assert all(usage(cold, len(v)) <= usage(plain, len(v)) for v in values)
    send(cold, [("SET", 1000, "x" * 1000), ("SETRANGE", 30000, 0, "x" * 30000)])
    harness.wait_for("new contents are tried", lambda: figure(cold, "cold_values") == 2)


def flip(server, name, at):
    """Changes a bit in the record that follows this key's or field's name."""
    found = end = 0
    with open(server.region, "r+b", buffering=0) as f, contextlib.suppress(OSError):
        while True:  # the file is sparse; the seek fails behind its last data
            start = f.seek(end, os.SEEK_DATA)
            end = f.seek(start, os.SEEK_HOLE)
            image, place = os.pread(f.fileno(), end - start, start), -1
            while (place := image.find(name, place + 1)) >= 0:
                if image[place - 8] >> 4 == 5:  # the entry's encoding
                    byte = place + len(name) + at
                    found += os.pwrite(f.fileno(), bytes([image[byte] ^ 0x10]), start + byte)
    assert found


def damage_gives_an_error(cold, plain):
    def is_refused(reply):
        return isinstance(reply, harness.Error) and "IOERR" in reply.text

    value = document("damaged", 1) * 2
    send(cold, [("FLUSHALL",), ("SET", "damaged-key", value), ("SET", "other", "kept"),
                ("HSET", "h", "damaged-field", value), ("RPUSH", "l", "key")])
    harness.wait_for("both are compressed", lambda: figure(cold, "cold_values") == 2)
    digest = cold.command("DEBUG", "DIGEST")
    for at in 0, 2, 3, 5, 10, 300:  # length, dictionary, checksum, frame
        flip(cold, b"damaged-key", at)
        assert is_refused(cold.command("GET", "damaged-key")), at
        flip(cold, b"damaged-key", at)
    flip(cold, b"damaged-key", 300)
    flip(cold, b"damaged-field", 300)
    script = "redis.call('SET', 'other', 'x') redis.pcall('GET', KEYS[1]) return 1"
    with cold.connect() as c:
        for command in (("MGET", "other", "damaged-key"), ("APPEND", "damaged-key", "x"),
                        ("GETDEL", "damaged-key"), ("DUMP", "damaged-key"), ("HGETALL", "h"),
                        ("BITOP", "NOT", "other", "damaged-key"), ("DEBUG", "DIGEST"),
                        ("SORT", "l", "BY", "nosort", "GET", "damaged-*", "STORE", "other"),
                        ("EVAL", script, 2, "damaged-key", "other"),
                        ("EVAL_RO", "return redis.call('GET', KEYS[1])", 1, "damaged-key"),
                        ("MIGRATE", "127.0.0.1", plain.port, "damaged-key", 0, 60000)):
            assert is_refused(reply := c.command(*command)), (command, reply)
            assert c.command("GET", "other") == b"kept"
        replies = c.pipeline([("MULTI",), ("DEL", "other"), ("GET", "damaged-key"), ("EXEC",)])
        assert is_refused(replies[-1]), replies
    assert plain.command("EXISTS", "damaged-key") == 0
    flip(cold, b"damaged-field", 300)
    assert isinstance(cold.command("SAVE"), harness.Error)
    cold.expect_logged('key "damaged-key" in database 0 is damaged')
    flip(cold, b"damaged-key", 300)
    assert cold.command("DEBUG", "DIGEST") == digest and figure(cold, "cold_errors") > 0
    flip(cold, b"damaged-key", 300)
    assert cold.command("DEL", "damaged-key") == 1 and cold.command("SAVE") == "OK"


def a_damaged_value_expires_without_a_trace(cold, _):
    """A change stream leaves it out, and other commands get no error for it."""
    value = document("damaged", 2) * 2
    send(cold, [("FLUSHALL",), ("SET", "gone-key", value), ("SET", "sound", value),
                ("HSET", "gone-hash", "gone-field", value)])
    harness.wait_for("all are compressed", lambda: figure(cold, "cold_values") == 3)
    flip(cold, b"gone-field", 300)
    flip(cold, b"gone-key", 300)
    with harness.settings({"change-stream": "log 0 gone-* xv 100"}, cold):
        send(cold, [("DEBUG", "SET-ACTIVE-EXPIRE", 0), ("PEXPIRE", "gone-key", 1),
                    ("PEXPIRE", "gone-hash", 1)])
        harness.wait_for("their end", lambda: cold.command("EXISTS", "gone-key", "gone-hash") == 0)
        assert cold.command("GET", "sound") == value
        send(cold, [("DEBUG", "SET-ACTIVE-EXPIRE", 1)])
        harness.wait_for("both entries", lambda: cold.command("XLEN", "log") == 2)
        for _, fields in cold.command("XRANGE", "log", "-", "+"):
            assert fields[::2] == [b"n", b"event", b"key"], fields


def main():
    with harness.Kvstash(*ON, region_size=128 << 20) as cold, harness.Kvstash() as plain:
        for case in (every_command, off_means_no_process_and_the_old_format,
                     read_values_become_plain, only_idle_values_are_compressed,
                     incompressible_values_take_no_more):
            harness.case(case, cold, plain)
        # A new server has nothing to defragment, so no record moves while `flip` looks for it.
        for case in damage_gives_an_error, a_damaged_value_expires_without_a_trace:
            with harness.Kvstash(*ON, region_size=128 << 20) as fresh:
                harness.case(case, fresh, plain)


harness.run(main)
