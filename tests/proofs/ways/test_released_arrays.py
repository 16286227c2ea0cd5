#!/usr/bin/python3 -B
"""The last release without arrays takes the region until the first array, and the snapshot again
when the last one is gone. In between it refuses both, and changes neither."""
import os
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import released  # noqa: E402
from restoring import tool  # noqa: E402


def refusal(program, server):
    done = subprocess.run([program, *server.arguments()[1:]], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=harness.START_S, check=False)
    assert done.returncode == 1, done.stdout
    return done.stdout


def main():
    older = released.program(released.commits()["0.9.0"])
    with harness.Kvstash() as server:
        for line in "SET kept v EX 9999", "ARGET a 0", "ARDEL a 0", "ARSEEK a 1", "ARSET kept 0 x":
            server.command(*line.split())
        for server.program in older, None:
            server.kill_everything()
            server.start()
            assert server.command("TTL", "kept") > 0
            server.check_region()

        assert server.command("ARSET", "a", 7, "x") == 1
        server.kill_everything()
        assert "region format 17" in refusal(older, server)
        server.start()
        assert server.command("SAVE") == "OK"
        tool("snapshot", server, backup := server.dir + "/backup.rdb")
        server.stop()
        assert "rdb-skip-modules array" in refusal(older, server)

        server.start()
        assert server.command("ARDEL", "a", 7) == 1 and server.command("SAVE") == "OK"
        server.stop()
        server.program = older
        server.start()
        assert "(type array)" in tool("restore", server, "--no-keep", backup, status=1)
        assert server.command("KEYS", "*") == [b"kept"]


harness.run(main)
