#!/usr/bin/python3
"""A start meets files that it cannot load whole. It says what is wrong, where, and what to do; it
changes no file; and the remedy that it names works."""
import contextlib
import errno
import os
import pathlib
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from aof_server import Tapped  # noqa: E402

MB = 1 << 20
LOG = ("--appendonly", "yes")
MANIFEST = "appendonlydir/appendonly.aof.manifest"


def string(text):
    return b"\x80" + len(text).to_bytes(4, "big") + text


def key(name, value=string(b"v"), form=0):
    return bytes([form]) + string(name) + value


def snapshot(*records):
    return {"dump.rdb": b"REDIS0010\xfe\x00" + b"".join(records) + b"\xff" + bytes(8)}


def commands(*lines):
    return b"".join(harness.encode(*line.split()) for line in lines)


def log(*increments):
    names = ["appendonly.aof.%d.incr.aof" % (i + 1) for i in range(len(increments))]
    lines = "".join("file %s seq %d type i\n" % (name, i + 1) for i, name in enumerate(names))
    files = {"appendonlydir/" + name: content for name, content in zip(names, increments)}
    return files | {MANIFEST: lines.encode()}


@contextlib.contextmanager
def directory(files, kind=harness.Kvstash, **more):
    """A server with these files, which has not started yet."""
    server = kind(**more)
    server.files = {pathlib.Path(server.dir, name): content for name, content in files.items()}
    for path, content in server.files.items():
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(content)
    try:
        yield server
        if server.process and server.is_running():
            server.stop()
    finally:
        server.discard()


def start(server, *options):
    server.options = [str(option) for option in options]
    server.start()


def refuses(server, *words, options=()):
    try:
        start(server, *options)
    except AssertionError as e:
        assert "did not start" in str(e), e
    said = server.read_log()[server.begun:]
    assert server.process.returncode == 1 and all(word in said for word in words), said
    assert all(path.read_bytes() == content for path, content in server.files.items())


def bad_keys():
    with directory(snapshot(key(b"a"), key(b'"\xff'), key(b"b"), key(b'"\xff'))) as server:
        refuses(server, "duplicate key", r'key "\x22\xff" in database 0', "kvstash-cli check")
    with directory(snapshot(key(b"packed", b"\xc3\x02\x30\x00a"))) as server:
        refuses(server, 'key "packed" in database 0, type string', "kvstash-cli check")


def empty_values_are_skipped():
    """As in Redis, whose early versions could write them."""
    empty = [key(b"empty%d" % form, b"\x00", form) for form in (1, 2, 4, 5)]
    with directory(snapshot(*empty, key(b"a"))) as server:
        start(server)
        assert server.command("KEYS", "*") == [b"a"]
        server.expect_logged("4 keys with empty values were skipped")


def library_does_not_compile():
    with directory(snapshot(b"\xf5" + string(b"#!lua name=l\n((("), key(b"a"))) as server:
        refuses(server, "a library of functions cannot be loaded", "rdb-skip-unknown yes")
        start(server, "--rdb-skip-unknown", "yes")
        assert server.command("FUNCTION", "LIST") == [] and server.command("GET", "a") == b"v"


def log_needs_more_databases():
    for line in "SELECT 20", "MOVE a 20", "SWAPDB 0 20":
        with directory(log(commands("SET a 1", line, "SETNX a 1"))) as server:
            refuses(server, "byte 27", "does not exist: there are 16", "--databases", options=LOG)
            start(server, *LOG, "--databases", 21)
            assert server.info("keyspace").keys() == {"db0", "db20"}


def cluster_has_one_database():
    cluster = (*LOG, "--cluster-enabled", "yes")
    for lines, words in ((["SET a 1", "SWAPDB 0 1"], "needs several databases"),
                         (["SELECT 3", "SET a 1"], "has 1 keys in database 3"),
                         (["SELECT 3", "FT.CREATE i SCHEMA t TEXT"], "search index in database 3")):
        with directory(log(commands(*lines))) as server:
            refuses(server, words, "without cluster-enabled", options=cluster)


def only_the_last_file_may_be_torn():
    whole = commands("INCR n", "INCR n")
    with directory(log(whole[:-3], whole)) as server:
        refuses(server, "1.incr.aof: byte 21", "other parts of the append-only file", options=LOG)


def torn_end_cannot_be_cut():
    """New writes behind a torn end would be damage to the next start."""
    with directory(log(commands("INCR n", "INCR n")[:-3]), Tapped) as server:
        server.tap.arm(["trunc"], error=errno.EPERM, match="appendonlydir/*")
        refuses(server, "from byte 21 on, and cannot be truncated", "check --fix", options=LOG)
        server.tap.disarm()
        start(server, *LOG)
        assert server.command("INCR", "n") == 2


def log_does_not_fit():
    """Several loaders give up, and one tries alone. The error is that of its attempt."""
    values = b"".join(harness.encode("SET", i, b"x" * (MB // 4)) for i in range(100))
    with directory(log(values), region_size=24 * MB) as server:
        refuses(server, "1.incr.aof: byte", "raise region-size", options=LOG)
        server.region_size = 64 * MB
        start(server, *LOG)
        assert server.command("DBSIZE") == 100


def single_log_becomes_a_base():
    """The first start fails between the new manifest and the move of the file, as at a crash."""
    with directory({"appendonly.aof": commands("INCR n", "INCR n")}, Tapped) as server:
        server.tap.arm(["rename"], nth=2, error=errno.EIO, match="appendonly*")
        refuses(server, "cannot become the base", os.strerror(errno.EIO), options=LOG)
        assert os.path.exists(os.path.join(server.dir, MANIFEST))
        server.tap.disarm()
        start(server, *LOG)
        assert server.command("INCR", "n") == 3
        server.stop()
        start(server, *LOG)
        assert server.command("GET", "n") == b"3"


def backup_is_no_file():
    with directory({"backup/notes.txt": b"none"}) as server:
        os.mkfifo(server.dir + "/pipe")
        for path, words in (("backup", "has neither an append-only file nor a snapshot"),
                            ("pipe", "is not a regular file")):
            refuses(server, words, options=("--restore-from", os.path.join(server.dir, path)))


def region_cannot_be_kept():
    """A restore first saves the region's data. If it cannot, the region stays."""
    with directory({"backup.rdb": snapshot(key(b"a"))["dump.rdb"]}, Tapped) as server:
        restore = ("--restore-from", server.dir + "/backup.rdb")
        start(server)
        with server.connect() as c:
            c.pipeline([("SET", "large", os.urandom(2 * MB)), ("SADD", "set", "m"),
                        ("SEXPIRE", "set", 10000, "MEMBERS", 1, "m")])
            digest = c.command("DEBUG", "DIGEST")
        server.kill_everything()
        for call in "open", "write", "sync", "rename":
            server.tap.arm([call], error=errno.ENOSPC, match="[td][eu]mp*.rdb*")
            refuses(server, "No space left", "Nothing is changed", options=restore)
            assert not list(pathlib.Path(server.dir).glob("*mp*.rdb*"))
        server.tap.disarm()
        start(server, *restore)
        assert server.command("KEYS", "*") == [b"a"]
        server.stop()
        start(server, "--restore-from", *pathlib.Path(server.dir).glob("dump.rdb.kept-*"))
        assert server.command("DEBUG", "DIGEST") == digest
        assert server.command("STTL", "set", "MEMBERS", 1, "m")[0] > 0


def region_stays_for_a_damaged_backup():
    """The start reads all of a log before it gives up the region's data."""
    whole = commands("INCR n", "INCR n")
    with directory({}) as server:
        start(server)
        assert server.command("SET", "own", 1) == "OK"
        server.kill_everything()
        for files in log(whole + b"nonsense\r\n" + whole), log(whole[:-3], whole):
            with directory(files) as backup:
                options = ("--restore-from", backup.dir + "/appendonlydir")
                refuses(server, "1.incr.aof", "use an intact file", options=options)
        start(server)
        assert server.command("KEYS", "*") == [b"own"]


def libraries_of_each_size():
    """In its entry, in a block of its own, and in pieces."""
    text = "#!lua name=l%d\n--%s\nredis.register_function('f%d', function() return %d end)"
    sizes = 0, 3000, 7000, 9000, 100000
    with harness.Kvstash() as server:
        for size in sizes:
            comment = os.urandom(size // 2).hex()
            server.command("FUNCTION", "LOAD", text % (size, comment, size, size))
        server.command("MSET", *range(200))
        before = sorted(server.command("FUNCTION", "LIST", "WITHCODE"))
        assert server.command("SAVE") == "OK"
        server.stop()
        server.start()
        assert sorted(server.command("FUNCTION", "LIST", "WITHCODE")) == before
        assert [server.command("FCALL", "f%d" % size, 0) for size in sizes] == list(sizes)
        assert server.command("DBSIZE") == 100


def main():
    for case in (bad_keys, empty_values_are_skipped, library_does_not_compile,
                 log_needs_more_databases, cluster_has_one_database, only_the_last_file_may_be_torn,
                 torn_end_cannot_be_cut, log_does_not_fit, single_log_becomes_a_base,
                 backup_is_no_file, region_cannot_be_kept, region_stays_for_a_damaged_backup,
                 libraries_of_each_size):
        harness.case(case)


harness.run(main)
