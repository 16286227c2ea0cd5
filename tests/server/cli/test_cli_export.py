#!/usr/bin/python3
"""What kvstash-cli writes does no harm: a manifest that is made anew applies nothing twice; damage is left out and not sealed with a right
checksum; half a key is never written; devices, links and modes stay. And kvstash-benchmark measures the server, or says why not."""
import json
import os
import shutil
import socket
import stat
import subprocess
import sys
import tempfile
import threading

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

CLI = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-cli")
BENCHMARK = os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-benchmark")
PREFIX = "appendonly.aof"
POLYNOMIAL = 0x95AC9329AC4BC9B5  # of RDB's CRC-64, reflected
FORMATS = ("rdb", "aof", "json", "resp")


def run(*args, status=0, program=CLI):
    """What it says, on both outputs."""
    done = subprocess.run([program] + [str(a) for a in args], capture_output=True, check=False, timeout=harness.REPLY_S)
    told = (done.stdout + done.stderr).decode("utf-8", "backslashreplace")
    assert done.returncode == status, "%r: status %d\n%s" % (args, done.returncode, told)
    return told


def write(path, data):
    with open(path, "wb") as f:
        f.write(data if isinstance(data, bytes) else data.encode())


def read(path):
    with open(path, "rb") as f:
        return f.read()


# ---- manifests ----


def lay_out(top, base, increments):
    """A log directory without a manifest worth the name: the base says n = 10, each increment adds 1."""
    log = os.path.join(top, "log")
    shutil.rmtree(log, ignore_errors=True)
    os.mkdir(log)
    write(os.path.join(top, "n.json"), '{"key":"n","type":"string","value":"10"}\n')
    run("export", "--from", os.path.join(top, "n.json"), "-f", "rdb", os.path.join(log, base))
    for number in increments:
        write(os.path.join(log, "%s.%d.incr.aof" % (PREFIX, number)), harness.encode("SELECT", "0") + harness.encode("INCR", "n"))
    write(os.path.join(log, PREFIX + ".manifest"), "x\n")
    return log


def loaded(log):
    """What n is when redis-server starts with the log."""
    server = harness.Redis("--appendonly", "yes")
    shutil.copytree(log, os.path.join(server.dir, "appendonlydir"))
    with server:
        return server.command("GET", "n")


def manifests(top):
    base = PREFIX + ".%d.base.rdb"
    log = lay_out(top, base % 2, [1, 2])  # a rewriting's end: increment 1 was about to be deleted
    told = run("check", "--fix", "--yes", log)
    assert "history %s.1.incr.aof" % PREFIX in told and loaded(log) == b"11", told
    log = lay_out(top, PREFIX, [1, 2])  # an old append-only file that became the base
    run("check", "--fix", "--yes", log)
    assert loaded(log) == b"12"
    for number, increments, why in ((2, [2, 3], "cannot determine whether %s.2.incr.aof is older" % PREFIX), (2, [1], "are older than"),
                                    (1, [1, 3], "there is a gap in the files before")):
        log = lay_out(top, base % number, increments)
        told = run("check", "--fix", "--yes", log, status=1)
        assert "cannot be rebuilt" in told and why in told, told
        assert read(os.path.join(log, PREFIX + ".manifest")) == b"x\n"
    log, lines = lay_out(top, base % 1, [1]), "file %s seq 1 type b\nfile %s.1.incr.aof seq 1 type %%s\n" % (base % 1, PREFIX)
    for kind, status in (("i", 0), ("h", 1)):  # an increment that is history by mistake would be deleted
        write(os.path.join(log, PREFIX + ".manifest"), "#KVM 0000000000000000\n" + lines % kind)
        told = run("check", "--fix", "--yes", log, status=status)
        assert ("delete the first" in told) == (status == 1), told
    os.unlink(os.path.join(log, base % 1))
    assert "has no base" in run("check", "--fix", "--yes", log, status=1)
    write(os.path.join(log, PREFIX + ".manifest"), "#KVM 0000000000000000\n")  # without its checksum it names nothing
    assert "cannot be rebuilt" in run("check", "--fix", "--yes", log, status=1)


def manifest_of_ours(top):
    """Files of kvstash tell by tickets what numbers do not: increment 1 is older than base 1."""
    with harness.Kvstash("--appendonly", "yes") as server:
        where, log = os.path.join(server.dir, "appendonlydir"), os.path.join(top, "ours")
        old = os.path.join(where, PREFIX + ".1.incr.aof")
        with server.connect() as c:
            c.pipeline([["INCR", "n"]] * 5)
            harness.wait_for("the log", lambda: os.path.exists(old) and read(old).count(b"$1\r\nn\r\n") == 5)
            kept = read(old)
            assert not isinstance(c.command("BGREWRITEAOF"), harness.Error)
            harness.wait_for("the new base", lambda: not os.path.exists(old))
            c.command("INCR", "n")
        server.stop()
        shutil.copytree(where, log)
    write(os.path.join(log, PREFIX + ".1.incr.aof"), kept)
    write(os.path.join(log, PREFIX + ".manifest"), "x\n")
    told = run("check", "--fix", "--yes", log)
    assert "history %s.1.incr.aof" % PREFIX in told, told
    server = harness.Kvstash("--appendonly", "yes")
    shutil.copytree(log, os.path.join(server.dir, "appendonlydir"))
    with server:
        assert server.command("GET", "n") == b"6"


# ---- damage ----


def crc64(data):
    table = []
    for i in range(256):
        for _ in range(8):
            i = (i >> 1) ^ (POLYNOMIAL if i & 1 else 0)
        table.append(i)
    crc = 0
    for byte in data:
        crc = table[(crc ^ byte) & 255] ^ (crc >> 8)
    return crc


def damaged_rdb(redis, top):
    """An RDB with a list whose second node is damaged; then its bytes with each kind of checksum."""
    with redis.connect() as c:
        c.command("FLUSHALL")
        c.command("CONFIG", "SET", "rdbcompression", "no")
        c.command("SET", "a", "1")
        c.command("RPUSH", "list", *["%04d-%s" % (i, "a" * 45) for i in range(300)])
        c.command("SAVE")
        data = bytearray(read(os.path.join(redis.dir, "dump.rdb")))
    data[data.rindex(b"0250-aaa") - 1] ^= 0x55  # how the element is encoded
    body = bytes(data[:-8])
    for name, sum_of_it in (("wrong", data[-8:]), ("none", bytes(8)), ("right", crc64(body).to_bytes(8, "little"))):
        write(os.path.join(top, name + ".rdb"), body + sum_of_it)


def damage(redis, top):
    """The damaged key is left out of every format, and the others are there. A checksum that is right vouches for a copy."""
    damaged_rdb(redis, top)
    for name in ("wrong", "none", "right"):
        for form in FORMATS if name != "right" else ("json", "resp"):
            path, source = os.path.join(top, "saved-%s.%s" % (name, form)), os.path.join(top, name + ".rdb")
            told = run("export", "-q", "--from", source, "-f", form, path, status=1)
            assert "left out" in told and "list" in told and "1 could not be exported" in told, told
            run("check", "-q", path)
            redis.command("FLUSHALL")
            run("-p", redis.port, "import", "-q", path)
            assert redis.command("KEYS", "*") == [b"a"], (name, form)
    redis.command("FLUSHALL")
    run("-p", redis.port, "import", "-q", os.path.join(top, "none.rdb"), status=1)
    assert redis.command("KEYS", "*") == [b"a"]


def empty_set(redis, top):
    """A set without members is left out, as by every load. A length that was damaged to 0 is refused."""
    path, saved = os.path.join(top, "empty.rdb"), os.path.join(top, "empty.json")
    with redis.connect() as c:
        c.command("FLUSHALL")
        c.command("SADD", "u", "a")
        c.command("SAVE")
    whole = b"\x02\x01u\x01\x01a"
    data = read(os.path.join(redis.dir, "dump.rdb"))
    assert whole in data
    write(path, data[:-8].replace(whole, b"\x02\x01u\x00") + bytes(8))
    run("export", "-q", "--from", path, saved)
    assert b'"u"' not in read(saved)
    write(path, data[:-8].replace(whole, b"\x02\x01u\x00\x01a") + bytes(8))
    run("export", "-q", "--from", path, saved + "2", status=1)


# ---- JSON ----


def json_lines(redis, top):
    """What would be a damaged value, or a key that stays for ever by mistake, is refused by name."""
    path = os.path.join(top, "lines.json")
    lines = (('"hash","value":{"a":"1","a":"2"}', "a field appears twice"), ('"hash","value":[["a","1"],["a","2"]]', "a field appears twice"),
             ('"set","value":["a",{"base64":"YQ=="}]', "a member appears twice"), ('"zset","value":[["a",1],["a",2]]', "a member appears twice"),
             ('"module","value":{"form":7,"rdb":{"base64":"AAAA"}}', "unexpected data after the end of the value"),
             ('"string","value":"x","expires_ms":"4102444800123"', "'expires_ms' must be a non-negative integer"),
             ('"string","value":"x","expires_ms":true', "'expires_ms' must be a non-negative integer"))
    for line, why in lines:
        write(path, '{"key":"k","type":%s}\n' % line)
        assert why in run("check", path, status=1), line
    write(path, '{"key":"k","type":"string","value":"x","expires_ms":null}\n{"key":"l","type":"string","value":"x","expires_ms":4102444800123}\n')
    redis.command("FLUSHALL")
    run("-p", redis.port, "import", "-q", path)
    assert (redis.command("PTTL", "k"), redis.command("PEXPIRETIME", "l")) == (-1, 4102444800123)


# ---- streams ----


def stream_state(redis, key):
    """All of XINFO, but how it is packed, and when consumers were seen, which commands cannot say."""
    def plain(reply):
        if not isinstance(reply, list):
            return reply
        hidden = [i + 1 for i, item in enumerate(reply) if item in (b"seen-time", b"radix-tree-keys", b"radix-tree-nodes")]
        return [plain(item) for i, item in enumerate(reply) if i not in hidden]
    return plain(redis.command("XINFO", "STREAM", key, "FULL", "COUNT", "0"))


def pending_entries(redis, top):
    """Entries that were deleted or trimmed, and are pending still, come through commands, too."""
    redis.command("FLUSHALL")
    keys = ("deleted", "trimmed", "empty", "emptied", "back")
    with redis.connect() as c:
        for key in keys:
            c.pipeline([["XADD", key, "%d-1" % i, "f", i] for i in range(1, 9)] + [["XGROUP", "CREATE", key, g, "0"] for g in "gh"])
            c.pipeline([["XREADGROUP", "GROUP", "g", "c", "COUNT", 3, "STREAMS", key, ">"], ["XREADGROUP", "GROUP", "g", "d", "STREAMS", key, ">"],
                        ["XREADGROUP", "GROUP", "h", "c", "COUNT", 6, "STREAMS", key, ">"]])
        c.pipeline([["XDEL", "deleted", "1-1", "4-1", "5-1", "8-1"], ["XTRIM", "trimmed", "MAXLEN", 5], ["XTRIM", "empty", "MAXLEN", 0],
                    ["XDEL", "emptied"] + ["%d-1" % i for i in range(1, 9)], ["XDEL", "back", "7-1", "8-1"], ["XSETID", "back", "6-1"]])
    right = [stream_state(redis, key) for key in keys]
    for form, how in (("resp", []), ("json", ["--commands"])):
        path = os.path.join(top, "streams." + form)
        run("-p", redis.port, "export", "-q", "-f", form, path)
        with redis.connect() as c:  # the same server: its own files are the state to reach
            saved = [(key, c.command("DUMP", key)) for key in keys]
            c.command("FLUSHALL")
        run("-p", redis.port, "import", "-q", *how, path)
        for key, want in zip(keys, right):
            got = stream_state(redis, key)
            assert got == want, "%s by %s:\n%s\n%s" % (key, form, got, want)
        with redis.connect() as c:
            c.pipeline([["RESTORE", key, 0, value, "REPLACE"] for key, value in saved])


# ---- files that are there ----


def snapshot_of_redis(redis, top):
    path = os.path.join(top, "snapshot.rdb")
    assert redis.command("SET", "copied", "v") == "OK"
    run("-p", redis.port, "snapshot", "-q", path)
    assert '"key":"copied"' in run("export", "-q", "--from", path, "--match", "copied", "-")


def targets(top):
    """A FIFO is written to; a link stays, and its file is replaced with its mode; a link to nothing is refused."""
    source, fifo, link, real = (os.path.join(top, name) for name in ("lines.json", "fifo", "link", "real"))
    os.mkfifo(fifo)
    got = []
    reader = threading.Thread(target=lambda: got.append(read(fifo)), daemon=True)
    reader.start()
    run("export", "-q", "--from", source, fifo)
    reader.join(harness.REPLY_S)
    assert stat.S_ISFIFO(os.stat(fifo).st_mode) and b'"key":"l"' in got[0]
    write(real, "old")
    os.chmod(real, 0o640)
    os.symlink("real", link)
    run("export", "-q", "--from", source, link)
    assert os.readlink(link) == "real" and read(real) == got[0] and stat.S_IMODE(os.stat(real).st_mode) == 0o640
    os.unlink(real)
    assert "link to a missing file" in run("export", "-q", "--from", source, link, status=1)
    assert os.readlink(link) == "real" and not [name for name in os.listdir(top) if ".new-" in name]
    os.symlink("/proc/self/fd/1", os.path.join(top, "out"))  # as /dev/stdout is
    piped = subprocess.run([CLI, "export", "-q", "--from", source, os.path.join(top, "out")], capture_output=True, check=True, timeout=harness.REPLY_S)
    assert piped.stdout == got[0]


# ---- the benchmark's processor time ----


def measured(*address):
    """Processes that were measured, or None; and what was said."""
    done = subprocess.run([BENCHMARK, "--json", *[str(a) for a in address], "-t", "get", "-n", "100"], capture_output=True, text=True, check=True,
                          timeout=harness.REPLY_S)
    return json.loads(done.stdout)["processes"], done.stderr


def forward(listener, port):
    """Connections to the listener go on to the port."""
    def copy(a, b):
        while data := a.recv(1 << 16):
            b.sendall(data)
        b.shutdown(socket.SHUT_WR)
    while True:
        here, there = listener.accept()[0], socket.create_connection(("127.0.0.1", port))
        for pair in ((here, there), (there, here)):
            threading.Thread(target=copy, args=pair, daemon=True).start()


def in_a_container(top):
    """A server that has number 1 in a namespace of its own. None: that is not allowed here."""
    path = os.path.join(top, "one.sock")
    allowed = subprocess.run(["unshare", "--pid", "--fork", "true"], capture_output=True, check=False)
    if allowed.returncode != 0:
        print("skipped: no process namespaces here: servers in containers are not looked at")
        return
    port = harness.free_port()
    with subprocess.Popen(["unshare", "--pid", "--fork", "--kill-child", "redis-server", "--port", str(port), "--unixsocket", path, "--save", "", "--dir", top],
                          stdout=subprocess.DEVNULL) as process:
        try:
            harness.wait_for("its socket", lambda: os.path.exists(path))
            processes, told = measured("-p", port)
            assert processes is None and "reports process ID 1, which does not listen" in told, told
            assert measured("-s", path) == (1, "")
        finally:
            process.kill()


def processor_time(redis, top):
    assert measured("-p", redis.port) == (1, "")
    with socket.create_server(("127.0.0.1", 0)) as proxy:
        threading.Thread(target=forward, args=(proxy, redis.port), daemon=True).start()
        processes, told = measured("-p", proxy.getsockname()[1])
        assert processes is None and "cannot measure the CPU time" in told and "does not listen on port" in told, told
    in_a_container(top)


def main():
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as top:
        manifests(top)
        manifest_of_ours(top)
        with harness.Redis() as redis:
            damage(redis, top)
            empty_set(redis, top)
            json_lines(redis, top)
            pending_entries(redis, top)
            snapshot_of_redis(redis, top)
            targets(top)
            processor_time(redis, top)


harness.run(main)
