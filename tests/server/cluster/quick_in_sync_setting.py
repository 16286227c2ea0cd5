#!/usr/bin/python3
"""quick_in_sync_setting.py - write-quorum in-sync needs a cluster or sentinels, and CONFIG REWRITE
keeps each word in both forms of the file. Any primary shows that a number has stopped its
writes."""
import os
import pathlib
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from cluster import Node  # noqa: E402


class NodeWithFile(Node):
    def __init__(self, file):
        super().__init__()
        self.file = file

    def arguments(self):
        program, *rest = super().arguments()
        return [program, str(self.file), *rest]


def a_single_server_waits_for_sentinels(server):
    with harness.settings({"write-quorum": "in-sync"}, server):
        assert "start its sentinels" in server.command("SET", "k", 1).text
        assert server.command("GET", "k") is None
    with harness.settings({"write-quorum": "auto"}, server):
        assert server.command("SET", "k", 1) == "OK"
    for value, reason in ("insync", "is not in-sync or auto"), (0, "between 1"), (-1, "between 1"):
        assert reason in server.command("CONFIG", "SET", "write-quorum", value).text
    assert "No sentinel" in server.command("KVSTASH", "IN-SYNC", 1, 1, "", "", "shard").text


def a_number_shows_that_writes_wait(server):
    assert "write_quorum_state" not in server.info("replication")
    with harness.settings({"write-quorum": 2}, server):
        assert server.info("replication")["write_quorum_state"] == "waiting"


def a_rewritten_file_keeps_it(text):
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder:
        file = pathlib.Path(folder, "kvstash.conf")
        file.write_text(text)
        with NodeWithFile(file) as node:
            for word in b"in-sync", b"auto":
                assert node.command("CONFIG", "SET", "write-quorum", word.upper()) == "OK"
                assert node.command("CONFIG", "REWRITE") == "OK"
                node.stop()
                node.start()
                assert node.command("CONFIG", "GET", "write-quorum")[1] == word


def main():
    with harness.Kvstash(workers=1) as server:
        harness.case(a_single_server_waits_for_sentinels, server)
        harness.case(a_number_shows_that_writes_wait, server)
    for text in "write-quorum 1\n", "replication = { write-quorum = 1; };\n":
        harness.case(a_rewritten_file_keeps_it, text)


harness.run(main)
