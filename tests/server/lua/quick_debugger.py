#!/usr/bin/python3
"""There is no debugger of scripts, and nobody who asks for one has a script run for good instead:
behind a refused SCRIPT DEBUG the connection's scripts are refused too, until it says otherwise."""
import os
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import workers  # noqa: E402

DELETE = "return redis.call('del', KEYS[1])"


def refuses(c, *command):
    answer = c.command(*command)
    return isinstance(answer, harness.Error) and "debugger" in answer.text


def scripts_are_refused(server, c):
    sha = c.command("SCRIPT", "LOAD", DELETE)
    for mode in ("YES", "sync"):
        assert refuses(c, "SCRIPT", "DEBUG", mode)
        assert refuses(c, "EVAL", DELETE, 1, "invoice")
        assert refuses(c, "EVALSHA", sha, 1, "invoice")
        assert c.command("MULTI") == "OK"
        assert c.command("EVAL", DELETE, 1, "invoice") == "QUEUED"
        assert isinstance(c.command("EXEC")[0], harness.Error)
        with server.connect() as other:
            assert other.command("EVAL", "return 1", 0) == 1
    os.kill(workers.pid_by_name(server, server.worker_of(c)), signal.SIGKILL)
    assert refuses(c, "EVAL", DELETE, 1, "invoice"), "its worker's successor knows it"
    assert c.command("GET", "invoice") == b"1000"


def until_it_says_otherwise(c):
    assert c.command("SCRIPT", "DEBUG", "NO") == "OK"
    assert c.command("EVAL", "return 1", 0) == 1
    assert refuses(c, "SCRIPT", "DEBUG", "YES")
    assert c.command("RESET") == "RESET"
    assert c.command("EVAL", "return 1", 0) == 1


def redis_cli(server):
    with tempfile.NamedTemporaryFile("w", suffix=".lua") as script:
        script.write(DELETE)
        script.flush()
        for mode in ("--ldb", "--ldb-sync-mode"):
            program = ["redis-cli", "-p", str(server.port), mode, "--eval", script.name, "invoice"]
            subprocess.run(program, input=b"c\n", timeout=harness.REPLY_S,
                           stdout=subprocess.DEVNULL, check=False)


def main():
    with harness.Kvstash(workers=2) as server, server.connect() as c:
        assert c.command("SET", "invoice", 1000) == "OK"
        scripts_are_refused(server, c)
        until_it_says_otherwise(c)
        redis_cli(server)
        assert c.command("GET", "invoice") == b"1000"


harness.run(main)
