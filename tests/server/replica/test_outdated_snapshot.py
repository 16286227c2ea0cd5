#!/usr/bin/python3
"""test_outdated_snapshot.py - a server loads a full sync while its disk stalls on a snapshot for
its own replica. That replica gets the new data."""
import os
import sys
import tempfile
from unittest import mock

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402
from tap import HANGS, Tap  # noqa: E402

NO_PINGS = "--repl-ping-replica-period", 3600  # both streams stay at offset 0


class Tapped(harness.Kvstash):
    def __init__(self, tap):
        super().__init__(*NO_PINGS)
        self.tap = tap

    def start(self):
        with mock.patch.dict(os.environ, self.tap.environment(self.dir)):
            super().start()


def main():
    with (tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder,
          harness.Kvstash(*NO_PINGS) as primary, Tapped(Tap(folder)) as middle,
          harness.Kvstash() as last):
        assert middle.command("SET", "k", "old") == primary.command("SET", "k", "new") == "OK"
        middle.tap.set_write_rate(HANGS)
        assert last.command("REPLICAOF", "127.0.0.1", middle.port) == "OK"
        harness.wait_for("a snapshot", lambda: any("temp-" in f for f in os.listdir(middle.dir)))
        pair.catch_up(middle, primary)
        harness.wait_for("a second request", lambda: pair.full_copies(middle) >= 2)
        middle.tap.set_write_rate(0)
        pair.wait_for_all(last, primary)
        assert last.command("GET", "k") == b"new"


harness.run(main)
