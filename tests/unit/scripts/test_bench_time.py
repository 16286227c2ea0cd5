#!/usr/bin/python3
"""The benchmarks count the processor time of a server's child after it has ended, too."""
import os
import subprocess
import sys
import types

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
sys.path.insert(0, os.path.abspath(__file__ + "/../../../bench"))
import harness  # noqa: E402
import servers  # noqa: E402

WORK = "import time\nwhile time.process_time() < 0.2: pass"


def main():
    if not os.path.exists("/proc/self/schedstat"):
        raise harness.Skip("this kernel has no schedstat")
    parent = types.SimpleNamespace(is_running=lambda: True, processes=lambda: [os.getpid()])
    before = servers.spent_ns(parent)
    subprocess.run([sys.executable, "-c", WORK], check=True)
    spent = servers.spent_ns(parent) - before
    assert spent > 0.15e9, spent


harness.run(main)
