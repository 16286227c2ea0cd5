#!/usr/bin/python3
"""quick_redis_names.py - what a compose file says for the images of Redis and Valkey works with
ours: the names of their servers begin the command, and mean their port. A redis.conf that CONFIG
REWRITE wrote is read by redis-server again."""
import os
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

START = os.path.join(harness.TOP, "packaging/container/start.sh")


class Container(harness.Kvstash):
    """The server as the image's first program starts it."""

    def __init__(self, *command):
        super().__init__(workers=1, region_size=256 << 20)
        self.command_words = command

    def arguments(self):
        first, *rest = super().arguments()
        os.makedirs(os.path.join(self.dir, "bin"), exist_ok=True)
        link = os.path.join(self.dir, "bin", "kvstash")
        if not os.path.islink(link):
            os.symlink(first, link)
        path = os.path.dirname(link) + ":" + os.environ["PATH"]
        return ["env", "PATH=" + path, START, *self.command_words, *rest]


class Redis(harness.Redis):
    """redis-server with a file."""

    def arguments(self):
        first, *rest = super().arguments()
        return [first, self.options.pop(0), *rest]


def commands():
    for words in (["redis-server", "--appendonly", "yes"], ["valkey-server"], []):
        with Container(*words) as server, server.connect() as c:
            expected = b"yes" if "yes" in words else b"no"
            assert c.command("CONFIG", "GET", "appendonly") == [b"appendonly", expected], words


def defaults(**values):
    return {"KVSTASH_DEFAULT_" + name: value for name, value in values.items()}


def words_of_images():
    """What the image's first program makes of commands and variables for other images. A case
    has the command and variables, those that result, and perhaps words of the message."""
    password = defaults(PORT="6379", APPENDONLY="yes", REQUIREPASS="x y")
    server, sentinel = ["kvstash", "redis-server"], ["kvstash-sentinel", "/s.conf"]
    cases = [
        (["/usr/local/bin/docker-entrypoint.sh", "redis-server", "--save", ""], {},
         [*server, "--save", ""], {}),
        (["/usr/bin/valkey-server", "--port", "1 2"], {}, [*server, "--port", "1 2"], {}),
        (["redis-server", "/s.conf", "--sentinel"], {}, sentinel, {}),
        (["redis-sentinel", "/s.conf"], {}, sentinel, {}),
        (["--hz", "20"], {"REDIS_PASSWORD": "x"}, ["kvstash", "--hz", "20"], {},
         "ignored: REDIS_PASSWORD"),
        ([], {"REDIS_PASSWORD": "x y"}, ["kvstash"], password),
        ([], {"VALKEY_PASSWORD": "x y"}, ["kvstash"], password),
        ([], {"REDIS_PASSWORD": "x", "KVSTASH_REQUIREPASS": "x y"}, ["kvstash"],
         {"KVSTASH_REQUIREPASS": "x y"}),
        (["--hz", "20"], {"KVSTASH_REQUIREPASS_FILE": "secret"}, ["kvstash", "--hz", "20"],
         {"KVSTASH_REQUIREPASS": "x y"}),
        ([], {"REDIS_DISABLE_COMMANDS": "FLUSHALL,KEYS"},
         ["kvstash", "--rename-command", "FLUSHALL", "", "--rename-command", "KEYS", ""], {}),
        ([], {"ALLOW_EMPTY_PASSWORD": "yes", "REDIS_TLS_ENABLED": "yes"}, [], {}, "certificate"),
        ([], {"REDIS_PASSWORD": "x y", "REDIS_MASTER_HOST": "db", "KVSTASH_PORT": "tcp://1.2.3.4:1",
              "REDIS_REPLICATION_MODE": "master"}, ["kvstash"],
         {**password, **defaults(MASTERAUTH="x y"), "KVSTASH_PORT": "tcp://1.2.3.4:1"}),
        (["/bin/sh", "-c", "exec redis-server --hz 20"], {}, [*server, "--hz", "20"], {}),
        (["printf", "%s\\0", "a program"], {}, ["a program"], {}),
        (["--dir=/a/b"], {}, ["kvstash", "--dir=/a/b"], {}),
        (["./secret"], {}, ["kvstash", "./secret"], {}),
        ([], {"ALLOW_EMPTY_PASSWORD": "yes", "REDIS_AOF_ENABLED": "no", "REDIS_MASTER_HOST": "db",
              "REDIS_REPLICATION_MODE": "slave"},
         ["kvstash"], defaults(PORT="6379", APPENDONLY="no", PROTECTED_MODE="no",
                               REPLICAOF="db 6379")),
        *(([], {name: "--requirepass *"}, ["kvstash", "--requirepass", "*"], {}, name)
          for name in ("REDIS_ARGS", "REDIS_EXTRA_FLAGS", "VALKEY_EXTRA_FLAGS")),
        (["valkey-server", "a.conf", "--hz", "1"], {"VALKEY_EXTRA_FLAGS": "--hz 2"},
         [*server, "a.conf", "--hz", "1", "--hz", "2"], {}),
        (["sh", "-c", "redis-server $REDIS_ARGS"], {"REDIS_ARGS": "--hz 2"},
         [*server, "--hz", "2"], {}),
        (["/opt/bitnami/scripts/valkey/run.sh", "--hz", "2"], {"VALKEY_PASSWORD_FILE": "secret"},
         ["kvstash", "--hz", "2"], password),
        ([], {"ALLOW_EMPTY_PASSWORD": "false", "REDIS_ALLOW_REMOTE_CONNECTIONS": "no",
              "REDIS_RDB_POLICY_DISABLED": "yes"}, ["kvstash"],
         defaults(PORT="6379", APPENDONLY="yes", BIND="127.0.0.1 -::1", SAVE="")),
        ([], {"VALKEY_TLS_ENABLED": "yes", "VALKEY_TLS_CERT_FILE": "c", "VALKEY_TLS_CA_FILE": "a"},
         ["kvstash"], defaults(PORT="0", TLS_PORT="6379", TLS_CERT_FILE="c", TLS_CA_CERT_FILE="a")),
        ([], {"REDIS_REPLICA_PORT": "tcp://1.2.3.4:1", "REDIS_SENTINEL_SERVICE_HOST": "1.2.3.4",
              "REDIS_CLUSTER_PORT_1_TCP_PORT": "1", "REDIS_PASWORD": "x y"}, ["kvstash"], {},
         "ignored: REDIS_PASWORD ("),
        *(([], {name: "x y"}, [], {}, name) for name in (
            "VALKEY_NODES", "REDIS_SENTINEL_HOST", "REDIS_AOF_ENABLED")),
        ([], {"REDIS_REPLICATION_MODE": "standalone"}, ["kvstash"], {}, "MODE is ignored"),
        ([], {"ALLOW_EMPTY_PASSWORD": '"yes"'}, ["kvstash"],
         defaults(PORT="6379", APPENDONLY="yes", PROTECTED_MODE="no")),
        ([], {"ALLOW_EMPTY_PASSWORD": "x y", "REDIS_PASSWORD": "x y"}, ["kvstash"], password,
         "counts as no"),
        ([], defaults(DIR="/data"), ["kvstash"], defaults(DIR="/data"), "working directory"),
        ([], {"REDIS_REPLICATION_MODE": "replica"}, [], {}, "Set REDIS_MASTER_HOST"),
        ([], {"REDIS_PASSWORD_FILE": "missing"}, [], {}, "REDIS_PASSWORD_FILE"),
        (["/opt/bitnami/scripts/redis-cluster/run.sh"], {}, [], {}, "KVSTASH_CLUSTER_MEMBERS"),
        (["keydb-server", "a.conf"], {}, [], {}, "Write it as 'redis-server"),
    ]
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as top:
        for name in ("kvstash", "kvstash-sentinel"):
            with open(os.path.join(top, name), "w", encoding="ascii") as f:
                f.write("#!/bin/sh\nprintf '%s\\0' \"${0##*/}\" \"$@\"\n"
                        "env -0 | grep -z ^KVSTASH_\n")
            os.chmod(os.path.join(top, name), 0o755)
        os.symlink(START, os.path.join(top, "redis-server"))
        with open(os.path.join(top, "secret"), "w", encoding="ascii") as f:
            f.write("x y\n")
        cases.append((["-c", "redis-server --hz 20"], {}, [*server, "--hz", "20"], {}))
        for words, given, wanted, variables, *message in cases:
            path = {"PATH": top + ":" + os.environ["PATH"]}
            shell = ["sh"] if words[:1] == ["-c"] else [START]
            done = subprocess.run([*shell, *words], env={**path, **given}, check=False, cwd=top,
                                  capture_output=True, timeout=harness.REPLY_S)
            assert "".join(message) in done.stderr.decode() and b"x y" not in done.stderr, done
            assert wanted or done.returncode == 1, done
            said = done.stdout.decode().split("\0")[:-1]
            assert said[:len(wanted)] == wanted, (words, given, done)
            assert dict(v.split("=", 1) for v in said[len(wanted):]) == variables, (words, said)


def version():
    """Programs that start servers for tests ask for it first."""
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as top:
        link = os.path.join(top, "redis-server")
        os.symlink(harness.KVSTASH, link)
        for words in ([harness.KVSTASH, "redis-server", "--version"], [link, "-v"]):
            said = subprocess.run(words, capture_output=True, check=True).stdout
            assert said.startswith(b"Redis server v=7."), said


def in_a_container():
    """With the shared memory and the configuration file that a compose file for redis-server gives
    it: the log tells what to change there."""
    if subprocess.run(["unshare", "-m", "true"], capture_output=True, check=False).returncode:
        print("skipped: the log in a container, as this user may mount nothing")
        return
    script = ("cd $0 && echo hz 20 >r.conf && mount --bind r.conf r.conf && "
              'mount -t tmpfs -o size=64m shm /dev/shm && exec "$@"')
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as top, subprocess.Popen(
            ["unshare", "-m", "sh", "-c", script, top, harness.KVSTASH, "r.conf", "--port", "0",
             "--unixsocket", "socket"], stdout=subprocess.PIPE) as server:
        assert b"CONTAINERS" in line_with(server, b"/dev/shm is too small")
        line_with(server, b"Ready to accept")
        with harness.Connection(path=os.path.join(top, "socket")) as c:
            assert "busy" in c.command("CONFIG", "REWRITE").text
        assert b"mount its directory" in line_with(server, b"REWRITE failed")
        server.terminate()


def line_with(server, text):
    return next((line for line in server.stdout if text in line), b"")


def port():
    """Also behind an upgrade. In a network of its own, as Redis's port may be taken here."""
    if subprocess.run(["unshare", "-n", "true"], capture_output=True, check=False).returncode:
        print("skipped: which port it is, as this user may make no network")
        return
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as top:
        link = os.path.join(top, "redis-server")
        os.symlink(harness.KVSTASH, link)
        for words, number in (([harness.KVSTASH, "redis-server"], 6379), ([link], 6379),
                              (["env", "PATH=" + top, "redis-server"], 6379),
                              ([harness.KVSTASH], 6380)):
            region = "/dev/shm/" + os.path.basename(top)
            script = ("ip link set lo up; \"$@\" >$0/log 2>&1 & for i in $(seq 100); do "
                      "redis-cli -p %d ping && break; sleep 0.1; done; kill -USR2 $!; "
                      "for i in $(seq 300); do grep -q 'took over' $0/log && break; sleep 0.1; "
                      "done; redis-cli -p %d ping; kill $!; wait" % (number, number))
            done = subprocess.run(
                ["unshare", "-n", "bash", "-c", script, top, *words, "--dir", top,
                 "--save", "", "--region", region, "--region-size", "256mb"],
                capture_output=True, check=False, timeout=harness.REPLY_S)
            assert done.stdout.count(b"PONG") == 2, (words, done)


def rewritten():
    """Of a server that was promoted, and has parameters that only we know."""
    if not shutil.which("redis-server"):
        raise harness.Skip("no redis-server here")
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as top:
        conf = os.path.join(top, "redis.conf")
        with open(conf, "w", encoding="ascii") as f:
            f.write("replicaof 127.0.0.1 1\nsave 900 1\nlogfile \"\"\n")
        with harness.Kvstash(conf, workers=2, saves=True) as server, server.connect() as c:
            assert c.command("REPLICAOF", "NO", "ONE") == "OK"
            values = {"worker-timeout": "7000", "save": "", "masterauth": "", "hz": "20"}
            for name, value in values.items():
                assert c.command("CONFIG", "SET", name, value) == "OK"
            assert c.command("CONFIG", "REWRITE") == "OK"
        with open(conf, encoding="ascii") as f:
            text = f.read()
        assert "replicaof no one\n" in text and "#!kvstash: worker-timeout 7000\n" in text, text
        with open(conf, "w", encoding="ascii") as f:  # the server's own directory is gone
            f.write("".join(line for line in text.splitlines(True) if not line.startswith("dir ")))
        with Redis(conf) as redis:
            assert redis.command("CONFIG", "GET", "hz") == [b"hz", b"20"]
        with harness.Kvstash(conf, workers=2, saves=True) as server:
            got = server.command("CONFIG", "GET", *values)
            assert dict(zip(got[::2], got[1::2])) == {
                n.encode(): v.encode() for n, v in values.items()}, got


def newer():
    """What files of Redis 8 and Valkey 9 say."""
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as top:
        conf = os.path.join(top, "valkey.conf")
        values = {"primaryauth": "secret", "commandlog-slow-execution-max-len": "64",
                  "commandlog-request-larger-than": "2048"}
        with open(conf, "w", encoding="ascii") as f:
            f.write("".join("%s %s\n" % pair for pair in values.items()))
            f.write("server-cpulist 0-1\nimport-mode no\nmptcp no\nlocale-collate \"\"\n")
        with harness.Kvstash(conf, saves=True) as server, server.connect() as c:
            for name, value in values.items():
                assert c.command("CONFIG", "GET", name) == [name.encode(), value.encode()], name
            assert c.command("CONFIG", "GET", "masterauth") == [b"masterauth", b"secret"]


def main():
    words_of_images()
    version()
    in_a_container()
    newer()
    commands()
    port()
    rewritten()


harness.run(main)
