#!/usr/bin/python3
"""quick_command_lines.py - the programs hide the passwords of their command lines from ps before
they wait for anything, and still use them."""
import contextlib
import os
import pathlib
import socket
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from replica_group import Member  # noqa: E402


def command_line(pid):
    return pathlib.Path(f"/proc/{pid}/cmdline").read_text("utf-8").replace("\0", " ")


@contextlib.contextmanager
def running(program, *words):
    path = os.path.join(os.path.dirname(harness.KVSTASH), program)
    with tempfile.TemporaryDirectory() as folder, subprocess.Popen(
        [path, *words], cwd=folder, stdout=subprocess.DEVNULL
    ) as process:
        try:
            yield process
        finally:
            process.kill()


def tools_hide_them():
    """Each waits for a server that says nothing."""
    for line in ("kvstash-cli -p PORT -aHUSH ping", "kvstash-benchmark -p PORT --pass=HUSH",
                 "kvstash-cli -a HUSH -p PORT export --pass HUSH --output out",
                 "kvstash-cli move --from AT --to AT --from-pass HUSH --to-pass HUSH"):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            silent.settimeout(harness.WAIT_S)
            port = str(silent.getsockname()[1])
            words = line.replace("AT", "127.0.0.1:PORT").replace("PORT", port).split()
            with running(*words) as tool, silent.accept()[0] as c, c.makefile("rb") as requests:
                assert b"HUSH\r\n" in requests
                shown = command_line(tool.pid)
                assert "HUSH" not in shown and port in shown, shown


def a_start_hides_them():
    """Each waits for its configuration."""
    with tempfile.TemporaryDirectory() as folder:
        pipe = folder + "/pipe"
        os.mkfifo(pipe)
        for program in "kvstash", "kvstash-sentinel":
            with running(program, pipe, "--requirepass", "HUSH") as process, open(pipe, "wb"):
                shown = command_line(process.pid)
                process.kill()
                assert "HUSH" not in shown and program in shown, shown


def a_server_without_titles_hides_them():
    server = Member("kvstash", "set-proc-title no")
    server.password = "HUSH"
    try:
        server.start(None, "--requirepass", "HUSH", "--masterauth=HUSH", "--tls-key-file-pass HUSH",
                     "--user", "shop", "on", ">HUSH", "--user more on >HUSH", "--hz", "17")
        for pid in server.process.pid, *harness.children_of(server.process.pid):
            assert "HUSH" not in command_line(pid) and "--hz 17" in command_line(pid)
        assert server.command("AUTH", "shop", "HUSH") == "OK"
    finally:
        server.end()


def main():
    harness.case(tools_hide_them)
    harness.case(a_start_hides_them)
    harness.case(a_server_without_titles_hides_them)


harness.run(main)
