#!/usr/bin/python3 -B
"""Arrays without Redis: drawn writes against a model, patterns, files, exports and rights.
proofs/differential/quick_recorded.py has more replies, as Redis 8.8 gave them."""
import base64
import json
import os
import pathlib
import random
import struct
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from array_draws import END, Model, Round, encoded  # noqa: E402
from values_dump import payload  # noqa: E402

CLI = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")
# As Redis 8.8 dumps ARINSERT k x 7 1.0 abcdefgh, without the type's byte.
DUMPED = (b"\4\1\3" b"\0\3\1x" b"\1\1\7" + bytes(7) + b"\2\2" + bytes(6) + b"\xf0?"
          b"\3\0\x08abcdefgh")


def say(c, lines):
    replies = c.pipeline([line.split() for line in lines.split(";")])
    assert not any(isinstance(reply, harness.Error) for reply in replies), replies
    return replies[-1]


def replies(_server, c):
    """Those that are not Redis 8.8's."""
    assert say(c, "ARINSERT k a b c d; ARDEL k 1; ARLASTITEMS k 9") == [b"a", None, b"c", b"d"]
    info = say(c, "ARINFO k FULL")
    assert info[1::2] == [3, 4, 4, 1, 1, 0, 256, 0, 1, b"0", b"0", b"3"], info
    assert say(c, "ARDEL k 3; ARLASTITEMS k 9 REV") == [b"c", None, b"a"]
    assert say(c, "ARSET k 5000000 z; ARLASTITEMS k 5") == [b"z", b"a", None, b"c", None]
    assert "exceeds maximum of 1000000" in c.command("ARLASTITEMS", "k", 1000001).text
    c.command("ARSET", "dense", 0, *range(1024))
    info = say(c, "ARINFO dense FULL")
    assert info[7::2] == [4, 4, 0, 256, 4, 0, b"256", b"1", b"0"], info


def writes_match_the_model(server, c):
    models = {"k%d" % i: Model() for i in range(harness.number(24))}
    for key, model in models.items():
        draws = Round(random.Random(random.random()), [key])
        for _ in range(3):
            writes = [draws.write() for _ in range(40)]
            for words, reply in zip(writes, c.pipeline(list(map(encoded, writes)))):
                number = None if isinstance(reply, harness.Error) else int(reply)
                assert model.apply(*words) == number, words[:5]
            assert c.command("ARLASTITEMS", key, 300, "REV") == model.last_items(300)
            assert c.command("ARLASTITEMS", key, 300) == model.last_items(300)[::-1]
        model.check(c, key)
    server.check_region()
    digest = say(c, "DEBUG DIGEST")
    for key in say(c, "KEYS *"):
        say(c, "COPY {0} copy; RENAME copy {0}".format(key.decode()))
    assert say(c, "DEBUG RELOAD; DEBUG DIGEST") == digest


def sums_follow_the_direction(_server, c):
    assert say(c, "ARSET k 0 1 1e40 -1e40; AROP k 0 2 SUM") == b"0"
    assert say(c, "AROP k 2 0 SUM") == b"1"


def patterns(_server, c):
    c.command("ARSET", "k", 0, "a", "ab", "a\nb", "", "AA", "a)", "\\", b"\0\xff", 12)
    for pattern, found in (
            ("a.b", [2]), ("^b", []), ("^a{,1}$", [0, 3]), ("(?i)a{1}{2}", [4]), ("*b", [1, 2]),
            ("a)", [5]), (r"\Qa)", [5]), (r"[\w]", [6]), (r"\<b", [2]), (r"a\B", [1]),
            (r"\x00\x{ff}", [7]), (b"\xff$", [7]), ("[[:digit:]]{2}", [8]), ("b(?i)x|A", []),
            ("(*ACCEPT)", [])):
        assert c.command("ARGREP", "k", "-", "+", "RE", pattern) == found, pattern
    for pattern, error in (("", "empty"), ("a" * 2049, "2048 bytes"), (r"(a)\1", "backreferences"),
                           ("(a", "Missing ')'"), ("((ab){255}){255}", "too complex")):
        assert error in c.command("ARGREP", "k", "-", "+", "RE", pattern).text, pattern
    c.command("ARSET", "long", 0, "a" * 300 + "!", "x" * (256 * 1024 + 4) + "Needle")
    assert say(c, "ARGREP long 0 0 RE ^(a+)+$") == []
    assert say(c, "ARGREP long - + MATCH needle GLOB *LE AND NOCASE") == [1]


def payloads(_server, c):
    assert say(c, "ARINSERT k x 7 1.0 abcdefgh; DUMP k") == payload(b"\x1c" + DUMPED, 14)
    # Redis stores these as doubles, whose shortest or nearest digits are others.
    for text in b"0.08054671099999999", b"237316384100780.37", b"4611686018427387904.0":
        c.command("RESTORE", text, 0, payload(b"\x1c\1\0\0\2" + struct.pack("<d", float(text)), 14))
        assert c.command("ARGET", text, 0) == text
    highest = b"\x81" + b"\xff" * 8
    for wrong in (b"\0\0", b"\1\2\0\0\3\1x", b"\1\0\0\4\1x", b"\2\0\5\3\1x\5\3\1y",
                  b"\2\0\5\3\1x\4\3\1y", b"\1\0" + highest + b"\3\1x", highest + b"\0\0\3\1x",
                  b"\1\1" + highest + b"\0\3\1x"):
        reply = c.command("RESTORE", "k", 0, payload(b"\x1c" + wrong, 14), "REPLACE")
        assert isinstance(reply, harness.Error) and say(c, "ARCOUNT k") == 4, wrong


def only_arrays_raise_the_version(server, c):
    def magic_after(lines):
        say(c, lines + "; DEBUG RELOAD")
        with open(server.dir + "/dump.rdb", "rb") as file:
            return file.read(9)

    for ending in "ARDEL k 0", "SET k v", "SWAPDB 0 1; SELECT 1; FLUSHDB; SELECT 0":
        assert magic_after("DEL k; ARSET j 0 x; EXPIRE j 999; RENAME j k") == b"REDIS0014"
        assert magic_after(ending) == b"REDIS0010", ending
    say(c, "CONFIG SET rdb-dialect valkey")
    assert magic_after("HSETEX h EX 999 FIELDS 1 f v") == b"VALKEY080"
    assert magic_after("ARSET k 0 x") == b"REDIS0014" and say(c, "ARGET k 0") == b"x"


def exports(server, c):
    def cli(tool, *words, status=0):
        done = subprocess.run([CLI, tool, "-p", str(server.port), *words], capture_output=True,
                              text=True, check=False, timeout=harness.REPLY_S)
        assert (done.returncode != 0) == status, done

    def imported(kind, value, status=0):
        with open(f"{server.dir}/{random.random()}.json", "w", encoding="utf-8") as file:
            json.dump({"db": 0, "key": kind, "type": kind, "value": value}, file)
        cli("import", file.name, status=status)
        return status and pathlib.Path(file.name + ".import-rejects").read_text(encoding="utf-8")

    c.command("ARMSET", "k", 1, b"\xff", 2**53, "1.5", END - 1, "")
    c.command("ARRING", "ring", 300, *range(400), "x" * 20000)
    digest = say(c, "ARSEEK k %d; SET s v; DEBUG DIGEST" % END)
    for form in "json", "resp", "rdb":
        cli("export", "--type", "array", "--format", form, f"{server.dir}/export.{form}")
        say(c, "DEL k ring")
        cli("import", f"{server.dir}/export.{form}")
        assert say(c, "DEBUG DIGEST") == digest, form
    with open(server.dir + "/export.json", encoding="utf-8") as file:
        values = {line["key"]: line["value"] for line in map(json.loads, file)}
    assert "s" not in values and values["k"] == {"cursor": str(END), "elements": [
        [1, {"base64": "/w=="}], [str(2**53), "1.5"], [str(END - 1), ""]]}
    imported("module", {"form": 28, "rdb": {"base64": base64.b64encode(DUMPED).decode()}})
    assert say(c, "ARLASTITEMS module 9") == [b"x", b"7", b"1.0", b"abcdefgh"]
    assert "out of order" in imported("array", {"elements": [[2, "a"], [1, "b"]]}, 1)
    assert "unsigned 64-bit" in imported("array", {"elements": [[-1, "a"]]}, 1)


def events_and_rights(server, c):
    with server.connect() as listener:
        listener.command("SUBSCRIBE", "__keyspace@0__:k")
        for classes in "KA", "Kag":
            say(c, "CONFIG SET notify-keyspace-events %s; ARSET k 0 a; ARDEL k 7; ARRING k 1 b;"
                "ARDELRANGE k 9 0" % classes)
            told = [listener.read()[2] for _ in range(4)]
            assert told == [b"arset", b"arring", b"ardelrange", b"del"], told
    assert say(c, "ACL SETUSER u ~* +@array -@write; ACL DRYRUN u ARGET k 0") == "OK"
    assert "OK" not in (say(c, "ACL DRYRUN u ARSET k 0 a"), say(c, "ACL DRYRUN u GET k"))


def main():
    cases = (replies, writes_match_the_model, patterns, payloads, only_arrays_raise_the_version,
             exports, events_and_rights, sums_follow_the_direction)
    with harness.Kvstash("--rdb-skip-modules", "array") as server, server.connect() as c:
        server.expect_logged("arrays are now loaded")
        for case in [case for case in cases if case.__name__ in sys.argv] or cases:
            say(c, "FLUSHALL")
            harness.case(case, server, c)


harness.run(main)
