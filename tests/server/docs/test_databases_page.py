#!/usr/bin/python3
"""The manual's examples for limits of databases and for CL.THROTTLE give the replies that it shows.
"""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import examples  # noqa: E402
import harness  # noqa: E402


def main():
    with harness.Kvstash() as server, server.connect() as c:
        throttle = examples.read("newer-commands.md").split("### CL.THROTTLE")[1].split("\n## ")[0]
        examples.run(c, throttle, 2)
        examples.run(c, examples.read("databases.md"), 12)


harness.run(main)
