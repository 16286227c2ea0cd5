#!/usr/bin/python3
"""The manual pages of kvstash-cli and kvstash-benchmark: each flag of --help is in the page with the same words, and no other;
mandoc finds nothing to complain about. The shell completes each tool and its flags. --help fits a terminal."""
import fcntl
import os
import re
import shutil
import struct
import subprocess
import sys
import termios

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

BIN = os.path.dirname(harness.KVSTASH)


TOOLS = {"kvstash-cli": ["check", "delete", "estimate", "export", "import", "move", "restore", "snapshot"], "kvstash-benchmark": []}


def of_help(program, *tool):
    """{(letter, name, value): (sentence, default)} of --help."""
    text = subprocess.run([os.path.join(BIN, program), *tool, "--help"], capture_output=True, text=True, check=True, timeout=harness.START_S).stdout
    rows = re.findall(r"^  (?:-(.), |    )--(\S+)(?: (\S+))? +(.*?)(?: \(default (.*)\))?$", text, re.M)
    return {row[:3]: row[3:] for row in rows}


def of_page(path, section):
    """The flags of a section; "": those in front of all sections of tools."""
    with open(path, encoding="utf-8") as f:
        parts = re.split(r"^\.Sh (.*)\n", f.read(), flags=re.M)
    text = "".join(body for title, body in zip(parts[1::2], parts[2::2]) if title == (section or "DESCRIPTION"))
    items = re.findall(r"^\.It (?:Fl (.) , )?Fl -(\S+)(?: Ar (\S+))?\n(.*?)(?:\.\n|\n\(default\n\.Cm (.*) \) \.\n)", text, re.M)
    return {item[:3]: item[3:] for item in items}


def completions(*words):
    script = '. "$0"; COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)); _kvstash; echo "${COMPREPLY[@]}"'
    command = ["bash", "-c", script, os.path.join(harness.TOP, "packaging/completion/kvstash"),
               os.path.join(BIN, "kvstash-cli"), *words]
    return subprocess.check_output(command, text=True, timeout=harness.START_S).split()


def check_completion():
    assert completions("") == TOOLS["kvstash-cli"], completions("")
    for tool in TOOLS["kvstash-cli"]:
        flags = {"--" + name for _, name, _ in of_help("kvstash-cli", tool)}
        missing = flags - set(completions(tool, "--"))
        assert not missing, (tool, missing)


def on_terminal(command, columns):
    ours, theirs = os.openpty()
    fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("4H", 24, columns, 0, 0))
    text = b""
    # A zero byte marks the end: once a terminal closes, Linux can answer EIO before the last lines.
    marked = ["sh", "-c", r'"$@"; status=$?; printf "\0"; exit $status', "sh", *command]
    with subprocess.Popen(marked, stdout=theirs) as process:
        while not text.endswith(b"\0"):
            text += os.read(ours, 65536)
    os.close(theirs)
    os.close(ours)
    assert process.returncode == 0, command
    return text[:-1].decode()


def check_width():
    commands = [["kvstash"], ["kvstash-benchmark"], ["kvstash-cli"]]
    for program, *tool in commands + [["kvstash-cli", tool] for tool in TOOLS["kvstash-cli"]]:
        command = [os.path.join(BIN, program), *tool, "--help"]
        piped = subprocess.check_output(command, text=True, timeout=harness.START_S)
        for columns in 0, 1, 80, 100:
            text = on_terminal(command, columns)
            assert text.split() == piped.split(), (command, columns, text)
            widest = max(text.splitlines(), key=len)
            assert columns == 1 or len(widest) <= (columns or 80), (command, widest)


def main():
    check_width()
    check_completion()
    for program in TOOLS:
        page = os.path.join(BIN, "man", program + ".1")
        for tool in [""] + TOOLS[program]:
            told, written = of_help(program, *tool.split()), of_page(page, tool.upper())
            assert len(told) > 4, told
            assert told == written, "%s %s: %s" % (program, tool, set(told.items()) ^ set(written.items()))
    if not shutil.which("mandoc"):
        print("skipped: the lint of the pages: no mandoc here")
        return
    for program in TOOLS:
        page = os.path.join(BIN, "man", program + ".1")
        lint = subprocess.run(["mandoc", "-T", "lint", "-W", "warning", page], capture_output=True, text=True, check=False, timeout=harness.START_S)
        assert lint.returncode == 0 and lint.stdout == "", lint.stdout


harness.run(main)
