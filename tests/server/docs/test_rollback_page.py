#!/usr/bin/python3
"""The transfer in docs/scripting.md gives the replies that the page shows."""
import os
import re
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import examples  # noqa: E402
import harness  # noqa: E402


def main():
    page = examples.read("scripting.md")
    script = re.search(r"```lua\n(.*?)```", page, re.S)[1]
    with harness.Kvstash() as server, server.connect() as c:
        examples.run(c, page, 12, {"$(cat transfer.lua)": script})


harness.run(main)
