#!/usr/bin/python3
"""test_config_places.py - relative names of a redis.conf mean the same place as with redis-server,
which is started with the same tree of files: at the start, in the background, and when the
configuration is read anew."""
import contextlib
import os
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import tls_parts  # noqa: E402

# lines of the file, and where each name then lies
CONF = """port 0
tls-port %(port)d
bind 127.0.0.1
tls-auth-clients no
include before.conf
logfile the.log
pidfile the.pid
unixsocket the.sock
tls-cert-file keys/server.crt
tls-key-file keys/server.key
tls-ca-cert-file keys/ca.crt
dir %(dir)s
include parts/*.conf
aclfile the.acl
save ""
appendonly yes
dbfilename the.rdb
daemonize %(daemonize)s
"""
OWN = ("kvstash.saved", "kvstash.id", "kvstash.lock", "persister.lock", ".base.rdb")


def tree(place):
    """The files below a directory, but for those that only one server has."""
    found = []
    for folder, _, names in os.walk(place):
        found += [os.path.relpath(os.path.join(folder, n), place) for n in names]
    return sorted(n for n in found if not n.endswith(OWN))


def make_tree(place, authority, port, **more):
    """What the file names stands in data/inner alone; parts/*.conf of data leads there."""
    inner = os.path.join(place, "data", "inner")
    shutil.copytree(authority.dir, os.path.join(inner, "keys"))
    os.makedirs(os.path.join(place, "data", "parts"))
    for name, text in (
        ("before.conf", "maxmemory 100mb\n"),
        ("data/parts/a.conf", "dir inner\n"),
        ("data/inner/the.acl", "user default on nopass ~* &* +@all\n"),
        ("redis.conf", CONF % {"port": port, **more}),
    ):
        with open(os.path.join(place, name), "w", encoding="ascii") as f:
            f.write(text)


class Started:
    """A program that was started in a directory of its own, and is reached over TLS."""

    def __init__(self, place, program, port, *options):
        self.place, self.port = place, port
        with open(os.path.join(place, "..", "said"), "ab") as said:
            self.process = subprocess.Popen(
                [program, "redis.conf", *options], cwd=place, stdout=said, stderr=said
            )
        harness.wait_for("%s serves" % program, self.serves)

    def serves(self):
        try:
            return self.command("PING") == "PONG"
        except (OSError, EOFError):
            return False

    def command(self, *words):
        context = ssl.create_default_context()
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        with harness.Connection(self.port) as c:
            c.sock = context.wrap_socket(c.sock)
            return c.command(*words)

    def file(self, name):
        with open(os.path.join(self.place, name), encoding="utf-8") as f:
            return f.read()

    def end(self):
        pid = int(self.file("data/inner/the.pid"))
        os.kill(pid, signal.SIGTERM)
        self.process.wait(harness.STOP_S)
        harness.wait_for("its end", lambda: harness.is_gone(pid))


def same_places(top, authority, daemonize, directory, options=()):
    """Both servers leave the same files, and tell the same of them."""
    found = {}
    for program in (harness.KVSTASH, "redis-server"):
        place = os.path.join(top, "%s-%s" % (os.path.basename(program), len(os.listdir(top))))
        port = harness.free_port()
        make_tree(place, authority, port, daemonize=daemonize, dir=directory)
        own = ["--region-size", "96mb"] if program == harness.KVSTASH else []
        server = Started(place, program, port, *options, *own)
        told = [
            server.command("CONFIG", "GET", name)[1]
            for name in ("dir", "logfile", "pidfile", "unixsocket", "aclfile", "tls-cert-file")
        ]
        told[0] = os.path.relpath(told[0].decode(), place)
        if program == harness.KVSTASH:
            read_anew(server)
            harness.wait_for("the files of its log", lambda s=server: (
                b"kvstash_aof_state:on" in s.command("INFO", "persistence")))
        assert server.command("ACL", "SAVE") == "OK"
        found[program] = (told, tree(place))
        server.end()
    ours, redis = found.values()
    assert ours == redis, "%s\nredis-server: %s" % (ours, redis)


def read_anew(server):
    """Neither a reload nor CONFIG REWRITE loses the files' places."""
    log = "data/inner/the.log"
    assert server.command("CONFIG", "REWRITE") == "OK"
    # the small region has no offload workers, and a larger one is to have them
    assert "offload-workers" not in server.file("redis.conf")
    server.command("CONFIG", "SET", "maxmemory", "1gb")
    os.kill(int(server.file("data/inner/the.pid")), signal.SIGHUP)
    harness.wait_for("a reload", lambda: "was reloaded" in server.file(log))
    assert "takes effect at the next start" not in server.file(log), server.file(log)
    harness.wait_for(
        "the included value",
        lambda: server.command("CONFIG", "GET", "maxmemory")[1] == b"%d" % (100 << 20),
    )


def value_in(place, port, words=("redis.conf",)):
    """What a start there finds under the key a, and what it logs."""
    found = []

    def ask():
        with contextlib.suppress(OSError, EOFError), harness.Connection(port) as c:
            found[:] = [c.command("GET", "a")]
        return found and not isinstance(found[0], harness.Error)

    with tempfile.TemporaryFile() as said:
        with subprocess.Popen([harness.KVSTASH, *words, "--region-size", "96mb"], cwd=place,
                              stderr=said, stdout=said) as server:
            harness.wait_for("it serves", ask)
            server.terminate()
        said.seek(0)
        return found[0], said.read().decode()


def without_dir(top):
    """The place is where it is started, and redis-server's data are there; unless the server has
    had data in its own default directory before."""
    for own in (False, True):
        place = os.path.join(top, "own" if own else "without")
        default = os.path.join(place, "kvstash-data")
        data = default if own else place
        os.makedirs(data)
        with harness.Redis("--dir", place) as redis:
            assert redis.command("SET", "a", 1) == redis.command("SAVE") == "OK"
        port = harness.free_port()
        with open(os.path.join(place, "redis.conf"), "w", encoding="ascii") as f:
            f.write("port %d\nbind 127.0.0.1\naclfile the.acl\n" % port)
        for name in [os.path.join(data, "the.acl")] + own * [os.path.join(place, "kvstash.id")]:
            with open(name, "w", encoding="ascii"):
                pass
        for _ in range(2):
            value, log = value_in(place, port)
            assert value == (None if own else b"1") and ("set 'dir ./'" in log) == own, log
            os.makedirs(default, exist_ok=True)  # another server may make it later
    os.rename(default, default + "-elsewhere")
    os.symlink("not-mounted", default)
    with open(os.path.join(place, "redis.conf"), "w", encoding="ascii") as f:
        f.write("port %d\nbind 127.0.0.1\n" % harness.free_port())
    done = subprocess.run([harness.KVSTASH, "redis.conf"], cwd=place, capture_output=True,
                          timeout=harness.REPLY_S, check=False)
    assert done.returncode != 0 and b"kvstash-data" in done.stderr + done.stdout, done


def without_a_file(top):
    """The server takes its own default directory, and says how to get redis-server's data."""
    place, port = os.path.join(top, "bare"), harness.free_port()
    os.mkdir(place)
    with harness.Redis("--dir", place) as redis:
        assert redis.command("SET", "a", 1) == redis.command("SAVE") == "OK"
    words = "--port", str(port), "--bind", "127.0.0.1"
    value, log = value_in(place, port, words)
    assert value is None and "start with --dir ." in log, log
    assert value_in(place, port, (*words, "--dir", "."))[0] == b"1"


def main():
    if not shutil.which("redis-server"):
        raise harness.Skip("no redis-server here")
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as top:
        authority = tls_parts.Authority(os.path.join(top, "keys"))
        authority.issue("server")
        same_places(top, authority, "no", "data")
        same_places(top, authority, "yes", "./data/")
        same_places(top, authority, "no", "data", ("--dir", "../inner/."))
        without_dir(top)
        without_a_file(top)


harness.run(main)
