#!/usr/bin/python3
"""DEBUG COLD-TRAINING 0 stops the training of dictionaries, on which the benchmark relies."""
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cold_values  # noqa: E402
import harness  # noqa: E402


def main():
    with harness.Kvstash(*cold_values.ON) as server:
        assert server.command("DEBUG", "COLD-TRAINING", 0) == "OK"
        cold_values.wait_passes(server)
        cold_values.store(server, "order", range(600))
        cold_values.wait_passes(server, 4)
        assert cold_values.figure(server, "cold_dictionaries") == 0
        assert server.command("DEBUG", "COLD-TRAINING", 1) == "OK"
        harness.wait_for("a dictionary",
                         lambda: cold_values.figure(server, "cold_dictionaries") == 1)


harness.run(main)
