#!/usr/bin/python3
"""quick_yaml.py - a configuration in YAML, and the environment's other names for parameters."""
import os
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

WHOLE = """# every synonym, a parameter in its group, and some at the top
server:
  listen_addr: "127.0.0.1:%(port)d"
  shards: 8
  auth_password: 007
  timeout: 77
limits:
  max_clients: 700
  max_pipeline: 1024
storage:
  maxmemory_bytes: 104857600  # 100 MB
  eviction_policy: "allkeys-lru"
persistence:
  snapshot:
    enabled: true
    interval_seconds: 300
  aof: {enabled: True, fsync: always}
observability:
  prometheus_listen: "127.0.0.1:%(metrics)d"
  log_level: info
lazyfree-lazy-expire: on
client-output-buffer-limit: [pubsub, 1mb, 1kb, 5]
"""
EXPECTED = {
    "bind": "127.0.0.1", "shards": "8", "requirepass": "007", "timeout": "77", "maxclients": "700",
    "maxmemory": "104857600", "maxmemory-policy": "allkeys-lru", "save": "300 1",
    "appendonly": "yes", "appendfsync": "always", "loglevel": "notice",
    "lazyfree-lazy-expire": "yes",
}
# A file, and the parameter and value that it sets.
ACCEPTED = [
    ("persistence:\n snapshot:\n  enabled: false\n  interval_seconds: 9\n", "save", ""),
    ("persistence:\n snapshot:\n  interval_seconds: 9\n  enabled: off\n", "save", ""),
    ("server.auth_password: true\n", "requirepass", "true"),
    ("save: 900 1\n  60 5\n", "save", "900 1 60 5"),
    ("save: |\n  900 1\n  60 5\n", "save", "900 1 60 5"),
    ("requirepass: off\n", "requirepass", "off"),
    ("---\nlimits:\n  # max_clients: 5\ntimeout: 5\n---\n", "timeout", "5"),
    ("\ufeffLimits:\r\n\r\n  MAX_CLIENTS: '9'  \r\n", "maxclients", "9"),
]
# A file, the line of its mistake, and words of the message.
REFUSED = [
    ("server:\n  shards: 8\n  auth_pasword: x\n", 3, "no setting 'server.auth_pasword'"),
    ("server:\n  auth_password:\n", 2, "takes one value"),
    ("server:\n  auth_password: !abc def\n", 2, "in quotes"),
    ("server:\n  auth_password: *abc\n", 2, "in quotes"),
    ("server:\n\tshards: 8\n", 2, "not tabs"),
    ("server:\n  listen_addr: :63800000\n", 2, "address:port"),
    ("server:\n  maxmemory: 1gb\n", 2, "belongs to 'storage'"),
    ("server:6380\n", 1, "a space after the colon"),
    ("server:\n  shards: \u00a08\n", 2, "no-break space"),
    ("requirepass: {}\n", 1, "takes one value"),
    ("requirepass: [abc]\n", 1, "is a list"),
    ("server:\n  auth_password: [abc]\n", 2, "is a list"),
    ("server:\n  auth_password: abc\n    def\n", 2, "next line"),
    ("nonsense: {}\n", 1, "no setting"),
    ("save:\n#  - 60 1\n", 1, "takes one value"),
    ("requirepass: &abc def\n", 1, "in quotes"),
    ("requirepass: ${PASSWORD}\n", 1, "not expanded"),
    ("requirepass: |\n  abc\n", 1, "next line"),
    ("requirepass: abc\n  def\n", 1, "next line"),
    ("requirepass: a\nserver:\n  auth_password: ''\n", 3, "line 1 has set requirepass"),
    ("timeout: 1\nmaxmemory 1gb\nport: 1\n", 2, "name: value"),
    ("user: ann on\n", 1, "only a redis.conf"),
    ("server: 6380\n", 1, "is a group"),
    ("limits:\n  max_clients: many\n", 2, "maxclients is 'many'"),
    ("limits:\n  max_clients: 1\n  max_clients: 2\n", 3, "appears twice"),
    ("timeout: 1\n---\nrequirepass: x\n", 3, "second document"),
    ("persistence:\n snapshot:\n  interval_seconds: 0\n", 3, "at least 1"),
    ("persistence:\n snapshot:\n  enabled: maybe\n", 3, "true or false"),
    ("timeout: 1\nrequirepass: a\x01\n", 2, "UTF-8"),
    ("bind: " + "[" * 100000, 1, "a list of values"),
    ("a: " + "{a: " * 100000, 1, "cannot contain nested settings"),
]


class FromFile(harness.Kvstash):
    """Its file is written at each start, with the port that the harness has chosen."""

    def __init__(self, text, name="config.yaml", own_port=True):
        super().__init__(workers=1)
        self.path = os.path.join(self.dir, name)
        self.text, self.own_port, self.check = text, own_port, False
        self.metrics = harness.free_port()

    def arguments(self):
        save(self.path, self.text % {"port": self.port, "metrics": self.metrics})
        port = ["--port", str(self.port)] if self.own_port else []
        return [harness.KVSTASH, "--config", self.path, *port, "--workers", "1", "--dir", self.dir,
                "--region", self.region, "--region-size", "64mb"]


def save(path, text):
    with open(path, "w", encoding="utf-8", newline="") as f:
        f.write(text)


def value_of(connection, name):
    return connection.command("CONFIG", "GET", name)[1].decode()


def checked(path, **variables):
    """Exit status and output of -t."""
    done = subprocess.run([harness.KVSTASH, "-t", "--config", path], capture_output=True, text=True,
                          env=dict(os.environ, **variables), timeout=harness.START_S,
                          cwd=os.path.dirname(path))
    return done.returncode, done.stdout + done.stderr


def whole_file():
    with FromFile(WHOLE, own_port=False) as server, server.connect() as c:
        assert c.command("GET", "k").text.startswith("NOAUTH")
        assert c.command("AUTH", "007") == "OK"
        assert {name: value_of(c, name) for name in EXPECTED} == EXPECTED
        assert value_of(c, "prometheus-listen") == "127.0.0.1:%d" % server.metrics
        assert value_of(c, "client-output-buffer-limit").endswith("pubsub 1048576 1024 5")
        server.expect_logged("config.yaml:9: limits.max_pipeline has no effect")
        with open(server.path, encoding="utf-8") as f:
            before = f.read()
        assert "cannot rewrite YAML" in c.command("CONFIG", "REWRITE").text
        with open(server.path, encoding="utf-8") as f:
            assert f.read() == before
        save(server.path, before.replace("700", "600").replace("300", "200"))
        server.process.send_signal(signal.SIGHUP)
        harness.wait_for("the file is read again", lambda: value_of(c, "maxclients") == "600")
        assert value_of(c, "save") == "200 1"


def accepted_files():
    """Their name does not tell the syntax."""
    for text, name, value in ACCEPTED:
        with FromFile(text, "config") as server, server.connect() as c:
            if name == "requirepass":
                assert c.command("AUTH", value) == "OK"
            assert value_of(c, name) == value, text


def refused_files(folder):
    path = os.path.join(folder, "config.yml")
    for text, line, words in REFUSED:
        save(path, text)
        status, said = checked(path)
        assert status == 1 and "config.yml:%d: " % line in said and words in said, (text[:80], said)
    save(path, 'server: {listen_addr: ":6390"}\nobservability: {prometheus_listen: ":9100"}\n')
    assert checked(path)[0] == 0


def line_of_another_syntax(folder):
    path = os.path.join(folder, "kvstash.conf")
    save(path, "server:\n{\n  port = 6380;\n};\nrequirepass secret\n")
    status, said = checked(path)
    assert status == 1 and "kvstash.conf:5: " in said and 'requirepass = "...";' in said, said
    assert "redis.conf" in said and "secret" not in said, said


def environment(folder):
    path = os.path.join(folder, "empty.yaml")
    save(path, "")
    status, said = checked(path, KVSTASH_AUTH_PASSWORD="")
    assert status == 1 and "KVSTASH_AUTH_PASSWORD is empty" in said, said
    os.environ.update(KVSTASH_AUTH_PASSWORD="from outside", KVSTASH_LOG_LEVEL="debug")
    with FromFile("server:\n  auth_password: from the file\n") as server, server.connect() as c:
        assert c.command("AUTH", "from outside") == "OK"
        assert value_of(c, "loglevel") == "debug"
        assert "matches no setting" not in server.read_log()


def main():
    harness.case(whole_file)
    harness.case(accepted_files)
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder:
        for case in refused_files, line_of_another_syntax, environment:
            harness.case(case, folder)


harness.run(main)
