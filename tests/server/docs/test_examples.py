#!/usr/bin/python3
"""The manual's examples for one server work as they are printed, and give the replies shown.

Each page gets a new server. lib/examples.py runs the commands. In programs, only ports, addresses
and the region's size are replaced. `kvstash -t` checks command lines, and lines of a configuration
at the end of the Debian package's file.

Pages whose examples need more than a server have tests of their own: backups, change-stream,
cluster, group, high-availability and migration. `test_examples.py PAGE...` runs only those named.
"""
import os
import re
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import examples  # noqa: E402
import harness  # noqa: E402
import tls_parts  # noqa: E402

PAGES = """cache clients compression configuration data-types databases memory monitoring
    newer-commands persistence scripting search search-queries security start tls traces
    users""".split()
PROGRAMS = "kvstash", "kvstash-cli", "redis-cli"
# Examples that need a build, containers or Prometheus, and the one of test_rollback_page.py.
NOT_RUN = "./scripts/", "scripts/", "KVSTASH_PASSWORD=... docker", "rule_files:", "SET bob "


def blocks(page):
    """The page's indented blocks, without their indent."""
    text = re.sub(r"^```.*?^```", "", examples.read(page + ".md"), flags=re.M | re.S)
    found = re.findall(r"(?<=\n\n)    .*\n(?:\n?    .*\n)*", text)
    return [re.sub(r"^    ", "", block, flags=re.M) for block in found]


class Reader:
    """Follows the examples of one page, with one connection."""

    def __init__(self, server, connection):
        self.server, self.connection = server, connection

    def run(self, *command):
        path = os.path.dirname(harness.KVSTASH) + ":" + os.environ["PATH"]
        done = subprocess.run(command, cwd=self.server.dir, env={**os.environ, "PATH": path},
                              text=True, capture_output=True, check=False, timeout=harness.REPLY_S)
        assert done.returncode == 0, (command, done.stdout, done.stderr)
        return done.stdout

    def check_file(self, name, text):
        with open(os.path.join(self.server.dir, name), "w", encoding="utf-8") as f:
            f.write(text)
        self.run("kvstash", "-t", name, "--dir", self.server.dir, "--logfile", "")

    def redis_cli(self, line):
        port = self.server.command("CONFIG", "GET", "tls-port" if "--tls" in line else "port")[1]
        line = re.sub(r"region-size \w+", "region-size 1gb", line)  # what any machine has
        self.run("bash", "-c", re.sub(r"-p \d+", "-e -p " + port.decode(), line))

    def python(self, text):
        printed = self.run("/usr/bin/python3", "-c", text.replace("6380", str(self.server.port)))
        assert printed.split() == re.findall(r"print\(.*# (.*)", text), (text, printed)

    def line(self, line):
        if re.match(r"[A-Z][A-Z._]+( |$)", line):
            examples.check(self.connection, line)
        elif line.startswith("redis-cli "):
            self.redis_cli(line)
        elif line.startswith("kvstash-cli "):
            assert self.server.command("SET", "example", "a value " * 100) == "OK"
            assert self.server.command("SAVE") == "OK"
            line = re.sub(r"-p \d+", "-p %d" % self.server.port, line)
            self.run("bash", "-c", re.sub(r"[\d.]+:\d+", "127.0.0.1:%d" % self.server.port, line))
        elif line.startswith("kvstash "):
            self.run("bash", "-c", line.replace("kvstash", "kvstash -t", 1))
        else:
            raise AssertionError("this test cannot run the example: " + line)

    def block(self, text):
        first = text.split()[0]
        if first == "import":
            self.python(text)
        elif first.endswith(":"):
            self.check_file("example.yaml", text)
        elif re.fullmatch(r"[a-z-]+", first) and first not in PROGRAMS:
            packaged = examples.read("../debian/kvstash.conf")
            self.check_file("example.conf", packaged + text.replace("10.0.0.1", "127.0.0.2"))
        else:
            for line in re.sub(r"\n +", " ", text).splitlines():
                self.line(line)


def new_server(has_tls):
    """With a file, for CONFIG REWRITE."""
    server = harness.Kvstash(region_size=None)
    server.announced = None
    lines = ["region-size 512mb"]
    if has_tls:
        authority = tls_parts.Authority(server.dir)
        for name in "server", "client":
            authority.issue(name)
        lines += ["tls-port %d" % harness.free_port(), "tls-cert-file server.crt",
                  "tls-key-file server.key", "tls-ca-cert-file ca.crt"]
    with open(os.path.join(server.dir, "kvstash.conf"), "w", encoding="ascii") as f:
        f.write("\n".join(lines) + "\n")
    server.options += ["--redis-conf", f.name]
    return server


def main():
    for page in sys.argv[1:] or PAGES:
        found = [block for block in blocks(page) if not block.startswith(NOT_RUN)]
        with new_server("--tls" in "".join(found)) as server, server.connect() as c:
            reader = Reader(server, c)
            for block in found:
                reader.block(block)
        print("docs/%s.md: %d blocks" % (page, len(found)))
        assert found, "docs/%s.md has no example" % page


harness.run(main)
