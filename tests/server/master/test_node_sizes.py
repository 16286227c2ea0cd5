#!/usr/bin/python3
"""A container with a memory limit and default settings moves between nodes. On each it starts, and
loads what it saved on any other when it was full. Limits are real; processors are imitated.

    test_node_sizes.py             64 and 256 MiB, with 2 and 256 processors
    test_node_sizes.py all         64 MiB to 4 GiB, with 2 to 256 processors
    test_node_sizes.py MIB ...     these limits, with 2 to 256 processors
"""
import os
import resource
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import contained  # noqa: E402
import harness  # noqa: E402
from other_machine import imitate  # noqa: E402

LIMITS_MIB = 64, 128, 256, 512, 1024, 2048, 4096
PROCESSORS = 2, 8, 32, 256
VALUE_BYTES = 2000


class Pod(contained.Contained):
    processors, lacks = 2, ""

    def arguments(self):
        return imitate(self.processors, lacks=self.lacks) + super().arguments()

    def move(self, processors):
        self.stop()
        self.processors = processors
        self.start()


def moves(limit_mib, nodes):
    with Pod(limit_mib << 20, workers=None) as pod:
        for source in nodes:
            assert pod.command("FLUSHALL") == "OK" and pod.command("SAVE") == "OK"
            pod.move(source)
            used = pod.fill(VALUE_BYTES)
            keys, value = pod.command("DBSIZE"), pod.command("GET", 0)
            assert pod.command("SAVE") == "OK" and len(value) == VALUE_BYTES
            print("%4d MiB, %3d processors: %2s workers hold %d MiB" % (
                limit_mib, source, pod.info()["workers"], used >> 20), flush=True)
            for target in nodes:
                pod.move(target)
                assert (pod.command("DBSIZE"), pod.command("GET", 0)) == (keys, value)


def a_load_reads_its_file_once():
    """The data leave no room for the file in the page cache. The checksum still covers all."""
    with Pod(512 << 20, workers=None) as pod:
        pod.fill(VALUE_BYTES)
        value, path = pod.command("GET", 0), pod.dir + "/dump.rdb"
        assert pod.command("SAVE") == "OK"
        pod.move(1)
        before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_inblock
        pod.stop()  # the kernel now adds the blocks that this server's processes have read
        read = 512 * (resource.getrusage(resource.RUSAGE_CHILDREN).ru_inblock - before)
        size = os.path.getsize(path)
        assert read < 1.5 * size, (read, size)
        with open(path, "r+b") as f:
            f.seek(f.read(size // 2).rindex(value))
            f.write(value[::-1])
        done = subprocess.run(pod.arguments(), capture_output=True, text=True,
                              timeout=harness.START_S, check=False)
        assert done.returncode == 1 and "checksum does not match" in done.stderr, done
        os.unlink(path)
        pod.start()


def page_tables_take_no_room():
    """Before Linux 6.1 each worker has page tables for all data. A load may borrow 5 %."""
    with Pod(4096 << 20, workers=None) as pod:
        room = int(pod.info()["region_limit_bytes"])
        pod.lacks = "huge_pages"
        pod.move(256)
        info = pod.info()
        assert (info["region_pages"], info["workers"]) == ("4k", "24"), info["workers"]
        assert int(info["region_limit_bytes"]) > 0.98 * room


def main():
    if not sys.argv[1:]:
        harness.case(moves, 64, (2, 256))
        harness.case(moves, 256, (2, 256))
        harness.case(a_load_reads_its_file_once)
        harness.case(page_tables_take_no_room)
    for limit_mib in LIMITS_MIB if sys.argv[1:] == ["all"] else map(int, sys.argv[1:]):
        harness.case(moves, limit_mib, PROCESSORS)


harness.run(main)
