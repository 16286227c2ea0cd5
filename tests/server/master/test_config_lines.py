#!/usr/bin/python3
"""test_config_lines.py - a command line that redis-server takes, as compose files, units and shells
make them, means the same here: after each start CONFIG GET and ACL LIST are compared."""
import os
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

# The default of shutdown-timeout leaves time for a handover, and that of appendonly writes a log.
OTHER = {"dir", "port", "shutdown-timeout"}
# The port and the address stand in the file, which some name first and others include.
FILE = ["f.conf"]
INCLUDED = ["--include", "f.conf"]
LINES = [
    # several values: apart, together, quoted once more, with blanks as templates leave them
    FILE + ["--save", "60", "1", "--save", "300", "10", "--bind", "127.0.0.1", "-::1"],
    INCLUDED + ["--save", "60 1 300 10", "--bind", "127.0.0.1  -::1", "--appendonly", "yes"],
    INCLUDED + ["--save", ""],
    INCLUDED + ["--save", '""', "--oom-score-adj-values", " 1  2 3 "],
    INCLUDED + ["--save", " ", "--shutdown-on-sigterm", "save  now"],
    INCLUDED + ["--save", "60 1\n", "--bind", '"127.0.0.1"'],
    INCLUDED + ["--save", "--appendonly", "yes", "--appendfsync", "always"],
    FILE + ["--save", "60 1", "--save", ""],
    FILE + ["--client-output-buffer-limit", "normal 1 2 3 ", "--hz", "20"],
    # a whole line in one argument
    INCLUDED + ["--maxmemory 100mb", "--save '60 1'", "--bind 127.0.0.1 -::1"],
    INCLUDED + ['--save ""', "--user alice on nopass ~* +@all"],
    # behind a file the first needs no dashes
    FILE + ["loglevel", "verbose", "--hz", "20"],
    FILE + ["user", "alice", "on", ">p", "~*"],
    FILE + ["rename-command", "KEYS", ""],
    # upper case, empty values, values that look like options
    FILE + ["--LogLevel", "VERBOSE", "--MAXMEMORY", "1GB", "--logfile", "", "--maxmemory", ""],
    FILE + ["--dbfilename", "--port", "--list-max-listpack-size", "-2"],
    FILE + ["--proc-title-template", "--hz"],
    FILE + ["--slaveof", "no", "one", "--dbfilename", "a b.rdb"],
    # points of save add up, until an include ends
    FILE + ["--save 1 1", "--save 2 2", "--include", "s.conf", "--hz", "20"],
    FILE + ["--save 1 1", "--include", "s.conf", "--save 2 2", "--save 3 3"],
    FILE + ["--save 1 1", "--include", "none*.conf", "--save 2 2", "--save 3 3"],
    FILE + ["--include", "s.conf", "--save 2 2", "--include", "s.conf"],
    # standard input
    FILE + ["--hz", "20", "-"],
    FILE + ["-"],
]


def settings_of(program, line, directory):
    """What it says after a start."""
    port = harness.free_port()
    with open(os.path.join(directory, "f.conf"), "w", encoding="ascii") as f:
        f.write("port %d\nbind 127.0.0.1\n" % port)
    with open(os.path.join(directory, "s.conf"), "w", encoding="ascii") as f:
        f.write("save 100 10\nsave 200 20\n")
    environment = dict(os.environ)
    if program == harness.KVSTASH:
        environment.update(KVSTASH_DIR=".", KVSTASH_REGION_SIZE="96mb")
    with open(os.path.join(directory, "said"), "w+b") as said, subprocess.Popen(
        [program, *line],
        cwd=directory,
        env=environment,
        stdin=subprocess.PIPE,
        stdout=said,
        stderr=said,
    ) as process:
        process.stdin.write(b"timeout 7\n")
        process.stdin.close()
        try:
            return answers(process, port)
        except AssertionError:
            said.seek(0)
            raise AssertionError("%s %s: %s" % (program, line, said.read().decode())) from None
        finally:
            process.terminate()
            process.wait(harness.STOP_S)


def answers(process, port):
    found = {}

    def ask():
        assert process.poll() is None, "it has ended"
        try:
            with harness.Connection(port) as c:
                pairs = c.command("CONFIG", "GET", "*")
                found.update(zip(pairs[::2], pairs[1::2]))
                found[b"users"] = c.command("ACL", "LIST")
                return True
        except (OSError, EOFError):
            return False

    harness.wait_for("it serves", ask)
    return found


def main():
    with harness.Redis():  # skips without it
        pass
    for line in LINES:
        with tempfile.TemporaryDirectory(prefix="kvstash-test-") as directory:
            redis = settings_of("redis-server", line, directory)
        with tempfile.TemporaryDirectory(prefix="kvstash-test-") as directory:
            ours = settings_of(harness.KVSTASH, line, directory)
        different = {
            name: (ours.get(name), value)
            for name, value in redis.items()
            if ours.get(name) != value and name.decode() not in OTHER
            and (name != b"appendonly" or "--appendonly" in line)
        }
        assert not different, (line, different)


harness.run(main)
