#!/usr/bin/python3
"""The status page shows all reasons of /ready in one line."""
import json
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import exporting  # noqa: E402
import harness  # noqa: E402


class LoneMember(exporting.Exporting):
    def arguments(self):
        ports = self.port, harness.free_port(), harness.free_port()
        members = " ".join("127.0.0.1:%d" % port for port in ports)
        return super().arguments() + ["--quorum-members", members]


def shows_several_reasons(server):
    reasons = server.ask("/ready")[2].splitlines()
    shown = json.loads(server.ask("/status")[2])["server"]["why"]
    return len(reasons) > 1 and shown == "; ".join(reasons)


def main():
    with LoneMember() as server:
        harness.wait_for("the same reasons", lambda: shows_several_reasons(server))


harness.run(main)
