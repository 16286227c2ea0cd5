#!/usr/bin/python3
"""What people bring from Redis 8 and Redis Stack: loadmodule lines, rules of users, and snapshots
and logs with data that kv-stash cannot hold. And a replica whose data directory is read-only."""
import os
import random
import shutil
import struct
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import values_dump  # noqa: E402

LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
MODULE, ARRAY = b"\x07", b"\x1c"
# As Redis 8.8 dumps it: a short string, an integer, a double and a long string, after ARINSERT.
AN_ARRAY = (b"\x04\x01\x03" b"\x00\x03\x01x" b"\x01\x01" + bytes(8) + b"\x02\x02" + bytes(8)
            + b"\x80\x00\x01\x86\xa0\x00\x09long text")


def length(n):
    return bytes([n]) if n < 64 else b"\x81" + n.to_bytes(8, "big")


def string(text):
    return length(len(text)) + text


def module(name, version, *parts):
    """A module's data; the parts are numbers and strings."""
    number = sum(LETTERS.index(letter) << 6 * (8 - i) for i, letter in enumerate(name))
    body = [b"\x02" + length(p) if isinstance(p, int) else b"\x05" + string(p) for p in parts]
    return length(number << 10 | version) + b"".join(body) + b"\x00"


def aux(*what):
    return b"\xf7" + module(*what)


def vector_set(dims, attributes):
    """With one element of floats."""
    return module("vectorset", 0, dims, 1, 16 << 8, 2, b"e", attributes,
                  struct.pack("<f", 1) + bytes(4 * dims - 4), 5, 1, 0, 0, 32, 0x3f8000003f800000)


def huge_filter():
    """Its string is 2 GiB of zeros, compressed."""
    runs = (2 << 30) // 264 + 1
    packed = b"\x00\x00" + b"\xe0\xff\x00" * runs
    return (module("MBbloom--", 4, 0, 1)[:-1] + b"\x05\xc3" + length(len(packed))
            + length(1 + 264 * runs) + packed + b"\x00")


def snapshot(path, *records):
    with open(path, "wb") as f:
        f.write(b"REDIS0012" + b"".join(records) + b"\x00\x04kept\x01v\xff" + bytes(8))
    return path


def kvstash(*options, text=None):
    """The status and output of a run that ends by itself."""
    done = subprocess.run([harness.KVSTASH, *options], input=text or "", text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=harness.START_S)
    return done.returncode, done.stdout


def check_empty_records(folder):
    empty = (aux("scdtype00", 1, 1, 0), aux("ft_index0", 23, 1, 0), aux("GearsType", 1, 1, 0),
             aux("scdtype00", 1, 2), aux("Anybodys1", 0, 2, 0, 0))
    path = snapshot(folder + "/dump.rdb", *empty)
    with open(shutil.copy(path, folder + "/appendonly.aof"), "ab") as log:
        log.write(harness.encode("APPEND", "kept", "w"))
    for name, value in ("/dump.rdb", b"v"), ("/appendonly.aof", b"vw"):
        with harness.Kvstash("--restore-from", folder + name) as server:
            assert server.command("GET", "kept") == value and "left out" not in server.read_log()


def check_foreign(folder):
    """Each is refused with its names, also if all other modules may be left out."""
    cases = [("timeseries", MODULE + b"\x01t" + module("TSDB-TYPE", 6, b"t", 1), 'key "t"'),
             ("search", aux("ft_index0", 23, 1, 1, b"index"), "ft_index0 of the module search"),
             ("search", aux("Vk-Search", 1, 2, 1, 1, b"index"), "search indexes of Valkey"),
             ("bf", MODULE + b"\x01f" + module("bloomfltr", 1, 1, 2, b"bits"), "filter of Valkey"),
             ("Anybodys1", MODULE + b"\x01o" + module("Anybodys1", 0, 1), 'key "o"'),
             ("ReJSON", MODULE + b"\x01j" + module("ReJSON-RL", 99, b"1"), "encoding 99"),
             ("bf", MODULE + b"\x01b" + huge_filter(), "2 GiB"),
             ("vectorset", MODULE + b"\x01w" + vector_set(4097, b""), "4096 dimensions"),
             ("vectorset", MODULE + b"\x01x" + vector_set(2, b"x" * 65537), "65536 bytes")]
    names = {name for name, _, _ in cases}
    with harness.Kvstash() as server:
        for name, record, words in cases:
            snapshot(server.dir + "/dump.rdb", record)
            others = " ".join(names - {name})
            assert server.command("CONFIG", "SET", "rdb-skip-modules", others) == "OK"
            since = len(server.read_log())
            assert isinstance(server.command("DEBUG", "RELOAD", "NOSAVE"), harness.Error), name
            server.expect_logged("rdb-skip-modules %s," % name, since)
            assert words in server.read_log()[since:] and "damaged" not in server.read_log()
        payload = values_dump.payload(MODULE + vector_set(4097, b""))
        assert "4096 dimensions" in server.command("RESTORE", "k", 0, payload).text
        payload = values_dump.payload(ARRAY + AN_ARRAY)
        assert server.command("RESTORE", "k", 0, payload) == "OK"
    largest = MODULE + b"\x01v" + vector_set(4096, b"x" * 65536)
    path = snapshot(folder + "/all.rdb", largest, *[record for _, record, _ in cases])
    for options in ("--rdb-skip-modules", *names), ("--rdb-skip-unknown", "yes"):
        with harness.Kvstash("--restore-from", path, *options) as server:
            assert sorted(server.command("KEYS", "*")) == [b"kept", b"v"]
            for _, _, words in cases:
                server.expect_logged(words)
    path = snapshot(folder + "/valkey.rdb", *[case[1] for case in cases if "Valkey" in case[2]])
    with harness.Kvstash("--restore-from", path, "--rdb-skip-modules", "Vk-Search bloomfltr") as s:
        assert s.command("KEYS", "*") == [b"kept"]  # earlier releases asked for these names


def check_loadmodule(folder):
    with open(folder + "/redis.conf", "w", encoding="utf-8") as f:
        f.write('loadmodule /usr/lib/redis/modules/rejson.so\n'
                'loadmodule "/my modules/redisbloom.so" error_rate 0.02 INITIAL_SIZE 7 '
                'cf-bucket-size 3\n'
                'loadmodule ./redisearch.so MAXSEARCHRESULTS 10000\n'
                'loadmodule redistimeseries.Linux-x86_64.1.12.so DUPLICATE_POLICY last\n'
                'loadmodule /opt/redis-stack/lib/rediscompat.so\n'
                'array-slice-size 4096\nlookahead 16\n')
    with harness.Kvstash("--config", folder + "/redis.conf", "--loadmodule", "librejson.so") as s:
        for name, value in (("bf-error-rate", b"0.02"), ("bf-initial-size", b"7"),
                            ("cf-bucket-size", b"3"), ("ts-duplicate-policy", b"last")):
            assert s.command("CONFIG", "GET", name)[1] == value
        warnings = [line for line in s.read_log().splitlines() if "loadmodule" in line]
        assert len(warnings) == 1 and "conf:3" in warnings[0], warnings
    with harness.Kvstash("--loadmodule", "redistimeseries.so", "NUM_THREADS", 3, "RETENTION_POLICY",
                         20) as s:
        s.expect_logged("are not applied")
        assert s.command("CONFIG", "GET", "ts-retention-policy")[1] == b"20"
    for line, words in (("redisbloom.so SIZE 1", "no argument 'SIZE'"),
                        ("redisbloom.so ERROR_RATE", "no value"),
                        ("redisbloom.so ERROR_RATE 2", "between 0 and 1"),
                        ("/rejson/other.so", "not supported"), ("lib", "not supported"),
                        ('""', "not supported")):
        status, said = kvstash("-t", "--redis-conf", "-", text="loadmodule %s\n" % line)
        assert status == 1 and words in said and ":1:" in said, said


def check_rules(folder):
    rules = "-@search +@TimeSeries -@array -FT.DROPINDEX +ft.config|get -ts.del +arget -hotkeys"
    with open(folder + "/users.acl", "w", encoding="utf-8") as f:
        f.write("user app on nopass ~* -@all +get %s\n" % rules)
    with harness.Kvstash("--aclfile", folder + "/users.acl") as server, server.connect() as c:
        for _ in range(2):
            assert c.command("ACL", "DRYRUN", "app", "GET", "k") == "OK"
            assert c.command("ACL", "DRYRUN", "app", "SET", "k", "v") != "OK"
            assert c.command("ACL", "SAVE") == "OK" and c.command("ACL", "LOAD") == "OK"
        for wrong in "-@serach", "-ft", "-ft.", "-arfoo", "-ft.a +@all", "-ft.a)", "-ft.\n":
            assert isinstance(c.command("ACL", "SETUSER", "app", wrong), harness.Error), wrong


class ReadOnly(harness.Kvstash):
    """A server that may not write into its directory; root loses the right to do so anyway."""

    def arguments(self):
        os.chmod(self.dir, 0o555)
        unprivileged = ["setpriv", "--bounding-set", "-dac_override"] if os.geteuid() == 0 else []
        return unprivileged + super().arguments()

    def discard(self):
        os.chmod(self.dir, 0o755)
        super().discard()


def check_read_only_replica():
    with harness.Kvstash() as first, harness.Kvstash() as second, ReadOnly() as replica:
        assert isinstance(replica.command("SAVE"), harness.Error)
        for primary, value in (first, random.randbytes(1 << 20)), (second, b"a shorter copy"):
            assert primary.command("SET", "k", value) == "OK"
            assert replica.command("REPLICAOF", "127.0.0.1", primary.port) == "OK"
            harness.wait_for("the copy", lambda v=value: replica.command("GET", "k") == v)
            assert primary.command("SET", "k", "streamed") == "OK"
            harness.wait_for("the stream", lambda: replica.command("GET", "k") == b"streamed")


def main():
    with tempfile.TemporaryDirectory() as folder:
        for check in check_empty_records, check_foreign, check_loadmodule, check_rules:
            check(folder)
    check_read_only_replica()


harness.run(main)
