#!/usr/bin/python3
"""test_types_page.py - the example of types/README.md works as the page says.

The test takes the files and the tables' rows from the page, compiles them, and links them with the
libraries of build-check into a server. There the long command must not stop its worker, and values
of the new type must survive a kill, the log, a snapshot and the way to a replica."""
import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402

BUILD = os.path.join(harness.TOP, os.environ.get("KVSTASH_CHECK", "build-check"))
LAST = (1 << 24) - 1  # the highest index of a tally
ANSWERS = 20  # to another client while the long command is under way


def read(path):
    with open(os.path.join(harness.TOP, path), encoding="utf-8") as f:
        return f.read()


def files_of_page():
    """Path and text of each new file, and of each file that gets rows."""
    page = read("types/README.md")
    files = {"types/tally/" + text.split()[1]: text
             for text in re.findall(r"^```c\n(.*?)^```", page, re.M | re.S)}
    diff = re.search(r"^```diff\n(.*?)^```", page, re.M | re.S)[1]
    for path, before, added in re.findall(r"^--- (.*)\n (.*\n)\+(.*\n)", diff, re.M):
        text = read(path)
        assert text.count(before) == 1, "types/README.md shows a line that %s has not" % path
        files[path] = text.replace(before, before + added)
    return files


def make_says(*texts):
    """What make would make of each text, as words. It builds nothing."""
    rule = "say: ; " + "".join("$(info %s)" % text for text in texts)
    environment = {name: value for name, value in os.environ.items() if "MAKE" not in name}
    said = subprocess.run(["make", "-s", "-o", "Makefile", "--eval", rule, "say"], cwd=BUILD,
                          env=environment, check=True, capture_output=True, text=True).stdout
    return [shlex.split(line) for line in said.splitlines()[:len(texts)]]


def build(folder):
    """The page's objects stand in front of the libraries, so the linker takes their tables."""
    files = files_of_page()
    for path, text in files.items():
        os.makedirs(os.path.dirname(os.path.join(folder, path)), exist_ok=True)
        with open(os.path.join(folder, path), "w", encoding="utf-8") as f:
            f.write(text)
    compiler, link = make_says(
        "$(COMPILE)", "$(AM_LDFLAGS) $(LDFLAGS) $(kvstash_OBJECTS) $(kvstash_LDADD) $(LIBS)")
    sources = [os.path.join(folder, path) for path in files if path.endswith(".c")]
    program = os.path.join(folder, "kvstash")
    subprocess.run([*compiler, "-iquote", folder, "-o", program, *sources, *link], cwd=BUILD,
                   check=True)
    return program


def commands(c):
    assert [c.command("TALLY.INCR", "small", i) for i in (0, 5, 5, 9)] == [1, 1, 2, 1]
    assert c.command("TALLY.INCR", "large", LAST) == 1 and c.command("TALLY.INCR", "large", 3) == 1
    for options, answer in (
            ("", 4), ("nonzero", 3), ("FROM 5", 3), ("count 1 From 5", 2), ("FROM 10", 0),
            ("COUNT 0", harness.Error("ERR invalid COUNT")),
            ("FROM", harness.Error("ERR syntax error")),
            ("TO 1", harness.Error("ERR syntax error"))):
        assert c.command("TALLY.SUM", "small", *options.split()) == answer, options
    assert c.command("TALLY.SUM", "absent") == 0
    assert c.command("TYPE", "large") == "TallyType"
    assert c.command("GET", "small").text.startswith("WRONGTYPE")
    assert c.command("RESTORE", "restored", 0, c.command("DUMP", "small")) == "OK"
    assert c.command("COPY", "large", "copied") == 1 and c.command("EXPIRE", "copied", 9000) == 1


def others_go_on(server):
    """One worker has both clients. The offload worker stands still, so the long command can end
    before the other client has had its answers only if it runs in their worker."""
    long = ("TALLY.SUM", "large")
    script = ("EVAL", "return redis.call('TALLY.SUM', KEYS[1])", 1, "large")
    with server.connect() as client, server.connect() as other:
        for queued, request, answer in (((), long, 2), ((), script, 2),
                                        ((("MULTI",), long), ("EXEC",), [2])):
            workers.have_offload_worker(server, 1, *long)
            for command in queued:
                assert client.command(*command) in ("OK", "QUEUED")
            pid, _ = workers.of(other, 1)
            harness.stop_at_rest(pid)
            try:
                client.send(*request)
                for _ in range(ANSWERS):
                    assert other.command("TALLY.SUM", "large", "COUNT", 1000) == 1
                    assert not workers.has_answer(client), request
            finally:
                os.kill(pid, signal.SIGCONT)
            assert client.read() == answer, request


def sums(server):
    return [server.command("TALLY.SUM", key) for key in ("small", "restored", "large", "copied")]


def values_last(server):
    server.kill_everything()
    server.start()
    assert sums(server) == [4, 4, 2, 2]
    assert server.command("DEL", "large", "copied") == 2  # files would have all their zeros
    assert server.command("TALLY.INCR", "large", 100000) == 1
    for reload in ("LOADAOF", "RELOAD"):
        assert server.command("DEBUG", reload) == "OK"
        assert sums(server) == [4, 4, 1, 0], reload
    with harness.Kvstash("--replicaof", "127.0.0.1", str(server.port), workers=1) as replica:
        harness.wait_for("the full copy", lambda: sums(replica) == [4, 4, 1, 0])
        assert server.command("TALLY.INCR", "small", 1) == 1
        harness.wait_for("the command", lambda: sums(replica) == [5, 4, 1, 0])


def main():
    if not os.path.exists(os.path.join(BUILD, "kvstash")):
        raise harness.Skip("%s is not built" % BUILD)
    with tempfile.TemporaryDirectory(dir=BUILD) as folder:
        harness.KVSTASH = build(folder)
        with harness.Kvstash("--appendonly", "yes", "--repl-diskless-sync-delay", "0",
                             workers=1) as server:
            with server.connect() as c:
                commands(c)
            others_go_on(server)
            values_last(server)


harness.run(main)
