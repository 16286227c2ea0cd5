#!/usr/bin/python3
"""docs/reference is current, and has every command and parameter that a server reports."""
import difflib
import os
import re
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

GENERATOR = os.path.join(os.path.dirname(harness.KVSTASH), "man", "man_tables")


def read(page):
    with open(os.path.join(harness.TOP, "docs", "reference", page), encoding="utf-8") as f:
        return f.read()


def check_current(page):
    made = subprocess.check_output([GENERATOR, page], encoding="utf-8")
    changes = list(difflib.unified_diff(read(page).splitlines(), made.splitlines(), n=0))
    assert not changes, "docs/reference/%s is out of date; run scripts/reference\n%s" % (
        page, "\n".join(changes[2:20]))


def check_complete(server):
    headings = set(re.findall(r"^### (.+)", read("commands.md"), re.M))
    names = {name.decode().upper().replace("|", " ") for name in server.command("COMMAND", "LIST")}
    containers = {name.split()[0] for name in names if " " in name}
    assert names and names - containers <= headings, names - containers - headings
    spans = set(re.findall(r"`([\w.-]+)`", read("parameters.md")))
    parameters = {name.decode() for name in server.command("CONFIG", "GET", "*")[::2]}
    assert parameters and parameters <= spans, parameters - spans


def main():
    for page in "commands.md", "parameters.md", "metrics.md":
        check_current(page)
    with harness.Kvstash() as server:
        check_complete(server)


harness.run(main)
