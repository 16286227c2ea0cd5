#!/usr/bin/python3
"""quick_in_sync_setting.py - only a cluster's node takes write-quorum in-sync, and CONFIG REWRITE
keeps it in both forms of the file. Any primary shows that a number has stopped its writes."""
import os
import pathlib
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from cluster import Node  # noqa: E402

POINTER = "a group keeps every acknowledged write"


class NodeWithFile(Node):
    def __init__(self, file):
        super().__init__()
        self.file = file

    def arguments(self):
        program, *rest = super().arguments()
        return [program, str(self.file), *rest]


def it_is_refused_outside_a_cluster(server):
    done = subprocess.run([harness.KVSTASH, "--write-quorum", "in-sync", "-t"], text=True,
                          capture_output=True, check=False)
    assert done.returncode != 0 and POINTER in done.stderr + done.stdout, done
    for value, reason in ("in-sync", POINTER), ("insync", "is not in-sync"), (0, "between 1"):
        assert reason in server.command("CONFIG", "SET", "write-quorum", value).text
    assert "not in a shard" in server.command("KVSTASH", "IN-SYNC", 1, 1, "", "", "shard").text


def a_number_shows_that_writes_wait(server):
    assert "write_quorum_state" not in server.info("replication")
    with harness.settings({"write-quorum": 2}, server):
        assert server.info("replication")["write_quorum_state"] == "waiting"


def a_rewritten_file_keeps_it(text):
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder:
        file = pathlib.Path(folder, "kvstash.conf")
        file.write_text(text)
        with NodeWithFile(file) as node:
            assert node.command("CONFIG", "SET", "write-quorum", "IN-SYNC") == "OK"
            assert node.command("CONFIG", "REWRITE") == "OK"
            node.stop()
            node.start()
            assert node.command("CONFIG", "GET", "write-quorum")[1] == b"in-sync"


def main():
    with harness.Kvstash(workers=1) as server:
        harness.case(it_is_refused_outside_a_cluster, server)
        harness.case(a_number_shows_that_writes_wait, server)
    for text in "write-quorum 1\n", "replication = { write-quorum = 1; };\n":
        harness.case(a_rewritten_file_keeps_it, text)


harness.run(main)
