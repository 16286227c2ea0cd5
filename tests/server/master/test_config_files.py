#!/usr/bin/python3
"""test_config_files.py - the files and command lines that people have from redis-server: read as
they are, or refused with what to do. What
would protect the data and is not there yet stops the start; nothing is passed over in silence."""
import hashlib
import os
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

DEBIAN = """# Redis configuration file of a distribution
bind 127.0.0.1 -::1
protected-mode yes
port %(port)d
tcp-backlog 511
timeout 0
tcp-keepalive 300
daemonize no
supervised auto
pidfile %(dir)s/redis-server.pid
loglevel notice
logfile ""
databases 16
always-show-logo no
set-proc-title yes
proc-title-template "{title} {listen-addr} {server-mode}"
save 900 1
save 300 10
stop-writes-on-bgsave-error yes
rdbcompression yes
rdbchecksum yes
dbfilename dump.rdb
rdb-del-sync-files no
dir %(dir)s
replica-serve-stale-data yes
replica-read-only yes
repl-diskless-sync yes
repl-diskless-sync-delay 5
repl-diskless-load disabled
repl-disable-tcp-nodelay no
replica-priority 100
acllog-max-len 128
lazyfree-lazy-eviction no
lazyfree-lazy-expire no
oom-score-adj no
oom-score-adj-values 0 200 800
disable-thp yes
appendonly no
appendfilename "appendonly.aof"
appenddirname "appendonlydir"
appendfsync everysec
aof-load-truncated yes
aof-use-rdb-preamble yes
aof-timestamp-enabled no
slowlog-log-slower-than 10000
latency-monitor-threshold 0
notify-keyspace-events ""
hash-max-listpack-entries 512
list-max-listpack-size -2
list-compress-depth 0
set-max-intset-entries 512
client-output-buffer-limit normal 0 0 0
client-output-buffer-limit replica 256mb 64mb 60
client-output-buffer-limit pubsub 32mb 8mb 60
hz 10
dynamic-hz yes
jemalloc-bg-thread yes
"""
# as a chart for Kubernetes mounts them: one file that includes another, commands switched off, an
# empty one of the user's
CHART = """dir %(dir)s
include common/*.conf
# User-supplied master configuration:

# End of master configuration
rename-command FLUSHDB ""
rename-command KEYS "keys-b840fc02d524045429941cc15f59e41cb7be6c52"
port %(port)d
bind 127.0.0.1
"""


def tested(*arguments, stdin=None, environment=None):
    """The end of kvstash -t: status and message."""
    done = subprocess.run(
        [harness.KVSTASH, "-t", *arguments],
        timeout=harness.START_S,
        input=stdin,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        env=dict(os.environ, **(environment or {})),
        check=False,
    )
    return done.returncode, done.stdout.decode()


def good(*arguments, **more):
    status, said = tested(*arguments, **more)
    assert status == 0 and said == "the configuration is good\n", (arguments, said)


def refused(parts, *arguments, **more):
    status, said = tested(*arguments, **more)
    assert status == 1 and all(p in said for p in parts) and said.count("\n") == 1, (
        arguments,
        said,
    )


class File(harness.Kvstash):
    """A server that is started with a file alone, as redis-server is."""

    def __init__(self, text, *options, **more):
        super().__init__(*options, **more)
        self.text = text

    def arguments(self):
        path = os.path.join(self.dir, "redis.conf")
        with open(path, "w", encoding="utf-8") as f:
            f.write(self.text % {"port": self.port, "dir": self.dir})
        return [
            harness.KVSTASH,
            path,
            "--region",
            self.region,
            "--region-size",
            str(self.region_size),
            "--enable-debug-command",
            "yes",
        ]


def files_of_distributions():
    with File(DEBIAN) as server:
        assert server.command("CONFIG", "GET", "save") == {} or server.command(
            "CONFIG", "GET", "save"
        ) == [b"save", b"900 1 300 10"]
        assert "no effect" not in server.read_log()


def files_of_charts():
    server = File(CHART)
    os.mkdir(os.path.join(server.dir, "common"))
    with open(os.path.join(server.dir, "common", "a.conf"), "w", encoding="utf-8") as f:
        f.write("appendonly yes\nsave \"\"\nmaxmemory 64mb\njemalloc-bg-thread no\n")
    with server:
        assert server.command("CONFIG", "GET", "maxmemory")[1] == b"%d" % (64 << 20)
        assert server.command("SET", "a", "1") == "OK"
        assert "unknown command 'FLUSHDB'" in server.command("FLUSHDB").text
        assert "unknown command 'KEYS'" in server.command("KEYS", "*").text
        assert server.command("Keys-b840fc02d524045429941cc15f59e41cb7be6c52", "*") == [b"a"]
        assert "a.conf:4: jemalloc-bg-thread is 'no'" in server.read_log()
        server.stop()
        server.start()  # the log's commands have their usual names
        assert server.command("GET", "a") == b"1"


def command_lines(directory):
    """What redis-server 7.0.15 takes."""
    more = os.path.join(directory, "more.conf")
    with open(more, "w", encoding="utf-8") as f:
        f.write("port 1\n")
    good(more, "--port", "7000", "--save", "--appendonly", "yes")
    good("--maxmemory 100mb", "--PORT", "7000")
    good(
        "--include",
        more,
        "--rename-command",
        "CONFIG",
        "",
        "--user",
        "default",
        "on",
        "nopass",
        "~*",
        "&*",
        "+@all",
    )
    good("-", stdin=b"port 7000\nrequirepass x\n")
    good(more, "--port", "1", "-", stdin=b"server: { port = 7000; };\n")
    for line in (
        "list-max-ziplist-entries 512",
        "list-max-ziplist-value 64",
        "lua-replicate-commands yes",
    ):
        good("-", stdin=line.encode())
    refused(["standard input:2", "port"], "-", stdin=b"hz 10\nport x\n")
    refused(
        ["more.conf:1: cannot read the file /nonexistent"], _file(more, "include /nonexistent\n")
    )
    refused(["includes are nested"], _file(more, "include %s\n" % more))
    refused(["needs a value"], "--requirepass", "--port", "1")
    refused(["no such command"], "--rename-command", "NOSUCH", "x")


def later_versions(directory):
    """What redis.conf and valkey.conf have since 7.0: taken at its default, told once otherwise,
    refused where passing it over would open the server or lose data."""
    path = os.path.join(directory, "later.conf")
    defaults = """locale-collate ""
set-max-listpack-entries 128
set-max-listpack-value 64
hide-user-data-from-log yes
dual-channel-replication-enabled no
commandlog-request-larger-than 1048576
commandlog-large-reply-max-len 128
rdb-version-check strict
tls-auth-clients-user off
import-mode no
log-format legacy
loglevel nothing
repl-diskless-load flush-before-load
rename-command REPLICAOF ""
rename-command MODULE hidden
"""
    good(_file(path, defaults))
    good("--set-max-listpack-entries", "128", "--port", "7000")
    for line, why in (
        ("set-max-listpack-entries 500", "compact form"),
        ("mptcp yes", "Multipath TCP"),
        ("Hash-Seed a", "order of SCAN"),
        ("rdma-rx-size 1", "TCP"),
        ("search-workers 1", "search has only"),
    ):
        status, said = tested(_file(path, "%s\n%s\n" % (line, line)))
        assert status == 0 and said.count("\n") == 2, said
        assert "later.conf:2: " + line.split()[0] in said and why in said, said
    for line, named in (
        ("preload-file rdb:/backup/dump.rdb", "--restore-from"),
        ("import-mode yes", "import-mode"),
        ("loadmodule x.so", "loadmodule"),
        ("user a on nopass db=x +@all", "db=x"),
        ("user a on nopass +@serach", "+@serach"),
        ("rename-command FLUHSALL \"\"", "FLUHSALL"),
    ):
        refused([named], _file(path, line + "\n"))
    with File(
        "port %(port)d\nbind 127.0.0.1\ndir %(dir)s\nsave \"\"\nprimaryauth p\n"
        "commandlog-execution-slower-than 5\ncommandlog-slow-execution-max-len 7\n"
    ) as server:
        assert server.command("CONFIG", "GET", "slowlog-[lm]*")[1::2] == [b"5", b"7"]
        assert server.command("CONFIG", "GET", "masterauth")[1] == b"p"


def _file(path, text):
    with open(path, "wb") as f:
        f.write(text if isinstance(text, bytes) else text.encode())
    return path


def protection(directory):
    """What was to protect the data is there, or the start ends with the line and the remedy."""
    path = os.path.join(directory, "p.conf")
    for line in (
        "aclfile /etc/redis/users.acl",
        "replicaof",
        "tls-port 6390",
        "replicaof 127.0.0.1 6379\ncluster-enabled yes",
        "cluster-announce-ip cache.example\ncluster-enabled yes",
        "requirepass",
        "requirepass ",
        "user default on ~* +@nothing",
        "user alice on >p ~* +@all ~a",
    ):
        refused(["p.conf:2: "], _file(path, "hz 10\n%s\n" % line))
    refused(["--aclfile: "], "--aclfile", "x")
    # what the next start would end with: scripts ask before they end a server that works
    refused(["/nonexistent/log", "logfile"], "--logfile", "/nonexistent/log")
    refused(["192.0.2.77"], "--bind", "192.0.2.77")
    refused(["no.such.host.invalid", "--bind"], "--bind", "no.such.host.invalid")
    made = os.path.join(directory, "made")
    good(_file(path, "dir %s\nlogfile %s/log\nbind 127.0.0.1 -192.0.2.77\n" % (made, made)))
    assert not os.path.exists(made)
    refused(["KVSTASH_TLS_PORT"], environment={"KVSTASH_TLS_PORT": "1"})
    refused(["KVSTASH_REQUIREPASS is empty"], environment={"KVSTASH_REQUIREPASS": ""})
    refused(["KVSTASH_REPLICAOF is empty"], environment={"KVSTASH_REPLICAOF": ""})
    status, said = tested("--protected-mode", "no", "--bind", "0.0.0.0")
    assert status == 0 and "anyone who can reach port" in said, said
    good("--replicaof", "no", "one", "--tls-port", "0", "--cluster-enabled", "no")
    good("--cluster-announce-ip", "cache.example")
    for arguments in (
        ["--requirepass", ""],
        ["--jemalloc-bg-thread", "no"],
        ["--io-threads", "4"],
    ):
        status, said = tested(*arguments)
        assert status == 0 and arguments[0][2:] in said.split("\n")[0], said


def environment_of_services():
    """Kubernetes sets these for services called kvstash and kvstash-cluster."""
    found = {
        "KVSTASH_PORT": "tcp://10.96.0.12:6380",
        "KVSTASH_SERVICE_HOST": "10.96.0.12",
        "KVSTASH_SERVICE_PORT": "6380",
        "KVSTASH_SERVICE_PORT_REDIS": "6380",
        "KVSTASH_PORT_6380_TCP": "tcp://10.96.0.12:6380",
        "KVSTASH_PORT_6380_TCP_PROTO": "tcp",
        "KVSTASH_PORT_6380_TCP_ADDR": "10.96.0.12",
        "KVSTASH_CLUSTER_PORT": "tcp://10.96.0.13:6380",
        "KVSTASH_CLUSTER_SERVICE_HOST": "10.96.0.13",
    }
    good(environment=found)
    refused(["KVSTASH_PORT", "'x'"], environment={"KVSTASH_PORT": "x"})


def wide_numbers(directory):
    path = os.path.join(directory, "w.conf")
    _file(path, "storage: { maxmemory = 5000000000; };\n")
    with harness.Kvstash("--config", path) as server:
        assert server.command("CONFIG", "GET", "maxmemory")[1] == b"5000000000"
    refused(
        ["w.conf:1", "99999999999999999999"],
        _file(path, "server: { port = 99999999999999999999; };\n"),
    )
    inner = _file(
        os.path.join(directory, "inner.conf"), "storage: {\n maxmemory = 5000000000; };\n"
    )
    _file(path, '@include "%s"\n' % inner)
    with harness.Kvstash("--config", path) as server:
        assert server.command("CONFIG", "GET", "maxmemory")[1] == b"5000000000"


def forms_of_text(directory):
    """As editors save them."""
    path = os.path.join(directory, "t.conf")
    for text in ("requirepass \"geheim\u00fc\"\nport x\n", "server: {\nport = \"x\"; };\n"):
        for form in ("utf-8", "utf-8-sig", "utf-16"):
            for end in ("\n", "\r\n"):
                refused(
                    ["t.conf:2", "port is 'x'"], _file(path, text.replace("\n", end).encode(form))
                )
        for form in ("utf-16-le", "utf-16-be"):  # without a mark
            refused(["t.conf", "UTF-8"], _file(path, ("# first\n" + text).encode(form)))
        refused(["t.conf", "damaged UTF-16"], _file(path, text.encode("utf-16")[:-1]))
    refused(["t.conf:2", "port is 'x'"], _file(path, b"hz 10\rport x\r"))
    status, said = tested(_file(path, "port 1\nrequirepass geheim\u00fc\n".encode("cp1252")))
    assert status == 0 and "t.conf:2: requirepass has bytes that are not UTF-8" in said, said
    users = "user default on nopass ~* &* +@all\nuser j\u00fcrgen on >p ~* +@all\n"
    for form, odd in (("cp1252", True), ("utf-8-sig", False), ("utf-16", False)):
        acl = _file(os.path.join(directory, "t.acl"), users.replace("\n", "\r\n").encode(form))
        status, said = tested("--aclfile", acl)
        assert status == 0 and ("t.acl:2: the line has bytes" in said) == odd, said
    acl = _file(os.path.join(directory, "t.acl"), users.replace("\n", "\r").encode())
    good("--aclfile", acl)
    with harness.Kvstash("--aclfile", acl) as server:  # a worker may not open iconv's files
        _file(acl, users.replace("user j", "user new-j").encode("utf-16"))
        assert server.command("ACL", "LOAD") == "OK"
        assert "new-j\u00fcrgen".encode() in server.command("ACL", "USERS")


def written_whole():
    """A line for every parameter reads back as what it was written from. Options add to the file's
    save points."""
    text = "port %(port)d\nbind 127.0.0.1\ndir %(dir)s\nsave 900 1\nuser a on #%%s ~a* +get\n"
    with File(text.replace("%%s", "a" * 64), "--save", "100", "100") as server:
        assert server.command("CONFIG", "GET", "save")[1] == b"900 1 100 100"
        before, users = server.command("CONFIG", "GET", "*"), server.command("ACL", "LIST")
        assert server.command("DEBUG", "CONFIG-REWRITE-FORCE-ALL") == "OK"
        with open(os.path.join(server.dir, "redis.conf"), encoding="utf-8") as f:
            written = f.read()
        assert written.count("\n") > 150, written
        server.stop()
        own_port = "port %d\n" % server.port
        assert own_port in written
        server.text = written.replace("%", "%%").replace(own_port, "port %(port)d\n")
        server.options = []
        server.start()
        assert server.command("ACL", "LIST") == users
        after = server.command("CONFIG", "GET", "*")
        before[before.index(b"port") + 1] = after[after.index(b"port") + 1]  # it is another start's
        assert before == after


def rewritten_password():
    """Redis's line `user default`, which would override requirepass, goes."""
    hashed = hashlib.sha256(b"old").hexdigest()
    text = "port %(port)d\nbind 127.0.0.1\ndir %(dir)s\nsave \"\"\nrequirepass old\n"
    with File(text + "user default on #%s ~* &* +@all\n" % hashed, check=False) as server:
        with server.connect() as c:
            assert c.command("AUTH", "old") == "OK"
            assert c.command("CONFIG", "SET", "requirepass", "new") == "OK"
            assert c.command("CONFIG", "REWRITE") == "OK"
        path = os.path.join(server.dir, "redis.conf")
        with open(path, encoding="utf-8") as f:
            written = f.read()
        assert "requirepass new\n" in written and "user default" not in written, written
        good(path)


def protection_read_anew():
    """What a reload takes away, or cannot give, is told."""
    text = "port %(port)d\nbind 127.0.0.1\ndir %(dir)s\nsave \"\"\n"
    with File(text + "requirepass old\n", check=False, region_size=96 << 20) as server:
        path = os.path.join(server.dir, "redis.conf")
        with open(path, encoding="utf-8") as f:
            written = f.read()
        _file(path, written.replace("requirepass old", "rename-command FLUSHALL \"\""))
        server.process.send_signal(signal.SIGHUP)
        server.expect_logged("requirepass was removed from the configuration")
        server.expect_logged("rename-command has changed in the configuration")
        harness.wait_for("nobody is asked", lambda: server.command("PING") == "PONG")
        assert server.command("CONFIG", "REWRITE") == "OK"
        with open(path, encoding="utf-8") as f:
            assert "shards" not in f.read(), "the server chose their number itself"


def mistake_read_anew():
    """The server goes on as it was, and says so until the mistake is corrected."""
    text = "port %(port)d\nbind 127.0.0.1\ndir %(dir)s\nsave \"\"\ntimeout 7\n"
    with File(text) as server:
        path = os.path.join(server.dir, "redis.conf")
        with open(path, encoding="utf-8") as f:
            good_text = f.read()
        assert server.info("server")["config_reload_status"] == "ok"
        for changed, status in (("timeout x", "err"), ("timeout 9", "ok")):
            _file(path, good_text.replace("timeout 7", changed))
            server.process.send_signal(signal.SIGHUP)
            harness.wait_for(
                "a reload",
                lambda status=status: server.info("server")["config_reload_status"] == status,
            )
        server.expect_logged("configuration unchanged: %s:5: timeout is 'x'" % path)
        harness.wait_for("9", lambda: server.command("CONFIG", "GET", "timeout")[1] == b"9")


def main():
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as directory:
        command_lines(directory)
        later_versions(directory)
        protection(directory)
        environment_of_services()
        wide_numbers(directory)
        forms_of_text(directory)
    files_of_distributions()
    files_of_charts()
    written_whole()
    rewritten_password()
    protection_read_anew()
    mistake_read_anew()


harness.run(main)
