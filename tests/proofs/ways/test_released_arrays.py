#!/usr/bin/python3 -B
"""What the last release without arrays has stored under the key of a skipped array stays."""
import os
import pathlib
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import released  # noqa: E402
from values_dump import payload  # noqa: E402

WRITES = [*map(str.split, ("RPUSH a 1 2", "SETNX b 1", "SET c 1 NX", "MSETNX d 1 e 1", "INCR f",
                           "JSON.SET g $ 1", "XADD h * f v", "SADD i m n", "SMOVE i j m",
                           "SUNIONSTORE k i l", "TS.ADD m 1 1", "ZADD n 1 m", "HSETNX o f v")),
          ["RESTORE", "p", 0, payload(b"\0\1v", 9)]]


def keys_of_skipped_arrays_keep_their_values(older):
    keys = "abcdefghijklmnop"
    server = harness.Kvstash("--appendonly", "yes", "--rdb-skip-modules", "array")
    server.program = older
    log = pathlib.Path(server.dir, "appendonlydir")
    log.mkdir()
    (log / "appendonly.aof.manifest").write_text("file appendonly.aof.1.incr.aof seq 1 type i\n")
    (log / "appendonly.aof.1.incr.aof").write_bytes(
        b"".join(harness.encode("ARSET", key, 0, "x") for key in [*keys, "unused"])
        + harness.encode("SETNX", "unused", 1))  # only a kv-stash's command proves anything
    with server:
        assert not any(isinstance(server.command(*write), harness.Error) for write in WRITES)
        values = [server.command("DUMP", key) for key in keys]
        server.stop()
        server.program = None
        server.start()
        assert [server.command("DUMP", key) for key in keys] == values
        assert server.command("ARGET", "unused", 0) == b"x"


def main():
    older = released.program(released.commits()["0.9.0"])
    harness.case(keys_of_skipped_arrays_keep_their_values, older)


harness.run(main)
