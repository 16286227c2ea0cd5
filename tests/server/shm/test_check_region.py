#!/usr/bin/python3
"""test_check_region.py - --check-region on the region of a server that was killed: whole, and with single words of it changed.

Whatever is changed, the check ends with status 1 and says what is wrong; it never dies of it. The unit test of the check
(tests/unit/shm/test_shm_check.c) has what lies in the shards; here is what has to be looked at before, or by, the recovery.
"""
import os
import struct
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import crashes  # noqa: E402
import harness  # noqa: E402

# as shm/shm_layout.h has them
PARTS = ["shards", "dbroots", "locks", "keyslots", "slots", "journals", "mailboxes", "shared", "extent_hints", "span_words", "rings", "span_metas",
         "extents"]
PARTS_AT = 48
STATE, COMMITTED_EXTENTS, RING_SLOTS = 0x100, 0x240, 0x298
JOURNAL_BYTES, UNDO_BYTES, REDO_COUNT, REDO = 65536, 32, 40, 192 + 64 + 8 * (2048 + 160)
ROOM, META_BYTES, META_BLOCKS, SEQUENCE = 64, 192, 4, 40
ACTIVE, COMMITTED = 1, 2
KEYS = 3000


def u32(value):
    return struct.pack("<I", value)


def u64(value):
    return struct.pack("<Q", value)


class Region:
    """A region's file, and copies of it with something changed."""

    def __init__(self, server):
        self.server, self.path = server, server.region
        with open(self.path, "rb") as f:
            head = f.read(4096)
            self.at = dict(zip(PARTS, struct.unpack_from("<%dQ" % len(PARTS), head, PARTS_AT)))
            f.seek(self.at["shards"] + ROOM)
            self.with_room = next(n for n in struct.unpack("<128I", f.read(512)) if n) - 1

    def check(self, *changes):
        """Exit status and output for a copy with these (offset, bytes)."""
        path = self.path + "-copy"
        try:
            subprocess.run(["cp", "--sparse=always", "--preserve=mode", self.path, path], check=True)
            with open(path, "r+b") as f:
                for at, data in changes:
                    f.seek(at)
                    f.write(data)
            done = subprocess.run([harness.KVSTASH, "--check-region", "--dir", self.server.dir, "--region", path], timeout=harness.WAIT_S,
                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
            return done.returncode, done.stdout.decode("utf-8", "backslashreplace")
        finally:
            os.unlink(path)

    def expect(self, text, *changes):
        status, output = self.check(*changes)
        assert status == 1 and text in output, "%r expected, not %d: %s" % (text, status, output)

    def expect_whole(self, *changes):
        status, output = self.check(*changes)
        assert status == 0 and ": %d keys, " % KEYS in output and " 0 faults" in output, output


def header(region):
    for change in [(COMMITTED_EXTENTS, u64(1 << 20)), (COMMITTED_EXTENTS, u64(1 << 40)), (STATE, u32(9)), (RING_SLOTS, u32(1 << 31))]:
        region.expect("damaged header", change)
    region.expect("is incomplete", (STATE, u32(0)))


def journals(region):
    """Undo and redo logs that lead nowhere, and states that recovery would take for something else."""
    at = region.at["journals"]
    crashes.expect(r"ASSERTION FAILED.*/shm_(recover|span)\.c", times=4)  # the check tries each recovery in a child
    for state in ACTIVE, COMMITTED:
        region.expect("recovery crashes on the journal of slot 0", (at, u32(state)), (at + UNDO_BYTES, u64(1 << 60)), (at + REDO_COUNT, u64(3)),
                      (at + REDO, b"\x77" * 72))
    for slot in 1, 2:
        own = at + slot * JOURNAL_BYTES
        region.expect("recovery crashes on the journal of slot %d" % slot, (own, u32(ACTIVE)), (own + UNDO_BYTES, u64(1 << 20)))
    region.expect("journal of slot 1: its state is 77", (at + JOURNAL_BYTES, u32(77)))
    region.expect("mailbox of slot 0", (region.at["mailboxes"], u64(100)))


def spans(region):
    meta = region.at["span_metas"] + region.with_room * META_BYTES
    region.expect("the metadata of span %d is damaged" % region.with_room, (meta + META_BLOCKS, u32(1 << 31)))


def deaths(region):
    """What a death leaves, and an attach makes good: an odd sequence, locks in any state."""
    region.expect_whole()
    region.expect_whole((region.at["locks"] + SEQUENCE, u64(7)))
    region.expect_whole((region.at["slots"], b"\x11" * 40))


def main():
    with harness.Kvstash("--shards", "4", "--databases", "2", region_size=112 << 20) as server:
        with server.connect() as c:
            c.pipeline([("SET", "k%d" % i, "v" * (i % 300)) for i in range(KEYS)])
        digest = server.command("DEBUG", "DIGEST")
        server.kill_everything()
        region = Region(server)
        deaths(region)
        header(region)
        journals(region)
        spans(region)
        server.start()
        assert server.command("DEBUG", "DIGEST") == digest


harness.run(main)
