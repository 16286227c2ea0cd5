#!/usr/bin/python3
"""A flush can be undone after a power cut at any moment of the rewrite that follows it."""
import os
import random
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import disk  # noqa: E402
import harness  # noqa: E402
import tap  # noqa: E402
from aof_server import ON, Tapped  # noqa: E402
from rewinding import check, files_of, restored, rewrite, wait_written  # noqa: E402


def flush_and_rewrite():
    """Returns all calls to the file system, and the time when the flush was confirmed."""
    options = *ON, "--appendfsync", "always"
    with Tapped(*options, journal=True, workers=1, region_size=64 << 20) as one:
        wait_written(one)
        assert one.command("SET", "k", "before") == "OK" == one.command("FLUSHALL")
        flushed_ns = time.monotonic_ns()
        one.expect_logged("--restore-until last-flush")
        rewrite(one)
        one.stop()
        return tap.read_journal(one.tap.journal), flushed_ns


def main():
    records, flushed_ns = flush_and_rewrite()
    played, seen = disk.Disk(records, random), set()
    for moment_ns in sorted({max(record.at_ns, flushed_ns) for record in records}):
        played.play(moment_ns)
        for entries in "none", "all":
            with tempfile.TemporaryDirectory() as folder:
                played.image(folder, "none", entries)
                log = folder + "/appendonlydir"
                files = frozenset((os.path.basename(path), data)
                                  for path, (_, data) in files_of(log).items())
                if files in seen:
                    continue
                seen.add(files)
                assert "FLUSHALL at" in check(log), (records[played.at - 1], entries)
                with restored(log, "last-flush") as then:
                    assert then.command("GET", "k") == b"before"
    print(len(seen), "different directories")


harness.run(main)
