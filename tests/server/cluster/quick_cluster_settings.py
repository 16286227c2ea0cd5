#!/usr/bin/python3
"""quick_cluster_settings.py - a node begins with the largest settings that the server takes, passes
over what it does not know, and begins late if its file cannot be written at first. Its agent logs
in when a wrong password has been corrected."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from cluster import Node  # noqa: E402

HOST = "h" * 255
TIMEOUT_MS = 2**63 - 1


def knows(node, host):
    """Does the agent, by its own file?"""
    with open(os.path.join(node.dir, "nodes.conf"), encoding="utf-8") as f:
        return ",%s," % host in f.read()


def begins(node, aside):
    """What lies in the way stands for a full disk."""
    harness.wait_for("it complains", lambda: "cannot write" in node.read_log())
    os.rmdir(aside)
    harness.wait_for("its agent", lambda: "serves on port" in node.read_log())
    assert node.command("CLUSTER", "SAVECONFIG") == "OK"
    assert knows(node, HOST)


def goes_on(node, file):
    """Behind a line that it does not know."""
    with open(file, "a", encoding="utf-8") as f:
        f.write("fact colour blue\nfact host later.example\n")
    harness.wait_for("the next line", lambda: knows(node, "later.example"))
    node.expect_logged("'colour blue'")


def needs_no_masterauth(node):
    """Its agent connects again while masterauth is wrong."""
    with node.connect() as c:
        assert c.command("CONFIG", "SET", "masterauth", "wrong", "requirepass", "right") == "OK"
        assert c.command("CLIENT", "KILL", "TYPE", "normal") > 0
        harness.wait_for("its agent obeys", lambda: c.command("CLUSTER", "SAVECONFIG") == "OK")
        assert "CLUSTER commands from the local server: NOAUTH" not in node.read_log()


def main():
    options = "--cluster-announce-hostname", HOST, "--cluster-node-timeout", TIMEOUT_MS
    node = Node(*options)
    file = os.path.join(node.dir, "kvstash-node.conf")
    os.mkdir(file + ".new")
    try:
        node.start()
        begins(node, file + ".new")
        goes_on(node, file)
        # valkey-cli asks before it moves slots, and stops without an answer
        databases = node.command("CONFIG", "GET", "cluster-databases")
        assert databases == [b"cluster-databases", b"1"], databases
        needs_no_masterauth(node)
        node.stop()
    finally:
        node.discard()


harness.run(main)
